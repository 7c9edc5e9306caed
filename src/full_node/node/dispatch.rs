//! From a line of input to the code that handles it.
//!
//! A line that is not a message is only logged, because there is nobody to reply to. An invalid
//! request also gets an error reply.

use super::{Node, Running, State, init, wrong_workload};
use crate::item::Effects;
use crate::json::Json;
use crate::message::{self, BYTE_ORDER_MARK, Message, Refusal};
use crate::time::Instant;
use crate::workload::{Workload, echo};

/// Read-only request types. Without a `msg_id`, they do nothing.
const QUERIES: [&str; 7] = [
    "echo",
    "stats",
    "read",
    "topology",
    "generate",
    "poll",
    "list_committed_offsets",
];

impl<W: Workload> Node<W> {
    /// Parses a line and handles its message.
    pub(super) fn dispatch_line(&mut self, now: Instant, line: &[u8]) {
        // Editors and PowerShell put a byte-order mark before the first message.
        let line = match line.strip_prefix(BYTE_ORDER_MARK) {
            Some([]) => return,
            Some(message) => message,
            None => line,
        };

        let json = match Json::parse(line) {
            Ok(json) => json,
            Err(error) => {
                let reason = match message::likely_cause(line, &error) {
                    Some(cause) => format!("{error}; {cause}"),
                    None => error.to_string(),
                };
                return self.core_mut().report_rejected(line, reason);
            }
        };
        let message = match Message::read(&json) {
            Ok(message) => message,
            Err(reason) => return self.core_mut().report_rejected(line, reason),
        };

        if let Err(refusal) = self.handle_message(now, &message) {
            self.reject(now, &message, refusal);
        }
    }

    /// Validates a message and executes it. The caller turns a [`Refusal`] into an error reply.
    fn handle_message(&mut self, now: Instant, message: &Message<'_>) -> Result<(), Refusal> {
        if let Some(node) = self.running_mut()
            && !is_addressed_to(message, &node.id)
        {
            let id = &node.id;
            let dest = message::clip(message.dest);
            let reason = format!("this node is {id}, but the message is addressed to {dest}");
            node.core.report_ignored(message, &reason);
            return Ok(());
        }

        if message.is_reply {
            let reason = "it is a reply, but this node has not sent a request";
            self.core_mut().report_ignored(message, reason);
            return Ok(());
        }

        // Every message needs a type. A `msg_id` is optional, but must be an integer.
        let kind = message.kind()?;
        if message.msg_id.is_some() {
            message.body.int("msg_id")?;
        }

        match &mut self.0 {
            State::Running(node) => node.execute(now, kind, message),
            State::BeforeInit(core) if kind == "init" => {
                let node = Running::from_init(core, now, message)?;
                self.0 = State::Running(Box::new(node));
                Ok(())
            }
            // An echo needs no state, and may overtake the `init` of a restarted node.
            State::BeforeInit(core) if kind == "echo" => {
                let mut effects = Effects::<()>::new(now, message.dest, &mut core.replies);
                echo::echo(message, &mut effects)
            }
            State::BeforeInit(_) => Err(init::refusal_before_init(kind, W::REQUESTS)),
        }
    }

    /// Logs why a message was rejected, and replies with the error.
    fn reject(&mut self, now: Instant, message: &Message<'_>, mut refusal: Refusal) {
        let (name, core) = match &mut self.0 {
            // With no name yet, reply as whoever was addressed.
            State::BeforeInit(core) => (message.dest, core),
            State::Running(node) => (&*node.id, &mut node.core),
        };

        wrong_workload::add_workload_hint(core.config.workload, message, &mut refusal);
        core.report_ignored(message, &refusal.text);

        let mut effects = Effects::<()>::new(now, name, &mut core.replies);
        effects.reply(message, "error", |body| {
            body.count("code", refusal.code as u8);
            body.text("text", &refusal.text);
        });
    }
}

impl<W: Workload> Running<W> {
    /// Passes a message to the handler for its type, `kind`.
    fn execute(&mut self, now: Instant, kind: &str, message: &Message<'_>) -> Result<(), Refusal> {
        let is_from_node = matches!(
            kind,
            "delta" | "ack" | "sync" | "direct" | "census" | "options"
        );
        if is_from_node && !self.check_options(message)? {
            return Ok(());
        }

        // Data from two clusters must never mix. Only a `census` may cross between them. A segment
        // for an earlier incarnation may come from another workload, so its ID is not adopted.
        let has_data = matches!(kind, "delta" | "ack" | "sync" | "direct");
        if has_data && (self.cluster().is_some() || !self.is_for_predecessor(message)) {
            let is_accepted = self.check_cluster(message)?;
            if !is_accepted {
                return Ok(());
            }
        } else if kind != "census" {
            // A client that does not wait for `init_ok` still gets it first.
            self.release_init_ok();
        }

        match kind {
            // From other nodes.
            "delta" | "ack" | "sync" => self.handle_segment(now, kind, message)?,
            "direct" => self.handle_direct(now, message)?,
            "census" => self.handle_inquiry(message)?,
            "options" => {}

            // From clients. The first three work with any workload.
            "init" => self.handle_duplicate_init(now, message)?,
            "stats" => self.reply_stats(now, message),
            "echo" => {
                let mut effects = Effects::<()>::new(now, &self.id, &mut self.core.replies);
                echo::echo(message, &mut effects)?;
            }
            _ => self.handle_request(now, kind, message)?,
        }

        if message.msg_id.is_none() && QUERIES.contains(&kind) {
            self.core
                .report_ignored(message, "msg_id is missing, so there is no reply");
        }
        Ok(())
    }

    /// Lets the workload execute a client's request, and spreads the items that it creates.
    fn handle_request(
        &mut self,
        now: Instant,
        kind: &str,
        message: &Message<'_>,
    ) -> Result<(), Refusal> {
        wrong_workload::reject_keyed_read(self.core.config.workload, message)?;
        self.reject_in_conflict()?;

        let mut effects = Effects::new(now, &self.id, &mut self.core.replies);
        self.core.workload.request(kind, message, &mut effects)?;

        let items = effects.into_created();
        self.spread(now, items);
        if matches!(kind, "read" | "txn" | "poll") {
            self.gossip.handle_read(now);
        }
        Ok(())
    }
}

/// Whether `message` is meant for the node `id`.
fn is_addressed_to(message: &Message<'_>, id: &str) -> bool {
    // In an `init`, `node_id` names the receiver. Hand-typed ones often have a different `dest`.
    message.dest == id || (message.kind() == Ok("init") && message.body.text("node_id") == Ok(id))
}
