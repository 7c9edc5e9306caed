//! Bandwidth-limited links. Messages queue behind each other and are never dropped for lack of
//! space.

use std::collections::BTreeMap;

use hubcast::time::Instant;

use crate::full_node::torture::plan::Bandwidth;

/// The queues for all links.
#[derive(Debug)]
pub struct Wires {
    bandwidth: Option<Bandwidth>,
    /// When each queue drains, keyed by receiver and, unless bandwidth is shared, by sender.
    free_at: BTreeMap<(usize, Option<usize>), Instant>,
}

impl Wires {
    pub fn new(bandwidth: Option<Bandwidth>) -> Wires {
        let free_at = BTreeMap::new();
        Wires { bandwidth, free_at }
    }

    /// Queues a message of this many bytes. Returns when its last byte has been transmitted.
    pub fn transmit(&mut self, now: Instant, src: usize, dest: usize, bytes: usize) -> Instant {
        let Some(bandwidth) = self.bandwidth.filter(|bandwidth| now >= bandwidth.start) else {
            return now;
        };
        let queue = (dest, (!bandwidth.is_shared).then_some(src));
        let free_at = self.free_at.entry(queue).or_insert(now);
        *free_at = now.max(*free_at) + bandwidth.time_for(bytes);
        *free_at
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_queue_per_direction_or_per_receiver() {
        for (is_shared, expected) in [(false, [100, 200, 100, 100]), (true, [100, 200, 300, 100])] {
            let mut wires = Wires::new(Some(Bandwidth {
                bytes_per_second: 1000,
                is_shared,
                start: Instant::ZERO,
            }));
            let ends = [(0, 1), (0, 1), (2, 1), (1, 0)]
                .map(|(src, dest)| wires.transmit(Instant::ZERO, src, dest, 100));
            assert_eq!(ends, expected.map(Instant::from_millis));
        }
    }
}
