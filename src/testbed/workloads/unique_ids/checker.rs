//! The checker of `unique-ids`: each id must differ from all others, across all nodes and all
//! restarts of a node. So it stores all ids of the run.
//!
//! An id may be any JSON, with one limit: Maelstrom's checker also looks for the lowest and the
//! highest id, and fails if it cannot compare two of them. Numbers are comparable with numbers,
//! strings with strings, booleans with booleans, and arrays with arrays. Null is comparable with
//! all of them. An object is comparable with nothing.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use hubcast::json::Json;

use crate::workloads::{AnomalyKind, Contradiction, OperationId, Problems, Verdict};

/// The checker's state: all ids of a run.
#[derive(Debug, Default)]
pub struct Ids {
    /// All ids, as their [text], with the operation and the node that got each one last.
    senders: BTreeMap<String, (OperationId, String)>,
    /// The lowest and the highest id so far.
    range: Option<[Json<'static>; 2]>,
    /// How often each id was given that was given more than once.
    duplicated: BTreeMap<String, u64>,
    problems: Problems,
}

impl Ids {
    /// `node` has answered an operation with this id.
    pub fn handle_id(&mut self, operation: OperationId, node: &str, id: &Json<'_>) {
        if let Some(other) = self.extend_range(id) {
            self.problems.add(format!(
                "{node} returned the id {id}, which Maelstrom cannot compare with {other}"
            ));
        }
        if let Some((other, first)) = self.senders.get(&text(id)) {
            *self.duplicated.entry(text(id)).or_insert(1) += 1;
            // The user types a string without its quotes.
            let item = id.as_str().map_or_else(|| id.to_string(), String::from);
            let found = |text| {
                Contradiction::new(item, AnomalyKind::DuplicateId, [*other], operation, text)
            };
            if first == node {
                self.problems
                    .add_about(found(format!("{node} returned the id {id} twice")));
            } else {
                let text =
                    format!("{node} returned the id {id}, which {first} had already returned");
                self.problems.add_about(found(text));
            }
        }
        self.senders.insert(text(id), (operation, node.to_owned()));
    }

    /// The verdict on all ids so far.
    pub fn verdict(&self) -> Verdict {
        Verdict {
            duplicated: self.duplicated.clone(),
            ..self.problems.verdict()
        }
    }

