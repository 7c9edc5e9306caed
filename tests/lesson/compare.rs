//! Compares the output shown in the docs with the real output.

use std::fmt;

/// What may differ between two runs of the same command.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Tolerance {
    /// Nothing: the command runs in virtual time.
    Nothing,
    /// Times, because the nodes share a real machine.
    Times,
    /// Times, and other figures by up to 25%, because many clients share a real machine.
    Figures,
}

/// A line of output, with its continuation lines if it was wrapped.
#[derive(Clone, Debug)]
pub struct Sentence {
    /// The index of its first line in the page.
    pub index: usize,
    pub lines: Vec<String>,
}

impl Sentence {
    fn text(&self) -> String {
        let lines: Vec<&str> = self
            .lines
            .iter()
            .map(|line| continuation(line).unwrap_or(line))
            .collect();
        lines.join(" ")
    }
}

/// The text of a diagram's continuation line, which has lanes but no time.
fn continuation(line: &str) -> Option<&str> {
    let rest = line.strip_prefix("           |")?;
    Some(rest.trim_start_matches([' ', '|']))
}

/// The hanging indent of a note such as `3c: FAIL: 7 values were lost`; `None` for other lines.
fn note_indent(line: &str) -> Option<usize> {
    let (id, rest) = line.split_once(": ")?;
    let (label, text) = rest.split_once(": ")?;
    let is_note =
        id.starts_with(|c: char| c.is_ascii_digit()) && !id.contains(' ') && !label.contains(' ');
    is_note.then_some(line.len() - text.len())
}

/// Splits output into sentences. Diagram rows, value traces and the notes below a challenge table
/// wrap at points that depend on their figures. A `...` line marks a gap in an excerpt, and is
/// skipped.
pub fn split<'a>(first_index: usize, lines: impl Iterator<Item = &'a str>) -> Vec<Sentence> {
    let mut sentences: Vec<Sentence> = Vec::new();
    // A line with this indentation continues the current sentence.
    let mut open_indent = None;
    for (index, line) in (first_index..).zip(lines) {
        let is_gap = line.trim() == "...";
        let line = if is_gap { "" } else { line.trim_end() }.to_owned();
        let indent = line.len() - line.trim_start().len();
        let is_value_line = line.trim_start().starts_with("value ");
        let starts_sentence = is_value_line || line.contains(" trace ");
        let is_wrapped = open_indent == Some(indent) && !starts_sentence && !line.is_empty();
        if (is_wrapped || continuation(&line).is_some())
            && let Some(last) = sentences.last_mut()
        {
            last.lines.push(line);
            continue;
        }
        open_indent = is_value_line.then_some(indent).or(note_indent(&line));
        if !line.is_empty() {
            let lines = vec![line];
            sentences.push(Sentence { index, lines });
        }
    }
    sentences
}

/// A sentence shown on a page.
pub struct Match {
    shown: Sentence,
    /// The matching sentence in the real output, or else the closest one.
    printed: Option<Sentence>,
    pub is_same: bool,
}

impl fmt::Display for Match {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (line, shown) = (self.shown.index + 1, self.shown.text());
        let printed = self.printed.as_ref().map(Sentence::text);
        let printed = printed.as_deref().unwrap_or("no similar line");
        write!(f, "  line {line}: {shown}\n  it prints: {printed}")
    }
}

/// Finds each documented sentence in the real output. A page may omit sentences, but not reorder
/// them.
pub fn compare(shown: &[Sentence], printed: &[Sentence], tolerance: Tolerance) -> Vec<Match> {
    let mut rest = printed;
    let mut matches = Vec::new();
    for sentence in shown {
        let text = sentence.text();
        let same = |other: &Sentence| is_same(&text, &other.text(), tolerance);
        let same = rest.iter().position(same);
        let position = same.or_else(|| {
            let similarities = rest.iter().map(|other| similarity(&text, &other.text()));
            // Break ties in favour of the first.
            similarities
                .enumerate()
                .rev()
                .max_by_key(|(_, percent)| *percent)
                .filter(|(_, percent)| *percent >= 50)
                .map(|(position, _)| position)
        });
        matches.push(Match {
            shown: sentence.clone(),
            printed: position.map(|position| rest[position].clone()),
            is_same: same.is_some(),
        });
        rest = &rest[position.map_or(0, |position| position + 1)..];
    }
    matches
}

