//! Handing the lead back to the first voter while the log is busy.
//!
//! The first voter is the hub, so commands are fastest when it leads. An idle replica returns the
//! lead by itself, but under steady load it is never idle.

use std::time::Duration;

use crate::consensus::Replica;
use crate::item::Item;
use crate::time::Instant;

/// The minimum time that another voter leads. An election delays commands by two round trips, so an
/// unreliable first voter must not cause them often.
const MIN_TENURE: Duration = Duration::from_secs(3);

/// How many of the leader's timeouts the first voter may lag behind. Its entries come with that
/// timer, and its ack takes a round trip.
const MAX_LAG: u32 = 6;

/// Whether the first voter is keeping up with this leader.
#[derive(Clone, Debug, Default)]
pub struct HandBack {
    /// When this voter became the leader.
    leading_since: Option<Instant>,
    /// The end of the log at a recent time, and that time.
    mark: Option<(u64, Instant)>,
}

impl HandBack {
    /// Hands the lead back if the first voter has acknowledged entries that were new a moment ago.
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
