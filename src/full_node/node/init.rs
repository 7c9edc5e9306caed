//! The `init` message, which gives the node its name and the list of all nodes.
//!
//! `init_ok` means "ready", and clients and faults may begin as soon as every node has said it. A
//! voter is not ready until its [roll call](crate::cluster::RollCall) is over, so its reply waits.

use std::time::Duration;

use super::{Core, Running};
use crate::event::Event;
use crate::gossip::Gossip;
use crate::item::{Effects, NodeInfo};
use crate::message::{self, ErrorCode, Message, Refusal};
use crate::time::Instant;
use crate::workload::{self, Workload};

/// How long a voter's `init_ok` may wait: a second until the first greeting, and one for the roll
/// call. Whoever starts the nodes one by one needs it before the roll call can end.
const MAX_INIT_DELAY: Duration = Duration::from_secs(2);

/// An `init_ok` that waits for the roll call.
#[derive(Clone)]
pub(super) struct HeldReply {
    line: Vec<u8>,
    pub until: Instant,
}

/// The error for a message that arrives before `init`: "try later" if the node knows its type, and
/// "not supported" otherwise. `requests` are the workload's types.
pub(super) fn refusal_before_init(kind: &str, requests: &[&str]) -> Refusal {
    let common_types = [
        "delta", "ack", "sync", "direct", "census", "options", "stats",
    ];
    if !common_types.contains(&kind) && !requests.contains(&kind) {
        return workload::unknown_request(kind, requests);
    }

    Refusal {
        code: ErrorCode::TemporarilyUnavailable,
        text: "the node is not initialised yet; send init first".into(),
    }
}

/// Reads `node_id` and `node_ids`.
fn read_init<'a>(message: &Message<'a>) -> Result<(&'a str, Vec<String>), String> {
    let id = message.body.text("node_id")?;
    let node_ids = message
        .body
        .list("node_ids", "a string", |id| id.as_str().map(str::to_owned))?;
    Ok((id, node_ids))
}

impl<W: Workload> Running<W> {
    /// Handles the first `init`. Works on a copy of `core`, so an invalid `init` changes nothing.
    pub(super) fn from_init(
        core: &Core<W>,
        now: Instant,
        message: &Message<'_>,
    ) -> Result<Self, Refusal> {
        let (id, node_ids) = read_init(message)?;
        let gossip = Gossip::new(&core.config, core.limits.clone(), now, id, &node_ids)?;

        let mut core = core.clone();
        core.events.push(Event::Init {
            node: id.into(),
            nodes: node_ids.len(),
            parent: gossip.parent().map(String::from),
            children: gossip.children(),
        });

        let mut node = Running {
            place: NodeInfo {
                index: gossip.own_position(),
                nodes: node_ids.len(),
                is_root: gossip.parent().is_none(),
                epoch: core.config.epoch,
            },
            needs_journal: core.config.data_dir.is_some(),
            core,
            id: id.into(),
            node_ids,
            gossip,
            own_digest: None,
            direct: Default::default(),
            unfinished_turn: None,
            stored_cluster: None,
            census: Default::default(),
            logged_conflict: None,
            doubts: Default::default(),
            voter_log: Default::default(),
            held_init_ok: None,
        };

        // With a journal, the epoch and the state are not known until the driver has opened it.
        // `Node::restore` then begins instead.
        if !node.needs_journal {
            node.begin(now);
        }

        if node.place.index < node.voters().len() {
            let mut line = Vec::new();
            Effects::<()>::new(now, id, &mut line).reply(message, "init_ok", |_| ());
            let until = now + MAX_INIT_DELAY;
            node.held_init_ok = (!line.is_empty()).then_some(HeldReply { line, until });
        } else {
            node.reply_init_ok(now, message);
        }
        Ok(node)
    }

    /// Releases `init_ok` if the roll call is over, or has taken too long.
    pub(super) fn end_init_turn(&mut self, now: Instant) {
        if let Some(reply) = &self.held_init_ok
            && (reply.until <= now || self.status().is_some())
        {
            self.release_init_ok();
        }
    }

    /// Releases `init_ok` if it is still being held.
    pub(super) fn release_init_ok(&mut self) {
        if let Some(reply) = self.held_init_ok.take() {
            self.core.replies.splice(..0, reply.line);
        }
    }

    /// Acknowledges a duplicate `init`, in case the first reply was dropped. It must agree with
    /// the first.
    pub(super) fn handle_duplicate_init(
        &mut self,
        now: Instant,
        message: &Message<'_>,
    ) -> Result<(), String> {
        let (id, node_ids) = read_init(message)?;

        let text = "in the first init and cannot change";
        if id != self.id {
            return Err(format!("node_id was {} {text}", message::clip(&self.id)));
        }
        if node_ids != self.node_ids {
            let first = message::clip(&format!("{:?}", self.node_ids));
            let duplicate = message::clip(&format!("{node_ids:?}"));
            return Err(format!("node_ids was {first} {text} to {duplicate}"));
        }

        self.reply_init_ok(now, message);
        Ok(())
    }

    fn reply_init_ok(&mut self, now: Instant, init: &Message<'_>) {
        Effects::<()>::new(now, &self.id, &mut self.core.replies).reply(init, "init_ok", |_| ());
    }
}
