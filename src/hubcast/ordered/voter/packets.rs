//! Packets in and out: addressing, and dispatch to joining, the proof or the replica.
//!
//! Every packet names the sender's epoch and the first epoch it has seen of the receiver. That is
//! how a process learns that it had a predecessor whose memory is gone.
//!
//! A packet that repeats an unanswered one also checks its route: each node on the way pings the
//! next, so a dead hub is soon replaced by a backup hub, and the transport looks for a detour.

use super::join::Joining;
use super::proof::Proof;
use super::wire::message_weight;
use super::{Letter, Packet, Stage, Voter};
use crate::item::Item;
use crate::limits::Limit;
use crate::time::Instant;

/// Sent as `peer` by a restarted voter, which cannot tell whether it has met the receiver before.
const UNKNOWN_EPOCH: u64 = i64::MAX as u64;

impl<C: Item + Eq, S: Item> Voter<C, S> {
    pub(super) fn open_packet(&mut self, now: Instant, packet: Packet<C, S>) {
        let from = packet.from;
        if from >= self.node.nodes || from == self.node.index {
            return;
        }
        let was_new = matches!(self.stage, Stage::New);
        let is_first_contact = !self.epochs.contains_key(&from);
        // A sender that has no packet of this node may have lost its memory. After a restart, this
        // node cannot know. Then the sender counts as one that has, unless it has a journal.
        let may_be_forgetful = packet.peer == 0 && self.has_restarted();
        self.epochs.entry(from).or_insert(match may_be_forgetful {
            true => UNKNOWN_EPOCH,
            false => packet.epoch,
        });
        self.join(now);

        // The sender has received messages from an earlier process of this node, whose memory is
        // lost. That may show only after this process has begun to take part.
        let is_remembered = match packet.peer {
            UNKNOWN_EPOCH => self.is_joining() || is_first_contact && !self.has_committed(),
            peer => peer != 0 && peer != self.node.epoch,
        };
        if is_remembered && !self.has_restarted() {
            self.start(self.node.epoch);
        }
        if from < self.voters && packet.peer != 0 {
            self.add_answer(now, from);
        }
        let is_log = matches!(packet.letter, Letter::Log(_));
        match packet.letter {
            Letter::Log(_) if may_be_forgetful => {
                // The answer shows the sender whether its memory is lost. Then it repeats this.
                self.post(from, Letter::hello(false));
            }
            // A voter that joins now has asked the sender itself.
            Letter::Hello { asks, memory, .. } if asks && !was_new => {
                self.answer_hello(from, memory.as_ref());
            }
            Letter::Hello { is_complete, .. } => match (is_complete, &mut self.stage) {
                (Some(true), _) => self.confirm_memory(from),
                (Some(false), _) => self.contradict_memory(from),
                (None, Stage::Active(replica)) if is_first_contact => replica.repeat_messages(),
                (None, _) => {}
            },
            Letter::Propose(command)
                if !self
                    .limits
                    .is_reached(Limit::PendingBytes, self.pending_bytes()) =>
            {
                self.add_command(now, command, 0);
            }
            Letter::Log(message) => match (&mut self.proof, &mut self.stage) {
                (
                    Some(Proof {
                        has_majority: false,
                        messages,
                        ..
                    }),
                    _,
                )
                | (_, Stage::Joining(Joining { messages, .. })) => {
                    let weights = messages.iter().map(|(_, message)| message_weight(message));
                    if !self.limits.is_reached(Limit::EarlyMessages, messages.len())
                        && !self.limits.is_reached(Limit::EarlyBytes, weights.sum())
                    {
                        messages.push((from, message));
                    }
                }
                (_, Stage::Active(replica)) => replica.handle_message(from, message),
                (_, Stage::New) => {}
            },
            // A command that finds no room is retried, and the transport handles the other letters.
            _ => {}
        }
        self.finish_joining(now);
        if is_log {
            self.timer.restart(self.is_leading());
            self.update_timer(now);
        }
    }

    pub(super) fn post(&mut self, to: usize, letter: Letter<C, S>) {
        self.sent += 1;
        // After a restart this voter has no epoch of the others, which may have been before.
        let unknown = match self.has_restarted() {
            true => UNKNOWN_EPOCH,
            false => 0,
        };
        self.outbox.push(Packet {
            from: self.node.index,
            to,
            epoch: self.node.epoch,
            peer: self.epochs.get(&to).copied().unwrap_or(unknown),
            number: self.sent,
            checks_route: match &self.stage {
                Stage::Active(replica) => replica.is_silent(to),
                _ => matches!(letter, Letter::Hello { asks: true, .. }),
            },
            detour: None,
            letter,
        });
    }

    /// Whether this is not the first process of the node, as far as it has noticed.
    fn has_restarted(&self) -> bool {
        match &self.stage {
            Stage::Active(replica) => self.has_records || replica.incarnation() > 0,
            _ => false,
        }
    }

    fn has_committed(&self) -> bool {
        matches!(&self.stage, Stage::Active(replica) if replica.durable().commit > 0)
    }

    pub fn pending_bytes(&self) -> usize {
        match &self.stage {
            Stage::New => 0,
            Stage::Joining(joining) => joining.commands.iter().map(Item::weight).sum(),
            Stage::Active(replica) => replica.pending_commands().map(Item::weight).sum(),
        }
    }
}
