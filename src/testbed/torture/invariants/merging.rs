//! The invariants for all workloads except sets.
//!
//! Every state is built by merging, so two things must hold after each turn:
//!
//! - The node has lost nothing: merging its earlier state into the current one changes nothing.
//! - The state survives a serialisation round trip.
//!
//! By the end, all nodes must have the same state. If the workload has a replicated log, its
//! [voters](super::voters) must agree.

use hubcast::cluster::{Claim, ClusterId, Member};
use hubcast::collections::OrdSet;
use hubcast::consensus::MAX_VOTERS;
use hubcast::json::Json;
use hubcast::node::AnyNode;
use hubcast::workload::counter::Counter;
use hubcast::workload::echo::Echo;
use hubcast::workload::log::{Log, LogItem};
use hubcast::workload::service::{OrderedService, Service, ServiceItem};
use hubcast::workload::txn::Txn;
use hubcast::workload::unique_ids::UniqueIds;
use hubcast::workload::{Item, Workload};

use super::Invariants;
use super::voters::{VoterLog, Voters, text};
use crate::sim::nodes::cluster::downcast;
use crate::torture::plan::{Plan, is_majority};

/// A workload whose states are merged.
pub trait Merging: Workload {
    /// Whether all nodes receive the same state.
    const IS_REPLICATED: bool = true;

    /// The pieces of the state that spread to other nodes.
    fn shared_pieces(&self) -> impl Iterator<Item = Self::Piece> {
        self.pieces()
    }

    /// The node's replicated log, if it has one that differs from `earlier`.
    fn read_log(&self, _earlier: &VoterLog) -> Option<VoterLog> {
        None
    }
}

impl Merging for Echo {}

impl<const DOWN: bool> Merging for Counter<DOWN> {}

impl Merging for Txn {}

impl Merging for UniqueIds {
    const IS_REPLICATED: bool = false;
}

impl Merging for Log {
    fn shared_pieces(&self) -> impl Iterator<Item = LogItem> {
        self.shared_items()
    }

    fn read_log(&self, earlier: &VoterLog) -> Option<VoterLog> {
        earlier.read(self.records(), String::new)
    }
}

impl<S: Service> Merging for OrderedService<S> {
    /// Only voters hold state.
    fn shared_pieces(&self) -> impl Iterator<Item = ServiceItem<S>> {
        std::iter::empty()
    }

    fn read_log(&self, earlier: &VoterLog) -> Option<VoterLog> {
        earlier.read(self.records(), || text(self.state()))
    }
}

/// Checks a workload whose states are merged.
#[derive(Debug)]
pub struct MergeChecker<W> {
    /// Each node's shared state after its last turn.
    states: Vec<W>,
    /// The same states, serialised.
    serialised: Vec<Vec<u8>>,
    voters: Voters,
    /// The nodes that will restart with an older copy of their journal.
    old_copies: OrdSet<usize>,
    /// Each node's cluster after its last turn.
    clusters: Vec<Option<ClusterId>>,
    /// The first cluster ID seen in this run.
    first_id: Option<ClusterId>,
    /// Whether journal losses have ever left a majority of voters without that ID.
    may_form_new_cluster: bool,
    /// The ID of an earlier cluster. Its nodes are not checked until they leave it.
    stale_id: Option<ClusterId>,
    /// Whether the only copy of some state has been lost.
    has_lost_state: bool,
}

/// Serialises a state's shared pieces, one per line.
fn shared_text<W: Merging>(state: &W) -> Vec<u8> {
    let mut text = Vec::new();
    for piece in state.shared_pieces() {
        piece.write(&mut text);
        text.push(b'\n');
    }
    text
}

/// Merges the shared pieces of these states.
fn merge<'a, W: Merging>(states: impl IntoIterator<Item = &'a W>) -> W {
    let mut merged = W::default();
    states
        .into_iter()
        .flat_map(W::shared_pieces)
        .for_each(|piece| merged.restore(&piece));
    merged
}

