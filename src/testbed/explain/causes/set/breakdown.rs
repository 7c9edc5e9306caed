//! Breaks down a run's messages by purpose.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::time::Duration;

use hubcast::json::Json;

use super::Values;
use super::retransmissions::find_origins_of_values;
use crate::explain::causes::timeline::Exchanges;
use crate::recording::reader::{Message, Recorded};
use crate::support::words::{duration, join};
use crate::workloads::{Mark, quantile};

/// The maximum number of message types to name.
const MAX_KINDS: usize = 2;

/// A purpose deserves a further remark if it has this share of all messages.
const MIN_NOTABLE_SHARE: f64 = 0.1;

/// Purposes with less than this share are summed up. A race inside a node can put a few messages
/// under the wrong one.
const MIN_NAMED_SHARE: f64 = 0.02;

/// What a message between servers was for. The four after `New` are *redundant*: all their values
/// had reached the receiver before.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Purpose {
    /// It was the first to bring some value to its receiver.
    New,
    /// Its receiver had been killed since it got some of its values, and had no journal of ours.
    Refill,
    /// Its sender had got all its values from its receiver.
    Back,
    /// Its sender had already sent all its values to its receiver.
    Repeat,
    /// Its values had reached its receiver by another route.
    Detour,
    /// It had values, but the network dropped it.
    Dropped,
    Reply,
    /// It had no value that the testbed recognises.
    Other,
}

/// What one message carried.
#[derive(Clone, Copy, Default)]
struct Cargo {
    values: usize,
    /// How many of them were new to its receiver.
    new: usize,
    /// How many of them its receiver may have forgotten in a restart.
    forgotten: usize,
    /// How many of them its sender had got from its receiver.
    returned: usize,
    /// For how many of them its sender already had a successful reply from its receiver.
    answered: usize,
}

/// What a run's messages between servers were for.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct MessageBreakdown {
    /// The run's messages per operation, which the purposes share.
    per_op: f64,
    counts: BTreeMap<Purpose, usize>,
    /// The messages of [`Purpose::Other`], by type.
    others: BTreeMap<String, usize>,
    /// The number of values that clients sent.
    values: usize,
    /// How many values the average message with values had, and how many of them were new.
    mean_values: f64,
    mean_new: f64,
    /// The median time from a message to its first repeat.
    repeat_delay: Duration,
    /// How many repeats were sent after a successful reply had arrived for all their values.
    answered_repeats: usize,
    round_trip: Duration,
    /// Whether every value in a final read arrived in a message that the testbed understands.
    is_exact: bool,
    /// A remark that follows the shares, if they come from only a part of the run.
    pub caveat: String,
}

impl MessageBreakdown {
    /// Counts the messages of a `broadcast` or `g-set` run by purpose. The run has `per_op` messages
    /// per operation, on a network with this `round_trip`.
    pub fn new(values: &Values<'_>, per_op: f64, round_trip: Duration) -> MessageBreakdown {
        let run = values.run;
        let cargoes = list_cargoes(values);
        let mut originals = find_origins_of_values(values);
        originals.retain(|index, original| index != original);

        let mut breakdown = MessageBreakdown {
            per_op,
            values: values.items.len(),
            mean_values: mean_of(&cargoes, |cargo| cargo.values),
            mean_new: mean_of(&cargoes, |cargo| cargo.new),
            repeat_delay: find_repeat_delay(&run.messages, &originals),
            round_trip,
            is_exact: values.are_recognised(),
            ..MessageBreakdown::default()
        };
        for (index, message) in run.messages.iter().enumerate().skip(run.first_counted) {
            if message.is_between_servers() {
                let is_repeat = originals.contains_key(&index);
                breakdown.add(message, cargoes[index], is_repeat);
            }
        }
        breakdown
    }

    fn add(&mut self, message: &Message<'_>, cargo: Cargo, is_repeat: bool) {
        let purpose = find_purpose(message, cargo, is_repeat);
        *self.counts.entry(purpose).or_default() += 1;

        if purpose == Purpose::Repeat && cargo.answered == cargo.values {
            self.answered_repeats += 1;
        }
        if purpose == Purpose::Other {
            // Our own nodes send an ack, or the star's hello, as a `delta` message without values.
            let is_ack = message.kind() == "delta" && message.body.get("ack").is_some();
            let kind = match message.body.get("yours").and_then(|it| it.as_int()) {
                _ if !is_ack => message.kind(),
                Some(0) => "hello",
                _ => "ack",
            };
            *self.others.entry(kind.into()).or_default() += 1;
        }
    }

