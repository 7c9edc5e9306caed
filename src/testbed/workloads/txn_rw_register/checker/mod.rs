//! The `txn-rw-register` checker: transactions on registers must satisfy the chosen models.
//!
//! It follows Elle's `rw-register` checker, as Maelstrom configures it. Each value is written to a
//! key only once, so a read identifies its writer. We use Elle's terms:
//!
//! - A *version* is a value that a key once held. An empty key (`null`) is the oldest version.
//! - A transaction's *external* reads are its first read of each key that it has not written
//!   before. Its *external* writes are its last write to each key.
//! - A transaction is *committed* if it was acknowledged, or a read returned one of its values.
//!
//! # Maelstrom's rules
//!
//! Read uncommitted (`--consistency-models`) forbids only dirty writes. Read committed forbids all
//! of these anomalies:
//!
//! - Aborted read (G1a): a read returns a value from a transaction that failed with a definite
//!   error.
//! - Intermediate read (G1b): a read returns a value that its writer went on to overwrite.
//! - Dirty writes (G0) and circular information flow (G1c): dependency cycles. G0 uses only *ww*
//!   dependencies, where one version overwrites another. G1c also uses *wr* dependencies, where one
//!   transaction reads another's write.
//!
//! [Stronger models](strong) forbid more cycles. Like Maelstrom, the checker finds the ones implied
//! by the known version order. Maelstrom also considers a run invalid if Elle cannot analyse it:
//!
//! - No transaction depends on another (`empty-transaction-graph`).
//! - A read returns a value whose write appears in two replies.
//!
//! # The order of versions
//!
//! A register does not reveal its earlier values, so the checker knows only part of their order:
//!
//! - An empty key is older than every value.
//! - Writes follow reads: a transaction that reads one version and writes another has overwritten
//!   the first. This is Elle's `wfr-keys`. Maelstrom uses only these two rules.
//! - If all final reads of a key agree, their version is newer than every other committed one. This
//!   rule is our own. It catches nodes that keep only some of a transaction's writes.
//!
//! One more rule applies only to the strict rules below:
//!
//! - Any version that a node held before starting a transaction is older than the versions that the
//!   transaction writes. This is Elle's `sequential-keys`, with nodes instead of processes.
//!
//! # Strict rules
//!
//! Maelstrom makes no final reads here, and accepts even a node that stores nothing. These rules
//! are stricter than Maelstrom's:
//!
//! - A transaction reads its own writes.
//! - No read returns a value that no transaction wrote.
//! - A reply has the same steps as its request.
//! - No write is lost: the final reads of a written key are not empty, and do not return a version
//!   that a transaction read and overwrote.
//! - All nodes' final reads of a key agree.
//!
//! The remaining rules apply to read committed and stronger models. hubcast guarantees them because
//! each node executes a transaction atomically on its own state:
//!
//! - Two reads of a key in one transaction agree if there is no write between them.
//! - Atomic visibility: once a transaction sees one of another transaction's writes, it does not
//!   read an older version of any other key written by that transaction. Such a read is *torn* (a
//!   fractured read in Bailis et al., "Scalable atomic visibility with RAMP transactions", 2014).
//! - A node never goes back in time: no read returns an older version than the same node has
//!   already returned or written.
//!
//! # Cost
//!
//! The checker stores all transactions and analyses them after the run. The running time is nearly
//! linear in the number of steps. It is superlinear in the number of versions per key, but there
//! are only a few dozen (`--max-writes-per-key`).
//!
//! # Stable latency
//!
//! A transaction is known once its `txn_ok` arrives or one of its writes is read. Its *stable
//! latency* ends at the start of the last external read that returns an older version. Nothing is
//! measured where the version order is unknown, so this is a lower bound.

mod cycles;
mod reads;
mod strong;
mod versions;

use std::collections::{BTreeMap, BTreeSet};

use hubcast::json::Json;

use crate::workloads::transactions::anomalies::contradict;
use crate::workloads::transactions::load::Checker;
use crate::workloads::transactions::{
    Consistency, NOTHING_READ, TOO_MANY_DEPENDENCIES, report_empty_graph,
};
use crate::workloads::{AnomalyKind, Mark, Operation, OperationId, Problems, Verdict};

/// One step of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegisterOp {
    /// A key and the value read from it, or `None` if the key was empty.
    Read(i64, Option<i64>),
    /// A key and the value to write. `None` only occurs in incorrect replies.
    Write(i64, Option<i64>),
    /// A step whose value is neither an integer nor null. Only occurs in replies.
    Other(i64),
}

/// The checker. Operations must be reported in the order they happen.
#[derive(Debug, Default)]
pub struct Registers {
    model: Consistency,
    txns: Vec<Txn>,
    problems: Problems,
    /// Whether a reply had a non-integer key, in which case some steps are missing.
    has_other_keys: bool,
}

#[derive(Debug)]
struct Txn {
    id: OperationId,
    steps: Vec<RegisterOp>,
    outcome: TxnState,
}

