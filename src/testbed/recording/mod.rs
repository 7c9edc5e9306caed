//! The files that record a run. All later analysis is based on them.
//!
//! | file | content |
//! |---|---|
//! | `results.json` | the verdict and the measurements |
//! | `messages.jsonl` | every message and fault, and the testbed's own actions |
//! | `history.jsonl` | when each operation began and ended |
//! | `node-logs/n0.log` ... | each node's stderr; `n0.times` records when each line was read |
//! | `node-files/` | whatever the nodes write to their working directory |
//!
//! [`event`] defines the format of both `.jsonl` files. [`writer`] writes the events, [`stream`]
//! reads them back one at a time, and [`reader`] indexes a whole run. [`shown`] stores the results
//! of set reads, [`flood`] describes a flood of messages, and [`encoded`] decodes JSON inside
//! strings. [`cleanup`] deletes a run's files, and [`scratch`] provides temporary directories.
//!
//! Both the verdict and its explanation ask a recording these things: [`replay`] reruns the
//! workload's checker, [`story_end`] finds what a story's final reads lack, [`body_text`] quotes a
//! body, and [`known_format`] reads the full node's messages.

pub mod body_text;
pub mod cleanup;
mod encoded;
pub mod event;
pub mod flood;
pub mod known_format;
pub mod reader;
pub mod replay;
pub mod scratch;
pub mod shown;
pub mod story_end;
pub mod stream;
#[cfg(test)]
mod tests;
pub mod writer;

use std::path::Path;

use crate::nodes::NODE_FILES;

/// The log of a run's messages and faults.
pub const MESSAGES: &str = "messages.jsonl";

/// The log of client operations.
pub const HISTORY: &str = "history.jsonl";

/// The directory of the nodes' logs.
pub const NODE_LOGS: &str = "node-logs";

/// The full node's `--data-dir` for the run in `dir`.
pub fn data_dir(dir: &Path) -> String {
    dir.join(NODE_FILES).join("data").display().to_string()
}
