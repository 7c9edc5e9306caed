//! Progress checks: which nodes must serve their clients' writes, and how fast.
//!
//! They apply to [steady runs](Plan::is_steady), whose load has ended by `plan.heal`. The cluster
//! is *healthy* once it has warmed up, except during the fault and while it
//! [settles](Plan::settle_time) afterwards.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use hubcast::consensus::MAX_VOTERS;
use hubcast::time::Instant;

use super::traffic::{Exchange, Reply};
use crate::full_node::torture::plan::{
    CLIENT_TIMEOUT, Call, Fault, FaultEffect, Plan, is_majority,
};
use crate::full_node::torture::statistics::{Counter, Statistics};
use crate::full_node::torture::violation::{Circumstances, Violation};
use crate::world::network::Distribution;

/// Up to one in `TOLERANCE` requests may be slow, or fail during a fault. A node cannot tell a slow
/// route from a broken one, and must try the better route again now and then.
const TOLERANCE: usize = 10;

/// The allowed noise in median latency, since leaders briefly wait to batch commands.
const LATENCY_SLACK: Duration = Duration::from_millis(20);

/// A steady run's requests, checked once they have all had time to complete.
pub struct Progress<'a> {
    pub plan: &'a Plan,
    pub exchanges: &'a [Exchange],
    /// When each term of the replicated log first appeared in a message.
    pub terms: &'a BTreeMap<u64, Instant>,
}

/// How long a node's successful writes took in some period.
struct Latencies {
    /// The fastest tenth took at most this long.
    fastest_tenth: Duration,
    median: Duration,
}

impl Latencies {
    /// Returns `None` if there are no `latencies`.
    fn new(mut latencies: Vec<Duration>) -> Option<Latencies> {
        latencies.sort();
        Some(Latencies {
            fastest_tenth: *latencies.get(latencies.len() / TOLERANCE)?,
            median: *latencies.get(latencies.len() / 2)?,
        })
    }

    /// Whether these writes are so much slower than those `before` that they take a detour.
    fn shows_detour(&self, before: &Latencies, plan: &Plan) -> bool {
        // A detour would double the latency, so 1.5 times the earlier median still exposes one.
        let limit = before.median * 3 / 2 + LATENCY_SLACK + plan.batching_time();
        // A detour slows down even the fastest writes, so those must meet the limit. The median
        // gets a round trip more, because a write may have to wait for the previous batch.
        let round_trip = plan.max_latency() * 2;
        self.fastest_tenth > limit || self.median > limit + round_trip
    }
}

