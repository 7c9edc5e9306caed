//! Turns the expectations of a [story](crate::story) into findings, which the run's
//! [ranking](crate::run::result::Ranking) treats like any others.

use std::collections::BTreeSet;
use std::path::Path;

use hubcast::json::Json;
use hubcast::time::Instant;

use super::Decision;
use crate::nodes::choice::spell_full_node;
use crate::nodes::program::Program;
use crate::nodes::tested::TestedNode;
use crate::recording::body_text::{Keep, shorten_json};
use crate::recording::reader::{Completion, Files, Message, Operation, Recorded};
use crate::recording::story_end::{
    describe_failure, find_hang, find_missing, find_stale_commit, is_down,
};
use crate::recording::writer::describe_size_limit;
use crate::run::result::{Counts, Finding, Outcome, RunResult, Source, Validity};
use crate::story::{SILENCE, SILENCE_LIMIT, Story, Subject};
use crate::support::args::caller::quote;
use crate::support::failure::Failure;
use crate::support::words::{list, plural, seconds, was_or_were};
use crate::workloads::{AnomalyKind, FindingKind, Role, Verdict};

/// The code of Maelstrom's error `not-supported`.
const NOT_SUPPORTED: i64 = 10;

/// That, and the code of `malformed-request`.
const NOT_UNDERSTOOD: [i64; 2] = [NOT_SUPPORTED, 12];

/// Discards what the `kafka` checker says about offsets if the story sends a message twice, because
/// that checker assumes that no message is.
pub(super) fn allow_for_duplicates(story: &Story, verdict: &mut Verdict) {
    let distinct: BTreeSet<i64> = story.values().collect();
    if !story.is_log() || distinct.len() == story.values().count() {
        return;
    }

    verdict.problems.keep_only(&[
        AnomalyKind::UnknownMessage,
        AnomalyKind::SharedOffset,
        AnomalyKind::ForgottenCommit,
        AnomalyKind::InventedCommit,
    ]);
    let warning =
        "offsets were not checked for order or gaps, because the story sends a message twice";
    verdict.warnings.push(warning.to_owned().into());
}

/// Checks that the nodes serve the story, and do what it expects, in the recording in `dir`.
///
/// If that is cut or gone, only the workload's checker has seen the whole run. It demands less than
/// `expect all`, so it can fail such a story, but not pass it.
///
/// # Errors
///
/// [`Failure`] if that leaves the story without a verdict.
pub(super) fn check(story: &Story, dir: &Path, result: &mut RunResult) -> Result<(), Failure> {
    let files = Files::read(dir);
    let run = match &files {
        Ok(files) if story.expects_all && files.is_truncated() => {
            Err(format!("the recording reached {}", describe_size_limit()))
        }
        Ok(files) => Ok(files.parse()),
        Err(error) => Err(error.clone()),
    };
    if let Ok(run) = &run
        && let Some(finding) = find_unsupported(run, &result.options.nodes.bin)
    {
        result.decision = Decision {
            is_unsupported: true,
            ..Decision::new(Validity::NotValid, vec![finding])
        };
        return Ok(());
    }
    if !story.is_test() {
        return Ok(());
    }
    check_recording(story, run.as_ref().map_err(String::as_str), result);

    match run {
        Err(reason) if result.compute_ranking().outcome() != Outcome::Fail => {
            Err(Failure::new(format!("{reason}, so there is no verdict")))
        }
        _ => Ok(()),
    }
}

/// Reports a story that the nodes cannot serve: no request has succeeded, and one was rejected as
/// not supported. Our small nodes may instead answer a counter's `read` as that of a set.
fn find_unsupported(run: &Recorded<'_>, node: &TestedNode) -> Option<Finding> {
    let mut requests = run.operations.iter().filter(|it| !it.is_final);
    if requests.clone().any(|it| it.outcome == Completion::Ok) {
        return None;
    }

    let is_small = node.program().is_some_and(Program::is_built_in);
    let request = requests.find(|it| {
        let reply = run.find_exchange(it).and_then(|(_, reply)| reply);
        let is_misread = is_small && reply.is_some_and(|reply| reply.kind() == "read_ok");
        is_misread || it.answer.get("code") == Some(&Json::Int(NOT_SUPPORTED))
    })?;

    let (kind, name) = (&request.kind, &run.nodes[request.node?]);
    let (reply, full_node) = (
        describe_failure(run, Some(request)),
        quote(&spell_full_node()),
    );
    let text = format!(
        "no request succeeded: the {kind} on {name} {reply}; for the full node, pass --bin {full_node}"
    );
    Some(Finding::new(FindingKind::ErrorReplies, text))
}

