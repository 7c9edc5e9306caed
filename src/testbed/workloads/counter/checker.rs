//! The checker of `g-counter` and `pn-counter`: the sum must contain each acknowledged addition
//! once.
//!
//! The checker follows Maelstrom's `pn-counter` checker. An acknowledged addition counts. Every
//! other addition has an unknown outcome, because Maelstrom's client does not look at the code of
//! an error. So a *final* read may show any of several sums: the acknowledged sum, plus any
//! selection of the other additions. For example, an addition of 5 without an answer and an
//! acknowledged sum of 20 allow 20 and 25, not 22.
//!
//! Maelstrom looks at each final read by itself, and at nothing else. The following rules are
//! stricter:
//!
//! - An addition that was refused with a definite error does not count. This is the meaning of such
//!   an error.
//! - All final reads are equal: after the quiet phase, nodes with the same additions show the
//!   same sum.
//! - A read during the run shows at least the sum of all negative additions that had begun by
//!   its answer, and at most the sum of all positive ones.
//! - If nothing is ever subtracted (`g-counter`), the reads of one node never decrease. This rule
//!   compares only reads that do not overlap. It also holds after a restart: a sum that a node
//!   has shown is a promise, and a journal keeps it.
//!
//! The checker cannot detect an addition that is counted twice if another one of the same size is
//! missing.
//!
//! A read takes constant time. The verdict computes the possible sums as ranges, one addition of
//! unknown outcome after the other. Additions are small numbers, so there are few ranges.

use std::collections::BTreeMap;

use crate::workloads::{
    AnomalyKind, Contradiction, Mark, OperationId, Peak, PossibleSums, Problems, Verdict,
    join_with_or,
};

/// Additions: how many there are of each size.
type Additions = BTreeMap<i64, u64>;

/// The checker's state. Its methods take the operations in the order in which they happen.
#[derive(Debug, Default)]
pub struct Counter {
    /// The sum of all negative additions and the sum of all positive ones, refused ones excluded.
    begun: (i64, i64),
    /// The sum of the acknowledged additions.
    sum: i64,
    /// The additions that have begun and are neither acknowledged nor refused.
    open: Additions,
    /// The additions that were refused with a definite error.
    refused: Additions,
    /// The highest sum that each node has shown.
    highest: BTreeMap<String, Option<Peak>>,
    /// The final reads: each with its node and the sum.
    final_reads: Vec<(OperationId, String, i64)>,
    problems: Problems,
}

impl Counter {
    /// A client begins to add `delta`.
    pub fn begin_add(&mut self, delta: i64) {
        self.begun.0 += delta.min(0);
        self.begun.1 += delta.max(0);
        *self.open.entry(delta).or_default() += 1;
    }

    /// The `add_ok` for an addition of `delta` has arrived.
    pub fn handle_add_ok(&mut self, delta: i64) {
        self.sum += delta;
        self.close(delta);
    }

    /// A definite error has answered an addition of `delta`.
    pub fn handle_refusal(&mut self, delta: i64) {
        self.begun.0 -= delta.min(0);
        self.begun.1 -= delta.max(0);
        self.close(delta);
        *self.refused.entry(delta).or_default() += 1;
    }

    /// Removes an addition from the open ones.
    fn close(&mut self, delta: i64) {
        if let Some(open) = self.open.get_mut(&delta) {
            *open = open.saturating_sub(1);
        }
    }

    /// `node` has answered a read with `value`.
    pub fn handle_read(&mut self, [begun, answered]: [Mark; 2], node: &str, value: i64) {
        let (min, max) = self.begun;
        if !(min..=max).contains(&value) {
            self.problems.add_stricter(format!(
                "a read at {node} returned {value}, but the increments started so far allow only \
                 {min} to {max}"
            ));
        }
        let peak = self.highest.entry(node.to_owned()).or_default();
        if let Some(before) = Peak::update(peak, [begun, answered], value)
            && min == 0
        {
            self.problems.add_stricter(format!(
                "reads at {node} decreased from {before} to {value}, but nothing was subtracted"
            ));
        }
    }

    /// `node` has answered its final read, which comes after all other operations. The caller
    /// also passes this read to [`Counter::handle_read`].
    pub fn handle_final_read(&mut self, read: OperationId, node: &str, value: i64) {
        self.final_reads.push((read, node.to_owned(), value));
    }

    /// The sums that a final read may show if any selection of these additions happened. The
    /// ranges include both ends, ascend, and do not touch each other.
    fn acceptable(&self, uncertain: &[&Additions]) -> Vec<(i64, i64)> {
        let mut ranges = vec![(self.sum, self.sum)];
        for (&delta, &count) in uncertain.iter().copied().flatten() {
            for _ in 0..count {
                ranges = add_optional(&ranges, delta);
            }
        }
        ranges
    }

