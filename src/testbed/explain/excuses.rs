//! Reads from the recording what can change whether a busy machine excuses a run. This comes before
//! the decision, which no later explanation can alter.

use std::path::Path;

use super::MAX_EXPLAINED;
use super::causes::has_stopped_reader;
use super::causes::retransmissions::count_caused_by_stalls;
use crate::recording::reader::{Files, Recorded};
use crate::run::result::{Check, FinishedRun, Metric, Outcome, RunResult, compared};

/// Counts the messages that stalls can have caused, and confirms that a node stopped reading.
/// Reading a recording can take seconds, so it is only read if either may apply.
pub fn examine(finished: &mut FinishedRun, dir: &Path) {
    let counts = &finished.counts;
    let has_stalls = !counts.stalls.is_empty() && counts.flood.is_none();
    let preview = || RunResult::preview(&finished.options, counts, &finished.verdict);
    let over_limit = has_stalls.then(preview).filter(is_over_message_limit);
    let has_stop = !counts.stopped_readers.is_empty();
    if over_limit.is_none() && !has_stop {
        return;
    }

    let Some(files) = Files::read(dir)
        .ok()
        .filter(|it| it.size() <= MAX_EXPLAINED)
    else {
        return;
    };
    let run = files.parse();
    finished.counts.has_confirmed_stop = has_stop && has_stopped_reader(&run);
    if let Some(result) = over_limit {
        finished.counts.messages_from_stalls = count_messages_from_stalls(&result, &run);
    }
}

/// Whether the run is over a message limit, enforced or not.
fn is_over_message_limit(result: &RunResult) -> bool {
    let checks = result.check_limits(compared(&result.options));
    let is_over = |it: &Check| it.metric == Metric::Messages && it.outcome != Outcome::Pass;
    checks.iter().any(is_over)
}

/// How many of the run's messages can be retransmissions that stalls caused.
fn count_messages_from_stalls(result: &RunResult, run: &Recorded<'_>) -> u64 {
    // The testbed may ignore a node after a late reply, and its peers then keep retransmitting.
    // That counts only if stalls can have made replies late.
    let ignored = run.unread.first().filter(|_| result.delays().replies);
    let ignored_since = ignored.map(|unread| unread.start.time);
    let round_trip = result.options.network.latency * 2;
    count_caused_by_stalls(run, round_trip, ignored_since)
}
