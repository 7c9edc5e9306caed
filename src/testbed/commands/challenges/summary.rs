//! One run's scoreboard entry. A child process sends it to its parent as a line of JSON.

use hubcast::json::Json;

use crate::explain::ExplainedRun;
use crate::report::summary::{Brief, Layout};
use crate::run::result::{Outcome, Ranking};
use crate::support::failure::Failure;
use crate::support::screen::{Part, Rank};

/// The cell for a figure that was not measured.
const NO_FIGURE: &str = "-";

/// The result of one run, ready to print.
#[derive(Clone, Debug, PartialEq)]
pub struct Summary {
    pub outcome: Outcome,
    /// Whether the run was valid, but exceeded a message or latency limit.
    pub missed_only_limits: bool,
    /// Whether slowness can explain everything that is wrong with the run.
    pub may_be_repeated: bool,
    /// Messages per operation, and the median and maximum latency with their units.
    pub figures: [String; 3],
    /// Why the run did not pass. If it did, the reasons are its warnings.
    pub brief: Brief,
}

/// A run's [`Summary::figures`]. Only `broadcast` shows how long values take to spread. The other
/// workloads show reply times, marked with `*`.
fn figures(result: &ExplainedRun) -> [String; 3] {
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
    [messages.unwrap_or(NO_FIGURE.into()), median, max]
}

impl Summary {
    /// Summarizes a run. The notes wrap at `width` columns.
    pub fn new(run: &Result<ExplainedRun, Failure>, width: usize) -> Summary {
        let wide = Layout {
            is_colored: false,
            ..Layout::for_terminal()
        };
        let layout = Layout { width, ..wide };

        let result = match run {
            Ok(result) => result,
            Err(failure) => return Summary::aborted(failure, wide, layout),
        };

        let brief = if result.passes() {
            Brief {
                evidence: Vec::new(),
                reasons: result
                    .warnings()
                    .iter()
                    .map(|text| Rank::Aside.of(layout.warning(text)))
                    .collect(),
            }
        } else {
            result.brief(wide, layout)
        };

        let ranking = result.ranking();
        Summary {
            outcome: ranking.outcome(),
            missed_only_limits: ranking.has_only_limits(),
            // In virtual time, a repeat would give the same result.
            may_be_repeated: ranking.may_be_repeated() && !result.options.virtual_time,
            figures: figures(result),
            brief,
        }
    }

    /// Summarizes a run that ended early. `wide` is for the evidence, and `layout` for the reason.
    fn aborted(failure: &Failure, wide: Layout, layout: Layout) -> Summary {
        let (reason, evidence) = Brief::split_abort(failure, wide);
        let reasons = vec![Rank::Verdict.of(layout.sentence(reason))];
        let ranking = Ranking::of_abort(failure);
        Summary {
            outcome: ranking.outcome(),
            missed_only_limits: false,
            may_be_repeated: ranking.may_be_repeated(),
            figures: [NO_FIGURE; 3].map(String::from),
            brief: Brief { evidence, reasons },
        }
    }

    /// The summary as one line of JSON.
    pub fn encode(&self) -> String {
        let [messages, median, max] = &self.figures;
        let string = |text: &str| Json::String(text.to_owned().into());
        let part = |part: &Part| Json::Array(vec![Json::Int(part.rank as i64), string(&part.text)]);
        let parts = |parts: &Vec<Part>| Json::Array(parts.iter().map(part).collect());
        let mut fields = vec![
            Json::Bool(self.missed_only_limits),
            Json::Bool(self.may_be_repeated),
        ];
        fields.extend([self.outcome.label(), messages, median, max].map(string));
        fields.extend([&self.brief.reasons, &self.brief.evidence].map(parts));
        Json::Array(fields).to_string()
    }

    /// The inverse of [`Summary::encode`]; `None` for any other line.
    pub fn decode(line: &str) -> Option<Summary> {
        let json = Json::parse(line.as_bytes()).ok()?;
        let [
            Json::Bool(missed),
            Json::Bool(may_be_repeated),
            label,
            figures @ ..,
            reasons,
            evidence,
        ] = json.as_array()?
        else {
            return None;
        };
        let string = |json: &Json<'_>| json.as_str().map(String::from);
        let part = |json: &Json<'_>| match json.as_array()? {
            [Json::Int(rank), text] => Some(Rank::ALL.get(*rank as usize)?.of(string(text)?)),
            _ => None,
        };
        let parts = |json: &Json<'_>| json.as_array()?.iter().map(part).collect::<Option<_>>();
        let figures: Vec<String> = figures.iter().map(string).collect::<Option<_>>()?;
        let mut outcomes = [Outcome::Pass, Outcome::Fail, Outcome::Inconclusive].into_iter();
        Some(Summary {
            outcome: outcomes.find(|outcome| label.as_str() == Some(outcome.label()))?,
            missed_only_limits: *missed,
            may_be_repeated: *may_be_repeated,
            figures: figures.try_into().ok()?,
            brief: Brief {
                evidence: parts(evidence)?,
                reasons: parts(reasons)?,
            },
        })
    }
}
