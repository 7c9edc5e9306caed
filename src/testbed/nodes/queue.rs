//! A queue ordered by time.

use std::collections::BTreeMap;
use std::time::Duration;

use hubcast::time::Instant;

/// Items ordered by due time. Ties are broken by insertion order.
#[derive(Debug)]
pub struct Queue<T> {
    items: BTreeMap<(Instant, u64), T>,
    scheduled: u64,
}

impl<T> Default for Queue<T> {
    fn default() -> Queue<T> {
        Queue {
            items: BTreeMap::new(),
            scheduled: 0,
        }
    }
}

impl<T> Queue<T> {
    pub fn schedule(&mut self, time: Instant, item: T) {
        self.scheduled += 1;
        self.items.insert((time, self.scheduled), item);
    }

    /// Postpones every item by `delay`.
    pub fn postpone(&mut self, delay: Duration) {
        self.items = std::mem::take(&mut self.items)
            .into_iter()
            .map(|((time, order), item)| ((time + delay, order), item))
            .collect();
    }

    /// When the first item is due.
    pub fn next_time(&self) -> Option<Instant> {
        self.items.keys().next().map(|&(time, _)| time)
    }

    /// Removes the first item, and returns it with its due time.
    pub fn pop(&mut self) -> Option<(Instant, T)> {
        self.items.pop_first().map(|((time, _), item)| (time, item))
    }

    /// The items, earliest first.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.items.values()
    }

    /// The items that are due by `time`, earliest first.
    pub fn due_by(&self, time: Instant) -> impl Iterator<Item = &T> {
        self.items.range(..=(time, u64::MAX)).map(|(_, item)| item)
    }

    /// Keeps only the items that match, given their due time.
    pub fn retain(&mut self, is_match: impl Fn(Instant, &T) -> bool) {
        self.items.retain(|(due, _), item| is_match(*due, item));
    }

    /// Removes the first item that matches.
    pub fn remove(&mut self, is_match: impl Fn(&T) -> bool) -> Option<T> {
        let (&key, _) = self.items.iter().find(|(_, item)| is_match(item))?;
        self.items.remove(&key)
    }
}
