//! Routes nodes' messages to other nodes, services and clients.

use super::clients::Request;
use super::events::{Packet, Queued};
use super::floods::Sent;
use super::inbox::Arrival;
use super::lines::malformed;
use super::requests::{write_fields, write_members};
use super::transport::MAX_IN_FLIGHT;
use super::{Engine, Phase};
use crate::recording::event::RunEvent;
use crate::sim::nodes::cluster;
use crate::sim::world::network::DropReason;
use crate::sim::world::services;
use crate::support::failure::Failure;
use crate::support::ids;
use hubcast::json::Json;
use hubcast::time::Instant;

impl Engine<'_> {
    /// Delivers a message that node `src` has written.
    pub(super) fn handle_message(
        &mut self,
        now: Instant,
        src: usize,
        line: &[u8],
        json: &Json<'_>,
    ) -> Result<(), Failure> {
        let malformed = |what: &str| malformed(src, what, line);
        let Some(body @ Json::Object(_)) = json.get("body") else {
            return Err(malformed("body must be an object"));
        };
        let Some(dest) = json.get("dest").and_then(Json::as_str) else {
            return Err(malformed("dest must be a string"));
        };
        let sender = json.get("src").and_then(Json::as_str).unwrap_or_default();
        let claimed_src = self.check_sender(src, sender, body).map_err(malformed)?;

        if let Some(dest) = self.transport.find(dest) {
            self.log_send(now, line);
            self.count_message(now, claimed_src, dest, body);
            self.watch_for_flood(now, src, dest, body);
            self.note_misdirected_reply(claimed_src, dest, body);
            self.note_unrequested_reply(src, dest, body);

            // The envelope gets an `id` on delivery, so remove the node's own.
            let line = if json.get("id").is_some() {
                cluster::line(sender, self.transport.name(dest), |out| {
                    write_members(body, out)
                })
            } else {
                line.to_vec()
            };
            // As in Maelstrom, partitions apply to the envelope's `src`, not to the actual sender.
            return self.transmit(now, src, claimed_src, dest, line);
        }

        let Some(address) = self.clients.addresses.find(dest) else {
            let services = services::NAMES.join(", ");
            return Err(malformed(&format!(
                "dest is not a node, client or service ({services})"
            )));
        };

        // A message to a client arrives at once, and is never dropped.
        self.log_send(now, line);
        self.log_recv(now, line);
        if self.clients.addresses.purpose(address).client().is_some() {
            self.record_reply(now, src, dest, line, body)?;
        }
        self.handle_reply(now, src, address, body)
    }

    /// Checks the name that `node` has put in a message's `src`. Returns the server of that name,
    /// or `node` itself if the name is a client's. The error says why the message is malformed.
    fn check_sender(
        &mut self,
        node: usize,
        sender: &str,
        body: &Json<'_>,
    ) -> Result<usize, &'static str> {
        let server = self.transport.find(sender);
        if server.is_none() && self.clients.addresses.find(sender).is_none() {
            let is_early = ids::in_reply_to(body).is_none()
                && self
                    .clients
                    .pending_at(node)
                    .any(|(_, pending)| matches!(pending.request, Request::Init));
            return Err(if is_early {
                "it was sent before the reply to init, and src is not the node's name"
            } else {
                "src must be the name of a node or a client"
            });
        }

        let name = &self.node_ids[node];
        if sender != name {
            let text = format!("{name} sent a message with src set to {sender}");
            self.counts.problems.add_stricter(text);
        }
        Ok(server.unwrap_or(node))
    }

    /// Counts and records a reply to a client, in the workload's short form if it has one.
    fn record_reply(
        &mut self,
        now: Instant,
        src: usize,
        dest: &str,
        line: &[u8],
        body: &Json<'_>,
    ) -> Result<(), Failure> {
        let is_maelstrom_request = !matches!(self.phase, Phase::Extra | Phase::Stats);
        if is_maelstrom_request {
            self.counts.client_messages += 1;
        }

        let id = self.transport.next_id();
        let short = self.load.shorten(body).map(|fields| {
            cluster::line(&self.node_ids[src], dest, |out| {
                write_members(&fields, out);
                // Keep `in_reply_to`, which ties the reply to its request.
                if let Some(reply) = body.get("in_reply_to") {
                    out.value("in_reply_to", reply);
                }
            })
        });
        self.recording
            .record_send(now, id, short.as_deref().unwrap_or(line))
    }

    /// Writes a line to a node, with an `id` in the envelope as in Maelstrom.
    pub(super) fn write_to(&mut self, node: usize, line: &[u8]) -> Result<(), Failure> {
        let numbered = self.transport.number_line(line);
        self.log_recv(self.host.now(), &numbered);
        let slot = &mut self.faults.slots[node];
        slot.last_line.clone_from(&numbered);
        slot.longest_line = slot.longest_line.max(numbered.len());
        self.host.send(node, &numbered)?;
        self.snapshot_built_in(node)
    }

    /// Sends a message between servers. `node` is the sender or, for a service's reply, the
    /// requester.
    fn transmit(
        &mut self,
        now: Instant,
        node: usize,
        src: usize,
        dest: usize,
        line: Vec<u8>,
    ) -> Result<(), Failure> {
        let id = self.transport.next_id();
        self.recording.record_send(now, id, &line)?;
        let packet = Packet {
            id,
            src,
            dest,
            line,
        };

        let copies = self.transport.send(&packet);
        if copies[1].is_some() {
            self.counts.server.duplicated += 1;
        }
        let is_lost = copies[0].is_none();
        self.host.handle_sending(id, src, &packet.line, is_lost);
        if is_lost {
            self.drop_message(now, id, DropReason::Loss)?;
        }

        if self.transport.is_overloaded() {
            let text = format!("sent too much: more than {MAX_IN_FLIGHT} bytes are in flight");
            return Err(Failure::of(node, text));
        }

        for delay in copies.into_iter().flatten() {
            if self.options.has_quirks() {
                self.put_in_inbox(now, dest, now + delay, Arrival::Packet(packet.clone()))?;
            } else {
                self.queue
                    .schedule(now + delay, Queued::Deliver(packet.clone()));
            }
        }
        Ok(())
    }

    /// Handles a service request and replies immediately.
    pub(super) fn reply_as_service(
        &mut self,
        now: Instant,
        request: Packet,
    ) -> Result<(), Failure> {
        self.recording
            .record(now, RunEvent::Receive { id: request.id })?;
        self.log_recv(now, &request.line);
        if self.transport.is_service(request.src) {
            // A node put a service's name in `src`, so the reply would reach no node.
            return Ok(());
        }

        let json = Json::parse(&request.line).unwrap_or(Json::Null);
        let Some(body) = json.get("body") else {
            return Ok(());
        };
        let service = request.dest - self.node_ids.len();
        let client = &self.node_ids[request.src];
        let reply = self.transport.services.reply(service, client, body);
        let line = cluster::line(services::NAMES[service], client, |message| {
            write_fields(&reply, message);
            // As in Maelstrom, this is null if the request has no `msg_id`.
            message.value("in_reply_to", body.get("msg_id").unwrap_or(&Json::Null));
        });

        let is_stale = self.transport.services.was_stale(service, client, body);
        self.log_send(now, &line);
        self.count_message(now, request.dest, request.src, &Json::Null);
        let id = self.transport.last_id() + 1;
        self.transmit(now, request.src, request.dest, request.src, line)?;
        if is_stale {
            self.recording.record(now, RunEvent::Stale { id })?;
        }
        Ok(())
    }

    /// Checks whether the message that is about to be transmitted is part of a flood. Runs of
    /// hubcast's own nodes are spared the cost.
    fn watch_for_flood(&mut self, at: Instant, src: usize, dest: usize, body: &Json<'_>) {
        if self.options.nodes.bin.is_some() {
            let id = self.transport.last_id() + 1;
            let sent = Sent {
                id,
                at,
                src,
                dest,
                is_cut_off: dest < self.node_ids.len() && self.transport.network.is_cut(src, dest),
                body,
            };
            self.transport.floods.add(sent, self.counts.ops);
        }
    }

    /// Counts a message between servers. As in Maelstrom, services are servers, too.
    fn count_message(&mut self, now: Instant, src: usize, dest: usize, body: &Json<'_>) {
        if self.phase != Phase::Extra {
            self.counts.last_message = Some(now);
            self.transport.count(src, dest, body, &mut self.counts);
        }
    }
}
