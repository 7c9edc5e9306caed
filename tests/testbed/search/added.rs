//! The final reads that the testbed adds to transactions ask no more than the load did.

use std::collections::BTreeSet;

use hubcast::json::Json;

use crate::search::recording::{Operation, Recording, list, time};

/// The rule that the run's final reads break, if any.
pub fn find_broken_rule(run: &Recording) -> Option<&'static str> {
    let is_final = |it: &Operation<'_>| it.invoke.get("final") == Some(&Json::Bool(true));
    let transactions = run.operations(&["txn"]).into_iter();
    let (finals, load): (Vec<_>, Vec<_>) = transactions.partition(is_final);

    let answered = load.iter().filter(|it| it.ok.is_some());
    let most_keys = answered.map(count_keys).max().unwrap_or(1);
    if finals.iter().any(|it| count_keys(it) > most_keys) {
        return Some("no final read has more keys than a transaction of the load");
    }

    // Two may meet by chance. Reads that take no time begin together without overlapping.
    let is_crowded = |reads: &[Operation<'_>; 3]| {
        let start = time(reads[0].invoke);
        let is_in_flight = |it: &Operation<'_>| it.ok.is_some_and(|ok| time(ok) > start);
        time(reads[2].invoke) == start && reads.iter().all(is_in_flight)
    };
    let has_crowd = finals.array_windows().any(is_crowded);
    has_crowd.then_some("final reads take turns")
}

fn count_keys(txn: &Operation<'_>) -> usize {
    let steps = list(txn.invoke, "txn").iter();
    BTreeSet::from_iter(steps.map(|step| step.as_array().unwrap()[1].as_int())).len()
}
