//! Runs a story with a few nodes, and describes each event: `./run.sh trace [FILE]`.
//!
//! **The story.** A [story](crate::story) has the clients'
//! requests and the faults. The nodes run in virtual time. They are the same as in every other run.
//!
//! **The transcript.** Each line has the time, a space-time diagram (one lane for each node, time
//! goes down), and a sentence: which node did what, and for what reason. The sentences are made
//! from the nodes' messages and log events.
//!
//! **Forecasts.** Some sentences are about the future: when a node will send its batch, or when it
//! will probe again. Nodes have no I/O, so the tracer copies the node and moves the copy's clock
//! forward. The forecast is right as long as the node receives nothing else. If a message changes
//! it, another sentence reports the new time, with the reason.
//!
//! **The run.** The [engine](crate::run::engine) carries out the story, as it does with any program.
//! The tracer is the [`Host`] of the nodes, and describes what they do. So it can look into each node
//! before and after a turn.

mod events;
mod forecast;
mod host;
mod log;
mod messages;
mod packet;
pub mod picture;
mod steps;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::Path;
use std::time::Duration;

use hubcast::config::Config;
use hubcast::event::Level;
use hubcast::interval_set::IntervalSet;
use hubcast::time::Instant;
use hubcast::workload::Name;
use hubcast::workload::broadcast::Broadcast;

use crate::causes::diagram::{self, Sentence, Tone};
use crate::causes::ending::Findings;
use crate::nodes::simulation::Simulation;
use crate::nodes::{Failure, Host, cluster};
use crate::recording::writer::Recording;
use crate::run::engine::Engine;
use crate::run::options::{Concurrency, Job, Options};
use crate::run::result::RunResult;
use crate::story::{Action, Story};
use crate::workloads::Operation;
use crate::world::network::NetworkConfig;
use packet::Packet;

/// The story that is run if the user names none.
pub const DEFAULT_STORY: &str = include_str!("../story/default.story");

/// How long nodes in memory continue after the last event of a story without an `end`, while they are
/// still active. Without this limit, it would never end if a node stays cut off, because the others probe
/// it forever.
///
/// It is longer than three probes of a leaf, and than a recovery after a restart.
pub const MAX_REST: Duration = Duration::from_secs(10);

/// The most nodes whose lanes leave room for text in 80 columns. Larger stories are text only.
const MAX_LANES: usize = 9;

/// The explanation of the marks.
const LEGEND: &str = "\
@ client request   o sent   *<--- received   x--- dropped
# story step   [ batch waiting for more values   ! a node's event or decision
";

/// The reason why a node has a turn.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Cause {
    /// A client's request, or a step of the story.
    Story,
    Timer,
    /// A neighbour's message.
    Message {
        from: usize,
        is_probe: bool,
    },
}

/// The description of a run with a story.
#[derive(Debug, Default)]
pub struct Transcript {
    /// The printed text.
    pub text: String,
    /// The sentences of the text.
    pub sentences: Vec<Sentence>,
    /// The messages between nodes, in the order in which they were sent.
    pub messages: Vec<Transfer>,
    /// When a node stopped holding values: it sent them, or its batch departed with no need to.
    pub departures: BTreeSet<(usize, Instant)>,
    /// What the workload's checker found.
    pub findings: Findings,
}

/// A message from one node to another.
#[derive(Clone, Debug)]
pub struct Transfer {
    pub src: usize,
    pub dest: usize,
    pub kind: Kind,
    /// The values in the message.
    pub values: Vec<i64>,
    pub sent: Instant,
    /// When the message has arrived or was dropped, and whether it has arrived. One that waits for its
    /// node has not arrived. `None` if it is under way at the end.
    pub end: Option<(Instant, bool)>,
}

impl Transfer {
    /// Whether the message was lost, or did not reach its node.
    pub fn was_dropped(&self) -> bool {
        self.end.is_some_and(|(_, has_arrived)| !has_arrived)
    }
}

/// The kinds of messages between nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Kind {
    /// It has new values.
    #[default]
    Delta,
    /// An ack without values.
    Ack,
    /// It has only values that were sent before.
    Retransmission,
    /// An ack that reports holes.
    HoleReport,
    /// A digest, or the request for one.
    Digest,
}

