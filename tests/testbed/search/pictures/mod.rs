//! Compares `picture` and `story.svg` with the recording of random stories and runs.

mod animation;
mod diagram;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::fs;
use std::ops::Range;
use std::path::Path;

use hubcast::json::Json;

use crate::processes::{empty_dir, run_command, testbed, trace_story};
use crate::random::Random;
use crate::search::recording::{Line, Recording, body, int, party, text, time};
use crate::search::story::{Node, Story};

/// How many times a search of CI's size must reach each case.
const MIN_TIMES: usize = 3;

/// How many cases the checks tell apart.
pub const CASES: usize = 22;

/// Scenes that random stories rarely have.
const CUT_DURING_BATCH: &str = "nodes 3\nwarm\n0 broadcast n0 11\n20 cut n0\n40 heal\n";
const DUPLICATE_AFTER_RESTART: &str = "nodes 2\njournal\n0 duplicate n1 n0 after 1500\n\
    0 broadcast n1 11\n500 kill n0\n600 start n0\n";

/// Checks both pictures for these seeds, and returns the cases that came up often enough.
pub fn search(name: &str, seeds: Range<u64>) -> Vec<&'static str> {
    let dir = empty_dir(name);
    let mut cases = Cases::default();
    for node in [Node::Star, Node::Full] {
        check_story(&dir, CUT_DURING_BATCH, node, 0, &mut cases);
    }
    for seed in 0..MIN_TIMES as u64 {
        check_story(&dir, DUPLICATE_AFTER_RESTART, Node::Full, seed, &mut cases);
    }

    for seed in seeds {
        println!(
            "SEEDS={seed}-{} ./run.sh test-long false_pictures",
            seed + 1
        );
        let (story, node) = draw_story(seed);
        check_story(&dir, &story, node, seed, &mut cases);
        if seed % 8 == 0 {
            check_run(&dir, seed, &mut cases);
        }
    }

    cases.0.retain(|_, times| *times >= MIN_TIMES);
    cases.0.into_keys().collect()
}

fn draw_story(seed: u64) -> (String, Node) {
    let mut stories = (seed * 100..).map(Story::draw);
    let is_drawn = |it: &Story| it.write == "broadcast" && it.node != Node::DeafStar;
    let mut story = stories.find(|it| is_drawn(it) && it.nodes > 1).unwrap();
    story.has_journal &= seed.is_multiple_of(3);
    let warm = if seed.is_multiple_of(4) { "warm\n" } else { "" };
    (format!("{warm}{story}"), story.node)
}

fn check_story(dir: &Path, story: &str, node: Node, seed: u64, cases: &mut Cases) {
    let run = Recording::of(&mut trace_story(dir, story, node.args()), "trace").unwrap();
    let facts = Facts::read(&run, story.contains("journal"));
    draw_animation(dir, "trace", seed, &facts, cases);

    if let Ok(svg) = fs::read_to_string(dir.join("target/runs/trace/story.svg")) {
        diagram::check(&Element::parse_all(&svg), &facts, node, cases);
    }
}

fn check_run(dir: &Path, seed: u64, cases: &mut Cases) {
    let mut random = Random::new(seed);
    let node = random.pick(&[Node::Star, Node::Full, Node::Flood]);
    let faults = random.pick(&["--loss 0.2 --duplicate 0.2", "--nemesis partition,kill"]);
    let args = format!(
        "workload broadcast --virtual --seed {seed} --node-count 5 --rate 20 --time-limit 2 \
         --nemesis-interval 0.4 {faults} {}",
        node.args()
    );

    let run = Recording::of(&mut testbed(dir, &args), "workload-broadcast").unwrap();
    let facts = Facts::read(&run, node == Node::Full);
    draw_animation(dir, "workload-broadcast", seed, &facts, cases);
}

fn draw_animation(dir: &Path, run: &str, seed: u64, facts: &Facts<'_>, cases: &mut Cases) {
    let mut random = Random::new(seed);
    let count = random.pick(&[1, 3, 10]);
    let until_ms = random.pick(&[None, None, Some(150)]);
    let Some(truth) = animation::Truth::of(facts, count, until_ms) else {
        return;
    };

    let until = until_ms.map_or(String::new(), |ms| format!("--until {}", ms as f64 / 1e3));
    let slower = animation::SLOWER;
    let args = format!("picture target/runs/{run} --values {count} --slower {slower} {until}");
    run_command(0, testbed(dir, &args).args(["-o", "picture.svg"]));

    let svg = fs::read_to_string(dir.join("picture.svg")).unwrap();
    truth.check(&Element::parse_all(&svg), cases);
}

