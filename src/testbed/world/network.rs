//! The simulated network between nodes: latency, loss, duplication, partitions, and inboxes that
//! need time for each message.
//!
//! As in Maelstrom, only messages between servers have a latency. A message is lost when it is
//! sent. A partition drops it when it would be delivered, and each direction is cut separately.

use std::time::Duration;

use crate::world::rng::Rng;
use hubcast::time::Instant;

/// Why a message was dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DropReason {
    /// The network lost it.
    Loss,
    /// A partition separated its sender from its receiver.
    Partition,
    /// Its receiver was down or paused, and had a full queue.
    Down,
}

impl DropReason {
    /// Its name in a recording.
    pub fn name(self) -> &'static str {
        match self {
            DropReason::Loss => "loss",
            DropReason::Partition => "partition",
            DropReason::Down => "down",
        }
    }

    /// The reason with this name.
    pub fn from_name(name: &str) -> Option<DropReason> {
        [DropReason::Loss, DropReason::Partition, DropReason::Down]
            .into_iter()
            .find(|reason| reason.name() == name)
    }
}

/// How latencies spread around their mean.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Distribution {
    /// Always the mean.
    #[default]
    Constant,
    /// Evenly from 0 to twice the mean.
    Uniform,
    /// Exponential: many short latencies, a few very long ones.
    Exponential,
    /// The configured latency is the minimum. A busy JVM delays each message further, as on the
    /// real Maelstrom: mostly by 0 to 2 ms, sometimes by much more.
    Jvm,
}

/// The share of the messages that a [JVM](Distribution::Jvm) delays for long.
///
/// With the mean below, the 99th percentile is about 13 ms above the latency, and the maximum of
/// thousands of delays 40 to 90 ms. On the real Maelstrom 3 to 57 ms and 11 to 87 ms were measured.
const JVM_LONG_SHARE: f64 = 0.03;

/// The longest delay of all other messages by a JVM.
const JVM_MAX_SHORT_DELAY: Duration = Duration::from_millis(2);

/// The mean delay of the messages that a JVM delays for long, beyond the longest short delay.
const JVM_MEAN_LONG_DELAY: Duration = Duration::from_millis(10);

/// The longest delay of any message by a JVM.
pub const JVM_MAX: Duration = Duration::from_millis(90);

impl Distribution {
    /// All distributions.
    pub const ALL: [Distribution; 4] = [
        Distribution::Constant,
        Distribution::Uniform,
        Distribution::Exponential,
        Distribution::Jvm,
    ];

    /// The name on the command line. Maelstrom has the same names, except the last.
    pub fn name(self) -> &'static str {
        match self {
            Distribution::Constant => "constant",
            Distribution::Uniform => "uniform",
            Distribution::Exponential => "exponential",
            Distribution::Jvm => "jvm",
        }
    }
}

/// The settings of a network. By default it delivers each message once, without delay.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct NetworkConfig {
    /// The mean latency between two nodes.
    pub latency: Duration,
    /// The distribution of the latencies.
    pub latency_dist: Distribution,
    /// The chance that a message is lost, from 0 to 1.
    pub loss: f64,
    /// The chance that a message arrives twice, from 0 to 1.
    pub duplicate: f64,
    /// The time that a node's inbox needs for each message. It handles one after another.
    pub service: Duration,
}

/// The state of the network: the delays of the messages, the cuts and the inboxes.
#[derive(Debug)]
pub struct Network {
    nodes: usize,
    config: NetworkConfig,
    rng: Rng,
    /// For each (destination, source), the number of present cuts. Cuts may overlap.
    cuts: Vec<u8>,
    /// For each node, the time at which its inbox is free.
    inbox_free_at: Vec<Instant>,
}

impl Network {
    /// Creates a network of this many nodes, without any cut.
    pub fn new(nodes: usize, config: NetworkConfig, seed: u64) -> Network {
        Network {
            nodes,
            config,
            rng: Rng::new(seed, "network"),
            cuts: vec![0; nodes * nodes],
            inbox_free_at: vec![Instant::ZERO; nodes],
        }
    }

    /// Draws the delay of each copy of a message that is sent now. There is no copy if the message
    /// is lost, and there are two if it is duplicated.
    pub fn send(&mut self) -> [Option<Duration>; 2] {
        if self.rng.chance(self.config.loss) {
            return [None, None];
        }
        let first = self.draw_delay();
        let second = self
            .rng
            .chance(self.config.duplicate)
            .then(|| self.draw_delay());
        [Some(first), second]
    }

    /// Returns when the inbox of `dest` delivers a message that arrives at `now`, and reserves this
    /// time. The inbox needs time for each message, and handles them in the order of their arrival.
    /// Returns `None` if inboxes need no time.
    pub fn take_inbox_turn(&mut self, now: Instant, dest: usize) -> Option<Instant> {
        if self.config.service.is_zero() {
            return None;
        }
        let turn = now.max(self.inbox_free_at[dest]);
        self.inbox_free_at[dest] = turn + self.config.service;
        Some(turn)
    }

