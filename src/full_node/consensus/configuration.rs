//! Configurations: the set of voters, and how it changes with the node list.

use std::fmt::Debug;

use super::quorum::{Tally, is_majority};
use super::{Body, MAX_VOTERS, Message, Replica};

/// The voters that must agree on a term's log.
///
/// Voters are identified by index, so their number determines the set.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Configuration {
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
        let former = if is_joint { &self.former[..] } else { &[] };
        former.iter().copied().chain([self.voters])
    }

    pub(super) fn is_valid(&self) -> bool {
        self.former
            .iter()
            .chain([&self.voters])
            .all(|voters| (1..=MAX_VOTERS).contains(voters))
    }
}

/// How far a cluster of `former` voters can shrink and still include a majority of them.
pub(crate) fn min_voters(former: usize) -> usize {
    (1..=former)
        .find(|&voters| is_majority(former, 0..voters))
        .unwrap_or(0)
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
    // The last digit of a range's number is its number of voters.
    let next_range = term / TERMS + 1;
    let range = (next_range..)
        .find(|range| range % 10 == voters as u64)
        .expect("the number of voters should be a single digit");
    range * TERMS
}

/// Microseconds per term in [`term_at`]: a power of two, and shorter than any restart and rejoin.
/// At this rate, a configuration's terms last until the year 2400.
const MICROS_PER_TERM: u64 = 1 << 14;

/// A term in the same configuration as `term`, led by `voter`, and above every term started before
/// `epoch` (the process's start time in microseconds).
pub(super) fn term_at(epoch: u64, term: u64, voter: usize, voters: usize) -> u64 {
    let range_start = term / TERMS * TERMS;
    // Even a clock far in the future leaves half of the range for later elections.
    let offset = (epoch / MICROS_PER_TERM).min(TERMS / 2);
    (range_start + offset..)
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
    let current_tally = count_among(current, replies.clone());

    let is_complete =
        current_tally.is_complete() && find_undecided(configurations, replies.clone()).is_none();

    configurations
        .iter()
        .map(|&voters| count_among(voters, replies.clone()))
        .find(|tally| !tally.is_majority())
        .unwrap_or(current_tally)
        .with_complete(is_complete)
}

/// The largest configuration that these replies cannot speak for, because they come neither from
/// all its voters nor from a majority that counts.
///
/// After a shrink, that can be so although every current voter has replied. Say voters 1 and 2 of
/// three commit an entry, voter 1 loses its memory, and voter 2 is removed with the last copy.
pub(super) fn find_undecided(
    configurations: &[usize],
    replies: impl Iterator<Item = (usize, bool)> + Clone,
) -> Option<usize> {
    let is_undecided = |voters: &usize| {
        let tally = count_among(*voters, replies.clone());
        !tally.is_complete() && !tally.is_majority()
    };
    configurations.iter().copied().filter(is_undecided).max()
}

/// Tallies the `(voter, is_admitted)` replies that come from the first `voters` voters.
fn count_among(voters: usize, replies: impl Iterator<Item = (usize, bool)>) -> Tally {
    Tally::new(voters, replies.filter(|(voter, _)| *voter < voters))
}

/// What a candidate knows about the log behind a vote.
#[derive(Clone, Copy)]
struct VotedLog<'a> {
    term: Option<u64>,
    commit: Option<u64>,
    configuration: &'a Configuration,
}

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    /// The sizes of the configurations that the log depends on. There are several only while a
    /// change of the node list is uncommitted.
    pub(crate) fn configuration_sizes(&self) -> impl Iterator<Item = usize> {
        self.durable.configuration.needed(self.durable.commit)
    }

    /// The number of voters that the cluster has to go back to, if this voter has found that it
    /// cannot shrink: everyone voted for it, yet too few of the former voters count.
    pub(crate) fn needed_voters(&self) -> Option<usize> {
        self.needed_voters
    }

    /// Whether a message comes from a voter with another node list, which gives terms other
    /// leaders.
    ///
    /// The term usually reveals the sender's number of voters ([`voters_in_term`]). Before the
    /// first resize it does not, but an append still names its configuration.
    pub(super) fn is_from_other_list(&self, message: &Message<C, S>) -> bool {
        let listed = match &message.body {
            Body::Append(part) => part.voters(),
            _ => None,
        };
        let voters = voters_in_term(message.term).or(listed);
        voters.is_some_and(|voters| voters != self.peers.len())
    }

    /// The sizes of the configurations that must elect this term's leader, ending with the current
    /// one. See [joint consensus](super#changing-the-number-of-voters).
    ///
    /// For example, after growing from three voters to five this is `[3, 5]`, until a vote shows
    /// that the change has committed. From then on it is `[5]`.
    ///
    /// Only the newest log among the votes matters. A later change could only have committed with a
    /// majority of that log's voters. The election needs such a majority too, so the two would
    /// share a voter, and its vote would carry a newer log.
    pub(super) fn electing_configurations(&self) -> Vec<usize> {
        let current = Configuration::new(self.peers.len());

        // Gather this candidate's log and those in the votes. A log that names no configuration is
        // in an old format, and stands for the current voters.
        let own = VotedLog {
            term: self.durable.log_term,
            commit: Some(self.durable.commit),
            configuration: &self.durable.configuration,
        };
        let logs = self
            .peers
            .iter()
            .filter_map(|peer| {
                let vote = peer.vote.as_ref()?;
                Some(VotedLog {
                    term: vote.log_term,
                    commit: peer.commit,
                    configuration: vote.log.configuration.as_ref().unwrap_or(&current),
                })
            })
            .chain([own]);

        // Find how much of the newest log is committed, asking only those who voted with it. A
        // voter that has not voted may hold a still later log, so its commit index may count
        // different entries.
        let newest_term = logs.clone().filter_map(|log| log.term).max();
        let newest = logs.filter(|log| log.term == newest_term);
        let commit = newest.clone().filter_map(|log| log.commit).max();

        // List each configuration once. An unknown commit index counts as 0, which errs towards
        // needing the former ones.
        let mut needed: Vec<usize> = newest
            .flat_map(|log| log.configuration.needed(commit.unwrap_or(0)))
            .filter(|voters| *voters != current.voters)
            .collect();
        needed.sort();
        needed.dedup();
        needed.push(current.voters);
        needed
    }

    /// After a restart or memory loss, starts a term in the current configuration if the last term
    /// belongs to another.
    pub(super) fn change_configuration(&mut self) {
        let term = self.durable.term;
        let voters = self.peers.len();
        let before = voters_in_term(term).unwrap_or(self.durable.configuration.voters);
        if before != voters {
            self.begin_term(first_term(term, voters));
        }
    }
}
