//! The search: which nodes to probe for a [backup link](super::backup_hub), and when.
//!
//! A probe is one small ack that asks for a reply, and is never retransmitted. The reply shows that
//! the link works both ways, and names the other node's group. The probe also makes that node check
//! on its own parent, which is how an idle node learns that it is cut off.
//!
//! **Stages.** A node with nobody above it first probes the earlier nodes, a few at a time, until
//! one replies (`stages.rs`).
//!
//! **Rounds.** After that, a node probes its *scope* in rounds:
//!
//! - A group's first node has everybody in its scope, until it has a bridge to the root's group.
//! - A hub has its unreachable children in its scope, and their children.
//! - Every node passes on the part of its scope that it cannot reach either (`unreached`), and that
//!   is the scope of the nodes below it.
//!
//! So every link that leaves a group is tried by somebody, yet if only the hub is dead, the others
//! look for nobody else. A round also pings silent links, which repairs an `unreached` that was
//! dropped. Each node is probed less often the longer it has been in the scope, and
//! the rounds end with the fault.
//!
//! **The budget.** After a clean split nobody finds anything, so the search has to be cheap. In a
//! round, a group's first node probes its whole scope. The other members each probe their share of
//! it, or two nodes if that is more, so a group sends a few probes per node, not one per pair. A
//! member takes at most n/3 rounds to get through its scope. In a cluster of n nodes, a lone link
//! between two members is therefore found within about 2n/3 seconds.

mod stages;

use std::time::Duration;

use super::neighbours::Neighbours;
use super::probes::Sent;
use super::{expire_by, is_due};
use crate::item::Item;
use crate::link::BACKOFF_CAP;
use crate::time::Instant;
use stages::Stages;

/// The shortest pause between two rounds.
const MIN_PAUSE: Duration = Duration::from_secs(2);

/// The longest pause between two rounds, and between two probes to the same node.
///
/// A new route must be in use within a minute. A broken idle link can go unnoticed for one and a
/// half pauses, and the rest of the minute is for the timeouts and the failovers that follow.
const MAX_PAUSE: Duration = Duration::from_secs(30);

/// The pause between probes that have gone on since `since`: a quarter of that time.
fn pause_after(since: Instant, now: Instant) -> Duration {
    ((now - since) / 4).clamp(MIN_PAUSE, MAX_PAUSE)
}

/// A link that has been silent for less than this needs no routine ping.
pub(super) const MIN_SILENCE: Duration = Duration::from_secs(5);

/// The fewest and the most probes that a member may send in a round.
const MIN_PROBES: usize = 2;
const MAX_PROBES: usize = 32;

/// A scope of up to this many nodes is probed in one round. Thanks to [`MEMBER_PAUSE`], that is no
/// more than [`MIN_PROBES`] a round on average.
const SMALL_SCOPE: usize = 5;

/// The shortest pause before a member probes a silent node again. Its group's first node or the
/// root notices sooner when a partition heals.
const MEMBER_PAUSE: Duration = Duration::from_secs(8);

/// A node's part in the search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// It has a way to the root.
    Connected,
    /// It has none, and either has a node above it or is still looking for one in stages.
    CutOff,
    /// It has none, and is the first of its group.
    First,
}

/// What decides, besides the scope, whether and when the next round runs.
#[derive(Clone, Copy, Debug)]
pub(super) struct Situation {
    /// Whether this node's group has just changed, or the groups that it is joined to.
    pub(super) has_new_group: bool,
    /// Whether this node has a backup hub, or is outside the root's group.
    pub(super) uses_backup: bool,
    /// How long a round may wait after a change.
    pub(super) delay: Duration,
}

/// A node's probes for backup links.
#[derive(Clone, Debug, Default)]
pub(super) struct Search {
    /// Whether to probe each position; empty if there is none to probe.
    scope: Vec<bool>,
    /// The stages, while they run. Rounds wait until they are over.
    stages: Option<Stages>,
    /// When the next round is due; `None` if there is no search.
    round_at: Option<Instant>,
    /// Where the next round starts, counted from this node's position so that members differ.
    cursor: usize,
    /// When this node's groups last changed.
    regrouped_at: Instant,
    /// When the rounds began.
    started_at: Option<Instant>,
    /// The time of the last round; `None` if the node above has changed since.
    probed_at: Option<Instant>,
}

