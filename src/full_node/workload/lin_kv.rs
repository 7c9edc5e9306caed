//! A linearizable key-value store (`lin-kv`).
//!
//! | request | reply |
//! |---|---|
//! | `read`, `key` | `read_ok`, `value`; error 20 if the key does not exist |
//! | `write`, `key`, `value` | `write_ok` |
//! | `cas`, `key`, `from`, `to` | `cas_ok` if the value changed from `from` to `to`; error 20 if the key does not exist, 22 if its value differs |
//!
//! With `"create_if_not_exists": true` a `cas` creates a missing key, as in Maelstrom's own
//! service.
//!
//! Keys and values are any JSON. All [spellings](Json::to_canonical) of one are equal.
//!
//! All requests are executed in [one order](crate::workload#one-order), so a read sees every write
//! that completed before it.

use std::sync::Arc;
use std::time::Duration;

use super::service::{OrderedService, Service, check_room};
use crate::item::Item;
use crate::item::spelling::{Equality, JsonMap};
use crate::item::verbatim::{self, Verbatim};
use crate::json::{self, Json, Object};
use crate::message::{self, ErrorCode, Fields, Refusal};
use crate::ordered::parts::group;

/// An upper bound on the punctuation around one key and its value, in bytes of JSON.
const KEY_OVERHEAD: usize = 8;

/// The workload.
pub type LinKv = OrderedService<Registers>;

/// The key-value map.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Registers {
    /// Copy-on-write: clones share the map.
    values: Arc<JsonMap<Verbatim>>,
    /// The total size of the keys and values.
    bytes: usize,
}

/// A request.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// Returns a key's value.
    Read(Verbatim),
    /// Sets a key's value.
    Write(Verbatim, Verbatim),
    /// Compare-and-set.
    Cas {
        /// The key.
        key: Verbatim,
        /// The expected current value.
        from: Verbatim,
        /// The new value.
        to: Verbatim,
        /// Whether to create the key if it is missing.
        creates: bool,
    },
}

impl Registers {
    /// The value of a key.
    pub(crate) fn get(&self, key: &Verbatim) -> Option<&Verbatim> {
        self.values.get(key)
    }

    /// Sets a key's value, unless that would make the store too large.
    fn set(&mut self, key: &Verbatim, value: &Verbatim) -> Result<(), Refusal> {
        let freed = self.get(key).map_or(0, |old| key.weight() + old.weight());
        let bytes = self.bytes - freed + key.weight() + value.weight();
        check_room(bytes)?;

        self.bytes = bytes;
        Arc::make_mut(&mut self.values).insert(key.clone(), value.clone());
        Ok(())
    }
}

impl FromIterator<(Verbatim, Verbatim)> for Registers {
    fn from_iter<I: IntoIterator<Item = (Verbatim, Verbatim)>>(registers: I) -> Registers {
        let mut values = JsonMap::default();
        for (key, value) in registers {
            values.insert(key, value);
        }

        let bytes = values
            .iter()
            .map(|(key, value)| key.weight() + value.weight())
            .sum();
        Registers {
            bytes,
            values: values.into(),
        }
    }
}

impl Service for Registers {
    type Command = Command;

    const REQUESTS: &'static [&'static str] = &["read", "write", "cas"];

    /// Maelstrom's `lin-kv` client waits ten times the one-way latency, and at least 1 s.
    fn client_timeout(round_trip: Duration) -> Duration {
        (round_trip * 5).max(Duration::from_secs(1))
    }

    fn read_request(kind: &str, body: Fields<'_>) -> Result<Command, Refusal> {
        let field =
            |name: &str| Verbatim::from_client(name, body.read(name, "any JSON value", Some)?);
        let key = field("key")?;

        Ok(match kind {
            "read" => Command::Read(key),
            "write" => Command::Write(key, field("value")?),
            _ => Command::Cas {
                key,
                from: field("from")?,
                to: field("to")?,
                creates: body.flag("create_if_not_exists")?,
            },
        })
    }

    fn execute(
        &mut self,
        command: &Command,
        equality: Equality,
        reply: &mut Object<'_>,
    ) -> Result<(), Refusal> {
        let (Command::Read(key) | Command::Write(key, _) | Command::Cas { key, .. }) = command;
        let stored_key = &self.values.resolve(key, equality);

        match command {
            Command::Read(_) => {
                let value = self.get(stored_key).ok_or_else(|| missing_key(key))?;
                reply.word("type", "read_ok");
                reply
                    .field("value")
                    .extend_from_slice(value.text().as_bytes());
            }
            Command::Write(_, value) => {
                self.set(stored_key, value)?;
                reply.word("type", "write_ok");
            }
            Command::Cas {
                from, to, creates, ..
            } => {
                // The write goes ahead if the value matches, or if a missing key may be created.
                match self.get(stored_key) {
                    None if !creates => return Err(missing_key(key)),
                    Some(value) if !equality.is_equal(value, from) => {
                        return Err(unexpected_value(value, from));
                    }
                    _ => self.set(stored_key, to)?,
                }
                reply.word("type", "cas_ok");
            }
        }
        Ok(())
    }

    fn keys(&self) -> u64 {
        self.values.len() as u64
    }

    fn into_parts(self) -> Vec<Registers> {
        let values = self
            .values
            .iter()
            .map(|(key, value)| (key.clone(), value.clone()));
        group(values, |(key, value)| {
            key.weight() + value.weight() + "[,],".len()
        })
        .collect()
    }

    fn add_part(&mut self, part: Registers) {
        self.bytes += part.bytes;
        let values = Arc::make_mut(&mut self.values);
        for (key, value) in part.values.iter() {
            values.insert(key.clone(), value.clone());
        }
    }
}

