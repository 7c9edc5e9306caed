//! Reads metrics from a run's results, and combines them across seeds.

use hubcast::json::Json;

/// A per-run measurement. Times are in milliseconds.
#[derive(Clone, Copy)]
pub enum Metric {
    /// Messages per operation.
    Messages,
    /// The maximum stable latency.
    Max,
    /// The 99th percentile of stable latency.
    P99,
    /// The median time from the end of a fault until every node has every value.
    Recovery,
    /// The longest recovery time.
    MaxRecovery,
    /// The longest any value takes to reach its whole component during a fault, or infinity if one
    /// never does.
    Spread,
}

fn number(json: &Json<'_>, path: &[&str]) -> Option<f64> {
    match path.iter().try_fold(json, |json, name| json.get(name))? {
        Json::Int(number) => Some(*number as f64),
        Json::Number(text) => text.parse().ok(),
        _ => None,
    }
}

/// Returns a metric's maximum across a run's faults.
fn max_across_faults(results: &Json<'_>, metric: impl Fn(&Json<'_>) -> Option<f64>) -> Option<f64> {
    let faults = results.get("faults").and_then(Json::as_array)?;
    faults.iter().filter_map(metric).reduce(f64::max)
}

impl Metric {
    pub fn read(self, results: &Json<'_>) -> Option<f64> {
        match self {
            Metric::Messages => number(results, &["msgs_per_op"]),
            Metric::Max => number(results, &["stable_latency_ms", "p100"]),
            Metric::P99 => number(results, &["stable_latency_ms", "p99"]),
            Metric::Recovery => number(results, &["median_recovery_ms"]),
            Metric::MaxRecovery => max_across_faults(results, |f| number(f, &["recovery_ms"])),
            Metric::Spread => max_across_faults(results, |f| {
                let has_reached_all = number(f, &["reached"])? == number(f, &["given"])?;
                if has_reached_all {
                    number(f, &["spread_max_ms"])
                } else {
                    Some(f64::INFINITY)
                }
            }),
        }
    }

    /// Combines the values from all seeds.
    pub fn combine(self, values: &[f64]) -> Option<f64> {
        match self {
            Metric::Max | Metric::MaxRecovery | Metric::Spread => {
                values.iter().copied().reduce(f64::max)
            }
            _ => (!values.is_empty()).then(|| values.iter().sum::<f64>() / values.len() as f64),
        }
    }

    pub fn heading(self) -> &'static str {
        match self {
            Metric::Messages => "msgs",
            Metric::Max | Metric::MaxRecovery | Metric::Spread => "max",
            Metric::P99 => "p99",
            Metric::Recovery => "back",
        }
    }
}
