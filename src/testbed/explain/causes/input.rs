//! Explains late and missing replies by what happened to the nodes' input: a node stopped reading
//! it, or it was flooded.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::time::Duration;

use super::Explanation;
use super::timeline::{Exchanges, Focus, Timeline};
use crate::nodes::intake::StoppedReader;
use crate::recording::flood::{Flood, Pattern};
use crate::recording::reader::{Message, Operation, Party, Recorded, content};
use crate::support::words::{plural, seconds};
use crate::workloads::FindingKind;

/// The failure of a node that stopped reading its stdin.
const STOPPED: &str = "were never read";

/// The failure of flooded nodes.
const FLOODED: &str = "timed out in a flood";

/// How long a node may take to act on the last line that it read.
const REACTION_TIME: Duration = Duration::from_secs(1);

/// How many copies of a repeated message are shown.
const FLOOD_ROWS: usize = 2;

/// Explains each node that stopped reading, earliest first, or else the flood. Empty unless
/// requests timed out meanwhile.
pub fn explain(run: &Recorded<'_>) -> Vec<Explanation> {
    let exchanges = LazyCell::new(|| Exchanges::new(run));
    let mut stops = run.stopped_readers.clone();
    stops.sort_by_key(|stop| stop.read_until);

    let mut found: Vec<Explanation> = stops
        .iter()
        .filter_map(|stop| explain_stop(&exchanges, stop))
        .collect();
    if found.is_empty()
        && let Some(flood) = &run.flood
    {
        found.extend(explain_flood(&exchanges, flood));
    }
    found
}

/// Explains a node that stopped reading its stdin: "n0 stopped reading stdin at 0.100 s, after it
/// sent gossip to n1; n1's reply is unread." Returns `None` if the node may only be slow, or if no
/// request to the node timed out after `stop.read_until`, when the last line that it read arrived.
fn explain_stop(exchanges: &Exchanges<'_>, stop: &StoppedReader) -> Option<Explanation> {
    let run = exchanges.run;
    if may_be_slow(run, stop) {
        return None;
    }
    let timeout = run.timeouts().find(|each| {
        each.node == Some(stop.node) && each.ended.is_some_and(|end| end.time >= stop.read_until)
    })?;

    // A node that waits for a reply without reading its stdin is deadlocked. So the evidence is the
    // message that the node sent when it stopped reading, the reply that it never read, and the
    // client's request that timed out. All three are indices into the run's messages.
    let sent = find_last_action(exchanges, stop);
    let reply = sent.and_then(|call| find_unread_reply(exchanges, call));
    let [request, _] = exchanges.of_operation(timeout);
    let shown = [sent, reply, request].into_iter().flatten().collect();

    let name = &run.nodes[stop.node];
    let message = |index: usize| &run.messages[index];
    Some(Explanation {
        item: name.clone(),
        title: format!("requests to {name}"),
        sentences: Timeline::rows_of(exchanges, &Focus::on(vec![timeout]), &shown),
        nodes: vec![stop.node],
        conclusion: describe_stop(run, stop, sent.map(message), reply.map(message)),
        failure: Some(STOPPED),
        kind: FindingKind::StoppedReading,
        is_hang: true,
        ..Explanation::default()
    })
}

/// Whether the node went on replying, as it does while it works through a buffer, or may have done
/// so while the testbed ignored its output.
fn may_be_slow(run: &Recorded<'_>, stop: &StoppedReader) -> bool {
    let is_ignored = run
        .unread
        .iter()
        .any(|it| it.node == stop.node && it.end.is_none());
    let has_replied = run
        .messages
        .iter()
        .filter(|each| each.src == Party::Node(stop.node))
        .filter(|each| each.sent.time > stop.read_until + REACTION_TIME)
        .any(|each| !each.is_between_servers() || each.kind().ends_with("_ok"));

    is_ignored || has_replied
}

