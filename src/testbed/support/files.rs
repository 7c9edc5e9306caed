//! Lists directories, and writes files without harming those that are there.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

/// The extension of a file that [`write_whole`] has not finished.
pub const PART: &str = "hubcast-part";

/// A directory's readable entries.
pub fn entries(directory: &Path) -> impl Iterator<Item = fs::DirEntry> + use<> {
    fs::read_dir(directory).into_iter().flatten().flatten()
}

/// The immediate subdirectories of `parent`, excluding symlinks.
pub fn subdirectories(parent: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    entries(parent)
        .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
        .map(|entry| entry.path())
}

/// Everything below `directory`, as relative paths. Symlinks are not followed.
pub fn list_paths(directory: &Path) -> BTreeSet<PathBuf> {
    let (mut paths, mut pending) = (BTreeSet::new(), vec![PathBuf::new()]);
    while let Some(parent) = pending.pop() {
        for entry in entries(&directory.join(&parent)) {
            let path = parent.join(entry.file_name());
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                pending.push(path.clone());
            }
            paths.insert(path);
        }
    }
    paths
}

/// Whether anything has this name, even a symlink that leads nowhere.
pub fn is_taken(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

/// Where to save a file without replacing one of the user's: `STEM.EXTENSION`, or else
/// `STEM-2.EXTENSION` and so on. Only a file whose text `is_ours` may be replaced.
pub fn choose_path(stem: &Path, extension: &str, is_ours: impl Fn(&str) -> bool) -> PathBuf {
    let numbered = |number: u32| match number {
        1 => with_suffix(stem, &format!(".{extension}")),
        _ => with_suffix(stem, &format!("-{number}.{extension}")),
    };
    let is_usable = |path: &PathBuf| match path.symlink_metadata() {
        Ok(found) => found.is_file() && fs::read_to_string(path).is_ok_and(|it| is_ours(&it)),
        Err(_) => true,
    };
    (1..).map(numbered).find(is_usable).unwrap_or_default()
}

/// Renames a file to `NAME.1`, `NAME.2` or the next free name, and returns the new path.
///
/// # Errors
///
/// If the rename fails.
pub fn move_aside(path: &Path) -> io::Result<PathBuf> {
    let free = (1..)
        .map(|number: u32| with_suffix(path, &format!(".{number}")))
        .find(|name| !is_taken(name))
        .unwrap_or_default();
    fs::rename(path, &free).map(|()| free)
}

/// Writes a file under a temporary name, and renames it to `path`. So neither a full disk nor a
/// signal leaves a part of it there, which would later pass for an edit. A script is executable.
///
/// # Errors
///
/// If the file cannot be written. Whatever was at `path` is then still there.
pub fn write_whole(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let temporary = with_suffix(path, &format!(".{PART}"));
    let mode = if bytes.starts_with(b"#!") {
        0o777
    } else {
        0o666
    };

    let mut options = File::options();
    options.write(true).create(true).truncate(true).mode(mode);
    options
        .open(&temporary)
        .and_then(|mut file| file.write_all(bytes))
        .and_then(|()| fs::rename(&temporary, path))
        .inspect_err(|_| drop(fs::remove_file(&temporary)))
}

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}
