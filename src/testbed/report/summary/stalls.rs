//! Reports stalls on the host machine.

use std::time::Duration;

use crate::explain::ExplainedRun;
use crate::run::result::Outcome;
use crate::support::words::plural;

/// A stall this long can time out a request, or delay a value until the final reads.
const LONG_STALL: Duration = Duration::from_secs(1);

impl ExplainedRun {
    /// Warns about stalls that may have changed the verdict.
    pub fn stall_warning(&self) -> Option<String> {
        let has_long_stall = self.counts.stalls.iter().any(|it| it.time >= LONG_STALL);
        let consequence = match self.outcome() {
            // The verdict itself says so.
            Outcome::Inconclusive if self.fails() => return None,
            Outcome::Inconclusive => "a limit was exceeded",
            Outcome::Fail if has_long_stall && self.has_delay_symptoms() => "the run failed",
            _ => return None,
        };
        let stalls = self.describe_stalls()?;
        Some(format!(
            "{stalls}; this may be why {consequence}, so rerun when it is idle"
        ))
    }

    /// Says how the machine held up a run that [was delayed](crate::run::result::RunResult::was_delayed).
    pub fn describe_delay(&self) -> String {
        let backlogs = self.counts.backlogs.iter();
        let longest = backlogs.map(|it| it.end - it.start).max();
        let backlog = longest.filter(|time| *time >= LONG_STALL).map(|time| {
            let time = time.as_secs_f64();
            format!("the testbed was behind in reading the nodes' output for {time:.1} s")
        });
        let load = self
            .describe_slow_clients()
            .filter(|_| self.options.maelstrom);
        let reasons: Vec<String> = [self.describe_stalls(), backlog, load]
            .into_iter()
            .flatten()
            .collect();
        format!(
            "{}. That can make replies late and values go missing, so rerun on an idle machine",
            reasons.join(", and ")
        )
    }

    /// Describes stalls that don't merit a [warning](ExplainedRun::stall_warning), for `--verbose`.
    pub fn stall_note(&self) -> Option<String> {
        if self.stall_warning().is_some() {
            return None;
        }
        let stalls = self.describe_stalls()?;
        let Some(effect) = self.stall_effect else {
            return Some(stalls);
        };
        let (all, item) = (self.verdict.stable.len(), self.verdict.item);
        let affected = (effect.share * all as f64).round();
        Some(format!(
            "{stalls}; this may have delayed {affected} of {all} {item}s"
        ))
    }

    /// Whether the run has a problem that a delay alone could cause.
    fn has_delay_symptoms(&self) -> bool {
        let has_timeouts = !self.counts.timeouts.is_empty() && self.lacks_successes();
        let is_explained = self.counts.flood.is_some() || self.input_cause().is_some();
        !is_explained && (has_timeouts || !self.verdict.lost.is_empty())
    }

    /// Describes the number of stalls and the worst one; `None` if there were none.
    fn describe_stalls(&self) -> Option<String> {
        let stalls = &self.counts.stalls;
        let worst = stalls.iter().max_by_key(|stall| stall.time)?;
        let name = match worst.node {
            Some(node) => self.options.node_ids()[node].clone(),
            None => "testbed".into(),
        };
        Some(format!(
            "the machine stalled {} (worst: {name}, {} ms at {:.1} s)",
            plural(stalls.len(), "time"),
            worst.time.as_millis(),
            worst.end.as_secs_f64(),
        ))
    }
}
