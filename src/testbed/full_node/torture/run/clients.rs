//! A run's clients. They send operations from the workload's [`Load`], and pass the replies to its
//! checker, as in any other testbed run.
//!
//! A client waits until its node replies or is killed. A request may only expire silently if the
//! network is so slow that an error could arrive late; the client then gives up once the cluster is
//! quiet. After the faults, rounds of [final operations](crate::workloads) show what the nodes have
//! kept.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hubcast::json::Json;
use hubcast::message::{ErrorCode, Fields};
use hubcast::time::Instant;

use crate::full_node::torture::plan::{Plan, Substitutes};
use crate::full_node::torture::violation::{PendingRequest, Violation};
use crate::nodes::wire;
use crate::run::options::{Job, Options};
use crate::support::rng::Rng;
use crate::workloads::{Kind, Load, LocalEnd, Mark, Operation, Rule};

/// The maximum number of final operations per client. In `lin-kv` each reads a different key, and
/// reading every key on every node would take longer than the rest of the run.
const MAX_FINAL_OPERATIONS: usize = 5;

/// How many final operations a node may reject. A voter that has just restarted may do so, because
/// it must measure a slow network first.
const MAX_REJECTIONS: u32 = 2;

/// The longest a node keeps a request waiting. A `lin-kv` node times out sooner, even on a slow but
/// healthy network, so its timeouts count as only a fraction of a rejection.
///
/// This and [`MIN_WAIT`] are copies of the node's figures, so that a node which gets them wrong
/// fails the check instead of moving it.
const MAX_WAIT: Duration = Duration::from_millis(4500);

/// The minimum time before `lin-kv` expires a request.
const MIN_WAIT: Duration = Duration::from_secs(1);

/// At this latency or above, `lin-kv` may never reply in time. A request can take more than ten
/// hops, and the node gives up when Maelstrom's client does: after 1 s or ten times the latency.
const SLOW_LATENCY: Duration = Duration::from_millis(50);

/// Below this round-trip time, `kafka` and `txn-list-append` can always send an error in time. It
/// is half the margin between [`MAX_WAIT`] and the client timeout.
const SAFE_ROUND_TRIP: Duration = Duration::from_millis(250);

/// At this latency or above, `kafka` and `txn-list-append` may never reply in time either.
const VERY_SLOW_LATENCY: Duration = Duration::from_millis(301);

/// The maximum number of problems reported per failure.
const MAX_PROBLEMS: usize = 3;

/// The clients of one node. Client `c` sends to node `c` modulo the number of nodes.
#[derive(Debug)]
struct Group {
    /// The node's name as the checker sees it. It changes after a memory loss, because the node is
    /// then allowed to forget what it returned before.
    node: String,
    clients: usize,
    /// The clients that are not waiting for a reply.
    idle: BTreeSet<usize>,
    /// The number of final operations started, not counting rejected ones.
    final_operations: usize,
    /// How long final operations have waited without success. An outright rejection counts as
    /// [`MAX_WAIT`].
    time_rejected: Duration,
}

impl Group {
    /// The first two clients of `node`, in a cluster of this many `nodes`.
    fn new(node: usize, nodes: usize) -> Group {
        Group {
            node: wire::name(node),
            clients: 2,
            idle: BTreeSet::from([node, node + nodes]),
            final_operations: 0,
            time_rejected: Duration::ZERO,
        }
    }
}

/// A request in flight.
#[derive(Debug)]
struct Request {
    kind: Kind,
    operation: Operation,
    /// The reply to the operation's first request, if this is a follow-up.
    first_reply: Option<Json<'static>>,
}

/// How far the nodes' clocks may differ. Each simulated restart adds 0.1 ms.
const MAX_CLOCK_SKEW: Duration = Duration::from_millis(20);

