//! Mistakes of hubcast's own nodes, and their application to the messages of a node.

use hubcast::config::Config;
use hubcast::json::Json;
use hubcast::node::{AnyNode, create_node};
use hubcast::time::Instant;

use super::ALL;
use super::message::{Effect, Message};
use crate::nodes::sans_io::Node;

/// The mistake of a node.
pub enum Mistake {
    /// The node is correct.
    None,
    /// The change applies to received messages of these types.
    Receives(&'static [&'static str], Change),
    /// The change applies to all received messages.
    ReceivesAny(Change),
    /// The change applies to sent messages of these types.
    Sends(&'static [&'static str], Change),
    /// The changes depend on earlier messages. The function returns the state at the start.
    Stateful(fn() -> Box<dyn StatefulMistake>),
    /// The node is not hubcast's, but this one.
    Program(fn() -> Box<dyn Node>),
}

/// The effect of a mistake on a message.
type Change = fn(&Message<'_>) -> Effect;

/// The number of an input line in the middle of the load, some time after `init` and `topology`.
pub const MIDDLE: u64 = 20;

/// A mistake whose effect on a message depends on earlier messages.
pub trait StatefulMistake {
    /// Handles a message that the node receives.
    fn receive(&mut self, message: &Message<'_>) -> Effect {
        message.deliver()
    }

    /// Handles a message that the node sends.
    fn send(&mut self, message: &Message<'_>) -> Effect {
        message.deliver()
    }
}

/// One of hubcast's own nodes. A mistake changes the lines that it receives and sends.
pub struct MisbehavingNode {
    node: Box<dyn AnyNode>,
    mistake: &'static Mistake,
    state: Option<Box<dyn StatefulMistake>>,
    /// The name of the node that misbehaves, or [`ALL`].
    at: &'static str,
    /// Whether this node misbehaves. If `at` is a name, `init` decides it.
    is_misbehaving: bool,
    /// When the node received its first line.
    started: Option<Instant>,
    /// The number of lines that the node has received.
    received: u64,
    /// Lines that are sent later, with the times to do so.
    delayed: Vec<(Instant, Vec<u8>)>,
    has_exited: bool,
}

impl MisbehavingNode {
    /// Creates a node with these settings. It makes the mistake if its name is `at`, or if `at` is
    /// [`ALL`].
    pub fn new(config: Config, mistake: &'static Mistake, at: &'static str) -> MisbehavingNode {
        MisbehavingNode {
            node: create_node(config),
            mistake,
            state: match mistake {
                Mistake::Stateful(new) => Some(new()),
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

    /// Returns the effect of the mistake on a line that the node receives.
    fn receive(&mut self, now: Instant, line: &[u8]) -> Effect {
        self.received += 1;
        let age = now - *self.started.get_or_insert(now);
        let json = Json::parse(line).expect("the testbed sends JSON");
        let message = Message::new(line, &json, age, self.received);
        if let Some(name) = message.get("node_id").and_then(Json::as_str) {
            self.is_misbehaving |= self.at == name;
        }
        match (self.mistake, &mut self.state) {
            _ if !self.is_misbehaving => message.deliver(),
            (Mistake::Receives(kinds, change), _) if kinds.contains(&message.kind) => {
                change(&message)
            }
            (Mistake::ReceivesAny(change), _) => change(&message),
            (_, Some(state)) => state.receive(&message),
            _ => message.deliver(),
        }
    }

    /// Returns the effect of the mistake on a line that the node sends.
    fn send(&mut self, now: Instant, line: &[u8]) -> Effect {
        let age = now - self.started.unwrap_or(now);
        let json = Json::parse(line).expect("hubcast sends JSON");
        let message = Message::new(line, &json, age, self.received);
        match (self.mistake, &mut self.state) {
            _ if !self.is_misbehaving => message.deliver(),
            (Mistake::Sends(kinds, change), _) if kinds.contains(&message.kind) => change(&message),
            (_, Some(state)) => state.send(&message),
            _ => message.deliver(),
        }
    }
}

impl Node for MisbehavingNode {
    fn handle_line(&mut self, now: Instant, line: &[u8], out: &mut Vec<u8>) {
        match self.receive(now, line) {
            Effect::Deliver(line) => self.node.handle_line(now, &line),
            Effect::Repeat(line) => {
                self.node.handle_line(now, &line);
                self.node.handle_line(now, &line);
            }
            Effect::Write(line) => write_line(&line, out),
            Effect::Drop => {}
            Effect::Exit => self.has_exited = true,
            Effect::Delay(..) => panic!("no mistake delays a received message"),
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
                Effect::Repeat(_) | Effect::Write(_) | Effect::Exit => {
                    panic!("no mistake does this with a message of the node")
                }
            }
        }
        for (_, line) in self.delayed.extract_if(.., |(due, _)| *due <= now) {
            write_line(&line, out);
        }
    }

    fn poll_timeout(&self) -> Option<Instant> {
        let delayed = self.delayed.iter().map(|(due, _)| *due);
        delayed.chain(self.node.poll_timeout()).min()
    }

    fn has_exited(&self) -> bool {
        self.has_exited
    }
}

fn write_line(line: &[u8], out: &mut Vec<u8>) {
    out.extend_from_slice(line);
    out.push(b'\n');
}
