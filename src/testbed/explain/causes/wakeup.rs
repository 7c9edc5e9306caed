//! Recognises a node that replies only when its next line of input arrives.
//!
//! That happens if a node asks `poll` or `select` about its stdin, but reads through a buffer. When
//! two lines arrive together, the second stays in the buffer until a third wakes the node.

use std::time::Duration;

use crate::nodes::stalls::LONG_DELAY;
use crate::recording::reader::{Message, Party, Recorded};
use crate::world::network::Timing;

/// The longest time from a line's arrival to a message that this line may have set off.
pub(super) const MAX_REACTION: Duration = Duration::from_millis(50);

/// A late reply that directly followed an unrelated line, after a long time without input.
pub(super) struct Wakeup<'a> {
    /// The node's last line before the wait. This may be the request itself.
    previous: &'a Message<'a>,
    /// The line that ended the wait.
    next: &'a Message<'a>,
    pub(super) reply: &'a Message<'a>,
}

impl<'a> Wakeup<'a> {
    /// Looks for the line that woke the node which sent this late `reply` to a client's `request`.
    pub(super) fn find(
        run: &'a Recorded<'a>,
        request: &'a Message<'a>,
        reply: &'a Message<'a>,
    ) -> Option<Wakeup<'a>> {
        let node = request.dest;
        let mut lines = run.list_arrivals(node);
        lines.retain(|(at, _)| (request.sent..reply.sent).contains(at));

        // Other lines may have followed the one that woke the node, before it got to reply.
        let earlier = lines.partition_point(|(at, _)| reply.sent.time - at.time > MAX_REACTION);
        let (slept, previous) = *lines[..earlier].last()?;
        let (woke, next) = *lines.get(earlier)?;
        let has_waited = woke.time - slept.time >= LONG_DELAY;

        // A node has a reason to wait for a reply, or for what a fault keeps from it.
        let is_reply =
            next.body.get("in_reply_to").is_some() || matches!(next.src, Party::Service(_));
        let has_met_fault = run
            .messages_after(request.sent)
            .iter()
            .take_while(|each| each.sent < reply.sent)
            .filter(|each| each.src == node || each.dest == node)
            .any(|each| each.dropped().is_some() || each.main_passage().timing != Timing::OnTime);

        (has_waited && !is_reply && !has_met_fault).then_some(Wakeup {
            previous,
            next,
            reply,
        })
    }

    /// The messages that a timeline must show besides the request.
    pub(super) fn messages(&self) -> [&'a Message<'a>; 3] {
        [self.previous, self.next, self.reply]
    }

    /// Names the line that came just before the reply. It follows a sentence about the late reply.
    pub(super) fn describe(&self, run: &Recorded<'_>) -> String {
        let (sender, kind) = (run.name(self.next.src), self.next.kind());
        format!("That reply came as soon as the next line ({sender}'s {kind}) arrived.")
    }
}