    /// The verdict on all operations so far. A sum does not show which additions it contains, so
    /// the verdict names no lost values. It consists of problems only.
    pub fn verdict(&self) -> Verdict {
        let mut problems = Problems::default();
        let maelstroms = self.acceptable(&[&self.open, &self.refused]);
        let ours = self.acceptable(&[&self.open]);
        // Listed by node, because the order of the replies differs between runs of the same seed.
        let mut reads: Vec<_> = self.final_reads.iter().collect();
        reads.sort_by_key(|(_, node, _)| (node.len(), node));
        for (read, node, value) in &reads {
            let has_value = |&(first, last): &(i64, i64)| (first..=last).contains(value);
            let shows = format!("{node}'s final read returned {value}, but");
            if !maelstroms.iter().any(has_value) {
                let sums = spell(self.sum, &maelstroms);
                // The sum does not show which addition is missing, or counted twice.
                problems.add_about(Contradiction {
                    item: None,
                    kind: AnomalyKind::WrongSum,
                    operations: vec![*read],
                    text: format!("{shows} the acknowledged increments add up to {sums}"),
                });
            } else if !ours.iter().any(has_value) {
                let sums = spell(self.sum, &ours);
                problems.add_stricter(format!(
                    "{shows} without the increments that failed with a definite error, the sum is \
                     {sums}"
                ));
            }
        }
        for pair in reads.windows(2) {
            if let [(_, one, shows), (_, other, instead)] = pair
                && shows != instead
            {
                problems.add_stricter(format!(
                    "final reads differ: {one} returned {shows}, {other} returned {instead}"
                ));
            }
        }
        if self.final_reads.is_empty() {
            problems.add_stricter("no node replied to its final read".into());
        }
        problems.append(&self.problems);
        let readers = self.final_reads.iter().map(|(_, node, _)| node.clone());
        Verdict {
            final_readers: Some(readers.collect()),
            sums: Some(PossibleSums {
                final_reads: self.final_reads.iter().map(|(.., sum)| *sum).collect(),
                acknowledged: self.sum,
                ranges: maelstroms,
            }),
            ..problems.verdict()
        }
    }
}

/// The sums in `ranges`, with and without `delta` added to each of them.
fn add_optional(ranges: &[(i64, i64)], delta: i64) -> Vec<(i64, i64)> {
    let moved = ranges.iter().map(|(a, b)| (a + delta, b + delta));
    let mut all: Vec<_> = ranges.iter().copied().chain(moved).collect();
    all.sort_unstable();
    let mut merged: Vec<(i64, i64)> = Vec::new();
    for (first, last) in all {
        match merged.last_mut() {
            Some(before) if first <= before.1 + 1 => before.1 = before.1.max(last),
            _ => merged.push((first, last)),
        }
    }
    merged
}

