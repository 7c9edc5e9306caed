//! Finds out whether a node ignores requests because it has seen their `msg_id` before.
//!
//! Every client counts from 1, so a node that drops "duplicates" by `msg_id` alone ignores each
//! client's first request. In a recording, that looks just like a missing handler. So once the run
//! is over, the node gets the request again: with `msg_id` 1, and with one that it cannot have
//! seen. The result only explains timeouts that have already happened.

use std::collections::BTreeSet;
use std::time::Duration;

use super::addresses::{Purpose, RequestId};
use super::clients::{FirstRequests, Request};
use super::{Engine, Phase};
use crate::support::failure::{Failure, FailureKind};
use hubcast::json::Json;

/// How long to wait for the replies.
const TIMEOUT: Duration = Duration::from_millis(500);

/// A `msg_id` that no client reaches, and that fits in 32 bits.
const UNUSED_MSG_ID: i64 = 1_000_000_000;

/// What a node that drops duplicates needs to know.
pub const DUPLICATES_HINT: &str =
    "every client counts from msg_id 1, so recognise duplicates by src and msg_id together";

/// What a probe has shown.
enum Probed {
    Nothing,
    /// The node replies only if the `msg_id` is new, as this sentence says.
    NeedsNewId(String),
    /// The node exited, or logged its first exception, during the probe.
    Broke,
}

impl Engine<'_> {
    /// Probes a node that ended the run by ignoring `topology`, and adds the finding to `failure`.
    pub(super) fn explain_ignored_topology(
        &mut self,
        mut failure: Failure,
    ) -> Result<Failure, Failure> {
        let is_ignored = self.phase == Phase::Topology && failure.kind == FailureKind::NoReply;
        let Some(node) = failure.node.filter(|_| is_ignored) else {
            return Ok(failure);
        };

        match self.probe_msg_id(node, &Request::Topology)? {
            Probed::Nothing => {}
            Probed::NeedsNewId(why) => failure.text += &format!(": {why}"),
            Probed::Broke => failure.text += ", and failed after the testbed sent it again",
        }
        Ok(failure)
    }

    /// Probes a node that never replied to a client's first operation, and notes the finding.
    pub(super) fn explain_ignored_operations(&mut self) -> Result<(), Failure> {
        let FirstRequests { answered, ignored } = std::mem::take(&mut self.clients.first_requests);
        let suspect = ignored
            .into_iter()
            .find(|(node, _)| !answered.contains(node));
        let Some((node, operation)) = suspect else {
            return Ok(());
        };

        let kind = operation.kind;
        if let Probed::NeedsNewId(text) = self.probe_msg_id(node, &Request::Operation(operation))? {
            self.counts.of(kind).unmatched = Some(text.clone());
            self.counts.problems.add_unusable_reply(text);
        }
        Ok(())
    }

    /// Sends `request` again. Fails only if the testbed does, as on a signal.
    fn probe_msg_id(&mut self, node: usize, request: &Request) -> Result<Probed, Failure> {
        let is_heard = self.faults.is_up(node) && !self.outputs.ignored.contains_key(&node);
        if self.options.nodes.bin.is_none() || !is_heard {
            return Ok(Probed::Nothing);
        }

        let had_exception = self.has_exception(node);
        Ok(match self.replies_only_to_new_id(node, request) {
            Err(failure) if failure.node.is_none() => return Err(failure),
            Err(failure) if failure.node == Some(node) => Probed::Broke,
            Ok(false) if !had_exception && self.has_exception(node) => Probed::Broke,
            Err(_) | Ok(false) => Probed::Nothing,
            Ok(true) => Probed::NeedsNewId(format!(
                "{} ignores {} with a msg_id that it has seen before, but replies if the msg_id \
                 is new; {DUPLICATES_HINT}",
                self.node_ids[node],
                request.kind()
            )),
        })
    }

    fn has_exception(&self, node: usize) -> bool {
        let diagnoses = self.host.diagnoses();
        diagnoses
            .get(node)
            .is_some_and(|it| it.exception().is_some())
    }

    /// Sends `request` with `msg_id` 1 and with an unused one, each from an address of its own.
    /// Returns whether the node replies to the unused one alone.
    fn replies_only_to_new_id(&mut self, node: usize, request: &Request) -> Result<bool, Failure> {
        let seen = self.clients.addresses.first_request(Purpose::Probe);
        let new = RequestId {
            address: self.clients.addresses.open(Purpose::Probe),
            msg_id: UNUSED_MSG_ID,
        };

        // With one on each side, the order of the requests cannot be what makes the difference.
        for id in [seen, new, seen] {
            let line = self.encode_request(id, node, request);
            self.host.send(node, &self.transport.number_line(&line))?;
        }

        let deadline = self.host.now() + TIMEOUT;
        let mut answered = BTreeSet::new();
        while self.host.now() < deadline {
            if let Some((_, line)) = self.host.wait(deadline)? {
                let message = Json::parse(&line).unwrap_or(Json::Null);
                let dest = message.get("dest").and_then(Json::as_str);
                answered.extend(dest.and_then(|dest| self.clients.addresses.find(dest)));
            }
        }
        Ok(answered.contains(&new.address) && !answered.contains(&seen.address))
    }
}
