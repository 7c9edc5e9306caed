//! The choice of the client that begins the next operation.
//!
//! Normally any free client is chosen at random, so all nodes get the same load. `test` does as
//! Jepsen 0.3.7 does. There the clients take turns, and the nemesis has a place behind them. If all
//! clients from the present place on are busy, it is the turn of the first free client. So client 0
//! and its node do more than their share. With few clients this changes the number of messages.

use super::Engine;
use crate::run::options::Job;

impl Engine<'_> {
    /// Chooses the client that begins the next operation. At least one client must be free.
    pub(super) fn choose_client(&mut self) -> usize {
        let clients = 0..self.options.clients();
        let is_free = |client: &usize| self.clients[*client].waiting.is_none();
        let free: Vec<usize> = clients.clone().filter(is_free).collect();
        if self.options.job != Job::Test {
            return free[self.client_rng.below(free.len() as u64) as usize];
        }
        // The next operation belongs to a part of the clients that has a free one.
        let part = |client: &usize| self.load.part(*client);
        let has_free = |client: &usize| free.iter().any(|free| part(free) == part(client));
        let able: Vec<usize> = clients.filter(has_free).collect();
        let drawn = able[self.client_rng.below(able.len() as u64) as usize];
        let members: Vec<usize> = free
            .into_iter()
            .filter(|client| part(client) == part(&drawn))
            .collect();
        let next = members.iter().find(|client| **client >= self.turn);
        let client = *next.unwrap_or(&members[0]);
        self.end_turn();
        client
    }

    /// The next client is up, or the nemesis behind the last one.
    pub(super) fn end_turn(&mut self) {
        self.turn = (self.turn + 1) % (self.options.clients() + 1);
    }
}
