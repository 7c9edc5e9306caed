//! The final polls, which read all logs from the beginning after all other operations.
//!
//! Maelstrom looks at the final polls of all nodes together. The testbed's own rule is stricter:
//! the final polls of each node must show every known message. An exception are messages whose send
//! was refused with a definite error.

use std::collections::{BTreeMap, BTreeSet};

use hubcast::interval_set::IntervalSet;

use super::Entries;
use super::key::KeyLog;
use crate::workloads::{Problems, name_some, plural, was_or_were};

/// For each node, the messages that its final polls have shown, by key.
#[derive(Debug, Default)]
pub struct FinalPolls {
    shown: BTreeMap<String, BTreeMap<i64, IntervalSet>>,
    /// The nodes that were not asked for everything, because a poll failed.
    interrupted: BTreeSet<String>,
}

impl FinalPolls {
    /// Adds the answer to one of the final polls of `node`.
    pub fn add(&mut self, node: &str, shown: &Entries) {
        let polls = self.shown.entry(node.to_owned()).or_default();
        for (&key, entries) in shown {
            for (_, message) in entries {
                polls.entry(key).or_default().insert(*message);
            }
        }
    }

    /// Notes that the final polls of `node` ended early.
    pub fn interrupt(&mut self, node: &str) {
        self.interrupted.insert(node.to_owned());
    }

    /// The nodes that answered a final poll.
    pub fn nodes(&self) -> Vec<String> {
        self.shown.keys().cloned().collect()
    }

    /// Reports the messages that the final polls of a node lack.
    pub fn check(&self, keys: &BTreeMap<i64, KeyLog>, problems: &mut Problems) {
        for (node, shown) in &self.shown {
            let mut missing = Vec::new();
            for (key, log) in keys {
                for message in log.required_messages() {
                    if shown.get(key).is_none_or(|shown| !shown.contains(message)) {
                        missing.push(format!("{message} of key {key}"));
                    }
                }
            }
            if !missing.is_empty() && !self.interrupted.contains(node) {
                problems.add_stricter(format!(
                    "{node} is missing {} that {} acknowledged or seen: {}",
                    plural(missing.len(), "message"),
                    was_or_were(missing.len()),
                    name_some(&missing)
                ));
            }
        }
    }
}
