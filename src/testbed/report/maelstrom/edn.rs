//! EDN, Clojure's data notation, with the line breaks of Clojure's pretty printer.
//!
//! People read `results.edn` with `grep -A 9`, `awk` and even `sed -n 30p`, so each value must be
//! on the same line as in Maelstrom's output. One rule achieves that: a value that ends before
//! column [`WIDTH`] stays on one line, and anything longer gets one element per line.

use std::fmt::Display;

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

    /// A quoted string.
    pub fn text(text: &str) -> Edn {
        let escaped = text.replace('\\', "\\\\").replace('"', "\\\"");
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
        self.write(None, &mut out);
        out
    }

    /// Pretty-prints the value as Maelstrom does, with a trailing newline.
    pub fn pretty(&self) -> String {
        let mut out = String::new();
        self.write(Some(0), &mut out);
        out.push('\n');
        out
    }

    /// Writes the value starting at this column, and breaks it if it is too wide. If `column` is
    /// `None`, it stays on one line.
    fn write(&self, column: Option<usize>, out: &mut String) {
        let column = column.filter(|column| column + self.line().chars().count() > WIDTH);
        let after = |width: usize| column.map(|column| column + width);
        let separate = |out: &mut String| match after(1) {
            Some(indent) => *out += &format!("\n{:indent$}", ""),
            None => out.push(' '),
        };
        match self {
            Edn::Word(word) => out.push_str(word),
            Edn::List([open, close], elements) => {
                out.push(*open);
                for (index, element) in elements.iter().enumerate() {
                    if index > 0 {
                        separate(out);
                    }
                    element.write(after(1), out);
                }
                out.push(*close);
            }
            Edn::Map(pairs) => {
                out.push('{');
                for (index, (key, value)) in pairs.iter().enumerate() {
                    if index > 0 {
                        out.push(',');
                        separate(out);
                    }
                    let key = key.line() + " ";
                    out.push_str(&key);
                    value.write(after(1 + key.chars().count()), out);
                }
                out.push('}');
            }
            Edn::Tagged(tag, value) => {
                out.push_str(tag);
                value.write(after(tag.len()), out);
            }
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
