//! Causes of lost values. The recordings are in the short form of [the other explanations](super::super::tests).

use std::fs;

use crate::causes::tests::{conclusion, files};
use crate::causes::{causes, tell};
use crate::tests::in_scratch_folder;

/// Checks the end of the explanation of the value 6.
fn check(recording: &str, expected: &str) {
    assert_eq!(conclusion(recording), expected, "{recording}");
}

#[test]
fn a_value_that_was_not_sent_again_has_the_next_message_of_nodes_that_do_so_with_others() {
    let text = r#"
        100 c0 n0 broadcast 5
        100 n0 n1 loss {"type":"gossip","value":5}
        200 n0 n1 {"type":"gossip","value":5}
        300 c0 n0 broadcast 6
        300 n0 n1 loss {"type":"gossip","value":6}
        350 c0 n0 broadcast 7
        350 n0 n1 {"type":"gossip","value":7}
        900 c0 n0 read [[5,7]]
        900 c1 n1 read [[5,5],[7,7]]
    "#;
    let sent = "n0 sent it to n1 at 0.300 s, but the network dropped the message. It was never retransmitted.";
    let next = "n0's next message was `gossip` {\"value\":7} to n1 at 0.350 s.";
    check(text, &format!("{sent} {next}"));
    let killed = text.replace("350 c0", "320 kill 0\n340 start 0\n350 c0");
    check(
        &killed,
        &format!("{sent} The testbed killed n0 at 0.320 s."),
    );
    // Now no lost message is sent again.
    let never = text
        .replace("200 n0 n1", "200 n0 n2")
        .replace("[[5,5],", "[");
    let count = "None of the 2 dropped messages was retried.";
    check(&never, &format!("{sent} {count}"));
}

/// A run in which n1 lacks the values 5 and 6, although it received both later in this message.
fn run_with_repetition(body: &str) -> String {
    let lines = (7..40).map(|value| {
        let at = 300 + 10 * value;
        format!(
            "{at} c0 n0 broadcast {value}\n{at} n0 n1 {{\"type\":\"gossip\",\"value\":{value}}}\n"
        )
    });
    let lines: String = lines.collect();
    format!(
        r#"
        100 c0 n0 broadcast 5
        100 n0 n1 partition {{"type":"gossip","value":5}}
        110 c0 n0 broadcast 6
        110 n0 n1 partition {{"type":"gossip","value":6}}
        {lines}
        800 n0 n1 {body}
        900 c0 n0 read [[5,39]]
        900 c1 n1 read [[7,39]]
        "#
    )
}

