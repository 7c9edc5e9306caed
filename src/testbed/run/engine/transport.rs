//! Network state for traffic between [servers](super).

use std::collections::BTreeMap;

use super::effects::Effects;
use super::events::Packet;
use super::floods::Floods;
use super::inbox::Inbox;
use super::replies::type_of;
use crate::run::options::Options;
use crate::run::result::Counts;
use crate::world::network::Network;
use crate::world::services::{self, Services};
use hubcast::json::Json;
use hubcast::time::Instant;

/// The maximum number of bytes in flight between servers.
///
/// A thousand nodes with one second of latency need a few MB. A node that exceeds the limit is
/// stuck in a loop, so the run ends before memory runs out.
pub const MAX_IN_FLIGHT: usize = 256 << 20;

/// The servers' addresses, the links between them, and the messages on those links.
#[derive(Debug)]
pub struct Transport {
    pub network: Network,
    pub services: Services,
    /// The story's faults that have not taken effect yet.
    pub effects: Effects,
    pub floods: Floods,
    /// One per server. Only used with Maelstrom's quirks.
    pub inboxes: Vec<Inbox>,
    nodes: usize,
    names: Vec<String>,
    indices: BTreeMap<String, usize>,
    /// The (source, destination) pairs cut by the current partition.
    partition: Vec<(usize, usize)>,
    last_id: u64,
    /// How many lines the nodes have received.
    delivered_lines: i64,
    bytes_in_flight: usize,
    /// For each (source, destination), one past the highest offset sent, and the integer there.
    stream_ends: BTreeMap<(usize, usize), (u64, Option<i64>)>,
    /// How many messages each server has exchanged with the others.
    message_counts: Vec<u64>,
}

impl Transport {
    /// Creates an idle network between the run's nodes and Maelstrom's services.
    pub fn new(options: &Options) -> Transport {
        let mut names = options.node_ids();
        names.extend(services::NAMES.map(String::from));

        // One of Maelstrom's quirks is that `seq-kv` can show a node an older state than before.
        let mut services = Services::new(options.seed);
        if options.has_quirks() {
            services.disable_monotonic_reads();
        }
        // Another is that the replicas of `lww-kv` never converge. That can fail a correct node, so
        // the user must ask for all quirks to get it.
        if options.has_all_quirks() {
            services.disable_merging();
        }

        Transport {
            network: Network::new(names.len(), options.network, options.seed),
            services,
            effects: Effects::default(),
            floods: Floods::new(names.clone(), options.nodes.count, options.workload),
            inboxes: names.iter().map(|_| Inbox::default()).collect(),
            nodes: options.nodes.count,
            indices: names.iter().cloned().zip(0..).collect(),
            partition: Vec::new(),
            last_id: 0,
            delivered_lines: 0,
            bytes_in_flight: 0,
            stream_ends: BTreeMap::new(),
            message_counts: vec![0; names.len()],
            names,
        }
    }

    pub fn find(&self, name: &str) -> Option<usize> {
        self.indices.get(name).copied()
    }

    pub fn name(&self, server: usize) -> &str {
        &self.names[server]
    }

    pub fn is_service(&self, server: usize) -> bool {
        server >= self.nodes
    }

    /// The last message's `id` in the recording.
    pub fn last_id(&self) -> u64 {
        self.last_id
    }

    /// The `id` that the next message will get in the recording.
    pub fn upcoming_id(&self) -> u64 {
        self.last_id + 1
    }

    /// Assigns the next message its `id` in the recording.
    pub fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    /// Adds an `id` to the envelope of a line for a node, as Maelstrom does.
    pub fn number_line(&mut self, line: &[u8]) -> Vec<u8> {
        self.delivered_lines += 1;
        let start = line
            .iter()
            .position(|&byte| byte == b'{')
            .map_or(0, |at| at + 1);
        let mut numbered = format!("{{\"id\":{},", self.delivered_lines).into_bytes();
        numbered.extend_from_slice(&line[start..]);
        numbered
    }

