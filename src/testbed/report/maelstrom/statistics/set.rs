//! The results that Jepsen's `set-full` checker would report.
//!
//! They come from the [checker's](crate::workloads::broadcast::checker) record of each value.
//! Unlike the testbed's verdict, they depend on the very last read, whichever node served it.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::Pairs;
use crate::report::maelstrom::Edn;
use crate::report::maelstrom::history::{Op, OpKind, Operation};
use crate::run::result::QUANTILES;
use crate::workloads::broadcast::element::{Element, Fate};
use crate::workloads::{OperationId, Verdict, quantile};

/// How many of the stalest values are described.
const MAX_WORST: usize = 8;

/// The stalest values, whose descriptions quote the history.
#[derive(Debug)]
pub struct Stalest {
    values: Vec<(i64, Element)>,
    /// The quoted ops, indexed by value and EDN key.
    ops: BTreeMap<(i64, &'static str), Edn>,
}

/// A value's latency in whole milliseconds, as in Maelstrom.
fn millis(element: &Element) -> u128 {
    element.latency().as_millis()
}

/// The values with this outcome, in ascending order.
fn select(verdict: &Verdict, fate: Fate) -> Vec<(i64, Element)> {
    verdict
        .elements
        .iter()
        .filter(|(_, element)| element.fate() == fate)
        .map(|(value, element)| (*value, *element))
        .collect()
}

/// The stable values that some read missed, in ascending order.
fn stale(verdict: &Verdict) -> Vec<(i64, Element)> {
    let mut stable = select(verdict, Fate::Stable);
    stable.retain(|(_, element)| millis(element) > 0);
    stable
}

impl Stalest {
    /// Picks the values to describe. Ties go to the higher value.
    pub fn new(verdict: &Verdict) -> Stalest {
        let mut values = stale(verdict);
        values.sort_by_key(|(value, element)| Reverse((millis(element), *value)));
        values.truncate(MAX_WORST);
        let ops = BTreeMap::new();
        Stalest { values, ops }
    }

    /// Saves this op if one of the descriptions quotes it.
    pub fn handle_event(&mut self, index: usize, op: &Op) {
        let is_same_op = |id: OperationId| (id.client, id.begun.time) == (op.client, op.begun);
        for (value, element) in &self.values {
            let key = match op.kind {
                OpKind::Ok if element.known.is_some_and(|(_, id)| is_same_op(id)) => ":known",
                OpKind::Invoke if element.last_absent.is_some_and(is_same_op) => ":last-absent",
                _ => continue,
            };
            // To Jepsen's set checker, a broadcast is an add.
            let operation = match op.operation {
                Operation::Read => Operation::Read,
                _ => Operation::Add,
            };
            self.ops.insert((*value, key), op.quote(index, &operation));
        }
    }

    /// The results, in Maelstrom's order. They count and list the values by their [`Fate`].
    /// `:worst-stale` describes the values in `self`, which were stale for longest.
    pub fn results(&self, verdict: &Verdict) -> Pairs {
        let stable = select(verdict, Fate::Stable);
        let lost = select(verdict, Fate::Lost);
        let never_read = select(verdict, Fate::NeverRead);
        let stale = stale(verdict);

        let list =
            |values: &[(i64, Element)]| Edn::list(values.iter().map(|(value, _)| Edn::word(value)));
        let worst = self
            .values
            .iter()
            .map(|(value, element)| self.describe(*value, element));

        let mut pairs = vec![
            (":worst-stale", Edn::list(worst)),
            // Jepsen's test for duplicates looks for values that occur less than once in a read. It
            // can never find one, so Maelstrom always reports 0.
            (":duplicated-count", Edn::word(0)),
            (":lost-count", Edn::word(lost.len())),
            (":lost", list(&lost)),
            (":stable-count", Edn::word(stable.len())),
            (":stale-count", Edn::word(stale.len())),
            (":stale", list(&stale)),
            (":never-read-count", Edn::word(never_read.len())),
        ];
        pairs.extend(quantiles(&stable).map(|latencies| (":stable-latencies", latencies)));
        pairs.push((":attempt-count", Edn::word(verdict.elements.len())));
        pairs.extend(quantiles(&lost).map(|latencies| (":lost-latencies", latencies)));
        pairs.push((":never-read", list(&never_read)));
        pairs.push((":duplicated", Edn::map([])));
        pairs
    }

