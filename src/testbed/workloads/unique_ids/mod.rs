//! `unique-ids`: no two replies may have the same `id`.

pub mod checker;
pub mod load;

use super::Entry;

pub const UNIQUE_IDS: Entry = Entry {
    needs_messages: false,
    ..Entry::new(|_, _, _| Box::new(load::UniqueIds::default()), "item")
};
