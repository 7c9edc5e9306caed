//! Pipes requests into the broadcast nodes: random values, malformed lines and the manual's example.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::process::Command;

use crate::random::Random;
use hubcast::json::Json;
use hubcast::message::BYTE_ORDER_MARK;

const STAR: &[&str] = &[env!("CARGO_BIN_EXE_star")];
const FLOOD: &[&str] = &[env!("CARGO_BIN_EXE_flood")];
const HUBCAST: &[&str] = &[env!("CARGO_BIN_EXE_hubcast")];
const PYTHON: &[&str] = &["python3", "-c", include_str!("../../src/star.py")];

/// Distinct values, each in its canonical spelling and in another.
const SCALARS: &[[&str; 2]] = &[
    ["null", " null"],
    ["true", " true"],
    ["0", "-0"],
    ["1", " 1"],
    ["1.0", "10e-1"],
    ["-0.0", "-0e0"],
    ["1e21", "1.0E+21"],
    ["1e400", " 1e400"],
    ["18446744073709551615", " 18446744073709551615"],
    [r#""1""#, r#""\u0031""#],
    [r#""é😀\n""#, r#""\u00e9\ud83d\ude00\u000a""#],
];

/// Bodies that every node refuses, with the error code.
const REFUSED: &[(&str, i64)] = &[
    (r#""type":"fly""#, 10),
    (r#""type":"broadcast""#, 12),
    (r#""type":["read"]"#, 12),
    (r#""message":1"#, 12),
];

/// Lines that get no reply and add no value.
const IGNORED: &[&[u8]] = &[
    b"",
    b"\xff",
    b"[1]",
    &[b'['; 2000],
    br#"{"src":"c1","dest":"n1","body":7}"#,
    br#"{"src":"c1","dest":"n1","body":{"type":"error","msg_id":0,"in_reply_to":1}}"#,
    br#"{"src":"c1","dest":"n1","body":{"type":"broadcast","message":NaN}}"#,
    br#"{"src":"c1","dest":"n1","body":{"type":"broadcast","message":"\ud800"}}"#,
    br#"{"src":"n9","dest":"n1","body":{"type":"delta","offset":0,"values":[9],"ack":0}}"#,
];

/// Returns what `node` writes for `input`. It must exit successfully.
fn run(node: &[&str], input: &[u8]) -> String {
    let mut command = match node[0] {
        "python3" => Command::new(crate::processes::find_python()),
        program => Command::new(program),
    };
    command.args(&node[1..]);

    let exited = crate::processes::run_with_input(command, input);
    assert_eq!(exited.status, Some(0), "{}: {}", node[0], exited.stderr);
    exited.stdout
}

/// Returns a random value in its canonical spelling and in a random one.
fn draw_value(random: &mut Random, depth: usize) -> [String; 2] {
    if depth == 0 || random.chance(40) {
        let spellings = random.pick(SCALARS);
        return [spellings[0], random.pick(&spellings)].map(String::from);
    }

    let [a, any_a] = draw_value(random, depth - 1);
    let [b, any_b] = draw_value(random, depth - 1);
    let object = format!(r#"{{"a":{a},"b":{b}}}"#);
    match random.below(3) {
        0 => [format!("[{a},{b}]"), format!("[{any_a}, {any_b}]")],
        1 => [object, format!(r#"{{"a":{any_a},"b":{any_b}}}"#)],
        _ => [object, format!(r#"{{"b":{any_b},"a":{any_a}}}"#)],
    }
}

/// The input for one node, and what must come of it.
#[derive(Default)]
struct Script {
    node_id: &'static str,
    input: Vec<u8>,
    /// The error code, if any, for each `msg_id`.
    codes: BTreeMap<i64, Option<i64>>,
    values: BTreeSet<String>,
}

impl Script {
    fn new(node_id: &'static str) -> Script {
        let mut script = Script {
            node_id,
            ..Script::default()
        };
        script.request(r#""type":"init""#, Some(12));

        let init = format!(r#""type":"init","node_id":"{node_id}","node_ids":["n0","n1"]"#);
        script.request(&init, None);
        script
    }

    fn draw(seed: u64) -> Script {
        let (mut script, mut random) = (Script::new("n1"), Random::new(seed));
        for _ in 0..150 {
            let [canonical, spelled] = draw_value(&mut random, 3);
            script.broadcast(&spelled, None);
            script.values.insert(canonical);

            if random.chance(20) {
                let (body, code) = random.pick(REFUSED);
                script.request(body, Some(code));
            }
            if random.chance(20) {
                script.input.extend(random.pick(IGNORED));
                script.input.push(b'\n');
            }
        }

        let deepest = "[".repeat(100) + &"]".repeat(100);
        script.broadcast(&format!("[{deepest}]"), Some(12));
        for value in [deepest, "9".repeat(5000)] {
            script.broadcast(&value, None);
            script.values.insert(value);
        }
        script
    }

    fn request(&mut self, fields: &str, code: Option<i64>) {
        let (dest, msg_id) = (self.node_id, self.codes.len() as i64);
        let body = format!(r#"{{"msg_id":{msg_id},{fields}}}"#);
        writeln!(
            self.input,
            r#"{{"src":"c1","dest":"{dest}","body":{body}}}"#
        )
        .unwrap();
        self.codes.insert(msg_id, code);
    }

    fn broadcast(&mut self, value: &str, code: Option<i64>) {
        self.request(&format!(r#""type":"broadcast","message":{value}"#), code);
    }

    /// Runs the script and a `read`, and checks the replies. Returns the lines for other nodes.
    fn check(mut self, node: &[&str]) -> Vec<u8> {
        self.request(r#""type":"read""#, None);

        let (mut codes, mut values, mut gossip) = (BTreeMap::new(), Vec::new(), Vec::new());
        for line in run(node, &self.input).lines() {
            let message = Json::parse(line.as_bytes()).unwrap().to_canonical();
            let body = message.get("body").unwrap();
            let Some(msg_id) = body.get("in_reply_to").and_then(Json::as_int) else {
                writeln!(gossip, "{line}").unwrap();
                continue;
            };

            let code = body.get("code").and_then(Json::as_int);
            assert_eq!(code.is_some(), body.get("text").is_some(), "{line}");
            assert_eq!(codes.insert(msg_id, code), None, "a second reply: {line}");

            let read = body.get("messages").and_then(Json::as_array);
            values.extend(read.unwrap_or_default().iter().map(Json::to_string));
        }

        values.sort();
        assert_eq!(codes, self.codes, "{}", node[0]);
        assert_eq!(values, Vec::from_iter(self.values), "{}", node[0]);
        gossip
    }
}

fn check_scripts(node: &[&str]) {
    for seed in 0..4 {
        println!("seed {seed}");
        Script::draw(seed).check(node);
    }

    let mut script = Script::new("n1");
    script.broadcast(&format!(r#""{}""#, "x".repeat(1 << 20)), Some(12));
    script.input.extend(BYTE_ORDER_MARK);
    script.check(node);
}

#[test]
fn every_request_gets_one_reply_and_every_value_is_read_once() {
    for node in [FLOOD, HUBCAST] {
        check_scripts(node);
    }
}

#[test]
fn flood_accepts_a_topology_that_does_not_list_it() {
    let mut script = Script::new("n1");
    script.request(r#""type":"topology","topology":{}"#, None);
    script.check(FLOOD);
}

#[test]
fn flood_logs_an_unknown_message_that_it_cannot_reply_to() {
    let line = r#"{"src":"c1","dest":"n1","body":{"type":"fly"}}"#;
    let exited = crate::processes::run_with_input(Command::new(FLOOD[0]), line);
    assert_eq!((&*exited.stdout, exited.stderr.lines().count()), ("", 1));
}

#[test]
fn the_python_star_agrees_with_the_rust_star() {
    if !crate::processes::require("python3") {
        return;
    }
    check_scripts(PYTHON);

    for (leaf, hub) in [(STAR, PYTHON), (PYTHON, STAR)] {
        let (sender, mut receiver) = (Script::draw(0), Script::new("n0"));
        receiver.values = sender.values.clone();
        receiver.input.extend(sender.check(leaf));
        receiver.check(hub);
    }

    // A restarted leaf gets an old ack before it has sent its first value.
    let mut script = Script::new("n1");
    script.broadcast("7", None);
    let old_ack = r#"{"type":"delta","offset":0,"values":[],"ack":1,"incarnation":5,"yours":6}"#;
    let input = &mut script.input;
    writeln!(input, r#"{{"src":"n0","dest":"n1","body":{old_ack}}}"#).unwrap();
    for node in [STAR, PYTHON] {
        let output = run(node, input);
        assert!(output.contains(r#""values":[7]"#), "{}: {output}", node[0]);
    }
}

#[test]
fn the_star_prints_what_the_readme_and_the_reference_show() {
    for path in ["README.md", "src/docs/star.md"] {
        let page = std::fs::read_to_string(crate::processes::root().join(path)).unwrap();
        let (_, rest) = page.split_once("target/star <<'EOF'\n").unwrap();
        let (input, rest) = rest.split_once("EOF\n").unwrap();
        let (_, rest) = rest.split_once("```json\n").unwrap();
        let (output, _) = rest.split_once("```").unwrap();

        // The incarnation is random, so any number will do.
        let split = |text: &str| {
            let (before, rest) = text.split_once(r#""incarnation":"#).expect(path);
            let (number, after) = rest.split_once(',').expect(path);
            assert!(number.parse::<u32>().is_ok_and(|it| it > 0), "{number}");
            [before, after].map(str::to_owned)
        };
        let printed = run(STAR, input.as_bytes());
        assert_eq!(split(&printed), split(output), "update {path}");
    }
}
