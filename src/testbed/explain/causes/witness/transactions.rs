//! Witnesses for `txn-rw-register` and `txn-list-append`. An item is a transaction, such as `T7`.
//!
//! The history is checked against each consistency model in turn, from weakest to strongest, so
//! that a transaction is shown with the weakest model that it violates.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use hubcast::json::Json;

use super::{Items, Witness, outcome};
use crate::explain::causes::timeline::{Exchanges, Focus};
use crate::recording::reader::{Operation, Recorded};
use crate::recording::replay::replay;
use crate::workloads::transactions::Consistency;
use crate::workloads::transactions::models::Cycle;
use crate::workloads::{AnomalyKind, Contradiction, OperationId, Problems, entry};

/// The models to try, from weakest to strongest.
const MODELS: [&str; 5] = [
    "read-uncommitted",
    "read-committed",
    "snapshot-isolation",
    "serializable",
    "strict-serializable",
];

pub struct Transactions<'a> {
    run: &'a Recorded<'a>,
    by_name: BTreeMap<&'a str, &'a Operation<'a>>,
    /// The violations found under each model in [`MODELS`].
    violations: [OnceCell<Violations>; MODELS.len()],
}

/// The contradictions under one model, indexed by transaction.
struct Violations {
    problems: Problems,
    /// The index of the smallest contradiction that each transaction is part of. As in the verdict,
    /// a wrong reply goes before missing data.
    smallest: BTreeMap<OperationId, usize>,
}

impl Violations {
    fn new(run: &Recorded<'_>, model: &str) -> Violations {
        let consistency = Consistency::parse(model).expect("MODELS should list only valid names");
        let problems = replay(run, consistency).problems;

        let mut by_size: Vec<_> = problems.contradictions().iter().enumerate().collect();
        by_size.sort_by_key(|(_, found)| {
            let is_absence = found.kind.finding_kind().is_absence();
            (is_absence, found.operations.len())
        });

        let mut smallest = BTreeMap::new();
        for (index, found) in by_size {
            for &id in &found.operations {
                smallest.entry(id).or_insert(index);
            }
        }
        Violations { problems, smallest }
    }

    fn find_smallest(&self, transaction: &Operation<'_>) -> Option<&Contradiction> {
        let id = OperationId {
            begun: transaction.begun,
            client: transaction.client,
        };
        let index = *self.smallest.get(&id)?;
        Some(&self.problems.contradictions()[index])
    }
}

/// Each step's key, and the value it writes or appends, if any.
pub fn steps<'a>(operation: &'a Operation<'_>) -> impl Iterator<Item = (i64, Option<i64>)> + 'a {
    operation
        .request
        .get("txn")
        .and_then(Json::as_array)
        .unwrap_or_default()
        .iter()
        .filter_map(|step| match step.as_array()? {
            [_, key, value] => Some((key.as_int()?, value.as_int())),
            _ => None,
        })
}

impl<'a> Transactions<'a> {
    pub fn new(run: &'a Recorded<'a>) -> Transactions<'a> {
        let by_name: BTreeMap<_, _> = run
            .operations
            .iter()
            .filter(|each| each.node.is_some())
            .filter_map(|each| Some((each.request.get("name")?.as_str()?, each)))
            .collect();

        Transactions {
            run,
            by_name,
            violations: Default::default(),
        }
    }

    /// The weakest model that a transaction violates, with the smallest contradiction as proof.
    fn find_violation(
        &self,
        transaction: &Operation<'_>,
    ) -> Option<(&'static str, &Contradiction)> {
        MODELS
            .iter()
            .zip(&self.violations)
            .find_map(|(model, found)| {
                let found = found.get_or_init(|| Violations::new(self.run, model));
                Some((*model, found.find_smallest(transaction)?))
            })
    }
}

impl<'a> Items<'a> for Transactions<'a> {
    /// The transactions that violate the run's consistency models, or the defaults if unknown.
    fn wrong(&self) -> Vec<String> {
        let defaults = || entry(self.run.workload()?).consistency;
        let models = self.run.consistency.or_else(defaults).unwrap_or_default();
        replay(self.run, models).problems.items()
    }

    /// The slowest transaction.
    fn example(&self) -> Option<String> {
        let slowest = self.by_name.iter().max_by_key(|(_, each)| each.duration());
        slowest.map(|(name, _)| (*name).into())
    }

    /// Shows the smallest contradictory group that `item` belongs to, under the weakest model that
    /// `item` violates. If `item` violates no model, it is shown on its own.
    fn witness(&self, item: &str, _: &Exchanges<'a>) -> Result<Witness<'a>, String> {
        let Some(&transaction) = self.by_name.get(item) else {
            let number = |name: &&str| name.strip_prefix('T')?.parse().ok();
            let last: usize = self.by_name.keys().filter_map(number).max().unwrap_or(0);
            return Err(format!(
                "there is no transaction {item}: they are called T0 to T{last}"
            ));
        };

        let mut witness = match self.find_violation(transaction) {
            Some((model, found)) => {
                let mut witness = Witness::from_contradiction(self.run, item.into(), found);
                // The weakest model forbids only dirty writes. Anything else that its check finds,
                // such as a value that nobody wrote, is wrong under every model, so none is named.
                let is_dirty_write = matches!(found.kind, AnomalyKind::Cycle(Cycle::DirtyWrite, _));
                if model != MODELS[0] || is_dirty_write {
                    witness.summary += &format!(". This violates {model}");
                }
                witness
            }
            None => {
                let outcome = outcome(self.run, transaction);
                let summary = format!("{outcome}, and it is in none of the reported anomalies");
                Witness::new(item.into(), summary, vec![transaction])
            }
        };

        // Of the nodes' messages, prefer to show those about the keys and values in conflict.
        focus_on_conflict(&mut witness.focus);
        Ok(witness)
    }
}

/// Picks the keys and values that the timeline should follow.
fn focus_on_conflict(focus: &mut Focus<'_>) {
    // The conflict involves the keys that the transactions share, or all keys of a lone one.
    let transactions = &focus.operations;
    for (key, written) in transactions.iter().flat_map(|each| steps(each)) {
        let users = transactions
            .iter()
            .filter(|each| steps(each).any(|(other, _)| other == key));
        if transactions.len() == 1 || users.count() > 1 {
            focus.keys.push(key.to_string());
            focus.values.extend(written.map(|value| value.to_string()));
        }
    }

    // A value that one of them wrote and another read is the best evidence.
    let read_values: Vec<String> = transactions
        .iter()
        .flat_map(|each| list_reads(each))
        .filter(|(key, _)| focus.keys.contains(key))
        .map(|(_, value)| value)
        .collect();
    let was_read = |value: &String| read_values.contains(value);
    if focus.values.iter().any(was_read) {
        focus.values.retain(was_read);
    }
}

/// The key and the result of each read in a transaction's reply, as JSON text.
fn list_reads(transaction: &Operation<'_>) -> Vec<(String, String)> {
    let steps = transaction.answer.get("shown").and_then(Json::as_array);
    let mut reads = Vec::new();
    for step in steps.unwrap_or_default() {
        if let Some([kind, key, value]) = step.as_array()
            && kind.as_str() == Some("r")
        {
            reads.push((key.to_string(), value.to_string()));
        }
    }
    reads
}
