//! The begin of a term: the leader collects votes, and takes over the newest log.

use std::fmt::Debug;

use super::configuration::{Configuration, count_jointly};
use super::durable::Record;
use super::log::LogPart;
use super::peer::Vote;
use super::{Replica, Tally};

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    /// Takes part in a new term, and asks its leader for the log. The leader asks all voters for
    /// their votes.
    ///
    /// After a restart it may be a later term than `term`, which this voter may have forgotten.
    pub(super) fn begin_term(&mut self, term: u64) {
        if self.may_follow_any_term && self.leader_of(term) != self.own {
            return self.enter_term(term);
        }
        self.enter_term(term.max(self.min_term));
    }

    /// Takes part in exactly this term.
    pub(super) fn enter_term(&mut self, term: u64) {
        self.record(Record::Term(term));
        let (own, leader) = (self.own, self.leader());
        for (voter, peer) in self.peers.iter_mut().enumerate() {
            peer.begin_term(voter != own && (leader == own || voter == leader));
        }
        self.is_elected_by_all = false;
        self.vote_start = None;
        self.is_patient = true;
    }

    /// Handles the question of the leader of this term, which has committed `commit` entries.
    ///
    /// The vote carries the log from there on, or from this voter's own commit index if that is
    /// lower. Below both, the two logs should be equal, and one more entry lets the leader check.
    pub(super) fn handle_vote_request(&mut self, commit: u64) {
        if !self.has_joined() {
            let start = commit.min(self.durable.commit);
            self.vote_start = Some(start - u64::from(start > self.durable.log.first()));
        }
        let leader = self.leader();
        self.peers[leader].is_due = true;
    }

    /// Handles a vote for this replica in the present term.
    pub(super) fn handle_vote(&mut self, from: usize, vote: Vote<C, S>) {
        if self.is_leading() {
            // The vote comes late, so its voter needs the log.
            self.send_again(from);
        } else if vote.log.snapshot.is_some() || vote.log.start <= self.durable.commit {
            self.peers[from].vote = Some(vote);
        }
    }

    /// The votes for this replica in the present term.
    pub(super) fn count_votes(&self) -> Tally {
        let votes = self.peers.iter().enumerate();
        let votes = votes.filter_map(|(voter, peer)| Some((voter, peer.vote.as_ref()?)));
        let votes = votes.map(|(voter, vote)| (voter, vote.is_admitted));
        let own = (self.own, self.durable.is_admitted(self.own));
        count_jointly(&self.configurations_of_votes(), votes.chain([own]))
    }

    /// Becomes the leader of the present term if there are enough votes.
    pub(super) fn try_to_lead(&mut self) {
        let tally = self.count_votes();
        // A voter that has lost its memory may have led this very term. Then its old entries are
        // still in transit, and a second log of the same term would contradict them. If all
        // voters vote, none of them has an entry of this term.
        let is_term_empty = self.durable.is_admitted(self.own) || tally.is_complete();
        if !tally.is_majority() && !tally.is_complete() || !is_term_empty {
            return;
        }
        let mut former = self.configurations_of_votes();
        former.pop();
        let own = Vote {
            log_term: self.durable.log_term,
            log: LogPart::empty(self.durable.log.end()),
            is_admitted: true,
        };
        // A log without the committed entries comes from a voter that has lost its memory and does not
        // know it. Committed entries never change, so such a log cannot win.
        let commit = self.durable.commit;
        let has_voted: Vec<bool> = self.peers.iter().map(|peer| peer.vote.is_some()).collect();
        let votes = self.peers.iter_mut().filter_map(|peer| peer.vote.take());
        let votes = votes.filter(|vote| vote.log.end() >= commit);
        // The newest log has all committed entries, and wins as a whole: first the highest term
        // counts, and then the length. A long log of an old term may lack committed entries.
        let mut newest = votes
            .chain([own])
            .max_by_key(|vote| (vote.log_term, vote.log.end()))
            .expect("there is the own vote");
        if self.is_contradicted_by(&newest.log) {
            // A majority lost entries that are committed here, and went on without them. Splicing
            // the two logs would create a third one that no later check could tell from theirs.
            return self.lose_memory(self.incarnation_above(self.incarnation()));
        }
        newest.log.configuration = Some(Configuration {
            voters: self.peers.len(),
            start: if former.is_empty() {
                0
            } else {
                newest.log.end()
            },
            former,
        });
        self.take_log(self.durable.term, newest.log);
        self.is_elected_by_all = tally.is_complete();
        for (voter, has_voted) in has_voted.into_iter().enumerate() {
            self.peers[voter].begin_term(voter != self.own);
            // What this voter knows about the others may be ancient. So it asks before it sends much.
            let may_lack_much = self.peers[voter]
                .start()
                .is_some_and(|start| self.is_long(start));
            self.peers[voter].is_silent |= !has_voted && voter != self.own && may_lack_much;
        }
    }

    /// Begins the next term that this voter leads. Returns false, and does nothing, if the voter
    /// could not be elected because it has lost its memory.
    pub(crate) fn stand_for_election(&mut self) -> bool {
        let is_admitted = self.durable.is_admitted(self.own);
        if is_admitted {
            let mut terms = self.durable.term + 1..;
            let term = terms.find(|term| self.leader_of(*term) == self.own);
            self.begin_term(term.expect("the voters lead in turn"));
        }
        is_admitted
    }

    /// Gives the lead back to the first voter, once all voters have everything.
    ///
    /// The first of an even number of voters has two votes, and can do more as a leader.
    pub(super) fn return_lead(&mut self) {
        let is_idle = self.is_leading() && self.awaited().is_none();
        if is_idle {
            self.hand_back_lead(0);
        }
    }

    /// Gives the lead back to the first voter, if that has acknowledged the log up to `end`.
    pub(crate) fn hand_back_lead(&mut self, end: u64) {
        let is_ready = self.durable.is_admitted(0) && self.peers[0].acked >= Some(end);
        if self.is_leading() && self.own > 0 && is_ready {
            let voters = self.peers.len() as u64;
            self.begin_term(self.durable.term + voters - self.own as u64);
        }
    }
}
