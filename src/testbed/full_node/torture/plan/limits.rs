//! Chooses the node [limits](hubcast::limits) for a plan.
//!
//! Only a random subset is made small (*swarm testing*; Groce et al., 2012). If every run shrank
//! them all, the first limit a request hits would mask the rest.

use hubcast::limits::{Limit, Limits};

use super::Plan;
use super::draw::pick;
use crate::support::rng::Rng;

/// The request cap for runs with small limits, which do not need large bursts.
const MAX_REQUESTS: usize = 200;

/// The maximum size of a short request as an item or a command, in bytes.
pub const REQUEST_BYTES: usize = 256;

/// The peak number of requests in flight, and their size in bytes.
#[derive(Clone, Copy, Debug, Default)]
pub struct Demand {
    pub requests: usize,
    pub bytes: usize,
}

/// Whether a limit is in bytes. The others are counts.
fn is_in_bytes(limit: Limit) -> bool {
    format!("{limit:?}").ends_with("Bytes")
}

/// Whether a limit only affects how work is split or scheduled, and never delays a request.
fn is_harmless(limit: Limit) -> bool {
    use Limit::*;
    matches!(
        limit,
        RedundantItems | ReportedGaps | UnreachedRanges | PollBytes
    ) || format!("{limit:?}").starts_with("Compaction")
}

/// Whether anything over this limit is skipped and recovered later, so that it does not cap
/// throughput.
fn is_best_effort(limit: Limit) -> bool {
    let name = format!("{limit:?}");
    let prefixes = ["Delayed", "Digest", "Early", "Recent", "Suspect", "Vote"];
    prefixes.iter().any(|prefix| name.starts_with(prefix))
}

impl Demand {
    /// One short request.
    const ONE: Demand = Demand {
        requests: 1,
        bytes: REQUEST_BYTES,
    };

    fn in_unit_of(self, limit: Limit) -> usize {
        if is_in_bytes(limit) {
            self.bytes
        } else {
            self.requests
        }
    }

    /// The smallest value of `limit` that accommodates this demand.
    fn min_limit(self, limit: Limit) -> usize {
        use Limit::*;
        match limit {
            _ if is_harmless(limit) => Demand::ONE.in_unit_of(limit),
            WaitingRequests | WaitingSendBytes | WaitingRequestBytes => self.in_unit_of(limit),
            _ => limit.default_value(),
        }
    }

    /// The smallest value of `limit` with which this demand still gets through, however slowly.
    fn tightest_limit(self, limit: Limit) -> usize {
        match limit {
            // A digest packs several keys into the space of one request.
            Limit::DigestBytes => REQUEST_BYTES / 4,
            // A few ranges of integers must be enough.
            Limit::DigestUnaskedBytes => 2,
            // Few runs exercise these limits, so one item must be enough to hit them.
            Limit::DelayedBytes | Limit::EarlyBytes | Limit::VoteBytes => 1,
            _ if is_harmless(limit) || is_best_effort(limit) => Demand::ONE.in_unit_of(limit),
            _ => self.in_unit_of(limit),
        }
    }
}

impl Plan {
    /// The value of a limit in this run.
    pub fn limit(&self, limit: Limit) -> usize {
        self.small_limits
            .get(&limit)
            .copied()
            .unwrap_or(limit.default_value())
    }

    /// Creates the nodes' limits, with counters at zero.
    pub fn create_limits(&self) -> Limits {
        Limits::new(|limit| self.limit(limit))
    }

    /// The largest byte limit.
    pub fn largest_byte_limit(&self) -> usize {
        Limit::ALL
            .iter()
            .filter(|&&limit| is_in_bytes(limit))
            .map(|&limit| self.limit(limit))
            .max()
            .unwrap_or(0)
    }

    /// Whether the load is within the limits, so that a node has no reason to reject or delay it.
    pub fn is_within_limits(&self) -> bool {
        let demand = self.demand(self.response_time());
        let has_room = |&limit: &Limit| self.limit(limit) >= demand.min_limit(limit);
        Limit::ALL.iter().all(has_room)
    }

    /// How many rounds the whole load needs to get through the tightest small limit.
    pub(super) fn count_rounds(&self) -> u32 {
        let total = self.total_demand();
        self.small_limits
            .iter()
            .filter(|(limit, _)| !is_harmless(**limit) && !is_best_effort(**limit))
            .map(|(&limit, &value)| total.in_unit_of(limit).div_ceil(value))
            .max()
            .unwrap_or(0) as u32
    }

