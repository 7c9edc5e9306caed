//! Comparing large digests by their hashes.
//!
//! Two neighbours that start a [sync](super::anti_entropy) often hold the same items. So a node
//! with a large digest sends only the digest's hash. If the neighbour's own digest has the same
//! hash, it can use that in place of the node's. If not, it repeats its sync request, and then asks
//! for the whole digest.
//!
//! That may take several round trips, and new items must not wait for them. So unlike a link that
//! awaits a small digest, one that is *comparing* accepts items. It sends them ahead of its hashes,
//! because they are often the only difference.

use super::*;

/// After this many hashes that differ, a node asks for the whole digest. The first predates this
/// node's recent items, and the second may predate those that it forwards for other new neighbours.
const MAX_MISMATCHES: u8 = 3;

/// How to send a digest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct DigestForm {
    /// Whether its hash goes in its place.
    pub(crate) is_hash: bool,
    /// Whether it asks for the neighbour's whole digest.
    pub(crate) wants_whole: bool,
}

/// How far a link has come in comparing hashes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Comparison {
    /// Whether either end has sent a hash since this node began to wait for a digest.
    has_begun: bool,
    /// How many of the neighbour's hashes have differed since then.
    mismatches: u8,
    /// Whether the neighbour is waiting for this node's whole digest.
    owes_whole_digest: bool,
}

impl Comparison {
    /// Ends this node's wait. The neighbour may still be waiting.
    pub(super) fn end(&mut self) {
        self.has_begun = false;
        self.mismatches = 0;
    }
}

impl<I: Item> Link<I> {
    /// Whether this node is waiting for a digest, but sends new items in the meantime.
    pub(super) fn is_comparing(&self) -> bool {
        self.comparison.has_begun
    }

    /// Whether new items are dropped, because the awaited digest will show which ones are needed.
    pub(super) fn rejects_items(&self) -> bool {
        self.needs_digest() && !self.comparison.has_begun
    }

    /// Records that a hash was sent or received. If the link has been refusing items, it stops
    /// doing so, and sends the `recent` ones.
    pub(crate) fn begin_comparison(&mut self, recent: impl Iterator<Item = I>) {
        if self.rejects_items() {
            self.comparison.has_begun = true;
            recent.for_each(|item| self.outgoing.push(item));
            self.release();
        }
    }

    /// Repeats the sync request, because the neighbour's hash differs from this node's.
    pub(crate) fn handle_mismatch(&mut self, now: Instant) {
        self.comparison.mismatches = MAX_MISMATCHES.min(self.comparison.mismatches + 1);
        self.resume_sync();
        self.handle_reply(now);
        self.release();
    }

    /// Records that the neighbour has asked for this node's whole digest.
    pub(crate) fn owe_whole_digest(&mut self) {
        self.comparison.owes_whole_digest = true;
    }

    /// Decides how to send a digest of `bytes` bytes. Call it once per digest.
    pub(crate) fn choose_digest_form(&mut self, bytes: usize) -> DigestForm {
        let is_owed = std::mem::take(&mut self.comparison.owes_whole_digest);
        DigestForm {
            is_hash: !is_owed && self.limits.is_exceeded(Limit::DigestUnaskedBytes, bytes),
            wants_whole: self.comparison.mismatches == MAX_MISMATCHES,
        }
    }
}
