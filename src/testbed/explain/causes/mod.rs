//! Explains what happened to an item and why, for any node, from the recording alone.
//!
//! An item is whatever a workload's clients send: a value, an increment, a log message. Its
//! [`Explanation`] says which node had it when, which messages delivered it, which were dropped,
//! and the cause of any failure. The nodes' protocol is unknown, so [`fields`] infers where their
//! messages carry items. An explanation claims only what the run has shown.
//!
//! A [*cause*](Cause) is what the report of a failed run prints. It stands for all items that
//! failed in the same way, and has the first one's conclusion, a timeline, and a `trace` command
//! that prints the whole explanation. A cause is *known* if it names a broken rule, or a failure
//! that the recording shows.
//!
//! A [*timeline*](Timeline) shows a few messages, one per row, as the evidence for a conclusion.
//! Its [*focus*](timeline::Focus) lists the client operations in question, the keys and values to
//! look for in the nodes' messages, and facts to print afterwards. If an item's fate comes down to
//! a few operations, the evidence is a *witness*: a focus on those operations, and the rule that
//! they violate, if any.
//!
//! | file | content |
//! |---|---|
//! | [`fields`] | the fields of an unknown protocol that carry items |
//! | [`item_index`] | the messages that carry each item |
//! | [`ending`] | how a story ended, for its transcript and for `torture` |
//! | [`set`] | explanations for `broadcast` and `g-set` |
//! | [`witness`] | conflicting operations, for all other workloads |
//! | [`operation`] | the operation that triggers any other problem |
//! | [`commits`] | `kafka`'s last lists of committed offsets |
//! | [`timeline`] | the messages surrounding a set of operations, for any protocol |
//! | [`unanswered`] | requests without a reply, and nodes that stop replying |
//! | [`wakeup`] | replies that wait for the node's next line |
//! | [`input`] | nodes that stop reading, and floods |
//! | [`availability`] | operations that did not succeed, by reason |
//! | [`diagram`], [`lane_mark`], [`text`] | an explanation as a space-time diagram with sentences |

pub mod availability;
mod commits;
pub mod diagram;
pub mod ending;
mod fields;
mod input;
mod item_index;
mod lane_mark;
mod operation;
mod set;
pub use fields::Carriers;
pub use set::breakdown::MessageBreakdown;
pub use set::journey::Journey;
pub use set::{Values, flights, holdings, retransmissions, wire};
#[cfg(test)]
pub mod tests;
mod text;
pub mod timeline;
mod unanswered;
mod wakeup;
mod witness;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use crate::recording::reader::Recorded;
use crate::run::result::Counts;
use crate::support::args::caller::quote;
use crate::support::words::{abridge, list};
use crate::workloads::{FindingKind, ProblemGroup, ProblemId};
use diagram::Sentence;
pub use lane_mark::LaneMark;
pub use text::omit_error;
use timeline::{Exchanges, Timeline};
use witness::Witnesses;

/// The maximum number of causes reported per run.
const MAX_CAUSES: usize = 3;

/// The [`Cause::failure`] for [`Basis::Unknown`].
const UNKNOWN: &str = "went wrong for a reason that is not known";

/// The maximum number of items to explain when looking for causes.
const MAX_ITEMS: usize = 2000;

/// What happened to an item, and why.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Explanation {
    /// The item, as the user types it after `trace RUN`.
    pub item: String,
    /// The item's display name, such as "value 6".
    pub title: String,
    /// What to look for in the nodes' logs. If `None`, log lines are picked by time instead.
    pub word: Option<String>,
    /// What happened, in any order; [`explain`] sorts the sentences by time. A sentence's message
    /// is its index in [`Recorded::messages`].
    pub sentences: Vec<Sentence>,
    /// Whether the sentences are the rows of a [`Timeline`], which each quote a message.
    pub is_timeline: bool,
    /// The nodes that the conclusion depends on, in the order the item reached them. They get a
    /// lane even if not all nodes fit.
    pub nodes: Vec<usize>,
    /// The last sentence: the cause, or how the item reached all nodes.
    pub conclusion: String,
    /// Further notes, such as totals, as in a [`Timeline`].
    pub facts: Vec<String>,
    pub specific_facts: usize,
    /// The kind of failure, as a verb phrase: "was dropped and not sent again". Items are grouped
    /// by it. `None` if nothing is wrong or no cause was found.
    pub failure: Option<&'static str>,
    /// The kind of finding that this is evidence for, if anything is wrong.
    pub kind: FindingKind,
    /// Whether the failure is that requests timed out.
    pub is_hang: bool,
}

