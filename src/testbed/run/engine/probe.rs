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

impl Engine<'_> {
    /// Probes a node that ended the run by ignoring `topology`, and adds the finding to `failure`.
    pub(super) fn explain_ignored_topology(&mut self, mut failure: Failure) -> Failure {
        if self.phase == Phase::Topology
            && failure.kind == FailureKind::NoReply
            && let Some(node) = failure.node
            && let Some(why) = self.probe_msg_id(node, &Request::Topology)
        {
            failure.text += &format!(": {why}");
        }
        failure
    }

    /// Probes a node that never replied to a client's first operation, and notes the finding.
    pub(super) fn explain_ignored_operations(&mut self) {
        let FirstRequests { answered, ignored } = std::mem::take(&mut self.clients.first_requests);
        let suspect = ignored
            .into_iter()
            .find(|(node, _)| !answered.contains(node));
        let Some((node, operation)) = suspect else {
            return;
        };

        let kind = operation.kind;
        if let Some(text) = self.probe_msg_id(node, &Request::Operation(operation)) {
            self.counts.of(kind).unmatched = Some(text.clone());
            self.counts.problems.add_unusable_reply(text);
        }
    }

    /// Returns a sentence if the node replies to `request` only when its `msg_id` is new.
    fn probe_msg_id(&mut self, node: usize, request: &Request) -> Option<String> {
        let is_heard = self.faults.is_up(node) && !self.outputs.ignored.contains_key(&node);
        if self.options.nodes.bin.is_none() || !is_heard {
            return None;
        }

        // If a node exits meanwhile, the probe has shown nothing.
        let needs_new_id = self.replies_only_to_new_id(node, request).ok()?;
        needs_new_id.then(|| {
            format!(
                "{} ignores {} with a msg_id that it has seen before, but replies if the msg_id \
                 is new; {DUPLICATES_HINT}",
                self.node_ids[node],
                request.kind()
            )
        })
    }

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
