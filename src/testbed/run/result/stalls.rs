//! How much of a run's figures the machine's stalls can explain.

use std::time::Duration;

use hubcast::time::Instant;

use super::{Metric, RunResult, quantiles};
use crate::nodes::stalls::Stall;
use crate::run::options::Options;
use crate::workloads::{AnomalyKind, Rule, StableItem, Verdict};

/// The minimum time after a stall in which values can still be late because of it.
///
/// A value that has missed its batch goes with the next one, up to a latency target later. A message
/// that seemed lost is retransmitted after a second.
const MIN_AFTERMATH: Duration = Duration::from_secs(1);

/// How many stalls can delay the median value: it crosses two links and is read once.
const MAX_MEDIAN_STALLS: f64 = 3.0;

/// How often an eager node is assumed to retransmit to a stalled peer, in milliseconds.
const RETRY_INTERVAL: f64 = 100.0;

/// The effect that the machine's stalls may have had on a run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct StallEffect {
    pub longest: Duration,
    /// The share of the values that a stall may have delayed, above 0 and at most 1.
    pub share: f64,
    /// The latency quantiles of the other values; `None` if they are too few to stand for the run.
    pub unaffected: Option<[u64; 5]>,
}

impl StallEffect {
    /// Returns `None` if no stall can have delayed a value.
    pub fn new(options: &Options, stalls: &[Stall], verdict: &Verdict) -> Option<StallEffect> {
        let mut unaffected: Vec<u64> = verdict
            .stable
            .iter()
            .filter(|value| !is_affected(options, stalls, value))
            .map(StableItem::latency_ms)
            .collect();
        unaffected.sort_unstable();
        let all = verdict.stable.len();
        let affected = all - unaffected.len();
        let longest = stalls.iter().map(|stall| stall.time).max()?;
        (affected > 0).then(|| StallEffect {
            longest,
            share: affected as f64 / all as f64,
            unaffected: quantiles(&unaffected).filter(|_| affected * 2 <= all),
        })
    }

    /// The lowest figure that the nodes might have reached on an idle machine, given the `measured`
    /// one.
    pub(super) fn best_case(&self, metric: Metric, measured: f64) -> f64 {
        let longest = self.longest.as_millis() as f64;
        match (metric, self.unaffected) {
            (Metric::Messages, _) => {
                measured / (1.0 + self.share * (longest / RETRY_INTERVAL).ceil())
            }
            (Metric::Median, Some([_, median, ..])) => median as f64,
            (Metric::Median, None) => measured - longest * MAX_MEDIAN_STALLS,
            (_, Some([.., max])) => max as f64,
            // Even a short stall can make one value miss its batch, or wait for a retransmission.
            (_, None) => 0.0,
        }
    }
}

impl RunResult {
    /// Whether the run is invalid only because final polls timed out, each while the machine stalled
    /// for at least [`MIN_AFTERMATH`] in total.
    pub(super) fn lacks_polls_after_stalls(&self) -> bool {
        let has_stalled = |&[begun, ended]: &[Instant; 2]| {
            self.counts
                .stalls
                .iter()
                .filter(|stall| begun < stall.end && stall.start() < ended)
                .map(|stall| stall.time)
                .sum::<Duration>()
                >= MIN_AFTERMATH
        };
        let (problems, timeouts) = (&self.verdict.problems, &self.counts.final_timeouts);
        let rules = Rule::deciding(self.options.is_strict());
        problems.first(rules).is_some()
            && problems.has_only(rules, &[AnomalyKind::UnpolledMessage])
            && !timeouts.is_empty()
            && timeouts.iter().all(has_stalled)
    }

    /// Whether stalls can explain any latency of this value.
    pub(super) fn may_have_stalled(&self, value: &StableItem) -> bool {
        self.stall_effect.is_some_and(|effect| {
            effect.unaffected.is_none() || is_affected(&self.options, &self.counts.stalls, value)
        })
    }
}

/// Whether a stall may have delayed this value: it happened while the value spread, or so shortly
/// before that the nodes had not recovered.
fn is_affected(options: &Options, stalls: &[Stall], value: &StableItem) -> bool {
    let &StableItem { known, latency, .. } = value;
    let aftermath = options
        .latency_target()
        .map_or(MIN_AFTERMATH, |target| target.within.max(MIN_AFTERMATH));
    stalls
        .iter()
        .any(|stall| stall.start() <= known + latency && known <= stall.end + aftermath)
}
