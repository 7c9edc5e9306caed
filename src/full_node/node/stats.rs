//! The reply to `stats`: the number of items, each link's counters, and their totals.

use super::Running;
use crate::item::Effects;
use crate::json::{self, Object};
use crate::message::Message;
use crate::time::Instant;
use crate::workload::Workload;

impl<W: Workload> Running<W> {
    pub(super) fn reply_stats(&mut self, now: Instant, message: &Message<'_>) {
        // The totals include the forgotten links, which no longer exist.
        let mut totals = self.gossip.forgotten_stats().counts(0);
        let mut links = Vec::new();
        for (peer, link) in self.gossip.links() {
            let counts = link.stats().counts(link.unacked() as u64);
            for ((_, total), (_, count)) in totals.iter_mut().zip(counts) {
                *total += count;
            }
            links.push((peer, counts));
        }

        let mut effects = Effects::<()>::new(now, &self.id, &mut self.core.replies);
        effects.reply(message, "stats_ok", |body| {
            body.count("values", self.core.workload.len());
            body.list("links", &links, |(peer, counts), out| {
                json::object(out, |link| {
                    link.text("peer", peer);
                    write_counts(link, counts);
                });
            });
            body.object("totals", |object| write_counts(object, &totals));
        });
    }
}

fn write_counts(object: &mut Object<'_>, counts: &[(&'static str, u64)]) {
    for (name, count) in counts {
        object.count(name, *count);
    }
}
