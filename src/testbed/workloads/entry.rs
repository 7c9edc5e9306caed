//! The properties of a workload that the rest of the testbed looks up.

use super::transactions::Consistency;
use super::{KeyDistribution, Load};

/// A workload's properties. None has a default, so a new workload must state them all.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// Creates the load. The last argument is the node count.
    pub create_load: fn(Consistency, KeyDistribution, usize) -> Box<dyn Load>,
    /// The default consistency models, or `None` if the workload has no transactions.
    pub consistency: Option<Consistency>,
    /// `None` if clients work independently.
    pub group: Option<Group>,
    /// What the report calls the items that nodes exchange.
    pub item: &'static str,
    /// Whether clients add values to a set. These values are then the items.
    pub is_set: bool,
    /// Whether this is `broadcast`, the default workload. Only it has limits on messages and
    /// latency, and the unedited star and `flood` serve no other.
    pub is_broadcast: bool,
    /// Whether clients add to a sum, and read it.
    pub is_counter: bool,
    /// Whether nodes must replicate to each other what clients send them.
    pub needs_messages: bool,
    pub failures: Failures,
}

/// What failed requests mean for a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failures {
    /// The checker learns from them, as from a failed `cas` or a read of a missing key.
    Useful,
    /// A correct node may fail some, but a run with too many proves nothing.
    Tolerated,
    /// A correct node has no reason to fail any.
    Needless,
}

/// Clients that work together. The client count must be a multiple of the group size.
#[derive(Clone, Copy, Debug)]
pub struct Group {
    /// Clients per node.
    pub clients: usize,
    /// A sentence explaining why they form a group.
    pub reason: &'static str,
}
