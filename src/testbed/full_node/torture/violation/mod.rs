//! The ways in which a torture run can fail.
//!
//! Nodes are given by their index. Log entries and pieces of a state are given as their JSON text,
//! because their types depend on the workload.

use std::ops::Range;
use std::time::Duration;

use hubcast::cluster::ClusterId;
use hubcast::event::Event;
use hubcast::json::JsonError;
use hubcast::time::Instant;

use crate::workloads::Kind;

mod display;

/// Why a run failed.
#[derive(Clone, Debug, PartialEq)]
pub enum RunError {
    /// A check failed at this virtual time.
    Violated { time: Instant, violation: Violation },
    /// This happened in a repeat whose fault lasted longer than the plan says.
    WithLongerFault(Box<RunError>),
    /// A node or the test itself panicked. The panic's message has gone to stderr.
    Panicked,
}

/// A promise that the nodes have broken. Each variant's comment states the promise.
#[derive(Clone, Debug, PartialEq)]
pub enum Violation {
    // Recovery from the faults.
    /// The nodes converge within a time limit once the faults are over.
    NotConverged {
        limit: Duration,
        shortfall: Shortfall,
    },
    /// The nodes keep working until they have converged.
    QuietTooEarly(Shortfall),
    /// The nodes go quiet soon after they have converged.
    NotQuiet { due: Instant, timers: Vec<Timer> },
    /// Messages eventually stop triggering other messages.
    MessageStorm { steps: u64 },
    /// A link keeps a timer running for as long as it has unacknowledged items.
    UnackedWithoutTimer { node: usize, peer: String },
    /// Nodes that stay connected for long enough converge, even during a fault.
    ComponentDiverged {
        component: Vec<usize>,
        since: Instant,
        item_counts: Vec<u64>,
    },
    /// Small values soon get round a link that is cut during a large transfer.
    SlowDetour {
        node: usize,
        value: i64,
        cut_at: Instant,
    },

    // A node's turn.
    /// A node exits only because of an injected fault.
    UnexpectedExit { node: usize },
    /// A node handles all its due timers in a turn. Otherwise its driver would spin.
    TimerNotInFuture { node: usize, timer: Instant },
    /// Nodes send nothing that another node rejects, and accept the clients' valid requests.
    MessageRejected { node: usize, event: Event },
    /// A node has links only to other nodes.
    UnknownNeighbour,
    /// A link acknowledges only items that its peer has sent.
    ReceivedMoreThanSent { node: usize, peer: usize },
    /// A node can read its own journal after any crash. Holds the node's error message.
    JournalRejected(String),

    // The lines that a node writes.
    /// Every line that a node writes is valid. `violation` is one of the rest of this group, and
    /// `line` is the start of the line that caused it.
    BadLine {
        node: usize,
        line: String,
        violation: Box<Violation>,
    },
    /// A line is short enough for its receiver to read.
    LineTooLong { bytes: usize },
    /// A line is JSON.
    NotJson(JsonError),
    /// A message has the fields that its type needs. Holds the message parser's complaint.
    MalformedMessage(String),
    /// A message that is not a reply goes to a node.
    UnknownReceiver,
    /// A workload's client gets one reply for each request, and no other.
    UnexpectedReply,
    /// The same holds for a stream's client.
    UnexpectedStreamReply,
    /// A reply is an error, or has the request's type followed by `_ok`.
    WrongReplyType { request: Kind },
    /// A reply is one that Maelstrom accepts. Holds the complaint of the workload's checker.
    InvalidReply(String),
    /// A valid request gets no error that blames the request.
    ValidRequestRejected,
    /// A cluster that has recovered serves the final requests, after a few retries at most.
    FinalRequestRejected,

    // What the clients see.
    /// Expiring silently is held to the same rules as replying with a timeout. `violation` is the
    /// rule that was broken, and `oldest` the request that had waited longest.
    SilentExpiry {
        oldest: PendingRequest,
        violation: Box<Violation>,
    },
    /// The clients' history passes the workload's checker, whose findings are the `problems`.
    WrongHistory { problems: Vec<String> },

    // Sets.
    /// Nodes pass on only values that a client has sent.
    InventedValue { node: usize, item: String },
    /// A node has exactly the values that were delivered to it.
    WrongValueCount {
        node: usize,
        count: u64,
        delivered: u64,
    },
    /// A value from a completed turn survives a restart.
    JournalLostValue { node: usize, value: i64 },

    // States that are merged.
    /// A state only grows. `piece` is the lost piece as `Debug` prints it.
    LostPiece { node: usize, piece: String },
    /// A state serialises to JSON.
    StateNotJson { node: usize, error: JsonError },
    /// Every serialised piece of a state can be read back.
    UnreadablePiece { node: usize },
    /// A state that is read back is the same state.
    StateChangedByReading { node: usize },