    /// Describes a stale value. An op is `nil` if the history was truncated before it.
    fn describe(&self, value: i64, element: &Element) -> Edn {
        let op = |key| {
            let quoted = self.ops.get(&(value, key)).cloned();
            (key, quoted.unwrap_or(Edn::word("nil")))
        };
        Edn::map([
            (":element", Edn::word(value)),
            (":outcome", Edn::word(":stable")),
            (":stable-latency", Edn::word(millis(element))),
            (":lost-latency", Edn::word("nil")),
            op(":known"),
            op(":last-absent"),
        ])
    }
}

/// The quantiles of these values' latencies; `None` if there are no values.
fn quantiles(values: &[(i64, Element)]) -> Option<Edn> {
    let mut latencies: Vec<u128> = values.iter().map(|(_, element)| millis(element)).collect();
    latencies.sort_unstable();

    let mut pairs = Vec::new();
    for (_, fraction) in QUANTILES {
        let latency = quantile(&latencies, fraction)?;
        pairs.push((Edn::word(fraction), Edn::word(latency)));
    }
    Some(Edn::Map(pairs))
}

#[cfg(test)]
mod tests {
    use crate::report::maelstrom::statistics::tests::results_with;
    use crate::test_text::Text;
    use crate::workloads::broadcast::checker::Set;
    use crate::workloads::{Mark, OperationId};
    use hubcast::workload_name::Name;

    #[test]
    fn outcomes_match_jepsen() {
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
        let mut checker = Set::default();
        let add = |checker: &mut Set, at, value| {
            let (begun, client) = (Mark::at(at), 0);
            checker.begin_broadcast(OperationId { begun, client }, value);
        };
        add(&mut checker, 1, 0);
        checker.handle_broadcast_ok(Mark::at(2), 0);
        add(&mut checker, 2, 1);
        checker.handle_read([3, 4].map(Mark::at), (1, "n1"), vec![1]);
        checker.handle_broadcast_ok(Mark::at(9), 1);
        checker.handle_read([14, 14].map(Mark::at), (1, "n1"), vec![1]);
        checker.handle_read([22, 22].map(Mark::at), (1, "n1"), vec![]);
        add(&mut checker, 30, 2);
        checker.handle_broadcast_ok(Mark::at(31), 2);
        checker.handle_read([40, 40].map(Mark::at), (1, "n1"), vec![2, 0]);
        add(&mut checker, 41, 3);
        let expected = "{:worst-stale ({:element 0, :outcome :stable, :stable-latency 20, \
            :lost-latency nil, :known #jepsen.history.Op{:index 1, :time 2000000, :type :ok, \
            :process 0, :f :add, :value 0}, :last-absent #jepsen.history.Op{:index 8, \
            :time 22000000, :type :invoke, :process 1, :f :read, :value nil}}), \
            :duplicated-count 0, :lost-count 1, :lost (1), :stable-count 2, :stale-count 1, \
            :stale (0), :never-read-count 1, \
            :stable-latencies {0 0, 0.5 20, 0.95 20, 0.99 20, 1 20}, :attempt-count 4, \
            :lost-latencies {0 10, 0.5 10, 0.95 10, 0.99 10, 1 10}, :never-read (3), \
            :duplicated {}}";
        let results = |history| results_with(Name::Broadcast, &checker.verdict(), history);
        assert_eq!(results(history), expected);

        // Only the quoted ops need the history, so truncating it leaves the figures unchanged.
        let figures = &expected[expected.find(":duplicated-count").unwrap()..];
        results("").assert_ends_with(&format!(":known nil, :last-absent nil}}), {figures}"));
    }
}