    /// Whether the testbed has found all the values in the messages.
    pub fn is_exact(&self) -> bool {
        self.is_exact
    }

    /// Whether many messages were wasted because values had several routes.
    pub fn has_detours(&self) -> bool {
        self.is_notable(Purpose::Detour)
    }

    fn count(&self, purposes: &[Purpose]) -> usize {
        purposes.iter().filter_map(|it| self.counts.get(it)).sum()
    }

    fn is_notable(&self, purpose: Purpose) -> bool {
        let total: usize = self.counts.values().sum();
        self.count(&[purpose]) as f64 >= total as f64 * MIN_NOTABLE_SHARE
    }

    /// What the messages of one purpose did, to follow their number.
    fn describe(&self, purpose: Purpose) -> String {
        match purpose {
            Purpose::New => "delivered a new value".into(),
            Purpose::Refill => "brought values again to a node that had restarted".into(),
            Purpose::Back => "sent values straight back to their sender".into(),
            Purpose::Repeat if self.is_notable(purpose) => self.describe_repeats(),
            Purpose::Repeat => "repeated an earlier message".into(),
            Purpose::Detour => "were redundant (another route was faster)".into(),
            Purpose::Dropped => "were dropped".into(),
            Purpose::Reply => "were replies".into(),
            Purpose::Other => {
                let mut others = Vec::from_iter(&self.others);
                others.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
                let kinds = join(others.iter().take(MAX_KINDS).map(|(kind, _)| kind), " and ");
                if self.is_exact {
                    format!("carried no value ({kinds})")
                } else {
                    format!("had no value that the testbed can read ({kinds})")
                }
            }
        }
    }

    /// Gives the repeats' interval and the round trip. That matters even if they followed a reply,
    /// which may have come after its call had timed out.
    fn describe_repeats(&self) -> String {
        let remark = if 2 * self.answered_repeats > self.count(&[Purpose::Repeat]) {
            "; most were sent after a successful reply had arrived"
        } else {
            ""
        };

        let (delay, round_trip) = (duration(self.repeat_delay), duration(self.round_trip));
        format!(
            "repeated an earlier message, typically after {delay} (a round trip takes \
             {round_trip} on the wire{remark})"
        )
    }

    /// Says how many values went into one message.
    fn describe_messages(&self) -> String {
        let (values, new) = (self.mean_values, self.mean_new);
        if !self.is_exact {
            "These are estimates, because the testbed can read only some of the values".into()
        } else if values < 1.05 {
            "Values were sent one per message".into()
        } else {
            format!(
                "On average, a message with values carried {values:.1} of them, and {new:.1} \
                 were new to its receiver"
            )
        }
    }

    /// The `results.json` entry: the summary sentence and the message count for each purpose.
    pub fn to_json(&self) -> Json<'static> {
        let field = |name: &'static str, count: usize| (name.into(), Json::Int(count as i64));
        let redundant = [
            Purpose::Refill,
            Purpose::Back,
            Purpose::Repeat,
            Purpose::Detour,
        ];
        Json::Object(vec![
            ("text".into(), Json::String(self.to_string().into())),
            field("values", self.values),
            field("news", self.count(&[Purpose::New])),
            field("repeats", self.count(&redundant)),
            field("lost", self.count(&[Purpose::Dropped])),
            field("answers", self.count(&[Purpose::Reply])),
            field("others", self.count(&[Purpose::Other])),
        ])
    }
}

/// What each of the run's messages carried.
fn list_cargoes(values: &Values<'_>) -> Vec<Cargo> {
    let messages = &values.run.messages;
    let mut cargoes = vec![Cargo::default(); messages.len()];
    let reply_arrivals = find_reply_arrivals(values.run);

    for spread in values.spreads() {
        let first_deliveries = BTreeSet::from_iter(spread.first_deliveries());
        let links = first_deliveries
            .iter()
            .filter_map(|it| messages[*it].link());
        let ways_back = BTreeSet::from_iter(links.map(|(src, dest)| Some((dest, src))));

        // On each link, when the first successful reply to a message with this value arrived.
        let mut first_replies = BTreeMap::new();
        for &index in &spread.carriers {
            let message = &messages[index];
            let cargo = &mut cargoes[index];
            cargo.values += 1;
            cargo.new += usize::from(first_deliveries.contains(&index));
            cargo.forgotten += usize::from(spread.may_be_refill(index));
            cargo.returned += usize::from(ways_back.contains(&message.link()));

            let first: &mut Option<Mark> = first_replies.entry(message.link()).or_default();
            cargo.answered += usize::from(first.is_some_and(|at| at < message.sent));
            *first = [*first, reply_arrivals[index]].into_iter().flatten().min();
        }
    }
    cargoes
}

