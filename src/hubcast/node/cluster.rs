//! [Cluster](crate::cluster) membership: checking peers' cluster IDs and acting on the census.
//!
//! ```text
//! {"type":"census","cluster":"5be0c19a77d3","lists":[3],"vote":true,"asks":1250000}
//! ```

use std::io;

use super::Running;
use crate::cluster::{Claim, ClusterError, ClusterId, Inquiry, Member, Verdict};
use crate::consensus::MAX_VOTERS;
use crate::item::Effects;
use crate::journal::{self, Journal};
use crate::json::{self, Json, Object};
use crate::message::{self, ErrorCode, Fields, Message, Refusal};
use crate::time::Instant;
use crate::workload::Workload;

/// Adds the cluster's ID to a message for another node.
pub(super) fn write_cluster(workload: &impl Workload, body: &mut Object<'_>) {
    if let Some(id) = workload.member().and_then(Member::cluster) {
        body.text("cluster", &id.to_string());
    }
}

fn read_inquiry(body: Fields<'_>) -> Result<(Inquiry, Claim), String> {
    let id = body.read("cluster", "a cluster ID", ClusterId::read)?;
    let lists = body.list("lists", "a number of voters", |json| {
        let voters = json.as_count()? as usize;
        (1..=MAX_VOTERS).contains(&voters).then_some(voters)
    })?;
    let claim = Claim {
        id,
        lists: lists.into_iter().collect(),
        has_vote: body.flag("vote")?,
    };
    let time = |name| body.optional(name, Fields::count);
    let inquiry = Inquiry {
        asks: time("asks")?.map(Instant::from_micros),
        answers: time("answers")?.map(Instant::from_micros),
    };
    Ok((inquiry, claim))
}

fn write_inquiry(out: &mut Vec<u8>, [src, dest]: [&str; 2], inquiry: Inquiry, claim: Claim) {
    message::write(out, src, dest, |body| {
        body.word("type", "census");
        body.text("cluster", &claim.id.to_string());
        body.list("lists", claim.lists, json::encode_count);
        body.value("vote", &Json::Bool(claim.has_vote));
        for (name, time) in [("asks", inquiry.asks), ("answers", inquiry.answers)] {
            time.inspect(|time| body.count(name, time.as_micros()));
        }
    });
}

impl<W: Workload> Running<W> {
    pub(super) fn cluster(&self) -> Option<ClusterId> {
        self.core.workload.member()?.cluster()
    }

    /// Checks the cluster ID in a message from another node, and adopts it if this node has none.
    /// Returns whether the message may be handled.
    ///
    /// # Errors
    ///
    /// [`Refusal`] if the ID is invalid.
    pub(super) fn check_cluster(&mut self, message: &Message<'_>) -> Result<bool, Refusal> {
        if let Some((from, id)) = self.read_cluster(message)?
            && self.cluster() != Some(id)
        {
            self.census.handle_stranger(from, id);
            self.census.tell(from);
            return Ok(false);
        }

        let is_serving = self.census.verdict() == Verdict::Serve;
        if !is_serving {
            self.census.ask_again();
        }
        Ok(is_serving)
    }

    /// Returns the sender's index and cluster ID, if it is a node and included one.
    fn read_cluster(
        &mut self,
        message: &Message<'_>,
    ) -> Result<Option<(usize, ClusterId)>, Refusal> {
        let Some(member) = self.core.workload.member_mut() else {
            return Ok(None);
        };
        let read = |body: Fields<'_>, name: &str| body.read(name, "a cluster ID", ClusterId::read);
        let id = message.body.optional("cluster", read)?;
        let from = self.gossip.position_of(message.src);
        let sender = from.filter(|from| *from != self.place.index).zip(id);
        if let Some((from, id)) = sender
            && member.cluster().is_none()
        {
            member.adopt(id);
            self.announce_cluster(Some(from));
        }
        Ok(sender)
    }

    /// Handles a `census` message.
    ///
    /// # Errors
    ///
    /// [`Refusal`] if a field is missing or invalid.
    pub(super) fn handle_inquiry(&mut self, message: &Message<'_>) -> Result<(), Refusal> {
        let (inquiry, claim) = read_inquiry(message.body)?;
        match (self.read_cluster(message)?, self.cluster()) {
            (Some((from, _)), Some(own)) => self.census.handle_inquiry(own, from, inquiry, claim),
            _ => self
                .core
                .report_ignored(message, "not a peer in this cluster"),
        }
        Ok(())
    }

