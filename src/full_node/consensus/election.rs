//! Leader election: the candidate collects votes and adopts the newest log.

use std::fmt::Debug;

use super::configuration::{Configuration, count_jointly, find_undecided};
use super::durable::Record;
use super::log::LogPart;
use super::message::Vote;
use super::{OnTimeout, Replica, Tally};

/// A replica's state in the current term's election.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Election {
    /// No vote is owed, and this replica is not a unanimous leader.
    None,
    /// This follower owes the candidate a vote carrying its log from `start` on.
    VoteRequested { start: u64 },
    /// This leader won every vote, and no voter has lost its memory since. It may then commit with
    /// acks from unadmitted voters; see `can_commit` in `replication.rs`.
    Unanimous,
}

impl<C: Clone + Eq + Debug, S: Clone + Debug> Replica<C, S> {
    /// Enters a new term. A follower asks the leader for its log; the candidate requests votes.
    ///
    /// After a restart this may skip past `term`, which the voter may have seen and forgotten.
    pub(super) fn begin_term(&mut self, term: u64) {
        self.enter_term(term.max(self.min_term));
    }

    /// Enters `term` without skipping ahead.
    pub(super) fn enter_term(&mut self, term: u64) {
        self.record(Record::Term(term));

        // The candidate announces the term to everyone, and the others only to the candidate.
        let leader = self.leader();
        for (voter, peer) in self.peers.iter_mut().enumerate() {
            let is_due = voter != self.own && (leader == self.own || voter == leader);
            peer.begin_term(is_due);
        }

        self.election = Election::None;
        self.on_timeout = OnTimeout::Retransmit;
    }

    /// Handles a vote request from a candidate whose commit index is `commit`.
    ///
    /// The vote carries the log from the lower of the two commit indices. The logs should agree
    /// below that, and one extra entry lets the candidate check.
    pub(super) fn handle_vote_request(&mut self, commit: u64) {
        if !self.has_joined() {
            let mut start = commit.min(self.durable.commit);
            if start > self.durable.log.first() {
                start -= 1;
            }
            self.election = Election::VoteRequested { start };
        }

        let leader = self.leader();
        self.peers[leader].is_due = true;
    }

    /// Keeps a vote until the turn ends and the votes are counted. A vote is unusable if its log
    /// would leave a gap after this candidate's committed entries.
    pub(super) fn handle_vote(&mut self, from: usize, vote: Vote<C, S>) {
        if self.is_leading() {
            // The vote is late, so its sender needs the log.
            self.retransmit(from);
        } else if vote.log.snapshot.is_some() || vote.log.start <= self.durable.commit {
            self.peers[from].vote = Some(vote);
        }
    }

    /// The votes for this candidate, including its own, as `(voter, is_admitted)` pairs.
    fn votes(&self) -> impl Iterator<Item = (usize, bool)> + Clone {
        let votes = self
            .peers
            .iter()
            .enumerate()
            .filter_map(|(voter, peer)| Some((voter, peer.vote.as_ref()?.is_admitted)));
        let own = (self.own, self.durable.is_admitted(self.own));
        votes.chain([own])
    }

    /// Counts the votes for this candidate.
    pub(super) fn count_votes(&self) -> Tally {
        count_jointly(&self.electing_configurations(), self.votes())
    }

    /// Becomes the current term's leader if there are enough votes.
    pub(super) fn try_to_lead(&mut self) {
        let tally = self.count_votes();
        if !self.is_elected(tally) {
            // If everyone has voted, the missing votes are those of removed voters.
            if self.votes().count() == self.peers.len() {
                self.needed_voters = find_undecided(&self.electing_configurations(), self.votes());
            }
            return;
        }

        // Note what else the votes say before they are consumed. The last configuration is the
        // current one.
        let mut former = self.electing_configurations();
        former.pop();
        let has_voted: Vec<bool> = self.peers.iter().map(|peer| peer.vote.is_some()).collect();

        let mut newest = self.take_newest_vote();
        if self.is_contradicted_by(&newest.log) {
            // A majority lost entries that are committed here and moved on. Adopting its log would
            // put the majority's later entries on top of this voter's earlier ones. Logs are only
            // compared near their ends, so nobody would notice. Start afresh instead.
            self.lose_memory(self.incarnation_above(self.incarnation()));
            return;
        }

        // If the number of voters has changed, the former majorities are needed until the next
        // entry commits.
        newest.log.configuration = Some(Configuration {
            voters: self.peers.len(),
            start: if former.is_empty() {
                0
            } else {
                newest.log.end()
            },
            former,
        });

        // Having the term's log is what makes a candidate the leader.
        self.adopt_log(self.durable.term, newest.log);
        self.election = if tally.is_complete() {
            Election::Unanimous
        } else {
            Election::None
        };
        self.announce_log(&has_voted);
    }

