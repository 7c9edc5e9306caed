//! The inbox of a node as in Maelstrom, in which one message can delay others. This is one of
//! Maelstrom's accidents.
//!
//! One thread delivers all messages to a node. It takes the message that is due first, and sleeps
//! until then. A client's request that arrives meanwhile has no latency, but it must wait: on
//! average for half of the network's latency. So a client learns later that its value is accepted.
//! This makes the stable latencies shorter than in a network that delays each message separately.
//! With a busy hub and the latency of the challenges, the median is some tens of milliseconds
//! shorter.

use super::Engine;
use super::events::{Event, Packet};
use crate::nodes::Failure;
use crate::nodes::queue::Queue;
use hubcast::time::Instant;

/// A message for a node or a service.
#[derive(Clone, Debug)]
pub enum Arrival {
    /// A message from a client.
    Request(Vec<u8>),
    /// A message from another node or a service.
    Packet(Packet),
}

/// The messages for one node or service.
#[derive(Debug, Default)]
pub struct Inbox {
    waiting: Queue<Arrival>,
    /// The message that the thread will deliver when it wakes up.
    next: Option<Arrival>,
}

impl Engine<'_> {
    /// Puts a message that is due at `due` into an inbox.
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

    /// Lets the thread of an idle inbox take the next message.
    fn take_next(&mut self, now: Instant, server: usize) -> Result<(), Failure> {
        while self.transport.inboxes[server].next.is_none()
            && let Some((due, arrival)) = self.transport.inboxes[server].waiting.pop()
        {
            if let Arrival::Packet(packet) = &arrival
                && self.transport.network.is_cut(packet.src, packet.dest)
            {
                self.drop_packet(now, packet.clone())?;
                continue;
            }
            self.transport.inboxes[server].next = Some(arrival);
            self.queue.schedule(due.max(now), Event::WakeInbox(server));
        }
        Ok(())
    }

    /// The thread of an inbox wakes up and delivers its message.
    pub(super) fn wake_inbox(&mut self, now: Instant, server: usize) -> Result<(), Failure> {
        match self.transport.inboxes[server].next.take() {
            Some(Arrival::Request(line)) => self.deliver_line(now, server, None, line)?,
            Some(Arrival::Packet(packet)) => self.handle_arrival(now, packet)?,
            None => {}
        }
        self.take_next(now, server)
    }
}
