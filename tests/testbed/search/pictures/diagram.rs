//! What `story.svg` must draw, worked out from a recording. Times here are in milliseconds after
//! the story's beginning, as on the picture's rows.

use std::collections::{BTreeMap, BTreeSet};

use super::{Cases, Element, Facts, Passage, find_node, list_values};
use crate::search::recording::{Line, body, int, list, text, time};
use crate::search::story::Node;

/// A picture, and its recording.
struct Diagram<'a> {
    facts: &'a Facts<'a>,
    /// The elements above the legend, and those in it.
    drawing: &'a [Element<'a>],
    legend: &'a [Element<'a>],
    /// The x position of each lane.
    lanes: Vec<i64>,
    /// The time at each y position. The end of the lanes has the time [`NEVER`].
    rows: BTreeMap<i64, i64>,
}

const NEVER: i64 = i64::MAX;

pub fn check(svg: &[Element<'_>], facts: &Facts<'_>, node: Node, cases: &mut Cases) {
    let lanes = Vec::from_iter(svg.iter().filter(|it| it.get("stroke") == "#aab2ba"));
    let [bottom] = lanes[0].pixels(["y2"]);
    let is_below = |it: &Element<'_>| {
        ["y", "y1", "cy"]
            .iter()
            .any(|y| it.get(y).parse().is_ok_and(|y: i64| y > bottom + 10))
    };
    let (drawing, legend) = svg.split_at(svg.iter().position(is_below).unwrap());

    let clocks = drawing.iter().filter(|it| it.get("x") == "12");
    let read_clock = |it: &Element<'_>| it.text.replace(['.', 's', ' '], "").parse().unwrap();
    let rows = clocks.map(|it| (it.pixels(["y"])[0] - 5, read_clock(it)));
    let diagram = Diagram {
        facts,
        drawing,
        legend,
        lanes: lanes.iter().map(|it| it.pixels(["x1"])[0]).collect(),
        rows: rows.chain([(bottom, NEVER)]).collect(),
    };

    diagram.check_messages(cases);
    diagram.check_values(cases);
    diagram.check_marks(cases);
    diagram.check_faults(cases);
    diagram.check_batches(node, cases);
    diagram.check_legend(cases);
}

