//! Says where a value's time went, on its way to the last node that it reached.
//!
//! ```text
//! the median value, 17, took 2 hops (n3 -> n0 -> n7) to reach its last node: 200 ms on the wire,
//! and 950 ms held in nodes (n0 longest, 900 ms)
//! ```

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Spread, Values};
use crate::recording::reader::{Message, Recorded};
use crate::support::words::{duration, join, plural};
use crate::workloads::{Mark, StableItem};

/// A longer route is not spelt out.
const MAX_NAMED_HOPS: usize = 4;

/// A shorter wait is just the time that a node takes to handle a message.
const MIN_WAIT: Duration = Duration::from_millis(20);

/// A node that sends within this time of receiving a message may be reacting to it.
const REACTION_TIME: Duration = Duration::from_millis(5);

/// One step of a value's way.
struct Hop<'a> {
    src: usize,
    dest: usize,
    /// When the sender got the value.
    since: Mark,
    message: &'a Message<'a>,
    arrived: Mark,
}

impl Hop<'_> {
    fn time_held(&self) -> Duration {
        self.message.sent.time - self.since.time
    }

    fn time_on_wire(&self) -> Duration {
        self.arrived.time - self.message.sent.time
    }

    /// Whether the sender sent this `other` message while it still held the value back.
    fn was_overtaken_by(&self, other: &Message<'_>) -> bool {
        let lead = self.message.sent.time - other.sent.time;
        other.src == self.message.src && self.since < other.sent && lead >= MIN_WAIT
    }
}

/// Describes the way of a `broadcast` run's `value`, without a final full stop. `role` says why it
/// was chosen, as in "median".
pub fn describe(run: &Recorded<'_>, value: &StableItem, role: &str) -> String {
    let subject = format!("the {role} value, {},", value.value);
    let values = Values::new(run);
    let index = values.find_index(&value.value.to_string());
    let spread = index.map(|index| values.spread(index));

    match spread.and_then(|spread| spread.describe_journey(value.latency)) {
        Some(journey) => format!("{subject} {journey}"),
        None => format!(
            "{subject} cannot be followed, because the testbed does not find it in the messages \
             to every node"
        ),
    }
}

impl<'a> Spread<'a> {
    /// `latency` is the value's stable latency. Returns `None` if its way is unknown.
    fn describe_journey(&self, latency: Duration) -> Option<String> {
        let hops = self.find_hops_to_last_node()?;
        let longest = hops.iter().max_by_key(|hop| hop.time_held())?;

        let mut text = format!("took {}", plural(hops.len(), "hop"));
        if hops.len() <= MAX_NAMED_HOPS {
            let nodes = hops.iter().map(|hop| self.name(hop.dest));
            text += &format!(" ({} -> {})", self.name(hops[0].src), join(nodes, " -> "));
        }

        let on_wire = duration(hops.iter().map(Hop::time_on_wire).sum());
        let held = duration(hops.iter().map(Hop::time_held).sum());
        text +=
            &format!(" to reach its last node: {on_wire} on the wire, and {held} held in nodes");

        if longest.time_held() >= MIN_WAIT {
            let (holder, time) = (self.name(longest.src), duration(longest.time_held()));
            text += &format!(" ({holder} longest, {time})");
            text += &self.describe_other_values(longest);
            text.extend(self.describe_other_peers(longest));
            text.extend(self.describe_trigger(longest));
        }
        text.extend(self.describe_late_reads(hops.last()?.arrived, latency));
        Some(text)
    }

    /// The hops of the value's first arrivals, up to the last node. `None` unless it is known to
    /// have reached every node.
    fn find_hops_to_last_node(&self) -> Option<Vec<Hop<'a>>> {
        if self.arrivals.len() < self.run.nodes.len() {
            return None;
        }