/// For each of the run's messages, when a successful reply reached its sender. Without a matching
/// ID, a `copy_ok` replies to the oldest `copy` that its node has received and not replied to.
fn find_reply_arrivals(run: &Recorded<'_>) -> Vec<Option<Mark>> {
    let exchanges = Exchanges::new(run);
    let mut arrivals = vec![None; run.messages.len()];
    let mut unpaired: BTreeMap<_, VecDeque<usize>> = BTreeMap::new();

    for (index, message) in run.messages.iter().enumerate() {
        let (src, dest, kind) = (message.src, message.dest, message.kind());
        if let Some(request) = exchanges.request(index) {
            arrivals[request] = message.first_arrival().filter(|_| kind != "error");
        } else if let Some(kind) = kind.strip_suffix("_ok") {
            let requests = unpaired.entry((dest, src, kind)).or_default();
            let is_received = |&it: &usize| run.messages[it].arrivals().any(|at| at < message.sent);
            let oldest = requests.iter().position(is_received);
            if let Some(request) = oldest.and_then(|at| requests.remove(at)) {
                arrivals[request] = message.first_arrival();
            }
        } else if exchanges.reply(index).is_none() && message.first_arrival().is_some() {
            unpaired
                .entry((src, dest, kind))
                .or_default()
                .push_back(index);
        }
    }
    arrivals
}

/// The mean of a count over the messages that had values.
fn mean_of(cargoes: &[Cargo], count: fn(&Cargo) -> usize) -> f64 {
    let carriers = cargoes.iter().filter(|cargo| cargo.values > 0).count();
    let total: usize = cargoes.iter().map(count).sum();
    total as f64 / carriers.max(1) as f64
}

fn find_purpose(message: &Message<'_>, cargo: Cargo, is_repeat: bool) -> Purpose {
    if cargo.new > 0 {
        Purpose::New
    } else if cargo.values > 0 && message.dropped().is_some() {
        Purpose::Dropped
    } else if message.is_reply() {
        Purpose::Reply
    } else if cargo.values == 0 {
        Purpose::Other
    } else if cargo.forgotten > 0 {
        Purpose::Refill
    } else if is_repeat {
        Purpose::Repeat
    } else if cargo.returned == cargo.values {
        Purpose::Back
    } else {
        Purpose::Detour
    }
}

