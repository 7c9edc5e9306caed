//! Draws random stories, and shrinks them.

use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;

use crate::random::Random;
use crate::star_edit;

/// The times between events, in ms. They include the star's timers and the clients' timeout.
const GAPS: [u64; 13] = [
    0, 0, 1, 10, 50, 100, 190, 400, 1000, 1400, 5000, 6000, 30000,
];

/// How long a correct node may take to recover from its faults, in ms.
pub const RECOVERY_MS: u64 = 10_000;

#[derive(Clone, Copy, PartialEq)]
pub enum Node {
    Full,
    Star,
    Flood,
    /// A star that ignores the story's first write. The others time out only after a fault, so
    /// they cannot show that the testbed excuses too much.
    DeafStar,
}

impl Node {
    pub fn args(self) -> &'static str {
        match self {
            Node::Full => "--bin hubcast",
            Node::Star => "--bin star",
            Node::Flood => "--bin flood",
            Node::DeafStar => "--bin star.rs",
        }
    }
}

/// Writes the source of [`Node::DeafStar`] into `dir`.
pub fn write_deaf_star(dir: &Path) {
    star_edit::copy(dir, &[star_edit::IGNORES_VALUE_1]);
}

/// A story with `expect all`. It writes 1, 2, 4 and so on, so a set of writes is one integer, and
/// even a counter's sum shows which writes it includes.
#[derive(Clone)]
pub struct Story {
    pub node: Node,
    /// The keyword of its writes, which decides the workload.
    pub write: &'static str,
    pub nodes: usize,
    pub has_journal: bool,
    pub expects_silence: bool,
    latency_ms: u64,
    /// Each event's time in ms, and its text.
    events: Vec<(u64, String)>,
}

impl Story {
    pub fn draw(seed: u64) -> Story {
        let mut random = Random::new(seed);
        let (node, write) = random.pick(&[
            (Node::Star, "broadcast"),
            (Node::Star, "broadcast"),
            (Node::Flood, "broadcast"),
            (Node::DeafStar, "broadcast"),
            (Node::Full, "broadcast"),
            (Node::Full, "add"),
            (Node::Full, "send"),
            (Node::Full, "send"),
        ]);
        let story = Story {
            node,
            write,
            nodes: random.pick(&[1, 2, 2, 3, 3, 3, 4, 5]),
            has_journal: node == Node::Full && random.chance(80),
            expects_silence: false,
            latency_ms: random.pick(&[0, 10, 100, 100, 400]),
            events: Vec::new(),
        };

        let mut draft = Draft {
            story,
            random,
            now_ms: 0,
            next_value: 1,
            down: BTreeSet::new(),
            has_cuts: false,
        };
        draft.add_beginning();
        draft.add_middle();
        draft.add_ending();
        draft.story
    }

    pub fn has_end(&self) -> bool {
        self.events.last().is_some_and(|(_, text)| text == "end")
    }

    pub fn last_event_ms(&self) -> u64 {
        self.events.last().map_or(0, |(at, _)| *at)
    }

    /// The same story with a caption before each event.
    pub fn with_captions(&self) -> Story {
        let events = self.events.iter().cloned();
        let events = events.flat_map(|(at, text)| [(at, "say Look.".into()), (at, text)]);
        Story {
            events: events.collect(),
            ..*self
        }
    }

    /// Removes events, one at a time, for as long as the story still `fails`.
    pub fn shrink(self, fails: impl Fn(&Story) -> bool) -> Story {
        for index in (0..self.events.len()).rev() {
            let mut shorter = self.clone();
            shorter.events.remove(index);

            // Without a write, the story would be for another workload.
            let has_write = shorter.events.iter().any(|it| it.1.starts_with(self.write));
            if has_write && fails(&shorter) {
                return shorter.shrink(fails);
            }
        }
        self
    }
}

impl fmt::Display for Story {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "nodes {}\nlatency {}", self.nodes, self.latency_ms)?;
        if self.has_journal {
            writeln!(f, "journal")?;
        }
        for (at, text) in &self.events {
            writeln!(f, "{at} {text}")?;
        }
        if self.expects_silence {
            writeln!(f, "expect silence")?;
        }
        writeln!(f, "expect all")
    }
}

