//! Maelstrom's services: servers that a node can use as storage.
//!
//! | name | requests | guarantee |
//! |---|---|---|
//! | `lin-kv` | `read`, `write`, `cas` | each request sees all earlier answered requests |
//! | `seq-kv` | the same | one order for all clients; a client may see an old state, and never one older than it has seen |
//! | `lww-kv` | the same | two replicas, each with its own clock; when they merge, the value with the later time wins |
//! | `lin-tso` | `ts` | each answer is larger than the one before, from 0 |
//!
//! The rules are those of Maelstrom's `doc/services.md` and `src/maelstrom/service.clj`. Four of
//! them are surprising:
//!
//! - `seq-kv` first tries a request on an old state. If the request changes nothing there, the old
//!   state answers. Such requests are a read, a `cas` that fails, and a `write` of the present
//!   value. Every other request happens on the newest state, and its client has then seen that.
//! - Maelstrom's `seq-kv` stores 32 states, and breaks its guarantee for a client that seldom sends
//!   a request. After 32 changes by others, such a client can see older states than before. Here
//!   this happens only after [`Services::disable_monotonic_reads`].
//! - `lww-kv` ignores `create_if_not_exists`. Maelstrom's also discards every merge, so its replicas
//!   never converge. Here that happens only after [`Services::disable_merging`].
//! - A missing `key`, `value`, `from` or `to` is null, and null is a value like any other.
//!
//! One rule differs. Maelstrom's services do not answer unknown requests. Here the error 10 answers
//! them, so that the node can report the reason.

use std::collections::BTreeMap;

use crate::world::rng::Rng;
use hubcast::json::Json;
use hubcast::message::ErrorCode::{self, KeyDoesNotExist, NotSupported, PreconditionFailed};

/// The services' names. The other functions refer to a service by its index here.
pub const NAMES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

/// How many states `seq-kv` stores. The number is Maelstrom's.
const STATES: u64 = 32;

/// How many replicas `lww-kv` has. Maelstrom's code has 2, its documentation says 5.
const REPLICAS: usize = 2;

/// The fields of an answer's body, without `in_reply_to`.
pub type Answer = Vec<(&'static str, Json<'static>)>;

/// An answer of `seq-kv` from an old state in which the key had another value than in the newest
/// state.
#[derive(Clone, Debug, PartialEq)]
pub struct OldAnswer {
    /// The `msg_id` of the client's request.
    pub request: Json<'static>,
    /// The key's value in the old state; `None` if the key did not exist.
    pub shown: Option<Json<'static>>,
    /// The key's value in the newest state.
    pub newest: Option<Json<'static>>,
}

/// The four services. They have no clock and no I/O: the same seed and the same requests in the
/// same order lead to the same answers.
#[derive(Debug)]
pub struct Services {
    lin: Versions,
    seq: Versions,
    /// The number of the state that each client of `seq-kv` has seen last. Each has its own random
    /// numbers, so that a story repeats even if two nodes' requests race.
    seen: BTreeMap<String, (u64, Rng)>,
    seed: u64,
    /// Whether a client of `seq-kv` never sees an older state than before.
    has_monotonic_reads: bool,
    /// For each client and key of `seq-kv`, the last answer if it was old.
    old_answers: BTreeMap<(String, String), OldAnswer>,
    replicas: [Replica; REPLICAS],
    /// Whether the replicas of `lww-kv` merge.
    is_merging: bool,
    /// The next answer of `lin-tso`.
    next_time: i64,
    rng: Rng,
}

/// The key of a value in words, such as `"sum"` or `key 7`, from its JSON text.
pub fn key_in_words(key: &str) -> String {
    match key.starts_with('"') {
        true => key.into(),
        false => format!("key {key}"),
    }
}

impl Services {
    /// Creates the services, without any data.
    pub fn new(seed: u64) -> Services {
        Services {
            lin: Versions::default(),
            seq: Versions::default(),
            seen: BTreeMap::new(),
            seed,
            has_monotonic_reads: true,
            old_answers: BTreeMap::new(),
            replicas: Default::default(),
            is_merging: true,
            next_time: 0,
            rng: Rng::new(seed, "services"),
        }
    }

