//! Cost checks: how much a node stores, and how much it sends during a split and to catch up.
//!
//! The state size is computed from the requests, because the nodes' own accounting is under test.
//!
//! In a split, a node that cannot reach its [hub](hubcast::tree) sends [probes](hubcast::link) to
//! other nodes, to find another route.

use std::collections::BTreeMap;
use std::time::Duration;

use hubcast::limits::Limit;
use hubcast::node::AnyNode;
use hubcast::time::Instant;
use hubcast::workload::Workload;
use hubcast::workload::lin_kv::LinKv;
use hubcast::workload::list_append::TxnListAppend;
use hubcast::workload::log::Log;
use hubcast::workload::txn::Txn;
use hubcast::workload_name::Name;

use super::Run;
use super::traffic::KEY_FILLER;
use crate::full_node::cluster::downcast;
use crate::full_node::torture::plan::{Call, Fault, REQUEST_BYTES, Stream, VALUE_FILLER};
use crate::full_node::torture::statistics::Counter;
use crate::full_node::torture::violation::{BulkData, Storage, Violation};

/// How many copies of the state a node may hold: a snapshot, a log up to twice that size, and the
/// messages `kafka` stores separately.
const STATE_COPIES: usize = 4;

/// Additional allowance, in multiples of the largest byte limit: compaction slack, cached replies,
/// and waiting, pending and uncommitted commands.
const BUFFERS: usize = 5;

/// The maximum journal size as a multiple of its last snapshot: the compaction threshold, plus one
/// for the turn that crosses it.
const JOURNAL_FACTOR: usize = 5;

/// How many [digests](hubcast::link) a link may carry in each direction while a node catches up.
/// Each may list every key.
const MAX_DIGESTS: usize = 5;

/// How many copies of a large value a node may be sent over slow links.
const MAX_COPIES: usize = 2;

/// A split has to last this long for the search to outweigh the failover.
const LONG_SPLIT: Duration = Duration::from_secs(60);

/// How many messages a second may run into a clean split, for each node. One is the node's own
/// search. The rest are the probes between it and its parent, and those of a group's first node.
const SPLIT_RATE_PER_NODE: f64 = 2.0;

/// The same for each hub, for its round-robin probes.
const SPLIT_RATE_PER_HUB: f64 = 4.0;

/// Bytes of bulk data: the long values and keys that make a steady run's state large.
#[derive(Clone, Copy, Debug, Default)]
struct BulkBytes {
    values: usize,
    keys: usize,
}

impl BulkBytes {
    /// Measures the bulk data in a message. It consists of filler characters that appear nowhere
    /// else.
    fn in_line(line: &[u8]) -> BulkBytes {
        let count = |filler: u8| line.iter().filter(|&&byte| byte == filler).count();
        BulkBytes {
            values: count(VALUE_FILLER),
            keys: count(KEY_FILLER),
        }
    }
}

/// The bulk data that has been sent since the fault ended, or in all if there is none.
#[derive(Debug, Default)]
pub struct CatchUp {
    /// By source and destination.
    carried: BTreeMap<(usize, usize), BulkBytes>,
}

impl CatchUp {
    /// Adds a message's bulk data to the total from `src` to `dest`, and returns that total.
    fn add(&mut self, src: usize, dest: usize, sent: BulkBytes) -> BulkBytes {
        let total = self.carried.entry((src, dest)).or_default();
        total.values += sent.values;
        total.keys += sent.keys;
        *total
    }

    /// The bytes of values that all nodes together have sent to `dest`.
    fn values_sent_to(&self, dest: usize) -> usize {
        let links = self.carried.iter().filter(|((_, to), _)| *to == dest);
        links.map(|(_, sent)| sent.values).sum()
    }
}

/// The size of a node's longest queue to a [suspect](hubcast::link) neighbour, in bytes. `None` if
/// it suspects nobody.
fn longest_queue<W: Workload>(node: &dyn AnyNode) -> Option<usize> {
    downcast::<W>(node)
        .links()
        .map(|(_, link)| link)
        .filter(|link| link.is_suspect())
        .map(|link| link.queue_weight())
        .max()
}

/// How many bytes a link may carry to deliver `bytes`: half as many again. That leaves room for
/// some retransmissions, but not for sending everything twice.
fn with_slack(bytes: usize) -> usize {
    bytes * 3 / 2
}

