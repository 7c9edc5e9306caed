//! Messages on stderr, wrapped to the terminal's width.

use std::io::{self, IsTerminal};

use crate::report::summary::Layout;
use crate::support::args::caller;
use crate::support::output::write_stderr;
use crate::support::terminal;

/// Words that start a command the user may want to copy, in addition to the testbed's own name.
const COMMANDS: [&str; 5] = ["chmod", "cargo", "go", "--bin", "#!/usr/bin/env"];

/// Marks a space where the line must not break. Unicode reserves this code point for internal use.
const GLUE: &str = "\u{fdd0}";

/// Prints an error to stderr, prefixed with the program name. Only terminal output is wrapped.
pub fn print_error(text: &str) {
    let mut text = add_prefix(text);
    if io::stderr().is_terminal() {
        text = wrap_for_terminal(&text);
    }
    write_stderr(&text);
}

fn add_prefix(text: &str) -> String {
    terminal::strip_controls(&format!("{}: {text}\n", caller::program_name()))
}

fn wrap_for_terminal(text: &str) -> String {
    // Paths in the message come from these strings and may contain spaces.
    let verbatim: Vec<String> = std::env::args_os()
        .chain(std::env::current_dir().map(Into::into))
        .map(|text| text.to_string_lossy().into_owned())
        .collect();
    let program = caller::program_name();
    wrap(text, terminal::stderr_width(), &program, &verbatim)
}

/// Wraps a message without breaking inside a command, a quotation or a `verbatim` string. Indented
/// lines are quoted output and are left alone.
fn wrap(text: &str, width: usize, program: &str, verbatim: &[String]) -> String {
    let layout = Layout {
        width,
        ..Layout::FILE
    };
    text.lines()
        .map(|line| {
            if line.starts_with(char::is_whitespace) || line.chars().count() <= width {
                return format!("{line}\n");
            }
            let line = verbatim.iter().fold(line.to_owned(), |line, part| {
                line.replace(part, &part.replace(' ', GLUE))
            });
            layout.sentence(&glue(&line, program)).replace(GLUE, " ")
        })
        .collect()
}

/// Replaces the spaces inside quotations and shell commands with [`GLUE`], so that wrapping does
/// not break them. A command begins with one of the [`COMMANDS`] or with this `program`'s name, and
/// extends to the next comma, semicolon or colon that ends a word. In `try cargo build, or stop`,
/// only the space after `cargo` is replaced.
fn glue(line: &str, program: &str) -> String {
    let mut glued = String::new();
    let mut open_quote: Option<char> = None;
    let mut is_command = false;
    for word in line.split(' ') {
        // Outside a quotation, this word may begin one, or a command.
        if open_quote.is_none() {
            open_quote = word.chars().next().filter(|first| "'\"`".contains(*first));
            is_command |= COMMANDS.contains(&word) || word.rsplit('/').next() == Some(program);
        }

        // The same word may also end the quotation or the command.
        let unpunctuated = word.trim_end_matches([',', ';', ':', '.', '?', ')']);
        if open_quote.is_some_and(|mark| unpunctuated.ends_with(mark)) {
            open_quote = None;
        }
        if open_quote.is_none() && word.ends_with([',', ';', ':']) {
            is_command = false;
        }

        let is_unbreakable = is_command || open_quote.is_some();
        glued += word;
        glued += if is_unbreakable { GLUE } else { " " };
    }

    // The last word needs no separator.
    glued.pop();
    glued
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sentences_wrap_but_commands_quotations_and_paths_do_not() {
        let text = "hubcast: there is no program at my old nodes/echo or at 'a b c d e f g'; \
                    try ./hubcast test -w echo --bin node, or give up\n";
        assert_eq!(
            wrap(text, 24, "hubcast", &["my old nodes/echo".into()]),
            "hubcast: there is no\n  program at\n  my old nodes/echo or\n  at 'a b c d e f g';\n  \
             try\n  ./hubcast test -w echo --bin node,\n  or give up\n"
        );
    }

    #[test]
    fn quoted_output_is_not_wrapped() {
        let text = "n0 exited:\n  panic: assignment  to entry in nil map\n\n";
        assert_eq!(wrap(text, 12, "hubcast", &[]), text);
    }
}
