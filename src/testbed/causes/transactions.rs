//! The explanations of transactions: which one read what, and why no order of them explains that.
//!
//! The checker finds the anomalies. Here it [checks](replay) the recorded history once more, from the
//! weakest consistency model to the strongest, until it finds a contradiction with the transaction in
//! question. Then the explanation tells who did what and when, and why.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use hubcast::json::Json;

use super::diagram::Sentence;
use super::evidence::{self, Evidence};
use super::replay::{find_operation, replay};
use super::services::{Call, Calls, count};
use super::{Explainer, Explanation};
use crate::recording::reader::{Operation, Outcome, Recorded};
use crate::workloads::transactions::Consistency;
use crate::workloads::transactions::models::DIRTY_WRITE;
use crate::workloads::words::seconds;
use crate::workloads::{Contradiction, Problems, entry};
use crate::world::services::NAMES;

/// The models that are tried, from weak to strong.
const MODELS: [&str; 5] = [
    "read-uncommitted",
    "read-committed",
    "snapshot-isolation",
    "serializable",
    "strict-serializable",
];

/// All transactions of a run.
pub struct Transactions<'a> {
    run: &'a Recorded<'a>,
    /// The operations with a transaction, by the number in its name.
    all: BTreeMap<usize, &'a Operation<'a>>,
    /// The keys with all values that were written or appended.
    written: BTreeSet<(i64, i64)>,
    calls: Calls<'a>,
    /// For each of the [`MODELS`], what it forbids.
    found: [OnceCell<Problems>; MODELS.len()],
}

/// The number in a name such as `T7`.
fn number(name: &str) -> Option<usize> {
    name.strip_prefix('T')?.parse().ok()
}

/// The number of an operation's transaction.
fn number_of(operation: &Operation<'_>) -> Option<usize> {
    number(operation.request.get("name")?.as_str()?)
}

/// The keys and the values that a transaction writes, or appends to a list.
fn writes_of<'a>(operation: &'a Operation<'_>) -> impl Iterator<Item = (i64, i64)> + 'a {
    let steps = operation.request.get("txn").and_then(Json::as_array);
    let steps = steps.unwrap_or_default().iter();
    steps.filter_map(|step| match step.as_array()? {
        [kind, key, value] if kind.as_str() != Some("r") => Some((key.as_int()?, value.as_int()?)),
        _ => None,
    })
}

/// What a change of a service has stored for a key of the clients: the whole value, or a member of it.
fn stored_for<'a>(call: &Call<'a>, key: i64) -> Option<&'a Json<'a>> {
    let (value, key) = (call.new_value()?, key.to_string());
    match call.key.trim_matches('"') == key {
        true => Some(value),
        false => value.get(&key),
    }
}

/// The text with a capital letter at its beginning, unless this is the name of a node.
fn capitalize(text: &str) -> String {
    let first = text.split(' ').next().unwrap_or_default();
    let is_name = first.contains(|c: char| c.is_ascii_digit());
    let mut letters = text.chars();
    match letters.next() {
        Some(first) if !is_name => first.to_ascii_uppercase().to_string() + letters.as_str(),
        _ => text.into(),
    }
}

