//! Transfers: sending a long message over a slow or lossy network with little duplication.
//!
//! A voter retransmits a short message whenever its timer expires. Doing that with a snapshot would
//! bury a slow link in copies. So a long message travels in [parts], and no timer ever resends
//! those. As in QUIC (RFC 9002, 6), data counts as lost only when something sent after it has been
//! acknowledged:
//!
//! ```text
//! sender     part 0   part 1   end of round 1      part 2   end of round 2     part 1
//!               \        x          \             /   \          \            /
//! receiver                        receipt: has 0                receipt: has 0, 2
//! ```
//!
//! 1. Each *round* sends a window of parts, followed by a short *end marker*. Only the marker is
//!    retransmitted on a timer.
//! 2. The receiver replies to the marker with a *receipt* that lists the parts it has.
//! 3. The receipt starts the next round. A part is resent only if a later round's receipt lacks it,
//!    because within its own round it may just have been overtaken.
//!
//! The window doubles, up to [`Limit::TransferBytes`], as long as rounds barely get slower, so
//! little data queues up on a narrow link. It halves when an entire round is dropped, which
//! suggests a full queue along the way. A node has at most one transfer in flight per receiver.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::consensus::{Body, Message};
use crate::interval_set::IntervalSet;
use crate::item::Ranges;
use crate::limits::{Limit, Limits};
use crate::ordered::wire::Part;
use crate::ordered::{CommandOf, Letter, Packet, StateMachine, parts};
use crate::time::Instant;

/// How long the sender waits for a receipt before retransmitting the end marker. The wait doubles
/// each time, up to [`MAX_RETRY_DELAY`].
const MIN_RETRY_DELAY: Duration = Duration::from_millis(300);

/// The maximum interval between retransmissions of the end marker.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(3);

/// The initial window in bytes. Messages that fit in one round skip it, as clients wait on them.
const INITIAL_WINDOW: usize = 256 << 10;

/// A round this fast always lets the window grow, however fast the first one was.
const QUICK_ROUND: Duration = Duration::from_millis(100);

/// The round in a receipt for a part, rather than for an end marker. Real rounds start at 1.
pub const NO_ROUND: u64 = 0;

pub type PartOf<M> = Part<CommandOf<M>, M>;
pub type MessageOf<M> = Message<CommandOf<M>, M>;

/// Whether a part or end marker belongs to a command transfer rather than a log transfer.
pub fn has_commands<M: StateMachine>(letter: &Letter<M>) -> bool {
    match letter {
        Letter::<M>::Part { part, .. } => matches!(part, Part::Commands(_)),
        Letter::<M>::End { message, .. } => matches!(message.body, Body::Ack { .. }),
        _ => false,
    }
}

/// The sender's side of a transfer.
#[derive(Clone, Debug)]
pub struct Outgoing<M: StateMachine> {
    /// The transfer's number, unique within this process.
    pub id: u64,
    /// The message without its parts.
    message: MessageOf<M>,
    /// Each part, with the round in which it was last sent; `None` if it has not been sent yet.
    parts: Vec<(PartOf<M>, Option<u64>)>,
    /// How many parts the last receipt listed.
    received: i64,
    /// How many parts had been received when this round began.
    received_before_round: i64,
    /// This round's size in bytes.
    round_bytes: usize,
    round: u64,
    /// When the round began.
    round_start: Instant,
    /// The shortest round so far.
    shortest_round: Duration,
    /// How many bytes a round may send.
    window: usize,
    /// When to retransmit the end marker.
    pub retry_at: Instant,
    retry_delay: Duration,
}

impl<M: StateMachine> Outgoing<M> {
    /// Creates a transfer. Nothing is sent before the first [round](Outgoing::begin_round).
    pub fn new(id: u64, message: MessageOf<M>, parts: Vec<PartOf<M>>) -> Outgoing<M> {
        let bytes: usize = parts.iter().map(Part::weight).sum();
        let is_one_round = bytes <= Limit::TransferBytes.default_value();

        Outgoing {
            id,
            message,
            parts: parts.into_iter().map(|part| (part, None)).collect(),
            received: 0,
            received_before_round: 0,
            round_bytes: 0,
            round: 0,
            round_start: Instant::ZERO,
            shortest_round: Duration::MAX,
            window: if is_one_round {
                usize::MAX
            } else {
                INITIAL_WINDOW
            },
            retry_at: Instant::ZERO,
            retry_delay: MIN_RETRY_DELAY,
        }
    }

    /// Whether the message carries the log, rather than commands for the leader.
    pub fn has_log(&self) -> bool {
        !matches!(self.message.body, Body::Ack { .. })
    }

    /// Makes an ack cover the log up to `stored`. The log can grow while an ack's commands are in
    /// transfer, and an outdated ack would make the leader resend the new entries.
    pub fn update_ack(&mut self, stored: u64) {
        if let Body::Ack { end, .. } = &mut self.message.body {
            *end = stored;
        }
    }

    /// Whether `have` covers the whole message.
    pub fn is_delivered(&self, have: &Ranges) -> bool {
        have.0 == [(0, self.parts.len() as i64 - 1)]
    }

