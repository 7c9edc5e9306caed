//! The protocol between two neighbours: a reliable stream of [items](crate::workload) in each
//! direction.
//!
//! The network may drop, duplicate, delay and reorder messages, and may partition two nodes
//! indefinitely. A node may restart with no state. On top of this, a link provides a reliable
//! stream using as few messages as possible. It is modelled on TCP, SCTP and QUIC.
//!
//! A link neither interprets nor stores incoming items; it only counts them. The node merges them,
//! and may receive some twice.
//!
//! # Streams
//!
//! Each item has an *offset*, its position in the stream. The sender keeps it queued until the
//! neighbour acknowledges it. Four offsets divide the stream, the first two named as in RFC 9293,
//! 3.3.1 (`una` is the first *unacknowledged* offset, and `nxt` the *next* one to send):
//!
//! ```text
//!         una            nxt        released       end
//!   .......|==============|------------|.............|
//!   acked  |  in flight   | sent next  | waits for   |
//!          |              |            | its batch   |
//!          '--------------- the queue ---------------'
//! ```
//!
//! Every message on a link is a *segment* ([`Segment`]). One that carries items, always consecutive
//! ones from the queue, is a *delta*. New items, retransmissions and probes differ only in their
//! starting offset. Items sent together form a *flight*, and the sender records where each flight
//! ends and when it was last sent.
//!
//! At most [`WINDOW`] items are in flight (*flow control*), and only as many bytes as the network
//! has been seen to deliver promptly (the *congestion window*). The queue has item and byte limits
//! too. If a neighbour is down or too slow for the load, the link drops the queue, and a later
//! digest reveals what is missing (see [Anti-entropy](#anti-entropy)).
//!
//! There is no handshake. The first segment addresses any incarnation of the neighbour (`peer` 0).
//! Every segment carries `una`, below which the receiver needs no items, so a receiver can join a
//! stream at any point and count from there.
//!
//! # Acks
//!
//! An *ack* tells the sender what it may remove from its queue. Acks are *cumulative*: every item
//! below the offset `ack` has arrived. One is *piggybacked* on every segment. A standalone ack goes
//! out only if no other segment is sent within the *ack delay* (a *delayed ack*, RFC 1122,
//! 4.2.3.2). If the link's round trip has not been measured yet, that ack requests a reply. To keep
//! delayed acks from stalling the sender, a full segment is acknowledged immediately, and the
//! sender requests an ack once half of its congestion window is used.
//!
//! Items may arrive out of order. The receiver counts them immediately and reports the *gaps*, the
//! earlier ranges that have not arrived, in the `missing` field. So the sender retransmits only
//! what was lost.
//!
//! # Loss and retransmission
//!
//! Loss is detected by whichever of three signals comes first:
//!
//! - **A reported gap.** The receiver reports a gap once it is too old to be explained by
//!   reordering (RFC 9002, 6.1.2). If the gap persists, the report is repeated after
//!   one round trip, then two, and so on up to [`BACKOFF_CAP`].
//! - **An overdue ack.** A segment arrives more than a round trip after some items were sent, yet
//!   does not acknowledge them (RFC 9002, 6.1.2). Before the first round-trip sample, the threshold
//!   is 250 ms, or more on a jittery network.
//! - **A timeout.** Nothing comes back within the *retransmission timeout*: the longest expected
//!   round trip, as [measured](RoundTrip), plus the ack delay (RFC 6298).
//!
//! After a timeout the link is *suspect* and sends only *probes*, at increasing intervals
//! (*backoff*). A probe retransmits the unacknowledged items and requests an immediate reply. The
//! first reply, usually an ack for those items, makes the link healthy again and releases all
//! pending items.
//!
//! These rules suit a few kilobytes in flight. Beyond that, a slow link looks like a lossy one, and
//! every retransmission would make it slower. So with more in flight:
//!
//! - Items count as lost only once a gap or an echoed timestamp shows that later ones arrived.
//! - Probes are empty.
//! - A timeout makes the link suspect only after a *grace period* that grows with the load.
//! - A very large segment is announced by an ack, so the receiver extends its grace period too
//!   (`announcement.rs`).
//! - If a probe goes unanswered in that period, at either end, the link is *stalled*: it carries
//!   on, but the node looks for another route. So a failover does not wait for a large message. To
//!   keep that route from carrying the same message, it may *defer* large items (`deferral.rs`).
//!
//! Detection takes time, and retransmissions can be lost too. So after a loss, the next deltas also
//! repeat the items in flight, provided that costs no extra message. This fills a gap before it is
//! reported (*redundancy*, as in RFC 2198 for audio). On a jittery link, every segment does so,
//! because it may overtake the earlier ones.
//!
//! # Incarnations
//!
//! A node that restarts is a new [incarnation](crate::node), with a higher epoch. Every segment
//! carries the sender's epoch and, in `peer`, the receiver's epoch if known (compare SCTP's
//! verification tag).
//!
//! - **Offsets belong to the sender's epoch.** The stream continues when the receiver restarts;
//!   only `una` advances for the new incarnation.
//! - **Acks belong to the receiver's epoch.** An ack for an earlier incarnation is ignored.
//! - **A higher epoch means a restart.** The new incarnation may hold any or none of the queued
//!   items, so the link drops its queue and requests a digest.
//! - **A lower epoch means a stale segment.** The link ignores its contents and sends one ack,
//!   which is harmless if the segment was merely delayed.
//!
//! A stale segment may also come from a new incarnation whose clock was set back. That node sees
//! the higher epoch in the ack's `peer` field and [raises](epoch_above) its own above it. All its
//! links then reset, as after a restart.
//!
//! SWIM refutes a suspicion the same way (Das, Gupta and Motivala, 2002, 4.2): with a higher
//! incarnation number, which only the node itself may choose.
//!
//! # Anti-entropy
//!
//! A node that is joining, restarting or catching up sends a *sync request*: the `probe` flag plus
//! its *digest*, a summary of the items it holds.
//!
//! 1. The neighbour queues the items missing from the digest. If neither end has restarted, they
//!    are already in its stream.
//! 2. The neighbour replies with its own digest and `end`, the offset just past the last item in
//!    its queue.
//! 3. If either end has restarted, the node cannot tell what the neighbour is missing. It queues
//!    nothing until the neighbour's digest arrives, then queues the missing items.
//! 4. The node is *synced* once all items below `end` have arrived. If nothing arrives, it probes,
//!    and retries the request when the probe is answered.
//!
//! A large digest is sent only if its hash differs from the neighbour's. New items do not wait for
//! that comparison (`comparison.rs`).
//!
//! New items overtake missing ones that are still waiting for room in the window. This moves `end`,
//! so subsequent segments carry the new value.
//!
//! The lesson shows all of this in action, starting with
//! `src/lesson/06-late-lost-or-dead.md`.
//!
//! `src/docs/mechanisms.md` compares runs with and without each mechanism.
//!
//! # Reading the source
//!
//! This file holds a link's state and timers. To follow an item, read `queue.rs`, `transmit.rs`,
//! `receive.rs` and `ack.rs`. `loss.rs` and `retransmission.rs` recover from dropped messages, and
//! `anti_entropy.rs` from restarts.

