//! Contradictions are sets of operations that cannot all be correct. Once a checker finds one, the
//! recording can be searched for its cause.

use super::{AnomalyKind, Mark, Operation};

/// Identifies an operation within a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct OperationId {
    pub begun: Mark,
    /// A client has at most one operation in flight.
    pub client: usize,
}

/// What a node returned when it was read at the end of a run.
#[derive(Debug)]
pub struct FinalRead<T> {
    pub id: OperationId,
    pub node: String,
    pub returned: T,
}

impl Operation {
    /// Only meaningful once the operation has begun.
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
    /// The item involved, if known, in the form that `trace RUN` accepts.
    pub item: Option<String>,
    pub kind: AnomalyKind,
    /// In start order, except that the impossible operation always comes last.
    pub operations: Vec<OperationId>,
    /// A one-sentence description for the user.
    pub text: String,
}

impl Contradiction {
    /// A contradiction between `last` and the `earlier` operations, which may be in any order.
    pub fn new(
        item: impl ToString,
        kind: AnomalyKind,
        earlier: impl IntoIterator<Item = OperationId>,
        last: OperationId,
        text: String,
    ) -> Contradiction {
        let mut operations: Vec<OperationId> = earlier.into_iter().collect();
        operations.sort();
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
