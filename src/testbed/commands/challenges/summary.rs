//! What the scoreboard shows of one run. A child process sends it to its parent as a line of JSON.

use hubcast::json::Json;

use crate::nodes::Failure;
use crate::run::result::{Outcome, RunResult, Validity};
use crate::show::report::Layout;
use crate::terminal::Style;

/// The cell of a figure that was not measured.
const NO_FIGURE: &str = "-";

/// The result of one run, ready to print.
#[derive(Clone, Debug, PartialEq)]
pub struct Summary {
    /// The verdict.
    pub outcome: Outcome,
    /// Whether the run was valid, but exceeded a limit for messages or latency.
    pub missed_only_limits: bool,
    /// Messages per operation, and the median and maximum latency with their units.
    pub figures: [String; 3],
    /// The warnings and, unless the run passed, the reasons, as wrapped plain text.
    pub notes: String,
}

impl Summary {
    /// Summarizes a run. The notes wrap at `width` columns.
    pub fn new(run: &Result<RunResult, Failure>, width: usize) -> Summary {
        let layout = Layout {
            width,
            is_colored: false,
            is_verbose: false,
        };
        let result = match run {
            Ok(result) => result,
            Err(failure) => {
                return Summary {
                    outcome: Outcome::Fail,
                    missed_only_limits: false,
                    figures: [NO_FIGURE; 3].map(String::from),
                    notes: layout.sentence(&failure.text),
                };
            }
        };
        let latency = if result.options.is_broadcast() {
            result
                .stable_latency
                .map(|[_, median, _, _, max]| [median, max].map(|time| format!("{time} ms")))
        } else {
            let times = result.client_latency();
            times.map(|times| times.map(|time| format!("{:.1} ms", time.as_secs_f64() * 1e3)))
        };
        let [median, max] = latency.unwrap_or([NO_FIGURE; 2].map(String::from));
        let messages = result.messages_per_op.map(|count| format!("{count:.2}"));
        let notes = if result.passes() {
            let warnings = result.warnings().into_iter();
            warnings
                .map(|warning| layout.labeled(Style::Warning, "warning", &warning))
                .collect()
        } else {
            result.verdict_text(layout)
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
        }
    }

    /// The summary as one line of JSON.
    pub fn encode(&self) -> String {
        let [messages, median, max] = &self.figures;
        let strings = [self.outcome.label(), messages, median, max, &self.notes];
        let mut fields = vec![Json::Bool(self.missed_only_limits)];
        fields.extend(strings.map(|string| Json::String(string.into())));
        Json::Array(fields).to_string()
    }

    /// The inverse of [`Summary::encode`]; `None` for any other line.
    pub fn decode(line: &str) -> Option<Summary> {
        let json = Json::parse(line.as_bytes()).ok()?;
        let [Json::Bool(missed), label, messages, median, max, notes] = json.as_array()? else {
            return None;
        };
        let string = |json: &Json<'_>| json.as_str().map(String::from);
        let mut outcomes = [Outcome::Pass, Outcome::Fail, Outcome::Inconclusive].into_iter();
        Some(Summary {
            outcome: outcomes.find(|outcome| label.as_str() == Some(outcome.label()))?,
            missed_only_limits: *missed,
            figures: [string(messages)?, string(median)?, string(max)?],
            notes: string(notes)?,
        })
    }
}
