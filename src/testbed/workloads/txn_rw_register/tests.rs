//! Tests the load and checker together, against simulated nodes.

use std::collections::BTreeMap;

use hubcast::json::Json;

use super::checker::{Datum, RegisterOp, Registers};
use crate::support::rng::Rng;
use crate::workloads::tests::{build_body, json, problems};
use crate::workloads::transactions::load::{Checker, Transactions};
use crate::workloads::transactions::{Consistency, steps};
use crate::workloads::{KeyDistribution, Load, Rule};

fn create_load() -> Transactions<Registers> {
    Transactions::new(Consistency::READ_COMMITTED, KeyDistribution::default())
}

fn encode_steps(steps: &[RegisterOp]) -> Json<'static> {
    let value = |value: Option<Datum>| value.map_or(Json::Null, |it| json(&it.to_string()));
    steps::encode(steps.iter().map(|step| match *step {
        RegisterOp::Read(key, number) => ("r", key, value(number)),
        RegisterOp::Write(key, number) => ("w", key, value(number)),
    }))
}

/// Runs against nodes that share one state. `view` chooses what node 1 reads, given the
/// transaction's number, the current state, and the state before the last write.
fn run(
    view: impl Fn(usize, &BTreeMap<i64, Datum>, &BTreeMap<i64, Datum>) -> BTreeMap<i64, Datum>,
) -> Vec<String> {
    let (mut state, mut partial) = (BTreeMap::new(), BTreeMap::new());
    let mut count = 0;
    problems(&mut create_load(), |node, request| {
        let decoded = steps::decode(request, Registers::decode_step);
        let mut steps = decoded.unwrap().steps;
        let mut seen = match node {
            1 => view(count, &state, &partial),
            _ => state.clone(),
        };
        count += 1;
        for step in &mut steps {
            match step {
                RegisterOp::Read(key, value) => *value = seen.get(key).copied(),
                RegisterOp::Write(key, value) => {
                    partial = state.clone();
                    let value = value.unwrap();
                    seen.insert(*key, value);
                    state.insert(*key, value);
                }
            }
        }
        build_body("txn_ok", &[("txn", encode_steps(&steps))])
    })
}

#[test]
fn transactions_respect_the_step_limit() {
    let distribution = KeyDistribution {
        max_steps: 2,
        ..KeyDistribution::default()
    };
    let mut txn = Transactions::<Registers>::new(Consistency::READ_COMMITTED, distribution);
    let mut rng = Rng::new(1, "clients");
    let longest = (0..100).map(|_| {
        let fields = txn.next_operation(0, &mut rng).fields;
        fields[0].1.as_array().unwrap().len()
    });
    assert_eq!(longest.max(), Some(2));
}

#[test]
fn serial_execution_is_valid() {
    assert_eq!(run(|_, state, _| state.clone()), [""; 0]);
}

#[test]
fn a_node_that_exposes_part_of_a_transaction_is_caught() {
    let problems = run(|count, state, partial| if count < 900 { partial } else { state }.clone());
    let (torn, intermediate) = (" is torn: it saw T", "before it finished (G1b)");
    assert!(problems.iter().any(|text| text.contains(torn)));
    assert!(problems.iter().any(|text| text.ends_with(intermediate)));
}

#[test]
fn a_node_that_loses_a_key_is_caught() {
    let problems = run(|_, state, _| {
        let mut state = state.clone();
        state.retain(|key, _| *key != 9);
        state
    });
    let start = "final reads of key 9 differ: n0 returned ";
    assert!(problems.iter().any(|problem| problem.starts_with(start)));
}

/// Replies with `txn` to a read of key 1. Returns the result and the problems that the reply causes
/// under Maelstrom's rules.
fn reply(txn: &str) -> (Result<(), String>, Vec<String>) {
    let mut load = create_load();
    let operation = load.begin(0, vec![(1, None)]).at("n0", 1);
    assert!(!operation.is_idempotent);
    let body = format!(r#"{{"txn":{txn}}}"#);
    let result = load.handle_ok(&operation, &json(&body));
    let mut problems = load.verdict().problems;
    problems.ignore_inconclusive();
    (result, problems.select(&[Rule::Maelstrom]))
}

#[test]
fn values_may_be_any_json_but_keys_must_be_integers() {
    for txn in [r#"[["r",1,"x"]]"#, r#"[["r",1,[1.5]]]"#, "null", "[]"] {
        assert_eq!(reply(txn), (Ok(()), vec![]), "for a reply with txn {txn}");
    }
    let (result, problems) = reply(r#"[["r","1",null]]"#);
    assert_eq!(result, Ok(()));
    assert_eq!(
        problems,
        [r#"n0 replied to T0 with the key "1", but all keys in requests are integers"#]
    );
}

#[test]
fn strings_are_checked_like_integers() {
    for (read, is_intermediate) in [("a", true), ("b", false), ("1", true), ("2", false)] {
        let mut load = create_load();
        let [first, last] = if read < "a" { ["1", "2"] } else { ["a", "b"] };
        let writes = format!(r#"[["w",1,"{first}"],["w",1,"{last}"]]"#);
        for (millis, txn) in [(1, writes), (5, format!(r#"[["r",1,"{read}"]]"#))] {
            let operation = load.begin(0, vec![(1, None)]).at("n0", millis);
            let body = json(&format!(r#"{{"txn":{txn}}}"#));
            load.handle_ok(&operation, &body).unwrap();
        }

        let problems = load.verdict().problems.select(&[Rule::Maelstrom]);
        let has_g1b = problems.iter().any(|it| it.contains("G1b"));
        assert_eq!(has_g1b, is_intermediate, "for {read}");
    }
}

#[test]
fn a_reply_without_valid_steps_is_rejected() {
    for txn in ["{}", "1", "[1]", r#"[["r",1]]"#, r#"[["append",1,2]]"#] {
        assert!(reply(txn).0.is_err(), "txn {txn} should be rejected");
    }
}
