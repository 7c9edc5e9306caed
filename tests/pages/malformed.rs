//! Node output must render as plain text without breaking the playground, the report or the run
//! list.

use crate::page::{DIR, Page, WIDE};
use crate::play::{close_session, open_session, write_node, write_story};
use crate::processes::installed;

/// The run list shows no node output, but it does show the program's name.
const NAME: &str = "<img>.py";

/// Visits every event of a story, and opens every message and every "why?".
const STORY_TOUR: &str = "(async () => {
  for (let index = 0; index < run.sentences.length; index++) {
    showEvent(index);
    if (index % 10 === 0 || !run.sentences[index].message) drawAll();
  }
  run.messages.forEach(inspect);
  goTo(run.end);
  await drawn();
  for (const button of all('[data-why]')) await showWhy(button.dataset.why);
  return run.messages.length >= 12 && run.requests.length >= 24 || [run.messages.length, run.requests.length];
})()";

/// Visits every message and problem in a report.
const REPORT_TOUR: &str = "(async () => {
  hubcast.seek(0);
  for (let step = 0; step < 60; step++) { $('step').click(); await frame(); }
  for (let message = 0; message < hubcast.messageCount; message++) hubcast.pickMessage(message);
  for (const button of all('#problems button, #notes button')) { button.click(); await frame(); }
  return hubcast.messageCount > 0;
})()";

fn open_file(page: &mut Page, path: &str) {
    page.navigate(&format!("file://{DIR}/{path}"));
    page.eval(&format!(
        "until(() => location.href.endsWith('{path}') && document.readyState === 'complete')"
    ));
}

fn check_page(page: &mut Page, name: &str, tour: &str) {
    page.check(&format!("{name}: the page works"), tour);
    page.check(
        &format!("{name}: no markup became an element, and nothing overflows"),
        "!document.querySelector('img, .injected') && document.documentElement.scrollWidth <= innerWidth",
    );
    page.check_console();
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn node_output_is_rendered_as_plain_text_everywhere() {
    let page = &mut Page::start();
    page.resize(WIDE);
    let source = include_str!("malformed_node.py");
    let node = write_node(NAME, source);
    for (workload, step) in [
        ("broadcast", "broadcast NODE VALUE"),
        ("g-counter", "add NODE VALUE"),
        ("kafka", "send NODE VALUE"),
        ("txn-rw-register", "txn NODE r 1 w 1 VALUE"),
    ] {
        let mut story = "nodes 2\nlatency 10\n".to_owned();
        for value in 1..=24 {
            let step = step
                .replace("NODE", &format!("n{}", value % 2))
                .replace("VALUE", &value.to_string());
            story += &format!("{} {step}\n", value * 10);
        }
        if workload != "txn-rw-register" {
            story += &"300 read n1\n".repeat(12);
        }
        write_story("malformed", &story);
        let session = open_session(page, &format!("--bin {node} --story malformed.story"));
        page.eval("until(() => run.requests.length >= 24 && liveNow() > 1000)");
        check_page(page, &format!("play, {workload}"), STORY_TOUR);
        close_session(page, session);

        let options = "--node-count 2 --time-limit 1 --rate 60 --quiet 0";
        let command = format!("test -w {workload} --bin {node} {options}");
        let mut command = installed(DIR.as_ref(), &command);
        let output = command.output().unwrap();
        let status = output.status.code();
        assert_eq!(status, Some(1), "the run should fail: {output:?}");
        open_file(page, &format!("store/{workload}/latest/report.html"));
        check_page(page, &format!("report, {workload}"), REPORT_TOUR);
    }
    open_file(page, "store/index.html");
    let has_name = "document.body.textContent.includes('<img>.py')";
    check_page(page, "list of runs", has_name);
}
