//! The journal: a file from which a node restores its state when it restarts.
//!
//! Each line is a *record*: the CRC-32 of a JSON text, and that text. Records are only ever
//! appended. In a *turn* the node handles all lines that have arrived. This journal has the records
//! of two turns:
//!
//! ```text
//! 5bee9fbd {"journal":5,"node":"n3","workload":"broadcast"}    the header: format, node, workload
//! df2ff689 {"epoch":17}           the node starts, as incarnation 17
//! b4ec62f9 {"synced":80}          a sync marker: the 80 bytes before it were synced
//! 14c29a32 {"items":[3,5,8]}      the new items of one turn
//! 02fa844d {"synced":130}
//! 4dd819c7 {"items":[4]}          the new items of the next turn
//! 4ab2ba56 {"synced":177}
//! ```
//!
//! **Compaction.** When the journal has become several times as long as a *snapshot* of the same
//! state, the node replaces it. It writes the snapshot to a second file, which then takes the
//! name of the first one:
//!
//! ```text
//! 5bee9fbd {"journal":5,"node":"n3","workload":"broadcast"}
//! a1c3f677 {"holds":[]}           this journal begins with a snapshot
//! df2ff689 {"epoch":17}
//! 1e13ca5b {"holds":[[3,5],8]}    the items 3 to 5, and 8
//! 1be1b50c {"synced":131}
//! ```
//!
//! If the disk has no room for the second file, the node removes it and logs a warning. It keeps
//! the first file, which is complete, and tries again when that file has doubled in length.
//!
//! **Whole turns.** A record has a limited length, so that the node can read whatever it writes. The
//! items of a long turn need several. All of them except the last one say that there are more:
//! `{"items":[...],"more":true}`. If a crash has kept the last one from the disk, the node restores
//! nothing of that turn.
//!
//! **Reading back.** Until a sync returns, the system writes the pages of a file in any order.
//! So a crash may leave any of these pages, with zeros in place of the others. The file may also be
//! shorter than what was written. The reader drops everything from the first damaged record
//! on. This loses nothing: no message that depended on these records has left the node.
//!
//! Damage to synced records is different, because no crash causes it. The node refuses to start
//! with such a journal. Otherwise it would lack items that it has acknowledged, without any sign.
//!
//! **Sync markers** tell the two cases apart. After each sync the node appends a marker with the
//! number of bytes before it. If a marker follows the damage, the damaged record was synced.
//!
//! - The marker itself is synced together with the next turn. So it costs only some 25 bytes and
//!   one `write`: 5 of the 165 microseconds of a turn with one value.
//! - A marker counts only at the position that it names. So old bytes in a wrong place prove
//!   nothing, and the reader detects a line that is missing in the middle.
//! - A snapshot has its marker at its end. The second file is synced as a whole before it gets
//!   the name of the first.
//!
//! **What fsync guarantees.** `write` hands bytes to the system, which keeps them in memory and
//! writes them to the disk later, in any order. They survive the end of the process (SIGKILL),
//! but not a crash of the machine. They are on the disk when `fsync` returns, if the disk reports
//! that correctly. `fdatasync` omits what reading does not need, such as the time of the last
//! change. Two more rules are easily forgotten:
//!
//! - A new or renamed file is safe only when its *folder* was synced, too.
//! - After an `fsync` that failed, the system takes the data for stored, and the next `fsync`
//!   succeeds without them (Rebello and others, "Can applications recover from fsync failures?",
//!   2020). So the node does not try again. It ends.
//!
//! **A restart** replaces the journal, too, before the node sends anything. After a failed sync the
//! system still shows the records that are not on the disk. So the node does not trust the file. It
//! stores all that it has read in a second file. If that fails, the node does not start, and the
//! first file is unchanged.
//!
//! **Group commit.** An fsync takes 0.1 to 3 ms on the disk that was measured. With one sync for
//! each message, a node would handle some hundred to some thousand messages a second. So it reads
//! all available lines, stores their new items in one record, syncs once, and then sends all
//! replies ([`Journal::store`]):
//!
//! | broadcasts a second through a pipe, median of five | without | with a journal |
//! |---|---|---|
//! | as many as the pipe holds | 2 500 000 | 1 290 000 |
//! | one at a time, each after the reply to the last one | 47 000 | 6 800 |
//!
//! The higher the load, the more messages share a sync. So a slow disk costs latency, not
//! throughput ([how much](crate::lesson::measurements)).
//!
//! After a turn in which the node sends nothing, its records wait for the next output. If the node
//! is killed before, it is as if the messages of that turn had never reached it. A hub that collects
//! a batch thus syncs once for all of it. A run of `efficient` with journals has 1800 syncs instead
//! of 4200.
//!
//! **Why the epoch is stored.** A node that restarts begins new streams. Its neighbours must not
//! take them for the old ones, or their acks would cover items that have never arrived. So each
//! incarnation has a higher epoch than all earlier ones ([`crate::link`]). A clock provides such
//! numbers unless it is set back. A counter on disk provides them unless the disk is lost. The
//! node uses the higher of the two.
//!
//! **After a restart** the node holds the items of its journal, and sends a digest of them to its
//! neighbours. They send the items that the journal lacks ([`gossip`](crate::gossip)).
//!
//! **Copies.** A copy of journals can be restored if all nodes were stopped when it was made, and if the
//! journals of all nodes are restored together. Each node needs its own journal, and each workload its
//! own folder.
//!
//! - If one disk is dead, start its node without a journal. It gets the state from the other nodes.
//!   With `kafka`, `lin-kv` and `txn-list-append`, a majority of the voters must have their journals.
//! - With these three workloads, never restore an old copy of one journal while others are newer.
//!   The node would lack entries that it has acknowledged to the others.
//! - The other workloads merge. A node with an old copy, or with none, gets back all that another node
//!   has stored. What only its own journal had is lost. Ids can
//!   [repeat](crate::workload::unique_ids). Nodes may be added, removed and listed in another order.
//!
//! **A removed journal** ends its node. After each sync, the process checks that the journal and its
//! lock are still the files at their paths.
//!
//! **Limitations.**
//!
//! - A node stores the items of its neighbours before it acknowledges them. So each node
//!   writes every value: 25 nodes write 25 copies.
//! - If a disk loses whole lines at the end of the file, the reader cannot detect it.
//! - After a crash the marker of the last turn may be missing. If that turn is damaged before
//!   the next start, it looks like an incomplete write and is cut off. The same is true of a
//!   journal that has no marker left.
//! - Compaction happens between two turns, and the node answers nothing meanwhile. A million
//!   values that are far apart take 13 MB.
//! - A restart needs room for a second file, and the time to write it.
//!
//! **Formats.** The node reads the journals of all earlier versions, and continues them in its own
//! format. A version does not read later formats. Up to format 4 the header does not name the
//! workload, so the node reads such a journal if its records fit. The first restart adds the name.
//!
//! | format | version in the header | first commit | new in it |
//! |---|---|---|---|
//! | 1 | 1 | a396e78 | |
//! | 2 | 2 | 7b75e2b | sync markers |
//! | 3 | 2 | c07f742 | the records of the replicated log. Lines may be longer than 16 MiB, and a leader's snapshot may end with entries that follow again |
//! | 4 | 4 | b44a712 | long turns, states and logs in parts |
//! | 5 | 5 | 83ae02b | the header names the workload, and the nodes with a vote |
//!
//! This module does no I/O. A [`Journal`] decides on the steps and their order, and a [`Disk`]
//! carries them out. The disk of `main` uses files. The testbed's disk is in memory, and can crash
//! between any two steps.

