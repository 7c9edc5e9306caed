//! Checks what the playground's headline says once nothing more happens.

use crate::page::{Page, WIDE};
use crate::play::{close_session, open_session};
use crate::star_edit::ABORTS_ON_12_TO_15;
use crate::streams::edit_star;

/// Stories for `flood`, which never retransmits, and the headline at the end of each.
const FLOOD: &[(&str, &str)] = &[
    (
        "0 broadcast n1 11",
        "All is quiet. Click a link to drop its next message, then click a node.",
    ),
    (
        "0 broadcast n1 11; 900 kill n0",
        "The nodes are silent, but n0 is down.",
    ),
    (
        "0 broadcast n1 11; 0 broadcast n1 12; 900 kill n0; 1000 start n0",
        "The nodes are silent, but 11 and 12 are missing from n0.",
    ),
    (
        "0 cut n0; 0 broadcast n1 11",
        "11 is missing from n0. The recording stops here. Heal the partition to continue.",
    ),
    (
        "0 cut n0; 0 broadcast n1 11; 0 broadcast n0 12; 900 heal",
        "The nodes are silent, but 11 is missing from n0, and 1 other value is missing too.",
    ),
    (
        "0 lose n1 n0; 0 broadcast n1 11",
        "The nodes are silent, but 11 is missing from n0.",
    ),
];

/// The same for hubcast, in each workload.
const HUBCAST: &[(&str, &str)] = &[
    (
        "0 lose n1 n0; 0 broadcast n1 11",
        "All is quiet. Try killing a node.",
    ),
    (
        "0 lose n1 n0; 0 broadcast n1 11; 10 kill n1; 20 start n1",
        "The nodes are silent, but 11 is missing from n0 and n1.",
    ),
    (
        "0 lose n1 n0; 0 add n1 1",
        "All is quiet. Try killing a node.",
    ),
    (
        "0 lose n1 n0; 0 add n1 1; 10 kill n1; 20 start n1",
        "The nodes are silent, but n0 and n1 do not have the sum 1.",
    ),
    (
        "0 lose n1 n0; 0 send n1 11",
        "All is quiet. Try killing a node.",
    ),
    (
        "0 cut n1; 0 send n1 11",
        "11 is missing from n0 and n1. n1 has not acknowledged every request. \
         The recording stops here. Heal the partition to continue.",
    ),
    (
        "0 txn n1 w 1 6",
        "The nodes are silent. Read from each one to see which writes it has.",
    ),
];

/// Runs each story on two nodes. A semicolon separates its lines.
fn check_headlines(page: &mut Page, stories: &[(&str, &str)]) {
    for (steps, headline) in stories {
        let story = format!("nodes 2\n{}", steps.replace("; ", "\n"));
        page.check(
            &format!("the headline after '{steps}'"),
            &format!(
                "submit({story:?}).then(() => goTo(run.end)).then(drawn)
                   .then(() => $('error').textContent || $('say').textContent).then(text => text === {headline:?} || text)"
            ),
        );
    }
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn play_says_all_is_quiet_only_if_nothing_is_missing() {
    let page = &mut Page::start();
    page.resize(WIDE);

    let session = open_session(page, "--bin flood");
    check_headlines(page, FLOOD);
    page.check(
        "the missing value has its 'why?'",
        "$('values').querySelector('[data-why]')?.textContent === 'why?'",
    );
    page.save_viewport("play-missing");
    page.eval("choose('linktool', 'cut')");
    let hint = "All is quiet. Try killing a node.";
    check_headlines(page, &[("0 broadcast n1 11", hint)]);
    close_session(page, session);

    let session = open_session(page, "--bin hubcast");
    check_headlines(page, HUBCAST);
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn play_shows_why_the_server_rejects_a_request() {
    let page = &mut Page::start();
    let session = open_session(page, "--bin flood");
    page.check_speed_keys();
    page.check(
        "the error has the server's own words",
        "Promise.all([ask('nowhere'), fetch('nowhere').then(it => it.text())])
           .then(([{error}, reason]) => error.includes(reason) || error)",
    );
    // The browser logs each rejection.
    page.problems.clear();
    close_session(page, session);
}

/// Checks that after `action`, the last message brought `value`, and the run ends with `error`.
fn check_abort(page: &mut Page, action: &str, value: u32, error: &str) {
    page.eval(&format!("{action}.then(() => goTo(run.end)).then(drawn)"));
    page.check(
        &format!("{action} shows the last delta and the error"),
        &format!(
            "const row = [...$('log').children].findLast(each => !/panicked/.test(each.textContent));
             const [last, error, headline] = [row, $('error'), $('say')].map(each => each?.textContent);
             /n0 receives.* {value} /.test(last) && error.includes('{error}') && /error/.test(headline)
               || [last, error, headline]"
        ),
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn play_shows_what_led_up_to_an_abort() {
    let page = &mut Page::start();
    let star = edit_star("aborting", &[ABORTS_ON_12_TO_15]);
    let session = open_session(page, &format!("--bin {star}"));
    let submit = |value| format!(r"submit('nodes 2\n0 broadcast n1 {value}\n')");
    for (value, error) in [(13, "never sleeps"), (14, "fourteen"), (15, "n0 died")] {
        check_abort(page, &submit(value), value, error);
    }

    page.eval(&format!("{}.then(() => goTo(run.end))", submit(11)));
    check_abort(page, "giveValue(1)", 12, "<b>twelve");
    page.check(
        "an exported page has the error too",
        "post('page', story.text).then(({page}) => page.includes('twelve'))",
    );
    page.check(
        "dropping the fatal delta postpones the panic until its retransmission",
        "const [fatal, end] = [run.messages.at(-1), run.end];
         goTo(fatal.sent + 50);
         drop(fatal).then(() => run.end > end + 1000)",
    );
    check_abort(page, "undo()", 12, "<b>twelve");
    page.check(
        "undoing the request removes the error",
        "undo().then(() => goTo(run.end)).then(drawn)
           .then(() => !$('error').textContent && /quiet/.test($('say').textContent))",
    );
    close_session(page, session);
}