/// A story that is being drawn, with the state that decides which events are valid.
struct Draft {
    story: Story,
    random: Random,
    now_ms: u64,
    next_value: i64,
    down: BTreeSet<usize>,
    has_cuts: bool,
}

impl Draft {
    /// Adds the first write. Often a node starts late, so that its links have measured nothing.
    fn add_beginning(&mut self) {
        if self.story.nodes > 1 && self.random.chance(30) {
            let late = 1 + self.random.below(self.story.nodes - 1);
            self.kill_or_start(late);
            if self.random.chance(70) {
                self.add(format!("duplicate n{late} n0 after 1"));
            }
            self.now_ms += self.random.pick(&[0, 20_000]);
        }

        let node = self.random.below(self.story.nodes);
        self.write(node);
        self.wait();
    }

    /// Adds writes, and only a few other kinds of event, so that rare combinations come up.
    fn add_middle(&mut self) {
        let others = ["read", "kill", "outage", "message", "cut"];
        let [first, second] = [(); 2].map(|_| self.random.pick(&others));

        for _ in 0..1 + self.random.below(11) {
            let node = self.random.below(self.story.nodes);
            match self.random.pick(&["write", first, second]) {
                "read" => self.add(format!("read n{node}")),
                "kill" => self.kill_or_start(node),
                "outage" if self.down.is_empty() => self.kill_all_during_write(node),
                "outage" => self.start_all(),
                "message" if self.story.nodes > 1 => self.intercept(node),
                "cut" if self.has_cuts && self.random.chance(50) => self.heal(),
                "cut" if self.story.nodes > 1 => self.cut(node),
                _ => self.write(node),
            }
            self.wait();
        }
    }

    /// Usually ends the faults, and then tries whether each node has recovered.
    fn add_ending(&mut self) {
        if self.random.chance(85) {
            self.heal();
            self.start_all();
        }
        if self.random.chance(60) {
            // Messages may still be dropped while the nodes start.
            self.now_ms += RECOVERY_MS + 100;
            (0..self.story.nodes).for_each(|node| self.write(node));
        }
        if self.random.chance(15) {
            self.wait();
            self.add("end".into());
        } else {
            self.story.expects_silence = self.random.chance(30);
        }
    }

    fn add(&mut self, event: String) {
        self.story.events.push((self.now_ms, event));
    }

    fn wait(&mut self) {
        self.now_ms += self.random.pick(&GAPS);
    }

    fn write(&mut self, node: usize) {
        self.add(format!("{} n{node} {}", self.story.write, self.next_value));
        self.next_value *= 2;
    }

    fn kill_or_start(&mut self, node: usize) {
        if self.down.remove(&node) {
            self.add(format!("start n{node}"));
        } else {
            self.down.insert(node);
            self.add(format!("kill n{node}"));
        }
    }

    /// Leaves a request open, with no node left to send anything before it times out.
    fn kill_all_during_write(&mut self, node: usize) {
        self.write(node);
        self.now_ms += self.random.pick(&[0, 1, 50]);
        (0..self.story.nodes).for_each(|node| self.kill_or_start(node));
        self.now_ms += self.random.pick(&[0, 6000]);
    }

    fn start_all(&mut self) {
        while let Some(&node) = self.down.first() {
            self.kill_or_start(node);
        }
    }

    fn intercept(&mut self, node: usize) {
        let link = self.draw_link(node);
        let ms = self.random.pick(&[1, 100, 600, 2300, 7000]);
        let event = self.random.pick(&[
            format!("lose {link}"),
            format!("lose {link} either"),
            format!("delay {link} by {ms}"),
            format!("duplicate {link} after {ms}"),
        ]);
        self.add(event);
    }

    fn cut(&mut self, node: usize) {
        let link = self.draw_link(node);
        let places = [format!("n{node}"), format!("{link} both"), link];
        let place = self.random.pick(&places);
        self.add(format!("cut {place}"));
        self.has_cuts = true;
    }

    fn heal(&mut self) {
        if std::mem::take(&mut self.has_cuts) {
            self.add("heal".into());
        }
    }

    fn draw_link(&mut self, src: usize) -> String {
        let nodes = self.story.nodes;
        let dest = (src + 1 + self.random.below(nodes - 1)) % nodes;
        format!("n{src} n{dest}")
    }
}
