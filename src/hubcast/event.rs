//! Events that a node reports to its driver, for logging and tests.
//!
//! The core never prints. Its driver collects events with
//! [`poll_event`](crate::node::AnyNode::poll_event), and the poll loop writes them to stderr as
//! logfmt: `level=warn event=suspect peer=n3 unacked=12`. Maelstrom and the testbed capture stderr
//! in one file per node. The testbed's report shows these lines alongside the messages.

use std::collections::VecDeque;
use std::fmt::{self, Display};

#[allow(deprecated)]
pub use crate::hubcast::deprecated::Towards;
use crate::json::Json;
use crate::link::ResendCause;
pub use crate::message::clip;

/// How much a node logs. Each level includes the levels above it in this list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// Only the errors that end the node, stop it from serving, or cost it its journal.
    Error,
    /// Invalid input, and neighbours that do not answer.
    Warn,
    /// The start of the node, and recoveries. This is the default.
    Info,
    /// Every departure, hole and retransmission.
    Debug,
}

impl Level {
    /// All levels with their names on the command line and in the log, from the fewest lines to
    /// the most.
    pub const ALL: [(&'static str, Level); 4] = [
        ("error", Level::Error),
        ("warn", Level::Warn),
        ("info", Level::Info),
        ("debug", Level::Debug),
    ];
}

/// The neighbours for which a batch departs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// The parent.
    Hub,
    /// The children.
    Leaves,
}

/// Why a node sends a neighbour its digest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SyncCause {
    /// The neighbour has sent its own digest, and requests this one.
    Requested,
    /// The neighbour has restarted, and may lack all items.
    Restart,
    /// The neighbour has addressed an earlier incarnation of this node.
    EarlierIncarnation,
    /// This node has begun a new incarnation with items that the neighbour may lack.
    NewIncarnation,
    /// This node has sent the neighbour nothing since its start, and has got nothing from it.
    Greeting,
    /// This node lacks items that the neighbour may have.
    CatchUp,
    /// This node has caught up with another neighbour.
    CaughtUp,
    /// A backup link to the neighbour has opened.
    NewLink,
    /// The neighbour answers again.
    Recovery,
    /// The neighbour has not answered the last digest.
    #[default]
    Repeated,
}

/// The name in the log.
impl Display for SyncCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            SyncCause::Requested => "requested",
            SyncCause::Restart => "restart",
            SyncCause::EarlierIncarnation => "earlier-incarnation",
            SyncCause::NewIncarnation => "new-incarnation",
            SyncCause::Greeting => "greeting",
            SyncCause::CatchUp => "catch-up",
            SyncCause::CaughtUp => "caught-up",
            SyncCause::NewLink => "new-link",
            SyncCause::Recovery => "recovery",
            SyncCause::Repeated => "repeated",
        })
    }
}

/// What a node awaits from a neighbour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Awaited {
    /// The ack of the items or of the probe that the node has sent.
    Ack,
    /// The answer to the digest that the node has sent.
    Digest,
}

/// The name in the log.
impl Display for Awaited {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Awaited::Ack => "ack",
            Awaited::Digest => "digest",
        })
    }
}

