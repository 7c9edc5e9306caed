//! A run's time limits, derived from its plan.

use std::time::Duration;

use hubcast::link::{self, BACKOFF_CAP};
use hubcast::time::Instant;

use super::{MAX_DELAY, Plan};
use crate::world::network::{Distribution, JVM_MAX};

/// How long the nodes have to converge after a
/// [simple partition](Plan::is_simple_partition).
///
/// It is the sum of:
/// - the time until the hub's next round-robin probe (250 ms),
/// - five latencies of at most 100 ms: the probe, its reply, the probes to all nodes, their
///   replies, and the final delivery,
/// - the batching delay (150 ms),
/// - another probe, if a neighbour was probed unsuccessfully just before.
const SIMPLE_PARTITION_LIMIT: Duration = Duration::from_millis(1300);

/// How long connected nodes have to converge after the [links change](Plan::has_changing_links):
/// the minute that `protocol.md` allows.
pub const CHANGED_LINKS_LIMIT: Duration = Duration::from_secs(60);

/// How long small values have to get round a link that is cut during a
/// [large transfer](Plan::large_value_bytes): two ack delays until the link stalls, and as long
/// again to find a backup hub and deliver them.
pub const DETOUR_LIMIT: Duration = Duration::from_secs(6);

/// A voter's longest retransmission timeout.
const VOTER_TIMEOUT: Duration = Duration::from_secs(3);

/// How many times a guard's ping interval can double. Matches the link's own cap.
const MAX_WATCH_DOUBLINGS: u32 = 4;

/// The maximum number of message delays per hop: the probe, its reply, and two more messages.
const HOP_LATENCIES: u32 = 4;

/// The maximum number of turns per hop. Each can be delayed by a stall.
const HOP_TURNS: u32 = 5;

/// How long Maelstrom's clients wait for a reply.
pub const CLIENT_TIMEOUT: Duration = Duration::from_secs(5);

/// The number of hops on a request's longest path: to a voter, the leader, the other voters,
/// and back.
const REQUEST_LEGS: u32 = 6;

/// How long the nodes on that path may spend batching commands.
const GATHERING_TIME: Duration = Duration::from_millis(50);

/// How many copies of the same data the time limits allow a link to carry. The cost checks are
/// stricter.
const COPIES: u32 = 4;

/// How long a search for bridges takes after a change at `since`.
///
/// It may be in a pause, which is a quarter of its age. Its news may then start other searches,
/// which try every link within two thirds of a second per node.
fn search_time(since: Instant, nodes: usize) -> Duration {
    (since - Instant::ZERO) / 4 + Duration::from_secs(10.max(nodes as u64 * 2 / 3))
}

impl Plan {
    /// The maximum latency in a steady run.
    pub fn max_latency(&self) -> Duration {
        match self.network.latency_dist {
            Distribution::Constant => self.network.latency,
            _ => self.network.latency * 2,
        }
    }

    /// The longest path between two nodes in the tree, in hops.
    fn diameter(&self) -> u32 {
        if self.hubs() > 1 { 4 } else { 2 }
    }

    /// When a steady run's nodes must have connected, measured the network and elected a leader.
    pub fn warm_up_end(&self) -> Instant {
        Instant::ZERO + VOTER_TIMEOUT + self.max_latency() * 40
    }

    /// How long a steady run has to adapt when its fault starts or ends: five maximum voter
    /// timeouts to abandon a route and a leader, thirty round trips to find new ones, and time to
    /// transfer the bulk data.
    pub fn settle_time(&self) -> Duration {
        VOTER_TIMEOUT * 5 + self.max_latency() * 60 + self.transmission_time(self.bulk_bytes())
    }

    /// How long a healthy cluster may take to reply during a steady run.
    pub fn response_time(&self) -> Duration {
        self.max_latency() * REQUEST_LEGS * self.diameter() + GATHERING_TIME + self.batching_time()
    }

    /// How long batching can delay a reply. A `kafka` non-voter learns its offsets from entries
    /// relayed by the hubs.
    pub fn batching_time(&self) -> Duration {
        self.config.latency_target * u32::from(self.traits().has_local_messages) * self.diameter()
            / 2
    }

    /// Whether the [response time](Plan::response_time) is within the node's request deadline. For
    /// `lin-kv` that is just under 1 s. Other workloads use the client timeout minus a margin; 1.5
    /// s is plenty on a fast enough network.
    pub fn can_reply_in_time(&self) -> bool {
        let deadline = if self.traits().has_short_timeout {
            Duration::from_millis(950)
        } else {
            CLIENT_TIMEOUT - Duration::from_millis(1500)
        };
        self.response_time() < deadline
    }

    /// How long the links need to carry a few copies of this many bytes. If bandwidth is shared,
    /// every other node may be sending to the same receiver.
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

    /// The extra time needed to push the whole load through small limits and limited bandwidth.
    /// Each round takes a round trip plus a delayed ack.
    fn backlog_time(&self) -> Duration {
        let round = self.max_backoff() / 3 + link::ack_delay(self.config.latency_target);
        round * self.count_rounds() + self.transmission_time(self.total_demand().bytes)
    }

