//! A run's [plan](super).
//!
//! A plan is drawn from a seed, and the run's time limits follow from it.

use std::collections::BTreeMap;
use std::time::Duration;

use hubcast::config::Config;
use hubcast::consensus::MAX_VOTERS;
use hubcast::limits::Limit;
use hubcast::time::Instant;
use hubcast::tree;

use crate::support::rng::Rng;
use crate::workloads::{self, Entry};
use crate::world::network::{Distribution, NetworkConfig};

mod changing_links;
mod display;
mod draw;
mod graphs;
mod journals;
mod limits;
mod load;
mod operator;
mod shrink;
mod slow_links;
mod steady;
mod time_limits;
mod traits;
mod values;

pub use limits::REQUEST_BYTES;
pub use load::{BULK_KEY_BYTES, Call, Stream};
pub use operator::Resize;
pub use shrink::shrink;
pub use slow_links::VALUE_FILLER;
pub use time_limits::{CHANGED_LINKS_LIMIT, CLIENT_TIMEOUT, DETOUR_LIMIT};
pub use traits::Traits;
pub use values::Substitutes;

/// The cap on each latency, and on the extra delay for reordering. Uncapped, an exponential latency
/// could exceed any time limit.
pub const MAX_DELAY: Duration = Duration::from_secs(2);

/// Everything that defines a run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    /// Also seeds the network's random events.
    pub seed: u64,
    /// The number of nodes, including any that are only sometimes on the node list.
    pub nodes: usize,
    /// The length of the first node list, if there are resizes.
    pub first_nodes: Option<usize>,
    /// Sorted by time. They do not overlap, and end before the network heals.
    pub resizes: Vec<Resize>,
    /// The nodes' settings, including the workload.
    pub config: Config,
    /// The limits that are below their defaults.
    pub small_limits: BTreeMap<Limit, usize>,
    /// The minimum journal size for compaction, in bytes.
    pub min_compaction_length: u64,
    /// The probability that a node compacts its journal after a turn, however short the journal is.
    pub compaction_chance: f64,
    /// Free space on each disk for the compacted journal, in bytes. `None` means unlimited.
    pub compaction_room: Option<usize>,
    /// Whether the replicated log's state is large enough to be sent and stored in several parts.
    pub has_large_state: bool,
    pub network: NetworkConfig,
    /// `None` means unlimited.
    pub bandwidth: Option<Bandwidth>,
    /// The longest stall. Zero disables stalls.
    pub max_stall: Duration,
    /// The mean time between a node's stalls.
    pub mean_stall_gap: Duration,
    /// The probability that a message is delayed for reordering.
    pub reorder: f64,
    /// Sorted by time.
    pub requests: Vec<Request>,
    /// What a set gets in place of some of the requests' integers.
    pub substitutes: Substitutes,
    /// The extra requests in a [steady run](Plan::is_steady).
    pub streams: Vec<Stream>,
    pub faults: Vec<Fault>,
    /// When the network heals. All faults end by then, except that dead nodes stay dead until the
    /// survivors have been checked.
    pub heal: Instant,
    /// Rolling restarts after the network heals. Each waits until all other nodes are up, caught up
    /// and quiet, so nothing may be lost.
    pub restarts: Vec<Restart>,
    /// Whether the only fault is a hub partition, with default settings and a steady load. All
    /// nodes must then have all values within 1.3 s of healing.
    pub is_simple_partition: bool,
    /// Whether the only fault is a long series of partial partitions, in a small cluster with
    /// default settings. Connected nodes must then converge within a minute of each change.
    pub has_changing_links: bool,
    /// The size of the one large value in a run whose links are slow. If no link fails, no node
    /// may be sent that value more than twice. If one does, small values must not wait for it.
    pub large_value_bytes: Option<usize>,
}

