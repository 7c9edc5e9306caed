//! Forecasts: a copy of a node or link runs ahead, as if it received nothing more.

use hubcast::event::{Direction, Event};
use hubcast::link::{self, BACKOFF_CAP};
use hubcast::time::Instant;

use super::Tracer;

impl Tracer<'_> {
    /// The end of a forecast. It is later than any timer of a node.
    fn forecast_end(&self) -> Instant {
        self.simulation.cluster.now()
            + BACKOFF_CAP
            + link::ack_delay(self.story.within)
            + self.story.latency * 10
    }

    /// The time at which a node will log an event for which `is_searched` is true, if it receives
    /// nothing until then. A copy of the node runs ahead to find out.
    pub(super) fn forecast_event(
        &self,
        node: usize,
        is_searched: impl Fn(&Event) -> bool,
    ) -> Option<Instant> {
        let mut copy = self.simulation.cluster.nodes()[node].copy();
        while copy.poll_event().is_some() {}
        let end = self.forecast_end();
        while let Some(at) = copy.poll_timeout().filter(|at| *at <= end) {
            copy.end_turn(at);
            let _ = copy.poll_persist(&mut Vec::new());
            while copy.poll_transmit(&mut Vec::new()) {}
            while let Some(event) = copy.poll_event() {
                if is_searched(&event) {
                    return Some(at);
                }
            }
        }
        None
    }

    /// The time at which a node will send its batch, if there is one.
    pub(super) fn forecast_departure(&self, node: usize, direction: Direction) -> Option<Instant> {
        self.forecast_event(
            node,
            |event| matches!(event, Event::Departs(towards) if *towards == direction),
        )
    }

    /// The time at which the link from `node` to a suspect will send its next probe by its own
    /// timer. A copy of the link runs ahead to find out.
    pub(super) fn forecast_probe(&self, node: usize, peer: usize) -> Option<Instant> {
        let mut copy = self.link(node, peer)?.clone();
        let end = self.forecast_end();
        while let Some(at) = copy.poll_timeout().filter(|at| *at <= end) {
            copy.handle_timeout(at);
            while let Some(segment) = copy.poll_transmit(at, true) {
                if segment.probe && !segment.digest {
                    return Some(at);
                }
            }
        }
        None
    }
}
