//! The `lin-kv` checker: each key must be a [linearizable](crate::workloads::linearizable)
//! register.
//!
//! As in Maelstrom, an operation that failed with a definite error did not happen. One with an
//! unknown outcome may have happened at any time after it began, or never. Reads without a reply
//! are ignored.
//!
//! Maelstrom also treats null as matching any value and ignores failed reads, so a node can lose a
//! key unnoticed. Our own rule is that a key must exist once a write to it has succeeded.
//!
//! If a search reaches a limit, the verdict is [undecided](Verdict::undecided). A run's searches
//! always finish within a minute.

use std::collections::BTreeMap;

use crate::support::words::{MAX_NAMED, name_some};
use crate::workloads::linearizable::{Action, Record, SearchResult, Span, explain, search};
use crate::workloads::{AnomalyKind, Contradiction, Mark, Problems, Verdict};

/// The total step budget for a run's searches, chosen to keep them under a minute.
const MAX_STEPS: u64 = 3_000_000_000;

/// The step budget for finding counterexamples.
const MAX_EXPLANATION_STEPS: u64 = 500_000_000;

/// Replaces both budgets when replaying a recorded history. Takes a few tenths of a second.
const REPLAY_STEPS: u64 = 10_000_000;

/// All operations recorded so far.
#[derive(Debug, Default)]
pub struct Registers {
    records: Vec<Record>,
    /// When each key's first successful write ended.
    written: BTreeMap<i64, Mark>,
    /// When each key's last successful change ended, and the value it set.
    newest: BTreeMap<i64, (Mark, i64)>,
    /// Whether any read returned an integer.
    has_checked_read: bool,
    /// How many reads returned null.
    nulls: usize,
    /// Whether this is a replay of a recorded history, whose searches stop after [`REPLAY_STEPS`].
    is_replay: bool,
    problems: Problems,
}

impl Registers {
    /// Adds an operation that is about to begin, and returns its number. A read has no `action`
    /// yet.
    pub fn add(&mut self, key: i64, action: Option<Action>) -> i64 {
        self.records.push(Record {
            key,
            action,
            ..Record::default()
        });
        self.records.len() as i64 - 1
    }

    pub fn handle_begin(&mut self, number: i64, client: usize, node: &str, at: Mark) {
        let record = &mut self.records[number as usize];
        (record.client, record.node, record.begun) = (client, node.to_owned(), Some(at));
    }

    /// Records a success. `returned` is the value returned, if it was a read.
    pub fn handle_ok(&mut self, number: i64, at: Mark, returned: Option<i64>) {
        let record = &mut self.records[number as usize];
        record.ended = Some(at);
        if let Some(value) = returned {
            record.action = Some(Action::Read(value));
            self.has_checked_read = true;
            return;
        }

        self.written.entry(record.key).or_insert(at);
        if let Some(Action::Write(value) | Action::Cas(_, value)) = record.action {
            self.newest.insert(record.key, (at, value));
        }
    }

    /// Records that a read returned null.
    pub fn handle_null(&mut self, number: i64) {
        self.nulls += 1;
        self.check_existence(number, "returned null for");
    }

    /// Records a key-does-not-exist error.
    pub fn handle_missing_key(&mut self, number: i64) {
        self.check_existence(number, "replied with error 20 (key does not exist) for");
    }

    /// Reports a reply that claims a key is missing when it must exist.
    #[track_caller]
    fn check_existence(&mut self, number: i64, reply: &str) {
        let Record {
            key, node, begun, ..
        } = &self.records[number as usize];
        let written = self.written.get(key);
        if written.is_some_and(|written| *begun > Some(*written)) {
            // Another change may have succeeded during the operation.
            let newest = self.newest.get(key).filter(|(at, _)| *begun > Some(*at));
            let value = newest.map(|(_, value)| format!("; the last write set it to {value}"));
            self.problems.add_plainly_wrong(format!(
                "{node} {reply} key {key} after a write to it had succeeded{}",
                value.unwrap_or_default()
            ));
        }
    }

    /// Cuts the searches short. Used when the run's verdict is already known.
    pub fn limit_searches(&mut self) {
        self.is_replay = true;
    }

