//! The requests that make the state of the replicated log large.
//!
//! Their keys are unknown to the clients of the run, and no client waits for an answer. Whether the
//! voters keep them is an invariant.

use hubcast::json::Json;
use hubcast::workload::Name;

use crate::nodes::cluster;

/// The number of requests. After 1024 commands a snapshot replaces the first part of the log.
const REQUESTS: usize = 1100;

/// The size of all long keys and values. Unit: bytes. A state has several parts from 512 KiB on.
const SIZE: usize = 700 << 10;

/// The maximum length of a key of `kafka`. Unit: bytes. Messages are not in the state of its voters.
const MAX_KEY: usize = 4096;

/// The length of a long value in the other workloads. Unit: bytes.
const VALUE: usize = 64 << 10;

/// Returns the requests as lines. Those with a long key or value are spread over all.
pub fn requests(workload: Name) -> Vec<Vec<u8>> {
    let length = match workload {
        Name::Kafka => MAX_KEY,
        _ => VALUE,
    };
    let gap = REQUESTS * length / SIZE;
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
