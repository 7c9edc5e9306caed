//! An explanation as text, with the nodes' own log lines.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hubcast::message::clip;
use hubcast::time::Instant;

use super::Explanation;
use super::diagram::{self, Sentence, Tone};
use crate::recording::event::Trigger;
use crate::recording::reader::{LogLine, Operation, Recorded, Unread};
use crate::workloads::plural;
use crate::workloads::words::{duration, list, seconds};

/// The maximum number of lanes in a diagram.
const MAX_LANES: usize = 9;

/// The maximum number of a node's log lines with the item. If there are more, the item is a common
/// word, and only the lines at the time of an event are told.
const MAX_LOG_LINES: usize = 6;

/// The maximum length of a log line in an explanation. Unit: characters.
const MAX_LOG_LINE: usize = 110;

/// How long after an event a node's log lines belong to it.
const MOMENT: Duration = Duration::from_millis(60);

impl Operation<'_> {
    /// Describes its request and its answer with these words.
    pub(super) fn describe(&self, [request, answer]: [String; 2]) -> Vec<Sentence> {
        let mark = (self.node.unwrap_or_default(), '@');
        let request = Sentence::at_node(self.begun.time, mark, request);
        let answer = (self.ended).map(|at| Sentence::at_node(at.time, mark, answer));
        [request].into_iter().chain(answer).collect()
    }
}

