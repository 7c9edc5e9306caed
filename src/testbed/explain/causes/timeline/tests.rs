use super::*;
use crate::explain::causes::tests::sample::Sample;
use crate::test_text::Text;

const READ: &str = r#""op":"read","key":7"#;

/// The timeline of all operations, with key 7 and value 42 in focus.
fn timeline(sample: Sample) -> Timeline {
    let files = sample.into_files();
    let run = files.parse();
    let focus = Focus {
        keys: vec!["7".into()],
        values: vec!["42".into()],
        ..Focus::on(run.operations.iter().collect())
    };
    Timeline::around(&Exchanges::new(&run), &focus)
}

#[test]
fn shows_at_most_twelve_messages_and_counts_the_rest() {
    let mut sample = Sample::new(&["n0"]);
    sample.add_op([10, 90], (1, "n0"), READ, "");
    for at in 20..50 {
        let (cas, error) = (r#""type":"cas","key":7"#, r#""type":"error","code":22"#);
        sample.call_service(at, "n0", "seq-kv", cas, error);
    }
    let timeline = timeline(sample);
    let text = timeline.text(200);
    assert!(
        timeline.rows.len() <= MAX_MESSAGES,
        "expected at most {MAX_MESSAGES} rows:\n{text}"
    );
    let hidden = 30 - text.matches("n0 -> seq-kv  cas").count();
    text.assert_contains(&format!("(not shown: {hidden} cas messages from n0)"));
    text.assert_contains(&format!("Not shown: {} other messages", 2 * hidden));
    text.assert_contains("seq-kv replied with 30 error messages.");
}

#[test]
fn a_long_reply_is_shown_with_the_field_that_the_node_sent() {
    for (write, kind, recorded, shown) in [
        ("send", "poll", r#""offsets":{},"msgs":{}"#, "msgs={}"),
        ("txn", "txn", r#""txn":[],"shown":[7]"#, "txn=[7]"),
        ("broadcast", "read", r#""ranges":[[7,7]]"#, "messages=[7]"),
        ("add", "read", r#""ranges":[[7,7]]"#, "value=[7]"),
        (
            "broadcast",
            "read",
            r#""ranges":[[7,8]]"#,
            "messages=[7,8] (sorted)",
        ),
        ("broadcast", "read", r#""ranges":[]"#, "messages=(1 item)"),
        ("broadcast", "read", "", "count=1"),
    ] {
        let mut sample = Sample::new(&["n0"]);
        sample.add_op([1, 2], (1, "n0"), &format!(r#""op":"{write}""#), "");
        sample.begin_send(5, "c2", "n0", &format!(r#""type":"{kind}","msg_id":1"#));
        let reply = format!(r#""type":"{kind}_ok","count":1,"in_reply_to":1"#);
        sample.begin_send(6, "n0", "c2", &reply);
        sample.add_to_history(5, "c2", "invoke", &format!(r#""op":"{kind}""#));
        sample.add_to_history(6, "c2", "ok", &format!(r#""op":"{kind}",{recorded}"#));
        timeline(sample)
            .text(80)
            .assert_contains(&format!("{kind}_ok {shown}\n"));
    }
}

#[test]
fn marks_a_dropped_message_only_if_it_is_part_of_the_witness() {
    let mut sample = Sample::new(&["n0", "n1"]);
    sample.add_op([10, 11], (1, "n0"), READ, "");
    sample.drop(100, "n0", "n1", r#""type":"heartbeat""#);
    sample.drop(150, "n0", "n1", r#""type":"heartbeat""#);
    sample.drop(200, "n0", "n1", r#""type":"copy","value":42"#);
    sample.add_op([300, 301], (2, "n1"), READ, "");
    let text = timeline(sample).text(80);
    text.assert_contains("0.200 s  n0 -> n1  copy value=42  (DROPPED: partition)");
    let drops = text.matches("DROPPED").count();
    assert_eq!(drops, 1, "expected one dropped message in:\n{text}");
    text.assert_contains("n1 sent no message to a node or service between");
}

#[test]
fn leaves_out_other_traffic_without_the_key_or_the_value() {
    let mut sample = Sample::new(&["n0", "n1"]);
    sample.add_op([10, 11], (1, "n0"), READ, "");
    for at in [100, 110] {
        let other = r#""type":"other","entries":[[8,5]]"#;
        sample.send([at, at + 1], "n0", "n1", other);
    }
    sample.send([200, 201], "n0", "n1", r#""type":"copy","entries":[[7,5]]"#);
    sample.add_op([300, 301], (2, "n1"), READ, "");

    let text = timeline(sample).rows_text(80);
    assert!(text.contains("copy") && !text.contains("other"), "{text}");
}

#[test]
fn long_and_unprintable_messages_fit_the_terminal() {
    let mut sample = Sample::new(&["n0", "n1"]);
    sample.add_op([10, 90], (1, "n0"), READ, "");
    let values: Vec<i32> = (0..5000).collect();
    let long = "é".repeat(5000);
    let body = format!(r#""type":"a\u001b[2J\nb","values":{values:?},"text":"{long}""#);
    sample.send([20, 21], "n0", "n1", &body);
    let text = timeline(sample).text(60);
    text.assert_contains("[0,1,...,42,...,4998,4999]");
    text.assert_lacks("\u{1b}");
    let fits = text.lines().all(|line| line.chars().count() <= 60);
    assert!(fits, "expected at most 60 columns:\n{text}");
}

#[test]
fn shows_a_dropped_reply_that_has_no_in_reply_to() {
    let mut sample = Sample::new(&["n0", "n1"]);
    sample.add_op([10, 90], (1, "n1"), READ, "");
    sample.send([11, 20], "n1", "n0", r#""type":"ask""#);
    sample.drop(21, "n0", "n1", r#""type":"tell""#);
    let text = timeline(sample).text(80);
    text.assert_contains("n0 -> n1  tell  (DROPPED");
}

#[test]
fn an_id_that_is_null_counts_as_absent() {
    let text_with = |request_ids: &str, reply_id: &str| {
        let mut sample = Sample::new(&["n0"]);
        sample.add_op([10, 90], (1, "n0"), READ, "");
        let read = format!(r#""type":"read","key":7{request_ids}"#);
        sample.send([20, 21], "n0", "lin-kv", &read);
        let reply = format!(r#""type":"read_ok","value":42,"in_reply_to":{reply_id}"#);
        sample.send([21, 22], "lin-kv", "n0", &reply);
        timeline(sample).text(200)
    };

    let expected = text_with(r#","msg_id":1"#, "1");
    expected.assert_contains("read_ok value=42");
    for (request_ids, reply_id) in [
        (r#","msg_id":1,"in_reply_to":null"#, "1"),
        (r#","msg_id":null,"in_reply_to":null"#, "null"),
        ("", "null"),
    ] {
        let text = text_with(request_ids, reply_id);
        assert_eq!(text.contains("no msg_id"), reply_id == "null");
        assert_eq!(text.replace("  (no msg_id)", ""), expected, "{request_ids}");
    }
}

/// The timeline of two overlapping adds at n0 that each read and then write key 7.
fn timeline_of_writes(second_reads: &str) -> String {
    let mut sample = Sample::new(&["n0"]);
    let (add, read) = (r#""op":"add","delta":1"#, r#""type":"read","key":7"#);
    let value = |value| format!(r#""type":"read_ok","value":{value}"#);
    let write = |value| format!(r#""type":"write","key":7,"value":{value}"#);
    sample.add_op([10, 60], (1, "n0"), add, "");
    sample.add_op([11, 70], (2, "n0"), add, "");
    sample.call_service(20, "n0", "lin-kv", read, r#""type":"error","code":20"#);
    sample.call_service(30, "n0", "lin-kv", &write(2), r#""type":"write_ok""#);
    sample.call_service(40, "n0", "lin-kv", read, &value(second_reads));
    sample.call_service(65, "n0", "lin-kv", &write(3), r#""type":"write_ok""#);
    timeline(sample).text(200)
}

#[test]
fn flags_a_blind_overwrite_of_a_concurrent_write() {
    let text = timeline_of_writes("1");
    let mark = "value=3  (replaces 2, written for a concurrent request)";
    text.assert_contains(mark);
    let text = timeline_of_writes("2");
    text.assert_contains("value=3");
    text.assert_lacks("replaces");
}

#[test]
fn a_single_message_is_shown_instead_of_counted() {
    for at in [20, 200] {
        let mut sample = Sample::new(&["n0", "n1", "n2"]);
        sample.add_op([10, 90], (1, "n0"), READ, "");
        sample.send([at, at + 1], "n0", "lin-kv", r#""type":"read","key":8"#);
        sample.add_op([300, 301], (2, "n1"), READ, "");

        let text = timeline(sample).text(200);
        text.assert_contains("n0 -> lin-kv  read key=8");
        text.to_lowercase().assert_lacks("not shown");
    }
}

#[test]
fn an_update_that_writes_only_to_another_key_shows_that_write() {
    let mut sample = Sample::new(&["n0"]);
    sample.add_op([10, 90], (1, "n0"), r#""op":"add","delta":1"#, "");
    for (at, kind) in [(20, "read"), (30, "read"), (40, "write")] {
        let (call, reply) = (format!(r#""type":"{kind}","key":8"#), r#""type":"ok""#);
        sample.call_service(at, "n0", "seq-kv", &call, reply);
    }
    timeline(sample)
        .text(200)
        .assert_contains("n0 -> seq-kv  write key=8");
}

#[test]
fn a_poll_is_shown_with_its_failed_read_of_the_missed_entry() {
    let mut sample = Sample::new(&["n0", "n1"]);
    sample.add_op([10, 90], (1, "n1"), r#""op":"send""#, "");
    let write = r#""type":"write","key":"7/15","value":42"#;
    sample.call_service(80, "n1", "lin-kv", write, r#""type":"write_ok""#);

    sample.add_op([11, 70], (0, "n0"), r#""op":"poll""#, "");
    for offset in 12..40 {
        let read = format!(r#""type":"read","key":"7/{offset}""#);
        let reply = match offset % 3 {
            0 => r#""type":"error","code":20"#,
            _ => r#""type":"read_ok","value":42"#,
        };
        sample.call_service(offset, "n0", "lin-kv", &read, reply);
    }

    let rows = timeline(sample).rows_text(200);
    rows.assert_contains("0.015 s  lin-kv -> n0  error code=20");
}

#[test]
fn of_many_calls_the_one_that_met_a_fault_is_shown() {
    for (fault, expected) in [
        ("call", "n0 -> n6  tell  (DROPPED: partition)"),
        ("reply", "n6 -> n0  tell_ok  (DROPPED: partition)"),
        ("kill", "n6 is down"),
    ] {
        let nodes = ["n0", "n1", "n2", "n3", "n4", "n5", "n6", "n7"];
        let mut sample = Sample::new(&nodes);
        sample.add_op([10, 90], (1, "n0"), READ, "");
        let call = r#""type":"tell","msg_id":1"#;
        let reply = r#""type":"tell_ok","in_reply_to":1"#;
        for &peer in &nodes[1..] {
            match (peer, fault) {
                ("n6", "call") => sample.drop(11, "n0", peer, call),
                ("n6", "reply") => {
                    sample.send([11, 12], "n0", peer, call);
                    sample.drop(13, peer, "n0", reply);
                }
                ("n6", _) => {
                    sample.add_event(5, "kill", r#""nodes":[6]"#);
                    sample.begin_send(11, "n0", peer, call);
                }
                _ => sample.call_service(11, "n0", peer, r#""type":"tell""#, r#""type":"ok""#),
            }
        }

        let text = timeline(sample).text(200);
        text.assert_contains(expected);
        text.assert_lacks("n5");
    }
}
