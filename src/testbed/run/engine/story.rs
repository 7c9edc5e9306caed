//! Performs the steps of a [story](crate::story).

use std::time::Duration;

use super::Engine;
use super::clients::Request;
use crate::story::Action;
use crate::support::failure::Failure;
use crate::world::nemesis::{FaultStart, FaultType, Kind, Victims};
use hubcast::time::Instant;

impl Engine<'_> {
    /// Performs one step: sends a client's request, or begins or ends a fault. `at` is the step's
    /// time in the script. Other steps, such as a caption (`say`), do nothing here.
    ///
    /// Fails if the step is a request and all of its node's clients are waiting for replies.
    pub(super) fn perform(
        &mut self,
        now: Instant,
        at: Duration,
        action: Action,
    ) -> Result<(), Failure> {
        // `effects` tracks the steps that should meet messages, to warn of any that meets none. It
        // also picks the message for a step like `lose n0 n1`.
        let nodes = self.node_ids.len();
        self.transport.effects.add(at, &action, nodes);

        match action {
            Action::Broadcast(node, _)
            | Action::Send(node, _)
            | Action::Add(node, _)
            | Action::Read(node)
            | Action::Commit(node, _)
            | Action::Committed(node)
            | Action::Txn(node, _) => {
                let client = self.find_free_client(node).map_err(Failure::new)?;
                self.send_step(client, &action)
            }

            // The recording labels every fault with a kind, so a scripted fault gets the closest:
            // `OneWay` for a cut in one direction, and otherwise "one", as for a fault of one node.
            Action::Cut(..) => self.change_cuts(now, Kind::OneWay, &action),
            Action::Isolate(_)
            | Action::CutLink(..)
            | Action::Heal
            | Action::HealNode(_)
            | Action::HealLink(..) => self.change_cuts(now, Kind::One, &action),
            Action::Kill(node) => {
                self.begin_fault(now, FaultStart::Kill(Victims::One, vec![node]))?;
                // It may never start again, so its clients stop waiting for that.
                self.send_held_requests(node)
            }
            Action::Start(node) => self.end_kill(now, node),

            Action::Intercept(_) | Action::Say(_) | Action::End => Ok(()),
        }
    }

    /// Returns a free client for this node, or explains why there is none.
    pub(super) fn find_free_client(&self, node: usize) -> Result<usize, String> {
        self.clients.free_client_of(node).ok_or_else(|| {
            let count = self.clients.len() / self.node_ids.len();
            format!("cannot send the request: all {count} clients are waiting for n{node} to reply")
        })
    }

    /// Sends a step's request from this client.
    pub(super) fn send_step(&mut self, client: usize, action: &Action) -> Result<(), Failure> {
        match action.operation(self.options.workload, &mut *self.load, client) {
            Some(operation) => self.send_request(client, Request::Operation(operation)),
            None => Ok(()),
        }
    }

    /// Cuts or heals links. Only one partition can be active at a time, so this ends the current
    /// one and starts another with the updated set of cut links.
    fn change_cuts(&mut self, now: Instant, kind: Kind, action: &Action) -> Result<(), Failure> {
        let mut cut = self.transport.partition().iter().copied().collect();
        action.change_cuts(self.node_ids.len(), &mut cut);
        if !self.transport.partition().is_empty() {
            self.end_fault(now, FaultType::Partition)?;
        }
        if cut.is_empty() {
            return Ok(());
        }
        let directions = cut.into_iter().collect();
        self.begin_fault(now, FaultStart::Partition(kind, directions))
    }
}
