//! Runs the same options on the real Maelstrom.
//!
//! Maelstrom checks the run and writes `results.edn`. The testbed [reads](results) that file, so
//! the report looks the same either way.

mod crash;
mod results;
mod unread;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use super::{handle_signals, own_program, programs_on_path};
use crate::report::store::MAELSTROM_LOG;
use crate::run::options::{Job, Options};
use crate::run::result::RunResult;
use crate::sim::nodes::diagnosis::Diagnosis;
use crate::sim::nodes::log_path;
use crate::sim::nodes::processes::with_absolute_paths;
use crate::sim::nodes::signals::{self, Group};
use crate::sim::world::network::Distribution;
use crate::support::args::caller;
use crate::support::failure::{Failure, describe_path};
use crate::support::terminal;

/// The environment variable that holds the path of the real Maelstrom.
const ENV_VAR: &str = "MAELSTROM";

/// The error for a missing Maelstrom, with installation instructions.
pub const HOW_TO_GET: &str = "Maelstrom was not found: unpack maelstrom.tar.bz2 from \
github.com/jepsen-io/maelstrom/releases (it needs Java) and set MAELSTROM=/path/to/maelstrom/maelstrom";

/// Roughly how long Maelstrom takes to start, to make its final reads and to check them. Used only
/// for the progress bar.
const OVERHEAD: Duration = Duration::from_secs(25);

/// How often to check for signals and redraw the progress bar.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Rejects options that Maelstrom does not support.
pub fn check_options(options: &Options) -> Result<(), Failure> {
    let defaults = Options::new(options.job);
    let network = options.network;
    let unsupported: Vec<&str> = [
        (network.loss > 0.0, "--loss"),
        (network.duplicate > 0.0, "--duplicate"),
        (!network.service.is_zero(), "--service-ms"),
        (
            network.latency_dist == Distribution::Jvm,
            "--latency-dist jvm",
        ),
        (
            options.faults.stall_every != defaults.faults.stall_every,
            "--stall-every",
        ),
        (options.load.quiet != defaults.load.quiet, "--quiet"),
        (options.seed != defaults.seed || options.has_seed, "--seed"),
        (options.rules.strict, "--strict"),
        (options.output.verbose, "--verbose"),
        (options.faults.kind.is_some(), "--nemesis-kind"),
        (options.rules.quirks.is_some(), "--accidents"),
    ]
    .into_iter()
    .filter_map(|(is_given, name)| is_given.then_some(name))
    .collect();
    if unsupported.is_empty() {
        return Ok(());
    }
    Err(Failure::usage(format!(
        "Maelstrom has no {} option; leave that out, or run on the built-in testbed: drop \
         --maelstrom and unset MAELSTROM",
        unsupported.join(" or ")
    )))
}

/// Converts options that have passed [`check_options`] to Maelstrom's arguments.
fn arguments(options: &Options, program: &Path) -> Vec<String> {
    let defaults = Options::new(options.job);
    let mut args: Vec<String> = ["test", "-w", options.workload.name(), "--bin"]
        .map(String::from)
        .into();
    args.push(program.display().to_string());
    let mut option = |name: &str, value: String| args.extend([name.to_owned(), value]);
    match &options.nodes.names {
        Some(names) => option("--nodes", names.join(",")),
        None => option("--node-count", options.nodes.count.to_string()),
    }
    option(
        "--time-limit",
        options.load.time_limit.as_secs_f64().ceil().to_string(),
    );
    option("--rate", options.load.rate.to_string());
    option("--latency", options.network.latency.as_millis().to_string());
    option("--latency-dist", options.network.latency_dist.name().into());
    if options.is_broadcast() {
        option("--topology", options.nodes.topology.name());
    }
    if options.load.concurrency != defaults.load.concurrency {
        option("--concurrency", options.load.concurrency.name());
    }
    // `efficient` has its own rule for availability.
    if options.rules.availability > 0.0 && options.job != Job::Efficient {
        option("--availability", options.availability_name());
    }
    if let Some(models) = options.consistency() {
        // Maelstrom only splits on commas surrounded by spaces.
        option("--consistency-models", models.names().join(" , "));
    }
    let (given, default) = (options.load.keys, defaults.load.keys);
    for (name, value, default) in [
        ("--key-count", given.keys as u64, default.keys as u64),
        ("--max-txn-length", given.max_steps, default.max_steps),
        ("--max-writes-per-key", given.max_writes, default.max_writes),
    ] {
        if value != default {
            option(name, value.to_string());
        }
    }
    if !options.faults.types.is_empty() {
        option("--nemesis", options.fault_names(","));
        option(
            "--nemesis-interval",
            options.faults.interval.as_secs_f64().to_string(),
        );
    }
    for (is_given, name) in [
        (options.output.log_stderr, "--log-stderr"),
        (options.output.log_net_send, "--log-net-send"),
        (options.output.log_net_recv, "--log-net-recv"),
    ] {
        args.extend(is_given.then(|| name.to_owned()));
    }
    // Maelstrom starts the nodes in Java's temporary directory, which all runs share.
    let node_args = with_absolute_paths(options.program_args());
    if !node_args.is_empty() {
        args.push("--".into());
        args.extend(node_args);
    }
    args
}

