//! `txn-list-append` nodes that keep their lists in `lin-kv`, as in chapter 5 of Maelstrom's guide.

use std::collections::BTreeMap;

use hubcast::json::Json;

use super::{Node, Solution, appended, field, int, list, start, text};
use crate::tests::misbehaving::Bug::Program;
use crate::tests::misbehaving::{ALL, Case, check, check_slow, maelstrom, strict};

/// A light run, and one whose transactions often touch the same lists.
const LIGHT: &str = "workload txn-list-append --rate 80 --time-limit 2";
const CONTENDED: &str = "workload txn-list-append --rate 80 --time-limit 3 --key-count 2 \
                         --max-txn-length 6";

/// The same with whole timelines, since a brief one leaves out some calls to `lin-kv`.
const CONTENDED_IN_FULL: &str = "workload txn-list-append --rate 80 --time-limit 3 --key-count 2 \
                         --max-txn-length 6 --verbose";

const CASES: &[Case] = &[
    Case {
        behaviour: "executes transactions by cas of one value in lin-kv",
        bug: Program(|| start(Transactions::new(Variant::OneValue))),
        runs: &[maelstrom(ALL, LIGHT).passes()],
    },
    Case {
        behaviour: "answers reads from the last state that it has had",
        bug: Program(|| start(Transactions::new(Variant::StaleReads))),
        runs: &[
            maelstrom(ALL, LIGHT).fails_with(&[
                "problem: stale read (G-single-item-realtime): T* ended before T*, but T* read key \
                 * without T",
                "T*: stale read (G-single-item-realtime): T*, so T* came before T",
            ]),
            maelstrom(
                ALL,
                "workload txn-list-append --rate 80 --consistency-models serializable",
            )
            .passes(),
        ],
    },
    Case {
        behaviour: "refuses transactions that it has stored",
        bug: Program(|| start(Transactions::new(Variant::RejectsStored))),
        runs: &[maelstrom(ALL, LIGHT).fails_with(&[
            "problem: aborted read (G1a): T* appended, although T* failed with definite error 30",
            "(cas_ok at ",
            "n* -> c*  error code=30 *(T",
        ]).slow()],
    },
    Case {
        behaviour: "acknowledges appends that it does not store",
        bug: Program(|| start(Transactions::new(Variant::LosesAppends))),
        runs: &[
            maelstrom(ALL, LIGHT).fails_with(&[
                "problem: * (G*): T",
                "n* -> lin-kv  cas key=",
                "n* -> c*  txn_ok",
            ]).slow(),
            strict(ALL, LIGHT)
                .fails_with(&["problem: n*'s final read of key * is missing *, which T* appended"]).slow(),
        ],
    },
    Case {
        behaviour: "executes each step as a transaction of its own",
        bug: Program(|| start(Transactions::new(Variant::SeparateSteps))),
        runs: &[maelstrom(ALL, CONTENDED).fails_with(&[
            "problem: own steps (internal): T",
            "problem: intermediate read (G1b): T",
            "lin-kv rejected * of * cas calls",
        ]).slow()],
    },
    Case {
        behaviour: "does not notice that a list has changed since it was read",
        bug: Program(|| start(Transactions::new(Variant::SeparateLists))),
        runs: &[maelstrom(ALL, CONTENDED_IN_FULL).fails_with(&[
            "problem: * skew (G*-item): T*, so T* came before T*, but T",
            "n* -> lin-kv  cas key=",
        ]).slow()],
    },
];

