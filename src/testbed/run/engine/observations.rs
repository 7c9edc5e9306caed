//! Sends the reads of the [observer](crate::run::observer) after a fault, and handles the replies.

use super::clients::Clients;
use super::encoding::write_fields;
use super::events::Queued;
use super::schedule::Schedule;
use crate::run::observer::Observer;
use crate::run::options::Options;
use crate::run::result::{Counts, Fault, Recovery};
use crate::workloads::{Load, entry};
use hubcast::json::{Json, Object};
use hubcast::time::Instant;

/// What the observer is measuring. A fault is identified by its index in the run's list of faults.
#[derive(Debug)]
pub struct Observations {
    observer: Observer,
    /// The fault that the nodes are recovering from, if any.
    recovering: Option<usize>,
    /// Only hubcast's nodes are observed, and not in a story.
    is_enabled: bool,
    /// Whether the nodes hold a set, whose recovery the recording shows until one is killed.
    is_set: bool,
}

impl Observations {
    pub fn new(options: &Options, is_story: bool) -> Observations {
        Observations {
            observer: Observer::new(options.nodes.count),
            recovering: None,
            is_enabled: options.nodes.bin.has_known_internals() && !is_story,
            is_set: entry(options.workload).is_set,
        }
    }

    /// Ends the measurement, complete or not, when a new fault begins.
    pub fn interrupt(&mut self, faults: &mut [Fault]) {
        if let Some(fault) = self.recovering.take() {
            faults[fault].recovery = Recovery::Interrupted;
        }
        self.observer.stop();
    }

    /// Sends no more reads, and ignores the replies to earlier ones.
    pub fn stop(&mut self) {
        self.observer.stop();
    }

    /// Starts to time the recovery from a fault that ends `now`, unless the recording will show it.
    /// `is_calm` is whether all other faults have ended.
    pub fn begin(
        &mut self,
        now: Instant,
        fault: usize,
        is_calm: bool,
        load: &mut dyn Load,
        counts: &mut Counts,
        schedule: &mut Schedule,
    ) {
        let is_recorded = self.is_set && !counts.has_kill_by(now);
        if is_recorded || !self.is_enabled {
            return;
        }
        let Some(checker) = load.recovery() else {
            return;
        };
        if !is_calm {
            counts.faults[fault].recovery = Recovery::Interrupted;
            return;
        }

        counts.faults[fault].recovery = Recovery::NotSeen;
        self.observer.begin(checker.require_accepted());
        self.recovering = Some(fault);
        schedule.add(now, Queued::ObserveRecovery { fault });
    }

    /// Returns a read for each node that still lacks required values after this fault, and
    /// schedules the next round.
    pub fn take_reads(
        &mut self,
        now: Instant,
        fault: usize,
        load: &mut dyn Load,
        clients: &mut Clients,
        schedule: &mut Schedule,
    ) -> Vec<(usize, Vec<u8>)> {
        // A later fault schedules its own events.
        if self.recovering != Some(fault) || !self.observer.is_active() {
            return Vec::new();
        }
        let Some((kind, fields)) = load.recovery().map(|load| load.request()) else {
            return Vec::new();
        };

        let next = self.observer.next_time(now);
        schedule.add(next, Queued::ObserveRecovery { fault });

        let next_id = |node| clients.next_observer_id(node);
        let reads = self.observer.next_reads(next_id);
        let write = |body: &mut Object<'_>| write_fields(&fields, body);
        let encode = |(node, id)| (node, clients.observer_line(node, kind.name(), id, write));
        reads.into_iter().map(encode).collect()
    }

    /// Adds a node's reply to an observer's read to the measurement in progress, if there is one.
    /// An error reply counts as a read that returned no values.
    pub fn handle_reply(
        &mut self,
        now: Instant,
        node: usize,
        in_reply_to: i64,
        body: &Json<'_>,
        load: &mut dyn Load,
        counts: &mut Counts,
    ) {
        let Some(fault_index) = self.recovering else {
            return;
        };
        let checker = load.recovery();
        let has_all_values = checker.and_then(|checker| checker.has_required(body));

        if self
            .observer
            .handle_reply(node, in_reply_to, has_all_values)
        {
            self.recovering = None;
            let fault = &mut counts.faults[fault_index];
            fault.recovery = Recovery::Took(now - fault.end.unwrap_or(now));
        }
    }
}
