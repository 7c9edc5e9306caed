//! Which voters decide, and the change from one list of nodes to the next.

use std::fmt::Debug;

use super::quorum::{Tally, votes_of};
use super::{MAX_VOTERS, Replica};

/// The voters that decide on the log of a term.
///
/// Voters are named by their indices, so the number of voters names all of them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Configuration {
    /// The number of voters. 0 if an old journal does not name it.
    pub voters: usize,
    /// The numbers of voters of earlier configurations, of which a majority is needed, too. That
    /// ends when the entry at `start` is committed.
    pub former: Vec<usize>,
    /// The index of the first entry that was appended in this configuration. 0 if there are no
    /// former ones.
    pub start: u64,
}

impl Configuration {
    /// Creates a configuration that needs no former one.
    pub(super) fn new(voters: usize) -> Configuration {
        Configuration {
            voters,
            former: Vec::new(),
            start: 0,
        }
    }

    /// The numbers of voters of all configurations that have to agree. `commit` is the commit
    /// index.
    pub(super) fn needed(&self, commit: u64) -> impl Iterator<Item = usize> {
        let is_joint = commit <= self.start;
        let former = self.former.iter().copied().filter(move |_| is_joint);
        former.chain([self.voters])
    }

    /// Whether all numbers are possible.
    pub(super) fn is_valid(&self) -> bool {
        let mut numbers = self.former.iter().chain([&self.voters]);
        numbers.all(|voters| (1..=MAX_VOTERS).contains(voters))
    }
}

/// The number of present voters that can have a majority of `former` voters: the lowest one.
pub fn min_voters(former: usize) -> usize {
    let total: usize = (0..former).map(|voter| votes_of(voter, former)).sum();
    let mut votes = 0;
    let is_enough = |voter: &usize| {
        votes += votes_of(*voter, former);
        2 * votes > total
    };
    (0..former).find(is_enough).map_or(0, |voter| voter + 1)
}

/// The distance between the first terms of two configurations.
///
/// Unit: terms. It is a power of ten, so that people can read both parts of a term.
const TERMS: u64 = 1_000_000_000_000;

/// The number of voters in whose configuration a term was begun. `None` in the first configuration
/// of a cluster.
///
/// `5_000_000_000_002` is term 2 with five voters, and so is `15_000_000_000_002`.
pub(super) fn voters_of(term: u64) -> Option<usize> {
    let voters = (term / TERMS % 10) as usize;
    (term >= TERMS).then_some(voters)
}

/// The first term after `term` that belongs to a configuration of `voters` voters.
///
/// The leader of a term follows from the number of voters. If two configurations shared a term, it
/// might have two leaders, and two logs.
pub(super) fn first_term(term: u64, voters: usize) -> u64 {
    let mut numbers = term / TERMS + 1..;
    let number = numbers.find(|number| number % 10 == voters as u64);
    number.expect("one of ten numbers") * TERMS
}

/// How much time passes between two terms of [`term_at`]. Unit: microseconds.
///
/// A power of two, and less than the time in which a voter can restart and take part again. With
/// it, the terms of a configuration last until the year 2400.
const TERM_TIME: u64 = 1 << 14;

/// A term that `voter` leads, and that is above all those that were begun before `epoch`, the time in
/// microseconds at which a process has started. It belongs to the configuration of `term`.
pub(super) fn term_at(epoch: u64, term: u64, voter: usize, voters: usize) -> u64 {
    let first = term / TERMS * TERMS;
    let mut terms = first + (epoch / TERM_TIME).min(TERMS / 2)..;
    let term = terms.find(|term| term % voters as u64 == voter as u64);
    term.expect("each voter leads one of the next terms")
}

/// Counts the answers in each of these configurations, of which the last one is the present one.
/// Returns the tally of the first one that has no majority yet.
pub(super) fn count_jointly(
    configurations: &[usize],
    answers: impl Iterator<Item = (usize, bool)> + Clone,
) -> Tally {
    let present = configurations.last().copied().unwrap_or(0);
    let count = |&voters: &usize| {
        let answers = answers.clone().filter(move |(voter, _)| *voter < voters);
        Tally::new(voters, answers)
    };
    let is_complete = count(&present).is_complete()
        && configurations
            .iter()
            .all(|former| min_voters(*former) <= present);
    let mut tallies = configurations.iter().map(count);
    let lacking = tallies.find(|tally| !tally.is_majority());
    let tally = lacking.unwrap_or_else(|| count(&present));
    tally.with_complete(is_complete)
}

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    /// The numbers of voters of the configurations that the log needs.
    pub(crate) fn lists(&self) -> impl Iterator<Item = usize> {
        self.durable.configuration.needed(self.durable.commit)
    }

    /// The configuration of the log, unless that needs only the present voters. Messages carry it.
    pub(super) fn unusual_configuration(&self) -> Option<Configuration> {
        let configuration = &self.durable.configuration;
        let needed = configuration.needed(self.durable.commit);
        let is_usual = needed.eq([self.peers.len()]);
        (!is_usual).then(|| configuration.clone())
    }

    /// The numbers of voters of all configurations whose majorities elect the leader of this term,
    /// last the present one. The newest log names them: no other one was committed since.
    pub(super) fn configurations_of_votes(&self) -> Vec<usize> {
        let present = Configuration::new(self.peers.len());
        let votes = self.peers.iter().filter_map(|peer| {
            let vote = peer.vote.as_ref()?;
            let configuration = vote.log.configuration.as_ref();
            Some((vote.log_term, peer.commit, configuration))
        });
        let (log_term, commit) = (self.durable.log_term, Some(self.durable.commit));
        let own = (log_term, commit, Some(&self.durable.configuration));
        let votes = votes.chain([own]);
        let newest = votes.clone().map(|(term, ..)| term).max().flatten();
        let newest = votes.filter(|(term, ..)| *term == newest);
        // Only the commit index of a voter with this log shows that the log is committed. Another
        // voter may have committed a later one.
        let commit = newest.clone().filter_map(|(_, commit, _)| commit).max();
        let mut needed: Vec<usize> = newest
            .map(|(_, _, configuration)| configuration.unwrap_or(&present))
            .flat_map(|configuration| configuration.needed(commit.unwrap_or(0)))
            .filter(|voters| *voters != present.voters)
            .collect();
        needed.sort_unstable();
        needed.dedup();
        needed.push(present.voters);
        needed
    }

    /// Begins a term of the present configuration after a restart, if the last one belongs to
    /// another configuration.
    pub(super) fn change_configuration(&mut self) {
        let (term, voters) = (self.durable.term, self.peers.len());
        let before = voters_of(term).unwrap_or(self.durable.configuration.voters);
        if before != voters {
            self.begin_term(first_term(term, voters));
        }
    }
}
