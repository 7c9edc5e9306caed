//! Finds where a lost value stopped spreading.
//!
//! Every sentence is a fact from the recording. Before claiming that a value was never sent, we
//! search all messages for it, including those that only
//! [mention](crate::explain::causes::fields::Carriers::mentions) it.

use std::collections::BTreeSet;

use hubcast::json::Json;
use hubcast::time::Instant;

use super::{Spread, conclude};
use crate::explain::causes::Explanation;
use crate::explain::causes::timeline::{Focus, shorten_json};
use crate::recording::reader::{Message, Party, content};
use crate::support::words::{article, list, name_some, seconds, times};
use crate::workloads::Mark;

/// How far a value got towards a node that is missing it. The most informative case comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Progress {
    /// It was sent to the node.
    Sent,
    /// It reached a peer of the node.
    AtPeer,
    /// The node received it.
    Received,
    /// It only reached nodes that never talk to this one.
    Unconnected,
}

/// What happened to the value on its way to one node, and when.
type Finding = (Progress, Instant, Explanation);

/// A message's payload, without its type and ids.
fn payload(message: &Message<'_>) -> String {
    let fields = content(&message.body).cloned().collect();
    shorten_json(&Json::Object(fields), &Focus::default())
}

impl<'a> Spread<'a> {
    /// Describes where the value stopped on its way to the nodes that are missing it.
    pub(super) fn find_cause(&self) -> Explanation {
        let origin = self.name(self.origin);
        let missing = &self.missing[..];
        let names = self.run.names(missing);
        let nodes = [&[self.origin], missing].concat();
        let stop = |failure, text| conclude(Some(failure), text, &nodes);

        // First rule out the causes that make it pointless to follow the messages.
        let other = |node: &usize| Some((self.name(*node), self.last_reads[node].other.as_ref()?));
        if let Some((name, element)) = missing.iter().find_map(other) {
            let text = format!("{name} returned {element}, but clients sent integers.");
            return stop("shown in another form", text);
        }

        let kill = self.run.next_kill(self.origin, self.operation.begun);
        if missing.contains(&self.origin) && kill.is_none() {
            let (.., explanation) = self.explain_received(self.origin);
            return explanation;
        }

        // An ignored node's output is missing from the recording.
        let unread = self.run.unread.iter().find(|unread| {
            let arrival = self.arrivals.get(&unread.node);
            arrival.is_some_and(|(at, _)| unread.end.is_none_or(|end| *at < end))
        });
        if let Some(unread) = unread {
            let name = self.name(unread.node);
            let at = seconds(unread.start.time);
            let text = format!(
                "it reached {name}, whose output the testbed stopped reading at {at}. It is \
                 missing from {names}."
            );
            return stop("reached a node whose output was ignored", text);
        }

        if !self.run.has_server_traffic() {
            let text = format!("the nodes sent no messages, so it never left {origin}.");
            return stop("no messages between nodes", text);
        }
        if !self.values.are_recognised() {
            let next = self.describe_next(self.origin, None, self.operation.begun);
            let text = format!(
                "it is missing from {names}. Its path is unknown, because the testbed cannot \
                 find the values in these nodes' messages.{next}"
            );
            return stop("lost for a reason that is not known", text);
        }

        if let Some(text) = self.describe_all_holders_killed() {
            return stop("killed with all nodes that had it", text);
        }

        self.explain_best_lead(&names)
    }

    /// Follows the value towards each node that is missing it, and explains the most informative
    /// case (see [`Progress`]). `names` lists those nodes.
    fn explain_best_lead(&self, names: &str) -> Explanation {
        let missing = &self.missing[..];
        let mut explanation = missing
            .iter()
            .map(|node| self.follow_to(*node))
            .min_by_key(|(progress, at, _)| (*progress, *at))
            .map_or_else(Explanation::default, |(.., explanation)| explanation);

        let path = explanation.nodes.first().map(|node| self.find_path(*node));
        explanation.nodes = [&path.unwrap_or_default(), missing].concat();
        if missing.len() > 1 {
            explanation.conclusion += &format!(" It is missing from {names}.");
        }
        explanation
    }

    /// Describes the last kill, if every node that received the value was killed afterwards.
    fn describe_all_holders_killed(&self) -> Option<String> {
        if self.missing.len() < self.last_reads.len() {
            return None;
        }
        let kills: Vec<(Instant, usize)> = (0..self.run.nodes.len())
            .filter_map(|node| Some((node, self.last_receipt(node, &self.mentions)?)))
            .map(|(node, received)| Some((self.run.next_kill(node, received)?.time, node)))
            .collect::<Option<_>>()?;
        let (last, _) = *kills.iter().max()?;
        let killed: Vec<usize> = kills
            .iter()
            .filter(|(at, _)| *at == last)
            .map(|(_, node)| *node)
            .collect();
        let (were, at) = (self.run.subject(&killed, ["was", "were"]), seconds(last));
        Some(format!(
            "the testbed killed every node that had it; {were} last, at {at}."
        ))
    }