mod crc32;
#[cfg(test)]
pub(crate) mod memory_disk;
mod reader;
mod records;
#[cfg(test)]
mod tests;

use std::fmt;
use std::io;

#[allow(deprecated)]
pub use crate::hubcast::deprecated::{
    Damage, Found, LEAST_LONG, short_form, snapshot_records, write_head, write_header,
};
use crate::workload::Workload;
pub use crc32::crc32;
use reader::Reader;
pub use reader::{CorruptRecord, RecoveredState};
use records::sync_marker;
pub use records::{Header, snapshot, write_epoch, write_items};

/// The length below which a journal is not compacted.
///
/// Unit: bytes. Reading a journal of this length takes a millisecond, so compaction would gain
/// nothing.
pub const MIN_COMPACTION_LENGTH: u64 = 64 << 10;

/// The length at which a journal is compacted, as a multiple of its last snapshot's length.
///
/// With a factor of 4 the node writes one snapshot after it has appended three times as much. So
/// compaction adds at most a third to the written bytes, however large the state is.
const COMPACTION_FACTOR: u64 = 4;

/// The storage of a journal.
///
/// Written bytes are not stored yet: after a crash only the bytes that were synced before it are
/// certain. Any part of the others may be left, with zeros in place of the rest.
pub trait Disk: fmt::Debug {
    /// Reads the next line and appends it to `line`, with its line break if there is one. Returns
    /// false at the end of the file.
    ///
    /// A long line may be returned in parts. The journal is read before anything is written.
    fn read_line(&mut self, line: &mut Vec<u8>) -> io::Result<bool>;

