//! The load of a workload: the clients' operations, and what their answers mean.
//!
//! A [`Load`] chooses the operations, and passes the answers to its checker. The engine does the
//! rest: it knows the nodes, the network, the timeouts and the phases of a run. During the load,
//! clients send random operations. A quiet time follows, and then the *final* operations, mostly
//! reads, which show what the nodes have kept.
//!
//! An operation has one of three outcomes, as in Maelstrom:
//!
//! - It has *succeeded* if the node answered with the type of the request and `_ok`.
//! - It has *failed* if it did not succeed and certainly had no effect. Either the answer was a
//!   *definite* error, or the operation is [idempotent](Operation::is_idempotent).
//! - Otherwise its outcome is *unknown*. It may have happened, or may still happen.

use std::fmt::Debug;
use std::time::Duration;

use hubcast::json::{Json, Object};

use super::{Mark, Verdict};
use crate::world::rng::Rng;

/// The fields of a JSON object.
pub type Fields = Vec<(&'static str, Json<'static>)>;

/// An operation of a client.
///
/// The load chooses it, and sets the first fields. The others follow when a client carries it out.
#[derive(Clone, Debug, Default)]
pub struct Operation {
    /// The index of its kind in [`Load::kinds`].
    pub kind: usize,
    /// Whether the operation has no effect on the nodes (Jepsen: *idempotent*). Then it has failed
    /// if no answer arrives. Other operations have an unknown outcome in this case.
    pub is_idempotent: bool,
    /// The load's own number for the operation, or for its value or key.
    pub id: i64,
    /// The request's fields without `type` and `msg_id`.
    pub fields: Fields,
    /// The operation's fields in the history, if they differ from the request's.
    pub recorded: Option<Fields>,
    /// The end of an operation that sends no request. It ends at once.
    pub local_end: Option<LocalEnd>,

    /// The client's number. A client sends all its requests to the same node, one after the other.
    pub client: usize,
    /// The name of that node.
    pub node: String,
    /// Whether this is a [final operation](Load::final_operation) or an
    /// [extra request](Load::extra_request).
    pub is_final: bool,
    /// The beginning.
    pub begun: Mark,
    /// The end for the client. It is set only after a success.
    pub ended: Mark,
}

impl Operation {
    /// The operation's fields in the history, without its kind.
    pub fn recorded_fields(&self) -> &[(&'static str, Json<'static>)] {
        self.recorded.as_ref().unwrap_or(&self.fields)
    }
}

/// The end of an operation that sends no request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LocalEnd {
    /// The operation has succeeded.
    Done,
    /// The client has crashed, and a new one replaces it.
    Crash,
}

/// The role of a kind of operations in the report.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Role {
    /// At least one such operation must succeed. Otherwise the run is invalid.
    #[default]
    Required,
    /// The run can be valid even if no such operation succeeds.
    Optional,
    /// These are no operations, but further requests of other operations.
    SubRequest,
}

/// The crashes of clients.
#[derive(Clone, Copy, Debug)]
pub struct Crashes {
    /// The mean time between two crashes of one client.
    pub interval: Duration,
    /// The index of the operation *crash* in [`Load::kinds`].
    pub kind: usize,
}

/// The schedule of a client's final operations, if their outcomes do not decide when the next one
/// begins.
#[derive(Clone, Copy, Debug)]
pub struct Repetition {
    /// The mean time between the beginnings of two operations. An operation also waits for the end
    /// of the one before it.
    pub pause: Duration,
    /// The time in which new operations begin. It starts with the first final operation of all
    /// clients.
    pub limit: Duration,
}

