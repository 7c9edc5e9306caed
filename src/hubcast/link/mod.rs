//! The protocol between two neighbours: a reliable stream of items in each direction.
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
//! 3.3.1:
//!
//! ```text
//!         una            nxt        released       end
//!   .......|==============|------------|.............|
//!   acked  |  in flight   | sent next  | waits for   |
//!          |              |            | its batch   |
//!          '--------------- the queue ---------------'
//! ```
//!
//! A [`Segment`] carries consecutive items from the queue. New items, retransmissions and probes
//! differ only in their starting offset. Items sent together form a *flight*, and the sender
//! records where each flight ends and when it was last sent.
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
//! Acks are *cumulative*: every item below the offset `ack` has arrived. One is *piggybacked* on
//! every segment. A standalone ack goes out only if no other segment is sent within the *ack delay*
//! (a *delayed ack*, RFC 1122, 4.2.3.2). If the link's round trip has not been measured yet, that
//! ack requests a reply. To keep delayed acks from stalling the sender, a full segment is
//! acknowledged immediately, and the sender requests an ack once half of its congestion window is
//! used.
//!
//! Items may arrive out of order. The receiver counts them immediately and reports the *gaps*
//! before them in the `missing` field, so the sender retransmits only what was lost.
//!
//! # Loss and retransmission
//!
//! Loss is detected by whichever of three signals comes first:
//!
//! - **A reported gap.** The receiver reports a gap once it is too old to be explained by
//!   reordering on this link (RFC 9002, 6.1.2). If the gap persists, the report is repeated after
//!   one round trip, then two, and so on up to [`BACKOFF_CAP`].
//! - **An overdue ack.** A segment arrives more than a round trip after some items were sent, yet
//!   does not acknowledge them (RFC 9002, 6.1.2). Before the first round-trip sample, the threshold
//!   is 250 ms.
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
//! - A very large segment is announced by an ack, so the receiver extends its grace period too.
//!
//! Detection takes time, and retransmissions can be lost too. So after a loss, the next deltas also
//! repeat the items in flight, provided that costs no extra message. This fills a gap before it is
//! reported (*redundancy*, as in RFC 2198 for audio). On a jittery link, every segment does so,
//! because it may overtake the earlier ones.
//!
//! # Incarnations
//!
//! An incarnation is one run of a process. Its number, the *epoch*, is higher than that of any
//! earlier run. Every segment carries the sender's epoch and, in `peer`, the receiver's epoch if
//! known (compare SCTP's verification tag).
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
//! New items overtake missing ones that are still waiting for room in the window. This moves `end`,
//! so subsequent segments carry the new value.
//!
//! The [lesson](crate::lesson) shows all of this in action, starting with [late, lost or
//! dead](crate::lesson::late_lost_or_dead).
//!
//! [What each mechanism is worth](crate::lesson::mechanisms) measures the effect of disabling each.

mod anti_entropy;
mod incoming;
mod outgoing;
mod prober;
mod retransmission;
mod round_trip;
mod segment;
mod stats;
mod window;

use std::time::Duration;

#[allow(deprecated)]
pub use crate::hubcast::deprecated::{INITIAL, Marks, News, raised};
use crate::item::Item;
use crate::limits::{Limit, Limits};
use crate::time::Instant;
use anti_entropy::{Addressee, SyncRequest};
use incoming::Incoming;
pub use incoming::Range;
use outgoing::Outgoing;
pub(crate) use outgoing::size;
use prober::Prober;
pub use retransmission::ResendCause;
pub use round_trip::{INITIAL_ROUND_TRIP, RoundTrip};
pub use segment::Segment;
pub use stats::{LinkState, LinkStats};
use window::Window;

/// The maximum number of items in one segment: the default of [`Limit::SegmentItems`].
pub const MAX_ITEMS: usize = Limit::SegmentItems.default_value();

/// The maximum number of items in flight: the default of [`Limit::WindowItems`].
///
/// The receiver rejects offsets beyond the window, since they cannot have been sent.
pub const WINDOW: u64 = Limit::WindowItems.default_value() as u64;

