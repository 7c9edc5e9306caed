//! Renders an explanation as text, along with the nodes' log lines.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use hubcast::time::Instant;

use super::availability::ITEM as ERRORS;
use super::diagram::{self, MAX_LANES, Sentence};
use super::timeline::{Exchanges, Focus, MAX_MESSAGES, Timeline};
use super::unanswered::Reason;
use super::{Explanation, LaneMark};
use crate::nodes::diagnosis::{is_fatal, select_evidence};
use crate::recording::reader::{Completion, LogLine, Operation, Party, Recorded};
use crate::support::terminal::{self, Style};
use crate::support::words::{abridge, duration, list, plural, seconds, shorten_to};

/// The maximum number of log lines per node. If more mention the item, the word is too common, so
/// only the first few near the item's events are shown.
const MAX_LOG_LINES: usize = 6;

/// The maximum length of a quoted log line, in characters.
const MAX_LOG_LINE: usize = 110;

/// How long after an event a log line still counts as related.
const LOG_WINDOW: Duration = Duration::from_millis(60);

/// How long after an event to keep looking for a logged error.
const ERROR_WINDOW: Duration = Duration::from_millis(500);

impl Explanation {
    /// Builds an explanation from a timeline. The caller fills in the item and conclusion.
    pub(super) fn around(exchanges: &Exchanges<'_>, focus: &Focus<'_>) -> Explanation {
        let timeline = Timeline::around(exchanges, focus);
        Explanation {
            sentences: timeline.rows,
            is_timeline: true,
            nodes: focus.nodes().collect(),
            facts: timeline.facts,
            specific_facts: timeline.specific_facts,
            ..Explanation::default()
        }
    }

    /// Renders a space-time diagram with the sentences, followed by the conclusion and the facts:
    ///
    /// ```text
    ///    clock   n0   n1   n2    value 6
    ///   0.300 s  @    |    |     c0 sends it to n0; acknowledged immediately
    ///   0.320 s  |--->*    |     n1 receives it from n0
    /// ```
    pub fn text(&self, run: &Recorded<'_>) -> String {
        let lanes = self.choose_lanes(run.nodes.len());
        let names = lanes.iter().map(|node| run.nodes[*node].as_str());
        let mut text = diagram::head(names, &self.title);

        // In a large cluster, not all nodes have a lane. Several events elsewhere are only counted.
        let has_lane = |row: &Sentence| row.is_general_or_at(&lanes);
        let hidden = self.sentences.iter().filter(|row| !has_lane(row)).count();
        let rows = self.sentences.iter();
        let shown = rows.filter(|row| hidden == 1 || has_lane(row));
        text.extend(shown.map(|row| draw_on_lanes(row, &lanes)));
        if hidden > 1 {
            let indent = " ".repeat(diagram::CLOCK);
            text += &format!("{indent}({hidden} more events at the other nodes)\n");
        }

        if self.conclusion.starts_with(&format!("{} ", self.title)) {
            text += &terminal::fill(&self.conclusion);
        } else {
            text += &terminal::fill(&format!("{}: {}", self.title, self.conclusion));
        }
        text.extend(self.facts.iter().map(|fact| terminal::fill(fact)));
        text
    }

    /// The conclusion and the facts, as one paragraph.
    pub fn paragraph(&self) -> String {
        let facts = self.facts.iter();
        facts.fold(self.conclusion.clone(), |text, fact| text + " " + fact)
    }

    /// The events as a short timeline. If there are too many, only the key nodes' events are kept.
    pub fn timeline(&self) -> Timeline {
        let (mut rows, mut facts) = (self.sentences.clone(), self.facts.clone());
        rows.sort_by_key(|row| row.at);

        // Rows from a timeline have already been filtered, and name what they are about.
        let follows_value = self.word.is_some() && !self.is_timeline;
        if follows_value && rows.iter().filter(|row| !row.is_fault).count() > MAX_MESSAGES {
            let all = rows.clone();

            // Log lines go first, and then deliveries, since a drop or a fault may be the cause.
            remove_excess(&mut rows, LaneMark::Event);
            let without_logs = rows.clone();
            if rows.len() > MAX_MESSAGES {
                rows.retain(|row| row.is_general_or_at(&self.nodes));
            }
            remove_excess(&mut rows, LaneMark::Received);

            // A single event takes no more room than its count.
            if without_logs.len() == rows.len() + 1 {
                rows = without_logs;
            }
            match all.len() - rows.len() {
                0 => {}
                1 if rows.len() <= MAX_MESSAGES => rows = all,
                hidden => facts.push(format!("Not shown: {}.", plural(hidden, "other event"))),
            }

            // A gap among the rest gets a mark, or a node might restart without having been killed.
            if rows.len() > MAX_MESSAGES + 1 {
                let gap = MAX_MESSAGES / 2..rows.len() + 1 - MAX_MESSAGES / 2;
                let words = format!("({} left out here)", plural(gap.len(), "event"));
                let mark = Sentence::fault(rows[gap.start].at, &[], &words);
                rows.splice(gap, [mark]);
            }
        }

        // The sentences about a value call it "it", and a timeline has no heading that names it.
        let is_request = |row: &&mut Sentence| row.mark() == Some(LaneMark::Client);
        if follows_value && let Some(first) = rows.iter_mut().find(is_request) {
            first.words = format!("{}: {}", self.title, first.words);
        }
        Timeline {
            rows,
            facts,
            specific_facts: self.specific_facts,
        }
    }

