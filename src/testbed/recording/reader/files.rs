//! Opens a run's recording and indexes it in one pass.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use hubcast::json::Json;
use hubcast::time::Instant;

use super::body::Body;
use super::{Completion, Message, Operation, Outage, Partition, Party, Recorded, Unread};
use crate::recording::event::{NodeChange, RunEvent, Stage, client_number, text_of};
use crate::recording::shown::ReadDecoder;
use crate::recording::stream::{Span, Stream};
use crate::recording::{HISTORY, MESSAGES};
use crate::sim::nodes::stalls::Stall;
use crate::support::failure::describe_path;
use crate::workloads::Mark;

/// Lines longer than this many bytes are skipped when searching for [`RunEvent::Begin`].
const MAX_BEGIN_LINE: usize = 40;

/// A run's open files.
#[derive(Debug)]
pub struct Files {
    /// The run's directory, which also holds the node logs.
    pub directory: PathBuf,
    pub messages: Stream,
    pub history: Stream,
}

impl Files {
    /// Opens the recording in this directory.
    ///
    /// # Errors
    ///
    /// If the recording is missing or unreadable. The error names the file.
    pub fn read(dir: &Path) -> Result<Files, String> {
        let open = |name: &str| {
            let path = dir.join(name);
            Stream::open(&path).map_err(|error| {
                let path = describe_path(&path);
                format!("cannot read the recording {path}: {error}")
            })
        };
        Ok(Files {
            directory: dir.to_owned(),
            messages: open(MESSAGES)?,
            history: open(HISTORY)?,
        })
    }

    /// The combined size of both files, in bytes.
    pub fn size(&self) -> u64 {
        self.messages.size() + self.history.size()
    }

    /// When the story began; zero if the run is not a story.
    fn find_begin(&self) -> Instant {
        let is_begin = |json: Json<'_>| RunEvent::decode(&json) == Some(RunEvent::Begin);
        self.messages
            .lines(0)
            .map_while(Result::ok)
            .filter(|line| line.text.len() <= MAX_BEGIN_LINE)
            .find(|line| line.parse().is_some_and(is_begin))
            .and_then(|line| line.time())
            .unwrap_or(Instant::ZERO)
    }

    /// The events in the first `max` bytes of `messages.jsonl` as a JSON array, with times relative
    /// to the story's start.
    pub fn events_as_json(&self, max: u64) -> String {
        let begin = self.find_begin();
        let lines: Vec<String> = self
            .messages
            .lines(0)
            .map_while(Result::ok)
            .take_while(|line| line.span.offset + line.text.len() as u64 <= max)
            .filter(|line| line.text.ends_with(b"\n"))
            .map(|line| line.text_since(begin).trim_end().to_owned())
            .collect();
        format!("[{}]", lines.join(","))
    }

    /// Indexes the recording, with times relative to the story's start. If a file cannot be read in
    /// full, the result [is truncated](Recorded::is_truncated).
    pub fn parse(&self) -> Recorded<'_> {
        let mut run = Recorded {
            directory: self.directory.clone(),
            begin: self.find_begin() - Instant::ZERO,
            ..Recorded::default()
        };

        let messages = run.read_messages(&self.messages);
        let history = run.read_history(&self.history);
        if messages.is_err() || history.is_err() {
            run.is_truncated = true;
        }

        run.join_requests();
        run
    }
}

/// A message's type. If that would not show up in a sentence, a description of it.
fn printable_type<'a>(body: &'a Json<'_>) -> Cow<'a, str> {
    match body.get("type") {
        Some(Json::String(name)) if name.contains(char::is_alphanumeric) => Cow::Borrowed(name),
        Some(other) => format!("(type {other})").into(),
        None => "(no type)".into(),
    }
}

