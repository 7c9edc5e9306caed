//! An in-memory disk that can crash. A crash keeps all synced data and an arbitrary part of the
//! rest.
//!
//! | state after a crash | why a real disk does that |
//! |---|---|
//! | synced data survives | fsync guarantees it |
//! | some unsynced pages survive, and the rest read as zeros | the OS writes pages at any time and in any order |
//! | the length is between the synced and the written length | the OS stores a file's length separately from its pages |
//! | after a rename, either the old or the new file survives | the directory is a file too, and was not synced |
//!
//! [`crash_after`](Disk::crash_after) crashes in the middle of an operation. During a sync, it may
//! fail just the sync instead. The node then exits but the machine stays up. As on Linux, the data
//! remains readable until the next crash, but never reaches the disk.
//!
//! [`fail_after`](Disk::fail_after) fails a single operation, which the node may survive. The disk
//! can also have [too little space](Disk::limit_space) for a second file.

use std::cell::{RefCell, RefMut};
use std::io;
use std::rc::Rc;

use hubcast::journal;

use crate::support::rng::Rng;

/// Page sizes in bytes. Each page survives a crash whole or not at all.
///
/// These are an OS page, a disk sector, and a smaller size for short runs, whose journals often fit
/// in one sector.
const PAGES: [usize; 3] = [4096, 512, 16];

/// One node's disk. Clones share their state, so the disk outlives the node.
#[derive(Clone, Debug, Default)]
pub struct Disk(Rc<RefCell<State>>);

#[derive(Debug, Default)]
struct State {
    /// The journal.
    file: File,
    /// The new journal until the rename, then the old one until the directory is synced.
    other: Option<File>,
    /// Whether a rename is still waiting for a directory sync.
    is_renamed: bool,
    /// Whether writes go to the second file.
    is_writing_other: bool,
    /// The maximum length of the second file, in bytes.
    free_space: Option<usize>,
    /// Whether the journal was opened or set aside since the last sync. If so, a second file always
    /// fits: the node could not start without it, so an operator would free up space.
    is_starting: bool,
    /// The read position in the journal, in bytes.
    read_length: usize,
    /// Operations left before the crash.
    steps_to_crash: Option<u64>,
    /// Operations left before the injected error.
    steps_to_error: Option<u64>,
    /// Whether the node died during a sync.
    has_failed_sync: bool,
}

#[derive(Debug, Default)]
struct File {
    bytes: Vec<u8>,
    /// The prefix that has reached the disk, as of the last sync.
    stored: Vec<u8>,
}

impl File {
    fn sync(&mut self) {
        let synced = self.stored.len();
        self.stored.extend_from_slice(&self.bytes[synced..]);
    }

    /// The write fails, but the OS marks the pages as clean.
    fn fail_sync(&mut self) {
        self.stored.resize(self.bytes.len(), 0);
    }

    /// Replaces the contents with a random state that a crash could leave.
    fn crash(&mut self, rng: &mut Rng) {
        let (synced, written) = (self.stored.len(), self.bytes.len());
        let between = synced + rng.below((written - synced) as u64 + 1) as usize;
        let length = [synced, written, between][rng.below(3) as usize];
        self.stored.resize(length, 0);

        // Each page with unsynced bytes has either reached the disk or not.
        let page_size = PAGES[rng.below(PAGES.len() as u64) as usize];
        let first_page = synced / page_size * page_size;
        for start in (first_page..length).step_by(page_size) {
            let page = start..length.min(start + page_size);
            if rng.chance(0.5) {
                self.stored[page.clone()].copy_from_slice(&self.bytes[page]);
            }
        }
        self.bytes.clone_from(&self.stored);
    }
}

impl Disk {
    pub fn journal(&self) -> Vec<u8> {
        self.0.borrow().file.bytes.clone()
    }

    /// Copies the journal as `cp` would. If the node is writing, the copy is cut off somewhere in
    /// the last turn; `seed` decides where.
    pub fn copy_journal(&self, seed: u64) -> Vec<u8> {
        let mut bytes = self.journal();
        let rng = &mut Rng::new(seed, "what a copy has");
        // A marker follows each sync. The snapshot at the start is fully synced before the file is
        // renamed into place.
        let marker = b"{\"synced\":";
        let is_marker = |at: &usize| bytes[*at..].starts_with(marker);
        let ends: Vec<usize> = (0..bytes.len()).filter(is_marker).collect();
        if let [.., before, _] = ends[..]
            && rng.chance(0.5)
        {
            let synced = before + first_line(&bytes[before..]).len();
            bytes.truncate(synced + rng.below((bytes.len() - synced) as u64 + 1) as usize);
        }
        bytes
    }

    /// The length of the journal in bytes.
    pub fn journal_length(&self) -> usize {
        self.0.borrow().file.bytes.len()
    }

