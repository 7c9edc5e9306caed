//! Detects a [`Flood`] during the run, because its recording may become too large to analyse.
//!
//! Volume proves nothing. Correct nodes repeat a message for each client request, or on a timer,
//! and they retransmit all the more to a slow peer. So each rule looks for something that neither
//! can cause. Rates count from the start of the run, so a starved testbed that reads many copies at
//! once cannot inflate them.
//!
//! On a busy machine, a loop may be slower than a timer, and shows only in the order of its copies.
//! A timer can imitate that order, so such a flood counts only if requests time out during it.

mod content;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use hubcast::json::Json;
use hubcast::time::Instant;
use hubcast::workload::Name;

use crate::recording::flood::{Flood, Pattern};
use crate::run::result::Timeout;
use crate::workloads::entry;
use content::{Content, Purpose, excerpt, may_be_idle};

/// Copies on one link that need no explanation.
const FREE_COPIES: u64 = 100;

/// The same for a message that does not come back. A single burst does no lasting harm.
const FREE_BURST: u64 = 2000;

/// The shortest period that a node's timer is assumed to have.
const FASTEST_TIMER: Duration = Duration::from_millis(5);

/// How many replies one request explains, if the network duplicates both it and its ack.
const REPLIES_PER_REQUEST: u64 = 4;

/// How many copies in a row make a streak.
const STREAK: u64 = 3;

/// How many streaks show that an outdated message multiplies.
const MIN_STREAKS: u64 = 5;

/// How many distinct messages are tracked, over all links. Beyond that, counting starts afresh.
const MAX_TRACKED: usize = 100_000;

/// A message that a node sends to a server.
#[derive(Clone, Copy)]
pub struct Sent<'a> {
    /// Its `id` in the recording.
    pub id: u64,
    pub at: Instant,
    pub src: usize,
    pub dest: usize,
    /// Whether a partition is in its way.
    pub is_cut_off: bool,
    pub body: &'a Json<'a>,
}

/// Identifies the copies of one message on one link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    fingerprint: u64,
    src: usize,
    dest: usize,
}

#[derive(Clone, Copy, Debug)]
struct Copies {
    /// The first copy's `id` in the recording.
    first: u64,
    since: Instant,
    count: u64,
    /// How many streaks it had after the link had carried a newer message of its type.
    streaks: u64,
    /// Whether those streaks are unlike a timer's.
    is_multiplying: bool,
}

/// The traffic from a node to one server.
#[derive(Clone, Copy, Debug, Default)]
struct Link {
    requests: u64,
    replies: u64,
}

/// The order of the requests of one type on one link.
#[derive(Clone, Copy, Debug, Default)]
struct Sequence {
    /// The highest [`Copies::first`] among the requests.
    newest: u64,
    /// The fingerprint of the last request, and how many copies of it came in a row.
    last: u64,
    in_a_row: u64,
    /// How many messages have reached [`MIN_STREAKS`].
    with_streaks: u64,
}

/// Counts the copies of each message between servers.
#[derive(Debug, Default)]
pub struct Floods {
    /// The names of the nodes, then those of the services.
    names: Vec<String>,
    nodes: usize,
    /// Whether 0 is a value like any other in this workload, rather than "nothing new".
    is_zero_data: bool,
    /// By source and destination.
    links: BTreeMap<(usize, usize), Link>,
    copies: BTreeMap<Key, Copies>,
    /// By the fingerprint of the type alone.
    sequences: BTreeMap<Key, Sequence>,
    /// How many copies were sent to a server over intact links, by fingerprint and server.
    incoming: BTreeMap<(u64, usize), u64>,
    /// The first flood that no timer explains.
    proven: Option<(Key, Flood)>,
    /// The first message that came back and seemed to multiply.
    suspected: Option<(Key, Flood)>,
}

impl Floods {
    /// `names` lists all servers, of which the first `nodes` are nodes.
    pub fn new(names: Vec<String>, nodes: usize, workload: Name) -> Floods {
        Floods {
            names,
            nodes,
            is_zero_data: entry(workload).has_integer_items,
            ..Floods::default()
        }
    }

    /// The flood to report for a run with these `timeouts`.
    pub fn find(&self, timeouts: &[Timeout]) -> Option<&Flood> {
        let [proven, suspected] =
            [&self.proven, &self.suspected].map(|it| it.as_ref().map(|(_, flood)| flood));
        let did_harm = |flood: &&Flood| timeouts.iter().any(|it| flood.may_delay(&it.period));

        proven
            .filter(did_harm)
            .or(suspected.filter(did_harm))
            .or(proven)
    }