/// The acknowledged sum and the acceptable ranges in words: "20", or "20 (with those of unknown
/// outcome: 18 to 20 or 25)".
fn spell(sum: i64, ranges: &[(i64, i64)]) -> String {
    if ranges == [(sum, sum)] {
        return sum.to_string();
    }
    let spelled: Vec<String> = (ranges.iter())
        .map(|(first, last)| match first == last {
            true => first.to_string(),
            false => format!("{first} to {last}"),
        })
        .collect();
    let spelled = join_with_or(&spelled);
    format!("{sum} (counting indeterminate ones: {spelled})")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::Rule;

    /// A history in which these additions were acknowledged.
    fn acknowledged(deltas: &[i64]) -> Counter {
        let mut counter = Counter::default();
        for &delta in deltas {
            counter.begin_add(delta);
            counter.handle_add_ok(delta);
        }
        counter
    }

    /// A read that begins at this time and is answered before anything else happens.
    fn read(counter: &mut Counter, at: u64, node: &str, value: i64) {
        counter.handle_read([at, at + 1].map(Mark::at), node, value);
    }

    /// The problems of a history that ends with final reads of these values, each at another node.
    fn final_problems(mut counter: Counter, values: &[i64]) -> Vec<String> {
        for (index, &value) in values.iter().enumerate() {
            counter.handle_final_read(OperationId::default(), &format!("n{index}"), value);
        }
        counter.verdict().problems.all()
    }

    #[test]
    fn final_reads_of_the_acknowledged_sum_are_valid() {
        assert_eq!(final_problems(acknowledged(&[5, -2, 4]), &[7, 7]), [""; 0]);
    }

    #[test]
    fn a_final_read_that_lacks_an_addition_is_a_problem() {
        let problems = final_problems(acknowledged(&[5, 2]), &[5, 5]);
        assert_eq!(
            problems[0],
            "n0's final read returned 5, but the acknowledged increments add up to 7"
        );
        assert_eq!(problems.len(), 2);
    }

    #[test]
    fn wrong_final_reads_are_listed_by_node_whichever_replies_first() {
        let mut counter = acknowledged(&[5, 2]);
        for node in ["n10", "n2", "n0"] {
            counter.handle_final_read(OperationId::default(), node, 5);
        }
        let problems = counter.verdict().problems.all();
        let nodes = problems.iter().filter_map(|text| text.split('\'').next());
        assert_eq!(nodes.collect::<Vec<_>>(), ["n0", "n2", "n10"]);
    }

    #[test]
    fn a_final_read_that_counts_an_addition_twice_is_a_problem() {
        assert_eq!(
            final_problems(acknowledged(&[4]), &[8]),
            ["n0's final read returned 8, but the acknowledged increments add up to 4"]
        );
    }

    #[test]
    fn an_addition_of_unknown_outcome_may_count_or_not_but_not_in_part() {
        let history = || {
            let mut counter = acknowledged(&[20]);
            counter.begin_add(5);
            counter.begin_add(-1);
            counter
        };
        for sum in [19, 20, 24, 25] {
            assert_eq!(final_problems(history(), &[sum]), [""; 0], "{sum}");
        }
        assert_eq!(
            final_problems(history(), &[22]),
            [
                "n0's final read returned 22, but the acknowledged increments add up to 20 \
                 (counting indeterminate ones: 19 to 20 or 24 to 25)"
            ]
        );
    }

    #[test]
    fn an_addition_of_unknown_outcome_must_count_at_all_nodes_or_at_none() {
        let mut counter = acknowledged(&[20]);
        counter.begin_add(5);
        assert_eq!(
            final_problems(counter, &[20, 25, 25]),
            ["final reads differ: n0 returned 20, n1 returned 25"]
        );
    }

    #[test]
    fn a_refused_addition_that_counts_breaks_only_our_own_rule() {
        let verdict = |value| {
            let mut counter = acknowledged(&[3]);
            counter.begin_add(4);
            counter.handle_refusal(4);
            counter.handle_final_read(OperationId::default(), "n0", value);
            let problems = counter.verdict().problems;
            [
                problems.select(&[Rule::Maelstrom]),
                problems.select(&[Rule::Stricter]),
            ]
        };
        assert_eq!(verdict(3), [vec![""; 0], vec![]]);
        let ours = "n0's final read returned 7, but without the increments that failed with a \
                    definite error, the sum is 3";
        assert_eq!(verdict(7), [vec![], vec![ours]]);
        let maelstroms = "n0's final read returned 5, but the acknowledged increments add up to 3 \
                          (counting indeterminate ones: 3 or 7)";
        assert_eq!(verdict(5), [vec![maelstroms], vec![]]);
    }

    #[test]
    fn a_read_outside_the_sums_that_the_begun_additions_allow_is_a_problem() {
        let mut counter = acknowledged(&[3]);
        counter.begin_add(-2);
        read(&mut counter, 10, "n1", -2);
        read(&mut counter, 20, "n1", 3);
        read(&mut counter, 30, "n1", 0);
        read(&mut counter, 40, "n1", 4);
        assert_eq!(
            final_problems(counter, &[1]),
            ["a read at n1 returned 4, but the increments started so far allow only -2 to 3"]
        );
    }

    #[test]
    fn reads_may_lag_behind_but_must_not_decrease_at_one_node() {
        let mut counter = acknowledged(&[3, 4]);
        read(&mut counter, 50, "n1", 7);
        read(&mut counter, 60, "n2", 3);
        read(&mut counter, 70, "n2", 4);
        read(&mut counter, 80, "n1", 3);
        assert_eq!(
            final_problems(counter, &[7]),
            ["reads at n1 decreased from 7 to 3, but nothing was subtracted"]
        );
    }

    #[test]
    fn overlapping_reads_may_show_sums_in_any_order() {
        let mut counter = acknowledged(&[3, 4]);
        read(&mut counter, 90, "n1", 7);
        counter.handle_read([80, 100].map(Mark::at), "n1", 3);
        assert_eq!(final_problems(counter, &[7]), [""; 0]);
    }

    #[test]
    fn a_sum_with_subtractions_may_decrease() {
        let mut counter = acknowledged(&[3, -1]);
        read(&mut counter, 100, "n1", 3);
        read(&mut counter, 110, "n1", 2);
        assert_eq!(final_problems(counter, &[2]), [""; 0]);
    }

    #[test]
    fn a_history_without_final_reads_breaks_only_our_own_rule() {
        let problems = acknowledged(&[1]).verdict().problems;
        assert_eq!(problems.select(&[Rule::Maelstrom]), [""; 0]);
        assert_eq!(
            problems.select(&[Rule::Stricter]),
            ["no node replied to its final read"]
        );
    }
}
