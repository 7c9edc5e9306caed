//! The final polls, which read all logs from the beginning after all other operations.
//!
//! Maelstrom pools the final polls of all nodes. Our rule is stricter: each node's final polls must
//! return every known message, except those whose send failed with a definite error. A node that
//! returns none of the messages sent to its peers is [plainly wrong](Rule::PlainlyWrong).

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
    /// The (key, message) of each send that a node acknowledged.
    sends: BTreeMap<String, Vec<(i64, i64)>>,
}

/// The known messages that a node's final polls did not return.
#[derive(Default)]
struct Shortfall {
    /// Those that the polls should have returned, each named as in "12 of key 1".
    missing: Vec<String>,
    /// How many the polls had not got to when they ran out of time. The node may well have these.
    unreached: usize,
}

impl FinalPolls {
    /// Records a final poll. The checker must also get it as an ordinary one.
    pub fn add(&mut self, node: &str, returned: &Entries) {
        let polls = self.returned.entry(node.to_owned()).or_default();
        for (&key, entries) in returned {
            for (_, message) in entries {
                polls.entry(key).or_default().insert(*message);
            }
        }
    }

    /// Records that `node` acknowledged a send.
    pub fn add_send(&mut self, node: &str, key: i64, message: i64) {
        let sends = self.sends.entry(node.to_owned()).or_default();
        sends.push((key, message));
    }

    /// Whether other nodes acknowledged sends, and the final polls at `node` returned none of them.
    fn is_isolated(&self, node: &str) -> bool {
        let peers = self.sends.iter().filter(|(peer, _)| *peer != node);
        let mut sends = peers.flat_map(|(_, sends)| sends).peekable();
        let is_returned = |(key, message): &(i64, i64)| {
            let messages = self.returned[node].get(key);
            messages.is_some_and(|it| it.contains(*message))
        };
        sends.peek().is_some() && !sends.any(is_returned)
    }

    /// Records that the final polls at `node` ended early: a client lost its keys when one failed.
    pub fn interrupt(&mut self, node: &str) {
        self.interrupted.insert(node.to_owned());
    }

    /// The nodes that replied to a final poll.
    pub fn nodes(&self) -> Vec<String> {
        self.returned.keys().cloned().collect()
    }

    /// Reports each node whose final polls lack a known message, or else ran out of time.
    pub fn check(&self, keys: &BTreeMap<i64, KeyLog>, problems: &mut Problems) {
        for (node, returned) in &self.returned {
            // Its client stopped asking, so the node may have more than it returned.
            if self.interrupted.contains(node) {
                continue;
            }

            let Shortfall { missing, unreached } = find_shortfall(node, returned, keys);
            if !missing.is_empty() {
                let text = format!(
                    "{node} is missing {} that {} acknowledged or seen: {}",
                    plural(missing.len(), "message"),
                    was_or_were(missing.len()),
                    name_some(&missing)
                );
                let rule = if unreached == 0 && self.is_isolated(node) {
                    Rule::PlainlyWrong
                } else {
                    Rule::Stricter
                };
                problems.add_finding(rule, FindingKind::MissingData, text);
            } else if unreached > 0 {
                let messages = plural(unreached, "message");
                let text = format!("{node}'s final polls ran out of time with {messages} to go");
                problems.add_finding(Rule::Stricter, FindingKind::NoFinalReply, text);
            }
        }
    }
}

/// Compares the messages that `node` has `returned`, by key, with the logs of all `keys`.
fn find_shortfall(
    node: &str,
    returned: &BTreeMap<i64, IntervalSet>,
    keys: &BTreeMap<i64, KeyLog>,
) -> Shortfall {
    let mut shortfall = Shortfall::default();
    for (key, log) in keys {
        let returned = returned.get(key);
        for message in log.required_messages() {
            if returned.is_some_and(|messages| messages.contains(message)) {
                continue;
            }
            if log.has_stopped_before(message, Some(node)) {
                shortfall.unreached += 1;
            } else {
                shortfall.missing.push(format!("{message} of key {key}"));
            }
        }
    }
    shortfall
}
