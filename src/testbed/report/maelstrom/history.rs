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
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::Path;

use super::Edn;
use crate::recording::HISTORY;
use crate::recording::event::{RunEvent, Stage, text_of};
use crate::recording::shown::{ReadDecoder, Shown};
use crate::recording::stream::{Entry, Stream};
use crate::workloads::errors::find_error;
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
///
/// # Errors
///
/// If a file cannot be read or written.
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
        let error = self.error.as_ref().map(|it| format!("\t{}", it.line()));
        let error = error.unwrap_or_default();
        format!("{process}\t:{kind}\t:{operation}\t{value}{error}\n")
    }

    /// The event as a map for `history.edn`, with `name` as its operation.
    pub fn edn(&self, index: usize, name: &str) -> Edn {
        let mut pairs = vec![
            (":index", Edn::word(index)),
            (":time", Edn::word(self.time * 1000)),
            (":type", Edn::keyword(self.kind)),
            (":process", Edn::word(self.process)),
            (":f", Edn::keyword(name)),
            (":value", self.value().clone()),
        ];
        pairs.extend(self.error.clone().map(|error| (":error", error)));
        Edn::map(pairs)
    }
}

/// Tracks what each process is doing.
#[derive(Debug)]
struct Processes {
    clients: usize,
    reads: ReadDecoder,
    current: BTreeMap<usize, Client>,
}

/// A client's process, and its current operation.
#[derive(Debug)]
struct Client {
    process: usize,
    operation: String,
    value: Edn,
    begun: Instant,
}

impl Processes {
    fn new(clients: usize) -> Processes {
        Processes {
            clients,
            reads: ReadDecoder::default(),
            current: BTreeMap::new(),
        }
    }

    /// The op for a recorded event, and the event's details. `None` for non-operation events.
    fn event<'a>(&mut self, entry: &Entry<'a>) -> Option<(Op, &'a Json<'a>)> {
        let RunEvent::Operation {
            client,
            step,
            details: line,
        } = entry.event
        else {
            return None;
        };

        let current = self.current.entry(client).or_insert_with(|| Client {
            process: client,
            operation: String::new(),
            value: Edn::word("nil"),
            begun: entry.time,
        });
        if let Some(name) = line.get("op").and_then(Json::as_str) {
            // A `kafka` client picks its keys and asks where to start.
            current.operation = name.replace("list_committed_offsets", "assign");
            current.value = operation_value(line);
        }
        if step == Stage::Invoke {
            current.begun = entry.time;
        }

        let shown = self.reads.decode(client, line);
        let is_read = matches!(current.operation.as_str(), "read" | "assign");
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
            process: current.process,
            operation: current.operation.clone(),
            client,
            begun: current.begun,
            value: match shown {
                Some(_) => OnceCell::new(),
                None => current.value.clone().into(),
            },
            shown,
            error,
        };

        // `info` means that the operation may still take effect. A Jepsen process has only one
        // open operation, so the client continues as a new process.
        if kind == "info" {
            current.process += self.clients;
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
    match text_of(line, "op") {
        "read" if line.get("key").is_some() => pair("key", field("shown")),
        "write" => pair("key", field("value")),
        "cas" => pair("key", pair("from", field("to"))),
        "send" => {
            let message = match line.get("offset") {
                Some(_) => pair("offset", field("msg")),
                None => field("msg"),
            };
            Edn::vector([Edn::vector([Edn::keyword("send"), field("key"), message])])
        }
        "poll" => {
            let shown = line.get("msgs").map(value);
            Edn::vector([Edn::vector([Edn::keyword("poll")].into_iter().chain(shown))])
        }
        "list_committed_offsets" => field("keys"),
        "txn" => {
            let steps = line.get("shown").or(line.get("txn"));
            let steps = steps.and_then(Json::as_array).unwrap_or_default();
            Edn::vector(steps.iter().map(|each| match each.as_array() {
                Some([name, key, read]) => {
                    let name = name.as_str().unwrap_or_default();
                    Edn::vector([Edn::keyword(name), value(key), value(read)])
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
            let pairs = members.iter().map(|(key, it)| (Edn::text(key), value(it)));
            Edn::Map(pairs.collect())
        }
        other => Edn::word(other),
    }
}

#[cfg(test)]
pub mod tests {
    use super::*;

    /// Calls `observe` with each op of a three-client `history.jsonl`, as [`write`] does.
    pub fn for_each_op(history: &str, mut observe: impl FnMut(usize, &Op, &Json<'_>)) {
        let mut processes = Processes::new(3);
        let read = Stream::from_text(history).for_each(|entry| {
            let (op, details) = processes.event(&entry).unwrap();
            observe(entry.index as usize, &op, details);
            Ok(())
        });
        read.unwrap();
    }

    /// Converts the history to `history.txt`, with spaces for tabs.
    fn lines(history: &str) -> String {
        let mut lines = String::new();
        for_each_op(history, |_, op, _| lines += &op.line());
        lines.replace('\t', " ")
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
        assert_eq!(lines(history), expected);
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
        assert_eq!(lines(history), expected);
    }
}
