//! The invariant for integer sets: each node has exactly the values that were delivered to it.

use std::collections::BTreeSet;

use hubcast::interval_set::IntervalSet;
use hubcast::json::Json;
use hubcast::node::AnyNode;

use super::Invariants;
use crate::torture::plan::Plan;

/// Checks a workload whose state is a set of integers.
#[derive(Debug)]
pub struct SetChecker {
    /// Extracts a node's set.
    get_set: fn(&dyn AnyNode) -> &IntervalSet,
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

impl SetChecker {
    pub fn new(plan: &Plan, get_set: fn(&dyn AnyNode) -> &IntervalSet) -> SetChecker {
        SetChecker {
            get_set,
            sent: IntervalSet::new(),
            expected: vec![IntervalSet::new(); plan.nodes],
            unsynced: vec![Vec::new(); plan.nodes],
            lost: BTreeSet::new(),
        }
    }

    fn handle_value(&mut self, node: usize, value: i64) {
        self.lost.remove(&value);
        if self.expected[node].insert(value) {
            self.unsynced[node].push(value);
        }
    }
}

impl Invariants for SetChecker {
    fn handle_request(&mut self, node: usize, value: i64) {
        self.sent.insert(value);
        self.handle_value(node, value);
    }

    fn check_items(&mut self, node: usize, items: &[Json<'_>]) -> Result<(), String> {
        for value in items.iter().filter_map(Json::as_int) {
            self.handle_value(node, value);
            if !self.sent.contains(value) {
                return Err(format!(
                    "n{node} receives {value}, which no client has sent"
                ));
            }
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

    fn check_restart(&mut self, index: usize, node: &dyn AnyNode) -> Result<(), String> {
        let values = (self.get_set)(node);
        let expected = &mut self.expected[index];
        if let Some(missing) = expected.iter().find(|value| !values.contains(*value)) {
            return Err(format!(
                "n{index} has restarted without {missing}, which its journal had"
            ));
        }
        for value in std::mem::take(&mut self.unsynced[index]) {
            if values.contains(value) {
                self.lost.remove(&value);
                expected.insert(value);
            }
        }
        Ok(())
    }

    fn check_turn(&mut self, index: usize, node: &dyn AnyNode) -> Result<(), String> {
        self.unsynced[index].clear();
        match (node.items(), self.expected[index].len()) {
            (count, expected) if count != expected => Err(format!(
                "n{index} has {count} values, but {expected} were delivered to it"
            )),
            _ => Ok(()),
        }
    }

    fn is_synced(&self, nodes: &[Box<dyn AnyNode>], component: &[usize]) -> bool {
        let values = |node: usize| (self.get_set)(&*nodes[node]);
        component
            .windows(2)
            .all(|pair| values(pair[0]).ranges().eq(values(pair[1]).ranges()))
    }

    fn is_complete(&self, nodes: &[Box<dyn AnyNode>]) -> bool {
        let expected = self.sent.len() - self.lost.len() as u64;
        nodes.iter().all(|node| node.items() == expected)
    }

    fn find_missing(&self, nodes: &[Box<dyn AnyNode>]) -> Option<(usize, String)> {
        nodes.iter().enumerate().find_map(|(index, node)| {
            let values = (self.get_set)(&**node);
            let is_missing = |value: &i64| !values.contains(*value) && !self.lost.contains(value);
            let missing = self.sent.iter().find(is_missing)?;
            Some((index, missing.to_string()))
        })
    }

    fn is_loss_possible(&self) -> bool {
        !self.lost.is_empty()
    }

    fn lost_values(&self) -> u64 {
        self.lost.len() as u64
    }
}
