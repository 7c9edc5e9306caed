//! Reports what the nodes have [said on stderr](crate::sim::nodes::diagnosis).

use std::iter::zip;

use super::Layout;
use crate::explain::{ExplainedRun, causes};
use crate::sim::nodes::diagnosis::{Diagnosis, Exception, Severity};
use crate::support::screen::{Part, Rank};
use crate::workloads::FindingKind;

impl ExplainedRun {
    /// Each node's name and diagnosis, starting with the node that the first cause is about.
    fn diagnoses(&self) -> impl Iterator<Item = (String, &Diagnosis)> {
        let mut all = Vec::from_iter(zip(self.options.node_ids(), &self.counts.diagnoses));
        let first = self.causes.first().and_then(|cause| cause.node);
        let first = first.filter(|node| *node < all.len());
        all.rotate_left(first.unwrap_or_default());
        all.into_iter()
    }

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
            return Vec::from_iter(show(self.describe_uncaught_exception(), true));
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
        stuck.into_iter().chain(error).collect()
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
