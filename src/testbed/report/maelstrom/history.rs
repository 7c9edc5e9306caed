//! `history.txt` and `history.edn`: the operations from `history.jsonl` in Jepsen's notation.
//!
//! ```text
//! 0 :invoke :read nil
//! 0 :ok     :read [0 1 2]
//! ```
//!
//! (The columns are tab-separated.)
//!
//! A Jepsen *process* runs one operation at a time. An operation with an unknown outcome may still
//! take effect, so a new process takes over.

use std::cell::OnceCell;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::Path;

use super::Edn;
use crate::recording::HISTORY;
use crate::recording::event::{RunEvent, Stage};
use crate::recording::shown::{ReadDecoder, Shown};
use crate::recording::stream::{Entry, Stream};
use crate::workloads::errors::find_error;
use hubcast::collections::OrdMap;
use hubcast::json::{self, Json};
use hubcast::time::Instant;

/// The maximum size of `history.txt`, in bytes.
///
/// Each set read lists all values, so the size is quadratic in the run's length. The standard run
/// produces 3 MB.
const MAX_LENGTH: usize = 256 << 20;

/// The placeholder for a `history.txt` that would be too large.
const TOO_LONG: &str = "The history is too long for this form. history.jsonl has all of it.\n";

/// Converts the run's `history.jsonl` to both files. `clients` is the number of clients, and
/// `observe` is called with each event's index, op and details. Returns whether the history is
/// complete.
pub fn write(
    clients: usize,
    dir: &Path,
    mut observe: impl FnMut(usize, &Op, &Json<'_>),
) -> io::Result<bool> {
    let mut is_complete = true;
    let history = Stream::open(&dir.join(HISTORY))?;
    let create = |name| File::create(dir.join(name)).map(BufWriter::new);
    let (mut text, mut edn) = (create("history.txt")?, create("history.edn")?);
    let (mut processes, mut index, mut length) = (Processes::new(clients), 0, 0);
    history.for_each(|entry| {
        is_complete &= entry.event != RunEvent::Truncated;
        let Some((event, details)) = processes.event(&entry) else {
            return Ok(());
        };
        observe(index, &event, details);
        if length <= MAX_LENGTH {
            let line = event.line();
            length += line.len();
            text.write_all(line.as_bytes())?;
            writeln!(edn, "{}", event.edn(index, &event.operation).line())?;
        }
        index += 1;
        Ok(())
    })?;
    text.flush()?;
    edn.flush()?;
    if length > MAX_LENGTH {
        fs::remove_file(dir.join("history.edn"))?;
        fs::write(dir.join("history.txt"), TOO_LONG)?;
    }
    Ok(is_complete)
}

/// An operation's invocation or completion, which Jepsen calls an op.
#[derive(Debug)]
pub struct Op {
    /// In microseconds.
    pub time: i64,
    /// `invoke`, `ok`, `fail` or `info`.
    pub kind: &'static str,
    pub process: usize,
    /// The client, and when it invoked the operation.
    pub client: usize,
    pub begun: Instant,
    pub operation: String,
    /// Filled lazily for set reads, which can be long.
    value: OnceCell<Edn>,
    shown: Option<Shown>,
    pub error: Option<Edn>,
}

impl Op {
    fn value(&self) -> &Edn {
        self.value.get_or_init(|| {
            // Reads make up most of the history, so avoid an `Edn` per number.
            let mut text = vec![b'['];
            for value in self.shown.iter().flat_map(Shown::values) {
                json::encode_int(value, &mut text);
                text.push(b' ');
            }
            Edn::Word(String::from_utf8_lossy(text.trim_ascii_end()).into_owned() + "]")
        })
    }

    /// The event as a line of `history.txt`.
    fn line(&self) -> String {
        let (process, kind, operation) = (self.process, self.kind, &self.operation);
        let value = self.value().line();
        let error: String = self
            .error
            .iter()
            .map(|error| format!("\t{}", error.line()))
            .collect();
        format!("{process}\t:{kind}\t:{operation}\t{value}{error}\n")
    }

    /// The event as a map for `history.edn`, with `name` as its operation.
    pub fn edn(&self, index: usize, name: &str) -> Edn {
        let mut pairs = vec![
            (":index", Edn::word(index)),
            (":time", Edn::word(self.time * 1000)),
            (":type", Edn::word(format!(":{}", self.kind))),
            (":process", Edn::word(self.process)),
            (":f", Edn::word(format!(":{name}"))),
            (":value", self.value().clone()),
        ];
        pairs.extend(self.error.clone().map(|error| (":error", error)));
        Edn::map(pairs)
    }
}

/// Tracks what each process is doing.
#[derive(Debug)]
pub struct Processes {
    clients: usize,
    reads: ReadDecoder,
    /// Each client's process, and the name, value and start of its current operation.
    current: OrdMap<usize, (usize, String, Edn, Instant)>,
}

impl Processes {
    pub fn new(clients: usize) -> Processes {
        Processes {
            clients,
            reads: ReadDecoder::default(),
            current: OrdMap::new(),
        }
    }

    /// The op for a recorded event, and the event's details. `None` for non-operation events.
    pub fn event<'a>(&mut self, entry: &Entry<'a>) -> Option<(Op, &'a Json<'a>)> {
        let RunEvent::Operation {
            client,
            step,
            details: line,
        } = entry.event
        else {
            return None;
        };
        let initial = || (client, String::new(), Edn::word("nil"), entry.time);
        let current = self.current.entry(client);
        let (process, operation, value, begun) = current.or_insert_with(initial);
        if let Some(name) = line.get("op").and_then(Json::as_str) {
            // A `kafka` client picks its keys and asks where to start.
            *operation = name.replace("list_committed_offsets", "assign");
            *value = operation_value(line);
        }
        if step == Stage::Invoke {
            *begun = entry.time;
        }
        let shown = self.reads.decode(client, line);
        let is_read = matches!(operation.as_str(), "read" | "assign");
        let (kind, error) = match step {
            Stage::Invoke => ("invoke", None),
            Stage::Ok => ("ok", None),
            Stage::Fail => ("fail", Some(error(line))),
            // A timed-out read cannot have changed anything.
            Stage::Timeout if is_read => ("fail", Some(Edn::word(":net-timeout"))),
            Stage::Timeout => ("info", Some(Edn::word(":net-timeout"))),
            Stage::Info | Stage::Replaced => ("info", line.get("code").map(|_| error(line))),
        };
        let event = Op {
            time: entry.time.as_micros() as i64,
            kind,
            process: *process,
            operation: operation.clone(),
            client,
            begun: *begun,
            value: match shown {
                Some(_) => OnceCell::new(),
                None => value.clone().into(),
            },
            shown,
            error,
        };
        if kind == "info" {
            *process += self.clients;
        }
        Some((event, line))
    }
}

