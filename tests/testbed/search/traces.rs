//! What `trace VALUE` says about the star or the full node, worked out again from a recording.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use hubcast::json::Json;

use crate::processes::{empty_dir, testbed};
use crate::search::recording::{Line, Recording, body, int, list, party, text, time};

const HOPS: &str = "each hop of a trace is a delivered message with its value";
const HOLDS: &str = "a hold starts at the value's first arrival";
const DROPS: &str = "a row of drops spans its drops";
const RECOVERIES: &str = "a node's first delivery after each kill has a row";

/// About how many of a run's values the search traces.
const SAMPLE: usize = 4;

/// In microseconds: how far a row's time is rounded, and how close events must be to share a row.
const ROUNDING: i64 = 500;
const MERGE_WINDOW: i64 = 5000;

/// A statement in the trace of a value.
#[derive(Debug)]
pub struct Claim {
    pub value: i64,
    pub rule: &'static str,
    is_true: bool,
}

/// Traces a few values of the latest run in `dir`, and returns a false statement if there is one.
pub fn find_false_claim(dir: &Path, run: &Recording) -> Option<Claim> {
    let claims = list_claims(dir, run, SAMPLE);
    claims.into_iter().find(|claim| !claim.is_true)
}

fn list_claims(dir: &Path, run: &Recording, sample: usize) -> Vec<Claim> {
    let writes = run.operations(&["broadcast", "add"]);
    let mut claims = Vec::new();
    for write in writes.iter().step_by(writes.len() / sample + 1) {
        let value = int(write.invoke, "value");
        let output = testbed(dir, &format!("trace {value}")).output().unwrap();
        assert!(output.status.success(), "{output:?}");

        let checks = Spread::of(run, value).check(&String::from_utf8(output.stdout).unwrap());
        claims.extend(checks.into_iter().map(|(rule, is_true)| Claim {
            value,
            rule,
            is_true,
        }));
    }
    claims
}

/// The arrival of a message with the value, or of a copy of one.
struct Delivery<'a> {
    src: &'a str,
    dest: &'a str,
    sent: i64,
    at: i64,
}

/// What the recording says about one value.
struct Spread<'a> {
    run: &'a Recording,
    value: i64,
    /// The `send` events of the deltas with the value, by their `id`.
    deltas: BTreeMap<i64, &'a Line>,
    /// In the order of time, beginning with the client's request.
    deliveries: Vec<Delivery<'a>>,
}

