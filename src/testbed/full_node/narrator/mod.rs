//! Narrates a story on the full node, as a [transcript](crate::explain::transcript). The sentences
//! come from the nodes' messages and log events.
//!
//! **Forecasts.** Some sentences predict when a node will [flush](hubcast::gossip::schedule) its
//! batch or [probe](hubcast::link) again. Nodes do no I/O, so the tracer copies the node and
//! advances the copy's clock. The forecast holds as long as the node receives nothing else. If a
//! message changes it, another sentence gives the new time and the reason.
//!
//! **The run.** The [engine](crate::run::engine) executes the story, as it does for any program.
//! The tracer is the nodes' [`Host`], so it can inspect each node before and after a
//! [turn](hubcast::node).

mod batches;
mod events;
mod forecast;
mod host;
mod log;
mod messages;
mod packet;
mod reasons;
mod steps;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::Path;
use std::time::Duration;

use hubcast::config::Config;
use hubcast::event::Level;
use hubcast::interval_set::IntervalSet;
use hubcast::time::Instant;
use hubcast::workload::json_set::JsonBroadcast;

use super::simulation::Simulation;
use crate::explain::causes::LaneMark;
use crate::explain::causes::diagram::{RequestStage, Sentence, Topic};
use crate::explain::transcript::{HUB, Kind, MAX_REST, Transcript, Transfer, TransferEnd};
use crate::explain::transcript::{options, spaced, text, warm_up};
use crate::nodes::{Host, NodeState, wire};
use crate::recording::reader::Fate;
use crate::recording::writer::Recording;
use crate::run::engine::{Engine, Mode, ProgressLine};
use crate::run::options::Options;
use crate::run::result::FinishedRun;
use crate::story::{Action, Story, Subject};
use crate::support::failure::Failure;
use crate::support::terminal::{self, Style};
use crate::support::words::join;
use crate::workloads::Operation;
use crate::world::network::Timing;
use batches::Announcement;
use packet::Packet;

/// The time limit for the warm-up. It is only a safeguard: the run ends once the nodes are idle.
const MAX_WARM_UP: Duration = MAX_REST.saturating_mul(100);

const LEGEND: &str = "\
@ client request   o sent   *<--- received   x--- dropped   ~--- queued
# story step   [ batch waiting for more values   ! a node's event or decision
";

/// What triggered a node's turn.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Cause {
    /// A client's request or a story step.
    Story,
    Timer,
    /// A neighbour's message.
    Message {
        from: usize,
        is_probe: bool,
    },
}

/// Runs the nodes and narrates what they do. Node pairs are (source, destination).
struct Tracer<'a> {
    story: &'a Story,
    simulation: Simulation,
    /// The lines awaiting delivery, each with its destination, and its packet if a node sent it.
    arrivals: VecDeque<(usize, Vec<u8>, Option<Packet>)>,
    /// The packet whose line the engine is about to hand over.
    next_packet: Option<Packet>,
    cause: Cause,
    /// The (node, neighbour) pairs where the node has asked the neighbour to watch it.
    watching: BTreeSet<(usize, usize)>,
    /// When each node will next probe each of its suspects; `None` if no probe is planned.
    next_probes: BTreeMap<(usize, usize), Option<Instant>>,
    /// The sentences about the hub's pending batch.
    announcements: Vec<Announcement>,
    /// One past the last offset that a node has sent to a neighbour.
    stream_ends: BTreeMap<(usize, usize), u64>,
    /// Undelivered messages, by their `id` in the recording.
    packets: BTreeMap<(u64, Timing), Packet>,
    /// The nodes that are down and have a full queue.
    full_queues: BTreeSet<usize>,
    /// The nodes that have had their first `init`.
    initialised: BTreeSet<usize>,
    /// The values that clients sent to a node while it was down.
    queued_values: BTreeSet<i64>,
    /// The values of pending requests, by client and `msg_id`.
    requests: BTreeMap<(String, i64), i64>,
    /// The values that nodes have accepted.
    accepted: BTreeSet<i64>,
    /// The time of the event being described, which new sentences carry.
    last_event: Instant,
    /// See [`Host::take_states`].
    states: Vec<(Instant, usize, NodeState)>,
    /// Whether the nodes still have few enough values to list them after each turn.
    is_watched: bool,
    transcript: Transcript,
}

