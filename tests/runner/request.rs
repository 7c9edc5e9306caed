//! Parses the arguments of the test commands.

/// These options ask for the output that the suite's total would replace.
const PLAIN_OPTIONS: [&str; 6] = [
    "--doc",
    "--format",
    "--message-format",
    "--no-capture",
    "--nocapture",
    "--show-output",
];

/// The options of the test harness that take a value.
const WITH_VALUE: [&str; 5] = [
    "--skip",
    "--test-threads",
    "--color",
    "--format",
    "--logfile",
];

/// What a command line asks for.
#[derive(Debug, PartialEq)]
pub enum Request {
    /// The everyday tests, with the arguments for `cargo test`.
    Suite(Vec<String>),
    /// The same, with cargo's own output.
    PlainSuite(Vec<String>),
    /// Something of `cargo test` that runs no test, such as a list.
    NoRun(Vec<String>),
    /// Only the star's tests, with the arguments for their harness.
    Star(Vec<String>),
    /// The unit tests of `star` or `flood`, which have none.
    SmallNode(&'static str),
    /// The ignored tests. The `filters` are those `args` that select tests.
    Long {
        args: Vec<String>,
        filters: Vec<String>,
    },
    /// The mutants whose names contain this.
    Mutants(String),
    Ablation(String),
    Lesson,
    LessonChallenges,
    Pages,
}

impl Request {
    /// Parses the arguments that follow `command`. The error is the first unexpected word.
    pub fn parse(command: &str, args: &[String]) -> Result<Request, String> {
        let (request, rest) = match (command, args) {
            ("test", _) => return Ok(parse_test(args)),
            ("test-long", _) => return Ok(parse_long(args)),
            (_, [option, ..]) if option.starts_with('-') => return Err(option.clone()),

            ("mutants", []) => (Request::Mutants(String::new()), args),
            ("mutants", [filter, rest @ ..]) => (Request::Mutants(filter.clone()), rest),
            ("ablation", []) => (Request::Ablation(String::new()), args),
            ("ablation", [filter, rest @ ..]) => (Request::Ablation(filter.clone()), rest),
            ("lesson", [word, rest @ ..]) if word == "challenges" => {
                (Request::LessonChallenges, rest)
            }
            ("lesson", _) => (Request::Lesson, args),
            ("test-page", _) => (Request::Pages, args),
            _ => return Err(command.into()),
        };

        match rest.iter().find(|word| !word.is_empty()) {
            Some(word) => Err(word.clone()),
            None => Ok(request),
        }
    }
}

/// Whether `args` has one of these `options`, with or without an attached value.
pub fn has_any(args: &[String], options: &[&str]) -> bool {
    let mut names = args.iter().filter_map(|arg| arg.split('=').next());
    names.any(|name| options.contains(&name))
}

fn parse_test(args: &[String]) -> Request {
    if let Some(for_harness) = parse_star(args) {
        return Request::Star(for_harness);
    }
    if let Some(node) = find_small_node(args) {
        return Request::SmallNode(node);
    }

    // Optimising would take longer than these tests do.
    let mut args = args.to_vec();
    if !has_any(&args, &["--profile", "--release", "-r"]) {
        args.splice(..0, ["--profile".into(), "quick".into()]);
    }

    if has_any(&args, &["--no-run", "--list", "--help"]) {
        Request::NoRun(args)
    } else if has_any(&args, &PLAIN_OPTIONS) {
        Request::PlainSuite(args)
    } else {
        Request::Suite(args)
    }
}

/// `star` or `flood`, if its tests are to be run and no other target's are.
fn find_small_node(args: &[String]) -> Option<&'static str> {
    let others = [
        "--lib",
        "--bins",
        "--test",
        "--tests",
        "--all-targets",
        "--no-run",
    ];
    let words = Vec::from_iter(args.iter().flat_map(|arg| arg.split('=')));
    let bins = words.array_windows().filter(|[key, _]| *key == "--bin");
    let nodes = bins.map(|[_, bin]| ["star", "flood"].into_iter().find(|it| it == bin));

    let nodes: Vec<&str> = nodes.collect::<Option<_>>()?;
    nodes.first().copied().filter(|_| !has_any(args, &others))
}

/// The filters and whatever follows `--`, if `--test star` is the only option for cargo.
fn parse_star(args: &[String]) -> Option<Vec<String>> {
    let (mut targets, mut for_harness) = (Vec::new(), Vec::new());
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        match arg.as_str() {
            "--" => for_harness.extend(args.by_ref().cloned()),
            "--test" => targets.push(args.next()?.as_str()),
            option if option.starts_with('-') => targets.push(option.strip_prefix("--test=")?),
            filter => for_harness.push(filter.into()),
        }
    }
    (targets == ["star"]).then_some(for_harness)
}

fn parse_long(args: &[String]) -> Request {
    let mut filters = Vec::new();
    let mut words = args.iter();
    while let Some(word) = words.next() {
        if WITH_VALUE.contains(&word.as_str()) {
            words.next();
        } else if !word.starts_with('-') {
            filters.push(word.clone());
        }
    }

    let args = args.to_vec();
    Request::Long { args, filters }
}

#[cfg(test)]
mod tests {
    use super::Request::*;
    use super::*;

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(String::from).collect()
    }

    fn parse(line: &str) -> Result<Request, String> {
        let words = words(line);
        Request::parse(&words[0], &words[1..])
    }

    #[test]
    fn the_suite_gets_the_quick_profile_unless_it_has_another() {
        for (line, expected) in [
            ("test --lib", Suite(words("--profile quick --lib"))),
            ("test --profile=dev", Suite(words("--profile=dev"))),
            ("test -r --doc", PlainSuite(words("-r --doc"))),
            ("test -- --list", NoRun(words("--profile quick -- --list"))),
        ] {
            assert_eq!(parse(line), Ok(expected));
        }
    }

    #[test]
    fn only_the_stars_tests_with_harness_options_bypass_cargo() {
        for (args, for_harness) in [
            ("--test star", Some("")),
            ("json --test=star", Some("json")),
            ("--test star a -- --exact b", Some("a --exact b")),
            ("--test star --release", None),
            ("--test star --test pages", None),
            ("--test star_model", None),
            ("star", None),
        ] {
            assert_eq!(parse_star(&words(args)), for_harness.map(words), "{args}");
        }
    }

    #[test]
    fn an_options_value_is_no_filter() {
        let line = "a --skip b --nocapture c";
        let (args, filters) = (words(line), words("a c"));
        assert_eq!(
            parse(&format!("test-long {line}")),
            Ok(Long { args, filters })
        );
    }

    #[test]
    fn the_other_commands_take_at_most_one_word() {
        for (line, expected) in [
            ("mutants", Ok(Mutants(String::new()))),
            ("ablation slot", Ok(Ablation("slot".into()))),
            ("lesson", Ok(Lesson)),
            ("lesson challenges", Ok(LessonChallenges)),
            ("test-page", Ok(Pages)),
            ("mutants backup hubs", Err("hubs")),
            ("ablation --fast", Err("--fast")),
            ("lesson links", Err("links")),
            ("lesson challenges 3b", Err("3b")),
            ("test-page star", Err("star")),
        ] {
            assert_eq!(parse(line), expected.map_err(String::from));
        }
    }
}
