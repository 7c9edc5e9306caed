//! The explanations of the counters: which addition was lost, or which wrong sum a node shows.
//!
//! An addition is a small number, so it cannot be recognised in the messages of an unknown protocol.
//! Its [evidence](super::evidence) is in the requests to Maelstrom's key-value services.

use std::collections::BTreeMap;

use hubcast::json::Json;
use hubcast::message::clip;

use super::diagram::Sentence;
use super::evidence::{
    Evidence, add_reason, explain, explain_ignored_error, explain_loss, find_silence,
};
use super::reach::last_known_moments;
use super::replay::replay;
use super::services::Calls;
use super::{Explainer, Explanation};
use crate::recording::reader::{Message, Operation, Outcome, Party, Recorded};
use crate::workloads::transactions::Consistency;
use crate::workloads::words::seconds;
use crate::workloads::{Mark, PossibleSums, plural};
use crate::world::services::NAMES;

/// All additions of a run.
pub struct Additions<'a> {
    run: &'a Recorded<'a>,
    /// The additions, in the order in which they began.
    additions: Vec<&'a Operation<'a>>,
    /// The last read at each node. It is an answered one if there is any.
    last_reads: BTreeMap<usize, &'a Operation<'a>>,
    /// The sums that the last reads may show.
    sums: Option<PossibleSums>,
    calls: Calls<'a>,
}

/// The number that an addition adds.
fn delta(addition: &Operation<'_>) -> i64 {
    let delta = addition.request.get("delta").and_then(Json::as_int);
    delta.unwrap_or_default()
}

/// The sum that a read shows.
fn shown(read: &Operation<'_>) -> Option<i64> {
    read.answer.get("value")?.as_int()
}

