//! The timer of a voter: when it repeats its messages, and when it gives up its leader.
//!
//! It follows the network. The first timeout is a little longer than the last measured round trip
//! between voters. A leader then waits longer and longer for a voter that stays away.

use std::time::Duration;

use crate::consensus::Replica;
use crate::item::Item;
use crate::time::Instant;

/// The minimum time until a voter repeats its messages.
///
/// Unit: time. Three of them pass until a dead leader is replaced. The links repeat lost messages
/// by themselves, so a shorter time would only bring needless terms. On a slow network the time
/// is a little longer than a round trip.
const MIN_TIMEOUT: Duration = Duration::from_millis(300);

/// The number of timeouts of a leader before the time between them begins to double.
///
/// Unit: timeouts. A hub that does not answer is replaced within this time.
const QUICK_TIMEOUTS: u32 = 3;

/// The maximum time until a voter repeats its messages.
///
/// Unit: time. A voter that stays away costs the leader a message in this time.
const MAX_TIMEOUT: Duration = Duration::from_secs(3);

/// Half of the maximum time that a voter waits for its leader before it begins the next term.
///
/// Unit: time. It is longer than a round trip on any network on which a client gets its offset in
/// time.
const MAX_PATIENCE: Duration = Duration::from_millis(1600);

/// How long delivered commands are not repeated after the last sign of a transfer. The leader has
/// them, and they take as long again to come back as entries.
const ECHO_TIME: Duration = Duration::from_secs(4);

/// How long that may go on: 2 MB at 100 kB/s.
const MAX_ECHO_TIME: Duration = Duration::from_secs(20);

/// The timer, and what its length depends on.
#[derive(Clone, Debug)]
pub struct Timer<C> {
    /// When the timer expires. It runs while the log waits for something.
    expires_at: Option<Instant>,
    /// The time from the start of the timer to its end. A leader doubles it after some timeouts.
    timeout: Duration,
    /// The first timeout: a little more than the last measured round trip between voters.
    answer_time: Duration,
    /// The term and the commit index at the last timeout.
    progress: (u64, u64),
    /// The number of timeouts since one of these has changed.
    timeouts: u32,
    /// The replica handles one of so many timeouts, but never the first one. With the others it
    /// only repeats its messages. The number doubles with each term that this voter begins.
    /// Otherwise a voter on a slow network would end each term before the leader can commit.
    patience: u32,
    /// The command that is measured, when it was proposed, and the term of that time.
    measured: Option<(C, Instant, u64)>,
    /// The oldest pending command, and since when it has been the oldest or was last repeated.
    oldest: Option<(C, Instant)>,
    /// Until when commands are not repeated, because a transfer has delivered them.
    echo_until: Instant,
}

/// The term and the commit index of a replica.
fn progress<C: Item + Eq, S: Item>(replica: &Replica<C, S>) -> (u64, u64) {
    (replica.durable().term, replica.durable().commit)
}

impl<C: Item + Eq> Timer<C> {
    pub fn new() -> Timer<C> {
        Timer {
            expires_at: None,
            timeout: MIN_TIMEOUT,
            answer_time: MIN_TIMEOUT,
            progress: (0, 0),
            timeouts: 0,
            patience: 1,
            measured: None,
            oldest: None,
            echo_until: Instant::ZERO,
        }
    }

    pub fn poll_timeout(&self) -> Option<Instant> {
        self.expires_at
    }

    /// Whether the timer has expired. Then it stops.
    pub fn take_expired(&mut self, now: Instant) -> bool {
        self.expires_at.take_if(|at| *at <= now).is_some()
    }

    pub fn set(&mut self, expires_at: Instant) {
        self.expires_at = Some(expires_at);
    }

    /// Starts the timer if it does not run and `replica` waits for something, and stops it if
    /// `replica` waits for nothing.
    pub fn update<S: Item>(&mut self, now: Instant, replica: &Replica<C, S>) {
        if replica.awaited().is_none() {
            (self.expires_at, self.timeout) = (None, self.answer_time);
        } else {
            let time = match replica.is_only_watching() {
                // The leader's news is on its way, and nobody waits for it. Later the watch costs a
                // question now and then.
                true => {
                    (self.timeout * (2 << self.count_timeouts(replica).min(4))).min(MAX_TIMEOUT)
                }
                false => self.timeout,
            };
            // A command must not wait for the long timer of a watch.
            let expires_at = self.expires_at.get_or_insert(now + time);
            *expires_at = (now + time).min(*expires_at);
        }
    }

    /// A voter has answered, so this one waits for the leader's next answer from now on. The
    /// leader's timer runs on, for the voters that have not answered.
    pub fn restart(&mut self, is_leading: bool) {
        self.timeout = self.answer_time;
        if !is_leading {
            self.expires_at = None;
        }
    }

