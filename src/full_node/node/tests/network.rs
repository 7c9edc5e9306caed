//! Runs complete nodes in virtual time, over broken, slow or low-bandwidth links.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::config::Config;
use crate::journal::Journal;
use crate::journal::memory_disk::MemoryDisk;
use crate::json::Json;
use crate::limits::Limits;
use crate::message::Message;
use crate::node::{AnyNode, Node, build_node_with_limits};
use crate::time::Instant;
use crate::workload::Workload;
use crate::workload_name::Name;

pub const fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

/// A reply, and its latency.
#[derive(Clone, Debug)]
pub struct Reply {
    pub body: Json<'static>,
    pub took: Duration,
}

impl Reply {
    pub fn is_ok(&self) -> bool {
        self.body.get("type").and_then(Json::as_str) != Some("error")
    }
}

/// The default settings for a workload.
pub fn config(workload: Name) -> Config {
    Config {
        workload,
        ..Config::default()
    }
}

/// The default settings for a workload, but for the number of hubs.
pub fn with_hubs(workload: Name, hubs: Option<usize>) -> Config {
    Config {
        hubs,
        ..config(workload)
    }
}

#[derive(Default)]
pub struct Network {
    pub config: Config,
    pub limits: Limits,
    /// Each node's disk and open journal. Empty if journalling is off.
    pub disks: Vec<MemoryDisk>,
    journals: BTreeMap<usize, Journal>,
    pub nodes: Vec<Box<dyn AnyNode>>,
    pub now: Instant,
    pub latency: Duration,
    /// The extra latency to and from each distant node.
    pub distances: BTreeMap<usize, Duration>,
    /// Extra delays, applied to messages in rotation.
    pub jitter: Vec<Duration>,
    /// Directions in which all messages are dropped.
    pub cuts: BTreeSet<(usize, usize)>,
    /// Each link's bandwidth per direction, in bytes per second.
    pub bandwidth: Option<u64>,
    /// Whether a node's incoming links share that bandwidth.
    pub is_shared: bool,
    /// When each queue will drain, keyed by sender (`None` if shared) and receiver.
    busy_until: BTreeMap<(Option<usize>, usize), Instant>,
    /// Receiver and line, keyed by arrival time and message number.
    in_flight: BTreeMap<(Instant, usize), (usize, Vec<u8>)>,
    /// The number of messages between nodes.
    pub messages: usize,
    /// Bytes sent between nodes, by receiver.
    pub bytes: Vec<usize>,
    /// The length of the longest message so far, in bytes.
    pub longest_line: usize,
    /// When each request was sent, and its reply.
    requests: Vec<(Instant, Option<Reply>)>,
}

impl Network {
    pub fn new(workload: Name, nodes: usize, latency: Duration) -> Network {
        Network::with_config(config(workload), Limits::default(), nodes, latency)
    }

    pub fn with_config(config: Config, limits: Limits, nodes: usize, latency: Duration) -> Network {
        let mut network = Network::create(config, limits, nodes, latency);
        (0..nodes).for_each(|node| network.init(node, nodes));
        network
    }

    /// Starts a node for each journal, with the clocks at `epoch`.
    pub fn with_journals(workload: Name, epoch: u64, journals: &[impl AsRef<[u8]>]) -> Network {
        let config = Config {
            workload,
            epoch,
            data_dir: Some("memory".into()),
            ..Config::default()
        };
        let mut network = Network::create(config, Limits::default(), journals.len(), ms(5));
        let disk = |journal: &[u8]| MemoryDisk::with(journal).with_room(usize::MAX);
        network.disks = journals.iter().map(AsRef::as_ref).map(disk).collect();
        (0..journals.len()).for_each(|node| network.init(node, journals.len()));
        network
    }

