//! [Segments](crate::link#streams) from and to the neighbours: `delta`, `ack` and `sync`.
//!
//! Gossip tracks the streams and the workload holds the data, and this is where the two meet. A
//! segment may carry a [digest](crate::link#anti-entropy), from which the receiver works out what
//! the sender is missing.

use std::sync::Arc;

use super::cluster::write_cluster;
use super::digests::{OwnDigest, Summary};
use super::options::Options;
use super::{Running, is_stored};
use crate::gossip::Delivery;
use crate::item::Effects;
use crate::json::{Json, Object};
use crate::link::Segment;
use crate::message::{self, Message, Refusal};
use crate::time::Instant;
use crate::workload::Workload;

impl<W: Workload> Running<W> {
    /// Handles a segment from a neighbour: merges its items, and forwards the new ones.
    ///
    /// # Errors
    ///
    /// [`Refusal`] if a field is missing or invalid.
    pub(super) fn handle_segment(
        &mut self,
        now: Instant,
        kind: &str,
        message: &Message<'_>,
    ) -> Result<(), Refusal> {
        // Read every field first, so that an invalid segment is not applied in part.
        let mut segment = Segment::read(kind, message.body)?;
        let summary = if segment.digest {
            Some(Summary::read(message.body)?)
        } else {
            None
        };
        let wants_whole_digest = segment.digest && message.body.flag("differs")?;

        // `segment.peer` is this node's epoch, as far as the sender knows.
        self.raise_epoch_above(now, message.src, segment.peer);

        // Gossip takes care of offsets and acks, and says which link the segment came in on.
        let result = self
            .gossip
            .handle_segment(now, message.src, &segment, &mut self.core.events);
        let delivery = match result {
            Ok(Some(delivery)) => delivery,
            // The segment is from an earlier incarnation of its sender.
            Ok(None) => return Ok(()),
            Err(reason) => {
                self.core.report_ignored(message, &reason);
                return Ok(());
            }
        };

        if wants_whole_digest {
            self.gossip.owe_whole_digest(delivery.from);
        }

        // Items for an earlier incarnation may come from another workload (`options.rs`). A delayed
        // founding entry could also make a voter that has lost its disk pass for a founder. The
        // sender exchanges digests once it learns of the restart, so dropping them loses nothing.
        if self.has_unchecked_items(message) {
            segment.items.clear();
        }
        self.deliver(now, &segment, summary, delivery);
        Ok(())
    }

    /// Passes the contents of an accepted segment to the workload, and queues whatever results.
    fn deliver(
        &mut self,
        now: Instant,
        segment: &Segment<W::Item>,
        summary: Option<Summary<W::Digest>>,
        delivery: Delivery,
    ) {
        let mut effects = Effects::new(now, &self.id, &mut self.core.replies);
        for item in &segment.items {
            // Only new items travel on, so that no item circulates forever.
            let is_new = self.core.workload.merge(item);
            if !is_new {
                continue;
            }

            self.own_digest = None;
            if is_stored(&self.core.config, item) {
                self.core.unsaved_items.push(item.clone());
            }
            self.gossip.spread(now, item, Some(delivery));

            // The workload may react with replies to clients, or with items of its own.
            self.core.workload.heard(item, &mut effects);
        }
        let created_items = effects.into_created();

        if let Some(summary) = summary
            && self.gossip.needs_digest(delivery.from)
        {
            self.handle_summary(now, delivery.from, summary);
        }
        self.spread(now, created_items);
    }

    /// Queues for `neighbour` everything that it lacks, or asks again if its `summary` cannot tell.
    fn handle_summary(&mut self, now: Instant, neighbour: usize, summary: Summary<W::Digest>) {
        let missing = match summary {
            Summary::Whole(holdings) => holdings.missing(&self.core.workload),
            Summary::Hash(hash) => {
                let own = self.own_digest();
                if own.hash != hash {
                    return self.gossip.handle_mismatch(now, neighbour);
                }
                own.left_out(&self.core.workload)
            }
        };
        self.gossip.queue_missing_items(now, neighbour, missing);
    }

    /// This node's digest. It is computed only if the state may have changed since the last call.
    fn own_digest(&mut self) -> Arc<OwnDigest<W>> {
        let compute = || Arc::new(OwnDigest::of(&self.core.workload));
        self.own_digest.get_or_insert_with(compute).clone()
    }

    /// Appends the next segment for any neighbour. Returns whether there was one.
    ///
    /// The message also carries the cluster's ID (`cluster.rs`), and may state this node's options
    /// (`options.rs`).
    pub(super) fn write_segment(&mut self, out: &mut Vec<u8>) -> bool {
        let Some((peer, segment)) = self.gossip.poll_transmit(&mut self.core.events) else {
            return false;
        };

        let options = Options::of(&self.core.config);
        let needs_options = self.doubts.needs_options(options, peer, &segment);
        let write_fields = |workload: &W, body: &mut Object<'_>| {
            segment.write(body);
            write_cluster(workload, body);
            if needs_options {
                options.write(body);
            }
        };
        if !segment.digest {
            let workload = &self.core.workload;
            message::write(out, &self.id, peer, |body| write_fields(workload, body));
            return true;
        }

        let peer = peer.to_owned();
        let own = self.own_digest();
        let form = self.gossip.choose_digest_form(own.bytes);

        message::write(out, &self.id, &peer, |body| {
            write_fields(&self.core.workload, body);
            if form.is_hash {
                own.hash.write(body);
            } else {
                own.holdings.write(body);
            }
            if form.wants_whole {
                body.value("differs", &Json::Bool(true));
            }
        });
        true
    }
}
