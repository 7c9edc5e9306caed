//! Cost checks: how much a node stores, and how much it sends during a split and to catch up.
//!
//! The state size is computed from the requests, because the nodes' own accounting is under test.

use std::collections::BTreeMap;
use std::time::Duration;

use hubcast::limits::Limit;
use hubcast::node::AnyNode;
use hubcast::time::Instant;
use hubcast::workload::lin_kv::LinKv;
use hubcast::workload::list_append::TxnListAppend;
use hubcast::workload::log::Log;
use hubcast::workload::txn::Txn;
use hubcast::workload::{Name, Workload};

use super::Run;
use super::traffic::{KEY_FILLER, VALUE_FILLER};
use crate::sim::nodes::cluster::downcast;
use crate::torture::plan::{Call, Fault, REQUEST_BYTES, Stream};
use crate::torture::statistics::Counter;

/// How many copies of the state a node may hold: a snapshot, a log up to twice that size, and the
/// messages `kafka` stores separately.
const STATE_COPIES: usize = 4;

/// Additional allowance, in multiples of the largest byte limit: compaction slack, cached replies,
/// and waiting, pending and uncommitted commands.
const BUFFERS: usize = 5;

/// The maximum journal size as a multiple of its last snapshot: the compaction threshold, plus one
/// for the turn that crosses it.
const JOURNAL_FACTOR: usize = 5;

/// How many digests a link may carry in each direction while a node catches up.
const MAX_DIGESTS: usize = 5;

/// A split has to last this long for the search to outweigh the failover.
const LONG_SPLIT: Duration = Duration::from_secs(60);

/// How many messages a second may run into a clean split, for each node. One is the node's own
/// search. The rest are the probes between it and its parent, and those of a group's first node.
const SPLIT_RATE_PER_NODE: f64 = 2.0;

/// The same for each hub, for its round-robin probes.
const SPLIT_RATE_PER_HUB: f64 = 4.0;

/// Bytes of bulk data sent over a link since the fault ended.
#[derive(Clone, Copy, Debug, Default)]
struct BulkBytes {
    values: usize,
    keys: usize,
}

/// Catch-up traffic, by source and destination.
#[derive(Debug, Default)]
pub struct CatchUp(BTreeMap<(usize, usize), BulkBytes>);

/// The size of a node's longest queue to a suspect neighbour, in bytes.
fn longest_queue<W: Workload>(node: &dyn AnyNode) -> usize {
    downcast::<W>(node)
        .links()
        .map(|(_, link)| link)
        .filter(|link| link.is_suspect())
        .map(|link| link.queue_weight())
        .max()
        .unwrap_or(0)
}

