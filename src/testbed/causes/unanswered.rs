//! Requests without an answer. They come before all other causes, because much follows from them: a
//! node that has stopped also sends no values to others.
//!
//! At each node these facts are looked for, in this order:
//!
//! 1. It answered, but `in_reply_to` was not the request's `msg_id`.
//! 2. It answered only when its input ended. Until then the answer had waited in a buffer, or the node
//!    had not come to the request.
//! 3. It stopped answering at some moment, and never began again.
//! 4. It answered some requests, and many others not.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hubcast::json::Json;

use super::Explanation;
use super::diagram::Sentence;
use super::evidence::{Evidence, explain_ignored_error};
use super::services::Calls;
use crate::recording::reader::{Message, Operation, Outcome, Party, Recorded};
use crate::workloads::words::{duration, seconds};
use crate::workloads::{Mark, plural};
use crate::world::network::DropReason;

/// The number of requests without an answer after which a node counts as one that has stopped.
const MIN_SILENT: usize = 2;

/// The share of requests of one kind that a node leaves without an answer before this is a cause.
const MIN_SHARE: f64 = 0.2;

/// After this time without any message a node has not reacted.
const LONG: Duration = Duration::from_secs(1);

/// How long after a request a node's own requests belong to it.
const REACTION: Duration = Duration::from_millis(50);

/// A node with wrong or missing answers.
#[derive(Debug)]
pub struct Silence {
    /// Whether everything that happens later may follow from it.
    pub is_total: bool,
    /// The explanation of the node's answers.
    pub explanation: Explanation,
}

/// A client's request.
struct Request<'a> {
    message: &'a Message<'a>,
    operation: &'a Operation<'a>,
    is_answered: bool,
    /// Whether the client has waited in vain for the answer of a node that was running.
    is_open: bool,
}

/// The requests of clients to one node, in the order of time.
struct Requests<'a> {
    run: &'a Recorded<'a>,
    node: usize,
    name: &'a str,
    all: Vec<Request<'a>>,
}

/// The number in one of the fields with which requests and answers find each other.
fn id(message: &Message<'_>, name: &str) -> Option<i64> {
    message.body.get(name).and_then(Json::as_int)
}

/// The nodes with wrong or missing answers, in the order in which this began.
pub fn find_silences(run: &Recorded<'_>) -> Vec<Silence> {
    if run.is_truncated {
        return Vec::new();
    }
    let silences = (0..run.nodes.len()).filter_map(|node| {
        let requests = Requests::new(run, node);
        let (is_total, reason) = (requests.find_wrong_id())
            .or_else(|| Some((true, requests.find_late_answer()?)))
            .or_else(|| Some((true, requests.find_stop()?)))
            .or_else(|| Some((false, requests.find_gaps()?)))?;
        let (name, conclusion) = (&run.nodes[node], (Some(reason.mistake), reason.why));
        let title = format!("requests to {name}");
        let explanation =
            Explanation::new([name, &title], reason.sentences, vec![node], conclusion);
        Some(Silence {
            is_total,
            explanation,
        })
    });
    let mut silences: Vec<Silence> = silences.collect();
    silences.sort_by_key(|silence| silence.explanation.sentences.first().map(|first| first.at));
    silences
}

