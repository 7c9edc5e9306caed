//! Queueing items for the neighbour, and what happens when too many pile up.
//!
//! A full queue is dropped, so a dead or slow neighbour costs a bounded amount of memory. The node
//! still has its state, and [anti-entropy](super::anti_entropy) later finds what is missing.

use super::*;

impl<I: Item> Link<I> {
    /// Appends an item to the queue, where it waits for [`release`](Link::release).
    ///
    /// While awaiting the neighbour's digest, drops the item and returns false, unless the two
    /// are comparing hashes. The digest will show whether the neighbour needs it.
    pub(crate) fn push(&mut self, item: I) -> bool {
        if self.is_queue_full() {
            self.replace_queue_with_digest();
        }

        if self.rejects_items() {
            return false;
        }

        if self.must_defer(&item) {
            self.deferral.new_bytes += size(&item);
            self.deferral.items.push(item);
        } else {
            self.outgoing.push(item);
        }
        true
    }

    /// Whether the queue has reached a limit. For a suspect neighbour, the limit is what one probe
    /// can carry.
    ///
    /// A ping has a much shorter timeout than items do, so on a slow network it often expires even
    /// though the neighbour is fine. Dropping the queue would then stall the stream for several
    /// round trips, so the link keeps a whole window.
    fn is_queue_full(&self) -> bool {
        let queued = self.outgoing.counted();
        let limits = &self.limits;

        // The queue limits apply to what waits beyond one full window.
        let waiting_items = queued.items.saturating_sub(limits.get(Limit::WindowItems));
        let bytes = queued.bytes + self.deferral.new_bytes;
        let waiting_bytes = bytes.saturating_sub(limits.get(Limit::WindowBytes));

        let has_too_many_items = if !self.is_suspect() {
            limits.is_reached(Limit::QueueItems, waiting_items)
        } else if self.prober.is_pinging() {
            limits.is_reached(Limit::WindowItems, queued.items)
        } else {
            limits.is_reached(Limit::SuspectQueueItems, queued.items)
        };
        has_too_many_items || limits.is_reached(Limit::QueueBytes, waiting_bytes)
    }

    /// Drops the queue. The neighbour's digest will show which items it is missing.
    #[cold]
    fn replace_queue_with_digest(&mut self) {
        if self.is_suspect() {
            self.probe_before_sync();
        } else {
            // The digest travels after the items already sent, so its timeout must allow for them.
            let in_flight = self.outgoing.flight_bytes();
            self.request_digest();
            self.sync_bytes = in_flight;
        }
    }

    /// Flushes the batch: all queued items may now be sent.
    pub(crate) fn release(&mut self) {
        self.outgoing.release();
    }
}
