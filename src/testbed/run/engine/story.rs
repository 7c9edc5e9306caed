//! Performs the steps of a [story](crate::sim::story), which replace the random load and faults.

use std::time::Duration;

use super::Engine;
use super::clients::Request;
use crate::recording::event::NodeChange;
use crate::sim::story::Action;
use crate::sim::world::nemesis::{FaultStart, FaultType, Kind, Victims};
use crate::support::failure::Failure;
use hubcast::time::Instant;

impl Engine<'_> {
    /// Performs the step scheduled for story time `at`. `say` and `end` do nothing here.
    pub(super) fn perform(
        &mut self,
        now: Instant,
        at: Duration,
        action: Action,
    ) -> Result<(), Failure> {
        // This is all that a `lose` needs: `effects` drops its message when that is sent.
        let nodes = self.node_ids.len();
        self.transport.effects.add(at, &action, nodes);

        // A step with a target is a client's request to that node, such as `read`.
        if let Some(node) = action.target_node() {
            let client = self.find_free_client(node).map_err(Failure::new)?;
            return self.send_step(client, &action);
        }

        // Of the other steps, only cuts, heals, kills and restarts act here. Each is labelled with
        // the kind of random fault that it resembles, such as "one" for a fault that hits one node.
        match action {
            Action::Cut(..) => self.change_cuts(now, Kind::OneWay, &action),
            Action::Isolate(_)
            | Action::CutLink(..)
            | Action::Heal
            | Action::HealNode(_)
            | Action::HealLink(..) => self.change_cuts(now, Kind::One, &action),
            Action::Kill(node) => self.begin_fault(now, FaultStart::Kill(Victims::One, vec![node])),
            Action::Start(node) if self.faults.is_down(node) => {
                self.restart(now, node)?;
                self.recording
                    .record_nodes(now, NodeChange::Start, "one", &[node])
            }
            _ => Ok(()),
        }
    }

    /// Returns a free client for this node, or explains why there is none.
    pub(super) fn find_free_client(&self, node: usize) -> Result<usize, String> {
        self.clients.free_client_of(node).ok_or_else(|| {
            let count = self.clients.pending_at(node).count();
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
