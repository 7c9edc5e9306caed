//! What `picture` must draw, worked out from a recording.

use std::collections::{BTreeMap, BTreeSet};

use super::{Cases, Element, Facts, find_node, is_request, list_values};
use crate::search::recording::{Line, body, int, list, party, text, time};

/// The slow motion, at which the picture's delays are exact to 10 microseconds.
pub const SLOWER: f64 = 1000.0;

/// How many frames the picture has, and how long it rests after them, in seconds.
const FRAMES: f64 = 50.0;
const PAUSE: f64 = 1.5;

/// A drawn message. Times are in microseconds after the first value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Flight {
    link: (usize, usize),
    sent: i64,
    /// `#m` if it brings something new, `#u` if not, or `#x` if it is dropped.
    symbol: String,
}

pub struct Truth {
    values: Vec<i64>,
    /// Each with the time of its end.
    flights: Vec<(Flight, i64)>,
    /// When each node first got each value that it kept.
    gains: Vec<Vec<i64>>,
    /// The hard cases, and whether the run has each.
    cases: [(&'static str, bool); 5],
}

impl Truth {
    /// Follows the first `count` values. `None` if no message has any of them.
    pub fn of(facts: &Facts<'_>, count: usize, until_ms: Option<i64>) -> Option<Truth> {
        let values = Vec::from_iter(facts.requests().take(count).flat_map(list_values));
        let start = time(facts.requests().next()?);
        let is_shown = |sent: i64| until_ms.is_none_or(|ms| sent - start <= ms * 1000);
        let is_followed = |list: &[i64]| list.iter().any(|it| values.contains(it));
        facts.passages.iter().find(|it| is_followed(&it.values))?;

        let mut flights = Vec::new();
        let mut gains = vec![Vec::new(); facts.nodes];
        let mut held = vec![find_unrecorded(facts); facts.nodes];
        let mut ever = held.clone();
        let mut requests = BTreeMap::new();
        let mut passages = facts.passages.iter().peekable();
        let [mut other, mut refill, mut journal, mut lost, mut omitted] = [false; 5];

        for line in facts.run.events(&["send", "recv", "drop", "start"]) {
            // Find what reaches which node, and when it was sent.
            let (node, brought, sent) = match text(line, "event") {
                "start" if facts.has_journal => continue,
                "start" => {
                    let nodes = list(line, "nodes").iter().flat_map(|it| it.as_int());
                    nodes.for_each(|node| held[node as usize].clear());
                    continue;
                }
                "send" => {
                    // A request may wait for a restart. Our nodes reply as soon as they get it.
                    let key = |client, id| (party(line, client), int(body(line), id));
                    if is_request(line) {
                        requests.insert(key("src", "msg_id"), list_values(line));
                    }
                    if text(body(line), "type") != "broadcast_ok" {
                        continue;
                    }
                    let request = requests[&key("dest", "in_reply_to")].clone();
                    (find_node(line, "src").unwrap(), request, time(line))
                }
                event => {
                    let Some(it) = passages.next_if(|it| std::ptr::eq(it.end, line)) else {
                        continue;
                    };
                    let mut new = it.values.clone();
                    new.retain(|value| !held[it.dest].contains(value));
                    let symbol = match (event, new.is_empty()) {
                        ("drop", _) => "#x",
                        (_, true) => "#u",
                        (_, false) => "#m",
                    };

                    if is_followed(&it.values) && is_shown(time(it.send)) {
                        let flight = Flight {
                            link: (it.src, it.dest),
                            sent: time(it.send) - start,
                            symbol: symbol.into(),
                        };
                        flights.push((flight, time(line) - start));

                        let mut kills = facts.run.times_of(&["kill"], it.dest);
                        other |= symbol == "#m" && !is_followed(&new);
                        refill |=
                            symbol == "#m" && new.iter().all(|value| ever[it.dest].contains(value));
                        journal |=
                            symbol == "#u" && facts.has_journal && kills.any(|at| at < time(line));
                    }
                    if event == "drop" {
                        continue;
                    }
                    (it.dest, new, time(it.send))
                }
            };

            for value in brought {
                held[node].insert(value);
                if ever[node].insert(value) && values.contains(&value) {
                    let is_lost = is_missing_from_final_read(facts, node, value);
                    gains[node].extend((is_shown(sent) && !is_lost).then(|| time(line) - start));
                    lost |= is_lost;
                    omitted |= !is_shown(sent);
                }
            }
        }

        let cases = [
            ("a message whose only news is a later value", other),
            ("a message that refills a restarted node", refill),
            ("a duplicate for a node with a journal", journal),
            ("a value that a node gets and loses", lost),
            ("a value that --until omits", omitted),
        ];
        Some(Truth {
            values,
            flights,
            gains,
            cases,
        })
    }

    pub fn check(&self, svg: &[Element<'_>], cases: &mut Cases) {
        for (case, has_come_up) in self.cases {
            cases.count(case, has_come_up);
        }

        let ends = self.flights.iter().map(|(_, end)| end);
        let length = *ends.chain(self.gains.iter().flatten()).max().unwrap_or(&0);
        let length = length.max(1000) as f64;
        self.check_flights(svg, length, cases);
        self.check_fills(svg, length, cases);
        self.check_words(svg, length, cases);
    }

    /// `length` is how much of the run is shown, in microseconds.
    fn check_flights(&self, svg: &[Element<'_>], length: f64, cases: &mut Cases) {
        let circles = svg.iter().filter(|it| it.get("class") == "n");
        let points = Vec::from_iter(circles.map(|it| it.pixels(["cx", "cy"])));
        let node_at = |x: f64, y: f64| {
            let is_near = |[a, b]: &[i64; 2]| (*a as f64 - x).hypot(*b as f64 - y) < 4.0;
            points.iter().position(is_near).unwrap()
        };

        let unround = |sent: f64| {
            let mut times = self.flights.iter().map(|(it, _)| it.sent);
            times
                .find(|at| (*at as f64 - sent).abs() < 5.1)
                .unwrap_or(sent as i64)
        };

        let drawn = svg.iter().filter(|it| it.is("use")).map(|it| {
            let [dx, dy, delay] = read_numbers(it.get("style"))[..] else {
                panic!("{}", it.tag);
            };
            // A dropped message stops halfway.
            let scale = if it.get("href") == "#x" { 2.0 } else { 1.0 };
            let (x, y) = (it.number("x"), it.number("y"));
            let flight = Flight {
                link: (node_at(x, y), node_at(x + dx * scale, y + dy * scale)),
                sent: unround(delay / SLOWER * 1e6),
                symbol: it.get("href").into(),
            };
            (flight, read_numbers(it.get("class"))[0] as i64)
        });

        // A flight lasts for some thousandths of a loop, but long enough to be seen.
        let period = length + PAUSE / SLOWER * 1e6;
        let truth = self.flights.iter().map(|(flight, end)| {
            let share = (end - flight.sent) as f64 / period * 1000.0;
            let mut flight = flight.clone();
            flight.sent = unround(flight.sent as f64);
            (flight, (share.round() as i64).max(5))
        });
        cases.compare("messages", drawn.collect(), truth.collect());
    }

    fn check_fills(&self, svg: &[Element<'_>], length: f64, cases: &mut Cases) {
        let (mut drawn, mut radii) = (Vec::new(), Vec::new());
        for it in svg {
            if it.get("class") == "n" {
                radii.push(it.number("r") - 1.0);
            } else if let Some(frame) = it.get("class").strip_prefix("f k") {
                let share = (it.number("r") / radii.last().unwrap()).powi(2);
                let count = (share * self.values.len() as f64).round() as usize;
                drawn.push((radii.len() - 1, (frame.parse().unwrap(), count)));
            }
        }

        let nodes = self.gains.iter().enumerate();
        let truth = nodes.flat_map(|(node, times)| {
            let counts = count_by_frame(times.clone(), length);
            counts.into_iter().map(move |it| (node, it))
        });
        cases.compare("fills", drawn, truth.collect());
    }

    fn check_words(&self, svg: &[Element<'_>], length: f64, cases: &mut Cases) {
        let counters = svg.windows(3).filter_map(|it| {
            let frame = it[0].get("class").strip_prefix('k')?.parse().unwrap();
            Some((frame, read_numbers(it[2].text)[0] as usize))
        });
        let sent = self.flights.iter().map(|(it, _)| it.sent).collect();
        let counts = count_by_frame(sent, length);
        cases.compare("the counter", counters.collect(), counts);

        let full = self.gains.iter().filter(|it| it.len() == self.values.len());
        let mut truth = vec![
            self.values.len(),
            full.count(),
            self.gains.len(),
            self.flights.len(),
        ];
        let label = svg[0].get("aria-label").replace(" one of", " 1 of");
        for (symbol, words) in [("#u", "nothing new"), ("#x", "dropped")] {
            let flights = self.flights.iter().filter(|(it, _)| it.symbol == symbol);
            let count = flights.count();
            truth.extend((count > 0).then_some(count));
            assert_eq!(label.contains(words), count > 0, "{label}");
        }
        let drawn = Vec::from_iter(read_numbers(&label).iter().map(|it| *it as usize));
        assert_eq!(drawn, truth, "{label}");

        // Each entry of the legend is a shape, followed by its meaning.
        let entries = svg.windows(2).filter(|it| it[1].get("class") == "l");
        let entries = entries.map(|it| (it[0].get("class"), it[1].text));
        let meanings = [
            ("m", "new value"),
            ("u", "nothing new"),
            ("x", "dropped"),
            ("f", "values kept"),
        ];
        cases.compare("the animation's legend", entries.collect(), meanings.into());
    }
}

/// The values of the full node's warm-up, which has reached every node before the recording begins.
fn find_unrecorded(facts: &Facts<'_>) -> BTreeSet<i64> {
    let sends = || facts.run.events(&["send"]);
    let all = BTreeSet::from_iter(sends().flat_map(list_values));
    &all - &sends()
        .filter(|it| is_request(it))
        .flat_map(list_values)
        .collect()
}

fn is_missing_from_final_read(facts: &Facts<'_>, node: usize, value: i64) -> bool {
    facts.run.operations(&["read"]).iter().any(|read| {
        let client: usize = text(read.invoke, "client")[1..].parse().unwrap();
        let is_wanted = read.invoke.get("final").is_some() && client % facts.nodes == node;
        let has_value = |range: &Line| {
            let ends = Vec::from_iter(range.as_array().unwrap().iter().flat_map(|it| it.as_int()));
            (ends[0]..=ends[1]).contains(&value)
        };
        is_wanted
            && read
                .ok
                .is_some_and(|ok| !list(ok, "ranges").iter().any(has_value))
    })
}

/// Each frame in which one of these times falls, with the number of times up to its end.
fn count_by_frame(mut times: Vec<i64>, length: f64) -> Vec<(usize, usize)> {
    times.sort();
    let frame = |at: i64| (at as f64 / 1e6 / (length / 1e6) * FRAMES).round() as usize;
    Vec::from_iter(BTreeMap::from_iter(times.into_iter().map(frame).zip(1..)))
}

fn read_numbers(text: &str) -> Vec<f64> {
    let words = text.split(|it: char| !it.is_ascii_digit() && !"-.".contains(it));
    words.flat_map(str::parse).collect()
}
