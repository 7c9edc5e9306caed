//! The files that a run leaves in `target/runs/<command>/`.
//!
//! | file | content |
//! |---|---|
//! | `results.json` | the verdict and the measurements |
//! | `messages.jsonl` | the sending, the delivery and the loss of every message, and the faults |
//! | `history.jsonl` | the start and the end of every operation |
//! | `node-logs/n0.log` ... | the stderr of each node; `n0.times` has the time of each line |
//!
//! A line of `messages.jsonl` is one event, with its time in microseconds since the run began:
//!
//! ```text
//! {"t":105210,"event":"send","id":81,"message":{"src":"n3","dest":"n0","body":{...}}}
//! {"t":205230,"event":"recv","id":81}
//! {"t":205230,"event":"drop","id":82,"why":"partition"}
//! {"t":300000,"event":"cut","kind":"hub","src_dest":[[0,1],[1,0]]}
//! {"t":900000,"event":"heal"}
//! {"t":950000,"event":"kill","kind":"minority","nodes":[3,7]}
//! ```
//!
//! The lines of `start`, `pause` and `resume` have the same fields as `kill`. A message for a node
//! that is down is dropped for this reason (`"down"`), or received when the node is up again. A
//! duplicated message has two `recv`.
//!
//! The recording of a game, `play`, also has a line `begin` when all nodes are ready, and a line
//! `values` whenever the values of a node have changed. After a line `unpolled`, these come only
//! from the story's own reads and the final reads.
//!
//! Messages from and to clients take no time, and have only the line `send`. For a long answer,
//! such as broadcast's `read_ok`, this line has the number of values instead of the values.
//!
//! A line of hubcast's log is in *logfmt*: `level=warn event=suspect peer=n3 unacked=12`. The time of
//! a line is that at which the testbed read it.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::nodes::with_path;
use hubcast::json::{self, Object};
use hubcast::time::Instant;

/// The maximum length of one file of a run.
///
/// Unit: bytes. 20 s of the standard run take about 2 MB. Later lines are left out, and the file's
/// last line marks this.
const MAX_FILE: u64 = 1 << 30;

/// A file of lines that stops growing at [`MAX_FILE`].
#[derive(Debug)]
struct LineFile {
    out: BufWriter<File>,
    room: u64,
}

impl LineFile {
    fn create(path: &Path) -> io::Result<LineFile> {
        Ok(LineFile {
            out: BufWriter::new(File::create(path)?),
            room: MAX_FILE,
        })
    }

    fn write_line(&mut self, line: &[u8]) -> io::Result<()> {
        if self.room == 0 {
            return Ok(());
        }
        let size = line.len() as u64 + 1;
        if size > self.room {
            self.room = 0;
            return self.out.write_all(b"{\"event\":\"truncated\"}\n");
        }
        self.room -= size;
        self.out.write_all(line)?;
        self.out.write_all(b"\n")
    }
}