/// The cause of a failed run.
#[derive(Clone, Debug, PartialEq)]
pub struct Cause {
    /// How many items failed in this way.
    pub count: usize,
    /// A suffix for the title that describes the other items; empty if there are none.
    pub others: String,
    /// The first such item. The next five fields come from its [`Explanation`].
    pub item: String,
    pub title: String,
    pub failure: &'static str,
    pub why: String,
    pub kind: FindingKind,
    pub is_hang: bool,
    /// Whether only some requests to a node timed out, which explains no other failure.
    pub is_setback: bool,
    /// The first of the [`Explanation::nodes`].
    pub node: Option<usize>,
    basis: Basis,
    /// The command that traces this item, quoted for the shell.
    pub command: String,
    /// The supporting message timeline.
    pub timeline: Option<Timeline>,
}

/// What a cause's [`why`](Cause::why) rests on.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Basis {
    /// The violated rule in the checker's words, which the verdict then quotes.
    Rule(Option<ProblemId>),
    /// A failure visible in the recording.
    Observed,
    /// The cause is uncertain, so it only reports what the nodes saw.
    Unknown,
}

/// Explains one workload's items, and holds the analysis shared between them.
pub trait Explainer {
    /// The items that failed, for workloads whose checker cannot name them.
    fn find_wrong_items(&self) -> Vec<String> {
        Vec::new()
    }

    /// The most instructive item in a healthy run, such as the slowest. `None` if there are no
    /// items.
    fn find_example(&self) -> Option<String>;

    /// The items that can be recognised in messages.
    fn items(&self) -> Vec<i64> {
        Vec::new()
    }

    /// The indices into [`Recorded::messages`] of the messages that carry an item, given its
    /// position in [`Explainer::items`].
    fn carriers(&self, _item: usize) -> Vec<usize> {
        Vec::new()
    }

    /// Explains an item.
    ///
    /// # Errors
    ///
    /// If the run has no such item. The error lists the valid ones.
    fn explain(&self, item: &str) -> Result<Explanation, String>;

    /// Finds why these items failed, most frequent cause first. See [`causes`] for the arguments.
    fn find_causes(&self, items: &[String], command: &str) -> Vec<Cause>;
}

/// The explainer for a run's workload.
///
/// # Errors
///
/// If no client sent an item.
pub fn explanations<'a>(run: &'a Recorded<'a>) -> Result<Box<dyn Explainer + 'a>, String> {
    explanations_with(run, None)
}

/// Like [`explanations`], but skips the search if a set's `carriers` are already known.
pub fn explanations_with<'a>(
    run: &'a Recorded<'a>,
    carriers: Option<Arc<Carriers>>,
) -> Result<Box<dyn Explainer + 'a>, String> {
    let Some(workload) = run.workload() else {
        return Err("the recording has no request that changes something".into());
    };
    Ok(match Witnesses::new(run, workload) {
        Some(witnesses) => Box::new(witnesses),
        None => Box::new(Values::with_carriers(run, carriers)),
    })
}

/// Explains an item (by default, the most instructive one), with the nodes' log lines.
///
/// # Errors
///
/// If the workload has no explanations, or the run has no such item.
pub fn explain(run: &Recorded<'_>, item: Option<&str>) -> Result<Explanation, String> {
    let cause = || find_failed_items(run).into_iter().next();
    let item = item.map(String::from).or_else(cause);
    explain_each(run)(item.as_deref())
}

/// Returns a function that explains any item, with the nodes' log lines. Its calls share one
/// analysis of the run. It accepts, in this order of precedence:
///
/// - the name of a node that stopped replying;
/// - `errors`, for all unsuccessful operations, or a name such as `op12`, for one operation;
/// - one of the workload's own items, or `None` to have an instructive one picked.
pub fn explain_each<'a>(
    run: &'a Recorded<'a>,
) -> impl Fn(Option<&str>) -> Result<Explanation, String> + 'a {
    let silent = silent_nodes(run);
    let explainer = std::cell::LazyCell::new(|| explanations(run));

    move |item| {
        let silence = silent.iter().find(|each| Some(each.item.as_str()) == item);
        let mut explanation = if let Some(silence) = silence {
            silence.clone()
        } else if let Some(errors) = item.and_then(|item| explain_errors(run, item)) {
            errors
        } else if item == Some(availability::ITEM) {
            // The item is `errors`, but `explain_errors` found none.
            return Err("every operation succeeded".into());
        } else {
            let explainer = explainer.as_ref()?;
            let item = item.map(String::from).or_else(|| explainer.find_example());
            let item = item.ok_or("there is nothing to tell: no request succeeded")?;
            explainer.explain(&item)?
        };

        explanation.add_outages(run);
        explanation.add_log_lines(run);
        Ok(explanation)
    }
}

