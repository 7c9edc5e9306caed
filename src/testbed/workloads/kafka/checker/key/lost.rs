//! Acknowledged messages that no poll returned.
//!
//! Such a message always fails the run, but it is not always lost: the last polls may have failed
//! or run out of time before they got to it. It is then only *unpolled*. Either way, it is reported
//! as a [`Contradiction`].

use super::{KeyLog, LastPoll, message_name};
use crate::workloads::{AnomalyKind, Contradiction, OperationId, Problems, Verdict};

/// Why the polls do not show that a message is lost.
struct Unpolled {
    /// The last poll that asked for the message.
    poll: OperationId,
    reason: String,
}

impl KeyLog {
    /// Reports each acknowledged message that no poll returned, as either unpolled or lost. Lists
    /// the lost messages in `verdict`. The unpolled ones count there as never read, and so does a
    /// message that no poll returned if its send has an unknown outcome.
    pub fn check_lost(&self, key: i64, problems: &mut Problems, verdict: &mut Verdict) {
        for (&message, history) in &self.messages {
            if history.is_polled {
                continue;
            }

            // Without an acknowledgement, the message need not be in the log.
            let Some(offset) = history.acknowledged else {
                let is_outcome_unknown = history.rejected.is_none();
                if is_outcome_unknown {
                    verdict.never_read += 1;
                }
                continue;
            };

            if let Some(Unpolled { poll, reason }) = self.explain_unpolled(message, offset) {
                let text = format!(
                    "message {message} of key {key} was acknowledged but never polled: {reason}"
                );
                let (name, kind) = (message_name(key, message), AnomalyKind::UnpolledMessage);
                let found = Contradiction::new(name, kind, [history.send], poll, text);
                problems.add_contradiction(found);
                verdict.never_read += 1;
            } else {
                problems.add_contradiction(self.explain_loss(key, message, offset));
                verdict.lost.push(message);
            }
        }
    }

    /// Builds the contradiction for a lost message, which was acknowledged at `offset`.
    fn explain_loss(&self, key: i64, message: i64, offset: i64) -> Contradiction {
        let mut text = format!(
            "message {message} is lost: it was acknowledged at offset {offset} of key {key}, but \
             no poll returned it"
        );

        // Jepsen calls the message lost if a poll got past it, and otherwise unseen.
        let mut kind = AnomalyKind::UnseenMessage;
        if let Some(highest) = self.highest_polled.filter(|&highest| highest > offset) {
            kind = AnomalyKind::LostMessage;
            text += &format!(", although polls reached offset {highest}");
        }

        // Only a poll that began after the message was known had to return it.
        let history = &self.messages[&message];
        let poll = self.last_successful_poll(offset);
        let poll = poll.filter(|poll| Some(poll.begun) > history.known);
        let last = poll.unwrap_or(history.send);
        Contradiction::new(message_name(key, message), kind, [history.send], last, text)
    }

    /// Decides whether `message`, which was acknowledged at `offset` but which no poll returned, is
    /// only unpolled. If so, returns the reason and the last poll that asked for that offset.
    /// Returns `None` if the message is lost.
    fn explain_unpolled(&self, message: i64, offset: i64) -> Option<Unpolled> {
        // The message is lost if a poll returned a higher offset.
        if self.highest_polled > Some(offset) {
            return None;
        }

        // A poll fails if the commit that follows it does, and the checker then ignores its reply.
        if let Some(poll) = self.last_poll_if_failed(offset) {
            let reason = "the last poll that asked for it, or that poll's commit, did not succeed";
            let reason = reason.into();
            return Some(Unpolled { poll, reason });
        }

        // The message is lost if a poll returned another message at its offset.
        if self.highest_polled == Some(offset) {
            return None;
        }

        // It is also lost unless the clients stopped early, so that their last polls reached
        // neither the message nor the end of the log.
        if !self.has_stopped_before(message, None) {
            return None;
        }
        let poll = self.last_successful_poll(offset)?;

        // The reason depends on whether some client's last poll, begun after the message was
        // acknowledged, still returned new messages of this key.
        let known_at = self.messages[&message].known;
        let is_later = |last: &LastPoll| known_at.is_none_or(|at| last.begun > at);
        let is_advancing = |last: &LastPoll| last.has_advanced && is_later(last);
        let reason = if self.last_polls.values().any(is_advancing) {
            format!(
                "the final polls were still advancing, but ran out of time before offset {offset}; \
                 return more messages per poll, or reply sooner"
            )
        } else {
            "the last polls returned only other keys, so it is either missing or did not fit into \
             the replies"
                .into()
        };
        Some(Unpolled { poll, reason })
    }

    /// The last successful poll that asked for `offset`, by starting at or below it.
    fn last_successful_poll(&self, offset: i64) -> Option<OperationId> {
        let (_, &poll) = self.polls.range(..=offset).next_back()?;
        Some(poll)
    }

    /// The last poll that asked for `offset`, if it did not succeed.
    fn last_poll_if_failed(&self, offset: i64) -> Option<OperationId> {
        let last_success = self.last_successful_poll(offset);
        let newest_first = self.open_polls.iter().rev();
        newest_first
            .take_while(|&(&poll, _)| Some(poll) > last_success)
            .find(|&(_, &from)| from <= offset)
            .map(|(&poll, _)| poll)
    }

    /// Whether the clients at `node`, or at all nodes, were still advancing towards a message when
    /// they stopped polling. If one found the end of the log first, or got past it, it is missing.
    pub fn has_stopped_before(&self, message: i64, node: Option<&str>) -> bool {
        let history = &self.messages[&message];
        let offset = history.placements.first().map(|first| first.offset);

        // A poll that began before the message was known shows nothing about it.
        let mut polls = self
            .last_polls
            .values()
            .filter(|poll| Some(poll.begun) > history.known)
            .filter(|poll| node.is_none_or(|node| node == poll.node))
            .peekable();
        let is_on_its_way = |poll: &LastPoll| poll.next.is_some() && poll.next <= offset;
        polls.peek().is_some() && polls.all(is_on_its_way)
    }
}
