//! A journal's files: the journal itself, a lock, and the replacement written during compaction.
//!
//! The journal is `DIR/<node>.journal`. The lock is held on a separate file, `DIR/<node>.lock`,
//! because a lock on the journal would be lost when the journal is replaced. The OS releases the
//! lock when the process exits, even after a crash. A journal from another cluster is kept as
//! `DIR/<node>.journal.<cluster ID>`.
//!
//! Files can be deleted, moved or replaced under a running node, which would keep writing to an
//! unlinked file that a restart cannot find. Each sync therefore ends by checking that both paths
//! still refer to the open files. That costs far less than the sync itself.
//!
//! Network shares and VM shared folders may not support locking or syncing directories. The node
//! still runs there, and [`Files::open`] returns a warning. Syncing the journal file itself is
//! always required.

use std::ffi::c_int;
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use hubcast::journal::Disk;
use hubcast::stdio::MAX_LINE;

/// The files of one node's journal.
#[derive(Debug)]
pub struct Files {
    dir: PathBuf,
    /// The journal's path.
    path: PathBuf,
    replacement_path: PathBuf,
    /// Writes always append, regardless of the read position.
    file: BufReader<File>,
    /// Open during compaction.
    replacement: Option<File>,
    lock_path: PathBuf,
    /// The lock is held while this file is open.
    lock: File,
}

/// Whether the file system supports an operation that the node can do without.
#[derive(Debug)]
enum Support {
    /// The operation succeeded.
    Present,
    /// It is unsupported, as this error shows.
    Missing(io::Error),
}

/// Returns a function for `map_err` that adds the failed action and the path to an error.
fn describe(verb: &'static str, path: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| {
        let text = format!("cannot {verb} {}: {error}", path.display());
        io::Error::new(error.kind(), text)
    }
}

impl Files {
    /// Opens and locks `node`'s journal in `dir`, creating both if needed. Also returns a warning
    /// for each unsupported file system feature.
    ///
    /// # Errors
    ///
    /// File system errors, with the path. Also fails if another process holds the lock, or if
    /// `node` is not a valid file name.
    pub fn open(dir: &Path, node: &str) -> io::Result<(Files, Vec<String>)> {
        // The name comes from a message, and must not lead out of `dir`.
        if node.starts_with('.') || node.contains(['/', '\0']) {
            return Err(io::Error::other(format!(
                "to keep a journal, the node ID must be a valid file name, not {node}"
            )));
        }

        create_dirs(dir)?;
        let path_of = |extension: &str| dir.join(format!("{node}.{extension}"));
        let lock_path = path_of("lock");
        let (lock, lock_support) = lock(&lock_path)?;

        let mut warnings = Vec::new();
        if let Support::Missing(error) = lock_support {
            warnings.push(format!(
                "the file system does not support locks ({error}): nothing stops a second process \
                 from opening this journal and corrupting it"
            ));
        }

        // There is nothing to sync yet. This only finds out whether later syncs will work.
        let sync_support = sync_dir(dir)?;
        if let Support::Missing(error) = sync_support {
            warnings.push(format!(
                "the file system cannot sync directories ({error}): if the machine crashes, a new \
                 journal may vanish or an old one reappear. If only the node crashes, nothing is \
                 lost"
            ));
        }

        let path = path_of("journal");
        let file = OpenOptions::new()
            .read(true)
            .append(true)
            .create(true)
            .open(&path)
            .map_err(describe("open", &path))?;

        let files = Files {
            dir: dir.to_owned(),
            replacement_path: path_of("journal.new"),
            file: BufReader::new(file),
            replacement: None,
            path,
            lock_path,
            lock,
        };
        Ok((files, warnings))
    }

    /// The journal's path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The file being written and its path: the replacement if there is one, or else the journal.
    fn current_file(&self) -> (&File, &Path) {
        match &self.replacement {
            Some(replacement) => (replacement, &self.replacement_path),
            None => (self.file.get_ref(), &self.path),
        }
    }

    /// Checks that a restart would find the journal, and that no other process can lock it.
    fn check_paths(&self) -> io::Result<()> {
        check_path(&self.path, self.file.get_ref())?;
        check_path(&self.lock_path, &self.lock)
    }
}

