//! Solutions to challenge 5b: logs in `lin-kv`.

use std::collections::BTreeMap;

use hubcast::json::Json;

use super::{Node, Solution, appended, field, int, list, start, text};
use crate::tests::misbehaving::Bug::Program;
use crate::tests::misbehaving::{ALL, Case, check, check_slow, maelstrom, strict};

/// A shortened challenge 5b.
const CHALLENGE_5B: &str = "workload kafka --node-count 2 --concurrency 2n --rate 1000 \
                            --latency 0 --time-limit 2";

/// A run with some latency. Without it, no other node could get between a read and a write.
const WITH_LATENCY: &str =
    "workload kafka --node-count 2 --concurrency 2n --rate 200 --time-limit 2";

const CASES: &[Case] = &[
    Case {
        behaviour: "has a key in lin-kv for each entry of a log",
        bug: Program(|| start(Log::new(Variant::KeyPerEntry))),
        runs: &[strict(ALL, CHALLENGE_5B).passes().slow()],
    },
    Case {
        behaviour: "has a key in lin-kv for each log",
        bug: Program(|| start(Log::new(Variant::KeyPerLog))),
        runs: &[strict(ALL, CHALLENGE_5B).passes().slow()],
    },
    Case {
        behaviour: "ignores a message with the same number as one in another log",
        bug: Program(|| start(Log::new(Variant::IgnoreRepeatedNumbers))),
        runs: &[maelstrom(ALL, CHALLENGE_5B)
            .fails_with(&[" is lost: it was acknowledged at offset "])
            .slow()],
    },
    Case {
        behaviour: "reads a log and writes a longer one, without a cas",
        bug: Program(|| start(Log::new(Variant::BlindWrite))),
        runs: &[maelstrom(ALL, WITH_LATENCY).fails_with(&[
            "was assigned twice: to messages ",
            "n0 -> lin-kv  write key=\"log/",
            "n1 -> lin-kv  write key=\"log/",
            "(replaces [*, which n* had not read",
        ])],
    },
];

