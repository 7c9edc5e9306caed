//! The steps of a story, and the requests and faults that they stand for.

use std::collections::BTreeSet;
use std::fmt;

use hubcast::json::Json;
use hubcast::workload_name::Name;

use super::{Subject, WORKLOADS};
use crate::workloads::{Load, Operation};
use crate::world::network::MessageFault;

/// The log key that stories use.
pub const KEY: &str = "0";

/// A step of a story. Nodes are given by index: 1 is `n1`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// A client broadcasts a value via this node.
    Broadcast(usize, i64),
    /// A client appends a message to the log via this node.
    Send(usize, i64),
    /// A client adds this number to the counter.
    Add(usize, i64),
    /// A client reads from this node: the values, the sum or the log.
    Read(usize),
    /// A client commits a log offset via this node.
    Commit(usize, i64),
    /// A client asks this node for the log's committed offset.
    Committed(usize),
    /// A client sends a transaction to this node. Each operation is a key and the value to write,
    /// or `None` for a read.
    Txn(usize, Vec<(i64, Option<i64>)>),
    /// The network drops, delays or duplicates one upcoming message.
    Intercept(Interception),
    /// This node is cut off from all others.
    Isolate(usize),
    /// Messages from the first node to the second are dropped.
    Cut(usize, usize),
    /// Messages between these two nodes are dropped, in both directions.
    CutLink(usize, usize),
    /// Heals all links.
    Heal,
    /// Heals all of this node's links.
    HealNode(usize),
    /// Heals the link between these two nodes.
    HealLink(usize, usize),
    /// Crashes this node.
    Kill(usize),
    /// Restarts this node.
    Start(usize),
    /// Adds this sentence to the transcript.
    Say(String),
    /// Ends the run.
    End,
}

/// A `lose`, `delay` or `duplicate` step. It is displayed in story syntax.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Interception {
    pub src: usize,
    pub dest: usize,
    pub pick: Pick,
    pub fault: MessageFault,
}

/// Which message an [`Interception`] takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pick {
    /// The nth from `src` to `dest`, where 1 is the next.
    Nth(u64),
    /// The next between the two nodes, whichever way it goes.
    Either,
}

impl fmt::Display for Interception {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Interception { src, dest, .. } = self;
        let message = match self.pick {
            Pick::Nth(1) => format!("n{src} n{dest}"),
            Pick::Nth(nth) => format!("n{src} n{dest} {nth}"),
            Pick::Either => format!("n{src} n{dest} either"),
        };

        match self.fault {
            MessageFault::Lose => write!(f, "lose {message}"),
            MessageFault::Delay(by) => write!(f, "delay {message} by {}", by.as_millis()),
            MessageFault::Duplicate(after) => {
                write!(f, "duplicate {message} after {}", after.as_millis())
            }
        }
    }
}

impl Action {
    /// The node that a request is sent to; `None` for other steps.
    pub fn target_node(&self) -> Option<usize> {
        match self {
            Action::Broadcast(node, _)
            | Action::Send(node, _)
            | Action::Add(node, _)
            | Action::Read(node)
            | Action::Commit(node, _)
            | Action::Committed(node)
            | Action::Txn(node, _) => Some(*node),
            Action::Intercept(_)
            | Action::Isolate(_)
            | Action::Cut(..)
            | Action::CutLink(..)
            | Action::Heal
            | Action::HealNode(_)
            | Action::HealLink(..)
            | Action::Kill(_)
            | Action::Start(_)
            | Action::Say(_)
            | Action::End => None,
        }
    }

    /// Whether this step gives a node something to store.
    pub fn is_write(&self) -> bool {
        matches!(
            self,
            Action::Broadcast(..) | Action::Send(..) | Action::Add(..) | Action::Txn(..)
        )
    }

