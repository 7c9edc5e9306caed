//! The evidence for a failure: a few real messages in send order, followed by plain counts. It
//! works for any protocol, and draws no conclusions.
//!
//! A [`Focus`] names the operations in question. [`select`] picks the messages around them, and
//! [`body`] shortens their contents.

mod body;
mod exchanges;
mod ledger;
mod select;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::time::Duration;

use hubcast::json::Json;
use hubcast::time::Instant;

use super::diagram::Sentence;
use crate::recording::reader::{Completion, Operation, Outage, Party, Recorded};
use crate::support::terminal;
use crate::support::words::{list, plural, seconds};
pub use body::shorten_json;
use exchanges::list_kinds;
pub use exchanges::{Exchanges, count_kinds};
pub use ledger::{Key, key_of};

/// The maximum number of messages in a timeline.
pub const MAX_MESSAGES: usize = 12;

/// The maximum number of faults in a timeline.
const MAX_FAULTS: usize = 4;

/// A message that takes longer than this is marked with its arrival time.
const SLOW_DELIVERY: Duration = Duration::from_millis(3);

/// The minimum text width in columns, however narrow the terminal is.
const MIN_WIDTH: usize = 20;

/// The note that explains stale replies to the reader.
const STALE_READS: &str = "seq-kv may do this: it can serve any request that changes nothing from an \
                           old state.";

/// What a timeline is about.
#[derive(Clone, Debug, Default)]
pub struct Focus<'a> {
    /// The operations whose requests and replies are shown. The last one exposes the problem.
    pub operations: Vec<&'a Operation<'a>>,
    /// Extra messages that must be shown, as indices into [`Recorded::messages`].
    pub messages: Vec<usize>,
    /// Messages about these keys are preferred, and those about other keys are left out.
    pub keys: Vec<String>,
    /// Messages that contain these values are preferred.
    pub values: Vec<String>,
    /// If non-empty, only service calls for these keys are shown.
    pub followed: Vec<Key>,
    /// Facts derived only from the history.
    pub facts: Vec<String>,
}

impl<'a> Focus<'a> {
    /// Focuses on these operations, with no preferred keys or values.
    pub fn on(operations: Vec<&'a Operation<'a>>) -> Focus<'a> {
        Focus {
            operations,
            ..Focus::default()
        }
    }

    /// Each operation's node.
    pub fn nodes(&self) -> impl Iterator<Item = usize> {
        self.operations.iter().filter_map(|each| each.node)
    }
}

/// At most [`MAX_MESSAGES`] messages, with the faults between them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Timeline {
    /// The messages and faults, in chronological order.
    pub rows: Vec<Sentence>,
    /// Notes on the rows, then whole-run totals and omissions, each a complete sentence.
    pub facts: Vec<String>,
    /// How many of the facts are about the rows.
    pub specific_facts: usize,
}

impl Timeline {
    /// Builds the timeline for `focus`. A run's timelines share one [`Exchanges`].
    pub fn around(exchanges: &Exchanges<'_>, focus: &Focus<'_>) -> Timeline {
        let mut focus = focus.clone();
        let excess = focus.operations.len().saturating_sub(MAX_MESSAGES / 2);
        focus.operations.drain(..excess);
        let (required, mut optional) = select::select(exchanges, &focus);
        loop {
            let shown = required.iter().chain(optional.iter().flatten()).copied();
            let timeline = Timeline::from_messages(exchanges, &focus, &shown.collect(), excess);
            let lines = timeline.rows_text(terminal::width()).lines().count();
            let is_too_long = exchanges.run.timeline_lines.is_some_and(|max| lines > max);
            if !is_too_long || optional.pop().is_none() {
                return timeline;
            }
        }
    }

    /// The rows for just these messages, which are indices into [`Recorded::messages`].
    pub fn rows_of(
        exchanges: &Exchanges<'_>,
        focus: &Focus<'_>,
        shown: &BTreeSet<usize>,
    ) -> Vec<Sentence> {
        let describe = |&index: &usize| describe_message(exchanges, focus, shown, index);
        shown.iter().map(describe).collect()
    }

