//! How a report is laid out: its width, its colours and its level of detail.

use crate::run::options::Options;
use crate::support::terminal::{self, Style, wrap};

#[derive(Clone, Copy, Debug)]
pub struct Layout {
    /// The column at which sentences wrap. Tables, paths and commands never do.
    pub width: usize,
    /// Whether the verdict and warnings are coloured.
    pub is_colored: bool,
    /// Whether reply times, link counters and other details are included.
    pub is_verbose: bool,
}

impl Layout {
    /// For files: every detail, no colours, and each sentence on one line.
    pub const FILE: Layout = Layout {
        width: usize::MAX,
        is_colored: false,
        is_verbose: true,
    };

    /// The layout for stdout, without details.
    pub fn for_terminal() -> Layout {
        Layout {
            width: terminal::width(),
            is_colored: terminal::is_colored(),
            is_verbose: false,
        }
    }

    /// The layout for printing a run with these options to stdout.
    pub fn for_stdout(options: &Options) -> Layout {
        Layout {
            is_verbose: options.output.verbose,
            ..Layout::for_terminal()
        }
    }

    /// Returns `text` in the given style, if this layout has colours.
    pub fn paint(self, style: Style, text: &str) -> String {
        if self.is_colored {
            terminal::paint(style, text)
        } else {
            text.to_owned()
        }
    }

    /// Wraps `text`. The first line is indented by `first` columns, the others by `rest`. Anything
    /// after a line break is quoted output, which keeps its own indentation.
    pub fn paragraph(self, first: usize, rest: usize, text: &str) -> String {
        let text = terminal::strip_controls(text);
        let mut quoted = text.lines();
        let sentence = quoted.next().unwrap_or_default();
        let mut lines = wrap(sentence, self.width.saturating_sub(first));
        let mut text = self.indent(first, rest, &lines.remove(0));
        if !lines.is_empty() {
            text += &self.indent(rest, rest, &lines.join(" "));
        }
        for line in quoted {
            let indent = rest + line.len() - line.trim_start_matches(' ').len();
            text += &self.indent(indent, indent + 2, line.trim_start_matches(' '));
        }
        text
    }

    /// Wraps one line. Its first piece is indented by `first` columns, the others by `rest`.
    fn indent(self, first: usize, rest: usize, mut line: &str) -> String {
        let mut text = String::new();
        let mut indent = first;
        while let Some(end) = find_break(line, self.width.saturating_sub(indent).max(1)) {
            text += &format!("{:indent$}{}\n", "", line[..end].trim_end());
            line = line[end..].trim_start();
            indent = rest;
        }
        text + &format!("{:indent$}{line}\n", "")
    }

    /// Wraps a paragraph whose lines are all indented by two columns.
    pub fn indented(self, text: &str) -> String {
        self.paragraph(2, 2, text)
    }

    /// Wraps a sentence that starts at the left margin.
    pub fn sentence(self, text: &str) -> String {
        self.paragraph(0, 2, text)
    }

    /// Wraps "`label`: `text`" with a hanging indent, and colours the label.
    pub fn labeled(self, style: Style, label: &str, text: &str) -> String {
        self.paragraph(0, label.len() + 2, &format!("{label}: {text}"))
            .replacen(label, &self.paint(style, label), 1)
    }

    pub fn warning(self, text: &str) -> String {
        self.labeled(Style::Warning, "warning", text)
    }

    /// Joins `parts` with commas, and wraps between them unless one is too long for a line.
    pub fn list(self, parts: &[String]) -> String {
        const NO_BREAK_SPACE: &str = "\u{a0}";
        // A part shares its line with an indent of two columns and a comma.
        let fits = |part: &str| part.chars().count() + 3 <= self.width;
        let unbreakable: Vec<String> = parts
            .iter()
            .map(|part| {
                if fits(part) {
                    part.replace(' ', NO_BREAK_SPACE)
                } else {
                    part.clone()
                }
            })
            .collect();
        self.sentence(&unbreakable.join(", "))
            .replace(NO_BREAK_SPACE, " ")
    }
}

/// The byte offset at which to break a line that has room for `columns` characters. Returns `None`
/// if the line fits, or cannot be broken.
fn find_break(line: &str, columns: usize) -> Option<usize> {
    let (limit, next) = line.char_indices().nth(columns)?;
    if next == ' ' {
        return Some(limit);
    }
    if let Some(space) = line[..limit].rfind(' ') {
        return Some(space);
    }

    // The first word is too long. JSON breaks after a comma where possible. Any other word stays
    // whole, so that paths stay intact.
    let word_end = line.find(' ');
    let is_json = line[..word_end.unwrap_or(line.len())].contains('"');
    if is_json {
        Some(line[..limit].rfind(',').map_or(limit, |comma| comma + 1))
    } else {
        word_end
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NARROW: Layout = Layout {
        width: 20,
        ..Layout::FILE
    };

    #[test]
    fn a_labeled_sentence_wraps_with_a_hanging_indent() {
        let text = "three values were lost in the last partition";
        let expected = "FAIL: three values\n      were lost in\n      the last\n      partition\n";
        assert_eq!(NARROW.labeled(Style::Fail, "FAIL", text), expected);
    }

    #[test]
    fn quoted_output_wraps_except_for_paths() {
        let text = "n0 died\n  at the end of a long line\n{\"values\":[1,2,3,4,5,6,7]}\nlog: a/very/long/path/to/n0.log";
        let expected = "n0 died\n    at the end of a\n      long line\n  {\"values\":[1,2,3,\n    4,5,6,7]}\n  log:\n    a/very/long/path/to/n0.log\n";
        assert_eq!(NARROW.sentence(text), expected);
    }

    #[test]
    fn lists_wrap_only_between_items() {
        let parts = ["976 broadcasts", "31 reads", "9 dropped"].map(String::from);
        let expected = "976 broadcasts,\n  31 reads,\n  9 dropped\n";
        assert_eq!(NARROW.list(&parts), expected);
    }
}
