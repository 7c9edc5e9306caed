//! A node that calls a service. It solves Gossip Glomers 4, a counter, in Maelstrom's `seq-kv`: the
//! key `totals` holds what each node has added, such as `{"n0":7,"n1":5}`. The lesson's chapter 13
//! says why it works. For another challenge, replace `STORE`, `handle_request`, `add` and `sum`.

#[path = "../star/json.rs"]
pub mod json;
#[path = "../star/message.rs"]
pub mod message;
#[path = "../star/stdio.rs"]
pub mod stdio;

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io;
use std::time::{Duration, Instant, UNIX_EPOCH};

use json::{Json, quoted};
use message::{Field, Message};

const STORE: &str = "seq-kv";

/// How long a call waits for its reply.
const TIMEOUT: Duration = Duration::from_secs(1);

/// One of Maelstrom's error codes, and a text. After 0 or 13, a request may have had its effect.
struct Error(usize, String);

/// An error from a field reader means that the request is malformed.
impl From<String> for Error {
    fn from(text: String) -> Error {
        Error(12, text)
    }
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Error {
        Error(13, error.to_string())
    }
}

struct Node {
    id: String,
    /// The last call's `msg_id`. It starts at the time, so that a restart repeats none.
    last_call: u128,
    /// The messages that have arrived, and wait for their turn.
    inbox: VecDeque<Json>,
    input: stdio::Input,
    output: File,
}

impl Node {
    fn handle_request(&mut self, request: &Message<'_>) -> Result<(), Error> {
        match request.body.text("type")? {
            "init" => {
                self.id = request.body.text("node_id")?.into();
                self.reply(request, "init_ok", &[])?;
            }
            _ if self.id.is_empty() => return Err(Error(11, "init must come first".into())),
            "add" => {
                self.add(integer(request.body.get("delta").unwrap_or(&Json::Null))?)?;
                self.reply(request, "add_ok", &[])?;
            }
            "read" => {
                let sum = self.sum()?;
                self.reply(request, "read_ok", &[("value", &sum)])?;
            }
            _ => return Err(Error(10, "unknown message type".into())),
        }
        Ok(())
    }

    /// Adds to this node's total. If another node changes the key first, it starts over.
    fn add(&mut self, delta: i64) -> Result<(), Error> {
        loop {
            let old = self.read("totals")?.unwrap_or(Json::Object(Vec::new()));
            let mut totals = integers(&old)?;
            *totals.entry(self.id.clone()).or_default() += delta;

            let field = |(node, total): (String, i64)| (node, Json::Number(total.to_string()));
            let new = Json::Object(totals.into_iter().map(field).collect());
            if self.cas("totals", &old, &new)? {
                return Ok(());
            }
        }
    }

    /// `seq-kv` may answer from the past, but not once this node has written something new.
    fn sum(&mut self) -> Result<i64, Error> {
        let (key, news) = (Json::String(self.id.clone()), self.last_call);
        self.call(STORE, "write", &[("key", &key), ("value", &news)])?;

        let totals = self.read("totals")?.unwrap_or(Json::Object(Vec::new()));
        Ok(integers(&totals)?.values().sum())
    }

    /// The value of a key in the store, or `None` if it has never been written: error 20.
    fn read(&mut self, key: &str) -> Result<Option<Json>, Error> {
        match self.call(STORE, "read", &[("key", &quoted(key))]) {
            Ok(reply) => Ok(Message::read(&reply)?.body.get("value").cloned()),
            Err(Error(20, _)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Sets a key, unless its value is no longer `from`: error 22. Returns whether it did. After a
    /// timeout nobody knows, so that must not be retried.
    fn cas(&mut self, key: &str, from: &Json, to: &Json) -> Result<bool, Error> {
        let (key, create) = (quoted(key), "create_if_not_exists");
        let fields: [Field<'_>; _] = [("key", &key), ("from", from), ("to", to), (create, &true)];
        match self.call(STORE, "cas", &fields) {
            Ok(_) => Ok(true),
            Err(Error(22, _)) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Sends a request, and waits for the reply with its `msg_id`. Other messages stay in the inbox.
    fn call(&mut self, dest: &str, kind: &str, fields: &[Field<'_>]) -> Result<Json, Error> {
        self.last_call += 1;
        let msg_id = Json::Number(self.last_call.to_string());
        let (fields, mut out) = ([fields, &[("msg_id", &msg_id)]].concat(), Vec::new());
        message::write(&mut out, &self.id, dest, kind, &fields);
        stdio::drain(&mut out, &self.output)?;

        let answers_call = |it: Message<'_>| it.body.get("in_reply_to") == Some(&msg_id);
        let is_reply = |json: &Json| Message::read(json).is_ok_and(answers_call);
        let deadline = Instant::now() + TIMEOUT;
        while Instant::now() < deadline && !self.input.has_ended {
            self.receive(Some(deadline.saturating_duration_since(Instant::now())))?;
            let position = self.inbox.iter().position(is_reply);
            if let Some(reply) = position.and_then(|at| self.inbox.remove(at)) {
                return match Message::read(&reply)?.body.count("code") {
                    Ok(code) => Err(Error(code, format!("{dest} has refused a {kind}"))),
                    Err(_) => Ok(reply),
                };
            }
        }
        Err(Error(0, format!("{dest} has not answered a {kind}")))
    }

    /// Waits for input, forever if there is no `timeout`, and puts its messages into the inbox.
    fn receive(&mut self, timeout: Option<Duration>) -> io::Result<()> {
        for line in self.input.wait_and_read(timeout)? {
            match line.and_then(|bytes| message::parse(&bytes)) {
                Ok(json) => self.inbox.push_back(json),
                Err(reason) => stdio::log(&format!("ignored: {reason}")),
            }
        }
        Ok(())
    }

    fn reply(&self, request: &Message<'_>, kind: &str, fields: &[Field<'_>]) -> io::Result<()> {
        let mut out = Vec::new();
        request.reply(&mut out, &self.id, kind, fields);
        stdio::drain(&mut out, &self.output)
    }
}

fn integer(json: &Json) -> Result<i64, String> {
    let text = json.to_string();
    text.parse().map_err(|_| format!("{text} is no integer"))
}

/// The fields of an object such as `{"n0":7,"n1":5}`. To look inside any JSON, match on it.
fn integers(json: &Json) -> Result<BTreeMap<String, i64>, String> {
    let Json::Object(fields) = json else {
        return Err(format!("{json} is no object"));
    };
    let read = |(name, value): &(String, Json)| Ok((name.clone(), integer(value)?));
    fields.iter().map(read).collect()
}

pub fn main() -> io::Result<()> {
    let mut node = Node {
        id: String::new(),
        last_call: UNIX_EPOCH.elapsed().unwrap_or_default().as_micros(),
        inbox: VecDeque::new(),
        input: stdio::Input::stdin()?,
        output: stdio::unbuffered(io::stdout())?,
    };

    while !node.input.has_ended {
        node.receive(None)?;
        while let Some(json) = node.inbox.pop_front() {
            // A reply that is still here has come too late. Answering it could start a loop.
            let request = Message::read(&json).ok();
            let Some(request) = request.filter(|it| it.body.get("in_reply_to").is_none()) else {
                stdio::log(&format!("ignored: not a request: {json}"));
                continue;
            };

            if let Err(Error(code, text)) = node.handle_request(&request) {
                let text = quoted(&text);
                node.reply(&request, "error", &[("code", &code), ("text", &text)])?;
            }
        }
    }
    Ok(())
}
