//! Checks "Restarts" (`src/docs/star.md`): from every state that two stars can reach, a healed
//! network ends in silence, with equal sets. A running star never forgets a value, so none is lost.
//!
//! Read `src/star/restart.rs` and `model.rs` first. `main.rs` compiles this file as a child of
//! `restart`, and lets the star's types be cloned and hashed.
//!
//! The clock stands still here too. But every late delta can start a link over, so a network that
//! kept all deltas would have too many states. This one delays only a few at a time.

use std::collections::BTreeSet;
use std::fmt::{self, Display, Formatter};

use super::Neighbour;
use crate::message::{self, Message, list};
use crate::model::{NODES, NOW, SENDS_NOTHING, print_counterexample, require, stream};
use crate::model_checker::{Model, Violation, fingerprint, search};
use crate::star::Star;

/// Visits every state within the `bounds`. If one is wrong, prints the shortest path to it, and
/// exits with 1.
pub fn check(bounds: Bounds) {
    let initial = State {
        stars: [start(0, 1), start(1, 2)],
        delayed: BTreeSet::new(),
        values: 0,
        restarts: 0,
    };

    match search(&bounds, &initial) {
        Ok(states) => println!("{bounds:?}: all {states} states pass"),
        Err(counterexample) => {
            print_counterexample(&bounds, initial, counterexample, describe);
            std::process::exit(1);
        }
    }
}

/// The most that may happen, at both stars together.
#[derive(Debug)]
pub struct Bounds {
    pub values: usize,
    pub restarts: usize,
    /// How many deltas may be delayed at the same time.
    pub delayed: usize,
    /// The highest offset. Starting over raises it, and could go on forever.
    pub offset: usize,
}

#[derive(Clone, Hash)]
pub struct State {
    stars: [Star; 2],
    /// Each of these may arrive at any time, and any number of times.
    delayed: BTreeSet<SentDelta>,
    /// How many values the clients have written.
    values: usize,
    restarts: usize,
}

/// A delta, as its sender wrote it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct SentDelta {
    sender: usize,
    line: Vec<u8>,
}

#[derive(Clone, Copy, Debug)]
pub enum Step {
    Write { node: usize },
    Restart { node: usize },
    Send { node: usize, fate: Fate },
    DeliverDelayed { index: usize },
    DropDelayed { index: usize },
}

/// What the network does with a new delta.
#[derive(Clone, Copy, Debug)]
pub enum Fate {
    Delivered,
    Dropped,
    Delayed,
}

impl Model for Bounds {
    type State = State;
    type Step = Step;

    const MAX_ROUNDS: usize = 16;

    fn steps(&self, state: &State) -> Vec<Step> {
        let mut steps = Vec::new();
        for node in 0..2 {
            if state.values < self.values {
                steps.push(Step::Write { node });
            }
            if state.restarts < self.restarts {
                steps.push(Step::Restart { node });
            }
            if state.has_timer(node) {
                let fates = [Fate::Delivered, Fate::Dropped, Fate::Delayed];
                steps.extend(fates.map(|fate| Step::Send { node, fate }));
            }
        }
        for index in 0..state.delayed.len() {
            steps.extend([Step::DeliverDelayed { index }, Step::DropDelayed { index }]);
        }
        steps
    }

    fn after(&self, state: &State, step: Step) -> Result<Option<State>, Violation> {
        let mut next = state.clone();
        match step {
            Step::Write { node } => next.write(node),
            Step::Restart { node } => {
                // The first two incarnations are 1 and 2.
                next.restarts += 1;
                next.stars[node] = start(node, 2 + next.restarts);
            }
            Step::Send { node, fate } => {
                let sent = next.send(node)?;
                match fate {
                    Fate::Delivered => next.deliver(&sent)?,
                    Fate::Dropped => {}
                    Fate::Delayed => _ = next.delayed.insert(sent),
                }
            }
            Step::DeliverDelayed { index } => next.deliver(state.delayed(index))?,
            Step::DropDelayed { index } => _ = next.delayed.remove(state.delayed(index)),
        }

        let is_low = |star: &Star| star.neighbours[0].link.acked() <= self.offset;
        let is_in_bounds = next.delayed.len() <= self.delayed && next.stars.iter().all(is_low);
        Ok(is_in_bounds.then_some(next))
    }

