//! The invariants for all workloads except sets.
//!
//! Every state is built by merging *pieces*, so two things must hold after each turn:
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
use crate::full_node::cluster::downcast;
use crate::full_node::torture::plan::{Plan, is_majority};
use crate::full_node::torture::violation::{Lack, Missing, Violation};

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

    /// Finds a shared piece that clients cannot read, and returns what they would need for that.
    fn find_hidden(&self) -> Option<Missing> {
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
    fn find_hidden(&self) -> Option<Missing> {
        let mut last_offsets = BTreeMap::new();
        for item in self.shared_items() {
            if !item.is_tombstone()
                && let LogItem::Entry(_, key, offset, _) = item
            {
                last_offsets.insert(key, offset);
            }
        }

        for (key, last) in last_offsets {
            let is_readable = self.entries(&key, 0).any(|(offset, _)| offset == last);
            if !is_readable {
                let key = key.to_string();
                return Some(Missing::WayPastGap { key, offset: last });
            }
        }
        None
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
#[derive(Debug, Default)]
pub struct MergeChecker<W> {
    /// Each node's shared state after its last turn.
    states: Vec<W>,
    /// The same states, serialised.
    serialised: Vec<Vec<u8>>,
    /// The length of the node list.
    size: usize,
    voters: Voters,
    /// What all nodes had from the log when a voter last lost its memory or was removed, by voter.
    /// None of it may be lost along with that voter's copy.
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

/// Splits a serialised state into its pieces. The last one is empty.
fn split_lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.split(|&byte| byte == b'\n')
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

/// Whether `whole` has everything that `part` has, so that merging them changes nothing.
fn includes<W: Merging>(whole: &W, part: &W) -> bool {
    shared_text(&merge([whole, part])) == shared_text(whole)
}

/// Checks that a node's serialised state, `text`, contains every piece of its `earlier` state.
fn check_nothing_lost<W: Merging>(node: usize, text: &[u8], earlier: &W) -> Result<(), Violation> {
    let mut state = W::default();
    for line in split_lines(text).filter(|line| !line.is_empty()) {
        let json = Json::parse(line).map_err(|error| Violation::StateNotJson { node, error })?;
        let piece = W::Piece::read(&json).ok_or(Violation::UnreadablePiece { node })?;
        state.restore(&piece);
    }

    // Adding a piece that the state still has changes nothing.
    for piece in earlier.pieces() {
        state.restore(&piece);
        if shared_text(&state) != text {
            let piece = format!("{piece:?}");
            return Err(Violation::LostPiece { node, piece });
        }
    }
    Ok(())
}

impl<W: Merging> MergeChecker<W> {
    pub fn new(plan: &Plan) -> MergeChecker<W> {
        let size = plan.first_nodes.unwrap_or(plan.nodes);
        MergeChecker {
            size,
            states: (0..plan.nodes).map(|_| W::default()).collect(),
            serialised: vec![Vec::new(); plan.nodes],
            voters: Voters::new(size),
            clusters: vec![None; plan.nodes],
            ..MergeChecker::default()
        }
    }

    /// Forgets a node's shared state, and returns it.
    fn take_state(&mut self, node: usize) -> W {
        self.serialised[node].clear();
        std::mem::take(&mut self.states[node])
    }

    /// Forgets a node's shared state, and records whether that was the only copy of any of it.
    fn lose_state(&mut self, node: usize) {
        let lost = self.take_state(node);
        // Merging every state is slow, and a node with a stale journal gets here on each turn.
        if lost.shared_pieces().next().is_some() {
            self.has_lost_state |= !includes(&merge(&self.states), &lost);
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

        let held: BTreeSet<&[u8]> = split_lines(&self.serialised[node]).collect();
        let missing = pieces.find(|piece| {
            let mut text = Vec::new();
            piece.write(&mut text);
            !held.contains(&text[..])
        });
        missing.map(|piece| text(&piece))
    }

    /// Checks that a voter has caught up by the time it counts towards a majority again.
    fn check_vote(&mut self, index: usize, state: &W) -> Result<(), Violation> {
        let claim = state.member().and_then(Member::claim);
        let has_vote = claim.is_some_and(|claim| claim.has_vote && Some(claim.id) != self.stale_id);
        let has_begun_to_count = self.voters.check_vote(index, has_vote)?;

        if has_begun_to_count
            && let Some(owed) = self.owed.get(&index)
            && let Some(piece) = self.find_unpaid(index, owed)
        {
            return Err(Violation::VotesWithoutPiece { node: index, piece });
        }
        Ok(())
    }

    /// Finds something that the first node has lost for good, or hides from its clients. Once all
    /// states are equal, that node stands for all.
    fn find_lost(&self) -> Option<Lack> {
        let node = 0;
        let unpaid = self
            .owed
            .values()
            .find_map(|owed| self.find_unpaid(node, owed));
        let missing = match unpaid {
            Some(piece) => Missing::Piece(piece),
            None => self.states[node].find_hidden()?,
        };
        Some(Lack { node, missing })
    }

    /// Finds a node on the node list that lacks a piece which another node has.
    fn find_unshared_piece(&self) -> Option<Lack> {
        let all_pieces: BTreeSet<&[u8]> = self
            .serialised
            .iter()
            .flat_map(|text| split_lines(text))
            .collect();

        for (node, text) in self.serialised[..self.size].iter().enumerate() {
            let own_pieces: BTreeSet<&[u8]> = split_lines(text).collect();
            if let Some(piece) = all_pieces.difference(&own_pieces).next() {
                let missing = Missing::Piece(String::from_utf8_lossy(piece).into_owned());
                return Some(Lack { node, missing });
            }
        }
        None
    }

    /// Records that a node may have lost its cluster ID along with its journal.
    fn lose_id(&mut self, node: usize) {
        self.clusters[node] = None;

        let voters = self.size.min(MAX_VOTERS);
        let lacks_first_id = |voter: &usize| self.clusters[*voter] != self.first_id;
        let is_forgotten = (0..voters).all(|voter| lacks_first_id(&voter));

        // An old copy holds no roll call, so a majority of them can found a cluster. Before any ID
        // exists, one forgotten vote is enough.
        let is_outvoted = self.first_id.is_none() || is_majority(voters, lacks_first_id);
        self.may_form_new_cluster |= is_forgotten || (self.has_old_copy() && is_outvoted);
    }

    fn has_old_copy(&self) -> bool {
        self.voters.has_old_copy || !self.old_copies.is_empty()
    }

    /// Forgets the state and the log that a node had in a cluster.
    fn forget_membership(&mut self, node: usize) {
        self.lose_state(node);
        self.voters.forget(node);
    }

    /// Records that a node is now in cluster `id`, or in none. Checks that it has not left the one
    /// it was in without reason: it must leave the earlier cluster, and may leave any after a loss.
    fn update_cluster(&mut self, node: usize, id: Option<ClusterId>) -> Result<(), Violation> {
        let before = std::mem::replace(&mut self.clusters[node], id);
        let Some(left) = before.filter(|&before| Some(before) != id) else {
            return Ok(());
        };

        let may_leave = Some(left) == self.stale_id || self.voters.may_disagree();
        if !may_leave {
            return Err(Violation::LeftCluster { node, id: left });
        }
        self.forget_membership(node);
        Ok(())
    }

    /// Checks that a node's cluster is the first one seen, unless lost journals explain another.
    fn check_is_first_cluster(&mut self, node: usize, id: ClusterId) -> Result<(), Violation> {
        let committed = *self.first_id.get_or_insert(id);
        if id == committed {
            return Ok(());
        }

        self.voters.has_second_cluster |= self.may_form_new_cluster;
        if !self.voters.may_disagree() {
            return Err(Violation::SecondCluster {
                node,
                id,
                committed,
            });
        }
        Ok(())
    }

    /// Checks and records a node's cluster, its log and its shared state.
    fn update_node(&mut self, index: usize, state: &W) -> Result<(), Violation> {
        let id = state.member().and_then(Member::cluster);
        self.update_cluster(index, id)?;

        if let Some(id) = id {
            // What a node has from the earlier cluster cannot be compared with the others.
            if Some(id) == self.stale_id {
                self.forget_membership(index);
                return Ok(());
            }
            self.check_is_first_cluster(index, id)?;
        }

        self.voters
            .check_turn(index, |earlier| state.read_log(earlier))?;
        self.update_shared_state(index, state)
    }

    /// Checks that a node's shared state has only grown, and records it.
    fn update_shared_state(&mut self, index: usize, state: &W) -> Result<(), Violation> {
        // Comparing is much faster than serialising the whole state.
        let earlier = &self.states[index];
        let is_unchanged =
            !self.serialised[index].is_empty() && state.shared_pieces().eq(earlier.shared_pieces());
        if is_unchanged {
            return Ok(());
        }

        // If merging in the earlier state changes anything, either a piece has been lost or
        // restoring the pieces does not reproduce the state.
        let text = shared_text(state);
        let merged = merge([earlier, state]);
        if shared_text(&merged) != text {
            check_nothing_lost(index, &text, earlier)?;
            return Err(Violation::StateChangedByReading { node: index });
        }

        self.states[index] = merged;
        self.serialised[index] = text;
        Ok(())
    }

    /// Whether a component cannot converge until it hears from a voter outside it.
    ///
    /// A voter that does not count has to be admitted first. An admission needs a majority of
    /// voters that count, or else every voter.
    fn needs_absent_voter(&self, component: &[usize]) -> bool {
        let voters = self.size.min(MAX_VOTERS);
        let counts = |voter: &usize| component.contains(voter) && self.is_counting(*voter);
        let awaits_admission = |&node: &usize| node < voters && !self.is_counting(node);
        let is_admission_stuck = self.first_id.is_some()
            && component.iter().any(awaits_admission)
            && !is_majority(voters, counts);

        let needs_every_voter = self.voters.may_disagree() || is_admission_stuck;
        needs_every_voter && (0..voters).any(|voter| !component.contains(&voter))
    }
}

impl<W: Merging> Invariants for MergeChecker<W> {
    fn handle_kill(&mut self, node: usize, is_memory_lost: bool, has_copy: bool) -> bool {
        if is_memory_lost {
            self.record_debt(node);
            if has_copy {
                self.take_state(node);
            } else {
                self.lose_state(node);
            }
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
        self.stale_id = Some(id);
        self.clusters[node] = Some(id);
        self.voters.forget(node);
    }

    fn handle_resize(&mut self, nodes: usize) {
        self.size = nodes;
        self.voters.resize(nodes);
    }

    fn handle_removal(&mut self, node: usize) {
        self.record_debt(node);
        self.lose_state(node);
    }

    fn is_counting(&self, voter: usize) -> bool {
        self.voters.counting.contains(&voter)
    }

    fn claim(&self, node: &dyn AnyNode) -> Option<Claim> {
        downcast::<W>(node).workload().member()?.claim()
    }

    fn check_restart(&mut self, index: usize, node: &dyn AnyNode) -> Result<(), Violation> {
        let state = downcast::<W>(node).workload();
        let restored = state.read_log(&VoterLog::default()).unwrap_or_default();

        let has_old_copy = self.old_copies.remove(&index);
        if !has_old_copy {
            return self.voters.check_restart(index, &restored);
        }

        // An old copy may lack anything. Record whether some state is gone from all nodes now.
        let before = self.take_state(index);
        let remaining = merge(self.states.iter().chain([state]));
        self.has_lost_state |= !includes(&remaining, &before);
        self.voters.handle_old_copy(index, restored);
        Ok(())
    }

    fn check_turn(&mut self, index: usize, node: &dyn AnyNode) -> Result<(), Violation> {
        let state = downcast::<W>(node).workload();
        self.update_node(index, state)?;
        self.check_vote(index, state)
    }

    fn is_synced(&self, _nodes: &[Box<dyn AnyNode>], component: &[usize]) -> bool {
        if !W::IS_REPLICATED || self.needs_absent_voter(component) {
            return true;
        }
        let agrees = |&node: &usize| self.serialised[node] == self.serialised[component[0]];
        component.iter().all(agrees)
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

    fn find_missing(&self, nodes: &[Box<dyn AnyNode>]) -> Option<Lack> {
        if self.is_complete(nodes) {
            return None;
        }
        if self.voters.may_disagree() {
            return self.voters.find_difference();
        }
        self.voters
            .find_incomplete()
            .or_else(|| self.find_unshared_piece())
            .or_else(|| self.find_lost())
    }

    fn is_loss_possible(&self) -> bool {
        self.has_lost_state || self.voters.is_loss_possible
    }
}
