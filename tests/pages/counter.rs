//! Checks both pages with a counter that a learner has built on the star.

use std::fs;

use crate::page::{DIR, Page};
use crate::play::{close_session, open_session, write_story};
use crate::star_edit::{COUNTER, COUNTER_WITHOUT_IDS, SYNTAX_ERROR};
use crate::streams::edit_star;

/// The second increment is lost unless it has an ID of its own.
const TWICE: &str = "nodes 2\nexpect all\n0 add n1 5\n2000 add n1 5\n";

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_playground_explains_a_counter_and_follows_its_edits() {
    let page = &mut Page::start();
    let counter = edit_star("edited counter", &[COUNTER_WITHOUT_IDS]);
    let story = write_story("twice", TWICE);
    let session = open_session(page, &format!("--bin {counter} --story {story}"));

    page.check(
        "an array is one value",
        r#"until(() => run.messages.length).then(() => run.messages[0].phrase)
             .then(text => text.endsWith('the value ["n1",1,5]') || text)"#,
    );
    page.check(
        "'why?' names a drop from before the last increment",
        r"submit('nodes 3\n0 lose n1 n0\n0 add n1 1\n500 add n2 1\n')
            .then(() => goTo(1000)).then(() => explain('n0'))
            .then(text => /n1 sent [^.]* to n0 once, at 0.000.s\. That message did not/.test(text) || text)",
    );
    page.check(
        "but not one that has been made up for",
        r"submit('nodes 3\n0 lose n1 n0\n0 add n1 1\n5000 add n2 1\n')
            .then(() => goTo(5050)).then(() => explain('n0')).then(text => !/drop/.test(text) || text)",
    );

    let run_to_sum = |sum| {
        format!(
            "openStory({TWICE:?}).then(() => goTo(run.end))
               .then(() => !$('error').textContent && valuesOf(0).values[0] === {sum})"
        )
    };
    page.check("the first build loses an increment", &run_to_sum(5));

    // The bug is in a module, which the source only includes.
    let link = format!("{DIR}/edited counter/star/link.rs");
    let correct = fs::read(&link).unwrap();
    SYNTAX_ERROR.apply_to_file(link.as_ref());
    page.check(
        "Run shows the compiler's error",
        r"runStory().then(() => /--> .*link.rs:\d+/.test($('error').textContent) && $('error').matches('.log'))",
    );
    page.save_viewport("counter-compiler-error");

    fs::write(link, correct).unwrap();
    edit_star("edited counter", &[COUNTER]);
    page.check("Run compiles the fix", &run_to_sum(10));
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_counters_reports_lead_to_the_final_reads() {
    let page = &mut Page::start();
    let counter = edit_star("counter without IDs", &[COUNTER_WITHOUT_IDS]);
    let story = write_story("twice-traced", TWICE);

    page.open_failed("counter-story", &format!("trace {story} --bin {counter}"));
    page.check(
        "Next ends at each node's sum and the expected one",
        r"run.sentences.forEach(() => $('step').onclick());
          until(() => t === run.end).then(drawn).then(() => all('#values tr').at(-1).innerText)
            .then(row => /sum 10\s+5\s+5\b/.test(row) && /n1.* 5\b.* 10\b/.test($('say').textContent) || row)",
    );
    page.save_viewport("counter-story");

    // Each node keeps one increment of each amount: 1 + 2 + 3 + 4.
    let run = "workload g-counter --virtual --node-count 2 --rate 100 --time-limit 3";
    page.open_failed("counter-run", &format!("{run} --bin {counter}"));
    let history = format!("{DIR}/counter-run/target/runs/workload-g-counter/history.jsonl");
    let history = fs::read_to_string(history).unwrap();
    let deltas = history.split(r#""event":"ok","op":"add","delta":"#).skip(1);
    let expected: u32 = deltas.map(|it| it[..1].parse::<u32>().unwrap()).sum();
    page.check(
        "the report states the expected sum and each node's last",
        &format!(
            r"/\b{expected}\b.*\b20 at n0, n1\b/.test($('sums').innerText) || $('sums').innerText"
        ),
    );
    page.check(
        "Next reaches the last final read",
        r"$('clear').click(); hubcast.seek(hubcast.end - 5e6);
          for (let step = 0; step < 9; step++) $('next').click();
          drawn().then(() => /^n1 replies.*\b20\b/.test($('event').textContent) || $('event').textContent)",
    );
    page.save_viewport("counter-run");
    page.check_console();
}
