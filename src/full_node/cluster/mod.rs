//! The cluster's ID, which keeps two replicated logs from ever mixing.
//!
//! A [journal](crate::journal) can outlive its cluster: someone restores one backup, or a node is
//! offline while the others are wiped. Its log then looks like any other, and if it is longer it
//! wins the next election. So every cluster commits an ID [before its first
//! command](crate::consensus#founding). Each node stores the ID and sends it with every message. A
//! node without an ID adopts the first one it hears, and never handles a message with another ID.
//!
//! A [`RollCall`] keeps empty voters from founding a cluster beside a running one. If a message has
//! another ID nonetheless, it starts a [`Census`]: the node asks the
//! [voters](crate::consensus#the-log) which ID they hold.
//!
//! | if a majority holds | the node |
//! |---|---|
//! | its own ID | carries on |
//! | another ID | sets its journal aside, and rejoins with no state |
//! | no ID | stops serving, and keeps asking; without a journal, it follows the first voter that counts |
//!
//! The majority must hold under *every* node list involved. Shrink a cluster from five nodes to
//! two, wipe those, and later grow it again: the three stale journals are a majority of five, but
//! not of the two that hold the current data. Neither side can tell that it is right, so both stop.
//!
//! A node that switches clusters logs `event=cluster-changed`. A journal from a version without
//! cluster IDs gets an ID when its node next starts.

mod census;
#[cfg(test)]
mod model;
mod roll_call;
#[cfg(test)]
mod roll_call_model;

use std::collections::BTreeSet;
use std::fmt;

use crate::json::Json;
pub(crate) use census::{Census, Inquiry, Verdict};
pub(crate) use roll_call::{Roll, RollCall, Standing};

/// A cluster ID: 48 bits, written as 12 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClusterId(pub(crate) u64);

impl ClusterId {
    /// The ID that voter `index` proposes in this `epoch`. The epoch comes from the clock, so the
    /// core needs no randomness.
    pub(crate) fn proposed_by(index: usize, epoch: u64) -> ClusterId {
        /// 2^64 divided by the golden ratio.
        const MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;
        const ID_BITS: u32 = 48;

        // There are fewer than 8 voters, so each epoch of each voter gets its own number.
        let process = epoch.wrapping_mul(8).wrapping_add(index as u64);

        // Fibonacci hashing, so that the IDs of two clusters look nothing alike.
        ClusterId(process.wrapping_mul(MULTIPLIER) >> (u64::BITS - ID_BITS))
    }

    /// Reads an ID from a JSON string. Returns `None` if it is invalid.
    pub(crate) fn read(json: &Json<'_>) -> Option<ClusterId> {
        let text = json.as_str()?;
        let id = ClusterId(u64::from_str_radix(text, 16).ok()?);

        // Accept only the spelling that nodes write: no sign and no capitals.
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
    /// The number of committed entries.
    pub(crate) commit: u64,
    /// Whether it counts towards a majority.
    pub(crate) is_admitted: bool,
    /// Whether it takes part in the current term, with all the data that its log stands for.
    pub(crate) is_caught_up: bool,
    /// The number of voters that the cluster has to go back to, if it cannot shrink.
    pub(crate) needed_voters: Option<usize>,
}

/// A workload's cluster membership. Only workloads on the replicated log implement it.
pub trait Member {
    /// Returns the cluster's ID, if this node knows it.
    fn cluster(&self) -> Option<ClusterId>;

    /// Returns this node's claim, if it knows the cluster's ID.
    fn claim(&self) -> Option<Claim>;

    /// Returns the voter's status, if this node has an active one.
    fn status(&self) -> Option<Status>;

    /// Notes that the pieces restored so far are a snapshot in journal format 3, whose last entries
    /// the next records may repeat.
    fn end_format_3_snapshot(&mut self);

    /// Names the voters, and says whether this node keeps a journal. Called before the workload
    /// begins.
    fn prepare(&mut self, voters: &[String], has_journal: bool);

    /// Adopts a committed ID, from the journal or from another node.
    fn adopt(&mut self, id: ClusterId);

    /// Makes a voter start as if it had lost its memory. Called before the workload begins.
    fn lose_memory(&mut self);

    /// Abandons the waiting requests, and returns each one's client and `msg_id`.
    fn take_clients(&mut self) -> Vec<(String, Json<'static>)>;
}
