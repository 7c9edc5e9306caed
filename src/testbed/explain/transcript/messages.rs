//! Describes inter-node messages and their effects.

use std::time::Duration;

use hubcast::event::{Direction, Event};
use hubcast::link::{self, Link};
use hubcast::time::Instant;
use hubcast::workload::json_set::{JsonBroadcast, Value};

use super::packet::{Packet, read_packet};
use super::{Cause, Kind, Style, Tracer, Transfer, cluster};
use crate::sim::nodes::Host;
use crate::support::failure::Failure;

impl Tracer<'_> {
    /// Delivers a message between nodes.
    pub(super) fn receive(&mut self, packet: Packet, line: &[u8]) -> Result<(), Failure> {
        let (src, dest) = (packet.src, packet.dest);
        self.last_event = self.now();
        self.end_transfer(&packet, true);
        if !packet.description.is_empty() {
            let known = self.describe_known_items(&packet);
            let delay = if packet.is_queued {
                " (queued while it was down)"
            } else {
                ""
            };
            let words = format!("n{dest} receives {}{delay}{known}", packet.description);
            self.describe_arrival(&packet, packet.style, '*', &words);
        }
        self.cause = Cause::Message {
            from: src,
            is_probe: packet.is_probe,
        };
        self.take_turn(dest, line, Some(src))
    }

    pub(super) fn describe_drop(&mut self, packet: &Packet, reason: &str) {
        self.end_transfer(packet, false);
        let (dest, message) = (packet.dest, &packet.description);
        let words = format!("n{dest} does not receive {message}: {reason}");
        self.describe_arrival(packet, Style::Dropped, 'x', &words);
    }

    /// Describes a message that is queued until its node is back up.
    pub(super) fn describe_delay(&mut self, id: u64) {
        if let Some(mut packet) = self.packets.remove(&id) {
            packet.is_queued = true;
            self.end_transfer(&packet, false);
            let (dest, message) = (packet.dest, &packet.description);
            let words = format!("n{dest} is down, so this is queued: {message}");
            self.describe_arrival(&packet, packet.style, '~', &words);
            self.packets.insert(id, packet);
        }
    }

    /// Adds a sentence about a message's arrival. Messages with no description are skipped.
    fn describe_arrival(&mut self, packet: &Packet, style: Style, mark: char, words: &str) {
        if !packet.description.is_empty() {
            let marks = [(packet.src, '|'), (packet.dest, mark)];
            self.line_for_message(Some(packet.index), style, &marks, words);
        }
    }

    pub(super) fn link(&self, node: usize, peer: usize) -> Option<&Link<Value>> {
        let peer = cluster::name(peer);
        let mut links = self.simulation.cluster.node::<JsonBroadcast>(node).links();
        links.find(|(name, _)| *name == peer).map(|(_, link)| link)
    }

    fn is_measured(&self, node: usize, peer: usize) -> bool {
        let link = self.link(node, peer);
        link.is_some_and(|link| link.round_trip().is_measured())
    }

    pub(super) fn is_suspect(&self, node: usize, peer: usize) -> bool {
        self.link(node, peer).is_some_and(Link::is_suspect)
    }

    /// Notes which of a message's items the receiver already has. Empty if they are all new.
    fn describe_known_items(&self, packet: &Packet) -> &'static str {
        let items = packet.items.iter();
        let known = items.filter(|&&value| self.values(packet.dest).contains(value));
        match known.count() {
            0 => "",
            known if known == packet.items.len() => " (no new items)",
            _ => " (some items are new)",
        }
    }

    /// Delivers a line from node `src` or from a client, and describes the effects.
    pub(super) fn take_turn(
        &mut self,
        node: usize,
        line: &[u8],
        src: Option<usize>,
    ) -> Result<(), Failure> {
        if self.story.is_log() {
            let events = self.simulation.deliver(node, line)?;
            self.describe_log_events(node, &events);
            return Ok(());
        }

        // Some effects are not logged, and only show by comparing the node before and after.
        let towards = if node == 0 {
            Direction::Leaves
        } else {
            Direction::Hub
        };
        let previous_flush = self.forecast_flush(node, towards);
        let was_measured = src.is_none_or(|src| self.is_measured(node, src));
        let suspect = src.filter(|src| self.is_suspect(node, *src));

        let events = self.simulation.deliver(node, line)?;
        if let Some(src) = suspect.filter(|src| self.is_suspect(node, *src)) {
            let words = format!(
                "n{node} still suspects n{src}: the message proves only that n{src} can send"
            );
            self.line(Style::Bold, &[(node, '!')], &words);
        }

        let next_flush = self.forecast_flush(node, towards);
        let has_departed = events.contains(&Event::Departs(towards));
        if node == 0 && previous_flush.is_none() {
            self.announcements.clear();
        } else if node == 0 && next_flush.is_none() && !has_departed {
            // The batch will send nothing after all.
            self.retract_announcements();
        }

        if let Some(at) = next_flush
            && previous_flush.is_none_or(|before| differ_visibly(before, at))
        {
            let words = match previous_flush {
                None => self.describe_new_batch(node, at),
                Some(_) => self.describe_moved_batch(node, at, src, was_measured),
            };
            self.announce_batch(node, &words);
        }

        self.describe_events(node, events);
        Ok(())
    }

    /// Says that a node has begun to hold values, which it will send `at` that time.
    fn describe_new_batch(&self, node: usize, at: Instant) -> String {
        let wait = self.printed_wait(at);
        let at = self.clock(at);
        if node == 0 {
            format!("n{node} starts a batch, which departs at {at:.3} s (in {wait} ms)")
        } else {
            format!("n{node} holds the value until {at:.3} s, in time for n0's next batch")
        }
    }

    /// Says why a message from `src` moved a batch's departure. `was_measured` is whether the node
    /// knew the round trip to `src` before that message.
    fn describe_moved_batch(
        &self,
        node: usize,
        at: Instant,
        src: Option<usize>,
        was_measured: bool,
    ) -> String {
        let sender = src.map_or("the client".into(), cluster::name);
        let is_sample = !was_measured && src.is_some_and(|src| self.is_measured(node, src));
        let reason = if is_sample {
            format!("{sender}'s ack gave a round-trip sample")
        } else {
            format!("{sender}'s message changes the schedule")
        };

        let wait = self.printed_wait(at);
        let at = self.clock(at);
        format!("n{node}'s batch now departs at {at:.3} s (in {wait} ms): {reason}")
    }

    /// The milliseconds until `at`. Both times are rounded first, so the printed figures add up.
    fn printed_wait(&self, at: Instant) -> f64 {
        let now = self.simulation.cluster.now();
        (self.clock(at) * 1e3).round() - (self.clock(now) * 1e3).round()
    }

    /// Adds a sentence about a pending batch. The hub's sentences can be retracted later.
    fn announce_batch(&mut self, node: usize, words: &str) {
        let sentence = self.transcript.sentences.len();
        let start = self.transcript.text.len();
        self.line(Style::Plain, &[(node, '[')], words);
        if node == 0 {
            self.announcements
                .push((sentence, start..self.transcript.text.len()));
        }
    }

    /// Removes the sentences about the hub's batch, last first so that the positions stay valid.
    fn retract_announcements(&mut self) {
        for (sentence, text) in self.announcements.drain(..).rev() {
            self.transcript.sentences.remove(sentence);
            self.transcript.text.drain(text);
        }
    }

    /// Describes a message as `src` sends it. The network may drop it right away.
    pub(super) fn describe_sending(&mut self, id: u64, src: usize, line: &[u8], is_lost: bool) {
        let Ok(mut packet) = read_packet(src, line, self.story.is_log()) else {
            let words = format!("n{src} sends an invalid message");
            return self.line(Style::Dropped, &[(src, 'x')], &words);
        };

        let dest = packet.dest;
        packet.index = self.transcript.messages.len();
        if packet.kind == Kind::Delta && packet.end.is_some() && !self.has_new_items(&packet) {
            packet.kind = Kind::Retransmission;
        }
        self.begin_transfer(&packet);

        let watched = self.watching.contains(&(src, dest));
        if packet.asks_to_watch {
            self.watching.insert((src, dest));
        } else {
            self.watching.remove(&(src, dest));
        }

        // The reason depends on which items are new, so the stream's end advances after it.
        let reason = self.describe_reason(&packet, watched);
        let mut words = format!("n{src} sends n{dest} {}{reason}", packet.description);
        if let Some(end) = packet.end {
            let stream_end = self.stream_ends.entry((src, dest)).or_default();
            *stream_end = end.max(*stream_end);
        }

        let mut style = packet.style;
        if is_lost {
            words += "; the network drops it";
            style = Style::Dropped;
            self.end_transfer(&packet, false);
        }
        if !packet.description.is_empty() {
            self.line_for_message(Some(packet.index), style, &[(src, 'o')], &words);
        }
        if !is_lost {
            self.packets.insert(id, packet);
        }
    }

    /// Records that a message was sent.
    fn begin_transfer(&mut self, packet: &Packet) {
        let Packet { src, dest, .. } = *packet;
        if !packet.items.is_empty() {
            self.transcript.flushes.insert((src, self.last_event));
        }
        self.transcript.messages.push(Transfer {
            src,
            dest,
            kind: packet.kind,
            values: packet.items.clone(),
            sent: self.last_event,
            end: None,
        });
    }

    /// Records that a message arrived or was dropped.
    fn end_transfer(&mut self, packet: &Packet, has_arrived: bool) {
        self.transcript.messages[packet.index].end = Some((self.last_event, has_arrived));
    }

    fn has_new_items(&self, packet: &Packet) -> bool {
        let stream_end = self.stream_ends.get(&(packet.src, packet.dest));
        packet.end > stream_end.copied()
    }

    /// Explains why a node sent a message with no items, or returns an empty string if it has some.
    /// `watched` is true if the receiver was watching the sender.
    fn describe_reason(&self, packet: &Packet, watched: bool) -> String {
        let Packet { src, dest, .. } = *packet;
        let is_sample =
            packet.is_probe && self.has_new_items(packet) && !self.is_suspect(src, dest);
        let is_probed =
            matches!(self.cause, Cause::Message { from, is_probe: true } if from == dest);

        // A message does not say why it was sent, so the first reason that fits is taken.
        match self.cause {
            _ if !packet.is_bare_ack && is_sample => " (samples the round trip)".into(),
            _ if !packet.is_bare_ack => String::new(),

            // Leaves only talk to each other while some node cannot reach the hub.
            _ if packet.is_probe && 0 < dest && dest < src && packet.is_cut_off => {
                " (looks for a backup hub)".into()
            }
            _ if packet.is_probe && 0 < src && src < dest && packet.is_cut_off => {
                format!(" (alerts n{dest}: n0 may be unreachable)")
            }
            _ if packet.is_probe && is_probed => {
                format!(" (answers the probe, and checks that n{dest} can hear)")
            }
            _ if packet.is_probe && 0 < src && 0 < dest && !self.is_measured(src, dest) => {
                format!(" (checks whether n{src} can reach n{dest})")
            }
            Cause::Timer if packet.is_probe && !self.is_measured(src, dest) => {
                " (delayed ack; the reply will measure the round trip)".into()
            }
            _ if packet.is_probe => format!(" (checks that n{dest} is alive)"),

            // The rest are acks that ask for no reply.
            _ if is_probed => " (answers the probe)".into(),
            Cause::Message { from, .. } if from == dest => " (immediate ack)".into(),
            Cause::Message { .. } if src > 0 && dest > 0 && !packet.needs_link => {
                " (no longer needs the backup link)".into()
            }
            _ if packet.needs_link => " (needs the backup link)".into(),
            _ if watched && !packet.asks_to_watch => {
                format!(" (n{dest}'s watch ends: all nodes are up to date)")
            }
            _ if packet.names_unreached => format!(" (names the nodes that n{src} cannot reach)"),
            _ if packet.is_cut_off => format!(" (says that n{src} is outside n0's group)"),
            _ => format!(
                " (delayed ack: no message to n{dest} for {} s)",
                link::ack_delay(self.story.within).as_secs_f64()
            ),
        }
    }
}

/// Whether two times are far enough apart to show in a transcript, which prints milliseconds.
fn differ_visibly(one: Instant, other: Instant) -> bool {
    one.max(other) - one.min(other) >= Duration::from_millis(1)
}
