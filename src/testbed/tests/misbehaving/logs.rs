//! `kafka` nodes that lose messages or committed offsets, or return wrong logs.

use std::time::Duration;

use hubcast::json::Json;

use super::Bug::{Receives, Sends, Sets};
use super::{ALL, Case, Effect, Message, check, check_slow, maelstrom, strict};

const KAFKA: &str = "workload kafka";

/// An offset beyond 64 bits is quoted as the node wrote it, and ends the run.
const OVERSIZED: &[&str] = &[
    "offset 18446744073709551615",
    "the logs were not checked",
    "!9223372036854775807",
    "!rejects",
    "!is lost",
];

fn unsigned_minus_one() -> Json<'static> {
    Json::Number(u64::MAX.to_string().into())
}

const CASES: &[Case] = &[
    Case {
        behaviour: "does not show message 2",
        bug: Sends(&["poll_ok"], |reply| {
            let is_kept = |entry: &Json<'_>| pair(entry).is_none_or(|[_, sent]| sent != Some(2));
            change_logs(reply, |entries| entries.retain(is_kept))
        }),
        runs: &[
            strict("n1", KAFKA).fails_with(&[
                "problem: n1 is missing ",
                " (message 2) and returned offset ",
            ]),
            strict(ALL, "workload kafka --rate 400")
                .fails_with(&["message 2 is lost: it was acknowledged at offset "])
                .slow(),
        ],
    },
    Case {
        behaviour: "uses timestamps as offsets",
        bug: Sends(&["send_ok"], |reply| {
            reply.deliver_with("offset", Json::Int(1_700_000_000_000 + reply.int("offset")))
        }),
        runs: &[maelstrom(ALL, KAFKA)
            .fails_with(&["not decided: offset 17* is too large for Maelstrom"])
            .slow()],
    },
    Case {
        behaviour: "acknowledges a key's first message at an unsigned -1",
        bug: Sends(&["send_ok"], |reply| {
            reply.deliver_unless(
                reply.int("offset") == 0,
                reply.deliver_with("offset", unsigned_minus_one()),
            )
        }),
        runs: &[maelstrom(ALL, KAFKA).fails_with(OVERSIZED)],
    },
    Case {
        behaviour: "shows messages at an unsigned -1",
        bug: Sends(&["poll_ok"], |reply| {
            change_logs(reply, |entries| {
                if let Some(Json::Array(first)) = entries.first_mut() {
                    first[0] = unsigned_minus_one();
                }
            })
        }),
        runs: &[maelstrom(ALL, KAFKA).fails_with(OVERSIZED)],
    },
    Case {
        behaviour: "lists an unsigned -1 as committed",
        bug: Sets(
            &["list_committed_offsets_ok"],
            "offsets",
            r#"{"9":18446744073709551615}"#,
        ),
        runs: &[maelstrom(ALL, "test -w kafka")
            .passes_with(&["offset 18446744073709551615", "!rejects"])],
    },
    Case {
        behaviour: "adds an unsigned -1 to a reply that has no offset",
        bug: Sets(&["commit_offsets_ok"], "offset", "18446744073709551615"),
        runs: &[strict(ALL, KAFKA).fails_with(&["unexpected field offset", "!not checked"])],
    },
    Case {
        behaviour: "shows only the first three messages of each log",
        bug: Sends(&["poll_ok"], |reply| {
            let is_old = |entry: &Json<'_>| pair(entry).is_some_and(|[offset, _]| offset < Some(3));
            change_logs(reply, |entries| entries.retain(is_old))
        }),
        runs: &[maelstrom("n1", KAFKA)
            .passes_with(&["this run fails: n1 is missing "])
            .slow()],
    },
    Case {
        behaviour: "appends messages twice",
        bug: Receives(&["send"], |request| {
            Effect::Duplicate(request.line.to_vec())
        }),
        runs: &[strict("n1", KAFKA).fails_with(&[" has two offsets, "])],
    },
    Case {
        behaviour: "shows logs backwards",
        bug: Sends(&["poll_ok"], |reply| {
            change_logs(reply, |entries| entries.reverse())
        }),
        runs: &[strict("n1", KAFKA)
            .fails_with(&["a poll at n1 returned offset "])
            .slow()],
    },
    Case {
        behaviour: "shows a message that no client sent to the log",
        bug: Sends(&["poll_ok"], |reply| {
            let entry = Json::Array(vec![Json::Int(1_000_000), Json::Int(1_000_000)]);
            change_logs(reply, |entries| entries.push(entry.clone()))
        }),
        runs: &[maelstrom(ALL, KAFKA)
            .fails_with(&[" returned message 1000000 for key "])
            .slow()],
    },
    Case {
        behaviour: "shows an empty log of a key that no client used",
        bug: Sends(&["poll_ok"], |reply| {
            let more = ("1000000".into(), Json::Array(Vec::new()));
            let logs = logs(reply).into_iter().chain([more]);
            reply.deliver_with("msgs", Json::Object(logs.collect()))
        }),
        runs: &[maelstrom(ALL, KAFKA)
            .fails_with(&["polls returned key 1000000 with no messages"])
            .slow()],
    },
    Case {
        behaviour: "has null for a log without entries",
        bug: Sends(&["poll_ok"], |reply| {
            let logs = logs(reply).into_iter().map(|(key, entries)| match entries {
                Json::Array(entries) if entries.is_empty() => (key, Json::Null),
                entries => (key, entries),
            });
            reply.deliver_with("msgs", Json::Object(logs.collect()))
        }),
        runs: &[maelstrom(ALL, KAFKA).passes().slow()],
    },
    Case {
        behaviour: "has null for all logs",
        bug: Sets(&["poll_ok"], "msgs", "null"),
        runs: &[maelstrom(ALL, KAFKA)
            .fails_with(&["problem: no poll succeeded, of "])
            .slow()],
    },
    Case {
        behaviour: "loses committed offsets",
        bug: Sets(&["list_committed_offsets_ok"], "offsets", "{}"),
        runs: &[
            strict("n1", KAFKA)
                .fails_with(&[" but had already acknowledged or listed offset "])
                .slow(),
            maelstrom(ALL, "workload kafka --rate 400 --time-limit 3").fails_with(&[
                "at the end of the run, n* listed no",
                "Maelstrom would accept",
            ]),
            maelstrom(ALL, "workload kafka --rate 100 --concurrency 2")
                .fails_with(&["at the end of the run, n* listed no"]),
            maelstrom("n1", "test -w kafka --rate 400")
                .passes_with(&["this run fails: n1 listed no committed offset for key"])
                .slow(),
        ],
    },
    Case {
        behaviour: "exits when it is asked for its commits at the very end",
        bug: Receives(&["list_committed_offsets"], |request| {
            request.deliver_unless(request.age > Duration::from_secs(2), Effect::Exit)
        }),
        runs: &[
            maelstrom("n1", KAFKA).fails_with(&["n1 died after the final reads"]),
            maelstrom("n1", "test -w kafka").passes_with(&["n1 died after the final reads"]),
        ],
    },
    Case {
        behaviour: "exits at a commit, but never gets one from a client",
        bug: Receives(&["commit_offsets"], |_| Effect::Exit),
        runs: &[
            maelstrom("n4", "workload kafka --rate 100 --concurrency 2").passes_with(&["!died"])
        ],
    },
    Case {
        behaviour: "exits at a poll that names no key",
        bug: Receives(&["poll"], |request| match request.get("offsets") {
            Some(Json::Object(keys)) if keys.is_empty() => Effect::Exit,
            _ => request.deliver(),
        }),
        runs: &[maelstrom(ALL, KAFKA).fails_with(&[" died; "])],
    },
    Case {
        behaviour: "refuses polls that name keys",
        bug: Receives(&["poll"], |request| match request.get("offsets") {
            Some(Json::Object(keys)) if keys.is_empty() => request.deliver(),
            _ => request.reject(11),
        }),
        runs: &[maelstrom(ALL, KAFKA)
            .fails_with(&["was acknowledged but never polled"])
            .slow()],
    },
    Case {
        // A client commits after each poll, so a rejected commit fails the poll too.
        behaviour: "refuses commits",
        bug: Receives(&["commit_offsets"], |request| request.reject(11)),
        runs: &[maelstrom(ALL, KAFKA)
            .fails_with(&[
                "no commit_offsets succeeded, of *: n* replied with {\"type\":\"error\"",
                "was acknowledged but never polled",
                "c* -> n*  commit_offsets offsets=",
                "n* -> c*  error code=11",
            ])
            .slow()],
    },
    Case {
        behaviour: "does not support list_committed_offsets",
        bug: Receives(&["list_committed_offsets"], |request| request.reject(10)),
        runs: &[maelstrom(ALL, KAFKA).passes().slow()],
    },
];

#[test]
fn a_log_that_contradicts_client_writes_fails() {
    check(CASES);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn unusual_logs_get_the_expected_verdicts() {
    check_slow(CASES);
}

/// Returns an entry's offset and message.
fn pair(entry: &Json<'_>) -> Option<[Option<i64>; 2]> {
    let [offset, message] = entry.as_array()? else {
        return None;
    };
    Some([offset.as_int(), message.as_int()])
}

/// Returns the logs in a `poll_ok`, by key.
fn logs(reply: &Message<'_>) -> super::message::Members {
    match reply.copy("msgs") {
        Json::Object(logs) => logs,
        _ => Vec::new(),
    }
}

/// Delivers a `poll_ok` after applying `change` to each log.
pub fn change_logs(reply: &Message<'_>, change: impl Fn(&mut Vec<Json<'static>>)) -> Effect {
    let mut logs = logs(reply);
    for (_, entries) in &mut logs {
        if let Json::Array(entries) = entries {
            change(entries);
        }
    }
    reply.deliver_with("msgs", Json::Object(logs))
}
