//! Formats times, numbers and lists for use in sentences.

use std::time::Duration;

use hubcast::time::Instant;

/// The maximum number of values listed in a problem. The rest are only counted.
pub const MAX_NAMED: usize = 5;

/// The maximum length of a quotation, in characters: two lines of a terminal.
pub const MAX_QUOTED: usize = 160;

/// Joins the items, with `separator` between them.
pub fn join(items: impl IntoIterator<Item = impl ToString>, separator: &str) -> String {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    items.join(separator)
}

/// Lists up to [`MAX_NAMED`] values and counts the rest: "1, 2, 3, 4, 5 and 7 more".
pub fn name_some(values: &[impl ToString]) -> String {
    let named = join(values.iter().take(MAX_NAMED).map(ToString::to_string), ", ");
    match values.len().saturating_sub(MAX_NAMED) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

/// Counts and names the nodes: "3 nodes (n0, n1, n2)".
pub fn describe_cluster(names: &[String]) -> String {
    format!("{} ({})", plural(names.len(), "node"), name_some(names))
}

/// Joins alternatives: "1", "1 or 2", "1, 2 or 3".
pub fn join_with_or(texts: &[String]) -> String {
    match texts {
        [first @ .., last] if !first.is_empty() => format!("{} or {last}", first.join(", ")),
        texts => texts.concat(),
    }
}

/// Formats a count with its noun: "1 value", "2 values".
pub fn plural(count: usize, noun: &str) -> String {
    let s = if count == 1 { "" } else { "s" };
    format!("{count} {noun}{s}")
}

/// "a" or "an", to go before a word of the user's, such as a message type. It goes by the spelling.
pub fn article(word: &str) -> &'static str {
    let word = word.to_ascii_lowercase();
    let starts_with_vowel = word.starts_with(['a', 'e', 'i', 'o', 'u']);
    let sounds_like_consonant = ["eu", "one", "uni", "usa", "use", "uu"]
        .iter()
        .any(|start| word.starts_with(start));

    if starts_with_vowel && !sounds_like_consonant {
        "an"
    } else {
        "a"
    }
}

pub fn was_or_were(count: usize) -> &'static str {
    if count == 1 { "was" } else { "were" }
}

/// Formats a point in time: "0.635 s".
pub fn seconds(at: Instant) -> String {
    format!("{:.3} s", at.as_secs_f64())
}

/// Formats a duration: "0.4 ms", "100 ms" or "2.5 s".
pub fn duration(time: Duration) -> String {
    let ms = time.as_secs_f64() * 1e3;
    match ms {
        ..10.0 => format!("{ms:.1} ms"),
        10.0..10_000.0 => format!("{ms:.0} ms"),
        _ => format!("{:.1} s", ms / 1e3),
    }
}

/// Rounds down to `decimals` places, so that 99.999% is not shown as 100%.
pub fn floor(part: f64, decimals: i32) -> f64 {
    let scale = 10_f64.powi(decimals);
    (part * scale).floor() / scale
}

/// Formats a share between 0 and 1 as a percentage.
pub fn percent(part: f64) -> String {
    if part >= 1.0 {
        return "100%".into();
    }
    format!("{:.2}%", floor(part, 4) * 100.0)
}

/// Formats a time in milliseconds, with decimals only where needed.
pub fn millis(time: Duration) -> String {
    format!("{} ms", time.as_micros() as f64 / 1e3)
}

/// Formats a repeat count: "once", "twice", "3 times".
pub fn times(count: usize) -> String {
    match count {
        1 => "once".into(),
        2 => "twice".into(),
        count => format!("{count} times"),
    }
}

/// Joins names: "n0", "n0 and n1", "n0, n1, n2, n3, n4 and 7 more".
pub fn list<T: ToString>(names: impl IntoIterator<Item = T>) -> String {
    let names: Vec<String> = names.into_iter().map(|name| name.to_string()).collect();
    match &names[..] {
        [named @ .., last] if (1..=MAX_NAMED).contains(&named.len()) => {
            format!("{} and {last}", named.join(", "))
        }
        names => name_some(names),
    }
}

/// Fits a node's text into one line of at most `length` characters, by escaping its line breaks and
/// leaving out its middle. The end stays, since it often has the error or the closing bracket.
pub fn shorten_to(text: &str, length: usize) -> String {
    const GAP: &str = "...";
    let text = text.replace('\n', "\\n");
    let count = text.chars().count();
    if count <= length {
        return text;
    }

    let head: String = text.chars().take(length * 2 / 3).collect();
    let tail: String = text.chars().skip(count + GAP.len() - length / 3).collect();
    format!("{head}{GAP}{tail}")
}

/// [Shortens](shorten_to) something that a node has sent or logged, to quote it in a sentence.
pub fn abridge(sent: impl ToString) -> String {
    shorten_to(&sent.to_string(), MAX_QUOTED)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_article_follows_the_first_sound() {
        for word in ["echo_ok", "add_ok", "Update", "init"] {
            assert_eq!(article(word), "an", "before {word}");
        }
        for word in ["read_ok", "unique_id", "user_gossip", ""] {
            assert_eq!(article(word), "a", "before {word}");
        }
    }

    #[test]
    fn a_quotation_is_one_line_and_keeps_both_ends() {
        assert_eq!(abridge("a\nb"), r"a\nb");
        assert_eq!(shorten_to("[äbcdefghijklm]", 15), "[äbcdefghijklm]");
        assert_eq!(shorten_to("[äbcdefghijklmn]", 15), "[äbcdefghi...n]");
    }

    #[test]
    fn long_lists_are_truncated_with_a_count_of_the_rest() {
        assert_eq!(list(["n0"]), "n0");
        assert_eq!(list(1..=6), "1, 2, 3, 4, 5 and 6");
        assert_eq!(list(1..=7), "1, 2, 3, 4, 5 and 2 more");
    }
}
