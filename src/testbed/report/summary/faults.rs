//! The table of a run's faults and how long the nodes took to recover from each.

use super::Layout;
use crate::explain::ExplainedRun;
use crate::run::result::Fault;
use crate::run::spread;
use crate::sim::world::nemesis::{FaultType, Shape};
use crate::support::words::{list, plural};
use crate::workloads::quantile;

/// The most nodes that a row names. Larger groups are counted.
const MAX_NAMED: usize = 2;

/// The label of the last row.
const MEDIAN: &str = "median";

impl ExplainedRun {
    /// One row per fault. `--verbose` adds the median, and how values spread during each fault.
    pub(super) fn faults_table(&self, layout: Layout) -> String {
        let faults = &self.counts.faults;
        // If there is only one type of fault, name it in the header instead of in every row.
        let only = match self.options.faults.types[..] {
            [only] => Some(only),
            _ => None,
        };
        let heading = only.map_or("fault", FaultType::name);
        let name = |fault: &Fault| match only {
            Some(_) => fault.kind.to_owned(),
            None => format!("{} {}", fault.fault_type.name(), fault.kind),
        };

        let widths = faults.iter().map(|fault| name(fault).len());
        let width = widths.fold(heading.len().max(MEDIAN.len()), usize::max);
        // Short faults leave no time to measure the spread.
        let has_spread = layout.is_verbose && faults.iter().any(|fault| fault.accepted > 0);
        let row = |[name, from, to, recovery, reached, took, who]: [&str; 7]| {
            let mut row = format!("{name:<width$} {from:>7} {to:>7} {recovery:>13}");
            if has_spread {
                row += &format!(" {reached:>8} {took:>12}");
            }
            append_last_cell(&row, who, layout)
        };

        let who = self.victims_heading();
        let mut text = row([
            heading,
            "from",
            "to",
            "recovered in",
            "reached",
            "took",
            who,
        ]);

        for (fault, who) in faults.iter().zip(self.fault_victims()) {
            let [from, to, recovery] = fault.format_times();
            text += &row([
                &name(fault),
                &from,
                &to,
                &recovery,
                &reached(fault),
                &took(fault),
                &who,
            ]);
        }
        if layout.is_verbose
            && let Some(median) = self.median_recovery()
        {
            let median = format!("{} ms", median.as_millis());
            text += &row([MEDIAN, "", "", &median, "", "", ""]);
        }

        if let Some(note) = self.describe_interruptions() {
            text += &layout.sentence(note);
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

    /// The heading of the column with the [`fault_victims`](Self::fault_victims).
    pub fn victims_heading(&self) -> &'static str {
        match self.options.faults.types[..] {
            [FaultType::Partition] => "cut off",
            [FaultType::Kill] => "killed",
            [FaultType::Pause] => "paused",
            _ => "who was hit",
        }
    }

    /// Who each fault cut off, killed or paused.
    pub fn fault_victims(&self) -> Vec<String> {
        let names = self.options.node_ids();
        let describe = |fault| describe_victims(fault, &names);
        self.counts.faults.iter().map(describe).collect()
    }

    /// What "interrupted" means, if a recovery time reads so.
    pub fn describe_interruptions(&self) -> Option<&'static str> {
        let faults = &self.counts.faults;
        let is_interrupted = |fault: &Fault| fault.was_interrupted && fault.recovery.is_none();
        if !faults.iter().any(is_interrupted) {
            return None;
        }

        // Only faults of different types overlap.
        Some(if self.options.faults.types.len() > 1 {
            "interrupted: the next fault came first, or an earlier one was still going on"
        } else {
            "interrupted: the next fault came first, so recovery could not be timed"
        })
    }
}

/// Ends a row with `cell`, which moves to the right edge of the next line if it does not fit.
fn append_last_cell(row: &str, cell: &str, layout: Layout) -> String {
    let line = format!("{row}  {cell}");
    let line = line.trim_end();
    if line.chars().count() <= layout.width || cell.is_empty() {
        return format!("{line}\n");
    }

    let width = layout.width;
    format!("{}\n{cell:>width$}\n", row.trim_end())
}

/// Who a fault cut off, killed or paused. `names` has the name of every node.
fn describe_victims(fault: &Fault, names: &[String]) -> String {
    let name = |nodes: &[usize]| match nodes.len() {
        0 => "nobody".into(),
        1..=MAX_NAMED => list(nodes.iter().map(|&node| &names[node])),
        count if count == names.len() => format!("all {count} nodes"),
        count => plural(count, "node"),
    };

    match &fault.shape {
        None => name(&fault.nodes),
        Some(Shape::Split(side)) => format!("{} from the rest", name(side)),
        Some(Shape::OneWay(side)) => format!("{} from the rest, one way", name(side)),
        Some(Shape::Ring(unheard)) => format!("each node from {}", plural(*unheard, "peer")),
        Some(Shape::Links(0)) => "nobody".into(),
        Some(Shape::Links(count)) => plural(*count, "one-way link"),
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