/// Checks that each register ends with its latest write, across partitions and restarts. The
/// workload's checker cannot ask that of other designs.
#[derive(Debug, Default)]
struct WriteOrder {
    /// When each key and value was acknowledged.
    acknowledged: BTreeMap<(i64, i64), Instant>,
    /// When the latest acknowledged write to each key began.
    latest: BTreeMap<i64, Instant>,
    problem: Option<String>,
}

impl WriteOrder {
    fn handle_ok(&mut self, operation: &Operation, reply: &Json<'_>) {
        let steps = reply.get("txn").and_then(Json::as_array);
        for step in steps.unwrap_or_default() {
            let Some([Json::String(kind), Json::Int(key), Json::Int(value)]) = step.as_array()
            else {
                continue;
            };

            if kind == "w" {
                self.acknowledged
                    .insert((*key, *value), operation.ended.time);
                let latest = self.latest.entry(*key).or_default();
                *latest = operation.begun.time.max(*latest);
            } else if operation.is_final
                && let Some(&written) = self.acknowledged.get(&(*key, *value))
                && self.latest[key] - written > MAX_CLOCK_SKEW
            {
                self.problem = Some(format!(
                    "key {key} ends as {value}, written at {written} s, despite a write at {} s",
                    self.latest[key]
                ));
            }
        }
    }
}

/// All clients, and the workload's checker.
#[derive(Debug)]
pub struct Clients {
    load: Box<dyn Load>,
    substitutes: Substitutes,
    /// `None` if a later write need not win.
    write_order: Option<WriteOrder>,
    groups: Vec<Group>,
    /// The requests in flight, by `msg_id`.
    waiting: BTreeMap<i64, Request>,
    /// The number of requests so far.
    requests: i64,
    /// The number of invocations and completions so far.
    marks: u64,
    /// Whether a node may reject requests, because it needs a majority of the voters.
    needs_majority: bool,
    /// Whether the network is too slow or lossy for the workload's deadline.
    may_time_out: bool,
    /// The minimum time before a request can expire without an error. `None` if a node must reply
    /// to every request.
    silent_expiry: Option<Duration>,
    /// Whether the final operations have begun.
    is_final: bool,
}

/// Whether the network is so slow or lossy that even a healthy cluster may miss the workload's
/// deadline again and again.
fn may_time_out(plan: &Plan) -> bool {
    if plan.traits().has_short_timeout {
        plan.network.latency >= SLOW_LATENCY || plan.network.loss > 0.0
    } else {
        plan.network.latency >= VERY_SLOW_LATENCY
    }
}

/// How soon a node may let a request expire without an error, or `None` if it never may. A node
/// with a replicated log stays silent if its error could arrive after the client's timeout.
fn find_silent_expiry(plan: &Plan) -> Option<Duration> {
    let (is_error_timely, wait) = if plan.traits().has_short_timeout {
        (plan.has_fast_network(), MIN_WAIT)
    } else {
        (plan.has_round_trips_below(SAFE_ROUND_TRIP), MAX_WAIT)
    };
    (plan.has_replicated_log() && !is_error_timely).then_some(wait)
}

impl Clients {
    /// Each node starts with two clients, and gets more when those are busy.
    pub fn new(plan: &Plan) -> Clients {
        let mut options = Options::new(Job::Test);
        options.workload = plan.config.workload;
        options.nodes.count = plan.nodes;

        // There are only a few final operations, and our node reads any number of keys in time.
        let mut load = options.create_load();
        load.widen_final_reads();

        Clients {
            load,
            substitutes: plan.substitutes.clone(),
            write_order: plan.is_later_write_sure_to_win().then(WriteOrder::default),
            groups: (0..plan.nodes)
                .map(|node| Group::new(node, plan.nodes))
                .collect(),
            waiting: BTreeMap::new(),
            requests: 0,
            marks: 0,
            needs_majority: plan.has_replicated_log(),
            may_time_out: may_time_out(plan),
            silent_expiry: find_silent_expiry(plan),
            is_final: false,
        }
    }

