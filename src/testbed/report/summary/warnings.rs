//! Warnings about a run that proves less than it seems to.

use crate::explain::ExplainedRun;
use crate::explain::causes::Cause;
use crate::run::options::Job;
use crate::run::result::Validity;
use crate::sim::world::nemesis::FaultType;
use crate::support::words::plural;

/// Up to this many messages per operation is normal for any cluster size. Waiting for peers or
/// services can take dozens, and so can periodic full-state exchange among a few nodes.
const MAX_NORMAL_MESSAGES: f64 = 100.0;

/// Warn if clients reach less than this share of the requested rate.
const MIN_RATE_FRACTION: f64 = 0.5;

impl ExplainedRun {
    /// Warnings to show even if the run passes, one sentence each.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings: Vec<String> = self.describe_excess_messages().into_iter().collect();
        let causes = self.causes.iter().filter(|_| !self.fails());
        warnings.extend(causes.map(Cause::to_string));
        warnings.extend(self.describe_slow_clients());
        warnings.extend(self.verdict.warnings.clone());
        let stricter = self.stricter_notes().into_iter().filter(|_| !self.fails());
        warnings.extend(stricter.map(|note| match self.options.job {
            Job::Challenge(_) => format!("Maelstrom does not check this: {note}"),
            _ => format!("with --strict this run fails: {note}"),
        }));
        warnings.extend(self.describe_failed_requests());
        warnings.extend(self.describe_harmless_partitions());
        warnings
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

    /// Warns if the nodes send far more messages than any protocol needs.
    fn describe_excess_messages(&self) -> Option<String> {
        let nodes = self.options.nodes.count as f64;
        let (count, all) = (self.messages_per_op?, nodes * (nodes - 1.0));
        (count > all.max(MAX_NORMAL_MESSAGES)).then(|| {
            let breakdown = self
                .breakdown
                .as_ref()
                .map_or(String::new(), |breakdown| format!("; {breakdown}"));
            format!(
                "{count:.0} messages per operation; {all} are enough for each node to send each \
                 operation to all others{breakdown}"
            )
        })
    }

    /// Warns if the clients fell far short of the requested rate, as the run then tests less than
    /// it seems to.
    fn describe_slow_clients(&self) -> Option<String> {
        let seconds = self.options.load.time_limit.as_secs_f64();
        let actual_rate = self.counts.ops as f64 / seconds;
        let requested_rate = self.options.load.rate;
        let is_story = !self.options.load.steps.is_empty();
        let why = match self.counts.timeouts {
            0 => {
                let median = self.client_latency().map(|[median, _]| median.as_millis());
                let advice = match self.options.job {
                    Job::Challenge(_) => "",
                    _ => ". Use --concurrency 4n for four clients per node",
                };
                format!(
                    "each client waits for a reply before its next request, and the median reply \
                     took {} ms{advice}",
                    median.unwrap_or_default()
                )
            }
            count => format!(
                "they waited for {} that never came",
                plural(count as usize, "response")
            ),
        };
        (!is_story && actual_rate > 0.0 && actual_rate < requested_rate * MIN_RATE_FRACTION).then(|| {
            format!("the clients managed only {actual_rate:.0} of the requested {requested_rate} ops/s: {why}")
        })
    }
}