impl<'a> Transactions<'a> {
    pub fn new(run: &'a Recorded<'a>) -> Transactions<'a> {
        let sent = run.operations.iter().filter(|each| each.node.is_some());
        let sent = sent.filter_map(|each| Some((number_of(each)?, each)));
        Transactions {
            run,
            all: sent.collect(),
            written: run.operations.iter().flat_map(writes_of).collect(),
            calls: Calls::new(run),
            found: Default::default(),
        }
    }

    /// The first contradiction with this transaction, behind the weakest model that forbids it. `None` if
    /// there is none.
    fn find_contradiction(&self, wanted: usize) -> Option<(&'static str, &Contradiction)> {
        let is_wanted =
            |found: &&Contradiction| self.operations(found).any(|each| each.0 == wanted);
        MODELS.iter().zip(&self.found).find_map(|(model, found)| {
            let found = found.get_or_init(|| {
                let consistency = Consistency::parse(model).expect("a known model");
                replay(self.run, consistency).problems
            });
            Some((*model, found.contradictions().iter().find(is_wanted)?))
        })
    }

    /// The transactions of a contradiction, in the order in which they began.
    fn operations(
        &self,
        found: &Contradiction,
    ) -> impl Iterator<Item = (usize, &'a Operation<'a>)> {
        let operations = found.operations.iter();
        operations.filter_map(|id| {
            let operation = find_operation(self.run, *id)?;
            Some((number_of(operation)?, operation))
        })
    }

    /// The first change of a service that stored this write of an operation.
    fn find_storage(
        &self,
        operation: &Operation<'_>,
        (key, value): (i64, i64),
    ) -> Option<&Call<'a>> {
        let first = (self.calls.all).partition_point(|call| call.done < operation.begun);
        let mut later = self.calls.all[first..].iter();
        later.find(|call| count(stored_for(call, key), value) > 0)
    }

    /// The service in which a node stored the list of a key during an operation. Only a list of values
    /// that clients appended counts.
    fn find_list(&self, operation: &Operation<'_>, key: i64) -> Option<&'static str> {
        let is_appended = |element: &Json<'_>| {
            let element = element.as_int();
            element.is_some_and(|element| self.written.contains(&(key, element)))
        };
        let mut own = self.calls.of_operation(operation).map(|(_, call)| call);
        let list = own.find(|call| {
            let list = stored_for(call, key).and_then(Json::as_array);
            list.is_some_and(|list| !list.is_empty() && list.iter().all(is_appended))
        });
        list.map(|call| NAMES[call.service])
    }

    /// Finds a transaction that the services have in another way than its node answered: although it was
    /// refused, not as a whole, or stored step by step while another one was executed.
    fn explain_storage(&self, transactions: &[(usize, &Operation<'a>)]) -> Option<Evidence> {
        transactions.iter().find_map(|(number, operation)| {
            let (mut stored, mut missing) = (BTreeMap::new(), None);
            for write in writes_of(operation) {
                match self.find_storage(operation, write) {
                    Some(call) => drop(stored.insert(call.done, NAMES[call.service])),
                    None => missing = missing.or(Some(write)),
                }
            }
            let name = self.name(operation);
            let lost = missing.and_then(|write| Some((write, self.find_list(operation, write.0)?)));
            if let (Outcome::Ok, Some(((key, value), service))) = (operation.outcome, lost) {
                let why = format!(
                    "{name} confirmed T{number}, and never stored its {value} for key {key} in {service}."
                );
                return Some(Evidence::new("was not stored as a whole", why));
            }
            let (first, service) = stored.first_key_value()?;
            let (last, _) = stored.last_key_value()?;
            let [from, to] = [first, last].map(|at| seconds(at.time));
            if operation.outcome == Outcome::Failed {
                let code = operation.answer.get("code")?;
                let why = format!(
                    "{name} refused T{number} with the error {code}, which says that it has not happened, \
                     but {service} has stored it, at {from}."
                );
                return Some(Evidence::new("was refused, and is stored", why));
            }
            let mut others = transactions.iter().filter(|(other, _)| other != number);
            others.find(|(_, each)| each.begun < *last && each.ended > Some(*first))?;
            let steps = stored.len();
            let why = format!("{name} stored T{number} in {steps} steps, from {from} to {to}.");
            (steps > 1).then(|| Evidence::new("was stored in several steps", why))
        })
    }

    fn name(&self, operation: &Operation<'_>) -> &'a str {
        &self.run.nodes[operation.node.unwrap_or_default()]
    }

    /// Describes a transaction: its beginning and its end.
    fn describe(&self, number: usize, operation: &Operation<'_>) -> Vec<Sentence> {
        let client = operation.client;
        let name = self.name(operation);
        let steps = |json: &Json<'_>, field: &str| {
            json.get(field)
                .map_or(String::new(), |steps| steps.to_string())
        };
        let begin = format!(
            "c{client} sends {name} T{number}: {}",
            steps(&operation.request, "txn")
        );
        let end = match operation.outcome {
            Outcome::Ok => format!("{name} answers: {}", steps(&operation.answer, "shown")),
            Outcome::Failed => format!("{name} refuses T{number}"),
            Outcome::Unknown => format!("{name} has not confirmed T{number}"),
        };
        operation.describe([begin, end])
    }
}

impl Explainer for Transactions<'_> {
    /// The transactions that break the models of the run. If these are unknown, they are the usual ones.
    fn find_wrong_items(&self) -> Vec<String> {
        let usual = || entry(self.run.workload()?).consistency;
        let models = self.run.consistency.or_else(usual).unwrap_or_default();
        replay(self.run, models).problems.items()
    }

    /// The transaction that took longest.
    fn find_example(&self) -> Option<String> {
        let slowest = self.all.iter().max_by_key(|(_, each)| each.duration());
        slowest.map(|(number, _)| format!("T{number}"))
    }

    fn tell(&self, item: &str) -> Result<Explanation, String> {
        let number = number(item).filter(|number| self.all.contains_key(number));
        let Some(number) = number else {
            let last = self.all.keys().next_back().copied().unwrap_or_default();
            return Err(format!(
                "there is no transaction {item}: they are called T0 to T{last}"
            ));
        };
        let found = self.find_contradiction(number);
        let transactions: Vec<(usize, &Operation<'_>)> = match found {
            Some((_, found)) => self.operations(found).collect(),
            None => vec![(number, self.all[&number])],
        };
        let operations: Vec<&Operation<'_>> = transactions.iter().map(|(_, each)| *each).collect();
        // The requests to services that the explanation names. Others of the same time are the same.
        let mut requests: Vec<Sentence> = Vec::new();
        let conclusion = match found {
            Some((model, found)) => {
                let calls = &self.calls;
                let reason = evidence::explain_loss(calls, &operations)
                    .or_else(|| self.explain_storage(&transactions))
                    .or_else(|| evidence::explain(calls, &operations));
                let (mistake, why) = match reason {
                    Some(reason) => {
                        requests = reason.sentences;
                        (reason.mistake, reason.why + " ")
                    }
                    None => (found.kind, String::new()),
                };
                // The weakest model forbids nothing but dirty writes. Everything else is wrong by itself:
                // an answer in a wrong form, or a value that nobody wrote.
                let broken = match model == MODELS[0] && found.kind != DIRTY_WRITE {
                    true => String::new(),
                    false => format!(" That breaks {model}."),
                };
                let text = capitalize(&found.text);
                (Some(mistake), format!("{why}{text}.{broken}"))
            }
            None => {
                let mut found = self.found.iter().filter_map(|found| found.get());
                let text = match found.all(|found| found.contradictions().is_empty()) {
                    true => "no transaction contradicts another one.",
                    false => "none of the first anomalies of each kind has to do with it.",
                };
                (None, text.into())
            }
        };
        let calls = operations.iter().flat_map(|each| self.calls.describe(each));
        let is_named = |call: &Sentence| requests.iter().any(|request| request.at == call.at);
        let calls: Vec<Sentence> = calls.filter(|call| !is_named(call)).collect();
        let mut sentences: Vec<Sentence> = transactions
            .iter()
            .flat_map(|(number, operation)| self.describe(*number, operation))
            .chain(calls)
            .chain(requests)
            .collect();
        // If a node executed several of the transactions at the same time, they have the same requests
        // to services.
        let mut seen = BTreeSet::new();
        sentences.retain(|sentence| seen.insert((sentence.at, sentence.words.clone())));
        let nodes = operations.iter().filter_map(|each| each.node).collect();
        Ok(Explanation::new([item; 2], sentences, nodes, conclusion))
    }
}

