//! `unique-ids`: no two replies may have the same `id`.

pub mod checker;
pub mod load;

use super::{Entry, Failures};

pub const UNIQUE_IDS: Entry = Entry {
    create_load: |_, _, _| Box::new(load::UniqueIds::default()),
    consistency: None,
    group: None,
    item: "item",
    is_set: false,
    is_broadcast: false,
    is_counter: false,
    needs_messages: false,
    failures: Failures::Tolerated,
};