/// An error reply's name and optional text.
fn error(line: &Json<'_>) -> Edn {
    let code = line.get("code").and_then(Json::as_int).unwrap_or_default();
    let name = find_error(code).map_or(code.to_string(), |error| format!(":{}", error.name));
    let text = line.get("text").and_then(Json::as_str).map(Edn::text);
    Edn::vector([Edn::word(name)].into_iter().chain(text))
}

/// An operation's value, as Maelstrom's clients record it.
fn operation_value(line: &Json<'_>) -> Edn {
    let field = |name: &str| line.get(name).map_or(Edn::word("nil"), value);
    let pair = |first: &str, second: Edn| Edn::vector([field(first), second]);
    let step = |name: &str| Edn::word(format!(":{name}"));
    match line.get("op").and_then(Json::as_str).unwrap_or_default() {
        "read" if line.get("key").is_some() => pair("key", field("shown")),
        "write" => pair("key", field("value")),
        "cas" => pair("key", pair("from", field("to"))),
        "send" => {
            let message = match line.get("offset") {
                Some(_) => pair("offset", field("msg")),
                None => field("msg"),
            };
            Edn::vector([Edn::vector([step("send"), field("key"), message])])
        }
        "poll" => {
            let shown = line.get("msgs").map(value);
            Edn::vector([Edn::vector([step("poll")].into_iter().chain(shown))])
        }
        "list_committed_offsets" => field("keys"),
        "txn" => {
            let steps = line
                .get("shown")
                .or(line.get("txn"))
                .and_then(Json::as_array)
                .unwrap_or_default();
            Edn::vector(steps.iter().map(|each| match each.as_array() {
                Some([name, key, read]) => {
                    let name = name.as_str().unwrap_or_default();
                    Edn::vector([step(name), value(key), value(read)])
                }
                _ => value(each),
            }))
        }
        "add" if line.get("delta").is_some() => field("delta"),
        "generate" => field("id"),
        _ => field("value"),
    }
}