/// Checks that `path` still refers to `file`.
fn check_path(path: &Path, file: &File) -> io::Result<()> {
    let cause = match fs::metadata(path) {
        Ok(found) => {
            // The device and inode numbers identify a file, whatever its name.
            let opened = file.metadata().map_err(describe("check", path))?;
            if (found.dev(), found.ino()) == (opened.dev(), opened.ino()) {
                return Ok(());
            }
            "replaced"
        }
        Err(error) if error.kind() == ErrorKind::NotFound => "removed",
        Err(error) => return Err(describe("check", path)(error)),
    };

    // If the whole directory is gone, name that instead of the file.
    let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty());
    let missing_dir = dir.filter(|dir| !dir.exists());
    Err(io::Error::other(format!(
        "{} was {cause} while the node was running. Exiting, because anything stored from now on \
         would be lost on restart",
        missing_dir.unwrap_or(path).display()
    )))
}

/// Durably creates a directory and its missing ancestors.
fn create_dirs(dir: &Path) -> io::Result<()> {
    let parent = match dir.parent() {
        Some(parent) if parent.as_os_str().is_empty() => Path::new("."),
        Some(parent) => parent,
        None => return Ok(()),
    };
    if dir.is_dir() {
        return Ok(());
    }

    create_dirs(parent)?;
    match fs::create_dir(dir) {
        // Another node may have created it meanwhile.
        Err(_) if dir.is_dir() => {}
        result => result.map_err(describe("create the directory", dir))?,
    }

    // A directory's name is stored in its parent.
    sync_dir(parent).map(|_| ())
}

/// Syncs `dir`, if the file system supports that.
fn sync_dir(dir: &Path) -> io::Result<Support> {
    let opened = File::open(dir).map_err(describe("open", dir))?;
    match sync_with_fallback(&opened, File::sync_all) {
        Ok(()) => Ok(Support::Present),
        Err(error) if is_unsupported(&error) => Ok(Support::Missing(error)),
        Err(error) => Err(describe("sync", dir)(error)),
    }
}

/// Syncs `file` with `sync`, or with a plain `fsync` if the file system does not support that.
///
/// On macOS, the standard library syncs with `F_FULLFSYNC`, which SMB shares reject. Other errors
/// are final: after a failed write-back, a second sync can succeed although the data is lost.
fn sync_with_fallback(file: &File, sync: fn(&File) -> io::Result<()>) -> io::Result<()> {
    // std has no plain `fsync` on macOS. Calling it is safe: it accesses no memory, and an invalid
    // descriptor only makes it fail.
    unsafe extern "C" {
        safe fn fsync(descriptor: c_int) -> c_int;
    }

    match sync(file) {
        Err(error) if is_unsupported(&error) => match fsync(file.as_raw_fd()) {
            0 => Ok(()),
            _ => Err(io::Error::last_os_error()),
        },
        result => result,
    }
}

/// Whether a lock or sync failed because the file system does not support it.
fn is_unsupported(error: &io::Error) -> bool {
    /// "Bad file descriptor": some file systems only sync files opened for writing.
    const EBADF: i32 = 9;
    /// "Operation not supported" on macOS. Linux does not use this number for files.
    const ENOTSUP: i32 = 45;
    /// "No locks available": NFS without its lock service.
    const ENOLCK: i32 = if cfg!(target_os = "linux") { 37 } else { 77 };

    matches!(
        error.kind(),
        ErrorKind::Unsupported | ErrorKind::InvalidInput
    ) || matches!(error.raw_os_error(), Some(EBADF | ENOTSUP | ENOLCK))
}

/// Creates the file at `path`, and locks it if the file system supports locks.
fn lock(path: &Path) -> io::Result<(File, Support)> {
    let file = File::create(path).map_err(describe("open", path))?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => Err(io::Error::other(format!(
            "another process has locked {}; a journal can only be used by one process at a time",
            path.display()
        ))),
        Err(TryLockError::Error(error)) if is_unsupported(&error) => {
            Ok((file, Support::Missing(error)))
        }
        Err(TryLockError::Error(error)) => Err(describe("lock", path)(error)),
        Ok(()) => Ok((file, Support::Present)),
    }
}

