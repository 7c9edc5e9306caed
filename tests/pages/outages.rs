//! Checks how the playground shows nodes that are down or cut off.

use crate::page::Page;
use crate::play::{close_session, open_session};

/// Reads the timeline's bands off its lanes and its axis, to the nearest 100 ms.
const BANDS: &str = "
const [a, b] = all('#lanes .tick').map(each => ({x: each.x.baseVal[0].value, at: 1000 * parseFloat(each.textContent)}));
const timeAt = x => 100 * Math.round((a.at + (Math.max(x, GUTTER + 6) - a.x) * (b.at - a.at) / (b.x - a.x)) / 100);
return all('#lanes .band').filter(band => band.getBBox().width > 1).map(band => {
  const {x, y, width, height} = band.getBBox();
  const lane = all('#lanes text:not([class])').find(each => Math.abs(each.y.baseVal[0].value - y - height / 2) < 1);
  const entry = all('#legend i.' + band.classList[1])[0].parentNode;
  return `${lane.textContent} ${entry.innerText} ${timeAt(x)}-${timeAt(x + width)}`;
}).sort().join(', ')";

const BUTTONS: &str = "return all('[id^=cut-] text').map(each => each.textContent).join()";

const RESULTS: &str = "return all('#values .result').map(each => each.textContent).join()";

/// Runs a story whose lines are separated by semicolons. After each action, `reader` must return
/// the string beside it.
fn check_story(page: &mut Page, reader: &str, story: &str, cases: &[(&str, &str)]) {
    page.check(story, &format!("submit({:?})", story.replace("; ", "\n")));
    for (action, expected) in cases {
        page.check(
            &format!("{action} shows '{expected}'"),
            &format!(
                "(async () => {{ await {action}; drawAll(); {reader} }})().then(shown => shown === '{expected}' || shown)"
            ),
        );
    }
}

fn check_kills(page: &mut Page) {
    let story = "nodes 3; 500 say Now.; 500 kill n2; 900 start n2; 1500 kill n2";
    let cases = [
        ("showEvent(0)", ""),
        ("showEvent(1)", "n2 down 500-500"),
        ("goTo(2000)", "n2 down 1500-2000, n2 down 500-900"),
        ("goTo(9000)", "n2 down 6000-9000"),
        ("goTo(700)", "n2 down 500-700"),
        ("giveValue(1).then(() => goTo(2000))", "n2 down 500-2000"),
    ];
    check_story(page, BANDS, story, &cases);
}

fn check_partitions(page: &mut Page) {
    for (story, bands) in [
        (
            "nodes 3; latency 500; 100 cut n2; 300 kill n2; 600 heal; 800 start n2",
            "n2 cut off 100-600, n2 down 300-800",
        ),
        (
            "nodes 4; 100 cut n2; 300 cut n3; 600 heal",
            "n2 cut off 100-600, n3 cut off 300-600",
        ),
        (
            "nodes 3; 100 cut n2; 400 heal n2 n0",
            "n1 cut link 400-1000, n2 cut link 400-1000, n2 cut off 100-400",
        ),
        (
            "nodes 2; 100 cut n1 n0; 400 heal",
            "n0 cut link 100-400, n1 cut link 100-400",
        ),
        (
            "nodes 1; 0 cut n0; 100 kill n0; 100 start n0",
            "n0 down 100-100",
        ),
    ] {
        check_story(page, BANDS, story, &[("goTo(1000)", bands)]);
    }
}

fn check_one_way_cuts(page: &mut Page) {
    for cuts in ["cut n1 n0; 300 cut n1 n2", "cut n0 n1; 300 cut n2 n1"] {
        let story = format!("nodes 3; 100 {cuts}; 2000 end");
        let cases = [
            ("goTo(200)", "cut,cut,cut"),
            ("goTo(500)", "cut,heal,cut"),
            ("toggleLinks(1).then(() => goTo(600))", "cut,cut,cut"),
        ];
        check_story(page, BUTTONS, &story, &cases);
    }
}

/// The star's graph has no links between its leaves.
fn check_hidden_links(page: &mut Page) {
    for (story, bands) in [
        ("nodes 5; 200 cut n3; 900 heal n0 n3", "n3 cut off 200-900"),
        (
            "nodes 3; 100 cut n1 n2; 200 cut n2 n0; 400 heal",
            "n0 cut link 200-400, n2 cut link 200-400",
        ),
    ] {
        check_story(page, BANDS, story, &[("goTo(1000)", bands)]);
    }
}

fn check_table(page: &mut Page) {
    for (request, complete) in [("broadcast", "all, 200 ms"), ("add", "all")] {
        let story = format!("nodes 3; 0 {request} n1 11; 2000 kill n2; 3000 start n2");
        let cases = [
            ("goTo(1900)", complete),
            ("goTo(2500)", "2 of 3"),
            ("goTo(run.end)", complete),
        ];
        check_story(page, RESULTS, &story, &cases);
    }

    let story = "nodes 5; 0 kill n3; 0 kill n4; 0 send n1 11";
    check_story(page, RESULTS, story, &[("goTo(run.end)", "3 of 5")]);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_timeline_and_the_table_show_each_outage() {
    let page = &mut Page::start();
    let session = open_session(page, "--bin hubcast");
    check_kills(page);
    check_partitions(page);
    check_one_way_cuts(page);
    check_table(page);
    close_session(page, session);

    let session = open_session(page, "--bin star");
    check_hidden_links(page);
    close_session(page, session);
}
