//! The checker of `broadcast` and `g-set`: a set grows, and must not lose a value.
//!
//! The checker follows Jepsen's `set-full`, which Maelstrom uses. For each value it stores only the
//! moments that decide its outcome. So the memory grows with the number of values, and a read costs
//! one pass over all values.
//!
//! - A value is *known* from the moment its `broadcast_ok` came, or a read that shows it was
//!   answered, whichever is earlier.
//! - A value is *stable* if the last read shows it: the one that began last. Its *stable latency*
//!   is the time from the moment it is known to the beginning of the last read without it, at least
//!   0. If this latency is above 0, the value was *stale*.
//! - A value is *lost* if it is known, and the last read lacks it. This read must have begun after
//!   the moment at which the value became known.
//! - Every other value was *never read*.
//!
//! An error as the answer to a `broadcast`, even a *definite* one, changes none of this. The value
//! need not appear. Once a read shows it, it is known, and must not disappear.
//!
//! Some rules are stricter than Maelstrom's. If another node than hubcast breaks them, the report
//! has only a note:
//!
//! - No read shows a value twice.
//! - No read shows an unknown value: one that no client sent.
//! - No read shows a value whose broadcast was refused with a *definite* error, which means
//!   "definitely not done". An *indefinite* error or a timeout promises nothing.
//!
//! One stricter rule decides for every node: each known value must be in *every* node's final read.
//! In Jepsen only the last of all reads decides. There a node can drop a value and pass, if the
//! read of another node begins later.
//!
//! # What the metrics mean
//!
//! *Messages per operation* divides the messages between nodes by all operations. Half of the
//! operations are reads, which need no message, so a value costs twice this metric. More reads
//! lower the metric. A higher rate lowers it too, because more values share a batch.
//!
//! *Stable latency* begins when a client knows that its value was accepted. A node that delays its
//! `broadcast_ok` until all others have the value would measure 0. Therefore the report also
//! shows how long the clients waited; for hubcast this is a fraction of a millisecond. Stable
//! latency ends at the last *read* without the value. With few reads it is too small by the
//! pause between two reads (20 ms here). The median hides the slowest values, so look at the
//! maximum too. During a partition, stable latency measures the partition.
//!
//! A read counts from its beginning, because the node was asked at that moment. Two operations
//! that overlap prove nothing against each other.

use std::collections::{BTreeMap, BTreeSet};

use hubcast::interval_set::IntervalSet;
use hubcast::json::Json;
use hubcast::message::clip;

use super::element::{Element, Fate};
use crate::workloads::words::times;
use crate::workloads::{
    AnomalyKind, Contradiction, Mark, OperationId, Problems, Rule, StableItem, Verdict, name_some,
    plural, was_or_were,
};

/// The checker's state. Its methods take the operations in the order in which they happen.
#[derive(Debug, Default)]
pub struct Set {
    elements: BTreeMap<i64, Element>,
    /// The final reads in their order, each with the name of the node and the values.
    final_reads: Vec<(OperationId, String, IntervalSet)>,
    /// The nodes that show the values in another form, with that form.
    with_other_form: BTreeSet<(String, &'static str)>,
    problems: Problems,
}

impl Set {
    /// A client begins to broadcast `value`.
    pub fn begin_broadcast(&mut self, operation: OperationId, value: i64) {
        self.elements.entry(value).or_default().sent = operation;
    }

    /// The `broadcast_ok` for `value` has arrived.
    pub fn handle_broadcast_ok(&mut self, now: Mark, value: i64) {
        let element = self.elements.entry(value).or_default();
        element.known.get_or_insert((now, element.sent));
        element.is_acknowledged = true;
    }

    /// The definite error `code` has answered the broadcast of `value`.
    pub fn handle_refusal(&mut self, value: i64, code: i64) {
        self.elements.entry(value).or_default().refused = Some(code);
    }

    /// `node` has answered its final read, which comes after all other operations. The caller
    /// also passes this read to [`Set::handle_read`].
    pub fn handle_final_read(&mut self, read: OperationId, node: &str, values: &[i64]) {
        let shown = values.iter().copied().collect();
        self.final_reads.push((read, node.to_owned(), shown));
    }

    /// A read at `node` returns this element, which is not an integer. It may be a value in
    /// another form, such as "0" or a whole message.
    pub fn handle_other_element(&mut self, node: &str, element: &Json<'_>) {
        match element {
            Json::String(text) if text.parse::<i64>().is_ok() => {
                self.add_form(node, element, "strings where clients sent numbers");
            }
            Json::Number(_) => self.add_form(node, element, "decimals where clients sent integers"),
            Json::Array(list) if !list.is_empty() => {
                self.add_form(node, element, "lists where clients sent numbers");
            }
            Json::Object(_) => self.add_form(node, element, "objects where clients sent numbers"),
            _ => add_unknown(&mut self.problems, node, element),
        }
    }

