//! Names the lives of a node: once n1 has restarted, it is n1b, and its first life is n1a.
//!
//! The names follow the recorded restarts, so they stay true if a port's incarnations are wrong.

use std::collections::BTreeMap;

use super::events::Delta;
use crate::nodes::wire;
use crate::workloads::Mark;

/// The restarts that have been described so far. A life is a number of earlier restarts.
#[derive(Default)]
pub struct Lives {
    /// The current life of each node that has restarted.
    current: BTreeMap<usize, usize>,
    /// The life that has sent each delta, by the delta's place in the recording.
    senders: BTreeMap<Mark, usize>,
    /// The last life to use each incarnation, by (node, incarnation).
    owners: BTreeMap<(usize, u64), usize>,
}

impl Lives {
    pub fn restart(&mut self, node: usize) {
        *self.current.entry(node).or_default() += 1;
    }

    /// Notes that the current life of its sender sends `delta`.
    pub fn send(&mut self, delta: &Delta) {
        let life = self.current(delta.src);
        self.senders.insert(delta.sent, life);
        if let Some(label) = delta.label {
            self.owners.insert((delta.src, label.incarnation), life);
        }
    }

    pub fn has_restarted(&self, node: usize) -> bool {
        self.current.contains_key(&node)
    }

    /// Whether the sender or the receiver of `delta` has restarted.
    pub fn has_restarted_end(&self, delta: &Delta) -> bool {
        self.has_restarted(delta.src) || self.has_restarted(delta.dest)
    }

    /// The lowest node that has restarted.
    pub fn find_restarted(&self) -> Option<usize> {
        self.current.keys().next().copied()
    }

    /// The name of a node's current life. That is just its own, until it restarts.
    pub fn name(&self, node: usize) -> String {
        self.name_life(node, self.current(node))
    }

    /// The name of the life that has sent the delta from `node` at this place.
    pub fn name_sender(&self, node: usize, sent: Mark) -> String {
        self.name_life(node, self.senders.get(&sent).copied().unwrap_or_default())
    }

    /// The name of the life that the ack in `delta` is for, if a later one has replaced that.
    pub fn name_dead_addressee(&self, delta: &Delta) -> Option<String> {
        let yours = delta.label.filter(|_| !delta.is_hello())?.yours;
        let life = *self.owners.get(&(delta.dest, yours))?;
        (life < self.current(delta.dest)).then(|| self.name_life(delta.dest, life))
    }

    /// The name of the life before a node's current one.
    pub fn name_previous(&self, node: usize) -> String {
        self.name_life(node, self.current(node).saturating_sub(1))
    }

    fn current(&self, node: usize) -> usize {
        self.current.get(&node).copied().unwrap_or_default()
    }

    fn name_life(&self, node: usize, life: usize) -> String {
        if self.has_restarted(node) {
            wire::name(node) + &letters(life)
        } else {
            wire::name(node)
        }
    }
}

/// Counts as a spreadsheet's columns do: a to z, then aa, ab and so on.
fn letters(life: usize) -> String {
    let first = (life / 26).checked_sub(1).map(letters).unwrap_or_default();
    format!("{first}{}", char::from(b'a' + (life % 26) as u8))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_letters_never_run_out() {
        let names = [0, 1, 25, 26, 27, 701, 702].map(letters);
        assert_eq!(names, ["a", "b", "z", "aa", "ab", "zz", "aaa"]);
    }
}
