//! Client-supplied JSON, which the nodes store and return unchanged.

use std::sync::Arc;

use super::buckets::mix;
use crate::json::{self, Json};
use crate::message::Refusal;
pub(crate) use crate::message::value::MAX_LENGTH;
use crate::message::value::check_size;

/// Serialised JSON without whitespace.
///
/// `==` compares the text, so it tells two spellings of a value apart. Clones share the string,
/// because every link keeps a clone.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Verbatim(Arc<str>);

impl Verbatim {
    /// Copies the JSON from a client's request. `name` describes it in the error text.
    ///
    /// # Errors
    ///
    /// Returns a [`Refusal`] if the JSON is too long or too deeply nested for an item.
    pub(crate) fn from_client(name: &str, json: &Json<'_>) -> Result<Verbatim, Refusal> {
        let text = Verbatim::from_json(json);
        check_size(name, json, text.0.len())?;
        Ok(text)
    }

    /// Copies the JSON from an item. Its limits were already checked when the client sent it.
    pub(crate) fn from_json(json: &Json<'_>) -> Verbatim {
        Verbatim(json.to_string().into())
    }

    /// Builds an object from `members`.
    pub(crate) fn from_object(members: impl FnOnce(&mut json::Object<'_>)) -> Verbatim {
        let mut text = Vec::new();
        json::object(&mut text, members);
        Verbatim(String::from_utf8_lossy(&text).into())
    }

    /// The same value in its [canonical](Json::to_canonical) spelling.
    pub(crate) fn to_canonical(&self) -> Verbatim {
        if may_have_other_spellings(&self.0)
            && let Ok(json) = Json::parse(self.0.as_bytes())
        {
            return Verbatim::from_json(&json.to_canonical());
        }
        self.clone()
    }

    /// The JSON text.
    pub fn text(&self) -> &str {
        &self.0
    }

    /// A hash of the text for [`Buckets`](super::Buckets). It is the same on every node.
    pub(crate) fn hash(&self) -> u64 {
        // Pack the text into 64-bit words, to mix once for every eight bytes.
        let words = self.0.as_bytes().chunks(8).map(|bytes| {
            bytes
                .iter()
                .fold(0, |word, byte| word << 8 | u64::from(*byte))
        });
        words.fold(0, |hash, word| mix(hash ^ word))
    }

    /// The length in bytes.
    pub(crate) fn weight(&self) -> usize {
        self.0.len()
    }
}

/// Appends an array of serialised JSON values.
pub(crate) fn list<const N: usize>(texts: [&str; N], out: &mut Vec<u8>) {
    json::list(out, texts, |text, out| {
        out.extend_from_slice(text.as_bytes());
    });
}

/// Whether compact JSON may hold an object or a float, since nothing else has a second spelling. A
/// string that looks like one counts too.
pub(super) fn may_have_other_spellings(text: &str) -> bool {
    let follows_digit = |mark: char| {
        text.match_indices(mark)
            .any(|(at, _)| text[..at].ends_with(|before: char| before.is_ascii_digit()))
    };
    text.contains('{') || ['.', 'e', 'E'].into_iter().any(follows_digit)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_text::Text;

    fn from_client(text: &str) -> Result<Verbatim, Refusal> {
        let json = Json::parse(text.as_bytes()).unwrap();
        Verbatim::from_client("msg", &json)
    }

    #[test]
    fn any_json_value_round_trips() {
        for text in [
            "null",
            "-0",
            "1e400",
            "\"\\u0000 [ { \\\" \"",
            "[1, {\"a\": []}]",
        ] {
            let copy = from_client(text).unwrap();
            let copy = Json::parse(copy.text().as_bytes()).unwrap();
            assert_eq!(copy, Json::parse(text.as_bytes()).unwrap());
        }
    }

    #[test]
    fn rejection_names_the_exceeded_limit() {
        let deep = |levels: usize| "[".repeat(levels) + &"]".repeat(levels);
        assert!(from_client(&deep(100)).is_ok());
        assert!(from_client(&format!("\"{}\"", "[".repeat(500))).is_ok());
        let refusal = from_client(&deep(101)).unwrap_err();
        refusal.text.assert_contains("100 levels");
        let long = format!("\"{}\"", "x".repeat(MAX_LENGTH));
        let refusal = from_client(&long).unwrap_err();
        refusal.text.assert_contains("limit is 1048576");
    }
}
