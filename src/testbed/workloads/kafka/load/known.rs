//! The offsets that clients have learned from sends and polls.

use std::collections::BTreeMap;

use super::raise;
use crate::workloads::kafka::checker::Offsets;

/// Shared by all clients.
#[derive(Debug, Default)]
pub struct KnownOffsets {
    highest: Offsets,
    /// The keys with *unseen* messages: those acknowledged at an offset that no poll has reached.
    unseen: BTreeMap<i64, Progress>,
}

/// A key's highest sent and polled offsets, or -1 for none.
#[derive(Clone, Copy, Debug)]
struct Progress {
    sent: i64,
    polled: i64,
}

impl KnownOffsets {
    /// Each key's highest known offset, or -1 if polls have only ever returned it empty.
    pub fn highest(&self) -> &Offsets {
        &self.highest
    }

    pub fn unseen_keys(&self) -> impl Iterator<Item = i64> + '_ {
        self.unseen.keys().copied()
    }

    /// Records that a message was acknowledged at `offset`.
    pub fn handle_send(&mut self, key: i64, offset: i64) {
        self.update(key, offset, |progress| &mut progress.sent);
    }

    /// Records that a poll returned `key` up to `offset`.
    pub fn handle_poll(&mut self, key: i64, offset: i64) {
        self.update(key, offset, |progress| &mut progress.polled);
    }

    fn update(&mut self, key: i64, offset: i64, field: impl Fn(&mut Progress) -> &mut i64) {
        raise(&mut self.highest, key, offset);
        let progress = self.unseen.entry(key).or_insert(Progress {
            sent: -1,
            polled: -1,
        });
        let last = field(progress);
        *last = offset.max(*last);
        if progress.polled >= progress.sent {
            self.unseen.remove(&key);
        }
    }
}
