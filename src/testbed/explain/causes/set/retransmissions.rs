//! Finds the retransmissions in any node's protocol, and counts those that stalls can have caused.
//!
//! A [stall](crate::world::stalls) delays a message or its ack, so the sender's timer fires. The
//! sender then sends a *retransmission*, or copy: a message that says nothing new on its link.
//! Copies sent during a stall or soon after it are counted, along with their replies.
//!
//! Without the stall, the sender would have sent the same first copies, and only stopped sooner. So
//! a copy is not counted if it was sent before any ack could arrive, or long before the last copy.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use hubcast::json::Json;
use hubcast::time::Instant;

use super::Values;
use crate::nodes::stalls::{Stall, time_held_up};
use crate::recording::reader::{Message, Recorded, content};

/// The longest that a node is assumed to wait for an ack. A later copy is not the stall's doing.
const MAX_RETRY_TIMEOUT: Duration = Duration::from_secs(2);

/// How many of a `broadcast` run's messages its stalls can have caused, on a network with this
/// `round_trip`.
///
/// `ignored_since` is when the testbed stopped reading a node's output because of a stall, if it
/// did. That node's acks no longer arrive, so every retransmission from then on is counted.
pub fn count_caused_by_stalls(
    run: &Recorded<'_>,
    round_trip: Duration,
    ignored_since: Option<Instant>,
) -> u64 {
    let retransmissions = find_retransmissions(run);
    // The counted retransmissions that may yet get a reply, as (sender, receiver, `msg_id`).
    let mut awaited = BTreeSet::new();
    let mut count = 0;

    for (index, message) in run.messages.iter().enumerate() {
        let Some((src, dest)) = message.link() else {
            continue;
        };
        let id = |name| message.body.get(name).and_then(Json::as_int);

        // A reply counts if its request did. An `in_reply_to` of 0 stands for none.
        if let Some(request) = id("in_reply_to").filter(|id| *id != 0) {
            let was_awaited = awaited.remove(&(dest, src, request));
            count += u64::from(was_awaited);
        } else if let Some(copy) = retransmissions.get(&index) {
            let is_node_ignored = ignored_since.is_some_and(|since| since <= copy.sent);
            if is_node_ignored || copy.is_due_to_stall(&run.stalls, [src, dest], round_trip) {
                count += 1;
                awaited.extend(id("msg_id").map(|id| (src, dest, id)));
            }
        }
    }
    count
}

/// One of the copies of an earlier message.
struct Retransmission {
    sent: Instant,
    original_sent: Instant,
    last_copy_sent: Instant,
}

impl Retransmission {
    /// Whether this copy might not have been sent without the stalls of the testbed and of the two
    /// `nodes` that it went between.
    fn is_due_to_stall(&self, stalls: &[Stall], nodes: [usize; 2], round_trip: Duration) -> bool {
        let stalled_until = |end| time_held_up(stalls, &nodes, &(self.original_sent..end));
        let stalled = stalled_until(self.sent);
        if stalled.is_zero() {
            return false;
        }

        // Any sooner, no ack could have arrived anyway. Any later, the stall was long over.
        let wait = self.sent - self.original_sent;
        let is_timely = round_trip <= wait && wait <= stalled + MAX_RETRY_TIMEOUT;

        // Stalls only prolong a series of copies by as long as they last, so only the copies near
        // its end are extra.
        let until_last_copy = self.last_copy_sent - self.sent;
        is_timely && until_last_copy <= stalled_until(self.last_copy_sent) + round_trip
    }
}

/// The messages that say nothing new on their link, by their indices into the run's.
fn find_retransmissions(run: &Recorded<'_>) -> BTreeMap<usize, Retransmission> {
    let origins = find_origins(run);
    let sent = |index: usize| run.messages[index].sent.time;
    // A later copy replaces an earlier one, which leaves each origin's last.
    let last_copies = BTreeMap::from_iter(origins.iter().map(|(&copy, &origin)| (origin, copy)));

    let mut retransmissions = BTreeMap::new();
    for (copy, origin) in origins {
        let retransmission = Retransmission {
            sent: sent(copy),
            original_sent: sent(origin),
            last_copy_sent: sent(last_copies[&origin]),
        };
        retransmissions.insert(copy, retransmission);
    }
    retransmissions
}

