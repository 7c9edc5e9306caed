//! Fits a failure on one screen of 80 by 24.

use super::terminal;

/// The lines that a failure may use. The 24th is for the shell's prompt.
pub const LINES: usize = 23;

/// The lines that a timeline should aim for, to leave room for the verdict.
pub const TIMELINE_LINES: usize = 12;

/// The most lines that a sentence, such as a verdict or a cause, may use.
pub const MAX_SENTENCE: usize = 7;

/// The most lines for a [`Rank::Reason`], so that several leave room for their causes.
const MAX_REASON: usize = 4;

/// A line with this indent is part of a quotation.
const QUOTE_INDENT: &str = "    ";

/// A line with this indent continues a timeline's row.
const CONTINUATION: &str = "             ";

/// How much a part of the output matters, most important first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    /// Always shown.
    Verdict,
    /// The verdict of one of several runs, shortened if need be.
    Reason,
    /// Says what went wrong, and is shortened if need be.
    Cause,
    /// Says more about something that the screen has stated, and is shortened if need be.
    Evidence,
    /// A sentence, then [indented](QUOTE_INDENT) lines that are shown only if they all fit.
    Quote,
    /// Messages or quoted output, shortened if need be.
    Rows,
    /// Shown if it fits.
    Detail,
    /// About something else, and shown if it still fits.
    Aside,
    /// Shown only with `--verbose`.
    Verbose,
    /// Says how to see the rest, and is shown exactly if something is left out.
    Notice,
}

impl Rank {
    pub const ALL: [Rank; 10] = [
        Rank::Verdict,
        Rank::Reason,
        Rank::Cause,
        Rank::Evidence,
        Rank::Quote,
        Rank::Rows,
        Rank::Detail,
        Rank::Aside,
        Rank::Verbose,
        Rank::Notice,
    ];

    /// Gives this rank to wrapped text that ends with a newline.
    pub fn of(self, text: impl Into<String>) -> Part {
        Part {
            rank: self,
            text: text.into(),
        }
    }
}

/// Some lines of output.
#[derive(Clone, Debug, PartialEq)]
pub struct Part {
    pub rank: Rank,
    pub text: String,
}

/// How many lines `text` takes up, once the terminal has wrapped it.
pub fn height(text: &str) -> usize {
    let columns = |line: &str| line.replace('\t', "        ").chars().count();
    let rows = |line: &str| columns(line).div_ceil(terminal::width()).max(1);
    terminal::strip_controls(text).lines().map(rows).sum()
}

/// The notice for a command that has `--verbose`.
pub fn suggest_verbose() -> Part {
    Rank::Notice.of("more:   --verbose shows what this screen leaves out\n")
}

/// Joins the parts in full, however many screens they take.
pub fn join_all(parts: &[Part]) -> String {
    let shown = parts.iter().filter(|part| part.rank != Rank::Notice);
    shown.map(|part| part.text.as_str()).collect()
}

/// Joins the parts, in order, so that they fit below the `used` lines that are already on the
/// screen. If more than blank lines must be left out, the [notice](Rank::Notice) says so.
pub fn fit(parts: &[Part], used: usize) -> String {
    let shown = share_room(parts, used);
    let whole = join_all(parts);
    if shown.split_whitespace().eq(whole.split_whitespace()) {
        return shown;
    }

    let mut parts = parts.to_vec();
    for notice in parts.iter_mut().filter(|part| part.rank == Rank::Notice) {
        notice.rank = Rank::Verdict;
    }
    share_room(&parts, used)
}

/// Joins what fits of the parts. The most important ones get their room first.
fn share_room(parts: &[Part], used: usize) -> String {
    let mut room = LINES.saturating_sub(used);
    let mut shown = vec![String::new(); parts.len()];
    for rank in Rank::ALL {
        for (part, text) in parts.iter().zip(&mut shown) {
            if part.rank == rank {
                *text = fit_part(part, room);
                room = room.saturating_sub(height(text));
            }
        }
    }
    shown.concat()
}

/// What to show of a part when `room` lines are left. Each [`Rank`] has its own rule.
fn fit_part(part: &Part, room: usize) -> String {
    let text = &part.text;
    match part.rank {
        Rank::Verdict => shorten(text, MAX_SENTENCE),
        Rank::Reason => shorten(text, room.min(MAX_REASON)),
        Rank::Cause | Rank::Evidence => shorten(text, room.min(MAX_SENTENCE)),
        Rank::Quote if height(text) <= room => text.clone(),
        Rank::Quote => shorten(&remove_quotation(text), room),
        Rank::Rows => shorten(text, room),
        Rank::Detail | Rank::Aside if height(text) <= room => text.clone(),
        Rank::Detail | Rank::Aside | Rank::Verbose | Rank::Notice => String::new(),
    }
}

