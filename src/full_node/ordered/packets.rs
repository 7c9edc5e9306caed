//! Exchanging packets with other nodes: commands travel to a voter, and results travel back.

use super::transport::Arrival;
use super::{Letter, OrderedCommands, Origin, Packet, StateMachine};
use crate::item::Effects;
use crate::item::verbatim::Verbatim;
use crate::time::Instant;

impl<M: StateMachine> OrderedCommands<M> {
    /// On a non-voter, forwards commands to a voter. `is_retry` says that they were sent before.
    pub(super) fn forward<I: From<Packet<M>>>(
        &mut self,
        commands: impl IntoIterator<Item = M::Command>,
        is_retry: bool,
        effects: &mut Effects<'_, I>,
    ) {
        let target = self.requests.target;
        for command in commands {
            let letter = Letter::Propose(command);
            self.transport.send(effects.now, target, letter, is_retry);
        }
        self.flush(effects);
    }

    /// On a non-voter, retries the overdue commands. The route may be at fault rather than the
    /// voter, so this also searches for detours.
    pub(super) fn retry<I: From<Packet<M>>>(&mut self, effects: &mut Effects<'_, I>) {
        // `take_overdue` moves on to the next voter if the current target has failed to reply.
        let failed = self.requests.target;
        let overdue = self.requests.take_overdue(effects.now);
        if !overdue.is_empty() || failed != self.requests.target {
            self.transport.search(effects.now, failed);
            self.transport.search(effects.now, self.requests.target);
            self.forward(overdue, true, effects);
        }
    }

    /// Hands the transport's packets to the node.
    pub(super) fn flush<I: From<Packet<M>>>(&mut self, effects: &mut Effects<'_, I>) {
        for packet in self.transport.take_outbox() {
            effects.spread(packet.into());
        }
    }

    /// Remembers a packet, to recognise its duplicates. Returns whether it is valid and new.
    pub fn merge_packet(&mut self, packet: &Packet<M>) -> bool {
        self.transport.is_new(packet)
    }

    /// Handles a new packet. `amend` may change each new command in it.
    pub fn handle_packet<I: From<Packet<M>>>(
        &mut self,
        packet: &Packet<M>,
        effects: &mut Effects<'_, I>,
        amend: impl Fn(&mut M::Command),
    ) {
        if let Some(arrival) = self.transport.receive(effects.now, packet) {
            if self.voter.is_some() {
                self.handle_as_voter(effects.now, arrival, amend);
            } else {
                self.handle_as_non_voter(arrival, effects);
            }
        }

        // Even without an arrival, the transport may have something to relay or acknowledge.
        self.flush(effects);
    }

    /// Passes an arrival on to the voter.
    fn handle_as_voter(
        &mut self,
        now: Instant,
        arrival: Arrival<M>,
        amend: impl Fn(&mut M::Command),
    ) {
        let Some(voter) = &mut self.voter else {
            return;
        };

        match arrival {
            Arrival::Packet(mut packet) => {
                // The node that forwarded a command will need its result.
                if let Letter::<M>::Propose(command) = &packet.letter {
                    self.forwarded.insert::<M>(now, M::origin(command), &packet);
                }
                for command in packet.letter.commands_mut() {
                    amend(command);
                }
                voter.handle_packet(now, &packet);
            }
            Arrival::Progress(peer) => voter.handle_transfer(now, peer),
            Arrival::Delivered(peer) => voter.end_delivery(now, peer),
            Arrival::Pong(pong) => voter.handle_pong(now, pong),
        }
    }

    /// Handles what matters to a non-voter: a result or why there is none, and a new route.
    fn handle_as_non_voter<I: From<Packet<M>>>(
        &mut self,
        arrival: Arrival<M>,
        effects: &mut Effects<'_, I>,
    ) {
        match arrival {
            Arrival::Packet(packet) => match packet.letter {
                Letter::<M>::Reply {
                    origin,
                    reply,
                    leader,
                } => {
                    self.requests.handle_reply(origin.number, leader);
                    self.reply(origin, &reply, effects);
                }
                Letter::<M>::Absent(voters) => self.absent_voters = voters,
                _ => {}
            },

            Arrival::Pong(pong) if pong.has_new_route && pong.from == self.requests.target => {
                // The earlier retries took the broken route.
                let commands = self.requests.take_retried(effects.now);
                self.forward(commands, true, effects);
            }
            _ => {}
        }
    }

    /// Sends a command's reply to the local client, or to the node that forwarded the command.
    pub fn reply<I: From<Packet<M>>>(
        &mut self,
        origin: Origin,
        reply: &Verbatim,
        effects: &mut Effects<'_, I>,
    ) {
        match self.take_client(effects.now, origin) {
            Some(client) => effects.reply_body(&client.name, &client.msg_id, reply),
            None => self.reply_to_forwarder(origin, false, || reply.clone(), effects),
        }
    }

    /// Replies to the node that forwarded a command, if any.
    ///
    /// `is_in_flight` says that gossip is already taking the result down the tree, as it does with
    /// a `kafka` entry (see `spread_entry` in `workload/log`). That saves the reply, unless the
    /// command was retried or took a detour: both suggest that the tree does not reach the node.
    pub fn reply_to_forwarder<I: From<Packet<M>>>(
        &mut self,
        origin: Origin,
        is_in_flight: bool,
        reply: impl FnOnce() -> Verbatim,
        effects: &mut Effects<'_, I>,
    ) {
        let Some(command) = self.forwarded.take(origin) else {
            return;
        };
        let is_tree_unreliable = command.is_retry || command.has_left_tree;
        if is_in_flight && !is_tree_unreliable {
            return;
        }

        // Tell the node where to send its next command. A voter that is not active yet names voter
        // 0, which leads the first term.
        let leader = self.leader().unwrap_or(0);
        let letter = Letter::Reply {
            origin,
            reply: reply(),
            leader,
        };
        let node = origin.process.node;
        self.transport
            .send(effects.now, node, letter, command.is_retry);
        self.flush(effects);
    }

    /// Sends a letter to the other voters, and returns their number. It is sent like a retry, so
    /// that it checks its route.
    pub fn send_to_voters<I: From<Packet<M>>>(
        &mut self,
        letter: &Letter<M>,
        effects: &mut Effects<'_, I>,
    ) -> usize {
        let own = self.process.unwrap_or_default().node;
        for voter in (0..self.voters).filter(|voter| *voter != own) {
            self.transport
                .send(effects.now, voter, letter.clone(), true);
        }
        self.flush(effects);
        self.voters - 1
    }
}
