//! A check of every run here: the checker finds the same contradictions in its recording.

use std::path::Path;

use hubcast::workload::Name;

use crate::causes::replay::{find_operation, replay};
use crate::recording::reader::{Files, Recorded};
use crate::run::options::Options;
use crate::run::result::RunResult;
use crate::workloads::transactions::Consistency;
use crate::workloads::{AnomalyKind, Verdict};

/// The items of the contradictions, each with its kind, and with the places of its operations in the
/// recording.
fn contradictions<'a>(
    run: &Recorded<'_>,
    verdict: &'a Verdict,
) -> Vec<(&'a str, AnomalyKind, Vec<usize>)> {
    let found = verdict.problems.contradictions().iter();
    let found = found.map(|found| {
        let operations = found.operations.iter().map(|id| {
            let operation = find_operation(run, *id).expect("a recorded operation");
            let mut all = run.operations.iter();
            let place = all.position(|each| std::ptr::eq(each, operation));
            place.expect("an operation of the recording")
        });
        let item = found.item.as_deref().unwrap_or_default();
        (item, found.kind, operations.collect())
    });
    found.collect()
}

/// Compares the verdict of a run with that on its recording in this folder.
pub fn check_recording(options: &Options, result: &RunResult, folder: &Path) {
    // The history does not say which transactions are the final reads of a strict run.
    if options.is_strict() && matches!(options.workload, Name::Txn | Name::TxnListAppend) {
        return;
    }
    let files = Files::read(folder).expect("a recording");
    let run = files.parse();
    let models = options.consistency().unwrap_or(Consistency::READ_COMMITTED);
    let again = replay(&run, models);
    let [live, recorded] = [&result.verdict, &again].map(|verdict| contradictions(&run, verdict));
    assert_eq!(live, recorded);
}
