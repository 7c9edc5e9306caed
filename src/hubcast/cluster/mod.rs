//! The cluster's ID, which keeps two replicated logs from ever mixing.
//!
//! A journal can outlive its cluster: someone restores one backup, or a node is offline while the
//! others are wiped. Its log then looks like any other, and if it is longer it wins the next
//! election. So every cluster commits an ID [before its first
//! command](crate::consensus#founding). Each node stores the ID and sends it with every message. A
//! node without an ID adopts the first one it hears, and never handles a message with another ID.
//!
//! Such a message starts a [`Census`]: the node asks the voters which ID they hold.
//!
//! | if a majority holds | the node |
//! |---|---|
//! | its own ID | carries on |
//! | another ID | sets its journal aside, and rejoins with no state |
//! | no ID | stops serving, and keeps asking; without a journal, it follows the first voter |
//!
//! The majority must hold under *every* node list involved. Shrink a cluster from five nodes to
//! two, wipe those, and later grow it again: the three stale journals are a majority of five, but
//! not of the two that hold the current data. Neither side can tell that it is right, so both stop.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use crate::consensus::is_majority;
use crate::json::Json;
use crate::time::Instant;

/// How long the first census round lasts. The node keeps serving during it, so a stale journal does
/// not disturb a healthy majority.
const FIRST_ROUND: Duration = Duration::from_secs(1);

/// Each round is twice as long as the last, up to this cap, which must exceed the round trip.
const MAX_ROUND: Duration = Duration::from_secs(8);

/// A cluster ID: 48 bits, written as 12 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClusterId(pub(crate) u64);

impl ClusterId {
    /// The ID that voter `index` proposes in this `epoch`. The epoch comes from the clock, so the
    /// core needs no randomness.
    pub(crate) fn proposed_by(index: usize, epoch: u64) -> ClusterId {
        // Fibonacci hashing, so that the IDs of two clusters look nothing alike.
        let process = epoch.wrapping_mul(8).wrapping_add(index as u64);
        ClusterId(process.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 16)
    }

    /// Reads an ID from a JSON string. Returns `None` if it is invalid.
    pub(crate) fn read(json: &Json<'_>) -> Option<ClusterId> {
        let text = json.as_str()?;
        let id = ClusterId(u64::from_str_radix(text, 16).ok()?);
        (text.len() == 12 && id.to_string() == text).then_some(id)
    }
}

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:012x}", self.0)
    }
}

/// What a node says about its cluster in a census.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Claim {
    /// The node's cluster ID.
    pub id: ClusterId,
    /// The voter counts of its current node list and of any earlier ones that its log depends on.
    pub lists: BTreeSet<usize>,
    /// Whether it counts towards a majority. A voter that has lost its memory does not, because it
    /// merely repeats an ID that it has heard.
    pub has_vote: bool,
}

/// What a node tells its operator about its voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Status {
    pub(crate) term: u64,
    /// The index of the term's leader, once the voter has joined the term.
    pub(crate) leader: Option<usize>,
    pub(crate) incarnation: u64,
    pub(crate) commit: u64,
    pub(crate) is_admitted: bool,
    /// Whether it takes part in the current term, with all the data that its log stands for.
    pub(crate) is_caught_up: bool,
}

/// A workload's cluster membership. Only workloads on the replicated log implement it.
pub trait Member {
    /// Returns the cluster's ID, if this node knows it.
    fn cluster(&self) -> Option<ClusterId>;

    /// Returns this node's claim, if it knows the cluster's ID.
    fn claim(&self) -> Option<Claim>;

    /// Returns the voter's status, if this node has an active one.
    fn status(&self) -> Option<Status> {
        None
    }

    /// Notes that the pieces restored so far are a snapshot in journal format 3, whose last entries
    /// the next records may repeat.
    fn end_format_3_snapshot(&mut self) {}

    /// Allows this node to propose an ID as leader. Called before the workload begins.
    fn allow_founding(&mut self);

    /// Adopts a committed ID, from the journal or from another node.
    fn adopt(&mut self, id: ClusterId);

    /// Makes a voter start as if it had lost its memory. Called before the workload begins.
    fn lose_memory(&mut self);

