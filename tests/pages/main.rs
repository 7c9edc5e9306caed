//! Tests the report and the playground in a real browser: `./run.sh test-page`.
//!
//! The tests generate reports, mostly from virtual runs, and drive them in headless Chromium as a
//! user would: playing, scrubbing, stepping and selecting. Some checks repeat in light and dark
//! mode, and in wide and narrow windows. They need a browser, so `cargo test` ignores them by
//! default. Those in `server.rs` need none.

mod access;
mod address;
mod contrast;
mod controls;
mod counter;
mod cursor;
mod faults;
mod findings;
mod lanes;
mod lecture;
mod malformed;
mod mechanisms;
mod outages;
mod page;
#[path = "../support/patch.rs"]
mod patch;
mod picking;
mod play;
mod play_again;
mod play_by_mouse;
mod play_clicks;
mod play_long;
mod play_outcome;
mod play_processes;
mod play_saved;
#[path = "../support/processes.rs"]
mod processes;
#[path = "../support/random.rs"]
mod random;
mod remote;
mod replay;
mod run_list;
mod server;
mod star;
#[path = "../support/star_edit/mod.rs"]
mod star_edit;
mod statements;
mod story;
mod strange;
mod streams;
mod talk;
#[path = "../support/size.rs"]
mod test_size;
#[path = "../support/text.rs"]
mod text;
mod tour;

use contrast::check_contrast;
use mechanisms::*;
use page::{Page, WIDE};
use picking::*;
use play::*;
use replay::*;
use story::*;
use strange::*;
use talk::check_presentation_mode;
use test_size::full_or_reduced;

/// CI runs this beside no other test, because it clicks messages in flight.
mod run_alone {
    use super::*;

