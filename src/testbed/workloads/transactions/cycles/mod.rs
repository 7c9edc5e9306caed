//! Dependencies between transactions, and the cycles that a consistency model forbids.
//!
//! The transactions in a cycle of [dependencies](super) cannot be ordered. The search has two
//! steps:
//!
//! 1. Find the graph's strongly connected *components*, which contain all cycles. This takes linear
//!    time, and if there are none, we are done.
//! 2. Report each component's shortest cycle. This can take quadratic time, so the [search] has a
//!    budget.
//!
//! Transactions are numbered in start order, so those that began after a given one ended form a
//! suffix. Real-time order therefore needs one edge per transaction, not one per pair.

mod describe;
mod rule;
mod search;

use std::collections::BTreeMap;

use super::anomalies::Anomalies;
use super::graph;
use super::models::{Consistency, Cycle, Order};
pub use describe::Describe;
use describe::{classify, describe};
use rule::{Rule, State};
use search::Search;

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

/// An edge to a dependent transaction.
#[derive(Clone, Copy, Debug)]
struct Edge<R> {
    to: usize,
    kind: Kind,
    /// The checker's reason for the edge, or `None` if it follows from timing alone.
    reason: Option<R>,
}

/// A step in a cycle, from one transaction along one of its edges.
#[derive(Clone, Copy)]
struct Hop<R> {
    from: usize,
    edge: Edge<R>,
}

/// Who sent a transaction, and when it ended.
#[derive(Clone, Copy, Debug)]
pub struct Span {
    pub client: usize,
    /// The number of transactions that had begun when this one was acknowledged. `None` if its
    /// outcome is unknown.
    pub ended: Option<usize>,
}

/// A history's dependency graph. Its lists are indexed by transaction number.
#[derive(Debug)]
pub struct Dependencies<R> {
    /// Each transaction's outgoing edges, except for those of real time.
    edges: Vec<Vec<Edge<R>>>,
    /// Each transaction's [`Span::ended`], from which its real-time edges follow.
    ended: Vec<Option<usize>>,
    /// Includes dependencies beyond [`MAX_EDGES`], which are not stored.
    count: usize,
}

impl<R: Copy> Dependencies<R> {
    /// Creates a graph with only the dependencies that follow from timing. `spans` gives each
    /// transaction's client and end, or `None` for a transaction that did not happen.
    ///
    /// A *session* edge leads from each of a client's transactions to its next one. Real-time edges
    /// are not stored, since the search derives them from `ended`. Neither kind has a `reason`,
    /// which describes the reads and writes behind an edge.
    pub fn new(spans: &[Option<Span>]) -> Dependencies<R> {
        let mut dependencies = Dependencies {
            edges: spans.iter().map(|_| Vec::new()).collect(),
            ended: spans.iter().map(|span| span.as_ref()?.ended).collect(),
            count: 0,
        };

        let mut last_by_client: BTreeMap<usize, usize> = BTreeMap::new();
        for (number, span) in spans.iter().enumerate() {
            let Some(span) = span else { continue };

            // A transaction with an unknown outcome, such as a timeout, gets no session edges. As
            // in Jepsen, the client's next transaction starts a new session.
            if span.ended.is_none() {
                last_by_client.remove(&span.client);
                continue;
            }

            let previous = last_by_client.insert(span.client, number);
            if let Some(previous) = previous {
                dependencies.edges[previous].push(Edge {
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

    fn txn_count(&self) -> usize {
        self.edges.len()
    }

    /// The first transaction that began after `txn` ended, if there is one and `rule` allows
    /// real-time edges. Such an edge leads to it and to every later transaction.
    fn first_after(&self, txn: usize, rule: Rule) -> Option<usize> {
        self.ended[txn].filter(|&next| next < self.txn_count() && rule.allows(Kind::RealTime))
    }

    /// Whether no transaction depends on another. `order` selects which timing edges count.
    pub fn is_empty(&self, order: Order) -> bool {
        let rule = Rule::broadest(order);
        let has_edge = |txn: usize| {
            let mut edges = self.edges[txn].iter();
            self.first_after(txn, rule).is_some() || edges.any(|edge| rule.allows(edge.kind))
        };
        !(0..self.txn_count()).any(has_edge)
    }

    /// Reports one forbidden cycle per component, preferring the kinds that the most models forbid.
    /// Returns `false` if a limit was reached, so there may be more.
    pub fn report_cycles(
        &self,
        models: Consistency,
        anomalies: &mut Anomalies,
        history: &impl Describe<R>,
    ) -> bool {
        let has_all_edges = self.count <= MAX_EDGES;

        // If even the broadest rule finds no cycle, no other will.
        if self.components(Rule::broadest(Order::RealTime)).is_empty() {
            return has_all_edges;
        }

        // The problem for each kind of cycle quotes only the first, so put the shortest first.
        let mut search = Search::new(self);
        let mut cycles = search.forbidden_cycles(models);
        cycles.sort_by_key(Vec::len);
        for hops in cycles {
            anomalies.add_anomaly(classify(&hops), describe(&hops, history));
        }
        search.is_complete && has_all_edges
    }

    /// The strongly connected components of the subgraph that `rule` allows. Each is sorted.
    fn components(&self, rule: Rule) -> Vec<Vec<State>> {
        // A read skew does not end in the state that it started in, so it is no cycle of states.
        // But it is also a long fork, which is one. The cycle search applies the stricter rule.
        let cycle = match rule.cycle {
            Cycle::ReadSkew => Cycle::LongFork,
            cycle => cycle,
        };
        let successors = self.successors(Rule { cycle, ..rule });

        // The nodes after the states only stand for points in time, so leave them out.
        let state_count = State::count(self.txn_count());
        let to_states = |nodes: Vec<usize>| -> Vec<State> {
            let states = nodes.into_iter().filter(|&node| node < state_count);
            states.map(State::from_index).collect()
        };
        let components = graph::components(&successors);
        components.into_iter().map(to_states).collect()
    }

    /// Lists each node's successors in the subgraph that `rule` allows.
    ///
    /// The first nodes are the [`State`]s, by index. If real time counts, one more node stands for
    /// each transaction's start. These form a chain, so that a single edge into the chain reaches
    /// every transaction that began later:
    ///
    /// ```text
    /// T0 ──▶ start of T2 ──▶ start of T3 ──▶ ...
    ///             ▼               ▼
    ///             T2              T3
    /// ```
    fn successors(&self, rule: Rule) -> Vec<Vec<usize>> {
        let txn_count = self.txn_count();
        let start_node = |txn: usize| State::count(txn_count) + txn;
        let mut successors = Vec::with_capacity(State::count(txn_count) + txn_count);

        for (txn, edges) in self.edges.iter().enumerate() {
            let into_chain = self.first_after(txn, rule).map(start_node);
            for state in State::both(txn) {
                let followed = edges.iter().filter_map(|edge| rule.follow(state, edge));
                successors.push(followed.map(State::index).chain(into_chain).collect());
            }
        }

        if rule.allows(Kind::RealTime) {
            for txn in 0..txn_count {
                let own_txn = State::plain(txn).index();
                let next_start = (txn + 1 < txn_count).then(|| start_node(txn + 1));
                successors.push(std::iter::once(own_txn).chain(next_start).collect());
            }
        }
        successors
    }
}

#[cfg(test)]
mod tests;
