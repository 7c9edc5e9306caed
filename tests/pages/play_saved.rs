//! Checks the layout and the controls of a saved playground page.

use std::fs;

use crate::page::{DIR, LAPTOP, Page, WIDE};
use crate::play::{close_session, open_session};
use crate::streams::{TOUR, open_story};

/// Uses each control on offer at the start, in the middle and at the end of the recording. Lists
/// those that neither change the page nor download a file, or that only show an error. The log takes
/// the focus only to be scrolled.
const IDLE_CONTROLS: &str = "(async () => {
  let downloads = 0;
  HTMLAnchorElement.prototype.click = () => downloads++;
  const state = () => [document.documentElement.outerHTML, downloads, t, isPlaying, speedMenu.value].join();
  const offered = () => all('button, select, input, textarea, [role=button], [tabindex]:not(#log)')
    .filter(each => each.checkVisibility({visibilityProperty: true}) && !each.disabled && !each.readOnly);
  const use = control => {
    if (control.matches('select')) control.selectedIndex = (control.selectedIndex + 1) % control.length;
    else if (control.matches('input')) control.value = t ? 0 : control.max;
    const kind = control.matches('input') ? 'input' : control.matches('.message') ? 'pointerdown' : 'click';
    control.dispatchEvent(new MouseEvent(kind, {bubbles: true}));
  };

  const idle = [];
  const moments = [rewind, () => goTo((run.messages[0]?.sent ?? 0) + 30), () => goTo(run.end)];
  for (const moment of story.steps.length ? moments : [rewind])
    for (let index = 0; ; index++) {
      setPresenting(false);
      moment();
      await drawn();
      const [control, before] = [nonEmpty(offered())[index], state()];
      if (!control) break;
      use(control);
      await drawn();
      if (state() === before || $('error').textContent) idle.push(control.id || control.textContent);
    }
  return idle;
})()";

/// Exports a story from a session with these arguments, and opens the file without the server.
fn open_export(page: &mut Page, args: &str, story: &str) {
    let session = open_session(page, args);
    let html = page.eval(&format!("post('page', {story:?}).then(({{page}}) => page)"));
    close_session(page, session);

    let path = format!("{DIR}/exported.html");
    fs::write(&path, html.as_str().unwrap()).unwrap();
    page.navigate(&format!("file://{path}"));
    page.eval("until(() => location.protocol === 'file:' && $('node-0')).then(drawn)");
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_saved_tour_has_room_for_its_table_and_its_events() {
    let page = &mut Page::start();
    open_story(page, "saved-tour", TOUR, "star");
    page.resize(LAPTOP);
    page.check(
        "a laptop shows the whole table, and ten lines of events",
        "goTo(run.end);
         drawn().then(() => $('values').scrollHeight <= $('values').clientHeight + 1 && $('log').clientHeight > 180)",
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn every_control_of_a_saved_page_does_something() {
    let page = &mut Page::start();
    page.resize(WIDE);

    let story = "nodes 3\n0 cut n2\n0 broadcast n1 11";
    open_export(page, "--bin flood", story);
    page.check(
        "the recording ends with what is missing",
        "goTo(run.end); drawn().then(() => $('say').textContent)
           .then(text => text === '11 is missing from n2. The recording stops here.' || text)",
    );
    page.check(
        "the page says how to get the file that its commands name",
        "all('#source summary')[0].click();
         $('continue').innerText === 'testbed play --story my.story --bin flood' && $('downloaded').checkVisibility()",
    );
    page.save_viewport("play-exported");
    page.check_none("broadcast: no control is idle", IDLE_CONTROLS);
    page.press("1");
    page.check_console();

    for (name, story) in [("counter", "nodes 8\n0 add n1 1"), ("no steps", "nodes 3")] {
        open_export(page, "--bin hubcast", story);
        page.check(
            &format!("{name}: nothing invites a click on a node or link"),
            "!/Click a (node|link)/.test(document.body.innerText) && !$('svg').querySelector('.tool, .node[role], .link[role]')",
        );
        page.check_none(&format!("{name}: no control is idle"), IDLE_CONTROLS);
        page.check_console();
    }
}
