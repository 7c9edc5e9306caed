//! Contradictions: operations of a run that cannot all be right. A checker finds them, and whoever has
//! the recording of the run can look for the reason.

use super::{AnomalyKind, Mark, Operation};

/// Names an operation of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct OperationId {
    /// The moment at which it began.
    pub begun: Mark,
    /// The client's number. A client has one operation after the other.
    pub client: usize,
}

impl Operation {
    /// The name of this operation, which must have begun.
    pub fn operation_id(&self) -> OperationId {
        OperationId {
            begun: self.begun,
            client: self.client,
        }
    }
}

/// Operations that contradict each other.
#[derive(Clone, Debug, PartialEq)]
pub struct Contradiction {
    /// The item that they are about, as the user types it after `trace RUN`. `None` if the checker
    /// cannot name it.
    pub item: Option<String>,
    pub kind: AnomalyKind,
    /// The operations, in the order in which they began. The last one is that which cannot be, even if
    /// another one began later.
    pub operations: Vec<OperationId>,
    /// What contradicts what, as a sentence for people.
    pub text: String,
}

impl Contradiction {
    /// A contradiction between the operation `last` and these earlier ones, in any order.
    pub fn new(
        item: impl ToString,
        kind: AnomalyKind,
        earlier: impl IntoIterator<Item = OperationId>,
        last: OperationId,
        text: String,
    ) -> Contradiction {
        let mut operations: Vec<OperationId> = earlier.into_iter().collect();
        operations.sort_unstable();
        operations.dedup();
        operations.retain(|operation| *operation != last);
        operations.push(last);
        Contradiction {
            item: Some(item.to_string()),
            kind,
            operations,
            text,
        }
    }
}
