//! The observer reads from the nodes after a fault, and [during](crate::run::spread) it, to learn
//! which values they have.
//!
//! The testbed cannot look into a node. It sees only lines, and a node need not store the values
//! that it has received. So from the end of a fault on, the observer sends reads to each node until
//! the node has shown every value that was accepted before the end. (The [load](crate::workloads::Load)
//! knows these values, and checks the answers.)
//!
//! These reads are no operations of the workload. They are not counted, they are in no file, and
//! the checker does not see them. hubcast's nodes send nothing to each other because of a read.
//! The observer stays out of stories, and out of runs whose nodes use `seq-kv`, where an extra read
//! would refresh a stale view.

use std::time::Duration;

use hubcast::time::Instant;

/// The minimum pause between two reads from one node.
///
/// The measured recovery is too long by this time at most. This is little compared to a recovery of
/// some hundred milliseconds, and a hundred reads a second are little work for a node.
const MIN_PAUSE: Duration = Duration::from_millis(10);

/// The maximum rate of values in all answers together.
///
/// Unit: values a second. The testbed needs about 30 ns to read a value. In the standard run, 25
/// nodes with a thousand values, the pause is [`MIN_PAUSE`]. In a larger run it is longer, so that
/// the reads do not slow down the measured run.
const MAX_VALUE_RATE: f64 = 2.5e6;

/// The reads from the nodes, for one fault after another.
#[derive(Debug)]
pub struct Observer {
    /// How many values every node must show.
    required: usize,
    nodes: Vec<ReadState>,
    last_msg_id: i64,
}

/// The state of the reads from one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ReadState {
    /// The node gets the next read.
    Due,
    /// The node has not answered the read with this `msg_id`. There is no other one until then.
    Waiting(i64),
    /// The node has shown all values.
    Complete,
}

impl Observer {
    /// Creates an observer that reads from no node yet.
    pub fn new(nodes: usize) -> Observer {
        Observer {
            required: 0,
            nodes: vec![ReadState::Complete; nodes],
            last_msg_id: 0,
        }
    }

    /// From now on, the observer reads from all nodes until each has shown this many values.
    pub fn begin(&mut self, required: usize) {
        self.required = required;
        self.nodes.fill(ReadState::Due);
    }

    /// Ends the reads from all nodes.
    pub fn stop(&mut self) {
        self.nodes.fill(ReadState::Complete);
    }

    /// Whether a node has not shown all values yet.
    pub fn is_active(&self) -> bool {
        self.nodes.iter().any(|state| *state != ReadState::Complete)
    }

    /// The `wanted` nodes that get a read now, each with the read's `msg_id`.
    pub fn next_reads(&mut self, wanted: impl Fn(usize) -> bool) -> Vec<(usize, i64)> {
        let mut reads = Vec::new();
        for (node, state) in self.nodes.iter_mut().enumerate() {
            if *state == ReadState::Due && wanted(node) {
                self.last_msg_id += 1;
                *state = ReadState::Waiting(self.last_msg_id);
                reads.push((node, self.last_msg_id));
            }
        }
        reads
    }

    /// Reserves a `msg_id` for another read by the observer's clients. It is never 0, which some
    /// libraries treat as missing.
    pub fn next_msg_id(&mut self) -> i64 {
        self.last_msg_id += 1;
        self.last_msg_id
    }

    /// The time of the next reads.
    pub fn next_time(&self, now: Instant) -> Instant {
        let values = (self.required * self.nodes.len()) as f64;
        now + Duration::from_secs_f64(values / MAX_VALUE_RATE).max(MIN_PAUSE)
    }

    /// Handles a node's answer to a read. `has_all` is whether the answer shows all values, or
    /// `None` if it cannot, for example because it is an error. Returns whether the recovery ends
    /// with this answer: this node was the last one to show all values.
    pub fn handle_answer(&mut self, node: usize, in_reply_to: i64, has_all: Option<bool>) -> bool {
        if self.nodes[node] != ReadState::Waiting(in_reply_to) {
            return false;
        }
        let has_all = has_all == Some(true);
        self.nodes[node] = match has_all {
            true => ReadState::Complete,
            false => ReadState::Due,
        };
        has_all && !self.is_active()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_recovery_ends_when_the_last_node_shows_all_values() {
        let mut observer = Observer::new(2);
        assert!(!observer.is_active(), "there was no fault");
        observer.begin(2);
        assert_eq!(observer.next_reads(|_| true), [(0, 1), (1, 2)]);
        assert_eq!(
            observer.next_reads(|_| true),
            [],
            "each node must answer its first read before it gets another"
        );
        assert!(!observer.handle_answer(0, 1, Some(false)));
        assert!(!observer.handle_answer(1, 2, Some(true)));
        assert_eq!(
            observer.next_reads(|_| true),
            [(0, 3)],
            "the other node has shown all values"
        );
        assert!(observer.handle_answer(0, 3, Some(true)));
        assert!(!observer.is_active());
    }

    #[test]
    fn an_answer_to_a_read_before_the_end_of_the_fault_does_not_count() {
        let mut observer = Observer::new(1);
        observer.begin(0);
        assert_eq!(observer.next_reads(|_| true), [(0, 1)]);
        observer.begin(0);
        assert!(!observer.handle_answer(0, 1, Some(true)));
        assert_eq!(observer.next_reads(|_| true), [(0, 2)]);
        assert!(
            !observer.handle_answer(0, 2, None),
            "an error shows nothing"
        );
        assert_eq!(observer.next_reads(|_| true), [(0, 3)]);
        assert!(observer.handle_answer(0, 3, Some(true)));
    }

    #[test]
    fn only_wanted_nodes_get_a_read() {
        let mut observer = Observer::new(3);
        observer.begin(1);
        assert_eq!(observer.next_reads(|node| node != 1), [(0, 1), (2, 2)]);
        assert_eq!(observer.next_reads(|node| node == 1), [(1, 3)]);
    }

    #[test]
    fn in_a_large_run_there_are_fewer_reads() {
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