    /// Whether any client still expects a reply.
    pub fn is_waiting(&self, now: Instant) -> bool {
        let Some(newest) = self.waiting.values().next_back() else {
            return false;
        };
        self.silent_expiry.is_none() || now - newest.operation.begun.time < MAX_WAIT
    }

    /// Times out the requests that have expired silently. The cluster must be quiet, so that no
    /// reply can follow. Returns whether there were any.
    ///
    /// # Errors
    ///
    /// Fails if a final operation times out too many times.
    pub fn time_out(&mut self) -> Result<bool, Violation> {
        let (Some(wait), Some(oldest)) = (self.silent_expiry, self.oldest_request()) else {
            return Ok(false);
        };

        for Request { operation, .. } in std::mem::take(&mut self.waiting).into_values() {
            let expiry = operation.begun.time + wait;
            let handled = self.handle_error(expiry, &operation, ErrorCode::Timeout as i64);
            if let Err(violation) = handled {
                let violation = Box::new(violation);
                return Err(Violation::SilentExpiry { oldest, violation });
            }
            self.end(operation.client);
        }
        Ok(true)
    }

    /// The request that has been waiting longest, if any is waiting.
    pub fn oldest_request(&self) -> Option<PendingRequest> {
        let request = self.waiting.values().next()?;
        Some(PendingRequest {
            node: request.operation.node.clone(),
            kind: request.kind,
            since: request.operation.begun.time,
        })
    }

    /// Starts an operation on `node` that adds `value` or is derived from it. Returns the request
    /// line.
    pub fn begin_operation(&mut self, now: Instant, node: usize, value: i64) -> Vec<u8> {
        let rng = &mut Rng::new(value as u64, "operation");
        let client = self.draw_idle_client(node, rng);
        let operation = self
            .load
            .add_value(value)
            .unwrap_or_else(|| self.load.next_operation(client, rng));
        self.begin(now, client, operation)
    }

    /// Draws one of a node's first two idle clients. Adds a client if all are busy.
    fn draw_idle_client(&mut self, node: usize, rng: &mut Rng) -> usize {
        let nodes = self.groups.len();
        let group = &mut self.groups[node];
        if group.idle.is_empty() {
            group.idle.insert(node + group.clients * nodes);
            group.clients += 1;
        }

        // Using every idle client would leave `lin-kv` with fewer operations per key.
        let drawn = rng.below(group.idle.len().min(2) as u64) as usize;
        *group
            .idle
            .iter()
            .nth(drawn)
            .expect("a random index into the idle clients should be in range")
    }

    /// Returns the next round of final requests to the first `nodes` nodes, each with its target.
    /// Empty once all clients have finished.
    ///
    /// Writes come first. If a node rejects one, the other nodes wait until it succeeds, or their
    /// last reads would come too early.
    pub fn begin_final_round(&mut self, now: Instant, nodes: usize) -> Vec<(usize, Vec<u8>)> {
        self.is_final = true;
        let is_behind =
            |node: usize| self.needs_majority && self.groups[node].final_operations == 0;
        let mut nodes: Vec<usize> = (0..nodes).collect();
        if nodes.iter().any(|&node| is_behind(node)) {
            nodes.retain(|&node| is_behind(node));
        }

        nodes
            .into_iter()
            .filter_map(|node| Some((node, self.begin_final_operation(now, node)?)))
            .collect()
    }

    /// Starts the next final operation on a node's first client, whose number matches the node's.
    /// Returns its request line, or `None` if the client has finished.
    fn begin_final_operation(&mut self, now: Instant, client: usize) -> Option<Vec<u8>> {
        // Some operations end in the client, without a request. Go on until one has a request.
        loop {
            let operation = self.create_final_operation(client)?;
            self.groups[client].final_operations += 1;
            match operation.local_end {
                None => return Some(self.begin(now, client, operation)),
                Some(LocalEnd::Crash) => self.load.handle_replacement(client),
                Some(LocalEnd::Done) => {}
            }
        }
    }

