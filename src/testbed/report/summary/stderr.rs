//! Reports what the nodes have [said on stderr](crate::sim::nodes::diagnosis).

use super::Layout;
use crate::explain::{ExplainedRun, causes};
use crate::sim::nodes::diagnosis::{Exception, Severity};
use crate::support::screen::{Part, Rank};
use crate::support::terminal::strip_controls;
use crate::workloads::FindingKind;

impl ExplainedRun {
    /// Reports the first data race that Go's race detector found.
    pub fn describe_race(&self) -> Option<String> {
        self.diagnoses().find_map(|(name, diagnosis)| {
            let race = diagnosis.race()?;
            Some(format!("{name} reported a data race: {race}"))
        })
    }

    /// The paragraphs about stuck goroutines and a logged error.
    pub(super) fn findings_in_stderr(&self, layout: Layout) -> Vec<Part> {
        let show = |text: Option<String>, is_cause| {
            let rank = if is_cause { Rank::Cause } else { Rank::Detail };
            text.map(|text| rank.of(layout.paragraph(2, 2, &text)))
        };
        let ranking = self.ranking();
        if ranking.is_spoilt_by_stalls() {
            // A deadlock causes timeouts on a busy machine too.
            let may_be_deadlocked = self.diagnoses().any(|(_, it)| it.has_local_wait());
            let stuck = self
                .describe_stuck_goroutines()
                .filter(|_| may_be_deadlocked);
            let findings = [stuck, self.describe_uncaught_exception()];
            return findings
                .into_iter()
                .filter_map(|it| show(it, true))
                .collect();
        }

        // Next to other evidence, a finding may be beside the point.
        let is_main = self.causes.first().is_none_or(|cause| cause.is_hang);
        let has_exception = self.describe_exception(Severity::Logged).is_some();
        let has_no_wrong_reply = !ranking.has(FindingKind::WrongReply);

        let stuck = show(
            self.describe_stuck_goroutines(),
            is_main || has_no_wrong_reply,
        );
        let error = show(self.describe_logged_error(), is_main || has_exception);
        let message = show(self.describe_message_before_crash(), true);
        let log = self.quote_log(layout);
        [stuck, error, message, log].into_iter().flatten().collect()
    }

    /// Names a node's log, and quotes it unless it is long. `None` if a parser has found something
    /// better.
    pub fn quote_log(&self, layout: Layout) -> Option<Part> {
        let findings = [
            self.describe_race(),
            self.describe_stuck_goroutines(),
            self.describe_logged_error(),
        ];
        if findings.iter().any(Option::is_some) {
            return None;
        }

        let log = self.most_telling_log()?;
        let (name, path, lines) = (&log.node, log.path.display(), log.excerpt.quote());
        // A path must not be wrapped, even at a space.
        let heading = strip_controls(&format!("  {name}'s log: {path}"));
        let quote = |line: &String| {
            let indent = 4 + line.len() - line.trim_start().len();
            layout.paragraph(indent, indent + 2, line.trim_start())
        };

        let rank = if log.excerpt.has_error() {
            Rank::ErrorQuote
        } else {
            Rank::Quote
        };
        Some(rank.of(heading + "\n" + &String::from_iter(lines.iter().map(quote))))
    }

    /// Quotes the last message that a node got before the uncaught error that is reported.
    pub fn describe_message_before_crash(&self) -> Option<String> {
        let (name, _) = self.find_exception(Severity::Uncaught)?;
        let message = self.messages_before_crashes.get(&name)?;
        Some(format!(
            "the last message sent to {name} before that was {message}"
        ))
    }

    /// Quotes the error that is most likely to explain a failure.
    pub fn describe_logged_error(&self) -> Option<String> {
        self.describe_exception(Severity::Logged)
            .or_else(|| self.describe_repeated_error())
            .or_else(|| self.describe_exception(Severity::Routine))
    }

    /// Quotes an exception or a panic that ended a thread or a task.
    pub fn describe_uncaught_exception(&self) -> Option<String> {
        self.describe_exception(Severity::Uncaught)
    }

    /// Removes from `conclusion` the exception that is quoted on its own, with the user's line.
    /// Unless the run `has_failed`, that only happens to an uncaught one.
    pub fn omit_quoted_exception(&self, conclusion: &str, has_failed: bool) -> String {
        let mildest = if has_failed && !self.ranking().is_spoilt_by_stalls() {
            Severity::Logged
        } else {
            Severity::Uncaught
        };
        match self.find_exception(mildest) {
            Some((_, exception)) => causes::omit_error(conclusion, exception.text()),
            None => conclusion.into(),
        }
    }

    /// The nodes' worst exception and its node's name, unless it is milder than `mildest`.
    fn find_exception(&self, mildest: Severity) -> Option<(String, Exception)> {
        self.diagnoses()
            .filter_map(|(name, diagnosis)| Some((name, diagnosis.exception()?)))
            .filter(|(_, exception)| exception.severity() <= mildest)
            .min_by_key(|(_, exception)| exception.severity())
    }

    /// Quotes the nodes' worst exception, unless it is milder than `mildest`.
    fn describe_exception(&self, mildest: Severity) -> Option<String> {
        let (name, exception) = self.find_exception(mildest)?;
        let kind = match exception.severity() {
            Severity::Uncaught => "uncaught error",
            Severity::Logged | Severity::Routine => "error",
        };
        Some(match exception.repeats + 1 {
            1 => format!("{name} logged an {kind}: {exception}"),
            count => format!("{name} logged {count} {kind}s like this: {exception}"),
        })
    }

    /// Quotes an error that a node logged over and over.
    fn describe_repeated_error(&self) -> Option<String> {
        self.diagnoses().find_map(|(name, diagnosis)| {
            let (count, line) = diagnosis.repeated_error()?;
            Some(format!("{name} logged {count} errors like this: {line}"))
        })
    }

    /// Lists where one node's goroutines are stuck, one place per line.
    pub fn describe_stuck_goroutines(&self) -> Option<String> {
        // If every request got its reply, a crowd is a pool of workers.
        let max_idle = if self.counts.timeouts.is_empty() {
            usize::MAX
        } else {
            self.options.nodes.count
        };

        // The other nodes may just be waiting for one that blocks itself.
        let mut nodes: Vec<_> = self.diagnoses().collect();
        nodes.sort_by_key(|(_, diagnosis)| !diagnosis.has_local_wait());
        nodes.into_iter().find_map(|(name, diagnosis)| {
            let lines = diagnosis.stuck_goroutines(max_idle).join("\n  ");
            (!lines.is_empty()).then(|| format!("At the end of the run, in {name}:\n  {lines}"))
        })
    }
}