    /// The workloads that support this request; all of them for other steps.
    pub(super) fn workloads(&self) -> &'static [Name] {
        match self {
            Action::Broadcast(..) => &[Name::Broadcast],
            Action::Send(..) | Action::Commit(..) | Action::Committed(_) => &[Name::Kafka],
            Action::Add(_, ..0) => &[Name::PnCounter],
            Action::Add(..) => &[Name::GCounter, Name::PnCounter],
            Action::Txn(..) => &[Name::Txn],
            Action::Read(_) => &[
                Name::Broadcast,
                Name::Kafka,
                Name::GCounter,
                Name::PnCounter,
            ],
            Action::Intercept(_)
            | Action::Isolate(_)
            | Action::Cut(..)
            | Action::CutLink(..)
            | Action::Heal
            | Action::HealNode(_)
            | Action::HealLink(..)
            | Action::Kill(_)
            | Action::Start(_)
            | Action::Say(_)
            | Action::End => &WORKLOADS,
        }
    }

    /// Returns the type and the fields of the client request that this step stands for, in the form
    /// that `history.jsonl` uses. For example, `broadcast n1 11` gives `broadcast` and
    /// `{"value":11}`. `workload` decides what a `read` stands for. Returns `None` for other steps.
    pub fn request(&self, workload: Name) -> Option<(&'static str, Json<'static>)> {
        Some(match self {
            Action::Broadcast(_, value) => ("broadcast", object("value", Json::Int(*value))),
            Action::Add(_, delta) => ("add", object("delta", Json::Int(*delta))),
            Action::Txn(_, operations) => ("txn", object("txn", txn_to_json(operations))),

            // The log workload (`kafka`). A story has only one log, under `KEY`.
            Action::Send(_, message) => {
                let key = ("key".into(), Json::String(KEY.into()));
                let message = ("msg".into(), Json::Int(*message));
                ("send", Json::Object(vec![key, message]))
            }
            Action::Commit(_, offset) => (
                "commit_offsets",
                object("offsets", object(KEY, Json::Int(*offset))),
            ),
            Action::Committed(_) => {
                let keys = Json::Array(vec![Json::String(KEY.into())]);
                ("list_committed_offsets", object("keys", keys))
            }

            Action::Read(_) => match Subject::of(workload)? {
                Subject::Broadcast | Subject::Counter => ("read", Json::Object(Vec::new())),
                // To read the whole log, a client polls from offset 0.
                Subject::Log => ("poll", object("offsets", object(KEY, Json::Int(0)))),
                // The `txn` workload has no `read` request: its clients read inside transactions.
                Subject::Registers => return None,
            },

            Action::Intercept(_)
            | Action::Isolate(_)
            | Action::Cut(..)
            | Action::CutLink(..)
            | Action::Heal
            | Action::HealNode(_)
            | Action::HealLink(..)
            | Action::Kill(_)
            | Action::Start(_)
            | Action::Say(_)
            | Action::End => return None,
        })
    }

    /// Converts this request to an operation by `client`. `None` for other steps.
    pub fn operation(
        &self,
        workload: Name,
        load: &mut dyn Load,
        client: usize,
    ) -> Option<Operation> {
        let (name, fields) = self.request(workload)?;
        let kind = load.profile().find_kind(name)?;
        load.replay(client, kind, &fields)
    }

    /// The (source, destination) pairs that this step cuts or heals in a cluster of `nodes` nodes.
    pub fn directions(&self, nodes: usize) -> Vec<(usize, usize)> {
        (0..nodes)
            .flat_map(|src| (0..nodes).map(move |dest| (src, dest)))
            .filter(|&(src, dest)| src != dest && self.affects(src, dest))
            .collect()
    }

    /// Whether this step cuts or heals the direction from `src` to `dest`.
    fn affects(&self, src: usize, dest: usize) -> bool {
        match *self {
            Action::Isolate(node) | Action::HealNode(node) => src == node || dest == node,
            Action::Cut(from, to) => (src, dest) == (from, to),
            Action::CutLink(one, other) | Action::HealLink(one, other) => {
                [(one, other), (other, one)].contains(&(src, dest))
            }
            Action::Heal => true,
            _ => false,
        }
    }

    /// Applies this step to the set of cut directions.
    pub fn change_cuts(&self, nodes: usize, cut: &mut BTreeSet<(usize, usize)>) {
        let directions = self.directions(nodes);
        match self {
            Action::Heal | Action::HealNode(_) | Action::HealLink(..) => {
                cut.retain(|direction| !directions.contains(direction));
            }
            _ => cut.extend(directions),
        }
    }
}

/// An object with a single field.
fn object(name: &'static str, value: Json<'static>) -> Json<'static> {
    Json::Object(vec![(name.into(), value)])
}

/// A transaction as Maelstrom writes it, such as `[["r", 1, null], ["w", 1, 6]]`.
fn txn_to_json(operations: &[(i64, Option<i64>)]) -> Json<'static> {
    let operations = operations.iter().map(|(key, written)| {
        let kind = if written.is_some() { "w" } else { "r" };
        let written = written.map_or(Json::Null, Json::Int);
        Json::Array(vec![Json::String(kind.into()), Json::Int(*key), written])
    });
    Json::Array(operations.collect())
}
