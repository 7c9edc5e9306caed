//! Dependencies between transactions, and the cycles that a consistency model forbids.
//!
//! A dependency means that one transaction came before another one. If the dependencies form a
//! cycle, the transactions have no order. The search has two steps:
//!
//! 1. It finds the strongly connected *components* of the graph: in a component, every transaction
//!    leads to every other one. All cycles are within components. This takes linear time, and
//!    without components the search ends here.
//! 2. It looks for the shortest cycle of each component, and reports it. This can take quadratic
//!    time, so it has a limit ([`MAX_STEPS`]).
//!
//! Transactions are numbered in the order in which they began. So all transactions that began after
//! the end of another one have numbers from a certain one on. The order in real time thus needs one
//! edge for each transaction, not one for each pair.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

use super::anomalies::{Anomalies, Anomaly};
use super::models::{Consistency, Cycle, Order};
use crate::workloads::AnomalyKind;
use crate::workloads::transactions::graph;

/// The maximum number of edges that the search for the shortest cycles follows, in all components
/// together. In each component, at least one search is complete. A hundred million edges take about
/// a second.
const MAX_STEPS: usize = 100_000_000;

/// The maximum number of dependencies. More of them would need more than half a gibibyte.
const MAX_EDGES: usize = 5_000_000;

/// The kind of a dependency.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The second transaction overwrote a version of the first one (*ww*).
    WriteWrite,
    /// The second transaction read a version of the first one (*wr*).
    WriteRead,
    /// The second transaction overwrote a version that the first one had read (*rw*).
    ReadWrite,
    /// One client sent the first transaction and then the second one.
    Session,
    /// The first transaction ended before the second one began.
    RealTime,
}

/// A dependency of the transaction `to` on another one. `R` is the checker's reason.
#[derive(Clone, Copy, Debug)]
struct Edge<R> {
    to: usize,
    kind: Kind,
    reason: Option<R>,
}

/// The client and the time of a transaction.
#[derive(Clone, Copy, Debug)]
pub struct Span {
    /// The client that sent it.
    pub client: usize,
    /// The number of transactions that had begun when this one was acknowledged. `None` if its
    /// outcome is unknown.
    pub ended: Option<usize>,
}

/// The words for a problem. Each checker has its own.
pub trait Describe<R> {
    /// The reason why transaction `from` came before transaction `to`.
    fn dependency(&self, from: usize, to: usize, reason: R) -> String;

    /// The steps of a transaction.
    fn txn(&self, number: usize) -> String;
}

/// All dependencies of a history.
#[derive(Debug)]
pub struct Dependencies<R> {
    edges: Vec<Vec<Edge<R>>>,
    /// For each transaction, the number of the first one that began after its end.
    next: Vec<Option<usize>>,
    /// The number of all dependencies, including those beyond [`MAX_EDGES`], which are not stored.
    count: usize,
}

/// A step of a cycle: two transactions, and the dependency of the second one on the first one.
type Step<R> = (usize, usize, Edge<R>);

/// A state of the search: twice the number of a transaction, plus 1 if an edge of the kind
/// [`Kind::ReadWrite`] was followed. Only [`Cycle::ReadSkew`] and [`Cycle::LongFork`] need the
/// difference, because they restrict these edges.
type State = usize;

/// The edges of which a cycle may consist.
#[derive(Clone, Copy)]
struct Rule {
    cycle: Cycle,
    order: Order,
}

impl Rule {
    /// Whether a cycle may have an edge of this kind.
    fn allows(self, kind: Kind) -> bool {
        match kind {
            Kind::WriteWrite => true,
            Kind::WriteRead => self.cycle >= Cycle::CircularFlow,
            Kind::ReadWrite => self.cycle >= Cycle::ReadSkew,
            // The order in real time includes the order of each client.
            Kind::Session => self.order == Order::Session,
            Kind::RealTime => self.order == Order::RealTime,
        }
    }

