//! Narrates a story on the star (`src/star.rs`), from nothing but its recording.
//!
//! The star logs nothing, and this module knows none of its timers. Each sentence follows from the
//! messages:
//!
//! - A **batch starts** for a leaf when the hub learns a value that the leaf did not send, and is
//!   **flushed** by the next delta to that leaf with a new offset.
//! - A delta with no new offset is a **retransmission**.
//! - A delta without values is an **ack** that found nothing to piggyback on.
//!
//! So the times are measured, and stay true if a reader changes a constant. It also means that any
//! program with the star's wire format gets the same transcript, such as `src/star.py`.

mod events;
mod messages;
mod stream;

use std::collections::{BTreeMap, BTreeSet};

use hubcast::json::Json;
use hubcast::time::Instant;
use hubcast::workload::Name;

use super::{HUB, LaneMark, Transcript, steps, text};
use crate::explain::causes::diagram::Sentence;
use crate::explain::causes::ending::{describe_failure, describe_read};
use crate::recording::reader::{Completion, Operation, Recorded};
use crate::sim::nodes::cluster;
use crate::sim::nodes::program::{Kind, Program};
use crate::sim::story::{Action, Story};
use crate::support::terminal::{self, Style};
use crate::support::words::{list, plural};
use crate::workloads::Mark;
use events::{Delta, Event};
use stream::Stream;

/// The star's built-in story. Its transcript fits one screen.
pub const STORY: &str = include_str!("../../../sim/story/star.story");

/// What follows each mark in the legend, which has only those that the transcript uses.
const MEANINGS: [(LaneMark, &str); 7] = [
    (LaneMark::Client, " client request"),
    (LaneMark::Sent, " sent"),
    (LaneMark::Received, "<--- received"),
    (LaneMark::Dropped, "--- dropped"),
    (LaneMark::Fault, " story step"),
    (LaneMark::Batch, " batch starts"),
    (LaneMark::Event, " batch flushed"),
];

/// The space between two entries of the legend.
const LEGEND_GAP: &str = "   ";

const NOTATION: &str =
    "delta 1:[11 12], ack 2 says \"my values from offset 1 on; I have your first 2\"";

/// Replays a recording, and describes each event.
struct Narrator<'a> {
    story: &'a Story,
    run: &'a Recorded<'a>,
    deltas: &'a [Delta],
    /// How many of the deltas belong to the warm-up. [`Transcript::messages`] has the others.
    warm_up_deltas: usize,
    /// The event being described.
    now: Mark,
    /// The values that have reached each node since it started.
    values: Vec<BTreeSet<i64>>,
    /// Each node's view of its links, by (node, neighbour).
    streams: BTreeMap<(usize, usize), Stream>,
    /// The directed links that are cut.
    cut: BTreeSet<(usize, usize)>,
    /// The story's values whose `broadcast` was acknowledged.
    accepted: BTreeSet<i64>,
    last_flush: Option<Flush>,
    transcript: Transcript,
}

/// The moment when the hub sent a batch to a leaf.
#[derive(Clone, Copy)]
struct Flush {
    batch_start: Instant,
    at: Instant,
}

/// The transcript of a story that `program` has run. `None` unless it is the star, or has shown that
/// it speaks the star's protocol by sending deltas and nothing else to other nodes.
pub fn narrate(story: &Story, program: &Program, run: &Recorded<'_>) -> Option<Transcript> {
    let deltas = events::read_deltas(run)?;
    let is_star = program.kind == Kind::Star || !deltas.is_empty();
    if !is_star || story.workload != Name::Broadcast {
        return None;
    }

    let mut narrator = Narrator::new(story, run, &deltas);
    for (at, event) in events::list_events(story, run, &deltas) {
        narrator.now = at;
        match event {
            Event::Step(Action::End) => break,
            Event::Step(step) => narrator.describe_step(step),
            Event::Request(node, operation) => narrator.describe_request(node, operation),
            Event::LateReply(node, operation) => narrator.describe_late_reply(node, operation),
            Event::Sent(index) => narrator.describe_sending(index),
            Event::Arrived(index) => narrator.describe_arrival(index),
            Event::Dropped(index, reason) => narrator.describe_drop(index, reason),
        }
    }
    Some(narrator.finish())
}

