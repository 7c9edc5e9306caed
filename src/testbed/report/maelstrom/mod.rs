//! Writes a run's results in Maelstrom's formats, so that existing scripts and workflows work.
//!
//! | file | content |
//! |---|---|
//! | `results.edn` | the results, with Maelstrom's keys and line breaks |
//! | `history.txt`, `history.edn` | the clients' operations, and the faults |
//! | `jepsen.log` | the same with the time of day, then the printed report, the results, and the verdict |

mod edn;
mod history;
mod nemesis;
mod results;
mod statistics;

use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

use crate::explain::ExplainedRun;
use crate::report::store::timestamp;
use crate::run::result::Validity;
use crate::support::own_files::{self, GrowingFile};
use crate::support::terminal::strip_controls;
use edn::Edn;
use statistics::Statistics;

const LOG: &str = "jepsen.log";

/// The last line of a valid run. Fly.io's instructions tell everyone to look for it.
const VALID: &str = "Everything looks good! ヽ(‘ー`)ノ";
/// The last line of an invalid run.
pub const INVALID: &str = "Analysis invalid! (ﾉಥ益ಥ）ﾉ ┻━┻";
/// The last line when the checkers reach no verdict.
const UNDECIDED: &str = "Errors occurred during analysis, but no anomalies found. ಠ~ಠ";

/// Maelstrom's name for a kind of operation, which it calls a function (`:f`).
pub fn function_name(kind: &str) -> &str {
    match kind {
        // A `kafka` client picks its keys and asks where to start.
        "list_committed_offsets" => "assign",
        _ => kind,
    }
}

/// The line that Maelstrom would print last for this result.
pub fn last_line(result: &ExplainedRun) -> &'static str {
    match result.validity() {
        Validity::Undecided => UNDECIDED,
        _ if result.exits_successfully() => VALID,
        _ => INVALID,
    }
}

/// The line in which Jepsen tells its console where `results.edn` is.
pub fn announce_results(path: &Path) -> String {
    let time = timestamp::format_for_log(timestamp::now());
    let path = std::path::absolute(path).unwrap_or(path.into());
    let (time, path) = (time.trim_end_matches("{GMT}"), path.display());
    format!("INFO [{time}] jepsen results - jepsen.store Wrote {path}")
}

/// Writes the files to the run's directory. `report` is the text that the run prints.
///
/// # Errors
///
/// If a file cannot be read or written.
pub fn write(result: &ExplainedRun, report: &str, dir: &Path) -> io::Result<()> {
    let mut statistics = Statistics::new(result.options.workload, &result.verdict);
    let (options, started) = (&result.options, result.counts.started);
    let is_complete = history::write(options, started, dir, |index, op, details| {
        statistics.handle_event(index, op, details);
    })?;
    if !is_complete && !matches!(statistics, Statistics::Set(_)) {
        // Without the final polls, many messages would seem to be unseen.
        statistics = Statistics::Other;
    }
    let results = results::results(result, &statistics).pretty();
    let verdict = if result.has_verdict() {
        last_line(result)
    } else {
        ""
    };
    append_to_log(dir, &format!("{report}{results}\n\n{verdict}"))?;
    // Scripts wait for this file, so it comes last.
    own_files::write(dir, "results.edn", &results)
}

/// Writes the files of a run that a node aborted: its operations so far, and the `reason` at the
/// end of the log. As in Maelstrom, there is no `results.edn`.
///
/// # Errors
///
/// If a file cannot be read or written.
pub fn write_abort(result: &ExplainedRun, reason: &str, dir: &Path) -> io::Result<()> {
    // Scripts print the tail of the log, so it gets the reason even if the history is unreadable.
    let history = history::write(&result.options, result.counts.started, dir, |_, _, _| ());
    append_to_log(dir, reason)?;
    history.map(drop)
}

fn append_to_log(dir: &Path, text: &str) -> io::Result<()> {
    let log = File::options()
        .create(true)
        .append(true)
        .open(own_files::claim(dir, LOG)?)?;
    writeln!(GrowingFile(log), "{}", strip_controls(text))
}
