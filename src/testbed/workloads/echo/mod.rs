//! `echo`: a node must send back the string it received.

pub mod load;

use super::Entry;

pub const ECHO: Entry = Entry {
    needs_messages: false,
    ..Entry::new(|_, _, _| Box::new(load::Echo::default()), "item")
};
