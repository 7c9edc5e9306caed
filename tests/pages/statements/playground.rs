//! Compares the playground's statements with the recording of a story.

use std::collections::BTreeMap;
use std::env;
use std::ops::Range;

use hubcast::json::Json;

use crate::page::{Page, WIDE};
use crate::play::{close_session, open_session, write_story};
use crate::random::Random;
use crate::test_size::{full_or_reduced, seeds};

const CHECKER: &str = concat!(
    include_str!("playground.js"),
    include_str!("playground_truth.js"),
    include_str!("playground_steps.js"),
    include_str!("playground_drawings.js"),
    include_str!("playground_answers.js"),
);

/// What the seeds' stories are about, in turn: the star, or the full node with this kind of write.
const SUBJECTS: [&str; 6] = ["broadcast", "add", "send", "txn", "star", "star"];

/// The kinds of statement that the stories of some subjects must reach, in each of them. A kind is
/// the first argument of an `expect`, with any word that the true statement must have had.
const KINDS: &[(&[&str], &str)] = &[
    (
        &SUBJECTS,
        "step sends, step receives, step retransmits, step cut, step never, time drop, log, \
         headline, clock, node down, role hub, role leaf, status queued, button start, button heal, \
         link cut, link used, pill value, pill plain, pill again, tooltip, arrow, wire, request, \
         timeline value, timeline again, timeline lost, band down, cross, dot, tag, table ?, \
         why sent, ending stops",
    ),
    (
        &["broadcast", "add", "send", "star"],
        "node new, table all, source, why flight, why last, why down, why cut",
    ),
    (
        &["broadcast", "send", "star"],
        "transcript, step offset, why missing, why every, why no, ending missing",
    ),
    (
        &["broadcast", "add", "txn"],
        "step client, step replies, step journal, step restarts, step digest, step probe",
    ),
    (&["add"], "step subtotals, why instead, ending instead"),
    (
        &["send"],
        "step entries, step commit, step assigned, step vote, step slots, table offset, \
         why committed, why arrived",
    ),
    (&["txn"], "step writes, table nothing, table reply, why not"),
    (
        &["star"],
        "status tick, status input, ring, slow, cell acked, cell sent, cell batch, cell over, \
         step hello, wire hello, life b, ack for, mark, stream unsent, stream owed, stream down, why holding, \
         why lost, why queued, why earlier",
    ),
    (
        &[ANY],
        "step drops, step dropped, step delays, step late, step duplicates, step copy, step queued, \
         step reads, step gap, role backup, link armed, pill lost, pill late, pill copy, band cut, \
         band isolated, slow ack, restart, why hub, why off, ending heal, ending restart, \
         ending quiet, ending down, ending acknowledged, ending sending, ending silent, ending dropped, \
         place",
    ),
];

/// Stands for all subjects together.
const ANY: &str = "any";

/// In how many stories each kind must be checked.
const MIN_STORIES: usize = 3;

/// The star's stories that seeds rarely produce, which take the place of its first ones.
const RARE_FOR_STAR: &[&str] = &[
    // n1 restarts, and reuses its offsets.
    "nodes 2; 0 broadcast n1 11; 0 broadcast n1 12; 500 kill n1; 600 start n1; 700 broadcast n1 13",
    // A request and a delta wait for the last step.
    "nodes 3; 0 kill n0; 0 broadcast n1 12; 50 broadcast n0 11; 4000 start n0",
    // The ack delay causes a retransmission.
    "nodes 2; latency 400; 0 broadcast n1 11",
    "nodes 3; latency 400; 0 broadcast n2 11; 9000 lose n0 n1 either",
    // The hub restarts, and reuses its offsets.
    "nodes 2; 0 broadcast n0 11; 0 broadcast n0 12; 900 kill n0; 900 start n0; 950 broadcast n0 13",
    // A value is sent twice, while another leaf is down.
    "nodes 3; latency 400; 0 kill n2; 0 broadcast n1 11; 1000 broadcast n1 11; 3000 start n2",
    // A reply is recorded after the next request, and a delta arrives at the end.
    "nodes 2; 0 read n1; 0 broadcast n1 11; 100 end",
    // A delta is recorded after its sender's death.
    "nodes 2; 0 broadcast n1 11; 0 kill n1; 100 start n1; 200 broadcast n1 12",
    // Only the first kill loses anything.
    "nodes 2; 0 broadcast n0 11; 2000 kill n1; 2100 start n1; 3000 kill n1; 3100 start n1",
    // An ack is for a dead incarnation, and a late delta of that one looks like another restart.
    "nodes 2; 0 duplicate n1 n0 after 4000; 0 broadcast n1 11; 500 kill n1; 600 start n1; \
     700 broadcast n1 12",
    // The nodes are still sending when the recording stops.
    "nodes 2; latency 2000; 0 broadcast n0 11; 0 lose n0 n1",
    "nodes 2; latency 2000; 0 broadcast n1 11; 0 lose n1 n0",
    "nodes 3; latency 2000; 0 broadcast n0 11; 0 lose n0 n1",
    // The warm-up is still spreading when the story begins.
    "nodes 3; warm; latency 1000; 0 broadcast n1 11",
];

