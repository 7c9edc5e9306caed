//! A run's title, command line and directory.

use super::{Job, Options};
use crate::support::args::caller;
use crate::support::words::join;

impl Options {
    /// The run's title, such as `workload echo`.
    pub fn title(&self) -> String {
        match self.job {
            Job::Workload => format!("workload {}", self.workload.name()),
            Job::Test => format!("test -w {}", self.workload.name()),
            Job::Challenge(id) => format!("challenge {id}, {}", self.workload.name()),
            job if self.is_broadcast() => job.name().into(),
            job => format!("{} -w {}", job.name(), self.workload.name()),
        }
    }

    /// The run's command without the program's name or any settings, such as `test -w echo`.
    pub fn short_command(&self) -> String {
        match self.job {
            Job::Challenge(id) => format!("challenges --only {id}"),
            _ => self.title(),
        }
    }

    /// The command that reproduces the run, with its seed.
    pub fn command_line(&self) -> String {
        let mut words = vec![self.job.name()];
        match self.job {
            Job::Challenge(id) => words.extend(["--only", id]),
            Job::Workload => words.push(self.workload.name()),
            Job::Test => words.extend(["-w", self.workload.name()]),
            Job::Efficient | Job::Partition | Job::Crash => {}
        }
        words.extend(self.output.typed.iter().map(String::as_str));
        let seed = self.seed.to_string();
        words.extend(["--seed", &seed]);

        if !self.nodes.args.is_empty() {
            words.push("--");
            words.extend(self.nodes.args.iter().map(String::as_str));
        }
        caller::adapt_text("./run.sh ") + &join(words.into_iter().map(caller::quote), " ")
    }

    /// The `efficient` command with this run's program and typed options, and Maelstrom's quirks.
    pub fn efficient_with_quirks(&self) -> String {
        let mut options = self.clone();
        options.job = Job::Efficient;

        let typed = &mut options.output.typed;
        if let Some(at) = typed.iter().position(|word| word == "--quirks") {
            typed.drain(at..at + 2);
        }
        if let Some(at) = typed.iter().position(|word| word == "--bin") {
            typed[..at + 2].rotate_right(2);
        }
        typed.extend(["--quirks", "yes"].map(String::from));
        options.command_line()
    }

    /// The run's directory, relative to the store.
    pub fn directory(&self) -> String {
        match self.job {
            Job::Workload => format!("workload-{}", self.workload.name()),
            Job::Test => format!("test-{}", self.workload.name()),
            Job::Challenge(id) => format!("challenges/{id}"),
            job => job.name().into(),
        }
    }

    /// The names of the enabled fault types, joined by `separator`.
    pub fn fault_names(&self, separator: &str) -> String {
        join(self.faults.types.iter().map(|it| it.name()), separator)
    }

    /// The value of `--availability`; `None` if availability is not checked.
    pub fn availability_name(&self) -> Option<String> {
        match self.rules.availability {
            0.0 => None,
            1.0 => Some("total".into()),
            share => Some(share.to_string()),
        }
    }
}
