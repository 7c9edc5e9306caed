//! The end of a [turn](super): timers fire, and the driver takes the output.

use std::time::Duration;

use super::{Running, is_stored};
use crate::item::{Effects, Item, Route};
use crate::link::RoundTrip;
use crate::time::Instant;
use crate::workload::Workload;

impl<W: Workload> Running<W> {
    /// Runs whatever is due. Gossip comes last, so that it can send what the others have queued.
    pub(super) fn end_turn(&mut self, now: Instant) {
        self.run_workload(now);
        self.end_cluster_turn(now);
        self.end_init_turn(now);
        self.gossip.end_turn(now, &mut self.core.events);

        // A workload stops early rather than pile up large replies. It continues once the driver
        // has taken them.
        self.unfinished_turn = self.core.workload.has_backlog().then_some(now);
    }

    /// Appends some output, resuming an unfinished turn if there is none left. Returns whether
    /// there was any.
    pub(super) fn poll_transmit(&mut self, out: &mut Vec<u8>) -> bool {
        while !self.take_output(out) {
            let Some(now) = self.unfinished_turn else {
                return false;
            };
            self.end_turn(now);
        }
        true
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let timers = [
            self.gossip.poll_timeout(),
            self.core.workload.poll_timeout(),
            self.census.poll_timeout(),
            self.held_init_ok.as_ref().map(|reply| reply.until),
        ];
        timers.into_iter().flatten().min()
    }

    /// The mean round trip to the neighbours that this node has heard from, if any. Unmeasured
    /// links contribute their initial guess only until some link has a real sample.
    ///
    /// A jittery link's smoothed round trip is too low, because fast messages overtake slow ones
    /// and long samples are capped. The workload would then give up on requests that could have
    /// succeeded, so such a link contributes its longest expected round trip instead.
    fn mean_round_trip(&self) -> Option<Duration> {
        let trips: Vec<&RoundTrip> = self
            .gossip
            .links()
            .filter(|(_, link)| link.stats().received > 0)
            .map(|(_, link)| link.round_trip())
            .collect();
        let has_sample = trips.iter().any(|rtt| rtt.is_measured());

        let mut sum = Duration::ZERO;
        let mut count = 0;
        for rtt in trips.iter().filter(|rtt| rtt.is_measured() || !has_sample) {
            sum += rtt.smoothed();
            if rtt.has_jitter() {
                sum += rtt.likely_variation();
            }
            count += 1;
        }
        sum.checked_div(count)
    }

    /// Runs the workload's timers, if any are due.
    pub(super) fn run_workload(&mut self, now: Instant) {
        let deadline = self.core.workload.poll_timeout();
        if deadline.is_none_or(|at| at > now) {
            return;
        }

        // The workload's timeouts depend on the network's speed, but it never sees a link.
        if let Some(round_trip) = self.mean_round_trip() {
            self.core.workload.set_round_trip(round_trip);
        }

        let mut effects = Effects::new(now, &self.id, &mut self.core.replies);
        self.core.workload.handle_timeout(&mut effects);
        self.own_digest = None;

        let items = effects.into_created();
        self.spread(now, items);
        self.report_changes();
    }

    /// Sends the workload's new items to the neighbours and the journal.
    pub(super) fn spread(&mut self, now: Instant, items: impl Iterator<Item = (W::Item, Route)>) {
        for (item, route) in items {
            self.own_digest = None;
            if let Route::To(position) = route
                && item.is_direct()
            {
                self.send_direct(now, position, item);
                continue;
            }

            self.gossip.spread_on_route(now, &item, route, None);
            if is_stored(&self.core.config, &item) {
                self.core.unsaved_items.push(item);
            }
        }
    }

    /// Appends output from the first source that has any, starting with the replies to clients.
    /// Returns whether there was any.
    fn take_output(&mut self, out: &mut Vec<u8>) -> bool {
        self.core.take_replies(out)
            || self.core.workload.poll_reply(out)
            || self.write_inquiry(out)
            || self.write_direct(out)
            || self.write_segment(out)
    }
}