/// Updates a page's `lines` to match the real output.
pub fn correct(lines: &mut Vec<String>, matches: Vec<Match>) {
    for Match { shown, printed, .. } in matches.into_iter().rev() {
        if let Some(printed) = printed {
            let end = shown.index + shown.lines.len();
            lines.splice(shown.index..end, printed.lines);
        }
    }
}

/// Returns the percentage of words that two sentences share.
fn similarity(one: &str, other: &str) -> usize {
    let [one, mut other] = [one, other].map(|text| {
        let words = text.split_whitespace();
        Vec::from_iter(words.filter(|word| number(word).is_none()))
    });
    let count = one.len().max(other.len()).max(1);
    let mut common = 0;
    for word in one {
        if let Some(position) = other.iter().position(|candidate| *candidate == word) {
            other.remove(position);
            common += 1;
        }
    }
    100 * common / count
}

fn without_punctuation(word: &str) -> &str {
    word.trim_matches([',', '.', ':', ';', '(', ')', '*'])
}

fn number(word: &str) -> Option<f64> {
    without_punctuation(word).parse().ok()
}

fn is_same(shown: &str, printed: &str, tolerance: Tolerance) -> bool {
    if tolerance == Tolerance::Nothing {
        return shown == printed;
    }
    let [shown, printed] = [shown, printed].map(|text| {
        // How long a node held a value, and which values are lost, depend on the machine.
        let end = match tolerance {
            Tolerance::Times => text.find(" (held for "),
            _ => text.find(" lost: "),
        };
        Vec::from_iter(text[..end.unwrap_or(text.len())].split_whitespace())
    });
    let is_same_word = |index: usize| {
        let (one, other) = (shown[index], printed[index]);
        let (Some(expected), Some(found)) = (number(one), number(other)) else {
            // Message contents depend on the machine too.
            let is_json = |word: &str| tolerance == Tolerance::Figures && word.starts_with('{');
            return one == other || is_json(one) && is_json(other);
        };
        let unit = shown
            .get(index + 1)
            .map_or("", |word| without_punctuation(word));
        let difference = (expected - found).abs();
        match (tolerance, unit) {
            (_, "s" | "ms") | (Tolerance::Figures, "%") => true,
            (Tolerance::Figures, _) => difference <= expected / 4.0 || expected.min(found) > 1000.0,
            _ => one == other,
        }
    };
    shown.len() == printed.len() && (0..shown.len()).all(is_same_word)
}

#[test]
fn real_time_runs_may_differ_only_in_their_times() {
    let shown = "  0.479 s  |    !    |     n1 has it after 392 ms: 11, n0";
    let is_similar = |printed| is_same(shown, printed, Tolerance::Times);
    assert!(is_similar("7.001 s | ! | n1 has it after 401 ms: 11, n0"));
    assert!(!is_similar("0.479 s | ! | n1 has it after 392 ms: 12, n0"));
    assert!(!is_similar("0.479 s | ! | n1 has it after 392 ms: 11, n2"));
    assert!(!is_similar("0.479 s ! | | n1 has it after 392 ms: 11, n0"));
    assert!(!is_same("392 ms", "393 ms", Tolerance::Nothing));
    let is_similar = |printed| is_same("PASS 1.72 248 ms", printed, Tolerance::Figures);
    assert!(is_similar("PASS 1.60 300 ms"));
    assert!(!is_similar("PASS 3.34 248 ms"));
}

#[test]
fn a_wrapped_note_is_one_sentence() {
    let lines = [
        "4: FAIL: n1 read 10, but the",
        "         sum is 1412",
        "4: problem: more",
    ];
    let lengths = split(0, lines.into_iter())
        .into_iter()
        .map(|note| note.lines.len());
    assert!(lengths.eq([2, 1]));
}

#[test]
fn an_ellipsis_in_an_excerpt_does_not_hide_a_mismatch() {
    let printed = split(0, ["value 1: lost", "", "second", "third"].into_iter());
    let check = |shown: [&str; 3]| {
        let matches = compare(&split(0, shown.into_iter()), &printed, Tolerance::Nothing);
        Vec::from_iter(matches.iter().map(|sentence| sentence.is_same))
    };
    assert_eq!(check(["value 1: lost", "...", "third"]), [true, true]);
    assert_eq!(check(["value 1: lost", "...", "fourth"]), [true, false]);
}
