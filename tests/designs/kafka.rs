//! Nodes for `kafka`.
//!
//! No design answers `commit_offsets` with a definite error. The client has moved on by then, and
//! Jepsen would discard its poll, and so count those messages as skipped.

#[path = "kit.rs"]
mod kit;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use kit::{CONFLICT, Json, NOT_SUPPORTED, Reply, Request, TIMEOUT, UNAVAILABLE};
use kit::{all, body, object, try_all};

type Node = &'static kit::Node<State>;

const STORE: &str = "lin-kv";

/// How long `kafka-cached` keeps a copy of a log.
const COPY_TIME: Duration = Duration::from_millis(100);

#[derive(Default)]
struct State {
    /// For the designs without a service: the messages, by key and offset, and the commits.
    logs: BTreeMap<String, BTreeMap<i64, Json>>,
    commits: Json,
    /// For `kafka-cached`: each log, and when it was fetched.
    copies: BTreeMap<String, (Instant, Json)>,
    /// For `kafka-slots`: each key's lowest offset that may be free.
    ends: BTreeMap<String, i64>,
}

pub fn main() -> std::io::Result<()> {
    kit::run(async |_| {}, handle)
}

async fn handle(node: Node, request: &Request) -> Reply {
    match node.design.as_str() {
        "kafka-cas" | "kafka-cached" | "kafka-once" | "kafka-slots" | "kafka-blind" => {
            in_store(node, request).await
        }
        "kafka-pushed" if request.kind() == "poll" => in_memory(node, &request.body),
        "kafka-owners" | "kafka-leader" | "kafka-pushed" => route(node, request).await,
        "kafka-alone" => in_memory(node, &request.body),
        _ => Err(NOT_SUPPORTED),
    }
}

/// The reply to a poll, from each key's `[offset, message]` pairs.
fn polled<'a>(logs: impl IntoIterator<Item = (&'a String, Json)>) -> Json {
    let logs = logs.into_iter().filter(|it| !it.1.items().is_empty());
    let logs = logs.map(|(key, pairs)| (key.clone(), pairs));
    object().with("msgs", Json::Object(logs.collect()))
}

/// The reply to `list_committed_offsets`.
fn listed(offsets: impl IntoIterator<Item = (String, Json)>) -> Json {
    let offsets = offsets.into_iter().filter(|it| it.1 != Json::Null);
    object().with("offsets", Json::Object(offsets.collect()))
}

fn pair(offset: i64, message: &Json) -> Json {
    Json::from_iter([&offset.into(), message])
}

fn raises(committed: &Json, offset: &Json) -> bool {
    *committed == Json::Null || committed.int() < offset.int()
}

async fn in_store(node: Node, request: &Request) -> Reply {
    let offsets = request.body["offsets"].fields();
    match request.kind() {
        "send" if node.is("kafka-slots") => fill_slot(node, request).await,
        "send" => append(node, request).await,
        "poll" => {
            let logs = offsets.iter().map(async |(key, from)| {
                let pairs = match node.is("kafka-slots") {
                    true => read_slots(node, request, key, from.int()).await?,
                    false => read_list(node, key, from.int()).await?,
                };
                Ok((key, pairs))
            });
            Ok(polled(try_all(logs).await?))
        }
        "commit_offsets" => {
            try_all(offsets.iter().map(|it| commit(node, request, &it.0, &it.1))).await?;
            Ok(object())
        }
        _ => {
            let keys = request.body["keys"].texts();
            let read = |key| node.read(STORE, &format!("commit-{key}"));
            let offsets = try_all(keys.iter().map(read)).await?;
            Ok(listed(keys.into_iter().zip(offsets)))
        }
    }
}

/// Appends to the key's list. A message's position is its offset.
async fn append(node: Node, request: &Request) -> Reply {
    let name = format!("log-{}", request.body["key"].text());
    let add = |log: &Json| log.plus(&request.body["msg"]);
    let log = if node.is("kafka-blind") {
        // Broken: this overwrites a simultaneous send.
        let log = add(&node.read(STORE, &name).await?);
        node.write(STORE, &name, &log).await?;
        log
    } else if node.is("kafka-once") {
        // A send may be rejected after one lost race, unlike a commit.
        let old = node.read(STORE, &name).await?;
        let has_won = node.cas(STORE, &name, &old, &add(&old)).await?;
        has_won.then(|| add(&old)).ok_or(CONFLICT)?
    } else {
        node.update(request, (STORE, &name), add).await?
    };
    Ok(object().with("offset", log.items().len() - 1))
}

async fn read_list(node: Node, key: &str, from: i64) -> Reply {
    let copy = node.state().copies.get(key).cloned();
    let log = match copy {
        Some((time, log)) if node.is("kafka-cached") && time.elapsed() < COPY_TIME => log,
        _ => {
            let log = node.read(STORE, &format!("log-{key}")).await?;
            let copy = (Instant::now(), log.clone());
            node.state().copies.insert(key.into(), copy);
            log
        }
    };
    let pairs = (0..).zip(log.items()).skip(from as usize);
    Ok(pairs.map(|(offset, it)| pair(offset, it)).collect())
}

