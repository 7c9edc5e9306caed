//! The explanations of `lin-kv`: why the operations on a key have no order.
//!
//! The checker finds the operation that fits in no order, and the values that the key can have had then.
//! The explanation tells from where the node had its old value.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use hubcast::json::Json;

use super::diagram::Sentence;
use super::evidence::{self, add_reason};
use super::replay::{find_operation, replay};
use super::services::Calls;
use super::{Explainer, Explanation};
use crate::recording::reader::{Operation, Outcome, Recorded};
use crate::workloads::linearizable::Disorder;
use crate::workloads::transactions::Consistency;
use crate::workloads::words::duration;
use crate::workloads::{Verdict, plural};

/// All keys of a run.
pub struct Keys<'a> {
    run: &'a Recorded<'a>,
    /// The number of operations on each key.
    counts: BTreeMap<i64, usize>,
    calls: Calls<'a>,
    /// The checker's verdict on the recording.
    verdict: OnceCell<Verdict>,
}

/// The key of an operation.
fn key_of(operation: &Operation<'_>) -> Option<i64> {
    operation.request.get("key")?.as_int()
}

impl<'a> Keys<'a> {
    pub fn new(run: &'a Recorded<'a>) -> Keys<'a> {
        let mut counts = BTreeMap::new();
        for key in run.operations.iter().filter_map(key_of) {
            *counts.entry(key).or_default() += 1;
        }
        Keys {
            run,
            counts,
            calls: Calls::new(run),
            verdict: OnceCell::new(),
        }
    }

    fn verdict(&self) -> &Verdict {
        let check = || replay(self.run, Consistency::default());
        self.verdict.get_or_init(check)
    }

    /// The operations of a disorder that its last one had to take into account, and the last one itself:
    /// the changes, or at least the newest one that led to a possible value.
    fn find_changes(
        &self,
        disorder: &Disorder,
        operations: &[&'a Operation<'a>],
    ) -> Vec<&'a Operation<'a>> {
        let Some((last, earlier)) = operations.split_last() else {
            return Vec::new();
        };
        let mut changes = earlier.to_vec();
        changes.retain(|each| each.kind != "read");
        if changes.is_empty() {
            let possible = disorder.possible.as_deref().unwrap_or_default();
            let before = self.run.operations.iter().rev();
            let mut before = before.filter(|each| each.begun < last.begun);
            changes.extend(before.find(|change| {
                let [value, to] = ["value", "to"].map(|name| change.request.get(name));
                let value = value.or(to).and_then(Json::as_int);
                key_of(change) == Some(disorder.key)
                    && change.outcome == Outcome::Ok
                    && value.is_some_and(|value| possible.contains(&value))
            }));
        }
        changes.push(last);
        changes
    }
}

impl Explainer for Keys<'_> {
    fn find_wrong_items(&self) -> Vec<String> {
        self.verdict().problems.items()
    }

    /// The key with the most operations.
    fn find_example(&self) -> Option<String> {
        let longest = self.counts.iter().max_by_key(|(_, count)| **count);
        longest.map(|(key, _)| key.to_string())
    }

    fn tell(&self, item: &str) -> Result<Explanation, String> {
        let key = item.parse::<i64>().ok();
        let Some((key, count)) = key.and_then(|key| self.counts.get_key_value(&key)) else {
            return Err(format!("no client used the key {item}"));
        };
        let title = format!("key {key}");
        let mut explanation = Explanation::new(
            [item, &title],
            Vec::new(),
            Vec::new(),
            (None, String::new()),
        );
        let verdict = self.verdict();
        let Some(disorder) = verdict.disorders.iter().find(|each| each.key == *key) else {
            let mut found = verdict.problems.contradictions().iter();
            let wrong = found.find(|found| found.item.as_deref() == Some(item));
            explanation.mistake = wrong.map(|wrong| wrong.kind);
            explanation.conclusion = match wrong {
                Some(wrong) => format!("{}.", wrong.text),
                None => {
                    let count = plural(*count, "operation");
                    format!("its {count} have an order, as far as the search went.")
                }
            };
            return Ok(explanation);
        };
        let mut operations = Vec::new();
        for shown in &disorder.operations {
            let Some(operation) = find_operation(self.run, shown.id) else {
                continue;
            };
            let (begun, node) = (operation.begun, operation.node.unwrap_or_default());
            let time = match shown.ended {
                Some(ended) => format!(", in {}", duration(ended - begun.time)),
                None => String::new(),
            };
            let client = operation.client;
            let words = format!("c{client} at {} {}{time}", shown.node, shown.text());
            let sentence = Sentence::at_node(begun.time, (node, '@'), words);
            explanation.sentences.push(sentence);
            let calls = self.calls.describe(operation);
            explanation.sentences.extend(calls);
            operations.push(operation);
        }
        let nodes: BTreeSet<usize> = operations.iter().filter_map(|each| each.node).collect();
        explanation.nodes = nodes.into_iter().collect();
        let last = disorder.operations.last();
        let last = last.expect("the operation that fits in no order");
        let (client, did, node) = (last.id.client, last.text(), last.node.as_str());
        let summary = format!("c{client} {did} at {node}, when {}", disorder.why());
        let changes = self.find_changes(disorder, &operations);
        let reason = evidence::explain(&self.calls, &changes);
        explanation.mistake = reason.as_ref().map(|reason| reason.mistake);
        explanation.conclusion = add_reason(&summary, reason, &mut explanation.sentences);
        Ok(explanation)
    }
}

