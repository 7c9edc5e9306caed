//! Command-line options. The help text of a command is the list of its options, too: a line such as
//! `  --latency MS  ...` says that there is this option, and that it takes a value.

pub mod caller;
pub mod lookalikes;
pub mod text;

use std::path::Path;
use std::time::Duration;

use crate::workloads::join_with_or;
use hubcast::config::{UsageError, find_similar, parse_integer};

/// The maximum of a time option: a day. Unit: seconds.
const DAY: f64 = 86_400.0;

/// The column of a help text in which the explanations begin.
const HELP_COLUMN: usize = 27;

/// An option of the command line.
#[derive(Clone, Copy, Debug)]
pub struct Given<'a> {
    /// The first name in the help text.
    pub name: &'a str,
    /// The value as the user typed it; empty for an option without one.
    pub value: &'a str,
}

/// Calls `set` for each option that `help` lists. Returns the positional arguments, and those after
/// `--`.
///
/// # Errors
///
/// [`UsageError`] for an unknown option or a missing value, and any error from `set`.
pub fn parse_with_words<'a>(
    help: &str,
    args: &'a [String],
    mut set: impl FnMut(Given<'_>) -> Result<(), UsageError>,
) -> Result<(Vec<String>, &'a [String]), UsageError> {
    let refuse = |text| Err(UsageError(text));
    let (mut words, mut rest) = (Vec::new(), args);
    while let Some((arg, behind)) = rest.split_first() {
        rest = behind;
        if arg == "--" {
            break;
        }
        if !arg.starts_with('-') {
            words.push(arg.clone());
            continue;
        }
        let (name, given) = split_option(help, arg);
        let Some(head) = find_head(help, name) else {
            if find_head(&node_options(), name).is_some() {
                return refuse(format!(
                    "{name} is a node option, which only efficient, partition, crash, workload \
                     and test take"
                ));
            }
            let options = heads(help).flatten().filter(|word| word.starts_with("--"));
            let similar = find_similar(&format!("--{}", name.trim_start_matches('-')), options);
            let hint = similar.map_or("see --help".into(), |name| format!("did you mean {name}?"));
            return refuse(format!("unknown option '{name}'; {hint}"));
        };
        let value = match (given, takes_value(help, name), rest.split_first()) {
            (Some(value), true, _) => value,
            // Maelstrom takes this, too.
            (Some("true"), false, _) => "",
            (Some(value), false, _) => {
                return refuse(format!("{name} takes no value, not '{value}'"));
            }
            (None, false, _) => "",
            // Most programs have a `--quiet` that means something else.
            (None, true, next)
                if name == "--quiet" && next.is_none_or(|(next, _)| next.starts_with('-')) =>
            {
                return refuse(
                    "--quiet does not silence the output; it takes the seconds to wait before \
                     the final reads, as in --quiet 10"
                        .into(),
                );
            }
            (None, true, None) => return refuse(format!("{name} needs a value; see --help")),
            // A shell leaves out a variable that is not set: `--bin $NODE --rate 10`.
            (None, true, Some((next, _))) if next == "--" || find_head(help, next).is_some() => {
                return refuse(format!(
                    "{name} needs a value, but is followed by {next}; is a shell variable unset?"
                ));
            }
            (None, true, Some((value, behind))) => {
                rest = behind;
                value
            }
        };
        set(Given {
            name: head[0],
            value,
        })?;
    }
    Ok((words, rest))
}

/// The node's options that a run passes on, in the form of a help text. That excludes `--workload`,
/// which the testbed sets, and includes `--pace`, which the node's help leaves out.
pub fn node_options() -> String {
    hubcast::config::HELP
        .lines()
        .filter(|line| !line.starts_with("  --workload") && !line.starts_with("  --version"))
        .chain(["  --pace MODE"])
        .flat_map(|line| [line, "\n"])
        .collect()
}

/// Splits a command line before `--`, which starts the nodes' arguments.
pub fn split_node_args(args: &[String]) -> (&[String], &[String]) {
    args.split_at(args.iter().take_while(|arg| *arg != "--").count())
}

/// Splits an argument into an option's name and its attached value: `--rate=5`, `-wecho` or
/// `-w=echo`. A long option that lacks a dash, such as `-nemesis`, stays whole, so that it is
/// reported as a typo instead of being read as `-n emesis`.
fn split_option<'a>(help: &str, arg: &'a str) -> (&'a str, Option<&'a str>) {
    let (name, value) = match arg.split_once('=') {
        Some((name, value)) => (name, Some(value)),
        None => (arg, None),
    };
    match arg.split_at_checked(2) {
        Some((short, attached))
            if name != short
                && takes_value(help, short)
                && find_head(help, &format!("-{name}")).is_none() =>
        {
            (short, Some(attached))
        }
        _ => (name, value),
    }
}

