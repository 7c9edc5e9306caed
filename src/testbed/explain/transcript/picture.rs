//! Renders a trace as a space-time diagram in SVG.
//!
//! As in the printed text, each node has a lane, time runs down, and the sentences are on the
//! right. Each event gets a row tall enough for its sentences; idle time is skipped. The picture
//! has its own background, and supports dark mode.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use crate::explain::causes::diagram::Sentence;
use crate::explain::transcript::{Transcript, Transfer, spaced};
use crate::sim::story::{Action, Story};
use crate::support::html::escape_html;
use crate::support::terminal::wrap;
use hubcast::time::Instant;

/// The widest image that a README displays without scaling. All sizes here are in pixels.
const WIDTH: usize = 900;

/// The first lane's x position. The times and the hub's value labels go to its left.
const FIRST_LANE: usize = 150;

/// The maximum distance between two lanes.
const PITCH: usize = 56;

/// The maximum combined width of the lanes.
const LANES_WIDTH: usize = 300;

/// The line height for a 14-pixel font, and the minimum row height.
const LINE_HEIGHT: u64 = 20;

/// The height that represents one network delay. Rows grow beyond this only to fit text.
const LATENCY_HEIGHT: u64 = 56;

/// The shortest time that [`LATENCY_HEIGHT`] may stand for, since a story may have no latency.
const MIN_LATENCY_MICROS: u64 = 20_000;

/// An upper bound on the average character width, even in a wide font.
const CHAR_WIDTH: usize = 8;

/// The name, colour and dash pattern of each [kind](crate::explain::transcript::Kind) of message,
/// in variant order.
const KINDS: [(&str, &str, &str); 5] = [
    ("delta", "#0072b2", "none"),
    ("ack alone", "#008565", "6 3"),
    ("retransmission", "#9c5c00", "none"),
    ("hole report", "#806600", "2 3"),
    ("digest (sync)", "#6b4fc8", "9 3 2 3"),
];

/// The colour used for faults and dropped messages.
const FAULT_COLOUR: &str = "#bb3a06";

/// The CSS filter for dark mode. The rotation restores each colour's hue.
const DARK_FILTER: &str = "invert(.93) hue-rotate(180deg)";

struct Picture {
    out: String,
    /// Maps each timestamp to its y position.
    rows: BTreeMap<Instant, u64>,
    pitch: usize,
}

/// Renders a trace as SVG.
pub fn picture(story: &Story, transcript: &Transcript) -> String {
    let messages = &transcript.messages;
    let pitch = PITCH.min(LANES_WIDTH / (story.nodes - 1).max(1));
    let text_x = FIRST_LANE + pitch * (story.nodes - 1) + 72;
    let rows = collect_rows(transcript, (WIDTH - text_x - 8) / CHAR_WIDTH);
    let latency = (story.latency.as_micros() as u64).max(MIN_LATENCY_MICROS);

    // The story's opening comment is the title.
    let comments = story.text.lines().map_while(|line| line.strip_prefix('#'));
    let title: Vec<&str> = comments.map(str::trim).collect();
    let title = wrap(&title.join(" "), (WIDTH - 40) / 9);

    let mut picture = Picture {
        out: String::new(),
        rows: BTreeMap::new(),
        pitch,
    };
    let top = picture.draw_heading(&title, story.nodes);
    let bottom = picture.draw_rows(&rows, top, text_x, latency);
    picture.draw_lanes(story, top + 8, bottom);
    picture.draw_batch_waits(transcript);
    let labels = picture.draw_messages(messages, latency);
    picture.draw_marks(&transcript.sentences);
    for ((node, y), values) in labels {
        picture.draw_values(node, y, &values);
    }
    let height = picture.draw_legend(messages, bottom + 16);

    let label = escape_html(&title.join(" "));
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{WIDTH}\" height=\"{height}\" \
         viewBox=\"0 0 {WIDTH} {height}\" role=\"img\" aria-label=\"{label}\" \
         font-family=\"Helvetica, Arial, sans-serif\" font-size=\"14\" fill=\"#1b2026\">\n\
         <style>@media (prefers-color-scheme: dark) {{ svg {{ filter: {DARK_FILTER} }} }}</style>\n\
         <rect width=\"{WIDTH}\" height=\"{height}\" rx=\"8\" fill=\"#fff\"/>\n{}</svg>\n",
        picture.out
    )
}

