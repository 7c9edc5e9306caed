//! Imitates a [quirk](crate::run) of Maelstrom: head-of-line blocking in a node's inbox.
//!
//! One thread delivers all of a node's messages. It takes the message that is due first and sleeps
//! until then. Client requests have no latency, but one that arrives during that sleep must wait,
//! on average for half the network latency. A read thus waits behind a delta that is still in
//! flight, and returns its values. So no read sees a value's last hop, and stable latencies are up
//! to one network latency shorter than if each message were delayed independently.

use super::events::Packet;
use crate::nodes::queue::Queue;
use crate::world::network::Network;
use hubcast::time::Instant;

#[derive(Clone, Debug)]
pub enum Arrival {
    /// A message from a client, with its `id` in the recording.
    Request {
        id: u64,
        sent: Instant,
        line: Vec<u8>,
    },
    /// A message from another node or a service.
    Packet(Packet),
}

/// Pending messages for one node or service.
#[derive(Debug, Default)]
pub struct Inbox {
    waiting: Queue<Arrival>,
    /// The message that the thread will deliver when it wakes up.
    next: Option<Arrival>,
    /// Until when the thread sleeps, if the testbed is on time.
    busy_until: Instant,
}

impl Inbox {
    pub fn put(&mut self, due: Instant, arrival: Arrival) {
        self.waiting.schedule(due, arrival);
    }

    /// Takes the next message if the thread is idle, and returns when that is due. Packets whose
    /// link is cut go to `drop` instead.
    pub fn take_next(
        &mut self,
        network: &Network,
        mut drop: impl FnMut(Packet),
    ) -> Option<Instant> {
        while self.next.is_none() {
            let (due, mut arrival) = self.waiting.pop()?;
            if let Arrival::Packet(packet) = &arrival
                && network.is_cut(packet.src, packet.dest)
            {
                drop(packet.clone());
                continue;
            }

            // Waiting behind another message is part of the network's delay, not of ours.
            self.busy_until = self.busy_until.max(due);
            if let Arrival::Packet(packet) = &mut arrival {
                packet.trip.wire += self.busy_until - due;
            }
            self.next = Some(arrival);
            return Some(due);
        }
        None
    }

    /// Wakes the thread, and returns the message that it delivers.
    pub fn wake(&mut self) -> Option<Arrival> {
        self.next.take()
    }
}
