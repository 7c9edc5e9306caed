//! Checks what the playground's headline says once nothing more happens.

use crate::page::{Page, WIDE};
use crate::play::{close_session, open_session};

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
        "warm; 900 kill n0; 1000 start n0",
        "The nodes are silent, but 1 and 2 are missing from n0.",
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
        "0 broadcast n1 11; 10 end",
        "11 is missing from n0. The recording stops here.",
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
    close_session(page, session);

    let session = open_session(page, "");
    check_headlines(page, HUBCAST);
    close_session(page, session);
    page.finish();
}
