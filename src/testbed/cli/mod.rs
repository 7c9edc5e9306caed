//! The command line of the testbed.

mod help;
mod maelstrom;

use std::path::{Path, PathBuf};

use hubcast::config::{UsageError, find_similar};
use hubcast::workload::Name;

use crate::commands::challenges::{self, Challenges};
use crate::commands::picture::{self, Picture};
use crate::commands::play::{self, Play};
use crate::commands::serve::{self, Serve};
use crate::commands::stress::{self, StressTest};
use crate::commands::trace::Trace;
use crate::run::options::{self, DEFAULT_SEED, Job, Options};
use crate::run::{arguments, caller, lookalikes};
use help::{command_names, help, options_help};

/// A command with its options.
#[derive(Clone, Debug)]
pub enum Command {
    /// Carries out one run, or several with `--test-count`.
    Run(Box<Options>),
    /// Carries out the challenges of Gossip Glomers.
    Challenges(Challenges),
    /// Runs the stress test.
    StressTest(StressTest),
    /// Runs a script, or tells the story of an item.
    Trace(Trace),
    /// Draws runs as a moving picture.
    Picture(Picture),
    /// Lets a person act in a cluster.
    Play(Play),
    /// Shows the runs to a browser.
    Serve(Serve),
    /// Measures how messages depend on the promise and on the rate.
    Frontier,
    /// Compares clusters of different sizes.
    Scale,
    /// Compares real with virtual time.
    Agreement,
    /// Measures the speed and the memory of a node.
    Bench,
    /// Prints this text.
    Help(String),
}

/// Returns the arguments with the names of all options in plain characters, and a line about those
/// that were changed, which is empty if there are none.
pub fn with_plain_names(args: &[String]) -> (Vec<String>, String) {
    match args.split_first() {
        Some((command, behind)) => {
            let (mut args, change) = lookalikes::with_plain_names(&options_help(command), behind);
            args.insert(0, command.clone());
            (args, change)
        }
        None => Default::default(),
    }
}

/// Reads the arguments after the program's name.
///
/// # Errors
///
/// [`UsageError`] for an unknown command or option, for a missing or bad value, and for options that
/// contradict each other.
pub fn parse(args: &[String]) -> Result<Command, UsageError> {
    let Some((command, args)) = args.split_first() else {
        return Ok(Command::Help(help("")));
    };
    let mut own_args = args.iter().take_while(|arg| *arg != "--");
    if own_args.any(|arg| arg == "--help" || arg == "-h") {
        return Ok(Command::Help(help(command)));
    }
    match command.as_str() {
        "efficient" => parse_run(Options::new(Job::Efficient), args),
        "partition" => parse_run(Options::new(Job::Partition), args),
        "crash" => parse_run(Options::new(Job::Crash), args),
        "workload" => parse_workload(args),
        "test" => parse_test(args),
        "challenges" => parse_challenges(args),
        "torture" => parse_stress_test(args),
        "trace" => parse_trace(args),
        "frontier" => parse_no_options(command, args, Command::Frontier),
        "scale" => parse_no_options(command, args, Command::Scale),
        "agreement" => parse_no_options(command, args, Command::Agreement),
        "bench" => parse_no_options(command, args, Command::Bench),
        "--help" | "-h" | "help" => match args {
            [] => Ok(Command::Help(help(""))),
            [command, ..] if command_names().any(|name| name == command) => {
                Ok(Command::Help(help(command)))
            }
            [command, ..] => refuse_command(command),
        },
        "picture" => parse_picture(args),
        "play" => parse_play(args),
        "serve" => parse_serve(args),
        other => refuse_command(other),
    }
}

fn refuse_command<T>(name: &str) -> Result<T, UsageError> {
    let question = find_similar(name, command_names());
    let question = question.map_or(String::new(), |similar| format!("did you mean {similar}? "));
    refuse(format!(
        "unknown command '{name}'; {question}./run.sh help lists all commands"
    ))
}

/// Reads the options of a run. `defaults` apply to all others.
fn parse_run(defaults: Options, args: &[String]) -> Result<Command, UsageError> {
    Ok(Command::Run(Box::new(defaults.with(args)?)))
}

/// Reads `workload NAME`, and the options of the run.
fn parse_workload(args: &[String]) -> Result<Command, UsageError> {
    let (name, args) = match args.split_first() {
        Some((name, args)) => (name.as_str(), args),
        None => ("", args),
    };
    let Some((_, workload)) = Name::ALL.into_iter().find(|(known, _)| *known == name) else {
        return refuse(format!(
            "workload takes one of these names first, not '{name}': {}",
            workload_names()
        ));
    };
    let options = Options {
        workload,
        ..Options::new(Job::Workload)
    };
    let options = options.with(args)?;
    if options.workload != workload {
        return refuse(format!(
            "workload {name} runs {name}; leave '-w {}' out",
            options.workload.name()
        ));
    }
    Ok(Command::Run(Box::new(options)))
}

