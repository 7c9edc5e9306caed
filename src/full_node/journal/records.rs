//! Writing journal records. The [journal](super) shows an example.

use std::borrow::Borrow;
use std::iter::Peekable;

use super::crc32;
use crate::cluster::Member;
use crate::item::Item;
use crate::json::{self, Json, Object};
use crate::workload::Workload;
use crate::workload_name::Name;

/// The current format version, as written in the header.
pub(super) const VERSION: i64 = 8;

/// The last version whose header does not name the workload. The node still reads it.
pub(super) const VERSION_WITHOUT_WORKLOAD: i64 = 4;

/// The header version for formats 2 and 3. The node still reads it.
pub(super) const VERSION_OF_FORMATS_2_AND_3: i64 = 2;

/// The earliest version, which had no sync markers. The node still reads it.
pub(super) const VERSION_WITHOUT_MARKERS: i64 = 1;

/// A record takes no more items once its list reaches this many bytes.
///
/// An item holds at most one 1 MiB client value, or a part of about 512 KiB, so a record stays far
/// below the limits of [`json`].
const MAX_LIST: usize = 64 << 10;

/// The length of a checksum and the space after it.
pub(super) const CHECKSUM_LENGTH: usize = 9;

/// The text between a sync marker's checksum and its number.
pub(super) const MARKER_START: &[u8] = b" {\"synced\":";

/// The longest sync marker: the checksum without its space, [`MARKER_START`], up to 19 digits, a
/// brace and a newline.
pub(super) const MAX_MARKER_LENGTH: usize = CHECKSUM_LENGTH - 1 + MARKER_START.len() + 19 + 2;

/// Returns the line prefix for `text`: eight hex digits and a space.
pub(super) fn checksum(text: &[u8]) -> String {
    format!("{:08x} ", crc32(text))
}

/// Appends one record: a checksum and a JSON object, on one line. `body` writes the members.
pub(super) fn write_record(out: &mut Vec<u8>, body: impl FnOnce(&mut Object<'_>)) {
    // The checksum comes first but depends on the JSON, so leave room and fill it in afterwards.
    let start = out.len();
    out.resize(start + CHECKSUM_LENGTH, 0);
    json::object(out, body);

    let checksum = checksum(&out[start + CHECKSUM_LENGTH..]);
    out[start..start + CHECKSUM_LENGTH].copy_from_slice(checksum.as_bytes());
    out.push(b'\n');
}

/// A journal's first record, which identifies its owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Header<'a> {
    /// The node's name.
    pub node: &'a str,
    /// The node's workload.
    pub workload: Name,
    /// The nodes that keep the replicated log, in node-list order. Empty if the workload has none,
    /// and in older journals.
    pub voters: &'a [String],
}

impl Header<'_> {
    /// The known fields. Any others are rejected, since rewriting the journal would drop them.
    pub(super) const FIELDS: [&'static str; 4] = ["journal", "node", "workload", "voters"];

    /// Appends the header to `out`.
    pub fn write(&self, out: &mut Vec<u8>) {
        self.write_version(VERSION, out);
    }

    /// Appends the header as `version` spelled it, to recognise what is left of a torn one.
    pub(super) fn write_version(&self, version: i64, out: &mut Vec<u8>) {
        write_record(out, |body| {
            body.int("journal", version);
            body.text("node", self.node);
            if version <= VERSION_WITHOUT_WORKLOAD {
                return;
            }

            body.text("workload", self.workload.name());
            if !self.voters.is_empty() {
                body.list("voters", self.voters, |name, out| {
                    json::encode_str(name, out)
                });
            }
        });
    }
}

/// Records that the node has started as incarnation `epoch`.
pub(crate) fn write_epoch(out: &mut Vec<u8>, epoch: u64) {
    write_record(out, |body| body.count("epoch", epoch));
}

/// Records the cluster's ID, if the workload knows one.
pub(crate) fn write_cluster(out: &mut Vec<u8>, workload: &impl Workload) {
    if let Some(id) = workload.member().and_then(Member::cluster) {
        write_record(out, |body| body.text("cluster", &id.to_string()));
    }
}

/// Returns a sync marker stating that the first `position` bytes were synced.
pub(super) fn sync_marker(position: u64) -> Vec<u8> {
    let mut out = Vec::new();
    write_record(&mut out, |body| body.count("synced", position));
    out
}

/// Appends a turn's new items, split across records if needed.
#[doc(hidden)]
pub fn write_items<I: Item>(out: &mut Vec<u8>, items: &[I]) {
    for record in item_records::<I, _>("items", items.iter()) {
        out.extend_from_slice(&record);
    }
}

/// Splits `items` into records with the field `name`. All but the last are marked as continued.
fn item_records<I: Item, B: Borrow<I>>(
    name: &'static str,
    items: impl Iterator<Item = B>,
) -> impl Iterator<Item = Vec<u8>> {
    let mut items = items.peekable();

    // Build each record on demand, so that a large snapshot is never in memory as a whole.
    std::iter::from_fn(move || {
        // Stop when no item is left.
        items.peek()?;

        let mut out = Vec::new();
        write_record(&mut out, |body| {
            write_list::<I, B>(body.field(name), &mut items);
            if items.peek().is_some() {
                body.value("more", &Json::Bool(true));
            }
        });
        Some(out)
    })
}

/// Appends an array of the next `items`, until they run out or fill [`MAX_LIST`] bytes.
fn write_list<I: Item, B: Borrow<I>>(
    list: &mut Vec<u8>,
    items: &mut Peekable<impl Iterator<Item = B>>,
) {
    let end = list.len() + MAX_LIST;

    list.push(b'[');
    while let Some(item) = items.next() {
        item.borrow().write(list);
        if list.len() >= end || items.peek().is_none() {
            break;
        }
        list.push(b',');
    }
    list.push(b']');
}

/// Returns a snapshot's records: a minimal journal that starts with `header` and restores
/// `workload`.
pub(crate) fn snapshot<W: Workload>(
    header: Header<'_>,
    epoch: u64,
    workload: &W,
) -> impl Iterator<Item = Vec<u8>> {
    let mut start = Vec::new();
    header.write(&mut start);
    // The empty record marks the file as a snapshot, even if the rest is damaged.
    write_record(&mut start, |body| {
        body.list("holds", [], W::Piece::write);
    });
    write_epoch(&mut start, epoch);
    write_cluster(&mut start, workload);

    std::iter::once(start).chain(item_records::<W::Piece, _>("holds", workload.pieces()))
}
