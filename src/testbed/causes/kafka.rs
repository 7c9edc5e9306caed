//! The explanations of `kafka`: how a message got its offset, which nodes it reached, and why a poll lacks
//! it.

use std::collections::{BTreeMap, BTreeSet};

use hubcast::json::Json;

use super::diagram::Sentence;
use super::evidence::{Evidence, add_reason, explain, explain_overwrite, find_kill};
use super::fields::{Carriers, Item, find_carriers};
use super::replay::{find_operation, replay};
use super::services::{CallResult, Calls, count};
use super::{Explainer, Explanation};
use crate::recording::event::read_pair;
use crate::recording::reader::{Operation, Outcome, Party, Recorded};
use crate::workloads::kafka::checker::{
    LOST_MESSAGE, REFUSED_MESSAGE, SHARED_OFFSET, SKIPPED_OFFSET, TWO_OFFSETS, WRONG_ORDER,
};
use crate::workloads::transactions::Consistency;
use crate::workloads::words::{duration, list, seconds};
use crate::workloads::{Contradiction, Mark};
use crate::world::services::NAMES;

/// The kinds of contradictions, each with the mistake that it is. The gravest one is the first: the others
/// may follow from it.
const KINDS: [(&str, &str); 6] = [
    (SHARED_OFFSET, "shares its offset with another message"),
    (REFUSED_MESSAGE, "was refused, and is in the log"),
    (SKIPPED_OFFSET, "is missing in a poll"),
    (LOST_MESSAGE, "is missing in a poll"),
    (TWO_OFFSETS, "has two offsets"),
    (WRONG_ORDER, "is in the wrong order"),
];

/// The number of messages by which the order within a pair is found out.
const MAX_PAIRS: usize = 50;

/// All messages that clients sent to the logs.
pub struct Logs<'a> {
    run: &'a Recorded<'a>,
    records: Vec<Sent<'a>>,
    /// The index of each message in `records`, by its item.
    by_item: BTreeMap<String, usize>,
    /// For each message with a fault the gravest contradiction about it.
    faults: BTreeMap<usize, Contradiction>,
    /// Whether polls show each message before its offset.
    has_swapped_pairs: bool,
    /// The polls with an answer, in the order in which they began.
    polls: Vec<Poll<'a>>,
    /// For each message the messages between servers with it.
    carriers: Carriers,
    calls: Calls<'a>,
}

/// A message that a client sent to a log.
#[derive(Debug)]
struct Sent<'a> {
    key: String,
    message: i64,
    node: usize,
    operation: &'a Operation<'a>,
    /// The offset in the `send_ok`.
    offset: Option<i64>,
    /// The polls that show the message, each with the offset: indices in [`Logs::polls`].
    polls: Vec<(usize, i64)>,
}

/// A poll, with the offsets and messages of each key.
#[derive(Debug)]
struct Poll<'a> {
    node: usize,
    operation: &'a Operation<'a>,
    ended: Mark,
    shown: BTreeMap<&'a str, Vec<(i64, i64)>>,
}

/// The message of a `send`, as the user types it: its key and its number.
fn item_of(send: &Operation<'_>) -> Option<String> {
    let (key, message) = (send.request.get("key")?, send.request.get("msg")?);
    let key = key.as_str().map_or_else(|| key.to_string(), String::from);
    Some(format!("{key}/{message}"))
}

/// The entries in the answer to a poll.
pub(super) fn read_entries<'a>(operation: &'a Operation<'_>) -> BTreeMap<&'a str, Vec<(i64, i64)>> {
    let logs = operation.answer.get("msgs").and_then(Json::as_object);
    let logs = logs.unwrap_or_default().iter().map(|(key, entries)| {
        let entries = entries.as_array().unwrap_or_default().iter();
        (&**key, entries.filter_map(read_pair).collect())
    });
    logs.collect()
}

