//! Picks the messages that a [story](crate::story) drops, delays or duplicates, and tracks whether
//! those events and its cuts take effect.

use std::time::Duration;

use crate::story::{Action, Interception, Pick};
use crate::world::network::{MessageFault, Timing};

/// An event that has not taken effect yet.
#[derive(Debug)]
struct Pending {
    /// The event in story syntax.
    line: String,
    /// The directions it still applies to, as (source, destination).
    links: Vec<(usize, usize)>,
    kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// Takes one upcoming message. A `countdown` of 1 means the next one.
    Intercept { countdown: u64, fault: MessageFault },
    /// Has delayed message `id`, which has yet to reach its node.
    Late { id: u64 },
    /// Has duplicated message `id`, whose copy has yet to reach its node.
    Copy { id: u64 },
    /// Drops every message until it is healed.
    Cut,
}

impl Pending {
    /// Returns `None` unless the action is an [`Interception`] or a `cut`.
    fn new(at: Duration, action: &Action, nodes: usize) -> Option<Pending> {
        let cut = |event| (event, action.directions(nodes), Kind::Cut);
        let (event, links, kind) = match *action {
            Action::Intercept(step) => {
                let Interception {
                    src, dest, fault, ..
                } = step;
                let (links, countdown) = match step.pick {
                    Pick::Nth(nth) => (vec![(src, dest)], nth),
                    Pick::Either => (vec![(src, dest), (dest, src)], 1),
                };
                (
                    step.to_string(),
                    links,
                    Kind::Intercept { countdown, fault },
                )
            }
            Action::Isolate(node) => cut(format!("cut n{node}")),
            Action::Cut(src, dest) => cut(format!("cut n{src} n{dest}")),
            Action::CutLink(one, other) => cut(format!("cut n{one} n{other} both")),
            _ => return None,
        };

        let line = format!("{} {event}", at.as_millis());
        Some(Pending { line, links, kind })
    }

    fn applies_to(&self, src: usize, dest: usize) -> bool {
        self.links.contains(&(src, dest))
    }
}

/// A story's network faults that have had no effect yet.
#[derive(Debug, Default)]
pub struct Effects {
    pending: Vec<Pending>,
}

impl Effects {
    /// Registers a story event scheduled for time `at`. `nodes` is the cluster size.
    pub fn add(&mut self, at: Duration, action: &Action, nodes: usize) {
        if let Some(event) = Pending::new(at, action, nodes) {
            self.pending.push(event);
            return;
        }

        // Among the remaining actions, only heals affect any links. A cut gets no credit for what
        // happens on a link after it has been healed.
        let healed = action.directions(nodes);
        for event in &mut self.pending {
            if event.kind == Kind::Cut {
                event.links.retain(|link| !healed.contains(link));
            }
        }
    }

    /// Counts outgoing message `id`. Returns the fault of the event that takes it, if one does.
    pub fn intercept(&mut self, id: u64, src: usize, dest: usize) -> Option<MessageFault> {
        let mut taken = None;
        self.pending.retain_mut(|event| {
            if event.applies_to(src, dest)
                && let Kind::Intercept { countdown, fault } = &mut event.kind
            {
                if *countdown == 1 && taken.is_none() {
                    taken = Some(*fault);
                    event.kind = match fault {
                        MessageFault::Lose => return false,
                        MessageFault::Delay(_) => Kind::Late { id },
                        MessageFault::Duplicate(_) => Kind::Copy { id },
                    };
                    return true;
                }
                // An event that was due too stays at 1, and takes the next message.
                *countdown = (*countdown - 1).max(1);
            }
            true
        });
        taken
    }

    /// Notes that a message has reached the end of its link, where any cut drops it.
    pub fn handle_arrival(&mut self, src: usize, dest: usize) {
        let drops_it = |event: &Pending| event.kind == Kind::Cut && event.applies_to(src, dest);
        self.pending.retain(|event| !drops_it(event));
    }

    /// Notes that a node has got message `id`.
    pub fn handle_delivery(&mut self, id: u64, timing: Timing) {
        let fulfilled = match timing {
            Timing::OnTime => return,
            Timing::Late(_) => Kind::Late { id },
            Timing::Copy(_) => Kind::Copy { id },
        };
        self.pending.retain(|event| event.kind != fulfilled);
    }

    /// Returns a warning for each event that did not do what it says.
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        self.pending.iter().map(|event| {
            let outcome = match event.kind {
                Kind::Intercept { .. } => "had no effect: no such message was sent",
                Kind::Late { .. } => "acted like 'lose': the message never arrived",
                Kind::Copy { .. } => "had no effect: the copy never arrived",
                Kind::Cut => "had no effect: no message was due to arrive while it lasted",
            };
            format!("'{}' {outcome}", event.line)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn effects(actions: &[Action]) -> Effects {
        let mut effects = Effects::default();
        for action in actions {
            effects.add(Duration::from_millis(7), action, 3);
        }
        effects
    }

    #[test]
    fn each_lose_drops_one_message_or_is_reported() {
        let lose = |nth| {
            Action::Intercept(Interception {
                src: 0,
                dest: 1,
                pick: Pick::Nth(nth),
                fault: MessageFault::Lose,
            })
        };
        let mut effects = effects(&[2, 1, 4, 9].map(lose));
        let lost: Vec<bool> = (0..5)
            .map(|id| effects.intercept(id, 0, 1).is_some())
            .collect();
        assert_eq!(lost, [true, true, false, true, false]);
        assert_eq!(effects.intercept(5, 1, 0), None);
        let expected = "'7 lose n0 n1 9' had no effect: no such message was sent";
        assert_eq!(effects.warnings().collect::<Vec<_>>(), [expected]);
    }

    #[test]
    fn later_drops_are_not_attributed_to_a_healed_cut() {
        let mut effects = effects(&[Action::Isolate(1), Action::Heal, Action::Cut(1, 0)]);
        effects.handle_arrival(1, 0);
        let expected = "'7 cut n1' had no effect: no message was due to arrive while it lasted";
        assert_eq!(effects.warnings().collect::<Vec<_>>(), [expected]);
    }
}
