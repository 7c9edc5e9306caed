//! Per-reply checks: the lists in a reply must be consistent with each other and with the
//! transaction's own appends.

use std::collections::{BTreeMap, BTreeSet};

use crate::workloads::AnomalyKind;

use super::{ListOp, Lists, format_list};

/// What a transaction must read from a key, given its own earlier steps.
#[derive(Default)]
struct Expected {
    /// Whether `elements` is the whole list. Until the transaction has read the key, it knows only
    /// the end of the list: its own appends.
    is_whole: bool,
    elements: Vec<i64>,
}

impl Expected {
    fn whole(elements: &[i64]) -> Expected {
        Expected {
            is_whole: true,
            elements: elements.to_vec(),
        }
    }

    fn is_met_by(&self, list: &[i64]) -> bool {
        if self.is_whole {
            list == self.elements
        } else {
            list.ends_with(&self.elements)
        }
    }

    /// Formats the expectation as `[1, 2]`, or as `a list that ends with [2]`.
    fn describe(&self) -> String {
        let list = format_list(&self.elements);
        if self.is_whole {
            list
        } else {
            format!("a list that ends with {list}")
        }
    }
}

impl Lists {
    /// Reports the anomalies that `node`'s reply to transaction `number` shows on its own. `steps`
    /// are the reads and appends in the reply.
    pub(super) fn check_reply<'a>(
        &mut self,
        node: &str,
        number: usize,
        steps: impl Iterator<Item = &'a ListOp>,
    ) {
        // What the next read of each key must return. After an append of 3, the list must end with
        // 3. After a read of [1, 2] and an append of 3, the whole list must be [1, 2, 3].
        let mut expected: BTreeMap<i64, Expected> = BTreeMap::new();
        // Each (key, element) that the steps so far have read.
        let mut already_read: BTreeSet<(i64, i64)> = BTreeSet::new();
        for step in steps {
            match *step {
                // These are reads and appends whose value has the wrong type.
                ListOp::Other(key) | ListOp::OtherAppend(key) => {
                    self.report_not_a_list(node, number, key);
                }
                ListOp::Append(key, element) => {
                    // In a future read, an earlier step has read the element that this step
                    // appends. Only consistency models that forbid uncommitted reads forbid this.
                    if self.models.forbids_dirty_reads() && already_read.contains(&(key, element)) {
                        self.report_future_read(node, number, key, element);
                    }
                    expected.entry(key).or_default().elements.push(element);
                }
                ListOp::Read(key, ref elements) => {
                    self.check_duplicates(node, number, key, elements);
                    if let Some(expected) = expected.get(&key) {
                        self.check_own_steps(node, number, key, elements, expected);
                    }
                    already_read.extend(elements.iter().map(|&element| (key, element)));
                    expected.insert(key, Expected::whole(elements));
                }
            }
        }
    }

    /// This fails the run, although Maelstrom can accept strings or floats as elements.
    fn report_not_a_list(&mut self, node: &str, number: usize, key: i64) {
        let text = format!(
            "T{number} at {node} has a value for key {key} that is not a list of 64-bit integers"
        );
        self.anomalies.add(AnomalyKind::NotAList, &[number], text);
    }

    /// Reports a future read: a transaction read an element that it only appended later.
    fn report_future_read(&mut self, node: &str, number: usize, key: i64, element: i64) {
        let text = format!(
            "T{number} at {node} read {element} from key {key} before it appended {element}"
        );
        self.anomalies.add(AnomalyKind::FutureRead, &[number], text);
    }

    /// Reports the first element that occurs twice in a list. Clients append each only once.
    fn check_duplicates(&mut self, node: &str, number: usize, key: i64, elements: &[i64]) {
        let mut seen = BTreeSet::new();
        if let Some(element) = elements.iter().find(|&&element| !seen.insert(element)) {
            let text = format!(
                "T{number} at {node} read {element} twice in one list of key {key}, but it was \
                 appended once"
            );
            self.anomalies
                .add(AnomalyKind::DuplicateElements, &[number], text);
        }
    }

    /// Reports an internal anomaly: a list that contradicts the transaction's own earlier steps.
    /// For example, it appends 2 and then reads `[1]`.
    fn check_own_steps(
        &mut self,
        node: &str,
        number: usize,
        key: i64,
        elements: &[i64],
        expected: &Expected,
    ) {
        if expected.is_met_by(elements) {
            return;
        }

        let text = format!(
            "T{number} at {node} read {} from key {key}, but its own earlier steps require {}",
            format_list(elements),
            expected.describe()
        );
        // Maelstrom objects only under some models. Under the others, it is a rule of our own.
        if self.models.forbids_internal_changes() {
            self.anomalies.add(AnomalyKind::Internal, &[number], text);
        } else {
            self.problems.add_stricter(text);
        }
    }
}
