//! Sends the reads of the [observer](crate::run::observer) after a fault, and handles the replies.

use std::collections::BTreeMap;

use super::Engine;
use super::events::{Origin, Queued};
use super::requests::write_fields;
use crate::nodes::cluster;
use crate::run::observer::Observer;
use crate::run::result::{Fault, Recovery};
use crate::support::failure::Failure;
use crate::workloads::entry;
use hubcast::json::{Json, Object};
use hubcast::time::Instant;

/// What the observer is measuring. Faults are identified by their index in the run's list of
/// faults.
#[derive(Debug, Default)]
pub struct Observations {
    pub observer: Observer,
    /// The send time of each node's outstanding poll.
    pub open_polls: BTreeMap<usize, Instant>,
    /// Whether a story's values are recorded only when the story itself reads them.
    pub is_unpolled: bool,
    /// The fault that the nodes are recovering from, if any.
    recovering: Option<usize>,
}

impl Observations {
    pub fn new(nodes: usize) -> Observations {
        Observations {
            observer: Observer::new(nodes),
            ..Observations::default()
        }
    }

    /// Ends the measurement, complete or not, when a new fault begins.
    pub fn interrupt(&mut self, faults: &mut [Fault]) {
        if let Some(fault) = self.recovering.take() {
            faults[fault].recovery = Recovery::Interrupted;
        }
        self.observer.stop();
    }
}

impl Engine<'_> {
    /// Starts to time the recovery from a fault that ends `now`, if the nodes are hubcast's and the
    /// recording will not show it.
    pub(super) fn begin_observing(&mut self, now: Instant, fault: usize) {
        let is_recorded = entry(self.options.workload).is_set && !self.counts.has_kill_by(now);
        if is_recorded || self.options.nodes.bin.is_some() || self.is_story() {
            return;
        }
        let Some(checker) = self.load.recovery() else {
            return;
        };
        if !self.faults.nemesis.is_idle() {
            self.counts.faults[fault].recovery = Recovery::Interrupted;
            return;
        }

        self.counts.faults[fault].recovery = Recovery::NotSeen;
        self.observations.observer.begin(checker.require_accepted());
        self.observations.recovering = Some(fault);
        self.queue.schedule(now, Queued::ObserveRecovery { fault });
    }

    /// Reads from the nodes that still lack required values after this fault.
    pub(super) fn observe_recovery(&mut self, now: Instant, fault: usize) -> Result<(), Failure> {
        // A later fault schedules its own events.
        if self.observations.recovering != Some(fault) || !self.observations.observer.is_active() {
            return Ok(());
        }
        let Some((kind, fields)) = self.load.recovery().map(|load| load.request()) else {
            return Ok(());
        };

        let next_id = |node| self.clients.next_observer_id(node);
        for (node, msg_id) in self.observations.observer.next_reads(next_id) {
            let line = self.observer_line(node, kind.name(), msg_id, |body| {
                write_fields(&fields, body)
            });
            self.log_send(now, &line);
            self.deliver_line(now, node, Origin::Client, line)?;
        }

        let next = self.observations.observer.next_time(now);
        self.queue.schedule(next, Queued::ObserveRecovery { fault });
        Ok(())
    }

    pub(super) fn observer_line(
        &self,
        node: usize,
        kind: &'static str,
        msg_id: i64,
        fields: impl FnOnce(&mut Object<'_>),
    ) -> Vec<u8> {
        let observer = self.clients.observer_of(node).to_string();
        cluster::line(&observer, &self.node_ids[node], |body| {
            cluster::write_request(body, kind, msg_id, fields);
        })
    }

    /// Adds a node's reply to an observer's read to the measurement in progress, if there is one.
    /// An error reply counts as a read that returned no values.
    pub(super) fn handle_observation(
        &mut self,
        now: Instant,
        node: usize,
        in_reply_to: i64,
        body: &Json<'_>,
    ) {
        let observer = &mut self.observations.observer;
        let Some(fault_index) = self.observations.recovering else {
            return;
        };
        let checker = self.load.recovery();
        let has_all_values = checker.and_then(|checker| checker.has_required(body));
        let have_all_recovered = observer.handle_reply(node, in_reply_to, has_all_values);

        if have_all_recovered {
            self.observations.recovering = None;
            let fault = &mut self.counts.faults[fault_index];
            fault.recovery = Recovery::Took(now - fault.end.unwrap_or(now));
        }
    }
}
