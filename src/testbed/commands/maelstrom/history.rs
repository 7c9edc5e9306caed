//! Reads from Maelstrom's operations what its totals omit: why they failed, and which nodes answered
//! a final read.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;

use hubcast::json::Json;
use hubcast::message::clip;

use super::{edn, rejected};
use crate::recording::event::text_of;
use crate::run::options::Options;
use crate::workloads::Profile;

/// The findings in `history.edn`.
#[derive(Debug, Default)]
pub struct History {
    /// For each `:f`, the first operation with an exception, and the first with only an error.
    pub failures: Vec<Json<'static>>,
    /// For each `:f` with an error, how many operations timed out.
    pub timeouts: BTreeMap<String, u64>,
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
        };
        let Some(error) = operation.get("error") else {
            return;
        };

        let function = text_of(operation, "f").into();
        let timeouts = self.timeouts.entry(function).or_default();
        if error.as_str() == Some("net-timeout") {
            *timeouts += 1;
        }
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

    /// Describes the first error of this kind of operation.
    pub fn describe_error(&self, function: &str) -> Option<String> {
        let error = self
            .failures_of(function)
            .find_map(|operation| operation.get("error"))?;
        Some(match error.as_str() {
            Some("net-timeout") => "the first failure was a timeout".into(),
            _ => format!("the first error was {}", clip(&error.to_string())),
        })
    }
}
