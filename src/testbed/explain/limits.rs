//! Says where the time or the messages went in a run that misses a limit.

use super::ExplainedRun;
use super::causes::{journey, retransmissions};
use crate::recording::reader::Recorded;
use crate::run::result::Metric;
use crate::workloads::{StableItem, quantile};

impl ExplainedRun {
    /// The metrics that are over a limit which decides the run.
    pub(super) fn missed_metrics(&self) -> Vec<Metric> {
        let findings = self.ranking().findings;
        findings
            .iter()
            .filter_map(|it| it.finding.metric())
            .collect()
    }

    /// The value that stands for a missed limit on latency, and the word for it: the median value,
    /// or the slowest if only the maximum is over.
    pub(super) fn find_late_value(&self) -> Option<(StableItem, &'static str)> {
        let missed = self.missed_metrics();
        let (fraction, role) = if missed.contains(&Metric::Median) {
            (0.5, "median")
        } else if missed.iter().any(|metric| *metric != Metric::Messages) {
            (1.0, "slowest")
        } else {
            return None;
        };

        let mut values = self.verdict.stable.clone();
        values.sort_by_key(|value| value.latency);
        Some((quantile(&values, fraction)?, role))
    }

    /// One paragraph for too many messages and one for a high latency, as far as they apply.
    pub(super) fn explain_limits(&self, run: &Recorded<'_>) -> Vec<String> {
        let mut paragraphs = Vec::new();
        if self.missed_metrics().contains(&Metric::Messages) {
            paragraphs.push(self.explain_messages(run));
        }
        if let Some((value, role)) = self.find_late_value() {
            paragraphs.push(journey::describe(run, &value, role));
        }
        paragraphs
    }

    fn explain_messages(&self, run: &Recorded<'_>) -> String {
        let Some(breakdown) = &self.breakdown else {
            return "the messages cannot be broken down, because the testbed does not find the \
                    values in them"
                .into();
        };

        match retransmissions::describe(run, self.options.network.latency * 2) {
            Some(repeats) => format!("{breakdown}. {repeats}"),
            None => breakdown.to_string(),
        }
    }
}
