//! Nodes that disagree on `--workload` or `--hubs`.

use std::time::Duration;

use super::network::{Network, config, ms, with_hubs};
use super::{line, take_error};
use crate::config::Config;
use crate::event::Event;
use crate::limits::Limits;
use crate::test_text::Text;
use crate::workload_name::Name;

/// Long enough for retransmissions and a failover.
const SETTLE: Duration = ms(8000);

fn start(config: Config, nodes: usize) -> Network {
    Network::with_config(config, Limits::default(), nodes, ms(5))
}

fn restart_as(cluster: &mut Network, node: usize, config: Config) {
    let usual = std::mem::replace(&mut cluster.config, config);
    cluster.run(ms(1));
    cluster.restart(node);
    cluster.config = usual;
}

/// Sends a write that suits `workload`.
fn write(cluster: &mut Network, node: usize, workload: Name, value: usize) {
    let fields = match workload {
        Name::Broadcast => format!(r#""type":"broadcast","message":{value}"#),
        Name::GSet => format!(r#""type":"add","element":{value}"#),
        Name::GCounter | Name::PnCounter => format!(r#""type":"add","delta":{value}"#),
        Name::Kafka => format!(r#""type":"send","key":"k","msg":{value}"#),
        Name::LinKv => format!(r#""type":"write","key":{value},"value":1"#),
        Name::Txn => format!(r#""type":"txn","txn":[["w",{value},1]]"#),
        Name::TxnListAppend => format!(r#""type":"txn","txn":[["append",{value},1]]"#),
        Name::Echo | Name::UniqueIds => return,
    };
    cluster.request(node, &fields);
}

/// Takes a node's events, and returns the peers that it has refused, once for each error.
fn take_refused(cluster: &mut Network, node: usize) -> Vec<String> {
    std::iter::from_fn(|| cluster.nodes[node].poll_event())
        .filter_map(|event| match event {
            Event::OptionsDiffer { peer, .. } => Some(peer),
            _ => None,
        })
        .collect()
}

/// Restarts one of three nodes with `other` options, after a warm-up or before any message. The
/// others write at once, so a warm link's segments are addressed to the earlier incarnation.
fn assert_refused(usual: &Config, other: &Config, odd: usize, is_warm: bool) {
    let case = format!("n{odd} as {other:?} among {usual:?}, warm: {is_warm}");
    let mut cluster = start(usual.clone(), 3);
    if is_warm {
        write(&mut cluster, 0, usual.workload, 1);
        cluster.run(SETTLE);
    }

    restart_as(&mut cluster, odd, other.clone());
    let others = [(odd + 1) % 3, (odd + 2) % 3];
    for node in others {
        write(&mut cluster, node, usual.workload, 2 + node);
    }
    cluster.run(SETTLE);
    assert_eq!(cluster.nodes[odd].items(), 0, "{case}");

    let before = others.map(|node| cluster.nodes[node].items());
    write(&mut cluster, odd, other.workload, 9);
    cluster.run(SETTLE);
    let after = others.map(|node| cluster.nodes[node].items());
    assert_eq!(after, before, "{case}");

    // Both ends of each refused link log one error.
    let mut refused = take_refused(&mut cluster, odd);
    assert!(!refused.is_empty(), "{case}");
    for node in others {
        let errors = take_refused(&mut cluster, node);
        let position = refused.iter().position(|peer| *peer == format!("n{node}"));
        let expected = position.map(|_| format!("n{odd}"));
        assert_eq!(errors, Vec::from_iter(expected), "{case}");
        position.map(|position| refused.remove(position));
    }
    assert!(refused.is_empty(), "{case}");
}

#[test]
fn nodes_with_different_workloads_refuse_each_other() {
    for (_, usual) in Name::ALL {
        for (_, other) in Name::ALL.into_iter().filter(|(_, other)| *other != usual) {
            for (odd, is_warm) in [(0, false), (0, true), (2, false), (2, true)] {
                assert_refused(&config(usual), &config(other), odd, is_warm);
            }
        }
    }
}

#[test]
fn nodes_with_different_hubs_refuse_each_other() {
    for workload in [Name::Broadcast, Name::LinKv] {
        for (usual, other) in [(None, Some(2)), (Some(2), None), (Some(2), Some(3))] {
            let [usual, other] = [usual, other].map(|hubs| with_hubs(workload, hubs));
            for odd in 0..3 {
                assert_refused(&usual, &other, odd, false);
                assert_refused(&usual, &other, odd, true);
            }
        }
    }
}

#[test]
fn options_with_the_same_effect_agree() {
    for (usual, other) in [(None, Some(1)), (Some(1), None), (Some(3), Some(7))] {
        let mut cluster = start(with_hubs(Name::Broadcast, usual), 3);
        restart_as(&mut cluster, 1, with_hubs(Name::Broadcast, other));
        (0..3).for_each(|node| write(&mut cluster, node, Name::Broadcast, node));
        cluster.run(SETTLE);

        cluster.assert_all_reply(r#""type":"read""#, "[0,1,2]");
        assert!((0..3).all(|node| take_refused(&mut cluster, node).is_empty()));
    }
}

#[test]
fn the_same_options_agree_while_the_node_lists_differ() {
    let mut cluster = start(with_hubs(Name::LinKv, Some(4)), 4);
    cluster.run(SETTLE);
    cluster.restart_with_list(0, 3);
    cluster.run(SETTLE);

    assert!((0..4).all(|node| take_refused(&mut cluster, node).is_empty()));
}

#[test]
fn a_refused_node_catches_up_once_its_options_are_right() {
    for odd in 0..3 {
        let mut cluster = start(config(Name::GCounter), 3);
        cluster.run(SETTLE);
        restart_as(&mut cluster, odd, config(Name::PnCounter));
        cluster.request(odd, r#""type":"add","delta":-5"#);
        write(&mut cluster, (odd + 1) % 3, Name::GCounter, 7);
        cluster.run(SETTLE);

        cluster.restart(odd);
        cluster.run(ms(60_000));
        assert!(cluster.is_quiet());
        cluster.assert_all_reply(r#""type":"read""#, r#""value":7"#);
    }
}

#[test]
fn a_census_from_another_workload_is_refused_and_logged() {
    let mut cluster = start(config(Name::LinKv), 3);
    let census = r#""type":"census","cluster":"5be0c19a77d3","lists":[3],"w":6"#;
    let node = &mut *cluster.nodes[0];
    node.handle_line(cluster.now, line("n1", "n0", census).as_bytes());

    let error = take_error(node).unwrap().to_string();
    error.assert_contains("level=error event=options-differ peer=n1 ");
    error.assert_contains(r#"ours="--workload lin-kv --hubs 1""#);
    error.assert_contains(r#"theirs="--workload kafka --hubs 1""#);
}