/// Checks that the serialised state in `text` contains every piece of `earlier`.
fn check_nothing_lost<W: Merging>(text: &[u8], earlier: &W) -> Result<(), String> {
    let mut state = W::default();
    for line in text
        .split(|&byte| byte == b'\n')
        .filter(|line| !line.is_empty())
    {
        let json = Json::parse(line).map_err(|error| error.to_string())?;
        let piece = W::Piece::read(&json).ok_or("a part of the state cannot be read back")?;
        state.restore(&piece);
    }
    for piece in earlier.pieces() {
        state.restore(&piece);
        if shared_text(&state) != text {
            return Err(format!("the node has lost {piece:?}"));
        }
    }
    Ok(())
}

impl<W: Merging> MergeChecker<W> {
    pub fn new(plan: &Plan) -> MergeChecker<W> {
        MergeChecker {
            states: (0..plan.nodes).map(|_| W::default()).collect(),
            serialised: vec![Vec::new(); plan.nodes],
            voters: Voters::new(plan.nodes),
            old_copies: OrdSet::new(),
            clusters: vec![None; plan.nodes],
            first_id: None,
            may_form_new_cluster: false,
            stale_id: None,
            has_lost_state: false,
        }
    }

    /// Forgets a node's shared state. Part of it may be lost unless the other nodes have a copy.
    fn lose_state(&mut self, node: usize, has_copy: bool) {
        self.serialised[node].clear();
        let lost = std::mem::take(&mut self.states[node]);
        // Merging every state is slow, and a node with a stale journal gets here on each turn.
        if !has_copy && lost.shared_pieces().next().is_some() {
            let rest = merge(&self.states);
            self.has_lost_state |= shared_text(&merge([&rest, &lost])) != shared_text(&rest);
        }
    }

    /// Records that a node may have lost its cluster ID along with its journal.
    fn lose_id(&mut self, node: usize) {
        self.clusters[node] = None;
        let voters = self.clusters.len().min(MAX_VOTERS);
        self.may_form_new_cluster |=
            is_majority(voters, |&voter| self.clusters[voter] != self.first_id);
    }

    /// Checks a node's cluster ID. Returns whether the node belongs to the earlier cluster.
    fn update_cluster(&mut self, index: usize, state: &W) -> Result<bool, String> {
        let id = state.member().and_then(Member::cluster);
        let before = std::mem::replace(&mut self.clusters[index], id);
        if let Some(before) = before.filter(|before| Some(*before) != id) {
            if Some(before) != self.stale_id && !self.voters.is_loss_possible {
                return Err(format!("has left cluster {before}, which a majority holds"));
            }
            self.lose_state(index, false);
            self.voters.forget(index);
        }
        let Some(id) = id else { return Ok(false) };
        if Some(id) == self.stale_id {
            self.lose_state(index, false);
            self.voters.forget(index);
            return Ok(true);
        }
        let first = *self.first_id.get_or_insert(id);
        self.voters.is_loss_possible |= id != first && self.may_form_new_cluster;
        if id != first && !self.voters.is_loss_possible {
            return Err(format!(
                "is in cluster {id}, although {first} was committed"
            ));
        }
        Ok(false)
    }

    /// Checks and records a node's state.
    fn update_state(&mut self, index: usize, state: &W) -> Result<(), String> {
        if self.update_cluster(index, state)? {
            return Ok(());
        }
        let read = |earlier: &VoterLog| state.read_log(earlier);
        self.voters.check_turn(index, read)?;
        // Comparing is much faster than serialising the whole state.
        let is_same = || state.shared_pieces().eq(self.states[index].shared_pieces());
        if !self.serialised[index].is_empty() && is_same() {
            return Ok(());
        }
        let text = shared_text(state);
        let merged = merge([&self.states[index], state]);
        if shared_text(&merged) != text {
            check_nothing_lost(&text, &self.states[index])?;
            return Err("the state changes if it is read back".into());
        }
        (self.states[index], self.serialised[index]) = (merged, text);
        Ok(())
    }
}

