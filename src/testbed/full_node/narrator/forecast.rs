//! Predicts what a node or link will do by running a copy of it forward with no further input.

use hubcast::event::{Direction, Event};
use hubcast::link::{self, BACKOFF_CAP};
use hubcast::time::Instant;

use super::Tracer;
use super::packet::has_items;

impl Tracer<'_> {
    /// The forecast horizon, which lies beyond all of a node's timers.
    fn forecast_end(&self) -> Instant {
        self.simulation.cluster.now()
            + BACKOFF_CAP
            + link::ack_delay(self.story.within)
            + self.story.latency * 10
    }

    /// Predicts when a node will log an event matching `is_wanted`, assuming it receives nothing.
    /// Also returns the lines that it sends in that turn.
    pub(super) fn forecast_event(
        &self,
        node: usize,
        is_wanted: impl Fn(&Event) -> bool,
    ) -> Option<(Instant, Vec<u8>)> {
        let mut copy = self.simulation.cluster.nodes()[node].copy();
        // The events that are already waiting belong to the past.
        while copy.poll_event().is_some() {}

        let end = self.forecast_end();
        while let Some(at) = copy.poll_timeout().filter(|at| *at <= end) {
            // Take a whole turn, but discard what the copy would write to its journal.
            copy.end_turn(at);
            let _ = copy.poll_persist(&mut Vec::new());
            let mut lines = Vec::new();
            while copy.poll_transmit(&mut lines) {}

            while let Some(event) = copy.poll_event() {
                if is_wanted(&event) {
                    return Some((at, lines));
                }
            }
        }
        None
    }

    /// Predicts when a node will flush its pending batch, if that will send anything.
    pub(super) fn forecast_flush(&self, node: usize, direction: Direction) -> Option<Instant> {
        let (at, lines) =
            self.forecast_event(node, |event| *event == Event::Flush { towards: direction })?;
        let mut lines = lines.split(|byte| *byte == b'\n');
        lines.any(|line| has_items(node, line)).then_some(at)
    }

    /// Predicts when the timer on the link from `node` to a suspect will trigger the next probe.
    pub(super) fn forecast_probe(&self, node: usize, peer: usize) -> Option<Instant> {
        let mut copy = self.link(node, peer)?.clone();
        let end = self.forecast_end();
        let may_send_digest = true;
        while let Some(at) = copy.poll_timeout().filter(|at| *at <= end) {
            copy.handle_timeout(at);
            while let Some(segment) = copy.poll_transmit(at, may_send_digest) {
                if segment.probe && !segment.digest {
                    return Some(at);
                }
            }
        }
        None
    }
}
