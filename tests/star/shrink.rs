//! Shrinks a story that breaks a promise, and hands it over to `trace` and `play`.

use std::fs;
use std::panic;

use crate::quiet::{Panic, catch_quietly};
use crate::simulator::Simulator;
use crate::story::{Event, Ms, Route, Story};

/// Shrinking stops once its runs have cost this many turns, which take some seconds.
const BUDGET: usize = 60_000;

/// How long `trace` goes on after a story's last event.
const TRACE_WAITS: Ms = 10_000;

/// How many reasons for ignored messages are shown.
const SHOWN: usize = 20;

/// Watches a run, and panics if the stars break the promise.
pub type Promise = fn(&mut Simulator);

/// Plays a story, and returns the routes of its messages. If it breaks the promise or a star panics,
/// the test fails with a shorter story, in a file with this `name`.
pub fn check(name: &str, story: &Story, promise: Promise) -> Vec<Route> {
    let run = Run::play(story.clone(), promise);
    if run.panic.is_none() {
        return run.simulator.sent;
    }

    let run = shrink(run, promise);
    // Replay it aloud, for the star's log, and the panic's usual line and backtrace.
    let _ = panic::catch_unwind(|| simulate(&mut Simulator::default(), &run.story, promise));
    run.report(name);
    panic::resume_unwind(Box::new(()))
}

fn simulate(simulator: &mut Simulator, story: &Story, promise: Promise) {
    simulator.begin(story);
    promise(simulator);
}

/// Removes halves of the story, then quarters and so on, as long as it still panics in the same place.
fn shrink(mut best: Run, promise: Promise) -> Run {
    // One run can use up the budget, so first remove what was still to come when it failed.
    let mut past = best.story.clone();
    past.events.retain(|(time, _)| *time <= best.simulator.now);
    let run = Run::play(past, promise);
    if run.place() == best.place() {
        best = run;
    }

    let mut turns = 0;
    let mut size = best.story.events.len();
    loop {
        let before = best.story.events.len();
        size = size.min(before).div_ceil(2).max(1);

        for start in (0..before).step_by(size).rev() {
            let mut story = best.story.clone();
            story.events.drain(start..before.min(start + size));

            let run = Run::play(story, promise);
            turns += run.simulator.cost;
            if run.place() == best.place() {
                best = run;
            }
            if turns > BUDGET {
                return best;
            }
        }

        if size == 1 && best.story.events.len() == before {
            return best;
        }
    }
}

struct Run {
    story: Story,
    simulator: Simulator,
    panic: Option<Panic>,
}

impl Run {
    fn play(story: Story, promise: Promise) -> Run {
        let mut simulator = Simulator::default();
        let panic = catch_quietly(|| simulate(&mut simulator, &story, promise));
        Run {
            story,
            simulator,
            panic,
        }
    }

    fn place(&self) -> Option<&str> {
        Some(&self.panic.as_ref()?.place)
    }

    /// Prints why the nodes have ignored any messages, then the story, and why it failed.
    fn report(&self, name: &str) {
        for (reason, lines) in self.simulator.ignored.iter().take(SHOWN) {
            let (count, (time, line)) = (lines.len(), &lines[0]);
            println!("ignored: {reason} ({count} in all, beginning with this)\n{time:6} ms {line}");
        }

        let reason = &self.panic.as_ref().expect("the run has failed").reason;
        let (story, now) = (self.story_for_trace(reason), self.simulator.now);
        println!("\n{story}\nfailed at {now} ms: {reason}\n");
        save(&story, name);
    }

    /// The story, with the events that `trace` needs to show the failure.
    fn story_for_trace(&self, reason: &str) -> Story {
        let (mut story, mut end) = (self.story.clone(), self.simulator.now);

        // Unlike the tests, `trace` reads only on request.
        if let Some(node) = self.simulator.checked {
            end += 1;
            story.add(end, Event::Read(node));
        }
        let last_event = story.timeline().pop().map_or(0, |(time, _)| time);

        // `expect all` finds a missing value, but could print PASS after any other failure.
        if !self.simulator.has_missing_value {
            story.add(end, Event::Say(reason.replace('\n', " ").leak()));
        }

        // `trace` does not wait for a drop to happen, so it could stop before the test did.
        if end > last_event + TRACE_WAITS {
            story.add(end, Event::End);
        }
        story
    }
}

/// Saves a story, and prints the commands that show it.
fn save(story: &Story, name: &str) {
    let path = format!("target/stories/{name}.story");
    let created = fs::create_dir_all("target/stories");
    if let Err(error) = created.and_then(|()| fs::write(&path, story.to_string())) {
        return println!("cannot save the story as {path}: {error}");
    }

    println!("To watch it, in the terminal or in your browser:");
    for command in ["trace", "play"] {
        println!("  ./run.sh {command} {path} --bin star");
    }
}
