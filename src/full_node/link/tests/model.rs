//! Model-checks a pair of real [`Link`]s against every order of events, within bounds.
//!
//! The model has:
//! - two nodes, the *ends* of one link, with one or two items each;
//! - a network that delivers messages in any order, and drops or duplicates some of them;
//! - timers that expire at any time;
//! - restarts at any time: with the old items, without them, or with a clock that was set back.
//!   Messages from the earlier incarnation may still be in flight.
//!
//! The [model checker](crate::full_node::model_checker) visits every state reachable within the
//! [`Bounds`].
//!
//! **Time** is not part of the state: any running timer may expire next, whatever its deadline.
//! Wherever a link compares ages, the search tries every outcome. When a message arrives, none,
//! some or all of the leading flights may be older than a round trip, as may the last probe
//! ([`LinkStep::Deliver`]).
//!
//! This only adds behaviours, so the results hold for every clock. States that differ only in
//! counters, deadlines or measured times are the same state.
//!
//! Each end uses its link as [`crate::gossip`] does with a single neighbour. It greets the other
//! end, and catches up with it after a restart.
//!
//! **Invariants**, checked in each state:
//! - Any item held by one end is either held by the other or queued, unless the holder is awaiting
//!   a digest or knows only an outdated epoch for its peer. So an item is lost only if its last
//!   holder loses its state.
//! - Only items that were sent are received or acknowledged. An offset always refers to the same
//!   item. A timestamp is echoed only to the incarnation that sent it.
//! - The outgoing stream's offsets are in order. The retransmission timer runs if and only if a
//!   reply is outstanding.
//! - A link rejects only stale segments from its peer.
//!
//! **Convergence**: without further faults, every state leads to a final one in which both ends
//! hold the same items, everything is acknowledged, and both links are quiet.
//!
//! There is one exception. After both ends restart, one may know only the other's old epoch, and so
//! send no greeting. If its ack is dropped too, the ends converge only with the next item.

use std::fmt;

use super::*;
use crate::full_node::model_checker::{Model, Violation, check_all_states, fingerprint};
use crate::test_size::full_or_reduced;

#[derive(Clone, Copy, Debug)]
struct Bounds {
    /// The number of items that each end sends. At most 4, since both ends' items share one byte.
    items: [u8; 2],
    /// The number of restarts per end.
    restarts: [u8; 2],
    restart_kinds: [&'static [RestartKind]; 2],
    /// The number of messages that the network may drop.
    drops: u8,
    /// The number of messages that the network may duplicate.
    duplicates: u8,
    /// How many retransmission timeouts may occur while messages are in flight. They are limited
    /// because a timeout is longer than a round trip, and each one doubles the number of states.
    /// When nothing is in flight, the timer may expire at any time.
    early_timeouts: u8,
    /// The maximum number of messages in flight across both directions. Two are enough for one to
    /// overtake another. Steps that would send more are skipped.
    in_transit: usize,
    /// Whether items wait for a flush, which is a separate step.
    has_batches: bool,
    /// Whether both ends start by deferring large items.
    has_deferrals: bool,
    /// The limits that are set to 1.
    tiny_limits: &'static [Limit],
}

/// Each end's first epoch. A restart adds two, or subtracts one if the clock was set back, so no
/// epoch is reused.
const FIRST_EPOCH: u64 = 10;

/// Every step happens at this time, so anything stamped zero is older than any round trip.
const NOW: Instant = Instant::from_millis(3_600_000);

/// The deadline of all running timers.
const LATER: Instant = Instant::from_millis(3_601_000);

/// The bit that marks the other end's items. Each end numbers its own items from 0 to 3, so a state
/// looks the same as its mirror image.
const OTHER_END: u32 = 4;

/// A segment, plus the sender's item set and its form if it is a digest. Of a hash, the receiver
/// learns only whether the set is the same as its own.
type Message = (Segment<u32>, ItemSet, DigestForm);

/// A set of items, one bit each.
type ItemSet = u8;

fn items(set: ItemSet) -> impl Iterator<Item = u32> {
    (0..8).filter(move |item| set & 1 << item != 0)
}

/// The same items in the other end's numbering.
fn mirrored(set: ItemSet) -> ItemSet {
    set.rotate_left(OTHER_END)
}

/// One node with its link.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct End {
    link: Link<u32>,
    /// The number of items that may still be pushed.
    items_left: u8,
    restarts_left: u8,
    restart_kinds: &'static [RestartKind],
    next_item: u32,
    /// The items that the node holds.
    held: ItemSet,
    /// Whether the node has yet to greet the other end.
    is_greeting_due: bool,
    /// Whether the node has caught up with the other end since restarting.
    has_caught_up: bool,
    /// Whether it is catching up right now.
    is_catching_up: bool,
    /// This node's messages that are still in flight.
    outbox: Vec<Message>,
}