#[test]
fn lin_kv_transactions_get_the_expected_verdicts() {
    check(CASES);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn lost_aborted_or_interleaved_transactions_fail() {
    check_slow(CASES);
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Variant {
    /// All lists are stored as one value, which transactions update with `cas`.
    OneValue,
    /// Like `OneValue`, but serves read-only transactions from the node's cached state.
    StaleReads,
    /// Like `OneValue`, but rejects some transactions after storing them.
    RejectsStored,
    /// Like `OneValue`, but acknowledges some appends without storing them.
    LosesAppends,
    /// Like `OneValue`, but runs each step as its own transaction.
    SeparateSteps,
    /// Each list is a separate value. A transaction reads its lists first, and does not notice if
    /// they change before it appends.
    SeparateLists,
}

struct Transactions {
    variant: Variant,
    /// The last state that the node has read or written.
    lists: Json<'static>,
}

/// Whether appending this element triggers the bug in `RejectsStored` and `LosesAppends`.
fn triggers_bug(element: i64) -> bool {
    element % 8 == 3
}

fn key(step: &Json<'_>) -> String {
    list(step)[1].to_string()
}

/// The element that a step appends, or `None` if it is a read.
fn element(step: &Json<'_>) -> Option<i64> {
    (text(&list(step)[0]) == "append").then(|| int(&list(step)[2]))
}

/// Returns the updated lists and the completed steps.
fn execute(
    lists: &Json<'static>,
    steps: &[Json<'static>],
    loses_appends: bool,
) -> (Json<'static>, Vec<Json<'static>>) {
    let mut lists: BTreeMap<String, Json<'static>> = lists
        .as_object()
        .unwrap_or(&[])
        .iter()
        .map(|(key, list)| (key.to_string(), list.clone()))
        .collect();
    let mut completed = Vec::new();
    for step in steps {
        let mut parts = list(step).to_vec();
        let stored = lists.entry(key(step)).or_insert(Json::Array(Vec::new()));
        match element(step) {
            Some(element) if loses_appends && triggers_bug(element) => {}
            Some(element) => *stored = appended(stored, &Json::Int(element)),
            None => parts[2] = stored.clone(),
        }
        completed.push(Json::Array(parts));
    }
    let lists = lists.into_iter().map(|(key, list)| (key.into(), list));
    (Json::Object(lists.collect()), completed)
}

impl Solution for Transactions {
    async fn handle(&mut self, node: &mut Node, request: &Json<'static>) -> Option<String> {
        let steps = field(request, "txn").as_array()?.to_vec();
        let has_append = steps.iter().any(|step| element(step).is_some());
        let completed = match self.variant {
            Variant::SeparateLists => execute_on_separate_lists(node, &steps).await,
            Variant::SeparateSteps => {
                let mut completed = Vec::new();
                for step in steps.chunks(1) {
                    completed.extend(self.execute_atomically(node, step).await);
                }
                completed
            }
            Variant::StaleReads if !has_append => execute(&self.lists, &steps, false).1,
            _ => self.execute_atomically(node, &steps).await,
        };
        let has_trigger = steps.iter().filter_map(element).any(triggers_bug);
        Some(if self.variant == Variant::RejectsStored && has_trigger {
            r#""type":"error","code":30,"text":"a conflict""#.into()
        } else {
            format!(r#""type":"txn_ok","txn":{}"#, Json::Array(completed))
        })
    }
}

impl Transactions {
    fn new(variant: Variant) -> Transactions {
        Transactions {
            variant,
            lists: Json::Null,
        }
    }

    /// Executes the steps atomically on the value that holds all lists.
    async fn execute_atomically(
        &mut self,
        node: &mut Node,
        steps: &[Json<'static>],
    ) -> Vec<Json<'static>> {
        let loses_appends = self.variant == Variant::LosesAppends;
        let change = |lists: &Json<'static>| execute(lists, steps, loses_appends).0;
        let before = node.update("lists", change).await;
        let (after, completed) = execute(&before, steps, loses_appends);
        self.lists = after;
        completed
    }
}

/// Reads all the lists, then performs the appends one at a time.
async fn execute_on_separate_lists(node: &mut Node, steps: &[Json<'static>]) -> Vec<Json<'static>> {
    let keys: Vec<String> = steps.iter().map(key).collect();
    let lists = node.read_all(&keys).await.into_iter();
    let lists = keys
        .iter()
        .map(|key| key.clone().into())
        .zip(lists)
        .filter(|(_, list)| *list != Json::Null)
        .collect();
    let (_, completed) = execute(&Json::Object(lists), steps, false);
    for step in steps {
        if let Some(element) = element(step).map(Json::Int) {
            node.update(&key(step), |stored| appended(stored, &element))
                .await;
        }
    }
    completed
}
