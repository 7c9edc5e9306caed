//! A replica's role. It is derived from the durable state, so the two can never disagree.

use std::fmt::Debug;

use super::Replica;

/// The term number determines the leader. Adopting the term's log turns a candidate into the
/// leader, and a joining voter into a follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// Collecting votes, to choose the term's log.
    Candidate,
    Leader,
    /// Waiting for the term's log from its leader.
    Joining,
    Follower,
}

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    pub(super) fn role(&self) -> Role {
        match (self.leader() == self.own, self.has_joined()) {
            (true, false) => Role::Candidate,
            (true, true) => Role::Leader,
            (false, false) => Role::Joining,
            (false, true) => Role::Follower,
        }
    }

    /// The index of the current term's leader or candidate.
    pub fn leader(&self) -> usize {
        self.leader_of(self.durable.term)
    }

    /// Each term has a fixed leader, so no term ever has two.
    pub(super) fn leader_of(&self, term: u64) -> usize {
        (term % self.peers.len() as u64) as usize
    }

    /// Whether this replica leads the current term.
    pub fn is_leading(&self) -> bool {
        self.role() == Role::Leader
    }

    /// Whether this replica has the current term's log.
    pub(super) fn has_joined(&self) -> bool {
        self.durable.log_term == Some(self.durable.term)
    }
}
