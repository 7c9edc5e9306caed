//! The torture test: thousands of short runs with random faults. Each run is reproducible from its
//! seed.
//!
//! A run follows a *plan*: the cluster, the network, the requests and the faults, all drawn at
//! random from the seed. A [`Plan`](plan::Plan) is plain data, so the test can
//! [shrink](plan::shrink) a failing plan to a smaller one.
//!
//! The network *heals* when it becomes reliable. The nodes must then *converge*, so that all have
//! the same data and every client has its reply, and go *quiet*, so that no timer is set and no
//! message is in flight. A run has three phases, the first and last modelled on TigerBeetle's
//! simulator:
//!
//! - During the faults, the test checks *safety* after every step. Nodes must never invent or lose
//!   a value, acknowledge items they have not received, or send a message that a neighbour must
//!   reject.
//! - Some nodes may stay dead after the network heals. Within a [time
//!   limit](plan::Plan::survivors_limit) the survivors must converge, even without new requests.
//!   Then the dead nodes restart.
//! - Finally, the test checks *liveness*. Within a [time limit](plan::Plan::recovery_limit) all
//!   nodes must converge. Then they must go quiet.
//!
//! The [`invariants`] cover the nodes' internal state. The *replies* are left to the workload's
//! checker, which checks the [clients'](run) operations at the end, as in any other testbed run.
//!
//! A *component* is a group of running nodes that two-way links connect, directly or through each
//! other. Components must stay live even during faults. If no fault starts or ends for
//! [long enough](plan::Plan::component_sync_limit), connected nodes must converge, even if the
//! [hub](hubcast::tree) is in another component.
//!
//! | fault | what happens |
//! |---|---|
//! | bad network | messages are dropped, duplicated and reordered |
//! | slow links | limited bandwidth per direction or per receiver, or up to 1.5 s of latency |
//! | partitions | all kinds, often overlapping. Some are one-way, and some leave a bridge, a chain, a star or a random graph |
//! | pauses | a node freezes while its input queues up, as in a pipe |
//! | stalls | a node freezes for a few milliseconds, even after the network heals |
//! | kills | often in the middle of a write. The disk keeps an arbitrary subset of the unsynced pages. After the restart, the clock may be set back and the journal lost |
//! | deaths | one or more nodes, usually hubs or their successors, are killed soon after the last request. They stay dead until the others have been checked |
//! | disk errors | one disk operation fails. The node carries on or exits, as the real process does |
//! | full disks | there is no room to compact a journal |
//! | early compaction | a node compacts its journal after any turn |
//! | old copies | some or all voters restart from older copies of their journals. Or all nodes stop, and one comes back without its journal |
//! | replaced disks | during other faults, voters lose their journals in turn, as far as the manual allows. Nothing may be lost |
//! | resizes | the node list grows and shrinks, with all nodes stopped or one at a time. A voter may lose its disk meanwhile; if that blocks a shrink, the old list comes back. Nothing may be lost |
//! | rolling restarts | once the cluster is quiet, nodes restart one by one with no state. Nothing may be lost |
//!
//! **Load:** single requests and bursts. Half of the runs test `broadcast`, with dense, sparse,
//! negative, huge or repeated values. The rest cover the other workloads. Some of those make the
//! replicated log's state large enough to be sent and stored in parts, and kill voters while the
//! parts are in flight. In most runs of a set, some values are other JSON, of up to 1 MiB.
//!
//! **Splits:** during a long, clean partition into two sides, the messages sent across it must be
//! in proportion to the nodes.
//!
//! **Changing links:** in some runs, a fault lasts for most of an hour, and the working links
//! change every few minutes. Connected nodes must converge within a minute of each change.
//!
//! **Slow links:** in some runs, one value takes seconds to cross each link. If nothing fails, no
//! node may be sent it more than twice. If its first link is cut during the transfer, small values
//! must soon take another route.
//!
//! **Limits:** about half of the runs shrink a random subset of the node's
//! [limits](hubcast::limits), so that short runs reach them. The time limits grow accordingly.
//!
//! **Steady runs:** a quarter of the runs have continuous load, at most one fault, and no random
//! drops. The load includes overlapping requests, large values, many keys, large reads and extreme
//! integers. These runs check the invariants only occasionally, but add two other checks:
//!
//! - *Progress.* If the load is within the limits, a healthy cluster rejects nothing, replies
//!   within a [response time](plan::Plan::response_time) and keeps its leader.
//!   [Some time](plan::Plan::settle_time) into a fault, a node must serve if it reaches a voter
//!   that reaches a majority. Latency recovers just as quickly once the fault ends. No error
//!   arrives after its client's timeout.
//! - *Cost.* During catch-up, a link carries at most 1.5 times what was missing, and the other
//!   nodes keep serving. Queues, logs, journals and a turn's output stay within a multiple of the
//!   state and the limits.
//!
//! The report counts events and how many times each limit was hit ([`statistics`]). A run that
//! fails names the promise that the nodes broke. [`Violation`](violation::Violation) lists them.
//!
//! All this needs hubcast's internals. Other programs are tortured with stories instead.

