//! Nodes without I/O, in memory on a virtual clock. The clock jumps to the next delivery or
//! deadline.

use std::collections::{BTreeMap, VecDeque};

use hubcast::time::Instant;

use super::Host;
use crate::support::failure::Failure;

/// A node without I/O. It appends its messages to `out`.
pub trait Node {
    fn handle_line(&mut self, now: Instant, line: &[u8], out: &mut Vec<u8>);

    /// Sends the messages that are due.
    fn end_turn(&mut self, _now: Instant, _out: &mut Vec<u8>) {}

    /// When `end_turn` must be called next; `None` if no message is due.
    fn poll_timeout(&self) -> Option<Instant> {
        None
    }

    fn has_exited(&self) -> bool {
        false
    }

    /// How the node ended, if it has exited and can say more than that.
    fn exit_report(&self) -> Option<String> {
        None
    }
}

/// Nodes that run the same program and share a clock.
pub struct SansIoHost {
    now: Instant,
    /// Creates a node.
    start: Box<dyn Fn() -> Box<dyn Node>>,
    /// The nodes; `None` for a node that is down.
    nodes: Vec<Option<Box<dyn Node>>>,
    /// Pending output, as (node, line) pairs.
    output: VecDeque<(usize, Vec<u8>)>,
    /// Input queued for each paused node, as in a pipe.
    paused: BTreeMap<usize, Vec<Vec<u8>>>,
    /// How many timeouts each node has had in the current millisecond.
    timeouts: BTreeMap<usize, usize>,
}

impl SansIoHost {
    pub fn new(nodes: usize, start: impl Fn() -> Box<dyn Node> + 'static) -> SansIoHost {
        SansIoHost {
            now: Instant::ZERO,
            nodes: (0..nodes).map(|_| Some(start())).collect(),
            start: Box::new(start),
            output: VecDeque::new(),
            paused: BTreeMap::new(),
            timeouts: BTreeMap::new(),
        }
    }

    /// Runs one turn in which a node handles these lines.
    fn run_turn(&mut self, node: usize, lines: &[Vec<u8>]) -> Result<(), Failure> {
        let Some(program) = &mut self.nodes[node] else {
            return Ok(());
        };
        let mut out = Vec::new();
        for line in lines {
            program.handle_line(self.now, line, &mut out);
        }
        program.end_turn(self.now, &mut out);
        let lines = out
            .split_inclusive(|&byte| byte == b'\n')
            .map(|line| (node, line[..line.len() - 1].to_owned()));
        self.output.extend(lines);
        if program.has_exited() {
            Err(Failure::died(node))
        } else {
            Ok(())
        }
    }

    /// Moves the clock forward to `time`, unless it is already past it.
    fn advance_to(&mut self, time: Instant) {
        if time.as_micros() / 1000 > self.now.as_micros() / 1000 {
            self.timeouts.clear();
        }
        self.now = self.now.max(time);
    }

    /// Runs the turn of a node whose deadline has come.
    fn handle_timeout(&mut self, node: usize) -> Result<(), Failure> {
        *self.timeouts.entry(node).or_default() += 1;
        if self.is_spinning(node) {
            return Err(Failure::of(node, "has a deadline that is always due"));
        }
        self.run_turn(node, &[])
    }

    /// Whether a node has had more timeouts in this millisecond than two timers for each node can
    /// explain. It would hold the clock still, and the run would never end.
    fn is_spinning(&self, node: usize) -> bool {
        self.timeouts.get(&node) > Some(&(2 * self.nodes.len()))
    }

    /// The earliest deadline among running nodes, and its node.
    fn next_deadline(&self) -> Option<(Instant, usize)> {
        self.nodes
            .iter()
            .enumerate()
            .filter(|(node, _)| !self.paused.contains_key(node))
            .filter_map(|(node, program)| Some((program.as_ref()?.poll_timeout()?, node)))
            .min()
    }
}

impl Host for SansIoHost {
    fn now(&self) -> Instant {
        self.now
    }

    fn send(&mut self, node: usize, line: &[u8]) -> Result<(), Failure> {
        match self.paused.get_mut(&node) {
            Some(waiting) => waiting.push(line.to_owned()),
            None => self.run_turn(node, &[line.to_owned()])?,
        }
        Ok(())
    }

    fn wait(&mut self, until: Instant) -> Result<Option<(usize, Vec<u8>)>, Failure> {
        while self.output.is_empty() {
            match self.next_deadline() {
                Some((deadline, node)) if deadline <= until => {
                    self.advance_to(deadline);
                    self.handle_timeout(node)?;
                }
                _ => {
                    self.advance_to(until);
                    break;
                }
            }
        }
        Ok(self.output.pop_front())
    }

    fn kill(&mut self, node: usize) -> Result<(), Failure> {
        self.nodes[node] = None;
        self.paused.remove(&node);
        Ok(())
    }

    fn start(&mut self, node: usize) -> Result<(), Failure> {
        self.nodes[node] = Some((self.start)());
        Ok(())
    }

    fn pause(&mut self, node: usize) -> Result<(), Failure> {
        if self.nodes[node].is_some() {
            self.paused.entry(node).or_default();
        }
        Ok(())
    }

    fn resume(&mut self, node: usize) -> Result<(), Failure> {
        let lines = self.paused.remove(&node).unwrap_or_default();
        self.run_turn(node, &lines)
    }

    fn exit_report(&mut self, node: usize, _overdue: Option<super::Overdue>) -> String {
        if self.is_spinning(node) {
            return format!(
                "it was stopped after {} timeouts within a millisecond. `end_turn` must clear each \
                 deadline that it meets, or move it into the future",
                self.timeouts[&node] - 1
            );
        }

        let report = self.nodes[node].as_ref().and_then(|it| it.exit_report());
        report.unwrap_or("the node runs in memory and has no log".into())
    }
}
