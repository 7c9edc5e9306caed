//! Requests that give the replicated log a large state.
//!
//! The run's clients do not know these keys, and nobody waits for the replies. The invariants check
//! that the voters keep them.

use hubcast::json::Json;
use hubcast::workload::Name;

use crate::sim::nodes::cluster;

/// The number of requests. After 1024 commands a snapshot replaces the first part of the log.
const REQUESTS: usize = 1100;

/// The total size of the long keys and values. A state of 512 KiB or more is split into parts.
const TOTAL_BYTES: usize = 700 << 10;

/// The longest `kafka` key, in bytes. Messages are not part of the voters' state.
const MAX_KEY: usize = 4096;

/// The size of a long value for other workloads, in bytes.
const VALUE_BYTES: usize = 64 << 10;

/// Returns the request lines, with the long keys and values spread evenly among them.
pub fn requests(workload: Name) -> Vec<Vec<u8>> {
    let length = match workload {
        Name::Kafka => MAX_KEY,
        _ => VALUE_BYTES,
    };
    let gap = REQUESTS * length / TOTAL_BYTES;
    let request = |index: usize| {
        let is_long = index.is_multiple_of(gap);
        let key = format!("large {}", if is_long { index } else { 0 });
        let long_text = || format!("{index:09}/").repeat(length / 10);
        let text = if is_long { long_text() } else { "short".into() };
        cluster::line("c0", &cluster::name(0), |body| match workload {
            Name::Kafka => {
                body.word("type", "send");
                body.text("key", &text);
                body.int("msg", index as i64);
            }
            Name::LinKv => {
                body.word("type", "write");
                body.text("key", &key);
                body.text("value", &text);
            }
            _ => {
                let append = ["append", "large", &text].map(|text| Json::String(text.into()));
                body.word("type", "txn");
                body.value("txn", &Json::Array(vec![Json::Array(append.into())]));
            }
        })
    };
    (0..REQUESTS).map(request).collect()
}
