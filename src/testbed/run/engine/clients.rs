//! Client state: who is waiting for a reply, and who starts the next operation.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Index, IndexMut};
use std::time::Duration;

use super::addresses::{Address, Addresses, Purpose, RequestId};
use crate::run::options::{Job, Options};
use crate::support::rng::Rng;
use crate::workloads::{Load, Mark, Operation, Repetition};
use hubcast::json::Json;
use hubcast::time::Instant;

#[derive(Clone, Debug)]
pub enum Request {
    Init,
    Topology,
    /// A workload operation, or its first request.
    Operation(Operation),
    /// An operation's second request, such as the commit after a poll.
    FollowUp {
        follow_up: Operation,
        /// The operation that it belongs to, whose own request has succeeded.
        first: Operation,
        first_reply: Json<'static>,
    },
    /// A request for the testbed's own checks. Maelstrom does not send it.
    Extra(Operation),
    /// Fetches link counters for the report. It is not part of any workload.
    Stats,
}

impl Request {
    /// The message type.
    pub fn kind(&self) -> &'static str {
        match self {
            Request::Init => "init",
            Request::Topology => "topology",
            Request::Operation(operation) | Request::Extra(operation) => operation.kind.name(),
            Request::FollowUp { follow_up, .. } => follow_up.kind.name(),
            Request::Stats => "stats",
        }
    }

    /// The operation that this request sends, if it comes from the workload.
    pub fn operation_mut(&mut self) -> Option<&mut Operation> {
        match self {
            Request::Operation(operation) | Request::Extra(operation) => Some(operation),
            Request::FollowUp { follow_up, .. } => Some(follow_up),
            Request::Init | Request::Topology | Request::Stats => None,
        }
    }
}

/// A client. It sends one request at a time, always to the same node.
#[derive(Debug)]
pub struct Client {
    /// Where its operations currently come from.
    pub address: Address,
    /// How many final requests the client has sent.
    pub final_requests: usize,
    /// The last reply that did not match the pending request, with the reason.
    pub unmatched: Option<String>,
    /// Its last request, if it has been replaced since and has not begun another operation.
    pub last_before_closing: Option<RequestId>,
    /// Whether it has a [held](Clients::hold) request.
    is_held: bool,
}

/// A request that has neither completed nor timed out.
#[derive(Debug)]
pub struct Pending {
    pub id: RequestId,
    pub request: Request,
}

/// How the nodes have treated operations with `msg_id` 1.
#[derive(Debug, Default)]
pub struct FirstRequests {
    /// The nodes that have replied to one.
    pub answered: BTreeSet<usize>,
    /// For each node, one that got no reply of any kind.
    pub ignored: BTreeMap<usize, Operation>,
}

/// A request that has timed out, or whose reply left its outcome unknown.
#[derive(Clone, Copy, Debug)]
pub struct Abandoned {
    pub sent: Instant,
    pub doubt: Doubt,
}

/// Why a request's outcome is unknown.
#[derive(Clone, Copy, Debug)]
pub enum Doubt {
    Timeout,
    /// The reply was an indefinite error, or had the wrong type.
    Reply,
}

/// All clients of a run. Every node has at least one, to send it `init` and `topology`.
#[derive(Debug)]
pub struct Clients {
    all: Vec<Client>,
    pub addresses: Addresses,
    pub abandoned: BTreeMap<RequestId, Abandoned>,
    /// The last request from each address that Maelstrom would have closed by now.
    closed: BTreeSet<RequestId>,
    pub first_requests: FirstRequests,
    nodes: usize,
    /// How many clients run operations (`--concurrency`).
    workers: usize,
    /// Each client's request, until it completes or is abandoned.
    pending: BTreeMap<usize, Pending>,
    /// The clients that are waiting for their node to start, in order, each with its next request.
    held: Vec<(usize, Request)>,
    /// The clients that are waiting to retry their final request.
    paused: BTreeSet<usize>,
    /// Whose turn it is to start an operation. The nemesis comes after the last worker.
    turn: usize,
    /// The number of operation starts and ends so far.
    marks: u64,
    pub rng: Rng,
    /// When the next client crashes; `None` if the load has no crashes.
    pub next_crash: Option<Instant>,
    /// When the final requests begin.
    pub final_start: Instant,
    /// Whether an operation is due and waiting for a free client.
    pub is_operation_due: bool,
}

