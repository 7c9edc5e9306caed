//! A challenge neither blames a bug on the machine, nor keeps quiet about it.

use std::time::Duration;

use hubcast::json::Json;

use super::Bug::{self, Sends};
use super::transactions::change_reads;
use super::{ALL, Effect, Message, MisbehavingNode, run_nodes, show_as_challenge};
use crate::cli::run_options;
use crate::explain::ExplainedRun;
use crate::nodes::stalls::Stall;
use crate::run::options::{Job, node_config};
use crate::run::result::Outcome::{self, Fail, Inconclusive, Pass};
use crate::test_text::Text;
use crate::tests::words;

const NULL_READS: Bug = Sends(&["txn_ok", "read_ok"], |reply| match reply.kind {
    "txn_ok" => change_reads(reply, 2, Json::Null, |_| true),
    _ => reply.deliver_with("value", Json::Null),
});

/// Runs a workload for 10 s under a challenge's rules, with this `bug` in every node.
fn run_challenge(id: &'static str, args: &str, bug: &'static Bug) -> ExplainedRun {
    let mut options = run_options(&format!(
        "workload {args} --time-limit 10 --rate 20 --latency 0 --bin node"
    ));
    options.job = Job::Challenge(id);

    let settings = format!("--workload {}", options.workload.name());
    let config = node_config(&words(&settings)).unwrap();
    run_nodes(&options, move || {
        Box::new(MisbehavingNode::new(config.clone(), bug, ALL))
    })
    .unwrap()
}

/// Applies `effect` during the load, and then denies the checker its final reads.
fn reject_final_reads(reply: &Message<'_>, effect: Effect) -> Effect {
    if reply.age < Duration::from_millis(10_500) {
        effect
    } else {
        reply.deliver_as_error(11)
    }
}

/// The run's verdict if n0 had waited for a CPU during its last 8 s.
fn outcome_with_stall(mut run: ExplainedRun) -> Outcome {
    let counts = &mut run.result.counts;
    assert!(counts.timeouts.is_empty());

    let (node, end, time) = (Some(0), counts.final_start, Duration::from_secs(8));
    counts.stalls.push(Stall { node, end, time });
    run.result.rerank();
    run.outcome()
}

#[test]
fn stalls_do_not_excuse_prompt_replies_that_read_nothing() {
    for workload in [
        "txn-rw-register --consistency-models read-uncommitted",
        "txn-list-append --consistency-models read-uncommitted",
        "lin-kv --concurrency 2n",
        "lin-kv --concurrency 2n --strict",
    ] {
        let run = run_challenge("6a", &format!("{workload} --node-count 1"), &NULL_READS);
        assert_eq!(outcome_with_stall(run), Fail, "{workload}");
    }
}

#[test]
fn stalls_excuse_empty_reads_only_if_the_clients_managed_few() {
    const EMPTY_THEN_BUSY: Bug = Sends(&["txn_ok"], |it| {
        reject_final_reads(it, change_reads(it, 2, Json::Null, |_| true))
    });
    for (rate, ops, expected) in [(20.0, 6, Inconclusive), (1.0, 6, Fail), (1000.0, 150, Fail)] {
        let mut run = run_challenge("6a", "txn-rw-register --node-count 1", &EMPTY_THEN_BUSY);
        run.result.options.load.rate = rate;
        run.result.counts.ops = ops;
        run.result.rerank();
        assert_eq!(outcome_with_stall(run), expected, "{ops} at {rate} ops/s");
    }
}

#[test]
fn stalls_excuse_replies_so_slow_that_there_is_nothing_to_check() {
    const SLOW: Bug = Sends(&["txn_ok"], |it| it.delay(Duration::from_secs(4)));
    const SLOW_THEN_BUSY: Bug = Sends(&["txn_ok"], |it| {
        reject_final_reads(it, it.delay(Duration::from_secs(4)))
    });
    let args = "txn-rw-register --node-count 1 --concurrency 1 --max-txn-length 1";
    // Its final read shows that this node has kept the writes.
    assert_eq!(run_challenge("6a", args, &SLOW).outcome(), Pass);

    let run = run_challenge("6a", args, &SLOW_THEN_BUSY);
    assert_eq!(run.outcome(), Fail);
    assert_eq!(outcome_with_stall(run), Inconclusive);
}

#[test]
fn replication_that_a_stall_holds_up_does_not_fail() {
    const HELD_UP: Bug = Sends(&["delta", "sync"], |it| {
        let is_stalled = it.age > Duration::from_secs(2);
        it.deliver_unless(is_stalled, it.delay(Duration::from_secs(60)))
    });
    for (id, model) in [("6b", "read-uncommitted"), ("6c", "read-committed")] {
        // Only a strict run compares the copies.
        for (rules, expected) in [("", Pass), ("--strict", Inconclusive)] {
            let args = format!(
                "txn-rw-register --node-count 2 --concurrency 2n --availability total \
                 --nemesis partition --consistency-models {model} {rules}"
            );
            let run = run_challenge(id, &args, &HELD_UP);
            assert_eq!(outcome_with_stall(run), expected, "{id} {rules}");
        }
    }
}

#[test]
fn stalls_excuse_errors_where_every_request_must_succeed() {
    const GIVES_UP: Bug = Sends(&["txn_ok"], |it| {
        it.deliver_unless(it.age > Duration::from_secs(9), it.deliver_as_error(0))
    });
    let run = run_challenge(
        "6b",
        "txn-rw-register --node-count 2 --availability total",
        &GIVES_UP,
    );
    assert_eq!(outcome_with_stall(run), Inconclusive);
}

#[test]
fn a_passing_challenge_counts_every_rejected_reply() {
    const NO_LIST: Bug = Sends(&["read_ok"], |it| {
        it.deliver_unless(
            it.age < Duration::from_secs(3),
            it.deliver_without("messages"),
        )
    });
    let run = run_challenge("3a", "broadcast --node-count 1", &NO_LIST);
    assert_eq!(run.outcome(), Pass);
    let reads = run.counts.kinds[1].outcomes;
    let others = reads.all() - reads.ok - 1;

    let screen = show_as_challenge("3a", &Ok(run)).unwrapped();
    assert_eq!(screen.matches("read_ok").count(), 1, "{screen}");
    screen.assert_contains(&format!(" {others} more"));
}

#[test]
fn a_node_must_show_its_peers_writes_in_the_end() {
    const NEVER: Bug = Sends(&["delta", "sync"], |it| it.delay(Duration::from_secs(600)));
    const AFTER_THE_LOAD: Bug = Sends(&["delta", "sync"], |it| {
        it.delay(Duration::from_secs(11).saturating_sub(it.age))
    });
    let args = "txn-rw-register --node-count 2 --consistency-models read-uncommitted";
    let run = run_challenge("6b", args, &NEVER);
    assert_eq!(run.outcome(), Fail);
    assert!(run.would_pass_maelstrom());
    run.problem_texts()
        .concat()
        .assert_contains("none of its peers' writes");

    assert_eq!(run_challenge("6b", args, &AFTER_THE_LOAD).outcome(), Pass);
}
