//! `kafka`: each key is a log, and all clients see its messages in the same order.

pub mod checker;
pub mod load;

use super::{Entry, Failures};

pub const KAFKA: Entry = Entry {
    create_load: |_, distribution, nodes| Box::new(load::Kafka::new(distribution, nodes)),
    consistency: None,
    group: None,
    item: "record",
    is_set: false,
    is_broadcast: false,
    is_counter: false,
    needs_messages: true,
    failures: Failures::Tolerated,
};