/// Adds what the story expects to the decision. `run` may instead say why there is no recording.
pub(super) fn check_recording(
    story: &Story,
    run: Result<&Recorded<'_>, &str>,
    result: &mut RunResult,
) {
    match run {
        Ok(run) if story.expects_all => check_all(story, run, result),
        // Nobody has asked for every request to succeed, or for every write to spread.
        Ok(_) => result
            .decision
            .problems
            .retain(|it| it.kind == FindingKind::WrongReply),
        Err(_) if story.expects_all => {}
        Err(reason) => result
            .decision
            .problems
            .push(Finding::new(FindingKind::Unchecked, reason)),
    }

    let decision = &mut result.decision;
    if let Some(id) = result.counts.chatter {
        let details = run.map(|run| describe_chatter(run, id)).unwrap_or_default();
        let text = format!("the nodes never fell silent{details}");
        decision
            .problems
            .push(Finding::new(FindingKind::Chatter, text));
    }

    let problems = &decision.problems;
    decision.validity = match decision.validity {
        _ if problems.is_empty() => Validity::Valid,
        Validity::Undecided if problems.iter().all(|it| it.kind == FindingKind::Unchecked) => {
            Validity::Undecided
        }
        _ => Validity::NotValid,
    };
}

/// Says who was still sending when message `id` failed `expect silence`, and quotes it.
fn describe_chatter(run: &Recorded<'_>, id: u64) -> String {
    let mut text = format!(
        ", and were still sending {} s after the last event",
        SILENCE_LIMIT.as_secs()
    );

    // A recording that has reached its size limit lacks the message.
    if let Some(last) = run.messages.iter().rfind(|it| it.id == id) {
        let is_recent = |it: &&Message<'_>| it.id <= id && last.sent.time - it.sent.time < SILENCE;
        let recent = run.messages.iter().filter(is_recent);
        let senders: Vec<usize> = recent.filter_map(|it| Some(it.link()?.0)).collect();
        let names = BTreeSet::from_iter(&senders).into_iter();
        text += &format!(
            ": {} sent {} in the last {} s, ending with {} from {} to {} at {}",
            list(names.map(|node| &run.nodes[*node])),
            plural(senders.len(), "message"),
            SILENCE.as_secs(),
            shorten_json(&last.body.load(), Keep::default()),
            run.name(last.src),
            run.name(last.dest),
            seconds(last.sent.time)
        );
    }
    text
}

/// Checks `expect all`: every running node's final read must have every acknowledged write. This
/// adds to the checker's problems in `result`, and replaces those that would only repeat it.
fn check_all(story: &Story, run: &Recorded<'_>, result: &mut RunResult) {
    let mut problems = std::mem::take(&mut result.decision.problems);
    let actions = story.actions.iter();
    let writes = actions.filter(|(_, action)| action.is_write()).count();
    let acknowledged = count_acknowledged(run, &story.values().collect());
    if writes == 0 {
        // A story must not pass just because there was nothing to lose.
        let text = "the story has no broadcast, send or add, so there is nothing to check";
        replace_problems(&mut problems, Finding::new(FindingKind::Unchecked, text));
    } else if acknowledged == 0 {
        // Even empty reads would pass, so report that nothing was acknowledged as the main problem.
        lead_with_no_acknowledgement(&mut problems);
    } else {
        check_final_reads(story, run, &mut problems);
    }

    // Error replies count as a bug, which no stall excuses. A mere lack of successes does not.
    if may_suspension_explain_errors(run, &result.counts) {
        for problem in &mut problems {
            if problem.kind == FindingKind::ErrorReplies {
                problem.kind = FindingKind::FewSuccesses;
            }
        }
    }

    // Warn if a node did not list a `kafka` offset that had been committed on another node.
    let warnings = &mut result.verdict.warnings;
    warnings.extend(find_stale_commit(run).map(Into::into));
    if 0 < acknowledged && acknowledged < writes {
        let text = format!(
            "only {acknowledged} of {} {} acknowledged; the nodes may lose the rest, unless \
             a read has returned them",
            plural(writes, "write"),
            was_or_were(acknowledged)
        );
        warnings.push(text.into());
    }
    result.decision.problems = problems;
}

/// While the testbed is suspended, a node reaches no peer, and may give up with an error. That does
/// not explain a type of request whose every attempt had failed before then, or was not understood.
fn may_suspension_explain_errors(run: &Recorded<'_>, counts: &Counts) -> bool {
    let Some(suspension) = run.stalls.iter().find(|stall| stall.is_suspension()) else {
        return false;
    };

    let is_affected = |operation: &Operation<'_>| {
        let code = operation.answer.get("code").and_then(Json::as_int);
        let is_understood = code.is_none_or(|code| !NOT_UNDERSTOOD.contains(&code));
        is_understood
            && operation
                .ended
                .is_none_or(|at| at.time > suspension.start())
    };
    counts
        .kinds
        .iter()
        .filter(|kind| kind.never_succeeded() && kind.role != Role::Optional)
        .all(|kind| {
            run.operations
                .iter()
                .filter(|it| it.kind == kind.name)
                .any(is_affected)
        })
}

