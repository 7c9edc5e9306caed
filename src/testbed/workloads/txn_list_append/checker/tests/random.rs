//! The checker must agree with a brute-force search on random histories.

use std::collections::BTreeMap;

use super::*;
use crate::support::rng::Rng;

/// A transaction, as the brute-force search sees it.
#[derive(Clone, Debug)]
struct SimpleTxn {
    steps: Vec<ListOp>,
    /// How many transactions had begun when this one started.
    begun: usize,
    /// The same when it ended, or `None` if it was not acknowledged.
    ended: Option<usize>,
}

/// A node with random bugs: it reads old versions and loses appends.
struct Node {
    lists: BTreeMap<i64, Vec<i64>>,
    rng: Rng,
    /// The probability that a step triggers a bug.
    bug_rate: f64,
}

impl Node {
    /// Executes a transaction, and fills in the lists that it reads.
    fn execute(&mut self, steps: &mut [ListOp]) {
        for step in steps {
            match step {
                ListOp::Read(key, elements) => {
                    *elements = self.lists.get(key).cloned().unwrap_or_default();
                    if self.rng.chance(self.bug_rate) && !elements.is_empty() {
                        elements.truncate(self.rng.below(elements.len() as u64) as usize);
                    }
                }
                ListOp::Append(key, element) => {
                    if !self.rng.chance(self.bug_rate) {
                        self.lists.entry(*key).or_default().push(*element);
                    }
                }
                ListOp::Other(_) | ListOp::OtherAppend(_) => {}
            }
        }
    }
}

/// Runs `count` transactions on a [`Node`], up to three at a time. Some are rejected, and some get
/// no reply.
fn run(count: usize, rng: Rng, bug_rate: f64, models: &str) -> (Lists, Vec<SimpleTxn>) {
    let mut node = Node {
        lists: BTreeMap::new(),
        rng,
        bug_rate,
    };
    let mut lists = Lists::new(Consistency::parse(models).unwrap());
    let mut all: Vec<SimpleTxn> = Vec::new();
    let mut open: Vec<usize> = Vec::new();
    let mut appended = 0;
    while all.len() < count || !open.is_empty() {
        let begins = open.is_empty() || open.len() < 3 && node.rng.chance(0.5);
        if begins && all.len() < count {
            let length = 1 + node.rng.below(3);
            let steps: Vec<ListOp> = (0..length)
                .map(|_| {
                    let key = node.rng.below(2) as i64;
                    appended += 1;
                    if node.rng.chance(0.5) {
                        ListOp::Read(key, Vec::new())
                    } else {
                        ListOp::Append(key, appended)
                    }
                })
                .collect();
            open.push(lists.begin_txn(all.len(), steps.clone()));
            let (begun, ended) = (all.len(), None);
            all.push(SimpleTxn {
                steps,
                begun,
                ended,
            });
            continue;
        }
        let number = open.swap_remove(node.rng.below(open.len() as u64) as usize);
        let mut steps = all[number].steps.clone();
        match node.rng.below(10) {
            0 => {
                all[number].steps.clear();
                lists.handle_rejection(number, 30);
            }
            1 => {
                if node.rng.chance(0.5) {
                    node.execute(&mut steps);
                }
            }
            _ => {
                node.execute(&mut steps);
                lists.handle_ok(&txn_at(number, "n1", 0), steps.clone());
                all[number].steps = steps;
                all[number].ended = Some(all.len());
            }
        }
    }
    (lists, all)
}

/// Whether some order of these transactions explains all reads. A transaction without a reply may
/// be left out.
fn has_order(remaining: &[SimpleTxn], lists: &BTreeMap<i64, Vec<i64>>, in_real_time: bool) -> bool {
    if remaining.iter().all(|txn| txn.ended.is_none()) {
        return true;
    }
    (0..remaining.len()).any(|position| {
        let mut remaining = remaining.to_vec();
        let next = remaining.remove(position);
        let is_late = |txn: &SimpleTxn| txn.ended.is_some_and(|ended| ended <= next.begun);
        if in_real_time && remaining.iter().any(is_late) {
            return false;
        }
        let mut lists = lists.clone();
        for step in &next.steps {
            match step {
                ListOp::Append(key, element) => lists.entry(*key).or_default().push(*element),
                ListOp::Read(key, returned) => {
                    let list = lists.get(key).map_or(&[][..], Vec::as_slice);
                    if next.ended.is_some() && list != returned {
                        return false;
                    }
                }
                ListOp::Other(_) | ListOp::OtherAppend(_) => {}
            }
        }
        has_order(&remaining, &lists, in_real_time)
    })
}

#[test]
fn serializability_verdicts_agree_with_brute_force() {
    for (models, in_real_time) in [("serializable", false), ("strict-serializable", true)] {
        let mut counts = [0; 2];
        for seed in 0..600 {
            let (lists, all) = run(6, Rng::new(seed, models), 0.1, models);
            let expected = has_order(&all, &BTreeMap::new(), in_real_time);
            let mut problems = lists.verdict().problems;
            problems.ignore_inconclusive();
            let problems = problems.select(&[Rule::Maelstrom]);
            assert_eq!(
                problems.is_empty(),
                expected,
                "with seed {seed}, the checker (left) and brute force (right) should agree on \
                 whether the history is {models}\nproblems: {problems:#?}\nhistory: {all:#?}"
            );
            counts[usize::from(expected)] += 1;
        }
        let is_mixed = counts.iter().all(|&count| count > 100);
        assert!(
            is_mixed,
            "both verdicts should be common, got [invalid, valid] = {counts:?}"
        );
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn long_serial_histories_are_valid() {
    for seed in 0..8 {
        let (lists, _) = run(1000, Rng::new(seed, "honest"), 0.0, "strict-serializable");
        let verdict = lists.verdict();
        assert_eq!(verdict.problems.select(Rule::STRICT), NONE, "seed {seed}");
        assert_eq!(verdict.undecided, NONE);
    }
}
