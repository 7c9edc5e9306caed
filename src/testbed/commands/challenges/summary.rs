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
            .map(|latency| [latency.median, latency.max].map(|time| format!("{time} ms")))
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
    /// Summarizes a run, or the failure that ended it early. The evidence gets the terminal's full
    /// width. The reasons wrap at `width` columns, since the scoreboard prefixes them with an ID.
    pub fn new(run: &Result<ExplainedRun, Failure>, width: usize) -> Summary {
        let wide = Layout {
            is_colored: false,
            ..Layout::for_terminal()
        };
        let narrow = Layout { width, ..wide };

        match run {
            Ok(result) => Summary::completed(result, wide, narrow),
            Err(failure) => Summary::aborted(failure, wide, narrow),
        }
    }

    /// Summarizes a run that has a result. `wide` is for the evidence, `narrow` for the reasons.
    fn completed(result: &ExplainedRun, wide: Layout, narrow: Layout) -> Summary {
        let brief = if result.passes() {
            let warning = |text: &String| Rank::Aside.of(narrow.warning(text));
            Brief {
                evidence: Vec::new(),
                reasons: result.warnings().iter().map(warning).collect(),
            }
        } else {
            result.brief(wide, narrow)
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

    /// Summarizes a run that ended early. `wide` is for the evidence, `narrow` for the reason.
    fn aborted(failure: &Failure, wide: Layout, narrow: Layout) -> Summary {
        let (reason, evidence) = Brief::split_abort(failure, wide);
        let reasons = vec![Rank::Verdict.of(narrow.sentence(reason))];
        let ranking = Ranking::of_abort(failure);
        Summary {
            outcome: ranking.outcome(),
            missed_only_limits: false,
            may_be_repeated: ranking.may_be_repeated(),
            figures: [NO_FIGURE; 3].map(String::from),
            brief: Brief { evidence, reasons },
        }
    }

    /// The summary as one line of JSON, such as
    /// `[false,false,"PASS","1.66","277 ms","392 ms",[],[]]`.
    pub fn encode(&self) -> String {
        let [messages, median, max] = &self.figures;
        let fields = vec![
            Json::Bool(self.missed_only_limits),
            Json::Bool(self.may_be_repeated),
            Json::String(self.outcome.label().into()),
            Json::String(messages.into()),
            Json::String(median.into()),
            Json::String(max.into()),
            encode_parts(&self.brief.reasons),
            encode_parts(&self.brief.evidence),
        ];
        Json::Array(fields).to_string()
    }

    /// The inverse of [`Summary::encode`]; `None` for any other line.
    pub fn decode(line: &str) -> Option<Summary> {
        let json = Json::parse(line.as_bytes()).ok()?;
        let [
            Json::Bool(missed_only_limits),
            Json::Bool(may_be_repeated),
            Json::String(label),
            Json::String(messages),
            Json::String(median),
            Json::String(max),
            Json::Array(reasons),
            Json::Array(evidence),
        ] = json.as_array()?
        else {
            return None;
        };

        Some(Summary {
            outcome: decode_outcome(label)?,
            missed_only_limits: *missed_only_limits,
            may_be_repeated: *may_be_repeated,
            figures: [messages.to_string(), median.to_string(), max.to_string()],
            brief: Brief {
                evidence: evidence.iter().map(decode_part).collect::<Option<_>>()?,
                reasons: reasons.iter().map(decode_part).collect::<Option<_>>()?,
            },
        })
    }
}

/// Encodes each part as `[RANK, TEXT]`, where the rank is an index into [`Rank::ALL`].
fn encode_parts(parts: &[Part]) -> Json<'_> {
    let mut pairs = Vec::new();
    for Part { rank, text } in parts {
        let pair = vec![Json::Int(*rank as i64), Json::String(text.into())];
        pairs.push(Json::Array(pair));
    }
    Json::Array(pairs)
}

fn decode_part(json: &Json<'_>) -> Option<Part> {
    let [Json::Int(index), text] = json.as_array()? else {
        return None;
    };
    let rank = Rank::ALL.get(*index as usize)?;
    Some(rank.of(text.as_str()?))
}

fn decode_outcome(label: &str) -> Option<Outcome> {
    [Outcome::Pass, Outcome::Fail, Outcome::Inconclusive]
        .into_iter()
        .find(|outcome| outcome.label() == label)
}
