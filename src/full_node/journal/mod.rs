//! The *journal*: an append-only file from which a node restores its state on restart.
//!
//! Each line is a *record*: a CRC-32 followed by the JSON it covers. This journal holds the
//! [items](crate::workload) of two [turns](crate::node):
//!
//! ```text
//! 69eb7363 {"journal":8,"node":"n3","workload":"broadcast"}    the header: format, node, workload
//! df2ff689 {"epoch":17}           the node starts, as incarnation 17
//! b4ec62f9 {"synced":80}          a sync marker: the 80 bytes before it were synced
//! 14c29a32 {"items":[3,5,8]}      one turn's new items
//! 02fa844d {"synced":130}
//! 4dd819c7 {"items":[4]}          the next turn's new items
//! 4ab2ba56 {"synced":177}
//! ```
//!
//! **Compaction.** Once the journal is several times larger than a *snapshot* of the same state,
//! the node writes the snapshot to a second file and renames it over the journal:
//!
//! ```text
//! 69eb7363 {"journal":8,"node":"n3","workload":"broadcast"}
//! a1c3f677 {"holds":[]}           this journal begins with a snapshot
//! df2ff689 {"epoch":17}
//! 1e13ca5b {"holds":[[3,5],8]}    items 3 to 5, and 8
//! 1be1b50c {"synced":131}
//! ```
//!
//! If the second file does not fit on the disk, the node deletes it and logs a warning. It keeps
//! the original, which is complete, and retries once that has doubled in size.
//!
//! **Atomic turns.** Records are limited in length so that the node can read back whatever it
//! writes. A long turn spans several records, all but the last marked as continued:
//! `{"items":[...],"more":true}`. If the last one is lost in a crash, the whole turn is discarded.
//!
//! **Recovery.** Until a sync returns, the OS may write a file's pages in any order. A crash can
//! leave any subset of them, with zeros in place of the rest, and can also truncate the file. The
//! reader discards everything from the first corrupt record onwards. This is safe, because no
//! message that depended on those records has left the node.
//!
//! Corruption of synced records is different, because a crash cannot cause it. The node refuses to
//! start from such a journal, rather than silently lose items it has acknowledged.
//!
//! **Sync markers** tell the two cases apart. After each sync, the node appends a marker giving the
//! number of bytes before it. If a marker follows a corrupt record, that record had been synced.
//!
//! - The marker itself is synced with the next turn, so it costs only about 25 bytes and one
//!   `write`.
//! - A marker among intact records must be at the position it records, so the reader detects a line
//!   missing from the middle.
//! - After a corrupt record, a marker counts wherever it is, if it records a position beyond the
//!   intact part. An edit can move markers, but a crash cannot.
//! - A snapshot ends with its marker, and the whole file is synced before the rename.
//!
//! **What fsync guarantees.** `write` hands bytes to the OS, which caches them and writes them to
//! disk later, in any order. They survive the death of the process (SIGKILL), but not a machine
//! crash. They are durable once `fsync` returns, provided the disk reports honestly. `fdatasync`
//! skips metadata that reads do not need, such as the modification time. Two more rules are easy to
//! forget:
//!
//! - A new or renamed file is durable only once its *directory* has been synced too.
//! - After a failed `fsync`, the OS marks the data as clean, and the next `fsync` succeeds without
//!   writing it (Rebello et al., "Can applications recover from fsync failures?", 2020). The node
//!   therefore exits instead of retrying.
//!
//! **A restart** also replaces the journal, before the node sends anything. After a failed sync,
//! the OS still serves records that never reached the disk, so the node distrusts the file and
//! rewrites everything it read to a second one. If that fails, the node does not start, and the
//! original is left unchanged.
//!
//! **Group commit.** An fsync can take milliseconds, so syncing every message would limit a node to
//! hundreds or thousands of messages per second. Instead it reads all available lines, stores their
//! new items in one record, syncs once, and then sends all the replies ([`Journal::store`]).
//!
//! The higher the load, the more messages share a sync, so a slow disk costs latency rather than
//! throughput.
//!
//! If a turn produces no output, and no notice for the operator, its records are deferred until one
//! does. Should the node be killed first, it is as if that turn's messages had never arrived. A hub
//! collecting a batch thus syncs once for the whole batch.
//!
//! **Why the epoch is stored.** If the neighbours mistook a restarted node's streams for the old
//! ones, their acks would cover items that never arrived. So its [epoch](crate::node) must rise. A
//! clock guarantees this unless it is set back, and an on-disk counter does unless the disk is
//! lost. The node uses the higher of the two.
//!
//! **After a restart** the node sends its neighbours a [digest](crate::link) of the items in its
//! journal, and they send what is missing ([`gossip`](crate::gossip)).
//!
//! **Backups, damage, upgrades and resizing** are in `src/docs/journals.md`. A
//! journal from an earlier cluster is recognised by its record `{"cluster":"5be0c19a77d3"}`, and
//! [set aside](crate::cluster).
//!
//! **Removing a journal** stops its node. After each sync, the process checks that the journal and
//! lock paths still refer to its open files.
//!
//! **Limitations.**
//!
//! - A node stores its neighbours' items before acknowledging them, so every node writes every
//!   value: 25 nodes write 25 copies.
//! - A missing or overwritten end of the file cannot be told from a crash.
//! - After a crash, the last turn's marker may be missing. If that turn is corrupted before the
//!   next start, it looks like a torn write and is truncated. The same goes for a journal with no
//!   markers left.
//! - Some file systems can show old blocks instead of zeros after a crash. If those hold markers of
//!   an earlier, longer journal, the node refuses to start.
//! - Compaction runs between turns and blocks the node. A million sparse values take 13 MB.
//! - A restart needs space for a second file, and time to write it.
//!
//! **Formats.** The node reads journals from all earlier versions and continues them in its own
//! format. It cannot read later formats. Up to format 4, the header does not name the workload, so
//! the node accepts such a journal if its records fit. The first restart adds the name.
//!
//! | format | header version | a commit that writes it | changes |
//! |---|---|---|---|
//! | 1 | 1 | a396e78 | |
//! | 2 | 2 | 7b75e2b | sync markers |
//! | 3 | 2 | c07f742 | replicated-log records. Lines may exceed 16 MiB, and a leader's snapshot may end with entries that are repeated after it |
//! | 4 | 4 | b44a712 | long turns, states and logs are split into parts |
//! | 5 | 5 | 83ae02b | the header names the workload and the voters |
//! | 6 | 6 | e1a22c8 | the cluster's ID, and the log's founding entry |
//! | 7 | 7 | 1ab54f1 | a set's values that are not integers |
//! | 8 | 8 | 1ccab4fa | all spellings of a key are equal. Commands, states and writes that hold an object or a float are in strings |
//!
//! This module does no I/O. A [`Journal`] decides on the operations and their order, and a [`Disk`]
//! carries them out. The binary's disk uses real files. The testbed's is in memory and can crash
//! between any two operations.

