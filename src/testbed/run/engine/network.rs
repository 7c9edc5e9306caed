//! Delivers the messages of nodes to other nodes, to services and to clients.

use super::events::{Event, Packet};
use super::inbox::Arrival;
use super::lines::malformed;
use super::requests::write_fields;
use super::{Engine, Phase};
use crate::nodes::{Failure, cluster};
use crate::world::services;
use hubcast::json;
use hubcast::json::Json;
use hubcast::time::Instant;

/// The maximum length of all lines in transit between nodes.
///
/// Unit: bytes. With a thousand nodes and a latency of a second there are some MB. A node that
/// sends more than the maximum is in a loop. The run ends before the machine's memory is full.
const MAX_IN_TRANSIT: usize = 256 << 20;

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
        let name = &self.node_ids[src];
        let Some(body @ Json::Object(_)) = json.get("body") else {
            return Err(malformed("body must be an object"));
        };
        let Some(dest) = json.get("dest").and_then(Json::as_str) else {
            return Err(malformed("dest must be a string"));
        };
        let sender = json.get("src").and_then(Json::as_str).unwrap_or_default();
        let sender_index = self.node_index.get(sender).copied();
        if sender_index.is_none() && self.find_client(sender).is_none() {
            return Err(malformed("src must be the name of a node or a client"));
        }
        if sender != name {
            let text = format!("{name} sent a message with src set to {sender}");
            self.counts.problems.add_stricter(text);
        }
        if let Some(&dest) = self.node_index.get(dest) {
            self.log_send(now, line);
            // As in Maelstrom, a partition drops the message by the sender's name in it.
            let src = sender_index.unwrap_or(src);
            self.count_message(now, src, dest, body);
            self.note_misdirected_reply(src, dest, body);
            let has_id = json.get("id").is_some();
            let line = match has_id {
                true => cluster::line(sender, &self.server_name(dest), |out| {
                    for (name, value) in body.as_object().unwrap_or_default() {
                        value.encode(out.any_field(name));
                    }
                }),
                false => line.to_vec(),
            };
            return self.transmit(now, src, dest, line);
        }
        let Some(client) = self.find_client(dest) else {
            let services = services::NAMES.join(", ");
            return Err(malformed(&format!(
                "dest is not a node, client or service ({services})"
            )));
        };
        self.log_send(now, line);
        self.log_recv(now, line);
        if client < self.clients.len() {
            let is_maelstroms = !matches!(self.phase, Phase::Extra | Phase::Stats);
            self.counts.client_messages += u64::from(is_maelstroms);
            self.message_ids += 1;
            let id = self.message_ids;
            let short = self.load.shorten(body).map(|fields| {
                let mut short = Vec::new();
                json::object(&mut short, |message| {
                    message.text("src", name);
                    message.text("dest", dest);
                    message.object("body", |out| {
                        for (name, value) in fields.as_object().unwrap_or_default() {
                            value.encode(out.any_field(name));
                        }
                        // This field shows which request the node has answered.
                        if let Some(reply) = body.get("in_reply_to") {
                            out.value("in_reply_to", reply);
                        }
                    });
                });
                short
            });
            self.recording
                .record_send(now, id, short.as_deref().unwrap_or(line))?;
        }
        self.handle_reply(now, src, client, body)
    }

    /// The index of the client with this name. The indices after those of the clients belong to the
    /// observer's clients, one for each node, and then to the clients that send the `init` of
    /// restarted nodes.
    fn find_client(&self, name: &str) -> Option<usize> {
        let index = name.strip_prefix('c')?.parse().ok()?;
        let all = self.clients.len() + 2 * self.node_ids.len();
        (index < all).then_some(index)
    }

    /// The name of a node or a service.
    pub(super) fn server_name(&self, server: usize) -> String {
        match self.node_ids.get(server) {
            Some(name) => name.clone(),
            None => services::NAMES[server - self.node_ids.len()].to_owned(),
        }
    }

    /// Writes a line to a node, with an `id` in the envelope as in Maelstrom.
    pub(super) fn write_to(&mut self, node: usize, line: &[u8]) -> Result<(), Failure> {
        self.delivered_lines += 1;
        let start = line
            .iter()
            .position(|&byte| byte == b'{')
            .map_or(0, |at| at + 1);
        let mut numbered = format!("{{\"id\":{},", self.delivered_lines).into_bytes();
        numbered.extend_from_slice(&line[start..]);
        self.log_recv(self.host.now(), &numbered);
        self.slots[node].last_line.clone_from(&numbered);
        self.host.send(node, &numbered)?;
        self.read_built_in(node)
    }

    /// Sends a message from one server to another.
    fn transmit(
        &mut self,
        now: Instant,
        src: usize,
        dest: usize,
        line: Vec<u8>,
    ) -> Result<(), Failure> {
        self.message_ids += 1;
        let id = self.message_ids;
        self.recording.record_send(now, id, &line)?;
        let mut copies = self.network.send();
        if self.effects.loses(src, dest) {
            copies = [None; 2];
        }
        self.counts.server.duplicated += u64::from(copies[1].is_some());
        let is_lost = copies[0].is_none();
        self.host.handle_sending(id, src, &line, is_lost);
        if is_lost {
            self.drop_message(now, id, "loss")?;
        }
        self.bytes_in_transit += line.len() * copies.iter().flatten().count();
        if self.bytes_in_transit > MAX_IN_TRANSIT {
            let text = format!("sent too much: more than {MAX_IN_TRANSIT} bytes are in flight");
            // If a service sends too much, the node has sent it too many requests.
            let node = if src < self.node_ids.len() { src } else { dest };
            return Err(Failure::of(node, text));
        }
        let packet = Packet {
            id,
            src,
            dest,
            line,
        };
        for delay in copies.into_iter().flatten() {
            if self.options.has_accidents() {
                self.put_in_inbox(now, dest, now + delay, Arrival::Packet(packet.clone()))?;
            } else {
                self.schedule(now + delay, Event::Deliver(packet.clone()));
            }
        }
        Ok(())
    }

    /// A service answers a message at once.
    pub(super) fn answer_as_service(
        &mut self,
        now: Instant,
        request: Packet,
    ) -> Result<(), Failure> {
        self.recording.record_recv(now, request.id)?;
        self.log_recv(now, &request.line);
        let Ok(json) = Json::parse(&request.line) else {
            return Ok(());
        };
        let Some(body) = json.get("body") else {
            return Ok(());
        };
        let (service, client) = (
            request.dest - self.node_ids.len(),
            &self.node_ids[request.src],
        );
        let answer = self.services.answer(service, client, body);
        let line = cluster::line(services::NAMES[service], client, |message| {
            write_fields(&answer, message);
            // As in Maelstrom, this is null if the request has no `msg_id`.
            message.value("in_reply_to", body.get("msg_id").unwrap_or(&Json::Null));
        });
        self.log_send(now, &line);
        self.count_message(now, request.dest, request.src, &Json::Null);
        self.transmit(now, request.dest, request.src, line)
    }

    /// Counts a message between servers. As in Maelstrom, services are servers, too.
    fn count_message(&mut self, now: Instant, src: usize, dest: usize, body: &Json<'_>) {
        if self.phase == Phase::Extra {
            return;
        }
        for node in [src, dest] {
            self.message_counts[node] += 1;
            if node >= self.node_ids.len() {
                continue;
            }
            self.counts.busiest_node = self.counts.busiest_node.max(self.message_counts[node]);
        }
        let server = &mut self.counts.server;
        server.total += 1;
        self.counts.last_message = Some(now);
        match body.get("type").and_then(Json::as_str) {
            Some("ack") => server.ack += 1,
            Some("sync") => server.sync += 1,
            Some("delta") => {
                server.delta += 1;
                let values = body.get("values").and_then(Json::as_array).unwrap_or(&[]);
                // A `delta` of another program may have different fields.
                let offset = body.get("offset").and_then(Json::as_int);
                if let Some(Ok(offset)) = offset.map(u64::try_from) {
                    let high = self.stream_ends.entry((src, dest)).or_default();
                    let end = offset.saturating_add(values.len() as u64);
                    server.retransmitted += u64::from(end <= *high);
                    *high = (*high).max(end);
                }
            }
            // Other types are those of other programs. They count only in the total.
            _ => {}
        }
    }
}
