//! Gossip: which items a node sends to which neighbours, and when.
//!
//! [Items](crate::workload), such as broadcast values, travel along the [tree] of hubs and leaves.
//! A [link](crate::link) to each neighbour delivers them despite message loss.
//!
//! **Turns.** In each [turn](crate::node), the node passes in every [segment](crate::link#streams)
//! that has arrived (`receive.rs`), and queues the new items (`spread.rs`). It then calls
//! [`Gossip::end_turn`], which runs the timers, and collects the segments to send (`transmit.rs`).
//!
//! **Split horizon.** A node sends each new item to every neighbour except the one it came from.
//!
//! **Batches.** A node keeps two batches: one for its parent and one for all its children. Items
//! wait until their batch is flushed. Each link then sends its pending items in one
//! [delta](crate::link#streams).
//!
//! The [`schedule`] schedules each flush as late as possible within the latency target. Items from
//! the parent have already been batched, so they do not wait again. They go to the children
//! immediately, along with anything else pending for them.
//!
//! Some items skip the schedule:
//!
//! - An item addressed to a single node, or on its way to the node that needs it first
//!   ([`Route`](crate::item::Route), `routes.rs`).
//! - The root's first item, whose ack measures the network.
//! - All items for a suspect neighbour that has just responded, or for one that requests a digest.
//!
//! **Suspects.** When a [suspect](crate::link#loss-and-retransmission) neighbour responds, the node
//! immediately probes all the others, since the whole network may have healed (`recovery.rs`). A
//! suspect is replaced only once it is [unreachable](Link::is_unreachable), which may take a second
//! timeout.
//!
//! **Backup hubs** stand in for an unresponsive hub. `init` gives every node the same node list. A
//! node whose parent stops responding probes the nodes ahead of it in that list (`search/`), and
//! the first to respond becomes its *backup hub*. If that leaves separate groups of nodes, a link
//! between two of them, a *bridge*, joins them. So items reach every node that working links lead
//! to (`backup_hub/`). Under load, a node notices a dead hub as soon as a delta is overdue, and
//! otherwise within about two seconds of sending it an item (`detector/mod.rs`).
//!
//! **Watch.** While any of a hub's neighbours may be missing an item, a few others monitor the hub.
//! If it dies, they notice, and the item still reaches every node (`watch.rs`). Should they all
//! fail too, a client's read makes a node check on a hub that has long been silent.
//!
//! **Catching up.** A restarted node sends its neighbours a [digest](crate::link#anti-entropy), and
//! they send what is missing. A hub's neighbours all hold the same items, so a hub without a
//! journal first asks just one of them. The others get its digest once it has caught up with that
//! one (`catch_up.rs`).
//!
//! **Greetings.** One second after starting, a node sends its digest on every link that has had no
//! traffic. The other links need no greeting. However, a node that has sent items to its parent and
//! heard nothing back pings it, so a node that starts out partitioned soon looks for a backup hub.
//!
//! The lesson shows all of this in action, and
//! `src/lesson/the-full-node.md` lists which chapter covers what.
//!
//! `src/docs/mechanisms.md` compares runs with and without each mechanism.

mod backup_hub;
mod batches;
mod catch_up;
mod detector;
mod link_kind;
mod neighbours;
mod probes;
mod reach;
mod receive;
mod recent;
mod recovery;
mod routes;
pub mod schedule;
mod search;
mod spread;
#[cfg(test)]
mod tests;
mod transmit;
pub mod tree;
mod watch;

use std::time::Duration;

use crate::config::Config;
use crate::event::{Events, SyncCause};
use crate::item::Item;
use crate::limits::Limits;
use crate::link::{Link, LinkStats};
use crate::time::Instant;
use backup_hub::BackupHubs;
use batches::Batches;
use catch_up::CatchUp;
use detector::Detector;
use link_kind::{BackupLink, LinkKind};
use neighbours::{Contact, Neighbours};
#[cfg(test)]
pub(crate) use recovery::PROBE_INTERVAL;
// Shared with the testbed, but not part of the API.
#[doc(hidden)]
pub use batches::WAITED_IF_LATE;
use recent::Recent;
use recovery::Suspects;
use watch::Watch;

/// Rounds down to whole milliseconds, as on the wire.
fn as_millis(time: Duration) -> u64 {
    time.as_millis() as u64
}

/// Whether a timer is running and has expired.
fn is_due(timer: Option<Instant>, now: Instant) -> bool {
    timer.is_some_and(|at| at <= now)
}

/// Makes sure that a timer expires by `deadline`: starts it, or moves it to that earlier time.
fn expire_by(timer: &mut Option<Instant>, deadline: Instant) {
    if timer.is_none_or(|at| at > deadline) {
        *timer = Some(deadline);
    }
}

/// A node's neighbours, its links to them, and the pending batches.
#[derive(Clone, Debug)]
pub(crate) struct Gossip<I> {
    neighbours: Neighbours<I>,
    batches: Batches,
    catch_up: CatchUp,
    recent: Recent<I>,
    suspects: Suspects,
    watch: Watch,
    detector: Detector,
    backup_hubs: BackupHubs,
    /// The latency target.
    target: Duration,
    /// When the last turn ended.
    now: Instant,
}

/// How a segment's items reached this node.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Delivery {
    /// The index of the neighbour that sent them.
    pub from: usize,
    /// How long the oldest item had waited when the neighbour sent it.
    waited: Duration,
    /// The round-trip sample from this segment, or zero.
    trip: Duration,
}