/// Both ends, and the faults that may still happen.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct State {
    ends: [End; 2],
    drops: u8,
    duplicates: u8,
    early_timeouts: u8,
    /// Set if a link rejected a valid segment.
    rejection: Option<&'static str>,
}

#[derive(Clone, Copy, Debug)]
enum LinkStep {
    At(usize, Local),
    /// A message arrives at the other end, whose first `old` flights are older than a round trip.
    /// If `old` is nonzero, so is its last probe.
    Deliver {
        src: usize,
        index: usize,
        old: usize,
    },
    Drop {
        src: usize,
        index: usize,
    },
    Duplicate {
        src: usize,
        index: usize,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Local {
    /// A client sends an item.
    Push,
    /// The first item is sent ahead of its flush, and asks for an ack.
    ElicitAck,
    Flush,
    /// The ack delay expires.
    SendAck,
    /// The gaps are older than the reordering window.
    ReportGaps,
    /// The retransmission timer expires.
    Timeout,
    /// The deferral of large items ends.
    EndDeferral,
    /// The greeting timer expires, one second after startup.
    Greet,
    Restart(RestartKind),
}

/// What survives a restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum RestartKind {
    /// The node still holds its items.
    WithItems,
    /// The node has lost its items.
    Empty,
    /// The node has lost its items, and its clock was set back.
    EmptyWithClockSetBack,
}

impl End {
    fn new(bounds: Bounds, end: usize) -> End {
        let is_tiny = |limit| bounds.tiny_limits.contains(&limit);
        let limits = Limits::new(|limit| if is_tiny(limit) { 1 } else { usize::MAX });
        let mut link = Link::new(FIRST_EPOCH, ACK_DELAY).with_limits(limits);
        if bounds.has_deferrals {
            link.defer_large_items(NOW, LATER);
        }

        End {
            link,
            items_left: bounds.items[end],
            restarts_left: bounds.restarts[end],
            restart_kinds: bounds.restart_kinds[end],
            next_item: 0,
            held: 0,
            is_greeting_due: false,
            has_caught_up: true,
            is_catching_up: false,
            outbox: Vec::new(),
        }
    }

    fn handle_event(&mut self, event: Local, has_batches: bool) {
        match event {
            Local::Push => {
                self.push();
                if !has_batches {
                    self.link.release();
                }
            }
            Local::ElicitAck => self.link.elicit_ack(),
            Local::Flush => self.link.release(),
            Local::SendAck => self.link.ack.deadline = Some(NOW),
            Local::ReportGaps => self.link.incoming.reset_reports(NOW),
            Local::Timeout => self.link.retry_at = Some(NOW),
            Local::EndDeferral => self.link.deferral.until = Some(NOW),
            Local::Greet => self.greet(),
            Local::Restart(kind) => self.restart(kind),
        }
    }

    fn push(&mut self) {
        self.held |= 1 << self.next_item;
        self.link.push(self.next_item);
        self.next_item += 1;
        self.items_left -= 1;
    }

    fn greet(&mut self) {
        self.is_greeting_due = false;
        if self.link.is_untouched() {
            self.link.request_stream_end();
        } else if !self.link.has_contact() {
            self.link.ping();
        }
        self.has_caught_up |= !self.link.needs_sync();
    }

