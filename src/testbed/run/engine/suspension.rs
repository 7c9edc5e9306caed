//! What a run does after the testbed was [suspended](SUSPENSION), as by Ctrl-Z.
//!
//! The testbed is the network and the clients, so nothing reached the nodes in that time. If
//! everything overdue happened at once, requests would time out with their replies waiting in a
//! pipe, and the final reads would overtake the values. So the whole schedule moves back instead.

use std::time::Duration;

use super::Engine;
use crate::nodes::stalls::{SUSPENSION, suspended_time};
use hubcast::time::Instant;

impl Engine<'_> {
    /// Postpones all events by the time for which the testbed was suspended since the last call.
    pub(super) fn allow_for_suspension(&mut self) {
        let before = std::mem::replace(&mut self.awake_at, self.host.now());
        if self.awake_at - before < SUSPENSION {
            return;
        }
        let mut stalls = self.host.stalls();
        stalls.retain(|stall| stall.end > before);
        self.awake_at = self.host.now();
        let delay = suspended_time(&stalls).min(self.awake_at - before);
        if !delay.is_zero() {
            self.queue.postpone(delay);
            self.clients.final_start = self.clients.final_start + delay;
            self.postponed += delay;
        }
    }

    /// How far into the load's schedule this time is.
    pub(super) fn load_time(&self, time: Instant) -> Duration {
        (time - self.load_start).saturating_sub(self.postponed)
    }
}