    /// Whether these votes elect this candidate.
    ///
    /// A majority is not enough for one that has lost its memory, because it may have led this very
    /// term. Its old entries could still be in flight, and would conflict with a second log for the
    /// term. If everyone votes, nobody holds an entry from this term.
    fn is_elected(&self, tally: Tally) -> bool {
        tally.is_complete() || (tally.is_majority() && self.is_admitted())
    }

    /// Consumes the votes, and returns the one with the newest log, which may be this replica's.
    fn take_newest_vote(&mut self) -> Vote<C, S> {
        // Adopting an empty part at the end of the log leaves the entries as they are.
        let own = Vote {
            log_term: self.durable.log_term,
            log: LogPart::empty(self.durable.log.end()),
            is_admitted: true,
        };

        // A log that lacks committed entries comes from a voter that has unknowingly lost its
        // memory. Committed entries never change, so it cannot win.
        let commit = self.durable.commit;
        let votes = self
            .peers
            .iter_mut()
            .filter_map(|peer| peer.vote.take())
            .filter(|vote| vote.log.end() >= commit);

        // The newest log has all committed entries, and is adopted whole. Term comes before length,
        // because a long log from an old term may lack committed entries.
        votes
            .chain([own])
            .max_by_key(|vote| (vote.log_term, vote.log.end()))
            .expect("the votes should include this replica's own")
    }

    /// Schedules a new leader's first message to each voter. `has_voted` is indexed by voter.
    fn announce_log(&mut self, has_voted: &[bool]) {
        for (voter, &has_voted) in has_voted.iter().enumerate() {
            self.peers[voter].begin_term(voter != self.own);

            // Without its vote, what we know about a voter may be long out of date. Marking it as
            // silent gets it a probe instead of a long log.
            let may_lack_much = self.peers[voter]
                .start()
                .is_some_and(|start| self.is_long(start));
            if !has_voted && voter != self.own && may_lack_much {
                self.peers[voter].expect_reply();
            }
        }
    }

    /// Starts the next term that this voter leads. Returns false, and does nothing, if it is
    /// ineligible because it has lost its memory.
    pub(crate) fn stand_for_election(&mut self) -> bool {
        if !self.is_admitted() {
            return false;
        }

        let term = (self.durable.term + 1..)
            .find(|term| self.leader_of(*term) == self.own)
            .expect("each voter should lead one of the next terms");
        self.begin_term(term);
        true
    }

    /// Returns leadership to the first voter once everyone has caught up.
    ///
    /// With an even number of voters, the first has two votes, so it makes the best leader.
    pub(super) fn hand_back_if_idle(&mut self) {
        let is_idle = self.is_leading() && !self.is_waiting();
        if is_idle {
            self.hand_back_lead(0);
        }
    }

    /// Returns leadership to the first voter if it has acknowledged the log up to `end`. Every
    /// vote would repeat the uncommitted entries, so this waits while they are long.
    pub(crate) fn hand_back_lead(&mut self, end: u64) {
        let is_ready = self.durable.is_admitted(0) && self.peers[0].acked >= Some(end);
        if self.is_leading() && self.own > 0 && is_ready && !self.is_long(self.durable.commit) {
            // The first voter leads the terms that are multiples of the number of voters.
            let voters = self.peers.len() as u64;
            self.begin_term(self.durable.term + voters - self.own as u64);
        }
    }
}
