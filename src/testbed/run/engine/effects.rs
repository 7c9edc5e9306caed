//! Tracks whether a story's `lose` and `cut` events drop any messages.

use std::time::Duration;

use crate::sim::story::Action;

/// A `lose` or `cut` event that has not dropped a message yet.
#[derive(Debug)]
struct Pending {
    /// The event in story syntax.
    line: String,
    /// The directions it still applies to, as (source, destination).
    links: Vec<(usize, usize)>,
    /// For a `lose`, which upcoming message to drop (1 means the next one).
    countdown: Option<u64>,
}

/// A story's network faults that have had no effect yet.
#[derive(Debug, Default)]
pub struct Effects(Vec<Pending>);

impl Effects {
    /// Registers a story event scheduled for time `at`. `nodes` is the cluster size.
    pub fn add(&mut self, at: Duration, action: &Action, nodes: usize) {
        let mut links = action.directions(nodes);
        let mut countdown = None;
        let event = match *action {
            Action::Lose(src, dest, number) => {
                (links, countdown) = (vec![(src, dest)], Some(number));
                match number {
                    1 => format!("lose n{src} n{dest}"),
                    _ => format!("lose n{src} n{dest} {number}"),
                }
            }
            Action::LoseEither(one, other) => {
                (links, countdown) = (vec![(one, other), (other, one)], Some(1));
                format!("lose n{one} n{other} either")
            }
            Action::Isolate(node) => format!("cut n{node}"),
            Action::Cut(src, dest) => format!("cut n{src} n{dest}"),
            Action::CutLink(one, other) => format!("cut n{one} n{other} both"),
            // Among the remaining actions, only heals affect any links.
            _ => {
                for cut in self.0.iter_mut().filter(|event| event.countdown.is_none()) {
                    cut.links.retain(|link| !links.contains(link));
                }
                return;
            }
        };
        self.0.push(Pending {
            line: format!("{} {event}", at.as_millis()),
            links,
            countdown,
        });
    }

    /// Counts an outgoing message. Returns whether a `lose` drops it.
    pub fn loses(&mut self, src: usize, dest: usize) -> bool {
        let applies = |event: &Pending| event.links.contains(&(src, dest));
        let is_due = |event: &Pending| applies(event) && event.countdown == Some(1);
        let due = self.0.iter().position(is_due);
        due.map(|index| self.0.remove(index));
        for event in self.0.iter_mut().filter(|event| applies(event)) {
            event.countdown = event.countdown.map(|number| (number - 1).max(1));
        }
        due.is_some()
    }

    /// Notes that a message has reached the end of its link, where any cut drops it.
    pub fn handle_arrival(&mut self, src: usize, dest: usize) {
        self.0
            .retain(|event| event.countdown.is_some() || !event.links.contains(&(src, dest)));
    }

    /// Returns a warning for each event that dropped nothing.
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|event| {
            let reason = match event.countdown {
                Some(_) => "no such message was sent",
                None => "no message tried to cross the cut",
            };
            format!("'{}' had no effect: {reason}", event.line)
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
        let mut effects = effects(&[2, 1, 4, 9].map(|number| Action::Lose(0, 1, number)));
        let lost: Vec<bool> = (0..5).map(|_| effects.loses(0, 1)).collect();
        assert_eq!(lost, [true, true, false, true, false]);
        assert!(!effects.loses(1, 0));
        let expected = "'7 lose n0 n1 9' had no effect: no such message was sent";
        assert_eq!(effects.warnings().collect::<Vec<_>>(), [expected]);
    }

    #[test]
    fn later_drops_are_not_attributed_to_a_healed_cut() {
        let mut effects = effects(&[Action::Isolate(1), Action::Heal, Action::Cut(1, 0)]);
        effects.handle_arrival(1, 0);
        let expected = "'7 cut n1' had no effect: no message tried to cross the cut";
        assert_eq!(effects.warnings().collect::<Vec<_>>(), [expected]);
    }
}