/// The lines of text at each time, in microseconds. A message gets rows for its arrow, but no text.
fn collect_rows(transcript: &Transcript, columns: usize) -> BTreeMap<u64, Vec<String>> {
    let mut rows: BTreeMap<u64, Vec<String>> = BTreeMap::new();
    for message in &transcript.messages {
        let end = message.end.map(|(at, _)| at);
        for at in [Some(message.sent), end].into_iter().flatten() {
            rows.entry(at.as_micros()).or_default();
        }
    }

    let sentences = &transcript.sentences;
    for sentence in sentences.iter().filter(|each| each.message.is_none()) {
        let lines = wrap(&sentence.words, columns);
        let row = rows.entry(sentence.at.as_micros()).or_default();
        row.extend(lines);
    }
    rows
}

/// The style of a message's line.
fn stroke(colour: &str, dashes: &str) -> String {
    format!("stroke=\"{colour}\" stroke-width=\"2\" stroke-dasharray=\"{dashes}\"")
}

impl Picture {
    /// Draws the title and the nodes' names. Returns the names' y position.
    fn draw_heading(&mut self, title: &[String], nodes: usize) -> u64 {
        let y = 40 + LINE_HEIGHT * title.len() as u64;
        for (index, line) in title.iter().enumerate() {
            let style = "font-weight=\"600\" font-size=\"17\"";
            self.text(20, 30 + LINE_HEIGHT * index as u64, style, line);
        }

        for node in 0..nodes {
            let style = "text-anchor=\"middle\" font-weight=\"600\"";
            self.text(self.lane(node), y, style, &format!("n{node}"));
        }
        y
    }

    /// Places the rows below `top`, and draws their times and text. Returns the y position of
    /// their end. `latency` is in microseconds.
    fn draw_rows(
        &mut self,
        rows: &BTreeMap<u64, Vec<String>>,
        top: u64,
        text_x: usize,
        latency: u64,
    ) -> u64 {
        let mut y = top + LINE_HEIGHT + 4;
        let mut previous: Option<(u64, u64)> = None;
        for (&at, words) in rows {
            if let Some((previous_at, lines)) = previous {
                // Time is to scale up to one latency. Dots mark a much longer pause.
                let drawn = (at - previous_at).saturating_mul(LATENCY_HEIGHT) / latency;
                y += drawn.min(LATENCY_HEIGHT).max(LINE_HEIGHT * lines.max(1));
                if at - previous_at > latency * 3 / 2 {
                    self.text(40, y - 12, "fill=\"#58616b\"", "\u{22EE}");
                    y += LINE_HEIGHT / 2;
                }
            }
            previous = Some((at, words.len() as u64));
            self.rows.insert(Instant::from_micros(at), y);

            let clock = format!("{:.3} s", at as f64 / 1e6);
            self.text(12, y + 5, "fill=\"#58616b\"", &clock);
            for (index, line) in words.iter().enumerate() {
                self.text(text_x, y + 5 + LINE_HEIGHT * index as u64, "", line);
            }
        }
        y + LINE_HEIGHT * previous.map_or(1, |(_, lines)| lines.max(1))
    }

    /// Labels a lane with values, or with their number if they do not fit.
    fn draw_values(&mut self, node: usize, y: u64, values: &[i64]) {
        let mut text = spaced(values);
        if text.len() > 8 {
            text = format!("{} values", values.len());
        }

        let (x, anchor) = match node {
            0 => (self.lane(0) - 13, "end"),
            _ => (self.lane(node) + 13, "start"),
        };
        let style = format!(
            "text-anchor=\"{anchor}\" fill=\"#0072b2\" stroke=\"#fff\" stroke-width=\"4\" \
             paint-order=\"stroke\" font-weight=\"600\""
        );
        self.text(x, y + 5, &style, &text);
    }

