//! Searches and shortens the bodies of messages in an unknown protocol.

use std::borrow::Cow;
use std::collections::BTreeSet;

use hubcast::json::Json;

use crate::recording::known_format::name_late_mark;
use crate::recording::reader::content;
use crate::support::words::shorten_to;

/// Values longer than this many characters are shortened.
const MAX_VALUE: usize = 56;

/// The maximum combined length of a message's fields, in characters.
const MAX_FIELDS: usize = 160;

/// How many levels of a long value are shown, if they fit.
const MAX_DEPTH: usize = 3;

/// How many members of a long object are shown, if none is to be kept.
const MAX_MEMBERS: usize = 5;

/// How many steps of a long transaction are kept for their keys.
const MAX_STEPS: usize = 4;

/// The parts of a body to keep when it is shortened.
#[derive(Clone, Copy, Debug, Default)]
pub struct Keep<'a> {
    /// The members with these names, and a transaction's steps on these keys.
    pub keys: &'a [String],
    /// The elements that [mention](mentions) one of these.
    pub values: &'a [String],
}

/// How much of a long value is shown.
#[derive(Clone, Copy)]
struct Detail {
    /// The number of levels.
    depth: usize,
    /// Whether a transaction shows its first and last steps, beside those that must be kept.
    has_ends: bool,
}

impl Detail {
    /// The detail of the next level.
    fn inner(self) -> Detail {
        let depth = self.depth - 1;
        Detail { depth, ..self }
    }
}

/// The numbers in a string, ignoring node names such as `n1`.
fn numbers(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric())
        .filter_map(|word| {
            let number = word.trim_start_matches(|c: char| c.is_ascii_alphabetic());
            let is_number = !number.is_empty() && number.bytes().all(|c| c.is_ascii_digit());
            (is_number && word.strip_prefix('n') != Some(number)).then_some(number)
        })
}

/// Whether a value contains any number.
pub fn has_number(value: &Json<'_>) -> bool {
    numbers(&value.to_string()).next().is_some()
}

/// Whether a value contains one of these words, on its own or as a number in a string.
pub fn mentions(value: &Json<'_>, words: &[String]) -> bool {
    let has_word = |text: &str| {
        words
            .iter()
            .any(|word| word == text || numbers(text).any(|number| number == word))
    };
    match value {
        _ if words.is_empty() => false,
        Json::Array(elements) => elements.iter().any(|element| mentions(element, words)),
        Json::Object(members) => members
            .iter()
            .any(|(name, value)| has_word(name) || mentions(value, words)),
        Json::String(text) => has_word(text),
        other => words.contains(&other.to_string()),
    }
}

/// The fields of a body as ` name=value`, with long values shortened, and dots for the fields that
/// do not fit.
pub fn describe_fields(body: &Json<'_>, keep: Keep<'_>) -> String {
    let mut fields = String::new();
    for (name, value) in content(body) {
        let field = format!(" {}={}", clip(name), shorten_json(value, keep));
        let field = name_late_mark(body, field, " waited=");
        if !fields.is_empty() && fields.len() + field.len() > MAX_FIELDS {
            return fields + " ...";
        }
        fields += &field;
    }
    fields
}

/// Shortens a node-supplied name, such as a message type.
pub fn clip(text: &str) -> String {
    shorten_to(text, MAX_VALUE)
}

/// Shortens a long value, omitting only whole elements, so that its brackets still match.
pub fn shorten_json(value: &Json<'_>, keep: Keep<'_>) -> String {
    let depths = (0..=MAX_DEPTH).rev();
    depths
        .flat_map(|depth| [true, false].map(|has_ends| Detail { depth, has_ends }))
        .map(|detail| name_late_mark(value, shorten(value, keep, detail), r#""waited":"#))
        .find(|text| text.len() <= MAX_FIELDS)
        .unwrap_or("...".into())
}

/// Formats a value. If it is long, this keeps the parts in `keep` and a few others.
fn shorten(value: &Json<'_>, keep: Keep<'_>, detail: Detail) -> String {
    let text = value.to_string();
    if text.chars().count() <= MAX_VALUE {
        return text;
    }

    match value {
        Json::Array(_) if detail.depth == 0 => "[...]".into(),
        Json::Object(_) if detail.depth == 0 => "{...}".into(),
        Json::Array(elements) => shorten_array(elements, keep, detail),
        Json::Object(members) => shorten_object(members, keep, detail),
        _ => clip(&text),
    }
}

/// Keeps the members that are named after a key in `keep`, or else the first few.
fn shorten_object(members: &[(Cow<'_, str>, Json<'_>)], keep: Keep<'_>, detail: Detail) -> String {
    let mut kept = BTreeSet::new();
    for (at, (name, _)) in members.iter().enumerate() {
        if keep.keys.iter().any(|key| key == name) {
            kept.insert(at);
        }
    }
    if kept.is_empty() {
        kept.extend(0..MAX_MEMBERS);
    }

    let parts = join(members.len(), kept, |at| {
        let (name, value) = &members[at];
        format!(
            "\"{}\":{}",
            clip(name),
            shorten(value, keep, detail.inner())
        )
    });
    format!("{{{parts}}}")
}

/// Keeps the steps on the keys in `keep`, two elements at each end, and up to three that mention a value in `keep`:
/// `[0,1,...,42,...,4998,4999](5000 items)`.
fn shorten_array(elements: &[Json<'_>], keep: Keep<'_>, detail: Detail) -> String {
    let count = elements.len();
    let steps = (0..count).filter(|&at| is_step_on(&elements[at], keep.keys));
    let mut kept = BTreeSet::from_iter(steps.take(MAX_STEPS));
    if kept.is_empty() || detail.has_ends {
        let mentioned = (0..count).filter(|&at| mentions(&elements[at], keep.values));
        kept.extend(mentioned.take(3));
        kept.extend([0, 1, count.saturating_sub(2), count - 1]);
    }

    let is_complete = kept.range(..count).count() == count;
    let parts = join(count, kept, |at| {
        shorten(&elements[at], keep, detail.inner())
    });
    let total = if is_complete {
        String::new()
    } else {
        format!("({count} items)")
    };
    format!("[{parts}]{total}")
}

/// Whether a value is a transaction's step on one of these keys, such as `["r",5,null]`.
fn is_step_on(value: &Json<'_>, keys: &[String]) -> bool {
    matches!(value.as_array(), Some([Json::String(_), key, _]) if keys.contains(&key.to_string()))
}

/// Joins the `kept` parts with commas, and replaces the rest with dots.
fn join(count: usize, kept: BTreeSet<usize>, describe: impl Fn(usize) -> String) -> String {
    let (mut parts, mut next) = (Vec::new(), 0);
    for &at in kept.range(..count) {
        parts.extend((at > next).then(|| "...".to_owned()));
        parts.push(describe(at));
        next = at + 1;
    }
    parts.extend((next < count).then(|| "...".to_owned()));
    parts.join(",")
}
