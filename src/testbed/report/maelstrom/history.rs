//! The operations from `history.jsonl`, and the [faults](super::nemesis), in Jepsen's notation.
//! They go to `history.txt`, to `history.edn`, and with the time of day to `jepsen.log`.
//!
//! ```text
//! 0 :invoke :read nil
//! 0 :ok     :read [0 1 2]
//! ```
//!
//! (The columns are tab-separated.)
//!
//! Each line is an *op*: the invocation or the completion of an operation. It begins with the
//! number of a Jepsen *process*, which runs one operation at a time. An operation with an unknown
//! outcome (`:info`) may still take effect, so its client continues as a new process.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::fmt;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::time::Duration;

use super::nemesis::{self, NemesisOp};
use super::{Edn, LOG};
use crate::recording::HISTORY;
use crate::recording::event::{FAILED, FINAL, RunEvent, Stage, text_of};
use crate::recording::shown::{ReadDecoder, Shown};
use crate::recording::stream::{Entry, Stream};
use crate::report::store::timestamp;
use crate::run::options::Options;
use crate::support::own_files::{self, GrowingFile};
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

/// Writes the three files for the run in `dir`, which `started` at that Unix time. `observe` is
/// called with the index of each client's op, the op, and its line in `history.jsonl`. Returns
/// whether `history.jsonl` covers the whole run, rather than being truncated.
///
/// If `history.txt` would exceed [`MAX_LENGTH`] bytes, it and `jepsen.log` only get a note that says
/// so, and there is no `history.edn`.
///
/// # Errors
///
/// If a file cannot be read or written.
pub fn write(
    options: &Options,
    started: Duration,
    dir: &Path,
    mut observe: impl FnMut(usize, &Op, &Json<'_>),
) -> io::Result<bool> {
    let mut faults = nemesis::read_ops(dir, &options.node_ids())?;
    let mut files = Files::create(dir, started)?;
    let has_final_marks = options.create_load().profile().has_final_marks;
    let mut processes = Processes::new(options.clients(), has_final_marks);
    let mut is_complete = true;

    Stream::open(&dir.join(HISTORY))?.for_each(|entry| {
        is_complete &= entry.event != RunEvent::Truncated;
        let Some((op, details)) = processes.convert(&entry) else {
            return Ok(());
        };

        let earlier_faults = faults.partition_point(|fault| fault.time <= entry.time);
        for fault in faults.drain(..earlier_faults) {
            files.add_nemesis_op(&fault)?;
        }
        observe(files.ops, &op, details);
        files.add(entry.time, &op.client, |index| {
            (op.line(), op.edn(index, &op.operation))
        })
    })?;

    for fault in &faults {
        files.add_nemesis_op(fault)?;
    }
    files.finish(dir)?;
    Ok(is_complete)
}

/// The files that list the ops.
struct Files {
    text: BufWriter<GrowingFile>,
    edn: BufWriter<GrowingFile>,
    log: BufWriter<GrowingFile>,
    /// The Unix time at which the run started.
    started: Duration,
    /// How many ops were added, including those for which there was no room.
    ops: usize,
    /// The size of `history.txt`, in bytes.
    length: usize,
}

impl Files {
    fn create(dir: &Path, started: Duration) -> io::Result<Files> {
        let create = |name| {
            let file = File::create(own_files::claim(dir, name)?);
            file.map(GrowingFile).map(BufWriter::new)
        };
        Ok(Files {
            text: create("history.txt")?,
            edn: create("history.edn")?,
            log: create(LOG)?,
            started,
            ops: 0,
            length: 0,
        })
    }

    fn add_nemesis_op(&mut self, op: &NemesisOp) -> io::Result<()> {
        self.add(op.time, &"nemesis", |index| (op.line(), op.edn(index)))
    }

    /// Adds an op of a client or the nemesis, which Jepsen calls a `worker`. If there is room,
    /// `format` turns the op's index into its line for `history.txt` and its map for `history.edn`.
    fn add(
        &mut self,
        time: Instant,
        worker: &dyn fmt::Display,
        format: impl FnOnce(usize) -> (String, Edn),
    ) -> io::Result<()> {
        let index = self.ops;
        self.ops += 1;
        if self.length > MAX_LENGTH {
            return Ok(());
        }

        let (line, map) = format(index);
        self.length += line.len();
        self.text.write_all(line.as_bytes())?;
        writeln!(self.edn, "{}", map.line())?;

        let time = timestamp::format_for_log(self.started + (time - Instant::ZERO));
        write!(
            self.log,
            "{time}\tINFO\t[jepsen worker {worker}] jepsen.util: {line}"
        )
    }

    fn finish(self, dir: &Path) -> io::Result<()> {
        for mut file in [self.text, self.edn, self.log] {
            file.flush()?;
        }

        if self.length > MAX_LENGTH {
            fs::remove_file(dir.join("history.edn"))?;
            fs::write(dir.join("history.txt"), TOO_LONG)?;
            fs::write(dir.join(LOG), TOO_LONG)?;
        }
        Ok(())
    }
}

/// Whether an op starts an operation, or how it ends one. This is Jepsen's `:type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpKind {
    Invoke,
    Ok,
    /// The operation has not taken effect, and never will.
    Fail,
    /// The operation may have taken effect, or may still do so.
    Info,
}