fn remove_quotation(text: &str) -> String {
    let lines = text.split_inclusive('\n');
    lines
        .take_while(|line| !line.starts_with(QUOTE_INDENT))
        .collect()
}

/// Replaces the middle of `text` with a line of dots, so that the text takes up at most `max` lines
/// on the terminal. Returns an empty string if nothing but the dots would remain.
///
/// The text is removed in whole *rows*. A row is a line together with the deeply indented lines
/// that continue it.
fn shorten(text: &str, max: usize) -> String {
    if height(text) <= max {
        return text.into();
    }

    // If the whole text is a single row, each of its lines counts as a row instead.
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let mut rows: Vec<String> = lines
        .chunk_by(|_, next| next.starts_with(CONTINUATION))
        .map(<[&str]>::concat)
        .collect();
    if rows.len() == 1 {
        rows = lines.into_iter().map(String::from).collect();
    }

    // Remove the middle row until a line is free for the dots. `gap` is the index where they go.
    // The first row with text goes last, because the end of a sentence alone says nothing.
    let opening = 1 + usize::from(text.starts_with('\n'));
    let mut gap = 0;
    while !rows.is_empty() && height(&rows.concat()) >= max {
        gap = (rows.len() / 2).max(opening).min(rows.len() - 1);
        rows.remove(gap);
    }
    if rows.concat().trim().is_empty() {
        return String::new();
    }
    rows.insert(gap, "  ...\n".into());
    rows.concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_text::Text;

    #[test]
    fn a_paragraph_cut_to_one_line_keeps_its_start() {
        assert_eq!(shorten("\none\ntwo\nthree\n", 3), "\none\n  ...\n");
    }

    #[test]
    fn a_quotation_is_shown_whole_or_not_at_all() {
        let parts = [
            Rank::Rows.of("row\n".repeat(12)),
            Rank::Quote.of("  log:\n    one\n    two\n"),
        ];
        fit(&parts, LINES - 7).assert_ends_with("row\n  log:\n    one\n    two\n");
        assert_eq!(fit(&parts, LINES - 3), parts[1].text);
        assert_eq!(fit(&parts, LINES - 2), "  log:\n");
    }

    #[test]
    fn a_notice_gets_a_line_only_if_something_is_left_out() {
        let parts = [
            Rank::Detail.of("detail\n"),
            Rank::Cause.of("\ncause\n"),
            Rank::Detail.of("one\ntwo\n"),
            Rank::Notice.of("more\n"),
            Rank::Aside.of("\n"),
        ];
        assert_eq!(join_all(&parts), "detail\n\ncause\none\ntwo\n\n");
        assert_eq!(fit(&parts, LINES - 5), "detail\n\ncause\none\ntwo\n");
        assert_eq!(fit(&parts, LINES - 4), "detail\n\ncause\nmore\n");
        assert_eq!(fit(&parts, LINES - 3), "\ncause\nmore\n");
    }

    #[test]
    fn a_paragraph_is_not_shortened_to_a_blank_line_and_dots() {
        assert_eq!(fit(&[Rank::Cause.of("\none\ntwo\n")], LINES - 2), "");
    }

    #[test]
    fn the_least_important_lines_make_room() {
        let rows: String = (0..9)
            .map(|row| format!("{row}\n{CONTINUATION}more\n"))
            .collect();
        let parts = [
            Rank::Verbose.of("totals\n"),
            Rank::Rows.of(rows),
            Rank::Detail.of("one\ntwo\n"),
            Rank::Cause.of("cause\n"),
            Rank::Verdict.of("x".repeat(81) + "\n"),
        ];
        let text = fit(&parts, LINES - 9);
        let expected = format!("0\n{CONTINUATION}more\n  ...\n8\n{CONTINUATION}more\ncause\nxx");
        text.assert_starts_with(&expected);
        assert_eq!(height(&text), 8, "the height of:\n{text}");
        let details = vec![Rank::Detail.of("one\ntwo\n"); 20];
        assert_eq!(height(&fit(&details, 0)), 22);
        assert_eq!(height(&join_all(&parts)), 24);
    }
}
