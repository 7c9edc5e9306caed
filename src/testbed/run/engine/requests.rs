//! Sends the clients' requests, and handles their timeouts.

use std::time::Duration;

use super::addresses::{Address, RequestId};
use super::clients::{Abandoned, Doubt, Request};
use super::events::Queued;
use super::inbox::Arrival;
use super::{CLIENT_TIMEOUT, Engine, INIT_TIMEOUT, Phase};
use crate::recording::event::Stage;
use crate::run::result::Timeout;
use crate::sim::nodes::cluster;
use crate::support::failure::{Failure, FailureKind};
use crate::workloads::{FindingKind, Kind, LocalEnd, Operation, Rule};
use hubcast::json::{self, Json, Object, encode_str};
use hubcast::time::Instant;

/// How long to wait for a reply to `stats`, which not every node supports.
const STATS_TIMEOUT: Duration = Duration::from_secs(1);

impl Engine<'_> {
    /// Sends a client's next final request, if there is one.
    pub(super) fn begin_final_request(&mut self, client: usize) -> Result<(), Failure> {
        while let Some(operation) = self
            .load
            .final_operation(client, self.clients[client].final_requests)
        {
            self.clients[client].final_requests += 1;
            if operation.local_end.is_none() {
                return self.send_request(client, Request::Operation(operation));
            }
            self.complete_locally(client, &operation)?;
        }
        Ok(())
    }

    /// Handles a finished final request. If the load retries final requests, the client sends the
    /// next one after a pause. Otherwise it continues immediately, but only on success.
    pub(super) fn end_final_request(
        &mut self,
        request: &Operation,
        is_ok: bool,
    ) -> Result<(), Failure> {
        let client = request.client;
        if let Some(repetition) = self.load.profile().repetition {
            if let Some(next) = self.clients.pause(request, &repetition, self.host.now()) {
                self.queue.schedule(next, Queued::NextFinalRequest(client));
            }
        } else if is_ok {
            self.begin_final_request(client)?;
        }
        Ok(())
    }

    /// Counts and records an operation that sends no request.
    fn complete_locally(&mut self, client: usize, operation: &Operation) -> Result<(), Failure> {
        self.clients.close_abandoned(client);

        let now = self.host.now();
        self.counts.ops += 1;
        let counts = self.counts.of(operation.kind);
        counts.begun += 1;

        let end = match operation.local_end {
            Some(LocalEnd::Crash) => {
                counts.outcomes.indeterminate += 1;
                self.replace_client(client);
                Stage::Replaced
            }
            _ => {
                counts.outcomes.ok += 1;
                counts.local += 1;
                Stage::Ok
            }
        };

        for step in [Stage::Invoke, end] {
            self.recording
                .record_operation(now, client, step, |line| write_operation(operation, line))?;
        }
        Ok(())
    }

    /// Begins the operation that is `due`, if there is one and a client is free.
    ///
    /// While all clients are busy, one operation waits and no more are scheduled. A slow node
    /// therefore gets fewer operations rather than a backlog.
    pub(super) fn begin_due_operation(&mut self, due: Instant) -> Result<(), Failure> {
        let is_claimed = self.clients.take_due_operation();
        if !is_claimed {
            return Ok(());
        }

        let pause = self.clients.draw_pause(self.options);
        self.queue.schedule(due + pause, Queued::NextOperation);

        let client = self.clients.choose(self.options.job, &*self.load);
        self.counts.last_op = Some(self.host.now());
        let is_crash = self.clients.take_due_crash(&*self.load, self.host.now());
        let operation = if is_crash {
            Operation {
                local_end: Some(LocalEnd::Crash),
                ..Operation::new(Kind::Crash)
            }
        } else {
            self.load.next_operation(client, &mut self.clients.rng)
        };

        if operation.local_end.is_some() {
            return self.complete_locally(client, &operation);
        }
        self.send_request(client, Request::Operation(operation))
    }

    /// Begins the operation that was waiting for a free client, if there is one.
    pub(super) fn begin_waiting_operation(&mut self) -> Result<(), Failure> {
        self.begin_due_operation(self.host.now())
    }

    /// Sends a request to the client's node. The client is then busy until a reply or a timeout.
    pub(super) fn send_request(
        &mut self,
        client: usize,
        mut request: Request,
    ) -> Result<(), Failure> {
        self.draw_progress();
        let now = self.host.now();
        let node = self.clients.node_of(client);

        // The checker needs to know who sent an operation, to which node, and when.
        if let Request::Operation(operation)
        | Request::FollowUp(operation, ..)
        | Request::Extra(operation) = &mut request
        {
            operation.client = client;
            operation.node.clone_from(&self.node_ids[node]);
            // A run with a transcript ends with these reads, so no further requests follow.
            let is_final = matches!(self.phase, Phase::Final | Phase::Extra);
            operation.is_final = is_final && !self.has_transcript;
            operation.begun = self.clients.create_mark(now);
        }

        let id = self.clients.create_id(client, &request);
        let timeout = match &request {
            Request::Init => INIT_TIMEOUT,
            Request::Topology | Request::Extra(_) => CLIENT_TIMEOUT,
            Request::FollowUp(request, ..) => {
                self.counts.of(request.kind).begun += 1;
                self.counts.of(request.kind).timeout
            }
            Request::Operation(operation) => self.begin_operation(operation, id.address)?,
            Request::Stats => STATS_TIMEOUT,
        };
        self.queue
            .schedule(now + timeout, Queued::ClientTimeout { client, id });

        let line = self.encode_request(id, node, &request);
        let is_maelstrom_request = !matches!(request, Request::Extra(_) | Request::Stats);
        if is_maelstrom_request {
            self.counts.client_messages += 1;
        }
        self.clients.begin_request(client, id, request);

        self.recording
            .record_send(now, self.transport.next_id(), &line)?;
        self.log_send(now, &line);
        if self.options.has_quirks() {
            return self.put_in_inbox(now, node, now, Arrival::Request(line));
        }
        self.deliver_line(now, node, None, line)
    }

    /// Counts and records the start of an operation. Returns how long its client will wait.
    fn begin_operation(
        &mut self,
        operation: &Operation,
        src: Address,
    ) -> Result<Duration, Failure> {
        let client = operation.client;
        self.clients.close_abandoned(client);

        self.recording
            .record_operation(operation.begun.time, client, Stage::Invoke, |line| {
                write_operation(operation, line);
                if src != Address(client) {
                    line.text("src", &src.to_string());
                }
            })?;

        self.load.handle_begin(operation);
        self.counts.ops += 1;
        self.counts.of(operation.kind).begun += 1;

        Ok(match self.phase {
            Phase::Final => CLIENT_TIMEOUT,
            _ => self.counts.of(operation.kind).timeout,
        })
    }

    pub(super) fn encode_request(&self, id: RequestId, node: usize, request: &Request) -> Vec<u8> {
        cluster::line(&id.address.to_string(), &self.node_ids[node], |body| {
            body.word("type", request.kind());
            body.int("msg_id", id.msg_id);
            match request {
                Request::Init => cluster::write_names(body, node, &self.node_ids),
                Request::Topology => self.write_topology(body),
                Request::Operation(operation)
                | Request::FollowUp(operation, ..)
                | Request::Extra(operation) => write_fields(&operation.fields, body),
                Request::Stats => {}
            }
        })
    }

    /// Writes each node's suggested neighbours. hubcast ignores them.
    fn write_topology(&self, body: &mut Object<'_>) {
        let nodes = self.node_ids.len();
        let topology = self.options.nodes.topology;

        body.object("topology", |object| {
            if topology.is_empty(nodes) {
                return;
            }
            for (index, name) in self.node_ids.iter().enumerate() {
                let neighbours = topology.neighbours(nodes, index);
                json::list(object.any_field(name), neighbours, |other, out| {
                    encode_str(&self.node_ids[other], out)
                });
            }
        });
    }

    /// Times out a request, unless it has already completed.
    pub(super) fn handle_client_timeout(
        &mut self,
        now: Instant,
        client: usize,
        id: RequestId,
    ) -> Result<(), Failure> {
        let Some(request) = self.clients.end_request(client, id) else {
            return Ok(());
        };
        let node = self.clients.node_of(client);
        let kind = request.kind();
        let unmatched = self.clients[client].unmatched.take();

        match request {
            Request::Operation(operation) => {
                // The node may have taken it for a duplicate, which `probe.rs` tests after the run.
                if id.msg_id == 1 && unmatched.is_none() && !self.is_story() {
                    self.clients
                        .first_requests
                        .ignored
                        .insert(node, operation.clone());
                }
                self.time_out_operation(now, &operation, kind, unmatched)
            }
            Request::FollowUp(request, first, _) => {
                self.counts.of(request.kind).outcomes.indeterminate += 1;
                self.time_out_operation(now, &first, kind, unmatched)
            }
            Request::Extra(_) => {
                self.note_final_timeout(node, kind, "");
                Ok(())
            }
            Request::Stats => Ok(()),
            Request::Init => Err(no_reply(node, kind, INIT_TIMEOUT, unmatched.as_ref())),
            Request::Topology => Err(no_reply(node, kind, CLIENT_TIMEOUT, unmatched.as_ref())),
        }
    }

    /// Ends an operation whose request of type `kind` got no reply, or only an `unmatched` one.
    fn time_out_operation(
        &mut self,
        now: Instant,
        operation: &Operation,
        kind: &str,
        unmatched: Option<String>,
    ) -> Result<(), Failure> {
        let client = operation.client;
        let node = self.clients.node_of(client);
        self.counts.timeouts.push(Timeout {
            node,
            period: operation.begun.time..now,
            is_final: self.phase == Phase::Final,
        });

        let counts = self.counts.of(operation.kind);
        counts.timeouts += 1;
        if counts.unmatched.is_none() {
            counts.unmatched.clone_from(&unmatched);
        }

        // The request may still take effect, which only matters if it changes something.
        if operation.is_idempotent {
            counts.outcomes.failed += 1;
        } else {
            counts.outcomes.indeterminate += 1;
            self.abandon(operation, Doubt::Timeout);
        }

        if self.phase == Phase::Final {
            let detail = match unmatched {
                Some(reply) => format!(": {reply}"),
                None => self.host.partial_line(node),
            };
            self.note_final_timeout(node, kind, &detail);
        }
        self.recording
            .record_operation(now, client, Stage::Timeout, |_| ())?;
        if self.phase == Phase::Final {
            self.end_final_request(operation, false)?;
        }
        self.begin_waiting_operation()
    }

    fn note_final_timeout(&mut self, node: usize, kind: &str, detail: &str) {
        let name = &self.node_ids[node];
        let time = CLIENT_TIMEOUT.as_secs();
        let text = format!("{name} did not reply to its final {kind} within {time} s{detail}");
        self.counts
            .problems
            .add_finding(Rule::Stricter, FindingKind::NoFinalReply, text);
    }

    /// Abandons a request whose outcome is unknown. In most workloads, a new client takes over, and
    /// Maelstrom closes the old one when the next operation begins.
    pub(super) fn abandon(&mut self, operation: &Operation, doubt: Doubt) {
        if !self.load.profile().has_reusable_clients {
            let address = self.clients[operation.client].address;
            let id = self.clients.addresses.last_request(address);
            let sent = operation.begun.time;
            self.clients[operation.client].abandoned = Some((id, Abandoned { sent, doubt }));
        }
        self.replace_client(operation.client);
    }

    /// Starts a client afresh after an unknown outcome or a crash.
    pub(super) fn replace_client(&mut self, client: usize) {
        self.load.handle_replacement(client);

        // A story's clients keep their names, so that a reader can follow them.
        if !self.load.profile().has_reusable_clients && !self.is_story() {
            self.clients.readdress(client);
        }
    }
}

/// Builds the failure for a node that did not reply to `what` in time, with the likely reason.
pub(super) fn no_reply(
    node: usize,
    what: &str,
    timeout: Duration,
    why: Option<&String>,
) -> Failure {
    let why = why.map_or(String::new(), |why| format!(": {why}"));
    let seconds = timeout.as_secs();
    let text = format!("did not reply to {what} within {seconds} s{why}");
    Failure::of(node, text).with_kind(FailureKind::NoReply)
}

/// Writes an operation's type and fields for the history.
pub(super) fn write_operation(operation: &Operation, line: &mut Object<'_>) {
    line.word("op", operation.kind.name());
    write_fields(operation.recorded_fields(), line);
}

/// Copies the members of a JSON object.
pub(super) fn write_members(source: &Json<'_>, object: &mut Object<'_>) {
    for (name, value) in source.as_object().unwrap_or_default() {
        value.encode(object.any_field(name));
    }
}

pub(super) fn write_fields(fields: &[(&'static str, Json<'_>)], object: &mut Object<'_>) {
    for (name, value) in fields {
        object.value(name, value);
    }
}
