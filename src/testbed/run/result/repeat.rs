//! Decides whether a run that did not pass deserves another attempt.
//!
//! A repeat must never hide a bug that shows up only now and then. So a lost value or a wrong reply
//! is final, however busy the machine was, and so is a [breakdown](super::Counts::has_breakdown).
//! A crash leaves no result at all.

use super::{Outcome, RunResult, Validity};
use crate::workloads::{AnomalyKind, Rule};

/// The anomalies that only say that too few requests succeeded for a check.
const UNCHECKED: [AnomalyKind; 3] = [
    AnomalyKind::UnpolledMessage,
    AnomalyKind::NothingStable,
    AnomalyKind::EmptyGraph,
];

impl RunResult {
    /// Whether slowness can explain everything that is wrong with the run.
    pub fn may_be_repeated(&self) -> bool {
        if self.counts.has_breakdown() {
            return false;
        }
        self.missed_only_limits() || (self.is_failure_due_to_delay() && self.has_only_timeouts())
    }

    /// Whether the run is valid and available, but over a message or latency limit.
    pub fn missed_only_limits(&self) -> bool {
        let misses_limit = self.checks().iter().any(|it| it.outcome != Outcome::Pass);
        self.validity == Validity::Valid && self.is_available() && misses_limit
    }

    /// Whether requests timed out, but nothing was lost and every reply that came was right.
    pub fn has_only_timeouts(&self) -> bool {
        let rules = Rule::deciding(self.options.is_strict());
        let counts = &self.counts;

        !counts.timeouts.is_empty()
            && counts.kinds.iter().all(|kind| kind.error.is_none())
            && [&counts.problems, &self.verdict.problems]
                .iter()
                .all(|found| {
                    found.has_only(rules, &UNCHECKED) && found.unusable_replies().is_empty()
                })
    }
}
