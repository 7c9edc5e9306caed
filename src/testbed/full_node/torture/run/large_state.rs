//! Requests that give the replicated log a large state.
//!
//! The run's clients do not know these keys, and nobody waits for the replies. The invariants check
//! that the voters keep them.

use hubcast::json::{Json, Object};
use hubcast::workload_name::Name;

use crate::full_node::torture::plan::Traits;
use crate::nodes::wire;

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
    let has_only_keys = Traits::of(workload).has_local_messages;
    let long_bytes = if has_only_keys { MAX_KEY } else { VALUE_BYTES };
    let requests_per_long_one = REQUESTS * long_bytes / TOTAL_BYTES;

    let mut lines = Vec::new();
    for index in 0..REQUESTS {
        let (key, text) = if index.is_multiple_of(requests_per_long_one) {
            (format!("large {index}"), long_text(index, long_bytes))
        } else {
            ("large 0".into(), "short".into())
        };
        lines.push(wire::line("c0", &wire::name(0), |body| {
            write_request(workload, index, &key, &text, body);
        }));
    }
    lines
}

/// A string of nearly `bytes` bytes that is unique to `index`, such as `000000006/000000006/...`.
fn long_text(index: usize, bytes: usize) -> String {
    let unit = format!("{index:09}/");
    unit.repeat(bytes / unit.len())
}

/// Writes a request that puts `text` into the voters' state. Only `lin-kv` stores it under `key`:
/// `kafka` uses the text itself as a key, and `txn-list-append` appends all texts to one list.
fn write_request(workload: Name, index: usize, key: &str, text: &str, body: &mut Object<'_>) {
    match workload {
        Name::Kafka => {
            body.word("type", "send");
            body.text("key", text);
            body.int("msg", index as i64);
        }
        Name::LinKv => {
            body.word("type", "write");
            body.text("key", key);
            body.text("value", text);
        }
        Name::TxnListAppend => {
            let append = ["append", "large", text].map(|text| Json::String(text.into()));
            body.word("type", "txn");
            body.value("txn", &Json::Array(vec![Json::Array(append.into())]));
        }
        Name::Broadcast
        | Name::GSet
        | Name::GCounter
        | Name::PnCounter
        | Name::Echo
        | Name::UniqueIds
        | Name::Txn => unreachable!("{workload:?} has no replicated log"),
    }
}
