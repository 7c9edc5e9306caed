//! The printed report: faults, metrics, a one-line summary, and the verdict.

use super::Layout;
use crate::explain::ExplainedRun;
use crate::run::options::Job;
use crate::run::result::{Limits, limits};
use crate::support::screen::{self, Rank};
use crate::support::terminal::Style;
use crate::support::words::plural;
use crate::workloads::Role;

/// The lines that a command prints around the report: two for the settings, a blank one, and the
/// report's path.
const SURROUNDING_LINES: usize = 4;

/// The lines that `test` adds: a blank one, and Maelstrom's last.
const MAELSTROM_ENDING: usize = 2;

impl ExplainedRun {
    /// The full report, for files.
    pub fn text(&self) -> String {
        self.report(Layout::FILE)
    }

    /// The report, which ends with the verdict. A failure is cut down to one screen, unless the
    /// layout is verbose.
    pub fn report(&self, layout: Layout) -> String {
        let mut sections = Vec::new();
        // Maelstrom reports only the metrics.
        let has_counts = !self.options.maelstrom;
        if has_counts && !self.counts.faults.is_empty() {
            sections.push(Rank::Aside.of(self.faults_table(layout)));
        }
        sections.push(Rank::Verdict.of(self.metrics_table(layout)));
        if has_counts {
            if layout.is_verbose {
                let tables = [self.operations_table(), self.counters(layout)];
                sections.extend(tables.map(|table| Rank::Verbose.of(table)));
            }
            let notes = self.notes();
            let notes: String = notes.iter().map(|note| layout.sentence(note)).collect();
            sections.push(Rank::Detail.of(self.summary(layout) + &notes));
        }

        sections.retain(|section| !section.text.is_empty());
        for section in &mut sections {
            section.text.push('\n');
        }
        sections.extend(self.verdict_parts(layout));

        let is_whole = layout.is_verbose || self.exits_successfully();
        let ending = if self.options.job == Job::Test {
            MAELSTROM_ENDING
        } else {
            0
        };
        screen::fit(&sections, SURROUNDING_LINES + ending, is_whole)
    }

    /// The metrics, next to the limits that apply. Scripts look for the labels of the first three
    /// rows, followed by the figure.
    pub fn metrics_table(&self, layout: Layout) -> String {
        let limits = limits(&self.options);
        let row = |name: &str, value: &str, rest: &str| {
            format!("{name:<23} {value:>9}{rest}").trim_end().to_owned() + "\n"
        };

        // One cell per challenge: its limit, and whether `value` is under it.
        let compare = |value: f64, limit: fn(&Limits) -> f64, unit: &str| -> String {
            limits
                .iter()
                .map(|each| {
                    let mark = if value < limit(each) {
                        layout.paint(Style::Pass, "ok") + "  "
                    } else {
                        layout.paint(Style::Fail, "over")
                    };
                    format!("{:>8} {unit:<2} {mark}", limit(each))
                })
                .collect()
        };

        let mut text = String::new();
        if !limits.is_empty() {
            let headings: String = limits
                .iter()
                .map(|each| format!("{:>8} limit  ", each.name))
                .collect();
            text += &row("", "result", &headings);
        }

        if let Some((count, shown)) = self.messages_per_op.zip(self.format_messages_per_op()) {
            let cells = compare(count, |limits| limits.messages_per_op, "");
            text += &row("messages per operation", &shown, &cells);
        }
        if let Some([_, median, _, _, max]) = self.stable_latency {
            let cells = compare(median as f64, |limits| limits.median as f64, "ms");
            text += &row("stable latency, median", &format!("{median} ms"), &cells);
            let cells = compare(max as f64, |limits| limits.maximum as f64, "ms");
            text += &row("stable latency, maximum", &format!("{max} ms"), &cells);
        }
        for target in self.target_rows(layout.is_verbose) {
            text += &row(target.name, &target.figure, &format!("  {}", target.remark));
        }

        // Clients that the testbed crashes on purpose lower the figure, through no fault of the
        // node.
        let is_meaningful = !self.options.faults.types.is_empty() && !self.counts.has_crashes();
        if let Some(share) = self.format_availability()
            && (is_meaningful || !self.is_available())
        {
            text += &row("availability", &share, "");
        }
        text
    }

    /// Operation and message counts. Zero counts are omitted.
    fn summary(&self, layout: Layout) -> String {
        let mut parts = Vec::new();
        for kind in &self.counts.kinds {
            let outcomes = kind.sent();
            if kind.role == Role::Optional || outcomes.all() == 0 {
                continue;
            }
            let name = match outcomes.all() {
                1 => kind.name.into(),
                _ => plural_name(kind.name),
            };
            let unsuccessful = nonzero(&[
                (outcomes.failed, "failed"),
                (outcomes.indeterminate, "unknown"),
            ]);
            parts.push(match unsuccessful[..] {
                [] => format!("{} {name}", outcomes.all()),
                _ => format!("{} {name} ({})", outcomes.all(), unsuccessful.join(", ")),
            });
        }
        let server = self.counts.server;
        parts.push(plural(server.total as usize, "message") + " between nodes");
        parts.extend(nonzero(&[
            (server.dropped, "dropped"),
            (server.duplicated, "duplicated"),
        ]));
        if !self.verdict.lost.is_empty() {
            parts.push(plural(self.verdict.lost.len(), self.verdict.item) + " lost");
        }
        if self.verdict.never_read > 0 {
            parts.push(plural(self.verdict.never_read, self.verdict.item) + " never read");
        }
        layout.list(&parts)
    }

    /// Observations that do not affect the verdict.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = self.unusable_replies();
        let stricter = self.stricter_notes();
        // A passing run shows these as warnings instead.
        if self.fails() {
            let label = |note| format!("stricter than Maelstrom: {note}");
            notes.extend(stricter.iter().map(label));
        }
        notes.extend(self.verdict.notes.iter().cloned());

        notes.retain(|note| !self.is_ranked(note));
        notes
    }
}

/// Formats each nonzero count with its label.
pub fn nonzero(counts: &[(u64, &str)]) -> Vec<String> {
    counts
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, label)| format!("{count} {label}"))
        .collect()
}

/// Pluralises an operation name.
pub(super) fn plural_name(kind: &str) -> String {
    let ending = match kind {
        kind if kind.ends_with('s') => "",
        kind if kind.ends_with("sh") || kind.ends_with('o') => "es",
        _ => "s",
    };
    format!("{kind}{ending}")
}
