//! The commands that a voter has accepted from nodes without a vote, until it has their results.

use std::collections::BTreeMap;

use super::requests::DEFAULT_TIMEOUT;
use super::{Origin, Packet, StateMachine};
use crate::time::Instant;

/// A command whose node waits for an answer.
#[derive(Clone, Copy, Debug)]
pub struct Guest {
    /// Whether its node had to send it more than once.
    pub is_repeated: bool,
    /// Whether it came by a detour, so that the tree may not bring its node the result.
    pub has_left_tree: bool,
    arrived_at: Instant,
}

/// The guests by their origins.
#[derive(Clone, Debug, Default)]
pub struct Guests {
    guests: BTreeMap<Origin, Guest>,
    /// When to drop those whose clients have given up.
    prune_at: Instant,
}

impl Guests {
    /// Adds the command that `packet` proposes.
    pub fn insert<M: StateMachine>(&mut self, now: Instant, origin: Origin, packet: &Packet<M>) {
        if self.prune_at <= now {
            self.prune_at = now + DEFAULT_TIMEOUT;
            self.guests
                .retain(|_, guest| now < guest.arrived_at + DEFAULT_TIMEOUT);
        }
        let guest = Guest {
            is_repeated: packet.checks_route,
            has_left_tree: packet.detour.is_some(),
            arrived_at: now,
        };
        self.guests.insert(origin, guest);
    }

    pub fn take(&mut self, origin: Origin) -> Option<Guest> {
        self.guests.remove(&origin)
    }
}
