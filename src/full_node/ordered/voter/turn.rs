//! A voter's turn: the inputs and the timer act on the replica, which yields records and packets.

use std::{iter, mem};

use super::prevote::is_costly_vote;
use super::{Input, Letter, Stage, TurnOutput, Voter};
use crate::consensus::{Founding, Record};
use crate::item::Item;
use crate::time::Instant;

impl<C: Item + Eq, S: Item> Voter<C, S> {
    /// Handles all inputs since the last turn, and returns the resulting records and packets.
    pub fn end_turn(&mut self, now: Instant) -> TurnOutput<C, S> {
        self.turn_ends_at = None;
        for input in mem::take(&mut self.inbox) {
            self.handle_input(now, input);
        }

        self.continue_joining(now);
        self.continue_recovery(now);
        if self.timer.take_expired(now) {
            self.handle_timeout(now);
        }

        // A voter takes no part in any term until a majority has verified its journal.
        if !self.is_recovering() {
            self.run_replica(now);
        }
        self.send_messages();
        let records = self.take_records();

        // The turn may have committed the cluster's ID or the timed command, or ended a wait.
        if let Stage::Active(replica) = &self.stage {
            self.founding = replica.founding();
            self.timer.end_measuring(now, replica);
            self.prevote.update(now, replica);
        }
        self.update_timer(now);

        (records, mem::take(&mut self.outbox))
    }

    fn handle_input(&mut self, now: Instant, input: Input<C, S>) {
        match input {
            Input::Command(command) => self.add_command(now, command, self.reserve()),
            Input::Packet(packet) => self.open_packet(now, *packet),
            Input::Founding(founding) => self.handle_founding(founding),
            Input::Snapshot(index, state) => {
                if let Stage::Active(replica) = &mut self.stage {
                    replica.compact(index, state);
                }
            }
        }
    }

    /// Handles an update about the cluster's ID.
    fn handle_founding(&mut self, founding: Founding) {
        self.founding = founding;
        if let Stage::Active(replica) = &mut self.stage {
            replica.set_founding(founding);
        }

        if self.cluster().is_some() {
            self.handle_existing_cluster();
        }
    }

    /// Handles the expiry of the timer.
    fn handle_timeout(&mut self, now: Instant) {
        if self.is_recovering() {
            return;
        }
        let Stage::Active(replica) = &mut self.stage else {
            return;
        };
        replica.are_commands_delivered = self.timer.awaits_echo(now);

        // The replies to these pings decide whether a later timeout may begin a term.
        self.prevote.update(now, replica);
        self.needs_pings = self.timer.suspects_leader(replica);

        let may_begin_term = self.prevote.is_won(now, replica);
        self.timer.handle_timeout(replica, may_begin_term);
    }

    /// Makes the decisions that need a clock, which the replica lacks, and ends its turn.
    fn run_replica(&mut self, now: Instant) {
        let Stage::Active(replica) = &mut self.stage else {
            return;
        };

        let timeout = self.timer.base_timeout();
        self.timer.retry_stuck_commands(now, replica);
        self.hand_back.update(now, timeout, replica);
        replica.end_turn();
    }

    /// Turns the replica's messages into packets.
    fn send_messages(&mut self) {
        let Stage::Active(replica) = &mut self.stage else {
            return;
        };
        let mut messages: Vec<_> = iter::from_fn(|| replica.poll_transmit()).collect();

        // Rather than vote for a candidate that is far behind, run for election. The new term's
        // messages replace the vote.
        let has_costly_vote = messages
            .iter()
            .any(|(_, message)| is_costly_vote(message, &self.limits));
        if has_costly_vote && replica.stand_for_election() {
            replica.end_turn();
            messages = iter::from_fn(|| replica.poll_transmit()).collect();
        }

        // A request for admission goes with every message to the leader, and shares its retries.
        let leader = replica.leader();
        let awaits_admission = replica.awaits_admission(self.node.index);
        for (voter, message) in messages {
            if awaits_admission && voter == leader {
                self.send(voter, Letter::Admit(message.incarnation));
            }
            self.send(voter, Letter::Log(message));
        }
    }

    /// Takes the replica's new records, and notes whether they invalidate the state machine.
    fn take_records(&mut self) -> Vec<Record<C, S>> {
        let Stage::Active(replica) = &mut self.stage else {
            return Vec::new();
        };
        let records: Vec<_> = iter::from_fn(|| replica.poll_record()).collect();

        self.needs_reset |= records.contains(&Record::MemoryLoss);
        records
    }
}