/// Explains each node that stopped replying. The item is the node's name.
pub fn silent_nodes(run: &Recorded<'_>) -> Vec<Explanation> {
    let silences = unanswered::find_silences(run).into_iter();
    silences.map(|silence| silence.explanation).collect()
}

/// Whether the recording confirms that a node stopped reading its stdin, and was not just slow.
pub fn has_stopped_reader(run: &Recorded<'_>) -> bool {
    let silences = silent_nodes(run);
    silences
        .iter()
        .any(|it| it.kind == FindingKind::StoppedReading)
}

/// Finds up to [`MAX_CAUSES`] causes of a failed run, or none if the recording is truncated. First
/// come failures that prove a bug, because correct nodes would not show them even on a slow
/// machine. Then come nodes that fell silent, the most frequent failures of items, and last the
/// [setbacks](Cause::is_setback).
///
/// `items` are the ones that the checker flagged; the list may be empty if they are not at hand.
/// `command` is the `trace` command line, to which each cause appends its item.
pub fn causes(run: &Recorded<'_>, items: &[String], command: &str) -> Vec<Cause> {
    if run.is_truncated {
        return Vec::new();
    }

    let silences = unanswered::find_silences(run);
    let has_total_silence = silences.iter().any(|silence| silence.is_total);
    let silences = silences.into_iter().map(|silence| silence.explanation);
    let name_others = |nodes: &[String]| format!(" (likewise {})", list(&nodes[1..]));
    let mut found = group_by_failure(silences, command, name_others);
    for cause in &mut found {
        cause.is_setback = !has_total_silence;
    }

    if has_total_silence {
        // A silent node could account for anything that is missing, but not for a wrong reply.
        found.extend(find_wrong_replies(run, items, command));
    } else if let Ok(explainer) = explanations(run) {
        found.extend(explainer.find_causes(items, command));
    }

    // An unknown cause only shows what the nodes saw, so drop those if there is a known cause.
    if found.iter().any(|it| it.is_known() && !it.is_setback) {
        found.retain(Cause::is_known);
    }
    found.sort_by_key(|cause| (cause.is_setback, cause.kind.may_be_slowness()));
    found.truncate(MAX_CAUSES);
    found
}

/// One item for each of the run's [`causes`], in their order, found without the checker's verdict.
pub fn find_failed_items(run: &Recorded<'_>) -> Vec<String> {
    // Only the items are kept, so any trace command will do.
    let causes = causes(run, &[], "trace");
    causes.into_iter().map(|cause| cause.item).collect()
}

/// The item that stands for the unsuccessful operations; `None` if its timeline would have no rows.
pub fn find_unsuccessful_item(run: &Recorded<'_>) -> Option<String> {
    let explanation = availability::explain(run)?;
    let has_rows = !explanation.timeline().rows.is_empty();
    has_rows.then_some(explanation.item)
}

/// The contradictions between operations that correct nodes cannot show, however slow they are.
/// See [`causes`] for the arguments.
fn find_wrong_replies(run: &Recorded<'_>, items: &[String], command: &str) -> Vec<Cause> {
    let Some(witnesses) = run.workload().and_then(|name| Witnesses::new(run, name)) else {
        return Vec::new();
    };
    let mut found = witnesses.find_causes(items, command);
    found.retain(|cause| !cause.kind.may_be_slowness());
    found
}

/// Explains `item` if it names the unsuccessful operations or an operation that broke a rule.
pub fn explain_errors(run: &Recorded<'_>, item: &str) -> Option<Explanation> {
    match item {
        availability::ITEM => availability::explain(run),
        _ => operation::explain(run, item, None),
    }
}

/// The evidence for a checker problem that is not tied to an item.
pub fn broken_rule(run: &Recorded<'_>, problems: &ProblemGroup, command: &str) -> Option<Cause> {
    if run.is_truncated {
        return None;
    }

    let (check, place) = (problems.check, problems.place.as_ref());
    let explanation = operation::explain(run, &operation::find(run, problems)?, place)?;
    Some(Cause {
        why: format!("{}.", problems.first()),
        kind: check.kind(),
        basis: Basis::Rule(Some(ProblemId::Check(check))),
        ..Cause::new(explanation, command)
    })
}

/// The cause to report when too many operations were unsuccessful.
pub fn unsuccessful_operations(run: &Recorded<'_>, command: &str) -> Option<Cause> {
    availability::explain(run).map(|explanation| Cause::new(explanation, command))
}