mod header_check;
#[cfg(test)]
pub(crate) mod memory_disk;
mod reader;
mod records;
#[cfg(test)]
mod tests;

use std::fmt;
use std::io;

#[doc(hidden)]
pub use crate::item::crc32;
use crate::workload::Workload;
pub use reader::CorruptRecord;
use reader::Reader;
pub(crate) use reader::RecoveredState;
use records::sync_marker;
pub(crate) use records::write_cluster;
#[doc(hidden)]
pub use records::write_items;
pub(crate) use records::{Header, snapshot, write_epoch};

/// Journals shorter than this many bytes are not compacted: they take only a millisecond to read.
pub const MIN_COMPACTION_LENGTH: u64 = 64 << 10;

/// A journal is compacted when it reaches this multiple of its last snapshot's size.
///
/// At 4, the node appends three times a snapshot's size between snapshots, so compaction adds at
/// most a third to the bytes written, however large the state.
const COMPACTION_FACTOR: u64 = 4;

/// A journal's storage.
///
/// Only synced bytes are sure to survive a crash. Any subset of the others may remain, with zeros
/// in place of the rest.
pub trait Disk: fmt::Debug {
    /// Reads the next line and appends it to `line`, with its line break if there is one. Returns
    /// false at the end of the file.
    ///
    /// A long line may be returned in parts. The journal is read before anything is written.
    fn read_line(&mut self, line: &mut Vec<u8>) -> io::Result<bool>;

