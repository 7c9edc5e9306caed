//! Hosts the nodes inside the tracer, running and describing each turn.

use hubcast::json::Json;
use hubcast::message::Message;
use hubcast::time::Instant;

use super::packet::Packet;
use super::{Cause, Style, Tracer};
use crate::sim::nodes::Host;
use crate::sim::nodes::cluster::{self, Next};
use crate::sim::story::Action;
use crate::sim::world::network::DropReason;
use crate::support::failure::Failure;

impl Host for Tracer<'_> {
    fn now(&self) -> Instant {
        self.simulation.now()
    }

    fn send(&mut self, node: usize, line: &[u8]) -> Result<(), Failure> {
        self.arrivals.push_back((node, line.to_owned()));
        Ok(())
    }

    fn wait(&mut self, until: Instant) -> Result<Option<(usize, Vec<u8>)>, Failure> {
        loop {
            // Don't advance the clock while lines are waiting for delivery.
            let can_advance = self.arrivals.is_empty();
            let until = if can_advance { until } else { self.now() };
            match self.simulation.next(until) {
                Some(Next::Sent(node, line)) => {
                    self.describe_reply(node, &line);
                    return Ok(Some((node, line)));
                }
                Some(Next::Timer(node)) => {
                    (self.cause, self.last_event) = (Cause::Timer, self.now());
                    let events = self.simulation.take_events(node)?;
                    self.describe_events(node, events);
                }
                Some(Next::Event(never)) => match never {},
                None => match self.arrivals.pop_front() {
                    Some((node, line)) => self.receive_line(node, &line)?,
                    None => return Ok(None),
                },
            }
        }
    }

    fn handle_sending(&mut self, id: u64, src: usize, line: &[u8], is_lost: bool) {
        self.last_event = self.now();
        self.describe_sending(id, src, line, is_lost);
    }

    fn handle_drop(&mut self, id: u64, why: DropReason) {
        self.last_event = self.now();
        // A message dropped at send time has already been removed.
        if let Some(packet) = self.packets.remove(&id) {
            let reason = match why {
                DropReason::Partition => "the link is cut",
                _ if self.full_queues.insert(packet.dest) => {
                    "it is down and already has ten messages queued"
                }
                _ => "it is down",
            };
            self.describe_drop(&packet, reason);
        }
    }

    fn handle_delay(&mut self, id: u64) {
        self.last_event = self.now();
        self.describe_delay(id);
    }

    fn handle_step(&mut self, step: &Action) {
        (self.cause, self.last_event) = (Cause::Story, self.now());
        self.describe_step(step);
    }

    fn held_values(&self, node: usize) -> Option<Vec<i64>> {
        Some(match (self.is_down(node), self.story.is_log()) {
            (true, _) => Vec::new(),
            (_, true) => self
                .log(node)
                .filter_map(|text| text.parse().ok())
                .collect(),
            (_, false) => self.values(node).iter().collect(),
        })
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
    /// Delivers a line to a node. Client requests have been described already, unless they were
    /// queued. The testbed's own requests are not part of the story.
    fn receive_line(&mut self, node: usize, line: &[u8]) -> Result<(), Failure> {
        let json = Json::parse(line).unwrap_or(Json::Null);
        let Ok(message) = Message::read(&json) else {
            return Ok(());
        };
        if let Some(src) = cluster::index(message.src) {
            // Each link delivers in order.
            let is_same = |packet: &Packet| (packet.src, packet.dest) == (src, node);
            let first = self.packets.iter().find(|(_, packet)| is_same(packet));
            let id = first.map(|(id, _)| *id);
            return match id.and_then(|id| self.packets.remove(&id)) {
                Some(packet) => self.receive(packet, line),
                None => Ok(()),
            };
        }
        let int = |name| message.body.get(name).and_then(Json::as_int);
        let id = int("msg_id").unwrap_or_default();
        if let Some(value) = int("message").or(int("msg")) {
            (self.cause, self.last_event) = (Cause::Story, self.now());
            self.requests.insert((message.src.into(), id), value);
            if self.queued_values.remove(&value) {
                let item = self.item();
                let words = format!("n{node} receives the queued {item} {value} from its client");
                self.line(Style::Plain, &[(node, '@')], &words);
            }
            return self.take_turn(node, line, None);
        }
        let events = self.simulation.deliver(node, line)?;
        // The first startup is not described.
        if message.kind() == Ok("init") && !self.initialised.insert(node) {
            self.describe_events(node, events);
        }
        Ok(())
    }

    /// Handles a node's reply to a client. In a log story, it contains an offset or an error.
    fn describe_reply(&mut self, node: usize, line: &[u8]) {
        let json = Json::parse(line).unwrap_or(Json::Null);
        let Ok(Message { dest, body, .. }) = Message::read(&json) else {
            return;
        };
        let request = body
            .get("in_reply_to")
            .and_then(Json::as_int)
            .map(|request| (dest.to_owned(), request));
        let Some(value) = request.and_then(|request| self.requests.remove(&request)) else {
            return;
        };
        let offset = body.get("offset").and_then(Json::as_int);
        if !self.story.is_log() || offset.is_some() {
            self.accepted.insert(value);
        }
        if self.story.is_log() {
            let reply = match offset {
                Some(offset) => format!("{value} has offset {offset}"),
                None => body.text("text").unwrap_or("an error").into(),
            };
            let words = format!("n{node} replies to its client: {reply}");
            self.line(Style::Bold, &[(node, '@')], &words);
        }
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
