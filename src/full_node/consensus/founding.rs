//! Founding: how the voters agree on the [cluster's ID](crate::cluster).
//!
//! A leader with no ID appends a *founding entry* to propose one. It holds back all commands until
//! that entry commits, after which its messages carry the ID. So any voter that stores a command
//! knows the ID, and by the time a client gets a reply, a majority knows it.
//!
//! A later leader keeps the founding entry it finds in the log, so only one ever commits. A log
//! with any other founding entry is *dead*. Either its term was superseded before it committed
//! anything, or it comes from another cluster, whose terms mean nothing here. It must never win an
//! election, so a voter that knows the ID drops such a log, and ignores it in messages.

use std::fmt::Debug;

use super::peer::Peer;
use super::{Entry, LogPart, Record, Replica};

/// What a replica knows about the cluster's ID.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum Founding {
    /// The replica has no ID and never proposes one.
    #[default]
    Never,
    /// The replica will propose this ID if it becomes leader.
    Proposing(u64),
    /// This ID is committed.
    Founded(u64),
}

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    /// Returns what this replica knows about the cluster's ID.
    pub(crate) fn founding(&self) -> Founding {
        self.founding
    }

    /// Sets the cluster ID that the caller learned from its journal or another node. The caller
    /// must persist a committed ID, because a snapshot replaces the founding entry.
    pub(crate) fn set_founding(&mut self, founding: Founding) {
        self.founding = founding;
        if self.is_dead(self.durable.uncommitted()) {
            self.drop_dead_log();
        }
        if !self.has_history() {
            self.forget_incarnations();
        }
    }

    /// Drops the uncommitted entries, because they propose another cluster ID.
    fn drop_dead_log(&mut self) {
        // The voter still rejects older terms, and never appends in the dead log's term again.
        let next_term = if self.has_joined() {
            self.durable.term + 1
        } else {
            self.durable.term
        };

        // In term 0, what remains cannot outrank a later log in an election.
        let part = LogPart::empty(self.durable.commit);
        self.record(Record::Log { term: 0, part });
        self.begin_term(next_term);
        self.mark_unsent();
    }

    /// Whether the log ties this voter to a cluster. A mere proposal for an ID does not.
    fn has_history(&self) -> bool {
        match self.founding {
            Founding::Never => true,
            Founding::Proposing(_) => {
                self.durable.commit > 0
                    || self
                        .durable
                        .uncommitted()
                        .any(|entry| matches!(entry, Entry::Command(_)))
            }
            Founding::Founded(_) => self.durable.log.end() > 0,
        }
    }

    /// Forgets the other voters' incarnations. This voter has no history, so it may have learned
    /// the numbers in another cluster. Every message names its receiver's incarnation, and a
    /// receiver that sees a higher one than its own discards its log (see `receive.rs`).
    fn forget_incarnations(&mut self) {
        for voter in 0..self.peers.len() {
            if voter != self.own && self.durable.incarnations[voter] > 0 {
                let incarnation = 0;
                self.record(Record::Incarnation { voter, incarnation });
                self.peers[voter] = Peer::new();
            }
        }
    }

    /// Whether `entries` propose an ID other than the committed one.
    pub(super) fn is_dead<'a>(&self, entries: impl Iterator<Item = &'a Entry<C>>) -> bool
    where
        C: 'a,
    {
        let Founding::Founded(id) = self.founding else {
            return false;
        };
        entries.filter_map(Entry::cluster).any(|other| other != id)
    }

    /// Whether commands are being held back until the cluster has an ID.
    pub(super) fn awaits_founding(&self) -> bool {
        matches!(self.founding, Founding::Proposing(_))
    }

    /// Appends a founding entry, unless the cluster has an ID or the log proposes one.
    pub(super) fn append_founding(&mut self) {
        if let Founding::Proposing(id) = self.founding
            && self
                .durable
                .uncommitted()
                .all(|entry| entry.cluster().is_none())
        {
            self.record(Record::Entries(vec![Entry::founding(id)]));
        }
    }
}
