//! Deferring large items, which the neighbour may be about to get by another route.
//!
//! `gossip/backup_hub/deferrals.rs` decides when, and explains why. A deferred item has no offset
//! yet, so small items overtake it. It is dropped with the queue if the link closes first.

use super::*;
use crate::item::Route;

/// The items that a link defers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Deferral<I> {
    /// When to send them; `None` if the link defers nothing.
    pub until: Option<Instant>,
    pub items: Vec<I>,
    /// The total [size] of the new ones. They count towards the queue's limit, unlike the items
    /// that a digest has shown to be missing.
    pub new_bytes: usize,
}

impl<I> Deferral<I> {
    /// A deferral with no items yet.
    pub fn until(until: Option<Instant>) -> Deferral<I> {
        Deferral {
            until,
            items: Vec::new(),
            new_bytes: 0,
        }
    }
}

impl<I: Item> Link<I> {
    /// Defers large items from `now` until then. Once an item is waiting, the time no longer
    /// changes, so that one deferral after another cannot keep it back forever.
    pub(crate) fn defer_large_items(&mut self, now: Instant, until: Instant) {
        if until > now && self.deferral.items.is_empty() {
            self.deferral.until = self.deferral.until.max(Some(until));
        }
    }

    /// Whether to defer `item`. An item for a single node takes only one route anyway.
    pub(super) fn must_defer(&self, item: &I) -> bool {
        self.deferral.until.is_some()
            && size(item) > self.window_bytes()
            && !matches!(item.route(), Route::To(_))
    }

    /// Sends the deferred items if their time has come.
    pub(super) fn handle_deferral_timeout(&mut self, now: Instant) {
        if self.deferral.until.is_some_and(|at| at <= now) {
            let deferral = std::mem::replace(&mut self.deferral, Deferral::until(None));
            self.outgoing.extend_backlog(deferral.items);
            self.outgoing.refill(self.window_bytes(), &self.limits);
        }
    }
}
