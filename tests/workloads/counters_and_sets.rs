//! The `g-set`, `g-counter` and `pn-counter` workloads.

use crate::text::Text;
use hubcast::workload::counter::{GCounter, PnCounter};
use hubcast::workload::json_set::JsonGSet;

use crate::{CLOCK, EARLIER_CLOCK, LocalCluster};

const READ: &str = r#""type":"read""#;

#[test]
fn every_g_set_node_sees_every_element() {
    let mut cluster = LocalCluster::<JsonGSet>::new(3);
    cluster.send(1, r#""type":"add","element":5"#);
    cluster.send(2, r#""type":"add","element":3"#);
    cluster.run_ms(1000);
    cluster.assert_all_reply(READ, r#""value":[3,5]"#);
}

#[test]
fn a_g_set_rejects_broadcasts_as_unsupported() {
    let mut cluster = LocalCluster::<JsonGSet>::new(3);
    let rejection = cluster.request(0, r#""type":"broadcast","message":3"#);
    rejection.assert_contains(r#""code":10"#);
}

#[test]
fn increments_before_and_after_a_volatile_restart_are_counted() {
    let mut cluster = LocalCluster::<PnCounter>::new(3);
    cluster.send(1, r#""type":"add","delta":10"#);
    cluster.send(2, r#""type":"add","delta":-4"#);
    cluster.run_ms(1000);
    cluster.restart(1, 2);
    cluster.send(1, r#""type":"add","delta":1"#);
    cluster.run_ms(4000);
    cluster.assert_all_reply(READ, r#""value":7"#);
}

#[test]
fn increments_count_once_across_an_epoch_change() {
    for node in [0, 1] {
        println!("restarting n{node}");
        let mut cluster = LocalCluster::<PnCounter>::with_clock(3, CLOCK);
        cluster.send(node, r#""type":"add","delta":10"#);
        cluster.run_ms(2000);
        cluster.restart(node, EARLIER_CLOCK);
        cluster.send(node, r#""type":"add","delta":1"#);
        cluster.run_ms(2500);
        cluster.send(node, r#""type":"add","delta":-3"#);
        cluster.run_ms(2500);
        cluster.assert_all_reply(READ, r#""value":8"#);
    }
}

#[test]
fn a_g_counter_rejects_negative_deltas_and_overflow() {
    let mut cluster = LocalCluster::<GCounter>::new(1);
    let rejection = cluster.request(0, r#""type":"add","delta":-1"#);
    rejection.assert_contains(r#""code":12"#);
    rejection.assert_contains("grow-only");
    let rejection = cluster.request(0, r#""type":"add","delta":9223372036854775807"#);
    rejection.assert_contains("too large");
    cluster.assert_all_reply(READ, r#""value":0"#);
}
