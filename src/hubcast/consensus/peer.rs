//! What a replica stores about another voter. It is not on disk: the next messages bring it again.

use super::log::LogPart;

/// The latest answers of another voter, and what is to be sent to it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Peer<C, S> {
    /// The highest commit index that its present incarnation has shown. `None` before the first
    /// message.
    pub commit: Option<u64>,
    /// Its vote for this replica in the present term.
    pub vote: Option<Vote<C, S>>,
    /// The end of the log that it has acknowledged to this leader in the present term.
    pub acked: Option<u64>,
    /// The end of the log when the last entries were sent. The entries between `acked` and `sent`
    /// are in flight.
    pub sent: u64,
    /// The commit index that the voter has if the last message arrives.
    pub sent_commit: u64,
    /// Whether the voter watches over this leader, because its last message did not say that the log
    /// is everywhere.
    pub is_watching: bool,
    /// Whether the voter waits for the news of a commit, because a client of it does.
    pub wants_news: bool,
    /// Whether no message has arrived since the last timeout.
    pub is_silent: bool,
    /// Whether it has been silent for a whole timeout of this leader.
    pub is_away: bool,
    /// Whether it has not acknowledged any new entry since the last timeout.
    pub is_stalled: bool,
    /// Whether the voter gets a message at the end of the turn.
    pub is_due: bool,
    /// Whether the caller is still delivering the last message to it, and so wants no other.
    pub is_receiving: bool,
}

/// The vote of another voter.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Vote<C, S> {
    pub log_term: Option<u64>,
    pub log: LogPart<C, S>,
    pub is_admitted: bool,
}

impl<C, S> Peer<C, S> {
    /// A voter of which this replica has no message yet.
    pub fn new() -> Peer<C, S> {
        Peer {
            commit: None,
            vote: None,
            acked: None,
            sent: 0,
            sent_commit: 0,
            is_watching: false,
            wants_news: false,
            is_silent: true,
            is_away: false,
            is_stalled: true,
            is_due: false,
            is_receiving: false,
        }
    }

    /// A voter at the first start of the cluster: its log is empty.
    pub fn at_first_start() -> Peer<C, S> {
        Peer {
            commit: Some(0),
            is_silent: false,
            is_stalled: false,
            ..Peer::new()
        }
    }

    /// Drops all answers that belong to one term. The voter gets a message in the new term if
    /// `is_due`.
    pub fn begin_term(&mut self, is_due: bool) {
        self.vote = None;
        self.acked = None;
        self.is_due = is_due;
        self.is_receiving = false;
        self.send_again();
    }

    /// Sends everything again that the voter has not acknowledged.
    pub fn send_again(&mut self) {
        self.sent = 0;
        self.sent_commit = 0;
    }

    /// The index from which on the voter may lack entries. `None` before
    /// its first message.
    pub fn start(&self) -> Option<u64> {
        self.acked.or(self.commit)
    }
}
