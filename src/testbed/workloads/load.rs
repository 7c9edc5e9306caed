//! Defines which operations a workload's clients send and what the replies mean.
//!
//! A [`Load`] chooses operations and passes the replies to its checker. The engine handles the
//! rest: nodes, network, timeouts and phases. Clients first send random operations. After a quiet
//! period they send the *final* operations, mostly reads, which reveal what the nodes have kept.
//!
//! An operation has one of three outcomes, as in Maelstrom:
//!
//! - It *succeeded* if the reply's type is the request's type plus `_ok`.
//! - It *failed* if it did not succeed and definitely had no effect: either it got a *definite*
//!   error, or it is [idempotent](Operation::is_idempotent).
//! - Otherwise its outcome is *unknown*. It may have happened, or may still happen.

use std::fmt::Debug;
use std::time::Duration;

use hubcast::json::{Json, Object};

use super::{Mark, Verdict};
use crate::support::rng::Rng;

/// The fields of a JSON object.
pub type Fields = Vec<(&'static str, Json<'static>)>;

/// A client operation.
///
/// The load sets the first group of fields. The rest are filled in when a client executes it.
#[derive(Clone, Debug, Default)]
pub struct Operation {
    /// An index into [`Load::kinds`].
    pub kind: usize,
    /// Whether the operation has no effect on the nodes (Jepsen's *idempotent*). If so, a missing
    /// reply counts as a failure rather than an unknown outcome.
    pub is_idempotent: bool,
    /// For the load's own use: identifies the operation, its value or its key.
    pub id: i64,
    /// The request's fields, excluding `type` and `msg_id`.
    pub fields: Fields,
    /// The fields to record in the history, if they differ from the request's.
    pub recorded: Option<Fields>,
    /// Set if the operation sends no request and ends immediately.
    pub local_end: Option<LocalEnd>,

    /// A client sends all its requests to the same node, one at a time.
    pub client: usize,
    /// The name of that node.
    pub node: String,
    /// Whether this is a [final operation](Load::final_operation) or an
    /// [extra request](Load::extra_request).
    pub is_final: bool,
    pub begun: Mark,
    /// Only set on success.
    pub ended: Mark,
}

impl Operation {
    /// The fields to record in the history, excluding the operation's kind.
    pub fn recorded_fields(&self) -> &[(&'static str, Json<'static>)] {
        self.recorded.as_ref().unwrap_or(&self.fields)
    }
}

/// The outcome of an operation that sends no request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LocalEnd {
    Done,
    /// The client crashes and is replaced.
    Crash,
}

/// How the report treats a kind of operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Role {
    /// At least one such operation must succeed. Otherwise the run is invalid.
    #[default]
    Required,
    /// The run can be valid even if no such operation succeeds.
    Optional,
    /// A follow-up request within another operation, not counted separately.
    SubRequest,
}

/// How often clients crash.
#[derive(Clone, Copy, Debug)]
pub struct Crashes {
    /// The mean time between crashes, per client.
    pub interval: Duration,
    /// The index of `crash` in [`Load::kinds`].
    pub kind: usize,
}

/// A schedule for final operations that repeat regardless of their outcomes.
#[derive(Clone, Copy, Debug)]
pub struct Repetition {
    /// The mean time between starts. An operation also waits for the previous one to end.
    pub pause: Duration,
    /// How long clients may keep starting operations, counted from the run's first final operation.
    pub limit: Duration,
}

