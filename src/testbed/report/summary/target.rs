//! The table rows for hubcast's latency target, used in the terminal and the HTML report.

use std::time::Duration;

use crate::explain::ExplainedRun;
use crate::run::result::{Check, Metric, Outcome};
use crate::support::words::millis;

/// A row of the metrics table.
pub struct TargetRow {
    /// The row's label.
    pub name: &'static str,
    /// The target or a measured latency, with its unit.
    pub figure: String,
    /// How the run compares with the target; may be empty.
    pub remark: String,
}

impl ExplainedRun {
    /// The [target's rows](Self::target_rows) if the target is impossible, or if it is checked and
    /// a value took longer. Otherwise there are none.
    pub fn notable_target_rows(&self) -> Vec<TargetRow> {
        let (Some(target), Some(latency)) = (self.options.latency_target(), self.stable_latency)
        else {
            return Vec::new();
        };

        let is_checked = target.allowed.is_some();
        let is_exceeded = is_checked && u128::from(latency.max) > target.within.as_millis();
        if target.is_impossible() || is_exceeded {
            self.target_rows()
        } else {
            Vec::new()
        }
    }

    /// The rows that say whether the run met the latency target. If the run was allowed more than
    /// the target, further rows give those limits. There are no rows without a target or without
    /// measured latencies.
    ///
    /// ```text
    /// latency target             400 ms  higher until the network is measured
    ///   first round trip         446 ms  within its limit of 446 ms
    ///   later values             390 ms  within its limit of 400 ms
    /// ```
    pub(super) fn target_rows(&self) -> Vec<TargetRow> {
        let (Some(target), Some(_)) = (self.options.latency_target(), self.stable_latency) else {
            return Vec::new();
        };
        let target_row = |remark| TargetRow {
            name: "latency target",
            figure: millis(target.within),
            remark,
        };

        let checks = self.check_target();
        match checks[..] {
            [] if target.is_impossible() => {
                let network = millis(target.network);
                vec![target_row(format!(
                    "impossible: the network takes {network}"
                ))]
            }
            [] => vec![target_row("not checked in this run".into())],
            // All values had the same limit: the target, plus any margin for slow machines.
            [check] if check.metric == Metric::Target => {
                let remark = match check.outcome {
                    Outcome::Pass => "met",
                    Outcome::Inconclusive => "missed, but only after the machine stalled",
                    Outcome::Fail => "missed",
                };
                let mut rows = vec![target_row(remark.into())];
                rows.extend(margin_row(target.within, target.allowed));
                rows
            }
            // Until the run's first round trip ends, hubcast does not know the network's latency.
            // The values sent in that time needed a higher limit, and were checked separately.
            _ => {
                let mut rows = vec![target_row("higher until the network is measured".into())];
                rows.extend(checks.iter().map(check_row));
                rows
            }
        }
    }
}

/// The row for `allowed`, the highest latency that passes; `None` unless it is above the `target`.
fn margin_row(target: Duration, allowed: Option<Duration>) -> Option<TargetRow> {
    let margin = allowed?.saturating_sub(target);
    (!margin.is_zero()).then(|| TargetRow {
        name: "  highest that passes",
        figure: millis(target + margin),
        remark: format!("the target, plus {} for slow machines", millis(margin)),
    })
}

/// The row for a group of values that was checked separately.
fn check_row(check: &Check) -> TargetRow {
    let limit = check.limit;
    TargetRow {
        name: match check.metric {
            Metric::FirstRoundTrip => "  first round trip",
            _ => "  later values",
        },
        figure: format!("{} ms", check.measured),
        remark: match check.outcome {
            Outcome::Pass => format!("within its limit of {limit} ms"),
            Outcome::Inconclusive => format!("over {limit} ms only after the machine stalled"),
            Outcome::Fail => format!("over its limit of {limit} ms"),
        },
    }
}
