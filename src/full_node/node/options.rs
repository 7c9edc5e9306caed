//! Nodes that disagree on `--workload` or `--hubs` refuse each other.
//!
//! Stating the options in every segment would waste bytes, so the epoch in `peer` stands in for
//! them:
//!
//! | the segment's `peer` | what the receiver knows |
//! |---|---|
//! | 0 | The segment states the sender's options, unless they are the defaults. |
//! | the receiver's epoch | The sender has heard from this incarnation, and has not refused it. |
//! | another epoch | Nothing: the sender agreed with an earlier incarnation. |
//!
//! In the last case, the receiver has not checked the sender, so it states its own options until
//! the sender has accepted them. It also drops the segment's items, except in the two sets. No
//! other workload's items can be read as a set's, and a set's deltas state the options unless they
//! are the defaults, so a set can always tell whose items it gets.
//!
//! `direct` and `census` messages have no epochs, and always state the options. A refused message
//! gets this reply, so that both nodes log the error:
//!
//! ```text
//! {"type":"options","w":4,"hubs":3}
//! ```
//!
//! `w` is the workload's index in [`Name::ALL`]. Its name would be too long, because most probes
//! across a partition are first segments.

use std::collections::BTreeMap;

use super::Running;
use crate::config::Config;
use crate::event::Event;
use crate::json::{Json, Object};
use crate::link::Segment;
use crate::message::{self, Fields, Message, Refusal};
use crate::tree;
use crate::workload::Workload;
use crate::workload_name::Name;

/// The options that all nodes must share, as they were given.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Options {
    workload: Name,
    hubs: Option<usize>,
}

impl Options {
    pub(super) fn of(config: &Config) -> Options {
        Options {
            workload: config.workload,
            hubs: config.hubs,
        }
    }

    fn is_default(self) -> bool {
        self == Options::of(&Config::default())
    }

    fn is_set(self) -> bool {
        match self.workload {
            Name::Broadcast | Name::GSet => true,
            Name::GCounter | Name::PnCounter | Name::Echo | Name::UniqueIds | Name::Txn => false,
            Name::Kafka | Name::LinKv | Name::TxnListAppend => false,
        }
    }

    /// Reads the options that a message states, if any.
    fn read(body: Fields<'_>) -> Result<Option<Options>, String> {
        if body.get("w").is_none() {
            let is_first_contact = body.count("peer") == Ok(0);
            return Ok(is_first_contact.then(|| Options::of(&Config::default())));
        }

        let (_, workload) = *body.read("w", "a workload's number", |json| {
            Name::ALL.get(json.as_count()? as usize)
        })?;
        let hubs = body.optional("hubs", Fields::count)?;
        let hubs = hubs.map(|hubs| hubs as usize);
        Ok(Some(Options { workload, hubs }))
    }

    pub(super) fn write(self, body: &mut Object<'_>) {
        body.count("w", self.workload as usize);
        if let Some(hubs) = self.hubs {
            body.count("hubs", hubs);
        }
    }

    /// The workload and the number of hubs that these options give a cluster of `nodes` nodes.
    fn effect(self, nodes: usize) -> (Name, usize) {
        let hubs = self.hubs.unwrap_or_else(|| tree::default_hubs(nodes));
        (self.workload, hubs.clamp(1, nodes))
    }

    /// The options as a command line, with the default filled in.
    fn describe(self, nodes: usize) -> String {
        let hubs = self.hubs.unwrap_or_else(|| tree::default_hubs(nodes));
        format!("--workload {} --hubs {hubs}", self.workload.name())
    }
}

/// The peers that are not known to share this node's options, by name.
#[derive(Clone, Default)]
pub(super) struct Doubts {
    /// The epoch of each peer that has addressed an earlier incarnation of this node, but not yet
    /// this one.
    unchecked: BTreeMap<String, u64>,
    /// The options of each refused peer, as they were logged.
    refused: BTreeMap<String, Options>,
}

impl<W: Workload> Running<W> {
    /// Checks the options of the node that sent `message`. Returns whether the message may be
    /// handled.
    ///
    /// # Errors
    ///
    /// [`Refusal`] if the options are invalid.
    pub(super) fn check_options(&mut self, message: &Message<'_>) -> Result<bool, Refusal> {
        let own = Options::of(&self.core.config);
        let stated = Options::read(message.body)?;

        // Both options are applied to this node's list, because lists differ during a resize.
        let nodes = self.node_ids.len();
        if let Some(other) = stated
            && other.effect(nodes) != own.effect(nodes)
            && self.gossip.has_node(message.src)
        {
            self.refuse(message, own, other);
            return Ok(false);
        }

        let Ok(epoch) = message.body.count("epoch") else {
            return Ok(true);
        };
        let is_checked = stated.is_some() || !self.is_for_predecessor(message);
        let peer = message.src;

        // A late segment from the peer's earlier incarnation says nothing about the present one.
        let unchecked = self.doubts.unchecked.get(peer);
        if unchecked.is_some_and(|latest| epoch < *latest) {
            return Ok(true);
        }

        if is_checked {
            self.doubts.unchecked.remove(peer);
            self.doubts.refused.remove(peer);
        } else if self.gossip.has_node(peer) {
            self.doubts.unchecked.insert(peer.to_owned(), epoch);
        }
        Ok(true)
    }

    /// Logs the disagreement if it is new, and tells the sender of `message`.
    fn refuse(&mut self, message: &Message<'_>, own: Options, other: Options) {
        let logged = self.doubts.refused.insert(message.src.to_owned(), other);
        if logged != Some(other) {
            let nodes = self.node_ids.len();
            self.core.events.push(Event::OptionsDiffer {
                peer: message.src.to_owned(),
                ours: own.describe(nodes),
                theirs: other.describe(nodes),
            });
        }

        if message.kind() != Ok("options") {
            message::write(&mut self.core.replies, &self.id, message.src, |body| {
                body.word("type", "options");
                own.write(body);
            });
        }
    }

    /// Whether the items in the segment `message` may come from a node with other options.
    pub(super) fn has_unchecked_items(&self, message: &Message<'_>) -> bool {
        let own = Options::of(&self.core.config);
        let is_stated = message.body.get("w").is_some();
        let is_recognised = own.is_set() && (is_stated || own.is_default());
        self.is_for_predecessor(message) && !is_recognised
    }

    /// Whether `message` is a segment for another incarnation of this node.
    pub(super) fn is_for_predecessor(&self, message: &Message<'_>) -> bool {
        let epoch = message.body.get("peer").and_then(Json::as_count);
        epoch.is_some_and(|epoch| epoch != 0 && epoch != self.core.config.epoch)
    }
}

impl Doubts {
    /// Whether a segment for `peer` must state this node's `options`.
    pub(super) fn needs_options<I>(
        &self,
        options: Options,
        peer: &str,
        segment: &Segment<I>,
    ) -> bool {
        let is_set_delta = options.is_set() && !segment.items.is_empty();
        let needs_any_but_defaults = segment.peer == 0 || is_set_delta;
        (needs_any_but_defaults && !options.is_default()) || self.unchecked.contains_key(peer)
    }
}