/// The bandwidth of the links between nodes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Bandwidth {
    pub bytes_per_second: u64,
    /// Whether all links into a node share the bandwidth. Otherwise it applies per direction.
    pub is_shared: bool,
    /// When the bandwidth limit takes effect.
    pub start: Instant,
}

impl Bandwidth {
    /// Draws 2 to 4 Mbit/s. Faster links would need states that take too long to simulate.
    fn draw(rng: &mut Rng) -> Bandwidth {
        Bandwidth {
            bytes_per_second: 1000 * (250 + rng.below(251)),
            is_shared: rng.chance(0.5),
            start: Instant::ZERO,
        }
    }

    /// The time to transmit this many bytes.
    pub fn time_for(self, bytes: usize) -> Duration {
        Duration::from_micros(bytes as u64 * 1_000_000 / self.bytes_per_second)
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Request {
    /// When the node receives the request.
    pub time: Instant,
    pub node: usize,
    /// The value to send. Workloads without such values use it to derive the request.
    pub value: i64,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Fault {
    pub start: Instant,
    pub end: Instant,
    pub effect: FaultEffect,
}

#[derive(Clone, Debug, PartialEq)]
pub enum FaultEffect {
    /// Messages in these directions (source, destination) are dropped. The string names the
    /// partition.
    Partition(&'static str, Vec<(usize, usize)>),
    /// The node is paused.
    Pause(usize),
    /// Nodes are killed, then restarted when the fault ends.
    Kill(Kill),
}

/// One step of a rolling restart.
#[derive(Clone, Debug, PartialEq)]
pub struct Restart {
    /// How long the node stays down.
    pub pause: Duration,
    /// The node to kill, and the state it restarts in.
    pub kill: Kill,
}

/// The nodes a fault kills, and the state they restart in.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Kill {
    pub nodes: Vec<usize>,
    /// Each node crashes mid-write, after this many more disk operations. With `None`, or without a
    /// journal, it is killed at once.
    pub crash_after: Option<u64>,
    /// Whether that disk operation merely fails instead. The node then carries on or exits, as the
    /// real process does.
    pub is_disk_error: bool,
    /// Decides which unsynced data survives.
    pub disk_seed: u64,
    /// The epoch the nodes restart with, if their clocks were set back.
    pub earlier_epoch: Option<u64>,
    /// Whether the nodes' journals are lost.
    pub is_journal_lost: bool,
    /// Whether an operator chooses to replace the disk. The kill is then skipped unless the manual
    /// allows it.
    pub is_planned: bool,
    /// The nodes whose journals are replaced by older copies, and when each copy was made.
    pub copies: BTreeMap<usize, Instant>,
    /// If set, the nodes restart with an [earlier cluster's](Plan::earlier_cluster) journals as of
    /// this time, provided a majority of the other voters know the current cluster ID.
    pub stale_at: Option<Instant>,
}

/// Whether the voters matching `is_member` hold a majority. With an even number of voters, the
/// first gets two votes.
pub fn is_majority(voters: usize, is_member: impl Fn(&usize) -> bool) -> bool {
    let extra = usize::from(voters.is_multiple_of(2));
    let votes = (0..voters).filter(&is_member).count() + extra * usize::from(is_member(&0));
    votes > (voters + extra) / 2
}

impl Kill {
    /// Draws a kill that stops these nodes at once, and leaves their journals and clocks alone.
    fn draw_plain(nodes: Vec<usize>, rng: &mut Rng) -> Kill {
        Kill {
            nodes,
            disk_seed: rng.next(),
            ..Kill::default()
        }
    }
}

impl Fault {
    pub fn kill(&self) -> Option<&Kill> {
        match &self.effect {
            FaultEffect::Kill(kill) => Some(kill),
            _ => None,
        }
    }
}

impl FaultEffect {
    /// The affected node, if the fault pauses, kills or isolates exactly one.
    pub fn victim(&self, nodes: usize) -> Option<usize> {
        match self {
            FaultEffect::Pause(node) => Some(*node),
            FaultEffect::Kill(kill) => (kill.nodes.len() == 1).then(|| kill.nodes[0]),
            FaultEffect::Partition(_, cut) => (0..nodes).find(|&node| {
                cut.len() == 2 * (nodes - 1) && cut.iter().all(|&(a, b)| a == node || b == node)
            }),
        }
    }

    /// Whether the fault affects any node.
    fn has_effect(&self) -> bool {
        match self {
            FaultEffect::Partition(_, directions) => !directions.is_empty(),
            FaultEffect::Pause(_) => true,
            FaultEffect::Kill(kill) => !kill.nodes.is_empty(),
        }
    }
}

impl Plan {
    /// Whether this is a *steady run*: continuous load, at most one fault, and no other message
    /// loss. Such runs are simple enough to put bounds on latency and cost.
    pub fn is_steady(&self) -> bool {
        !self.streams.is_empty()
    }

    pub fn entry(&self) -> Entry {
        workloads::entry(self.config.workload)
    }

    pub fn traits(&self) -> Traits {
        Traits::of(self.config.workload)
    }

    pub fn has_journals(&self) -> bool {
        self.config.data_dir.is_some()
    }

    /// Whether this node dies and stays dead until the survivors have been checked.
    fn stays_dead(&self, node: usize) -> bool {
        self.faults
            .iter()
            .filter(|fault| fault.end > self.heal)
            .filter_map(Fault::kill)
            .any(|kill| kill.nodes.contains(&node))
    }

    /// When the whole cluster starts to recover: when the network heals or the dead nodes restart.
    pub fn recovery_start(&self) -> Instant {
        self.faults
            .iter()
            .map(|fault| fault.end)
            .fold(self.heal, Instant::max)
    }

    /// The same plan, except that the faults, requests and healing from `from` on come `delay`
    /// later.
    pub fn postpone(&self, from: Instant, delay: Duration) -> Plan {
        let mut plan = self.clone();
        let faults = plan.faults.iter_mut();
        let times = faults
            .flat_map(|fault| [&mut fault.start, &mut fault.end])
            .chain(plan.requests.iter_mut().map(|request| &mut request.time))
            .chain([&mut plan.heal]);
        for time in times.filter(|time| **time >= from) {
            *time = *time + delay;
        }
        plan
    }

    /// Whether any node restarts with its clock set back.
    fn has_clocks_set_back(&self) -> bool {
        let restarts = self.restarts.iter().map(|restart| &restart.kill);
        self.faults
            .iter()
            .filter_map(Fault::kill)
            .chain(restarts)
            .any(|kill| kill.earlier_epoch.is_some())
    }

    pub fn hubs(&self) -> usize {
        self.config
            .hubs
            .unwrap_or_else(|| tree::default_hubs(self.nodes))
    }

    /// Whether the workload can make progress with only these nodes. The replicated log needs a
    /// majority of its voters.
    fn has_majority(&self, is_alive: impl Fn(&usize) -> bool) -> bool {
        !self.has_replicated_log() || is_majority(self.nodes.min(MAX_VOTERS), is_alive)
    }

    /// Whether no node can measure a round trip above 10 ms.
    pub fn has_fast_network(&self) -> bool {
        self.has_round_trips_below(Duration::from_millis(10))
    }

    /// Whether all measurable round trips are shorter than `time`.
    pub fn has_round_trips_below(&self, time: Duration) -> bool {
        let is_pause = |fault: &Fault| matches!(fault.effect, FaultEffect::Pause(_));
        self.network.latency * 2 < time
            && self.bandwidth.is_none()
            && self.network.latency_dist == Distribution::Constant
            && self.reorder == 0.0
            && self.max_stall.is_zero()
            && !self.faults.iter().any(is_pause)
    }

    /// Whether the workload needs the replicated log.
    pub fn has_replicated_log(&self) -> bool {
        self.config.workload.has_log()
    }
}
