//! The start, the end and the effects of faults, and the measurement of the recovery.
//!
//! As in Maelstrom, a killed node is started again with the same arguments. It gets `init` again,
//! but no `topology`. While a node is down or paused, the oldest messages for it are kept, and are
//! delivered when it runs again. A client's request may arrive before the `init`, and the node's
//! answer to it counts. If a node is killed before it has answered a client, the client waits until
//! its timeout.

use std::time::Duration;

use super::answers::unexpected;
use super::events::{Event, Packet};
use super::requests::no_reply;
use super::{Engine, INIT_TIMEOUT};
use crate::nodes::{Failure, cluster};
use crate::recording::event::{self, NodeChange};
use crate::run::options::Options;
use crate::run::result::Fault;
use crate::run::spread;
use crate::world::nemesis::{FaultStart, FaultStep, Nemesis, Tool, separates_nodes};
use crate::world::network::DropReason;
use crate::world::rng::Rng;
use hubcast::json::Json;
use hubcast::time::Instant;

/// How many messages are kept for a node that is down or paused, as in Maelstrom.
const MAX_KEPT: usize = 10;

/// The maximum time until a restarted node gets its `init`.
///
/// It is long enough for some client to send a request before, and short compared to the recovery
/// from a crash.
const INIT_DELAY: Duration = Duration::from_millis(50);

/// The state of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum State {
    #[default]
    Up,
    Paused,
    Down,
    /// The node was restarted, and has not answered its `init` yet.
    Starting,
}

/// The place of a node in the run. It stays the same when the node is restarted.
#[derive(Debug, Default)]
pub struct NodeSlot {
    pub state: State,
    /// How often the node was restarted.
    restarts: i64,
    /// When the node was last restarted.
    started_at: Instant,
    /// When the node was last started or resumed.
    up_since: Instant,
    /// Whether the node was restarted and has not been sent its `init` yet.
    needs_init: bool,
    /// How many requests it got before its `init`.
    pub early_requests: usize,
    /// The last line that it was sent.
    pub last_line: Vec<u8>,
    /// The length of the longest line that it was sent. Unit: bytes.
    pub longest_line: usize,
    /// The oldest messages for the node while it is not up.
    kept: Vec<KeptLine>,
    /// The type of the node's last message to a peer that had no `msg_id`.
    pub kind_without_id: String,
    /// The type of the first reply to such a message, and a sentence about it.
    pub unrequested_reply: Option<(String, String)>,
}

/// A message for a node that is down or paused.
#[derive(Debug)]
struct KeptLine {
    /// The message's `id` in the recording if another server has sent it; `None` for a client's
    /// request.
    packet: Option<u64>,
    line: Vec<u8>,
}

impl NodeSlot {
    /// The number of the current incarnation, starting at 1.
    fn incarnation(&self) -> i64 {
        self.restarts + 1
    }

    /// Whether the node has run without interruption since `time`.
    pub fn was_up_since(&self, time: Instant) -> bool {
        self.state == State::Up && self.up_since <= time
    }

    /// Whether the same process has been alive since `time`, paused or not.
    pub fn was_alive_since(&self, time: Instant) -> bool {
        self.state != State::Down && self.started_at <= time
    }

    /// Whether this incarnation is still expected to reply to its `init`.
    fn awaits_init_ok(&self, incarnation: i64) -> bool {
        self.state == State::Starting && self.incarnation() == incarnation
    }

    /// Notes that the node was restarted. Returns its new incarnation.
    fn restart(&mut self, now: Instant) -> i64 {
        (self.state, self.started_at) = (State::Starting, now);
        (self.needs_init, self.early_requests) = (true, 0);
        self.restarts += 1;
        self.incarnation()
    }

    /// Notes that the node is up again. Returns the messages that were kept for it.
    fn come_up(&mut self, now: Instant) -> Vec<KeptLine> {
        (self.state, self.up_since) = (State::Up, now);
        std::mem::take(&mut self.kept)
    }
}

/// The nemesis, and the state in which it has left each node.
#[derive(Debug)]
pub struct Faults {
    pub nemesis: Nemesis,
    pub slots: Vec<NodeSlot>,
    start_rng: Rng,
}

impl Faults {
    pub fn new(options: &Options) -> Faults {
        Faults {
            nemesis: options.create_nemesis(options.seed),
            slots: (0..options.nodes).map(|_| NodeSlot::default()).collect(),
            start_rng: Rng::new(options.seed, "starts"),
        }
    }

    pub fn is_up(&self, node: usize) -> bool {
        self.slots[node].state == State::Up
    }

    pub fn is_down(&self, node: usize) -> bool {
        self.slots[node].state == State::Down
    }

    /// Draws the time from a node's restart to its `init`.
    fn draw_init_delay(&mut self) -> Duration {
        INIT_DELAY.mul_f64(self.start_rng.fraction())
    }
}