impl<'a> Tracer<'a> {
    fn new(story: &'a Story, simulation: Simulation) -> Tracer<'a> {
        Tracer {
            simulation,
            story,
            arrivals: VecDeque::new(),
            next_packet: None,
            cause: Cause::Story,
            watching: BTreeSet::new(),
            next_probes: BTreeMap::new(),
            announcements: Vec::new(),
            stream_ends: BTreeMap::new(),
            packets: BTreeMap::new(),
            full_queues: BTreeSet::new(),
            initialised: BTreeSet::new(),
            queued_values: BTreeSet::new(),
            requests: BTreeMap::new(),
            accepted: BTreeSet::new(),
            last_event: Instant::ZERO,
            states: Vec::new(),
            is_watched: true,
            transcript: Transcript::default(),
        }
    }
}

/// Whether a story can be transcribed. Transcripts don't support reads or counters, so stories that
/// use them run directly in the [engine](crate::run::engine).
pub fn can_describe(story: &Story) -> bool {
    let is_read =
        |(_, action): &(Instant, Action)| action.target_node().is_some() && !action.is_write();
    match story.subject() {
        Subject::Broadcast | Subject::Log => !story.actions.iter().any(is_read),
        Subject::Counter | Subject::Registers => false,
    }
}

/// Runs a story and returns its transcript and the finished run. Records the run, with each node's
/// values, in `dir`.
pub fn run_story(story: &Story, dir: &Path) -> Result<(Transcript, FinishedRun), Failure> {
    let mut simulation = start_nodes(story)?;

    // The warm-up is a run of its own on the same nodes. It is not narrated, and the story's
    // recording replaces its files. A log always needs one, in which the voters found the cluster.
    let warm_up_steps = warm_up(story);
    if story.is_warm || story.is_log() {
        let mut options = options(story, warm_up_steps.clone());
        options.load.time_limit = MAX_WARM_UP;
        run(&options, &[], &mut simulation, Recording::create(dir)?)?;
    }

    let mut recording = Recording::create(dir)?;
    recording.has_values = true;
    simulation.begin_run(Some(dir))?;

    let options = narrated_options(story);
    let mut tracer = Tracer::new(story, simulation);
    tracer.describe_start();
    let finished = run(&options, &warm_up_steps, &mut tracer, recording)?;
    tracer.describe_end();
    Ok((tracer.transcript, finished))
}

/// Creates the story's nodes in memory. They log at the debug level, because many sentences come
/// from their log events.
fn start_nodes(story: &Story) -> Result<Simulation, Failure> {
    let config = Config {
        log: Level::Debug,
        latency_target: story.within,
        workload: story.workload,
        // An in-memory journal only needs a name; the directory does not exist.
        data_dir: story.has_journals.then(|| "journals".into()),
        ..Config::default()
    };
    let names = (0..story.nodes).map(wire::name).collect();
    Simulation::new(names, &config, None)
}

/// The options for the story's own steps. Without an `end` step, the nodes get time to settle.
fn narrated_options(story: &Story) -> Options {
    let steps = story
        .actions
        .iter()
        .map(|(at, action)| (*at - Instant::ZERO, action.clone()));
    let mut options = options(story, steps.collect());

    if !story.has_end() {
        options.load.quiet = MAX_REST;
        options.load.time_limit += MAX_REST;
    }
    options
}

/// Runs a story's steps in the engine, one event at a time. The nodes have already handled the
/// `earlier` requests.
fn run(
    options: &Options,
    earlier: &[(Duration, Action)],
    nodes: &mut dyn Host,
    recording: Recording,
) -> Result<FinishedRun, Failure> {
    let mut load = options.create_load();
    // Otherwise the checker would think that no client sent these values.
    for (index, (_, action)) in earlier.iter().enumerate() {
        let client = options.clients() + index;
        if let Some(operation) = action.operation(options.workload, &mut *load, client) {
            load.handle_begin(&Operation {
                client,
                ..operation
            });
        }
    }

    let mut engine = Engine::new(options, load, nodes, recording, ProgressLine::Hidden);
    engine.mode = Mode::Transcript;
    engine.run().completed()
}

impl Tracer<'_> {
    fn describe_start(&mut self) {
        if text::has_lanes(self.story) {
            self.transcript.text = LEGEND.lines().map(terminal::fill).collect();
        }
        let roles = text::describe_roles(self.story);
        self.transcript.text += &text::heading(self.story, &roles, self.story.latency);
    }

    /// Adds the closing summary: why the run ended and which values each node has.
    fn describe_end(&mut self) {
        let is_idle = self.is_idle() && self.packets.values().all(|packet| packet.is_queued);
        let reason = if self.story.has_end() {
            "the story ends"
        } else if is_idle {
            "the nodes are idle"
        } else {
            "the nodes are still active"
        };

        let messages = self.transcript.count_messages();
        let result = if self.story.is_log() {
            self.logs()
        } else {
            let has_value = |node, value| self.values(node).contains(value);
            let is_down = |node| self.is_down(node);
            text::describe_values(self.story, &self.accepted, is_down, has_value)
        };
        let words = format!("{reason} after {messages}: {result}");
        let is_active = !is_idle;
        self.line_about(Topic::Summary { is_active }, None, Style::Bold, &[], &words);
    }

    fn values(&self, node: usize) -> &IntervalSet {
        let node = self.simulation.cluster.node::<JsonBroadcast>(node);
        node.workload().integers()
    }

    /// Converts `at` to seconds since the start of the story.
    fn clock(&self, at: Instant) -> f64 {
        (at - self.simulation.began).as_micros() as f64 / 1e6
    }

    /// Adds a sentence, with a mark on the lane of each node in `marks`.
    fn line(&mut self, style: Style, marks: &[(usize, LaneMark)], words: &str) {
        self.line_about(Topic::Other, None, style, marks, words);
    }

    /// Adds a sentence about a `topic`, optionally linked to a message.
    fn line_about(
        &mut self,
        topic: Topic,
        packet: Option<&Packet>,
        style: Style,
        marks: &[(usize, LaneMark)],
        words: &str,
    ) {
        let sentence = Sentence {
            at: self.last_event,
            marks: marks.to_vec(),
            message: packet.map(|it| it.index),
            timing: packet.map_or(Timing::OnTime, |it| it.timing),
            is_fault: false,
            topic,
            words: words.into(),
        };
        self.transcript.add(self.story, style, sentence);
    }

    fn is_down(&self, node: usize) -> bool {
        self.simulation.cluster.is_down(node)
    }
}
