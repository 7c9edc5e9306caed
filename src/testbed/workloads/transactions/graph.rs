//! Finds cycles in a directed graph, for the transaction checkers.
//!
//! Nodes are numbered from 0, and `edges[n]` lists node n's successors. All functions take linear
//! time.

use std::collections::{BTreeMap, VecDeque};

/// Builds a graph of `nodes` nodes from its edges, which are (from, to) pairs.
pub fn from_pairs(
    nodes: usize,
    pairs: impl IntoIterator<Item = (usize, usize)>,
) -> Vec<Vec<usize>> {
    let mut edges = vec![Vec::new(); nodes];
    for (from, to) in pairs {
        edges[from].push(to);
    }
    edges
}

/// The strongly connected components with at least two nodes. Each is sorted, and they are ordered
/// by their first node.
///
/// This is Tarjan's algorithm ("Depth-first search and linear graph algorithms", 1972). It uses an
/// explicit stack, because recursion would overflow on a chain of a hundred thousand transactions.
pub fn components(edges: &[Vec<usize>]) -> Vec<Vec<usize>> {
    let mut search = Tarjan {
        edges,
        discovered: vec![None; edges.len()],
        low: vec![0; edges.len()],
        is_on_stack: vec![false; edges.len()],
        ..Tarjan::default()
    };
    for root in 0..edges.len() {
        if search.discovered[root].is_none() {
            search.explore(root);
        }
    }

    search.components.sort();
    search.components
}

/// The state of the depth-first search in [`components`].
#[derive(Default)]
struct Tarjan<'a> {
    edges: &'a [Vec<usize>],
    /// Each reached node's discovery index: how many nodes were reached before it.
    discovered: Vec<Option<usize>>,
    next_index: usize,
    /// The lowest discovery index that each reached node is known to lead back to.
    low: Vec<usize>,
    /// The discovered nodes whose component is not complete yet.
    stack: Vec<usize>,
    is_on_stack: Vec<bool>,
    components: Vec<Vec<usize>>,
}

/// A node on the current path of the depth-first search.
struct Visit<'a> {
    node: usize,
    /// The node's successors that the search has yet to try.
    untried: std::slice::Iter<'a, usize>,
}

impl<'a> Tarjan<'a> {
    /// Finds the components among the undiscovered nodes that `root` reaches.
    fn explore(&mut self, root: usize) {
        let mut path = vec![self.discover(root)];
        while let Some(visit) = path.last_mut() {
            let node = visit.node;
            let Some(&next) = visit.untried.next() else {
                path.pop();
                self.leave(node, path.last().map(|parent| parent.node));
                continue;
            };

            match self.discovered[next] {
                None => path.push(self.discover(next)),
                // The edge leads back into a component that is still being explored.
                Some(index) if self.is_on_stack[next] => self.low[node] = self.low[node].min(index),
                // The edge leads into a complete component, from which there is no way back.
                Some(_) => {}
            }
        }
    }

    /// Gives `node` its discovery index, and begins the visit to it.
    fn discover(&mut self, node: usize) -> Visit<'a> {
        self.discovered[node] = Some(self.next_index);
        self.low[node] = self.next_index;
        self.next_index += 1;

        self.stack.push(node);
        self.is_on_stack[node] = true;

        let untried = self.edges[node].iter();
        Visit { node, untried }
    }

    /// Ends the visit to `node`, once all its edges have been tried.
    fn leave(&mut self, node: usize, parent: Option<usize>) {
        // Whatever the node reaches, its parent reaches too.
        if let Some(parent) = parent {
            self.low[parent] = self.low[parent].min(self.low[node]);
        }

        // A node with no way back to an earlier one is the first of its component.
        if self.discovered[node] == Some(self.low[node]) {
            self.pop_component(node);
        }
    }

    /// Takes `first` and everything above it off the stack, as one component.
    fn pop_component(&mut self, first: usize) {
        let position = self.stack.iter().rposition(|&node| node == first);
        let mut component = self.stack.split_off(position.unwrap_or(0));
        for &member in &component {
            self.is_on_stack[member] = false;
        }

        if component.len() > 1 {
            component.sort_unstable();
            self.components.push(component);
        }
    }
}

