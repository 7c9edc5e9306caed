//! Finds out what became of a node that aborted the run, and words it for the user.
//!
//! The examination is destructive: it closes the node's stdin, signals it or kills it.

use super::Processes;
use super::hints::script_hint;
use super::process::End;
use crate::sim::nodes::cpu::{self, advise_flushing};
use crate::sim::nodes::stalls::describe_waits;
use crate::sim::nodes::{Host, Overdue, is_reply, locked, log_warnings, memory_limit};
use crate::support::words::duration;
use hubcast::json::Json;

impl Processes {
    /// Implements [`Host::exit_report`].
    pub(super) fn examine_failed_node(&mut self, index: usize, overdue: Option<Overdue>) -> String {
        let partial_line = self.partial_line(index);
        let node = &mut self.nodes[index];
        let has_output = locked(&node.pipes.partial_line).is_some();
        let is_running = node.pipes.is_stdout_open();

        let slowness = match overdue {
            Some(Overdue::Late(time)) => Some(format!(": it replied {} later", duration(time))),
            Some(Overdue::Busy) if !node.ignores_input() => Some(format!(
                ", or stuck in a loop: it was computing or waiting for a CPU{partial_line}"
            )),
            _ => None,
        };
        if is_running && let Some(slowness) = slowness {
            return self.examine_slow_node(index, &slowness);
        }
        if is_running && !has_output {
            return self.examine_silent_node(index, &partial_line);
        }

        let last_lines = node.last_log_lines(false);
        if is_running && overdue.is_some() {
            let reply = if overdue == Some(Overdue::Silent) && self.provoke_reply(index) {
                let advice = advise_flushing("flush each line", cpu::is_measurable());
                format!(" and replied only after its stdin was closed: {advice}")
            } else {
                String::new()
            };
            self.dump_goroutines_of(index..index + 1);
            let rest = last_lines + &self.log_hint(index) + &self.describe_goroutines(index);
            return format!("the process is still running{reply}{partial_line}{rest}");
        }

        self.end_and_describe(index, &partial_line, has_output)
    }

    /// Describes a node that needed more time. Its stdin stays open, because a reply after closing
    /// it would look as if it had been buffered.
    fn examine_slow_node(&mut self, index: usize, slowness: &str) -> String {
        let last_lines = self.nodes[index].last_log_lines(false) + &self.log_hint(index);
        let waits = describe_waits(&self.watch.stalls(), index);

        self.dump_goroutines_of(index..index + 1);
        let stuck = self.describe_goroutines(index);
        format!("the process is slow{slowness}{waits}{last_lines}{stuck}")
    }

    /// Finds out why a running node has never written to stdout.
    fn examine_silent_node(&mut self, index: usize, partial_line: &str) -> String {
        // Capture these lines before closing stdin, since any error after that is not the cause.
        let last_lines = self.nodes[index].last_log_lines(false) + &self.log_hint(index);
        if self.nodes[index].ignores_input() {
            let waits = describe_waits(&self.watch.stalls(), index);
            return format!(
                "the process is still running but has not read its stdin: it is slow to start \
                 (build it before the run) or never reads{waits}{last_lines}"
            );
        }

        // Output that appears only at EOF means that the node buffers its input or output.
        self.close_stdin_of(index..index + 1);
        let cause = if locked(&self.nodes[index].pipes.partial_line).is_some() {
            let advice = "read line by line, and flush each line";
            let advice = advise_flushing(advice, cpu::is_measurable());
            format!(" until its stdin was closed: {advice}")
        } else {
            ", even after its stdin was closed".into()
        };

        self.dump_goroutines_of(index..index + 1);
        let stuck = self.describe_goroutines(index);
        format!("the process is still running{partial_line}{cause}{last_lines}{stuck}")
    }

    /// Kills a node unless it has exited, and describes its status and the end of its stderr.
    fn end_and_describe(&mut self, index: usize, partial_line: &str, has_output: bool) -> String {
        let (mut end, has_ended) = match self.nodes[index].end() {
            End::Exited(status) => (status, true),
            End::Killed => ("the process is still running".into(), false),
        };

        let mut hints = self.log_hint(index);
        if !locked(&self.nodes[index].pipes.diagnosis).has_crash_site() {
            // The runtime may have detected a deadlock.
            hints += &self.describe_goroutines(index);
        }
        if has_ended && !has_output {
            // Perhaps the node could not find a file.
            end += &script_hint(&self.program);
            hints += &format!("\nits working directory was {}", self.dir.display());
        }
        if has_ended && let Some(limit) = memory_limit::describe() {
            // The Go, Java and JavaScript runtimes reserve gigabytes at startup.
            hints += &format!("\n{limit}");
        }

        end + partial_line + &self.nodes[index].last_log_lines(has_ended) + &hints
    }

    /// Lists where a node's goroutines are stuck, on lines of their own.
    fn describe_goroutines(&self, index: usize) -> String {
        let lines = locked(&self.nodes[index].pipes.diagnosis).stuck_goroutines(self.nodes.len());
        lines.iter().map(|line| format!("\n{line}")).collect()
    }

    /// A suffix that points to the node's log, unless it is empty.
    fn log_hint(&self, index: usize) -> String {
        let log = &self.logs[index];
        let has_lines = std::fs::metadata(log).is_ok_and(|file| file.len() > 0);
        if !has_lines {
            return String::new();
        }
        match log_warnings(&self.dir, &self.names[index..=index]).first() {
            Some(warning) => format!("\nlog: {}\n{warning}", log.display()),
            None => format!("\nfull log: {}", log.display()),
        }
    }

    /// Closes a node's stdin and returns whether it then writes a reply.
    fn provoke_reply(&mut self, index: usize) -> bool {
        let lines = self.close_stdin_of(index..index + 1);
        lines
            .iter()
            .filter(|(node, _)| *node == index)
            .any(|(_, line)| Json::parse(line).is_ok_and(|json| is_reply(&json)))
    }
}