/// Runs a test with the path of a folder for it alone, and deletes the folder afterwards.
#[cfg(test)]
pub fn in_scratch_folder<T>(run: impl FnOnce(&Path) -> T) -> T {
    use std::sync::atomic::{AtomicUsize, Ordering};
    // Several tests run at the same time in one process.
    static COUNT: AtomicUsize = AtomicUsize::new(0);
    let (process, count) = (std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
    let folder = std::env::temp_dir().join(format!("hubcast-testbed-{process}-{count}"));
    let result = run(&folder);
    let _ = fs::remove_dir_all(&folder);
    result
}

/// The run's folder and its open files.
#[derive(Debug)]
pub struct Recording {
    folder: PathBuf,
    messages: LineFile,
    history: LineFile,
    /// Whether the recording also has the values of each node, whenever they change.
    pub has_values: bool,
    /// Set when the story begins, so that another thread can tell that the nodes are set up.
    pub has_begun: Arc<AtomicBool>,
    /// The last values of each node.
    values: BTreeMap<usize, Vec<i64>>,
}

impl Recording {
    /// Creates the folder and its files. The files of an earlier run are deleted.
    ///
    /// # Errors
    ///
    /// An error of the file system, with the folder's name.
    pub fn create(folder: &Path) -> io::Result<Recording> {
        let named = with_path(folder);
        super::cleanup::clear(folder).map_err(&named)?;
        fs::create_dir_all(folder.join("node-logs")).map_err(&named)?;
        Ok(Recording {
            folder: folder.to_owned(),
            messages: LineFile::create(&folder.join("messages.jsonl")).map_err(&named)?,
            history: LineFile::create(&folder.join("history.jsonl")).map_err(&named)?,
            has_values: false,
            has_begun: Arc::default(),
            values: BTreeMap::new(),
        })
    }

    /// Records that a message is sent. `line` is its JSON, without a line break.
    pub fn record_send(&mut self, now: Instant, id: u64, line: &[u8]) -> io::Result<()> {
        self.write_event(now, "send", |event| {
            event.int("id", id as i64);
            event.field("message").extend_from_slice(line);
        })
    }

    /// Records that a message is delivered.
    pub fn record_recv(&mut self, now: Instant, id: u64) -> io::Result<()> {
        self.write_event(now, "recv", |event| event.int("id", id as i64))
    }

    /// Records that a message is dropped. The reason is `"loss"`, `"partition"`, or `"down"` if its
    /// node does not run.
    pub fn record_drop(&mut self, now: Instant, id: u64, why: &'static str) -> io::Result<()> {
        self.write_event(now, "drop", |event| {
            event.int("id", id as i64);
            event.word("why", why);
        })
    }

    /// Records the start of a partition.
    pub fn record_cut(
        &mut self,
        now: Instant,
        kind: &'static str,
        directions: &[(usize, usize)],
    ) -> io::Result<()> {
        self.write_event(now, "cut", |event| {
            event.word("kind", kind);
            event.list("src_dest", directions, |&(src, dest), out| {
                json::list(out, [src as i64, dest as i64], json::encode_int);
            });
        })
    }

    /// Records the end of a partition.
    pub fn record_heal(&mut self, now: Instant) -> io::Result<()> {
        self.write_event(now, "heal", |_| ())
    }

    /// Records that the input of all nodes has ended.
    pub fn record_input_end(&mut self, now: Instant) -> io::Result<()> {
        self.write_event(now, "input-end", |_| ())
    }

    /// Records that nodes are killed, started, paused or resumed.
    pub fn record_node_event(
        &mut self,
        now: Instant,
        event: &'static str,
        kind: &'static str,
        nodes: &[usize],
    ) -> io::Result<()> {
        // A node that starts again has other values, even if they are equal.
        self.values.retain(|node, _| !nodes.contains(node));
        self.write_event(now, event, |event| {
            event.word("kind", kind);
            event.list("nodes", nodes, |&node, out| {
                json::encode_int(node as i64, out);
            });
        })
    }

    /// Records which values a node has, if they have changed.
    pub fn record_values(&mut self, now: Instant, node: usize, values: Vec<i64>) -> io::Result<()> {
        if !self.has_values || self.values.get(&node) == Some(&values) {
            return Ok(());
        }
        self.write_event(now, "values", |event| {
            event.int("node", node as i64);
            event.list("values", &values, |&value, out| {
                json::encode_int(value, out)
            });
        })?;
        self.values.insert(node, values);
        Ok(())
    }

    /// Records that the story begins: all nodes are ready.
    pub fn record_begin(&mut self, now: Instant) -> io::Result<()> {
        self.has_begun.store(true, Ordering::Relaxed);
        match self.has_values {
            true => self.write_event(now, "begin", |_| ()),
            false => Ok(()),
        }
    }

    /// Records that nobody will poll the nodes for their values.
    pub fn record_unpolled(&mut self, now: Instant) -> io::Result<()> {
        self.write_event(now, "unpolled", |_| ())
    }

    /// Records that the story has ended. The requests after that are for its verdict.
    pub fn record_end(&mut self, now: Instant) -> io::Result<()> {
        match self.has_values {
            true => self.write_event(now, "end", |_| ()),
            false => Ok(()),
        }
    }

    fn write_event(
        &mut self,
        now: Instant,
        event: &'static str,
        fields: impl FnOnce(&mut Object<'_>),
    ) -> io::Result<()> {
        let mut line = Vec::new();
        json::object(&mut line, |object| {
            object.int("t", now.as_micros() as i64);
            object.word("event", event);
            fields(object);
        });
        self.messages.write_line(&line)
    }

    /// Records the start of a client's operation, or its end. `fields` writes the details.
    pub fn record_operation(
        &mut self,
        now: Instant,
        client: &str,
        event: &'static str,
        fields: impl FnOnce(&mut Object<'_>),
    ) -> io::Result<()> {
        let mut line = Vec::new();
        json::object(&mut line, |object| {
            object.int("t", now.as_micros() as i64);
            object.text("client", client);
            object.word("event", event);
            fields(object);
        });
        self.history.write_line(&line)
    }

    /// The run's folder.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Writes a whole file of the run.
    pub fn write_file(&self, name: &str, text: &str) -> io::Result<()> {
        fs::write(self.folder.join(name), text)
    }

    /// Writes all lines that are still in memory.
    pub fn flush(&mut self) -> io::Result<()> {
        self.messages.out.flush()?;
        self.history.out.flush()
    }
}
