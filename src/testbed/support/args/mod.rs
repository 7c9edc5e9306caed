//! Parses command-line options.

pub mod caller;
pub mod lookalikes;
mod spec;
pub mod text;

use std::path::Path;
use std::time::Duration;

use crate::support::words::join_with_or;
use hubcast::usage::{UsageError, find_similar, parse_integer};
pub use spec::{NODE_OPTIONS, Spec, find_option, takes_value};

/// The maximum duration an option accepts, in seconds.
const DAY: f64 = 86_400.0;

/// An option on the command line, with its value.
#[derive(Clone, Copy, Debug)]
pub struct Arg<'a> {
    /// The option's short name if it has one, and otherwise its long name.
    pub name: &'a str,
    /// The value as typed; empty for a flag.
    pub value: &'a str,
}

/// Calls `set` for each option, and returns the positional arguments and everything after `--`.
///
/// # Errors
///
/// [`UsageError`] for an unknown option or a missing value, and any error from `set`.
pub fn parse_with_words<'a>(
    specs: &[Spec],
    args: &'a [String],
    mut set: impl FnMut(Arg<'_>) -> Result<(), UsageError>,
) -> Result<(Vec<String>, &'a [String]), UsageError> {
    let mut words = Vec::new();
    let mut rest = args;
    while let Some((arg, after)) = rest.split_first() {
        rest = after;
        if arg == "--" {
            break;
        }
        if !arg.starts_with('-') {
            words.push(arg.clone());
            continue;
        }

        let (option, after_option) = read_option(specs, arg, rest)?;
        rest = after_option;
        set(option)?;
    }
    Ok((words, rest))
}

/// Reads the option `arg`. Its value is attached, as in `--rate=5`, or is the first of the `rest`
/// of the arguments. Also returns the arguments that remain.
fn read_option<'a>(
    specs: &[Spec],
    arg: &'a str,
    rest: &'a [String],
) -> Result<(Arg<'a>, &'a [String]), UsageError> {
    let (name, attached) = split_option(specs, arg);
    let Some(spec) = find_option(specs, name) else {
        return Err(unknown_option(specs, name));
    };

    let (value, rest) = match attached {
        Some(value) if spec.takes_value => (value, rest),
        None if spec.takes_value => (next_value(specs, name, rest)?, &rest[1..]),
        // A flag has no value, but Maelstrom accepts `--flag=true` too.
        None | Some("true") => ("", rest),
        Some(value) => return Err(unexpected_value(name, value)),
    };
    let name = spec.short.unwrap_or(spec.long);
    Ok((Arg { name, value }, rest))
}

/// The error for an option that is not in `specs`, with a hint at what was meant.
fn unknown_option(specs: &[Spec], name: &str) -> UsageError {
    if find_option(NODE_OPTIONS, name).is_some() {
        let hint =
            find_option(specs, "--bin").map_or("", |_| "; for a --bin program, put it after --");
        return UsageError(format!(
            "{name} is a node option, which only efficient, partition, crash, workload \
             and test take{hint}"
        ));
    }

    let options = specs.iter().map(|spec| spec.long);
    let hint = find_similar(&format!("--{}", name.trim_start_matches('-')), options)
        .map_or("see --help".into(), |name| format!("did you mean {name}?"));
    UsageError(format!("unknown option '{name}'; {hint}"))
}

/// The value of option `name`: the first argument in `rest`, unless the value was left out.
fn next_value<'a>(specs: &[Spec], name: &str, rest: &'a [String]) -> Result<&'a str, UsageError> {
    // In most programs, `--quiet` means something else.
    if name == "--quiet" && rest.first().is_none_or(|next| next.starts_with('-')) {
        return Err(UsageError(
            "--quiet does not silence the output; it takes the seconds to wait before \
             the final reads, as in --quiet 10"
                .into(),
        ));
    }
    let Some(next) = rest.first() else {
        return Err(UsageError(format!("{name} needs a value; see --help")));
    };

    // An unset shell variable disappears: `--bin $NODE --rate 10`.
    if next == "--" || find_option(specs, next).is_some() {
        return Err(UsageError(format!(
            "{name} needs a value, but is followed by {next}; is a shell variable unset?"
        )));
    }
    Ok(next)
}

/// Splits a command line before `--`, which starts the nodes' arguments.
pub fn split_node_args(args: &[String]) -> (&[String], &[String]) {
    args.split_at(args.iter().take_while(|arg| *arg != "--").count())
}

/// Splits an argument into an option's name and its attached value: `--rate=5`, `-wecho` or
/// `-w=echo`. A long option with only one dash, such as `-nemesis`, is not split, so that it is
/// reported as a typo instead of being read as `-n emesis`.
fn split_option<'a>(specs: &[Spec], arg: &'a str) -> (&'a str, Option<&'a str>) {
    let (name, value) = arg.split_once('=').unzip();
    let name = name.unwrap_or(arg);
    match arg.split_at_checked(2) {
        Some((short, attached))
            if name != short
                && takes_value(specs, short)
                && find_option(specs, &format!("-{name}")).is_none() =>
        {
            (short, Some(attached))
        }
        _ => (name, value),
    }
}

