//! The checker of `txn-rw-register`: transactions on registers must follow the chosen models.
//!
//! The checker follows Elle's `rw-register` checker as Maelstrom uses it. Each value is written to
//! a key once, so the value of a read identifies the transaction that wrote it. These terms are
//! Elle's:
//!
//! - A *version* is a value that a key had. An empty key (`null`) is the oldest version.
//! - A transaction's *external* reads are its first read of each key that it has not written
//!   before. Its *external* writes are its last write to each key.
//! - A transaction is *committed* if it was acknowledged, or if a read shows a value that it wrote.
//!
//! # Maelstrom's rules
//!
//! Read uncommitted (`--consistency-models`) forbids only dirty writes. Read committed forbids all
//! of these anomalies:
//!
//! - Aborted read (G1a): a read shows a value of a transaction that was refused with a definite
//!   error.
//! - Intermediate read (G1b): a read shows a value that its transaction overwrote.
//! - Dirty writes (G0) and circular information flow (G1c): cycles of dependencies. A cycle of
//!   dirty writes has only *ww* dependencies: one version overwrites another one. The other cycles
//!   also have *wr* dependencies: one transaction reads a value that another one wrote.
//!
//! [Stronger models](strong) forbid more cycles. The checker finds those that follow from the known
//! order of versions, as Maelstrom does. Maelstrom also calls a run invalid if Elle cannot analyse
//! it:
//!
//! - No transaction depends on another one (`empty-transaction-graph`).
//! - A read shows a value, and the answers to two transactions have its write.
//!
//! # The order of versions
//!
//! A register does not show its earlier values. The checker knows only a part of their order:
//!
//! - An empty key is older than every value.
//! - Writes follow reads: a transaction that reads one version and writes another one has
//!   overwritten the first. This is Elle's `wfr-keys`. Maelstrom uses these two rules only.
//! - If all final reads of a key agree, the version that they show is newer than every other
//!   committed version of the key. This rule is the testbed's own. It detects nodes that keep one
//!   write of a transaction and drop another one.
//!
//! One more rule applies only to the strict rules below:
//!
//! - A version that a node had before a transaction began there is older than the versions that
//!   this transaction writes. This is Elle's `sequential-keys`, with nodes instead of processes.
//!
//! # Strict rules
//!
//! Maelstrom makes no final reads here, and accepts even a node that stores nothing. These rules
//! are stricter than Maelstrom's:
//!
//! - A transaction reads the values that it has written itself.
//! - No read shows an unknown value: one that no transaction wrote.
//! - The answer to a transaction has the steps of the request.
//! - No write is lost: the final reads of a key that was written are not empty, and do not show a
//!   version that a transaction has read and overwritten.
//! - All nodes' final reads of a key agree.
//!
//! The remaining strict rules apply to read committed and stronger models. hubcast promises them
//! because each node executes a transaction at once on its own state:
//!
//! - Two reads of a key in one transaction agree if there is no write between them.
//! - Atomic visibility: a transaction that reads one write of another transaction reads no older
//!   version of a second key that the other one wrote. Such a read is *torn* (a fractured read:
//!   Bailis et al., "Scalable atomic visibility with RAMP transactions", 2014).
//! - A node's state does not go back: no read shows a version that is older than the one that the
//!   same node had shown or written before.
//!
//! # Cost
//!
//! The checker stores all transactions, and analyses them at the end of the run. The time grows
//! almost linearly with the number of their steps. It grows faster with the number of versions of a
//! key, but a key has only a few dozen of them (`--max-writes-per-key`).
//!
//! # Stable latency
//!
//! A transaction is known from its `txn_ok` or from the first read of one of its writes. Its
//! *stable latency* ends at the beginning of the last external read that shows an older version.
//! The checker measures nothing where it does not know the order of versions, so the latencies are
//! a lower bound.

mod cycles;
mod reads;
mod strong;
mod versions;

use std::collections::{BTreeMap, BTreeSet};

use hubcast::json::Json;

