//! Round-trip tests for all items, digests, messages and records.

use crate::item::{Digest, Item, Ranges, Run};
use crate::json::{self, Json};
use crate::link::Segment;
use crate::message::Fields;
use crate::ordered::StateMachine;
use crate::workload::counter::Sums;
use crate::workload::lin_kv::{self, Registers};
use crate::workload::list_append::{Lists, Transaction};
use crate::workload::log::{Lengths, LogItem, Offsets};
use crate::workload::service::{ServiceItem, State};
use crate::workload::txn::Committed;
use crate::workload::unique_ids::ReservedUntil;

/// Round-trips the value on each line.
type Check = fn(&str);

/// Examples of every format.
const KINDS: &[(Check, &str)] = &[
    (item::<i64>, "-5"),
    (item::<Run>, "815\n[0,812]"),
    (item::<ReservedUntil>, "8"),
    (item::<Sums>, "[3,17,40,2]"),
    (
        item::<Committed>,
        r#"
        [7,3,17,[["k",null],[1,2]]]
        [7,3,17,"[[1,2],[{\"k\":[3]},1.0]]"]
        "#,
    ),
    (digest::<()>, "null"),
    (digest::<Ranges>, "[]\n[[0,812],[815,900]]"),
    (digest::<Lengths>, r#"{"a\"":9,"b":[2,1]}"#),
    (
        segment,
        r#"
        {"type":"delta","epoch":17,"peer":23,"offset":120,"values":[3,5,8],"ack":88,"ts":8446120,"echo":4031877,"held":40,"next":193,"every":386}
        {"type":"delta","epoch":17,"peer":23,"una":118,"offset":120,"values":[3],"ack":88,"held":0,"waited":7,"need":3}
        {"type":"ack","epoch":17,"peer":23,"offset":123,"ack":94,"held":3,"missing":[[94,97],[99,99]],"probe":true}
        {"type":"sync","epoch":17,"peer":0,"offset":0,"ack":0,"ts":1000213,"held":0,"end":9,"probe":true}
        "#,
    ),
    (
        item::<LogItem>,
        r#"
        {"send":[3,17,0],"key":"k","msg":8}
        {"entry":[3,17,0],"key":"k","offset":5,"msg":{"a":[1.0]}}
        {"key":"k","committed":5}
        {"from":2,"to":0,"epoch":17,"number":5,"check":true,"roll":[]}
        {"from":2,"to":0,"epoch":17,"number":5,"propose":{"send":[3,17,0],"key":"k","from":7,"msg":8}}
        {"from":2,"to":0,"epoch":17,"number":5,"admit":17}
        {"from":2,"to":0,"epoch":17,"number":5,"gaps":4711}
        {"from":2,"to":0,"epoch":17,"number":5,"answers":[3,17,0],"leader":1,"reply":{"type":"send_ok"}}
        {"from":2,"to":0,"epoch":17,"number":5,"receipt":[23,3,1],"have":[[0,4],[6,6]]}
        {"from":2,"to":0,"epoch":17,"number":5,"next":0,"via":[],"ping":8446120}
        {"from":2,"to":0,"epoch":17,"number":5,"next":1,"via":[3],"flood":true,"pong":8446120,"came_via":[4],"busy":true}
        {"from":2,"to":0,"epoch":17,"number":5,"next":3,"via":[3,1],"way_back":[4]}
        {"from":2,"to":0,"epoch":17,"number":5,"term":4,"commit":8,"lives":[0,6]}
        {"from":2,"to":0,"epoch":17,"number":5,"term":4,"commit":8,"lives":[0,6],"ack":9,"commands":[{"send":[3,17,0],"key":"k","msg":8}]}
        {"from":2,"to":0,"epoch":17,"number":5,"term":4,"commit":8,"lives":[0,6],"append":{"start":9,"entries":[{"send":[3,17,0],"key":"k","msg":8},{"admit":[1,17]}]}}
        {"from":2,"to":0,"epoch":17,"number":5,"term":4,"commit":8,"lives":[0,6],"log_term":null,"counts":false,"vote":{"start":9,"admitted":[0,1,0],"state":{"next":{"k":1},"assigned":[]},"entries":[]}}
        {"from":2,"to":0,"epoch":17,"number":5,"transfer":3,"index":1,"state":{"next":{"k":1},"assigned":[]}}
        {"from":2,"to":0,"epoch":17,"number":5,"transfer":3,"index":2,"entries":[{"admit":[1,17]}]}
        {"from":2,"to":0,"epoch":17,"number":5,"transfer":3,"index":3,"commands":[{"send":[3,17,0],"key":"k","msg":8}]}
        {"from":2,"to":0,"epoch":17,"number":5,"transfer":3,"round":1,"parts":4,"term":4,"commit":8,"lives":[0,6],"append":{"start":9,"entries":[]}}
        {"record":{"incarnation":[1,17]}}
        {"record":{"memory_loss":true}}
        {"record":{"term":4}}
        {"record":{"log_term":4,"log":{"start":9,"entries":[{"admit":[1,17]}]}}}
        {"record":{"entries":[{"send":[3,17,0],"key":"k","msg":8}]}}
        {"record":{"entries":[{"found":"5be0c19a77d3"}]}}
        {"record":{"commit":5}}
        {"record":{"compacted":9,"state":{"next":{},"assigned":[]}}}
        "#,
    ),
    (
        item::<ServiceItem<Registers>>,
        r#"
        {"from":2,"to":0,"epoch":17,"number":5,"founders":[23,19,17]}
        {"from":2,"to":5,"epoch":17,"number":5,"absent":[1]}
        {"record":{"commit":5}}
        "#,
    ),
    (
        item::<lin_kv::Command>,
        r#"
        {"type":"read","key":"k"}
        {"type":"write","key":[7],"value":null}
        {"type":"cas","key":1,"from":2,"to":[1.0]}
        {"type":"cas","key":1,"from":2,"to":3,"create_if_not_exists":true}
        "#,
    ),
    (
        item::<Transaction>,
        r#"{"txn":[["r",1,null],["append",1,[2]]]}"#,
    ),
    (item::<Registers>, r#"[["a",{"b":[1.0]}],[[7],"long"]]"#),
    (item::<Lists>, r#"[[1,["a,b",[2]]],[{"k":[]},[null]]]"#),
    (
        state_after::<Offsets>,
        r#"
        {"send":[3,17,0],"key":"a\"","msg":8}
        {"send":[3,17,1],"key":"a\"","msg":8}
        {"send":[3,17,5],"key":"a\"","msg":8}
        "#,
    ),
    (
        state_after::<State<Registers>>,
        r#"
        {"origin":[3,17,0],"first":0,"command":{"type":"write","key":[7],"value":1}}
        {"origin":[3,17,1],"first":0,"command":{"type":"write","key":[7],"value":"long"}}
        {"origin":[3,17,3],"first":1,"command":{"type":"read","key":"a"}}
        {"origin":[3,17,4],"first":1,"command":"{\"type\":\"write\",\"key\":1e3,\"value\":1}","as_text":true}
        {"origin":[3,17,5],"first":1,"command":"{\"type\":\"write\",\"key\":2e3,\"value\":1}"}
        "#,
    ),
    (
        state_after::<State<Lists>>,
        r#"
        {"origin":[3,17,0],"first":0,"command":"{\"txn\":[[\"append\",1,\"a,b\"],[\"append\",{\"k\":[]},null]]}"}
        {"origin":[3,17,1],"first":0,"command":{"txn":[["append",1,[2]]]}}
        "#,
    ),
];

#[test]
fn every_format_round_trips() {
    for (check, examples) in KINDS {
        check(examples);
    }
}

/// Checks that `rewrite` reproduces each line.
fn check_lines(examples: &str, mut rewrite: impl FnMut(&Json<'_>, &mut Vec<u8>)) {
    for text in examples.trim().lines().map(str::trim) {
        let mut written = Vec::new();
        rewrite(&Json::parse(text.as_bytes()).unwrap(), &mut written);
        assert_eq!(String::from_utf8(written).as_deref(), Ok(text));
    }
}

fn item<I: Item>(examples: &str) {
    check_lines(examples, |json, out| {
        I::read(json)
            .unwrap_or_else(|| panic!("{json} should be a valid item"))
            .write(out)
    });
}

fn digest<D: Digest>(examples: &str) {
    check_lines(examples, |json, out| {
        D::read(json)
            .unwrap_or_else(|| panic!("{json} should be a valid digest"))
            .write(out)
    });
}

/// The body of a message between neighbours.
fn segment(examples: &str) {
    check_lines(examples, |json, out| {
        let body = Fields(json);
        let segment = body
            .text("type")
            .and_then(|kind| Segment::<i64>::read(kind, body));
        json::object(out, |out| segment.unwrap().write(out));
    });
}

/// Round-trips the commands, and the state that they produce.
fn state_after<M: StateMachine>(commands: &str) {
    let mut state = M::default();
    check_lines(commands, |json, out| {
        let command =
            M::Command::read(json).unwrap_or_else(|| panic!("{json} should be a command"));
        assert!(state.apply(&command).is_some());
        command.write(out);
    });
    let mut written = Vec::new();
    state.write(&mut written);
    let json = Json::parse(&written).unwrap();
    assert_eq!(M::read(&json), Some(state));
}
