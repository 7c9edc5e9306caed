//! Real stars on a faulty network in memory. Whatever it does to their messages, they promise that:
//!
//! - a read has every value that the node has accepted or shown before, once, and invents none;
//! - every value is at every node within 10 s of the last fault;
//! - soon after that, every node sleeps.
//!
//! These tests know nothing of the star's fields, timers or deltas, so a correct variation passes.
//! Only one of them checks the last promise, which a star with heartbeats does not make.
//!
//! `RESTARTS=1` adds runs in which nodes restart. A value may then die with its only holder, but any
//! other must still reach every node. The unedited star fails these; the lesson has an exercise.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::panic::{self, AssertUnwindSafe};
use std::time::{Duration, Instant};

use crate::Star;
use crate::history::{Entry, History, Ms};
use crate::json;
use crate::message::Message;
use crate::wire::{self, Body};

/// How long a message takes without a fault.
const LATENCY: Ms = 100;

/// How long the values may take after the last fault or write. Maelstrom waits as long.
const SPREAD_WITHIN: Ms = 10_000;

/// How long a run goes on once the values are everywhere, so that late messages arrive too.
const AFTERMATH: Ms = 3000;

/// How long the nodes may stay awake after the last fault or write.
const SLEEP_WITHIN: Ms = 30_000;

/// No correct star comes near this many turns in one second.
const MAX_TURNS: usize = 20_000;

/// The first value that a client writes. It is too high to be mistaken for an offset or an ack.
const FIRST_VALUE: usize = 500;

#[test]
fn every_fate_of_the_first_four_messages_is_survived() {
    for case in 0..256 {
        with_fates(case).check(Cluster::expect_spread);
    }
}

#[test]
fn random_faults_are_survived() {
    for seed in seeds(100) {
        with_random_faults(seed).check(Cluster::expect_spread);
    }

    // Some bugs need a late delta to cross a restart, and show in only one run in a hundred.
    if std::env::var("RESTARTS").is_ok_and(|it| !["", "0"].contains(&&*it)) {
        for seed in seeds(1000) {
            with_restarts(seed).check(Cluster::expect_agreement);
        }
    }
}

#[test]
fn a_burst_through_a_leaf_survives_drops() {
    let mut random = Random(0);
    let name = "a third of the messages were dropped".into();
    let mut cluster = Cluster::new(3, name, move |now, _, _| {
        let is_dropped = now < 3000 && random.below(3) == 0;
        if is_dropped { vec![] } else { vec![LATENCY] }
    });

    for time in 0..150 {
        cluster.write(time, 1);
    }
    cluster.check(Cluster::expect_spread);
}

#[test]
fn every_node_falls_asleep_in_the_end() {
    let random = seeds(100).map(with_random_faults);
    for cluster in random.chain((0..256).map(with_fates)) {
        cluster.check(Cluster::expect_sleep);
    }
}

/// Three nodes. The digits of `case` in base 4 say what becomes of their first four messages.
fn with_fates(case: usize) -> Cluster {
    // Each fate lists the delays of the copies that arrive: on time, dropped, late or duplicated.
    const FATES: [&[Ms]; 4] = [&[LATENCY], &[], &[2500], &[LATENCY, 2500]];

    let fates = [1, 4, 16, 64].map(|place| FATES[case / place % 4]);
    let name = format!("the first messages' delays were {fates:?}");
    let mut fates = fates.into_iter();
    let network = move |_, _, _| fates.next().unwrap_or(&[LATENCY]).to_vec();

    let mut cluster = Cluster::new(3, name, network);
    cluster.write(0, 1);
    cluster.write(50, 1);
    cluster.write(400, 2);
    cluster
}

fn seeds(count: u64) -> impl Iterator<Item = u64> {
    let chosen = std::env::var("SEED").map(|seed| seed.parse().expect("SEED is a number"));
    chosen.map_or(0..=count - 1, |seed| seed..=seed)
}

