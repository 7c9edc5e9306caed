//! The invariant for sets: each node has exactly the values that were delivered to it.

use std::collections::BTreeSet;

use hubcast::interval_set::IntervalSet;
use hubcast::json::Json;
use hubcast::node::AnyNode;
use hubcast::workload::json_set::JsonSet;

use super::Invariants;
use crate::full_node::cluster::downcast;
use crate::full_node::torture::plan::{Plan, Substitutes};
use crate::full_node::torture::violation::{Lack, Missing, Violation};

/// Checks a [`JsonSet`]. It knows each value by the integer that it [stands for](Substitutes).
#[derive(Debug)]
pub struct SetChecker<const G_SET: bool> {
    substitutes: Substitutes,
    /// All values that clients have sent.
    sent: IntervalSet,
    /// The values each node must have: everything delivered to its current incarnation, plus what
    /// was in its journal.
    expected: Vec<IntervalSet>,
    /// The values delivered to each node since its last complete turn. If the node is killed now,
    /// they may or may not be in its journal.
    unsynced: Vec<Vec<i64>>,
    /// Values lost when the only node holding them died. An in-flight message or a journal may
    /// still bring them back.
    lost: BTreeSet<i64>,
}

impl<const G_SET: bool> SetChecker<G_SET> {
    pub fn new(plan: &Plan) -> Self {
        SetChecker {
            substitutes: plan.substitutes.clone(),
            sent: IntervalSet::new(),
            expected: vec![IntervalSet::new(); plan.nodes],
            unsynced: vec![Vec::new(); plan.nodes],
            lost: BTreeSet::new(),
        }
    }

    /// A node's values. One that no client sent is left out, but fails the count after each turn.
    fn values_of(&self, node: &dyn AnyNode) -> IntervalSet {
        let set = downcast::<JsonSet<G_SET>>(node).workload();
        let mut values = set.integers().clone();
        for other in set.others() {
            if let Some(integer) = self.substitutes.integer(other.text()) {
                values.insert(integer);
            }
        }
        values
    }

    fn handle_value(&mut self, node: usize, value: i64) {
        self.lost.remove(&value);
        if self.expected[node].insert(value) {
            self.unsynced[node].push(value);
        }
    }
}

impl<const G_SET: bool> Invariants for SetChecker<G_SET> {
    fn handle_request(&mut self, node: usize, value: i64) {
        self.sent.insert(value);
        self.handle_value(node, value);
    }

    fn check_items(&mut self, node: usize, items: &[Json<'_>]) -> Result<(), Violation> {
        for item in items {
            let value = match item {
                Json::String(text) => self.substitutes.integer(text),
                _ => item.as_int(),
            };
            let Some(value) = value.filter(|value| self.sent.contains(*value)) else {
                let item = item.to_string();
                return Err(Violation::InventedValue { node, item });
            };
            self.handle_value(node, value);
        }
        Ok(())
    }

    fn handle_kill(&mut self, node: usize, is_memory_lost: bool, _has_copy: bool) -> bool {
        let mut lost = std::mem::take(&mut self.expected[node]);
        if !is_memory_lost {
            // The journal has every value from a completed turn.
            let unsynced: IntervalSet = self.unsynced[node].iter().copied().collect();
            let stored = lost.iter().filter(|value| !unsynced.contains(*value));
            self.expected[node] = stored.collect();
            lost = unsynced;
        }

        let is_elsewhere = |value: &i64| self.expected.iter().any(|own| own.contains(*value));
        self.lost
            .extend(lost.iter().filter(|value| !is_elsewhere(value)));
        !lost.is_empty()
    }

    fn check_restart(&mut self, index: usize, node: &dyn AnyNode) -> Result<(), Violation> {
        let values = self.values_of(node);
        let expected = &mut self.expected[index];
        if let Some(value) = expected.iter().find(|value| !values.contains(*value)) {
            return Err(Violation::JournalLostValue { node: index, value });
        }

        // Some values from the interrupted turn may have reached the journal after all.
        for value in std::mem::take(&mut self.unsynced[index]) {
            if values.contains(value) {
                self.lost.remove(&value);
                expected.insert(value);
            }
        }
        Ok(())
    }

    fn check_turn(&mut self, index: usize, node: &dyn AnyNode) -> Result<(), Violation> {
        self.unsynced[index].clear();

        let count = node.items();
        let delivered = self.expected[index].len();
        if count != delivered {
            return Err(Violation::WrongValueCount {
                node: index,
                count,
                delivered,
            });
        }
        Ok(())
    }

    fn has_value(&self, node: usize, value: i64) -> bool {
        self.expected[node].contains(value)
    }

    fn is_synced(&self, nodes: &[Box<dyn AnyNode>], component: &[usize]) -> bool {
        let values = |node: usize| self.values_of(nodes[node].as_ref());
        component
            .array_windows()
            .all(|&[a, b]| values(a).ranges().eq(values(b).ranges()))
    }

    fn is_complete(&self, nodes: &[Box<dyn AnyNode>]) -> bool {
        let expected = self.sent.len() - self.lost.len() as u64;
        nodes.iter().all(|node| node.items() == expected)
    }

    fn find_missing(&self, nodes: &[Box<dyn AnyNode>]) -> Option<Lack> {
        nodes.iter().enumerate().find_map(|(index, node)| {
            let values = self.values_of(node.as_ref());
            let is_missing = |value: &i64| !values.contains(*value) && !self.lost.contains(value);
            let missing = Missing::Value(self.sent.iter().find(is_missing)?);
            Some(Lack {
                node: index,
                missing,
            })
        })
    }

    fn is_loss_possible(&self) -> bool {
        !self.lost.is_empty()
    }

    fn lost_values(&self) -> u64 {
        self.lost.len() as u64
    }
}
