//! Totally available transactions on registers: challenges 6a to 6c (`txn-rw-register`).
//!
//! | request | reply |
//! |---|---|
//! | `txn`, `txn`: `[["r", key, null], ["w", key, value], ...]` | `txn_ok`, `txn`: the same operations, with the values that were read |
//!
//! Keys and values are any JSON, and all [spellings](Json::to_canonical) of a key are equal. A key
//! that was never written reads as `null`.
//!
//! **Total availability.** A transaction runs immediately on its node's state, without
//! coordination. All its writes travel as one item and are merged in one step, so no transaction
//! sees part of another, or a value that its writer overwrote. This is stronger than *read
//! committed* (Bailis et al., "Highly available transactions", 2013).
//!
//! **Last writer wins.** If two transactions write the same key, all nodes keep the write with the
//! greater timestamp, and the node's index breaks ties. Merging takes a maximum, so it is a join.
//!
//! Timestamps come from a *hybrid logical clock* (Kulkarni et al., 2014): the wall clock, or one
//! more than the highest timestamp that the node has seen, whichever is greater. So a write beats
//! every write that its node has seen, whatever the clocks say. It also beats earlier writes that
//! the node has missed or forgotten, as far as the wall clocks agree.
//!
//! A node keeps a transaction while any of its writes is current. It keeps the overwritten writes
//! too, so that a neighbour never receives a partial transaction.
//!
//! **Limitation.** Two concurrent transactions on different nodes do not see each other. If both
//! read a value and write that value plus one, one increment is lost. This is the price of
//! availability; only consensus prevents it.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::operations::{self, Operation, WriteKind};
use crate::item::buckets::mix;
use crate::item::spelling::{Equality, JsonMap, read_exact, write_exact};
use crate::item::verbatim::{self, Verbatim};
use crate::item::{Buckets, Digest, Effects, Item, NodeInfo};
use crate::json::{self, Json};
use crate::message::{Message, Refusal};
use crate::time::Instant;
use crate::workload::{self, Workload};

/// The maximum size of a transaction's writes, in bytes of JSON. They travel as one item, which
/// shares a line with others.
const MAX_WRITES: usize = 2 << 20;

/// The maximum size of a transaction's operations, including the values read, in bytes of JSON.
/// This keeps the reply within a 16 MiB line.
const MAX_REPLY: usize = 15 << 20;

/// A write replaces the key's value.
const WRITE: WriteKind = WriteKind {
    name: "w",
    value: "a value",
    format: r#"["r", key, null] or ["w", key, value]"#,
    size_after: |_, value| value.weight(),
};

/// A transaction's timestamp: the clock in microseconds, the node's index and its epoch, compared
/// in that order. Journals up to format 7 have a count of writes for a clock.
///
/// The epoch distinguishes a node from its earlier incarnations, whose clock it may have lost.
pub(crate) type Stamp = [u64; 3];

/// The values written, by key.
pub(crate) type Writes = BTreeMap<Verbatim, Verbatim>;

/// A stored transaction.
///
/// Its writes are sorted by key and shared between registers. Most transactions write only a few
/// keys, so a map would take ten times the memory.
#[derive(Clone, Debug)]
struct Transaction {
    stamp: Stamp,
    writes: Arc<[(Verbatim, Verbatim)]>,
}

impl Transaction {
    fn get(&self, key: &Verbatim) -> Option<&Verbatim> {
        let index = self.writes.binary_search_by(|(other, _)| other.cmp(key));
        Some(&self.writes[index.ok()?].1)
    }
}

impl From<&Committed> for Transaction {
    fn from(item: &Committed) -> Transaction {
        let writes = item
            .writes
            .iter()
            .map(|(key, value)| (key.clone(), value.clone()));
        Transaction {
            stamp: item.stamp,
            writes: writes.collect(),
        }
    }
}

/// The registers, each with the transaction that wrote its current value.
#[derive(Clone, Debug, Default)]
pub struct Txn {
    /// This node's index.
    node: u64,
    /// The node's epoch, which is also the wall clock at [`Instant::ZERO`], in microseconds.
    epoch: u64,
    /// The highest clock in any timestamp seen.
    clock: u64,
    /// The last writer of each key.
    writers: JsonMap<Transaction>,
    /// Hashes of the keys and their timestamps. Each write updates them, so a digest is quick.
    buckets: Buckets,
}

/// A transaction as an item: `[clock, node, epoch, [[key, value], ...]]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Committed {
    /// The timestamp.
    pub(crate) stamp: Stamp,
    /// The last value that the transaction wrote to each key.
    pub(crate) writes: Writes,
}

