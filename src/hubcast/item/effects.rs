//! What a workload knows about its node, and what it can do: reply to clients and spread items.

use super::{Item, Route};
use crate::item::verbatim::Verbatim;
use crate::json::{self, Json};
use crate::message::{self, Message};
use crate::time::Instant;

/// The position of a node in the cluster, and its incarnation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeInfo {
    /// The index of the node in the list of all nodes, from 0 on. All nodes have the same list.
    pub index: usize,
    /// The number of nodes.
    pub nodes: usize,
    /// Whether the node is the root of the tree.
    pub is_root: bool,
    /// The epoch with which this incarnation has started. No other incarnation of the node has
    /// the same one.
    ///
    /// An epoch is larger than all earlier ones, unless the clock was set back.
    pub epoch: u64,
}

/// The replies and items that a workload produces during one call.
#[derive(Debug)]
pub struct Effects<'a, I> {
    /// The current time.
    pub now: Instant,
    /// The name of this node.
    pub(crate) node: &'a str,
    /// The output for clients.
    pub(crate) replies: &'a mut Vec<u8>,
    /// The new items.
    pub(crate) items: Vec<I>,
    /// Whether those that normally spread only [down](Route::Down) must go up the tree too.
    pub(crate) may_parent_lack_items: bool,
}

impl<'a, I> Effects<'a, I> {
    /// Creates empty effects for the node called `node`. Replies are appended to `replies`.
    pub fn new(now: Instant, node: &'a str, replies: &'a mut Vec<u8>) -> Effects<'a, I> {
        Effects {
            now,
            node,
            replies,
            items: Vec::new(),
            may_parent_lack_items: false,
        }
    }

    /// Replies to `request` with the type `kind` and `fields`, if the client expects a reply.
    pub fn reply(
        &mut self,
        request: &Message<'_>,
        kind: &'static str,
        fields: impl FnOnce(&mut json::Object<'_>),
    ) {
        if let Some(msg_id) = request.msg_id {
            self.reply_to(request.src, msg_id, kind, fields);
        }
    }

    /// Replies to the request `in_reply_to` of `client`, which may be an earlier one.
    pub fn reply_to(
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

    /// Replies to the request `in_reply_to` of `client` with a `body` that has everything except
    /// this number.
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

    /// Returns the new items, each with the route that it takes.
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
    pub fn spread(&mut self, item: I) {
        self.items.push(item);
    }
}
