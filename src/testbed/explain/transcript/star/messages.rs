//! Describes the star's deltas: why each is sent, and what it tells its receiver.

use std::time::Duration;

use hubcast::time::Instant;

use super::events::Delta;
use super::stream::Stream;
use super::{HUB, Narrator};
use crate::explain::transcript::text::describe_delta;
use crate::explain::transcript::{Kind, Transfer};
use crate::sim::world::network::DropReason;
use crate::support::terminal::Style;
use crate::support::words::{duration, list};

/// Deltas that leave the hub within this time of each other belong to one flush. In virtual time
/// they are simultaneous, but a process writes them one after another.
const ONE_FLUSH: Duration = Duration::from_millis(5);

impl Narrator<'_> {
    pub(super) fn describe_sending(&mut self, index: usize) {
        let delta = &self.deltas[index];
        let Delta { src, dest, .. } = *delta;
        let stream = self.streams.entry((src, dest)).or_default();
        let (kind, mut words) = explain_sending(delta, stream);
        let flushed = stream.batch_start.filter(|_| kind == Kind::Delta);
        stream.send(delta);

        if let Some(start) = flushed {
            self.describe_flush(start);
        }
        if self.has_begun() {
            self.transcript.messages.push(Transfer {
                src,
                dest,
                kind,
                values: delta.values.clone(),
                sent: self.now.time,
                end: None,
            });
        }

        // A `lose` step drops a message as it leaves, so that needs no row of its own.
        let mut style = style_of(delta);
        if let Some((_, DropReason::Loss)) = delta.dropped {
            words += "; it is dropped";
            style = Style::Dropped;
        }
        self.add(style, &[(src, 'o')], Some(index), words);
    }

    /// Says that the hub flushes the batch that began at `start`, unless its delta to another leaf
    /// has just shown that.
    fn describe_flush(&mut self, start: Instant) {
        let now = self.now.time;
        let is_described = self
            .last_flush
            .is_some_and(|(last_start, at)| last_start == start && now - at < ONE_FLUSH);
        self.last_flush = Some((start, now));
        if is_described || !self.has_begun() {
            return;
        }

        self.transcript.flushes.insert((HUB, now));
        let words = format!("n{HUB} flushes the batch after {}", duration(now - start));
        self.add(Style::Plain, &[(HUB, '!')], None, words);
    }

    pub(super) fn describe_arrival(&mut self, index: usize) {
        let delta = &self.deltas[index];
        let Delta { src, dest, .. } = *delta;
        self.end_transfer(index, true);

        let mut notes = Vec::new();
        let has_waited = self.now.time - delta.sent.time > self.story.latency;
        if has_waited && self.has_restarted_since(dest, delta.sent.time) {
            notes.push("queued while it was down".into());
        }
        notes.extend(self.describe_duplicates(delta));
        let stream = self.streams.entry((dest, src)).or_default();
        notes.extend(describe_restart(delta, stream));
        let acked = stream.receive(self.now.time, delta);
        if !acked.is_empty() {
            notes.push(format!("acknowledges {}", list(acked)));
        }

        let mut words = format!("n{dest} receives {}", notation(delta));
        if !notes.is_empty() {
            words += &format!(" ({})", notes.join("; "));
        }
        self.add(
            style_of(delta),
            &[(src, '|'), (dest, '*')],
            Some(index),
            words,
        );
        self.add_values(dest, &delta.values, Some(src));
    }

    pub(super) fn describe_drop(&mut self, index: usize, reason: DropReason) {
        let delta = &self.deltas[index];
        let Delta { src, dest, .. } = *delta;
        self.end_transfer(index, false);

        let reason = match reason {
            DropReason::Loss => return,
            DropReason::Partition => "the link is cut",
            DropReason::Down => "it is down",
        };
        let words = format!("n{dest} does not receive {}: {reason}", notation(delta));
        self.add(
            Style::Dropped,
            &[(src, '|'), (dest, 'x')],
            Some(index),
            words,
        );
    }

    /// Says which of a delta's values are new to its receiver, unless they all are.
    fn describe_duplicates(&self, delta: &Delta) -> Option<String> {
        let is_new = |value: &&i64| !self.values[delta.dest].contains(value);
        let new: Vec<&i64> = delta.values.iter().filter(is_new).collect();
        match new[..] {
            _ if new.len() == delta.values.len() => None,
            [] => Some("no new values".into()),
            [only] => Some(format!("only {only} is new")),
            _ => Some(format!("only {} are new", list(new))),
        }
    }

    fn has_restarted_since(&self, node: usize, time: Instant) -> bool {
        let mut starts = self.run.outages[node]
            .iter()
            .filter_map(|outage| outage.end);
        starts.any(|start| time < start.time && start <= self.now)
    }

    /// Records that a delta arrived or was dropped.
    fn end_transfer(&mut self, index: usize, has_arrived: bool) {
        if let Some(index) = index.checked_sub(self.warm_up_deltas) {
            self.transcript.messages[index].end = Some((self.now.time, has_arrived));
        }
    }
}

/// Classifies a delta, and says why it is sent. `stream` is its sender's, just before.
fn explain_sending(delta: &Delta, stream: &Stream) -> (Kind, String) {
    let Delta { src, dest, .. } = *delta;
    let now = delta.sent.time;
    let sends = format!("n{src} sends n{dest} {}", notation(delta));

    match stream.split_resent(delta) {
        ([], []) => match stream.owes_ack_since {
            Some(since) => {
                let wait = duration(now - since);
                (Kind::Ack, format!("{sends} (alone, after waiting {wait})"))
            }
            None => (Kind::Ack, sends),
        },
        ([], _) => (Kind::Delta, sends),
        (_, []) => {
            let wait = duration(now - stream.last_sent);
            let mut reason = format!("still unacknowledged after {wait}");
            // Every delta has all unacknowledged values, so an ack that is due takes them along.
            if stream.owes_ack_since.is_some() {
                reason += &format!(", and n{src} owes n{dest} an ack");
            }
            let words = format!(
                "n{src} retransmits {} to n{dest} ({reason})",
                notation(delta)
            );
            (Kind::Retransmission, words)
        }
        ([resent], _) => (Kind::Delta, format!("{sends} ({resent} awaits an ack)")),
        (resent, _) => (
            Kind::Delta,
            format!("{sends} ({} await an ack)", list(resent)),
        ),
    }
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
