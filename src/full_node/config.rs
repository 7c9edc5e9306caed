//! The node's settings and command line.
//!
//! Users set a [latency target](crate::gossip::schedule), which trades latency for messages: the
//! longer a [hub](crate::tree) may wait for more items, the fewer messages it sends.

use std::path::PathBuf;
use std::time::Duration;

use crate::event::Level;
use crate::usage::{UsageError, find_similar, parse_integer};
#[doc(inline)]
pub use crate::workload_name::Name;

/// The node's options, as `hubcast help node` prints them.
#[doc(hidden)]
pub const HELP: &str = include_str!("usage.txt");

/// The hint appended to usage errors.
const SEE_HELP: &str = "see `hubcast help node`";

/// The maximum for any time option: one hour, in milliseconds.
///
/// Nothing needs longer, and the cap keeps sums from overflowing.
pub(crate) const MAX_MS: u64 = 3_600_000;

/// The maximum value of `--hubs`.
///
/// A cluster with fewer nodes than `--hubs` makes every node a hub, so this limit only catches typos.
pub(crate) const MAX_HUBS: usize = 100_000;

/// A node's settings.
///
/// All nodes in a cluster must have the same `workload`, `hubs` and `latency_target`. Nodes that
/// disagree on the first two refuse each other. The other settings may differ.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// The workload that the node runs.
    pub workload: Name,
    /// The *latency target*: how soon a value reaches every node, on a healthy network.
    ///
    /// The default is 400 ms. With 25 nodes and 100 ms per message, the median latency is then
    /// well below the 400 ms that challenge 3d allows.
    pub latency_target: Duration,
    /// How the slack in the latency target is spent. Only tests change this.
    #[doc(hidden)]
    pub batch_mode: BatchMode,
    /// The [epoch](crate::node) that identifies this run of the node.
    ///
    /// It is non-zero, differs from all earlier epochs, and is normally higher. A driver that
    /// stores no epoch uses the wall clock in microseconds.
    pub epoch: u64,
    /// A random number, drawn anew for each run of the node. It keeps the IDs of `unique-ids`
    /// apart even if an epoch repeats.
    pub nonce: u64,
    /// The [journal](crate::journal)'s directory, if there is one. Only the driver uses the path.
    pub data_dir: Option<PathBuf>,
    /// The number of hubs; `None` means [`default_hubs`](crate::tree::default_hubs).
    pub hubs: Option<usize>,
    /// The log level.
    pub log: Level,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            workload: Name::Broadcast,
            latency_target: Duration::from_millis(400),
            batch_mode: BatchMode::Cheaper,
            epoch: 1,
            nonce: 0,
            data_dir: None,
            hubs: None,
            log: Level::Info,
        }
    }
}

/// How a hub and its children spend the slack between the network's latency and the target; see
/// [`schedule`](crate::gossip::schedule).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub enum BatchMode {
    /// Whichever of the other two modes currently needs fewer messages.
    Cheaper,
    /// Children send their items at once, and only the hub waits.
    Lazy,
    /// Children send their items in time for the hub's next
    /// [slot](crate::gossip::schedule#two-modes).
    Timetable,
}

/// The action requested on the command line.
#[derive(Clone, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub enum Command {
    /// Run the node.
    Run(Config),
    /// Print [`HELP`].
    Help,
    /// Print the name and version.
    Version,
}

/// Parses the arguments that follow the program's name.
///
/// # Errors
///
/// [`UsageError`] for an unknown option, or a missing or invalid value.
#[doc(hidden)]
pub fn parse_args(args: &[String]) -> Result<Command, UsageError> {
    let mut config = Config::default();
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        // `--name=value` is the same as `--name value`.
        let (option, given) = match arg.split_once('=') {
            Some((option, value)) => (option, Some(value)),
            None => (arg.as_str(), None),
        };

        // Only an option that takes a value may consume the next argument.
        let mut value = || take_value(option, given, &mut args);
        match option {
            "--help" | "-h" => return Ok(Command::Help),
            "--version" | "-V" => return Ok(Command::Version),
            "--within-ms" => {
                config.latency_target =
                    Duration::from_millis(parse_integer(option, value()?, 0, MAX_MS)?);
            }
            "--pace" => {
                let modes = [
                    ("lazy", BatchMode::Lazy),
                    ("timetable", BatchMode::Timetable),
                ];
                config.batch_mode = parse_choice(option, value()?, &modes)?;
            }
            "--hubs" => {
                config.hubs = Some(parse_integer(option, value()?, 1, MAX_HUBS as u64)? as usize);
            }
            "--workload" | "-w" => config.workload = parse_choice(option, value()?, &Name::ALL)?,
            "--data-dir" => config.data_dir = Some(parse_directory(option, value()?)?),
            "--log" => config.log = parse_choice(option, value()?, &Level::ALL)?,
            _ => return Err(unknown_option(option)),
        }
    }
    Ok(Command::Run(config))
}

