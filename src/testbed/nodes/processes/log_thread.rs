//! The one thread that serves all [logs](super::log), so that a slow disk delays no delivery.

use std::fs::File;
use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::iter::zip;
use std::path::Path;
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant as Clock};

use super::forwarder::Forwarder;
use super::log::{Log, Stderr};
use super::{EXIT_TIMEOUT, Logging};
use crate::nodes::poll::{self, POLLIN};
use crate::nodes::{NodeLog, log_path};
use crate::support::failure::{Failure, describe_path};
use crate::support::output;
use hubcast::time::Instant;

/// Bytes per read: the capacity of a Linux pipe.
const READ_SIZE: usize = 64 << 10;

/// This many reads empty even a pipe of 1 MiB, unless its node keeps writing.
const MAX_READS: usize = 17;

/// How often the logs are written to disk.
const FLUSH_INTERVAL: Duration = Duration::from_millis(500);

/// Something for the thread to do.
pub enum Request {
    /// [Follow](Log::follow) this node's new process.
    Follow(usize, File, Arc<Mutex<Stderr>>),
    /// Store all that has been logged so far, and then reply.
    CatchUp(Sender<()>),
    /// Store the same, and end.
    Stop,
}

/// The handle of the thread. Dropping it waits until every line is stored.
#[derive(Debug)]
pub struct LogThread {
    requests: Sender<Request>,
    /// A byte in this pipe wakes the thread for a request.
    bell: PipeWriter,
    reader: Option<JoinHandle<io::Result<()>>>,
    printer: Option<JoinHandle<()>>,
}

impl LogThread {
    /// Opens the logs of these `nodes` in `dir`, and starts the thread for a run that `began` then.
    pub fn start(
        nodes: &[String],
        dir: &Path,
        logging: Logging,
        began: Clock,
    ) -> Result<LogThread, Failure> {
        let forwarding = logging
            .is_forwarded
            .then(|| Forwarder::start(dir.join("node-logs")));
        let (forwarder, printer) = forwarding.transpose().map_err(Failure::no_thread)?.unzip();
        let logs = nodes.iter().map(|it| open_log(dir, it, forwarder.clone()));
        let reader = Reader {
            logs: logs.collect::<Result<_, _>>()?,
            chunk: vec![0; READ_SIZE],
            began,
            is_live: logging.is_live,
        };

        let (requests, inbox) = mpsc::channel();
        let (their_bell, bell) = io::pipe().map_err(Failure::no_thread)?;
        let reader = thread::Builder::new().spawn(move || reader.run(their_bell, &inbox));
        Ok(LogThread {
            requests,
            bell,
            reader: Some(reader.map_err(Failure::no_thread)?),
            printer,
        })
    }

    pub fn request(&self, request: Request) {
        let _ = self.requests.send(request);
        let _ = (&self.bell).write_all(&[0]);
    }

    /// Waits until all that has been logged so far is diagnosed and on disk.
    pub fn catch_up(&self) {
        let (done, reply) = mpsc::channel();
        self.request(Request::CatchUp(done));
        let _ = reply.recv_timeout(EXIT_TIMEOUT);
    }

    /// Returns the error that has ended the thread, if one has.
    pub fn check(&mut self) -> io::Result<()> {
        let ended = self.reader.take_if(|reader| reader.is_finished());
        ended.and_then(|it| it.join().ok()).unwrap_or(Ok(()))
    }
}

impl Drop for LogThread {
    fn drop(&mut self) {
        self.request(Request::Stop);
        let _ = self.reader.take().map(JoinHandle::join);
        if let Some(printer) = self.printer.take() {
            output::write_after(printer);
        }
    }
}

fn open_log(dir: &Path, name: &str, mut forwarder: Option<Forwarder>) -> Result<Log, Failure> {
    let file = NodeLog::open(dir, name).map_err(|error| {
        Failure::new(format!("{}: {error}", describe_path(&log_path(dir, name))))
    })?;
    if let Some(forwarder) = &mut forwarder {
        forwarder.name = name.into();
    }
    Ok(Log::new(file, forwarder))
}

struct Reader {
    logs: Vec<Log>,
    chunk: Vec<u8>,
    began: Clock,
    is_live: bool,
}

impl Reader {
    fn run(mut self, mut bell: PipeReader, requests: &Receiver<Request>) -> io::Result<()> {
        let mut flush_at = Instant::ZERO;
        loop {
            let pipes = self.logs.iter().map(|log| log.pipe.as_ref());
            let mut entries = Vec::from_iter(pipes.map(|pipe| poll::entry(pipe, POLLIN)));
            entries.push(poll::entry(Some(&bell), POLLIN));
            poll::wait(&mut entries, FLUSH_INTERVAL)?;

            for (log, _) in zip(&mut self.logs, &entries).filter(|(_, it)| it.revents != 0) {
                log.read(Instant::ZERO + self.began.elapsed(), &mut self.chunk);
            }

            if self.is_live || self.now() >= flush_at {
                self.logs.iter_mut().for_each(Log::flush);
                flush_at = self.now() + FLUSH_INTERVAL;
            }

            if entries[self.logs.len()].revents != 0 {
                bell.read_exact(&mut [0])?;
                match requests.recv().unwrap_or(Request::Stop) {
                    Request::Follow(node, pipe, stderr) => {
                        self.drain(node);
                        self.logs[node].follow(pipe, stderr);
                    }
                    Request::CatchUp(done) => {
                        self.drain_all();
                        let _ = done.send(());
                    }
                    Request::Stop => break,
                }
            }
        }

        self.drain_all();
        self.logs.iter_mut().for_each(Log::close);
        Ok(())
    }

    fn drain_all(&mut self) {
        (0..self.logs.len()).for_each(|node| self.drain(node));
    }

    fn drain(&mut self, node: usize) {
        let now = self.now();
        for _ in 0..MAX_READS {
            if !self.logs[node].read(now, &mut self.chunk) {
                break;
            }
        }
        self.logs[node].flush();
    }

    fn now(&self) -> Instant {
        Instant::ZERO + self.began.elapsed()
    }
}
