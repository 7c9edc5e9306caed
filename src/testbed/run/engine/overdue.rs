//! Finds out why a node has not replied to `init` or `topology` in time: because it was slow, and
//! if so whether [stalls](crate::world::stalls) explain that, or because it was not going to.

use std::time::Duration;

use super::encoding::type_of;
use super::nodes::NodeSlot;
use super::{CLIENT_TIMEOUT, INIT_TIMEOUT, Phase};
use crate::nodes::stalls::{LONG_DELAY, time_held_up};
use crate::nodes::{Host, Overdue};
use crate::run::options::Options;
use crate::run::result::Counts;
use crate::support::failure::{Failure, FailureKind};
use hubcast::json::Json;
use hubcast::time::Instant;

/// How much longer to wait for the reply of a node that seems idle.
const GRACE_PERIOD: Duration = Duration::from_secs(2);

/// Returns what a node was doing when its reply to `init` or `topology` timed out at `due`, or
/// `None` if `failure` is not such a timeout. If the node was slow, this also sets
/// [`Failure::was_stalled`] to whether a busy machine explains that.
pub fn examine_timeout(
    failure: &mut Failure,
    due: Instant,
    phase: Phase,
    slot: &NodeSlot,
    options: &Options,
    host: &mut dyn Host,
    counts: &Counts,
) -> Option<Overdue> {
    if failure.kind != FailureKind::NoReply {
        return None;
    }
    let node = failure.node?;

    let (reply_type, timeout) = match phase {
        Phase::Topology => ("topology_ok", CLIENT_TIMEOUT),
        _ => ("init_ok", INIT_TIMEOUT),
    };

    // A virtual clock waits for the nodes, and a node that has replied wrongly was not slow.
    let overdue = if options.virtual_time || has_wrong_output(slot, counts) {
        Overdue::Silent
    } else if counts.busy_nodes.contains(&node) {
        Overdue::Busy
    } else if wait_for_reply(node, reply_type, host) {
        Overdue::Late(host.now() - due)
    } else {
        Overdue::Silent
    };

    if overdue != Overdue::Silent {
        let sent = due - timeout;
        let held_up = time_held_up(&host.stalls(), &[node], &(sent..due));
        failure.was_stalled = held_up >= LONG_DELAY && !has_own_reason(node, host, counts);
    }
    Some(overdue)
}

/// Whether the node may have replied, but not in a way that counts.
fn has_wrong_output(slot: &NodeSlot, counts: &Counts) -> bool {
    let has_unusable_reply = !counts.problems.unusable_replies().is_empty();
    has_unusable_reply || slot.output.is_ignored()
}

/// Whether something that no stall causes can account for the node's silence.
fn has_own_reason(node: usize, host: &dyn Host, counts: &Counts) -> bool {
    let diagnoses = host.diagnoses();
    let exception = diagnoses.get(node).and_then(|it| it.exception());
    exception.is_some_and(|it| it.is_crash()) || counts.flood.is_some()
}

/// Whether the node sends a message of type `reply` within the grace period.
fn wait_for_reply(node: usize, reply: &str, host: &mut dyn Host) -> bool {
    let deadline = host.now() + GRACE_PERIOD;
    while host.now() < deadline
        && let Ok(Some((src, line))) = host.wait(deadline)
    {
        let message = Json::parse(&line).unwrap_or(Json::Null);
        if src == node && message.get("body").and_then(type_of) == Some(reply) {
            return true;
        }
    }
    false
}
