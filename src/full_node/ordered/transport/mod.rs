//! Transport: gets packets of any size from one node to another, over whichever links work.
//!
//! Packets may be dropped, duplicated and reordered, and their senders retry what matters. This
//! module adds three things:
//!
//! - **Duplicates** are recognised, so that each node handles or relays a packet once.
//! - **[`routes`]** bypass broken links. Any nodes connected through voters can exchange packets,
//!   so it never matters which voter is the leader.
//! - **[`transfers`]** carry long messages in parts, with a window and receipts.

mod routes;
#[cfg(test)]
mod tests;
mod transfers;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use super::wire::Detour;
use super::{Letter, Packet, StateMachine, VOTERS, parts};
use crate::item::{NodeInfo, Ranges};
use crate::limits::Limits;
use crate::time::Instant;
use routes::{Reach, Routes};
use transfers::{Incoming, MessageOf, NO_ROUND, Outgoing, PartOf, TransferId};

/// How many recent packets are remembered to detect duplicates. Older duplicates are harmless.
const RECENT_PACKETS: usize = 1024;

/// How long a node keeps reporting itself busy after a transfer last made progress.
const BUSY_TIME: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct PacketId {
    from: usize,
    epoch: u64,
    number: u64,
}

/// The outcome of receiving a packet.
#[derive(Debug)]
pub(crate) enum Arrival<M: StateMachine> {
    /// A packet for this node. The parts of a long message have been joined.
    Packet(Box<Packet<M>>),
    /// A transfer with the node at this index is still alive, which may postpone an election.
    /// Either a new part of its log has arrived, or it has sent a receipt for this node's transfer.
    /// Any receipt counts, even one for commands or with nothing new.
    Progress(usize),
    /// A long message has been delivered to the node with this index.
    Delivered(usize),
    /// A node has replied to a ping.
    Pong(Pong),
}

/// The reply to a ping.
#[derive(Clone, Copy, Debug)]
pub struct Pong {
    pub from: usize,
    /// When the ping was sent.
    pub sent_at: Instant,
    /// Whether the pinged node is in the middle of a log transfer.
    pub is_busy: bool,
    /// Whether the ping found a detour, so that dropped packets are worth retrying.
    pub has_new_route: bool,
}

/// One node's endpoint.
#[derive(Clone, Debug, Default)]
pub struct Transport<M: StateMachine> {
    node: NodeInfo,
    limits: Limits,
    /// The number of this process's last packet or transfer.
    sent: u64,
    /// The most recent packets.
    seen: BTreeSet<PacketId>,
    /// The same packets, oldest first.
    seen_order: VecDeque<PacketId>,
    routes: Routes,
    /// The outgoing transfers, by receiver.
    outgoing: BTreeMap<usize, Outgoing<M>>,
    /// The latest transfer from each sender.
    incoming: BTreeMap<usize, Incoming<M>>,
    /// When this node's pongs stop saying that it is *busy* with a log transfer. A busy node's pong
    /// does not support an election; see `voter/prevote.rs`.
    busy_until: Instant,
    outbox: Vec<Packet<M>>,
}

impl<M: StateMachine> Transport<M> {
    pub fn new(node: NodeInfo, limits: Limits) -> Transport<M> {
        Transport {
            node,
            limits,
            ..Transport::default()
        }
    }

    pub fn take_outbox(&mut self) -> Vec<Packet<M>> {
        std::mem::take(&mut self.outbox)
    }

    /// Sends a letter. Set `is_retry` if an earlier one got no reply.
    pub fn send(&mut self, now: Instant, to: usize, letter: Letter<M>, is_retry: bool) {
        let mut packet = self.new_packet(to, letter);
        packet.checks_route = is_retry;
        self.send_packet(now, packet);
    }

    /// Sends a packet from this node. A long message starts a transfer.
    pub fn send_packet(&mut self, now: Instant, mut packet: Packet<M>) {
        let to = packet.to;
        if let Some(reach) = self.routes.handle_send(now, to, packet.checks_route) {
            self.ping(now, to, reach);
        }

        if let Letter::<M>::Log(message) = &mut packet.letter {
            let parts = parts::split_message::<M>(message, &self.limits);
            if !parts.is_empty() {
                self.begin_transfer(now, to, message.clone(), parts);
                return;
            }
        }

        packet.detour = self.routes.relays(to).map(|relays| Detour {
            next: relays.first().copied().unwrap_or(to),
            relays: relays.to_vec(),
            is_flood: false,
        });
        self.sent += 1;
        packet.number = self.sent;
        self.outbox.push(packet);
    }

