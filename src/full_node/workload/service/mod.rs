//! A service that executes all requests, including reads, in a total order.
//!
//! A [`Service`] is a small state machine: [`lin_kv`](super::lin_kv) and
//! [`list_append`](super::list_append) are examples. Each request becomes a command in the
//! [replicated log](crate::consensus), and every voter [executes](Service::execute) all commands in
//! the same order. So the service is *linearizable*: each request takes effect at a single point
//! between its arrival and its reply. This is a *replicated state machine* (Schneider, 1990).
//!
//! **Exactly once.** A node may have to retry a command, for example if the voter holding its reply
//! fails. The state therefore records which commands were applied, and caches the replies that
//! clients may still be waiting for. A retry gets the same reply.
//!
//! **Non-voters** hold no state. They forward each command to a voter, which sends back the reply.
//! If none comes, they try the next voter.
//!
//! **Limits.** A voter that has lost its state fetches all of it from another while clients wait,
//! so the state is limited to [`MAX_STATE`] bytes. A write beyond that is rejected, and changes
//! nothing.

mod item;
mod state;
#[cfg(test)]
mod tests;

use std::time::Duration;

use crate::cluster::Member;
use crate::consensus::Record;
use crate::item::verbatim::Verbatim;
use crate::item::{Effects, Item, NodeInfo};
use crate::json::Object;
use crate::limits::Limits;
use crate::message::{ErrorCode, Fields, Message, Refusal};
use crate::ordered::OrderedCommands;
use crate::time::Instant;
use crate::workload::{self, Equality, Workload};
pub use item::{Command, ServiceItem};
pub use state::State;

/// The maximum size of a service's keys and values, in bytes of JSON: enough for a million short
/// values.
pub(crate) const MAX_STATE: usize = 64 << 20;

/// The maximum size of the keys and values in one request, in bytes of JSON.
const MAX_COMMAND: usize = 128 << 10;

/// A service's state and commands. Its [`Item`] encoding holds the whole state.
pub trait Service: Item + Default {
    /// A client's request. Its [`Item`] encoding is the request body.
    type Command: Item;

    /// The request types.
    const REQUESTS: &'static [&'static str];

    /// Parses a request of type `kind`, one of [`REQUESTS`](Service::REQUESTS).
    ///
    /// # Errors
    ///
    /// A [`Refusal`] if a field is missing or invalid.
    fn read_request(kind: &str, body: Fields<'_>) -> Result<Self::Command, Refusal>;

    /// Executes a command and writes the reply body. The result must depend only on the state and
    /// the arguments.
    ///
    /// # Errors
    ///
    /// A [`Refusal`], which leaves the state unchanged, becomes the client's error reply.
    fn execute(
        &mut self,
        command: &Self::Command,
        equality: Equality,
        reply: &mut Object<'_>,
    ) -> Result<(), Refusal>;

    /// How long a client waits for a reply, given the round trip between neighbours. The round trip
    /// is zero until it has been measured.
    fn client_timeout(_round_trip: Duration) -> Duration {
        crate::ordered::requests::DEFAULT_TIMEOUT
    }

    /// The number of keys.
    fn keys(&self) -> u64;

    /// Splits the state into parts of at most about 1 MiB, each a small state of its own.
    fn into_parts(self) -> Vec<Self>;

    /// Adds the next part. Adding all parts in order to the empty state rebuilds the original.
    fn add_part(&mut self, part: Self);
}

/// [Executes](Service::execute) a command, and returns the body of its reply.
pub(super) fn execute<S: Service>(
    service: &mut S,
    command: &S::Command,
    equality: Equality,
) -> Result<Verbatim, Refusal> {
    let mut result = Ok(());
    let reply = Verbatim::from_object(|reply| result = service.execute(command, equality, reply));
    result.map(|()| reply)
}

/// Checks that the state may grow to `bytes`.
///
/// # Errors
///
/// A [`Refusal`] if that is more than [`MAX_STATE`].
pub(crate) fn check_room(bytes: usize) -> Result<(), Refusal> {
    match bytes {
        0..=MAX_STATE => Ok(()),
        _ => Err(Refusal {
            code: ErrorCode::TemporarilyUnavailable,
            text: format!(
                "the store is full: keys and values would take {bytes} bytes (the limit \
                           is {MAX_STATE})"
            ),
        }),
    }
}

