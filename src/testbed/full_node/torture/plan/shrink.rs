//! Shrinks a failing plan.

use std::time::Duration;

use super::{FaultEffect, Plan};
use crate::world::network::Distribution;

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

/// All plans that differ from `plan` by one change, in the order to try them.
fn smaller_plans(plan: &Plan) -> Vec<Plan> {
    let mut plans = Vec::new();
    let mut add = |change: &dyn Fn(&mut Plan)| {
        let mut changed = plan.clone();
        change(&mut changed);
        if changed != *plan {
            plans.push(changed);
        }
    };

    // Remove each half, each quarter and each eighth of the requests.
    let requests = plan.requests.len();
    for parts in [2, 4, 8] {
        let length = requests.div_ceil(parts);
        for start in (0..requests).step_by(length.max(1)) {
            let end = (start + length).min(requests);
            add(&|plan| drop(plan.requests.drain(start..end)));
        }
    }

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

    // Switch off one source of trouble at a time.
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

    // Remove a stream to a single node. Those to all nodes stay: a node with no requests cannot
    // notice a fault.
    for (index, stream) in plan.streams.iter().enumerate() {
        if stream.node.is_some() {
            add(&|plan| drop(plan.streams.drain(index..=index)));
        }
    }
    plans
}

/// Reduces a plan to its first `nodes` nodes. Requests, streams of requests and pauses move from
/// the removed nodes to the remaining ones. Kills, partitions and rolling restarts just omit the
/// removed nodes.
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

    // Some kills last beyond `heal`, when all other faults have ended. Remove those kills if the
    // survivors would now lack the majority that they need to make progress.
    if !plan.has_majority(|&node| !plan.stays_dead(node)) {
        plan.faults.retain(|fault| fault.end <= plan.heal);
    }
    // A step of a rolling restart may erase one node's state, so another node must have a copy.
    plan.restarts
        .retain(|restart| nodes > 1 && restart.kill.nodes[0] < nodes);
}
