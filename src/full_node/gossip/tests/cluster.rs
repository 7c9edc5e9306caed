//! A small cluster in virtual time. Each node is a real [`Gossip`] plus a set of numbers, and
//! nothing is serialised to JSON.
//!
//! The caller controls each event: [`next_event`](Cluster::next_event) returns it, and
//! [`handle`](Cluster::handle) applies it. Cloning a cluster is cheap, so a test can try several
//! outcomes.

use std::collections::VecDeque;
use std::rc::Rc;

use super::*;
use crate::event::Level;
use crate::test_random::Random;

#[derive(Clone, Debug)]
pub struct GossipCluster {
    pub now: Instant,
    /// The nodes' settings, with the epoch of the latest start.
    config: Config,
    /// The nodes, or `None` if dead. Clones of the cluster share them copy-on-write.
    nodes: Vec<Option<Rc<Member>>>,
    /// The messages in flight, in arrival order.
    packets: VecDeque<Packet>,
    /// The base latency, in milliseconds.
    pub latency: i64,
    /// Extra latency at each end, in milliseconds per position in the node list. 0 makes all links
    /// equal.
    slope: i64,
    /// If set, each message takes a random time between zero and twice its link's latency.
    jitter: Option<Random>,
    /// The `(src, dest)` pairs whose next message is dropped.
    losses: Vec<(usize, usize)>,
    /// The `(src, dest)` pairs between which every message is dropped.
    cuts: Rc<BTreeSet<(usize, usize)>>,
    /// How many messages the nodes have sent.
    pub sent: usize,
    /// The route of every item.
    pub route: Route,
}

#[derive(Clone, Debug)]
struct Member {
    gossip: Gossip<u32>,
    held: BTreeSet<u32>,
    /// When the node's last turn ended.
    last_turn: Instant,
    /// When its next turn is due.
    timer: Option<Instant>,
}

impl Member {
    fn start(config: &Config, now: Instant, node: usize, nodes: usize) -> Rc<Member> {
        let ids: Vec<String> = (0..nodes).map(|node| format!("n{node}")).collect();
        let gossip = Gossip::new(config, Default::default(), now, &ids[node], &ids).unwrap();
        Rc::new(Member {
            timer: gossip.poll_timeout(),
            gossip,
            held: BTreeSet::new(),
            last_turn: now,
        })
    }
}

/// A message in flight.
#[derive(Clone, Debug)]
pub struct Packet {
    pub src: usize,
    pub dest: usize,
    pub sent_at: Instant,
    arrives_at: Instant,
    pub segment: Segment<u32>,
    /// The sender's items, if the segment is a digest.
    digest: Option<BTreeSet<u32>>,
}

/// What happens next in a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Due {
    /// One of this node's timers fires.
    Timer(usize),
    /// The next message reaches this node.
    Arrival(usize),
}

impl GossipCluster {
    /// A cluster whose nodes have sent nothing yet.
    pub fn new(nodes: usize, hubs: usize, slope: i64) -> GossipCluster {
        let config = Config {
            hubs: Some(hubs),
            ..Config::default()
        };
        GossipCluster {
            slope,
            ..GossipCluster::with_config(nodes, config)
        }
    }

    pub fn with_target(nodes: usize, within: Duration) -> GossipCluster {
        let config = Config {
            latency_target: within,
            ..Config::default()
        };
        GossipCluster::with_config(nodes, config)
    }

    pub fn with_latency(nodes: usize, latency: i64) -> GossipCluster {
        GossipCluster {
            latency,
            ..GossipCluster::new(nodes, 1, 0)
        }
    }

    pub fn with_jitter(nodes: usize, latency: i64, seed: u64) -> GossipCluster {
        GossipCluster {
            jitter: Some(Random::new(seed)),
            ..GossipCluster::with_latency(nodes, latency)
        }
    }

    fn with_config(nodes: usize, config: Config) -> GossipCluster {
        let start = |node| Some(Member::start(&config, Instant::ZERO, node, nodes));
        GossipCluster {
            now: Instant::ZERO,
            nodes: (0..nodes).map(start).collect(),
            config,
            packets: VecDeque::new(),
            latency: 100,
            slope: 0,
            jitter: None,
            losses: Vec::new(),
            cuts: Rc::default(),
            sent: 0,
            route: Route::All,
        }
    }

