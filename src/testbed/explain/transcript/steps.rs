//! Describes the steps of a story.

use std::collections::BTreeSet;

use hubcast::time::Instant;

use super::{LaneMark, Sentence, Style, Topic, Transcript};
use crate::story::{Action, Story};

impl Transcript {
    /// Adds the sentence for a caption, or for a step that begins or ends a fault.
    pub fn add_step(&mut self, story: &Story, at: Instant, step: &Action, has_journal: bool) {
        if let Action::Say(caption) = step {
            let mut sentence = Sentence::at_nodes(at, &[], LaneMark::Fault, caption.clone());
            sentence.topic = Topic::Caption;
            return self.add(story, Style::Bold, sentence);
        }
        let Some((node, words)) = describe_fault(step, story.nodes, has_journal, &self.cut) else {
            return;
        };

        let sentence = Sentence::at_nodes(at, &[node], LaneMark::Fault, words);
        self.add_fault(story, step, sentence);
    }

    /// Adds the `sentence` for a step that begins or ends a fault.
    pub fn add_fault(&mut self, story: &Story, step: &Action, sentence: Sentence) {
        let at = sentence.at;
        self.add(story, Style::Bold, sentence);
        step.change_cuts(story.nodes, &mut self.cut);
        if let Action::Kill(node) = *step {
            self.end_batches(node, at);
        }
        self.faults.push((at, step.clone()));
    }
}

/// Describes a step that begins or ends a fault. Returns the node in whose lane the step is marked,
/// and the sentence. Returns `None` for other steps. That includes a step such as `lose`, which
/// takes a later message and is mentioned in that message's sentence.
///
/// `cut` holds the (source, destination) pairs that are cut before the step. `has_journal` says
/// whether the nodes keep their values on disk.
fn describe_fault(
    step: &Action,
    nodes: usize,
    has_journal: bool,
    cut: &BTreeSet<(usize, usize)>,
) -> Option<(usize, String)> {
    Some(match step {
        Action::Isolate(node) => {
            let words = format!("PARTITION: n{node} is cut off from all other nodes");
            (*node, words)
        }
        Action::Cut(src, dest) => {
            let words = format!("ONE-WAY CUT: n{dest} receives no messages from n{src}");
            (*src, words)
        }
        Action::CutLink(one, other) => {
            let words = format!("CUT: n{one} and n{other} cannot reach each other");
            (*one, words)
        }

        Action::HealNode(node) => {
            let words = format!("HEAL: n{node} is reconnected to the other nodes");
            (*node, words)
        }
        Action::HealLink(one, other) => {
            let words = format!("HEAL: the link between n{one} and n{other} is restored");
            (*one, words)
        }
        Action::Heal => {
            // The step names no node, so its mark goes to the one with the most cut links.
            let count_cuts = |node: &usize| cut.iter().filter(|(src, _)| src == node).count();
            let node = (0..nodes).max_by_key(count_cuts);
            let words = "HEAL: all links are restored; the nodes are not notified";
            (node.unwrap_or_default(), words.into())
        }

        Action::Kill(node) => {
            let journal = if has_journal {
                ", but not its journal"
            } else {
                ""
            };
            let words = format!("KILL: n{node} crashes and loses its memory{journal}");
            (*node, words)
        }
        Action::Start(node) => (*node, format!("START: n{node} restarts")),

        Action::Broadcast(..)
        | Action::Send(..)
        | Action::Add(..)
        | Action::Read(_)
        | Action::Commit(..)
        | Action::Committed(_)
        | Action::Txn(..)
        | Action::Intercept(_)
        | Action::Say(_)
        | Action::End => return None,
    })
}
