//! The state machine that assigns each message its key's next offset.

use super::Command;
use super::key_map::KeyMap;
use crate::item::Item;
use crate::json::{self, Json};
use crate::limits::Limit;
use crate::ordered::parts::group;
use crate::ordered::{AppliedCommands, Origin, StateMachine};

/// The most that follows a key in JSON, in bytes: a colon, up to 19 digits and a comma.
const KEY_OVERHEAD: usize = 21;

/// Each key's next offset, and the messages already assigned one.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Offsets {
    next: KeyMap<u64>,
    /// An upper bound on the JSON size of `next`.
    bytes: usize,
    assigned: AppliedCommands,
}

impl Offsets {
    /// The offset that a key's next message will get.
    pub(super) fn next_offset(&self, key: &str) -> u64 {
        self.next.get(key).copied().unwrap_or(0)
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &str> {
        self.next.iter().map(|(key, _)| key)
    }
}

impl StateMachine for Offsets {
    type Command = Command;
    type Output = u64;

    const WAITING: &'static str = "sends are already waiting for offsets";
    const WAITING_BYTES: Limit = Limit::WaitingSendBytes;

    /// Assigns a message its offset. Returns `None` if it already has one.
    fn apply(&mut self, command: &Command) -> Option<u64> {
        let is_new = self.assigned.insert(command.origin);
        if !is_new {
            return None;
        }

        let next = self.next.value_mut(&command.key);
        let is_new_key = *next == 0;
        if is_new_key {
            self.bytes += key_weight(&command.key);
        }

        let offset = command.min_offset.max(*next);
        *next = json::MAX_COUNT.min(offset + 1);
        Some(offset)
    }

    fn origin(command: &Command) -> Origin {
        command.origin
    }

    fn has_applied(&self, command: &Command) -> bool {
        self.assigned.contains(command.origin)
    }

    fn into_parts(self) -> Vec<Offsets> {
        let assigned = self.assigned.into_parts().map(|assigned| Offsets {
            assigned,
            ..Offsets::default()
        });
        let keys = self.next.iter().map(|(key, next)| (key, *next));
        group(keys, |(key, _)| key_weight(key))
            .chain(assigned)
            .collect()
    }

    fn add_part(&mut self, part: Offsets) {
        self.bytes += part.bytes;
        self.next
            .extend(part.next.iter().map(|(key, next)| (key, *next)));
        self.assigned.add_part(part.assigned);
    }
}

/// The maximum JSON size of a key and its offset, in bytes.
fn key_weight(key: &str) -> usize {
    json::string_length(key) + KEY_OVERHEAD
}

/// Keys with their next offsets.
impl<K: AsRef<str>> FromIterator<(K, u64)> for Offsets {
    fn from_iter<I: IntoIterator<Item = (K, u64)>>(keys: I) -> Offsets {
        let next = KeyMap::from_iter(keys);
        Offsets {
            bytes: next.iter().map(|(key, _)| key_weight(key)).sum(),
            next,
            assigned: AppliedCommands::default(),
        }
    }
}

impl Item for Offsets {
    const WHAT: &'static str = "the next offsets and the assigned messages";

    fn write(&self, out: &mut Vec<u8>) {
        json::object(out, |out| {
            out.object("next", |next| {
                for (key, offset) in self.next.iter() {
                    json::encode_count(*offset, next.any_field(key));
                }
            });
            self.assigned.write("assigned", out);
        });
    }

    fn read(json: &Json<'_>) -> Option<Offsets> {
        let next = json
            .get("next")?
            .as_object()?
            .iter()
            .map(|(key, offset)| Some((key, offset.as_count()?)));
        Some(Offsets {
            assigned: AppliedCommands::read("assigned", json)?,
            ..next.collect::<Option<Offsets>>()?
        })
    }

    fn weight(&self) -> usize {
        self.bytes + self.assigned.weight()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::item::verbatim::Verbatim;

    fn command(number: u64, key: &str, min_offset: u64) -> Command {
        Command {
            origin: Origin::new(3, 17, number),
            key: key.into(),
            msg: Verbatim::from_json(&Json::Int(8)),
            min_offset,
        }
    }

    #[test]
    fn each_message_is_assigned_one_offset() {
        let mut offsets = Offsets::default();
        assert_eq!(offsets.apply(&command(0, "a", 0)), Some(0));
        assert_eq!(offsets.apply(&command(1, "b", 0)), Some(0));
        assert_eq!(offsets.apply(&command(2, "a", 0)), Some(1));
        assert_eq!(offsets.apply(&command(0, "a", 0)), None);
    }

    #[test]
    fn min_offset_skips_entries_from_old_journals() {
        let mut offsets = Offsets::default();
        assert_eq!(offsets.apply(&command(0, "a", 7)), Some(7));
        assert_eq!(offsets.apply(&command(1, "a", 5)), Some(8));
    }
}
