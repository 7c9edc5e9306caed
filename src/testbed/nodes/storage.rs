//! Tells the trouble of the machine's file systems from a program's own.
//!
//! This module needs `unsafe` code, because std cannot ask whether a file may be executed.
#![allow(unsafe_code)]

use std::ffi::{CString, c_char, c_int};
use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use super::group::IS_LINUX;
use super::rlimit::{Resource, UNLIMITED};

unsafe extern "C" {
    fn access(path: *const c_char, mode: c_int) -> c_int;
}

/// `X_OK`, the same on every Unix.
const EXECUTE: c_int = 1;

/// The errors of a directory that takes no files: `EIO`, `EACCES`, `EEXIST`, `ENOTDIR`, `ENOSPC`,
/// `EROFS` and `EDQUOT`.
const WRITE_ERRORS: [i32; 7] = [5, 13, 17, 20, 28, 30, if IS_LINUX { 122 } else { 69 }];

/// What `ulimit -f` does to a program: a signal, as Rust, Java and shells report it, or an error.
const SIZE_LIMIT_SYMPTOMS: [&str; 4] = [
    "sigxfsz",
    "exit status 153",
    "file size limit exceeded",
    "file too large",
];

/// How many bytes a trial write has, unless `ulimit -f` is lower.
const TRIAL_SIZE: u64 = 1 << 20;

/// Whether this user may execute a file. Nobody may on a file system that is mounted `noexec`.
pub fn may_execute(path: &Path) -> bool {
    // SAFETY: access(2) only reads the string, which ends with a zero byte.
    let is_allowed = |path: CString| unsafe { access(path.as_ptr(), EXECUTE) } == 0;
    CString::new(path.as_os_str().as_bytes()).is_ok_and(is_allowed)
}

/// Names `ulimit -f`, if it is set and a program's exit status and stderr, `output`, point to it.
pub fn find_size_limit(output: &str) -> Option<String> {
    let (output, limit) = (output.to_lowercase(), size_limit());
    let has_symptom = SIZE_LIMIT_SYMPTOMS.iter().any(|it| output.contains(it));
    (limit < UNLIMITED && has_symptom)
        .then(|| format!("ulimit -f allows only {limit} bytes per file"))
}

/// The limit of `ulimit -f`, in bytes.
pub fn size_limit() -> u64 {
    Resource::FileSize.limits().map_or(UNLIMITED, |it| it.soft)
}

/// Says why a program could not write a file, given its exit status and stderr as `output`.
///
/// A program's word is not enough. Returns `None` unless the testbed cannot write in one of `dirs`
/// either.
pub fn find_write_error(output: &str, dirs: &[&Path]) -> Option<String> {
    let output = output.to_lowercase();
    let is_reported = |code: &i32| {
        let error = io::Error::from_raw_os_error(*code).to_string();
        let words = error.split(" (").next().unwrap_or(&error);
        output.contains(&words.to_lowercase())
    };
    if !WRITE_ERRORS.iter().any(is_reported) {
        return None;
    }

    dirs.iter().find_map(|dir| {
        let error = try_writing(dir, TRIAL_SIZE.min(size_limit())).err()?;
        let is_rejected = WRITE_ERRORS.contains(&error.raw_os_error()?);
        is_rejected.then(|| format!("{}: {error}", dir.display()))
    })
}

/// Writes a file of `size` bytes in `dir`, and deletes it.
fn try_writing(dir: &Path, size: u64) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    let path = dir.join(format!(".trial-{:x}", RandomState::new().hash_one(())));
    let mut file = File::create_new(&path)?;
    fs::remove_file(path)?;

    file.write_all(&vec![1; size as usize])?;
    file.sync_data()
}