/// Returns the value of `option`: the one `given` after `=`, or else the next of `args`.
fn take_value<'a>(
    option: &str,
    given: Option<&'a str>,
    args: &mut impl Iterator<Item = &'a String>,
) -> Result<&'a str, UsageError> {
    let value = given.or_else(|| args.next().map(String::as_str));
    match value {
        None => Err(UsageError(format!("{option} needs a value; {SEE_HELP}"))),
        // An unset shell variable expands to an empty string, or to nothing if unquoted.
        Some("") => Err(UsageError(format!(
            "{option} needs a value, but got an empty string; is a shell variable unset?"
        ))),
        Some(next) if given.is_none() && option_names().any(|name| name == next) => {
            Err(UsageError(format!(
                "{option} needs a value, but is followed by {next}; is a shell variable unset?"
            )))
        }
        Some(value) => Ok(value),
    }
}

fn parse_directory(option: &str, dir: &str) -> Result<PathBuf, UsageError> {
    // This would create a directory named `~`, which is dangerous to delete.
    if dir == "~" || dir.starts_with("~/") {
        return Err(UsageError(format!(
            "the shell did not expand the ~ in {option} '{dir}'; use $HOME"
        )));
    }
    Ok(PathBuf::from(dir))
}

fn unknown_option(option: &str) -> UsageError {
    UsageError(match find_similar(option, option_names()) {
        Some(similar) => format!("unknown option '{option}'; did you mean {similar}?"),
        None => format!("unknown option '{option}'; {SEE_HELP}"),
    })
}

/// The names of all options in [`HELP`].
fn option_names() -> impl Iterator<Item = &'static str> {
    HELP.lines()
        .filter(|line| line.starts_with("  --"))
        .filter_map(|line| line.split_whitespace().next())
        .chain(["--help"])
}

/// Parses the value of `option`, which must name one of `choices`.
fn parse_choice<T: Copy>(
    option: &str,
    value: &str,
    choices: &[(&str, T)],
) -> Result<T, UsageError> {
    choices
        .iter()
        .find(|(name, _)| *name == value)
        .map(|(_, choice)| *choice)
        .ok_or_else(|| {
            let names: Vec<&str> = choices.iter().map(|(name, _)| *name).collect();
            let names = names.join(", ");
            UsageError(format!("{option} takes one of {names}, not '{value}'"))
        })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_text::Text;

    fn parse_line(line: &str) -> Result<Command, UsageError> {
        let args: Vec<String> = line.split_whitespace().map(String::from).collect();
        parse_args(&args)
    }

    fn usage_error(line: &str) -> String {
        parse_line(line).unwrap_err().to_string()
    }

    #[test]
    fn uses_the_defaults_without_arguments() {
        assert_eq!(parse_line(""), Ok(Command::Run(Config::default())));
    }

    #[test]
    fn each_option_changes_its_setting() {
        let line = "--workload echo --within-ms 1 --pace lazy --hubs 5 --data-dir data --log debug";
        let config = Config {
            workload: Name::Echo,
            latency_target: Duration::from_millis(1),
            batch_mode: BatchMode::Lazy,
            data_dir: Some(PathBuf::from("data")),
            hubs: Some(5),
            log: Level::Debug,
            ..Config::default()
        };
        assert_eq!(parse_line(line), Ok(Command::Run(config.clone())));
        let line = line.replace(" --", "\n--").replace(' ', "=");
        assert_eq!(parse_line(&line), Ok(Command::Run(config)));
    }

    #[test]
    fn usage_errors_list_the_valid_values() {
        let see = "; see `hubcast help node`";
        assert_eq!(
            usage_error("--fast"),
            format!("unknown option '--fast'{see}")
        );
        assert_eq!(usage_error("--hubs"), format!("--hubs needs a value{see}"));
        usage_error("--data-dir=").assert_contains("needs a value, but got an empty string");
        usage_error("--data-dir=~/journals").assert_contains("use $HOME");
        usage_error("--data-dir --log debug").assert_contains("but is followed by --log");
        usage_error("--hubs 0").assert_contains("from 1 to 100000, not '0'");
        usage_error("--within-ms -1").assert_contains("from 0 to 3600000, not '-1'");
        usage_error("--within-ms 1.5").assert_contains("not '1.5'");
        usage_error("--within-ms 3600001").assert_contains("not '3600001'");
        usage_error("--workload sing").assert_contains("not 'sing'");
        usage_error("--log loud").assert_contains("one of error, warn, info, debug, not 'loud'");
    }
}
