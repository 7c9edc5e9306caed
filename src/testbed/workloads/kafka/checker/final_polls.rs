//! The final polls, which read all logs from the beginning after all other operations.
//!
//! Maelstrom pools the final polls of all nodes. Our rule is stricter: each node's final polls must
//! return every known message, except those whose send failed with a definite error.

use std::collections::{BTreeMap, BTreeSet};

use hubcast::interval_set::IntervalSet;

use super::Entries;
use super::key::KeyLog;
use crate::support::words::{name_some, plural, was_or_were};
use crate::workloads::{FindingKind, Problems, Rule};

#[derive(Debug, Default)]
pub struct FinalPolls {
    /// The messages returned, by node and key.
    returned: BTreeMap<String, BTreeMap<i64, IntervalSet>>,
    /// The nodes whose final polls were cut short by a failed poll.
    interrupted: BTreeSet<String>,
}

impl FinalPolls {
    pub fn add(&mut self, node: &str, returned: &Entries) {
        let polls = self.returned.entry(node.to_owned()).or_default();
        for (&key, entries) in returned {
            for (_, message) in entries {
                polls.entry(key).or_default().insert(*message);
            }
        }
    }

    /// Records that the final polls at `node` ended early.
    pub fn interrupt(&mut self, node: &str) {
        self.interrupted.insert(node.to_owned());
    }

    /// The nodes that replied to a final poll.
    pub fn nodes(&self) -> Vec<String> {
        self.returned.keys().cloned().collect()
    }

    /// Reports messages that are missing from a node's final polls.
    pub fn check(&self, keys: &BTreeMap<i64, KeyLog>, problems: &mut Problems) {
        for (node, returned) in &self.returned {
            if self.interrupted.contains(node) {
                continue;
            }

            let (mut missing, mut unreached) = (Vec::new(), 0);
            for (key, log) in keys {
                let is_returned =
                    |message| returned.get(key).is_some_and(|it| it.contains(message));
                for message in log.required_messages().filter(|it| !is_returned(*it)) {
                    if log.is_unreached(message, Some(node)) {
                        unreached += 1;
                    } else {
                        missing.push(format!("{message} of key {key}"));
                    }
                }
            }

            if !missing.is_empty() {
                problems.add_finding(
                    Rule::Stricter,
                    FindingKind::MissingData,
                    format!(
                        "{node} is missing {} that {} acknowledged or seen: {}",
                        plural(missing.len(), "message"),
                        was_or_were(missing.len()),
                        name_some(&missing)
                    ),
                );
            } else if unreached > 0 {
                let messages = plural(unreached, "message");
                problems.add_finding(
                    Rule::Stricter,
                    FindingKind::NoFinalReply,
                    format!("{node}'s final polls ran out of time with {messages} to go"),
                );
            }
        }
    }
}
