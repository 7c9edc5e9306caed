//! Describes the messages of the *star* (`src/star.rs`), in which one hub relays values between the
//! other nodes. Each message gets a sentence when it is sent, and another when it arrives.
//!
//! Every message is a *delta*: the sender's unacknowledged values, plus an ack. The notation
//! `delta 1:[11 12], ack 2` means "my values from offset 1 on; I have your first 2". The hub holds
//! new values back in a *batch*, and later *flushes* (sends) them together.
//!
//! A [`Stream`] is what one node has sent to and received from one neighbour. `self.streams` has
//! them by (node, neighbour), and is updated as the deltas are described.

use std::time::Duration;

use hubcast::time::Instant;

use super::events::Delta;
use super::stream::Stream;
use super::{Flush, HUB, Narrator};
use crate::explain::transcript::text::describe_delta;
use crate::explain::transcript::{Fate, Kind, LaneMark, Transfer, TransferEnd};
use crate::sim::world::network::DropReason;
use crate::support::terminal::Style;
use crate::support::words::{duration, list};

/// Deltas that leave the hub within this time of each other belong to one flush. In virtual time
/// they are simultaneous, but a process writes them one after another.
const ONE_FLUSH: Duration = Duration::from_millis(5);

impl Narrator<'_> {
    /// Adds a sentence about the sending of the delta at `index`, and records the delta in the list
    /// of messages (`begin_transfer`). If the delta carries the hub's batch, a sentence about the
    /// flush comes first.
    pub(super) fn describe_sending(&mut self, index: usize) {
        let delta = &self.deltas[index];
        let Delta { src, dest, .. } = *delta;

        // The sentence and `batch_start` need the stream as it was before `send` updates it.
        let stream = self.streams.entry((src, dest)).or_default();
        let (kind, mut words) = explain_sending(delta, stream);
        let batch_start = stream.batch_start;
        stream.send(delta);

        // Only a delta with new values flushes the batch. An ack or a retransmission does not.
        let has_new_values = kind == Kind::Delta;
        if let Some(start) = batch_start
            && has_new_values
        {
            self.describe_flush(start);
        }
        self.begin_transfer(delta, kind);

        // A scripted loss drops the delta as soon as it is sent, so the same sentence says so.
        let mut style = style_of(delta);
        if let Some((_, DropReason::Loss)) = delta.dropped {
            words += "; it is dropped";
            style = Style::Dropped;
        }
        self.add(style, &[(src, LaneMark::Sent)], Some(index), words);
    }

    /// Says that the hub flushes the batch that began at `batch_start`, unless its delta to another
    /// leaf has just shown that.
    fn describe_flush(&mut self, batch_start: Instant) {
        let now = self.now.time;
        let is_described = self
            .last_flush
            .is_some_and(|last| last.batch_start == batch_start && now - last.at < ONE_FLUSH);
        self.last_flush = Some(Flush {
            batch_start,
            at: now,
        });
        if is_described || !self.has_begun() {
            return;
        }

        self.transcript.flushes.insert((HUB, now));
        let wait = duration(now - batch_start);
        let words = format!("n{HUB} flushes the batch after {wait}");
        self.add(Style::Plain, &[(HUB, LaneMark::Event)], None, words);
    }

    /// Adds a sentence about the arrival of the delta at `index`, with notes on what the delta
    /// means to its receiver. Also records the arrival, and adds the delta's values to those that
    /// the receiver has.
    ///
    /// ```text
    /// n0 receives delta 1:[11 12], ack 2 (only 12 is new)
    /// n1 receives ack 3 (acknowledges 11 and 12)
    /// ```
    pub(super) fn describe_arrival(&mut self, index: usize) {
        let delta = &self.deltas[index];
        let Delta { src, dest, .. } = *delta;
        self.end_transfer(index, Fate::Arrived);

        // These notes compare the delta with what the receiver knew before the delta arrived.
        let mut notes = Vec::new();
        if self.was_queued(delta) {
            notes.push("queued while it was down".into());
        }
        notes.extend(self.describe_duplicates(delta));
        let receiver_stream = self.streams.entry((dest, src)).or_default();
        // If the receiver has restarted, the delta may refer to offsets that it has forgotten.
        notes.extend(describe_restart(delta, receiver_stream));

        let acked = receiver_stream.receive(self.now.time, delta);
        if !acked.is_empty() {
            notes.push(format!("acknowledges {}", list(acked)));
        }

        let mut words = format!("n{dest} receives {}", notation(delta));
        if !notes.is_empty() {
            words += &format!(" ({})", notes.join("; "));
        }
        let marks = [(src, LaneMark::Sender), (dest, LaneMark::Received)];
        self.add(style_of(delta), &marks, Some(index), words);

        self.add_values(dest, &delta.values, Some(src));
    }

    pub(super) fn describe_drop(&mut self, index: usize, reason: DropReason) {
        let delta = &self.deltas[index];
        let Delta { src, dest, .. } = *delta;
        self.end_transfer(index, Fate::Undelivered);

        let reason = match reason {
            // The sentence about its sending has said so.
            DropReason::Loss => return,
            DropReason::Partition => "the link is cut",
            DropReason::Down => "it is down",
        };
        let words = format!("n{dest} does not receive {}: {reason}", notation(delta));
        let marks = [(src, LaneMark::Sender), (dest, LaneMark::Dropped)];
        self.add(Style::Dropped, &marks, Some(index), words);
    }

    /// Says which of a delta's values are new to its receiver, unless they all are.
    fn describe_duplicates(&self, delta: &Delta) -> Option<String> {
        let is_new = |value: &&i64| !self.values[delta.dest].contains(value);
        let new: Vec<&i64> = delta.values.iter().filter(is_new).collect();
        if new.len() == delta.values.len() {
            return None;
        }

        Some(match new[..] {
            [] => "no new values".into(),
            [only] => format!("only {only} is new"),
            _ => format!("only {} are new", list(new)),
        })
    }

    /// Whether a delta that arrives now had to wait for its receiver to restart. A restart alone
    /// does not show that, since it may have happened while the delta was still in flight.
    fn was_queued(&self, delta: &Delta) -> bool {
        let is_late = self.now.time - delta.sent.time > self.story.latency;
        is_late && self.has_restarted_since(delta.dest, delta.sent.time)
    }

    fn has_restarted_since(&self, node: usize, time: Instant) -> bool {
        let mut starts = self.run.outages[node]
            .iter()
            .filter_map(|outage| outage.end);
        starts.any(|start| time < start.time && start <= self.now)
    }

    /// Records that a delta was sent, unless it belongs to the warm-up.
    fn begin_transfer(&mut self, delta: &Delta, kind: Kind) {
        if self.has_begun() {
            self.transcript.messages.push(Transfer {
                src: delta.src,
                dest: delta.dest,
                kind,
                values: delta.values.clone(),
                sent: self.now.time,
                end: None,
            });
        }
    }

    /// Records what has become of a delta, unless it belongs to the warm-up.
    fn end_transfer(&mut self, index: usize, fate: Fate) {
        if let Some(index) = index.checked_sub(self.warm_up_deltas) {
            let at = self.now.time;
            self.transcript.messages[index].end = Some(TransferEnd { at, fate });
        }
    }
}