/// What the node sent on reading its last line: the first call whose reply it left unread, or else
/// its very last message. If it kept sending, a timer may be behind any of the others.
fn find_last_action(exchanges: &Exchanges<'_>, stop: &StoppedReader) -> Option<usize> {
    let messages = &exchanges.run.messages;
    let is_own = |index: &usize| messages[*index].src == Party::Node(stop.node);
    let reaction = exchanges.between(stop.read_until, stop.read_until + REACTION_TIME);

    let mut own = reaction.clone().filter(is_own);
    let call = own.find(|&index| find_unread_reply(exchanges, index).is_some());
    let last = (0..messages.len()).rfind(is_own);
    call.or(last.filter(|last| reaction.contains(last)))
}

/// The reply to a call that a node made after its last read, if it was delivered.
fn find_unread_reply(exchanges: &Exchanges<'_>, call: usize) -> Option<usize> {
    let reply = exchanges.reply(call)?;
    exchanges.run.messages[reply].first_arrival().map(|_| reply)
}

fn describe_stop(
    run: &Recorded<'_>,
    stop: &StoppedReader,
    last: Option<&Message<'_>>,
    reply: Option<&Message<'_>>,
) -> String {
    let moment = match last {
        Some(last) => {
            let (at, dest) = (seconds(last.sent.time), run.name(last.dest));
            format!("{at}, after it sent {} to {dest}", last.kind())
        }
        None => seconds(stop.read_until),
    };

    let unread = match (reply.map(|reply| run.name(reply.src)), stop.unread) {
        (Some(peer), 1) => format!("{peer}'s reply is unread"),
        (Some(peer), count) => format!("{peer}'s reply is among {count} unread messages"),
        (None, count) => format!("it left {} unread", plural(count, "message")),
    };
    format!(
        "{} stopped reading stdin at {moment}; {unread}.",
        run.nodes[stop.node]
    )
}

fn explain_flood(exchanges: &Exchanges<'_>, flood: &Flood) -> Option<Explanation> {
    let run = exchanges.run;
    let is_delayed = |each: &&Operation<'_>| {
        each.ended
            .is_some_and(|end| flood.may_delay(&(each.begun.time..end.time)))
    };
    let delayed = run.timeouts().filter(is_delayed).count();
    let summary = summarize_flood(flood, delayed)?;

    let first = run.messages.iter().position(|it| it.id == flood.first)?;
    let shown = match flood.pattern {
        Pattern::Bounce => select_bounces(run, first),
        Pattern::Loop | Pattern::Repeat => select_copies(run, first),
    };
    Some(Explanation {
        sentences: Timeline::rows_of(exchanges, &Focus::default(), &shown),
        nodes: Vec::from_iter(run.nodes.iter().position(|name| *name == flood.src)),
        ..summary
    })
}

/// Explains a flood without its messages. `None` if it came with no `timeouts`.
pub fn summarize_flood(flood: &Flood, timeouts: usize) -> Option<Explanation> {
    (timeouts > 0).then(|| Explanation {
        item: flood.src.clone(),
        title: format!("messages from {}", flood.src),
        conclusion: format!("{flood}; {} timed out.", plural(timeouts, "request")),
        failure: Some(FLOODED),
        kind: FindingKind::Flood,
        ..Explanation::default()
    })
}

/// The `first` reply that bounced, between the messages that came the other way.
fn select_bounces(run: &Recorded<'_>, first: usize) -> BTreeSet<usize> {
    let messages = &run.messages;
    let back = (messages[first].dest, messages[first].src);
    let is_back = |index: &usize| (messages[*index].src, messages[*index].dest) == back;

    let before = (0..first).rfind(is_back);
    let after = (first..messages.len()).find(is_back);
    [before, Some(first), after].into_iter().flatten().collect()
}

/// The `first` copy of a message, and the next ones on its link.
fn select_copies(run: &Recorded<'_>, first: usize) -> BTreeSet<usize> {
    let original = &run.messages[first];
    let is_copy = |index: &usize| {
        let message = &run.messages[*index];
        message.link() == original.link()
            && message.kind() == original.kind()
            && content(&message.body.load()).eq(content(&original.body))
    };

    (first..run.messages.len())
        .filter(is_copy)
        .take(FLOOD_ROWS)
        .collect()
}
