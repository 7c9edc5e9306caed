//! The table rows for hubcast's latency target, used in the terminal and the HTML report.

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
    /// The latency target and whether the run met it, followed by the latencies that were checked
    /// separately, if any. Unless `is_verbose`, rows appear only if the target is impossible, or if
    /// it is checked and a value took longer.
    pub fn target_rows(&self, is_verbose: bool) -> Vec<TargetRow> {
        let (Some(target), Some([.., max])) = (self.options.latency_target(), self.stable_latency)
        else {
            return Vec::new();
        };
        let is_impossible = target.within < target.network;
        let is_exceeded = target.allowed.is_some() && u128::from(max) > target.within.as_millis();
        if !(is_verbose || is_impossible || is_exceeded) {
            return Vec::new();
        }
        let row = |remark| TargetRow {
            name: "latency target",
            figure: millis(target.within),
            remark,
        };
        let checks = self.check_target();
        match checks[..] {
            [] if is_impossible => {
                let network = millis(target.network);
                vec![row(format!("impossible: the network takes {network}"))]
            }
            [] => vec![row("not checked in this run".into())],
            [check] if check.metric == Metric::Target => {
                let mut rows = vec![row(describe_outcome(check.outcome).into())];
                let margin = target
                    .allowed
                    .unwrap_or_default()
                    .saturating_sub(target.within);
                if !margin.is_zero() {
                    rows.push(TargetRow {
                        name: "  highest that passes",
                        figure: millis(target.within + margin),
                        remark: format!("the target, plus {} for slow machines", millis(margin)),
                    });
                }
                rows
            }
            _ => {
                let mut rows = vec![row("higher until the network is measured".into())];
                rows.extend(checks.iter().map(|check| TargetRow {
                    name: match check.metric {
                        Metric::FirstRoundTrip => "  first round trip",
                        _ => "  later values",
                    },
                    figure: format!("{} ms", check.measured),
                    remark: describe_check(check),
                }));
                rows
            }
        }
    }
}

/// How the latency in the same row compares with its limit.
fn describe_check(check: &Check) -> String {
    let limit = check.limit;
    match check.outcome {
        Outcome::Pass => format!("within its limit of {limit} ms"),
        Outcome::Inconclusive => format!("over {limit} ms only while the machine stalled"),
        Outcome::Fail => format!("over its limit of {limit} ms"),
    }
}

fn describe_outcome(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Pass => "met",
        Outcome::Inconclusive => "missed, but only while the machine stalled",
        Outcome::Fail => "missed",
    }
}
