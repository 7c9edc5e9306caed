//! A model of a small cluster whose hub dies after a message is dropped.
//!
//! **Invariant:** all live nodes eventually hold the same items.
//!
//! The search explores every history within the [`Bounds`], using real nodes in virtual time. Any
//! message may be dropped, and a node may die before any of its turns. Exactly when it dies between
//! two turns makes no difference. A history may begin with restarts that leave nodes empty.
//!
//! A history ends when all live nodes hold the same items, because no fault can change that. If
//! this takes longer than [`LIMIT`] after the last fault, the invariant is violated. The panic then
//! shows the history with the fewest faults, as a story for `./run.sh trace --bin hubcast`.
//!
//! The nodes are guaranteed to survive up to **three faults**: if one is the hub's death, at least
//! one of its three guards (see `watch.rs`) remains.

use super::cluster::{Due, GossipCluster, Packet};
use super::*;
use crate::test_size::full_or_reduced;

/// How long the live nodes have to converge after the last fault.
///
/// A guard first pings a silent hub after 3 × (round trip + ack delay). That is 8 s on an
/// unmeasured link, and doubles up to 128 s. The rest covers the ping's timeout and the search for
/// a backup hub.
const LIMIT: Duration = secs(150);

/// A request's arrival time, in ms from the start, and the node that receives it.
type Request = (u64, usize);

/// An item for a leaf, an item for the root, and two items in quick succession.
const REQUESTS: [&[Request]; 3] = [&[(0, 2)], &[(0, 0)], &[(0, 1), (150, 2)]];

#[derive(Clone, Copy, Debug)]
struct Bounds {
    nodes: usize,
    /// The first `hubs` nodes are hubs.
    hubs: usize,
    /// How much link latencies [differ](Cluster::new), in milliseconds.
    slope: i64,
    /// Whether the links were measured before the first request.
    is_warm: bool,
    /// The nodes that restart without a journal, just before the first request.
    restarted: &'static [usize],
    requests: &'static [Request],
    /// The number of messages that the network may drop.
    losses: usize,
    /// The number of nodes that may die.
    deaths: usize,
    /// Only the first `killable` nodes may die.
    killable: usize,
}

#[derive(Clone, Copy, Debug)]
enum Fault {
    /// A dropped message: its send time, source and destination.
    Loss(Instant, usize, usize),
    /// A node's death: the time of its last turn, and the node.
    Death(Instant, usize),
}

/// An exhaustive search of the histories within the bounds.
struct Search {
    bounds: Bounds,
    start: Instant,
    /// The faults in the current history.
    faults: Vec<Fault>,
    /// The number of completed histories.
    histories: usize,
    /// The slowest convergence seen so far, measured from the last fault.
    longest: Duration,
    /// The smallest counterexample so far: its fault count and its script.
    violation: Option<(usize, String)>,
}

impl Search {
    /// Explores all continuations of the current history. The last fault was at `since`, and
    /// `requests` are still to come.
    fn explore(
        &mut self,
        mut cluster: GossipCluster,
        mut requests: &[Request],
        mut since: Instant,
    ) {
        let faults = self.faults.len();
        let is_death = |fault: &&Fault| matches!(fault, Fault::Death(..));
        let deaths = self.faults.iter().filter(is_death).count();
        let may_die = deaths < self.bounds.deaths;
        let may_drop = faults - deaths < self.bounds.losses;
        while self
            .violation
            .as_ref()
            .is_none_or(|(fewest, _)| *fewest > faults)
        {
            let next = cluster.next_event();
            if let Some(((at, node), later)) = requests.split_first() {
                let at = self.start + ms(*at);
                if next.is_none_or(|(next, _)| next >= at) {
                    cluster.now = at;
                    if cluster.last_turn(*node).is_some() {
                        let item = self.bounds.requests.len() - later.len();
                        cluster.broadcast(*node, item as u32);
                    }
                    (requests, since) = (later, at);
                    continue;
                }
            } else if cluster.is_settled() {
                self.histories += 1;
                self.longest = self.longest.max(cluster.now - since);
                return;
            }
            let Some((at, event)) = next.filter(|(at, _)| *at <= since + LIMIT) else {
                self.violation = Some((faults, self.describe(&cluster)));
                return;
            };
            let (Due::Timer(node) | Due::Arrival(node)) = event;
            if let Some(last_turn) = cluster.last_turn(node) {
                if may_die && node < self.bounds.killable {
                    let mut other = cluster.clone();
                    other.kill(node);
                    self.explore_with(Fault::Death(last_turn, node), other, requests, at);
                }
                if may_drop && event == Due::Arrival(node) {
                    let mut other = cluster.clone();
                    let Packet { src, sent_at, .. } = other.take_packet();
                    self.explore_with(Fault::Loss(sent_at, src, node), other, requests, at);
                }
            }
            cluster.handle(event);
        }
    }

