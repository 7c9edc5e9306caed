//! A test cluster, with clients, for the services that need a total order.

use std::collections::VecDeque;

use super::{CommandOf, VOTERS};
use crate::cluster::ClusterId;
use crate::item::{Effects, Item, NodeInfo, Route};
use crate::json::Json;
use crate::message::{Message, Refusal};
use crate::time::Instant;
use crate::workload::Workload;
use crate::workload::lin_kv::Registers;
use crate::workload::service::State;
use crate::workload::tests::{read_item, write_item};

/// A cluster that delivers items instantly and in order.
pub struct LogCluster<W: Workload> {
    pub nodes: Vec<W>,
    /// What each node's journal would store.
    pub journals: Vec<Vec<W::Item>>,
    /// The nodes that are cut off completely.
    pub away: Vec<usize>,
    /// Nodes reachable only by direct items, as if their hub were cut off.
    pub off_tree: Vec<usize>,
    in_flight: VecDeque<(usize, Option<ClusterId>, W::Item)>,
    /// The cluster ID that each node's journal would store.
    ids: Vec<Option<ClusterId>>,
    /// The size of the longest item so far, in bytes of JSON.
    pub longest: usize,
    /// The current time, shared by all nodes.
    pub now: Instant,
    replies: Vec<u8>,
}

impl<I: Item, W: Workload<Item = I, Piece = I>> LogCluster<W> {
    /// Starts a cluster. Nodes with no entry in `journals` start empty.
    pub fn start(nodes: usize, mut journals: Vec<Vec<I>>) -> LogCluster<W> {
        journals.resize(nodes, Vec::new());
        let mut cluster = LogCluster {
            nodes: vec![W::default(); nodes],
            journals,
            away: Vec::new(),
            off_tree: Vec::new(),
            in_flight: VecDeque::new(),
            ids: vec![None; nodes],
            longest: 0,
            now: Instant::ZERO,
            replies: Vec::new(),
        };
        (0..nodes).for_each(|node| cluster.restart(node, 100));
        cluster
    }

    /// Restarts a node with its journal.
    pub fn restart(&mut self, node: usize, epoch: u64) {
        self.nodes[node] = W::default();
        for item in &self.journals[node] {
            self.nodes[node].restore(item);
        }
        let voters = (0..self.nodes.len().min(VOTERS)).map(|voter| format!("n{voter}"));
        let member = self.nodes[node].member_mut().unwrap();
        member.prepare(&Vec::from_iter(voters), true);
        if let Some(id) = self.ids[node].filter(|_| !self.journals[node].is_empty()) {
            member.adopt(id);
        }
        let info = node_info(node, self.nodes.len(), epoch);
        self.nodes[node].begin(info, self.now);
    }

    /// Runs `act` on a node, and collects the items it produces.
    pub fn act<T>(
        &mut self,
        node: usize,
        act: impl FnOnce(&mut W, &mut Effects<'_, W::Item>) -> T,
    ) -> T {
        let mut effects = Effects::new(self.now, "n", &mut self.replies);
        let result = act(&mut self.nodes[node], &mut effects);
        self.ids[node] = self.nodes[node].member().unwrap().cluster();
        for item in effects.items {
            let text = write_item(&item);
            self.longest = self.longest.max(text.len());
            assert_eq!(read_item::<I>(&text), item);
            if !matches!(item.route(), Route::To(_)) {
                self.journals[node].push(item.clone());
            }
            self.in_flight.push_back((node, self.ids[node], item));
        }
        result
    }

    /// Sends a client request to a node. Returns the immediate reply, if any.
    pub fn request(&mut self, node: usize, body: &str) -> Result<String, Refusal> {
        let line = format!(r#"{{"src":"c1","dest":"n{node}","body":{{{body}}}}}"#);
        let json = Json::parse(line.as_bytes()).unwrap();
        let message = Message::read(&json).unwrap();
        let kind = message.kind().unwrap();
        self.replies.clear();
        self.act(node, |node, effects| node.request(kind, &message, effects))?;
        Ok(self.take_replies())
    }

    fn take_replies(&mut self) -> String {
        String::from_utf8(std::mem::take(&mut self.replies)).unwrap()
    }

    /// Delivers items until there are none left.
    pub fn deliver_all(&mut self) {
        while let Some((from, id, item)) = self.in_flight.pop_front() {
            for node in (0..self.nodes.len()).filter(|node| *node != from) {
                let is_on_route = match item.route() {
                    Route::To(receiver) => receiver == node,
                    Route::Journal => false,
                    _ => true,
                };
                let is_on_route =
                    is_on_route && (item.is_direct() || !self.off_tree.contains(&node));
                if is_on_route && !self.away.contains(&from) && !self.away.contains(&node) {
                    if let (None, Some(id)) = (self.ids[node], id) {
                        self.nodes[node].member_mut().unwrap().adopt(id);
                    }
                    self.act(node, |node, effects| {
                        if node.merge(&item) {
                            node.heard(&item, effects);
                        }
                    });
                }
            }
        }
    }

    /// Advances the clock, and returns the replies to clients.
    pub fn run_until(&mut self, millis: u64) -> String {
        let end = Instant::from_millis(millis);
        self.replies.clear();
        loop {
            self.deliver_all();
            let due = self.nodes.iter().filter_map(W::poll_timeout).min();
            let Some(at) = due.filter(|at| *at <= end) else {
                self.now = end;
                return self.take_replies();
            };
            self.now = self.now.max(at);
            for node in 0..self.nodes.len() {
                self.act(node, |node, effects| node.handle_timeout(effects));
            }
        }
    }
}

/// Node `index` of `nodes`, in a tree whose root is node 0.
pub fn node_info(index: usize, nodes: usize, epoch: u64) -> NodeInfo {
    NodeInfo {
        index,
        nodes,
        is_root: index == 0,
        epoch,
    }
}

/// Builds `count` `lin-kv` writes from node 1, each with a value of `bytes` bytes.
pub fn long_commands(count: u64, bytes: usize) -> Vec<CommandOf<State<Registers>>> {
    let value = "x".repeat(bytes);
    let command = |number: u64| {
        let body = format!(r#"{{"type":"write","key":{number},"value":"{value}"}}"#);
        let command = format!(r#"{{"origin":[1,17,{number}],"first":0,"command":{body}}}"#);
        read_item(&command)
    };
    (0..count).map(command).collect()
}