use crate::workloads::transactions::anomalies::contradict;
use crate::workloads::transactions::load::Checker;
use crate::workloads::transactions::{Consistency, NOTHING_READ, TOO_MANY, report_empty_graph};
use crate::workloads::{AnomalyKind, Mark, Operation, OperationId, Problems, Verdict};

/// One step of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// A read of this key. The answer has its value, or `None` if the key is empty.
    Read(i64, Option<i64>),
    /// A write of this value to this key. Only a wrong answer has no value here.
    Write(i64, Option<i64>),
    /// A step of an answer with a value that is neither an integer nor null. No request has such a
    /// value.
    Other(i64),
}

/// The checker's state. Its methods take the operations in the order in which they happen.
#[derive(Debug, Default)]
pub struct Registers {
    model: Consistency,
    txns: Vec<Txn>,
    problems: Problems,
    /// Whether an answer had a key that is no integer. Then the checker does not have all steps.
    has_other_keys: bool,
}

#[derive(Debug)]
struct Txn {
    id: OperationId,
    steps: Vec<Step>,
    outcome: Outcome,
}

#[derive(Debug, PartialEq)]
enum Outcome {
    /// The outcome is unknown, perhaps only for now.
    Open,
    /// The transaction was acknowledged.
    Done(Reply),
    /// The transaction was refused with this definite error.
    Refused(i64),
}

/// The acknowledgement of a transaction.
#[derive(Debug, PartialEq)]
struct Reply {
    node: String,
    /// The beginning and the end.
    when: [Mark; 2],
    /// The number of transactions that had begun by then.
    ended: usize,
    /// Whether the transaction is a final read.
    is_final: bool,
}

impl Checker for Registers {
    type Step = Step;
    const WRITE: &'static str = "w";
    const MAX_FINAL_KEYS: usize = usize::MAX;
    const MAX_RECORDED: usize = 40;

    fn new(model: Consistency) -> Registers {
        Registers {
            model,
            ..Registers::default()
        }
    }

    fn decode_step(kind: &str, key: i64, value: &Json<'_>) -> Option<Step> {
        let integer = match value {
            Json::Null => Some(None),
            value => value.as_int().map(Some),
        };
        match (kind, integer) {
            ("r", Some(value)) => Some(Step::Read(key, value)),
            ("w", Some(value)) => Some(Step::Write(key, value)),
            ("r" | "w", None) => Some(Step::Other(key)),
            _ => None,
        }
    }

    fn begin_txn(&mut self, client: usize, steps: Vec<Step>) -> usize {
        let begun = Mark::default();
        self.txns.push(Txn {
            id: OperationId { begun, client },
            steps,
            outcome: Outcome::Open,
        });
        self.txns.len() - 1
    }

    fn handle_begin(&mut self, number: usize, at: Mark) {
        self.txns[number].id.begun = at;
    }

    fn handle_other_key(&mut self) {
        self.has_other_keys = true;
    }

    fn handle_ok(&mut self, operation: &Operation, steps: Vec<Step>) {
        let (when, number) = ([operation.begun, operation.ended], operation.id as usize);
        self.handle_txn_ok(when, &operation.node, operation.is_final, number, steps);
    }

    fn handle_refusal(&mut self, number: usize, code: i64) {
        self.txns[number].outcome = Outcome::Refused(code);
    }

    fn verdict(&self) -> Verdict {
        let mut analysis = HistoryAnalysis::new(self);
        analysis.check_reads();
        analysis.check_final_reads();
        let has_cycles = analysis.check_cycles();
        // One cycle makes the run invalid, so no more are needed.
        if !has_cycles && !analysis.check_strong_models() {
            analysis.verdict.undecided.push(TOO_MANY.into());
        }
        analysis.check_writers();
        if !analysis.has_order() && !self.has_other_keys {
            analysis.check_dependencies();
        }
        if analysis.is_read_committed {
            analysis.check_torn_reads();
            analysis.check_node_states();
        }
        analysis.measure_latencies();
        analysis.problems.append(&analysis.final_problems);
        let mut verdict = analysis.verdict;
        verdict.problems = analysis.problems;
        let mut steps = self.txns.iter().flat_map(|txn| &txn.steps);
        if !steps.any(|step| matches!(step, Step::Read(_, Some(_)))) {
            verdict.warnings.push(NOTHING_READ.into());
        }
        verdict
    }
}

