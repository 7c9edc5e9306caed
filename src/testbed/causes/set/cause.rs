//! Finds out why a node lacks a value.
//!
//! Each sentence is a fact of the recording. Before one says that a value was not sent, all messages are
//! searched for it, also those that only [mention](crate::causes::fields::Carriers::mentions) it.

use std::collections::BTreeSet;

use hubcast::json::Json;
use hubcast::message::clip;
use hubcast::time::Instant;

use super::habits::Shown;
use super::{Conclusion, Way};
use crate::recording::reader::{Message, Outcome, Party};
use crate::workloads::Mark;
use crate::workloads::words::{list, seconds};

/// The length from which on a message is long. Unit: bytes.
const LONG: usize = 100;

/// What a node that has stopped did.
const STOPPED: &str = "did not answer any client in time after that";

/// How well a reason explains why a node lacks a value: the first kind best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Order {
    /// Messages with the value were sent to the node.
    Sent,
    /// A node that had it stopped answering.
    Silent,
    /// A node that had it did not pass it on.
    Kept,
    /// The node had it, and lost it.
    Lost,
    /// No node that had it sends this one any messages.
    Apart,
}

/// The reason why one node lacks a value, and when it happened. It names the node that lacks the value, or
/// the one that could have sent it.
type Reason = (Order, Instant, Conclusion);

/// The content of a message without its type and its ids.
fn text_of(message: &Message<'_>) -> String {
    Json::Object(message.content().cloned().collect()).to_string()
}

/// Says how many of the values that a node received in some way it shows; empty if it shows all.
fn describe_count((shown, all): Shown, way: &str) -> String {
    match shown {
        _ if shown == all || all == 1 => String::new(),
        0 => format!(" It shows none of the {all} values that it received{way}."),
        _ => format!(" It shows {shown} of the {all} values that it received{way}."),
    }
}

impl<'a> Way<'a> {
    /// Finds the cause because of which these nodes lack the value.
    pub(super) fn find_cause(&self, missing: &[usize]) -> Conclusion {
        let (origin, values) = (self.name(self.origin), self.values);
        let names = self.names(missing.iter().copied());
        let conclude = |mistake, text| Conclusion {
            mistake: Some(mistake),
            text,
            nodes: [&[self.origin], missing].concat(),
        };
        let other = |node: &usize| Some((self.name(*node), values.others.get(node)?));
        if let Some((name, element)) = missing.iter().find_map(other) {
            let text = format!("{name} shows {element}, and clients sent integers.");
            return conclude("shown in another form", text);
        }
        let kill = self.run.next_kill(self.origin, self.operation.begun);
        if missing.contains(&self.origin) && kill.is_none() {
            return self.explain_received(self.origin).2;
        }
        if !self.run.messages.iter().any(Message::is_between_servers) {
            let text = format!("no node ever sent another one a message, so only {origin} had it.");
            return conclude("no messages between nodes", text);
        }
        if !values.are_recognised() {
            let next = self.describe_next(self.origin, None, self.operation.begun);
            let text = format!(
                "{names} lacked it in the end. The reason is not known, because the nodes send values in a \
                 form that is not recognised.{next}"
            );
            return conclude("lost for a reason that is not known", text);
        }
        if let Some(text) = self.find_kill_of_all(missing) {
            return conclude("killed with all nodes that had it", text);
        }
        let reasons = missing.iter().map(|node| self.find_reason(*node));
        let reason = reasons.min_by_key(|(order, at, _)| (*order, *at));
        let mut conclusion = reason.map_or_else(Conclusion::default, |(.., conclusion)| conclusion);
        let way = conclusion.nodes.first().map(|node| self.find_path(*node));
        conclusion.nodes = [&way.unwrap_or_default(), missing].concat();
        if missing.len() > 1 {
            conclusion.text += &format!(" In the end {names} lacked it.");
        }
        conclusion
    }

