//! Joining: how a voter without a journal finds out whether it has lost its memory.
//!
//! Such a voter cannot tell a new cluster from one it has forgotten. It asks the other voters and
//! waits about [`JOIN_TIME`] for their replies. If any of them remembers an earlier process of this
//! node, the voter starts a new incarnation, which has to be admitted before it counts.
//!
//! If some do not reply, the voter assumes that the cluster is new. It may be wrong, and an absent
//! voter may hold entries from the terms it would lead. So it derives its terms from the clock.
//!
//! The journal records that joining has begun, as a lone `Term(0)`. If the process is killed now,
//! the others will remember it, so its successor starts a new incarnation right away. Finding out
//! later would cost it whatever it had committed in the meantime.
//!
//! A voter that has itself restarted does not remember the others' processes, so it assumes that
//! any voter without a journal has lost its memory.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Letter, Stage, Voter};
use crate::consensus::{Message, Replica, is_majority};
use crate::item::Item;
use crate::time::Instant;

/// How long a voter with no journal waits for the others at startup. If some are cut off from the
/// start, the first commands are delayed by this much.
const JOIN_TIME: Duration = Duration::from_secs(1);

/// How long a voter waits if nobody has replied, unless it is a majority on its own. It cannot
/// commit anything alone, the network may just be slow, and starting without the replies would cost
/// an election.
const MAX_JOIN_TIME: Duration = Duration::from_secs(4);

/// How long a voter waits before asking the silent ones again. On most networks all replies have
/// arrived by then, so retries cost nothing.
const JOIN_RETRY_DELAY: Duration = Duration::from_millis(500);

/// The state of a voter that is asking the others whether they remember it.
#[derive(Clone, Debug)]
pub(super) struct Joining<C, S> {
    started: Instant,
    pub until: Instant,
    /// When to ask the silent voters again.
    pub retry_at: Instant,
    replied: BTreeSet<usize>,
    /// Client commands, buffered until the voter has joined.
    pub commands: Vec<C>,
    /// Messages from other voters, also buffered until then.
    pub messages: Vec<(usize, Message<C, S>)>,
}

impl<C: Item + Eq, S: Item> Voter<C, S> {
    /// Starts joining, if the voter is new.
    pub(super) fn join(&mut self, now: Instant) {
        if !matches!(self.stage, Stage::New) {
            return;
        }
        let is_majority_alone = is_majority(self.voters, [self.node.index].into_iter());
        let wait = if is_majority_alone {
            JOIN_TIME
        } else {
            MAX_JOIN_TIME
        };
        self.stage = Stage::Joining(Joining {
            started: now,
            until: now + wait,
            retry_at: now + JOIN_RETRY_DELAY,
            replied: BTreeSet::new(),
            commands: Vec::new(),
            messages: Vec::new(),
        });
        for voter in 0..self.voters {
            if voter != self.node.index {
                self.send(voter, Letter::hello(true));
            }
        }
        self.finish_joining(now);
    }

    /// Counts another voter's reply, if this one is still joining.
    pub(super) fn add_reply(&mut self, now: Instant, voter: usize) {
        let Stage::Joining(joining) = &mut self.stage else {
            return;
        };
        joining.replied.insert(voter);
        let time = now - joining.started;
        if time > JOIN_TIME && self.node.index > 0 && !joining.replied.contains(&0) {
            // The first leader is down, so the delay came from finding a backup hub, and an
            // election is needed anyway.
            joining.until = now;
            return;
        }
        // The first reply may be the hub's. Replies relayed by it take twice as long.
        joining.until = joining.until.min(joining.started + JOIN_TIME.max(time * 2));
        self.timer.set_round_trip(time);
        if time > JOIN_TIME {
            // The default timeout would depose the first leader before its first message arrives.
            self.timer.restart(true);
        }
    }

    /// Asks again, since a request or its reply may have been dropped. With no replies, this voter
    /// would assume that it is starting for the first time.
    pub(super) fn continue_joining(&mut self, now: Instant) {
        let Stage::Joining(joining) = &mut self.stage else {
            return;
        };
        if joining.retry_at > now || joining.until <= now {
            return;
        }
        joining.retry_at = now + JOIN_RETRY_DELAY;
        let silent = |voter: &usize| *voter != self.node.index && !joining.replied.contains(voter);
        let silent: Vec<usize> = (0..self.voters).filter(silent).collect();
        for voter in silent {
            self.send(voter, Letter::hello(true));
        }
    }

    /// Becomes active if every voter has replied or time is up.
    pub(super) fn finish_joining(&mut self, now: Instant) {
        if let Stage::Joining(joining) = &self.stage
            && (joining.until <= now || joining.replied.len() + 1 == self.voters)
        {
            self.start(0);
        }
    }

    /// Becomes active with an empty log. `incarnation` is 0 in a new cluster, and nonzero after
    /// memory loss.
    pub(super) fn start(&mut self, incarnation: u64) {
        let mut replica = Replica::new(self.voters, self.node.index, incarnation)
            .with_limits(self.limits.clone(), C::weight);
        replica.set_founding(self.founding);
        match std::mem::replace(&mut self.stage, Stage::New) {
            Stage::New => {}
            Stage::Joining(joining) => {
                if incarnation == 0 && joining.replied.len() + 1 < self.voters {
                    replica.assume_new_cluster(self.node.epoch);
                }
                for command in joining.commands {
                    replica.propose_with_reserve(command, self.reserve());
                }
                for (voter, message) in joining.messages {
                    replica.handle_message(voter, message);
                }
            }
            Stage::Active(earlier) => {
                for command in earlier.pending_commands() {
                    replica.propose_with_reserve(command.clone(), self.reserve());
                }
            }
        }
        self.stage = Stage::Active(Box::new(replica));
    }

    pub(super) fn is_joining(&self) -> bool {
        matches!(self.stage, Stage::Joining(_))
    }
}