impl<W: Merging> Invariants for MergeChecker<W> {
    fn handle_kill(&mut self, node: usize, is_memory_lost: bool, has_copy: bool) -> bool {
        if is_memory_lost {
            self.lose_state(node, has_copy);
            self.lose_id(node);
            self.voters.handle_memory_loss(node, has_copy);
        }
        true
    }

    fn handle_old_copy(&mut self, node: usize) {
        self.old_copies.insert(node);
        self.lose_id(node);
    }

    fn handle_stale_journal(&mut self, node: usize, id: ClusterId) {
        (self.stale_id, self.clusters[node]) = (Some(id), Some(id));
        self.voters.forget(node);
    }

    fn claim(&self, node: &dyn AnyNode) -> Option<Claim> {
        downcast::<W>(node).workload().member()?.claim()
    }

    fn check_restart(&mut self, index: usize, node: &dyn AnyNode) -> Result<(), String> {
        let state = downcast::<W>(node).workload();
        let restored = state.read_log(&VoterLog::default()).unwrap_or_default();
        if self.old_copies.remove(&index) {
            self.serialised[index].clear();
            let before = std::mem::take(&mut self.states[index]);
            let rest = merge(self.states.iter().chain([state]));
            self.has_lost_state |= shared_text(&merge([&rest, &before])) != shared_text(&rest);
            self.voters.handle_old_copy(index, restored);
            return Ok(());
        }
        self.voters
            .check_restart(index, &restored)
            .map_err(|reason| format!("n{index}: {reason}"))
    }

    fn check_turn(&mut self, index: usize, node: &dyn AnyNode) -> Result<(), String> {
        self.update_state(index, downcast::<W>(node).workload())
            .map_err(|reason| format!("n{index}: {reason}"))
    }

    /// Once a majority of voters have lost their memory, every voter is needed to make progress.
    fn is_synced(&self, _nodes: &[Box<dyn AnyNode>], component: &[usize]) -> bool {
        let mut voters = 0..self.serialised.len().min(MAX_VOTERS);
        let is_blocked =
            self.voters.is_loss_possible && voters.any(|voter| !component.contains(&voter));
        let agrees = |&node: &usize| self.serialised[node] == self.serialised[component[0]];
        !W::IS_REPLICATED || is_blocked || component.iter().all(agrees)
    }

    /// Once committed entries are lost, the states may diverge permanently: another message may
    /// reuse a lost offset, and a digest does not show which of the two a node has. The voters must
    /// still converge.
    fn is_complete(&self, _nodes: &[Box<dyn AnyNode>]) -> bool {
        if !W::IS_REPLICATED {
            true
        } else if self.voters.is_loss_possible {
            self.voters.find_difference().is_none()
        } else {
            self.serialised
                .iter()
                .all(|text| *text == self.serialised[0])
                && self.voters.find_incomplete().is_none()
        }
    }

    fn find_missing(&self, nodes: &[Box<dyn AnyNode>]) -> Option<(usize, String)> {
        if self.is_complete(nodes) {
            return None;
        }
        if self.voters.is_loss_possible {
            return self.voters.find_difference();
        }
        if let Some(incomplete) = self.voters.find_incomplete() {
            return Some(incomplete);
        }
        let parts = |text| <[u8]>::split(text, |&byte| byte == b'\n');
        let all: OrdSet<&[u8]> = self
            .serialised
            .iter()
            .flat_map(|text| parts(text))
            .collect();
        self.serialised
            .iter()
            .enumerate()
            .find_map(|(index, text)| {
                let missing = all
                    .iter()
                    .find(|part| !parts(text).any(|own| own == **part))?;
                Some((index, String::from_utf8_lossy(missing).into_owned()))
            })
    }

    fn is_loss_possible(&self) -> bool {
        self.has_lost_state || self.voters.is_loss_possible
    }
}