/// How often each case has come up.
#[derive(Default)]
struct Cases(BTreeMap<&'static str, usize>);

impl Cases {
    fn count(&mut self, case: &'static str, has_come_up: bool) {
        *self.0.entry(case).or_default() += usize::from(has_come_up);
    }

    /// Compares all that is drawn of one kind with the truth, in any order.
    #[track_caller]
    fn compare<T: Ord + Debug>(
        &mut self,
        case: &'static str,
        mut drawn: Vec<T>,
        mut truth: Vec<T>,
    ) {
        drawn.sort();
        truth.sort();
        assert_eq!(drawn, truth, "{case}: the picture, and then the recording");
        self.count(case, !truth.is_empty());
    }
}

/// A message between nodes, or a copy of one. Times are in microseconds.
struct Passage<'a> {
    src: usize,
    dest: usize,
    values: Vec<i64>,
    send: &'a Line,
    /// Its `recv` or `drop`.
    end: &'a Line,
}

/// What the pictures are about.
struct Facts<'a> {
    run: &'a Recording,
    nodes: usize,
    has_journal: bool,
    /// When the story began.
    begin: i64,
    /// In the order in which they ended.
    passages: Vec<Passage<'a>>,
}

impl<'a> Facts<'a> {
    fn read(run: &'a Recording, has_journal: bool) -> Facts<'a> {
        let sends = BTreeMap::from_iter(run.events(&["send"]).map(|it| (int(it, "id"), it)));
        let passages = run.events(&["recv", "drop"]).filter_map(|end| {
            let send = sends[&int(end, "id")];
            let (src, dest) = find_node(send, "src").zip(find_node(send, "dest"))?;
            let values = list_values(send);
            Some(Passage {
                src,
                dest,
                values,
                send,
                end,
            })
        });
        Facts {
            run,
            nodes: int(&run.results, "nodes") as usize,
            has_journal,
            begin: run.times(&["begin"]).next().unwrap_or(0),
            passages: passages.collect(),
        }
    }

    /// The clients' broadcasts, after any warm-up.
    fn requests(&self) -> impl Iterator<Item = &'a Line> {
        let sends = self.run.events(&["send"]);
        sends.filter(|it| is_request(it) && time(it) >= self.begin)
    }
}

fn is_request(send: &Line) -> bool {
    find_node(send, "src").is_none() && text(body(send), "type") == "broadcast"
}

/// The `src` or `dest` of a message, if it is a node.
fn find_node(send: &Line, end: &str) -> Option<usize> {
    party(send, end).strip_prefix('n')?.parse().ok()
}

fn list_values(send: &Line) -> Vec<i64> {
    let many = body(send).get("values").and_then(Json::as_array);
    let values = many.into_iter().flatten().chain(body(send).get("message"));
    values.map(|it| it.as_int().unwrap()).collect()
}

/// An opening tag of an SVG, with the text after it.
#[derive(Clone, Copy)]
struct Element<'a> {
    tag: &'a str,
    text: &'a str,
}

impl<'a> Element<'a> {
    fn parse_all(svg: &'a str) -> Vec<Element<'a>> {
        let parts = svg.split('<').filter_map(|it| it.split_once('>'));
        parts.map(|(tag, text)| Element { tag, text }).collect()
    }

    fn is(self, name: &str) -> bool {
        self.tag.split(' ').next() == Some(name)
    }

    /// An attribute; empty if there is none.
    fn get(self, name: &str) -> &'a str {
        let rest = self.tag.split_once(&format!(" {name}=\""));
        rest.map_or("", |(_, rest)| rest.split('"').next().unwrap())
    }

    fn number(self, name: &str) -> f64 {
        self.get(name).parse().unwrap()
    }

    fn pixels<const N: usize>(self, names: [&str; N]) -> [i64; N] {
        names.map(|name| self.number(name) as i64)
    }
}
