//! Cost checks for steady runs: how much a node stores, and how much traffic it needs to catch up.
//!
//! The state size is computed from the requests, because the nodes' own accounting is under test.

use std::collections::BTreeMap;

use hubcast::limits::Limit;
use hubcast::node::AnyNode;
use hubcast::workload::lin_kv::LinKv;
use hubcast::workload::list_append::TxnListAppend;
use hubcast::workload::log::Log;
use hubcast::workload::txn::Txn;
use hubcast::workload::{Name, Workload};

use super::Run;
use super::traffic::{KEY_FILLER, VALUE_FILLER};
use crate::sim::nodes::cluster::downcast;
use crate::torture::plan::{Call, REQUEST_BYTES};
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
        let count = |filler| line.iter().filter(|&&byte| byte == filler).count();
        let carried = self.catch_up.0.entry((src, dest)).or_default();
        carried.values += count(VALUE_FILLER);
        carried.keys += count(KEY_FILLER);
        self.statistics[Counter::CatchUpBytes] += (count(VALUE_FILLER) + count(KEY_FILLER)) as u64;

        // A snapshot, or the reply to a register hash, contains the whole state no matter how
        // little is missing. Only `kafka` digests say what a node already has.
        let is_kafka = plan.config.workload == Name::Kafka;
        let has_lost_state = fault
            .kill()
            .is_some_and(|kill| kill.is_journal_lost || !plan.has_journals());
        let has_everything = is_kafka
            && !has_lost_state
            && bulk.start < fault.start
            && self.limits.times_reached(Limit::DigestBytes) == 0;
        let state = plan.bulk_bytes();
        let missing = if has_everything { 0 } else { state };
        // A `kafka` voter gets each message as a command, and again with its offset.
        let copies = 1 + usize::from(is_kafka);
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
}