    /// Whether all nodes with the value were killed, so that no other one had it then.
    fn find_kill_of_all(&self, missing: &[usize]) -> Option<String> {
        if missing.len() < self.last_reads.len() {
            return None;
        }
        let nodes = 0..self.run.nodes.len();
        let had = nodes.filter_map(|node| Some((node, self.last_receipt(node, &self.mentions)?)));
        let kills = had.map(|(node, had)| Some((self.run.next_kill(node, had)?.time, node)));
        let kills: Vec<(Instant, usize)> = kills.collect::<Option<_>>()?;
        let (last, _) = *kills.iter().max()?;
        let killed = kills.iter().filter(|(at, _)| *at == last);
        let killed: Vec<usize> = killed.map(|(_, node)| *node).collect();
        let (were, at) = (self.subject(&killed, ["was", "were"]), seconds(last));
        Some(format!(
            "{were} killed at {at}, and no other node had it then."
        ))
    }

    /// When a node got the value for the last time, from a client or in one of these messages.
    fn last_receipt(&self, node: usize, messages: &[usize]) -> Option<Mark> {
        let given = self.item.given.iter().filter(|(_, to)| *to == node);
        let received = self.messages_to(node, messages);
        let last = received.filter_map(|each| each.arrived).max();
        given.map(|(at, _)| *at).max().max(last)
    }

    /// The first message to a node after a moment that mentioned the value, and when it arrived.
    pub(super) fn find_mention(&self, node: usize, since: Mark) -> Option<(Mark, &'a Message<'a>)> {
        let messages = self.messages_to(node, &self.mentions);
        let later = messages.filter(|each| each.sent >= since && each.arrived.is_some());
        let first = later.min_by_key(|each| each.arrived)?;
        Some((first.arrived?, first))
    }

    /// Finds the reason why one node lacks the value.
    fn find_reason(&self, node: usize) -> Reason {
        let had = self.last_receipt(node, &self.carriers);
        let kill = had.and_then(|had| self.run.next_kill(node, had));
        let since = match (had, kill) {
            (None, _) => Mark::default(),
            (Some(_), Some(kill)) => kill,
            (Some(_), None) => return self.explain_received(node),
        };
        let tries = self.messages_to(node, &self.mentions);
        let tries: Vec<&Message<'_>> = tries.filter(|each| each.sent >= since).collect();
        let name = self.name(node);
        let source = match tries.last().map(|last| last.src) {
            Some(Party::Node(src)) => src,
            _ => node,
        };
        let mention = self.find_mention(node, since);
        let (order, at, mistake, text) = if let Some((at, message)) = mention {
            let (mistake, text) = self.explain_ignored(node, at, message, tries[0]);
            (Order::Sent, at, mistake, text)
        } else if let [first, ..] = tries[..] {
            let text = self.describe_tries(name, &tries);
            (Order::Sent, first.sent, "dropped and not sent again", text)
        } else if let Some(had) = had {
            let [at, killed] = [had, since].map(|at| seconds(at.time));
            let text = format!(
                "{name} had it from {at} on, was killed at {killed}, and no node sent it again."
            );
            (Order::Lost, had, "forgotten in a restart", text)
        } else {
            return self.explain_never_sent(node);
        };
        (order, at.time, Conclusion::new(mistake, text, source))
    }

    /// The node got the value only in a message of a type that it ignores. `first` is the first message
    /// with the value to it.
    fn explain_ignored(
        &self,
        node: usize,
        at: Mark,
        message: &Message<'_>,
        first: &Message<'_>,
    ) -> (&'static str, String) {
        let (name, src, kind) = (self.name(node), self.run.name(message.src), message.kind());
        let (mut lost, mut again) = (String::new(), "");
        if let Some(drop) = self.find_drop(first) {
            let (src, at) = (self.run.name(first.src), seconds(first.sent.time));
            lost = format!(
                "{} {} {src}'s message with it to {name} at {at}. ",
                drop.subject, drop.verbs[1]
            );
            again = " again";
        }
        let (mistake, end) = self.describe_neglect(node, at);
        let count = describe_count(self.values.count_shown(node)[1], " only in this way");
        let at = seconds(message.sent.time);
        let text =
            format!("{lost}{src} sent it{again} at {at} in a `{kind}`, and {name} {end}.{count}");
        (mistake, text)
    }