    /// The state after an edge of this kind to transaction `to`. `None` if no cycle may continue
    /// with this edge.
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
    /// The dependencies that follow from the spans alone. A transaction that did not happen has no
    /// span.
    pub fn new(spans: &[Option<Span>]) -> Dependencies<R> {
        let mut dependencies = Dependencies {
            edges: spans.iter().map(|_| Vec::new()).collect(),
            next: spans.iter().map(|span| span.as_ref()?.ended).collect(),
            count: 0,
        };
        // Each client's last transaction.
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

    /// Adds a dependency: transaction `from` came before transaction `to`. Nothing is added if both
    /// are the same transaction.
    pub fn add(&mut self, from: usize, to: usize, kind: Kind, reason: R) {
        self.count += 1;
        if from != to && self.count <= MAX_EDGES {
            let reason = Some(reason);
            self.edges[from].push(Edge { to, kind, reason });
        }
    }

    /// Whether no transaction depends on another one. `order` decides whether an order in time
    /// counts.
    pub fn is_empty(&self, order: Order) -> bool {
        let rule = Rule {
            cycle: Cycle::WriteSkew,
            order,
        };
        let has_next = |next: &Option<usize>| next.is_some_and(|next| next < self.edges.len());
        let has_order = order == Order::RealTime && self.next.iter().any(has_next);
        let mut edges = self.edges.iter().flatten();
        !has_order && !edges.any(|edge| rule.allows(edge.kind))
    }

    /// Reports one forbidden cycle of each component. It looks for the kinds that most models
    /// forbid first. Returns `false` if there may be more cycles because a limit was reached.
    pub fn report_cycles(
        &self,
        models: Consistency,
        anomalies: &mut Anomalies,
        history: &impl Describe<R>,
    ) -> bool {
        let everything = Rule {
            cycle: Cycle::WriteSkew,
            order: Order::RealTime,
        };
        let is_complete = self.count <= MAX_EDGES;
        if self.components(everything).is_empty() {
            return is_complete;
        }
        let mut search = Search::new(self);
        let mut is_reported = vec![false; self.edges.len()];
        let mut found: Vec<Vec<Step<R>>> = Vec::new();
        for order in Order::ALL {
            for cycle in Cycle::ALL {
                // The search for a wider rule finds these cycles, too.
                let is_covered = match (cycle, order) {
                    (_, Order::Session) => models.forbids(cycle, Order::RealTime),
                    (Cycle::ReadSkew, _) => models.forbids(Cycle::LongFork, order),
                    _ => false,
                };
                if !models.forbids(cycle, order) || is_covered {
                    continue;
                }
                let rule = Rule { cycle, order };
                for component in self.components(rule) {
                    if component.iter().any(|state| is_reported[state / 2]) {
                        continue;
                    }
                    if let Some(steps) = search.shortest_cycle(rule, &component) {
                        found.push(steps);
                        component
                            .iter()
                            .for_each(|state| is_reported[state / 2] = true);
                    }
                }
            }
        }
        found.sort_by_key(Vec::len);
        for steps in found {
            let (cycle, order) = classify(&steps);
            anomalies.add_anomaly(AnomalyKind::Cycle(cycle, order), describe(&steps, history));
        }
        search.is_complete && is_complete
    }

    /// The components of the graph with the edges that this rule allows.
    fn components(&self, rule: Rule) -> Vec<Vec<State>> {
        // Each read skew is also a long fork, and the search for the cycle is stricter.
        let cycle = match rule.cycle {
            Cycle::ReadSkew => Cycle::LongFork,
            cycle => cycle,
        };
        let rule = Rule { cycle, ..rule };
        let count = self.edges.len();
        // After the states of the transactions, the graph has a point in time for the beginning of
        // each transaction. It leads to the transaction and to the next point.
        let point = |number: usize| 2 * count + number;
        let mut successors: Vec<Vec<usize>> = Vec::with_capacity(3 * count);
        for (number, edges) in self.edges.iter().enumerate() {
            for state in [2 * number, 2 * number + 1] {
                let followed = edges
                    .iter()
                    .filter_map(|edge| rule.follow(state, edge.kind, edge.to));
                let next = self.next[number].filter(|&next| next < count);
                let next = next.filter(|_| rule.allows(Kind::RealTime)).map(point);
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

/// The search for the shortest cycle of a component.
struct Search<'a, R> {
    graph: &'a Dependencies<R>,
    /// For each state, whether it belongs to the component.
    is_member: Vec<bool>,
    /// For each state that the search has reached, the state before it and the edge.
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
            reached: vec![None; states],
            steps_left: MAX_STEPS,
            is_complete: true,
        }
    }

    /// The shortest cycle that the search finds in this component. `None` if there is none, or if
    /// the search has reached its limit.
    fn shortest_cycle(&mut self, rule: Rule, component: &[State]) -> Option<Vec<Step<R>>> {
        let is_skew = rule.cycle == Cycle::ReadSkew;
        let mut starts: Vec<(Reverse<usize>, State)> = Vec::new();
        for &state in component {
            // The search for a read skew moves between both states of a transaction.
            let first = if is_skew { state / 2 * 2 } else { state };
            self.is_member[first..=first + usize::from(is_skew)].fill(true);
            let edges = self.graph.edges[state / 2].iter();
            let edges = edges.filter(|edge| match rule.cycle {
                // A read skew has exactly one such edge, and the search begins there.
                Cycle::ReadSkew => edge.kind == Kind::ReadWrite,
                _ => edge.to < state / 2 && rule.allows(edge.kind),
            });
            // Each cycle has an edge back to a transaction that began earlier. The search begins
            // with the longest one, which shows the problem best.
            let back = edges.map(|edge| (state / 2).saturating_sub(edge.to)).max();
            starts.extend(back.map(|back| (Reverse(back), first)));
        }
        starts.sort_unstable();
        starts.dedup();
        let mut best: Option<Vec<Step<R>>> = None;
        for (_, start) in starts {
            let is_short = best.as_ref().is_some_and(|best| best.len() == 2);
            if is_short || best.is_some() && self.steps_left == 0 {
                break;
            }
            if is_skew && self.steps_left == 0 {
                self.is_complete = false;
                break;
            }
            let target = start + usize::from(is_skew);
            let max = best.as_ref().map_or(usize::MAX, |best| best.len() - 1);
            best = self.shortest_path(rule, start, target, max).or(best);
        }
        for &state in component {
            self.is_member[state / 2 * 2] = false;
            self.is_member[state / 2 * 2 + 1] = false;
        }
        best
    }

    /// The shortest path between two states of the component, if it has at most `max` steps.
    fn shortest_path(
        &mut self,
        rule: Rule,
        start: State,
        target: State,
        max: usize,
    ) -> Option<Vec<Step<R>>> {
        let count = self.graph.edges.len();
        let mut queue = VecDeque::from([(start, 0)]);
        let mut touched = Vec::new();
        // All transactions from these numbers on were reached by real time, in the even and the odd
        // states.
        let mut later = [count; 2];
        while let Some((state, length)) = queue.pop_front() {
            if length == max || self.reached[target].is_some() {
                break;
            }
            let edges = &self.graph.edges[state / 2];
            let next = self.graph.next[state / 2].filter(|_| rule.allows(Kind::RealTime));
            let layer = rule.follow(state, Kind::RealTime, 0).unwrap_or(0);
            let (first, end) = (next.unwrap_or(count), later[layer]);
            later[layer] = end.min(first);
            let in_time = (first..end).map(|to| Edge {
                to,
                kind: Kind::RealTime,
                reason: None,
            });
            self.steps_left =
                (self.steps_left).saturating_sub(edges.len() + end.saturating_sub(first));
            for edge in edges.iter().copied().chain(in_time) {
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
        let mut path = Vec::new();
        let mut at = target;
        while let Some((before, edge)) = self.reached[at] {
            path.push((before / 2, at / 2, edge));
            at = before;
            if at == start {
                break;
            }
        }
        path.reverse();
        touched.iter().for_each(|&state| self.reached[state] = None);
        (!path.is_empty()).then_some(path)
    }
}

/// The kind of a cycle, and the weakest order in time that forbids it.
fn classify<R>(steps: &[Step<R>]) -> (Cycle, Order) {
    let has = |kind| steps.iter().any(|(.., edge)| edge.kind == kind);
    let is_read_write = |place: usize| steps[place % steps.len()].2.kind == Kind::ReadWrite;
    let mut read_writes = (0..steps.len()).filter(|&place| is_read_write(place));
    let cycle = match read_writes.clone().count() {
        0 if has(Kind::WriteRead) => Cycle::CircularFlow,
        0 => Cycle::DirtyWrite,
        1 => Cycle::ReadSkew,
        _ if read_writes.any(|place| is_read_write(place + 1)) => Cycle::WriteSkew,
        _ => Cycle::LongFork,
    };
    let order = match (has(Kind::RealTime), has(Kind::Session)) {
        (true, _) => Order::RealTime,
        (_, true) => Order::Session,
        _ => Order::Any,
    };
    (cycle, order)
}

/// The maximum number of transactions in a cycle whose order is explained step by step.
const MAX_EXPLAINED: usize = 4;

/// A cycle in words. The step that leads back furthest comes last. Of a long cycle only this one is
/// explained.
fn describe<R: Copy>(steps: &[Step<R>], history: &impl Describe<R>) -> Anomaly {
    let back = |&place: &usize| steps[place].0.saturating_sub(steps[place].1);
    let last = (0..steps.len()).max_by_key(back).unwrap_or(0);
    let mut steps = steps.to_vec();
    steps.rotate_left(last + 1);
    let mut text = String::new();
    if steps.len() > MAX_EXPLAINED {
        let names = steps.iter().map(|(from, ..)| format!("T{from}"));
        let names = names.collect::<Vec<_>>().join(", ");
        text = format!("{names} took effect in this order");
    }
    for (place, &(from, to, edge)) in steps.iter().enumerate() {
        if place + 1 < steps.len() && steps.len() > MAX_EXPLAINED {
            continue;
        }
        text += match place {
            0 => "",
            _ if place + 1 == steps.len() => ", but ",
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
    let txns: Vec<usize> = steps.iter().map(|(from, ..)| *from).collect();
    let spelled = txns.iter();
    let spelled = spelled.map(|txn| format!(". T{txn} was {}", history.txn(*txn)));
    Anomaly {
        steps: spelled.collect(),
        txns,
        text,
    }
}

#[cfg(test)]
mod tests;
