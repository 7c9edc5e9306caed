//! Serves the files and directories in the store: `store/` or `target/runs/`.

use std::ffi::OsStr;
use std::fs::File;
use std::path::{Path, PathBuf};

use super::http::{Body, Response, Status};
use crate::report::store::{index, index_path};

/// A file's MIME type. Results and logs are plain text, so that browsers display them.
fn content_type(file: &Path) -> &'static str {
    match file.extension().and_then(OsStr::to_str).unwrap_or_default() {
        "html" => "text/html; charset=utf-8",
        "js" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "svg" => "image/svg+xml",
        "png" => "image/png",
        "txt" | "log" | "edn" | "json" | "jsonl" | "journal" | "md" => "text/plain; charset=utf-8",
        _ => "application/octet-stream",
    }
}

/// Serves a file or directory under `store`; `None` if there is nothing to read.
pub fn respond(store: &Path, path: &str) -> Option<Response> {
    // Reports link to the list on disk, which is only as new as the last run.
    if index_path(store).is_some_and(|list| list == store.join(path)) {
        return Some(Response::page(index::render(store, "")));
    }

    // Relative links work under a proxy's path prefix, with or without a trailing slash.
    let root = "../".repeat(1 + path.matches('/').count());
    let Some(found) = find(store, path) else {
        return explain_missing(store, path, &root);
    };
    if found.is_dir() {
        return Some(Response::page(list_directory(store, path, &root)));
    }

    // Opening anything but a regular file, such as a pipe, may block.
    let file = File::open(found.is_file().then_some(&found)?).ok()?;
    let length = file.metadata().ok()?.len();
    Some(Response {
        status: Status::Ok,
        content_type: content_type(&found),
        body: Body::File(file, length),
    })
}

/// For a missing file of an evicted run, shows what is left of that run.
fn explain_missing(store: &Path, path: &str, root: &str) -> Option<Response> {
    let mut parents = Path::new(path).ancestors().filter_map(Path::to_str);
    let run = parents
        .find(|parent| find(store, parent).is_some())?
        .trim_matches('/');
    index::describe_eviction(store, run)?;

    Some(Response {
        status: Status::NotFound,
        ..Response::page(list_directory(store, run, root))
    })
}

/// Renders the listing of a directory that [`find`] has found. `root` is the front page's URL.
fn list_directory(store: &Path, path: &str, root: &str) -> String {
    let path = path.trim_matches('/');
    let directory = store.join(path);
    let entries: String = index::names(&directory)
        .into_iter()
        .map(|name| {
            let is_directory = directory.join(&name).is_dir();
            let slash = if is_directory { "/" } else { "" };
            let target = Path::new(path).join(&name);
            let url = format!("{root}files/{}{slash}", target.display());
            format!("<li>{}\n", index::link(&url, &(name + slash)))
        })
        .collect();

    let eviction = index::describe_eviction(store, path).unwrap_or_default();
    let content = format!("{eviction}<ul class=\"directory\">\n{entries}</ul>\n");
    let navigation = index::link(root, "All runs");
    let title = format!("{}/{path}", store.display());
    index::page(&title, &navigation, &content)
}

/// Resolves `path`. Returns `None` if it does not exist, or leads outside the store through
/// symlinks or `..`.
fn find(store: &Path, path: &str) -> Option<PathBuf> {
    let store = store.canonicalize().ok()?;
    // Given an absolute path, `join` would discard the store.
    let found = store
        .join(path.trim_start_matches('/'))
        .canonicalize()
        .ok()?;
    found.starts_with(&store).then_some(found)
}
