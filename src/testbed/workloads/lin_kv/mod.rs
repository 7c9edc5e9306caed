//! `lin-kv`: a key-value store whose keys are linearizable registers.

pub mod checker;
pub mod load;

use super::{Entry, Group};

/// The clients that share a key.
const GROUP: Group = Group {
    clients: 2,
    reason: "two clients of each node share a key",
};

pub const LIN_KV: Entry = Entry {
    group: Some(GROUP),
    ..Entry::new(|_, _, nodes| Box::new(load::LinKv::new(nodes)), "command")
};
