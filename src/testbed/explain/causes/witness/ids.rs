//! Witnesses for `unique-ids`. An item is an id.

use std::collections::BTreeMap;

use super::{Items, Witness, unquoted};
use crate::explain::causes::timeline::Exchanges;
use crate::recording::reader::{Completion, Message, Operation, Recorded};
use crate::support::words::times;
use crate::workloads::Problems;

/// Above this, a 64-bit float cannot represent every integer.
const MAX_EXACT_FLOAT: f64 = (1_u64 << 53) as f64;

pub struct Ids<'a> {
    run: &'a Recorded<'a>,
    problems: Problems,
    /// For each duplicate, the index of its first contradiction and how many times it was returned.
    duplicates: BTreeMap<String, (usize, usize)>,
}

fn id_of(operation: &Operation<'_>) -> Option<String> {
    let id = operation.answer.get("id")?;
    (operation.outcome == Completion::Ok).then(|| unquoted(id))
}

impl<'a> Ids<'a> {
    pub fn new(run: &'a Recorded<'a>, problems: Problems) -> Ids<'a> {
        let mut duplicates = BTreeMap::new();
        for (at, found) in problems.contradictions().iter().enumerate() {
            if let Some(id) = &found.item {
                duplicates.entry(id.clone()).or_insert((at, 1)).1 += 1;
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

    fn witness(&self, item: &str, _: &Exchanges<'a>) -> Result<Witness<'a>, String> {
        let (id, operations) = (item.trim_matches('"'), &self.run.operations);
        let title = format!("id {id}");
        let Some(&(at, count)) = self.duplicates.get(id) else {
            let has_id = |each: &&Operation<'_>| id_of(each).as_deref() == Some(id);
            let only = operations
                .iter()
                .find(has_id)
                .ok_or_else(|| format!("no node returned the id {item}"))?;
            let summary = "it was returned once".into();
            return Ok(Witness::new(title, summary, vec![only]));
        };
        let mut witness =
            Witness::from_contradiction(self.run, title, &self.problems.contradictions()[at]);
        witness.focus.facts = vec![format!("This id was returned {}.", times(count))];
        witness.focus.values.push(id.into());
        let Some(&last) = witness.focus.operations.last() else {
            return Ok(witness);
        };
        // The node's neighbouring ids show the pattern, but service calls take priority.
        let mut early = self.run.messages.iter().take(1000);
        if !early.any(Message::is_between_servers) {
            let at = operations.partition_point(|each| each.begun < last.begun);
            let is_own = |each: &&Operation<'_>| each.node == last.node;
            witness.add_context(operations[..at].iter().rfind(is_own));
            witness.add_context(operations[at..].iter().skip(1).find(is_own));
        }
        let is_number = matches!(last.answer.get("id"), Some(id) if id.as_str().is_none());
        if is_number && id.parse().is_ok_and(|id: f64| id.abs() > MAX_EXACT_FLOAT) {
            witness.focus.facts.push(
                "This id is above 2^53, where a 64-bit float cannot hold every integer.".into(),
            );
        }
        Ok(witness)
    }
}
