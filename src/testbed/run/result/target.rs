//! Checks hubcast's own latency target.
//!
//! Until the hub has measured a round trip, it has to guess how long it may batch. If the network
//! uses up nearly all of the target, the guess is too long, so values in the first round trip get
//! their own limit, `LatencyTarget::allowed_at_first`.

use std::time::Duration;

use super::{Check, Metric, Outcome, RunResult};
use crate::workloads::StableItem;

impl RunResult {
    /// Compares the latencies with hubcast's latency target; empty if that is not checked. The first
    /// round trip is checked separately only if it needs its higher limit.
    pub fn check_target(&self) -> Vec<Check> {
        let (Some(target), Some(latency)) = (self.options.latency_target(), self.stable_latency)
        else {
            return Vec::new();
        };
        let (Some(allowed), Some(at_first)) = (target.allowed, target.allowed_at_first) else {
            return Vec::new();
        };
        let (first, later) = self.split_at_first_round_trip();
        if at_first == allowed || slowest(first.iter().copied()) <= millis(allowed) {
            return vec![self.check(Metric::Target, latency.max as f64, millis(allowed))];
        }
        [
            (Metric::FirstRoundTrip, first, at_first),
            (Metric::Target, later, allowed),
        ]
        .into_iter()
        .filter(|(_, values, _)| !values.is_empty())
        .map(|(metric, values, limit)| self.check_values(metric, &values, millis(limit)))
        .collect()
    }

    /// The worst outcome of [`RunResult::check_target`]; `None` if the target is not checked.
    pub fn target_outcome(&self) -> Option<Outcome> {
        self.check_target().iter().map(|check| check.outcome).max()
    }

    /// Splits the values in two: those first seen within a round trip of the earliest value, and
    /// the rest.
    fn split_at_first_round_trip(&self) -> (Vec<&StableItem>, Vec<&StableItem>) {
        let values = &self.verdict.stable;
        let start = values.iter().map(|value| value.known).min();
        let end = start.map(|start| start + self.options.network.latency * 2);
        values.iter().partition(|value| Some(value.known) <= end)
    }

    /// Compares the slowest of these values with `limit`, in milliseconds.
    fn check_values(&self, metric: Metric, values: &[&StableItem], limit: f64) -> Check {
        let values = values.iter().copied();
        let measured = slowest(values.clone());
        let best_case = || self.stall_effect().best_maximum(values) as f64;
        Check::new(metric, measured, best_case, limit)
    }
}

/// The highest latency among these values in milliseconds, or 0 if there are none.
fn slowest<'a>(values: impl Iterator<Item = &'a StableItem>) -> f64 {
    values.map(StableItem::latency_ms).max().unwrap_or(0) as f64
}

fn millis(time: Duration) -> f64 {
    time.as_micros() as f64 / 1e3
}
