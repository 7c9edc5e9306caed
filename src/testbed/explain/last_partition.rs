//! Recognises a challenge that fails only through its
//! [last partition](crate::world::nemesis::LastPartition), which Fly.io's run does not have.

use std::time::Duration;

use hubcast::json::Json;
use hubcast::time::Instant;

use super::ExplainedRun;
use super::causes::Values;
use crate::recording::reader::{Completion, Operation, Recorded};
use crate::workloads::FindingKind;

/// How far a counter may lag behind on a healthy network.
const MAX_LAG: Duration = Duration::from_secs(2);

impl ExplainedRun {
    /// Whether the only problem is missing data, and the last partition accounts for all of it.
    pub(super) fn is_lost_to_last_partition(&self, run: &Recorded<'_>) -> bool {
        let Some(last) = run.partitions.last() else {
            return false;
        };
        let mut drops = run.messages.iter().filter_map(|message| message.dropped);
        let is_possible = self.options.faults.has_decisive_partitions
            && self
                .ranking()
                .kinds()
                .all(|it| it == FindingKind::MissingData)
            && drops.any(|(at, _)| at.time >= last.start);
        if !is_possible {
            return false;
        }
        if self.verdict.sums.is_some() {
            return had_counters_recovered(run, last.start);
        }

        let values = Values::with_carriers(run, self.carriers.clone());
        let lost = &self.verdict.lost;
        !lost.is_empty()
            && lost
                .iter()
                .all(|&it| values.is_lost_to_partition(it, last.start))
    }
}

/// Whether every read since `start` includes the increments from well before it.
fn had_counters_recovered(run: &Recorded<'_>, start: Instant) -> bool {
    let is_ok = |it: &&Operation<'_>| it.outcome == Completion::Ok;
    let successes = || run.operations.iter().filter(is_ok);
    let earlier: i64 = successes()
        .filter(|add| add.begun.time + MAX_LAG < start)
        .filter_map(|add| add.request.get("delta").and_then(Json::as_int))
        .sum();

    successes()
        .filter(|read| read.begun.time >= start)
        .filter_map(|read| read.answer.get("value").and_then(Json::as_int))
        .all(|sum| sum >= earlier)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::causes::tests::sample::Sample;

    #[test]
    fn a_counter_that_was_already_behind_is_not_excused() {
        for (sum, expected) in [(0, false), (5, true)] {
            let mut sample = Sample::new(&["n0", "n1"]);
            let add = r#""op":"add","delta":5"#;
            sample.add_op([1000, 1000], (0, "n0"), add, add);
            sample.add_op([8500, 8500], (0, "n0"), add, add);
            let reply = format!(r#""op":"read","value":{sum}"#);
            sample.add_op([9500, 9500], (1, "n1"), r#""op":"read""#, &reply);

            let files = sample.into_files();
            let start = Instant::from_millis(9000);
            assert_eq!(had_counters_recovered(&files.parse(), start), expected);
        }
    }
}