/// Copies an operation's details, omitting fields already stored in [`Operation`].
fn copy_details(line: &Json<'_>) -> Json<'static> {
    let mut members: Vec<_> = line
        .as_object()
        .unwrap_or_default()
        .iter()
        .filter(|(name, _)| {
            !["t", "client", "src", "event", "op", "ranges", "added"].contains(&&**name)
        })
        .map(|(name, value)| (name.to_string().into(), value.to_static()))
        .collect();
    members.shrink_to_fit();
    Json::Object(members)
}

impl<'a> Recorded<'a> {
    /// Indexes `messages.jsonl`: each message with its fate, and the incidents in between.
    fn read_messages(&mut self, stream: &'a Stream) -> io::Result<()> {
        // There are only a few message types, so intern their names.
        let mut kinds = BTreeSet::new();
        let mut by_id: BTreeMap<u64, usize> = BTreeMap::new();

        stream.for_each(|entry| {
            let now = Mark {
                index: entry.index,
                time: self.since_begin(entry.time),
            };

            match entry.event {
                RunEvent::Send { id, message } => {
                    let place = (stream, entry.span);
                    if let Some(message) = self.read_message(id, now, message, place, &mut kinds) {
                        by_id.insert(id, self.messages.len());
                        self.messages.push(message);
                    }
                }
                RunEvent::Receive { id } => {
                    if let Some(&message) = by_id.get(&id) {
                        self.messages[message].arrived.get_or_insert(now);
                    }
                }
                RunEvent::Stale { id } => {
                    if let Some(&message) = by_id.get(&id) {
                        self.messages[message].is_stale = true;
                    }
                }
                RunEvent::Drop { id, why } => {
                    if let Some(&message) = by_id.get(&id) {
                        self.messages[message].dropped = Some((now, why));
                    }
                }
                event => self.add_incident(now, event),
            }
            Ok(())
        })
    }

    /// Indexes an event that is not about one message: a fault, or something the testbed observed.
    fn add_incident(&mut self, now: Mark, event: RunEvent<'_, &Json<'_>>) {
        match event {
            RunEvent::Cut { .. } => self.partitions.push(Partition {
                start: now.time,
                end: None,
            }),
            RunEvent::Heal => {
                if let Some(partition) = self.partitions.last_mut() {
                    partition.end = Some(now.time);
                }
            }
            RunEvent::Nodes { change, nodes, .. } => {
                for node in nodes {
                    self.change_node(now, node, change);
                }
            }

            RunEvent::StopReading { node, trigger } if node < self.nodes.len() => {
                self.unread.push(Unread {
                    node,
                    start: now,
                    end: None,
                    trigger,
                });
            }
            RunEvent::Stall(stall) => self.stalls.push(Stall {
                end: self.since_begin(stall.end),
                ..stall
            }),
            RunEvent::UnreadInput(mut stop) if stop.node < self.nodes.len() => {
                stop.read_until = self.since_begin(stop.read_until);
                self.stopped_readers.push(stop);
            }
            RunEvent::Busy { node } => self.busy_nodes.push(node),
            RunEvent::Flood(mut flood) => {
                flood.period.start = self.since_begin(flood.period.start);
                flood.period.end = self.since_begin(flood.period.end);
                self.flood = Some(flood);
            }

            RunEvent::Begin => self.began = now,
            RunEvent::InputEnd => self.input_ended = Some(now),
            RunEvent::Truncated => self.is_truncated = true,
            _ => {}
        }
    }

    /// Begins or ends an outage. A kill ends a pause, but a resume does not undo a kill.
    fn change_node(&mut self, now: Mark, node: usize, change: NodeChange) {
        let Some(outages) = self.outages.get_mut(node) else {
            return;
        };
        let open = outages.last_mut().filter(|outage| outage.end.is_none());
        match (change, open) {
            (NodeChange::Kill | NodeChange::Pause, None) => outages.push(Outage {
                start: now,
                end: None,
                is_kill: change == NodeChange::Kill,
            }),
            (NodeChange::Kill, Some(pause)) if !pause.is_kill => {
                pause.end = Some(now);
                self.change_node(now, node, change);
            }
            (NodeChange::Resume, Some(pause)) if !pause.is_kill => pause.end = Some(now),
            (NodeChange::Start, Some(kill)) if kill.is_kill => {
                kill.end = Some(now);
                if let Some(unread) = self.unread.iter_mut().rfind(|unread| unread.node == node) {
                    unread.end.get_or_insert(now);
                }
            }
            _ => {}
        }
    }

    /// Indexes a message. Returns `None` if its sender or receiver is unknown.
    fn read_message(
        &mut self,
        id: u64,
        now: Mark,
        envelope: &Json<'_>,
        (stream, span): (&'a Stream, Span),
        kinds: &mut BTreeSet<Rc<str>>,
    ) -> Option<Message<'a>> {
        let body = envelope.get("body").unwrap_or(&Json::Null);
        let kind = &*printable_type(body);
        if self.nodes.is_empty() && kind == "init" {
            let ids = body.get("node_ids")?.as_array()?.iter();
            self.nodes = ids.filter_map(Json::as_str).map(String::from).collect();
            self.outages = vec![Vec::new(); self.nodes.len()];
            self.logs = vec![OnceCell::new(); self.nodes.len()];
        }
        let src = self.find_party(text_of(envelope, "src"))?;
        let dest = self.find_party(text_of(envelope, "dest"))?;
        if !kinds.contains(kind) {
            kinds.insert(kind.into());
        }
        let kind = Rc::clone(kinds.get(kind)?);
        let is_for_service = matches!(src, Party::Service(_)) || matches!(dest, Party::Service(_));
        let mut message = Message {
            id,
            src,
            dest,
            body: Body::new(body, kind, is_for_service, stream, span),
            sent: now,
            arrived: None,
            dropped: None,
            is_stale: false,
        };
        message.arrived = (!message.is_between_servers()).then_some(now);
        Some(message)
    }

    /// Indexes `history.jsonl`. A client has one operation at a time, so the event that follows its
    /// `invoke` ends that operation.
    fn read_history(&mut self, stream: &Stream) -> io::Result<()> {
        // Each client's pending operation.
        let mut open = BTreeMap::new();
        let mut reads = ReadDecoder::default();

        stream.for_each(|entry| {
            if entry.event == RunEvent::Truncated {
                self.is_truncated = true;
            }
            let RunEvent::Operation {
                client,
                step,
                details,
            } = entry.event
            else {
                return Ok(());
            };

            // The index is set when the operation is joined with its messages.
            let now = Mark {
                index: 0,
                time: self.since_begin(entry.time),
            };

            if step == Stage::Invoke {
                open.insert(client, self.operations.len());
                self.operations.push(Operation {
                    client,
                    src: client_number(text_of(details, "src")).unwrap_or(client),
                    kind: text_of(details, "op").into(),
                    node: None,
                    begun: now,
                    ended: None,
                    outcome: Completion::Unknown,
                    request: copy_details(details),
                    answer: Json::Null,
                    shown: None,
                });
            } else if let Some(index) = open.remove(&client) {
                let operation = &mut self.operations[index];
                operation.ended = Some(now);
                operation.answer = copy_details(details);
                operation.shown = reads.decode(client, details);
                match step {
                    Stage::Ok => operation.outcome = Completion::Ok,
                    Stage::Fail => operation.outcome = Completion::Failed,
                    Stage::Replaced => self.replaced_clients.push(index),
                    Stage::Invoke | Stage::Info | Stage::Timeout => {}
                }
            }
            Ok(())
        })
    }

    /// Matches each operation with its requests and replies. An operation begins at the time of its
    /// first request.
    ///
    /// Many events can share a timestamp, so this gives each start and end of an operation an index
    /// in `messages.jsonl`, which orders it among the messages.
    fn join_requests(&mut self) {
        // Each client's operations that have not begun yet, with the next one last.
        let mut waiting: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for (index, operation) in self.operations.iter().enumerate().rev() {
            waiting.entry(operation.client).or_default().push(index);
        }

        // A client has a new address after each replacement.
        let client_at: BTreeMap<usize, usize> = self
            .operations
            .iter()
            .map(|op| (op.src, op.client))
            .collect();

        // Each client's current operation.
        let mut current: BTreeMap<usize, usize> = BTreeMap::new();
        for message in &self.messages {
            let Mark { index, time } = message.sent;
            match (message.src, message.dest) {
                // In a story, these share a timestamp with the first operations.
                _ if ["init", "topology"].contains(&message.kind()) => {}
                (Party::Client(src), Party::Node(node)) => {
                    let client = *client_at.get(&src).unwrap_or(&src);
                    let Some(waiting) = waiting.get_mut(&client) else {
                        continue;
                    };

                    // Several operations may begin at one instant, and not all send a request. This
                    // one belongs to the first of its type that begins now. A follow-up has none.
                    let due = waiting
                        .iter()
                        .rev()
                        .map(|next| &self.operations[*next])
                        .take_while(|op| op.begun.time <= time);
                    let earlier = due.clone().filter(|op| op.begun.time < time).count();
                    let own = due.skip(earlier).position(|op| op.kind == message.kind());

                    // That operation has now begun, and so have all those before it.
                    let count = earlier + own.map_or(0, |own| own + 1);
                    for next in waiting.drain(waiting.len() - count..).rev() {
                        current.insert(client, next);
                        self.operations[next].begun.index = index;
                    }
                    if own.is_some() {
                        self.operations[current[&client]].node = Some(node);
                    }
                }
                (Party::Node(_), Party::Client(dest)) => {
                    let client = *client_at.get(&dest).unwrap_or(&dest);
                    let Some(operation) = current.get(&client) else {
                        continue;
                    };

                    // A reply at any other time is not the one that ended the operation.
                    let end = self.operations[*operation].ended.as_mut();
                    if let Some(end) = end.filter(|end| end.time == time) {
                        end.index = index;
                    }
                }
                _ => {}
            }
        }

        self.place_unanswered_ends();
    }

    /// Gives each end that no reply caused, such as a timeout, the preceding message's index.
    fn place_unanswered_ends(&mut self) {
        for operation in &mut self.operations {
            if let Some(end) = &mut operation.ended
                && end.index == 0
            {
                let later = self.messages.partition_point(|it| it.sent.time <= end.time);
                end.index = self.messages[..later].last().map_or(0, |it| it.sent.index);
            }
        }
    }
}
