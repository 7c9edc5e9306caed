//! Finds evidence when the checker names no operations, as when a stricter rule is violated.
//! Bisecting the history finds the operation that triggers the problem.
//!
//! An item is an operation's position in the history, counted from 1: `op12`.

use hubcast::json::Json;

use super::Explanation;
use super::replay::replay_until;
use super::timeline::{Exchanges, Focus};
use super::witness::{outcome, unquoted};
use crate::recording::reader::{Completion, Operation, Recorded};
use crate::workloads::{CheckId, Mark};

/// The prefix of these items' names.
const PREFIX: &str = "op";

/// Finds the operation that first makes `check` fail, and returns its item. Returns `None` if no
/// operation does: a problem that depends on the final requests cannot always be replayed.
pub fn find(run: &Recorded<'_>, check: CheckId) -> Option<String> {
    let has_problem = |limit| {
        let verdict = replay_until(run, run.consistency.unwrap_or_default(), Some(limit));
        verdict.problems.has_failed(check)
    };
    if has_problem(Mark::default()) {
        return None;
    }

    // Bisect the ends of the requests for the shortest history that has the problem.
    let mut ends: Vec<(Mark, usize)> = (run.operations.iter().zip(1..))
        .filter(|(each, _)| each.node.is_some())
        .filter_map(|(each, number)| Some((each.ended?, number)))
        .collect();
    ends.sort();
    let first = ends.partition_point(|(end, _)| !has_problem(*end));
    let (_, number) = ends.get(first)?;
    Some(format!("{PREFIX}{number}"))
}

/// Shows the messages around the operation that `item` names, or returns `None` if there is no such
/// operation. The checker does not say what it conflicts with, so the latest successful operations
/// of its type are shown too, on its node and on another. So is the latest of another type on its
/// key, if it has one.
pub fn explain(run: &Recorded<'_>, item: &str) -> Option<Explanation> {
    let number: usize = item.strip_prefix(PREFIX)?.parse().ok()?;
    let trigger = run.operations.get(number.checked_sub(1)?)?;
    let key = trigger.request.get("key");
    let earlier = || {
        run.operations
            .iter()
            .filter(|it| it.outcome == Completion::Ok)
            .filter(|it| it.ended < trigger.ended && it.request.get("key") == key)
    };

    let operations = [
        earlier().rfind(|it| it.kind != trigger.kind && key.is_some()),
        earlier().rfind(|it| it.kind == trigger.kind && it.node != trigger.node),
        earlier().rfind(|it| it.kind == trigger.kind && it.node == trigger.node),
        Some(trigger),
    ];
    let mut focus = Focus::on(operations.into_iter().flatten().collect());
    focus.keys.extend(key.map(unquoted));

    let exchanges = Exchanges::new(run);
    focus
        .messages
        .extend(find_unlisted_commit(&exchanges, trigger));
    Some(Explanation {
        item: item.into(),
        title: format!("operation {number} ({})", trigger.kind),
        failure: Some("broke a rule"),
        conclusion: format!("{}.", outcome(run, trigger)),
        ..Explanation::around(&exchanges, &focus)
    })
}

/// The last commit that was acknowledged before a `list_committed_offsets` began, and has a higher
/// offset than that listed for one of its keys.
fn find_unlisted_commit(exchanges: &Exchanges<'_>, list: &Operation<'_>) -> Option<usize> {
    let messages = &exchanges.run.messages;
    let (keys, listed) = (list.request.get("keys")?, list.answer.get("listed")?);
    let keys = Vec::from_iter(keys.as_array()?.iter().map(unquoted));
    let is_unlisted = |&commit: &usize| {
        let body = messages[commit].body.load();
        let offset = |offsets: &Json<'_>, key| offsets.get(key)?.as_int();
        let is_lower =
            |key| offset(listed, key) < body.get("offsets").and_then(|it| offset(it, key));
        keys.iter().map(String::as_str).any(is_lower)
    };

    (0..messages.partition_point(|it| it.sent < list.begun))
        .rev()
        .filter(|&index| messages[index].kind() == "commit_offsets_ok")
        .filter(|&index| !messages[index].is_between_servers())
        .filter_map(|reply| exchanges.request(reply))
        .find(is_unlisted)
}
