//! The time limits of a run, derived from its plan.

use std::time::Duration;

use hubcast::link::{self, BACKOFF_CAP};
use hubcast::time::Instant;
use hubcast::workload::Name;

use super::{MAX_DELAY, Plan};
use crate::world::network::{Distribution, JVM_MAX};

/// The time allowed for all values to reach all nodes after a
/// [simple partition](Plan::is_simple_partition).
///
/// It is the sum of:
/// - the time until the hub's next round-robin probe (250 ms),
/// - five latencies of at most 100 ms: the probe, its reply, the probes to all nodes, their
///   replies, and the way down,
/// - the batching delay (150 ms),
/// - another probe, if a neighbour was probed unsuccessfully just before.
const SIMPLE_PARTITION_LIMIT: Duration = Duration::from_millis(1300);

/// A voter's longest retransmission timeout.
const VOTER_TIMEOUT: Duration = Duration::from_secs(3);

/// How often the interval between a guard's pings doubles, as in the link.
const MAX_WATCH_DOUBLINGS: u32 = 4;

/// The most latencies per hop: the probe, its reply, and the two messages that follow.
const HOP_LATENCIES: u32 = 4;

/// The most turns per hop. A stall may delay each of them.
const HOP_TURNS: u32 = 5;

/// How long Maelstrom's clients wait for a reply.
pub const CLIENT_TIMEOUT: Duration = Duration::from_secs(5);

/// The messages on a request's longest path: to a voter, to the leader, to the other voters, and
/// back.
const REQUEST_LEGS: u32 = 6;

/// The time that the nodes on that path may spend gathering commands.
const GATHERING_TIME: Duration = Duration::from_millis(50);

/// How often a link may carry the same data before a time limit is missed. The cost checks are
/// stricter.
const COPIES: u32 = 4;

impl Plan {
    /// The longest latency in a steady run.
    pub(super) fn max_latency(&self) -> Duration {
        match self.network.latency_dist {
            Distribution::Constant => self.network.latency,
            _ => self.network.latency * 2,
        }
    }

    /// The longest path between two nodes in the tree, in hops.
    fn diameter(&self) -> u32 {
        if self.hubs() > 1 { 4 } else { 2 }
    }

    /// When the nodes of a steady run must have met, measured the network and elected a leader.
    pub fn warm_up_end(&self) -> Instant {
        Instant::ZERO + VOTER_TIMEOUT + self.max_latency() * 40
    }

    /// The time in which a steady run must adapt to the start or the end of its fault: five of the
    /// voters' longest timeouts to give up a route and a leader, thirty round trips to find new
    /// ones, and the time to transmit the bulk of the state.
    pub fn settle_time(&self) -> Duration {
        VOTER_TIMEOUT * 5 + self.max_latency() * 60 + self.transmission_time(self.bulk_bytes())
    }

    /// The time in which a healthy cluster must reply to a request of a steady run.
    pub fn response_time(&self) -> Duration {
        self.max_latency() * REQUEST_LEGS * self.diameter() + GATHERING_TIME + self.batching_time()
    }

    /// The time for which a reply may wait in batches. A `kafka` non-voter learns its offsets from
    /// the entries that the hubs spread.
    pub fn batching_time(&self) -> Duration {
        self.config.within * u32::from(self.config.workload == Name::Kafka) * self.diameter() / 2
    }

    /// Whether the [response time](Plan::response_time) is within the node's deadline for a
    /// request. That is just under 1 s in `lin-kv`. In the others it is the client's timeout less a
    /// margin, for which 1.5 s is plenty on a network that is fast enough.
    pub fn can_reply_in_time(&self) -> bool {
        let deadline = match self.config.workload {
            Name::LinKv => Duration::from_millis(950),
            _ => CLIENT_TIMEOUT - Duration::from_millis(1500),
        };
        self.response_time() < deadline
    }

    /// The time in which the links carry some copies of this many bytes. Every other node may send
    /// them to a receiver with a shared bandwidth.
    fn transmission_time(&self, bytes: usize) -> Duration {
        self.bandwidth.map_or(Duration::ZERO, |bandwidth| {
            let senders = if bandwidth.is_shared {
                self.nodes - 1
            } else {
                1
            };
            bandwidth.time_for(bytes) * COPIES.max(senders as u32 * 2)
        })
    }

    /// The time that small limits and a bandwidth add, if the whole load has yet to pass them. Each
    /// round takes a round trip and a delayed ack.
    fn backlog_time(&self) -> Duration {
        let round = self.max_retry_pause() / 3 + link::ack_delay(self.config.within);
        round * self.count_rounds() + self.transmission_time(self.demand(Duration::MAX).bytes)
    }

    /// The time from the heal until all nodes must have everything.
    ///
    /// Delayed messages may still be in flight. Then come the hops: two with one hub, and at most
    /// four with several. At each hop the link may have just postponed its next retry, after which
    /// come a probe, its reply, the items and a batch. Finally, the replicated log needs some time.
    pub fn recovery_limit(&self) -> Duration {
        if self.is_simple_partition {
            return SIMPLE_PARTITION_LIMIT;
        }
        let hop = self.max_retry_pause() + self.hop_time() + self.config.within;
        MAX_DELAY * 2 + hop * self.diameter() + self.consensus_time() + self.backlog_time()
    }