    /// The number of timeouts since the last progress of `replica`.
    fn count_timeouts<S: Item>(&self, replica: &Replica<C, S>) -> u32 {
        match self.progress == progress(replica) {
            true => self.timeouts,
            false => 0,
        }
    }

    /// Whether the timeout that is about to be handled suggests that the leader has failed. The first
    /// one does not, because a leader sends news that nobody needs at once on its own timer.
    pub fn has_doubts<S: Item>(&self, replica: &Replica<C, S>) -> bool {
        let is_stuck = self.count_timeouts(replica) > 0 && !replica.is_only_watching();
        !replica.is_leading() && (is_stuck || replica.is_silent(replica.leader()))
    }

    /// Handles a timeout: the replica repeats its messages, or begins the next term if it
    /// `may_begin_term`.
    pub fn handle_timeout<S: Item>(&mut self, replica: &mut Replica<C, S>, may_begin_term: bool) {
        self.timeouts = self.count_timeouts(replica) + 1;
        self.progress = progress(replica);
        if replica.is_leading() {
            replica.handle_timeout();
            if self.timeouts > QUICK_TIMEOUTS {
                self.timeout = (self.timeout * 2).min(MAX_TIMEOUT);
            }
            return;
        }
        if self.timeouts == 1 || !self.timeouts.is_multiple_of(self.patience) {
            replica.repeat_messages();
            return;
        }
        if replica.is_about_to_give_up() && !may_begin_term {
            // The next timeout tries again.
            self.timeouts -= 1;
            replica.repeat_messages();
            return;
        }
        let term = replica.durable().term;
        replica.handle_timeout();
        let has_begun_term = replica.durable().term > term;
        if has_begun_term && self.answer_time * self.patience * 2 <= MAX_PATIENCE {
            self.patience *= 2;
        }
    }

    /// The first timeout: a little more than a round trip between voters.
    pub fn answer_time(&self) -> Duration {
        self.answer_time
    }

    /// Notes that a long message has reached the leader.
    pub fn handle_delivery(&mut self, now: Instant) {
        self.echo_until = now + ECHO_TIME;
    }

    /// Notes that a long message from the leader is arriving.
    pub fn handle_transfer(&mut self, now: Instant) {
        if self.awaits_echo(now) {
            self.handle_delivery(now);
        }
    }

    /// Whether the leader has this voter's commands, and may still be sending them back as entries.
    pub fn awaits_echo(&self, now: Instant) -> bool {
        now < self.echo_until
    }

    /// Repeats the pending commands if the oldest has waited for two round trips.
    ///
    /// Other voters' traffic keeps restarting the timer, and acks repeat only short commands. So
    /// nothing else would replace a long command that the network or the leader has dropped.
    pub fn repeat_stuck_commands<S: Item>(&mut self, now: Instant, replica: &mut Replica<C, S>) {
        let oldest = replica.pending_commands().next();
        let patience = if self.awaits_echo(now) {
            MAX_ECHO_TIME
        } else {
            self.answer_time * 2
        };
        match &mut self.oldest {
            Some((command, since)) if Some(&*command) == oldest => {
                if now >= *since + patience && !replica.is_leading() {
                    *since = now;
                    replica.repeat_commands();
                }
            }
            _ => self.oldest = oldest.map(|command| (command.clone(), now)),
        }
        if self.oldest.is_none() {
            self.echo_until = Instant::ZERO;
        }
    }

    /// Measures the time until `command` is committed, unless another command is measured.
    pub fn begin_measuring(&mut self, now: Instant, command: &C, term: u64) {
        self.measured
            .get_or_insert_with(|| (command.clone(), now, term));
    }

    /// Ends the measurement when its command is committed. It counts if the term is still the
    /// same.
    pub fn end_measuring<S: Item>(&mut self, now: Instant, replica: &Replica<C, S>) {
        let is_committed = |(command, ..): &mut (C, Instant, u64)| {
            !replica.pending_commands().any(|pending| pending == command)
        };
        if let Some((_, start, term)) = self.measured.take_if(is_committed)
            && term == replica.durable().term
        {
            // A command of the leader takes one round trip, and one of another voter takes two.
            let trips = if replica.is_leading() { 1 } else { 2 };
            self.set_answer_time((now - start) / trips);
        }
    }

    /// Sets the first timeout to a little more than the time that an answer has taken.
    pub fn set_answer_time(&mut self, time: Duration) {
        self.answer_time = (time * 5 / 4).clamp(MIN_TIMEOUT, MAX_PATIENCE);
        self.patience = 1;
    }
}