    /// Each time that a node received the value, from a client or in one of these messages.
    fn receipts(&self, node: usize, messages: &[usize]) -> Vec<Mark> {
        let given = self.item.given.iter().filter(|(_, to)| *to == node);
        let arrivals = self.messages_to(node, messages).filter_map(|it| it.arrived);
        given.map(|(at, _)| *at).chain(arrivals).collect()
    }

    /// The last of the [`receipts`](Self::receipts).
    fn last_receipt(&self, node: usize, messages: &[usize]) -> Option<Mark> {
        self.receipts(node, messages).into_iter().max()
    }

    /// The first delivered message that mentions the value and was sent to `node` after `since`.
    pub(super) fn find_mention(&self, node: usize, since: Mark) -> Option<(Mark, &'a Message<'a>)> {
        self.messages_to(node, &self.mentions)
            .filter(|each| each.sent >= since)
            .filter_map(|each| Some((each.arrived?, each)))
            .min_by_key(|(at, _)| *at)
    }

    /// Traces how far the value got towards one node that is missing it.
    fn follow_to(&self, node: usize) -> Finding {
        let received = self.last_receipt(node, &self.carriers);
        let since = match received.map(|received| self.run.next_kill(node, received)) {
            None => Mark::default(),
            Some(Some(kill)) => kill,
            Some(None) => return self.explain_received(node),
        };
        let attempts: Vec<&Message<'_>> = self
            .messages_to(node, &self.mentions)
            .filter(|each| each.sent >= since)
            .collect();
        let name = self.name(node);
        let link = attempts.last().and_then(|last| last.link());
        let source = link.map_or(node, |(src, _)| src);
        let mention = self.find_mention(node, since);
        let (progress, at, failure, text) = if let Some((at, message)) = mention {
            let (failure, text) = self.describe_delivery(node, at, Some(message));
            let count = self.values.describe_returned(node, true);
            (Progress::Sent, at, failure, text + &count)
        } else if let [first, ..] = attempts[..] {
            let text = self.describe_attempts(name, &attempts);
            let failure = "dropped and not sent again";
            (Progress::Sent, first.sent, failure, text)
        } else if let Some(received) = received {
            // Later copies added nothing, so name the first one that this kill wiped out.
            let receipts = self.receipts(node, &self.carriers).into_iter();
            let first = receipts
                .filter(|at| self.run.next_kill(node, *at) == Some(since))
                .min();
            let [at, killed] = [first.unwrap_or(received), since].map(|at| seconds(at.time));
            let text = format!(
                "{name} received it at {at} and was killed at {killed}. It was never retransmitted."
            );
            (Progress::Received, received, "forgotten in a restart", text)
        } else {
            return self.explain_never_sent(node);
        };
        (progress, at.time, conclude(Some(failure), text, &[source]))
    }

    /// Describes a delivery of the value (by a client if there is no `message`) and the node's
    /// reads after it. Also returns the kind of failure.
    fn describe_delivery(
        &self,
        node: usize,
        at: Mark,
        message: Option<&Message<'_>>,
    ) -> (&'static str, String) {
        let source = message.map_or("a client".into(), |message| {
            let (sender, kind) = (self.run.name(message.src), message.kind());
            format!("{sender} in {} `{kind}`", article(kind))
        });

        // `returned` is the last read with the value, and `stale` the next that should have had it.
        let reads = self.values.reads.iter().filter(|read| read.node == node);
        let returned = reads
            .clone()
            .rfind(|read| read.shown.contains(self.item.number));
        let since = returned.map_or(at, |read| read.ended.max(at));
        let stale = reads.clone().find(|read| read.begun > since);

        let (failure, mut end) = match (returned, stale) {
            (_, None) => {
                let last = self.values.name_last_reads(&[node]);
                ("arrived too late", format!("after its {last} read."))
            }
            (None, Some(_)) => {
                let last = reads.clone().next_back().map(|read| read.shown.values());
                let shown = last
                    .filter(|values| !values.is_empty())
                    .map_or("nothing".into(), |values| name_some(&values));
                let end =
                    format!("but never returned it in a read. Its last read returned {shown}.");
                ("received and not shown", end)
            }
            (Some(returned), Some(stale)) => {
                let [last, first] = [returned, stale].map(|read| seconds(read.ended.time));
                let end = format!("and returned it at {last}, but not from {first} on.");
                ("shown and then gone", end)
            }
        };

        // If the node certainly had the value, a later message may have overwritten it.
        let traffic = &self.values.value_traffic;
        if let Some(stale) = stale
            && (returned.is_some() || message.is_none())
            && let Some(last) = traffic.newest_delivered(node, since, stale.ended)
        {
            let src = self.run.name(last.src);
            let kind = last.kind();
            let body = payload(last);
            end += &format!(" Before the first read without it, {src} delivered `{kind}` {body}.");
        }

        let name = self.name(node);
        let at = seconds(at.time);
        let text = format!("{name} received it from {source} at {at}, {end}");
        (failure, text)
    }

