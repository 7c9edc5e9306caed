//! Announces batches: the values that a node holds back, to [flush](hubcast::gossip::schedule)
//! them together later.
//!
//! Nodes do not log when they start a batch or move its flush. To detect both, the tracer forecasts
//! the time of the flush before and after each [turn](hubcast::node).

use std::ops::Range;
use std::time::Duration;

use hubcast::event::{Direction, Event};
use hubcast::time::Instant;

use super::events::HUB_FLUSH;
use super::{HUB, LaneMark, Style, Tracer, wire};

/// A node's plan for its batch, before or after it handles a message.
#[derive(Clone, Copy, Debug)]
pub(super) struct Schedule {
    /// When the node will flush; `None` if it has nothing to send.
    flush_at: Option<Instant>,
    /// Whether the node has measured its round trip to the message's sender. The first
    /// measurement can move the flush.
    knows_round_trip: bool,
}

/// Where the transcript mentions the hub's pending batch, so that the mention can be removed.
#[derive(Debug)]
pub(super) struct Announcement {
    /// The index in [`Transcript::sentences`](super::Transcript::sentences).
    sentence: usize,
    /// The bytes in [`Transcript::text`](super::Transcript::text).
    text: Range<usize>,
}

impl Tracer<'_> {
    /// Predicts the schedule of a node that handles a message from `src`, or else from a client.
    pub(super) fn forecast_schedule(&self, node: usize, src: Option<usize>) -> Schedule {
        Schedule {
            flush_at: self.forecast_flush(node, direction_of(node)),
            knows_round_trip: src.is_some_and(|src| self.is_measured(node, src)),
        }
    }

    /// Adds a sentence if the turn that `node` has just taken started a batch or moved its flush.
    /// The turn handled a message from `src`, or else from a client, and logged `events`.
    ///
    /// If the hub's batch disappears without a flush, this removes the sentences that announced it.
    pub(super) fn describe_batch_change(
        &mut self,
        node: usize,
        src: Option<usize>,
        before: Schedule,
        events: &[Event],
    ) {
        let after = self.forecast_schedule(node, src);

        if node == HUB {
            let has_flushed = events.contains(&HUB_FLUSH);
            if before.flush_at.is_none() {
                // No batch was pending, so the sentences about earlier batches stay for good.
                self.announcements.clear();
            } else if after.flush_at.is_none() && !has_flushed {
                // The batch will send nothing after all.
                self.retract_announcements();
            }
        }

        let Some(at) = after.flush_at else { return };
        let (clock, wait) = (self.clock(at), self.printed_wait(at));
        let words = match before.flush_at {
            None if node == HUB => {
                format!("n{node} starts a batch, which departs at {clock:.3} s (in {wait} ms)")
            }
            None => {
                format!("n{node} holds the value until {clock:.3} s, in time for n0's next batch")
            }
            Some(planned) if differ_visibly(planned, at) => {
                let reason = explain_move(src, before, after);
                format!("n{node}'s batch now departs at {clock:.3} s (in {wait} ms): {reason}")
            }
            Some(_) => return,
        };
        self.announce_batch(node, &words);
    }

    /// Ends the batch of `node` if the turn that logged `events` flushed it, or left it nothing to
    /// send.
    pub(super) fn note_end_of_batch(&mut self, node: usize, events: &[Event]) {
        if self.transcript.open_batches(node).next().is_none() {
            return;
        }

        let direction = direction_of(node);
        let has_flushed = events.contains(&Event::Flush { towards: direction });
        if has_flushed || self.forecast_flush(node, direction).is_none() {
            self.transcript.end_batches(node, self.last_event);
        }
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
        self.line(Style::Plain, &[(node, LaneMark::Batch)], words);
        self.transcript
            .batches
            .insert((node, self.last_event), None);

        if node == HUB {
            let text = start..self.transcript.text.len();
            self.announcements.push(Announcement { sentence, text });
        }
    }

    /// Removes the sentences about the hub's batch, last first so that the positions stay valid.
    fn retract_announcements(&mut self) {
        for Announcement { sentence, text } in self.announcements.drain(..).rev() {
            let sentence = self.transcript.sentences.remove(sentence);
            self.transcript.batches.remove(&(HUB, sentence.at));
            self.transcript.text.drain(text);
        }
    }
}

/// Where a node's batches go.
fn direction_of(node: usize) -> Direction {
    if node == HUB {
        Direction::Leaves
    } else {
        Direction::Hub
    }
}

/// Says why a message from `src`, or else from a client, moved a flush.
fn explain_move(src: Option<usize>, before: Schedule, after: Schedule) -> String {
    let sender = src.map_or("the client".into(), wire::name);
    if after.knows_round_trip && !before.knows_round_trip {
        format!("{sender}'s ack gave a round-trip sample")
    } else {
        format!("{sender}'s message changes the schedule")
    }
}

/// Whether two times are far enough apart to show in a transcript, which prints milliseconds.
fn differ_visibly(one: Instant, other: Instant) -> bool {
    one.max(other) - one.min(other) >= Duration::from_millis(1)
}
