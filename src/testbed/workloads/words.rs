//! Numbers and lists in sentences.

/// The maximum number of values that a problem lists. It has only the number of the others.
pub const MAX_NAMED: usize = 5;

/// The first [`MAX_NAMED`] of these values, and the number of the others: "1, 2, 3, 4, 5 and 7
/// more".
pub fn name_some(values: &[impl ToString]) -> String {
    let named: Vec<String> = (values.iter().take(MAX_NAMED))
        .map(ToString::to_string)
        .collect();
    let named = named.join(", ");
    match values.len().saturating_sub(MAX_NAMED) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

/// These texts as alternatives: "1", "1 or 2", "1, 2 or 3".
pub fn join_with_or(texts: &[String]) -> String {
    match texts {
        [first @ .., last] if !first.is_empty() => format!("{} or {last}", first.join(", ")),
        texts => texts.concat(),
    }
}

/// A number with its noun: "1 value", "2 values".
pub fn plural(count: usize, noun: &str) -> String {
    let s = if count == 1 { "" } else { "s" };
    format!("{count} {noun}{s}")
}
