//! `lin-kv`: a key-value store whose keys are linearizable registers.

pub mod checker;
pub mod load;

use super::{Entry, Failures, Group};

/// The clients that share a key.
const GROUP: Group = Group {
    clients: 2,
    reason: "two clients of each node share a key",
};

pub const LIN_KV: Entry = Entry {
    create_load: |_, _, nodes| Box::new(load::LinKv::new(nodes)),
    consistency: None,
    group: Some(GROUP),
    item: "command",
    is_set: false,
    is_broadcast: false,
    is_counter: false,
    needs_messages: true,
    failures: Failures::Useful,
};
