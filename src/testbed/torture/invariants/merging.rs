//! The invariants for all workloads except sets.
//!
//! Every state is built by merging, so two things must hold after each turn:
//!
//! - The node has lost nothing: merging its earlier state into the current one changes nothing.
//! - The state survives a serialisation round trip.
//!
//! By the end, all nodes must have the same state. If the workload has a replicated log, its
//! [voters](super::voters) must agree.

use std::collections::{BTreeMap, BTreeSet};

use hubcast::cluster::{Claim, ClusterId, Member};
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

    /// Whether a piece of the shared state comes from the replicated log, and must be as safe as
    /// the log itself.
    fn is_from_log(_piece: &Self::Piece) -> bool {
        false
    }

    /// Describes a shared piece that clients cannot read.
    fn find_hidden(&self) -> Option<String> {
        None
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

    fn is_from_log(piece: &LogItem) -> bool {
        matches!(piece, LogItem::Entry(..))
    }

    /// A consumer that starts at offset 0 must get to every message.
    fn find_hidden(&self) -> Option<String> {
        let mut last = BTreeMap::new();
        for item in self.shared_items() {
            if !item.is_tombstone()
                && let LogItem::Entry(_, key, offset, _) = item
            {
                last.insert(key, offset);
            }
        }
        last.into_iter().find_map(|(key, last)| {
            let is_readable = self.entries(&key, 0).any(|(offset, _)| offset == last);
            (!is_readable).then(|| format!("a way past a gap to offset {last} of key {key}"))
        })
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
    /// The length of the node list.
    size: usize,
    voters: Voters,
    /// What all nodes had from the log when a voter last lost its memory or was removed.
    owed: BTreeMap<usize, W>,
    /// The nodes that will restart with an older copy of their journal.
    old_copies: BTreeSet<usize>,
    /// Each node's cluster after its last turn.
    clusters: Vec<Option<ClusterId>>,
    /// The first cluster ID seen in this run.
    first_id: Option<ClusterId>,
    /// Whether journal losses have ever left a majority of voters without that ID, or have hit a
    /// voter before there was one.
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
        let size = plan.first_nodes.unwrap_or(plan.nodes);
        MergeChecker {
            size,
            owed: BTreeMap::new(),
            states: (0..plan.nodes).map(|_| W::default()).collect(),
            serialised: vec![Vec::new(); plan.nodes],
            voters: Voters::new(size),
            old_copies: BTreeSet::new(),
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

    /// Remembers what the nodes have from the log, before `node` takes its copy away.
    fn record_debt(&mut self, node: usize) {
        if node < MAX_VOTERS {
            let mut owed = W::default();
            self.states
                .iter()
                .chain(self.owed.get(&node))
                .flat_map(W::shared_pieces)
                .filter(W::is_from_log)
                .for_each(|piece| owed.restore(&piece));
            self.owed.insert(node, owed);
        }
    }

    /// Finds a piece of `owed` that a node lacks, unless the manual allows for its loss.
    fn find_unpaid(&self, node: usize, owed: &W) -> Option<String> {
        let mut pieces = owed.shared_pieces().peekable();
        if self.voters.is_unprotected || pieces.peek().is_none() {
            return None;
        }
        let held: BTreeSet<&[u8]> = self.serialised[node].split(|&byte| byte == b'\n').collect();
        let missing = pieces.find(|piece| {
            let mut text = Vec::new();
            piece.write(&mut text);
            !held.contains(&text[..])
        });
        missing.map(|piece| text(&piece))
    }

    /// Checks that a voter has caught up by the time it counts again.
    fn check_vote(&mut self, index: usize, state: &W) -> Result<(), String> {
        let claim = state.member().and_then(Member::claim);
        let has_vote = claim.is_some_and(|claim| claim.has_vote && Some(claim.id) != self.stale_id);
        if self.voters.check_vote(index, has_vote)?
            && let Some(owed) = self.owed.get(&index)
            && let Some(piece) = self.find_unpaid(index, owed)
        {
            return Err(format!("counts again, but lacks {piece}"));
        }
        Ok(())
    }

    /// Finds something that the first node has lost for good, or hides from its clients.
    fn find_lost(&self) -> Option<(usize, String)> {
        let unpaid = self
            .owed
            .values()
            .find_map(|owed| self.find_unpaid(0, owed));
        Some((0, unpaid.or_else(|| self.states[0].find_hidden())?))
    }

    /// Records that a node may have lost its cluster ID along with its journal.
    fn lose_id(&mut self, node: usize) {
        self.clusters[node] = None;
        let voters = self.size.min(MAX_VOTERS);
        // A vote that is forgotten before any ID exists may elect a second founder.
        self.may_form_new_cluster |= self.first_id.is_none() && node < voters
            || is_majority(voters, |&voter| self.clusters[voter] != self.first_id);
    }

    /// Checks a node's cluster ID. Returns whether the node belongs to the earlier cluster.
    fn update_cluster(&mut self, index: usize, state: &W) -> Result<bool, String> {
        let id = state.member().and_then(Member::cluster);
        let before = std::mem::replace(&mut self.clusters[index], id);
        if let Some(before) = before.filter(|before| Some(*before) != id) {
            if Some(before) != self.stale_id && !self.voters.may_disagree() {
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
        self.voters.has_second_cluster |= id != first && self.may_form_new_cluster;
        if id != first && !self.voters.may_disagree() {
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
            self.record_debt(node);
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

    fn handle_resize(&mut self, nodes: usize) {
        self.size = nodes;
        self.voters.resize(nodes);
    }

    fn handle_removal(&mut self, node: usize) {
        self.record_debt(node);
        self.lose_state(node, false);
    }

    fn is_counting(&self, voter: usize) -> bool {
        self.voters.counting.contains(&voter)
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
        let state = downcast::<W>(node).workload();
        self.update_state(index, state)
            .and_then(|()| self.check_vote(index, state))
            .map_err(|reason| format!("n{index}: {reason}"))
    }

    /// An admission needs a majority of voters that count, or else every voter.
    fn is_synced(&self, _nodes: &[Box<dyn AnyNode>], component: &[usize]) -> bool {
        let voters = self.size.min(MAX_VOTERS);
        let counts = |voter: &usize| component.contains(voter) && self.is_counting(*voter);
        let awaits_admission = |&node: &usize| node < voters && !self.is_counting(node);
        let is_stuck = self.first_id.is_some()
            && component.iter().any(awaits_admission)
            && !is_majority(voters, counts);
        let is_blocked = (self.voters.may_disagree() || is_stuck)
            && (0..voters).any(|voter| !component.contains(&voter));
        let agrees = |&node: &usize| self.serialised[node] == self.serialised[component[0]];
        !W::IS_REPLICATED || is_blocked || component.iter().all(agrees)
    }

    /// Once committed entries are lost, the states may diverge permanently: another message may
    /// reuse a lost offset, and a digest does not show which of the two a node has. The voters must
    /// still converge.
    fn is_complete(&self, _nodes: &[Box<dyn AnyNode>]) -> bool {
        if !W::IS_REPLICATED {
            true
        } else if self.voters.may_disagree() {
            self.voters.find_difference().is_none()
        } else {
            self.serialised[..self.size]
                .iter()
                .all(|text| *text == self.serialised[0])
                && self.voters.find_incomplete().is_none()
                && self.find_lost().is_none()
        }
    }

    fn find_missing(&self, nodes: &[Box<dyn AnyNode>]) -> Option<(usize, String)> {
        if self.is_complete(nodes) {
            return None;
        }
        if self.voters.may_disagree() {
            return self.voters.find_difference();
        }
        if let Some(incomplete) = self.voters.find_incomplete() {
            return Some(incomplete);
        }
        let parts = |text| <[u8]>::split(text, |&byte| byte == b'\n');
        let all: BTreeSet<&[u8]> = self
            .serialised
            .iter()
            .flat_map(|text| parts(text))
            .collect();
        self.serialised[..self.size]
            .iter()
            .enumerate()
            .find_map(|(index, text)| {
                let missing = all
                    .iter()
                    .find(|part| !parts(text).any(|own| own == **part))?;
                Some((index, String::from_utf8_lossy(missing).into_owned()))
            })
            .or_else(|| self.find_lost())
    }

    fn is_loss_possible(&self) -> bool {
        self.has_lost_state || self.voters.is_loss_possible
    }
}
