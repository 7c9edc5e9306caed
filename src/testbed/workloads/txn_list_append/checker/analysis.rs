//! Whole-history analysis: compares the [versions](super::versions) that transactions read with
//! each other, and with the transactions that appended their elements.

use std::collections::{BTreeMap, BTreeSet};

use super::versions::{Version, VersionId};
use super::{FinalList, Lists, StoredStep, format_list};
use crate::workloads::transactions::anomalies::Anomalies;
use crate::workloads::{AnomalyKind, FindingKind, Problems, Rule};

/// Who appended an element.
#[derive(Clone, Copy)]
pub(super) struct Append {
    pub writer: usize,
    /// The next element that the same transaction appended to the same key.
    pub next: Option<i64>,
}

/// A read by an acknowledged transaction.
pub(super) struct Read {
    pub reader: usize,
    pub key: i64,
    /// `None` for an empty list.
    pub version: Option<VersionId>,
}

/// The history, plus the indexes that the rules need.
pub(super) struct Analysis<'a> {
    pub history: &'a Lists,
    /// Every append, by (key, element).
    pub appends: BTreeMap<(i64, i64), Append>,
    /// The longest version of each key.
    pub longest: BTreeMap<i64, VersionId>,
    pub anomalies: Anomalies,
    pub problems: Problems,
}

/// Finds every append in the history, by (key, element).
fn index_appends(history: &Lists) -> BTreeMap<(i64, i64), Append> {
    let mut appends = BTreeMap::new();
    for (writer, txn) in history.txns.iter().enumerate() {
        let mut last_by_key: BTreeMap<i64, i64> = BTreeMap::new();
        for step in &txn.steps {
            let StoredStep::Append(key, element) = *step else {
                continue;
            };
            appends.insert((key, element), Append { writer, next: None });

            let previous = last_by_key.insert(key, element);
            if let Some(previous) = previous {
                let next = Some(element);
                appends.insert((key, previous), Append { writer, next });
            }
        }
    }
    appends
}

impl<'a> Analysis<'a> {
    pub fn new(history: &'a Lists) -> Analysis<'a> {
        Analysis {
            history,
            appends: index_appends(history),
            longest: history.versions.longest(),
            anomalies: history.anomalies.clone(),
            problems: history.problems.clone(),
        }
    }

    /// Every read by an acknowledged transaction, except for the final reads.
    pub fn reads(&self) -> impl Iterator<Item = Read> + use<'a> {
        let txns = self.history.txns.iter().enumerate();
        txns.flat_map(|(reader, txn)| {
            txn.steps.iter().filter_map(move |step| match *step {
                StoredStep::Read(key, version) => Some(Read {
                    reader,
                    key,
                    version,
                }),
                StoredStep::Append(..) => None,
            })
        })
    }

    /// Reports elements that a read returned although no transaction appended them. If the chosen
    /// consistency models forbid reading uncommitted data, it also reports elements of a failed
    /// transaction (aborted reads), and elements that directly follow such a one (dirty updates).
    ///
    /// Each element of a list is the last element of some version, so only that one is checked.
    pub fn check_elements(&mut self) {
        let forbids_dirty_reads = self.history.models.forbids_dirty_reads();
        for (_, version) in self.history.versions.iter() {
            let (key, element, reader) = (version.key, version.last, version.reader);

            // Unknown element: nobody appended it.
            let Some(&Append { writer, .. }) = self.appends.get(&(key, element)) else {
                let text = format!(
                    "T{reader} read {element} from key {key}, which no transaction appended"
                );
                self.anomalies
                    .add(AnomalyKind::UnknownElement, &[reader], text);
                continue;
            };
            if !forbids_dirty_reads {
                continue;
            }

            // Aborted read (G1a): the transaction that appended it failed.
            if let Some(code) = self.history.txns[writer].rejection() {
                let text = format!(
                    "T{reader} read {element} from key {key}, which T{writer} appended, \
                     although T{writer} failed with definite error {code}"
                );
                self.anomalies
                    .add(AnomalyKind::AbortedRead, &[reader, writer], text);
            } else {
                self.check_dirty_update(version, writer);
            }
        }
    }

    /// Reports a dirty update: `writer` appended the last element of `version` directly after an
    /// element of a transaction that failed.
    fn check_dirty_update(&mut self, version: &Version, writer: usize) {
        let (key, element) = (version.key, version.last);
        if let Some(previous) = self.history.versions.last(version.before)
            && let Some(&Append { writer: failed, .. }) = self.appends.get(&(key, previous))
            && let Some(code) = self.history.txns[failed].rejection()
        {
            let text = format!(
                "T{writer} appended {element} to key {key} after T{failed}'s {previous}, \
                 although T{failed} failed with definite error {code}"
            );
            self.anomalies
                .add(AnomalyKind::DirtyUpdate, &[writer, failed], text);
        }
    }