/// The nodes of a run, which describe it. Pairs of nodes are (source, destination).
struct Tracer<'a> {
    story: &'a Story,
    simulation: Simulation,
    /// The nodes and lines of the next turns.
    arrivals: VecDeque<(usize, Vec<u8>)>,
    /// The directions that are cut.
    cut: BTreeSet<(usize, usize)>,
    cause: Cause,
    /// Each node and each neighbour that has to watch over it.
    watching: BTreeSet<(usize, usize)>,
    /// For each suspect, when its neighbour will probe it next.
    next_probes: BTreeMap<(usize, usize), Option<Instant>>,
    /// One past the last offset that a node has sent to a neighbour.
    stream_ends: BTreeMap<(usize, usize), u64>,
    /// The messages that have not reached their nodes, by their `id` in the recording.
    packets: BTreeMap<u64, Packet>,
    /// The nodes that are down and for which no further messages can wait.
    full: BTreeSet<usize>,
    /// The values for nodes that were down when a client sent them.
    late_values: BTreeSet<i64>,
    /// The values without an answer so far, by the client and the `msg_id` of the request.
    requests: BTreeMap<(String, i64), i64>,
    /// The values that nodes have accepted.
    accepted: BTreeSet<i64>,
    /// The time of the last event.
    last_event: Instant,
    transcript: Transcript,
}

/// Whether the transcript can describe the requests of a story, and its end. It has no reads and no
/// counters. Other stories run in the [engine](crate::run::engine) alone.
pub fn can_describe(story: &Story) -> bool {
    let is_read =
        |(_, action): &(Instant, Action)| action.asked_node().is_some() && !action.is_write();
    matches!(story.workload, Name::Broadcast | Name::Kafka) && !story.actions.iter().any(is_read)
}

/// Runs a story, and returns the transcript.
/// The recording, with the values of each node, is in `folder`.
///
/// # Errors
///
/// [`Failure`] if a file cannot be written.
pub fn run_story(story: &Story, folder: &Path) -> Result<Transcript, Failure> {
    let config = Config {
        log: Level::Debug,
        within: story.within,
        workload: story.workload,
        // In memory a journal needs only a name. There is no such folder.
        data_dir: story.has_journals.then(|| "journals".into()),
        ..Config::default()
    };
    let names = (0..story.nodes).map(cluster::name).collect();
    let mut simulation = Simulation::new(names, &config, None)?;
    let earlier = warm_up(story);
    if story.is_warm {
        let mut options = options(story, earlier.clone());
        options.time_limit = MAX_REST * 100;
        run(&options, &[], &mut simulation, Recording::create(folder)?)?;
    }
    let mut recording = Recording::create(folder)?;
    recording.has_values = true;
    simulation.begin_run(Some(folder))?;
    let steps = story.actions.iter();
    let steps = steps.map(|(at, action)| (*at - Instant::ZERO, action.clone()));
    let mut options = options(story, steps.collect());
    if !matches!(story.actions.last(), Some((_, Action::End))) {
        options.time_limit += MAX_REST;
    }
    let mut tracer = Tracer {
        simulation,
        story,
        arrivals: VecDeque::new(),
        cut: BTreeSet::new(),
        cause: Cause::Story,
        watching: BTreeSet::new(),
        next_probes: BTreeMap::new(),
        stream_ends: BTreeMap::new(),
        packets: BTreeMap::new(),
        full: BTreeSet::new(),
        late_values: BTreeSet::new(),
        requests: BTreeMap::new(),
        accepted: BTreeSet::new(),
        last_event: Instant::ZERO,
        transcript: Transcript::default(),
    };
    tracer.describe_beginning();
    let result = run(&options, &earlier, &mut tracer, recording)?;
    tracer.transcript.findings = findings(&result);
    tracer.describe_end(&options);
    Ok(tracer.transcript)
}

/// Runs the steps of a story in the engine, one event at a time. The nodes have already handled
/// the `earlier` requests.
fn run(
    options: &Options,
    earlier: &[(Duration, Action)],
    nodes: &mut dyn Host,
    recording: Recording,
) -> Result<RunResult, Failure> {
    let mut load = options.create_load();
    // Otherwise the checker would take their values for ones that no client sent.
    for (index, (_, action)) in earlier.iter().enumerate() {
        let client = options.clients() + index;
        if let Some(operation) = action.operation(options.workload, &mut *load, client) {
            load.handle_begin(&Operation {
                client,
                ..operation
            });
        }
    }
    let mut engine = Engine::new(options, load, nodes, recording, false);
    engine.is_described = true;
    engine.run().map(|(result, _)| result)
}

