//! What the deltas so far reveal about the values that one node sends to another.

use std::collections::BTreeMap;

use hubcast::time::Instant;

use super::events::Delta;

/// One node's view of its link to a neighbour. A restart resets it.
#[derive(Clone, Debug, Default)]
pub struct Stream {
    /// One past the highest offset that the node has sent.
    pub sent: u64,
    /// The values that it has sent and that await an ack, by offset.
    unacked: BTreeMap<u64, i64>,
    /// When it last sent any values.
    pub last_sent: Instant,
    /// One past the highest offset that it has received.
    pub received: u64,
    /// Since when it has owed the neighbour an ack.
    pub owes_ack_since: Option<Instant>,
    /// Since when the hub has held new values for this leaf.
    pub batch_start: Option<Instant>,
}

impl Stream {
    /// Splits a delta's values into those that the node has sent before, and the rest.
    pub fn split_resent<'a>(&self, delta: &'a Delta) -> (&'a [i64], &'a [i64]) {
        let resent = self.sent.saturating_sub(delta.offset) as usize;
        delta.values.split_at(resent.min(delta.values.len()))
    }

    /// Notes a delta that the node sends.
    pub fn send(&mut self, delta: &Delta) {
        if delta.end() > self.sent {
            self.sent = delta.end();
            self.batch_start = None;
        }
        if !delta.values.is_empty() {
            self.last_sent = delta.sent.time;
        }

        self.unacked
            .extend((delta.offset..).zip(delta.values.iter().copied()));
        // A node may send before it has read a delta that has already arrived.
        if delta.ack >= self.received {
            self.owes_ack_since = None;
        }
    }

    /// Notes a delta that the node receives. Returns the values that it newly acknowledges.
    pub fn receive(&mut self, now: Instant, delta: &Delta) -> Vec<i64> {
        self.received = self.received.max(delta.end());
        if !delta.values.is_empty() {
            self.owes_ack_since.get_or_insert(now);
        }

        if delta.ack > self.sent {
            return Vec::new();
        }
        let still_unacked = self.unacked.split_off(&delta.ack);
        let acked = std::mem::replace(&mut self.unacked, still_unacked);
        acked.into_values().collect()
    }

    /// Whether the node has nothing left to send on this link.
    pub fn is_idle(&self) -> bool {
        self.unacked.is_empty() && self.owes_ack_since.is_none() && self.batch_start.is_none()
    }
}
