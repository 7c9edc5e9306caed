//! The cycles that read uncommitted and read committed forbid: dirty writes (G0) and circular
//! information flow (G1c).
//!
//! The final reads add dependencies that Maelstrom does not know about. A cycle that uses one
//! breaks only our own rule.

use std::collections::{BTreeMap, BTreeSet};

use super::{Datum, HistoryAnalysis, Txn};
use crate::workloads::transactions::graph;
use crate::workloads::transactions::models::{Cycle, Order};
use crate::workloads::{AnomalyKind, Rule};

/// Why a transaction depends on an earlier one, which wrote `value` to `key`.
#[derive(Clone, Copy, Debug)]
enum Reason {
    /// It read the value.
    Read { key: i64, value: Datum },
    /// It read the value and overwrote it with `next`.
    Overwrote { key: i64, value: Datum, next: Datum },
    /// It wrote `newest`, which the final reads returned.
    Final {
        key: i64,
        value: Datum,
        newest: Datum,
    },
}

/// Dependencies, keyed by (earlier, later) transaction.
type Edges = BTreeMap<(usize, usize), Reason>;

#[derive(Default)]
struct Dependencies {
    /// The later transaction overwrote a version of the earlier one (ww).
    write_write: Edges,
    /// The later transaction read a version of the earlier one (wr).
    write_read: Edges,
}

/// What a search for cycles knows about the order of versions.
#[derive(Clone, Copy, PartialEq, Eq)]
enum VersionOrder {
    /// Only what Maelstrom knows.
    Maelstrom,
    /// Also that the final reads returned the newest version.
    WithFinalReads,
}