/// What the checker found in a story's run.
pub fn findings(result: &RunResult) -> Findings {
    Findings {
        problems: result.problems.clone(),
        warnings: result.verdict.warnings.clone(),
    }
}

/// The requests that precede a `warm` story, one per node; none for other stories. They avoid the
/// story's own values, which would otherwise be everywhere before it starts.
pub fn warm_up(story: &Story) -> Vec<(Duration, Action)> {
    let request = |(node, value)| match story.is_log() {
        true => (Duration::ZERO, Action::Send(node, value)),
        false => (Duration::ZERO, Action::Broadcast(node, value)),
    };
    let unused = (1..).filter(|value| story.values().all(|used| used != *value));
    let nodes = if story.is_warm { story.nodes } else { 0 };
    (0..nodes).zip(unused).map(request).collect()
}

/// The options of a run that has these steps, and ends with the last one.
pub fn options(story: &Story, steps: Vec<(Duration, Action)>) -> Options {
    let requests = |node: usize| {
        let is_own = |(_, action): &&(Duration, Action)| action.asked_node() == Some(node);
        steps.iter().filter(is_own).count()
    };
    // A client waits for an answer, so each request may need one of its own.
    let clients = (0..story.nodes).map(requests).max();
    let defaults = Options::new(Job::Workload);
    Options {
        seed: story.seed.unwrap_or(defaults.seed),
        workload: story.workload,
        nodes: story.nodes,
        network: NetworkConfig {
            latency: story.latency,
            ..NetworkConfig::default()
        },
        rate: 0.0,
        time_limit: steps.last().map_or(Duration::ZERO, |(at, _)| *at),
        concurrency: Concurrency::EachNode(clients.unwrap_or_default().max(1)),
        virtual_time: true,
        accidents: Some(false),
        steps,
        ..defaults
    }
}

/// The items, separated by spaces.
fn spaced(items: impl IntoIterator<Item = impl ToString>) -> String {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    items.join(" ")
}