/// Tries one slot after another, so that the log has no gaps.
async fn fill_slot(node: Node, request: &Request) -> Reply {
    let (key, message) = (request.body["key"].text(), &request.body["msg"]);
    let fill = async {
        while request.has_time() {
            let offset = *node.state().ends.entry(key.into()).or_default();
            let slot = format!("slot-{key}-{offset}");
            let has_won = node.cas(STORE, &slot, &Json::Null, message).await?;
            note_slot(node, key, offset);
            if has_won {
                return Ok(object().with("offset", offset));
            }
        }
        Err(UNAVAILABLE)
    };
    node.locked(key, fill).await
}

async fn read_slots(node: Node, request: &Request, key: &str, from: i64) -> Reply {
    let mut pairs = Vec::new();
    for offset in (from..).take_while(|_| request.has_time()) {
        match node.read(STORE, &format!("slot-{key}-{offset}")).await? {
            Json::Null => break,
            message => pairs.push(pair(offset, &message)),
        }
        note_slot(node, key, offset);
    }
    Ok(Json::Array(pairs))
}

/// Remembers that a slot is taken.
fn note_slot(node: Node, key: &str, offset: i64) {
    let mut state = node.state();
    let end = state.ends.entry(key.into()).or_default();
    *end = (offset + 1).max(*end);
}

async fn commit(node: Node, request: &Request, key: &str, offset: &Json) -> Result<(), i64> {
    let name = format!("commit-{key}");
    while request.has_time() {
        let old = node.read(STORE, &name).await?;
        if !raises(&old, offset) || node.cas(STORE, &name, &old, offset).await? {
            return Ok(());
        }
    }
    Err(TIMEOUT)
}

fn owner(node: Node, key: &str) -> &'static str {
    match node.is("kafka-owners") {
        true => &node.nodes[key.bytes().map(usize::from).sum::<usize>() % node.nodes.len()],
        false => node.leader(),
    }
}

/// Gives each owner its part of a client's request, and joins the replies.
async fn route(node: Node, request: &Request) -> Reply {
    let ask = async |owner: &str, part: Json| match owner == node.id {
        true => in_memory(node, &part),
        false => node.call(owner, part).await,
    };
    if node.nodes.contains(&request.src) {
        return in_memory(node, &request.body);
    } else if request.kind() == "send" {
        let owner = owner(node, request.body["key"].text());
        return ask(owner, request.body.clone()).await;
    }

    let mut parts = BTreeMap::<&str, Json>::new();
    let empty = || body(request.kind());
    for (key, offset) in request.body["offsets"].fields() {
        let part = parts.entry(owner(node, key)).or_insert_with(empty);
        part.set("offsets", part["offsets"].clone().with(key, offset));
    }
    for key in request.body["keys"].items() {
        let part = parts.entry(owner(node, key.text())).or_insert_with(empty);
        part.set("keys", part["keys"].plus(key));
    }

    let replies = all(parts.into_iter().map(|(owner, part)| ask(owner, part))).await;
    let joined = |name: &'static str| {
        let replies = replies.iter().flatten();
        replies.flat_map(move |it| it[name].fields())
    };
    match request.kind() {
        // A poll may omit the keys of an owner that is out of reach.
        "poll" => Ok(polled(joined("msgs").map(|it| (&it.0, it.1.clone())))),
        _ if replies.iter().any(Result::is_err) => Err(TIMEOUT),
        "commit_offsets" => Ok(object()),
        _ => Ok(listed(joined("offsets").cloned())),
    }
}

fn in_memory(node: Node, request: &Json) -> Reply {
    let state = &mut *node.state();
    let (key, offsets) = (request["key"].text(), request["offsets"].fields());
    match request["type"].text() {
        "send" => {
            let log = state.logs.entry(key.into()).or_default();
            let offset = log.len() as i64;
            log.insert(offset, request["msg"].clone());
            let entry = body("entry").with("key", key).with("offset", offset);
            replicate(node, entry.with("msg", &request["msg"]));
            return Ok(object().with("offset", offset));
        }
        "entry" => {
            let log = state.logs.entry(key.into()).or_default();
            log.insert(request["offset"].int(), request["msg"].clone());
        }
        // A follower's log can have a gap, at which the poll stops.
        "poll" => {
            return Ok(polled(offsets.iter().map(|(key, from)| {
                let entry = |offset| Some(pair(offset, state.logs.get(key)?.get(&offset)?));
                (key, (from.int()..).map_while(entry).collect())
            })));
        }
        "commit_offsets" => {
            for (key, offset) in offsets {
                if raises(&state.commits[key.as_str()], offset) {
                    state.commits.set(key, offset);
                }
            }
        }
        "list_committed_offsets" => {
            let commit = |key: String| (key.clone(), state.commits[key.as_str()].clone());
            return Ok(listed(request["keys"].texts().into_iter().map(commit)));
        }
        _ => {}
    }
    Ok(object())
}

fn replicate(node: Node, entry: Json) {
    if node.is("kafka-pushed") {
        for peer in node.peers() {
            node.spawn(node.deliver(peer, entry.clone()));
        }
    } else if !node.is("kafka-alone") {
        node.back_up(&entry);
    }
}