    fn restart(&mut self, kind: RestartKind) {
        self.restarts_left -= 1;
        let epoch = if kind == RestartKind::EmptyWithClockSetBack {
            self.link.epoch - 1
        } else {
            self.link.epoch + 2
        };
        self.link = Link::new(epoch, ACK_DELAY).with_limits(self.link.limits.clone());
        self.has_caught_up = false;
        self.is_catching_up = false;
        if kind == RestartKind::WithItems {
            self.is_greeting_due = false;
            self.link.request_digest();
        } else {
            self.is_greeting_due = true;
            self.held = 0;
        }
    }

    /// Raises this node's epoch if the other end has seen a higher one.
    fn refute(&mut self, seen: u64) {
        if let Some(epoch) = epoch_above(self.link.epoch, seen) {
            self.link.restart(epoch);
            self.has_caught_up = false;
            self.is_catching_up = false;
            self.is_greeting_due = true;
        }
    }

    /// Handles a message. Returns a violation if the link rejects a valid segment.
    fn handle_message(&mut self, (mut segment, digest, form): Message) -> Option<&'static str> {
        self.refute(segment.peer);
        segment.echo = segment.echo.map(|_| NOW.as_micros());
        match self.link.handle_segment(NOW, &segment) {
            Ok(_) => {}
            Err(LinkError::StaleSegment { .. }) => return None,
            Err(LinkError::Wrong(_)) => return Some("a link refused a segment of another link"),
        }
        for item in segment.items {
            self.held |= 1 << (item ^ OTHER_END);
        }
        if segment.digest {
            self.has_caught_up |= self.link.is_synced();
            if !self.has_caught_up && !self.is_catching_up {
                self.link.request_stream_end();
                self.is_catching_up = true;
            }
            if form.wants_whole {
                self.link.owe_whole_digest();
            }
            if self.link.needs_digest() {
                self.handle_digest(mirrored(digest), form);
            }
        }
        None
    }

    fn handle_digest(&mut self, digest: ItemSet, form: DigestForm) {
        if form.is_hash && digest != self.held {
            self.begin_comparison();
            self.link.handle_mismatch(NOW);
        } else {
            let missing = self.held & !digest;
            self.link.queue_missing_items(NOW, items(missing));
        }
    }

    /// Only an end's second item counts as recent, so the first depends on the whole digest.
    fn begin_comparison(&mut self) {
        self.link.begin_comparison(items(self.held & 0b10));
    }

    /// Ends a turn: sends all segments that are due.
    fn end_turn(&mut self) {
        self.link.handle_timeout(NOW);
        self.has_caught_up |= self.is_catching_up && self.link.is_synced();
        if !self.has_caught_up && (!self.is_catching_up || self.link.is_suspect()) {
            // There is no other neighbour to catch up with.
            self.is_catching_up = self.link.needs_sync();
            if self.is_catching_up {
                self.link.request_stream_end();
            }
        }
        let may_send_digest = self.has_caught_up || self.is_catching_up;
        while let Some(mut segment) = self.link.poll_transmit(NOW, may_send_digest) {
            // The time never changes, so the epoch serves as the timestamp.
            segment.ts = segment.ts.map(|_| self.link.epoch);
            let digest = if segment.digest { self.held } else { 0 };
            let mut form = DigestForm::default();
            if segment.digest {
                // With a tiny limit, only the digest of an empty set is small.
                form = self.link.choose_digest_form(2 * items(digest).count());
            }
            if form.is_hash {
                self.begin_comparison();
            }
            self.outbox.push((segment, digest, form));
        }
        self.is_catching_up &= !self.has_caught_up;
        self.normalize();
    }

