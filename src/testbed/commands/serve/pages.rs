//! The pages that the server makes: the list of runs, and the content of a folder.
//!
//! Names of files are users' texts. They are escaped, so no browser takes them for HTML.

use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;

use super::http::encode;
use crate::show::page::in_html;
use crate::store::listing::{self, Listed};

/// The maximum number of runs in the list.
const MAX_RUNS: usize = 1000;

/// The files of a run to which the list links, if they are there.
const FILES: [(&str, &str); 5] = [
    ("timeline.html", "timeline"),
    ("messages.svg", "messages"),
    ("results.edn", "results"),
    ("history.txt", "history"),
    ("node-logs", "logs"),
];

/// The beginning of each page.
const HEAD: &str = "<!DOCTYPE html>
<html lang=\"en\">
<meta charset=\"utf-8\">
<meta name=\"viewport\" content=\"width=device-width\">
<meta name=\"color-scheme\" content=\"light dark\">
<style>
body { font: 16px/1.5 system-ui, sans-serif; margin: 2em auto; max-width: 60em; padding: 0 1em }
td { padding: 0 1.5em 0 0 }
.valid { color: light-dark(#087a2e, #6fdc8c) }
.inconclusive { color: light-dark(#806600, #e6d35c) }
.invalid { color: light-dark(#b3261e, #ff9c94) }
</style>
";

/// A link to a path below `store/`.
fn link(path: &str, text: &str) -> String {
    format!("<a href=\"/files/{}\">{}</a>", encode(path), in_html(text))
}

/// The names in a folder, in ascending order. Names that are no UTF-8 are left out.
fn names(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
    let mut names: Vec<String> = names.collect();
    names.sort_unstable();
    names
}

/// The list of the runs, the last one first.
pub fn runs(store: &Path) -> String {
    let mut runs = Vec::new();
    for name in names(store) {
        add_runs(store, &name, 0, &mut runs);
    }
    // The name of a run's folder is its time, whatever the workload.
    let time = |run: &String| run.split('/').nth(1).unwrap_or_default().to_owned();
    runs.sort_by_cached_key(|run| std::cmp::Reverse((time(run), std::cmp::Reverse(run.clone()))));
    runs.truncate(MAX_RUNS);
    let listed = listing::read(store);
    let rows = runs.iter().map(|run| row(store, run, listed.get(run)));
    let rows: String = rows.collect();
    let folder = in_html(&store.display().to_string());
    let text = match rows.is_empty() {
        true => format!(
            "<p>There is no run in {folder}/ yet. <code>test -w echo --bin PATH</code> makes one, \
             in the folder where it is called."
        ),
        false => format!("<table>\n{rows}</table>\n<p>{}", link("", "all files")),
    };
    format!("{HEAD}<title>Runs</title>\n<h1>Runs</h1>\n{text}\n")
}

/// Adds the runs in this folder: itself, or for a series those in its folders.
fn add_runs(store: &Path, path: &str, depth: usize, runs: &mut Vec<String>) {
    let folder = store.join(path);
    // `latest` is a link to a run that has its own row.
    if folder.is_symlink() || !folder.is_dir() {
        return;
    }
    if ["results.edn", "history.txt", "messages.jsonl"]
        .iter()
        .any(|file| folder.join(file).exists())
    {
        runs.push(path.to_owned());
    } else if depth < 2 {
        for name in names(&folder) {
            add_runs(store, &format!("{path}/{name}"), depth + 1, runs);
        }
    }
}

/// The row of a run: its workload, which leads to its page, its program, its time, its verdict, and its
/// files. hubcast's own runs are in the list that `store/index.html` shows, too.
fn row(store: &Path, run: &str, listed: Option<&Listed>) -> String {
    let folder = store.join(run);
    let mut parts = run.split('/');
    let workload = parts.next().unwrap_or_default();
    let time = parts.next().map(readable_time).unwrap_or_default();
    let part = parts.next().unwrap_or_default();
    let (class, verdict) = match (listed, last_valid(&folder).as_deref()) {
        (Some(listed), _) if listed.verdict.is_empty() => ("", "story"),
        (Some(listed), _) if listed.verdict == "PASS" => ("valid", "PASS"),
        (Some(listed), _) if listed.verdict == "INCONCLUSIVE" => ("inconclusive", "INCONCLUSIVE"),
        (Some(_), _) | (None, Some("false")) => ("invalid", "FAIL"),
        (None, Some("true")) => ("valid", "PASS"),
        (None, Some(_)) => ("", "not decided"),
        (None, None) => ("", "running, or interrupted"),
    };
    let program = listed.map_or("", |listed| &listed.program);
    let page = match folder.join("report.html").exists() {
        true => &format!("{run}/report.html"),
        false => run,
    };
    let files = FILES.iter().filter(|(file, _)| folder.join(file).exists());
    let files = files.map(|(file, name)| link(&format!("{run}/{file}"), name));
    let files: Vec<String> = files.chain([link(run, "all files")]).collect();
    format!(
        "<tr><td>{}<td>{}<td>{}<td class=\"{class}\">{verdict}<td>{}\n",
        link(page, &format!("{workload} {part}")),
        in_html(program),
        in_html(&time),
        files.join(" ")
    )
}

/// The time in a folder's name: `20261223T172250.313Z` is 2026-12-23 17:22:50 UTC. Another name stays.
fn readable_time(name: &str) -> String {
    let is_time = name.is_ascii() && name.len() > 15 && name.as_bytes()[8] == b'T';
    if !is_time {
        return name.to_owned();
    }
    let part = |start: usize| &name[start..start + 2];
    format!(
        "{}-{}-{} {}:{}:{} UTC",
        &name[..4],
        part(4),
        part(6),
        part(9),
        part(11),
        part(13)
    )
}

/// The verdict of a run: the last `:valid?` of its results. They may be long, and this is at their
/// end.
fn last_valid(folder: &Path) -> Option<String> {
    let mut file = File::open(folder.join("results.edn")).ok()?;
    let length = file.metadata().ok()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(100)))
        .ok()?;
    let mut end = Vec::new();
    file.take(100).read_to_end(&mut end).ok()?;
    let end = String::from_utf8_lossy(&end);
    let (_, word) = end.rsplit_once(":valid? ")?;
    Some(word.trim_end().trim_end_matches('}').to_owned())
}

/// The content of a folder, whose path below `store/` is `path`.
pub fn folder(folder: &Path, path: &str) -> String {
    let rows = names(folder).into_iter().map(|name| {
        let slash = if folder.join(&name).is_dir() { "/" } else { "" };
        let path = format!("{path}/{name}");
        format!(
            "<li>{}\n",
            link(path.trim_start_matches('/'), &(name + slash))
        )
    });
    let rows: String = rows.collect();
    let title = in_html(&format!("store/{path}"));
    format!(
        "{HEAD}<title>{title}</title>\n<p><a href=\"/\">Runs</a>\n<h1>{title}</h1>\n<ul>\n{rows}</ul>\n"
    )
}
