//! Running the [recovery check](crate::consensus#loss-of-memory) after a restart.
//!
//! The voter sends its [`Memory`] to the others, and resumes once a majority has verified it. If
//! something is missing, it carries on like a voter without a journal. It keeps asking until every
//! voter has replied, because an absent leader may hold acks that nobody else knows about.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Letter, Stage, Voter};
use crate::consensus::{Memory, is_majority};
use crate::item::Item;
use crate::ordered::wire;
use crate::time::Instant;

/// How long a restarted voter waits for everyone before settling for a majority. The others may
/// suspect it after its absence and drop their first reply, so this allows for several retries.
const MAX_CHECK_TIME: Duration = Duration::from_secs(2);

/// The delay before the first retry. It doubles each time.
const MIN_RETRY_DELAY: Duration = Duration::from_millis(300);

/// The longest time between retries, which matches how often a leader probes an unreachable voter.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(3);

/// The state of a restarted voter's recovery check.
#[derive(Clone, Debug, Default)]
pub(super) struct RecoveryCheck {
    /// Whether a majority has verified the journal. Until then, the voter stays out of all terms.
    pub has_majority: bool,
    /// The log's term when the voter resumed.
    log_term: Option<u64>,
    /// When to settle for a majority; `None` before the first request.
    ends_at: Option<Instant>,
    /// When to retry.
    pub retry_at: Instant,
    retry_delay: Duration,
    /// The voters that have verified the journal.
    verified_by: BTreeSet<usize>,
}

impl<C: Item + Eq, S: Item> Voter<C, S> {
    /// Tells a restarted voter whether its journal is complete.
    pub(super) fn check_memory(&mut self, from: usize, memory: Memory) {
        // A voter with no log cannot report anything missing.
        let is_stale = self
            .replica()
            .is_some_and(|replica| replica.has_more_than(from, &memory, wire::checksum));
        let verdict = if is_stale {
            Letter::Stale(memory)
        } else {
            Letter::Verified
        };
        self.send(from, verdict);
    }

    /// Asks the other voters whether this one's journal is complete.
    fn request_verification(&mut self, now: Instant) {
        let Some(memory) = self.memory() else {
            // A voter that knows it has lost its memory has nothing to verify.
            self.resume();
            self.recovery = None;
            return;
        };
        let Some(recovery) = &mut self.recovery else {
            return;
        };

        recovery.ends_at.get_or_insert(now + MAX_CHECK_TIME);
        recovery.retry_delay = (recovery.retry_delay * 2).clamp(MIN_RETRY_DELAY, MAX_RETRY_DELAY);
        recovery.retry_at = now + recovery.retry_delay;

        let asked: Vec<usize> = (0..self.voters)
            .filter(|voter| *voter != self.node.index && !recovery.verified_by.contains(voter))
            .collect();
        for voter in asked {
            self.send(voter, Letter::Check(memory.clone()));
        }
    }

    fn memory(&self) -> Option<Memory> {
        self.replica()?.memory(wire::checksum)
    }

    /// Notes that `voter` found nothing missing from the journal.
    pub(super) fn handle_verified(&mut self, voter: usize) {
        let Some(recovery) = &mut self.recovery else {
            return;
        };
        recovery.verified_by.insert(voter);

        // Once all the others have replied, nobody can know of anything that this voter forgot.
        if recovery.verified_by.len() + 1 == self.voters {
            self.resume();
            self.recovery = None;
            if let Stage::Active(replica) = &mut self.stage {
                replica.trust_memory();
            }
        }
    }

    /// Resumes if it is time to settle for a majority, and asks the silent voters again.
    pub(super) fn continue_recovery(&mut self, now: Instant) {
        let Some(recovery) = &self.recovery else {
            return;
        };
        let is_over = recovery.ends_at.is_some_and(|at| at <= now);
        let is_due = recovery.retry_at <= now;

        let verified_by = recovery
            .verified_by
            .iter()
            .copied()
            .chain([self.node.index]);
        if is_over && is_majority(self.voters, verified_by) {
            self.resume();
        }
        if is_due {
            self.request_verification(now);
        }
    }

    /// Starts participating, using the state from the journal.
    fn resume(&mut self) {
        if let Some(recovery) = &mut self.recovery
            && !recovery.has_majority
            && let Stage::Active(replica) = &mut self.stage
        {
            recovery.has_majority = true;
            recovery.log_term = replica.durable().log_term;

            // A voter that has not replied may know of forgotten terms. The epoch skips them.
            let is_verified = recovery.verified_by.len() + 1 == self.voters;
            replica.resume((!is_verified).then_some(self.node.epoch));
            self.handle_early_messages();
        }
    }

    /// Whether the voter is still waiting for a majority to verify its journal.
    pub(super) fn is_recovering(&self) -> bool {
        self.recovery
            .as_ref()
            .is_some_and(|recovery| !recovery.has_majority)
    }

    /// Whether the voter has joined a later term than its journal's. A majority may rely on this
    /// log, and no leader relies on the earlier acks any more.
    fn has_later_log(&self) -> bool {
        let (Some(recovery), Some(replica)) = (&self.recovery, self.replica()) else {
            return false;
        };
        recovery.has_majority && replica.durable().log_term > recovery.log_term
    }

    /// Handles a report that the journal was incomplete. This voter continues as if it had no
    /// journal, unless it has since received a newer log.
    ///
    /// `checked` is the memory that the report is about. If the log has changed since, the report
    /// proves nothing. Say the request describes 5 entries, and an ack for 6 overtakes it: the leader
    /// wrongly concludes that one was forgotten. Such a report is ignored, and the next retry asks
    /// again.
    pub(super) fn handle_stale_journal(&mut self, voter: usize, checked: &Memory) {
        let is_outdated = Some(checked) != self.memory().as_ref();
        if self.has_later_log() {
            self.handle_verified(voter);
        } else if !is_outdated && self.recovery.is_some() {
            self.recovery = None;
            self.start(self.node.epoch);
        }
    }
}
