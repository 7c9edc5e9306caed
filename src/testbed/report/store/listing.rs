//! The list of reports in `store/runs.js`, one per line. It is valid JavaScript, because reports
//! from older versions load it as a script. If `runs.js` is somebody else's file, `hubcast-runs.js`
//! is used instead.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Seek, Write};
use std::path::{Path, PathBuf};

use hubcast::json::Json;

/// The prefix of a run entry.
pub(super) const RUN: &str = "hubcastRun(\"";

/// The prefix of a report entry.
pub(super) const PAGE: &str = "hubcastPage(";

/// Records that the user has been warned about eviction.
pub(super) const WARNED: &str = "// Older runs are deleted.";

/// The first line of a new list.
const HEADER: &str = "// The runs that hubcast keeps here.";

/// How many bytes of a script's shebang line are read.
const MAX_FIRST_LINE: u64 = 256;

/// The list entry for a run, or for part of one, such as a challenge.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Listed {
    /// `PASS`, `INCONCLUSIVE`, `FAIL` or `INTERRUPTED`; empty for a story, which has no verdict.
    pub verdict: String,
    /// The node program; empty for stories and entries from older versions.
    pub program: String,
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
    let is_usable = |path: &PathBuf| path.symlink_metadata().is_err() || is_list(path);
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
    let mut list = File::options()
        .read(true)
        .append(true)
        .create(true)
        .open(path)?;
    if list.metadata()?.len() == 0 {
        writeln!(list, "{HEADER}")?;
        list.rewind()?;
    }
    Ok(list)
}

/// Formats the entry for `page`, a path under `store`.
pub fn line(page: &str, listed: &Listed) -> String {
    let text = |text: &str| Json::String(text.to_owned().into()).to_string();
    let [page, verdict, program] = [page, &listed.verdict, &listed.program].map(text);
    if listed.program.is_empty() {
        format!("{PAGE}{page}, {verdict});")
    } else {
        format!("{PAGE}{page}, {verdict}, {program});")
    }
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
    let arguments = line.strip_prefix(PAGE)?.strip_suffix(");")?;
    let arguments = format!("[{arguments}]");
    let json = Json::parse(arguments.as_bytes()).ok()?;
    let mut strings = json.as_array()?.iter().filter_map(Json::as_str);
    let (dir, _) = strings.next()?.rsplit_once('/')?;
    let mut next = || strings.next().unwrap_or_default().to_owned();
    let (verdict, program) = (next(), next());
    Some((dir.to_owned(), Listed { verdict, program }))
}

/// A program's display name. A script without an extension also shows its interpreter: `echo
/// (python3)`. `None` means hubcast.
pub fn describe_program(path: Option<&Path>) -> String {
    let Some(path) = path else {
        return "hubcast".into();
    };
    let name = path.file_name().unwrap_or(path.as_os_str()).display();
    match find_interpreter(path).filter(|_| path.extension().is_none()) {
        Some(interpreter) => format!("{name} ({interpreter})"),
        None => name.to_string(),
    }
}

/// A script's shebang interpreter, such as `python3` for `#!/usr/bin/env python3`.
fn find_interpreter(path: &Path) -> Option<String> {
    let mut line = Vec::new();
    let file = File::open(path).ok()?.take(MAX_FIRST_LINE);
    BufReader::new(file).read_until(b'\n', &mut line).ok()?;
    let line = String::from_utf8(line).ok()?;
    let mut words = line.strip_prefix("#!")?.split_whitespace();
    let name = |word: &str| word.rsplit('/').next().unwrap_or_default().to_owned();
    let first = name(words.next()?);
    match first.as_str() {
        // env may have options before the program's name.
        "env" => words.find(|word| !word.starts_with('-')).map(name),
        _ => Some(first),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::in_scratch_dir;

    #[test]
    fn parses_current_and_legacy_entries() {
        let listed = |verdict: &str, program: &str| Listed {
            verdict: verdict.into(),
            program: program.into(),
        };
        let run = "echo/20261218T051822.123Z";
        let current = listed("FAIL", "my \"node\".py");
        let line = line(&format!("{run}/report.html"), &current);
        assert_eq!(parse(&line), Some((run.into(), current)));
        let older = "hubcastPage(\"echo/20261218T051822.123Z/report.html\", \"PASS\");";
        assert_eq!(parse(older), Some((run.into(), listed("PASS", ""))));
    }

    #[test]
    fn a_script_without_an_extension_is_listed_with_its_interpreter() {
        in_scratch_dir(|dir| {
            fs::create_dir_all(dir).unwrap();
            for (name, first, expected) in [
                ("echo", "#!/usr/bin/env -S python3 -u", "echo (python3)"),
                ("node", "#! /bin/sh", "node (sh)"),
                ("node.py", "#!/usr/bin/env python3", "node.py"),
                ("binary", "\u{7f}ELF", "binary"),
            ] {
                let path = dir.join(name);
                fs::write(&path, format!("{first}\nprint()\n")).unwrap();
                assert_eq!(describe_program(Some(&path)), expected);
            }
        });
        assert_eq!(describe_program(None), "hubcast");
    }
}