/// Something that a node reports. The variants describe their fields in order; `peer` is the name
/// of a neighbour.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The node has been initialised: its name, the number of nodes, its parent ("-" for the
    /// root), the number of its children.
    Init(String, usize, String, usize),
    /// The node has read its journal: the number of items in it, the epoch of the new
    /// incarnation.
    Restored(u64, u64),
    /// The node has raised its epoch, because a neighbour had seen a later one: `peer`, the epoch
    /// that `peer` had seen, the new epoch. The cause is a clock that was set back. All links
    /// restart.
    Raised(String, u64, u64),
    /// A crash has damaged the end of the journal, and the node has cut it off: the line and its
    /// damage. The node had sent nothing that depended on this end.
    Torn(String),
    /// The journal has become long and could not be compacted: the reason. The node goes on with
    /// the long journal, and tries again when its length has doubled. The driver reports this
    /// event, not the core.
    NotRewritten(String),
    /// A line is not a valid message: the reason, the beginning of the line. The node has ignored
    /// the line.
    Refused(String, String),
    /// The node has not executed a message: its type, its sender, the reason. The message has
    /// changed nothing.
    Ignored(String, String, String),
    /// Events were dropped because stderr had no room: their number. The
    /// [log](crate::stdio::LogOutput) itself writes this line, not the core.
    Dropped(u64),
    /// A neighbour does not answer: `peer`, the number of items that it has not acknowledged.
    Suspect(String, usize),
    /// The suspect `peer` has answered, usually with an ack of new items. So it is no longer
    /// suspect.
    Healthy(String),
    /// `peer` has answered while the hub does not answer: one of the two nodes is now the backup
    /// hub of the other. Logged as `stand-in`.
    StandIn(String),
    /// `peer` has restarted, and may have lost the items that it had received.
    Restarted(String),
    /// The network is too slow for the promise: the promise, the longest round trip to expect.
    /// Unit: milliseconds. Batches depart at once, or after a short minimum period if the round
    /// trips vary widely.
    PromiseBroken(u64, u64),
    /// The network is fast enough for the promise again. The fields are those of
    /// [`PromiseBroken`](Event::PromiseBroken).
    PromiseKept(u64, u64),
    /// A stale segment has arrived from an earlier incarnation of a neighbour: `peer`, the epoch
    /// of the segment. The segment is late, or the neighbour's clock was set back. This node
    /// answers with one ack. Logged as `from-the-past`.
    FromThePast(String, u64),
    /// This node sends `peer` a digest of its items.
    Sync(String),
    /// Items were lost on the way from a neighbour, and this node reports the holes: `peer`, the
    /// first missing offset, the number of holes.
    Hole(String, u64, usize),
    /// A batch departs: each link in this direction sends the items that wait for it.
    Departs(Direction),
    /// This node retransmits items: `peer`, the offset of the first item, the number of items.
    Resent(String, u64, usize),
    /// The reason for the [`Resent`](Event::Resent) that follows: `peer` and the cause.
    ResendCause(String, ResendCause),
    /// The reason for the [`Sync`](Event::Sync) that follows: `peer` and the cause.
    SyncCause(String, SyncCause),
    /// The reason for the [`Suspect`](Event::Suspect) that follows: `peer`, what this node awaits
    /// from it, and for how long it has done so. Unit: milliseconds.
    NoAnswer(String, Awaited, u64),
}

impl Event {
    /// The event's level, the words for its name and its fields in the log, and the fields.
    fn parts(&self) -> (Level, &'static str, Vec<&dyn Display>) {
        use Level::{Debug, Info, Warn};
        match self {
            Event::Init(node, nodes, hub, children) => {
                let fields = "init node nodes hub children";
                (Info, fields, vec![node, nodes, hub, children])
            }
            Event::Restored(items, epoch) => (Info, "restored items epoch", vec![items, epoch]),
            Event::Raised(peer, named, epoch) => {
                (Warn, "raised peer named epoch", vec![peer, named, epoch])
            }
            Event::Torn(damage) => (Warn, "torn journal", vec![damage]),
            Event::NotRewritten(reason) => (Warn, "not-rewritten reason", vec![reason]),
            Event::Refused(reason, line) => (Warn, "refused reason line", vec![reason, line]),
            Event::Ignored(kind, from, reason) => {
                (Warn, "ignored type from reason", vec![kind, from, reason])
            }
            Event::Dropped(records) => (Warn, "dropped records", vec![records]),
            Event::Suspect(peer, unacked) => (Warn, "suspect peer unacked", vec![peer, unacked]),
            Event::Healthy(peer) => (Info, "healthy peer", vec![peer]),
            Event::StandIn(peer) => (Info, "stand-in peer", vec![peer]),
            Event::Restarted(peer) => (Info, "restarted peer", vec![peer]),
            Event::PromiseBroken(within, network) => {
                (Warn, "promise-broken within network", vec![within, network])
            }
            Event::PromiseKept(within, network) => {
                (Info, "promise-kept within network", vec![within, network])
            }
            Event::FromThePast(peer, epoch) => {
                (Debug, "from-the-past peer epoch", vec![peer, epoch])
            }
            Event::Sync(peer) => (Debug, "sync peer", vec![peer]),
            Event::Hole(peer, missing, holes) => {
                (Debug, "hole peer missing holes", vec![peer, missing, holes])
            }
            Event::Departs(Direction::Hub) => (Debug, "departs towards", vec![&"hub"]),
            Event::Departs(Direction::Leaves) => (Debug, "departs towards", vec![&"leaves"]),
            Event::Resent(peer, offset, items) => {
                (Debug, "resent peer offset items", vec![peer, offset, items])
            }
            Event::ResendCause(peer, cause) => {
                (Debug, "resend-cause peer cause", vec![peer, cause])
            }
            Event::SyncCause(peer, cause) => (Debug, "sync-cause peer cause", vec![peer, cause]),
            Event::NoAnswer(peer, awaited, ms) => {
                (Debug, "no-answer peer awaited ms", vec![peer, awaited, ms])
            }
        }
    }
}