impl<'a> Additions<'a> {
    pub fn new(run: &'a Recorded<'a>) -> Additions<'a> {
        let sent = || run.operations.iter().filter(|each| each.node.is_some());
        let reads = || sent().filter(|each| each.kind == "read");
        let answered = reads().filter(|each| each.outcome == Outcome::Ok);
        let reads = reads().chain(answered);
        Additions {
            run,
            additions: sent().filter(|each| each.kind == "add").collect(),
            last_reads: reads.filter_map(|read| Some((read.node?, read))).collect(),
            sums: replay(run, Consistency::default()).sums,
            calls: Calls::new(run),
        }
    }

    fn name(&self, node: usize) -> &'a str {
        &self.run.nodes[node]
    }

    /// The explanation of an addition. Its number begins with 1.
    fn tell_addition(&self, index: usize) -> Explanation {
        let addition = self.additions[index];
        let node = addition.node.unwrap_or_default();
        let (name, delta, client) = (self.name(node), delta(addition), addition.client);
        let did = match addition.outcome {
            Outcome::Ok => "confirms it",
            Outcome::Failed => "refuses it",
            Outcome::Unknown => "has not confirmed it, and the client gives up",
        };
        let request = format!("c{client} sends {name} the addition {delta:+}");
        let mut sentences = addition.describe([request, format!("{name} {did}")]);
        let conclusion = match self.explain_addition(addition) {
            Some(evidence) => {
                sentences.extend(evidence.sentences);
                (Some(evidence.mistake), evidence.why)
            }
            None => {
                let mut reads = self.last_reads.values();
                let unaware = reads.find_map(|read| find_silence(self.run, &[addition, read]));
                let all = "a chain of messages led to every node after it, so all can know of it.";
                (None, unaware.map_or(all.into(), |unaware| unaware.why))
            }
        };
        let number = (index + 1).to_string();
        let title = format!("addition {number} ({delta:+})");
        Explanation::new([&number, &title], sentences, vec![node], conclusion)
    }

    /// The sum of all additions if this read shows a wrong one.
    fn wrong_by(&self, read: &Operation<'_>) -> Option<i64> {
        let (sums, shown) = (self.sums.as_ref()?, shown(read)?);
        let mut ranges = sums.ranges.iter();
        let is_possible = ranges.any(|(first, last)| (*first..=*last).contains(&shown));
        (!is_possible).then_some(sums.acknowledged)
    }

    /// The explanation of a node's last read.
    fn tell_read(&self, node: usize, read: &'a Operation<'a>) -> Explanation {
        let name = self.name(node);
        let answer = match read.answer.get("value") {
            Some(shown) => format!("{name} answers {shown}"),
            None => format!("{name} has not answered, and the client gives up"),
        };
        let request = format!("c{} asks {name} for the sum", read.client);
        let mut sentences = read.describe([request, answer]);
        let conclusion = self.explain_read(node, read, &mut sentences);
        let title = format!("{name}'s last read");
        Explanation::new([name, &title], sentences, vec![node], conclusion)
    }

    /// Explains how an addition got lost in a service.
    fn explain_addition(&self, addition: &Operation<'a>) -> Option<Evidence> {
        let wrong = self.find_wrong_change(addition);
        wrong.or_else(|| explain_loss(&self.calls, &[addition]))
    }

    /// The node changed a sum by another number than that of the addition.
    fn find_wrong_change(&self, addition: &Operation<'_>) -> Option<Evidence> {
        let (node, ended) = addition.node.zip(addition.ended)?;
        // With several additions at the same time, a change may have those of all.
        let same_time = self.additions.iter().filter(|other| {
            other.node == Some(node) && other.begun < ended && other.ended > Some(addition.begun)
        });
        if same_time.count() > 1 {
            return None;
        }
        let delta = delta(addition);
        let mut own = self.calls.of_operation(addition);
        let (call, before, after) = own.find_map(|(_, call)| {
            let (before, after) = (self.calls.known_value(call)?, call.new_value()?);
            let (before, after) = before.as_int().zip(after.as_int())?;
            // A key may also have something else than a sum. A sum of others' parts does not grow by less.
            let is_wrong = after == delta && before != 0 && before + delta != after;
            is_wrong.then_some((call, before, after))
        })?;
        let (name, key, service) = (self.name(node), call.key_in_words(), NAMES[call.service]);
        let why = format!(
            "for it, {name} changed {key} in {service} from {before} to {after}. With the addition, the \
             new sum is {}.",
            before + delta
        );
        Some(Evidence::new("replaced the sum", why).with_calls(&self.calls, &[call]))
    }

    /// The mistake with a node's last read if it is known, and the end of its explanation.
    fn explain_read(
        &self,
        node: usize,
        read: &'a Operation<'a>,
        sentences: &mut Vec<Sentence>,
    ) -> (Option<&'static str>, String) {
        if let Some(error) = explain_ignored_error(&self.calls, read) {
            sentences.extend(error.sentences);
            return (Some(error.mistake), error.why);
        }
        let name = self.name(node);
        let Some((shown, ended)) = shown(read).zip(read.ended) else {
            return (None, format!("{name} did not answer it."));
        };
        let Some(sum) = self.wrong_by(read) else {
            return (None, format!("{name} showed {shown}."));
        };
        let reason = self.explain_difference(node).or_else(|| {
            let mut operations = self.find_unaware(node, ended, sum.saturating_sub(shown));
            operations.push(read);
            explain(&self.calls, &operations)
        });
        if reason.is_none() {
            let more = self.describe_first_excess() + &self.describe_drops();
            return (
                None,
                format!("{name} showed {shown}, and the additions make {sum}.{more}"),
            );
        }
        let mistake = reason.as_ref().map(|reason| reason.mistake);
        let what = format!("{name} showed {shown} instead of {sum}");
        (mistake, add_reason(&what, reason, sentences))
    }

    /// Finds out whose additions a node lacks, or counts twice. One number can be a coincidence, so all
    /// wrong sums must have the same reason.
    fn explain_difference(&self, node: usize) -> Option<Evidence> {
        let mut parts = vec![0; self.run.nodes.len()];
        let additions = self.additions.iter();
        for addition in additions.filter(|each| each.outcome == Outcome::Ok) {
            parts[addition.node?] += delta(addition);
        }
        let all: i64 = parts.iter().sum();
        // For each node with a wrong last read: the sum that it shows, less that of all additions.
        let reads = self.last_reads.iter();
        let wrong =
            reads.filter_map(|(node, read)| Some((*node, shown(read)? - self.wrong_by(read)?)));
        let differences: BTreeMap<usize, i64> = wrong.collect();
        if differences.len() < 2 {
            return None;
        }
        let mut wrong = differences.iter();
        if wrong.all(|(node, difference)| *difference == parts[*node] - all) {
            let why = "it has only the additions at this node.".into();
            return Some(Evidence::new("has only the node's own part", why));
        }
        // The node whose part explains the difference; it need not be the same one for all.
        let find = |node: usize, sign: i64| {
            let mut nodes = [node].into_iter().chain(0..parts.len());
            nodes.find(|other| parts[*other] != 0 && differences[&node] == sign * parts[*other])
        };
        let kinds = [
            (-1, "lacks the part of a node", "lacks", ""),
            (1, "has the part of a node twice", "counts", " twice"),
        ];
        let is_kind = |sign| differences.keys().all(|node| find(*node, sign).is_some());
        let (sign, mistake, verb, twice) = kinds.into_iter().find(|kind| is_kind(kind.0))?;
        let other = find(node, sign)?;
        let whose = match other == node {
            true => "its own additions".into(),
            false => format!("the additions at {}", self.name(other)),
        };
        let why = format!("it {verb} {whose}{twice}, which make {}.", parts[other]);
        Some(Evidence::new(mistake, why))
    }

    /// Describes the messages between nodes that the network has dropped, as a sentence; empty if there
    /// are none.
    fn describe_drops(&self) -> String {
        let dropped = self.run.messages.iter();
        let dropped = dropped.filter(|each| each.dropped.is_some() && each.link().is_some());
        let dropped: Vec<&Message<'_>> = dropped.collect();
        let Some(first) = dropped.first() else {
            return String::new();
        };
        let (src, dest) = (self.run.name(first.src), self.run.name(first.dest));
        format!(
            " The network dropped {} between nodes. The first one, from {src} to {dest} at {}, was {}.",
            plural(dropped.len(), "message"),
            seconds(first.sent.time),
            clip(&first.body.to_string())
        )
    }

    /// Describes the first read that showed more than had been added, with what its node had shown and
    /// got before; empty if there is none.
    fn describe_first_excess(&self) -> String {
        // For each node the last sum that it has shown.
        let mut last = BTreeMap::new();
        let operations = self.run.operations.iter();
        let reads = operations.filter(|each| each.kind == "read");
        for read in reads {
            let (Some(node), Some(ended), Some(shown)) = (read.node, read.ended, shown(read))
            else {
                continue;
            };
            let begun = self.additions.iter().filter(|each| each.begun < ended);
            let most: i64 = begun.map(|each| delta(each).max(0)).sum();
            let before = last.insert(node, shown);
            if shown <= most {
                continue;
            }
            let before = before.map_or(String::new(), |sum| format!(" It had shown {sum} before."));
            let messages = self.run.messages.iter().filter(|each| {
                let is_new = each.arrived.is_some_and(|arrived| arrived < ended);
                each.dest == Party::Node(node) && each.is_between_servers() && is_new
            });
            let message = messages.max_by_key(|each| each.arrived);
            let message = message.map_or(String::new(), |message| {
                let (text, src) = (message.body.to_string(), self.run.name(message.src));
                format!(
                    " The last message that had reached it was {} from {src}.",
                    clip(&text)
                )
            });
            let (name, at) = (self.name(node), seconds(ended.time));
            return format!(
                " The first wrong sum was {name}'s {shown} at {at}, when {most} had been added at most.\
                 {before}{message}"
            );
        }
        String::new()
    }

    /// The additions that a node cannot know at this moment, if they make up `missing`: the earliest
    /// first.
    fn find_unaware(&self, node: usize, until: Mark, missing: i64) -> Vec<&'a Operation<'a>> {
        let moments = last_known_moments(self.run, node, until);
        let mut unknown = self.additions.clone();
        unknown.retain(|addition| {
            let moment = addition.node.and_then(|origin| moments[origin]);
            delta(addition) != 0 && moment < Some(addition.begun)
        });
        let sum: i64 = unknown.iter().map(|addition| delta(addition)).sum();
        unknown.retain(|_| sum == missing);
        unknown
    }
}

