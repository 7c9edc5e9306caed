//! Invariants: what must hold inside the nodes after each step and once the cluster is quiet.
//!
//! Clients see none of this; the workload's checker covers their view (`run/clients.rs`). The two
//! sets use [`SetChecker`]; all other workloads use [`MergeChecker`].

use hubcast::cluster::{Claim, ClusterId};
use hubcast::json::Json;
use hubcast::node::AnyNode;
use hubcast::workload::counter::{GCounter, PnCounter};
use hubcast::workload::echo::Echo;
use hubcast::workload::lin_kv::LinKv;
use hubcast::workload::list_append::TxnListAppend;
use hubcast::workload::log::Log;
use hubcast::workload::txn::Txn;
use hubcast::workload::unique_ids::UniqueIds;
use hubcast::workload_name::Name;

use super::plan::Plan;
use super::violation::{Lack, Violation};
use merging::MergeChecker;
use set::SetChecker;

mod merging;
mod set;
mod voters;

/// Checks the invariants of one run.
pub trait Invariants {
    /// Records a client's request, just before the node receives it.
    fn handle_request(&mut self, _node: usize, _value: i64) {}

    /// Checks the items that a neighbour sends to a node, just before they are delivered.
    ///
    /// # Errors
    ///
    /// Describes the violated invariant, as do the methods below.
    fn check_items(&mut self, _node: usize, _items: &[Json<'_>]) -> Result<(), Violation> {
        Ok(())
    }

    /// Records a kill. `is_memory_lost` is set if the node has no journal or loses it. `has_copy`
    /// is set if all other nodes are up and have everything, so nothing may be lost. Returns
    /// whether the node may have lost items that it had just received.
    fn handle_kill(&mut self, node: usize, is_memory_lost: bool, has_copy: bool) -> bool;

    /// Records that a node's journal was replaced with an older copy.
    fn handle_old_copy(&mut self, _node: usize) {}

    /// Records that a node's journal was replaced with one from an earlier cluster. This does not
    /// excuse losing committed entries.
    fn handle_stale_journal(&mut self, _node: usize, _id: ClusterId) {}

    /// Records that the node list is about to change to this length.
    fn handle_resize(&mut self, _nodes: usize) {}

    /// Records that a node has left the node list. It keeps its journal.
    fn handle_removal(&mut self, _node: usize) {}

    /// Whether a voter counts towards a majority, and has not lost its memory since it said so.
    fn is_counting(&self, _voter: usize) -> bool {
        false
    }

    /// Returns the cluster membership a node claims.
    fn claim(&self, _node: &dyn AnyNode) -> Option<Claim> {
        None
    }

    /// Checks a node's state after a restart, before its first turn is checked.
    fn check_restart(&mut self, index: usize, node: &dyn AnyNode) -> Result<(), Violation>;

    /// Checks a node's state after its turn.
    fn check_turn(&mut self, index: usize, node: &dyn AnyNode) -> Result<(), Violation>;

    /// Whether a node's set contains a client's value. Only the two sets have such values.
    fn has_value(&self, _node: usize, _value: i64) -> bool {
        false
    }

    /// Whether the nodes of a connected component have the same state.
    fn is_synced(&self, nodes: &[Box<dyn AnyNode>], component: &[usize]) -> bool;

    /// Whether all nodes have everything.
    fn is_complete(&self, nodes: &[Box<dyn AnyNode>]) -> bool;

    /// Finds a node that is missing something.
    fn find_missing(&self, nodes: &[Box<dyn AnyNode>]) -> Option<Lack>;

    /// Whether acknowledged data may have been lost because every node holding it was killed
    /// without a journal. The workload's checker is skipped for such runs.
    fn is_loss_possible(&self) -> bool;

    /// The number of values lost when the only node holding them died.
    fn lost_values(&self) -> u64 {
        0
    }
}

pub fn create_checker(plan: &Plan) -> Box<dyn Invariants> {
    match plan.config.workload {
        Name::Echo => Box::new(MergeChecker::<Echo>::new(plan)),
        Name::Broadcast => Box::new(SetChecker::<false>::new(plan)),
        Name::GSet => Box::new(SetChecker::<true>::new(plan)),
        Name::UniqueIds => Box::new(MergeChecker::<UniqueIds>::new(plan)),
        Name::GCounter => Box::new(MergeChecker::<GCounter>::new(plan)),
        Name::PnCounter => Box::new(MergeChecker::<PnCounter>::new(plan)),
        Name::Kafka => Box::new(MergeChecker::<Log>::new(plan)),
        Name::Txn => Box::new(MergeChecker::<Txn>::new(plan)),
        Name::LinKv => Box::new(MergeChecker::<LinKv>::new(plan)),
        Name::TxnListAppend => Box::new(MergeChecker::<TxnListAppend>::new(plan)),
    }
}