impl<'a> Narrator<'a> {
    fn new(story: &'a Story, run: &'a Recorded<'a>, deltas: &'a [Delta]) -> Narrator<'a> {
        Narrator {
            story,
            run,
            deltas,
            warm_up_deltas: deltas.partition_point(|delta| delta.sent < run.began),
            now: run.began,
            values: vec![BTreeSet::new(); story.nodes],
            streams: BTreeMap::new(),
            cut: BTreeSet::new(),
            accepted: BTreeSet::new(),
            last_flush: None,
            transcript: Transcript::default(),
        }
    }

    fn describe_step(&mut self, step: &Action) {
        if let Action::Say(caption) = step {
            return self.add(Style::Bold, &[], None, caption.clone());
        }
        if let Action::Kill(node) = *step {
            self.values[node].clear();
            self.streams.retain(|(owner, _), _| *owner != node);
        }

        // The star has no journal, whatever the story says.
        let has_journal = false;
        let nodes = self.story.nodes;
        if let Some((node, words)) = steps::describe_fault(step, nodes, has_journal, &self.cut) {
            self.add(Style::Bold, &[(node, LaneMark::Fault)], None, words);
            step.change_cuts(nodes, &mut self.cut);
        }
    }

    fn describe_request(&mut self, node: usize, operation: &Operation<'_>) {
        let value = find_value(operation);
        let request = match value {
            Some(value) => format!("a client sends n{node} the value {value}"),
            None => format!("a client sends n{node} a read"),
        };

        if self.run.is_down_at(node, self.now) {
            let words = format!("{request}; n{node} is down and does not reply");
            return self.add(Style::Plain, &[(node, LaneMark::Client)], None, words);
        }
        self.describe_reply(node, operation, &request);
    }

    fn describe_late_reply(&mut self, node: usize, operation: &Operation<'_>) {
        let request = match find_value(operation) {
            Some(value) => format!("n{node} receives the queued value {value} from its client"),
            None => format!("n{node} receives the queued read from its client"),
        };
        self.describe_reply(node, operation, &request);
    }

    /// Completes the sentence about a `request` that `node` has received, and acts on it.
    fn describe_reply(&mut self, node: usize, operation: &Operation<'_>, request: &str) {
        let words = if operation.outcome != Completion::Ok {
            format!(
                "{request}, and {}",
                describe_failure(self.run, Some(operation))
            )
        } else if let Some(values) = describe_read(operation) {
            format!("{request}; n{node} returns {values}")
        } else {
            format!("{request}; n{node} replies ok")
        };
        self.add(Style::Plain, &[(node, LaneMark::Client)], None, words);

        if let Some(value) = find_value(operation) {
            if operation.outcome == Completion::Ok && self.has_begun() {
                self.accepted.insert(value);
            }
            self.add_values(node, &[value], None);
        }
    }

    /// Gives a node values, from the neighbour `src` or else from a client. At the hub, a new one
    /// starts a batch for each other leaf that has none.
    fn add_values(&mut self, node: usize, values: &[i64], src: Option<usize>) {
        let count_before = self.values[node].len();
        self.values[node].extend(values);
        let has_new_value = self.values[node].len() > count_before;
        if node != HUB || !has_new_value {
            return;
        }

        let mut leaves = Vec::new();
        for leaf in (1..self.story.nodes).filter(|&leaf| Some(leaf) != src) {
            let stream = self.streams.entry((HUB, leaf)).or_default();
            if stream.batch_start.is_none() {
                stream.batch_start = Some(self.now.time);
                leaves.push(cluster::name(leaf));
            }
        }
        if !leaves.is_empty() {
            let words = format!("n{HUB} starts a batch for {}", list(leaves));
            self.add(Style::Plain, &[(HUB, LaneMark::Batch)], None, words);
        }
    }

    /// Adds the closing summary, and puts the legend and the heading in front.
    fn finish(mut self) -> Transcript {
        let reason = self.describe_ending();
        let messages = plural(self.transcript.messages.len(), "message");
        let words = format!("{reason} after {messages}: {}", self.describe_values());
        // The summary must appear even if the last event belongs to the warm-up.
        self.now = self.now.max(self.run.began);
        self.add(Style::Bold, &[], None, words);

        let warm_up = if self.story.is_warm {
            "; each node has already broadcast one value"
        } else {
            ""
        };
        let top = self.legend() + &text::heading(self.story, warm_up);
        self.transcript.text.insert_str(0, &top);
        self.transcript
    }

    /// Says why the transcript stops.
    fn describe_ending(&self) -> &'static str {
        let is_in_flight = |delta: &Delta| delta.arrived.is_none() && delta.dropped.is_none();
        let is_silent =
            self.streams.values().all(Stream::is_idle) && !self.deltas.iter().any(is_in_flight);

        if matches!(self.story.actions.last(), Some((_, Action::End))) {
            "the story ends"
        } else if is_silent {
            "silence"
        } else {
            "the nodes are still active"
        }
    }

    /// Says what the nodes have in the end. Only a node's final read proves that.
    fn describe_values(&self) -> String {
        let final_read = |node: usize| {
            let mut operations = self.run.operations.iter();
            operations
                .rfind(|operation| operation.node == Some(node))?
                .shown
                .as_ref()
        };
        let reads: Vec<_> = (0..self.story.nodes).map(final_read).collect();

        let is_down = |node| self.run.is_down_at(node, self.now);
        let has_value = |node: usize, value| reads[node].is_some_and(|read| read.contains(value));
        text::describe_values(self.story, &self.accepted, is_down, has_value)
    }

    /// Explains the marks that the transcript shows, and its notation for deltas.
    fn legend(&self) -> String {
        let sentences = self.transcript.sentences.iter();
        let used: BTreeSet<LaneMark> = sentences.filter_map(Sentence::mark).collect();
        let is_shown = |mark: &LaneMark| text::has_lanes(self.story) && used.contains(mark);

        // Lines break between the entries.
        let mut lines: Vec<String> = Vec::new();
        for (mark, meaning) in MEANINGS.iter().filter(|(mark, _)| is_shown(mark)) {
            let entry = format!("{mark}{meaning}");
            match lines.last_mut() {
                Some(line) if line.len() + LEGEND_GAP.len() + entry.len() <= terminal::width() => {
                    *line += &format!("{LEGEND_GAP}{entry}");
                }
                _ => lines.push(entry),
            }
        }

        lines.push(terminal::fill(NOTATION));
        lines.join("\n")
    }

    /// Whether the warm-up, which is not narrated, is over.
    fn has_begun(&self) -> bool {
        self.now >= self.run.began
    }

    /// Adds a sentence about the current event. `delta` is the index of the one that it describes.
    fn add(
        &mut self,
        style: Style,
        marks: &[(usize, LaneMark)],
        delta: Option<usize>,
        words: String,
    ) {
        if !self.has_begun() {
            return;
        }

        let sentence = Sentence {
            at: self.now.time,
            marks: marks.to_vec(),
            message: delta.and_then(|index| index.checked_sub(self.warm_up_deltas)),
            is_fault: false,
            words,
        };
        self.transcript.add(self.story, style, sentence);
    }
}

/// The value of a `broadcast`; `None` for a read.
fn find_value(operation: &Operation<'_>) -> Option<i64> {
    operation.request.get("value").and_then(Json::as_int)
}