impl Run<'_> {
    /// Checks that a long, clean split in two, which began at `since`, has cost messages in
    /// proportion to the nodes, not to the pairs of nodes.
    pub(super) fn check_split_cost(&mut self, since: Instant) -> Result<(), String> {
        let dropped = self.dropped_at.drain(..).filter(|at| *at >= since).count();
        let length = self.cluster.now() - since;
        // Random drops cause failovers of their own, and voters have other reasons to retry.
        let is_comparable = self.plan.network.loss == 0.0 && !self.plan.has_replicated_log();
        // Past this limit, members take their group for smaller than it is, and probe for it.
        let is_scope_exact = self.limits.times_reached(Limit::UnreachedRanges) == 0;
        if length < LONG_SPLIT || !is_comparable || !is_scope_exact || !self.is_split_in_two() {
            return Ok(());
        }

        // The side without the root has a backup hub.
        let hubs = self.plan.hubs() + 1;
        let rate = SPLIT_RATE_PER_NODE * self.plan.nodes as f64 + SPLIT_RATE_PER_HUB * hubs as f64;
        let bound = (rate * length.as_secs_f64()) as usize;
        self.statistics[Counter::SplitsChecked] += 1;
        if dropped > bound {
            return Err(format!(
                "{dropped} messages have run into the split since {since} s; {bound} are allowed"
            ));
        }
        Ok(())
    }

    /// Whether there are two sides, and exactly the links between them are cut.
    fn is_split_in_two(&self) -> bool {
        let nodes = 0..self.plan.nodes;
        let is_far: Vec<bool> = nodes
            .clone()
            .map(|node| self.network.is_cut(0, node))
            .collect();
        is_far.contains(&true)
            && nodes.clone().all(|a| {
                nodes
                    .clone()
                    .all(|b| self.network.is_cut(a, b) == (is_far[a] != is_far[b]))
            })
    }

    /// Returns an upper bound on the state built so far, and the size of the largest request.
    fn measure_requests(&self) -> (usize, usize) {
        let is_overwritten = matches!(self.plan.config.workload, Name::LinKv | Name::Txn);
        let (mut state, mut largest) = (self.plan.requests.len() * REQUEST_BYTES, 0);
        let mut hot = 0;
        for exchange in &self.traffic.exchanges {
            let bytes = exchange.call.bytes() + REQUEST_BYTES;
            largest = largest.max(bytes);
            match exchange.call {
                Call::Read => {}
                Call::Write(_) if is_overwritten => hot = hot.max(bytes),
                _ => state += bytes,
            }
        }
        (state + hot, largest)
    }

    /// Checks that a node's queues, log, journal and output are bounded by the state and the
    /// limits, however many requests there have been.
    pub(super) fn check_sizes(&mut self, index: usize) -> Result<(), String> {
        let (state, request) = self.measure_requests();
        // The item that crosses a limit is still accepted.
        let bound = STATE_COPIES * state + BUFFERS * (self.plan.largest_byte_limit() + request);
        let node = &*self.cluster.nodes()[index];
        // A queue holds all recent load until its link has noticed the fault.
        let (plan, now) = (self.plan, self.cluster.now());
        let is_fault_detected = plan
            .faults
            .iter()
            .any(|fault| fault.start + plan.settle_time() <= now && now <= fault.end);
        let queue = match self.plan.config.workload {
            _ if !is_fault_detected => 0,
            Name::Kafka => longest_queue::<Log>(node),
            Name::LinKv => longest_queue::<LinKv>(node),
            Name::TxnListAppend => longest_queue::<TxnListAppend>(node),
            Name::Txn => longest_queue::<Txn>(node),
            _ => 0,
        };
        let log = node.short_form().map(|record| record.len()).sum();
        let journal = self.cluster.journal_length(index);
        // For other workloads, the driver can drain replies after each request.
        let is_service = matches!(self.plan.config.workload, Name::LinKv | Name::TxnListAppend);
        let output = usize::from(is_service) * self.cluster.largest_output(index);
        self.statistics[Counter::SizesChecked] += 1;
        for (what, bytes, bound) in [
            ("queue for a suspect neighbour", queue, bound),
            ("log with its snapshot", log, bound),
            ("journal", journal, bound * JOURNAL_FACTOR),
            ("output of one turn", output, bound),
        ] {
            if bytes > bound {
                return Err(format!(
                    "n{index}'s {what} has {bytes} bytes; a state of {state} bytes allows {bound}"
                ));
            }
        }
        Ok(())
    }

    /// Counts the bulk data in a message after the fault, and checks that no link carries more than
    /// 1.5 times what the returning node was missing, plus some digests.
    pub(super) fn check_catch_up(
        &mut self,
        src: usize,
        dest: usize,
        line: &[u8],
    ) -> Result<(), String> {
        let plan = self.plan;
        let bulk = plan.streams.iter().find(|stream| stream.call.is_bulk());
        let (Some(bulk), Some(fault)) = (bulk, plan.faults.first()) else {
            return Ok(());
        };
        if self.cluster.now() < fault.end {
            return Ok(());
        }

        let values = line.iter().filter(|&&byte| byte == VALUE_FILLER).count();
        let keys = line.iter().filter(|&&byte| byte == KEY_FILLER).count();
        self.statistics[Counter::CatchUpBytes] += (values + keys) as u64;

        let state = plan.bulk_bytes();
        let missing = if self.needs_bulk_transfer(bulk, fault) {
            state
        } else {
            0
        };
        // A `kafka` voter gets each message as a command, and again with its offset.
        let is_kafka = plan.config.workload == Name::Kafka;
        let copies = if is_kafka { 2 } else { 1 };

        let carried = self.catch_up.0.entry((src, dest)).or_default();
        carried.values += values;
        carried.keys += keys;
        for (what, bytes, bound) in [
            ("values", carried.values, missing * copies * 3 / 2),
            ("keys", carried.keys, missing * 3 / 2 + state * MAX_DIGESTS),
        ] {
            if bytes > bound {
                return Err(format!(
                    "n{src} has sent n{dest} {bytes} bytes of {what} since the fault ended; \
                     {missing} of {state} bytes were missing, which allows {bound}"
                ));
            }
        }
        Ok(())
    }

    /// Whether the node that returns from `fault` may have to be sent all that `bulk` wrote.
    ///
    /// A snapshot, or the reply to a register hash, contains the whole state no matter how little
    /// is missing. Only `kafka` digests say what a node already has.
    fn needs_bulk_transfer(&self, bulk: &Stream, fault: &Fault) -> bool {
        let has_lost_state = fault
            .kill()
            .is_some_and(|kill| kill.is_journal_lost || !self.plan.has_journals());
        let has_missed_writes = bulk.start >= fault.start;
        let has_exact_digests = self.plan.config.workload == Name::Kafka
            && self.limits.times_reached(Limit::DigestBytes) == 0;
        has_lost_state || has_missed_writes || !has_exact_digests
    }
}
