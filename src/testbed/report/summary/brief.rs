//! A failure in ranked parts, which a command then fits on [one screen](crate::support::screen).

use super::Layout;
use super::reasons::Reason;
use crate::explain::ExplainedRun;
use crate::explain::causes::Cause;
use crate::explain::causes::availability::ITEM as ERRORS;
use crate::run::result::Outcome;
use crate::support::failure::Failure;
use crate::support::screen::{Part, Rank};
use crate::workloads::FindingKind;

/// What to say about a run that did not pass.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Brief {
    pub evidence: Vec<Part>,
    /// The verdict, then other problems.
    pub reasons: Vec<Part>,
}

impl Brief {
    /// Splits the report of an aborted run into its first line, which is the reason, and the rest.
    pub fn split_abort(failure: &Failure, layout: Layout) -> (&str, Vec<Part>) {
        Brief::split_report(&failure.text, |lines| layout.paragraph(2, 2, lines))
    }

    /// The same for a report's `text`. `lay_out` formats each part, and ends it with a newline.
    pub fn split_report(text: &str, lay_out: impl Fn(&str) -> String) -> (&str, Vec<Part>) {
        let mut lines = text.lines();
        let reason = lines.next().unwrap_or_default();
        let lines: Vec<&str> = lines.collect();
        // Indented lines quote the node's stderr.
        let parts = lines
            .chunk_by(|_, next| next.starts_with(' '))
            .map(|lines| {
                let rank = if lines.len() > 1 {
                    Rank::Rows
                } else {
                    Rank::Cause
                };
                rank.of(lay_out(&lines.join("\n")))
            });
        (reason, parts.collect())
    }
}

impl ExplainedRun {
    /// The evidence, wrapped with `layout`, and the reasons, wrapped with `reason_layout`.
    pub fn brief(&self, layout: Layout, reason_layout: Layout) -> Brief {
        Brief {
            evidence: self.rank_evidence(layout),
            reasons: self.rank_reasons(reason_layout),
        }
    }

    /// The verdict and the other problems.
    pub(super) fn rank_reasons(&self, layout: Layout) -> Vec<Part> {
        let outcome = self.outcome();
        let (summary, problems) = self.reasons();
        let label = |label, text: &str| layout.labeled(outcome.style(), label, text);
        let mut parts = vec![Rank::Verdict.of(label(outcome.label(), &summary))];

        // These would otherwise come as a surprise once the leading failure is fixed.
        let lead = self.ranking().kinds().next();
        let first_of = |is_wanted: fn(FindingKind) -> bool| {
            let is_new = |it: &Reason| is_wanted(it.kind) && !lead.is_some_and(is_wanted);
            problems.iter().position(is_new)
        };
        let surprises = [
            first_of(|kind| kind == FindingKind::WrongReply),
            first_of(|kind| kind == FindingKind::MissingData),
            first_of(FindingKind::is_limit),
            // The verdict is then about the machine, and this says what it may explain.
            (outcome == Outcome::Inconclusive).then_some(0),
        ];

        for (index, problem) in problems.iter().enumerate() {
            let is_surprise = surprises.contains(&Some(index));
            let rank = if is_surprise {
                Rank::Cause
            } else {
                Rank::Detail
            };
            parts.push(rank.of(label("problem", &problem.text)));
        }
        parts
    }

    /// The evidence in reading order. The ranks decide what is left out if the screen is full.
    fn rank_evidence(&self, layout: Layout) -> Vec<Part> {
        let mut evidence = Vec::new();
        let causes = self.causes_to_show();
        if let Some(&(index, first)) = causes.first() {
            // A count of unsuccessful operations says much the same as the reason.
            let rank = if first.item == ERRORS {
                Rank::Detail
            } else {
                Rank::Cause
            };
            let sentence = self.describe_cause(index, layout).map(|text| rank.of(text));
            evidence = self.show_cause(first, sentence, layout);
        }
        evidence.extend(self.quote_stderr(layout));

        let warnings = self
            .describe_flood()
            .into_iter()
            .chain(self.describe_unchecked_replies());
        evidence.extend(warnings.map(|text| Rank::Cause.of(layout.warning(&text))));
        evidence.extend(self.closing_paragraphs(layout));

        for &(index, cause) in causes.iter().skip(1) {
            let rows = self.timeline_of(cause).map(|it| it.text(layout.width));
            let parts = self.describe_cause(index, layout).into_iter().chain(rows);
            evidence.extend(parts.map(|text| Rank::Verbose.of(text)));
        }

        let low_load = self
            .describe_slow_clients()
            .filter(|_| self.options.maelstrom && !self.fails());
        let delay = self.stall_warning().or(low_load);
        evidence.extend(delay.map(|text| Rank::Cause.of(layout.warning(&text))));
        let excess = self.describe_excess_messages();
        evidence.extend(excess.map(|text| Rank::Detail.of(layout.warning(&text))));

        evidence.extend(self.trace_commands().take(1).map(|it| Rank::Detail.of(it)));
        evidence
    }

    /// A cause's rows, then its `sentence`, then its facts.
    pub fn show_cause(&self, cause: &Cause, sentence: Option<Part>, layout: Layout) -> Vec<Part> {
        let Some(timeline) = self.timeline_of(cause) else {
            return Vec::from_iter(sentence);
        };
        let mut parts = vec![Rank::Rows.of(timeline.rows_text(layout.width))];
        parts.extend(sentence);
        let ranks = (0..timeline.facts.len()).map(|index| match timeline.specific_facts {
            count if index < count => Rank::Detail,
            _ => Rank::Verbose,
        });
        let facts = ranks.zip(timeline.fact_texts(layout.width));
        parts.extend(facts.map(|(rank, text)| rank.of(text)));
        parts
    }

    /// What the nodes' stderr says about the failure.
    pub fn quote_stderr(&self, layout: Layout) -> Vec<Part> {
        let mut parts = self.findings_in_stderr(layout);
        let race = self.describe_race();
        parts.extend(race.map(|text| Rank::Cause.of(layout.warning(&text))));
        parts
    }
}
