//! The keys that clients use: a few at a time. New keys replace keys with many writes.
//!
//! Maelstrom draws keys in the same way for `kafka` and for transactions (`elle.txn/wr-txns`). Each
//! key of the pool is twice as likely as the key before it, so clients compete for some keys and
//! hardly use others. After a maximum number of writes, a new key replaces the key.

use crate::world::rng::Rng;

/// The limits of the random keys in `kafka`, and of the random transactions.
#[derive(Clone, Copy, Debug)]
pub struct Draws {
    /// The number of keys that are in use at a time, from 1 to [`MAX_KEYS`](Draws::MAX_KEYS).
    pub keys: usize,
    /// The number of writes to a key before a new key replaces it, at least 1.
    pub max_writes: u64,
    /// The maximum number of steps in a transaction, at least 1.
    pub max_steps: u64,
}

impl Draws {
    /// The maximum number of keys. Each key is twice as likely as the key before it, so with more
    /// keys the first one would never be drawn.
    pub const MAX_KEYS: u64 = 30;
}

/// The defaults of Maelstrom. The number of keys is Elle's for this distribution.
impl Default for Draws {
    fn default() -> Draws {
        Draws {
            keys: 10,
            max_writes: 16,
            max_steps: 4,
        }
    }
}

/// The keys in use. Keys are numbered from 0 in the order in which they were new.
#[derive(Debug)]
pub struct Pool {
    /// The keys in use, each with the number of its writes.
    active: Vec<(i64, i64)>,
    /// The next new key.
    next: i64,
    max_writes: i64,
}

impl Default for Pool {
    fn default() -> Pool {
        Pool::new(Draws::default())
    }
}

impl Pool {
    /// A pool of new keys within these limits.
    pub fn new(draws: Draws) -> Pool {
        let next = draws.keys as i64;
        Pool {
            active: (0..next).map(|key| (key, 0)).collect(),
            next,
            max_writes: draws.max_writes as i64,
        }
    }

    /// The number of all keys so far. They are the numbers from 0 up to, not including, this one.
    pub fn count(&self) -> i64 {
        self.next
    }

    /// Draws an index of `active`.
    fn draw_index(&self, rng: &mut Rng) -> usize {
        // From 2 up to 2^(keys + 1): one number in two has the highest bit set, ...
        let drawn = 2 + rng.below((2 << self.active.len()) - 2);
        drawn.ilog2() as usize - 1
    }

    /// Draws an operation: a read or a write, with the same probability. Returns its key, and for a
    /// write its number among the writes to the key, from 1. If the key has no writes left, a new
    /// key replaces it, and the operation is drawn again.
    pub fn draw(&mut self, rng: &mut Rng) -> (i64, Option<i64>) {
        loop {
            let is_write = rng.chance(0.5);
            let index = self.draw_index(rng);
            let slot = &mut self.active[index];
            if !is_write {
                return (slot.0, None);
            }
            if slot.1 < self.max_writes {
                slot.1 += 1;
                return (slot.0, Some(slot.1));
            }
            *slot = (self.next, 0);
            self.next += 1;
        }
    }

    /// Draws the steps of a transaction, one to `max`. Half of them are writes on average. Each
    /// step has its key, and a write has its number among the writes to the key, from 1.
    pub fn draw_txn(&mut self, max: u64, rng: &mut Rng) -> Vec<(i64, Option<i64>)> {
        let steps = (0..=rng.below(max)).map(|_| {
            if rng.chance(0.5) {
                return (self.draw_read(rng), None);
            }
            let (key, value) = self.draw_write(rng);
            (key, Some(value))
        });
        steps.collect()
    }

    /// Draws a key to read.
    fn draw_read(&self, rng: &mut Rng) -> i64 {
        self.active[self.draw_index(rng)].0
    }

    /// Draws a key to write to. Returns it with the number of the write among the writes to the
    /// key, from 1.
    fn draw_write(&mut self, rng: &mut Rng) -> (i64, i64) {
        let index = self.draw_index(rng);
        let slot = &mut self.active[index];
        if slot.1 == self.max_writes {
            *slot = (self.next, 0);
            self.next += 1;
        }
        slot.1 += 1;
        *slot
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEYS: usize = 10;

    #[test]
    fn each_key_is_twice_as_likely_as_the_one_before_and_new_keys_follow() {
        let (mut pool, mut rng) = (Pool::default(), Rng::new(1, "pool"));
        let mut counts = [0; KEYS];
        for _ in 0..10_000 {
            counts[pool.draw_read(&mut rng) as usize] += 1;
        }
        assert!((4700..5300).contains(&counts[KEYS - 1]), "{counts:?}");
        assert!((2300..2700).contains(&counts[KEYS - 2]), "{counts:?}");
        assert!(counts[0] > 0, "{counts:?}");
        let mut writes = std::collections::BTreeSet::new();
        for _ in 0..1000 {
            let (key, value) = pool.draw_write(&mut rng);
            assert!((1..=16).contains(&value));
            assert!(writes.insert((key, value)), "a value is unique for its key");
        }
        assert!(pool.count() > 60);
        assert_eq!(pool.active.len(), KEYS);
    }

    #[test]
    fn half_of_the_operations_are_writes_and_each_key_numbers_its_writes() {
        let (mut pool, mut rng) = (Pool::default(), Rng::new(1, "pool"));
        let mut writes = std::collections::BTreeMap::new();
        let mut reads = 0;
        for _ in 0..10_000 {
            let (key, write) = pool.draw(&mut rng);
            let last = writes.entry(key).or_insert(0);
            match write {
                Some(write) => {
                    assert_eq!(write, *last + 1);
                    *last = write;
                }
                None => reads += 1,
            }
        }
        assert!((4700..5300).contains(&reads), "{reads}");
        assert!(writes.values().all(|&write| write <= 16));
    }

    #[test]
    fn the_pool_keeps_the_limits_for_keys_and_writes() {
        let draws = Draws {
            keys: 3,
            max_writes: 2,
            ..Draws::default()
        };
        let (mut pool, mut rng) = (Pool::new(draws), Rng::new(1, "pool"));
        let writes: Vec<_> = (0..100).map(|_| pool.draw_write(&mut rng)).collect();
        assert!(writes.iter().all(|&(_, write)| write <= 2), "{writes:?}");
        assert!(pool.count() > 40, "{writes:?}");
        assert_eq!(pool.active.len(), 3);
    }
}