/// The clients and the checker of one workload.
pub trait Load: Debug {
    /// The kinds of operations, in the order of the report. The name of a kind is the `type` of its
    /// request. The answer has the same type with `_ok` at the end.
    fn kinds(&self) -> &'static [&'static str];

    /// The role of a kind of operations in the report.
    fn role(&self, _kind: usize) -> Role {
        Role::Required
    }

    /// The crashes of the clients. `None` if the clients do not crash.
    fn crashes(&self) -> Option<Crashes> {
        None
    }

    /// Whether each node gets a `topology` message before the load, as in Maelstrom's `broadcast`.
    fn has_topology(&self) -> bool {
        false
    }

    /// The number of the part to which a client belongs. Jepsen first chooses a part for an
    /// operation. Within a part, the clients take turns.
    fn part(&self, _client: usize) -> usize {
        0
    }

    /// Returns a client's next operation during the load.
    fn next_operation(&mut self, client: usize, rng: &mut Rng) -> Operation;

    /// Returns an operation of a client that an earlier run has recorded, so that the checker can look
    /// at it again. `request` has the operation's [fields in the history](Operation::recorded_fields).
    /// `None` if they are incomplete.
    fn replay(&mut self, client: usize, kind: usize, request: &Json<'_>) -> Option<Operation>;

    /// Returns a client's next operation after the quiet time. The client has begun `count` final
    /// operations before it. `None` if there are no more. A client whose final operation did not
    /// succeed begins no further one, unless there is a [`repetition`](Load::repetition).
    fn final_operation(&mut self, _client: usize, _count: usize) -> Option<Operation> {
        None
    }

    /// The schedule of the final operations. `None`: each one begins as soon as the one before it
    /// has succeeded.
    fn repetition(&self) -> Option<Repetition> {
        None
    }

    /// The request that the first client of each node sends at the very end, for rules that
    /// Maelstrom does not have. This request and the messages that it causes are not counted.
    fn extra_request(&self) -> Option<Operation> {
        None
    }

    /// A new client has replaced this one after an operation with an unknown outcome. If the load
    /// [reuses clients](Load::has_reusable_clients), the same client continues under a new number.
    fn handle_replacement(&mut self, _client: usize) {}

    /// The time that a client waits for an answer during the load, in a network with this mean
    /// latency. `None`: as long as Maelstrom's clients usually do. For final operations this is
    /// always so.
    fn timeout(&self, _latency: Duration) -> Option<Duration> {
        None
    }

    /// Whether a client continues after an operation with an unknown outcome. Otherwise Maelstrom
    /// closes the client and opens a new one. A node that still answers the closed client is
    /// *silenced*: Maelstrom reads nothing more from it.
    fn has_reusable_clients(&self) -> bool {
        false
    }

    /// Whether an operation with a definite error has failed. Otherwise its outcome is unknown, as
    /// after any other error.
    fn has_definite_errors(&self) -> bool {
        true
    }

    /// Whether a quiet time and final operations follow the load in Maelstrom, too. Otherwise the
    /// testbed adds them only if its own rules apply.
    fn has_final_phase(&self) -> bool {
        true
    }

    /// A client sends the first request of an operation. This is called for operations without an
    /// answer, too.
    fn handle_begin(&mut self, _operation: &Operation) {}

    /// Returns a further request of the same operation after one of its requests has succeeded with
    /// the answer `body`. `None` if the operation ends here.
    fn next_request(&mut self, _operation: &Operation, _body: &Json<'_>) -> Option<Operation> {
        None
    }

    /// The fields that the answer to a kind of operation can have besides `type`, `in_reply_to` and
    /// `msg_id`. Maelstrom refuses an answer with any other field.
    fn answer_fields(&self, kind: usize) -> &'static [&'static str];

    /// An operation has succeeded. The answer `body` has no other fields than
    /// [these](Load::answer_fields).
    ///
    /// # Errors
    ///
    /// The reason why Maelstrom refuses the answer, as a sentence without its subject, the node.
    /// The checker ignores such an answer.
    fn handle_ok(&mut self, operation: &Operation, body: &Json<'_>) -> Result<(), String>;

    /// The definite error `code` has answered an operation: it has not happened, and never will.
    /// After any other end without success it may have happened, or may still happen.
    fn handle_refusal(&mut self, _operation: &Operation, _code: i64) {}

    /// Writes an answer's fields to its line of the history, except its type and the
    /// [values](Load::shown_values) of a set.
    fn write_answer(&self, body: &Json<'_>, line: &mut Object<'_>);

    /// Returns a short form of a body that is too long for the record of messages.
    fn shorten(&self, _body: &Json<'_>) -> Option<Json<'static>> {
        None
    }

    // The recovery from a fault. The observer reads from each node until the node shows everything
    // that was accepted before the end of the fault. If no answer can show that, a load keeps these
    // defaults, and the recovery is not measured.

    /// Stores everything that was accepted so far as *required*. Returns the number of required
    /// things; the larger it is, the fewer reads the observer sends. `None` if no answer can show
    /// them.
    fn require_accepted(&mut self) -> Option<usize> {
        None
    }

    /// The type and the fields of the request whose answer shows the required things.
    fn recovery_request(&self) -> (&'static str, Fields) {
        ("read", Vec::new())
    }

    /// Whether this answer shows all required things. `None` if it is no answer to the
    /// [recovery request](Load::recovery_request).
    fn has_required(&self, _body: &Json<'_>) -> Option<bool> {
        None
    }

    // The single values that clients add. A load without single values keeps these defaults, and
    // their spread during a fault is not measured.

    /// Returns an operation that adds this value. It replaces the next operation of a client.
    fn add_value(&mut self, _value: i64) -> Option<Operation> {
        None
    }

    /// The value that a successful operation has added.
    fn added_value(&self, _operation: &Operation) -> Option<i64> {
        None
    }

    /// The values in an answer to the [recovery request](Load::recovery_request).
    fn shown_values(&self, _body: &Json<'_>) -> Option<Vec<i64>> {
        None
    }

    /// The checker's verdict on the whole run.
    fn verdict(&self) -> Verdict;
}

/// The elements of a list. Null stands for an empty list, as in Maelstrom: Go encodes a nil slice
/// as null.
pub fn elements<'a>(json: &'a Json<'a>) -> Option<&'a [Json<'a>]> {
    match json {
        Json::Null => Some(&[]),
        json => json.as_array(),
    }
}

/// The short form of a body with a long list: its type and the number of elements.
pub fn count(kind: &'static str, count: usize) -> Json<'static> {
    Json::Object(vec![
        ("type".into(), Json::String(kind.into())),
        ("count".into(), Json::Int(count as i64)),
    ])
}