    /// From now on a client of `seq-kv` can see older states than before, as in Maelstrom.
    ///
    /// Maelstrom draws a state's number between the last one that the client has seen and the
    /// newest one. It stores only the newest 32 states in a ring, and a number that is too old
    /// leads to another state of the ring. The client counts as having seen the number that was
    /// drawn, not the state that answered.
    pub fn disable_monotonic_reads(&mut self) {
        self.has_monotonic_reads = false;
    }

    /// From now on each replica of `lww-kv` knows only the writes that it handled, as in Maelstrom.
    pub fn disable_merging(&mut self) {
        self.is_merging = false;
    }

    /// The last answers of `seq-kv` that were old: each with the client, the key as JSON text, and
    /// the answer. An answer is removed when the client sees the key's newest value.
    pub fn old_answers(&self) -> impl Iterator<Item = (&str, &str, &OldAnswer)> {
        let answers = self.old_answers.iter();
        answers.map(|((client, key), answer)| (client.as_str(), key.as_str(), answer))
    }

    /// Whether the last answer of `service` to this request came from an old state.
    pub fn was_stale(&self, service: usize, client: &str, body: &Json<'_>) -> bool {
        let place = || (client.to_owned(), text_of(body, "key"));
        NAMES[service] == "seq-kv" && self.old_answers.contains_key(&place())
    }

    /// The answer of `service`, an index in [`NAMES`], to a message from `client` with this `body`.
    pub fn answer(&mut self, service: usize, client: &str, body: &Json<'_>) -> Answer {
        let kind = body.get("type").and_then(Json::as_str).unwrap_or_default();
        match (NAMES[service], kind) {
            ("lin-kv", "read" | "write" | "cas") => self.lin.change(body),
            ("seq-kv", "read" | "write" | "cas") => self.answer_seq_kv(client, body),
            ("lww-kv", "read" | "write" | "cas") => self.answer_lww_kv(body),
            ("lin-tso", "ts") => {
                let time = Json::Int(self.next_time);
                self.next_time += 1;
                vec![("type", word("ts_ok")), ("ts", time)]
            }
            (name, _) => {
                let supported = match name {
                    "lin-tso" => "ts",
                    _ => "read, write and cas",
                };
                let text = format!(
                    "{name} supports {supported}, not {kind}; in Maelstrom there is no answer"
                );
                error(NotSupported, text)
            }
        }
    }

    fn answer_seq_kv(&mut self, client: &str, body: &Json<'_>) -> Answer {
        let newest = self.seq.newest;
        let oldest = newest.saturating_sub(STATES - 1);
        let create = || (0, Rng::new(self.seed, client));
        let (seen, rng) = self.seen.entry(client.to_owned()).or_insert_with(create);
        let first = match self.has_monotonic_reads {
            true => (*seen).max(oldest),
            false => *seen,
        };
        let drawn = first + rng.below(newest - first + 1);
        // A number that is too old leads to another state of the ring.
        let state = newest - (newest - drawn) % STATES;
        let key = text_of(body, "key");
        let current = self.seq.value_at(&key, state);
        let (value, answer) = evaluate(body, current, true);
        let place = (client.to_owned(), key);
        if value.is_none() || value.as_ref() == current {
            *seen = drawn;
            let latest = self.seq.value_at(&place.1, newest);
            if current == latest {
                self.old_answers.remove(&place);
            } else {
                let answer = OldAnswer {
                    request: field(body, "msg_id"),
                    shown: current.cloned(),
                    newest: latest.cloned(),
                };
                self.old_answers.insert(place, answer);
            }
            return answer;
        }
        let answer = self.seq.change(body);
        *seen = self.seq.newest;
        self.old_answers.remove(&place);
        answer
    }

    fn answer_lww_kv(&mut self, body: &Json<'_>) -> Answer {
        let mut any = || self.rng.below(REPLICAS as u64) as usize;
        let [from, to, replica] = [any(), any(), any()];
        if self.is_merging {
            let source = self.replicas[from].clone();
            self.replicas[to].merge(source);
        }
        self.replicas[replica].change(body)
    }
}

/// A store with its newest [`STATES`] states.
#[derive(Debug, Default)]
struct Versions {
    /// The newest state's number.
    newest: u64,
    /// The values of each key, each with the number of the first state that has it.
    keys: BTreeMap<String, Vec<(u64, Json<'static>)>>,
}

impl Versions {
    /// The value of `key` in this state.
    fn value_at(&self, key: &str, state: u64) -> Option<&Json<'static>> {
        let values = self.keys.get(key)?.iter();
        Some(&values.rev().find(|(first, _)| *first <= state)?.1)
    }

