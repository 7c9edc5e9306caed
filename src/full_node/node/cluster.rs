//! [Cluster](crate::cluster) membership: checking peers' cluster IDs and acting on the census.
//!
//! The census polls the voters with this message, to find out which of two IDs the majority holds:
//!
//! ```text
//! {"type":"census","cluster":"5be0c19a77d3","lists":[3],"vote":true,"asks":1250000,"w":6}
//! ```

use std::io;

use super::Running;
use super::options::Options;
use crate::cluster::{Claim, ClusterId, Inquiry, Member, Verdict};
use crate::consensus::MAX_VOTERS;
use crate::event::Event;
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

/// Reads the body of a `census` message.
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
        replies_to: time("answers")?.map(Instant::from_micros),
    };
    Ok((inquiry, claim))
}

fn write_inquiry(
    out: &mut Vec<u8>,
    src: &str,
    dest: &str,
    inquiry: Inquiry,
    claim: Claim,
    options: Options,
) {
    message::write(out, src, dest, |body| {
        body.word("type", "census");
        body.text("cluster", &claim.id.to_string());
        body.list("lists", claim.lists, json::encode_count);
        body.value("vote", &Json::Bool(claim.has_vote));
        if let Some(round) = inquiry.asks {
            body.count("asks", round.as_micros());
        }
        if let Some(round) = inquiry.replies_to {
            body.count("answers", round.as_micros());
        }
        options.write(body);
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
        // Tell a node of another cluster our ID, so that it notices the conflict too.
        let sender = self.learn_cluster(message)?;
        if let Some((from, id)) = sender
            && self.cluster() != Some(id)
        {
            self.census.handle_stranger(from, id);
            self.census.tell(from);
            return Ok(false);
        }

        // A node that has stopped serving checks whether the conflict has been resolved since.
        let is_serving = self.census.verdict() == Verdict::Serve;
        if !is_serving {
            self.census.ask_again();
        }
        Ok(is_serving)
    }

    /// Returns the sender's index and cluster ID, if it is a node and included one. If this node
    /// has no ID yet, it adopts the sender's.
    fn learn_cluster(
        &mut self,
        message: &Message<'_>,
    ) -> Result<Option<(usize, ClusterId)>, Refusal> {
        // Only workloads on the replicated log have a cluster ID.
        let Some(member) = self.core.workload.member_mut() else {
            return Ok(None);
        };

        let id = message.body.optional("cluster", |body, name| {
            body.read(name, "a cluster ID", ClusterId::read)
        })?;
        let Some(id) = id else { return Ok(None) };
        let from = match self.gossip.position_of(message.src) {
            Some(from) if from != self.place.index => from,
            _ => return Ok(None),
        };

        if member.cluster().is_none() {
            member.adopt(id);
            self.announce_cluster(Some(from));
        }
        Ok(Some((from, id)))
    }

    /// Handles a `census` message.
    ///
    /// # Errors
    ///
    /// [`Refusal`] if a field is missing or invalid.
    pub(super) fn handle_inquiry(&mut self, message: &Message<'_>) -> Result<(), Refusal> {
        let (inquiry, claim) = read_inquiry(message.body)?;
        let sender = self.learn_cluster(message)?;

        match (sender, self.cluster()) {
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
        let options = Options::of(&self.core.config);
        write_inquiry(out, &self.id, peer, inquiry, claim, options);
        true
    }

    fn claim(&self) -> Option<Claim> {
        self.core.workload.member()?.claim()
    }

    /// Stores a newly learned ID and tells every neighbour except `source`, since idle neighbours
    /// would otherwise never hear of it. Without journals, the next message will do. `source` is
    /// the position of the node that supplied the ID; `None` tells every neighbour.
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
            // With no journal to set aside, join at once. The new workload's timers may be due
            // already, and must not be left in the past.
            Verdict::Join(id) if self.core.config.data_dir.is_none() => {
                self.join(now, id, None);
                self.run_workload(now);
            }

            // The driver sees the stale journal, and calls `set_journal_aside`.
            Verdict::Join(_) => {}

            // Log a conflict once, not in every turn.
            Verdict::Serve | Verdict::Stop { .. } => {
                let conflict = self.conflict();
                if self.logged_conflict != conflict {
                    self.logged_conflict.clone_from(&conflict);
                    if let Some(reason) = conflict {
                        self.core.events.push(Event::ClusterConflict { reason });
                    }
                }
            }
        }
    }

    /// Describes the conflict preventing this node from serving, if any.
    fn conflict(&self) -> Option<String> {
        let (peer, other) = match self.census.verdict() {
            Verdict::Serve => return None,
            Verdict::Stop { node, id } => (self.gossip.name_of(node)?, id),
            Verdict::Join(id) => ("the majority", id),
        };
        let own = self.cluster()?;
        Some(format!(
            "this node belongs to cluster {own} and {peer} to cluster {other}, and neither is \
             known to have a majority. Decide which cluster's data to keep, and follow \
             'Journals from another cluster' in hubcast's src/docs/replicated-log.md"
        ))
    }

    /// Rejects a client's request if this node has stopped serving.
    pub(super) fn reject_in_conflict(&mut self) -> Result<(), Refusal> {
        let Some(conflict) = self.conflict() else {
            return Ok(());
        };

        self.census.ask_again();
        Err(Refusal {
            code: ErrorCode::TemporarilyUnavailable,
            text: conflict,
        })
    }

    /// Sets the journal aside if the census found it to be stale.
    pub(super) fn leave_stale_cluster(
        &mut self,
        now: Instant,
        journal: &mut Journal,
    ) -> io::Result<()> {
        let (Verdict::Join(new), Some(old)) = (self.census.verdict(), self.cluster()) else {
            return Ok(());
        };

        let file = journal.set_aside(&old.to_string()).map_err(|error| {
            let text = format!(
                "the journal belongs to cluster {old}, but a majority of the voters belongs to \
                 cluster {new}, and it could not be set aside: {error}"
            );
            io::Error::new(error.kind(), text)
        })?;
        self.join(now, new, Some(file));
        Ok(())
    }

    /// Starts afresh in cluster `new`, as a new incarnation. `file` is the archived journal. It is
    /// `None` if the node keeps no journal.
    fn join(&mut self, now: Instant, new: ClusterId, file: Option<String>) {
        // Replace the workload with an empty one.
        let mut previous = std::mem::take(&mut self.core.workload);
        let (Some(previous), Some(member)) =
            (previous.member_mut(), self.core.workload.member_mut())
        else {
            return;
        };
        let old = previous
            .cluster()
            .expect("a conflict should imply a cluster ID");
        let reason = format!(
            "this node belonged to cluster {old}, but a majority of the voters belongs to cluster \
             {new}, which it has now joined without its data"
        );

        // The waiting requests may yet take effect in the old cluster, so their clients get a
        // timeout, the only error that leaves the outcome open.
        let mut effects = Effects::<()>::new(now, &self.id, &mut self.core.replies);
        for (client, msg_id) in previous.take_clients() {
            effects.reply_to(&client, &msg_id, "error", |body| {
                body.count("code", ErrorCode::Timeout as u8);
                body.text("text", &reason);
            });
        }
        self.core
            .events
            .push(Event::ClusterChanged { file, reason });
        self.logged_conflict = None;

        // This node has none of the new log, so it must not count towards a majority yet.
        member.adopt(new);
        member.lose_memory();

        // Nothing that was queued for the old cluster may reach the new one.
        self.core.config.epoch += 1;
        self.direct.clear();
        self.core.unsaved_items.clear();
        let has_caught_up = false;
        self.gossip
            .restart(now, self.core.config.epoch, has_caught_up);

        self.begin(now);
        self.announce_cluster(None);
    }
}
