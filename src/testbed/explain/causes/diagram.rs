//! Draws the rows of an explanation: a time, a space-time diagram and a sentence. Each node's
//! column in the diagram is its *lane*.

use std::fmt::Write;

use hubcast::time::Instant;

use super::LaneMark;
use crate::support::terminal::{self, Style, paint, wrap};
use crate::world::network::Timing;

/// The width of a lane, in columns.
pub const LANE: usize = 5;

/// How many lanes fit next to the text in 80 columns.
pub const MAX_LANES: usize = 9;

/// The width of the timestamp to the left of the lanes, in columns.
pub(super) const CLOCK: usize = 11;

/// The minimum text width, in columns. Lines overflow if the terminal is too narrow.
const MIN_TEXT_WIDTH: usize = 12;

/// A lane on which nothing happens.
const IDLE: char = '|';

/// Describes one event in an explanation.
#[derive(Clone, Debug, PartialEq)]
pub struct Sentence {
    pub at: Instant,
    /// Marks on the nodes' lanes. Identical marks mean that one event happened at several nodes. If
    /// they differ, an arrow runs from the first node to the others.
    pub marks: Vec<(usize, LaneMark)>,
    /// The index of the message that the sentence describes.
    pub message: Option<usize>,
    /// In a transcript, which of that message's arrivals it describes.
    pub timing: Timing,
    /// Whether this row marks a fault in a message timeline.
    pub is_fault: bool,
    pub topic: Topic,
    pub words: String,
}

/// What a transcript's sentence says, as far as the playground needs it as data.
#[derive(Clone, Debug, PartialEq)]
pub enum Topic {
    /// A story's `say`.
    Caption,
    /// A client's request with this value, or else a read.
    Request(RequestStage, Option<i64>),
    /// The sending or arrival of a message. `note` can be appended to another wording of that.
    Message {
        note: String,
    },
    /// The same for a star's delta, whose row may name the lives of restarted nodes.
    Delta {
        note: String,
        names: Names,
    },
    /// A star's restart, which begins the life of this name.
    Restart(String),
    /// A node's decision to send its next message to `peer`, with the `note` for that message.
    Decision {
        peer: usize,
        note: String,
    },
    /// The closing summary, and whether the nodes would have gone on sending.
    Summary {
        is_active: bool,
    },
    Other,
}

/// What a row calls the two ends of a delta, such as "n0" and "n1b".
#[derive(Clone, Debug, PartialEq)]
pub struct Names {
    pub sender: String,
    pub receiver: String,
    /// The life that the ack is for, if a later one has replaced it.
    pub ack_for: Option<String>,
}

/// How far a client's request has got.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum RequestStage {
    Sent,
    /// Its node, which was down, has restarted and receives it.
    Dequeued,
    Replied,
}

impl Sentence {
    /// An event that puts `mark` on the lanes of `nodes`.
    pub fn at_nodes(at: Instant, nodes: &[usize], mark: LaneMark, words: String) -> Sentence {
        Sentence {
            at,
            marks: nodes.iter().map(|node| (*node, mark)).collect(),
            message: None,
            timing: Timing::OnTime,
            is_fault: false,
            topic: Topic::Other,
            words,
        }
    }

    /// A fault at these nodes, set apart from the messages of a timeline.
    pub(super) fn fault(at: Instant, nodes: &[usize], words: &str) -> Sentence {
        Sentence {
            is_fault: true,
            ..Sentence::at_nodes(at, nodes, LaneMark::Fault, format!("-- {words}"))
        }
    }

    /// Attaches a message, drawn as an arrow from its sender `src`.
    pub(super) fn with_message(mut self, src: usize, message: usize) -> Sentence {
        self.marks.insert(0, (src, LaneMark::Sender));
        self.message = Some(message);
        self
    }

    /// Whether the event concerns no node in particular, or happens at one of these `nodes`. An
    /// arrival does not happen at its sender.
    pub(super) fn is_general_or_at(&self, nodes: &[usize]) -> bool {
        let is_at_nodes =
            |(node, mark): &(usize, LaneMark)| *mark != LaneMark::Sender && nodes.contains(node);
        self.marks.is_empty() || self.marks.iter().any(is_at_nodes)
    }

    /// The node that the sentence is about.
    pub fn node(&self) -> Option<usize> {
        self.marks.last().map(|(node, _)| *node)
    }

    /// The mark on that node's lane.
    pub fn mark(&self) -> Option<LaneMark> {
        self.marks.last().map(|(_, mark)| *mark)
    }

    /// Whether this row shows a message arriving or being dropped at its destination.
    pub fn is_arrival(&self) -> bool {
        has_arrow(&self.marks)
    }
}

/// The diagram's heading, which names each lane. Names too wide for a lane get their own lines
/// above it.
pub fn head<'a>(names: impl IntoIterator<Item = &'a str>, words: &str) -> String {
    let (mut above, mut last) = (String::new(), String::new());
    for (lane, name) in names.into_iter().enumerate() {
        let fits = name.chars().count() < LANE;
        if !fits {
            let _ = writeln!(above, "{}{name}", " ".repeat(CLOCK + lane * LANE));
        }
        let _ = write!(last, "{:<LANE$}", if fits { name } else { "|" });
    }
    let margin = format!("   clock   {last}");
    above + &draw_row(&margin, last.chars().count() / LANE, words, Style::Plain)
}

/// Draws a sentence, wrapped to the terminal's width. `marks` are indexed by lane, not by node.
pub fn draw(
    lanes: usize,
    marks: &[(usize, LaneMark)],
    sentence: &Sentence,
    style: Style,
) -> String {
    let clock = format!("{:>7.3} s  ", sentence.at.as_secs_f64());
    let margin = clock + &draw_marks(lanes, marks);
    draw_row(&margin, lanes, &sentence.words, style)
}

