//! `g-counter` and `pn-counter`: the sum must contain each addition once.

pub mod checker;
pub mod load;

use super::Entry;
use load::{BOTH, GROWING, Sum};

pub const G_COUNTER: Entry = Entry::new(|_, _, _| Box::new(Sum::new(GROWING)), "sum");

pub const PN_COUNTER: Entry = Entry::new(|_, _, _| Box::new(Sum::new(BOTH)), "sum");