impl<'a> Logs<'a> {
    pub fn new(run: &'a Recorded<'a>) -> Logs<'a> {
        let (mut records, mut by_item) = (Vec::new(), BTreeMap::new());
        let mut polls = Vec::new();
        for operation in &run.operations {
            let Some(node) = operation.node else { continue };
            let request = &operation.request;
            match (operation.kind.as_str(), operation.ended) {
                ("send", _) => {
                    let message = request.get("msg").and_then(Json::as_int);
                    let (Some(item), Some(message)) = (item_of(operation), message) else {
                        continue;
                    };
                    let key = item.split('/').next().unwrap_or_default().into();
                    by_item.insert(item, records.len());
                    records.push(Sent {
                        key,
                        message,
                        node,
                        operation,
                        offset: operation.answer.get("offset").and_then(Json::as_int),
                        polls: Vec::new(),
                    });
                }
                ("poll", Some(ended)) if operation.outcome == Outcome::Ok => polls.push(Poll {
                    node,
                    operation,
                    ended,
                    shown: read_entries(operation),
                }),
                _ => {}
            }
        }
        for (index, poll) in polls.iter().enumerate() {
            for (key, entries) in &poll.shown {
                for (offset, message) in entries {
                    if let Some(record) = by_item.get(&format!("{key}/{message}")) {
                        let record: &mut Sent<'_> = &mut records[*record];
                        record.polls.push((index, *offset));
                    }
                }
            }
        }
        let items = records.iter().map(|record| Item {
            key: record.key.clone(),
            number: record.message,
            given: vec![(record.operation.begun, record.node)],
        });
        let carriers = find_carriers(run, &items.collect::<Vec<_>>(), &[]);
        let mut logs = Logs {
            run,
            faults: BTreeMap::new(),
            has_swapped_pairs: false,
            records,
            by_item,
            polls,
            carriers,
            calls: Calls::new(run),
        };
        logs.has_swapped_pairs = logs.find_swapped_pairs();
        logs.find_faults();
        logs
    }

    /// Lets the checker judge the recorded history, and relates its contradictions to all messages that
    /// they are about.
    fn find_faults(&mut self) {
        let verdict = replay(self.run, Consistency::READ_COMMITTED);
        for fault in verdict.problems.contradictions() {
            let place =
                |fault: &Contradiction| KINDS.iter().position(|(kind, _)| *kind == fault.kind);
            let sends = match fault.kind {
                SHARED_OFFSET => &fault.operations[..],
                _ => &[],
            };
            let sends = sends.iter();
            let sends = sends.filter_map(|id| item_of(find_operation(self.run, *id)?));
            let items = sends.chain(fault.item.clone());
            for index in items.filter_map(|item| self.by_item.get(&item)) {
                let gravest = self.faults.entry(*index).or_insert_with(|| fault.clone());
                if place(fault) < place(gravest) {
                    *gravest = fault.clone();
                }
            }
        }
    }

    fn name(&self, node: usize) -> &'a str {
        &self.run.nodes[node]
    }

    /// When each node had a message for the first time, and the message that brought it.
    fn arrivals(&self, index: usize) -> BTreeMap<usize, (Mark, usize)> {
        let mut arrivals = self.carriers.arrivals(self.run, index);
        arrivals.remove(&self.records[index].node);
        arrivals
    }

    /// The mistake with a message and its cause; `None` if there is none. What has led to it is added to
    /// the explanation.
    fn find_cause(
        &self,
        index: usize,
        events: &mut Vec<Sentence>,
    ) -> Option<(&'static str, String)> {
        let sent = &self.records[index];
        let fault = self.faults.get(&index)?;
        if self.has_swapped_pairs {
            let text = "polls show [message, offset] where [offset, message] is expected.".into();
            return Some(("is shown in the wrong order", text));
        }
        let is_other = |operation: &Operation<'_>| {
            let mut all = fault.operations.iter();
            operation.begun != sent.operation.begun && all.any(|id| id.begun == operation.begun)
        };
        let poll = self.polls.iter().find(|poll| is_other(poll.operation));
        let twin = self.records.iter().find(|other| is_other(other.operation));
        let text = match (fault.kind, poll, twin) {
            (SHARED_OFFSET, _, Some(twin)) => self.explain_twin(sent, twin, events),
            (REFUSED_MESSAGE, ..) => self.explain_refusal(sent, events),
            (SKIPPED_OFFSET | LOST_MESSAGE, Some(poll), _) => {
                self.explain_poll(index, poll, events)
            }
            (LOST_MESSAGE, None, _) => "no later poll that asks for it succeeded.".into(),
            (TWO_OFFSETS, ..) => {
                let offsets: BTreeSet<i64> = sent.polls.iter().map(|(_, offset)| *offset).collect();
                let (giver, shown) = (self.name(self.giver(sent)), list(offsets));
                let text = match sent.offset {
                    Some(offset) => format!("{giver} gave it the offset {offset}, and polls"),
                    None => "polls".into(),
                };
                format!("{text} show it at {shown}.")
            }
            _ => format!("{}.", fault.text),
        };
        let (_, mistake) = KINDS.iter().find(|(kind, _)| *kind == fault.kind)?;
        Some((mistake, text))
    }

    /// Whether polls show each message before its offset, as far as some confirmed messages show it.
    fn find_swapped_pairs(&self) -> bool {
        let confirmed = self.records.iter().filter(|sent| sent.offset.is_some());
        let mut counts = [0, 0];
        for sent in confirmed.take(MAX_PAIRS) {
            let pair = (sent.offset.unwrap_or_default(), sent.message);
            let polls = self.polls.iter();
            let logs = polls.filter_map(|poll| poll.shown.get(&*sent.key));
            let has = |pair| logs.clone().any(|log| log.contains(&pair));
            counts[0] += usize::from(pair.0 != pair.1 && has(pair));
            counts[1] += usize::from(pair.0 != pair.1 && has((pair.1, pair.0)));
        }
        counts[1] > 2 * counts[0] + 2
    }

    /// The node that gave a message its offset: another one if the client's node has only passed on its
    /// answer.
    fn giver(&self, sent: &Sent<'_>) -> usize {
        let (Some(ended), Some(offset)) = (sent.operation.ended, sent.offset) else {
            return sent.node;
        };
        let later = self.run.messages_after(sent.operation.begun).iter();
        let during = later.take_while(|each| each.sent < ended);
        let questions = during.filter(|each| {
            each.src == Party::Node(sent.node) && count(Some(&each.body), sent.message) > 0
        });
        let answered = questions.filter_map(|question| {
            let id = question.body.get("msg_id")?;
            let later = self.run.messages_after(question.sent).iter();
            let mut answers = later.take_while(|each| each.sent < ended);
            let answer = answers.find(|each| {
                each.src == question.dest && each.body.get("in_reply_to") == Some(id)
            })?;
            let mut members = answer.content();
            let has_offset = members.any(|(_, value)| count(Some(value), offset) > 0);
            match answer.src {
                Party::Node(node) if has_offset => Some(node),
                _ => None,
            }
        });
        answered.last().unwrap_or(sent.node)
    }

    /// Explains why two messages have the same offset.
    fn explain_twin(&self, sent: &Sent<'_>, twin: &Sent<'_>, events: &mut Vec<Sentence>) -> String {
        let mut both = [sent, twin];
        both.sort_by_key(|each| each.operation.begun);
        let [first, second] = both;
        let givers = both.map(|each| self.giver(each));
        let [one, other] = givers.map(|node| self.name(node));
        let (offset, key) = (first.offset.unwrap_or_default(), &first.key);
        if let Some(ended) = twin.operation.ended {
            let (name, message) = (self.name(twin.node), twin.message);
            let words = format!("{name} confirms {message} at the offset {offset}, too");
            events.push(Sentence::at_node(ended.time, (twin.node, '@'), words));
        }
        let messages = format!("to {} and to {}", first.message, second.message);
        let what = match givers[0] == givers[1] {
            true => format!("{one} gave the offset {offset} of key {key} twice, {messages}"),
            false => {
                format!("{one} and {other} both gave the offset {offset} of key {key}, {messages}")
            }
        };
        let removal = both.iter().find_map(|each| self.explain_removal(each));
        let operations = both.map(|each| each.operation);
        let [from, to] = operations.map(|each| each.begun);
        let reason = removal.or_else(|| match givers[0] == givers[1] {
            true => find_kill(self.run, givers[0], [from, to]),
            false => explain(&self.calls, &operations),
        });
        add_reason(&what, reason, events)
    }

    /// If a service had the message and lost it, how.
    fn explain_removal(&self, sent: &Sent<'_>) -> Option<Evidence> {
        let removal = self.calls.find_removal(sent.operation, sent.message)?;
        let number = Some(sent.message);
        Some(explain_overwrite(&self.calls, removal, number))
    }

    /// The message was refused with a definite error, and stored.
    fn explain_refusal(&self, sent: &Sent<'_>, events: &mut Vec<Sentence>) -> String {
        let code = sent.operation.answer.get("code").and_then(Json::as_int);
        let (name, code) = (self.name(sent.node), code.unwrap_or_default());
        let stored = self.calls.find_storage(sent.operation, sent.message);
        let but = match stored {
            Some(stored) => {
                events.push(stored.describe(self.run));
                let (writer, at) = (self.name(stored.node), seconds(stored.done.time));
                format!(
                    "{writer} had stored it in {} at {at}",
                    NAMES[stored.service]
                )
            }
            None => "polls show it".into(),
        };
        format!(
            "{name} refused it with the error {code}, although {but}. This error says that it was not \
             stored."
        )
    }

    /// Explains why a poll lacks the message.
    fn explain_poll(&self, index: usize, poll: &Poll<'_>, events: &mut Vec<Sentence>) -> String {
        let sent = &self.records[index];
        let (reader, offset) = (self.name(poll.node), sent.offset.unwrap_or_default());
        let entries = poll.shown.get(&*sent.key).map_or(&[][..], Vec::as_slice);
        let key = &sent.key;
        let asked = poll.operation.request.get("offsets");
        let asked = asked.and_then(|offsets| offsets.get(key)?.as_int());
        let shown = || entries.iter().map(|(offset, _)| *offset);
        let what = match shown().min() {
            Some(first) if asked == Some(offset) && first > offset => format!(
                "{reader} was asked for key {key} from the offset {offset} on, and its answer began with \
                 {first}"
            ),
            Some(_) if shown().max() > Some(offset) => {
                format!("{reader} skipped the offset {offset} of key {key} in a poll")
            }
            _ => format!(
                "{reader} was asked for the offset {offset} of key {key}, and did not show it"
            ),
        };
        let words = format!("{reader} answers a poll without it");
        events.push(Sentence::at_node(poll.ended.time, (poll.node, '@'), words));
        if let Some(removal) = self.calls.find_removal(sent.operation, sent.message)
            && self.calls.all[removal.write].done < poll.ended
        {
            return add_reason(&what, self.explain_removal(sent), events);
        }
        let mut reads = (self.calls.of_operation(poll.operation)).map(|(_, call)| call);
        let source = reads.find(|read| match read.result {
            CallResult::Shown(shown) => {
                read.key.contains(&sent.key) && count(shown, sent.message) > 0
            }
            _ => false,
        });
        if let Some(read) = source {
            let service = NAMES[read.service];
            return format!("{what}, although {service} had just shown it the message.");
        }
        let (confirmed, ended) = (sent.operation.ended, poll.ended);
        match self.arrivals(index).get(&poll.node) {
            Some((at, _)) if *at > ended => {
                let late = duration(at.time - ended.time);
                return format!("{what}: the message reached it {late} later.");
            }
            Some((at, _)) => {
                let early = duration(ended.time - at.time);
                return format!("{what}, although the message had reached it {early} before.");
            }
            None => {}
        }
        if let Some(confirmed) = confirmed.filter(|confirmed| *confirmed > ended) {
            let late = duration(confirmed.time - ended.time);
            return format!("{what}: the message was confirmed only {late} later.");
        }
        match explain(&self.calls, &[sent.operation, poll.operation]) {
            None if poll.node == sent.node => {
                format!("{what}, although it had confirmed the message itself.")
            }
            reason => add_reason(&what, reason, events),
        }
    }
}