    /// Removes irrelevant differences: times, counters and the order of messages in flight.
    fn normalize(&mut self) {
        self.outbox.sort_unstable();
        let link = &mut self.link;
        link.stats = LinkStats::default();
        link.round_trip = RoundTrip::default();
        link.retransmit_cause = RetransmitCause::default();
        link.prober.cause = RetransmitCause::default();
        if link.redundant_deltas > 0 {
            link.redundant_deltas = REDUNDANT_DELTAS;
        }
        // Further timeouts only affect the backoff.
        link.timeouts = link.timeouts.min(UNREACHABLE_TIMEOUTS);
        link.ack.new_items = 0;
        link.ack.arrived_at = None;
        (link.measured_at, link.timed_out_at) = (None, None);
        link.prober.sent_at = Some(NOW);
        link.window = Window::default();
        link.grace_until = None;
        link.sync_bytes = 0;
        for flight in &mut link.outgoing.flights {
            flight.sent_at = NOW;
            flight.is_retransmitted = false;
            // All that matters is whether the payload is large.
            let is_large = link.limits.is_exceeded(Limit::RedundantBytes, flight.load);
            flight.load = if is_large { 1 << 10 } else { 0 };
        }
        link.ack.deadline = link.ack.deadline.map(|_| LATER);
        link.retry_at = link.retry_at.map(|_| LATER);
        link.incoming.reset_reports(LATER);
    }

    /// Ages the first `count` flights beyond a round trip, and the last probe too if `count` is
    /// nonzero.
    fn age_flights(&mut self, count: usize) {
        for flight in self.link.outgoing.flights.iter_mut().take(count) {
            flight.sent_at = Instant::ZERO;
        }
        if count > 0 {
            self.link.prober.sent_at = None;
        }
    }

    /// The highest count for [`age_flights`](End::age_flights) that makes a difference. On a
    /// suspect link the age of the last probe matters even without a flight.
    fn max_old_flights(&self) -> usize {
        let flights = self.link.outgoing.flights.len();
        flights.max(usize::from(self.link.is_suspect()))
    }

    /// The pending timer events, in their usual order.
    fn timers(&self) -> impl Iterator<Item = Local> {
        let link = &self.link;
        let has_waiting_items = link.outgoing.released < link.outgoing.end();
        let timers = [
            (has_waiting_items, Local::Flush),
            (link.incoming.next_report().is_some(), Local::ReportGaps),
            (link.ack.deadline.is_some(), Local::SendAck),
            (link.deferral.until.is_some(), Local::EndDeferral),
            (self.is_greeting_due, Local::Greet),
            (link.retry_at.is_some(), Local::Timeout),
        ];
        timers
            .into_iter()
            .filter(|(is_running, _)| *is_running)
            .map(|(_, event)| event)
    }
}

impl State {
    fn in_transit(&self) -> usize {
        self.ends.iter().map(|end| end.outbox.len()).sum()
    }

    fn after(&self, step: LinkStep, bounds: Bounds) -> State {
        let mut next = self.clone();
        match step {
            LinkStep::At(end, event) => {
                if event == Local::Timeout && self.in_transit() > 0 {
                    next.early_timeouts = next.early_timeouts.saturating_sub(1);
                }
                next.ends[end].handle_event(event, bounds.has_batches);
                next.ends[end].end_turn();
            }
            LinkStep::Deliver { src, index, old } => {
                let message = next.ends[src].outbox.remove(index);
                next.deliver(1 - src, message, old);
            }
            LinkStep::Drop { src, index } => {
                next.ends[src].outbox.remove(index);
                next.drops -= 1;
            }
            LinkStep::Duplicate { src, index } => {
                let copy = next.ends[src].outbox[index].clone();
                next.ends[src].outbox.insert(index, copy);
                next.duplicates -= 1;
            }
        }
        next
    }

    fn deliver(&mut self, end: usize, message: Message, old: usize) {
        let end = &mut self.ends[end];
        end.age_flights(old);
        let rejection = end.handle_message(message);
        end.end_turn();
        self.rejection = self.rejection.or(rejection);
    }

