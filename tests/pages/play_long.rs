//! Checks a long session with real processes: an action is either carried out and recorded, or
//! rejected before it has any effect. The server's clock skips the waiting.
#![cfg(target_os = "linux")]

use std::fs::File;
use std::process::Command;

use crate::page::{DIR, Page};
use crate::play::{close_session, open_server, write_node, write_story};
use crate::play_processes::{PORT, play};
use crate::processes::{Server, root, shell, testbed};

/// Opens a session with three ports that log each turn, on a server with the clock of `skipping_clock.rs`.
fn play_with_skipping_clock(page: &mut Page) -> Server {
    let library = format!("{DIR}/skipping_clock.so");
    let compiled = Command::new("rustc")
        .args(["--edition=2024", "--crate-type=cdylib", "-o", &library])
        .arg(root().join("tests/pages/skipping_clock.rs"))
        .env("SKIPPED", format!("{DIR}/skipped"))
        .status();
    assert!(compiled.unwrap().success());
    set_skipped_minutes(0);

    let turns = "for lines in turns():";
    let logging = format!("{turns}\n    os.write(2, b'turn\\n')");
    write_node("port.py", &PORT.replace(turns, &logging));
    let node = write_node(
        "port.sh",
        "#!/bin/sh\nunset LD_PRELOAD\nexec \"${0%sh}py\"\n",
    );
    let story = write_story("long", "nodes 3\nlatency 400\n");
    let mut command = testbed(DIR.as_ref(), &format!("play {story} --bin {node}"));
    // A path in `LD_PRELOAD` cannot have a space.
    command.env("LD_LIBRARY_PATH", DIR);
    command.env("LD_PRELOAD", "skipping_clock.so");
    open_server(page, command)
}

fn set_skipped_minutes(minutes: u64) {
    let file = File::options()
        .create(true)
        .append(true)
        .open(format!("{DIR}/skipped"));
    file.unwrap().set_len(60 * minutes).unwrap();
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_session_records_its_actions_until_it_ends_after_a_day() {
    let page = &mut Page::start();
    let session = play_with_skipping_clock(page);
    page.eval("until(() => run.responsive.size === 3)");
    set_skipped_minutes(1);
    page.eval("sleep(500).then(() => run.logs.length).then(old => until(() => run.logs.length > old + 3))");
    page.eval("giveValue(1).then(() => until(() => valuesOf(2).values.length && isQuiet()))");
    page.check(
        "the wait for the first click counts for at most 8 s",
        "const [{at}] = story.steps;
         7000 < at && at <= 8000 && run.requests[0].t >= at && run.requests[0].t < at + 5000 || at",
    );
    page.check(
        "stderr from just before that click gets its time",
        "run.logs.some(({at}) => at > 0 && at < story.steps[0].at - 300)",
    );

    set_skipped_minutes(91);
    page.eval("until(() => liveNow() > 90 * 60000)");
    for (button, step) in [
        ("cut-2", "cut n2"),
        ("node-1", "n1 12"),
        ("cut-2", "heal n2"),
    ] {
        page.click(button);
        page.check(
            &format!("after 90 minutes, the story gets '{step}'"),
            &format!(
                r"changes.then(() => story.text.endsWith('{step}\n')
                    && lastStepBy(Infinity) > 90 * 60000 || $('error').textContent)"
            ),
        );
    }
    page.check(
        "the value crosses the healed link, and the port is not blamed",
        "story.steps.length === 4 && until(() => findLink(0, 2).acked === 2)
           .then(() => run.streams.contradiction ?? valuesOf(2).values.includes(12))",
    );
    page.save_viewport("play-after-90-minutes");

    page.eval("toggleLinks(2)");
    set_skipped_minutes(24 * 60 + 2);
    page.check(
        "after a day the nodes stop, rather than stay cut for good, and the page says what to do",
        "story.steps.length === 5
           && until(() => hasEnded).then(() => /a day.*New/.test($('error').textContent))",
    );
    page.click("new");
    page.check(
        "that works",
        "giveValue(1).then(() => story.steps.length === 1 || $('error').textContent)",
    );
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_session_ends_when_its_recording_is_full() {
    let page = &mut Page::start();
    let node = write_node("port.py", PORT);
    let steps = String::from_iter((0..90).map(|value| format!("0 broadcast n1 {value}\n")));
    let story = write_story("full", &steps);

    let script = format!(r#"ulimit -f 32; exec "$0" play {story} --bin {node}"#);
    let mut command = shell(&script, env!("CARGO_BIN_EXE_testbed"));
    command.current_dir(DIR);
    let session = open_server(page, command);
    page.check(
        "no further action goes unrecorded, and the page says why",
        "until(() => run.lines.at(-1)?.event === 'truncated').then(() => post('step', 'now cut n1'))
           .then(({error}) => error && until(() => hasEnded))
           .then(() => /ulimit.*New/.test($('error').textContent))",
    );
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_rejected_action_has_no_effect() {
    let page = &mut Page::start();
    let session = play(page, PORT, "nodes 3\n0 cut n2\n300000 heal n2\n");
    page.check(
        "the story keeps its later steps",
        "post('step', 'now start n1').then(({error}) => error && ask('story'))
           .then(({story}) => story.includes('heal n2') || story)",
    );
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_drop_after_the_storys_end_is_recorded() {
    let page = &mut Page::start();
    let story = "nodes 2\nlatency 2000\n0 broadcast n1 11\n1 end\n";
    let session = play(page, PORT, story);
    page.check(
        "the story has the drop",
        "const find = () => run.messages.find(each =>
           each.sent > Math.max(2500, liveNow() - 500) && !each.fate);
         until(find).then(drop).then(() => /lose/.test(story.text) || $('error').textContent)",
    );
    close_session(page, session);
}