    /// Writes `bytes` at the end of the current file.
    fn append(&mut self, bytes: &[u8]) -> io::Result<()>;

    /// Makes everything written to the current file durable.
    fn sync(&mut self) -> io::Result<()>;

    /// Creates an empty second file and directs [`append`](Disk::append) and [`sync`](Disk::sync)
    /// to it. Overwrites any second file left by an earlier process.
    fn create(&mut self) -> io::Result<()>;

    /// Removes the second file, if any, and switches back to the first.
    fn discard(&mut self);

    /// Atomically renames the second file over the first: after a crash, the name refers to one or
    /// the other.
    fn rename(&mut self) -> io::Result<()>;

    /// Syncs the directory, making the file names durable.
    fn sync_folder(&mut self) -> io::Result<()>;

    /// Copies the first file to a new name containing `label`, and returns that name. Never
    /// overwrites a file.
    fn keep_copy(&mut self, label: &str) -> io::Result<String>;
}

/// An open journal.
#[derive(Debug)]
pub struct Journal<D: ?Sized = dyn Disk> {
    disk: Box<D>,
    /// The file's length in bytes.
    length: u64,
    /// The length that triggers compaction.
    max_length: u64,
    /// The lower bound on `max_length`.
    min_compaction_length: u64,
    /// Whether the file must be replaced before anything is appended. Either an earlier process
    /// wrote it, so its records may not be durable, or it has been set aside.
    is_uncertain: bool,
}

/// An open journal and the state recovered from it.
pub(crate) type Opened<D, W> = (Journal<D>, RecoveredState<W>);

/// Why a compaction failed, or `None` if none did.
///
/// This is a warning to log. Unlike after an `Err`, the journal is complete and the node may go on.
pub(crate) type CompactionFailure = Option<io::Error>;

impl<D: Disk + ?Sized> Journal<D> {
    /// Reads the journal identified by `header`, discarding any torn tail. The file is unchanged
    /// until the first [`store`](Journal::store).
    ///
    /// The journal is never compacted while it is shorter than `min_compaction_length`. This is
    /// [`MIN_COMPACTION_LENGTH`], or less in tests that need frequent compaction.
    ///
    /// # Errors
    ///
    /// Disk errors, or a [`CorruptRecord`]: `InvalidData` for damage that a crash cannot explain,
    /// `InvalidInput` for an intact journal from another node, workload or version.
    pub(crate) fn open<W: Workload>(
        mut disk: Box<D>,
        header: Header<'_>,
        min_compaction_length: u64,
    ) -> io::Result<Opened<D, W>> {
        let state = read_state::<W>(&mut *disk, header)?;

        let is_empty = state.length == 0 && state.torn.is_none();
        if is_empty {
            // The file may be new, and its name not yet durable.
            disk.sync_folder()?;
        }

        let journal = Journal {
            disk,
            length: state.length,
            max_length: min_compaction_length,
            min_compaction_length,
            is_uncertain: !is_empty,
        };
        Ok((journal, state))
    }

    /// Stores `records` durably. `snapshot` returns the whole state, including `records`; it
    /// replaces the journal when that grows too long, and on the first call after a restart.
    ///
    /// Returns `Ok(Some(error))` if compaction failed. The journal is still complete, and
    /// compaction is retried once it has doubled.
    ///
    /// # Errors
    ///
    /// Disk errors. The disk's contents are then unknown, so the node must not send anything that
    /// depends on them.
    pub fn store<I: Iterator<Item = Vec<u8>>>(
        &mut self,
        records: &[u8],
        snapshot: impl FnOnce() -> I,
    ) -> io::Result<CompactionFailure> {
        let needs_compaction =
            self.is_uncertain || self.length + records.len() as u64 > self.max_length;
        if !needs_compaction {
            self.append_and_sync(records)?;
            return Ok(None);
        }

        match self.compact(snapshot())? {
            // The snapshot includes `records`, so nothing is left to append.
            None => Ok(None),
            // The old file cannot be trusted, so there is nothing to fall back on.
            Some(error) if self.is_uncertain => Err(explain_failed_start(&error)),
            Some(error) => {
                // Carry on in the old file. Retrying at once would write a snapshot in every turn.
                self.append_and_sync(records)?;
                self.max_length = self.length.saturating_mul(2);
                Ok(Some(error))
            }
        }
    }

