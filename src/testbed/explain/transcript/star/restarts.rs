//! Describes what the rules of `src/star/restart.rs` add. None of it applies to deltas without a
//! [`Label`](super::events::Label).

use super::events::Delta;
use super::{Cause, LaneMark, Narrator};
use crate::support::terminal::Style;
use crate::support::words::plural;

impl Narrator<'_> {
    /// Whether the ack in `delta` is for the incarnation that receives it now.
    pub(super) fn is_for_receiver(&self, delta: &Delta) -> bool {
        let Some(label) = delta.label else {
            return true;
        };

        let mut later = self.undescribed(delta.dest).map(|it| &self.deltas[it]);
        let own = self.models[delta.dest].incarnation.or_else(|| {
            let next = later.next().filter(|it| self.is_in_this_life(it))?;
            Some(next.label?.incarnation)
        });
        !delta.is_hello() && own == Some(label.yours)
    }

    /// The note on a delta whose sender is another incarnation than that of the one before it.
    pub(super) fn describe_incarnation(&self, delta: &Delta) -> String {
        let mut kills = self.run.outages[delta.src].iter().map(|it| it.start);
        let is_dead = kills.any(|at| delta.sent < at && at < self.now);
        let which = if is_dead { "a dead" } else { "another" };
        format!("from {which} incarnation of n{}", delta.src)
    }

    /// Starts a link over if `node` has reason to, unless its next delta there shows that it has
    /// not. A process may not have read the reason yet, and a port may lack the rule.
    pub(super) fn start_over_if_due(&mut self, node: usize, peer: usize, cause: Cause) {
        let stream = &self.streams[&(node, peer)];
        if stream.due_starts == 0 {
            return;
        }
        let deltas = self.deltas;
        let next = self.undescribed(node).find(|it| deltas[*it].dest == peer);
        let next = next.map(|index| &deltas[index]);
        let next = next.filter(|it| self.is_in_this_life(it));
        if next.is_some_and(|it| it.offset <= stream.sent) {
            return;
        }

        let mut values = Vec::from_iter(self.values[node].iter().copied());
        if let Some(next) = next {
            values.clone_from(&next.values);
            values.retain(|value| self.values[node].contains(value));
        }

        let stream = self.streams.entry((node, peer)).or_default();
        let batch_start = stream.batch_start;
        stream.start_over();
        let (offset, state) = (stream.start, stream.report([node, peer], cause, self.now));
        self.transcript.streams.push(state);

        // Its batch ends here, unless it waits for other neighbours too.
        let mut own = self.streams.range((node, 0)..(node + 1, 0));
        if let Some(start) = batch_start
            && own.all(|(_, it)| it.batch_start != batch_start)
            && let Some(end) = self.transcript.batches.get_mut(&(node, start))
        {
            *end = Some(self.now.time);
        }

        if next.is_some() {
            let count = plural(values.len(), "value");
            let words = format!("n{node} starts over with n{peer}: {count} from offset {offset}");
            self.add(Style::Plain, &[(node, LaneMark::Event)], words);
        }
        self.queue(node, &[peer], &values, cause, self.now.time);
    }
}
