//! Packets in and out: addressing, and dispatch to joining, the recovery check or the replica.
//!
//! Every packet carries the sender's epoch and the first epoch it saw from the receiver. That is
//! how a process learns that it had a predecessor whose state was lost.
//!
//! A retransmitted packet also checks its route: each node on the way pings the next, so a dead hub
//! is soon replaced by a backup hub, and the transport looks for a detour.

use super::join::Joining;
use super::recovery::RecoveryCheck;
use super::{Letter, Packet, Stage, Voter};
use crate::item::Item;
use crate::limits::Limit;
use crate::ordered::wire::message_weight;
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
        // A sender that has never heard from this node may have lost its memory. After a restart
        // this node cannot tell, so it assumes so unless the sender has a journal.
        let may_have_forgotten = packet.peer == 0 && self.has_restarted();
        self.epochs.entry(from).or_insert(if may_have_forgotten {
            UNKNOWN_EPOCH
        } else {
            packet.epoch
        });
        self.join(now);

        // Whether the sender has heard from an earlier process of this node, whose state was lost.
        // That may come to light only after this process is active.
        let is_remembered = match packet.peer {
            UNKNOWN_EPOCH => self.is_joining() || is_first_contact && !self.has_committed(),
            peer => peer != 0 && peer != self.node.epoch,
        };
        if is_remembered && !self.has_restarted() {
            self.start(self.node.epoch);
        }
        if from < self.voters && packet.peer != 0 {
            self.add_reply(now, from);
        }
        let is_log = matches!(packet.letter, Letter::Log(_));
        match packet.letter {
            Letter::Log(_) if may_have_forgotten => {
                // The reply tells the sender whether it has lost its memory. It then retransmits.
                self.send(from, Letter::hello(false));
            }
            // A voter that has only just started joining has sent its own hello.
            Letter::Hello { asks, memory, .. } if asks && !was_new => {
                self.reply_to_hello(from, memory.as_ref());
            }
            Letter::Hello {
                is_complete,
                memory,
                ..
            } => match (is_complete, &mut self.stage) {
                (Some(true), _) => self.handle_verified(from),
                (Some(false), _) => self.handle_stale_journal(from, memory),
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
            Letter::Log(message) => match (&mut self.recovery, &mut self.stage) {
                (
                    Some(RecoveryCheck {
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
            // A rejected command is retried, and the transport handles the other letters.
            _ => {}
        }
        self.finish_joining(now);
        if is_log {
            self.timer.restart(self.is_leading());
            self.update_timer(now);
        }
    }

    pub(super) fn send(&mut self, to: usize, letter: Letter<C, S>) {
        self.sent += 1;
        // After a restart, this voter has forgotten any epochs that it had seen.
        let unknown = if self.has_restarted() {
            UNKNOWN_EPOCH
        } else {
            0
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

    /// Whether this process knows that it had a predecessor.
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