/// A workload's clients and checker.
pub trait Load: Debug {
    /// The operation kinds, in report order. Each is named after its request's `type`.
    fn kinds(&self) -> &'static [&'static str];

    fn role(&self, _kind: usize) -> Role {
        Role::Required
    }

    /// `None` if clients never crash.
    fn crashes(&self) -> Option<Crashes> {
        None
    }

    /// Whether each node gets a `topology` message before the load, as in Maelstrom's `broadcast`.
    fn has_topology(&self) -> bool {
        false
    }

    /// The pool that a client belongs to. Jepsen first picks a pool for each operation, and the
    /// clients within a pool take turns.
    fn part(&self, _client: usize) -> usize {
        0
    }

    /// Returns a client's next operation during the load.
    fn next_operation(&mut self, client: usize, rng: &mut Rng) -> Operation;

    /// Rebuilds a recorded operation so that it can be checked again. `request` holds its [recorded
    /// fields](Operation::recorded_fields). Returns `None` if any are missing.
    fn replay(&mut self, client: usize, kind: usize, request: &Json<'_>) -> Option<Operation>;

    /// Returns a client's next final operation, or `None` if it is done. `count` is how many it has
    /// started so far. A client stops at the first one that doesn't succeed, unless the load has a
    /// [`repetition`](Load::repetition).
    fn final_operation(&mut self, _client: usize, _count: usize) -> Option<Operation> {
        None
    }

    /// The schedule for final operations. By default, each starts as soon as the previous one
    /// succeeds.
    fn repetition(&self) -> Option<Repetition> {
        None
    }

    /// A request that each node's first client sends at the very end, to check the testbed's own
    /// rules. Neither it nor the messages it causes are counted.
    fn extra_request(&self) -> Option<Operation> {
        None
    }

    /// Called when a client is replaced after an unknown outcome. If the load [reuses
    /// clients](Load::has_reusable_clients), the same client continues under a new number.
    fn handle_replacement(&mut self, _client: usize) {}

    /// The client timeout during the load, given the mean network latency. `None` means Maelstrom's
    /// default, which final operations always use.
    fn timeout(&self, _latency: Duration) -> Option<Duration> {
        None
    }

    /// Whether a client continues after an unknown outcome. Otherwise Maelstrom closes it and opens
    /// a new one. A node that replies to a closed client is *silenced*: Maelstrom stops reading
    /// from it.
    fn has_reusable_clients(&self) -> bool {
        false
    }

    /// Whether a definite error counts as a failure. Otherwise it leaves the outcome unknown, like
    /// any other error.
    fn has_definite_errors(&self) -> bool {
        true
    }

    /// Whether Maelstrom also runs a quiet period and final operations. If not, the testbed adds
    /// them only when its own rules apply.
    fn has_final_phase(&self) -> bool {
        true
    }

    /// Called when a client sends an operation's first request, whether or not a reply follows.
    fn handle_begin(&mut self, _operation: &Operation) {}

    /// Returns the operation's follow-up request, if any, given the successful reply `body`.
    fn next_request(&mut self, _operation: &Operation, _body: &Json<'_>) -> Option<Operation> {
        None
    }

    /// The fields allowed in a reply besides `type`, `in_reply_to` and `msg_id`. Maelstrom rejects
    /// replies with any others.
    fn reply_fields(&self, kind: usize) -> &'static [&'static str];

    /// Handles a successful reply, which has only the [allowed fields](Load::reply_fields).
    ///
    /// # Errors
    ///
    /// Why Maelstrom would reject the reply, phrased to follow the node's name. The checker ignores
    /// such replies.
    fn handle_ok(&mut self, operation: &Operation, body: &Json<'_>) -> Result<(), String>;

    /// Handles a definite error: the operation did not happen, and never will. If it ends in any
    /// other error or a timeout, it may have happened or may still happen.
    fn handle_rejection(&mut self, _operation: &Operation, _code: i64) {}

    /// Writes a reply's fields to its history line, except for its type and a set's
    /// [values](Load::shown_values).
    fn write_reply(&self, body: &Json<'_>, line: &mut Object<'_>);

    /// Abbreviates a body that is too long for the message log.
    fn shorten(&self, _body: &Json<'_>) -> Option<Json<'static>> {
        None
    }

    // Fault recovery. The observer reads from each node until it returns everything that was
    // accepted before the fault ended. If no reply can demonstrate that, the load keeps these
    // defaults and recovery is not measured.

    /// Marks everything accepted so far as *required*, and returns how many items that is. The more
    /// there are, the less often the observer reads. Returns `None` if they cannot be read back.
    fn require_accepted(&mut self) -> Option<usize> {
        None
    }

    /// The type and fields of a request that reads the required items.
    fn recovery_request(&self) -> (&'static str, Fields) {
        ("read", Vec::new())
    }

    /// Whether `body` contains all required items, or `None` if it is not a reply to the [recovery
    /// request](Load::recovery_request).
    fn has_required(&self, _body: &Json<'_>) -> Option<bool> {
        None
    }

    // Individual values. Loads without them keep these defaults, in which case propagation during
    // faults is not measured.

    /// Returns an operation that adds `value`, to be sent instead of a client's next one.
    fn add_value(&mut self, _value: i64) -> Option<Operation> {
        None
    }

    /// The value that a successful operation added.
    fn added_value(&self, _operation: &Operation) -> Option<i64> {
        None
    }

    /// The values in a reply to the [recovery request](Load::recovery_request).
    fn shown_values(&self, _body: &Json<'_>) -> Option<Vec<i64>> {
        None
    }

    /// The checker's verdict on the whole run.
    fn verdict(&self) -> Verdict;
}

/// The elements of a list. As in Maelstrom, null counts as empty, because that is how Go encodes a
/// nil slice.
pub fn elements<'a>(json: &'a Json<'a>) -> Option<&'a [Json<'a>]> {
    match json {
        Json::Null => Some(&[]),
        json => json.as_array(),
    }
}

/// Builds an abbreviated body containing just a type and an element count.
pub fn count(kind: &'static str, count: usize) -> Json<'static> {
    Json::Object(vec![
        ("type".into(), Json::String(kind.into())),
        ("count".into(), Json::Int(count as i64)),
    ])
}
