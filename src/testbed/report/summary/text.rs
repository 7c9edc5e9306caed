//! The printed report: faults, metrics, a one-line summary, and the verdict.

use super::{Layout, settings};
use crate::explain::ExplainedRun;
use crate::report::store::previous;
use crate::run::options::Job;
use crate::run::result::KindCounts;
use crate::support::screen::{self, Rank};
use crate::support::words::plural;
use crate::workloads::Role;

/// The lines that `test` adds: a blank one, and Maelstrom's last.
const MAELSTROM_ENDING: usize = 2;

impl ExplainedRun {
    /// The full report, for files.
    pub fn text(&self) -> String {
        self.report(Layout::FILE)
    }

    /// The report, which ends with the verdict. The report of a failure is cut down to one screen,
    /// unless the layout is verbose. Each section's [`Rank`] decides what is cut.
    pub fn report(&self, layout: Layout) -> String {
        let mut sections = Vec::new();
        // A run on the real Maelstrom has the metrics, but not the testbed's detailed counts.
        let has_counts = !self.options.maelstrom;
        if has_counts && !self.counts.faults.is_empty() {
            sections.push(Rank::Aside.of(self.faults_table(layout)));
        }
        sections.push(Rank::Verdict.of(self.metrics_table(None, layout)));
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
        sections.push(screen::suggest_verbose());

        if layout.is_verbose || self.exits_successfully() {
            return screen::join_all(&sections);
        }
        screen::fit(&sections, self.count_surrounding_lines(layout))
    }

    /// The lines that the command prints around the report: the headline, the previous run's
    /// figures, the report's path, and Maelstrom's ending.
    fn count_surrounding_lines(&self, layout: Layout) -> usize {
        let options = &self.options;
        let headline = screen::height(&settings::headline(options, layout));
        let ending = if options.job == Job::Test {
            MAELSTROM_ENDING
        } else {
            0
        };
        headline + previous::reserved_lines(options) + 1 + ending
    }

    /// Counts the operations, the messages between nodes, and the items that went missing:
    /// "1011 adds, 1027 reads, 4185 messages between nodes, 405 dropped, 417 duplicated".
    pub(super) fn summary(&self, layout: Layout) -> String {
        let kinds = self.counts.kinds.iter();
        let mut parts: Vec<String> = kinds.filter_map(describe_requests).collect();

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

/// Counts the requests of one kind, as in "40 reads (2 failed, 1 unknown)". Returns `None` if there
/// were none.
fn describe_requests(kind: &KindCounts) -> Option<String> {
    let outcomes = kind.sent();
    let count = outcomes.all();
    // The only optional kind is a client's crash, which sends no request.
    if kind.role == Role::Optional || count == 0 {
        return None;
    }

    let mut text = match count {
        1 => format!("1 {}", kind.name),
        _ => format!("{count} {}", plural_name(kind.name)),
    };
    let unsuccessful = nonzero(&[
        (outcomes.failed, "failed"),
        (outcomes.indeterminate, "unknown"),
    ]);
    if !unsuccessful.is_empty() {
        text += &format!(" ({})", unsuccessful.join(", "));
    }
    Some(text)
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