    /// A client's next final operation, if any. With a replicated log, the first is a normal
    /// operation that must succeed.
    fn create_final_operation(&mut self, client: usize) -> Option<Operation> {
        let started = self.groups[client].final_operations;
        if started == MAX_FINAL_OPERATIONS {
            return None;
        }

        // The checker must not mistake the normal operation for a final one: a poll may show
        // messages that were not known when the others chose what to read.
        let normal_operations = usize::from(self.needs_majority);
        if started < normal_operations {
            let rng = &mut Rng::new(client as u64, "final operation");
            return Some(self.load.next_operation(client, rng));
        }

        let operation = self
            .load
            .final_operation(client, started - normal_operations)?;
        Some(Operation {
            is_final: true,
            ..operation
        })
    }

    /// Makes `client` start an operation. Returns the line of its first request.
    fn begin(&mut self, now: Instant, client: usize, mut operation: Operation) -> Vec<u8> {
        let nodes = self.groups.len();
        let group = &mut self.groups[client % nodes];
        group.idle.remove(&client);

        operation.client = client;
        operation.node.clone_from(&group.node);
        operation.begun = self.create_mark(now);
        self.load.handle_begin(&operation);

        let line = self.write_request(client, &operation);
        self.wait_for(operation.kind, operation, None);
        line
    }

    /// Waits for the reply to the most recent request.
    fn wait_for(&mut self, kind: Kind, operation: Operation, first_reply: Option<Json<'static>>) {
        let request = Request {
            kind,
            operation,
            first_reply,
        };
        self.waiting.insert(self.requests, request);
    }

    fn create_mark(&mut self, time: Instant) -> Mark {
        self.marks += 1;
        Mark {
            index: self.marks,
            time,
        }
    }

    /// Serialises a new request.
    fn write_request(&mut self, client: usize, request: &Operation) -> Vec<u8> {
        self.requests += 1;
        let node = wire::name(client % self.groups.len());
        wire::line(&format!("c{client}"), &node, |body| {
            wire::write_request(body, request.kind.name(), self.requests, |body| {
                for (name, value) in &request.fields {
                    self.substitutes
                        .write_field(self.requests, name, value, body.field(name));
                }
            });
        })
    }

    /// Matches a reply with the request that is waiting for it, and passes the outcome to the
    /// checker. Some operations take two requests: after the first reply, this returns the second
    /// request's line. Otherwise the operation ends, and its client is idle again.
    ///
    /// # Errors
    ///
    /// Explains why a correct node would never send this reply.
    pub fn handle_reply(
        &mut self,
        now: Instant,
        body: Fields<'_>,
    ) -> Result<Option<Vec<u8>>, Violation> {
        let msg_id = body
            .int("in_reply_to")
            .map_err(Violation::MalformedMessage)?;
        let Some(request) = self.waiting.remove(&msg_id) else {
            return Err(Violation::UnexpectedReply);
        };

        let reply_type = body.text("type").map_err(Violation::MalformedMessage)?;
        if reply_type == "error" {
            let code = body.int("code").map_err(Violation::MalformedMessage)?;
            self.handle_error(now, &request.operation, code)?;
            self.end(request.operation.client);
            return Ok(None);
        }

        if reply_type.strip_suffix("_ok") != Some(request.kind.name()) {
            return Err(Violation::WrongReplyType {
                request: request.kind,
            });
        }
        let Fields(reply) = body;
        self.handle_ok(now, request, reply)
    }

