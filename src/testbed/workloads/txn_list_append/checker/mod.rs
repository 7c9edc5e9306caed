//! The checker of `txn-list-append`: transactions on lists must follow the chosen models.
//!
//! Each element is appended to a key once. So a list shows which transactions have written the key
//! before the read, and in which order. The verdict is meant to be that of Elle 0.2.2, which
//! Maelstrom uses. A transaction without an answer may have happened. It counts as soon as a read
//! shows one of its elements.
//!
//! # How the checker decides
//!
//! The longest list of a key is the order of the appends. An append that no read shows came after
//! all elements of this list. From the order follow the *dependencies* between transactions. A
//! [search](crate::workloads::transactions::cycles) finds the cycles that the models forbid. Some
//! anomalies need no cycle:
//!
//! - A list has an element twice, or one that no transaction appended.
//! - Two lists of a key have different orders.
//! - Aborted read (G1a): a list has an element of a transaction that was refused with a definite
//!   error. If a later append stands behind it, the list has a dirty update.
//! - Intermediate read (G1b): a list ends between two appends of one transaction.
//! - A transaction reads an element before it appends it, or a list that does not fit its own
//!   earlier steps.
//! - Lost update: two transactions read the same version of a key and appended to it.
//!
//! Two rules are stricter than Maelstrom's: an answer has the steps of the request, and an
//! acknowledged append is in all final reads of its key.
//!
//! # Cost
//!
//! The time grows almost linearly with the number of elements in all answers. The memory is
//! smaller, because lists with the same beginning share it ([`versions`]).

mod analysis;
mod answer;
mod versions;

use std::collections::BTreeMap;

use hubcast::json::Json;

use crate::workloads::transactions::anomalies::Anomalies;
use crate::workloads::transactions::cycles::Describe;
use crate::workloads::transactions::load::Checker;
use crate::workloads::transactions::{Consistency, NOTHING_READ, TOO_MANY};
use crate::workloads::{Mark, Operation, OperationId, Problems, Verdict, elements};
use analysis::{Analysis, Reason};
use versions::{VersionId, Versions};

/// One step of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// A read of this key. The answer has its elements.
    Read(i64, Vec<i64>),
    /// An append of this element to this key.
    Append(i64, i64),
    /// A step of an answer with a value that is no integer and no list of integers. No request has
    /// such a step.
    Other(i64),
}

/// The checker's state. Its methods take the operations in the order in which they happen.
#[derive(Debug, Default)]
pub struct Lists {
    models: Consistency,
    txns: Vec<Txn>,
    /// The steps that were requested in each transaction without a reply.
    requested: BTreeMap<usize, Vec<Step>>,
    versions: Versions,
    /// The final reads: the node, the key and the elements.
    final_reads: Vec<(String, i64, Vec<i64>)>,
    /// The anomalies of single answers.
    anomalies: Anomalies,
    problems: Problems,
    /// Whether an answer had a key that is no integer. Then the checker does not have all steps.
    has_other_keys: bool,
}

#[derive(Debug)]
struct Txn {
    id: OperationId,
    /// The steps of the answer, or those of the request if there is none.
    steps: Vec<StoredStep>,
    outcome: Outcome,
}

/// A stored step. It has the version of a list instead of all elements.
#[derive(Clone, Copy, Debug)]
enum StoredStep {
    Read(i64, Option<VersionId>),
    Append(i64, i64),
}

#[derive(Debug, PartialEq)]
enum Outcome {
    /// The outcome is unknown, perhaps only for now.
    Open,
    /// This node acknowledged the transaction. `ended` is the number of transactions that had begun
    /// then.
    Done { node: String, ended: usize },
    /// The transaction was refused with this definite error.
    Refused(i64),
    /// A final read, which Maelstrom does not make.
    FinalRead,
}

impl Checker for Lists {
    type Step = Step;
    const WRITE: &'static str = "append";
    const MAX_FINAL_KEYS: usize = 100;
    const MAX_RECORDED: usize = usize::MAX;

    fn new(models: Consistency) -> Lists {
        Lists {
            models,
            ..Lists::default()
        }
    }

    fn decode_step(kind: &str, key: i64, value: &Json<'_>) -> Option<Step> {
        let step = match kind {
            "r" => {
                let elements = elements(value)?.iter().map(Json::as_int);
                let elements = elements.collect::<Option<Vec<i64>>>();
                elements.map(|elements| Step::Read(key, elements))
            }
            "append" => value.as_int().map(|element| Step::Append(key, element)),
            _ => return None,
        };
        Some(step.unwrap_or(Step::Other(key)))
    }

    fn begin_txn(&mut self, client: usize, steps: Vec<Step>) -> usize {
        let appends = steps.iter().filter_map(|step| match *step {
            Step::Append(key, element) => Some(StoredStep::Append(key, element)),
            _ => None,
        });
        let begun = Mark::default();
        self.txns.push(Txn {
            id: OperationId { begun, client },
            steps: appends.collect(),
            outcome: Outcome::Open,
        });
        let number = self.txns.len() - 1;
        self.requested.insert(number, steps);
        number
    }

    fn handle_begin(&mut self, number: usize, at: Mark) {
        self.txns[number].id.begun = at;
    }

