//! Deciding when to replace the log with a snapshot.
//!
//! A returning voter is sent the last snapshot and the entries after it, and a restart replays
//! them. So the log is compacted once it exceeds the state by half, and by
//! [`Limit::CompactionBytes`] or [`Limit::CompactionCommands`]. Each snapshot thus saves half its
//! own size, and snapshots cost at most twice the commands, however large the state is.

use crate::item::Item;
use crate::limits::{Limit, Limits};

/// How many reply bytes count as one byte of log.
///
/// A read is a short entry, but replay builds its reply again. This bounds that work to 32 times
/// the size of a large state.
const REPLY_DISCOUNT: usize = 64;

/// The size of the last snapshot and the commands applied since.
#[derive(Clone, Copy, Debug, Default)]
pub struct LogSize {
    bytes: usize,
    commands: usize,
    /// One past the last command's index; `None` if none was applied since the last check.
    unchecked_end: Option<u64>,
}

impl LogSize {
    /// The size of a log that holds only a snapshot.
    pub fn of_snapshot(bytes: usize) -> LogSize {
        LogSize {
            bytes,
            ..LogSize::default()
        }
    }

    /// Counts the command at `index`.
    pub fn add(&mut self, index: u64, command_bytes: usize, reply_bytes: usize) {
        self.bytes += command_bytes + reply_bytes / REPLY_DISCOUNT;
        self.commands += 1;
        self.unchecked_end = Some(index + 1);
    }

    /// If a snapshot of `state` is due, resets the counters and returns the snapshot's index.
    pub fn poll_compaction(&mut self, state: &impl Item, limits: &Limits) -> Option<u64> {
        let end = self.unchecked_end.take()?;

        let state_bytes = state.weight();
        let excess = self.bytes.saturating_sub(state_bytes);
        let is_due = excess >= state_bytes / 2
            && (limits.is_reached(Limit::CompactionCommands, self.commands)
                || limits.is_reached(Limit::CompactionBytes, excess));
        if !is_due {
            return None;
        }

        *self = LogSize::of_snapshot(state_bytes);
        Some(end)
    }
}
