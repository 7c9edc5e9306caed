//! The `init` message, which gives the node its name and the list of all nodes.

use super::Node;
use crate::consensus::MAX_VOTERS;
use crate::event::{self, Event};
use crate::gossip::Gossip;
use crate::item::{Effects, NodeInfo};
use crate::json::Json;
use crate::message::{ErrorCode, Message, Refusal};
use crate::time::Instant;
use crate::workload::{self, Workload};

impl<W: Workload> Node<W> {
    /// The error for a message of type `kind` that arrives before `init`.
    pub(super) fn refusal_before_init(kind: &str) -> Refusal {
        let common_types = ["delta", "ack", "sync", "direct", "census", "stats", "echo"];
        if !common_types.contains(&kind) && !W::REQUESTS.contains(&kind) {
            return workload::unknown_request(kind, W::REQUESTS);
        }
        Refusal {
            code: ErrorCode::TemporarilyUnavailable,
            text: "the node is not initialised yet; send init first".into(),
        }
    }

    /// Handles `init`. A repeated `init` is answered again, in case the first reply was lost, but
    /// changes nothing.
    ///
    /// # Errors
    ///
    /// [`Refusal`] if a field is invalid, or differs from that in the first `init`.
    pub(super) fn handle_init(
        &mut self,
        now: Instant,
        message: &Message<'_>,
    ) -> Result<(), Refusal> {
        let id = message.body.text("node_id")?;
        let read_id = |id: &Json<'_>| id.as_str().map(str::to_owned);
        let ids = message.body.list("node_ids", "a string", read_id)?;
        let node_ids = format!("{ids:?}");
        match &self.node_ids {
            None => self.join_cluster(now, id, &ids)?,
            Some(_) if id != self.id => {
                let own = event::clip(&self.id);
                return Err(
                    format!("node_id was {own} in the first init and cannot change").into(),
                );
            }
            Some(first) if *first == node_ids => {}
            Some(first) => {
                let [first, repeated] = [first, &node_ids].map(|ids| event::clip(ids));
                let text = "in the first init and cannot change to";
                return Err(format!("node_ids was {first} {text} {repeated}").into());
            }
        }
        self.node_ids = Some(node_ids);
        let mut effects = Effects::<()>::new(now, &self.id, &mut self.replies);
        effects.reply(message, "init_ok", |_| ());
        Ok(())
    }

    /// Sets the node's name, its place in the tree and its neighbours.
    ///
    /// # Errors
    ///
    /// If the list of nodes is invalid. The text says why.
    fn join_cluster(&mut self, now: Instant, id: &str, ids: &[String]) -> Result<(), String> {
        self.gossip = Gossip::with_limits(&self.config, self.limits.clone(), now, id, ids)?;
        let parent = self.gossip.parent();
        self.place = NodeInfo {
            index: ids.iter().position(|other| other == id).unwrap_or(0),
            nodes: ids.len(),
            is_root: parent.is_none(),
            epoch: self.config.epoch,
        };
        self.id = id.to_owned();
        if self.config.workload.has_log() {
            self.voters = ids.iter().take(MAX_VOTERS).cloned().collect();
        }
        self.events.push(Event::Init(
            self.id.clone(),
            ids.len(),
            parent.unwrap_or("-").to_owned(),
            self.gossip.children(),
        ));
        self.needs_journal = self.config.data_dir.is_some();
        if !self.needs_journal {
            self.begin(now);
        }
        Ok(())
    }
}
