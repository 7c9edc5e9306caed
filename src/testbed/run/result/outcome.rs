//! A run's verdict and the limit checks behind it.

use super::{Limits, RunResult, deciding};
use crate::story::Story;

/// The verdict for a run or a single metric, ordered from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outcome {
    /// Valid and within the limits, whether or not the machine stalled.
    Pass,
    /// Over a limit or missing replies, possibly because the machine was busy.
    Inconclusive,
    /// Invalid, or over a limit by more than stalls can explain.
    Fail,
}

impl Outcome {
    /// The word that starts a verdict. Scripts look for it.
    pub fn label(self) -> &'static str {
        match self {
            Outcome::Pass => "PASS",
            Outcome::Inconclusive => "INCONCLUSIVE",
            Outcome::Fail => "FAIL",
        }
    }
}

/// A metric with a limit. Latencies are in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Metric {
    /// Messages between nodes per operation.
    Messages,
    /// The median stable latency.
    Median,
    /// The maximum stable latency.
    Maximum,
    /// The maximum stable latency, compared with hubcast's own latency target.
    Target,
    /// Like `Target`, for values sent during the first round trip, if their limit is higher.
    FirstRoundTrip,
}

impl Metric {
    /// Whether its limit is hubcast's own latency target, rather than a challenge's.
    pub fn is_target(self) -> bool {
        matches!(self, Metric::Target | Metric::FirstRoundTrip)
    }
}

/// A measurement checked against its limit.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Check {
    pub metric: Metric,
    /// The value for the whole run, including stalls.
    pub measured: f64,
    /// The upper bound: exclusive, except for latency targets.
    pub limit: f64,
    pub outcome: Outcome,
}

impl Check {
    /// Checks a measurement against its limit. `best_case` estimates its value without stalls.
    pub(super) fn new(
        metric: Metric,
        measured: f64,
        best_case: impl FnOnce() -> f64,
        limit: f64,
    ) -> Check {
        let is_within = |value| value < limit || (metric.is_target() && value == limit);

        let outcome = if is_within(measured) {
            Outcome::Pass
        } else if is_within(best_case()) {
            Outcome::Inconclusive
        } else {
            Outcome::Fail
        };
        Check {
            metric,
            measured,
            limit,
            outcome,
        }
    }
}

impl RunResult {
    /// The run's verdict.
    pub fn outcome(&self) -> Outcome {
        self.ranking().outcome()
    }

    pub fn passes(&self) -> bool {
        self.outcome() == Outcome::Pass
    }

    /// Whether the verdict is [`Outcome::Fail`], or would be but for stalls that made replies or
    /// data go missing.
    pub fn fails(&self) -> bool {
        let ranking = self.ranking();
        ranking.outcome() == Outcome::Fail || ranking.is_spoilt_by_stalls()
    }

    /// Whether the run is a test. A story without expectations is only shown, if the nodes can
    /// serve it and do not abort it.
    pub fn has_verdict(&self) -> bool {
        let is_test = self.options.rules.story.as_ref().is_none_or(Story::is_test);
        is_test || self.is_unsupported() || self.early_end().is_some()
    }

    /// Whether the run exits with 0: it passes, or is no test.
    pub fn exits_successfully(&self) -> bool {
        !self.has_verdict() || self.passes()
    }

    /// Whether a latency limit is enforced, but no value became stable.
    pub fn lacks_latency(&self) -> bool {
        self.stable_latency.is_none() && !deciding(&self.options).is_empty()
    }

    /// The checks that decide the verdict, using the strictest limit for each metric.
    pub fn checks(&self) -> Vec<Check> {
        let mut checks = self.check_limits(deciding(&self.options));
        checks.extend(self.check_target());
        checks
    }

    /// The verdict under one challenge's limits.
    pub fn outcome_under(&self, limits: &Limits) -> Outcome {
        if self.stable_latency.is_none() {
            return Outcome::Fail;
        }

        let checks = self.check_limits(&[*limits]);
        let worst = checks.iter().map(|check| check.outcome).max();
        worst.unwrap_or(Outcome::Pass)
    }

    /// Like [`RunResult::outcome_under`], but a run that has lost data, say, meets no challenge.
    pub fn outcome_of_challenge(&self, limits: &Limits) -> Outcome {
        let findings = &self.ranking().findings;
        let others = findings.iter().filter(|it| !it.finding.kind.is_limit());
        others.fold(self.outcome_under(limits), |worst, it| {
            worst.max(it.outcome)
        })
    }

    /// Checks each metric against the strictest of these limits.
    pub fn check_limits(&self, limits: &[Limits]) -> Vec<Check> {
        let check = |metric, measured: Option<f64>, limit: fn(&Limits) -> f64| {
            let strictest = limits.iter().map(limit).reduce(f64::min)?;
            Some(self.check(metric, measured?, strictest))
        };

        let median = self.stable_latency.map(|latency| latency.median as f64);
        let max = self.stable_latency.map(|latency| latency.max as f64);
        [
            check(Metric::Messages, self.messages_per_op, |limits| {
                limits.messages_per_op
            }),
            check(Metric::Median, median, |limits| limits.median as f64),
            check(Metric::Maximum, max, |limits| limits.maximum as f64),
        ]
        .into_iter()
        .flatten()
        .collect()
    }

    /// Checks a whole-run measurement against its limit.
    pub(super) fn check(&self, metric: Metric, measured: f64, limit: f64) -> Check {
        Check::new(metric, measured, || self.best_case(metric, measured), limit)
    }
}
