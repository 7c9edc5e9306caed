//! Compares the map, the set and the sort with std's on random input.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use super::{OrdMap, OrdSet, Sort};
use crate::test_random::Random;

fn draw_bound(random: &mut Random, key: usize) -> Bound<usize> {
    [Bound::Included(key), Bound::Excluded(key), Bound::Unbounded][random.below(3)]
}

#[test]
fn the_map_behaves_like_a_btree_map() {
    // The largest map has several blocks, and shrinks to nothing at the end.
    for (seed, keys, steps) in [(1, 3, 200), (2, 40, 1000), (3, 2000, 4000)] {
        println!("seed {seed}");
        let mut random = Random::new(seed);
        let (mut map, mut expected) = (OrdMap::new(), BTreeMap::new());
        for step in 0..steps {
            let key = random.below(keys);
            match random.below(100) {
                0..40 => assert_eq!(map.insert(key, step), expected.insert(key, step)),
                40..60 => {
                    *map.entry(key).or_default() += step;
                    *expected.entry(key).or_default() += step;
                }
                60..85 => assert_eq!(map.remove(&key), expected.remove(&key)),
                85..90 => assert_eq!(map.pop_first(), expected.pop_first()),
                90 => assert!(map.iter_mut().eq(expected.iter_mut())),
                91 => {
                    map.retain(|other, _| other % 50 != key % 50);
                    expected.retain(|other, _| other % 50 != key % 50);
                }
                _ => {
                    let end = key + 1 + random.below(keys);
                    let range = (draw_bound(&mut random, key), draw_bound(&mut random, end));
                    assert!(
                        map.range(range).eq(expected.range(range)),
                        "the maps should agree on the range {range:?}"
                    );
                    assert!(map.range(range).rev().eq(expected.range(range).rev()));
                }
            }
            assert_eq!(map.get(&key), expected.get(&key));
            assert_eq!(map.len(), expected.len());
        }
        assert_eq!(format!("{map:?}"), format!("{expected:?}"));
        assert!(map.clone().into_iter().eq(expected.clone()));
        while let Some(entry) = expected.pop_first() {
            assert_eq!(map.pop_first(), Some(entry));
        }
        assert_eq!(map.pop_first(), None);
    }
}

#[test]
fn sets_are_equal_whatever_the_order_of_insertion() {
    let (up, down): (OrdSet<_>, OrdSet<_>) = ((0..1000).collect(), (0..1000).rev().collect());
    assert_eq!(up, down);
    assert_ne!(up, (1..1001).collect());
    assert!(down.into_iter().eq(BTreeSet::from_iter(0..1000)));
}

#[test]
fn sorting_is_stable() {
    let mut random = Random::new(1);
    for len in [0, 1, 2, 3, 10, 1000] {
        let mut pairs: Vec<_> = (0..len).map(|index| (random.below(20), index)).collect();
        let mut expected = pairs.clone();
        let mut cached = pairs.clone();
        pairs.order_by_key(|(key, _)| *key);
        cached.order_by_cached_key(|(key, _)| *key);
        expected.sort_by_key(|(key, _)| *key);
        assert_eq!((&pairs, &cached), (&expected, &expected));
    }
}
