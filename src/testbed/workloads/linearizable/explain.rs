//! The explanation for a key that is not linearizable: a short part of its history that has no
//! order by itself.
//!
//! Three steps make the part short:
//!
//! 1. The history ends with the first operation that fits in no order.
//! 2. It begins as late as possible. The register may have any value then.
//! 3. Operations in between are left out as long as the rest still has no order. If such an
//!    operation could have changed the value, it is not just left out: there must be no order
//!    whether it happened or not, at any time.
//!
//! Each step is a series of [searches](search), which share a limit.

use std::collections::BTreeSet;
use std::fmt::Write;

use hubcast::time::Instant;

use super::Record;
use super::search::{Action, SearchResult, Span, Value, search};
use crate::workloads::{OperationId, join_with_or};

/// The maximum number of operations that an explanation shows. If there are more, it shows the
/// newest.
const MAX_SHOWN: usize = 20;

/// The explanation: operations on one key that have no order.
#[derive(Clone, Debug, PartialEq)]
pub struct Disorder {
    /// The key.
    pub key: i64,
    /// The operations in the order in which they began, and at the end the one that fits in no
    /// order.
    pub operations: Vec<Shown>,
    /// The values that the key can have had during the last operation, ascending. If the list is
    /// empty, the key had no value. `None` if the search for these values took too long.
    pub possible: Option<Vec<i64>>,
    /// Further such values, which are possible only because of operations that are not shown.
    pub others: Vec<i64>,
}

/// An operation of an explanation.
#[derive(Clone, Debug, PartialEq)]
pub struct Shown {
    /// The operation in the run.
    pub id: OperationId,
    /// The node that got the request.
    pub node: String,
    /// The time of the answer. `None` if there was none.
    pub ended: Option<Instant>,
    /// The effect that the operation had, or may have had.
    pub action: Action,
}

/// Finds a short part of a key's history that has no order. `last` is the first operation that fits
/// in no order. The searches take their steps from `steps`. If there are none left, the part stays
/// long.
pub fn explain(
    key: i64,
    records: &[&Record],
    spans: &[Span],
    last: usize,
    steps: &mut u64,
) -> Disorder {
    let part = shorten(spans, last, steps);
    let needed = part.clone().without_unneeded(last, steps);
    let possible = needed.possible_values(last, steps);
    let mut others = part.possible_values(last, steps);
    others.retain(|value| !possible.contains(value));
    let mut shown: Vec<usize> = needed.spans.iter().map(|(index, _)| *index).collect();
    shown.sort_unstable_by_key(|&index| (index == last, spans[index].begun));
    let newest = shown.len().saturating_sub(MAX_SHOWN);
    Disorder {
        key,
        operations: (shown[newest..].iter())
            .filter_map(|&index| Shown::new(records[index]))
            .collect(),
        possible: (*steps > 0).then_some(possible),
        others,
    }
}

/// A part of a history.
#[derive(Clone, Debug)]
struct Part {
    /// The operations, each with its index in the whole history.
    spans: Vec<(usize, Span)>,
    /// Whether this is the beginning of the history, when the key has no value. Otherwise the key
    /// may have any value at first.
    is_from_start: bool,
}

impl Part {
    fn search(&self, steps: &mut u64) -> SearchResult {
        let spans: Vec<Span> = self.spans.iter().map(|(_, span)| *span).collect();
        let mut start: Vec<Value> = vec![None];
        if !self.is_from_start {
            start.extend(self.values().into_iter().map(Some));
        }
        search(&spans, &start, steps)
    }

    /// Whether there may be an order. This is also so if the search reaches a limit.
    fn may_have_order(&self, steps: &mut u64) -> bool {
        !matches!(self.search(steps), SearchResult::NoOrder { .. })
    }

    /// The values in its operations, ascending.
    fn values(&self) -> BTreeSet<i64> {
        self.spans
            .iter()
            .flat_map(|(_, span)| [span.action.required_value(), Some(span.action.new_value())])
            .flatten()
            .collect()
    }

    /// Where the operation with this index in the whole history is in the part.
    fn place_of(&self, operation: usize) -> usize {
        let place = self.spans.iter().position(|(index, _)| *index == operation);
        place.expect("the operation is in the part")
    }

    /// The values that a read could have shown at the time of the operation `last`.
    fn possible_values(&self, last: usize, steps: &mut u64) -> Vec<i64> {
        let is_possible = |value: &i64| {
            let mut part = self.clone();
            part.spans[self.place_of(last)].1.action = Action::Read(*value);
            part.search(steps) == SearchResult::Order
        };
        self.values().into_iter().filter(is_possible).collect()
    }

    /// Removes the operations with an unknown outcome that no other operation depends on.
    fn without_unneeded(mut self, last: usize, steps: &mut u64) -> Part {
        for place in (0..self.spans.len()).rev() {
            if self.spans[place].1.ended.is_some() {
                continue;
            }
            let mut rest = self.clone();
            rest.spans.remove(place);
            let last = rest.place_of(last);
            // If another operation depends on the removed one, it fits in no order now.
            if rest.search(steps) == (SearchResult::NoOrder { last }) {
                self = rest;
            }
        }
        self
    }

