//! The search for a smaller plan that also fails.

use std::time::Duration;

use super::{FaultEffect, Plan};
use crate::world::network::Distribution;

/// Returns a smaller plan that also fails: with fewer requests, faults and nodes, and with a better
/// network. Each change is kept if `fails` returns true for the changed plan.
pub fn shrink(plan: &Plan, fails: impl Fn(&Plan) -> bool) -> Plan {
    let mut plan = plan.clone();
    // Each change makes the plan smaller or its network better, so this loop ends.
    while let Some(smaller) = smaller_plans(&plan).into_iter().find(&fails) {
        plan = smaller;
    }
    plan
}

/// All plans that differ from `plan` by one change.
fn smaller_plans(plan: &Plan) -> Vec<Plan> {
    let mut plans: Vec<Plan> = Vec::new();
    for part in [2, 4, 8] {
        let length = plan.requests.len().div_ceil(part);
        for start in (0..plan.requests.len()).step_by(length.max(1)) {
            let end = (start + length).min(plan.requests.len());
            let mut smaller = plan.clone();
            smaller.requests.drain(start..end);
            plans.push(smaller);
        }
    }
    for fault in 0..plan.faults.len() {
        let mut smaller = plan.clone();
        smaller.faults.remove(fault);
        plans.push(smaller);
    }
    for restart in 0..plan.restarts.len() {
        let mut smaller = plan.clone();
        smaller.restarts.remove(restart);
        plans.push(smaller);
    }
    for nodes in [2, plan.nodes / 2, plan.nodes.saturating_sub(1)] {
        if (1..plan.nodes).contains(&nodes) {
            plans.push(with_nodes(plan, nodes));
        }
    }
    for change in [
        |plan: &mut Plan| plan.network.loss = 0.0,
        |plan: &mut Plan| plan.network.duplicate = 0.0,
        |plan: &mut Plan| plan.reorder = 0.0,
        |plan: &mut Plan| plan.network.latency_dist = Distribution::Constant,
        |plan: &mut Plan| plan.max_stall = Duration::ZERO,
        |plan: &mut Plan| plan.compaction_chance = 0.0,
        |plan: &mut Plan| plan.has_large_state = false,
    ] {
        let mut better = plan.clone();
        change(&mut better);
        if better != *plan {
            plans.push(better);
        }
    }
    plans
}

/// The plan with fewer nodes. Requests and pauses of a removed node move to another one.
fn with_nodes(plan: &Plan, nodes: usize) -> Plan {
    let mut plan = plan.clone();
    plan.nodes = nodes;
    for request in &mut plan.requests {
        request.node %= nodes;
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
    // The restart of the only node may lose everything.
    (plan.restarts).retain(|restart| nodes > 1 && restart.kill.nodes[0] < nodes);
    plan
}