    /// Applies a request to the newest state, which creates the next state.
    fn change(&mut self, body: &Json<'_>) -> Answer {
        let key = text_of(body, "key");
        let (value, answer) = evaluate(body, self.value_at(&key, self.newest), true);
        self.newest += 1;
        if let Some(value) = value {
            let values = self.keys.entry(key).or_default();
            values.push((self.newest, value));
            // The oldest state still needs the last one of the values that are too old.
            let oldest = self.newest.saturating_sub(STATES - 1);
            let old = values.iter().filter(|(first, _)| *first <= oldest).count();
            values.drain(..old.saturating_sub(1));
        }
        answer
    }
}

/// A replica of `lww-kv` with its Lamport clock.
#[derive(Clone, Debug, Default)]
struct Replica {
    clock: u64,
    keys: BTreeMap<String, (u64, Json<'static>)>,
}

impl Replica {
    fn merge(&mut self, other: Replica) {
        self.clock = self.clock.max(other.clock);
        for (key, theirs) in other.keys {
            // If the times are equal, the other replica's value wins, as in Maelstrom.
            if self.keys.get(&key).is_none_or(|own| own.0 <= theirs.0) {
                self.keys.insert(key, theirs);
            }
        }
    }

    fn change(&mut self, body: &Json<'_>) -> Answer {
        let key = text_of(body, "key");
        let current = self.keys.get(&key).map(|(_, value)| value);
        let (value, answer) = evaluate(body, current, false);
        if let Some(value) = value {
            self.keys.insert(key, (self.clock, value));
            self.clock += 1;
        }
        answer
    }
}

/// Evaluates a request for a key with this value. Returns the value to write, if there is one, and
/// the answer.
fn evaluate(
    body: &Json<'_>,
    current: Option<&Json<'static>>,
    is_creation_allowed: bool,
) -> (Option<Json<'static>>, Answer) {
    let missing = || (None, error(KeyDoesNotExist, "key does not exist".into()));
    match (body.get("type").and_then(Json::as_str), current) {
        (Some("write"), _) => (Some(field(body, "value")), vec![("type", word("write_ok"))]),
        (Some("cas"), Some(value)) if field(body, "from") != *value => {
            let text = format!("current value {value} is not {}", field(body, "from"));
            (None, error(PreconditionFailed, text))
        }
        (Some("cas"), current) => {
            let create = field(body, "create_if_not_exists");
            // As in Clojure, every value except null and false is true.
            let is_creating =
                is_creation_allowed && !matches!(create, Json::Null | Json::Bool(false));
            if current.is_none() && !is_creating {
                return missing();
            }
            (Some(field(body, "to")), vec![("type", word("cas_ok"))])
        }
        (_, Some(value)) => (
            None,
            vec![("type", word("read_ok")), ("value", value.clone())],
        ),
        (_, None) => missing(),
    }
}

fn word(word: &'static str) -> Json<'static> {
    Json::String(word.into())
}

fn error(code: ErrorCode, text: String) -> Answer {
    let text = Json::String(text.into());
    vec![
        ("type", word("error")),
        ("code", Json::Int(code as i64)),
        ("text", text),
    ]
}

/// A field of a request; null if the request does not have it.
fn field(body: &Json<'_>, name: &str) -> Json<'static> {
    body.get(name).map_or(Json::Null, normalize)
}

/// A field of a request as JSON text.
fn text_of(body: &Json<'_>, name: &str) -> String {
    field(body, name).to_string()
}

/// The value with the members of its objects sorted by name and without duplicates, so that equal
/// objects have equal text. A number that is no integer equals only the same text.
fn normalize(json: &Json<'_>) -> Json<'static> {
    match json {
        Json::Array(elements) => Json::Array(elements.iter().map(normalize).collect()),
        Json::Object(members) => {
            let members = members.iter();
            let by_name: BTreeMap<String, Json<'static>> = members
                .map(|(name, value)| (name.to_string(), normalize(value)))
                .collect();
            let members = by_name.into_iter();
            Json::Object(members.map(|(name, value)| (name.into(), value)).collect())
        }
        other => other.to_static(),
    }
}

#[cfg(test)]
mod tests;