        let (&last, _) = self.arrivals.iter().max_by_key(|(_, arrival)| arrival.at)?;
        let to_hop = |pair: &[usize]| {
            let (src, dest) = (pair[0], pair[1]);
            let arrival = self.arrivals.get(&dest)?;
            Some(Hop {
                src,
                dest,
                since: self.arrived_at(src)?,
                message: &self.run.messages[arrival.message?],
                arrived: arrival.at,
            })
        };
        self.find_path(last).windows(2).map(to_hop).collect()
    }

    /// Says whether the value waited behind others, which tells a queue from a timer.
    fn describe_other_values(&self, hop: &Hop<'_>) -> String {
        let is_ahead = |index: &usize| {
            let message = &self.run.messages[*index];
            message.dest == hop.message.dest && hop.was_overtaken_by(message)
        };
        let carriers = self.values.carriers.by_item.messages();
        let messages = match BTreeSet::from_iter(carriers.filter(is_ahead)).len() {
            0 => "no values".into(),
            count => plural(count, "message") + " with other values",
        };

        let (holder, receiver) = (self.name(hop.src), self.name(hop.dest));
        format!(". Meanwhile, {holder} sent {receiver} {messages}")
    }

    /// Says whether the holder served its peers one after the other.
    fn describe_other_peers(&self, hop: &Hop<'_>) -> Option<String> {
        let first_deliveries = self.arrivals.values().filter_map(|arrival| arrival.message);
        let earlier: Vec<Mark> = first_deliveries
            .map(|index| &self.run.messages[index])
            .filter(|message| hop.was_overtaken_by(message))
            .map(|message| message.sent)
            .collect();

        let time = duration(hop.message.sent.time - earlier.iter().min()?.time);
        let others = plural(earlier.len(), "other node");
        Some(format!(
            ", and sent this one to {others} first, over {time}"
        ))
    }

    /// Says whether the value left just as a message from its receiver came in, such as an ack.
    fn describe_trigger(&self, hop: &Hop<'_>) -> Option<String> {
        let sent = hop.message.sent;
        let is_trigger = |message: &&Message<'_>| {
            let is_just_before = |at: Mark| at < sent && sent.time - at.time < REACTION_TIME;
            message.link() == Some((hop.dest, hop.src))
                && message.arrived.is_some_and(is_just_before)
        };
        let kind = self.run.messages.iter().find(is_trigger)?.kind();

        let (holder, receiver) = (self.name(hop.src), self.name(hop.dest));
        Some(format!(
            ". It left {holder} just after {receiver}'s `{kind}` had arrived"
        ))
    }

    /// Says for how long reads kept missing the value after it had `arrived` everywhere.
    fn describe_late_reads(&self, arrived: Mark, latency: Duration) -> Option<String> {
        let last_miss = self.operation.ended?.time + latency;
        let time = last_miss - arrived.time;
        (time >= MIN_WAIT).then(|| {
            let time = duration(time);
            format!(". A read still missed it {time} after every node had received it")
        })
    }
}

#[cfg(test)]
mod tests {
    use hubcast::time::Instant;

    use super::*;
    use crate::explain::causes::tests::files;
    use crate::test_text::Text;

    /// Describes the way of the value 6. A client gives n0 the value 5, and then 6 at 100 ms.
    fn describe_six(messages: &str, latency: u64) -> String {
        let files = files(&format!(
            "50 c0 n0 broadcast 5\n100 c0 n0 broadcast 6\n{messages}
            2000 c0 n0 read [[5,6]]\n2000 c1 n1 read [[5,6]]\n2000 c2 n2 read [[5,6]]"
        ));
        let value = StableItem {
            value: 6,
            known: Instant::from_millis(100),
            latency: Duration::from_millis(latency),
        };
        describe(&files.parse(), &value, "median")
    }

    const ALONG_A_LINE: &str = r#"150 n0 n1 {"type":"copy","values":[5,6]}
        470 n1 n2 {"type":"copy","values":[5,6]}"#;

    #[test]
    fn the_time_is_split_between_the_wire_and_the_nodes() {
        assert_eq!(
            describe_six(ALONG_A_LINE, 380),
            "the median value, 6, took 2 hops (n0 -> n1 -> n2) to reach its last node: 40 ms on \
             the wire, and 350 ms held in nodes (n1 longest, 300 ms). Meanwhile, n1 sent n2 no \
             values"
        );
    }

    #[test]
    fn a_node_may_serve_its_peers_in_turn() {
        let messages = r#"100 n0 n1 {"type":"copy","values":[5,6]}
            300 n0 n2 {"type":"copy","values":[5,6]}"#;
        let ending = "n2 no values, and sent this one to 1 other node first, over 200 ms";
        describe_six(messages, 200).assert_ends_with(ending);
    }

    #[test]
    fn a_value_may_wait_behind_others_and_for_an_ack() {
        let messages = r#"200 n0 n1 {"type":"copy","values":[5]}
            200 n0 n2 {"type":"copy","values":[5]}
            379 n2 n0 {"type":"copy_ok"}
            400 n0 n1 {"type":"copy","values":[6]}
            400 n0 n2 {"type":"copy","values":[6]}"#;
        let ending = ". Meanwhile, n0 sent n2 1 message with other values. It left n0 just after \
                      n2's `copy_ok` had arrived";
        describe_six(messages, 300).assert_ends_with(ending);
    }

    #[test]
    fn reads_may_lag_behind_the_messages() {
        let ending = ". A read still missed it 610 ms after every node had received it";
        describe_six(ALONG_A_LINE, 1000).assert_ends_with(ending);
    }

    #[test]
    fn a_value_in_an_unknown_encoding_cannot_be_followed() {
        let messages = r#"100 n0 n1 {"type":"copy","data":"YWJj"}"#;
        describe_six(messages, 500).assert_contains("6, cannot be followed");
    }
}