/// A JSON value in EDN.
pub fn value(json: &Json<'_>) -> Edn {
    match json {
        Json::Null => Edn::word("nil"),
        Json::String(text) => Edn::text(text),
        Json::Array(elements) => Edn::vector(elements.iter().map(value)),
        Json::Object(members) => {
            let members = members
                .iter()
                .map(|(name, member)| (Edn::text(name), value(member)));
            Edn::Map(members.collect())
        }
        other => Edn::word(other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Converts a three-client `history.jsonl` to `history.txt`.
    fn lines(history: &str) -> String {
        let mut processes = Processes::new(3);
        let mut lines = String::new();
        let read = Stream::from_text(history).for_each(|entry| {
            lines += &processes.event(&entry).unwrap().0.line();
            Ok(())
        });
        read.unwrap();
        lines
    }

    #[test]
    fn values_are_recorded_in_maelstrom_format() {
        let history = r#"{"t":5,"client":"c0","event":"invoke","op":"read"}
{"t":5,"client":"c0","event":"ok","op":"read","ranges":[[0,2],[5,5]]}
{"t":5,"client":"c1","event":"invoke","op":"cas","key":0,"from":1,"to":2}
{"t":5,"client":"c1","event":"fail","code":22,"text":"it is \"3\""}
{"t":5,"client":"c1","event":"ok","op":"read","key":0,"shown":3}
{"t":5,"client":"c0","event":"invoke","op":"send","key":"8","msg":1}
{"t":5,"client":"c0","event":"ok","op":"send","key":"8","msg":1,"offset":4}
{"t":5,"client":"c0","event":"ok","op":"poll","offsets":{},"msgs":{"8":[[4,1]]}}
{"t":5,"client":"c0","event":"invoke","op":"list_committed_offsets","keys":["8"]}
{"t":5,"client":"c0","event":"ok","op":"txn","txn":[["r",8,null]],"shown":[["r",8,[1,2]]]}
{"t":5,"client":"c0","event":"invoke","op":"add","delta":-4}"#;
        let expected = "0 :invoke :read nil
0 :ok :read [0 1 2 5]
1 :invoke :cas [0 [1 2]]
1 :fail :cas [0 [1 2]] [:precondition-failed \"it is \\\"3\\\"\"]
1 :ok :read [0 3]
0 :invoke :send [[:send \"8\" 1]]
0 :ok :send [[:send \"8\" [4 1]]]
0 :ok :poll [[:poll {\"8\" [[4 1]]}]]
0 :invoke :assign [\"8\"]
0 :ok :txn [[:r 8 [1 2]]]
0 :invoke :add -4
";
        assert_eq!(lines(history).replace('\t', " "), expected);
    }

    #[test]
    fn an_unknown_outcome_starts_a_new_process() {
        let history = r#"{"t":5,"client":"c2","event":"invoke","op":"broadcast","value":7}
{"t":9,"client":"c2","event":"timeout"}
{"t":9,"client":"c2","event":"invoke","op":"read"}
{"t":9,"client":"c2","event":"timeout"}
{"t":9,"client":"c2","event":"invoke","op":"read"}"#;
        let expected = "2 :invoke :broadcast 7
2 :info :broadcast 7 :net-timeout
5 :invoke :read nil
5 :fail :read nil :net-timeout
5 :invoke :read nil
";
        assert_eq!(lines(history).replace('\t', " "), expected);
    }
}
