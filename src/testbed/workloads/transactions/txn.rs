//! A transaction in a checker's history, and what became of it.

use super::cycles::Span;
use crate::workloads::{Mark, Operation, OperationId};

#[derive(Debug)]
pub struct Txn<Step> {
    pub id: OperationId,
    /// The reply's steps. Without a reply, those of the request that the checker needs.
    pub steps: Vec<Step>,
    pub outcome: Outcome,
}

#[derive(Debug, PartialEq)]
pub enum Outcome {
    /// The outcome is unknown, at least for now.
    Open,
    Done(Reply),
    /// Failed with this definite error.
    Rejected(i64),
}

/// A transaction's acknowledgement.
#[derive(Debug, PartialEq)]
pub struct Reply {
    pub node: String,
    /// When the transaction was sent.
    pub begun: Mark,
    /// When the reply arrived.
    pub ended: Mark,
    /// The number of transactions that had begun by then. They are numbered in start order, so
    /// every transaction from this number on began later.
    txns_begun: usize,
    /// Whether the transaction is a final read. Maelstrom doesn't perform these.
    pub is_final: bool,
}

impl<Step> Txn<Step> {
    pub fn new(client: usize, steps: Vec<Step>) -> Txn<Step> {
        let begun = Mark::default();
        Txn {
            id: OperationId { begun, client },
            steps,
            outcome: Outcome::Open,
        }
    }

    /// Records that the transaction's `operation` succeeded, when `txns_begun` had begun.
    pub fn acknowledge(&mut self, operation: &Operation, txns_begun: usize) {
        self.outcome = Outcome::Done(Reply {
            node: operation.node.clone(),
            begun: operation.begun,
            ended: operation.ended,
            txns_begun,
            is_final: operation.is_final,
        });
    }

    /// The acknowledgement, if there was one.
    pub fn reply(&self) -> Option<&Reply> {
        match &self.outcome {
            Outcome::Done(reply) => Some(reply),
            _ => None,
        }
    }

    /// The definite error that the transaction failed with, if it did.
    pub fn rejection(&self) -> Option<i64> {
        match self.outcome {
            Outcome::Rejected(code) => Some(code),
            _ => None,
        }
    }

    pub fn is_acknowledged(&self) -> bool {
        self.reply().is_some()
    }

    /// Whether Maelstrom would count the transaction: it was acknowledged, and is not a final read.
    pub fn is_counted(&self) -> bool {
        self.reply().is_some_and(|reply| !reply.is_final)
    }

    /// The transaction's place in time, or `None` if it did not happen or is a final read.
    pub fn span(&self) -> Option<Span> {
        let ended = match &self.outcome {
            Outcome::Open => None,
            Outcome::Done(reply) if !reply.is_final => Some(reply.txns_begun),
            Outcome::Done(_) | Outcome::Rejected(_) => return None,
        };
        let client = self.id.client;
        Some(Span { client, ended })
    }
}
