//! Dependencies between transactions, and the cycles that a consistency model forbids.
//!
//! A dependency means that one transaction came before another, so a cycle means that they cannot
//! be ordered. The search has two steps:
//!
//! 1. Find the graph's strongly connected *components*, which contain all cycles. This takes linear
//!    time, and if there are none, we are done.
//! 2. Report each component's shortest cycle. This can take quadratic time, so it is limited by
//!    [`MAX_STEPS`].
//!
//! Transactions are numbered in start order, so those that began after a given one ended form a
//! suffix. Real-time order therefore needs one edge per transaction, not one per pair.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

use super::anomalies::{Anomalies, Anomaly};
use super::models::{Consistency, Cycle, Order};
use crate::workloads::AnomalyKind;
use crate::workloads::transactions::graph;

/// The total edge budget for the shortest-cycle search. At least one search per component always
/// completes. A hundred million edges take about a second.
const MAX_STEPS: usize = 100_000_000;

/// The cap on stored dependencies. More would take over 512 MiB.
const MAX_EDGES: usize = 5_000_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The second transaction overwrote the first one's version (*ww*).
    WriteWrite,
    /// The second transaction read the first one's version (*wr*).
    WriteRead,
    /// The second transaction overwrote a version that the first one had read (*rw*).
    ReadWrite,
    /// One client sent both transactions, in this order.
    Session,
    /// The first transaction ended before the second one began.
    RealTime,
}

/// An edge to a dependent transaction. `R` is the checker's reason for it.
#[derive(Clone, Copy, Debug)]
struct Edge<R> {
    to: usize,
    kind: Kind,
    reason: Option<R>,
}

/// Who sent a transaction, and when it ended.
#[derive(Clone, Copy, Debug)]
pub struct Span {
    pub client: usize,
    /// The number of transactions that had begun when this one was acknowledged. `None` if its
    /// outcome is unknown.
    pub ended: Option<usize>,
}

/// Lets each checker describe a cycle in its own terms.
pub trait Describe<R> {
    /// Explains why transaction `from` came before `to`.
    fn dependency(&self, from: usize, to: usize, reason: R) -> String;

    /// Formats a transaction's steps.
    fn txn(&self, number: usize) -> String;
}

/// A history's dependency graph.
#[derive(Debug)]
pub struct Dependencies<R> {
    edges: Vec<Vec<Edge<R>>>,
    /// For each transaction, the first one that began after it ended.
    next: Vec<Option<usize>>,
    /// Includes dependencies beyond [`MAX_EDGES`], which are not stored.
    count: usize,
}

/// A step in a cycle, from one transaction to another.
#[derive(Clone, Copy)]
struct Hop<R> {
    from: usize,
    to: usize,
    edge: Edge<R>,
}

/// A search state: twice the transaction's number, plus 1 if a [`Kind::ReadWrite`] edge was
/// followed. The extra bit only matters for [`Cycle::ReadSkew`] and [`Cycle::LongFork`], which
/// restrict such edges.
type State = usize;

#[derive(Clone, Copy)]
struct Rule {
    cycle: Cycle,
    order: Order,
}

impl Rule {
    /// Whether `models` forbid these cycles, and no search for a broader rule finds them anyway.
    fn needs_search(self, models: Consistency) -> bool {
        let Rule { cycle, order } = self;
        let is_covered = match (cycle, order) {
            (_, Order::Session) => models.forbids(cycle, Order::RealTime),
            (Cycle::ReadSkew, _) => models.forbids(Cycle::LongFork, order),
            _ => false,
        };
        models.forbids(cycle, order) && !is_covered
    }

    fn allows(self, kind: Kind) -> bool {
        match kind {
            Kind::WriteWrite => true,
            Kind::WriteRead => self.cycle >= Cycle::CircularFlow,
            Kind::ReadWrite => self.cycle >= Cycle::ReadSkew,
            // Real-time order subsumes session order.
            Kind::Session => self.order == Order::Session,
            Kind::RealTime => self.order == Order::RealTime,
        }
    }

    /// The state after following an edge to `to`, or `None` if the rule forbids it.
    fn follow(self, state: State, kind: Kind, to: usize) -> Option<State> {
        let is_second = state % 2 == 1;
        let layer = match (self.cycle, kind) {
            (Cycle::ReadSkew | Cycle::LongFork, Kind::ReadWrite) if is_second => return None,
            (Cycle::ReadSkew | Cycle::LongFork, Kind::ReadWrite) => 1,
            (Cycle::ReadSkew, _) => state % 2,
            _ => 0,
        };
        self.allows(kind).then_some(2 * to + layer)
    }
}