    /// Appends the next `census` message. Returns whether there was one.
    pub(super) fn write_inquiry(&mut self, out: &mut Vec<u8>) -> bool {
        let Some((to, inquiry)) = self.census.poll_transmit() else {
            return false;
        };
        let claim = self
            .claim()
            .expect("only a node with a cluster ID should send inquiries");
        let peer = self
            .gossip
            .name_of(to)
            .expect("the census should ask only known nodes");
        write_inquiry(out, [&self.id, peer], inquiry, claim);
        true
    }

    fn claim(&self) -> Option<Claim> {
        self.core.workload.member()?.claim()
    }

    /// Stores a newly learned ID and tells every neighbour except `source`, since idle neighbours
    /// would otherwise never hear of it. Without journals, the next message will do.
    fn announce_cluster(&mut self, source: Option<usize>) {
        self.stored_cluster = self.cluster();
        if self.core.config.data_dir.is_none() {
            return;
        }
        journal::write_cluster(&mut self.core.records, &self.core.workload);
        for (peer, _) in self.gossip.links() {
            if let Some(node) = self.gossip.position_of(peer)
                && Some(node) != source
            {
                self.census.tell(node);
            }
        }
    }

    /// Stores a newly committed ID, continues the census, and acts on its verdict.
    pub(super) fn end_cluster_turn(&mut self, now: Instant) {
        if self.stored_cluster != self.cluster() {
            self.announce_cluster(None);
        }
        if !self.census.has_conflict() {
            return;
        }
        let claim = self.claim().expect("a conflict should imply a cluster ID");
        self.census.end_turn(now, &claim);
        match self.census.verdict() {
            Verdict::Join(id) if self.core.config.data_dir.is_none() => {
                self.join(now, id, None);
                self.run_workload(now);
            }
            Verdict::Join(_) => {}
            Verdict::Serve | Verdict::Stop { .. } => {
                let conflict = self.conflict();
                if self.logged_conflict != conflict {
                    self.cluster_error.clone_from(&conflict);
                    self.logged_conflict = conflict;
                }
            }
        }
    }

    /// The conflict preventing this node from serving, if any.
    fn conflict(&self) -> Option<ClusterError> {
        let (peer, other) = match self.census.verdict() {
            Verdict::Serve => return None,
            Verdict::Stop { node, id } => (self.gossip.name_of(node)?, id),
            Verdict::Join(id) => ("the majority", id),
        };
        Some(ClusterError::Conflict {
            own: self.cluster()?,
            peer: peer.to_owned(),
            other,
        })
    }

    /// Rejects a client's request if this node has stopped serving.
    pub(super) fn reject_in_conflict(&mut self) -> Result<(), Refusal> {
        let Some(conflict) = self.conflict() else {
            return Ok(());
        };

        self.census.ask_again();
        Err(Refusal {
            code: ErrorCode::TemporarilyUnavailable,
            text: conflict.reason(),
        })
    }

    /// Sets the journal aside if the census found it to be stale.
    pub(super) fn leave_stale_cluster(
        &mut self,
        now: Instant,
        journal: &mut Journal,
    ) -> io::Result<()> {
        if let (Verdict::Join(new), Some(old)) = (self.census.verdict(), self.cluster()) {
            let file = journal.set_aside(&old.to_string()).map_err(|error| {
                let text = format!(
                    "the journal belongs to cluster {old}, but a majority of the voters belongs to \
                     cluster {new}, and it could not be set aside: {error}"
                );
                io::Error::new(error.kind(), text)
            })?;
            self.join(now, new, Some(file));
        }
        Ok(())
    }

    /// Starts afresh in cluster `new`, as a new incarnation. `file` is the archived journal.
    fn join(&mut self, now: Instant, new: ClusterId, file: Option<String>) {
        let mut previous = std::mem::take(&mut self.core.workload);
        let (Some(previous), Some(member)) =
            (previous.member_mut(), self.core.workload.member_mut())
        else {
            return;
        };
        let old = previous
            .cluster()
            .expect("a conflict should imply a cluster ID");
        let error = ClusterError::SetAside { old, new, file };
        let mut effects = Effects::<()>::new(now, &self.id, &mut self.core.replies);
        for (client, msg_id) in previous.take_clients() {
            effects.reply_to(&client, &msg_id, "error", |body| {
                body.count("code", ErrorCode::Timeout as u8);
                body.text("text", &error.reason());
            });
        }
        (self.cluster_error, self.logged_conflict) = (Some(error), None);
        member.adopt(new);
        member.lose_memory();
        self.core.config.epoch += 1;
        self.direct.clear();
        self.core.unsaved_items.clear();
        self.gossip.restart(now, self.core.config.epoch, false);
        self.begin(now);
        self.announce_cluster(None);
    }
}
