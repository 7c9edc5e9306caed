//! The evidence keeps the row that shows the bug.

use hubcast::json::Json;
use hubcast::time::Instant;

use super::sample::{READ, Sample};
use super::{SENT_ONCE, conclusion, explanation, files};
use crate::explain::causes::diagram::Sentence;
use crate::explain::causes::wire::Wire;
use crate::explain::causes::{LaneMark, broken_rule, explain};
use crate::recording::body_text::{Keep, describe_fields, shorten_json};
use crate::support::words::join;
use crate::test_text::Text;
use crate::workloads::{AnomalyKind, Place, Problems, Rule};

#[test]
fn log_lines_push_out_no_other_row() {
    let mut trace = explanation(SENT_ONCE, "6");
    let events = trace.timeline().rows;
    for at in [301, 899].repeat(10).into_iter().map(Instant::from_millis) {
        let line = Sentence::at_nodes(at, &[1], LaneMark::Event, "error 6".into());
        trace.sentences.push(line);
        trace.sentences.sort_by_key(|row| row.at);

        let mut rows = trace.timeline().rows;
        rows.retain(|row| row.mark() != Some(LaneMark::Event));
        assert_eq!(rows, events);
    }
}

#[test]
fn a_trace_shows_each_outage_that_overlaps_its_messages() {
    let trace = |faults: &str| {
        let files = files(&format!(
            r#"{faults}
            300 c0 n0 broadcast 6
            300 n0 n1 {{"type":"gossip","value":6}}
            600 n0 n1 {{"type":"gossip","value":6}}
            900 c1 n1 read [[6,6]]"#
        ));
        let run = files.parse();
        let mut traces = [explain(&run, Some("6")).unwrap()];
        Wire::new(&run).add_rows(&mut traces);
        traces[0].text(&run)
    };

    for (faults, kills) in [
        ("100 kill 2", 1),
        ("310 kill 2", 1),
        ("400 kill 2\n500 start 2", 1),
        ("100 kill 2\n200 start 2", 0),
        ("700 kill 2", 0),
    ] {
        let text = trace(faults);
        assert_eq!(text.matches("n2 is killed").count(), kills, "{text}");
    }
}

#[test]
fn first_sends_by_several_nodes_are_not_attempts() {
    let run = r#"
        300 c0 n0 broadcast 6
        300 n0 n1 {"type":"gossip","value":6}
        300 n0 n2 loss {"type":"gossip","value":6}
        321 n1 n2 loss {"type":"gossip","value":6}
        900 c1 n1 read [[6,6]]
        900 c2 n2 read []
    "#;
    conclusion(run).assert_contains("not been retransmitted");
    conclusion(run).assert_lacks("attempt");

    let retry = |at| {
        conclusion(&format!(
            r#"{run}{at} n0 n2 loss {{"type":"gossip","value":6}}"#
        ))
    };
    retry(310).assert_lacks("attempt");
    retry(310).assert_lacks("not been retransmitted");
    retry(500).assert_contains("attempt");
}

