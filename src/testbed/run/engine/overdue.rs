//! Finds out why a node has not replied to `init` or `topology` in time: because it was slow, and
//! if so whether [stalls](crate::world::stalls) explain that, or because it was not going to.

use std::time::Duration;

use super::replies::type_of;
use super::{CLIENT_TIMEOUT, Engine, INIT_TIMEOUT, Phase};
use crate::nodes::Overdue;
use crate::nodes::stalls::{LONG_DELAY, time_held_up};
use crate::support::failure::{Failure, FailureKind};
use hubcast::json::Json;
use hubcast::time::Instant;

/// How much longer to wait for the reply of a node that seems idle.
const GRACE_PERIOD: Duration = Duration::from_secs(2);

impl Engine<'_> {
    /// Returns what a node was doing when its reply to `init` or `topology` timed out at `due`, or
    /// `None` if `failure` is not such a timeout. If the node was slow, this also sets
    /// [`Failure::was_stalled`] to whether a busy machine explains that.
    pub(super) fn examine_timeout(
        &mut self,
        failure: &mut Failure,
        due: Instant,
    ) -> Option<Overdue> {
        if failure.kind != FailureKind::NoReply {
            return None;
        }
        let node = failure.node?;

        let (reply_type, timeout) = match self.phase {
            Phase::Topology => ("topology_ok", CLIENT_TIMEOUT),
            _ => ("init_ok", INIT_TIMEOUT),
        };
        let overdue = self.watch_overdue_node(node, reply_type, due);

        if overdue != Overdue::Silent {
            let sent = Instant::ZERO + (due - Instant::ZERO).saturating_sub(timeout);
            let held_up = time_held_up(&self.host.stalls(), &[node], &(sent..due));
            failure.was_stalled = held_up >= LONG_DELAY && !self.has_own_reason(node);
        }
        Some(overdue)
    }

    /// Finds out what a node is doing whose reply was `due`. This may take the grace period.
    fn watch_overdue_node(&mut self, node: usize, reply_type: &str, due: Instant) -> Overdue {
        // A virtual clock waits for the nodes, and a node that has replied wrongly was not slow.
        if self.options.virtual_time || self.has_wrong_output(node) {
            return Overdue::Silent;
        }
        if self.counts.busy_nodes.contains(&node) {
            return Overdue::Busy;
        }

        if self.wait_for_reply(node, reply_type) {
            Overdue::Late(self.host.now() - due)
        } else {
            Overdue::Silent
        }
    }

    /// Whether the node may have replied, but not in a way that counts.
    fn has_wrong_output(&self, node: usize) -> bool {
        let has_unusable_reply = !self.counts.problems.unusable_replies().is_empty();
        has_unusable_reply || self.outputs.ignored.contains_key(&node)
    }

    /// Whether something that no stall causes can account for the node's silence.
    fn has_own_reason(&self, node: usize) -> bool {
        let diagnoses = self.host.diagnoses();
        let exception = diagnoses.get(node).and_then(|it| it.exception());
        exception.is_some_and(|it| it.is_crash()) || self.counts.flood.is_some()
    }

    /// Whether the node sends a message of type `reply` within the grace period.
    fn wait_for_reply(&mut self, node: usize, reply: &str) -> bool {
        let deadline = self.host.now() + GRACE_PERIOD;
        while self.host.now() < deadline
            && let Ok(Some((src, line))) = self.host.wait(deadline)
        {
            let message = Json::parse(&line).unwrap_or(Json::Null);
            if src == node && message.get("body").and_then(type_of) == Some(reply) {
                return true;
            }
        }
        false
    }
}