    /// Builds a timeline from the `shown` messages. `excess` counts the operations that did not
    /// fit.
    fn from_messages(
        exchanges: &Exchanges<'_>,
        focus: &Focus<'_>,
        shown: &BTreeSet<usize>,
        excess: usize,
    ) -> Timeline {
        let run = exchanges.run;
        let (Some(&first), Some(&last)) = (shown.first(), shown.last()) else {
            return Timeline::default();
        };

        let mut rows = Timeline::rows_of(exchanges, focus, shown);
        let period = [first, last].map(|index| run.messages[index].sent.time);
        let mut faults = describe_faults(run, shown, period);
        let hidden_faults = faults.len().saturating_sub(MAX_FAULTS);
        faults.truncate(MAX_FAULTS);
        rows.extend(faults);
        rows.sort_by_key(|row| row.at);

        // A reply without a row is noted on its request's row, so it does not count as hidden.
        let folded = shown
            .iter()
            .filter_map(|&index| exchanges.reply(index))
            .filter(|reply| *reply < last && !shown.contains(reply));
        let hidden_messages = last + 1 - first - shown.len() - folded.count();
        let hidden: Vec<String> = [
            (hidden_messages, "other message"),
            (hidden_faults, "more fault"),
            (excess, "more conflicting operation"),
        ]
        .into_iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, noun)| plural(count, noun))
        .collect();

        let mut facts = Vec::new();
        if shown.iter().any(|&index| run.messages[index].is_stale) {
            facts.push(STALE_READS.into());
        }
        facts.extend(describe_local_reply(exchanges, focus));
        facts.extend_from_slice(&focus.facts);
        let specific_facts = facts.len();
        facts.extend_from_slice(exchanges.totals());
        if !hidden.is_empty() {
            facts.push(format!("Not shown: {} in this period.", list(hidden)));
        }

        Timeline {
            rows,
            facts,
            specific_facts,
        }
    }

    /// The rows and the facts, indented and wrapped to `width` columns.
    pub fn text(&self, width: usize) -> String {
        let mut text = self.rows_text(width);
        if !self.rows.is_empty() && !self.facts.is_empty() {
            text.push('\n');
        }
        text.extend(self.fact_texts(width));
        text
    }

    /// The rows, indented and wrapped to `width` columns.
    pub fn rows_text(&self, width: usize) -> String {
        let wrap = |row: &Sentence| {
            wrap_hanging(&format!("{:>10}  ", seconds(row.at)), 4, &row.words, width)
        };
        self.rows.iter().map(wrap).collect()
    }

    /// Each fact, most informative first, indented and wrapped to `width` columns.
    pub fn fact_texts(&self, width: usize) -> impl Iterator<Item = String> {
        self.facts
            .iter()
            .map(move |fact| wrap_hanging("  ", 0, fact, width))
    }
}

/// Wraps `words` to the right of `margin`, with a hanging indent of `indent` columns.
fn wrap_hanging(margin: &str, indent: usize, words: &str, width: usize) -> String {
    let words = terminal::strip_controls(words).replace('\n', " ");
    if margin.len() + words.chars().count() <= width {
        return format!("{margin}{words}\n");
    }
    let room = width.saturating_sub(margin.len() + indent).max(MIN_WIDTH);
    let (mut lines, mut rest) = (Vec::new(), words.as_str());
    while let Some((limit, _)) = rest.char_indices().nth(room) {
        // JSON without spaces breaks after a comma, and a time stays with its unit.
        let head = &rest[..limit];
        let mut spaces = head.rmatch_indices(' ').map(|(at, _)| at);
        let is_unit = |word: &str| ["s)", "s;", "s,", "s "].iter().any(|s| word.starts_with(s));
        let space = spaces.find(|&at| !is_unit(&rest[at + 1..]));
        let end = space
            .or(head.rfind(',').map(|at| at + 1))
            .unwrap_or(limit)
            .max(1);
        lines.push(rest[..end].trim_end());
        rest = rest[end..].trim_start();
    }
    lines.push(rest);
    let separator = format!("\n{}", " ".repeat(margin.len() + indent));
    format!("{margin}{}\n", lines.join(&separator))
}