    /// Records a definite error: the operation did not happen, and never will.
    pub fn handle_rejection(&mut self, number: i64) {
        self.records[number as usize].action = None;
    }

    pub fn verdict(&self) -> Verdict {
        let mut verdict = self.problems.verdict();
        if !self.has_checked_read && self.nulls > 0 {
            let nulls = self.nulls;
            verdict.unchecked = Some(format!(
                "no read was checked: all {nulls} returned null, which Maelstrom accepts as any \
                 value"
            ));
        }

        self.search_keys(&mut verdict);

        verdict
            .linearizability_violations
            .sort_by_key(|violation| violation.key);
        for violation in &verdict.linearizability_violations {
            verdict.problems.add_contradiction(Contradiction {
                item: Some(violation.key.to_string()),
                kind: AnomalyKind::NotLinearizable,
                operations: violation.operations.iter().map(|each| each.id).collect(),
                text: violation.summary(),
            });
        }
        verdict
    }

    /// Each key with the operations that may have happened to it. Short histories come first,
    /// because a long one may use up the budget.
    fn histories(&self) -> Vec<(i64, Vec<&Record>)> {
        let mut keys: BTreeMap<i64, Vec<&Record>> = BTreeMap::new();
        for record in self.records.iter().filter(|record| record.span().is_some()) {
            keys.entry(record.key).or_default().push(record);
        }

        let mut keys: Vec<(i64, Vec<&Record>)> = keys.into_iter().collect();
        keys.sort_by_key(|(_, records)| records.len());
        keys
    }

    /// The steps allowed for work that normally gets `full` steps.
    fn budget(&self, full: u64) -> u64 {
        if self.is_replay { REPLAY_STEPS } else { full }
    }

