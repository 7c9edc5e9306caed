//! The files and folders below `store/`.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use super::http::{Body, Response, Status};
use crate::store::index;

/// The types by the end of a file's name. Results and logs are texts, so that a browser shows them.
const TYPES: [(&str, &str); 12] = [
    ("html", "text/html; charset=utf-8"),
    ("js", "text/javascript; charset=utf-8"),
    ("css", "text/css; charset=utf-8"),
    ("svg", "image/svg+xml"),
    ("png", "image/png"),
    ("txt", TEXT),
    ("log", TEXT),
    ("edn", TEXT),
    ("json", TEXT),
    ("jsonl", TEXT),
    ("journal", TEXT),
    ("md", TEXT),
];

const TEXT: &str = "text/plain; charset=utf-8";

/// The answer to a request for a path below `store/`.
pub fn answer(store: &Path, path: &str) -> Response {
    let Some(found) = find(store, path) else {
        return Response::error(Status::NotFound);
    };
    if found.is_dir() {
        return Response::page(list_directory(&found, path));
    }
    // Only a regular file has an end. This is known before it is opened, because to open another
    // one may wait.
    let is_regular = fs::metadata(&found).is_ok_and(|metadata| metadata.is_file());
    let file = is_regular.then(|| File::open(&found).ok()).flatten();
    let length = |file: &File| file.metadata().ok().map(|metadata| metadata.len());
    let Some((file, length)) = file.and_then(|file| length(&file).map(|length| (file, length)))
    else {
        return Response::error(Status::NotFound);
    };
    let end = found.extension().and_then(OsStr::to_str);
    let known = TYPES.iter().find(|(known, _)| Some(*known) == end);
    Response {
        status: Status::Found,
        content_type: known.map_or("application/octet-stream", |(_, kind)| kind),
        body: Body::File(file, length),
    }
}

/// The page that lists a directory. `path` is the part of its URL after `/files/`.
fn list_directory(directory: &Path, path: &str) -> String {
    // Relative links work under a proxy's path prefix, with or without a trailing slash.
    let root = "../".repeat(1 + path.matches('/').count());
    let path = path.trim_matches('/');
    let entries = index::names(directory).into_iter().map(|name| {
        let slash = if directory.join(&name).is_dir() {
            "/"
        } else {
            ""
        };
        let target = Path::new(path).join(&name);
        let url = format!("{root}files/{}{slash}", target.display());
        format!("<li>{}\n", index::link(&url, &(name + slash)))
    });
    let content = format!(
        "<ul class=\"directory\">\n{}</ul>\n",
        entries.collect::<String>()
    );
    index::page(
        &format!("store/{path}"),
        &index::link(&root, "All runs"),
        &content,
    )
}

/// The file or folder at this path. `None` if there is none, or if it is outside the store after all
/// links are followed.
fn find(store: &Path, path: &str) -> Option<PathBuf> {
    let store = store.canonicalize().ok()?;
    // `join` would take an absolute path instead of the store.
    let found = store
        .join(path.trim_start_matches('/'))
        .canonicalize()
        .ok()?;
    found.starts_with(&store).then_some(found)
}
