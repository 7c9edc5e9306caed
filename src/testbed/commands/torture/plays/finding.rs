//! Turns the recording of a play into a [`Finding`]: what went wrong, and the evidence for it.

use hubcast::json::Json;

use crate::commands::stories::find_failed_item;
use crate::commands::torture::stories::BuiltIn;
use crate::explain::ExplainedRun;
use crate::explain::causes::{self, Cause, Explanation, ending};
use crate::nodes::diagnosis::Diagnosis;
use crate::recording::reader::{Files, Operation, Recorded};
use crate::recording::story_end;
use crate::report::summary::Layout;
use crate::run::result::{Outcome, Ranking};
use crate::story::Subject;
use crate::support::failure::Failure;
use crate::workloads::FindingKind;
use crate::workloads::errors::find_error;

/// How a node failed a story.
#[derive(Debug)]
pub struct Finding {
    /// What went wrong, in one sentence.
    pub summary: String,
    /// The messages behind it, or the details of a crash.
    pub evidence: String,
    /// The same with a diagram and nothing left out, if there is anything to show.
    pub trace: Option<String>,
    /// What is wrong, but would not fail the story by itself.
    pub warnings: Vec<Warning>,
    pub symptom: Symptom,
    /// The kind of the problem that leads the run's ranking.
    pub kind: FindingKind,
    /// Whether the story's fault dropped any message.
    pub had_fault: bool,
    /// Whether another attempt may replace this one.
    pub may_be_repeated: bool,
}

/// Something that is allowed, but probably not intended.
#[derive(Debug)]
pub struct Warning {
    /// The same for all plays that show the same bug, so that it is reported once.
    pub key: String,
    pub text: String,
    /// Whether it is about a rule that is stricter than Maelstrom's.
    pub is_stricter: bool,
}

/// What a replay would have to change to tell whether the node is broken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Symptom {
    /// A wrong reply that waiting longer could not fix.
    WrongReply,
    /// A crash, or anything else that ends the story early.
    Abort,
    /// A final read was incomplete, which more time might fix.
    Incomplete,
    /// Only timeouts and indefinite errors, which the story's latency might cause.
    Timeouts,
    /// A definite error, or anything else.
    Other,
    /// Replies or values were missing, but the machine was too busy to tell why.
    Delayed,
    /// The story passed, but with warnings, or its fault dropped nothing.
    Warning,
}

impl Symptom {
    /// Whether it counts against the node.
    pub fn is_failure(self) -> bool {
        !matches!(self, Symptom::Delayed | Symptom::Warning)
    }
}

impl Finding {
    /// The key to sort by. It follows the ranking, except that a failure which may turn out to be
    /// `LATE` or `SLOW` comes after the others.
    pub fn order(&self) -> (bool, bool, FindingKind) {
        let may_be_excused = matches!(self.symptom, Symptom::Incomplete | Symptom::Timeouts);
        (!self.symptom.is_failure(), may_be_excused, self.kind)
    }

    /// The finding for a node that ended the story early, for example by crashing.
    pub fn abort(failure: &Failure, ranking: &Ranking) -> Finding {
        let evidence = Layout::for_terminal().sentence(failure.evidence().unwrap_or_default());
        let name = format!("n{}", failure.node.unwrap_or_default());
        let summary = failure.summarize(&name, "the story");
        let symptom = match ranking.outcome() {
            Outcome::Inconclusive => Symptom::Delayed,
            _ => Symptom::Abort,
        };
        Finding {
            evidence,
            ..Finding::new(symptom, summary, ranking)
        }
    }

    /// The finding for a run that has failed, and whose recording is cut or gone. Nothing then
    /// rules out that the nodes only need more time.
    fn without_recording(story: &BuiltIn, result: &ExplainedRun) -> Finding {
        let (ranking, layout) = (result.ranking(), Layout::for_terminal());
        let mut outcomes = result.counts.kinds.iter().map(|kind| &kind.outcomes);
        let has_unknown_outcome = outcomes.any(|it| it.ok + it.failed < it.all());

        let symptom = if ranking.has(FindingKind::WrongReply) {
            Symptom::WrongReply
        } else if has_unknown_outcome && may_wait_for_network(story) {
            Symptom::Timeouts
        } else {
            Symptom::Incomplete
        };

        Finding {
            evidence: collect_evidence(result, None, result.findings_in_stderr(layout), layout),
            ..Finding::new(symptom, result.problem_texts().join("; "), ranking)
        }
    }

    fn new(symptom: Symptom, summary: String, ranking: &Ranking) -> Finding {
        Finding {
            summary,
            evidence: String::new(),
            trace: None,
            warnings: Vec::new(),
            symptom,
            kind: ranking.kinds().next().unwrap_or_default(),
            had_fault: true,
            may_be_repeated: false,
        }
    }
}

/// The finding for a story's run. Returns `None` if there is nothing to report. Only a run that has
/// failed may lack its `files`.
pub fn check(story: &BuiltIn, result: &ExplainedRun, files: Option<&Files>) -> Option<Finding> {
    let Some(files) = files.filter(|files| !files.is_truncated()) else {
        return Some(Finding::without_recording(story, result));
    };

    let (run, ranking) = (files.parse(), result.ranking());
    let warnings = find_warnings(story, result, &run);
    let is_untested = story.has_fault() && !ending::had_fault(&run);

    let finding = match ranking.outcome() {
        Outcome::Pass if warnings.is_empty() && !is_untested => return None,
        Outcome::Pass => Finding {
            had_fault: !is_untested,
            ..Finding::new(Symptom::Warning, String::new(), ranking)
        },
        Outcome::Inconclusive => Finding {
            may_be_repeated: ranking.may_be_repeated(),
            ..Finding::new(Symptom::Delayed, result.describe_delay(), ranking)
        },
        Outcome::Fail => explain_failure(story, result, ranking, run),
    };
    Some(Finding {
        warnings,
        ..finding
    })
}

