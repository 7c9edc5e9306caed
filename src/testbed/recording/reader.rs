//! Reads the recording of a run: messages, operations, faults and logs.
//!
//! It is made for any node, and for files that end in the middle of a line. A line that it cannot
//! read is skipped.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hubcast::json::Json;
use hubcast::time::Instant;
use hubcast::workload::Name;

use super::encoded;
use crate::nodes::{describe_path, read_log};
use crate::workloads::Mark;
use crate::workloads::transactions::Consistency;
use crate::world::services;

/// How each line of a recording begins. Its time follows.
const TIME: &str = "{\"t\":";

/// What follows the time in the line for the beginning of the story.
const BEGIN: &str = ",\"event\":\"begin\"}";

/// The text of a run's files. [`Recorded`] borrows from it.
#[derive(Debug, Default)]
pub struct Files {
    /// The run's folder, which has the logs of the nodes.
    pub folder: PathBuf,
    /// `messages.jsonl`
    pub messages: Vec<u8>,
    /// `history.jsonl`
    pub history: Vec<u8>,
    /// When the story begins in the nodes' logs. The other files begin with it.
    pub begin: Duration,
}

/// A process of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Party {
    /// A node: its index in [`Recorded::nodes`].
    Node(usize),
    /// One of Maelstrom's services: its index in [`services::NAMES`].
    Service(usize),
    /// The client `c` with this number.
    Client(usize),
}

/// The recording of a run.
#[derive(Debug, Default)]
pub struct Recorded<'a> {
    /// The names of the nodes.
    pub nodes: Vec<String>,
    /// All messages, in the order in which they were sent.
    pub messages: Vec<Message<'a>>,
    /// The operations of the clients, in the order in which they began.
    pub operations: Vec<Operation<'a>>,
    /// The partitions, the earliest first.
    pub partitions: Vec<Partition>,
    /// For each node, when it was killed or paused.
    pub outages: Vec<Vec<Outage>>,
    /// When the input of all nodes ended. What they write after that had waited in a buffer.
    pub input_ended: Option<Mark>,
    /// The models that the transactions had to follow, if whoever has read the recording knows them.
    pub consistency: Option<Consistency>,
    /// Whether the end is missing, because the run was longer than its files may be.
    pub is_truncated: bool,
    pub folder: PathBuf,
    begin: Duration,
    /// The nodes' logs, as far as they have been read.
    logs: Vec<OnceCell<Vec<LogLine>>>,
}

/// A message, with its fate.
#[derive(Debug)]
pub struct Message<'a> {
    pub src: Party,
    pub dest: Party,
    pub body: Json<'a>,
    /// When it was sent. The index of each [`Mark`] here is a line of `messages.jsonl`, so that it
    /// tells which of two events was first.
    pub sent: Mark,
    /// When it arrived for the first time. Messages from and to clients take no time.
    pub arrived: Option<Mark>,
    /// When and why the network dropped it: `"loss"`, `"partition"` or `"down"`.
    pub dropped: Option<(Mark, String)>,
}

/// An operation of a client.
#[derive(Debug)]
pub struct Operation<'a> {
    /// The client's number.
    pub client: usize,
    /// The type of its request, such as `broadcast`.
    pub kind: String,
    /// The node that got the request; `None` if there was no request.
    pub node: Option<usize>,
    pub begun: Mark,
    /// When the client got the answer, or gave up; `None` if the recording ends before.
    pub ended: Option<Mark>,
    pub outcome: Outcome,
    /// The line of its beginning in `history.jsonl`, with the details of the request.
    pub request: Json<'a>,
    /// The line of its end, with the details of the answer; `null` if there is none.
    pub answer: Json<'a>,
}

/// The outcome of an operation, for its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    Ok,
    /// It had no effect.
    Failed,
    /// It may have happened, or may still happen.
    Unknown,
}

/// A partition of the network.
#[derive(Clone, Copy, Debug)]
pub struct Partition {
    pub start: Instant,
    /// `None` if it lasted until the end.
    pub end: Option<Instant>,
}

