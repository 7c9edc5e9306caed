//! Workloads: the services that the nodes provide together.
//!
//! A [`Workload`] is a small state machine. It serves client requests from local state and
//! [spreads](Effects::spread) state changes as *items*. The tree and the links deliver each item to
//! all other nodes, which [merge](Workload::merge) it. The workload itself never sees neighbours or
//! inter-node messages.
//!
//! | workload | challenges | items |
//! |---|---|---|
//! | [`echo`] | 1 | none |
//! | [`unique_ids`] | 2 | none |
//! | [`json_set`] | 3a to 3e, and Maelstrom's `g-set` | any JSON values |
//! | [`counter`] | 4, and Maelstrom's `pn-counter` | one node's sums |
//! | [`log`] | 5a to 5c | messages with their offsets, and voter packets |
//! | [`txn`] | 6a to 6c | one transaction's writes |
//! | [`lin_kv`] | none; Maelstrom's `lin-kv` | voter packets |
//! | [`list_append`] | none; Maelstrom's `txn-list-append` | voter packets |
//!
//! # Merging
//!
//! Items arrive **at least once and in any order**, because links retransmit and the tree imposes
//! no global order. Merging must therefore be *commutative*, *associative* and *idempotent*. The
//! states then form a *join semilattice* with merge as the join (Shapiro, Preguiça, Baquero and
//! Zawirski, "Conflict-free replicated data types", 2011): nodes that have merged the same items,
//! in any order, are in the same state. The tests check this for every workload.
//!
//! # One order
//!
//! Some state, such as log offsets, needs a total order, which merging cannot provide. A majority
//! of the first five nodes decides that order using a [replicated log](crate::consensus). Their
//! messages travel as items addressed to [a single node](Route::To).
//!
//! Three workloads use this log, each with its own deterministic state machine that every voter
//! runs. The `ordered` module submits their commands, and decides when to reply to the client.
//!
//! - [`log`] assigns each message an offset. The assignment never changes, so it can be merged and
//!   [spreads](Route::Down) to all nodes. Any node can then serve a `poll` locally.
//! - [`lin_kv`] and [`list_append`] execute every request, including reads, as one command. Only
//!   the voters hold their state. [`service`] routes each reply to the node whose client is
//!   waiting.

pub mod counter;
pub mod echo;
pub mod json_set;
pub mod lin_kv;
pub mod list_append;
mod listing;
pub mod log;
mod operations;
pub mod service;
#[cfg(test)]
pub(crate) mod tests;
pub mod txn;
pub mod unique_ids;

use crate::cluster::Member;
pub use crate::item::spelling::Equality;
pub use crate::item::{Buckets, Digest, Effects, Item, NodeInfo, Route, Run, verbatim};

use crate::item::verbatim::Verbatim;
use crate::json::Json;
use crate::limits::Limits;
use crate::message::{self, ErrorCode, Message, Refusal};
use crate::time::Instant;