/// The likely cause of a blank argument, to append to a sentence.
pub const LAST_CHARACTER: &str = ": check for a space after the backslash that continues the line";

/// The error for a word that belongs to no option.
pub fn unexpected_word(help: &str, word: &str) -> UsageError {
    let is_program = find_head(help, "--bin").is_some() && Path::new(word).is_file();
    UsageError(match is_program {
        true => format!("unexpected argument '{word}': did you mean --bin {word}?"),
        false if word.trim().is_empty() => format!("unexpected argument '{word}'{LAST_CHARACTER}"),
        false => format!(
            "unexpected argument '{word}': options begin with -- and take at most one value; \
             see --help"
        ),
    })
}

/// The names of this option in a help text, and the word for its value; `None` if the text does not
/// have the option.
pub fn find_head<'a>(help: &'a str, name: &str) -> Option<Vec<&'a str>> {
    let is_option = name.starts_with('-');
    heads(help).find(|words| is_option && words.contains(&name))
}

/// Whether the help text has this option, and gives it a value.
pub fn takes_value(help: &str, name: &str) -> bool {
    find_head(help, name).is_some_and(|head| head.iter().any(|word| !word.starts_with('-')))
}

/// Returns the words before each explanation in a help text: the names of an option, and the word for
/// its value.
fn heads(help: &str) -> impl Iterator<Item = Vec<&str>> {
    let lines = help.lines().filter(|line| line.starts_with("  -"));
    lines.map(|line| {
        let head = line.get(..HELP_COLUMN).unwrap_or(line);
        let words = head.split_whitespace();
        words.map(|word| word.trim_end_matches(',')).collect()
    })
}

impl<'a> Given<'a> {
    /// A text that is not empty, such as a path.
    pub fn text(self) -> Result<&'a str, UsageError> {
        match self.value {
            "" => Err(UsageError(format!(
                "{} needs a value, but got an empty string; is a shell variable unset?",
                self.name
            ))),
            value => Ok(value),
        }
    }

    /// A whole number within these limits.
    pub fn whole(self, min: u64, max: u64) -> Result<u64, UsageError> {
        parse_integer(self.name, self.value, min, max)
    }

    /// A number within these limits. As in Maelstrom, it may be a ratio such as `99/100`.
    pub fn number(self, min: f64, max: f64) -> Result<f64, UsageError> {
        let (top, bottom) = self.value.split_once('/').unwrap_or((self.value, "1"));
        match (top.parse::<f64>(), bottom.parse::<f64>()) {
            (Ok(top), Ok(bottom)) if (min..=max).contains(&(top / bottom)) => Ok(top / bottom),
            _ => Err(UsageError(format!(
                "{} takes a number from {min} to {max}, not '{}'",
                self.name, self.value
            ))),
        }
    }

    /// A time in seconds, from this minimum to a day.
    pub fn seconds(self, min: f64) -> Result<Duration, UsageError> {
        self.number(min, DAY).map(Duration::from_secs_f64)
    }

    /// A time of up to a second, in milliseconds.
    pub fn millis(self) -> Result<Duration, UsageError> {
        let ms = self.number(0.0, 1000.0)?;
        Ok(Duration::from_secs_f64(ms / 1e3))
    }

    /// One of these things, by its name.
    pub fn one_of<T>(
        self,
        all: impl IntoIterator<Item = (&'static str, T)>,
    ) -> Result<T, UsageError> {
        let (mut names, mut found) = (Vec::new(), None);
        for (name, thing) in all {
            names.push(name.to_owned());
            found = found.or((name == self.value).then_some(thing));
        }
        found.ok_or_else(|| {
            let names = join_with_or(&names);
            UsageError(format!("{} takes {names}, not '{}'", self.name, self.value))
        })
    }

    /// One or more of these things, by their names with commas. They ascend, without duplicates.
    pub fn some_of<T: Ord, I: IntoIterator<Item = (&'static str, T)>>(
        self,
        all: impl Fn() -> I,
    ) -> Result<Vec<T>, UsageError> {
        let words = self.value.split(',').map(str::trim);
        let things = words.map(|value| Given { value, ..self }.one_of(all()));
        let mut things = things.collect::<Result<Vec<T>, UsageError>>()?;
        things.sort_unstable();
        things.dedup();
        Ok(things)
    }
}
