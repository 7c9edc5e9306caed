//! Whole-history analysis: compares the lists that transactions read, and infers their
//! dependencies.

use std::collections::{BTreeMap, BTreeSet};

use super::versions::VersionId;
use super::{ListTxnState, Lists, StoredStep, Txn, format_list};
use crate::workloads::transactions::anomalies::Anomalies;
use crate::workloads::transactions::cycles::{Dependencies, Kind, Span};
use crate::workloads::transactions::report_empty_graph;
use crate::workloads::{AnomalyKind, FindingKind, Problems, Rule};

/// Why one transaction depends on another. The first field is the key.
#[derive(Clone, Copy, Debug)]
pub enum Reason {
    /// The second transaction read a list ending in this element, which the first one appended.
    Read(i64, i64),
    /// The two transactions appended these elements, in this order.
    Appended(i64, i64, i64),
    /// The first transaction appended the last element of the longest list, and the second appended
    /// one that no read returned.
    Unseen(i64, i64, i64),
    /// The first transaction read the list before the second one appended this element.
    ReadBefore(i64, i64),
}

/// The transactions that read each list, by its key and last element (`None` if it was empty).
type Readers = BTreeMap<(i64, Option<i64>), Vec<usize>>;

/// The history, plus the indexes that the rules need.
pub struct Analysis<'a> {
    history: &'a Lists,
    /// For each (key, element), its writer and the next element that the writer appended to that
    /// key.
    writers: BTreeMap<(i64, i64), (usize, Option<i64>)>,
    /// The longest version of each key.
    longest: BTreeMap<i64, VersionId>,
    anomalies: Anomalies,
    problems: Problems,
}

impl<'a> Analysis<'a> {
    pub fn new(history: &'a Lists) -> Analysis<'a> {
        let mut writers = BTreeMap::new();
        for (number, txn) in history.txns.iter().enumerate() {
            let mut last: BTreeMap<i64, i64> = BTreeMap::new();
            for step in &txn.steps {
                if let StoredStep::Append(key, element) = *step {
                    writers.insert((key, element), (number, None));
                    if let Some(before) = last.insert(key, element) {
                        writers.insert((key, before), (number, Some(element)));
                    }
                }
            }
        }
        Analysis {
            history,
            writers,
            longest: history.versions.longest(),
            anomalies: history.anomalies.clone(),
            problems: history.problems.clone(),
        }
    }

    fn outcome(&self, number: usize) -> &ListTxnState {
        &self.history.txns[number].outcome
    }

    /// The transaction that appended this element, unless it was rejected.
    fn writer(&self, key: i64, element: i64) -> Option<usize> {
        let (number, _) = *self.writers.get(&(key, element))?;
        (!matches!(self.outcome(number), ListTxnState::Rejected(_))).then_some(number)
    }

    /// Reports elements that no read should have returned.
    pub fn check_elements(&mut self) {
        let is_strict = self.history.models.forbids_dirty_reads();
        for (_, version) in self.history.versions.iter() {
            let (key, element, reader) = (version.key, version.last, version.reader);
            let Some(&(writer, _)) = self.writers.get(&(key, element)) else {
                let text = format!(
                    "T{reader} read {element} from key {key}, which no transaction appended"
                );
                self.anomalies
                    .add(AnomalyKind::UnknownElement, &[reader], text);
                continue;
            };
            if !is_strict {
                continue;
            }
            if let ListTxnState::Rejected(code) = *self.outcome(writer) {
                let text = format!(
                    "T{reader} read {element} from key {key}, which T{writer} appended, \
                     although T{writer} failed with definite error {code}"
                );
                self.anomalies
                    .add(AnomalyKind::AbortedRead, &[reader, writer], text);
                continue;
            }
            if let Some(before) = self.history.versions.last(version.before)
                && let Some(&(rejected, _)) = self.writers.get(&(key, before))
                && let ListTxnState::Rejected(code) = *self.outcome(rejected)
            {
                let text = format!(
                    "T{writer} appended {element} to key {key} after T{rejected}'s {before}, \
                     although T{rejected} failed with definite error {code}"
                );
                self.anomalies
                    .add(AnomalyKind::DirtyUpdate, &[writer, rejected], text);
            }
        }
    }

    /// Reports intermediate reads: lists that end between two appends by another transaction.
    pub fn check_intermediate_reads(&mut self) {
        for (number, key, version) in self.reads() {
            if let Some(last) = self.history.versions.last(version)
                && let Some(&(writer, Some(next))) = self.writers.get(&(key, last))
                && writer != number
            {
                let text = format!(
                    "T{number} read key {key} between two appends of T{writer}: {last} is in the \
                     list, and {next} is not"
                );
                self.anomalies
                    .add(AnomalyKind::IntermediateRead, &[number, writer], text);
            }
        }
    }

    /// Every acknowledged read, as (transaction, key, version).
    fn reads(&self) -> impl Iterator<Item = (usize, i64, Option<VersionId>)> + use<'a> {
        self.history
            .txns
            .iter()
            .enumerate()
            .flat_map(|(number, txn)| {
                txn.steps.iter().filter_map(move |step| match *step {
                    StoredStep::Read(key, version) => Some((number, key, version)),
                    StoredStep::Append(..) => None,
                })
            })
    }

    /// Reports keys whose reads disagree on the order of appends.
    pub fn check_orders(&mut self) {
        let versions = &self.history.versions;
        let in_order: BTreeSet<VersionId> = self
            .longest
            .values()
            .flat_map(|&longest| versions.ancestors(Some(longest)))
            .collect();
        let mut reported = BTreeSet::new();
        for (id, version) in versions.iter() {
            if in_order.contains(&id) || !reported.insert(version.key) {
                continue;
            }
            let longest = self.longest[&version.key];
            let txns = [version.reader, versions.get(longest).reader];
            let other = versions.elements(Some(longest))[version.length - 1];
            let text = format!(
                "element {} of key {} is {} for T{} and {other} for T{}",
                version.length, version.key, version.last, version.reader, txns[1]
            );
            self.anomalies
                .add(AnomalyKind::IncompatibleOrder, &txns, text);
        }
    }