impl Progress<'_> {
    /// Checks that errors are timely, that the leader stays in office, and that every node serves
    /// before, during and after the fault. Overload or a slow network rules out the later checks.
    /// Adds the number of checked requests to `statistics`.
    pub fn check(&self, statistics: &mut Statistics) -> Result<(), Violation> {
        let plan = self.plan;
        self.check_errors_are_timely()?;

        // An overloaded node may reject or delay any request.
        if !plan.is_within_limits() {
            return Ok(());
        }
        self.check_elections()?;

        // On a network this slow, even a correct node lets requests expire.
        if !plan.can_reply_in_time() {
            return Ok(());
        }

        let fault = plan.faults.first();
        let healthy_until = fault.map_or(plan.heal, |fault| fault.start);
        let before = plan.warm_up_end()..healthy_until;
        for node in 0..plan.nodes {
            statistics[Counter::HealthyRequests] += self.check_healthy(node, &before)?;
        }

        if let Some(fault) = fault {
            for node in 0..plan.nodes {
                self.check_fault(node, fault, &before, statistics)?;
            }
        }
        Ok(())
    }

    /// Checks how a node serves during `fault` and after it. `before` is the healthy period that
    /// precedes the fault. The nodes get time to settle when the fault starts, and when it ends.
    fn check_fault(
        &self,
        node: usize,
        fault: &Fault,
        before: &Range<Instant>,
        statistics: &mut Statistics,
    ) -> Result<(), Violation> {
        let plan = self.plan;
        let during = fault.start + plan.settle_time()..fault.end;
        let catching_up = fault.end..fault.end + plan.settle_time();
        let after = catching_up.end..plan.heal;

        // During the fault, a running node must serve, unless it needs a majority and is cut off.
        if must_be_served(plan, &fault.effect, node) {
            let checked = self.check_served(node, during, Circumstances::ConnectedToMajority)?;
            statistics[Counter::RequestsInFaults] += checked;
        }

        // While a victim other than the hub catches up over slow links, the rest must keep serving.
        if is_bystander_of_catch_up(plan, &fault.effect, node) {
            let checked =
                self.check_served(node, catching_up, Circumstances::OtherNodeCatchingUp)?;
            statistics[Counter::RequestsInCatchUps] += checked;
        }

        // Afterwards, the node must serve every write, about as fast as before the fault.
        statistics[Counter::HealthyRequests] += self.check_healthy(node, &after)?;
        let is_compared = self.check_latency(node, before, &after)?;
        statistics[Counter::LatenciesCompared] += u64::from(is_compared);
        Ok(())
    }

    /// Checks that a healthy cluster keeps its leader, even on a network too slow for any client.
    /// Leadership may still be handed back once. Under jitter, a voter can mistake a slow leader
    /// for a dead one, so the node makes no such promise.
    fn check_elections(&self) -> Result<(), Violation> {
        let plan = self.plan;
        if plan.network.latency_dist != Distribution::Constant {
            return Ok(());
        }

        let healthy_from = plan
            .faults
            .first()
            .map_or(plan.warm_up_end(), |fault| fault.end);
        let since = healthy_from + plan.settle_time();

        // Each election starts a new term.
        let count = self.terms.values().filter(|&&time| time >= since).count();
        if count > 1 {
            return Err(Violation::NeedlessElections { count, since });
        }
        Ok(())
    }

    /// The writes a node received during `period`, early enough to reply before it ends.
    fn writes(&self, node: usize, period: &Range<Instant>) -> Vec<&Exchange> {
        let time = self.plan.response_time();
        self.exchanges
            .iter()
            .filter(|exchange| {
                matches!(exchange.call, Call::Write(_))
                    && exchange.node == node
                    && exchange.sent >= period.start
                    && exchange.sent + time < period.end
            })
            .collect()
    }

    /// Checks that every write to `node` during a healthy `period` succeeded, and that at most one
    /// in [`TOLERANCE`] took longer than the plan allows. Returns the number of writes.
    fn check_healthy(&self, node: usize, period: &Range<Instant>) -> Result<u64, Violation> {
        let writes = self.writes(node, period);
        // A write has no latency if it got an error or no reply.
        if let Some(failed) = writes.iter().find(|write| write.latency().is_none()) {
            return Err(Violation::HealthyWriteFailed {
                node,
                sent: failed.sent,
                error: failed.reply.and_then(|reply| reply.error),
            });
        }

        let limit = self.plan.response_time();
        let latencies = writes.iter().filter_map(|write| write.latency());
        let slow = latencies.filter(|&latency| latency > limit).count();
        let all = writes.len();
        if slow > all.div_ceil(TOLERANCE) {
            let since = period.start;
            return Err(Violation::HealthyWritesSlow {
                node,
                slow,
                all,
                since,
                limit,
            });
        }
        Ok(all as u64)
    }

    /// Checks that nearly all requests succeed before their clients give up. Returns the request
    /// count.
    fn check_served(
        &self,
        node: usize,
        period: Range<Instant>,
        circumstances: Circumstances,
    ) -> Result<u64, Violation> {
        let writes = self.writes(node, &period);
        let failed = writes
            .iter()
            .filter(|write| write.latency().is_none())
            .count();
        let all = writes.len();

        if failed > all.div_ceil(TOLERANCE) {
            return Err(Violation::WritesNotServed {
                node,
                failed,
                all,
                period,
                circumstances,
            });
        }
        Ok(all as u64)
    }

    /// Checks that a node's writes are about as fast `after` the fault as `before` it. They would
    /// be slower if the node kept using a detour to the leader.
    ///
    /// Returns whether the latencies could be compared. That takes a network with a constant delay,
    /// and a successful write in each period.
    fn check_latency(
        &self,
        node: usize,
        before: &Range<Instant>,
        after: &Range<Instant>,
    ) -> Result<bool, Violation> {
        let plan = self.plan;
        if plan.network.latency_dist != Distribution::Constant || plan.bandwidth.is_some() {
            return Ok(false);
        }
        let before = self.measure_latencies(node, before);
        let after = self.measure_latencies(node, after);
        let (Some(before), Some(after)) = (before, after) else {
            return Ok(false);
        };

        if after.shows_detour(&before, plan) {
            return Err(Violation::LatencyNotRecovered {
                node,
                before: before.median,
                after: after.median,
            });
        }
        Ok(true)
    }

    /// Measures a node's writes during `period`. Returns `None` if none succeeded.
    fn measure_latencies(&self, node: usize, period: &Range<Instant>) -> Option<Latencies> {
        let writes = self.writes(node, period);
        Latencies::new(writes.into_iter().filter_map(Exchange::latency).collect())
    }

    /// Checks that no error reaches a client after its timeout, which would make Maelstrom stop
    /// reading the node's output. A node is excused while a fault pauses or kills it, and until it
    /// has settled after that.
    ///
    /// Only `kafka` and `txn-list-append` are checked, because their nodes wait for a majority
    /// until just before [`CLIENT_TIMEOUT`]. A single node has nobody to wait for.
    fn check_errors_are_timely(&self) -> Result<(), Violation> {
        let plan = self.plan;
        if !plan.has_replicated_log() || plan.traits().has_short_timeout || plan.nodes == 1 {
            return Ok(());
        }

        for exchange in self.exchanges {
            let Some(Reply {
                delay,
                error: Some(code),
            }) = exchange.reply
            else {
                continue;
            };

            // `delay` counts from when the node got the request, but Maelstrom's client may have
            // sent it one latency earlier. The node knows that latency only after the warm-up.
            let is_late = delay + plan.network.latency > CLIENT_TIMEOUT;
            let has_measured_network = exchange.sent >= plan.warm_up_end();
            if is_late && has_measured_network && !self.is_held_up_by_fault(exchange) {
                return Err(Violation::LateError {
                    node: exchange.node,
                    code,
                    sent: exchange.sent,
                    delay,
                });
            }
        }
        Ok(())
    }

    /// Whether a request's node was paused or killed while the client waited, or had not yet
    /// settled after that. A partition is no excuse, because the node's timers keep running.
    fn is_held_up_by_fault(&self, exchange: &Exchange) -> bool {
        let plan = self.plan;
        plan.faults.iter().any(|fault| {
            !matches!(fault.effect, FaultEffect::Partition(..))
                && fault.effect.victim(plan.nodes) == Some(exchange.node)
                && exchange.sent + CLIENT_TIMEOUT > fault.start
                && exchange.sent < fault.end + plan.settle_time()
        })
    }
}

