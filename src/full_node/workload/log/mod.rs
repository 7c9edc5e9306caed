//! One log per key, in the same order on every node: challenges 5a to 5c (`kafka`).
//!
//! | request | reply |
//! |---|---|
//! | `send`, `key`: a string, `msg`: any JSON | `send_ok`, `offset`: the position in the key's log, starting at 0 |
//! | `poll`, `offsets`: key -> first offset | `poll_ok`, `msgs`: key -> `[[offset, msg], ...]`, without a gap unless messages were lost; keys with no messages are left out |
//! | `commit_offsets`, `offsets`: key -> last offset | `commit_offsets_ok` |
//! | `list_committed_offsets`, `keys` | `list_committed_offsets_ok`, `offsets`: key -> last offset |
//!
//! **Why merging is not enough.** If two nodes each assign the next offset, two messages share it,
//! and no merge can repair that. The nodes need a total order, which a [replicated
//! log](crate::consensus) provides.
//!
//! **A `send`.** The message becomes a command. When the command is committed, each voter assigns
//! it the key's next offset. All voters apply the same commands in the same order, so they assign
//! the same offsets. The result is an [`Entry`](LogItem::Entry), which never changes. Entries can
//! be merged, so they spread from the [hub](crate::tree) to the other nodes like any item.
//!
//! **When the root is not the leader.** It may fall far behind and catch up from a snapshot, which
//! contains the offsets but not the messages. So the voters also send their entries up the tree,
//! and reply to non-voters themselves. `gaps.rs` tracks the messages that a voter still lacks.
//!
//! **Origins.** A command carries the [`Origin`] of its `send`. A message that arrives twice gets
//! one offset, and a node recognises the entries for its own clients.
//!
//! **Deadlines.** A `send` gets a reply within 4.5 s, or sooner on a slow network: its offset, or
//! an error that says what is missing. The message may still get an offset later.
//!
//! **Limits.** Without a majority of the voters no `send` succeeds. A `poll` works on every node at
//! any time: offsets never change, so an old copy is a valid prefix of the log. Without journals a
//! committed message is lost if too many voters restart: see [loss of
//! memory](crate::consensus#loss-of-memory).

mod gaps;
mod item;
mod key_map;
mod offsets;
#[cfg(test)]
mod tests;
mod topic;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use crate::cluster::Member;
use crate::consensus::{MAX_VOTERS, Record};
use crate::item::verbatim::{self, Verbatim};
use crate::item::{Effects, NodeInfo};
use crate::json::{self, Json};
use crate::limits::{Limit, Limits};
use crate::message::{Message, Refusal};
pub(crate) use crate::ordered::Origin;
use crate::ordered::requests::DEFAULT_TIMEOUT;
use crate::ordered::{Letter, OrderedCommands, Packet, StateMachine};
use crate::time::Instant;
use crate::workload::{self, Workload};
use gaps::{Gaps, TOMBSTONE};
use item::digest_name;
pub use item::{Command, Lengths, LogItem};
use key_map::KeyMap;
pub use offsets::Offsets;
use topic::Topic;

/// The maximum key length in bytes. Every item carries its key.
const MAX_KEY: usize = 4096;

/// The most that follows a key in a digest, in bytes: two numbers of up to 19 digits, and
/// punctuation.
const DIGEST_KEY_OVERHEAD: usize = 43;

/// The logs, by key.
#[derive(Clone, Debug, Default)]
pub struct Log {
    topics: KeyMap<Topic>,
    /// The `send` requests, and the state machine that assigns their offsets.
    sends: OrderedCommands<Offsets>,
    gaps: Gaps,
    /// This node's index in the node list.
    index: usize,
    is_root: bool,
}

impl Log {
    /// The records that rebuild the replicated log. A non-voter has none.
    pub fn records(&self) -> impl Iterator<Item = Record<Command, Offsets>> {
        self.sends.records()
    }

    /// A key's entries from an offset onwards, up to the next gap. Messages that all voters have
    /// lost are skipped.
    pub fn entries(&self, key: &str, from: u64) -> impl Iterator<Item = (u64, &Verbatim)> {
        let topic = self.topics.get(key);
        (from..u64::MAX)
            .map_while(move |offset| Some((offset, topic?.get(offset)?)))
            .filter(|(_, (origin, _))| *origin != TOMBSTONE)
            .map(|(offset, (_, msg))| (offset, msg))
    }

