//! Injects bugs into hubcast's own nodes by intercepting their messages.

use hubcast::config::Config;
use hubcast::json::Json;
use hubcast::node::{AnyNode, build_node};
use hubcast::time::Instant;

use super::ALL;
use super::message::{Effect, Message};
use crate::nodes::sans_io::Node;

/// How a node misbehaves.
pub enum Bug {
    /// The node is correct.
    None,
    /// Alters incoming messages of these types.
    Receives(&'static [&'static str], Change),
    /// Alters all incoming messages.
    ReceivesAny(Change),
    /// Alters outgoing messages of these types.
    Sends(&'static [&'static str], Change),
    /// In outgoing messages of these types, sets a body field to this JSON.
    Sets(&'static [&'static str], &'static str, &'static str),
    /// The change depends on earlier messages. The function returns the initial state.
    Stateful(fn() -> Box<dyn StatefulBug>),
    /// This program runs instead of hubcast.
    Program(fn() -> Box<dyn Node>),
}

type Change = fn(&Message<'_>) -> Effect;

/// An input line number partway through the run, well after `init` and `topology`.
pub const MIDDLE: u64 = 20;

/// A bug whose effect on a message depends on earlier messages.
pub trait StatefulBug {
    fn receive(&mut self, message: &Message<'_>) -> Effect {
        message.deliver()
    }

    fn send(&mut self, message: &Message<'_>) -> Effect {
        message.deliver()
    }
}

/// A closure alters outgoing messages.
impl<F: FnMut(&Message<'_>) -> Effect> StatefulBug for F {
    fn send(&mut self, message: &Message<'_>) -> Effect {
        self(message)
    }
}

/// A hubcast node whose input and output pass through a bug.
pub struct MisbehavingNode {
    node: Box<dyn AnyNode>,
    bug: &'static Bug,
    state: Option<Box<dyn StatefulBug>>,
    /// The name of the node that misbehaves, or [`ALL`].
    at: &'static str,
    /// If `at` is a name, this is only known after `init`.
    is_misbehaving: bool,
    /// When the node received its first line.
    started: Option<Instant>,
    /// The number of lines that the node has received.
    received: u64,
    /// Delayed lines and their send times.
    delayed: Vec<(Instant, Vec<u8>)>,
    has_exited: bool,
}

impl MisbehavingNode {
    /// Creates a node that has the bug if `at` is its name or [`ALL`].
    pub fn new(config: Config, bug: &'static Bug, at: &'static str) -> MisbehavingNode {
        MisbehavingNode {
            node: build_node(config),
            bug,
            state: match bug {
                Bug::Stateful(new) => Some(new()),
                _ => None,
            },
            at,
            is_misbehaving: at == ALL,
            started: None,
            received: 0,
            delayed: Vec::new(),
            has_exited: false,
        }
    }

    fn receive(&mut self, now: Instant, line: &[u8]) -> Effect {
        self.received += 1;
        // The first line is `init`, which tells the node whether it has the bug.
        if self.received > 1 && !self.is_misbehaving {
            return Effect::Deliver(line.to_vec());
        }
        let age = now - self.started.unwrap_or(now);
        let json = Json::parse(line).unwrap();
        let message = Message::new(line, &json, age, self.received);
        if let Some(name) = message.get("node_id").and_then(Json::as_str) {
            self.is_misbehaving |= self.at == name;
        }
        match (self.bug, &mut self.state) {
            _ if !self.is_misbehaving => message.deliver(),
            (Bug::Receives(kinds, change), _) if kinds.contains(&message.kind) => change(&message),
            (Bug::ReceivesAny(change), _) => change(&message),
            (_, Some(state)) => state.receive(&message),
            _ => message.deliver(),
        }
    }

    fn send(&mut self, now: Instant, line: &[u8]) -> Effect {
        if !self.is_misbehaving {
            return Effect::Deliver(line.to_vec());
        }
        let age = now - self.started.unwrap_or(now);
        let json = Json::parse(line).unwrap();
        let message = Message::new(line, &json, age, self.received);
        if message.kind == "init_ok" {
            self.started = Some(now);
        }
        match (self.bug, &mut self.state) {
            (Bug::Sends(kinds, change), _) if kinds.contains(&message.kind) => change(&message),
            (Bug::Sets(kinds, field, value), _) if kinds.contains(&message.kind) => {
                message.deliver_with(field, Json::parse(value.as_bytes()).unwrap())
            }
            (_, Some(state)) => state.send(&message),
            _ => message.deliver(),
        }
    }
}

impl Node for MisbehavingNode {
    fn handle_line(&mut self, now: Instant, line: &[u8], out: &mut Vec<u8>) {
        match self.receive(now, line) {
            Effect::Deliver(line) => self.node.handle_line(now, &line),
            Effect::Duplicate(line) => {
                self.node.handle_line(now, &line);
                self.node.handle_line(now, &line);
            }
            Effect::Write(line) => write_line(&line, out),
            Effect::Drop => {}
            Effect::Exit => self.has_exited = true,
            Effect::Delay(..) => panic!("a bug should not delay an incoming message"),
        }
    }

    fn end_turn(&mut self, now: Instant, out: &mut Vec<u8>) {
        let mut sent = Vec::new();
        self.node.end_turn(now);
        while self.node.poll_transmit(&mut sent) {}
        while self.node.poll_event().is_some() {}
        for line in sent.split_inclusive(|&byte| byte == b'\n') {
            match self.send(now, line.trim_ascii_end()) {
                Effect::Deliver(line) => write_line(&line, out),
                Effect::Delay(time, line) => self.delayed.push((now + time, line)),
                Effect::Drop => {}
                Effect::Duplicate(_) | Effect::Write(_) | Effect::Exit => {
                    panic!("a bug should only deliver, delay or drop an outgoing message")
                }
            }
        }
        for (_, line) in self.delayed.extract_if(.., |(due, _)| *due <= now) {
            write_line(&line, out);
        }
    }

    fn poll_timeout(&self) -> Option<Instant> {
        self.delayed
            .iter()
            .map(|(due, _)| *due)
            .chain(self.node.poll_timeout())
            .min()
    }

    fn has_exited(&self) -> bool {
        self.has_exited
    }
}

fn write_line(line: &[u8], out: &mut Vec<u8>) {
    out.extend_from_slice(line);
    out.push(b'\n');
}
