//! The explanations of `unique-ids`: which nodes gave an id, and why it was not unique.

use std::collections::{BTreeMap, BTreeSet};

use super::diagram::Sentence;
use super::evidence::{add_reason, explain};
use super::replay::replay;
use super::services::Calls;
use super::{Explainer, Explanation};
use crate::recording::reader::{Operation, Outcome, Recorded};
use crate::workloads::transactions::Consistency;
use crate::workloads::words::{list, times};

/// All ids of a run.
pub struct Ids<'a> {
    run: &'a Recorded<'a>,
    /// The ids that were given more than once, in the order in which that happened.
    repeated: Vec<String>,
    /// For each id the operations that returned it, the earliest first.
    given: BTreeMap<String, Vec<&'a Operation<'a>>>,
    calls: Calls<'a>,
}

/// The id that an operation returned, as the user types it: a text without quotation marks.
fn id_of(operation: &Operation<'_>) -> Option<String> {
    let id = operation.answer.get("id")?;
    let id = id.as_str().map_or_else(|| id.to_string(), String::from);
    (operation.outcome == Outcome::Ok && operation.node.is_some()).then_some(id)
}

impl<'a> Ids<'a> {
    pub fn new(run: &'a Recorded<'a>) -> Ids<'a> {
        let mut given: BTreeMap<String, Vec<&Operation<'_>>> = BTreeMap::new();
        for operation in &run.operations {
            if let Some(id) = id_of(operation) {
                given.entry(id).or_default().push(operation);
            }
        }
        for operations in given.values_mut() {
            operations.sort_by_key(|each| (each.ended, each.client));
        }
        Ids {
            run,
            repeated: replay(run, Consistency::READ_COMMITTED).problems.items(),
            given,
            calls: Calls::new(run),
        }
    }
}

impl Explainer for Ids<'_> {
    fn find_wrong_items(&self) -> Vec<String> {
        self.repeated.clone()
    }

    fn find_example(&self) -> Option<String> {
        self.run.operations.iter().find_map(id_of)
    }

    fn tell(&self, item: &str) -> Result<Explanation, String> {
        let id = item.trim_matches('"');
        let Some(operations) = self.given.get(id) else {
            return Err(format!("no node gave the id {item}"));
        };
        let nodes: Vec<usize> = operations.iter().filter_map(|each| each.node).collect();
        let sentences = operations.iter().zip(&nodes).map(|(operation, node)| {
            let words = format!(
                "{} gives it to c{}",
                self.run.nodes[*node], operation.client
            );
            let at = operation.ended.unwrap_or(operation.begun);
            Sentence::at_node(at.time, (*node, '@'), words)
        });
        let mut sentences: Vec<Sentence> = sentences.collect();
        let conclusion = match operations[..] {
            [first, second, ..] => {
                let names: BTreeSet<usize> = nodes.iter().copied().collect();
                let names = list(names.into_iter().map(|node| &self.run.nodes[node]));
                let what = format!("{names} gave it {}", times(operations.len()));
                let reason = explain(&self.calls, &[first, second]);
                let mistake = reason.as_ref().map(|reason| reason.mistake);
                (
                    mistake.or(Some("was given twice by one node")),
                    add_reason(&what, reason, &mut sentences),
                )
            }
            _ => (None, "it was given once.".into()),
        };
        Ok(Explanation {
            word: Some(id.into()),
            ..Explanation::new([id, &format!("id {id}")], sentences, nodes, conclusion)
        })
    }
}

#[cfg(test)]
mod tests {
    use crate::causes::tests::sample::Sample;

    #[test]
    fn the_explanation_of_an_id_names_the_nodes_that_gave_it() {
        let mut sample = Sample::new(&["n0", "n1"]);
        for (at, client, node, id) in [(10, 0, "n0", 1), (20, 1, "n1", 1), (30, 1, "n1", 2)] {
            let id = format!(r#""id":{id}"#);
            sample.operate([at, at + 1], (client, node), r#""op":"generate""#, &id);
        }
        sample.send([5, 6], "n1", "n0", r#""type":"gossip""#);
        let explanation = sample.tell(None);
        assert_eq!(explanation.title, "id 1");
        let expected = "n0 and n1 gave it twice: no message could have told n1 of c0's generate at n0 (0.010 s).";
        assert_eq!(explanation.conclusion, expected);
    }

    #[test]
    fn an_id_that_two_nodes_have_computed_from_one_value_of_a_service_is_told_with_it() {
        let mut sample = Sample::new(&["n0", "n1"]);
        let read = r#""type":"read","key":"next""#;
        for (client, node) in [(0, "n0"), (1, "n1")] {
            let at = 20 + client as u64;
            sample.operate([10, 60], (client, node), r#""op":"generate""#, r#""id":5"#);
            sample.ask(at, node, "lin-kv", read, r#""type":"read_ok","value":4"#);
            let write = r#""type":"write","key":"next","value":5"#;
            sample.ask(at + 10, node, "lin-kv", write, r#""type":"write_ok""#);
        }
        assert_eq!(
            sample.tell(None).conclusion,
            "n0 and n1 gave it twice: n1, whose last known value was 4, wrote 5 over n0's 5 at 0.031 s. A cas \
             instead of the write prevents it."
        );
    }
}