impl Run<'_> {
    /// If the network has been split for a long time, ever `since` that instant, checks how many
    /// messages the split has dropped. Their number must be in proportion to the nodes, not to the
    /// pairs of nodes. In any case, clears the record of dropped messages for the next check.
    pub(super) fn check_split_cost(&mut self, since: Instant) -> Result<(), Violation> {
        let dropped = self.dropped_at.iter().filter(|at| **at >= since).count();
        self.dropped_at.clear();

        let length = self.cluster.now() - since;
        // The bound does not allow for the extra messages that random drops or consensus cause.
        let has_extra_messages = self.plan.network.loss != 0.0 || self.plan.has_replicated_log();
        // Nodes tell each other which nodes they cannot reach. If that list has hit its size limit,
        // it also covers reachable nodes, which causes extra probes.
        let has_extra_probes = self.limits.times_reached(Limit::UnreachedRanges) != 0;
        if length < LONG_SPLIT || has_extra_messages || has_extra_probes || !self.is_split_in_two()
        {
            return Ok(());
        }

        // The side without the tree's root chooses one more hub. The rate is in messages a second.
        let hubs = self.plan.hubs() + 1;
        let rate = SPLIT_RATE_PER_NODE * self.plan.nodes as f64 + SPLIT_RATE_PER_HUB * hubs as f64;
        let bound = (rate * length.as_secs_f64()) as usize;

        self.statistics[Counter::SplitsChecked] += 1;
        if dropped > bound {
            return Err(Violation::CostlySplit {
                dropped,
                since,
                bound,
            });
        }
        Ok(())
    }

    /// Whether there are two sides, and exactly the links between them are cut.
    fn is_split_in_two(&self) -> bool {
        let nodes = self.plan.nodes;
        // The far side is the one without the first node.
        let is_far: Vec<bool> = (0..nodes)
            .map(|node| self.network.is_cut(0, node))
            .collect();

        let mut directions = (0..nodes).flat_map(|src| (0..nodes).map(move |dest| (src, dest)));
        is_far.contains(&true)
            && directions.all(|(src, dest)| {
                let crosses_sides = is_far[src] != is_far[dest];
                self.network.is_cut(src, dest) == crosses_sides
            })
    }

    /// An upper bound on the state that the requests so far have built, in bytes.
    fn measure_state(&self) -> usize {
        // All of a stream's writes go to one key. A register keeps only one of them.
        let is_overwritten = self.plan.traits().has_registers;
        let mut register_bytes = 0;
        let mut accumulated_bytes = self.plan.requests.len() * REQUEST_BYTES;

        for exchange in &self.traffic.exchanges {
            let bytes = exchange.call.bytes() + REQUEST_BYTES;
            match exchange.call {
                Call::Read => {}
                Call::Write(_) if is_overwritten => register_bytes = register_bytes.max(bytes),
                _ => accumulated_bytes += bytes,
            }
        }
        accumulated_bytes + register_bytes
    }

    /// Checks that a node's memory and disk use grow only with its state, not with the number of
    /// requests. The bound allows for a few copies of the state, and a few full buffers.
    ///
    /// Four sizes are checked, where they apply: the longest queue to a suspect neighbour, the log
    /// with its snapshot, the journal file, and the most output written at once.
    pub(super) fn check_sizes(&mut self, index: usize) -> Result<(), Violation> {
        let state_bytes = self.measure_state();
        let sizes = self.traffic.exchanges.iter().map(|it| it.call.bytes());
        let largest_bytes = sizes.max().map_or(0, |bytes| bytes + REQUEST_BYTES);
        // A buffer still accepts the request that takes it over its configured limit.
        let buffer_bytes = self.plan.largest_byte_limit() + largest_bytes;
        let memory_bound = STATE_COPIES * state_bytes + BUFFERS * buffer_bytes;

        self.statistics[Counter::SizesChecked] += 1;
        // A journal may be larger, because it grows to a multiple of its snapshot until compacted.
        for (storage, bound) in [
            (Storage::SuspectQueue, memory_bound),
            (Storage::Log, memory_bound),
            (Storage::Journal, memory_bound * JOURNAL_FACTOR),
            (Storage::TurnOutput, memory_bound),
        ] {
            if let Some(bytes) = self.measure_storage(index, storage)
                && bytes > bound
            {
                return Err(Violation::StorageTooLarge {
                    node: index,
                    storage,
                    bytes,
                    state_bytes,
                    bound,
                });
            }
        }
        Ok(())
    }

    /// The size of a node's `storage` in bytes, or `None` if there is nothing to check.
    fn measure_storage(&self, index: usize, storage: Storage) -> Option<usize> {
        let node = self.cluster.nodes()[index].as_ref();
        match storage {
            Storage::SuspectQueue => self.measure_suspect_queue(node),
            Storage::Log => Some(node.snapshot().map(|record| record.len()).sum()),
            Storage::Journal => Some(self.cluster.journal_length(index)),
            Storage::TurnOutput => {
                // For other workloads, the driver can drain replies after each request.
                let is_service = self.plan.traits().is_service;
                is_service.then(|| self.cluster.largest_output(index))
            }
        }
    }

    /// The size of a node's longest queue to a suspect neighbour, in bytes, if it has to be bounded
    /// by now. A queue holds all recent load until its link has noticed the fault.
    fn measure_suspect_queue(&self, node: &dyn AnyNode) -> Option<usize> {
        let now = self.cluster.now();
        let is_noticed =
            |fault: &Fault| fault.start + self.plan.settle_time() <= now && now <= fault.end;
        if !self.plan.faults.iter().any(is_noticed) {
            return None;
        }

        match self.plan.config.workload {
            Name::Kafka => longest_queue::<Log>(node),
            Name::LinKv => longest_queue::<LinKv>(node),
            Name::TxnListAppend => longest_queue::<TxnListAppend>(node),
            Name::Txn => longest_queue::<Txn>(node),
            Name::Broadcast | Name::GSet | Name::GCounter | Name::PnCounter => None,
            Name::Echo | Name::UniqueIds => None,
        }
    }

    /// Checks that slow links do not multiply the plan's large value, which `line` may carry.
    pub(super) fn check_copies(
        &mut self,
        src: usize,
        dest: usize,
        line: &[u8],
    ) -> Result<(), Violation> {
        let is_healthy = self.plan.faults.is_empty();
        let Some(bytes) = self.plan.large_value_bytes.filter(|_| is_healthy) else {
            return Ok(());
        };

        self.catch_up.add(src, dest, BulkBytes::in_line(line));
        let copies = self.catch_up.values_sent_to(dest) / bytes;
        if copies > MAX_COPIES {
            return Err(Violation::TooManyCopies { dest, copies });
        }
        Ok(())
    }

    /// Checks that a node which returns from a fault is not sent the same data again and again.
    ///
    /// Once the fault has ended, this adds the [bulk data](BulkBytes) in the message `line` to the
    /// total from `src` to `dest`, and fails if that total exceeds a bound.
    pub(super) fn check_catch_up(
        &mut self,
        src: usize,
        dest: usize,
        line: &[u8],
    ) -> Result<(), Violation> {
        // A run with bulk data has at most one fault.
        let plan = self.plan;
        let bulk = plan.streams.iter().find(|stream| stream.call.is_bulk());
        let (Some(bulk), Some(fault)) = (bulk, plan.faults.first()) else {
            return Ok(());
        };
        if self.cluster.now() < fault.end {
            return Ok(());
        }

        let sent = BulkBytes::in_line(line);
        self.statistics[Counter::CatchUpBytes] += (sent.values + sent.keys) as u64;
        let carried = self.catch_up.add(src, dest, sent);

        // Allow for a transfer of the whole state, unless the returning node has kept all of the
        // bulk data and can tell its neighbours so.
        let state_bytes = plan.bulk_bytes();
        let transfer_bytes = if self.needs_bulk_transfer(bulk, fault) {
            state_bytes
        } else {
            0
        };
        // In `kafka`, a node may get a value twice: in the replicated log, and with its offset.
        let copies = if plan.traits().has_local_messages {
            2
        } else {
            1
        };
        let value_bound = with_slack(transfer_bytes * copies);
        // Keys also travel in digests, each of which may list every key.
        let key_bound = with_slack(transfer_bytes) + state_bytes * MAX_DIGESTS;

        for (data, bytes, bound) in [
            (BulkData::Values, carried.values, value_bound),
            (BulkData::Keys, carried.keys, key_bound),
        ] {
            if bytes > bound {
                return Err(Violation::CostlyCatchUp {
                    src,
                    dest,
                    data,
                    bytes,
                    transfer_bytes,
                    state_bytes,
                    bound,
                });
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
        let has_exact_digests = self.plan.traits().has_key_digests
            && self.limits.times_reached(Limit::DigestBytes) == 0;
        has_lost_state || has_missed_writes || !has_exact_digests
    }
}
