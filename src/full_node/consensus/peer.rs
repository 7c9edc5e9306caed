//! What a replica knows about another voter. It is not persisted, because later messages restore
//! it.

use super::message::Vote;

/// How recently a voter has been heard from. Its next message makes it `Responsive`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Contact {
    Responsive,
    /// Nothing has arrived since the last retransmission.
    Silent,
    /// It has been silent for a full leader timeout.
    Away,
}

/// A voter's latest replies and what has been sent to it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Peer<C, S> {
    /// The highest commit index reported by its current incarnation; `None` before its first
    /// message.
    pub commit: Option<u64>,
    /// Its vote for this replica in the current term.
    pub vote: Option<Vote<C, S>>,
    /// How much of the log it has acknowledged to this leader in the current term. `None`, which
    /// compares below every `Some`, means that it has sent no ack yet.
    pub acked: Option<u64>,
    /// How much of the log has been sent. The entries from `acked` to `sent` are in flight.
    pub sent: u64,
    /// The commit index in the last message sent.
    pub sent_commit: u64,
    /// Whether it is monitoring this leader, because it has not been told that the log is
    /// everywhere.
    pub is_watching: bool,
    /// Whether one of its clients is waiting for a commit.
    pub awaits_commit: bool,
    pub contact: Contact,
    /// Whether its acks have stopped advancing since the last timeout.
    pub is_stalled: bool,
    /// Whether to send it a message at the end of the turn.
    pub is_due: bool,
    /// Whether our last message to it is still being delivered, which holds back further ones.
    pub is_receiving: bool,
}

impl<C, S> Peer<C, S> {
    /// A voter that this replica has not heard from.
    pub fn new() -> Peer<C, S> {
        Peer {
            commit: None,
            vote: None,
            acked: None,
            sent: 0,
            sent_commit: 0,
            is_watching: false,
            awaits_commit: false,
            contact: Contact::Silent,
            is_stalled: true,
            is_due: false,
            is_receiving: false,
        }
    }

    /// A voter in a new cluster, whose log is known to be empty.
    pub fn in_new_cluster() -> Peer<C, S> {
        Peer {
            commit: Some(0),
            contact: Contact::Responsive,
            is_stalled: false,
            ..Peer::new()
        }
    }

    pub fn is_silent(&self) -> bool {
        self.contact != Contact::Responsive
    }

    /// Marks the voter as silent until its next message.
    pub fn expect_reply(&mut self) {
        if !self.is_silent() {
            self.contact = Contact::Silent;
        }
    }

    /// Clears the per-term state. `is_due` says whether to send the voter a message in this turn.
    pub fn begin_term(&mut self, is_due: bool) {
        self.vote = None;
        self.acked = None;
        self.is_due = is_due;
        self.is_receiving = false;
        self.forget_sent();
    }

    /// Forgets what is in flight, so that it is retransmitted.
    pub fn forget_sent(&mut self) {
        self.sent = 0;
        self.sent_commit = 0;
    }

    /// The first index that the voter may be missing; `None` before its first message.
    pub fn start(&self) -> Option<u64> {
        self.acked.or(self.commit)
    }
}
