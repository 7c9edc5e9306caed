//! A voter's timer: when to retransmit, and when to give up on the leader.
//!
//! It adapts to the network. The base timeout is a little longer than the last measured round trip
//! between voters, and a leader backs off while a voter stays unreachable.

use std::time::Duration;

use crate::consensus::Replica;
use crate::item::Item;
use crate::time::Instant;

/// The shortest retransmission timeout. Replacing a dead leader takes three timeouts. The links do
/// their own retransmission, so a shorter timeout would only cause needless elections. On a slow
/// network, the timeout is a little longer than a round trip.
const MIN_TIMEOUT: Duration = Duration::from_millis(300);

/// How many timeouts pass before a leader starts backing off. An unresponsive hub is replaced
/// within this time.
const QUICK_TIMEOUTS: u32 = 3;

/// The longest retransmission timeout. An unreachable voter costs the leader one message per
/// period.
const MAX_TIMEOUT: Duration = Duration::from_secs(3);

/// The maximum base timeout, and half the longest wait for a leader. It exceeds the round trip of
/// any network fast enough to give clients their offsets in time.
const MAX_BASE_TIMEOUT: Duration = Duration::from_millis(1600);

/// How long to hold off retransmitting delivered commands after a transfer was last seen. The
/// leader has them, and they take just as long to come back as entries: their *echo*.
const ECHO_TIME: Duration = Duration::from_secs(4);

/// The maximum hold-off: long enough for 2 MB at 100 kB/s.
const MAX_ECHO_TIME: Duration = Duration::from_secs(20);

/// How many times the wait of a voter that is only monitoring the leader may double.
const MAX_WATCH_DOUBLINGS: u32 = 4;

/// How far a replica has come. Any change resets the count of timeouts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Progress {
    term: u64,
    commit: u64,
}

/// A command that is being timed, to measure the round trip.
#[derive(Clone, Debug)]
struct Measurement<C> {
    command: C,
    proposed_at: Instant,
    /// The term in which it was proposed.
    term: u64,
}

/// A timer whose duration adapts to the measured round trip.
#[derive(Clone, Debug)]
pub struct Timer<C> {
    /// `None` unless the log is waiting for something.
    expires_at: Option<Instant>,
    /// The current duration. A leader doubles it after a few timeouts.
    timeout: Duration,
    /// A little more than the last measured round trip between voters.
    base_timeout: Duration,
    /// The term and the commit index at the last timeout.
    progress: Progress,
    /// The number of timeouts since `progress` last changed.
    timeouts: u32,
    /// Only every nth timeout reaches the replica, and never the first; the rest just retransmit.
    /// This doubles with each term the voter starts. Otherwise, on a slow network, every term would
    /// end before the leader could commit.
    election_backoff: u32,
    measured: Option<Measurement<C>>,
    /// The oldest pending command, and when it became the oldest or was last retransmitted.
    oldest: Option<(C, Instant)>,
    /// Commands are not retransmitted before this time, because a transfer has delivered them.
    echo_until: Instant,
}

fn progress<C: Item + Eq, S: Item>(replica: &Replica<C, S>) -> Progress {
    Progress {
        term: replica.durable().term,
        commit: replica.durable().commit,
    }
}

impl<C: Item + Eq> Timer<C> {
    pub fn new() -> Timer<C> {
        Timer {
            expires_at: None,
            timeout: MIN_TIMEOUT,
            base_timeout: MIN_TIMEOUT,
            progress: Progress::default(),
            timeouts: 0,
            election_backoff: 1,
            measured: None,
            oldest: None,
            echo_until: Instant::ZERO,
        }
    }

    pub fn poll_timeout(&self) -> Option<Instant> {
        self.expires_at
    }

    /// If the timer has expired, stops it and returns true.
    pub fn take_expired(&mut self, now: Instant) -> bool {
        let has_expired = self.expires_at.is_some_and(|at| at <= now);
        if has_expired {
            self.expires_at = None;
        }
        has_expired
    }

    /// Keeps the timer running while `replica` is waiting for something, and stops it otherwise.
    pub fn update<S: Item>(&mut self, now: Instant, replica: &Replica<C, S>) {
        if !replica.is_waiting() {
            self.expires_at = None;
            self.timeout = self.base_timeout;
            return;
        }

        let time = if replica.is_only_watching() {
            // The leader's announcement is on its way, and no client is waiting for it. Later,
            // monitoring costs an occasional probe.
            let doublings = self.count_timeouts(replica).min(MAX_WATCH_DOUBLINGS);
            (self.timeout * 2 * 2_u32.pow(doublings)).min(MAX_TIMEOUT)
        } else {
            self.timeout
        };

        // A running timer is never postponed, but it is brought forward: a command must not wait
        // for the long monitoring timeout.
        let expires_at = self.expires_at.get_or_insert(now + time);
        *expires_at = (now + time).min(*expires_at);
    }

    /// Restarts the wait after a reply. A leader's timer keeps running, for the voters that have
    /// not replied.
    pub fn restart(&mut self, is_leading: bool) {
        self.timeout = self.base_timeout;
        if !is_leading {
            self.expires_at = None;
        }
    }

    /// The number of timeouts since `replica` last made progress.
    fn count_timeouts<S: Item>(&self, replica: &Replica<C, S>) -> u32 {
        if self.progress == progress(replica) {
            self.timeouts
        } else {
            0
        }
    }

