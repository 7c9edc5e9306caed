//! The table of a run's faults and how long the nodes took to recover from each.

use super::Layout;
use crate::explain::ExplainedRun;
use crate::run::result::Fault;
use crate::run::spread;
use crate::workloads::quantile;

impl ExplainedRun {
    /// One row per fault. `--verbose` adds the median, and how values spread during each fault.
    pub(super) fn faults_table(&self, layout: Layout) -> String {
        // If there is only one type of fault, name it in the header instead of in every row.
        let only = match self.options.faults.types[..] {
            [only] => Some(only.name()),
            _ => None,
        };
        let width = if only.is_some() { 17 } else { 26 };
        // Short faults leave no time to measure the spread.
        let has_spread =
            layout.is_verbose && self.counts.faults.iter().any(|fault| fault.accepted > 0);
        let row = |[name, from, to, recovery, reached, took]: [&str; 6]| {
            let mut row = format!("{name:<width$}{from:>8}{to:>9}{recovery:>15}");
            if has_spread {
                row += &format!(" {reached:>8} {took:>12}");
            }
            row.trim_end().to_owned() + "\n"
        };

        let heading = only.unwrap_or("fault");
        let mut text = row([heading, "from", "to", "recovered in", "reached", "took"]);
        for fault in &self.counts.faults {
            let name = match only {
                Some(_) => fault.kind.to_owned(),
                None => format!("{} {}", fault.fault_type.name(), fault.kind),
            };
            let [from, to, recovery] = fault.format_times();
            text += &row([&name, &from, &to, &recovery, &reached(fault), &took(fault)]);
        }
        if layout.is_verbose
            && let Some(median) = self.median_recovery()
        {
            let median = format!("{} ms", median.as_millis());
            text += &row(["median", "", "", &median, "", ""]);
        }

        if has_spread {
            text += &layout.sentence(&format!(
                "reached: of the values sent from {} s after its start to {} s before its end, how \
                 many reached all connected nodes during the fault",
                spread::DETECTION_TIME.as_secs_f64(),
                spread::MAX_SPREAD.as_secs_f64(),
            ));
            text += &layout.sentence("took: their median and maximum time");
        }
        text
    }
}

/// How many of the eligible values reached their whole component during the fault.
fn reached(fault: &Fault) -> String {
    match fault.accepted {
        0 => "-".into(),
        total => format!("{}/{total}", fault.spread_times.len()),
    }
}

/// The median and maximum time for those values to spread.
fn took(fault: &Fault) -> String {
    let part = |p| quantile(&fault.spread_times, p).map(|time| time.as_millis());
    match (part(0.5), part(1.0)) {
        (Some(median), Some(maximum)) => format!("{median}/{maximum} ms"),
        _ => "-".into(),
    }
}
