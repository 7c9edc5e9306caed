//! `txn-rw-register`: transactions that read and write registers.

pub mod checker;
#[cfg(test)]
mod tests;

use super::transactions::Consistency;
use super::transactions::load::Transactions;
use super::{Entry, Failures};

pub const TXN_RW_REGISTER: Entry = Entry {
    create_load: Transactions::<checker::Registers>::create,
    consistency: Some(Consistency::READ_COMMITTED),
    group: None,
    item: "transaction",
    is_set: false,
    is_broadcast: false,
    is_counter: false,
    needs_messages: true,
    failures: Failures::Tolerated,
};
