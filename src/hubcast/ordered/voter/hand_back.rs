//! Handing leadership back to the first voter while the log is busy.
//!
//! The first voter is the hub, so commands are fastest when it leads. An idle replica hands
//! leadership back by itself, but under steady load it is never idle.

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
    /// A recent end-of-log index, and when it was recorded.
    mark: Option<(u64, Instant)>,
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
        } else if now >= *self.leading_since.get_or_insert(now) + MIN_TENURE {
            self.mark.take_if(|(_, at)| now > *at + timeout * MAX_LAG);
            let (end, _) = *self
                .mark
                .get_or_insert((replica.durable().log.end() + 1, now));
            replica.hand_back_lead(end);
        }
    }
}