    /// Shrinks some limits in a third of the plans, and also caps the bandwidth in some of those.
    pub(super) fn draw_small_limits(&mut self, rng: &mut Rng) {
        if self.has_large_state || !rng.chance(0.35) {
            return;
        }
        self.keep_requests(MAX_REQUESTS);
        self.draw_tight_limits(rng);
        if rng.chance(0.3) {
            self.bandwidth = Some(super::Bandwidth::draw(rng));
        }
    }

    /// Shrinks random limits so far that the load is likely to exceed them, and stores them in
    /// `small_limits`. They stay large enough for the final requests, which check the nodes at the
    /// end of the run and must succeed.
    pub(super) fn draw_tight_limits(&mut self, rng: &mut Rng) {
        // Leave room for the final requests that can meet in one node, and for one more. With a
        // replicated log, every node's request goes to the leader at the same time.
        let requests = if self.has_replicated_log() {
            self.nodes + 1
        } else {
            2
        };
        let bytes = requests * REQUEST_BYTES;
        let final_demand = Demand { requests, bytes };

        // How likely each count limit and each byte limit is to be made small. Small byte limits
        // with large count limits expose queues that only count items.
        let chances = [(0.2, 0.2), (0.5, 0.5), (1.0, 1.0), (0.0, 1.0), (0.3, 1.0)];
        let (count_chance, byte_chance) = pick(rng, &chances);
        let shrink_chance = |limit| {
            if is_in_bytes(limit) {
                byte_chance
            } else {
                count_chance
            }
        };

        let lowest_value = |limit| final_demand.tightest_limit(limit);
        self.draw_limits(shrink_chance, lowest_value);

        // Few runs reach the limit on the messages that a node buffers before it joins consensus.
        // So if that limit was shrunk, lower it to one message.
        if let Some(count) = self.small_limits.get_mut(&Limit::EarlyMessages) {
            *count = 1;
        }

        // Restore two proportions: a link's window must hold several segments, and its queue must
        // hold one part of a state transfer.
        self.fit_segments_in_windows();
        self.fit_part_in_queue();
    }

    /// Makes each small window hold at least four segments.
    ///
    /// A receiver acknowledges a full segment at once, and anything less after a delay. So a
    /// window must hold several segments, as the default one does.
    fn fit_segments_in_windows(&mut self) {
        for (window, value) in self.small_limits.clone() {
            // The two limits are paired by name. Any other limit finds no partner.
            let name = format!("{window:?}").replace("Window", "Segment");
            let is_segment = |limit: &&Limit| **limit != window && format!("{limit:?}") == name;
            if let Some(&segment) = Limit::ALL.iter().find(is_segment) {
                self.small_limits.insert(window, value * 4);
                let value = value.min(self.limit(segment));
                self.small_limits.insert(segment, value);
            }
        }
    }

    /// Makes the queue fit one part of a state transfer, which may end with the largest request.
    fn fit_part_in_queue(&mut self) {
        let largest = self.streams.iter().map(|stream| stream.call.bytes()).max();
        let part = self.limit(Limit::PartBytes) + 2 * (largest.unwrap_or(0) + REQUEST_BYTES);
        if self.has_replicated_log() && self.limit(Limit::QueueBytes) < part {
            self.small_limits.insert(Limit::QueueBytes, part);
        }
    }

    /// Draws limits that only just [fit the load](Plan::is_within_limits).
    pub(super) fn draw_sufficient_limits(&mut self) {
        let demand = self.demand(self.response_time());
        self.draw_limits(|_| 0.7, |limit| demand.min_limit(limit));
    }

    /// Shrinks each limit with probability `chance`, to between one and eight times its `floor`.
    fn draw_limits(&mut self, chance: impl Fn(Limit) -> f64, floor: impl Fn(Limit) -> usize) {
        for &limit in Limit::ALL {
            // Seed each limit separately, so that adding one does not change the others.
            let rng = &mut Rng::new(self.seed, &format!("{limit:?}"));
            let value = (floor(limit) as f64 * 8f64.powf(rng.fraction())) as usize;
            if rng.chance(chance(limit)) && value < limit.default_value() {
                self.small_limits.insert(limit, value);
            }
        }
    }
}