/// Creates a file at the first free path of `name`, `name.2`, `name.3` and so on.
fn create_unused(name: &Path) -> io::Result<(File, PathBuf)> {
    let mut path = name.to_owned();
    let mut attempt = 1;
    loop {
        match File::create_new(&path) {
            Ok(file) => return Ok((file, path)),
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
            Err(error) => return Err(describe("create", &path)(error)),
        }

        attempt += 1;
        path = name.to_owned();
        path.as_mut_os_string().push(format!(".{attempt}"));
    }
}

impl Disk for Files {
    fn read_line(&mut self, line: &mut Vec<u8>) -> io::Result<bool> {
        // The limit keeps a foreign file with no newlines from exhausting memory.
        let length = self
            .file
            .by_ref()
            .take(MAX_LINE as u64)
            .read_until(b'\n', line);
        Ok(length.map_err(describe("read", &self.path))? > 0)
    }

    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        let (mut file, path) = self.current_file();
        file.write_all(bytes).map_err(describe("write", path))
    }

    fn sync(&mut self) -> io::Result<()> {
        let (file, path) = self.current_file();
        sync_with_fallback(file, File::sync_data).map_err(describe("sync", path))?;
        self.check_paths()
    }

    fn create(&mut self) -> io::Result<()> {
        let path = &self.replacement_path;
        self.replacement = Some(File::create(path).map_err(describe("open", path))?);
        Ok(())
    }

    fn discard(&mut self) {
        self.replacement = None;
        // If the file cannot be removed, the next `create` empties it or returns an error.
        let _ = fs::remove_file(&self.replacement_path);
    }

    fn rename(&mut self) -> io::Result<()> {
        // Close the old journal first: some network shares cannot replace an open file. If the
        // rename fails, the node exits.
        if let Some(replacement) = self.replacement.take() {
            self.file = BufReader::new(replacement);
        }
        fs::rename(&self.replacement_path, &self.path).map_err(describe("replace", &self.path))
    }

    fn keep_copy(&mut self, label: &str) -> io::Result<String> {
        // Copy, because a rename would briefly leave no journal, and hard links aren't portable.
        let mut journal = File::open(&self.path).map_err(describe("open", &self.path))?;
        let (mut copy, path) = create_unused(&self.path.with_added_extension(label))?;

        // Leave no partial copy behind that could be mistaken for the whole journal.
        let copied = io::copy(&mut journal, &mut copy);
        if let Err(error) = copied.and_then(|_| sync_with_fallback(&copy, File::sync_all)) {
            let _ = fs::remove_file(&path);
            return Err(describe("write", &path)(error));
        }

        self.sync_folder()?;
        Ok(path.display().to_string())
    }

    fn sync_folder(&mut self) -> io::Result<()> {
        // If this is unsupported, `open` has already warned.
        sync_dir(&self.dir)?;
        self.check_paths()
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn only_an_unsupported_sync_falls_back_to_fsync() {
        let rejected = |_: &File| Err(io::Error::from_raw_os_error(45));
        let failed = |_: &File| Err(io::Error::from_raw_os_error(5));
        let error_of = |path: &Path, sync: fn(&File) -> io::Result<()>| {
            let file = File::open(path).unwrap();
            sync_with_fallback(&file, sync).err()?.raw_os_error()
        };
        let file = std::env::current_exe().unwrap();
        assert_eq!(error_of(&file, rejected), None);
        assert_eq!(error_of(&file, failed), Some(5));
        // The EINVAL from this file system proves that `fsync` was called.
        assert_eq!(error_of(Path::new("/proc"), rejected), Some(22));
    }

    #[test]
    fn unsupported_directory_sync_is_not_an_error() {
        // As on some network shares, directories in /proc cannot be synced.
        let support = sync_dir(Path::new("/proc")).unwrap();
        assert!(
            matches!(support, Support::Missing(error) if error.kind() == ErrorKind::InvalidInput)
        );
        assert!(sync_dir(Path::new("/none")).is_err());
        let other = io::Error::from_raw_os_error(5);
        assert!(
            !is_unsupported(&other),
            "a disk error should not count as missing support"
        );
    }
}