/// The path of `results.edn` for a run in `dir`. The real Maelstrom keeps its own store there.
pub fn results_path(options: &Options, dir: &Path) -> PathBuf {
    let store = if options.maelstrom {
        "store/latest"
    } else {
        ""
    };
    dir.join(store).join("results.edn")
}

/// Runs Maelstrom in `dir`, where it creates its `store`, and reads the results.
///
/// # Errors
///
/// [`Failure`] with [`HOW_TO_GET`] if Maelstrom is missing, or with the reason if it left no
/// results or was interrupted.
pub fn run(options: &Options, program: &Path, dir: &Path) -> Result<RunResult, Failure> {
    let maelstrom = find_maelstrom()?;
    let io_failure = |error: std::io::Error| Failure::new(format!("{}: {error}", dir.display()));
    fs::create_dir_all(dir).map_err(io_failure)?;
    // Avoid picking up stale results if this run crashes.
    let latest = dir.join("store/latest");
    let _ = fs::remove_file(&latest);
    let output = dir.join(MAELSTROM_LOG);
    let log = fs::File::create(&output).map_err(io_failure)?;
    let mut command = Command::new(&maelstrom);
    command
        .args(arguments(options, program))
        .current_dir(dir)
        // If this is a script that calls back into hubcast, the inner hubcast must not delegate
        // again.
        .env_remove(ENV_VAR)
        .stdin(Stdio::null())
        .stderr(log.try_clone().map_err(io_failure)?)
        .stdout(log);
    handle_signals();
    let group = Group::start(&mut command).map_err(|error| {
        Failure::new(format!(
            "cannot start {}: {error}; {HOW_TO_GET}",
            maelstrom.display()
        ))
    })?;
    let status = wait_with_progress(group, options.load.time_limit);
    terminal::clear_progress();
    let status = status?;
    let log = fs::read(&output).map_err(io_failure)?;
    let log = String::from_utf8_lossy(&log);
    let failure = |what: &str| crash::describe(options, what, status, &log, &output);
    let edn = fs::read_to_string(latest.join("results.edn"))
        .map_err(|_| failure("produced no results"))?;
    let mut result = results::read_results(options, &edn)
        .ok_or_else(|| failure("produced unreadable results"))?;
    result.verdict.warnings = unread::describe_unread_nodes(&log);
    result.counts.has_late_reply = unread::has_late_reply(&log) && results::has_only_absences(&edn);
    let diagnose = |node: &String| Diagnosis::of_file(&log_path(&latest, node));
    result.counts.diagnoses = options.node_ids().iter().map(diagnose).collect();
    Ok(result)
}

