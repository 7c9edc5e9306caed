//! A replicated counter: challenge 4 (`g-counter`), and Maelstrom's `pn-counter`.
//!
//! | request | reply |
//! |---|---|
//! | `add`, `delta`: an integer, for `g-counter` at least 0 | `add_ok` |
//! | `read` | `read_ok`, `value`: the sum of all additions that have reached the node |
//!
//! Addition is not a join: a `delta` that arrives twice would be added twice. So a node spreads its
//! *own sum* instead, which only grows. A node's larger sum is always the newer one, so merging
//! takes the maximum, which is a join. The counter's value is the total of all nodes' sums (Shapiro
//! et al., "A comprehensive study of Convergent and Commutative Replicated Data Types", 2011,
//! sections 3.1.2 and 3.1.3).
//!
//! A `pn-counter` keeps a second sum per node for subtractions. (*P* and *N* mean positive and
//! negative.)
//!
//! A node that has lost its state cannot start again at 0, because the others would ignore its sums
//! until they exceeded the old ones. Each [incarnation](crate::node) therefore has its own sums.

use std::collections::BTreeMap;

use crate::item::{Effects, Item, NodeInfo, read_numbers, write_numbers};
use crate::json::Json;
use crate::message::{Message, Refusal};
use crate::time::Instant;
use crate::workload::{self, Workload};

/// The cap on each per-incarnation sum, so the value still fits in an `i64` after a thousand
/// incarnations.
const MAX_SUM: u64 = i64::MAX as u64 / 1000;

/// A replicated counter. It accepts negative additions only if `DOWN` is true.
#[derive(Clone, Debug, Default)]
pub struct Counter<const DOWN: bool> {
    own: Incarnation,
    /// The highest totals seen from each incarnation.
    totals: BTreeMap<Incarnation, Totals>,
}

/// A counter that only grows.
pub type GCounter = Counter<false>;

/// A counter that grows and shrinks.
pub type PnCounter = Counter<true>;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Incarnation {
    /// The node's index.
    node: u64,
    epoch: u64,
}

/// One incarnation's total additions and subtractions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Totals {
    added: u64,
    subtracted: u64,
}

/// A counter update: `[3,17,40,2]` means that incarnation 17 of node 3 has added 40 and subtracted
/// 2.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sums {
    owner: Incarnation,
    totals: Totals,
}

impl Item for Sums {
    const WHAT: &'static str =
        "a node's index, its epoch, and the sums that it added and subtracted";

    fn write(&self, out: &mut Vec<u8>) {
        let Incarnation { node, epoch } = self.owner;
        let Totals { added, subtracted } = self.totals;
        write_numbers(&[node, epoch, added, subtracted], out);
    }

    fn read(json: &Json<'_>) -> Option<Sums> {
        let [node, epoch, added, subtracted] = read_numbers(json)?;
        (added.max(subtracted) <= MAX_SUM).then_some(Sums {
            owner: Incarnation { node, epoch },
            totals: Totals { added, subtracted },
        })
    }
}

impl<const DOWN: bool> Counter<DOWN> {
    /// The sum of all additions that have reached this node, minus the subtractions.
    pub(crate) fn value(&self) -> i128 {
        self.totals
            .values()
            .map(|totals| i128::from(totals.added) - i128::from(totals.subtracted))
            .sum()
    }

    /// Returns this node's sums after adding `delta`, without changing the state.
    fn add(&self, delta: i64) -> Result<Sums, Refusal> {
        if delta < 0 && !DOWN {
            let text = "delta must not be negative: this counter is grow-only";
            return Err(text.to_owned().into());
        }

        // Both sums only grow, so that merging can take the maximum of each.
        let mut totals = self.totals.get(&self.own).copied().unwrap_or_default();
        let sum = if delta < 0 {
            &mut totals.subtracted
        } else {
            &mut totals.added
        };
        *sum = sum.saturating_add(delta.unsigned_abs());
        if *sum > MAX_SUM {
            let text = format!("delta is too large: each node can count up to {MAX_SUM}");
            return Err(text.into());
        }

        Ok(Sums {
            owner: self.own,
            totals,
        })
    }
}

impl<const DOWN: bool> Workload for Counter<DOWN> {
    type Item = Sums;
    type Piece = Sums;
    type Digest = ();

    const REQUESTS: &'static [&'static str] = &["add", "read"];

    fn begin(&mut self, info: NodeInfo, _now: Instant) {
        self.own = Incarnation {
            node: info.index as u64,
            epoch: info.epoch,
        };
    }

    fn request(
        &mut self,
        kind: &str,
        request: &Message<'_>,
        effects: &mut Effects<'_, Sums>,
    ) -> Result<(), Refusal> {
        match kind {
            "add" => {
                let sums = self.add(request.body.int("delta")?)?;
                if self.merge(&sums) {
                    effects.spread(sums);
                }
                effects.reply(request, "add_ok", |_| ());
            }
            "read" => effects.reply(request, "read_ok", |body| {
                let value = self.value().to_string();
                body.field("value").extend_from_slice(value.as_bytes());
            }),
            _ => return Err(workload::unknown_request(kind, Self::REQUESTS)),
        }
        Ok(())
    }

    fn merge(&mut self, item: &Sums) -> bool {
        let current = self.totals.get(&item.owner).copied().unwrap_or_default();
        let joined = Totals {
            added: item.totals.added.max(current.added),
            subtracted: item.totals.subtracted.max(current.subtracted),
        };

        let is_new = joined != current;
        if is_new {
            self.totals.insert(item.owner, joined);
        }
        is_new
    }

    fn digest(&self) {}

    fn missing(&self, _have: &()) -> Vec<Sums> {
        self.pieces().collect()
    }

    fn pieces(&self) -> impl Iterator<Item = Sums> {
        self.totals
            .iter()
            .map(|(&owner, &totals)| Sums { owner, totals })
    }

    fn restore(&mut self, piece: &Sums) {
        self.merge(piece);
    }

    fn len(&self) -> u64 {
        self.totals.len() as u64
    }
}