    /// A node as its concrete type, for inspecting its state.
    pub fn node<W: Workload + 'static>(&self, node: usize) -> &Node<W> {
        self.nodes[node].as_any().downcast_ref().unwrap()
    }

    pub fn journal(&self, node: usize) -> Vec<u8> {
        self.disks[node].file.borrow().clone()
    }

    fn create(config: Config, limits: Limits, nodes: usize, latency: Duration) -> Network {
        let create = |_| build_node_with_limits(config.clone(), limits.clone());
        Network {
            nodes: (0..nodes).map(create).collect(),
            config,
            limits,
            latency,
            jitter: vec![Duration::ZERO],
            bytes: vec![0; nodes],
            ..Network::default()
        }
    }

    fn init(&mut self, node: usize, nodes: usize) {
        let ids: Vec<String> = (0..nodes).map(|node| format!("n{node}")).collect();
        let init = format!(r#""type":"init","node_id":"n{node}","node_ids":{ids:?}"#);
        self.request(node, &init);
    }

    /// Stops a node. Until it restarts, one that never gets an `init` takes its place.
    pub fn stop(&mut self, node: usize) {
        self.replace_node(node, self.config.epoch);
    }

    /// Restarts a node, with its journal if it has one.
    pub fn restart(&mut self, node: usize) {
        self.restart_with_list(node, self.nodes.len());
    }

    /// Restarts a node with a list of only the first `nodes` nodes.
    pub fn restart_with_list(&mut self, node: usize, nodes: usize) {
        self.replace_node(node, self.config.epoch + self.now.as_micros());
        self.init(node, nodes);
    }

    /// Restarts a node whose clock now reads `epoch`, in microseconds.
    pub fn restart_with_epoch(&mut self, node: usize, epoch: u64) {
        self.replace_node(node, epoch);
        self.init(node, self.nodes.len());
    }

    fn replace_node(&mut self, node: usize, epoch: u64) {
        let config = Config {
            epoch,
            ..self.config.clone()
        };
        self.nodes[node] = build_node_with_limits(config, self.limits.clone());
    }

    /// Cuts all links between `left` and `right`, in both directions.
    pub fn cut(&mut self, left: &[usize], right: &[usize]) {
        for &one in left {
            self.cuts
                .extend(right.iter().flat_map(|&other| [(one, other), (other, one)]));
        }
    }

    /// Cuts a node off from all others.
    pub fn isolate(&mut self, node: usize) {
        self.cut(&[node], &Vec::from_iter(0..self.nodes.len()));
    }

    /// Sends a request with these fields, and returns its number.
    pub fn request(&mut self, node: usize, fields: &str) -> usize {
        let number = self.submit(node, fields);
        self.take_turn(node, None);
        number
    }

    /// Sends a request, and returns the reply's body, which must come in the same turn.
    #[track_caller]
    pub fn ask(&mut self, node: usize, fields: &str) -> String {
        let number = self.request(node, fields);
        self.reply_text(number)
    }

    /// Sends a request, lets `time` pass, and returns the reply's body, which must have come.
    #[track_caller]
    pub fn call(&mut self, node: usize, fields: &str, time: Duration) -> String {
        let number = self.request(node, fields);
        self.run(time);
        self.reply_text(number)
    }

    /// Checks that every node's reply to a request contains `part`.
    #[track_caller]
    pub fn assert_all_reply(&mut self, fields: &str, part: &str) {
        for node in 0..self.nodes.len() {
            let reply = self.ask(node, fields);
            assert!(reply.contains(part), "expected {part} on n{node}: {reply}");
        }
    }

    /// Passes a request to a node without ending its turn.
    fn submit(&mut self, node: usize, fields: &str) -> usize {
        let number = self.requests.len();
        self.requests.push((self.now, None));
        let line =
            format!(r#"{{"src":"c1","dest":"n{node}","body":{{"msg_id":{number},{fields}}}}}"#);
        self.nodes[node].handle_line(self.now, line.as_bytes());
        number
    }

    /// Sends a request that stores a `bytes`-long string under `key`.
    pub fn write(&mut self, node: usize, key: usize, bytes: usize) -> usize {
        self.request(node, &self.write_fields(key, bytes))
    }

    /// Writes to key 0, and waits until the client would have given up. Tries three times, and
    /// returns whether a write was acknowledged.
    pub fn write_patiently(&mut self, node: usize, bytes: usize) -> bool {
        (0..3).any(|_| {
            let number = self.write(node, 0, bytes);
            self.run(ms(5000));
            self.is_acknowledged(number)
        })
    }

    /// Sends a write for each key, all in one turn.
    pub fn write_all(&mut self, node: usize, keys: std::ops::Range<usize>, bytes: usize) {
        for key in keys {
            self.submit(node, &self.write_fields(key, bytes));
        }
        self.take_turn(node, None);
    }

    fn write_fields(&self, key: usize, bytes: usize) -> String {
        let value = "x".repeat(bytes);
        match self.config.workload {
            Name::Kafka => format!(r#""type":"send","key":"{key}","msg":"{value}""#),
            Name::Txn => format!(r#""type":"txn","txn":[["w",{key},"{value}"]]"#),
            // Integers have their own encoding, so write an 18-digit one.
            Name::Broadcast => {
                format!(r#""type":"broadcast","message":{}"#, (1 << 58) + key as u64)
            }
            Name::LinKv => format!(r#""type":"write","key":{key},"value":"{value}""#),
            _ => format!(r#""type":"txn","txn":[["append",{key},"{value}"]]"#),
        }
    }

    /// Sends `count` short writes, round-robin to `nodes` and `gap` apart. Returns how long each
    /// took; [`Duration::MAX`] if it failed.
    pub fn time_writes(&mut self, nodes: &[usize], count: usize, gap: Duration) -> Vec<Duration> {
        let mut numbers = Vec::new();
        for &node in nodes.iter().cycle().take(count) {
            numbers.push(self.write(node, 0, 1));
            self.run(gap);
        }
        self.run(ms(5000));
        let time = |number| {
            self.reply(number)
                .filter(|reply| reply.is_ok())
                .map_or(Duration::MAX, |reply| reply.took)
        };
        numbers.into_iter().map(time).collect()
    }

    pub fn reply(&self, number: usize) -> Option<&Reply> {
        self.requests[number].1.as_ref()
    }

    #[track_caller]
    pub fn reply_text(&self, number: usize) -> String {
        let reply = self.reply(number).expect("the reply should have come");
        reply.body.to_string()
    }

    pub fn is_acknowledged(&self, number: usize) -> bool {
        self.reply(number).is_some_and(Reply::is_ok)
    }

    /// Asserts that each of these nodes has received fewer than `limit` bytes.
    #[track_caller]
    pub fn assert_received_less(&self, nodes: &[usize], limit: usize) {
        for &node in nodes {
            let bytes = self.bytes[node];
            assert!(
                bytes < limit,
                "n{node} should receive under {limit} bytes, but got {bytes}"
            );
        }
    }

    /// Whether there are no messages in flight and no timers pending.
    pub fn is_quiet(&self) -> bool {
        self.in_flight.is_empty() && self.nodes.iter().all(|node| node.poll_timeout().is_none())
    }

    pub fn run(&mut self, time: Duration) {
        let end = self.now + time;
        loop {
            let timers = self.nodes.iter().map(|node| node.poll_timeout()).zip(0..);
            let timer = timers.filter_map(|(at, node)| Some((at?, node))).min();
            let until = timer.map_or(end, |(at, _)| at.min(end));
            if let Some(message) = self.in_flight.first_entry()
                && message.key().0 <= until
            {
                let ((at, _), (node, line)) = message.remove_entry();
                self.now = self.now.max(at);
                self.take_turn(node, Some(&line));
                continue;
            }
            self.now = self.now.max(until);
            match timer {
                Some((at, node)) if at <= end => self.take_turn(node, None),
                _ => return,
            }
        }
    }

    fn take_turn(&mut self, node: usize, line: Option<&[u8]>) {
        if let Some(line) = line {
            self.nodes[node].handle_line(self.now, line);
        }
        let current = &mut self.nodes[node];
        if current.wants_journal().is_some() {
            let disk = Box::new(self.disks[node].clone());
            let opened = current.open_journal(self.now, disk, 1 << 20);
            self.journals.insert(node, opened.unwrap());
        }
        current.end_turn(self.now);
        let (mut output, mut records) = (Vec::new(), Vec::new());
        while current.poll_transmit(&mut output) {}
        if current.poll_persist(&mut records) {
            let journal = self.journals.get_mut(&node).unwrap();
            current.back_up_journal(journal).unwrap();
            let warning = journal.store(&records, || current.snapshot()).unwrap();
            assert!(warning.is_none());
        }
        for line in String::from_utf8(output).unwrap().lines() {
            self.transmit(node, line.as_bytes());
        }
        let current = &mut self.nodes[node];
        if current.has_stale_journal() {
            let journal = self.journals.get_mut(&node).unwrap();
            current.set_journal_aside(self.now, journal).unwrap();
            self.take_turn(node, None);
        }
    }

    fn transmit(&mut self, src: usize, line: &[u8]) {
        self.longest_line = self.longest_line.max(line.len());
        let json = Json::parse(line).unwrap();
        let message = Message::read(&json).unwrap();
        let Some(dest) = message.dest.strip_prefix('n') else {
            let number = message.body.count("in_reply_to").unwrap();
            let (sent_at, reply) = &mut self.requests[number as usize];
            assert!(reply.is_none(), "a request should get only one reply");
            *reply = Some(Reply {
                body: message.body.0.to_static(),
                took: self.now - *sent_at,
            });
            return;
        };
        let dest: usize = dest.parse().unwrap();
        self.messages += 1;
        if self.cuts.contains(&(src, dest)) {
            return;
        }
        self.bytes[dest] += line.len();
        let queue = ((!self.is_shared).then_some(src), dest);
        let busy_until = self.busy_until.entry(queue).or_default();
        let micros = self
            .bandwidth
            .map_or(0, |rate| line.len() as u64 * 1_000_000 / rate);
        *busy_until = self.now.max(*busy_until) + Duration::from_micros(micros);
        let distances = [src, dest].map(|node| self.distances.get(&node));
        let latency = self.latency + distances.into_iter().flatten().sum::<Duration>();
        let at = *busy_until + latency + self.jitter[self.messages % self.jitter.len()];
        self.in_flight
            .insert((at, self.messages), (dest, line.to_vec()));
    }
}
