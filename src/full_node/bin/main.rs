//! The node's binary: arguments, poll loop and exit codes.
//!
//! It exits with 0 at end of input, 2 for invalid arguments, and 1 if stdin, stdout or the journal
//! fails. A closed stdout counts as a failure.
//!
//! Given a command, as in `hubcast test -w broadcast --bin ./node`, it execs the testbed installed
//! next to it, so one program is both a node and a test harness.

use std::hash::{BuildHasher, RandomState};
use std::io::{self, ErrorKind, IsTerminal};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

mod disk;

use disk::Files;
use hubcast::config::{self, Command, Config};
use hubcast::event::{Event, Level};
use hubcast::journal::{CorruptRecord, Journal, MIN_COMPACTION_LENGTH};
use hubcast::json::Json;
use hubcast::node::{AnyNode, build_node};
use hubcast::stdio::{
    Arrival, Input, Line, LogOutput, MAX_LINE, Output, end_on_signals_as_process_1, exec_neighbour,
};
use hubcast::time::Instant;
use hubcast::usage::{self, UsageError};

/// Buffered output or records are written early once they reach this many bytes.
///
/// Normally there is one write per turn, but many large replies, or a hub's batches for hundreds of
/// leaves, must not exhaust memory.
const FLUSH_AT: usize = 1 << 20;

/// How long an exiting node waits for its log to drain. A live reader needs only a moment, and a
/// stalled one must not keep the process alive. The testbed allows two seconds to exit.
const FINAL_LOG_TIMEOUT: Duration = Duration::from_millis(200);

/// The exit code for invalid arguments.
const USAGE_EXIT_CODE: u8 = 2;

/// The advice printed for a damaged journal.
const DAMAGED: &str = "The journal is missing data that this node acknowledged. If most of the \
    other nodes still have their journals, move the file away and the node will recover from them. \
    Never remove the journals of several nodes at once. With a replicated log, first read \
    hubcast's src/docs/replicated-log.md";

