//! The search for a short cycle in each strongly connected component of the dependency graph. The
//! shorter a cycle is, the easier it is for the user to follow.
//!
//! Two kinds of edge are special. Some kinds of cycle limit their [rw](Kind::ReadWrite) edges, and
//! there are too many [real-time](Kind::RealTime) edges to store, so the search generates them as
//! it goes.
//!
//! A [`Rule`] says which kind of cycle to look for, and so which edges a path may follow. To apply
//! the limit on rw edges, the search moves between [states](State), of which each transaction has
//! two.

use std::cmp::Reverse;
use std::collections::VecDeque;

use super::rule::{Rule, State};
use super::{Dependencies, Edge, Hop, Kind};
use crate::workloads::transactions::models::{Consistency, Cycle, Order};

/// The total edge budget for the shortest-cycle search. At least one search per component always
/// completes. A hundred million edges take about a second.
const MAX_STEPS: usize = 100_000_000;

/// The length of the shortest possible cycle, since no transaction depends on itself.
const MIN_HOPS: usize = 2;

/// The search for short cycles. Its tables are indexed by [`State::index`], and cleared after each
/// use.
pub(super) struct Search<'a, R> {
    graph: &'a Dependencies<R>,
    /// Whether each state is in the current component.
    is_member: Vec<bool>,
    /// One past the current component's last transaction. Real-time edges are followed up to here.
    end: usize,
    /// The predecessor and edge by which each state was reached.
    reached: Vec<Option<(State, Edge<R>)>>,
    steps_left: usize,
    /// Whether every component so far has yielded a cycle, or was shown to have none.
    pub is_complete: bool,
}

/// The first transaction that real-time edges have reached, for each of its two states. They have
/// then reached every later one too, so a path search need not follow those edges again.
struct RealTimeReach {
    plain: usize,
    after_rw: usize,
}