    /// Reports intermediate reads (G1b): lists that end between two appends by another transaction.
    pub fn check_intermediate_reads(&mut self) {
        for read in self.reads() {
            let (reader, key) = (read.reader, read.key);
            if let Some(last) = self.history.versions.last(read.version)
                && let Some(&Append { writer, next }) = self.appends.get(&(key, last))
                && let Some(next) = next
                && writer != reader
            {
                let text = format!(
                    "T{reader} read key {key} between two appends of T{writer}: {last} is in the \
                     list, and {next} is not"
                );
                self.anomalies
                    .add(AnomalyKind::IntermediateRead, &[reader, writer], text);
            }
        }
    }

    /// Reports keys whose reads disagree on the order of appends, such as `[1, 2]` and `[2]`. Every
    /// list must be a prefix of its key's longest one. Each key is reported at most once.
    pub fn check_orders(&mut self) {
        let versions = &self.history.versions;
        let prefixes_of_longest: BTreeSet<VersionId> = self
            .longest
            .values()
            .flat_map(|&longest| versions.ancestors(Some(longest)))
            .collect();

        // `versions` yields each list after its own prefixes. So the first version that disagrees
        // with the longest list differs only in its last element. For example, if the longest list
        // is [1, 2, 3, 4] and a read returned [1, 5, 6], then [1, 5] is reported, at position 2.
        let mut reported_keys = BTreeSet::new();
        for (id, version) in versions.iter() {
            let (key, position, reader) = (version.key, version.length, version.reader);
            if prefixes_of_longest.contains(&id) || !reported_keys.insert(key) {
                continue;
            }

            let longest = self.longest[&key];
            let other_reader = versions.get(longest).reader;
            let other_element = versions.elements(Some(longest))[position - 1];
            let text = format!(
                "element {position} of key {key} is {} for T{reader} and {other_element} for \
                 T{other_reader}",
                version.last
            );
            let txns = [reader, other_reader];
            self.anomalies
                .add(AnomalyKind::IncompatibleOrder, &txns, text);
        }
    }

    /// Reports lost updates: two transactions read the same version, and both appended to it.
    pub fn check_lost_updates(&mut self) {
        let mut first_updaters: BTreeMap<(i64, Option<VersionId>), usize> = BTreeMap::new();
        for (number, txn) in self.history.txns.iter().enumerate() {
            if !txn.is_counted() {
                continue;
            }

            for (key, version) in updated_versions(&txn.steps) {
                let first = *first_updaters.entry((key, version)).or_insert(number);
                if first != number {
                    let list = format_list(&self.history.versions.elements(version));
                    let text = format!(
                        "T{first} and T{number} both read {list} from key {key} and then appended \
                         to it"
                    );
                    self.anomalies
                        .add(AnomalyKind::LostUpdate, &[first, number], text);
                }
            }
        }
    }

    /// Reports lost appends: those that were acknowledged, but are missing from a final read.
    pub fn check_final_reads(&mut self) {
        for list in &self.history.final_reads {
            let FinalList { node, key, .. } = list;
            let returned: BTreeSet<i64> = list.elements.iter().copied().collect();
            let appends_to_key = self.appends.range((*key, i64::MIN)..=(*key, i64::MAX));
            for (&(_, element), &Append { writer, .. }) in appends_to_key {
                if self.history.txns[writer].is_counted() && !returned.contains(&element) {
                    let text = format!(
                        "{node}'s final read of key {key} is missing {element}, which T{writer} \
                         appended"
                    );
                    self.problems
                        .add_finding(Rule::Stricter, FindingKind::MissingData, text);
                }
            }
        }
    }

    /// Returns all the problems that the checks have found.
    pub fn finish(mut self) -> Problems {
        let history = self.history;
        self.anomalies
            .report(&mut self.problems, |number| history.txns[number].id);
        self.problems
    }
}

/// How a transaction has used a key so far.
enum Access {
    /// It has not appended to the key, and its first read returned this version.
    Read(Option<VersionId>),
    Appended,
}

/// The versions that a transaction read and then appended to, each with its key. Only the first
/// append to a key counts, since later ones extend the transaction's own version.
fn updated_versions(steps: &[StoredStep]) -> impl Iterator<Item = (i64, Option<VersionId>)> {
    let mut accesses: BTreeMap<i64, Access> = BTreeMap::new();
    steps.iter().filter_map(move |step| match *step {
        StoredStep::Read(key, version) => {
            accesses.entry(key).or_insert(Access::Read(version));
            None
        }
        StoredStep::Append(key, _) => {
            let previous = accesses.insert(key, Access::Appended);
            match previous {
                Some(Access::Read(version)) => Some((key, version)),
                Some(Access::Appended) | None => None,
            }
        }
    })
}
