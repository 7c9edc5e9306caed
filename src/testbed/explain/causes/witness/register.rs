//! Witnesses for `lin-kv`. An item is a key.

use std::collections::BTreeMap;

use hubcast::json::Json;

use super::{Items, Witness};
use crate::explain::causes::timeline::Exchanges;
use crate::recording::reader::{Completion, Operation, Recorded};
use crate::support::words::plural;
use crate::workloads::Problems;

/// Show at most this many operations from the checker, to leave room for the messages between them.
const MAX_OPERATIONS: usize = 3;

pub struct Keys<'a> {
    run: &'a Recorded<'a>,
    /// The operations on each key, by start time.
    operations: BTreeMap<i64, Vec<&'a Operation<'a>>>,
    problems: Problems,
}

/// The value that a `write` or `cas` stores.
fn new_value<'a>(operation: &'a Operation<'a>) -> Option<&'a Json<'a>> {
    let request = &operation.request;
    request.get("value").or(request.get("to"))
}

/// The last successful `write` or `cas` in `history` that ended before `operation` began.
fn find_update_before<'a>(
    history: &[&'a Operation<'a>],
    operation: &Operation<'_>,
) -> Option<&'a Operation<'a>> {
    history
        .iter()
        .copied()
        .filter(|each| each.outcome == Completion::Ok && new_value(each).is_some())
        .filter(|each| each.ended < Some(operation.begun))
        .max_by_key(|each| each.ended)
}

/// The last update in `history` that got a definite error, but would explain the value that the
/// impossible `operation` found, had it happened. `previous` is the last successful update before.
fn find_rejected_source<'a>(
    history: &[&'a Operation<'a>],
    operation: &'a Operation<'a>,
    previous: Option<&Operation<'_>>,
) -> Option<&'a Operation<'a>> {
    let found = operation.request.get("from");
    let found = found.or(operation.answer.get("shown"))?;
    let is_recent = |it: &Operation<'_>| {
        previous.is_none_or(|previous| it.ended.is_none_or(|end| end > previous.begun))
    };
    let earlier = history.iter().filter(|it| Some(it.begun) < operation.ended);
    let (rejected, others): (Vec<&Operation<'_>>, Vec<_>) =
        earlier.partition(|it| it.outcome == Completion::Failed);

    // An old update has been overwritten, unless nothing else ever stored the value. And a `cas`
    // from a value that the key did not hold was rightly rejected.
    let has_other_source = others.iter().any(|it| new_value(it) == Some(found));
    let may_have_held = |value| {
        let mut updates = others.iter().filter(|it| is_recent(it));
        updates.any(|it| new_value(it) == Some(value))
    };
    rejected
        .iter()
        .copied()
        .filter(|it| new_value(it) == Some(found) && (is_recent(it) || !has_other_source))
        .filter(|it| it.request.get("from").is_none_or(may_have_held))
        .max_by_key(|it| (it.kind == "write", it.begun))
}

impl<'a> Keys<'a> {
    pub fn new(run: &'a Recorded<'a>, problems: Problems) -> Keys<'a> {
        let mut operations: BTreeMap<i64, Vec<_>> = BTreeMap::new();
        for operation in &run.operations {
            if let Some(key) = operation.request.get("key").and_then(Json::as_int) {
                operations.entry(key).or_default().push(operation);
            }
        }

        Keys {
            run,
            operations,
            problems,
        }
    }
}

impl<'a> Items<'a> for Keys<'a> {
    fn wrong(&self) -> Vec<String> {
        let mut found: Vec<_> = self.problems.contradictions().iter().collect();
        found.sort_by_key(|found| found.operations.last());
        found.iter().filter_map(|each| each.item.clone()).collect()
    }

    /// The key with the most operations.
    fn example(&self) -> Option<String> {
        let busiest = self.operations.iter().max_by_key(|(_, all)| all.len());
        busiest.map(|(key, _)| key.to_string())
    }

    /// Shows the last few of the operations that first violated linearizability on the key `item`.
    /// If the checker found no violation, shows the key's last few operations instead.
    fn witness(&self, item: &str, _: &Exchanges<'a>) -> Result<Witness<'a>, String> {
        let Some(history) = item.parse().ok().and_then(|key| self.operations.get(&key)) else {
            return Err(format!("no client used the key {item}"));
        };
        let total = plural(history.len(), "operation");

        let title = format!("key {item}");
        let mut violations = self.problems.contradictions().iter();
        let mut witness = match violations.find(|it| it.item.as_deref() == Some(item)) {
            Some(found) => Witness::from_contradiction(self.run, title, found),
            None => {
                let summary = format!("no violation was found in its {total}");
                Witness::new(title, summary, history.clone())
            }
        };

        // Keep only the last few operations. For context, add the latest successful `write` or
        // `cas` that ended before the final operation began.
        let shown = &mut witness.focus.operations;
        shown.drain(..shown.len().saturating_sub(MAX_OPERATIONS));
        if let Some(&last) = shown.last() {
            let previous = find_update_before(history, last);
            witness.add_context(previous);
            if witness.anomaly.is_some() {
                witness.add_context(find_rejected_source(history, last, previous));
            }
        }

        // The timeline should prefer messages about this key and the values written to it.
        let focus = &mut witness.focus;
        let values = focus.operations.iter().filter_map(|each| new_value(each));
        focus.values = values.map(Json::to_string).collect();
        focus.keys.push(item.into());

        let count = focus.operations.len();
        let fact = format!("The timeline has {count} of the {total} on key {item}.");
        focus.facts.push(fact);
        Ok(witness)
    }
}
