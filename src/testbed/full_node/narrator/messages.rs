//! Describes the messages between nodes, and their effects, once they have been parsed into
//! [`Packet`]s.

use hubcast::link::Link;
use hubcast::workload::json_set::{JsonBroadcast, Value};

use super::packet::{Packet, read_packet};
use super::{Cause, Fate, Kind, LaneMark, Style, Topic, Tracer, Transfer, TransferEnd, text, wire};
use crate::nodes::Host;
use crate::support::failure::Failure;
use crate::world::network::{DropReason, MessageFault, Timing};

impl Tracer<'_> {
    /// Delivers a message between nodes.
    pub(super) fn receive(&mut self, packet: Packet, line: &[u8]) -> Result<(), Failure> {
        let (src, dest) = (packet.src, packet.dest);
        self.last_event = self.now();
        self.end_transfer(&packet, Fate::Arrived);

        if packet.is_narrated() {
            let known = self.describe_known_items(&packet);
            let delay = if packet.is_queued {
                " (queued while it was down)"
            } else {
                ""
            };
            let note = format!("{delay}{known}");
            let words = format!("n{dest} receives {}{note}", packet.description);
            let marks = [(src, LaneMark::Sender), (dest, LaneMark::Received)];
            let topic = Topic::Message { note };
            self.line_about(topic, Some(&packet), Style::Plain, &marks, &words);
        }

        self.cause = Cause::Message {
            from: src,
            is_probe: packet.is_probe,
        };
        self.take_turn(dest, line, Some(src))
    }

    pub(super) fn describe_drop(&mut self, packet: &Packet, why: DropReason) {
        self.end_transfer(packet, Fate::Dropped(why));

        // The full queue is explained once per outage.
        let reason = if why == DropReason::Partition {
            "the link is cut"
        } else if self.full_queues.insert(packet.dest) {
            "it is down and already has ten messages queued"
        } else {
            "it is down"
        };
        let (dest, message) = (packet.dest, &packet.description);
        let words = format!("n{dest} does not receive {message}: {reason}");
        self.describe_undelivered(packet, Style::Dropped, LaneMark::Dropped, &words);
    }

    /// Describes a message that is queued until its node is back up.
    pub(super) fn describe_queueing(&mut self, id: u64, timing: Timing) {
        if let Some(mut packet) = self.packets.remove(&(id, timing)) {
            packet.is_queued = true;
            self.transfer(&packet).queued = Some(self.last_event);
            let (dest, message) = (packet.dest, &packet.description);
            let words = format!("n{dest} is down, so this is queued: {message}");
            self.describe_undelivered(&packet, Style::Plain, LaneMark::Queued, &words);
            self.packets.insert((id, timing), packet);
        }
    }

    /// Adds a sentence about a dropped or queued message, with an arrow from its sender to `mark`.
    fn describe_undelivered(&mut self, packet: &Packet, style: Style, mark: LaneMark, words: &str) {
        if packet.is_narrated() {
            let marks = [(packet.src, LaneMark::Sender), (packet.dest, mark)];
            self.line_about(Topic::Other, Some(packet), style, &marks, words);
        }
    }

    pub(super) fn link(&self, node: usize, peer: usize) -> Option<&Link<Value>> {
        let peer = wire::name(peer);
        let mut links = self.simulation.cluster.node::<JsonBroadcast>(node).links();
        links.find(|(name, _)| *name == peer).map(|(_, link)| link)
    }

    /// Whether `node` has measured its round trip to `peer`.
    pub(super) fn is_measured(&self, node: usize, peer: usize) -> bool {
        let link = self.link(node, peer);
        link.is_some_and(|link| link.round_trip().is_measured())
    }

    /// Whether `node` [suspects](hubcast::link) `peer`.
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

    /// Delivers a line to `node` and describes the effects. The line comes from the node `src`, or
    /// from a client if `src` is `None`.
    ///
    /// The node reports most effects as events. Two others are found by comparing its state before
    /// and after: a change in when it will send its batch of values, and that it still suspects
    /// `src`.
    pub(super) fn take_turn(
        &mut self,
        node: usize,
        line: &[u8],
        src: Option<usize>,
    ) -> Result<(), Failure> {
        // For the replicated log (the `kafka` workload), only the events are described.
        if self.story.is_log() {
            let events = self.simulation.deliver(node, line)?;
            self.describe_log_events(node, &events);
            return Ok(());
        }

        let schedule_before = self.forecast_schedule(node, src);
        let was_suspect = src.is_some_and(|src| self.is_suspect(node, src));

        let events = self.simulation.deliver(node, line)?;

        // The user may expect any message from `src` to end the suspicion. But the link may work in
        // only one direction, so the node waits for a reply to a message of its own.
        if let Some(src) = src
            && was_suspect
            && self.is_suspect(node, src)
        {
            let words = format!(
                "n{node} still suspects n{src}: the message proves only that n{src} can send"
            );
            self.line(Style::Bold, &[(node, LaneMark::Event)], &words);
        }
        self.describe_batch_change(node, src, schedule_before, &events);
        self.describe_events(node, events);
        Ok(())
    }

    /// Adds a sentence about a message that `src` sends, with the reason in parentheses:
    ///
    /// ```text
    /// n0 sends n2 delta [11] at offset 0, ack 0, probe (samples the round trip)
    /// ```
    ///
    /// Also adds the message to the transcript's list of [`Transfer`]s. Unless `fault` drops it, it
    /// is kept in `packets` under its `id` until it arrives, and so is any copy.
    pub(super) fn describe_sending(
        &mut self,
        id: u64,
        src: usize,
        line: &[u8],
        fault: Option<MessageFault>,
    ) {
        let Ok(mut packet) = read_packet(src, line, self.story.subject()) else {
            let words = format!("n{src} sends an invalid message");
            return self.line(Style::Dropped, &[(src, LaneMark::Dropped)], &words);
        };

        let last = self.transcript.messages.keys().next_back();
        packet.index = last.map_or(0, |(index, _)| index + 1);
        let has_numbered_items = packet.end.is_some();
        let has_only_old_items = has_numbered_items && !self.has_new_items(&packet);
        if packet.kind == Kind::Delta && has_only_old_items {
            packet.kind = Kind::Retransmission;
        }

        // `find_reason` compares this message with the earlier ones on its link, so it must run
        // before `remember_sending` adds this message to them.
        let reason = self.find_reason(&packet);
        let note = reason.map_or(String::new(), |reason| format!(" ({reason})"));
        let mut words = format!("n{src} sends n{} {}{note}", packet.dest, packet.description);
        self.remember_sending(&packet);

        words += text::announce(fault, "; the network drops it");
        let is_lost = fault == Some(MessageFault::Lose);
        let style = if is_lost {
            Style::Dropped
        } else {
            Style::Plain
        };
        // In a run of the replicated log, a link's bare acks and digests get no sentence.
        if packet.is_narrated() {
            let (topic, marks) = (Topic::Message { note }, [(src, LaneMark::Sent)]);
            self.line_about(topic, Some(&packet), style, &marks, &words);
        }

        if is_lost {
            self.begin_transfer(&packet);
            self.end_transfer(&packet, Fate::Dropped(DropReason::Loss));
        }
        for timing in Timing::list(fault) {
            let packet = packet.with_timing(timing);
            self.begin_transfer(&packet);
            self.packets.insert((id, timing), packet);
        }
    }

    /// Notes what the next message on the same link is compared with: whether this one asks to be
    /// watched, and how far the stream has got.
    fn remember_sending(&mut self, packet: &Packet) {
        let link = (packet.src, packet.dest);
        if packet.asks_to_watch {
            self.watching.insert(link);
        } else {
            self.watching.remove(&link);
        }

        if let Some(end) = packet.end {
            let stream_end = self.stream_ends.entry(link).or_default();
            *stream_end = end.max(*stream_end);
        }
    }

    /// Records that a message was sent.
    fn begin_transfer(&mut self, packet: &Packet) {
        let transfer = Transfer {
            src: packet.src,
            dest: packet.dest,
            kind: packet.kind,
            values: packet.items.clone(),
            sent: self.last_event,
            queued: None,
            end: None,
        };
        let key = (packet.index, packet.timing);
        self.transcript.messages.insert(key, transfer);
    }

    fn transfer(&mut self, packet: &Packet) -> &mut Transfer {
        let key = (packet.index, packet.timing);
        let transfer = self.transcript.messages.get_mut(&key);
        transfer.expect("a transfer begins when its packet is sent")
    }

    /// Records what has become of a message.
    fn end_transfer(&mut self, packet: &Packet, fate: Fate) {
        let at = self.last_event;
        self.transfer(packet).end = Some(TransferEnd { at, fate });
    }

    /// Whether a message carries an item that has not been sent on its link before.
    pub(super) fn has_new_items(&self, packet: &Packet) -> bool {
        let stream_end = self.stream_ends.get(&(packet.src, packet.dest));
        packet.end > stream_end.copied()
    }
}
