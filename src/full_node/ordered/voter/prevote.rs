//! Pre-vote: whether a voter whose timer keeps expiring may begin a new term.
//!
//! A new term deposes the leader, so it should be one that can succeed. Timeouts alone do not show
//! that. They also expire on a voter that can send but not receive, and on a network that is slower
//! than the voter believes. So the voter pings the others (compare Ongaro, 2014, section 9.6), and
//! waits until all of these hold:
//!
//! - Enough voters to elect a leader have recently replied, and were not in a long transfer. Such a
//!   transfer involves the leader, whose own reply may be queued behind it.
//! - There has been no progress for [`ROUND_TRIPS`] round trips, as measured by those replies.
//! - The leader is not in the middle of a long transfer, which a new term would have to start over.
//! - The leader has stopped replying, or has made no progress for [`LEADER_GRACE_PERIOD`].

use std::collections::BTreeMap;
use std::time::Duration;

use crate::consensus::{Body, Message, Replica, Vote, is_majority};
use crate::item::Item;
use crate::limits::{Limit, Limits};
use crate::ordered::transport::Pong;
use crate::ordered::wire::entry_weight;
use crate::time::Instant;

/// How many round trips a term may go without progress. An election takes two, and the path to the
/// leader may be twice as long as the measured ones.
const ROUND_TRIPS: u32 = 4;

/// How long a leader that replies to pings may take to commit. It can be stuck for good, for
/// example if most voters have lost their memory, but usually it is looking for routes or for
/// another quorum.
const LEADER_GRACE_PERIOD: Duration = Duration::from_secs(4);

/// How long a pong counts as proof of life: the maximum interval between pings.
const PONG_LIFETIME: Duration = Duration::from_secs(1);

/// How long a pong counts towards the majority: slightly longer than the time between discoveries.
const SUPPORT_LIFETIME: Duration = Duration::from_millis(3500);

/// How long a transfer is presumed active after it was last seen. Direct pings queue up behind its
/// parts, so this must cover the time between two discoveries, which take other links.
const TRANSFER_PATIENCE: Duration = Duration::from_secs(4);

/// Whether a message is a vote for a candidate that lacks much of the committed log. Clients would
/// have to wait for a majority to catch it up, so the voter should run for election itself.
pub fn is_costly_vote<C: Item, S: Item>(message: &Message<C, S>, limits: &Limits) -> bool {
    let Body::Vote(Vote { log, .. }) = &message.body else {
        return false;
    };

    // Weigh the committed entries in the vote. Skip the first, which the candidate already has and
    // uses to compare the logs (see `handle_vote_request` in `consensus/election.rs`).
    let committed = message.commit.saturating_sub(log.start) as usize;
    let lacking = log.entries.iter().take(committed).skip(1).map(entry_weight);
    let state = log.snapshot.iter().map(|snapshot| snapshot.state.weight());
    limits.is_exceeded(Limit::VoteBytes, state.chain(lacking).sum())
}

/// How far a replica has come. Any change restarts the wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Progress {
    term: u64,
    log_term: Option<u64>,
    commit: u64,
}

/// A pong from a voter that could take part in an election.
#[derive(Clone, Copy, Debug)]
struct Support {
    replied_at: Instant,
    round_trip: Duration,
}

/// What a voter has learned since it started waiting.
#[derive(Clone, Debug, Default)]
pub struct PreVote {
    voters: usize,
    own: usize,
    /// `None` if the replica is idle.
    progress: Option<Progress>,
    /// When `progress` last changed.
    waiting_since: Instant,
    /// Until this time, the leader is excused for making no progress, and no new term may begin.
    excused_until: Instant,
    /// Each voter's last pong, counting only pings sent after `waiting_since`.
    supporters: BTreeMap<usize, Support>,
}

impl PreVote {
    pub fn new(voters: usize, own: usize) -> PreVote {
        PreVote {
            voters,
            own,
            ..PreVote::default()
        }
    }

    /// Restarts the wait if the replica has made progress.
    pub fn update<C: Item + Eq, S: Item>(&mut self, now: Instant, replica: &Replica<C, S>) {
        let durable = replica.durable();
        let progress = replica.is_waiting().then_some(Progress {
            term: durable.term,
            log_term: durable.log_term,
            commit: durable.commit,
        });

        if self.progress != progress {
            self.progress = progress;
            self.waiting_since = now;
            self.excused_until = now;
            self.supporters.clear();
        }
    }

    /// Notes evidence that the leader is in the middle of a transfer.
    pub fn handle_transfer(&mut self, now: Instant) {
        self.excused_until = now + TRANSFER_PATIENCE;
    }

    /// Notes that a long message has reached the leader, which must now make progress.
    pub fn handle_delivery(&mut self, now: Instant) {
        self.excused_until = now + PONG_LIFETIME;
    }

    /// Counts a pong as support for an election. One from the leader also buys the leader time.
    pub fn handle_pong<C: Item + Eq, S: Item>(
        &mut self,
        now: Instant,
        pong: Pong,
        replica: &Replica<C, S>,
    ) {
        let predates_wait = pong.sent_at < self.waiting_since;
        let is_from_voter = pong.from < self.voters;
        if predates_wait || !is_from_voter {
            return;
        }

        let is_in_transfer = pong.is_busy;
        if !is_in_transfer {
            let support = Support {
                replied_at: now,
                round_trip: now - pong.sent_at,
            };
            self.supporters.insert(pong.from, support);
        }

        if pong.from != replica.leader() {
            return;
        }

        let durable = replica.durable();
        let is_leader_elected = durable.log_term == Some(durable.term);
        if is_in_transfer {
            self.handle_transfer(now);
        } else if pong.has_new_route {
            // This voter's messages may not have been reaching the leader until now.
            self.excused_until = self.excused_until.max(now + PONG_LIFETIME);
        } else if is_leader_elected {
            // The leader is alive, but that excuses it only for the grace period.
            let grace_ends_at = self.waiting_since + LEADER_GRACE_PERIOD;
            let until = (now + PONG_LIFETIME).min(grace_ends_at);
            self.excused_until = self.excused_until.max(until);
        }
    }

    /// Whether the voter may begin a new term at `now`.
    pub fn is_won<C: Item + Eq, S: Item>(&self, now: Instant, replica: &Replica<C, S>) -> bool {
        // A pong counts if it is recent, and the wait has lasted several times its round trip.
        let replied = self
            .supporters
            .iter()
            .filter(|(_, support)| now < support.replied_at + SUPPORT_LIFETIME)
            .filter(|(_, support)| self.waiting_since + support.round_trip * ROUND_TRIPS <= now)
            .map(|(voter, _)| *voter);

        // As in the election itself, a voter that has lost its memory does not count its own vote,
        // but all voters together are always enough.
        let has_all = replied.clone().count() + 1 == self.voters;
        let own = replica.is_admitted().then_some(self.own);
        self.excused_until <= now && (has_all || is_majority(self.voters, replied.chain(own)))
    }
}
