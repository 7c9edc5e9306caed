//! Nodes that stop reading their input, or flood each other's.

use super::*;
use crate::nodes::intake::StoppedReader;
use crate::recording::flood::{Flood, Pattern};

const CALL: &str = r#"100 c0 n0 broadcast 6
    101 n0 n1 {"type":"copy","message":6,"msg_id":1}
    121 n1 n0 {"type":"copy_ok","in_reply_to":1}
    200 c2 n2 read []
    300 c0 n0 read ?
    400 c0 n0 read ?"#;

/// The first cause in a run in which n0 read nothing after 100 ms.
fn explain_stop(text: &str) -> Cause {
    let files = files(text);
    let mut run = files.parse();
    run.stopped_readers.push(StoppedReader {
        node: 0,
        read_until: Instant::from_millis(100),
        unread: 3,
    });
    causes(&run, &[], "trace").remove(0)
}

#[test]
fn a_stopped_reader_is_shown_with_the_reply_that_it_left_unread() {
    let cause = explain_stop(CALL);
    let expected = "n0 stopped reading stdin at 0.101 s, after it sent copy to n1; n1's reply is \
                    among 3 unread messages.";
    assert_eq!(cause.to_string(), expected);
    assert_eq!(cause.timeline.unwrap().rows.len(), 3);
}

#[test]
fn a_dropped_reply_is_not_called_unread() {
    let cause = explain_stop(&CALL.replace("n1 n0", "n1 n0 partition"));
    cause
        .why
        .assert_ends_with("copy to n1; it left 3 messages unread.");
}

#[test]
fn a_node_that_still_replies_has_not_stopped_reading() {
    let late = r#"9000 n0 c0 {"type":"read_ok","in_reply_to":5}"#;
    explain_stop(&format!("{CALL}\n{late}"))
        .why
        .assert_lacks("stdin");
}

#[test]
fn a_flood_replaces_the_late_reply_only_if_it_came_first() {
    let files = files(CALL);
    let mut run = files.parse();
    let last = run.messages.last().unwrap().sent;
    run.unread.push(unread(last, Trigger::LateReply { id: 0 }));

    for (start, expected) in [
        (101, "n0 floods n1: "),
        (500, "n0 sent a message to a client that had closed"),
    ] {
        run.flood = Some(Flood {
            pattern: Pattern::Repeat,
            src: "n0".into(),
            dest: "n1".into(),
            excerpt: "copy message=6".into(),
            first: run.messages[3].id,
            copies: 3000,
            period: Instant::from_millis(start)..Instant::from_millis(900),
        });

        let found = causes(&run, &[], "trace");
        assert_eq!(found.len(), 1);
        found[0].why.assert_starts_with(expected);
    }
}