    /// Starts sending a long message, in place of any earlier transfer to that node.
    fn begin_transfer(
        &mut self,
        now: Instant,
        to: usize,
        message: MessageOf<M>,
        parts: Vec<PartOf<M>>,
    ) {
        self.sent += 1;
        let transfer = Outgoing::new(self.sent, message, parts);
        self.outgoing.insert(to, transfer);

        self.routes.leave_tree(to);
        self.note_progress(now, to);
        self.begin_round(now, to, &Ranges::default());
    }

    /// Pings a node to search for a route, unless it was pinged a moment ago.
    pub fn search(&mut self, now: Instant, to: usize) {
        if let Some(reach) = self.routes.search(now, to) {
            self.ping(now, to, reach);
        }
    }

    fn ping(&mut self, now: Instant, to: usize, reach: Reach) {
        self.send_with_reach(to, Letter::<M>::Ping(now), reach);
    }

    /// Creates a packet from this node, with no number or route yet.
    fn new_packet(&self, to: usize, letter: Letter<M>) -> Packet<M> {
        Packet::<M> {
            from: self.node.index,
            to,
            epoch: self.node.epoch,
            number: 0,
            checks_route: false,
            detour: None,
            letter,
        }
    }

    /// Sends a ping or a pong.
    fn send_with_reach(&mut self, to: usize, letter: Letter<M>, reach: Reach) {
        self.sent += 1;
        let packet = Packet::<M> {
            number: self.sent,
            checks_route: true,
            ..self.new_packet(to, letter)
        };
        self.forward(&packet, Vec::new(), reach);
    }

    /// Forwards a packet that has already visited `relays` to its receiver. A discovery also goes
    /// to every voter it has not visited.
    fn forward(&mut self, packet: &Packet<M>, relays: Vec<usize>, reach: Reach) {
        let is_discovery = reach == Reach::AllVoters;
        let voters = (0..self.node.nodes.min(VOTERS))
            .filter(|voter| is_discovery && ![packet.from, packet.to].contains(voter))
            .filter(|voter| !relays.contains(voter));

        for next in std::iter::once(packet.to).chain(voters) {
            let relays = relays.clone();
            self.outbox.push(Packet::<M> {
                detour: Some(Detour {
                    next,
                    relays,
                    is_flood: is_discovery,
                }),
                ..packet.clone()
            });
        }
    }

    /// Returns whether a packet is valid and has not arrived before, and remembers it if so.
    pub fn is_new(&mut self, packet: &Packet<M>) -> bool {
        let names_unknown_node = packet
            .detour
            .iter()
            .flat_map(|detour| detour.relays.iter().chain([&detour.next]))
            .chain([&packet.from, &packet.to])
            .any(|node| *node >= self.node.nodes);
        if names_unknown_node {
            return false;
        }

        let id = PacketId {
            from: packet.from,
            epoch: packet.epoch,
            number: packet.number,
        };
        let is_duplicate = !self.seen.insert(id);
        if is_duplicate {
            return false;
        }

        self.seen_order.push_back(id);
        if self.seen_order.len() > RECENT_PACKETS
            && let Some(oldest) = self.seen_order.pop_front()
        {
            self.seen.remove(&oldest);
        }
        true
    }