/// The time in which a node did not run.
#[derive(Clone, Copy, Debug)]
pub struct Outage {
    pub start: Mark,
    /// When it was started or resumed; `None` if it never was.
    pub end: Option<Mark>,
    /// Whether it was killed, and lost its memory. Otherwise it was paused.
    pub is_kill: bool,
}

/// A line of a node's log.
#[derive(Clone, Debug, PartialEq)]
pub struct LogLine {
    pub at: Instant,
    pub text: String,
}

impl Operation<'_> {
    /// The time until its client got the answer, or gave up.
    pub fn duration(&self) -> Option<Duration> {
        Some(self.ended?.time - self.begun.time)
    }
}

impl Message<'_> {
    /// The type of its body; empty if it has none.
    pub fn kind(&self) -> &str {
        let kind = self.body.get("type").and_then(Json::as_str);
        kind.unwrap_or_default()
    }

    /// The members of its body, without its type and its ids.
    pub fn content(&self) -> impl Iterator<Item = &(Cow<'_, str>, Json<'_>)> {
        let members = self.body.as_object().unwrap_or_default().iter();
        members.filter(|(name, _)| !["type", "msg_id", "in_reply_to"].contains(&&**name))
    }

    /// Its sender and its receiver, if both are nodes.
    pub fn link(&self) -> Option<(usize, usize)> {
        match (self.src, self.dest) {
            (Party::Node(src), Party::Node(dest)) => Some((src, dest)),
            _ => None,
        }
    }

    /// Whether it is a message between nodes and services, and not one from or to a client.
    pub fn is_between_servers(&self) -> bool {
        let is_client = |party| matches!(party, Party::Client(_));
        !is_client(self.src) && !is_client(self.dest)
    }
}

impl Files {
    /// Reads the files of the run in this folder.
    ///
    /// # Errors
    ///
    /// If there is no recording, or if it cannot be read. The text names the file.
    pub fn read(folder: &Path) -> Result<Files, String> {
        let read = |name: &str| {
            let path = folder.join(name);
            fs::read(&path).map_err(|error| {
                let path = describe_path(&path);
                format!("cannot read the recording {path}: {error}")
            })
        };
        let (messages, history) = (read("messages.jsonl")?, read("history.jsonl")?);
        let folder = folder.to_owned();
        Ok(match find_begin(&messages) {
            0 => Files {
                folder,
                messages,
                history,
                begin: Duration::ZERO,
            },
            begin => Files {
                folder,
                messages: shift_times(&messages, begin),
                history: shift_times(&history, begin),
                begin: Duration::from_micros(begin),
            },
        })
    }

    /// The recording in these files.
    pub fn parse(&self) -> Recorded<'_> {
        let mut run = Recorded {
            folder: self.folder.clone(),
            begin: self.begin,
            ..Recorded::default()
        };
        run.read_messages(&self.messages);
        run.read_history(&self.history);
        run.join_requests();
        run
    }
}

/// When the story begins in this recording: all nodes are ready. Unit: microseconds.
pub fn find_begin(messages: &[u8]) -> u64 {
    let text = String::from_utf8_lossy(messages);
    let line = text.lines().find(|line| line.ends_with(BEGIN));
    let time = line.and_then(|line| line.strip_prefix(TIME)?.strip_suffix(BEGIN)?.parse().ok());
    time.unwrap_or_default()
}

/// Subtracts the beginning of the story from the time of each line.
fn shift_times(lines: &[u8], begin: u64) -> Vec<u8> {
    let shift = |line: &str| {
        let (time, rest) = line.strip_prefix(TIME)?.split_once(',')?;
        let time = time.parse::<u64>().ok()?.saturating_sub(begin);
        Some(format!("{TIME}{time},{rest}"))
    };
    let text = String::from_utf8_lossy(lines);
    let lines = text.split('\n');
    let shifted = lines.map(|line| shift(line).unwrap_or_else(|| line.to_owned()));
    shifted.collect::<Vec<_>>().join("\n").into_bytes()
}