    fn text(&mut self, x: usize, y: u64, style: &str, words: &str) {
        let (words, space) = (escape_html(words), if style.is_empty() { "" } else { " " });
        self.out += &format!("<text x=\"{x}\" y=\"{y}\"{space}{style}>{words}</text>\n");
    }

    fn line(&mut self, from: (usize, u64), to: (usize, u64), style: &str) {
        let ((x1, y1), (x2, y2)) = (from, to);
        self.out += &format!("<line x1=\"{x1}\" y1=\"{y1}\" x2=\"{x2}\" y2=\"{y2}\" {style}/>\n");
    }

    fn bar(&mut self, node: usize, rows: Range<u64>, width: usize, colour: &str) {
        let x = self.lane(node) - width / 2;
        let (y, height) = (rows.start, rows.end - rows.start);
        let size = format!("width=\"{width}\" height=\"{height}\"");
        self.out += &format!("<rect x=\"{x}\" y=\"{y}\" {size} fill=\"{colour}\"/>\n");
    }

    fn dot(&mut self, x: usize, y: u64, radius: u64, colour: &str) {
        self.out += &format!("<circle cx=\"{x}\" cy=\"{y}\" r=\"{radius}\" fill=\"{colour}\"/>\n");
    }

    fn lane(&self, node: usize) -> usize {
        FIRST_LANE + self.pitch * node
    }

    fn row(&self, at: Instant) -> u64 {
        self.rows.get(&at).copied().unwrap_or_default()
    }

    /// Draws the lanes, with bars behind them for partitions and downtime.
    fn draw_lanes(&mut self, story: &Story, top: u64, bottom: u64) {
        let mut cut = BTreeSet::new();
        for (index, (at, action)) in story.actions.iter().enumerate() {
            action.change_cuts(story.nodes, &mut cut);
            let start = self.row(*at);
            let mut later = story.actions[index + 1..].iter();
            let mut end = |is_end: &dyn Fn(&Action) -> bool| {
                let end = later.find(|(_, action)| is_end(action));
                end.map_or(bottom, |(at, _)| self.row(*at))
            };
            match action {
                action if !action.directions(story.nodes).is_empty() && !cut.is_empty() => {
                    // Stop at the next link change, which draws its own bar.
                    let end = end(&|action| !action.directions(story.nodes).is_empty());
                    (0..story.nodes)
                        .for_each(|node| self.bar(node, start..end, self.pitch, "#f8e9e3"));
                }
                Action::Kill(node) => {
                    let end = end(&|action| *action == Action::Start(*node));
                    self.bar(*node, start..end, 8, "#e0a58e");
                }
                _ => {}
            }
        }
        for node in 0..story.nodes {
            let x = self.lane(node);
            self.line((x, top), (x, bottom), "stroke=\"#aab2ba\"");
        }
    }

    /// Draws a bar for each period in which a batch waits for more items.
    fn draw_batch_waits(&mut self, transcript: &Transcript) {
        let sentences = &transcript.sentences;
        for (index, start) in sentences.iter().enumerate() {
            let (Some(node), '[') = (start.node(), start.mark()) else {
                continue;
            };
            let mut later = sentences[index..].iter().filter(|each| {
                let flushes = transcript.flushes.contains(&(node, each.at));
                each.node() == start.node() && each.at > start.at && (flushes || each.mark() == '#')
            });
            if let Some(end) = later.next() {
                self.bar(node, self.row(start.at)..self.row(end.at), 16, "#a9d0ec");
            }
        }
    }