impl HistoryAnalysis<'_> {
    /// Reports the cycles that Maelstrom would find, then any that depend on the final reads.
    /// Returns `true` if Maelstrom would find one.
    pub(super) fn check_cycles(&mut self) -> bool {
        let mut reported = BTreeSet::new();
        self.check_cycles_under(VersionOrder::Maelstrom, &mut reported);
        let has_maelstrom_cycle = !reported.is_empty();
        self.check_cycles_under(VersionOrder::WithFinalReads, &mut reported);
        has_maelstrom_cycle
    }

    /// Reports the cycles that follow from `order`, and adds their transactions to `reported`.
    fn check_cycles_under(&mut self, order: VersionOrder, reported: &mut BTreeSet<usize>) {
        let Dependencies {
            mut write_write,
            write_read,
        } = self.read_dependencies();
        if order == VersionOrder::WithFinalReads {
            self.add_final_dependencies(&mut write_write);
        }

        // Dirty write (G0): for example, two transactions each overwrite a version of the other.
        self.report_cycles(Cycle::DirtyWrite, &write_write, order, reported);
        if !self.is_read_committed {
            return;
        }

        // Circular information flow (G1c): for example, each reads a version of the other.
        let mut both = write_read;
        both.append(&mut write_write);
        self.report_cycles(Cycle::CircularFlow, &both, order, reported);
        if order == VersionOrder::Maelstrom {
            self.check_early_reads(&both, reported);
        }
    }

    /// The dependencies that reads reveal: a transaction comes after the writer of each version
    /// that it read. If it also wrote the key, then it overwrote that version.
    fn read_dependencies(&self) -> Dependencies {
        let mut found = Dependencies::default();
        for (reader, reads) in self.reads.iter().enumerate() {
            for (&key, &value) in reads {
                if let Some(value) = value
                    && let Some(writer) = self.version_writer(key, value)
                    && writer != reader
                {
                    let reason = Reason::Read { key, value };
                    found.write_read.entry((writer, reader)).or_insert(reason);
                    if let Some(&next) = self.writes[reader].get(&key) {
                        let reason = Reason::Overwrote { key, value, next };
                        found.write_write.entry((writer, reader)).or_insert(reason);
                    }
                }
            }
        }
        found
    }

    /// Orders each committed write before the one that the final reads of its key returned.
    fn add_final_dependencies(&self, write_write: &mut Edges) {
        for (writer, writes) in self.writes.iter().enumerate() {
            if !self.committed[writer] {
                continue;
            }
            for (&key, &value) in writes {
                if let Some(&Some(newest)) = self.newest.get(&key)
                    && let Some(last_writer) = self.version_writer(key, newest)
                    && last_writer != writer
                {
                    let reason = Reason::Final { key, value, newest };
                    write_write.entry((writer, last_writer)).or_insert(reason);
                }
            }
        }
    }

    /// Reports one cycle for each strongly connected component of `edges`. A ww cycle is also a
    /// ww/wr cycle, so components with an already `reported` transaction are skipped.
    fn report_cycles(
        &mut self,
        cycle_kind: Cycle,
        edges: &Edges,
        order: VersionOrder,
        reported: &mut BTreeSet<usize>,
    ) {
        let kind = AnomalyKind::Cycle(cycle_kind, Order::Any);
        let successors = graph::from_pairs(self.txns.len(), edges.keys().copied());
        for component in graph::components(&successors) {
            if component.iter().any(|number| reported.contains(number)) {
                continue;
            }

            let cycle = graph::cycle(&successors, &component);
            let text = format!("{}: {}", kind.label(), describe_cycle(&cycle, edges));
            match order {
                VersionOrder::Maelstrom => self.add_contradiction(kind, &cycle, text),
                VersionOrder::WithFinalReads => {
                    self.problems.add_anomaly(Rule::Stricter, kind, text);
                }
            }
            reported.extend(component);
        }
    }

    /// Reports transactions that read a value before writing it, and so depend on themselves. Elle
    /// classifies this as circular information flow only if the transaction is also part of a
    /// larger cycle, which may include
    /// [rw edges](crate::workloads::transactions::cycles::Kind::ReadWrite).
    fn check_early_reads(&mut self, dependencies: &Edges, reported: &mut BTreeSet<usize>) {
        let early_reads: Vec<EarlyRead> = (0..self.txns.len())
            .filter_map(|number| self.find_early_read(number))
            .collect();
        if early_reads.is_empty() {
            return;
        }

        let on_cycles = self.txns_on_cycles(dependencies);
        for EarlyRead { number, key, value } in early_reads {
            if !on_cycles.contains(&number) || !reported.insert(number) {
                continue;
            }

            let kind = AnomalyKind::Cycle(Cycle::CircularFlow, Order::Any);
            let text = format!(
                "{}: T{number} read {value} from key {key} before it wrote that value",
                kind.label()
            );
            self.add_contradiction(kind, &[number], text);
        }
    }

    /// Finds an external read of a transaction that returned its own external write.
    fn find_early_read(&self, number: usize) -> Option<EarlyRead> {
        let reads = &self.reads[number];
        self.writes[number]
            .iter()
            .find(|&(key, &written)| reads.get(key) == Some(&Some(written)))
            .map(|(&key, &value)| EarlyRead { number, key, value })
    }

    /// The transactions that lie on a cycle of `dependencies` and rw edges.
    fn txns_on_cycles(&self, dependencies: &Edges) -> BTreeSet<usize> {
        let overwriters = self.overwriters(Txn::is_acknowledged);
        let mut successors = graph::from_pairs(self.txns.len(), dependencies.keys().copied());
        for (reader, reads) in self.reads.iter().enumerate() {
            for (&key, &value) in reads {
                let later = overwriters.get(&(key, value)).into_iter().flatten();
                successors[reader].extend(later.filter(|&&overwriter| overwriter != reader));
            }
        }

        let components = graph::components(&successors);
        components.into_iter().flatten().collect()
    }
}

/// Transaction `number` read `value` from `key`, and only then wrote it.
struct EarlyRead {
    number: usize,
    key: i64,
    value: Datum,
}

/// Explains each edge of a cycle, as in "T0 wrote 1 to key 0, which T1 read; T1 wrote 1 to key 1,
/// which T0 read".
fn describe_cycle(cycle: &[usize], edges: &Edges) -> String {
    let mut steps = Vec::new();
    for (position, &from) in cycle.iter().enumerate() {
        let to = cycle[(position + 1) % cycle.len()];
        steps.push(edges[&(from, to)].describe(from, to));
    }
    steps.join("; ")
}

impl Reason {
    fn describe(self, from: usize, to: usize) -> String {
        match self {
            Reason::Read { key, value } => {
                format!("T{from} wrote {value} to key {key}, which T{to} read")
            }
            Reason::Overwrote { key, value, next } => {
                format!(
                    "T{from} wrote {value} to key {key}, which T{to} read and overwrote with {next}"
                )
            }
            Reason::Final { key, value, newest } => {
                format!(
                    "T{from} wrote {value} to key {key}, but the final reads returned T{to}'s \
                     {newest}"
                )
            }
        }
    }
}
