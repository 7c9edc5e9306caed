//! `lin-kv`: a key-value store whose keys are linearizable registers.
//!
//! Maelstrom's clients work in groups of two per node, each group with its own key. The first half
//! of the first group only reads, and all other clients write and compare-and-set. Only the first
//! group's keys are ever read, because Jepsen's `reserve` counts clients across all groups.
//!
//! A group moves to a new key once more than [`MAX_PROCESSES`] clients have used the old one. After
//! an unknown outcome, a client counts as a new one.

use std::time::Duration;

use hubcast::json::Json;
use hubcast::message::ErrorCode;

use super::checker::Registers;
use crate::support::rng::Rng;
use crate::support::words::abridge;
use crate::workloads::linearizable::Action;
use crate::workloads::{
    AnomalyKind, Contradiction, Kind, Load, Operation, Problems, Profile, Verdict,
};

/// Clients write values in `0..VALUES`.
const VALUES: u64 = 5;

/// The maximum number of clients per key.
///
/// With more than ten nodes, a single group exceeds this and Maelstrom starts no operations at all.
/// The testbed uses [`EXTRA_PROCESSES`] instead.
const MAX_PROCESSES: usize = 20;

/// The number of replacement clients allowed per key when its group exceeds [`MAX_PROCESSES`]. This
/// matches the allowance with five nodes.
const EXTRA_PROCESSES: usize = 10;

/// The minimum client timeout.
const MIN_TIMEOUT: Duration = Duration::from_secs(1);

/// The client timeout, as a multiple of the mean network latency.
const TIMEOUT_LATENCIES: u32 = 10;

/// Clients that share a key.
#[derive(Debug)]
struct Group {
    key: i64,
    /// The number of clients that have used the key, including replaced ones.
    processes: usize,
    /// The last key with an acknowledged write.
    written: Option<i64>,
}

#[derive(Debug, Default)]
pub struct LinKv {
    nodes: usize,
    groups: Vec<Group>,
    next_key: i64,
    checker: Registers,
    problems: Problems,
}

fn group_size(nodes: usize) -> usize {
    nodes * super::GROUP.clients
}

impl LinKv {
    pub fn new(nodes: usize) -> LinKv {
        LinKv {
            nodes,
            ..LinKv::default()
        }
    }

    /// Returns the key of a client's group. First creates the group if it is new, or moves it to a
    /// new key if too many clients have used the old one.
    fn key(&mut self, client: usize) -> i64 {
        let size = group_size(self.nodes);
        while self.groups.len() <= client / size {
            self.groups.push(Group {
                key: self.next_key,
                processes: size,
                written: None,
            });
            self.next_key += 1;
        }
        let group = &mut self.groups[client / size];
        let limit = if size > MAX_PROCESSES {
            size + EXTRA_PROCESSES
        } else {
            MAX_PROCESSES
        };
        if group.processes > limit {
            (group.key, group.processes) = (self.next_key, size);
            self.next_key += 1;
        }
        group.key
    }

    fn begin_read(&mut self, key: i64) -> Operation {
        Operation {
            is_idempotent: true,
            id: self.checker.add(key, None),
            fields: vec![("key", Json::Int(key))],
            ..Operation::new(Kind::Read)
        }
    }

    fn begin_change(&mut self, key: i64, action: Action) -> Operation {
        let (kind, values) = match action {
            Action::Cas(from, to) => (Kind::Cas, vec![("from", from), ("to", to)]),
            Action::Write(value) | Action::Read(value) => (Kind::Write, vec![("value", value)]),
        };
        Operation {
            id: self.checker.add(key, Some(action)),
            fields: [("key", key)]
                .into_iter()
                .chain(values)
                .map(|(name, value)| (name, Json::Int(value)))
                .collect(),
            ..Operation::new(kind)
        }
    }

    /// Passes a read's value to the checker, or reports it if no client can have written it. Fails
    /// if the reply has no value.
    fn handle_read_ok(&mut self, read: &Operation, body: &Json<'_>) -> Result<(), String> {
        match body.get("value") {
            None => return Err("replied to a read without a value field".into()),
            Some(Json::Int(value)) => self.checker.handle_ok(read.id, read.ended, Some(*value)),
            Some(Json::Null) => self.checker.handle_null(read.id),
            Some(other) => {
                let (node, key) = (&read.node, read.field("key"));
                let text = format!(
                    "{node} returned {} for key {key}, but clients only write small integers",
                    abridge(other)
                );
                let id = read.operation_id();
                let found = Contradiction::new(key, AnomalyKind::NotAnInteger, [], id, text);
                self.problems.add_contradiction(found);
            }
        }
        Ok(())
    }
}

