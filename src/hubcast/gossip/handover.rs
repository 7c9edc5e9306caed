//! Handover: how a node quickly detects that its parent died before forwarding its items.
//!
//! Normally the retransmission timer detects this about one ack delay after the items were sent.
//! There are two exceptions:
//!
//! - The link has no round-trip sample yet, so its timeout is a conservative guess. The node then
//!   assumes a round trip just under the latency target.
//! - The parent had to send an ack anyway, so it acknowledged items that may still be waiting for
//!   its next flush. If nothing else follows, the node pings it.

use std::time::Duration;

use super::neighbours::Neighbours;
use crate::item::Item;
use crate::link::{self, Link, Segment};
use crate::time::Instant;

/// An unmeasured round trip may take up to the latency target minus this margin. With the default
/// target, waiting any longer would leave no room to fail over within 3 s.
const FAILOVER_MARGIN: Duration = Duration::from_millis(150);

/// Tracks the items most recently handed to the tree parent.
#[derive(Clone, Debug)]
pub(super) struct Handover {
    target: Duration,
    /// When they were first sent; `None` once the parent must have forwarded them.
    sent_at: Option<Instant>,
}

impl Handover {
    pub(super) fn new(target: Duration) -> Handover {
        Handover {
            target,
            sent_at: None,
        }
    }

    /// Records that new items were sent to the parent.
    pub(super) fn start(&mut self, now: Instant) {
        self.sent_at = Some(now);
    }

    /// Handles a segment from the parent, after `link` has processed it.
    pub(super) fn handle_segment<I: Item>(
        &mut self,
        now: Instant,
        segment: &Segment<I>,
        link: &Link<I>,
    ) {
        // A delta implies a flush, and a clear `watch` flag means that no other node is behind.
        let has_flushed = !segment.items.is_empty() || !segment.watch;
        self.sent_at
            .take_if(|at| link.unacked() == 0 && (has_flushed || now >= *at + self.target));
    }

    /// When to stop waiting for the parent's ack, or to ping the parent if it acked early.
    pub(super) fn poll_timeout(&self, neighbours: &Neighbours<impl Item>) -> Option<Instant> {
        let link = &neighbours.parent()?.link;
        let ack_delay = link::ack_delay(self.target);
        if link.is_suspect() || link.has_open_request() {
            None
        } else if link.unacked() == 0 {
            Some(self.sent_at? + ack_delay)
        } else if link.round_trip().is_measured() {
            None
        } else {
            let round_trip = link
                .loss_delay()
                .max(self.target.saturating_sub(FAILOVER_MARGIN));
            Some(link.in_flight_since()? + ack_delay + round_trip)
        }
    }

    /// Pings the parent if a ping is due. Call this before handling the link's own timers.
    pub(super) fn handle_timeout(&self, now: Instant, neighbours: &mut Neighbours<impl Item>) {
        if self.poll_timeout(neighbours).is_some_and(|at| at <= now) {
            let link = &mut neighbours.touch(0).link;
            link.ping();
            if link.unacked() > 0 {
                link.expire_timer(now);
            }
        }
    }
}