    /// Handles a new packet: processes it if it is for this node, or relays it along its detour.
    pub fn receive(&mut self, now: Instant, packet: &Packet<M>) -> Option<Arrival<M>> {
        if packet.to != self.node.index {
            self.relay(packet);
            return None;
        }

        let from = packet.from;
        self.routes.handle_arrival(from);
        match &packet.letter {
            // The search for a route.
            Letter::<M>::Ping(sent_at) => {
                self.reply_to_ping(now, packet, *sent_at);
                None
            }
            Letter::<M>::Pong {
                sent_at,
                relays,
                is_busy,
            } if *sent_at <= now => self.receive_pong(now, packet, *sent_at, relays, *is_busy),
            Letter::<M>::WayBack(relays) => {
                self.routes.set_relays(now, from, relays.clone());
                None
            }

            // Transfers of long messages.
            Letter::<M>::Part { transfer, .. } => {
                self.receive_part(now, packet, *transfer, NO_ROUND)
            }
            Letter::<M>::End {
                transfer, round, ..
            } => self.receive_part(now, packet, *transfer, *round),
            Letter::<M>::Receipt {
                epoch,
                transfer,
                round,
                have,
            } if *epoch == self.node.epoch => {
                self.receive_receipt(now, from, *transfer, *round, have)
            }

            // A pong from the future, or a receipt for another epoch, was meant for an earlier run
            // of this node.
            Letter::<M>::Pong { .. } | Letter::<M>::Receipt { .. } => None,

            // Everything else is for the caller.
            letter => {
                if matches!(letter, Letter::<M>::Log(_)) {
                    self.drop_transfer_before(packet);
                }
                Some(Arrival::Packet(Box::new(packet.clone())))
            }
        }
    }

    /// Sends a pong, directly or through all voters, as the ping travelled.
    fn reply_to_ping(&mut self, now: Instant, ping: &Packet<M>, sent_at: Instant) {
        let Some(detour) = &ping.detour else { return };

        let pong = Letter::<M>::Pong {
            sent_at,
            relays: detour.relays.clone(),
            is_busy: now < self.busy_until,
        };
        let reach = if detour.is_flood {
            Reach::AllVoters
        } else {
            Reach::Direct
        };
        self.send_with_reach(ping.from, pong, reach);
    }

    /// Handles a pong. Its ping got through via the `outbound` relays, so they become the route.
    fn receive_pong(
        &mut self,
        now: Instant,
        packet: &Packet<M>,
        sent_at: Instant,
        outbound: &[usize],
        is_busy: bool,
    ) -> Option<Arrival<M>> {
        let from = packet.from;
        self.routes.handle_pong(now, from, sent_at);
        let has_new_route = self.routes.set_relays(now, from, outbound.to_vec());

        // Links may be one-way, so the other node needs to hear which way its pong got through.
        let inbound = packet.detour.as_ref()?.relays.clone();
        self.send(now, from, Letter::<M>::WayBack(inbound), false);

        Some(Arrival::Pong(Pong {
            from,
            sent_at,
            is_busy,
            has_new_route,
        }))
    }

    /// Drops the transfer that a log message's sender began before it. A voter sends no other log
    /// message during a transfer, so that one is over.
    fn drop_transfer_before(&mut self, packet: &Packet<M>) {
        // Packets and transfers take their numbers from the same counter.
        let position = TransferId {
            epoch: packet.epoch,
            number: packet.number,
        };
        if let Some(transfer) = self.incoming.get(&packet.from)
            && transfer.id < position
        {
            self.incoming.remove(&packet.from);
        }
    }

    /// Relays a packet for another node. Packets on the tree are left to the gossip layer.
    fn relay(&mut self, packet: &Packet<M>) {
        let Some(detour) = &packet.detour else { return };
        let own = self.node.index;

        // A discovery records the path that it takes. Any other detour lists its path in advance.
        if detour.is_flood {
            let relays = [&detour.relays[..], &[own]].concat();
            self.forward(packet, relays, Reach::AllVoters);
        } else {
            // The next hop is the relay after this node, or the receiver after the last relay.
            let mut remaining = detour.relays.iter().skip_while(|relay| **relay != own);
            let next = remaining.nth(1).copied().unwrap_or(packet.to);
            self.outbox.push(Packet::<M> {
                detour: Some(Detour {
                    next,
                    ..detour.clone()
                }),
                ..packet.clone()
            });
        }
    }

