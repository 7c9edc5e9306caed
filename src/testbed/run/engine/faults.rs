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
use super::{Engine, INIT_TIMEOUT};
use crate::nodes::{Failure, cluster};
use crate::run::result::Fault;
use crate::run::spread::{self, Spread};
use crate::world::nemesis::{FaultStart, FaultStep, Tool, separates_nodes};
use hubcast::json::{Json, encode_str};
use hubcast::time::Instant;

/// How many messages are kept for a node that is down or paused, as in Maelstrom.
const MAX_KEPT: usize = 10;

/// The maximum time until a restarted node gets its `init`.
///
/// It is long enough for some client to send a request before, and short compared to the recovery
/// from a crash.
const INIT_DELAY: Duration = Duration::from_millis(50);

/// The state of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Up,
    Paused,
    Down,
    /// The node was restarted, and has not answered its `init` yet.
    Starting,
}

/// The place of a node in the run. It stays the same when the node is restarted.
#[derive(Debug)]
pub struct NodeSlot {
    pub state: State,
    /// The number of the present incarnation, from 1 on.
    incarnation: i64,
    /// When the node was last started or resumed.
    up_since: Instant,
    /// Whether the present incarnation has got its `init`.
    has_init: bool,
    /// How many requests it got before its `init`.
    pub early_requests: usize,
    /// The last line that it was sent.
    pub last_line: Vec<u8>,
    /// The oldest messages for the node while it is not up.
    kept: Vec<KeptLine>,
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
    /// The slot of a node that was started with the run.
    pub fn new() -> NodeSlot {
        NodeSlot {
            state: State::Up,
            incarnation: 1,
            up_since: Instant::ZERO,
            has_init: true,
            early_requests: 0,
            last_line: Vec::new(),
            kept: Vec::new(),
        }
    }

    /// Whether the node has run without interruption since `time`.
    pub fn was_up_since(&self, time: Instant) -> bool {
        self.state == State::Up && self.up_since <= time
    }
}

