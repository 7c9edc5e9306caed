//! The workloads `g-set`, `g-counter` and `pn-counter`.

use hubcast::workload::broadcast::GSet;
use hubcast::workload::counter::{GCounter, PnCounter};

use crate::{CLOCK, Cluster, EARLIER_CLOCK};

const READ: &str = r#""type":"read""#;

#[test]
fn a_g_set_shows_the_elements_of_all_nodes_at_each_node() {
    let mut cluster = Cluster::<GSet>::new(3);
    cluster.send(1, r#""type":"add","element":5"#);
    cluster.send(2, r#""type":"add","element":3"#);
    cluster.run_ms(1000);
    for node in 0..3 {
        let read = cluster.request(node, READ);
        assert!(read.contains(r#""value":[3,5]"#), "{read}");
    }
}

#[test]
fn a_g_set_refuses_a_broadcast_as_not_supported() {
    let mut cluster = Cluster::<GSet>::new(3);
    let refusal = cluster.request(0, r#""type":"broadcast","message":3"#);
    assert!(refusal.contains(r#""code":10"#), "{refusal}");
}

#[test]
fn additions_before_and_after_a_restart_without_memory_all_count() {
    let mut cluster = Cluster::<PnCounter>::new(3);
    cluster.send(1, r#""type":"add","delta":10"#);
    cluster.send(2, r#""type":"add","delta":-4"#);
    cluster.run_ms(1000);
    cluster.restart(1, 2);
    cluster.send(1, r#""type":"add","delta":1"#);
    cluster.run_ms(4000);
    for node in 0..3 {
        let read = cluster.request(node, READ);
        assert!(read.contains(r#""value":7"#), "{read}");
    }
}

#[test]
fn additions_before_and_after_the_epoch_is_raised_count_once() {
    for node in [0, 1] {
        let mut cluster = Cluster::<PnCounter>::with_clock(3, CLOCK);
        cluster.send(node, r#""type":"add","delta":10"#);
        cluster.run_ms(2000);
        cluster.restart(node, EARLIER_CLOCK);
        cluster.send(node, r#""type":"add","delta":1"#);
        cluster.run_ms(2500);
        cluster.send(node, r#""type":"add","delta":-3"#);
        cluster.run_ms(2500);
        for reader in 0..3 {
            let read = cluster.request(reader, READ);
            assert!(read.contains(r#""value":8"#), "n{node}, n{reader}: {read}");
        }
    }
}

#[test]
fn a_g_counter_refuses_negative_additions_and_an_overflow() {
    let mut cluster = Cluster::<GCounter>::new(1);
    let refusal = cluster.request(0, r#""type":"add","delta":-1"#);
    assert!(refusal.contains(r#""code":12"#), "{refusal}");
    assert!(refusal.contains("grow-only"), "{refusal}");
    let refusal = cluster.request(0, r#""type":"add","delta":9223372036854775807"#);
    assert!(refusal.contains("too large"), "{refusal}");
    let read = cluster.request(0, READ);
    assert!(read.contains(r#""value":0"#), "{read}");
}
