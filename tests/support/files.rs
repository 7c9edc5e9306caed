//! Lists the source tree. Shared by the unit tests and the integration tests.

use std::path::{Path, PathBuf};

/// The sorted paths of a directory's entries, without hidden ones such as the Finder's `.DS_Store`.
pub fn list_visible(dir: impl AsRef<Path>) -> Vec<PathBuf> {
    let mut paths: Vec<PathBuf> = std::fs::read_dir(dir)
        .unwrap()
        .map(Result::unwrap)
        .filter(|entry| !entry.file_name().as_encoded_bytes().starts_with(b"."))
        .map(|entry| entry.path())
        .collect();
    paths.sort();
    paths
}
