//! Imitates a [quirk](crate::run) of Maelstrom: head-of-line blocking in a node's inbox.
//!
//! One thread delivers all of a node's messages. It takes the message that is due first and sleeps
//! until then. Client requests have no latency, but one that arrives during that sleep must wait,
//! on average for half the network latency. A read thus waits behind a delta that is still in
//! flight, and returns its values. So no read sees a value's last hop, and stable latencies are up
//! to one network latency shorter than if each message were delayed independently.

use std::time::Duration;

use super::Engine;
use super::events::{Origin, Packet, Queued};
use crate::nodes::queue::Queue;
use crate::recording::event::RunEvent;
use crate::support::failure::Failure;
use hubcast::time::Instant;

/// A request that waits for less than this counts as delivered at once.
const MIN_RECORDED_WAIT: Duration = Duration::from_millis(1);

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

impl Engine<'_> {
    pub(super) fn put_in_inbox(
        &mut self,
        now: Instant,
        server: usize,
        due: Instant,
        arrival: Arrival,
    ) -> Result<(), Failure> {
        let inbox = &mut self.transport.inboxes[server];
        inbox.waiting.schedule(due, arrival);
        self.take_next(now, server)
    }

    /// Takes the next message if the inbox's thread is idle.
    fn take_next(&mut self, now: Instant, server: usize) -> Result<(), Failure> {
        while self.transport.inboxes[server].next.is_none()
            && let Some((due, mut arrival)) = self.transport.inboxes[server].waiting.pop()
        {
            if let Arrival::Packet(packet) = &arrival
                && self.transport.network.is_cut(packet.src, packet.dest)
            {
                self.drop_packet(now, packet.clone())?;
                continue;
            }

            // Waiting behind another message is part of the network's delay, not of ours.
            let inbox = &mut self.transport.inboxes[server];
            inbox.busy_until = inbox.busy_until.max(due);
            if let Arrival::Packet(packet) = &mut arrival {
                packet.trip.wire += inbox.busy_until - due;
            }
            inbox.next = Some(arrival);
            self.queue.schedule(due.max(now), Queued::WakeInbox(server));
        }
        Ok(())
    }

    /// Wakes the inbox's thread, which delivers its message.
    pub(super) fn wake_inbox(&mut self, now: Instant, server: usize) -> Result<(), Failure> {
        match self.transport.inboxes[server].next.take() {
            Some(Arrival::Request { id, sent, line }) => {
                if now - sent >= MIN_RECORDED_WAIT {
                    self.recording.record(now, RunEvent::Dequeue { id })?;
                }
                self.deliver_line(now, server, Origin::Client, line)?;
            }
            Some(Arrival::Packet(packet)) => self.handle_arrival(now, packet)?,
            None => {}
        }
        self.take_next(now, server)
    }
}
