//! A cache of the last `read` reply's serialised values.
//!
//! Every read returns all values, yet few are new. A reply may list them in any order, so new
//! values are appended and old ones never re-encoded.

use std::collections::{BTreeSet, VecDeque};

use crate::interval_set::IntervalSet;
use crate::item::verbatim::Verbatim;

/// Replies longer than this many bytes are sent in parts of this size, so that millions of values
/// are not copied whole. Tests use small parts.
const PART_BYTES: usize = if cfg!(test) { 64 } else { 1 << 20 };

/// The maximum number of bytes cached between reads.
const MAX_CACHED: usize = 64 << 20;

/// A set as an unterminated JSON array: `[5,7,6`. Empty unless clients are reading.
#[derive(Clone, Debug, Default)]
pub struct Listing {
    text: Vec<u8>,
    /// `text`'s length at the last read.
    read_length: usize,
    replies: VecDeque<LongReply>,
}

/// A reply that is being sent in parts.
#[derive(Clone, Debug)]
struct LongReply {
    /// The text before the array; empty once it has been sent.
    before: Vec<u8>,
    /// How many bytes of the array have been sent.
    sent: usize,
    /// The text after the array.
    after: Vec<u8>,
}

impl Listing {
    /// Adds a value that is new to the set. `encode` appends its JSON.
    pub fn add(&mut self, encode: impl FnOnce(&mut Vec<u8>)) {
        if self.text.is_empty() {
            return;
        }

        // If the text has doubled since the last read, clients have stopped reading.
        let is_unread = self.text.len() > 2 * self.read_length + PART_BYTES;
        if self.replies.is_empty() && (is_unread || self.text.len() > MAX_CACHED) {
            *self = Listing::default();
            return;
        }

        self.push(encode);
    }

    fn push(&mut self, encode: impl FnOnce(&mut Vec<u8>)) {
        if self.text.len() > 1 {
            self.text.push(b',');
        }
        encode(&mut self.text);
    }

    /// Appends all values as an array. If it is long, appends nothing and returns false.
    pub fn write(
        &mut self,
        integers: &IntervalSet,
        others: &BTreeSet<Verbatim>,
        out: &mut Vec<u8>,
    ) -> bool {
        if self.text.is_empty() {
            // Fill the cache. The closing bracket comes off, so that values can be appended.
            integers.encode(&mut self.text);
            self.text.pop();
            for value in others {
                self.push(|out| out.extend_from_slice(value.text().as_bytes()));
            }
        }

        self.read_length = self.text.len();
        if self.text.len() > PART_BYTES {
            return false;
        }
        out.extend_from_slice(&self.text);
        out.push(b']');
        true
    }

    /// Sends a reply in parts: `before`, then the array, then `after`.
    pub fn send_parts(&mut self, before: Vec<u8>, after: Vec<u8>) {
        self.replies.push_back(LongReply {
            before,
            sent: 0,
            after,
        });
    }

    /// Appends the next part of a long reply. Returns whether there was one.
    pub fn poll_part(&mut self, out: &mut Vec<u8>) -> bool {
        let Some(reply) = self.replies.front_mut() else {
            return false;
        };

        // `append` empties `before`, so only the first part has it.
        out.append(&mut reply.before);
        let end = self.text.len().min(reply.sent + PART_BYTES);
        out.extend_from_slice(&self.text[reply.sent..end]);
        reply.sent = end;

        if end == self.text.len() {
            out.push(b']');
            out.append(&mut reply.after);
            self.replies.pop_front();
        }
        true
    }
}