impl<R: Copy> Dependencies<R> {
    /// Creates a graph with only the edges implied by timing. A transaction that did not happen has
    /// no span.
    pub fn new(spans: &[Option<Span>]) -> Dependencies<R> {
        let mut dependencies = Dependencies {
            edges: spans.iter().map(|_| Vec::new()).collect(),
            next: spans.iter().map(|span| span.as_ref()?.ended).collect(),
            count: 0,
        };
        let mut sessions: BTreeMap<usize, usize> = BTreeMap::new();
        for (number, span) in spans.iter().enumerate() {
            let Some(span) = span else { continue };
            if span.ended.is_none() {
                // An unknown outcome ends the session, as in Jepsen.
                sessions.remove(&span.client);
            } else if let Some(before) = sessions.insert(span.client, number) {
                dependencies.edges[before].push(Edge {
                    to: number,
                    kind: Kind::Session,
                    reason: None,
                });
            }
        }
        dependencies
    }

    /// Records that transaction `from` came before `to`. Self-dependencies are ignored.
    pub fn add(&mut self, from: usize, to: usize, kind: Kind, reason: R) {
        self.count += 1;
        if from != to && self.count <= MAX_EDGES {
            let reason = Some(reason);
            self.edges[from].push(Edge { to, kind, reason });
        }
    }

    /// Whether no transaction depends on another. `order` selects which timing edges count.
    pub fn is_empty(&self, order: Order) -> bool {
        let rule = Rule {
            cycle: Cycle::WriteSkew,
            order,
        };
        let has_next = |next: &Option<usize>| next.is_some_and(|next| next < self.edges.len());
        let has_order = order == Order::RealTime && self.next.iter().any(has_next);
        !has_order
            && !self
                .edges
                .iter()
                .flatten()
                .any(|edge| rule.allows(edge.kind))
    }

    /// Reports one forbidden cycle per component, preferring the kinds that the most models forbid.
    /// Returns `false` if a limit was reached, so there may be more.
    pub fn report_cycles(
        &self,
        models: Consistency,
        anomalies: &mut Anomalies,
        history: &impl Describe<R>,
    ) -> bool {
        // If even the broadest rule finds no cycle, no other will.
        let everything = Rule {
            cycle: Cycle::WriteSkew,
            order: Order::RealTime,
        };
        let is_complete = self.count <= MAX_EDGES;
        if self.components(everything).is_empty() {
            return is_complete;
        }

        let mut search = Search::new(self);
        let mut found = search.forbidden_cycles(models);
        found.sort_by_key(Vec::len);
        for steps in found {
            let (cycle, order) = classify(&steps);
            anomalies.add_anomaly(AnomalyKind::Cycle(cycle, order), describe(&steps, history));
        }
        search.is_complete && is_complete
    }

    /// The components of the subgraph that `rule` allows.
    fn components(&self, rule: Rule) -> Vec<Vec<State>> {
        // Every read skew is also a long fork. The cycle search applies the stricter rule.
        let cycle = match rule.cycle {
            Cycle::ReadSkew => Cycle::LongFork,
            cycle => cycle,
        };
        let rule = Rule { cycle, ..rule };
        let count = self.edges.len();
        // After the transaction states, add one node per start time, pointing to its transaction
        // and to the next start time.
        let point = |number: usize| 2 * count + number;
        let mut successors: Vec<Vec<usize>> = Vec::with_capacity(3 * count);
        for (number, edges) in self.edges.iter().enumerate() {
            for state in [2 * number, 2 * number + 1] {
                let followed = edges
                    .iter()
                    .filter_map(|edge| rule.follow(state, edge.kind, edge.to));
                let next = self.next[number]
                    .filter(|&next| next < count && rule.allows(Kind::RealTime))
                    .map(point);
                successors.push(followed.chain(next).collect());
            }
        }
        if rule.allows(Kind::RealTime) {
            successors.extend((0..count).map(|number| {
                let next = (number + 1 < count).then(|| point(number + 1));
                [2 * number].into_iter().chain(next).collect()
            }));
        }
        let mut components = graph::components(&successors);
        for component in &mut components {
            component.retain(|&state| state < 2 * count);
        }
        components
    }
}

/// The search for short cycles. Its tables are indexed by [`State`], and cleared after each use.
struct Search<'a, R> {
    graph: &'a Dependencies<R>,
    /// Whether each state is in the current component.
    is_member: Vec<bool>,
    /// One past the current component's last transaction. Real-time edges are followed up to here.
    end: usize,
    /// The predecessor and edge by which each state was reached.
    reached: Vec<Option<(State, Edge<R>)>>,
    steps_left: usize,
    is_complete: bool,
}