    /// Reports a node's first element in this form. The rest are probably the same mistake.
    #[track_caller]
    fn add_form(&mut self, node: &str, element: &Json<'_>, form: &'static str) {
        if self.with_other_form.insert((node.to_owned(), form)) {
            let element = clip(&element.to_string());
            self.problems
                .add_useless_reply(format!("{node} returned {form}, such as {element}"));
        }
    }

    /// `node` has answered a read with these values.
    pub fn handle_read(
        &mut self,
        [begun, answered]: [Mark; 2],
        (client, node): (usize, &str),
        mut values: Vec<i64>,
    ) {
        let read = OperationId { begun, client };
        if !values.is_sorted() {
            values.sort_unstable();
        }
        for same in values.chunk_by(i64::eq).filter(|same| same.len() > 1) {
            let text = format!(
                "a read at {node} returned {} {}",
                same[0],
                times(same.len())
            );
            self.problems.add_stricter(text);
        }
        values.dedup();
        // Both sides ascend, so one pass over the elements finds every value.
        let mut values = values.into_iter().peekable();
        for (&value, element) in &mut self.elements {
            while let Some(other) = values.next_if(|&shown| shown < value) {
                add_unknown(&mut self.problems, node, other);
            }
            if values.next_if_eq(&value).is_some() {
                element.known.get_or_insert((answered, read));
                element.last_present = element.last_present.max(Some(begun));
            } else {
                element.last_absent = element.last_absent.max(Some(read));
            }
        }
        for other in values {
            add_unknown(&mut self.problems, node, other);
        }
    }

    /// The verdict on all operations so far.
    pub fn verdict(&self) -> Verdict {
        let readers = self.final_reads.iter().map(|(_, node, _)| node.clone());
        let mut verdict = Verdict {
            item: "value",
            elements: self.elements.clone(),
            final_readers: Some(readers.collect()),
            ..Verdict::default()
        };
        let mut problems = Problems::default();
        let mut lost = BTreeSet::new();
        for read in &self.final_reads {
            lost.extend(self.check_final_read(read, &mut problems));
        }
        for (&value, element) in &self.elements {
            if let (Some(code), Some(_)) = (element.refused, element.last_present) {
                let text = format!(
                    "{value} was returned by a read, although its broadcast failed with definite \
                     error {code}"
                );
                problems.add_stricter(text);
            }
            match (element.fate(), element.known) {
                (Fate::Stable, Some((known, _))) => verdict.stable.push(StableItem {
                    value,
                    known: known.time,
                    latency: element.latency(),
                }),
                (Fate::Lost, _) => lost.extend([value]),
                _ => verdict.never_read += 1,
            }
        }
        // A value that a node lacks in the end has never reached all nodes.
        verdict.stable.retain(|item| !lost.contains(&item.value));
        let mut final_reads = self.final_reads.iter();
        verdict.may_pass_maelstrom = !lost.is_empty()
            && final_reads.any(|(_, _, shown)| lost.iter().all(|&value| shown.contains(value)));
        verdict.lost = lost.into_iter().collect();
        if !verdict.lost.is_empty() {
            verdict.problems.add(self.describe_loss(&verdict.lost));
        }
        // The lowest lost value comes first.
        let lost = (verdict.lost.iter())
            .map(|value| self.contradict(*value, None, format!("value {value} was lost")));
        verdict.problems.add_contradictions(lost);
        verdict.problems.append(&problems);
        verdict.problems.append(&self.problems);
        verdict
    }

    /// Summarises the lost values in one sentence.
    fn describe_loss(&self, lost: &[i64]) -> String {
        let count = lost.len();
        let values = if lost
            .iter()
            .all(|value| self.elements[value].is_acknowledged)
        {
            let all = self.elements.values().filter(|each| each.is_acknowledged);
            format!("{count} of {}", plural(all.count(), "acknowledged value"))
        } else {
            plural(count, "value")
        };
        format!("{values} {} lost: {}", was_or_were(count), name_some(lost))
    }

