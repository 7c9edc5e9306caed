//! The list of runs. It is both `store/index.html` and the front page of `serve`.
//!
//! All links are relative, so they work from disk and under a proxy's path prefix. File names are
//! user input, so they are escaped.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::time::Duration;

use hubcast::json::Json;

use super::entry::{Entry, Status};
use super::eviction::{Kind, name_of};
use super::listing::Listed;
use super::{MAELSTROM_LOG, listing, reconstruct, timestamp};
use crate::recording::{HISTORY, MESSAGES, cleanup};
use crate::report::style::{STYLESHEET, header};
use crate::report::summary::format_messages;
use crate::run::result::{Outcome, ratio};
use crate::support::args::caller;
use crate::support::files;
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
const FILES: [(&str, &str); 8] = [
    ("story.svg", "picture"),
    ("frontier.svg", "plot"),
    ("timeline.html", "timeline"),
    ("messages.svg", "messages"),
    ("results.edn", "results"),
    ("history.txt", "history"),
    ("node-logs", "logs"),
    (MAELSTROM_LOG, "Maelstrom's log"),
];

/// A column that shows a figure from `results.json`.
struct Column {
    heading: &'static str,
    /// `None` if the results lack the figure.
    format: fn(&Json<'_>) -> Option<String>,
    /// Whether the figure needs the steady reads of a test, which a story lacks.
    needs_reads: bool,
}

const FIGURES: [Column; 4] = [
    Column {
        heading: "Operations",
        format: |results| Some(results.get("ops")?.as_count()?.to_string()),
        needs_reads: false,
    },
    Column {
        heading: "Msgs/op",
        format: format_messages_per_op,
        needs_reads: false,
    },
    Column {
        heading: "Median latency",
        format: |results| format_latency(results, "p50"),
        needs_reads: true,
    },
    Column {
        heading: "Max latency",
        format: |results| format_latency(results, "p100"),
        needs_reads: true,
    },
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
    // Concurrent runs recognise the file by its title, so it is never empty.
    if !path.exists() {
        return files::write_whole(&path, render(store, "").as_bytes());
    }

    let mut file = File::options().write(true).open(path)?;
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
    let mut names: Vec<String> = files::entries(directory)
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
        let figures = FIGURES.map(|column| format!("<th class=\"n\">{}", column.heading));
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

/// Each run's path under `store` and its entry, newest first. The parts of one `challenges` run
/// stay together, in the order of their names.
pub(super) fn find_runs(store: &Path) -> Vec<(String, Entry)> {
    let mut paths = Vec::new();
    for name in names(store) {
        add_runs(store, &name, 0, &mut paths);
    }

    let listed = listing::read(store);
    let with_entry = |run: String| {
        let entry = read_entry(store, &run, &listed);
        (run, entry)
    };
    let mut runs: Vec<_> = paths.into_iter().map(with_entry).collect();

    let mut newest = BTreeMap::<String, Duration>::new();
    for (run, entry) in &runs {
        let started = newest.entry(group_of(run).into()).or_default();
        *started = entry.started.max(*started);
    }
    runs.sort_by_key(|(run, _)| Reverse(newest[group_of(run)]));
    runs.truncate(MAX_RUNS);
    runs
}

fn read_entry(store: &Path, run: &str, listed: &BTreeMap<String, Listed>) -> Entry {
    Entry::read(&store.join(run)).unwrap_or_else(|| reconstruct::entry(store, run, listed.get(run)))
}

/// The directory of all the runs that were started together with this one.
fn group_of(run: &str) -> &str {
    match run.rsplit_once('/') {
        Some((parent, _)) if name_of(run) == "challenges" => parent,
        _ => run,
    }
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

/// Renders the table row for `run`, a path under `store`. `base` is the relative URL of `store`.
/// Only hubcast's own runs have a `results.json`, and so figures.
fn row(store: &Path, base: &str, run: &str, entry: &Entry) -> String {
    let dir = store.join(run);
    let dir_url = format!("{base}{run}/");
    let results = fs::read(dir.join("results.json")).unwrap_or_default();
    let results = Json::parse(&results).unwrap_or(Json::Null);

    let title = if dir.join("report.html").exists() {
        link(&format!("{dir_url}report.html"), &entry.command)
    } else {
        format!("<b>{}</b>", escape_html(&entry.command))
    };
    let command = if is_evicted(&dir) {
        render_eviction(run, entry)
    } else {
        entry
            .command_line
            .as_deref()
            .map(render_command)
            .unwrap_or_default()
    };
    let setup = escape_html(&describe_setup(&dir, run, entry, &results));
    let status = render_status(&entry.status);
    let kind = Kind::of(name_of(run));
    let figures = FIGURES.map(|column| figure_cell(&column, kind, &results));
    let figures = figures.concat();
    let started = timestamp::format_readable(entry.started);
    let files = file_links(&dir, &dir_url).join(" ");

    format!(
        "<tr><td class=\"run\">{title}<div class=\"soft small\">{setup}</div>{command}\
         <td class=\"verdict\">{status}{figures}\
         <td class=\"started\">{started}<td class=\"files\">{files}\n"
    )
}

/// Whether `dir` is one of hubcast's runs, and has lost its recording.
fn is_evicted(dir: &Path) -> bool {
    let has = |name| dir.join(name).exists();
    let is_ours = (has(cleanup::ENTRY) || has("results.json")) && !has(MAELSTROM_LOG);
    let has_results = has("results.json") || has("results.edn") || has("frontier.svg");
    is_ours && has_results && !(has(MESSAGES) && has(HISTORY))
}

/// HTML that says what has become of `run`, a path under `store`; `None` unless it was evicted.
pub fn describe_eviction(store: &Path, run: &str) -> Option<String> {
    let entry =
        is_evicted(&store.join(run)).then(|| read_entry(store, run, &listing::read(store)))?;
    Some(render_eviction(run, &entry))
}

/// Says that a run's recording was deleted, and how to repeat the run.
fn render_eviction(run: &str, entry: &Entry) -> String {
    let short = caller::adapt_text("./run.sh ") + &entry.command;
    let is_complete = Kind::of(name_of(run)) != Kind::Test || name_of(run) == "frontier";
    let (advice, command) = match &entry.command_line {
        Some(command) => ("To repeat the run:", command),
        None if is_complete => ("To repeat the run:", &short),
        None => ("To repeat the run, add its options to:", &short),
    };

    let command = render_command(command);
    format!("<div class=\"evicted\">The recording was deleted. {advice}</div>{command}")
}

fn render_command(command: &str) -> String {
    format!("<code class=\"repeat\">{}</code>", escape_html(command))
}

/// Renders a run's cell in this column. It holds a dash if the run has no such figure.
fn figure_cell(column: &Column, kind: Kind, results: &Json<'_>) -> String {
    let figure = (column.format)(results).filter(|_| kind == Kind::Test || !column.needs_reads);
    let Some(figure) = figure else {
        return "<td class=\"n none\">&ndash;".into();
    };
    format!("<td class=\"n\" data-label=\"{}\">{figure}", column.heading)
}

/// Divides the counts, because `msgs_per_op` is already rounded. That field only says whether the
/// run has this figure.
fn format_messages_per_op(results: &Json<'_>) -> Option<String> {
    results.get("msgs_per_op").filter(|it| **it != Json::Null)?;

    let messages = results.get("server_messages")?.get("total")?.as_count()?;
    let ops = results.get("ops")?.as_count()?;
    ratio(messages, ops).map(format_messages)
}

fn format_latency(results: &Json<'_>, quantile: &str) -> Option<String> {
    let time = results
        .get("stable_latency_ms")?
        .get(quantile)?
        .as_count()?;
    Some(format!("{time} ms"))
}

/// Links to those of the [`FILES`] that a run has, and then to its directory.
fn file_links(dir: &Path, dir_url: &str) -> Vec<String> {
    let mut links = Vec::new();
    for (file, text) in FILES {
        // The real Maelstrom keeps its own `store` inside the run's directory.
        for path in [file.to_owned(), format!("store/latest/{file}")] {
            if dir.join(&path).exists() {
                links.push(link(&format!("{dir_url}{path}"), text));
            }
        }
    }
    links.push(link(dir_url, "all"));
    links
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
        Status::Verdict(label) if label == Outcome::Pass.label() => ("badge", label.as_str()),
        Status::Verdict(label) if label == Outcome::Fail.label() => ("badge bad", label.as_str()),
        Status::Verdict(label) => ("badge inconclusive", label.as_str()),
    };
    format!("<span class=\"{class}\">{}</span>", escape_html(text))
}
