//! One star on a simulated clock. A test says what it receives and sends, in the order of time, and
//! fails if the star sends anything else.

use std::collections::VecDeque;
use std::fmt::Display;
use std::time::{Duration, Instant};

use crate::Star;
use crate::wire::{self, Body, Delta, Sent, hello, only_ack};

/// A node in the cluster of n0, n1 and n2.
pub struct Node {
    star: Star,
    id: &'static str,
    start: Instant,
    now: Instant,
    msg_id: usize,
    /// The random number that timelines call incarnation 1. The star's first delta reveals it.
    pub incarnation: Option<usize>,
    /// What it has sent in this turn, and the test has not mentioned yet.
    sent: VecDeque<Sent>,
}

impl Node {
    /// The hub, n0.
    pub fn hub() -> Node {
        Node::linked("n0", 3, &["n1", "n2"])
    }

    /// The leaf n1.
    pub fn leaf() -> Node {
        Node::linked("n1", 3, &["n0"])
    }

    /// One of `count` nodes, whose hellos have had their replies before time 0.
    pub fn linked(id: &'static str, count: usize, neighbours: &[&str]) -> Node {
        let mut node = Node::started(id, count);
        for neighbour in neighbours {
            node.at(1400).sends(neighbour, hello());
            node.at(1400).receives(neighbour, only_ack(0));
        }

        node.start = node.now;
        node
    }

    /// One of `count` nodes, which has just had its `init`.
    pub fn started(id: &'static str, count: usize) -> Node {
        let mut node = Node::before_init(id);
        node.replies(&wire::init(id, count), Body::InitOk);
        node
    }

    pub fn before_init(id: &'static str) -> Node {
        let start = Instant::now();
        Node {
            star: Star::default(),
            id,
            start,
            now: start,
            msg_id: 0,
            incarnation: None,
            sent: VecDeque::new(),
        }
    }

    /// Moves the clock to `ms` milliseconds. The star must have nothing to do before then.
    /// Whatever it receives at one time, it handles in one turn.
    #[track_caller]
    pub fn at(&mut self, ms: u64) -> &mut Node {
        let time = self.start + Duration::from_millis(ms);
        assert!(time >= self.now, "a timeline cannot go back");

        if time > self.now {
            let wake = self.expect_no_more();
            let is_early = wake.is_some_and(|wake| wake < time - self.start);
            assert!(!is_early, "the star wakes too early, at {wake:?}");
            self.now = time;
        }
        self
    }

    /// A client sends a request with these `fields`, and gets this reply at once.
    #[track_caller]
    pub fn replies(&mut self, fields: &str, reply: Body) {
        self.msg_id += 1;
        let output = self.handle(wire::request(self.id, self.msg_id, fields));
        let expected = Sent::reply(self.id, self.msg_id, reply);
        assert_eq!(output.as_deref().map(decode), Ok([expected].into()));
    }

    /// A client broadcasts a value.
    #[track_caller]
    pub fn accepts(&mut self, value: impl Display) {
        self.replies(&wire::broadcast(value), Body::BroadcastOk);
    }

    /// A client reads exactly these values.
    #[track_caller]
    pub fn has(&mut self, values: impl IntoIterator<Item = impl Display>) {
        self.replies(wire::READ, wire::read_ok(values));
    }

    /// A delta arrives, and gets no reply.
    #[track_caller]
    pub fn receives(&mut self, src: &str, mut delta: Delta) {
        if delta.yours == 1 {
            delta.yours = self.incarnation.expect("the star has sent no delta yet");
        }

        let output = self.handle(wire::line(src, self.id, &delta.fields()));
        assert_eq!(output, Ok(String::new()));
    }

    /// A line arrives. The star gives a reason for its log, and no reply.
    #[track_caller]
    pub fn ignores(&mut self, line: impl AsRef<[u8]>) {
        let (output, line) = (self.handle(&line), line.as_ref().escape_ascii());
        assert!(output.is_err(), "{line} should be ignored: {output:?}");
    }

    /// This is the next delta that the star sends.
    #[track_caller]
    pub fn sends(&mut self, dest: &str, delta: Delta) {
        if self.sent.is_empty() {
            let is_due = self.star.poll_timeout().is_some_and(|due| due <= self.now);
            assert!(is_due, "the star has no deadline that wakes it now");
            self.end_turn();
        }
        let expected = Sent::delta(self.id, dest, delta);
        assert_eq!(self.sent.pop_front(), Some(expected));
    }

    /// Writing this turn's deltas takes `ms` milliseconds.
    pub fn writes_for(&mut self, ms: u64) {
        let time = Duration::from_millis(ms);
        self.star.postpone_retransmissions(time);
        self.now += time;
    }

    /// The star sends nothing more, and waits only for input.
    #[track_caller]
    pub fn sleeps(&mut self) {
        assert_eq!(self.expect_no_more(), None, "the star has a deadline");
    }

    /// Hands the star a line. Returns what it writes, or why it ignores the line.
    #[track_caller]
    pub fn handle(&mut self, line: impl AsRef<[u8]>) -> Result<String, String> {
        let mut out = Vec::new();
        let result = self.star.handle_line(self.now, line.as_ref(), &mut out);
        assert!(
            result.is_ok() || out.is_empty(),
            "an ignored line got a reply"
        );
        result.map(|()| String::from_utf8(out).unwrap())
    }

    /// Checks that the test has mentioned every message so far. Returns the star's next deadline.
    #[track_caller]
    fn expect_no_more(&mut self) -> Option<Duration> {
        self.end_turn();
        assert_eq!(self.sent, [], "unexpected at {:?}", self.now - self.start);
        self.star.poll_timeout().map(|wake| wake - self.start)
    }

    fn end_turn(&mut self) {
        let mut out = Vec::new();
        self.star.end_turn(self.now, &mut out);
        let output = str::from_utf8(&out).unwrap();
        self.sent.extend(decode(output));

        for incarnation in output.lines().map(wire::read_incarnation) {
            self.incarnation = self.incarnation.or(incarnation);
            assert_eq!(incarnation, self.incarnation, "the incarnation has changed");
        }
    }
}

fn decode(output: &str) -> Vec<Sent> {
    let lines = output.lines();
    lines.map(|line| Sent::decode(line).unwrap()).collect()
}
