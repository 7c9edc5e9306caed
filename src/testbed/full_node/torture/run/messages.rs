//! Reads the lines that the nodes write, and carries each to its client or to another node.

use std::rc::Rc;

use hubcast::json::Json;
use hubcast::link;
use hubcast::message::{Fields, Message};
use hubcast::stdio::MAX_LINE;

use super::{Planned, Run};
use crate::full_node::torture::plan::MAX_DELAY;
use crate::full_node::torture::statistics::Counter;
use crate::full_node::torture::violation::Violation;
use crate::nodes::wire;

/// How many bytes of a line to quote in a failure.
const MAX_QUOTED: usize = 1000;

/// A message between nodes, with the fields the test needs.
#[derive(Clone, Debug)]
pub struct Packet {
    src: usize,
    dest: usize,
    /// `None` for `direct` and `census` messages, which are not sent over a link.
    epochs: Option<Epochs>,
    line: Rc<[u8]>,
    items: Rc<[Json<'static>]>,
}

/// The [epochs](hubcast::node) in a message.
#[derive(Clone, Copy, Debug)]
struct Epochs {
    sender: u64,
    /// The latest epoch that the sender has seen from the receiver.
    receiver: u64,
}

/// Reads a message's epochs, if its type has any. Fails if a field is missing.
fn read_epochs(body: Fields<'_>) -> Result<Option<Epochs>, String> {
    if matches!(body.text("type")?, "direct" | "census") {
        return Ok(None);
    }
    Ok(Some(Epochs {
        sender: body.count("epoch")?,
        receiver: body.count("peer")?,
    }))
}

/// The items that a message between nodes carries, if any.
fn read_items(message: &Json<'_>) -> Vec<Json<'static>> {
    message
        .get("body")
        .and_then(|body| body.get("values"))
        .and_then(Json::as_array)
        .unwrap_or(&[])
        .iter()
        .map(Json::to_static)
        .collect()
}

/// Names the node and the line that caused `violation`.
fn blame_line(node: usize, line: &[u8], violation: Violation) -> Violation {
    let start = &line[..line.len().min(MAX_QUOTED)];
    Violation::BadLine {
        node,
        line: String::from_utf8_lossy(start).into_owned(),
        violation: Box::new(violation),
    }
}

impl Run<'_> {
    /// Handles a line from `src`, and transmits it if it is for another node.
    pub(super) fn handle_line(&mut self, src: usize, line: &[u8]) -> Result<(), Violation> {
        let packet = self
            .read_line(src, line)
            .map_err(|violation| blame_line(src, line, violation))?;

        if let Some(packet) = packet {
            self.statistics[Counter::Messages] += 1;
            self.check_catch_up(src, packet.dest, line)?;
            self.check_copies(src, packet.dest, line)?;
            self.transmit(packet);
        }
        Ok(())
    }

    /// Schedules the delivery of a message between nodes. Until the network heals, the message may
    /// be dropped, duplicated, or delayed so that later ones overtake it. After that, it arrives
    /// once, with a constant latency.
    fn transmit(&mut self, packet: Packet) {
        let now = self.cluster.now();
        let bytes = packet.line.len();
        // If the bandwidth is limited, the message queues behind earlier ones. `sent_at` is when
        // its last byte leaves the sender.
        let sent_at = self.wires.transmit(now, packet.src, packet.dest, bytes);

        if self.is_healed {
            let delay = self.plan.network.latency.min(MAX_DELAY);
            self.cluster
                .schedule(sent_at + delay, Planned::Deliver(packet));
            return;
        }

        // The network draws a random delay for each copy, or `None` for one that does not arrive.
        let [original, duplicate] = self.network.send();
        self.statistics[Counter::Lost] += u64::from(original.is_none());
        self.statistics[Counter::Duplicated] += u64::from(duplicate.is_some());

        for delay in original.into_iter().chain(duplicate) {
            let mut delay = delay.min(MAX_DELAY);
            if self.reorder_rng.chance(self.plan.reorder) {
                self.statistics[Counter::Reordered] += 1;
                delay += MAX_DELAY.mul_f64(self.reorder_rng.fraction());
            }
            self.cluster
                .schedule(sent_at + delay, Planned::Deliver(packet.clone()));
        }
    }

    /// Parses a line from `src`. Returns a packet if it is for another node. Anything else is a
    /// reply, which goes straight to its client.
    fn read_line(&mut self, src: usize, line: &[u8]) -> Result<Option<Packet>, Violation> {
        if line.len() > MAX_LINE {
            return Err(Violation::LineTooLong { bytes: line.len() });
        }

        let json = Json::parse(line).map_err(Violation::NotJson)?;
        let message = Message::read(&json).map_err(Violation::MalformedMessage)?;
        if message.is_reply {
            self.handle_reply(src, &message)?;
            return Ok(None);
        }

        let items = read_items(&json);
        self.record_parts_and_terms(&items);

        let epochs = read_epochs(message.body).map_err(Violation::MalformedMessage)?;
        let dest = wire::index(message.dest).ok_or(Violation::UnknownReceiver)?;
        Ok(Some(Packet {
            src,
            dest,
            epochs,
            line: line.into(),
            items: items.into(),
        }))
    }

    /// Passes a reply from `src` to its client, which may follow up with another request.
    fn handle_reply(&mut self, src: usize, reply: &Message<'_>) -> Result<(), Violation> {
        let now = self.cluster.now();
        let is_for_stream = self.traffic.handle_reply(now, reply)?;
        if is_for_stream {
            return Ok(());
        }

        let follow_up = self.clients.handle_reply(now, reply.body)?;
        if let Some(line) = follow_up {
            self.cluster
                .schedule(now, Planned::FollowUp { node: src, line });
        }
        Ok(())
    }

    /// Counts the parts of state transfers among `items`, and notes when each term first appears.
    fn record_parts_and_terms(&mut self, items: &[Json<'_>]) {
        let parts = items.iter().filter(|item| item.get("index").is_some());
        self.statistics[Counter::Parts] += parts.count() as u64;

        for term in items.iter().filter_map(|item| item.get("term")?.as_count()) {
            self.terms.entry(term).or_insert(self.cluster.now());
        }
    }

    /// Delivers a message between nodes, unless its direction is cut or the receiver is down.
    pub(super) fn deliver(&mut self, packet: &Packet) -> Result<(), Violation> {
        let Packet { src, dest, .. } = *packet;
        if self.network.is_cut(src, dest) {
            self.statistics[Counter::Partitioned] += 1;
            self.dropped_at.push(self.cluster.now());
            return Ok(());
        }
        if self.cluster.is_down(dest) {
            return Ok(());
        }

        if let Some(epochs) = packet.epochs {
            self.predict_receipt(packet, epochs)?;
        }
        self.deliver_lines(dest, &[&packet.line])
    }

    /// Follows the receiver's rules for epochs, to tell the invariants which items it must accept.
    fn predict_receipt(&mut self, packet: &Packet, epochs: Epochs) -> Result<(), Violation> {
        let Packet { src, dest, .. } = *packet;

        // The receiver raises its epoch if the sender has seen a later one for it.
        if let Some(raised) = link::epoch_above(self.epochs[dest], epochs.receiver) {
            self.begin_incarnation(dest, raised);
        }

        // The receiver ignores items from an earlier incarnation of the sender.
        let latest_seen = self.seen_epochs.entry((dest, src)).or_default();
        if epochs.sender >= *latest_seen {
            *latest_seen = epochs.sender;
            self.invariants.check_items(dest, &packet.items)?;
        }
        Ok(())
    }

    /// Sets a node's epoch. The new incarnation has not seen any neighbour's epoch yet.
    pub(super) fn begin_incarnation(&mut self, index: usize, epoch: u64) {
        self.epochs[index] = epoch;
        self.seen_epochs.retain(|(node, _), _| *node != index);
    }
}
