//! `txn-list-append` nodes that keep their lists in `lin-kv`, as in chapter 5 of Maelstrom's guide.

use hubcast::collections::OrdMap;
use hubcast::json::Json;

use super::{Node, Solution, field, int, start, text};
use crate::tests::misbehaving::Bug::Program;
use crate::tests::misbehaving::{ALL, Case, Fail, Pass, VALID, check, maelstrom, strict};

/// A light run, and one whose transactions often touch the same lists.
const LIGHT: &str = "workload txn-list-append --rate 80 --time-limit 2";
const CONTENDED: &str = "workload txn-list-append --rate 80 --time-limit 3 --key-count 2 \
                         --max-txn-length 6";

const CASES: &[Case] = &[
    Case {
        behaviour: "executes transactions by cas of one value in lin-kv",
        bug: Program(|| start(Transactions::new(Variant::OneValue))),
        runs: &[maelstrom(Pass, ALL, LIGHT, VALID)],
    },
    Case {
        behaviour: "answers reads from the last state that it has had",
        bug: Program(|| start(Transactions::new(Variant::StaleReads))),
        runs: &[
            maelstrom(
                Fail,
                ALL,
                LIGHT,
                &[
                    "problem: stale read (G-single-item-realtime): T* ended before T*, but T* read key * without T",
                    "T*: stale read (G-single-item-realtime): T*, so T* came before T",
                ],
            ),
            maelstrom(
                Pass,
                ALL,
                "workload txn-list-append --rate 80 --consistency-models serializable",
                VALID,
            ),
        ],
    },
    Case {
        behaviour: "refuses transactions that it has stored",
        bug: Program(|| start(Transactions::new(Variant::RejectsStored))),
        runs: &[maelstrom(
            Fail,
            ALL,
            LIGHT,
            &[
                "problem: aborted read (G1a): T* appended, although T* failed with definite error \
                 30",
                "(cas_ok at ",
                "n* -> c*  error code=30 *(T",
            ],
        )],
    },
    Case {
        behaviour: "acknowledges appends that it does not store",
        bug: Program(|| start(Transactions::new(Variant::LosesAppends))),
        runs: &[
            maelstrom(
                Fail,
                ALL,
                LIGHT,
                &[
                    "problem: * (G*): T",
                    "n* -> lin-kv  cas key=",
                    "n* -> c*  txn_ok",
                ],
            ),
            strict(
                Fail,
                ALL,
                LIGHT,
                &["problem: n*'s final read of key * is missing *, which T* appended"],
            ),
        ],
    },
    Case {
        behaviour: "executes each step as a transaction of its own",
        bug: Program(|| start(Transactions::new(Variant::SeparateSteps))),
        runs: &[maelstrom(
            Fail,
            ALL,
            CONTENDED,
            &[
                "problem: own steps (internal): T",
                "problem: intermediate read (G1b): T",
                "lin-kv rejected * cas calls (error 22).",
            ],
        )],
    },
    Case {
        behaviour: "does not notice that a list has changed since it was read",
        bug: Program(|| start(Transactions::new(Variant::SeparateLists))),
        runs: &[maelstrom(
            Fail,
            ALL,
            CONTENDED,
            &[
                "problem: * skew (G*-item): T*, so T* came before T*, but T",
                "n* -> lin-kv  cas key=",
            ],
        )],
    },
];

#[test]
fn lin_kv_transactions_get_the_expected_verdicts() {
    check(CASES);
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

/// Splits a step into an is-append flag, a key and a value.
fn parts(step: &Json<'static>) -> (bool, String, Json<'static>) {
    let step = step.as_array().unwrap();
    (
        text(&step[0]) == "append",
        step[1].to_string(),
        step[2].clone(),
    )
}

/// Returns the updated lists and the completed steps.
fn execute(
    lists: &Json<'static>,
    steps: &[Json<'static>],
    loses_appends: bool,
) -> (Json<'static>, Vec<Json<'static>>) {
    let mut lists: OrdMap<String, Json<'static>> = lists
        .as_object()
        .unwrap_or(&[])
        .iter()
        .map(|(key, list)| (key.to_string(), list.clone()))
        .collect();
    let completed = steps
        .iter()
        .map(|step| {
            let (is_append, key, value) = parts(step);
            let list = lists.entry(key).or_insert(Json::Array(Vec::new()));
            let mut completed = step.as_array().unwrap().to_vec();
            match list {
                Json::Array(elements) if is_append => {
                    let is_lost = loses_appends && triggers_bug(int(&value));
                    elements.extend((!is_lost).then_some(value));
                }
                list => completed[2] = list.clone(),
            }
            Json::Array(completed)
        })
        .collect();
    let lists = lists.into_iter().map(|(key, list)| (key.into(), list));
    (Json::Object(lists.collect()), completed)
}

impl Solution for Transactions {
    async fn handle(&mut self, node: &mut Node, request: &Json<'static>) -> Option<String> {
        let steps = field(request, "txn").as_array()?.to_vec();
        let has_append = steps.iter().any(|step| parts(step).0);
        let completed = match self.variant {
            Variant::SeparateLists => execute_on_separate_lists(node, &steps).await,
            Variant::SeparateSteps => {
                let mut completed = Vec::new();
                for step in &steps {
                    completed.extend(
                        self.execute_atomically(node, std::slice::from_ref(step))
                            .await,
                    );
                }
                completed
            }
            Variant::StaleReads if !has_append => execute(&self.lists, &steps, false).1,
            _ => self.execute_atomically(node, &steps).await,
        };
        let is_rejected = |step| {
            let (is_append, _, value) = parts(step);
            is_append && triggers_bug(int(&value))
        };
        Some(
            if self.variant == Variant::RejectsStored && steps.iter().any(is_rejected) {
                r#""type":"error","code":30,"text":"a conflict""#.into()
            } else {
                format!(r#""type":"txn_ok","txn":{}"#, Json::Array(completed))
            },
        )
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
        let before = node.update("lin-kv", "lists", change).await;
        let (after, completed) = execute(&before, steps, loses_appends);
        self.lists = after;
        completed
    }
}

/// Reads all the lists, then performs the appends one at a time.
async fn execute_on_separate_lists(node: &mut Node, steps: &[Json<'static>]) -> Vec<Json<'static>> {
    let keys: Vec<String> = steps.iter().map(|step| parts(step).1).collect();
    let lists = node.read("lin-kv", &keys).await.into_iter();
    let lists = keys
        .iter()
        .map(|key| key.clone().into())
        .zip(lists)
        .filter(|(_, list)| *list != Json::Null)
        .collect();
    let (_, completed) = execute(&Json::Object(lists), steps, false);
    for (is_append, key, value) in steps.iter().map(parts) {
        if is_append {
            let append = |list: &Json<'static>| {
                let list = list.as_array().unwrap_or(&[]).iter();
                Json::Array(list.chain([&value]).cloned().collect())
            };
            node.update("lin-kv", &key, append).await;
        }
    }
    completed
}
