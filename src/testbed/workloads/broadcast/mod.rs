//! `broadcast` and `g-set`: a grow-only set must not lose values.

pub mod checker;
pub mod element;
pub mod load;

use super::Entry;
use load::SetLoad;

pub const BROADCAST: Entry = Entry {
    has_integer_items: true,
    ..Entry::new(|_, _, _| Box::new(SetLoad::new(&load::BROADCAST)), "value")
};

pub const G_SET: Entry = Entry {
    has_integer_items: true,
    ..Entry::new(|_, _, _| Box::new(SetLoad::new(&load::G_SET)), "value")
};
