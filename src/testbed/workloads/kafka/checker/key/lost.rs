//! Acknowledged messages that no poll returned.
//!
//! Such a message always fails the run, but it is not always *lost*: the last polls may have failed
//! or run out of time before they got to it. It is then only *unpolled*.

use super::{KeyLog, LastPoll, item};
use crate::workloads::{AnomalyKind, Contradiction, OperationId, Problems, Verdict};

/// Why the polls do not show that a message is lost.
struct Unpolled {
    /// The last poll that asked for the message.
    poll: OperationId,
    reason: String,
}

impl KeyLog {
    /// Reports each acknowledged message that no poll returned, as either unpolled or lost. Also
    /// counts the messages that were never read.
    pub fn check_lost(&self, key: i64, problems: &mut Problems, verdict: &mut Verdict) {
        for (&message, history) in &self.messages {
            if history.is_polled {
                continue;
            }

            // Without an acknowledgement, the message need not be in the log.
            if !history.is_acknowledged {
                if history.rejected.is_none() {
                    verdict.never_read += 1;
                }
                continue;
            }

            let offset = history.placements[0].offset;
            if let Some(Unpolled { poll, reason }) = self.explain_unpolled(message, offset) {
                let text = format!(
                    "message {message} of key {key} was acknowledged but never polled: {reason}"
                );
                let (item, kind) = (item(key, message), AnomalyKind::UnpolledMessage);
                problems.add_about(Contradiction::new(item, kind, [history.send], poll, text));
                verdict.never_read += 1;
            } else {
                problems.add_about(self.explain_loss(key, message, offset));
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
        Contradiction::new(item(key, message), kind, [history.send], last, text)
    }

    /// Looks for a reason why no poll returned the message at `offset`, other than that it is lost.
    /// Returns `None` if there is no such reason.
    fn explain_unpolled(&self, message: i64, offset: i64) -> Option<Unpolled> {
        // The message is lost if the polls got past its offset without it.
        if self.highest_polled > Some(offset) {
            return None;
        }

        if let Some(poll) = self.last_poll_if_failed(offset) {
            let reason = "the last poll that asked for it, or that poll's commit, did not succeed";
            let reason = reason.into();
            return Some(Unpolled { poll, reason });
        }

        // It is also lost if a poll returned another message at its offset, or if the clients were
        // not still advancing towards it.
        if self.highest_polled == Some(offset) || !self.is_unreached(message, None) {
            return None;
        }

        // The clients stopped polling before they got to the message.
        let poll = self.last_successful_poll(offset)?;
        let known = self.messages[&message].known;
        let is_advancing = |last: &LastPoll| last.has_advanced && Some(last.begun) > known;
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
    pub fn is_unreached(&self, message: i64, node: Option<&str>) -> bool {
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