#[cfg(test)]
mod tests {
    use crate::causes::tests::sample::Sample;

    /// n1 reads the old value 1 although n0 has confirmed 2.
    fn old_read() -> Sample {
        let mut sample = Sample::new(&["n0", "n1"]);
        let write = |value| format!(r#""op":"write","key":7,"value":{value}"#);
        sample.operate([10, 11], (0, "n0"), &write(1), "");
        sample.operate([30, 31], (0, "n0"), &write(2), "");
        sample.operate(
            [50, 60],
            (1, "n1"),
            r#""op":"read","key":7"#,
            r#""shown":1"#,
        );
        sample.send([20, 25], "n1", "n0", r#""type":"gossip""#);
        sample
    }

    #[test]
    fn an_old_value_from_a_nodes_own_memory_is_told_with_the_messages_that_could_reach_it() {
        let explanation = old_read().tell(None);
        assert_eq!(
            explanation.conclusion,
            "c1 read 1 at n1, when its value can only have been 2: no message could have told \
             n1 of c0's write at n0 (0.030 s)."
        );
    }

    #[test]
    fn an_old_value_from_a_service_is_told_with_the_change_that_it_missed() {
        let mut sample = old_read();
        for (at, value) in [(10, 1), (30, 2)] {
            let write = format!(r#""type":"write","key":7,"value":{value}"#);
            sample.ask(at, "n0", "seq-kv", &write, r#""type":"write_ok""#);
        }
        let read = r#""type":"read","key":7"#;
        sample.ask(55, "n1", "seq-kv", read, r#""type":"read_ok","value":1"#);
        let explanation = sample.tell(Some("7"));
        let why = "seq-kv showed n1 the old value 1 of key 7, 25 ms after n0 had set it to 2.";
        assert!(
            explanation.conclusion.contains(why),
            "{}",
            explanation.conclusion
        );
    }

    #[test]
    fn a_message_that_a_partition_has_dropped_is_named() {
        let mut sample = old_read();
        sample.drop(31, "n0", "n1", r#""type":"copy""#);
        let why =
            "the network dropped n0's message to n1 of 0.031 s, after c0's write at n0 (0.030 s).";
        let explanation = sample.tell(None);
        assert!(
            explanation.conclusion.ends_with(why),
            "{}",
            explanation.conclusion
        );
    }

    fn cas(from: i64, to: i64) -> String {
        format!(r#""op":"cas","key":7,"from":{from},"to":{to}"#)
    }

    const WRITE_2: &str = r#""op":"write","key":7,"value":2"#;

    #[test]
    fn a_cas_that_is_a_read_and_a_write_to_a_service_has_written_over_another_change() {
        let mut sample = Sample::new(&["n0", "n1"]);
        sample.operate([10, 11], (0, "n0"), WRITE_2, "");
        sample.operate([30, 50], (1, "n1"), &cas(2, 4), "");
        sample.operate([31, 51], (0, "n0"), &cas(2, 0), "");
        let read = r#""type":"read","key":7"#;
        let write = |value| format!(r#""type":"write","key":7,"value":{value}"#);
        sample.ask(10, "n0", "lin-kv", &write(2), r#""type":"write_ok""#);
        sample.ask(33, "n0", "lin-kv", read, r#""type":"read_ok","value":2"#);
        sample.ask(34, "n1", "lin-kv", read, r#""type":"read_ok","value":2"#);
        sample.ask(40, "n1", "lin-kv", &write(4), r#""type":"write_ok""#);
        sample.ask(41, "n0", "lin-kv", &write(0), r#""type":"write_ok""#);
        let why = ": n0, whose last known value was 2, wrote 0 over n1's 4 at 0.041 s. A cas instead of \
                   the write prevents it.";
        let explanation = sample.tell(None);
        assert!(
            explanation.conclusion.ends_with(why),
            "{}",
            explanation.conclusion
        );
    }

    #[test]
    fn a_write_of_a_client_that_replaces_another_one_is_not_the_cause_of_an_old_value() {
        let mut sample = Sample::new(&["n0", "n1"]);
        let read = r#""type":"read","key":7"#;
        for (at, node, value) in [(10, "n0", 1), (30, "n1", 2)] {
            let client = usize::from(node == "n1");
            let request = format!(r#""op":"write","key":7,"value":{value}"#);
            let write = format!(r#""type":"write","key":7,"value":{value}"#);
            sample.operate([at, at + 5], (client, node), &request, "");
            sample.ask(at + 2, node, "seq-kv", &write, r#""type":"write_ok""#);
        }
        sample.operate(
            [50, 55],
            (0, "n0"),
            r#""op":"read","key":7"#,
            r#""shown":1"#,
        );
        sample.ask(52, "n0", "seq-kv", read, r#""type":"read_ok","value":1"#);
        assert_eq!(
            sample.tell(None).mistake,
            Some("got an old value from a service")
        );
    }
}