impl<'a> Requests<'a> {
    fn new(run: &'a Recorded<'a>, node: usize) -> Requests<'a> {
        let own = run.operations.iter().filter(|each| each.node == Some(node));
        let requests = own.filter_map(|operation| {
            let messages = &run.messages;
            let message = messages.binary_search_by_key(&operation.begun, |each| each.sent);
            let message = &messages[message.ok()?];
            let mut outages = run.outages[node].iter();
            let was_down = outages.any(|outage| {
                Some(outage.start) < operation.ended
                    && outage.end.is_none_or(|end| operation.begun < end)
            });
            // An answer that came after the client had given up is none.
            let mut later = run
                .messages_after(operation.begun)
                .iter()
                .take_while(|each| Some(each.sent) <= operation.ended);
            let is_answered = operation.outcome == Outcome::Ok
                || later.any(|each| {
                    let is_answer = id(each, "in_reply_to") == id(message, "msg_id");
                    is_answer && each.dest == message.src
                });
            let is_lost = was_down || message.dropped.is_some();
            Some(Request {
                message,
                operation,
                is_answered,
                is_open: operation.ended.is_some() && !is_answered && !is_lost,
            })
        });
        let all = requests.collect();
        Requests {
            run,
            node,
            name: &run.nodes[node],
            all,
        }
    }

    /// The requests without an answer.
    fn open(&self) -> impl Iterator<Item = &Request<'a>> {
        self.all.iter().filter(|each| each.is_open)
    }

    /// What the node sent after this moment.
    fn sent_after(&self, at: Mark) -> impl Iterator<Item = &'a Message<'a>> {
        let later = self.run.messages_after(at).iter();
        later.filter(|each| each.src == Party::Node(self.node))
    }

    /// The node's answers name other requests. Also says whether this explains most open requests.
    fn find_wrong_id(&self) -> Option<(bool, Evidence)> {
        let (run, node, name) = (self.run, self.node, self.name);
        // An answer that comes too late for its request is none with a wrong number.
        let asked = |client: Party, shown: Option<i64>| {
            let mut own = self.all.iter().filter(|each| each.message.src == client);
            own.any(|each| id(each.message, "msg_id") == shown)
        };
        let wrong = self.open().filter_map(|request| {
            let (client, ended) = (request.message.src, request.operation.ended?);
            let mut answers = self.sent_after(request.message.sent);
            let answer = answers
                .find(|each| each.dest == client && !asked(client, id(each, "in_reply_to")))?;
            (answer.sent <= ended).then_some((request.message, answer))
        });
        let wrong: Vec<(&Message<'_>, &Message<'_>)> = wrong.collect();
        let (request, answer) = wrong.first()?;
        let (client, kind) = (run.name(request.src), request.kind());
        let wanted = id(request, "msg_id")?;
        let shown = match answer.body.get("in_reply_to") {
            Some(shown) => format!("in_reply_to {shown}"),
            None => "no in_reply_to".into(),
        };
        // Perhaps it is the number of another message that the node sent for this request.
        let mut own = self
            .sent_after(request.sent)
            .take_while(|each| each.sent < answer.sent);
        let own = id(answer, "in_reply_to")
            .and_then(|shown| own.find(|each| id(each, "msg_id") == Some(shown)));
        let own = own.map_or(String::new(), |own| {
            let (kind, dest) = (own.kind(), run.name(own.dest));
            format!(" That is the msg_id of {name}'s own {kind} to {dest}.")
        });
        let more = match wrong.len() {
            1 => String::new(),
            count => format!(" {name} sent {count} like this."),
        };
        let why = format!(
            "{name} answered {client}'s {kind} with {shown}, and its msg_id was {wanted}.{own} The client \
         cannot use such an answer.{more}"
        );
        let asks = format!("{client} sends {name} the {kind} with msg_id {wanted}");
        let answers = format!("{name} answers {client} with {shown}");
        let reason = Evidence {
            mistake: "were answered with a wrong in_reply_to",
            why,
            sentences: vec![
                Sentence::at_node(request.sent.time, (node, '@'), asks),
                Sentence::at_node(answer.sent.time, (node, 'x'), answers),
            ],
        };
        Some((wrong.len() * 2 > self.open().count(), reason))
    }

    /// The node wrote its answers when its input ended.
    fn find_late_answer(&self) -> Option<Evidence> {
        let late = self.sent_after(self.run.input_ended?);
        let late = late.map(|each| (each.dest, id(each, "in_reply_to")));
        let late: BTreeSet<(Party, Option<i64>)> = late.collect();
        let is_late =
            |each: &&Request<'_>| late.contains(&(each.message.src, id(each.message, "msg_id")));
        let first = self.open().find(is_late)?.message;
        let others = match self.open().filter(is_late).count() {
            1 => String::new(),
            count => format!(", and {} more", plural(count - 1, "answer")),
        };
        let (name, client, kind) = (self.name, self.run.name(first.src), first.kind());
        // What a node writes later also empties its buffer.
        let mut own = self.sent_after(first.sent);
        let was_busy = own.any(|each| {
            each.sent.time > first.sent.time + LONG && Some(each.sent) < self.run.input_ended
        });
        let reason = match was_busy {
            true => {
                "It wrote other messages until then, and had not come to it: it is too slow for all that \
                 it receives."
            }
            false => "Until then it was in a buffer: flush each line.",
        };
        let why = format!(
            "{name} wrote its answer to {client}'s {kind}{others} only when its input ended. {reason}"
        );
        let reason = Evidence::new("were answered when the input ended", why);
        Some(reason.with_request(self.run, first))
    }

    /// From some moment on, the node answered nothing.
    fn find_stop(&self) -> Option<Evidence> {
        let (run, node, name) = (self.run, self.node, self.name);
        let answered = self.all.iter().filter(|each| each.is_answered);
        let last = answered.filter_map(|each| each.operation.ended).max();
        let later = self
            .all
            .iter()
            .filter(|each| Some(each.message.sent) > last);
        let later: Vec<&Request<'_>> = later.collect();
        let is_silent = later.len() >= MIN_SILENT && later.iter().all(|each| each.is_open);
        let first = later.first().filter(|_| is_silent)?.message;
        let own = self.sent_after(Mark::default()).last();
        let since = last.or(own.map(|own| own.sent)).unwrap_or(first.sent);
        let count = later.len();
        let begin = match last {
            Some(last) => format!(
                "{name} stopped answering at {}: none of the {count} later requests got an answer.",
                seconds(last.time)
            ),
            None => format!("{name} never answered any of its {count} requests."),
        };
        // What a node writes to its log then is the best explanation.
        let end = match run.describe_error(node, [since.time, first.sent.time]) {
            error if !error.is_empty() => error,
            _ => (self.describe_question(first.sent))
                .or_else(|| self.describe_last_moments(own?, since))
                .unwrap_or_default(),
        };
        let mut reason = Evidence::new("got no answer from some moment on", begin + &end);
        let words = format!("{name} sends its last answer");
        let sentence = Sentence::at_node(since.time, (node, '#'), words);
        reason.sentences.push(sentence);
        Some(reason.with_request(self.run, first))
    }

    /// Describes what a node did when it stopped answering: what it waits for, or what reached it then.
    /// `own` is its last message to anybody.
    fn describe_last_moments(&self, own: &Message<'_>, stopped: Mark) -> Option<String> {
        let run = self.run;
        if own.sent.time > stopped.time + LONG {
            let mut kinds: BTreeMap<&str, usize> = BTreeMap::new();
            for message in self.sent_after(stopped) {
                *kinds.entry(message.kind()).or_default() += 1;
            }
            let count = plural(kinds.values().sum(), "message");
            let (kind, _) = kinds.into_iter().max_by_key(|(_, count)| *count)?;
            return Some(format!(
                " It still ran, and sent {count} after that, most of them {kind}."
            ));
        }
        if let Some(lost) = describe_missing_answer(run, own) {
            let (at, kind, dest) = (seconds(own.sent.time), own.kind(), run.name(own.dest));
            return Some(format!(
                " Its last message, at {at}, was a {kind} to {dest}{lost}"
            ));
        }
        let next = run.messages.iter().filter(|each| {
            let is_new = each.is_between_servers() && each.arrived > Some(own.sent);
            is_new && each.dest == Party::Node(self.node)
        });
        let next = next.min_by_key(|each| each.arrived)?;
        let (src, kind, at) = (run.name(next.src), next.kind(), seconds(next.arrived?.time));
        Some(format!(
            " It sent nothing more to anybody. The first message that reached it after that was a {kind} from \
         {src}, at {at}."
        ))
    }

    /// If a node asked another server right after this request and got no answer, or did nothing with it, a
    /// sentence that says so.
    fn describe_question(&self, since: Mark) -> Option<String> {
        let own = self.sent_after(since);
        let mut own = own.take_while(|each| each.sent.time <= since.time + REACTION);
        own.find_map(|own| {
            let (kind, dest) = (own.kind(), self.run.name(own.dest));
            let end = describe_missing_answer(self.run, own)?;
            Some(format!(
                " After the first one it sent a {kind} to {dest}{end}"
            ))
        })
    }

    /// The node left many requests of one kind without an answer.
    fn find_gaps(&self) -> Option<Evidence> {
        let first = self.open().next()?;
        let (name, begun) = (self.name, first.message.sent);
        let (client, kind) = (self.run.name(first.message.src), first.message.kind());
        let same = self.all.iter().filter(|each| each.message.kind() == kind);
        let (all, open) = (
            same.clone().count(),
            same.filter(|each| each.is_open).count(),
        );
        if open < MIN_SILENT || (open as f64) < all as f64 * MIN_SHARE {
            return None;
        }
        let why = match explain_ignored_error(&Calls::new(self.run), first.operation) {
            Some(error) => format!(" {}", error.why),
            None => self.describe_question(begun).unwrap_or_default(),
        };
        let at = seconds(begun.time);
        let why = format!(
            "{name} did not answer {open} of {all} {kind} requests, the first one from {client} at {at}.{why}"
        );
        Some(Evidence::new("got no answer", why).with_request(self.run, first.message))
    }
}