    // The replicated log.
    /// A node stays in the cluster that a majority of the voters belong to.
    LeftCluster { node: usize, id: ClusterId },
    /// Once a cluster's ID is committed, no other cluster forms.
    SecondCluster {
        node: usize,
        id: ClusterId,
        committed: ClusterId,
    },
    /// All voters commit the same entry at each index.
    CommittedEntriesDiffer {
        node: usize,
        at: u64,
        entry: String,
        other: String,
    },
    /// All voters have the same state after the same number of committed entries.
    CommittedStatesDiffer {
        node: usize,
        commit: u64,
        state: String,
        other: String,
    },
    /// Logs of the same term agree wherever they overlap.
    LogsOfTermDiffer {
        node: usize,
        other_node: usize,
        term: u64,
        at: u64,
        entry: String,
    },
    /// A stored entry survives a restart.
    JournalLostEntry { node: usize, at: u64, entry: String },
    /// Neither the term nor the number of committed entries decreases in a restart.
    JournalWentBack {
        node: usize,
        before: LogPosition,
        restored: LogPosition,
    },
    /// A voter that has lost its memory counts towards a majority only once it has recovered the
    /// entries that were committed before the loss.
    VotesWithoutEntry { node: usize, at: u64 },
    /// Such a voter must also have recovered the shared state that came from those entries.
    VotesWithoutPiece { node: usize, piece: String },
    /// The cluster that supplies stale journals keeps every promise too.
    InEarlierCluster(Box<Violation>),

    // Progress in steady runs.
    /// A healthy cluster keeps its leader.
    NeedlessElections { count: usize, since: Instant },
    /// A healthy cluster serves every write. `error` is the reply's code, if there was a reply.
    HealthyWriteFailed {
        node: usize,
        sent: Instant,
        error: Option<i64>,
    },
    /// A healthy cluster serves nearly all writes within the response time.
    HealthyWritesSlow {
        node: usize,
        slow: usize,
        all: usize,
        since: Instant,
        limit: Duration,
    },
    /// A node serves nearly all writes in these `circumstances`.
    WritesNotServed {
        node: usize,
        failed: usize,
        all: usize,
        period: Range<Instant>,
        circumstances: Circumstances,
    },
    /// After a fault, the median latency returns to about what it was before.
    LatencyNotRecovered {
        node: usize,
        before: Duration,
        after: Duration,
    },
    /// An error reaches its client before the client's timeout.
    LateError {
        node: usize,
        code: i64,
        sent: Instant,
        delay: Duration,
    },

    // Cost.
    /// The messages sent into a long split are in proportion to the nodes.
    CostlySplit {
        dropped: usize,
        since: Instant,
        bound: usize,
    },
    /// Links that are merely slow bring a node at most one spare copy of a value.
    TooManyCopies { dest: usize, copies: usize },
    /// What a node stores is bounded by the size of the state and by the limits.
    StorageTooLarge {
        node: usize,
        storage: Storage,
        bytes: usize,
        state_bytes: usize,
        bound: usize,
    },
    /// To catch a node up, a link carries little more than what the node was missing.
    CostlyCatchUp {
        src: usize,
        dest: usize,
        data: BulkData,
        bytes: usize,
        transfer_bytes: usize,
        state_bytes: usize,
        bound: usize,
    },
}

/// What keeps a cluster from counting as converged.
#[derive(Clone, Debug, PartialEq)]
pub enum Shortfall {
    /// The nodes disagree about the cluster's ID.
    SeveralClusters,
    /// A node lacks something. `item_counts` has the number of items on each node.
    State { lack: Lack, item_counts: Vec<u64> },
    /// No node lacks anything. Holds the request that has waited longest, if any is waiting.
    Reply(Option<PendingRequest>),
}

/// A node, and something that it should have but does not.
#[derive(Clone, Debug, PartialEq)]
pub struct Lack {
    pub node: usize,
    pub missing: Missing,
}

/// What a node lacks.
#[derive(Clone, Debug, PartialEq)]
pub enum Missing {
    /// A value of a set.
    Value(i64),
    /// A piece of a merged state.
    Piece(String),
    /// The last committed entry of the replicated log.
    CommittedEntry(String),
    /// The node has this `kafka` message, but a gap before it keeps consumers from reaching it.
    WayPastGap { key: String, offset: u64 },
    /// The voter's `own` log is not that of the `first` voter. Both are `Debug` text.
    SameLog { own: String, first: String },
}

/// A client's request that has had no reply.
#[derive(Clone, Debug, PartialEq)]
pub struct PendingRequest {
    /// The node's name as the workload's checker sees it.
    pub node: String,
    pub kind: Kind,
    pub since: Instant,
}

/// A timer that keeps a cluster from being quiet.
#[derive(Clone, Debug, PartialEq)]
pub enum Timer {
    /// The timer of a link. `state` is the link's state as `Debug` prints it.
    Link {
        node: usize,
        peer: String,
        state: String,
    },
    /// A timer that none of the node's links accounts for.
    Other { node: usize },
}

/// How far a voter's log has come.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct LogPosition {
    pub term: u64,
    /// The number of committed entries.
    pub commit: u64,
}

/// When a node has to serve although the cluster is not healthy.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Circumstances {
    /// During a fault, the node reaches a voter that reaches a majority.
    ConnectedToMajority,
    /// After a fault, another node is catching up.
    OtherNodeCatchingUp,
}

/// Something in a node whose size must be bounded.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Storage {
    /// The longest queue to a neighbour that has stopped replying.
    SuspectQueue,
    /// What a compaction would write: the log and its snapshot.
    Log,
    Journal,
    /// The most output that one turn has produced.
    TurnOutput,
}

/// The two kinds of data that make up a large state in a steady run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum BulkData {
    Values,
    Keys,
}
