//! Finds the messages of a client's operation.

use hubcast::json::Json;

use super::{Completion, Message, Operation, Recorded};

impl<'a> Recorded<'a> {
    /// The message that began an operation.
    pub fn find_request(&self, operation: &Operation<'_>) -> Option<&Message<'a>> {
        let messages = &self.messages;
        let index = messages.binary_search_by_key(&operation.begun, |it| it.sent);
        Some(&messages[index.ok()?])
    }

    /// An operation's request, and the reply if it came before the client gave up.
    pub fn find_exchange(
        &self,
        operation: &Operation<'_>,
    ) -> Option<(&Message<'a>, Option<&Message<'a>>)> {
        let request = self.find_request(operation)?;
        let reply = self
            .messages_after(request.sent)
            .iter()
            .take_while(|each| Some(each.sent) <= operation.ended)
            .find(|each| is_reply_to(request, each));
        Some((request, reply))
    }

    /// The operations whose clients gave up waiting.
    pub fn timeouts(&self) -> impl Iterator<Item = &Operation<'a>> {
        self.operations
            .iter()
            .filter(|each| each.outcome != Completion::Ok && each.ended.is_some())
            .filter(|each| matches!(self.find_exchange(each), Some((_, None))))
    }
}

/// Whether `reply` goes to the sender of `request`, and has its ID.
pub fn is_reply_to(request: &Message<'_>, reply: &Message<'_>) -> bool {
    reply.dest == request.src && id(reply, "in_reply_to") == id(request, "msg_id")
}

/// A message's `msg_id` or `in_reply_to`.
pub fn id(message: &Message<'_>, field: &str) -> Option<i64> {
    message.body.get(field).and_then(Json::as_int)
}