/// The same for the full node, in each workload.
const RARE_FOR_FULL: &[&str] = &[
    // Two deltas are retransmitted as one.
    "nodes 3; 0 broadcast n1 11; 0 broadcast n1 12",
    // A node restarts with its journal, and begins a second subtotal.
    "nodes 3; journal; 0 add n0 2; 0 kill n0; 400 add n0 2; 400 delay n0 n2 by 1400; \
     3400 delay n0 n2 by 1; 3590 start n0; 3590 add n1 -1; 3640 add n0 2",
    // The nodes elect a new leader.
    "nodes 3; warm; 0 send n1 11; 250 kill n0; 3500 end",
    // A message has arrived, but is not committed.
    "nodes 5; latency 0; 0 send n2 11; 190 send n2 12; 190 send n2 13; 1190 end",
    // The leader restarts.
    "nodes 3; journal; 0 send n0 11; 3000 delay n1 n0 by 100; 6000 send n2 12; 6290 kill n0; \
     6390 send n0 13; 6790 start n0",
    // The leader commits on a timer, in a story without a transcript.
    "nodes 2; 0 send n1 11; 1400 send n0 12; 3000 read n1",
    // Another node's write replaces a node's own.
    "nodes 3; latency 10; 0 txn n2 w 1 11; 3000 txn n1 w 1 12",
    // The hub gets writes that it has already replaced.
    "nodes 7; latency 400; 0 txn n3 w 1 11 w 2 11; 0 txn n2 r 1 w 2 12; 1400 txn n1 r 1 w 2 13",
];

fn subject_of(seed: u64) -> &'static str {
    SUBJECTS[seed as usize % SUBJECTS.len()]
}

fn args_for(seed: u64) -> &'static str {
    if subject_of(seed) == "star" {
        "--bin star"
    } else {
        "--bin hubcast"
    }
}

/// The story of a seed: the next rare one of its subject, or else a random one.
fn find_story(seed: u64) -> String {
    let (write, stories) = match subject_of(seed) {
        "star" => ("broadcast", RARE_FOR_STAR),
        write => (write, RARE_FOR_FULL),
    };
    let rare = stories.iter().filter(|story| story.contains(write));
    let turns = (0..).filter(|turn| subject_of(*turn) == subject_of(seed));

    match rare.zip(turns).find(|(_, turn)| *turn == seed) {
        Some((story, _)) => story.replace("; ", "\n"),
        None => draw_story(&mut Random::new(seed), write),
    }
}

fn draw_settings(random: &mut Random, write: &str, nodes: usize) -> String {
    let latency = random.pick(&[0, 10, 100, 100, 400, 1000]);
    let mut settings = format!("nodes {nodes}\nlatency {latency}\n");

    if matches!(write, "broadcast" | "send") && random.chance(25) {
        settings += "warm\n";
    }
    if random.chance(50) {
        settings += "journal\n";
    }
    settings
}

/// `serial` is unique in the story, as a log's messages must be.
fn draw_write(random: &mut Random, write: &str, node: usize, serial: usize) -> String {
    let key = 1 + random.below(2);
    match write {
        "broadcast" => format!("broadcast n{node} {}", 11 + random.below(5)),
        "add" => format!("add n{node} {}", random.pick(&[1, 2, 5, -1])),
        "send" => format!("send n{node} {}", 11 + serial),
        _ => format!("txn n{node} r 1 w {key} {}", 11 + serial),
    }
}

