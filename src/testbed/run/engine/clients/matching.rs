//! Matches a node's reply to a client's request, or says why it matches none.
//!
//! A client changes its [address](crate::run::engine::addresses), such as `c3`, over the course of
//! a run. Maelstrom *closes* an address once it has no more use for it, and a reply to a closed one
//! kills the thread that reads the node's output. That is one of its [quirks](crate::run). The
//! address that sent `init` is closed by its reply, but the one that sent `topology` stays open.

use super::{Abandoned, Clients, Doubt, Request};
use crate::run::engine::addresses::{Address, Purpose, RequestId};
use crate::run::engine::encoding::{acknowledged_type, type_of};
use crate::run::engine::nodes::NodeSlot;
use crate::run::options::Options;
use crate::run::result::{Counts, Timeout};
use crate::support::failure::{Failure, FailureKind};
use crate::support::ids;
use crate::support::words::abridge;
use crate::workloads::{FindingKind, Problems, Rule};
use hubcast::json::Json;
use hubcast::time::Instant;

/// A reply that would have completed a request, had it gone to the right client.
struct Misdirected {
    /// The client that is still waiting.
    client: usize,
    /// What the node did, worded to follow its name.
    text: String,
}

impl Clients {
    /// A reply's `in_reply_to`. If that is not an integer, notes the problem instead.
    pub fn read_in_reply_to(
        &mut self,
        src: usize,
        address: Address,
        body: &Json<'_>,
        problems: &mut Problems,
    ) -> Option<i64> {
        let name = &self.node_ids[src];
        let client = self.addresses.purpose(address).client();

        match ids::in_reply_to(body) {
            Some(Json::Int(msg_id)) => return Some(*msg_id),
            None => {
                let why = "which has no in_reply_to, so the client cannot match it to a request";
                let text = format!("{name} sent {address} {}, {why}", abridge(body));
                self.note_unmatched_reply(client, text, problems);
            }
            Some(other) => {
                let why = "which is not an integer, so the client cannot match it to a request";
                let text = format!("{name} replied with in_reply_to {}, {why}", abridge(other));
                self.note_unmatched_reply(client, text, problems);
            }
        }
        None
    }

    /// Matches a reply to one of `client`'s addresses, present or past. `id` is the request that
    /// the reply names. Returns the pending request that it ends, or `None` if it is a *stray*.
    pub fn match_reply(
        &mut self,
        src: usize,
        client: usize,
        id: RequestId,
        body: &Json<'_>,
        problems: &mut Problems,
    ) -> Option<Request> {
        let node = self.node_of(client);
        if node != src {
            // Maelstrom's clients check only `in_reply_to`, not the sender, so the reply still
            // counts. It breaks only the testbed's stricter rules.
            problems.add_stricter(format!(
                "{} replied to {}, whose request went to {}",
                self.node_ids[src], id.address, self.node_ids[node]
            ));
        }

        if let Some(request) = self.end_request(client, id) {
            // Some nodes wrongly ignore any `msg_id` that they have seen before, from any client.
            // A node that replies to `msg_id` 1 again after `init` does not have that bug, so note
            // that the test for it after the run (`probe.rs`) can skip this node.
            let is_first_operation = id.msg_id == 1 && matches!(request, Request::Operation(_));
            if is_first_operation {
                self.first_requests.answered.insert(node);
            }

            if matches!(request, Request::Init) {
                self.addresses.note_init_ok(id.address);
            }
            return Some(request);
        }

        self.note_stray_reply(src, client, id, body, problems);
        None
    }

