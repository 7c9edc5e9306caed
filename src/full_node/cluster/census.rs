//! The census: a poll of the voters that decides between two cluster IDs.
//!
//! It runs in *rounds*. In each, the node asks the voters and the nodes with another ID for their
//! [`Claim`]. It ends when one ID has a majority, or when no node with another ID is left.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{Claim, ClusterId};
use crate::consensus::is_majority;
use crate::time::Instant;

/// How long the first census round lasts. The node keeps serving during it, so a stale journal does
/// not disturb a healthy majority.
pub(super) const FIRST_ROUND: Duration = Duration::from_secs(1);

/// Each round is twice as long as the last, up to this cap, which must exceed the round trip.
const MAX_ROUND: Duration = Duration::from_secs(8);

/// The outcome of a census so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Verdict {
    /// There is no conflict, or it is too early to say.
    Serve,
    /// No ID has a majority.
    Stop {
        /// The index of a node in another cluster.
        node: usize,
        /// That cluster's ID.
        id: ClusterId,
    },
    /// A majority holds this other ID.
    Join(ClusterId),
}

/// A census request or reply. Each carries its sender's [`Claim`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Inquiry {
    /// Requests the receiver's claim. The value is the start time of the sender's round.
    pub asks: Option<Instant>,
    /// Marks a reply. The value is the start time of the round being answered.
    pub replies_to: Option<Instant>,
}

/// Decides what to do about nodes with another ID. It sends nothing while there are none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Census {
    /// This node's index.
    own: usize,
    voters: usize,
    /// Whether a voter breaks ties, because there is no journal for an operator to save.
    pub(crate) breaks_ties: bool,
    conflict: Option<Conflict>,
    /// The foreign ID that has won, if any.
    winner: Option<ClusterId>,
    /// The next message for each node, by index. A request and a reply can share one.
    outbox: BTreeMap<usize, Inquiry>,
}

/// The state of a running census.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Conflict {
    /// The nodes whose last message carried another ID.
    foreign_nodes: BTreeMap<usize, ClusterId>,
    /// The node lists that other nodes have reported, each as its number of voters.
    lists: BTreeSet<usize>,
    /// When this round began, and how long it lasts; `None` before the first.
    round: Option<(Instant, Duration)>,
    /// This round's replies. Older ones do not count, because their senders may have moved on.
    replies: BTreeMap<usize, Claim>,
    /// Whether any round has ended without a majority.
    is_stuck: bool,
}

impl Census {
    /// Creates a census for node `own` in a cluster of `voters` voters.
    pub fn new(own: usize, voters: usize) -> Census {
        Census {
            own,
            voters,
            ..Census::default()
        }
    }

    /// Sends this node's claim to `node`.
    pub fn tell(&mut self, node: usize) {
        self.outbox.entry(node).or_default();
    }

    /// Handles any message from a node with another ID.
    pub fn handle_stranger(&mut self, from: usize, id: ClusterId) {
        if self.winner.is_none() {
            let conflict = self.conflict.get_or_insert_default();
            conflict.foreign_nodes.insert(from, id);
        }
    }

    /// Asks the nodes with another ID again, without waiting for the next round. An operator may
    /// have wiped them since, and a node without an ID cannot tell anybody.
    pub(crate) fn ask_again(&mut self) {
        if let Some(conflict) = &self.conflict
            && let Some((start, _)) = conflict.round
        {
            for &node in conflict.foreign_nodes.keys() {
                self.outbox.entry(node).or_default().asks = Some(start);
            }
        }
    }

    /// Handles an inquiry and its sender's claim. `own` is this node's ID.
    pub fn handle_inquiry(&mut self, own: ClusterId, from: usize, inquiry: Inquiry, claim: Claim) {
        if inquiry.asks.is_some() {
            self.outbox.entry(from).or_default().replies_to = inquiry.asks;
        }

        // A census ends as soon as a majority agrees, so a foreign node's reply may arrive after
        // it. If that started a new census, the same node would be asked again, reply late again,
        // and so on forever.
        let is_late =
            self.conflict.is_none() && inquiry.replies_to.is_some() && inquiry.asks.is_none();
        if claim.id != own && !is_late {
            self.handle_stranger(from, claim.id);
        }

        // Any claim updates what a running census knows about its sender.
        let Some(conflict) = &mut self.conflict else {
            return;
        };
        if claim.id == own {
            conflict.foreign_nodes.remove(&from);
        }
        conflict.lists.extend(&claim.lists);

        // Only a reply to the current round is a vote. A round is known by its start time.
        if let Some((start, _)) = conflict.round
            && inquiry.replies_to == Some(start)
        {
            conflict.replies.insert(from, claim);
        }
    }

