//! Jepsen's `set-full`: what became of each value that clients have sent.
//!
//! The definitions of *known*, *stable* and *lost* are those of the
//! [testbed's own checker](crate::workloads::broadcast). The difference is that here the last of all
//! reads decides alone, whichever node answered it.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::Pairs;
use crate::recording::event::read_pair;
use crate::show::maelstrom::Edn;
use crate::show::maelstrom::history::Op;
use crate::workloads::broadcast::fate::Fate;
use crate::workloads::quantile;
use hubcast::json::Json;

/// How many of the values that were stale for the longest time are described.
const MAX_WORST: usize = 8;

/// The quantiles of latencies.
const QUANTILES: [(&str, f64); 5] = [
    ("0", 0.0),
    ("0.5", 0.5),
    ("0.95", 0.95),
    ("0.99", 0.99),
    ("1", 1.0),
];

/// Ascending ranges of values. They include both ends.
type Ranges = Vec<(i64, i64)>;

/// The place of an event in the history.
#[derive(Clone, Copy, Debug)]
struct Place {
    index: usize,
    /// Unit: nanoseconds.
    time: i64,
    process: usize,
}

/// A value that a client has sent.
#[derive(Clone, Debug)]
struct Element {
    value: i64,
    /// The event from which on the value is known: the reply to its client, or to a read that shows
    /// these values.
    known: Option<(Place, Option<Rc<Ranges>>)>,
    /// The beginning of the last read that shows the value.
    last_present: Option<Place>,
    /// The beginning of the last read that lacks it.
    last_absent: Option<Place>,
}

/// The state of the checker.
#[derive(Debug, Default)]
pub struct Set {
    /// The values that clients have sent, ascending.
    elements: Vec<Element>,
    /// The beginning of each process's operation.
    begun: BTreeMap<usize, Place>,
}

impl Set {
    /// Takes the event at this index in.
    pub fn handle_event(&mut self, index: usize, event: &Op, line: &Json<'_>) {
        let place = Place {
            index,
            time: event.time * 1000,
            process: event.process,
        };
        let value = line.get("value").and_then(Json::as_int);
        match (event.kind, event.operation.as_str()) {
            ("invoke", operation) => {
                self.begun.insert(event.process, place);
                if let (true, Some(value)) = (operation != "read", value) {
                    self.begin_add(value);
                }
            }
            ("ok", "read") => {
                let ranges = line.get("ranges").and_then(Json::as_array);
                let ranges = ranges.unwrap_or_default().iter().filter_map(read_pair);
                let mut ranges: Ranges = ranges.collect();
                ranges.sort_unstable();
                if let Some(&begun) = self.begun.get(&event.process) {
                    self.handle_read([begun, place], ranges);
                }
            }
            ("ok", _) => {
                let added = value.and_then(|value| self.find(value).ok());
                if let Some(element) = added.map(|place| &mut self.elements[place]) {
                    element.known.get_or_insert((place, None));
                }
            }
            _ => {}
        }
    }

    fn find(&self, value: i64) -> Result<usize, usize> {
        (self.elements).binary_search_by_key(&value, |element| element.value)
    }

    fn begin_add(&mut self, value: i64) {
        if let Err(place) = self.find(value) {
            let element = Element {
                value,
                known: None,
                last_present: None,
                last_absent: None,
            };
            self.elements.insert(place, element);
        }
    }

    /// A read shows these values.
    fn handle_read(&mut self, [begun, answered]: [Place; 2], shown: Ranges) {
        let shown = Rc::new(shown);
        let mut ranges = shown.iter().peekable();
        for element in &mut self.elements {
            while ranges.next_if(|(_, last)| *last < element.value).is_some() {}
            let is_present = (ranges.peek()).is_some_and(|(first, _)| *first <= element.value);
            let last = match is_present {
                true => {
                    let known = || (answered, Some(Rc::clone(&shown)));
                    element.known.get_or_insert_with(known);
                    &mut element.last_present
                }
                false => &mut element.last_absent,
            };
            if last.is_none_or(|last| last.index < begun.index) {
                *last = Some(begun);
            }
        }
    }

    /// The results, in Maelstrom's order.
    pub fn results(&self) -> Pairs {
        let select = |fate| -> Vec<&Element> {
            self.elements
                .iter()
                .filter(|each| each.fate() == fate)
                .collect()
        };
        let [stable, lost, never_read] = [Fate::Stable, Fate::Lost, Fate::NeverRead].map(select);
        let stale: Vec<&Element> = stable
            .iter()
            .copied()
            .filter(|each| each.latency() > 0)
            .collect();
        let [stable_latencies, lost_latencies] = [&stable, &lost]
            .map(|elements| quantiles(elements.iter().map(|each| each.latency()).collect()));
        let mut worst: Vec<(u64, &Element)> =
            stale.iter().map(|each| (each.latency(), *each)).collect();
        // Of two values with the same latency, the higher one comes first.
        worst.sort_by_key(|(latency, element)| std::cmp::Reverse((*latency, element.value)));
        worst.truncate(MAX_WORST);
        let worst = worst
            .iter()
            .map(|(latency, element)| element.describe(*latency));
        let count = |elements: &[&Element]| Edn::word(elements.len());
        let list = |elements: &[&Element]| {
            let values = elements.iter().map(|element| Edn::word(element.value));
            Edn::list(values)
        };
        let mut pairs = vec![
            (":worst-stale", Edn::list(worst)),
            // Jepsen looks for values that a read shows less than once, and finds none.
            (":duplicated-count", Edn::word(0)),
            (":lost-count", count(&lost)),
            (":lost", list(&lost)),
            (":stable-count", count(&stable)),
            (":stale-count", count(&stale)),
            (":stale", list(&stale)),
            (":never-read-count", count(&never_read)),
        ];
        pairs.extend(stable_latencies.map(|latencies| (":stable-latencies", latencies)));
        pairs.push((":attempt-count", Edn::word(self.elements.len())));
        pairs.extend(lost_latencies.map(|latencies| (":lost-latencies", latencies)));
        pairs.push((":never-read", list(&never_read)));
        pairs.push((":duplicated", Edn::map([])));
        pairs
    }
}