    /// Describes what a node did with the value that it received at this moment: the mistake, and the end
    /// of a sentence.
    fn describe_neglect(&self, node: usize, at: Mark) -> (&'static str, &'static str) {
        let mut reads = self.values.reads.iter().filter(|read| read.node == node);
        let last = self.last_reads.get(&node);
        if self.values.is_silent_after(node, at) {
            ("stopped answering", STOPPED)
        } else if last.is_some_and(|last| last.begun < at) {
            ("arrived too late", "was not read after that")
        } else if reads.any(|read| read.shown.contains(self.item.number)) {
            ("shown and then gone", "did not show it in its last read")
        } else {
            ("received and not shown", "never showed it in a read")
        }
    }

    /// The node received the value, was not killed after that, and does not show it.
    fn explain_received(&self, node: usize) -> Reason {
        let ((at, message), name) = (self.arrivals[&node], self.name(node));
        let (mistake, end) = self.describe_neglect(node, at);
        if let Some(text) = self.find_replacement(node, at) {
            let mistake = "replaced by the values of a message";
            return (Order::Lost, at.time, Conclusion::new(mistake, text, node));
        }
        let (mut src, mut answer) = ("a client".into(), String::new());
        if let Some(index) = message {
            let message = &self.run.messages[index];
            src = self.run.name(message.src);
            if mistake == "arrived too late" {
                answer = self.describe_wait(index);
            } else if let Some(found) = self.run.find_answer(message) {
                answer = format!(", answered {}", found.kind());
            }
        } else if self.operation.outcome == Outcome::Ok && node == self.origin {
            answer = format!(", answered {}_ok", self.operation.kind);
        }
        let order = match mistake {
            "stopped answering" => Order::Silent,
            _ => Order::Lost,
        };
        let why = match self.run.describe_error(node, [at.time; 2]) {
            error if error.is_empty() => describe_count(self.values.count_shown(node)[0], ""),
            error => error,
        };
        let time = seconds(at.time);
        let text = format!("{name} received it from {src} at {time}{answer}, and {end}.{why}");
        (order, at.time, Conclusion::new(mistake, text, node))
    }

    /// If the nodes replace their values by those of each message: the first message without this one
    /// that came to a node after it had the value.
    fn find_replacement(&self, node: usize, had: Mark) -> Option<String> {
        if !self.values.replace_values() {
            return None;
        }
        let later = self.values.received(node).filter(|(at, _)| *at > had);
        let without = later.filter(|(_, each)| self.carriers.binary_search(each).is_err());
        let (at, next) = without.min()?;
        let (name, at) = (self.name(node), seconds(at.time));
        let src = self.run.name(self.run.messages[next].src);
        Some(format!(
            "{name} shows only the values of the last message that it got. {src}'s, which arrived at {at}, \
             did not have this one."
        ))
    }

    /// No message to this node had the value.
    fn explain_never_sent(&self, node: usize) -> Reason {
        let (name, missing) = (self.name(node), self.missing());
        // The nodes that could have sent it, and how well this explains the loss.
        let holders = self.arrivals.iter().filter_map(|(holder, (since, _))| {
            let was_killed = self.run.next_kill(*holder, *since).is_some();
            let order = match self.values.is_silent_after(*holder, *since) {
                true if !was_killed => Order::Silent,
                _ if missing.contains(holder) => return None,
                _ if self.values.links.contains(&(*holder, node)) => Order::Kept,
                _ => Order::Apart,
            };
            Some((order, *since, *holder))
        });
        let holders: Vec<(Order, Mark, usize)> = holders.collect();
        // A node that answers is a better source than one that does not.
        let kept = holders.iter().filter(|(order, ..)| *order == Order::Kept);
        let (order, since, holder) = match kept.min().or_else(|| holders.iter().min()) {
            Some(holder) => *holder,
            None => (Order::Apart, self.operation.begun, self.origin),
        };
        let (source, at) = (self.name(holder), seconds(since.time));
        let text = match order {
            Order::Silent => format!("{source} received it at {at}, and {STOPPED}."),
            Order::Kept => {
                let is_own = |each: &Message<'_>| each.src == Party::Node(holder);
                let dest = self.messages(&self.mentions).any(is_own).then_some(node);
                let to = dest.map_or("another node", |dest| self.name(dest));
                let (_, message) = self.arrivals[&holder];
                let body = message.map(|message| text_of(&self.run.messages[message]));
                // The message may have told the node not to pass it on.
                let body = body.filter(|body| body.len() < LONG);
                let body = body.map_or(String::new(), |body| format!(" in {body}"));
                let next = self.describe_next(holder, dest, since);
                format!("{source} got it at {at}{body}, and never sent it to {to}.{next}")
            }
            _ => {
                let holders = self.names(holders.iter().map(|(.., holder)| *holder));
                format!("{holders} had it, and never sent {name} a message.")
            }
        };
        let mistake = match order {
            Order::Silent => "stopped answering",
            _ => "not passed on",
        };
        (order, since.time, Conclusion::new(mistake, text, holder))
    }

