//! Which files in a run's directory may be deleted.
//!
//! Users keep notes and stories next to a run, so a directory is never removed wholesale. The
//! testbed deletes its own files by name, and the directory only once it is empty.
//!
//! The directory is also the nodes' working directory. When it is reused, the new nodes must not
//! find the state of the old ones, so the files that appear while nodes are running are listed in
//! [`NODE_FILES`].

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The files that the testbed writes to the top level of a run's directory.
const OWN_FILES: [&str; 12] = [
    "frontier.svg",
    "history.edn",
    "history.jsonl",
    "history.txt",
    "jepsen.log",
    "maelstrom.log",
    "messages.jsonl",
    "report.html",
    "results.edn",
    "results.json",
    "story.svg",
    NODE_FILES,
];

/// The list of the files and directories that nodes created: relative paths, separated by NUL.
const NODE_FILES: &str = ".node-files";

/// The directories in which nodes are running, each with the paths that it held before they started.
static WATCHED: Mutex<BTreeMap<PathBuf, BTreeSet<PathBuf>>> = Mutex::new(BTreeMap::new());

/// Deletes the testbed's files from a run's directory, and the directory if nothing else is in it.
/// Whatever cannot be deleted stays.
pub fn delete(directory: &Path) {
    let _ = delete_own_files(directory);
    let _ = fs::remove_dir(directory);
}

/// Prepares a directory for another run: deletes the files of the testbed and of the previous nodes.
///
/// # Errors
///
/// If one of the testbed's files cannot be deleted.
pub fn clear(directory: &Path) -> io::Result<()> {
    let list = directory.join(NODE_FILES);
    let modified = |path: &Path| path.symlink_metadata()?.modified();
    if let (Ok(names), Ok(listed_at)) = (fs::read(&list), modified(&list)) {
        let names: BTreeSet<&Path> = names
            .split(|byte| *byte == 0)
            .map(|name| Path::new(OsStr::from_bytes(name)))
            .collect();
        // In reverse order, a directory comes after its contents.
        for name in list_paths(directory).iter().rev() {
            let path = directory.join(name);
            // A file that has changed since is no longer the node's.
            if names.contains(name.as_path())
                && fs::remove_dir(&path).is_err()
                && modified(&path).is_ok_and(|time| time <= listed_at)
            {
                let _ = fs::remove_file(path);
            }
        }
    }
    delete_own_files(directory)
}

fn delete_own_files(directory: &Path) -> io::Result<()> {
    let logs = directory.join("node-logs");
    for entry in entries(&logs) {
        if let Some(node) = entry.file_name().to_string_lossy().strip_suffix(".times") {
            delete_journal(&directory.join("data"), node);
            delete_file(&logs.join(format!("{node}.log")))?;
            delete_file(&entry.path())?;
        }
    }
    let _ = fs::remove_dir(logs);
    OWN_FILES
        .iter()
        .try_for_each(|name| delete_file(&directory.join(name)))
}

/// Deletes the journal of a hubcast node, and its data directory if nothing else is in it.
pub fn delete_journal(data_dir: &Path, node: &str) {
    for extension in ["journal", "journal.new", "lock"] {
        let _ = fs::remove_file(data_dir.join(format!("{node}.{extension}")));
    }
    let _ = fs::remove_dir(data_dir);
}

fn delete_file(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

/// The entries of a directory that can be read.
fn entries(directory: &Path) -> impl Iterator<Item = fs::DirEntry> + use<> {
    fs::read_dir(directory).into_iter().flatten().flatten()
}

/// The directories directly inside `parent`, without symlinks.
pub fn subdirectories(parent: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    entries(parent)
        .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
        .map(|entry| entry.path())
}

/// Everything below `directory`, as relative paths. Symlinks are not followed.
fn list_paths(directory: &Path) -> BTreeSet<PathBuf> {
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

/// Attributes new files in a directory to the nodes, until it is dropped.
#[derive(Debug)]
pub struct NodeFiles(PathBuf);

impl NodeFiles {
    /// Call this before the nodes start.
    pub fn watch(directory: &Path) -> NodeFiles {
        let before = list_paths(directory);
        watched().insert(directory.into(), before);
        NodeFiles(directory.into())
    }

    /// Ends all watches, for a process that exits without running destructors.
    pub fn finish_all() {
        for (directory, before) in std::mem::take(&mut *watched()) {
            write_node_files(&directory, &before);
        }
    }
}

impl Drop for NodeFiles {
    fn drop(&mut self) {
        if let Some(before) = watched().remove(&self.0) {
            write_node_files(&self.0, &before);
        }
    }
}

fn watched() -> MutexGuard<'static, BTreeMap<PathBuf, BTreeSet<PathBuf>>> {
    WATCHED.lock().unwrap_or_else(PoisonError::into_inner)
}

fn write_node_files(directory: &Path, before: &BTreeSet<PathBuf>) {
    let after = list_paths(directory);
    let names: Vec<&[u8]> = after
        .difference(before)
        .filter(|path| !path.starts_with("node-logs"))
        .filter(|path| !OWN_FILES.iter().any(|own| path.as_os_str() == *own))
        // Users save these while `play` is running.
        .filter(|path| {
            path.extension()
                .is_none_or(|end| end != "story" && end != "html")
        })
        .map(|path| path.as_os_str().as_bytes())
        .collect();
    if !names.is_empty() {
        // Without the list, the files stay.
        let _ = fs::write(directory.join(NODE_FILES), names.join(&0));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::in_scratch_folder;

    fn write(directory: &Path, names: &[&str]) {
        for path in names.iter().map(|name| directory.join(name)) {
            fs::create_dir_all(path.parent().expect("a parent")).expect("a directory");
            fs::write(path, "").expect("a file");
        }
    }

    fn files(directory: &Path) -> Vec<String> {
        list_paths(directory)
            .iter()
            .filter(|path| directory.join(path).is_file())
            .map(|path| path.display().to_string())
            .collect()
    }

    #[test]
    fn deleting_a_run_spares_everything_that_the_testbed_did_not_write() {
        in_scratch_folder(|run| {
            let own = [
                "report.html",
                "node-logs/n0.log",
                "node-logs/n0.times",
                "data/n0.journal",
            ];
            write(run, &own);
            delete(run);
            assert!(!run.exists());

            let others = [
                "bug.story",
                "copy/report.html",
                "data/notes",
                "node-logs/mine.log",
            ];
            write(run, &own);
            write(run, &others);
            delete(run);
            assert_eq!(files(run), others);
        });
    }

    #[test]
    fn a_reused_directory_loses_the_nodes_files_and_keeps_the_users() {
        in_scratch_folder(|run| {
            write(run, &["before.txt"]);
            let watch = NodeFiles::watch(run);
            write(run, &["state.json", "db/n0/log", "during.story"]);
            drop(watch);
            write(run, &["db/after.txt"]);
            clear(run).expect("a directory");
            assert_eq!(files(run), ["before.txt", "db/after.txt", "during.story"]);
        });
    }
}