impl Diagram<'_> {
    fn ms(&self, micros: i64) -> i64 {
        let seconds = format!("{:.3}", (micros - self.facts.begin) as f64 / 1e6);
        seconds.replace('.', "").parse().unwrap()
    }

    /// When these events, such as kills, happened to `node`.
    fn times_of(&self, kinds: &[&str], node: usize) -> Vec<i64> {
        let times = self.facts.run.times_of(kinds, node);
        times.map(|at| self.ms(at)).collect()
    }

    /// The elements above the legend whose attribute `name` has this `value`.
    fn select(&self, name: &str, value: &str) -> impl Iterator<Item = &Element<'_>> {
        self.drawing.iter().filter(move |it| it.get(name) == value)
    }

    /// The node and the time of a label or a mark.
    fn locate(&self, [x, y]: [i64; 2]) -> (usize, i64) {
        (self.nearest_lane(x), self.rows[&(y - 5)])
    }

    /// Whether an event falls between the beginning and the last row.
    fn is_shown(&self, line: &Line) -> bool {
        let last = self.rows.values().nth_back(1).unwrap();
        time(line) >= self.facts.begin && self.ms(time(line)) <= *last
    }

    fn passages(&self) -> impl Iterator<Item = &Passage<'_>> {
        let passages = self.facts.passages.iter();
        passages.filter(|it| self.is_shown(it.send) && self.is_shown(it.end))
    }

    fn nearest_lane(&self, x: i64) -> usize {
        let distance = |node: &usize| (self.lanes[*node] - x).abs();
        (0..self.lanes.len()).min_by_key(distance).unwrap()
    }

    /// The colour or other attribute `name` of the sample that the legend explains with `words`.
    fn sample(&self, words: &str, name: &str) -> &str {
        let mut entries = self
            .legend
            .windows(2)
            .filter(|it| it[1].text.contains(words));
        entries.next().map_or("missing", |it| it[0].get(name))
    }

    /// The node, start and end of each bar that the legend explains with `words`.
    fn list_bars(&self, words: &str) -> Vec<(usize, i64, i64)> {
        let colour = self.sample(words, "stroke");
        let bars = self.select("fill", colour).filter(|it| it.is("rect"));
        let read = |it: &Element<'_>| {
            let [x, y, width, height] = it.pixels(["x", "y", "width", "height"]);
            let node = self.nearest_lane(x + width / 2);
            (node, self.rows[&y], self.rows[&(y + height)])
        };
        bars.map(read).collect()
    }

    fn check_messages(&self, cases: &mut Cases) {
        // A line is followed by the dot or the cross at its end.
        let (mut deliveries, mut drops) = (Vec::new(), Vec::new());
        let cross = self.sample("dropped", "stroke");
        for it in self
            .drawing
            .windows(4)
            .filter(|it| it[0].get("stroke-width") == "2")
        {
            let [x1, y1, x2] = it[0].pixels(["x1", "y1", "x2"]);
            let is_ack = ["ack alone", "hello", "gap report", "digest"]
                .iter()
                .any(|words| self.sample(words, "stroke") == it[0].get("stroke"));
            let (src, dest) = (self.nearest_lane(x1), self.nearest_lane(x2));
            let message = (src, dest, self.rows[&y1], is_ack);

            // A message that waits for a restart has a ring of two circles before its dot.
            let dot = if it[1].get("r") == "6" { it[3] } else { it[1] };
            if dot.get("r") == "4" {
                deliveries.push((message, self.rows[&dot.pixels(["cy"])[0]]));
            } else if it[1].get("stroke") == cross {
                drops.push(message);
            }
        }

        let (mut delivered, mut dropped) = (Vec::new(), Vec::new());
        for it in self.passages() {
            let (sent, is_ack) = (self.ms(time(it.send)), it.values.is_empty());
            let message = (it.src, it.dest, sent, is_ack);
            match text(it.end, "event") {
                "recv" => delivered.push((message, self.ms(time(it.end)))),
                _ => dropped.push(message),
            }
        }
        let crosses_lane = dropped.iter().any(|it| it.0.abs_diff(it.1) > 1);
        cases.count("a drop across a lane", crosses_lane);
        cases.compare("deliveries", deliveries, delivered);
        cases.compare("drops", drops, dropped);
    }

    fn check_values(&self, cases: &mut Cases) {
        let labels = self
            .drawing
            .iter()
            .filter(|it| !it.get("paint-order").is_empty());
        let drawn = labels.map(|it| (self.locate(it.pixels(["x", "y"])), it.text.to_owned()));

        let mut arrivals: BTreeMap<(usize, i64), Vec<String>> = BTreeMap::new();
        for it in self.passages().filter(|it| text(it.end, "event") == "recv") {
            let values = arrivals.entry((it.dest, time(it.end))).or_default();
            for value in it.values.iter().map(i64::to_string) {
                cases.count("two copies of a value at once", values.contains(&value));
                if !values.contains(&value) {
                    values.push(value);
                }
            }
        }

        arrivals.retain(|_, values| !values.is_empty());
        let truth = arrivals.into_iter().map(|((node, at), values)| {
            let all = Some(values.join(" ")).filter(|it| it.len() <= 8);
            let label = all.unwrap_or(format!("{} values", values.len()));
            ((node, self.ms(at)), label)
        });
        cases.compare("values", drawn.collect(), truth.collect());
    }

    fn check_marks(&self, cases: &mut Cases) {
        // Of the marks in one place, the last covers the others.
        let marks = Vec::from_iter(self.select("font-weight", "700"));
        let visible = BTreeMap::from_iter(marks.iter().map(|it| (it.pixels(["x", "y"]), it.text)));
        assert_eq!(visible.len(), marks.len(), "a mark is covered");

        // A request that has waited for a restart gets a second mark.
        let never_killed = |(node, _): &(usize, i64)| self.times_of(&["kill"], *node).is_empty();
        let requests = visible.iter().filter(|(_, mark)| **mark == "@");
        let drawn = requests.map(|(place, _)| self.locate(*place));

        let is_read = |it: &&Line| text(body(it), "type") == "read" && self.is_shown(it);
        let mut own_reads = self.facts.run.operations(&["read"]);
        own_reads.retain(|it| it.invoke.get("final").is_none());
        let reads = self.facts.run.events(&["send"]).filter(is_read);
        let requests = self.facts.requests().chain(reads.take(own_reads.len()));
        let truth = requests.map(|it| (find_node(it, "dest").unwrap(), time(it)));
        let truth = BTreeSet::from_iter(truth)
            .into_iter()
            .map(|(node, at)| (node, self.ms(at)));
        cases.compare(
            "requests",
            drawn.filter(never_killed).collect(),
            truth.filter(never_killed).collect(),
        );
    }

    fn check_faults(&self, cases: &mut Cases) {
        let mut outages = Vec::new();
        for node in 0..self.facts.nodes {
            let starts = self.times_of(&["start"], node);
            for (index, kill) in self.times_of(&["kill"], node).into_iter().enumerate() {
                outages.push((node, kill, starts.get(index).copied().unwrap_or(NEVER)));
            }
        }
        outages.retain(|(_, start, end)| start < end);
        cases.compare("outages", self.list_bars("is down"), outages);

        let changes = Vec::from_iter(self.facts.run.events(&["cut", "heal"]));
        let mut cuts = Vec::new();
        for (index, cut) in changes.iter().enumerate() {
            let end = changes.get(index + 1).map_or(NEVER, |it| self.ms(time(it)));
            let start = self.ms(time(cut));
            if text(cut, "event") == "cut" && !list(cut, "src_dest").is_empty() && start < end {
                cuts.extend((0..self.facts.nodes).map(|node| (node, start, end)));
            }
        }
        cases.compare("cuts", self.list_bars("is cut"), cuts);
    }

    fn check_batches(&self, program: Node, cases: &mut Cases) {
        let bars = self.list_bars("batch waits");

        // When each node first got each value, and when it first sent it to each other node.
        let (mut got, mut sent) = (BTreeMap::new(), BTreeMap::new());
        let mut sends = BTreeMap::new();
        for line in self.facts.run.events(&["send", "recv"]) {
            let send = *sends.entry(int(line, "id")).or_insert(line);
            for value in list_values(send) {
                let (dest, at) = (find_node(send, "dest").unwrap(), self.ms(time(line)));
                match find_node(send, "src") {
                    Some(src) if std::ptr::eq(send, line) => {
                        sent.entry((src, dest, value)).or_insert(at)
                    }
                    _ => got.entry((dest, value)).or_insert(at),
                };
            }
        }

        // A kill ends a batch. After that, the times above no longer hold.
        let first_kill = self.facts.run.times(&["kill"]).next();
        let first_kill = first_kill.map_or(NEVER, |at| self.ms(at));
        for &(node, start, end) in &bars {
            let kills = self.times_of(&["kill"], node);
            assert!(
                !kills.iter().any(|at| start < *at && *at < end),
                "n{node}'s batch outlives it"
            );
            cases.count("a batch that a kill ends", kills.contains(&end));

            if program == Node::Full && end < first_kill {
                let is_flush = sent
                    .iter()
                    .any(|((src, ..), at)| (*src, *at) == (node, end));
                assert!(is_flush, "n{node} sends nothing new at {end} ms");
                cases.count("a batch of the full node", true);
            }
            if program == Node::Star && start > first_kill && !kills.contains(&end) {
                assert!(
                    self.may_end_batch(node, end),
                    "n{node}'s batch lasts until {end} ms"
                );
                cases.count("a star's batch after a kill", true);
            }
        }

        // The star has a batch for each leaf. Those that start together share a bar.
        let mut flushes = BTreeMap::new();
        for (&(src, dest, value), &at) in sent.iter().filter(|(_, at)| **at >= 0) {
            let start = flushes.entry((src, dest, at)).or_insert(NEVER);
            *start = got.get(&(src, value)).map_or(*start, |got| *got.min(start));
        }
        flushes.retain(|(.., end), start| end - *start >= 5);
        let mut batches = BTreeMap::new();
        for ((node, _, end), start) in flushes {
            let last = batches.entry((node, start)).or_insert(end);
            *last = end.max(*last);
        }
        if program == Node::Star && first_kill == NEVER {
            let truth = batches
                .into_iter()
                .map(|((node, start), end)| (node, start, end));
            cases.compare("the star's batches", bars, truth.collect());
        }
    }

    /// Whether a star sends values at this time, or starts a link over.
    fn may_end_batch(&self, node: usize, ms: i64) -> bool {
        let mut sends = self.facts.run.events(&["send"]);
        let is_flush = sends.any(|it| {
            let is_now = find_node(it, "src") == Some(node) && self.ms(time(it)) == ms;
            is_now && !list_values(it).is_empty()
        });

        let mut incarnations = BTreeMap::new();
        let passages = self.facts.passages.iter();
        let mut arrivals = passages.filter(|it| it.dest == node && text(it.end, "event") == "recv");
        is_flush
            || arrivals.any(|it| {
                let incarnation = int(body(it.send), "incarnation");
                let previous = incarnations.insert(it.src, incarnation);
                previous.is_some_and(|it| it != incarnation) && self.ms(time(it.end)) == ms
            })
    }

    fn check_legend(&self, cases: &mut Cases) {
        // Each pen, bar and mark, by its colour or its character.
        let is_symbol = |it: &&Element<'_>| {
            ["line", "path", "rect"].iter().any(|tag| it.is(tag)) || it.get("font-weight") == "700"
        };
        let symbols = self
            .drawing
            .iter()
            .filter(is_symbol)
            .map(|it| match it.text {
                "\n" => [it.get("stroke"), it.get("fill")]
                    .concat()
                    .replace("none", ""),
                mark => mark.into(),
            });
        let mut drawn = BTreeSet::from_iter(symbols);
        drawn.retain(|it| it != "#fff" && it != "#aab2ba");

        let samples = self.legend.iter().map(|it| match it.text.split_once(' ') {
            Some((mark, _)) if mark.len() == 1 && mark != "a" => mark,
            _ => it.get("stroke"),
        });
        let mut explained = BTreeSet::from_iter(samples.map(String::from));
        explained.remove("");
        cases.compare(
            "the diagram's legend",
            Vec::from_iter(explained),
            Vec::from_iter(drawn),
        );
    }
}
