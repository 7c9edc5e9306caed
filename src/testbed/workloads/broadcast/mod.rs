//! `broadcast` and `g-set`: a grow-only set must not lose values.
//!
//! As in Jepsen's `set-full`, which Maelstrom uses, the reads decide each value's fate:
//!
//! - A value is *known* once its `broadcast_ok` arrives or a read returns it.
//! - A value is *stable* if the last read to start returns it. Its *stable latency* runs from when
//!   it became known to the start of the last read without it, and is at least 0. If it is above 0,
//!   the value was *stale*.
//! - A value is *lost* if the last read started after it became known, but did not return it.
//! - Any other value counts as *never read*.

pub mod checker;
pub mod element;
pub mod load;

use super::{Entry, Failures};
use load::SetLoad;

pub const BROADCAST: Entry = Entry {
    create_load: |_, _, _| Box::new(SetLoad::new(&load::BROADCAST)),
    consistency: None,
    group: None,
    item: "value",
    is_set: true,
    is_broadcast: true,
    is_counter: false,
    needs_messages: true,
    failures: Failures::Tolerated,
};

pub const G_SET: Entry = Entry {
    create_load: |_, _, _| Box::new(SetLoad::new(&load::G_SET)),
    is_broadcast: false,
    is_counter: false,
    ..BROADCAST
};