/// Returns whether a delta has new values, only retransmitted values or only an ack, and a sentence
/// about its sending. `stream` is the sender's state just before it sends the delta.
///
/// ```text
/// n1 sends n0 delta 1:[11 12], ack 2 (11 awaits an ack)
/// n0 retransmits delta 0:[71 72 73], ack 0 to n2 (still unacknowledged after 1400 ms)
/// n0 sends n1 ack 3 (alone, after waiting 1000 ms)
/// ```
fn explain_sending(delta: &Delta, stream: &Stream) -> (Kind, String) {
    let Delta { src, dest, .. } = *delta;
    let now = delta.sent.time;
    let contents = notation(delta);
    let mut words = format!("n{src} sends n{dest} {contents}");
    let (resent, new) = stream.split_resent(delta);

    if !new.is_empty() {
        match resent {
            [] => {}
            [only] => words += &format!(" ({only} awaits an ack)"),
            _ => words += &format!(" ({} await an ack)", list(resent)),
        }
        return (Kind::Delta, words);
    }

    if !resent.is_empty() {
        let wait = duration(now - stream.last_sent);
        let mut reason = format!("still unacknowledged after {wait}");
        // Every delta carries all unacknowledged values. So the sender may be retransmitting them
        // only because it has to send an ack.
        if stream.owes_ack_since.is_some() {
            reason += &format!(", and n{src} owes n{dest} an ack");
        }
        let words = format!("n{src} retransmits {contents} to n{dest} ({reason})");
        return (Kind::Retransmission, words);
    }

    if let Some(since) = stream.owes_ack_since {
        words += &format!(" (alone, after waiting {})", duration(now - since));
    }
    (Kind::Ack, words)
}

/// Notes the numbers in a delta that make no sense to its receiver, whose view is `stream`. They
/// date from before its restart, which the sender has not noticed.
fn describe_restart(delta: &Delta, stream: &Stream) -> Vec<String> {
    let Delta {
        dest, offset, ack, ..
    } = *delta;
    let mut notes = Vec::new();
    if offset > stream.received {
        notes.push(format!("n{dest} lacks the values before offset {offset}"));
    }
    if ack > stream.sent {
        notes.push(format!("ack {ack} is past the end of n{dest}'s stream"));
    }
    notes
}

fn notation(delta: &Delta) -> String {
    describe_delta(delta.offset, &delta.values, delta.ack)
}

fn style_of(delta: &Delta) -> Style {
    if delta.values.is_empty() {
        Style::Ack
    } else {
        Style::Delta
    }
}