/// If a request to another server got no answer, or if its node did nothing with the answer, the end of
/// a sentence that says so.
fn describe_missing_answer(run: &Recorded<'_>, request: &Message<'_>) -> Option<String> {
    let is_request = request.is_between_servers() && request.body.get("msg_id").is_some();
    if !is_request || request.body.get("in_reply_to").is_some() {
        return None;
    }
    // A node that goes on with something else does not wait for this answer.
    let mut later = run.messages_after(request.sent).iter();
    let silent = match later.find(|each| each.src == request.src) {
        None => "sent nothing more".into(),
        Some(next) if next.sent.time > request.sent.time + LONG => {
            let time = duration(next.sent.time - request.sent.time);
            format!("sent nothing for {time} after that")
        }
        Some(_) => return None,
    };
    let name = run.name(request.src);
    let answer = run.find_answer(request);
    let what = match (&request.dropped, answer) {
        (Some((_, DropReason::Partition)), _) => "and the partition dropped it",
        (Some((_, DropReason::Down)), _) => "and that node was down",
        (Some(_), _) => "and the network lost it",
        (None, None) => "which sent no answer",
        (None, Some(answer)) if answer.dropped.is_some() => "and the network dropped the answer",
        (None, Some(answer)) => {
            let at = seconds(answer.arrived?.time);
            return Some(format!(
                ". The answer reached it at {at}, and {name} {silent}. Perhaps it reads no input while it \
                 waits."
            ));
        }
    };
    Some(format!(
        ", {what}. {name} {silent}: a node that waits for an answer needs a timeout."
    ))
}

impl Evidence {
    /// Adds a client's request without an answer.
    fn with_request(mut self, run: &Recorded<'_>, request: &Message<'_>) -> Evidence {
        let (client, name) = (run.name(request.src), run.name(request.dest));
        let words = format!(
            "{client} sends {name} a {}, and gets no answer",
            request.kind()
        );
        if let Party::Node(node) = request.dest {
            let sentence = Sentence::at_node(request.sent.time, (node, '@'), words);
            self.sentences.push(sentence);
        }
        self
    }
}
