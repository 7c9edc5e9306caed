//! Echo: challenge 1, and the smallest workload.

use crate::item::{Effects, Item};
use crate::json::Json;
use crate::message::{Message, Refusal};
use crate::workload::{self, Workload};

/// A workload with no requests of its own: every node handles `echo`.
#[derive(Clone, Debug, Default)]
pub struct Echo;

/// An uninhabited item type for workloads that have no items.
#[derive(Clone, Debug, PartialEq)]
pub enum Nothing {}

impl Item for Nothing {
    const WHAT: &'static str = "nothing: this workload does not gossip";

    fn write(&self, _out: &mut Vec<u8>) {
        match *self {}
    }

    fn read(_json: &Json<'_>) -> Option<Nothing> {
        None
    }
}

impl Workload for Echo {
    type Item = Nothing;
    type Piece = Nothing;
    type Digest = ();

    const REQUESTS: &'static [&'static str] = &[];

    fn request(
        &mut self,
        kind: &str,
        _request: &Message<'_>,
        _effects: &mut Effects<'_, Nothing>,
    ) -> Result<(), Refusal> {
        Err(workload::unknown_request(kind, Self::REQUESTS))
    }

    fn merge(&mut self, item: &Nothing) -> bool {
        match *item {}
    }

    fn digest(&self) {}

    fn missing(&self, _have: &()) -> Vec<Nothing> {
        Vec::new()
    }

    fn pieces(&self) -> impl Iterator<Item = Nothing> {
        std::iter::empty()
    }

    fn restore(&mut self, piece: &Nothing) {
        match *piece {}
    }

    fn len(&self) -> u64 {
        0
    }
}

/// Replies to an `echo` request with its `echo` field. The node calls this function for every
/// workload.
///
/// # Errors
///
/// Returns a [`Refusal`] if the field is missing.
pub(crate) fn echo<I>(request: &Message<'_>, effects: &mut Effects<'_, I>) -> Result<(), Refusal> {
    let echo = request.body.read("echo", "any JSON", Some)?;
    effects.reply(request, "echo_ok", |body| body.value("echo", echo));
    Ok(())
}
