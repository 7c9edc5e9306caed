//! Checks that replaying a recording reveals the same contradictions as the live run.

use std::path::Path;

use crate::recording::reader::{Files, Operation, Recorded};
use crate::recording::replay::{find_operation, replay};
use crate::run::options::Options;
use crate::run::result::RunResult;
use crate::workloads::transactions::Consistency;
use crate::workloads::{AnomalyKind, Verdict};

/// Returns each contradiction's item, its kind, and the indices of its operations in the recording.
fn contradictions<'a>(
    run: &Recorded<'_>,
    verdict: &'a Verdict,
) -> Vec<(&'a str, AnomalyKind, Vec<usize>)> {
    verdict
        .problems
        .contradictions()
        .iter()
        .map(|found| {
            let operations = found.operations.iter().map(|id| {
                let operation = find_operation(run, *id).unwrap();
                // An original verdict cannot tell a client's simultaneous operations apart.
                let name = |it: &Operation<'_>| (it.client, it.begun.time);
                run.operations
                    .iter()
                    .position(|it| name(it) == name(operation))
                    .unwrap()
            });
            let item = found.item.as_deref().unwrap_or_default();
            (item, found.kind, operations.collect())
        })
        .collect()
}

/// Compares a run's verdict with the one from replaying its recording in `dir`.
pub fn check_recording(options: &Options, result: &RunResult, dir: &Path) {
    let files = Files::read(dir).unwrap();
    let run = files.parse();
    let models = options.consistency().unwrap_or(Consistency::READ_COMMITTED);
    let replayed = replay(&run, models);
    let [live, recorded] =
        [&result.verdict, &replayed].map(|verdict| contradictions(&run, verdict));
    assert_eq!(live, recorded, "a replay should find the same problems");
}