/// The [ack delay](ack_delay) exceeds the latency target by at least this much.
///
/// With 25 nodes and 100 operations a second, a leaf sends two values a second, so most acks are
/// piggybacked within a second. Loss reports are not delayed.
const ACK_DELAY: Duration = Duration::from_secs(1);

/// The ack delay for the latency target `within`. It spans at least two flushes.
pub fn ack_delay(within: Duration) -> Duration {
    within + within.max(ACK_DELAY)
}

/// The inverse of [`ack_delay`].
fn latency_target(ack_delay: Duration) -> Duration {
    (ack_delay / 2).min(ack_delay.saturating_sub(ACK_DELAY))
}

/// The longest interval between probes of a suspect, and between reports of the same gap.
///
/// A higher cap makes partitions cheaper. A lower one detects recovery sooner on links without
/// round-robin probes.
pub const BACKOFF_CAP: Duration = Duration::from_secs(3);

/// After this many timeouts, a neighbour is always [unreachable](Link::is_unreachable).
const UNREACHABLE_TIMEOUTS: u32 = 2;

/// The longest transfer time a neighbour can announce: enough for 8 MB at 64 kB a second.
const MAX_ANNOUNCED: Duration = Duration::from_secs(128);

/// How many deltas duplicate the in-flight items after a loss. At 1% loss, a link sends redundant
/// data half the time; after an isolated loss it soon stops.
const REDUNDANT_DELTAS: u32 = 64;

/// The highest valid epoch; anything higher is rejected. Read as a timestamp in microseconds, it
/// falls in the year 148 000. Like all numbers on the wire, it fits in an `i64`.
pub const MAX_EPOCH: u64 = 1 << 62;

/// The number of possible step sizes when raising an epoch.
///
/// Two incarnations of a node may learn of the same higher epoch from different neighbours, yet
/// their new epochs must differ. So the step depends on the microsecond at which each started.
const EPOCH_STEPS: u64 = 1_000_000;

/// The epoch to adopt after a neighbour reports `seen` as this node's epoch, or `None` to keep
/// `epoch`.
pub fn epoch_above(epoch: u64, seen: u64) -> Option<u64> {
    let above = seen.saturating_add(1 + epoch % EPOCH_STEPS);
    (epoch < seen && above <= MAX_EPOCH).then_some(above)
}

/// Why a link rejected a segment. The link is unchanged, except that a stale segment triggers an
/// ack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkError {
    /// A *stale* segment: its epoch is lower than the neighbour's current one.
    FromThePast {
        /// The epoch in the segment.
        epoch: u64,
        /// The neighbour's current epoch.
        peer: u64,
    },
    /// An invalid segment, with an error message.
    Wrong(String),
}

/// What the [gossip](crate::gossip) layer, which owns the link, needs to know about a segment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SegmentEffects {
    /// This node had an earlier incarnation. The neighbour remembers its epoch, or holds items that
    /// this node lacks.
    pub former_life: bool,
    /// The link was suspect and is now healthy.
    pub healthy: bool,
    /// The neighbour has restarted.
    pub restarted: bool,
    /// The round-trip sample, if the segment yielded one.
    pub trip: Option<Duration>,
}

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
/// | digest requested | `sync_request` is `Digest` | its digest, and no items |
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
    sync_request: Option<SyncRequest>,
    /// Whether to send this node's digest, as a request, a reply or both.
    is_digest_due: bool,
    /// The stream end reported by the neighbour. It covers everything this node was missing.
    sync_end: Option<u64>,
    /// Whether the neighbour has requested a digest that has not been sent yet.
    owes_digest: bool,
    /// Bytes that this exchange may add on top of the items in flight.
    sync_bytes: usize,

    // The outgoing stream.
    outgoing: Outgoing<I>,
    window: Window,
    /// Whether the last segment announced a large one.
    has_announced: bool,
    /// The retransmission timer. It runs while this node awaits a reply.
    retry_at: Option<Instant>,
    /// The number of timeouts since the last reply. Nonzero means that the link is suspect.
    timeouts: u32,
    /// The end of the grace period, during which large messages may be delaying the reply.
    grace_until: Option<Instant>,
    /// Large messages on other links may delay the reply until this time.
    congested_until: Instant,
    prober: Prober,
    /// The reason for the last retransmission.
    resend_cause: ResendCause,
    /// How many more deltas will carry a copy of the in-flight items after a recent loss.
    redundant_deltas: u32,
    round_trip: RoundTrip,
    /// When the last round-trip sample was taken.
    measured_at: Option<Instant>,
    /// When the last timeout was counted. Echoes of earlier timestamps include the outage.
    timed_out_at: Option<Instant>,

    // The incoming stream.
    incoming: Incoming,
    /// When the large segment that the neighbour announced should have arrived.
    announced_until: Option<Instant>,
    ack: PendingAck,
    /// Whether the next standalone ack requests a reply. A node that only receives items has no
    /// other way to measure the round trip, and could not tell a dead neighbour from a slow one.
    is_echo_wanted: bool,

    stats: LinkStats,
}