impl<'a, R: Copy> Search<'a, R> {
    pub fn new(graph: &'a Dependencies<R>) -> Search<'a, R> {
        let states = State::count(graph.txn_count());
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
    pub fn forbidden_cycles(&mut self, models: Consistency) -> Vec<Vec<Hop<R>>> {
        let mut is_reported = vec![false; self.graph.txn_count()];
        let mut cycles = Vec::new();
        for order in Order::ALL {
            for cycle in Cycle::ALL {
                let rule = Rule { cycle, order };
                if !rule.needs_search(models) {
                    continue;
                }

                for component in self.graph.components(rule) {
                    if component.iter().any(|state| is_reported[state.txn]) {
                        continue;
                    }
                    if let Some(hops) = self.search_component(rule, &component) {
                        cycles.push(hops);
                        for state in component {
                            is_reported[state.txn] = true;
                        }
                    }
                }
            }
        }
        cycles
    }

    /// Confines the search to a sorted `component`, and returns the shortest cycle found in it.
    fn search_component(&mut self, rule: Rule, component: &[State]) -> Option<Vec<Hop<R>>> {
        self.end = component.last()?.txn + 1;
        for &state in component {
            if rule.cycle == Cycle::ReadSkew {
                // The component was found with the rule for long forks. A read skew may pass
                // through its transactions in either state.
                self.is_member[State::plain(state.txn).index()] = true;
                self.is_member[State::after_rw(state.txn).index()] = true;
            } else {
                self.is_member[state.index()] = true;
            }
        }

        let cycle = self.shortest_cycle(rule, component);

        for state in component.iter().flat_map(|state| State::both(state.txn)) {
            self.is_member[state.index()] = false;
        }
        cycle
    }

    /// Returns the shortest cycle found in `component`, as a list of hops (edges). It searches from
    /// one starting state after another, each time for a shorter cycle than the best so far.
    ///
    /// The searches use up the `steps_left` budget. Returns `None` if there is no cycle, or if the
    /// budget ran out before one was found. In the second case, it also clears `is_complete`.
    fn shortest_cycle(&mut self, rule: Rule, component: &[State]) -> Option<Vec<Hop<R>>> {
        let is_read_skew = rule.cycle == Cycle::ReadSkew;
        let mut best: Option<Vec<Hop<R>>> = None;
        for start in self.starts(rule, component) {
            let best_length = best.as_ref().map(Vec::len);
            if best_length == Some(MIN_HOPS) {
                break;
            }

            // Once the budget is used up, accept a cycle of any length. If none has been found yet,
            // go on, because the component contains one. The exception is a read skew: all of the
            // component's cycles may have several rw edges, so that search gives up.
            if self.steps_left == 0 {
                if best.is_some() {
                    break;
                }
                if is_read_skew {
                    self.is_complete = false;
                    break;
                }
            }

            // A read skew starts in a transaction's `plain` state and follows one rw edge, so it
            // ends in that transaction's `after_rw` state. Other cycles end where they started.
            let target = if is_read_skew {
                State::after_rw(start.txn)
            } else {
                start
            };
            let max_hops = best_length.map(|length| length - 1);
            if let Some(shorter) = self.shortest_path(rule, start, target, max_hops) {
                best = Some(shorter);
            }
        }
        best
    }

    /// The states of `component` to search from, the most promising first.
    ///
    /// Every cycle has an edge back to an earlier transaction, so a search can start there. The
    /// edge that goes furthest back comes first, since it illustrates the problem best.
    fn starts(&self, rule: Rule, component: &[State]) -> Vec<State> {
        let is_read_skew = rule.cycle == Cycle::ReadSkew;
        let mut starts = Vec::new();
        for &state in component {
            if let Some(distance) = self.furthest_back(rule, state.txn) {
                let start = if is_read_skew {
                    State::plain(state.txn)
                } else {
                    state
                };
                starts.push((Reverse(distance), start));
            }
        }

        starts.sort_unstable();
        starts.dedup();
        starts.into_iter().map(|(_, start)| start).collect()
    }

    /// By how many transactions an edge that can start a cycle at `txn` goes back, at most. Returns
    /// `None` if there is no such edge.
    fn furthest_back(&self, rule: Rule, txn: usize) -> Option<usize> {
        let can_start_cycle = |edge: &&Edge<R>| match rule.cycle {
            // A read skew has exactly one rw edge, so start the search there, wherever it leads.
            Cycle::ReadSkew => edge.kind == Kind::ReadWrite,
            _ => edge.to < txn && rule.allows(edge.kind),
        };
        let edges = self.graph.edges[txn].iter().filter(can_start_cycle);
        edges.map(|edge| txn.saturating_sub(edge.to)).max()
    }

    /// The shortest path from `start` to `target` within the current component, or `None` if there
    /// is no path of at most `max_hops` edges. If `start` is `target`, the path is a cycle.
    ///
    /// Each edge examined is charged to the `steps_left` budget. This search always finishes; the
    /// caller tests the budget before it starts another.
    fn shortest_path(
        &mut self,
        rule: Rule,
        start: State,
        target: State,
        max_hops: Option<usize>,
    ) -> Option<Vec<Hop<R>>> {
        // Each queued state has its distance from `start`, in hops.
        let mut queue = VecDeque::from([(start, 0)]);
        let mut visited = Vec::new();

        // A real-time edge to one transaction implies edges to all later ones. So it is enough to
        // remember the earliest one reached, and that mark starts past the component's last.
        let mut reach = RealTimeReach {
            plain: self.end,
            after_rw: self.end,
        };

        // The search is breadth-first, so the first path to reach the target is a shortest one.
        // `self.reached` records the state and the edge from which each state was first reached.
        // `start` has no such record until an edge leads back to it, which is how a cycle is found.
        while let Some((state, hops)) = queue.pop_front() {
            let has_arrived = self.reached[target.index()].is_some();
            if has_arrived || max_hops == Some(hops) {
                break;
            }

            let edges = &self.graph.edges[state.txn];
            let real_time_edges = self.take_real_time_edges(rule, state, &mut reach);
            let cost = edges.len() + real_time_edges.len();
            self.steps_left = self.steps_left.saturating_sub(cost);

            for edge in edges.iter().copied().chain(real_time_edges) {
                let Some(next) = rule.follow(state, &edge) else {
                    continue;
                };
                let is_in_component = self.is_member[next.index()];
                if is_in_component && self.reached[next.index()].is_none() {
                    self.reached[next.index()] = Some((state, edge));
                    visited.push(next);
                    queue.push_back((next, hops + 1));
                }
            }
        }
        let path = self.trace_back(start, target);

        // The next search reuses `self.reached`. That table covers the whole history, so it is
        // cheaper to clear only the visited entries.
        for state in visited {
            self.reached[state.index()] = None;
        }
        path
    }

    /// The real-time edges from `state` to transactions that no such edge has reached yet. Extends
    /// `reach` to cover them.
    fn take_real_time_edges(
        &self,
        rule: Rule,
        state: State,
        reach: &mut RealTimeReach,
    ) -> impl ExactSizeIterator<Item = Edge<R>> + use<R> {
        let reached_from = if rule.is_after_rw(state, Kind::RealTime) {
            &mut reach.after_rw
        } else {
            &mut reach.plain
        };

        let first = self.graph.first_after(state.txn, rule).unwrap_or(self.end);
        let unreached = first..*reached_from;
        *reached_from = first.min(*reached_from);

        unreached.map(|to| Edge {
            to,
            kind: Kind::RealTime,
            reason: None,
        })
    }

    /// The path by which the search got from `start` to `target`, if it did.
    fn trace_back(&self, start: State, target: State) -> Option<Vec<Hop<R>>> {
        let mut path = Vec::new();
        let mut at = target;
        while let Some((before, edge)) = self.reached[at.index()] {
            path.push(Hop {
                from: before.txn,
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
