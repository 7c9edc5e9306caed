//! Plays a story on real stars in memory, by the testbed's rules, so that `trace` shows the same run:
//!
//! - The story begins once the nodes have been running for a while.
//! - A fault hits a message as it is sent, but a cut drops it as it arrives.
//! - Nodes whose deadlines coincide wake one by one. Once one of them has sent a message, that
//!   instant's events and arrivals happen, and only then do the others wake.
//! - Whatever reaches a node at one instant shares a turn.

use std::collections::{BTreeMap, VecDeque};
use std::mem;
use std::time::{Duration, Instant};

use crate::message::Message;
use crate::story::{Event, Fault, Ms, Route, Story};
use crate::wire::{self, Body};
use crate::{Star, json};

/// How long a message takes without a fault.
const LATENCY: Ms = 100;

/// How long the nodes run before a story, so that their first hellos are over.
const HANDSHAKE: Ms = 10_000;

/// No correct star comes near this many turns in one second.
const MAX_TURNS: usize = 20_000;

/// Nor does it need a line of this many bytes, for the few values of a run.
const MAX_LINE: usize = 32 << 10;

/// What the clients see of a node. They read it in every turn in which it has input.
pub enum Seen {
    Write(String),
    Reply(Body),
    Restart,
}

enum Queued {
    Event(Event),
    Arrival(Route, String),
}

#[derive(Default)]
pub struct Simulator {
    pub stars: Vec<Star>,
    /// The instant that the stars take for time 0.
    start: Option<Instant>,
    pub now: Ms,
    /// When the last event or fault is over.
    calm_from: Ms,
    queue: BTreeMap<Ms, Vec<Queued>>,
    /// The nodes that have input, in the order in which they got it.
    inputs: Vec<(usize, Vec<String>)>,
    /// The messages that the network has not taken yet.
    outbox: VecDeque<(Route, String)>,
    /// The faults that wait for a message, each with the number that it still lets pass.
    faults: BTreeMap<Route, Vec<(usize, Fault)>>,
    cut_off: Option<usize>,
    last_msg_id: usize,
    /// The type of the reply that each request awaits, by node and `msg_id`.
    awaited: BTreeMap<(usize, usize), &'static str>,
    seen: VecDeque<(usize, Seen)>,
    /// The node whose reply is being checked.
    pub checked: Option<usize>,
    /// Whether the run has ended without a value at some node.
    pub has_missing_value: bool,
    /// The route of each message since the story began.
    pub sent: Vec<Route>,
    /// How many turns there have been in each second. Each arrival counts as one.
    turns: BTreeMap<Ms, usize>,
    /// All the turns so far, and one more for every 25 commas in a line. Its bytes would not do,
    /// because a random incarnation has no fixed length.
    pub cost: usize,
    /// The lines that the nodes have ignored, for each reason.
    pub ignored: BTreeMap<String, Vec<(Ms, String)>>,
}

impl Simulator {
    /// As in Maelstrom, all nodes get `init`, and then all get `topology`.
    pub fn begin(&mut self, story: &Story) {
        self.stars.resize_with(story.nodes, Star::default);
        for node in 0..story.nodes {
            self.set_up(
                node,
                &wire::init(&format!("n{node}"), story.nodes),
                "init_ok",
            );
        }
        let topology = wire::topology(story.nodes);
        for node in 0..story.nodes {
            self.set_up(node, &topology, "topology_ok");
        }
        while self.transmit_next() {}
        while self.step(HANDSHAKE) {}
        self.reset_clock();

        for (time, event) in story.timeline() {
            self.schedule(time, Queued::Event(event));
            self.calm_from = time;
        }
    }

    /// Makes the present time 0, and forgets what has been counted so far.
    fn reset_clock(&mut self) {
        let past = mem::take(&mut self.now);
        self.start = self.start.map(|start| start + Duration::from_millis(past));
        let queue = mem::take(&mut self.queue).into_iter();
        self.queue = queue.map(|(time, queued)| (time - past, queued)).collect();

        self.sent.clear();
        self.turns.clear();
    }

