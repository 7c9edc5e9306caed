//! Starting a new [incarnation](super), and choosing its epoch.

use super::{Node, Running};
use crate::cluster::Census;
use crate::consensus::MAX_VOTERS;
use crate::event::Event;
use crate::journal::{self, Header, RecoveredState};
use crate::link;
use crate::time::Instant;
use crate::workload::Workload;

impl<W: Workload> Node<W> {
    /// Restores the state that was read from the journal, which may be empty. The node continues
    /// in a new incarnation.
    pub(crate) fn restore(&mut self, now: Instant, recovered: RecoveredState<W>) {
        // A new journal needs its header before any other record.
        let mut records = Vec::new();
        if recovered.length == 0 {
            self.journal_header().write(&mut records);
        }

        // The configured epoch comes from the clock, which may have been set back. The recovered
        // one comes from the journal, which may have been lost. The higher is safe in either case.
        let core = self.core_mut();
        let epoch = core.config.epoch.max(recovered.epoch + 1);
        core.config.epoch = epoch;
        journal::write_epoch(&mut records, epoch);
        core.records.append(&mut records);

        core.workload = recovered.workload;
        if let Some(damage) = recovered.torn {
            core.events.push(Event::TornWrite {
                damage: damage.to_string(),
            });
        }

        // `init` left the start to this function. With items from the journal, the node is nearly
        // up to date and can exchange digests with all its neighbours at once.
        if let Some(node) = self.running_mut() {
            node.needs_journal = false;
            let has_caught_up = !node.core.workload.is_empty();
            node.gossip.restart(now, epoch, has_caught_up);
            node.begin(now);
        }

        let core = self.core_mut();
        let items = core.workload.len();
        core.events.push(Event::Restored { items, epoch });
    }

    /// The first record of this node's journal. Before `init`, it names no node and no voters.
    pub(super) fn journal_header(&self) -> Header<'_> {
        let running = self.running();
        Header {
            node: running.map_or("", |node| &node.id),
            workload: self.core().config.workload,
            voters: running.map_or(&[], Running::voters),
        }
    }
}

impl<W: Workload> Running<W> {
    /// The names of the nodes that keep the replicated log. Empty if the workload has none.
    pub(super) fn voters(&self) -> &[String] {
        if !self.core.config.workload.has_log() {
            return &[];
        }
        &self.node_ids[..self.node_ids.len().min(MAX_VOTERS)]
    }

    /// Starts the census and the workload, once the node knows its incarnation.
    pub(super) fn begin(&mut self, now: Instant) {
        self.census = Census::new(self.place.index, self.voters().len());
        // In a tie between two clusters, an operator should choose which journals to keep. Without
        // journals there is nothing to save, so the census decides.
        self.census.breaks_ties = self.core.config.data_dir.is_none();
        self.stored_cluster = self.cluster();
        self.own_digest = None;

        let voters = self.voters().to_vec();
        let core = &mut self.core;
        self.place.epoch = core.config.epoch;
        if let Some(member) = core.workload.member_mut() {
            member.prepare(&voters, core.config.data_dir.is_some());
        }
        core.workload.set_limits(&core.limits);
        core.workload.set_nonce(core.config.nonce);
        core.workload.begin(self.place, now);

        // The first turn is compared with this, to find the changes worth logging.
        self.voter_log.status = self.status();
    }

    /// Raises this node's epoch above `seen` if `src` has seen a higher epoch than ours.
    ///
    /// That happens if the clock was set back between runs. The neighbour would otherwise reject
    /// all our segments as stale.
    ///
    /// The node keeps its items. Its links restart, and it resyncs with its neighbours as if it had
    /// restarted. The workload keeps its original epoch: its memory is intact, so the numbers that
    /// it has derived from that epoch remain unique.
    pub(super) fn raise_epoch_above(&mut self, now: Instant, src: &str, seen: u64) {
        let Some(epoch) = link::epoch_above(self.core.config.epoch, seen) else {
            return;
        };
        if !self.gossip.has_node(src) {
            return;
        }

        self.core.config.epoch = epoch;
        if self.core.config.data_dir.is_some() {
            journal::write_epoch(&mut self.core.records, epoch);
        }

        let peer = src.to_owned();
        self.core
            .events
            .push(Event::EpochRaised { peer, seen, epoch });

        // `false`: catch up from one neighbour first, like a node without a journal.
        self.gossip.restart(now, epoch, false);
    }
}
