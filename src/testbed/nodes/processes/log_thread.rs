//! The one thread that serves all [logs](super::log), so that a slow disk or terminal delays no
//! delivery.

use std::fs::File;
use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::iter::zip;
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant as Clock};

use super::EXIT_TIMEOUT;
use super::log::{Log, Stderr};
use crate::nodes::poll::{self, POLLIN};
use hubcast::time::Instant;

/// Bytes per read: the capacity of a Linux pipe.
const READ_SIZE: usize = 64 << 10;

/// This many reads empty even a pipe of 1 MiB, unless its node keeps writing.
const MAX_READS: usize = 17;

/// How often a batched log is read.
pub const BATCH_INTERVAL: Duration = Duration::from_millis(20);

/// How often the logs are [reviewed](Log::review).
const REVIEW_INTERVAL: Duration = Duration::from_millis(500);

/// Something for the thread to do.
pub enum Request {
    /// [Follow](Log::follow) this node's new process.
    Follow(usize, File, Arc<Mutex<Stderr>>),
    /// Store all that has been logged so far, and then reply.
    CatchUp(Sender<()>),
}

/// The handle of the thread, which ends when this is dropped.
#[derive(Debug)]
pub struct LogThread {
    requests: Sender<Request>,
    /// A byte in this pipe wakes the thread for a request.
    bell: PipeWriter,
}

impl LogThread {
    /// Starts the thread for a run that `began` then. If it `is_live`, nothing is batched.
    pub fn start(logs: Vec<Log>, began: Clock, is_live: bool) -> io::Result<LogThread> {
        let (requests, inbox) = mpsc::channel();
        let (their_bell, bell) = io::pipe()?;
        let chunk = vec![0; READ_SIZE];
        let reader = Reader {
            logs,
            chunk,
            began,
            is_live,
        };
        thread::Builder::new().spawn(move || reader.run(their_bell, &inbox))?;
        Ok(LogThread { requests, bell })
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
}

impl Drop for LogThread {
    fn drop(&mut self) {
        self.catch_up();
    }
}

struct Reader {
    logs: Vec<Log>,
    chunk: Vec<u8>,
    began: Clock,
    is_live: bool,
}

impl Reader {
    fn run(mut self, mut bell: PipeReader, requests: &Receiver<Request>) {
        let (mut batch_at, mut review_at) = (Instant::ZERO, Instant::ZERO);
        loop {
            // Once a batch is due, the next line of any log starts it.
            let until_batch = batch_at - self.now();
            let is_batch_due = until_batch.as_millis() == 0;
            let mut entries = Vec::from_iter(self.logs.iter().map(|log| {
                let is_watched = is_batch_due || !log.is_batched;
                poll::entry(log.pipe.as_ref().filter(|_| is_watched), POLLIN)
            }));
            entries.push(poll::entry(Some(&bell), POLLIN));
            poll::wait(
                &mut entries,
                if is_batch_due {
                    REVIEW_INTERVAL
                } else {
                    until_batch
                },
            );

            let now = self.now();
            for (log, _) in zip(&mut self.logs, &entries).filter(|(_, it)| it.revents != 0) {
                log.read(Instant::ZERO + self.began.elapsed(), &mut self.chunk);
                if log.is_batched {
                    batch_at = now + BATCH_INTERVAL;
                }
            }

            if self.is_live {
                self.logs.iter_mut().for_each(Log::flush);
            } else if now >= review_at {
                self.logs.iter_mut().for_each(|log| log.review(now));
                review_at = now + REVIEW_INTERVAL;
            }

            if entries[self.logs.len()].revents != 0 {
                let _ = bell.read_exact(&mut [0]);
                let Ok(request) = requests.recv() else { return };
                self.handle(request);
            }
        }
    }

    fn handle(&mut self, request: Request) {
        match request {
            Request::Follow(node, pipe, stderr) => {
                self.drain(node);
                self.logs[node].follow(pipe, stderr);
            }
            Request::CatchUp(done) => {
                (0..self.logs.len()).for_each(|node| self.drain(node));
                let _ = done.send(());
            }
        }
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
