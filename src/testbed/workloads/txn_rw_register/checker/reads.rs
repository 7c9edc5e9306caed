//! Per-read checks: each read must return a committed value, and agree with its own transaction.

use std::collections::{BTreeMap, BTreeSet};

use crate::workloads::AnomalyKind;

use super::{HistoryAnalysis, RegisterOp, Value, format_value};

/// A read step in a reply.
#[derive(Clone, Copy)]
struct Read {
    /// The number of its transaction.
    reader: usize,
    key: i64,
    value: Value,
}

impl HistoryAnalysis<'_> {
    /// Checks every read of every acknowledged transaction, and reports non-integer values.
    pub(super) fn check_reads(&mut self) {
        for (reader, txn) in self.txns.iter().enumerate() {
            if !txn.is_acknowledged() {
                continue;
            }

            // The step that determines each key's value so far: the transaction's last write to
            // it, or else its first read.
            let mut known: BTreeMap<i64, RegisterOp> = BTreeMap::new();
            for &step in &txn.steps {
                match step {
                    RegisterOp::Write(key, _) => {
                        known.insert(key, step);
                    }
                    RegisterOp::Read(key, value) => {
                        self.check_read(Read { reader, key, value }, known.get(&key).copied());
                        known.entry(key).or_insert(step);
                    }
                }
            }
        }
    }

    /// Checks one read. `known` is the transaction's earlier step that determines the key's value.
    fn check_read(&mut self, read: Read, known: Option<RegisterOp>) {
        if let Some(value) = read.value.filter(|it| !it.is_integer()) {
            self.problems.add_plainly_wrong(format!(
                "{} read {value} from key {}, but clients write only 64-bit integers",
                self.name_txn(read.reader),
                read.key
            ));
        }

        // The value is the transaction's own, or was checked when it was first read.
        if known.is_some_and(|known| known.value() == read.value) {
            return;
        }

        if self.is_read_committed {
            self.check_dirty_read(read);
        }

        // The remaining rules are stricter than Maelstrom's.
        match known {
            Some(known) => self.report_changed_value(read, known),
            None => self.check_future_read(read),
        }
    }

    /// Reports a read of a value that another transaction never committed: an aborted read (G1a) if
    /// the writer failed, or an intermediate read (G1b) if it overwrote the value itself.
    fn check_dirty_read(&mut self, Read { reader, key, value }: Read) {
        let Some(value) = value else { return };
        let Some(&writer) = self.writers.get(&(key, value)) else {
            return;
        };
        if writer == reader {
            return;
        }

        let last_write = self.writes[writer].get(&key).copied();
        let (kind, fate) = if let Some(code) = self.txns[writer].rejection() {
            let fate = format!("wrote, although T{writer} failed with definite error {code} (G1a)");
            (AnomalyKind::AbortedRead, fate)
        } else if last_write != Some(value) {
            let last_write = format_value(last_write);
            let fate = format!("overwrote with {last_write} before it finished (G1b)");
            (AnomalyKind::IntermediateRead, fate)
        } else {
            return;
        };

        let txn = self.name_txn(reader);
        let text = format!("{txn} read {value} from key {key}, which T{writer} {fate}");
        self.add_contradiction(kind, &[reader, writer], text);
    }

    /// Reports a read that differs from what its own transaction wrote or read before.
    fn report_changed_value(&mut self, Read { reader, key, value }: Read, known: RegisterOp) {
        let txn = self.name_txn(reader);
        let (before, returned) = (format_value(known.value()), format_value(value));
        match known {
            RegisterOp::Write(..) => self.problems.add_stricter(format!(
                "{txn} wrote {before} to key {key} and then read {returned} from it"
            )),
            RegisterOp::Read(..) if self.is_read_committed => self.problems.add_stricter(format!(
                "{txn} read key {key} twice with no write in between, but got {before} and then \
                 {returned}"
            )),
            // Under read uncommitted, we do not require two reads to agree.
            RegisterOp::Read(..) => {}
        }
    }

    /// Reports an external read of a value that the reader only writes later.
    fn check_future_read(&mut self, Read { reader, key, value }: Read) {
        if let Some(value) = value
            && self.writers.get(&(key, value)) == Some(&reader)
        {
            self.problems.add_stricter(format!(
                "{} read {value} from key {key}, which it wrote only later",
                self.name_txn(reader)
            ));
        }
    }

    /// Names an acknowledged transaction, as in "T4 at n2".
    fn name_txn(&self, number: usize) -> String {
        format!("T{number} at {}", self.txns[number].replying_node())
    }

    /// Reports a write that was read and appears in two replies, which crashes Elle. No two
    /// requests contain the same write, so one of the replies must be wrong.
    pub(super) fn check_writes_in_two_replies(&mut self) {
        let read_versions: BTreeSet<(i64, Value)> = self
            .reads
            .iter()
            .flatten()
            .map(|(&key, &value)| (key, value))
            .collect();

        for ((key, value), writers) in self.acknowledged_writers() {
            if let [one, other, ..] = writers[..]
                && read_versions.contains(&(key, value))
            {
                let text = format!(
                    "the replies to T{one} and T{other} both contain a write of {} to key {key}, \
                     and a read returned that value",
                    format_value(value)
                );
                self.add_contradiction(AnomalyKind::WriteInTwoReplies, &[one, other], text);
            }
        }
    }

    /// Maps each (key, value) to the transactions whose replies contain it as an external write.
    fn acknowledged_writers(&self) -> BTreeMap<(i64, Value), Vec<usize>> {
        let mut writers: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for (number, txn) in self.txns.iter().enumerate() {
            if !txn.is_acknowledged() {
                continue;
            }
            for write in txn.written() {
                writers.entry(write).or_default().push(number);
            }
        }
        writers
    }
}
