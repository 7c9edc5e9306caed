//! Finds out why a node has not replied to `init` or `topology` in time: because it was slow, and
//! if so whether stalls explain that, or because it was not going to.

use std::time::Duration;

use super::replies::type_of;
use super::{CLIENT_TIMEOUT, Engine, INIT_TIMEOUT, Phase};
use crate::sim::nodes::Overdue;
use crate::sim::nodes::stalls::{LONG_DELAY, time_held_up};
use crate::support::failure::{Failure, FailureKind};
use hubcast::json::Json;
use hubcast::time::Instant;

/// How much longer to wait for the reply of a node that seems idle.
const GRACE_PERIOD: Duration = Duration::from_secs(2);

impl Engine<'_> {
    /// If `failure` is such a timeout, which was noticed at `due`, sets [`Failure::was_stalled`]
    /// and returns what the node was doing.
    pub(super) fn examine_timeout(
        &mut self,
        failure: &mut Failure,
        due: Instant,
    ) -> Option<Overdue> {
        let node = failure
            .node
            .filter(|_| failure.kind == FailureKind::NoReply)?;
        if self.options.virtual_time || self.has_wrong_output(node) {
            return Some(Overdue::Silent);
        }

        let (reply, timeout) = match self.phase {
            Phase::Topology => ("topology_ok", CLIENT_TIMEOUT),
            _ => ("init_ok", INIT_TIMEOUT),
        };
        let overdue = if self.counts.busy_nodes.contains(&node) {
            Overdue::Busy
        } else if self.wait_for_reply(node, reply) {
            Overdue::Late(self.host.now() - due)
        } else {
            return Some(Overdue::Silent);
        };

        let sent = Instant::ZERO + (due - Instant::ZERO).saturating_sub(timeout);
        let held_up = time_held_up(&self.host.stalls(), &[node], &(sent..due));
        failure.was_stalled = held_up >= LONG_DELAY && !self.has_own_reason(node);
        Some(overdue)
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