    /// An idle cluster in which every node has sent an item, so all links are measured.
    pub fn warm(nodes: usize, hubs: usize, slope: i64) -> GossipCluster {
        let mut cluster = GossipCluster::new(nodes, hubs, slope);
        (0..nodes).for_each(|node| cluster.broadcast(node, 1000 + node as u32));
        cluster.run(secs(60));
        assert!(cluster.is_settled() && cluster.next_event().is_none());
        cluster
    }

    /// A [`warm`](GossipCluster::warm) cluster, or else a [`new`](GossipCluster::new) one.
    pub fn start(nodes: usize, hubs: usize, slope: i64, is_warm: bool) -> GossipCluster {
        let create = if is_warm { Self::warm } else { Self::new };
        create(nodes, hubs, slope)
    }

    /// Runs without faults for `time`, and returns the messages delivered.
    pub fn run(&mut self, time: Duration) -> Vec<Packet> {
        let end = self.now + time;
        let mut arrived = Vec::new();
        while let Some((_, event)) = self.next_event().filter(|(at, _)| *at <= end) {
            if let Due::Arrival(_) = event {
                arrived.extend(self.packets.front().cloned());
            }
            self.handle(event);
        }
        self.now = end;
        arrived
    }

    /// The next event and its time; `None` if the cluster is idle.
    pub fn next_event(&self) -> Option<(Instant, Due)> {
        let timers = self.live().filter_map(|(node, member)| {
            let at = member.timer?;
            Some((at.max(self.now), Due::Timer(node)))
        });
        let first = self.packets.front();
        let arrival = first.map(|packet| (packet.arrives_at, Due::Arrival(packet.dest)));
        // The first minimum wins, so timers fire before messages arrive, as in the testbed.
        timers.chain(arrival).min_by_key(|(at, _)| *at)
    }

    /// Applies the next event.
    pub fn handle(&mut self, event: Due) {
        match event {
            Due::Timer(node) => {
                let (at, _) = self.next_event().unwrap();
                self.now = at;
                self.end_turn(node);
            }
            Due::Arrival(node) => {
                let packet = self.take_packet();
                if self.nodes[node].is_some() {
                    self.receive(packet);
                }
            }
        }
    }

    /// Takes the next message from the network. It is dropped unless the caller delivers it.
    pub fn take_packet(&mut self) -> Packet {
        let packet = self.packets.pop_front().unwrap();
        self.now = packet.arrives_at;
        packet
    }

    /// Submits an item to a node, as a client would.
    pub fn broadcast(&mut self, node: usize, item: u32) {
        let (now, route) = (self.now, self.route);
        let member = self.member(node);
        assert!(
            member.held.insert(item),
            "item {item} should be new to n{node}"
        );
        member.gossip.spread_on_route(now, &item, route, None);
        self.end_turn(node);
    }

    /// Reads a node's items, as a client would.
    pub fn read(&mut self, node: usize) {
        let now = self.now;
        self.member(node).gossip.handle_read(now);
        self.end_turn(node);
    }

    /// Drops the next message from `src` to `dest`.
    pub fn drop_next(&mut self, src: usize, dest: usize) {
        self.losses.push((src, dest));
    }

    /// Cuts these links, and repairs all others.
    pub fn cut(&mut self, links: &[(usize, usize)]) {
        let directions = links.iter().flat_map(|&(a, b)| [(a, b), (b, a)]);
        self.cuts = Rc::new(directions.collect());
    }

    /// Also cuts the direction from `src` to `dest`.
    pub fn cut_one_way(&mut self, src: usize, dest: usize) {
        Rc::make_mut(&mut self.cuts).insert((src, dest));
    }

    pub fn is_cut(&self, src: usize, dest: usize) -> bool {
        self.cuts.contains(&(src, dest))
    }

    /// Cancels any pending drops.
    pub fn heal(&mut self) {
        self.losses.clear();
    }

    /// Kills a node. Messages it has already sent still arrive.
    pub fn kill(&mut self, node: usize) {
        self.nodes[node] = None;
    }

    /// Restarts a node without a journal. Messages in flight reach its new incarnation.
    pub fn restart(&mut self, node: usize) {
        self.config.epoch += 1;
        let member = Member::start(&self.config, self.now, node, self.nodes.len());
        self.nodes[node] = Some(member);
    }