    /// Every key's entries and committed offset: the state that all nodes share. The rest exists
    /// only on voters.
    pub fn shared_items(&self) -> impl Iterator<Item = LogItem> {
        self.merged_items(|_| [0, 0])
    }

    /// Every key's entries and committed offset, skipping anything below the offsets that `known`
    /// returns for that key: first for its entries, then for its commit, as in [`Lengths`].
    fn merged_items(&self, known: impl Fn(&str) -> [u64; 2]) -> impl Iterator<Item = LogItem> {
        self.topics.iter().flat_map(move |(key, topic)| {
            let [first, first_committed] = known(key);
            let key: Arc<str> = key.into();
            let committed = topic
                .committed()
                .filter(|at| *at >= first_committed)
                .map(|offset| LogItem::Commit(key.clone(), offset));

            topic
                .entries_from(first)
                .map(move |(offset, (origin, msg))| {
                    LogItem::Entry(*origin, key.clone(), offset, msg.clone())
                })
                .chain(committed)
        })
    }

    /// Submits a message to the replicated log. The reply follows once it has an offset.
    fn send(
        &mut self,
        request: &Message<'_>,
        effects: &mut Effects<'_, LogItem>,
    ) -> Result<(), Refusal> {
        let key = read_key(request.body.text("key")?)?;
        let msg = request.body.read("msg", "any JSON value", Some)?;
        let msg = Verbatim::from_client("msg", msg)?;

        let topics = &self.topics;
        self.sends.submit(request, effects, |origin| Command {
            origin,
            // A journal from before the replicated log may hold entries that the voters have never
            // seen. They must not assign those offsets again.
            min_offset: topics.get(&key).map_or(0, Topic::end),
            key,
            msg,
        })
    }

    /// Spreads a message that has been assigned an offset.
    fn spread_entry(&mut self, command: Command, offset: u64, effects: &mut Effects<'_, LogItem>) {
        // The root is node 0. If it leads, its entry goes straight down to the node that forwarded
        // the `send`, and serves as the reply.
        let is_root_leading = self.sends.leader() == Some(0);
        let is_in_flight = is_root_leading && self.is_root;
        self.sends
            .reply_to_forwarder(command.origin, is_in_flight, || send_ok(offset), effects);

        // A root that does not lead may catch up from a snapshot, which has no messages. So the
        // entry must also travel up the tree, not just down.
        if !is_root_leading {
            effects.may_parent_lack_items = true;
        }

        let entry = LogItem::Entry(command.origin, command.key.clone(), offset, command.msg);
        if self.merge(&entry) {
            self.reply_send_ok(command.origin, offset, effects);
            effects.spread(entry);
        }
        self.update_gaps(effects.now, &command.key);
    }

    /// Sends `send_ok` if the message came from one of this node's clients.
    fn reply_send_ok(&mut self, origin: Origin, offset: u64, effects: &mut Effects<'_, LogItem>) {
        if let Some(client) = self.sends.take_client(effects.now, origin) {
            effects.reply_to(&client.name, &client.msg_id, "send_ok", |body| {
                body.count("offset", offset);
            });
        }
    }

    /// Passes a packet to the replicated log, then handles gap reports and retried commands.
    fn handle_packet(&mut self, packet: &Packet<Offsets>, effects: &mut Effects<'_, LogItem>) {
        self.sends.handle_packet(packet, effects, |command| {
            // The sender may lack entries that this node has from an old journal.
            let end = self.topics.get(&command.key).map_or(0, Topic::end);
            command.min_offset = command.min_offset.max(end);
        });

        if let Letter::<Offsets>::Gaps(fingerprint) = packet.letter
            && packet.to == self.index
            && packet.from < MAX_VOTERS
        {
            self.gaps.reports.insert(packet.from, fingerprint);
        }

        if let Letter::<Offsets>::Propose(command) = &packet.letter {
            self.reply_to_retry(command, effects);
        }
    }