impl Item for Committed {
    const WHAT: &'static str =
        "a transaction: its clock, node and epoch, and [key, value] for each key";

    fn write(&self, out: &mut Vec<u8>) {
        out.push(b'[');
        for number in self.stamp {
            json::encode_count(number, out);
            out.push(b',');
        }
        write_exact(out, |out| {
            json::list(out, &self.writes, |(key, value), out| {
                verbatim::list([key.text(), value.text()], out);
            });
        });
        out.push(b']');
    }

    fn read(json: &Json<'_>) -> Option<Committed> {
        let [clock, node, epoch, writes] = json.as_array()? else {
            return None;
        };

        Some(Committed {
            stamp: [clock.as_count()?, node.as_count()?, epoch.as_count()?],
            writes: read_exact(writes, workload::read_pairs)?,
        })
    }

    fn weight(&self) -> usize {
        self.writes
            .iter()
            .map(|(key, value)| "[,],".len() + key.weight() + value.weight())
            .sum()
    }
}

/// The number of buckets in a digest.
const BUCKETS: usize = 32;

/// The registers' digest: for each of 32 [`Buckets`], a hash of its keys and their timestamps. A
/// larger state comes with finer buckets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Hash([u64; BUCKETS]);

/// The hash of a register, given that of its key.
fn hash_register(key: u64, [clock, node, epoch]: Stamp) -> u64 {
    mix(mix(mix(key ^ clock) ^ node) ^ epoch)
}

impl Digest for Hash {
    const WHAT: &'static str = "16 hexadecimal digits for each of 32 buckets";

    fn write(&self, out: &mut Vec<u8>) {
        Buckets::from_hashes(&self.0).write(out);
    }

    fn read(json: &Json<'_>) -> Option<Hash> {
        Buckets::read(json)?.hashes().try_into().ok().map(Hash)
    }
}

impl Txn {
    /// The current value of a key; `None` if no transaction has written it.
    pub(crate) fn get(&self, key: &Verbatim) -> Option<&Verbatim> {
        self.writers.get(key)?.get(key)
    }

    /// The transactions that last wrote the selected keys, sorted and deduplicated.
    fn transactions(
        &self,
        is_selected: impl Fn(&Verbatim) -> bool,
    ) -> impl Iterator<Item = Committed> {
        let mut transactions: Vec<&Transaction> = self
            .writers
            .iter()
            .filter(|(key, _)| is_selected(key))
            .map(|(_, writer)| writer)
            .collect();

        // A transaction appears once for each key that it wrote.
        transactions.sort_unstable_by_key(|transaction| transaction.stamp);
        transactions.dedup_by_key(|transaction| transaction.stamp);

        transactions.into_iter().map(|transaction| Committed {
            stamp: transaction.stamp,
            writes: transaction.writes.iter().cloned().collect(),
        })
    }

    /// Makes sure that there are enough buckets for the keys. Their number doubles each time, so
    /// hashing all keys again costs a constant per key.
    fn grow_buckets(&mut self) {
        let count = Buckets::count_for(self.writers.len()).max(BUCKETS);
        if count > self.buckets.hashes().len() {
            self.buckets = Buckets::from_hashes(&vec![0; count]);
            for (key, writer) in self.writers.iter() {
                let key = key.hash();
                self.buckets.add(key, hash_register(key, writer.stamp));
            }
        }
    }

    /// Runs the transaction in `request` and replies to the client.
    fn run(
        &mut self,
        request: &Message<'_>,
        effects: &mut Effects<'_, Committed>,
    ) -> Result<(), Refusal> {
        let requested = operations::read_all(request.body, &WRITE)?;
        let operations = operations::resolve(&requested, &self.writers, Equality::Value);
        self.check_reply_size(&requested, &operations)?;

        let mut results = Vec::new();
        let writes = self.execute(&requested, operations, &mut results);
        if !writes.is_empty() {
            self.commit(writes, effects)?;
        }

        effects.reply(request, "txn_ok", |body| {
            body.field("txn").extend_from_slice(&results);
        });
        Ok(())
    }

    /// Rejects a transaction whose reply would exceed [`MAX_REPLY`].
    fn check_reply_size(
        &self,
        requested: &[Operation],
        operations: &[Operation],
    ) -> Result<(), Refusal> {
        // The reply echoes the request. The values that are read must fit in the rest.
        let echoed_bytes: usize = requested
            .iter()
            .map(|Operation { key, value }| {
                let value_bytes = value.as_ref().map_or("null".len(), Verbatim::weight);
                r#"["r",,],"#.len() + key.weight() + value_bytes
            })
            .sum();
        let room = MAX_REPLY.saturating_sub(echoed_bytes);

        // A short transaction fits no matter what it reads, which saves a lookup per key.
        if operations.len() <= room / verbatim::MAX_LENGTH {
            return Ok(());
        }
        operations::check_reads(operations, &WRITE, room, |key| {
            self.get(key).map_or(0, Verbatim::weight)
        })
    }

