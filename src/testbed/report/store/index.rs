//! The list of runs. It is both `store/index.html` and the front page of `serve`.
//!
//! All links are relative, so they work from disk and under a proxy's path prefix. File names are
//! user input, so they are escaped.

use std::cmp::Reverse;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

use hubcast::json::Json;

use super::entry::{Entry, Status};
use super::eviction::{Kind, name_of};
use super::{MAELSTROM_LOG, listing, reconstruct, timestamp};
use crate::recording::cleanup;
use crate::report::style::{STYLESHEET, header};
use crate::run::result::Outcome;
use crate::support::args::caller;
use crate::support::html::escape_html;
use crate::support::words::plural;

/// The maximum number of runs in the list.
const MAX_RUNS: usize = 1000;

/// A directory with any of these files is a run.
const RUN_FILES: [&str; 5] = [
    cleanup::ENTRY,
    "results.edn",
    "history.txt",
    "messages.jsonl",
    MAELSTROM_LOG,
];

/// Files to link to for each run, if they exist.
const FILES: [(&str, &str); 6] = [
    ("timeline.html", "timeline"),
    ("messages.svg", "messages"),
    ("results.edn", "results"),
    ("history.txt", "history"),
    ("node-logs", "logs"),
    (MAELSTROM_LOG, "Maelstrom's log"),
];

/// The numeric columns: heading, path in `results.json`, decimals and unit.
const FIGURES: [(&str, &[&str], usize, &str); 4] = [
    ("Operations", &["ops"], 0, ""),
    ("Msgs/op", &["msgs_per_op"], 2, ""),
    ("Median latency", &["stable_latency_ms", "p50"], 0, " ms"),
    ("Max latency", &["stable_latency_ms", "p100"], 0, " ms"),
];

/// Rewrites `store/index.html` to list the current runs.
///
/// # Errors
///
/// If the file cannot be written.
pub(super) fn write(store: &Path) -> io::Result<()> {
    let Some(path) = super::index_path(store) else {
        return Ok(());
    };
    // Concurrent runs recognise the file by its title, so it is never emptied.
    let mut file = File::options()
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)?;
    // Some file systems have no locks.
    let _ = file.lock();
    let page = render(store, "");
    file.write_all(page.as_bytes())?;
    file.set_len(page.len() as u64)
}

/// Returns a complete HTML page. `subtitle` is plain text, `navigation` and `content` are HTML.
pub fn page(subtitle: &str, navigation: &str, content: &str) -> String {
    format!(
        "<!DOCTYPE html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <link rel=\"icon\" href=\"data:,\">\n<title>hubcast: {}</title>\n\
         <style>\n{STYLESHEET}{}</style>\n{}<main><section>\n{content}</section></main>\n",
        escape_html(subtitle),
        include_str!("index.css"),
        header("hubcast", subtitle, navigation),
    )
}

/// Returns a link to a relative path.
pub fn link(path: &str, text: &str) -> String {
    let encode = |byte: u8| {
        if byte.is_ascii_alphanumeric() || b"-_.~/".contains(&byte) {
            char::from(byte).to_string()
        } else {
            format!("%{byte:02X}")
        }
    };
    let url: String = path.bytes().map(encode).collect();
    format!("<a href=\"{url}\">{}</a>", escape_html(text))
}

/// The names in a directory, sorted. Names that are not UTF-8 are left out.
pub fn names(directory: &Path) -> Vec<String> {
    let mut names: Vec<String> = cleanup::entries(directory)
        .filter_map(|entry| entry.file_name().into_string().ok())
        .collect();
    names.sort();
    names
}

/// Returns the page that lists the runs, newest first. `base` is the relative URL of `store`:
/// empty, or ending in a slash.
pub fn render(store: &Path, base: &str) -> String {
    let rows: String = find_runs(store)
        .iter()
        .map(|(run, entry)| row(store, base, run, entry))
        .collect();
    let content = if rows.is_empty() {
        format!(
            "<p>There are no runs in {}/ yet. Try <code>{}</code>, and add <code>--bin</code> with \
             the path of your node to test that.",
            escape_html(&store.display().to_string()),
            escape_html(&caller::adapt_text("./run.sh test -w echo"))
        )
    } else {
        let figures = FIGURES.map(|(heading, ..)| format!("<th class=\"n\">{heading}"));
        format!(
            "<table class=\"runs\">\n<thead><tr><th>Command<th>Verdict{}<th>Started<th>Files\n\
             <tbody>\n{rows}</table>\n\
             <p class=\"soft small\">Newest first. Latency is the stable latency: the time until every \
             read returns a value. {}",
            figures.concat(),
            link(&format!("./{base}"), "Browse all files")
        )
    };
    page("all runs", "", &content)
}

