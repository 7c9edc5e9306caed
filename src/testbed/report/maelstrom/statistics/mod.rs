//! What Maelstrom's checkers compute from a history, for the keys under `:workload` in
//! `results.edn`.
//!
//! The verdict comes from the stricter checkers in [`workloads`](crate::workloads), so these
//! statistics can look healthy in an invalid run. `:errors` then gives the reasons.

mod log;
mod set;

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use super::Edn;
use super::history::{Op, value};
use crate::workloads::{AnomalyKind, Pair, PossibleSums, Verdict};
use hubcast::json::Json;
use hubcast::workload_name::Name;

/// Entries in `results.edn`.
pub type Pairs = Vec<(&'static str, Edn)>;

/// The key for messages that no poll returned.
const UNSEEN: &str = ":unseen";

/// How many cases are listed per error type.
const MAX_CASES: usize = 8;

/// A workload's statistics, accumulated event by event.
#[derive(Debug)]
pub enum Statistics {
    /// `broadcast` and `g-set`.
    Set(set::Stalest),
    /// `g-counter` and `pn-counter`: the possible sums, and the final reads that returned another.
    Counter(PossibleSums, Vec<Edn>),
    /// `unique-ids`: the lowest and the highest id.
    Ids(Option<[Json<'static>; 2]>),
    /// `lin-kv`: the keys.
    Registers(BTreeSet<i64>),
    /// `kafka`.
    Log(log::KafkaStats),
    /// Workloads that need nothing from the history, and runs whose history is truncated.
    Other,
}

impl Statistics {
    pub fn new(workload: Name, verdict: &Verdict) -> Statistics {
        match workload {
            Name::Broadcast | Name::GSet => Statistics::Set(set::Stalest::new(verdict)),
            Name::UniqueIds => Statistics::Ids(None),
            Name::LinKv => Statistics::Registers(BTreeSet::new()),
            Name::Kafka => Statistics::Log(log::KafkaStats::default()),
            Name::GCounter | Name::PnCounter => {
                Statistics::Counter(verdict.sums.clone().unwrap_or_default(), Vec::new())
            }
            Name::Echo | Name::Txn | Name::TxnListAppend => Statistics::Other,
        }
    }

    /// Processes the event at `index`. `line` is its line in `history.jsonl`.
    pub fn handle_event(&mut self, index: usize, event: &Op, line: &Json<'_>) {
        match self {
            Statistics::Set(set) => set.handle_event(index, event),
            Statistics::Counter(sums, wrong_reads) => {
                let sum = line.get("value").and_then(Json::as_int);
                if event.is_final && sum.is_some_and(|sum| !sums.contains(sum)) {
                    wrong_reads.push(event.quote(index, &event.operation));
                }
            }
            Statistics::Ids(range) => {
                let Some(id) = line.get("id") else {
                    return;
                };
                let [lowest, highest] = range.get_or_insert_with(|| [id, id].map(Json::to_static));
                if compare_ids(id, lowest).is_lt() {
                    *lowest = id.to_static();
                } else if compare_ids(id, highest).is_gt() {
                    *highest = id.to_static();
                }
            }
            Statistics::Registers(keys) => keys.extend(line.get("key").and_then(Json::as_int)),
            Statistics::Log(log) => log.handle_event(event, line),
            Statistics::Other => {}
        }
    }

    /// The values that Maelstrom computes from the history, in its order.
    pub fn results(&self, verdict: &Verdict) -> Pairs {
        match self {
            Statistics::Set(set) => set.results(verdict),
            Statistics::Counter(_, wrong_reads) if wrong_reads.is_empty() => Vec::new(),
            Statistics::Counter(_, wrong_reads) => {
                vec![(":errors", Edn::list(wrong_reads.iter().cloned()))]
            }
            Statistics::Ids(range) => {
                let range = range.iter().flatten().map(value);
                vec![(":range", Edn::vector(range))]
            }
            Statistics::Registers(keys) => registers(keys, verdict),
            Statistics::Log(log) => log_results(log, verdict),
            Statistics::Other => Vec::new(),
        }
    }
}

/// Compares two ids numerically, or else as strings.
pub fn compare_ids(one: &Json<'_>, other: &Json<'_>) -> Ordering {
    match (one, other) {
        (Json::Int(one), Json::Int(other)) => one.cmp(other),
        (Json::String(one), Json::String(other)) => one.cmp(other),
        _ => one.to_string().cmp(&other.to_string()),
    }
}

/// The per-key results for `lin-kv`.
fn registers(keys: &BTreeSet<i64>, verdict: &Verdict) -> Pairs {
    let violations = &verdict.linearizability_violations;
    let failures: Vec<i64> = violations.iter().map(|each| each.key).collect();
    let valid = |is_valid: bool| (":valid?", Edn::word(is_valid));
    let results = keys.iter().map(|key| {
        let is_valid = !failures.contains(key);
        let result = Edn::map([
            (":linearizable", Edn::map([valid(is_valid)])),
            (":timeline", Edn::map([valid(true)])),
            valid(is_valid),
        ]);
        (Edn::word(key), result)
    });
    vec![
        (":results", Edn::Map(results.collect())),
        (":failures", Edn::vector(failures.iter().map(Edn::word))),
    ]
}

/// The key under which Jepsen's `kafka` checker reports an anomaly.
fn error_type(kind: AnomalyKind) -> Option<&'static str> {
    Some(match kind {
        AnomalyKind::SharedOffset => ":inconsistent-offsets",
        AnomalyKind::RejectedMessage => ":G1a",
        AnomalyKind::TwoOffsets => ":duplicate",
        AnomalyKind::SkippedOffset(Pair::WithinPoll) => ":int-poll-skip",
        AnomalyKind::SkippedOffset(_) => ":poll-skip",
        AnomalyKind::LostMessage => ":lost-write",
        AnomalyKind::UnseenMessage | AnomalyKind::UnpolledMessage => UNSEEN,
        AnomalyKind::WrongOrder(Pair::WithinPoll) => ":int-nonmonotonic-poll",
        AnomalyKind::WrongOrder(Pair::BetweenPolls) => ":nonmonotonic-poll",
        AnomalyKind::WrongOrder(Pair::Sends) => ":nonmonotonic-send",
        _ => return None,
    })
}

/// The results of the `kafka` workload: the worst lag of a poll, the types of error that occurred,
/// the errors of operations with an unknown outcome (`:info-txn-causes`), and an entry for each
/// type of error, such as `:lost-write`. `log` has the statistics from the history, and `verdict`
/// has the anomalies that the testbed's checker found.
fn log_results(log: &log::KafkaStats, verdict: &Verdict) -> Pairs {
    let mut cases_by_type: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for anomaly in verdict.problems.contradictions() {
        if let Some(key) = error_type(anomaly.kind) {
            cases_by_type.entry(key).or_default().push(&anomaly.text);
        }
    }

    // Messages that no poll returned are a type of error too, but their entry has its own format,
    // and comes from the history instead of the checker.
    let unseen = log.unseen();
    let mut types: BTreeSet<&str> = cases_by_type.keys().copied().collect();
    if unseen.is_some() {
        types.insert(UNSEEN);
    }
    cases_by_type.remove(UNSEEN);

    let types = Edn::list(types.iter().map(Edn::word));
    let mut pairs = vec![
        (":worst-realtime-lag", log.worst_lag()),
        (":bad-error-types", types.clone()),
        (":error-types", types),
        (":info-txn-causes", log.info_causes()),
    ];
    for (key, cases) in cases_by_type {
        let listed = cases.iter().take(MAX_CASES).map(|text| Edn::text(text));
        let summary = Edn::map([
            (":count", Edn::word(cases.len())),
            (":errs", Edn::list(listed)),
        ]);
        pairs.push((key, summary));
    }
    pairs.extend(unseen.map(|unseen| (UNSEEN, unseen)));
    pairs
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::maelstrom::history::tests::for_each_op;

    /// The results for a three-client `history.jsonl`.
    pub fn results(workload: Name, history: &str) -> String {
        results_with(workload, &Verdict::default(), history)
    }

    pub fn results_with(workload: Name, verdict: &Verdict, history: &str) -> String {
        let mut statistics = Statistics::new(workload, verdict);
        for_each_op(history, |index, op, line| {
            statistics.handle_event(index, op, line)
        });
        Edn::map(statistics.results(verdict)).line()
    }

    #[test]
    fn reports_the_id_range_and_per_key_lin_kv_results() {
        let history = r#"{"t":5,"client":"c0","event":"ok","op":"generate","id":10}
{"t":5,"client":"c0","event":"ok","op":"generate","id":9}
{"t":5,"client":"c0","event":"ok","op":"generate","id":12}"#;
        assert_eq!(results(Name::UniqueIds, history), "{:range [9 12]}");
        let history = r#"{"t":5,"client":"c0","event":"invoke","op":"read","key":3}"#;
        let expected = "{:results {3 {:linearizable {:valid? true}, :timeline {:valid? true}, \
                        :valid? true}}, :failures []}";
        assert_eq!(results(Name::LinKv, history), expected);
    }
}
