use super::*;
use crate::tests::assert_in;
use crate::workloads::tests::json;

fn next_operations(load: &mut LinKv, clients: &[usize]) -> Vec<(Kind, i64)> {
    let mut rng = Rng::new(1, "clients");
    let next = |&client| {
        let operation = load.next_operation(client, &mut rng);
        (operation.kind, operation.fields[0].1.as_int().unwrap())
    };
    clients.iter().map(next).collect()
}

#[test]
fn only_the_first_half_of_the_first_group_reads() {
    let mut load = LinKv::new(3);
    let all = next_operations(&mut load, &[0, 1, 2].repeat(100));
    assert_eq!(all, [(Kind::Read, 0); 300]);
    for (client, key) in [(3, 0), (5, 0), (6, 1), (11, 1)] {
        let all = next_operations(&mut load, &[client; 900]);
        let count = |kind| all.iter().filter(|it| **it == (kind, key)).count();
        let (writes, cas) = (count(Kind::Write), count(Kind::Cas));
        assert_eq!(
            writes + cas,
            900,
            "client {client} should only write and cas"
        );
        assert_in(250..350, writes, &format!("client {client}'s writes"));
    }
}

#[test]
fn a_key_is_retired_after_more_than_20_clients() {
    for (nodes, outcomes) in [(5, 11), (10, 1), (25, 11)] {
        let mut load = LinKv::new(nodes);
        for _ in 0..outcomes {
            let next = next_operations(&mut load, &[0]);
            assert_eq!(next, [(Kind::Read, 0)], "for a cluster of {nodes} nodes");
            load.handle_replacement(0);
        }
        let next = next_operations(&mut load, &[0]);
        assert_eq!(next, [(Kind::Read, 1)], "for a cluster of {nodes} nodes");
    }
}

/// Replies to a read of an unused key, and returns the result and the run's problems.
fn after_read(reply: &str) -> (Result<(), String>, Vec<String>) {
    let mut load = LinKv::new(1);
    let mut rng = Rng::new(1, "clients");
    let operation = load.next_operation(0, &mut rng).at("n0", 1);
    load.handle_begin(&operation);
    let result = load.handle_ok(&operation, &json(reply));
    (result, load.verdict().problems.all())
}

#[test]
fn an_unwritten_key_must_read_as_null() {
    assert_eq!(after_read(r#"{"value":null}"#), (Ok(()), vec![]));
    let (_, problems) = after_read(r#"{"value":3}"#);
    let expected =
        "key 0 is not linearizable: c0 read 3 at n0 (0.001 to 0.002 s), when it had no value";
    assert_eq!(problems, [expected]);
    let (_, problems) = after_read(r#"{"value":"3"}"#);
    let expected = r#"n0 returned "3" for key 0, but clients only write small integers"#;
    assert_eq!(problems, [expected]);
    assert!(after_read("{}").0.is_err());
}
