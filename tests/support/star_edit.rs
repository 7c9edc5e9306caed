//! Edits a copy of the star.

use std::fs;
use std::path::Path;

/// Replaces `old`, which must occur exactly once in `star.rs` and `star/link.rs` under `src`.
pub fn replace(src: &Path, old: &str, new: &str) {
    let mut count = 0;
    for path in [src.join("star.rs"), src.join("star/link.rs")] {
        let text = fs::read_to_string(&path).unwrap();
        count += text.matches(old).count();
        fs::write(path, text.replace(old, new)).unwrap();
    }
    assert_eq!(count, 1, "occurrences of {old}");
}
