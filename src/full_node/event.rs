//! Events that a node reports to its driver, for logging and tests.
//!
//! The core never prints. Its driver collects events with
//! [`poll_event`](crate::node::AnyNode::poll_event), and the poll loop writes them to stderr as
//! logfmt: `level=warn event=suspect peer=n3 unacked=12`. Maelstrom and the testbed capture stderr
//! in one file per node. The testbed's report shows these lines alongside the messages.

use std::collections::VecDeque;
use std::fmt::{self, Display};

use crate::json::Json;
#[doc(inline)]
pub use crate::link::RetransmitCause;
use crate::message::clip;

/// How much a node logs. Each level includes the levels above it in this list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// Only errors that terminate the node, stop it from serving, make it refuse a peer, or make it
    /// lose its journal.
    Error,
    /// Invalid input, and unresponsive neighbours.
    Warn,
    /// Startup and recoveries. This is the default.
    Info,
    /// Every flush, gap and retransmission.
    Debug,
}

impl Level {
    /// All levels and their names, from least to most verbose.
    pub(crate) const ALL: [(&'static str, Level); 4] = [
        ("error", Level::Error),
        ("warn", Level::Warn),
        ("info", Level::Info),
        ("debug", Level::Debug),
    ];

    /// The name used in logs and by `--log`.
    pub(crate) fn name(self) -> &'static str {
        let (name, _) = Level::ALL[self as usize];
        name
    }
}

/// Which neighbours a batch is flushed to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// The parent.
    Hub,
    /// The children.
    Leaves,
}

/// Formats the name used in logs.
impl Display for Direction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Direction::Hub => "hub",
            Direction::Leaves => "leaves",
        })
    }
}

/// Why a node sends a neighbour its *digest*, a summary of all its items.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SyncCause {
    /// The neighbour sent its digest and asked for ours.
    Requested,
    /// The neighbour restarted and may have lost everything.
    Restart,
    /// The neighbour addressed an earlier incarnation of this node.
    EarlierIncarnation,
    /// This node started a new incarnation with items the neighbour may be missing.
    NewIncarnation,
    /// This is the first contact with the neighbour since startup.
    Greeting,
    /// The neighbour may have items this node is missing.
    CatchUp,
    /// This node has caught up with another neighbour.
    CaughtUp,
    /// A backup link to the neighbour has opened.
    NewLink,
    /// The neighbour is responding again.
    Recovery,
    /// The neighbour has not replied to the last digest.
    #[default]
    Repeated,
}

/// Formats the name used in logs.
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

/// What a node is waiting for from a neighbour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Awaited {
    /// An ack for items or a probe.
    Ack,
    /// A reply to a digest.
    Digest,
}

/// Formats the name used in logs.
impl Display for Awaited {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Awaited::Ack => "ack",
            Awaited::Digest => "digest",
        })
    }
}

