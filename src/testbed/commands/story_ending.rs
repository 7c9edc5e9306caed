//! A story's warnings and verdict.

use hubcast::workload::Name;

use crate::explain::causes::ending::{Findings, check_ending, find_missing};
use crate::recording::reader::{Completion, Recorded};
use crate::run::result::Outcome;
use crate::sim::nodes::stalls::suspended_time;
use crate::sim::story::Story;
use crate::support::terminal::{Style, fill, paint};

/// What there is to say at the end of a story.
pub struct Ending {
    warnings: Vec<String>,
    /// The outcome and its reason; `None` unless the story has `expect all`.
    verdict: Option<(Outcome, String)>,
}

impl Ending {
    /// Checks a story's run. `checked` holds the workload checker's findings.
    pub fn check(story: &Story, run: &Recorded<'_>, checked: Findings) -> Ending {
        let suspended = suspended_time(&run.stalls);
        let seconds = suspended.as_secs_f64();
        let stall = (!suspended.is_zero())
            .then(|| format!("the testbed was suspended or starved of CPU for {seconds:.1} s"));

        if !story.expects_all {
            let mut warnings = checked.warnings;
            warnings.extend(stall.map(|stall| format!("{stall}, which delayed the story")));
            return Ending {
                warnings,
                verdict: None,
            };
        }

        let findings = check_ending(story, run, checked);
        Ending {
            verdict: Some(decide(story, run, &findings, stall)),
            warnings: findings.warnings,
        }
    }

    /// `None` unless the story has `expect all`.
    pub fn outcome(&self) -> Option<Outcome> {
        self.verdict.as_ref().map(|(outcome, _)| *outcome)
    }

    /// The warnings and the verdict, for the terminal.
    pub fn text(&self) -> String {
        let labeled = |style, label: &str, text: &str| {
            fill(&format!("{label} {text}")).replacen(label, &paint(style, label), 1)
        };

        let warning = |text: &String| labeled(Style::Warning, "warning:", text);
        let mut text: String = self.warnings.iter().map(warning).collect();
        if let Some((outcome, reason)) = &self.verdict {
            text += &labeled(outcome.style(), &format!("{}:", outcome.label()), reason);
        }
        text
    }

    /// The warnings, for the report.
    pub fn note(&self) -> String {
        let sentence = |text: &String| format!("Warning: {}. ", text.trim_end_matches('.'));
        self.warnings.iter().map(sentence).collect()
    }
}

/// The outcome of a story with `expect all`, and its reason. `stall` describes any suspension.
fn decide(
    story: &Story,
    run: &Recorded<'_>,
    findings: &Findings,
    stall: Option<String>,
) -> (Outcome, String) {
    if findings.problems.is_empty() {
        let items = match story.workload {
            Name::Broadcast => "have all values",
            Name::Kafka => "have all messages",
            _ => "return the sum of all increments",
        };
        return (Outcome::Pass, format!("all running nodes {items}"));
    }

    // A stall can make a value or a reply late, but it cannot make a reply wrong.
    let is_excusable = !findings.has_wrong_reply && !findings.has_breakdown;
    let has_failures = run.operations.iter().any(|it| it.outcome != Completion::Ok);
    let may_be_late = || has_failures || !find_missing(run).is_empty();

    let problems = findings.problems.join("; ");
    match stall {
        Some(stall) if is_excusable && may_be_late() => (
            Outcome::Inconclusive,
            format!("{problems}, but {stall}, which may be the reason. Run the story again."),
        ),
        _ => (Outcome::Fail, problems),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use hubcast::time::Instant;

    use super::*;
    use crate::explain::causes;
    use crate::sim::nodes::stalls::Stall;
    use crate::test_text::Text;
    use crate::torture::stories::for_workload;

    #[test]
    fn a_stall_excuses_a_timeout_but_no_wrong_reply() {
        let story = &for_workload(Name::Broadcast)[0].parsed;
        let files = causes::tests::files("100 c0 n0 broadcast 11\n900 c0 n0 read ?");
        let mut run = files.parse();
        run.stalls.push(Stall {
            node: None,
            end: Instant::from_millis(9000),
            time: Duration::from_secs(8),
        });

        for (has_wrong_reply, label) in [(false, "INCONCLUSIVE:"), (true, "FAIL:")] {
            let findings = Findings {
                has_wrong_reply,
                ..Findings::default()
            };
            Ending::check(story, &run, findings)
                .text()
                .assert_contains(label);
        }
    }
}