    /// Runs the operations and appends their results to `results` as JSON, with the keys spelled as
    /// `requested`. Returns the writes without applying them, so the transaction can still be
    /// rejected.
    fn execute(
        &self,
        requested: &[Operation],
        operations: Vec<Operation>,
        results: &mut Vec<u8>,
    ) -> Writes {
        let mut writes = Writes::new();
        let operations = requested.iter().zip(operations);
        json::list(results, operations, |(requested, operation), out| {
            let spelled = requested.key.text();
            let Operation { key, value } = operation;
            if let Some(value) = value {
                verbatim::list([r#""w""#, spelled, value.text()], out);
                writes.insert(key, value);
            } else {
                // A transaction sees its own writes first.
                let value = writes.get(&key).or_else(|| self.get(&key));
                let value = value.map_or("null", Verbatim::text);
                verbatim::list([r#""r""#, spelled, value], out);
            }
        });
        writes
    }

    /// Applies and spreads `writes`, with a timestamp above all that this node has seen.
    fn commit(
        &mut self,
        writes: Writes,
        effects: &mut Effects<'_, Committed>,
    ) -> Result<(), Refusal> {
        let wall_clock = self.epoch.saturating_add(effects.now.as_micros());
        let clock = wall_clock.max(self.clock + 1);
        if clock > json::MAX_COUNT {
            let text = "the clock has reached its limit of 2^63 - 1";
            return Err(text.to_owned().into());
        }

        let stamp = [clock, self.node, self.epoch];
        let item = Committed { stamp, writes };
        if item.weight() > MAX_WRITES {
            return Err(format!("a transaction can write at most {MAX_WRITES} bytes").into());
        }

        self.merge(&item);
        effects.spread(item);
        Ok(())
    }
}

impl Workload for Txn {
    type Item = Committed;
    type Piece = Committed;
    type Digest = Hash;

    const REQUESTS: &'static [&'static str] = &["txn"];

    fn begin(&mut self, info: NodeInfo, _now: Instant) {
        self.node = info.index as u64;
        self.epoch = info.epoch;
    }

    fn request(
        &mut self,
        kind: &str,
        request: &Message<'_>,
        effects: &mut Effects<'_, Committed>,
    ) -> Result<(), Refusal> {
        match kind {
            "txn" => self.run(request, effects),
            _ => Err(workload::unknown_request(kind, Self::REQUESTS)),
        }
    }

    fn merge(&mut self, item: &Committed) -> bool {
        let [clock, ..] = item.stamp;
        self.clock = self.clock.max(clock);
        self.grow_buckets();

        let transaction = Transaction::from(item);
        let mut is_new = false;
        for key in item.writes.keys() {
            // The last writer wins, key by key.
            let writer = self.writers.get_mut(key);
            let last = writer.as_ref().map(|writer| writer.stamp);
            if last.is_some_and(|last| last >= item.stamp) {
                continue;
            }
            is_new = true;

            // A bucket is a sum of hashes, so adding the difference replaces the register's hash.
            let hash = key.hash();
            let old = last.map_or(0, |last| hash_register(hash, last));
            let new = hash_register(hash, item.stamp);
            self.buckets.add(hash, new.wrapping_sub(old));

            let transaction = transaction.clone();
            match writer {
                Some(writer) => *writer = transaction,
                None => {
                    self.writers.insert(key.clone(), transaction);
                }
            }
        }
        is_new
    }

    fn digest(&self) -> Hash {
        let mut hashes = [0; BUCKETS];
        hashes.copy_from_slice(self.buckets.fold(BUCKETS).hashes());
        Hash(hashes)
    }

    fn missing(&self, have: &Hash) -> Vec<Committed> {
        self.missing_from_buckets(have, &Buckets::from_hashes(&have.0))
    }

    fn buckets(&self) -> Option<Buckets> {
        (self.buckets.hashes().len() > BUCKETS).then(|| self.buckets.clone())
    }

    fn missing_from_buckets(&self, _have: &Hash, buckets: &Buckets) -> Vec<Committed> {
        let differs = self.buckets.compare(buckets);
        self.transactions(|key| differs(key.hash())).collect()
    }

    fn pieces(&self) -> impl Iterator<Item = Committed> {
        self.transactions(|_| true)
    }

    fn restore(&mut self, piece: &Committed) {
        self.merge(piece);
    }

    fn len(&self) -> u64 {
        self.writers.len() as u64
    }
}