impl Tracer<'_> {
    /// Adds the legend and the head of the diagram.
    fn describe_beginning(&mut self) {
        let names: Vec<String> = (0..self.story.nodes).map(cluster::name).collect();
        let leaves = match self.story.nodes {
            2 => "n1 is its leaf".into(),
            3 => "n1 and n2 are its leaves".into(),
            nodes => format!("n1 to n{} are its leaves", nodes - 1),
        };
        let ms = self.story.latency.as_millis();
        let rest = match self.story.is_log() {
            true => " and the leader of term 0".into(),
            false => format!(", {leaves}"),
        };
        let words = format!("n0 is the hub{rest}; latency {ms} ms");
        if self.story.nodes > MAX_LANES {
            self.transcript.text = diagram::head([], &words);
            return;
        }
        let names = names.iter().map(String::as_str);
        self.transcript.text =
            LEGEND.lines().map(diagram::fill).collect::<String>() + &diagram::head(names, &words);
    }

    /// Adds the last sentence: the reason for the end, and the values that each node has.
    fn describe_end(&mut self, options: &Options) {
        let is_idle = self.is_idle() && self.packets.values().all(|packet| packet.is_waiting);
        let reason = match options.steps.last() {
            Some((_, Action::End)) => "the story ends",
            _ if is_idle => "the nodes are idle",
            _ => "the nodes are still active",
        };
        let messages = self.transcript.messages.len();
        let result = if self.story.is_log() {
            self.logs()
        } else {
            self.describe_values()
        };
        let words = format!("{reason} after {messages} messages: {result}");
        self.line(Tone::Bold, &[], &words);
    }

    /// Describes which of the accepted values the nodes have, for the last sentence.
    fn describe_values(&self) -> String {
        let (mut incomplete, mut down, mut lost) =
            (Vec::new(), String::new(), self.accepted.clone());
        for node in 0..self.story.nodes {
            if self.is_down(node) {
                down += &format!("; n{node} is down");
                continue;
            }
            let is_missing = |value: &i64| !self.values(node).contains(*value);
            lost.retain(is_missing);
            let missing = spaced(self.accepted.iter().copied().filter(is_missing));
            if !missing.is_empty() {
                incomplete.push(format!("n{node} is missing {missing}"));
            }
        }
        let accepted = spaced(&self.accepted);
        match lost.len() {
            _ if accepted.is_empty() => "no node has accepted a value".into(),
            0 if !incomplete.is_empty() => {
                format!("of the values {accepted}, {}{down}", incomplete.join(", "))
            }
            0 if down.is_empty() => format!("all nodes have {accepted}"),
            0 => format!("all running nodes have {accepted}{down}"),
            1 => format!("the acknowledged value {} was lost", spaced(lost)),
            _ => format!("the acknowledged values {} were lost", spaced(lost)),
        }
    }

    fn values(&self, node: usize) -> &IntervalSet {
        self.simulation
            .cluster
            .node::<Broadcast>(node)
            .workload()
            .values()
    }

    /// A printed time. Unit: seconds since the story's beginning.
    fn clock(&self, at: Instant) -> f64 {
        (at - self.simulation.began).as_micros() as f64 / 1e6
    }

    /// Adds a sentence to the transcript.
    fn line(&mut self, tone: Tone, marks: &[(usize, char)], words: &str) {
        self.line_about(None, tone, marks, words);
    }

    /// Adds a sentence, which may be about the message with this index in [`Transcript::messages`].
    fn line_about(
        &mut self,
        message: Option<usize>,
        tone: Tone,
        marks: &[(usize, char)],
        words: &str,
    ) {
        let sentence = Sentence {
            at: self.last_event,
            marks: marks.to_vec(),
            message,
            is_fault: false,
            words: words.into(),
        };
        self.transcript.text += &match self.story.nodes {
            lanes @ ..=MAX_LANES => diagram::draw(lanes, &sentence, tone),
            _ => {
                let unmarked = Sentence {
                    marks: Vec::new(),
                    ..sentence.clone()
                };
                diagram::draw(0, &unmarked, tone)
            }
        };
        self.transcript.sentences.push(sentence);
    }

    fn is_down(&self, node: usize) -> bool {
        self.simulation.cluster.is_down(node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::in_scratch_folder;

    /// The sentences of the default story's transcript, one per line.
    fn default_text() -> String {
        let story = DEFAULT_STORY.parse().expect("a story");
        let transcript = in_scratch_folder(|folder| run_story(&story, folder));
        let sentences = transcript.expect("a run").sentences.into_iter();
        sentences.map(|sentence| sentence.words + "\n").collect()
    }

    #[test]
    fn after_the_default_story_all_nodes_have_all_values_and_its_text_is_always_the_same() {
        let text = default_text();
        assert!(
            text.contains(" messages: all nodes have 11 12 13"),
            "{text}"
        );
        assert_eq!(text, default_text());
    }

    #[test]
    fn the_recording_of_a_long_story_grows_linearly() {
        let size = |values: u64| {
            let steps: String = (1..=values)
                .map(|value| format!("{} broadcast n{} {value}\n", value * 100, value % 5))
                .collect();
            in_scratch_folder(|folder| {
                let transcript =
                    run_story(&steps.parse().expect("a story"), folder).expect("a run");
                assert_eq!(transcript.findings.problems, [""; 0]);
                std::fs::metadata(folder.join("messages.jsonl"))
                    .expect("a recording")
                    .len()
            })
        };
        let (short, long) = (size(300), size(1200));
        assert!(long <= 4 * short, "{short} bytes, then {long}");
    }

    #[test]
    fn the_default_story_shows_batches_holes_probes_and_restarts() {
        let text = default_text();
        for part in [
            "n0 starts a batch, which departs at 2.794 s (in 194 ms)",
            "ack 0; the network drops it",
            "n4 reports a gap to n0: offset 0 is missing and overdue",
            "n0 retransmits 2 items to n4, from offset 0 (n4 reported a",
            "ack 1: the link is cut",
            "n0 marks n3 as suspect: no ack for 1.61 s",
            "(timeout); next probe in 0.25 s",
            "(round-robin); next probe in 0.25 s",
            "n3 still suspects n0: the message proves only that n0 can send",
            "n0 marks n3 as healthy",
            "n0 detects a restart of n2",
            "n0 sends n2 sync [11-16]",
        ] {
            assert!(text.contains(part), "{part}:\n{text}");
        }
    }
}
