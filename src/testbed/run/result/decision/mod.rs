//! Decides whether a run is valid. Nothing outside this module can make or alter that decision.
//!
//! 1. The workload's rules: has the checker or the engine found a violation?
//! 2. The [`evidence`]: does a valid run prove anything?
//! 3. A story's [`expectations`].
//!
//! The [ranking](super::ranking) then weighs the problems against the limits and the stalls.

mod evidence;
mod expectations;

use std::path::Path;

use super::findings::find_violations;
use super::{Counts, Finding, KindCounts, Quantiles, RunResult, Validity};
use super::{measure_availability, quantiles, ratio};
use crate::recording::writer::describe_size_limit;
use crate::run::options::Options;
use crate::support::failure::Failure;
use crate::workloads::{FindingKind, Verdict};

/// Whether a run is valid, and why not.
#[derive(Clone, Debug)]
pub struct Decision {
    validity: Validity,
    lacks_evidence: bool,
    is_unsupported: bool,
    problems: Vec<Finding>,
}

/// A run that has reached its end on the testbed, and awaits its verdict.
#[derive(Clone, Debug)]
pub struct FinishedRun {
    pub options: Options,
    /// What was measured during the run.
    pub counts: Counts,
    /// What the workload's checker found.
    pub verdict: Verdict,
    /// Whether the recording reached its size limit.
    pub is_truncated: bool,
}

impl FinishedRun {
    /// Decides the run, which has been recorded in `dir`.
    ///
    /// # Errors
    ///
    /// [`Failure`] if a story has no verdict, because its recording is cut or gone.
    pub fn decide(self, dir: &Path) -> Result<RunResult, Failure> {
        let story = self.options.rules.story.clone();
        let mut result = self.check_workload();

        if let Some(story) = story {
            expectations::check(&story, dir, &mut result)?;
        }
        Ok(result)
    }

    /// The result that the run would have now, leaving aside a story's expectations.
    pub fn preview(&self) -> RunResult {
        self.clone().check_workload()
    }

    /// Takes the steps that need no recording.
    fn check_workload(mut self) -> RunResult {
        if let Some(story) = &self.options.rules.story {
            expectations::allow_for_duplicates(story, &mut self.verdict);
        }
        let mut result = RunResult::check_rules(self.options, self.counts, self.verdict);
        evidence::require(&mut result);

        if self.is_truncated {
            result.verdict.warnings.push(format!(
                "the recording reached {}, so the report and trace lack the end of the run; the \
                 verdict covers all of it",
                describe_size_limit()
            ));
        }
        result
    }
}

/// What the real Maelstrom has reported of a run. The fields are as in [`RunResult`].
#[derive(Clone, Debug)]
pub struct MaelstromRun {
    pub options: Options,
    pub validity: Validity,
    pub problems: Vec<Finding>,
    pub messages_per_op: Option<f64>,
    pub stable_latency: Option<Quantiles>,
    pub availability: Option<f64>,
    pub verdict: Verdict,
    pub counts: Counts,
}

impl MaelstromRun {
    /// Takes Maelstrom's verdict, and requires the same evidence as on the testbed.
    pub fn decide(self) -> RunResult {
        let mut result = RunResult {
            options: self.options,
            decision: Decision::new(self.validity, self.problems),
            messages_per_op: self.messages_per_op,
            stable_latency: self.stable_latency,
            availability: self.availability,
            verdict: self.verdict,
            counts: self.counts,
        };

        if !result.counts.kinds.is_empty() {
            evidence::require(&mut result);
        }
        result
    }
}

impl Decision {
    fn new(validity: Validity, problems: Vec<Finding>) -> Decision {
        Decision {
            validity,
            lacks_evidence: false,
            is_unsupported: false,
            problems,
        }
    }
}

impl RunResult {
    /// The result of a run that ended early, with `reason` as its problem. `kinds` counts its
    /// requests, but not how they ended.
    pub fn of_abort(
        options: &Options,
        mut counts: Counts,
        kinds: Vec<KindCounts>,
        reason: &str,
    ) -> RunResult {
        counts.problems.add(reason.to_owned());
        let mut result = RunResult::check_rules(options.clone(), counts, Verdict::default());
        result.counts.kinds = kinds;

        // A long problem loses its end, but this one ends with a dead node's last lines.
        result.decision.problems[0].text = reason.to_owned();
        result
    }

    /// Applies the workload's rules, and computes the figures that the reports show. The run is
    /// *undecided* if it shows no violation, but the checker gave up on some check.
    fn check_rules(options: Options, counts: Counts, verdict: Verdict) -> RunResult {
        let mut problems = find_violations(&options, &counts, &verdict);
        let validity = if !problems.is_empty() {
            Validity::NotValid
        } else if !verdict.undecided.is_empty() {
            Validity::Undecided
        } else {
            Validity::Valid
        };
        for check in &verdict.undecided {
            let text = format!("not decided: {check}");
            problems.push(Finding::new(FindingKind::Unchecked, text));
        }

        RunResult {
            options,
            decision: Decision::new(validity, problems),
            messages_per_op: ratio(counts.server.total, counts.ops),
            stable_latency: quantiles(&verdict.stable_latencies()),
            availability: measure_availability(&counts),
            verdict,
            counts,
        }
    }

    /// Whether the nodes met the workload's guarantees.
    pub fn validity(&self) -> Validity {
        self.decision.validity
    }

    /// Whether the run is invalid only because it [proves too little](evidence).
    pub fn lacks_evidence(&self) -> bool {
        self.decision.lacks_evidence
    }

    /// Whether the nodes do not support a story's requests, and served none.
    pub fn is_unsupported(&self) -> bool {
        self.decision.is_unsupported
    }

    /// Why the run is invalid.
    pub fn problems(&self) -> &[Finding] {
        &self.decision.problems
    }
}

/// Tests take single steps, or make a decision up.
#[cfg(test)]
impl RunResult {
    pub fn new(options: &Options, counts: Counts, verdict: Verdict) -> RunResult {
        RunResult::check_rules(options.clone(), counts, verdict)
    }

    pub fn require_evidence(&mut self) {
        evidence::require(self);
    }

    pub fn check_story(
        &mut self,
        story: &crate::story::Story,
        run: &crate::recording::reader::Recorded<'_>,
    ) {
        expectations::check_recording(story, Ok(run), self);
    }

    pub fn plant(&mut self, problem: Finding) {
        self.decision.validity = Validity::NotValid;
        self.decision.problems.push(problem);
    }

    pub fn plant_lack_of_evidence(&mut self) {
        self.decision.validity = Validity::NotValid;
        self.decision.lacks_evidence = true;
    }
}
