//! Maelstrom's *services*: built-in servers that a node can use as storage.
//!
//! | name | requests | guarantee |
//! |---|---|---|
//! | `lin-kv` | `read`, `write`, `cas` | each request sees every request that completed before it |
//! | `seq-kv` | the same | one order for all clients; reads may be stale, but never go backwards |
//! | `lww-kv` | the same | two replicas with separate clocks; on a merge, the later timestamp wins |
//! | `lin-tso` | `ts` | timestamps count up from 0 |
//!
//! The rules follow Maelstrom's `doc/services.md` and `src/maelstrom/service.clj`. Four of them are
//! surprising:
//!
//! - `seq-kv` first tries each request on an old state, and replies from there if nothing would
//!   change: a read, a failed `cas`, or a `write` of the same value. Any other request runs on the
//!   newest state, which catches the client up.
//! - Maelstrom's `seq-kv` keeps only 32 states, so it breaks its guarantee for infrequent clients:
//!   after 32 changes by others, their reads can go backwards. Here that happens only after
//!   [`Services::disable_monotonic_reads`].
//! - `lww-kv` ignores `create_if_not_exists`. Maelstrom's also discards every merge, so its
//!   replicas never converge. Here that happens only after [`Services::disable_merging`].
//! - A missing `key`, `value`, `from` or `to` is null, and null is a value like any other.
//!
//! One rule differs. Maelstrom's services ignore unknown requests, while ours reply with error 10
//! so that the node can report the problem.

use std::collections::BTreeMap;

use crate::support::rng::Rng;
use hubcast::json::Json;
use hubcast::message::ErrorCode::{self, KeyDoesNotExist, NotSupported, PreconditionFailed};

/// Services are identified by their index in this list.
pub const NAMES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

/// How many states `seq-kv` keeps, as in Maelstrom.
const STATES: u64 = 32;

/// How many replicas `lww-kv` has. Maelstrom's code uses 2, although its documentation says 5.
const REPLICAS: usize = 2;

/// A reply's fields, without `in_reply_to`.
pub type Reply = Vec<(&'static str, Json<'static>)>;

/// A `seq-kv` reply based on an outdated value.
#[derive(Clone, Debug, PartialEq)]
pub struct StaleRead {
    /// The `msg_id` of the client's request.
    pub request: Json<'static>,
    /// The key's value in the old state; `None` if the key did not exist.
    pub shown: Option<Json<'static>>,
    /// The key's value in the newest state.
    pub newest: Option<Json<'static>>,
}

/// The four services. They have no clock and do no I/O, so the replies depend only on the seed and
/// the sequence of requests.
#[derive(Debug)]
pub struct Services {
    lin: Versions,
    seq: Versions,
    seq_clients: BTreeMap<String, SeqClient>,
    seed: u64,
    /// Whether `seq-kv` reads never go backwards.
    has_monotonic_reads: bool,
    /// The last `seq-kv` reply per client and key, if it was stale.
    stale_reads: BTreeMap<(String, String), StaleRead>,
    replicas: [Replica; REPLICAS],
    /// Whether the replicas of `lww-kv` merge.
    is_merging: bool,
    /// The next `lin-tso` timestamp.
    next_time: i64,
    rng: Rng,
}

/// Formats a JSON key for use in prose, such as `"sum"` or `key 7`.
pub fn describe_key(key: &str) -> String {
    if key.starts_with('"') {
        key.into()
    } else {
        format!("key {key}")
    }
}

impl Services {
    pub fn new(seed: u64) -> Services {
        Services {
            lin: Versions::default(),
            seq: Versions::default(),
            seq_clients: BTreeMap::new(),
            seed,
            has_monotonic_reads: true,
            stale_reads: BTreeMap::new(),
            replicas: Default::default(),
            is_merging: true,
            next_time: 0,
            rng: Rng::new(seed, "services"),
        }
    }

    /// Lets `seq-kv` reads go backwards, as in Maelstrom.
    ///
    /// Maelstrom draws a state between the client's last one and the newest. It keeps only the
    /// newest 32 in a ring, so an index that is too old wraps around to another state. It then
    /// remembers the drawn index for the client, rather than the state actually read.
    pub fn disable_monotonic_reads(&mut self) {
        self.has_monotonic_reads = false;
    }

    /// Stops `lww-kv` replicas from merging, as in Maelstrom.
    pub fn disable_merging(&mut self) {
        self.is_merging = false;
    }

    /// The outstanding stale `seq-kv` reads, with their client and JSON key. An entry is removed
    /// once the client sees the key's newest value.
    pub fn stale_reads(&self) -> impl Iterator<Item = (&str, &str, &StaleRead)> {
        self.stale_reads
            .iter()
            .map(|((client, key), read)| (client.as_str(), key.as_str(), read))
    }

