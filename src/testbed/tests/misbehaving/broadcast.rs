//! Nodes of `broadcast` that lose values, or show other values than they have.

use std::time::Duration;

use hubcast::json::Json;

use super::Mistake::{Sends, Stateful};
use super::{
    ALL, Case, Effect, Fail, LATER, Message, Pass, StatefulMistake, check, maelstrom, strict,
};

/// Runs with 25 nodes and enough values for some to end in 07: without faults, with lost messages,
/// and with partitions.
const MANY_VALUES: &str = "efficient --node-count 25 --time-limit 4 --rate 200 --quiet 1";
const MANY_VALUES_WITH_LOSS: &str =
    "efficient --node-count 25 --time-limit 4 --rate 200 --quiet 5 --loss 0.01";
const MANY_VALUES_WITH_PARTITIONS: &str =
    "partition --node-count 25 --time-limit 4 --rate 200 --quiet 2 --nemesis-interval 0.4";

/// The standard run, to which the limits of the challenges apply.
const WITH_LATENCY_LIMITS: &str =
    "efficient --node-count 25 --time-limit 8 --latency 100 --quiet 10";

/// The time since `init` in which a node hides values that it has shown before.
const HIDDEN: std::ops::Range<Duration> = LATER..Duration::from_secs(5);

const CASES: &[Case] = &[
    Case {
        behaviour: "loses each value that ends in 07",
        mistake: Stateful(|| Box::new(LosesValues::default())),
        runs: &[
            strict(
                Fail,
                "n0",
                MANY_VALUES,
                &[" is missing ", "n0 received it from*never returned it"],
            ),
            strict(
                Fail,
                "n3",
                MANY_VALUES,
                &["n3 is missing ", "n3 received it from*never returned it"],
            ),
            strict(
                Fail,
                "n24",
                MANY_VALUES,
                &["n24 is missing ", "n24 received it from*never returned it"],
            ),
            strict(
                Fail,
                "n0",
                MANY_VALUES_WITH_LOSS,
                &[" is missing ", "n0 received it from*never returned it"],
            ),
            strict(
                Fail,
                "n3",
                MANY_VALUES_WITH_LOSS,
                &["n3 is missing ", "n3 received it from*never returned it"],
            ),
            strict(
                Fail,
                "n24",
                MANY_VALUES_WITH_LOSS,
                &["n24 is missing ", "n24 received it from*never returned it"],
            ),
            strict(
                Fail,
                "n0",
                MANY_VALUES_WITH_PARTITIONS,
                &[" is missing ", "n0 received it from*never returned it"],
            ),
            strict(
                Fail,
                "n3",
                MANY_VALUES_WITH_PARTITIONS,
                &["n3 is missing ", "n3 received it from*never returned it"],
            ),
            strict(
                Fail,
                "n24",
                MANY_VALUES_WITH_PARTITIONS,
                &["n24 is missing ", "n24 received it from*never returned it"],
            ),
        ],
    },
    Case {
        behaviour: "no longer shows a value that it has shown",
        mistake: Sends(&["read_ok"], |reply| match reply.age > LATER {
            true => show(reply, |values| values.retain(|&value| !ends_in_07(value))),
            false => reply.deliver(),
        }),
        runs: &[
            strict(
                Fail,
                "n3",
                "partition",
                &[
                    "n3 is missing 1 value that was acknowledged or seen: 7",
                    "value 7: n3 received it from n0 in a*never returned it in a read",
                ],
            ),
            maelstrom(Fail, "n3", "partition", &["Maelstrom may accept this run"]),
        ],
    },
    Case {
        behaviour: "shows no values for a while",
        mistake: Sends(&["read_ok"], |reply| match HIDDEN.contains(&reply.age) {
            true => show(reply, Vec::clear),
            false => reply.deliver(),
        }),
        runs: &[strict(
            Fail,
            "n3",
            WITH_LATENCY_LIMITS,
            &[
                "stable latency, maximum* 600 ms over* 2000 ms over",
                "FAIL: * latency of * ms, over the limit of",
            ],
        )],
    },
    Case {
        behaviour: "shows a value twice",
        mistake: Sends(&["read_ok"], |reply| {
            show(reply, |values| values.extend(values.first().copied()))
        }),
        runs: &[
            strict(Fail, "n1", "partition", &["a read at n1 returned 1 twice"]),
            maelstrom(
                Pass,
                "n1",
                "partition",
                &["this run fails: a read at n1 returned 1 twice"],
            ),
        ],
    },
    Case {
        behaviour: "shows a value that no client sent",
        mistake: Sends(&["read_ok"], |reply| {
            show(reply, |values| values.push(1_000_000))
        }),
        runs: &[
            strict(
                Fail,
                "n1",
                "partition",
                &["a read at n1 returned 1000000, which no client sent"],
            ),
            maelstrom(
                Pass,
                "n1",
                "partition",
                &["this run fails: a read at n1 returned 1000000, which no client sent"],
            ),
        ],
    },
    Case {
        behaviour: "shows null among the values",
        mistake: Sends(&["read_ok"], |reply| {
            let shown = reply.list("messages").iter().map(Json::to_static);
            let shown = shown.chain([Json::Null]).collect();
            reply.deliver_with("messages", Json::Array(shown))
        }),
        runs: &[maelstrom(
            Pass,
            "n1",
            "partition",
            &["this run fails: a read at n1 returned null, which no client sent"],
        )],
    },
    Case {
        behaviour: "forwards each value 1.2 s late",
        // Two such delays exceed the limit of challenge 3e.
        mistake: Sends(&["delta"], |delta| delta.delay(Duration::from_millis(1200))),
        runs: &[strict(
            Fail,
            ALL,
            WITH_LATENCY_LIMITS,
            &[
                "stable latency, maximum* 600 ms over* 2000 ms over",
                "FAIL: * latency of * ms, over the limit of",
            ],
        )],
    },
];

#[test]
fn a_node_that_loses_invents_or_delays_values_fails() {
    check(CASES);
}

/// Whether the value ends in 07, as one in a hundred does.
fn ends_in_07(value: i64) -> bool {
    value % 100 == 7
}

/// Delivers a `read_ok` with other values.
pub fn show(reply: &Message<'_>, change: impl FnOnce(&mut Vec<i64>)) -> Effect {
    let values = reply.list("messages").iter();
    let mut values = values.filter_map(Json::as_int).collect();
    change(&mut values);
    let values = values.into_iter().map(Json::Int).collect();
    reply.deliver_with("messages", Json::Array(values))
}

/// Replaces each value that ends in 07 by one that the node has already. The links' offsets still
/// agree, and the values are lost.
#[derive(Default)]
struct LosesValues {
    /// A value that the node has.
    present: Option<i64>,
}

impl StatefulMistake for LosesValues {
    fn receive(&mut self, delta: &Message<'_>) -> Effect {
        if delta.kind != "delta" {
            return delta.deliver();
        }
        let values = delta.list("values");
        let is_lost = |value: &Json<'_>| value.as_int().is_some_and(ends_in_07);
        let kept = values.iter().find(|value| !is_lost(value));
        self.present = kept.and_then(Json::as_int).or(self.present);
        let Some(present) = self.present else {
            // There is no other value yet, so the message is dropped, as by the network.
            return match values.iter().any(is_lost) {
                true => Effect::Drop,
                false => delta.deliver(),
            };
        };
        let values = values.iter().map(|value| match is_lost(value) {
            true => Json::Int(present),
            false => value.to_static(),
        });
        delta.deliver_with("values", Json::Array(values.collect()))
    }
}
