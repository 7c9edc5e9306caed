//! The results table, with a row for each disabled mechanism.

use std::fmt::Write;

use crate::runs::Group;

/// Results within this fraction of the baseline count as unchanged.
const TOLERANCE: f64 = 0.02;

#[derive(Clone, Copy)]
pub struct Cell {
    pub value: Option<f64>,
    /// Whether a run failed because a value was lost or late.
    pub is_invalid: bool,
}

impl Cell {
    /// Formats the cell. `first` is the baseline to compare with, or `None` in the baseline row.
    fn text(self, first: Option<Cell>) -> String {
        let Some(value) = self.value else {
            return "-".into();
        };
        let before = first.and_then(|first| first.value);
        let is_same = before.is_some_and(|before| (value - before).abs() <= before * TOLERANCE);
        let mark = match first {
            Some(first) if self.is_invalid && !first.is_invalid => "!",
            _ => "",
        };
        match value {
            _ if is_same => format!("={mark}"),
            // A value this small can only be messages per operation.
            _ if value.fract() != 0.0 && value < 100.0 => format!("{value:.2}{mark}"),
            _ => format!("{value:.0}{mark}"),
        }
    }
}

/// The disabled mechanism's name, and its cells.
pub type Row = (&'static str, Vec<Cell>);

/// Formats the columns of `groups`, which start at index `from`, comparing each row with the first.
/// `last` is the heading of an extra final column, or empty.
pub fn format_table(groups: &[Group], last: &str, from: usize, rows: &[Row]) -> String {
    let (mut names, mut headings) = (String::new(), String::new());
    for group in groups {
        let width = 6 * group.columns.len();
        let _ = write!(names, "{:>width$}", group.name);
        for column in group.columns {
            let _ = write!(headings, "{:>6}", column.heading());
        }
    }
    let mut text = format!(
        "{:<54}{names}\n{:<54}{headings}{last}\n",
        "", "switched off"
    );
    let columns = groups.iter().flat_map(|group| group.columns);
    let count = columns.count() + usize::from(!last.is_empty());
    for (index, (name, cells)) in rows.iter().enumerate() {
        let _ = write!(text, "{name:<54}");
        if cells.is_empty() {
            text.push_str("  does not build");
        }
        for (column, cell) in cells.iter().enumerate().skip(from).take(count) {
            let first = (index > 0).then(|| rows[0].1[column]);
            let _ = write!(text, "{:>6}", cell.text(first));
        }
        text.push('\n');
    }
    text
}