/// The lines of a file that are JSON, each with its number.
fn lines(text: &[u8]) -> impl Iterator<Item = (u64, Json<'_>)> {
    let lines = (0..).zip(text.split(|&byte| byte == b'\n'));
    lines.filter_map(|(index, line)| Some((index, Json::parse(line).ok()?)))
}

/// The text in this field; empty if there is none.
fn text_of<'a>(json: &'a Json<'_>, name: &str) -> &'a str {
    json.get(name).and_then(Json::as_str).unwrap_or_default()
}

/// The moment of a line.
fn mark(index: u64, line: &Json<'_>) -> Mark {
    let micros = line.get("t").and_then(Json::as_count);
    Mark {
        index,
        time: Instant::from_micros(micros.unwrap_or_default()),
    }
}

/// Takes the value of a field out of an object, without a copy.
fn take<'a>(json: &mut Json<'a>, name: &str) -> Json<'a> {
    let Json::Object(members) = json else {
        return Json::Null;
    };
    let member = members.iter_mut().rev().find(|(key, _)| key == name);
    member.map_or(Json::Null, |(_, value)| {
        std::mem::replace(value, Json::Null)
    })
}

/// Decodes the values in a message from or to a key-value service.
fn decode_values(body: &mut Json<'_>) {
    let Json::Object(members) = body else { return };
    for (name, value) in members {
        if ["value", "from", "to"].contains(&&**name)
            && let Some(decoded) = encoded::decode(value)
        {
            *value = decoded;
        }
    }
}

/// The integers in a list of two, such as the ends of a range.
pub fn read_pair(json: &Json<'_>) -> Option<(i64, i64)> {
    match json.as_array()? {
        [first, second] => Some((first.as_int()?, second.as_int()?)),
        _ => None,
    }
}

/// The number of a client, such as 12 for `c12`.
fn client_number(name: &str) -> Option<usize> {
    name.strip_prefix('c')?.parse().ok()
}

impl<'a> Recorded<'a> {
    /// The messages that were sent after this moment.
    pub fn messages_after(&self, at: Mark) -> &[Message<'a>] {
        &self.messages[self.messages.partition_point(|each| each.sent <= at)..]
    }