    /// One round on a healed network: each star with a running timer sends a delta. The two cross,
    /// which is the harder case for a handshake.
    fn after_round(&self, state: &State) -> Result<Option<State>, Violation> {
        let mut next = state.clone();
        let senders = (0..2).filter(|&node| state.has_timer(node));
        let deltas = Vec::from_iter(senders.map(|node| next.send(node)));

        if deltas.is_empty() {
            let [hub, leaf] = &state.stars;
            require("equal sets", hub.values == leaf.values)?;
            return Ok(None);
        }

        for sent in deltas {
            next.deliver(&sent?)?;
        }
        Ok(Some(next))
    }

    fn fingerprint(&self, state: &State) -> u128 {
        fingerprint(state)
    }

    fn fingerprint_for_rounds(&self, state: &State) -> u128 {
        fingerprint(&state.stars)
    }
}

/// A new process, with this `incarnation` in place of its random one.
fn start(node: usize, incarnation: usize) -> Star {
    let mut star = Star::default();
    star.init(*NOW, NODES[node], &NODES).unwrap();
    star.neighbours[0].ours = incarnation;
    make_timers_due(&mut star);
    star
}

/// Lets any running timer expire next, and makes states equal that differ only in their times.
fn make_timers_due(star: &mut Star) {
    let Neighbour { link, hello_at, .. } = &mut star.neighbours[0];
    for timer in link.timers_mut().into_iter().chain([hello_at]) {
        *timer = timer.and(Some(*NOW));
    }
}

impl State {
    fn has_timer(&self, node: usize) -> bool {
        self.stars[node].poll_timeout().is_some()
    }

    fn delayed(&self, index: usize) -> &SentDelta {
        self.delayed.iter().nth(index).unwrap()
    }

    fn write(&mut self, node: usize) {
        let next = stream(self.values..self.values + 1);
        self.stars[node].add_value(*NOW, &next[0], "a client");
        make_timers_due(&mut self.stars[node]);
        self.values += 1;
    }

    fn send(&mut self, sender: usize) -> Result<SentDelta, Violation> {
        let star = &mut self.stars[sender];
        let mut line = Vec::new();
        star.end_turn(*NOW, &mut line);
        if line.is_empty() {
            return Err(SENDS_NOTHING.into());
        }
        if star.poll_timeout() == Some(*NOW) {
            return Err("a timer is still due after its delta".into());
        }

        make_timers_due(star);
        Ok(SentDelta { sender, line })
    }

    fn deliver(&mut self, delta: &SentDelta) -> Result<(), Violation> {
        let receiver = &mut self.stars[1 - delta.sender];
        receiver.handle_line(*NOW, &delta.line, &mut Vec::new())?;
        make_timers_due(receiver);
        Ok(())
    }
}

/// Says what a `step` from this `state` does.
fn describe(state: &State, step: Step) -> String {
    let show = |delta: &SentDelta| {
        let json = message::parse(&delta.line).unwrap();
        let Message { src, body, .. } = Message::read(&json).unwrap();
        let [values, offset, ack, incarnation, yours] =
            ["values", "offset", "ack", "incarnation", "yours"].map(|name| body.get(name).unwrap());
        format!(
            "{src}'s delta ({values} at offset {offset}, ack {ack}, \
             incarnation {incarnation}, yours {yours})"
        )
    };

    match step {
        Step::Write { node } => format!("{} gets the value {}", NODES[node], state.values),
        Step::Restart { node } => format!("{} restarts", NODES[node]),
        Step::Send { node, fate } => match state.clone().send(node) {
            Ok(delta) => format!("{} is sent and {fate:?}", show(&delta)).to_lowercase(),
            Err(_) => format!("{}'s timers expire", NODES[node]),
        },
        Step::DeliverDelayed { index } => format!("{} arrives late", show(state.delayed(index))),
        Step::DropDelayed { index } => format!("{} is dropped", show(state.delayed(index))),
    }
}

impl Display for State {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for (node, star) in NODES.iter().zip(&self.stars) {
            let neighbour = &star.neighbours[0];
            let (values, counts) = (list(&star.values), neighbour.link.describe_counts());
            let (ours, theirs) = (neighbour.ours, neighbour.theirs);
            let hello = neighbour.hello_at.map_or("off", |_| "running");
            writeln!(
                f,
                "{node:>8}: has {values}, {counts}, ours {ours}, theirs {theirs}, hello timer {hello}"
            )?;
        }
        Ok(())
    }
}
