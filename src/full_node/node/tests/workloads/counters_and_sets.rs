//! The `g-set`, `g-counter` and `pn-counter` workloads.

use super::*;

const READ: &str = r#""type":"read""#;

#[test]
fn every_g_set_node_sees_every_element() {
    let mut cluster = start(Name::GSet, 3);
    cluster.request(1, r#""type":"add","element":5"#);
    cluster.request(2, r#""type":"add","element":3"#);
    cluster.run(ms(1000));
    cluster.assert_all_reply(READ, r#""value":[3,5]"#);
}

#[test]
fn a_g_set_rejects_broadcasts_as_unsupported() {
    let mut cluster = start(Name::GSet, 3);
    let rejection = cluster.ask(0, r#""type":"broadcast","message":3"#);
    rejection.assert_contains(r#""code":10"#);
}

#[test]
fn increments_before_and_after_a_volatile_restart_are_counted() {
    let mut cluster = start(Name::PnCounter, 3);
    cluster.request(1, r#""type":"add","delta":10"#);
    cluster.request(2, r#""type":"add","delta":-4"#);
    cluster.run(ms(1000));
    cluster.restart_with_epoch(1, 2);
    cluster.request(1, r#""type":"add","delta":1"#);
    cluster.run(ms(4000));
    cluster.assert_all_reply(READ, r#""value":7"#);
}

#[test]
fn increments_count_once_across_an_epoch_change() {
    for node in [0, 1] {
        println!("restarting n{node}");
        let mut cluster = start_with_clock(Name::PnCounter, 3);
        cluster.request(node, r#""type":"add","delta":10"#);
        cluster.run(ms(2000));
        cluster.restart_with_epoch(node, EARLIER_CLOCK);
        cluster.request(node, r#""type":"add","delta":1"#);
        cluster.run(ms(2500));
        cluster.request(node, r#""type":"add","delta":-3"#);
        cluster.run(ms(2500));
        cluster.assert_all_reply(READ, r#""value":8"#);
    }
}

#[test]
fn a_g_counter_rejects_negative_deltas_and_overflow() {
    let mut cluster = start(Name::GCounter, 1);
    let rejection = cluster.ask(0, r#""type":"add","delta":-1"#);
    rejection.assert_contains(r#""code":12"#);
    rejection.assert_contains("grow-only");
    let rejection = cluster.ask(0, r#""type":"add","delta":9223372036854775807"#);
    rejection.assert_contains("too large");
    cluster.assert_all_reply(READ, r#""value":0"#);
}
