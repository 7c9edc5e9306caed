//! A record of the [search's](super::search) probes, and of the replies to them.
//!
//! It is kept apart from the links, so that a probed node does not tie up a whole link.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::time::Instant;

/// How long a reply shows that a link works, so that it can be opened without another probe.
const REPLY_LIFETIME: Duration = Duration::from_secs(1);

/// A node's last reply stops counting after this many unanswered probes. One dropped probe should
/// not send all the nodes below to look for it.
const MAX_MISSED_REPLIES: u32 = 2;

/// When a node was probed, since it last entered the search's scope.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sent {
    pub(super) first: Instant,
    pub(super) last: Instant,
    /// The probes since its last reply.
    pub(super) missed_replies: u32,
}

/// Probes and replies, by the other node's position.
#[derive(Clone, Debug, Default)]
pub(super) struct Probes {
    sent: BTreeMap<usize, Sent>,
    /// When each node last echoed a timestamp, which shows that the link works both ways.
    replies: BTreeMap<usize, Instant>,
}

impl Probes {
    pub(super) fn sent(&self, position: usize) -> Option<Sent> {
        self.sent.get(&position).copied()
    }

    pub(super) fn replied_at(&self, position: usize) -> Option<Instant> {
        self.replies.get(&position).copied()
    }

    pub(super) fn was_just_probed(&self, now: Instant, position: usize) -> bool {
        self.sent(position)
            .is_some_and(|sent| now - sent.last < REPLY_LIFETIME)
    }

    pub(super) fn has_just_replied(&self, now: Instant, position: usize) -> bool {
        self.replied_at(position)
            .is_some_and(|at| now - at < REPLY_LIFETIME)
    }

    pub(super) fn record_probe(&mut self, now: Instant, position: usize) {
        let sent = self.sent.entry(position).or_insert(Sent {
            first: now,
            last: now,
            missed_replies: 0,
        });

        sent.last = now;
        sent.missed_replies = sent.missed_replies.saturating_add(1);
    }

    pub(super) fn record_reply(&mut self, now: Instant, position: usize) {
        self.replies.insert(position, now);
        if let Some(sent) = self.sent.get_mut(&position) {
            sent.missed_replies = 0;
        }
    }

    pub(super) fn forget(&mut self, position: usize) {
        self.sent.remove(&position);
        self.replies.remove(&position);
    }

    /// Forgets the replies of nodes that have fallen silent, and all but the latest news of the
    /// nodes that are no longer searched for.
    pub(super) fn forget_outdated(&mut self, now: Instant, is_in_scope: impl Fn(usize) -> bool) {
        for (position, sent) in &self.sent {
            let had_time_to_reply = now - sent.last >= REPLY_LIFETIME;
            if sent.missed_replies >= MAX_MISSED_REPLIES && had_time_to_reply {
                self.replies.remove(position);
            }
        }

        self.sent
            .retain(|&position, sent| is_in_scope(position) || now - sent.last < REPLY_LIFETIME);
        self.replies
            .retain(|&position, at| is_in_scope(position) || now - *at < REPLY_LIFETIME);
    }
}