    /// When a node last had a turn; `None` if it is dead.
    pub fn last_turn(&self, node: usize) -> Option<Instant> {
        self.nodes[node].as_ref().map(|member| member.last_turn)
    }

    /// Whether all live nodes hold the same items and no new ones are in flight to them. Once true,
    /// this stays true until a request or a restart.
    pub fn is_settled(&self) -> bool {
        let mut live = self.live();
        let Some((_, first)) = live.next() else {
            return true;
        };
        let is_for_live_node = |packet: &&Packet| self.nodes[packet.dest].is_some();
        let packets = self.packets.iter().filter(is_for_live_node);
        let mut items = packets.flat_map(|packet| &packet.segment.items);
        live.all(|(_, member)| member.held == first.held)
            && items.all(|item| first.held.contains(item))
    }

    /// How many links the live nodes have, open or not.
    pub fn count_links(&self) -> usize {
        self.live()
            .map(|(_, member)| member.gossip.links().count())
            .sum()
    }

    /// The items that each live node holds.
    pub fn held(&self) -> impl Iterator<Item = (usize, &BTreeSet<u32>)> {
        self.live().map(|(node, member)| (node, &member.held))
    }

    fn live(&self) -> impl Iterator<Item = (usize, &Member)> {
        self.nodes
            .iter()
            .enumerate()
            .filter_map(|(node, member)| Some((node, &**member.as_ref()?)))
    }

    fn member(&mut self, node: usize) -> &mut Member {
        Rc::make_mut(self.nodes[node].as_mut().expect("the node should be alive"))
    }

    /// Delivers a message, as [`Node`](crate::node::Node) does.
    fn receive(&mut self, packet: Packet) {
        let (now, route) = (self.now, self.route);
        let Member { gossip, held, .. } = self.member(packet.dest);
        let (src, segment) = (format!("n{}", packet.src), &packet.segment);
        let delivery = gossip
            .handle_segment(now, &src, segment, &mut no_events())
            .unwrap();
        let Some(delivery) = delivery else {
            return self.end_turn(packet.dest);
        };

        for item in &segment.items {
            if held.insert(*item) {
                gossip.spread_on_route(now, item, route, Some(delivery));
            }
        }
        if let Some(digest) = packet.digest
            && gossip.needs_digest(delivery.from)
        {
            let missing = held.difference(&digest).copied().collect();
            gossip.queue_missing_items(now, delivery.from, missing);
        }
        self.end_turn(packet.dest);
    }

    /// Ends a node's turn, and sends its messages.
    fn end_turn(&mut self, src: usize) {
        let (now, base, slope) = (self.now, self.latency, self.slope);
        let Member {
            gossip,
            held,
            last_turn,
            timer,
        } = self.member(src);
        *last_turn = now;
        gossip.end_turn(now, &mut no_events());
        let mut packets = Vec::new();
        let latency = |dest: usize| base + slope * (src + dest) as i64;
        while let Some((dest, segment)) = gossip.poll_transmit(&mut no_events()) {
            let dest = dest[1..].parse().unwrap();
            packets.push(Packet {
                src,
                dest,
                sent_at: now,
                arrives_at: now + ms(latency(dest) as u64),
                digest: segment.digest.then(|| held.clone()),
                segment,
            });
            assert!(packets.len() < 1000, "n{src} should stop sending");
        }
        *timer = gossip.poll_timeout();

        self.sent += packets.len();
        packets.retain(|packet| !self.is_cut(packet.src, packet.dest));
        for mut packet in packets {
            let link = (packet.src, packet.dest);
            if let Some(loss) = self.losses.iter().position(|pair| *pair == link) {
                self.losses.remove(loss);
                continue;
            }
            if let Some(random) = &mut self.jitter {
                let millis = random.below(2 * latency(packet.dest) as usize);
                packet.arrives_at = now + ms(millis as u64);
            }

            let earlier = |other: &Packet| other.arrives_at <= packet.arrives_at;
            let index = self.packets.partition_point(earlier);
            self.packets.insert(index, packet);
        }
    }
}

/// A throwaway event log.
fn no_events() -> Events {
    Events::new(Level::Error)
}
