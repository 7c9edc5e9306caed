//! The commands that a voter has accepted from nodes without a vote, until it has their results.

use std::collections::BTreeMap;

use super::Origin;
use super::requests::DEFAULT_TIMEOUT;
use crate::time::Instant;

/// A command whose node waits for an answer.
#[derive(Clone, Copy, Debug)]
pub struct Guest {
    /// Whether its node had to send it more than once.
    pub is_repeated: bool,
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
    pub fn insert(&mut self, now: Instant, origin: Origin, is_repeated: bool) {
        if self.prune_at <= now {
            self.prune_at = now + DEFAULT_TIMEOUT;
            self.guests
                .retain(|_, guest| now < guest.arrived_at + DEFAULT_TIMEOUT);
        }
        let guest = Guest {
            is_repeated,
            arrived_at: now,
        };
        self.guests.insert(origin, guest);
    }

    pub fn take(&mut self, origin: Origin) -> Option<Guest> {
        self.guests.remove(&origin)
    }
}