    /// Replies again if a forwarded command already has an offset. The state machine does not
    /// remember which, so this looks for the command's entry.
    fn reply_to_retry(&mut self, command: &Command, effects: &mut Effects<'_, LogItem>) {
        if self.sends.machine().has_applied(command)
            && let Some(topic) = self.topics.get(&command.key)
            && let Some(offset) = topic.find_offset(command.origin)
        {
            self.sends
                .reply_to_forwarder(command.origin, false, || send_ok(offset), effects);
        }
    }

    /// Serves a `poll` from this node's own copy of the logs.
    fn poll(
        &self,
        request: &Message<'_>,
        effects: &mut Effects<'_, LogItem>,
    ) -> Result<(), Refusal> {
        let offsets = read_offsets(request)?;
        effects.reply(request, "poll_ok", |body| {
            body.object("msgs", |msgs| self.write_messages(offsets, msgs));
        });
        Ok(())
    }

    /// Writes each key's messages from its offset onwards, until the reply is full. All keys share
    /// one limit, which the last message may exceed.
    fn write_messages(&self, offsets: BTreeMap<Arc<str>, u64>, msgs: &mut json::Object<'_>) {
        let mut bytes = 0;
        for (key, from) in offsets {
            let mut entries = self
                .entries(&key, from)
                .take_while(|(_, msg)| {
                    let has_room = !self.sends.limits.is_reached(Limit::PollBytes, bytes);
                    bytes += msg.weight() + 1;
                    has_room
                })
                .peekable();

            // An empty list for a key that is never written crashes Maelstrom's checker.
            if entries.peek().is_none() {
                continue;
            }
            json::list(msgs.any_field(&key), entries, |(offset, msg), out| {
                verbatim::list([&offset.to_string(), msg.text()], out);
            });
        }
    }

    /// Records how far a client has read. The highest offset wins, so this needs no consensus.
    fn commit_offsets(
        &mut self,
        request: &Message<'_>,
        effects: &mut Effects<'_, LogItem>,
    ) -> Result<(), Refusal> {
        for (key, offset) in read_offsets(request)? {
            let item = LogItem::Commit(key, offset);
            if self.merge(&item) {
                effects.spread(item);
            }
        }

        effects.reply(request, "commit_offsets_ok", |_| ());
        Ok(())
    }

    fn list_committed_offsets(
        &self,
        request: &Message<'_>,
        effects: &mut Effects<'_, LogItem>,
    ) -> Result<(), Refusal> {
        let keys = request.body.list("keys", "a string", Json::as_str)?;
        effects.reply(request, "list_committed_offsets_ok", |body| {
            body.object("offsets", |offsets| self.write_committed(&keys, offsets));
        });
        Ok(())
    }

    /// Writes the committed offset of each key that has one.
    fn write_committed(&self, keys: &[&str], offsets: &mut json::Object<'_>) {
        let mut listed = BTreeSet::new();
        for key in keys {
            // A request may repeat a key, but a JSON object should not.
            let is_first = listed.insert(*key);
            if is_first && let Some(committed) = self.topics.get(key).and_then(Topic::committed) {
                json::encode_count(committed, offsets.any_field(key));
            }
        }
    }
}

fn send_ok(offset: u64) -> Verbatim {
    Verbatim::from_object(|body| {
        body.word("type", "send_ok");
        body.count("offset", offset);
    })
}

fn read_key(key: &str) -> Result<Arc<str>, Refusal> {
    match key.len() {
        0..=MAX_KEY => Ok(key.into()),
        length => {
            Err(format!("the key is too long: {length} bytes (the limit is {MAX_KEY})").into())
        }
    }
}

/// Reads the `offsets` field, removing duplicate keys.
fn read_offsets(request: &Message<'_>) -> Result<BTreeMap<Arc<str>, u64>, Refusal> {
    let what = "an object that maps keys to non-negative integer offsets";
    let offsets = request.body.read("offsets", what, |offsets| {
        offsets
            .as_object()?
            .iter()
            .map(|(key, offset)| Some((&**key, offset.as_count()?)))
            .collect::<Option<Vec<_>>>()
    })?;

    offsets
        .into_iter()
        .map(|(key, offset)| Ok((read_key(key)?, offset)))
        .collect()
}

impl Workload for Log {
    type Item = LogItem;
    type Piece = LogItem;
    type Digest = Lengths;

