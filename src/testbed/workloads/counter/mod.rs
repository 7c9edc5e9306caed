//! `g-counter` and `pn-counter`: each addition must count exactly once.

pub mod checker;
pub mod load;

use super::{Entry, Failures};
use load::{NON_NEGATIVE, SIGNED, Sum};

pub const G_COUNTER: Entry = Entry {
    create_load: |_, _, _| Box::new(Sum::new(NON_NEGATIVE)),
    consistency: None,
    group: None,
    item: "sum",
    is_set: false,
    is_broadcast: false,
    is_counter: true,
    needs_messages: true,
    failures: Failures::Tolerated,
};

pub const PN_COUNTER: Entry = Entry {
    create_load: |_, _, _| Box::new(Sum::new(SIGNED)),
    ..G_COUNTER
};
