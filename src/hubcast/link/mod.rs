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
//! has been seen to deliver promptly (the *congestion window*). The queue is limited in items and
//! in bytes, too. If a neighbour is down or too slow for the load, the link drops the queue, and a
//! digest shows later what is missing (see [Anti-entropy](#anti-entropy)).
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
//! ack requests a reply. So that the sender never waits for a delayed ack, a full segment is
//! acknowledged at once, and the sender requests an ack once half of its congestion window is used.
//!
//! Items may arrive out of order. The receiver counts them immediately and reports the *gaps*
//! before them (*holes*, in the code) in the `missing` field, so the sender retransmits only what
//! was lost.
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
//!   is 250 ms and the items are retransmitted with a *ping*: a probe that must be answered within
//!   the latency target.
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
//! - Items are lost only if something that was sent later has arrived, as a gap or an echoed
//!   timestamp shows.
//! - Probes are empty.
//! - A timeout makes the link suspect only after a *grace period* that grows with the size.
//! - A very large segment is announced by an ack, so the receiver extends its grace period, too.
//!
//! Detection takes time, and retransmissions can be lost too. So after a loss, the next deltas also
//! repeat the items in flight, provided that costs no extra message. This fills a gap before it is
//! reported (*redundancy*, as in RFC 2198 for audio).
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
//! New items overtake the missing ones that do not fit into the window yet. That moves `end`, so
//! the following segments carry its new value.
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

/// The minimum time by which the [ack delay](ack_delay) is longer than the promise.
///
/// Unit: time. In a cluster of 25 with 100 operations a second, a leaf sends two values a second.
/// So most acks are piggybacked within one second. The delay does no harm, because it only
/// postpones the sender's notice that the items have arrived. Losses are reported sooner.
const ACK_DELAY: Duration = Duration::from_secs(1);

/// The ack delay of a cluster in which a value must reach all nodes `within` this time. It covers
/// at least two departures of the timetable.
pub fn ack_delay(within: Duration) -> Duration {
    within + within.max(ACK_DELAY)
}

/// The time in which a value must reach all nodes, in a cluster with this [ack delay](ack_delay).
fn within(ack_delay: Duration) -> Duration {
    (ack_delay / 2).min(ack_delay.saturating_sub(ACK_DELAY))
}

/// The maximum time between two probes of a suspect neighbour (the cap of the backoff), and
/// between two reports of the same hole.
///
/// Unit: time. A longer time makes a partition cheaper. With a shorter one the link notices the
/// end of the partition sooner where no hub probes.
pub const BACKOFF_CAP: Duration = Duration::from_secs(3);

/// The number of timeouts after which a neighbour is [unreachable](Link::is_unreachable) in any
/// case.
const UNREACHABLE_TIMEOUTS: u32 = 2;

/// The longest silence that a neighbour can announce: enough for 8 MB at 64 kB a second.
const MAX_ANNOUNCED: Duration = Duration::from_secs(128);

/// The number of deltas after a loss that also repeat the items in flight.
///
/// Unit: deltas. A link that loses one message in a hundred repeats half of the time, and a link
/// with a single loss soon stops.
const REDUNDANT_DELTAS: u32 = 64;

/// The highest valid epoch.
///
/// Unit: microseconds, if the epoch comes from a clock. No clock shows the year 148 000, so a
/// segment with a higher epoch is refused and changes nothing. The epoch must fit an `i64`, as
/// all numbers on the wire do.
pub const MAX_EPOCH: u64 = 1 << 62;

/// The number of different steps by which incarnations raise their epochs.
///
/// Unit: microseconds. Two incarnations of a node may both learn of the same higher epoch, from
/// different neighbours. Their new epochs must differ. So the step depends on the microsecond of
/// the second in which the incarnation began.
const EPOCH_STEPS: u64 = 1_000_000;

/// The new epoch of a node whose epoch is `epoch`, after a neighbour has shown that it stores
/// `seen` as the epoch of this node. Returns `None` if the node keeps its epoch.
pub fn epoch_above(epoch: u64, seen: u64) -> Option<u64> {
    let above = seen.saturating_add(1 + epoch % EPOCH_STEPS);
    (epoch < seen && above <= MAX_EPOCH).then_some(above)
}

