//! `txn-rw-register` nodes that expose partial transactions, or store nothing.

use hubcast::collections::{OrdMap, OrdSet};
use hubcast::json::Json;

use super::Bug::{Sends, Stateful};
use super::{ALL, Case, Effect, Fail, Message, Pass, StatefulBug, check, maelstrom, strict};

/// A run with enough transactions for some to write to a key twice.
const BUSY_RUN: &str = "workload txn-rw-register --rate 400 --time-limit 3";

const CASES: &[Case] = &[
    Case {
        behaviour: "shows only one of the writes of a transaction",
        bug: Stateful(|| Box::new(ShowsOneWrite::default())),
        runs: &[
            strict(Fail, ALL, BUSY_RUN, &[" is torn: it saw T"]),
            maelstrom(Pass, ALL, BUSY_RUN, &["this run fails: T"]),
        ],
    },
    Case {
        behaviour: "shows an intermediate value",
        bug: Stateful(|| Box::new(DropsLastWrite::default())),
        runs: &[
            strict(Fail, "n1", BUSY_RUN, &[" before it finished (G1b)"]),
            maelstrom(Fail, "n1", BUSY_RUN, &[" before it finished (G1b)"]),
        ],
    },
    Case {
        behaviour: "reads objects instead of integers",
        bug: Sends(&["txn_ok"], |reply| {
            change_reads(reply, 2, Json::Object(Vec::new()))
        }),
        runs: &[maelstrom(
            Pass,
            ALL,
            "workload txn-rw-register --rate 400 --consistency-models read-uncommitted",
            &["this run fails: T* that is not an integer"],
        )],
    },
    Case {
        behaviour: "calls its reads appends",
        bug: Sends(&["txn_ok"], |reply| {
            change_reads(reply, 0, Json::String("append".into()))
        }),
        runs: &[maelstrom(
            Pass,
            ALL,
            "workload txn-list-append",
            &["this run fails: n* with different steps: *[\"append\",*,..]"],
        )],
    },
    Case {
        behaviour: "stores nothing",
        bug: Sends(&["txn_ok"], |reply| {
            let mut steps = copy_steps(reply);
            for step in &mut steps {
                clear_read(step, |_| true);
            }
            reply.deliver_with("txn", Json::Array(steps))
        }),
        runs: &[
            maelstrom(Pass, ALL, BUSY_RUN, &["this run fails: T"]),
            strict(Fail, ALL, BUSY_RUN, &[" and then read nothing from it"]),
        ],
    },
];

#[test]
fn a_partly_visible_transaction_fails() {
    check(CASES);
}

fn copy_steps(message: &Message<'_>) -> Vec<Json<'static>> {
    message.list("txn").iter().map(Json::to_static).collect()
}

/// Replaces one element of each read step.
fn change_reads(reply: &Message<'_>, index: usize, value: Json<'static>) -> Effect {
    let mut steps = copy_steps(reply);
    for step in &mut steps {
        if let Json::Array(step) = step
            && step[0].as_str() == Some("r")
        {
            step[index] = value.clone();
        }
    }
    reply.deliver_with("txn", Json::Array(steps))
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

/// Sets the step's result to null if it reads one of the chosen keys.
fn clear_read(step: &mut Json<'static>, is_chosen: impl Fn(i64) -> bool) {
    if let Json::Array(parts) = step
        && parts[0].as_str() == Some("r")
        && parts[1].as_int().is_some_and(is_chosen)
    {
        parts[2] = Json::Null;
    }
}

/// Hides a write if the reply shows another write from the same transaction.
#[derive(Default)]
struct ShowsOneWrite {
    /// For each key and value, another key that the same transaction wrote.
    other_keys: OrdMap<(i64, i64), i64>,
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
        let mut steps = copy_steps(message);
        let mut hidden: OrdSet<i64> = steps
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
        for step in &mut steps {
            clear_read(step, |key| hidden.contains(&key));
        }
        message.deliver_with("txn", Json::Array(steps))
    }
}

/// Skips a transaction's last write if it overwrites an earlier one, but still lists it in the
/// reply.
#[derive(Default)]
struct DropsLastWrite {
    /// The skipped steps and their indices, by the request's `msg_id`.
    dropped: OrdMap<i64, (usize, Json<'static>)>,
}

impl StatefulBug for DropsLastWrite {
    fn receive(&mut self, message: &Message<'_>) -> Effect {
        if message.kind != "txn" {
            return message.deliver();
        }
        let mut steps = copy_steps(message);
        if let Some((last, earlier)) = writes(message).split_last()
            && earlier.iter().any(|write| write.key == last.key)
        {
            let dropped = (last.step, steps.remove(last.step));
            self.dropped.insert(message.int("msg_id"), dropped);
        }
        message.deliver_with("txn", Json::Array(steps))
    }

    fn send(&mut self, message: &Message<'_>) -> Effect {
        let dropped = self.dropped.remove(&message.int("in_reply_to"));
        let Some((index, step)) = dropped.filter(|_| message.kind == "txn_ok") else {
            return message.deliver();
        };
        let mut steps = copy_steps(message);
        steps.insert(index, step);
        message.deliver_with("txn", Json::Array(steps))
    }
}