    /// Handles a successful reply. Returns the operation's follow-up request if it has one, and
    /// otherwise ends the operation.
    fn handle_ok(
        &mut self,
        now: Instant,
        request: Request,
        reply: &Json<'_>,
    ) -> Result<Option<Vec<u8>>, Violation> {
        let mut operation = request.operation;
        if request.first_reply.is_none()
            && let Some(follow_up) = self.load.next_request(&operation, reply)
        {
            let line = self.write_request(operation.client, &follow_up);
            self.wait_for(follow_up.kind, operation, Some(reply.to_static()));
            return Ok(Some(line));
        }

        // An operation's result is the reply to its first request.
        operation.ended = self.create_mark(now);
        let result = request.first_reply.as_ref().unwrap_or(reply);
        let result = self.substitutes.translate(result);
        if let Some(order) = &mut self.write_order {
            order.handle_ok(&operation, &result);
        }
        self.load
            .handle_ok(&operation, &result)
            .map_err(Violation::InvalidReply)?;
        self.end(operation.client);
        Ok(None)
    }

    /// Checks an error reply, given that clients send only valid requests, and passes it to the
    /// checker.
    fn handle_error(
        &mut self,
        now: Instant,
        operation: &Operation,
        code: i64,
    ) -> Result<(), Violation> {
        use ErrorCode::{KeyDoesNotExist, PreconditionFailed, TemporarilyUnavailable, Timeout};
        let is = |error: ErrorCode| code == error as i64;

        // A missing key and a failed comparison are ordinary results. The only other errors allowed
        // are those of a node that needs a majority of the cluster, and could not reach one.
        let is_result = is(KeyDoesNotExist) || is(PreconditionFailed);
        let lacks_majority = self.needs_majority && (is(Timeout) || is(TemporarilyUnavailable));
        if !is_result && !lacks_majority {
            return Err(Violation::ValidRequestRejected);
        }

        // The final operations come after the faults, when a majority is reachable. One that fails
        // is retried, and the run fails if its node keeps failing.
        if lacks_majority && self.is_final {
            self.handle_final_rejection(now, operation, code)?;
        }

        if is(Timeout) {
            // The operation may still take effect. Maelstrom replaces a client with a new one after
            // such an unknown outcome, so tell the workload that this client has been replaced.
            self.load.handle_replacement(operation.client);
        } else {
            // The other errors guarantee that the operation had no effect.
            self.load.handle_rejection(operation, code);
        }
        Ok(())
    }

    /// Has the next round retry a final operation that failed for lack of a majority, unless its
    /// node has used up its [`MAX_REJECTIONS`].
    fn handle_final_rejection(
        &mut self,
        now: Instant,
        operation: &Operation,
        code: i64,
    ) -> Result<(), Violation> {
        let is_timeout = code == ErrorCode::Timeout as i64;
        let group = &mut self.groups[operation.client];
        group.time_rejected += if is_timeout {
            (now - operation.begun.time).min(MAX_WAIT)
        } else {
            MAX_WAIT
        };

        if group.time_rejected <= MAX_WAIT * MAX_REJECTIONS {
            group.final_operations -= 1;
            return Ok(());
        }

        // On a slow network, no number of retries may be enough. The client then moves on.
        if is_timeout && self.may_time_out {
            return Ok(());
        }
        Err(Violation::FinalRequestRejected)
    }

    fn end(&mut self, client: usize) {
        let nodes = self.groups.len();
        self.groups[client % nodes].idle.insert(client);
    }

    /// Makes a killed node's clients stop waiting.
    pub fn handle_kill(&mut self, node: usize) {
        let nodes = self.groups.len();
        let is_affected = |client: usize| client % nodes == node;

        let waiting_clients = self
            .waiting
            .values()
            .map(|request| request.operation.client);
        let affected: Vec<usize> = waiting_clients
            .filter(|&client| is_affected(client))
            .collect();
        self.waiting
            .retain(|_, request| !is_affected(request.operation.client));

        for client in affected {
            self.load.handle_replacement(client);
            self.end(client);
        }
    }

    /// Makes the checker take a node for a new one, which may have forgotten what it has returned.
    pub fn handle_memory_loss(&mut self, now: Instant, node: usize) {
        let name = wire::name(node);
        self.groups[node].node = format!("{name} (without its memory from {now} s on)");
    }

