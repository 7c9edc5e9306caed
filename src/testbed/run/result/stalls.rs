//! Estimates how much a busy machine affected a run's measurements and its verdict.
//!
//! A *stall* is a time in which a node or the testbed got no CPU. It may have delayed any value
//! that was spreading then, or within [`MIN_RECOVERY`] after it (or the latency target, if that is
//! longer). Those values are *affected*.
//!
//! - **Latency.** Stalls explain a missed limit if the unaffected values are within it. If most
//!   values are affected, too few are left to tell. Stalls then explain any maximum, and a median
//!   that is over by less than [`MAX_MEDIAN_STALLS`] times the longest stall.
//! - **Messages.** For the affected share of the values, stalls explain one retransmission per
//!   [`RETRY_INTERVAL`] of the longest stall.
//! - **Timeouts.** The machine explains a timeout if it held the request up for a second: the
//!   testbed or that node stalled, or the testbed was behind in reading the nodes' output. If a late
//!   reply silenced a node, that must hold for this reply, and otherwise for every timeout.
//!
//! Nothing explains a wrong reply, or a backlog that the nodes cause by flooding.

use std::ops::Range;
use std::time::Duration;

use hubcast::time::Instant;

use super::{Metric, RunResult, Timeout, Validity, quantiles};
use crate::run::options::Options;
use crate::sim::nodes::stalls::Stall;
use crate::workloads::{AnomalyKind, CheckId, Rule, StableItem, Verdict};

/// A stall is assumed to keep delaying values for at least this long after it ends.
///
/// A value that misses its batch goes out with the next one, up to one latency target later. A
/// message presumed lost is retransmitted after a second.
const MIN_RECOVERY: Duration = Duration::from_secs(1);

/// How many stalls can delay the median value: it crosses two links and is read once.
const MAX_MEDIAN_STALLS: f64 = 3.0;

/// How often an eager node is assumed to retransmit to a stalled peer, in milliseconds.
const RETRY_INTERVAL: f64 = 100.0;

/// Up to this many messages per operation is normal for any cluster size. Waiting for peers or
/// services can take dozens, and so can periodic full-state exchange among a few nodes.
const MAX_NORMAL_MESSAGES: f64 = 100.0;

/// The load is low if the clients reach less than this share of the requested rate.
const MIN_RATE_FRACTION: f64 = 0.5;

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
    /// How long the machine held up a request: the time for which the testbed was behind in reading
    /// or else stalled, or the node stalled.
    fn delay_of(&self, Timeout { node, period, .. }: &Timeout) -> Duration {
        let stalls = self.counts.stalls.iter().filter(|stall| {
            stall.node.is_none_or(|stalled| stalled == *node)
                && period.start < stall.end
                && stall.start() < period.end
        });
        let stalled: Duration = stalls.map(|stall| stall.time).sum();
        // Nodes that send this much cause the backlog themselves.
        if self.has_excess_messages() && stalled < MIN_RECOVERY {
            return stalled;
        }
        let backlogs = self.counts.backlogs.iter();
        let behind = backlogs.map(|it| it.end.min(period.end) - it.start.max(period.start));
        stalled.max(behind.sum())
    }

    /// Whether the machine can explain the run's missing replies: it held up the late reply after
    /// which a node was ignored, or else every request that timed out. If there are none, it must
    /// have held up the messages before the final reads. It never excuses a
    /// [breakdown](super::Counts::has_breakdown).
    pub fn was_delayed(&self) -> bool {
        let counts = &self.counts;
        if self.options.maelstrom {
            return counts.has_late_reply && self.has_low_load();
        }
        if counts.has_breakdown() {
            return false;
        }

        let is_delayed = |timeout: &Timeout| self.delay_of(timeout) >= MIN_RECOVERY;
        let rules = Rule::deciding(self.options.is_strict());
        let problems = &self.verdict.problems;
        let needs_only_final = problems.first(rules).is_some()
            && problems.has_only(rules, &[AnomalyKind::UnpolledMessage]);
        let mut timeouts = counts
            .timeouts
            .iter()
            .filter(|it| it.is_final || !needs_only_final);
        let is_behind_at_end = |backlog: &Range<Instant>| {
            counts.final_start - backlog.start >= MIN_RECOVERY && backlog.end >= counts.final_start
        };
        match (&counts.late_reply, timeouts.next()) {
            (Some(late), _) => is_delayed(late),
            (None, Some(first)) => is_delayed(first) && timeouts.all(is_delayed),
            (None, None) => {
                counts.backlogs.iter().any(is_behind_at_end) && !self.has_excess_messages()
            }
        }
    }

    /// Whether the run [was delayed](RunResult::was_delayed), and fails only for missing replies and
    /// missing data. A delay cannot make a reply wrong.
    pub fn is_failure_due_to_delay(&self) -> bool {
        let (verdict, rules) = (&self.verdict, Rule::deciding(self.options.is_strict()));
        (self.validity == Validity::NotValid || !self.is_available())
            && verdict.problems.has_only(rules, &AnomalyKind::ABSENCES)
            && self.counts.problems.unusable_replies().is_empty()
            && !verdict.has_excess_sum(self.options.workload)
            && self.was_delayed()
    }

    /// The anomalies that missing replies can account for in this run.
    pub fn excusable_anomalies(&self) -> Vec<AnomalyKind> {
        let mut kinds = AnomalyKind::ABSENCES.to_vec();
        if self.verdict.has_excess_sum(self.options.workload) {
            kinds.retain(|kind| *kind != AnomalyKind::WrongSum);
        }
        kinds
    }

    /// The checker's first problem that shows a reply to be wrong, rather than incomplete.
    pub fn find_wrong_reply(&self) -> Option<(CheckId, &str)> {
        let Verdict { problems, lost, .. } = &self.verdict;
        let excusable = self.excusable_anomalies();

        problems.first_except(&[Rule::Maelstrom], |kind| match kind {
            Some(kind) => excusable.contains(&kind),
            // The summary of a set's lost values has no kind.
            None => !lost.is_empty(),
        })
    }

    /// Whether the clients fell far short of the requested rate.
    pub fn has_low_load(&self) -> bool {
        let load = &self.options.load;
        let requested = load.rate * load.time_limit.as_secs_f64();
        self.counts.ops > 0 && (self.counts.ops as f64) < requested * MIN_RATE_FRACTION
    }

    /// Whether the nodes sent far more messages than any protocol needs.
    pub fn has_excess_messages(&self) -> bool {
        let nodes = self.options.nodes.count as f64;
        self.messages_per_op > Some(MAX_NORMAL_MESSAGES.max(nodes * (nodes - 1.0)))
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