/// Something that a node logs. `peer` is a neighbour's name.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[allow(missing_docs, reason = "each variant's doc explains its fields")]
pub enum Event {
    /// `node` was initialised as one of `nodes` nodes. The root has no `parent`.
    Init {
        node: String,
        nodes: usize,
        parent: Option<String>,
        children: usize,
    },
    /// The node read `items` items from its journal, and continues in the new `epoch`.
    Restored { items: u64, epoch: u64 },
    /// The clock was set back: `peer` had `seen` a later epoch, so the node raised its own to
    /// `epoch`. All links restart.
    EpochRaised { peer: String, seen: u64, epoch: u64 },
    /// The node discarded a torn write at the end of its journal. `damage` names the line and what
    /// was wrong with it. No sent message depended on that write.
    TornWrite { damage: String },
    /// Compaction failed. The node keeps the uncompacted journal, and retries once it has doubled
    /// in size. Reported by the driver, not the core.
    CompactionFailed { reason: String },
    /// An invalid line, which starts with `line`, was rejected.
    Rejected { reason: String, line: String },
    /// A message of type `kind` had no effect.
    Ignored {
        kind: String,
        from: String,
        reason: String,
    },
    /// `peer` has not sent the `awaited` reply for `waited_ms`, with `unacked` items in flight.
    Suspect {
        peer: String,
        unacked: usize,
        awaited: Awaited,
        waited_ms: u64,
    },
    /// `peer` has replied, usually by acknowledging new items, and is no longer suspect.
    Healthy { peer: String },
    /// This node now sends its items through `peer`: its backup hub, or the far end of a bridge.
    BackupLink { peer: String },
    /// `peer` restarted and may have lost its items.
    Restarted { peer: String },
    /// The longest expected round trip is too long for the latency target. The hub goes on
    /// batching.
    TargetMissed { target_ms: u64, round_trip_ms: u64 },
    /// The network is fast enough for the latency target again.
    TargetMet { target_ms: u64, round_trip_ms: u64 },
    /// A segment arrived from the earlier incarnation `epoch` of `peer`. It was delayed, or that
    /// node's clock was set back. This node replies with one ack.
    StaleSegment { peer: String, epoch: u64 },
    /// This node sent `peer` a digest of its items.
    Sync { peer: String, cause: SyncCause },
    /// This node reported `gaps` gaps in the stream from `peer`. The first starts at `offset`.
    Gap {
        peer: String,
        offset: u64,
        gaps: usize,
    },
    /// A batch was flushed: each link in this direction sent its queued items.
    Flush { towards: Direction },
    /// This node retransmitted `items` items to `peer`, starting at `offset`.
    Retransmitted {
        peer: String,
        offset: u64,
        items: usize,
        cause: RetransmitCause,
    },
    /// This voter has joined `term`, whose leader is `node`.
    Leader { node: String, term: u64 },
    /// This voter has lost its memory, or has started after the cluster was founded. It does not
    /// count towards a majority.
    MemoryLost,
    /// This voter counts, and has everything that was committed before it started.
    Admitted,
    /// The node refuses `peer`, whose `--workload` or `--hubs` differs. `ours` and `theirs` give
    /// both options as on a command line.
    OptionsDiffer {
        peer: String,
        ours: String,
        theirs: String,
    },
    /// The node has stopped serving, because a peer belongs to another cluster.
    ClusterConflict { reason: String },
    /// The node has left its cluster and joined the majority's. Its old journal, if it had one, is
    /// kept in `file`.
    ClusterChanged {
        file: Option<String>,
        reason: String,
    },
    /// The voter has discarded a log of `entries` committed entries, because it was an old copy or
    /// the majority has lost it. Its old journal, if it had one, is kept in `file`.
    LogDiscarded { entries: u64, file: Option<String> },
    /// The cluster does not serve, because the node list has shrunk while too few of the remaining
    /// voters were admitted. It has to go back to `voters` voters.
    ShrinkBlocked { voters: usize },
}

impl Event {
    /// The least verbose level at which the event is logged.
    pub fn level(&self) -> Level {
        match self {
            Event::OptionsDiffer { .. }
            | Event::ClusterConflict { .. }
            | Event::ClusterChanged { .. }
            | Event::LogDiscarded { .. }
            | Event::ShrinkBlocked { .. } => Level::Error,
            Event::EpochRaised { .. }
            | Event::TornWrite { .. }
            | Event::CompactionFailed { .. }
            | Event::Rejected { .. }
            | Event::Ignored { .. }
            | Event::Suspect { .. }
            | Event::TargetMissed { .. }
            | Event::MemoryLost => Level::Warn,
            Event::Init { .. }
            | Event::Restored { .. }
            | Event::Healthy { .. }
            | Event::BackupLink { .. }
            | Event::Restarted { .. }
            | Event::TargetMet { .. }
            | Event::Leader { .. }
            | Event::Admitted => Level::Info,
            Event::StaleSegment { .. }
            | Event::Sync { .. }
            | Event::Gap { .. }
            | Event::Flush { .. }
            | Event::Retransmitted { .. } => Level::Debug,
        }
    }

    /// Whether an operator may act on the event. If so, it counts as output: the driver must store
    /// the node's records before it logs the event.
    pub fn is_for_operator(&self) -> bool {
        let is_about_voter = matches!(
            self,
            Event::Leader { .. } | Event::MemoryLost | Event::Admitted
        );
        is_about_voter || self.level() == Level::Error
    }

    /// The event's lines in a log of this `level`, without line breaks. At [`Level::Debug`], some
    /// events have a line with their cause before their own.
    pub fn lines(&self, level: Level) -> impl Iterator<Item = String> {
        let cause = self.cause_line().filter(|_| level == Level::Debug);
        let own = (self.level() <= level).then(|| self.to_string());
        cause.map(|line| line.0).into_iter().chain(own)
    }

