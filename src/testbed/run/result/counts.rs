//! The counts and measurements of a run.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::nodes::stalls::Stall;
use crate::workloads::{Problems, Role};
use crate::world::nemesis::Tool;
use hubcast::time::Instant;

/// The numbers of messages between servers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ServerMessages {
    /// All messages, with the lost ones.
    pub total: u64,
    /// Messages with values.
    pub delta: u64,
    /// Messages with an ack and no values.
    pub ack: u64,
    /// Messages with a digest.
    pub sync: u64,
    /// Deltas without new values: the sender has sent all of them to this neighbour before.
    pub retransmitted: u64,
    /// Messages that were lost, or dropped by a fault.
    pub dropped: u64,
    /// Messages that were delivered twice.
    pub duplicated: u64,
}

/// The results of all operations of one kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Outcomes {
    /// Successful operations.
    pub ok: u64,
    /// Operations that certainly had no effect: the answer was a definite error, or there was no
    /// answer to a mere read.
    pub failed: u64,
    /// Operations that may or may not have happened: there was no answer in time, an indefinite
    /// error, or an answer that the client could not use.
    pub indeterminate: u64,
}

impl Outcomes {
    /// The number of all operations.
    pub fn all(&self) -> u64 {
        self.ok + self.failed + self.indeterminate
    }
}

/// The counts and latencies of the operations of one kind.
#[derive(Clone, Debug, Default)]
pub struct KindCounts {
    /// The kind's name.
    pub name: &'static str,
    /// The meaning of such an operation for the verdict.
    pub role: Role,
    /// How many operations began.
    pub begun: u64,
    /// Their results.
    pub outcomes: Outcomes,
    /// How many of the successful ones sent no request. Maelstrom counts them, but they show nothing
    /// about the node.
    pub local: u64,
    /// The first reply that Maelstrom refuses, with the reason.
    pub refused: Option<String>,
    /// The first reply that its client could not match with its request, with the reason.
    pub unmatched: Option<String>,
    /// The first answer that was an error.
    pub error: Option<String>,
    /// The latency of each successful operation.
    pub latency: Vec<Duration>,
    /// How long a client waits for an answer.
    pub timeout: Duration,
}

impl KindCounts {
    /// The results of the operations that a node saw.
    pub fn sent(&self) -> Outcomes {
        Outcomes {
            ok: self.outcomes.ok - self.local,
            ..self.outcomes
        }
    }

    /// The latencies of the successful operations, ascending.
    pub fn sorted_latency(&self) -> Vec<Duration> {
        let mut sorted = self.latency.clone();
        sorted.sort_unstable();
        sorted
    }

    /// The reason why no such operation succeeded. If there are several, this is the one that is
    /// the easiest to fix.
    pub fn cause(&self) -> String {
        let causes = [&self.refused, &self.unmatched, &self.error];
        let timeout = || format!("no reply came within {} s", self.timeout.as_secs_f64());
        let cause = causes.into_iter().flatten().next();
        cause.cloned().unwrap_or_else(timeout)
    }
}

/// A fault of a run, with its measurements.
#[derive(Clone, Debug, PartialEq)]
pub struct Fault {
    /// The type of the fault.
    pub tool: Tool,
    /// The name of its kind.
    pub kind: &'static str,
    /// The nodes that were killed or paused.
    pub nodes: Vec<usize>,
    /// When it began.
    pub start: Instant,
    /// When the partition was healed, or the nodes were started or resumed.
    pub end: Option<Instant>,
    /// The time from the end until reads from every node had shown every value that was accepted
    /// before the end; `None` if that did not happen.
    pub recovery: Option<Duration>,
    /// Whether the recovery was not measured because of another fault, which began before it or was
    /// not over.
    pub was_interrupted: bool,
    /// How many values were accepted during the fault, without those that do not
    /// [count](crate::run::spread). The field in `results.json` is `given`.
    pub accepted: usize,
    /// For each of these values that reached its whole component, the time that this took,
    /// ascending.
    pub spread_times: Vec<Duration>,
    /// Whether the recovery was not measured because no answer of this workload can show it.
    pub is_unobservable: bool,
}

/// The counts and measurements of a run.
#[derive(Clone, Debug, Default)]
pub struct Counts {
    /// How many client operations began, the final requests included.
    pub ops: u64,
    /// Operations without an answer in time.
    pub timeouts: u64,
    /// When each final request that timed out began and ended.
    pub final_timeouts: Vec<[Instant; 2]>,
    /// The operations by kind, in the load's order.
    pub kinds: Vec<KindCounts>,
    /// Messages from and to the clients of the load, `init` and `topology` included.
    pub client_messages: u64,
    /// Messages between servers.
    pub server: ServerMessages,
    /// How many messages from and to other servers the busiest node had.
    pub busiest_node: u64,
    /// The counters of the nodes' links (`stats`), added up by name; empty if the nodes do not
    /// answer this request.
    pub links: BTreeMap<String, i64>,
    /// The faults, in the order of time.
    pub faults: Vec<Fault>,
    /// How many of the partitions [separated nodes](crate::world::nemesis::separates_nodes).
    pub separations: usize,
    /// The times in which the machine gave the run no processor.
    pub stalls: Vec<Stall>,
    /// When the last operation of the load began.
    pub last_op: Option<Instant>,
    /// When the last message between servers was sent.
    pub last_message: Option<Instant>,
    /// The nodes whose output Maelstrom would not have read to the end, with the reason: one
    /// sentence for each.
    pub unread_nodes: Vec<String>,
    /// The mistakes of the nodes.
    pub problems: Problems,
}

impl Counts {
    /// The kinds of operations that have this role.
    pub fn kinds_with(&self, role: Role) -> impl Iterator<Item = &KindCounts> {
        self.kinds.iter().filter(move |kind| kind.role == role)
    }

    /// Whether the load crashes clients on purpose. Each crash counts as an unsuccessful operation.
    pub fn has_crashes(&self) -> bool {
        self.kinds_with(Role::Optional).next().is_some()
    }
}