fn with_random_faults(seed: u64) -> Cluster {
    // The challenges have 1, 5 and 25 nodes.
    let mut random = Random(seed);
    let count = match seed % 50 {
        47 => 1,
        48 => 6 + random.below(10),
        49 => 25,
        _ => 2 + random.below(4),
    };
    let writes = [(); 8].map(|()| (random.below(4000), random.below(count) as usize));

    // One node is cut off. In every tenth run, that lasts for minutes.
    let cut_off = random.below(count) as usize;
    let start = random.below(4000);
    let length = if seed.is_multiple_of(10) {
        120_000
    } else {
        3000
    };
    let cut = start..start + length + random.below(length);
    let end = cut.end;

    let name = format!(
        "of {count} nodes, n{cut_off} was cut off from {start} to {end} ms\n\
         to repeat only this run, set SEED={seed}"
    );
    let mut cluster = Cluster::new(count as usize, name, move |now, src, dest| {
        if cut.contains(&now) && [src, dest].contains(&cut_off) {
            Vec::new()
        } else if now < 6000 {
            let copies = 0..random.below(3);
            copies.map(|_| random.below(2000)).collect()
        } else {
            vec![LATENCY]
        }
    });

    cluster.calm_from = end;
    for (time, node) in writes {
        cluster.write(time, node);
    }
    cluster
}

fn with_restarts(seed: u64) -> Cluster {
    let mut random = Random(seed);
    let count = 2 + random.below(3);

    let mut network = Random(random.below(1 << 31));
    let name = format!("to repeat only this run, set RESTARTS=1 SEED={seed}");
    let mut cluster = Cluster::new(count as usize, name, move |now, _, _| {
        match network.below(8) {
            _ if now > 14_000 => vec![LATENCY],
            0 | 1 => vec![],
            2 => vec![network.below(6000)],
            3 => vec![LATENCY, network.below(6000)],
            _ => vec![LATENCY],
        }
    });

    // There are few writes, because a later one often repairs what a restart has broken.
    for _ in 0..=random.below(6) {
        cluster.write(random.below(9000), random.below(count) as usize);
    }
    for _ in 0..=random.below(3) {
        cluster.restart(random.below(12_000), random.below(count) as usize);
    }
    cluster
}

/// Pseudo-random numbers from a seed, by a linear congruential generator with Knuth's constants.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6364136223846793005);
        self.0 = self.0.wrapping_add(1442695040888963407);
        (self.0 >> 33) % bound
    }
}

/// What wakes a node.
enum Event {
    /// The fields of `init` or `topology`.
    Setup(String),
    Write(String),
    Message(String),
    Deadline,
    Restart,
}

struct Cluster {
    stars: Vec<Star>,
    /// Given the time, the sender and the receiver of a message, returns a delay for each copy
    /// that arrives.
    network: Box<dyn FnMut(Ms, usize, usize) -> Vec<Ms>>,
    /// The values that each node has accepted or shown, and all that the clients have written.
    known: Vec<BTreeSet<String>>,
    written: BTreeSet<String>,
    last_msg_id: usize,
    /// The events to come at each time, with their nodes.
    queue: BTreeMap<Ms, VecDeque<(usize, Event)>>,
    start: Instant,
    now: Ms,
    /// How many turns there have been in each second.
    turns: BTreeMap<Ms, usize>,
    /// When the last fault or write is over.
    calm_from: Ms,
    /// For a failure: what has happened, which node lacks which value, and which run this is.
    history: History,
    missing: Option<(usize, String)>,
    name: String,
}