    fn cause_line(&self) -> Option<Line> {
        let line = |name, peer| Line::new(Level::Debug, name).with("peer", peer);
        Some(match self {
            Event::Suspect {
                peer,
                awaited,
                waited_ms,
                ..
            } => line("no-answer", peer)
                .with("awaited", awaited)
                .with("ms", waited_ms),
            Event::Sync { peer, cause } => line("sync-cause", peer).with("cause", cause),
            Event::Retransmitted { peer, cause, .. } => {
                line("resend-cause", peer).with("cause", cause)
            }
            _ => return None,
        })
    }
}

/// The event as one line of logfmt, without a line break.
///
/// A value with spaces, quotes or control characters is quoted and escaped as in JSON, so an event
/// is always one line. A long value is clipped, except in an error.
impl Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let line = |name| Line::new(self.level(), name);
        let line = match self {
            Event::Init {
                node,
                nodes,
                parent,
                children,
            } => line("init")
                .with("node", node)
                .with("nodes", nodes)
                .with("hub", parent.as_deref().unwrap_or("-"))
                .with("children", children),
            Event::Restored { items, epoch } => {
                line("restored").with("items", items).with("epoch", epoch)
            }
            Event::EpochRaised { peer, seen, epoch } => line("raised")
                .with("peer", peer)
                .with("named", seen)
                .with("epoch", epoch),
            Event::TornWrite { damage } => line("torn").with("journal", damage),
            Event::CompactionFailed { reason } => line("not-rewritten").with("reason", reason),
            Event::Rejected {
                reason,
                line: start,
            } => line("refused").with("reason", reason).with("line", start),
            Event::Ignored { kind, from, reason } => line("ignored")
                .with("type", kind)
                .with("from", from)
                .with("reason", reason),
            Event::Suspect { peer, unacked, .. } => {
                line("suspect").with("peer", peer).with("unacked", unacked)
            }
            Event::Healthy { peer } => line("healthy").with("peer", peer),
            Event::BackupLink { peer } => line("stand-in").with("peer", peer),
            Event::Restarted { peer } => line("restarted").with("peer", peer),
            Event::TargetMissed {
                target_ms,
                round_trip_ms,
            } => line("promise-broken")
                .with("within", target_ms)
                .with("network", round_trip_ms),
            Event::TargetMet {
                target_ms,
                round_trip_ms,
            } => line("promise-kept")
                .with("within", target_ms)
                .with("network", round_trip_ms),
            Event::StaleSegment { peer, epoch } => line("from-the-past")
                .with("peer", peer)
                .with("epoch", epoch),
            Event::Sync { peer, .. } => line("sync").with("peer", peer),
            Event::Gap { peer, offset, gaps } => line("hole")
                .with("peer", peer)
                .with("missing", offset)
                .with("holes", gaps),
            Event::Flush { towards } => line("departs").with("towards", towards),
            Event::Retransmitted {
                peer,
                offset,
                items,
                ..
            } => line("resent")
                .with("peer", peer)
                .with("offset", offset)
                .with("items", items),
            Event::Leader { node, term } => line("leader").with("node", node).with("term", term),
            Event::MemoryLost => {
                line("memory-lost").with("reason", "this voter does not count until it is admitted")
            }
            Event::Admitted => line("admitted").with("reason", "this voter counts"),
            Event::OptionsDiffer { peer, ours, theirs } => line("options-differ")
                .with("peer", peer)
                .with("ours", ours)
                .with("theirs", theirs)
                .with_error(
                    None,
                    "these nodes refuse each other until their options match",
                ),
            Event::ClusterConflict { reason } => line("cluster-conflict").with_error(None, reason),
            Event::ClusterChanged { file: None, reason } => {
                line("cluster-changed").with_error(None, reason)
            }
            Event::ClusterChanged { file, reason } => {
                line("journal-set-aside").with_error(file.as_deref(), reason)
            }
            Event::LogDiscarded { entries, file } => {
                line("log-discarded").with_error(file.as_deref(), &describe_discarded_log(*entries))
            }
            Event::ShrinkBlocked { voters } => {
                line("shrink-blocked").with_error(None, &describe_blocked_shrink(*voters))
            }
        };
        f.write_str(&line.0)
    }
}

fn describe_discarded_log(entries: u64) -> String {
    format!(
        "this voter's log does not match what the others know of it, so it has discarded its \
         {entries} committed entries and is taking theirs. Writes that only this voter had are lost"
    )
}