impl Explainer for Logs<'_> {
    fn find_wrong_items(&self) -> Vec<String> {
        self.faults.keys().map(|index| self.item(*index)).collect()
    }

    /// The message that took longest to be confirmed.
    fn find_example(&self) -> Option<String> {
        let time = |index: &usize| self.records[*index].operation.duration();
        let slowest = (0..self.records.len()).max_by_key(time);
        slowest.map(|index| self.item(index))
    }

    fn tell(&self, item: &str) -> Result<Explanation, String> {
        let Some(&index) = self.by_item.get(item) else {
            return Err(format!(
                "no client sent {item}; a message is called KEY/MESSAGE, such as {}",
                self.by_item.keys().next().map_or("7/1", String::as_str)
            ));
        };
        let sent = &self.records[index];
        let (name, client) = (self.name(sent.node), sent.operation.client);
        let request = format!(
            "c{client} sends {name} the message {} for key {}",
            sent.message, sent.key
        );
        let answer = match sent.offset {
            Some(offset) => format!("{name} confirms it at the offset {offset}"),
            None => format!("{name} has not confirmed it"),
        };
        let mut sentences = sent.operation.describe([request, answer]);
        let arrivals = self.arrivals(index);
        for (node, (at, message)) in &arrivals {
            let src = self.run.name(self.run.messages[*message].src);
            let words = format!("{} receives it from {src}", self.name(*node));
            sentences.push(Sentence::at_node(at.time, (*node, '*'), words));
        }
        if let Some((poll, offset)) = sent.polls.first() {
            let poll = &self.polls[*poll];
            let name = self.name(poll.node);
            let words = format!("{name} shows it in a poll, at the offset {offset}");
            sentences.push(Sentence::at_node(poll.ended.time, (poll.node, '@'), words));
        }
        let cause = self.find_cause(index, &mut sentences);
        let conclusion = match cause {
            Some((mistake, why)) => (Some(mistake), why),
            None => {
                let mut way = self.describe_way(sent, &arrivals);
                if let Some(poll) = self.find_lack(sent) {
                    let why = self.explain_poll(index, poll, &mut sentences);
                    way += &format!(" But in the end {why}");
                }
                (None, way)
            }
        };
        let nodes = [&[sent.node][..], &arrivals.into_keys().collect::<Vec<_>>()].concat();
        let title = format!("message {} of key {}", sent.message, sent.key);
        Ok(Explanation {
            word: Some(sent.message.to_string()),
            ..Explanation::new([item, &title], sentences, nodes, conclusion)
        })
    }
}

