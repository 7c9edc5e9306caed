//! Estimates how much stalls affected a run's measurements.

use std::time::Duration;

use hubcast::time::Instant;

use super::{Metric, RunResult, quantiles};
use crate::run::options::Options;
use crate::sim::nodes::stalls::Stall;
use crate::workloads::{AnomalyKind, Rule, StableItem, Verdict};

/// A stall is assumed to keep delaying values for at least this long after it ends.
///
/// A value that misses its batch goes out with the next one, up to one latency target later. A
/// message presumed lost is retransmitted after a second.
const MIN_RECOVERY: Duration = Duration::from_secs(1);

/// How many stalls can delay the median value: it crosses two links and is read once.
const MAX_MEDIAN_STALLS: f64 = 3.0;

/// How often an eager node is assumed to retransmit to a stalled peer, in milliseconds.
const RETRY_INTERVAL: f64 = 100.0;

/// How stalls may have affected a run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct StallEffect {
    pub longest: Duration,
    /// The fraction of values that a stall may have delayed, in (0, 1].
    pub share: f64,
    /// Latency quantiles for the other values; `None` if there are too few to be representative.
    pub unaffected: Option<[u64; 5]>,
}

impl StallEffect {
    /// Returns `None` if no stall could have delayed a value.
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

    /// Estimates the best result the nodes could have achieved on an idle machine, given the
    /// `measured` one.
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
    /// Whether the run is invalid only because final polls timed out, and each of them overlapped
    /// stalls totalling at least [`MIN_RECOVERY`].
    pub(super) fn has_stalled_final_polls(&self) -> bool {
        let has_stalled = |&[begun, ended]: &[Instant; 2]| {
            self.counts
                .stalls
                .iter()
                .filter(|stall| begun < stall.end && stall.start() < ended)
                .map(|stall| stall.time)
                .sum::<Duration>()
                >= MIN_RECOVERY
        };
        let (problems, timeouts) = (&self.verdict.problems, &self.counts.final_timeouts);
        let rules = Rule::deciding(self.options.is_strict());
        problems.first(rules).is_some()
            && problems.has_only(rules, &[AnomalyKind::UnpolledMessage])
            && !timeouts.is_empty()
            && timeouts.iter().all(has_stalled)
    }

    /// Whether stalls can explain this value's latency, however high.
    pub(super) fn may_have_stalled(&self, value: &StableItem) -> bool {
        self.stall_effect.is_some_and(|effect| {
            effect.unaffected.is_none() || is_affected(&self.options, &self.counts.stalls, value)
        })
    }
}

/// Whether a stall may have delayed this value, by happening either while the value spread or so
/// shortly before that the nodes had not yet recovered.
fn is_affected(options: &Options, stalls: &[Stall], value: &StableItem) -> bool {
    let &StableItem { known, latency, .. } = value;
    let recovery_time = options
        .latency_target()
        .map_or(MIN_RECOVERY, |target| target.within.max(MIN_RECOVERY));
    stalls
        .iter()
        .any(|stall| stall.start() <= known + latency && known <= stall.end + recovery_time)
}