    /// Runs until the clients see something, or until all has been calm for `patience`.
    pub fn watch(&mut self, patience: Ms) -> Option<(usize, Seen)> {
        self.checked = None;
        while self.seen.is_empty() && self.step(self.calm_from + patience) {}

        self.checked = self.seen.front().map(|(node, _)| *node);
        self.seen.pop_front()
    }

    /// A node that has a deadline or a message in flight, and which of the two it is.
    pub fn find_awake(&self) -> Option<(usize, String)> {
        if let Some((time, node)) = self.next_deadline() {
            return Some((node, format!("its next deadline is at {time} ms")));
        }

        match self.queue.values().flatten().next()? {
            Queued::Arrival((src, dest), _) => Some((*src, format!("it has just sent to n{dest}"))),
            Queued::Event(_) => unreachable!("the story is over"),
        }
    }

    /// Moves the clock to the next deadline or event, and runs it. Returns false at the `end`.
    fn step(&mut self, end: Ms) -> bool {
        let next_event = self.queue.keys().next().copied().unwrap_or(Ms::MAX);
        let deadline = self.next_deadline().filter(|(time, _)| *time <= next_event);
        let time = deadline.map_or(next_event, |(time, _)| time);
        self.now = time.clamp(self.now, end);
        if time > end {
            return false;
        }

        if let Some((_, node)) = deadline {
            self.count_turn();
            self.run_turn(node, Vec::new());
            if !self.transmit_next() {
                return true;
            }
        }

        for queued in self.queue.remove(&self.now).unwrap_or_default() {
            match queued {
                Queued::Event(event) => self.perform(event),
                Queued::Arrival(route, line) => self.deliver(route, line),
            }
        }
        self.handle_inputs();
        while self.transmit_next() {}
        true
    }

    fn next_deadline(&self) -> Option<(Ms, usize)> {
        let deadlines = self.stars.iter().enumerate().filter_map(|(node, star)| {
            let wait = star.poll_timeout()? - self.start?;
            Some((wait.as_micros().div_ceil(1000) as Ms, node))
        });
        deadlines.min()
    }

    fn schedule(&mut self, time: Ms, queued: Queued) {
        self.queue.entry(time).or_default().push(queued);
    }

    fn perform(&mut self, event: Event) {
        match event {
            Event::Broadcast { node, value } => {
                let line = self.request(node, &wire::broadcast(value), "broadcast_ok");
                self.add_input(node, line);
                self.seen.push_back((node, Seen::Write(value.to_string())));
            }
            Event::Hit { route, skip, fault } => {
                self.faults.entry(route).or_default().push((skip, fault));
            }
            Event::Cut { node, .. } => self.cut_off = Some(node),
            Event::Heal => self.cut_off = None,
            Event::Restart(node) => self.restart(node),
            Event::Read(_) | Event::Say(_) | Event::End => unreachable!("only for `trace`"),
        }
    }

    /// The node loses its memory. As in Maelstrom, it then gets only `init`.
    fn restart(&mut self, node: usize) {
        self.handle_inputs();
        self.stars[node] = Star::default();
        self.seen.push_back((node, Seen::Restart));

        let init = wire::init(&format!("n{node}"), self.stars.len());
        self.set_up(node, &init, "init_ok");
    }

    // The nodes

    fn request(&mut self, node: usize, fields: &str, reply: &'static str) -> String {
        self.last_msg_id += 1;
        self.awaited.insert((node, self.last_msg_id), reply);
        wire::request(&format!("n{node}"), self.last_msg_id, fields)
    }

    fn set_up(&mut self, node: usize, fields: &str, reply: &'static str) {
        let line = self.request(node, fields, reply);
        self.count_turn();
        self.run_turn(node, vec![line]);
    }