    /// Handles a reply from node `src` that names the request `id`, which `client` is not waiting
    /// for. Unless the reply is harmless, this notes the node's most likely bug as a problem.
    fn note_stray_reply(
        &mut self,
        src: usize,
        client: usize,
        id: RequestId,
        body: &Json<'_>,
        problems: &mut Problems,
    ) {
        let addresses = &self.addresses;
        let purpose = addresses.purpose(id.address);
        let was_requested = addresses.has_sent(id);
        if was_requested && matches!(purpose, Purpose::Operations { .. }) {
            // A second or a late reply is harmless, as long as the client is still open.
            return;
        }

        // The reply may have the right address and the wrong `in_reply_to`.
        if let Some(text) = self.describe_wrong_in_reply_to(src, client, id) {
            self.note_unmatched_reply(Some(client), text, problems);
            return;
        }

        // Or it may have the right `in_reply_to` and the wrong address.
        let dest = addresses.describe(id.address);
        let misdirected = self.find_misdirected(src, &dest, body);
        let waiting_client = misdirected.as_ref().map(|reply| reply.client);
        let text = match misdirected {
            Some(reply) => reply.text,
            // It is just a second reply to `topology`.
            None if was_requested => return,
            None => format!(
                "replied to {dest} with in_reply_to {}, which matches none of that client's \
                 requests",
                id.msg_id
            ),
        };

        let name = &self.node_ids[src];
        self.note_unmatched_reply(waiting_client, format!("{name} {text}"), problems);
    }

    /// Handles a message from node `src` to an address that sent `init` and has since closed.
    ///
    /// Maelstrom would stop reading the node, so this fails if the run imitates its quirks.
    pub fn handle_message_after_init_ok(
        &mut self,
        src: usize,
        address: Address,
        body: &Json<'_>,
        has_quirks: bool,
        problems: &mut Problems,
    ) -> Result<(), Failure> {
        let dest = self.addresses.describe(address);
        let misdirected = self.find_misdirected(src, &dest, body);
        let waiting_client = misdirected.as_ref().map(|reply| reply.client);
        let text = match (misdirected, type_of(body).unwrap_or("message")) {
            (Some(reply), _) => reply.text,
            (None, "init_ok") => format!(
                "sent a second init_ok to {dest}, which had closed after the first (a library such \
                 as Go's already replies to init; in Maelstrom, an immediate second one is a race)"
            ),
            (None, kind) => {
                let kind = abridge(kind);
                format!("sent its {kind} to {dest}, which had closed after its init_ok")
            }
        };

        if has_quirks {
            return Err(Failure::of(src, text).with_kind(FailureKind::ClosedClient));
        }
        let text = format!("{} {text}", self.node_ids[src]);
        if waiting_client.is_none() && type_of(body) == Some("init_ok") {
            problems.add_finding(Rule::UnusableReply, FindingKind::RejectedReply, text);
        } else {
            self.note_unmatched_reply(waiting_client, text, problems);
        }
        Ok(())
    }

    /// Describes a reply from node `src` that names the request `id`, while `client` is waiting at
    /// that address for the reply to another. `None` if it is not waiting there.
    fn describe_wrong_in_reply_to(
        &self,
        src: usize,
        client: usize,
        id: RequestId,
    ) -> Option<String> {
        let pending = self.pending.get(&client)?;
        if pending.id.address != id.address {
            return None;
        }

        Some(format!(
            "{} replied with in_reply_to {}, but {}'s {} had msg_id {}; copy each request's \
             msg_id into in_reply_to",
            self.node_ids[src],
            id.msg_id,
            id.address,
            pending.request.kind(),
            pending.id.msg_id
        ))
    }

    /// Notes a reply that cannot be matched to a request, as the reason if `client` times out.
    #[track_caller]
    fn note_unmatched_reply(
        &mut self,
        client: Option<usize>,
        text: String,
        problems: &mut Problems,
    ) {
        let reply = problems.add_quoted_reply(FindingKind::UnusableReply, text);
        if let Some(client) = client {
            self.all[client].unmatched = Some(reply);
        }
    }

    /// Looks for a request to node `src` that this reply fits, although it was sent to `dest`.
    fn find_misdirected(&self, src: usize, dest: &str, body: &Json<'_>) -> Option<Misdirected> {
        let kind = acknowledged_type(body)?;
        let in_reply_to = body.get("in_reply_to").and_then(Json::as_int);
        let (client, pending) = self.pending_at(src).find(|(_, pending)| {
            let is_match = kind == "init" || Some(pending.id.msg_id) == in_reply_to;
            pending.request.kind() == kind && is_match
        })?;

        let text = format!(
            "sent its {kind}_ok to {dest}, but the request came from {}; send each reply to its \
             request's src",
            pending.id.address
        );
        Some(Misdirected { client, text })
    }

