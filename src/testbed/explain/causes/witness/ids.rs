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
    duplicates: BTreeMap<String, Duplicate>,
}

/// An id that was returned more than once.
struct Duplicate {
    /// The index of its first contradiction.
    contradiction: usize,
    /// How many times it was returned.
    count: usize,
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
        let mut duplicates = BTreeMap::new();
        for (contradiction, found) in problems.contradictions().iter().enumerate() {
            if let Some(id) = &found.item {
                // Each contradiction is one repetition, on top of the id's first use.
                let duplicate = duplicates.entry(id.clone()).or_insert(Duplicate {
                    contradiction,
                    count: 1,
                });
                duplicate.count += 1;
            }
        }
        Ids {
            run,
            duplicates,
            problems,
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
        let Some(duplicate) = self.duplicates.get(id) else {
            let has_id = |each: &&Operation<'_>| id_of(each).as_deref() == Some(id);
            let Some(only) = self.run.operations.iter().find(has_id) else {
                return Err(format!("no node returned the id {item}"));
            };
            let summary = "it was returned once".into();
            return Ok(Witness::new(title, summary, vec![only]));
        };

        // The checker's contradiction names the id's first use, and then its first repetition.
        let found = &self.problems.contradictions()[duplicate.contradiction];
        let mut witness = Witness::from_contradiction(self.run, title, found);
        witness.focus.facts = vec![format!("This id was returned {}.", times(duplicate.count))];
        witness.focus.values.push(id.into());

        let repetition = witness.focus.operations.last();
        if repetition.is_some_and(|it| may_be_rounded(it, id)) {
            let fact = "This id is above 2^53, where a 64-bit float cannot hold every integer.";
            witness.focus.facts.push(fact.into());
        }
        Ok(witness)
    }
}