/// Whether another node catches up over slow links after the fault, and must not hold up `node`.
/// Only the links to the returning node are busy. If that is the hub, all nodes depend on them.
fn is_bystander_of_catch_up(plan: &Plan, effect: &FaultEffect, node: usize) -> bool {
    let hub = 0;
    let returning = effect.victim(plan.nodes);
    plan.bandwidth.is_some() && returning.is_some_and(|other| other != hub && other != node)
}

/// Whether a node must serve clients during a fault: it can reach a voter that can reach a
/// majority, all over two-way links. Without a replicated log, every running node must serve.
fn must_be_served(plan: &Plan, effect: &FaultEffect, node: usize) -> bool {
    let is_connected = |a: usize, b: usize| match effect {
        FaultEffect::Partition(_, cut) => !cut.contains(&(a, b)) && !cut.contains(&(b, a)),
        FaultEffect::Pause(paused) => a != *paused && b != *paused,
        FaultEffect::Kill(kill) => !kill.nodes.contains(&a) && !kill.nodes.contains(&b),
    };
    if !plan.has_replicated_log() {
        return is_connected(node, node);
    }
    let voters = plan.nodes.min(MAX_VOTERS);
    if voters == 2 && !plan.has_journals() {
        // The first voter is a majority, but a write needs a second copy.
        return is_connected(0, 1);
    }
    (0..voters).any(|voter| {
        is_connected(node, voter) && is_majority(voters, |&other| is_connected(voter, other))
    })
}

#[cfg(test)]
mod tests {
    use hubcast::workload_name::Name;

    use super::*;

    #[test]
    fn waiting_for_a_batch_is_not_mistaken_for_a_detour() {
        let mut plan = Plan::default();
        plan.config.workload = Name::LinKv;
        plan.network.latency = Duration::from_millis(100);
        plan.network.latency_dist = Distribution::Constant;
        let measure = |millis: [u64; 4]| Latencies::new(millis.map(Duration::from_millis).into());
        let before = measure([200; 4]).unwrap();

        let shows_detour = |millis| measure(millis).unwrap().shows_detour(&before, &plan);
        assert!(!shows_detour([200, 390, 390, 390]));
        assert!(shows_detour([400; 4]));
    }

    #[test]
    fn a_node_must_serve_if_it_reaches_a_voter_with_a_majority() {
        let mut plan = Plan {
            nodes: 7,
            ..Plan::default()
        };
        plan.config.workload = Name::LinKv;
        let served = |links: &[(usize, usize)]| -> Vec<usize> {
            let cut = (0..7)
                .flat_map(|a| (0..7).map(move |b| (a, b)))
                .filter(|&(a, b)| a != b && !links.contains(&(a.min(b), a.max(b))));
            let effect = FaultEffect::Partition("", cut.collect());
            (0..7)
                .filter(|&node| must_be_served(&plan, &effect, node))
                .collect()
        };
        assert_eq!(served(&[(0, 1), (1, 2), (1, 5), (2, 6)]), [0, 1, 2, 5]);
        assert_eq!(served(&[(0, 1), (1, 5), (1, 6), (2, 3)]), []);
    }
}