    /// Searches each key's operations for an order that explains all replies. Adds to `verdict` a
    /// short counterexample for each key without such an order, and the keys on which the search
    /// gave up. All keys share one budget of steps for the searches, and one for counterexamples.
    fn search_keys(&self, verdict: &mut Verdict) {
        let mut steps = self.budget(MAX_STEPS);
        let mut explanation_steps = self.budget(MAX_EXPLANATION_STEPS);
        // The keys on which the search gave up, grouped by the reason, such as "too much time".
        let mut undecided: BTreeMap<&str, Vec<i64>> = BTreeMap::new();

        for (key, records) in &self.histories() {
            // The run has failed anyway, so stop after as many keys as a report lists. A replay,
            // which checks recorded or scripted requests on a small budget, tries every key.
            let has_enough = verdict.linearizability_violations.len() == MAX_NAMED;
            if has_enough && !self.is_replay {
                let note =
                    format!("{MAX_NAMED} keys are not linearizable, so checking stopped early");
                verdict.notes.push(note);
                break;
            }

            // A key starts out unset. If the search finds no order, `last` is the index of the
            // operation at which it failed.
            let spans: Vec<Span> = records.iter().filter_map(|record| record.span()).collect();
            match search(&spans, &[None], &mut steps) {
                SearchResult::Order => {}
                SearchResult::NoOrder { last } => {
                    let violation = explain(*key, records, &spans, last, &mut explanation_steps);
                    verdict.linearizability_violations.push(violation);
                }
                SearchResult::GaveUp(limit) => {
                    undecided.entry(limit.text()).or_default().push(*key)
                }
            }
        }

        for (limit, mut keys) in undecided {
            keys.sort_unstable();
            let keys = name_some(&keys);
            verdict.undecided.push(format!(
                "the linearizability check gave up on key {keys}: it needs {limit}"
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_text::Text;
    use crate::workloads::Rule;
    use crate::workloads::linearizable::tests::MAX_FLAGS;

    /// Checks a history of (client, action, start, end) on key 7. Times are in ms, and an end of 0
    /// means no reply. Client c3 talks to n3, and so on.
    fn verdict(history: &[(usize, Action, u64, u64)]) -> Verdict {
        let mut registers = Registers::default();
        for &(client, action, begun, ended) in history {
            let number = registers.add(7, Some(action));
            registers.handle_begin(number, client, &format!("n{client}"), Mark::at(begun));
            if ended > 0 {
                registers.handle_ok(number, Mark::at(ended), None);
            }
        }
        registers.verdict()
    }

    use Action::{Cas, Read, Write};

    #[test]
    fn a_stale_read_is_explained_with_the_write_it_missed() {
        let found = verdict(&[
            (1, Write(1), 10, 20),
            (2, Write(4), 30, 40),
            (3, Read(4), 50, 60),
            (1, Write(2), 70, 80),
            (2, Cas(3, 0), 81, 0),
            (3, Read(4), 90, 95),
            (1, Read(2), 96, 99),
        ]);
        let expected = "key 7 is not linearizable: c3 read 4 at n3 (0.090 to 0.095 s), when its \
                        value can only have been 2";
        assert_eq!(found.problems.all(), [expected]);
        assert_eq!(
            found.linearizability_violations[0].text(),
            "these operations on key 7 cannot be linearized:\n  \
             0.070 to 0.080 s        c1 at n1 wrote 2\n  \
             0.090 to 0.095 s        c3 at n3 read 4\n"
        );
    }

    #[test]
    fn a_timed_out_write_can_explain_one_change_but_not_two() {
        let mut history = vec![
            (1, Write(1), 10, 20),
            (2, Write(4), 30, 0),
            (3, Read(1), 40, 50),
            (3, Read(4), 60, 70),
            (1, Write(1), 80, 85),
            (3, Read(1), 90, 95),
        ];
        assert_eq!(verdict(&history).problems.all(), [""; 0]);
        history.push((3, Read(4), 96, 99));
        let found = verdict(&history);
        let text = found.linearizability_violations[0].text();
        text.assert_contains("c2 at n2 may have written 4");
        assert_eq!(found.problems.all().len(), 1);
    }

    #[test]
    fn a_written_key_must_exist_under_our_own_rule() {
        let mut registers = Registers::default();
        let mut begin = |action, at| {
            let number = registers.add(7, action);
            registers.handle_begin(number, 1, "n1", Mark::at(at));
            number
        };
        let [early, write, late, cas] = [
            (None, 10),
            (Some(Write(1)), 20),
            (None, 40),
            (Some(Cas(1, 2)), 50),
        ]
        .map(|(action, at)| begin(action, at));
        registers.handle_ok(write, Mark::at(30), None);
        registers.handle_null(early);
        assert_eq!(registers.verdict().problems.all(), [""; 0]);
        registers.handle_null(late);
        registers.handle_missing_key(cas);
        let verdict = registers.verdict();
        let expected = [
            "n1 returned null for key 7 after a write to it had succeeded; the last write set it \
             to 1",
            "n1 replied with error 20 (key does not exist) for key 7 after a write to it had \
             succeeded; the last write set it to 1",
        ];
        assert_eq!(verdict.problems.select(&[Rule::PlainlyWrong]), expected);
        assert_eq!(verdict.problems.select(&[Rule::Maelstrom]), [""; 0]);
        let note = "no read was checked: all 2 returned null, which Maelstrom accepts as any \
                    value";
        assert_eq!(verdict.unchecked.as_deref(), Some(note));
    }

    #[test]
    fn explains_two_cas_operations_from_the_same_value() {
        let found = verdict(&[
            (1, Write(2), 10, 20),
            (2, Cas(2, 4), 30, 50),
            (3, Cas(2, 0), 31, 51),
        ]);
        let expected = "key 7 is not linearizable: c3 replaced 2 with 0 at n3 (0.031 to 0.051 s), \
                        when its value may have been 2, but cannot have become 0";
        assert_eq!(found.problems.all(), [expected]);
    }

    #[test]
    fn a_search_that_reaches_a_limit_leaves_the_verdict_undecided() {
        let writes = |count| (0..count).map(|client| (client, Write(client as i64), 1, 2));
        let many: Vec<_> = writes(MAX_FLAGS).collect();
        let found = verdict(&many);
        assert_eq!(found.problems.all(), [""; 0]);
        let expected = "the linearizability check gave up on key 7: it needs too many concurrent \
                        operations";
        assert_eq!(found.undecided, [expected]);
    }
}