#[derive(Debug, PartialEq)]
enum TxnState {
    /// The outcome is unknown, at least for now.
    Open,
    Done(Reply),
    /// Failed with this definite error.
    Rejected(i64),
}

/// A transaction's acknowledgement.
#[derive(Debug, PartialEq)]
struct Reply {
    node: String,
    /// When the transaction started and ended.
    when: [Mark; 2],
    /// The number of transactions that had begun when it ended.
    ended: usize,
    /// Whether the transaction is a final read.
    is_final: bool,
}

impl Checker for Registers {
    type Step = RegisterOp;
    const WRITE: &'static str = "w";
    const MAX_FINAL_KEYS: usize = usize::MAX;
    const MAX_RECORDED: usize = 40;

    fn new(model: Consistency) -> Registers {
        Registers {
            model,
            ..Registers::default()
        }
    }

    fn decode_step(kind: &str, key: i64, value: &Json<'_>) -> Option<RegisterOp> {
        let integer = match value {
            Json::Null => Some(None),
            value => value.as_int().map(Some),
        };
        match (kind, integer) {
            ("r", Some(value)) => Some(RegisterOp::Read(key, value)),
            ("w", Some(value)) => Some(RegisterOp::Write(key, value)),
            ("r" | "w", None) => Some(RegisterOp::Other(key)),
            _ => None,
        }
    }

    fn begin_txn(&mut self, client: usize, steps: Vec<RegisterOp>) -> usize {
        let begun = Mark::default();
        self.txns.push(Txn {
            id: OperationId { begun, client },
            steps,
            outcome: TxnState::Open,
        });
        self.txns.len() - 1
    }

    fn handle_begin(&mut self, number: usize, at: Mark) {
        self.txns[number].id.begun = at;
    }

    fn handle_other_key(&mut self) {
        self.has_other_keys = true;
    }

    fn handle_ok(&mut self, operation: &Operation, steps: Vec<RegisterOp>) {
        let (node, number) = (&operation.node, operation.id as usize);
        let ended = self.txns.len();
        let txn = &mut self.txns[number];
        let is_same = |(requested, done): (&RegisterOp, &RegisterOp)| match (requested, done) {
            (
                RegisterOp::Read(key, _),
                RegisterOp::Read(returned, _) | RegisterOp::Other(returned),
            ) => key == returned,
            (requested, done) => requested == done,
        };
        let steps_match =
            steps.len() == txn.steps.len() && txn.steps.iter().zip(&steps).all(is_same);
        if !steps_match && !self.has_other_keys {
            self.problems.add_stricter(format!(
                "{node} replied to T{number}, {}, with different steps: {}",
                format_steps(&txn.steps),
                format_steps(&steps)
            ));
        }
        txn.steps = steps;
        txn.outcome = TxnState::Done(Reply {
            node: node.to_owned(),
            when: operation.marks(),
            ended,
            is_final: operation.is_final,
        });
    }

    fn handle_rejection(&mut self, number: usize, code: i64) {
        self.txns[number].outcome = TxnState::Rejected(code);
    }

    fn verdict(&self) -> Verdict {
        let mut analysis = HistoryAnalysis::new(self);
        analysis.check_reads();
        analysis.check_final_reads();
        let has_cycles = analysis.check_cycles();
        // One cycle is enough to fail the run, so don't look for more.
        if !has_cycles && !analysis.check_strong_models() {
            analysis
                .verdict
                .undecided
                .push(TOO_MANY_DEPENDENCIES.into());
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
        if !steps.any(|step| matches!(step, RegisterOp::Read(_, Some(_)))) {
            verdict.warnings.push(NOTHING_READ.into());
        }
        verdict
    }
}

impl Txn {
    /// The external reads, by key.
    fn reads(&self) -> BTreeMap<i64, Option<i64>> {
        let (mut reads, mut touched) = (BTreeMap::new(), BTreeSet::new());
        for step in &self.steps {
            let (RegisterOp::Read(key, _) | RegisterOp::Write(key, _) | RegisterOp::Other(key)) =
                *step;
            if touched.insert(key)
                && let RegisterOp::Read(_, value) = *step
            {
                reads.insert(key, value);
            }
        }
        reads
    }

    /// The external writes, by key. `None` only occurs in incorrect replies.
    fn written(&self) -> BTreeMap<i64, Option<i64>> {
        self.steps
            .iter()
            .filter_map(|step| match *step {
                RegisterOp::Write(key, value) => Some((key, value)),
                RegisterOp::Read(..) | RegisterOp::Other(_) => None,
            })
            .collect()
    }

    /// The external writes, excluding any `None` values.
    fn writes(&self) -> BTreeMap<i64, i64> {
        self.written()
            .into_iter()
            .filter_map(|(key, value)| Some((key, value?)))
            .collect()
    }

