//! Tests explanations on small recordings, written in this shorthand:
//!
//! ```text
//! 100 c0 n0 broadcast 6        a client sends a value and gets a reply
//! 900 c1 n1 read [[0,5]]       a client reads these ranges
//! 900 c1 n1 read ?             a read gets no reply
//! 100 n0 n1 {"value":6}        a message, which takes 20 ms
//! 100 n0 n1 partition {...}    a message that is dropped for this reason
//! 100 c0 n0 {...}              a message from a client
//! 100 n0 c0 {...}              a reply after the client gave up
//! 150 cut    200 heal    300 kill 1    400 start 1
//! ```

pub mod sample;

use super::*;
use crate::recording::reader::Files;
use crate::recording::stream::Stream;
use crate::test_text::Text;
use hubcast::collections::Sort;

/// The network latency, in milliseconds.
const LATENCY: u64 = 20;

/// Builds a three-node recording from the shorthand.
pub fn files(text: &str) -> Files {
    let init = r#"{"type":"init","node_id":"n0","node_ids":["n0","n1","n2"]}"#;
    let mut messages = vec![(0, send(0, 0, "c0", "n0", init))];
    let mut history = String::new();
    for (id, line) in (1..).zip(text.lines().map(str::trim).filter(|line| !line.is_empty())) {
        let (at, rest) = line.split_once(' ').unwrap();
        let at: u64 = at.parse().unwrap();
        let words: Vec<&str> = rest.splitn(4, ' ').collect();
        match words[..] {
            [client, node, kind, value] if client.starts_with('c') => {
                let field = if kind == "read" { "ranges" } else { "value" };
                let request = format!("{{\"type\":\"{kind}\",\"msg_id\":{id}}}");
                let reply = format!("{{\"type\":\"{kind}_ok\",\"in_reply_to\":{id}}}");
                messages.push((at, send(at, 2 * id, client, node, &request)));
                let events: &[&str] = match value {
                    "?" => &["invoke", "info"],
                    _ => &["invoke", "ok"],
                };
                if value != "?" {
                    messages.push((at, send(at, 2 * id + 1, node, client, &reply)));
                }
                for event in events {
                    let (t, is_shown) = (at * 1000, kind != "read" || *event == "ok");
                    let value = if is_shown {
                        format!(",\"{field}\":{value}")
                    } else {
                        String::new()
                    };
                    history += &format!(
                        "{{\"t\":{t},\"client\":\"{client}\",\"event\":\"{event}\",\"op\":\"{kind}\"{value}}}\n"
                    );
                }
            }
            [src, dest, ..] if dest.starts_with('n') => {
                let body = &rest[rest.find('{').unwrap()..];
                messages.push((at, send(at, 2 * id, src, dest, body)));
                let end = at + LATENCY;
                let (event, why) = match words[2] {
                    "partition" | "loss" | "down" => ("drop", format!(",\"why\":\"{}\"", words[2])),
                    _ => ("recv", String::new()),
                };
                let t = end * 1000;
                messages.push((
                    end,
                    format!("{{\"t\":{t},\"event\":\"{event}\",\"id\":{}{why}}}", 2 * id),
                ));
            }
            [node, client, ..] if client.starts_with('c') => {
                let body = &rest[rest.find('{').unwrap()..];
                messages.push((at, send(at, 2 * id, node, client, body)));
            }
            [event, ref nodes @ ..] => {
                let (t, nodes) = (at * 1000, nodes.join(","));
                messages.push((
                    at,
                    format!("{{\"t\":{t},\"event\":\"{event}\",\"nodes\":[{nodes}]}}"),
                ));
            }
            [] => unreachable!("every line has words"),
        }
    }
    messages.order_by_key(|(at, _)| *at);
    let messages: Vec<String> = messages.into_iter().map(|(_, line)| line).collect();
    Files::from_text(messages.join("\n"), history)
}

fn send(at: u64, id: u64, src: &str, dest: &str, body: &str) -> String {
    let t = at * 1000;
    let message = format!("{{\"src\":\"{src}\",\"dest\":\"{dest}\",\"body\":{body}}}");
    format!("{{\"t\":{t},\"event\":\"send\",\"id\":{id},\"message\":{message}}}")
}

fn explanation(text: &str, item: &str) -> Explanation {
    explain(&files(text).parse(), Some(item)).unwrap()
}

/// The conclusion for value 6.
pub fn conclusion(text: &str) -> String {
    conclusion_of(text, "6")
}

fn conclusion_of(text: &str, item: &str) -> String {
    explanation(text, item).conclusion
}

const SENT_ONCE: &str = r#"
    100 c0 n0 broadcast 5
    100 n0 n1 {"type":"gossip","value":5}
    120 n1 n2 {"type":"gossip","value":5}
    200 cut
    300 c0 n0 broadcast 6
    300 n0 n1 {"type":"gossip","value":6}
    320 n1 n2 partition {"type":"gossip","value":6}
    500 heal
    900 c0 n0 read [[5,6]]
    900 c1 n1 read [[5,6]]
    900 c2 n2 read [[5,5]]
