//! Executes one plan on a cluster in virtual time.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use hubcast::cluster::ClusterId;
use hubcast::json::Json;
use hubcast::limits::Limits;
use hubcast::link::{self, LinkState};
use hubcast::message::Message;
use hubcast::stdio::MAX_LINE;
use hubcast::time::Instant;

use super::invariants::{Invariants, create_checker};
use super::plan::{CHANGED_LINKS_LIMIT, Call, MAX_DELAY, Plan};
use super::statistics::{Counter, Statistics};
use crate::sim::nodes::cluster::{self, Cluster, Next};
use crate::sim::world::network::Network;
use crate::support::rng::Rng;
use clients::Clients;
use cost::CatchUp;
use progress::Progress;
use traffic::Traffic;
use wires::Wires;

mod checks;
mod clients;
mod cost;
mod faults;
mod journals;
mod large_state;
mod operator;
mod progress;
mod traffic;
mod wires;

/// The largest runs take a few hundred thousand steps. Exceeding this limit means a message storm.
const MAX_STEPS: u64 = 20_000_000;

/// How many bytes of a line to quote in a failure.
const MAX_QUOTED: usize = 1000;

/// How many times a steady run is [audited](Run::audit) before the network heals.
const AUDITS: u32 = 8;

/// A message between nodes, with the fields the test needs.
#[derive(Clone, Debug)]
struct Packet {
    src: usize,
    dest: usize,
    /// The sender's epoch, and the latest epoch it has seen from the receiver. `None` for `direct`
    /// and `census` messages, which are not sent over a link.
    epochs: Option<(u64, u64)>,
    line: Rc<[u8]>,
    items: Rc<[Json<'static>]>,
}

#[derive(Debug)]
enum Planned {
    /// A node receives requests with these values in one turn.
    Requests(usize, Vec<i64>),
    /// A node receives this many stream requests in one turn.
    Calls(usize, Call, usize),
    /// The first node receives the requests that build a large state.
    LargeState,
    /// A node receives an operation's follow-up request.
    FollowUp(usize, Vec<u8>),
    Deliver(Packet),
    BeginFault(usize),
    EndFault(usize),
    /// The time limit for some requests to reach their components is up.
    CheckComponents,
    /// This node's journal is copied, so that a later fault can restore it as of this time.
    CopyJournal(usize, Instant),
    /// A node comes back up during a rolling restart.
    EndRestart(usize),
    BeginResize(usize),
    /// This node stops for a resize.
    Stop(usize),
    /// This node gets the new node list.
    Relist(usize),
    /// The network stops dropping, duplicating and reordering messages. All faults have ended, but
    /// some nodes may still be dead.
    Heal,
}

/// The deadlines of one recovery. The nodes must first converge, and then go quiet.
struct Recovery {
    converge_by: Instant,
    converged_at: Option<Instant>,
    /// Follows from `converged_at`, and is cached because it is slow to compute.
    quiet_by: Option<Instant>,
}

impl Recovery {
    fn new(converge_by: Instant) -> Recovery {
        Recovery {
            converge_by,
            converged_at: None,
            quiet_by: None,
        }
    }

