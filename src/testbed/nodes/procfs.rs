//! Reads Linux's `/proc`. Elsewhere, it finds nothing.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::time::Duration;

use super::group::find_group;

/// Lists a directory's numeric entries.
pub(super) fn list_numeric_entries(dir: &str) -> Vec<u32> {
    std::fs::read_dir(dir)
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
        .collect()
}

/// Lists each process and its group. Empty without `/proc`.
pub fn list_processes() -> impl Iterator<Item = (u32, u32)> {
    let processes = list_numeric_entries("/proc").into_iter();
    processes.filter_map(|id| Some((id, find_group(id)?)))
}

/// Lists each process in these `groups`, and its group.
pub fn list_members(groups: &[u32]) -> impl Iterator<Item = (u32, u32)> {
    list_processes().filter(|(_, group)| groups.contains(group))
}

/// The state of each of a process's threads, as the letter that `ps` shows.
pub(super) fn list_thread_states(process: u32) -> String {
    let threads = list_numeric_entries(&format!("/proc/{process}/task"));
    let read_state = |thread| {
        let stat = std::fs::read_to_string(format!("/proc/{process}/task/{thread}/stat"));
        parse_state(&stat.ok()?)
    };
    threads.into_iter().filter_map(read_state).collect()
}

/// Extracts the state from a `stat` file.
fn parse_state(stat: &str) -> Option<char> {
    let (_, rest) = stat.rsplit_once(')')?;
    rest.trim_start().chars().next()
}

/// How long a thread has spent running, and waiting for a CPU to run on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct ThreadTimes {
    pub ran: Duration,
    pub waited: Duration,
}

/// Parses a `schedstat` file, which starts with both times in nanoseconds.
fn parse_times(schedstat: &str) -> Option<ThreadTimes> {
    let mut numbers = schedstat.split(' ');
    let ran = Duration::from_nanos(numbers.next()?.parse().ok()?);
    let waited = Duration::from_nanos(numbers.next()?.parse().ok()?);
    Some(ThreadTimes { ran, waited })
}

/// Whether the OS says how long a thread waits for a CPU. macOS and gVisor do not, and a Linux that
/// keeps no such statistics may show only zeros.
pub(super) fn reports_waits() -> bool {
    std::fs::read_to_string("/proc/self/schedstat").is_ok_and(|text| text.trim() != "0 0 0")
}

/// Reads a thread's `schedstat` file.
pub(super) fn read_times(path: &str) -> Option<ThreadTimes> {
    reread_times(&File::open(path).ok()?)
}

/// Reads a `schedstat` file that is open already, in a single system call.
pub(super) fn reread_times(schedstat: &File) -> Option<ThreadTimes> {
    let mut bytes = [0; 64];
    let count = schedstat.read_at(&mut bytes, 0).ok()?;
    parse_times(str::from_utf8(&bytes[..count]).ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Other tests ask this function whether to skip, so this one never skips.
    #[test]
    fn waits_are_reported_exactly_if_the_kernel_times_threads() {
        // The kernel updates a thread's times when it gives up the CPU.
        std::thread::sleep(Duration::from_millis(1));
        let times = read_times("/proc/thread-self/schedstat");
        assert_eq!(reports_waits(), times.is_some_and(|it| !it.ran.is_zero()));
    }

    #[test]
    fn parses_proc_files_with_any_process_name() {
        let stat = "4711 (a node) of (mine)) S 1 4700 4700 0 -1";
        assert_eq!(parse_state(stat), Some('S'));
        assert_eq!(parse_state("nonsense"), None);
        let [ran, waited] = [1_200_345, 88_000].map(Duration::from_nanos);
        let expected = ThreadTimes { ran, waited };
        assert_eq!(parse_times("1200345 88000 17\n"), Some(expected));
        assert_eq!(parse_times(""), None);
    }
}