    /// Whether the upcoming timeout suggests that the leader has failed. The first does not,
    /// because a leader sends non-urgent updates on its own timer.
    pub fn suspects_leader<S: Item>(&self, replica: &Replica<C, S>) -> bool {
        let is_stuck = self.count_timeouts(replica) > 0 && !replica.is_only_watching();
        !replica.is_leading() && (is_stuck || replica.is_silent(replica.leader()))
    }

    /// Handles a timeout, which either retransmits or starts the next term.
    ///
    /// Unless it leads, a replica gives up on its term at the second call of
    /// [`Replica::handle_timeout`]. This timer passes on only some of its timeouts. With no backoff
    /// and no progress:
    ///
    /// - Timeout 1 is not passed on, and only retransmits.
    /// - Timeout 2 is the replica's first. It retransmits, and prepares to give up.
    /// - Timeout 3 starts the next term, provided that the [pre-vote](super::prevote) is won
    ///   (`may_begin_term`). Otherwise it retransmits, and the next timeout tries again.
    pub fn handle_timeout<S: Item>(&mut self, replica: &mut Replica<C, S>, may_begin_term: bool) {
        self.timeouts = self.count_timeouts(replica) + 1;
        self.progress = progress(replica);

        // A leader never gives up, but backs off while a voter stays unreachable.
        if replica.is_leading() {
            replica.handle_timeout();
            if self.timeouts > QUICK_TIMEOUTS {
                self.timeout = (self.timeout * 2).min(MAX_TIMEOUT);
            }
            return;
        }

        // The first timeout, and those that the backoff skips, bring an election no closer.
        if self.timeouts == 1 || !self.timeouts.is_multiple_of(self.election_backoff) {
            replica.repeat_messages();
            return;
        }

        if replica.is_about_to_give_up() && !may_begin_term {
            // The pre-vote is not won yet. Leave this timeout uncounted, so the next tries again.
            self.timeouts -= 1;
            replica.repeat_messages();
            return;
        }

        // If this begins a term, give it twice as long as the last, in case the network is slow.
        let term = replica.durable().term;
        replica.handle_timeout();
        let has_begun_term = replica.durable().term > term;
        if has_begun_term && self.base_timeout * self.election_backoff * 2 <= MAX_BASE_TIMEOUT {
            self.election_backoff *= 2;
        }
    }

    pub fn base_timeout(&self) -> Duration {
        self.base_timeout
    }

    /// Notes that a long message has reached the leader.
    pub fn handle_delivery(&mut self, now: Instant) {
        self.echo_until = now + ECHO_TIME;
    }

    /// Notes that a transfer involving the leader is alive. It may be the [echo](ECHO_TIME) of this
    /// voter's commands, so any wait for that is extended.
    pub fn handle_transfer(&mut self, now: Instant) {
        if self.awaits_echo(now) {
            self.handle_delivery(now);
        }
    }

    /// Whether the leader has this voter's commands, and may still be sending them back as entries.
    pub fn awaits_echo(&self, now: Instant) -> bool {
        now < self.echo_until
    }

    /// Retransmits the pending commands if the oldest has waited for two base timeouts, or for
    /// [`MAX_ECHO_TIME`] if a transfer has delivered them.
    ///
    /// Other voters' traffic keeps restarting the timer, and acks retransmit only short commands.
    /// So nothing else would replace a long command that the network or the leader has dropped.
    pub fn retry_stuck_commands<S: Item>(&mut self, now: Instant, replica: &mut Replica<C, S>) {
        let oldest = replica.pending_commands().next();
        let max_wait = if self.awaits_echo(now) {
            MAX_ECHO_TIME
        } else {
            self.base_timeout * 2
        };

        match &mut self.oldest {
            Some((command, since)) if Some(&*command) == oldest => {
                if now >= *since + max_wait && !replica.is_leading() {
                    *since = now;
                    replica.retry_commands();
                }
            }

            // The oldest command has changed, so the wait starts again.
            _ => self.oldest = oldest.map(|command| (command.clone(), now)),
        }

        // With nothing pending, there is no echo to wait for.
        if self.oldest.is_none() {
            self.echo_until = Instant::ZERO;
        }
    }

    /// Starts timing `command`, unless another is being timed.
    pub fn begin_measuring(&mut self, now: Instant, command: &C, term: u64) {
        if self.measured.is_none() {
            self.measured = Some(Measurement {
                command: command.clone(),
                proposed_at: now,
                term,
            });
        }
    }

    /// Ends the measurement once its command commits. It counts only if the term is unchanged.
    pub fn end_measuring<S: Item>(&mut self, now: Instant, replica: &Replica<C, S>) {
        let Some(measured) = &self.measured else {
            return;
        };
        let is_pending = replica
            .pending_commands()
            .any(|pending| *pending == measured.command);
        if is_pending {
            return;
        }

        if measured.term == replica.durable().term {
            // A leader's command takes one round trip, and a follower's takes two.
            let trips = if replica.is_leading() { 1 } else { 2 };
            self.set_round_trip((now - measured.proposed_at) / trips);
        }
        self.measured = None;
    }

    /// Sets the base timeout to a little more than the round-trip `time`.
    fn set_round_trip(&mut self, time: Duration) {
        self.base_timeout = (time * 5 / 4).clamp(MIN_TIMEOUT, MAX_BASE_TIMEOUT);
        self.election_backoff = 1;
    }
}
