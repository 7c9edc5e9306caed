//! The interface between a service and the replicated log that orders its commands.

use super::Origin;
use crate::item::Item;
use crate::limits::{Limit, Limits};

/// A deterministic state machine: the same commands in the same order yield the same state and
/// results. As an [`Item`], it is its own snapshot.
pub trait StateMachine: Item + Default {
    /// The input. Two commands are equal if they have the same [`Origin`].
    type Command: Item + Eq;
    /// The result of a command.
    type Output;

    /// The text after the count in an error such as `3 sends are already waiting for offsets`.
    const WAITING: &'static str;

    /// The byte limit for commands waiting on one node. The replicated log keeps them in memory,
    /// with a copy on each voter.
    const WAITING_BYTES: Limit;

    /// Applies a command. Returns `None` if it was applied before.
    fn apply(&mut self, command: &Self::Command) -> Option<Self::Output>;

    /// The size of a result, in bytes. Small, fixed-size results count as 0.
    fn output_weight(_output: &Self::Output) -> usize {
        0
    }

    /// Checks the state's byte counters, in debug builds.
    fn assert_invariants(&self) {}

    /// Discards state that exceeds the limits. Called after each command.
    fn trim(&mut self, _limits: &Limits) {}

    /// Identifies the request behind a command.
    fn origin(command: &Self::Command) -> Origin;

    /// Whether a command was applied.
    fn has_applied(&self, command: &Self::Command) -> bool;

    /// Splits the state into parts of about [`Limit::PartBytes`], each a small state in its own
    /// right.
    fn into_parts(self) -> Vec<Self>;

    /// Adds the next part. Adding all parts in order to an empty state rebuilds the original.
    fn add_part(&mut self, part: Self);

    /// The result of an earlier command, if it is still cached.
    fn recall(&self, _command: &Self::Command) -> Option<Self::Output> {
        None
    }
}