    /// Whether the nodes should have converged before `time`, and have not.
    fn is_overdue(&self, time: Instant) -> bool {
        self.converged_at.is_none() && time > self.converge_by
    }
}

struct Run<'a> {
    plan: &'a Plan,
    cluster: Cluster<Planned>,
    limits: Limits,
    network: Network,
    wires: Wires,
    rng: Rng,
    /// Decides when journals are compacted.
    compaction_rng: Rng,
    /// The number of rolling restarts so far.
    restarts: usize,
    /// For each node, the number of active faults that pause it.
    pauses: Vec<u32>,
    /// For each node, the number of active faults that keep it down.
    kills: Vec<u32>,
    /// The planned kills that the operator has called off, by fault.
    skipped: BTreeSet<usize>,
    /// The length of the latest node list.
    size: usize,
    /// The length of each node's own list. A node that is not on it stays down.
    lists: Vec<usize>,
    /// The length of each node's previous list, whose messages may still be in flight.
    former_lists: Vec<Option<usize>>,
    /// Journal copies, by node and time.
    copies: BTreeMap<(usize, Instant), Vec<u8>>,
    /// The ID of the earlier cluster, once nodes have restarted with its journals.
    stale_id: Option<ClusterId>,
    epochs: Vec<u64>,
    /// For each (node, neighbour), the latest neighbour epoch seen by the node's current
    /// incarnation.
    seen_epochs: BTreeMap<(usize, usize), u64>,
    /// Each node's links after its last turn, by neighbour.
    links: Vec<BTreeMap<usize, LinkState>>,
    /// When partitions dropped a message, since the components were last checked.
    dropped_at: Vec<Instant>,
    is_healed: bool,
    /// When recovery began: the network healed, the dead nodes restarted, or the latest final
    /// requests were sent.
    recovery_start: Instant,
    /// When connectivity last changed: a fault began or ended, or a node crashed.
    last_change: Instant,
    /// When each node last received a request.
    last_request: Vec<Instant>,
    /// When each node last received a request with a new item.
    last_new_item: Vec<Instant>,
    clients: Clients,
    traffic: Traffic,
    catch_up: CatchUp,
    /// When each term of the replicated log first appeared in a message.
    terms: BTreeMap<u64, Instant>,
    invariants: Box<dyn Invariants>,
    statistics: Statistics,
}

/// Runs a plan.
///
/// # Errors
///
/// Names the time, the node and the violated invariant.
pub fn run(plan: &Plan) -> Result<Statistics, String> {
    let mut run = Run::new(plan);
    run.run_to_end()
        .map_err(|text| format!("at {} s: {text}", run.cluster.now()))?;
    Ok(run.statistics)
}

/// Like [`run`], but turns a panic into an error, which the same seed reproduces.
pub fn run_and_catch_panics(plan: &Plan) -> Result<Statistics, String> {
    std::panic::catch_unwind(|| run(plan)).unwrap_or_else(|_| Err("a panic; see stderr".into()))
}

/// Creates the nodes, and starts the first `size`. The rest stay down until a resize lists them.
fn start_cluster(plan: &Plan, size: usize, limits: Limits) -> Cluster<Planned> {
    let mut cluster = Cluster::with_limits(plan.nodes, &plan.config, limits);
    cluster.set_compaction(plan.min_compaction_length, plan.compaction_room);

    for node in 0..size {
        cluster.init_with_list(node, size);
    }
    for node in size..plan.nodes {
        cluster.kill(node, 0);
    }

    cluster.set_stalls([plan.max_stall, plan.mean_stall_gap], plan.seed);
    cluster
}

/// Schedules everything that the plan fixes in advance.
fn schedule_plan(plan: &Plan, cluster: &mut Cluster<Planned>) {
    // A burst lands in the node's pipe all at once.
    let bursts = plan
        .requests
        .chunk_by(|a, b| (a.time, a.node) == (b.time, b.node));
    for burst in bursts {
        let values = burst.iter().map(|request| request.value).collect();
        cluster.schedule(burst[0].time, Planned::Requests(burst[0].node, values));
    }

    // Components are otherwise checked only at the next change, which may be minutes away.
    if plan.has_changing_links {
        let times: BTreeSet<Instant> = plan.requests.iter().map(|request| request.time).collect();
        for time in times {
            let deadline = plan.heal.min(time + CHANGED_LINKS_LIMIT);
            cluster.schedule(deadline, Planned::CheckComponents);
        }
    }

    for stream in &plan.streams {
        let requests: Vec<_> = stream.requests(plan.nodes).collect();
        for batch in requests.chunk_by(PartialEq::eq) {
            let (time, node) = batch[0];
            cluster.schedule(time, Planned::Calls(node, stream.call, batch.len()));
        }
    }

    for (index, fault) in plan.faults.iter().enumerate() {
        cluster.schedule(fault.start, Planned::BeginFault(index));
        cluster.schedule(fault.end, Planned::EndFault(index));
        for (&node, &time) in fault.kill().into_iter().flat_map(|kill| &kill.copies) {
            cluster.schedule(time, Planned::CopyJournal(node, time));
        }
    }
    for (index, resize) in plan.resizes.iter().enumerate() {
        cluster.schedule(resize.start(), Planned::BeginResize(index));
    }
    cluster.schedule(plan.heal, Planned::Heal);

    if plan.has_large_state {
        cluster.schedule(Instant::ZERO, Planned::LargeState);
    }
}

