//! The clients of both workloads with transactions. Each step of a transaction reads or writes a
//! key, and no value is written to the same key twice.

use std::fmt::Debug;

use hubcast::json::{Json, Object};

use super::anomalies::contradict;
use super::{Consistency, steps};
use crate::workloads::keys::Pool;
use crate::workloads::{
    AnomalyKind, Draws, Load, Mark, Operation, Problems, Verdict, count, elements,
};
use crate::world::rng::Rng;

/// The checker of one workload. Its methods take the operations in the order in which they happen.
/// Transactions are numbered from 0.
pub trait Checker: Debug {
    /// One step of a transaction.
    type Step;
    /// The name of a step that writes.
    const WRITE: &'static str;
    /// The most keys in one final read.
    const MAX_FINAL_KEYS: usize;
    /// The most steps in a reply that `messages.jsonl` keeps. It only counts those of a longer one.
    const MAX_RECORDED: usize;

    /// A checker for these models, with an empty history.
    fn new(models: Consistency) -> Self;

    /// Reads a step; `None` if it is malformed. Maelstrom accepts any JSON as its value.
    fn decode_step(kind: &str, key: i64, value: &Json<'_>) -> Option<Self::Step>;

    /// Adds a client's next transaction, and returns its number.
    fn begin_txn(&mut self, client: usize, steps: Vec<Self::Step>) -> usize;

    /// A client sends transaction `number`.
    fn handle_begin(&mut self, number: usize, at: Mark);

    /// The next reply has a key that is not an integer. The steps with such keys are left out.
    fn handle_other_key(&mut self);

    /// A node has acknowledged the transaction whose number is the operation's `id`.
    fn handle_ok(&mut self, operation: &Operation, steps: Vec<Self::Step>);

    /// Transaction `number` has failed with a definite error.
    fn handle_refusal(&mut self, number: usize, code: i64);

    /// The verdict on all transactions so far.
    fn verdict(&self) -> Verdict;
}

/// The clients, and their checker.
#[derive(Debug)]
pub struct Transactions<C> {
    pool: Pool,
    max_steps: u64,
    checker: C,
    problems: Problems,
}

impl<C: Checker> Transactions<C> {
    /// Clients whose transactions must follow these consistency models.
    pub fn new(consistency: Consistency, draws: Draws) -> Self {
        Transactions {
            pool: Pool::new(draws),
            max_steps: draws.max_steps,
            checker: C::new(consistency),
            problems: Problems::default(),
        }
    }

    /// Begins a transaction whose steps have these keys, each with the value to write, if any.
    ///
    /// Maelstrom's client has no idempotent operation here, so without a reply the outcome is
    /// unknown even if the transaction only reads.
    pub fn begin(&mut self, client: usize, drawn: Vec<(i64, Option<i64>)>) -> Operation {
        let encoded = drawn.into_iter().map(|(key, value)| match value {
            Some(value) => (C::WRITE, key, Json::Int(value)),
            None => ("r", key, Json::Null),
        });
        let decoded = encoded
            .clone()
            .filter_map(|(kind, key, value)| C::decode_step(kind, key, &value));
        let number = self.checker.begin_txn(client, decoded.collect());
        let name = Json::String(format!("T{number}").into());
        let txn = steps::encode(encoded);
        Operation {
            id: number as i64,
            fields: vec![("txn", txn.clone())],
            recorded: Some(vec![("name", name), ("txn", txn)]),
            ..Operation::default()
        }
    }
}

impl<C: Checker> Load for Transactions<C> {
    fn kinds(&self) -> &'static [&'static str] {
        &["txn"]
    }

    fn has_final_phase(&self) -> bool {
        false
    }

    fn has_reusable_clients(&self) -> bool {
        true
    }

    fn next_operation(&mut self, client: usize, rng: &mut Rng) -> Operation {
        let drawn = self.pool.draw_txn(self.max_steps, rng);
        self.begin(client, drawn)
    }

    fn replay(&mut self, client: usize, _kind: usize, request: &Json<'_>) -> Option<Operation> {
        let drawn = steps::decode(request, |_, key, value| Some((key, value.as_int())));
        Some(self.begin(client, drawn.ok()?.steps))
    }

    /// Reads of all keys. Only the testbed's own rules need them.
    fn final_operation(&mut self, client: usize, count: usize) -> Option<Operation> {
        let reads: Vec<_> = (0..self.pool.count())
            .skip(count.saturating_mul(C::MAX_FINAL_KEYS))
            .take(C::MAX_FINAL_KEYS)
            .map(|key| (key, None))
            .collect();
        (!reads.is_empty()).then(|| self.begin(client, reads))
    }

    fn handle_begin(&mut self, operation: &Operation) {
        self.checker
            .handle_begin(operation.id as usize, operation.begun);
    }

    fn answer_fields(&self, _kind: usize) -> &'static [&'static str] {
        &["txn"]
    }

    fn handle_ok(&mut self, operation: &Operation, body: &Json<'_>) -> Result<(), String> {
        let decoded = steps::decode(body, C::decode_step)?;
        if let Some(key) = decoded.other_key {
            let (node, number) = (&operation.node, operation.id as usize);
            let text = format!(
                "{node} replied to T{number} with the key {key}, but all keys in requests are \
                 integers"
            );
            let id = |_| operation.operation_id();
            self.problems
                .add_about(contradict(AnomalyKind::UnknownKey, &[number], id, text));
            self.checker.handle_other_key();
        }
        self.checker.handle_ok(operation, decoded.steps);
        Ok(())
    }

    fn handle_refusal(&mut self, operation: &Operation, code: i64) {
        self.checker.handle_refusal(operation.id as usize, code);
    }

    fn write_answer(&self, body: &Json<'_>, line: &mut Object<'_>) {
        if let Some(steps) = body.get("txn") {
            line.value("shown", steps);
        }
    }

    fn shorten(&self, body: &Json<'_>) -> Option<Json<'static>> {
        let steps = elements(body.get("txn")?)?.len();
        (steps > C::MAX_RECORDED).then(|| count("txn_ok", steps))
    }

    fn verdict(&self) -> Verdict {
        let mut verdict = self.checker.verdict();
        verdict.problems.append(&self.problems);
        verdict
    }
}
