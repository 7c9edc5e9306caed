//! What a node can have known at a moment, whatever the protocol is.

use std::collections::BTreeMap;

use crate::recording::reader::{Party, Recorded};
use crate::workloads::Mark;

/// For each node, the last moment at which something that happened there can have led to what `node`
/// did at `until`: from there a chain of messages led to `node`. `None` if there was no such chain.
pub fn last_known_moments(run: &Recorded<'_>, node: usize, until: Mark) -> Vec<Option<Mark>> {
    let mut last = BTreeMap::from([(Party::Node(node), until)]);
    let sent_before = run.messages.partition_point(|each| each.sent <= until);
    let earlier = run.messages[..sent_before].iter().rev();
    for message in earlier.filter(|each| each.is_between_servers()) {
        // A message counts if it arrived before the last moment that counts at its receiver.
        if message.arrived.is_some() && message.arrived <= last.get(&message.dest).copied() {
            last.entry(message.src).or_insert(message.sent);
        }
    }
    let nodes = (0..run.nodes.len()).map(Party::Node);
    nodes.map(|node| last.get(&node).copied()).collect()
}
