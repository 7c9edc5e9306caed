//! What a workload knows about its node, and what it can do: reply to clients and spread items.

use super::{Item, Route};
use crate::item::verbatim::Verbatim;
use crate::json::{self, Json};
use crate::message::{self, Message};
use crate::time::Instant;

/// A node's position in the cluster, and its [incarnation](crate::node).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeInfo {
    /// The node's zero-based index in the node list, which all nodes share.
    pub(crate) index: usize,
    /// The number of nodes.
    pub(crate) nodes: usize,
    /// Whether the node is the root of the tree.
    pub(crate) is_root: bool,
    /// This incarnation's starting epoch, unique among the node's incarnations.
    ///
    /// An epoch is larger than all earlier ones, unless the clock was set back.
    pub(crate) epoch: u64,
}

/// The replies and items that a workload produces during one call.
#[derive(Debug)]
pub struct Effects<'a, I> {
    /// The current time.
    pub(crate) now: Instant,
    /// This node's name.
    pub(crate) node: &'a str,
    pub(crate) replies: &'a mut Vec<u8>,
    pub(crate) items: Vec<I>,
    /// Whether items that normally spread only [down](Route::Down) must go up the tree too.
    pub(crate) may_parent_lack_items: bool,
}

impl<'a, I> Effects<'a, I> {
    /// Creates empty effects for the node called `node`. Replies are appended to `replies`.
    pub(crate) fn new(now: Instant, node: &'a str, replies: &'a mut Vec<u8>) -> Effects<'a, I> {
        Effects {
            now,
            node,
            replies,
            items: Vec::new(),
            may_parent_lack_items: false,
        }
    }

    /// Sends a reply of type `kind` with `fields`, if `request` expects one.
    pub(crate) fn reply(
        &mut self,
        request: &Message<'_>,
        kind: &'static str,
        fields: impl FnOnce(&mut json::Object<'_>),
    ) {
        if let Some(msg_id) = request.msg_id {
            self.reply_to(request.src, msg_id, kind, fields);
        }
    }

    /// Replies to `client`'s request `in_reply_to`, which may have arrived earlier.
    pub(crate) fn reply_to(
        &mut self,
        client: &str,
        in_reply_to: &Json<'_>,
        kind: &'static str,
        fields: impl FnOnce(&mut json::Object<'_>),
    ) {
        message::write(self.replies, self.node, client, |body| {
            body.word("type", kind);
            body.value("in_reply_to", in_reply_to);
            fields(body);
        });
    }

    /// Like `reply_to`, but takes a prepared `body` that is complete except for `in_reply_to`.
    pub(crate) fn reply_body(&mut self, client: &str, in_reply_to: &Json<'_>, body: &Verbatim) {
        let body = Json::parse(body.text().as_bytes()).unwrap_or(Json::Null);
        message::write(self.replies, self.node, client, |out| {
            for (name, value) in body.as_object().into_iter().flatten() {
                value.encode(out.any_field(name));
                if name == "type" {
                    out.value("in_reply_to", in_reply_to);
                }
            }
        });
    }

    /// Returns the new items, each with its route.
    pub(crate) fn into_created(self) -> impl Iterator<Item = (I, Route)> + use<I>
    where
        I: Item,
    {
        let goes_up = self.may_parent_lack_items;
        self.items.into_iter().map(move |item| match item.route() {
            Route::Down(_) if goes_up => (item, Route::All),
            route => (item, route),
        })
    }

    /// Sends `item` on its [route](Item::route), and stores it if the node has a journal.
    pub(crate) fn spread(&mut self, item: I) {
        self.items.push(item);
    }
}
