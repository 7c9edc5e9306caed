//! Ends the operations that do not succeed.
//!
//! Whether such an operation has *failed* or has an *unknown* outcome is decided here, once. The
//! counts and the history both get that decision, so all files of a run agree on it.

use hubcast::json::{Json, Object};
use hubcast::time::Instant;

use super::Engine;
use crate::recording::event::{FAILED, Stage};
use crate::support::failure::Failure;
use crate::workloads::Operation;

/// Why an operation did not succeed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setback {
    /// An error that the client takes to mean that the request had no effect.
    DefiniteError,
    IndefiniteError,
    Timeout,
    /// A reply that Maelstrom would reject.
    UnusableReply,
}

impl Setback {
    /// Whether `operation` has failed (`:fail`). Otherwise its outcome is unknown (`:info`).
    pub fn fails(self, operation: &Operation) -> bool {
        match self {
            Setback::DefiniteError => true,
            // The request may still take effect, which only matters if it changes something.
            Setback::IndefiniteError | Setback::Timeout => operation.is_idempotent,
            Setback::UnusableReply => false,
        }
    }

    fn stage(self) -> Stage {
        match self {
            Setback::DefiniteError => Stage::Fail,
            Setback::IndefiniteError | Setback::UnusableReply => Stage::Info,
            Setback::Timeout => Stage::Timeout,
        }
    }
}

impl Engine<'_> {
    /// Counts an operation's outcome, and records it in the history. `fields` writes the details.
    pub(super) fn record_setback(
        &mut self,
        now: Instant,
        operation: &Operation,
        setback: Setback,
        fields: impl FnOnce(&mut Object<'_>),
    ) -> Result<(), Failure> {
        let counts = self.counts.of(operation.kind);
        counts.setback_latency.push(now - operation.begun.time);

        let has_failed = setback.fails(operation);
        let outcomes = &mut counts.outcomes;
        if has_failed {
            outcomes.failed += 1;
        } else {
            outcomes.indeterminate += 1;
        }

        self.recording
            .record_operation(now, operation.client, setback.stage(), |line| {
                fields(line);
                line.value(FAILED, &Json::Bool(has_failed));
            })
    }
}
