//! Indexes `history.jsonl`, and joins its operations with the messages that carried them.

use std::collections::{BTreeMap, VecDeque};
use std::io;

use hubcast::json::Json;

use super::{Completion, Message, Operation, Party, Recorded};
use crate::recording::event::{FAILED, FINAL, RunEvent, Stage, client_number, text_of};
use crate::recording::shown::ReadDecoder;
use crate::recording::stream::Stream;
use crate::workloads::Mark;

/// The index that an operation's start and end have until they are placed among the messages.
const UNPLACED: u64 = 0;

/// The fields of a history line that [`Operation`] stores outside its request and reply details.
const OWN_FIELDS: [&str; 9] = [
    "t", "client", "src", "event", "op", "ranges", "added", FINAL, FAILED,
];

impl Recorded<'_> {
    /// Reads the clients' operations from `history.jsonl` into `self.operations`. A client has one
    /// operation at a time, so the client's next event after an `invoke` ends that operation.
    pub(super) fn read_history(&mut self, stream: &Stream) -> io::Result<()> {
        // The index of each client's pending operation.
        let mut pending = BTreeMap::new();
        // A read of a set may list only the values added since the client's previous read. The
        // decoder remembers that read, and returns all the values that the client was shown.
        let mut reads = ReadDecoder::default();

        stream.for_each(|entry| {
            // A mark's `index` is a line number in `messages.jsonl`. It is filled in later, when
            // the operations are joined with their messages.
            let now = Mark {
                index: UNPLACED,
                time: self.since_begin(entry.time),
            };

            match entry.event {
                RunEvent::Operation {
                    client,
                    step,
                    details,
                } => {
                    if step == Stage::Invoke {
                        pending.insert(client, self.operations.len());
                        self.begin_operation(now, client, details);
                    } else if let Some(index) = pending.remove(&client) {
                        self.end_operation(now, index, step, details);
                        self.operations[index].shown = reads.decode(client, details);
                    }
                }
                RunEvent::Truncated => self.is_truncated = true,
                _ => {}
            }
            Ok(())
        })
    }

    fn begin_operation(&mut self, now: Mark, client: usize, details: &Json<'_>) {
        self.operations.push(Operation {
            client,
            // Only a client that has been replaced uses another number in its messages.
            src: client_number(text_of(details, "src")).unwrap_or(client),
            kind: text_of(details, "op").into(),
            node: None,
            begun: now,
            ended: None,
            outcome: Completion::Unknown,
            is_final: details.get(FINAL).is_some(),
            request: copy_details(details),
            answer: Json::Null,
            shown: None,
        });
    }

    fn end_operation(&mut self, now: Mark, index: usize, step: Stage, details: &Json<'_>) {
        let operation = &mut self.operations[index];
        operation.ended = Some(now);
        operation.answer = copy_details(details);
        match step {
            Stage::Ok => operation.outcome = Completion::Ok,
            Stage::Fail => operation.outcome = Completion::Failed,
            Stage::Replaced => self.replaced_clients.push(index),
            Stage::Invoke | Stage::Info | Stage::Timeout => {}
        }
    }

    /// Matches each operation with its requests and replies. An operation begins at the time of its
    /// first request.
    ///
    /// Many events can share a timestamp, so this gives each start and end of an operation an index
    /// in `messages.jsonl`, which orders it among the messages.
    pub(super) fn join_requests(&mut self) {
        let mut matcher = Matcher::new(&mut self.operations);
        for message in &self.messages {
            // These belong to no operation, but in a story they share a timestamp with the first.
            if ["init", "topology"].contains(&message.kind()) {
                continue;
            }

            match (message.src, message.dest) {
                (Party::Client(address), Party::Node(node)) => {
                    matcher.handle_request(address, node, message);
                }
                (Party::Node(_), Party::Client(address)) => matcher.handle_reply(address, message),
                _ => {}
            }
        }

        self.place_unanswered_ends();
    }

    /// Gives each end that no reply caused, such as a timeout, the preceding message's index.
    fn place_unanswered_ends(&mut self) {
        for operation in &mut self.operations {
            if let Some(end) = &mut operation.ended
                && end.index == UNPLACED
            {
                let later = self.messages.partition_point(|it| it.sent.time <= end.time);
                if let Some(preceding) = self.messages[..later].last() {
                    end.index = preceding.sent.index;
                }
            }
        }
    }
}

/// Follows the clients' messages in order, and works out which operation each belongs to.
struct Matcher<'r, 'a> {
    operations: &'r mut [Operation<'a>],
    /// The client behind each *address*, which is the number that it uses in messages. A client
    /// gets a new address whenever the testbed replaces it.
    clients: BTreeMap<usize, usize>,
    /// The indices of each client's operations that have not begun yet, in order.
    waiting: BTreeMap<usize, VecDeque<usize>>,
    /// The index of the operation that each client began last.
    current: BTreeMap<usize, usize>,
}

impl<'r, 'a> Matcher<'r, 'a> {
    fn new(operations: &'r mut [Operation<'a>]) -> Matcher<'r, 'a> {
        let mut clients = BTreeMap::new();
        let mut waiting: BTreeMap<usize, VecDeque<usize>> = BTreeMap::new();
        for (index, operation) in operations.iter().enumerate() {
            let client = operation.client;
            clients.insert(operation.src, client);
            waiting.entry(client).or_default().push_back(index);
        }

        Matcher {
            operations,
            clients,
            waiting,
            current: BTreeMap::new(),
        }
    }

    fn client_at(&self, address: usize) -> usize {
        self.clients.get(&address).copied().unwrap_or(address)
    }

    /// Places the starts of the operations that have begun by the time of this request to `node`.
    ///
    /// Several operations may begin at one instant, and not all send a request. The request opens
    /// the first of its own type that begins at its time. If there is none, it is a follow-up
    /// within an operation that has already begun.
    fn handle_request(&mut self, address: usize, node: usize, request: &Message<'_>) {
        let client = self.client_at(address);
        let Some(waiting) = self.waiting.get_mut(&client) else {
            return;
        };

        let now = request.sent.time;
        let due = waiting
            .iter()
            .map(|&index| &self.operations[index])
            .take_while(|operation| operation.begun.time <= now);
        let overdue = due.clone().filter(|it| it.begun.time < now).count();
        let opened = due.skip(overdue).position(|it| it.kind == request.kind());

        // The opened operation has now begun, and so have all those before it.
        let mut begun = overdue;
        if let Some(position) = opened {
            self.operations[waiting[overdue + position]].node = Some(node);
            begun += position + 1;
        }
        for index in waiting.drain(..begun) {
            self.operations[index].begun.index = request.sent.index;
            self.current.insert(client, index);
        }
    }

    /// Places the end of the client's current operation, if this reply caused it.
    fn handle_reply(&mut self, address: usize, reply: &Message<'_>) {
        let Some(&index) = self.current.get(&self.client_at(address)) else {
            return;
        };

        // A reply at any other time is not the one that ended the operation.
        if let Some(end) = &mut self.operations[index].ended
            && end.time == reply.sent.time
        {
            end.index = reply.sent.index;
        }
    }
}

/// Copies an operation's details from its history line.
fn copy_details(line: &Json<'_>) -> Json<'static> {
    let mut members: Vec<_> = line
        .as_object()
        .unwrap_or_default()
        .iter()
        .filter(|(name, _)| !OWN_FIELDS.contains(&name.as_ref()))
        .map(|(name, value)| (name.to_string().into(), value.to_static()))
        .collect();
    members.shrink_to_fit();
    Json::Object(members)
}
