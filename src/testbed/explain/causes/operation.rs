//! Finds evidence when the checker names no operations, as when a stricter rule is violated.
//! Bisecting the history finds the operation that triggers the problem.
//!
//! An item is an operation's position in the history, counted from 1: `op12`. The item `commits`
//! stands for the final lists of committed offsets, which are not in the history.

use std::collections::BTreeMap;

use hubcast::json::Json;

use super::Explanation;
use super::replay::replay_until;
use super::timeline::{Exchanges, Focus};
use super::witness::{outcome, unquoted};
use crate::recording::reader::{Completion, Recorded};
use crate::workloads::{AnomalyKind, CheckId, Mark};

/// The prefix of these items' names.
const PREFIX: &str = "op";

/// The item for each node's last list of committed offsets.
const COMMITS: &str = "commits";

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
    let Some((_, number)) = ends.get(first) else {
        let kinds = [AnomalyKind::ForgottenCommit, AnomalyKind::InventedCommit];
        return check.is_one_of(&kinds).then(|| COMMITS.into());
    };
    Some(format!("{PREFIX}{number}"))
}

/// Shows the messages around the operation that `item` names, or returns `None` if there is no such
/// operation. The checker does not say what it conflicts with, so the latest successful operations
/// of its type are shown too, on its node and on another. So is the latest of another type on its
/// key, if it has one.
pub fn explain(run: &Recorded<'_>, item: &str) -> Option<Explanation> {
    if item == COMMITS {
        return explain_commits(run);
    }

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
    let [_, reply] = exchanges.of_operation(trigger);
    let commit = reply.and_then(|reply| find_unlisted_commit(&exchanges, reply));
    focus.messages.extend(commit);
    Some(Explanation {
        item: item.into(),
        title: format!("operation {number} ({})", trigger.kind),
        failure: Some("broke a rule"),
        conclusion: format!("{}.", outcome(run, trigger)),
        ..Explanation::around(&exchanges, &focus)
    })
}

/// Shows each node's last list of committed offsets, with a commit that it lacks.
fn explain_commits(run: &Recorded<'_>) -> Option<Explanation> {
    let mut lists = BTreeMap::new();
    for (index, message) in run.messages.iter().enumerate() {
        if message.kind() == "list_committed_offsets_ok" && !message.is_between_servers() {
            lists.insert(message.src, index);
        }
    }

    let exchanges = Exchanges::new(run);
    let mut focus = Focus::default();
    for list in lists.into_values() {
        focus.messages.push(list);
        focus
            .messages
            .extend(find_unlisted_commit(&exchanges, list));
    }
    (!focus.messages.is_empty()).then(|| Explanation {
        item: COMMITS.into(),
        title: "committed offsets".into(),
        failure: Some("broke a rule"),
        conclusion: "these are the nodes' last lists.".into(),
        ..Explanation::around(&exchanges, &focus)
    })
}

/// Finds the first key for which the reply `list` has a lower offset than a commit that was
/// acknowledged before its request. Returns the last such commit, preferring one at the same node.
fn find_unlisted_commit(exchanges: &Exchanges<'_>, list: usize) -> Option<usize> {
    let messages = &exchanges.run.messages;
    let request = exchanges.request(list)?;
    let (asked, listed) = (messages[request].body.load(), messages[list].body.load());
    let keys = asked.get("keys")?.as_array()?;

    let commits: Vec<usize> = (0..request)
        .filter(|&it| messages[it].kind() == "commit_offsets_ok")
        .filter(|&it| !messages[it].is_between_servers())
        .filter_map(|reply| exchanges.request(reply))
        .collect();
    let offset = |body: &Json<'_>, key: &str| body.get("offsets")?.get(key)?.as_int();
    keys.iter().map(unquoted).find_map(|key| {
        let is_higher =
            |&it: &usize| offset(&messages[it].body.load(), &key) > offset(&listed, &key);
        let higher = commits.iter().copied().filter(is_higher);
        higher.max_by_key(|&it| (messages[it].dest == messages[list].src, it))
    })
}
