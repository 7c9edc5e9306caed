//! What the command lines of the full node and the testbed have in common.

use std::fmt;

/// A command-line error, with a hint about valid usage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UsageError(pub String);

impl fmt::Display for UsageError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for UsageError {}

/// Quotes an argument for the shell, if necessary.
pub fn quote(argument: &str) -> String {
    let is_plain = |c: char| c.is_alphanumeric() || "-_./:=,+@%".contains(c);
    if !argument.is_empty() && argument.chars().all(is_plain) {
        argument.into()
    } else {
        format!("'{}'", argument.replace('\'', "'\\''"))
    }
}

/// Returns the closest match for a mistyped name, within an edit distance of two.
pub fn find_similar<'a>(
    mistyped: &str,
    names: impl IntoIterator<Item = &'a str>,
) -> Option<&'a str> {
    let (edits, name) = names
        .into_iter()
        .map(|name| (edit_distance(mistyped, name), name))
        .min_by_key(|(edits, _)| *edits)?;

    // Short names tolerate fewer edits.
    (edits <= 2 && 2 * edits <= name.chars().count()).then_some(name)
}

/// How many characters must be inserted, deleted or replaced to turn `mistyped` into `name`.
///
/// This is the Wagner-Fischer algorithm, keeping only one row of its table.
fn edit_distance(mistyped: &str, name: &str) -> usize {
    // The edit distance from the prefix of `mistyped` read so far to each prefix of `name`.
    let mut distances: Vec<usize> = (0..=name.chars().count()).collect();
    for (row, typed) in mistyped.chars().enumerate() {
        // The cell above and to the left of the one being computed.
        let mut diagonal = distances[0];
        distances[0] = row + 1;

        for (column, expected) in name.chars().enumerate() {
            let substitution = if typed == expected {
                diagonal
            } else {
                diagonal + 1
            };
            let deletion = distances[column + 1] + 1;
            let insertion = distances[column] + 1;

            diagonal = distances[column + 1];
            distances[column + 1] = substitution.min(deletion).min(insertion);
        }
    }
    distances[distances.len() - 1]
}

/// Parses the value of `option`, an integer in `min..=max`.
///
/// # Errors
///
/// [`UsageError`], which names the option, its range and the invalid value.
pub fn parse_integer(option: &str, value: &str, min: u64, max: u64) -> Result<u64, UsageError> {
    match value.parse() {
        Ok(number) if (min..=max).contains(&number) => Ok(number),
        _ => Err(UsageError(format!(
            "{option} takes a whole number from {min} to {max}, not '{value}'"
        ))),
    }
}