/// The greeting when stdin is a terminal.
const WELCOME: &str = r#"hubcast is a Maelstrom node. It reads one JSON message per line until Ctrl-D.
To test your own node instead, see `hubcast help`. Try pasting these lines:
{"src":"c1","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}}
{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":2,"echo":"hello"}}
{"src":"c1","dest":"n1","body":{"type":"broadcast","msg_id":3,"message":42}}
{"src":"c1","dest":"n1","body":{"type":"read","msg_id":4}}"#;

fn main() -> ExitCode {
    end_on_signals_as_process_1();

    let result = match read_command_line() {
        Ok(Command::Help) => print(config::HELP),
        Ok(Command::Version) => print(concat!("hubcast ", env!("CARGO_PKG_VERSION"), "\n")),
        Ok(Command::Run(config)) => run(Config {
            epoch: clock_epoch(),
            // The standard library seeds its hashers from the operating system.
            nonce: RandomState::new().hash_one(()),
            ..config
        }),
        Err(error) => {
            log_final_line(&format!("hubcast: {error}"));
            return ExitCode::from(USAGE_EXIT_CODE);
        }
    };

    if let Err(error) = result {
        let reason = Json::String(error.to_string().into());
        log_final_line(&format!("level=error event=exit reason={reason}"));
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

/// Parses the node's arguments. If they are meant for the testbed, this process becomes the
/// testbed, and the function never returns.
fn read_command_line() -> Result<Command, UsageError> {
    let mut args: Vec<String> = std::env::args_os()
        .skip(1)
        .map(|arg| arg.to_string_lossy().into_owned())
        .collect();

    match args.first().map(String::as_str) {
        // The testbed has the full help. If it is not installed, the node's own help will do.
        Some("help" | "--help" | "-h") => {
            let _ = exec_neighbour("testbed");
            args = vec!["--help".into()];
        }
        // Node options start with a dash; commands never do.
        Some(command) if !command.starts_with('-') => {
            let error = exec_neighbour("testbed");
            return Err(explain_missing_testbed(command, &error));
        }
        _ => {}
    }

    // A lossy conversion would point `--data-dir` at the wrong directory.
    if let Some(arg) = std::env::args_os()
        .skip(1)
        .find(|arg| arg.to_str().is_none())
    {
        return Err(UsageError(format!(
            "the argument {arg:?} is not valid UTF-8"
        )));
    }

    if let Some(line) = with_command_first(&args) {
        return Err(UsageError(format!(
            "a command goes before the options, as in: hubcast {line}"
        )));
    }
    config::parse_args(&args)
}

/// Says why the testbed could not be started for `command`, and what to do about it.
fn explain_missing_testbed(command: &str, error: &io::Error) -> UsageError {
    let hint = match error.kind() {
        // CI artifacts often lose the executable bit.
        ErrorKind::PermissionDenied => "; make it executable with chmod +x",
        // `cargo run` builds only one program.
        ErrorKind::NotFound => {
            "\nIn a clone, use ./run.sh instead of `cargo run --`, or run `cargo build` first."
        }
        _ => "",
    };
    UsageError(format!(
        "'{command}' needs the testbed program in the same directory as hubcast: {error}{hint}"
    ))
}

/// Suggests a corrected argument order if node options were given before the command.
fn with_command_first(args: &[String]) -> Option<String> {
    const COMMANDS: [&str; 5] = ["efficient", "partition", "crash", "workload", "test"];

    // The same word may be an option's value, as in `--data-dir test`.
    let is_after_options =
        |at: usize| matches!(config::parse_args(&args[..at]), Ok(Command::Run(_)));
    let at = (0..args.len())
        .find(|&at| COMMANDS.contains(&args[at].as_str()) && is_after_options(at))?;

    let mut words: Vec<String> = args.iter().map(|arg| usage::quote(arg)).collect();
    // The testbed has --workload too. Any other option asks for the full node, and needs --bin.
    let is_node_option = |arg: &String| arg.starts_with("--") && !arg.starts_with("--workload");
    if args[..at].iter().any(is_node_option) && !args.iter().any(|it| it.starts_with("--bin")) {
        let end = args.iter().take_while(|arg| *arg != "--").count();
        words.insert(end, "--bin hubcast".into());
    }
    words.rotate_left(at);
    Some(words.join(" "))
}

fn print(text: &str) -> io::Result<()> {
    Output::stdout()?.write_all(text.as_bytes())
}

/// The default epoch if none is stored: the wall clock in microseconds.
///
/// Each run gets a higher epoch unless the clock was set back. In that case the node raises its
/// epoch as soon as a neighbour mentions the old one ([`hubcast::link::epoch_above`]).
fn clock_epoch() -> u64 {
    let since_1970 = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
    u64::try_from(since_1970.as_micros()).map_or(1, |micros| micros.max(1))
}

/// Writes a final line to stderr, ignoring errors: there is nowhere to report them.
fn log_final_line(text: &str) {
    if let Ok(mut log) = LogOutput::stderr() {
        log.push(text);
        log.flush(FINAL_LOG_TIMEOUT);
    }
}

/// Drives one [node](AnyNode) with stdin, stdout and the clock, until the input ends.
fn run(config: Config) -> io::Result<()> {
    let mut input = Input::stdin()?;
    let mut process = Process {
        log_level: config.log,
        data_dir: config.data_dir.clone(),
        journal: None,
        records: Vec::new(),
        node: build_node(config),
        stdout: Output::stdout()?,
        output: Vec::new(),
        notices: Vec::new(),
        log: LogOutput::stderr()?,
    };

    if io::stdin().is_terminal() {
        process.log.push(WELCOME);
        process.log.flush(Duration::ZERO);
    }

    let result = process.serve(&mut input);
    process.log.flush(FINAL_LOG_TIMEOUT);
    result
}

/// The node's *driver*: it does all the I/O that the node itself leaves out.
struct Process {
    node: Box<dyn AnyNode>,
    stdout: Output,
    /// Messages not yet written to stdout.
    output: Vec<u8>,
    /// Lines not yet logged. An operator acts on them, so they wait for the records, as messages
    /// do.
    notices: Vec<String>,
    data_dir: Option<PathBuf>,
    /// Opened after `init`, because the file is named after the node.
    journal: Option<Journal>,
    /// Records not yet stored, from one or more turns.
    records: Vec<u8>,
    log: LogOutput,
    log_level: Level,
}

impl Process {
    /// The poll loop. Returns at end of input.
    fn serve(&mut self, input: &mut Input) -> io::Result<()> {
        let started = std::time::Instant::now();
        let clock = || Instant::ZERO + started.elapsed();

        loop {
            // Sleep until input arrives or the node's next timer is due.
            let wait = self.node.poll_timeout().map(|deadline| deadline - clock());
            let arrival = input.wait_and_read(wait, &mut self.log)?;

            // Take the output after each line, so that large replies do not pile up in the node.
            let now = clock();
            while let Some(line) = input.lines.next_line() {
                self.handle_line(now, line)?;
                self.take_output()?;
            }

            if arrival == Arrival::End {
                self.node.handle_end_of_input();
            }
            self.end_turn(now)?;
            if self.node.has_stale_journal() {
                self.set_journal_aside(now)?;
            }

            // Log last, because clients are waiting for the replies.
            self.log.flush(Duration::ZERO);
            if arrival == Arrival::End {
                return self.store_records();
            }
        }
    }

    fn end_turn(&mut self, now: Instant) -> io::Result<()> {
        self.node.end_turn(now);
        self.take_output()?;
        self.write_output()
    }

    /// Flushes and archives a journal from another cluster, then starts a new one.
    fn set_journal_aside(&mut self, now: Instant) -> io::Result<()> {
        self.store_records()?;
        if let Some(journal) = &mut self.journal {
            self.node.set_journal_aside(now, journal)?;
        }
        self.end_turn(now)
    }

    fn handle_line(&mut self, now: Instant, line: Line<'_>) -> io::Result<()> {
        match line {
            Line::Complete([]) => {}
            Line::Complete(line) => {
                self.node.handle_line(now, line);
                self.open_journal(now)?;
            }
            Line::TooLong => self.warn(&format!(
                "level=warn event=refused reason=\"a line may have at most {MAX_LINE} bytes\""
            )),
        }
        Ok(())
    }

    /// Logs a line, unless the log level hides warnings.
    fn warn(&mut self, line: &str) {
        if self.log_level >= Level::Warn {
            self.log.push(line);
        }
    }

    /// Opens the journal when the node asks for it: once, after `init`.
    fn open_journal(&mut self, now: Instant) -> io::Result<()> {
        let (Some(id), Some(dir)) = (self.node.wants_journal(), &self.data_dir) else {
            return Ok(());
        };

        let (files, warnings) = Files::open(dir, id)?;
        for warning in warnings {
            let reason = Json::String(warning.into());
            self.warn(&format!("level=warn event=journal-at-risk reason={reason}"));
        }

        let path = files.path().to_owned();
        let journal = self
            .node
            .open_journal(now, Box::new(files), MIN_COMPACTION_LENGTH)
            .map_err(|error| explain_journal_error(error, &path))?;
        self.journal = Some(journal);
        Ok(())
    }

    /// Drains the node's messages and events, writing early at [`FLUSH_AT`] bytes.
    fn take_output(&mut self) -> io::Result<()> {
        while self.node.poll_transmit(&mut self.output) {
            if self.output.len() >= FLUSH_AT {
                self.write_output()?;
            }
        }

        self.take_events();
        self.back_up_journal()
    }

    /// Logs the node's events, or holds them back if they are for the operator.
    fn take_events(&mut self) {
        while let Some(event) = self.node.poll_event() {
            for line in event.lines(self.log_level) {
                if event.is_for_operator() {
                    self.notices.push(line);
                } else {
                    self.log.push(&line);
                }
            }
        }
    }

    /// Lets the node copy its journal before records are stored, and takes its event about that.
    fn back_up_journal(&mut self) -> io::Result<()> {
        if let Some(journal) = &mut self.journal {
            self.node.back_up_journal(journal)?;
            self.take_events();
        }
        Ok(())
    }

    /// Stores the records that the messages and notices depend on, then releases both.
    ///
    /// With neither, records are deferred so that many turns share a sync. If the node is killed
    /// first, it is as if their messages had never arrived.
    fn write_output(&mut self) -> io::Result<()> {
        // Whether this turn added records does not matter, as earlier ones may be waiting too.
        let _ = self.node.poll_persist(&mut self.records);
        let is_silent = self.output.is_empty() && self.notices.is_empty();
        if is_silent && self.records.len() < FLUSH_AT {
            return Ok(());
        }

        self.store_records()?;
        for notice in self.notices.drain(..) {
            self.log.push(&notice);
        }

        self.stdout.write_all(&self.output)?;
        self.output.clear();
        // Release the memory used by a huge reply.
        self.output.shrink_to(FLUSH_AT);
        Ok(())
    }

    /// Writes and syncs the records taken from the node so far, if there is a journal.
    fn store_records(&mut self) -> io::Result<()> {
        self.back_up_journal()?;

        if let Some(journal) = &mut self.journal
            && !self.records.is_empty()
        {
            let compaction_error = journal.store(&self.records, || self.node.snapshot())?;
            if let Some(error) = compaction_error {
                let reason = error.to_string();
                self.warn(&Event::CompactionFailed { reason }.to_string());
            }

            self.records.clear();
            self.records.shrink_to(FLUSH_AT);
        }
        Ok(())
    }
}

/// Adds the journal's path to an error about its contents, with advice if it is damaged.
fn explain_journal_error(error: io::Error, path: &Path) -> io::Error {
    // An error from the disk already names its file.
    let is_bad_record = error
        .get_ref()
        .is_some_and(|cause| cause.is::<CorruptRecord>());
    if !is_bad_record {
        return error;
    }

    let path = path.display();
    if error.kind() == ErrorKind::InvalidData {
        io::Error::other(format!("{path}, {error}. {DAMAGED}"))
    } else {
        // The journal is intact, but belongs to another node, workload or version.
        io::Error::other(format!("{path}, {error}"))
    }
}