    fn handle_other_key(&mut self) {
        self.has_other_keys = true;
    }

    fn handle_ok(&mut self, operation: &Operation, steps: Vec<Step>) {
        let (node, number) = (&operation.node, operation.id as usize);
        if operation.is_final {
            self.handle_final_read(node, number, steps);
        } else {
            self.handle_txn_ok(node, number, &steps);
        }
    }

    fn handle_refusal(&mut self, number: usize, code: i64) {
        self.requested.remove(&number);
        self.txns[number].outcome = Outcome::Refused(code);
    }

    fn verdict(&self) -> Verdict {
        let mut analysis = Analysis::new(self);
        analysis.check_elements();
        if self.models.forbids_dirty_reads() {
            analysis.check_intermediate_reads();
            analysis.check_orders();
        }
        if self.models.forbids_lost_updates() {
            analysis.check_updates();
        }
        let is_complete = analysis.check_dependencies();
        analysis.check_final_reads();
        let mut verdict = analysis.finish().verdict();
        if self.versions.iter().next().is_none() {
            verdict.warnings.push(NOTHING_READ.into());
        }
        if !is_complete {
            verdict.undecided.push(TOO_MANY.into());
        }
        verdict
    }
}

impl Lists {
    /// `node` has acknowledged transaction `number` with these steps.
    fn handle_txn_ok(&mut self, node: &str, number: usize, steps: &[Step]) {
        let requested = self.requested.remove(&number).unwrap_or_default();
        let is_same = |(requested, done): (&Step, &Step)| match (requested, done) {
            (Step::Read(key, _), Step::Read(shown, _) | Step::Other(shown)) => key == shown,
            (requested, done) => requested == done,
        };
        let has_same = steps.len() == requested.len() && requested.iter().zip(steps).all(is_same);
        if !has_same && !self.has_other_keys {
            self.problems.add_stricter(format!(
                "{node} replied to T{number}, {}, with different steps: {}",
                spell_steps(&requested),
                spell_steps(steps)
            ));
        }
        self.check_answer(node, number, steps);
        let mut stored = Vec::with_capacity(steps.len());
        for step in steps {
            stored.push(match step {
                Step::Read(key, elements) => {
                    StoredStep::Read(*key, self.versions.insert(number, *key, elements))
                }
                Step::Append(key, element) => StoredStep::Append(*key, *element),
                Step::Other(_) => continue,
            });
        }
        self.txns[number].steps = stored;
        self.txns[number].outcome = Outcome::Done {
            node: node.to_owned(),
            ended: self.txns.len(),
        };
    }

    /// `node` has answered a final read, after all other transactions.
    fn handle_final_read(&mut self, node: &str, number: usize, steps: Vec<Step>) {
        self.requested.remove(&number);
        self.txns[number].outcome = Outcome::FinalRead;
        for step in steps {
            if let Step::Read(key, elements) = step {
                self.final_reads.push((node.to_owned(), key, elements));
            }
        }
    }
}

impl Describe<Reason> for Lists {
    fn dependency(&self, from: usize, to: usize, reason: Reason) -> String {
        match reason {
            Reason::Read(key, element) => format!("T{to} read T{from}'s {element} from key {key}"),
            Reason::Appended(key, first, second) => {
                format!("T{to} appended {second} to key {key} after T{from}'s {first}")
            }
            Reason::Unseen(key, last, element) => {
                format!("no read up to T{from}'s {last} in key {key} returned T{to}'s {element}")
            }
            Reason::ReadBefore(key, element) => {
                format!("T{from} read key {key} without T{to}'s {element}")
            }
        }
    }

    fn txn(&self, number: usize) -> String {
        let txn = &self.txns[number];
        let steps = txn.steps.iter().map(|step| match *step {
            StoredStep::Read(key, version) => Step::Read(key, self.versions.elements(version)),
            StoredStep::Append(key, element) => Step::Append(key, element),
        });
        let steps = spell_steps(&steps.collect::<Vec<_>>());
        match &txn.outcome {
            Outcome::Done { node, .. } => format!("{steps} at {node}"),
            _ => format!("{steps} with no reply"),
        }
    }
}

/// The maximum number of elements of a list in a problem.
const MAX_SPELLED: usize = 8;

/// A list in words. Of a long list only the end is shown.
fn spell(elements: &[i64]) -> String {
    let hidden = elements.len().saturating_sub(MAX_SPELLED);
    let more = (hidden > 0).then(|| "..".to_owned());
    let shown = elements[hidden..].iter().map(i64::to_string);
    let parts: Vec<String> = more.into_iter().chain(shown).collect();
    format!("[{}]", parts.join(", "))
}

/// Steps in the form of Maelstrom: `[["r",1,[2,3]],["append",2,5]]`.
fn spell_steps(steps: &[Step]) -> String {
    let steps = steps.iter().map(|step| match step {
        Step::Read(key, elements) => format!("[\"r\",{key},{}]", spell(elements)),
        Step::Append(key, element) => format!("[\"append\",{key},{element}]"),
        Step::Other(key) => format!("[..,{key},..]"),
    });
    format!("[{}]", steps.collect::<Vec<_>>().join(","))
}

#[cfg(test)]
mod tests;
