//! The packets between voters, and the JSON encoding of those and of the records in the journal.
//!
//! ```text
//! {"from":2,"to":0,"epoch":17,"number":5,"term":0,"commit":8,"lives":[0,0],"ack":9,"commands":[]}
//! {"from":0,"to":2,"epoch":23,"number":9,"term":0,"commit":9,"lives":[0,0],"append":{"start":9,"entries":[]}}
//! ```

mod log;
mod packet;

use super::Origin;
use crate::cluster::Roll;
use crate::consensus::{Body, Entry, Memory, Message, Vote};
use crate::item::verbatim::Verbatim;
use crate::item::{Item, Ranges, Route};
use crate::time::Instant;
pub use log::{checksum, read_record, write_record};

/// An addressed [`Letter`].
#[derive(Clone, Debug, PartialEq)]
pub struct Packet<C, S> {
    /// The sender's index.
    pub(crate) from: usize,
    /// The receiver's index.
    pub(crate) to: usize,
    /// The sender's epoch.
    pub(crate) epoch: u64,
    /// The sender's sequence number for the packet.
    pub(crate) number: u64,
    /// Whether the sender has missed a reply, or has never had one. See [`Item::checks_route`].
    pub(crate) checks_route: bool,
    /// The route, unless the packet follows the tree.
    pub(crate) detour: Option<Detour>,
    /// The content.
    pub(crate) letter: Letter<C, S>,
}

/// The route of a packet that does not follow the tree.
#[derive(Clone, Debug, PartialEq)]
pub struct Detour {
    /// The next hop for this copy.
    pub next: usize,
    /// The nodes between sender and receiver, in order. In a discovery, the ones visited so far.
    pub relays: Vec<usize>,
    /// Whether every voter relays the packet.
    pub is_flood: bool,
}

/// The content of a packet, as opposed to the addresses on its envelope.
#[derive(Clone, Debug, PartialEq)]
pub enum Letter<C, S> {
    /// Asks whether the cluster exists, with the sender's [roll](crate::cluster::RollCall).
    Greeting(Roll),
    /// The reply of a voter whose roll call is over. The roll is empty unless it is a founder.
    Founders(Roll),
    /// Tells a non-voter that its command has to wait for these voters' greetings.
    Absent(Vec<usize>),
    /// A summary of the log of a voter that has restarted, and needs it verified.
    Check(Memory),
    /// Replies to a check: nothing is known to be missing.
    Verified,
    /// Replies to a check: this summary lacks something.
    Stale(Memory),
    /// Asks the leader to admit this incarnation of the sender, which has caught up.
    Admit(u64),
    /// A fingerprint of the `kafka` messages that the sender lacks.
    Gaps(u64),
    /// A client's command, forwarded by a non-voter.
    Propose(C),
    /// A command's result, for the non-voter that forwarded it.
    Reply {
        /// The command's origin.
        origin: Origin,
        /// The body of the reply.
        reply: Verbatim,
        /// The leader, which is the fastest place to send the next command.
        leader: usize,
    },
    /// A message for the replicated log.
    Log(Message<C, S>),
    /// A part of a long message. See [`parts`](crate::ordered::parts).
    Part {
        /// The transfer ID, assigned by the sender.
        transfer: u64,
        /// The part's zero-based position.
        index: u64,
        /// The content.
        part: Part<C, S>,
    },
    /// The end marker of each round: the long message without its parts.
    End {
        /// The transfer ID, assigned by the sender.
        transfer: u64,
        /// The round number, starting at 1.
        round: u64,
        /// The number of parts.
        parts: u64,
        /// The message.
        message: Message<C, S>,
    },
    /// Acknowledges a part or an end marker.
    Receipt {
        /// The epoch of the node sending the transfer.
        epoch: u64,
        /// The transfer ID, assigned by that sender.
        transfer: u64,
        /// The round being acknowledged; 0 for a part.
        round: u64,
        /// The indices of the parts that have arrived.
        have: Ranges,
    },
    /// A route probe, stamped with the sender's clock.
    Ping(Instant),
    /// The reply to a ping.
    Pong {
        /// The ping's timestamp.
        sent_at: Instant,
        /// The relays that the ping passed through.
        relays: Vec<usize>,
        /// Whether the sender is in the middle of a transfer.
        is_busy: bool,
    },
    /// The relays that a pong passed through. They tell the pong's sender its route to this node.
    WayBack(Vec<usize>),
}

/// A part of a long message or record.
#[derive(Clone, Debug, PartialEq)]
pub enum Part<C, S> {
    /// Part of a snapshot's state.
    State(S),
    /// Some log entries.
    Entries(Vec<Entry<C>>),
    /// Some commands for the leader.
    Commands(Vec<C>),
}

impl<C, S> Letter<C, S> {
    /// The commit index that the letter mentions, or else 0.
    pub fn commit(&self) -> u64 {
        match self {
            Letter::Log(message) => message.commit,
            Letter::Check(memory) => memory.commit,
            _ => 0,
        }
    }

    /// The new commands in the letter.
    pub fn commands_mut(&mut self) -> &mut [C] {
        match self {
            Letter::Propose(command) => std::slice::from_mut(command),
            Letter::Log(Message {
                body: Body::Ack { commands, .. },
                ..
            }) => commands,
            _ => &mut [],
        }
    }
}

impl<C: Item, S: Item> Packet<C, S> {
    /// Where the packet goes next, via the tree or directly.
    pub(crate) fn route(&self) -> Route {
        Route::To(self.detour.as_ref().map_or(self.to, |detour| detour.next))
    }

    /// The packet's size in bytes, excluding fixed overhead.
    pub(crate) fn weight(&self) -> usize {
        match &self.letter {
            Letter::Propose(command) => command.weight(),
            Letter::Reply { reply, .. } => reply.weight(),
            Letter::Log(message) | Letter::End { message, .. } => message_weight(message),
            Letter::Part { part, .. } => part.weight(),
            _ => 0,
        }
    }
}

impl<C: Item, S: Item> Part<C, S> {
    /// The part's size in bytes, excluding fixed overhead.
    pub fn weight(&self) -> usize {
        match self {
            Part::State(state) => state.weight(),
            Part::Entries(entries) => entries.iter().map(entry_weight).sum(),
            Part::Commands(commands) => commands.iter().map(Item::weight).sum(),
        }
    }
}

/// A message's size in bytes, excluding fixed overhead.
pub fn message_weight<C: Item, S: Item>(message: &Message<C, S>) -> usize {
    match &message.body {
        Body::Ack { commands, .. } => commands.iter().map(Item::weight).sum(),
        Body::Append(log) | Body::Vote(Vote { log, .. }) => {
            let snapshot = log.snapshot.iter().map(|snapshot| snapshot.state.weight());
            snapshot.chain(log.entries.iter().map(entry_weight)).sum()
        }
        Body::NewTerm => 0,
    }
}

/// An entry's size in bytes, excluding fixed overhead.
pub fn entry_weight<C: Item>(entry: &Entry<C>) -> usize {
    match entry {
        Entry::Command(command) => command.weight(),
        Entry::Admission { .. } => 0,
    }
}