    /// Cuts the file to `length` bytes.
    #[deprecated(note = "a journal replaces a damaged file, and cuts off nothing")]
    fn truncate(&mut self, _length: u64) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Writes `bytes` at the end of the current file.
    fn append(&mut self, bytes: &[u8]) -> io::Result<()>;

    /// Returns when all bytes written to the current file are stored.
    fn sync(&mut self) -> io::Result<()>;

    /// Creates an empty second file, which becomes the current one for
    /// [`append`](Disk::append) and [`sync`](Disk::sync). It replaces a second file that an earlier
    /// process has left.
    fn create(&mut self) -> io::Result<()>;

    /// Removes the second file, if there is one. The first file becomes the current one again.
    fn discard(&mut self);

    /// Gives the second file the name of the first one, which it replaces. This is one atomic
    /// step: after a crash the name leads to one of the two files.
    fn rename(&mut self) -> io::Result<()>;

    /// Returns when the names of the files are stored.
    fn sync_folder(&mut self) -> io::Result<()>;
}

/// An open journal.
#[derive(Debug)]
pub struct Journal<D: ?Sized = dyn Disk> {
    disk: Box<D>,
    /// The length of the file. Unit: bytes.
    length: u64,
    /// The length beyond which the journal is compacted. Unit: bytes.
    max_length: u64,
    /// The lowest value of `max_length`. Unit: bytes.
    min_compaction_length: u64,
    /// Whether an earlier process has written the file. Its records may not be on the disk.
    is_uncertain: bool,
}

/// An open journal, and the state that it restores.
pub type Opened<D, W> = (Journal<D>, RecoveredState<W>);

impl<D: Disk + ?Sized> Journal<D> {
    /// Reads the journal of `node` from `disk`, whatever its workload is called. Otherwise the same
    /// as [`open_with`](Journal::open_with).
    ///
    /// # Errors
    ///
    /// Those of [`open_with`](Journal::open_with).
    pub fn open<W: Workload>(
        disk: Box<D>,
        node: &str,
        min_compaction_length: u64,
    ) -> io::Result<Opened<D, W>> {
        let header = Header {
            node,
            ..Header::default()
        };
        Journal::open_with(disk, header, min_compaction_length)
    }