impl Cluster {
    /// As in Maelstrom, all nodes get `init`, and then all get `topology`.
    fn new(
        count: usize,
        name: String,
        network: impl FnMut(Ms, usize, usize) -> Vec<Ms> + 'static,
    ) -> Cluster {
        let mut cluster = Cluster {
            stars: (0..count).map(|_| Star::default()).collect(),
            network: Box::new(network),
            known: vec![BTreeSet::new(); count],
            written: BTreeSet::new(),
            queue: BTreeMap::new(),
            start: Instant::now(),
            now: 0,
            turns: BTreeMap::new(),
            calm_from: 0,
            last_msg_id: 0,
            history: History::default(),
            missing: None,
            name,
        };
        for node in 0..count {
            let init = wire::init(&format!("n{node}"), count);
            cluster.schedule(0, node, Event::Setup(init));
        }
        for node in 0..count {
            cluster.schedule(0, node, Event::Setup(wire::topology(count)));
        }
        cluster
    }

    /// Has a client broadcast a new value to `node` at this `time`.
    fn write(&mut self, time: Ms, node: usize) {
        let value = (FIRST_VALUE + self.written.len()).to_string();
        self.written.insert(value.clone());
        self.schedule(time, node, Event::Write(value));
        self.calm_from = self.calm_from.max(time);
    }

    /// Has `node` lose its memory at this `time`. As in Maelstrom, it then gets only `init`.
    fn restart(&mut self, time: Ms, node: usize) {
        self.schedule(time, node, Event::Restart);
        self.calm_from = self.calm_from.max(time);
    }

    fn schedule(&mut self, time: Ms, node: usize, event: Event) {
        self.queue.entry(time).or_default().push_back((node, event));
    }

    /// Runs an expectation. Explains any failure, even a panic inside the star, and ends with its
    /// reason.
    fn check(mut self, expect: fn(&mut Cluster)) {
        let Err(error) = panic::catch_unwind(AssertUnwindSafe(|| expect(&mut self))) else {
            return;
        };

        self.history.print_end();
        if let Some((node, value)) = &self.missing {
            self.history.print_value(*node, value);
        }

        let formatted = error.downcast_ref::<String>().map(String::as_str);
        let reason = formatted.or(error.downcast_ref::<&str>().copied());
        println!("\n{}", self.name);
        println!("failed at {} ms: {}", self.now, reason.unwrap_or("a panic"));
        panic::resume_unwind(error);
    }

    /// Runs until every value is everywhere, and a little longer.
    fn expect_spread(&mut self) {
        while self.known.iter().any(|it| *it != self.written) {
            if !self.step(self.calm_from + SPREAD_WITHIN) {
                self.expect_everywhere(self.written.clone());
            }
        }

        let end = self.now + AFTERMATH;
        while self.step(end) {}
    }

    /// Gives the values their time to spread. Any that a node still has must then be everywhere.
    fn expect_agreement(&mut self) {
        while self.step(self.calm_from + SPREAD_WITHIN) {}
        self.expect_everywhere(self.known.iter().flatten().cloned().collect());
    }

    fn expect_everywhere(&mut self, values: BTreeSet<String>) {
        for (node, known) in self.known.iter().enumerate() {
            if let Some(value) = values.difference(known).next() {
                self.missing = Some((node, value.clone()));
                self.now = self.calm_from + SPREAD_WITHIN;
                panic!("n{node} lacks the value {value}, {SPREAD_WITHIN} ms after the last fault");
            }
        }
    }

    /// Runs until no node has a deadline, and no message is in flight.
    fn expect_sleep(&mut self) {
        while self.step(self.calm_from + SLEEP_WITHIN) {}
        assert!(
            self.now <= self.calm_from + SLEEP_WITHIN,
            "a node is still awake long after the last fault"
        );
    }

    /// Moves on to the next event, and runs it unless it is after `end`. Returns whether it ran.
    fn step(&mut self, end: Ms) -> bool {
        let Some((node, event)) = self.next_event().filter(|_| self.now <= end) else {
            return false;
        };

        let turns = self.turns.entry(self.now / 1000).or_default();
        *turns += 1;
        assert!(*turns < MAX_TURNS, "{MAX_TURNS} turns in one second");

        for line in self.run_turn(node, event).lines() {
            self.route(node, line);
        }
        true
    }