impl Search {
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.stages
            .as_ref()
            .map(|stages| stages.due_at)
            .or(self.round_at)
    }

    pub(super) fn is_in_scope(&self, position: usize) -> bool {
        self.scope.get(position) == Some(&true)
    }

    /// Whether a reply arrived since the last round, so that a bridge may be based on the group it
    /// names. Replies to the early stages do not count: their senders are usually searching too, so
    /// their groups are about to change.
    pub(super) fn is_current(&self, replied_at: Instant) -> bool {
        self.probed_at.is_some_and(|at| at <= replied_at)
    }

    pub(super) fn is_in_stages(&self) -> bool {
        self.stages.is_some()
    }

    /// Whether the node at `position` was probed only to see if it is alive, not as a backup hub.
    pub(super) fn is_witness(&self, position: usize) -> bool {
        self.stages
            .as_ref()
            .is_some_and(|stages| stages.is_witness(position))
    }

    /// Records a probe from an earlier node that is cut off too.
    pub(super) fn handle_offer(&mut self, position: usize) {
        if let Some(stages) = &mut self.stages {
            stages.handle_offer(position);
        }
    }

    /// Starts the stages, because this node, at position `own`, has lost the one at `lost`.
    pub(super) fn start_stages(&mut self, now: Instant, own: usize, lost: usize) {
        self.stages = Some(Stages::new(now, own, lost));
        self.probed_at = None;
    }

    /// Ends the stages, because this node has somebody above it.
    pub(super) fn end_stages(&mut self) {
        self.stages = None;
        self.round_at = None;
        self.probed_at = None;
    }

    /// Sets the scope, which has a flag for each position. Starts, hastens or ends the rounds to
    /// match.
    pub(super) fn set_scope(&mut self, now: Instant, scope: Vec<bool>, situation: Situation) {
        // With nobody missing and the tree in use again, the fault is over.
        if !situation.uses_backup && !scope.contains(&true) {
            *self = Search::default();
            return;
        }

        let has_grown =
            (0..scope.len()).any(|position| scope[position] && !self.is_in_scope(position));
        self.scope = scope;
        if situation.has_new_group {
            self.regrouped_at = now;
        }

        // Rounds become rare as a fault ages, so a new fault must not wait for the next one.
        if has_grown || situation.has_new_group || self.round_at.is_none() {
            self.started_at.get_or_insert(now);
            expire_by(&mut self.round_at, now + situation.delay);
        }
    }

    /// Runs the next stage or round, if it is due.
    pub(super) fn handle_timeout(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        role: Role,
    ) {
        if !is_due(self.poll_timeout(), now) {
            return;
        }

        if let Some(stages) = &mut self.stages {
            let has_more_stages = stages.advance(now, neighbours);
            if !has_more_stages {
                // The stages have probed every node in vain, so they count as a round.
                self.stages = None;
                self.probed_at = Some(now);
                self.round_at = Some(now + MIN_PAUSE);
            }
        } else {
            self.run_round(now, neighbours, role);
        }
    }

    /// Sends one round of pings and probes, and schedules the next.
    fn run_round(&mut self, now: Instant, neighbours: &mut Neighbours<impl Item>, role: Role) {
        let pause = pause_after(self.started_at.unwrap_or(now), now);

        // The replies to the last round's pings are a little less than one pause old, so a link is
        // pinged in every other round. Once the pauses are long, it is pinged in each.
        let silence = pause.clamp(MIN_SILENCE, MAX_PAUSE / 2);
        ping_silent_links(now, silence, neighbours);
        self.probe_due_nodes(now, neighbours, role);
        self.probed_at = Some(now);

        // The next round follows after the pause, or sooner if a probe is due. The probes that the
        // budget has held back are due already, so only `MIN_PAUSE` spaces them out.
        let next_due_at = (0..self.scope.len())
            .filter_map(|position| self.due_at(position, neighbours, role))
            .fold(now + pause, Instant::min);
        self.round_at = Some(next_due_at.max(now + MIN_PAUSE));
    }

    /// Probes the nodes that are due, as far as the budget goes.
    fn probe_due_nodes(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        role: Role,
    ) {
        let nodes = self.scope.len();
        let own = neighbours.own_position();

        // Go round the node list from where the last round stopped, so that every node has its
        // turn.
        let due: Vec<usize> = (0..nodes)
            .map(|step| (own + self.cursor + step) % nodes)
            .filter(|&position| is_due(self.due_at(position, neighbours, role), now))
            .take(self.budget(role))
            .collect();

        for position in due {
            probe(now, position, neighbours);
            self.cursor = (position + 1 + nodes - own) % nodes;
        }
    }

    /// How many nodes to probe in a round.
    fn budget(&self, role: Role) -> usize {
        let missing = self.scope.iter().filter(|it| **it).count();
        // The nodes that are not missing share the work: 4 members that miss 20 nodes probe 5 each.
        // There is at least one member, as this node is never in its own scope.
        let members = self.scope.len() - missing;

        match role {
            Role::First => missing,
            _ if missing <= SMALL_SCOPE => missing,
            _ => missing.div_ceil(members).clamp(MIN_PROBES, MAX_PROBES),
        }
    }

    /// When to probe the node at `position`; `None` if there is no need.
    fn due_at(
        &self,
        position: usize,
        neighbours: &Neighbours<impl Item>,
        role: Role,
    ) -> Option<Instant> {
        if !self.scope[position] {
            return None;
        }
        // An open link notices faults by itself.
        if neighbours.at(position).is_some_and(|n| n.kind.is_open()) {
            return None;
        }

        match neighbours.probes.sent(position) {
            Some(sent) => Some(sent.last + self.pause_for(position, sent, neighbours, role)),
            // The first probe is due at once.
            None => Some(Instant::ZERO),
        }
    }

    /// How long to wait before probing the node at `position` again, given the probes `sent` to it.
    fn pause_for(
        &self,
        position: usize,
        sent: Sent,
        neighbours: &Neighbours<impl Item>,
        role: Role,
    ) -> Duration {
        let backoff = pause_after(sent.first, sent.last);

        // A silent node is probed to see whether it is back. The group's first node does so often,
        // to notice quickly if a partition heals while the hub stays down.
        if neighbours.probes.replied_at(position).is_none() {
            return match role {
                Role::First => backoff.min(BACKOFF_CAP),
                Role::Connected | Role::CutOff => backoff.max(MEMBER_PAUSE),
            };
        }

        // This node's groups have changed since the last probe, so either end may need a bridge.
        if sent.last < self.regrouped_at {
            return Duration::ZERO;
        }

        // The nodes below do not look for a node that is in contact, so a doubt is settled quickly.
        if sent.missed_replies > 0 {
            return MIN_PAUSE;
        }

        // A node that replies is probed only to keep both ends up to date on their groups.
        let is_its_parent_missing = neighbours
            .parent_of(position)
            .is_some_and(|parent| self.scope[parent]);
        match role {
            // That node and its parent are both alive, so only the link between them is broken. The
            // earlier probe made it check that link, and it now searches for itself.
            Role::Connected if !is_its_parent_missing => MAX_PAUSE,
            _ => backoff,
        }
    }
}

/// Pings the open links that have been idle for at least `silence`.
fn ping_silent_links(now: Instant, silence: Duration, neighbours: &mut Neighbours<impl Item>) {
    for index in neighbours.indices() {
        let neighbour = &neighbours[index];
        if neighbour.kind.is_open() && neighbour.is_idle_for(silence, now) {
            neighbours.touch(index).link.ping_routinely(now);
        }
    }
}

/// Probes the node at `position`, unless it has an open link to this one. Returns whether it did.
pub(super) fn probe(now: Instant, position: usize, neighbours: &mut Neighbours<impl Item>) -> bool {
    let name = neighbours.ids()[position].clone();
    let Ok(index) = neighbours.find_or_add(&name) else {
        // The position is this node's own.
        return false;
    };
    if neighbours[index].kind.is_open() {
        return false;
    }

    neighbours.probes.record_probe(now, position);
    neighbours.touch(index).link.request_echo();
    true
}