/// Reads `test`, which has Maelstrom's options and defaults.
fn parse_test(args: &[String]) -> Result<Command, UsageError> {
    let mut defaults = Options::new(Job::Test);
    let args = maelstrom::adapt(args, &mut defaults);
    parse_run(defaults, &args)
}

fn workload_names() -> String {
    Name::ALL.map(|(name, _)| name).join(", ")
}

fn parse_challenges(args: &[String]) -> Result<Command, UsageError> {
    let mut challenges = Challenges::default();
    if !arguments::parse(challenges::HELP, args, |given| challenges.set(given))?.is_empty() {
        return refuse("challenges takes no node options".into());
    }
    if challenges.virtual_time && (challenges.maelstrom || !challenges.has_nodes_in_memory()) {
        return refuse(options::NOT_IN_MEMORY.into());
    }
    if challenges.maelstrom && challenges.seed != DEFAULT_SEED {
        return refuse("Maelstrom has no --seed option".into());
    }
    Ok(Command::Challenges(challenges))
}

fn parse_stress_test(args: &[String]) -> Result<Command, UsageError> {
    let mut test = StressTest::default();
    match arguments::parse(stress::HELP, args, |given| test.set(given))? {
        [] => Ok(Command::StressTest(test)),
        _ => refuse("torture takes no node options".into()),
    }
}

/// Reads `picture RUN [RUN]`, and its options. The folders of the runs may stand anywhere.
fn parse_picture(args: &[String]) -> Result<Command, UsageError> {
    let mut options = Picture::new(&[]);
    let set = |given: arguments::Given<'_>| options.set(given);
    let (runs, node_args) = arguments::parse_with_words(picture::HELP, args, set)?;
    if !node_args.is_empty() {
        return refuse("picture takes no node options".into());
    }
    if !(1..=2).contains(&runs.len()) {
        return refuse(format!(
            "picture takes the folders of one or two runs, not {}",
            runs.len()
        ));
    }
    options.runs = runs.iter().map(PathBuf::from).collect();
    Ok(Command::Picture(options))
}

fn parse_play(args: &[String]) -> Result<Command, UsageError> {
    let mut options = Play::default();
    match arguments::parse(play::HELP, args, |given| options.set(given))? {
        [] => Ok(Command::Play(options)),
        _ => refuse("play takes no node options".into()),
    }
}

fn parse_serve(args: &[String]) -> Result<Command, UsageError> {
    let mut options = Serve::default();
    match arguments::parse(serve::HELP, args, |given| options.set(given))? {
        [] => Ok(Command::Serve(options)),
        _ => refuse("serve takes no node options".into()),
    }
}

/// Reads what `trace` shows: a script, with hubcast or another program, or an item.
fn parse_trace(args: &[String]) -> Result<Command, UsageError> {
    let mut trace = Trace::default();
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        match arg.strip_prefix("--bin") {
            Some("") => match args.next() {
                Some(path) => trace.bin = Some(caller::find_path(Path::new(path))),
                None => return refuse("--bin needs a value; see trace --help".into()),
            },
            Some(path) if path.starts_with('=') => {
                trace.bin = Some(caller::find_path(Path::new(&path[1..])));
            }
            _ if arg.starts_with('-') => {
                return refuse(format!(
                    "trace takes only the option --bin, not '{arg}'; see trace --help"
                ));
            }
            _ => trace.words.push(arg.clone()),
        }
    }
    match (&trace.words[..], &trace.bin) {
        ([_, second, ..], Some(_)) => refuse(format!(
            "trace --bin takes one file, not '{second}' as well"
        )),
        ([_, _, third, ..], None) => refuse(format!(
            "trace takes a run and one item, not '{third}' as well"
        )),
        _ => Ok(Command::Trace(trace)),
    }
}

/// Returns the command if it has no arguments.
fn parse_no_options(name: &str, args: &[String], command: Command) -> Result<Command, UsageError> {
    match args.first() {
        None => Ok(command),
        Some(first) => refuse(format!("{name} takes no options, not '{first}' either")),
    }
}

fn refuse<T>(text: String) -> Result<T, UsageError> {
    Err(UsageError(text))
}

