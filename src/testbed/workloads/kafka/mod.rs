//! `kafka`: each key is a log, whose messages all clients see in one order.

pub mod checker;
pub mod load;

use super::Entry;

pub const KAFKA: Entry = Entry::new(
    |_, distribution, _| Box::new(load::Kafka::new(distribution)),
    "record",
);