    fn steps(&self) -> Vec<LinkStep> {
        let mut steps = Vec::new();
        let may_time_out = self.in_transit() == 0 || self.early_timeouts > 0;
        for (src, end) in self.ends.iter().enumerate() {
            let mut events = Vec::new();
            if end.items_left > 0 {
                events.push(Local::Push);
            }
            if end.link.outgoing.nxt() == 0 && end.link.unacked() == 1 {
                events.push(Local::ElicitAck);
            }
            let timers = end.timers();
            events.extend(timers.filter(|event| may_time_out || *event != Local::Timeout));
            if end.restarts_left > 0 {
                events.extend(end.restart_kinds.iter().map(|&kind| Local::Restart(kind)));
            }
            steps.extend(events.into_iter().map(|event| LinkStep::At(src, event)));

            for (index, message) in end.outbox.iter().enumerate() {
                if end.outbox[..index].contains(message) {
                    // An identical message leads to the same states.
                    continue;
                }
                let old = 0..=self.ends[1 - src].max_old_flights();
                steps.extend(old.map(|old| LinkStep::Deliver { src, index, old }));
                if self.drops > 0 {
                    steps.push(LinkStep::Drop { src, index });
                }
                if self.duplicates > 0 {
                    steps.push(LinkStep::Duplicate { src, index });
                }
            }
        }
        steps
    }

    /// The next state if there are no further faults; `None` if this state is final.
    ///
    /// All in-flight messages arrive. If there are none, all running timers expire.
    fn after_round(&self, bounds: Bounds) -> Result<Option<State>, Violation> {
        let mut next = self.clone();
        if self.in_transit() == 0 {
            let timers = |end: usize| {
                self.ends[end]
                    .timers()
                    .map(move |event| LinkStep::At(end, event))
            };
            let timers: Vec<_> = timers(0).chain(timers(1)).collect();
            for &timer in &timers {
                next = next.after(timer, bounds);
                next.check()?;
            }
            return Ok((!timers.is_empty()).then_some(next));
        }
        next.ends.iter_mut().for_each(|end| end.outbox.clear());
        for (src, end) in self.ends.iter().enumerate() {
            for message in &end.outbox {
                // The other end keeps reporting a gap until the missing flights are old.
                let has_report = !message.0.missing.is_empty();
                let old = if has_report {
                    next.ends[1 - src].max_old_flights()
                } else {
                    0
                };
                next.deliver(1 - src, message.clone(), old);
                next.check()?;
            }
        }
        Ok(Some(next))
    }

    fn check(&self) -> Result<(), Violation> {
        let [a, b] = &self.ends;
        let violation = find_stream_violation(a, b).or_else(|| find_stream_violation(b, a));
        match violation.or(self.rejection) {
            None => Ok(()),
            Some(violation) => Err(format!("{violation}:\n{self}")),
        }
    }

    /// Returns what is wrong with this final state, if anything.
    fn find_final_violation(&self) -> Option<&'static str> {
        let [a, b] = &self.ends;
        if a.held != mirrored(b.held) {
            return Some("the ends hold different items in the final state");
        }
        if !a.link.is_quiet() || !b.link.is_quiet() {
            return Some("a link is not quiet in the final state");
        }
        None
    }

    /// If a dropped ack kept the ends from converging, returns the state after one more item, sent
    /// by the end whose peer epoch is out of date.
    fn after_next_item(&self, bounds: Bounds) -> Option<State> {
        let end = [0, 1].into_iter().find(|&end| {
            let peer = self.ends[end].link.peer_epoch;
            peer != 0 && peer != self.ends[1 - end].link.epoch
        })?;
        let has_loss = self.drops < bounds.drops;
        if !has_loss || self.find_final_violation().is_none() {
            return None;
        }
        let mut next = self.clone();
        next.ends[end].items_left += 1;
        Some(next.after(LinkStep::At(end, Local::Push), bounds))
    }
}