impl Clients {
    /// Creates the clients of `--concurrency`, and more if a node would be left without one.
    pub fn new(options: &Options) -> Clients {
        let count = options.clients().max(options.nodes.count);

        // `open` hands out `c0`, `c1` and so on, so client 3 starts as `c3`.
        let mut addresses = Addresses::default();
        let mut all = Vec::new();
        for client in 0..count {
            let address = addresses.open(Purpose::Operations { client });
            all.push(Client {
                address,
                final_requests: 0,
                unmatched: None,
                last_before_closing: None,
                is_held: false,
            });
        }

        // The observer gets the next addresses. `observer_of` relies on this order.
        for node in 0..options.nodes.count {
            addresses.open(Purpose::Observer { node });
        }

        Clients {
            all,
            addresses,
            abandoned: BTreeMap::new(),
            closed: BTreeSet::new(),
            first_requests: FirstRequests::default(),
            nodes: options.nodes.count,
            workers: options.clients(),
            pending: BTreeMap::new(),
            held: Vec::new(),
            paused: BTreeSet::new(),
            turn: 0,
            marks: 0,
            rng: Rng::new(options.seed, "clients"),
            next_crash: None,
            final_start: Instant::ZERO,
            is_operation_due: false,
        }
    }

    /// The number of clients.
    pub fn len(&self) -> usize {
        self.all.len()
    }

    pub fn node_of(&self, client: usize) -> usize {
        client % self.nodes
    }

    /// The address from which the observer reads this node.
    pub fn observer_of(&self, node: usize) -> Address {
        Address(self.len() + node)
    }

    /// Numbers the observer's next read from this node.
    pub fn next_observer_id(&mut self, node: usize) -> i64 {
        self.addresses.next_request(self.observer_of(node)).msg_id
    }

    /// Gives a client a new address, so that its node takes it for a new client.
    pub fn readdress(&mut self, client: usize) {
        self[client].address = self.addresses.open(Purpose::Operations { client });
    }

    /// The last request from the client's current address.
    pub fn last_request_of(&self, client: usize) -> RequestId {
        self.addresses.last_request(self[client].address)
    }

    /// Closes the client's previous address, if it has just been replaced.
    ///
    /// Jepsen does this only as the next operation begins (`ClientWorker.invoke!`). Until then, a
    /// reply to that address is harmless.
    pub fn close_previous_address(&mut self, client: usize) {
        let last_request = self[client].last_before_closing.take();
        self.closed.extend(last_request);
    }

    /// Whether a message to `address`, with this `in_reply_to`, goes to a closed client.
    pub fn is_closed(&self, address: Address, in_reply_to: Option<i64>) -> bool {
        let Purpose::Operations { client } = self.addresses.purpose(address) else {
            return false;
        };

        // A story's client goes on under its old name, so only the request tells the two apart.
        if self[client].address == address {
            return in_reply_to
                .is_some_and(|msg_id| self.closed.contains(&RequestId { address, msg_id }));
        }
        self.closed.contains(&self.addresses.last_request(address))
    }

    /// Allocates the next position in the history.
    pub fn create_mark(&mut self, time: Instant) -> Mark {
        self.marks += 1;
        Mark {
            index: self.marks,
            time,
        }
    }

    /// Picks the address and `msg_id` for a client's next request.
    pub fn create_id(&mut self, client: usize, request: &Request) -> RequestId {
        match request {
            Request::Init => self.addresses.first_request(Purpose::Init { client }),
            Request::Topology => self.addresses.first_request(Purpose::Topology { client }),
            _ => self.addresses.next_request(self.all[client].address),
        }
    }

    pub fn begin_request(&mut self, client: usize, id: RequestId, request: Request) {
        self[client].unmatched = None;
        self.pending.insert(client, Pending { id, request });
    }

    /// Keeps a request that the client cannot send yet. The client is busy meanwhile.
    pub fn hold(&mut self, client: usize, request: Request) {
        self[client].is_held = true;
        self.held.push((client, request));
    }

    /// Takes the requests that are [held](Self::hold) for this node, each with its client.
    pub fn take_held(&mut self, node: usize) -> Vec<(usize, Request)> {
        let is_own = |(client, _): &mut (usize, Request)| *client % self.nodes == node;
        let taken: Vec<_> = self.held.extract_if(.., is_own).collect();
        for &(client, _) in &taken {
            self[client].is_held = false;
        }
        taken
    }

    /// Takes the client's pending request, if it has this `id`.
    pub fn end_request(&mut self, client: usize, id: RequestId) -> Option<Request> {
        if self.pending_of(client)?.id != id {
            return None;
        }
        self.pending.remove(&client).map(|pending| pending.request)
    }

    pub fn pending_of(&self, client: usize) -> Option<&Pending> {
        self.pending.get(&client)
    }

    /// Cancels the `selected` clients' pending requests.
    pub fn cancel_requests(&mut self, selected: impl Fn(usize) -> bool) {
        self.pending.retain(|&client, _| !selected(client));
    }

    pub fn pending_at(&self, node: usize) -> impl Iterator<Item = (usize, &Pending)> {
        self.pending
            .iter()
            .map(|(&client, pending)| (client, pending))
            .filter(move |&(client, _)| self.node_of(client) == node)
    }

