//! The stages in which a node with nobody above it looks for an earlier node.
//!
//! It probes the front of the node list: one node, then two more, then four more, and finally all
//! later nodes. If n0, the hub of 25 nodes, is down, n5 probes n1, then n2 and n3, then n4, and
//! finally n6 to n24. It stops as soon as an earlier node replies.
//!
//! If the whole front half is cut off, every other node would probe all of it. So after the first
//! few stages, a node also probes backwards from its own position, for a *witness*: an earlier node
//! that is alive. Say n0 to n11 are cut off:
//!
//! 1. n13 finds the witness n12, n14 finds n13, and so on. Using these as backup hubs would make
//!    one long chain, so the nodes wait instead.
//! 2. n12 has no witness, so it carries on. Its last stage probes all later nodes, which take it as
//!    their backup hub. It is now the first node of their [group](crate::gossip::backup_hub).
//! 3. A node that n12 cannot reach resumes its stages after the wait. If they find nobody else, it
//!    settles for a witness: a chain is better than staying cut off.

use std::ops::Range;

use super::probe;
use crate::gossip::neighbours::{Neighbours, PARENT};
use crate::item::Item;
use crate::time::Instant;

/// A node looks for a witness once this many nodes at the front have not replied.
const FRONT: usize = 4;

/// A node waits only once to be found by an earlier one. That divides its stages in two.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// It looks for a witness, and will wait if one replies.
    BeforeWait,
    /// A witness has replied. If another stage runs, the wait was in vain.
    AfterWait,
}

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
    /// What this node does about witnesses.
    phase: Phase,
}

impl Stages {
    pub(super) fn new(now: Instant, own: usize, lost: usize) -> Stages {
        Stages {
            due_at: now,
            next: 0,
            lost,
            witnesses: own..own,
            phase: Phase::BeforeWait,
        }
    }

    /// Whether `position` was probed as a witness, and no regular stage has reached it yet.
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

        // A witness's reply shows that an earlier node is alive. The earliest such node will probe
        // this one in its last stage, and waiting for that is cheaper than probing on.
        let has_witness = self
            .witnesses
            .clone()
            .any(|position| neighbours.probes.has_just_replied(now, position));
        if has_witness && self.phase == Phase::BeforeWait {
            // The stages double in size, so that node needs about log2(own) of them to get through
            // the front. Two more round trips leave time for its last stage.
            self.due_at = now + round_trip * (own.ilog2() + 2);
            self.phase = Phase::AfterWait;
            return true;
        }

        let mut stage = self.next_stage(neighbours);
        match self.phase {
            Phase::BeforeWait => {
                // Look for a witness if the front is silent, and earlier nodes are left to try.
                if (FRONT..own).contains(&stage.start) {
                    self.probe_witnesses(now, &stage, neighbours);
                }
            }
            Phase::AfterWait => {
                // A witness becomes a candidate once a stage includes it. Stop short of the
                // witnesses, so that all the nodes before them get their chance first.
                if stage.start < self.witnesses.start {
                    stage.end = stage.end.min(self.witnesses.start);
                }
            }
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
