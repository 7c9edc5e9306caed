//! Routes: how packets get around a broken link.
//!
//! Packets normally follow the [tree](crate::tree). That is no help when the hub is down or reaches
//! only some nodes, so a node whose packets go unanswered searches for a *detour*, as in Dynamic
//! Source Routing (RFC 4728):
//!
//! 1. It pings the receiver directly. If that goes unanswered too, it starts a *discovery*: every
//!    voter relays the ping once, and adds itself to the ping's list of relays.
//! 2. The pong travels the same way and lists the ping's relays. The node thus learns a working
//!    route for each direction, even if some links are one-way.
//! 3. It tells the receiver the way back. From then on, both put the relays into each packet.
//!
//! A direct route is never worse than the tree, so it is kept until it fails. A relayed route is
//! replaced by a direct one as soon as a ping gets through.
//!
//! Nothing here runs on a timer: outgoing packets drive the searches.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::time::Instant;

/// How long a reply may take before a search starts or widens, on top of the measured round trip.
/// It is just under a voter's shortest timeout, so that each retry can advance the search.
const MIN_PING_INTERVAL: Duration = Duration::from_millis(250);

/// The maximum interval between pings while there is traffic for a silent node.
const MAX_PING_INTERVAL: Duration = Duration::from_secs(1);

/// Caps the round trip used to delay a search. A ping retransmitted after an outage measures the
/// outage, not the network.
const MAX_ROUND_TRIP: Duration = Duration::from_secs(2);

/// The minimum interval between discoveries of the same destination. Each costs up to 13 messages
/// among five voters. A relayed route is probed for a direct path at the same interval.
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(3);

/// How far a ping or a pong travels.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// Straight to the receiver.
    Direct,
    /// Also through every voter.
    AllVoters,
}

/// The route to one other node.
#[derive(Clone, Debug, Default)]
struct Route {
    /// How packets travel:
    ///
    /// - `None`: along the tree.
    /// - An empty list: straight to the node (a *direct* route).
    /// - Otherwise: through these voters, in order (a *relayed* route).
    relays: Option<Vec<usize>>,
    /// The time of the first retry since that node was last heard from.
    silent_since: Option<Instant>,
    /// The time of the first ping since the last pong.
    searching_since: Option<Instant>,
    /// The earliest time for the next ping of a search.
    next_ping: Instant,
    /// The earliest time for the next ping through all voters.
    next_discovery: Instant,
    /// When to test whether a relayed route can become a direct one.
    next_shortcut: Instant,
    /// A transfer pins the route until this time.
    pinned_until: Instant,
    /// The round trip of the last successful ping.
    round_trip: Duration,
}

impl Route {
    fn has_relays(&self) -> bool {
        self.relays
            .as_ref()
            .is_some_and(|relays| !relays.is_empty())
    }

    /// Whether a reply that has been awaited `since` then should have arrived by now. False if
    /// `since` is `None`, as no reply is awaited.
    fn is_overdue(&self, now: Instant, since: Option<Instant>) -> bool {
        since.is_some_and(|since| now >= since + MIN_PING_INTERVAL.max(self.round_trip * 2))
    }
}

/// The routes to other nodes, by index.
#[derive(Clone, Debug, Default)]
pub struct Routes(BTreeMap<usize, Route>);

impl Routes {
    /// The relays on the detour to a node: empty for a direct route, and `None` if packets follow
    /// the tree.
    pub fn relays(&self, to: usize) -> Option<&[usize]> {
        self.0.get(&to)?.relays.as_deref()
    }

    /// Notes that a packet is about to be sent. Returns the ping that should go with it, if any.
    pub fn handle_send(&mut self, now: Instant, to: usize, is_retry: bool) -> Option<Reach> {
        let route = self.0.entry(to).or_default();
        if is_retry {
            route.silent_since.get_or_insert(now);
            if route.is_overdue(now, route.silent_since) {
                return self.search(now, to);
            }
        }

        // While packets take relays, an occasional ping tests whether the direct link is back.
        if !route.has_relays() || now < route.next_shortcut {
            return None;
        }
        route.next_shortcut = now + DISCOVERY_INTERVAL;
        Some(Reach::Direct)
    }

    /// Advances the search for a node. Returns the ping to send, unless it is too soon for another.
    pub fn search(&mut self, now: Instant, to: usize) -> Option<Reach> {
        let route = self.0.entry(to).or_default();
        if now < route.next_ping {
            return None;
        }

        // Back off: the longer the search has taken, the longer until the next ping.
        let waited = now - route.searching_since.unwrap_or(now);
        route.next_ping = now + waited.clamp(MIN_PING_INTERVAL, MAX_PING_INTERVAL);

        // A discovery is costly, so it is rate-limited and needs a reason to doubt the direct link.
        // Either earlier pings got no reply in time, or the route is relayed, which means that the
        // direct link lost out in the last discovery.
        let is_overdue = route.is_overdue(now, route.searching_since);
        if (is_overdue || route.has_relays()) && now >= route.next_discovery {
            if is_overdue {
                // Fall back to the tree until the discovery finds a route.
                route.relays = None;
            }
            route.searching_since.get_or_insert(now);
            route.next_discovery = now + DISCOVERY_INTERVAL;
            return Some(Reach::AllVoters);
        }

        // Otherwise ping directly, and start waiting for the pong. On a relayed route no pong is
        // expected, so do not wait: becoming overdue would discard relays that may still work.
        if !route.has_relays() {
            route.searching_since.get_or_insert(now);
        }
        Some(Reach::Direct)
    }

    /// Notes that a packet has arrived from a node.
    pub fn handle_arrival(&mut self, from: usize) {
        if let Some(route) = self.0.get_mut(&from) {
            route.silent_since = None;
        }
    }

    /// Handles the reply to a ping sent at `sent_at`.
    pub fn handle_pong(&mut self, now: Instant, from: usize, sent_at: Instant) {
        let route = self.0.entry(from).or_default();
        route.searching_since = None;
        route.round_trip = MAX_ROUND_TRIP.min(now - sent_at);
    }

    /// Tries the direct route to a node unless there is a detour, so that a transfer does not load
    /// the hub.
    pub fn leave_tree(&mut self, to: usize) {
        self.0.entry(to).or_default().relays.get_or_insert_default();
    }

    /// Pins the route to a node for a while, because a transfer is making progress on it.
    ///
    /// Pings queue up behind the parts, so a discovery would seem to find a faster route. Taking it
    /// would reorder the transfer and load the links that the other voters need.
    pub fn pin(&mut self, now: Instant, to: usize) {
        let route = self.0.entry(to).or_default();
        route.pinned_until = now + DISCOVERY_INTERVAL;
        route.next_discovery = route.pinned_until;
    }

    /// Adopts a detour that is known to work, unless the route is pinned. Returns whether packets
    /// leave the tree as a result.
    pub fn set_relays(&mut self, now: Instant, to: usize, relays: Vec<usize>) -> bool {
        let route = self.0.entry(to).or_default();
        route.next_shortcut = now + DISCOVERY_INTERVAL;
        if now < route.pinned_until {
            return false;
        }

        let was_on_tree = route.relays.is_none();
        route.relays = Some(relays);
        was_on_tree
    }
}
