//! Shrinks a story that breaks a promise, and hands it over to `trace` and `play`.

use std::cell::RefCell;
use std::fs;
use std::panic::{self, AssertUnwindSafe};
use std::path::Path;
use std::sync::Once;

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
    // Replay it aloud, for the panic's usual line and backtrace.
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
    fn report(self, name: &str) {
        let (mut story, now) = (self.story, self.simulator.now);
        for (reason, lines) in self.simulator.ignored.iter().take(SHOWN) {
            let (count, (time, line)) = (lines.len(), &lines[0]);
            println!("ignored: {reason} ({count} in all, beginning with this)\n{time:6} ms {line}");
        }

        // Unlike the tests, `trace` reads only on request, and does not wait for a drop to happen.
        let last_event = story.timeline().pop();
        if let Some(node) = self.simulator.checked {
            story.add(now + 1, Event::Read(node));
        } else if last_event.is_none_or(|(time, _)| now > time + TRACE_WAITS) {
            story.add(now, Event::End);
        }

        let reason = self.panic.expect("the run has failed").reason;
        println!("\n{story}\nfailed at {now} ms: {reason}\n");
        save(&story, name);
    }
}

/// Saves a story, and prints the commands that show it.
fn save(story: &Story, name: &str) {
    let path = format!("target/stories/{name}.story");
    let created = fs::create_dir_all("target/stories");
    if let Err(error) = created.and_then(|()| fs::write(&path, story.to_string())) {
        return println!("cannot save the story as {path}: {error}");
    }

    let is_clone = Path::new("src/testbed").exists();
    let program = if is_clone { "./run.sh" } else { "hubcast" };
    let star = if is_clone { "star" } else { "src/star.rs" };
    println!("To watch it, in the terminal or in your browser:");
    for command in ["trace", "play"] {
        println!("  {program} {command} {path} --bin {star}");
    }
}

struct Panic {
    /// The file and line, which tell one kind of failure from another.
    place: String,
    reason: String,
}

/// Catches a panic without printing it. All threads share the hook, so it passes on those of others.
fn catch_quietly(action: impl FnOnce()) -> Option<Panic> {
    thread_local! {
        /// Is `Some` while this thread is quiet.
        static PLACE: RefCell<Option<String>> = const { RefCell::new(None) };
    }
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let print = panic::take_hook();
        panic::set_hook(Box::new(move |info| match PLACE.take() {
            Some(_) => PLACE.set(info.location().map(ToString::to_string)),
            None => print(info),
        }));
    });

    PLACE.set(Some(String::new()));
    let result = panic::catch_unwind(AssertUnwindSafe(action));
    let place = PLACE.take().unwrap_or_default();

    let error = result.err()?;
    let formatted = error.downcast_ref::<String>().map(String::as_str);
    let reason = formatted.or(error.downcast_ref::<&str>().copied());
    let reason = reason.unwrap_or("a panic").into();
    Some(Panic { place, reason })
}
