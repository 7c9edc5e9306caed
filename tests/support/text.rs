//! Assertions about text. A failure shows both the expected part and the whole text.

#![allow(dead_code)] // No test file needs all of them.

pub trait Text: AsRef<str> {
    /// The text with single spaces between its words, so that line wrapping does not matter.
    fn unwrapped(&self) -> String {
        Vec::from_iter(self.as_ref().split_whitespace()).join(" ")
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
