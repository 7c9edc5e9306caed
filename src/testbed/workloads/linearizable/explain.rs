//! Explains why a key is not linearizable, by finding a short part of its history that has no valid
//! order on its own.
//!
//! The history is shrunk in three steps:
//!
//! 1. End it at the first operation that cannot be ordered.
//! 2. Start it as late as possible, allowing any initial value.
//! 3. Remove operations in between, as long as there is still no order. An operation that could
//!    have changed the value is made optional instead, so there must be no order regardless of
//!    whether or when it happened.
//!
//! Each step is a series of [searches](search), which share a budget.

use std::collections::BTreeSet;
use std::fmt::Write;

use hubcast::time::Instant;

use super::Record;
use super::search::{Action, SearchResult, Span, Value, search};
use crate::support::words::join_with_or;
use crate::workloads::OperationId;

/// The maximum number of operations in an explanation. Only the most recent are shown.
const MAX_SHOWN: usize = 20;

/// A counterexample: operations on one key that cannot be ordered.
#[derive(Clone, Debug, PartialEq)]
pub struct Violation {
    pub key: i64,
    /// In start order, except that the impossible operation comes last.
    pub operations: Vec<Shown>,
    /// The values that the key could have had during the last operation, sorted. Empty if it had no
    /// value, and `None` if the search took too long.
    pub possible: Option<Vec<i64>>,
    /// Values that are possible only because of operations that are not shown.
    pub others: Vec<i64>,
}

/// An operation in a counterexample.
#[derive(Clone, Debug, PartialEq)]
pub struct Shown {
    pub id: OperationId,
    pub node: String,
    /// When the reply arrived, if it did.
    pub ended: Option<Instant>,
    /// The effect that the operation had, or may have had.
    pub action: Action,
}

/// Finds a short counterexample in a key's history, and the values that the key could have held
/// during the impossible operation.
///
/// `records` and `spans` list the same operations: in full, and as the search sees them. `last` is
/// the index of the impossible operation, the first one that cannot be ordered. If the `steps`
/// budget runs out, the counterexample is longer, and `possible` is `None`.
pub fn explain(
    key: i64,
    records: &[&Record],
    spans: &[Span],
    last: usize,
    steps: &mut u64,
) -> Violation {
    // Shrink the history, then drop the optional operations that no other operation depends on.
    let part = shorten(spans, last, steps);
    let needed = part.clone().minimise(last, steps);

    // Find the values that a read could have returned in place of `last`. Those that are possible
    // only because of a dropped operation, such as a write that timed out, are listed separately.
    let possible = needed.possible_values(last, steps);
    let mut others = part.possible_values(last, steps);
    others.retain(|value| !possible.contains(value));

    // Show the operations in start order, but with `last` at the end. If there are too many, hide
    // the earliest ones.
    let mut shown: Vec<usize> = needed.spans.iter().map(|(index, _)| *index).collect();
    shown.sort_by_key(|&index| (index == last, spans[index].begun));
    let hidden = shown.len().saturating_sub(MAX_SHOWN);
    Violation {
        key,
        operations: shown[hidden..]
            .iter()
            .filter_map(|&index| Shown::new(records[index]))
            .collect(),
        possible: (*steps > 0).then_some(possible),
        others,
    }
}

/// A subset of a history.
#[derive(Clone, Debug)]
struct Part {
    /// The operations, each with its index in the whole history.
    spans: Vec<(usize, Span)>,
    /// Whether this part starts at the beginning of the history, where the key has no value. If
    /// not, any initial value is allowed.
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

    /// Returns `true` if a valid order exists or the search gives up.
    fn may_be_linearizable(&self, steps: &mut u64) -> bool {
        !matches!(self.search(steps), SearchResult::NoOrder { .. })
    }

    fn values(&self) -> BTreeSet<i64> {
        self.spans
            .iter()
            .flat_map(|(_, span)| [span.action.required_value(), Some(span.action.new_value())])
            .flatten()
            .collect()
    }

    /// Maps an index in the whole history to a position in this part.
    fn position_of(&self, operation: usize) -> usize {
        self.spans
            .iter()
            .position(|(index, _)| *index == operation)
            .expect("the operation should belong to this part of the history")
    }

    /// The values that a read could have returned in place of `last`.
    fn possible_values(&self, last: usize, steps: &mut u64) -> Vec<i64> {
        let is_possible = |value: &i64| {
            let mut part = self.clone();
            let (_, span) = &mut part.spans[self.position_of(last)];
            span.action = Action::Read(*value);
            part.search(steps) == SearchResult::Order
        };
        self.values().into_iter().filter(is_possible).collect()
    }

    /// Removes operations whose outcome is unknown, unless another operation depends on them.
    fn minimise(mut self, last: usize, steps: &mut u64) -> Part {
        for position in (0..self.spans.len()).rev() {
            let (_, span) = self.spans[position];
            if span.ended.is_some() {
                continue;
            }

            let mut rest = self.clone();
            rest.spans.remove(position);
            let last = rest.position_of(last);
            // If another operation depended on the removed one, the search now fails there instead.
            if rest.search(steps) == (SearchResult::NoOrder { last }) {
                self = rest;
            }
        }
        self
    }

    /// Marks an operation's outcome as unknown, so that it can still explain other replies but need
    /// not be ordered. A read explains nothing, so it is removed.
    fn make_optional(&mut self, position: usize) {
        let (_, span) = &mut self.spans[position];
        span.ended = None;
        if let Action::Read(_) = span.action {
            self.spans.remove(position);
        }
    }
}