impl<'a> Spread<'a> {
    fn of(run: &'a Recording, value: i64) -> Spread<'a> {
        let mut sends = run.events(&["send"]).filter(|it| has_value(it, value));
        let request = sends.next().unwrap();
        let deltas = BTreeMap::from_iter(sends.map(|it| (int(it, "id"), it)));

        // A request may wait for a restart. Both nodes reply as soon as they get it.
        let reply = run.events(&["send"]).find(|it| is_reply_to(request, it));
        let mut trips = vec![(request, reply.unwrap_or(request))];
        trips.extend(
            run.events(&["recv"])
                .filter_map(|it| Some((*deltas.get(&int(it, "id"))?, it))),
        );

        let deliveries = Vec::from_iter(trips.into_iter().map(|(send, end)| Delivery {
            src: party(send, "src"),
            dest: party(send, "dest"),
            sent: time(send),
            at: time(end),
        }));
        Spread {
            run,
            value,
            deltas,
            deliveries,
        }
    }

    /// The rule for each statement on a trace's screen, and whether it holds.
    fn check(&self, screen: &str) -> Vec<(&'static str, bool)> {
        let (rows, conclusion) = screen
            .split_once(&format!("\nvalue {}", self.value))
            .unwrap();

        // A story's trace also counts the drops of other messages, if it has no room to show them.
        let drops = self.list_drops(rows.contains("not shown:"));

        // A node without a lane may only be counted.
        let lanes = list_nodes(rows.lines().find(|it| it.contains("clock")).unwrap());
        let mut recoveries = Vec::from_iter(lanes.iter().flat_map(|it| self.recoveries(it)));

        let mut checks = Vec::new();
        let recovery_count = recoveries.len();
        for (at, row) in read_rows(rows) {
            if let Some((subject, rest)) = row.split_once(" it from ") {
                let (src, receivers) = (list_nodes(rest)[0], list_nodes(subject));
                let unnamed = count_unnamed(subject);
                let burst = MERGE_WINDOW * (receivers.len() as i64 + unnamed);
                let until = row.strip_prefix("until ").and_then(read_time);
                let period = at - ROUNDING..=until.map_or(at + burst, |it| it + ROUNDING);

                recoveries.retain(|it| {
                    let is_named = unnamed > 0 || receivers.contains(&it.dest);
                    !(is_named && it.src == src && period.contains(&it.at))
                });
                for dest in receivers {
                    let hop = self.hops(src, dest).find(|it| period.contains(&it.at));
                    checks.push((HOPS, hop.is_some()));
                    if let (Some(hop), Some((_, held))) = (hop, rest.split_once("held for ")) {
                        checks.push((HOLDS, self.is_hold(hop, held)));
                    }
                }
            } else if let Some(count) = count_drops(&row) {
                checks.push((DROPS, spans_drops(at, &row, count, &drops)));
            }
        }

        if recovery_count > 0 {
            checks.push((RECOVERIES, recoveries.is_empty()));
        }

        let (conclusion, _) = conclusion.split_once(".\n").unwrap();
        let words = Vec::from_iter(conclusion.split_whitespace());
        for [from, _, to] in words.array_windows().filter(|it| it[1] == "->") {
            checks.push((HOPS, self.hops(from, to).next().is_some()));
        }
        checks
    }

    fn hops(&self, src: &str, dest: &str) -> impl Iterator<Item = &Delivery<'a>> {
        self.deliveries
            .iter()
            .filter(move |it| (it.src, it.dest) == (src, dest))
    }

    /// The deliveries from another node that were the first since `node` was killed with the value.
    fn recoveries(&self, node: &str) -> Vec<&Delivery<'a>> {
        let kills = Vec::from_iter(self.run.times_of(&["kill"], node[1..].parse().unwrap()));
        let deliveries = Vec::from_iter(self.deliveries.iter().filter(|it| it.dest == node));
        deliveries
            .array_windows()
            .filter(|[earlier, next]| kills.iter().any(|at| earlier.at < *at && *at < next.at))
            .map(|[_, next]| *next)
            .filter(|it| it.src.starts_with('n'))
            .collect()
    }

    /// Whether the sender of `hop` held the value for the time that `shown` begins with.
    fn is_hold(&self, hop: &Delivery<'_>, shown: &str) -> bool {
        let sender = hop.src[1..].parse().unwrap();
        let last = |kinds: &[&str]| {
            let times = self.run.times_of(kinds, sender);
            times.filter(|at| *at <= hop.sent).max()
        };

        // A node holds nothing back while it is down or paused.
        let hold_after = |since: Option<i64>| {
            let mut arrivals = self.deliveries.iter().filter(|it| it.dest == hop.src);
            let first = arrivals.find(|it| Some(it.at) >= since)?;
            Some(hop.sent - first.at.max(last(&["start", "resume"]).unwrap_or(0)))
        };
        // After a restart it may have forgotten the value, so the next arrival can be a first too.
        let holds = [None, last(&["start"])].map(hold_after);

        // From 10 s on, a time is shown in tenths of a second.
        let shown = read_time(shown).unwrap();
        let rounding = if shown < 10_000_000 { ROUNDING } else { 50_000 };
        holds
            .iter()
            .flatten()
            .any(|it| (it - shown).abs() <= rounding)
    }

    /// When messages were dropped: those with the value, or all of them.
    fn list_drops(&self, is_any: bool) -> Vec<i64> {
        self.run
            .events(&["drop"])
            .filter(|it| is_any || self.deltas.contains_key(&int(it, "id")))
            .map(time)
            .collect()
    }
}

