//! `echo`: a node must send back the string it received.

pub mod load;

use super::{Entry, Failures};

pub const ECHO: Entry = Entry {
    create_load: |_, _, _| Box::new(load::Echo::default()),
    consistency: None,
    group: None,
    item: "item",
    is_set: false,
    is_broadcast: false,
    is_counter: false,
    needs_messages: false,
    failures: Failures::Needless,
};
