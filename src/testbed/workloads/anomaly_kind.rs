//! The kinds of anomalies that other code needs to tell apart, and their names.

use super::transactions::models::{Cycle, Order};

/// What a checker found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AnomalyKind {
    /// A dependency cycle, and the weakest order in time that it needs.
    Cycle(Cycle, Order),
    AbortedRead,
    IntermediateRead,
    FutureRead,
    DirtyUpdate,
    LostUpdate,
    /// A read contradicts earlier steps of its own transaction.
    Internal,
    IncompatibleOrder,
    DuplicateElements,
    UnknownElement,
    UnknownKey,
    WriteInTwoReplies,
    /// No transaction depends on another.
    EmptyGraph,
    /// No value or message was both acknowledged and read.
    NothingStable,
}

impl AnomalyKind {
    /// The term in reports.
    pub fn term(self) -> &'static str {
        self.names().0
    }

    /// Elle's name, as in `:anomaly-types`; `None` if Elle has no such anomaly.
    pub fn elle_name(self) -> Option<String> {
        let suffix = match self {
            AnomalyKind::Cycle(_, Order::Session) => "-process",
            AnomalyKind::Cycle(_, Order::RealTime) => "-realtime",
            _ => "",
        };
        self.names().1.map(|name| format!("{name}{suffix}"))
    }

    /// The term, followed by Elle's name in parentheses.
    pub fn label(self) -> String {
        match self.elle_name() {
            Some(name) => format!("{} ({name})", self.term()),
            None => self.term().to_owned(),
        }
    }

    /// Whether it means only that too little happened for a check.
    pub fn is_lack_of_data(self) -> bool {
        matches!(self, AnomalyKind::EmptyGraph | AnomalyKind::NothingStable)
    }

    fn names(self) -> (&'static str, Option<&'static str>) {
        match self {
            AnomalyKind::Cycle(cycle, order) => {
                let (term, name) = cycle.names();
                let is_stale = cycle == Cycle::ReadSkew && order != Order::Any;
                (if is_stale { "stale read" } else { term }, Some(name))
            }
            AnomalyKind::AbortedRead => ("aborted read", Some("G1a")),
            AnomalyKind::IntermediateRead => ("intermediate read", Some("G1b")),
            AnomalyKind::FutureRead => ("future read", Some("future-read")),
            AnomalyKind::DirtyUpdate => ("dirty update", Some("dirty-update")),
            AnomalyKind::LostUpdate => ("lost update", Some("lost-update")),
            AnomalyKind::Internal => ("own steps", Some("internal")),
            AnomalyKind::IncompatibleOrder => ("two orders", Some("incompatible-order")),
            AnomalyKind::DuplicateElements => ("element twice", Some("duplicate-elements")),
            AnomalyKind::UnknownElement => ("unknown element", None),
            AnomalyKind::UnknownKey => ("unknown key", None),
            AnomalyKind::WriteInTwoReplies => ("write in two answers", None),
            AnomalyKind::EmptyGraph => ("empty graph", Some("empty-transaction-graph")),
            AnomalyKind::NothingStable => ("nothing stable", None),
        }
    }
}