    #[test]
    #[ignore = "needs a browser: ./run.sh test-page"]
    fn a_person_can_play_in_a_browser() {
        let page = &mut Page::start();
        check_play(page);
        check_play_with_user_node(page);
        check_play_with_user_counter(page);
        page.open("story", "trace --bin hubcast");
        check_story(page);
    }
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_report_works_in_a_browser() {
    let page = &mut Page::start();
    page.eval("console.error('a test')");
    let is_noticed = page.problems.len() == 1;
    page.record("errors of the console are noticed", is_noticed, "");

    let size = page.open("efficient", "efficient --bin hubcast --virtual --seed 1");
    let what = "the page of the standard run is even smaller";
    page.check_range(what, size, 0.0..0.6, "MB");
    page.save_full_page("efficient-light");
    check_above_the_fold(page, "efficient", "tree");
    page.check(
        "each headline figure names the limits of 3d and 3e",
        "all('#figures .limit').filter(each => /3d: </.test(each.textContent) && /3e: </.test(each.textContent)).length === 3",
    );
    page.check(
        "a sentence above the replay explains the figures' terms",
        "/3d and 3e.*stable latency/.test($('terms').innerText)
           && $('terms').offsetHeight > 0 && $('terms').offsetTop < $('replay').offsetTop",
    );
    page.check(
        "the median's gauge ends at 1000 ms, and has a tick and a label at 400 ms",
        "const [bar, labels] = ['.bar', '.limit'].map(name => all('#figures ' + name)[1]);
         const {left, width} = bar.getBoundingClientRect();
         const place = each => Math.round((each.getBoundingClientRect().right - left) / width * 10);
         const places = [...bar.children, ...labels.children].map(place).join();
         places === '3,4,10,4,10' || places",
    );
    page.check(
        "the keys for faults are listed only if there are faults",
        "!/partition|end of a fault/.test($('keys').innerText)",
    );
    page.check_speed_keys();
    check_playback(page);
    check_stepping(page);
    check_links(page);
    check_batches(page);
    check_keyboard_in_charts(page);
    check_value_selection(page);
    check_message_selection(page);
    check_node_selection(page);
    check_names_and_tables(page);
    check_dark_and_reduced_motion(page);
    check_narrow_window(page, "efficient");
    page.open(
        "slow",
        "efficient --bin hubcast --virtual --latency 190 --time-limit 2",
    );
    page.check(
        "a maximum above the latency target is explained",
        "/400 ms.*First round trip 4.. ms: within its limit of 446 ms/.test($('target').textContent)",
    );
    page.open(
        "slower",
        "workload broadcast --bin hubcast --virtual --latency 250 --time-limit 3",
    );
    page.check(
        "probes outside the tree hide no batches",
        "hubcast.flushes.length > 0",
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_report_shows_a_partition() {
    let page = &mut Page::start();
    page.open("partition", "partition --bin hubcast --virtual --seed 2");
    check_above_the_fold(page, "partition", "faults");
    check_partition(page);
    let (lanes, from) = (9, "hubcast.cuts[1][1] - 200000");
    check_presentation_mode(page, "partition", lanes, from, "$('next')");
    page.resize(WIDE);
    check_suspects(page);
    check_contrast(page, "light");
    check_contrast(page, "dark");
    check_narrow_window(page, "partition");
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_report_shows_flush_schedules_kafka_and_crashes() {
    let page = &mut Page::start();
    let run = "efficient --bin hubcast --virtual --seed 1 -- --within-ms 1700";
    page.open("timetable", run);
    check_slots(page);
    check_narrow_window(page, "timetable");

    page.open("kafka", "workload kafka --virtual --seed 1");
    check_kafka_run(page);
    check_narrow_window(page, "kafka");

    page.open(
        "crash",
        "crash --bin hubcast --virtual --seed 1 --loss 0.01",
    );
    check_restarts(page);
    check_message_outcomes(page);

    page.open(
        "small-crash",
        "crash --bin hubcast --virtual --seed 2 --node-count 5",
    );
    check_multi_node_faults(page);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_report_shows_real_processes_and_other_programs() {
    let page = &mut Page::start();
    let short = "--node-count 5 --latency 20 --quiet 2";
    let run = "partition --bin hubcast --time-limit 9 --seed 3 --nemesis-interval 4";
    page.open("real", &format!("{run} {short}"));
    check_real_nodes(page);

    let flood = processes::quote(env!("CARGO_BIN_EXE_flood"));
    let run = "efficient --virtual --time-limit 3 --topology line --bin";
    page.open("flooding", &format!("{run} {flood} {short}"));
    check_other_program(page);

    let run = "challenges --only 3c --virtual --bin";
    page.open_failed("challenge", &format!("{run} {flood}"));

    let node = processes::root().join("tests/pages/strange_node.sh");
    let node = processes::quote(node);
    let run = "workload g-counter --node-count 5 --time-limit 1 --rate 20 --latency 2 --quiet 0";
    page.open_failed("strange", &format!("{run} --bin {node}"));
    check_strange_node(page);

    let run = "workload echo --node-count 5 --time-limit 1 --bin";
    page.open_failed("dead-node", &format!("{run} {node}"));
    check_dead_node(page);

    let run =
        "workload broadcast --virtual --latency 0 --node-count 5 --rate 20 --time-limit 5 --bin";
    page.open("no-latency", &format!("{run} {flood}"));
    check_run_without_latency(page);

    let run = "partition --virtual --node-count 5 --rate 10 --topology line --bin";
    page.open_failed("lost", &format!("{run} {flood}"));
    check_above_the_fold(page, "lost", "faults");
    check_lost_values(page);
    check_narrow_window(page, "lost");
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_report_shows_large_runs() {
    let page = &mut Page::start();
    // Long enough that the report has to truncate it.
    page.open_large(
        "long",
        "efficient --bin hubcast --virtual --seed 1 --time-limit 240",
    );
    check_long_run(page);

    let rate = full_or_reduced(100, 20);
    let run = format!("partition --bin hubcast --virtual --node-count 60 --seed 2 --rate {rate}");
    page.open_large("hubs", &run);
    page.save_full_page("hubs-light");
    check_narrow_window(page, "hubs");
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_report_counts_the_copies_that_a_node_received() {
    let page = &mut Page::start();
    let run = "efficient --bin flood --virtual --node-count 2 --time-limit 2 --duplicate 1";
    page.open("copies", run);
    page.check(
        "n0 receives each of n1's messages twice",
        "(async () => {
           const count = async (node, pattern) => {
             location.hash = 't=999&node=' + node;
             await until(() => hubcast.state.node === node); await drawn();
             return Number($('picked').textContent.match(pattern)[1]);
           };
           const [sent, received] = [await count(1, /sent (\\d+)/), await count(0, /received (\\d+)/)];
           return sent > 0 && received === 2 * sent || [sent, received];
         })()",
    );
}
