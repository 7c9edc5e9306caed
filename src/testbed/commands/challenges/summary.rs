//! One run's scoreboard entry. A child process sends it to its parent as a line of JSON.

use hubcast::json::Json;

use crate::explain::ExplainedRun;
use crate::report::summary::Layout;
use crate::run::options::Job;
use crate::run::result::{Outcome, Validity};
use crate::support::failure::Failure;
use crate::support::terminal::{self, Style};

/// The cell for a figure that was not measured.
const NO_FIGURE: &str = "-";

/// The line budget for a run's evidence and reasons. The table, report path, verdict and shell
/// prompt bring the total to 24.
const MAX_LINES: usize = 18;

/// The extra lines needed to show a challenge's limits and its partition run.
const LIMIT_LINES: usize = 3;

/// The result of one run, ready to print.
#[derive(Clone, Debug, PartialEq)]
pub struct Summary {
    pub outcome: Outcome,
    /// Whether the run was valid, but exceeded a message or latency limit.
    pub missed_only_limits: bool,
    /// Messages per operation, and the median and maximum latency with their units.
    pub figures: [String; 3],
    /// Warnings if the run passed, otherwise the reasons it did not, as wrapped plain text.
    pub notes: String,
    /// The evidence for the reasons, as wrapped plain text.
    pub evidence: String,
}

impl Summary {
    /// Summarizes a run. The notes wrap at `width` columns.
    pub fn new(run: &Result<ExplainedRun, Failure>, width: usize) -> Summary {
        let layout = Layout {
            width,
            is_colored: false,
            is_verbose: false,
        };
        let wide = Layout {
            width: terminal::width(),
            ..layout
        };
        let result = match run {
            Ok(result) => result,
            Err(failure) => {
                // The first line is the reason; the rest is quoted node output.
                let (reason, quoted) = failure.text.split_once('\n').unwrap_or((&failure.text, ""));
                let quoted: Vec<String> = quoted
                    .lines()
                    .map(|line| wide.paragraph(2, 4, line))
                    .collect();
                let notes = layout.sentence(reason);
                let room = MAX_LINES.saturating_sub(notes.lines().count());
                return Summary {
                    evidence: elide_middle(&quoted.concat(), room),
                    outcome: Outcome::Fail,
                    missed_only_limits: false,
                    figures: [NO_FIGURE; 3].map(String::from),
                    notes,
                };
            }
        };
        let latency = if result.options.is_broadcast() {
            result
                .stable_latency
                .map(|[_, median, _, _, max]| [median, max].map(|time| format!("{time} ms")))
        } else {
            result
                .client_latency()
                .map(|times| times.map(|time| format!("{:.1} ms*", time.as_secs_f64() * 1e3)))
        };
        let [median, max] = latency.unwrap_or([NO_FIGURE; 2].map(String::from));
        let messages = result.format_messages_per_op();
        let [evidence, notes] = if result.passes() {
            let label = |warning: &String| layout.labeled(Style::Warning, "warning", warning);
            [String::new(), result.warnings().iter().map(label).collect()]
        } else {
            let has_limits = matches!(result.options.job, Job::Challenge(id) if id.starts_with("3d") || id.starts_with("3e"));
            result.brief(
                wide,
                layout,
                MAX_LINES - LIMIT_LINES * usize::from(has_limits),
            )
        };
        Summary {
            outcome: result.outcome(),
            missed_only_limits: result.validity == Validity::Valid
                && result
                    .checks()
                    .iter()
                    .any(|check| check.outcome != Outcome::Pass),
            figures: [messages.unwrap_or(NO_FIGURE.into()), median, max],
            notes,
            evidence,
        }
    }

    /// The summary as one line of JSON.
    pub fn encode(&self) -> String {
        let [messages, median, max] = &self.figures;
        let strings = [
            self.outcome.label(),
            messages,
            median,
            max,
            &self.notes,
            &self.evidence,
        ];
        let mut fields = vec![Json::Bool(self.missed_only_limits)];
        fields.extend(strings.map(|string| Json::String(string.into())));
        Json::Array(fields).to_string()
    }

    /// The inverse of [`Summary::encode`]; `None` for any other line.
    pub fn decode(line: &str) -> Option<Summary> {
        let json = Json::parse(line.as_bytes()).ok()?;
        let [
            Json::Bool(missed),
            label,
            messages,
            median,
            max,
            notes,
            evidence,
        ] = json.as_array()?
        else {
            return None;
        };
        let string = |json: &Json<'_>| json.as_str().map(String::from);
        let mut outcomes = [Outcome::Pass, Outcome::Fail, Outcome::Inconclusive].into_iter();
        Some(Summary {
            outcome: outcomes.find(|outcome| label.as_str() == Some(outcome.label()))?,
            missed_only_limits: *missed,
            figures: [string(messages)?, string(median)?, string(max)?],
            notes: string(notes)?,
            evidence: string(evidence)?,
        })
    }
}

/// Replaces the middle of `text` with an ellipsis, leaving at most `max` lines.
fn elide_middle(text: &str, max: usize) -> String {
    let mut lines: Vec<&str> = text.lines().collect();
    if lines.len() > max.max(2) {
        let kept = max.max(2) - 1;
        lines.splice(kept.div_ceil(2)..lines.len() - kept / 2, ["  ..."]);
    }
    lines.iter().map(|line| format!("{line}\n")).collect()
}