    /// Reports forbidden dependency cycles. Returns `false` if there may be more.
    pub fn check_dependencies(&mut self) -> bool {
        let history = self.history;
        let spans = history.txns.iter().map(|txn| {
            let ended = match txn.outcome {
                ListTxnState::Done { ended, .. } => Some(ended),
                ListTxnState::Open => None,
                ListTxnState::Rejected(_) | ListTxnState::FinalRead => return None,
            };
            let client = txn.id.client;
            Some(Span { client, ended })
        });
        let mut dependencies = Dependencies::new(&spans.collect::<Vec<_>>());
        let readers = self.add_read_dependencies(&mut dependencies);
        self.add_append_dependencies(&readers, &mut dependencies);

        // Elle cannot analyse a history without dependencies.
        let models = history.models;
        let is_done = |txn: &Txn| matches!(txn.outcome, ListTxnState::Done { .. });
        let has_done = history.txns.iter().any(is_done) && !history.has_other_keys;
        if has_done && dependencies.is_empty(models.order()) {
            report_empty_graph(&mut self.problems);
        }

        dependencies.report_cycles(models, &mut self.anomalies, history)
    }

    /// Orders each read after the append of its last element. Returns who read what.
    fn add_read_dependencies(&self, dependencies: &mut Dependencies<Reason>) -> Readers {
        let mut readers = Readers::new();
        for (number, key, version) in self.reads() {
            let last = self.history.versions.last(version);
            let readers = readers.entry((key, last)).or_default();
            if readers.last() != Some(&number) {
                readers.push(number);
            }

            if let Some(element) = last
                && let Some(writer) = self.writer(key, element)
            {
                dependencies.add(writer, number, Kind::WriteRead, Reason::Read(key, element));
            }
        }
        readers
    }

    /// Orders each append after the previous one, and after the reads of the list that it extended.
    fn add_append_dependencies(&self, readers: &Readers, dependencies: &mut Dependencies<Reason>) {
        // Each element's predecessor in its key's longest list.
        let mut before: BTreeMap<(i64, i64), Option<i64>> = BTreeMap::new();
        let mut newest: BTreeMap<i64, i64> = BTreeMap::new();
        for (&key, &longest) in &self.longest {
            let mut last = None;
            for element in self.history.versions.elements(Some(longest)) {
                before.entry((key, element)).or_insert(last);
                last = Some(element);
            }
            if let Some(last) = last {
                newest.insert(key, last);
            }
        }

        for &(key, element) in self.writers.keys() {
            let Some(writer) = self.writer(key, element) else {
                continue;
            };

            // An element that is not in the longest list came after all that are.
            let seen = before.get(&(key, element)).copied();
            let last = seen.unwrap_or_else(|| newest.get(&key).copied());
            if let Some(last) = last
                && let Some(other) = self.writer(key, last)
            {
                let reason = match seen {
                    Some(_) => Reason::Appended(key, last, element),
                    None => Reason::Unseen(key, last, element),
                };
                dependencies.add(other, writer, Kind::WriteWrite, reason);
            }

            for &reader in readers.get(&(key, last)).into_iter().flatten() {
                let reason = Reason::ReadBefore(key, element);
                dependencies.add(reader, writer, Kind::ReadWrite, reason);
            }
        }
    }

    /// Reports lost updates: two transactions read the same version, and both appended to it.
    pub fn check_updates(&mut self) {
        let mut first: BTreeMap<(i64, Option<VersionId>), usize> = BTreeMap::new();
        for (number, txn) in self.history.txns.iter().enumerate() {
            if !matches!(txn.outcome, ListTxnState::Done { .. }) {
                continue;
            }
            let mut read: BTreeMap<i64, Option<Option<VersionId>>> = BTreeMap::new();
            for step in &txn.steps {
                match *step {
                    StoredStep::Read(key, version) => {
                        read.entry(key).or_insert(Some(version));
                    }
                    StoredStep::Append(key, _) => {
                        let Some(version) = read.insert(key, None).flatten() else {
                            continue;
                        };
                        let other = *first.entry((key, version)).or_insert(number);
                        if other != number {
                            let list = self.history.versions.elements(version);
                            let text = format!(
                                "T{other} and T{number} both read {} from key {key} and then \
                                 appended to it",
                                format_list(&list)
                            );
                            self.anomalies
                                .add(AnomalyKind::LostUpdate, &[other, number], text);
                        }
                    }
                }
            }
        }
    }

    /// Reports acknowledged appends that are missing from a final read.
    pub fn check_final_reads(&mut self) {
        for (node, key, elements) in &self.history.final_reads {
            let returned: BTreeSet<i64> = elements.iter().copied().collect();
            let appends = self.writers.range((*key, i64::MIN)..=(*key, i64::MAX));
            for (&(_, element), &(number, _)) in appends {
                let is_done = matches!(self.outcome(number), ListTxnState::Done { .. });
                if is_done && !returned.contains(&element) {
                    self.problems.add_finding(Rule::Stricter, FindingKind::MissingData, format!(
                        "{node}'s final read of key {key} is missing {element}, which T{number} \
                         appended"
                    ));
                }
            }
        }
    }

    pub fn finish(mut self) -> Problems {
        let history = self.history;
        self.anomalies
            .report(&mut self.problems, |number| history.txns[number].id);
        self.problems
    }
}
