//! The result of a run, from the testbed or from the real Maelstrom.
//!
//! It is built once, when the run ends. `report` renders it as text, `results.json` and HTML.

mod challenge_limits;
mod counts;
mod findings;
mod outcome;
mod ranking;
mod stalls;
mod target;

use std::time::Duration;

use super::options::{Job, Options};
use crate::workloads::{FindingKind, Role, Rule, Verdict, quantile};
pub use challenge_limits::{Limits, compared, deciding, limits};
pub use counts::{Counts, Fault, KindCounts, Timeout};
pub use findings::{find_silence, find_unusable_replies};
pub use outcome::{Check, Metric, Outcome};
pub use ranking::{Finding, Ranked, Ranking, Source};
pub use stalls::{Delays, StallEffect};

/// The quantiles in [`RunResult::stable_latency`].
pub const QUANTILES: [(&str, f64); 5] = [
    ("p0", 0.0),
    ("p50", 0.5),
    ("p95", 0.95),
    ("p99", 0.99),
    ("p100", 1.0),
];

/// Whether the nodes met the workload's guarantees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Validity {
    Valid,
    NotValid,
    /// A checker gave up, and no other problem was found.
    Undecided,
}

#[derive(Clone, Debug)]
pub struct RunResult {
    pub options: Options,
    /// Whether the nodes met the workload's guarantees.
    pub validity: Validity,
    /// Whether the run is invalid only because it [proves too little](super::evidence).
    pub lacks_evidence: bool,
    /// Why the run is invalid.
    pub problems: Vec<Finding>,
    /// Messages between servers per client operation; `None` if there was no operation.
    pub messages_per_op: Option<f64>,
    /// The [`QUANTILES`] of the stable latency in milliseconds; `None` if no value became stable.
    pub stable_latency: Option<[u64; 5]>,
    /// The possible impact of stalls; `None` if they could not have delayed any value, or if the
    /// nodes caused a flood.
    pub stall_effect: Option<StallEffect>,
    /// The fraction of operations that succeeded; `None` if there were no operations.
    pub availability: Option<f64>,
    /// The checker's findings. Maelstrom keeps its own.
    pub verdict: Verdict,
    /// For a run of the real Maelstrom, little more than the outcomes of operations.
    pub counts: Counts,
}

impl RunResult {
    pub fn new(options: &Options, counts: Counts, verdict: Verdict) -> RunResult {
        let operations = counts
            .kinds
            .iter()
            .filter(|kind| kind.role != Role::SubRequest);
        let outcomes = || operations.clone().map(|kind| kind.outcomes);
        let all: u64 = outcomes().map(|outcomes| outcomes.all()).sum();
        let ok: u64 = outcomes().map(|outcomes| outcomes.ok).sum();
        let mut problems = findings::find_violations(options, &counts, &verdict);
        let validity = match (problems.is_empty(), verdict.undecided.is_empty()) {
            (true, true) => Validity::Valid,
            (true, false) => Validity::Undecided,
            (false, _) => Validity::NotValid,
        };
        problems.extend(
            verdict
                .undecided
                .iter()
                .map(|text| Finding::new(FindingKind::Unchecked, format!("not decided: {text}"))),
        );
        RunResult {
            options: options.clone(),
            validity,
            lacks_evidence: false,
            problems,
            messages_per_op: (counts.ops > 0)
                .then(|| counts.server.total as f64 / counts.ops as f64),
            stable_latency: quantiles(&verdict.stable_latencies()),
            stall_effect: StallEffect::new(options, &counts.stalls, &verdict)
                .filter(|_| counts.flood.is_none()),
            availability: (all > 0).then(|| ok as f64 / all as f64),
            verdict,
            counts,
        }
    }

    /// The sentences of [`RunResult::problems`].
    pub fn problem_texts(&self) -> Vec<String> {
        self.problems.iter().map(|it| it.text.clone()).collect()
    }

    /// Whether enough operations succeeded. In `efficient` no node is cut off, so all of them
    /// should. But that is the testbed's own rule, and applies only with `is_strict`. Maelstrom
    /// requires only the fraction given in `--availability`.
    fn meets_availability(&self, is_strict: bool) -> bool {
        let is_testbed_rule =
            self.options.job == Job::Efficient && self.options.rules.availability == 1.0;
        let is_required = !is_testbed_rule || (is_strict && !self.counts.has_crashes());
        let share = self.availability.filter(|_| is_required);
        share.is_none_or(|part| part >= self.options.rules.availability)
    }

    /// Whether enough operations succeeded.
    pub fn is_available(&self) -> bool {
        self.meets_availability(self.options.is_strict())
    }

    /// Unusable replies, unless they are already listed as problems.
    pub fn unusable_replies(&self) -> Vec<String> {
        if self.validity == Validity::NotValid {
            return Vec::new();
        }
        let replies = find_unusable_replies(&self.counts, &self.verdict);
        replies.into_iter().map(|reply| reply.text).collect()
    }

    /// Violations of the testbed's stricter rules that do not invalidate this run, one sentence
    /// each.
    pub fn stricter_notes(&self) -> Vec<String> {
        if self.options.is_strict() {
            return Vec::new();
        }
        let mut notes = self.verdict.problems.select(&[Rule::Stricter]);
        notes.extend(self.counts.problems.select(&[Rule::Stricter]));
        if self.meets_availability(false) && !self.meets_availability(true) {
            notes.push("some operations failed, and in efficient all should succeed".into());
        }
        notes
    }

    /// The median and maximum client latency for the workload's first operation kind, if known.
    pub fn client_latency(&self) -> Option<[Duration; 2]> {
        let sorted = self.counts.kinds.first()?.sorted_latency();
        Some([quantile(&sorted, 0.5)?, quantile(&sorted, 1.0)?])
    }

    pub fn median_recovery(&self) -> Option<Duration> {
        let mut times: Vec<Duration> = self
            .counts
            .faults
            .iter()
            .filter_map(|fault| fault.recovery)
            .collect();
        times.sort();
        let upper = quantile(&times, 0.5)?;
        // With so few faults, the two middle values can be far apart, so average them.
        Some((times[(times.len() - 1) / 2] + upper) / 2)
    }

    /// How long the nodes kept sending messages after the load's last operation.
    pub fn quiet_after(&self) -> Option<Duration> {
        Some(self.counts.last_message? - self.counts.last_op?)
    }
}

/// The [`QUANTILES`] of sorted values; `None` if there are no values.
fn quantiles(sorted: &[u64]) -> Option<[u64; 5]> {
    (!sorted.is_empty()).then(|| QUANTILES.map(|(_, p)| quantile(sorted, p).unwrap_or_default()))
}
