//! Which workloads stories support.

use hubcast::workload_name::Name;

/// The workloads that have a [`Subject`]. A story uses the first that supports all its requests.
pub const WORKLOADS: [Name; 5] = [
    Name::Broadcast,
    Name::Kafka,
    Name::GCounter,
    Name::PnCounter,
    Name::Txn,
];

/// What a story's clients write to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    Broadcast,
    Log,
    Counter,
    Registers,
}

impl Subject {
    /// Returns `None` if stories do not support the workload.
    pub fn of(workload: Name) -> Option<Subject> {
        match workload {
            Name::Broadcast => Some(Subject::Broadcast),
            Name::Kafka => Some(Subject::Log),
            Name::GCounter | Name::PnCounter => Some(Subject::Counter),
            Name::Txn => Some(Subject::Registers),
            Name::Echo | Name::UniqueIds | Name::GSet | Name::LinKv | Name::TxnListAppend => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_workload_with_a_subject_is_listed() {
        for (name, workload) in Name::ALL {
            let has_subject = Subject::of(workload).is_some();
            assert_eq!(WORKLOADS.contains(&workload), has_subject, "for {name}");
        }
    }
}
