//! The stages in which a node with nobody above it looks for an earlier node.
//!
//! It probes the front of the node list: one node, then two more, then four more, and finally all
//! later nodes. If n0, the hub of 25 nodes, is down, n5 probes n1, then n2 and n3, then n4, and
//! finally n6 to n24. It stops as soon as an earlier node replies.
//!
//! If the whole front half is cut off, every other node would probe all of it. So after the first
//! few stages, a node also probes backwards from its own position, for a *witness*: an earlier node
//! that is alive. Using the witness as a backup hub would make one long chain. Instead the node
//! waits, since the group's first node, which has no witness, will soon probe it.

use std::ops::Range;

use super::probe;
use crate::gossip::neighbours::{Neighbours, PARENT};
use crate::item::Item;
use crate::time::Instant;

/// A node looks for a witness once this many nodes at the front have not replied.
const FRONT: usize = 4;

/// How far the stages have come.
#[derive(Clone, Debug)]
pub(super) struct Stages {
    /// When the next stage is due.
    pub(super) due_at: Instant,
    /// The first position at the front that has not been probed.
    next: usize,
    /// The position of the node that was above this one.
    lost: usize,
    /// The positions that have been probed only as witnesses. They end at this node's own.
    witnesses: Range<usize>,
    /// Whether this node has waited for a witness's group. It does so only once.
    has_waited: bool,
}

impl Stages {
    pub(super) fn new(now: Instant, own: usize, lost: usize) -> Stages {
        Stages {
            due_at: now,
            next: 0,
            lost,
            witnesses: own..own,
            has_waited: false,
        }
    }

    pub(super) fn is_witness(&self, position: usize) -> bool {
        position >= self.next && self.witnesses.contains(&position)
    }

    /// Accepts a witness as a backup hub after all, because it has probed this node.
    pub(super) fn handle_offer(&mut self, position: usize) {
        self.witnesses.start = self.witnesses.start.max(position + 1);
    }

    /// Runs the next stage. Returns whether another follows.
    pub(super) fn advance(&mut self, now: Instant, neighbours: &mut Neighbours<impl Item>) -> bool {
        let own = neighbours.own_position();
        let round_trip = neighbours[PARENT].link.loss_delay();

        // A witness's reply shows that an earlier node is alive, and that its group will find this
        // node. Waiting for that is cheaper than probing on.
        let has_witness = self
            .witnesses
            .clone()
            .any(|position| neighbours.probes.has_just_replied(now, position));
        if has_witness && !self.has_waited {
            // The stages double in size, so the group's first node needs about log2(own) of them.
            // Two more round trips leave time for its last stage, which probes this node.
            self.due_at = now + round_trip * (own.ilog2() + 2);
            self.has_waited = true;
            return true;
        }

        let mut stage = self.next_stage(neighbours);
        if self.has_waited && stage.start < self.witnesses.start {
            // The witnesses are the last resort, so they get a stage of their own.
            stage.end = stage.end.min(self.witnesses.start);
        }
        if (FRONT..own).contains(&stage.start) && !self.has_waited {
            // The front of the list is silent, and there are earlier nodes left to try.
            self.probe_witnesses(now, &stage, neighbours);
        }

        // Give the probed nodes one round trip to reply.
        self.next = stage.end;
        self.due_at = now + round_trip;
        for position in stage {
            probe(now, position, neighbours);
        }
        self.next < neighbours.ids().len()
    }

    /// Probes backwards from this node: one witness for every [`FRONT`] nodes before `stage`,
    /// leaving out those that the stage itself will probe.
    fn probe_witnesses(
        &mut self,
        now: Instant,
        stage: &Range<usize>,
        neighbours: &mut Neighbours<impl Item>,
    ) {
        let count = stage.start / FRONT;
        let start = neighbours
            .own_position()
            .saturating_sub(count)
            .max(stage.end);

        for position in start..self.witnesses.start {
            probe(now, position, neighbours);
        }
        self.witnesses.start = start;
    }

    /// The positions to probe next.
    fn next_stage(&self, neighbours: &Neighbours<impl Item>) -> Range<usize> {
        let own = neighbours.own_position();
        let silent = [neighbours[PARENT].position, self.lost];
        let Some(candidate) = (self.next..own).find(|position| !silent.contains(position)) else {
            // No earlier node is left, so the last stage probes all the later ones.
            return self.next..neighbours.ids().len();
        };

        // Double the probed part of the list, but spend no stage only on nodes known to be silent.
        let end = (self.next * 2).max(candidate + 1);
        self.next..end.min(own)
    }
}
