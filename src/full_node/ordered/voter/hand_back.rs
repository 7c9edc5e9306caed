//! Handing leadership back to the first voter while the log is busy.
//!
//! The first voter is the [hub](crate::tree), so commands are fastest when it leads. An idle
//! replica hands leadership back by itself, but under steady load it is never idle.

use std::time::Duration;

use crate::consensus::Replica;
use crate::item::Item;
use crate::time::Instant;

/// How long another voter leads before it may hand back. An election delays commands by two round
/// trips, so a flaky first voter must not trigger them often.
const MIN_TENURE: Duration = Duration::from_secs(3);

/// How far the first voter may lag, in leader timeouts. Its entries are sent on that timer, and its
/// ack takes a round trip.
const MAX_LAG: u32 = 6;

/// Whether the first voter is keeping up with this leader.
#[derive(Clone, Debug, Default)]
pub struct HandBack {
    /// When this voter became the leader.
    leading_since: Option<Instant>,
    /// How much of the log the first voter has to acknowledge, and when that goal was set.
    goal: Option<(u64, Instant)>,
}

impl HandBack {
    /// Hands leadership back if the first voter has acknowledged recent entries.
    pub fn update<C: Item + Eq, S: Item>(
        &mut self,
        now: Instant,
        timeout: Duration,
        replica: &mut Replica<C, S>,
    ) {
        if !replica.is_leading() || replica.leader() == 0 {
            *self = HandBack::default();
            return;
        }

        let leading_since = *self.leading_since.get_or_insert(now);
        if now < leading_since + MIN_TENURE {
            return;
        }

        // A busy log's end keeps moving, so the first voter gets a fixed goal: the next entry. If
        // it does not acknowledge that in time, it gets a new goal.
        let end = match self.goal {
            Some((end, set_at)) if now <= set_at + timeout * MAX_LAG => end,
            _ => {
                let end = replica.durable().log.end() + 1;
                self.goal = Some((end, now));
                end
            }
        };
        replica.hand_back_lead(end);
    }
}