/// The ack that a link owes its neighbour. Any outgoing segment carries it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct PendingAck {
    /// Items received since the last ack.
    new_items: u64,
    /// When the ack delay ends.
    deadline: Option<Instant>,
    /// Whether to send the ack now.
    is_due: bool,
    /// When the last segment with items or a timestamp arrived.
    arrived_at: Option<Instant>,
    /// That segment's timestamp, until it is echoed.
    echo: Option<u64>,
}

impl<I: Item> Link<I> {
    /// Creates a link. Epochs start at 1. Both ends delay acks by at most `ack_delay`.
    pub fn new(epoch: u64, ack_delay: Duration) -> Link<I> {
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
            outgoing: Outgoing::default(),
            window: Window::default(),
            has_announced: false,
            retry_at: None,
            timeouts: 0,
            grace_until: None,
            congested_until: Instant::ZERO,
            prober: Prober::default(),
            resend_cause: ResendCause::default(),
            redundant_deltas: 0,
            round_trip: RoundTrip::default(),
            measured_at: None,
            timed_out_at: None,
            incoming: Incoming::default(),
            announced_until: None,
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
    pub fn restart(&mut self, epoch: u64) {
        *self = Link {
            round_trip: self.round_trip.clone(),
            stats: self.stats,
            limits: self.limits.clone(),
            ..Link::new(epoch, self.ack_delay)
        };
    }

    /// Appends an item to the queue, where it waits for [`release`](Link::release).
    ///
    /// While awaiting the neighbour's digest, drops the item and returns false. The digest will
    /// show whether the neighbour needs it.
    pub fn push(&mut self, item: I) -> bool {
        if self.is_queue_full() {
            self.replace_queue_with_digest();
        }
        let is_accepted = !self.needs_digest();
        if is_accepted {
            self.outgoing.push(item);
        }
        is_accepted
    }

    /// Whether the queue has reached a limit. For a suspect neighbour, the limit is what one probe
    /// can carry.
    ///
    /// A ping has a much shorter timeout than items do, so on a slow network it often expires even
    /// though the neighbour is fine. Dropping the queue would then stall the stream for several
    /// round trips, so the link keeps a whole window.
    fn is_queue_full(&self) -> bool {
        let (queued, limits) = (self.outgoing.counted(), &self.limits);
        let beyond = |window, amount: usize| amount.saturating_sub(limits.get(window));
        let has_too_many_items = if !self.is_suspect() {
            limits.is_reached(Limit::QueueItems, beyond(Limit::WindowItems, queued.items))
        } else if self.prober.is_pinging() {
            limits.is_reached(Limit::WindowItems, queued.items)
        } else {
            limits.is_reached(Limit::SuspectQueueItems, queued.items)
        };
        has_too_many_items
            || limits.is_reached(Limit::QueueBytes, beyond(Limit::WindowBytes, queued.bytes))
    }

    /// Drops the queue. The neighbour's digest will show which items it is missing.
    #[cold]
    fn replace_queue_with_digest(&mut self) {
        if self.is_suspect() {
            self.probe_before_sync();
        } else {
            let in_transit = self.outgoing.flight_bytes();
            self.request_digest();
            self.sync_bytes = in_transit;
        }
    }

    /// Flushes the batch: all queued items may now be sent.
    pub fn release(&mut self) {
        self.outgoing.release();
    }

    /// Whether the retransmission timer has expired, and no reply has arrived since.
    pub fn is_suspect(&self) -> bool {
        self.timeouts > 0
    }

    /// Whether there is solid evidence that the neighbour is unreachable.
    ///
    /// Before the first round-trip sample the timeout is a guess, and an ack may just be slow. Two
    /// timeouts are therefore required, unless this node requested an immediate reply. A
    /// [watch](Link::watch) ping also requires two.
    pub fn is_unreachable(&self) -> bool {
        self.has_timed_out(self.round_trip.is_measured() || self.has_open_request())
    }

    /// Like [`is_unreachable`](Link::is_unreachable), if the caller knows whether the timeout
    /// `is_reliable`.
    pub(crate) fn has_timed_out(&self, is_reliable: bool) -> bool {
        let required = if is_reliable && !self.prober.is_watch_ping() {
            1
        } else {
            UNREACHABLE_TIMEOUTS
        };
        self.timeouts >= required
    }

    /// The number of unacknowledged items, sent or not.
    pub fn unacked(&self) -> usize {
        self.outgoing.queue.len() + self.outgoing.backlog.len()
    }

    /// Whether the link has nothing to send and no timer running.
    pub fn is_quiet(&self) -> bool {
        self.unacked() == 0 && self.poll_timeout().is_none() && !self.is_digest_due
    }

    /// The cumulative ack: every item below this offset of the incoming stream has arrived.
    pub fn received(&self) -> u64 {
        self.incoming.received()
    }

    /// The first offset of the outgoing stream that has never been sent.
    pub(crate) fn nxt(&self) -> u64 {
        self.outgoing.nxt()
    }

    /// Whether items have arrived since the last ack.
    pub fn has_new_items(&self) -> bool {
        self.ack.new_items > 0
    }

    /// Whether a segment has arrived from the neighbour since this node's last restart.
    pub fn has_contact(&self) -> bool {
        self.peer_epoch != 0
    }

    /// This node's epoch and the neighbour's, which is 0 until its first segment.
    pub fn epochs(&self) -> (u64, u64) {
        (self.epoch, self.peer_epoch)
    }

    /// The reason for the last retransmission.
    pub fn resend_cause(&self) -> ResendCause {
        self.resend_cause
    }

    /// The reason for the next probe.
    pub fn probe_cause(&self) -> ResendCause {
        self.prober.cause
    }

    /// The round-trip estimate.
    pub fn round_trip(&self) -> &RoundTrip {
        &self.round_trip
    }

    /// The link's segment counters.
    pub fn stats(&self) -> &LinkStats {
        &self.stats
    }

    /// Handles a segment from the neighbour. The caller must merge its items if and only if this
    /// returns `Ok`.
    ///
    /// # Errors
    ///
    /// [`LinkError`] if the segment is stale or invalid.
    pub fn handle_segment(
        &mut self,
        now: Instant,
        segment: &Segment<I>,
    ) -> Result<SegmentEffects, LinkError> {
        let addressee = self.addressee(segment);
        let is_current = addressee == Addressee::Current;
        self.validate(segment, addressee)?;
        let mut effects = self.update_peer_epoch(segment.epoch, addressee);
        self.stats.received += 1;

        if self.retry_at.is_some_and(|at| at < now) {
            // An overdue timer means this process was paused. An echo that arrived meanwhile would
            // measure the pause, so take no sample this turn.
            self.measured_at = Some(now);
        }
        let mut has_new_ack = false;
        if is_current && !effects.restarted {
            effects.trip = self.sample_round_trip(now, segment);
            has_new_ack = self.handle_ack(segment, effects.trip);
        }
        if addressee != Addressee::Other {
            // A neighbour that does not know this node's epoch has received nothing, so even the
            // first flight may be lost.
            self.detect_losses(now, segment);
        }
        if self.is_syncing() && !segment.digest {
            // New items may have overtaken the missing ones.
            self.sync_end = self.sync_end.max(segment.end);
        }
        let has_new_items = self.handle_items(now, segment) > 0;

        let is_sync_reply = segment.digest && self.handle_digest(segment, addressee, &mut effects);
        let echo = segment.echo.map(Instant::from_micros);
        let is_probe_acked = is_current && self.prober.is_acked_by(echo);
        let has_progress = is_sync_reply || has_new_ack || has_new_items;
        if is_probe_acked && self.is_syncing() && !has_progress && !self.prober.is_pinging() {
            // The announced items are not coming. The stream end may have come from a late digest.
            self.ask_again_for_stream_end();
        }
        let is_sync_resumed = is_probe_acked && !is_sync_reply && self.resume_sync();

        let is_reply = if is_sync_reply || self.sync_request.is_some() {
            // Only a digest completes a sync request. An acknowledged probe triggers a retry.
            is_sync_reply || is_sync_resumed
        } else if self.prober.is_pinging() {
            // Incoming items prove nothing: the neighbour may be able to send but not receive.
            has_new_ack || is_probe_acked
        } else if self.outgoing.flights.is_empty() {
            // No ack can arrive, so new items count as a reply. If nothing is outstanding, the
            // timer must stop.
            has_new_ack || is_current && has_new_items || !self.is_awaiting_reply()
        } else {
            has_new_ack || is_probe_acked
        };
        if is_reply {
            effects.healthy = self.handle_reply(now);
        } else {
            // The segment proves only that the neighbour can send, not that it can receive.
            self.probe_if_suspect(now, ResendCause::PeerActive);
        }
        Ok(effects)
    }

    /// Rejects stale segments, and any that a correct neighbour could not have sent.
    fn validate(&mut self, segment: &Segment<I>, addressee: Addressee) -> Result<(), LinkError> {
        let (epoch, peer) = (segment.epoch, self.peer_epoch);
        if epoch < peer {
            // The sender may be a new incarnation whose clock was set back. Only an ack can tell it
            // about the higher epoch.
            self.ack.is_due = true;
            return Err(LinkError::FromThePast { epoch, peer });
        }
        let (ack, nxt) = (segment.ack, self.outgoing.nxt());
        if addressee == Addressee::Current && ack > nxt {
            let text = format!("ack {ack}, but only items below offset {nxt} have been sent");
            return Err(LinkError::Wrong(text));
        }
        let (una, offset, end) = (segment.una, segment.offset, segment.items_end());
        if offset < una || end > una.saturating_add(WINDOW) {
            let text = format!(
                "items from offset {offset} up to {end}, outside the window of {WINDOW} items \
                 starting at {una}"
            );
            return Err(LinkError::Wrong(text));
        }
        Ok(())
    }

    /// Records a segment's items as received and schedules the ack. Returns how many are new.
    fn handle_items(&mut self, now: Instant, segment: &Segment<I>) -> u64 {
        let report_at = now + self.round_trip.reordering_window();
        // Once a gap closes, the items after it can be acknowledged.
        let has_closed_gap = self.incoming.skip_to(segment.una);
        let new_items = if segment.items.is_empty() {
            // An empty segment's offset shows how much has been sent.
            self.incoming.extend_to(segment.offset, report_at);
            0
        } else {
            let (start, end) = (segment.offset, segment.items_end());
            self.incoming.insert(start, end, report_at)
        };
        if segment.ts.is_some() || !segment.items.is_empty() {
            self.ack.arrived_at = Some(now);
            self.ack.echo = segment.ts;
        }
        self.stats.duplicates += u64::from(new_items == 0 && !segment.items.is_empty());

        if !segment.items.is_empty() {
            self.announced_until = None;
        } else if let Some((millis, _)) = segment.next {
            self.announced_until = Some(now + Duration::from_millis(millis).min(MAX_ANNOUNCED));
        }

        self.ack.new_items += new_items;
        if new_items > 0 {
            self.ack.deadline.get_or_insert(now + self.ack_delay);
        }
        // A sender that has filled a segment may be waiting for room in its window.
        let full = [Limit::SegmentItems, Limit::WindowItems].map(|limit| self.limits.get(limit));
        let is_segment_full = self.ack.new_items >= full[0].min(full[1]) as u64;
        // The reply to a digest is a digest, not an ack. Until it is sent, an ack for an empty
        // probe would tell the neighbour that its digest was dropped.
        let is_digest_exchange = segment.digest || self.owes_digest && segment.items.is_empty();
        let is_probe = segment.probe && !is_digest_exchange;
        self.ack.is_due |= is_segment_full || is_probe || has_closed_gap;
        new_items
    }

    /// Handles all timers that have expired at `now`.
    pub fn handle_timeout(&mut self, now: Instant) {
        let is_ack_delayed = self.ack.deadline.take_if(|at| *at <= now).is_some();
        self.ack.is_due |= is_ack_delayed || self.is_report_due(now);
        self.is_echo_wanted |= is_ack_delayed && !self.round_trip.is_measured();
        let is_routine = !self.is_awaiting_reply();
        self.prober
            .handle_timeout(now, self.is_suspect(), is_routine);
        if self.retry_at.take_if(|at| *at <= now).is_some() {
            self.handle_silence(now);
        }
    }

    fn is_report_due(&self, now: Instant) -> bool {
        self.incoming.next_report().is_some_and(|at| at <= now)
    }

    /// When to call [`handle_timeout`](Link::handle_timeout), or `None` if no timer is running.
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Instant> {
        let report_at = self.incoming.next_report();
        let watch_at = self.prober.poll_timeout();
        let timers = [self.ack.deadline, self.retry_at, watch_at, report_at];
        timers.into_iter().flatten().min()
    }

    /// Returns the next segment to send at `now`, if there is one. It contains a digest only if
    /// `may_send_digest`; otherwise the digest remains due.
    pub fn poll_transmit(&mut self, now: Instant, may_send_digest: bool) -> Option<Segment<I>> {
        let Some(segment) = self.next_segment(now, may_send_digest) else {
            self.assert_invariants();
            return None;
        };
        self.stats.count_sent(&segment);
        Some(segment)
    }

    /// Checks the end-of-turn invariants in debug builds.
    fn assert_invariants(&self) {
        self.outgoing.assert_invariants();
        debug_assert!(!self.needs_digest() || self.unacked() == 0);
        debug_assert!(!self.owes_digest || self.is_digest_due);
        // A deferred digest starts the timer only once it is sent.
        debug_assert!(self.retry_at.is_some() || !self.is_awaiting_reply() || self.is_digest_due);
    }

    /// Creates the next segment. In order of priority: a digest, a probe, a delta or an ack.
    fn next_segment(&mut self, now: Instant, may_send_digest: bool) -> Option<Segment<I>> {
        if self.is_digest_due && may_send_digest {
            // A sync request asks for an immediate reply as well, so it replaces a probe.
            self.prober.is_due &= self.sync_request.is_none();
            if !self.is_suspect() && self.grace_until.is_none() {
                // The neighbour has just asked for this digest, so it needs no ping.
                self.prober.cancel_ping();
            }
            return Some(self.digest_segment(now));
        }
        // A request that is being held back gets no reply, so a probe would be a false alarm.
        let is_request_held = self.is_digest_due
            && self.sync_request.is_some()
            && self.timeouts < UNREACHABLE_TIMEOUTS;
        let needs_probe = std::mem::take(&mut self.prober.is_due) && !is_request_held;
        if needs_probe && (self.is_awaiting_reply() || self.unacked() > 0) {
            return Some(self.probe_segment(now));
        }
        let delta = self.next_delta(now);
        if delta.is_none() && self.ack.is_due {
            let wants_echo = std::mem::take(&mut self.is_echo_wanted);
            // No timer is set, so a slow reply causes no false alarm.
            return Some(Segment {
                ts: wants_echo.then(|| now.as_micros()),
                probe: wants_echo,
                ..self.segment(now, self.outgoing.nxt(), 0)
            });
        }
        delta
    }

    /// Creates a delta: lost items first, then any new ones that are ready. Suspects get no deltas.
    fn next_delta(&mut self, now: Instant) -> Option<Segment<I>> {
        if self.is_suspect() {
            return None;
        }
        if self
            .measured_at
            .is_some_and(|at| now - at > 2 * (self.round_trip.longest() + self.ack_delay))
        {
            // The network may have changed since the last sample (RFC 5681, 4.1).
            self.window.restart();
        }
        if let Some((start, end)) = self.outgoing.first_lost_range() {
            if let Some(notice) = self.announce(now, start, end) {
                return Some(notice);
            }
            self.stats.retransmitted += 1;
            if !self
                .outgoing
                .flights
                .iter()
                .any(|flight| flight.is_lost && flight.is_resent)
            {
                // Only the first retransmission restarts the timer, or it might never expire.
                self.retry_at = None;
            }
            return Some(self.send(now, start, end));
        }
        let (una, nxt) = (self.outgoing.una, self.outgoing.nxt());
        let count = self
            .outgoing
            .count_sendable(self.window_bytes(), &self.limits);
        // During the grace period the link is congested or down, so sending more would not help.
        if self.grace_until.is_some() {
            return None;
        }
        if count == 0 {
            // An ack is a message anyway, so it may as well carry the items in flight.
            let is_free = self.ack.is_due && !self.is_echo_wanted && una < nxt;
            let repeats = is_free && self.round_trip.has_jitter() && self.use_redundancy(0);
            return repeats.then(|| self.send(now, una, nxt));
        }
        if let Some(notice) = self.announce(now, nxt, nxt + count) {
            return Some(notice);
        }
        let start = if self.use_redundancy(count) { una } else { nxt };
        Some(self.send(now, start, nxt + count))
    }

    /// Creates an ack that announces the items in `start..end`, if sending them may take longer
    /// than the ack delay. Otherwise the neighbour would mistake the silence for a failure.
    fn announce(&mut self, now: Instant, start: u64, end: u64) -> Option<Segment<I>> {
        let (outgoing, room) = (&self.outgoing, self.max_segment_bytes());
        let count = outgoing.count_fitting(start, end - start, room, &self.limits);
        let time = self
            .window
            .transfer_time(outgoing.bytes(start, start + count));
        self.has_announced = !self.has_announced && time > ACK_DELAY;
        self.has_announced.then(|| Segment {
            next: Some((time.as_millis() as u64, 0)),
            // The reply measures the round trip without the transfer.
            probe: true,
            ts: Some(now.as_micros()),
            ..self.segment(now, self.outgoing.nxt(), 0)
        })
    }

    /// Sends as many items from `start..end` as fit in one segment. Some may already be in flight.
    fn send(&mut self, now: Instant, start: u64, end: u64) -> Segment<I> {
        let (outgoing, room) = (&self.outgoing, self.max_segment_bytes());
        let end = start + outgoing.count_fitting(start, end - start, room, &self.limits);
        self.outgoing.mark_sent(now, start, end);
        self.retry_at.get_or_insert(now + self.timeout());
        Segment {
            // Request an ack early enough to free up room before the window fills.
            probe: self.outgoing.flight_bytes() >= room,
            ..self.segment(now, start, end - start)
        }
    }

    fn window_bytes(&self) -> usize {
        self.window.bytes(&self.limits)
    }

    /// The segment size in bytes: half the window, so one half can be in flight while the other is
    /// acked.
    fn max_segment_bytes(&self) -> usize {
        self.window_bytes().div_ceil(2)
    }

    /// Creates a segment with `count` items starting at `start`, the ack, and any gap reports that
    /// are due.
    fn segment(&mut self, now: Instant, start: u64, count: u64) -> Segment<I> {
        let missing = self
            .incoming
            .report_gaps(now, self.round_trip.longest(), &self.limits);
        self.ack.deadline = None;
        self.ack.new_items = 0;
        // If there are more gaps than one segment can report, the next segment follows immediately.
        self.ack.is_due = self.is_report_due(now);
        let held = self.ack.arrived_at.map_or(Duration::ZERO, |at| now - at);
        Segment {
            epoch: self.epoch,
            peer: self.peer_epoch,
            una: self.outgoing.una,
            offset: start,
            ts: (count > 0).then(|| now.as_micros()),
            items: self.outgoing.items(start, count),
            ack: self.received(),
            echo: self.ack.echo.take(),
            held: held.as_millis() as u64,
            waited: 0,
            next: None,
            digest: false,
            end: self.outgoing.moved_end(),
            missing,
            need: 0,
            watch: false,
            probe: false,
        }
    }
}

#[cfg(test)]
mod tests;