mod invariants;
pub mod plan;
pub mod run;
pub mod runs;
pub mod statistics;
pub mod violation;

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use hubcast::limits::Limit;
    use hubcast::workload_name::Name;

    use super::plan::{Plan, shrink};
    use super::run::run;
    use super::statistics::{Counter, Statistics};
    use crate::test_size::full_or_reduced;

    impl Plan {
        fn draw(seed: u64) -> Plan {
            Plan::draw_for(None, seed)
        }
    }

    fn pass(plan: &Plan) -> Statistics {
        let seed = plan.seed;
        run(plan).unwrap_or_else(|error| panic!("seed {seed} failed: {error}\n{plan}"))
    }

    /// Like [`pass`], for a plan that `torture` draws with these `options`.
    fn pass_as_command(plan: &Plan, options: &str) -> Statistics {
        let command = format!(
            "./run.sh torture --bin hubcast --runs 1 --seed {}{options}",
            plan.seed
        );
        run(plan).unwrap_or_else(|error| panic!("the run failed: {error}\n{plan}again: {command}"))
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn runs_with_wipes_and_stale_journals_pass() {
        let mut total = Statistics::default();
        for seed in 200..300 {
            let plan = Plan::draw_with_journal_faults(None, seed);
            total.add(&pass_as_command(&plan, " --journals"));
        }
        for event in [
            Counter::StaleJournals,
            Counter::JournalsSetAside,
            Counter::Conflicts,
            Counter::ReplacedDisks,
            Counter::Resizes,
        ] {
            assert!(total[event] > 0, "expected {event:?} in at least one run");
        }
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn a_hub_that_loses_its_journal_and_its_source_catches_up() {
        pass(&Plan::draw(2_300_281));
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn a_turn_counts_although_the_next_compaction_crashes() {
        pass(&Plan::draw(18_500_489));
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn a_long_chain_has_time_for_each_of_its_links() {
        pass(&Plan::draw(2_901_846));
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn some_run_blocks_a_shrink_and_loses_nothing() {
        let plans = (0..).map(|seed| Plan::draw_for(Some(Name::LinKv), seed));
        let mut plans = plans.filter(|plan| !plan.resizes.is_empty()).take(300);
        let is_blocked = |plan: Plan| pass(&plan)[Counter::BlockedShrinks] > 0;
        assert!(plans.any(is_blocked), "some run should block a shrink");
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn hundreds_of_runs_pass_and_reach_every_fault_and_limit() {
        let mut total = Statistics::default();
        let runs = full_or_reduced(450, 225);
        for seed in 0..runs {
            total.add(&pass_as_command(&Plan::draw(seed), ""));
        }
        assert!(
            total[Counter::RunsWithComponents] * 10 >= total[Counter::GossipRuns],
            "components should be checked in a tenth of the gossip runs:\n{total}"
        );

        // Some limits are rarely reached, so continue with the plans that shrink one of those.
        for plan in (runs..3000).map(Plan::draw) {
            let mut small = plan.small_limits.keys();
            if small.any(|limit| total.limits[limit] == 0) {
                total.add(&pass_as_command(&plan, ""));
            }
        }
        for fault in [
            Counter::Lost,
            Counter::Duplicated,
            Counter::Reordered,
            Counter::Partitioned,
            Counter::Pauses,
            Counter::Survivors,
            Counter::HealthyRequests,
            Counter::RequestsInFaults,
            Counter::RequestsInCatchUps,
            Counter::CatchUpBytes,
            Counter::SizesChecked,
        ] {
            assert!(
                total[fault] > full_or_reduced(100, 30),
                "expected a higher count of {fault:?} in:\n{total}"
            );
        }
        for (counter, one_in) in [
            (Counter::RunsWithStalls, 9),
            (Counter::RunsWithJvmDelays, 9),
            (Counter::RunsWithBandwidth, 23),
            (Counter::RunsWithChangingLinks, 50),
            (Counter::SplitsChecked, 50),
            (Counter::LatenciesCompared, 23),
        ] {
            assert!(
                total[counter] > runs / one_in,
                "expected {counter:?} for more than 1 in {one_in} of {runs} runs:\n{total}"
            );
        }
        for limit in Limit::ALL {
            assert!(
                total.limits[limit] > 0,
                "some run should reach the limit {limit:?}:\n{total}"
            );
        }
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn a_large_value_is_not_multiplied_and_holds_up_no_failover() {
        let plans = (0..).map(|seed| Plan::draw_for(Some(Name::Broadcast), seed));
        let plans = plans.filter(|plan| plan.large_value_bytes.is_some());
        let mut total = Statistics::default();
        for plan in plans.take(full_or_reduced(60, 12)) {
            total.add(&pass(&plan));
        }
        assert!(total[Counter::CutUploads] > 0, "some upload should be cut");
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn a_run_without_requests_passes_with_every_workload() {
        for (_, workload) in Name::ALL {
            pass(&Plan {
                requests: Vec::new(),
                streams: Vec::new(),
                ..Plan::draw_for(Some(workload), 1)
            });
        }
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn large_states_are_sent_in_parts_when_voters_restart() {
        for workload in [Name::Kafka, Name::LinKv, Name::TxnListAppend] {
            let mut plans = (0..).map(|seed| Plan::draw_for(Some(workload), seed));
            // The state must be committed before the first fault.
            let fault_free_until = hubcast::time::Instant::from_millis(2000);
            let has_no_early_fault = |plan: &Plan| {
                plan.faults
                    .iter()
                    .all(|fault| fault.start > fault_free_until)
            };
            let plan = plans
                .find(|plan| {
                    plan.has_large_state && plan.restarts.len() > 2 && has_no_early_fault(plan)
                })
                .expect("some seed should draw such a plan");
            let statistics = pass(&plan);
            assert!(
                statistics[Counter::Parts] > 2,
                "expected more than 2 fragments of long messages:\n{statistics}{plan}"
            );
        }
    }

    /// Random plans rarely have such a fast network.
    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn lin_kv_replies_to_every_request_on_a_fast_network() {
        let plans = (0..).map(|seed| {
            let mut plan = Plan::draw_for(Some(Name::LinKv), seed);
            plan.network.latency = Duration::from_millis(2);
            plan
        });
        let plans = plans.filter(|plan| plan.has_fast_network() && !plan.is_steady());
        for plan in plans.take(full_or_reduced(60, 20)) {
            pass(&plan);
        }
    }

    #[test]
    fn the_same_seed_produces_the_same_run() {
        assert_eq!(Plan::draw(5), Plan::draw(5));
        assert_eq!(run(&Plan::draw(5)), run(&Plan::draw(5)));
    }

    #[test]
    fn shrinking_isolates_the_cause_of_a_failure() {
        let plan = (0..)
            .map(Plan::draw)
            .find(|plan| plan.faults.len() > 2 && plan.nodes > 9)
            .expect("some seed should draw such a plan");
        let cause = plan.requests[plan.requests.len() / 2];
        let fault = plan.faults[1].clone();
        let fails = |plan: &Plan| {
            plan.requests
                .iter()
                .any(|request| (request.time, request.value) == (cause.time, cause.value))
                && plan.faults.iter().any(|other| other.start == fault.start)
                && plan.nodes >= 3
        };
        let small = shrink(&plan, fails);
        assert_eq!(
            (small.requests.len(), small.faults.len(), small.nodes),
            (1, 1, 3)
        );
        assert_eq!(
            (small.network.loss, small.network.duplicate, small.reorder),
            (0.0, 0.0, 0.0)
        );
    }
}