/// The event as one line of logfmt, without a line break.
///
/// A value with spaces, quotes or control characters is quoted and escaped as in JSON. So one
/// event is always one line. A long value is [clipped](clip).
impl Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (level, names, values) = self.parts();
        let (event, fields) = names.split_once(' ').unwrap_or((names, ""));
        debug_assert_eq!(fields.split(' ').count(), values.len(), "{names}");
        write!(f, "level={} event={event}", Level::ALL[level as usize].0)?;
        for (name, value) in fields.split(' ').zip(values) {
            let mut value = clip(&value.to_string());
            let is_plain = |c: char| !c.is_whitespace() && !c.is_control() && c != '"' && c != '=';
            if value.is_empty() || !value.chars().all(is_plain) {
                value = Json::String(value.into()).to_string();
            }
            write!(f, " {name}={value}")?;
        }
        Ok(())
    }
}

/// The maximum number of events in the queue. When it is full, new events are dropped.
///
/// Drivers take all events in each turn of their loop, and one message causes at most one event
/// per link. So only a driver that never takes events reaches the limit.
const MAX_QUEUED: usize = 10_000;

/// The queue of events that the driver has not taken yet.
#[derive(Clone, Debug)]
pub struct Events {
    /// Events of less important levels are not queued.
    level: Level,
    queue: VecDeque<Event>,
}

impl Events {
    /// An empty queue for events up to `level`.
    pub fn new(level: Level) -> Events {
        Events {
            level,
            queue: VecDeque::new(),
        }
    }

    /// Adds an event if its level is wanted and the queue has room.
    pub fn push(&mut self, event: Event) {
        let (level, ..) = event.parts();
        if level <= self.level && self.queue.len() < MAX_QUEUED {
            self.queue.push_back(event);
        }
    }

    /// Removes and returns the oldest event.
    pub fn pop(&mut self) -> Option<Event> {
        self.queue.pop_front()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_is_one_line_of_names_and_values() {
        let line = Event::Suspect("n3".into(), 12).to_string();
        assert_eq!(line, "level=warn event=suspect peer=n3 unacked=12");
    }

    fn refused(line: &str) -> String {
        Event::Refused("why".into(), line.into()).to_string()
    }

    #[test]
    fn a_value_that_would_break_the_line_is_quoted() {
        assert_eq!(
            refused("a \"b\"\nlevel=info"),
            r#"level=warn event=refused reason=why line="a \"b\"\nlevel=info""#
        );
        let long = refused(&"é".repeat(1000));
        assert!(long.ends_with("éé...") && long.chars().count() < 250);
        assert!(refused("").ends_with(r#" line="""#));
    }

    #[test]
    fn events_above_the_level_or_beyond_the_limit_are_dropped() {
        let mut events = Events::new(Level::Warn);
        events.push(Event::Healthy("n1".into()));
        assert_eq!(events.pop(), None);
        for unacked in 0..2 * MAX_QUEUED {
            events.push(Event::Suspect("n1".into(), unacked));
        }
        assert_eq!(events.queue.len(), MAX_QUEUED);
    }
}