/// Returns an invariant that the stream from `a` to `b` violates, if any.
fn find_stream_violation(a: &End, b: &End) -> Option<&'static str> {
    let (link, stream) = (&a.link, &a.link.outgoing);
    let has_current_epoch = link.peer_epoch == 0 || link.peer_epoch == b.link.epoch;
    let queued = stream
        .queue
        .iter()
        .chain(&stream.backlog)
        .chain(&link.deferral.items);
    let queued = queued.fold(0, |set, item| set | 1 << item);
    let is_item_safe = a.held & !(queued | mirrored(b.held)) == 0;
    let flight_ends = stream.flights.iter().map(|flight| flight.end);
    let offsets = std::iter::once(stream.una).chain(flight_ends);
    let is_awaiting_reply = link.is_awaiting_reply();

    let violation = if has_current_epoch && !link.needs_digest() && !is_item_safe {
        "only one end holds an item, and does not queue it"
    } else if b.link.peer_epoch == link.epoch && b.link.received() > stream.nxt() {
        "an item was received that was never sent"
    } else if !offsets.is_sorted_by(|before, after| before < after) || stream.nxt() > stream.end() {
        "the flights are not in order"
    } else if !(stream.una..=stream.end()).contains(&stream.released) {
        "the offsets of the stream are not in order"
    } else if link.retry_at.is_some() != is_awaiting_reply {
        "the timer does not run while an answer is awaited, or runs without one"
    } else if link.is_suspect() && !is_awaiting_reply {
        "a link is suspect and awaits no answer"
    } else if !a.outbox.iter().all(|message| is_consistent(a, message)) {
        "a message contradicts its sender"
    } else {
        return None;
    };
    Some(violation)
}

/// Whether an in-flight message from `a` is consistent with `a`'s state.
fn is_consistent(a: &End, (segment, digest, _): &Message) -> bool {
    let (link, stream) = (&a.link, &a.link.outgoing);
    if segment.echo.is_some_and(|ts| ts != segment.peer) {
        // A timestamp is valid only for the incarnation that sent it.
        return false;
    }
    if segment.epoch != link.epoch {
        // The segment comes from an earlier incarnation.
        return true;
    }
    let mut items = segment.items.iter().zip(segment.offset..);
    let has_same_items = items.all(|(item, offset)| {
        offset < stream.una || stream.queue.get((offset - stream.una) as usize) == Some(item)
    });
    let is_ack_valid = segment.peer != link.peer_epoch || segment.ack <= link.received();
    segment.una <= stream.una && has_same_items && is_ack_valid && digest & !a.held == 0
}

impl Model for Bounds {
    type State = State;
    type Step = LinkStep;

    const MAX_ROUNDS: usize = 200;

    /// A state and its mirror image have the same fingerprint.
    fn fingerprint(&self, state: &State) -> u128 {
        let mut ends = [fingerprint(&state.ends[0]), fingerprint(&state.ends[1])];
        ends.sort_unstable();
        let faults = (state.drops, state.duplicates, state.early_timeouts);
        fingerprint(&(ends, faults))
    }

    fn steps(&self, state: &State) -> Vec<LinkStep> {
        state.steps()
    }

    fn after(&self, state: &State, step: LinkStep) -> Result<Option<State>, Violation> {
        let next = state.after(step, *self);
        Ok((next.in_transit() <= self.in_transit).then_some(next))
    }

    fn check(&self, state: &State) -> Result<(), Violation> {
        state.check()
    }

    fn after_round(&self, state: &State) -> Result<Option<State>, Violation> {
        let next = state
            .after_round(*self)?
            .or_else(|| state.after_next_item(*self));
        match state.find_final_violation() {
            Some(violation) if next.is_none() => Err(violation.to_owned()),
            _ => Ok(next),
        }
    }
}

/// Prints both ends and their in-flight messages.
impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, end) in self.ends.iter().enumerate() {
            let link = &end.link;
            writeln!(
                f,
                "    {index}: epoch {} peer {} held {:08b} una {} nxt {} received {} request {:?}{} \
                 sync end {:?} caught up {} catching up {}",
                link.epoch,
                link.peer_epoch,
                end.held,
                link.outgoing.una,
                link.outgoing.nxt(),
                link.received(),
                link.sync_request,
                if link.is_suspect() { " suspect" } else { "" },
                link.sync_end,
                end.has_caught_up,
                end.is_catching_up,
            )?;
            for message in &end.outbox {
                writeln!(f, "        {message:?}")?;
            }
        }
        Ok(())
    }
}

