//! The star's mutants, and the check of all the tests' edits of the star.

use crate::patched::Patch;
use crate::star_edit::*;

/// Mutants that each remove a mechanism from `star`. Its tests must catch them.
pub const STAR: &[Patch] = &[
    Patch {
        name: "star: a repeated init adds the links again",
        ..REPEATS_INIT
    },
    Patch {
        name: "star: the hub does not collect values",
        ..NOBODY_BATCHES
    },
    Patch {
        name: "star: a busy leaf does not batch",
        ..BUSY_LEAF_DOES_NOT_BATCH
    },
    Patch {
        name: "star: the ack of a full delta waits",
        ..ACK_OF_FULL_DELTA_WAITS
    },
    Patch {
        name: "star: a slow write causes a retransmission",
        ..SLOW_WRITE_RETRANSMITS
    },
    Patch {
        name: "star: an ack does not wait for values",
        ..ACK_DOES_NOT_WAIT
    },
    Patch {
        name: "star: an ack removes values that were never sent",
        ..TAKES_ACK_OF_UNSENT_VALUES
    },
    Patch {
        name: "star: any ack cancels the retransmission",
        ..ANY_ACK_STOPS_TIMER
    },
    Patch {
        name: "star: a duplicate is acknowledged at once",
        ..ACKS_FULL_DUPLICATE_AT_ONCE
    },
    Patch {
        name: "star: each value is sent once",
        ..SENDS_EACH_VALUE_ONCE
    },
    Patch {
        name: "star: a new link sends no hello",
        ..HELLO_TIMER_NEVER_STARTS
    },
    Patch {
        name: "star: a hello is sent once",
        ..HELLO_IS_SENT_ONCE
    },
    Patch {
        name: "star: the hello timer is no deadline",
        ..HELLO_TIMER_WAKES_NOBODY
    },
    Patch {
        name: "star: a delta does not postpone the next hello",
        ..DELTA_DOES_NOT_POSTPONE_HELLO
    },
    Patch {
        name: "star: a slow write causes a hello",
        ..SLOW_WRITE_CAUSES_HELLO
    },
    Patch {
        name: "star: a hello gets no reply",
        ..HELLO_GETS_NO_REPLY
    },
    Patch {
        name: "star: a hello comes before an ack that is owed",
        ..HELLO_COMES_BEFORE_ACK
    },
    Patch {
        name: "star: an ack for another incarnation is believed",
        ..BELIEVES_EVERY_ACK
    },
    Patch {
        name: "star: a link never starts over",
        ..NEVER_STARTS_OVER
    },
    Patch {
        name: "star: a hello takes up no offset",
        ..HELLO_TAKES_NO_OFFSET
    },
    Patch {
        name: "star: an old ack passes for a reply to a hello",
        ..OLD_ACK_IS_A_REPLY
    },
];

#[test]
fn every_edit_of_the_star_applies() {
    let describe = |edit: &Patch| {
        let Patch {
            name, file, right, ..
        } = edit;
        format!("{name}: {file} has {} of `{right}`\n", edit.count_matches())
    };
    let stale: String = ALL
        .iter()
        .filter(|edit| edit.count_matches() != 1)
        .map(describe)
        .collect();

    assert!(
        stale.is_empty(),
        "update tests/support/star_edit/table.rs, so that each quote matches once:\n{stale}"
    );
}