    pub fn with_journal(bytes: Vec<u8>) -> Disk {
        let (disk, stored) = (Disk::default(), bytes.clone());
        disk.0.borrow_mut().file = File { bytes, stored };
        disk
    }

    /// Crashes after `steps` more operations, so that all later ones fail.
    pub fn crash_after(&self, steps: u64) {
        self.0.borrow_mut().steps_to_crash = Some(steps);
    }

    /// Lets `steps` operations succeed, then fails the next one.
    pub fn fail_after(&self, steps: u64) {
        self.0.borrow_mut().steps_to_error = Some(steps);
    }

    pub fn has_crashed(&self) -> bool {
        self.0.borrow().steps_to_crash == Some(0)
    }

    /// Limits the size of a second file.
    pub fn limit_space(&self, bytes: usize) {
        self.0.borrow_mut().free_space = Some(bytes);
    }

    /// Opens the disk for a new process, which reads the journal from the start.
    pub fn open(&self) -> Disk {
        let mut state = self.0.borrow_mut();
        (state.read_length, state.is_starting) = (0, true);
        self.clone()
    }

    /// Simulates a crash of the node or its machine. `seed` decides which unsynced data survives.
    pub fn crash(&self, seed: u64) {
        let state = &mut *self.0.borrow_mut();
        let rng = &mut Rng::new(seed, "what a crash leaves");
        (state.steps_to_crash, state.steps_to_error) = (None, None);

        let has_died_in_sync = std::mem::take(&mut state.has_failed_sync);
        if has_died_in_sync && rng.chance(0.5) {
            // Only the sync failed; the machine keeps running.
            state.target_file().fail_sync();
            state.is_writing_other = false;
            return;
        }

        // A rename that was not synced may be undone. Without a rename, the unfinished second file
        // survives.
        if state.is_renamed
            && let Some(old) = state.other.take()
            && rng.chance(0.5)
        {
            state.file = old;
        }
        state.file.crash(rng);
        (state.is_renamed, state.is_writing_other) = (false, false);
    }

    /// Counts an operation and returns the disk's state. Returns an error if the operation is set
    /// to fail or the disk has crashed.
    fn begin_operation(&mut self) -> io::Result<RefMut<'_, State>> {
        let mut state = self.0.borrow_mut();
        if let Some(steps) = state.steps_to_error {
            state.steps_to_error = steps.checked_sub(1);
            if steps == 0 {
                return Err(io::Error::other("the disk has failed"));
            }
        }
        if state.steps_to_crash == Some(0) {
            return Err(io::Error::other("the node has crashed"));
        }
        state.steps_to_crash = state.steps_to_crash.map(|steps| steps - 1);
        Ok(state)
    }
}

/// The first line, with its newline if it has one.
fn first_line(bytes: &[u8]) -> &[u8] {
    let mut lines = bytes.split_inclusive(|&byte| byte == b'\n');
    lines.next().unwrap_or_default()
}

impl State {
    /// The file being written.
    fn target_file(&mut self) -> &mut File {
        match &mut self.other {
            Some(other) if self.is_writing_other => other,
            _ => &mut self.file,
        }
    }

    /// Whether the last write ran out of space.
    fn is_full(&self) -> bool {
        match (self.free_space, &self.other) {
            (Some(free_space), Some(other)) if self.is_writing_other => {
                other.bytes.len() > free_space && !self.is_starting
            }
            // An abandoned second file leaves no space for the journal.
            (Some(_), Some(_)) => true,
            _ => false,
        }
    }
}

