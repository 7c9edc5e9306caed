//! Proof of memory: how a restarted voter finds out whether its journal is complete.
//!
//! The journal may be an old copy. The voter therefore describes its log to the others
//! ([`Memory`]) and does not vote until a majority has confirmed that nothing is missing. If
//! something is, it carries on like a voter without a journal.
//!
//! It keeps asking until every voter has answered, because an absent leader may hold acks that
//! nobody else knows about.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Letter, Stage, Voter, wire};
use crate::consensus::{Memory, Message, is_majority};
use crate::item::Item;
use crate::time::Instant;

/// How long a restarted voter waits for the answers of all others. After that a majority is enough.
///
/// Unit: time. The others may suspect this node, because it was away, and drop their first answer.
/// So there must be time for some questions.
const MAX_PROOF_TIME: Duration = Duration::from_secs(2);

/// The time between the first two questions of a restarted voter. It doubles each time.
const MIN_PROOF_PAUSE: Duration = Duration::from_millis(300);

/// The longest time between two questions of a restarted voter.
///
/// Unit: time. It is that between two messages of a leader to a voter that stays away.
const MAX_PROOF_PAUSE: Duration = Duration::from_secs(3);

/// A voter that has restarted, and asks the others whether its journal is complete.
#[derive(Clone, Debug)]
pub(super) struct Proof<C, S> {
    /// Whether a majority has confirmed the memory. Until then the voter takes no part in any term.
    pub has_majority: bool,
    /// The term of the log with which the voter takes part.
    log_term: Option<u64>,
    /// When a majority of answers is enough; `None` before the first question.
    ends_at: Option<Instant>,
    /// When the voter asks again.
    pub ask_at: Instant,
    pause: Duration,
    /// The voters that have confirmed the memory.
    confirmed: BTreeSet<usize>,
    /// The messages of the other voters meanwhile.
    pub messages: Vec<(usize, Message<C, S>)>,
}

impl<C, S> Proof<C, S> {
    pub fn new() -> Proof<C, S> {
        Proof {
            has_majority: false,
            log_term: None,
            ends_at: None,
            ask_at: Instant::ZERO,
            pause: MIN_PROOF_PAUSE,
            confirmed: BTreeSet::new(),
            messages: Vec::new(),
        }
    }
}

impl<C: Item + Eq, S: Item> Voter<C, S> {
    /// Answers the question of another voter. If that voter has restarted, the answer says whether
    /// its memory is complete.
    pub(super) fn answer_hello(&mut self, from: usize, memory: Option<&Memory>) {
        let is_complete = memory.filter(|_| from < self.voters).map(|memory| {
            // A voter without any log knows of nothing that could be missing.
            !matches!(&self.stage, Stage::Active(replica)
                if replica.has_more_than(from, memory, wire::checksum))
        });
        self.post(
            from,
            Letter::Hello {
                asks: false,
                memory: None,
                is_complete,
            },
        );
    }

    /// Asks the other voters whether the memory of this one is complete.
    fn ask_for_proof(&mut self, now: Instant) {
        let Stage::Active(replica) = &self.stage else {
            return;
        };
        let Some(memory) = replica.memory(wire::checksum) else {
            self.take_part();
            self.proof = None;
            return;
        };
        let Some(proof) = &mut self.proof else { return };
        proof.ends_at.get_or_insert(now + MAX_PROOF_TIME);
        proof.ask_at = now + proof.pause;
        proof.pause = (proof.pause * 2).min(MAX_PROOF_PAUSE);
        let is_asked =
            |voter: &usize| *voter != self.node.index && !proof.confirmed.contains(voter);
        let asked: Vec<usize> = (0..self.voters).filter(is_asked).collect();
        for voter in asked {
            let memory = Some(memory.clone());
            self.post(
                voter,
                Letter::Hello {
                    asks: true,
                    memory,
                    is_complete: None,
                },
            );
        }
    }

    /// Another voter has confirmed the memory of this one.
    pub(super) fn confirm_memory(&mut self, voter: usize) {
        if let Some(proof) = &mut self.proof
            && voter < self.voters
        {
            proof.confirmed.insert(voter);
            if proof.confirmed.len() + 1 == self.voters {
                self.take_part();
                self.proof = None;
                if let Stage::Active(replica) = &mut self.stage {
                    replica.trust_memory();
                }
            }
        }
    }

    /// Takes part if a majority is enough by now. Asks again if some answers are missing.
    pub(super) fn continue_proof(&mut self, now: Instant) {
        let Some(proof) = &self.proof else { return };
        let is_over = proof.ends_at.is_some_and(|at| at <= now);
        let is_due = proof.ask_at <= now;
        let confirmed = proof.confirmed.iter().copied().chain([self.node.index]);
        if is_over && is_majority(self.voters, confirmed) {
            self.take_part();
        }
        if is_due {
            self.ask_for_proof(now);
        }
    }

    /// Takes part from now on, with the memory of the journal.
    fn take_part(&mut self) {
        if let Some(proof) = self.proof.as_mut().filter(|proof| !proof.has_majority)
            && let Stage::Active(replica) = &mut self.stage
        {
            proof.has_majority = true;
            proof.log_term = replica.durable().log_term;
            let is_proven = proof.confirmed.len() + 1 == self.voters;
            replica.resume((!is_proven).then_some(self.node.epoch));
            for (voter, message) in proof.messages.drain(..) {
                replica.handle_message(voter, message);
            }
        }
    }

    /// Whether the voter takes no part yet, because no majority has confirmed its memory.
    pub(super) fn needs_proof(&self) -> bool {
        self.proof.as_ref().is_some_and(|proof| !proof.has_majority)
    }

    /// Whether the voter has taken part in a later term than that of its journal. A majority may count
    /// on this log, and no leader counts on the earlier acks any more.
    fn has_later_log(&self) -> bool {
        matches!((&self.proof, &self.stage), (Some(proof), Stage::Active(replica))
            if proof.has_majority && replica.durable().log_term > proof.log_term)
    }

    /// Another voter knows that the journal was incomplete. So this voter goes on as one without a
    /// journal, unless its log is a later one by now.
    pub(super) fn contradict_memory(&mut self, voter: usize) {
        if self.has_later_log() {
            self.confirm_memory(voter);
        } else if self.proof.take().is_some() {
            self.start(self.node.epoch);
        }
    }
}