    /// The nodes marked in the sentences.
    fn marked_nodes(&self) -> impl Iterator<Item = usize> {
        self.sentences
            .iter()
            .flat_map(|sentence| &sentence.marks)
            .map(|(node, _)| *node)
    }

    /// The nodes that receive a value after a fault of their own, as when they recover from a kill.
    /// Those with the fewest companions come first, since no other lane would show their row.
    fn find_recovering_nodes(&self) -> impl Iterator<Item = usize> {
        let (mut hit, mut recovering) = (BTreeSet::new(), Vec::new());
        for row in self.sentences.iter().filter(|_| !self.is_timeline) {
            for &(node, mark) in &row.marks {
                if mark == LaneMark::Fault {
                    hit.insert(node);
                } else if mark == LaneMark::Received && hit.remove(&node) {
                    recovering.push((row.marks.len(), node));
                }
            }
        }

        recovering.sort_unstable();
        recovering.into_iter().map(|(_, node)| node)
    }

    /// The nodes that get a lane. If not all fit, the key nodes take priority, and then those that
    /// recover.
    fn choose_lanes(&self, nodes: usize) -> Vec<usize> {
        let mut lanes = BTreeSet::new();
        let important = self.nodes.iter().copied();
        let important = important.chain(self.find_recovering_nodes());
        for node in important.chain(self.marked_nodes()).chain(0..nodes) {
            if lanes.len() < MAX_LANES {
                lanes.insert(node);
            }
        }
        lanes.into_iter().collect()
    }

    /// Adds the missing sentences for the outages that overlap the explanation's events, unless it
    /// has a timeline's rows for its faults.
    pub fn add_outages(&mut self, run: &Recorded<'_>) {
        if self.sentences.iter().any(|row| row.is_fault) {
            return;
        }

        let is_event = |row: &&Sentence| row.mark() != Some(LaneMark::Fault);
        let times = self.sentences.iter().filter(is_event).map(|row| row.at);
        let Some((first, last)) = times.clone().min().zip(times.max()) else {
            return;
        };

        // Nodes with the same event at the same time share a sentence: "n0 and n1 are killed".
        let mut events: BTreeMap<(Instant, &str), Vec<usize>> = BTreeMap::new();
        for (node, outages) in run.outages.iter().enumerate() {
            for outage in outages {
                let (stopped, started) = if outage.is_kill {
                    ("killed", "restarted")
                } else {
                    ("paused", "resumed")
                };
                let (start, end) = (outage.start.time, outage.end.map(|end| end.time));
                if start <= last && end.is_none_or(|end| first <= end) {
                    events.entry((start, stopped)).or_default().push(node);
                }
                if let Some(end) = end.filter(|end| (first..=last).contains(end)) {
                    events.entry((end, started)).or_default().push(node);
                }
            }
        }

        for ((at, verb), nodes) in events {
            let words = format!("{} {verb}", run.subject(&nodes, ["is", "are"]));
            let sentence = Sentence::at_nodes(at, &nodes, LaneMark::Fault, words);
            if !self.sentences.contains(&sentence) {
                self.sentences.push(sentence);
            }
        }
    }

    /// Adds the nodes' log lines about the item, and sorts all sentences by time.
    pub(super) fn add_log_lines(&mut self, run: &Recorded<'_>) {
        // Before a client has sent the item, a line can have its word only by coincidence.
        let is_request = |row: &&Sentence| row.mark() == Some(LaneMark::Client);
        let requests = self.sentences.iter().filter(is_request);
        let start = requests.map(|row| row.at).min().unwrap_or_default();

        let nodes: BTreeSet<usize> = self.marked_nodes().collect();
        let mut lines = Vec::new();
        for node in nodes {
            let mut log = select_evidence(run.read_log(node), |line| &line.text);
            if let Some(word) = &self.word {
                log.retain(|line| line.at >= start && has_word(&line.text, word));
            }
            if log.len() > MAX_LOG_LINES || self.word.is_none() {
                log.retain(|line| self.has_event(node, line.at));
                log.truncate(MAX_LOG_LINES);
            }
            lines.extend(log.iter().map(|line| run.describe_log_line(node, line)));
        }
        self.sentences.append(&mut lines);
        self.sentences.sort_by_key(|sentence| sentence.at);
    }

