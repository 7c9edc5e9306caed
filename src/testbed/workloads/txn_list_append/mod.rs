//! `txn-list-append`: transactions that read lists and append to them.

pub mod checker;
#[cfg(test)]
mod tests;

use super::Entry;
use super::transactions::Consistency;
use super::transactions::load::Transactions;

pub const TXN_LIST_APPEND: Entry = Entry {
    consistency: Some(Consistency::STRICT_SERIALIZABLE),
    ..Entry::new(Transactions::<checker::Lists>::create, "command")
};
