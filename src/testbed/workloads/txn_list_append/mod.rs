//! `txn-list-append`: transactions that read lists and append to them.

pub mod checker;
#[cfg(test)]
mod tests;

use super::transactions::Consistency;
use super::transactions::load::Transactions;
use super::{Entry, Failures};

pub const TXN_LIST_APPEND: Entry = Entry {
    create_load: Transactions::<checker::Lists>::create,
    consistency: Some(Consistency::STRICT_SERIALIZABLE),
    group: None,
    item: "command",
    is_set: false,
    is_broadcast: false,
    is_counter: false,
    needs_messages: true,
    failures: Failures::Tolerated,
};
