//! The node's size thresholds, in one place.
//!
//! Bugs hide behind thresholds that short tests never cross. So the torture test runs the node with
//! small ones, as FoundationDB does with its knobs, and counts how often each is reached. Real
//! nodes always use the defaults.
//!
//! These are the sizes of queues, windows and batches. The limits on what a client may store are
//! fixed, because they decide how a journal replays. The [reference](crate::lesson::workloads)
//! lists those.

use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Defines the limits.
macro_rules! limits {
    ($($(#[$doc:meta])* $name:ident = $default:expr;)*) => {
        /// A size threshold. Bytes are counted as [`Item::weight`](crate::workload::Item::weight)
        /// does, and the item that crosses a limit in bytes is still accepted.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[non_exhaustive]
        pub enum Limit {
            $($(#[$doc])* $name,)*
        }

        impl Limit {
            /// Every limit.
            pub const ALL: &[Limit] = &[$(Limit::$name),*];

            /// The value that real nodes use.
            pub const fn default_value(self) -> usize {
                match self {
                    $(Limit::$name => $default,)*
                }
            }
        }
    };
}

limits! {
    // Links.
    /// The items in one segment. 1024 values of up to 20 digits make a line of at most 22 kB, well
    /// below a pipe's 64 KiB.
    SegmentItems = 1024;
    /// The bytes in one segment, which must stay well below the limit on a line.
    SegmentBytes = 1 << 20;
    /// The items in flight on a link: 80,000 a second with a round trip of 200 ms.
    WindowItems = 16 << 10;
    /// The bytes in flight on a link, however fast it is: 80 MB a second with the same round trip.
    WindowBytes = 16 << 20;
    /// The items queued for a neighbour on top of a full window. Beyond it, a digest replaces the
    /// queue.
    QueueItems = 256 << 10;
    /// The bytes queued for a neighbour on top of a full window, with the same effect.
    QueueBytes = 16 << 20;
    /// The items queued for a suspect neighbour: what one probe can carry. Beyond it, a digest
    /// replaces the queue.
    SuspectQueueItems = 1024;
    /// The items, new and retransmitted, in a delta that retransmits some. They fit in one packet
    /// of 1500 bytes, so they cost the network next to nothing.
    RedundantItems = 64;
    /// The bytes in flight that are cheap enough to retransmit without evidence of a drop.
    RedundantBytes = 4 << 10;
    /// The bytes that a probe retransmits: a full segment of integers. With more in flight, it is
    /// empty.
    ProbeBytes = 8 << 10;
    /// The gaps that one segment reports, in under 3 kB. The next segment follows at once.
    ReportedGaps = 64;

    // Gossip.
    /// The items for single nodes that wait for a neighbour's digest. Further ones are dropped.
    DelayedItems = 64;
    /// The bytes of those items.
    DelayedBytes = 8 << 20;
    /// The ranges in the digest of a set, at most 180 kB. The neighbour resends the values of all others.
    DigestRanges = 4096;
    /// The bytes in a `kafka` digest, enough for 100,000 keys. The neighbour resends the entries of
    /// all others.
    DigestBytes = 8 << 20;

    // The replicated log.
    /// The commands that a voter keeps until they are committed. Its own clients have room for
    /// [`WaitingRequests`](Limit::WaitingRequests) more.
    PendingCommands = 4096;
    /// Above this many bytes of pending commands, a voter ignores those from other nodes, which
    /// retry.
    PendingBytes = 2 << 20;
    /// At this many uncommitted entries, a leader ignores new commands. The voters retry them.
    UncommittedEntries = 16 << 10;
    /// The entries in flight that each message to a voter repeats, so that a dropped message costs
    /// nothing. Beyond it, new entries wait for the ack.
    RepeatedEntries = 64;
    /// The bytes of those entries.
    RepeatedBytes = 32 << 10;
    /// The committed bytes that a candidate may lack. Otherwise a voter that has them takes over.
    VoteBytes = 256 << 10;
    /// The messages that a voter keeps until it takes part. The others are retransmitted.
    EarlyMessages = 64;
    /// The bytes of those messages.
    EarlyBytes = 2 << 20;
    /// The commands after which a log is compacted, if it is 1.5 times as large as the state.
    CompactionCommands = 1024;
    /// The bytes by which such a log may exceed the state before that many commands.
    CompactionBytes = 1 << 20;
    /// The size in bytes at which a message or record is split into parts. At 100 kB/s, a part
    /// still arrives before its receiver gives up on the sender.
    PartBytes = 64 << 10;
    /// The most bytes of a message's parts that are sent per round trip: 10 MB/s at 200 ms.
    TransferBytes = 2 << 20;

    // Clients.
    /// The requests that wait for the replicated log on one node. Further ones are rejected.
    WaitingRequests = 4096;
    /// The bytes of those requests in `kafka`.
    WaitingSendBytes = 3 << 20;
    /// The bytes of those requests in `lin-kv` and `txn-list-append`.
    WaitingRequestBytes = 2 << 20;
    /// The bytes of the replies that a voter keeps for requests that may be retried. If the oldest
    /// are needed after all, their clients get an indefinite error.
    ReplyCacheBytes = 256 << 10;
    /// The bytes of replies that a voter builds before the driver takes them.
    TurnReplyBytes = 1 << 20;
    /// The bytes of messages in one reply to `poll`. The client polls the rest next.
    PollBytes = 1 << 20;
}

/// A value for each [`Limit`]. All nodes of a cluster must use the same ones.
///
/// Clones share their counters. The node never reads those, and comparisons ignore them.
#[derive(Clone, Debug, Default)]
pub struct Limits(Option<Arc<[(usize, AtomicU64)]>>);

impl Limits {
    /// Creates limits with these values, kept between 1 and the default. Unlike the
    /// [`default`](Limits::default) ones, they count how often each is reached.
    pub fn new(mut value: impl FnMut(Limit) -> usize) -> Limits {
        let limits = Limit::ALL
            .iter()
            .map(|&limit| value(limit).clamp(1, limit.default_value()))
            .map(|value| (value, AtomicU64::new(0)));
        Limits(Some(limits.collect()))
    }

    /// The value of `limit`.
    pub fn get(&self, limit: Limit) -> usize {
        match &self.0 {
            Some(limits) => limits[limit as usize].0,
            None => limit.default_value(),
        }
    }

    /// How often a limit has been reached.
    pub fn times_reached(&self, limit: Limit) -> u64 {
        self.0
            .as_ref()
            .map_or(0, |limits| limits[limit as usize].1.load(Ordering::Relaxed))
    }

    /// Whether `amount` is at or above a limit.
    pub(crate) fn is_reached(&self, limit: Limit, amount: usize) -> bool {
        let is_reached = amount >= self.get(limit);
        if is_reached && let Some(limits) = &self.0 {
            limits[limit as usize].1.fetch_add(1, Ordering::Relaxed);
        }
        is_reached
    }

    /// Whether `amount` is above a limit.
    pub(crate) fn is_exceeded(&self, limit: Limit, amount: usize) -> bool {
        self.is_reached(limit, amount.saturating_sub(1))
    }

    /// Clamps `amount` to a limit.
    pub(crate) fn cap(&self, limit: Limit, amount: usize) -> usize {
        if self.is_exceeded(limit, amount) {
            self.get(limit)
        } else {
            amount
        }
    }
}

impl PartialEq for Limits {
    fn eq(&self, other: &Limits) -> bool {
        let is_equal = |&limit: &Limit| self.get(limit) == other.get(limit);
        self.0.is_none() && other.0.is_none() || Limit::ALL.iter().all(is_equal)
    }
}

impl Eq for Limits {}

/// The states that a model checker hashes all have the same limits, so they are left out.
impl Hash for Limits {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
