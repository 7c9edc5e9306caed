//! The printed report: faults, metrics, a one-line summary, and the verdict.

use super::Layout;
use crate::explain::ExplainedRun;
use crate::run::result::{Limits, Outcome, limits};
use crate::support::screen::{self, Rank};
use crate::support::terminal::Style;
use crate::support::words::plural;
use crate::workloads::Role;

/// The lines that a command prints around the report: the settings, a path and a last line.
const SURROUNDING_LINES: usize = 6;

impl ExplainedRun {
    /// The full report, for files.
    pub fn text(&self) -> String {
        self.report(Layout::FILE)
    }

    /// The report, which ends with the verdict.
    pub fn report(&self, layout: Layout) -> String {
        if self.outcome() == Outcome::Fail && self.input_cause().is_some() && !layout.is_verbose {
            return self.short_report(layout);
        }

        let mut sections = Vec::new();
        // Maelstrom reports only the metrics.
        let has_counts = !self.options.maelstrom;
        if has_counts && !self.counts.faults.is_empty() {
            sections.push(self.faults_table(layout));
        }
        sections.push(self.metrics_table(layout));
        if has_counts {
            if layout.is_verbose {
                sections.extend([self.operations_table(), self.counters(layout)]);
            }
            let notes: String = self.notes().iter().map(|it| layout.sentence(it)).collect();
            sections.push(self.summary(layout) + &notes);
        }
        sections.push(self.verdict_text(layout));
        sections.retain(|section| !section.is_empty());
        sections.join("\n")
    }

    /// The report on one screen, for a failure whose one cause accounts for most of the rest.
    fn short_report(&self, layout: Layout) -> String {
        let brief = self.brief(layout, layout);

        let mut parts = vec![
            Rank::Verdict.of(self.metrics_table(layout) + "\n"),
            Rank::Aside.of(self.summary(layout) + "\n"),
        ];
        parts.extend(brief.reasons);
        parts.push(Rank::Verdict.of("\n"));
        parts.extend(brief.evidence);

        screen::fit(&parts, SURROUNDING_LINES, false)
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
        let mut notes = Vec::new();
        // Otherwise this already appears as a warning, or as the first cause below the verdict.
        if self.causes.is_empty() && self.outcome() == Outcome::Fail {
            notes.clone_from(&self.counts.unread_nodes);
        }
        notes.extend(self.unusable_replies());
        let stricter = self.stricter_notes();
        // A passing run shows these as warnings instead.
        if self.fails() {
            let label = |note| format!("stricter than Maelstrom: {note}");
            notes.extend(stricter.iter().map(label));
        }
        notes.extend(self.verdict.notes.iter().cloned());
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
