//! The committed offsets: a node must not lose a commit. Maelstrom does not check them, so all
//! rules are the testbed's own.
//!
//! - The offsets that one node lists never decrease. They are at least the offsets that the node
//!   has acknowledged or listed before.
//! - At the end, they are at least the offsets that any node has acknowledged.
//! - They are never above the offsets that clients have committed.
//!
//! For each key, the checker stores only the highest offsets: one of each node and two of all
//! nodes.

use std::collections::BTreeMap;

use super::Offsets;
use crate::workloads::{AnomalyKind, Mark, Peak, Problems, Rule};

/// The committed offsets of all keys.
#[derive(Debug, Default)]
pub struct Committed {
    keys: BTreeMap<i64, Commits>,
}

/// The commits of one key.
#[derive(Debug, Default)]
struct Commits {
    /// The highest offset in a request.
    requested: Option<i64>,
    /// The highest offset that a node has acknowledged.
    acknowledged: Option<i64>,
    /// For each node, the highest offset that it has acknowledged or listed.
    listed: BTreeMap<String, Option<Peak>>,
}

impl Committed {
    /// A client begins to commit these offsets.
    pub fn begin_commit(&mut self, offsets: &Offsets) {
        for (&key, &offset) in offsets {
            let requested = &mut self.keys.entry(key).or_default().requested;
            *requested = (*requested).max(Some(offset));
        }
    }

    /// `node` has acknowledged a commit.
    pub fn handle_commit_ok(&mut self, when: [Mark; 2], node: &str, offsets: &Offsets) {
        for (&key, &offset) in offsets {
            let commits = self.keys.entry(key).or_default();
            commits.acknowledged = commits.acknowledged.max(Some(offset));
            // A lower offset than before is no mistake: clients may commit in any order.
            let peak = commits.listed.entry(node.to_owned()).or_default();
            let _ = Peak::update(peak, when, offset);
        }
    }

    /// `node` has listed this offset of a key, or none. `is_final` means that the request came
    /// after everything else.
    pub fn handle_list_ok(
        &mut self,
        when: [Mark; 2],
        (node, is_final): (&str, bool),
        key: i64,
        offset: Option<i64>,
        problems: &mut Problems,
    ) {
        let commits = self.keys.entry(key).or_default();
        let lists = match offset {
            Some(offset) => format!("{node} listed offset {offset} of key {key} as committed"),
            None => format!("{node} listed no committed offset for key {key}"),
        };
        if offset > commits.requested {
            let highest = match commits.requested {
                Some(requested) => format!("the highest commit was {requested}"),
                None => "no client had committed one".into(),
            };
            problems.add_stricter(format!("{lists}, but {highest}"));
        }
        let peak = commits.listed.entry(node.to_owned()).or_default();
        // No offset is below 0, so -1 stands for no offset.
        if let Some(before) = Peak::update(peak, when, offset.unwrap_or(-1)) {
            let text = format!("{lists}, but had already acknowledged or listed offset {before}");
            problems.add_anomaly(Rule::Stricter, AnomalyKind::ForgottenCommit, text);
        } else if let Some(highest) = commits.acknowledged.filter(|_| is_final)
            && offset < Some(highest)
        {
            problems.add_stricter(format!(
                "{lists} at the end of the run, but a node had acknowledged offset {highest}"
            ));
        }
    }
}
