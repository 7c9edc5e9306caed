//! Counts the messages that stalls can have caused, in any node's protocol.
//!
//! A stall delays a message or its ack, and the sender's timer fires. So only a *retransmission*
//! can be put down to it: a message that says nothing new on its link, soon after a stall that
//! began before it. The reply to it counts too.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use hubcast::json::Json;
use hubcast::time::Instant;

use super::Values;
use crate::recording::reader::{Message, Recorded, content};
use crate::sim::nodes::stalls::time_held_up;

/// The longest that a node is assumed to wait for an ack. A later copy is not the stall's doing.
const MAX_RETRY_TIMEOUT: Duration = Duration::from_secs(2);

/// How many of a `broadcast` run's messages its stalls can have caused. `ignored_since` is when a
/// stall made the testbed ignore a node, after which the others retransmit for as long as they like.
pub fn count_caused_by_stalls(run: &Recorded<'_>, ignored_since: Option<Instant>) -> u64 {
    let mut origins = find_origins_of_values(run);
    let mut first_copies = BTreeMap::new();
    // The retransmissions that may yet get a reply, as (link, `msg_id`).
    let mut awaited = BTreeSet::new();
    let mut count = 0;

    for (index, message) in run.messages.iter().enumerate() {
        let Some((src, dest)) = message.link() else {
            continue;
        };
        let id = |name| message.body.get(name).and_then(Json::as_int);
        if let Some(request) = id("in_reply_to").filter(|id| *id != 0) {
            count += u64::from(awaited.remove(&((dest, src), request)));
            continue;
        }

        // Without recognisable values, only an exact copy shows that a message is nothing new.
        let origin = origins.remove(&index).unwrap_or_else(|| {
            let key = (src, dest, fingerprint(message));
            *first_copies.entry(key).or_insert(index)
        });
        if origin == index {
            continue;
        }

        let period = run.messages[origin].sent.time..message.sent.time;
        let delay = time_held_up(&run.stalls, &[src, dest], &period);
        let is_timely = !delay.is_zero() && period.end - period.start <= delay + MAX_RETRY_TIMEOUT;
        if is_timely || ignored_since.is_some_and(|since| since <= period.end) {
            count += 1;
            awaited.extend(id("msg_id").map(|id| ((src, dest), id)));
        }
    }
    count
}

/// For each message with values, the message that first carried the newest of them on its link.
/// That is the message itself unless it is a retransmission. Both are indices into the run's.
fn find_origins_of_values(run: &Recorded<'_>) -> BTreeMap<usize, usize> {
    let values = Values::new(run);
    let mut origins = BTreeMap::new();
    for item in 0..values.items.len() {
        let mut first_by_link = BTreeMap::new();
        for index in values.carriers.by_item.get(item) {
            let link = run.messages[index].link();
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
    use crate::explain::causes::tests::files;
    use crate::sim::nodes::stalls::Stall;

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
            let (end, time) = (Instant::from_millis(end), Duration::from_millis(400));
            run.stalls.push(Stall { node, end, time });
            count_caused_by_stalls(&run, ignored_since)
        };

        assert_eq!(count(Some(1), 550, None), 2);
        assert_eq!(count(None, 550, None), 2);
        assert_eq!(count(Some(2), 550, None), 0);
        assert_eq!(count(Some(1), 5000, None), 0);
        assert_eq!(count(Some(1), 5000, Some(Instant::from_millis(6000))), 1);
    }
}