    /// Describes what a node sent to `dest`, or to any node, after this moment. The next message with
    /// values comes before all others.
    fn describe_next(&self, src: usize, dest: Option<usize>, since: Mark) -> String {
        let (values, name) = (self.values, self.name(src));
        let to = dest.map_or("another node", |dest| self.name(dest));
        let is_own = |each: &&Message<'_>| {
            let link = each.link().filter(|(from, _)| *from == src);
            link.is_some_and(|(_, to)| dest.is_none_or(|dest| dest == to))
        };
        let later = self.run.messages_after(since);
        let mut own = later.iter().filter(is_own);
        let first = own.clone().next();
        let next = own.find(|each| values.has_values(each)).or(first);
        let kill = self.run.next_kill(src, since);
        if let Some(kill) = kill.filter(|kill| next.is_none_or(|next| *kill < next.sent)) {
            return format!(" {name} was killed at {}.", seconds(kill.time));
        }
        if let Some(next) = next {
            let (kind, at, text) = (next.kind(), seconds(next.sent.time), text_of(next));
            let was = match text.len() {
                LONG.. if values.are_recognised() => "did not have it".into(),
                _ => format!("was {}", clip(&text)),
            };
            return format!(" {name}'s next `{kind}` to {to}, at {at}, {was}.");
        }
        let earlier = &self.run.messages[..self.run.messages.len() - later.len()];
        let Some(last) = earlier.iter().rfind(is_own) else {
            return format!(" {name} never sent {to} a message.");
        };
        let answer = match last.body.get("msg_id") {
            Some(_) if self.run.find_answer(last).is_none() => {
                format!(", which {} never answered", self.run.name(last.dest))
            }
            _ => String::new(),
        };
        let error = self.run.describe_error(src, [last.sent.time; 2]);
        let (at, kind) = (seconds(last.sent.time), last.kind());
        format!(" {name}'s last message to {to} was a `{kind}` at {at}{answer}.{error}")
    }

    /// Describes the messages with the value to a node. None of them arrived.
    fn describe_tries(&self, name: &str, tries: &[&Message<'_>]) -> String {
        let last = tries[tries.len() - 1];
        let sources: BTreeSet<Party> = tries.iter().map(|each| each.src).collect();
        let names = list(sources.iter().map(|source| self.run.name(*source)));
        let at = seconds(last.sent.time);
        let Some(drop) = self.find_drop(last) else {
            return format!("{names} sent it to {name} at {at}, and it never arrived.");
        };
        let others = tries.iter().filter_map(|each| self.find_drop(each));
        let have_one_reason =
            others.filter(|other| other.subject == drop.subject).count() == tries.len();
        let (when, which) = match tries.len() {
            1 => ("once, at".into(), "that message"),
            count => {
                let which = if have_one_reason {
                    "them"
                } else {
                    "the last one"
                };
                (format!("in {count} messages, the last one at"), which)
            }
        };
        let (past, end) = (format!("{} {}", drop.subject, drop.verbs[1]), drop.end);
        let end = end.map_or(String::new(), |end| format!(", also not after {end}"));
        // A node that has sent it again has given up. Then its next message does not matter.
        let rest = match (self.values.count_lost_for_good(), last.src, last.dest) {
            _ if tries.len() > 1 => String::new(),
            (Some(lost @ 2..), ..) => {
                format!(" None of the {lost} lost messages with values was sent again.")
            }
            (None, Party::Node(src), Party::Node(dest)) => {
                self.describe_next(src, Some(dest), last.sent)
            }
            _ => String::new(),
        };
        format!(
            "{names} sent it to {name} {when} {at}; {past} {which}, and no node sent it again{end}.{rest}"
        )
    }
}