impl Registers {
    /// `node` has acknowledged transaction `number` with these steps. `is_final` means that this is
    /// a final read, after all other transactions.
    pub fn handle_txn_ok(
        &mut self,
        when: [Mark; 2],
        node: &str,
        is_final: bool,
        number: usize,
        steps: Vec<Step>,
    ) {
        let ended = self.txns.len();
        let txn = &mut self.txns[number];
        let is_same = |(requested, done): (&Step, &Step)| match (requested, done) {
            (Step::Read(key, _), Step::Read(shown, _) | Step::Other(shown)) => key == shown,
            (requested, done) => requested == done,
        };
        let has_same = steps.len() == txn.steps.len() && txn.steps.iter().zip(&steps).all(is_same);
        if !has_same && !self.has_other_keys {
            self.problems.add_stricter(format!(
                "{node} replied to T{number}, {}, with different steps: {}",
                spell_steps(&txn.steps),
                spell_steps(&steps)
            ));
        }
        txn.steps = steps;
        txn.outcome = Outcome::Done(Reply {
            node: node.to_owned(),
            when,
            ended,
            is_final,
        });
    }
}

impl Txn {
    /// The external reads: each key with its value.
    fn reads(&self) -> BTreeMap<i64, Option<i64>> {
        let (mut reads, mut touched) = (BTreeMap::new(), BTreeSet::new());
        for step in &self.steps {
            let (Step::Read(key, _) | Step::Write(key, _) | Step::Other(key)) = *step;
            if touched.insert(key)
                && let Step::Read(_, value) = *step
            {
                reads.insert(key, value);
            }
        }
        reads
    }

    /// The external writes: each key with its value, which is `None` only in a wrong answer.
    fn written(&self) -> BTreeMap<i64, Option<i64>> {
        let writes = self.steps.iter().filter_map(|step| match *step {
            Step::Write(key, value) => Some((key, value)),
            Step::Read(..) | Step::Other(_) => None,
        });
        writes.collect()
    }

    /// The external writes with a value.
    fn writes(&self) -> BTreeMap<i64, i64> {
        let written = self.written().into_iter();
        let writes = written.filter_map(|(key, value)| Some((key, value?)));
        writes.collect()
    }

    /// The acknowledgement, if there was one.
    fn done(&self) -> Option<&Reply> {
        match &self.outcome {
            Outcome::Done(reply) => Some(reply),
            _ => None,
        }
    }
}

/// An external read that shows another value than the node had before: the transaction, the key,
/// the node's earlier value, and the value of the read.
type Change = (usize, i64, Option<i64>, Option<i64>);

/// The whole history with the indices that the rules need.
struct HistoryAnalysis<'a> {
    model: Consistency,
    is_read_committed: bool,
    txns: &'a [Txn],
    /// Each transaction's external reads. They are empty if it was not acknowledged.
    reads: Vec<BTreeMap<i64, Option<i64>>>,
    /// Each transaction's external writes.
    writes: Vec<BTreeMap<i64, i64>>,
    /// The transaction that wrote a value to a key, including intermediate values.
    writer: BTreeMap<(i64, i64), usize>,
    /// For each transaction, whether it is committed.
    committed: Vec<bool>,
    /// The value of each key in the final reads, if all of them agree.
    last: BTreeMap<i64, Option<i64>>,
    /// The value that the node had at a key when a transaction that writes to the key began.
    previous: BTreeMap<(usize, i64), Option<i64>>,
    changes: Vec<Change>,
    problems: Problems,
    /// The problems of the final reads. They come last, because each node may have many.
    final_problems: Problems,
    verdict: Verdict,
}

