//! The lines of a story: the time, a space-time diagram, and a sentence.

use std::fmt::Write;

use hubcast::time::Instant;

/// The width of one lane of the diagram. Unit: columns.
pub const LANE: usize = 5;

/// The width of the time, before the first lane. Unit: columns.
const CLOCK: usize = 11;

/// The maximum width of a line. Unit: columns.
const WIDTH: usize = 100;

/// The colours of lines on a terminal: green, blue, red and bold.
const COLOURS: [(Tone, &str); 4] = [
    (Tone::Delta, "\x1b[32m"),
    (Tone::Ack, "\x1b[34m"),
    (Tone::Loss, "\x1b[31m"),
    (Tone::Bold, "\x1b[1m"),
];

/// The look of a line.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Tone {
    #[default]
    Plain,
    /// A message with items.
    Delta,
    /// A message without items.
    Ack,
    /// A message that does not arrive.
    Loss,
    /// A step of the script, or an important event.
    Bold,
}

/// A sentence of a story: the description of one event.
#[derive(Clone, Debug, PartialEq)]
pub struct Sentence {
    /// The time of the event.
    pub at: Instant,
    /// The marks on the lanes of nodes. Equal marks belong to the same event at several nodes. If they
    /// differ, an arrow leads from the first node to the others.
    pub marks: Vec<(usize, char)>,
    /// The message that is the subject of the sentence: its index among the story's messages.
    pub message: Option<usize>,
    /// The text.
    pub words: String,
}

impl Sentence {
    /// The description of an event at one node, with this mark.
    pub fn at_node(at: Instant, mark: (usize, char), words: String) -> Sentence {
        Sentence::at_nodes(at, &[mark.0], mark.1, words)
    }

    /// The description of an event at several nodes, whose lanes get this mark.
    pub fn at_nodes(at: Instant, nodes: &[usize], mark: char, words: String) -> Sentence {
        Sentence {
            at,
            marks: nodes.iter().map(|node| (*node, mark)).collect(),
            message: None,
            words,
        }
    }

    /// The node that is the subject of the sentence, if there is one.
    pub fn node(&self) -> Option<usize> {
        self.marks.last().map(|(node, _)| *node)
    }

    /// The mark on this node's lane; a blank if there is none.
    pub fn mark(&self) -> char {
        self.marks.last().map_or(' ', |(_, mark)| *mark)
    }

    /// Whether the message arrives, or is dropped at its destination.
    pub fn is_arrival(&self) -> bool {
        has_arrow(&self.marks)
    }
}

/// The heading of a diagram, with the name of each lane. Names too wide for a lane go on lines of
/// their own above it.
pub fn head<'a>(names: impl IntoIterator<Item = &'a str>, words: &str) -> String {
    let (mut above, mut last) = (String::new(), String::new());
    for (lane, name) in names.into_iter().enumerate() {
        let fits = name.chars().count() < LANE;
        if !fits {
            let _ = writeln!(above, "{}{name}", " ".repeat(CLOCK + lane * LANE));
        }
        let _ = write!(last, "{:<LANE$}", if fits { name } else { "|" });
    }
    format!("{above}   clock   {last} {words}\n")
}

/// Draws a sentence of a diagram with this many lanes, on as many lines as needed. The lane of a
/// mark is its node's number.
pub fn draw(lanes: usize, sentence: &Sentence, tone: Tone, has_colour: bool) -> String {
    let (first, plain) = (draw_marks(lanes, &sentence.marks), draw_marks(lanes, &[]));
    let start = COLOURS.iter().find(|(own, _)| has_colour && *own == tone);
    let (start, end) = start.map_or(("", ""), |(_, code)| (*code, "\x1b[0m"));
    let clock = format!("{:>7.3} s  ", sentence.at.as_secs_f64());
    let room = WIDTH - CLOCK - LANE * lanes - 1;
    let mut text = String::new();
    for (index, words) in wrap(&sentence.words, room).iter().enumerate() {
        let (clock, lanes) = match index {
            0 => (clock.as_str(), &first),
            _ => ("", &plain),
        };
        let line = format!("{clock:CLOCK$}{lanes} {words}");
        let _ = writeln!(text, "{start}{}{end}", line.trim_end());
    }
    text
}

/// Whether an arrow leads from the first of these marks to the others.
fn has_arrow(marks: &[(usize, char)]) -> bool {
    marks.iter().any(|(_, mark)| *mark != marks[0].1)
}

/// Draws the lanes with these marks.
fn draw_marks(lanes: usize, marks: &[(usize, char)]) -> String {
    let mut cells: Vec<char> = "|".chars().chain(" ".repeat(LANE - 1).chars()).collect();
    cells = cells.repeat(lanes);
    if let [(from, _), receivers @ ..] = marks
        && has_arrow(marks)
    {
        let places = || marks.iter().map(|(lane, _)| lane * LANE);
        let (left, right) = (places().min(), places().max());
        let between = left.unwrap_or_default() + 1..right.unwrap_or_default();
        for (at, cell) in cells.iter_mut().enumerate() {
            if between.contains(&at) {
                *cell = if at % LANE == 0 { '+' } else { '-' };
            }
        }
        for (to, head) in receivers {
            let (before, arrow) = match from < to {
                true => (to * LANE - 1, '>'),
                false => (to * LANE + 1, '<'),
            };
            cells[before] = if *head == 'x' { 'x' } else { arrow };
        }
    }
    for (lane, mark) in marks {
        // An arrow has its own cross. The message at a `~` waits, so nothing has happened to the node.
        let is_drawn = !['x', '~'].contains(mark) || !has_arrow(marks);
        cells[lane * LANE] = if is_drawn { *mark } else { '|' };
    }
    cells.into_iter().collect()
}

/// Divides a text at spaces into lines of at most `width` characters.
pub fn wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split(' ') {
        let line = lines.last_mut().expect("there is always a line");
        if !line.is_empty() && line.chars().count() + 1 + word.chars().count() > width {
            lines.push(word.into());
        } else {
            let space = if line.is_empty() { "" } else { " " };
            *line += &format!("{space}{word}");
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_names_stand_above_their_lanes() {
        let expected =
            "           alpha\n                     gamma\n   clock   |    b    |     value 1\n";
        assert_eq!(head(["alpha", "b", "gamma"], "value 1"), expected);
    }

    #[test]
    fn an_arrow_leads_from_the_sender_to_each_receiver() {
        let marks = [(1, '|'), (0, '*'), (3, '*')];
        assert_eq!(draw_marks(4, &marks), "*<---|----+--->*    ");
        assert_eq!(draw_marks(4, &[(3, '|'), (1, 'x')]), "|    |x---+----|    ");
        assert_eq!(draw_marks(2, &[(1, '|'), (0, '~')]), "|<---|    ");
        assert_eq!(draw_marks(2, &[(1, '@')]), "|    @    ");
        assert_eq!(draw_marks(2, &[(1, 'x')]), "|    x    ");
        assert_eq!(draw_marks(3, &[(0, '#'), (2, '#')]), "#    |    #    ");
    }
}