/// The reason why a link refuses a segment. The link has not changed, except that a stale segment
/// is answered with an ack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkError {
    /// A *stale* segment: its epoch is lower than the neighbour's present one.
    FromThePast {
        /// The epoch in the segment.
        epoch: u64,
        /// The present epoch of the neighbour.
        peer: u64,
    },
    /// An invalid segment, with a sentence that names the mistake.
    Wrong(String),
}

/// The effects of a segment that matter to the [gossip](crate::gossip), which owns the link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SegmentEffects {
    /// This node had an earlier incarnation. The neighbour stores its epoch, or holds items that
    /// this node lacks.
    pub former_life: bool,
    /// The link was suspect and is healthy now.
    pub healthy: bool,
    /// The neighbour has restarted.
    pub restarted: bool,
    /// The round-trip sample, if the segment brings one.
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
/// | established | none of these | items when their batch departs, and acks |
///
/// [`request_digest`](Link::request_digest) and [`request_stream_end`](Link::request_stream_end)
/// lead from any state to the state of that request.
///
/// While a link waits for an answer of any kind, its timer runs (`retry_at`). When the timer
/// expires, the link is suspect in addition to its state (`timeouts` is above 0). Until an answer
/// arrives, it sends only acks, probes and the digests that the neighbour requests.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Link<I> {
    /// The epoch of this node.
    epoch: u64,
    /// The epoch of the neighbour; 0 before the first segment from it.
    peer_epoch: u64,
    /// How long an ack may wait to be piggybacked, at both ends.
    ack_delay: Duration,
    limits: Limits,

    // Anti-entropy.
    /// The open sync request of this node.
    sync_request: Option<SyncRequest>,
    /// Whether this node's digest is to be sent, as a request, as an answer or as both. On the
    /// wire, the type of a segment with a digest is `sync`.
    is_digest_due: bool,
    /// The neighbour's answer: the end of its stream, with everything that this node lacked.
    sync_end: Option<u64>,
    /// Whether the neighbour has requested a digest that has not been sent yet.
    owes_digest: bool,
    /// The bytes that may be in transit for this exchange, apart from the items in flight.
    sync_bytes: usize,

    // The outgoing stream.
    outgoing: Outgoing<I>,
    window: Window,
    /// Whether the last segment has announced a large one.
    has_announced: bool,
    /// The retransmission timer. It runs while this node awaits an answer.
    retry_at: Option<Instant>,
    /// The number of timeouts since the last answer. The link is suspect if there are any.
    timeouts: u32,
    /// Until when timeouts do not count, because large messages may delay the answer.
    grace_until: Option<Instant>,
    /// Until when large messages on other links may delay the answer.
    congested_until: Instant,
    prober: Prober,
    /// Why the link has last sent items again.
    resend_cause: ResendCause,
    /// How many more deltas repeat the items in flight, because of a recent loss.
    redundant_deltas: u32,
    round_trip: RoundTrip,
    /// When the last round-trip sample was taken.
    measured_at: Option<Instant>,
    /// When the last timeout was counted. The echo of an earlier timestamp spans that silence.
    timed_out_at: Option<Instant>,

    // The incoming stream.
    incoming: Incoming,
    /// Until when a large segment that the neighbour has announced may be in transit.
    announced_until: Option<Instant>,
    ack: PendingAck,
    /// Whether an ack that is sent alone asks for an answer, to measure the round trip. A node that
    /// only receives items has no other chance, and could not tell a dead neighbour from a slow one.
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
    /// Creates a link on which nothing has been sent. The first valid `epoch` is 1. Both ends
    /// delay an ack by at most `ack_delay`.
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

    /// Replaces the default limits.
    pub(crate) fn with_limits(self, limits: Limits) -> Link<I> {
        Link { limits, ..self }
    }

    /// Changes the epoch of this node. Both streams start again. The round-trip estimate and the
    /// counters stay.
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
    /// Returns false, and drops the item, if this node waits for the neighbour's digest. The
    /// digest will show whether the neighbour lacks the item.
    pub fn push(&mut self, item: I) -> bool {
        if self.is_queue_full() {
            self.replace_queue_by_digest();
        }
        let is_accepted = !self.needs_digest();
        if is_accepted {
            self.outgoing.push(item);
        }
        is_accepted
    }

    /// Whether the queue has reached a limit. For a suspect neighbour, that is the items that one
    /// probe can carry.
    ///
    /// A ping has a much shorter timeout than items do, so on a slow network it often expires
    /// although the neighbour is fine. Dropping the queue would then stall the stream for several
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

    /// Drops the queue. The neighbour's digest will show which items it lacks.
    #[cold]
    fn replace_queue_by_digest(&mut self) {
        if self.is_suspect() {
            self.probe_before_sync();
        } else {
            let in_transit = self.outgoing.flight_bytes();
            self.request_digest();
            self.sync_bytes = in_transit;
        }
    }

    /// Lets the present batch depart: all items in the queue may be sent.
    pub fn release(&mut self) {
        self.outgoing.release();
    }

    /// Whether the retransmission timer has expired, and no answer has arrived since.
    pub fn is_suspect(&self) -> bool {
        self.timeouts > 0
    }

    /// Whether the link is suspect for a reliable reason.
    ///
    /// Before the first round-trip sample the timeout is a guess, and an ack may only be slow. So
    /// two timeouts are required, unless this node has asked for an immediate answer. Two are also
    /// required for the ping of a [watch](Link::watch).
    pub fn is_unreachable(&self) -> bool {
        let is_reliable = self.round_trip.is_measured() || self.has_open_request();
        let required = if is_reliable && !self.prober.is_watch_ping() {
            1
        } else {
            UNREACHABLE_TIMEOUTS
        };
        self.timeouts >= required
    }

    /// The number of items that are not acknowledged yet, whether sent or not.
    pub fn unacked(&self) -> usize {
        self.outgoing.queue.len() + self.outgoing.backlog.len()
    }

    /// Whether the link has nothing left to do: no item, no ack and no digest to send, and no
    /// timer.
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

    /// Whether items have arrived for which no ack was sent yet.
    pub fn has_new_items(&self) -> bool {
        self.ack.new_items > 0
    }

    /// Whether a segment has arrived from the neighbour since this node's last restart.
    pub fn has_contact(&self) -> bool {
        self.peer_epoch != 0
    }

    /// The epochs of this node and of the neighbour. The latter is 0 before the first segment.
    pub fn epochs(&self) -> (u64, u64) {
        (self.epoch, self.peer_epoch)
    }

    /// Why the link has last sent items again.
    pub fn resend_cause(&self) -> ResendCause {
        self.resend_cause
    }

    /// Why the link will send the next probe.
    pub fn probe_cause(&self) -> ResendCause {
        self.prober.cause
    }

    /// The estimate of the round trip.
    pub fn round_trip(&self) -> &RoundTrip {
        &self.round_trip
    }

    /// The counters.
    pub fn stats(&self) -> &LinkStats {
        &self.stats
    }

    /// Handles a segment from the neighbour. The caller merges all items of the segment if this
    /// returns `Ok`, and none otherwise.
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
            // An overdue timer shows that this node was stopped. An echo that arrived meanwhile
            // would measure the stop, so this turn takes no sample.
            self.measured_at = Some(now);
        }
        let mut has_new_ack = false;
        if is_current && !effects.restarted {
            effects.trip = self.sample_round_trip(now, segment);
            has_new_ack = self.handle_ack(segment, effects.trip);
        }
        if addressee != Addressee::Other {
            // A neighbour without this node's epoch has received nothing. So even the first
            // flight may be lost.
            self.detect_losses(now, segment);
        }
        if self.is_syncing() && !segment.digest {
            // New items may have overtaken the missing ones.
            self.sync_end = self.sync_end.max(segment.end);
        }
        let has_new_items = self.handle_items(now, segment) > 0;

        let is_sync_answered =
            segment.digest && self.handle_digest(segment, addressee, &mut effects);
        let echo = segment.echo.map(Instant::from_micros);
        let is_probe_answered = is_current && self.prober.is_acked_by(echo);
        let has_progress = is_sync_answered || has_new_ack || has_new_items;
        if is_probe_answered && self.is_syncing() && !has_progress && !self.prober.is_pinging() {
            // The announced items are not coming. Their end may be that of a late digest.
            self.open_request(SyncRequest::StreamEnd);
        }
        let is_sync_resumed = is_probe_answered && !is_sync_answered && self.resume_sync();

        let is_answer = if is_sync_answered || self.sync_request.is_some() {
            // Only a digest answers a sync request. An answered probe makes it go out again.
            is_sync_answered || is_sync_resumed
        } else if self.prober.is_pinging() {
            // A neighbour that receives nothing may still send items, so they prove nothing.
            has_new_ack || is_probe_answered
        } else if self.outgoing.flights.is_empty() {
            // No ack can arrive, so new items count as an answer. If no answer is awaited any
            // more, the timer must stop.
            has_new_ack || is_current && has_new_items || !self.is_awaiting_answer()
        } else {
            has_new_ack || is_probe_answered
        };
        if is_answer {
            effects.healthy = self.handle_answer(now);
        } else {
            // The segment proves only that the neighbour can send, not that it can receive.
            self.probe_if_suspect(now, ResendCause::PeerActive);
        }
        Ok(effects)
    }

    /// Refuses a segment that is stale, or that no correct neighbour can have sent.
    fn validate(&mut self, segment: &Segment<I>, addressee: Addressee) -> Result<(), LinkError> {
        let (epoch, peer) = (segment.epoch, self.peer_epoch);
        if epoch < peer {
            // The sender may be a new incarnation whose clock was set back. Only the ack shows it
            // the higher epoch.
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

    /// Counts the items of a segment as received, and schedules their ack. Returns how many of
    /// them are new.
    fn handle_items(&mut self, now: Instant, segment: &Segment<I>) -> u64 {
        let report_at = now + self.round_trip.reordering_window();
        // If a hole was closed, the items behind it can be acknowledged now.
        let has_closed_hole = self.incoming.skip_to(segment.una);
        let new_items = if segment.items.is_empty() {
            // The offset of a segment without items shows how far the stream has been sent.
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
        // A sender that has filled a segment may wait for room in its window.
        let full = [Limit::SegmentItems, Limit::WindowItems].map(|limit| self.limits.get(limit));
        let is_segment_full = self.ack.new_items >= full[0].min(full[1]) as u64;
        // The answer to a digest is a digest, not an ack. Until it is sent, an ack for an empty
        // probe would tell the neighbour that its digest was lost.
        let is_about_digest = segment.digest || self.owes_digest && segment.items.is_empty();
        let is_probe = segment.probe && !is_about_digest;
        self.ack.is_due |= is_segment_full || is_probe || has_closed_hole;
        new_items
    }

    /// Handles all timers that have expired at `now`.
    pub fn handle_timeout(&mut self, now: Instant) {
        let is_ack_delayed = self.ack.deadline.take_if(|at| *at <= now).is_some();
        self.ack.is_due |= is_ack_delayed || self.is_report_due(now);
        self.is_echo_wanted |= is_ack_delayed && !self.round_trip.is_measured();
        let is_routine = !self.is_awaiting_answer();
        self.prober
            .handle_timeout(now, self.is_suspect(), is_routine);
        if self.retry_at.take_if(|at| *at <= now).is_some() {
            self.handle_silence(now);
        }
    }

    /// Whether a hole is to be reported at `now`.
    fn is_report_due(&self, now: Instant) -> bool {
        self.incoming.next_report().is_some_and(|at| at <= now)
    }

    /// When [`handle_timeout`](Link::handle_timeout) is to be called; `None` if no timer runs.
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

    /// Checks what must hold at the end of a turn, in debug builds.
    fn assert_invariants(&self) {
        self.outgoing.assert_invariants();
        debug_assert!(!self.needs_digest() || self.unacked() == 0);
        debug_assert!(!self.owes_digest || self.is_digest_due);
        // A digest that has to wait starts the timer when it is sent.
        debug_assert!(self.retry_at.is_some() || !self.is_awaiting_answer() || self.is_digest_due);
    }

    /// Creates the next segment: a digest, a probe, a delta or an ack, in this order.
    fn next_segment(&mut self, now: Instant, may_send_digest: bool) -> Option<Segment<I>> {
        if self.is_digest_due && may_send_digest {
            // A sync request asks for an immediate answer as well, so it replaces a probe.
            self.prober.is_due &= self.sync_request.is_none();
            if !self.is_suspect() && self.grace_until.is_none() {
                // The neighbour has just asked for this digest, so it needs no ping.
                self.prober.cancel_ping();
            }
            return Some(self.digest_segment(now));
        }
        // A request that the node holds back cannot be answered, so a probe would be a false alarm.
        let is_request_held = self.is_digest_due
            && self.sync_request.is_some()
            && self.timeouts < UNREACHABLE_TIMEOUTS;
        let needs_probe = std::mem::take(&mut self.prober.is_due) && !is_request_held;
        if needs_probe && (self.is_awaiting_answer() || self.unacked() > 0) {
            return Some(self.probe_segment(now));
        }
        let delta = self.next_delta(now);
        if delta.is_none() && self.ack.is_due {
            let is_question = std::mem::take(&mut self.is_echo_wanted);
            // No timer waits for the answer, so a slow one is no false alarm.
            return Some(Segment {
                ts: is_question.then(|| now.as_micros()),
                probe: is_question,
                ..self.segment(now, self.outgoing.nxt(), 0)
            });
        }
        delta
    }

    /// Creates a delta: lost items first, and then new ones that may be sent. A suspect neighbour
    /// gets none.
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
            let mut flights = self.outgoing.flights.iter();
            if !flights.any(|flight| flight.is_lost && flight.is_resent) {
                // The first retransmission restarts the timer. Further ones do not, so that the
                // timer can expire.
                self.retry_at = None;
            }
            return Some(self.send(now, start, end));
        }
        let (una, nxt) = (self.outgoing.una, self.outgoing.nxt());
        let count = self
            .outgoing
            .count_sendable(self.window_bytes(), &self.limits);
        // In the grace period the link is busy or broken, and more items would help with neither.
        if count == 0 || self.grace_until.is_some() {
            return None;
        }
        if let Some(notice) = self.announce(now, nxt, nxt + count) {
            return Some(notice);
        }
        let start = if self.use_redundancy(count) { una } else { nxt };
        Some(self.send(now, start, nxt + count))
    }

    /// Creates an ack that precedes the segment with the items from `start` up to `end`, if that may
    /// take longer than an ack may. Otherwise the neighbour would take the silence for a failure.
    fn announce(&mut self, now: Instant, start: u64, end: u64) -> Option<Segment<I>> {
        let (outgoing, room) = (&self.outgoing, self.segment_room());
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

    /// Sends the items from `start` up to `end`, or as many of them as fit into one segment. Some
    /// may be in flight already.
    fn send(&mut self, now: Instant, start: u64, end: u64) -> Segment<I> {
        let (outgoing, room) = (&self.outgoing, self.segment_room());
        let end = start + outgoing.count_fitting(start, end - start, room, &self.limits);
        self.outgoing.mark_sent(now, start, end);
        self.retry_at.get_or_insert(now + self.timeout());
        Segment {
            // The ack should make room before the window is full.
            probe: self.outgoing.flight_bytes() >= room,
            ..self.segment(now, start, end - start)
        }
    }

    /// The bytes in flight from which new items wait.
    fn window_bytes(&self) -> usize {
        self.window.bytes(&self.limits)
    }

    /// The bytes in one segment: half of the window, so that one half travels while the other is
    /// being acknowledged.
    fn segment_room(&self) -> usize {
        self.window_bytes().div_ceil(2)
    }

    /// Creates the segment with `count` items from `start` on. It carries the ack and the holes
    /// that are to be reported.
    fn segment(&mut self, now: Instant, start: u64, count: u64) -> Segment<I> {
        let missing = self
            .incoming
            .report_holes(now, self.round_trip.longest(), &self.limits);
        self.ack.deadline = None;
        self.ack.new_items = 0;
        // If there are more holes than one segment can report, the next segment follows at once.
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
