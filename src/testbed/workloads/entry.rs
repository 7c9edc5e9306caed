//! Everything the rest of the testbed needs to know about a workload.

use super::transactions::Consistency;
use super::{KeyDistribution, Load};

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
    /// Whether these items are the integers that clients add.
    pub has_integer_items: bool,
    /// Whether nodes must replicate to each other what clients send them.
    pub needs_messages: bool,
}

/// Clients that work together. The client count must be a multiple of the group size.
#[derive(Clone, Copy, Debug)]
pub struct Group {
    /// Clients per node.
    pub clients: usize,
    /// A sentence explaining why they form a group.
    pub reason: &'static str,
}

impl Entry {
    /// A workload with independent clients and no transactions.
    pub const fn new(
        create_load: fn(Consistency, KeyDistribution, usize) -> Box<dyn Load>,
        item: &'static str,
    ) -> Entry {
        Entry {
            create_load,
            consistency: None,
            group: None,
            item,
            has_integer_items: false,
            needs_messages: true,
        }
    }
}
