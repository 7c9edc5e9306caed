//! The cycles that read uncommitted and read committed forbid: dirty writes (G0) and circular
//! information flow (G1c).
//!
//! The final reads add dependencies that Maelstrom does not know about. A cycle that uses one
//! breaks only our own rule.

use std::collections::{BTreeMap, BTreeSet};

use super::HistoryAnalysis;
use crate::workloads::transactions::graph;
use crate::workloads::transactions::models::{Cycle, Order};
use crate::workloads::{AnomalyKind, Rule};

/// Why one transaction depends on another. The first field is the key.
#[derive(Clone, Copy, Debug)]
enum Reason {
    /// The transaction read this value.
    Read(i64, i64),
    /// The transaction read the first value and overwrote it with the second.
    Overwrote(i64, i64, i64),
    /// The earlier transaction wrote the first value, but the final reads returned the second.
    Final(i64, i64, i64),
}

/// Dependencies, keyed by (earlier, later) transaction.
type Edges = BTreeMap<(usize, usize), Reason>;

impl HistoryAnalysis<'_> {
    /// The ww and wr dependencies. `with_final` adds the ww edges inferred from the final reads.
    fn edges(&self, with_final: bool) -> [Edges; 2] {
        let [mut ww, mut wr] = [Edges::new(), Edges::new()];
        for (number, reads) in self.reads.iter().enumerate() {
            for (&key, value) in reads {
                if let Some(value) = *value
                    && let Some(from) = self.version(key, value)
                    && from != number
                {
                    wr.entry((from, number)).or_insert(Reason::Read(key, value));
                    if let Some(&next) = self.writes[number].get(&key) {
                        let reason = Reason::Overwrote(key, value, next);
                        ww.entry((from, number)).or_insert(reason);
                    }
                }
            }
        }
        for (number, writes) in self.writes.iter().enumerate() {
            let is_included = with_final && self.committed[number];
            for (&key, &value) in writes.iter().filter(|_| is_included) {
                let Some(last) = self.last.get(&key).copied().flatten() else {
                    continue;
                };
                if let Some(to) = self.version(key, last).filter(|&to| to != number) {
                    let reason = Reason::Final(key, value, last);
                    ww.entry((number, to)).or_insert(reason);
                }
            }
        }
        [ww, wr]
    }

    /// Reports the cycles that Maelstrom would find, then any that depend on the final reads.
    /// Returns `true` if Maelstrom would find one.
    pub(super) fn check_cycles(&mut self) -> bool {
        let mut reported = BTreeSet::new();
        let mut has_cycles = false;
        for with_final in [false, true] {
            let [ww, wr] = self.edges(with_final);
            let both: Edges = wr.into_iter().chain(ww.clone()).collect();
            self.check_cycles_of(Cycle::DirtyWrite, &ww, with_final, &mut reported);
            if self.is_read_committed {
                self.check_cycles_of(Cycle::CircularFlow, &both, with_final, &mut reported);
                if !with_final {
                    self.check_early_reads(&both, &mut reported);
                }
            }
            has_cycles |= !with_final && !reported.is_empty();
        }
        has_cycles
    }

    /// Reports the cycles in `edges`. A ww cycle is also a ww/wr cycle, so cycles through already
    /// `reported` transactions are skipped.
    fn check_cycles_of(
        &mut self,
        cycle: Cycle,
        edges: &Edges,
        is_stricter: bool,
        reported: &mut BTreeSet<usize>,
    ) {
        let kind = AnomalyKind::Cycle(cycle, Order::Any);
        let successors = successors(self.txns.len(), edges.keys().copied());
        for component in graph::components(&successors) {
            if component.iter().any(|number| reported.contains(number)) {
                continue;
            }
            let cycle = graph::cycle(&successors, &component);
            let steps: Vec<_> = cycle
                .iter()
                .zip(cycle.iter().cycle().skip(1))
                .map(|(&from, &to)| edges[&(from, to)].describe(from, to))
                .collect();
            let problem = format!("{}: {}", kind.label(), steps.join("; "));
            if is_stricter {
                self.problems.add_anomaly(Rule::Stricter, kind, problem);
            } else {
                self.add_contradiction(kind, &cycle, problem);
            }
            reported.extend(component);
        }
    }

    /// Reports transactions that read a value before writing it, and so depend on themselves. Elle
    /// classifies this as circular information flow only if the transaction is also part of a
    /// larger cycle, which may include *rw* edges.
    fn check_early_reads(&mut self, dependencies: &Edges, reported: &mut BTreeSet<usize>) {
        let early: Vec<_> = self
            .reads
            .iter()
            .zip(&self.writes)
            .enumerate()
            .filter_map(|(number, (reads, writes))| {
                let (&key, &value) = writes
                    .iter()
                    .find(|&(key, &value)| reads.get(key) == Some(&Some(value)))?;
                Some((number, key, value))
            })
            .collect();
        if early.is_empty() {
            return;
        }

        let on_cycles = self.txns_on_cycles(dependencies);
        for (number, key, value) in early {
            if !on_cycles.contains(&number) || reported.contains(&number) {
                continue;
            }

            reported.insert(number);
            let kind = AnomalyKind::Cycle(Cycle::CircularFlow, Order::Any);
            let text = format!(
                "{}: T{number} read {value} from key {key} before it wrote that value",
                kind.label()
            );
            self.add_contradiction(kind, &[number], text);
        }
    }

    /// The transactions that lie on a cycle of `dependencies` and *rw* edges. An rw edge leads from
    /// a version's reader to a transaction that overwrote it.
    fn txns_on_cycles(&self, dependencies: &Edges) -> BTreeSet<usize> {
        let overwriters = self.overwriters(|number| self.txns[number].done().is_some());
        let edges = self
            .reads
            .iter()
            .enumerate()
            .flat_map(|(number, reads)| {
                reads
                    .iter()
                    .filter_map(|(&key, &value)| overwriters.get(&(key, value)))
                    .flatten()
                    .map(move |&to| (number, to))
            })
            .filter(|(from, to)| from != to)
            .chain(dependencies.keys().copied());

        let components = graph::components(&successors(self.txns.len(), edges));
        components.into_iter().flatten().collect()
    }
}

fn successors(count: usize, edges: impl Iterator<Item = (usize, usize)>) -> Vec<Vec<usize>> {
    let mut successors = vec![Vec::new(); count];
    for (from, to) in edges {
        successors[from].push(to);
    }
    successors
}

impl Reason {
    fn describe(self, from: usize, to: usize) -> String {
        match self {
            Reason::Read(key, value) => {
                format!("T{from} wrote {value} to key {key}, which T{to} read")
            }
            Reason::Overwrote(key, value, next) => {
                format!(
                    "T{from} wrote {value} to key {key}, which T{to} read and overwrote with {next}"
                )
            }
            Reason::Final(key, value, last) => {
                format!(
                    "T{from} wrote {value} to key {key}, but the final reads returned T{to}'s \
                     {last}"
                )
            }
        }
    }
}