    const REQUESTS: &'static [&'static str] =
        &["send", "poll", "commit_offsets", "list_committed_offsets"];

    fn member(&self) -> Option<&dyn Member> {
        Some(&self.sends)
    }

    fn member_mut(&mut self) -> Option<&mut dyn Member> {
        Some(&mut self.sends)
    }

    fn set_limits(&mut self, limits: &Limits) {
        self.sends.limits = limits.clone();
    }

    fn begin(&mut self, info: NodeInfo, _now: Instant) {
        self.index = info.index;
        self.is_root = info.is_root;
        self.sends.begin(info);
    }

    fn set_round_trip(&mut self, round_trip: Duration) {
        self.sends.set_client_timeout(DEFAULT_TIMEOUT, round_trip);
    }

    fn request(
        &mut self,
        kind: &str,
        request: &Message<'_>,
        effects: &mut Effects<'_, LogItem>,
    ) -> Result<(), Refusal> {
        match kind {
            "send" => self.send(request, effects),
            "poll" => self.poll(request, effects),
            "commit_offsets" => self.commit_offsets(request, effects),
            "list_committed_offsets" => self.list_committed_offsets(request, effects),
            _ => Err(workload::unknown_request(kind, Self::REQUESTS)),
        }
    }

    fn poll_timeout(&self) -> Option<Instant> {
        self.sends
            .poll_timeout()
            .into_iter()
            .chain(self.gaps.due)
            .min()
    }

    fn handle_timeout(&mut self, effects: &mut Effects<'_, LogItem>) {
        self.handle_gap_timeout(effects);

        while let Some(results) = self.sends.end_turn(effects) {
            for (command, offset) in results {
                self.spread_entry(command, offset, effects);
            }
            self.find_gaps(effects.now);
        }

        let reason = "the message has not been assigned an offset yet, but may still get one";
        self.sends.expire(effects, reason);
    }

    fn merge(&mut self, item: &LogItem) -> bool {
        match item {
            // Only old journals have these, so no client is waiting for it.
            LogItem::Send(..) => false,
            LogItem::Entry(origin, key, offset, msg) => {
                self.topics.value_mut(key).add(*offset, *origin, msg)
            }
            LogItem::Commit(key, offset) => self.topics.value_mut(key).commit(*offset),
            LogItem::Packet(packet) => self.sends.merge_packet(packet),
            LogItem::Record(record) => {
                self.sends.restore_record(record);
                false
            }
        }
    }

    fn heard(&mut self, item: &LogItem, effects: &mut Effects<'_, LogItem>) {
        match item {
            LogItem::Entry(origin, key, offset, _) => {
                self.reply_send_ok(*origin, *offset, effects);
                self.update_gaps(effects.now, key);
            }
            LogItem::Packet(packet) => self.handle_packet(packet, effects),
            _ => {}
        }
    }

    fn digest(&self) -> Lengths {
        let mut lengths = KeyMap::default();
        let mut bytes = 0;
        for (key, topic) in self.topics.iter() {
            // Leaving keys out is safe: the neighbour then sends all their entries.
            let name = digest_name(key);
            bytes += json::string_length(&name) + DIGEST_KEY_OVERHEAD;
            if self.sends.limits.is_exceeded(Limit::DigestBytes, bytes) {
                break;
            }

            // One past the largest offset cannot be encoded. Under-reporting is safe: the neighbour
            // just resends that commit.
            let committed_end = topic.committed_end.min(json::MAX_COUNT);
            *lengths.value_mut(&name) = [topic.end(), committed_end];
        }
        Lengths(lengths)
    }

    fn missing(&self, have: &Lengths) -> Vec<LogItem> {
        self.merged_items(|key| have.0.get(&digest_name(key)).copied().unwrap_or_default())
            .collect()
    }

    fn pieces(&self) -> impl Iterator<Item = LogItem> {
        self.sends.stored_items().chain(self.shared_items())
    }

    fn restore(&mut self, piece: &LogItem) {
        self.merge(piece);
    }

    fn len(&self) -> u64 {
        self.topics
            .iter()
            .map(|(_, topic)| topic.count_items() as u64)
            .sum()
    }
}
