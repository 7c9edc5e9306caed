//! The reply to `stats`: the number of items, each link's counters, and their totals.

use crate::item::Effects;
use crate::json::{self, Object};
use crate::link::LinkStats;
use crate::message::Message;

type Counts = [(&'static str, u64); 8];

pub(super) struct Stats<'a> {
    items: u64,
    links: Vec<(&'a str, Counts)>,
    totals: Counts,
}

impl<'a> Stats<'a> {
    /// The totals start with the counters of the `forgotten` links.
    pub(super) fn new(items: u64, forgotten: &LinkStats) -> Stats<'a> {
        Stats {
            items,
            links: Vec::new(),
            totals: forgotten.counts(0),
        }
    }

    pub(super) fn add_link(&mut self, peer: &'a str, stats: &LinkStats, unacked: usize) {
        let counts = stats.counts(unacked as u64);
        for ((_, total), (_, count)) in self.totals.iter_mut().zip(counts) {
            *total += count;
        }
        self.links.push((peer, counts));
    }

    pub(super) fn reply(&self, request: &Message<'_>, mut effects: Effects<'_, ()>) {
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