#[test]
fn challenge_5b_solutions_get_the_expected_verdicts() {
    check(CASES);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn challenge_5b_solutions_get_the_expected_verdicts_at_full_rate() {
    check_slow(CASES);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_challenge_5b_failure_keeps_its_verdict_in_view() {
    crate::tests::misbehaving::agreement::check_screens(CASES);
}

/// The maximum number of entries a poll returns per log with `KeyPerEntry`.
const PAGE_SIZE: i64 = 8;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Variant {
    /// Each entry has its own key, and `cas` assigns the offsets.
    KeyPerEntry,
    /// Each log is a single value, extended with `cas`.
    KeyPerLog,
    /// Like `KeyPerLog`, but ignores a message that any log has already seen.
    IgnoreRepeatedNumbers,
    /// Like `KeyPerLog`, but uses a read and a write instead of `cas`.
    BlindWrite,
}

struct Log {
    variant: Variant,
    /// The offset to return for each previously seen message.
    seen: BTreeMap<String, i64>,
}

fn pair(offset: i64, message: Json<'static>) -> Json<'static> {
    Json::Array(vec![Json::Int(offset), message])
}

impl Log {
    fn new(variant: Variant) -> Log {
        Log {
            variant,
            seen: BTreeMap::new(),
        }
    }

    /// Appends a message and returns its offset.
    async fn append(&mut self, node: &mut Node, key: &str, message: &Json<'static>) -> i64 {
        if self.variant == Variant::IgnoreRepeatedNumbers {
            if let Some(offset) = self.seen.get(&message.to_string()) {
                return *offset;
            }
            self.seen.insert(message.to_string(), 0);
        }
        if self.variant != Variant::KeyPerEntry {
            let append = |log: &Json<'static>| appended(log, message);
            let key = format!("log/{key}");
            let before = match self.variant {
                Variant::BlindWrite => {
                    let before = node.read(&key).await;
                    node.write(&key, &append(&before)).await;
                    before
                }
                _ => node.update(&key, append).await,
            };
            return list(&before).len() as i64;
        }
        let increment = |next: &Json<'_>| Json::Int(int(next) + 1);
        let offset = int(&node.update(&format!("next/{key}"), increment).await);
        node.write(&format!("log/{key}/{offset}"), message).await;
        offset
    }

    /// Returns each log's entries, starting at the given offset.
    async fn poll(&self, node: &mut Node, offsets: &Json<'static>) -> Json<'static> {
        let offsets = offsets.as_object().unwrap_or(&[]);
        let offsets: Vec<(String, i64)> = offsets
            .iter()
            .map(|(key, offset)| (key.to_string(), int(offset)))
            .collect();
        let entries = match self.variant {
            Variant::KeyPerEntry => read_entries(node, &offsets).await,
            _ => read_logs(node, &offsets).await,
        };
        let keys = offsets.into_iter().map(|(key, _)| key.into());
        Json::Object(keys.zip(entries.into_iter().map(Json::Array)).collect())
    }
}

/// Polls logs that are each stored as a single value.
async fn read_logs(node: &mut Node, offsets: &[(String, i64)]) -> Vec<Vec<Json<'static>>> {
    let keys = offsets.iter().map(|(key, _)| format!("log/{key}"));
    let logs = node.read_all(&keys.collect::<Vec<_>>()).await;
    logs.iter()
        .zip(offsets)
        .map(|(log, (_, from))| {
            let log = list(log).iter().cloned();
            (0..)
                .zip(log)
                .filter(|(offset, _)| offset >= from)
                .map(|(offset, message)| pair(offset, message))
                .collect()
        })
        .collect()
}

/// Polls up to [`PAGE_SIZE`] entries from logs that have a key per entry. Each round reads the next
/// entry of every log that is not yet exhausted.
async fn read_entries(node: &mut Node, offsets: &[(String, i64)]) -> Vec<Vec<Json<'static>>> {
    let mut entries = vec![Vec::new(); offsets.len()];
    let mut open: Vec<usize> = (0..offsets.len()).collect();
    for step in 0..PAGE_SIZE {
        let keys = open.iter().map(|&log| {
            let (key, from) = &offsets[log];
            format!("log/{key}/{}", from + step)
        });
        let found = node.read_all(&keys.collect::<Vec<_>>()).await;
        let found: Vec<_> = open
            .into_iter()
            .zip(found)
            .filter(|(_, message)| *message != Json::Null)
            .collect();
        open = found.iter().map(|(log, _)| *log).collect();
        for (log, message) in found {
            entries[log].push(pair(offsets[log].1 + step, message));
        }
    }
    entries
}

/// Commits the offsets, never moving one backwards.
async fn commit(node: &mut Node, offsets: &Json<'static>) {
    for (key, offset) in offsets.as_object().unwrap_or(&[]) {
        let offset = int(offset);
        let advance = |before: &Json<'_>| Json::Int(offset.max(int(before)));
        node.update(&format!("commit/{key}"), advance).await;
    }
}

async fn list_committed(node: &mut Node, keys: &Json<'static>) -> Json<'static> {
    let keys: Vec<String> = list(keys).iter().map(text).collect();
    let stored: Vec<String> = keys.iter().map(|key| format!("commit/{key}")).collect();
    let offsets = keys
        .into_iter()
        .zip(node.read_all(&stored).await)
        .filter(|(_, offset)| *offset != Json::Null);
    Json::Object(offsets.map(|(key, offset)| (key.into(), offset)).collect())
}

impl Solution for Log {
    async fn handle(&mut self, node: &mut Node, request: &Json<'static>) -> Option<String> {
        let field = |name| field(request, name);
        Some(match field("type").as_str()? {
            "send" => {
                let offset = self.append(node, &text(field("key")), field("msg")).await;
                format!(r#""type":"send_ok","offset":{offset}"#)
            }
            "poll" => {
                let logs = self.poll(node, field("offsets")).await;
                format!(r#""type":"poll_ok","msgs":{logs}"#)
            }
            "commit_offsets" => {
                commit(node, field("offsets")).await;
                r#""type":"commit_offsets_ok""#.into()
            }
            "list_committed_offsets" => {
                let offsets = list_committed(node, field("keys")).await;
                format!(r#""type":"list_committed_offsets_ok","offsets":{offsets}"#)
            }
            _ => return None,
        })
    }
}