impl<'a, R: Copy> Search<'a, R> {
    fn new(graph: &'a Dependencies<R>) -> Search<'a, R> {
        let states = 2 * graph.edges.len();
        Search {
            graph,
            is_member: vec![false; states],
            end: 0,
            reached: vec![None; states],
            steps_left: MAX_STEPS,
            is_complete: true,
        }
    }

    /// Finds a cycle in each component, rule by rule. A component is skipped if it shares a
    /// transaction with one that already has its cycle.
    fn forbidden_cycles(&mut self, models: Consistency) -> Vec<Vec<Hop<R>>> {
        let mut is_reported = vec![false; self.graph.edges.len()];
        let mut found: Vec<Vec<Hop<R>>> = Vec::new();
        for order in Order::ALL {
            for cycle in Cycle::ALL {
                let rule = Rule { cycle, order };
                if !rule.needs_search(models) {
                    continue;
                }

                for component in self.graph.components(rule) {
                    if component.iter().any(|state| is_reported[state / 2]) {
                        continue;
                    }
                    if let Some(steps) = self.shortest_cycle(rule, &component) {
                        found.push(steps);
                        for state in component {
                            is_reported[state / 2] = true;
                        }
                    }
                }
            }
        }
        found
    }

    /// Returns the shortest cycle found, or `None` if there is none or the budget ran out first.
    fn shortest_cycle(&mut self, rule: Rule, component: &[State]) -> Option<Vec<Hop<R>>> {
        self.end = component.last()? / 2 + 1;

        let is_skew = rule.cycle == Cycle::ReadSkew;
        for &state in component {
            if is_skew {
                // A read skew search can visit both of a transaction's states.
                self.is_member[state / 2 * 2] = true;
                self.is_member[state / 2 * 2 + 1] = true;
            } else {
                self.is_member[state] = true;
            }
        }

        let mut best: Option<Vec<Hop<R>>> = None;
        for (_, start) in self.starts(rule, component) {
            // No cycle has fewer than two steps.
            let is_short = best.as_ref().is_some_and(|best| best.len() == 2);
            if is_short || best.is_some() && self.steps_left == 0 {
                break;
            }
            // Only for a read skew may the component hold no cycle, so only that search gives up.
            if is_skew && self.steps_left == 0 {
                self.is_complete = false;
                break;
            }

            // A read skew returns to its start having followed an rw edge, so in the other state.
            let target = if is_skew { start + 1 } else { start };
            let max = best.as_ref().map_or(usize::MAX, |best| best.len() - 1);
            best = self.shortest_path(rule, start, target, max).or(best);
        }

        for &state in component {
            self.is_member[state / 2 * 2] = false;
            self.is_member[state / 2 * 2 + 1] = false;
        }
        best
    }

    /// The states to search from, each with how many transactions its longest edge goes back.
    ///
    /// Every cycle has an edge back to an earlier transaction. The longest such edge comes first,
    /// since it illustrates the problem best.
    fn starts(&self, rule: Rule, component: &[State]) -> Vec<(Reverse<usize>, State)> {
        let is_skew = rule.cycle == Cycle::ReadSkew;
        let mut starts = Vec::new();
        for &state in component {
            let txn = state / 2;
            let back = self.graph.edges[txn]
                .iter()
                .filter(|edge| match rule.cycle {
                    // A read skew has exactly one rw edge, so start the search there.
                    Cycle::ReadSkew => edge.kind == Kind::ReadWrite,
                    _ => edge.to < txn && rule.allows(edge.kind),
                })
                .map(|edge| txn.saturating_sub(edge.to))
                .max();

            if let Some(back) = back {
                let start = if is_skew { 2 * txn } else { state };
                starts.push((Reverse(back), start));
            }
        }

        starts.sort_unstable();
        starts.dedup();
        starts
    }

    /// The shortest path between two states of the component, if it has at most `max` steps.
    fn shortest_path(
        &mut self,
        rule: Rule,
        start: State,
        target: State,
        max: usize,
    ) -> Option<Vec<Hop<R>>> {
        let mut queue = VecDeque::from([(start, 0)]);
        let mut touched = Vec::new();
        // Indexed by state parity. Every transaction from this number up has already been reached
        // via a real-time edge.
        let mut later = [self.end; 2];

        // The search is breadth-first, so the first path to reach the target is a shortest one.
        while let Some((state, length)) = queue.pop_front() {
            if length == max || self.reached[target].is_some() {
                break;
            }

            let edges = &self.graph.edges[state / 2];
            let real_time = self.take_real_time_edges(rule, state, &mut later);
            let cost = edges.len() + real_time.len();
            self.steps_left = self.steps_left.saturating_sub(cost);

            for edge in edges.iter().copied().chain(real_time) {
                let Some(to) = rule.follow(state, edge.kind, edge.to) else {
                    continue;
                };
                if self.is_member[to] && self.reached[to].is_none() {
                    self.reached[to] = Some((state, edge));
                    touched.push(to);
                    queue.push_back((to, length + 1));
                }
            }
        }

        let path = self.trace_back(start, target);
        for state in touched {
            self.reached[state] = None;
        }
        path
    }

    /// The real-time edges from `state` to transactions that no such edge has reached yet.
    /// Lowers `later` to cover them.
    fn take_real_time_edges(
        &self,
        rule: Rule,
        state: State,
        later: &mut [usize; 2],
    ) -> impl ExactSizeIterator<Item = Edge<R>> + use<R> {
        let first = match self.graph.next[state / 2] {
            Some(next) if rule.allows(Kind::RealTime) => next,
            _ => self.end,
        };

        // Transaction 0 has the states 0 and 1, so an edge to it yields just the parity.
        let parity = rule.follow(state, Kind::RealTime, 0).unwrap_or(0);
        let end = later[parity];
        later[parity] = end.min(first);

        (first..end).map(|to| Edge {
            to,
            kind: Kind::RealTime,
            reason: None,
        })
    }

    /// The path by which the search got from `start` to `target`, if it did.
    fn trace_back(&self, start: State, target: State) -> Option<Vec<Hop<R>>> {
        let mut path = Vec::new();
        let mut at = target;
        while let Some((before, edge)) = self.reached[at] {
            path.push(Hop {
                from: before / 2,
                to: at / 2,
                edge,
            });
            at = before;
            if at == start {
                break;
            }
        }

        path.reverse();
        (!path.is_empty()).then_some(path)
    }
}

/// Returns a cycle's kind and the weakest time order that forbids it.
fn classify<R>(steps: &[Hop<R>]) -> (Cycle, Order) {
    let has = |kind| steps.iter().any(|hop| hop.edge.kind == kind);
    let is_read_write = |index: usize| steps[index % steps.len()].edge.kind == Kind::ReadWrite;
    let mut read_writes = (0..steps.len()).filter(|&index| is_read_write(index));
    let cycle = match read_writes.clone().count() {
        0 if has(Kind::WriteRead) => Cycle::CircularFlow,
        0 => Cycle::DirtyWrite,
        1 => Cycle::ReadSkew,
        _ if read_writes.any(|index| is_read_write(index + 1)) => Cycle::WriteSkew,
        _ => Cycle::LongFork,
    };
    let order = match (has(Kind::RealTime), has(Kind::Session)) {
        (true, _) => Order::RealTime,
        (_, true) => Order::Session,
        _ => Order::Any,
    };
    (cycle, order)
}

/// The longest cycle that is explained step by step.
const MAX_EXPLAINED: usize = 4;

/// Describes a cycle, ending with the step that goes furthest back. For a long cycle, only that
/// step is explained.
fn describe<R: Copy>(steps: &[Hop<R>], history: &impl Describe<R>) -> Anomaly {
    let back = |&index: &usize| steps[index].from.saturating_sub(steps[index].to);
    let last = (0..steps.len()).max_by_key(back).unwrap_or(0);
    let mut steps = steps.to_vec();
    steps.rotate_left(last + 1);

    let txns: Vec<usize> = steps.iter().map(|hop| hop.from).collect();
    Anomaly {
        steps: txns
            .iter()
            .map(|txn| format!(". T{txn} was {}", history.txn(*txn)))
            .collect(),
        txns,
        text: explain_steps(&steps, history),
    }
}

/// Joins a cycle's steps into a sentence, in which the last one contradicts the others.
fn explain_steps<R: Copy>(steps: &[Hop<R>], history: &impl Describe<R>) -> String {
    let is_long = steps.len() > MAX_EXPLAINED;
    let mut text = String::new();
    if is_long {
        let names = steps
            .iter()
            .map(|hop| format!("T{}", hop.from))
            .collect::<Vec<_>>()
            .join(", ");
        text = format!("{names} took effect in this order");
    }

    for (index, &Hop { from, to, edge }) in steps.iter().enumerate() {
        let is_last = index + 1 == steps.len();
        if is_long && !is_last {
            continue;
        }

        text += match index {
            0 => "",
            _ if is_last => ", but ",
            _ => ", ",
        };
        text += &match edge.reason {
            Some(reason) => {
                let reason = history.dependency(from, to, reason);
                format!("{reason}, so T{from} came before T{to}")
            }
            None if edge.kind == Kind::Session => {
                format!("one client sent T{from} before T{to}")
            }
            None => format!("T{from} ended before T{to} began"),
        };
    }

    text
}

#[cfg(test)]
mod tests;
