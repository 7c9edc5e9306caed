//! Chooses the goroutines in a dump that explain a failure: those that are stuck, and those that
//! they wait for.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::go::{Location, Place, Suspicion};
use super::go_source::Sources;
use crate::support::words::plural;

/// How many places are reported.
const MAX_REPORTED: usize = 6;

/// One line of the report.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Wait<'a> {
    location: &'a Location,
    reason: &'a str,
    /// Where these goroutines took a lock that they still hold.
    lock: Option<Location>,
    /// Whether they hold a lock, or should be receiving from a full channel.
    is_awaited: bool,
    is_on_lock: bool,
}

impl Wait<'_> {
    fn describe(&self, count: usize) -> String {
        let goroutines = plural(count, "goroutine");
        let ending = if count == 1 { "s" } else { "" };
        let activity = match self.reason {
            "running" | "runnable" => format!("run{ending}"),
            reason => format!("wait{ending} in {reason}"),
        };

        let text = format!("{goroutines} {activity} at {}", self.location);
        match &self.lock {
            Some(lock) => format!("{text}, after Lock at {lock}"),
            None => text,
        }
    }
}

/// One line for each place that matters, with the likeliest cause last. `places` counts the
/// goroutines; up to `max_idle` in one place may be idle loops.
pub fn describe(places: &BTreeMap<Place, usize>, max_idle: usize) -> Vec<String> {
    let mut waits = Vec::from_iter(select(places, max_idle));

    // The crowds show the symptom, and the lone goroutines the cause.
    waits.sort_by_key(|(wait, count)| (wait.is_awaited, !wait.is_on_lock, Reverse(*count)));
    if waits.len() > MAX_REPORTED {
        waits.drain(1..=waits.len() - MAX_REPORTED);
    }
    waits
        .iter()
        .map(|(wait, count)| wait.describe(*count))
        .collect()
}

/// Counts the goroutines that are stuck, and those that may be the reason.
fn select(places: &BTreeMap<Place, usize>, max_idle: usize) -> BTreeMap<Wait<'_>, usize> {
    let sources = Sources::read(places.keys().flat_map(|place| &place.frames));
    let is_any_stuck = places
        .iter()
        .any(|(place, &count)| is_stuck(place, count, max_idle, &sources));
    if !is_any_stuck {
        return BTreeMap::new();
    }

    // A stuck goroutine may be waiting for the holder of a lock, or for the receiver of a channel.
    let has_lock_wait = places.keys().any(Place::is_on_lock);
    let full_channels: Vec<&str> = places
        .keys()
        .filter(|place| place.reason == "chan send")
        .filter_map(|place| sources.find_channel(place.location()))
        .collect();
    let is_receiver = |at| {
        full_channels
            .iter()
            .any(|name| sources.has_received(at, name))
    };

    let mut waits = BTreeMap::new();
    for (place, count) in places {
        let location = place.location();
        // `Cond.Wait` releases its lock.
        let may_block = has_lock_wait && place.reason != "Cond.Wait";
        let lock = if may_block {
            place.frames.iter().find_map(|at| sources.find_lock(at))
        } else {
            None
        };
        let is_awaited = lock.is_some() || place.frames.iter().any(is_receiver);

        if is_stuck(place, *count, max_idle, &sources) || is_awaited || is_suspect(place, &sources)
        {
            let wait = Wait {
                location,
                reason: &place.reason,
                lock,
                is_awaited,
                is_on_lock: place.is_on_lock(),
            };
            *waits.entry(wait).or_default() += count;
        }
    }
    waits
}

/// Whether the `count` goroutines in this place are evidence of a hang on their own.
fn is_stuck(place: &Place, count: usize, max_idle: usize, sources: &Sources) -> bool {
    match place.suspicion {
        Suspicion::Stuck => true,
        Suspicion::Idle => false,
        _ if count > max_idle => true,
        Suspicion::MayAwaitReply => {
            sources.has(place.location()) && !sources.is_idle(place.location())
        }
        Suspicion::MayHoldLock | Suspicion::MayBeLoop => false,
    }
}

/// Whether a place could explain why others are stuck, and its source does not rule that out.
fn is_suspect(place: &Place, sources: &Sources) -> bool {
    match place.suspicion {
        Suspicion::MayAwaitReply | Suspicion::MayHoldLock => !sources.is_idle(place.location()),
        Suspicion::MayBeLoop => !sources.has(place.location()),
        Suspicion::Stuck | Suspicion::Idle => false,
    }
}
