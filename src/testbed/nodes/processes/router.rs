//! The poll loop over every node's stdin and stdout.
//!
//! The nodes take turns, one line each, and the engine handles whatever is due between any two
//! lines. A node's pipe is read again only once its lines are used up, so a flood slows its writer.

use std::time::Duration;

use super::pipes::Event;
use super::{MIN_BACKLOG, Processes};
use crate::nodes::Host;
use crate::nodes::backlog::Backlog;
use crate::nodes::poll::{self, POLLIN, POLLOUT};

/// How often the other pipes are served while some node has lines left.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// How often to check for a backlog, which takes a poll that does not wait.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);

impl Processes {
    /// Waits up to `time` for the next event, and returns it with its node. May give up early.
    pub(super) fn next_event(&mut self, time: Duration) -> Option<(usize, Event)> {
        let now = self.now();
        let needs_look = if self.turns.is_empty() {
            now - self.found_idle_at >= CHECK_INTERVAL
        } else {
            now - self.polled_at >= POLL_INTERVAL
        };
        if needs_look {
            self.serve_pipes(Duration::ZERO);
            if self.turns.is_empty() {
                self.found_idle_at = now;
            }
        }

        if self.turns.is_empty() {
            self.serve_pipes(time);
            self.caught_up_at = self.polled_at;
        } else {
            self.track_backlog();
        }

        let node = self.turns.pop_front()?;
        let events = &mut self.nodes[node].output.events;
        let event = events.pop_front()?;
        if !events.is_empty() {
            self.turns.push_back(node);
        }
        Some((node, event))
    }

    /// Waits up to `time` until a pipe is ready, and then serves all that are.
    pub(super) fn serve_pipes(&mut self, time: Duration) {
        let mut entries = Vec::with_capacity(self.nodes.len());
        let mut owners = Vec::with_capacity(self.nodes.len());
        for (index, node) in self.nodes.iter().enumerate() {
            if !node.input.queued.is_empty() {
                entries.push(poll::entry(node.input.pipe.as_ref(), POLLOUT));
                owners.push(index);
            }
            if node.output.events.is_empty() {
                entries.push(poll::entry(node.output.pipe.as_ref(), POLLIN));
                owners.push(index);
            }
        }

        let count = poll::wait(&mut entries, time);
        let ready = entries.iter().zip(owners).filter(|(it, _)| it.revents != 0);
        for (entry, index) in ready.take(count) {
            let node = &mut self.nodes[index];
            if entry.events == POLLOUT {
                node.input.write();
                continue;
            }

            node.output.read();
            if !node.output.events.is_empty() {
                self.turns.push_back(index);
            }
        }
        self.polled_at = self.now();
    }

    /// Notes that a line was already waiting: the nodes write faster than the engine reads.
    fn track_backlog(&mut self) {
        let (start, now) = (self.caught_up_at, self.now());
        if now - start >= MIN_BACKLOG {
            match self.backlogs.last_mut() {
                Some(ongoing) if ongoing.period.start == start => ongoing.extend_to(now),
                _ => self.backlogs.push(Backlog::new(start..now)),
            }
        }
    }
}
