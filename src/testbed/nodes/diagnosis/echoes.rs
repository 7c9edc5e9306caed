//! Recognises logged copies of messages, which say nothing that the recording does not.
//!
//! Every language prints a message differently, and every author introduces it differently. So a
//! message is found by its field names, and is a mere copy unless the words around it complain.
//!
//! ```text
//! [INPUT] {"src":"c1","dest":"n1","body":{"type":"read"}}
//! <- Message { src: "c1", dest: "n1", body: Read }
//! handling map[msg_id:1 type:read]
//! ```

use std::ops::Range;

use super::vocabulary::{has_any_word, is_error_word, is_exception_name, is_fatal, split_words};
use crate::nodes::GAP_NOTE;

const OPENERS: [char; 3] = ['{', '[', '('];
const CLOSERS: [char; 3] = ['}', ']', ')'];

/// What may surround a field's name, even inside a string.
const PADDING: [char; 4] = ['"', '\'', '\\', ' '];

/// The names that programs give to a message's fields.
const FIELDS: &str = "src dest dst body type typ type_ msg_type msg_id msgid in_reply_to inreplyto";

/// Words that say that a message came or went.
const TRANSFERS: &str = "received receiving recv got sent sending handling";

/// Words that say that a message was not handled as usual, though they name no error.
const COMPLAINTS: &str = "no not bad malformed unhandled ignoring ignored dropping dropped \
                          discarding skipping giving panicked";

/// Whether `next` continues a value that is printed over several lines.
pub fn is_continuation(line: &str, next: &str) -> bool {
    let is_closing = next.trim_start().starts_with(CLOSERS);
    is_open(line) && is_indented(next) || is_indented(line) && is_closing
}

/// Whether any line could be a [continuation](is_continuation) of this one.
pub fn may_continue(line: &str) -> bool {
    is_open(line) || is_indented(line)
}

fn is_open(line: &str) -> bool {
    line.ends_with(OPENERS) || line.ends_with(',')
}

/// Whether a line starts with a space or a tab, as the frames of most stack traces do.
pub fn is_indented(line: &str) -> bool {
    line.starts_with([' ', '\t'])
}

/// The lines that are neither part of a message's copy nor just confirm `init`, without our own
/// notes. `text_of` returns a line's text.
pub fn remove_echoes<T>(lines: &[T], text_of: impl Fn(&T) -> &str) -> Vec<&T> {
    lines
        .chunk_by(|line, next| is_continuation(text_of(line), text_of(next)))
        .filter(|entry| !is_echo(&entry.iter().map(&text_of).collect::<String>()))
        .flatten()
        .filter(|line| !confirms_init(text_of(line)) && !text_of(line).starts_with(GAP_NOTE))
        .collect()
}

/// Whether a line is like "Node n0 initialized", which Maelstrom's libraries log.
fn confirms_init(line: &str) -> bool {
    let mut words = line.split_whitespace().rev();
    let is_initialized = |word| has_any_word(word, "initialized initialised");
    words.next().is_some_and(is_initialized)
        && words
            .next()
            .is_some_and(|name| name.ends_with(|c: char| c.is_ascii_digit()))
        && !is_complaint(line, "")
}

/// Whether a log entry, with its lines joined, is merely a copy of a message.
pub fn is_echo(entry: &str) -> bool {
    let Some(span) = find_message(entry) else {
        return false;
    };
    let remark = format!("{} {}", &entry[..span.start], &entry[span.end..]);
    let message = &entry[span];
    if is_fatal(entry) || message.to_lowercase().contains(r#""level":"error""#) {
        return false;
    }

    !is_complaint(&remark, message)
}

/// Whether `remark`, the text around a logged `message`, says that something went wrong.
pub fn is_complaint(remark: &str, message: &str) -> bool {
    // "Error" may be the message's type, a logger's way to reach stderr, or an empty variable.
    let is_error_message = has_any_word(message, "error");
    let is_log_level = remark.contains("ERROR") && has_any_word(remark, "received sent");
    let is_nil = remark.contains("<nil>");
    let is_error_harmless = is_error_message || is_log_level || is_nil;

    split_words(remark).any(|word| {
        if has_any_word(word, "err error") {
            return !is_error_harmless;
        }
        is_error_word(word) || is_exception_name(word) || has_any_word(word, COMPLAINTS)
    })
}

/// The bytes of the first message or message body in `entry`. That is usually the innermost bracket
/// around the first name that gives a message away.
fn find_message(entry: &str) -> Option<Range<usize>> {
    let mut open_brackets = Vec::new();
    let mut is_in_name = false;
    for (at, c) in entry.char_indices() {
        let (before, rest) = entry.split_at(at);
        let starts_name = is_name_char(c) && !is_in_name;
        is_in_name = is_name_char(c);

        if OPENERS.contains(&c) {
            open_brackets.push(at);
        } else if CLOSERS.contains(&c) {
            open_brackets.pop();
        } else if starts_name && let Some(&start) = open_brackets.last() {
            let is_first = before.trim_end().len() == start + 1;
            if is_field(before, rest) || is_first && is_struct(&entry[..start], rest) {
                return Some(start..start + measure_brackets(&entry[start..]));
            }
        } else if starts_name && rest.starts_with("src=") && has_any_word(rest, "type body") {
            // A flat list of fields, in which the logger's own come last.
            return Some(at..at + rest.find(" err").unwrap_or(rest.len()));
        }
    }
    None
}

fn is_name_char(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Whether `rest` starts with one of [`FIELDS`], used as a key.
fn is_field(before: &str, rest: &str) -> bool {
    let after = rest.trim_start_matches(is_name_char);
    let name = &rest[..rest.len() - after.len()];

    let before_name = before.trim_end_matches(PADDING).trim_end();
    let is_listed = is_open(before_name);
    let has_value = after.trim_start_matches(PADDING).starts_with([':', '=']);
    // Go puts spaces between fields, but unlike prose, none after a colon.
    let is_go = after.starts_with(':') && !after.starts_with(": ");
    // Clojure puts the colon first: `{:src "n1", :body ...}`.
    let is_symbol = before.ends_with("{:") || before.ends_with(" :");

    let is_key = is_listed && has_value || is_go || is_symbol;
    is_key && FIELDS.split(' ').any(|it| it.eq_ignore_ascii_case(name))
}

/// Whether a bracket holds a message without the usual names: Go's `{c1 n1 {read 1}}`, or Rust's
/// `got Broadcast { message: 7 }`. The arguments are the text on either side of it.
fn is_struct(before: &str, content: &str) -> bool {
    let is_address = |word: &str| {
        let number = word.strip_prefix(['c', 'n']);
        number.is_some_and(|it| it.parse::<u32>().is_ok()) || word.ends_with("-kv")
    };
    let words: Vec<&str> = content.splitn(3, ' ').collect();
    if let [src, dest, body] = words[..]
        && is_address(src)
        && is_address(dest)
    {
        return body.trim_start_matches("map").starts_with(OPENERS);
    }

    let name = before.split_whitespace().last().unwrap_or_default();
    let is_type = name.starts_with(char::is_uppercase) && !has_any_word(name, TRANSFERS);
    is_type && words[0].contains([':', '=']) && has_any_word(before, TRANSFERS)
}

/// The length of the bracket that `text` starts with, in bytes; all of it if that is never closed.
fn measure_brackets(text: &str) -> usize {
    let mut depth = 0;
    let end = text.find(|c| {
        depth += i32::from(OPENERS.contains(&c)) - i32::from(CLOSERS.contains(&c));
        depth == 0
    });
    end.map_or(text.len(), |end| end + 1)
}
