//! Progress checks for steady runs: which nodes must serve, and how fast.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use hubcast::consensus::MAX_VOTERS;
use hubcast::time::Instant;
use hubcast::workload::Name;

use super::traffic::Exchange;
use crate::sim::world::network::Distribution;
use crate::torture::plan::{CLIENT_TIMEOUT, Call, Fault, FaultEffect, Plan, is_majority};
use crate::torture::statistics::{Counter, Statistics};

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

impl Progress<'_> {
    /// Runs all checks that apply to the plan, and counts them.
    pub fn check(&self, statistics: &mut Statistics) -> Result<(), String> {
        let plan = self.plan;
        self.check_errors_are_timely()?;
        if !plan.is_within_limits() {
            return Ok(());
        }
        self.check_elections()?;
        if !plan.can_reply_in_time() {
            return Ok(());
        }
        let fault = plan.faults.first();
        let before = plan.warm_up_end()..fault.map_or(plan.heal, |fault| fault.start);
        for node in 0..plan.nodes {
            statistics[Counter::HealthyRequests] += self.check_healthy(node, &before)?;
        }
        let Some(fault) = fault else {
            return Ok(());
        };
        let during = fault.start + plan.settle_time()..fault.end;
        let after = fault.end + plan.settle_time()..plan.heal;
        for node in 0..plan.nodes {
            if must_be_served(plan, &fault.effect, node) {
                let when = "while it was connected to a voter with a majority";
                statistics[Counter::RequestsInFaults] += self.check_served(node, &during, when)?;
            }
            // Only links to the returning node are busy, unless that node is the hub.
            let returning = plan.bandwidth.and(fault.effect.victim(plan.nodes));
            if returning.is_some_and(|returning| ![0, node].contains(&returning)) {
                let (period, when) = (fault.end..after.start, "while another node caught up");
                statistics[Counter::RequestsInCatchUps] +=
                    self.check_served(node, &period, when)?;
            }
            statistics[Counter::HealthyRequests] += self.check_healthy(node, &after)?;
            statistics[Counter::LatenciesCompared] += self.check_latency(node, &before, &after)?;
        }
        Ok(())
    }

    /// Checks that a healthy cluster keeps its leader, even on a network too slow for any client.
    /// Leadership may still be handed back once.
    fn check_elections(&self) -> Result<(), String> {
        let plan = self.plan;
        let settled = plan
            .faults
            .first()
            .map(|fault| fault.end)
            .unwrap_or(plan.warm_up_end())
            + plan.settle_time();
        match self.terms.values().filter(|&&time| time >= settled).count() {
            0 | 1 => Ok(()),
            count => Err(format!(
                "a healthy cluster has held {count} elections since {settled} s"
            )),
        }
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

    /// Checks that a healthy cluster serves every request, nearly all within the response time.
    /// Returns the number of requests.
    fn check_healthy(&self, node: usize, period: &Range<Instant>) -> Result<u64, String> {
        let writes = self.writes(node, period);
        if let Some(failed) = writes.iter().find(|write| write.latency().is_none()) {
            let outcome = match failed.reply {
                Some((_, Some(code))) => format!("error {code}"),
                _ => "no reply".into(),
            };
            return Err(format!(
                "in a healthy cluster, a write to n{node} at {} s got {outcome}",
                failed.sent
            ));
        }
        let limit = self.plan.response_time();
        let slow = writes.iter().filter(|write| write.latency() > Some(limit));
        let (slow, all) = (slow.count(), writes.len());
        if slow > all.div_ceil(TOLERANCE) {
            return Err(format!(
                "in a healthy cluster, {slow} of {all} writes to n{node} from {} s on took over \
                 {limit:?}",
                period.start
            ));
        }
        Ok(all as u64)
    }

    /// Checks that nearly all requests succeed before their clients give up. Returns the request
    /// count.
    fn check_served(
        &self,
        node: usize,
        period: &Range<Instant>,
        when: &str,
    ) -> Result<u64, String> {
        let writes = self.writes(node, period);
        let failed = writes.iter().filter(|write| write.latency().is_none());
        let (failed, all) = (failed.count(), writes.len());
        if failed > all.div_ceil(TOLERANCE) {
            return Err(format!(
                "{failed} of {all} writes to n{node} failed from {} s to {} s, {when}",
                period.start, period.end
            ));
        }
        Ok(all as u64)
    }

    /// Checks that median latency after a fault is at most 1.5 times what it was before; a detour
    /// through another voter would double it. Writes may also wait up to a round trip for the
    /// previous batch, if the fastest tenth show that there is no detour. Returns the number of
    /// comparisons, 0 if latency varies.
    fn check_latency(
        &self,
        node: usize,
        before: &Range<Instant>,
        after: &Range<Instant>,
    ) -> Result<u64, String> {
        let plan = self.plan;
        if plan.network.latency_dist != Distribution::Constant || plan.bandwidth.is_some() {
            return Ok(0);
        }
        let quantile = |period, divisor: usize| {
            let mut latencies: Vec<Duration> = self
                .writes(node, period)
                .into_iter()
                .filter_map(Exchange::latency)
                .collect();
            latencies.sort();
            latencies.get(latencies.len() / divisor).copied()
        };
        let fastest = quantile(after, TOLERANCE);
        let (Some(before), Some(after)) = (quantile(before, 2), quantile(after, 2)) else {
            return Ok(0);
        };
        let limit = before * 3 / 2 + LATENCY_SLACK + plan.batching_time();
        if fastest > Some(limit) || after > limit + plan.max_latency() * 2 {
            return Err(format!(
                "writes to n{node} took {before:?} before the fault, and still {after:?} long \
                 after it"
            ));
        }
        Ok(1)
    }

    /// Checks that no error reaches a client after its timeout, which would make Maelstrom stop
    /// reading the node. Maelstrom may delay a request by one latency before the node sees it.
    ///
    /// A node can only allow for that once it has measured the network, and paused nodes are
    /// exempt.
    fn check_errors_are_timely(&self) -> Result<(), String> {
        let plan = self.plan;
        if !matches!(plan.config.workload, Name::Kafka | Name::TxnListAppend) || plan.nodes == 1 {
            return Ok(());
        }
        let is_excused = |exchange: &Exchange, fault: &Fault| {
            !matches!(fault.effect, FaultEffect::Partition(..))
                && fault.effect.victim(plan.nodes) == Some(exchange.node)
                && exchange.sent + CLIENT_TIMEOUT > fault.start
                && exchange.sent < fault.end + plan.settle_time()
        };
        for exchange in self.exchanges {
            if let Some((time, Some(code))) = exchange.reply
                && time + plan.network.latency > CLIENT_TIMEOUT
                && exchange.sent >= plan.warm_up_end()
                && !plan.faults.iter().any(|fault| is_excused(exchange, fault))
            {
                return Err(format!(
                    "n{} sent error {code} after {time:?} for a request from {} s, too late for \
                     its client",
                    exchange.node, exchange.sent
                ));
            }
        }
        Ok(())
    }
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
    (0..voters).any(|voter| {
        is_connected(node, voter) && is_majority(voters, |&other| is_connected(voter, other))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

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