/// The row for message `index`: its route, type and content, and then notes in parentheses.
fn describe_message(
    exchanges: &Exchanges<'_>,
    focus: &Focus<'_>,
    shown: &BTreeSet<usize>,
    index: usize,
) -> Sentence {
    let run = exchanges.run;
    let message = &run.messages[index];
    let content = load_content(exchanges, focus, index);
    let mut notes = describe_role(exchanges, focus, shown, index);
    add_delivery_notes(&mut notes, exchanges, focus, shown, index);

    let mut words = format!(
        "{} -> {}  {}{}",
        run.name(message.src),
        run.name(message.dest),
        body::clip(message.kind()),
        body::describe(&content, focus)
    );
    if !notes.is_empty() {
        words += &format!("  ({})", notes.join("; "));
    }

    let mark = if message.dropped.is_some() { 'x' } else { '@' };
    let marks = match (message.src, message.dest) {
        (Party::Node(node), _) | (_, Party::Node(node)) => vec![(node, mark)],
        _ => Vec::new(),
    };
    Sentence {
        at: message.sent.time,
        marks,
        message: Some(index),
        is_fault: false,
        words,
    }
}

/// The body of message `index`. The recording abbreviates long replies, so those in focus are
/// taken from the history, which has them in full.
fn load_content(exchanges: &Exchanges<'_>, focus: &Focus<'_>, index: usize) -> Json<'static> {
    let mut content = exchanges.run.messages[index].body.load();
    for operation in &focus.operations {
        let [_, reply] = exchanges.of_operation(operation);
        if reply == Some(index)
            && operation.outcome == Completion::Ok
            && content.get("count").is_some()
        {
            content = match &operation.shown {
                Some(shown) => {
                    let values = shown.values().into_iter().map(Json::Int).collect();
                    Json::Object(vec![("values".into(), Json::Array(values))])
                }
                None => operation.answer.to_static(),
            };
        }
    }
    content
}

/// Notes on the part that message `index` plays in the operations in focus.
fn describe_role(
    exchanges: &Exchanges<'_>,
    focus: &Focus<'_>,
    shown: &BTreeSet<usize>,
    index: usize,
) -> Vec<String> {
    let mut notes = Vec::new();
    for operation in &focus.operations {
        let [request, reply] = exchanges.of_operation(operation);
        if request == Some(index) || reply == Some(index) {
            let name = operation.request.get("name").and_then(Json::as_str);
            notes.extend(name.map(String::from));
        }
        if request == Some(index) && reply.is_none() && operation.outcome != Completion::Ok {
            notes.push("no reply".into());
        }
        if reply.or(request) == Some(index) {
            notes.extend(describe_omissions(exchanges, operation, shown));
        }
    }
    notes
}

/// Adds what became of message `index`: its effect on a service, its delivery and its reply.
fn add_delivery_notes(
    notes: &mut Vec<String>,
    exchanges: &Exchanges<'_>,
    focus: &Focus<'_>,
    shown: &BTreeSet<usize>,
    index: usize,
) {
    let run = exchanges.run;
    let message = &run.messages[index];
    let is_followed = || key_of(run, index).is_some_and(|key| select::is_followed(focus, &key));
    if message.is_stale || is_followed() {
        notes.extend(exchanges.ledger().note(index).map(|note| note.text.clone()));
    }

    // A service replies at once, so its reply shows when a call arrived.
    let is_served = matches!(message.dest, Party::Service(_)) && exchanges.reply(index).is_some();
    if let Some((_, reason)) = message.dropped {
        notes.push(format!("DROPPED: {}", reason.name()));
    } else if message.is_between_servers() && !is_served {
        match message.arrived {
            Some(at) if at.time - message.sent.time <= SLOW_DELIVERY => {}
            Some(at) => notes.push(format!("arrived at {}", seconds(at.time))),
            None => notes.push("still in flight when the run ended".into()),
        }
    }

    if let Some(reply) = exchanges.reply(index).filter(|at| !shown.contains(at)) {
        let reply = &run.messages[reply];
        let kind = body::clip(reply.kind());
        let suffix = reply.dropped.map_or("", |_| ", DROPPED");
        // On an annotated write, the reply time would only push the note out of sight.
        if notes.is_empty() || !is_followed() || reply.dropped.is_some() {
            notes.push(format!("{kind} at {}{suffix}", seconds(reply.sent.time)));
        }
    }

    if let Some(id) = message.body.get("in_reply_to")
        && exchanges.request(index).is_none()
    {
        let id = body::clip(&id.to_string());
        notes.push(format!("in_reply_to={id} matches no open request"));
    }
}

