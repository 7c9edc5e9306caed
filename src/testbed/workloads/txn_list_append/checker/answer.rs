//! Per-reply checks: the lists in a reply must be consistent with each other and with the
//! transaction's own appends.

use std::collections::{BTreeMap, BTreeSet};

use crate::workloads::AnomalyKind;

use super::{ListOp, Lists, format_list};

/// What a transaction must read from a key, given its own earlier steps.
#[derive(Default)]
struct Expected {
    /// Whether `elements` is the whole list, or just a suffix.
    is_whole: bool,
    elements: Vec<i64>,
}

impl Lists {
    /// Reports anomalies in `node`'s reply to transaction `number`.
    pub(super) fn check_reply<'a>(
        &mut self,
        node: &str,
        number: usize,
        steps: impl Iterator<Item = &'a ListOp>,
    ) {
        let mut expected: BTreeMap<i64, Expected> = BTreeMap::new();
        let mut returned: BTreeSet<(i64, i64)> = BTreeSet::new();
        for step in steps {
            match step {
                ListOp::Other(key) | ListOp::OtherAppend(key) => {
                    let text = format!(
                        "T{number} at {node} has a value for key {key} that is not a list of \
                         integers"
                    );
                    self.anomalies.add(AnomalyKind::NotAList, &[number], text);
                }
                ListOp::Append(key, element) => {
                    if self.models.forbids_dirty_reads() && returned.contains(&(*key, *element)) {
                        let text = format!(
                            "T{number} at {node} read {element} from key {key} before it \
                             appended {element}"
                        );
                        self.anomalies.add(AnomalyKind::FutureRead, &[number], text);
                    }
                    let expected = expected.entry(*key).or_default();
                    expected.elements.push(*element);
                }
                ListOp::Read(key, elements) => {
                    self.check_duplicates(node, number, *key, elements);
                    if let Some(expected) = expected.get(key) {
                        self.check_expected(node, number, *key, elements, expected);
                    }
                    returned.extend(elements.iter().map(|&element| (*key, element)));
                    let (is_whole, elements) = (true, elements.clone());
                    expected.insert(*key, Expected { is_whole, elements });
                }
            }
        }
    }

    fn check_duplicates(&mut self, node: &str, number: usize, key: i64, elements: &[i64]) {
        let mut seen = BTreeSet::new();
        if let Some(duplicate) = elements.iter().find(|element| !seen.insert(**element)) {
            let text = format!(
                "T{number} at {node} read {duplicate} twice in one list of key {key}, but it was \
                 appended once"
            );
            self.anomalies
                .add(AnomalyKind::DuplicateElements, &[number], text);
        }
    }

    fn check_expected(
        &mut self,
        node: &str,
        number: usize,
        key: i64,
        elements: &[i64],
        expected: &Expected,
    ) {
        let (fits, end) = if expected.is_whole {
            (elements == expected.elements, "")
        } else {
            (
                elements.ends_with(&expected.elements),
                "a list that ends with ",
            )
        };
        if fits {
            return;
        }
        let text = format!(
            "T{number} at {node} read {} from key {key}, but its own earlier steps require {end}{}",
            format_list(elements),
            format_list(&expected.elements)
        );
        if self.models.forbids_internal_changes() {
            self.anomalies.add(AnomalyKind::Internal, &[number], text);
        } else {
            self.problems.add_stricter(text);
        }
    }
}