/// For each message that says nothing new on its link, the message that it repeats. Both are
/// indices into the run's.
fn find_origins(run: &Recorded<'_>) -> BTreeMap<usize, usize> {
    let mut origins = find_origins_of_values(&Values::new(run));

    // Without recognisable values, only an exact copy shows that a message is nothing new.
    let mut first_copies = BTreeMap::new();
    for (index, message) in run.messages.iter().enumerate() {
        if let Some(link) = message.link() {
            origins.entry(index).or_insert_with(|| {
                let key = (link, fingerprint(message));
                *first_copies.entry(key).or_insert(index)
            });
        }
    }

    origins.retain(|index, origin| index != origin);
    origins
}

/// For each message with values, the message that first carried the newest of them on its link.
/// That is the message itself unless it is a retransmission. Both are indices into the run's.
pub(super) fn find_origins_of_values(values: &Values<'_>) -> BTreeMap<usize, usize> {
    let mut origins = BTreeMap::new();
    for item in 0..values.items.len() {
        let mut first_by_link = BTreeMap::new();
        for index in values.carriers.by_item.get(item) {
            let link = values.run.messages[index].link();
            let first = *first_by_link.entry(link).or_insert(index);
            let origin = origins.entry(index).or_insert(first);
            *origin = first.max(*origin);
        }
    }
    origins
}

/// Equal for messages that differ only in their IDs.
fn fingerprint(message: &Message<'_>) -> u64 {
    let mut hasher = DefaultHasher::new();
    message.kind().hash(&mut hasher);
    for (name, value) in content(&message.body.load()) {
        (name, value.to_string()).hash(&mut hasher);
    }
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::causes::tests::{files, stall};

    const ROUND_TRIP: Duration = Duration::from_millis(200);

    /// n0 sends n1 the value 5, then twice more, and forwards it to n2. Then it sends a new value.
    const RUN: &str = r#"100 c0 n0 broadcast 5
        100 n0 n1 {"type":"gossip","msg_id":1,"values":[5]}
        600 n0 n1 {"type":"gossip","msg_id":2,"values":[5]}
        620 n1 n0 {"type":"gossip_ok","in_reply_to":1}
        620 n1 n0 {"type":"gossip_ok","in_reply_to":2}
        700 n0 n2 {"type":"gossip","msg_id":3,"values":[5]}
        800 c0 n0 broadcast 6
        800 n0 n1 {"type":"gossip","msg_id":4,"values":[5,6]}
        9000 n0 n1 {"type":"gossip","msg_id":5,"values":[5,6]}"#;

    #[test]
    fn only_retransmissions_soon_after_a_stall_count_with_their_replies() {
        let files = files(RUN);
        let count = |node, end, ignored_since| {
            let mut run = files.parse();
            run.stalls.push(stall(node, end, 400));
            count_caused_by_stalls(&run, ROUND_TRIP, ignored_since)
        };

        assert_eq!(count(Some(1), 550, None), 2);
        assert_eq!(count(None, 550, None), 2);
        assert_eq!(count(Some(2), 550, None), 0);
        assert_eq!(count(Some(1), 5000, None), 0);
        assert_eq!(count(Some(1), 5000, Some(Instant::from_millis(6000))), 1);
    }

    #[test]
    fn copies_that_a_node_sends_anyway_do_not_count() {
        // n0 sends the value 5 at these times, and the testbed stalls from 100 ms.
        let count = |times: &[u64], stall_ms| {
            let copy = |time| format!("\n{time} n0 n1 {{\"type\":\"gossip\",\"values\":[5]}}");
            let copies: String = times.iter().map(copy).collect();
            let files = files(&format!("100 c0 n0 broadcast 5{copies}"));

            let mut run = files.parse();
            run.stalls.push(stall(None, 100 + stall_ms, stall_ms));
            count_caused_by_stalls(&run, ROUND_TRIP, None)
        };

        let burst = [100, 101, 102, 120, 121];
        assert_eq!(count(&burst, 15), 0);

        let on_a_timer = [100, 400, 700, 1000, 1300, 1600];
        assert_eq!(count(&on_a_timer, 15), 1);
        assert_eq!(count(&on_a_timer, 1400), 5);
    }
}
