//! A story's warnings and verdict.

use hubcast::workload::Name;

use crate::explain::causes::ending::{Findings, check_ending};
use crate::recording::reader::Recorded;
use crate::run::result::{Outcome, Ranking};
use crate::sim::nodes::stalls::suspended_time;
use crate::sim::story::Story;
use crate::support::terminal::{Style, fill, paint};
use crate::support::words::join;

/// What there is to say at the end of a story.
pub struct Ending {
    warnings: Vec<String>,
    /// The outcome and its reason; `None` unless the story has `expect all`.
    verdict: Option<(Outcome, String)>,
}

impl Ending {
    /// Checks the recorded `run` of `story`, a script of requests and faults. `checked` holds the
    /// problems and warnings that the workload's checker has already found.
    ///
    /// Only a story with `expect all`, which demands that every running node ends up with all
    /// values, gets a verdict. Any other story gets warnings at most. A *stall* is a period in
    /// which a node or the testbed got no CPU. If stalls can explain all problems, the verdict is
    /// inconclusive.
    pub fn check(story: &Story, run: &Recorded<'_>, checked: Findings) -> Ending {
        let stall = describe_stall(run);
        if !story.expects_all {
            let mut warnings = checked.warnings;
            if let Some(stall) = stall {
                warnings.push(format!("{stall}, which delayed the story"));
            }
            return Ending {
                warnings,
                verdict: None,
            };
        }

        let (ranking, warnings) = check_ending(story, run, checked);
        let outcome = ranking.outcome();
        let reason = match outcome {
            Outcome::Pass => describe_success(story),
            Outcome::Inconclusive => {
                let stall = stall.unwrap_or("the machine stalled".into());
                let problems = describe_problems(&ranking);
                format!("{problems}, but {stall}, which may be the reason. Run the story again.")
            }
            Outcome::Fail => describe_problems(&ranking),
        };
        Ending {
            warnings,
            verdict: Some((outcome, reason)),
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

/// Says for how long the testbed itself stood still during the run, if it did.
fn describe_stall(run: &Recorded<'_>) -> Option<String> {
    let suspended = suspended_time(&run.stalls);
    let seconds = suspended.as_secs_f64();
    (!suspended.is_zero())
        .then(|| format!("the testbed was suspended or starved of CPU for {seconds:.1} s"))
}

/// A story's findings as one sentence, the leading one first.
pub fn describe_problems(ranking: &Ranking) -> String {
    let texts = ranking.findings.iter().map(|it| &it.finding.text);
    join(texts, "; ")
}

fn describe_success(story: &Story) -> String {
    let items = match story.workload {
        Name::Broadcast => "have all values",
        Name::Kafka => "have all messages",
        _ => "return the sum of all increments",
    };
    format!("all running nodes {items}")
}
