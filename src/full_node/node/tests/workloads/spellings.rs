//! Keys and values that have several spellings.

use super::*;
use crate::item::Item;
use crate::ordered::StateMachine;
use crate::workload::lin_kv::Registers;
use crate::workload::list_append::Lists;
use crate::workload::service::State;
use crate::workload::tests::{read_item, write_item};
use crate::workload::txn::Committed;

/// Three spellings of one value. The last is the canonical one.
const SPELLINGS: [&str; 3] = [
    r#"{"b":1e3,"a":1}"#,
    r#"{"a":1,"b":1E3}"#,
    r#"{"a":1,"b":1000.0}"#,
];

/// Sends a request, and waits for the reply's body.
fn call(cluster: &mut Network, node: usize, fields: &str) -> String {
    cluster.call(node, fields, ms(1500))
}

/// An item after it has crossed a network that re-encodes messages.
fn reencode<I: Item>(item: &I) -> I {
    let text = write_item(item);
    I::read(&Json::parse(text.as_bytes()).unwrap().to_canonical()).unwrap()
}

#[test]
fn lin_kv_takes_all_spellings_for_one_key_or_value() {
    let [one, two, three] = SPELLINGS;
    let mut cluster = start(Name::LinKv, 3);
    let write = format!(r#""type":"write","key":{one},"value":{two}"#);
    call(&mut cluster, 1, &write).assert_contains("write_ok");
    let read = format!(r#""type":"read","key":{two}"#);
    call(&mut cluster, 2, &read).assert_contains(two);

    let cas = |from: &str| format!(r#""type":"cas","key":{three},"from":{from},"to":5"#);
    call(&mut cluster, 0, &cas(r#"{"a":1,"b":1000}"#)).assert_contains(r#""code":22"#);
    call(&mut cluster, 1, &cas(one)).assert_contains("cas_ok");
    call(&mut cluster, 2, &read).assert_contains(r#""value":5"#);
}

#[test]
fn a_transaction_finds_a_key_in_any_spelling_and_echoes_that() {
    let [one, two, three] = SPELLINGS;
    for (workload, kind, value) in [
        (Name::Txn, "w", "2"),
        (Name::TxnListAppend, "append", "[1,2]"),
    ] {
        let mut cluster = start(workload, 3);
        let writes = format!(r#"["{kind}",{one},1],["{kind}",{two},2]"#);
        let txn = format!(r#""type":"txn","txn":[{writes},["r",{three},null]]"#);
        call(&mut cluster, 1, &txn).assert_contains(&format!(r#"{writes},["r",{three},{value}]"#));

        for (node, key) in SPELLINGS.into_iter().enumerate() {
            let txn = format!(r#""type":"txn","txn":[["r",{key},null]]"#);
            call(&mut cluster, node, &txn).assert_contains(&format!(r#"["r",{key},{value}]"#));
        }
    }
}

/// The old commands reach a follower through the network, and its snapshot reaches another.
#[test]
fn old_commands_keep_their_effect_behind_a_reencoding_network() {
    let [one, two, three] = SPELLINGS;
    let mut state = State::<Registers>::default();
    let mut numbers = 0..;
    let mut apply = |command: String| {
        let number = numbers.next().unwrap();
        let command =
            format!(r#"{{"origin":[0,1,{number}],"first":{number},"command":{command}}}"#);
        let reply = state.apply(&reencode(&read_item(&command))).unwrap();
        state = reencode(&state);
        reply.text().to_owned()
    };
    let new = |command: String| Json::String(command.into()).to_string();
    let write = |key, value| format!(r#"{{"type":"write","key":{key},"value":{value}}}"#);
    let read = |key| new(format!(r#"{{"type":"read","key":{key}}}"#));

    apply(write(one, "1e0"));
    let cas = format!(r#"{{"type":"cas","key":{one},"from":1.0,"to":1}}"#);
    apply(cas.clone()).assert_contains(r#""code":22"#);
    apply(new(cas)).assert_contains("cas_ok");
    apply(read(three)).assert_contains(r#""value":1}"#);

    // Each of two old keys keeps its own value. A third spelling finds the lower one.
    apply(write(two, "2"));
    apply(new(write(three, "3")));
    apply(read(one)).assert_contains(r#""value":1}"#);
    apply(read(two)).assert_contains(r#""value":3}"#);
}

#[test]
fn old_lists_and_registers_keep_their_spelling_on_the_network() {
    for key in ["1e3", "[1E3]", "1.50", r#"{"b":1,"a":2}"#] {
        let writes: Committed = read_item(&format!("[1,0,1,[[{key},7]]]"));
        assert_eq!(reencode(&writes), writes);

        let lists = format!(r#"{{"service":[[{key},[7]]],"applied":[],"replies":[]}}"#);
        let lists: State<Lists> = read_item(&lists);
        assert_eq!(reencode(&lists), lists);
    }
}
