//! Lists where the goroutines in a dump wait, if any of them is stuck.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::go::{Place, Suspicion};
use crate::support::words::plural;

/// How many places are reported.
const MAX_REPORTED: usize = 6;

/// One line for each place that is not idle: first the waits for a lock, and crowds before lone
/// goroutines. Empty if none is stuck, because even a healthy node has goroutines that wait.
///
/// `places` counts the goroutines; up to `max_idle` in one place may be idle loops.
pub fn describe(places: &BTreeMap<Place, usize>, max_idle: usize) -> Vec<String> {
    let mut waits = Vec::from_iter(places);
    waits.retain(|(place, _)| place.suspicion != Suspicion::Idle);

    // Idle loops are few, whereas stuck goroutines pile up.
    let is_stuck = |place: &Place, count| place.suspicion == Suspicion::Stuck || count > max_idle;
    if !waits.iter().any(|&(place, &count)| is_stuck(place, count)) {
        return Vec::new();
    }

    // A dump does not say who holds a lock, so some of those that wait for none are always kept.
    waits.sort_by_key(|&(place, count)| (!place.is_on_lock(), place.suspicion, Reverse(count)));
    let on_lock = waits.partition_point(|(place, _)| place.is_on_lock());
    let room = MAX_REPORTED.saturating_sub(waits.len() - on_lock);
    waits.drain(room.max(MAX_REPORTED / 2).min(on_lock)..on_lock);
    waits.truncate(MAX_REPORTED);

    let lines = waits
        .into_iter()
        .map(|(place, &count)| describe_place(place, count));
    lines.collect()
}

/// For example: "3 goroutines wait in Mutex.Lock inside Node.Send at node.go:9".
fn describe_place(place: &Place, count: usize) -> String {
    let goroutines = plural(count, "goroutine");
    let ending = if count == 1 { "s" } else { "" };
    let mut activity = match place.reason.as_str() {
        "running" | "runnable" => format!("run{ending}"),
        reason => format!("wait{ending} in {reason}"),
    };
    if let Some(function) = &place.library_call {
        activity += &format!(" inside {function}");
    }
    format!("{goroutines} {activity} at {}", place.location)
}
