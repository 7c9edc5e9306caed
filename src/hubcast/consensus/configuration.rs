//! Configurations: the set of voters, and how it changes with the node list.

use std::fmt::Debug;

use super::quorum::{Tally, votes_of};
use super::{Body, MAX_VOTERS, Message, Replica};

/// The voters that must agree on a term's log.
///
/// Voters are identified by index, so their number determines the set.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Configuration {
    /// The number of voters; 0 if an old journal does not record it.
    pub voters: usize,
    /// The sizes of earlier configurations, whose majorities are also needed until the entry at
    /// `start` commits.
    pub former: Vec<usize>,
    /// The index of the first entry appended in this configuration; 0 if `former` is empty.
    pub start: u64,
}

impl Configuration {
    pub(super) fn new(voters: usize) -> Configuration {
        Configuration {
            voters,
            former: Vec::new(),
            start: 0,
        }
    }

    /// The sizes of all configurations that must agree at this commit index.
    pub(super) fn needed(&self, commit: u64) -> impl Iterator<Item = usize> {
        let is_joint = commit <= self.start;
        let former = self.former.iter().copied().filter(move |_| is_joint);
        former.chain([self.voters])
    }

    pub(super) fn is_valid(&self) -> bool {
        self.former
            .iter()
            .chain([&self.voters])
            .all(|voters| (1..=MAX_VOTERS).contains(voters))
    }
}

/// How far a cluster of `former` voters can shrink and still include a majority of them.
pub fn min_voters(former: usize) -> usize {
    let total: usize = (0..former).map(|voter| votes_of(voter, former)).sum();
    let mut votes = 0;
    let is_enough = |voter: &usize| {
        votes += votes_of(*voter, former);
        2 * votes > total
    };
    (0..former).find(is_enough).map_or(0, |voter| voter + 1)
}

/// The number of terms in each configuration's range. A power of ten keeps both parts of a term
/// readable.
const TERMS: u64 = 1_000_000_000_000;

/// The size of the configuration that a term belongs to; `None` for the cluster's first.
///
/// `5_000_000_000_002` is term 2 with five voters, and so is `15_000_000_000_002`.
pub(super) fn voters_in_term(term: u64) -> Option<usize> {
    let voters = (term / TERMS % 10) as usize;
    (term >= TERMS).then_some(voters)
}

/// The first term after `term` that belongs to a configuration of `voters` voters.
///
/// A term's leader depends on the number of voters, so a term shared by two configurations could
/// have two leaders and two logs.
pub(super) fn first_term(term: u64, voters: usize) -> u64 {
    (term / TERMS + 1..)
        .find(|number| number % 10 == voters as u64)
        .expect("the number of voters should be a single digit")
        * TERMS
}

/// Microseconds per term in [`term_at`]: a power of two, and shorter than any restart and rejoin.
/// At this rate, a configuration's terms last until the year 2400.
const MICROS_PER_TERM: u64 = 1 << 14;

/// A term in the same configuration as `term`, led by `voter`, and above every term started before
/// `epoch` (the process's start time in microseconds).
pub(super) fn term_at(epoch: u64, term: u64, voter: usize, voters: usize) -> u64 {
    let first = term / TERMS * TERMS;
    (first + (epoch / MICROS_PER_TERM).min(TERMS / 2)..)
        .find(|term| term % voters as u64 == voter as u64)
        .expect("each voter should lead one of the next terms")
}

/// Tallies the replies per configuration (the current one is last). Returns the first tally without
/// a majority, or else the current configuration's.
pub(super) fn count_jointly(
    configurations: &[usize],
    replies: impl Iterator<Item = (usize, bool)> + Clone,
) -> Tally {
    let current = configurations.last().copied().unwrap_or(0);
    let count = |&voters: &usize| {
        let replies = replies.clone().filter(move |(voter, _)| *voter < voters);
        Tally::new(voters, replies)
    };
    let is_complete = count(&current).is_complete()
        && configurations
            .iter()
            .all(|former| min_voters(*former) <= current);
    configurations
        .iter()
        .map(count)
        .find(|tally| !tally.is_majority())
        .unwrap_or_else(|| count(&current))
        .with_complete(is_complete)
}

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    /// The sizes of the configurations that the log depends on.
    pub(crate) fn lists(&self) -> impl Iterator<Item = usize> {
        self.durable.configuration.needed(self.durable.commit)
    }

    /// Whether a message comes from a voter with another node list, which gives terms other
    /// leaders. A cluster's first terms belong to no particular list, but its appends do.
    pub(super) fn is_from_other_list(&self, message: &Message<C, S>) -> bool {
        let listed = match &message.body {
            Body::Append(part) => part.voters(),
            _ => None,
        };
        let voters = voters_in_term(message.term).or(listed);
        voters.is_some_and(|voters| voters != self.peers.len())
    }

    /// The sizes of the configurations that must elect this term's leader, ending with the current
    /// one. They come from the newest log, because no other has been committed since.
    pub(super) fn electing_configurations(&self) -> Vec<usize> {
        let current = Configuration::new(self.peers.len());
        let (log_term, commit) = (self.durable.log_term, Some(self.durable.commit));
        let own = (log_term, commit, Some(&self.durable.configuration));
        let votes = self
            .peers
            .iter()
            .filter_map(|peer| {
                let vote = peer.vote.as_ref()?;
                Some((vote.log_term, peer.commit, vote.log.configuration.as_ref()))
            })
            .chain([own]);
        let newest = votes.clone().map(|(term, ..)| term).max().flatten();
        let newest = votes.filter(|(term, ..)| *term == newest);
        // Only a voter with this log can show that it is committed. Another voter's commit index
        // may refer to a later log.
        let commit = newest.clone().filter_map(|(_, commit, _)| commit).max();
        let mut needed: Vec<usize> = newest
            .map(|(_, _, configuration)| configuration.unwrap_or(&current))
            .flat_map(|configuration| configuration.needed(commit.unwrap_or(0)))
            .filter(|voters| *voters != current.voters)
            .collect();
        needed.sort();
        needed.dedup();
        needed.push(current.voters);
        needed
    }

    /// After a restart, starts a term in the current configuration if the last term belongs to
    /// another.
    pub(super) fn change_configuration(&mut self) {
        let (term, voters) = (self.durable.term, self.peers.len());
        let before = voters_in_term(term).unwrap_or(self.durable.configuration.voters);
        if before != voters {
            self.begin_term(first_term(term, voters));
        }
    }
}
