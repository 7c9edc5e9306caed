//! `lin-kv`: a key-value store whose keys are linearizable registers.
//!
//! Maelstrom's clients work in groups. A group has two clients for each node, and a key of its own.
//! The first half of the first group only reads. All other clients write and compare-and-set. So
//! only the keys of the first group are read, because Jepsen's `reserve` counts the clients of all
//! groups together.
//!
//! A new key replaces the key of a group when more than [`MAX_PROCESSES`] clients have used it.
//! After an operation with an unknown outcome, a client counts as a new one.

use std::time::Duration;

use hubcast::json::{Json, Object};
use hubcast::message::ErrorCode;

use super::checker::Registers;
use crate::workloads::linearizable::Action;
use crate::workloads::{AnomalyKind, Contradiction, Load, Operation, Problems, Verdict};
use crate::world::rng::Rng;

/// The number of different values. They begin with 0.
const VALUES: u64 = 5;

/// The maximum number of clients that use one key.
///
/// With more than ten nodes a group is larger than that, and Maelstrom begins no operation at all.
/// The testbed then allows [`MORE_PROCESSES`].
const MAX_PROCESSES: usize = 20;

/// The maximum number of replaced clients for one key if a group is larger than [`MAX_PROCESSES`].
/// With five nodes it is the same.
const MORE_PROCESSES: usize = 10;

/// The minimum time that a client waits for an answer.
const MIN_TIMEOUT: Duration = Duration::from_secs(1);

/// The time that a client waits for an answer, in mean latencies of the network.
const TIMEOUT_LATENCIES: u32 = 10;

const READ: usize = 0;
const WRITE: usize = 1;
const CAS: usize = 2;

/// A group of clients with one key.
#[derive(Debug)]
struct Group {
    key: i64,
    /// The number of clients that have used the key, including replaced ones.
    processes: usize,
    /// The last key with an acknowledged write.
    written: Option<i64>,
}

/// The clients, and their checker.
#[derive(Debug, Default)]
pub struct LinKv {
    nodes: usize,
    groups: Vec<Group>,
    next_key: i64,
    checker: Registers,
    problems: Problems,
}

/// The number of clients in a group.
fn group_size(nodes: usize) -> usize {
    nodes * super::GROUP.clients
}

impl LinKv {
    /// The clients of `nodes` nodes.
    pub fn new(nodes: usize) -> LinKv {
        LinKv {
            nodes,
            ..LinKv::default()
        }
    }

    /// The key of a client's next operation.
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
            size + MORE_PROCESSES
        } else {
            MAX_PROCESSES
        };
        if group.processes > limit {
            (group.key, group.processes) = (self.next_key, size);
            self.next_key += 1;
        }
        group.key
    }

    /// Begins a read of this key.
    fn begin_read(&mut self, key: i64) -> Operation {
        Operation {
            kind: READ,
            is_idempotent: true,
            id: self.checker.add(key, None),
            fields: vec![("key", Json::Int(key))],
            ..Operation::default()
        }
    }

    /// Begins a write or a compare-and-set of this key.
    fn begin_change(&mut self, key: i64, action: Action) -> Operation {
        let (kind, values) = match action {
            Action::Cas(from, to) => (CAS, vec![("from", from), ("to", to)]),
            Action::Write(value) | Action::Read(value) => (WRITE, vec![("value", value)]),
        };
        let fields = [("key", key)].into_iter().chain(values);
        Operation {
            kind,
            id: self.checker.add(key, Some(action)),
            fields: fields
                .map(|(name, value)| (name, Json::Int(value)))
                .collect(),
            ..Operation::default()
        }
    }
}

impl Load for LinKv {
    fn kinds(&self) -> &'static [&'static str] {
        &["read", "write", "cas"]
    }

    fn has_final_phase(&self) -> bool {
        false
    }

    fn has_reusable_clients(&self) -> bool {
        true
    }

    fn timeout(&self, latency: Duration) -> Option<Duration> {
        Some(MIN_TIMEOUT.max(latency * TIMEOUT_LATENCIES))
    }

    /// The readers of the first group are a part, and so are its writers. Each other group is a
    /// part, too.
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

    fn replay(&mut self, client: usize, kind: usize, request: &Json<'_>) -> Option<Operation> {
        // The group of the client is created if there is none.
        self.key(client);
        self.checker.limit_searches();
        let int = |name: &str| request.get(name).and_then(Json::as_int);
        let key = int("key")?;
        Some(match kind {
            READ => self.begin_read(key),
            WRITE => self.begin_change(key, Action::Write(int("value")?)),
            _ => self.begin_change(key, Action::Cas(int("from")?, int("to")?)),
        })
    }

    /// At each node, a read of the last key that each group has written to. Maelstrom makes no
    /// final reads here. Only the testbed's own rules need them.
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
        (self.checker).handle_begin(operation.id, client, node, operation.begun);
    }

    fn answer_fields(&self, kind: usize) -> &'static [&'static str] {
        if kind == READ { &["value"] } else { &[] }
    }

    fn handle_ok(&mut self, operation: &Operation, body: &Json<'_>) -> Result<(), String> {
        if operation.kind != READ {
            self.checker.handle_ok(operation.id, operation.ended, None);
            let group = &mut self.groups[operation.client / group_size(self.nodes)];
            group.written = group.written.max(operation.fields[0].1.as_int());
            return Ok(());
        }
        let Some(value) = body.get("value") else {
            return Err("replied to a read without a value field".into());
        };
        match value {
            Json::Int(value) => self
                .checker
                .handle_ok(operation.id, operation.ended, Some(*value)),
            Json::Null => self.checker.handle_null(operation.id),
            other => {
                let (node, key) = (&operation.node, &operation.fields[0].1);
                let text = format!(
                    "{node} returned {other} for key {key}, but clients only write integers"
                );
                let read = operation.operation_id();
                let found = Contradiction::new(key, AnomalyKind::NotAnInteger, [], read, text);
                self.problems.add_about(found);
            }
        }
        Ok(())
    }

    fn handle_refusal(&mut self, operation: &Operation, code: i64) {
        if code == ErrorCode::KeyDoesNotExist as i64 {
            self.checker.handle_missing_key(operation.id);
        }
        self.checker.handle_refusal(operation.id);
    }

    fn write_answer(&self, body: &Json<'_>, line: &mut Object<'_>) {
        if let Some(value) = body.get("value") {
            line.value("shown", value);
        }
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
