//! Without journals, an acknowledged write lasts as long as a running voter holds it.

use super::clusters::{assert_writes, await_reply, read, start};
use super::line;
use super::network::{Network, config, ms};
use crate::event::Event;
use crate::node::{AnyNode, build_node};
use crate::test_text::Text;
use crate::time::Instant;
use crate::workload_name::Name;

fn founded(nodes: usize) -> Network {
    let mut network = Network::new(Name::TxnListAppend, nodes, ms(5));
    assert_writes(&mut network, 0, 1);
    network.run(ms(2000));
    network
}

#[test]
fn one_voter_keeps_the_log_while_all_others_restart() {
    for nodes in 2..=5 {
        for holder in [0, nodes - 1] {
            let mut network = founded(nodes);
            network.isolate(holder);
            let others = (0..nodes).filter(|node| *node != holder);
            others.for_each(|node| network.restart(node));

            let other = (holder + 1) % nodes;
            network.run(ms(5000));
            read(&mut network, other).assert_contains(&format!("no reply from n{holder},"));

            network.cuts.clear();
            network.run(ms(15_000));
            read(&mut network, other).assert_contains(r#"["x"]"#);
        }
    }
}

#[test]
fn every_node_names_the_voters_that_a_new_cluster_lacks() {
    let mut network = Network::new(Name::LinKv, 6, ms(5));
    network.isolate(2);
    network.isolate(4);
    for node in [0, 1, 5] {
        let number = network.write(node, 0, 1);
        await_reply(&mut network, number).assert_contains("no reply from n2, n4,");
    }
}

/// At this latency, `lin-kv` sends no error at a request's deadline, because it would be too late.
#[test]
fn voter_rejects_requests_while_another_stays_absent() {
    let mut network = Network::new(Name::LinKv, 3, ms(50));
    network.isolate(2);
    network.run(ms(2300));
    read(&mut network, 1).assert_contains_all(&[r#""code":11"#, "no reply from n2,"]);
}

#[test]
fn cluster_on_a_slow_network_is_founded_without_an_election() {
    let mut network = Network::new(Name::LinKv, 3, ms(600));
    network.write(1, 0, 1);
    network.run(ms(20_000));
    let events = std::iter::from_fn(|| network.nodes[1].poll_event());
    let terms = events.filter_map(|event| match event {
        Event::Leader { term, .. } => Some(term),
        _ => None,
    });
    assert_eq!(Vec::from_iter(terms), [0]);
}

#[test]
fn fault_before_the_first_write_costs_no_availability() {
    let mut network = Network::new(Name::LinKv, 3, ms(5));
    network.run(ms(1100));
    network.isolate(2);
    assert_writes(&mut network, 1, 1);
}

#[test]
fn first_of_two_voters_commits_alone_only_with_a_journal() {
    let mut network = founded(2);
    network.isolate(1);
    assert!(!network.write_patiently(0, 2));
    read(&mut network, 0).assert_contains("n1 has not replied");

    let mut network = start(Name::TxnListAppend, 1, &[b""; 2]);
    network.run(ms(2000));
    network.isolate(1);
    assert!(network.write_patiently(0, 2));
}

/// Starts the first of three voters, and returns its output up to `millis`.
fn start_alone(millis: u64, act: fn(&mut dyn AnyNode)) -> String {
    let mut node = build_node(config(Name::LinKv));
    let init = r#""type":"init","msg_id":1,"node_id":"n0","node_ids":["n0","n1","n2"]"#;
    node.handle_line(Instant::ZERO, line("c0", "n0", init).as_bytes());
    act(&mut *node);

    let mut out = Vec::new();
    while let Some(due) = node
        .poll_timeout()
        .filter(|due| *due <= Instant::from_millis(millis))
    {
        node.end_turn(due);
        while node.poll_transmit(&mut out) {}
    }
    String::from_utf8(out).unwrap()
}

#[test]
fn init_ok_waits_for_the_other_voters_but_for_nothing_else() {
    start_alone(1999, |_| ()).assert_lacks("init_ok");
    start_alone(2000, |_| ()).assert_contains("init_ok");
    start_alone(0, |node| node.handle_end_of_input()).assert_contains("init_ok");

    let output = start_alone(0, |node| {
        let echo = line("c0", "n0", r#""type":"echo","msg_id":2,"echo":1"#);
        node.handle_line(Instant::ZERO, echo.as_bytes());
    });
    assert!(output.find("init_ok").unwrap() < output.find("echo_ok").unwrap());
}

/// Maelstrom stops reading from a node that writes to one that it has not started yet.
#[test]
fn voter_first_greets_after_a_second_or_at_a_request() {
    let greeting = r#""dest":"n1""#;
    start_alone(999, |_| ()).assert_lacks(greeting);
    start_alone(1000, |_| ()).assert_contains(greeting);

    let output = start_alone(0, |node| {
        let read = line("c0", "n0", r#""type":"read","msg_id":2,"key":1"#);
        node.handle_line(Instant::ZERO, read.as_bytes());
    });
    output.assert_contains(greeting);
}

#[test]
fn one_request_has_all_voters_greet_at_once() {
    let mut network = Network::new(Name::LinKv, 5, ms(5));
    let number = network.write(4, 0, 1);
    network.run(ms(200));
    assert!(network.reply(number).is_some_and(|reply| reply.is_ok()));
}

#[test]
fn voters_back_off_while_one_is_missing_but_found_once_it_starts() {
    let mut network = Network::new(Name::LinKv, 5, ms(5));
    network.isolate(4);
    let mut count_messages = |seconds: u64| {
        let before = network.messages;
        network.run(ms(1000 * seconds));
        network.messages - before
    };
    let [early, _, late] = [10, 100, 10].map(&mut count_messages);
    assert!(late * 3 < early, "from {early} messages to {late}");

    network.cuts.clear();
    network.restart(4);
    network.run(ms(1200));
    let number = network.write(0, 0, 1);
    network.run(ms(200));
    assert!(network.reply(number).is_some_and(|reply| reply.is_ok()));
}