    /// Widens the range to contain `id`. Returns an id that is not comparable with this one, if
    /// the range has one.
    fn extend_range(&mut self, id: &Json<'_>) -> Option<Json<'static>> {
        let Some([lowest, highest]) = &mut self.range else {
            self.range = Some([id.to_static(), id.to_static()]);
            return None;
        };
        let (Some(low), Some(high)) = (compare(id, lowest), compare(id, highest)) else {
            return Some(lowest.clone());
        };
        if low.is_lt() {
            *lowest = id.to_static();
        }
        if high.is_gt() {
            *highest = id.to_static();
        }
        None
    }
}

/// Whether this text of a number means a fraction, as in Maelstrom: 1.0 is one and differs from 1.
fn is_fraction(number: &str) -> bool {
    number.contains(['.', 'e', 'E'])
}

/// The id as text that is equal for equal ids. Fractions are equal if their values are.
fn text(id: &Json<'_>) -> String {
    match id {
        Json::Number(number) if is_fraction(number) => {
            // The sum turns -0.0 into 0.0.
            (number.parse::<f64>()).map_or(number.to_string(), |value| format!("{:?}", value + 0.0))
        }
        Json::Array(elements) => {
            let elements: Vec<String> = elements.iter().map(text).collect();
            format!("[{}]", elements.join(","))
        }
        other => other.to_string(),
    }
}

/// The order of two ids in Maelstrom; `None` if it cannot compare them.
fn compare(one: &Json<'_>, other: &Json<'_>) -> Option<Ordering> {
    match (one, other) {
        (Json::Null, Json::Null) => Some(Ordering::Equal),
        (Json::Null, _) => Some(Ordering::Less),
        (_, Json::Null) => Some(Ordering::Greater),
        (Json::Bool(one), Json::Bool(other)) => Some(one.cmp(other)),
        (Json::Int(one), Json::Int(other)) => Some(one.cmp(other)),
        (Json::String(one), Json::String(other)) => Some(one.cmp(other)),
        (Json::Array(one), Json::Array(other)) if one.len() != other.len() => {
            Some(one.len().cmp(&other.len()))
        }
        (Json::Array(one), Json::Array(other)) => std::iter::zip(one, other)
            .map(|(one, other)| compare(one, other))
            .find(|order| *order != Some(Ordering::Equal))
            .unwrap_or(Some(Ordering::Equal)),
        _ => value(one)?.partial_cmp(&value(other)?),
    }
}

/// The value of a number.
fn value(json: &Json<'_>) -> Option<f64> {
    match json {
        Json::Int(int) => Some(*int as f64),
        Json::Number(number) => number.parse().ok(),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::Rule;

    /// The problems of a run with these ids, each with the name of its node.
    fn problems(given: &[(&str, &str)]) -> Vec<String> {
        let mut ids = Ids::default();
        for (node, id) in given {
            let id = Json::parse(id.as_bytes()).expect("JSON");
            ids.handle_id(OperationId::default(), node, &id);
        }
        ids.verdict().problems.select(&[Rule::Maelstrom])
    }

    /// Whether a run is valid whose answers have these ids.
    fn is_valid(ids: &str) -> bool {
        let ids = Json::parse(ids.as_bytes()).expect("JSON");
        let ids = ids.as_array().expect("a list").iter();
        let ids: Vec<String> = ids.map(Json::to_string).collect();
        let given: Vec<_> = ids.iter().map(|id| ("n0", id.as_str())).collect();
        problems(&given).is_empty()
    }

    #[test]
    fn different_ids_that_are_comparable_are_valid() {
        // The real checker gave the same verdicts for all lists in these tests.
        for ids in [
            "[1,2,3]",
            "[1,null]",
            r#"[null,"a"]"#,
            "[1,1.5,100000000000000000000]",
            "[1,1.0]",
            r#"[{"a":1}]"#,
            r#"[[1,"a"],[1,"b"]]"#,
            r#"[[1],["a",2]]"#,
            "[true,false]",
            "[[],[1]]",
            "[[null],[1]]",
        ] {
            assert!(is_valid(ids), "{ids}");
        }
    }

    #[test]
    fn equal_ids_are_invalid_however_they_are_written() {
        for ids in [
            "[1,1]",
            "[1.0,1.00]",
            "[100.0,1e2]",
            "[0.0,-0.0]",
            r#"["a","b","\u0061"]"#,
            "[[1,2],[1,2]]",
        ] {
            assert!(!is_valid(ids), "{ids}");
        }
    }

    #[test]
    fn ids_that_maelstrom_cannot_compare_are_invalid() {
        for ids in [
            r#"[1,"1"]"#,
            r#"[{"a":1},{"a":2}]"#,
            r#"[[1,"a"],[1,2]]"#,
            "[[1],2]",
            "[true,1]",
            r#"[[{"a":1}],[{"a":2}]]"#,
        ] {
            assert!(!is_valid(ids), "{ids}");
        }
        assert_eq!(
            problems(&[("n0", "1"), ("n1", r#""1""#)]),
            [r#"n1 returned the id "1", which Maelstrom cannot compare with 1"#]
        );
    }

    #[test]
    fn an_id_that_was_sent_before_is_a_problem_at_every_node() {
        let problems = problems(&[
            ("n0", r#""\u0041""#),
            ("n0", r#""7""#),
            ("n0", r#""7""#),
            ("n1", r#""A""#),
        ]);
        let expected = [
            r#"n0 returned the id "7" twice"#,
            r#"n1 returned the id "A", which n0 had already returned"#,
        ];
        assert_eq!(problems, expected);
    }
}
