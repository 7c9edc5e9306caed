//! Joining: how a voter without a journal finds out whether it has lost its memory.
//!
//! Soon after its start, it holds a [roll call](crate::cluster::RollCall). A founder of a new
//! cluster begins with incarnation 0, and counts at once. A latecomer begins a new incarnation,
//! which has to be admitted first.
//!
//! The [cluster's ID](crate::cluster) decides sooner. A voter that hears the ID while its log is
//! empty was not there when the cluster was founded, or has forgotten that it was. This holds at any
//! time, so it makes no difference whether the voter has restarted meanwhile, or who tells it.

use std::time::Duration;

use super::{Letter, Stage, Voter};
use crate::cluster::{Roll, RollCall, Standing};
use crate::consensus::Replica;
use crate::item::Item;
use crate::time::Instant;

/// How long a voter waits before its first greeting, unless a client or a peer speaks first.
/// Maelstrom stops reading from a node that writes to one that it has not started yet.
const GREETING_DELAY: Duration = Duration::from_secs(1);

/// How long a voter waits before greeting the others again. On most networks the roll call is over
/// by then, so retries cost nothing.
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// The delay grows to a sixteenth of the time without progress, up to this. A voter that starts
/// late need not wait for it, since its own greeting completes the roll.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(5);

/// How long a voter accepts commands while its roll call makes no progress.
const PATIENCE: Duration = Duration::from_secs(1);

/// The state of a voter that is asking the others whether the cluster exists.
#[derive(Clone, Debug)]
pub(super) struct Joining {
    pub roll_call: RollCall,
    /// When to greet the others; `None` before the first turn.
    pub greet_at: Option<Instant>,
    /// When the first greetings were sent, or later, when the roll became complete.
    progress_at: Option<Instant>,
}

impl Joining {
    pub fn new(roll_call: RollCall) -> Joining {
        Joining {
            roll_call,
            greet_at: None,
            progress_at: None,
        }
    }
}

impl<C: Item + Eq, S: Item> Voter<C, S> {
    /// Whether the roll call has long lacked a voter, so that a command would wait in vain.
    pub fn is_stuck_joining(&self, now: Instant) -> bool {
        let Stage::Joining(joining) = &self.stage else {
            return false;
        };
        joining.progress_at.is_some_and(|at| now >= at + PATIENCE)
    }

    /// Counts a greeting in the roll call, or replies to it if that is over.
    pub(super) fn handle_greeting(&mut self, now: Instant, voter: usize, epoch: u64, roll: &Roll) {
        let Stage::Joining(joining) = &mut self.stage else {
            self.send(voter, Letter::Founders(self.founders.clone()));
            return;
        };
        let was_complete = joining.roll_call.is_complete();
        joining.roll_call.handle_greeting(voter, epoch, roll);

        // The others are waiting for this roll.
        if joining.roll_call.is_complete() && !was_complete {
            joining.progress_at = Some(now);
            joining.greet_at = Some(now);
        }
        self.continue_joining(now);
    }

    /// Handles the reply to a greeting.
    pub(super) fn handle_founders(&mut self, now: Instant, founders: &Roll) {
        if let Stage::Joining(joining) = &mut self.stage {
            joining.roll_call.handle_founders(founders);
            self.continue_joining(now);
        }
    }

    /// Greets the others if it is time to, and becomes active once the roll call is over.
    pub(super) fn continue_joining(&mut self, now: Instant) {
        let Stage::Joining(joining) = &mut self.stage else {
            return;
        };
        let standing = joining.roll_call.standing();

        let is_due = *joining.greet_at.get_or_insert(now + GREETING_DELAY) <= now;
        let is_prompted = self.has_contact || !self.waiting.is_empty();
        if is_due || (is_prompted && joining.progress_at.is_none()) {
            let waited = now - *joining.progress_at.get_or_insert(now);
            joining.greet_at = Some(now + (waited / 16).clamp(RETRY_DELAY, MAX_RETRY_DELAY));

            let greeting = Letter::Greeting(joining.roll_call.roll());
            let own = self.node.index;
            for voter in (0..self.voters).filter(|voter| *voter != own) {
                self.send(voter, greeting.clone());
            }
        }

        match standing {
            None => {}
            Some(Standing::Latecomer) => self.start(self.node.epoch),
            Some(Standing::Founder(roll)) => {
                self.founders = roll;
                self.start(0);
            }
        }
    }

    /// Notes that the cluster has committed something, which a [blank](Replica::is_blank) voter
    /// must have forgotten.
    pub(super) fn handle_existing_cluster(&mut self) {
        if self.replica().is_none_or(Replica::is_blank) {
            self.recovery = None;
            self.start(self.node.epoch);
        }
    }

    /// Whether a process of `voter` belongs to a cluster from before this one. Its messages look
    /// like a founder's, unless one of the two clusters has an ID.
    pub(super) fn predates_founders(&self, voter: usize, epoch: u64, incarnation: u64) -> bool {
        let is_older = self.founders.get(voter).is_some_and(|first| epoch < *first);
        is_older && incarnation == 0 && self.cluster().is_none()
    }

    /// Becomes active with an empty log. `incarnation` is 0 in a new cluster, and nonzero after
    /// memory loss.
    pub(super) fn start(&mut self, incarnation: u64) {
        let mut replica = self.adapt(Replica::new(self.voters, self.node.index, incarnation));
        replica.set_founding(self.founding);

        // Clients are still waiting for the commands that were buffered, or held by an old replica.
        for command in self.pending() {
            replica.propose_with_reserve(command.clone(), self.reserve());
        }
        self.waiting.clear();

        // Announce the new incarnation, which needs a log.
        if incarnation > 0 {
            replica.repeat_messages();
        }

        // Messages buffered while joining are handled now. Those buffered during a failed recovery
        // check were meant for the old incarnation, and are dropped.
        if self.replica().is_some() {
            self.early.clear();
        }
        self.stage = Stage::Active(Box::new(replica));
        self.handle_early_messages();
    }
}
