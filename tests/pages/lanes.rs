//! Checks that the lanes of a report's diagram stay in place, and go with the caption.

use crate::page::{LAPTOP, Page};
use crate::processes::quote;

/// An expression for the nodes that the caption names, but that have no lane.
const LANELESS: &str = r"[...$('captiontext').textContent.matchAll(/\bn(\d+)\b/g)]
  .filter(([, node]) => !hubcast.lanes.includes(Number(node)))
  .map(([name]) => [name, $('captiontext').textContent])";

/// Lists what `flaws` finds now, and after each of `count` times that `step` is run.
fn check_steps(page: &mut Page, what: &str, count: usize, step: &str, flaws: &str) {
    page.check_none(
        what,
        &format!(
            "(async () => {{
               const found = [];
               for (let k = 0; k <= {count}; k++) {{
                 await drawn();
                 found.push(...{flaws});
                 {step};
               }}
               return found.slice(0, 3);
             }})()"
        ),
    );
}

fn present_lost_value(page: &mut Page, name: &str) {
    let flood = quote(env!("CARGO_BIN_EXE_flood"));
    let run = "partition --virtual --seed 1 --time-limit 4 --rate 20 --bin";
    page.open_failed(name, &format!("{run} {flood}"));
    page.resize(LAPTOP);
    page.eval("until(() => innerHeight === 800)");
    page.press("t");
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn no_step_of_a_presented_trace_moves_the_lanes() {
    let page = &mut Page::start();
    present_lost_value(page, "still-lanes");

    let place = "JSON.stringify([$('lamport').getBoundingClientRect(), hubcast.plot.pitch])";
    page.eval(&format!("window.place = {place}"));
    let moves = format!("[{place}].filter(now => now !== place)");
    check_steps(page, "the lanes stay", 20, "$('next').click()", &moves);
    page.check(
        "the long conclusion is shown in full, and is legible",
        "const caption = $('captiontext');
         caption.textContent.length > 250 && caption.scrollHeight <= caption.clientHeight + 1
           && parseFloat(getComputedStyle(caption).fontSize) >= 16",
    );
    page.save_viewport("still-lanes");
    page.check_console();
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_node_that_the_caption_names_has_a_lane() {
    let page = &mut Page::start();
    present_lost_value(page, "named-in-trace");
    check_steps(page, "in a trace", 20, "$('next').click()", LANELESS);

    let run = "partition --virtual --time-limit 4 --rate 30 --nemesis-interval 1";
    page.open("named", run);
    page.press("t");
    let seek = "hubcast.seek(hubcast.time + 37e3)";
    check_steps(page, "at any moment", 15, seek, LANELESS);
    check_steps(page, "at a decision", 15, "$('next').click()", LANELESS);

    page.eval("hubcast.seek(1e6)");
    page.press(" ");
    page.eval("window.lanes = hubcast.lanes.join()");
    check_steps(page, "while playing", 30, "", LANELESS);
    page.check(
        "messages do not swap the lanes while playing",
        "hubcast.lanes.join() === lanes",
    );

    let run = "workload broadcast --virtual --node-count 70 --time-limit 1 --rate 50";
    page.open("named-of-many", run);
    let what = "on a page with more nodes than lanes";
    check_steps(page, what, 25, seek, LANELESS);
    page.check_console();
}