"#;

#[test]
fn traces_a_lost_value_to_the_dropped_message() {
    let files = files(SENT_ONCE);
    let run = files.parse();
    let text = explain(&run, Some("6")).unwrap().text(&run);
    let expected = "   clock   n0   n1   n2    value 6
  0.300 s  @    |    |     c0 sends it to n0; acknowledged immediately
  0.320 s  |--->*    |     n1 receives it from n0
  0.340 s  |    |---x|     a partition drops n1's message to n2
  0.500 s  |    |    |     the partition heals
  0.900 s  |    |    @     missing from the final read of n2
value 6: n1 sent it to n2 at 0.320 s, but a partition dropped the message. It
was never retransmitted, even after the partition healed at 0.500 s.
";
    assert_eq!(text, expected);
}

#[test]
fn shows_the_path_a_value_took_to_the_last_node() {
    let explanation = explanation(SENT_ONCE, "5");
    assert_eq!(explanation.failure, None);
    assert_eq!(
        explanation.conclusion,
        "reached all 3 nodes in 40 ms; n2 was last, via n0 -> n1 -> n2."
    );
}

#[test]
fn names_the_node_that_did_not_forward_a_value() {
    let text = r#"
        100 c0 n0 broadcast 5
        100 n0 n1 {"type":"gossip","value":5}
        120 n1 n2 {"type":"gossip","value":5}
        300 c0 n0 broadcast 6
        300 n0 n1 {"type":"gossip","value":6}
        400 c0 n0 broadcast 7
        400 n0 n1 {"type":"gossip","value":7}
        420 n1 n2 {"type":"gossip","value":7}
        900 c0 n0 read [[5,7]]
        900 c1 n1 read [[5,7]]
        900 c2 n2 read [[5,5],[7,7]]
    "#;
    assert_eq!(
        conclusion(text),
        "n1 received it at 0.320 s in {\"value\":6}, but never sent it to any node. n1's next \
         message was `gossip` {\"value\":7} to n2 at 0.420 s."
    );
}

#[test]
fn reports_one_cause_when_nodes_send_no_messages() {
    let text = "
        100 c0 n0 broadcast 5
        300 c0 n0 broadcast 6
        900 c0 n0 read [[5,6]]
        900 c1 n1 read []
    ";
    let files = files(text);
    let causes = causes(&files.parse(), &[], "trace RUN");
    let [cause] = &causes[..] else {
        panic!("{causes:?}");
    };
    assert_eq!(
        cause.to_string(),
        "value 5, and 1 more like it: the nodes sent no messages, so it never left n0."
    );
    assert_eq!(cause.command, "trace RUN 5");
}

/// A run in which n0 sends n1 ten values with this body. `VALUE` and `ID` are placeholders for the
/// value and the message's number.
fn run_with(body: &str) -> String {
    (0..10)
        .map(|number| {
            let (at, value) = (100 + 50 * number, 30 + 3 * number);
            let body = body
                .replace("VALUE", &value.to_string())
                .replace("ID", &(number + 1).to_string());
            let read = (0..=number)
                .map(|number| format!("[{0},{0}]", 30 + 3 * number))
                .collect::<Vec<_>>()
                .join(",");
            format!(
                "{at} c0 n0 broadcast {value}\n{at} n0 n1 {body}\n{} c1 n1 read [{read}]\n",
                at + 30
            )
        })
        .collect()
}

#[test]
fn values_are_found_in_many_encodings_but_ids_are_ignored() {
    for body in [
        r#"{"type":"gossip","value":VALUE,"msg_id":ID}"#,
        r#"{"type":"gossip","seq":ID,"data":{"VALUE":true}}"#,
        r#"{"type":"gossip","seq":ID,"data":{"n0":["VALUE"]}}"#,
        r#"{"type":"gossip","entries":[[ID,VALUE]]}"#,
        r#"{"type":"gossip","state":"{\"seen\":[VALUE],\"round\":ID}"}"#,
        r#"{"type":"gossip","ranges":[[VALUE,VALUE]],"round":ID}"#,
        r#"{"type":"gossip","text":"30,VALUE","round":ID}"#,
    ] {
        let explanation = explanation(&run_with(body), "42");
        let words: Vec<&str> = explanation
            .sentences
            .iter()
            .map(|each| each.words.as_str())
            .collect();
        assert!(
            words.contains(&"n1 receives it from n0"),
            "{body}: {words:?}"
        );
    }
}

