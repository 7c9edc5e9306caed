//! How much CPU time the nodes use, and whether one is busy right now. Both need Linux's `/proc`.
//!
//! This decides no verdict by itself. It tells a node that is slow from one that waits for input.

use std::collections::BTreeMap;
use std::path::Path;
use std::thread;
use std::time::Duration;

use super::procfs::{list_members, list_thread_states};
use crate::support::words::plural;

/// The unit of CPU time in `/proc/PID/stat`: Linux's `USER_HZ` is 100.
pub(super) const TICK: Duration = Duration::from_millis(10);

/// A node counts as runnable if it is so in this many checks, [`CHECK_INTERVAL`] apart.
const CHECKS: usize = 5;

const CHECK_INTERVAL: Duration = Duration::from_millis(25);

/// The nodes' waits for a CPU are worth a mention once they add up to this much.
const LONG_WAIT: Duration = Duration::from_millis(100);

/// A node that is still busy at the end has really been computing if it used this much CPU time.
const LONG_WORK: Duration = Duration::from_secs(2);

/// The nodes' CPU usage in a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CpuUsage {
    pub nodes: Vec<NodeUsage>,
    /// How long the run had lasted.
    pub elapsed: Duration,
    pub processors: usize,
}

/// One node's CPU usage, with its child processes and across restarts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeUsage {
    pub used: Duration,
    /// How long it waited in total for a CPU while the nodes were busy, which is no stall.
    /// Waits within the [margin](super::stalls::MARGIN) are not counted.
    pub waited: Duration,
}

impl CpuUsage {
    /// Whether the nodes were CPU-bound: one computed for a quarter of the run, or together they
    /// used half of the machine. These shares allow for the quiet time before the final reads.
    pub fn is_bottleneck(&self) -> bool {
        let total: Duration = self.nodes.iter().map(|node| node.used).sum();
        let is_bound = |node: &NodeUsage| node.used >= self.elapsed / 4;
        self.nodes.iter().any(is_bound) || total >= self.elapsed * self.processors as u32 / 2
    }

    /// Whether this node has computed for long enough to make a client wait.
    pub fn has_worked_long(&self, node: usize) -> bool {
        self.nodes.get(node).is_some_and(|it| it.used >= LONG_WORK)
    }

    /// Whether the nodes waited for a CPU for long enough to mention.
    pub fn has_waits(&self) -> bool {
        self.total_wait() >= LONG_WAIT
    }

    fn total_wait(&self) -> Duration {
        self.nodes.iter().map(|node| node.waited).sum()
    }

    /// A clause with the figures, given the nodes' `names`.
    pub fn describe(&self, names: &[String]) -> String {
        let seconds = |time: Duration| format!("{:.1} s", time.as_secs_f64());
        let subject = match names {
            [name] => name.clone(),
            _ => format!("the {} nodes", names.len()),
        };
        let mut text = format!(
            "{subject} used {} of CPU time in {}, on {}",
            seconds(self.nodes.iter().map(|it| it.used).sum()),
            seconds(self.elapsed),
            plural(self.processors, "CPU")
        );

        if self.has_waits() {
            let wait = seconds(self.total_wait());
            text += &format!(", and waited for a CPU for a total of {wait}");
        }
        text
    }
}

/// Whether this system shows what another process's threads are doing.
pub fn is_measurable() -> bool {
    Path::new("/proc/self/schedstat").exists()
}

/// Says what to do about a reply that came only when the node's stdin was closed. Unless the node
/// is known to have been idle until then, it may just have been slow.
pub fn advise_flushing(advice: &str, was_idle: bool) -> String {
    if was_idle {
        advice.into()
    } else {
        format!("either it is slow, or it has to {advice}")
    }
}

/// The CPU time of each of these process groups, including its members that have exited.
pub(super) fn measure_groups(groups: &[u32]) -> BTreeMap<u32, Duration> {
    let mut times = BTreeMap::new();
    for (process, group) in list_members(groups) {
        let stat = std::fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
        *times.entry(group).or_default() += parse_cpu_time(&stat).unwrap_or_default();
    }
    times
}

/// Adds up a `stat` file's user and system time, for the process and for its reaped children.
fn parse_cpu_time(stat: &str) -> Option<Duration> {
    // The four times are fields 14 to 17 in proc(5). Field 2 is the name, in parentheses.
    let (_, rest) = stat.rsplit_once(')')?;
    let times = rest.split_whitespace().skip(11).take(4);
    times.map(|ticks| Some(TICK * ticks.parse().ok()?)).sum()
}

/// Those of these process groups that keep running, or waiting for a CPU or a disk.
pub(super) fn find_runnable(groups: &[u32]) -> Vec<u32> {
    let mut runnable = groups.to_vec();
    for _ in 0..CHECKS {
        let active: Vec<u32> = list_members(&runnable)
            .filter(|(process, _)| list_thread_states(*process).contains(['R', 'D']))
            .map(|(_, group)| group)
            .collect();
        runnable.retain(|group| active.contains(group));

        if runnable.is_empty() {
            break;
        }
        thread::sleep(CHECK_INTERVAL);
    }
    runnable
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A run of 10 s, given the milliseconds that each node used and waited.
    fn usage(nodes: &[[u64; 2]]) -> CpuUsage {
        let node = |times: &[u64; 2]| {
            let [used, waited] = times.map(Duration::from_millis);
            NodeUsage { used, waited }
        };
        CpuUsage {
            nodes: nodes.iter().map(node).collect(),
            elapsed: Duration::from_secs(10),
            processors: 2,
        }
    }

    #[test]
    fn cpu_is_the_bottleneck_if_a_node_or_the_machine_is_saturated() {
        assert!(usage(&[[50, 0], [6000, 0]]).is_bottleneck());
        assert!(usage(&[[600, 900]; 25]).is_bottleneck());
        assert!(!usage(&[[100, 900]; 25]).is_bottleneck());
    }

    #[test]
    fn the_waits_of_all_nodes_are_added_up_unless_they_are_brief() {
        let names = ["n0", "n1"].map(String::from);
        assert_eq!(
            usage(&[[9800, 50]]).describe(&names[..1]),
            "n0 used 9.8 s of CPU time in 10.0 s, on 2 CPUs"
        );
        assert_eq!(
            usage(&[[9000, 500], [8000, 1500]]).describe(&names),
            "the 2 nodes used 17.0 s of CPU time in 10.0 s, on 2 CPUs, and waited for a CPU for a \
             total of 2.0 s"
        );
    }

    #[test]
    fn cpu_time_includes_system_time_and_reaped_children() {
        let stat = "7 (a) b) S 1 7 7 0 -1 4194304 90 0 0 0 100 20 3 4 20 0 1";
        assert_eq!(parse_cpu_time(stat), Some(Duration::from_millis(1270)));
        assert_eq!(parse_cpu_time(""), None);
    }

    #[test]
    fn advice_is_hedged_unless_the_node_was_idle() {
        assert_eq!(advise_flushing("flush", true), "flush");
        let hedged = "either it is slow, or it has to flush";
        assert_eq!(advise_flushing("flush", false), hedged);
    }
}
