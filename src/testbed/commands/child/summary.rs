//! What a parent prints about a run. A child process sends it to its parent as a line of JSON.

use hubcast::json::Json;

use crate::explain::ExplainedRun;
use crate::report::summary::{Brief, Column, Layout, Metrics, NO_FIGURE};
use crate::run::result::{Outcome, Ranking};
use crate::support::failure::Failure;
use crate::support::screen::{Part, Rank};
use crate::support::terminal::{self, Style, paint};

/// The result of one run, ready to print.
#[derive(Clone, Debug)]
pub struct Summary {
    pub outcome: Outcome,
    /// Whether the run was valid, but exceeded a message or latency limit.
    pub missed_only_limits: bool,
    /// Whether slowness can explain everything that is wrong with the run.
    pub may_be_repeated: bool,
    /// Whether the run by itself would exit with 0.
    pub exits_successfully: bool,
    /// Messages per operation, and the median and maximum latency with their units.
    pub figures: [String; 3],
    /// The warning that stalls may have distorted the figures. It is about the machine, so a screen
    /// with several runs gives it only once.
    pub stall_warning: Option<String>,
    /// Why the run did not pass. If it did, the reasons are its warnings.
    pub brief: Brief,
    /// What the run adds to the report of another node's run.
    pub column: Column,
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
        match run {
            Ok(result) => Summary::completed(result, width),
            Err(failure) => Summary::aborted(failure, width),
        }
    }

    /// Like [`Summary::new`], for a run that has a result.
    pub fn completed(result: &ExplainedRun, width: usize) -> Summary {
        let (wide, narrow) = create_layouts(width);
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
            exits_successfully: ranking.exits_successfully(),
            figures: figures(result),
            stall_warning: result.warn_about_figures(),
            brief,
            column: result.column(Layout {
                is_verbose: result.options.output.verbose,
                ..wide
            }),
        }
    }

    fn aborted(failure: &Failure, width: usize) -> Summary {
        let (wide, narrow) = create_layouts(width);
        let (reason, evidence) = Brief::split_abort(failure, wide);
        let reasons = vec![Rank::Verdict.of(narrow.sentence(reason))];
        let ranking = Ranking::of_abort(failure);
        Summary {
            outcome: ranking.outcome(),
            missed_only_limits: false,
            may_be_repeated: ranking.may_be_repeated(),
            exits_successfully: false,
            figures: [NO_FIGURE; 3].map(String::from),
            stall_warning: None,
            brief: Brief { evidence, reasons },
            column: Column::default(),
        }
    }

    /// The run's warnings or reasons, each prefixed with `id`.
    pub fn notes(&self, id: &str) -> impl Iterator<Item = Part> {
        let format = move |part: &Part| part.rank.of(format_note(id, self.outcome, &part.text));
        self.brief.reasons.iter().map(format)
    }

    /// The run's evidence. It gives way to the reasons, of this run and of any other.
    pub fn evidence(&self) -> impl Iterator<Item = Part> {
        let lower = |part: &Part| part.rank.max(Rank::Evidence).of(&part.text);
        self.brief.evidence.iter().map(lower)
    }

    /// The summary as one line of JSON.
    pub fn encode(&self) -> String {
        let column = &self.column;
        let metrics = column.metrics;
        let numbers = [
            metrics.messages_per_op,
            metrics.median,
            metrics.maximum,
            metrics.availability,
            metrics.retransmitted,
        ];
        let numbers = numbers.map(|number| number.map_or(String::new(), |it| it.to_string()));
        let fields = vec![
            Json::Bool(self.missed_only_limits),
            Json::Bool(self.may_be_repeated),
            Json::Bool(self.exits_successfully),
            Json::String(self.outcome.label().into()),
            encode_strings(&self.figures),
            encode_strings(self.stall_warning.as_slice()),
            encode_parts(&self.brief.reasons),
            encode_parts(&self.brief.evidence),
            encode_strings(&numbers),
            encode_strings(&column.recoveries),
            Json::String(column.counts.as_str().into()),
            Json::String(column.details.as_str().into()),
            Json::String(column.verdict.as_str().into()),
        ];
        Json::Array(fields).to_string()
    }

    /// The inverse of [`Summary::encode`]; `None` for any other line.
    pub fn decode(line: &str) -> Option<Summary> {
        let json = Json::parse(line.as_bytes()).ok()?;
        let [
            Json::Bool(missed_only_limits),
            Json::Bool(may_be_repeated),
            Json::Bool(exits_successfully),
            Json::String(label),
            figures,
            stall_warning,
            Json::Array(reasons),
            Json::Array(evidence),
            numbers,
            recoveries,
            Json::String(counts),
            Json::String(details),
            Json::String(verdict),
        ] = json.as_array()?
        else {
            return None;
        };

        let numbers: [String; 5] = decode_strings(numbers)?.try_into().ok()?;
        let [
            messages_per_op,
            median,
            maximum,
            availability,
            retransmitted,
        ] = numbers.map(|it| it.parse().ok());
        Some(Summary {
            outcome: decode_outcome(label)?,
            missed_only_limits: *missed_only_limits,
            may_be_repeated: *may_be_repeated,
            exits_successfully: *exits_successfully,
            figures: decode_strings(figures)?.try_into().ok()?,
            stall_warning: decode_strings(stall_warning)?.pop(),
            brief: Brief {
                evidence: evidence.iter().map(decode_part).collect::<Option<_>>()?,
                reasons: reasons.iter().map(decode_part).collect::<Option<_>>()?,
            },
            column: Column {
                metrics: Metrics {
                    messages_per_op,
                    median,
                    maximum,
                    availability,
                    retransmitted,
                },
                recoveries: decode_strings(recoveries)?,
                counts: counts.to_string(),
                details: details.to_string(),
                verdict: verdict.to_string(),
            },
        })
    }
}

/// Plain layouts for the evidence, at the terminal's full width, and for the reasons, at `width`.
fn create_layouts(width: usize) -> (Layout, Layout) {
    let wide = Layout {
        is_colored: false,
        ..Layout::for_terminal()
    };
    (wide, Layout { width, ..wide })
}

fn encode_strings(strings: &[String]) -> Json<'_> {
    Json::Array(
        strings
            .iter()
            .map(|text| Json::String(text.into()))
            .collect(),
    )
}

fn decode_strings(json: &Json<'_>) -> Option<Vec<String>> {
    let items = json.as_array()?.iter();
    items.map(|item| Some(item.as_str()?.into())).collect()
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

/// The wrap width for a run's notes, leaving room for the `id` prefix.
pub fn notes_width(id: &str) -> usize {
    terminal::width().saturating_sub(id.len() + 2)
}

/// Prefixes a run's wrapped note with its ID.
fn format_note(id: &str, outcome: Outcome, note: &str) -> String {
    let style = match outcome {
        Outcome::Pass => Style::Warning,
        other => other.style(),
    };
    note.lines()
        .filter(|line| !line.is_empty())
        .map(|line| {
            if line.starts_with(' ') {
                format!("{:indent$}{line}\n", "", indent = id.len() + 2)
            } else {
                format!("{}: {line}\n", paint(style, id))
            }
        })
        .collect()
}
