//! The search: which nodes to probe for a [backup link](super::backup_hub), and when.
//!
//! A probe is one small ack that asks for a reply, and is never retransmitted. The reply shows that
//! the link works both ways, and names the other node's group. The probe also makes that node check
//! on its own parent, which is how an idle node learns that it is cut off.
//!
//! **Stages.** A node with nobody above it probes the earlier nodes: one, then two more, then four
//! more, and finally all later nodes. If n0, the hub of 25 nodes, is down, n5 probes n1, then n2
//! and n3, then n4, and finally n6 to n24. It stops as soon as an earlier node replies.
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

use std::time::Duration;

use super::link_kind::LinkKind;
use super::neighbours::{Neighbour, Neighbours};
use crate::item::Item;
use crate::link::BACKOFF_CAP;
use crate::time::Instant;

/// The shortest pause between two rounds.
const MIN_PAUSE: Duration = Duration::from_secs(2);

/// The longest pause between two probes to the same node.
const MAX_PAUSE: Duration = Duration::from_secs(60);

/// The pause between probes that have gone on since `since`: a quarter of that time.
fn pause_after(since: Instant, now: Instant) -> Duration {
    ((now - since) / 4).clamp(MIN_PAUSE, MAX_PAUSE)
}

/// A round pings an open link only if it has been silent for at least this long.
const MIN_SILENCE: Duration = Duration::from_secs(5);

/// The most probes in a round, except from a group's first node. Otherwise a partition of n nodes
/// would cost n² messages per round.
const MAX_PROBES: usize = 32;

/// A node's probes for backup links.
#[derive(Clone, Debug, Default)]
pub(super) struct Search {
    /// Whether to probe each position; empty if there is none to probe.
    scope: Vec<bool>,
    /// When the next stage is due, and the first position in it.
    stage: Option<(Instant, usize)>,
    round_at: Option<Instant>,
    /// The position at which the next round starts.
    cursor: usize,
    /// Whether this node's groups have changed since the last round.
    has_new_group: bool,
    /// When the rounds began.
    started_at: Option<Instant>,
    /// The time of the last round; `None` if the node above has changed since.
    probed_at: Option<Instant>,
}

