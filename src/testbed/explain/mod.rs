//! Explains runs after the fact.
//!
//! | module | content |
//! |---|---|
//! | [`causes`] | what happened to an item and why, from any node's recording |
//! | [`transcript`] | a story run on hubcast's nodes, described event by event |

pub mod causes;
pub mod transcript;

use std::ops::Deref;
use std::path::{Path, PathBuf};

use crate::recording::reader::{Files, Recorded};
use crate::run::options::Job;
use crate::run::result::{Check, Metric, Outcome, RunResult, Validity};
use crate::support::{args::caller, screen};
use crate::workloads::{Role, entry};
use causes::{Cause, MessageBreakdown};

/// The largest recording to analyse for causes, in bytes. At this size, the analysis takes a few
/// seconds.
const MAX_EXPLAINED: u64 = 100_000_000;

/// A run's result plus an analysis of its recording. Dereferences to the result.
#[derive(Clone, Debug)]
pub struct ExplainedRun {
    pub result: RunResult,
    /// The causes of item-level problems, most frequent first. Empty if the run is valid or no
    /// cause was found.
    pub causes: Vec<Cause>,
    /// The command that traces the slowest value, if a latency is over its limit.
    pub trace_command: Option<String>,
    /// What the messages between nodes were for. Only set for a user's node, and only if values can
    /// be recognised in its messages.
    pub breakdown: Option<MessageBreakdown>,
}

/// The command that traces the run in `dir`, as the user would type it. An item may follow.
pub fn trace_command(dir: &Path) -> String {
    // Strip any trailing slash.
    let path: PathBuf = dir.components().collect();
    caller::adapt_text("./run.sh trace ") + &caller::quote_path(&path)
}

impl From<RunResult> for ExplainedRun {
    /// Wraps a result that has no recording to analyse.
    fn from(result: RunResult) -> ExplainedRun {
        ExplainedRun {
            result,
            causes: Vec::new(),
            trace_command: None,
            breakdown: None,
        }
    }
}

impl Deref for ExplainedRun {
    type Target = RunResult;

    fn deref(&self) -> &RunResult {
        &self.result
    }
}

impl ExplainedRun {
    /// Analyses the recording in `dir` to find the causes of problems and, for a user's node, the
    /// message breakdown. Adds a note instead if the recording is too large.
    pub fn new(result: RunResult, dir: &Path) -> ExplainedRun {
        let mut this = ExplainedRun::from(result);

        let command = trace_command(dir);
        let is_slow =
            |check: &Check| check.metric != Metric::Messages && check.outcome == Outcome::Fail;
        if this.checks().iter().any(is_slow) {
            this.trace_command = Some(command.clone());
        }

        // A timeout is worth explaining even if the run is valid.
        let needs_causes = this.validity == Validity::NotValid
            || !this.counts.timeouts.is_empty()
            || !this.is_available();
        let needs_breakdown =
            this.options.nodes.bin.is_some() && entry(this.options.workload).has_integer_items;
        if !(needs_causes || needs_breakdown) {
            return this;
        }

        let Ok(files) = Files::read(dir) else {
            return this;
        };
        if files.size() > MAX_EXPLAINED {
            this.causes = Vec::from_iter(causes::unanalysed_flood(&this.counts, &command));
            this.result.verdict.notes.push(format!(
                "the messages were not analysed, because the recording has {} MB and the limit is \
                 {} MB; use a shorter --time-limit, or {command}",
                files.size() / 1_000_000,
                MAX_EXPLAINED / 1_000_000,
            ));
            return this;
        }

        let mut run = files.parse();
        run.consistency = this.options.consistency();
        run.timeline_lines =
            matches!(this.options.job, Job::Challenge(_)).then_some(screen::TIMELINE_LINES);
        if needs_causes {
            this.find_causes(&run, &command);
        }
        if needs_breakdown {
            this.breakdown = MessageBreakdown::new(&run);
        }
        this
    }

    fn find_causes(&mut self, run: &Recorded<'_>, command: &str) {
        self.causes = causes::causes(run, &self.verdict.problems.items(), command);
        self.result.counts.has_confirmed_stop = self.causes.iter().any(Cause::is_stop);
        if self.input_cause().is_some() {
            self.causes.extend(self.explain_wrong_replies(run, command));
            return;
        }

        let lacks_successes = self.lacks_successes();
        if self.causes.is_empty()
            && let Some((check, problem)) = self.result.leading_violation()
        {
            self.causes
                .extend(causes::broken_rule(run, check, problem, command));
        }
        if lacks_successes && let Some(mut cause) = causes::unsuccessful_operations(run, command) {
            // One example is enough.
            if !self.causes.is_empty() {
                cause.timeline = None;
            }
            self.causes.push(cause);
        }
    }

    /// The evidence for the problems that missing replies cannot account for.
    fn explain_wrong_replies(&self, run: &Recorded<'_>, command: &str) -> Vec<Cause> {
        let Some((check, problem)) = self.find_wrong_reply() else {
            return Vec::new();
        };

        let mut found = causes::anomalies(run, &self.excusable_anomalies(), command);
        if found.is_empty() {
            found.extend(causes::broken_rule(run, check, problem, command));
        }
        found
    }

    /// The first cause, if it is that a node stopped reading or that the nodes were flooded.
    pub fn input_cause(&self) -> Option<&Cause> {
        self.causes.first().filter(|cause| cause.is_about_input())
    }

    /// The problems that the causes do not explain.
    pub fn unexplained_problems(&self) -> Vec<String> {
        let lacks_witness =
            self.find_wrong_reply().is_some() && self.causes.iter().all(Cause::is_about_input);
        if self.causes.is_empty() || lacks_witness {
            self.problems.clone()
        } else {
            self.problems_without_items()
        }
    }

    /// Whether the run fails because too few operations succeeded.
    pub fn lacks_successes(&self) -> bool {
        let has_few = self
            .counts
            .kinds_with(Role::Required)
            .any(|kind| kind.outcomes.ok < kind.outcomes.all());
        let has_no_witness = self.validity == Validity::NotValid && self.causes.is_empty();
        !self.is_available()
            || (has_few && has_no_witness && self.verdict.problems.items().is_empty())
    }
}
