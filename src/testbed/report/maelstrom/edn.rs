//! EDN, Clojure's data notation, with the line breaks of Clojure's pretty printer.
//!
//! People read `results.edn` with `grep -A 9`, `awk` and even `sed -n 30p`, so each value must be
//! on the same line as in Maelstrom's output. One rule achieves that: a value that ends before
//! column [`WIDTH`] stays on one line, and anything longer gets one element per line.

use std::fmt::Display;

use crate::support::terminal::strip_controls;

/// The column limit for a single-line value, not counting the closing brackets after it.
const WIDTH: usize = 70;

#[derive(Clone, Debug, PartialEq)]
pub enum Edn {
    /// A number, a keyword, `true`, `nil`, or a quoted string.
    Word(String),
    /// Elements in order, between these two brackets.
    List([char; 2], Vec<Edn>),
    /// Key-value pairs, in order.
    Map(Vec<(Edn, Edn)>),
    /// A value after a type tag, such as `#jepsen.history.Op`.
    Tagged(&'static str, Box<Edn>),
}

impl Edn {
    /// A token, written verbatim.
    pub fn word(word: impl ToString) -> Edn {
        Edn::Word(word.to_string())
    }

    /// A keyword: `:name`.
    pub fn keyword(name: impl Display) -> Edn {
        Edn::Word(format!(":{name}"))
    }

    /// A quoted string, on one line and without terminal escapes.
    pub fn text(text: &str) -> Edn {
        let escaped = strip_controls(text)
            .replace('\\', "\\\\")
            .replace('"', "\\\"")
            .replace('\n', "\\n")
            .replace('\t', "\\t");
        Edn::Word(format!("\"{escaped}\""))
    }

    /// A list: `(1 2)`.
    pub fn list(elements: impl IntoIterator<Item = Edn>) -> Edn {
        Edn::List(['(', ')'], elements.into_iter().collect())
    }

    /// A vector: `[1 2]`.
    pub fn vector(elements: impl IntoIterator<Item = Edn>) -> Edn {
        Edn::List(['[', ']'], elements.into_iter().collect())
    }

    /// A map whose keys are keywords: `{:valid? true}`.
    pub fn map<'a>(pairs: impl IntoIterator<Item = (&'a str, Edn)>) -> Edn {
        let pair = |(key, value)| (Edn::word(key), value);
        Edn::Map(pairs.into_iter().map(pair).collect())
    }

    /// The value on one line.
    pub fn line(&self) -> String {
        let mut out = String::new();
        self.write(Placement::OneLine, &mut out);
        out
    }

    /// Pretty-prints the value as Maelstrom does, with a trailing newline.
    pub fn pretty(&self) -> String {
        let mut out = String::new();
        self.write(Placement::AtColumn(0), &mut out);
        out.push('\n');
        out
    }

    /// Appends the value to `out`. If it is broken into lines, its elements line up just inside its
    /// opening bracket:
    ///
    /// ```text
    /// {:lost-count 25,
    ///  :lost (0
    ///         1
    /// ```
    fn write(&self, placement: Placement, out: &mut String) {
        let placement = match placement {
            Placement::AtColumn(column) if self.fits_at(column) => Placement::OneLine,
            other => other,
        };
        let inside_bracket = placement.move_right(1);

        match self {
            Edn::Word(word) => out.push_str(word),
            Edn::List([open, close], elements) => {
                out.push(*open);
                for (index, element) in elements.iter().enumerate() {
                    if index > 0 {
                        inside_bracket.write_separator(out);
                    }
                    element.write(inside_bracket, out);
                }
                out.push(*close);
            }
            Edn::Map(pairs) => {
                out.push('{');
                for (index, (key, value)) in pairs.iter().enumerate() {
                    if index > 0 {
                        out.push(',');
                        inside_bracket.write_separator(out);
                    }
                    let key = key.line() + " ";
                    out.push_str(&key);
                    value.write(inside_bracket.move_right(key.chars().count()), out);
                }
                out.push('}');
            }
            Edn::Tagged(tag, value) => {
                out.push_str(tag);
                value.write(placement.move_right(tag.len()), out);
            }
        }
    }

    /// Whether the value fits on one line if it starts at this column.
    fn fits_at(&self, column: usize) -> bool {
        column + self.line().chars().count() <= WIDTH
    }
}

/// Where a value is written, and whether it may be broken into lines.
#[derive(Clone, Copy, Debug)]
enum Placement {
    /// The value stays on one line, however long it is.
    OneLine,
    /// The value starts at this column, and gets one element per line if it does not fit.
    AtColumn(usize),
}

impl Placement {
    fn move_right(self, columns: usize) -> Placement {
        match self {
            Placement::OneLine => Placement::OneLine,
            Placement::AtColumn(column) => Placement::AtColumn(column + columns),
        }
    }

    /// Writes the space or the line break between two elements that have this placement.
    fn write_separator(self, out: &mut String) {
        match self {
            Placement::OneLine => out.push(' '),
            Placement::AtColumn(column) => *out += &format!("\n{:column$}", ""),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_text::Text;

    #[test]
    fn wraps_values_that_run_past_column_70() {
        let pretty =
            |length| Edn::vector([34, length].map(|it| Edn::word("a".repeat(it)))).pretty();
        assert_eq!(pretty(33).lines().map(str::len).collect::<Vec<_>>(), [70]);
        pretty(33).assert_ends_with("]\n");
        assert_eq!(pretty(34).lines().count(), 2);
    }

    #[test]
    fn aligns_the_elements_of_a_long_value() {
        let clients =
            [":send-count", ":recv-count", ":msg-count"].map(|key| (key, Edn::word(3960)));
        let value = Edn::map([
            (":clients", Edn::map(clients)),
            (":lost", Edn::list((0..25).map(Edn::word))),
            (":errors", Edn::list([Edn::text(r#"n0 said "\""#)])),
        ]);
        let expected = r#"{:clients {:send-count 3960, :recv-count 3960, :msg-count 3960},
 :lost (0
        1
"#;
        let pretty = value.pretty();
        pretty.assert_starts_with(expected);
        pretty.assert_ends_with("        24),\n :errors (\"n0 said \\\"\\\\\\\"\")}\n");
    }
}
