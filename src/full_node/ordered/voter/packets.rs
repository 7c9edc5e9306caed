//! Packets in and out: addressing, and dispatch to joining, the recovery check or the replica.
//!
//! A retransmitted packet also checks its route: each node on the way pings the next, so a dead hub
//! is soon replaced by a [backup hub](crate::gossip), and the transport looks for a detour.

use super::{Letter, Packet, Stage, Voter};
use crate::item::Item;
use crate::limits::Limit;
use crate::ordered::obstacle::Obstacle;
use crate::time::Instant;

impl<C: Item + Eq, S: Item> Voter<C, S> {
    /// Handles a packet from the inbox.
    pub(super) fn open_packet(&mut self, now: Instant, packet: Packet<C, S>) {
        let from = packet.from;
        if from >= self.node.nodes || from == self.node.index {
            return;
        }

        self.has_contact = true;

        // Logs from before cluster IDs have no other way of showing that the cluster exists.
        if packet.letter.commit() > 0 {
            self.handle_existing_cluster();
        }

        let is_log = matches!(packet.letter, Letter::Log(_));
        self.handle_letter(now, packet);

        // Only the log's own messages restart the wait. Otherwise a stream of forwarded commands
        // would keep a dead leader from being replaced.
        if is_log {
            self.timer.restart(self.is_leading());
            self.update_timer(now);
        }
    }

    /// Passes a letter to the roll call, the recovery check or the replica.
    fn handle_letter(&mut self, now: Instant, packet: Packet<C, S>) {
        let from = packet.from;
        let is_from_voter = from < self.voters;
        match packet.letter {
            // The roll call (`join.rs`).
            Letter::Greeting(roll) if is_from_voter => {
                self.handle_greeting(now, from, packet.epoch, &roll);
            }
            Letter::Founders(founders) => self.handle_founders(now, &founders),

            // The recovery check (`recovery.rs`): a question, and the two possible verdicts.
            Letter::Check(memory) if is_from_voter => self.check_memory(from, memory),
            Letter::Verified if is_from_voter => self.handle_verified(from),
            Letter::Stale(memory) if is_from_voter => self.handle_stale_journal(from, &memory),

            // A voter that lost its memory has caught up, and wants to count again.
            Letter::Admit(incarnation) if is_from_voter => {
                if let Stage::Active(replica) = &mut self.stage {
                    replica.allow_admission(from, incarnation);
                }
            }

            Letter::Propose(command) => {
                // The sender retries a dropped command, so it gets none of the reserved room.
                let bytes = self.pending_bytes();
                if !self.limits.is_reached(Limit::PendingBytes, bytes) {
                    self.add_command(now, command, 0);
                }
                if let Obstacle::AbsentVoters(voters) = self.obstacle() {
                    self.send(from, Letter::Absent(voters));
                }
            }

            Letter::Log(_) => self.handle_log_message(packet),
            // The other letters are for the transport or the workload.
            _ => {}
        }
    }

    /// Passes a message to the replica. A voter that is joining or recovering buffers it instead,
    /// if there is room; the sender retransmits what matters.
    fn handle_log_message(&mut self, packet: Packet<C, S>) {
        if self.replica().is_none() || self.is_recovering() {
            let bytes = self.early.iter().map(Packet::weight).sum();
            let is_full = self
                .limits
                .is_reached(Limit::EarlyMessages, self.early.len())
                || self.limits.is_reached(Limit::EarlyBytes, bytes);
            if !is_full {
                self.early.push(packet);
            }
            return;
        }

        if let Letter::Log(message) = packet.letter
            && !self.predates_founders(packet.from, packet.epoch, message.incarnation)
            && let Stage::Active(replica) = &mut self.stage
        {
            replica.handle_message(packet.from, message);
        }
    }

    /// Passes the buffered messages to the replica.
    pub(super) fn handle_early_messages(&mut self) {
        for packet in std::mem::take(&mut self.early) {
            self.handle_log_message(packet);
        }
    }

    /// Queues a letter. It checks its route if the receiver has yet to reply.
    pub(super) fn send(&mut self, to: usize, letter: Letter<C, S>) {
        self.sent += 1;
        self.outbox.push(Packet {
            from: self.node.index,
            to,
            epoch: self.node.epoch,
            number: self.sent,
            checks_route: match &self.stage {
                Stage::Active(replica) => replica.is_silent(to),
                Stage::Joining(_) => matches!(letter, Letter::Greeting(_)),
            },
            detour: None,
            letter,
        });
    }
}