/// Explains why a cluster has to go back to `voters` voters, to its operator and its clients.
pub(crate) fn describe_blocked_shrink(voters: usize) -> String {
    format!(
        "the node list has shrunk from {voters} voters, and the admitted voters that remain are \
         not a majority of those, so a removed node may have the only copy of a write. Start all \
         {voters} again with the old list and their journals, and wait until each is admitted"
    )
}

/// A line of logfmt.
struct Line(String);

impl Line {
    fn new(level: Level, event: &str) -> Line {
        Line(format!("level={} event={event}", level.name()))
    }

    /// Appends a field. Its value is clipped, and quoted if necessary.
    fn with(self, name: &str, value: impl Display) -> Line {
        let value = clip(&value.to_string());
        let is_plain = |c: char| !c.is_whitespace() && !c.is_control() && c != '"' && c != '=';
        if value.is_empty() || !value.chars().all(is_plain) {
            return self.with_quoted(name, &value);
        }
        Line(format!("{} {name}={value}", self.0))
    }

    /// Appends an error's fields in full, because an operator needs all of them.
    fn with_error(mut self, file: Option<&str>, reason: &str) -> Line {
        if let Some(file) = file {
            self = self.with_quoted("file", file);
        }
        self.with_quoted("reason", reason)
    }

    fn with_quoted(self, name: &str, value: &str) -> Line {
        Line(format!("{} {name}={}", self.0, Json::String(value.into())))
    }
}

/// The queue's capacity.
///
/// Drivers drain the queue every turn, and a message causes at most one event per link, so only a
/// driver that never polls reaches the limit.
const MAX_QUEUED: usize = 10_000;

/// Events waiting for the driver to collect them.
///
/// Those for the operator come after all others, and errors come last. A full queue drops its first
/// event, so it keeps the ones that matter most.
#[derive(Clone, Debug)]
pub(crate) struct Events {
    /// The most verbose level to queue.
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

    /// Adds an event if its level is enabled.
    pub fn push(&mut self, event: Event) {
        if event.level() > self.level {
            return;
        }

        let rank = |event: &Event| (event.is_for_operator(), event.level() == Level::Error);
        let place = self
            .queue
            .partition_point(|other| rank(other) <= rank(&event));
        self.queue.insert(place, event);

        if self.queue.len() > MAX_QUEUED {
            self.queue.pop_front();
        }
    }

    /// Removes and returns the first event.
    pub fn pop(&mut self) -> Option<Event> {
        self.queue.pop_front()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_text::Text;

    fn suspect(unacked: usize) -> Event {
        Event::Suspect {
            peer: "n3".into(),
            unacked,
            awaited: Awaited::Ack,
            waited_ms: 900,
        }
    }

    #[test]
    fn the_cause_has_a_line_only_in_a_debug_log() {
        let lines = |level| suspect(12).lines(level).collect::<Vec<_>>();
        let cause = "level=debug event=no-answer peer=n3 awaited=ack ms=900";
        let own = "level=warn event=suspect peer=n3 unacked=12";
        assert_eq!(lines(Level::Debug), [cause, own]);
        assert_eq!(lines(Level::Info), [own]);
        assert!(lines(Level::Error).is_empty());
    }

    fn rejected(line: &str) -> String {
        let (reason, line) = ("why".into(), line.into());
        Event::Rejected { reason, line }.to_string()
    }

    #[test]
    fn values_with_special_characters_are_quoted() {
        assert_eq!(
            rejected("a \"b\"\nlevel=info"),
            r#"level=warn event=refused reason=why line="a \"b\"\nlevel=info""#
        );
        let long = rejected(&"é".repeat(1000));
        assert!(long.ends_with("éé...") && long.chars().count() < 250);
        rejected("").assert_ends_with(r#" line="""#);
    }

    #[test]
    fn drops_events_that_are_too_verbose() {
        let mut events = Events::new(Level::Warn);
        events.push(Event::Admitted);
        assert_eq!(events.pop(), None);
    }

    #[test]
    fn a_full_queue_keeps_the_events_for_the_operator() {
        let mut events = Events::new(Level::Warn);
        let error = Event::ShrinkBlocked { voters: 5 };
        events.push(error.clone());
        events.push(Event::MemoryLost);
        for unacked in 0..=MAX_QUEUED {
            events.push(suspect(unacked));
        }

        assert_eq!(events.queue.len(), MAX_QUEUED);
        let last = events.queue.split_off(MAX_QUEUED - 3);
        assert_eq!(last, [suspect(MAX_QUEUED), Event::MemoryLost, error]);
    }
}
