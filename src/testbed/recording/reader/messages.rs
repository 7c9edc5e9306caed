//! Indexes `messages.jsonl`: the messages, the faults, and what the testbed observed.
//!
//! A [`Mark`] says when an event happened, as a time and a line number in that file. If the run
//! played a [story](crate::story), times count from the start of the story.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::rc::Rc;
use std::time::Duration;

use hubcast::json::Json;
use hubcast::time::Instant;

use super::body::Body;
use super::{Fate, Message, Outage, Partition, Party, Passage, Passages, Recorded, Unread};
use crate::nodes::stalls::Stall;
use crate::recording::event::{NodeChange, RunEvent, text_of};
use crate::recording::stream::{Span, Stream};
use crate::support::words::abridge;
use crate::workloads::Mark;
use crate::world::network::{MessageFault, Timing};

/// Creates the bodies of one file's messages. There are only a few message types, so the bodies
/// share one copy of each type's name.
struct Bodies<'a> {
    stream: &'a Stream,
    kinds: BTreeSet<Rc<str>>,
}

impl<'a> Bodies<'a> {
    /// Creates a handle to `body`, which is on the line at `span`.
    fn create(&mut self, body: &Json<'_>, is_for_service: bool, span: Span) -> Body<'a> {
        let kind = self.share_kind(&abridge(printable_type(body)));
        Body::new(body, kind, is_for_service, self.stream, span)
    }

    fn share_kind(&mut self, name: &str) -> Rc<str> {
        if let Some(known) = self.kinds.get(name) {
            return Rc::clone(known);
        }
        let kind = Rc::from(name);
        self.kinds.insert(Rc::clone(&kind));
        kind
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

impl Message<'_> {
    /// Notes an event that has this message's `id`.
    fn apply(&mut self, now: Mark, event: &RunEvent<'_, &Json<'_>>) {
        match *event {
            RunEvent::Delay { by, .. } => self.add_passages(MessageFault::Delay(by)),
            RunEvent::Duplicate { after, .. } => self.add_passages(MessageFault::Duplicate(after)),
            RunEvent::Receive { wire, is_copy, .. } if self.is_between_servers() => {
                self.end_passage(is_copy, now, Fate::Arrived, wire);
            }
            RunEvent::Drop { why, is_copy, .. } => {
                self.end_passage(is_copy, now, Fate::Dropped(why), None);
            }
            RunEvent::Stale { .. } => self.is_stale = true,
            RunEvent::Dequeue { .. } => self.dequeued = Some(now),
            _ => {}
        }
    }

    /// Ends the passage of the message, or of a story's copy. The recording does not announce a
    /// copy from `--duplicate`: it shows when a passage between servers ends for a second time.
    fn end_passage(&mut self, is_copy: bool, now: Mark, fate: Fate, wire: Option<Duration>) {
        let is_between_servers = self.is_between_servers();
        let Some(passage) = self.passages_mut().get_mut(usize::from(is_copy)) else {
            return;
        };

        let end = Some((now, fate));
        if is_between_servers && let Some((first, _)) = passage.end {
            let timing = Timing::Copy(now.time - first.time);
            let copy = Passage { timing, end, wire };
            self.passages = Passages::Many([self.passages(), &[copy]].concat().into());
        } else {
            passage.end = end;
            passage.wire = wire;
        }
    }

    fn add_passages(&mut self, fault: MessageFault) {
        let begin = |timing| Passage {
            timing,
            ..Passage::default()
        };
        self.passages = Passages::Many(Timing::list(Some(fault)).map(begin).collect());
    }
}

impl<'a> Recorded<'a> {
    /// Indexes `messages.jsonl`. A `send` event adds a message, and later events with the same `id`
    /// say what became of it. All other events go to `add_incident`.
    pub(super) fn read_messages(&mut self, stream: &'a Stream) -> io::Result<()> {
        let mut bodies = Bodies {
            stream,
            kinds: BTreeSet::new(),
        };
        let mut index_by_id: BTreeMap<u64, usize> = BTreeMap::new();
        let mut first_after_begin = None;

        stream.for_each(|entry| {
            let now = Mark {
                index: entry.index,
                time: self.since_begin(entry.time),
            };
            if now.time > Instant::ZERO {
                first_after_begin.get_or_insert(now.index);
            }

            match entry.event {
                // In `play`, this line may follow the first seconds of its story.
                RunEvent::Begin => {
                    let index = first_after_begin.unwrap_or(now.index);
                    self.is_story = true;
                    self.began = Mark { index, ..now };
                }
                RunEvent::Send { id, message } => {
                    let message = self.read_message(id, now, message, entry.span, &mut bodies);
                    if let Some(message) = message {
                        index_by_id.insert(id, self.messages.len());
                        self.messages.push(message);
                    }
                }
                RunEvent::Delay { id, .. }
                | RunEvent::Duplicate { id, .. }
                | RunEvent::Receive { id, .. }
                | RunEvent::Stale { id }
                | RunEvent::Dequeue { id }
                | RunEvent::Drop { id, .. } => {
                    if let Some(&index) = index_by_id.get(&id) {
                        self.messages[index].apply(now, &entry.event);
                    }
                }
                event => self.add_incident(now, event),
            }
            Ok(())
        })
    }

    /// Reads a message that is sent `now`, from the `envelope` with its `src`, `dest` and `body`.
    /// Returns `None` if the sender or the receiver is not a node, a client or a storage service.
    ///
    /// To save memory, the result holds only a handle to the body, which `bodies` creates. `span`
    /// is the message's position in the file, from where the handle loads the body on demand.
    fn read_message(
        &mut self,
        id: u64,
        now: Mark,
        envelope: &Json<'_>,
        span: Span,
        bodies: &mut Bodies<'a>,
    ) -> Option<Message<'a>> {
        let body = envelope.get("body").unwrap_or(&Json::Null);
        // The recording has no list of nodes, so their names come from the first `init`.
        if self.nodes.is_empty() && text_of(body, "type") == "init" {
            self.set_nodes(body.get("node_ids")?.as_array()?);
        }

        let src = self.find_party(text_of(envelope, "src"))?;
        let dest = self.find_party(text_of(envelope, "dest"))?;
        let is_for_service = matches!(src, Party::Service(_)) || matches!(dest, Party::Service(_));
        let mut message = Message {
            id,
            src,
            dest,
            body: bodies.create(body, is_for_service, span),
            sent: now,
            dequeued: None,
            is_stale: false,
            passages: Passages::One(Passage::default()),
        };

        // A message from or to a client arrives instantly, so no `recv` event will follow.
        if !message.is_between_servers() {
            message.end_passage(false, now, Fate::Arrived, None);
        }
        Some(message)
    }

    fn set_nodes(&mut self, node_ids: &[Json<'_>]) {
        let names = node_ids.iter().filter_map(Json::as_str);
        self.nodes = names.map(String::from).collect();
        self.outages = vec![Vec::new(); self.nodes.len()];
        self.logs = vec![OnceCell::new(); self.nodes.len()];
    }

    /// Indexes an event that is not about one message: a fault, or something the testbed observed.
    ///
    /// Times inside an event count from the start of the run. `since_begin` converts them to count
    /// from the start of the story, as `now` does.
    fn add_incident(&mut self, now: Mark, event: RunEvent<'_, &Json<'_>>) {
        match event {
            // Faults.
            RunEvent::Cut { directions, .. } => self.partitions.push(Partition {
                start: now,
                links: directions,
                end: None,
            }),
            RunEvent::Heal => {
                if let Some(partition) = self.partitions.last_mut() {
                    partition.end = Some(now.time);
                }
            }
            RunEvent::Nodes {
                change,
                nodes,
                has_journals,
                ..
            } => {
                self.has_journals = has_journals;
                for node in nodes {
                    self.change_node(now, node, change);
                }
            }

            // The testbed stopped reading a node's stdout, after a late reply or a malformed line.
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
            RunEvent::Backlog(period) => {
                let period = self.since_begin(period.start)..self.since_begin(period.end);
                self.backlogs.push(period);
            }
            // A node stopped reading its own stdin.
            RunEvent::UnreadInput(mut reader) if reader.node < self.nodes.len() => {
                reader.read_until = self.since_begin(reader.read_until);
                self.stopped_readers.push(reader);
            }
            // A node was computing, or waiting for a CPU, when the run ended.
            RunEvent::Busy { node } => self.busy_nodes.push(node),
            RunEvent::Flood(mut flood) => {
                flood.period.start = self.since_begin(flood.period.start);
                flood.period.end = self.since_begin(flood.period.end);
                self.flood = Some(flood);
            }

            // The counts start over, the testbed closed the nodes' stdin, or the file is full.
            RunEvent::ResetCounts => self.first_counted = self.messages.len(),
            RunEvent::InputEnd => self.input_ended = Some(now),
            RunEvent::Truncated => self.is_truncated = true,
            _ => {}
        }
    }

    /// Updates the list of `node`'s [outages](Outage). An outage lasts from a kill to a start, or
    /// from a pause to a resume or a kill. A change that does not fit, such as resuming a killed
    /// node, is ignored.
    fn change_node(&mut self, now: Mark, node: usize, change: NodeChange) {
        let Some(outages) = self.outages.get_mut(node) else {
            return;
        };

        let ongoing = outages.last_mut().filter(|outage| outage.end.is_none());
        match (change, ongoing) {
            (NodeChange::Kill | NodeChange::Pause, None) => outages.push(Outage {
                start: now,
                end: None,
                is_kill: change == NodeChange::Kill,
            }),
            (NodeChange::Kill, Some(pause)) if !pause.is_kill => {
                pause.end = Some(now);
                // With the pause over, the kill begins an outage of its own.
                self.change_node(now, node, change);
            }
            (NodeChange::Resume, Some(pause)) if !pause.is_kill => pause.end = Some(now),
            (NodeChange::Start, Some(kill)) if kill.is_kill => {
                kill.end = Some(now);
                // The testbed reads the new process's output, even if it ignored the old one's.
                if let Some(unread) = self.unread.iter_mut().rfind(|unread| unread.node == node) {
                    unread.end.get_or_insert(now);
                }
            }
            _ => {}
        }
    }
}
