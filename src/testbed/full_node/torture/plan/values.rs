//! JSON values that take the place of some of a workload's integers.
//!
//! The plan and the checkers know each value by its integer. The clients send its substitute, and
//! translate what they read back, so a value that a node has changed in any way counts as lost.
//! In the workloads with keys, a substitute is spelled differently from one request to the next.

use std::collections::BTreeMap;

use hubcast::json::Json;

use super::Plan;
use super::draw::pick;
use crate::support::rng::Rng;

/// Values that are easy to confuse, or to take for no value. Each is used once in a plan.
const ODD_VALUES: [&str; 8] = [
    "null", "true", "false", "[]", "{}", r#""""#, "-0.0", "1e400",
];

/// The most substitutes in a plan: more than fit in one segment.
const MAX_SUBSTITUTES: u64 = 1500;

/// The most bytes of large values in all the nodes together, which keeps a run quick.
const MAX_LARGE_BYTES: usize = 6 << 20;

/// The length of the longest string. With its prefix, it is just within the node's limit.
const MAX_STRING: usize = (1 << 20) - 32;

/// The substitutes, as canonical JSON.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Substitutes {
    texts: BTreeMap<i64, String>,
    integers: BTreeMap<String, i64>,
    /// Whether odd keys and values become objects with several spellings.
    has_spellings: bool,
}

/// The member of such an object that holds its integer.
const INTEGER: &str = "integer";

/// Replaces each odd integer in `json` with an object. The `request`'s number picks its spelling.
fn spell<'a>(json: &Json<'a>, request: i64) -> Json<'a> {
    match json {
        Json::Int(integer) if integer % 2 == 1 => {
            let float = ["1000.0", "1e3", "10.00E2"][request as usize % 3];
            let mut members = vec![
                ("float".into(), Json::Number(float.into())),
                (INTEGER.into(), json.clone()),
            ];
            members.rotate_left(request as usize % 2);
            Json::Object(members)
        }
        Json::Array(elements) => {
            Json::Array(elements.iter().map(|it| spell(it, request)).collect())
        }
        _ => json.clone(),
    }
}

/// The inverse of [`spell`].
fn unspell(json: &mut Json<'_>) {
    if let Some(integer) = json.get(INTEGER) {
        *json = integer.clone();
    } else if let Json::Array(elements) = json {
        elements.iter_mut().for_each(unspell);
    }
}

impl Substitutes {
    /// How many integers have a substitute.
    pub fn count(&self) -> usize {
        self.texts.len()
    }

    /// The substitute for an integer, if it has one.
    pub fn text(&self, integer: i64) -> Option<&str> {
        self.texts.get(&integer).map(String::as_str)
    }

    /// The integer that this JSON stands for, if any.
    pub fn integer(&self, text: &str) -> Option<i64> {
        self.integers.get(text).copied()
    }

    /// Appends the `value` of the field `name` in the request with this number, or its substitute.
    pub fn write_field(&self, request: i64, name: &str, value: &Json<'_>, out: &mut Vec<u8>) {
        if self.has_spellings && ["key", "value", "from", "to", "txn"].contains(&name) {
            return spell(value, request).encode(out);
        }
        match value.as_int().and_then(|integer| self.text(integer)) {
            Some(text) => out.extend_from_slice(text.as_bytes()),
            None => value.encode(out),
        }
    }

    /// Returns a reply's body with the integers back in place of their substitutes.
    pub fn translate<'a>(&self, body: &Json<'a>) -> Json<'a> {
        let mut members = body.as_object().unwrap_or_default().to_vec();
        for (_, member) in &mut members {
            if self.has_spellings {
                unspell(member);
            }
            let Json::Array(values) = member else {
                continue;
            };
            for value in values.iter_mut().filter(|it| it.as_int().is_none()) {
                if let Some(integer) = self.integer(&value.to_string()) {
                    *value = Json::Int(integer);
                }
            }
        }
        Json::Object(members)
    }

    /// Gives an integer a substitute, unless it has one.
    pub(super) fn insert(&mut self, integer: i64, text: String) {
        if self.text(integer).is_none() {
            self.integers.insert(text.clone(), integer);
            self.texts.insert(integer, text);
        }
    }
}

impl Plan {
    /// Whether the wall clock decides between two values of a key, and all clocks are right.
    pub fn is_later_write_sure_to_win(&self) -> bool {
        self.config.workload.reads_wall_clock() && !self.has_clocks_set_back()
    }

    /// Mixes other JSON values into most plans for a set, and a few large ones into some of those.
    /// Varies the spellings in a third of the plans that compare keys.
    pub(super) fn draw_substitutes(&mut self, rng: &mut Rng) {
        if self.traits().has_registers || self.traits().is_service {
            self.substitutes.has_spellings = rng.below(3) == 0;
        }
        if !self.entry().is_set || self.requests.is_empty() || !rng.chance(0.8) {
            return;
        }

        if rng.chance(0.25) {
            self.draw_large_substitutes(rng);
        }
        self.draw_small_substitutes(rng);
    }

    /// Replaces up to six of the requests' integers with long strings.
    fn draw_large_substitutes(&mut self, rng: &mut Rng) {
        // Small limits are reached without megabytes, which would take long to get through.
        let total_bytes = if self.small_limits.is_empty() && self.bandwidth.is_none() {
            MAX_LARGE_BYTES / self.nodes
        } else {
            8 << 10
        };
        let count = 1 + rng.below(6) as usize;
        let filler = "x".repeat((total_bytes / count).min(MAX_STRING));

        for _ in 0..count {
            let integer = pick(rng, &self.requests).value;
            self.substitutes
                .insert(integer, format!(r#""{integer} {filler}""#));
        }
    }

    /// Replaces some of the requests' integers with short values that a node could mishandle. Each
    /// is unique, because it contains its integer or its index, or is used only once.
    fn draw_small_substitutes(&mut self, rng: &mut Rng) {
        let count = 1 + rng.below(MAX_SUBSTITUTES.min(2 * self.requests.len() as u64));
        let mut odd_values = ODD_VALUES.to_vec();

        for index in 0..count {
            let integer = pick(rng, &self.requests).value;
            let text = match rng.below(6) {
                // These look like an integer, and like a range of integers.
                0 => format!(r#""{integer}""#),
                1 => format!("[{integer},{}]", integer.saturating_add(3)),
                // An object with escapes and non-ASCII text.
                2 => format!(r#"{{"id":{integer},"tags":["é \"\\\n",null]}}"#),
                // Whole numbers that are too large for an `i64`, or are written as floats.
                3 => (u64::MAX - index).to_string(),
                4 => format!("{index}.0"),
                _ => odd_values.pop().map_or(format!("{index}.5"), String::from),
            };
            self.substitutes.insert(integer, text);
        }
    }
}
