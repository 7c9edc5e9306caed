//! Reads the IDs in a message's body.
//!
//! Many encoders write an optional field that has no value as `null`, so `null` counts as absent.

use hubcast::json::Json;

/// A body's `msg_id`, of any JSON type but `null`.
pub fn msg_id<'a, 'b>(body: &'a Json<'b>) -> Option<&'a Json<'b>> {
    body.get("msg_id").filter(|id| **id != Json::Null)
}

/// A body's `in_reply_to`, of any JSON type but `null`.
pub fn in_reply_to<'a, 'b>(body: &'a Json<'b>) -> Option<&'a Json<'b>> {
    body.get("in_reply_to").filter(|id| **id != Json::Null)
}