    /// This node's first client with no pending or held request.
    pub fn free_client_of(&self, node: usize) -> Option<usize> {
        (node..self.len())
            .step_by(self.nodes)
            .find(|&client| self.is_free(client))
    }

    fn is_free(&self, client: usize) -> bool {
        !self.pending.contains_key(&client) && !self[client].is_held
    }

    /// Whether all clients are idle: none awaits a reply, a restart or a retry of its final request.
    pub fn is_idle(&self) -> bool {
        self.pending.is_empty() && self.held.is_empty() && self.paused.is_empty()
    }

    /// Pauses a client after a final request and returns when it may retry, or `None` if that would
    /// be past the limit.
    pub fn pause(
        &mut self,
        request: &Operation,
        repetition: &Repetition,
        now: Instant,
    ) -> Option<Instant> {
        let pause = self.draw_around(repetition.pause);
        let next = now.max(request.begun.time + pause);
        if next >= self.final_start + repetition.limit {
            return None;
        }
        self.paused.insert(request.client);
        Some(next)
    }

    /// Ends a client's [pause](Self::pause).
    pub fn resume(&mut self, client: usize) {
        self.paused.remove(&client);
    }

    /// Claims the due operation, if there is one and a worker is free. Returns whether it did.
    pub fn take_due_operation(&mut self) -> bool {
        let can_start =
            self.is_operation_due && (0..self.workers).any(|client| self.is_free(client));
        if can_start {
            self.is_operation_due = false;
        }
        can_start
    }

    /// Returns whether a client crash is due, and if so, schedules the next one.
    pub fn take_due_crash(&mut self, load: &dyn Load, now: Instant) -> bool {
        let Some(interval) = load.profile().crash_interval else {
            return false;
        };

        let is_due = self.next_crash.is_some_and(|next| next <= now);
        if is_due {
            let pause = self.draw_around(interval / self.workers as u32);
            self.next_crash = Some(now + pause);
        }
        is_due
    }

    /// Draws a time uniformly between zero and twice the `mean`.
    fn draw_around(&mut self, mean: Duration) -> Duration {
        mean.mul_f64(2.0 * self.rng.fraction())
    }

    /// Draws the delay until the next operation, uniformly between zero and twice the mean that the
    /// rate implies. At rate 0 it outlasts the load.
    pub fn draw_pause(&mut self, options: &Options) -> Duration {
        let seconds = self.rng.fraction() * 2.0 / options.load.rate;
        let never = options.load.time_limit * 2;
        Duration::try_from_secs_f64(seconds).map_or(never, |pause| pause.min(never))
    }

    /// Chooses the worker that starts the next operation. At least one must be free.
    ///
    /// Normally the choice is random, so all nodes get the same load. `test` follows Jepsen 0.3.7,
    /// where clients take turns. If all the remaining clients are busy, the first free client goes,
    /// so client 0 and its node do more than their share. With few clients this changes the number
    /// of messages.
    ///
    /// The clients of the `preferred` nodes go first, if one is free.
    pub fn choose(&mut self, job: Job, load: &dyn Load, preferred: &[usize]) -> usize {
        let mut free: Vec<usize> = (0..self.workers)
            .filter(|&client| self.is_free(client))
            .collect();
        let is_preferred = |client: &usize| preferred.contains(&self.node_of(*client));
        if free.iter().any(is_preferred) {
            free.retain(is_preferred);
        }

        if job != Job::Test {
            return self.draw_one_of(&free);
        }

        let pool = self.draw_pool(&free, load);
        free.retain(|&client| load.part(client) == pool);

        let next_in_turn = free.iter().copied().find(|&client| client >= self.turn);
        self.end_turn();
        next_in_turn.unwrap_or(free[0])
    }

    /// Draws one of the workload's [pools](Load::part) of clients that has a `free` member. A
    /// pool's chance is proportional to its size, including its busy members.
    fn draw_pool(&mut self, free: &[usize], load: &dyn Load) -> usize {
        let has_free_member = |pool: usize| free.iter().any(|&client| load.part(client) == pool);
        let pool_per_worker: Vec<usize> = (0..self.workers)
            .map(|client| load.part(client))
            .filter(|&pool| has_free_member(pool))
            .collect();
        self.draw_one_of(&pool_per_worker)
    }

    fn draw_one_of(&mut self, choices: &[usize]) -> usize {
        choices[self.rng.below(choices.len() as u64) as usize]
    }

    /// Passes the turn to the next worker, or to the nemesis after the last one.
    pub fn end_turn(&mut self) {
        self.turn = (self.turn + 1) % (self.workers + 1);
    }
}

impl Index<usize> for Clients {
    type Output = Client;

    fn index(&self, client: usize) -> &Client {
        &self.all[client]
    }
}

impl IndexMut<usize> for Clients {
    fn index_mut(&mut self, client: usize) -> &mut Client {
        &mut self.all[client]
    }
}