    /// Reports the known values that a node's final read lacks, and returns them.
    fn check_final_read(
        &self,
        (read, node, shown): &(OperationId, String, IntervalSet),
        problems: &mut Problems,
    ) -> Vec<i64> {
        let known = self.elements.iter();
        let known = known.filter(|(_, element)| element.known.is_some());
        let missing = known.filter(|&(&value, _)| !shown.contains(value));
        let missing: Vec<i64> = missing.map(|(&value, _)| value).collect();
        if let [first, ..] = missing[..] {
            let text = format!(
                "{node} is missing {} that {} acknowledged or seen: {}",
                plural(missing.len(), "value"),
                was_or_were(missing.len()),
                name_some(&missing)
            );
            problems.add_about(self.contradict(first, Some(*read), text));
        }
        missing
    }

    /// The contradiction between the broadcast of a lost value and a read without it: this one, or the
    /// last one.
    fn contradict(&self, value: i64, read: Option<OperationId>, text: String) -> Contradiction {
        let element = &self.elements[&value];
        let read = read.or(element.last_absent).unwrap_or(element.sent);
        Contradiction::new(value, AnomalyKind::LostValue, [element.sent], read, text)
    }
}

/// Reports a read with a value that no client sent.
fn add_unknown(problems: &mut Problems, node: &str, value: impl std::fmt::Display) {
    let text = format!("a read at {node} returned {value}, which no client sent");
    problems.add_anomaly(Rule::Stricter, AnomalyKind::UnknownValue, text);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::quantile;

    fn ms(millis: u64) -> Mark {
        Mark::at(millis)
    }

    /// A checker of a history in which the broadcast of value 7 was acknowledged at 100 ms.
    fn known_at_100() -> Set {
        let mut checker = Set::default();
        checker.begin_broadcast(OperationId::default(), 7);
        checker.handle_broadcast_ok(ms(100), 7);
        checker
    }

    /// A read that begins and is answered at once.
    fn read(checker: &mut Set, at: u64, values: &[i64]) {
        checker.handle_read([ms(at), ms(at)], (1, "n1"), values.to_vec());
    }

    #[test]
    fn a_value_that_every_later_read_shows_is_stable_at_once() {
        let mut checker = known_at_100();
        read(&mut checker, 150, &[7]);
        let verdict = checker.verdict();
        assert_eq!((verdict.stable_latencies(), verdict.stale()), (vec![0], 0));
    }

    #[test]
    fn stable_latency_ends_where_the_last_read_without_the_value_began() {
        let mut checker = known_at_100();
        read(&mut checker, 150, &[7]);
        checker.handle_read([ms(340), ms(900)], (2, "n2"), vec![]);
        read(&mut checker, 950, &[7]);
        let verdict = checker.verdict();
        assert_eq!(
            (verdict.stable_latencies(), verdict.stale()),
            (vec![240], 1)
        );
        assert_eq!(verdict.lost, []);
    }

    #[test]
    fn a_value_missing_after_the_last_read_that_showed_it_is_lost() {
        let mut checker = known_at_100();
        read(&mut checker, 150, &[7]);
        read(&mut checker, 200, &[]);
        assert_eq!(checker.verdict().lost, [7]);
    }

    #[test]
    fn a_known_value_that_no_read_shows_is_lost() {
        let mut checker = known_at_100();
        read(&mut checker, 200, &[]);
        assert_eq!(checker.verdict().lost, [7]);
    }

    #[test]
    fn a_value_missing_from_one_final_read_is_lost_even_if_the_last_read_shows_it() {
        let mut checker = Set::default();
        for value in 0..9 {
            checker.begin_broadcast(OperationId::default(), value);
            checker.handle_broadcast_ok(ms(100), value);
        }
        let everything: Vec<i64> = (0..9).collect();
        read(&mut checker, 200, &[0, 8]);
        read(&mut checker, 300, &everything);
        assert_eq!(checker.verdict().lost, []);
        checker.handle_final_read(OperationId::default(), "n1", &[0, 8]);
        checker.handle_final_read(OperationId::default(), "n2", &everything[..8]);
        checker.handle_final_read(OperationId::default(), "n3", &everything);
        let verdict = checker.verdict();
        assert_eq!(verdict.lost, [1, 2, 3, 4, 5, 6, 7, 8]);
        assert!(verdict.may_pass_maelstrom, "n3 has them all");
        assert_eq!(
            verdict.problems.all(),
            [
                "8 of 9 acknowledged values were lost: 1, 2, 3, 4, 5 and 3 more",
                "n1 is missing 7 values that were acknowledged or seen: 1, 2, 3, 4, 5 and 2 more",
                "n2 is missing 1 value that was acknowledged or seen: 8"
            ]
        );
    }

    #[test]
    fn maelstrom_refuses_a_run_if_each_final_read_lacks_a_value() {
        let mut checker = known_at_100();
        checker.begin_broadcast(OperationId::default(), 8);
        checker.handle_broadcast_ok(ms(100), 8);
        checker.handle_final_read(OperationId::default(), "n1", &[7]);
        checker.handle_final_read(OperationId::default(), "n2", &[8]);
        let verdict = checker.verdict();
        assert_eq!(verdict.lost, [7, 8]);
        assert!(!verdict.may_pass_maelstrom);
    }

    /// The same history, in which the definite error 11 also answered the broadcast of value 8.
    fn refused_8() -> Set {
        let mut checker = known_at_100();
        checker.begin_broadcast(OperationId::default(), 8);
        checker.handle_refusal(8, 11);
        checker
    }

    #[test]
    fn a_refused_value_need_not_appear_and_counts_as_never_read() {
        let mut checker = refused_8();
        read(&mut checker, 200, &[7]);
        checker.handle_final_read(OperationId::default(), "n1", &[7]);
        let verdict = checker.verdict();
        assert_eq!(verdict.problems.all(), Vec::<String>::new());
        assert_eq!((verdict.lost.len(), verdict.never_read), (0, 1));
    }

    #[test]
    fn a_refused_value_that_a_read_shows_is_known_and_breaks_only_our_own_rule() {
        let mut checker = refused_8();
        read(&mut checker, 300, &[7, 8]);
        let verdict = checker.verdict();
        assert_eq!(verdict.problems.select(&[Rule::Maelstrom]), [""; 0]);
        assert_eq!(
            verdict.problems.select(&[Rule::Stricter]),
            ["8 was returned by a read, although its broadcast failed with definite error 11"]
        );
        assert_eq!((verdict.lost.len(), verdict.stable.len()), (0, 2));
    }

    #[test]
    fn a_refused_value_that_disappears_after_a_read_showed_it_is_lost() {
        let mut checker = refused_8();
        read(&mut checker, 300, &[7, 8]);
        read(&mut checker, 400, &[7]);
        assert_eq!(checker.verdict().lost, [8]);
        checker.handle_final_read(OperationId::default(), "n1", &[7]);
        let problems = checker.verdict().problems.select(&[Rule::Maelstrom]);
        let expected = [
            "1 value was lost: 8",
            "n1 is missing 1 value that was acknowledged or \
                                                seen: 8",
        ];
        assert_eq!(problems, expected);
    }

    #[test]
    fn a_read_that_began_before_the_value_was_known_does_not_make_it_lost() {
        let mut checker = Set::default();
        checker.begin_broadcast(OperationId::default(), 7);
        checker.handle_broadcast_ok(ms(100), 7);
        checker.handle_read([ms(90), ms(300)], (1, "n1"), vec![]);
        let verdict = checker.verdict();
        assert_eq!((verdict.lost.len(), verdict.never_read), (0, 1));
    }

    #[test]
    fn of_two_reads_at_once_the_one_that_began_later_decides() {
        let mut checker = known_at_100();
        checker.handle_read([ms(210), ms(220)], (2, "n2"), vec![7]);
        checker.handle_read([ms(200), ms(230)], (1, "n1"), vec![]);
        let verdict = checker.verdict();
        assert_eq!(verdict.lost, []);
        assert_eq!(verdict.stable_latencies(), [100]);
    }

    #[test]
    fn a_value_without_an_answer_is_known_once_a_read_shows_it() {
        let mut checker = Set::default();
        checker.begin_broadcast(OperationId::default(), 7);
        read(&mut checker, 100, &[]);
        assert_eq!(
            checker.verdict().never_read,
            1,
            "not lost: no answer promised anything"
        );
        read(&mut checker, 200, &[7]);
        read(&mut checker, 260, &[]);
        read(&mut checker, 300, &[7]);
        assert_eq!(checker.verdict().stable_latencies(), [60]);
    }

    #[test]
    fn duplicates_and_unknown_values_are_problems() {
        let mut checker = known_at_100();
        read(&mut checker, 200, &[7, 3, 7, 9]);
        assert_eq!(
            checker.verdict().problems.all(),
            [
                "a read at n1 returned 7 twice",
                "a read at n1 returned 3, which no client sent",
                "a read at n1 returned 9, which no client sent"
            ]
        );
    }

    #[test]
    fn quantiles_are_jepsens() {
        assert_eq!(quantile::<u64>(&[], 0.5), None);
        assert_eq!(quantile(&[5], 0.99), Some(5));
        assert_eq!(quantile(&[1, 2, 3, 4], 0.5), Some(3));
        assert_eq!(quantile(&[1, 2, 3, 4], 0.0), Some(1));
        assert_eq!(quantile(&[1, 2, 3, 4], 1.0), Some(4));
    }
}