/// Puts `words` to the right of `margin`, and extends the lanes down past any wrapped lines.
fn draw_row(margin: &str, lanes: usize, words: &str, style: Style) -> String {
    let continued = " ".repeat(CLOCK) + &draw_marks(lanes, &[]);
    let room = terminal::width()
        .saturating_sub(margin.chars().count() + 1)
        .max(MIN_TEXT_WIDTH);
    // A word that is too long, such as a JSON body, would otherwise wrap into the lanes.
    let words: Vec<Vec<char>> = terminal::flatten(words)
        .split(' ')
        .map(|word| word.chars().collect())
        .collect();
    let pieces: Vec<String> = words
        .iter()
        .flat_map(|word| word.chunks(room).chain(word.is_empty().then_some(&[][..])))
        .map(String::from_iter)
        .collect();
    let margins = std::iter::once(margin).chain(std::iter::repeat(&*continued));
    let rows = margins.zip(wrap(&pieces.join(" "), room));
    rows.map(|(margin, words)| paint(style, format!("{margin} {words}").trim_end()) + "\n")
        .collect()
}

/// Whether an arrow runs from the first mark to the others.
fn has_arrow(marks: &[(usize, LaneMark)]) -> bool {
    let [(_, first), others @ ..] = marks else {
        return false;
    };
    others.iter().any(|(_, mark)| mark != first)
}

/// Draws one row of the lanes with these (lane, mark) pairs. A message from lane 1 to lanes 0 and 3
/// looks like `*<---|----+--->*`.
fn draw_marks(lanes: usize, marks: &[(usize, LaneMark)]) -> String {
    let mut cells: Vec<char> = format!("{IDLE:LANE$}").repeat(lanes).chars().collect();
    let is_message = has_arrow(marks);
    if is_message {
        draw_arrows(&mut cells, marks);
    }

    for &(lane, mark) in marks {
        let is_unreached = is_message && stops_short(mark);
        cells[lane * LANE] = if is_unreached { IDLE } else { mark.symbol() };
    }
    cells.into_iter().collect()
}

/// Whether an arrow with this mark ends before its receiver's lane.
fn stops_short(mark: LaneMark) -> bool {
    matches!(mark, LaneMark::Dropped | LaneMark::Queued)
}

/// Draws an arrow from the lane of the first mark to each of the others.
fn draw_arrows(cells: &mut [char], marks: &[(usize, LaneMark)]) {
    let [(sender, _), receivers @ ..] = marks else {
        return;
    };

    // One line spans all the marked lanes, with a `+` where it crosses a lane.
    let columns = || marks.iter().map(|(lane, _)| lane * LANE);
    let left = columns().min().unwrap_or_default();
    let right = columns().max().unwrap_or_default();
    for (column, cell) in cells.iter_mut().enumerate() {
        if left < column && column < right {
            *cell = if column % LANE == 0 { '+' } else { '-' };
        }
    }

    for (receiver, mark) in receivers {
        let (column, head) = if sender < receiver {
            (receiver * LANE - 1, '>')
        } else {
            (receiver * LANE + 1, '<')
        };
        cells[column] = if stops_short(*mark) {
            mark.symbol()
        } else {
            head
        };
    }
}

#[cfg(test)]
mod tests {
    use super::LaneMark::{Client, Dropped, Fault, Queued, Received, Sender, Sent};
    use super::*;

    #[test]
    fn long_names_go_above_their_lanes() {
        let expected =
            "           alpha\n                     gamma\n   clock   |    b    |     value 1\n";
        assert_eq!(head(["alpha", "b", "gamma"], "value 1"), expected);
    }

    #[test]
    fn long_words_and_titles_do_not_wrap_into_the_lanes() {
        let words = format!("n0 sends {} to n1", "%".repeat(200));
        for lanes in 1..=9 {
            let sentence = Sentence::at_nodes(Instant::ZERO, &[0], Sent, words.clone());
            let row = draw(lanes, &sentence.marks, &sentence, Style::Plain);
            let text = head(vec!["n0"; lanes], &words) + &row;
            assert_eq!(text.matches('%').count(), 400);
            for line in text.lines() {
                assert!(line.len() <= 80, "expected at most 80 columns: {line}");
                assert!(
                    !line[..CLOCK + LANE * lanes].contains('%'),
                    "the text should stay out of the {lanes} lanes: {line}"
                );
            }
        }
    }

    #[test]
    fn a_line_break_in_a_nodes_text_does_not_break_the_row() {
        let draw = |words| draw_row("", 1, words, Style::Plain);
        assert_eq!(draw("sends a\nb\tc"), draw("sends a b c"));
    }

    #[test]
    fn arrows_run_from_the_sender_to_each_receiver() {
        let marks = [(1, Sender), (0, Received), (3, Received)];
        assert_eq!(draw_marks(4, &marks), "*<---|----+--->*    ");
        assert_eq!(
            draw_marks(4, &[(3, Sender), (1, Dropped)]),
            "|    |x---+----|    "
        );
        assert_eq!(draw_marks(2, &[(1, Sender), (0, Queued)]), "|~---|    ");
        assert_eq!(draw_marks(2, &[(1, Client)]), "|    @    ");
        assert_eq!(draw_marks(2, &[(1, Dropped)]), "|    x    ");
        assert_eq!(draw_marks(3, &[(0, Fault), (2, Fault)]), "#    |    #    ");
    }
}