/// The median time from a message to its first repeat. `originals` maps each repeat to that message.
fn find_repeat_delay(messages: &[Message<'_>], originals: &BTreeMap<usize, usize>) -> Duration {
    let mut first_delays = BTreeMap::new();
    for (&repeat, &original) in originals {
        let delay = messages[repeat].sent.time - messages[original].sent.time;
        first_delays.entry(original).or_insert(delay);
    }

    let mut delays = Vec::from_iter(first_delays.into_values());
    delays.sort();
    quantile(&delays, 0.5).unwrap_or_default()
}

impl fmt::Display for MessageBreakdown {
    /// Shares out the messages per operation, without a final full stop: "of the 24.00 messages per
    /// operation, 12.00 delivered a new value, 12.00 were replies".
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let total: usize = self.counts.values().sum();
        let hundredths_of = |count: usize| {
            let share = count as f64 / total as f64;
            (share * self.per_op * 100.0).round()
        };

        let is_named = |count: usize| count as f64 >= total as f64 * MIN_NAMED_SHARE;
        let mut shares = Vec::new();
        for (&purpose, &count) in self.counts.iter().filter(|(_, count)| is_named(**count)) {
            shares.push((count, self.describe(purpose)));
        }
        let named: usize = shares.iter().map(|(count, _)| count).sum();
        shares.push((total - named, "other".into()));

        // Rounding the running sum, and not each share, makes the shares add up to their total.
        let mut parts = Vec::new();
        let mut sum = 0;
        for (count, words) in shares {
            let hundredths = hundredths_of(sum + count) - hundredths_of(sum);
            sum += count;
            if hundredths > 0.0 {
                parts.push(format!("{:.2} {words}", hundredths / 100.0));
            }
        }

        let (per_op, parts) = (self.per_op, join(parts, ", "));
        write!(
            f,
            "of the {per_op:.2} messages per operation, {parts}{}",
            self.caveat
        )?;
        if self.mean_values > 0.0 {
            write!(f, ". {}", self.describe_messages())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::causes::tests::files;
    use crate::test_text::Text;

    /// The breakdown of a run in which n0 gets the values 5 and 6, and all nodes return them.
    fn describe(messages: &str, per_op: f64) -> String {
        let files = files(&format!(
            "100 c0 n0 broadcast 5\n110 c0 n0 broadcast 6\n{messages}
            900 c1 n1 read [[5,6]]\n900 c2 n2 read [[5,6]]"
        ));
        let run = files.parse();
        MessageBreakdown::new(&Values::new(&run), per_op, Duration::from_millis(40)).to_string()
    }

    const BATCHES: &str = r#"200 n0 n1 {"type":"copy","msg_id":1,"values":[5,6]}
        200 n0 n2 {"type":"copy","values":[5,6]}"#;

    #[test]
    fn values_for_a_restarted_node_are_no_detour() {
        let again = r#"500 n2 n1 {"type":"copy","values":[5,6]}"#;
        describe(&format!("{BATCHES}\n{again}"), 3.0).assert_contains("another route");

        let text = describe(&format!("{BATCHES}\n300 kill 1\n400 start 1\n{again}"), 3.0);
        text.assert_contains("restarted");
        text.assert_lacks("another route");
    }

    #[test]
    fn each_message_has_one_purpose() {
        let waste = r#"230 n1 n0 {"type":"copy","values":[5,6]}
            230 n1 n2 {"type":"copy","values":[5,6]}
            230 n1 n0 {"type":"copy_ok","in_reply_to":1}
            230 n2 n0 {"type":"ping"}
            250 n0 n2 {"type":"copy","values":[5,6]}"#;
        assert_eq!(
            describe(&format!("{BATCHES}\n{waste}"), 7.0),
            "of the 7.00 messages per operation, 2.00 delivered a new value, 1.00 sent values \
             straight back to their sender, 1.00 repeated an earlier message, typically after 50 \
             ms (a round trip takes 40 ms on the wire), 1.00 were redundant (another route was \
             faster), 1.00 were replies, 1.00 carried no value (ping). On average, a message with \
             values carried 2.0 of them, and 0.8 were new to its receiver"
        );
    }

    #[test]
    fn repeats_come_with_the_round_trip_and_any_successful_reply() {
        let on_a_timer = [300, 400, 500];
        let too_soon = [210, 230, 250];
        for (reply, repeats, is_answered) in [
            (r#"{"type":"ack","in_reply_to":1}"#, on_a_timer, true),
            (r#"{"type":"copy_ok"}"#, on_a_timer, true),
            (r#"{"type":"ack","in_reply_to":1}"#, too_soon, false),
            (r#"{"type":"error","in_reply_to":1}"#, on_a_timer, false),
            (r#"loss {"type":"ack","in_reply_to":1}"#, on_a_timer, false),
            (r#"{"type":"ping_ok"}"#, on_a_timer, false),
        ] {
            let copies = repeats.map(|at| format!(r#"{at} n0 n1 {{"type":"copy","values":[5]}}"#));
            let copies = copies.join("\n");
            let text = describe(&format!("{BATCHES}\n221 n1 n0 {reply}\n{copies}"), 6.0);

            text.assert_contains(&format!("after {} ms", repeats[0] - 200));
            assert_eq!(
                text.contains("successful reply"),
                is_answered,
                "{reply}: {text}"
            );
            text.assert_contains("40 ms");
        }
    }

    #[test]
    fn rounded_shares_add_up_to_the_runs_figure() {
        let others = r#"230 n1 n0 {"type":"copy_ok"}
            230 n2 n0 {"type":"copy_ok"}
            230 n1 n0 {"type":"ping"}
            230 n2 n0 {"type":"ping"}"#;
        let text = describe(&format!("{BATCHES}\n{others}"), 1.0);
        text.assert_contains_all(&["0.33 delivered", "0.34 were replies", "0.33 carried"]);
    }

    #[test]
    fn rare_purposes_are_summed_up() {
        let replies = "230 n1 n0 {\"type\":\"copy_ok\"}\n".repeat(97);
        let text = describe(
            &format!("{BATCHES}\n{replies}230 n2 n0 {{\"type\":\"ping\"}}"),
            1.0,
        );
        text.assert_contains("0.02 delivered a new value, 0.97 were replies, 0.01 other. ");
    }

    #[test]
    fn messages_in_an_unknown_encoding_are_counted_by_type() {
        assert_eq!(
            describe(r#"200 n0 n1 {"type":"copy","data":"YWJj"}"#, 0.25),
            "of the 0.25 messages per operation, 0.25 had no value that the testbed can read (copy)"
        );
    }
}