/// Updates `problems` with what is wrong with the final reads. If nothing at all is wrong, it looks
/// for an earlier request that hung.
fn check_final_reads(story: &Story, run: &Recorded<'_>, problems: &mut Vec<Finding>) {
    if (0..run.nodes.len()).all(|node| is_down(run, node)) {
        let text = "no node is running at the end, so there is nothing to check";
        return replace_problems(problems, Finding::new(FindingKind::Unchecked, text));
    }

    let missing = find_missing(run);
    if !missing.is_empty() {
        lead_with_final_reads(story, problems, missing.join("; "));
    } else if problems.is_empty() {
        let hang = describe_hang(story, run);
        problems.extend(hang.map(|text| Finding::new(FindingKind::NoReply, text)));
    }
}

/// Says that nothing was acknowledged, in front of the checker's first problem, which says why.
fn lead_with_no_acknowledgement(problems: &mut Vec<Finding>) {
    let mut lead = Finding::new(FindingKind::NoReply, "nothing was acknowledged");
    if !problems.is_empty() {
        let why = problems.remove(0);
        // A bug that explains the silence fails the story on any machine.
        if why.kind.causes_absences() || why.kind == FindingKind::WrongReply {
            lead.kind = why.kind;
        }
        lead.text += &format!("; {}", why.text);
        (lead.topic, lead.quotes) = (why.topic, why.quotes);
    }
    replace_problems(problems, lead);
}

/// Puts `finding` in place of the problems that follow from it. Wrong replies never do.
fn replace_problems(problems: &mut Vec<Finding>, finding: Finding) {
    problems.retain(|problem| problem.kind == FindingKind::WrongReply);
    problems.insert(0, finding);
}

/// Adds `text`, which says what is wrong with the final reads, in place of the checker's problems
/// that would only repeat it.
fn lead_with_final_reads(story: &Story, problems: &mut Vec<Finding>, mut text: String) {
    let is_excess = |problem: &Finding| match problem.source {
        Source::Rule { check, .. } => check.is_one_of(&[AnomalyKind::ExcessSum]),
        _ => false,
    };
    let kind = if problems.iter().any(is_excess) {
        FindingKind::WrongReply
    } else {
        FindingKind::MissingData
    };

    // Silent nodes may be waiting for a topology, which a counter does not get.
    let silence = problems
        .iter()
        .find(|it| it.kind == FindingKind::NoReplication);
    if let Some(silence) = silence.filter(|_| story.subject() == Subject::Counter) {
        text += &format!("; {}", silence.text);
    }

    // A log's checker says more than which messages are missing.
    if !story.is_log() {
        problems.retain(|it| {
            let is_repeat =
                it.kind.is_absence() || it.kind == FindingKind::NoReplication || is_excess(it);
            !is_repeat
        });
    }
    problems.insert(0, Finding::new(kind, text).with_time(Instant::ZERO));
}

/// How many of a story's writes succeeded. `values` are those that it broadcasts or sends.
fn count_acknowledged(run: &Recorded<'_>, values: &BTreeSet<i64>) -> usize {
    // Warm-up requests use different values.
    let is_from_story = |operation: &&Operation<'_>| {
        let has_value = |field| {
            let value = operation.request.get(field).and_then(Json::as_int);
            value.is_some_and(|value| values.contains(&value))
        };
        operation.kind == "add" || has_value("value") || has_value("msg")
    };

    run.operations
        .iter()
        .filter(is_from_story)
        .filter(|each| each.outcome == Completion::Ok)
        .count()
}

/// Describes the [hang](find_hang), if it fails the story.
fn describe_hang(story: &Story, run: &Recorded<'_>) -> Option<String> {
    let hung = find_hang(run).filter(|it| !(story.may_reads_fail && it.kind == "read"))?;

    let (node, at) = (&run.nodes[hung.node?], seconds(hung.begun.time));
    let timeout = hung.duration()?.as_secs_f64();
    Some(format!(
        "{node} did not reply within {timeout:.0} s to the {} at {at}",
        hung.kind
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::causes::tests::{files, stall};
    use crate::run::result::KindCounts;

    #[test]
    fn neither_a_later_suspension_nor_a_brief_stall_explains_an_error() {
        let mut counts = Counts::default();
        counts.kinds.push(KindCounts {
            name: "broadcast",
            role: Role::Required,
            ..KindCounts::default()
        });
        counts.kinds[0].outcomes.indeterminate = 1;
        let files = files("1000 c0 n0 broadcast ?");

        for (end, length, expected) in [(1000, 500, true), (1000, 499, false), (2000, 500, false)] {
            let mut run = files.parse();
            run.stalls.push(stall(None, end, length));
            let is_explained = may_suspension_explain_errors(&run, &counts);
            assert_eq!(is_explained, expected, "{length} ms until {end}");
        }
    }
}
