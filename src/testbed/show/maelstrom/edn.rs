//! EDN, the notation of Clojure, with the line breaks of Clojure's pretty printer.
//!
//! People read `results.edn` with `grep -A 9`, `awk` and even `sed -n 30p`. So each value must stand
//! on the line where Maelstrom writes it. One rule places all of them: a value that ends before
//! column [`WIDTH`] stands on one line, and of any other each element begins a line of its own.

/// The column before which a value on one line must end, without the brackets behind it.
const WIDTH: usize = 70;

/// A value in EDN.
#[derive(Clone, Debug, PartialEq)]
pub enum Edn {
    /// A number, a keyword, `true`, `nil`, or a text with its quotes.
    Word(String),
    /// Elements in order, between these two brackets.
    List([char; 2], Vec<Edn>),
    /// Pairs of a key and its value, in order.
    Map(Vec<(Edn, Edn)>),
    /// A value behind its type, such as `#jepsen.history.Op`.
    Tagged(&'static str, Box<Edn>),
}

impl Edn {
    /// A word as it is written.
    pub fn word(word: impl ToString) -> Edn {
        Edn::Word(word.to_string())
    }

    /// A text, which gets quotes.
    pub fn text(text: &str) -> Edn {
        Edn::Word(format!(
            "\"{}\"",
            text.replace('\\', "\\\\").replace('"', "\\\"")
        ))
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
        let pairs = pairs.into_iter();
        Edn::Map(pairs.map(|(key, value)| (Edn::word(key), value)).collect())
    }

    /// The value on one line.
    pub fn line(&self) -> String {
        let mut out = String::new();
        self.write(None, &mut out);
        out
    }

    /// The value as Maelstrom writes it to a file, with a line break at the end.
    pub fn page(&self) -> String {
        let mut out = String::new();
        self.write(Some(0), &mut out);
        out.push('\n');
        out
    }

    /// Writes the value starting at this column, and breaks it if it is too wide. Without a column
    /// it stays on one line.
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

    fn numbers(count: usize) -> Vec<Edn> {
        (0..count).map(Edn::word).collect()
    }

    #[test]
    fn a_value_that_ends_in_column_70_stands_on_one_line_and_a_longer_one_does_not() {
        let value = Edn::vector([Edn::word("a".repeat(34)), Edn::word("b".repeat(33))]);
        assert_eq!(value.page().len(), 71, "with the line break");
        assert_eq!(value.page().lines().count(), 1);
        let value = Edn::vector([Edn::word("a".repeat(34)), Edn::word("b".repeat(34))]);
        assert_eq!(value.page().lines().count(), 2);
    }

    #[test]
    fn the_elements_of_a_long_value_stand_below_each_other() {
        let clients = ["send", "recv", "msg"].map(|name| {
            let key = format!(":{name}-count");
            (Edn::word(key), Edn::word(3960))
        });
        let value = Edn::map([
            (":clients", Edn::Map(clients.into())),
            (":lost", Edn::list(numbers(25))),
            (":errors", Edn::list([Edn::text(r#"n0 said "\""#)])),
        ]);
        let expected = r#"{:clients {:send-count 3960, :recv-count 3960, :msg-count 3960},
 :lost (0
        1
"#;
        let page = value.page();
        assert!(page.starts_with(expected), "{page}");
        assert!(
            page.ends_with("        24),\n :errors (\"n0 said \\\"\\\\\\\"\")}\n"),
            "{page}"
        );
    }
}
