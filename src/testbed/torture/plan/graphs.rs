//! Partial partitions: some links are cut, but the nodes do not fall into separate groups.
//!
//! These shapes are known to cause trouble for elections and routing (Alfatafta et al., "Toward a
//! Generic Fault Tolerance Technique for Partial Network Partitioning", 2020).

use hubcast::consensus::MAX_VOTERS;
use hubcast::tree;

use super::{FaultEffect, Plan};
use crate::support::rng::Rng;

impl Plan {
    /// Draws a partial partition. In a small cluster it may cut nothing.
    pub(super) fn draw_graph(&self, rng: &mut Rng) -> FaultEffect {
        let mut order: Vec<usize> = (0..self.nodes).collect();
        rng.shuffle(&mut order);
        let voters = self.nodes.min(MAX_VOTERS) as u64;
        let voter = rng.below(voters) as usize;
        let is_left = |node: usize| order[node].is_multiple_of(2);
        match rng.below(9) {
            0 => self.cut_where("bridge", |a, b| {
                a != voter && b != voter && is_left(a) != is_left(b)
            }),
            1 => self.cut_where("chain", |a, b| order[a].abs_diff(order[b]) > 1),
            2 => self.cut_where("star", |a, b| a != voter && b != voter),
            3 => self.cut_where("root-with-one-link", |a, b| {
                a.min(b) == 0 && a.max(b) != voter
            }),
            4 | 5 => {
                let candidates = [self.hubs().max(2).min(self.nodes), self.nodes];
                let count = candidates[rng.below(2) as usize];
                let child = count - 1 - rng.below(count.max(2) as u64 - 1) as usize;
                let parent = tree::place(self.nodes, self.hubs(), child).parent;
                self.cut_where("one-link", |a, b| {
                    (Some(a.min(b)), a.max(b)) == (parent, child)
                })
            }
            6 if rng.chance(0.5) => self.cut_where("deaf-voter", |_, dest| dest == voter),
            6 => self.cut_where("mute-voter", |src, _| src == voter),
            _ => {
                let (cut_chance, salt) = (0.1 + 0.8 * rng.fraction(), rng.next());
                self.cut_where("random-graph", |a, b| {
                    let pair = a.min(b) * self.nodes + a.max(b);
                    Rng::new(salt ^ pair as u64, "link").chance(cut_chance)
                })
            }
        }
    }

    /// Builds a partition that cuts every (source, destination) pair matching `is_cut`.
    pub(super) fn cut_where(
        &self,
        name: &'static str,
        is_cut: impl Fn(usize, usize) -> bool,
    ) -> FaultEffect {
        let directions = (0..self.nodes)
            .flat_map(|a| (0..self.nodes).map(move |b| (a, b)))
            .filter(|&(a, b)| a != b && is_cut(a, b));
        FaultEffect::Partition(name, directions.collect())
    }
}
