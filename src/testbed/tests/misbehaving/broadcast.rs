//! `broadcast` nodes that lose values or misreport them.

use std::time::Duration;

use hubcast::json::Json;

use super::Bug::{Sends, Stateful};
use super::{ALL, Case, Effect, Fail, LATER, Message, Pass, StatefulBug, check, maelstrom, strict};

/// 25-node runs with enough values that some end in 07: fault-free, with packet loss, and with
/// partitions.
const MANY_VALUES: &str = "efficient --node-count 25 --time-limit 4 --rate 200 --quiet 1";
const MANY_VALUES_WITH_LOSS: &str =
    "efficient --node-count 25 --time-limit 4 --rate 200 --quiet 5 --loss 0.01";
const MANY_VALUES_WITH_PARTITIONS: &str =
    "partition --node-count 25 --time-limit 4 --rate 200 --quiet 2 --nemesis-interval 0.4";

/// The standard run, with the challenge limits enforced.
const WITH_LATENCY_LIMITS: &str =
    "efficient --node-count 25 --time-limit 8 --latency 100 --quiet 10";

/// The period, measured from `init`, when a node hides values it has already returned.
const HIDDEN: std::ops::Range<Duration> = LATER..Duration::from_secs(5);

const CASES: &[Case] = &[
    Case {
        behaviour: "loses each value that ends in 07",
        bug: Stateful(|| Box::new(LosesValues::default())),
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
        bug: Sends(&["read_ok"], |reply| {
            if reply.age > LATER {
                deliver_values(reply, |values| values.retain(|&value| !ends_in_07(value)))
            } else {
                reply.deliver()
            }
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
        bug: Sends(&["read_ok"], |reply| {
            if HIDDEN.contains(&reply.age) {
                deliver_values(reply, Vec::clear)
            } else {
                reply.deliver()
            }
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
        bug: Sends(&["read_ok"], |reply| {
            deliver_values(reply, |values| values.extend(values.first().copied()))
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
        bug: Sends(&["read_ok"], |reply| {
            deliver_values(reply, |values| values.push(1_000_000))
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
        bug: Sends(&["read_ok"], |reply| {
            let shown = reply
                .list("messages")
                .iter()
                .map(Json::to_static)
                .chain([Json::Null])
                .collect();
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
        // Two such delays exceed challenge 3e's limit.
        bug: Sends(&["delta"], |delta| delta.delay(Duration::from_millis(1200))),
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

/// Selects one value in a hundred.
fn ends_in_07(value: i64) -> bool {
    value % 100 == 7
}

/// Delivers a `read_ok` with modified values.
pub fn deliver_values(reply: &Message<'_>, change: impl FnOnce(&mut Vec<i64>)) -> Effect {
    let mut values = reply
        .list("messages")
        .iter()
        .filter_map(Json::as_int)
        .collect();
    change(&mut values);
    let values = values.into_iter().map(Json::Int).collect();
    reply.deliver_with("messages", Json::Array(values))
}

/// Replaces each value that ends in 07 with a duplicate, so it is lost without disturbing the
/// link's offsets.
#[derive(Default)]
struct LosesValues {
    /// A value the node already holds.
    present: Option<i64>,
}

impl StatefulBug for LosesValues {
    fn receive(&mut self, delta: &Message<'_>) -> Effect {
        if delta.kind != "delta" {
            return delta.deliver();
        }
        let values = delta.list("values");
        let is_lost = |value: &Json<'_>| value.as_int().is_some_and(ends_in_07);
        let kept = values.iter().find(|value| !is_lost(value));
        self.present = kept.and_then(Json::as_int).or(self.present);
        let Some(present) = self.present else {
            // There is no duplicate to use yet, so drop the message as the network might.
            return if values.iter().any(is_lost) {
                Effect::Drop
            } else {
                delta.deliver()
            };
        };
        let values = values.iter().map(|value| {
            if is_lost(value) {
                Json::Int(present)
            } else {
                value.to_static()
            }
        });
        delta.deliver_with("values", Json::Array(values.collect()))
    }
}