mod ack;
mod announcement;
mod anti_entropy;
mod comparison;
mod deferral;
mod epoch;
mod incoming;
mod loss;
mod outgoing;
mod prober;
mod queue;
mod reach;
mod receive;
mod retransmission;
mod round_trip;
mod segment;
mod stats;
mod transmit;
mod window;

use std::time::Duration;

use crate::item::Item;
use crate::limits::{Limit, Limits};
use crate::time::Instant;
pub use ack::ack_delay;
use ack::{ACK_DELAY, PendingAck, latency_target};
use announcement::Announced;
pub(crate) use announcement::MAX_ANNOUNCED;
use anti_entropy::{Addressee, SyncRequest};
use comparison::Comparison;
pub(crate) use comparison::DigestForm;
use deferral::Deferral;
pub(crate) use epoch::MAX_EPOCH;
pub use epoch::epoch_above;
use incoming::Incoming;
pub(crate) use incoming::Range;
use outgoing::Outgoing;
pub(crate) use outgoing::size;
use prober::Prober;
pub(crate) use reach::ROOT_GROUP;
pub use reach::Reach;
pub use receive::LinkError;
pub(crate) use receive::SegmentEffects;
pub use retransmission::RetransmitCause;
pub use round_trip::RoundTrip;
pub use segment::{NextFlush, Segment};
pub use stats::{LinkState, LinkStats};
use window::Window;

/// The maximum number of items in one segment: the default of [`Limit::SegmentItems`].
pub(crate) const MAX_ITEMS: usize = Limit::SegmentItems.default_value();

/// The maximum number of items in flight, which bounds memory use and bursts. It is the default of
/// [`Limit::WindowItems`].
///
/// The receiver rejects offsets beyond the window, since they cannot have been sent.
pub(crate) const WINDOW: u64 = Limit::WindowItems.default_value() as u64;

/// The longest interval between probes of a suspect, and between reports of the same gap.
///
/// A higher cap makes partitions cheaper. A lower one detects recovery sooner on links without
/// round-robin probes.
pub const BACKOFF_CAP: Duration = Duration::from_secs(3);

/// After this many timeouts, a neighbour is always [unreachable](Link::is_unreachable).
const UNREACHABLE_TIMEOUTS: u32 = 2;

