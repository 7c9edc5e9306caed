//! The event loop of a run. It connects the nodes with the network, the clients and the nemesis.
//!
//! **Nodes and clock.** A [`Host`] owns both. The nodes are real processes on the real clock, or
//! [`Node`](hubcast::node::Node)s in memory on a virtual clock. The loop has only lines to the
//! nodes, lines from the nodes, and a queue of events. So a virtual run is the same as a real one,
//! without the waiting.
//!
//! **Services.** Maelstrom's services are servers like the nodes, but they run in the engine. Their
//! messages have the same latency and loss, and are counted in the same way. Faults do not affect
//! them.
//!
//! **Phases.** A run begins with the `init` of all nodes. Then come the load and the final requests.
//! The file `phases.rs` has the details.

mod answers;

mod effects;
mod events;
mod explanations;
mod faults;
mod inbox;
mod lines;
mod net_log;
mod network;
mod observations;
pub mod orders;
mod phases;
mod progress;
mod requests;
mod snapshots;
mod story;
mod turns;

use std::collections::BTreeMap;
use std::time::Duration;

use crate::nodes::{Failure, Host};
use crate::recording::writer::Recording;
use crate::run::observer::Observer;
use crate::run::options::{Job, Options};
use crate::run::result::{Counts, KindCounts, RunResult};
use crate::run::spread::Spread;
use crate::workloads::transactions::Consistency;
use crate::workloads::{Load, Mark};
use crate::world::nemesis::Nemesis;
use crate::world::network::Network;
use crate::world::rng::Rng;
use crate::world::services::{self, Services};
use effects::Effects;
use events::Event;
use faults::{NodeSlot, State};
use hubcast::time::Instant;
use inbox::Inbox;
use lines::Outputs;
use orders::Orders;
use requests::{Client, Request};

/// How long a client waits for an answer, as in Maelstrom.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a node may take to answer `init`, as in Maelstrom. This is enough for the start of a
/// slow language on a busy machine. For `topology` the usual [`CLIENT_TIMEOUT`] applies.
const INIT_TIMEOUT: Duration = Duration::from_secs(10);

/// How often the progress line is redrawn.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

/// The beginning of the failure if a node writes a line that is not a message.
const MALFORMED: &str = "wrote a malformed line";

/// A phase of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    Init,
    Topology,
    Load,
    /// The time without requests after the load.
    Quiet,
    /// The final requests of the load.
    Final,
    /// Requests that Maelstrom does not send.
    Extra,
    /// The requests for the links' counters.
    Stats,
    Over,
}

/// A run in progress.
pub struct Engine<'a> {
    options: &'a Options,
    host: &'a mut dyn Host,
    recording: Recording,
    node_ids: Vec<String>,
    /// The index of each node and service, by name. Those of the services follow the nodes'.
    node_index: BTreeMap<String, usize>,
    services: Services,
    queue: BTreeMap<(Instant, u64), Event>,
    queued: u64,
    phase: Phase,
    load_start: Instant,
    network: Network,
    nemesis: Nemesis,
    /// The directions in which the present partition drops messages.
    cut: Vec<(usize, usize)>,
    effects: Effects,
    /// When each node was sent the poll that it has yet to answer.
    open_polls: BTreeMap<usize, Instant>,
    slots: Vec<NodeSlot>,
    start_rng: Rng,
    /// The last fault, while the nodes recover from it.
    recovering: Option<usize>,
    /// The spread of values during the last fault, until a fault begins or ends.
    spread: Option<Spread>,
    load: Box<dyn Load>,
    /// How many starts and ends of operations there were.
    mark_count: u64,
    clients: Vec<Client>,
    client_rng: Rng,
    /// Whose turn it is to begin an operation: a client's, or the nemesis's behind the last client.
    turn: usize,
    /// When the next client crashes; `None` if the load has no crashes.
    next_crash: Option<Instant>,
    final_start: Instant,
    /// Whether an operation is due and waits for a free client.
    is_operation_due: bool,
    /// The inboxes of the nodes and services. They are used only with Maelstrom's accidents.
    inboxes: Vec<Inbox>,
    /// How many lines the nodes have received.
    delivered_lines: i64,
    /// What the nodes' last lines mean for the next ones.
    outputs: Outputs,
    /// The nodes whose output Maelstrom would no longer read, each with a sentence that says why.
    ignored_nodes: BTreeMap<usize, String>,
    message_ids: u64,
    /// The length of all packets in the queue. Unit: bytes.
    bytes_in_transit: usize,
    /// For each (source, destination), one past the highest offset sent.
    stream_ends: BTreeMap<(usize, usize), u64>,
    /// For each node and service, how many messages from and to other servers there were.
    message_counts: Vec<u64>,
    observer: Observer,
    counts: Counts,
    /// The steps of a person, if there is one.
    pub orders: Option<&'a Orders>,
    /// Whether the story begins with the person's first step.
    waits_for_order: bool,
    /// Whether the nodes [describe](crate::transcript) each event. Then events happen one by one, and the
    /// run ends with the load.
    pub is_described: bool,
    show_progress: bool,
    /// When the progress line was last drawn, on the machine's clock.
    progress_drawn: Option<std::time::Instant>,
}

