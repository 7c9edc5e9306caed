//! The list of hubcast's runs in `store/runs.js`, one per line. It is valid JavaScript, because
//! reports from older versions load it as a script. If `runs.js` is somebody else's file,
//! `hubcast-runs.js` is used instead.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use hubcast::json::Json;

use crate::support::files::{is_taken, write_whole};

/// The prefix of a run entry.
pub(super) const RUN: &str = "hubcastRun(\"";

/// The prefix of a report entry, which only older versions write.
pub(super) const PAGE: &str = "hubcastPage(";

/// A line with which an older version's list may begin.
const WARNED: &str = "// Older runs are deleted.";

/// The first line of a new list.
const HEADER: &str = "// The runs that hubcast keeps here.";

/// What an older version listed about a run, or about part of one, such as a challenge.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Listed {
    /// `PASS`, `INCONCLUSIVE`, `FAIL` or `INTERRUPTED`; `None` for a story, which has no verdict.
    pub verdict: Option<String>,
    /// The node program; `None` for stories and in the oldest lists.
    pub program: Option<String>,
}

/// The path of the list, which may not exist yet.
pub(super) fn path(store: &Path) -> PathBuf {
    let numbered = |number: u32| match number {
        0 => store.join("runs.js"),
        1 => store.join("hubcast-runs.js"),
        _ => store.join(format!("hubcast-runs-{number}.js")),
    };
    // Keep using an existing list, even if the user has since removed their `runs.js`.
    let existing = (0..2).map(numbered).find(|path| is_list(path));
    let is_usable = |path: &PathBuf| !is_taken(path) || is_list(path);
    existing
        .or_else(|| (0..).map(numbered).find(is_usable))
        .unwrap_or_default()
}

/// Whether hubcast wrote this file. Older versions wrote no header.
fn is_list(path: &Path) -> bool {
    let mut start = Vec::new();
    path.symlink_metadata().is_ok_and(|file| file.is_file())
        && File::open(path)
            .and_then(|file| file.take(HEADER.len() as u64).read_to_end(&mut start))
            .is_ok()
        && [HEADER, RUN, PAGE, WARNED]
            .iter()
            .any(|line| start.starts_with(line.as_bytes()))
}

/// Opens the list for reading and appending, creating it if needed.
pub(super) fn open(path: &Path) -> io::Result<File> {
    if !is_taken(path) {
        write_whole(path, format!("{HEADER}\n").as_bytes())?;
    }
    File::options().read(true).append(true).open(path)
}

/// The listed runs and parts of runs, keyed by their directory under `store`.
pub fn read(store: &Path) -> BTreeMap<String, Listed> {
    fs::read_to_string(path(store))
        .unwrap_or_default()
        .lines()
        .filter_map(parse)
        .collect()
}

fn parse(line: &str) -> Option<(String, Listed)> {
    let arguments = line.strip_circumfix(PAGE, ");")?;
    let arguments = format!("[{arguments}]");
    let json = Json::parse(arguments.as_bytes()).ok()?;
    let mut strings = json.as_array()?.iter().filter_map(Json::as_str);
    let (dir, _) = strings.next()?.rsplit_once('/')?;
    let mut next = || strings.next().filter(|it| !it.is_empty()).map(String::from);
    let (verdict, program) = (next(), next());
    Some((dir.to_owned(), Listed { verdict, program }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_entries_with_and_without_a_program() {
        let listed = |verdict: &str, program: Option<&str>| Listed {
            verdict: Some(verdict.into()),
            program: program.map(String::from),
        };
        let run = "echo/20261218T051822.123Z";
        let line = format!(r#"hubcastPage("{run}/report.html", "FAIL", "my \"node\".py");"#);
        let expected = listed("FAIL", Some("my \"node\".py"));
        assert_eq!(parse(&line), Some((run.into(), expected)));
        let older = "hubcastPage(\"echo/20261218T051822.123Z/report.html\", \"PASS\");";
        assert_eq!(parse(older), Some((run.into(), listed("PASS", None))));
    }
}
