//! Tracks commands forwarded by non-voters until their results are known.

use std::collections::BTreeMap;

use super::requests::DEFAULT_TIMEOUT;
use super::{Origin, Packet, StateMachine};
use crate::time::Instant;

/// A forwarded command whose sender is waiting for a reply.
#[derive(Clone, Copy, Debug)]
pub struct ForwardedCommand {
    /// Whether the sender had to retry it.
    pub is_retry: bool,
    /// Whether it came by a detour, in which case the tree may not deliver the result.
    pub has_left_tree: bool,
    arrived_at: Instant,
}

#[derive(Clone, Debug, Default)]
pub struct ForwardedCommands {
    commands: BTreeMap<Origin, ForwardedCommand>,
    /// When to drop commands whose clients have given up.
    prune_at: Instant,
}

impl ForwardedCommands {
    /// Adds the command that `packet` proposes.
    pub fn insert<M: StateMachine>(&mut self, now: Instant, origin: Origin, packet: &Packet<M>) {
        if self.prune_at <= now {
            self.prune_at = now + DEFAULT_TIMEOUT;
            self.commands
                .retain(|_, command| now < command.arrived_at + DEFAULT_TIMEOUT);
        }

        let command = ForwardedCommand {
            is_retry: packet.checks_route,
            has_left_tree: packet.detour.is_some(),
            arrived_at: now,
        };
        self.commands.insert(origin, command);
    }

    pub fn take(&mut self, origin: Origin) -> Option<ForwardedCommand> {
        self.commands.remove(&origin)
    }
}
