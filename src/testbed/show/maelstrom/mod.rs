//! The results of a run as Maelstrom writes them, for the scripts and habits around it.
//!
//! | file | content |
//! |---|---|
//! | `results.edn` | the results, with Maelstrom's keys and line breaks |
//! | `history.txt`, `history.edn` | the clients' operations |
//! | `jepsen.log` | the printed report, the results, and the verdict |

mod edn;
mod history;
mod results;
mod statistics;

use std::fs;
use std::io;
use std::path::Path;

use crate::run::result::{RunResult, Validity};
use edn::Edn;
use statistics::Statistics;

/// The last line of a valid run. Fly.io's texts tell everybody to look for it.
const VALID: &str = "Everything looks good! ヽ(‘ー`)ノ";
/// The last line of a run that is not valid.
pub const INVALID: &str = "Analysis invalid! (ﾉಥ益ಥ）ﾉ ┻━┻";
/// The last line of a run that no checker could decide.
const UNDECIDED: &str = "Errors occurred during analysis, but no anomalies found. ಠ~ಠ";

/// The line with which Maelstrom ends its output after a run with this result.
pub fn last_line(result: &RunResult) -> &'static str {
    match result.validity {
        Validity::Undecided => UNDECIDED,
        _ if result.exits_successfully() => VALID,
        _ => INVALID,
    }
}

/// Writes the files to the run's folder. `report` is the text that the run prints.
///
/// # Errors
///
/// An error of the file system.
pub fn write(result: &RunResult, report: &str, folder: &Path) -> io::Result<()> {
    let mut statistics = Statistics::new(result.options.workload, &result.verdict);
    let is_complete = history::write(result.options.clients(), folder, |index, op, details| {
        statistics.handle_event(index, op, details);
    })?;
    if !is_complete && !matches!(statistics, Statistics::Set(_)) {
        // Without the final polls, many messages would seem to be unseen.
        statistics = Statistics::Other;
    }
    let results = results::results(result, &statistics).page();
    let verdict = last_line(result);
    fs::write(
        folder.join("jepsen.log"),
        format!("{report}{results}\n\n{verdict}\n"),
    )?;
    // Scripts wait for this file, so it comes last.
    fs::write(folder.join("results.edn"), results)
}
