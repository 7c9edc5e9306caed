//! `txn-list-append`: transactions that read lists and append to them.

pub mod checker;
#[cfg(test)]
mod tests;

use super::Entry;
use super::transactions::Consistency;
use super::transactions::load::Transactions;

/// The entry of `txn-list-append`.
pub const TXN_LIST_APPEND: Entry = Entry {
    consistency: Some(Consistency::STRICT_SERIALIZABLE),
    ..Entry::new(
        |consistency, draws, _| Box::new(Transactions::<checker::Lists>::new(consistency, draws)),
        "command",
    )
};