impl<I: Item> Gossip<I> {
    /// Creates node `id`'s links to its neighbours in the tree over `ids`. `now` is the time of
    /// `init`.
    ///
    /// # Errors
    ///
    /// If `ids` has duplicates or does not contain `id`.
    pub fn new(
        config: &Config,
        limits: Limits,
        now: Instant,
        id: &str,
        ids: &[String],
    ) -> Result<Gossip<I>, String> {
        let neighbours = Neighbours::new(config, limits, id, ids)?;
        let has_caught_up = false;
        let mut catch_up = CatchUp::new(now, config.latency_target, has_caught_up);
        if neighbours.all().is_empty() {
            catch_up.skip_greetings();
        }

        Ok(Gossip {
            batches: Batches::new(config, &neighbours),
            catch_up,
            recent: Recent::new(config.latency_target),
            suspects: Suspects::new(now),
            watch: Watch::new(&neighbours),
            detector: Detector::new(config.latency_target, &neighbours),
            backup_hubs: BackupHubs::new(&neighbours),
            neighbours,
            target: config.latency_target,
            now: Instant::ZERO,
        })
    }

    /// Switches to [incarnation](crate::node) `epoch`, after the node reads its journal or learns
    /// that a neighbour has seen a later incarnation.
    ///
    /// `has_caught_up` says whether items were restored from the journal. If so, the node is nearly
    /// up to date and can exchange digests with all neighbours at once.
    pub fn restart(&mut self, now: Instant, epoch: u64, has_caught_up: bool) {
        for index in self.neighbours.indices() {
            let neighbour = self.neighbours.touch(index);
            neighbour.link.restart(epoch);
            neighbour.delayed.clear();
            neighbour.contact = Contact::default();
            neighbour.sync_cause = has_caught_up.then_some(SyncCause::NewIncarnation);

            // The new incarnation starts in the tree, with its backup links closed. Without a
            // journal, `catch_up` decides who gets the first digest.
            if neighbour.kind != LinkKind::Tree {
                neighbour.kind = LinkKind::Backup(BackupLink::default());
            } else if has_caught_up {
                neighbour.link.request_digest();
            }
        }

        self.watch = Watch::new(&self.neighbours);
        self.neighbours.probes = Default::default();
        self.backup_hubs = BackupHubs::new(&self.neighbours);
        self.detector.restart(&self.neighbours);
        self.catch_up = CatchUp::new(now, self.target, has_caught_up);
    }

    /// The neighbours and their links: the parent, the children, then any backup links.
    pub fn links(&self) -> impl Iterator<Item = (&str, &Link<I>)> {
        self.neighbours
            .all()
            .iter()
            .map(|n| (n.id.as_str(), &n.link))
    }

    /// The summed counters of the links that only carried probes, and are no longer listed.
    pub(crate) fn forgotten_stats(&self) -> &LinkStats {
        self.neighbours.forgotten_stats()
    }

    /// The parent's name; `None` for the root.
    pub fn parent(&self) -> Option<&str> {
        self.neighbours.parent().map(|parent| parent.id.as_str())
    }

    /// How many children this node has in the tree.
    pub fn children(&self) -> usize {
        self.neighbours.children()
    }

    /// This node's position in the node list.
    pub(crate) fn own_position(&self) -> usize {
        self.neighbours.own_position()
    }

    /// The name of the node at `position`, if there is one.
    pub(crate) fn name_of(&self, position: usize) -> Option<&str> {
        self.neighbours.ids().get(position).map(String::as_str)
    }

    /// Whether `name` is another node in the cluster.
    pub fn has_node(&self, name: &str) -> bool {
        self.neighbours.position(name).is_some()
    }

    /// The named node's position in the node list.
    pub(crate) fn position_of(&self, name: &str) -> Option<usize> {
        self.neighbours.position(name)
    }

    /// Records that a client has read this node's items, and so relies on its hubs being alive.
    pub fn handle_read(&mut self, now: Instant) {
        self.detector.ping_silent_hubs(now, &mut self.neighbours);
    }

    /// Ends a turn, after the caller has handled all available messages. Everything that is due at
    /// `now` becomes ready for [`poll_transmit`](Gossip::poll_transmit).
    pub fn end_turn(&mut self, now: Instant, events: &mut Events) {
        if self.neighbours.touched().is_empty() && !is_due(self.poll_timeout(), now) {
            return;
        }
        self.now = now;
        let neighbours = &mut self.neighbours;

        // Send what was planned for now: greetings, batches, and probes to suspects.
        self.catch_up.handle_timeout(now, neighbours);
        self.batches.flush(now, neighbours, events);
        self.suspects.handle_timeout(now, neighbours);

        // Find out who has failed to reply in time. The remaining steps depend on that.
        let has_reachability_changed = self.detector.handle_timeout(now, neighbours);
        if has_reachability_changed {
            self.backup_hubs.update_soon(now);
        }
        self.suspects.add_new(now, neighbours, events);

        // Replace any such neighbour in each of its roles: source (`catch_up.rs`), hub
        // (`backup_hub/`) and guard (`watch.rs`).
        self.catch_up.update(neighbours);
        self.backup_hubs
            .update(now, neighbours, self.detector.is_busy(now), events);
        self.detector.follow(now, self.backup_hubs.above());
        self.watch.update(now, neighbours, &self.suspects);

        neighbours.end_turn();
    }

    /// When [`end_turn`](Gossip::end_turn) is next due, or `None` if no timer is running.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let timers = [
            self.neighbours.poll_timeout(),
            self.batches.poll_timeout(),
            self.catch_up.poll_timeout(),
            self.suspects.poll_timeout(),
            self.backup_hubs.poll_timeout(),
            self.detector.poll_timeout(&self.neighbours),
        ];
        timers.into_iter().flatten().min()
    }
}