/// Finds the shortest suffix with no valid order, then makes as much of it optional as possible.
fn shorten(spans: &[Span], last: usize, steps: &mut u64) -> Part {
    let mut part = shortest_suffix(spans, last, steps);

    // Go backwards, because making a read optional removes it and shifts what follows.
    for position in (0..part.spans.len()).rev() {
        let (index, span) = part.spans[position];
        if index != last && span.ended.is_some() {
            let mut rest = part.clone();
            rest.make_optional(position);
            if !rest.may_be_linearizable(steps) {
                part = rest;
            }
        }
    }
    part
}

/// Cuts the history `spans` off where operation `last` ends, and returns the shortest suffix of it
/// that still has no valid order (steps 1 and 2 above). Each search is charged to the `steps`
/// budget. If a search gives up, its suffix counts as too short.
fn shortest_suffix(spans: &[Span], last: usize, steps: &mut u64) -> Part {
    let end = spans[last].ended;
    // The operations that start before `last` ends, in start order.
    let whole: Vec<usize> = (0..spans.len())
        .filter(|&index| Some(spans[index].begun) < end)
        .collect();
    let suffix_of = |length| suffix(spans, &whole, length, end);

    // Double the length until there is no order. The whole history is known to have none.
    let mut length = 1;
    while length < whole.len() && suffix_of(length).may_be_linearizable(steps) {
        length *= 2;
    }

    // Then bisect between the last two lengths.
    let mut too_short = length / 2;
    let mut long_enough = length.min(whole.len());
    while too_short + 1 < long_enough {
        let middle = (too_short + long_enough) / 2;
        if suffix_of(middle).may_be_linearizable(steps) {
            too_short = middle;
        } else {
            long_enough = middle;
        }
    }
    suffix_of(long_enough)
}

/// The last `count` operations of `whole`, plus those still open when the first of them starts.
/// `whole` holds indices into `spans`, and the history is cut off at `end`.
fn suffix(spans: &[Span], whole: &[usize], count: usize, end: Option<u64>) -> Part {
    let is_from_start = count >= whole.len();
    let start = if is_from_start {
        0
    } else {
        spans[whole[whole.len() - count]].begun
    };
    let mut part = Part {
        spans: whole
            .iter()
            .map(|&index| (index, spans[index]))
            .filter(|(_, span)| span.ended.is_none_or(|ended| ended >= start))
            .collect(),
        is_from_start,
    };

    // An operation that sticks out at either end may have taken effect outside this part.
    for position in (0..part.spans.len()).rev() {
        let (_, span) = part.spans[position];
        if span.begun < start || span.ended > end {
            part.make_optional(position);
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

    /// Describes the operation without naming its client.
    pub fn text(&self) -> String {
        match (self.action, self.ended) {
            (Action::Read(value), _) => format!("read {value}"),
            (Action::Write(value), Some(_)) => format!("wrote {value}"),
            (Action::Write(value), None) => format!("may have written {value}"),
            (Action::Cas(from, to), Some(_)) => format!("replaced {from} with {to}"),
            (Action::Cas(from, to), None) => format!("may have replaced {from} with {to}"),
        }
    }

    fn times(&self) -> String {
        let begun = self.id.begun.time.as_secs_f64();
        match self.ended {
            Some(ended) => format!("{begun:.3} to {:.3} s", ended.as_secs_f64()),
            None => format!("{begun:.3} s, no reply"),
        }
    }
}

/// Formats values as "1, 2 or 3".
fn format_values(values: &[i64]) -> String {
    let values: Vec<String> = values.iter().map(i64::to_string).collect();
    join_with_or(&values)
}

impl Violation {
    /// Summarises the problem in one sentence: "key 7 is not linearizable: c3 read 4 at n3 (0.090
    /// to 0.095 s), when its value can only have been 2".
    pub fn summary(&self) -> String {
        let last = self
            .operations
            .last()
            .expect("a violation should involve an operation");
        let (client, description, node) = (last.id.client, last.text(), &last.node);
        let (key, times, why) = (self.key, last.times(), self.why());
        format!(
            "key {key} is not linearizable: c{client} {description} at {node} ({times}), when {why}"
        )
    }

    /// Explains why the last operation is impossible, given the values the key could have held.
    pub fn why(&self) -> String {
        let others = match &self.others[..] {
            [] => String::new(),
            others => format!(", or {} through other operations", format_values(others)),
        };
        let possible = self.possible.as_deref();
        // A read could have returned any of these values, but a cas from one of them may still be
        // invalid.
        if let Some(Action::Cas(from, to)) = self.operations.last().map(|last| last.action)
            && possible.is_some_and(|values| values.contains(&from))
        {
            return format!("its value may have been {from}, but cannot have become {to}");
        }
        match possible {
            None => "no ordering of the operations allows this".into(),
            Some([]) => format!("it had no value{others}"),
            Some(values) => format!(
                "its value can only have been {}{others}",
                format_values(values)
            ),
        }
    }

    /// Lists the operations, one per line.
    pub fn text(&self) -> String {
        let mut text = format!(
            "these operations on key {} cannot be linearized:\n",
            self.key
        );
        for shown in &self.operations {
            let (client, node, description) = (shown.id.client, &shown.node, shown.text());
            let _ = writeln!(
                text,
                "  {:<22}  c{client} at {node} {description}",
                shown.times()
            );
        }
        text
    }
}
