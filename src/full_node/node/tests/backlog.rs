//! Large replies are built only as the driver takes them.

use super::line;
use super::network::config;
use crate::limits::{Limit, Limits};
use crate::node::build_node_with_limits;
use crate::time::Instant;
use crate::workload_name::Name;

#[test]
fn serves_pipelined_reads_in_bounded_chunks_within_a_turn() {
    let limits = Limits::with_one(Limit::TurnReplyBytes, 2500);
    let mut node = build_node_with_limits(config(Name::LinKv), limits);
    let init = r#""type":"init","node_id":"n0","node_ids":["n0"]"#;
    let write = format!(r#""type":"write","key":1,"value":"{}""#, "x".repeat(1000));
    let reads = [r#""type":"read","key":1"#; 30];
    let now = Instant::from_millis(1);
    for body in [init, &write].into_iter().chain(reads) {
        let line = line("c1", "n0", &format!(r#""msg_id":1,{body}"#));
        node.handle_line(now, line.as_bytes());
    }
    node.end_turn(now);
    let chunks = std::iter::from_fn(|| {
        let mut out = Vec::new();
        node.poll_transmit(&mut out)
            .then(|| String::from_utf8_lossy(&out).matches("read_ok").count())
    });
    assert_eq!(chunks.collect::<Vec<_>>(), [3; 10]);
    assert_eq!(node.poll_timeout(), None);
}
