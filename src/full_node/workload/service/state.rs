//! A service's state machine, which also tracks the commands it has executed.

use std::collections::VecDeque;

use super::item::Command;
use super::{Service, execute};
use crate::item::Item;
use crate::item::spelling::{read_exact, write_exact};
use crate::item::verbatim::Verbatim;
use crate::json::{self, Json};
use crate::limits::{Limit, Limits};
use crate::message::{Fields, Refusal};
use crate::ordered::{AppliedCommands, Origin, StateMachine};

/// The maximum JSON size of a reply's origin and field names, in bytes. An origin is three numbers
/// of up to 19 digits.
const REPLY_OVERHEAD: usize = 96;

/// A service's state, plus the bookkeeping for exactly-once execution.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct State<S> {
    /// The service's own state.
    pub(crate) service: S,
    applied: AppliedCommands,
    /// Replies that a client may still be waiting for, oldest first.
    replies: VecDeque<(Origin, Verbatim)>,
    reply_bytes: usize,
}

impl<S> State<S> {
    fn add_reply(&mut self, origin: Origin, reply: Verbatim) {
        self.reply_bytes += reply.weight();
        self.replies.push_back((origin, reply));
    }

    /// Drops replies that no client is waiting for. Every command names its node's oldest waiting
    /// request.
    ///
    /// Earlier requests are also marked as applied, even if they never were. Their clients are
    /// gone, and they would otherwise leave permanent gaps in the ranges of applied numbers.
    fn remove_completed<C>(&mut self, command: &Command<C>) {
        let process = command.origin.process;
        let first_waiting = command.first_waiting;
        self.applied.insert_below(Origin {
            process,
            number: first_waiting,
        });

        self.replies.retain(|(origin, reply)| {
            let is_completed = origin.process == process && origin.number < first_waiting;
            if is_completed {
                self.reply_bytes -= reply.weight();
            }
            !is_completed
        });
    }
}

/// The body of an error reply.
fn error_reply(refusal: Refusal) -> Verbatim {
    Verbatim::from_object(|reply| {
        reply.word("type", "error");
        reply.count("code", refusal.code as u8);
        reply.text("text", &refusal.text);
    })
}

impl<S: Service> StateMachine for State<S> {
    type Command = Command<S::Command>;
    /// The reply body.
    type Output = Verbatim;

    const WAITING: &'static str = "requests are already waiting for results";
    const WAITING_BYTES: Limit = Limit::WaitingRequestBytes;

    fn apply(&mut self, command: &Command<S::Command>) -> Option<Verbatim> {
        self.remove_completed(command);

        // A retried command can be in the log twice, but must take effect only once.
        let is_new = self.applied.insert(command.origin);
        if !is_new {
            return None;
        }

        let result = execute(&mut self.service, &command.command, command.equality);
        let reply = result.unwrap_or_else(error_reply);
        self.add_reply(command.origin, reply.clone());
        Some(reply)
    }

    fn output_weight(reply: &Verbatim) -> usize {
        reply.weight()
    }

    fn assert_invariants(&self) {
        let weights = self.replies.iter().map(|(_, reply)| reply.weight());
        debug_assert_eq!(
            self.reply_bytes,
            weights.sum::<usize>(),
            "the byte count should match the cached replies"
        );
    }

    fn trim(&mut self, limits: &Limits) {
        while limits.is_exceeded(Limit::ReplyCacheBytes, self.reply_bytes)
            && let Some((_, reply)) = self.replies.pop_front()
        {
            self.reply_bytes -= reply.weight();
        }
    }

    fn origin(command: &Command<S::Command>) -> Origin {
        command.origin
    }

    fn has_applied(&self, command: &Command<S::Command>) -> bool {
        self.applied.contains(command.origin)
    }

    fn into_parts(self) -> Vec<State<S>> {
        let service = self.service.into_parts().into_iter().map(|service| State {
            service,
            ..State::default()
        });
        let applied = self.applied.into_parts().map(|applied| State {
            applied,
            ..State::default()
        });
        let mut replies = State::default();
        for (origin, reply) in self.replies {
            replies.add_reply(origin, reply);
        }

        service.chain(applied).chain([replies]).collect()
    }

    fn add_part(&mut self, part: State<S>) {
        self.service.add_part(part.service);
        self.applied.add_part(part.applied);
        for (origin, reply) in part.replies {
            self.add_reply(origin, reply);
        }
    }

    fn recall(&self, command: &Command<S::Command>) -> Option<Verbatim> {
        self.replies
            .iter()
            .find(|(origin, _)| *origin == command.origin)
            .map(|(_, reply)| reply.clone())
    }
}

impl<S: Service> Item for State<S> {
    const WHAT: &'static str = "the state of the service and its executed commands";

    fn write(&self, out: &mut Vec<u8>) {
        json::object(out, |out| {
            write_exact(out.field("service"), |out| self.service.write(out));
            self.applied.write("applied", out);
            out.list("replies", &self.replies, |(origin, reply), out| {
                json::object(out, |out| {
                    origin.write(out.field("origin"));
                    out.field("reply")
                        .extend_from_slice(reply.text().as_bytes());
                });
            });
        });
    }

    fn read(json: &Json<'_>) -> Option<State<S>> {
        let replies = Fields(json).list("replies", "a reply", |json| {
            let reply = Verbatim::from_json(json.get("reply")?);
            Some((Origin::read(json.get("origin")?)?, reply))
        });

        let mut state = State {
            service: read_exact(json.get("service")?, S::read)?,
            applied: AppliedCommands::read("applied", json)?,
            ..State::default()
        };
        for (origin, reply) in replies.ok()? {
            state.add_reply(origin, reply);
        }
        Some(state)
    }

    fn weight(&self) -> usize {
        let replies = self.reply_bytes + REPLY_OVERHEAD * self.replies.len();
        self.service.weight() + self.applied.weight() + replies
    }
}
