//! Reports what the nodes have [said on stderr](crate::nodes::diagnosis).

use super::Layout;
use crate::explain::{ExplainedRun, causes};
use crate::nodes::diagnosis::{Exception, Severity};
use crate::support::terminal::strip_controls;

/// The indent of quoted lines, in columns.
const QUOTE_INDENT: usize = 4;

impl ExplainedRun {
    /// Reports the first data race that Go's race detector found.
    pub fn describe_race(&self) -> Option<String> {
        self.diagnoses().find_map(|(name, diagnosis)| {
            let race = diagnosis.race()?;
            Some(format!("{name} reported a data race: {race}"))
        })
    }

    /// The paragraphs about what stderr shows: stuck goroutines, a logged error and the message
    /// that preceded a crash, or else an excerpt from a log.
    pub fn findings_in_stderr(&self, layout: Layout) -> String {
        if self.ranking().is_spoilt_by_stalls() {
            let bugs = self.describe_bugs_despite_stalls();
            return bugs.iter().map(|text| layout.indented(text)).collect();
        }

        let findings = [
            self.describe_stuck_goroutines(),
            self.describe_logged_error(),
            self.describe_message_before_crash(),
        ];
        let paragraphs = findings.iter().flatten().map(|text| layout.indented(text));
        paragraphs.chain(self.quote_log(layout)).collect()
    }

    /// Describes the signs of a bug that matter even if a busy machine explains the failure: a
    /// possible deadlock, which causes timeouts on any machine, and an uncaught exception.
    fn describe_bugs_despite_stalls(&self) -> Vec<String> {
        let mut bugs = Vec::new();
        let may_be_deadlocked = self.diagnoses().any(|(_, it)| it.has_local_wait());
        if may_be_deadlocked {
            bugs.extend(self.describe_stuck_goroutines());
        }
        bugs.extend(self.describe_uncaught_exception());
        bugs
    }

    /// Names a node's log, and quotes an excerpt. Returns `None` if the run only missed a limit, or
    /// if stderr shows a race, stuck goroutines or an error, which say more.
    pub fn quote_log(&self, layout: Layout) -> Option<String> {
        let has_better_evidence = self.describe_race().is_some()
            || self.describe_stuck_goroutines().is_some()
            || self.find_exception(Severity::Logged).is_some();
        if has_better_evidence || self.ranking().has_only_limits() {
            return None;
        }

        let log = self.find_troubled_log()?;
        if self.describe_logged_error().is_some() && !log.excerpt.has_crash() {
            return None;
        }

        // This line bypasses the layout, because a path must not be wrapped, even at a space.
        let heading = format!("  {}'s log: {}", log.node, log.path.display());
        let mut text = strip_controls(&heading) + "\n";
        for line in &log.excerpt.quote() {
            let own_indent = line.len() - line.trim_start().len();
            let indent = QUOTE_INDENT + own_indent;
            text += &layout.paragraph(indent, indent + 2, line.trim_start());
        }
        Some(text)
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

    /// Quotes the exception that is worth a warning, for a run that does not fail.
    pub fn warn_about_exception(&self) -> Option<String> {
        let has_failed = false;
        self.describe_exception(self.mildest_to_quote(has_failed))
    }

    /// Removes from `conclusion` the exception that is quoted on its own, with the user's line.
    pub fn omit_quoted_exception(&self, conclusion: &str, has_failed: bool) -> String {
        match self.find_exception(self.mildest_to_quote(has_failed)) {
            Some((_, exception)) => causes::omit_error(conclusion, exception.text()),
            None => conclusion.into(),
        }
    }

    /// An exception that the program may have caught matters only if the run `has_failed`, or if a
    /// request timed out. A Python node that dies behind a wrapper script leaves no other sign.
    fn mildest_to_quote(&self, has_failed: bool) -> Severity {
        let has_trouble = has_failed || !self.counts.timeouts.is_empty();
        if has_trouble && !self.ranking().is_spoilt_by_stalls() {
            Severity::Logged
        } else {
            Severity::Uncaught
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
        // Goroutines that wait for their turn at stdout look like a deadlock.
        if self.was_testbed_far_behind() {
            return None;
        }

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
