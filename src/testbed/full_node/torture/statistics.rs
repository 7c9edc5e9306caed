//! Run statistics for the report.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::{Index, IndexMut};

use hubcast::limits::Limit;

/// Defines the counters. Each line gives a variant name and its label in the report.
macro_rules! counters {
    ($($name:ident $text:literal)*) => {
        /// The counted events, in report order.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Counter {
            $(#[doc = $text] $name,)*
        }

        /// Each counter's label in the report.
        const LABELS: &[&str] = &[$($text),*];
    };
}

counters! {
    Requests "client requests"
    Messages "messages between nodes"
    Parts "fragments of long messages between voters"
    Lost "messages dropped at random"
    Duplicated "messages duplicated"
    Reordered "messages delayed for reordering"
    Partitioned "messages dropped by partitions"
    Partitions "partitions"
    Pauses "pauses"
    Components "connected components that converged"
    GossipRuns "runs without the replicated log"
    RunsWithComponents "of those in which components had to converge"
    SplitsChecked "long splits whose messages were counted"
    CutUploads "links cut during a large transfer, and bypassed in time"
    Survivors "clusters that converged despite dead nodes"
    RunsWithStalls "runs with stalls"
    RunsWithJvmDelays "runs with JVM-like delays"
    RunsWithBandwidth "runs with a bandwidth"
    RunsWithSmallLimits "runs with small limits"
    RunsWithChangingLinks "runs in which the links changed during a long fault"
    SteadyRuns "runs with steady load"
    HealthyRequests "requests that a healthy cluster had to serve"
    RequestsInFaults "requests that had to be served during a fault"
    RequestsInCatchUps "requests that had to be served while another node caught up"
    LatenciesCompared "latencies compared before and after a fault"
    CatchUpBytes "bytes of large states sent to catch up"
    SizesChecked "checks of a node's queues, log, journal and output"
    RestartsWithoutJournal "restarts without a journal"
    RestartsWithJournal "restarts with a journal"
    OldCopies "journals replaced by older copies"
    StaleJournals "journals replaced by those of an earlier cluster"
    JournalsSetAside "journals set aside for the majority's cluster"
    DiscardedLogs "logs discarded with committed entries"
    Conflicts "nodes that stopped serving because of another cluster"
    ResolvedConflicts "conflicts without a majority, resolved by an operator"
    ReplacedDisks "disks replaced during faults"
    Resizes "changes of the node list"
    BlockedShrinks "shrinks blocked by a lost disk, and undone by an operator"
    RollingRestarts "restarts with no state while all other nodes were idle"
    ClocksSetBack "clocks set back"
    RaisedEpochs "epochs raised because a neighbour had seen a later one"
    // Only crashes that may have cost the node new items.
    CrashesInWrite "crashes in the middle of a write"
    DamagedJournals "damaged journal tails truncated"
    DiskErrors "disk errors"
    ForcedCompactions "journal compactions forced at random"
    SkippedCompactions "journals not compacted because the disk was full"
    LostValues "values lost with the only node that had them"
    Retransmissions "retransmissions"
    Steps "steps, each followed by a check"
}

/// Event counts for one or more passing runs.
#[derive(Clone, Debug, PartialEq)]
pub struct Statistics {
    counts: [u64; LABELS.len()],
    /// How many times each node limit was hit.
    pub limits: BTreeMap<Limit, u64>,
    /// The slowest recovery after the network healed, as a fraction of its time limit.
    pub recovery: f64,
}

impl Default for Statistics {
    fn default() -> Statistics {
        Statistics {
            counts: [0; LABELS.len()],
            limits: BTreeMap::new(),
            recovery: 0.0,
        }
    }
}

impl Index<Counter> for Statistics {
    type Output = u64;

    fn index(&self, counter: Counter) -> &u64 {
        &self.counts[counter as usize]
    }
}

impl IndexMut<Counter> for Statistics {
    fn index_mut(&mut self, counter: Counter) -> &mut u64 {
        &mut self.counts[counter as usize]
    }
}

impl Statistics {
    /// Adds another run's counts.
    pub fn add(&mut self, other: &Statistics) {
        for (count, extra) in self.counts.iter_mut().zip(other.counts) {
            *count += extra;
        }
        for (&limit, extra) in &other.limits {
            *self.limits.entry(limit).or_default() += extra;
        }
        self.recovery = self.recovery.max(other.recovery);
    }
}

impl fmt::Display for Statistics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (count, text) in self.counts.iter().zip(LABELS) {
            writeln!(f, "{count:>12} {text}")?;
        }
        for (limit, count) in &self.limits {
            writeln!(f, "{count:>12} times at the limit {limit:?}")?;
        }
        let percent = self.recovery * 100.0;
        writeln!(
            f,
            "the slowest recovery took {percent:.0}% of its time limit"
        )
    }
}
