//! The body of a recorded message. It stays on disk until it is needed, because bodies make up
//! most of a recording, and parsing makes them up to 16 times larger.

use std::cell::OnceCell;
use std::ops::Deref;
use std::rc::Rc;

use hubcast::json::Json;

use crate::recording::encoded;
use crate::recording::stream::{Span, Stream};
use crate::support::ids;

/// A message body. Only its type and IDs are held in memory. Any other access loads and caches the
/// body, so code that scans every body in a run should use [`Body::load`].
#[derive(Debug)]
pub struct Body<'a> {
    kind: Rc<str>,
    msg_id: Option<Json<'static>>,
    in_reply_to: Option<Json<'static>>,
    /// Whether the message is from or to a service, whose values may be [`encoded`].
    is_for_service: bool,
    stream: &'a Stream,
    span: Span,
    loaded: OnceCell<Box<Json<'static>>>,
}

impl<'a> Body<'a> {
    /// Creates a handle to `body`, of type `kind`, on the line at `span`.
    pub(super) fn new(
        body: &Json<'_>,
        kind: Rc<str>,
        is_for_service: bool,
        stream: &'a Stream,
        span: Span,
    ) -> Body<'a> {
        Body {
            kind,
            msg_id: ids::msg_id(body).map(Json::to_static),
            in_reply_to: ids::in_reply_to(body).map(Json::to_static),
            is_for_service,
            stream,
            span,
            loaded: OnceCell::new(),
        }
    }

    /// The body's type, or a placeholder such as `(no type)`.
    pub fn kind(&self) -> &str {
        &self.kind
    }

    /// The message's offset in `messages.jsonl`, in bytes.
    pub fn offset(&self) -> u64 {
        self.span.offset
    }

    /// A field of the body. An ID that is `null` counts as absent.
    pub fn get(&self, name: &str) -> Option<&Json<'static>> {
        match name {
            "msg_id" => self.msg_id.as_ref(),
            "in_reply_to" => self.in_reply_to.as_ref(),
            _ => self.deref().get(name),
        }
    }

    /// Reads the body from disk without caching it. Returns `null` if it is no longer readable.
    pub fn load(&self) -> Json<'static> {
        let read = || {
            let line = self.stream.line_at(self.span).ok()?;
            let json = line.parse()?;
            Some(json.get("message")?.get("body")?.to_static())
        };
        let mut body = read().unwrap_or(Json::Null);
        if self.is_for_service
            && let Json::Object(members) = &mut body
        {
            for (name, value) in members {
                if ["value", "from", "to"].contains(&name.as_ref())
                    && let Some(decoded) = encoded::decode(value)
                {
                    *value = decoded;
                }
            }
        }
        body
    }
}

impl Deref for Body<'_> {
    type Target = Json<'static>;

    fn deref(&self) -> &Json<'static> {
        self.loaded.get_or_init(|| Box::new(self.load()))
    }
}
