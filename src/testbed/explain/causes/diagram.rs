//! Draws the rows of an explanation: a time, a space-time diagram and a sentence.

use std::fmt::Write;

use hubcast::time::Instant;

use crate::support::terminal::{self, Style, paint, wrap};

/// The width of a lane, in columns.
pub const LANE: usize = 5;

/// The width of the timestamp to the left of the lanes, in columns.
const CLOCK: usize = 11;

/// The minimum text width, in columns. Lines overflow if the terminal is too narrow.
const MIN_TEXT_WIDTH: usize = 12;

/// Describes one event in an explanation.
#[derive(Clone, Debug, PartialEq)]
pub struct Sentence {
    pub at: Instant,
    /// Marks on the nodes' lanes. Identical marks mean that one event happened at several nodes. If
    /// they differ, an arrow runs from the first node to the others.
    pub marks: Vec<(usize, char)>,
    /// The index of the message that the sentence describes.
    pub message: Option<usize>,
    /// Whether this row marks a fault in a message timeline.
    pub is_fault: bool,
    pub words: String,
}

impl Sentence {
    /// An event that puts `mark` on the lanes of `nodes`.
    pub fn at_nodes(at: Instant, nodes: &[usize], mark: char, words: String) -> Sentence {
        Sentence {
            at,
            marks: nodes.iter().map(|node| (*node, mark)).collect(),
            message: None,
            is_fault: false,
            words,
        }
    }

    /// A fault at these nodes, set apart from the messages of a timeline.
    pub(super) fn fault(at: Instant, nodes: &[usize], words: &str) -> Sentence {
        Sentence {
            is_fault: true,
            ..Sentence::at_nodes(at, nodes, '#', format!("-- {words}"))
        }
    }

    /// Attaches a message, drawn as an arrow from its sender `src`.
    pub(super) fn with_message(mut self, src: usize, message: usize) -> Sentence {
        self.marks.insert(0, (src, '|'));
        self.message = Some(message);
        self
    }

    /// The node that the sentence is about.
    pub fn node(&self) -> Option<usize> {
        self.marks.last().map(|(node, _)| *node)
    }

    /// The mark on that node's lane, or a blank.
    pub fn mark(&self) -> char {
        self.marks.last().map_or(' ', |(_, mark)| *mark)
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
pub fn draw(lanes: usize, marks: &[(usize, char)], sentence: &Sentence, style: Style) -> String {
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
    let words: Vec<Vec<char>> = terminal::strip_controls(words)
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
fn has_arrow(marks: &[(usize, char)]) -> bool {
    marks.iter().any(|(_, mark)| *mark != marks[0].1)
}

fn draw_marks(lanes: usize, marks: &[(usize, char)]) -> String {
    let mut cells: Vec<char> = format!("{:LANE$}", "|").repeat(lanes).chars().collect();
    if let [(from, _), receivers @ ..] = marks
        && has_arrow(marks)
    {
        let columns = || marks.iter().map(|(lane, _)| lane * LANE);
        let (left, right) = (columns().min(), columns().max());
        let between = left.unwrap_or_default() + 1..right.unwrap_or_default();
        for (at, cell) in cells.iter_mut().enumerate() {
            if between.contains(&at) {
                *cell = if at % LANE == 0 { '+' } else { '-' };
            }
        }
        for (to, head) in receivers {
            let (before, arrow) = if from < to {
                (to * LANE - 1, '>')
            } else {
                (to * LANE + 1, '<')
            };
            cells[before] = if *head == 'x' { 'x' } else { arrow };
        }
    }
    for (lane, mark) in marks {
        // The arrow already includes the `x`. A `~` is a queued message, which has not affected the
        // node yet.
        let is_drawn = !['x', '~'].contains(mark) || !has_arrow(marks);
        cells[lane * LANE] = if is_drawn { *mark } else { '|' };
    }
    cells.into_iter().collect()
}

#[cfg(test)]
mod tests {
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
            let sentence = Sentence::at_nodes(Instant::ZERO, &[0], 'o', words.clone());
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
    fn arrows_run_from_the_sender_to_each_receiver() {
        let marks = [(1, '|'), (0, '*'), (3, '*')];
        assert_eq!(draw_marks(4, &marks), "*<---|----+--->*    ");
        assert_eq!(draw_marks(4, &[(3, '|'), (1, 'x')]), "|    |x---+----|    ");
        assert_eq!(draw_marks(2, &[(1, '|'), (0, '~')]), "|<---|    ");
        assert_eq!(draw_marks(2, &[(1, '@')]), "|    @    ");
        assert_eq!(draw_marks(2, &[(1, 'x')]), "|    x    ");
        assert_eq!(draw_marks(3, &[(0, '#'), (2, '#')]), "#    |    #    ");
    }
}
