//! Request streams for [steady runs](Plan::is_steady).

use std::fmt;
use std::time::Duration;

use hubcast::time::Instant;

use super::Plan;
use super::limits::{Demand, REQUEST_BYTES};

/// The key length for [`Call::BulkKeys`], in bytes. Digests include keys this long in full.
pub const BULK_KEY_BYTES: usize = 30;

/// The value size for [`Call::HugeRead`], in bytes.
pub const HUGE_READ_BYTES: usize = 100_000;

/// Requests sent at regular intervals, without waiting for replies.
#[derive(Clone, Debug, PartialEq)]
pub struct Stream {
    /// When the first request is sent.
    pub start: Instant,
    /// The time between requests. If zero, they all arrive in one turn.
    pub interval: Duration,
    pub count: u32,
    /// The target node. `None` means round-robin over all nodes.
    pub node: Option<usize>,
    pub call: Call,
}

/// A workload-independent request type.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Call {
    /// Writes or appends a value of this many bytes to the single hot key.
    Write(usize),
    /// Reads the hot key.
    Read,
    /// Writes a value of this many bytes to a new key.
    BulkValue(usize),
    /// Commits offsets for this many new keys (`kafka`).
    BulkKeys(usize),
    /// A transaction that writes a value, then reads it until the reply cannot fit in a line.
    HugeRead,
    /// A request with extreme integers in every field.
    Edge,
}

impl Call {
    /// How many bytes of keys and values the request stores.
    pub fn bytes(self) -> usize {
        match self {
            Call::Write(bytes) | Call::BulkValue(bytes) => bytes,
            Call::BulkKeys(keys) => keys * BULK_KEY_BYTES,
            Call::HugeRead => HUGE_READ_BYTES,
            Call::Read | Call::Edge => 0,
        }
    }

    /// Whether the request exists only to build a large state for a node to catch up on.
    pub fn is_bulk(self) -> bool {
        matches!(self, Call::BulkValue(_) | Call::BulkKeys(_))
    }
}

impl Stream {
    /// Each request's time and target node, given the cluster size.
    pub fn requests(&self, nodes: usize) -> impl Iterator<Item = (Instant, usize)> {
        (0..self.count).map(move |index| {
            let node = self.node.unwrap_or(index as usize) % nodes;
            (self.start + self.interval * index, node)
        })
    }
}

/// When a request arrives, and how much room it needs.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Arrival {
    time: Instant,
    bytes: usize,
}

impl Plan {
    /// All requests, including those of the streams, sorted by time.
    fn list_arrivals(&self) -> Vec<Arrival> {
        let mut arrivals = Vec::new();
        for stream in &self.streams {
            let bytes = stream.call.bytes() + REQUEST_BYTES;
            let requests = stream.requests(self.nodes);
            arrivals.extend(requests.map(|(time, _)| Arrival { time, bytes }));
        }
        for request in &self.requests {
            let value_bytes = self.substitutes.text(request.value).map_or(0, str::len);
            arrivals.push(Arrival {
                time: request.time,
                bytes: value_bytes.max(REQUEST_BYTES),
            });
        }
        arrivals.sort();
        arrivals
    }

    /// The number of requests and bytes sent in the whole run.
    pub(super) fn total_demand(&self) -> Demand {
        let arrivals = self.list_arrivals();
        Demand {
            requests: arrivals.len(),
            bytes: arrivals.iter().map(|arrival| arrival.bytes).sum(),
        }
    }

    /// The peak number of requests and bytes sent in any period of this length.
    pub(super) fn demand(&self, period: Duration) -> Demand {
        let arrivals = self.list_arrivals();
        let mut peak = Demand::default();

        // Slide a window over the arrivals. It holds those from `first` to `last`.
        let mut first = 0;
        let mut bytes = 0;
        for (last, arrival) in arrivals.iter().enumerate() {
            bytes += arrival.bytes;
            while arrival.time - arrivals[first].time > period {
                bytes -= arrivals[first].bytes;
                first += 1;
            }
            peak.requests = peak.requests.max(last + 1 - first);
            peak.bytes = peak.bytes.max(bytes);
        }
        peak
    }

    /// The total bytes stored by [bulk](Call::is_bulk) requests.
    pub fn bulk_bytes(&self) -> usize {
        self.streams
            .iter()
            .filter(|stream| stream.call.is_bulk())
            .map(|stream| stream.call.bytes() * stream.count as usize)
            .sum()
    }
}

impl fmt::Display for Stream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let node = self.node.map(|node| format!("n{node}"));
        write!(
            f,
            "from {} s: {} x {:?} to {}, {:.1?} apart",
            self.start,
            self.count,
            self.call,
            node.as_deref().unwrap_or("all nodes"),
            self.interval
        )
    }
}