/// Counts the hidden messages that a node sent during an operation, so that a gap in the timeline
/// does not look like a step that the node skipped.
fn describe_omissions(
    exchanges: &Exchanges<'_>,
    operation: &Operation<'_>,
    shown: &BTreeSet<usize>,
) -> Option<String> {
    let run = exchanges.run;
    let hidden = exchanges
        .sent_during(operation, Duration::ZERO)
        .into_iter()
        .filter(|index| !shown.contains(index));
    let counts = count_kinds(hidden.map(|index| &run.messages[index]));
    (!counts.is_empty()).then(|| format!("not shown: {}", list_kinds(&counts)))
}

/// Points out when the last operation's node replied without contacting anyone.
fn describe_local_reply(exchanges: &Exchanges<'_>, focus: &Focus<'_>) -> Option<String> {
    let (run, operation) = (exchanges.run, focus.operations.last()?);
    let [request, reply] = exchanges.of_operation(operation);
    let node = operation.node?;
    let is_silent = run.messages[request?..reply?]
        .iter()
        .all(|message| message.src != Party::Node(node) || !message.is_between_servers());
    let (name, at) = (&run.nodes[node], seconds(operation.begun.time));
    let request = format!("c{}'s {} at {at}", operation.src, operation.kind);
    (is_silent && run.has_server_traffic()).then(|| {
        format!("{name} sent no message to a node or service between {request} and its reply.")
    })
}

/// Describes outages of the timeline's nodes, and partitions that dropped one of its messages.
fn describe_faults(
    run: &Recorded<'_>,
    shown: &BTreeSet<usize>,
    [start, end]: [Instant; 2],
) -> Vec<Sentence> {
    let messages = || shown.iter().map(|&index| &run.messages[index]);
    let mut rows = Vec::new();
    // A fault has a row for its start and one for its end, unless they come after the period.
    let mut add = |from: Instant, to: Option<Instant>, nodes: &[usize], words: [String; 2]| {
        let times = [from].into_iter().chain(to).take_while(|at| *at <= end);
        for (at, words) in times.zip(words) {
            rows.push(Sentence::fault(at, nodes, &words));
        }
    };

    for (node, outages) in run.outages.iter().enumerate() {
        if !messages().any(|message| [message.src, message.dest].contains(&Party::Node(node))) {
            continue;
        }

        // State that was lost in the last restart can matter long afterwards.
        let is_over = |outage: &Outage| outage.end.is_some_and(|at| at.time < start);
        let last_kill = outages
            .iter()
            .rfind(|outage| outage.is_kill && is_over(outage));
        let current = outages.iter().filter(|outage| !is_over(outage));
        for outage in last_kill.into_iter().chain(current) {
            let verbs = if outage.is_kill {
                ["kills", "restarts"]
            } else {
                ["pauses", "resumes"]
            };
            let words = verbs.map(|verb| format!("the testbed {verb} {}", run.nodes[node]));
            let to = outage.end.map(|at| at.time);
            add(outage.start.time, to, &[node], words);
        }
    }

    for partition in &run.partitions {
        let mut drops = messages().filter_map(|message| Some(message.dropped?.0.time));
        if drops.any(|at| partition.start <= at && partition.end.is_none_or(|end| at <= end)) {
            let words = ["a partition begins", "the partition heals"].map(String::from);
            add(partition.start, partition.end, &[], words);
        }
    }

    // If they don't all fit, prefer the faults within the period.
    rows.sort_by_key(|row| (row.at < start, row.at));
    rows
}
