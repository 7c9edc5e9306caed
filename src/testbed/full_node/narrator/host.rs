//! Runs the nodes for a story.
//!
//! The [`Tracer`] holds the nodes in memory. It passes them their input, one line of JSON at a
//! time, and describes what they do in sentences for the user.

use hubcast::json::Json;
use hubcast::message::Message;
use hubcast::time::Instant;

use super::{Cause, RequestStage, Tracer};
use crate::full_node::cluster::Next;
use crate::nodes::{Host, MAX_WATCHED, NodeState};
use crate::story::Action;
use crate::support::failure::Failure;
use crate::world::network::{DropReason, MessageFault, Timing};

impl Host for Tracer<'_> {
    fn now(&self) -> Instant {
        self.simulation.now()
    }

    fn send(&mut self, node: usize, line: &[u8]) -> Result<(), Failure> {
        let packet = self.next_packet.take();
        self.arrivals.push_back((node, line.to_owned(), packet));
        Ok(())
    }

    fn wait(&mut self, until: Instant) -> Result<Option<(usize, Vec<u8>)>, Failure> {
        loop {
            // Don't advance the clock while lines are waiting for delivery.
            let can_advance = self.arrivals.is_empty();
            let until = if can_advance { until } else { self.now() };
            match self.simulation.next(until) {
                Some(Next::Sent(node, line)) => {
                    self.handle_client_reply(node, &line);
                    return Ok(Some((node, line)));
                }
                Some(Next::Timer(node)) => {
                    self.begin_event(Cause::Timer);
                    let events = self.simulation.take_events(node)?;
                    self.describe_events(node, events);
                    self.note_values(node);
                }
                Some(Next::Event(never)) => match never {},
                None => {
                    let Some((node, line, packet)) = self.arrivals.pop_front() else {
                        return Ok(None);
                    };
                    match packet {
                        Some(packet) => self.receive(packet, &line)?,
                        None => self.receive_line(node, &line)?,
                    }
                    self.note_values(node);
                }
            }
        }
    }

    fn has_deadline(&self) -> bool {
        self.simulation.has_deadline()
    }

    fn handle_sending(&mut self, id: u64, src: usize, line: &[u8], fault: Option<MessageFault>) {
        self.last_event = self.now();
        self.describe_sending(id, src, line, fault);
    }

    fn handle_delivery(&mut self, id: u64, timing: Timing) {
        self.next_packet = self.packets.remove(&(id, timing));
    }

    fn handle_drop(&mut self, id: u64, timing: Timing, why: DropReason) {
        self.last_event = self.now();
        // A message dropped at send time has already been removed.
        if let Some(packet) = self.packets.remove(&(id, timing)) {
            self.describe_drop(&packet, why);
        }
    }

    fn handle_queueing(&mut self, id: u64, timing: Timing) {
        self.last_event = self.now();
        self.describe_queueing(id, timing);
    }

    fn handle_step(&mut self, step: &Action) {
        self.begin_event(Cause::Story);
        self.describe_step(step);
    }

    fn take_states(&mut self) -> Vec<(Instant, usize, NodeState)> {
        std::mem::take(&mut self.states)
    }

    fn is_idle(&self) -> bool {
        self.arrivals.is_empty() && self.simulation.is_idle()
    }

    fn kill(&mut self, node: usize) -> Result<(), Failure> {
        self.stream_ends.retain(|(src, _), _| *src != node);
        self.next_probes.retain(|(src, _), _| *src != node);
        self.simulation.kill(node)
    }

    fn start(&mut self, node: usize) -> Result<(), Failure> {
        self.full_queues.remove(&node);
        self.simulation.start(node)
    }
}

impl Tracer<'_> {
    /// Notes which values `node` has after a turn, for the recording.
    fn note_values(&mut self, node: usize) {
        if !self.is_watched || self.is_down(node) {
            return;
        }

        let values: Vec<i64> = if self.story.is_log() {
            let messages = self.log(node);
            messages.filter_map(|text| text.parse().ok()).collect()
        } else {
            self.values(node).iter().collect()
        };
        self.is_watched = values.len() <= MAX_WATCHED;
        self.states
            .push((self.now(), node, NodeState::Holding(values)));
    }

    /// Attributes the sentences that follow to `cause`, and dates them to the current time.
    fn begin_event(&mut self, cause: Cause) {
        self.cause = cause;
        self.last_event = self.now();
    }

    /// Delivers a line to `node`, and describes the effects. The line comes from one of the
    /// story's clients, or from the testbed itself. An invalid line is ignored.
    fn receive_line(&mut self, node: usize, line: &[u8]) -> Result<(), Failure> {
        let json = Json::parse(line).unwrap_or(Json::Null);
        let Ok(message) = Message::read(&json) else {
            return Ok(());
        };

        // A client's request has a value: a `broadcast` in `message`, and a `send` in `msg`. The
        // value is remembered, because the node's reply will not repeat it.
        let integer = |name| message.body.get(name).and_then(Json::as_int);
        if let Some(value) = integer("message").or(integer("msg")) {
            let msg_id = integer("msg_id").unwrap_or_default();
            self.requests.insert((message.src.into(), msg_id), value);
            return self.receive_request(node, line, value);
        }

        // Any other request is the testbed's own. Its effects are described only if it is the
        // `init` that follows a restart.
        let events = self.simulation.deliver(node, line)?;
        if message.kind() == Ok("init") {
            let is_first_start = self.initialised.insert(node);
            if !is_first_start {
                self.describe_events(node, events);
            }
        }
        Ok(())
    }

    /// Delivers a client's request to store `value`. The story's step has already described it, so
    /// it gets another sentence only if it was queued while the node was down.
    fn receive_request(&mut self, node: usize, line: &[u8], value: i64) -> Result<(), Failure> {
        self.begin_event(Cause::Story);

        let was_queued = self.queued_values.remove(&value);
        if was_queued {
            let item = self.item();
            let words = format!("n{node} receives the queued {item} {value} from its client");
            self.add_request(node, RequestStage::Dequeued, value, &words);
        }
        self.take_turn(node, line, None)
    }

    /// If `line` is `node`'s reply to a client's request to store a value, notes whether the node
    /// has accepted that value. Any other line is ignored.
    ///
    /// Any reply to a `broadcast` counts as acceptance, and gets no sentence. In a story for the
    /// replicated log (`kafka`), the reply gets a sentence with the value's offset or the error.
    fn handle_client_reply(&mut self, node: usize, line: &[u8]) {
        let json = Json::parse(line).unwrap_or(Json::Null);
        let Ok(Message { dest, body, .. }) = Message::read(&json) else {
            return;
        };
        let Some(msg_id) = body.get("in_reply_to").and_then(Json::as_int) else {
            return;
        };
        let Some(value) = self.requests.remove(&(dest.to_owned(), msg_id)) else {
            return;
        };

        if !self.story.is_log() {
            self.accepted.insert(value);
            return;
        }

        let reply = match body.get("offset").and_then(Json::as_int) {
            Some(offset) => {
                self.accepted.insert(value);
                format!("{value} has offset {offset}")
            }
            None => body.text("text").unwrap_or("an error").into(),
        };
        let words = format!("n{node} replies to its client: {reply}");
        self.add_request(node, RequestStage::Replied, value, &words);
    }

    /// The noun for what clients send: values or log messages.
    pub(super) fn item(&self) -> &'static str {
        if self.story.is_log() {
            "message"
        } else {
            "value"
        }
    }
}