/// Reads a command line, for tests.
#[cfg(test)]
pub fn parse_line(line: &str) -> Result<Command, UsageError> {
    let args: Vec<String> = line.split_whitespace().map(String::from).collect();
    parse(&args)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_command_line_is_refused_with_the_valid_values() {
        for (line, part) in [
            ("jump", "unknown command 'jump'; ./run.sh help lists"),
            ("patrition", "did you mean partition? ./run.sh help lists"),
            ("help tset", "unknown command 'tset'; did you mean test?"),
            ("serve -p 70000", "-p takes a whole number from 0 to 65535"),
            ("efficient --loss 2", "from 0 to 1, not '2'"),
            ("efficient --service-ms -1", "from 0 to 1000, not '-1'"),
            ("efficient --loss NaN", "from 0 to 1, not 'NaN'"),
            (
                "efficient --latency-dist flat",
                "constant, uniform, exponential or jvm",
            ),
            ("efficient --nemesis fire", "partition, kill or pause"),
            (
                "efficient --test-count 0",
                "--test-count takes a whole number from 1",
            ),
            ("efficient --stall-ms 25", "it needs --virtual"),
            (
                "efficient --virtual --bin target/release/flood --stall-ms 25",
                "--stall-ms is for hubcast in memory",
            ),
            ("efficient --stall-every 0", "from 0.001"),
            ("efficient --maelstrom --latency-dist jvm", "already has"),
            (
                "partition --nemesis-kind fire",
                "first-three, hub-unheard, hub-deaf, minority or all, not 'fire'",
            ),
            (
                "crash --nemesis-kind all",
                "one-way, first-three, hub-unheard, hub-deaf for partition, not 'all'",
            ),
            (
                "crash --nemesis kill --nemesis-kind one-way",
                "majority, all, hub, first-three for kill, not 'one-way'",
            ),
            ("efficient --nemesis-kind hub", "for runs with a --nemesis"),
            ("efficient --volatile", "--volatile is for crash"),
            (
                "workload",
                "workload takes one of these names first, not '': broadcast, echo",
            ),
            ("workload sing", "not 'sing': broadcast, echo"),
            (
                "workload echo -w kafka",
                "workload echo runs echo; leave '-w kafka' out",
            ),
            (
                "efficient --key-count 0",
                "--key-count takes a whole number from 1 to 30",
            ),
            (
                "efficient --virtual --log-stderr",
                "nodes in memory have no stderr",
            ),
            ("challenges --only 3f", "--only takes 1, 2, 3a,"),
            ("efficient -w sing", "-w takes broadcast, echo"),
            (
                "efficient --concurrency 2m",
                "or a number per node such as 2n, not '2m'",
            ),
            ("efficient --concurrency 0n", "from 1 to 100000"),
            (
                "workload lin-kv --node-count 3 --concurrency 9",
                "as in Maelstrom, it needs a multiple of 6 (2n, 4n and so on)",
            ),
            (
                "efficient --availability most",
                "--availability takes total or a fraction from 0 to 1, such as 0.9, not 'most'",
            ),
            ("efficient -- --workload echo", "use -w NAME"),
            (
                "challenges --virtual --bin x",
                "--virtual runs hubcast in memory",
            ),
            ("challenges --maelstrom --seed 7", "Maelstrom has no --seed"),
            ("challenges -- --hubs 5", "challenges takes no node options"),
            ("efficient --seed", "needs a value"),
            ("efficient --what", "unknown option '--what'; see --help"),
            ("efficient --node-cout 5", "did you mean --node-count?"),
            ("efficient -- --witin-ms 5", "did you mean --within-ms?"),
            ("efficient b", "unexpected argument 'b': options begin"),
            (
                "efficient --node-count 5 run.sh",
                "unexpected argument 'run.sh': did you mean --bin run.sh?",
            ),
            (
                "test -w echo --bin --time-limit 1",
                "--bin needs a value, but --time-limit follows it: is a variable empty?",
            ),
            (
                "test -w echo --bin=",
                "--bin needs a value, not an empty one",
            ),
            (
                "efficient --virtual --bin /bin/cat",
                "broadcast with --bin target/release/flood",
            ),
            (
                "trace --what",
                "only the option --bin, not '--what'; see trace --help",
            ),
            ("trace one --bin", "--bin needs a value; see trace --help"),
            ("trace one two --bin x", "one file, not 'two' as well"),
            (
                "trace one two three",
                "a run and one item, not 'three' as well",
            ),
            (
                "efficient -- --hubs 0",
                "node option: --hubs takes a whole number from 1",
            ),
        ] {
            let UsageError(text) = parse_line(line).expect_err(line);
            assert!(text.contains(part), "{line}: {text}");
        }
    }
}