    /// Makes `records` durable at the end of the file, and then adds a sync marker.
    fn append_and_sync(&mut self, records: &[u8]) -> io::Result<()> {
        self.disk.append(records)?;
        self.disk.sync()?;
        self.length += records.len() as u64;

        // The marker itself is synced together with the next records.
        let marker = sync_marker(self.length);
        self.disk.append(&marker)?;
        self.length += marker.len() as u64;
        Ok(())
    }

    /// Replaces the journal with `snapshot`, regardless of length. This is safe at any time,
    /// because a snapshot holds the whole state. Returns `Ok(Some(error))` if it failed and left
    /// the journal unchanged.
    ///
    /// # Errors
    ///
    /// Disk errors that leave the journal in an unknown state.
    pub fn compact(
        &mut self,
        snapshot: impl Iterator<Item = Vec<u8>>,
    ) -> io::Result<CompactionFailure> {
        match self.write_second_file(snapshot) {
            Ok(length) => self.use_second_file(length).map(|()| None),
            Err(error) => {
                self.disk.discard();
                Ok(Some(error))
            }
        }
    }

    /// Archives the journal under a name containing `label`, and returns that name. The next call
    /// to [`store`](Journal::store) starts a new journal from a snapshot.
    ///
    /// # Errors
    ///
    /// Disk errors, which leave the journal unchanged.
    pub(crate) fn set_aside(&mut self, label: &str) -> io::Result<String> {
        let name = self.keep_copy(label)?;
        self.is_uncertain = true;
        Ok(name)
    }

    /// Copies the journal as [`set_aside`](Journal::set_aside) does, but goes on using it.
    pub(crate) fn keep_copy(&mut self, label: &str) -> io::Result<String> {
        self.disk.keep_copy(label)
    }

    /// Writes a snapshot to a second file and returns the file's length.
    fn write_second_file(&mut self, snapshot: impl Iterator<Item = Vec<u8>>) -> io::Result<u64> {
        self.disk.create()?;
        let mut length = 0;
        for record in snapshot {
            self.disk.append(&record)?;
            length += record.len() as u64;
        }

        // A marker normally follows the sync that it vouches for. Here one sync covers both,
        // because the file only becomes the journal afterwards.
        let marker = sync_marker(length);
        self.disk.append(&marker)?;
        self.disk.sync()?;
        Ok(length + marker.len() as u64)
    }

    /// Makes the second file, which is `length` bytes long and synced, the journal.
    fn use_second_file(&mut self, length: u64) -> io::Result<()> {
        // Until both steps have succeeded, a crash may leave either file as the journal. Neither is
        // safe to append to, so an error here must stop the node.
        self.disk.rename()?;
        self.disk.sync_folder()?;

        self.length = length;
        self.max_length = length
            .saturating_mul(COMPACTION_FACTOR)
            .max(self.min_compaction_length);
        self.is_uncertain = false;
        Ok(())
    }
}

/// Reads the whole journal on `disk`.
fn read_state<W: Workload>(
    disk: &mut (impl Disk + ?Sized),
    header: Header<'_>,
) -> io::Result<RecoveredState<W>> {
    let mut reader = Reader::<W>::new(header);
    let mut line = Vec::new();
    loop {
        // The disk may return a long line in parts, which add up in `line`.
        let has_more = disk.read_line(&mut line)?;
        if has_more && reader.needs_rest(&line) {
            continue;
        }

        if !line.is_empty() {
            reader.read_line(&line)?;
            line.clear();
        }
        if !has_more {
            return Ok(reader.finish());
        }
    }
}

/// Builds the startup error for a journal that could not be replaced.
///
/// A running node can skip compaction, because it knows that every sync succeeded. A starting node
/// does not, and a full disk is a common cause of failed syncs. The old file may lack records that
/// the node would soon acknowledge.
fn explain_failed_start(error: &io::Error) -> io::Error {
    let text = format!(
        "{error}. The node must copy its journal to a new file before it can start. The old file \
         is unchanged"
    );
    io::Error::new(error.kind(), text)
}
