//! `kafka`: each key is a log, and all clients see its messages in the same order.

pub mod checker;
pub mod load;

use super::Entry;

pub const KAFKA: Entry = Entry::new(
    |_, distribution, _| Box::new(load::Kafka::new(distribution)),
    "record",
);