    /// Records which parts the receiver has. Returns whether it has made progress.
    pub fn handle_receipt(&mut self, have: &Ranges) -> bool {
        let received = have
            .0
            .iter()
            .map(|(first, last)| last.saturating_sub(*first).saturating_add(1))
            .fold(0, i64::saturating_add);

        let has_progressed = received > self.received;
        self.received = received;
        has_progressed
    }

    /// Whether `round` is the current round, whose receipt starts the next.
    pub fn is_current(&self, round: u64) -> bool {
        round == self.round
    }

    /// Returns the next round's letters, given the parts the receiver already has.
    pub fn begin_round(&mut self, now: Instant, have: &Ranges, limits: &Limits) -> Vec<Letter<M>> {
        self.adapt_window(now);

        let acked = self.round;
        self.round += 1;
        self.round_start = now;
        self.received_before_round = self.received;
        self.retry_delay = MIN_RETRY_DELAY;

        let mut letters = Vec::new();
        let mut bytes = 0;
        for ((part, sent_in), index) in self.parts.iter_mut().zip(0..) {
            // A part from the round just acknowledged does not count as dropped yet, because the
            // end marker may have overtaken it.
            let is_needed = sent_in.is_none_or(|round| round < acked) && !have.contains(index);
            if !is_needed {
                continue;
            }
            if limits.is_reached(Limit::TransferBytes, bytes) || bytes >= self.window {
                break;
            }

            bytes += part.weight();
            *sent_in = Some(self.round);
            letters.push(Letter::<M>::Part {
                transfer: self.id,
                index: index as u64,
                part: part.clone(),
            });
        }
        self.round_bytes = bytes;

        letters.push(self.end_marker(now));
        letters
    }

    /// Resizes the window according to the round that has just ended, if that sent any parts.
    fn adapt_window(&mut self, now: Instant) {
        let sent = self.round_bytes;
        if sent == 0 {
            return;
        }

        let elapsed = now - self.round_start;
        self.shortest_round = self.shortest_round.min(elapsed);

        if self.received == self.received_before_round {
            // Nothing got through, which suggests a full queue along the way.
            self.window = sent.div_ceil(2);
        } else if elapsed <= QUICK_ROUND.max(self.shortest_round * 3 / 2) {
            // The round was barely slower than the fastest, so little data is queueing up.
            self.window = self.window.saturating_mul(2);
        }
    }

    /// Returns the round's end marker, and schedules its retransmission.
    pub fn end_marker(&mut self, now: Instant) -> Letter<M> {
        self.retry_at = now + self.retry_delay;
        self.retry_delay = (self.retry_delay * 2).min(MAX_RETRY_DELAY);
        Letter::<M>::End {
            transfer: self.id,
            round: self.round,
            parts: self.parts.len() as u64,
            message: self.message.clone(),
        }
    }
}

/// Identifies one of a sender's transfers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TransferId {
    /// The sender's epoch.
    pub epoch: u64,
    pub number: u64,
}

/// The receiver's side of a transfer.
#[derive(Clone, Debug)]
pub struct Incoming<M: StateMachine> {
    pub id: TransferId,
    /// The indices of the parts that have arrived.
    have: IntervalSet,
    /// The parts themselves, kept until reassembly.
    parts: BTreeMap<u64, PartOf<M>>,
    /// The part count and the stripped message from the end marker, kept until reassembly.
    end: Option<(u64, MessageOf<M>)>,
    is_complete: bool,
}

impl<M: StateMachine> Incoming<M> {
    pub fn new(id: TransferId) -> Incoming<M> {
        Incoming {
            id,
            have: IntervalSet::new(),
            parts: BTreeMap::new(),
            end: None,
            is_complete: false,
        }
    }

    /// Adds a part or an end marker. Returns whether it is a new part.
    pub fn add(&mut self, packet: &Packet<M>) -> bool {
        if self.is_complete {
            return false;
        }

        match &packet.letter {
            Letter::<M>::Part { index, part, .. } => {
                self.parts.insert(*index, part.clone());
                self.have.insert(*index as i64)
            }
            Letter::<M>::End { parts, message, .. } => {
                self.end = Some((*parts, message.clone()));
                false
            }
            _ => false,
        }
    }

    /// Returns the whole message, once, when all of it has arrived.
    pub fn take_message(&mut self) -> Option<MessageOf<M>> {
        let (count, _) = self.end.as_ref()?;
        if self.have.len() != *count {
            return None;
        }

        let (_, mut message) = self.end.take()?;
        parts::join_message::<M>(&mut message, std::mem::take(&mut self.parts).into_values());
        self.is_complete = true;
        Some(message)
    }

    /// Returns the receipt for a round's end marker, or for a part if `round` is [`NO_ROUND`].
    pub fn receipt(&self, round: u64) -> Letter<M> {
        Letter::<M>::Receipt {
            epoch: self.id.epoch,
            transfer: self.id.number,
            round,
            have: Ranges(self.have.ranges().collect()),
        }
    }
}