/// Waits for Maelstrom to exit. On a signal, dropping the group kills the JVM and its nodes.
fn wait_with_progress(mut group: Group, time_limit: Duration) -> Result<ExitStatus, Failure> {
    let started = Instant::now();
    loop {
        if let Some(number) = signals::signal_received() {
            return Err(Failure::new(format!("interrupted by signal {number}")));
        }
        if let Some(status) = group
            .exit_status()
            .map_err(Failure::cannot("wait for Maelstrom"))?
        {
            return Ok(status);
        }
        let fraction = started.elapsed().div_duration_f64(time_limit + OVERHEAD);
        let details = format!("{} s on Maelstrom", started.elapsed().as_secs());
        terminal::draw_progress("running", fraction.min(0.99), &details);
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Whether the `MAELSTROM` variable selects the real Maelstrom.
///
/// Scripts may also point it at hubcast as a drop-in replacement. In that case hubcast must not
/// keep launching itself.
pub fn is_set() -> bool {
    program_from_env().is_some_and(|path| !is_own_program(&path))
}

/// The program that `MAELSTROM` names. A bare name is looked up on the `PATH`.
fn program_from_env() -> Option<PathBuf> {
    let name = PathBuf::from(std::env::var_os(ENV_VAR).filter(|path| !path.is_empty())?);
    let is_name = name.components().count() == 1 && !name.exists();
    Some(
        is_name
            .then(|| programs_on_path(&name).into_iter().next())
            .flatten()
            .unwrap_or_else(|| caller::find_path(&name)),
    )
}

/// Whether `path` resolves to hubcast or this testbed.
fn is_own_program(path: &Path) -> bool {
    let mut own = [std::env::current_exe().ok(), own_program().ok()]
        .into_iter()
        .flatten()
        .map(fs::canonicalize);
    fs::canonicalize(path).is_ok_and(|path| own.any(|own| own.is_ok_and(|own| own == path)))
}

/// The program that `MAELSTROM` names, or the first `maelstrom` on the `PATH`. Neither may be
/// hubcast itself.
fn find_maelstrom() -> Result<PathBuf, Failure> {
    if let Some(path) = program_from_env() {
        if is_own_program(&path) {
            let path = path.display();
            return Err(Failure::new(format!(
                "MAELSTROM={path} is hubcast itself. {HOW_TO_GET}"
            )));
        }
        // Maelstrom runs in a different directory, so the path must be absolute.
        return fs::canonicalize(&path).map_err(|error| {
            Failure::new(format!(
                "cannot use MAELSTROM={}: {error}",
                describe_path(&path)
            ))
        });
    }
    programs_on_path(Path::new("maelstrom"))
        .into_iter()
        .find(|path| !is_own_program(path))
        .ok_or_else(|| Failure::new(HOW_TO_GET))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::options::Concurrency;
    use crate::test_text::Text;
    use hubcast::workload::Name;

    #[test]
    fn options_become_maelstrom_arguments() {
        let mut options = Options::new(Job::Partition);
        options.nodes.args = vec!["--within-ms".into(), "300".into()];
        let args = arguments(&options, Path::new("/x/hubcast")).join(" ");
        assert_eq!(
            args,
            "test -w broadcast --bin /x/hubcast --node-count 25 --time-limit 20 --rate 100 \
             --latency 100 --latency-dist constant --topology grid --nemesis partition \
             --nemesis-interval 2 -- --within-ms 300"
        );
        let mut crash = Options::new(Job::Crash);
        crash.nodes.data_dir = Some("/run/data".into());
        let args = arguments(&crash, Path::new("x")).join(" ");
        args.assert_contains("--nemesis partition,kill,pause --nemesis-interval 1.5");
        args.assert_ends_with("-- --data-dir /run/data");
        let mut total = Options::new(Job::Workload);
        total.workload = Name::Txn;
        total.load.concurrency = Concurrency::EachNode(2);
        total.rules.availability = 1.0;
        let args = arguments(&total, Path::new("x")).join(" ");
        args.assert_ends_with(
            "--latency-dist constant --concurrency 2n --availability total \
                 --consistency-models read-committed -- --workload txn-rw-register",
        );
        options.nodes.names = Some(vec!["a".into(), "b".into()]);
        let args = arguments(&options, Path::new("x"));
        args.join(" ")
            .assert_contains("--bin x --nodes a,b --time-limit");
    }
}
