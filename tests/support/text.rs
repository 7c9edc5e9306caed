//! Assertions about text, and ways to find its parts. A failure shows both the expected part and
//! the whole text.

#![allow(dead_code)] // No test file needs all of them.

pub trait Text: AsRef<str> {
    /// The text with single spaces between its words, so that line wrapping does not matter.
    fn unwrapped(&self) -> String {
        Vec::from_iter(self.as_ref().split_whitespace()).join(" ")
    }

    /// All that follows the first `start`.
    #[track_caller]
    fn after(&self, start: &str) -> &str {
        self.assert_contains(start);
        self.as_ref().split_once(start).unwrap().1
    }

    /// The text between the first `start` and the next `end`.
    #[track_caller]
    fn between(&self, start: &str, end: &str) -> &str {
        let rest = self.after(start);
        rest.assert_contains(end);
        rest.split_once(end).unwrap().0
    }

    #[track_caller]
    fn assert_contains(&self, part: &str) {
        let text = self.as_ref();
        assert!(text.contains(part), "expected {part:?} in:\n{text}");
    }

    #[track_caller]
    fn assert_contains_all(&self, parts: &[impl AsRef<str>]) {
        for part in parts {
            self.assert_contains(part.as_ref());
        }
    }

    #[track_caller]
    fn assert_lacks(&self, part: &str) {
        let text = self.as_ref();
        assert!(!text.contains(part), "expected no {part:?} in:\n{text}");
    }

    #[track_caller]
    fn assert_count(&self, part: &str, count: usize) {
        let text = self.as_ref();
        let found = text.matches(part).count();
        assert_eq!(found, count, "wrong number of {part:?} in:\n{text}");
    }

    #[track_caller]
    fn assert_each_line(&self, is_right: impl Fn(&str) -> bool) {
        let text = self.as_ref();
        for line in text.lines() {
            assert!(is_right(line), "unexpected line {line:?} in:\n{text}");
        }
    }

    #[track_caller]
    fn assert_starts_with(&self, part: &str) {
        let text = self.as_ref();
        assert!(text.starts_with(part), "expected {part:?} first:\n{text}");
    }

    #[track_caller]
    fn assert_ends_with(&self, part: &str) {
        let text = self.as_ref();
        assert!(text.ends_with(part), "expected {part:?} last:\n{text}");
    }
}

impl<T: AsRef<str> + ?Sized> Text for T {}

/// Checks that a failure's last verdict is within 24 lines of the prompt in a terminal of 80 columns,
/// and that the whole takes at most `max_lines`.
#[track_caller]
pub fn assert_verdict_in_view(screen: &str, max_lines: usize) {
    let height = |line: &str| line.chars().count().div_ceil(80).max(1);
    let is_verdict = |line: &&str| {
        ["FAIL: ", "INCONCLUSIVE: ", "LATE: ", "SLOW: ", "PASS: "]
            .iter()
            .any(|it| line.starts_with(it))
    };
    let after: usize = screen
        .lines()
        .rev()
        .take_while(|it| !is_verdict(it))
        .map(height)
        .sum();
    let all: usize = screen.lines().map(height).sum();
    assert!(
        after < all.min(23) && all <= max_lines,
        "{all} lines, {after} after the verdict:\n{screen}"
    );
}
