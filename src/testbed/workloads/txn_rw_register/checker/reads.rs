//! The rules for single reads: each one shows a value that was written and committed, and the final
//! reads of all nodes agree.

use crate::workloads::AnomalyKind;
use std::collections::{BTreeMap, BTreeSet};

use super::{HistoryAnalysis, Outcome, Reply, Step, spell};

impl HistoryAnalysis<'_> {
    /// Reports reads that do not fit the steps of their own transaction, or that show a value which
    /// they must not show.
    pub(super) fn check_reads(&mut self) {
        for (number, txn) in self.txns.iter().enumerate() {
            let Some(Reply { node, .. }) = txn.done() else {
                continue;
            };
            // The value of each key for this transaction, and whether the transaction wrote it.
            let mut known: BTreeMap<i64, (Option<i64>, bool)> = BTreeMap::new();
            for step in &txn.steps {
                let (key, value) = match *step {
                    Step::Write(key, value) => {
                        known.insert(key, (value, true));
                        continue;
                    }
                    Step::Other(key) => {
                        self.problems.add_stricter(format!(
                            "T{number} at {node} has a value for key {key} that is not an integer"
                        ));
                        continue;
                    }
                    Step::Read(key, value) => (key, value),
                };
                let before = known.get(&key).copied();
                known.entry(key).or_insert((value, false));
                if before.is_some_and(|(before, _)| before == value) {
                    continue;
                }
                let anomaly = value.and_then(|value| self.anomaly(number, key, value));
                if let Some((kind, writer, text)) = anomaly {
                    let text = format!("T{number} at {node} {text}");
                    self.add_contradiction(kind, &[number, writer], text);
                }
                let (txn, shown) = (format!("T{number} at {node}"), spell(value));
                let writer = value.map(|value| self.writer.get(&(key, value)));
                match (before, writer) {
                    (Some((before, true)), _) => self.problems.add_stricter(format!(
                        "{txn} wrote {} to key {key} and then read {shown} from it",
                        spell(before)
                    )),
                    (Some((before, false)), _) if self.is_read_committed => {
                        self.problems.add_stricter(format!(
                            "{txn} read key {key} twice with no write in between, but got {} and \
                             then {shown}",
                            spell(before)
                        ));
                    }
                    (None, Some(None)) => self.problems.add_stricter(format!(
                        "{txn} read {shown} from key {key}, which no transaction wrote"
                    )),
                    (None, Some(Some(&writer))) if writer == number => {
                        self.problems.add_stricter(format!(
                            "{txn} read {shown} from key {key}, which it wrote only later"
                        ));
                    }
                    _ => {}
                }
            }
        }
    }

    /// The anomaly of a read of this value by Maelstrom's rules, if there is one: its kind, the
    /// transaction that wrote the value, and the reason.
    fn anomaly(&self, reader: usize, key: i64, value: i64) -> Option<(AnomalyKind, usize, String)> {
        let writer = *self.writer.get(&(key, value))?;
        if !self.is_read_committed || writer == reader {
            return None;
        }
        let read = format!("read {value} from key {key}, which T{writer}");
        if let Outcome::Refused(code) = self.txns[writer].outcome {
            let text =
                format!("{read} wrote, although T{writer} failed with definite error {code} (G1a)");
            return Some((AnomalyKind::AbortedRead, writer, text));
        }
        let last = self.writes[writer].get(&key).copied();
        (last != Some(value)).then(|| {
            let last = spell(last);
            let text = format!("{read} overwrote with {last} before it finished (G1b)");
            (AnomalyKind::IntermediateRead, writer, text)
        })
    }

    /// Reports final reads that differ, and writes that the final reads show to be lost.
    pub(super) fn check_final_reads(&mut self) {
        let mut first: BTreeMap<i64, (&str, Option<i64>)> = BTreeMap::new();
        let mut disagree = BTreeSet::new();
        for (txn, reads) in self.txns.iter().zip(&self.reads) {
            let Some(Reply {
                node,
                is_final: true,
                ..
            }) = txn.done()
            else {
                continue;
            };
            for (&key, &value) in reads {
                let (other, shows) = *first.entry(key).or_insert((node, value));
                if shows != value {
                    disagree.insert(key);
                    self.final_problems.add_stricter(format!(
                        "final reads of key {key} differ: {other} returned {}, {node} returned {}",
                        spell(shows),
                        spell(value)
                    ));
                }
            }
        }
        first.retain(|key, _| !disagree.contains(key));
        self.last = first
            .iter()
            .map(|(&key, &(_, value))| (key, value))
            .collect();
        for (number, writes) in self.writes.iter().enumerate() {
            for (&key, &value) in writes.iter().filter(|_| self.committed[number]) {
                let Some(last) = first.get(&key).map(|(_, last)| *last) else {
                    continue;
                };
                match last {
                    None => self.final_problems.add_stricter(format!(
                        "the final reads of key {key} returned nothing, but T{number} wrote \
                         {value} to it"
                    )),
                    Some(last)
                        if last != value && self.version_before(key, value) == Some(Some(last)) =>
                    {
                        self.final_problems.add_stricter(format!(
                            "the final reads of key {key} returned {last}, but T{number} had \
                             overwritten it with {value}"
                        ));
                    }
                    Some(_) => continue,
                }
                // The version in the final reads is not the newest one.
                self.last.remove(&key);
            }
        }
    }

    /// Reports a write that is in the answers to two transactions, if a read shows its value. Elle
    /// ends with an error then. No two requests have the same write, so one of the answers is
    /// wrong.
    pub(super) fn check_writers(&mut self) {
        let mut writers: BTreeMap<(i64, Option<i64>), Vec<usize>> = BTreeMap::new();
        for (number, txn) in self.txns.iter().enumerate() {
            for write in txn.done().map(|_| txn.written()).into_iter().flatten() {
                writers.entry(write).or_default().push(number);
            }
        }
        let reads = self.reads.iter().flatten();
        let shown: BTreeSet<_> = reads.map(|(&key, &value)| (key, value)).collect();
        for ((key, value), writers) in writers {
            if let [one, other, ..] = writers[..]
                && shown.contains(&(key, value))
            {
                let text = format!(
                    "the replies to T{one} and T{other} both contain a write of {} to key {key}, \
                     and a read returned that value",
                    spell(value)
                );
                self.add_contradiction(AnomalyKind::WriteInTwoReplies, &[one, other], text);
            }
        }
    }
}
