//! A workload's static properties: its operation kinds, and how Maelstrom runs its clients.

use std::time::Duration;

/// A kind of client operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Add,
    Broadcast,
    Cas,
    CommitOffsets,
    /// The client is replaced, without sending a request.
    Crash,
    Echo,
    Generate,
    ListCommittedOffsets,
    Poll,
    Read,
    Send,
    Txn,
    Write,
}

impl Kind {
    /// The request's `type`.
    pub fn name(self) -> &'static str {
        match self {
            Kind::Add => "add",
            Kind::Broadcast => "broadcast",
            Kind::Cas => "cas",
            Kind::CommitOffsets => "commit_offsets",
            Kind::Crash => "crash",
            Kind::Echo => "echo",
            Kind::Generate => "generate",
            Kind::ListCommittedOffsets => "list_committed_offsets",
            Kind::Poll => "poll",
            Kind::Read => "read",
            Kind::Send => "send",
            Kind::Txn => "txn",
            Kind::Write => "write",
        }
    }

    /// Whether the request only asks for the nodes' state.
    pub fn is_read(self) -> bool {
        matches!(self, Kind::Read | Kind::Poll | Kind::ListCommittedOffsets)
    }

    /// Whether the request can give the nodes data to keep.
    pub fn may_write(self) -> bool {
        !self.is_read() && !matches!(self, Kind::Crash | Kind::Echo | Kind::Generate)
    }

    pub fn role(self) -> Role {
        match self {
            Kind::CommitOffsets => Role::SubRequest,
            Kind::Crash => Role::Optional,
            _ => Role::Required,
        }
    }
}

/// How the report treats a kind of operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Role {
    /// At least one such operation must succeed. Otherwise the run is invalid.
    #[default]
    Required,
    /// The run can be valid even if no such operation succeeds.
    Optional,
    /// A follow-up request within another operation, not counted separately.
    SubRequest,
}

/// A schedule for final operations that repeat regardless of their outcomes.
#[derive(Clone, Copy, Debug)]
pub struct Repetition {
    /// The mean time between starts. An operation also waits for the previous one to end.
    pub pause: Duration,
    /// How long clients may keep starting operations, counted from the run's first final operation.
    pub limit: Duration,
}

#[derive(Clone, Copy, Debug)]
pub struct Profile {
    /// The operation kinds in report order, each with its [reply fields](Profile::reply_fields).
    pub operations: &'static [(Kind, &'static [&'static str])],
    /// The reply fields that the history records, each with its name there.
    pub history_fields: &'static [(&'static str, &'static str)],
    /// Whether each node gets a `topology` message before the load.
    pub has_topology: bool,
    /// Whether a client continues after an unknown outcome. Otherwise Maelstrom closes it and opens
    /// a new one for the next operation. A node that replies to a closed client is *silenced*:
    /// Maelstrom stops reading from it.
    pub has_reusable_clients: bool,
    /// Whether a definite error counts as a failure. Otherwise it leaves the outcome unknown, like
    /// any other error.
    pub has_definite_errors: bool,
    /// Whether Maelstrom also runs a quiet period and final operations. If not, the testbed adds
    /// them only when its own rules apply.
    pub has_final_phase: bool,
    /// Whether Maelstrom's history marks the final operations, with `:final? true`.
    pub has_final_marks: bool,
    /// The mean time between a client's crashes; `None` if clients never crash.
    pub crash_interval: Option<Duration>,
    /// The schedule for Maelstrom's final operations. Without one, each starts as soon as the
    /// previous one succeeds.
    pub repetition: Option<Repetition>,
    /// The kinds of request that the nodes get at the very end, to check the testbed's own rules.
    /// Each kind waits until all nodes are done with the one before.
    pub extra_kinds: &'static [Kind],
}

impl Profile {
    /// Maelstrom's defaults.
    pub const fn new(operations: &'static [(Kind, &'static [&'static str])]) -> Profile {
        Profile {
            operations,
            history_fields: &[],
            has_topology: false,
            has_reusable_clients: false,
            has_definite_errors: true,
            has_final_phase: true,
            has_final_marks: false,
            crash_interval: None,
            repetition: None,
            extra_kinds: &[],
        }
    }

    pub fn kinds(self) -> impl Iterator<Item = Kind> {
        self.operations.iter().map(|(kind, _)| *kind)
    }

    /// Looks up a kind by its request's `type`.
    pub fn find_kind(self, name: &str) -> Option<Kind> {
        self.kinds().find(|kind| kind.name() == name)
    }

    /// The fields allowed in a reply besides `type`, `in_reply_to` and `msg_id`. Maelstrom rejects
    /// replies with any others.
    pub fn reply_fields(self, kind: Kind) -> &'static [&'static str] {
        self.operations
            .iter()
            .find(|(each, _)| *each == kind)
            .map_or(&[], |(_, fields)| fields)
    }
}