/// The likely cause of a blank argument, to append to a sentence.
pub const STRAY_SPACE_HINT: &str =
    ": check for a space after the backslash that continues the line";

/// The error for a value that is given to the flag `name`.
fn unexpected_value(name: &str, value: &str) -> UsageError {
    let mut text = format!("{name} takes no value, not '{value}'");
    if name == "--maelstrom" {
        text += &format!("; to run that, set MAELSTROM={}", caller::quote(value));
    }
    UsageError(text)
}

/// The error for a stray `word` in `args`, if it follows a flag as if it were its value.
pub fn blame_flag(specs: &[Spec], args: &[String], word: &str) -> Option<UsageError> {
    let [before, _] = args.array_windows().find(|[_, arg]| arg == word)?;
    let flag = find_option(specs, before).filter(|spec| !spec.takes_value)?;
    Some(unexpected_value(flag.long, word))
}

/// The error for a stray `word` in `args`, if it names a program. A program after `--maelstrom`
/// is more likely Maelstrom itself.
pub fn suggest_bin(specs: &[Spec], args: &[String], word: &str) -> Option<UsageError> {
    let is_program = Path::new(word).is_file() || ["star", "flood"].contains(&word);
    let is_maelstrom = args.windows(2).any(|pair| pair == ["--maelstrom", word]);
    if !is_program || is_maelstrom || find_option(specs, "--bin").is_none() {
        return None;
    }

    let program = caller::quote(word);
    Some(UsageError(format!(
        "unexpected argument '{word}': did you mean --bin {program}?"
    )))
}

/// The error for a stray positional `word` in `args`.
pub fn unexpected_word(specs: &[Spec], args: &[String], word: &str) -> UsageError {
    UsageError(if word.trim().is_empty() {
        format!("unexpected argument '{word}'{STRAY_SPACE_HINT}")
    } else if let Some(error) = suggest_bin(specs, args, word).or(blame_flag(specs, args, word)) {
        error.0
    } else {
        format!(
            "unexpected argument '{word}': options begin with -- and take at most one value; \
             see --help"
        )
    })
}

impl<'a> Arg<'a> {
    /// Panics on an option that a command declares but does not handle. A test tries every
    /// option, so users never see this.
    pub fn unhandled(self) -> ! {
        unreachable!("the parser should handle the declared option {}", self.name)
    }

    /// The value, which must not be empty.
    pub fn text(self) -> Result<&'a str, UsageError> {
        match self.value {
            "" => Err(UsageError(format!(
                "{} needs a value, but got an empty string; is a shell variable unset?",
                self.name
            ))),
            value => Ok(value),
        }
    }

    /// Parses an integer in `min..=max`.
    pub fn integer(self, min: u64, max: u64) -> Result<u64, UsageError> {
        parse_integer(self.name, self.value, min, max)
    }

    /// Parses a number in `min..=max`. As in Maelstrom, it may be a ratio such as `99/100`.
    pub fn number(self, min: f64, max: f64) -> Result<f64, UsageError> {
        let (numerator, denominator) = self.value.split_once('/').unwrap_or((self.value, "1"));
        let divide = || Some(numerator.parse::<f64>().ok()? / denominator.parse::<f64>().ok()?);
        let Arg { name, value } = self;
        let error = || format!("{name} takes a number from {min} to {max}, not '{value}'");
        let number = divide().filter(|number| (min..=max).contains(number));
        number.ok_or_else(|| UsageError(error()))
    }

    /// Parses a duration in seconds, between `min` and one day.
    pub fn seconds(self, min: f64) -> Result<Duration, UsageError> {
        self.number(min, DAY).map(Duration::from_secs_f64)
    }

    /// Parses a duration in milliseconds, up to one second.
    pub fn millis(self) -> Result<Duration, UsageError> {
        let ms = self.number(0.0, 1000.0)?;
        Ok(Duration::from_secs_f64(ms / 1e3))
    }

    /// Looks up the value among named choices.
    pub fn one_of<T>(
        self,
        all: impl IntoIterator<Item = (&'static str, T)>,
    ) -> Result<T, UsageError> {
        let (mut names, mut found) = (Vec::new(), None);
        for (name, choice) in all {
            names.push(name.to_owned());
            found = found.or((name == self.value).then_some(choice));
        }
        found.ok_or_else(|| {
            let names = join_with_or(&names);
            UsageError(format!("{} takes {names}, not '{}'", self.name, self.value))
        })
    }

    /// Looks up comma-separated names. The result is sorted and has no duplicates.
    pub fn some_of<T: Ord, I: IntoIterator<Item = (&'static str, T)>>(
        self,
        all: impl Fn() -> I,
    ) -> Result<Vec<T>, UsageError> {
        let mut choices = self
            .value
            .split(',')
            .map(str::trim)
            .map(|value| Arg { value, ..self }.one_of(all()))
            .collect::<Result<Vec<T>, _>>()?;
        choices.sort();
        choices.dedup();
        Ok(choices)
    }
}
