//! Decides a run, once. Nothing outside this module can make or alter that decision.
//!
//! 1. The workload's rules: has the checker or the engine found a violation?
//! 2. The [`evidence`]: does a valid run prove anything?
//! 3. A story's [`expectations`].
//! 4. The [ranking](super::ranking), which weighs the problems against the limits and the stalls.
//!
//! A run that has ended early skips the checks: whatever ended it is its only problem.

mod evidence;
mod expectations;

use std::path::Path;

use super::findings::find_violations;
use super::{Counts, Delays, Finding, Quantiles, Ranking, RunResult, Validity};
use super::{classify_abort, measure_availability, quantiles, ratio};
use crate::recording::writer::describe_size_limit;
use crate::run::options::Options;
use crate::support::failure::{Failure, FailureKind};
use crate::workloads::{FindingKind, Verdict};

/// Whether a run is valid, why not, and its verdict.
#[derive(Clone, Debug)]
pub struct Decision {
    validity: Validity,
    lacks_evidence: bool,
    is_unsupported: bool,
    problems: Vec<Finding>,
    early_end: Option<Failure>,
    ranking: Ranking,
}

/// A run that has ended, and awaits its verdict.
#[derive(Clone, Debug)]
pub struct FinishedRun {
    pub options: Options,
    /// What was measured during the run.
    pub counts: Counts,
    /// What the workload's checker found.
    pub verdict: Verdict,
    /// Whether the recording reached its size limit.
    pub is_truncated: bool,
    /// What ended the run before it could be checked, if anything did.
    pub early_end: Option<Failure>,
}

impl FinishedRun {
    /// A run that `failure` has ended, and of which nothing was counted.
    pub fn of_failure(options: &Options, failure: Failure) -> FinishedRun {
        FinishedRun {
            options: options.clone(),
            counts: Counts::new(options),
            verdict: Verdict::default(),
            is_truncated: false,
            early_end: Some(failure),
        }
    }

    /// The run, for a caller that has no use for one that ended early.
    ///
    /// # Errors
    ///
    /// The [`Failure`] that ended it early.
    pub fn completed(mut self) -> Result<FinishedRun, Failure> {
        self.early_end.take().map_or(Ok(self), Err)
    }

    /// Decides the run, which has been recorded in `dir`.
    ///
    /// # Errors
    ///
    /// [`Failure`] if a story has no verdict, because its recording is cut or gone.
    pub fn decide(mut self, dir: &Path) -> Result<RunResult, Failure> {
        if let Some(failure) = self.early_end.take() {
            return Ok(self.decide_early_end(failure));
        }

        let story = self.options.rules.story.clone();
        let mut result = self.check_workload();

        if let Some(story) = story {
            expectations::check(&story, dir, &mut result)?;
        }
        result.rank();
        Ok(result)
    }

    /// Gives the run `failure` as its problem. A figure for part of a run cannot be compared with a
    /// limit or with other runs, so it gets none.
    fn decide_early_end(self, failure: Failure) -> RunResult {
        let text = match failure.kind {
            _ if failure.is_caused_by_program() => failure.text.clone(),
            FailureKind::Signal => format!("the run was {failure}, so nothing was checked"),
            _ => format!("the run was interrupted by an error ({failure}), so nothing was checked"),
        };
        let problem = Finding::new(classify_abort(&failure), text);

        let mut result = RunResult {
            options: self.options,
            decision: Decision {
                early_end: Some(failure),
                ..Decision::new(Validity::NotValid, vec![problem])
            },
            messages_per_op: None,
            stable_latency: None,
            availability: None,
            verdict: Verdict::default(),
            counts: self.counts.only_sent(),
        };
        result.rank();
        result
    }

    /// Takes the steps that need no recording.
    fn check_workload(mut self) -> RunResult {
        if let Some(story) = &self.options.rules.story {
            expectations::allow_for_duplicates(story, &mut self.verdict);
        }
        let mut result = RunResult::check_rules(self.options, self.counts, self.verdict);
        evidence::require(&mut result);

        if self.is_truncated {
            let text = format!(
                "the recording reached {}, so the report and trace lack the end of the run; the \
                 verdict covers all of it",
                describe_size_limit()
            );
            result.verdict.warnings.push(text.into());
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
        result.rank();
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
            early_end: None,
            ranking: Ranking::default(),
        }
    }
}

impl RunResult {
    /// The result that a run would have now, leaving aside a story's expectations.
    pub fn preview(options: &Options, counts: &Counts, verdict: &Verdict) -> RunResult {
        let mut result = RunResult::check_rules(options.clone(), counts.clone(), verdict.clone());
        evidence::require(&mut result);
        result.rank();
        result
    }

    /// The last step of every decision.
    fn rank(&mut self) {
        self.decision.ranking = self.compute_ranking();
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

    /// Ranks what is wrong with the run so far.
    fn compute_ranking(&self) -> Ranking {
        let Some(failure) = self.early_end() else {
            return Ranking::new(self.findings(), &self.delays());
        };

        let delays = Delays {
            replies: failure.was_stalled,
            ..Delays::default()
        };
        Ranking::new(self.problems().to_vec(), &delays)
    }

    /// The findings that decide the run.
    pub fn ranking(&self) -> &Ranking {
        #[cfg(test)]
        assert_eq!(
            self.decision.ranking,
            self.compute_ranking(),
            "the run has changed"
        );
        &self.decision.ranking
    }

    /// What ended the run before it could be checked, if anything did.
    pub fn early_end(&self) -> Option<&Failure> {
        self.decision.early_end.as_ref()
    }

    /// The [early end](Self::early_end), if it counts against the program under test.
    pub fn abort(&self) -> Option<&Failure> {
        self.early_end().filter(|it| it.is_caused_by_program())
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
        RunResult::check_rules(options.clone(), counts, verdict).reranked()
    }

    /// Ranks the run again, after a test has changed it.
    pub fn rerank(&mut self) {
        self.rank();
    }

    pub fn reranked(mut self) -> RunResult {
        self.rank();
        self
    }

    pub fn require_evidence(&mut self) {
        evidence::require(self);
        self.rank();
    }

    pub fn check_story(
        &mut self,
        story: &crate::story::Story,
        run: &crate::recording::reader::Recorded<'_>,
    ) {
        expectations::check_recording(story, Ok(run), self);
        self.rank();
    }

    pub fn plant(&mut self, problem: Finding) {
        self.decision.validity = Validity::NotValid;
        self.decision.problems.push(problem);
        self.rank();
    }

    pub fn plant_lack_of_evidence(&mut self) {
        self.decision.validity = Validity::NotValid;
        self.decision.lacks_evidence = true;
        self.rank();
    }
}