    /// Counts a message. The clients have begun `operations` so far.
    pub fn add(&mut self, sent: Sent<'_>, operations: u64) {
        // A node may drive its own work with messages to itself.
        if sent.src == sent.dest {
            return;
        }

        let content = Content::of(sent.body);
        let key = Key {
            fingerprint: content.fingerprint,
            src: sent.src,
            dest: sent.dest,
        };
        let copies = self.count(key, sent, &content);
        for (found, flood) in self.proven.iter_mut().chain(&mut self.suspected) {
            flood.copies += u64::from(*found == key);
        }

        // A correct node may spin on a lock in a service while its holder is slow.
        let is_exempt = sent.dest >= self.nodes || !content.has_data;
        if content.purpose == Purpose::Request && is_exempt {
            return;
        }

        let ticks = sent.at.as_micros() / FASTEST_TIMER.as_micros() as u64;
        let pattern = match content.purpose {
            Purpose::Error => self.find_bounce(key, copies, 0),
            // A node may reuse a reply's type for its gossip.
            Purpose::Reply => self.find_bounce(key, copies, operations + ticks),
            Purpose::Request => self.find_excess(key, copies, operations, ticks),
        };
        if let Some(pattern) = pattern {
            let known = self.proven.take();
            self.proven = Some(self.extend_flood(known, pattern, key, sent));
        }

        if copies.is_multiplying && copies.count >= operations && self.comes_back(key, copies) {
            let known = self.suspected.take();
            self.suspected = Some(self.extend_flood(known, Pattern::Loop, key, sent));
        }
    }

    /// Updates the counts, and returns those for this message.
    fn count(&mut self, key: Key, sent: Sent<'_>, content: &Content) -> Copies {
        if self.copies.len() >= MAX_TRACKED {
            self.copies.clear();
            self.incoming.clear();
            self.sequences.clear();
        }

        let copies = self.copies.entry(key).or_insert(Copies {
            first: sent.id,
            since: sent.at,
            count: 0,
            streaks: 0,
            is_multiplying: false,
        });
        copies.count += 1;
        *self
            .incoming
            .entry((key.fingerprint, key.dest))
            .or_default() += u64::from(!sent.is_cut_off);

        let link = self.links.entry((key.src, key.dest)).or_default();
        if content.purpose != Purpose::Request {
            link.replies += 1;
            return *copies;
        }
        link.requests += 1;

        // Retries across a partition may come in any order.
        if sent.is_cut_off {
            return *copies;
        }

        let kind = Key {
            fingerprint: content.kind,
            ..key
        };
        let sequence = self.sequences.entry(kind).or_default();
        sequence.add_request(key.fingerprint, copies);

        // A timer sends the newest state, or each pending message in turn. The only old message that
        // it may keep returning to is the one for "nothing new".
        copies.is_multiplying = copies.streaks >= MIN_STREAKS
            && (sequence.with_streaks > 1 || !may_be_idle(sent.body, self.is_zero_data));
        *copies
    }

    fn link(&self, src: usize, dest: usize) -> Link {
        self.links.get(&(src, dest)).copied().unwrap_or_default()
    }

    /// Detects replies in both directions that far outnumber the requests. `excused` more of them
    /// may have another reason.
    fn find_bounce(&self, key: Key, copies: Copies, excused: u64) -> Option<Pattern> {
        let out = self.link(key.src, key.dest);
        let back = self.link(key.dest, key.src);
        let explained = REPLIES_PER_REQUEST * (out.requests + back.requests) + excused;
        // A service replies to everything.
        let is_mutual = key.dest >= self.nodes || back.replies * 2 >= copies.count;

        (is_mutual && copies.count > FREE_COPIES + explained).then_some(Pattern::Bounce)
    }

    /// Detects a request that has more copies than the clients' `operations` and a timer's `ticks`
    /// explain.
    fn find_excess(
        &self,
        key: Key,
        copies: Copies,
        operations: u64,
        ticks: u64,
    ) -> Option<Pattern> {
        let unprompted = copies.count.checked_sub(operations)?;

        if self.comes_back(key, copies) && unprompted > FREE_COPIES + ticks {
            return Some(Pattern::Loop);
        }

        // A node that waits for a reply before each retry cannot outrun its peer.
        let replies = self.link(key.dest, key.src).replies;
        (unprompted > FREE_BURST + ticks + replies).then_some(Pattern::Repeat)
    }

    /// Whether the sender receives this message at least half as often as it sends it on this link.
    fn comes_back(&self, key: Key, copies: Copies) -> bool {
        let incoming = self.incoming.get(&(key.fingerprint, key.src));
        incoming.is_some_and(|count| count * 2 >= copies.count)
    }

    /// Extends the `known` flood until this message, or starts one.
    fn extend_flood(
        &self,
        known: Option<(Key, Flood)>,
        pattern: Pattern,
        key: Key,
        sent: Sent<'_>,
    ) -> (Key, Flood) {
        if let Some((key, mut flood)) = known {
            flood.period.end = sent.at;
            return (key, flood);
        }

        let copies = self.copies[&key];
        let flood = Flood {
            pattern,
            src: self.names[key.src].clone(),
            dest: self.names[key.dest].clone(),
            excerpt: excerpt(sent.body),
            first: copies.first,
            copies: copies.count,
            period: copies.since..sent.at,
        };
        (key, flood)
    }
}

impl Sequence {
    /// Counts a request, and the streak that it may complete.
    fn add_request(&mut self, fingerprint: u64, copies: &mut Copies) {
        self.newest = self.newest.max(copies.first);

        if self.last != fingerprint {
            self.last = fingerprint;
            self.in_a_row = 0;
        }
        self.in_a_row += 1;

        if self.in_a_row == STREAK && copies.first < self.newest {
            copies.streaks += 1;
            if copies.streaks == MIN_STREAKS {
                self.with_streaks += 1;
            }
        }
    }
}