/// A short story with any kind of step. Its times are round, so that many events coincide.
fn draw_story(random: &mut Random, write: &str) -> String {
    let nodes = 2 + random.below(3);
    let mut story = draw_settings(random, write, nodes);

    // A read leaves the full node without a transcript, so only some stories have any.
    let has_reads = write != "txn" && random.chance(50);
    let (mut at, mut is_cut, mut down) = (0, false, None);
    for serial in 0..6 + random.below(12) {
        let (node, leaf) = (random.below(nodes), 1 + random.below(nodes - 1));
        let link = random.pick(&[format!("n0 n{leaf}"), format!("n{leaf} n0")]);
        let late = random.pick(&[1, 190, 1400]);
        let event = match random.below(15) {
            _ if serial == 0 => draw_write(random, write, node, serial),
            0 => format!("lose {link}{}", random.pick(&["", " either"])),
            1 => format!("delay {link} by {late}"),
            2 => format!("duplicate {link} after {late}"),
            3 | 10 if has_reads => format!("read n{node}"),
            4..8 if down.is_some() => format!("start n{}", down.take().unwrap()),
            4..7 => format!("kill n{}", down.insert(node)),
            8 | 9 if is_cut => "heal".into(),
            8 => format!("cut {link}"),
            9 => format!("cut n{node}"),
            _ => draw_write(random, write, node, serial),
        };

        is_cut ^= event == "heal" || event.starts_with("cut");
        story += &format!("{at} {event}\n");
        at += random.pick(&[0, 0, 1, 10, 100, 190, 400, 1000, 1400]);
    }

    match random.below(10) {
        0..3 => story += &format!("{at} end\n"),
        3 | 4 => story += &format!("{} lose n0 n1 either\n", at + 5000),
        _ => {}
    }
    story
}

/// Runs the checker, and returns the kinds of statement that it has checked.
fn run_checker(page: &mut Page, seed: u64, call: &str) -> Vec<String> {
    let result = page.eval(&format!("{CHECKER} {call}"));
    let strings = |name| {
        let list = result.get(name).and_then(Json::as_array).unwrap();
        Vec::from_iter(list.iter().map(|it| it.as_str().unwrap().to_owned()))
    };

    let story = find_story(seed).trim().replace('\n', "; ");
    let what = format!("seed {seed}, {} ({story})", subject_of(seed));
    let mistakes = strings("mistakes");
    page.record(&what, mistakes.is_empty(), &mistakes.join("\n      "));
    strings("kinds")
}

/// Checks the page that `trace` saves for this seed's story. It has to infer a star's values.
pub fn check(page: &mut Page, seed: u64) {
    let story = write_story("statements", &find_story(seed));
    let command = format!("trace {story} {}", args_for(seed));
    page.open("statements-story", &command);
    run_checker(page, seed, "checkPage(DATA.run)");
}

/// In how many stories a kind of statement was checked, by subject and kind.
type Tally = BTreeMap<(&'static str, String), usize>;

/// Plays those of the seeds' stories that need these arguments, in one session.
fn check_session(page: &mut Page, args: &str, seeds: Range<u64>, tally: &mut Tally) {
    let session = open_session(page, args);
    for seed in seeds.filter(|seed| args_for(*seed) == args) {
        let call = format!("checkStory({:?})", find_story(seed));
        for kind in run_checker(page, seed, &call) {
            *tally.entry((ANY, kind.clone())).or_default() += 1;
            *tally.entry((subject_of(seed), kind)).or_default() += 1;
        }
    }
    close_session(page, session);
}

/// Checks that the stories have reached each of the [`KINDS`] often enough.
fn check_tally(page: &mut Page, tally: &Tally) {
    let mut rare = Vec::new();
    for (subjects, kinds) in KINDS {
        for subject in *subjects {
            let count = |kind: &str| tally.get(&(*subject, kind.into())).copied().unwrap_or(0);
            let kinds = kinds.split(", ").filter(|kind| count(kind) < MIN_STORIES);
            rare.extend(kinds.map(|kind| format!("{kind} for {subject} in {}", count(kind))));
        }
    }

    let what = format!("each kind of statement is checked in {MIN_STORIES} stories");
    page.record(&what, rare.is_empty(), &rare.join(", "));
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn play_says_only_what_the_recording_shows() {
    let page = &mut Page::start();
    page.resize(WIDE);

    let mut tally = Tally::new();
    for args in ["--bin hubcast", "--bin star"] {
        check_session(page, args, seeds(full_or_reduced("300", "72")), &mut tally);
    }

    // Seeds of the user's choice need not reach everything.
    if env::var_os("SEEDS").is_none() {
        check_tally(page, &tally);
    }
}