/// The shortest cycle through a component's first node. It starts at that node and has no repeats.
pub fn cycle(edges: &[Vec<usize>], component: &[usize]) -> Vec<usize> {
    let Some(&start) = component.first() else {
        return Vec::new();
    };

    // The search is breadth-first, so the first edge back to the start closes a shortest cycle.
    let mut predecessors = BTreeMap::new();
    let mut queue = VecDeque::from([start]);
    while let Some(node) = queue.pop_front() {
        for &next in &edges[node] {
            if next == start {
                return path_to(node, &predecessors);
            }
            if !predecessors.contains_key(&next) && component.binary_search(&next).is_ok() {
                predecessors.insert(next, node);
                queue.push_back(next);
            }
        }
    }
    Vec::new()
}

/// The path that ends at `last`, and starts at the node without a predecessor.
fn path_to(last: usize, predecessors: &BTreeMap<usize, usize>) -> Vec<usize> {
    let backwards = std::iter::successors(Some(last), |node| predecessors.get(node).copied());
    let mut path: Vec<usize> = backwards.collect();
    path.reverse();
    path
}

#[cfg(test)]
pub mod tests {
    use super::*;

    /// Whether each node reaches each other one, by the Floyd-Warshall algorithm.
    pub fn closure(count: usize, edges: &[(usize, usize)]) -> Vec<Vec<bool>> {
        let mut reaches = vec![vec![false; count]; count];
        edges
            .iter()
            .for_each(|&(from, to)| reaches[from][to] = true);
        for via in 0..count {
            for from in 0..count {
                for to in 0..count {
                    reaches[from][to] |= reaches[from][via] && reaches[via][to];
                }
            }
        }
        reaches
    }

    #[test]
    fn a_graph_without_cycles_has_no_components() {
        let edges = from_pairs(4, [(0, 1), (0, 2), (1, 3), (2, 3)]);
        assert_eq!(components(&edges), [[0; 0]; 0]);
    }

    #[test]
    fn disjoint_cycles_are_separate_components() {
        let pairs = [(5, 1), (1, 3), (3, 5), (3, 2), (2, 4), (4, 2), (0, 1)];
        let edges = from_pairs(6, pairs);
        assert_eq!(components(&edges), [vec![1, 3, 5], vec![2, 4]]);
    }

    #[test]
    fn finds_the_shortest_cycle_in_a_component() {
        let edges = from_pairs(5, [(0, 1), (1, 2), (2, 3), (3, 0), (1, 4), (4, 0)]);
        let all = components(&edges);
        assert_eq!(all, [[0, 1, 2, 3, 4]]);
        assert_eq!(cycle(&edges, &all[0]), [0, 1, 4]);
    }

    #[test]
    fn a_long_chain_does_not_overflow_the_stack() {
        let nodes = 200_000;
        let mut pairs: Vec<(usize, usize)> = (1..nodes).map(|node| (node - 1, node)).collect();
        assert_eq!(components(&from_pairs(nodes, pairs.clone())).len(), 0);
        pairs.push((nodes - 1, 0));
        let edges = from_pairs(nodes, pairs);
        let all = components(&edges);
        assert_eq!(all[0].len(), nodes);
        assert_eq!(cycle(&edges, &all[0]).len(), nodes);
    }

    #[test]
    fn components_match_mutual_reachability() {
        let mut rng = crate::support::rng::Rng::new(1, "graphs");
        for _ in 0..200 {
            let nodes = 2 + rng.below(7) as usize;
            let mut draw = || rng.below(nodes as u64) as usize;
            let pairs: Vec<_> = (0..nodes + 2).map(|_| (draw(), draw())).collect();
            let reaches = closure(nodes, &pairs);
            let both = |a: usize, b: usize| a == b || reaches[a][b] && reaches[b][a];
            let mut expected: Vec<Vec<usize>> = (0..nodes)
                .map(|node| (0..nodes).filter(|&other| both(node, other)).collect())
                .filter(|component: &Vec<usize>| component.len() > 1)
                .collect();
            expected.sort();
            expected.dedup();
            let found = components(&from_pairs(nodes, pairs.clone()));
            assert_eq!(found, expected, "for the edges {pairs:?}");
        }
    }
}