impl<'a> Engine<'a> {
    /// Creates a run that has not begun.
    pub fn new(
        options: &'a Options,
        load: Box<dyn Load>,
        host: &'a mut dyn Host,
        recording: Recording,
        show_progress: bool,
    ) -> Engine<'a> {
        let node_ids = options.node_ids();
        let servers = options.nodes + services::NAMES.len();
        let names = node_ids.iter().map(String::as_str).chain(services::NAMES);
        let node_index = names.map(String::from).zip(0..).collect();
        let timeout = load.timeout(options.network.latency);
        let kind = |(kind, &name): (usize, &&'static str)| KindCounts {
            name,
            timeout: timeout.unwrap_or(CLIENT_TIMEOUT),
            role: load.role(kind),
            ..KindCounts::default()
        };
        Engine {
            options,
            host,
            recording,
            node_ids,
            node_index,
            services: {
                let mut services = Services::new(options.seed);
                if options.has_accidents() {
                    services.disable_monotonic_reads();
                }
                services
            },
            queue: BTreeMap::new(),
            queued: 0,
            phase: Phase::Init,
            load_start: Instant::ZERO,
            network: Network::new(servers, options.network, options.seed),
            nemesis: options.create_nemesis(options.seed),
            cut: Vec::new(),
            effects: Effects::default(),
            open_polls: BTreeMap::new(),
            slots: (0..options.nodes).map(|_| NodeSlot::new()).collect(),
            start_rng: Rng::new(options.seed, "starts"),
            recovering: None,
            spread: None,
            mark_count: 0,
            clients: (0..options.clients().max(options.nodes))
                .map(|_| Client::default())
                .collect(),
            client_rng: Rng::new(options.seed, "clients"),
            turn: 0,
            next_crash: None,
            final_start: Instant::ZERO,
            is_operation_due: false,
            inboxes: (0..servers).map(|_| Inbox::default()).collect(),
            delivered_lines: 0,
            outputs: Outputs::default(),
            ignored_nodes: BTreeMap::new(),
            message_ids: 0,
            bytes_in_transit: 0,
            stream_ends: BTreeMap::new(),
            message_counts: vec![0; servers],
            observer: Observer::new(options.nodes),
            counts: Counts {
                kinds: load.kinds().iter().enumerate().map(kind).collect(),
                ..Counts::default()
            },
            load,
            orders: None,
            waits_for_order: false,
            is_described: false,
            show_progress,
            progress_drawn: None,
        }
    }

    /// Runs all phases.
    ///
    /// # Errors
    ///
    /// [`Failure`] if a node dies, sends a malformed message or does not answer `init`, if a file
    /// cannot be written, or if the testbed receives a signal.
    pub fn run(mut self) -> Result<(RunResult, Recording), Failure> {
        let result = self.run_phases();
        if self.progress_drawn.is_some() {
            crate::terminal::clear_progress();
        }
        if let Err(failure) = result {
            self.recording.flush()?;
            return Err(self.explain_failure(failure));
        }
        let stalls = self.host.stalls().into_iter();
        self.counts.stalls = stalls
            .filter(|stall| stall.end >= self.load_start)
            .collect();
        self.record_late_answers()?;
        self.recording.flush()?;
        let mut verdict = self.load.verdict();
        self.explain_old_answers(&mut verdict);
        verdict.warnings.extend(self.effects.warnings());
        let options = self.options;
        if options.job == Job::Test
            && options.consistency.is_none()
            && let Some(models) = options.consistency()
            && models != Consistency::STRICT_SERIALIZABLE
        {
            verdict.notes.push(format!(
                "this run checked {}, but Maelstrom's default is strict-serializable: pass \
                 --consistency-models strict-serializable to match it",
                models.names().join(", ")
            ));
        }
        let result = RunResult::new(options, self.counts, verdict);
        Ok((result, self.recording))
    }

    fn run_phases(&mut self) -> Result<(), Failure> {
        if self.show_progress {
            self.schedule(Instant::ZERO, Event::Progress);
        }
        self.ask_all_nodes(|| Request::Init)?;
        while self.phase != Phase::Over {
            self.draw_progress();
            if !self.is_described
                && let Err(failure) = self.handle_due_events()
            {
                self.check_failure(failure)?;
            }
            self.follow_orders()?;
            if self.is_described && self.is_over() {
                self.end_story()?;
            }
            if self.is_idle() {
                self.begin_next_phase()?;
                if matches!(self.phase, Phase::Extra | Phase::Over) {
                    // There may be no extra requests. Then the next phase begins at once.
                    continue;
                }
            }
            // The queue is never empty. It has the timeout of each waiting client, and in the other
            // phases the start of the next phase.
            let until = self.queue.keys().next().map_or(Instant::ZERO, |key| key.0);
            let until = match self.orders {
                Some(_) => until.min(self.host.now() + orders::INTERVAL),
                None => until,
            };
            let received = self.host.wait(until);
            let handled = received.and_then(|received| match received {
                Some((node, line)) => self.handle_line(node, &line),
                None if self.is_described => self.handle_next_event(),
                None => Ok(()),
            });
            let handled = handled.and_then(|()| self.record_known_values());
            if let Err(failure) = handled {
                self.check_failure(failure)?;
            }
        }
        Ok(())
    }

    /// Whether the run follows a story. Its clients send only its requests and the final reads.
    fn is_story(&self) -> bool {
        self.recording.has_values
    }

    /// The node to which a client sends its requests.
    fn node_of(&self, client: usize) -> usize {
        client % self.node_ids.len()
    }

    /// Creates the next position in the history.
    fn create_mark(&mut self, time: Instant) -> Mark {
        self.mark_count += 1;
        Mark {
            index: self.mark_count,
            time,
        }
    }
}

#[cfg(test)]
mod tests;
