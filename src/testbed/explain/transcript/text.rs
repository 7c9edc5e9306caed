//! The heading, rows and summary of a transcript, which are the same for every node program.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Transcript, spaced};
use crate::explain::causes::diagram::{self, MAX_LANES, Sentence};
use crate::nodes::wire;
use crate::story::Story;
use crate::support::terminal::Style;
use crate::world::network::MessageFault;

/// The most values that a delta is shown with in full.
const MAX_VALUES: usize = 10;

/// Whether a story's transcript has a space-time diagram, and so needs a legend for its marks.
/// Larger stories get only the text.
pub fn has_lanes(story: &Story) -> bool {
    story.nodes <= MAX_LANES
}

/// Names the roles in a cluster whose hub is the first node.
pub fn describe_roles(story: &Story) -> String {
    let roles = match story.nodes {
        _ if story.is_log() => " and the leader of term 0".into(),
        1 => " and has no leaves".into(),
        2 => ", n1 is its leaf".into(),
        3 => ", n1 and n2 are leaves".into(),
        nodes => format!(", n1 to n{} are leaves", nodes - 1),
    };
    format!("n0 is the hub{roles}")
}

/// The row that names the lanes, and says how the nodes are set up.
pub fn heading(story: &Story, setup: &str, latency: Duration) -> String {
    let words = format!("{setup}; latency {} ms", latency.as_millis());

    let lanes = if has_lanes(story) { story.nodes } else { 0 };
    let names: Vec<String> = (0..lanes).map(wire::name).collect();
    diagram::head(names.iter().map(String::as_str), &words)
}

impl Transcript {
    /// Adds a sentence, and its row to the text.
    pub fn add(&mut self, story: &Story, style: Style, sentence: Sentence) {
        self.text += &if has_lanes(story) {
            diagram::draw(story.nodes, &sentence.marks, &sentence, style)
        } else {
            diagram::draw(0, &[], &sentence, style)
        };
        self.sentences.push(sentence);
    }
}

/// A delta's contents: `[11 12] at offset 4, ack 2`, or `ack 2` without values. The middle of a long
/// list is left out.
pub fn describe_delta(offset: u64, values: &[i64], ack: u64) -> String {
    let values = match values {
        [] => return format!("ack {ack}"),
        [first, second, .., last] if values.len() > MAX_VALUES => {
            format!("[{first} {second} ... {last}], {} values", values.len())
        }
        _ => format!("[{}]", spaced(values)),
    };
    format!("{values} at offset {offset}, ack {ack}")
}

/// The end of the sentence about sending a message with this `fault`. `loss` is that for a drop.
pub fn announce(fault: Option<MessageFault>, loss: &str) -> &str {
    match fault {
        None => "",
        Some(MessageFault::Lose) => loss,
        Some(MessageFault::Delay(_)) => "; it is delayed",
        Some(MessageFault::Duplicate(_)) => "; it is duplicated",
    }
}

/// Says which values the nodes have at the end of a story, out of the `accepted` values that they
/// acknowledged to clients. A value counts as lost if no running node has it. If any value is lost,
/// the sentence names only the lost values.
///
/// ```text
/// all nodes have 11 12 13
/// of the values 11 12, n1 is missing 12; n2 is down
/// the acknowledged value 11 was lost
/// ```
pub fn describe_values(
    story: &Story,
    accepted: &BTreeSet<i64>,
    is_down: impl Fn(usize) -> bool,
    has_value: impl Fn(usize, i64) -> bool,
) -> String {
    if accepted.is_empty() {
        return "no node has accepted a value".into();
    }

    let mut incomplete = Vec::new();
    let mut down = String::new();
    let mut lost = accepted.clone();
    for node in 0..story.nodes {
        if is_down(node) {
            down += &format!("; n{node} is down");
            continue;
        }

        let is_missing = |value: &i64| !has_value(node, *value);
        lost.retain(is_missing);
        let missing = spaced(accepted.iter().copied().filter(is_missing));
        if !missing.is_empty() {
            incomplete.push(format!("n{node} is missing {missing}"));
        }
    }

    let accepted = spaced(accepted);
    if lost.len() > 1 {
        format!("the acknowledged values {} were lost", spaced(lost))
    } else if let Some(value) = lost.first() {
        format!("the acknowledged value {value} was lost")
    } else if !incomplete.is_empty() {
        format!("of the values {accepted}, {}{down}", incomplete.join(", "))
    } else if down.is_empty() {
        format!("all nodes have {accepted}")
    } else {
        format!("all running nodes have {accepted}{down}")
    }
}