fn missing_key(key: &Verbatim) -> Refusal {
    Refusal {
        code: ErrorCode::KeyDoesNotExist,
        text: format!("key {} does not exist", clip(key)),
    }
}

fn unexpected_value(value: &Verbatim, expected: &Verbatim) -> Refusal {
    Refusal {
        code: ErrorCode::PreconditionFailed,
        text: format!("the value is {}, not {}", clip(value), clip(expected)),
    }
}

/// Truncates a long value for an error message.
fn clip(value: &Verbatim) -> String {
    message::clip(value.text())
}

/// `{"type":"write","key":1,"value":2}`, as the client sent it.
impl Item for Command {
    const WHAT: &'static str = "a read, a write or a cas";

    fn write(&self, out: &mut Vec<u8>) {
        let (kind, fields): (_, &[(_, &Verbatim)]) = match self {
            Command::Read(key) => ("read", &[("key", key)]),
            Command::Write(key, value) => ("write", &[("key", key), ("value", value)]),
            Command::Cas { key, from, to, .. } => {
                ("cas", &[("key", key), ("from", from), ("to", to)])
            }
        };

        json::object(out, |out| {
            out.word("type", kind);
            for (name, value) in fields {
                out.field(name).extend_from_slice(value.text().as_bytes());
            }
            if matches!(self, Command::Cas { creates: true, .. }) {
                out.value("create_if_not_exists", &Json::Bool(true));
            }
        });
    }

    fn read(json: &Json<'_>) -> Option<Command> {
        let body = Fields(json);
        Registers::read_request(body.text("type").ok()?, body).ok()
    }

    fn weight(&self) -> usize {
        match self {
            Command::Read(key) => key.weight(),
            Command::Write(key, value) => key.weight() + value.weight(),
            Command::Cas { key, from, to, .. } => key.weight() + from.weight() + to.weight(),
        }
    }
}

/// `[[key, value], ...]`
impl Item for Registers {
    const WHAT: &'static str = "keys with their values";

    fn write(&self, out: &mut Vec<u8>) {
        json::list(out, self.values.iter(), |(key, value), out| {
            verbatim::list([key.text(), value.text()], out);
        });
    }

    fn read(json: &Json<'_>) -> Option<Registers> {
        super::read_pairs(json)
    }

    fn weight(&self) -> usize {
        self.bytes + KEY_OVERHEAD * self.values.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::service::execute;
    use crate::workload::tests::read_item;

    /// Executes a request. Returns the reply body or the error code.
    fn run(registers: &mut Registers, body: &str) -> Result<String, ErrorCode> {
        let command = read_item(&format!("{{{body}}}"));
        let reply =
            execute(registers, &command, Equality::Value).map_err(|refusal| refusal.code)?;
        Ok(reply.text().to_owned())
    }

    #[test]
    fn cas_replaces_only_the_expected_value() {
        let mut registers = Registers::default();
        let cas = r#""type":"cas","key":"k","from":null,"to":[1]"#;
        assert_eq!(run(&mut registers, cas), Err(ErrorCode::KeyDoesNotExist));
        let write = r#""type":"write","key":"k","value":null"#;
        assert_eq!(
            run(&mut registers, write),
            Ok(r#"{"type":"write_ok"}"#.into())
        );
        assert_eq!(run(&mut registers, cas), Ok(r#"{"type":"cas_ok"}"#.into()));
        assert_eq!(run(&mut registers, cas), Err(ErrorCode::PreconditionFailed));
        let read = r#""type":"read","key":"k""#;
        let reply = r#"{"type":"read_ok","value":[1]}"#;
        assert_eq!(run(&mut registers, read), Ok(reply.into()));
    }

    #[test]
    fn cas_can_create_a_missing_key() {
        let mut registers = Registers::default();
        let cas = r#""type":"cas","key":1,"from":2,"to":3,"create_if_not_exists":true"#;
        assert_eq!(run(&mut registers, cas), Ok(r#"{"type":"cas_ok"}"#.into()));
        assert_eq!(run(&mut registers, cas), Err(ErrorCode::PreconditionFailed));
    }
}
