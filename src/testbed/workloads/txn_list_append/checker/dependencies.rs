//! Infers which transactions must have come before which, from the lists that they read.
//!
//! A key's longest list gives the order of its appends. An append that is not in it is *unseen*,
//! and came after all that are.

use std::collections::BTreeMap;

use super::analysis::Analysis;
use crate::workloads::transactions::cycles::{Dependencies, Kind, Span};
use crate::workloads::transactions::report_empty_graph;
use crate::workloads::transactions::txn::Txn;

/// Why one transaction depends on another.
#[derive(Clone, Copy, Debug)]
pub enum Reason {
    /// The second transaction read a list ending in this element, which the first one appended.
    Read { key: i64, element: i64 },
    /// The first transaction appended `last`, and the second one appended `element` after it.
    Appended { key: i64, last: i64, element: i64 },
    /// The first transaction appended the `last` element of the longest list, and the second one
    /// appended an unseen `element`.
    Unseen { key: i64, last: i64, element: i64 },
    /// The first transaction read the list before the second one appended this element.
    ReadBefore { key: i64, element: i64 },
}

/// The transactions that read each list, by its key and last element (`None` if it was empty).
type Readers = BTreeMap<(i64, Option<i64>), Vec<usize>>;

impl Analysis<'_> {
    /// Reports forbidden dependency cycles. Returns `false` if there may be more.
    pub fn check_dependencies(&mut self) -> bool {
        let history = self.history;
        let spans: Vec<Option<Span>> = history.txns.iter().map(Txn::span).collect();
        let mut dependencies = Dependencies::new(&spans);
        let readers = self.add_read_dependencies(&mut dependencies);
        self.add_append_dependencies(&readers, &mut dependencies);

        // Elle cannot analyse a history without dependencies. Steps with non-integer keys were left
        // out, and may hide some.
        let models = history.models;
        let has_replies = history.txns.iter().any(Txn::is_counted);
        if has_replies && !history.has_other_keys && dependencies.is_empty(models.order()) {
            report_empty_graph(&mut self.problems);
        }

        dependencies.report_cycles(models, &mut self.anomalies, history)
    }

    /// The transaction that appended this element, unless it was rejected.
    fn writer(&self, key: i64, element: i64) -> Option<usize> {
        let writer = self.appends.get(&(key, element))?.writer;
        let rejection = self.history.txns[writer].rejection();
        rejection.is_none().then_some(writer)
    }

    /// Orders each read after the append of its last element. Returns who read what.
    fn add_read_dependencies(&self, dependencies: &mut Dependencies<Reason>) -> Readers {
        let mut readers = Readers::new();
        for read in self.reads() {
            let (reader, key) = (read.reader, read.key);
            let last = self.history.versions.last(read.version);

            // A transaction may read the same list twice.
            let readers_of_list = readers.entry((key, last)).or_default();
            if readers_of_list.last() != Some(&reader) {
                readers_of_list.push(reader);
            }

            if let Some(element) = last
                && let Some(writer) = self.writer(key, element)
            {
                let reason = Reason::Read { key, element };
                dependencies.add(writer, reader, Kind::WriteRead, reason);
            }
        }
        readers
    }

    /// Adds the dependencies that follow from appends. For example, if a key's longest list is
    /// `[1, 2]`, then the transaction that appended 2 came after the one that appended 1, and after
    /// all that read `[1]`.
    ///
    /// `readers` holds the transactions that read each list, by the list's key and last element.
    fn add_append_dependencies(&self, readers: &Readers, dependencies: &mut Dependencies<Reason>) {
        let predecessors = self.find_predecessors();
        for &(key, element) in self.appends.keys() {
            // An append has no writer if its transaction was rejected.
            let Some(writer) = self.writer(key, element) else {
                continue;
            };
            // `last` is the element before this one in the longest list or, for an unseen append,
            // that list's last element. It is `None` if there is no such element.
            let predecessor = predecessors.get(&(key, element)).copied();
            let is_seen = predecessor.is_some();
            let newest = || self.history.versions.last(self.longest.get(&key).copied());
            let last = predecessor.unwrap_or_else(newest);

            // The writer came after the transaction that appended `last`.
            if let Some(last) = last
                && let Some(earlier_writer) = self.writer(key, last)
            {
                let reason = if is_seen {
                    Reason::Appended { key, last, element }
                } else {
                    Reason::Unseen { key, last, element }
                };
                dependencies.add(earlier_writer, writer, Kind::WriteWrite, reason);
            }

            // The writer also came after every transaction that read a list ending in `last` (or an
            // empty list, if `last` is `None`), because such a list did not have `element` yet.
            for &reader in readers.get(&(key, last)).into_iter().flatten() {
                let reason = Reason::ReadBefore { key, element };
                dependencies.add(reader, writer, Kind::ReadWrite, reason);
            }
        }
    }

    /// The element before each (key, element) in its key's longest list, or `None` for the first.
    fn find_predecessors(&self) -> BTreeMap<(i64, i64), Option<i64>> {
        let mut predecessors = BTreeMap::new();
        for (&key, &longest) in &self.longest {
            let mut last = None;
            for element in self.history.versions.elements(Some(longest)) {
                predecessors.entry((key, element)).or_insert(last);
                last = Some(element);
            }
        }
        predecessors
    }
}