    /// Abandons the waiting requests, and returns each one's client and `msg_id`.
    fn take_clients(&mut self) -> Vec<(String, Json<'static>)>;
}

/// The outcome of a census so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Verdict {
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
pub struct Inquiry {
    /// Requests the receiver's claim. The value is the start time of the sender's round.
    pub asks: Option<Instant>,
    /// Marks a reply. The value is the start time of the round being answered.
    pub answers: Option<Instant>,
}

/// Decides what to do about nodes with another ID. It sends nothing while there are none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Census {
    /// This node's index.
    own: usize,
    voters: usize,
    /// Whether the first voter breaks ties, because there is no journal for an operator to save.
    pub(crate) breaks_ties: bool,
    conflict: Option<Conflict>,
    /// The foreign ID that has won, if any.
    winner: Option<ClusterId>,
    outbox: BTreeMap<usize, Inquiry>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Conflict {
    /// The nodes whose last message carried another ID.
    foreign_nodes: BTreeMap<usize, ClusterId>,
    /// The node lists that other nodes have reported.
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
            self.outbox.entry(from).or_default().answers = inquiry.asks;
        }
        // A reply that arrives after the majority's must not start another census, whose own late
        // reply would start the next.
        let is_late =
            self.conflict.is_none() && inquiry.answers.is_some() && inquiry.asks.is_none();
        if claim.id != own && !is_late {
            self.handle_stranger(from, claim.id);
        }
        let Some(conflict) = &mut self.conflict else {
            return;
        };
        if claim.id == own {
            conflict.foreign_nodes.remove(&from);
        }
        conflict.lists.extend(&claim.lists);
        if inquiry.answers.is_some() && inquiry.answers == conflict.round.map(|(start, _)| start) {
            conflict.replies.insert(from, claim);
        }
    }

    /// Counts the replies, and starts the next round if it is due. `own` is this node's claim.
    pub fn end_turn(&mut self, now: Instant, own: &Claim) {
        let Some(conflict) = &mut self.conflict else {
            return;
        };
        let claim = |voter| {
            conflict
                .replies
                .get(&voter)
                .or((voter == self.own).then_some(own))
        };
        let is_tied = self.breaks_ties && (0..self.voters).all(|voter| claim(voter).is_some());
        let first = claim(0).filter(|_| is_tied).map(|claim| claim.id);
        let winner = conflict.find_winner(self.own, own).or(first);
        if winner.is_some() || conflict.foreign_nodes.is_empty() {
            self.winner = winner.filter(|id| *id != own.id);
            self.conflict = None;
            return;
        }
        let others = (0..self.voters).filter(|voter| *voter != self.own);
        let mut asked = others.chain(conflict.foreign_nodes.keys().copied());
        let length = match conflict.round {
            None => FIRST_ROUND,
            Some((start, length)) if now >= start + length => {
                conflict.is_stuck = true;
                MAX_ROUND.min(length * 2)
            }
            Some(_) => {
                conflict.is_stuck |= asked.all(|node| conflict.replies.contains_key(&node));
                return;
            }
        };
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
        let stuck = self.conflict.as_ref().filter(|conflict| conflict.is_stuck);
        let foreign_node = stuck.and_then(|conflict| conflict.foreign_nodes.first_key_value());
        match (self.winner, foreign_node) {
            (Some(id), _) => Verdict::Join(id),
            (None, Some((&node, &id))) => Verdict::Stop { node, id },
            (None, None) => Verdict::Serve,
        }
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
    /// Finds the ID that has a majority under every node list.
    fn find_winner(&self, index: usize, own: &Claim) -> Option<ClusterId> {
        let votes = self
            .replies
            .iter()
            .map(|(node, claim)| (*node, claim))
            .chain([(index, own)])
            .filter(|(_, claim)| claim.has_vote);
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

/// A cluster error, logged as one line of logfmt.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ClusterError {
    /// The node has stopped serving.
    Conflict {
        /// This node's cluster ID.
        own: ClusterId,
        /// The name of a node in another cluster.
        peer: String,
        /// That cluster's ID.
        other: ClusterId,
    },
    /// The node has left its cluster and joined the majority's.
    SetAside {
        /// The old cluster's ID.
        old: ClusterId,
        /// The new cluster's ID.
        new: ClusterId,
        /// Where the old journal is kept; `None` if the node has no journal.
        file: Option<String>,
    },
    /// The voter has discarded its log, because it was an old copy or the majority has lost it.
    Discarded {
        /// The number of committed entries in that log.
        entries: u64,
        /// Where the old journal is kept; `None` if the node has no journal.
        file: Option<String>,
    },
}

impl ClusterError {
    /// Explains the error in a sentence or two.
    pub fn reason(&self) -> String {
        match self {
            ClusterError::Conflict { own, peer, other } => format!(
                "this node belongs to cluster {own} and {peer} to cluster {other}, and neither is \
                 known to have a majority. Stop the nodes of the stale cluster, move their \
                 journals away, and start them again"
            ),
            ClusterError::SetAside { old, new, .. } => format!(
                "this node belonged to cluster {old}, but a majority of the voters belongs to \
                 cluster {new}, which it has now joined without its data"
            ),
            ClusterError::Discarded { entries, .. } => format!(
                "this voter's log does not match what the others know of it, so it has discarded \
                 its {entries} committed entries and is taking theirs. Writes that only this voter \
                 had are lost"
            ),
        }
    }
}

impl fmt::Display for ClusterError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("level=error event=")?;
        match self {
            ClusterError::Conflict { .. } => f.write_str("cluster-conflict")?,
            ClusterError::SetAside { file: None, .. } => f.write_str("cluster-changed")?,
            ClusterError::SetAside { .. } => f.write_str("journal-set-aside")?,
            ClusterError::Discarded { .. } => f.write_str("log-discarded")?,
        }
        if let ClusterError::SetAside { file, .. } | ClusterError::Discarded { file, .. } = self
            && let Some(file) = file
        {
            write!(f, " file={}", Json::String(file.into()))?;
        }
        write!(f, " reason={}", Json::String(self.reason().into()))
    }
}

#[cfg(test)]
mod model;