impl Element {
    fn fate(&self) -> Fate {
        let index = |place: Option<Place>| place.map(|place| place.index);
        let known = self.known.as_ref().map(|(place, _)| place.index);
        Fate::of(known, index(self.last_present), index(self.last_absent))
    }

    /// How long after becoming known the value was stable or lost, in milliseconds.
    fn latency(&self) -> u64 {
        let read = if self.fate() == Fate::Stable {
            self.last_absent
        } else {
            self.last_present
        };
        match (read, &self.known) {
            (Some(read), Some((known, _))) => {
                (read.time + 1 - known.time).max(0) as u64 / 1_000_000
            }
            _ => 0,
        }
    }

    /// Describes a value that was stale for this time, in milliseconds.
    fn describe(&self, latency: u64) -> Edn {
        let operation = |place: &Place, kind, operation, value| {
            let operation = Edn::map([
                (":index", Edn::word(place.index)),
                (":time", Edn::word(place.time)),
                (":type", Edn::word(kind)),
                (":process", Edn::word(place.process)),
                (":f", Edn::word(operation)),
                (":value", value),
            ]);
            Edn::Tagged("#jepsen.history.Op", Box::new(operation))
        };
        let known = self.known.as_ref().map(|(place, shown)| match shown {
            None => operation(place, ":ok", ":add", Edn::word(self.value)),
            Some(shown) => {
                let values = shown.iter().flat_map(|&(first, last)| first..=last);
                let values = Edn::vector(values.map(Edn::word));
                operation(place, ":ok", ":read", values)
            }
        });
        let nil = || Edn::word("nil");
        let absent = self.last_absent.as_ref();
        let absent = absent.map(|place| operation(place, ":invoke", ":read", nil()));
        Edn::map([
            (":element", Edn::word(self.value)),
            (":outcome", Edn::word(":stable")),
            (":stable-latency", Edn::word(latency)),
            (":lost-latency", nil()),
            (":known", known.unwrap_or_else(nil)),
            (":last-absent", absent.unwrap_or_else(nil)),
        ])
    }
}

/// The quantiles of latencies; `None` if there are none.
fn quantiles(mut latencies: Vec<u64>) -> Option<Edn> {
    latencies.sort_unstable();
    let pairs = QUANTILES.map(|(name, p)| Some((name, Edn::word(quantile(&latencies, p)?))));
    let pairs: Option<Vec<_>> = pairs.into_iter().collect();
    pairs.map(Edn::map)
}

#[cfg(test)]
mod tests {
    use crate::show::maelstrom::statistics::tests::results;
    use hubcast::workload::Name;

    #[test]
    fn the_values_have_the_outcomes_that_jepsen_gives_them() {
        // Value 0 is stale for 20 ms, 1 is lost after 10 ms, 2 is stable at once, and 3 never read.
        let history = r#"{"t":1000,"client":"c0","event":"invoke","op":"broadcast","value":0}
{"t":2000,"client":"c0","event":"ok","op":"broadcast","value":0}
{"t":2000,"client":"c0","event":"invoke","op":"broadcast","value":1}
{"t":3000,"client":"c1","event":"invoke","op":"read"}
{"t":4000,"client":"c1","event":"ok","op":"read","ranges":[[1,1]]}
{"t":9000,"client":"c0","event":"ok","op":"broadcast","value":1}
{"t":14000,"client":"c1","event":"invoke","op":"read"}
{"t":14000,"client":"c1","event":"ok","op":"read","ranges":[[1,1]]}
{"t":22000,"client":"c1","event":"invoke","op":"read"}
{"t":22000,"client":"c1","event":"ok","op":"read","ranges":[]}
{"t":30000,"client":"c0","event":"invoke","op":"broadcast","value":2}
{"t":31000,"client":"c0","event":"ok","op":"broadcast","value":2}
{"t":40000,"client":"c1","event":"invoke","op":"read"}
{"t":40000,"client":"c1","event":"ok","op":"read","ranges":[[2,2],[0,0]]}
{"t":41000,"client":"c0","event":"invoke","op":"broadcast","value":3}"#;
        let expected = "{:worst-stale ({:element 0, :outcome :stable, :stable-latency 20, \
            :lost-latency nil, :known #jepsen.history.Op{:index 1, :time 2000000, :type :ok, \
            :process 0, :f :add, :value 0}, :last-absent #jepsen.history.Op{:index 8, \
            :time 22000000, :type :invoke, :process 1, :f :read, :value nil}}), \
            :duplicated-count 0, :lost-count 1, :lost (1), :stable-count 2, :stale-count 1, \
            :stale (0), :never-read-count 1, \
            :stable-latencies {0 0, 0.5 20, 0.95 20, 0.99 20, 1 20}, :attempt-count 4, \
            :lost-latencies {0 10, 0.5 10, 0.95 10, 0.99 10, 1 10}, :never-read (3), \
            :duplicated {}}";
        assert_eq!(results(Name::Broadcast, history), expected);
    }
}