/// The cause that shows a final request on which a client has given up, if there is one.
pub fn unanswered_final_request(run: &Recorded<'_>, command: &str) -> Option<Cause> {
    if availability::find_failed_final(run).is_some() {
        return unsuccessful_operations(run, command);
    }
    let explanation = commits::explain_unanswered(&Exchanges::new(run))?;
    Some(Cause::new(explanation, command))
}

/// The cause for timeouts in a flood whose recording is too large to analyse.
pub fn unanalysed_flood(counts: &Counts, command: &str) -> Option<Cause> {
    let explanation = input::summarize_flood(counts.flood.as_ref()?, counts.timeouts_in_flood())?;
    Some(Cause::new(explanation, command))
}

/// Makes one cause of each group of explanations with the same failure. Causes that prove a bug,
/// however slow the machine was, come first. Among equals, known causes precede unknown ones, and
/// frequent causes precede rare ones. Only the first cause keeps its timeline.
///
/// `describe_others` is given a group's items, and describes all but the first: ", and 2 more like
/// it". `command` is the `trace` command line, to which each cause appends its item.
fn group_by_failure(
    explanations: impl Iterator<Item = Explanation>,
    command: &str,
    describe_others: impl Fn(&[String]) -> String,
) -> Vec<Cause> {
    // The first explanation of each failure stands for all its items.
    let mut failures: BTreeMap<_, (Explanation, Vec<String>)> = BTreeMap::new();
    for explanation in explanations {
        let failure = (explanation.failure, explanation.kind);
        let item = explanation.item.clone();
        let (_, items) = failures.entry(failure).or_insert((explanation, Vec::new()));
        items.push(item);
    }

    let mut causes = Vec::new();
    for (explanation, items) in failures.into_values() {
        let mut cause = Cause::new(explanation, command);
        cause.count = items.len();
        if cause.count > 1 && cause.is_known() {
            cause.others = describe_others(&items);
        }
        causes.push(cause);
    }
    causes.sort_by_key(|cause| {
        (
            cause.kind.may_be_slowness(),
            !cause.is_known(),
            Reverse(cause.count),
        )
    });

    // Later causes often stem from the first, and `trace` can show their evidence.
    for cause in causes.iter_mut().skip(1) {
        cause.timeline = None;
    }
    causes
}

impl Cause {
    /// The cause for a single item. `command` is the trace command, minus the item.
    pub fn new(explanation: Explanation, command: &str) -> Cause {
        let (basis, failure) = match explanation.failure {
            Some(failure) => (Basis::Observed, failure),
            None => (Basis::Unknown, UNKNOWN),
        };
        // An ID can be of any length. Without an item, `trace` finds the first cause by itself.
        let mut command = command.to_owned();
        if abridge(&explanation.item) == explanation.item {
            command += &format!(" {}", quote(&explanation.item));
        }

        Cause {
            count: 1,
            others: String::new(),
            timeline: Some(explanation.timeline()),
            command,
            is_hang: explanation.is_hang,
            is_setback: false,
            node: explanation.nodes.first().copied(),
            item: explanation.item,
            title: explanation.title,
            failure,
            why: explanation.conclusion,
            kind: explanation.kind,
            basis,
        }
    }

    /// Whether the testbed stopped reading a node, which may explain every later problem.
    pub fn is_about_ignored_node(&self) -> bool {
        matches!(
            self.kind,
            FindingKind::LateReply | FindingKind::MalformedLine
        )
    }

    /// Whether a node stopped reading or the nodes were flooded, which explains the timeouts.
    pub fn is_about_input(&self) -> bool {
        matches!(self.kind, FindingKind::StoppedReading | FindingKind::Flood)
    }

    /// The reason and the other items that it applies to, without a title or a full stop.
    pub fn headline(&self) -> String {
        format!("{}{}", self.why.trim_end_matches('.'), self.others)
    }

    fn is_known(&self) -> bool {
        self.basis != Basis::Unknown
    }

    /// If this cause came from a checker, returns the problem and the violated rule (no full stop).
    pub fn rule(&self) -> Option<(Option<ProblemId>, &str)> {
        let Basis::Rule(id) = self.basis else {
            return None;
        };
        Some((id, self.why.trim_end_matches('.')))
    }
}

impl std::fmt::Display for Cause {
    /// Says what went wrong, how many items were affected, and why.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let has_title = self.why.starts_with(&format!("{} ", self.title));
        if has_title || self.rule().is_some() || self.is_about_input() {
            write!(f, "{}.", self.headline())
        } else {
            write!(f, "{}{}: {}", self.title, self.others, self.why)
        }
    }
}