    /// The acknowledgement, if there was one.
    fn done(&self) -> Option<&Reply> {
        match &self.outcome {
            TxnState::Done(reply) => Some(reply),
            _ => None,
        }
    }
}

/// An external read that differs from the value that its node held before.
struct Change {
    /// The transaction.
    number: usize,
    key: i64,
    held: Option<i64>,
    returned: Option<i64>,
}

/// The history, plus the indexes that the rules need.
struct HistoryAnalysis<'a> {
    model: Consistency,
    is_read_committed: bool,
    txns: &'a [Txn],
    /// Each transaction's external reads. Empty if it was not acknowledged.
    reads: Vec<BTreeMap<i64, Option<i64>>>,
    /// Each transaction's external writes.
    writes: Vec<BTreeMap<i64, i64>>,
    /// Maps each (key, value) to the transaction that wrote it, including intermediate values.
    writer: BTreeMap<(i64, i64), usize>,
    /// Whether each transaction is committed.
    committed: Vec<bool>,
    /// Each key's value in the final reads, if they all agree.
    last: BTreeMap<i64, Option<i64>>,
    /// The value that the node held when each transaction began, by (transaction, written key).
    previous: BTreeMap<(usize, i64), Option<i64>>,
    changes: Vec<Change>,
    problems: Problems,
    /// Kept separately and reported last, because each node may have many.
    final_problems: Problems,
    verdict: Verdict,
}

/// Maps each (key, value) to the transaction that wrote it.
fn index_writers(txns: &[Txn]) -> BTreeMap<(i64, i64), usize> {
    let mut writer = BTreeMap::new();
    for (number, txn) in txns.iter().enumerate() {
        for step in &txn.steps {
            if let RegisterOp::Write(key, Some(value)) = *step {
                writer.insert((key, value), number);
            }
        }
    }
    writer
}

impl<'a> HistoryAnalysis<'a> {
    fn new(history: &'a Registers) -> HistoryAnalysis<'a> {
        let txns = &history.txns;
        let writer = index_writers(txns);
        let reads: Vec<_> = txns
            .iter()
            .map(|txn| txn.done().map(|_| txn.reads()).unwrap_or_default())
            .collect();

        // A transaction without a reply has committed too, if one of its values was read.
        let mut committed: Vec<bool> = txns.iter().map(|txn| txn.done().is_some()).collect();
        for (&key, value) in reads.iter().flatten() {
            if let Some(value) = *value
                && let Some(&from) = writer.get(&(key, value))
                && txns[from].outcome == TxnState::Open
            {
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
            analysis.track_node_states();
        }
        analysis
    }

    /// The committed transaction that wrote this value to this key, if the write is external.
    fn version(&self, key: i64, value: i64) -> Option<usize> {
        let number = *self.writer.get(&(key, value))?;
        let is_version = self.committed[number] && self.writes[number].get(&key) == Some(&value);
        is_version.then_some(number)
    }

    /// Maps each version to the transactions that overwrote it, meaning that they read it and then
    /// wrote the key. For an empty key, that is every writer. `is_included` selects which
    /// transactions count.
    fn overwriters(
        &self,
        is_included: impl Fn(usize) -> bool,
    ) -> BTreeMap<(i64, Option<i64>), Vec<usize>> {
        let mut overwriters: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for number in (0..self.txns.len()).filter(|&number| is_included(number)) {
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

    /// Reports a history with no dependencies, which Elle cannot analyse.
    fn check_dependencies(&mut self) {
        let is_done = |number: &usize| self.txns[*number].done().is_some();
        let done = (0..self.txns.len()).filter(is_done);
        let written: BTreeSet<i64> = done
            .clone()
            .flat_map(|number| self.writes[number].keys().copied())
            .collect();
        // To Elle, a value that is not an integer is a version like any other.
        let overwrites_other = |number: usize| {
            let steps = &self.txns[number].steps;
            let is_overwritten = |key| self.writes[number].contains_key(key);
            steps
                .iter()
                .any(|step| matches!(step, RegisterOp::Other(key) if is_overwritten(key)))
        };
        let has_dependency = |number: usize| {
            overwrites_other(number)
                || self.reads[number].iter().any(|(key, value)| match value {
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

/// Formats a value as "5", or "nothing" for an empty key.
fn format_value(value: Option<i64>) -> String {
    value.map_or("nothing".into(), |value| value.to_string())
}

/// Formats steps as Maelstrom does: `[["r",1,null],["w",2,5]]`.
fn format_steps(steps: &[RegisterOp]) -> String {
    let json = |value: Option<i64>| value.map_or("null".into(), |value| value.to_string());
    let steps = steps.iter().map(|step| match *step {
        RegisterOp::Read(key, value) => format!("[\"r\",{key},{}]", json(value)),
        RegisterOp::Write(key, value) => format!("[\"w\",{key},{}]", json(value)),
        RegisterOp::Other(key) => format!("[..,{key},..]"),
    });
    format!("[{}]", steps.collect::<Vec<_>>().join(","))
}

#[cfg(test)]
mod tests;