/// Each run's path under `store` and its entry, newest first.
fn find_runs(store: &Path) -> Vec<(String, Entry)> {
    let mut paths = Vec::new();
    for name in names(store) {
        add_runs(store, &name, 0, &mut paths);
    }

    let listed = listing::read(store);
    let with_entry = |run: String| {
        let entry = Entry::read(&store.join(&run))
            .unwrap_or_else(|| reconstruct::entry(store, &run, listed.get(&run)));
        (run, entry)
    };
    let mut runs: Vec<_> = paths.into_iter().map(with_entry).collect();

    runs.sort_by_key(|(_, entry)| Reverse(entry.started));
    runs.truncate(MAX_RUNS);
    runs
}

/// Adds the runs at `path`: the directory itself or, for a series, its subdirectories.
fn add_runs(store: &Path, path: &str, depth: usize, runs: &mut Vec<String>) {
    let dir = store.join(path);
    // `latest` is a link to a run that has its own row.
    if dir.is_symlink() || !dir.is_dir() {
        return;
    }
    if RUN_FILES.iter().any(|file| dir.join(file).exists()) {
        runs.push(path.to_owned());
    } else if depth < 2 {
        for name in names(&dir) {
            add_runs(store, &format!("{path}/{name}"), depth + 1, runs);
        }
    }
}

/// Renders a run's table row. Only hubcast's own runs have metrics.
fn row(store: &Path, base: &str, run: &str, entry: &Entry) -> String {
    let dir = store.join(run);
    let results = fs::read(dir.join("results.json")).unwrap_or_default();
    let results = Json::parse(&results).unwrap_or(Json::Null);
    let link = |file: &str, text: &str| link(&format!("{base}{run}/{file}"), text);
    let report = Some("report.html").filter(|file| dir.join(file).exists());

    let figures = FIGURES.map(|(heading, path, decimals, unit)| {
        let figure = path.iter().try_fold(&results, |json, key| json.get(key));
        match figure.and_then(|figure| figure.to_string().parse::<f64>().ok()) {
            Some(figure) => {
                format!("<td class=\"n\" data-label=\"{heading}\">{figure:.decimals$}{unit}")
            }
            None => "<td class=\"n none\">&ndash;".into(),
        }
    });
    let files = FILES
        .into_iter()
        .flat_map(|(file, text)| [file.into(), format!("store/latest/{file}")].map(|it| (it, text)))
        .filter(|(file, _)| dir.join(file).exists())
        .chain([(String::new(), "all")])
        .map(|(file, text)| link(&file, text));

    format!(
        "<tr><td class=\"run\">{}<div class=\"soft small\">{}</div><td class=\"verdict\">{}{}\
         <td class=\"started\">{}<td class=\"files\">{}\n",
        link(report.unwrap_or_default(), &entry.command),
        escape_html(&describe_setup(&dir, run, entry, &results)),
        render_status(&entry.status),
        figures.concat(),
        timestamp::format_readable(entry.started),
        files.collect::<Vec<_>>().join(" ")
    )
}

/// A run's program, cluster size, seed and clock, where known, and whether it was repeated.
fn describe_setup(dir: &Path, run: &str, entry: &Entry, results: &Json<'_>) -> String {
    let mut parts = Vec::from_iter(entry.program.clone());
    let nodes = results.get("nodes").and_then(Json::as_count);
    parts.extend(nodes.map(|nodes| plural(nodes as usize, "node")));

    if Kind::of(name_of(run)) == Kind::Story {
        parts.push("story".into());
    } else if dir.join(MAELSTROM_LOG).exists() {
        parts.push("on Maelstrom".into());
    } else if let Some(seed) = results.get("seed") {
        parts.push(format!("seed {seed}"));
    }
    if results.get("virtual") == Some(&Json::Bool(true)) {
        parts.push("virtual".into());
    }
    if cleanup::strip_attempt(run) != run {
        parts.push("first attempt".into());
    }
    parts.join(", ")
}

/// Renders a run's status as HTML.
fn render_status(status: &Status) -> String {
    let (class, text) = match status {
        Status::Running => ("soft", "running or interrupted"),
        Status::Session => ("soft", "session"),
        Status::Finished => ("soft", "finished"),
        Status::Interrupted => ("soft", "interrupted"),
        Status::Verdict(label) if label == Outcome::Pass.label() => ("badge", &**label),
        Status::Verdict(label) if label == Outcome::Fail.label() => ("badge bad", &**label),
        Status::Verdict(label) => ("badge inconclusive", &**label),
    };
    format!("<span class=\"{class}\">{}</span>", escape_html(text))
}