/// Builds the finding for a story that failed. `ranking` holds the problems that the checks found.
///
/// The finding illustrates the failure with one [item](causes), and explains what happened to that
/// item twice: in full as the `trace`, which `--verbose` prints, and briefly as the `evidence`.
/// Both also quote the nodes' stderr.
fn explain_failure(
    story: &BuiltIn,
    result: &ExplainedRun,
    ranking: &Ranking,
    mut run: Recorded<'_>,
) -> Finding {
    let symptom = find_symptom(story, result, &run);
    let item = find_failed_item(result, &run);
    let layout = Layout::for_terminal();
    let mut stderr = result.findings_in_stderr(layout);
    stderr.extend(result.describe_race().map(|text| layout.warning(&text)));

    let full = explain_item(result, &run, item.as_deref());
    let mut trace = full.map_or(String::new(), |explanation| explanation.text(&run));
    trace += &stderr;

    // Explain the item again, this time briefly.
    run.has_brief_timelines = true;
    let brief = explain_item(result, &run, item.as_deref());

    Finding {
        evidence: collect_evidence(result, brief, stderr, layout),
        trace: (!trace.is_empty()).then_some(trace),
        had_fault: ending::had_fault(&run),
        ..Finding::new(symptom, result.problem_texts().join("; "), ranking)
    }
}

/// Explains what happened to an item, without the exception that is quoted from stderr anyway.
fn explain_item(
    result: &ExplainedRun,
    run: &Recorded<'_>,
    item: Option<&str>,
) -> Option<Explanation> {
    let mut explanation = causes::explain(run, item).ok()?;
    let has_failed = true;
    explanation.conclusion = result.omit_quoted_exception(&explanation.conclusion, has_failed);
    Some(explanation)
}

/// Lays out the evidence for a failure: the explanation, the quotes from stderr, and any signs that
/// the nodes were short of CPU time or sent a flood of messages.
fn collect_evidence(
    result: &ExplainedRun,
    explanation: Option<Explanation>,
    stderr: String,
    layout: Layout,
) -> String {
    let mut evidence = explanation.map_or(String::new(), |explanation| {
        let cause = Cause::new(explanation, "");
        result.show_cause(&cause, &layout.indented(&cause.to_string()), layout)
    });

    evidence += &stderr;
    evidence.extend(
        result
            .describe_cpu_usage()
            .or_else(|| result.describe_overload())
            .map(|text| layout.indented(&text)),
    );
    evidence.extend(result.describe_flood().map(|text| layout.warning(&text)));
    evidence
}

/// The warnings about a play: wrong replies that fail no story and, unless the evidence for a
/// failure has them already, what the logs and the traffic show.
fn find_warnings(story: &BuiltIn, result: &ExplainedRun, run: &Recorded<'_>) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for group in result.tolerated_wrong_replies() {
        warnings.push(Warning {
            key: format!("{:?}", group.check),
            text: group.summary(),
            is_stricter: true,
        });
    }

    let mut warn = |key: String, text: Option<String>| {
        warnings.extend(text.map(|text| Warning {
            key,
            text,
            is_stricter: false,
        }));
    };
    if result.passes() {
        let mut diagnoses = result.counts.diagnoses.iter();
        let signature = diagnoses.find_map(Diagnosis::bug_signature);
        let logged = result
            .describe_race()
            .or_else(|| result.describe_uncaught_exception());
        warn(signature.unwrap_or(story.name.into()), logged);
        warn("flood".into(), result.describe_flood());
        warn("stale commit".into(), story_end::find_stale_commit(run));
        warn("failed read".into(), ending::find_failed_read(run));
    }
    warnings
}

/// Classifies a story that failed, to decide which replay can tell a slow node from a broken one.
fn find_symptom(story: &BuiltIn, result: &ExplainedRun, run: &Recorded<'_>) -> Symptom {
    let ranking = result.ranking();
    if ranking.has(FindingKind::WrongReply) {
        return Symptom::WrongReply;
    }
    if story_end::has_wrong_read(run) {
        return if ending::may_be_late(run) {
            Symptom::Incomplete
        } else {
            Symptom::WrongReply
        };
    }

    let has_right_replies = result.tolerated_wrong_replies().is_empty();
    let may_have_waited = may_wait_for_network(story) && run.has_server_traffic();
    if has_right_replies && may_have_waited && has_only_timeouts(ranking, run) {
        Symptom::Timeouts
    } else {
        Symptom::Other
    }
}

/// Whether the story's latency can have delayed a reply. That happens only if the node asks others
/// before it replies, which `broadcast` need not.
fn may_wait_for_network(story: &BuiltIn) -> bool {
    story.parsed.subject() != Subject::Broadcast && !story.parsed.latency.is_zero()
}

/// Whether timeouts can explain everything that went wrong. A node may turn a call that took too
/// long into an indefinite error, or an uncaught one.
fn has_only_timeouts(ranking: &Ranking, run: &Recorded<'_>) -> bool {
    let may_be_timeout = |kind: FindingKind| {
        kind.may_be_slowness() || matches!(kind, FindingKind::ErrorReplies | FindingKind::Crash)
    };
    ranking.kinds().all(may_be_timeout) && !run.operations.iter().any(has_definite_error)
}

fn has_definite_error(operation: &Operation<'_>) -> bool {
    let code = operation.answer.get("code").and_then(Json::as_int);
    code.and_then(find_error)
        .is_some_and(|error| error.is_definite)
}
