//! The reply to `stats`: the number of items, each link's counters, and their totals.

use super::Running;
use crate::item::Effects;
use crate::json::{self, Object};
use crate::link::LinkStats;
use crate::message::Message;
use crate::time::Instant;
use crate::workload::Workload;

impl<W: Workload> Running<W> {
    pub(super) fn reply_stats(&mut self, now: Instant, message: &Message<'_>) {
        let mut stats = Stats::new(self.core.workload.len(), self.gossip.forgotten_stats());
        for (peer, link) in self.gossip.links() {
            stats.add_link(peer, link.stats(), link.unacked());
        }
        stats.reply(message, Effects::new(now, &self.id, &mut self.core.replies));
    }
}

/// A link's counters, each with its name in the reply.
type Counts = [(&'static str, u64); 8];

struct Stats<'a> {
    items: u64,
    links: Vec<(&'a str, Counts)>,
    totals: Counts,
}

impl<'a> Stats<'a> {
    /// The totals start with the counters of the `forgotten` links, which no longer exist.
    fn new(items: u64, forgotten: &LinkStats) -> Stats<'a> {
        Stats {
            items,
            links: Vec::new(),
            totals: forgotten.counts(0),
        }
    }

    fn add_link(&mut self, peer: &'a str, stats: &LinkStats, unacked: usize) {
        let counts = stats.counts(unacked as u64);
        for ((_, total), (_, count)) in self.totals.iter_mut().zip(counts) {
            *total += count;
        }
        self.links.push((peer, counts));
    }

    fn reply(&self, request: &Message<'_>, mut effects: Effects<'_, ()>) {
        effects.reply(request, "stats_ok", |body| {
            body.count("values", self.items);
            body.list("links", &self.links, |(peer, counts), out| {
                json::object(out, |link| {
                    link.text("peer", peer);
                    write_counts(link, counts);
                });
            });
            body.object("totals", |object| write_counts(object, &self.totals));
        });
    }
}

fn write_counts(object: &mut Object<'_>, counts: &Counts) {
    for (name, count) in counts {
        object.count(name, *count);
    }
}
