//! `broadcast` and `g-set`: a set grows, and must not lose a value.

pub mod checker;
pub mod element;
pub mod load;

use super::Entry;

/// The entry of `broadcast`.
pub const BROADCAST: Entry = Entry {
    has_integer_items: true,
    ..Entry::new(|_, _, _| Box::new(load::Broadcast::default()), "value")
};

/// The entry of `g-set`.
pub const G_SET: Entry = Entry {
    has_integer_items: true,
    ..Entry::new(|_, _, _| Box::new(load::GSet::default()), "value")
};