    fn add_input(&mut self, node: usize, line: String) {
        self.count_turn();
        match self.inputs.iter_mut().find(|(other, _)| *other == node) {
            Some((_, lines)) => lines.push(line),
            None => self.inputs.push((node, vec![line])),
        }
    }

    fn handle_inputs(&mut self) {
        for (node, mut lines) in mem::take(&mut self.inputs) {
            lines.push(self.request(node, wire::READ, "read_ok"));
            self.run_turn(node, lines);
        }
    }

    fn count_turn(&mut self) {
        let turns = self.turns.entry(self.now / 1000).or_default();
        *turns += 1;
        self.cost += 1;
        assert!(*turns < MAX_TURNS, "{MAX_TURNS} turns in one second");
    }

    fn run_turn(&mut self, node: usize, input: Vec<String>) {
        let (star, mut out) = (&mut self.stars[node], Vec::new());
        let now = *self.start.get_or_insert_with(Instant::now) + Duration::from_millis(self.now);
        for line in input {
            // A variation may ignore a message, as long as it keeps the promises.
            if let Err(reason) = star.handle_line(now, line.as_bytes(), &mut out) {
                let lines = self.ignored.entry(reason).or_default();
                lines.push((self.now, line));
            }
        }
        star.end_turn(now, &mut out);

        for line in str::from_utf8(&out).unwrap().lines() {
            assert!(line.len() < MAX_LINE, "n{node} sends {} bytes", line.len());
            self.cost += line.matches(',').count() / 25;

            let json = json::parse(line).expect(line);
            let message = Message::read(&json).expect(line);
            if let Some(dest) = message.dest.strip_prefix('n') {
                let route = (node, dest.parse().expect(line));
                self.outbox.push_back((route, line.into()));
            } else {
                self.take_reply(node, message, line);
            }
        }

        if let Some((_, reply)) = self.awaited.iter().find(|((asked, _), _)| *asked == node) {
            panic!("n{node} does not reply to a request with {reply}");
        }
    }

    fn take_reply(&mut self, node: usize, message: Message<'_>, line: &str) {
        let msg_id = message.body.count("in_reply_to").expect(line);
        let awaited = self.awaited.remove(&(node, msg_id));
        let kind = message.body.text("type").expect(line);
        assert!(
            message.dest == "c1" && (awaited == Some(kind) || kind == "error"),
            "n{node} sends a reply that no request awaits: {line}"
        );

        let reply = Body::decode(message.body).expect(line);
        self.seen.push_back((node, Seen::Reply(reply)));
    }

    // The network

    /// Sends the outbox's first message on its way. Returns whether there was one.
    fn transmit_next(&mut self) -> bool {
        let Some((route, line)) = self.outbox.pop_front() else {
            return false;
        };
        self.sent.push(route);

        let fault = self.take_fault(route);
        let on_time = self.now + LATENCY;
        let arrivals = match fault {
            None => vec![on_time],
            Some(Fault::Lose) => vec![],
            Some(Fault::Delay(time)) => vec![on_time + time],
            Some(Fault::Duplicate(time)) => vec![on_time, on_time + time],
        };
        if fault.is_some() {
            self.calm_from = self.calm_from.max(*arrivals.last().unwrap_or(&self.now));
        }

        for time in arrivals {
            self.schedule(time, Queued::Arrival(route, line.clone()));
        }
        true
    }

    /// If two faults pick the same message, the earlier one takes it, and the other takes the next.
    fn take_fault(&mut self, route: Route) -> Option<Fault> {
        let faults = self.faults.get_mut(&route)?;
        let due = faults.iter().position(|(skip, _)| *skip == 0);
        for (skip, _) in faults.iter_mut() {
            *skip = skip.saturating_sub(1);
        }
        Some(faults.remove(due?).1)
    }

    fn deliver(&mut self, (src, dest): Route, line: String) {
        if self.cut_off != Some(src) && self.cut_off != Some(dest) {
            self.add_input(dest, line);
        }
    }
}
