//! `g-counter` and `pn-counter`: each addition must count exactly once.

pub mod checker;
pub mod load;

use super::Entry;
use load::{NON_NEGATIVE, SIGNED, Sum};

pub const G_COUNTER: Entry = Entry::new(|_, _, _| Box::new(Sum::new(NON_NEGATIVE)), "sum");

pub const PN_COUNTER: Entry = Entry::new(|_, _, _| Box::new(Sum::new(SIGNED)), "sum");