impl Load for LinKv {
    fn profile(&self) -> Profile {
        Profile {
            history_fields: &[("value", "shown")],
            has_final_phase: false,
            has_reusable_clients: true,
            ..Profile::new(&[
                (Kind::Read, &["value"]),
                (Kind::Write, &[]),
                (Kind::Cas, &[]),
            ])
        }
    }

    fn timeout(&self, latency: Duration) -> Option<Duration> {
        Some(MIN_TIMEOUT.max(latency * TIMEOUT_LATENCIES))
    }

    /// The first group has separate reader and writer pools. Every other group is a single pool.
    fn part(&self, client: usize) -> usize {
        match client / self.nodes {
            half @ (0 | 1) => half,
            half => 1 + half / 2,
        }
    }

    fn next_operation(&mut self, client: usize, rng: &mut Rng) -> Operation {
        let key = self.key(client);
        if client < self.nodes {
            return self.begin_read(key);
        }
        let mut value = || rng.below(VALUES) as i64;
        let (one, other) = (value(), value());
        match rng.below(3) {
            0 => self.begin_change(key, Action::Write(one)),
            _ => self.begin_change(key, Action::Cas(one, other)),
        }
    }

    fn replay(&mut self, client: usize, kind: Kind, request: &Json<'_>) -> Option<Operation> {
        // Creates the client's group if necessary.
        self.key(client);
        self.checker.limit_searches();
        let int = |name: &str| request.get(name).and_then(Json::as_int);
        let key = int("key")?;
        Some(match kind {
            Kind::Read => self.begin_read(key),
            Kind::Write => self.begin_change(key, Action::Write(int("value")?)),
            _ => self.begin_change(key, Action::Cas(int("from")?, int("to")?)),
        })
    }

    /// Reads each group's last written key at every node. Maelstrom makes no final reads here, so
    /// these are only used by our own rules.
    fn final_operation(&mut self, client: usize, count: usize) -> Option<Operation> {
        let mut written = self.groups.iter().filter_map(|group| group.written);
        let key = written.nth(count).filter(|_| client < self.nodes)?;
        Some(self.begin_read(key))
    }

    fn handle_replacement(&mut self, client: usize) {
        if let Some(group) = self.groups.get_mut(client / group_size(self.nodes)) {
            group.processes += 1;
        }
    }

    fn handle_begin(&mut self, operation: &Operation) {
        let (client, node) = (operation.client, &operation.node);
        self.checker
            .handle_begin(operation.id, client, node, operation.begun);
    }

    fn handle_ok(&mut self, operation: &Operation, body: &Json<'_>) -> Result<(), String> {
        if operation.kind == Kind::Read {
            return self.handle_read_ok(operation, body);
        }
        self.checker.handle_ok(operation.id, operation.ended, None);

        // Keys are numbered in order of use, so the highest is the group's last.
        let group = &mut self.groups[operation.client / group_size(self.nodes)];
        group.written = group.written.max(operation.field("key").as_int());
        Ok(())
    }

    fn handle_rejection(&mut self, operation: &Operation, code: i64) {
        if code == ErrorCode::KeyDoesNotExist as i64 {
            self.checker.handle_missing_key(operation.id);
        }
        self.checker.handle_rejection(operation.id);
    }

    fn is_answer(&self, code: i64) -> bool {
        code == ErrorCode::KeyDoesNotExist as i64
    }

    fn verdict(&self) -> Verdict {
        let mut verdict = self.checker.verdict();
        verdict.problems.append(&self.problems);
        if group_size(self.nodes) > MAX_PROCESSES {
            let nodes = MAX_PROCESSES / group_size(1);
            verdict.notes.push(format!(
                "with more than {nodes} nodes, Maelstrom itself would not start any lin-kv \
                 operations"
            ));
        }
        verdict
    }
}

#[cfg(test)]
mod tests;