impl journal::Disk for Disk {
    fn read_line(&mut self, line: &mut Vec<u8>) -> io::Result<bool> {
        let state = &mut *self.0.borrow_mut();
        let next = first_line(&state.file.bytes[state.read_length..]);
        line.extend_from_slice(next);
        state.read_length += next.len();
        Ok(!next.is_empty())
    }

    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        // Write first, so that a crash in this operation can leave some of the bytes.
        self.0.borrow_mut().target_file().bytes.extend(bytes);
        if self.begin_operation()?.is_full() {
            Err(io::ErrorKind::StorageFull.into())
        } else {
            Ok(())
        }
    }

    fn sync(&mut self) -> io::Result<()> {
        let result = self.begin_operation().map(|mut state| {
            state.target_file().sync();
            state.is_starting = false;
        });
        if result.is_err() {
            let has_crashed = self.has_crashed();
            let mut state = self.0.borrow_mut();
            if has_crashed {
                state.has_failed_sync = true;
            } else {
                state.target_file().fail_sync();
            }
        }
        result
    }

    fn create(&mut self) -> io::Result<()> {
        let mut state = self.begin_operation()?;
        state.other = Some(File::default());
        state.is_writing_other = true;
        Ok(())
    }

    fn discard(&mut self) {
        let is_removed = self.begin_operation().is_ok();
        let mut state = self.0.borrow_mut();
        state.is_writing_other = false;
        if is_removed {
            state.other = None;
        }
    }

    fn rename(&mut self) -> io::Result<()> {
        let state = &mut *self.begin_operation()?;
        if let Some(other) = &mut state.other {
            std::mem::swap(other, &mut state.file);
            (state.is_renamed, state.is_writing_other) = (true, false);
        }
        Ok(())
    }

    fn keep_copy(&mut self, label: &str) -> io::Result<String> {
        self.begin_operation()?.is_starting = true;
        Ok(format!("journal.{label}"))
    }

    fn sync_folder(&mut self) -> io::Result<()> {
        let mut state = self.begin_operation()?;
        if state.is_renamed {
            (state.other, state.is_renamed) = (None, false);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hubcast::journal::Disk as _;

    fn is_full(done: io::Result<()>) -> bool {
        done.is_err_and(|error| error.kind() == io::ErrorKind::StorageFull)
    }

    fn content(disk: &Disk) -> String {
        let (mut disk, mut text) = (disk.open(), Vec::new());
        while disk.read_line(&mut text).unwrap() {}
        String::from_utf8(text).unwrap()
    }

    /// Runs `steps` and crashes, with many seeds. Returns the distinct resulting contents.
    fn contents_after_crash(steps: impl Fn(&mut Disk) -> io::Result<()>) -> Vec<String> {
        let mut all: Vec<String> = (0..1000)
            .map(|seed| {
                let mut disk = Disk::default();
                steps(&mut disk).unwrap();
                disk.crash(seed);
                content(&disk)
            })
            .collect();
        all.sort();
        all.dedup();
        all
    }

    #[test]
    fn a_crash_keeps_synced_data_and_arbitrary_unsynced_pages() {
        let small = contents_after_crash(|disk| {
            disk.append(b"ab\n")?;
            disk.sync()?;
            disk.append(b"cd")
        });
        assert_eq!(small, ["ab\n", "ab\n\0", "ab\n\0\0", "ab\nc", "ab\ncd"]);
        let page = PAGES[0];
        let pages = |pages: &str| -> String {
            let bytes = |letter: char| match letter {
                '0' => "\0".repeat(page),
                kept => kept.to_string().repeat(page),
            };
            pages.chars().map(bytes).collect()
        };
        let large = contents_after_crash(|disk| {
            disk.append(pages("a").as_bytes())?;
            disk.sync()?;
            disk.append(pages("bcd").as_bytes())
        });
        assert!(large.iter().all(|left| left.starts_with(&pages("a"))));
        for kept in ["a", "abcd", "a0cd", "ab0d", "abc0", "a00d", "a000"] {
            assert!(
                large.contains(&pages(kept)),
                "some crash should leave the pages {kept:?}, where 0 is a zeroed page"
            );
        }
    }

    #[test]
    fn a_rename_is_durable_only_after_a_directory_sync() {
        let renamed = |disk: &mut Disk| {
            disk.append(b"old")?;
            disk.sync()?;
            disk.create()?;
            disk.append(b"new")?;
            disk.sync()?;
            disk.rename()
        };
        assert_eq!(contents_after_crash(renamed), ["new", "old"]);
        let synced = |disk: &mut Disk| renamed(disk).and_then(|()| disk.sync_folder());
        assert_eq!(contents_after_crash(synced), ["new"]);
    }

    #[test]
    fn an_oversized_second_file_fills_the_disk_until_discarded() {
        let mut disk = Disk::default();
        disk.limit_space(3);
        disk.append(b"as long as it likes").unwrap();
        disk.create().unwrap();
        disk.append(b"new").unwrap();
        assert!(is_full(disk.append(b"!")));
        disk.crash(0);
        assert!(is_full(disk.append(b"more")));
        disk.discard();
        disk.append(b"more").unwrap();
    }

    #[test]
    fn data_from_a_failed_sync_can_be_readable_until_a_crash() {
        let is_readable_then_lost = |seed| {
            let mut disk = Disk::default();
            disk.crash_after(1);
            disk.append(b"ab").unwrap();
            assert!(disk.sync().is_err());
            disk.crash(seed);
            let readable = content(&disk);
            disk.append(b"cd").unwrap();
            disk.sync().unwrap();
            disk.crash(seed);
            readable == "ab" && content(&disk) == "\0\0cd"
        };
        assert!((0..100).any(is_readable_then_lost));
    }

    #[test]
    fn the_disk_crashes_after_the_given_number_of_operations() {
        let mut disk = Disk::default();
        disk.crash_after(2);
        disk.append(b"a").unwrap();
        disk.sync().unwrap();
        assert!(disk.append(b"b").is_err());
        assert!(disk.sync().is_err(), "a crash should be permanent");
    }
}
