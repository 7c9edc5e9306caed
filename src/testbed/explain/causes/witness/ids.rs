//! Witnesses for `unique-ids`. An item is an id.

use std::collections::BTreeMap;

use super::{Items, Witness, unquoted};
use crate::explain::causes::timeline::Exchanges;
use crate::recording::reader::{Completion, Operation, Recorded};
use crate::support::words::{abridge, times};
use crate::workloads::Problems;

/// Above this, a 64-bit float cannot represent every integer.
const MAX_EXACT_FLOAT: f64 = (1_u64 << 53) as f64;

pub struct Ids<'a> {
    run: &'a Recorded<'a>,
    problems: Problems,
    /// The ids that were returned more than once, with the index of a contradiction for each time
    /// after the first.
    repetitions: BTreeMap<String, Vec<usize>>,
}

fn id_of(operation: &Operation<'_>) -> Option<String> {
    let id = operation.answer.get("id")?;
    (operation.outcome == Completion::Ok).then(|| unquoted(id))
}

/// Whether `operation` returned `id` as a JSON number that a float may have rounded. Different ids
/// can then become equal.
fn may_be_rounded(operation: &Operation<'_>, id: &str) -> bool {
    let returned = operation.answer.get("id");
    let is_unquoted = returned.is_some_and(|id| id.as_str().is_none());
    is_unquoted && id.parse().is_ok_and(|id: f64| id.abs() > MAX_EXACT_FLOAT)
}

impl<'a> Ids<'a> {
    pub fn new(run: &'a Recorded<'a>, problems: Problems) -> Ids<'a> {
        let mut repetitions: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for (index, found) in problems.contradictions().iter().enumerate() {
            if let Some(id) = &found.item {
                repetitions.entry(id.clone()).or_default().push(index);
            }
        }
        Ids {
            run,
            problems,
            repetitions,
        }
    }
}

impl<'a> Items<'a> for Ids<'a> {
    fn wrong(&self) -> Vec<String> {
        self.problems.items()
    }

    fn example(&self) -> Option<String> {
        self.run.operations.iter().find_map(id_of)
    }

    /// The requests that returned the same id, or the only one if the id is unique.
    fn witness(&self, item: &str, _: &Exchanges<'a>) -> Result<Witness<'a>, String> {
        let id = item.trim_matches('"');
        let title = format!("id {}", abridge(id));
        let Some(repetitions) = self.repetitions.get(id) else {
            let has_id = |each: &&Operation<'_>| id_of(each).as_deref() == Some(id);
            let Some(only) = self.run.operations.iter().find(has_id) else {
                return Err(format!("no node returned the id {item}"));
            };
            let summary = "it was returned once".into();
            return Ok(Witness::new(title, summary, vec![only]));
        };

        // The checker's contradiction names the id's first use, and then its first repetition.
        let found = &self.problems.contradictions()[repetitions[0]];
        let mut witness = Witness::from_contradiction(self.run, title, found);
        let count = times(1 + repetitions.len());
        witness.focus.facts = vec![format!("This id was returned {count}.")];
        witness.focus.values.push(id.into());

        let repetition = witness.focus.operations.last();
        if repetition.is_some_and(|it| may_be_rounded(it, id)) {
            let fact = "This id is above 2^53, where a 64-bit float cannot hold every integer.";
            witness.focus.facts.push(fact.into());
        }
        Ok(witness)
    }
}