    /// Whether the last reply to this request came from an old state.
    pub fn was_stale(&self, service: usize, client: &str, body: &Json<'_>) -> bool {
        let slot = || (client.to_owned(), text_of(body, "key"));
        NAMES[service] == "seq-kv" && self.stale_reads.contains_key(&slot())
    }

    /// Handles a request from `client`. `service` is an index into [`NAMES`].
    pub fn reply(&mut self, service: usize, client: &str, body: &Json<'_>) -> Reply {
        let kind = body.get("type").and_then(Json::as_str).unwrap_or_default();
        match (NAMES[service], kind) {
            ("lin-kv", "read" | "write" | "cas") => self.lin.change(body),
            ("seq-kv", "read" | "write" | "cas") => self.handle_seq_kv(client, body),
            ("lww-kv", "read" | "write" | "cas") => self.handle_lww_kv(body),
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

    /// Tries a request on a random old state. If it changes nothing there, that reply stands, even
    /// if it is stale. Otherwise the request runs on the newest state.
    fn handle_seq_kv(&mut self, client: &str, body: &Json<'_>) -> Reply {
        let state = self.draw_seq_state(client);
        let key = text_of(body, "key");
        let old_value = self.seq.value_at(&key, state);
        let (written, reply) = evaluate(body, old_value, Creation::OnRequest);

        let is_change =
            written.is_some_and(|new| old_value.is_none_or(|old| !are_equal(old, &new)));
        if is_change {
            let reply = self.seq.change(body);
            self.seq_client(client).last_state = self.seq.newest;
            self.stale_reads.remove(&(client.to_owned(), key));
            return reply;
        }

        // Remember a stale reply, so that the testbed can point to it later.
        let newest_value = self.seq.value_at(&key, self.seq.newest);
        if old_value == newest_value {
            self.stale_reads.remove(&(client.to_owned(), key));
        } else {
            let read = StaleRead {
                request: field(body, "msg_id"),
                shown: old_value.cloned(),
                newest: newest_value.cloned(),
            };
            self.stale_reads.insert((client.to_owned(), key), read);
        }
        reply
    }

    /// Moves a `seq-kv` client to a random state between its last one and the newest. Returns the
    /// state that it reads, which differs only if the drawn one is no longer kept.
    fn draw_seq_state(&mut self, client: &str) -> u64 {
        let newest = self.seq.newest;
        let oldest_allowed = if self.has_monotonic_reads {
            self.seq.oldest()
        } else {
            0
        };

        let client = self.seq_client(client);
        let first = client.last_state.max(oldest_allowed);
        client.last_state = first + client.rng.below(newest - first + 1);

        // Maelstrom keeps its states in a ring, so a number that is too old wraps around.
        newest - (newest - client.last_state) % STATES
    }

    fn seq_client(&mut self, name: &str) -> &mut SeqClient {
        let client = self.seq_clients.entry(name.to_owned());
        client.or_insert_with(|| SeqClient {
            last_state: 0,
            rng: Rng::new(self.seed, name),
        })
    }

    /// Merges one random replica into another, and then applies the request to a random replica.
    fn handle_lww_kv(&mut self, body: &Json<'_>) -> Reply {
        let mut any = || self.rng.below(REPLICAS as u64) as usize;
        let [from, to, replica] = [any(), any(), any()];
        if self.is_merging {
            let source = self.replicas[from].clone();
            self.replicas[to].merge(source);
        }
        self.replicas[replica].change(body)
    }
}

/// What `seq-kv` remembers about a client.
#[derive(Debug)]
struct SeqClient {
    /// The number of the last state that it has seen.
    last_state: u64,
    /// Each client has its own, so stories are reproducible even when requests race.
    rng: Rng,
}

/// A store that keeps its last [`STATES`] states.
#[derive(Debug, Default)]
struct Versions {
    /// The newest state's number.
    newest: u64,
    /// Each key's values, tagged with the state that wrote them.
    keys: BTreeMap<String, Vec<(u64, Json<'static>)>>,
}

impl Versions {
    fn value_at(&self, key: &str, state: u64) -> Option<&Json<'static>> {
        self.keys
            .get(key)?
            .iter()
            .rfind(|(first, _)| *first <= state)
            .map(|(_, value)| value)
    }

    /// The number of the oldest state that is kept.
    fn oldest(&self) -> u64 {
        self.newest.saturating_sub(STATES - 1)
    }

    /// Applies a request to the newest state, which creates the next state.
    fn change(&mut self, body: &Json<'_>) -> Reply {
        let key = text_of(body, "key");
        let current = self.value_at(&key, self.newest);
        let (value, reply) = evaluate(body, current, Creation::OnRequest);
        self.newest += 1;

        let oldest = self.oldest();
        if let Some(value) = value {
            let values = self.keys.entry(key).or_default();
            values.push((self.newest, value));
            // Keep the value that was current in the oldest state.
            let old = values.iter().filter(|(first, _)| *first <= oldest).count();
            values.drain(..old.saturating_sub(1));
        }
        reply
    }
}

/// An `lww-kv` replica and its Lamport clock.
#[derive(Clone, Debug, Default)]
struct Replica {
    clock: u64,
    /// Each key's timestamp and value.
    keys: BTreeMap<String, (u64, Json<'static>)>,
}

impl Replica {
    fn merge(&mut self, other: Replica) {
        self.clock = self.clock.max(other.clock);
        for (key, (time, value)) in other.keys {
            // On a tie, the other replica wins, as in Maelstrom.
            let own = self.keys.get(&key);
            if own.is_none_or(|(own_time, _)| *own_time <= time) {
                self.keys.insert(key, (time, value));
            }
        }
    }

    fn change(&mut self, body: &Json<'_>) -> Reply {
        let key = text_of(body, "key");
        let current = self.keys.get(&key).map(|(_, value)| value);
        let (value, reply) = evaluate(body, current, Creation::Never);
        if let Some(value) = value {
            self.keys.insert(key, (self.clock, value));
            self.clock += 1;
        }
        reply
    }
}

/// Whether a `cas` (compare-and-set) creates a key that does not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Creation {
    /// Only if the request has `create_if_not_exists`.
    OnRequest,
    Never,
}

/// Evaluates a `read`, `write` or `cas` against a key's `current` value. Returns the value to
/// write, if any, and the reply.
///
/// `current` is `None` if the key does not exist. `creation` says whether the service lets a `cas`
/// with `create_if_not_exists` create the key.
fn evaluate(
    body: &Json<'_>,
    current: Option<&Json<'static>>,
    creation: Creation,
) -> (Option<Json<'static>>, Reply) {
    let missing = || (None, error(KeyDoesNotExist, "key does not exist".into()));
    match (body.get("type").and_then(Json::as_str), current) {
        (Some("write"), _) => (Some(field(body, "value")), vec![("type", word("write_ok"))]),
        (Some("cas"), Some(value)) if !are_equal(&field(body, "from"), value) => {
            let text = format!("current value {value} is not {}", field(body, "from"));
            (None, error(PreconditionFailed, text))
        }
        (Some("cas"), current) => {
            let create = field(body, "create_if_not_exists");
            // Maelstrom is written in Clojure, where every value except null and false is true.
            let asks_to_create = !matches!(create, Json::Null | Json::Bool(false));
            let may_create = asks_to_create && creation == Creation::OnRequest;
            if current.is_none() && !may_create {
                return missing();
            }
            (Some(field(body, "to")), vec![("type", word("cas_ok"))])
        }
        // Callers pass on no other type, so the rest are reads.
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

fn error(code: ErrorCode, text: String) -> Reply {
    let text = Json::String(text.into());
    vec![
        ("type", word("error")),
        ("code", Json::Int(code as i64)),
        ("text", text),
    ]
}

/// A request's field, or null if it is missing.
fn field(body: &Json<'_>, name: &str) -> Json<'static> {
    // Equal values must compare equal, however the node has spelled them.
    let canonical = |value: &Json<'_>| value.to_canonical().to_static();
    body.get(name).map_or(Json::Null, canonical)
}

fn text_of(body: &Json<'_>, name: &str) -> String {
    unsign_zeros(&field(body, name)).to_string()
}

/// Compares two canonical values as Clojure does, to which `-0.0` equals `0.0`.
fn are_equal(one: &Json<'static>, other: &Json<'static>) -> bool {
    one == other || unsign_zeros(one) == unsign_zeros(other)
}

/// Replaces each `-0.0` in a canonical value with `0.0`.
fn unsign_zeros(value: &Json<'static>) -> Json<'static> {
    match value {
        Json::Number(text) if text == "-0.0" => Json::Number("0.0".into()),
        Json::Array(elements) => Json::Array(elements.iter().map(unsign_zeros).collect()),
        Json::Object(members) => {
            let unsigned = members
                .iter()
                .map(|(name, it)| (name.clone(), unsign_zeros(it)));
            Json::Object(unsigned.collect())
        }
        _ => value.clone(),
    }
}

#[cfg(test)]
mod tests;
