//! `txn-rw-register` nodes that expose partial transactions, or store nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hubcast::json::Json;

use super::Bug::{Sends, Sets, Stateful};
use super::{ALL, Case, Effect, Message, StatefulBug, check, check_slow, maelstrom, strict};
use super::{Bug, MisbehavingNode, run_nodes};
use crate::cli::run_options;
use crate::nodes::sans_io::Node;
use crate::run::options::node_config;
use crate::tests::{assert_in, words};

/// A run with enough transactions for some to write to a key twice.
const BUSY_RUN: &str = "workload txn-rw-register --rate 400 --time-limit 3";

const SERIAL_RUN: &str =
    "workload txn-rw-register --node-count 1 --consistency-models strict-serializable";

/// The load has ended by then, and the final reads have not begun.
const LOAD: Duration = Duration::from_millis(1500);

const CASES: &[Case] = &[
    Case {
        behaviour: "shows only one of the writes of a transaction",
        bug: Stateful(|| Box::new(ShowsOneWrite::default())),
        runs: &[
            strict(ALL, BUSY_RUN)
                .fails_with(&[" is torn: it saw T"])
                .slow(),
            maelstrom(ALL, BUSY_RUN)
                .passes_with(&["this run fails: T"])
                .slow(),
        ],
    },
    Case {
        behaviour: "shows an intermediate value",
        bug: Stateful(|| Box::new(DropsLastWrite::default())),
        runs: &[
            strict("n1", BUSY_RUN)
                .fails_with(&[" before it finished (G1b)"])
                .slow(),
            maelstrom("n1", BUSY_RUN)
                .fails_with(&[" before it finished (G1b)"])
                .slow(),
            maelstrom(
                ALL,
                "workload txn-rw-register --key-count 2 --max-txn-length 6",
            )
            .fails_with(&[" before it finished (G1b)"]),
        ],
    },
    Case {
        behaviour: "reads objects instead of integers",
        bug: Sends(&["txn_ok"], |reply| {
            change_reads(reply, 2, Json::Object(Vec::new()), |_| true)
        }),
        runs: &[maelstrom(
            ALL,
            "test -w txn-rw-register --rate 400 --consistency-models read-uncommitted",
        )
        .passes_with(&["this run fails: T* only 64-bit integers"])],
    },
    Case {
        behaviour: "reads strings",
        bug: Sends(&["txn_ok"], |reply| quote_values(reply, &["r"])),
        runs: &[
            maelstrom(ALL, SERIAL_RUN).fails_with(&["internal"]),
            maelstrom(ALL, "test -w txn-rw-register").passes(),
        ],
    },
    Case {
        behaviour: "repeats its writes as strings",
        bug: Sends(&["txn_ok"], |reply| quote_values(reply, &["w"])),
        runs: &[maelstrom(ALL, SERIAL_RUN).fails_with(&["internal"])],
    },
    Case {
        behaviour: "returns only strings",
        bug: Sends(&["txn_ok"], |reply| quote_values(reply, &["r", "w"])),
        runs: &[
            maelstrom(
                ALL,
                "test -w txn-rw-register --node-count 1 --consistency-models strict-serializable",
            )
            .passes(),
            maelstrom(ALL, "workload txn-rw-register")
                .fails_with(&["only 64-bit integers", "Maelstrom would accept"]),
        ],
    },
    Case {
        behaviour: "reads a value that no client sent",
        bug: Sends(&["txn_ok"], |reply| {
            change_reads(reply, 2, Json::Int(-7), |_| true)
        }),
        runs: &[
            maelstrom("n1", "workload txn-rw-register")
                .fails_with(&["read -7 *no client had sent", "Maelstrom would accept"]),
            maelstrom("n1", "test -w txn-rw-register").passes(),
        ],
    },
    Case {
        behaviour: "reads 0 from a key without a value",
        bug: Sends(&["txn_ok"], |reply| replace_null_reads(reply, 0)),
        runs: &[maelstrom(ALL, "workload txn-rw-register").fails_with(&["read 0 *as null"])],
    },
    Case {
        behaviour: "reads -1 from a key without a value",
        bug: Sends(&["txn_ok"], |reply| replace_null_reads(reply, -1)),
        runs: &[maelstrom(ALL, "workload txn-rw-register").fails_with(&["read -1 *as null"])],
    },
    Case {
        behaviour: "replies with nothing but a write of a string",
        bug: Sets(&["txn_ok"], "txn", r#"[["w",1,"x"]]"#),
        runs: &[maelstrom(ALL, "workload txn-rw-register").fails_with(&["empty-transaction-graph"])],
    },
    Case {
        behaviour: "calls its reads appends",
        bug: Sends(&["txn_ok"], |reply| {
            change_reads(reply, 0, Json::String("append".into()), |_| true)
        }),
        runs: &[maelstrom(ALL, "test -w txn-list-append")
            .passes_with(&["this run fails: n* with different steps: *[\"append\",*,..]"])],
    },
    Case {
        behaviour: "shows a write only within its transaction",
        bug: Sends(&["txn_ok"], |reply| {
            let steps = || reply.list("txn").iter().filter_map(Json::as_array);
            let first_step = |key| steps().find(|step| step[1].as_int() == Some(key));
            let is_read_first = |key| first_step(key).unwrap()[0].as_str() == Some("r");
            change_reads(reply, 2, Json::Null, is_read_first)
        }),
        runs: &[maelstrom(ALL, "workload txn-rw-register --node-count 2")
            .fails_with(&["none of its peers' writes", "trace: * T"])],
    },
    Case {
        behaviour: "forgets a key that the load no longer reads",
        bug: Sends(&["txn_ok"], |reply| {
            change_reads(reply, 2, Json::Null, |key| key == 9 && reply.age > LOAD)
        }),
        runs: &[
            maelstrom(ALL, "workload txn-rw-register --node-count 1").fails_with(&[
                "n0 acknowledged T* no final read has a value for key 9",
                "c* -> n0  txn txn=*[\"w\",9,",
                "n0 -> c*  txn_ok txn=*[\"r\",9,null]",
                "trace: * T",
            ]),
            maelstrom(
                ALL,
                "workload txn-list-append --node-count 1 --consistency-models read-uncommitted",
            )
            .fails_with(&["no final read has a value for key 9"]),
            // The other nodes still have it.
            maelstrom("n1", "workload txn-rw-register").passes(),
            maelstrom(ALL, "test -w txn-rw-register --node-count 1").passes(),
        ],
    },
    Case {
        behaviour: "stores nothing",
        bug: Sends(&["txn_ok"], |reply| {
            change_reads(reply, 2, Json::Null, |_| true)
        }),
        runs: &[
            maelstrom(ALL, "test -w txn-rw-register --rate 400 --time-limit 3")
                .passes_with(&["this run fails: T", "PASS: *no read was checked"])
                .slow(),
            maelstrom(ALL, "workload txn-rw-register").fails_with(&["no read was checked"]),
            strict(ALL, BUSY_RUN)
                .fails_with(&[" and then read nothing from it"])
                .slow(),
        ],
    },
];

#[test]
fn a_partly_visible_transaction_fails() {
    check(CASES);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn partial_transactions_get_the_expected_verdicts_in_busy_runs() {
    check_slow(CASES);
}

#[test]
fn the_final_reads_change_no_figure() {
    let figures = |command: &str| {
        let line =
            format!("{command} --bin ./node --node-count 2 --latency 5 --rate 100 --time-limit 1");
        let config = node_config(&words("--workload txn-list-append")).unwrap();
        let start = move || -> Box<dyn Node> {
            Box::new(MisbehavingNode::new(config.clone(), &Bug::None, ALL))
        };
        let run = run_nodes(&run_options(&line), start).unwrap();
        let has_final_reads = run.verdict.final_readers.is_some();
        (has_final_reads, run.counts.ops, run.counts.server.total)
    };

    let (has_final_reads, ops, messages) = figures("test -w txn-list-append");
    assert!(!has_final_reads && ops > 0);

    // A run without them takes one last look at the nodes' output.
    let with_reads = figures("workload txn-list-append");
    assert!(
        matches!(with_reads, (true, count, _) if count == ops),
        "{with_reads:?}"
    );
    assert_in(
        messages - 2..=messages,
        with_reads.2,
        "the number of messages",
    );
}

/// Replaces one element of each step that reads a chosen key.
pub fn change_reads(
    reply: &Message<'_>,
    index: usize,
    value: Json<'static>,
    is_chosen: impl Fn(i64) -> bool,
) -> Effect {
    reply.change_list("txn", |steps| {
        for step in steps {
            if let Json::Array(step) = step
                && step[0].as_str() == Some("r")
                && step[1].as_int().is_some_and(&is_chosen)
            {
                step[index] = value.clone();
            }
        }
    })
}

/// Makes the reads that found nothing return `value`.
fn replace_null_reads(reply: &Message<'_>, value: i64) -> Effect {
    reply.change_list("txn", |steps| {
        for step in steps {
            if let Json::Array(step) = step
                && step[2] == Json::Null
            {
                step[2] = Json::Int(value);
            }
        }
    })
}

/// Turns the integers that steps of these kinds read or write into strings.
fn quote_values(reply: &Message<'_>, kinds: &[&str]) -> Effect {
    reply.change_list("txn", |steps| {
        for step in steps {
            if let Json::Array(step) = step
                && let [Json::String(kind), _, value @ Json::Int(_)] = &mut step[..]
                && kinds.contains(&kind.as_ref())
            {
                *value = Json::String(value.to_string().into());
            }
        }
    })
}

struct Write {
    /// The write's index in its transaction.
    step: usize,
    key: i64,
    value: i64,
}

fn writes(message: &Message<'_>) -> Vec<Write> {
    message
        .list("txn")
        .iter()
        .enumerate()
        .filter_map(|(step, parts)| match parts.as_array()? {
            [kind, Json::Int(key), Json::Int(value)] if kind.as_str() == Some("w") => Some(Write {
                step,
                key: *key,
                value: *value,
            }),
            _ => None,
        })
        .collect()
}

/// Hides a write if the reply shows another write from the same transaction.
#[derive(Default)]
struct ShowsOneWrite {
    /// For each key and value, another key that the same transaction wrote.
    other_keys: BTreeMap<(i64, i64), i64>,
}

impl StatefulBug for ShowsOneWrite {
    fn receive(&mut self, message: &Message<'_>) -> Effect {
        if message.kind == "txn" {
            let writes = writes(message);
            for write in &writes {
                let other = writes
                    .iter()
                    .find(|other| other.key != write.key)
                    .map(|other| ((write.key, write.value), other.key));
                self.other_keys.extend(other);
            }
        }
        message.deliver()
    }

    fn send(&mut self, message: &Message<'_>) -> Effect {
        if message.kind != "txn_ok" {
            return message.deliver();
        }
        let mut hidden: BTreeSet<i64> = message
            .list("txn")
            .iter()
            .filter_map(|step| match step.as_array() {
                Some([_, Json::Int(key), Json::Int(value)]) => self.other_keys.get(&(*key, *value)),
                _ => None,
            })
            .copied()
            .collect();
        for write in writes(message) {
            hidden.remove(&write.key);
        }
        change_reads(message, 2, Json::Null, |key| hidden.contains(&key))
    }
}

/// Skips a transaction's last write if it overwrites an earlier one, but still lists it in the
/// reply.
#[derive(Default)]
struct DropsLastWrite {
    /// The skipped steps and their indices, by the request's `msg_id`.
    dropped: BTreeMap<i64, (usize, Json<'static>)>,
}

impl StatefulBug for DropsLastWrite {
    fn receive(&mut self, message: &Message<'_>) -> Effect {
        if message.kind != "txn" {
            return message.deliver();
        }
        message.change_list("txn", |steps| {
            if let Some((last, earlier)) = writes(message).split_last()
                && earlier.iter().any(|write| write.key == last.key)
            {
                let dropped = (last.step, steps.remove(last.step));
                self.dropped.insert(message.int("msg_id"), dropped);
            }
        })
    }

    fn send(&mut self, message: &Message<'_>) -> Effect {
        let dropped = self.dropped.remove(&message.int("in_reply_to"));
        let Some((index, step)) = dropped.filter(|_| message.kind == "txn_ok") else {
            return message.deliver();
        };
        message.change_list("txn", |steps| steps.insert(index, step))
    }
}
