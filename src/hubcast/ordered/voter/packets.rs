//! Packets in and out: addressing, and dispatch to joining, the recovery check or the replica.
//!
//! A retransmitted packet also checks its route: each node on the way pings the next, so a dead hub
//! is soon replaced by a backup hub, and the transport looks for a detour.

use super::{Letter, Packet, Stage, Voter};
use crate::item::Item;
use crate::limits::Limit;
use crate::ordered::wire::message_weight;
use crate::time::Instant;

impl<C: Item + Eq, S: Item> Voter<C, S> {
    pub(super) fn open_packet(&mut self, now: Instant, packet: Packet<C, S>) {
        let from = packet.from;
        if from >= self.node.nodes || from == self.node.index {
            return;
        }
        let was_new = matches!(self.stage, Stage::New);
        self.has_contact = true;
        // Logs from before cluster IDs have no other way of showing that the cluster exists.
        if packet.letter.commit() > 0 {
            self.handle_existing_cluster();
        }
        self.join(now);
        if from < self.voters {
            self.add_reply(now, from, &packet.letter, was_new);
        }
        let is_recovering = self.is_recovering();
        let is_log = matches!(packet.letter, Letter::Log(_));
        match packet.letter {
            Letter::Hello {
                asks: true, memory, ..
            } => self.reply_to_hello(from, memory.as_ref()),
            Letter::Hello {
                is_complete: Some(true),
                ..
            } => self.handle_verified(from),
            Letter::Hello {
                is_complete: Some(false),
                memory,
                ..
            } => self.handle_stale_journal(from, memory),
            Letter::Admit(incarnation) if from < self.voters => {
                if let Stage::Active(replica) = &mut self.stage {
                    replica.allow_admission(from, incarnation);
                }
            }
            Letter::Propose(command)
                if !self
                    .limits
                    .is_reached(Limit::PendingBytes, self.pending_bytes()) =>
            {
                self.add_command(now, command, 0);
            }
            Letter::Log(message) => match &mut self.stage {
                Stage::Active(replica) if !is_recovering => replica.handle_message(from, message),
                _ => {
                    let weights = self.early.iter().map(|(_, early)| message_weight(early));
                    let count = self.early.len();
                    if !self.limits.is_reached(Limit::EarlyMessages, count)
                        && !self.limits.is_reached(Limit::EarlyBytes, weights.sum())
                    {
                        self.early.push((from, message));
                    }
                }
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
        self.outbox.push(Packet {
            from: self.node.index,
            to,
            epoch: self.node.epoch,
            number: self.sent,
            checks_route: match &self.stage {
                Stage::Active(replica) => replica.is_silent(to),
                _ => matches!(letter, Letter::Hello { asks: true, .. }),
            },
            detour: None,
            letter,
        });
    }
}
