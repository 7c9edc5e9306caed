//! The rules for consistency models stronger than read committed.
//!
//! These models also forbid cycles in which one transaction overwrites a version read by another.
//! Like Maelstrom, the checker knows only part of the version order, so a run that passes may still
//! have violated the model. `txn-list-append` catches more violations.

use std::collections::BTreeMap;

use super::{HistoryAnalysis, RegisterOp, TxnState, format_steps, format_value};
use crate::workloads::AnomalyKind;
use crate::workloads::transactions::anomalies::Anomalies;
use crate::workloads::transactions::cycles::{Dependencies, Describe, Kind, Span};
use crate::workloads::transactions::models::{Cycle, Order};

/// Why one transaction depends on another, with the key and the first transaction's value.
#[derive(Clone, Copy, Debug)]
pub enum Reason {
    /// The first transaction wrote this value, and the second one read it.
    Read(i64, i64),
    /// The first transaction wrote this value, and the second one read and overwrote it.
    Overwrote(i64, i64),
    /// Both transactions read this value, and the second one overwrote it. If the key was empty,
    /// the second transaction need not have read it, because an empty key is older than every
    /// value.
    ReadBefore(i64, Option<i64>),
}

impl HistoryAnalysis<'_> {
    /// Whether the models impose a time order on any of the transactions.
    pub(super) fn has_order(&self) -> bool {
        let order = self.model.order();
        order > Order::Any && !self.time_order().is_empty(order)
    }

    /// Reports the anomalies that only the stronger models forbid. Returns `false` if there may be
    /// more.
    pub(super) fn check_strong_models(&mut self) -> bool {
        let models = self.model;
        let mut anomalies = Anomalies::default();
        if models.forbids_internal_changes() {
            self.check_own_steps(&mut anomalies);
        }
        if models.forbids_lost_updates() {
            self.check_updates(&mut anomalies);
        }
        let forbids_cycles =
            models.forbids(Cycle::ReadSkew, Order::Any) || models.order() > Order::Any;
        let is_complete = !forbids_cycles
            || self
                .dependencies()
                .report_cycles(models, &mut anomalies, self);
        anomalies.report(&mut self.problems, |number| self.txns[number].id);
        is_complete
    }

    /// Whether Maelstrom would count the transaction: it was acknowledged, and is not a final read.
    fn is_counted(&self, number: usize) -> bool {
        self.txns[number].done().is_some_and(|done| !done.is_final)
    }

    /// The dependencies implied by timing alone.
    fn time_order(&self) -> Dependencies<Reason> {
        let spans = self.txns.iter().map(|txn| {
            let ended = match &txn.outcome {
                TxnState::Open => None,
                TxnState::Done(reply) if !reply.is_final => Some(reply.ended),
                _ => return None,
            };
            let client = txn.id.client;
            Some(Span { client, ended })
        });
        Dependencies::new(&spans.collect::<Vec<_>>())
    }

    /// All dependencies between the counted transactions.
    fn dependencies(&self) -> Dependencies<Reason> {
        let mut dependencies = self.time_order();
        let overwriters = self.overwriters(|number| self.is_counted(number));
        for number in (0..self.txns.len()).filter(|&number| self.is_counted(number)) {
            for (&key, &value) in &self.reads[number] {
                for &next in overwriters.get(&(key, value)).into_iter().flatten() {
                    let reason = Reason::ReadBefore(key, value);
                    dependencies.add(number, next, Kind::ReadWrite, reason);
                }
                let Some(value) = value else { continue };
                let writer = self.version(key, value);
                let Some(writer) = writer.filter(|&writer| self.is_counted(writer)) else {
                    continue;
                };
                dependencies.add(writer, number, Kind::WriteRead, Reason::Read(key, value));
                if self.writes[number].contains_key(&key) {
                    let reason = Reason::Overwrote(key, value);
                    dependencies.add(writer, number, Kind::WriteWrite, reason);
                }
            }
        }
        dependencies
    }

    fn check_own_steps(&self, anomalies: &mut Anomalies) {
        for (number, txn) in self.txns.iter().enumerate() {
            if !self.is_counted(number) {
                continue;
            }
            let mut known: BTreeMap<i64, Option<i64>> = BTreeMap::new();
            for step in &txn.steps {
                let (RegisterOp::Read(key, value) | RegisterOp::Write(key, value)) = *step else {
                    continue;
                };
                let before = known.insert(key, value).flatten();
                let is_read = matches!(step, RegisterOp::Read(..));
                if is_read && before.is_some() && before != value {
                    let text = format!(
                        "T{number} read {} from key {key}, but its own earlier steps require {}",
                        format_value(value),
                        format_value(before)
                    );
                    anomalies.add(AnomalyKind::Internal, &[number], text);
                }
            }
        }
    }

    /// Reports lost updates: versions that two transactions both read and overwrote.
    fn check_updates(&self, anomalies: &mut Anomalies) {
        let mut first: BTreeMap<(i64, Option<i64>), usize> = BTreeMap::new();
        for (number, reads) in self.reads.iter().enumerate() {
            if !self.is_counted(number) {
                continue;
            }
            for (&key, &value) in reads {
                if !self.writes[number].contains_key(&key) {
                    continue;
                }
                let other = *first.entry((key, value)).or_insert(number);
                if other != number {
                    let text = format!(
                        "T{other} and T{number} both read {} from key {key} and overwrote it",
                        format_value(value)
                    );
                    anomalies.add(AnomalyKind::LostUpdate, &[other, number], text);
                }
            }
        }
    }
}

impl Describe<Reason> for HistoryAnalysis<'_> {
    fn dependency(&self, from: usize, to: usize, reason: Reason) -> String {
        match reason {
            Reason::Read(key, value) => format!("T{to} read T{from}'s {value} from key {key}"),
            Reason::Overwrote(key, value) => {
                format!("T{to} read and overwrote T{from}'s {value} in key {key}")
            }
            Reason::ReadBefore(key, None) => {
                format!("T{from} read nothing from key {key}, to which T{to} wrote")
            }
            Reason::ReadBefore(key, Some(value)) => {
                format!("T{from} read {value} from key {key}, which T{to} overwrote")
            }
        }
    }

    fn txn(&self, number: usize) -> String {
        let txn = &self.txns[number];
        let node = txn
            .done()
            .map_or("a node that never replied", |done| &done.node);
        format!("{} at {node}", format_steps(&txn.steps))
    }
}
