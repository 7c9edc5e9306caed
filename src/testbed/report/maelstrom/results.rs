//! The contents of `results.edn`.
//!
//! If a counter or `echo` run has wrong replies, `:errors` lists only those, and at most 100 for
//! `echo`. `txn-list-append` has `:anomaly-types` and `:anomalies` even if there are none.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::history::value;
use super::statistics::{Pairs, Statistics, compare_ids};
use super::{Edn, function_name};
use crate::run::result::{KindCounts, RunResult, Validity};
use crate::workloads::{PossibleSums, Role};
use hubcast::json::Json;
use hubcast::workload_name::Name;

/// The results, with the same keys and order as Maelstrom. `statistics` summarises the history.
pub fn results(result: &RunResult, statistics: &Statistics) -> Edn {
    let valid = || Edn::map([(":valid?", Edn::word(true))]);
    let perf = [
        (":latency-graph", valid()),
        (":rate-graph", valid()),
        (":valid?", Edn::word(true)),
    ];
    let availability = [
        (":valid?", Edn::word(result.is_available())),
        (":ok-fraction", ratio(result.availability.unwrap_or(1.0))),
    ];
    Edn::map([
        (":perf", Edn::map(perf)),
        (":timeline", valid()),
        (":exceptions", valid()),
        (":stats", stats(result)),
        (":availability", Edn::map(availability)),
        (":net", net(result)),
        (":workload", workload(result, statistics)),
        validity(result, result.exits_successfully()),
    ])
}

/// The `:valid?` entry, which is `:unknown` if a checker gave up.
fn validity(result: &RunResult, is_valid: bool) -> (&'static str, Edn) {
    match result.validity() {
        Validity::Undecided => (":valid?", Edn::word(":unknown")),
        _ => (":valid?", Edn::word(is_valid)),
    }
}

/// Formats a ratio as Maelstrom does: with the fewest digits that identify a 32-bit float.
fn ratio(value: f64) -> Edn {
    Edn::word(format!("{:?}", value as f32))
}

/// The `:stats` entry: operation counts, in total and by kind (`:by-f`). A kind is valid if at
/// least one such operation succeeded.
fn stats(result: &RunResult) -> Edn {
    let was_tried = |kind: &KindCounts| kind.outcomes.all() > 0;
    let has_success = |kind: &KindCounts| kind.outcomes.ok > 0;

    // Maelstrom does not count sub-requests as operations.
    let mut kinds = Vec::from_iter(&result.counts.kinds);
    kinds.retain(|kind| kind.role != Role::SubRequest);
    kinds.sort_by_key(|kind| function_name(kind.name));

    let mut by_kind = Vec::new();
    for kind in kinds.iter().filter(|kind| was_tried(kind)) {
        let mut entry = vec![(":valid?", Edn::word(has_success(kind)))];
        entry.extend(outcome_counts(&[kind]));
        by_kind.push((Edn::keyword(function_name(kind.name)), Edn::map(entry)));
    }

    // Only required kinds count: a client crash never succeeds, and that is not an error.
    let required = result.counts.kinds_with(Role::Required);
    let is_valid = required.filter(|kind| was_tried(kind)).all(has_success);

    let mut stats = vec![(":valid?", Edn::word(is_valid))];
    stats.extend(outcome_counts(&kinds));
    stats.push((":by-f", Edn::Map(by_kind)));
    Edn::map(stats)
}

/// How many operations of these kinds there were, in total and by outcome.
fn outcome_counts(kinds: &[&KindCounts]) -> Pairs {
    let sum = |count_of: fn(&KindCounts) -> u64| {
        Edn::word(kinds.iter().copied().map(count_of).sum::<u64>())
    };
    vec![
        (":count", sum(|kind| kind.outcomes.all())),
        (":ok-count", sum(|kind| kind.outcomes.ok)),
        (":fail-count", sum(|kind| kind.outcomes.failed)),
        (":info-count", sum(|kind| kind.outcomes.indeterminate)),
    ]
}

