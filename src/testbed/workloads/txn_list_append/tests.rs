//! Tests the load and checker together, against simulated nodes.

use std::collections::BTreeMap;

use hubcast::json::Json;

use super::checker::{ListOp, Lists};
use crate::workloads::tests::{build_body, json, problems};
use crate::workloads::transactions::load::{Checker, Transactions};
use crate::workloads::transactions::{Consistency, steps};
use crate::workloads::{KeyDistribution, Load, Rule};

type State = BTreeMap<i64, Vec<i64>>;

/// Runs against nodes that share one state. `view` chooses what node 1 reads, given the states
/// after and before the last transaction.
fn run(view: impl Fn(&State, &State) -> State) -> Vec<String> {
    let (mut lists, mut before) = (State::new(), State::new());
    let mut load =
        Transactions::<Lists>::new(Consistency::STRICT_SERIALIZABLE, KeyDistribution::default());
    problems(&mut load, |node, request| {
        let mut seen = match node {
            1 => view(&lists, &before),
            _ => lists.clone(),
        };
        before = lists.clone();
        let steps = steps::decode(request, Lists::decode_step).unwrap().steps;
        let done = steps::encode(steps.iter().map(|step| match step {
            ListOp::Read(key, _) => {
                let list = seen.get(key).into_iter().flatten().copied();
                ("r", *key, Json::Array(list.map(Json::Int).collect()))
            }
            ListOp::Append(key, element) => {
                seen.entry(*key).or_default().push(*element);
                lists.entry(*key).or_default().push(*element);
                ("append", *key, Json::Int(*element))
            }
            ListOp::Other(_) | ListOp::OtherAppend(_) => {
                panic!("requests should have only integers")
            }
        }));
        build_body("txn_ok", &[("txn", done)])
    })
}

#[test]
fn serial_execution_is_valid() {
    assert_eq!(run(|lists, _| lists.clone()), [""; 0]);
}

#[test]
fn a_node_that_misses_the_last_transaction_is_caught() {
    let problems = run(|_, before| before.clone());
    let start = "stale read (G-single-item-realtime): ";
    assert!(problems.iter().any(|problem| problem.starts_with(start)));
}

#[test]
fn a_node_that_loses_a_key_is_caught() {
    let problems = run(|lists, _| {
        let mut lists = lists.clone();
        lists.remove(&9);
        lists
    });
    let start = "n1's final read of key ";
    assert!(problems.iter().any(|problem| problem.starts_with(start)));
}

/// Replies with `txn` to a read of key 1. Returns the result and the problems under Maelstrom's
/// rules.
fn reply(txn: &str) -> (Result<(), String>, Vec<String>) {
    let models = Consistency::parse("read-uncommitted").unwrap();
    let mut load = Transactions::<Lists>::new(models, KeyDistribution::default());
    let mut result = Ok(());
    for body in [txn, r#"[["append",1,1]]"#, r#"[["r",1,[1]]]"#] {
        let operation = load.begin(0, vec![(1, None)]).at("n0", 1);
        let body = format!(r#"{{"txn":{body}}}"#);
        result = result.and(load.handle_ok(&operation, &json(&body)));
    }
    (result, load.verdict().problems.select(&[Rule::Maelstrom]))
}

#[test]
fn null_is_an_empty_list_and_values_must_be_integers() {
    for txn in [r#"[["r",1,null]]"#, r#"[["r",1,[]]]"#, "null", "[]"] {
        assert_eq!(reply(txn), (Ok(()), vec![]), "for a reply with txn {txn}");
    }
    let (result, problems) = reply(r#"[["r",1,["x"]]]"#);
    assert_eq!(result, Ok(()));
    let expected = "not a list of integers: T0 at n0 has a value for key 1 that is not a list of \
                 64-bit integers";
    assert_eq!(problems, [expected]);
    let (_, problems) = reply(r#"[["r","1",[]]]"#);
    let expected = "n0 replied to T0 with the key \"1\", but all keys in requests are integers";
    assert_eq!(problems, [expected]);
}

#[test]
fn a_reply_without_valid_steps_is_rejected() {
    for txn in [
        "{}",
        "1",
        "[1]",
        r#"[["r",1]]"#,
        r#"[["w",1,2]]"#,
        r#"[["r",1,2]]"#,
    ] {
        assert!(reply(txn).0.is_err(), "txn {txn} should be rejected");
    }
}