    /// How long the nodes have to converge after the network heals.
    ///
    /// Delayed messages may still be in flight. After that, items travel two hops with one hub, or
    /// up to four with several. Each hop may have to wait out a full backoff, then a probe, its
    /// reply, the items and a batching delay. The replicated log needs extra time on top.
    pub fn recovery_limit(&self) -> Duration {
        if self.is_simple_partition {
            return SIMPLE_PARTITION_LIMIT;
        }
        let hop = self.max_backoff() + self.hop_time() + self.config.latency_target;
        MAX_DELAY * 2 + hop * self.diameter() + self.consensus_time() + self.backlog_time()
    }

    /// The deadline for the cluster to go quiet, given that it converged at `complete`.
    ///
    /// After both `complete` and the last delayed message, there may be one more delayed ack and,
    /// with some settings, one more retransmission. A final ack then tells each hub's guards to
    /// stop watching it. If that ack was dropped before the network healed, the guards ping the hub
    /// after a [pause](Plan::max_ping_wait). A node whose clock was set back raises its epoch and
    /// greets its neighbours again after twice the latency target.
    pub fn quiet_limit(&self, complete: Instant) -> Instant {
        let last = complete.max(self.heal + MAX_DELAY * 2);
        let greeting_delay = if self.has_clocks_set_back() {
            self.config.latency_target * 2
        } else {
            Duration::ZERO
        };
        last + greeting_delay
            + link::ack_delay(self.config.latency_target) * 2
            + self.max_ping_wait(last - Instant::ZERO)
            + self.max_backoff()
            + self.hop_time()
            + self.consensus_time()
            + self.backlog_time()
    }

    /// How long a connected component has to converge, even without a hub, provided no request
    /// arrives and no fault starts or ends after `since`.
    ///
    /// Returns `None` if messages are dropped at random, or if the workload uses the replicated
    /// log, which needs a majority of voters.
    ///
    /// See [`sync_time_without_hub`](Plan::sync_time_without_hub).
    pub fn component_sync_limit(&self, since: Instant) -> Option<Duration> {
        if self.has_changing_links {
            return Some(CHANGED_LINKS_LIMIT);
        }
        let has_limit = self.network.loss == 0.0 && !self.has_replicated_log();
        has_limit.then(|| self.sync_time_without_hub() + search_time(since, self.nodes))
    }

    /// How long the survivors have to converge once the network heals, while other nodes are still
    /// dead. Messages are no longer dropped, but a hub may have died after forwarding a value to
    /// only some nodes.
    ///
    /// If no node has anything to send, the death goes unnoticed until a guard's next ping. From
    /// there, recovery works as in any component without a hub. The replicated log needs extra time
    /// on top.
    pub fn survivors_limit(&self) -> Duration {
        let since_start = self.heal + MAX_DELAY * 2 - Instant::ZERO;
        self.max_ping_wait(since_start) + self.sync_time_without_hub() + self.consensus_time()
    }

    /// The longest wait for a guard's next ping, after watching for up to `watched`.
    ///
    /// The first pause is three times the sum of the round trip and the ack delay, and it doubles
    /// with each ping. After `n` pings, the guard has therefore waited 2^n - 1 times the first
    /// pause, which is at least three ack delays.
    fn max_ping_wait(&self, watched: Duration) -> Duration {
        let ack_delay = link::ack_delay(self.config.latency_target);
        let first_pauses = watched.div_duration_f64(ack_delay * 3) as u32 + 1;
        let first = (self.max_backoff() / 3 + ack_delay) * 3;
        first * (1 << first_pauses.ilog2().min(MAX_WATCH_DOUBLINGS))
    }

    /// How long connected nodes need to converge without a hub, assuming no messages are dropped.
    ///
    /// A node with new items notices after an ack delay that its hub is not replying. It searches
    /// for a backup hub, and then so does the first node to reply. Each search takes at most six
    /// rounds (one node, two, four and so on, out of 60) of one round trip each. Eight more round
    /// trips cover two probes, two digests and delivering the items, which up to four nodes may
    /// batch along the way. Before any of this, a link may have to wait out a full backoff, and
    /// delayed messages can arrive later still.
    fn sync_time_without_hub(&self) -> Duration {
        let round_trips = self.max_backoff() / 3 * (2 * 6 + 8);
        let batches = link::ack_delay(self.config.latency_target) + self.config.latency_target * 4;
        round_trips + batches + self.max_backoff() + MAX_DELAY * 2 + self.backlog_time()
    }

    /// How long one hop's messages and stalls can take.
    fn hop_time(&self) -> Duration {
        self.network.latency.min(MAX_DELAY) * HOP_LATENCIES + self.max_stall * HOP_TURNS
    }

    /// Extra time for the replicated log, if any: a few maximum voter timeouts. By then the leader
    /// can reach every voter and has all entries.
    fn consensus_time(&self) -> Duration {
        if self.has_replicated_log() {
            (VOTER_TIMEOUT + self.max_backoff()) * 4
        } else {
            Duration::ZERO
        }
    }

    /// The cap on a link's backoff: at least three times the longest round trip it could have
    /// measured.
    fn max_backoff(&self) -> Duration {
        let round_trip = match self.network.latency_dist {
            Distribution::Constant => self.network.latency * 2,
            Distribution::Jvm => (self.network.latency + JVM_MAX) * 2,
            Distribution::Uniform | Distribution::Exponential => self.network.latency * 8,
        };
        let round_trip = round_trip + self.max_stall * 2;
        BACKOFF_CAP.max((round_trip + Duration::from_millis(500)) * 3)
    }
}