impl fmt::Display for OpKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            OpKind::Invoke => "invoke",
            OpKind::Ok => "ok",
            OpKind::Fail => "fail",
            OpKind::Info => "info",
        })
    }
}

/// What a client asks for, under Maelstrom's name for it. This is Jepsen's `:f`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    Add,
    /// A `kafka` client picks its keys, and asks where to start with `list_committed_offsets`.
    Assign,
    Cas,
    Generate,
    Poll,
    Read,
    Send,
    Txn,
    Write,
    /// An operation that needs no special treatment, such as `broadcast`. It keeps its name.
    Other(String),
}

impl Operation {
    /// The operation that has this name in `history.jsonl`.
    fn from_recorded_name(name: &str) -> Operation {
        match name {
            "add" => Operation::Add,
            "list_committed_offsets" => Operation::Assign,
            "cas" => Operation::Cas,
            "generate" => Operation::Generate,
            "poll" => Operation::Poll,
            "read" => Operation::Read,
            "send" => Operation::Send,
            "txn" => Operation::Txn,
            "write" => Operation::Write,
            _ => Operation::Other(name.to_owned()),
        }
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Operation::Add => "add",
            Operation::Assign => "assign",
            Operation::Cas => "cas",
            Operation::Generate => "generate",
            Operation::Poll => "poll",
            Operation::Read => "read",
            Operation::Send => "send",
            Operation::Txn => "txn",
            Operation::Write => "write",
            Operation::Other(name) => name,
        })
    }
}

/// An operation's invocation or completion, which Jepsen calls an op.
#[derive(Debug)]
pub struct Op {
    /// In microseconds.
    pub time: i64,
    pub kind: OpKind,
    pub process: usize,
    /// The client, and when it invoked the operation.
    pub client: usize,
    pub begun: Instant,
    pub operation: Operation,
    /// Filled lazily for set reads, which can be long.
    value: OnceCell<Edn>,
    /// What a set read returned.
    shown: Option<Shown>,
    pub error: Option<Edn>,
    /// Whether Maelstrom marks the operation as a final read.
    pub is_final: bool,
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

    /// The op as a line of `history.txt`.
    fn line(&self) -> String {
        let (process, kind, operation) = (self.process, self.kind, &self.operation);
        let value = self.value().line();
        let error = self.error.as_ref().map(|it| format!("\t{}", it.line()));
        let error = error.unwrap_or_default();
        format!("{process}\t:{kind}\t:{operation}\t{value}{error}\n")
    }

    /// The op as a map for `history.edn`, with `operation` in place of its own.
    pub fn edn(&self, index: usize, operation: &Operation) -> Edn {
        let nanoseconds = self.time * 1000;
        let mut pairs = vec![
            (":index", Edn::word(index)),
            (":time", Edn::word(nanoseconds)),
            (":type", Edn::keyword(self.kind)),
            (":process", Edn::word(self.process)),
            (":f", Edn::keyword(operation)),
            (":value", self.value().clone()),
        ];
        pairs.extend(self.is_final.then(|| (":final?", Edn::word(true))));
        pairs.extend(self.error.clone().map(|error| (":error", error)));
        Edn::map(pairs)
    }

    /// Like [`Op::edn`], in the form in which `results.edn` quotes an op.
    pub fn quote(&self, index: usize, operation: &Operation) -> Edn {
        Edn::Tagged("#jepsen.history.Op", Box::new(self.edn(index, operation)))
    }
}

/// Tracks what each process is doing.
#[derive(Debug)]
struct Processes {
    clients: usize,
    has_final_marks: bool,
    reads: ReadDecoder,
    current: BTreeMap<usize, Client>,
}

/// A client's process, and its current operation.
#[derive(Debug)]
struct Client {
    process: usize,
    operation: Operation,
    value: Edn,
    begun: Instant,
    is_final: bool,
}

impl Processes {
    fn new(clients: usize, has_final_marks: bool) -> Processes {
        Processes {
            clients,
            has_final_marks,
            reads: ReadDecoder::default(),
            current: BTreeMap::new(),
        }
    }

