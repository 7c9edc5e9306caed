//! The requests to the services in words.

use hubcast::json::Json;
use hubcast::message::clip;

use super::{Call, CallResult, Calls, are_same};
use crate::causes::diagram::Sentence;
use crate::recording::reader::{Operation, Recorded};
use crate::world::services::NAMES;

/// The length from which on a value is long. Unit: bytes.
const LONG: usize = 60;

/// The number of elements of a long list that are shown.
const MAX_END: usize = 4;

/// The maximum number of requests that an explanation tells for an operation. If there are more, it tells the
/// last ones.
const MAX_CALLS: usize = 6;

impl Call<'_> {
    /// Describes this request.
    pub fn describe(&self, run: &Recorded<'_>) -> Sentence {
        let (name, service) = (&run.nodes[self.node], NAMES[self.service]);
        let key = self.key_in_words();
        let (mark, words) = match self.result {
            CallResult::Shown(value) => {
                let value = spell_end(value);
                ('!', format!("{name} reads {key} from {service}: {value}"))
            }
            CallResult::Written(value) | CallResult::Replaced(_, value) => {
                let value = spell_end(Some(value));
                ('!', format!("{name} sets {key} to {value} in {service}"))
            }
            CallResult::Refused(..) => ('x', format!("{service} refuses {name}'s cas of {key}")),
        };
        Sentence::at_node(self.done.time, (self.node, mark), words)
    }
}

impl Calls<'_> {
    /// Describes the requests of an operation's node during the operation.
    pub fn describe(&self, operation: &Operation<'_>) -> Vec<Sentence> {
        let calls: Vec<_> = self.of_operation(operation).collect();
        let last = calls.iter().rev().take(MAX_CALLS);
        let last = last.map(|(_, call)| call.describe(self.run));
        last.collect()
    }
}

/// A value in words: "5", or "nothing" if the key did not exist. A long one is cut off.
fn spell(value: Option<&Json<'_>>) -> String {
    value.map_or("nothing".into(), |value| clip(&value.to_string()))
}

/// A value in words; of a long list only its end.
fn spell_end(value: Option<&Json<'_>>) -> String {
    let text = spell(value);
    match value {
        Some(Json::Array(elements)) if text.len() >= LONG && elements.len() > MAX_END => {
            let end = elements[elements.len() - MAX_END..].iter();
            let end: Vec<String> = end.map(Json::to_string).collect();
            clip(&format!("[..,{}]", end.join(",")))
        }
        _ => text,
    }
}

/// Two values in words. Of long objects only the members are shown in which they differ, and of long
/// lists only the end.
pub fn spell_difference(values: [Option<&Json<'_>>; 2]) -> [String; 2] {
    let texts = values.map(spell);
    if texts.iter().all(|text| text.len() < LONG) {
        return texts;
    }
    let [one, other] = values;
    [(one, other), (other, one)].map(|pair| match pair {
        (Some(value @ Json::Object(_)), Some(other @ Json::Object(_))) => {
            spell_members(value, |name, value| !are_same(Some(value), other.get(name)))
        }
        (value, _) => spell_end(value),
    })
}

/// An object in words, with only the chosen members.
fn spell_members(object: &Json<'_>, is_chosen: impl Fn(&str, &Json<'_>) -> bool) -> String {
    let members = object.as_object().unwrap_or_default().iter();
    let chosen = members
        .clone()
        .filter(|(name, value)| is_chosen(name, value));
    let chosen =
        chosen.map(|(name, value)| format!("{}:{value}", Json::String(name.as_ref().into())));
    let mut chosen: Vec<String> = chosen.collect();
    if chosen.len() < members.len() {
        chosen.push("..".into());
    }
    clip(&format!("{{{}}}", chosen.join(",")))
}
