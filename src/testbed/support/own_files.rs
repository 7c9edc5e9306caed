//! Which files in a directory are the testbed's. Only those are ever replaced or deleted.
//!
//! A name proves nothing, because users save and edit files beside a run, even while it goes on. So
//! whoever writes a file adds it to the directory's [`LIST`], with a *stamp*: its length and its
//! modification time. A file that is not listed, or has another stamp, is the user's. Only the
//! rounding of an archive or a copy may change the time.
//!
//! What still grows, such as a log, is listed as [`OPEN`] until the run [seals](seal) it.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::files::{PART, is_taken, list_paths, move_aside, write_whole};

/// Holds a stamp, a space, a relative path and a NUL for each file. A later entry wins.
pub const LIST: &str = ".own-files";

/// The stamp of a file that is still being written. For a directory, it covers all the contents.
const OPEN: &str = "open";

/// A second, in nanoseconds.
const SECOND: u128 = 1_000_000_000;

/// What archives and file systems round times to, in nanoseconds: zip and FAT, tar, exFAT, Node.js,
/// and all that are finer.
const TIME_UNITS: [u128; 5] = [2 * SECOND, SECOND, 10_000_000, 1_000_000, FLOAT_ERROR];

/// How far a time may move on its way through a floating-point number, in nanoseconds.
const FLOAT_ERROR: u128 = 1000;

/// The directories in which this process has claimed something since it last sealed them. The
/// functions here hold this lock while they write, so that [`seal_all`] can have the last word.
static UNSEALED: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());

fn lock() -> MutexGuard<'static, BTreeSet<PathBuf>> {
    UNSEALED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Reserves `name`, a path below `directory`, for something that grows until it is [sealed](seal).
///
/// # Errors
///
/// If something of the user's cannot be moved aside, or the list cannot be written.
pub fn claim(directory: &Path, name: &str) -> io::Result<PathBuf> {
    let mut unsealed = lock();
    // Temporary directories are deleted instead of sealed.
    unsealed.retain(|other| other.exists());
    unsealed.insert(directory.into());

    let path = make_way(directory, name)?;
    append(directory, &encode(OPEN, name.as_ref()))?;
    Ok(path)
}

/// A [claimed](claim) file that stops growing for [`seal_all`], even if its writer goes on.
pub struct GrowingFile(pub File);

impl Write for GrowingFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let _lock = lock();
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// Writes the file `name` in `directory`, completely or not at all.
///
/// # Errors
///
/// If that fails. The error names the file.
pub fn write(directory: &Path, name: &str, text: &str) -> io::Result<()> {
    // Only listing the file takes the lock, so that a write that hangs cannot hold up a signal.
    let add_to_list = |()| {
        let _lock = lock();
        append(directory, &encode_current(directory, name.as_ref()))
    };
    make_way(directory, name)
        .and_then(|path| write_whole(&path, text.as_bytes()))
        .and_then(add_to_list)
        .map_err(|error| io::Error::new(error.kind(), format!("{name}: {error}")))
}

/// Stamps what was [claimed](claim), so that it becomes the user's if it changes from now on.
pub fn seal(directory: &Path) {
    let mut unsealed = lock();
    unsealed.remove(directory);
    restamp(directory);
}

/// [Seals](seal) all that is still open, before the process ends. Other threads cannot write their
/// own files until the result is dropped.
pub fn seal_all() -> impl Sized {
    let unsealed = lock();
    for directory in unsealed.iter() {
        restamp(directory);
    }
    unsealed
}

fn restamp(directory: &Path) {
    let mut entries = Vec::new();
    for name in find_all(directory) {
        entries.extend(encode_current(directory, &name));
    }
    if is_taken(&directory.join(LIST)) {
        let _ = write_whole(&directory.join(LIST), &entries);
    }
}

/// The testbed's files and directories, as paths below `directory`. A directory comes before its
/// contents.
pub fn find_all(directory: &Path) -> Vec<PathBuf> {
    let list = List::read(directory);
    let names = list_paths(directory).into_iter();
    names.filter(|name| list.has(directory, name)).collect()
}

/// Moves aside whatever the user has under `name`, and returns the path.
fn make_way(directory: &Path, name: &str) -> io::Result<PathBuf> {
    let path = directory.join(name);
    if is_taken(&path) && !List::read(directory).has(directory, name.as_ref()) {
        move_aside(&path)?;
    }
    Ok(path)
}

/// The stamp of each listed path.
struct List(BTreeMap<PathBuf, String>);

impl List {
    fn read(directory: &Path) -> List {
        let bytes = fs::read(directory.join(LIST)).unwrap_or_default();
        let entries = bytes.split_inclusive(|byte| *byte == 0);
        List(entries.filter_map(decode).collect())
    }

    /// Whether `name` is listed, and unchanged or still open, or is left from an interrupted write.
    fn has(&self, directory: &Path, name: &Path) -> bool {
        let is_open = |path: &Path| self.0.get(path).is_some_and(|stamp| stamp == OPEN);
        let has_stamp = |listed: &String| is_same_stamp(listed, &read_stamp(directory, name));
        name.ancestors().any(is_open)
            || name.extension() == Some(PART.as_ref())
            || self.0.get(name).is_some_and(has_stamp)
    }
}

fn is_same_stamp(listed: &str, found: &str) -> bool {
    match (parse_stamp(listed), parse_stamp(found)) {
        (Some((length, time)), Some((found_length, found_time))) => {
            length == found_length && is_rounded_to(time, found_time)
        }
        _ => listed == found,
    }
}

/// A file's length, and its time in nanoseconds.
fn parse_stamp(stamp: &str) -> Option<(&str, u128)> {
    let (length, time) = stamp.split_once('@')?;
    Some((length, time.replace('.', "").parse().ok()?))
}

/// Whether rounding `time` up or down can give `rounded`. Being close is not enough, because a
/// script may edit a file right after the run.
fn is_rounded_to(time: u128, rounded: u128) -> bool {
    let is_result = |multiple: u128| multiple.abs_diff(rounded) <= FLOAT_ERROR;
    TIME_UNITS
        .into_iter()
        .any(|unit| is_result(time - time % unit) || is_result(time.next_multiple_of(unit)))
}

fn read_stamp(directory: &Path, name: &Path) -> String {
    match directory.join(name).symlink_metadata() {
        // Adding a file changes a directory's time, but only empty directories are deleted.
        Ok(found) if found.is_dir() => "directory".into(),
        Ok(file) => format!("{}@{}.{:09}", file.len(), file.mtime(), file.mtime_nsec()),
        Err(_) => "missing".into(),
    }
}

fn append(directory: &Path, entry: &[u8]) -> io::Result<()> {
    let path = directory.join(LIST);
    let mut list = File::options().append(true).create(true).open(path)?;
    list.write_all(entry)
}

fn encode_current(directory: &Path, name: &Path) -> Vec<u8> {
    encode(&read_stamp(directory, name), name)
}

fn encode(stamp: &str, name: &Path) -> Vec<u8> {
    [stamp.as_bytes(), b" ", name.as_os_str().as_bytes(), b"\0"].concat()
}

/// Returns an entry's path and stamp; `None` if it was cut short.
fn decode(entry: &[u8]) -> Option<(PathBuf, String)> {
    let mut parts = entry.strip_suffix(b"\0")?.splitn(2, |byte| *byte == b' ');
    let stamp = str::from_utf8(parts.next()?).ok()?;
    Some((OsStr::from_bytes(parts.next()?).into(), stamp.into()))
}
