//! A failure in ranked parts, which a command then fits on [one screen](crate::support::screen).
//!
//! A part's [`Rank`] says how much it matters. The parts are the [reasons](super::reasons), and the
//! evidence for them: mainly the [causes](crate::explain::causes) with their timelines.

use super::Layout;
use super::reasons::Reason;
use crate::explain::ExplainedRun;
use crate::explain::causes::Cause;
use crate::explain::causes::availability::ITEM as UNSUCCESSFUL_OPERATIONS;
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
        Brief::split_report(&failure.text, |lines| layout.indented(lines))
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
        // These go with the reasons, because only one run's evidence is shown.
        let mut reasons = self.rank_reasons(reason_layout);
        reasons.extend(self.rank_missed_limits(reason_layout));
        Brief {
            evidence: self.rank_evidence(layout),
            reasons,
        }
    }

    /// Where the messages and the time went. That gives way to the evidence for a worse problem,
    /// and to the finding that the nodes were short of CPU time.
    pub(super) fn rank_missed_limits(&self, layout: Layout) -> Vec<Part> {
        let leading_kind = self.ranking().kinds().next();
        let rank = if !leading_kind.is_some_and(FindingKind::is_limit) {
            Rank::Detail
        } else if self.describe_cpu_usage().is_some() {
            Rank::Evidence
        } else {
            Rank::Cause
        };

        let paragraphs = self.missed_limits.iter();
        paragraphs
            .map(|text| rank.of(layout.indented(text)))
            .collect()
    }

    /// The verdict's line, followed by a `problem:` line for each other reason.
    pub(super) fn rank_reasons(&self, layout: Layout) -> Vec<Part> {
        let outcome = self.outcome();
        let (summary, problems) = self.reasons();
        let labeled = |label, text: &str| layout.labeled(outcome.style(), label, text);
        let mut parts = vec![Rank::Verdict.of(labeled(outcome.label(), &summary))];

        let essential = self.find_essential_problems(&problems);
        for (index, problem) in problems.iter().enumerate() {
            let rank = if essential.contains(&index) {
                Rank::Cause
            } else {
                Rank::Detail
            };
            parts.push(rank.of(labeled("problem", &problem.text)));
        }
        parts
    }

    /// The indices of the problems that deserve a place even on a full screen.
    fn find_essential_problems(&self, problems: &[Reason]) -> Vec<usize> {
        // The first problem in each of these categories would come as a surprise once the leading
        // failure is fixed, unless that failure is in the same category.
        let categories: [fn(FindingKind) -> bool; 3] = [
            |kind| kind == FindingKind::WrongReply,
            |kind| kind == FindingKind::MissingData,
            FindingKind::is_limit,
        ];
        let leading_kind = self.ranking().kinds().next();
        let mut essential = Vec::new();
        for is_in_category in categories {
            if !leading_kind.is_some_and(is_in_category) {
                essential.extend(problems.iter().position(|it| is_in_category(it.kind)));
            }
        }

        // An inconclusive verdict is about the machine. The first problem says what went wrong.
        if self.outcome() == Outcome::Inconclusive {
            essential.push(0);
        }
        essential
    }

    /// What backs up the verdict, in reading order: the first cause, further evidence such as the
    /// nodes' stderr, the other causes, general warnings, and a command to trace the failure.
    fn rank_evidence(&self, layout: Layout) -> Vec<Part> {
        let warning = |rank: Rank, text: String| rank.of(layout.warning(&text));
        let causes = self.causes_to_show();

        let mut evidence = Vec::new();
        if let Some(&(index, first)) = causes.first() {
            // A cause that only counts unsuccessful operations says much the same as the verdict,
            // so its sentence may be left out.
            let rank = if first.item == UNSUCCESSFUL_OPERATIONS {
                Rank::Detail
            } else {
                Rank::Cause
            };
            let sentence = self.describe_cause(index, layout).map(|text| rank.of(text));
            evidence.extend(self.show_cause(first, sentence, layout));
        }

        // Further evidence: the nodes' stderr, a flood of messages, and replies that Maelstrom
        // accepts but the testbed's stricter rules do not.
        evidence.extend(self.quote_stderr(layout));
        if let Some(flood) = self.describe_flood() {
            evidence.push(warning(Rank::Cause, flood));
        }
        for reply in self.describe_unchecked_replies() {
            evidence.push(warning(Rank::Cause, reply));
        }
        evidence.extend(self.closing_paragraphs(layout));

        // The screen has room for one cause, so the others need `--verbose`.
        for &(index, cause) in causes.iter().skip(1) {
            if let Some(sentence) = self.describe_cause(index, layout) {
                evidence.push(Rank::Verbose.of(sentence));
            }
            if let Some(timeline) = self.timeline_of(cause) {
                evidence.push(Rank::Verbose.of(timeline.text(layout.width)));
            }
        }

        if let Some(slowness) = self.warn_about_slowness() {
            evidence.push(warning(Rank::Cause, slowness));
        }
        if let Some(excess) = self.describe_excess_messages() {
            evidence.push(warning(Rank::Detail, excess));
        }
        if let Some(command) = self.trace_commands().next() {
            evidence.push(Rank::Detail.of(command));
        }
        evidence
    }

    /// Warns that the machine may have been too slow. On the real Maelstrom, a low rate of requests
    /// is the sign of that.
    fn warn_about_slowness(&self) -> Option<String> {
        let is_rate_telling = self.options.maelstrom && !self.fails();
        let low_rate = self.describe_slow_clients().filter(|_| is_rate_telling);
        self.blame_stalls().or(low_rate)
    }

    /// The rows of a cause's timeline, then its `sentence`, then the timeline's facts.
    pub fn show_cause(&self, cause: &Cause, sentence: Option<Part>, layout: Layout) -> Vec<Part> {
        let Some(timeline) = self.timeline_of(cause) else {
            return Vec::from_iter(sentence);
        };
        let mut parts = vec![Rank::Rows.of(timeline.rows_text(layout.width))];
        parts.extend(sentence);

        for (index, fact) in timeline.fact_texts(layout.width).enumerate() {
            let is_about_rows = index < timeline.specific_facts;
            let rank = if is_about_rows {
                Rank::Detail
            } else {
                Rank::Verbose
            };
            parts.push(rank.of(fact));
        }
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