/// The `:net` entry, which counts all messages, those to and from clients, and those between nodes.
fn net(result: &RunResult) -> Edn {
    let counts = &result.counts;
    // Drops are counted only between nodes, so every message with a client counts as received.
    let with_clients = counts.client_messages;
    let sent = counts.server.total;
    let received = sent.saturating_sub(counts.server.dropped);

    let mut all = message_counts(with_clients + sent, with_clients + received);
    let clients = message_counts(with_clients, with_clients);
    let mut servers = message_counts(sent, received);
    if counts.ops > 0 {
        let per_operation = |messages: u64| ratio(messages as f64 / counts.ops as f64);
        all.push((":msgs-per-op", per_operation(with_clients + sent)));
        servers.push((":msgs-per-op", per_operation(sent)));
    }

    Edn::map([
        (":all", Edn::map(all)),
        (":clients", Edn::map(clients)),
        (":servers", Edn::map(servers)),
        (":valid?", Edn::word(true)),
    ])
}

fn message_counts(sent: u64, received: u64) -> Pairs {
    vec![
        (":send-count", Edn::word(sent)),
        (":recv-count", Edn::word(received)),
        (":msg-count", Edn::word(sent)),
    ]
}

/// How many duplicated ids are listed.
const MAX_DUPLICATED: usize = 48;

