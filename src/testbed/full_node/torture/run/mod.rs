//! Executes one [plan](super) on a cluster in virtual time.
//!
//! A *step* handles the next scheduled event, timer or message. The cluster is quiet when no step
//! is left.
//!
//! The states of a [steady run](Plan::is_steady) are too large to check after every step, so an
//! *audit* checks all nodes now and then instead. Other runs ignore audits.

use std::collections::{BTreeMap, BTreeSet};

use hubcast::cluster::ClusterId;
use hubcast::limits::Limits;
use hubcast::link::LinkState;
use hubcast::time::Instant;

use super::invariants::{Invariants, create_checker};
use super::plan::{CHANGED_LINKS_LIMIT, Call, DETOUR_LIMIT, Plan};
use super::statistics::{Counter, Statistics};
use super::violation::{RunError, Violation};
use crate::full_node::cluster::{Cluster, Next};
use crate::support::rng::Rng;
use crate::world::network::Network;
use crate::world::stalls::StallTimes;
use clients::Clients;
use cost::CatchUp;
use messages::Packet;
use progress::Progress;
use traffic::Traffic;
use wires::Wires;

mod checks;
mod clients;
mod cost;
mod faults;
mod journals;
mod large_state;
mod messages;
mod operator;
mod progress;
mod traffic;
mod wires;

/// The largest runs take a few hundred thousand steps. Exceeding this limit means a message storm.
const MAX_STEPS: u64 = 20_000_000;

/// How many times a steady run is [audited](Run::audit) before the network heals.
const AUDITS: u32 = 8;