    /// The (source, destination) pairs cut by the current partition.
    pub fn partition(&self) -> &[(usize, usize)] {
        &self.partition
    }

    pub fn cut(&mut self, directions: Vec<(usize, usize)>) {
        self.network.cut(&directions);
        self.partition = directions;
    }

    pub fn heal(&mut self) {
        self.network.heal(&std::mem::take(&mut self.partition));
    }

    /// Notes that one copy of a packet is in flight.
    pub fn hold(&mut self, packet: &Packet) {
        self.bytes_in_flight += packet.line.len();
    }

    /// Notes that one copy of a packet was delivered or dropped.
    pub fn release(&mut self, packet: &Packet) {
        self.bytes_in_flight -= packet.line.len();
    }

    pub fn is_overloaded(&self) -> bool {
        self.bytes_in_flight > MAX_IN_FLIGHT
    }

    /// Forgets a killed node's streams, since its next incarnation starts at offset 0.
    pub fn reset_streams(&mut self, node: usize) {
        self.stream_ends.retain(|(src, _), _| *src != node);
    }

    /// Adds a message between servers to the `counts`.
    pub fn count(
        &mut self,
        now: Instant,
        src: usize,
        dest: usize,
        body: &Json<'_>,
        counts: &mut Counts,
    ) {
        for server in [src, dest] {
            self.message_counts[server] += 1;
            if !self.is_service(server) {
                counts.busiest_node = counts.busiest_node.max(self.message_counts[server]);
            }
        }

        let messages = &mut counts.server;
        messages.total += 1;
        match type_of(body) {
            Some("ack") => messages.ack += 1,
            Some("delta") if is_standalone_ack(body) => messages.ack += 1,
            Some("sync") => {
                messages.sync += 1;
                messages.has_other_protocol = true;
            }
            Some("delta") => {
                messages.delta += 1;
                let place = self.track_stream(src, dest, body);
                messages.has_other_protocol |= matches!(place, Place::Unknown | Place::Reused);
                if matches!(place, Place::Repeated | Place::Reused) {
                    messages.retransmitted += 1;
                    let periods = counts.late_retransmissions.entry((src, dest));
                    periods.or_insert(now..now).end = now;
                }
            }
            // Other programs' message types count only towards the total.
            _ => messages.has_other_protocol = true,
        }
    }

    /// Notes how far a `delta` reaches in the numbered stream of values from `src` to `dest`.
    fn track_stream(&mut self, src: usize, dest: usize, delta: &Json<'_>) -> Place {
        let offset = delta.get("offset").and_then(Json::as_count);
        let values = delta.get("values").and_then(Json::as_array);
        let (Some(offset), Some(values @ [.., last])) = (offset, values) else {
            return Place::Unknown;
        };
        let end = offset.saturating_add(values.len() as u64);

        let (highest_end, highest_value) = self.stream_ends.entry((src, dest)).or_default();
        if end > *highest_end {
            (*highest_end, *highest_value) = (end, last.as_int());
            Place::New
        } else if end == *highest_end && last.as_int() != *highest_value {
            Place::Reused
        } else {
            Place::Repeated
        }
    }
}

/// Where a `delta` lies in its stream.
enum Place {
    /// It goes beyond all earlier ones.
    New,
    Repeated,
    /// It repeats an offset with another value, so its offsets mean something else.
    Reused,
    /// It lacks an offset or values.
    Unknown,
}

/// Whether a `delta` has an ack and no values. The star has no other message for that.
fn is_standalone_ack(delta: &Json<'_>) -> bool {
    let has_count = |name| delta.get(name).and_then(Json::as_count).is_some();
    let values = delta.get("values").and_then(Json::as_array);
    has_count("offset") && has_count("ack") && values.is_none_or(<[_]>::is_empty)
}
