//! Decides when the random faults begin and end, and the [last partition](LastPartition) of
//! `partition` and the challenges.

use std::time::Duration;

use super::events::Queued;
use super::schedule::Schedule;
use crate::run::options::Options;
use crate::workloads::Operation;
use crate::world::nemesis::{FaultStart, FaultStep, FaultType, LastPartition, Nemesis, OUTLAST};
use hubcast::time::Instant;

#[derive(Debug)]
pub struct FaultPlan {
    nodes: usize,
    nemesis: Nemesis,
    /// Whether the nemesis has taken its last step.
    is_nemesis_over: bool,
    /// A random fault that began later in the load than this would be cut short by the calm before
    /// the last partition. `None` if the run has no last partition.
    latest_random_start: Option<Duration>,
    time_beyond_last_write: Duration,
    unwritten: Vec<usize>,
    /// When the last write succeeded, or the load ended if that was later.
    last_write: Instant,
}

impl FaultPlan {
    pub fn new(options: &Options, has_final_phase: bool) -> FaultPlan {
        let last = options.plan_last_partition();
        let shortest_fault = options.faults.interval / 2;
        // Without final reads, it would show nothing to outlast the last write.
        let must_outlast = last.is_some() && has_final_phase;

        FaultPlan {
            nodes: options.nodes.count,
            nemesis: options.create_nemesis(options.seed),
            is_nemesis_over: false,
            latest_random_start: last.map(|last| last.calm_from.saturating_sub(shortest_fault)),
            time_beyond_last_write: if must_outlast {
                OUTLAST
            } else {
                Duration::ZERO
            },
            unwritten: Vec::new(),
            last_write: Instant::ZERO,
        }
    }

    /// Schedules the first random fault, the calm and the last partition of a load that begins
    /// `now`.
    pub fn begin(&self, now: Instant, options: &Options, schedule: &mut Schedule) {
        if !options.faults.types.is_empty() {
            // As in Maelstrom, the first fault begins with the load.
            schedule.add(now, Queued::Nemesis);
        }
        if let Some(last) = options.plan_last_partition() {
            schedule.add(now + last.calm_from, Queued::Calm);
            schedule.add(now + last.start, Queued::LastPartition(last));
        }
    }

    pub fn is_nemesis_over(&self) -> bool {
        self.is_nemesis_over
    }

    /// Whether no random fault is active.
    pub fn is_calm(&self) -> bool {
        self.nemesis.is_idle()
    }

    /// Returns the nemesis's step that was `due`, and schedules the next. `None` if it is time to
    /// end the random faults instead.
    pub fn take_step(&mut self, due: Instant, schedule: &mut Schedule) -> Option<FaultStep> {
        schedule.add(due + self.nemesis.draw_pause(), Queued::Nemesis);

        let is_too_late = self
            .latest_random_start
            .is_some_and(|latest| schedule.load_time(due) > latest);
        (!is_too_late).then(|| self.nemesis.next_step(self.nodes))
    }

    /// Lets the nemesis begin no more faults, and returns the oldest one that is still to be ended.
    pub fn wind_down(&mut self) -> Option<FaultType> {
        self.is_nemesis_over = true;
        self.nemesis.end_oldest()
    }

    pub fn has_last_partition(&self) -> bool {
        self.latest_random_start.is_some()
    }

    /// Returns the fault to inject.
    pub fn begin_last_partition(&mut self, last: LastPartition) -> FaultStart {
        self.unwritten = last.blocked_senders(self.nodes);
        FaultStart::Partition(last.kind, last.cut)
    }

    /// The nodes whose messages the last partition blocks, until one is sent a write. Meanwhile,
    /// operations go to them first. Chance alone may send them no write, and leave their retries
    /// untested. They can still get none, if all their clients are waiting for replies.
    pub fn unwritten(&self) -> &[usize] {
        &self.unwritten
    }

    /// Notes that a client sends `operation` to `node`.
    pub fn handle_begin(&mut self, node: usize, operation: &Operation) {
        if self.unwritten.contains(&node) && !operation.kind.is_read() {
            self.unwritten.clear();
        }
    }

    /// Notes that `operation` has succeeded.
    pub fn handle_ok(&mut self, now: Instant, operation: &Operation) {
        if !operation.kind.is_read() {
            self.last_write = now;
        }
    }

    pub fn handle_end_of_load(&mut self, now: Instant) {
        self.last_write = now;
    }

    /// How long the last partition outlasts the last write.
    pub fn time_beyond_last_write(&self) -> Duration {
        self.time_beyond_last_write
    }

    /// When the last partition may heal, unless another write succeeds first.
    pub fn earliest_heal(&self) -> Instant {
        self.last_write + self.time_beyond_last_write
    }
}
