//! The messages that voters exchange.

use super::log::{Entry, LogPart};
use super::{Configuration, MAX_VOTERS};

/// A message from one voter to another.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Message<C, S> {
    /// The sender's incarnation.
    pub incarnation: u64,
    /// The receiver's incarnation, as far as the sender knows.
    pub peer: u64,
    /// The sender's term.
    pub term: u64,
    /// The sender's commit index. It already has every entry below this.
    pub commit: u64,
    /// In an [`Append`](Body::Append), whether all other voters store the whole log. Until they do,
    /// the receiver monitors the leader. Always `false` in other messages.
    pub is_everywhere: bool,
    /// The rest of the message.
    pub body: Body<C, S>,
}

/// The kinds of messages.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Body<C, S> {
    /// Announces the term. From its leader, this requests a vote or an ack; from any other voter,
    /// it requests the leader's log.
    NewTerm,
    /// To the leader of a new term: the voter's log.
    Vote(Vote<C, S>),
    /// From the leader: the entries that the voter has not acknowledged.
    Append(LogPart<C, S>),
    /// To the leader: the voter has stored the log up to `end`.
    Ack {
        /// One past the index of the last entry.
        end: u64,
        /// New commands from the voter's clients.
        commands: Vec<C>,
    },
}

/// A voter's log, which the candidate keeps until the election is decided.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Vote<C, S> {
    /// The term in which this log was received; `None` after memory loss.
    pub log_term: Option<u64>,
    /// The log, minus the committed entries that the leader already holds.
    pub log: LogPart<C, S>,
    /// Whether the vote counts; false from memory loss until the voter's admission commits.
    pub is_admitted: bool,
}

impl<C, S> Body<C, S> {
    /// The `(voter, incarnation)` pairs admitted in this message.
    pub(super) fn admissions(&self) -> Vec<(usize, u64)> {
        match self {
            Body::Vote(Vote { log, .. }) | Body::Append(log) => log.admissions(),
            Body::NewTerm | Body::Ack { .. } => Vec::new(),
        }
    }

    /// Whether the message is valid in a cluster of `voters` voters.
    pub(super) fn is_valid(&self, voters: usize) -> bool {
        let (Body::Vote(Vote { log, .. }) | Body::Append(log)) = self else {
            return true;
        };

        // An admission may date from when the cluster was larger.
        let is_snapshot_valid = log
            .snapshot
            .as_ref()
            .is_none_or(|snapshot| (voters..=MAX_VOTERS).contains(&snapshot.admitted.len()));
        let are_admissions_valid = log
            .entries
            .iter()
            .filter_map(Entry::admission)
            .all(|(voter, _)| voter < MAX_VOTERS);
        is_snapshot_valid
            && are_admissions_valid
            && log.configuration.iter().all(Configuration::is_valid)
    }

    /// The entries in the message.
    pub fn entries(&self) -> &[Entry<C>] {
        match self {
            Body::Vote(Vote { log, .. }) | Body::Append(log) => &log.entries,
            Body::NewTerm | Body::Ack { .. } => &[],
        }
    }
}