    /// The time at which the cluster must be quiet, if all nodes have had everything since
    /// `complete`.
    ///
    /// After `complete` and after the last delayed message there may be one more delayed ack, and
    /// with some settings one more retransmission. Then one more ack ends the watch over each hub.
    /// If that ack was dropped before the heal, the guards ping the hub after a
    /// [pause](Plan::watch_pause). A node whose clock was set back raises its epoch, and greets its
    /// neighbours again after twice the latency target.
    pub fn quiet_limit(&self, complete: Instant) -> Instant {
        let last = complete.max(self.heal + MAX_DELAY * 2);
        let greeting_delay = if self.has_clocks_set_back() {
            self.config.within * 2
        } else {
            Duration::ZERO
        };
        last + greeting_delay
            + link::ack_delay(self.config.within) * 2
            + self.watch_pause(last - Instant::ZERO)
            + self.max_retry_pause()
            + self.hop_time()
            + self.consensus_time()
            + self.backlog_time()
    }

    /// The time in which a connected component must converge, even without a hub, provided that no
    /// request arrives and no fault starts or ends.
    ///
    /// Returns `None` if messages are dropped at random, and if the workload needs the replicated
    /// log, which waits for a majority of its voters.
    ///
    /// See [`sync_time_without_hub`](Plan::sync_time_without_hub).
    pub fn component_sync_limit(&self) -> Option<Duration> {
        let has_limit = self.network.loss == 0.0 && !self.has_replicated_log();
        has_limit.then(|| self.sync_time_without_hub())
    }

    /// The time after the heal in which the survivors must converge while other nodes are dead. No
    /// more messages are dropped, but a value may have reached only some nodes before its hub died.
    ///
    /// If no node has anything to send, only a guard notices the death, with its next ping. From
    /// then on it is the same as in a connected component without a hub. Finally, the replicated
    /// log needs some time.
    pub fn survivors_limit(&self) -> Duration {
        let since_start = self.heal + MAX_DELAY * 2 - Instant::ZERO;
        self.watch_pause(since_start) + self.sync_time_without_hub() + self.consensus_time()
    }

    /// The longest wait for a guard's next ping, if it has been watching for at most `watched`.
    ///
    /// The first pause is three times the round trip and the ack delay. It doubles with each ping.
    /// So after `n` pings the guard has already waited for 2^n - 1 such pauses, and none of them
    /// was shorter than three ack delays.
    fn watch_pause(&self, watched: Duration) -> Duration {
        let ack_delay = link::ack_delay(self.config.within);
        let first_pauses = watched.div_duration_f64(ack_delay * 3) as u32 + 1;
        let first = (self.max_retry_pause() / 3 + ack_delay) * 3;
        first * (1 << first_pauses.ilog2().min(MAX_WATCH_DOUBLINGS))
    }

    /// The time in which connected nodes converge without a hub, if no message is dropped.
    ///
    /// A node with new items notices after an ack delay that its hub does not reply. Then there are
    /// two searches for a backup hub: its own, and that of the first node that replies. Each has at
    /// most six rounds (one node, two, four and so on, of 60), and a round takes one round trip.
    /// Eight more round trips are enough for two probes, two digests, and the route of the items.
    /// On this route four nodes may batch them. At the beginning a link may have just postponed its
    /// next retry, and delayed messages arrive later still.
    fn sync_time_without_hub(&self) -> Duration {
        let round_trips = self.max_retry_pause() / 3 * (2 * 6 + 8);
        let batches = link::ack_delay(self.config.within) + self.config.within * 4;
        round_trips + batches + self.max_retry_pause() + MAX_DELAY * 2 + self.backlog_time()
    }

    /// The time for one hop's messages and stalls.
    fn hop_time(&self) -> Duration {
        self.network.latency.min(MAX_DELAY) * HOP_LATENCIES + self.max_stall * HOP_TURNS
    }

    /// The time that the replicated log needs, if there is one: a few of the voters' longest
    /// timeouts. By then the leader reaches all other voters and has all entries.
    fn consensus_time(&self) -> Duration {
        if self.has_replicated_log() {
            (VOTER_TIMEOUT + self.max_retry_pause()) * 4
        } else {
            Duration::ZERO
        }
    }

    /// The cap on a link's backoff. It is at least three times the longest round trip that the link
    /// can have measured.
    fn max_retry_pause(&self) -> Duration {
        let round_trip = match self.network.latency_dist {
            Distribution::Constant => self.network.latency * 2,
            Distribution::Jvm => (self.network.latency + JVM_MAX) * 2,
            Distribution::Uniform | Distribution::Exponential => self.network.latency * 8,
        };
        let round_trip = round_trip + self.max_stall * 2;
        BACKOFF_CAP.max((round_trip + Duration::from_millis(500)) * 3)
    }
}