/// A state machine that is replicated on all nodes.
pub trait Workload: Clone + Default + std::fmt::Debug + 'static {
    /// The unit of change that is spread to other nodes and stored in the journal.
    ///
    /// An item should be small, because each link keeps a copy until the neighbour has
    /// acknowledged it.
    type Item: Item;

    /// The unit of state in a journal snapshot. Use `Item` if there is no more compact form.
    type Piece: Item;

    /// The form of the state's [digest](crate::link).
    type Digest: Digest;

    /// The supported request types, listed in the error for an unknown type.
    ///
    /// Every node also handles `init`, `echo` and `stats`, which do not reach the workload.
    const REQUESTS: &'static [&'static str];

    /// Returns the workload's [cluster](crate::cluster) membership, if it uses the replicated log.
    fn member(&self) -> Option<&dyn Member> {
        None
    }

    /// The mutable form of [`member`](Workload::member).
    fn member_mut(&mut self) -> Option<&mut dyn Member> {
        None
    }

    /// Sets the limits. The node calls this before [`begin`](Workload::begin).
    fn set_limits(&mut self, _limits: &Limits) {}

    /// Sets the [nonce](crate::config::Config::nonce). The node calls this before
    /// [`begin`](Workload::begin).
    fn set_nonce(&mut self, _nonce: u64) {}

    /// Starts the workload, after the journal has been restored.
    fn begin(&mut self, _info: NodeInfo, _now: Instant) {}

    /// Handles a client request of type `kind`.
    ///
    /// # Errors
    ///
    /// A [`Refusal`], which leaves the state unchanged, becomes the client's error reply.
    fn request(
        &mut self,
        kind: &str,
        request: &Message<'_>,
        effects: &mut Effects<'_, Self::Item>,
    ) -> Result<(), Refusal>;

    /// Appends the next part of a reply that is too long for one buffer. Returns whether there was
    /// one. A reply's parts are consecutive, and preceded only by complete messages.
    fn poll_reply(&mut self, _out: &mut Vec<u8>) -> bool {
        false
    }

    /// Merges an item into the state. Returns whether the state changed, in which case the item is
    /// forwarded.
    ///
    /// Merging must be commutative, associative and idempotent (see [Merging](self#merging)).
    fn merge(&mut self, item: &Self::Item) -> bool;

    /// Reacts to an item from a neighbour, after [`merge`](Workload::merge) has returned true for
    /// it.
    fn heard(&mut self, _item: &Self::Item, _effects: &mut Effects<'_, Self::Item>) {}

    /// Reports the mean measured round trip to this node's neighbours. Once there is a
    /// measurement, the node calls this before each [`handle_timeout`](Workload::handle_timeout).
    fn set_round_trip(&mut self, _round_trip: std::time::Duration) {}

    /// When [`handle_timeout`](Workload::handle_timeout) is due; `None` if no timer is set.
    fn poll_timeout(&self) -> Option<Instant> {
        None
    }

    /// Runs due timers. The node calls it at the end of each turn.
    fn handle_timeout(&mut self, _effects: &mut Effects<'_, Self::Item>) {}

    /// Whether [`handle_timeout`](Workload::handle_timeout) has stopped early, to bound the size of
    /// its replies. The node calls it again as soon as the driver has taken them.
    fn has_backlog(&self) -> bool {
        false
    }

    /// Returns a summary of the state. It may omit items that the node has, but must not include
    /// any that it lacks.
    fn digest(&self) -> Self::Digest;

    /// Returns the items missing from a peer whose digest is `have`. May include some that the peer
    /// already has.
    fn missing(&self, have: &Self::Digest) -> Vec<Self::Item>;

    /// Returns hashes that refine the digest of a large state, so that a peer resends less.
    /// Together with the digest, they must cover every item.
    fn buckets(&self) -> Option<Buckets> {
        None
    }

    /// Like [`missing`](Workload::missing), for a peer that also sent
    /// [`buckets`](Workload::buckets).
    fn missing_from_buckets(&self, have: &Self::Digest, _buckets: &Buckets) -> Vec<Self::Item> {
        self.missing(have)
    }

    /// Returns the whole state, for a snapshot.
    fn pieces(&self) -> impl Iterator<Item = Self::Piece>;

    /// Merges one piece of a snapshot into the state.
    fn restore(&mut self, piece: &Self::Piece);

    /// How many items the node holds.
    fn len(&self) -> u64;

    /// Whether the node holds no items.
    fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// Reads `[[key, value], ...]`.
fn read_pairs<T: FromIterator<(Verbatim, Verbatim)>>(json: &Json<'_>) -> Option<T> {
    json.as_array()?
        .iter()
        .map(|pair| match pair.as_array()? {
            [key, value] => Some((Verbatim::from_json(key), Verbatim::from_json(value))),
            _ => None,
        })
        .collect()
}

/// The error for an unknown request type. It lists `requests` and the types that every node
/// handles.
pub(crate) fn unknown_request(kind: &str, requests: &[&str]) -> Refusal {
    let names = [&["init", "stats"], requests, &["echo"]].concat();
    Refusal {
        code: ErrorCode::NotSupported,
        text: format!(
            "unknown request type {}; supported types: {}",
            Json::String(message::clip(kind).into()),
            names.join(", ")
        ),
    }
}