    /// Moves the clock to the next event, if there is any.
    fn next_event(&mut self) -> Option<(usize, Event)> {
        let deadlines = self.stars.iter().enumerate().filter_map(|(node, star)| {
            let wait = star.poll_timeout()? - self.start;
            Some((wait.as_micros().div_ceil(1000) as Ms, node))
        });
        if let Some((time, node)) = deadlines.min()
            && self.queue.keys().next().is_none_or(|next| time < *next)
        {
            self.now = self.now.max(time);
            return Some((node, Event::Deadline));
        }

        let mut first = self.queue.first_entry()?;
        self.now = *first.key();
        let event = first.get_mut().pop_front();
        if first.get().is_empty() {
            first.remove();
        }
        event
    }

    /// Runs one turn of a node, and returns its output. A read follows each write or message.
    fn run_turn(&mut self, node: usize, event: Event) -> String {
        let mut request = |fields: &str| {
            self.last_msg_id += 1;
            wire::request(&format!("n{node}"), self.last_msg_id, fields)
        };
        let input = match event {
            Event::Setup(fields) => vec![request(&fields)],
            Event::Write(value) => {
                let write = request(&wire::broadcast(&value));
                self.known[node].insert(value.clone());
                self.history
                    .entries
                    .push((self.now, Entry::Write(node, value)));
                vec![write, request(wire::READ)]
            }
            Event::Message(line) => vec![line, request(wire::READ)],
            Event::Deadline => Vec::new(),
            Event::Restart => {
                // `init` may read the wall clock, which must have moved on.
                std::thread::sleep(Duration::from_millis(1));
                self.stars[node] = Star::default();
                self.known[node].clear();
                self.history.entries.push((self.now, Entry::Restart(node)));
                vec![request(&wire::init(&format!("n{node}"), self.stars.len()))]
            }
        };

        let (star, mut out) = (&mut self.stars[node], Vec::new());
        let now = self.start + Duration::from_millis(self.now);
        for line in input {
            // A variation may ignore a message, as long as it keeps the promises.
            if let Err(reason) = star.handle_line(now, line.as_bytes(), &mut out) {
                let lines = self.history.ignored.entry(reason).or_default();
                lines.push((self.now, line));
            }
        }
        star.end_turn(now, &mut out);
        String::from_utf8(out).unwrap()
    }

    /// Takes a line from the node `src` to the client, or through the network to another node.
    fn route(&mut self, src: usize, line: &str) {
        let json = json::parse(line).expect(line);
        let message = Message::read(&json).expect(line);
        let Some(dest) = message.dest.strip_prefix('n') else {
            return self.check_reply(src, Body::decode(message.body).expect(line));
        };
        let dest = dest.parse().expect(line);

        let delays = (self.network)(self.now, src, dest);
        for delay in &delays {
            self.schedule(self.now + delay, dest, Event::Message(line.into()));
        }
        if delays != [LATENCY] {
            let end = self.now + delays.iter().max().unwrap_or(&0);
            self.calm_from = self.calm_from.max(end);
        }

        let entry = Entry::Message(dest, line.into(), delays);
        self.history.entries.push((self.now, entry));
    }

    fn check_reply(&mut self, node: usize, reply: Body) {
        assert!(
            !matches!(reply, Body::Error(_)),
            "n{node} replies {reply:?}"
        );
        let Body::ReadOk(values) = reply else {
            return;
        };

        let read = BTreeSet::from_iter(values.iter().cloned());
        if let Some(value) = self.known[node].difference(&read).next() {
            self.missing = Some((node, value.clone()));
            panic!("n{node} reads {values:?}, which loses the value {value}");
        }
        assert!(
            read.len() == values.len(),
            "n{node} reads {values:?}, which has a value twice"
        );
        assert!(
            read.is_subset(&self.written),
            "n{node} reads {values:?}, which invents a value"
        );
        self.known[node] = read;
    }
}