    /// Converts a recorded event to an op, and returns it with the event's line in
    /// `history.jsonl`. Returns `None` if the event is not about an operation. Keeps track of each
    /// client's current operation and process number, so events must be converted in order.
    fn convert<'a>(&mut self, entry: &Entry<'a>) -> Option<(Op, &'a Json<'a>)> {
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
            operation: Operation::from_recorded_name(text_of(line, "op")),
            value: Edn::word("nil"),
            begun: entry.time,
            is_final: false,
        });
        // A line that names no operation, such as a timeout, keeps the invocation's name and value.
        if let Some(name) = line.get("op").and_then(Json::as_str) {
            current.operation = Operation::from_recorded_name(name);
            current.value = operation_value(&current.operation, line);
        }
        if step == Stage::Invoke {
            current.begun = entry.time;
            current.is_final = self.has_final_marks && is_true(line, FINAL);
        }

        let kind = read_kind(step, line);

        // If the op is a read that returned a set, `shown` has the set's values. They can be many,
        // so `value` then stays empty until `Op::value` needs them as EDN.
        let shown = self.reads.decode(client, line);
        let value = match shown {
            Some(_) => OnceCell::new(),
            None => OnceCell::from(current.value.clone()),
        };
        let op = Op {
            time: entry.time.as_micros() as i64,
            kind,
            process: current.process,
            operation: current.operation.clone(),
            client,
            begun: current.begun,
            value,
            shown,
            error: read_error(step, line),
            is_final: current.is_final,
        };

        // After an unknown outcome, the client continues as a new process, with a number that no
        // other client will use. With 5 clients, client 2 is process 2, then 7, then 12.
        if kind == OpKind::Info {
            current.process += self.clients;
        }
        Some((op, line))
    }
}

fn is_true(line: &Json<'_>, field: &str) -> bool {
    line.get(field) == Some(&Json::Bool(true))
}

/// Jepsen's `:type` for an operation that has reached this stage. Whether it has failed was decided
/// during the run, when it was counted.
fn read_kind(stage: Stage, line: &Json<'_>) -> OpKind {
    match stage {
        Stage::Invoke => OpKind::Invoke,
        Stage::Ok => OpKind::Ok,
        _ if is_true(line, FAILED) => OpKind::Fail,
        _ => OpKind::Info,
    }
}

/// Jepsen's `:error`: a timeout, or an error reply's name and text.
fn read_error(stage: Stage, line: &Json<'_>) -> Option<Edn> {
    if stage == Stage::Timeout {
        return Some(Edn::word(":net-timeout"));
    }

    let code = line.get("code")?.as_int()?;
    let name = find_error(code).map_or("unknown", |error| error.name);
    let text = line.get("text").map_or(Edn::word("nil"), value);
    Some(Edn::vector([Edn::keyword(name), text]))
}

/// An operation's value, as Maelstrom's clients record it. A field that `line` lacks, such as the
/// result of an operation that has only just been invoked, becomes `nil`.
fn operation_value(operation: &Operation, line: &Json<'_>) -> Edn {
    let has_field = |name: &str| line.get(name).is_some();
    let field = |name: &str| line.get(name).map_or(Edn::word("nil"), value);
    match operation {
        // Only a register's read has a key. The field `shown` is what the read returned.
        Operation::Read if has_field("key") => Edn::vector([field("key"), field("shown")]),
        // Only a counter's add has a delta.
        Operation::Add if has_field("delta") => field("delta"),
        Operation::Write => Edn::vector([field("key"), field("value")]),
        Operation::Cas => Edn::vector([field("key"), Edn::vector([field("from"), field("to")])]),
        // `[[:send "8" 1]]`, or `[[:send "8" [4 1]]]` once message 1 has got offset 4.
        Operation::Send => {
            let message = if has_field("offset") {
                Edn::vector([field("offset"), field("msg")])
            } else {
                field("msg")
            };
            Edn::vector([Edn::vector([Edn::keyword("send"), field("key"), message])])
        }
        // `[[:poll]]`, or `[[:poll {"8" [[4 1]]}]]` once it has returned that message.
        Operation::Poll => {
            let mut poll = vec![Edn::keyword("poll")];
            poll.extend(line.get("msgs").map(value));
            Edn::vector([Edn::vector(poll)])
        }
        Operation::Assign => field("keys"),
        Operation::Txn => transaction_value(line),
        Operation::Generate => field("id"),
        Operation::Read | Operation::Add | Operation::Other(_) => field("value"),
    }
}

/// A transaction's steps, such as `[[:r 8 [1 2]]]`: those of the reply, or else of the request.
fn transaction_value(line: &Json<'_>) -> Edn {
    let steps = line.get("shown").or(line.get("txn"));
    let steps = steps.and_then(Json::as_array).unwrap_or_default();
    Edn::vector(steps.iter().map(|step| match step.as_array() {
        Some([name, key, read_or_written]) => {
            let name = name.as_str().unwrap_or_default();
            Edn::vector([Edn::keyword(name), value(key), value(read_or_written)])
        }
        _ => value(step),
    }))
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
        let mut processes = Processes::new(3, true);
        let read = Stream::from_text(history).for_each(|entry| {
            let (op, details) = processes.convert(&entry).unwrap();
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
{"t":5,"client":"c1","event":"fail","failed":true,"code":22,"text":"it is \"3\""}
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
{"t":9,"client":"c2","event":"timeout","failed":false}
{"t":9,"client":"c2","event":"invoke","op":"read"}
{"t":9,"client":"c2","event":"timeout","failed":true}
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