    /// The answer to a message, if its receiver has sent one.
    pub fn find_answer(&self, request: &Message<'_>) -> Option<&Message<'a>> {
        let id = request.body.get("msg_id")?;
        let mut later = self.messages_after(request.arrived?).iter();
        later.find(|each| {
            let is_back = each.src == request.dest && each.dest == request.src;
            is_back
                && match each.body.get("in_reply_to") {
                    Some(wanted) => wanted == id,
                    None => each.kind().strip_suffix("_ok") == Some(request.kind()),
                }
        })
    }

    /// When a node was killed for the first time after this moment.
    pub fn next_kill(&self, node: usize, after: Mark) -> Option<Mark> {
        let outages = self.outages[node].iter();
        let mut kills = outages.filter(|outage| outage.is_kill && outage.start > after);
        kills.next().map(|kill| kill.start)
    }

    /// The workload, by the requests that change something. Both counters have the same ones, and
    /// count as `g-counter`.
    pub fn workload(&self) -> Option<Name> {
        self.operations.iter().find_map(|operation| {
            let request = &operation.request;
            Some(match operation.kind.as_str() {
                "broadcast" => Name::Broadcast,
                "echo" => Name::Echo,
                "generate" => Name::UniqueIds,
                "add" if request.get("delta").is_some() => Name::GCounter,
                "add" => Name::GSet,
                "send" => Name::Kafka,
                "write" | "cas" => Name::LinKv,
                "txn" if self.has_append() => Name::TxnListAppend,
                "txn" => Name::Txn,
                _ => return None,
            })
        })
    }

    /// Whether a transaction appends something to a list.
    fn has_append(&self) -> bool {
        let mut transactions = self.operations.iter();
        transactions.any(|each| each.request.to_string().contains("\"append\""))
    }

    /// The name of a process.
    pub fn name(&self, party: Party) -> String {
        match party {
            Party::Node(node) => self.nodes[node].clone(),
            Party::Service(service) => services::NAMES[service].into(),
            Party::Client(client) => format!("c{client}"),
        }
    }

    fn find_party(&self, name: &str) -> Option<Party> {
        let node = self.nodes.iter().position(|node| node == name);
        let service = || services::NAMES.iter().position(|service| *service == name);
        node.map(Party::Node)
            .or_else(|| service().map(Party::Service))
            .or_else(|| client_number(name).map(Party::Client))
    }

    fn read_messages(&mut self, text: &'a [u8]) {
        let mut by_id = BTreeMap::new();
        for (index, mut line) in lines(text) {
            let now = mark(index, &line);
            let message = line.get("id").and_then(Json::as_int);
            let message = message.and_then(|id| by_id.get(&id).copied());
            let message: Option<usize> = message;
            match text_of(&line, "event") {
                "send" => {
                    let id = line.get("id").and_then(Json::as_int);
                    let envelope = take(&mut line, "message");
                    if self.add_message(now, envelope).is_some()
                        && let Some(id) = id
                    {
                        by_id.insert(id, self.messages.len() - 1);
                    }
                }
                "recv" => {
                    if let Some(message) = message {
                        self.messages[message].arrived.get_or_insert(now);
                    }
                }
                "drop" => {
                    let why = text_of(&line, "why").to_owned();
                    if let Some(message) = message {
                        self.messages[message].dropped = Some((now, why));
                    }
                }
                "cut" => self.partitions.push(Partition {
                    start: now.time,
                    end: None,
                }),
                "heal" => {
                    if let Some(partition) = self.partitions.last_mut() {
                        partition.end = Some(now.time);
                    }
                }
                event @ ("kill" | "pause" | "start" | "resume") => {
                    let nodes = line.get("nodes").and_then(Json::as_array);
                    let nodes = nodes.unwrap_or_default().iter();
                    for node in nodes.filter_map(Json::as_count) {
                        let Some(outages) = self.outages.get_mut(node as usize) else {
                            continue;
                        };
                        if matches!(event, "kill" | "pause") {
                            outages.push(Outage {
                                start: now,
                                end: None,
                                is_kill: event == "kill",
                            });
                        } else if let Some(outage) = outages.last_mut() {
                            outage.end = Some(now);
                        }
                    }
                }
                "input-end" => self.input_ended = Some(now),
                "truncated" => self.is_truncated = true,
                _ => {}
            }
        }
    }

    /// Adds a message. Returns nothing if this is none.
    fn add_message(&mut self, now: Mark, mut envelope: Json<'a>) -> Option<()> {
        let mut body = take(&mut envelope, "body");
        if self.nodes.is_empty() && text_of(&body, "type") == "init" {
            let nodes = body.get("node_ids")?.as_array()?.iter();
            let nodes = nodes.filter_map(|node| Some(node.as_str()?.into()));
            self.nodes = nodes.collect();
            self.outages = vec![Vec::new(); self.nodes.len()];
            self.logs = vec![OnceCell::new(); self.nodes.len()];
        }
        let src = self.find_party(text_of(&envelope, "src"))?;
        let dest = self.find_party(text_of(&envelope, "dest"))?;
        let is_of_service = |party| matches!(party, Party::Service(_));
        if is_of_service(src) || is_of_service(dest) {
            decode_values(&mut body);
        }
        let mut message = Message {
            src,
            dest,
            body,
            sent: now,
            arrived: None,
            dropped: None,
        };
        message.arrived = (!message.is_between_servers()).then_some(now);
        self.messages.push(message);
        Some(())
    }

    fn read_history(&mut self, text: &'a [u8]) {
        // For each client, its last operation.
        let mut last = BTreeMap::new();
        for (_, line) in lines(text) {
            // The index is set when the operation is joined with its messages.
            let now = mark(0, &line);
            let Some(client) = client_number(text_of(&line, "client")) else {
                self.is_truncated |= text_of(&line, "event") == "truncated";
                continue;
            };
            let outcome = match text_of(&line, "event") {
                "ok" => Outcome::Ok,
                "fail" => Outcome::Failed,
                _ => Outcome::Unknown,
            };
            if text_of(&line, "event") == "invoke" {
                last.insert(client, self.operations.len());
                self.operations.push(Operation {
                    client,
                    kind: text_of(&line, "op").into(),
                    node: None,
                    begun: now,
                    ended: None,
                    outcome,
                    request: line,
                    answer: Json::Null,
                });
            } else if let Some(operation) = last.remove(&client) {
                let operation = &mut self.operations[operation];
                (operation.ended, operation.outcome) = (Some(now), outcome);
                operation.answer = line;
            }
        }
    }

    /// Finds the messages of each operation: the requests of its client, and the answers to them. An
    /// operation begins at the time of its first request.
    fn join_requests(&mut self) {
        let mut waiting: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for (index, operation) in self.operations.iter().enumerate().rev() {
            waiting.entry(operation.client).or_default().push(index);
        }
        // For each client, its present operation.
        let mut present: BTreeMap<usize, usize> = BTreeMap::new();
        for message in &self.messages {
            let Mark { index, time } = message.sent;
            match (message.src, message.dest) {
                (Party::Client(client), Party::Node(node)) => {
                    let Some(waiting) = waiting.get_mut(&client) else {
                        continue;
                    };
                    while let Some(next) =
                        waiting.pop_if(|next| self.operations[*next].begun.time <= time)
                    {
                        present.insert(client, next);
                        let operation = &mut self.operations[next];
                        if operation.begun.time == time {
                            operation.node = Some(node);
                        }
                        operation.begun.index = index;
                    }
                }
                (Party::Node(_), Party::Client(client)) => {
                    let Some(operation) = present.get(&client) else {
                        continue;
                    };
                    let end = self.operations[*operation].ended.as_mut();
                    if let Some(end) = end.filter(|end| end.time == time) {
                        end.index = index;
                    }
                }
                _ => {}
            }
        }
        let line_at = |time: Instant| {
            let later = self.messages.partition_point(|each| each.sent.time <= time);
            let last = later.checked_sub(1).map(|last| self.messages[last].sent);
            last.map_or(0, |last| last.index)
        };
        for operation in &mut self.operations {
            if let Some(end) = operation.ended.as_mut().filter(|end| end.index == 0) {
                end.index = line_at(end.time);
            }
        }
    }

    /// The lines of a node's log. A node that did not start has none.
    pub fn read_log(&self, node: usize) -> &[LogLine] {
        self.logs[node].get_or_init(|| {
            let lines = read_log(&self.folder, &self.nodes[node]).into_iter();
            let since_begin = |at: Instant| (at - Instant::ZERO).saturating_sub(self.begin);
            let line = |(at, text)| LogLine {
                at: Instant::ZERO + since_begin(at),
                text,
            };
            lines.map(line).collect()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_times_of_a_recording_begin_with_the_story() {
        let sent = "\"event\":\"send\",\"id\":7,\"message\":{\"src\":\"n1\",\"dest\":\"n0\"}}";
        let lines = format!("{{\"t\":1,{sent}\n{{\"t\":5{BEGIN}\n{{\"t\":8,{sent}\n");
        let begin = find_begin(lines.as_bytes());
        let shifted = shift_times(lines.as_bytes(), begin);
        let expected = format!("{{\"t\":0,{sent}\n{{\"t\":0{BEGIN}\n{{\"t\":3,{sent}\n");
        assert_eq!(String::from_utf8_lossy(&shifted), expected);
    }
}