    /// Gives an operation an unknown outcome. It can still explain other answers, but need not be
    /// in the order. A read explains nothing, so it is removed.
    fn make_optional(&mut self, place: usize) {
        self.spans[place].1.ended = None;
        if let Action::Read(_) = self.spans[place].1.action {
            self.spans.remove(place);
        }
    }
}

/// The part that begins as late as possible, with few operations that must be in the order.
fn shorten(spans: &[Span], last: usize, steps: &mut u64) -> Part {
    let end = spans[last].ended;
    // The operations up to the end of `last`, in the order in which they begin.
    let whole: Vec<usize> = (0..spans.len())
        .filter(|&index| Some(spans[index].begun) < end)
        .collect();
    // The part with the last `count` operations, and with those that were open when it begins.
    let newest = |count: usize| {
        let is_from_start = count >= whole.len();
        let start = match is_from_start {
            true => 0,
            false => spans[whole[whole.len() - count]].begun,
        };
        let open = whole.iter().map(|&index| (index, spans[index]));
        let open = open.filter(|(_, span)| span.ended.is_none_or(|ended| ended >= start));
        let mut part = Part {
            spans: open.collect(),
            is_from_start,
        };
        for place in (0..part.spans.len()).rev() {
            let span = part.spans[place].1;
            if span.begun < start || span.ended > end {
                part.make_optional(place);
            }
        }
        part
    };
    let mut count = 1;
    while count < whole.len() && newest(count).may_have_order(steps) {
        count *= 2;
    }
    // The part with half as many operations has an order, or is empty.
    let (mut few, mut many) = (count / 2, count.min(whole.len()));
    while few + 1 < many {
        let middle = (few + many) / 2;
        match newest(middle).may_have_order(steps) {
            true => few = middle,
            false => many = middle,
        }
    }
    let mut part = newest(many);
    for place in (0..part.spans.len()).rev() {
        let (index, span) = part.spans[place];
        if index != last && span.ended.is_some() {
            let mut rest = part.clone();
            rest.make_optional(place);
            if !rest.may_have_order(steps) {
                part = rest;
            }
        }
    }
    part
}

impl Shown {
    fn new(record: &Record) -> Option<Shown> {
        Some(Shown {
            id: OperationId {
                begun: record.begun?,
                client: record.client,
            },
            node: record.node.clone(),
            ended: record.ended.map(|mark| mark.time),
            action: record.action?,
        })
    }

    /// The operation in words, without its client.
    pub fn text(&self) -> String {
        match (self.action, self.ended) {
            (Action::Read(value), _) => format!("read {value}"),
            (Action::Write(value), Some(_)) => format!("wrote {value}"),
            (Action::Write(value), None) => format!("may have written {value}"),
            (Action::Cas(from, to), Some(_)) => format!("replaced {from} with {to}"),
            (Action::Cas(from, to), None) => format!("may have replaced {from} with {to}"),
        }
    }

    /// The times of the beginning and the end.
    fn times(&self) -> String {
        let begun = self.id.begun.time.as_secs_f64();
        match self.ended {
            Some(ended) => format!("{begun:.3} to {:.3} s", ended.as_secs_f64()),
            None => format!("{begun:.3} s, no reply"),
        }
    }
}

/// The values in words: "1, 2 or 3".
fn spell(values: &[i64]) -> String {
    let values: Vec<String> = values.iter().map(i64::to_string).collect();
    join_with_or(&values)
}

impl Disorder {
    /// The problem in one sentence.
    pub fn summary(&self) -> String {
        let last = self.operations.last().expect("the last operation");
        let (client, did, node) = (last.id.client, last.text(), &last.node);
        let (key, times, why) = (self.key, last.times(), self.why());
        format!("key {key} is not linearizable: c{client} {did} at {node} ({times}), when {why}")
    }

    /// The reason why the last operation fits in no order: the values that the key can have had
    /// then.
    pub fn why(&self) -> String {
        let others = match &self.others[..] {
            [] => String::new(),
            others => format!(", or {} through other operations", spell(others)),
        };
        let possible = self.possible.as_deref();
        // These are the values that a read could have shown. A cas can be wrong nevertheless.
        if let Some(Action::Cas(from, to)) = self.operations.last().map(|last| last.action)
            && possible.is_some_and(|values| values.contains(&from))
        {
            return format!("its value may have been {from}, but cannot have become {to}");
        }
        match possible {
            None => "no ordering of the operations allows this".into(),
            Some([]) => format!("it had no value{others}"),
            Some(values) => format!("its value can only have been {}{others}", spell(values)),
        }
    }

    /// All operations, one on each line.
    pub fn text(&self) -> String {
        let mut text = format!(
            "these operations on key {} cannot be linearized:\n",
            self.key
        );
        for shown in &self.operations {
            let (client, node, did) = (shown.id.client, &shown.node, shown.text());
            let _ = writeln!(text, "  {:<22}  c{client} at {node} {did}", shown.times());
        }
        text
    }
}