    /// Runs the checker on the whole history.
    ///
    /// # Errors
    ///
    /// Lists the problems found.
    pub fn check(&self) -> Result<(), Violation> {
        let mut verdict = self.load.verdict();
        // Maelstrom fails runs where almost nothing happens, but torture generates some on purpose.
        verdict.problems.ignore_inconclusive();
        let misordered = self.write_order.as_ref().and_then(|it| it.problem.clone());
        let problems: Vec<String> = verdict
            .problems
            .select(Rule::STRICT)
            .into_iter()
            .chain(verdict.undecided)
            .chain(misordered)
            .take(MAX_PROBLEMS)
            .collect();
        if problems.is_empty() {
            Ok(())
        } else {
            Err(Violation::WrongHistory { problems })
        }
    }
}

#[cfg(test)]
mod tests {
    use hubcast::workload_name::Name;

    use super::*;

    /// Sends the same `id` in reply to every waiting request.
    fn reply_to_all(clients: &mut Clients, id: i64) {
        let numbers: Vec<i64> = clients.waiting.keys().copied().collect();
        for number in numbers {
            let reply = format!(r#"{{"type":"generate_ok","in_reply_to":{number},"id":{id}}}"#);
            let reply = Json::parse(reply.as_bytes()).unwrap();
            let next = clients.handle_reply(Instant::ZERO, Fields(&reply));
            assert_eq!(next, Ok(None));
        }
    }

    #[test]
    fn replies_go_to_the_workloads_checker() {
        let mut clients = Clients::new(&Plan::draw_for(Some(Name::UniqueIds), 1));
        clients.begin_operation(Instant::ZERO, 3, 0);
        reply_to_all(&mut clients, 7);
        assert_eq!(clients.check(), Ok(()));
        clients.begin_operation(Instant::ZERO, 3, 0);
        reply_to_all(&mut clients, 7);
        let problems = vec!["n3 returned the id 7 twice".into()];
        assert_eq!(clients.check(), Err(Violation::WrongHistory { problems }));
    }

    #[test]
    fn a_client_waits_until_its_node_is_killed() {
        let mut clients = Clients::new(&Plan::draw_for(Some(Name::UniqueIds), 1));
        for node in [3, 4] {
            clients.begin_operation(Instant::ZERO, node, 0);
            assert!(clients.is_waiting(Instant::ZERO));
            clients.handle_kill(node);
            assert_eq!(clients.oldest_request(), None);
        }
    }

    #[test]
    fn requests_may_expire_silently_only_on_a_slow_network() {
        for (workload, latency, may_expire_silently) in [
            (Name::LinKv, 2, false),
            (Name::LinKv, 100, true),
            (Name::TxnListAppend, 100, false),
            (Name::TxnListAppend, 600, true),
        ] {
            let mut plan = Plan {
                nodes: 3,
                ..Plan::default()
            };
            plan.config.workload = workload;
            plan.network.latency = Duration::from_millis(latency);
            let mut clients = Clients::new(&plan);
            clients.begin_operation(Instant::ZERO, 0, 0);
            assert!(clients.is_waiting(Instant::ZERO + MIN_WAIT));
            assert_eq!(
                clients.is_waiting(Instant::ZERO + MAX_WAIT),
                !may_expire_silently
            );
            assert_eq!(clients.time_out(), Ok(may_expire_silently));
        }
    }

    #[test]
    fn a_silent_lin_kv_node_fails_on_a_healthy_network() {
        let mut plan = Plan::draw_for(Some(Name::LinKv), 1);
        (plan.network.latency, plan.network.loss) = (Duration::from_millis(20), 0.0);
        let mut clients = Clients::new(&plan);
        let fails = |_| {
            clients.begin_final_round(Instant::ZERO, plan.nodes);
            clients.time_out().is_err()
        };
        assert_eq!((0..20).position(fails), Some(9));
    }
}
