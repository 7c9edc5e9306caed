//! Changes source code by matching its text.

#![allow(dead_code, reason = "no test file needs all of it")]

use std::fs;
use std::path::Path;

/// A change to one place in the source.
#[derive(Clone, Copy)]
pub struct Patch {
    /// The patch's name, which describes the bug.
    pub name: &'static str,
    /// The path from the project's root.
    pub file: &'static str,
    /// The original text, which must occur exactly once in the file.
    pub right: &'static str,
    /// The text that replaces it in the copy.
    pub wrong: &'static str,
}

impl Patch {
    /// Counts how many times the original text occurs in the project's own file.
    pub fn count_matches(&self) -> usize {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(self.file);
        let source = fs::read_to_string(path).expect(self.file);
        source.matches(self.right).count()
    }

    /// Returns the patched `source`.
    #[track_caller]
    pub fn apply(&self, source: &str) -> String {
        replace_once(self.name, source, self.right, self.wrong)
    }

    /// Patches the copy of its file at `path`.
    #[track_caller]
    pub fn apply_to_file(&self, path: &Path) {
        let source = fs::read_to_string(path).expect(self.file);
        fs::write(path, self.apply(&source)).expect(self.file);
    }
}

/// Replaces `old`, which must occur exactly once. `name` says what to update otherwise.
#[track_caller]
pub fn replace_once(name: &str, source: &str, old: &str, new: &str) -> String {
    let places = source.matches(old).count();
    assert!(places == 1, "update {name}: {places} places match\n{old}");
    source.replace(old, new)
}