impl<'a> Run<'a> {
    fn new(plan: &'a Plan) -> Run<'a> {
        let limits = plan.create_limits();
        let size = plan.first_nodes.unwrap_or(plan.nodes);
        let mut cluster = start_cluster(plan, size, limits.clone());
        schedule_plan(plan, &mut cluster);

        Run {
            plan,
            cluster,
            network: Network::new(plan.nodes, plan.network, plan.seed),
            limits,
            wires: Wires::new(plan.bandwidth),
            rng: Rng::new(plan.seed, "reorder"),
            compaction_rng: Rng::new(plan.seed, "compaction"),
            restarts: 0,
            pauses: vec![0; plan.nodes],
            kills: vec![0; plan.nodes],
            skipped: BTreeSet::new(),
            size,
            lists: vec![size; plan.nodes],
            former_lists: vec![None; plan.nodes],
            copies: BTreeMap::new(),
            stale_id: None,
            epochs: vec![plan.config.epoch; plan.nodes],
            seen_epochs: BTreeMap::new(),
            links: vec![BTreeMap::new(); plan.nodes],
            dropped_at: Vec::new(),
            is_healed: false,
            recovery_start: plan.recovery_start(),
            last_change: Instant::ZERO,
            last_request: vec![Instant::ZERO; plan.nodes],
            last_new_item: vec![Instant::ZERO; plan.nodes],
            clients: Clients::new(plan),
            traffic: Traffic::default(),
            catch_up: CatchUp::default(),
            terms: BTreeMap::new(),
            invariants: create_checker(plan),
            statistics: Statistics::default(),
        }
    }

    /// Takes steps until the cluster is quiet and nothing is left to do.
    ///
    /// The nodes have to recover several times: from the faults, from each rolling restart, and
    /// from each round of final requests.
    fn run_to_end(&mut self) -> Result<(), String> {
        let mut recovery = Recovery::new(self.recovery_start + self.plan.recovery_limit());
        let audit_interval = (self.plan.heal - Instant::ZERO) / AUDITS;
        let mut next_audit = Instant::ZERO;

        for _ in 0..MAX_STEPS {
            let due = self.cluster.due();

            // A steady run only notices convergence in an audit, so one precedes any verdict.
            let is_audit_due = due.is_none_or(|due| due >= next_audit || recovery.is_overdue(due));
            if self.plan.is_steady() && is_audit_due {
                self.audit()?;
                next_audit = due.unwrap_or(self.cluster.now()) + audit_interval;
                if self.is_healed {
                    self.note_convergence(&mut recovery);
                }
            }

            // With no event or timer left, the cluster is quiet and this recovery is over.
            let Some(next) = due else {
                self.end_recovery(&mut recovery)?;
                let has_begun = self.begin_next_recovery()?;
                if !has_begun {
                    return self.check_end();
                }
                recovery = Recovery::new(self.recovery_start + self.plan.recovery_limit());
                continue;
            };

            if recovery.is_overdue(next) {
                self.handle_overdue(&mut recovery)?;
                continue;
            }
            self.check_quiet_deadline(&mut recovery, next)?;

            self.take_step()?;
            if self.is_healed && !self.plan.is_steady() {
                self.note_convergence(&mut recovery);
            }
        }

        Err(format!(
            "the cluster is not quiet after {MAX_STEPS} steps: messages keep triggering more \
             messages"
        ))
    }

    /// Records the time if the nodes have just converged.
    fn note_convergence(&self, recovery: &mut Recovery) {
        if recovery.converged_at.is_none() && self.is_complete() {
            recovery.converged_at = Some(self.cluster.now());
        }
    }

    /// Checks a cluster that has gone quiet. Clients that are still waiting give up first.
    fn end_recovery(&mut self, recovery: &mut Recovery) -> Result<(), String> {
        let has_timed_out = self.clients.time_out()?;
        if has_timed_out {
            self.note_convergence(recovery);
        }
        self.check_quiet(recovery.converged_at)
    }

    /// Begins a rolling restart or else a round of final requests. Returns false if none is left.
    fn begin_next_recovery(&mut self) -> Result<bool, String> {
        let is_restarting = self.begin_next_restart();
        if is_restarting {
            return Ok(true);
        }
        self.begin_final_round()
    }

    /// Fails a run that has not converged in time, unless the nodes were rightly waiting for an
    /// operator. In that case the operator acts, and they get a new deadline.
    fn handle_overdue(&mut self, recovery: &mut Recovery) -> Result<(), String> {
        let has_resolved_conflict = self.resolve_conflict()?;
        if !has_resolved_conflict {
            let time = self.plan.recovery_limit().as_secs_f64();
            let reason = self.describe_incomplete();
            return Err(format!("after {time:.1} s without faults {reason}"));
        }

        recovery.converge_by = self.cluster.now() + self.plan.recovery_limit();
        Ok(())
    }

    /// Checks that a step at `next` does not come too long after the nodes converged.
    fn check_quiet_deadline(&self, recovery: &mut Recovery, next: Instant) -> Result<(), String> {
        let Some(converged_at) = recovery.converged_at else {
            return Ok(());
        };

        // Voters that have all lost their journals may form a second cluster later on.
        if self.has_several_clusters() {
            *recovery = Recovery::new(recovery.converge_by);
            return Ok(());
        }

        let quiet_by = *recovery
            .quiet_by
            .get_or_insert_with(|| self.plan.quiet_limit(converged_at));
        if next > quiet_by {
            return Err(self.describe_activity(next));
        }
        Ok(())
    }

    fn take_step(&mut self) -> Result<(), String> {
        match self.cluster.next() {
            Some(Next::Event(event)) => self.handle_event(event),
            Some(Next::Timer(index)) => self.check_turn(index),
            Some(Next::Sent(index, line)) => self.handle_line(index, &line),
            None => Ok(()),
        }
    }

    /// Whether all nodes have everything, and all clients have their replies.
    fn is_complete(&self) -> bool {
        let is_running = self.kills.iter().all(|&kills| kills == 0);
        is_running
            && !self.has_several_clusters()
            && !self.clients.is_waiting(self.cluster.now())
            && self.invariants.is_complete(self.cluster.nodes())
    }

    /// Sends the next round of final requests. Returns whether there were any.
    fn begin_final_round(&mut self) -> Result<bool, String> {
        self.recovery_start = self.cluster.now();
        let requests = self
            .clients
            .begin_final_round(self.recovery_start, self.size);
        for (node, line) in &requests {
            self.deliver_lines(*node, &[line])?;
        }
        Ok(!requests.is_empty())
    }

    fn handle_event(&mut self, event: Planned) -> Result<(), String> {
        match event {
            Planned::Requests(node, values) => self.send_requests(node, &values)?,
            Planned::Calls(node, call, count) => self.send_calls(node, call, count)?,
            Planned::LargeState => {
                let lines = large_state::requests(self.plan.config.workload);
                self.deliver_lines(0, &lines)?;
            }
            Planned::FollowUp(node, line) => self.deliver_lines(node, &[line])?,
            Planned::Deliver(packet) => self.deliver(&packet)?,

            // Before connectivity changes, check what the nodes have achieved with it.
            Planned::BeginFault(index) => {
                self.audit()?;
                self.check_components()?;
                self.begin_fault(index);
            }
            Planned::EndFault(index) => {
                self.audit()?;
                self.check_components()?;
                self.end_fault(index)?;
            }
            Planned::Heal => self.heal()?,
            Planned::CheckComponents => self.check_convergence(self.last_change)?,

            Planned::CopyJournal(node, time) => {
                let copy = self
                    .cluster
                    .copy_journal(node, self.plan.seed ^ node as u64);
                self.copies.insert((node, time), copy);
            }
            Planned::EndRestart(index) => self.end_restart(index)?,
            Planned::BeginResize(index) => self.begin_resize(index),
            Planned::Stop(node) => self.stop(node),
            Planned::Relist(node) => self.relist(node)?,
        }
        Ok(())
    }

    /// Checks how the nodes have done so far, and makes the network reliable.
    fn heal(&mut self) -> Result<(), String> {
        if self.plan.is_steady() {
            let progress = Progress {
                plan: self.plan,
                exchanges: &self.traffic.exchanges,
                terms: &self.terms,
            };
            progress.check(&mut self.statistics)?;
        }
        self.check_components()?;

        self.is_healed = true;
        Ok(())
    }

    /// Sends requests with these values to a node, unless it is down.
    fn send_requests(&mut self, node: usize, values: &[i64]) -> Result<(), String> {
        if self.cluster.is_down(node) || self.serves_stale_polls(node) {
            return Ok(());
        }
        self.statistics[Counter::Requests] += values.len() as u64;
        let now = self.cluster.now();
        let lines: Vec<Vec<u8>> = values
            .iter()
            .map(|&value| {
                self.invariants.handle_request(node, value);
                self.clients.begin_operation(now, node, value)
            })
            .collect();
        let items = self.cluster.nodes()[node].items();
        self.deliver_lines(node, &lines)?;
        self.last_request[node] = now;
        if self.cluster.nodes()[node].items() > items {
            self.last_new_item[node] = now;
        }
        Ok(())
    }

    /// Sends stream requests to a node, unless it is down.
    fn send_calls(&mut self, node: usize, call: Call, count: usize) -> Result<(), String> {
        if self.cluster.is_down(node) {
            return Ok(());
        }
        self.statistics[Counter::Requests] += count as u64;
        let now = self.cluster.now();
        self.last_request[node] = now;
        let lines: Vec<Vec<u8>> = (0..count)
            .map(|_| self.traffic.begin(self.plan, now, node, call))
            .collect();
        self.deliver_lines(node, &lines)
    }

    /// Delivers a message between nodes, unless its direction is cut or the receiver is down.
    fn deliver(&mut self, packet: &Packet) -> Result<(), String> {
        let Packet { src, dest, .. } = *packet;
        if self.network.is_cut(src, dest) {
            self.statistics[Counter::Partitioned] += 1;
            self.dropped_at.push(self.cluster.now());
            return Ok(());
        }
        if self.cluster.is_down(dest) {
            return Ok(());
        }
        let Some((epoch, peer_epoch)) = packet.epochs else {
            return self.deliver_lines(dest, &[&packet.line]);
        };
        // The receiver raises its epoch if the sender has seen a later one for it.
        if let Some(epoch) = link::epoch_above(self.epochs[dest], peer_epoch) {
            self.begin_incarnation(dest, epoch);
        }
        let seen = self.seen_epochs.entry((dest, src)).or_default();
        // The receiver ignores items in a stale segment.
        if epoch >= *seen {
            *seen = epoch;
            self.invariants.check_items(dest, &packet.items)?;
        }
        self.deliver_lines(dest, &[&packet.line])
    }

    /// Sets a node's epoch. The new incarnation has not seen any neighbour's epoch yet.
    fn begin_incarnation(&mut self, index: usize, epoch: u64) {
        self.epochs[index] = epoch;
        self.seen_epochs.retain(|(node, _), _| *node != index);
    }

    /// Delivers lines to a node, which handles them in one turn.
    fn deliver_lines<L: AsRef<[u8]>>(&mut self, node: usize, lines: &[L]) -> Result<(), String> {
        if self.cluster.is_down(node) {
            return Ok(());
        }
        self.cluster
            .deliver_all(node, lines.iter().map(AsRef::as_ref));
        self.check_turn(node)
    }

    /// Handles a line from `src`, and transmits it if it is for another node.
    fn handle_line(&mut self, src: usize, line: &[u8]) -> Result<(), String> {
        let packet = self.read_line(src, line).map_err(|reason| {
            let line = String::from_utf8_lossy(&line[..line.len().min(MAX_QUOTED)]);
            format!("n{src} sends {line}: {reason}")
        });
        let Some(packet) = packet? else {
            return Ok(());
        };
        self.statistics[Counter::Messages] += 1;
        self.check_catch_up(src, packet.dest, line)?;
        let now = self.cluster.now();
        let sent = self.wires.transmit(now, src, packet.dest, line.len());
        if self.is_healed {
            let delay = self.plan.network.latency.min(MAX_DELAY);
            self.cluster
                .schedule(sent + delay, Planned::Deliver(packet));
            return Ok(());
        }
        let copies = self.network.send();
        self.statistics[Counter::Lost] += u64::from(copies[0].is_none());
        self.statistics[Counter::Duplicated] += u64::from(copies[1].is_some());
        for delay in copies.into_iter().flatten() {
            let mut delay = delay.min(MAX_DELAY);
            if self.rng.chance(self.plan.reorder) {
                self.statistics[Counter::Reordered] += 1;
                delay += MAX_DELAY.mul_f64(self.rng.fraction());
            }
            self.cluster
                .schedule(sent + delay, Planned::Deliver(packet.clone()));
        }
        Ok(())
    }

    /// Parses a line from `src`. Returns a packet if it is for another node. Anything else is a
    /// reply, which goes straight to its client.
    fn read_line(&mut self, src: usize, line: &[u8]) -> Result<Option<Packet>, String> {
        if line.len() > MAX_LINE {
            return Err(format!(
                "a line of {} bytes is too long to read",
                line.len()
            ));
        }

        let json = Json::parse(line).map_err(|error| error.to_string())?;
        let message = Message::read(&json)?;
        if message.is_reply {
            self.handle_reply(src, &message)?;
            return Ok(None);
        }

        let items: Vec<Json<'static>> = json
            .get("body")
            .and_then(|body| body.get("values"))
            .and_then(Json::as_array)
            .unwrap_or(&[])
            .iter()
            .map(Json::to_static)
            .collect();
        self.record_parts_and_terms(&items);

        let epochs = match message.body.text("type")? {
            "direct" | "census" => None,
            _ => Some((message.body.count("epoch")?, message.body.count("peer")?)),
        };
        Ok(Some(Packet {
            src,
            dest: cluster::index(message.dest).ok_or("there is no such receiver")?,
            epochs,
            line: line.into(),
            items: items.into(),
        }))
    }

    /// Passes a reply from `src` to its client, which may follow up with another request.
    fn handle_reply(&mut self, src: usize, reply: &Message<'_>) -> Result<(), String> {
        let now = self.cluster.now();
        let is_for_stream = self.traffic.handle_reply(now, reply)?;
        if is_for_stream {
            return Ok(());
        }

        let follow_up = self.clients.handle_reply(now, reply.body)?;
        if let Some(line) = follow_up {
            self.cluster.schedule(now, Planned::FollowUp(src, line));
        }
        Ok(())
    }

    /// Counts the parts of state transfers among `items`, and notes when each term first appears.
    fn record_parts_and_terms(&mut self, items: &[Json<'_>]) {
        let parts = items.iter().filter(|item| item.get("index").is_some());
        self.statistics[Counter::Parts] += parts.count() as u64;

        for term in items.iter().filter_map(|item| item.get("term")?.as_count()) {
            self.terms.entry(term).or_insert(self.cluster.now());
        }
    }
}
