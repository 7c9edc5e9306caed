//! What backs up a failure: its [causes](crate::explain::causes), and what the nodes have logged.

use super::Layout;
use crate::explain::ExplainedRun;
use crate::explain::causes::Cause;

impl ExplainedRun {
    /// The [evidence](super::Screen::evidence). Only the first cause has its timeline, unless the
    /// layout is verbose.
    pub(super) fn evidence(&self, layout: Layout) -> String {
        let mut paragraphs = Vec::new();

        // Otherwise the causes appear among the warnings.
        if self.fails() {
            for (position, (index, cause)) in self.causes_to_show().into_iter().enumerate() {
                let sentence = self.describe_cause(index, layout);
                paragraphs.push(if position == 0 || layout.is_verbose {
                    self.show_cause(cause, &sentence, layout)
                } else {
                    sentence
                });
            }
            paragraphs.extend(self.why_unexplained.iter().map(|it| layout.indented(it)));
            paragraphs.push(self.show_violations(layout));
            paragraphs.push(self.findings_in_stderr(layout));
        }

        let slowness = self
            .missed_limits
            .iter()
            .cloned()
            .chain(self.describe_cpu_usage());
        paragraphs.extend(slowness.map(|text| layout.indented(&text)));

        paragraphs.retain(|text| !text.is_empty());
        paragraphs.into_iter().map(|text| text + "\n").collect()
    }

    /// The causes with their indices, except for what may just follow from a busy machine.
    pub(super) fn causes_to_show(&self) -> Vec<(usize, &Cause)> {
        let delays = self.ranking().delays;
        let causes = self.causes.iter().enumerate();
        causes
            .filter(|(_, cause)| !delays.explain_kind(cause.kind))
            .collect()
    }

    /// Formats a cause as a paragraph; empty if the verdict already quotes it.
    fn describe_cause(&self, index: usize, layout: Layout) -> String {
        if self.is_quoted(index) {
            return String::new();
        }
        layout.indented(&self.omit_quoted_exception(&self.causes[index].to_string(), self.fails()))
    }

    /// The rows of a cause's timeline, then its `sentence`, then the timeline's facts. For a hang,
    /// the stuck goroutines replace the timeline.
    pub fn show_cause(&self, cause: &Cause, sentence: &str, layout: Layout) -> String {
        let is_replaced = cause.is_hang && self.describe_stuck_goroutines().is_some();
        let Some(timeline) = cause.timeline.as_ref().filter(|_| !is_replaced) else {
            return sentence.into();
        };

        let mut facts = Vec::from_iter(timeline.fact_texts(layout.width));
        if !layout.is_verbose {
            facts.truncate(timeline.specific_facts);
        }
        timeline.rows_text(layout.width) + sentence + &facts.concat()
    }

    /// The first history that is not linearizable, or all of them if the layout is verbose.
    fn show_violations(&self, layout: Layout) -> String {
        let count = if layout.is_verbose { usize::MAX } else { 1 };
        let mut text = String::new();
        for violation in self.verdict.linearizability_violations.iter().take(count) {
            text.extend(violation.text().lines().map(|line| format!("  {line}\n")));
        }
        text
    }
}
