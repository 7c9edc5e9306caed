//! Polls hubcast's nodes after a fault, where the recording cannot show when they have recovered.
//!
//! No message shows what a restarted node has found in its journal, or when a `kafka` message can
//! be polled. So the observer reads from each node until it returns everything that was accepted
//! before the fault ended. (The [load](crate::workloads::Load) checks the replies.)
//!
//! These reads are not counted or recorded, and they cause no traffic between hubcast's nodes. No
//! other program gets them: a read can stand in for a missing timer, or keep an idle one from firing.

use std::time::Duration;

use hubcast::time::Instant;

/// The minimum interval between reads of one node.
///
/// This bounds the measurement error. It is small next to a recovery of a few hundred milliseconds,
/// and a hundred reads per second put little load on a node.
const MIN_PAUSE: Duration = Duration::from_millis(10);

/// The maximum number of values per second, across all replies.
///
/// Parsing a value takes about 30 ns. The standard run (25 nodes, a thousand values) polls at
/// [`MIN_PAUSE`]. Larger runs poll less often, so that the reads do not slow down what they
/// measure.
const MAX_VALUE_RATE: f64 = 2.5e6;

/// Tracks the reads for one fault at a time.
#[derive(Debug, Default)]
pub struct Observer {
    /// How many values every node must return.
    required: usize,
    nodes: Vec<ReadState>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ReadState {
    /// Ready for another read.
    Due,
    /// The read with this `msg_id` is in flight.
    Waiting(i64),
    /// The node has returned all values.
    Complete,
}

impl Observer {
    pub fn new(nodes: usize) -> Observer {
        Observer {
            nodes: vec![ReadState::Complete; nodes],
            ..Observer::default()
        }
    }

    /// Starts polling all nodes until each returns this many values.
    pub fn begin(&mut self, required: usize) {
        self.required = required;
        self.nodes.fill(ReadState::Due);
    }

    pub fn stop(&mut self) {
        self.nodes.fill(ReadState::Complete);
    }

    /// Whether any node still lacks values.
    pub fn is_active(&self) -> bool {
        self.nodes.iter().any(|state| *state != ReadState::Complete)
    }

    /// Returns the nodes that are due for a read, each with a `msg_id` from `next_id`.
    pub fn next_reads(&mut self, mut next_id: impl FnMut(usize) -> i64) -> Vec<(usize, i64)> {
        let mut reads = Vec::new();
        for (node, state) in self.nodes.iter_mut().enumerate() {
            if *state == ReadState::Due {
                let msg_id = next_id(node);
                *state = ReadState::Waiting(msg_id);
                reads.push((node, msg_id));
            }
        }
        reads
    }

    /// When to poll next.
    pub fn next_time(&self, now: Instant) -> Instant {
        let values = (self.required * self.nodes.len()) as f64;
        now + Duration::from_secs_f64(values / MAX_VALUE_RATE).max(MIN_PAUSE)
    }

    /// Handles the reply to a read. `has_all` is whether it contains every value, or `None` for an
    /// unusable reply such as an error. Returns whether this completes the recovery.
    pub fn handle_reply(&mut self, node: usize, in_reply_to: i64, has_all: Option<bool>) -> bool {
        if self.nodes[node] != ReadState::Waiting(in_reply_to) {
            return false;
        }
        let has_all = has_all == Some(true);
        self.nodes[node] = if has_all {
            ReadState::Complete
        } else {
            ReadState::Due
        };
        has_all && !self.is_active()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recovery_ends_when_the_last_node_has_all_values() {
        let mut observer = Observer::new(2);
        assert!(!observer.is_active());
        observer.begin(2);
        assert_eq!(observer.next_reads(|_| 1), [(0, 1), (1, 1)]);
        assert_eq!(
            observer.next_reads(|_| 2),
            [],
            "no read should be due while both are in flight"
        );
        assert!(!observer.handle_reply(0, 1, Some(false)));
        assert!(!observer.handle_reply(1, 1, Some(true)));
        assert_eq!(
            observer.next_reads(|_| 3),
            [(0, 3)],
            "only n0 should be read again"
        );
        assert!(observer.handle_reply(0, 3, Some(true)));
        assert!(!observer.is_active());
    }

    #[test]
    fn replies_to_reads_sent_during_the_fault_are_ignored() {
        let mut observer = Observer::new(1);
        observer.begin(0);
        assert_eq!(observer.next_reads(|_| 1), [(0, 1)]);
        observer.begin(0);
        assert!(!observer.handle_reply(0, 1, Some(true)));
        assert_eq!(observer.next_reads(|_| 2), [(0, 2)]);
        assert!(
            !observer.handle_reply(0, 2, None),
            "an error should not complete the recovery"
        );
        assert_eq!(observer.next_reads(|_| 3), [(0, 3)]);
        assert!(observer.handle_reply(0, 3, Some(true)));
    }

    #[test]
    fn large_runs_poll_less_often() {
        let pause = |nodes, values| {
            let mut observer = Observer::new(nodes);
            observer.begin(values);
            observer.next_time(Instant::ZERO) - Instant::ZERO
        };
        assert_eq!(pause(25, 1000), Duration::from_millis(10));
        assert_eq!(pause(5, 10), Duration::from_millis(10));
        assert_eq!(pause(250, 10_000), Duration::from_secs(1));
    }
}
