//! A run as a list of events, and as the story file that `trace` and `play` read.

use std::fmt::{self, Display, Formatter};

/// A time or a delay, in milliseconds.
pub type Ms = u64;

/// The sender and the receiver of a message.
pub type Route = (usize, usize);

/// The first value that a client writes. It is too high to be mistaken for an offset or an ack.
const FIRST_VALUE: usize = 500;

const RESTART_NOTE: &str = "\
# There is no `expect all`, because a value may die with its only holder.
# In the tests, unlike after `start`, a restarted node gets no `topology`.";

#[derive(Clone, Copy)]
pub enum Fault {
    Lose,
    /// The message arrives this much later.
    Delay(Ms),
    /// The message arrives on time, and a copy this much later.
    Duplicate(Ms),
}

#[derive(Clone, Copy)]
pub enum Event {
    Broadcast {
        node: usize,
        value: usize,
    },
    Read(usize),
    /// Hits the next message on a route, after letting `skip` others pass.
    Hit {
        route: Route,
        skip: usize,
        fault: Fault,
    },
    /// Cuts a node off. A story has at most one cut.
    Cut {
        node: usize,
        length: Ms,
    },
    /// Only [`Story::timeline`] adds this, so that shrinking cannot leave a cut without its end.
    Heal,
    Restart(usize),
    /// Why the test has failed. This takes the place of `expect all`.
    Say(&'static str),
    End,
}

#[derive(Clone)]
pub struct Story {
    /// Which run this is, and how to repeat it.
    pub title: String,
    pub nodes: usize,
    /// In any order, except that simultaneous events happen as listed.
    pub events: Vec<(Ms, Event)>,
}

impl Story {
    pub fn new(title: String, nodes: usize) -> Story {
        let events = Vec::new();
        Story {
            title,
            nodes,
            events,
        }
    }

    pub fn add(&mut self, time: Ms, event: Event) {
        self.events.push((time, event));
    }

    /// Has a client broadcast a new value through `node`.
    pub fn write(&mut self, time: Ms, node: usize) {
        let value = FIRST_VALUE + self.events.len();
        self.add(time, Event::Broadcast { node, value });
    }

    /// Has a `fault` hit the next message on a `route`.
    pub fn hit(&mut self, time: Ms, route: Route, fault: Fault) {
        let skip = 0;
        self.add(time, Event::Hit { route, skip, fault });
    }

    /// The events in the order of time, with the end of the cut.
    pub fn timeline(&self) -> Vec<(Ms, Event)> {
        let mut timeline = self.events.clone();
        for &(time, event) in &self.events {
            if let Event::Cut { length, .. } = event {
                timeline.push((time + length, Event::Heal));
            }
        }
        timeline.sort_by_key(|(time, _)| *time);
        timeline
    }

    fn has(&self, is_wanted: fn(Event) -> bool) -> bool {
        self.events.iter().any(|(_, event)| is_wanted(*event))
    }
}

impl Display for Story {
    fn fmt(&self, out: &mut Formatter<'_>) -> fmt::Result {
        writeln!(out, "# {}\nnodes {}", self.title, self.nodes)?;
        if self.has(|event| matches!(event, Event::Restart(_))) {
            writeln!(out, "{RESTART_NOTE}")?;
        } else if !self.has(|event| matches!(event, Event::Say(_))) {
            writeln!(out, "expect all")?;
        }

        for (time, event) in self.timeline() {
            let words = match event {
                Event::Broadcast { node, value } => format!("broadcast n{node} {value}"),
                Event::Read(node) => format!("read n{node}"),
                Event::Hit { route, skip, fault } => describe_hit(route, skip, fault),
                Event::Cut { node, .. } => format!("cut n{node}"),
                Event::Heal => "heal".into(),
                Event::Restart(node) => format!("kill n{node}\n{time} start n{node}"),
                Event::Say(reason) => format!("say The test fails: {reason:.200}"),
                Event::End => "end".into(),
            };
            writeln!(out, "{time} {words}")?;
        }
        Ok(())
    }
}

fn describe_hit((src, dest): Route, skip: usize, fault: Fault) -> String {
    let message = match skip {
        0 => format!("n{src} n{dest}"),
        _ => format!("n{src} n{dest} {}", skip + 1),
    };
    match fault {
        Fault::Lose => format!("lose {message}"),
        Fault::Delay(time) => format!("delay {message} by {time}"),
        Fault::Duplicate(time) => format!("duplicate {message} after {time}"),
    }
}