impl Engine<'_> {
    /// Begins or ends a fault, whichever is the nemesis' next step.
    pub(super) fn handle_fault_step(&mut self, now: Instant) -> Result<(), Failure> {
        self.clients.end_turn();
        match self.faults.nemesis.next_step(self.options.nodes) {
            FaultStep::Begin(fault) => self.begin_fault(now, fault),
            FaultStep::End(tool) => self.end_fault(now, tool),
        }
    }

    /// Ends all faults.
    pub(super) fn end_faults(&mut self, now: Instant) -> Result<(), Failure> {
        while let Some(tool) = self.faults.nemesis.end_oldest() {
            self.end_fault(now, tool)?;
        }
        Ok(())
    }

    pub(super) fn begin_fault(&mut self, now: Instant, fault: FaultStart) -> Result<(), Failure> {
        self.observations.interrupt(now, &mut self.counts.faults);
        let (tool, kind) = (fault.tool(), fault.kind());
        let nodes = match fault {
            FaultStart::Partition(_, directions) => {
                let cut = event::Event::Cut {
                    kind,
                    directions: directions.clone(),
                };
                self.recording.record(now, cut)?;

                self.counts.separations +=
                    usize::from(separates_nodes(self.options.nodes, &directions));
                self.transport.cut(directions);
                Vec::new()
            }
            FaultStart::Kill(_, nodes) => {
                for &node in &nodes {
                    self.host.kill(node)?;
                    self.faults.slots[node].state = State::Down;
                    self.transport.reset_streams(node);
                }
                self.recording
                    .record_nodes(now, NodeChange::Kill, kind, &nodes)?;
                nodes
            }
            FaultStart::Pause(_, mut nodes) => {
                nodes.retain(|&node| self.faults.is_up(node));
                for &node in &nodes {
                    self.host.pause(node)?;
                    self.faults.slots[node].state = State::Paused;
                }
                self.recording
                    .record_nodes(now, NodeChange::Pause, kind, &nodes)?;
                nodes
            }
        };
        self.counts.faults.push(Fault {
            tool,
            kind,
            nodes,
            start: now,
            end: None,
            recovery: None,
            was_interrupted: false,
            accepted: 0,
            spread_times: Vec::new(),
            is_unobservable: false,
        });
        let fault = self.counts.faults.len() - 1;
        self.observations.begin_spread(fault);
        self.queue
            .schedule(now + spread::DETECTION_TIME, Event::ObserveSpread { fault });
        Ok(())
    }

    pub(super) fn end_fault(&mut self, now: Instant, tool: Tool) -> Result<(), Failure> {
        self.observations.end_spread(now, &mut self.counts.faults);
        let mut faults = self.counts.faults.iter();
        let open = faults.rposition(|fault| fault.tool == tool && fault.end.is_none());
        let Some(index) = open else {
            return Ok(());
        };
        let fault = &mut self.counts.faults[index];
        fault.end = Some(now);
        let (kind, nodes) = (fault.kind, fault.nodes.clone());
        match tool {
            Tool::Partition => {
                self.recording.record(now, event::Event::Heal)?;
                self.transport.heal();
            }
            Tool::Kill => {
                for &node in &nodes {
                    self.restart(now, node)?;
                }
                self.recording
                    .record_nodes(now, NodeChange::Start, kind, &nodes)?;
            }
            Tool::Pause => {
                self.recording
                    .record_nodes(now, NodeChange::Resume, kind, &nodes)?;
                for &node in &nodes {
                    // The node may have been killed meanwhile.
                    if self.faults.slots[node].state == State::Paused {
                        self.host.resume(node)?;
                        self.deliver_kept(now, node)?;
                    }
                }
            }
        }
        if !self.faults.nemesis.is_idle() {
            self.counts.faults[index].was_interrupted = true;
        } else if let Some(count) = self.load.require_accepted() {
            self.observations.begin_recovery(index, count);
            self.queue
                .schedule(now, Event::ObserveRecovery { fault: index });
        } else {
            self.counts.faults[index].is_unobservable = true;
        }
        Ok(())
    }

    pub(super) fn restart(&mut self, now: Instant, node: usize) -> Result<(), Failure> {
        self.host.start(node)?;
        // Maelstrom reads the output of a new process with a new thread.
        self.outputs.ignored.remove(&node);
        let incarnation = self.faults.slots[node].restart(now);
        if self.is_described {
            return self.send_second_init(now, node, incarnation);
        }
        let delay = self.faults.draw_init_delay();
        self.queue
            .schedule(now + delay, Event::Init { node, incarnation });
        Ok(())
    }

    /// Sends `init` to a restarted node.
    pub(super) fn send_second_init(
        &mut self,
        now: Instant,
        node: usize,
        incarnation: i64,
    ) -> Result<(), Failure> {
        let slot = &mut self.faults.slots[node];
        if !slot.awaits_init_ok(incarnation) {
            return Ok(());
        }
        slot.needs_init = false;
        let client = format!("c{}", self.clients.restarter_of(node));
        let line = cluster::line(&client, &self.node_ids[node], |body| {
            body.word("type", "init");
            body.int("msg_id", incarnation);
            cluster::write_names(body, node, &self.node_ids);
        });
        self.queue
            .schedule(now + INIT_TIMEOUT, Event::InitTimeout { node, incarnation });
        self.log_send(now, &line);
        self.write_to(node, &line)
    }

    /// Returns the failure of a restarted node that has not answered its `init` in time.
    pub(super) fn handle_init_timeout(&self, node: usize, incarnation: i64) -> Result<(), Failure> {
        if self.faults.slots[node].awaits_init_ok(incarnation) {
            // The node may have answered when its output was no longer read.
            let reason = self.outputs.ignored.get(&node);
            return Err(no_reply(node, "its second init", INIT_TIMEOUT, reason));
        }
        Ok(())
    }

    /// Handles the answer of a restarted node to its `init`.
    pub(super) fn handle_second_init_ok(
        &mut self,
        now: Instant,
        node: usize,
        in_reply_to: i64,
        body: &Json<'_>,
    ) -> Result<(), Failure> {
        if !self.faults.slots[node].awaits_init_ok(in_reply_to) {
            return Ok(());
        }
        if body.get("type").and_then(Json::as_str) != Some("init_ok") {
            return Err(Failure::of(node, unexpected(body, "init")));
        }
        self.deliver_kept(now, node)
    }

    /// A node is up again, and gets the messages that were kept for it.
    fn deliver_kept(&mut self, now: Instant, node: usize) -> Result<(), Failure> {
        for KeptLine { packet, line } in self.faults.slots[node].come_up(now) {
            self.deliver_line(now, node, packet, line)?;
        }
        Ok(())
    }

    /// Delivers a line to a node, or keeps it until the node is up. `packet` is the message's `id`
    /// in the recording if another server has sent it.
    pub(super) fn deliver_line(
        &mut self,
        now: Instant,
        node: usize,
        packet: Option<u64>,
        line: Vec<u8>,
    ) -> Result<(), Failure> {
        let slot = &mut self.faults.slots[node];
        let is_early = slot.state == State::Starting && packet.is_none();
        slot.early_requests += usize::from(is_early && slot.needs_init);
        if slot.state == State::Up || is_early {
            if let Some(id) = packet {
                self.recording.record(now, event::Event::Receive { id })?;
            }
            return self.write_to(node, &line);
        }
        if slot.kept.len() < MAX_KEPT {
            slot.kept.push(KeptLine { packet, line });
            packet.inspect(|id| self.host.handle_delay(*id));
        } else if let Some(id) = packet {
            self.drop_message(now, id, DropReason::Down)?;
        }
        Ok(())
    }

    /// Counts and records that a message is dropped.
    pub(super) fn drop_message(
        &mut self,
        now: Instant,
        id: u64,
        why: DropReason,
    ) -> Result<(), Failure> {
        self.counts.server.dropped += 1;
        self.host.handle_drop(id, why);
        Ok(self.recording.record(now, event::Event::Drop { id, why })?)
    }

    pub(super) fn deliver(&mut self, now: Instant, packet: Packet) -> Result<(), Failure> {
        if self.transport.network.is_cut(packet.src, packet.dest) {
            return self.drop_packet(now, packet);
        }
        self.handle_arrival(now, packet)
    }

    /// A partition drops a packet.
    pub(super) fn drop_packet(&mut self, now: Instant, packet: Packet) -> Result<(), Failure> {
        self.transport.release(&packet);
        self.drop_message(now, packet.id, DropReason::Partition)
    }

    /// A packet has reached its destination: a service, or the inbox of a node.
    pub(super) fn handle_arrival(&mut self, now: Instant, packet: Packet) -> Result<(), Failure> {
        if self.transport.is_service(packet.dest) {
            self.transport.release(&packet);
            return self.answer_as_service(now, packet);
        }
        match self.transport.network.take_inbox_turn(now, packet.dest) {
            // The packet goes through the queue even if its turn is now. If the real clock is late,
            // other events may be due before it.
            Some(turn) => self.queue.schedule(turn, Event::LeaveInbox(packet)),
            None => self.leave_inbox(now, packet)?,
        }
        Ok(())
    }

    /// The inbox of a node delivers a packet.
    pub(super) fn leave_inbox(&mut self, now: Instant, packet: Packet) -> Result<(), Failure> {
        self.transport.release(&packet);
        self.deliver_line(now, packet.dest, Some(packet.id), packet.line)
    }
}