#[test]
fn a_huge_range_is_not_mistaken_for_values() {
    let text = run_with(r#"{"type":"gossip","value":VALUE,"ranges":[[-9000000000000000000,ID]]}"#);
    conclusion_of(&text, "42").assert_contains("n0 -> n1");
}

#[test]
fn a_small_counter_is_not_mistaken_for_values() {
    let lines = (0..12).map(|value| {
        let (at, round) = (100 + 50 * value, value / 3);
        format!(
            "{at} c0 n0 broadcast {value}
             {at} n0 n1 {{\"type\":\"sync\",\"round\":{round},\"bits\":\"b3f0\"}}
             {} c1 n1 read [[0,{value}]]\n",
            at + 30
        )
    });
    let explanation = explanation(&lines.collect::<String>(), "2");
    assert_eq!(
        explanation.conclusion,
        "all nodes returned it. Its path is unknown, because the testbed cannot find the values in \
         these nodes' messages."
    );
}

#[test]
fn reads_as_much_of_a_damaged_recording_as_possible() {
    let intact = files(SENT_ONCE);
    let cut = |start: &[u8], stream: &Stream| {
        let lines = stream.lines(0).flat_map(|line| line.unwrap().text);
        let mut text: Vec<u8> = start.iter().copied().chain(lines).collect();
        text.truncate(text.len() - 5);
        text
    };
    let broken = Files::from_text(
        cut(
            b"\xff\n{}\nnull\n{\"event\":\"recv\",\"id\":99}\n",
            &intact.messages,
        ),
        cut(
            b"[]\n\n{\"event\":\"ok\",\"client\":\"c9\"}\n",
            &intact.history,
        ),
    );
    let run = broken.parse();
    assert_eq!(run.operations.len(), 5);
    let explanation = explain(&run, Some("5")).unwrap();
    explanation.conclusion.assert_contains("n0 -> n1 -> n2");
}

#[test]
fn rejects_an_unknown_item_and_lists_the_known_ones() {
    let error = explain(&files(SENT_ONCE).parse(), Some("9")).unwrap_err();
    assert_eq!(error, "no client sent the value 9; they sent 5 to 6");
    let error = explain(&files("").parse(), None).unwrap_err();
    assert_eq!(error, "the recording has no request that changes something");
}

/// A reply that appears only at EOF was buffered, unless the node wrote something else meanwhile,
/// which would have flushed it.
#[test]
fn a_slow_node_is_not_told_to_flush() {
    let failure = |meanwhile: &str| {
        let reply = r#"{"type":"read_ok","in_reply_to":1}"#;
        let text = format!("100 c0 n0 read ?\n{meanwhile}\n9000 input-end\n9000 n0 c0 {reply}");
        let files = files(&text);
        let silences = unanswered::find_silences(&files.parse());
        silences[0].explanation.conclusion.clone()
    };
    let buffered = failure("");
    buffered.assert_contains("flush each line");
    let busy = failure(r#"8000 n0 n1 {"type":"values","values":[1]}"#);
    busy.assert_contains("kept sending other messages");
}

#[test]
fn an_ignored_node_is_not_blamed_for_its_silence() {
    let text = "100 c0 n0 broadcast 6\n300 c0 n0 read ?\n400 c0 n0 read ?\n900 c1 n1 read []";
    let files = files(text);
    let mut run = files.parse();
    let before = causes(&run, &[], "trace");
    assert!(before[0].why.contains("the next 2 timed out"), "{before:?}");
    run.unread.push(crate::recording::reader::Unread {
        node: 0,
        start: run.messages[2].sent,
        end: None,
        trigger: crate::recording::event::Trigger::Malformed {
            line: "oops".into(),
            problem: "wrote a malformed line\nthe line was: oops".into(),
        },
    });
    let after = causes(&run, &[], "trace");
    let [cause] = &after[..] else {
        panic!("{after:?}")
    };
    let expected = "Like Maelstrom, the testbed ignored n0's output from 0.100 s, because n0 wrote \
                    a malformed line; the line was: oops.";
    assert!(cause.why.starts_with(expected), "{cause}");
    let value = explain(&run, Some("6")).unwrap().conclusion;
    value.assert_contains("the testbed stopped reading");
}

#[test]
fn unsuccessful_operations_are_counted_by_reason_node_and_partition() {
    let text = "50 c0 n0 broadcast 6\n100 cut\n200 c0 n0 read ?\n300 c0 n0 read ?\n500 heal
                600 kill 1\n700 c1 n1 read ?\n800 start 1\n900 c0 n0 read [[6,6]]";
    assert_eq!(
        conclusion_of(text, "errors"),
        "2 of 3 read requests to n0 timed out, all sent during the partition from 0.100 s to \
         0.500 s. 1 of 1 read requests to n1 timed out because the testbed killed the node."
    );
}

#[test]
fn a_known_cause_keeps_its_timeline_when_outnumbered() {
    let explanations = [None, None, Some("was dropped")].map(|failure| super::Explanation {
        failure,
        ..Default::default()
    });
    let causes = super::group_by_failure(explanations.into_iter(), "trace", |_| String::new());
    assert!(causes[0].is_known() && causes[0].timeline.is_some());
}
