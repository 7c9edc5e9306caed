use crate::explain::causes::tests::sample::{READ, Sample};
use crate::explain::causes::{Explanation, causes};
use crate::test_text::Text;
use crate::workloads::FindingKind;

const WRITE_OK: &str = r#""type":"write_ok""#;
const CAS_OK: &str = r#""type":"cas_ok""#;
const REJECTED: &str = r#""type":"error","code":22"#;

/// Asserts that the rows and facts contain these strings, in order.
#[track_caller]
fn assert_shows(explanation: &Explanation, expected: &[&str]) {
    let rows = explanation.sentences.iter().map(|row| &row.words);
    let below = [&explanation.conclusion]
        .into_iter()
        .chain(&explanation.facts);
    let lines: Vec<&String> = rows.chain(below).collect();
    let mut rest = lines.iter();
    for text in expected {
        let is_shown = rest.any(|line| line.contains(text));
        assert!(is_shown, "expected {text:?} next in {lines:#?}");
    }
}

/// Records a run of two nodes. For each increment, a client's node writes a sum to `seq-kv`.
fn record_increments(increments: &[(u64, usize, i64, i64)]) -> Sample {
    let mut sample = Sample::new(&["n0", "n1"]);
    for &(at, client, delta, sum) in increments {
        let node = ["n0", "n1"][client];
        let add = format!(r#""op":"add","delta":{delta}"#);
        sample.add_op([at, at + 9], (client, node), &add, "");
        let write = format!(r#""type":"write","key":"sum","value":{sum}"#);
        sample.call_service(at + 1, node, "seq-kv", &write, WRITE_OK);
    }
    sample
}

/// Adds n0's final read, which returns `sum` after `seq-kv` has given it the `stored` one.
fn read_sum(sample: &mut Sample, sum: i64, stored: i64) {
    sample.add_op([900, 910], (0, "n0"), READ, &format!(r#""value":{sum}"#));
    let reply = format!(r#""type":"read_ok","value":{stored}"#);
    sample.call_service(901, "n0", "seq-kv", r#""type":"read","key":"sum""#, &reply);
}

#[test]
fn a_wrong_sum_is_shown_with_the_first_bad_update() {
    let mut sample = record_increments(&[
        (10, 0, 2, 2),
        (100, 0, 4, 6),
        (200, 1, 1, 3),
        (300, 1, 1, 4),
    ]);
    read_sum(&mut sample, 4, 4);
    let explanation = sample.explain(None);
    let rule = "n0's final read returned 4, but the acknowledged increments add up to 8.";
    assert_shows(&explanation, &[rule]);
    let expected = [
        r#"n0 -> seq-kv  write key="sum" value=6  (write_ok at 0.101 s)"#,
        r#"n1 -> seq-kv  write key="sum" value=3"#,
        "seq-kv -> n0  read_ok value=4",
        "acknowledged: n0=6, n1=2.",
    ];
    assert_shows(&explanation, &expected);
}

#[test]
fn a_low_sum_is_shown_with_dropped_messages_and_no_increment() {
    let mut sample = Sample::new(&["n0", "n1"]);
    for (at, node, delta) in [
        (10, "n1", 4),
        (100, "n1", 1),
        (200, "n1", 2),
        (300, "n0", 3),
    ] {
        let add = format!(r#""op":"add","delta":{delta}"#);
        sample.add_op([at, at + 1], (1, node), &add, "");
    }
    sample.drop(202, "n1", "n0", r#""type":"total","total":7"#);
    sample.add_op([900, 910], (0, "n0"), READ, r#""value":7"#);

    let text = sample.explain(None).timeline().text(200);
    text.assert_contains("total=7  (DROPPED");
    text.assert_lacks("c1 -> n0");
}

#[test]
fn the_cas_that_was_given_up_is_shown_even_if_the_node_replied_first() {
    let mut sample = Sample::new(&["n0", "n1"]);
    let cas = |from, to| format!(r#""type":"cas","key":"sum","from":{from},"to":{to}"#);
    let (ok, error) = (CAS_OK, REJECTED);
    for (at, delta) in [(10, 20), (300, 4000)] {
        let add = format!(r#""op":"add","delta":{delta}"#);
        sample.add_op([at, at + 9], (0, "n0"), &add, "");
    }
    let create = r#""type":"cas","key":"sum","from":null,"to":0"#;
    sample.call_service(5, "n1", "seq-kv", create, error);
    sample.call_service(11, "n0", "seq-kv", &cas(7, 27), error);
    sample.call_service(100, "n0", "seq-kv", &cas(0, 20), ok);
    for at in [400, 500] {
        sample.call_service(at, "n0", "seq-kv", &cas(0, 4000), error);
    }

    // A stale reply with the current number changes nothing.
    read_sum(&mut sample, 20, 20);
    let files = sample.into_files();
    let mut run = files.parse();
    for message in &mut run.messages {
        message.is_stale = message.kind() == "read_ok";
    }

    let explanation = crate::explain::causes::explain(&run, None).unwrap();
    assert_shows(&explanation, &["to=4000", "read_ok value=20"]);
    explanation.text(&run).assert_lacks("seq-kv may");
}

/// The rows for a sum that is too low. During n0's first add, `seq-kv` gives these `replies` to its
/// `cas` calls. Two more adds succeed.
fn rows_after_cas(replies: &[&str]) -> String {
    let mut sample = Sample::new(&["n0", "n1"]);
    for (at, replies) in [(100, replies), (200, &[CAS_OK]), (300, &[CAS_OK])] {
        sample.add_op([at, at + 50], (1, "n0"), r#""op":"add","delta":100"#, "");
        for (at, reply) in (at + 1..).zip(replies) {
            let cas = format!(r#""type":"cas","key":"sum","from":0,"to":{}"#, at / 100);
            sample.call_service(at, "n0", "seq-kv", &cas, reply);
        }
    }
    read_sum(&mut sample, 3, 3);
    sample.explain(None).timeline().rows_text(200)
}

#[test]
fn an_add_is_shown_if_all_its_updates_were_rejected() {
    let (request, ack) = ("0.100 s  c1 -> n0", "0.150 s  n0 -> c1");
    rows_after_cas(&[REJECTED]).assert_contains_all(&[request, "code=22", ack]);
    rows_after_cas(&[REJECTED, REJECTED]).assert_contains(ack);

    // A retry succeeded, or the rejected call was for another client.
    rows_after_cas(&[REJECTED, CAS_OK]).assert_lacks("n0 -> c1");
    rows_after_cas(&[CAS_OK, REJECTED]).assert_lacks("n0 -> c1");
}

#[test]
fn a_cas_that_lowers_the_sum_is_shown_but_no_unlocking() {
    for (updates, lowered) in [
        (
            [("n0", 2), ("n1", 5), ("n0", 2), ("n0", 7)],
            Some("from=5 to=2"),
        ),
        (
            [("n0", 2), ("n0", 5), ("n0", 3), ("n0", 7)],
            Some("from=5 to=3"),
        ),
        ([("n0", 2), ("n1", 3), ("n0", 5), ("n1", 7)], None),
        ([("n0", 1), ("n0", 0), ("n1", 2), ("n1", 0)], None),
    ] {
        let mut sample = Sample::new(&["n0", "n1"]);
        sample.add_op([10, 19], (1, "n0"), r#""op":"add","delta":20"#, "");
        let mut stored = 0;
        for (at, (node, to)) in (100..).zip(updates) {
            let cas = format!(r#""type":"cas","key":"sum","from":{stored},"to":{to}"#);
            sample.call_service(at, node, "seq-kv", &cas, CAS_OK);
            stored = to;
        }
        read_sum(&mut sample, stored, stored);

        let rows = sample.explain(None).timeline().rows_text(200);
        match lowered {
            Some(cas) => rows.assert_contains(&format!("{cas}  (replaces 5")),
            None => rows.assert_lacks("replaces"),
        };
    }
}

/// The rows for a wrong sum at n0, which gets a `delta` twice because its `ack` is dropped, if it
/// sends one. Later, it loses a delta of its own and its reply to a heartbeat.
fn rows_after_drops(delta: i64, ack: Option<&str>) -> String {
    let mut sample = Sample::new(&["n0", "n1"]);
    let bump = |by, id| format!(r#""type":"bump","by":{by},"msg_id":{id}"#);
    for (at, by) in [(100, delta), (400, 7), (500, 8), (600, 9)] {
        let add = format!(r#""op":"add","delta":{by}"#);
        sample.add_op([at - 9, at - 8], (1, "n1"), &add, "");
        sample.send([at, at + 1], "n1", "n0", &bump(by, at));
    }
    if let Some(ack) = ack {
        sample.drop(102, "n0", "n1", ack);
        sample.send([200, 201], "n1", "n0", &bump(delta, 200));
    }

    sample.drop(450, "n0", "n1", &bump(0, 1));
    sample.send([700, 701], "n1", "n0", r#""type":"ping","msg_id":700"#);
    sample.drop(702, "n0", "n1", r#""type":"pong","in_reply_to":700"#);
    let sum = format!(r#""value":{}"#, 24 + 2 * delta);
    sample.add_op([900, 910], (0, "n0"), READ, &sum);
    sample.explain(None).timeline().rows_text(200)
}

#[test]
fn a_double_count_is_shown_with_the_dropped_ack_and_both_deltas() {
    for delta in [3, -3] {
        for ack in [
            r#""type":"ack","in_reply_to":100"#,
            r#""type":"ack","id":100"#,
        ] {
            let rows = rows_after_drops(delta, Some(ack));
            rows.assert_contains_all(&[
                "0.100 s  n1 -> n0  bump",
                "0.102 s  n0 -> n1  ack",
                "0.200 s  n1 -> n0  bump",
            ]);
        }
        rows_after_drops(delta, None).assert_lacks("n0 -> n1  bump");
    }
}

#[test]
fn a_wrong_read_is_named_once_and_not_before_other_messages() {
    let mut sample = Sample::new(&["n0", "n1"]);
    sample.add_op([10, 19], (1, "n1"), r#""op":"add","delta":2"#, "");
    sample.add_op([900, 910], (0, "n0"), READ, r#""value":0"#);
    let explanation = sample.explain(None);

    assert_eq!(explanation.timeline().rows, explanation.sentences);
    assert_eq!(explanation.title, "n0's final read");

    let title = explanation.title.clone();
    let cause = crate::explain::causes::Cause::new(explanation, "").to_string();
    assert_eq!(cause.matches(&title).count(), 1, "in {cause}");
}

/// Explains a run in which n1 copies two of n0's sums, and then restores an older one.
fn explain_restored_sum(has_read_latest: bool) -> Explanation {
    let mut sample = Sample::new(&["n0", "n1"]);
    let read = r#""type":"read","key":"sum""#;
    let write = |sum| format!(r#""type":"write","key":"sum","value":{sum}"#);
    sample.call_service(5, "n1", "seq-kv", read, r#""type":"error","code":20"#);
    for (at, delta, sum) in [(10, 1, 1), (100, 2, 3), (200, 4, 7)] {
        let add = format!(r#""op":"add","delta":{delta}"#);
        sample.add_op([at, at + 9], (0, "n0"), &add, "");
        sample.call_service(at + 1, "n0", "seq-kv", &write(sum), WRITE_OK);
    }
    sample.call_service(50, "n1", "seq-kv", &write(1), WRITE_OK);
    sample.call_service(250, "n1", "seq-kv", &write(7), WRITE_OK);
    if has_read_latest {
        sample.call_service(260, "n1", "seq-kv", read, r#""type":"read_ok","value":7"#);
    }
    sample.call_service(300, "n1", "seq-kv", &write(3), WRITE_OK);
    read_sum(&mut sample, 3, 3);
    sample.explain(None)
}

#[test]
fn a_write_that_changed_nothing_does_not_hide_the_harmful_one() {
    for (has_read_latest, write) in [
        (false, "value=3  (replaces 7, which n1 had not read)"),
        (true, "value=3  (replaces 7 with a lower number)"),
    ] {
        assert_shows(&explain_restored_sum(has_read_latest), &["value=7", write]);
    }
}

/// Explains a final read of 20, after n0 has added 2, and n1 has added 1 and written `sum`.
fn explain_high_sum(sum: i64) -> Explanation {
    let mut sample = record_increments(&[(10, 0, 2, 2), (100, 1, 1, sum)]);
    read_sum(&mut sample, 20, sum);
    sample.explain(None)
}

#[test]
fn a_high_sum_is_not_put_down_to_a_lost_update() {
    for sum in [1, 20] {
        let text = explain_high_sum(sum).timeline().text(200);
        text.assert_contains(&format!("seq-kv -> n0  read_ok value={sum}"));
        text.assert_lacks("replaces");
    }
}

#[test]
fn a_high_sum_is_shown_with_the_first_write_above_all_increments() {
    let mut sample = record_increments(&[(10, 0, 2, 2), (100, 0, 1, 5), (200, 0, 1, 9)]);
    read_sum(&mut sample, 9, 9);
    assert_shows(&sample.explain(None), &["value=2", "value=5"]);
}

#[test]
fn a_high_sum_is_shown_with_a_dropped_ack_and_its_request() {
    let mut sample = Sample::new(&["n0", "n1"]);
    for at in [100, 200, 300, 400] {
        sample.add_op([at - 9, at - 8], (1, "n1"), r#""op":"add","delta":3"#, "");
        let bump = format!(r#""type":"bump","by":3,"msg_id":{at}"#);
        sample.send([at, at + 1], "n1", "n0", &bump);
    }
    sample.drop(102, "n0", "n1", r#""type":"ack","in_reply_to":100"#);
    sample.add_op([900, 910], (0, "n0"), READ, r#""value":15"#);

    let text = sample.explain(None).timeline().text(200);
    text.assert_contains_all(&["0.100 s  n1 -> n0  bump", "n0 -> n1  ack  (DROPPED"]);
}

#[test]
fn a_rejected_update_is_shown_only_if_it_would_explain_the_read() {
    for (update, is_shown) in [
        (r#""op":"write","key":7,"value":3"#, true),
        (r#""op":"write","key":7,"value":4"#, false),
        (r#""op":"cas","key":7,"from":1,"to":3"#, true),
        (r#""op":"cas","key":7,"from":2,"to":3"#, false),
    ] {
        let mut sample = Sample::new(&["n0"]);
        sample.add_op([10, 11], (0, "n0"), r#""op":"write","key":7,"value":1"#, "");
        sample.begin_send(20, "c1", "n0", r#""type":"update""#);
        sample.begin_send(21, "n0", "c1", r#""type":"error","code":11"#);
        sample.add_to_history(20, "c1", "invoke", update);
        sample.add_to_history(21, "c1", "fail", r#""code":11"#);
        let read = r#""op":"read","key":7"#;
        sample.add_op([50, 60], (0, "n0"), read, r#""shown":3"#);

        let text = sample.explain(None).timeline().text(200);
        assert_eq!(text.contains("code=11"), is_shown, "{text}");
    }
}

#[test]
fn timeouts_come_after_the_failure_that_they_do_not_explain() {
    let mut sample = Sample::new(&["n0"]);
    for (at, client) in [(10, "c1"), (20, "c2")] {
        let add = r#""op":"add","delta":0"#;
        sample.begin_send(at, client, "n0", r#""type":"add","msg_id":1"#);
        sample.add_to_history(at, client, "invoke", add);
        sample.add_to_history(at + 5000, client, "info", add);
    }
    for at in [30, 6000] {
        sample.add_op([at, at + 1], (0, "n0"), r#""op":"add","delta":2"#, "");
    }
    sample.add_op([9000, 9010], (0, "n0"), READ, r#""value":1"#);

    let found = causes(&sample.into_files().parse(), &[], "trace");
    let kinds = Vec::from_iter(found.iter().map(|cause| cause.kind));
    assert_eq!(kinds, [FindingKind::MissingData, FindingKind::NoReply]);
}

#[test]
fn polls_that_nobody_sent_say_nothing_about_a_message() {
    for (at, key, has_polled) in [(50, 7, true), (50, 8, false), (1, 7, false)] {
        let mut sample = Sample::new(&["n0"]);
        let send = r#""op":"send","key":"7","msg":21"#;
        sample.begin_send(10, "c0", "n0", r#""type":"send""#);
        sample.add_to_history(10, "c0", "invoke", send);
        sample.add_to_history(20, "c0", "info", send);
        let poll = format!(r#""op":"poll","offsets":{{"{key}":0}}"#);
        sample.add_op([at, at + 1], (1, "n0"), &poll, r#""msgs":{}"#);

        let text = sample.explain(Some("7/21")).conclusion;
        assert_eq!(text.contains("no poll returned"), has_polled, "{text}");
    }
}

#[test]
fn a_shared_offset_is_shown_with_both_writes() {
    let mut sample = Sample::new(&["n0", "n1"]);
    for (client, node, message) in [(0, "n0", 1), (1, "n1", 2)] {
        let send = format!(r#""op":"send","key":"7","msg":{message}"#);
        sample.add_op([10 + message, 60], (client, node), &send, r#""offset":0"#);
        let write = format!(r#""type":"write","key":"7","value":[{message}]"#);
        sample.call_service(30 + message, node, "lin-kv", &write, WRITE_OK);
    }
    for at in [40, 41] {
        sample.call_service(at, "n0", "lin-kv", r#""type":"write","key":"8""#, WRITE_OK);
    }
    let explanation = sample.explain(None);
    let rule = "offset 0 of key 7 was assigned twice: to messages 1 and 2.";
    assert_shows(&explanation, &[rule]);
    let expected = [
        "value=[1]",
        "value=[2]",
        "(not shown: 2 write messages from n0)",
    ];
    assert_shows(&explanation, &expected);
}

#[test]
fn names_the_last_poll_that_missed_a_message() {
    let mut sample = Sample::new(&["n0", "n1"]);
    let send = r#""op":"send","key":"7","msg":21"#;
    sample.add_op([10, 11], (0, "n0"), send, r#""offset":0"#);
    let poll = r#""op":"poll","offsets":{"7":0}"#;
    sample.add_op([50, 51], (1, "n1"), poll, r#""msgs":{"7":[]}"#);
    sample.add_op([60, 61], (0, "n0"), poll, r#""msgs":{"7":[[0,21]]}"#);
    let explanation = sample.explain(Some("7/21"));
    assert_eq!(explanation.failure, None);
    let outcome = "n0 acknowledged it, and a poll returned it 51 ms after it was sent. It is \
                   missing from n1's last poll.";
    assert_shows(&explanation, &[outcome]);
}

#[test]
fn a_stale_read_is_shown_with_the_write_it_missed() {
    let mut sample = Sample::new(&["n0", "n1"]);
    for (at, value) in [(10, 1), (30, 2)] {
        let write = format!(r#""op":"write","key":7,"value":{value}"#);
        sample.add_op([at, at + 2], (0, "n0"), &write, "");
    }
    sample.drop(31, "n0", "n1", r#""type":"copy","value":2"#);
    let read = r#""op":"read","key":7"#;
    sample.add_op([50, 60], (1, "n1"), read, r#""shown":1"#);
    let expected = [
        "c0 -> n0",
        "copy value=2  (DROPPED: partition)",
        "n1 -> c1",
        "n1 sent no message",
    ];
    assert_shows(&sample.explain(None), &expected);
}

#[test]
fn float_hint_only_appears_for_numeric_ids_above_2_pow_53() {
    let large = "1152921504606846976";
    let quoted = format!("\"{large}\"");
    for (id, has_hint) in [("5", false), (large, true), (&quoted, false)] {
        let mut sample = Sample::new(&["n0", "n1"]);
        for (at, client, node) in [(10, 0, "n0"), (20, 1, "n1")] {
            let id = format!(r#""id":{id}"#);
            sample.add_op([at, at + 1], (client, node), r#""op":"generate""#, &id);
        }
        let explanation = sample.explain(None);
        assert_shows(&explanation, &["n0 -> c0", "n1 -> c1", "sent no messages"]);
        assert_eq!(explanation.paragraph().contains("2^53"), has_hint);
    }
}

#[test]
fn reports_the_transactions_in_a_cycle_and_the_weakest_model_violated() {
    let mut sample = Sample::new(&["n0", "n1"]);
    for (at, client, node, number, request, shown) in [
        (10, 0, "n0", 0, r#"["append",8,4]"#, r#"["append",8,4]"#),
        (30, 1, "n1", 1, r#"["r",8,null]"#, r#"["r",8,[]]"#),
        (50, 0, "n0", 2, r#"["r",8,null]"#, r#"["r",8,[4]]"#),
    ] {
        let request = format!(r#""op":"txn","name":"T{number}","txn":[{request}]"#);
        let reply = format!(r#""shown":[{shown}]"#);
        sample.add_op([at, at + 5], (client, node), &request, &reply);
    }
    let explanation = sample.explain(None);
    let violation = "This violates strict-serializable.";
    explanation.conclusion.assert_contains(violation);
    assert_shows(&explanation, &["(T0)", "(T0)", "(T1)", "(T1)"]);
}

#[test]
fn a_wrong_echo_is_shown_on_its_own() {
    let mut sample = Sample::new(&["n0"]);
    for (at, text) in [(10, "a"), (20, "b")] {
        let echo = format!(r#""op":"echo","value":"{text}""#);
        sample.add_op([at, at + 1], (0, "n0"), &echo, r#""echo":"a""#);
    }
    let explanation = sample.explain(None);
    assert_eq!(explanation.title, "echo 2");
    assert_eq!(explanation.sentences.len(), 2);
}

#[test]
fn an_unsent_message_is_shown_with_its_poll() {
    let mut sample = Sample::new(&["n0"]);
    let send = r#""op":"send","key":"7","msg":21"#;
    sample.add_op([10, 11], (0, "n0"), send, r#""offset":0"#);
    let poll = r#""op":"poll","offsets":{"7":0}"#;
    sample.add_op([50, 51], (1, "n0"), poll, r#""msgs":{"7":[[21,0]]}"#);
    let expected = ["n0 -> c1", "returned message 0 for key 7"];
    assert_shows(&sample.explain(None), &expected);
}

#[test]
fn a_sum_that_is_too_high_is_a_wrong_reply() {
    for (sum, kind) in [(4, FindingKind::WrongReply), (1, FindingKind::MissingData)] {
        let mut sample = Sample::new(&["n0"]);
        sample.add_op([10, 19], (0, "n0"), r#""op":"add","delta":2"#, "");
        sample.add_op([900, 910], (0, "n0"), READ, &format!(r#""value":{sum}"#));
        let files = sample.into_files();

        let found = causes(&files.parse(), &[], "trace");
        assert_eq!(found[0].kind, kind);
        assert!(found[0].timeline.is_some());
    }
}
