//! `txn-rw-register`: transactions that read and write registers.

pub mod checker;
#[cfg(test)]
mod tests;

use super::Entry;
use super::transactions::Consistency;
use super::transactions::load::Transactions;

pub const TXN_RW_REGISTER: Entry = Entry {
    consistency: Some(Consistency::READ_COMMITTED),
    ..Entry::new(Transactions::<checker::Registers>::create, "transaction")
};
