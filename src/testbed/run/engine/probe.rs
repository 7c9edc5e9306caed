//! Finds out whether a node ignores requests because it has seen their `msg_id` before.
//!
//! Every client counts from 1, so a node that drops "duplicates" by `msg_id` alone ignores each
//! client's first request. In a recording, that looks just like a missing handler. So once the run
//! is over, the node gets the request again: with `msg_id` 1, and with one that it cannot have
//! seen. The result only explains timeouts that have already happened.

use std::collections::BTreeSet;
use std::time::Duration;

use super::addresses::{Addresses, Purpose, RequestId};
use super::clients::Request;
use super::nodes::Nodes;
use crate::nodes::Host;
use crate::run::options::Options;
use crate::support::failure::Failure;
use crate::workloads::Operation;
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

/// A node to probe, and the means to send it a request that is not recorded.
pub struct Probe<'a> {
    pub node: usize,
    pub options: &'a Options,
    pub host: &'a mut dyn Host,
    pub nodes: &'a mut Nodes,
    pub addresses: &'a mut Addresses,
}

impl Probe<'_> {
    /// Probes a node that ended the run by ignoring `topology`. Returns what to add to the failure.
    pub fn explain_ignored_topology(self) -> Result<String, Failure> {
        Ok(match self.run(&Request::Topology)? {
            Probed::Nothing => String::new(),
            Probed::NeedsNewId(why) => format!(": {why}"),
            Probed::Broke => ", and failed after the testbed sent it again".into(),
        })
    }

    /// Probes a node that never replied to a client's first operation. Returns the finding, if any.
    pub fn explain_ignored(self, operation: &Operation) -> Result<Option<String>, Failure> {
        Ok(match self.run(&Request::Operation(operation.clone()))? {
            Probed::NeedsNewId(why) => Some(why),
            Probed::Nothing | Probed::Broke => None,
        })
    }

    /// Sends `request` again. Fails only if the testbed does, as on a signal.
    fn run(mut self, request: &Request) -> Result<Probed, Failure> {
        let slot = &self.nodes[self.node];
        if self.options.nodes.bin.has_known_internals() || !slot.is_up() || slot.output.is_ignored()
        {
            return Ok(Probed::Nothing);
        }

        let had_exception = self.has_exception();
        Ok(match self.replies_only_to_new_id(request) {
            Err(failure) if failure.node.is_none() => return Err(failure),
            Err(failure) if failure.node == Some(self.node) => Probed::Broke,
            Ok(false) if !had_exception && self.has_exception() => Probed::Broke,
            Err(_) | Ok(false) => Probed::Nothing,
            Ok(true) => Probed::NeedsNewId(format!(
                "{} ignores {} with a msg_id that it has seen before, but replies if the msg_id \
                 is new; {DUPLICATES_HINT}",
                self.nodes[self.node].name,
                request.kind()
            )),
        })
    }

    fn has_exception(&self) -> bool {
        let diagnoses = self.host.diagnoses();
        diagnoses
            .get(self.node)
            .is_some_and(|it| it.exception().is_some())
    }

    /// Sends `request` with `msg_id` 1 and with an unused one, each from an address of its own.
    /// Returns whether the node replies to the unused one alone.
    fn replies_only_to_new_id(&mut self, request: &Request) -> Result<bool, Failure> {
        let seen = self.addresses.first_request(Purpose::Probe);
        let new = RequestId {
            address: self.addresses.open(Purpose::Probe),
            msg_id: UNUSED_MSG_ID,
        };

        // With one on each side, the order of the requests cannot be what makes the difference.
        for id in [seen, new, seen] {
            let line = request.encode(id, self.node, self.options);
            self.host.send(self.node, &self.nodes.number_line(&line))?;
        }

        let deadline = self.host.now() + TIMEOUT;
        let mut answered = BTreeSet::new();
        while self.host.now() < deadline {
            if let Some((_, line)) = self.host.wait(deadline)? {
                let message = Json::parse(&line).unwrap_or(Json::Null);
                let dest = message.get("dest").and_then(Json::as_str);
                answered.extend(dest.and_then(|dest| self.addresses.find(dest)));
            }
        }
        Ok(answered.contains(&new.address) && !answered.contains(&seen.address))
    }
}