    /// Notes a reply that node `src` has sent to the server `dest`, if a client is waiting for it.
    pub fn note_misdirected_reply(
        &mut self,
        src: usize,
        dest: &str,
        body: &Json<'_>,
        problems: &mut Problems,
    ) {
        if let Some(reply) = self.find_misdirected(src, dest, body) {
            let text = format!("{} {}", self.node_ids[src], reply.text);
            self.note_unmatched_reply(Some(reply.client), text, problems);
        }
    }

    /// Whether a message to `address`, with this `in_reply_to`, goes to a closed client.
    pub fn is_closed(&self, address: Address, in_reply_to: Option<i64>) -> bool {
        let Purpose::Operations { client } = self.addresses.purpose(address) else {
            return false;
        };

        // A story's client goes on under its old name, so only the request tells the two apart.
        if self.all[client].address == address {
            return in_reply_to
                .is_some_and(|msg_id| self.closed.contains(&RequestId { address, msg_id }));
        }
        self.closed.contains(&self.addresses.last_request(address))
    }

    /// Looks up the request behind a message from `node` to a [closed](Self::is_closed) address.
    pub fn trace_late_reply(&self, node: usize, address: Address, to: Option<i64>) -> LateReply {
        let id = to.map(|msg_id| RequestId { address, msg_id });
        let request = id.and_then(|id| self.abandoned.get(&id).copied());
        LateReply {
            node,
            address,
            request,
        }
    }
}

/// A message to a client that has been closed.
pub struct LateReply {
    node: usize,
    address: Address,
    /// The abandoned request that it replies to, if there is one.
    request: Option<Abandoned>,
}

impl LateReply {
    /// Notes the reply, and returns the reason to ignore its node from `now` on, if there is one.
    ///
    /// After such a reply, Maelstrom ignores all of the node's output. A run that imitates
    /// Maelstrom's quirks does the same, and any other run only notes the problem. Nothing happens
    /// if the reply is excused because the testbed itself had paused or killed the node.
    pub fn note(
        &self,
        now: Instant,
        body: &Json<'_>,
        slot: &NodeSlot,
        options: &Options,
        counts: &mut Counts,
    ) -> Option<String> {
        if self
            .request
            .is_some_and(|request| is_lateness_excused(request.sent, slot, options))
        {
            return None;
        }
        let text = self.describe(now, body, slot);

        if !options.has_quirks() {
            counts.problems.add_finding(
                Rule::Stricter,
                FindingKind::LateReply,
                format!("{text}; Maelstrom would stop reading its output"),
            );
            return None;
        }

        // Keep this reply's delay, so that the verdict can check whether a busy machine caused it.
        // Skip that if another node is already ignored, which may itself have delayed the reply.
        let is_first_ignored_node = counts.unread_nodes.is_empty();
        if is_first_ignored_node {
            counts.late_reply = self.request.map(|request| Timeout {
                node: self.node,
                period: request.sent..now,
                is_final: false,
            });
        }

        Some(text)
    }

    /// Describes a late reply that is not excused: "n0 sent c1 its echo_ok for a request made 5.2 s
    /// earlier, when the client had already given up".
    fn describe(&self, now: Instant, body: &Json<'_>, slot: &NodeSlot) -> String {
        let (name, client) = (&slot.name, self.address);
        let kind = type_of(body).unwrap_or("message");
        let Some(request) = self.request else {
            return format!("{name} sent {client} its {kind} after that client had closed");
        };

        let was_paused = !slot.was_up_since(request.sent);
        let when = match request.doubt {
            Doubt::Timeout if was_paused => {
                "when the client had already given up (a pause delayed the reply)"
            }
            Doubt::Timeout => "when the client had already given up",
            Doubt::Reply => "but its first reply had made that client close",
        };

        let after = (now - request.sent).as_secs_f64();
        format!("{name} sent {client} its {kind} for a request made {after:.1} s earlier, {when}")
    }
}

/// Whether a fault excuses the node's late reply to a request that was `sent` at this time.
///
/// A node that was paused or down could not have replied sooner. But Maelstrom makes no
/// allowance for pauses, so neither does a run that imitates all of its quirks.
fn is_lateness_excused(sent: Instant, slot: &NodeSlot, options: &Options) -> bool {
    if options.has_all_quirks() && slot.was_alive_since(sent) {
        return false;
    }
    !slot.was_up_since(sent)
}