#[cfg(test)]
mod tests {
    use crate::causes::tests::sample::Sample;

    #[test]
    fn the_explanation_of_a_cycle_says_why_no_order_explains_it_and_who_could_not_know() {
        let mut sample = Sample::new(&["n0", "n1"]);
        for (at, client, node, number, request, shown) in [
            (10, 0, "n0", 0, r#"["append",8,4]"#, r#"["append",8,4]"#),
            (30, 1, "n1", 1, r#"["r",8,null]"#, r#"["r",8,[]]"#),
            (50, 0, "n0", 2, r#"["r",8,null]"#, r#"["r",8,[4]]"#),
        ] {
            let request = format!(r#""op":"txn","name":"T{number}","txn":[{request}]"#);
            let answer = format!(r#""shown":[{shown}]"#);
            sample.operate([at, at + 5], (client, node), &request, &answer);
        }
        sample.send([20, 25], "n1", "n0", r#""type":"gossip""#);
        let explanation = sample.tell(None);
        assert_eq!(
            explanation.conclusion,
            "no message could have told n1 of T0 at n0 (0.010 s). Stale read \
             (G-single-item-realtime): T0 ended before T1 began, but T1 read key 8 without T0's 4, so T1 \
             came before T0. That breaks strict-serializable."
        );
        assert_eq!(explanation.sentences.len(), 4);
    }
}