    /// Explains the case where the node received the value and was not killed afterwards.
    fn explain_received(&self, node: usize) -> Finding {
        let (at, message) = self.arrivals[&node];
        let message = message.map(|index| &self.run.messages[index]);
        let (failure, text) = self.describe_delivery(node, at, message);
        let count = self.values.describe_returned(node, false);
        let text = text + &count + &self.run.describe_error(node, [at.time; 2]);
        let conclusion = conclude(Some(failure), text, &[node]);
        (Progress::Received, at.time, conclusion)
    }

    /// Explains the case where the value was never sent to this node.
    fn explain_never_sent(&self, node: usize) -> Finding {
        let name = self.name(node);
        let peer = self
            .arrivals
            .iter()
            .filter(|(holder, _)| !self.missing.contains(holder))
            .filter(|(holder, _)| self.values.links.contains(&(**holder, node)))
            .min_by_key(|(_, (since, _))| *since);
        let Some((&peer, &(since, message))) = peer else {
            let holders = self.run.names(self.arrivals.keys());
            let text = format!("it only reached {holders}, and was never sent to {name}.");
            let conclusion = conclude(Some("not passed on"), text, &[self.origin]);
            return (Progress::Unconnected, self.operation.begun.time, conclusion);
        };
        let is_from_peer = |each: &Message<'_>| each.src == Party::Node(peer);
        let was_forwarded = self.messages(&self.mentions).any(is_from_peer);
        let dest = was_forwarded.then_some(node);
        let to = dest.map_or("any node", |dest| self.name(dest));
        // The payload may matter, for example if it has a hop count.
        let body = message.map_or(String::new(), |index| {
            format!(" in {}", payload(&self.run.messages[index]))
        });
        let (source, at) = (self.name(peer), seconds(since.time));
        let next = self.describe_next(peer, dest, since);
        let text = format!("{source} received it at {at}{body}, but never sent it to {to}.{next}");
        let conclusion = conclude(Some("not passed on"), text, &[peer]);
        (Progress::AtPeer, since.time, conclusion)
    }

    /// Describes what `src` sent to `dest`, or to any node, after `since`. Messages with values
    /// take precedence.
    fn describe_next(&self, src: usize, dest: Option<usize>, since: Mark) -> String {
        let name = self.name(src);
        let later = self.values.traffic.sent_after(src, dest, since);
        let with_values = self.values.value_traffic.sent_after(src, dest, since);
        let next = with_values.first().or(later.first());

        let kill = self.run.next_kill(src, since);
        if let Some(kill) = kill.filter(|kill| next.is_none_or(|next| *kill < next.sent)) {
            return format!(" The testbed killed {name} at {}.", seconds(kill.time));
        }
        let describe = |message: &Message<'_>| {
            let (to, at) = (self.run.name(message.dest), seconds(message.sent.time));
            format!("`{}` {} to {to} at {at}", message.kind(), payload(message))
        };
        if let Some(next) = next {
            let more = with_values.get(1..).unwrap_or_default();
            let count = more.len();
            let rest = more.last().map_or(String::new(), |last| {
                format!(" It sent {count} more, ending with {}.", describe(last))
            });
            return format!(" {name}'s next message was {}.{rest}", describe(next));
        }
        let Some(last) = self.values.traffic.sent(src, dest).last() else {
            return String::new();
        };
        let is_unanswered =
            last.body.get("msg_id").is_some() && self.run.find_reply(last).is_none();
        let reply = if is_unanswered {
            ", which got no reply"
        } else {
            ""
        };
        let error = self.run.describe_error(src, [last.sent.time; 2]);
        let last = describe(last);
        format!(" {name}'s last message was {last}{reply}.{error}")
    }

    /// Describes the attempts to send the value to a node, all of which failed.
    fn describe_attempts(&self, name: &str, attempts: &[&Message<'_>]) -> String {
        let last = attempts[attempts.len() - 1];
        let sources: BTreeSet<Party> = attempts.iter().map(|each| each.src).collect();
        let names = list(sources.iter().map(|source| self.run.name(*source)));
        let at = seconds(last.sent.time);
        let Some(drop) = self.find_drop(last) else {
            return format!("{names} sent it to {name} at {at}; it was in flight at the end.");
        };
        let (cause, verb) = (drop.subject, drop.verbs[1]);
        let end = drop.end.map_or(String::new(), |(at, what)| {
            format!(", even after {what} at {}", seconds(at))
        });
        if attempts.len() > 1 {
            let count = times(attempts.len());
            let rest = if end.is_empty() {
                ""
            } else {
                ", and there were no more retries"
            };
            return format!(
                "{names} sent it to {name} {count}, and none arrived; {cause} {verb} the last \
                 attempt at {at}{rest}{end}."
            );
        }
        let rest = match (self.values.count_never_retried(), last.link()) {
            (Some(count @ 2..), _) => format!(" None of the {count} dropped messages was retried."),
            (None, Some((src, dest))) => self.describe_next(src, Some(dest), last.sent),
            _ => String::new(),
        };
        format!(
            "{names} sent it to {name} at {at}, but {cause} {verb} the message. It was never \
             retransmitted{end}.{rest}"
        )
    }
}
