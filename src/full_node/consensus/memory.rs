//! The recovery check: whether a restarted voter's journal is complete.
//!
//! The journal may have been restored from an old backup. The voter would then have acknowledged
//! entries that it no longer stores, and voted in terms that it has forgotten. That is as dangerous
//! as a complete [loss of memory](super#loss-of-memory).
//!
//! The voter cannot detect this, but the others can: a leader has seen its followers' acks, and
//! they hold its entries. So a restarted voter describes its log ([`Replica::memory`]), and the
//! others compare that with what they have seen ([`Replica::has_more_than`]). It does not vote
//! until a majority has replied.

use std::fmt::Debug;

use super::configuration::{term_at, voters_in_term};
use super::{Entry, Replica};

/// A restarted voter's summary of its log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Memory {
    /// The term in which the log was received.
    pub log_term: u64,
    /// One past the index of the last entry.
    pub end: u64,
    /// The number of committed entries.
    pub commit: u64,
    /// The checksum of the last committed entry, or of the first entry if none is committed. `None`
    /// if the log is empty or a snapshot has replaced that entry.
    pub last: Option<u64>,
}

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    /// Summarises this voter's log. Returns `None` after memory loss, when there is nothing to
    /// check because the voter does not count until it is admitted.
    pub fn memory(&self, checksum: impl Fn(&Entry<C>) -> u64) -> Option<Memory> {
        let durable = &self.durable;
        Some(Memory {
            log_term: durable.log_term?,
            end: durable.log.end(),
            commit: durable.commit,
            last: self.sample(durable.commit).map(checksum),
        })
    }

    /// The entry that [identifies](Memory::last) a log with this commit index.
    fn sample(&self, commit: u64) -> Option<&Entry<C>> {
        let log = &self.durable.log;
        let index = commit.saturating_sub(1);
        if index < log.first() || index >= log.end() {
            return None;
        }
        log.range(index, index + 1).next()
    }

    /// Whether this replica has evidence that the voter's `memory` is incomplete, or that the
    /// others have committed something different without it.
    pub fn has_more_than(
        &self,
        voter: usize,
        memory: &Memory,
        checksum: impl Fn(&Entry<C>) -> u64,
    ) -> bool {
        let Some(log_term) = self.durable.log_term else {
            return false;
        };

        // Compare one entry, at the same index in both logs. If either lacks it, nothing is known.
        let end = self.durable.log.end();
        let own_last = self.sample(memory.commit).map(checksum);
        let differs = own_last.is_some() && memory.last.is_some() && own_last != memory.last;

        // If a later log lacks the voter's committed entries, its leader was elected by voters that
        // had lost them.
        let is_replaced =
            log_term > memory.log_term && memory.commit > 0 && (end < memory.commit || differs);

        // A leader wrote every log of its own terms. If the voter's log claims such a term, but is
        // ahead of the leader's or differs from it, then it is *foreign*: it dates from before the
        // cluster was wiped and began to count its terms again.
        let can_check = self.is_authority_on(voter, memory);
        let is_foreign = (log_term, end) < (memory.log_term, memory.end)
            || (log_term == memory.log_term && differs);

        self.has_seen_more(voter, memory, log_term) || is_replaced || (can_check && is_foreign)
    }

    /// Whether the voter is known to have stored or committed more than it remembers. `log_term` is
    /// the term of this replica's log.
    fn has_seen_more(&self, voter: usize, memory: &Memory, log_term: u64) -> bool {
        let peer = &self.peers[voter];

        // Find how long the voter's log must have been, which is known only if one of the two led
        // `log_term`. That term may predate a resize, so its leader follows from the log's number
        // of voters rather than the current one.
        let voters = self.durable.configuration.voters;
        let seen_end = match (log_term % voters as u64) as usize {
            // A term's leader always has the longest log in that term.
            leader if leader == voter => Some(self.durable.log.end()),
            leader if leader == self.own => peer.acked,
            _ => None,
        };

        seen_end.is_some_and(|end| (log_term, end) > (memory.log_term, memory.end))
            || peer.commit > Some(memory.commit)
    }

    /// Whether this replica is the leader, and must have written the log that `memory` describes.
    ///
    /// A freshly restarted leader, which has no commit index from the voter yet, cannot tell. Its
    /// own journal may be the stale one.
    fn is_authority_on(&self, voter: usize, memory: &Memory) -> bool {
        let peer = &self.peers[voter];
        let voters = self.durable.configuration.voters;
        self.is_leading()
            && peer.commit.is_some()
            && voters_in_term(memory.log_term).is_none_or(|listed| listed == voters)
            && self.leader_of(memory.log_term) == self.own
    }

    /// Rejoins the cluster after a restart, once a majority has verified this voter's journal.
    ///
    /// If this voter leads the current term, it starts a new one, even if it does not remember
    /// being elected. An absent voter may hold entries from the old term, and a term must never
    /// have two logs.
    ///
    /// That voter may also hold entries from later terms that this one has forgotten. So unless
    /// everyone has verified the journal, pass the process's start time in microseconds as `epoch`.
    /// The next term is then above every term started before that time.
    pub fn resume(&mut self, epoch: Option<u64>) {
        let voters = self.peers.len();
        self.min_term = epoch.map_or(0, |epoch| {
            term_at(epoch, self.durable.term, self.own, voters)
        });

        if self.leader() == self.own && voters > 1 {
            self.begin_term(self.durable.term + voters as u64);
        }
        self.repeat_messages();
    }

    /// Notes that every other voter has verified the journal, so no term has been forgotten.
    pub fn trust_memory(&mut self) {
        self.min_term = 0;
    }
}