    /// Counts the replies, and starts the next round if it is due. `own` is this node's claim.
    pub fn end_turn(&mut self, now: Instant, own: &Claim) {
        let Some(conflict) = &mut self.conflict else {
            return;
        };

        let mut winner = conflict.find_winner(self.own, own);
        if self.breaks_ties && winner.is_none() {
            winner = conflict.break_tie(self.own, own, self.voters);
        }

        if winner.is_some() || conflict.foreign_nodes.is_empty() {
            // The census is over. Unless another ID has won, the node simply carries on.
            self.winner = winner.filter(|id| *id != own.id);
            self.conflict = None;
        } else {
            self.advance_round(now);
        }
    }

    /// Continues a census that has no winner yet, starting a new round if one is due.
    ///
    /// The census is *stuck*, and the node stops serving, once a round has timed out or everybody
    /// has replied.
    fn advance_round(&mut self, now: Instant) {
        let Some(conflict) = &mut self.conflict else {
            return;
        };
        let others = (0..self.voters).filter(|voter| *voter != self.own);
        let mut asked = others.chain(conflict.foreign_nodes.keys().copied());

        let length = match conflict.round {
            None => FIRST_ROUND,
            Some((start, length)) if now >= start + length => {
                conflict.is_stuck = true;
                MAX_ROUND.min(length * 2)
            }
            Some(_) => {
                if asked.all(|node| conflict.replies.contains_key(&node)) {
                    conflict.is_stuck = true;
                }
                return;
            }
        };

        // Ask everybody afresh: those that have replied may have changed clusters since.
        for node in asked {
            self.outbox.entry(node).or_default().asks = Some(now);
        }
        conflict.round = Some((now, length));
        conflict.replies.clear();
    }

    /// Whether a census is running.
    pub fn has_conflict(&self) -> bool {
        self.conflict.is_some()
    }

    /// Returns the outcome so far.
    pub fn verdict(&self) -> Verdict {
        if let Some(id) = self.winner {
            return Verdict::Join(id);
        }

        if let Some(conflict) = &self.conflict
            && conflict.is_stuck
            && let Some((&node, &id)) = conflict.foreign_nodes.first_key_value()
        {
            return Verdict::Stop { node, id };
        }
        Verdict::Serve
    }

    /// Returns the next inquiry to send, with the index of its receiver.
    pub fn poll_transmit(&mut self) -> Option<(usize, Inquiry)> {
        self.outbox.pop_first()
    }

    /// Returns when the next round is due.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let (start, length) = self.conflict.as_ref()?.round?;
        Some(start + length)
    }
}

impl Conflict {
    /// Returns the ID of the first voter that counts, or else of the very first, once the claims of
    /// all `voters` are known. Until then, a majority may still turn up. `index` and `own` are this
    /// node's index and claim.
    fn break_tie(&self, index: usize, own: &Claim, voters: usize) -> Option<ClusterId> {
        let claim_of = |voter| self.replies.get(&voter).or((voter == index).then_some(own));
        let claims: Vec<&Claim> = (0..voters).map(claim_of).collect::<Option<_>>()?;

        // A voter without a vote may merely repeat the ID of a cluster that is gone.
        let first = claims.iter().min_by_key(|claim| !claim.has_vote)?;
        Some(first.id)
    }

    /// Finds the ID that has a majority under every node list. `index` and `own` are this node's
    /// index and claim.
    fn find_winner(&self, index: usize, own: &Claim) -> Option<ClusterId> {
        let votes = self
            .replies
            .iter()
            .map(|(node, claim)| (*node, claim))
            .chain([(index, own)])
            .filter(|(_, claim)| claim.has_vote);

        // The voters of a node list are its first nodes, so later ones do not count under it.
        let has_majority = |id: ClusterId, voters: usize| {
            let holders = votes
                .clone()
                .filter(|(node, claim)| claim.id == id && *node < voters)
                .map(|(node, _)| node);
            is_majority(voters, holders)
        };

        votes.clone().map(|(_, claim)| claim.id).find(|id| {
            let mut lists = self.lists.union(&own.lists);
            lists.all(|voters| has_majority(*id, *voters))
        })
    }
}
