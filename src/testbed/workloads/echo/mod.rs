//! `echo`: a node must send back the text that a client sent.

pub mod load;

use super::Entry;

/// The entry of `echo`.
pub const ECHO: Entry = Entry {
    needs_messages: false,
    ..Entry::new(|_, _, _| Box::new(load::Echo::default()), "item")
};