/// Whether a `row` begins and ends at one of the `drops`, and has room for `count` of them.
fn spans_drops(at: i64, row: &str, count: usize, drops: &[i64]) -> bool {
    let is_drop = |shown: i64| drops.iter().any(|it| (it - shown).abs() <= ROUNDING);

    let until = row.strip_prefix("until ").and_then(read_time);
    let period = at - ROUNDING..=until.unwrap_or(at + MERGE_WINDOW) + ROUNDING;
    let spanned = drops.iter().filter(|it| period.contains(it)).count();
    is_drop(at) && until.is_none_or(is_drop) && spanned >= count
}

fn is_reply_to(request: &Line, send: &Line) -> bool {
    party(send, "dest") == party(request, "src")
        && int(body(send), "in_reply_to") == int(body(request), "msg_id")
}

/// Whether a `send` event is a write of the value, or a delta with it.
fn has_value(send: &Line, value: i64) -> bool {
    let body = body(send);
    match text(body, "type") {
        "broadcast" => int(body, "message") == value,
        "add" => int(body, "element") == value,
        "delta" => list(body, "values").contains(&Json::Int(value)),
        _ => false,
    }
}

/// Each row's time, and its words on one line.
fn read_rows(screen: &str) -> Vec<(i64, String)> {
    let mut rows: Vec<(i64, String)> = Vec::new();
    for line in screen.lines() {
        let words = line.rsplit("  ").next().unwrap().trim();
        if let Some(at) = read_time(line) {
            rows.push((at, words.into()));
        } else if let Some((_, row)) = rows.last_mut() {
            *row += &format!(" {words}");
        }
    }
    rows
}

/// The time that `text` begins with, such as "1.5 s" or "20 ms", in microseconds.
fn read_time(text: &str) -> Option<i64> {
    let (number, unit) = text.trim_start().split_once(' ')?;
    let scale = if unit.starts_with("ms") { 1e3 } else { 1e6 };
    Some((number.parse::<f64>().ok()? * scale).round() as i64)
}

fn list_nodes(text: &str) -> Vec<&str> {
    let is_node = |word: &&str| {
        word.strip_prefix('n')
            .is_some_and(|it| it.parse::<u8>().is_ok())
    };
    text.split([' ', ',']).filter(is_node).collect()
}

/// The number in "n1, n2 and 3 more receive", or 0.
fn count_unnamed(subject: &str) -> i64 {
    let words = Vec::from_iter(subject.split(' '));
    let count = words.array_windows().find(|[_, word]| *word == "more");
    count.map_or(0, |[count, _]| count.parse().unwrap())
}

/// How many messages a row says were dropped; `None` for any other row.
fn count_drops(row: &str) -> Option<usize> {
    let (_, rest) = row.split_once(" drops ").or(row.split_once(" misses "))?;
    let (amount, _) = rest.split_once(" message")?;
    Some(amount.parse().unwrap_or(1))
}

/// Few random runs have these. The test also fails if a new wording hides a row from the rules.
#[test]
fn traces_are_true_despite_repeats_digests_jitter_and_kills() {
    let mut rules = BTreeSet::new();
    for (name, options) in [
        ("efficient", "--bin star --node-count 5 --time-limit 1"),
        (
            "partition",
            "--bin hubcast --node-count 3 --rate 5 --time-limit 5 --seed 1287",
        ),
        (
            "partition",
            "--bin star --node-count 5 --rate 10 --time-limit 5 --latency-dist exponential",
        ),
        (
            "crash",
            "--bin star --node-count 5 --rate 2 --time-limit 12 --nemesis kill --nemesis-interval 1",
        ),
    ] {
        let (dir, args) = (empty_dir("traces"), format!("{name} --virtual {options}"));
        let run = Recording::of(&mut testbed(&dir, &args), name).unwrap();
        for claim in list_claims(&dir, &run, usize::MAX) {
            assert!(claim.is_true, "{claim:?} after {args}");
            rules.insert(claim.rule);
        }
    }
    assert_eq!(rules, [HOPS, HOLDS, DROPS, RECOVERIES].into());
}
