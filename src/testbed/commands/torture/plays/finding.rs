//! Turns the recording of a story (a script of requests and faults) into a finding: what went
//! wrong, and the evidence for it.

use hubcast::json::Json;
use hubcast::workload::Name;

use crate::commands::stories::find_failed_item;
use crate::commands::story_ending::describe_problems;
use crate::explain::ExplainedRun;
use crate::explain::causes::ending::Findings;
use crate::explain::causes::{self, Cause, Explanation, ending};
use crate::recording::reader::{Files, Operation, Recorded};
use crate::report::summary::{Brief, Layout};
use crate::run::result::{Outcome, Ranking};
use crate::sim::nodes::diagnosis::Diagnosis;
use crate::support::failure::Failure;
use crate::support::screen::{self, Part, Rank};
use crate::torture::stories::BuiltIn;
use crate::workloads::FindingKind;
use crate::workloads::errors::find_error;

/// How a node failed a story.
#[derive(Debug)]
pub struct Finding {
    /// What went wrong, in one sentence.
    pub summary: String,
    /// The messages behind it, or the details of a crash.
    pub evidence: Vec<Part>,
    /// The same with a diagram and nothing left out, if there is anything to show.
    pub trace: Option<String>,
    /// Identifies the data race or the uncaught exception that a warning is about.
    pub signature: Option<String>,
    pub symptom: Symptom,
    /// Whether the story's fault dropped any message.
    pub had_fault: bool,
    /// Whether another attempt may replace this one.
    pub may_be_repeated: bool,
}

/// The most serious problem seen in a play. The variants are sorted from most to least serious.
/// Only a story's most serious symptom is replayed, so those that a replay can excuse must come
/// after those that it cannot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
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
    /// Something that is allowed, but probably not intended.
    Warning,
}

impl Symptom {
    /// Whether it counts against the node.
    pub fn is_failure(self) -> bool {
        !matches!(self, Symptom::Delayed | Symptom::Warning)
    }
}

impl Finding {
    /// The finding for a node that ended the story early, for example by crashing.
    pub fn abort(failure: &Failure) -> Finding {
        let layout = Layout::for_terminal();
        let (reason, mut evidence) = Brief::split_abort(failure, layout);
        evidence.insert(0, Rank::Cause.of(layout.sentence(reason)));
        let summary = format!("n{} aborted the story", failure.node.unwrap_or_default());
        let symptom = match Ranking::of_abort(failure).outcome() {
            Outcome::Inconclusive => Symptom::Delayed,
            _ => Symptom::Abort,
        };
        Finding {
            evidence,
            ..Finding::new(symptom, summary)
        }
    }

    fn new(symptom: Symptom, summary: String) -> Finding {
        Finding {
            summary,
            evidence: Vec::new(),
            trace: None,
            signature: None,
            symptom,
            had_fault: true,
            may_be_repeated: false,
        }
    }
}

/// Checks the recording of a story as `expect all` does. Returns `None` if there is nothing to
/// report.
pub fn check(story: &BuiltIn, result: &ExplainedRun, files: &Files) -> Option<Finding> {
    let run = files.parse();
    let (ranking, _) = ending::check_ending(&story.parsed, &run, Findings::of(result));
    match ranking.outcome() {
        Outcome::Pass => find_warning(result, &run),
        Outcome::Inconclusive => Some(Finding {
            may_be_repeated: ranking.may_be_repeated(),
            ..Finding::new(Symptom::Delayed, result.describe_delay())
        }),
        Outcome::Fail => Some(explain_failure(story, result, &ranking, run)),
    }
}

/// Builds the finding for a story that failed. `ranking` holds the problems that the checks found.
///
/// The finding illustrates the failure with one *item*, such as a value that was lost, and explains
/// what happened to that item twice: in full as the `trace`, which `--verbose` prints, and briefly
/// as the `evidence`. Both also quote the nodes' stderr.
fn explain_failure(
    story: &BuiltIn,
    result: &ExplainedRun,
    ranking: &Ranking,
    mut run: Recorded<'_>,
) -> Finding {
    let symptom = find_symptom(story, ranking, &run);
    let item = find_failed_item(result, &run);
    let layout = Layout::for_terminal();
    let stderr = result.quote_stderr(layout);

    let full = explain_item(result, &run, item.as_deref());
    let mut trace = full.map_or(String::new(), |explanation| explanation.text(&run));
    trace.extend(stderr.iter().map(|part| part.text.as_str()));

    // Explain the item again, this time briefly enough for one screen.
    run.timeline_lines = Some(screen::TIMELINE_LINES);
    let brief = explain_item(result, &run, item.as_deref());

    Finding {
        evidence: collect_evidence(result, brief, stderr, layout),
        trace: (!trace.is_empty()).then_some(trace),
        had_fault: ending::had_fault(&run),
        ..Finding::new(symptom, describe_problems(ranking))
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
    stderr: Vec<Part>,
    layout: Layout,
) -> Vec<Part> {
    let indented = |text: &str| Rank::Cause.of(layout.indented(text));
    let mut evidence = Vec::new();

    if let Some(explanation) = explanation {
        let cause = Cause::new(explanation, "");
        let sentence = indented(&cause.to_string());
        evidence.extend(result.show_cause(&cause, Some(sentence), layout));
    }
    evidence.extend(stderr);
    if let Some(cpu_usage) = result.describe_cpu_usage() {
        evidence.push(indented(&cpu_usage));
    }
    if let Some(flood) = result.describe_flood() {
        evidence.push(Rank::Cause.of(layout.warning(&flood)));
    }
    evidence
}

/// The most important warning about a story that passed.
fn find_warning(result: &ExplainedRun, run: &Recorded<'_>) -> Option<Finding> {
    let logged = result
        .describe_race()
        .or_else(|| result.describe_uncaught_exception());
    let signature = result
        .counts
        .diagnoses
        .iter()
        .find_map(Diagnosis::bug_signature);

    let warning = logged
        .or_else(|| result.describe_flood())
        .or_else(|| ending::find_stale_commit(run))?;
    Some(Finding {
        signature,
        ..Finding::new(Symptom::Warning, warning)
    })
}

/// Classifies a story that failed, to decide which replay can tell a slow node from a broken one.
fn find_symptom(story: &BuiltIn, ranking: &Ranking, run: &Recorded<'_>) -> Symptom {
    if ranking.has(FindingKind::WrongReply) {
        return Symptom::WrongReply;
    }
    if ending::has_wrong_read(run) {
        return if ending::may_be_late(run) {
            Symptom::Incomplete
        } else {
            Symptom::WrongReply
        };
    }

    if may_wait_for_network(story, run) && has_only_timeouts(ranking, run) {
        Symptom::Timeouts
    } else {
        Symptom::Other
    }
}

/// Whether the story's latency can have delayed a reply. That happens only if the node asks others
/// before it replies, which `broadcast` need not.
fn may_wait_for_network(story: &BuiltIn, run: &Recorded<'_>) -> bool {
    story.parsed.workload != Name::Broadcast
        && !story.parsed.latency.is_zero()
        && run.has_server_traffic()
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