    /// Explores all continuations that start with this fault.
    fn explore_with(
        &mut self,
        fault: Fault,
        after: GossipCluster,
        requests: &[Request],
        at: Instant,
    ) {
        self.faults.push(fault);
        self.explore(after, requests, at);
        self.faults.pop();
    }

    /// The current history as a script, with comments for what scripts cannot express.
    fn describe(&self, cluster: &GossipCluster) -> String {
        let millis = |at: Instant| (at - self.start).as_millis() as u64;
        let requests = self.bounds.requests.iter().zip(1..);
        let requests =
            requests.map(|((at, node), item)| (*at, format!("broadcast n{node} {item}")));
        let faults = self.faults.iter().map(|fault| match fault {
            Fault::Loss(at, src, dest) => (millis(*at), format!("lose n{src} n{dest}")),
            Fault::Death(at, node) => (millis(*at) + 1, format!("kill n{node}")),
        });
        let restart = self
            .bounds
            .restarted
            .iter()
            .flat_map(|node| ["kill", "start"].map(|verb| (0, format!("{verb} n{node}"))));
        // List a drop before the request that triggers the dropped message.
        let mut steps: Vec<(u64, String)> = restart.chain(faults).chain(requests).collect();
        steps.sort_by_key(|(at, _)| *at);
        steps.push((millis(cluster.now), "end".to_owned()));
        let Bounds {
            nodes, hubs, slope, ..
        } = self.bounds;
        let settings = format!("# hubs: {hubs}, slope: {slope}\nnodes {nodes}");
        let warm = self.bounds.is_warm.then(|| "warm".to_owned());
        let steps = steps.iter().map(|(at, step)| format!("{at} {step}"));
        let held = cluster
            .held()
            .map(|(node, held)| format!("# n{node} holds {held:?}"));
        let lines = [settings].into_iter().chain(warm).chain(steps).chain(held);
        lines.collect::<Vec<_>>().join("\n")
    }
}

fn check_all(bounds: Bounds) {
    let mut cluster = GossipCluster::start(bounds.nodes, bounds.hubs, bounds.slope, bounds.is_warm);
    for &node in bounds.restarted {
        cluster.restart(node);
    }

    let start = cluster.now;
    let mut search = Search {
        bounds,
        start,
        faults: Vec::new(),
        histories: 0,
        longest: Duration::ZERO,
        violation: None,
    };
    search.explore(cluster, bounds.requests, start);
    if let Some((_, story)) = search.violation {
        panic!("the live nodes should converge, but did not in this history:\n{story}");
    }
    let Search {
        histories, longest, ..
    } = search;
    println!("{histories} histories, settled after {longest:?} at the latest: {bounds:?}");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn live_nodes_converge_despite_two_drops_and_a_dead_hub() {
    let clusters = [(3, 1, 2), (4, 1, 2), (5, 1, 2), (6, 2, 2), (7, 3, 2)];
    for &(nodes, hubs, losses) in full_or_reduced(&clusters[..], &clusters[..3]) {
        for (requests, is_warm) in REQUESTS.into_iter().flat_map(|r| [(r, false), (r, true)]) {
            check_all(Bounds {
                nodes,
                hubs,
                slope: 0,
                is_warm,
                restarted: &[],
                requests,
                losses,
                deaths: 1,
                killable: hubs,
            });
        }
    }
}

/// `cargo test gossip::tests::model -- --ignored --nocapture`
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn live_nodes_converge_despite_drops_and_deaths() {
    let later: [&[Request]; 3] = [
        &[(0, 0), (150, 1)],
        &[(0, 1), (500, 1)],
        &[(0, 2), (1700, 1)],
    ];
    let clusters = [(4, 1), (5, 1), (6, 2), (7, 3)];
    for &(nodes, hubs) in full_or_reduced(&clusters[..], &clusters[..1]) {
        for (slope, (losses, deaths)) in [0, 7, -7]
            .into_iter()
            .flat_map(|s| [(s, (2, 1)), (s, (1, 2))])
        {
            for (requests, is_warm) in REQUESTS
                .into_iter()
                .chain(later)
                .flat_map(|r| [(r, false), (r, true)])
            {
                check_all(Bounds {
                    nodes,
                    hubs,
                    slope,
                    is_warm,
                    restarted: &[],
                    requests,
                    losses,
                    deaths,
                    killable: nodes,
                });
            }
        }
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_restarted_node_catches_up_despite_drops_and_a_death() {
    // Without a request, the restarted node greets its neighbours after a second.
    let around_greetings: [&[Request]; 2] = [&[], &[(1150, 1)]];
    for (nodes, hubs, losses) in [(3, 1, 2), (4, 1, 2), (6, 2, 1)] {
        for restarted in [&[0][..], &[1], &[2], &[0, 1], &[0, 2]] {
            for requests in REQUESTS.into_iter().chain(around_greetings) {
                check_all(Bounds {
                    nodes,
                    hubs,
                    slope: 0,
                    is_warm: true,
                    restarted,
                    requests,
                    losses,
                    deaths: 1,
                    killable: nodes,
                });
            }
        }
    }
}
