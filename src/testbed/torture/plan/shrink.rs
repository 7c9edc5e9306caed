//! Shrinks a failing plan.

use std::time::Duration;

use super::{FaultEffect, Plan};
use crate::sim::world::network::Distribution;

/// Returns a smaller plan that still fails, with fewer requests, faults and nodes and a more
/// reliable network. A change is kept if `fails` still returns true.
pub fn shrink(plan: &Plan, fails: impl Fn(&Plan) -> bool) -> Plan {
    let mut plan = plan.clone();
    // Every change simplifies the plan, so this loop terminates.
    while let Some(smaller) = smaller_plans(&plan).into_iter().find(&fails) {
        plan = smaller;
    }
    plan
}

/// All plans that differ from `plan` by one change.
fn smaller_plans(plan: &Plan) -> Vec<Plan> {
    let mut plans: Vec<Plan> = Vec::new();
    let mut add = |change: &dyn Fn(&mut Plan)| {
        let mut smaller = plan.clone();
        change(&mut smaller);
        if smaller != *plan {
            plans.push(smaller);
        }
    };

    // Remove a half, a quarter or an eighth of the requests.
    for part in [2, 4, 8] {
        let length = plan.requests.len().div_ceil(part);
        for start in (0..plan.requests.len()).step_by(length.max(1)) {
            let end = (start + length).min(plan.requests.len());
            add(&|plan| drop(plan.requests.drain(start..end)));
        }
    }

    // Remove one event.
    for fault in 0..plan.faults.len() {
        add(&|plan| drop(plan.faults.remove(fault)));
    }
    for restart in 0..plan.restarts.len() {
        add(&|plan| drop(plan.restarts.remove(restart)));
    }
    for resize in 0..plan.resizes.len() {
        add(&|plan| drop(plan.resizes.remove(resize)));
    }

    // Remove nodes, unless resizes depend on their number.
    for nodes in [2, plan.nodes / 2, plan.nodes.saturating_sub(1)] {
        if (1..plan.nodes).contains(&nodes) && plan.first_nodes.is_none() {
            add(&|plan| keep_nodes(plan, nodes));
        }
    }

    // Switch off one source of trouble.
    add(&|plan| plan.network.loss = 0.0);
    add(&|plan| plan.network.duplicate = 0.0);
    add(&|plan| plan.reorder = 0.0);
    add(&|plan| plan.network.latency_dist = Distribution::Constant);
    add(&|plan| plan.max_stall = Duration::ZERO);
    add(&|plan| plan.compaction_chance = 0.0);
    add(&|plan| plan.has_large_state = false);
    add(&|plan| plan.bandwidth = None);
    for limit in plan.small_limits.keys() {
        add(&|plan| plan.small_limits.retain(|other, _| other != limit));
    }

    // Keep the stream that goes to all nodes: a node with no requests cannot notice a fault.
    for (index, stream) in plan.streams.iter().enumerate() {
        if stream.node.is_some() {
            add(&|plan| drop(plan.streams.drain(index..=index)));
        }
    }
    plans
}

/// Keeps only the first `nodes` nodes. Requests and pauses for the removed ones are reassigned.
pub(super) fn keep_nodes(plan: &mut Plan, nodes: usize) {
    plan.nodes = nodes;
    for request in &mut plan.requests {
        request.node %= nodes;
    }
    for stream in &mut plan.streams {
        stream.node = stream.node.map(|node| node % nodes);
    }
    for fault in &mut plan.faults {
        match &mut fault.effect {
            FaultEffect::Pause(node) => *node %= nodes,
            FaultEffect::Kill(kill) => kill.nodes.retain(|&node| node < nodes),
            FaultEffect::Partition(_, directions) => {
                directions.retain(|&(a, b)| a < nodes && b < nodes)
            }
        }
    }
    plan.faults.retain(|fault| fault.effect.has_effect());
    if !plan.has_majority(|&node| !plan.stays_dead(node)) {
        plan.faults.retain(|fault| fault.end <= plan.heal);
    }
    // Restarting the only node may lose everything.
    plan.restarts
        .retain(|restart| nodes > 1 && restart.kill.nodes[0] < nodes);
}