impl Explanation {
    /// The explanation of an item without a word of its own. `conclusion` is the mistake, if there is one, and the
    /// last sentence.
    pub(super) fn new(
        [item, title]: [&str; 2],
        sentences: Vec<Sentence>,
        nodes: Vec<usize>,
        (mistake, conclusion): (Option<&'static str>, String),
    ) -> Explanation {
        Explanation {
            item: item.into(),
            title: title.into(),
            word: None,
            sentences,
            nodes,
            conclusion,
            mistake,
        }
    }

    /// The text of the explanation: a space-time diagram with the sentences, and the conclusion.
    pub fn text(&self, run: &Recorded<'_>) -> String {
        let lanes = self.choose_lanes(run.nodes.len());
        let lane = |node: usize| lanes.iter().position(|other| *other == node);
        let names = lanes.iter().map(|node| run.nodes[*node].as_str());
        let mut text = diagram::head(names, &self.title);
        let mut hidden = 0;
        for sentence in &self.sentences {
            let marks = sentence.marks.iter();
            let marks = marks.filter_map(|(node, mark)| Some((lane(*node)?, *mark)));
            let marks: Vec<(usize, char)> = marks.collect();
            let is_subject = |(_, mark): &(usize, char)| *mark != '|';
            if !sentence.marks.is_empty() && !marks.iter().any(is_subject) {
                hidden += 1;
                continue;
            }
            let tone = match sentence.mark() {
                'x' => Tone::Loss,
                '#' => Tone::Bold,
                _ => Tone::Plain,
            };
            let drawn = Sentence {
                marks,
                ..sentence.clone()
            };
            text += &diagram::draw(lanes.len(), &drawn, tone);
        }
        if hidden > 0 {
            let hidden = plural(hidden, "more event");
            text += &format!("{:>11}({hidden} at the other nodes)\n", "");
        }
        text + &diagram::fill(&format!("{}: {}", self.title, self.conclusion))
    }

    /// The nodes with a lane: all, or if there are too many, first those that matter.
    fn choose_lanes(&self, nodes: usize) -> Vec<usize> {
        let marks = self.sentences.iter().flat_map(|sentence| &sentence.marks);
        let marked = marks.map(|(node, _)| *node);
        let mut lanes = BTreeSet::new();
        for node in self.nodes.iter().copied().chain(marked).chain(0..nodes) {
            if lanes.len() < MAX_LANES {
                lanes.insert(node);
            }
        }
        lanes.into_iter().collect()
    }

    /// Adds what happened to the nodes meanwhile: when they were killed, paused, and started again.
    pub(super) fn add_outages(&mut self, run: &Recorded<'_>) {
        let times = self.sentences.iter().map(|sentence| sentence.at);
        let Some((first, last)) = times.clone().min().zip(times.max()) else {
            return;
        };
        // The nodes with the same event at the same time share a sentence.
        let mut events: BTreeMap<(Instant, &str), Vec<usize>> = BTreeMap::new();
        for (node, outages) in run.outages.iter().enumerate() {
            for outage in outages {
                let [begin, end] = match outage.is_kill {
                    true => ["killed", "started again"],
                    false => ["paused", "resumed"],
                };
                let start = (outage.start.time, begin);
                let end = outage.end.map(|at| (at.time, end));
                for event in [Some(start), end].into_iter().flatten() {
                    events.entry(event).or_default().push(node);
                }
            }
        }
        for ((at, what), nodes) in events {
            if first <= at && at <= last {
                let are = if nodes.len() == 1 { "is" } else { "are" };
                let names = list(nodes.iter().map(|node| &run.nodes[*node]));
                let words = format!("{names} {are} {what}");
                (self.sentences).push(Sentence::at_nodes(at, &nodes, '#', words));
            }
        }
    }

    /// Adds the nodes' own log lines about the item, and puts all sentences in the order of time.
    pub(super) fn add_log_lines(&mut self, run: &Recorded<'_>) {
        let marks = self.sentences.iter().flat_map(|sentence| &sentence.marks);
        let nodes: BTreeSet<usize> = marks.map(|(node, _)| *node).collect();
        let mut lines = Vec::new();
        for node in nodes {
            let mut log: Vec<&LogLine> = run.read_log(node).iter().collect();
            if let Some(word) = &self.word {
                log.retain(|line| has_word(&line.text, word));
            }
            if log.len() > MAX_LOG_LINES || self.word.is_none() {
                log.retain(|line| self.has_event(node, line.at));
            }
            lines.extend(
                log.into_iter()
                    .map(|line| run.describe_log_line(node, line)),
            );
        }
        self.sentences.append(&mut lines);
        self.sentences.sort_by_key(|sentence| sentence.at);
    }

    /// Whether something happened at the node at this time or shortly before.
    fn has_event(&self, node: usize, at: Instant) -> bool {
        let is_now = |sentence: &&Sentence| sentence.at <= at && at - sentence.at <= MOMENT;
        let mut sentences = self.sentences.iter().filter(is_now);
        sentences.any(|sentence| sentence.marks.iter().any(|(other, _)| *other == node))
    }
}

impl Recorded<'_> {
    /// What the testbed and its machine did to the run, one paragraph each; empty if nothing.
    pub fn describe_interference(&self) -> String {
        let mut notes: Vec<String> = self
            .unread
            .iter()
            .map(|unread| self.describe_unread(unread))
            .collect();
        if let Some(longest) = self.stalls.iter().max_by_key(|stall| stall.time) {
            notes.push(format!(
                "The machine was overloaded: {}, the longest for {} ({}, until {}).",
                plural(self.stalls.len(), "stall"),
                duration(longest.time),
                longest
                    .node
                    .and_then(|node| self.nodes.get(node))
                    .map_or("the testbed", String::as_str),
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
        notes.iter().map(|note| diagram::fill(note)).collect()
    }

    fn describe_unread(&self, unread: &Unread) -> String {
        let trigger = match &unread.trigger {
            Trigger::LateReply { id } => {
                let reply = self.messages.iter().find(|message| message.id == *id);
                let body = reply.map_or(String::new(), |reply| {
                    format!(": {}", clip(&reply.body.to_string()))
                });
                format!("replied to a client that had already given up{body}")
            }
            Trigger::Malformed { problem, .. } => problem.replace('\n', "; "),
        };
        let until = unread
            .end
            .map_or(String::new(), |end| format!(" until {}", seconds(end.time)));
        format!(
            "From {}{until} the testbed ignored {}'s output, as Maelstrom would, because it {trigger}",
            seconds(unread.start.time),
            self.nodes[unread.node]
        )
    }

    fn describe_log_line(&self, node: usize, line: &LogLine) -> Sentence {
        let text: String = line.text.chars().take(MAX_LOG_LINE).collect();
        let words = format!("{}'s log: {text}", self.nodes[node]);
        Sentence::at_node(line.at, (node, '!'), words)
    }

    /// Says how many lines of the nodes' logs are in none of these explanations, and which files have them.
    /// `None` if each line is in an explanation.
    pub fn describe_hidden_lines(&self, explanations: &[Explanation]) -> Option<String> {
        let sentences = explanations
            .iter()
            .flat_map(|explanation| &explanation.sentences);
        let shown: BTreeSet<(Instant, &str)> = sentences
            .map(|sentence| (sentence.at, sentence.words.as_str()))
            .collect();
        let (mut count, mut files) = (0, Vec::new());
        for (node, name) in self.nodes.iter().enumerate() {
            let lines = self.read_log(node).iter();
            let lines = lines.filter(|line| !line.text.trim().is_empty());
            let hidden = lines.filter(|line| {
                let words = self.describe_log_line(node, line).words;
                !shown.contains(&(line.at, words.as_str()))
            });
            let hidden = hidden.count();
            count += hidden;
            files.extend((hidden > 0).then(|| format!("{name}.log")));
        }
        let (folder, lines) = (self.folder.join("node-logs"), plural(count, "line"));
        (count > 0).then(|| {
            format!(
                "Not shown: {lines} of stderr, in {} ({})",
                folder.display(),
                list(&files)
            )
        })
    }
}

/// Whether a text has this word, and not only as a part of a longer word or number.
fn has_word(text: &str, word: &str) -> bool {
    let is_part = |c: char| c.is_alphanumeric() || c == '_' || c == '.';
    text.match_indices(word).any(|(at, _)| {
        let (before, after) = (&text[..at], &text[at + word.len()..]);
        let is_longer = after.starts_with(|c: char| is_part(c) && c != '.');
        !before.ends_with(is_part) && !is_longer
    })
}