/// The evidence for a final read of `sum` instead of 3. Its node gets an old number from `seq-kv`,
/// and confirms it with a `cas` that changes nothing.
fn confirm_stale_read(sum: i64) -> String {
    let mut sample = Sample::new(&["n0", "n1"]);
    for (at, delta, total) in [(10, 1, 1), (100, 2, 3)] {
        let add = format!(r#""op":"add","delta":{delta}"#);
        sample.add_op([at, at + 9], (1, "n1"), &add, "");
        let write = format!(r#""type":"write","key":"sum","value":{total}"#);
        sample.call_service(at + 1, "n1", "seq-kv", &write, r#""type":"write_ok""#);
    }

    let result = format!(r#""value":{sum}"#);
    sample.add_op([900, 950], (0, "n0"), READ, &result);
    for (at, call, reply) in [
        (901, r#""read""#, r#""read_ok","value":1"#),
        (902, r#""cas","from":1,"to":1"#, r#""cas_ok""#),
    ] {
        let call = format!(r#""type":{call},"key":"sum","msg_id":{at}"#);
        sample.send([at, at], "n0", "seq-kv", &call);
        let reply = format!(r#""type":{reply},"in_reply_to":{at}"#);
        let id = sample.begin_send(at, "seq-kv", "n0", &reply);
        sample.add_event(at, "stale", &id);
        sample.add_event(at, "recv", &id);
    }

    // These compete for the spare rows.
    for at in 910..930 {
        let call = format!(r#""type":"tell{at}","value":2"#);
        sample.send([at, at], "n0", "n1", &call);
    }
    sample.explain(None).timeline().text(200)
}

#[test]
fn a_cas_that_confirms_an_old_number_is_shown() {
    for sum in [0, 1] {
        confirm_stale_read(sum).assert_contains_all(&["cas from=1 to=1", "cas_ok  (stale: 3"]);
    }
    confirm_stale_read(20).assert_lacks("stale");
}

#[test]
fn receivers_share_a_row_only_if_its_remark_is_true_of_each() {
    let copy = r#""type":"copy","value":6"#;
    let mut sample = Sample::new(&["n0", "n1", "n2", "n3"]);
    sample.add_op([1, 2], (0, "n0"), r#""op":"broadcast","value":6"#, "");
    sample.drop(50, "n0", "n2", copy);
    for node in ["n1", "n2", "n3"] {
        sample.drop(2, "n0", node, copy);
        sample.send([100, 110], "n0", node, copy);
    }

    let text = sample.explain(Some("6")).timeline().text(200);
    text.assert_contains("n1 and n3 receive it from n0 (attempt 2)");
    text.assert_contains("n2 receives it from n0 (attempt 3)");
}

/// n0 gets the values 0, 5 and 6. Only 5 reaches n2.
const WITH_ZERO: &str = r#"
    100 c0 n0 broadcast 0
    100 n0 n1 {"type":"copy","value":0}
    121 n1 n2 loss {"type":"copy","value":0}
    200 c0 n0 broadcast 5
    200 n0 n1 {"type":"copy","value":5}
    221 n1 n2 {"type":"copy","value":5}
    300 c0 n0 broadcast 6
    300 n0 n1 {"type":"copy","value":6}
    900 c1 n1 read [[0,0],[5,6]]
    900 c2 n2 read [[5,5]]
"#;

#[test]
fn an_omitted_zero_hides_only_its_own_path() {
    let never_arrives = WITH_ZERO
        .replace("100 n0 n1", "100 n0 n1 loss")
        .replace("121 n1 n2", "121 n0 n2")
        .replace("[0,0],", "");
    let is_listed_later = WITH_ZERO.replace("[[5,5]]", "[[0,0],[5,6]]")
        + r#"500 n1 n2 {"type":"sync","values":[0,5,6]}"#;

    for kept in [WITH_ZERO, &never_arrives, &is_listed_later] {
        let omitted = kept.replace(r#","value":0"#, "");
        for value in ["5", "6"] {
            let [kept, omitted] = [kept, &omitted].map(|run| explanation(run, value).conclusion);
            assert_eq!(omitted, kept.replace(r#""value":0"#, ""));
        }
        explanation(kept, "0").conclusion.assert_lacks("path");
        explanation(&omitted, "0")
            .conclusion
            .assert_contains("path");
    }
}

#[test]
fn another_hidden_value_beside_zero_makes_every_path_unknown() {
    let run = WITH_ZERO.replace(r#","value":0"#, "");
    conclusion(&run.replace(r#""value":5"#, r#""bits":32"#)).assert_contains("unknown");
}

/// The rows for a final list with these `offsets`, after a commit of offset 5 for each of the keys
/// 7, 8 and 9.
fn rows_for_list(offsets: &str) -> String {
    let mut sample = Sample::new(&["n0"]);
    for key in 7..10 {
        let commit = format!(r#""type":"commit_offsets","offsets":{{"{key}":5}}"#);
        sample.call_service(key, "c1", "n0", &commit, r#""type":"commit_offsets_ok""#);
    }
    let list = r#""type":"list_committed_offsets","keys":["8","7","9"]"#;
    let listed = format!(r#""type":"list_committed_offsets_ok","offsets":{{{offsets}}}"#);
    sample.call_service(900, "c1", "n0", list, &listed);
    sample.explain(Some("commits")).timeline().rows_text(200)
}

#[test]
fn a_final_list_is_shown_with_the_commit_that_it_lacks() {
    let rows = rows_for_list(r#""8":5,"9":5"#);
    rows.assert_contains_all(&[r#"offsets={"7":5}"#, r#"_ok offsets={"8":5,"9":5}"#]);
    rows.assert_lacks(r#"offsets={"9":5}"#);

    rows_for_list(r#""7":5,"8":5,"9":5"#).assert_lacks("c1 -> n0  commit_offsets");
}

#[test]
fn a_list_with_only_the_last_commit_is_shown_with_it() {
    rows_for_list(r#""9":5"#).assert_contains(r#"commit_offsets offsets={"9":5}"#);
}

#[test]
fn a_long_list_is_shown_with_the_key_that_the_verdict_names() {
    // Every offset is off by one, and key 130 has none.
    let offsets = |offset, missing| {
        let keys = (100..140).filter(|&key| key != missing);
        join(keys.map(|key| format!(r#""{key}":{offset}"#)), ",")
    };
    let mut sample = Sample::new(&["n0"]);
    let commit = format!(r#""type":"commit_offsets","offsets":{{{}}}"#, offsets(5, 0));
    sample.call_service(10, "c1", "n0", &commit, r#""type":"commit_offsets_ok""#);
    let keys = Vec::from_iter((100..140).map(|key| key.to_string()));
    let list = format!(r#""type":"list_committed_offsets","keys":{keys:?}"#);
    let listed = offsets(4, 130);
    let listed = format!(r#""type":"list_committed_offsets_ok","offsets":{{{listed}}}"#);
    sample.call_service(900, "c1", "n0", &list, &listed);

    let files = sample.into_files();
    let evidence = |key| {
        let mut problems = Problems::default();
        let (kind, node) = (AnomalyKind::ForgottenCommit, "n0".into());
        problems.add_anomaly_at(Rule::Stricter, kind, Place { node, key }, "forgot".into());
        let cause = broken_rule(&files.parse(), &problems.groups()[0], "");
        cause.unwrap().timeline.unwrap().text(200)
    };
    evidence(130).assert_contains_all(&[r#""130":5"#, "no offset for key 130"]);
    evidence(120).assert_contains_all(&[r#""120":5"#, r#""120":4"#]);
    evidence(120).assert_lacks("no offset");
}

#[test]
fn only_the_full_nodes_mark_for_late_items_is_named() {
    for (fields, shown) in [
        (r#""epoch":1,"waited":4294967296"#, "waited=late"),
        (r#""epoch":1,"waited":7"#, "waited=7"),
        (r#""waited":4294967296"#, "waited=4294967296"),
    ] {
        let body = format!(r#"{{"type":"delta",{fields}}}"#);
        let body = Json::parse(body.as_bytes()).unwrap();
        describe_fields(&body, Keep::default()).assert_contains(shown);

        let (_, value) = shown.split_once('=').unwrap();
        shorten_json(&body, Keep::default()).assert_contains(&format!(":{value}"));
    }
}
