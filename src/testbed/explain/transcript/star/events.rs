//! Merges a story's steps with the recording of its run into one list of events, in time order.
//!
//! A *story* is a script whose *steps* are client requests and faults. A [`Mark`] is a place in the
//! recording: a time, and a line number (`index`) that orders simultaneous events.

use hubcast::json::Json;
use hubcast::time::Instant;

use super::HUB;
use crate::explain::transcript::warm_up;
use crate::recording::reader::{Completion, Message, Operation, Recorded, content};
use crate::sim::story::{Action, Story};
use crate::sim::world::network::DropReason;
use crate::workloads::Mark;

/// A message between two nodes, in the star's wire format.
#[derive(Debug)]
pub struct Delta {
    pub src: usize,
    pub dest: usize,
    pub offset: u64,
    pub values: Vec<i64>,
    pub ack: u64,
    pub sent: Mark,
    pub arrived: Option<Mark>,
    pub dropped: Option<(Mark, DropReason)>,
}

/// Something that a transcript describes. A number is an index into the run's deltas.
#[derive(Debug)]
pub enum Event<'a> {
    /// A step of the story other than a request.
    Step(&'a Action),
    /// A client sends a request to this node.
    Request(usize, &'a Operation<'a>),
    /// A node replies to a request that was sent to it while it was down.
    LateReply(usize, &'a Operation<'a>),
    Sent(usize),
    Arrived(usize),
    Dropped(usize, DropReason),
}

impl Delta {
    /// Reads a message between nodes. `None` unless it has exactly a delta's fields, and is from or
    /// to the hub.
    fn read(message: &Message<'_>) -> Option<Delta> {
        let (src, dest) = message.link()?;
        let body = message.body.load();
        let is_spoke = (src == HUB) != (dest == HUB);
        // The three fields are `offset`, `values` and `ack`.
        let is_delta = message.kind() == "delta" && content(&body).count() == 3;
        if !is_spoke || !is_delta {
            return None;
        }

        let count = |name| u64::try_from(body.get(name)?.as_int()?).ok();
        let values = body.get("values")?.as_array()?.iter().map(Json::as_int);
        Some(Delta {
            src,
            dest,
            offset: count("offset")?,
            values: values.collect::<Option<_>>()?,
            ack: count("ack")?,
            sent: message.sent,
            arrived: message.arrived,
            dropped: message.dropped,
        })
    }

    /// One past the offset of its last value.
    pub fn end(&self) -> u64 {
        self.offset + self.values.len() as u64
    }
}

/// The messages between nodes, in send order. `None` if any of them is not a delta.
pub fn read_deltas(run: &Recorded<'_>) -> Option<Vec<Delta>> {
    let messages = run.messages.iter();
    messages
        .filter(|message| message.is_between_servers())
        .map(Delta::read)
        .collect()
}

/// The events of the warm-up and the story, in time order.
pub fn list_events<'a>(
    story: &'a Story,
    run: &'a Recorded<'a>,
    deltas: &[Delta],
) -> Vec<(Mark, Event<'a>)> {
    let mut events = list_steps(story, run);
    for (index, delta) in deltas.iter().enumerate() {
        events.push((delta.sent, Event::Sent(index)));
        events.extend(delta.arrived.map(|at| (at, Event::Arrived(index))));
        if let Some((at, reason)) = delta.dropped {
            events.push((at, Event::Dropped(index, reason)));
        }
    }

    // The sort is stable, so a step stays ahead of whatever it causes.
    events.sort_by_key(|(at, _)| order(*at));
    events
}

/// Orders events by time, and simultaneous ones as they were recorded.
fn order(at: Mark) -> (Instant, u64) {
    (at.time, at.index)
}

/// Lists the story's steps, each with its place in the recording. If a request went to a node that
/// was down, the node's later reply is listed too.
///
/// The recording has one client operation for each request, in the same order, so the nth request
/// gets the place of the nth operation. The operations that are left over are the testbed's final
/// reads, which are not listed.
fn list_steps<'a>(story: &'a Story, run: &'a Recorded<'a>) -> Vec<(Mark, Event<'a>)> {
    let mut operations = run.operations.iter();
    let mut events = Vec::new();

    // A story can ask for a warm-up before its first step: one request to each node in turn.
    let warm_up_operations = operations.by_ref().take(warm_up(story).len());
    for (node, operation) in warm_up_operations.enumerate() {
        events.push((operation.begun, Event::Request(node, operation)));
    }

    let mut previous = run.began;
    for (time, action) in &story.actions {
        // Only a request has a target node.
        if let Some(node) = action.target_node()
            && let Some(operation) = operations.next()
        {
            events.push((operation.begun, Event::Request(node, operation)));
            events.extend(find_late_reply(run, node, operation));
            previous = operation.begun;
            continue;
        }

        // If the step kills or starts a node, `find_outage` finds it in the recording. Any other
        // step is placed at its scripted time, but not before the previous step.
        let earliest = Mark {
            index: previous.index,
            time: previous.time.max(*time),
        };
        let at = find_outage(run, action, earliest).unwrap_or(earliest);
        events.push((at, Event::Step(action)));
        previous = at;
    }
    events
}

/// Where the recording has a step that kills or starts a node, if `action` is one.
fn find_outage(run: &Recorded<'_>, action: &Action, earliest: Mark) -> Option<Mark> {
    let is_due = |at: &Mark| at.index > earliest.index;
    match *action {
        Action::Kill(node) => run.outages[node].iter().map(|it| it.start).find(is_due),
        Action::Start(node) => run.outages[node]
            .iter()
            .filter_map(|it| it.end)
            .find(is_due),
        _ => None,
    }
}

/// The ok for a request that was sent while `node` was down, if there was one.
fn find_late_reply<'a>(
    run: &Recorded<'_>,
    node: usize,
    operation: &'a Operation<'a>,
) -> Option<(Mark, Event<'a>)> {
    let is_late = operation.outcome == Completion::Ok && run.is_down_at(node, operation.begun);
    let at = operation.ended.filter(|_| is_late)?;
    Some((at, Event::LateReply(node, operation)))
}
