//! Finds cycles in a directed graph, for the transaction checkers.
//!
//! Nodes are numbered from 0, and `edges[n]` lists node n's successors. Both functions take linear
//! time.

use std::collections::{BTreeMap, VecDeque};

/// The strongly connected components with at least two nodes. Each is sorted, and they are ordered
/// by their first node.
///
/// This is Tarjan's algorithm ("Depth-first search and linear graph algorithms", 1972). It uses an
/// explicit stack, because recursion would overflow on a chain of a hundred thousand transactions.
pub fn components(edges: &[Vec<usize>]) -> Vec<Vec<usize>> {
    let mut search = Tarjan {
        edges,
        discovered: vec![UNSEEN; edges.len()],
        low: vec![UNSEEN; edges.len()],
        is_on_stack: vec![false; edges.len()],
        ..Tarjan::default()
    };
    for root in 0..edges.len() {
        if search.discovered[root] == UNSEEN {
            search.explore(root);
        }
    }

    search.components.sort();
    search.components
}

/// The discovery index of a node that the search has not reached.
const UNSEEN: usize = usize::MAX;

/// The state of the depth-first search in [`components`].
#[derive(Default)]
struct Tarjan<'a> {
    edges: &'a [Vec<usize>],
    /// Each node's discovery index: how many nodes were reached before it.
    discovered: Vec<usize>,
    next_index: usize,
    /// The lowest discovery index that each node is known to reach back to.
    low: Vec<usize>,
    /// The discovered nodes whose component is not complete yet.
    stack: Vec<usize>,
    is_on_stack: Vec<bool>,
    components: Vec<Vec<usize>>,
}

impl Tarjan<'_> {
    /// Finds the components among the unseen nodes that `root` reaches.
    fn explore(&mut self, root: usize) {
        // The path from the root, with the number of edges followed so far from each node.
        let mut path = vec![(root, 0)];
        while let Some((node, followed)) = path.pop() {
            if followed == 0 {
                self.discover(node);
            }

            if let Some(&next) = self.edges[node].get(followed) {
                path.push((node, followed + 1));
                if self.discovered[next] == UNSEEN {
                    path.push((next, 0));
                } else if self.is_on_stack[next] {
                    self.low[node] = self.low[node].min(self.discovered[next]);
                }
                continue;
            }

            // No edge is left. Whatever the node reaches, its parent reaches too.
            if let Some(&(parent, _)) = path.last() {
                self.low[parent] = self.low[parent].min(self.low[node]);
            }

            // A node with no way back to an earlier one is the first of its component.
            if self.low[node] == self.discovered[node] {
                self.pop_component(node);
            }
        }
    }

    fn discover(&mut self, node: usize) {
        self.discovered[node] = self.next_index;
        self.low[node] = self.next_index;
        self.next_index += 1;

        self.stack.push(node);
        self.is_on_stack[node] = true;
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
    let mut from = BTreeMap::new();
    let mut queue = VecDeque::from([start]);
    while let Some(node) = queue.pop_front() {
        for &next in &edges[node] {
            if next == start {
                let mut path = vec![node];
                while let Some(&before) = path.last().and_then(|last| from.get(last)) {
                    path.push(before);
                }
                path.reverse();
                return path;
            }
            if !from.contains_key(&next) && component.binary_search(&next).is_ok() {
                from.insert(next, node);
                queue.push_back(next);
            }
        }
    }
    Vec::new()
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

    fn graph(nodes: usize, pairs: &[(usize, usize)]) -> Vec<Vec<usize>> {
        let mut edges = vec![Vec::new(); nodes];
        for &(from, to) in pairs {
            edges[from].push(to);
        }
        edges
    }

    #[test]
    fn a_graph_without_cycles_has_no_components() {
        let edges = graph(4, &[(0, 1), (0, 2), (1, 3), (2, 3)]);
        assert_eq!(components(&edges), [[0; 0]; 0]);
    }

    #[test]
    fn disjoint_cycles_are_separate_components() {
        let pairs = [(5, 1), (1, 3), (3, 5), (3, 2), (2, 4), (4, 2), (0, 1)];
        let edges = graph(6, &pairs);
        assert_eq!(components(&edges), [vec![1, 3, 5], vec![2, 4]]);
    }

    #[test]
    fn finds_the_shortest_cycle_in_a_component() {
        let edges = graph(5, &[(0, 1), (1, 2), (2, 3), (3, 0), (1, 4), (4, 0)]);
        let all = components(&edges);
        assert_eq!(all, [[0, 1, 2, 3, 4]]);
        assert_eq!(cycle(&edges, &all[0]), [0, 1, 4]);
    }

    #[test]
    fn a_long_chain_does_not_overflow_the_stack() {
        let nodes = 200_000;
        let mut pairs: Vec<(usize, usize)> = (1..nodes).map(|node| (node - 1, node)).collect();
        assert_eq!(components(&graph(nodes, &pairs)).len(), 0);
        pairs.push((nodes - 1, 0));
        let edges = graph(nodes, &pairs);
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
            let found = components(&graph(nodes, &pairs));
            assert_eq!(found, expected, "for the edges {pairs:?}");
        }
    }
}
