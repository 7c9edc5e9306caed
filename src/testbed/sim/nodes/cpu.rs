//! How much CPU time the nodes use, and whether one is busy right now. Both need Linux's `/proc`.
//!
//! This decides no verdict by itself. It tells a node that is slow from one that waits for input.

use std::collections::BTreeMap;
use std::path::Path;
use std::thread;
use std::time::Duration;

use super::procfs::{list_processes, list_thread_states};
use crate::support::words::plural;

/// The unit of CPU time in `/proc/PID/stat`: Linux's `USER_HZ` is 100.
const TICK: Duration = Duration::from_millis(10);

/// A node counts as runnable if it is so in this many checks, [`CHECK_INTERVAL`] apart.
const CHECKS: usize = 5;

const CHECK_INTERVAL: Duration = Duration::from_millis(25);

/// A node that waited this long for its busy peers may have missed a limit because of them.
const LONG_WAIT: Duration = Duration::from_millis(100);

/// A node that used this much CPU time, or a quarter of a shorter run, was busy.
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
    pub waited: Duration,
}

impl CpuUsage {
    /// Whether the nodes computed or kept each other waiting for long enough to slow the run down.
    pub fn is_high(&self) -> bool {
        let long_work = LONG_WORK.min(self.elapsed / 4);
        let is_high = |node: &NodeUsage| node.used >= long_work || node.waited >= LONG_WAIT;
        self.nodes.iter().any(is_high)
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

        let waits = self.nodes.iter().map(|it| it.waited).zip(names);
        if let Some((wait, name)) = waits.max()
            && wait >= LONG_WAIT
            && names.len() > 1
        {
            let wait = seconds(wait);
            text += &format!(", and kept {name} waiting for a total of {wait}");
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
    for (process, group) in list_processes().filter(|(_, group)| groups.contains(group)) {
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
        let members = list_processes().filter(|(_, group)| runnable.contains(group));
        let active: Vec<u32> = members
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
    fn usage_is_high_if_a_node_computed_or_waited_for_the_others() {
        assert!(usage(&[[50, 0], [6000, 0]]).is_high());
        assert!(usage(&[[50, 0], [500, 300]]).is_high());
        assert!(!usage(&[[50, 0], [500, 20]]).is_high());
    }

    #[test]
    fn waiting_is_mentioned_only_among_several_nodes() {
        let names = ["n0", "n1"].map(String::from);
        assert_eq!(
            usage(&[[9800, 500]]).describe(&names[..1]),
            "n0 used 9.8 s of CPU time in 10.0 s, on 2 CPUs"
        );
        assert_eq!(
            usage(&[[9000, 500], [8000, 1500]]).describe(&names),
            "the 2 nodes used 17.0 s of CPU time in 10.0 s, on 2 CPUs, and kept n1 waiting for a \
             total of 1.5 s"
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
