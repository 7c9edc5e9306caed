//! The message breakdown of a run: what its messages were for.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use hubcast::json::Json;

use super::Values;
use crate::recording::reader::Recorded;

/// The maximum number of types of messages that are named.
const MAX_KINDS: usize = 2;

/// What the messages between the servers of a run were for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bill {
    /// The number of values that clients sent.
    values: usize,
    /// Messages that brought a value to a node that lacked it.
    news: usize,
    /// Messages whose values their receiver had already.
    repeats: usize,
    /// Messages with values that the network dropped.
    lost: usize,
    /// Answers without values.
    answers: usize,
    /// All others, by their types.
    others: BTreeMap<String, usize>,
    /// The redundant messages per value that flooding needs because of the topology's cycles.
    flooding_repeats: usize,
}

impl Bill {
    /// The bill of a run of `broadcast` or `g-set`. `None` if it has no values, or if they are not
    /// recognised in the messages.
    pub fn new(run: &Recorded<'_>) -> Option<Bill> {
        let values = Values::new(run);
        let carriers: BTreeSet<usize> = values.carriers.of_items.messages().collect();
        if carriers.is_empty() || values.carriers.unexplained > 0 {
            return None;
        }
        let bringers = values.ways().flat_map(|way| way.arrivals.into_values());
        let bringers: BTreeSet<usize> = bringers.filter_map(|(_, message)| message).collect();
        let mut bill = Bill {
            values: values.items.len(),
            flooding_repeats: count_flooding_repeats(&values),
            ..Bill::default()
        };
        let messages = run.messages.iter().enumerate();
        for (index, message) in messages.filter(|(_, each)| each.is_between_servers()) {
            if bringers.contains(&index) {
                bill.news += 1;
            } else if carriers.contains(&index) && message.dropped.is_some() {
                bill.lost += 1;
            } else if carriers.contains(&index) {
                bill.repeats += 1;
            } else if message.body.get("in_reply_to").is_some() || message.kind().ends_with("_ok") {
                bill.answers += 1;
            } else {
                *bill.others.entry(message.kind().into()).or_default() += 1;
            }
        }
        Some(bill)
    }

    /// The bill for `results.json`: the sentence, and the number of messages for each purpose.
    pub fn to_json(&self) -> Json<'static> {
        let count = |name: &'static str, count: usize| (name.into(), Json::Int(count as i64));
        Json::Object(vec![
            ("text".into(), Json::String(self.to_string().into())),
            count("values", self.values),
            count("news", self.news),
            count("repeats", self.repeats),
            count("lost", self.lost),
            count("answers", self.answers),
            count("others", self.others.values().sum()),
        ])
    }
}

/// If the nodes keep to their topology, flooding crosses each edge beyond a spanning tree in both
/// directions for nothing. A tree has one edge fewer than it has nodes.
fn count_flooding_repeats(values: &Values<'_>) -> usize {
    let run = values.run;
    let links = values.links.iter().map(|&(a, b)| (a.min(b), a.max(b)));
    let links: BTreeSet<(usize, usize)> = links.collect();
    let request = run.messages.iter().find(|each| each.kind() == "topology");
    let topology = request.and_then(|request| request.body.get("topology"));
    let is_edge = |(one, other): &(usize, usize)| {
        let neighbours = topology.and_then(|all| all.get(&run.nodes[*one])?.as_array());
        let name = Some(run.nodes[*other].as_str());
        neighbours.is_some_and(|all| all.iter().any(|each| each.as_str() == name))
    };
    let extra = (links.len() + 1).saturating_sub(run.nodes.len());
    2 * extra * usize::from(links.iter().all(is_edge))
}

impl fmt::Display for Bill {
    /// What one value costs, as a sentence without its full stop.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let each = |count: usize| {
            let share = count as f64 / self.values as f64;
            match share {
                10.0.. => format!("{share:.0}"),
                _ => format!("{share:.1}").trim_end_matches(".0").to_owned(),
            }
        };
        let cycles = if self.repeats <= self.flooding_repeats * self.values {
            " (the topology has cycles)"
        } else {
            ""
        };
        let mut others: Vec<(&String, &usize)> = self.others.iter().collect();
        others.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
        let kinds = others.iter().take(MAX_KINDS);
        let kinds: Vec<&str> = kinds.map(|(kind, _)| kind.as_str()).collect();
        let rest: usize = self.others.values().sum();
        let parts = [
            (self.news, "delivered it".into()),
            (self.repeats, format!("were redundant{cycles}")),
            (self.lost, "were dropped".into()),
            (self.answers, "were replies".into()),
            (rest, format!("carried no value ({})", kinds.join(" and "))),
        ];
        let parts = parts.iter().filter(|(count, _)| count * 20 >= self.values);
        let parts: Vec<String> = parts
            .map(|(count, what)| format!("{} {what}", each(*count)))
            .collect();
        let total = each(self.news + self.repeats + self.lost + self.answers + rest);
        let messages = if total == "1" { "message" } else { "messages" };
        let parts = parts.join(", ");
        write!(f, "each value costs {total} {messages}: {parts}")
    }
}
