//! An in-process cluster whose clock advances only through [`LocalCluster::run_ms`].

use std::collections::VecDeque;
use std::time::Duration;

use hubcast::config::Config;
use hubcast::event::Event;
use hubcast::journal::Journal;
use hubcast::json::Json;
use hubcast::message::Message;
use hubcast::node::{AnyNode, Node};
use hubcast::time::Instant;
use hubcast::workload::Workload;

use crate::memory_disk::MemoryDisk;

pub struct LocalCluster<W: Workload> {
    pub nodes: Vec<Node<W>>,
    /// One journal per node, or empty if journaling is off.
    journals: Vec<Journal>,
    now: Instant,
    /// The length of the longest message so far, in bytes.
    pub longest_line: usize,
    /// Events for rejected messages and torn journals.
    pub faults: Vec<Event>,
    /// Nodes whose messages are dropped in both directions.
    pub cut_off: Vec<usize>,
    /// The bodies of replies to clients.
    replies: Vec<String>,
    in_flight: VecDeque<Packet>,
}

/// A message between two nodes.
struct Packet {
    src: usize,
    dest: usize,
    line: String,
}

/// The default settings, for a node whose clock reads `epoch`.
pub fn config(epoch: u64) -> Config {
    Config {
        epoch,
        ..Config::default()
    }
}

impl<W: Workload> LocalCluster<W> {
    pub fn new(count: usize) -> LocalCluster<W> {
        LocalCluster::with_clock(count, Config::default().epoch)
    }

    /// Starts nodes whose clocks read `epoch` microseconds, which becomes their first epoch.
    pub fn with_clock(count: usize, epoch: u64) -> LocalCluster<W> {
        LocalCluster::with_config(count, &config(epoch))
    }

    fn with_config(count: usize, config: &Config) -> LocalCluster<W> {
        let mut cluster = LocalCluster {
            nodes: Vec::new(),
            journals: Vec::new(),
            now: Instant::ZERO,
            longest_line: 0,
            faults: Vec::new(),
            cut_off: Vec::new(),
            replies: Vec::new(),
            in_flight: VecDeque::new(),
        };
        for node in 0..count {
            cluster.nodes.push(Node::new(config.clone()));
            cluster.send_init(node, count);
        }
        cluster
    }

    /// Starts a node from each disk's journal.
    pub fn with_journals(mut config: Config, disks: &[MemoryDisk]) -> LocalCluster<W> {
        config.data_dir = Some("memory".into());
        let mut cluster = LocalCluster::with_config(disks.len(), &config);
        for (node, disk) in cluster.nodes.iter_mut().zip(disks) {
            let disk = Box::new(MemoryDisk {
                room: usize::MAX,
                ..disk.clone()
            });
            let journal = AnyNode::open_journal(node, Instant::ZERO, disk, 1 << 20);
            cluster.journals.push(journal.unwrap());
        }
        cluster
    }

    fn send_init(&mut self, node: usize, count: usize) {
        let ids: Vec<String> = (0..count).map(|id| format!("n{id}")).collect();
        let body = format!(r#""type":"init","node_id":"n{node}","node_ids":{ids:?}"#);
        self.deliver(node, &body);
    }

    /// Restarts a node with no state and this epoch.
    pub fn restart(&mut self, node: usize, epoch: u64) {
        self.nodes[node] = Node::new(config(epoch));
        self.send_init(node, self.nodes.len());
    }

    /// Delivers a client's request. `body` contains every field except `msg_id`.
    fn deliver(&mut self, node: usize, body: &str) {
        let line = format!(r#"{{"src":"c1","dest":"n{node}","body":{{{body},"msg_id":7}}}}"#);
        self.nodes[node].handle_line(self.now, line.as_bytes());
    }

    /// Sends a request to a node and runs its turn.
    pub fn send(&mut self, node: usize, body: &str) {
        self.deliver(node, body);
        self.run_turn(node);
    }

    /// Like [`LocalCluster::send`], but also returns the reply, which must come in the same turn.
    pub fn request(&mut self, node: usize, body: &str) -> String {
        let count = self.replies.len();
        self.send(node, body);
        let reply = self.replies[count..].last().cloned();
        reply.expect("the reply should come in the same turn")
    }

    /// Checks that every node's reply to a request contains `part`.
    #[track_caller]
    pub fn assert_all_reply(&mut self, body: &str, part: &str) {
        for node in 0..self.nodes.len() {
            let reply = self.request(node, body);
            assert!(reply.contains(part), "expected {part} on n{node}: {reply}");
        }
    }

    /// Takes all replies since the last call.
    pub fn take_replies(&mut self) -> Vec<String> {
        std::mem::take(&mut self.replies)
    }

    fn run_turn(&mut self, node: usize) {
        let core = &mut self.nodes[node];
        core.end_turn(self.now);
        let mut records = Vec::new();
        if let Some(journal) = self.journals.get_mut(node)
            && core.poll_persist(&mut records)
        {
            let warning = journal.store(&records, || core.short_form());
            assert!(warning.unwrap().is_none());
        }
        let mut out = Vec::new();
        while core.poll_transmit(&mut out) {}
        let events = std::iter::from_fn(|| core.poll_event());
        self.faults
            .extend(events.filter(|event| matches!(event, Event::Refused(..) | Event::Torn(..))));
        for line in String::from_utf8(out).unwrap().lines() {
            self.longest_line = self.longest_line.max(line.len());
            let json = Json::parse(line.as_bytes()).unwrap();
            let message = Message::read(&json).unwrap();
            match message.dest.strip_prefix('n') {
                Some(dest) => self.in_flight.push_back(Packet {
                    src: node,
                    dest: dest.parse().unwrap(),
                    line: line.to_owned(),
                }),
                None => self.replies.push(message.body.0.to_string()),
            }
        }
    }

    /// Runs all nodes for this many milliseconds.
    pub fn run_ms(&mut self, ms: u64) {
        for _ in 0..ms {
            (0..self.nodes.len()).for_each(|node| self.run_turn(node));
            while let Some(Packet { src, dest, line }) = self.in_flight.pop_front() {
                if !self.cut_off.contains(&src) && !self.cut_off.contains(&dest) {
                    self.nodes[dest].handle_line(self.now, line.as_bytes());
                    self.run_turn(dest);
                }
            }
            self.now = self.now + Duration::from_millis(1);
        }
    }
}