    /// Handles a part or an end marker. Each gets a receipt, which doubles as proof of life.
    ///
    /// `round` is the marker's round, or [`NO_ROUND`] for a part.
    fn receive_part(
        &mut self,
        now: Instant,
        packet: &Packet<M>,
        transfer: u64,
        round: u64,
    ) -> Option<Arrival<M>> {
        // Only a sender's latest transfer is kept. One from another epoch always replaces it.
        let id = TransferId {
            epoch: packet.epoch,
            number: transfer,
        };
        let incoming = self
            .incoming
            .entry(packet.from)
            .or_insert_with(|| Incoming::new(id));
        if incoming.id.epoch != id.epoch || incoming.id < id {
            *incoming = Incoming::new(id);
        } else if incoming.id != id {
            // A straggler from an older transfer.
            return None;
        }

        let is_new = incoming.add(packet);
        let message = incoming.take_message();
        let receipt = incoming.receipt(round);
        self.send(now, packet.from, receipt, false);

        let Some(message) = message else {
            // Reporting progress postpones an election, so two cases must not count:
            // - No new part. A leader that can send but not receive repeats its end marker forever,
            //   and has to be replaced.
            // - A part with commands. Voters send those to whoever they take for the leader, so
            //   receiving them does not show that this node is able to lead.
            if !is_new || transfers::has_commands::<M>(&packet.letter) {
                return None;
            }
            self.busy_until = now + BUSY_TIME;
            return Some(Arrival::Progress(packet.from));
        };

        // The message is complete. The caller gets it as if it had come in one packet.
        self.busy_until = now;
        Some(Arrival::Packet(Box::new(Packet::<M> {
            from: packet.from,
            epoch: packet.epoch,
            ..self.new_packet(packet.to, Letter::<M>::Log(message))
        })))
    }

    /// Handles a receipt for the outgoing transfer `id`. `have` lists the parts that have arrived.
    fn receive_receipt(
        &mut self,
        now: Instant,
        from: usize,
        id: u64,
        round: u64,
        have: &Ranges,
    ) -> Option<Arrival<M>> {
        let transfer = self
            .outgoing
            .get_mut(&from)
            .filter(|transfer| transfer.id == id)?;

        // Having all parts is not enough: the receiver also needs an end marker, which carries the
        // rest of the message.
        if round != NO_ROUND && transfer.is_delivered(have) {
            self.outgoing.remove(&from);
            self.busy_until = now;
            return Some(Arrival::Delivered(from));
        }

        let is_round_over = transfer.is_current(round);
        let has_progressed = transfer.handle_receipt(have);
        if has_progressed {
            self.note_progress(now, from);
        }
        if is_round_over {
            self.begin_round(now, from, have);
        }

        // Even a receipt with nothing new shows that packets get through in both directions.
        Some(Arrival::Progress(from))
    }

    /// Notes that a transfer to a node has started or made progress.
    fn note_progress(&mut self, now: Instant, to: usize) {
        if self.outgoing.get(&to).is_some_and(Outgoing::has_log) {
            self.busy_until = now + BUSY_TIME;
        }
        self.routes.pin(now, to);
    }

    /// Sends the next round of a transfer, whose receiver already has the parts in `have`.
    fn begin_round(&mut self, now: Instant, to: usize, have: &Ranges) {
        let Some(transfer) = self.outgoing.get_mut(&to) else {
            return;
        };
        for letter in transfer.begin_round(now, have, &self.limits) {
            self.send(now, to, letter, false);
        }
    }

    /// The receivers of the long messages in flight.
    pub fn receivers(&self) -> impl Iterator<Item = usize> {
        self.outgoing.keys().copied()
    }

    /// Whether a long message is in flight, and has recently made progress.
    pub fn is_sending(&self, now: Instant) -> bool {
        !self.outgoing.is_empty() && now < self.busy_until
    }

    /// Abandons the transfers to the nodes for which `is_wanted` returns false. Any acks among
    /// the others are updated to cover the log up to `stored`.
    pub fn retain_transfers(&mut self, is_wanted: impl Fn(usize) -> bool, stored: u64) {
        self.outgoing.retain(|to, _| is_wanted(*to));
        for transfer in self.outgoing.values_mut() {
            transfer.update_ack(stored);
        }
    }

    /// When [`handle_timeout`](Transport::handle_timeout) is due.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.outgoing
            .values()
            .map(|transfer| transfer.retry_at)
            .min()
    }

    /// Retransmits the end markers whose receipts are overdue.
    pub fn handle_timeout(&mut self, now: Instant) {
        let mut markers = Vec::new();
        for (to, transfer) in &mut self.outgoing {
            if transfer.retry_at <= now {
                markers.push((*to, transfer.end_marker(now)));
            }
        }

        for (to, marker) in markers {
            self.send(now, to, marker, true);
        }
    }
}