    /// Draws the messages. Returns the delivered values by node and y position.
    fn draw_messages(
        &mut self,
        messages: &[Transfer],
        latency: u64,
    ) -> BTreeMap<(usize, u64), Vec<i64>> {
        let mut labels: BTreeMap<(usize, u64), Vec<i64>> = BTreeMap::new();
        let mut ended: Vec<(&Transfer, (Instant, bool))> = messages
            .iter()
            .filter_map(|each| Some((each, each.end?)))
            .collect();
        ended.sort_by_key(|(_, (at, _))| *at);
        for (message, (at, has_arrived)) in ended {
            let (x1, y1) = (self.lane(message.src), self.row(message.sent));
            let (x2, y2) = (self.lane(message.dest), self.row(at));
            let (_, colour, dashes) = KINDS[message.kind as usize];
            let style = stroke(colour, dashes);
            if has_arrived {
                self.line((x1, y1), (x2, y2), &style);
                self.dot(x2, y2, 4, colour);
                let values = labels.entry((message.dest, y2)).or_default();
                values.extend(&message.values);
                continue;
            }
            // Random drops happen at send time. Drops caused by a partition or a down node happen
            // on delivery.
            let (part, y2) = if at < message.sent + Duration::from_micros(latency) {
                (3, y1 + LATENCY_HEIGHT / 3)
            } else {
                (8, y1 + (y2 - y1) * 8 / 10)
            };
            let x2 = (x1 * (10 - part) + x2 * part) / 10;
            self.line((x1, y1), (x2, y2), &style);
            self.cross(x2, y2);
        }
        labels.retain(|_, values| !values.is_empty());
        labels
    }

    fn cross(&mut self, x: usize, y: u64) {
        let style = format!("stroke=\"{FAULT_COLOUR}\" stroke-width=\"2.5\"");
        self.line((x - 5, y - 5), (x + 5, y + 5), &style);
        self.line((x - 5, y + 5), (x + 5, y - 5), &style);
    }

    fn draw_marks(&mut self, sentences: &[Sentence]) {
        for sentence in sentences.iter().filter(|each| each.message.is_none()) {
            let Some(node) = sentence.node() else {
                continue;
            };
            let (x, y) = (self.lane(node), self.row(sentence.at));
            let colour = match sentence.mark() {
                '@' => "#a2478a",
                '#' => FAULT_COLOUR,
                _ => "#1b2026",
            };
            self.dot(x, y, 9, colour);
            let style = "text-anchor=\"middle\" font-weight=\"700\" fill=\"#fff\"";
            self.text(x, y + 5, style, &sentence.mark().to_string());
        }
    }

    /// Draws the legend at `y`, and returns the picture's height.
    fn draw_legend(&mut self, messages: &[Transfer], mut y: u64) -> u64 {
        let mut x = 20;
        for (index, (name, colour, dashes)) in KINDS.iter().enumerate() {
            if messages.iter().all(|each| each.kind as usize != index) {
                continue;
            }
            self.line((x, y), (x + 30, y), &stroke(colour, dashes));
            self.text(x + 38, y + 5, "", name);
            x += 54 + name.len() * CHAR_WIDTH;
        }
        let was_dropped = |message: &Transfer| matches!(message.end, Some((_, false)));
        if messages.iter().any(was_dropped) {
            self.cross(x + 8, y);
            self.text(x + 22, y + 5, "", "dropped");
        }
        y += LINE_HEIGHT + 4;
        // Same legend as in the printed trace.
        let words = "@ client request   [ batch that waits for more values   \
                     ! event or decision of a node   # step of the story";
        self.text(20, y + 5, "xml:space=\"preserve\"", words);
        y + LINE_HEIGHT
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::transcript::run_story;
    use crate::test_text::Text;
    use crate::tests::in_scratch_dir;

    #[test]
    fn escapes_story_text() {
        let text = "# A < B\n0 say <b> & </svg>";
        let story: Story = text.parse().unwrap();
        let transcript = in_scratch_dir(|dir| run_story(&story, dir)).unwrap();
        let picture = picture(&story, &transcript);
        picture.assert_contains_all(&[">A &lt; B</text>", ">&lt;b&gt; &amp; &lt;/svg&gt;</text>"]);
        assert_eq!(picture.matches("</svg>").count(), 1);
    }
}