impl Explainer for Additions<'_> {
    /// The additions with a mistake. If there are none, the nodes whose last read shows a wrong sum, or
    /// was not answered because of an error.
    fn find_wrong_items(&self) -> Vec<String> {
        let lost = (1..).zip(&self.additions);
        let lost = lost.filter(|(_, each)| self.explain_addition(each).is_some());
        let lost: Vec<String> = lost
            .map(|(number, _): (usize, _)| number.to_string())
            .collect();
        if !lost.is_empty() {
            return lost;
        }
        let wrong = self.last_reads.iter().filter(|(_, read)| {
            let error = self.calls.find_ignored_error(read);
            error.is_some() || self.wrong_by(read).is_some()
        });
        wrong.map(|(node, _)| self.name(*node).into()).collect()
    }

    /// The addition that took longest.
    fn find_example(&self) -> Option<String> {
        let additions = (1..).zip(&self.additions);
        let slowest = additions.max_by_key(|(_, addition)| addition.duration());
        slowest.map(|(number, _): (usize, _)| number.to_string())
    }

    fn tell(&self, item: &str) -> Result<Explanation, String> {
        if let Some(node) = self.run.nodes.iter().position(|name| name == item) {
            let read = self.last_reads.get(&node);
            let read = read.ok_or_else(|| format!("{item} got no read"))?;
            return Ok(self.tell_read(node, read));
        }
        let count = self.additions.len();
        match item.parse::<usize>() {
            Ok(number) if (1..=count).contains(&number) => Ok(self.tell_addition(number - 1)),
            _ => Err(format!(
                "there is no addition {item}: they have the numbers 1 to {count}; the name of a node \
                 means its last read"
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::causes::tests::sample::Sample;

    const ADD_4: &str = r#""op":"add","delta":4"#;
    const READ: &str = r#""op":"read""#;

    #[test]
    fn an_addition_that_another_node_has_written_over_was_lost() {
        let mut sample = Sample::new(&["n0", "n1"]);
        let read = r#""type":"read","key":"sum""#;
        let write = |sum| format!(r#""type":"write","key":"sum","value":{sum}"#);
        let (nothing, written) = (r#""type":"error","code":20"#, r#""type":"write_ok""#);
        sample.operate([10, 40], (0, "n0"), ADD_4, "");
        sample.operate([12, 60], (1, "n1"), r#""op":"add","delta":1"#, "");
        sample.ask(20, "n0", "seq-kv", read, nothing);
        sample.ask(25, "n1", "seq-kv", read, nothing);
        sample.ask(30, "n0", "seq-kv", &write(4), written);
        sample.ask(50, "n1", "seq-kv", &write(1), written);
        let explanation = sample.tell(None);
        assert_eq!(explanation.title, "addition 1 (+4)");
        assert_eq!(
            explanation.conclusion,
            "n1, whose last known value was nothing, wrote 1 over n0's 4 at 0.050 s. A cas instead of the \
             write prevents it."
        );
    }

    #[test]
    fn an_addition_whose_cas_was_refused_was_lost_if_its_node_confirmed_it() {
        let mut sample = Sample::new(&["n0", "n1"]);
        let cas = r#""type":"cas","key":"sum","from":0,"to":4"#;
        sample.operate([10, 40], (0, "n0"), ADD_4, "");
        sample.ask(20, "n0", "seq-kv", cas, r#""type":"error","code":22"#);
        let explanation = sample.tell(Some("1"));
        assert_eq!(explanation.mistake, Some("was refused by the service"));
    }

    #[test]
    fn a_last_read_lacks_the_additions_from_which_no_message_came() {
        let mut sample = Sample::new(&["n0", "n1"]);
        sample.operate([10, 11], (0, "n0"), ADD_4, "");
        sample.send([20, 30], "n1", "n0", r#""type":"gossip""#);
        sample.operate([90, 91], (0, "n0"), READ, r#""value":4"#);
        sample.operate([95, 96], (1, "n1"), READ, r#""value":0"#);
        let explanation = sample.tell(None);
        assert_eq!(
            explanation.conclusion,
            "n1 showed 0 instead of 4: no message could have told n1 of c0's add at n0 (0.010 s)."
        );
    }
}