/// The most frequently duplicated ids and their counts, sorted by id.
fn duplicated(ids: &BTreeMap<String, u64>) -> Edn {
    let mut ids: Vec<(Json<'_>, u64)> = ids
        .iter()
        .filter_map(|(id, count)| Some((Json::parse(id.as_bytes()).ok()?, *count)))
        .collect();
    ids.sort_by_key(|(_, count)| Reverse(*count));
    ids.truncate(MAX_DUPLICATED);
    ids.sort_by(|(one, _), (other, _)| compare_ids(one, other));
    let pairs = ids.iter().map(|(id, count)| (value(id), Edn::word(count)));
    Edn::Map(pairs.collect())
}

/// Transaction anomalies: their types, and the problems of each type.
fn anomalies(result: &RunResult) -> Pairs {
    let rules = result.options.enforced_rules();
    let mut types: BTreeMap<String, Vec<Edn>> = BTreeMap::new();
    for (kind, problem) in result.verdict.problems.anomalies(rules) {
        if let Some(name) = kind.elle_name() {
            types.entry(name).or_default().push(Edn::text(&problem));
        }
    }

    let names = Edn::list(types.keys().map(Edn::keyword));
    let anomalies = if types.is_empty() {
        Edn::word("nil")
    } else {
        let pair = |(name, cases): (String, _)| (Edn::keyword(name), Edn::vector(cases));
        Edn::Map(types.into_iter().map(pair).collect())
    };
    vec![(":anomaly-types", names), (":anomalies", anomalies)]
}

/// The sums that a counter's final reads returned, and the acceptable ones.
fn sums(sums: &PossibleSums) -> Pairs {
    let range = |(first, last): &(i64, i64)| Edn::vector([first, last].map(Edn::word));
    let reads = sums.final_reads.iter().map(Edn::word);
    vec![
        (":final-reads", Edn::list(reads)),
        (":acceptable", Edn::list(sums.ranges.iter().map(range))),
    ]
}

/// How many ids were requested, returned, and returned more than once.
fn id_counts(result: &RunResult) -> Pairs {
    // `generate` is the workload's only kind of operation.
    let generate = result.counts.kinds.first().cloned().unwrap_or_default();
    let duplicates = &result.verdict.duplicated;
    vec![
        (":attempted-count", Edn::word(generate.begun)),
        (":acknowledged-count", Edn::word(generate.outcomes.ok)),
        (":duplicated-count", Edn::word(duplicates.len())),
        (":duplicated", duplicated(duplicates)),
    ]
}

/// The `:workload` entry, which says what the workload's checker found. Each workload has the keys
/// of Maelstrom's checker, in the same order.
fn workload(result: &RunResult, statistics: &Statistics) -> Edn {
    let valid = validity(result, result.validity() == Validity::Valid);
    let has_errors = !result.problems().is_empty();
    let errors = Edn::list(result.problems().iter().map(|it| Edn::text(&it.text)));
    let from_history = statistics.results(&result.verdict);

    let mut pairs = match result.options.workload {
        // The checkers for echoes and counters always have an `:errors` key. Maelstrom lists the
        // wrong replies there. Without any, our own reasons take their place.
        Name::Echo if result.verdict.wrong_echoes.is_empty() => {
            return Edn::map([valid, (":errors", errors)]);
        }
        Name::Echo => {
            let wrong = result.verdict.wrong_echoes.iter().map(describe_wrong_echo);
            return Edn::map([valid, (":errors", Edn::list(wrong))]);
        }
        Name::GCounter | Name::PnCounter => {
            let errors = if has_errors { errors } else { Edn::word("nil") };
            let wrong_reads = from_history.into_iter().next();
            let mut pairs = vec![valid, wrong_reads.unwrap_or((":errors", errors))];
            pairs.extend(result.verdict.sums.iter().flat_map(sums));
            return Edn::map(pairs);
        }
        Name::Broadcast | Name::GSet => {
            // Maelstrom's order comes from a hash map, which happens to put `:valid?` third.
            let mut pairs = from_history;
            pairs.insert(2, valid);
            pairs
        }
        Name::UniqueIds => [vec![valid], id_counts(result), from_history].concat(),
        Name::Txn | Name::TxnListAppend => [from_history, vec![valid], anomalies(result)].concat(),
        Name::Kafka | Name::LinKv => [vec![valid], from_history].concat(),
    };

    // The remaining workloads get an `:errors` key only if there are problems to list.
    if has_errors {
        pairs.push((":errors", errors));
    }
    Edn::map(pairs)
}

/// Maelstrom's entry for an echo that did not come back. A reply's fields are keywords.
fn describe_wrong_echo([sent, received]: &[Json<'_>; 2]) -> Edn {
    let received = match received.as_object() {
        Some(fields) => Edn::Map(
            fields
                .iter()
                .map(|(name, it)| (Edn::keyword(name), value(it)))
                .collect(),
        ),
        None => value(received),
    };
    let [expected, but] = ["Expected a message with :echo", "But received"].map(Edn::text);
    Edn::vector([expected, value(sent), but, received])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::options::{Job, Options};
    use crate::run::result::{Counts, Finding, Quantiles};
    use crate::support::words::join;
    use crate::test_text::Text;
    use crate::workloads::{AnomalyKind, FindingKind, Rule, Verdict};

    /// A map's keys in order, including nested ones.
    fn keys(value: &Edn) -> String {
        let Edn::Map(pairs) = value else {
            return String::new();
        };
        let describe = |(key, value): &(Edn, Edn)| match value {
            Edn::Map(_) => format!("{}{{{}}}", key.line(), keys(value)),
            _ => key.line(),
        };
        join(pairs.iter().map(describe), " ")
    }

    fn run(workload: Name, problems: &[&str]) -> RunResult {
        let mut options = Options::new(Job::Test);
        options.workload = workload;
        let kind = |name, role| {
            let mut kind = KindCounts {
                name,
                role,
                ..KindCounts::default()
            };
            kind.outcomes.ok = 1;
            kind
        };
        let counts = Counts {
            kinds: vec![
                kind("send", Role::Required),
                kind("commit_offsets", Role::SubRequest),
                kind("list_committed_offsets", Role::Required),
            ],
            ops: 2,
            ..Counts::default()
        };
        let mut result = RunResult {
            stable_latency: Some(Quantiles::default()),
            ..RunResult::new(&options, counts, Verdict::default())
        }
        .reranked();
        for text in problems {
            result.plant(Finding::new(FindingKind::WrongReply, *text));
        }
        result
    }

    /// The `:workload` entry for a run without a history.
    fn workload_entry(name: Name, problems: &[&str]) -> Edn {
        let statistics = Statistics::new(name, &Verdict::default());
        workload(&run(name, problems), &statistics)
    }

    #[test]
    fn common_keys_match_maelstrom_in_name_and_order() {
        let counts = ":valid? :count :ok-count :fail-count :info-count";
        let messages = ":send-count :recv-count :msg-count";
        let expected = format!(
            ":perf{{:latency-graph{{:valid?}} :rate-graph{{:valid?}} :valid?}} \
             :timeline{{:valid?}} :exceptions{{:valid?}} \
             :stats{{{counts} :by-f{{:assign{{{counts}}} :send{{{counts}}}}}}} \
             :availability{{:valid? :ok-fraction}} \
             :net{{:all{{{messages} :msgs-per-op}} :clients{{{messages}}} \
             :servers{{{messages} :msgs-per-op}} :valid?}} \
             :workload{{:valid? :errors}} :valid?"
        );
        let results = results(&run(Name::Echo, &[]), &Statistics::Other);
        assert_eq!(keys(&results), expected);
    }

    #[test]
    fn workload_keys_match_maelstrom_and_invalid_runs_add_errors() {
        let set = ":worst-stale :duplicated-count :valid? :lost-count :lost :stable-count \
                   :stale-count :stale :never-read-count :attempt-count :never-read :duplicated{}";
        let ids =
            ":valid? :attempted-count :acknowledged-count :duplicated-count :duplicated{} :range";
        let log = ":valid? :worst-realtime-lag{:time :lag} :bad-error-types :error-types \
                   :info-txn-causes";
        let registers = ":valid? :results{} :failures";
        let txns = ":valid? :anomaly-types :anomalies";
        for (name, expected_keys) in [
            (Name::Broadcast, set),
            (Name::GSet, set),
            (Name::UniqueIds, ids),
            (Name::LinKv, registers),
            (Name::Kafka, log),
            (Name::Txn, txns),
            (Name::TxnListAppend, txns),
        ] {
            let valid = keys(&workload_entry(name, &[]));
            assert_eq!(valid, expected_keys, "the keys of a valid {name:?} run");
            let invalid = keys(&workload_entry(name, &["wrong"]));
            let with_errors = format!("{expected_keys} :errors");
            assert_eq!(invalid, with_errors, "the keys of an invalid {name:?} run");
        }
        for name in [Name::Echo, Name::GCounter, Name::PnCounter] {
            for problems in [&[][..], &["wrong"]] {
                let keys = keys(&workload_entry(name, problems));
                assert_eq!(keys, ":valid? :errors", "the keys of a {name:?} run");
            }
        }
    }

    #[test]
    fn counter_results_list_final_reads_and_acceptable_sums() {
        let mut result = run(Name::GCounter, &[]);
        result.verdict.sums = Some(PossibleSums {
            final_reads: vec![20, 25],
            acknowledged: 20,
            ranges: vec![(20, 20), (25, 25)],
        });
        result.rerank();
        let results = workload(&result, &Statistics::Other).line();
        let expected = "{:valid? true, :errors nil, :final-reads (20 25), \
                        :acceptable ([20 20] [25 25])}";
        assert_eq!(results, expected);
    }

    #[test]
    fn transaction_anomalies_are_named_as_in_elle() {
        let error = "no txn succeeded, of 3: n0 replied with cannot call get(key)";
        let mut result = run(Name::TxnListAppend, &[error]);
        let problems = &mut result.verdict.problems;
        problems.add(error.into());
        for (kind, text) in [
            (AnomalyKind::Internal, "T5 read f(x)"),
            (AnomalyKind::IntermediateRead, "T3 read too early"),
            (AnomalyKind::UnknownElement, "T4 read g(y)"),
        ] {
            problems.add_anomaly(Rule::Maelstrom, kind, text.into());
        }
        let results = workload(&result, &Statistics::Other).line();
        let expected = "{:valid? false, :anomaly-types (:G1b :internal), :anomalies \
                        {:G1b [\"T3 read too early\"], :internal [\"T5 read f(x)\"]}";
        results.assert_starts_with(expected);
    }

    #[test]
    fn an_echo_run_without_a_wrong_echo_lists_its_other_problems() {
        let entry = |problems| workload_entry(Name::Echo, problems).line();
        assert_eq!(entry(&[]), "{:valid? true, :errors ()}");
        assert_eq!(entry(&["why"]), r#"{:valid? false, :errors ("why")}"#);
    }

    #[test]
    fn a_wrong_echo_is_listed_with_its_reply() {
        let pair = [r#""a""#, r#"{"echo":"b"}"#].map(|it| Json::parse(it.as_bytes()).unwrap());
        let expected = r#"["Expected a message with :echo" "a" "But received" {:echo "b"}]"#;
        assert_eq!(describe_wrong_echo(&pair).line(), expected);
    }
}