    /// Whether something happened at the node at this time or shortly before.
    fn has_event(&self, node: usize, at: Instant) -> bool {
        let is_recent = |sentence: &&Sentence| sentence.at <= at && at - sentence.at <= LOG_WINDOW;
        self.sentences
            .iter()
            .filter(is_recent)
            .any(|sentence| sentence.marks.iter().any(|(other, _)| *other == node))
    }
}

impl Recorded<'_> {
    /// Says "n0 is down" or "n0 is paused" if `party` is a node that stopped and never came back.
    pub(super) fn describe_final_outage(&self, party: Party) -> Option<String> {
        let Party::Node(node) = party else {
            return None;
        };
        let outage = self.outages[node].last().filter(|it| it.end.is_none())?;
        let state = if outage.is_kill { "down" } else { "paused" };
        Some(format!("{} is {state}", self.nodes[node]))
    }

    /// Describes the first fatal error that a node logged during or just after this period, if any.
    pub(super) fn describe_error(&self, node: usize, period: RangeInclusive<Instant>) -> String {
        let (from, to) = period.into_inner();
        let is_near = |line: &&LogLine| from <= line.at && line.at <= to + ERROR_WINDOW;
        let log = self.read_log(node).iter().filter(is_near);
        // A line that ends in a colon only introduces the error.
        let errors = log.filter(|line| is_fatal(&line.text));
        let Some(line) = errors.min_by_key(|line| line.text.ends_with(':')) else {
            return String::new();
        };

        let (name, at) = (&self.nodes[node], seconds(line.at));
        format!(" At {at}, {name} {}", quote_error(&line.text))
    }

    /// Whether stalls can have any bearing on what is explained.
    fn may_stalls_matter(&self, explanation: &Explanation) -> bool {
        let was_held_up = |operation: &Operation<'_>| {
            operation.outcome != Completion::Ok
                && matches!(self.find_interference(operation), Some(Reason::Stall))
        };
        match explanation.item.as_str() {
            ERRORS => self.operations.iter().any(was_held_up),
            _ => explanation.kind.may_be_slowness(),
        }
    }

    /// Writes the notes that precede `explanation`, one paragraph each, on what may have affected
    /// the run apart from the nodes: the testbed ignoring a node's output, an overloaded machine,
    /// clients that the testbed replaced as if they had crashed, and an incomplete recording.
    pub fn describe_interference(&self, explanation: &Explanation) -> String {
        let describe = |unread| self.describe_unread(unread);
        let mut notes: Vec<String> = self.unread.iter().map(describe).collect();

        // Stalls are only mentioned if slowness could have caused what is being explained.
        if let Some(longest) = self.stalls.iter().max_by_key(|stall| stall.time)
            && self.may_stalls_matter(explanation)
        {
            let node = longest.node.and_then(|node| self.nodes.get(node));
            notes.push(format!(
                "The machine was overloaded: {}, the longest for {} ({}, until {}).",
                plural(self.stalls.len(), "stall"),
                duration(longest.time),
                node.map_or("the testbed", String::as_str),
                seconds(longest.end)
            ));
        }

        if !self.replaced_clients.is_empty() {
            notes.push(format!(
                "The testbed replaced {} during the run, as Maelstrom does.",
                plural(self.replaced_clients.len(), "client")
            ));
        }
        if self.is_truncated {
            notes.push("The recording is incomplete: the end of the run is missing.".into());
        }
        notes.iter().map(|note| terminal::fill(note)).collect()
    }

    fn describe_log_line(&self, node: usize, line: &LogLine) -> Sentence {
        let text = shorten_to(&line.text, MAX_LOG_LINE);
        let words = format!("{}'s log: {text}", self.nodes[node]);
        Sentence::at_nodes(line.at, &[node], LaneMark::Event, words)
    }

    /// Says how many log lines these explanations omit, and which files hold them; `None` if none.
    pub fn describe_hidden_lines(&self, explanations: &[Explanation]) -> Option<String> {
        let shown: BTreeSet<(Instant, &str)> = explanations
            .iter()
            .flat_map(|each| &each.sentences)
            .map(|sentence| (sentence.at, sentence.words.as_str()))
            .collect();
        let (mut count, mut files) = (0, Vec::new());
        for (node, name) in self.nodes.iter().enumerate() {
            let is_hidden = |line: &&LogLine| {
                !line.text.trim().is_empty()
                    && !shown.contains(&(line.at, &*self.describe_log_line(node, line).words))
            };
            let log = select_evidence(self.read_log(node), |line| &line.text);
            let hidden = log.into_iter().filter(is_hidden).count();
            count += hidden;
            files.extend((hidden > 0).then(|| format!("{name}.log")));
        }
        let (dir, lines) = (self.directory.join("node-logs"), plural(count, "line"));
        let (dir, files) = (dir.display(), list(files));
        (count > 0).then(|| format!("Not shown: {lines} of stderr, in {dir} ({files})"))
    }
}