impl Engine<'_> {
    /// Begins or ends a fault, whichever is the nemesis' next step.
    pub(super) fn handle_fault_step(&mut self, now: Instant) -> Result<(), Failure> {
        self.end_turn();
        match self.nemesis.next_step(self.options.nodes) {
            FaultStep::Begin(fault) => self.begin_fault(now, fault),
            FaultStep::End(tool) => self.end_fault(now, tool),
        }
    }

    /// Ends all faults.
    pub(super) fn end_faults(&mut self, now: Instant) -> Result<(), Failure> {
        while let Some(tool) = self.nemesis.end_oldest() {
            self.end_fault(now, tool)?;
        }
        Ok(())
    }

    pub(super) fn begin_fault(&mut self, now: Instant, fault: FaultStart) -> Result<(), Failure> {
        // The measurement of the last recovery ends here, also if it is not complete.
        if let Some(fault) = self.recovering.take() {
            self.counts.faults[fault].was_interrupted = true;
        }
        self.observer.stop();
        self.end_spread(now);
        let (tool, kind) = (fault.tool(), fault.kind());
        let nodes = match fault {
            FaultStart::Partition(_, directions) => {
                self.recording.record_cut(now, kind, &directions)?;
                self.network.cut(&directions);
                self.counts.separations +=
                    usize::from(separates_nodes(self.options.nodes, &directions));
                self.cut = directions;
                Vec::new()
            }
            FaultStart::Kill(_, nodes) => {
                for &node in &nodes {
                    self.host.kill(node)?;
                    self.slots[node].state = State::Down;
                    // The streams of its next incarnation begin at offset 0.
                    self.stream_ends.retain(|(src, _), _| *src != node);
                }
                self.recording
                    .record_node_event(now, "kill", kind, &nodes)?;
                nodes
            }
            FaultStart::Pause(_, mut nodes) => {
                nodes.retain(|&node| self.slots[node].state == State::Up);
                for &node in &nodes {
                    self.host.pause(node)?;
                    self.slots[node].state = State::Paused;
                }
                self.recording
                    .record_node_event(now, "pause", kind, &nodes)?;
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
        self.spread = Some(Spread::new(fault));
        self.schedule(now + spread::DETECTION_TIME, Event::ObserveSpread { fault });
        Ok(())
    }

    /// Ends the measurement of the spread during the last fault.
    fn end_spread(&mut self, now: Instant) {
        if let Some(spread) = self.spread.take() {
            let fault = &mut self.counts.faults[spread.fault];
            (fault.accepted, fault.spread_times) = spread.end(now);
        }
    }

    pub(super) fn end_fault(&mut self, now: Instant, tool: Tool) -> Result<(), Failure> {
        self.end_spread(now);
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
                self.recording.record_heal(now)?;
                self.network.heal(&std::mem::take(&mut self.cut));
            }
            Tool::Kill => {
                for &node in &nodes {
                    self.restart(now, node)?;
                }
                self.recording
                    .record_node_event(now, "start", kind, &nodes)?;
            }
            Tool::Pause => {
                self.recording
                    .record_node_event(now, "resume", kind, &nodes)?;
                for &node in &nodes {
                    // The node may have been killed meanwhile.
                    if self.slots[node].state == State::Paused {
                        self.host.resume(node)?;
                        self.deliver_kept(now, node)?;
                    }
                }
            }
        }
        if self.nemesis.is_idle() {
            if let Some(count) = self.load.require_accepted() {
                self.observer.begin(count);
                self.recovering = Some(index);
                self.schedule(now, Event::ObserveRecovery { fault: index });
            } else {
                self.counts.faults[index].is_unobservable = true;
            }
        } else {
            self.counts.faults[index].was_interrupted = true;
        }
        Ok(())
    }

    pub(super) fn restart(&mut self, now: Instant, node: usize) -> Result<(), Failure> {
        self.host.start(node)?;
        // Maelstrom reads the output of a new process with a new thread.
        self.ignored_nodes.remove(&node);
        let slot = &mut self.slots[node];
        slot.state = State::Starting;
        slot.incarnation += 1;
        (slot.has_init, slot.early_requests) = (false, 0);
        let incarnation = slot.incarnation;
        if self.is_described {
            return self.send_second_init(now, node, incarnation);
        }
        let delay = INIT_DELAY.mul_f64(self.start_rng.fraction());
        self.schedule(now + delay, Event::Init { node, incarnation });
        Ok(())
    }

    /// Sends `init` to a restarted node.
    pub(super) fn send_second_init(
        &mut self,
        now: Instant,
        node: usize,
        incarnation: i64,
    ) -> Result<(), Failure> {
        let slot = &mut self.slots[node];
        if slot.state != State::Starting || slot.incarnation != incarnation {
            return Ok(());
        }
        slot.has_init = true;
        let client = format!("c{}", self.clients.len() + self.node_ids.len() + node);
        let line = cluster::line(&client, &self.node_ids[node], |body| {
            body.word("type", "init");
            body.int("msg_id", incarnation);
            body.text("node_id", &self.node_ids[node]);
            body.list("node_ids", &self.node_ids, |id, out| encode_str(id, out));
        });
        self.schedule(now + INIT_TIMEOUT, Event::InitTimeout { node, incarnation });
        self.log_send(now, &line);
        self.write_to(node, &line)
    }

    /// Returns the failure of a restarted node that has not answered its `init` in time.
    pub(super) fn handle_init_timeout(&self, node: usize, incarnation: i64) -> Result<(), Failure> {
        let slot = &self.slots[node];
        if slot.state == State::Starting && slot.incarnation == incarnation {
            // The node may have answered when its output was no longer read.
            let reason = self.ignored_nodes.get(&node);
            let reason = reason.map_or(String::new(), |reason| format!(": {reason}"));
            let text = format!(
                "did not reply to its second init within {} s{reason}",
                INIT_TIMEOUT.as_secs()
            );
            return Err(Failure::of(node, text));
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
        let slot = &self.slots[node];
        if slot.state != State::Starting || slot.incarnation != in_reply_to {
            return Ok(());
        }
        if body.get("type").and_then(Json::as_str) != Some("init_ok") {
            return Err(Failure::of(node, unexpected(body, "init")));
        }
        self.deliver_kept(now, node)
    }

    /// A node is up again, and gets the messages that were kept for it.
    fn deliver_kept(&mut self, now: Instant, node: usize) -> Result<(), Failure> {
        self.slots[node].state = State::Up;
        self.slots[node].up_since = now;
        for KeptLine { packet, line } in std::mem::take(&mut self.slots[node].kept) {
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
        let slot = &mut self.slots[node];
        let is_early = slot.state == State::Starting && packet.is_none();
        slot.early_requests += usize::from(is_early && !slot.has_init);
        if slot.state == State::Up || is_early {
            if let Some(id) = packet {
                self.recording.record_recv(now, id)?;
            }
            return self.write_to(node, &line);
        }
        if slot.kept.len() < MAX_KEPT {
            slot.kept.push(KeptLine { packet, line });
            packet.inspect(|id| self.host.handle_delay(*id));
        } else if let Some(id) = packet {
            self.drop_message(now, id, "down")?;
        }
        Ok(())
    }

    /// Counts and records that a message is dropped. The reason is that in the recording.
    pub(super) fn drop_message(
        &mut self,
        now: Instant,
        id: u64,
        why: &'static str,
    ) -> Result<(), Failure> {
        self.counts.server.dropped += 1;
        self.host.handle_drop(id, why);
        Ok(self.recording.record_drop(now, id, why)?)
    }

    pub(super) fn deliver(&mut self, now: Instant, packet: Packet) -> Result<(), Failure> {
        if self.network.is_cut(packet.src, packet.dest) {
            return self.drop_packet(now, packet);
        }
        self.handle_arrival(now, packet)
    }

    /// A partition drops a packet.
    pub(super) fn drop_packet(&mut self, now: Instant, packet: Packet) -> Result<(), Failure> {
        self.bytes_in_transit -= packet.line.len();
        self.drop_message(now, packet.id, "partition")
    }

    /// A packet has reached its destination: a service, or the inbox of a node.
    pub(super) fn handle_arrival(&mut self, now: Instant, packet: Packet) -> Result<(), Failure> {
        if packet.dest >= self.node_ids.len() {
            self.bytes_in_transit -= packet.line.len();
            return self.answer_as_service(now, packet);
        }
        match self.network.take_inbox_turn(now, packet.dest) {
            // The packet goes through the queue even if its turn is now. If the real clock is late,
            // other events may be due before it.
            Some(turn) => self.schedule(turn, Event::LeaveInbox(packet)),
            None => self.leave_inbox(now, packet)?,
        }
        Ok(())
    }

    /// The inbox of a node delivers a packet.
    pub(super) fn leave_inbox(&mut self, now: Instant, packet: Packet) -> Result<(), Failure> {
        self.bytes_in_transit -= packet.line.len();
        self.deliver_line(now, packet.dest, Some(packet.id), packet.line)
    }
}
