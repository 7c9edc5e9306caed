//! Forecasts: a copy of a node or link runs ahead, as if it received nothing more.

use hubcast::event::{Direction, Event};
use hubcast::link::{self, BACKOFF_CAP};
use hubcast::time::Instant;

use super::Tracer;

impl Tracer<'_> {
    /// How far a forecast looks: beyond any of a node's timers.
    fn forecast_end(&self) -> Instant {
        self.simulation.cluster.now()
            + BACKOFF_CAP
            + link::ack_delay(self.story.within)
            + self.story.latency * 10
    }

    /// When a node will log an event that satisfies `is_wanted`, if it receives nothing first.
    pub(super) fn forecast_event(
        &self,
        node: usize,
        is_wanted: impl Fn(&Event) -> bool,
    ) -> Option<Instant> {
        let mut copy = self.simulation.cluster.nodes()[node].copy();
        while copy.poll_event().is_some() {}
        let end = self.forecast_end();
        while let Some(at) = copy.poll_timeout().filter(|at| *at <= end) {
            copy.end_turn(at);
            let _ = copy.poll_persist(&mut Vec::new());
            while copy.poll_transmit(&mut Vec::new()) {}
            while let Some(event) = copy.poll_event() {
                if is_wanted(&event) {
                    return Some(at);
                }
            }
        }
        None
    }

    /// When a node will flush its batch, if it has one.
    pub(super) fn forecast_flush(&self, node: usize, direction: Direction) -> Option<Instant> {
        self.forecast_event(
            node,
            |event| matches!(event, Event::Departs(towards) if *towards == direction),
        )
    }

    /// When the link from `node` to a suspect will next probe on its own timer.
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
