//! Partial partitions: some links are cut, but the nodes do not fall into separate groups.
//!
//! These shapes are known to cause trouble for elections and routing (Alfatafta et al., "Toward a
//! Generic Fault Tolerance Technique for Partial Network Partitioning", 2020).

use hubcast::consensus::MAX_VOTERS;
use hubcast::tree;

use super::draw::pick;
use super::{FaultEffect, Plan};
use crate::support::rng::Rng;

impl Plan {
    /// Draws a partial partition of a random shape. In a small cluster it may cut nothing.
    pub(super) fn draw_graph(&self, rng: &mut Rng) -> FaultEffect {
        // Each node gets a random position. Several shapes also single out one voter.
        let mut position: Vec<usize> = (0..self.nodes).collect();
        rng.shuffle(&mut position);
        let voters = self.nodes.min(MAX_VOTERS) as u64;
        let voter = rng.below(voters) as usize;
        let is_left = |node: usize| position[node].is_multiple_of(2);

        match rng.below(9) {
            // Two sides, and only the voter reaches both.
            0 => self.cut_where("bridge", |a, b| {
                a != voter && b != voter && is_left(a) != is_left(b)
            }),
            // Each node reaches only those next to its position.
            1 => self.cut_where("chain", |a, b| position[a].abs_diff(position[b]) > 1),
            // Only the voter's links work.
            2 => self.cut_where("star", |a, b| a != voter && b != voter),
            // Node 0, the root of the tree along which values spread, reaches only the voter.
            3 => self.cut_where("root-with-one-link", |a, b| {
                a.min(b) == 0 && a.max(b) != voter
            }),
            // One node cannot reach its parent in that tree.
            4 | 5 => self.draw_cut_tree_link(rng),
            // The voter either cannot receive or cannot send.
            6 => {
                if rng.chance(0.5) {
                    self.cut_where("deaf-voter", |_, dest| dest == voter)
                } else {
                    self.cut_where("mute-voter", |src, _| src == voter)
                }
            }
            _ => self.draw_random_graph(rng),
        }
    }

    /// Cuts the link between one node and its parent. Half of the time, that node is a hub other
    /// than the root, or node 1 if there is only one hub.
    fn draw_cut_tree_link(&self, rng: &mut Rng) -> FaultEffect {
        let hubs = self.hubs().max(2).min(self.nodes);
        let candidates = pick(rng, &[hubs, self.nodes]);

        // The root has no parent, so it is drawn only if it is alone.
        let below_root = candidates.max(2) as u64 - 1;
        let child = candidates - 1 - rng.below(below_root) as usize;
        let parent = tree::place(self.nodes, self.hubs(), child).parent;
        self.cut_where("one-link", |a, b| {
            Some(a.min(b)) == parent && a.max(b) == child
        })
    }

    /// Cuts each link with the same probability, which is between 10% and 90%.
    fn draw_random_graph(&self, rng: &mut Rng) -> FaultEffect {
        let cut_chance = 0.1 + 0.8 * rng.fraction();
        let salt = rng.next();
        self.cut_where("random-graph", |a, b| {
            // Both directions get the same seed, and so the same fate.
            let link = a.min(b) * self.nodes + a.max(b);
            Rng::new(salt ^ link as u64, "link").chance(cut_chance)
        })
    }

    /// Builds a partition that cuts every (source, destination) pair matching `is_cut`.
    pub(super) fn cut_where(
        &self,
        name: &'static str,
        mut is_cut: impl FnMut(usize, usize) -> bool,
    ) -> FaultEffect {
        let directions = (0..self.nodes)
            .flat_map(|a| (0..self.nodes).map(move |b| (a, b)))
            .filter(|&(a, b)| a != b && is_cut(a, b));
        FaultEffect::Partition(name, directions.collect())
    }
}