/// An event on the cluster's schedule.
#[derive(Debug)]
enum Planned {
    /// A node receives requests with these values in one turn.
    Requests {
        node: usize,
        values: Vec<i64>,
    },
    /// A node receives this many stream requests in one turn.
    Calls {
        node: usize,
        call: Call,
        count: usize,
    },
    /// The first node receives the requests that build a large state.
    LargeState,
    /// A node receives an operation's follow-up request.
    FollowUp {
        node: usize,
        line: Vec<u8>,
    },
    Deliver(Packet),
    /// The plan's fault with this index begins.
    BeginFault(usize),
    EndFault(usize),
    /// The time is up for some requests' values to reach every node that is connected to theirs.
    CheckComponents,
    /// The time is up for small values to get round a link that was cut during a large transfer.
    CheckDetour {
        cut_at: Instant,
    },
    /// A node's journal is copied, so that a later fault can restore it as of this time.
    CopyJournal {
        node: usize,
        time: Instant,
    },
    /// A node comes back up in this step of the rolling restart.
    EndRestart(usize),
    /// The plan's resize with this index begins.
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

/// A run in progress: the cluster, the world around it, and what the checks have to remember.
struct Run<'a> {
    plan: &'a Plan,
    cluster: Cluster<Planned>,
    limits: Limits,
    network: Network,
    wires: Wires,
    /// Decides which messages are delayed for reordering.
    reorder_rng: Rng,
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
    /// The number of voters that a node has just told the operator to go back to.
    needed_voters: Option<usize>,
    /// Journal copies, by node and time.
    copies: BTreeMap<(usize, Instant), Vec<u8>>,
    /// The ID of the earlier cluster, once nodes have restarted with its journals.
    stale_id: Option<ClusterId>,
    /// Each node's current [epoch](hubcast::node).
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

/// Runs a plan. If a fault ends while the nodes are [owed time](Run::find_time_owed), it starts
/// again with a fault that is long enough to tell whether they converge.
///
/// # Errors
///
/// [`RunError::Violated`] with the first promise that the nodes broke.
pub fn run(plan: &Plan) -> Result<Statistics, RunError> {
    let mut run = Run::new(plan);
    let Err(violation) = run.run_to_end() else {
        return Ok(run.statistics);
    };

    let time = run.cluster.now();
    match run.find_time_owed(&violation) {
        Some(delay) => self::run(&plan.postpone(time, delay))
            .map_err(|error| RunError::WithLongerFault(Box::new(error))),
        None => Err(RunError::Violated { time, violation }),
    }
}

/// Like [`run`], but turns a panic into an error, which the same seed reproduces.
pub fn run_and_catch_panics(plan: &Plan) -> Result<Statistics, RunError> {
    std::panic::catch_unwind(|| run(plan)).unwrap_or(Err(RunError::Panicked))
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

    if !plan.max_stall.is_zero() {
        let times = StallTimes {
            max_stall: plan.max_stall,
            mean_gap: plan.mean_stall_gap,
        };
        cluster.set_stalls(times, plan.seed);
    }
    cluster
}

/// Schedules everything that the plan fixes in advance.
fn schedule_plan(plan: &Plan, cluster: &mut Cluster<Planned>) {
    schedule_requests(plan, cluster);
    if plan.has_changing_links {
        schedule_component_checks(plan, cluster);
    }
    schedule_streams(plan, cluster);
    schedule_faults(plan, cluster);
    cluster.schedule(plan.heal, Planned::Heal);

    if plan.has_large_state {
        cluster.schedule(Instant::ZERO, Planned::LargeState);
    }
}

/// Schedules the requests. Those for one node at one time land in its pipe all at once.
fn schedule_requests(plan: &Plan, cluster: &mut Cluster<Planned>) {
    let bursts = plan
        .requests
        .chunk_by(|a, b| (a.time, a.node) == (b.time, b.node));
    for burst in bursts {
        let (time, node) = (burst[0].time, burst[0].node);
        let values = burst.iter().map(|request| request.value).collect();
        cluster.schedule(time, Planned::Requests { node, values });
    }
}

/// After each request, schedules a check that each component has converged in time. Otherwise that
/// would be checked only when the links next change, which may be minutes after the time limit.
fn schedule_component_checks(plan: &Plan, cluster: &mut Cluster<Planned>) {
    let times: BTreeSet<Instant> = plan.requests.iter().map(|request| request.time).collect();
    for time in times {
        let deadline = plan.heal.min(time + CHANGED_LINKS_LIMIT);
        cluster.schedule(deadline, Planned::CheckComponents);
    }
}

/// Schedules the streams' requests. A stream's requests for one node at one time arrive together.
fn schedule_streams(plan: &Plan, cluster: &mut Cluster<Planned>) {
    for stream in &plan.streams {
        let requests: Vec<_> = stream.requests(plan.nodes).collect();
        for batch in requests.chunk_by(PartialEq::eq) {
            let (time, node) = batch[0];
            let (call, count) = (stream.call, batch.len());
            cluster.schedule(time, Planned::Calls { node, call, count });
        }
    }
}

/// Schedules the faults, the journal copies that they restore, and the resizes.
fn schedule_faults(plan: &Plan, cluster: &mut Cluster<Planned>) {
    for (index, fault) in plan.faults.iter().enumerate() {
        cluster.schedule(fault.start, Planned::BeginFault(index));
        cluster.schedule(fault.end, Planned::EndFault(index));
        if plan.large_value_bytes.is_some() {
            let cut_at = fault.start;
            cluster.schedule(cut_at + DETOUR_LIMIT, Planned::CheckDetour { cut_at });
        }
        if let Some(kill) = fault.kill() {
            for (&node, &time) in &kill.copies {
                cluster.schedule(time, Planned::CopyJournal { node, time });
            }
        }
    }
    for (index, resize) in plan.resizes.iter().enumerate() {
        cluster.schedule(resize.start(), Planned::BeginResize(index));
    }
}

impl<'a> Run<'a> {
    /// Starts the plan's cluster and schedules its events, without taking a step.
    fn new(plan: &'a Plan) -> Run<'a> {
        let limits = plan.create_limits();
        // If the plan resizes the cluster, only some of its nodes may be on the first node list.
        let size = plan.first_nodes.unwrap_or(plan.nodes);
        let mut cluster = start_cluster(plan, size, limits.clone());
        schedule_plan(plan, &mut cluster);

        Run {
            plan,
            cluster,
            network: Network::new(plan.nodes, plan.network, plan.seed),
            limits,
            wires: Wires::new(plan.bandwidth),
            reorder_rng: Rng::new(plan.seed, "reorder"),
            compaction_rng: Rng::new(plan.seed, "compaction"),
            restarts: 0,
            pauses: vec![0; plan.nodes],
            kills: vec![0; plan.nodes],
            skipped: BTreeSet::new(),
            size,
            lists: vec![size; plan.nodes],
            former_lists: vec![None; plan.nodes],
            needed_voters: None,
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

    /// Takes steps until the cluster is quiet and nothing is left to do. Fails as soon as a check
    /// does, or after [`MAX_STEPS`].
    ///
    /// The nodes have to recover several times: from the faults, from each restart in a rolling
    /// restart, and from each round of the clients' final requests. Each time they must first
    /// converge, and then go quiet. `recovery` holds the current deadlines for both.
    fn run_to_end(&mut self) -> Result<(), Violation> {
        let mut recovery = self.create_recovery();
        let mut next_audit = Instant::ZERO;

        for _ in 0..MAX_STEPS {
            let next_step = self.cluster.due();
            if self.plan.is_steady() {
                self.audit_if_due(next_step, &mut next_audit, &mut recovery)?;
            }

            // With no event or timer left, the cluster is quiet and this recovery is over. The next
            // begins with a rolling restart, or else with a round of final requests.
            let Some(next_step) = next_step else {
                self.end_recovery(&mut recovery)?;
                if !self.begin_next_restart() && !self.begin_final_round()? {
                    return self.check_end();
                }
                recovery = self.create_recovery();
                continue;
            };

            // Missing the deadline for converging fails the run, unless the nodes need an operator.
            // In that case `handle_overdue` acts as the operator, and extends the deadline.
            if recovery.is_overdue(next_step) {
                self.handle_overdue(&mut recovery)?;
                continue;
            }
            self.check_quiet_deadline(&mut recovery, next_step)?;

            self.take_step()?;
            let has_gone_back = self.undo_blocked_shrink()?;
            if has_gone_back {
                recovery = self.create_recovery();
            }
            // A steady run looks for convergence only in its audits.
            if self.is_healed && !self.plan.is_steady() {
                self.note_convergence(&mut recovery);
            }
        }

        Err(Violation::MessageStorm { steps: MAX_STEPS })
    }

    fn create_recovery(&self) -> Recovery {
        Recovery::new(self.recovery_start + self.plan.recovery_limit())
    }

    /// [Audits](Run::audit) a steady run if it is time to, and then sets `next_audit`.
    ///
    /// Such a run only notices convergence in an audit. So it also gets one when it has gone quiet
    /// or is about to miss its deadline, lest it fail although the nodes have converged.
    fn audit_if_due(
        &mut self,
        next_step: Option<Instant>,
        next_audit: &mut Instant,
        recovery: &mut Recovery,
    ) -> Result<(), Violation> {
        let is_due = next_step.is_none_or(|time| time >= *next_audit || recovery.is_overdue(time));
        if !is_due {
            return Ok(());
        }

        self.audit()?;
        if self.is_healed {
            self.note_convergence(recovery);
        }

        let interval = (self.plan.heal - Instant::ZERO) / AUDITS;
        *next_audit = next_step.unwrap_or(self.cluster.now()) + interval;
        Ok(())
    }

    /// Records the time if the nodes have just converged.
    fn note_convergence(&self, recovery: &mut Recovery) {
        if recovery.converged_at.is_none() && self.is_complete() {
            recovery.converged_at = Some(self.cluster.now());
        }
    }

    /// Checks a cluster that has gone quiet. Clients that are still waiting give up first.
    fn end_recovery(&mut self, recovery: &mut Recovery) -> Result<(), Violation> {
        let has_timed_out = self.clients.time_out()?;
        if has_timed_out {
            self.note_convergence(recovery);
        }
        self.check_quiet(recovery.converged_at)
    }

    /// Fails a run that has not converged in time, unless the nodes were rightly waiting for an
    /// operator. In that case the operator acts, and they get a new deadline.
    fn handle_overdue(&mut self, recovery: &mut Recovery) -> Result<(), Violation> {
        let has_resolved_conflict = self.resolve_conflict()?;
        if !has_resolved_conflict {
            return Err(Violation::NotConverged {
                limit: self.plan.recovery_limit(),
                shortfall: self.find_shortfall(),
            });
        }

        recovery.converge_by = self.cluster.now() + self.plan.recovery_limit();
        Ok(())
    }

    /// Checks that a step that is `due` then does not come too long after the nodes converged.
    fn check_quiet_deadline(&self, recovery: &mut Recovery, due: Instant) -> Result<(), Violation> {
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
        if due > quiet_by {
            let timers = self.list_timers(due);
            return Err(Violation::NotQuiet { due, timers });
        }
        Ok(())
    }

    fn take_step(&mut self) -> Result<(), Violation> {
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
    fn begin_final_round(&mut self) -> Result<bool, Violation> {
        self.recovery_start = self.cluster.now();
        let requests = self
            .clients
            .begin_final_round(self.recovery_start, self.size);
        for (node, line) in &requests {
            self.deliver_lines(*node, &[line])?;
        }
        Ok(!requests.is_empty())
    }

    /// Carries out a scheduled event whose time has come.
    fn handle_event(&mut self, event: Planned) -> Result<(), Violation> {
        match event {
            // A node gets input: ordinary requests, those of a steady run's load ("calls"), those
            // that build a large state, an operation's second request, or another node's message.
            Planned::Requests { node, values } => self.send_requests(node, &values)?,
            Planned::Calls { node, call, count } => self.send_calls(node, call, count)?,
            Planned::LargeState => {
                let lines = large_state::requests(self.plan.config.workload);
                self.deliver_lines(0, &lines)?;
            }
            Planned::FollowUp { node, line } => self.deliver_lines(node, &[line])?,
            Planned::Deliver(packet) => self.deliver(&packet)?,

            // A fault changes which nodes are connected. So first check that the components have
            // converged.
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
            Planned::CheckDetour { cut_at } => self.check_detour(cut_at)?,

            // The operator backs up a journal, ends a step of a rolling restart, or resizes the
            // cluster. In a resize, each node stops, and then gets the new node list (`Relist`).
            Planned::CopyJournal { node, time } => self.copy_journal(node, time),
            Planned::EndRestart(index) => self.end_restart(index)?,
            Planned::BeginResize(index) => self.begin_resize(index),
            Planned::Stop(node) => self.stop(node),
            Planned::Relist(node) => self.relist(node)?,
        }
        Ok(())
    }

    /// Checks how the nodes have done so far, and makes the network reliable.
    fn heal(&mut self) -> Result<(), Violation> {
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
    fn send_requests(&mut self, node: usize, values: &[i64]) -> Result<(), Violation> {
        if self.cluster.is_down(node) || self.serves_stale_polls(node) {
            return Ok(());
        }
        self.statistics[Counter::Requests] += values.len() as u64;

        let now = self.cluster.now();
        let mut lines = Vec::new();
        for &value in values {
            self.invariants.handle_request(node, value);
            lines.push(self.clients.begin_operation(now, node, value));
        }

        let items_before = self.cluster.nodes()[node].items();
        self.deliver_lines(node, &lines)?;
        self.last_request[node] = now;
        if self.cluster.nodes()[node].items() > items_before {
            self.last_new_item[node] = now;
        }
        Ok(())
    }

    /// Sends stream requests to a node, unless it is down.
    fn send_calls(&mut self, node: usize, call: Call, count: usize) -> Result<(), Violation> {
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

    /// Delivers lines to a node, which handles them in one turn.
    fn deliver_lines<L: AsRef<[u8]>>(&mut self, node: usize, lines: &[L]) -> Result<(), Violation> {
        if self.cluster.is_down(node) {
            return Ok(());
        }
        self.cluster
            .deliver_all(node, lines.iter().map(AsRef::as_ref));
        self.check_turn(node)
    }
}
