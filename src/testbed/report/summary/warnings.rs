//! Warnings about a run that proves less than it seems to.

use std::time::Duration;

use crate::explain::ExplainedRun;
use crate::explain::causes::Cause;
use crate::run::options::Job;
use crate::run::result::Validity;
use crate::sim::world::nemesis::FaultType;
use crate::support::words::{duration, plural};
use crate::workloads::{FindingKind, Rule};

impl ExplainedRun {
    /// Warnings to show even if the run passes, one sentence each.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::from_iter(self.describe_race());
        warnings.extend(self.describe_uncaught_exception().filter(|_| !self.fails()));
        warnings.extend(self.describe_flood());
        warnings.extend(self.describe_excess_messages());
        let is_delayed = self.ranking().delays.replies && !self.counts.timeouts.is_empty();
        if !self.fails() {
            let causes = self.causes_to_show().into_iter();
            warnings.extend(causes.map(|(_, cause)| self.warn_about(cause)));
            warnings.extend(if is_delayed {
                Some(self.describe_delay())
            } else {
                self.describe_stuck_goroutines()
            });
        }
        // With Maelstrom, the low rate is what describes the delay.
        let has_described_delay =
            self.ranking().is_spoilt_by_stalls() || (is_delayed && !self.fails());
        let is_rate_said = self.options.maelstrom && has_described_delay;
        if self.input_cause().is_none() && !is_rate_said {
            warnings.extend(self.describe_slow_clients());
        }
        // The sentences above already cover the nodes that were ignored.
        let is_said = |text: &&String| {
            let is_ignored = self.counts.unread_nodes.iter().any(|it| it.text == **text);
            self.is_ranked(text) || (is_ignored && (is_delayed || !self.causes.is_empty()))
        };
        let from_checker = self.verdict.warnings.iter();
        warnings.extend(from_checker.filter(|it| !is_said(it)).cloned());
        let stricter = self.stricter_notes().into_iter().filter(|_| !self.fails());
        warnings.extend(stricter.map(|note| match self.options.job {
            Job::Challenge(_) => format!("Maelstrom does not check this: {note}"),
            _ => format!("with --strict this run fails: {note}"),
        }));
        warnings.extend(self.describe_failed_requests());
        warnings.extend(self.describe_harmless_partitions());
        warnings
    }

    /// A cause as a warning, for a run that does not fail.
    pub fn warn_about(&self, cause: &Cause) -> String {
        self.omit_quoted_exception(&cause.to_string(), false)
    }

    /// Describes a valid run in which most requests failed. A checker has little to object to in
    /// such a run.
    fn describe_failed_requests(&self) -> Option<String> {
        let share = self.availability?;
        let is_valid = self.validity == Validity::Valid && self.is_available();
        (is_valid && share < 0.5).then(|| {
            format!(
                "most requests failed or timed out (only {}% succeeded), so this run proves little",
                (share * 100.0).floor()
            )
        })
    }

    /// Warns if partitions were requested but none separated any nodes.
    fn describe_harmless_partitions(&self) -> Option<String> {
        let options = &self.options;
        // The real Maelstrom's faults are not counted.
        let has_partitions =
            options.faults.types.contains(&FaultType::Partition) && !options.maelstrom;
        let advice = match (options.nodes.count, options.faults.kind) {
            (1, _) => "that takes at least two nodes",
            (_, Some(_)) => "try another --nemesis-kind",
            _ if options.job == Job::Test && options.has_seed => "omit --seed to get one that does",
            _ if matches!(options.job, Job::Challenge(_)) => "try another --seed",
            _ => "try another --seed or a longer --time-limit",
        };
        (has_partitions && self.counts.separations == 0).then(|| {
            format!("no partition separated any nodes from the rest of the cluster; {advice}")
        })
    }

    /// Describes a flood that is not already reported as a cause or a reason.
    pub fn describe_flood(&self) -> Option<String> {
        let flood = self.counts.flood.as_ref()?;
        let is_said = self.has_cause(FindingKind::Flood) || self.ranking().has(FindingKind::Flood);
        (!is_said).then(|| flood.to_string())
    }

    /// What only the stricter rules object to, in a run that fails with nothing to show for it. That
    /// may be why it proves too little.
    pub fn describe_unchecked_replies(&self) -> Vec<String> {
        let is_unexplained = self.validity == Validity::NotValid && self.causes.is_empty();
        if is_unexplained && !self.options.is_strict() {
            self.verdict.problems.select(&[Rule::Stricter])
        } else {
            Vec::new()
        }
    }

    /// Warns if the nodes send far more messages than any protocol needs.
    pub(super) fn describe_excess_messages(&self) -> Option<String> {
        if self.counts.flood.is_some() || self.input_cause().is_some() {
            return None;
        }

        let nodes = self.options.nodes.count as f64;
        let (count, all) = (self.messages_per_op?, nodes * (nodes - 1.0));
        self.has_excess_messages().then(|| {
            let breakdown: String = self.breakdown.iter().map(|it| format!("; {it}")).collect();
            format!(
                "{count:.0} messages per operation; {all} are enough for each node to send each \
                 operation to all others{breakdown}"
            )
        })
    }

    /// Warns if the clients fell far short of the requested rate, as the run then tests less than
    /// it seems to.
    pub(super) fn describe_slow_clients(&self) -> Option<String> {
        let seconds = self.options.load.time_limit.as_secs_f64();
        let actual_rate = self.counts.ops as f64 / seconds;
        let requested_rate = self.options.load.rate;
        let is_story = !self.options.load.steps.is_empty();
        let timeouts = self.counts.kinds.iter().map(|kind| kind.timeouts as usize);
        let why = match timeouts.sum() {
            _ if self.options.maelstrom && self.is_machine_slowing_clients() => {
                "the machine is busy, or the nodes are slow".into()
            }
            0 => {
                let times = self.counts.kinds.iter().flat_map(|kind| &kind.latency);
                let mean = times.clone().sum::<Duration>() / times.count().max(1) as u32;
                let advice = match self.options.job {
                    Job::Challenge(_) => "",
                    _ => ". Use --concurrency 4n for four clients per node",
                };
                format!(
                    "each client waits for a reply before its next request, and replies took {} on \
                     average{advice}",
                    duration(mean)
                )
            }
            count => format!("{} timed out", plural(count, "request")),
        };
        (!is_story && self.has_low_load()).then(|| {
            format!("the clients managed only {actual_rate:.0} of the requested {requested_rate} ops/s: {why}")
        })
    }
}
