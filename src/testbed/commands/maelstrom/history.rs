//! Reads from Maelstrom's operations what its totals omit: why they failed, and which nodes answered
//! a final read.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;

use hubcast::json::Json;

use super::{edn, rejected};
use crate::recording::event::text_of;
use crate::run::options::Options;
use crate::support::words::abridge;
use crate::workloads::Profile;

/// The findings in `history.edn`.
#[derive(Debug, Default)]
pub struct History {
    /// For each `:f`, the first operation that timed out, the first with any other exception, and
    /// the first with only an error.
    pub failures: Vec<Json<'static>>,
    /// For each `:f` with an error, how many operations timed out.
    pub timeouts: BTreeMap<String, u64>,
    /// For each `:f` with an error, how many replies Maelstrom rejected.
    pub rejections: BTreeMap<String, u64>,
    /// Whether one of those was the reply to a final read.
    pub has_rejected_final_reply: bool,
    /// The nodes whose final read succeeded; `None` if no operation is marked as final.
    pub final_readers: Option<Vec<String>>,
}

impl History {
    /// Reads the file, which has one operation per line. A missing file has no findings.
    pub fn read(options: &Options, path: &Path) -> History {
        let mut history = History::default();
        let Ok(file) = File::open(path) else {
            return history;
        };

        for line in BufReader::new(file).lines().map_while(Result::ok) {
            let is_relevant = line.contains(":error ") || line.contains(":final? true");
            if is_relevant && let Some(operation) = edn::parse(&line) {
                history.add_failure(&operation);
                history.add_final_read(options, &operation);
            }
        }
        history
    }

    fn add_failure(&mut self, operation: &Json<'_>) {
        let is_alike = |other: &Json<'_>| {
            text_of(other, "f") == text_of(operation, "f")
                && other.get("exception").is_some() == operation.get("exception").is_some()
                && has_timed_out(other) == has_timed_out(operation)
        };
        if operation.get("error").is_none() {
            return;
        }

        let function = text_of(operation, "f");
        let is_rejected = rejected::is_in_operation(operation);
        *self.timeouts.entry(function.into()).or_default() += u64::from(has_timed_out(operation));
        *self.rejections.entry(function.into()).or_default() += u64::from(is_rejected);
        self.has_rejected_final_reply |= is_rejected && operation.get("final?").is_some();

        if !self.failures.iter().any(is_alike) {
            self.failures.push(operation.to_static());
        }
    }

    fn add_final_read(&mut self, options: &Options, operation: &Json<'_>) {
        if operation.get("final?").is_none() {
            return;
        }

        let readers = self.final_readers.get_or_insert_default();
        if text_of(operation, "type") == "ok"
            && let Some(process) = operation.get("process").and_then(Json::as_count)
        {
            // A replaced client's number goes up by the number of clients.
            let client = process as usize % options.clients();
            readers.push(options.node_ids().swap_remove(client % options.nodes.count));
        }
    }

    fn failures_of(&self, function: &str) -> impl Iterator<Item = &Json<'static>> {
        self.failures
            .iter()
            .filter(move |operation| text_of(operation, "f") == function)
    }

    /// Describes a reply to this kind of operation that Maelstrom rejected.
    pub fn describe_rejection(&self, function: &str, profile: Profile) -> Option<String> {
        self.failures_of(function)
            .find_map(|operation| rejected::describe_in_operation(operation, profile))
    }

    /// Describes the first error of this kind of operation, other than a rejected reply.
    pub fn describe_error(&self, function: &str) -> Option<String> {
        let mut failures = self
            .failures_of(function)
            .filter(|it| !rejected::is_in_operation(it));
        let (operation, error) = failures.find_map(|it| Some((it, it.get("error")?)))?;
        Some(if has_timed_out(operation) {
            "the first failure was a timeout".into()
        } else {
            format!("the first error was {}", abridge(error))
        })
    }
}

/// Whether an operation's error is a timeout. The clients of counters and sets do not catch one, so
/// Jepsen records the exception's message instead of `:net-timeout`.
fn has_timed_out(operation: &Json<'_>) -> bool {
    matches!(
        text_of(operation, "error"),
        "net-timeout" | "indeterminate: Client read timeout"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_are_counted_in_both_of_maelstroms_forms() {
        let mut history = History::default();
        for error in [
            "\"indeterminate: Client read timeout\"",
            ":net-timeout",
            "[:crash \"timeout\"]",
        ] {
            let line = format!("{{:type :info, :f :add, :error {error}}}");
            history.add_failure(&edn::parse(&line).unwrap());
        }

        assert_eq!(history.timeouts["add"], 2);
        let first = history.describe_error("add");
        assert_eq!(first.as_deref(), Some("the first failure was a timeout"));
    }
}