impl<'a> HistoryAnalysis<'a> {
    fn new(history: &'a Registers) -> HistoryAnalysis<'a> {
        let txns = &history.txns;
        let mut writer = BTreeMap::new();
        for (number, txn) in txns.iter().enumerate() {
            for step in &txn.steps {
                if let Step::Write(key, Some(value)) = *step {
                    writer.insert((key, value), number);
                }
            }
        }
        let reads: Vec<_> = (txns.iter())
            .map(|txn| txn.done().map(|_| txn.reads()).unwrap_or_default())
            .collect();
        let mut committed: Vec<bool> = txns.iter().map(|txn| txn.done().is_some()).collect();
        for (&key, value) in reads.iter().flatten() {
            let from = value.and_then(|value| writer.get(&(key, value)));
            if let Some(&from) = from.filter(|&&from| txns[from].outcome == Outcome::Open) {
                committed[from] = true;
            }
        }
        let mut analysis = HistoryAnalysis {
            model: history.model,
            is_read_committed: history.model.forbids_dirty_reads(),
            txns,
            reads,
            writes: txns.iter().map(Txn::writes).collect(),
            writer,
            committed,
            last: BTreeMap::new(),
            previous: BTreeMap::new(),
            changes: Vec::new(),
            problems: history.problems.clone(),
            final_problems: Problems::default(),
            verdict: Verdict {
                item: "transaction",
                ..Verdict::default()
            },
        };
        if analysis.is_read_committed {
            analysis.follow_nodes();
        }
        analysis
    }

    /// The committed transaction that wrote this value to this key, if the write is external.
    fn version(&self, key: i64, value: i64) -> Option<usize> {
        let number = *self.writer.get(&(key, value))?;
        let is_version = self.committed[number] && self.writes[number].get(&key) == Some(&value);
        is_version.then_some(number)
    }

    /// For each version of a key, the transactions that overwrote it: those that read it first, and
    /// for the empty key all that write to it. Only transactions that `counts` accepts are
    /// included.
    fn overwriters(
        &self,
        counts: impl Fn(usize) -> bool,
    ) -> BTreeMap<(i64, Option<i64>), Vec<usize>> {
        let mut overwriters: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for number in (0..self.txns.len()).filter(|&number| counts(number)) {
            for &key in self.writes[number].keys() {
                overwriters.entry((key, None)).or_default().push(number);
                if let Some(&read @ Some(_)) = self.reads[number].get(&key) {
                    overwriters.entry((key, read)).or_default().push(number);
                }
            }
        }
        overwriters
    }

    /// Reports transactions that contradict each other.
    #[track_caller]
    fn add_contradiction(&mut self, kind: AnomalyKind, txns: &[usize], text: String) {
        let found = contradict(kind, txns, |number| self.txns[number].id, text);
        self.problems.add_about(found);
    }

    /// Reports a history without any dependency, which Elle cannot analyse.
    fn check_dependencies(&mut self) {
        let is_done = |number: &usize| self.txns[*number].done().is_some();
        let done = (0..self.txns.len()).filter(is_done);
        let written: BTreeSet<i64> = done
            .clone()
            .flat_map(|number| self.writes[number].keys().copied())
            .collect();
        let has_dependency = |number: usize| {
            self.reads[number].iter().any(|(key, value)| match value {
                None => written.contains(key),
                Some(value) => {
                    let writer = self.version(*key, *value).filter(is_done);
                    writer.is_some() || self.writes[number].contains_key(key)
                }
            })
        };
        if done.clone().next().is_some() && !done.clone().any(has_dependency) {
            report_empty_graph(&mut self.problems);
        }
    }
}

/// A value in words: "5", or "nothing" for an empty key.
fn spell(value: Option<i64>) -> String {
    value.map_or("nothing".into(), |value| value.to_string())
}

/// Steps in the form of Maelstrom: `[["r",1,null],["w",2,5]]`.
fn spell_steps(steps: &[Step]) -> String {
    let json = |value: Option<i64>| value.map_or("null".into(), |value| value.to_string());
    let steps = steps.iter().map(|step| match *step {
        Step::Read(key, value) => format!("[\"r\",{key},{}]", json(value)),
        Step::Write(key, value) => format!("[\"w\",{key},{}]", json(value)),
        Step::Other(key) => format!("[..,{key},..]"),
    });
    format!("[{}]", steps.collect::<Vec<_>>().join(","))
}

#[cfg(test)]
mod tests;