    fn draw_delay(&mut self) -> Duration {
        let fraction = self.rng.fraction();
        match self.config.latency_dist {
            Distribution::Constant => self.config.latency,
            Distribution::Uniform => self.config.latency.mul_f64(2.0 * fraction),
            // The inverse of the distribution function; 1 - fraction is never 0.
            Distribution::Exponential => self.config.latency.mul_f64(-(1.0 - fraction).ln()),
            Distribution::Jvm => {
                let rest = 1.0 - fraction;
                let late = if rest < JVM_LONG_SHARE {
                    JVM_MAX_SHORT_DELAY + JVM_MEAN_LONG_DELAY.mul_f64(-(rest / JVM_LONG_SHARE).ln())
                } else {
                    JVM_MAX_SHORT_DELAY.mul_f64(fraction / (1.0 - JVM_LONG_SHARE))
                };
                self.config.latency + late.min(JVM_MAX)
            }
        }
    }

    /// Whether a message from `src` that reaches `dest` now is dropped.
    pub fn is_cut(&self, src: usize, dest: usize) -> bool {
        self.cuts[dest * self.nodes + src] > 0
    }

    /// From now on, messages in these directions (source, destination) are dropped.
    pub fn cut(&mut self, directions: &[(usize, usize)]) {
        for &(src, dest) in directions {
            self.cuts[dest * self.nodes + src] += 1;
        }
    }

    /// Ends one [`cut`](Network::cut) of the same directions.
    pub fn heal(&mut self, directions: &[(usize, usize)]) {
        for &(src, dest) in directions {
            self.cuts[dest * self.nodes + src] -= 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A network with a latency of 100 ms, and with the settings that `change` makes.
    fn network(change: impl FnOnce(&mut NetworkConfig)) -> Network {
        let mut config = NetworkConfig {
            latency: Duration::from_millis(100),
            ..NetworkConfig::default()
        };
        change(&mut config);
        Network::new(25, config, 1)
    }

    fn mean_and_max(mut network: Network) -> (f64, f64) {
        let delays: Vec<f64> = (0..20_000)
            .map(|_| network.send()[0].expect("no loss").as_secs_f64() * 1000.0)
            .collect();
        let max = delays.iter().copied().fold(0.0, f64::max);
        (delays.iter().sum::<f64>() / delays.len() as f64, max)
    }

    #[test]
    fn each_distribution_has_the_configured_mean() {
        assert_eq!(mean_and_max(network(|_| ())), (100.0, 100.0));
        let (mean, max) = mean_and_max(network(|o| o.latency_dist = Distribution::Uniform));
        assert!(
            (98.0..102.0).contains(&mean) && (195.0..200.0).contains(&max),
            "{mean} {max}"
        );
        let (mean, max) = mean_and_max(network(|o| o.latency_dist = Distribution::Exponential));
        assert!((97.0..103.0).contains(&mean) && max > 600.0, "{mean} {max}");
    }

    #[test]
    fn a_jvm_delays_most_messages_by_2_ms_at_most_and_one_in_a_hundred_by_much_more() {
        let mut network = network(|o| o.latency_dist = Distribution::Jvm);
        let mut delays: Vec<f64> = (0..100_000)
            .map(|_| network.send()[0].expect("no loss").as_secs_f64() * 1000.0)
            .collect();
        let max = |run: &[f64]| run.iter().copied().fold(0.0, f64::max);
        let few = delays.chunks(1000).map(max).fold(f64::MAX, f64::min);
        assert!(few >= 115.0, "the maximum of a short run: {few}");
        delays.sort_by(f64::total_cmp);
        let [min, p95, p99, max] = [0, 95_000, 99_000, 99_999].map(|rank| delays[rank]);
        assert!(min >= 100.0 && p95 <= 102.0, "{min} {p95}");
        assert!((105.0..125.0).contains(&p99), "{p99}");
        assert!((170.0..=190.0).contains(&max), "{max}");
    }

    #[test]
    fn messages_are_lost_and_duplicated_with_the_configured_chances() {
        let mut network = network(|o| (o.loss, o.duplicate) = (0.1, 0.2));
        let copies: Vec<usize> = (0..20_000)
            .map(|_| network.send().iter().flatten().count())
            .collect();
        let share = |n| copies.iter().filter(|&&c| c == n).count() as f64 / 20_000.0;
        assert!((0.09..0.11).contains(&share(0)), "{}", share(0));
        assert!((0.17..0.19).contains(&share(2)), "{}", share(2));
    }

    #[test]
    fn an_inbox_delivers_one_message_after_another_and_each_node_has_its_own() {
        let mut network = network(|o| o.service = Duration::from_micros(500));
        let mut turn = |micros, dest| {
            let turn = network.take_inbox_turn(Instant::from_micros(micros), dest);
            turn.expect("a turn").as_micros()
        };
        let turns = [turn(1000, 0), turn(1000, 0), turn(1100, 0)];
        assert_eq!(turns, [1000, 1500, 2000]);
        assert_eq!(turn(1100, 1), 1100, "another node's inbox");
        assert_eq!(turn(9000, 0), 9000, "the inbox has been free for long");
    }

    #[test]
    fn an_inbox_without_a_service_time_delivers_at_once() {
        let turn = network(|_| ()).take_inbox_turn(Instant::from_millis(7), 0);
        assert_eq!(turn, None);
    }

    #[test]
    fn cuts_have_a_direction_and_may_overlap() {
        let mut network = network(|_| ());
        network.cut(&[(1, 2)]);
        network.cut(&[(1, 2), (2, 3)]);
        assert!(network.is_cut(1, 2) && !network.is_cut(2, 1));
        network.heal(&[(1, 2)]);
        assert!(network.is_cut(1, 2), "one of two cuts is left");
        network.heal(&[(1, 2), (2, 3)]);
        assert!(!network.is_cut(1, 2) && !network.is_cut(2, 3));
    }
}
