//! Per-read checks: each read must return a committed value, and all nodes' final reads must agree.

use std::collections::{BTreeMap, BTreeSet};

use crate::workloads::{AnomalyKind, FindingKind, Rule};

use super::{HistoryAnalysis, RegisterOp, Reply, TxnState, format_value};

/// A key's value as a transaction's earlier steps have shown it.
#[derive(Clone, Copy)]
enum Known {
    /// Its last write.
    Written(Option<i64>),
    /// Its first read, if it has not written the key.
    Read(Option<i64>),
}

impl<'a> HistoryAnalysis<'a> {
    /// Reports reads that contradict their own transaction's steps, or return a forbidden value.
    pub(super) fn check_reads(&mut self) {
        for (number, txn) in self.txns.iter().enumerate() {
            let Some(Reply { node, .. }) = txn.done() else {
                continue;
            };

            let mut known: BTreeMap<i64, Known> = BTreeMap::new();
            for step in &txn.steps {
                match *step {
                    RegisterOp::Write(key, value) => {
                        known.insert(key, Known::Written(value));
                    }
                    RegisterOp::Read(key, value) => {
                        let before = known.get(&key).copied();
                        known.entry(key).or_insert(Known::Read(value));
                        self.check_read(number, node, key, value, before);
                    }
                    RegisterOp::Other(key) => {
                        self.problems.add_stricter(format!(
                            "T{number} at {node} has a value for key {key} that is not an integer"
                        ));
                    }
                }
            }
        }
    }

    /// Checks one read by transaction `number`. `before` is what it already knew about the key.
    fn check_read(
        &mut self,
        number: usize,
        node: &str,
        key: i64,
        value: Option<i64>,
        before: Option<Known>,
    ) {
        if let Some(Known::Written(known) | Known::Read(known)) = before
            && known == value
        {
            return;
        }

        let txn = format!("T{number} at {node}");
        let anomaly = value.and_then(|value| self.anomaly(number, key, value));
        if let Some((kind, writer, text)) = anomaly {
            self.add_contradiction(kind, &[number, writer], format!("{txn} {text}"));
        }

        // The remaining rules are stricter than Maelstrom's.
        let returned = format_value(value);
        let writer = value.map(|value| self.writer.get(&(key, value)));
        match (before, writer) {
            (Some(Known::Written(before)), _) => self.problems.add_stricter(format!(
                "{txn} wrote {} to key {key} and then read {returned} from it",
                format_value(before)
            )),
            (Some(Known::Read(before)), _) if self.is_read_committed => {
                self.problems.add_stricter(format!(
                    "{txn} read key {key} twice with no write in between, but got {} and then \
                     {returned}",
                    format_value(before)
                ));
            }
            (None, Some(None)) => self.problems.add_stricter(format!(
                "{txn} read {returned} from key {key}, which no transaction wrote"
            )),
            (None, Some(Some(&writer))) if writer == number => {
                self.problems.add_stricter(format!(
                    "{txn} read {returned} from key {key}, which it wrote only later"
                ));
            }
            _ => {}
        }
    }

    /// Checks a read against Maelstrom's rules. Returns the anomaly's kind, the value's writer, and
    /// a description.
    fn anomaly(&self, reader: usize, key: i64, value: i64) -> Option<(AnomalyKind, usize, String)> {
        let writer = *self.writer.get(&(key, value))?;
        if !self.is_read_committed || writer == reader {
            return None;
        }
        let read = format!("read {value} from key {key}, which T{writer}");
        if let TxnState::Rejected(code) = self.txns[writer].outcome {
            let text =
                format!("{read} wrote, although T{writer} failed with definite error {code} (G1a)");
            return Some((AnomalyKind::AbortedRead, writer, text));
        }
        let last = self.writes[writer].get(&key).copied();
        (last != Some(value)).then(|| {
            let last = format_value(last);
            let text = format!("{read} overwrote with {last} before it finished (G1b)");
            (AnomalyKind::IntermediateRead, writer, text)
        })
    }

    /// Reports final reads that disagree, and any lost writes they reveal.
    pub(super) fn check_final_reads(&mut self) {
        let agreed = self.compare_final_reads();
        self.last = agreed
            .iter()
            .map(|(&key, &(_, value))| (key, value))
            .collect();

        for (number, writes) in self.writes.iter().enumerate() {
            if !self.committed[number] {
                continue;
            }
            for (&key, &value) in writes {
                let Some(&(_, last)) = agreed.get(&key) else {
                    continue;
                };
                match last {
                    None => self.final_problems.add_finding(
                        Rule::Stricter,
                        FindingKind::MissingData,
                        format!(
                            "the final reads of key {key} returned nothing, but T{number} wrote \
                         {value} to it"
                        ),
                    ),
                    Some(last)
                        if last != value && self.version_before(key, value) == Some(Some(last)) =>
                    {
                        self.final_problems.add_finding(
                            Rule::Stricter,
                            FindingKind::MissingData,
                            format!(
                                "the final reads of key {key} returned {last}, but T{number} had \
                             overwritten it with {value}"
                            ),
                        );
                    }
                    Some(_) => continue,
                }

                // The final reads did not return the newest version.
                self.last.remove(&key);
            }
        }
    }

    /// Reports final reads that differ from the first one of their key. Returns the keys on which
    /// all agree, each with the first node that read it, and its value.
    fn compare_final_reads(&mut self) -> BTreeMap<i64, (&'a str, Option<i64>)> {
        let mut first: BTreeMap<i64, (&str, Option<i64>)> = BTreeMap::new();
        let mut disputed = BTreeSet::new();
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
                let (other, first_value) = *first.entry(key).or_insert((node, value));
                if first_value != value {
                    disputed.insert(key);
                    self.final_problems.add_finding(Rule::Stricter, FindingKind::MissingData, format!(
                        "final reads of key {key} differ: {other} returned {}, {node} returned {}",
                        format_value(first_value),
                        format_value(value)
                    ));
                }
            }
        }

        first.retain(|key, _| !disputed.contains(key));
        first
    }

    /// Reports a write that was read and appears in two replies, which crashes Elle. No two
    /// requests contain the same write, so one of the replies must be wrong.
    pub(super) fn check_writers(&mut self) {
        let mut writers: BTreeMap<(i64, Option<i64>), Vec<usize>> = BTreeMap::new();
        for (number, txn) in self.txns.iter().enumerate() {
            for write in txn.done().map(|_| txn.written()).into_iter().flatten() {
                writers.entry(write).or_default().push(number);
            }
        }
        let returned: BTreeSet<_> = self
            .reads
            .iter()
            .flatten()
            .map(|(&key, &value)| (key, value))
            .collect();
        for ((key, value), writers) in writers {
            if let [one, other, ..] = writers[..]
                && returned.contains(&(key, value))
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
}