    /// Reads the journal of the node in `header` from `disk`, except for an end that a crash has
    /// damaged. The file changes only when the node [stores](Journal::store) its first records.
    ///
    /// The journal is never compacted while it is shorter than `min_compaction_length`. This is
    /// [`MIN_COMPACTION_LENGTH`], or less in tests that need frequent compaction.
    ///
    /// # Errors
    ///
    /// Returns the errors of the disk. If the journal has damage that no crash can have caused,
    /// the error is a [`CorruptRecord`] of kind `InvalidData`. If it is intact, but of another
    /// node, workload or version, the error is a [`CorruptRecord`] of kind `InvalidInput`.
    pub fn open_with<W: Workload>(
        mut disk: Box<D>,
        header: Header<'_>,
        min_compaction_length: u64,
    ) -> io::Result<Opened<D, W>> {
        let mut reader = Reader::<W>::new(header);
        let mut line = Vec::new();
        let mut has_more = true;
        while has_more {
            has_more = disk.read_line(&mut line)?;
            if has_more && reader.needs_rest(&line) {
                continue;
            }
            if !line.is_empty() {
                reader.read_line(&line)?;
                line.clear();
            }
        }
        let state = reader.finish();
        let is_empty = state.length == 0 && state.torn.is_none();
        if is_empty {
            // The file may be new, and its name not stored yet.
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

    /// Stores `records`: they are on the disk when this function returns. `snapshot` returns the
    /// records of a snapshot of the same state, which includes `records`. They replace the journal
    /// if it becomes too long, and in the first call after a restart.
    ///
    /// Returns the error of a compaction that failed. The journal is complete nevertheless, and
    /// the next attempt follows when it has doubled in length.
    ///
    /// # Errors
    ///
    /// Returns the errors of the disk. The content of the disk is unknown then, so the node must
    /// not send anything that depends on it.
    pub fn store<I: Iterator<Item = Vec<u8>>>(
        &mut self,
        records: &[u8],
        snapshot: impl FnOnce() -> I,
    ) -> io::Result<Option<io::Error>> {
        let mut compaction_error = None;
        if self.is_uncertain || self.length + records.len() as u64 > self.max_length {
            compaction_error = self.compact(snapshot())?;
            match &compaction_error {
                None => return Ok(None),
                Some(error) if self.is_uncertain => return Err(explain_failed_start(error)),
                Some(_) => {}
            }
        }
        self.disk.append(records)?;
        self.disk.sync()?;
        self.length += records.len() as u64;
        // The marker itself is synced together with the next records.
        let marker = sync_marker(self.length);
        self.disk.append(&marker)?;
        self.length += marker.len() as u64;
        if compaction_error.is_some() {
            self.max_length = self.length.saturating_mul(2);
        }
        Ok(compaction_error)
    }

    /// Replaces the journal by the records of a `snapshot`, however short it is. This is possible at
    /// any moment, because the snapshot has the whole state. Returns the error if it fails. Then the
    /// journal stays as it was.
    ///
    /// # Errors
    ///
    /// Returns the errors of the disk after which its content is unknown.
    pub fn compact(
        &mut self,
        snapshot: impl Iterator<Item = Vec<u8>>,
    ) -> io::Result<Option<io::Error>> {
        match self.write_second_file(snapshot) {
            Ok(length) => self.use_second_file(length).map(|()| None),
            Err(error) => {
                self.disk.discard();
                Ok(Some(error))
            }
        }
    }

    /// Stores a snapshot in a second file, and returns the length of that file.
    fn write_second_file(&mut self, snapshot: impl Iterator<Item = Vec<u8>>) -> io::Result<u64> {
        self.disk.create()?;
        let mut length = 0;
        for record in snapshot {
            self.disk.append(&record)?;
            length += record.len() as u64;
        }
        // The marker precedes the sync, but it is true before the file gets the journal's name.
        let marker = sync_marker(length);
        self.disk.append(&marker)?;
        self.disk.sync()?;
        Ok(length + marker.len() as u64)
    }

    /// Replaces the journal by the second file, which has this length.
    fn use_second_file(&mut self, length: u64) -> io::Result<()> {
        // If one of these two steps fails, a crash may leave either file, and so lose what is
        // appended to the other one.
        self.disk.rename()?;
        self.disk.sync_folder()?;
        self.length = length;
        self.max_length = max_length(length, self.min_compaction_length);
        self.is_uncertain = false;
        Ok(())
    }
}

/// Explains why a node does not start if it cannot replace its journal.
///
/// During a run the node continues without a compaction, because each sync of the old file has
/// succeeded. At a start it does not know that. A full disk is even a usual reason for a sync that
/// fails. So the old file may lack records that the node would soon acknowledge.
fn explain_failed_start(error: &io::Error) -> io::Error {
    let text = format!(
        "{error}. The node must copy its journal to a new file before it can start. The old file \
         is unchanged"
    );
    io::Error::new(error.kind(), text)
}

/// The length beyond which a journal is compacted, if its last snapshot had length `snapshot`.
fn max_length(snapshot: u64, min_compaction_length: u64) -> u64 {
    min_compaction_length.max(snapshot.saturating_mul(COMPACTION_FACTOR))
}