fn check_all(bounds: Bounds) {
    let initial = State {
        ends: [0, 1].map(|end| End::new(bounds, end)),
        drops: bounds.drops,
        duplicates: bounds.duplicates,
        early_timeouts: bounds.early_timeouts,
        rejection: None,
    };
    check_all_states(&bounds, initial);
}

/// Loss and reordering in both directions, without restarts.
const NO_RESTARTS: Bounds = Bounds {
    items: [2, 1],
    restarts: [0, 0],
    restart_kinds: [&[], &[]],
    drops: 1,
    duplicates: 1,
    early_timeouts: 1,
    in_transit: 2,
    has_batches: true,
    has_deferrals: false,
    tiny_limits: &[],
};

/// Each end restarts once, at any time.
const RESTARTS: Bounds = Bounds {
    items: [1, 1],
    restarts: [1, 1],
    restart_kinds: [&[RestartKind::WithItems, RestartKind::Empty]; 2],
    drops: 1,
    duplicates: 0,
    early_timeouts: 0,
    in_transit: 2,
    has_batches: false,
    has_deferrals: false,
    tiny_limits: &[],
};

/// One end restarts with its clock set back. The other restarts before or after it, forgetting its
/// peer's epoch.
const CLOCK_SET_BACK: Bounds = Bounds {
    restart_kinds: [&[RestartKind::EmptyWithClockSetBack], &[RestartKind::Empty]],
    ..RESTARTS
};

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_without_restarts_is_safe_and_converges() {
    check_all(NO_RESTARTS);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_with_restarts_is_safe_and_converges() {
    check_all(RESTARTS);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_with_clock_rollback_is_safe_and_converges() {
    // Only one end has an item, since the search takes ten times as long with two items.
    for items in [[1, 0], [0, 1]] {
        check_all(Bounds {
            items,
            ..CLOCK_SET_BACK
        });
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_with_large_items_is_safe_and_converges() {
    // Probes are empty, and age alone never marks an item as lost.
    check_all(Bounds {
        tiny_limits: &[Limit::RedundantBytes, Limit::ProbeBytes],
        ..NO_RESTARTS
    });
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_with_a_tiny_window_and_queue_is_safe_and_converges() {
    // The second item overflows the queue, and the resulting digest creates a backlog.
    check_all(Bounds {
        items: [3, 0],
        restarts: [0, 1],
        early_timeouts: 1,
        tiny_limits: &[
            Limit::RedundantBytes,
            Limit::ProbeBytes,
            Limit::WindowBytes,
            Limit::QueueBytes,
        ],
        ..RESTARTS
    });
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_with_deferred_items_is_safe_and_converges() {
    // Every item is larger than the window. After the restart, the digest shows it to be missing.
    check_all(Bounds {
        items: [2, 0],
        restarts: [0, 1],
        has_deferrals: true,
        tiny_limits: &[Limit::WindowBytes],
        ..RESTARTS
    });
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_with_hashed_digests_is_safe_and_converges() {
    // With two items at one end, one is recent. With one at each, the hashes differ at both.
    for items in [[2, 0], [1, 1]] {
        check_all(Bounds {
            items,
            restarts: [0, 1],
            tiny_limits: &[Limit::DigestUnaskedBytes],
            ..RESTARTS
        });
    }
}

/// `cargo test model -- --ignored --nocapture --test-threads 1`
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_with_more_items_and_faults_is_safe_and_converges() {
    check_all(Bounds {
        items: full_or_reduced([2, 2], [1, 1]),
        drops: 2,
        duplicates: 2,
        ..NO_RESTARTS
    });
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_with_restarts_and_more_faults_is_safe_and_converges() {
    check_all(Bounds {
        items: full_or_reduced([1, 1], [1, 0]),
        duplicates: 1,
        early_timeouts: 1,
        ..RESTARTS
    });
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_with_all_kinds_of_restarts_is_safe_and_converges() {
    let kinds = &[
        RestartKind::WithItems,
        RestartKind::Empty,
        RestartKind::EmptyWithClockSetBack,
    ];
    check_all(Bounds {
        items: full_or_reduced([1, 1], [1, 0]),
        restart_kinds: [kinds; 2],
        ..RESTARTS
    });
}
