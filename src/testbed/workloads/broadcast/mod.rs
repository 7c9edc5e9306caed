//! `broadcast` and `g-set`: a set grows, and must not lose a value.

pub mod checker;
pub mod element;
pub mod load;

use super::Entry;
use load::Growing;

/// The entry of `broadcast`.
pub const BROADCAST: Entry = Entry {
    has_integer_items: true,
    ..Entry::new(|_, _, _| Box::new(Growing::new(&load::BROADCAST)), "value")
};

/// The entry of `g-set`.
pub const G_SET: Entry = Entry {
    has_integer_items: true,
    ..Entry::new(|_, _, _| Box::new(Growing::new(&load::G_SET)), "value")
};
