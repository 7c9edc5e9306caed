//! Catching up: how a node fetches missing items after it starts.
//!
//! The node sends its [digest](crate::link#anti-entropy), and a neighbour responds with whatever is
//! missing.
//!
//! **With a journal**, a node is missing very little, so it sends its digest to all neighbours at
//! once.
//!
//! **Without one**, it first exchanges digests with a single neighbour, its *source*. Once caught
//! up, it sends its digest to the rest, which then send only what the source lacked. If it asked
//! all at once, a hub with 24 leaves would receive each missing item 24 times.
//!
//! Such a node cannot tell a restart from a first start. It starts catching up when a neighbour
//! sends a digest, or a segment addressed to an earlier incarnation. If a neighbour stays silent
//! for the [`greeting_delay`], the node greets it with its own digest.
//!
//! A hub may be just as empty as the leaf that it replies to. So the leaf [watches](super::watch)
//! it until the hub has heard from all its neighbours.

use std::time::Duration;

use super::is_due;
use super::neighbours::Neighbours;
use crate::event::SyncCause;
use crate::item::Item;
use crate::link::Link;
use crate::time::Instant;

/// The minimum delay before a node sends its greetings. In a busy cluster, every link has had
/// traffic by then. In an idle one, a restarted node gets its items back soon after.
const GREETING_DELAY: Duration = Duration::from_secs(1);

/// How long to wait before greeting. The first flush may take a whole latency target, so wait at
/// least twice that.
fn greeting_delay(target: Duration) -> Duration {
    GREETING_DELAY.max(target * 2)
}

/// How far this incarnation has caught up with its neighbours.
#[derive(Clone, Debug)]
pub(super) struct CatchUp {
    /// When to send the greetings; `None` once they are sent.
    greet_at: Option<Instant>,
    /// Whether this incarnation has caught up from a neighbour or its journal.
    has_caught_up: bool,
    /// The index of the neighbour that this node is catching up from; `None` until one is chosen.
    source: Option<usize>,
}

impl CatchUp {
    pub(super) fn new(now: Instant, target: Duration, has_caught_up: bool) -> CatchUp {
        CatchUp {
            greet_at: Some(now + greeting_delay(target)),
            has_caught_up,
            source: None,
        }
    }

    /// Cancels the greetings, for a node with no neighbours.
    pub(super) fn skip_greetings(&mut self) {
        self.greet_at = None;
    }

    /// Whether to exchange digests with this tree neighbour. A node that is still catching up is
    /// missing most items, so it syncs only with its source.
    pub(super) fn may_sync_with(&self, index: usize) -> bool {
        self.has_caught_up || self.source == Some(index)
    }

    /// Handles a digest from neighbour `from`, which becomes the source if there is none.
    pub(super) fn handle_digest(&mut self, from: usize, neighbours: &mut Neighbours<impl Item>) {
        // The link is synced if all the items that the neighbour had for this node have arrived.
        if neighbours[from].link.is_synced() {
            self.finish(neighbours);
        }
        if !self.has_caught_up && self.source.is_none() {
            self.set_source(Some(from), neighbours);
        }
    }

    /// Called when this node learns that it has restarted. Its tree neighbours still hold its old
    /// items, so it requests a digest from each one it has not heard from.
    pub(super) fn handle_earlier_incarnation(&self, neighbours: &mut Neighbours<impl Item>) {
        if self.has_caught_up {
            return;
        }

        for index in neighbours.tree_indices() {
            let link = &neighbours[index].link;
            if !link.has_contact() && !link.needs_digest() {
                neighbours.touch(index).link.request_digest();
            }
        }
    }

    /// Checks whether this node has caught up with its source, and replaces an unresponsive source.
    /// Runs at the end of each turn.
    pub(super) fn update(&mut self, neighbours: &mut Neighbours<impl Item>) {
        if self.has_caught_up {
            return;
        }

        let source = self.source.map(|source| &neighbours[source].link);
        if source.is_some_and(Link::is_synced) {
            self.finish(neighbours);
        } else if source.is_none_or(Link::is_unreachable) {
            self.set_source(self.next_source(neighbours), neighbours);
        }
    }

    /// Picks a replacement source, preferring a neighbour that is known to respond.
    ///
    /// If none is, all must get their turn, even the unreachable ones. A link whose digest is held
    /// back sends no probes, so nothing else would show whether it works.
    fn next_source(&self, neighbours: &Neighbours<impl Item>) -> Option<usize> {
        let tree = neighbours.tree();
        let start = self.source.map_or(0, |source| source + 1);
        let responds = |link: &Link<_>| link.has_contact() && !link.is_unreachable();

        // Go round the neighbours, starting after the old source. `false` sorts first, so the first
        // one that responds wins, or else the first of all.
        (0..tree.len())
            .map(|step| (start + step) % tree.len())
            .filter(|&index| tree[index].link.needs_sync())
            .min_by_key(|&index| !responds(&tree[index].link))
    }

    /// Makes a neighbour the source and sends it this node's digest.
    fn set_source(&mut self, source: Option<usize>, neighbours: &mut Neighbours<impl Item>) {
        self.source = source;
        if let Some(index) = source {
            let neighbour = neighbours.touch(index);
            neighbour.sync_cause.get_or_insert(SyncCause::CatchUp);
            neighbour.link.request_stream_end();
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.greet_at
    }

    /// If the greetings are due at `now`, sends this node's digest on every tree link that has had
    /// no traffic.
    ///
    /// If this node has sent items to its parent and has heard nothing back, it pings the parent to
    /// find out quickly whether it was cut off from the start.
    pub(super) fn handle_timeout(&mut self, now: Instant, neighbours: &mut Neighbours<impl Item>) {
        if !is_due(self.greet_at, now) {
            return;
        }
        self.greet_at = None;

        for index in neighbours.tree_indices() {
            let neighbour = &neighbours[index];
            let link = &neighbour.link;
            if link.is_untouched() {
                // The request carries this node's digest. The reply says where the missing items
                // end in the neighbour's stream, so this node can tell when it has them all.
                let neighbour = neighbours.touch(index);
                neighbour.link.request_stream_end();
                neighbour.sync_cause = Some(SyncCause::Greeting);
            } else if neighbour.is_parent && !link.has_contact() {
                neighbours.touch(index).link.ping();
            }
        }

        if neighbours.tree().iter().all(|n| !n.link.needs_sync()) {
            // Every link has had traffic and no neighbour has seen an earlier incarnation, so this
            // is a first start and there is nothing to catch up on.
            self.finish(neighbours);
        }
    }

    /// Records that this node has caught up, so that all links may send its digest.
    fn finish(&mut self, neighbours: &mut Neighbours<impl Item>) {
        if self.has_caught_up {
            return;
        }
        self.has_caught_up = true;

        // Touching the links gets them polled, so they send the digests that they have held back.
        for index in neighbours.indices() {
            let neighbour = neighbours.touch(index);
            if self.source.is_some_and(|source| source != index) && neighbour.link.needs_sync() {
                neighbour.sync_cause = Some(SyncCause::CaughtUp);
            }
        }
    }
}