/// Removes the last rows with this `mark`, for as long as there are too many for a timeline.
fn remove_excess(rows: &mut Vec<Sentence>, mark: LaneMark) {
    while rows.len() > MAX_MESSAGES
        && let Some(last) = rows.iter().rposition(|row| row.mark() == Some(mark))
    {
        rows.remove(last);
    }
}

/// Draws a sentence's row in a diagram with a lane for each of the nodes in `lanes`. Its marks for
/// other nodes are left out.
fn draw_on_lanes(sentence: &Sentence, lanes: &[usize]) -> String {
    let mut marks = Vec::new();
    for &(node, mark) in &sentence.marks {
        if let Some(lane) = lanes.iter().position(|other| *other == node) {
            marks.push((lane, mark));
        }
    }

    let style = match sentence.mark() {
        Some(LaneMark::Dropped) => Style::Dropped,
        Some(LaneMark::Fault) => Style::Bold,
        _ => Style::Plain,
    };
    diagram::draw(lanes.len(), &marks, sentence, style)
}

/// The end of a sentence that quotes a fatal error. The name of a Java thread is left out.
fn quote_error(line: &str) -> String {
    let error = line
        .strip_prefix("Exception in thread \"")
        .and_then(|rest| rest.split_once("\" "))
        .map_or(line, |(_, error)| error);
    let error = abridge(error.trim().trim_end_matches(':'));

    let stop = if error.ends_with(['.', '!', '?']) {
        ""
    } else {
        "."
    };
    format!("logged: {error}{stop}")
}

/// If `conclusion` quotes `error`, leaves only who logged it and when.
pub fn omit_error(conclusion: &str, error: &str) -> String {
    conclusion.replace(&quote_error(error), "logged an error.")
}

/// Whether `word` appears on its own: not inside a longer word, a number, a date, a time of day or
/// a place in a source file.
fn has_word(text: &str, word: &str) -> bool {
    const BEFORE_LINE_NUMBER: [&str; 6] = ["\", line ", ".go:", ".java:", ".js:", ".py:", ".rs:"];

    fn continues(mut chars: impl Iterator<Item = char>) -> bool {
        match chars.next() {
            Some('.' | '/' | ':' | '-') => chars.next().is_some_and(|c| c.is_ascii_digit()),
            next => next.is_some_and(|c| c.is_alphanumeric() || c == '_'),
        }
    }

    text.match_indices(word).any(|(at, _)| {
        let (before, after) = (&text[..at], &text[at + word.len()..]);
        let is_line_number = BEFORE_LINE_NUMBER.iter().any(|it| before.ends_with(it));
        !is_line_number && !continues(before.chars().rev()) && !continues(after.chars())
    })
}

#[cfg(test)]
mod tests {
    use super::{has_word, omit_error, quote_error};

    #[test]
    fn only_the_same_error_is_omitted() {
        let quote = quote_error(r#"Exception in thread "main" java.lang.Error: 12"#);
        assert_eq!(quote, "logged: java.lang.Error: 12.");
        assert_eq!(omit_error(&quote, "java.lang.Error: 1"), quote);
        assert_eq!(
            omit_error(&quote, "java.lang.Error: 12"),
            "logged an error."
        );
    }

    #[test]
    fn dates_and_times_are_not_mistaken_for_values() {
        for line in [
            "2026/12/25 x",
            "2026-12-25",
            "09:12:00 x",
            "12:00:01",
            "0.12",
            "12.5",
            "n12",
        ] {
            assert!(!has_word(line, "12"), "12 should not match in {line:?}");
        }
        for line in [
            "2026/12/25 got 12",
            "got 12.",
            "[11,12]",
            "value:12",
            "12: stored",
        ] {
            assert!(has_word(line, "12"), "12 should match in {line:?}");
        }
    }

    #[test]
    fn line_numbers_are_not_mistaken_for_values() {
        for line in [
            r#"  File "/home/me/a.py", line 12, in <module>"#,
            "main.go:12: got 3",
            "[src/main.rs:12] got 3",
            "\tat A.f(A.java:12)",
        ] {
            assert!(!has_word(line, "12"), "12 should not match in {line:?}");
        }
        for line in ["main.go:12: got 12", "body.message:12"] {
            assert!(has_word(line, "12"), "12 should match in {line:?}");
        }
    }
}
