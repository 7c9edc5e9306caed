//! The node's size thresholds, in one place.
//!
//! Bugs hide behind thresholds that short tests never cross. So the torture test runs the node with
//! small ones, as FoundationDB does with its knobs, and counts how often each is reached. Real
//! nodes always use the defaults.
//!
//! These are the sizes of queues, windows and batches. The limits on what a client may store are
//! fixed, because they decide how a journal replays. `src/docs/options.md`
//! lists those.

use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Turns a list of `Name = default;` into the enum [`Limit`] and its default values.
macro_rules! limits {
    ($($(#[$doc:meta])* $name:ident = $default:expr;)*) => {
        /// A size threshold. Bytes are measured by [`Item::weight`](crate::workload::Item::weight),
        /// and the item that crosses a byte limit is still accepted.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[non_exhaustive]
        pub enum Limit {
            $($(#[$doc])* $name,)*
        }

        impl Limit {
            /// Every limit.
            pub const ALL: &[Limit] = &[$(Limit::$name),*];

            /// The value used by real nodes.
            #[inline]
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
    /// Max items per segment. 1024 values of up to 20 digits make a line of at most 22 kB, well
    /// below a pipe's 64 KiB.
    SegmentItems = 1024;
    /// Max bytes per segment. Must stay well below the line length limit.
    SegmentBytes = 1 << 20;
    /// Max items in flight per link: 80,000 a second at a 200 ms round trip.
    WindowItems = 16 << 10;
    /// Max bytes in flight on even the fastest link: 80 MB a second at a 200 ms round trip.
    WindowBytes = 16 << 20;
    /// Max items queued behind a full window. Past this, the queue is replaced by a digest.
    QueueItems = 256 << 10;
    /// Max bytes queued behind a full window, with the same effect.
    QueueBytes = 16 << 20;
    /// Max items queued for a suspect neighbour: one probe's worth. Past this, the queue is
    /// replaced by a digest.
    SuspectQueueItems = 1024;
    /// Max items, new and old, in a delta that includes retransmissions. Small integers still fit
    /// in one 1500-byte packet, so they cost next to nothing.
    RedundantItems = 256;
    /// Up to this many in-flight bytes are cheap enough to retransmit speculatively.
    RedundantBytes = 4 << 10;
    /// Max bytes retransmitted in a probe: a full segment of integers. If more are in flight, the
    /// probe is sent empty.
    ProbeBytes = 8 << 10;
    /// Max gaps reported per segment (under 3 kB). The next segment follows immediately.
    ReportedGaps = 64;

    // Gossip.
    /// Max unicast items held while waiting for a neighbour's digest. The rest are dropped.
    DelayedItems = 64;
    /// The same limit in bytes.
    DelayedBytes = 8 << 20;
    /// Max ranges in a set's digest (at most 22 kB). Hashes stand in for the rest.
    DigestRanges = 512;
    /// Max bytes in a `kafka` digest, enough for 100,000 keys. The neighbour retransmits the
    /// entries for any keys left out.
    DigestBytes = 8 << 20;

    // The replicated log.
    /// Max uncommitted commands held by a voter. Its own clients may add another
    /// [`WaitingRequests`](Limit::WaitingRequests).
    PendingCommands = 4096;
    /// Above this many pending bytes, a voter ignores commands from other nodes, which retry.
    PendingBytes = 2 << 20;
    /// At this many uncommitted entries, a leader ignores new commands. The voters retry them.
    UncommittedEntries = 16 << 10;
    /// Max in-flight entries repeated in each message to a voter, so that a dropped message costs
    /// nothing. Past this, new entries wait for the ack.
    RepeatedEntries = 64;
    /// The same limit in bytes.
    RepeatedBytes = 32 << 10;
    /// Max committed bytes a candidate may be missing before an up-to-date voter takes over.
    VoteBytes = 256 << 10;
    /// Max messages a voter buffers before it joins in. The rest are retransmitted.
    EarlyMessages = 64;
    /// The same limit in bytes.
    EarlyBytes = 2 << 20;
    /// A log is compacted after this many commands, if it is 1.5 times the size of the state.
    CompactionCommands = 1024;
    /// Such a log is compacted sooner if it exceeds the state by this many bytes.
    CompactionBytes = 1 << 20;
    /// Messages and records are split into parts at this many bytes. Even at 100 kB/s, a part
    /// arrives before the receiver gives up on the sender.
    PartBytes = 64 << 10;
    /// Max bytes of a split message sent per round trip: 10 MB/s at 200 ms.
    TransferBytes = 2 << 20;

    // Clients.
    /// Max requests per node waiting on the replicated log. The rest are rejected.
    WaitingRequests = 4096;
    /// The same limit in bytes, for `kafka`.
    WaitingSendBytes = 3 << 20;
    /// The same limit in bytes, for `lin-kv` and `txn-list-append`.
    WaitingRequestBytes = 2 << 20;
    /// Max bytes of replies a voter caches for retried requests. If an evicted reply is needed
    /// after all, the client gets an indefinite error.
    ReplyCacheBytes = 256 << 10;
    /// Max bytes of replies a voter builds before the driver drains them.
    TurnReplyBytes = 1 << 20;
    /// Max bytes of messages per `poll` reply. The client polls again for the rest.
    PollBytes = 1 << 20;

    // Backup links.
    /// Max ranges of unreached nodes per segment. The last range covers any others.
    UnreachedRanges = 256;

    // Large sets.
    /// Max bytes of a digest that is sent unasked. For a longer one, its hash goes first.
    DigestUnaskedBytes = 16 << 10;
    /// Max recent items that a node remembers, to send them ahead of such a hash.
    RecentItems = 1024;
    /// The same limit in bytes, which is never crossed.
    RecentBytes = 32 << 10;
}

/// A value for each [`Limit`]. All nodes in a cluster must use the same values.
///
/// Clones share their hit counters, which the node never reads and comparisons ignore.
#[derive(Clone, Debug, Default)]
pub struct Limits(
    /// Indexed by [`Limit`]. `None` stands for the defaults, whose hits are not counted.
    Option<Arc<[Threshold]>>,
);

/// A limit's value, and how often it has been reached.
#[derive(Debug)]
struct Threshold {
    value: usize,
    hits: AtomicU64,
}

impl Limits {
    /// Creates limits with these values, clamped between 1 and the default. Unlike the
    /// [`default`](Limits::default) limits, these count their hits.
    pub fn new(mut value: impl FnMut(Limit) -> usize) -> Limits {
        let limits = Limit::ALL
            .iter()
            .map(|&limit| value(limit).clamp(1, limit.default_value()))
            .map(|value| Threshold {
                value,
                hits: AtomicU64::new(0),
            });
        Limits(Some(limits.collect()))
    }

    /// The default limits, except for one.
    #[cfg(test)]
    pub(crate) fn with_one(limit: Limit, value: usize) -> Limits {
        Limits::new(|other| if other == limit { value } else { usize::MAX })
    }

    /// The value of `limit`.
    #[inline]
    pub(crate) fn get(&self, limit: Limit) -> usize {
        match &self.0 {
            Some(limits) => limits[limit as usize].value,
            None => limit.default_value(),
        }
    }

    /// How many times `limit` has been reached.
    pub fn times_reached(&self, limit: Limit) -> u64 {
        self.0.as_ref().map_or(0, |limits| {
            limits[limit as usize].hits.load(Ordering::Relaxed)
        })
    }

    /// Whether `amount` is at or above a limit. If so, that counts as a hit.
    #[inline]
    pub(crate) fn is_reached(&self, limit: Limit, amount: usize) -> bool {
        let is_reached = amount >= self.get(limit);
        if is_reached && let Some(limits) = &self.0 {
            limits[limit as usize].hits.fetch_add(1, Ordering::Relaxed);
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
        let are_defaults = self.0.is_none() && other.0.is_none();
        are_defaults
            || Limit::ALL
                .iter()
                .all(|&limit| self.get(limit) == other.get(limit))
    }
}

impl Eq for Limits {}

/// Hashes nothing, because limits never vary between a model checker's states.
impl Hash for Limits {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