impl Search {
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.stage.map(|(at, _)| at).or(self.round_at)
    }

    pub(super) fn is_in_scope(&self, position: usize) -> bool {
        self.scope.get(position) == Some(&true)
    }

    /// Whether a reply at this time is recent enough to base a bridge on. Replies to the early
    /// stages are not, because their senders are usually searching too.
    pub(super) fn is_current(&self, replied_at: Instant) -> bool {
        self.probed_at.is_some_and(|at| at <= replied_at)
    }

    pub(super) fn is_in_stages(&self) -> bool {
        self.stage.is_some()
    }

    /// Starts the stages, because this node has nobody above it.
    pub(super) fn start_stages(&mut self, now: Instant) {
        (self.stage, self.probed_at) = (Some((now, 0)), None);
    }

    /// Ends the stages, because this node has somebody above it.
    pub(super) fn end_stages(&mut self) {
        (self.stage, self.round_at, self.probed_at) = (None, None, None);
    }

    /// Sets the scope, and schedules a round within `delay` if anything is new. Rounds end when the
    /// scope is empty, unless this node `uses_backup` links.
    pub(super) fn set_scope(
        &mut self,
        now: Instant,
        scope: Vec<bool>,
        (has_new_group, uses_backup): (bool, bool),
        delay: Duration,
    ) {
        let is_new = |position: usize| scope[position] && !self.is_in_scope(position);
        let has_changed = has_new_group || (0..scope.len()).any(is_new);
        self.scope = scope;
        if !uses_backup && !self.scope.contains(&true) {
            *self = Search::default();
        } else if has_changed || self.round_at.is_none() {
            self.started_at.get_or_insert(now);
            self.has_new_group |= has_new_group;
            self.round_at = Some(self.round_at.unwrap_or(now + delay).min(now + delay));
        }
    }

    /// Sends the probes that are due. `is_cut_off` says whether this node has no way to the root,
    /// and `is_first` whether it is also the first of its group.
    pub(super) fn handle_timeout(
        &mut self,
        now: Instant,
        neighbours: &mut Neighbours<impl Item>,
        is_cut_off: bool,
        is_first: bool,
    ) {
        if self.poll_timeout().is_none_or(|at| at > now) {
            return;
        }
        if let Some((_, start)) = self.stage {
            return self.probe_stage(now, start, neighbours);
        }
        let pause = pause_after(self.started_at.unwrap_or(now), now);
        for index in neighbours.indices() {
            let Neighbour {
                kind,
                link,
                contact,
                ..
            } = &neighbours[index];
            let is_silent = now - contact.heard_at >= pause.max(MIN_SILENCE);
            if kind.is_open() && link.is_quiet() && is_silent {
                neighbours.touch(index).link.ping_routinely(now);
            }
        }
        let (nodes, mut next) = (self.scope.len(), now + pause);
        let mut budget = if is_first { nodes } else { MAX_PROBES };
        for position in (self.cursor..nodes).chain(0..self.cursor) {
            let due_at = |neighbours: &_| self.due_at(position, neighbours, is_cut_off, is_first);
            if due_at(neighbours).is_some_and(|at| at <= now) {
                if budget == 0 {
                    (self.cursor, next) = (position, now);
                    break;
                }
                budget -= usize::from(probe(now, position, neighbours));
            }
            next = next.min(due_at(neighbours).unwrap_or(next));
        }
        (self.probed_at, self.has_new_group) = (Some(now), false);
        self.round_at = Some(next.max(now + MIN_PAUSE));
    }

    /// When to probe the node at `position`; `None` if there is no need.
    fn due_at(
        &self,
        position: usize,
        neighbours: &Neighbours<impl Item>,
        is_cut_off: bool,
        is_first: bool,
    ) -> Option<Instant> {
        let neighbour = neighbours.at(position);
        if !self.scope[position] || neighbour.is_some_and(|n| n.kind.is_open()) {
            return None;
        }
        let Some((contact, (first, last))) =
            neighbour.and_then(|n| Some((&n.contact, n.contact.probed?)))
        else {
            return Some(Instant::ZERO);
        };
        let has_lost_hub = neighbours
            .parent_of(position)
            .is_some_and(|hub| self.scope[hub]);
        let pause = match contact.replied_at {
            // The first node notices quickly if a partition heals while the hub stays down.
            None if is_first => pause_after(first, last).min(BACKOFF_CAP),
            // This node may need a bridge now.
            Some(_) if is_cut_off && self.has_new_group => Duration::ZERO,
            // A node that has lost its own parent searches for itself, once it knows.
            Some(_) if !is_cut_off && !has_lost_hub => MAX_PAUSE,
            _ => pause_after(first, last),
        };
        Some(last + pause)
    }

    /// Probes the stage that begins at position `start`, and schedules the next.
    fn probe_stage(&mut self, now: Instant, start: usize, neighbours: &mut Neighbours<impl Item>) {
        let (own, nodes) = (neighbours.own_position(), neighbours.ids().len());
        // Skip the parent, which is usually the first node.
        let start = start.max(usize::from(neighbours[0].position == 0));
        let end = if start < own {
            own.min((start * 2).max(1))
        } else {
            nodes
        };
        for position in start..end {
            probe(now, position, neighbours);
        }
        if end < nodes {
            self.stage = Some((now + neighbours[0].link.loss_delay(), end));
        } else {
            (self.stage, self.probed_at) = (None, Some(now));
            self.round_at = Some(now + MIN_PAUSE);
        }
    }
}

/// Probes the node at `position`, unless it has an open link to this one. Returns whether it did.
pub(super) fn probe(now: Instant, position: usize, neighbours: &mut Neighbours<impl Item>) -> bool {
    let name = neighbours.ids()[position].clone();
    let Ok(index) = neighbours.find_or_add(&name) else {
        return false;
    };
    if !matches!(neighbours[index].kind, LinkKind::Backup(backup) if !backup.is_open()) {
        return false;
    }
    let Neighbour { link, contact, .. } = neighbours.touch(index);
    contact.record_probe(now);
    link.request_echo();
    true
}