/// Runs a [`Service`] as a workload.
#[derive(Clone, Debug, Default)]
pub struct OrderedService<S: Service> {
    commands: OrderedCommands<State<S>>,
}

impl<S: Service> OrderedService<S> {
    /// The service's state, which is empty on a non-voter.
    pub fn state(&self) -> &S {
        &self.commands.machine().service
    }

    /// The records that rebuild the replicated log. A non-voter has none.
    pub fn records(&self) -> impl Iterator<Item = Record<Command<S::Command>, State<S>>> {
        self.commands.records()
    }
}

impl<S: Service> Workload for OrderedService<S> {
    type Item = ServiceItem<S>;
    type Piece = ServiceItem<S>;
    type Digest = ();

    const REQUESTS: &'static [&'static str] = S::REQUESTS;

    fn member(&self) -> Option<&dyn Member> {
        Some(&self.commands)
    }

    fn member_mut(&mut self) -> Option<&mut dyn Member> {
        Some(&mut self.commands)
    }

    fn set_limits(&mut self, limits: &Limits) {
        self.commands.limits = limits.clone();
    }

    fn begin(&mut self, info: NodeInfo, now: Instant) {
        self.commands.begin(info);
        self.commands.replay(now);
        self.set_round_trip(Duration::ZERO);
    }

    fn set_round_trip(&mut self, round_trip: Duration) {
        let timeout = S::client_timeout(round_trip);
        self.commands.set_client_timeout(timeout, round_trip);
    }

    fn request(
        &mut self,
        kind: &str,
        request: &Message<'_>,
        effects: &mut Effects<'_, ServiceItem<S>>,
    ) -> Result<(), Refusal> {
        if !S::REQUESTS.contains(&kind) {
            return Err(workload::unknown_request(kind, S::REQUESTS));
        }

        let command = S::read_request(kind, request.body)?;
        let bytes = command.weight();
        if bytes > MAX_COMMAND {
            let text = format!(
                "the request is too large: {bytes} bytes of keys and values (the limit is \
                         {MAX_COMMAND})"
            );
            return Err(text.into());
        }

        // Reads go through the log too, because this node's own state may be stale.
        let first_waiting = self.commands.first_waiting();
        self.commands.submit(request, effects, |origin| Command {
            origin,
            first_waiting,
            equality: Equality::Value,
            command,
        })
    }

    fn poll_timeout(&self) -> Option<Instant> {
        self.commands.poll_timeout()
    }

    fn handle_timeout(&mut self, effects: &mut Effects<'_, ServiceItem<S>>) {
        while let Some(results) = self.commands.end_turn(effects) {
            for (command, reply) in results {
                self.commands.reply(command.origin, &reply, effects);
            }

            // Stop early to bound the replies in memory. The node calls again once they are sent.
            if self.commands.has_backlog() {
                return;
            }

            // A service's snapshot is its whole state, so there is nothing else to wait for.
            self.commands.set_caught_up(effects.now, true);
        }

        let reason = "the request has not been executed yet, but may still take effect";
        self.commands.expire(effects, reason);
    }

    fn has_backlog(&self) -> bool {
        self.commands.has_backlog()
    }

    fn merge(&mut self, item: &ServiceItem<S>) -> bool {
        match item {
            ServiceItem::Packet(packet) => self.commands.merge_packet(packet),
            ServiceItem::Record(record) => {
                self.commands.restore_record(record);
                false
            }
        }
    }

    fn heard(&mut self, item: &ServiceItem<S>, effects: &mut Effects<'_, ServiceItem<S>>) {
        if let ServiceItem::Packet(packet) = item {
            self.commands.handle_packet(packet, effects, |_| ());
        }
    }

    fn digest(&self) {}

    /// Only voters hold the state, and they replicate it among themselves.
    fn missing(&self, _have: &()) -> Vec<ServiceItem<S>> {
        Vec::new()
    }

    fn pieces(&self) -> impl Iterator<Item = ServiceItem<S>> {
        self.commands.stored_items()
    }

    fn restore(&mut self, piece: &ServiceItem<S>) {
        self.merge(piece);
    }

    fn len(&self) -> u64 {
        self.state().keys()
    }
}