impl Logs<'_> {
    fn item(&self, index: usize) -> String {
        let Sent { key, message, .. } = &self.records[index];
        format!("{key}/{message}")
    }

    /// The last poll of a node that has asked for a confirmed message, and did not show it.
    fn find_lack(&self, sent: &Sent<'_>) -> Option<&Poll<'_>> {
        let offset = sent.offset?;
        let nodes = 0..self.run.nodes.len();
        let mut last = nodes.filter_map(|node| self.polls.iter().rfind(|poll| poll.node == node));
        last.find(|poll| {
            let asked = poll.operation.request.get("offsets");
            let asked = asked.and_then(|offsets| offsets.get(&sent.key)?.as_int());
            let shown = poll.shown.get(&*sent.key).into_iter().flatten();
            asked.is_some_and(|asked| asked <= offset)
                && shown.map(|(offset, _)| *offset).max() < Some(offset)
        })
    }

    /// Describes how a message got from its client to a poll.
    fn describe_way(&self, sent: &Sent<'_>, arrivals: &BTreeMap<usize, (Mark, usize)>) -> String {
        let begun = sent.operation.begun.time;
        let last = arrivals.values().map(|(at, _)| at.time).max();
        let spread = last.map_or(String::new(), |last| {
            let nodes = list(arrivals.keys().map(|node| self.name(*node)));
            format!("it reached {nodes} within {}, and ", duration(last - begun))
        });
        let poll = sent.polls.first();
        let polled = poll.map(|(poll, _)| self.polls[*poll].ended.time);
        match polled {
            Some(at) => {
                let time = duration(at - begun);
                format!("{spread}a poll showed it {time} after it was sent.")
            }
            None => format!("{spread}no poll showed it."),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::causes::Explanation;
    use crate::causes::tests::sample::Sample;

    /// Two nodes that store the log of key 7 in lin-kv, without a cas.
    fn logs_without_cas() -> Sample {
        let mut sample = Sample::new(&["n0", "n1"]);
        let read = r#""type":"read","key":"7""#;
        let write = |log| format!(r#""type":"write","key":"7","value":{log}"#);
        let (nothing, written) = (r#""type":"error","code":20"#, r#""type":"write_ok""#);
        for (client, node, message) in [(0, "n0", 1), (1, "n1", 2)] {
            let send = format!(r#""op":"send","key":"7","msg":{message}"#);
            sample.operate([10, 60], (client, node), &send, r#""offset":0"#);
            sample.ask(20, node, "lin-kv", read, nothing);
        }
        sample.ask(30, "n0", "lin-kv", &write("[1]"), written);
        sample.ask(50, "n1", "lin-kv", &write("[2]"), written);
        sample
    }

    #[test]
    fn two_messages_with_one_offset_are_explained_by_the_write_over_the_other_one() {
        let explanation = logs_without_cas().tell(Some("7/1"));
        assert_eq!(
            explanation.conclusion,
            "n0 and n1 both gave the offset 0 of key 7, to 1 and to 2: n1, whose last known value was \
             nothing, wrote [2] over n0's [1] at 0.050 s. A cas instead of the write prevents it."
        );
    }

    #[test]
    fn the_explanation_of_a_shared_offset_shows_when_the_other_message_got_it() {
        let explanation = logs_without_cas().tell(Some("7/1"));
        let mut words = explanation
            .sentences
            .iter()
            .map(|sentence| &*sentence.words);
        assert!(words.any(|words| words == "n1 confirms 2 at the offset 0, too"));
    }

    #[test]
    fn a_poll_that_skips_a_message_is_told_with_the_time_of_its_arrival() {
        let mut sample = Sample::new(&["n0", "n1"]);
        for (at, message) in [(10, 21), (20, 22)] {
            let send = format!(r#""op":"send","key":"7","msg":{message}"#);
            let offset = format!(r#""offset":{}"#, message - 21);
            sample.operate([at, at + 1], (0, "n0"), &send, &offset);
        }
        let record = |message| format!(r#""type":"record","key":"7","value":{message}"#);
        sample.send([22, 40], "n0", "n1", &record(22));
        sample.send([22, 80], "n0", "n1", &record(21));
        let (poll, shown) = (
            r#""op":"poll","offsets":{"7":0}"#,
            r#""msgs":{"7":[[1,22]]}"#,
        );
        sample.operate([50, 51], (1, "n1"), poll, shown);
        let explanation = sample.tell(Some("7/21"));
        assert_eq!(
            explanation.conclusion,
            "n1 was asked for key 7 from the offset 0 on, and its answer began with 1: the message reached it \
             29 ms later."
        );
    }

    #[test]
    fn a_message_that_only_some_nodes_have_is_told_with_the_last_poll_without_it() {
        let mut sample = Sample::new(&["n0", "n1"]);
        let send = r#""op":"send","key":"7","msg":21"#;
        sample.operate([10, 11], (0, "n0"), send, r#""offset":0"#);
        let poll = r#""op":"poll","offsets":{"7":0}"#;
        sample.operate([50, 51], (1, "n1"), poll, r#""msgs":{"7":[]}"#);
        sample.operate([60, 61], (0, "n0"), poll, r#""msgs":{"7":[[0,21]]}"#);
        let explanation = sample.tell(Some("7/21"));
        assert_eq!(explanation.mistake, None);
        let text = "a poll showed it 51 ms after it was sent. But in the end n1 was asked for the offset 0 \
                    of key 7, and did not show it: no node ever sent another one a message";
        assert!(
            explanation.conclusion.contains(text),
            "{}",
            explanation.conclusion
        );
    }

    /// A confirmed message at the offset 0 of key 7, and a poll that asks for it later.
    fn explanation_of_a_poll(end: (&str, &str)) -> Explanation {
        let mut sample = Sample::new(&["n0", "n1"]);
        let send = r#""op":"send","key":"7","msg":21"#;
        sample.operate([10, 11], (0, "n0"), send, r#""offset":0"#);
        let poll = r#""op":"poll","offsets":{"7":0}"#;
        sample.operate_with_outcome([50, 51], (1, "n1"), poll, end);
        sample.tell(Some("7/21"))
    }

    #[test]
    fn a_message_that_no_poll_shows_is_told_with_the_last_poll_that_asked_for_it() {
        let explanation = explanation_of_a_poll(("ok", r#""msgs":{"7":[]}"#));
        assert_eq!(explanation.mistake, Some("is missing in a poll"));
        let text = "n1 was asked for the offset 0 of key 7, and did not show it: no node ever sent another \
                    one a message, nor a service, so each has only its own state.";
        assert_eq!(explanation.conclusion, text);
    }
}