/// One end of a link.
///
/// After each call that changes the link, call [`poll_transmit`](Link::poll_transmit) until it
/// returns `None`. Call [`handle_timeout`](Link::handle_timeout) at the time that
/// [`poll_timeout`](Link::poll_timeout) returns.
///
/// ```text
/// no contact
///     | first segment
///     v
/// established <-------- all items below `end` have arrived ----.
///     | restart of the neighbour                               |
///     v                                                        |
/// digest requested ------- digest with `end` -------------> syncing
///     | digest without `end`                                   ^
///     v                                                        |
/// stream end requested --- digest with `end` ------------------'
/// ```
///
/// | state | fields | segments that the link sends |
/// |---|---|---|
/// | no contact | `peer_epoch` is 0 | deltas, for any incarnation of the neighbour |
/// | digest requested | `sync_request` is `Digest` | its digest, and no items unless it compares hashes |
/// | stream end requested | `sync_request` is `StreamEnd` | its digest, and items as usual |
/// | syncing | some items below `sync_end` are missing | items as usual |
/// | established | none of these | items when their batch is flushed, and acks |
///
/// [`request_digest`](Link::request_digest) and [`request_stream_end`](Link::request_stream_end)
/// can be called in any state.
///
/// While a link awaits any reply, its timer runs (`retry_at`). If the timer expires, the link also
/// becomes suspect (`timeouts` is above 0), and sends only acks, probes and requested digests until
/// a reply arrives.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Link<I> {
    epoch: u64,
    /// 0 until the first segment arrives.
    peer_epoch: u64,
    /// How long either end may delay an ack in the hope of piggybacking it.
    ack_delay: Duration,
    limits: Limits,

    // Anti-entropy.
    /// What this node is asking the neighbour for; `None` if no request is open.
    sync_request: Option<SyncRequest>,
    /// Whether to send this node's digest, as a request, a reply or both.
    is_digest_due: bool,
    /// The stream end reported by the neighbour. It covers everything this node was missing.
    sync_end: Option<u64>,
    /// Whether the neighbour has requested a digest that has not been sent yet.
    owes_digest: bool,
    /// Bytes that the digest exchange may add to those in flight. They extend the grace period.
    sync_bytes: usize,
    comparison: Comparison,

    // The outgoing stream.
    outgoing: Outgoing<I>,
    deferral: Deferral<I>,
    window: Window,
    /// Whether the last segment announced a large one.
    has_announced: bool,
    /// The retransmission timer. It runs while this node awaits a reply.
    retry_at: Option<Instant>,
    /// The number of timeouts since the last reply. Nonzero means that the link is suspect.
    timeouts: u32,
    /// The end of the grace period, during which large messages may be delaying the reply. `None`
    /// until the timer expires, and again after a reply.
    grace_until: Option<Instant>,
    /// Whether a probe has gone unanswered in a grace period, and no reply has arrived since.
    is_stalled: bool,
    /// Large messages on other links may delay the reply until this time.
    congested_until: Instant,
    prober: Prober,
    /// The reason for the last retransmission.
    retransmit_cause: RetransmitCause,
    /// How many more deltas will carry a copy of the in-flight items after a recent loss.
    redundant_deltas: u32,
    round_trip: RoundTrip,
    /// When the last round-trip sample was taken, or skipped because this process had been paused.
    measured_at: Option<Instant>,
    /// When the last timeout was counted. Echoes of earlier timestamps include the outage.
    timed_out_at: Option<Instant>,

    // The incoming stream.
    incoming: Incoming,
    /// The last large segment that the neighbour has announced.
    announced: Option<Announced>,
    ack: PendingAck,
    /// Whether the next standalone ack requests a reply. A node that only receives items has no
    /// other way to measure the round trip, and could not tell a dead neighbour from a slow one.
    is_echo_wanted: bool,

    stats: LinkStats,
}

impl<I: Item> Link<I> {
    /// Creates a link. Epochs start at 1. Both ends delay acks by at most `ack_delay`.
    pub(crate) fn new(epoch: u64, ack_delay: Duration) -> Link<I> {
        Link {
            epoch,
            peer_epoch: 0,
            ack_delay,
            limits: Limits::default(),
            sync_request: None,
            is_digest_due: false,
            sync_end: None,
            owes_digest: false,
            sync_bytes: 0,
            comparison: Comparison::default(),
            outgoing: Outgoing::default(),
            deferral: Deferral::until(None),
            window: Window::default(),
            has_announced: false,
            retry_at: None,
            timeouts: 0,
            grace_until: None,
            is_stalled: false,
            congested_until: Instant::ZERO,
            prober: Prober::default(),
            retransmit_cause: RetransmitCause::default(),
            redundant_deltas: 0,
            round_trip: RoundTrip::default(),
            measured_at: None,
            timed_out_at: None,
            incoming: Incoming::default(),
            announced: None,
            ack: PendingAck::default(),
            is_echo_wanted: false,
            stats: LinkStats::default(),
        }
    }

