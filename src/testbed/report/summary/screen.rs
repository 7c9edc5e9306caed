//! The order in which every command prints its result: the figures, the evidence, the verdict, and
//! then the paths and commands. So the verdict ends up near the prompt, however long the rest is.
//!
//! Nothing is cut here. Whatever quotes a node limits that quotation itself.

use std::fmt;

use crate::support::words::plural;

/// A command's result, in sections of whole, wrapped lines.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Screen {
    /// Tables and counts, each followed by a blank line.
    pub figures: String,
    /// Why it failed, in paragraphs that are each followed by a blank line.
    pub evidence: String,
    /// A sentence for each warning, and for each problem but the verdict's.
    pub problems: String,
    pub verdict: String,
    /// The commands to try next.
    pub commands: String,
    /// Whether `--verbose` shows more about a failure.
    pub has_more: bool,
    /// How many warnings only `--verbose` shows.
    pub hidden_warnings: usize,
    /// Where the run's files are.
    pub paths: String,
}

impl fmt::Display for Screen {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}{}", self.figures, self.evidence, self.problems)?;
        write!(f, "{}{}", self.verdict, self.commands)?;

        let mut more = Vec::new();
        if self.hidden_warnings > 0 {
            more.push(plural(self.hidden_warnings, "more warning"));
        }
        if self.has_more {
            more.push("more figures and evidence".into());
        }
        if !more.is_empty() {
            writeln!(f, "more:   --verbose shows {}", more.join(", and "))?;
        }
        f.write_str(&self.paths)
    }
}