#[test]
fn a_value_that_was_sent_again_in_a_message_that_its_receiver_ignores_was_sent_again() {
    let text = run_with_repetition(r#"{"type":"sync","all":[5,6,10,11,12,13]}"#);
    check(
        &text,
        "n1 received it from n0 in a `sync` at 0.820 s, but never returned it in a read. Its last \
         read returned 7, 8, 9, 10, 11 and 28 more. Its final read has 0 of the 2 values it \
         received only this way.",
    );
}

#[test]
fn a_counter_with_the_same_number_as_a_value_does_not_send_it_again() {
    for body in [
        r#"{"type":"sync","round":6}"#,
        r#"{"type":"sync","clocks":[5,6,10]}"#,
        r#"{"type":"gossip","value":39,"msg_id":6}"#,
        r#"{"type":"beat","data":5}
        810 n0 n1 {"type":"beat","data":6}
        820 n0 n1 {"type":"beat","data":7}
        830 n0 n1 {"type":"beat","data":8}"#,
    ] {
        let conclusion = conclusion(&run_with_repetition(body));
        assert!(conclusion.contains("never retransmitted"), "{conclusion}");
    }
}

#[test]
fn a_value_that_only_killed_nodes_had_is_lost_with_them() {
    let text = r#"
        100 c0 n0 broadcast 5
        100 n0 n1 {"type":"gossip","value":5}
        120 n1 n2 {"type":"gossip","value":5}
        300 c0 n0 broadcast 6
        310 kill 0
        400 start 0
        900 c0 n0 read []
        900 c1 n1 read [[5,5]]
        900 c2 n2 read [[5,5]]
    "#;
    check(
        text,
        "the testbed killed every node that had it; n0 was last, at 0.310 s.",
    );
    let both = text.replace(
        "310 kill 0",
        "300 n0 n1 {\"type\":\"gossip\",\"value\":6}\n330 kill 0 1",
    );
    check(
        &both,
        "the testbed killed every node that had it; n0 and n1 were last, at 0.330 s.",
    );
    let one = both
        .replace("330 kill 0 1", "330 kill 0")
        .replace("n1 read [[5,5]]", "n1 read [[5,6]]")
        .replace("900 c2 n2 read [[5,5]]", "");
    let forgotten =
        "n0 received it at 0.300 s and was killed at 0.330 s. It was never retransmitted.";
    check(&one, forgotten);
}

#[test]
fn a_node_that_keeps_a_value_is_told_what_it_sent_instead() {
    let run = |sent: &str| {
        let text = r#"
            100 c0 n0 broadcast 5
            100 n0 n1 {"type":"gossip","msg_id":1,"value":5}
            300 c0 n0 broadcast 6
            SENT
            900 c0 n0 read [[5,6]]
            900 c1 n1 read [[5,5]]
        "#;
        text.replace("SENT", sent)
    };
    for (sent, next) in [
        (
            "",
            "last message was `gossip` {\"value\":5} to n1 at 0.100 s, which got no reply.",
        ),
        (
            r#"400 n0 n1 {"type":"digest","count":2}"#,
            "next message was `digest` {\"count\":2} to n1 at 0.400 s.",
        ),
    ] {
        let kept = "n0 received it at 0.300 s, but never sent it to any node.";
        check(&run(sent), &format!("{kept} n0's {next}"));
    }
}

#[test]
fn a_node_that_does_not_pass_a_value_on_may_have_been_told_so_by_a_message() {
    let text = r#"
        100 c0 n0 broadcast 5
        100 n0 n1 {"type":"flood","value":5,"hops":1}
        120 n1 n2 {"type":"flood","value":5,"hops":0}
        300 c0 n0 broadcast 6
        300 n0 n1 {"type":"flood","value":6,"hops":0}
        900 c0 n0 read [[5,6]]
        900 c1 n1 read [[5,6]]
        900 c2 n2 read [[5,5]]
    "#;
    check(
        text,
        "n1 received it at 0.320 s in {\"value\":6,\"hops\":0}, but never sent it to any node. n1's \
         last message was `flood` {\"value\":5,\"hops\":0} to n2 at 0.120 s.",
    );
}

#[test]
fn a_value_is_followed_to_a_node_that_has_no_final_read() {
    let text = r#"
        100 c0 n0 broadcast 5
        100 n0 n1 {"type":"gossip","value":5}
        120 n1 n2 {"type":"gossip","value":5}
        300 c0 n0 broadcast 6
        300 n0 n1 {"type":"gossip","value":6}
        900 c0 n0 read [[5,6]]
        900 c1 n1 read ?
        900 c2 n2 read [[5,5]]
    "#;
    check(
        text,
        "n1 received it at 0.320 s in {\"value\":6}, but never sent it to any node. n1's last \
         message was `gossip` {\"value\":5} to n2 at 0.120 s.",
    );
}

#[test]
fn nodes_that_never_send_another_one_a_message_are_named() {
    let text = r#"
        100 c0 n0 broadcast 6
        100 n0 n1 {"type":"gossip","value":6}
        900 c0 n0 read [[6,6]]
        900 c1 n1 read [[6,6]]
        900 c2 n2 read []
    "#;
    check(text, "it only reached n0 and n1, and was never sent to n2.");
}

#[test]
fn nodes_that_replace_their_values_by_those_of_a_message_lose_their_own() {
    let replaced = (0..4).map(|round| {
        let (at, value) = (200 * round, 10 + round);
        format!(
            r#"
            {} c0 n0 broadcast {value}
            {} c0 n0 read [[{value},{value}]]
            {} n1 n0 {{"type":"state","values":[5]}}
            {} c0 n0 read [[5,5]]
            {} n1 n0 {{"type":"state","values":[]}}
            {} c0 n0 read []
            "#,
            at + 110,
            at + 120,
            at + 125,
            at + 150,
            at + 155,
            at + 180
        )
    });
    let replaced: String = replaced.collect();
    let text = format!(
        r#"
        50 c1 n1 broadcast 5
        60 c0 n0 broadcast 6
        70 n1 n0 {{"type":"state","values":[5]}}
        {replaced}
        900 c1 n1 read [[5,5]]
        "#
    );
    check(
        &text,
        "n0 received it from a client at 0.060 s, but never returned it in a read. Its last read \
         returned nothing. Before the first read without it, n1 delivered `state` {\"values\":[5]}.",
    );
}

#[test]
fn a_node_that_falls_silent_has_the_error_in_its_log() {
    in_scratch_folder(|folder| {
        let text = r#"
            100 c0 n0 broadcast 5
            100 n0 n1 {"type":"gossip","value":5}
            300 c0 n0 broadcast 6
            900 c0 n0 read [[5,6]]
            900 c1 n1 read [[5,5]]
        "#;
        let log = "Exception in thread gossip:\nRuntimeError: Set changed size\nbye\n";
        let logs = folder.join("node-logs");
        fs::create_dir_all(&logs).expect("a folder");
        fs::write(logs.join("n0.log"), log).expect("a log");
        fs::write(logs.join("n0.times"), "0 101000\n28 101000\n59 800000\n").expect("its times");
        let mut files = files(text);
        files.folder = folder.into();
        let explanation = tell(&files.parse(), Some("6")).expect("a trace");
        let error = "At 0.101 s, n0 logged: RuntimeError: Set changed size";
        assert!(
            explanation.conclusion.ends_with(error),
            "{}",
            explanation.conclusion
        );
    });
}

#[test]
fn what_nodes_write_on_stderr_is_in_the_explanation_of_a_value_or_counted_with_its_file() {
    in_scratch_folder(|folder| {
        let text = r#"
            100 c0 n0 broadcast 5
            100 n0 n1 {"type":"gossip","value":5}
            900 c0 n0 read [[5,5]]
            900 c1 n1 read [[5,5]]
        "#;
        let logs = folder.join("node-logs");
        fs::create_dir_all(&logs).expect("a folder");
        let mut files = files(text);
        files.folder = folder.into();
        let describe = |log: &str, times: &str| {
            fs::write(logs.join("n1.log"), log).expect("a log");
            fs::write(logs.join("n1.times"), times).expect("its times");
            let run = files.parse();
            let explanation = tell(&run, Some("5")).expect("a trace");
            run.describe_hidden_lines(&[explanation])
        };
        assert_eq!(describe("got 5\n", "0 101000\n"), None);
        let hidden = format!(
            "Not shown: 2 lines of stderr, in {} (n1.log)",
            logs.display()
        );
        let log = describe("hello\ngot 5\nbye\n", "0 9000\n6 101000\n12 990000\n");
        assert_eq!(log, Some(hidden));
    });
}

#[test]
fn if_no_value_is_recognised_a_message_is_shown() {
    let text = r#"
        100 c0 n0 broadcast 6
        200 n0 n1 {"type":"merge","from":"n0","elements":{}}
        300 n0 n1 {"type":"merge","from":"n0","elements":{}}
        900 c0 n0 read [[6,6]]
        900 c1 n1 read []
    "#;
    check(
        text,
        "it is missing from n1. Its path is unknown, because the testbed cannot find the values in \
         these nodes' messages. n0's next message was `merge` {\"from\":\"n0\",\"elements\":{}} to n1 \
         at 0.200 s.",
    );
}

#[test]
fn the_first_cause_says_how_far_the_other_values_go() {
    let lines = (0..8).map(|value| {
        let at = 100 + 20 * value;
        let sent = format!("{at} n0 n1 {{\"type\":\"gossip\",\"value\":{value}}}\n");
        let sent = if value < 5 { sent } else { String::new() };
        format!("{at} c0 n0 broadcast {value}\n{sent}")
    });
    let text = lines.collect::<String>() + "900 c0 n0 read [[0,7]]\n900 c1 n1 read [[0,4]]";
    let files = files(&text);
    for (items, title) in [
        (&["5", "6", "7"][..], "value 5, and all 2 above it"),
        (&["5", "7"], "value 5, and 1 more like it"),
    ] {
        let items: Vec<String> = items.iter().map(|item| (*item).into()).collect();
        let causes = causes(&files.parse(), &items, "trace RUN");
        assert!(causes[0].to_string().starts_with(title), "{causes:?}");
    }
}

#[test]
fn nodes_share_a_clause_only_if_they_lack_the_same_values() {
    let sent: String = (1..=9)
        .map(|value| format!("{value} c0 n0 broadcast {value}\n"))
        .collect();
    let reads = "900 c0 n0 read [[1,9]]\n900 c1 n1 read [[8,8]]\n900 c2 n2 read [[9,9]]";
    let clauses = crate::causes::ending::find_missing(&files(&(sent + reads)).parse());
    let missing = "is missing 1, 2, 3, 4, 5 and 3 more";
    assert_eq!(clauses, [format!("n1 {missing}"), format!("n2 {missing}")]);
}

#[test]
fn a_trace_shows_how_a_restarted_node_got_the_value_back() {
    let files = files(
        r#"
        100 c0 n0 broadcast 5
        100 n0 n1 {"type":"gossip","value":5}
        200 c0 n0 broadcast 6
        200 n0 n1 {"type":"gossip","value":6}
        300 kill 1
        400 start 1
        500 n0 n1 {"type":"gossip","value":5}
        500 n0 n1 {"type":"gossip","value":6}
        600 n0 n1 {"type":"gossip","value":6}
        900 c1 n1 read [[5,6]]
        "#,
    );
    let trace = tell(&files.parse(), Some("6")).expect("a trace");
    let rows: Vec<&str> = trace.sentences[1..].iter().map(|row| &*row.words).collect();
    let expected = [
        "n1 receives it from n0",
        "n1 is killed",
        "n1 is restarted",
        "n1 receives it from n0 again",
    ];
    assert_eq!(rows, expected);
}
