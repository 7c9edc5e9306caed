//! The `unique-ids` checker: ids must be unique across all nodes and restarts.
//!
//! An id may be any JSON value, with one catch: Maelstrom's checker also computes the lowest and
//! highest id, and fails if two are not comparable. Numbers, strings, booleans and arrays are only
//! comparable within their own type. Null is comparable with all of them, and objects with nothing.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use hubcast::json::Json;

use crate::support::words::abridge;
use crate::workloads::{AnomalyKind, Contradiction, OperationId, Problems, Verdict};

/// Every id returned so far.
#[derive(Debug, Default)]
pub struct Ids {
    /// The last operation and node to return each id, keyed by its [canonical] form.
    issuers: BTreeMap<String, (OperationId, String)>,
    range: Option<[Json<'static>; 2]>,
    /// How many times each duplicate id was returned.
    duplicated: BTreeMap<String, u64>,
    problems: Problems,
}

impl Ids {
    /// Records an id. Reports it if it is a duplicate, or would crash Maelstrom's checker.
    pub fn handle_id(&mut self, operation: OperationId, node: &str, id: &Json<'_>) {
        // Like Maelstrom, track the lowest and the highest id, which fails if ids are incomparable.
        let incomparable_id = self.extend_range(id);
        if let Some(other) = incomparable_id {
            self.problems.add(format!(
                "{node} returned the id {}, which Maelstrom cannot compare with {}",
                abridge(id),
                abridge(other)
            ));
        }

        if let Some((earlier, earlier_node)) = self.issuers.get(&canonical(id)) {
            // The count includes the first time that the id was returned.
            *self.duplicated.entry(canonical(id)).or_insert(1) += 1;
            // Users pass this name to the `trace` command, so a string id has no quotes in it.
            let name = id.as_str().map_or_else(|| id.to_string(), String::from);
            let found = |text| {
                Contradiction::new(name, AnomalyKind::DuplicateId, [*earlier], operation, text)
            };
            if earlier_node == node {
                let text = format!("{node} returned the id {} twice", abridge(id));
                self.problems.add_contradiction(found(text));
            } else {
                let text = format!(
                    "{node} returned the id {}, which {earlier_node} had already returned",
                    abridge(id)
                );
                self.problems.add_contradiction(found(text));
            }
        }
        self.issuers
            .insert(canonical(id), (operation, node.to_owned()));
    }

    pub fn verdict(&self) -> Verdict {
        Verdict {
            duplicated: self.duplicated.clone(),
            ..self.problems.verdict()
        }
    }

    /// Widens the range to include `id`, or returns a bound that is not comparable with it.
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

/// Whether a JSON number is a float. As in Maelstrom, 1.0 is a float and is distinct from 1.
fn is_float(number: &str) -> bool {
    number.contains(['.', 'e', 'E'])
}

/// Returns a canonical string, so that equal ids map to the same one. Floats are compared by value.
fn canonical(id: &Json<'_>) -> String {
    match id {
        Json::Number(number) if is_float(number) => {
            // Adding 0.0 turns -0.0 into 0.0.
            number
                .parse::<f64>()
                .map_or(number.to_string(), |value| format!("{:?}", value + 0.0))
        }
        Json::Array(elements) => {
            let elements: Vec<String> = elements.iter().map(canonical).collect();
            format!("[{}]", elements.join(","))
        }
        other => other.to_string(),
    }
}

/// Compares two ids as Maelstrom does.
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
    use crate::workloads::tests::json;

    fn problems(replies: &[(&str, &str)]) -> Vec<String> {
        let mut ids = Ids::default();
        for (node, id) in replies {
            ids.handle_id(OperationId::default(), node, &json(id));
        }
        ids.verdict().problems.select(&[Rule::Maelstrom])
    }

    fn is_valid(list: &str) -> bool {
        let mut ids = Ids::default();
        for id in json(list).as_array().unwrap() {
            ids.handle_id(OperationId::default(), "n0", id);
        }
        ids.verdict().problems.select(&[Rule::Maelstrom]).is_empty()
    }

    #[test]
    fn distinct_comparable_ids_are_valid() {
        // Maelstrom's own checker gave the same verdict for every list in these tests.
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
            assert!(is_valid(ids), "the ids {ids} should be valid");
        }
    }

    #[test]
    fn equal_ids_are_duplicates_regardless_of_formatting() {
        for ids in [
            "[1,1]",
            "[1.0,1.00]",
            "[100.0,1e2]",
            "[0.0,-0.0]",
            r#"["a","b","\u0061"]"#,
            "[[1,2],[1,2]]",
        ] {
            assert!(!is_valid(ids), "the ids {ids} should count as duplicates");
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
            assert!(!is_valid(ids), "the ids {ids} should be invalid");
        }
        assert_eq!(
            problems(&[("n0", "1"), ("n1", r#""1""#)]),
            [r#"n1 returned the id "1", which Maelstrom cannot compare with 1"#]
        );
    }

    #[test]
    fn duplicates_are_caught_within_and_across_nodes() {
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