    pub(crate) fn with_limits(self, limits: Limits) -> Link<I> {
        Link { limits, ..self }
    }

    /// Switches to a new epoch and resets both streams. Keeps the round-trip estimate and the
    /// counters.
    pub(crate) fn restart(&mut self, epoch: u64) {
        *self = Link {
            round_trip: self.round_trip.clone(),
            stats: self.stats,
            limits: self.limits.clone(),
            ..Link::new(epoch, self.ack_delay)
        };
    }

    /// Whether the retransmission timer has expired, and no reply has arrived since.
    pub fn is_suspect(&self) -> bool {
        self.timeouts > 0
    }

    /// Whether the neighbour is either down or behind a large message. Only time can tell which, so
    /// the node should keep this link and look for another route as well.
    pub(crate) fn is_stalled(&self) -> bool {
        self.is_stalled
    }

    /// Whether there is solid evidence that the neighbour is unreachable.
    ///
    /// Before the first round-trip sample the timeout is a guess, and an ack may just be slow. Two
    /// timeouts are therefore required, unless this node requested an immediate reply. A
    /// [watch](Link::watch) ping also requires two.
    pub(crate) fn is_unreachable(&self) -> bool {
        self.has_timed_out(self.round_trip.is_measured() || self.has_open_request())
    }

    /// Like [`is_unreachable`](Link::is_unreachable), but the caller decides whether the timeout
    /// `is_reliable`: more than a guess, so that one expiry is evidence enough.
    pub(crate) fn has_timed_out(&self, is_reliable: bool) -> bool {
        let required = if is_reliable && !self.prober.is_watch_ping() {
            1
        } else {
            UNREACHABLE_TIMEOUTS
        };
        self.timeouts >= required
    }

    /// The number of unacknowledged items, sent or not.
    pub(crate) fn unacked(&self) -> usize {
        self.outgoing.queue.len() + self.outgoing.backlog.len() + self.deferral.items.len()
    }

    /// Whether the link has nothing to send and no timer running.
    pub(crate) fn is_quiet(&self) -> bool {
        self.unacked() == 0 && self.poll_timeout().is_none() && !self.is_digest_due
    }

    /// The cumulative ack: every item below this offset of the incoming stream has arrived.
    pub(crate) fn received(&self) -> u64 {
        self.incoming.received()
    }

    /// The first offset of the outgoing stream that has never been sent.
    pub(crate) fn nxt(&self) -> u64 {
        self.outgoing.nxt()
    }

    /// Whether items have arrived since the last ack.
    pub(crate) fn has_new_items(&self) -> bool {
        self.ack.new_items > 0
    }

    /// Whether a segment has arrived from the neighbour since this node's last restart.
    pub(crate) fn has_contact(&self) -> bool {
        self.peer_epoch != 0
    }

    /// This node's epoch and the neighbour's, which is 0 until its first segment.
    pub(crate) fn epochs(&self) -> (u64, u64) {
        (self.epoch, self.peer_epoch)
    }

    /// The reason for the last retransmission.
    pub(crate) fn retransmit_cause(&self) -> RetransmitCause {
        self.retransmit_cause
    }

    /// The reason for the next probe.
    pub fn probe_cause(&self) -> RetransmitCause {
        self.prober.cause
    }

    /// The round-trip estimate.
    pub fn round_trip(&self) -> &RoundTrip {
        &self.round_trip
    }

    /// Makes the timeouts allow for a round-trip `variation` that the node has seen elsewhere.
    pub(crate) fn expect_variation(&mut self, variation: Duration) {
        self.round_trip.expect_variation(variation);
    }

    /// The link's segment counters.
    pub(crate) fn stats(&self) -> &LinkStats {
        &self.stats
    }

    /// Handles all timers that have expired at `now`.
    pub fn handle_timeout(&mut self, now: Instant) {
        self.handle_ack_timeout(now);
        self.handle_deferral_timeout(now);

        // A watch ping (`prober.rs`) is urgent only if the neighbour already owes a reply.
        let is_routine = !self.is_awaiting_reply();
        self.prober
            .handle_timeout(now, self.is_suspect(), is_routine);

        if self.retry_at.is_some_and(|at| at <= now) {
            self.retry_at = None;
            self.handle_silence(now);
        }
    }

    /// When to call [`handle_timeout`](Link::handle_timeout), or `None` if no timer is running.
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Instant> {
        let report_at = self.incoming.next_report();
        let watch_at = self.prober.poll_timeout();
        let timers = [
            self.ack.deadline,
            self.retry_at,
            self.deferral.until,
            watch_at,
            report_at,
        ];
        timers.into_iter().flatten().min()
    }
}

#[cfg(test)]
mod tests;
