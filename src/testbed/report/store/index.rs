//! The list of runs. It is both `store/index.html` and the front page of `serve`.
//!
//! All links are relative, so they work from disk and under a proxy's path prefix. File names are
//! user input, so they are escaped.

use std::cmp::Reverse;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::Path;

use hubcast::json::Json;

use super::MAELSTROM_LOG;
use super::listing::{self, Listed};
use crate::recording::cleanup;
use crate::report::INTERRUPTED;
use crate::report::style::{STYLESHEET, header};
use crate::support::html::escape_html;
use crate::support::words::plural;

/// The maximum number of runs in the list.
const MAX_RUNS: usize = 1000;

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
    let mut runs = Vec::new();
    for name in names(store) {
        add_runs(store, &name, 0, &mut runs);
    }
    // A run's directory is named after its start time.
    let time = |run: &String| run.split('/').nth(1).unwrap_or_default().to_owned();
    runs.sort_by_cached_key(|run| (Reverse(time(run)), run.clone()));
    runs.truncate(MAX_RUNS);
    let listed = listing::read(store);
    let rows: String = runs
        .iter()
        .map(|run| row(store, base, run, listed.get(run)))
        .collect();
    let content = if rows.is_empty() {
        format!(
            "<p>There are no runs in {}/ yet. Try <code>hubcast test -w echo --bin PATH</code>.",
            escape_html(&store.display().to_string())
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

/// Adds the runs at `path`: the directory itself or, for a series, its subdirectories.
fn add_runs(store: &Path, path: &str, depth: usize, runs: &mut Vec<String>) {
    let dir = store.join(path);
    // `latest` is a link to a run that has its own row.
    if dir.is_symlink() || !dir.is_dir() {
        return;
    }
    if [
        "results.edn",
        "history.txt",
        "messages.jsonl",
        MAELSTROM_LOG,
    ]
    .iter()
    .any(|file| dir.join(file).exists())
    {
        runs.push(path.to_owned());
    } else if depth < 2 {
        for name in names(&dir) {
            add_runs(store, &format!("{path}/{name}"), depth + 1, runs);
        }
    }
}

/// Renders a run's table row. Only hubcast's own runs are `listed` and have metrics.
fn row(store: &Path, base: &str, run: &str, listed: Option<&Listed>) -> String {
    let dir = store.join(run);
    let results = fs::read(dir.join("results.json")).unwrap_or_default();
    let results = Json::parse(&results).unwrap_or(Json::Null);
    let is_maelstrom = dir.join(MAELSTROM_LOG).exists();
    let mut parts = run.split('/');
    let [name, time, part] = [(); 3].map(|()| parts.next().unwrap_or_default());
    let link = |file: &str, text: &str| link(&format!("{base}{run}/{file}"), text);
    let report = Some("report.html").filter(|file| dir.join(file).exists());
    let command = command(&results, name, part);
    let own_store = if is_maelstrom { "store/latest" } else { "" };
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
        link(report.unwrap_or_default(), command.trim_end()),
        escape_html(&describe_setup(&results, listed, is_maelstrom)),
        verdict(&dir.join(own_store), name, listed),
        figures.concat(),
        escape_html(&readable_time(time)),
        files.collect::<Vec<_>>().join(" ")
    )
}

/// The command that produced a run. Without results, falls back to the directory's `name` and
/// `part`.
fn command(results: &Json<'_>, name: &str, part: &str) -> String {
    let text = |key| results.get(key).and_then(Json::as_str);
    match (text("command"), text("workload").unwrap_or(name)) {
        (None, _) => format!("{name} {part}"),
        (Some(_), _) if name == "challenges" => format!("challenges --only {part}"),
        (Some("workload"), workload) => format!("workload {workload} {part}"),
        (Some(command), "broadcast") if command != "test" => format!("{command} {part}"),
        (Some(command), workload) => format!("{command} -w {workload} {part}"),
    }
}

/// A run's program, cluster size, seed and clock, where known.
fn describe_setup(results: &Json<'_>, listed: Option<&Listed>, is_maelstrom: bool) -> String {
    let mut parts = Vec::from_iter(listed.map(|listed| listed.program.clone()));
    parts.retain(|program| !program.is_empty());
    let nodes = results.get("nodes").and_then(Json::as_count);
    parts.extend(nodes.map(|nodes| plural(nodes as usize, "node")));
    parts.extend(match results.get("seed") {
        _ if is_maelstrom => Some("on Maelstrom".into()),
        seed => seed.map(|seed| format!("seed {seed}")),
    });
    parts.extend((results.get("virtual") == Some(&Json::Bool(true))).then(|| "virtual".into()));
    parts.join(", ")
}

/// Renders a run's verdict as HTML.
fn verdict(dir: &Path, name: &str, listed: Option<&Listed>) -> String {
    let listed = listed.map(|listed| listed.verdict.as_str());
    let (class, text) = match (listed, read_final_validity(dir).as_deref()) {
        (Some(""), _) => ("soft", "story"),
        (Some(INTERRUPTED), _) => ("soft", "interrupted"),
        (Some("PASS"), _) | (None, Some("true")) => ("badge", "PASS"),
        (Some("INCONCLUSIVE"), _) => ("badge inconclusive", "INCONCLUSIVE"),
        (Some(_), _) | (None, Some("false")) => ("badge bad", "FAIL"),
        (None, Some(_)) => ("soft", "not decided"),
        (None, None) if name == "play" => ("soft", "session"),
        (None, None) => ("soft", "running or interrupted"),
    };
    format!("<span class=\"{class}\">{text}</span>")
}

/// Formats `20261223T172250.313Z` as 2026-12-23 17:22:50 UTC. Other names are returned unchanged.
fn readable_time(name: &str) -> String {
    let is_time = name.is_ascii() && name.len() > 15 && name.as_bytes()[8] == b'T';
    if !is_time {
        return name.to_owned();
    }
    let [month, day, hour, minute, second] = [4, 6, 9, 11, 13].map(|at| &name[at..at + 2]);
    format!("{}-{month}-{day} {hour}:{minute}:{second} UTC", &name[..4])
}

/// The last `:valid?` in `results.edn`, which is the run's verdict. The file may be long, so only
/// its end is read.
fn read_final_validity(dir: &Path) -> Option<String> {
    let mut file = File::open(dir.join("results.edn")).ok()?;
    let length = file.metadata().ok()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(100)))
        .ok()?;
    let mut end = Vec::new();
    file.take(100).read_to_end(&mut end).ok()?;
    let end = String::from_utf8_lossy(&end);
    let (_, word) = end.rsplit_once(":valid? ")?;
    Some(word.trim_end().trim_end_matches('}').to_owned())
}
