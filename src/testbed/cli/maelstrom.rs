//! Maelstrom options that are spelled differently here or have no effect.

use hubcast::workload_name::Name;

use crate::run::options::Options;
use crate::support::args::split_node_args;

/// Flags that Maelstrom allows to be followed by `true`.
const FLAGS: [&str; 3] = ["--log-stderr", "--log-net-send", "--log-net-recv"];

/// Options for remote machines, and whether each takes a value. They have no effect in Maelstrom
/// either, where all nodes are local processes.
const IGNORED_OPTIONS: [(&str, bool); 7] = [
    ("--no-ssh", false),
    ("--strict-host-key-checking", false),
    ("--leave-db-running", false),
    ("--logging-json", false),
    ("--username", true),
    ("--password", true),
    ("--ssh-private-key", true),
];

/// Rewrites the arguments to `test` for our parser. Ignored options are removed and recorded in
/// `options`. Also sets Maelstrom's default workload.
pub fn adapt(args: &[String], options: &mut Options) -> Vec<String> {
    options.workload = Name::LinKv;
    let (testbed_args, node_args) = split_node_args(args);
    let mut testbed_args = testbed_args.iter().peekable();
    let mut adapted = Vec::new();
    while let Some(arg) = testbed_args.next() {
        let name = arg.split('=').next().unwrap_or_default();
        if let Some((name, has_value)) = IGNORED_OPTIONS.iter().find(|(known, _)| *known == name) {
            options.output.without_effect.push(name);
            if *has_value && !arg.contains('=') {
                testbed_args.next();
            }
        } else {
            adapted.push(arg.clone());
            if FLAGS.contains(&name) {
                testbed_args.next_if(|value| *value == "true");
            }
        }
    }
    adapted.extend_from_slice(node_args);
    adapted
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::tests::parse_error;
    use crate::cli::{parse_line, run_options};
    use crate::test_text::Text;

    #[test]
    fn the_workload_value_can_be_attached_or_omitted() {
        for line in ["test -wecho", "test -w=echo", "test --workload=echo"] {
            assert_eq!(run_options(line).workload, Name::Echo, "for {line:?}");
        }
        let command = run_options("test --rate 7").command_line();
        assert_eq!(command, "./run.sh test -w lin-kv --rate 7 --seed 1");
    }

    #[test]
    fn a_long_option_with_one_dash_is_not_read_as_a_short_one() {
        for name in ["nemesis", "node-count", "workload"] {
            let error = parse_error(&format!("test --bin x -{name} 3"));
            error.0.assert_ends_with(&format!("did you mean --{name}?"));
        }
    }

    #[test]
    fn numbers_may_be_ratios() {
        let options = run_options("test -w echo --availability 99/100 --nemesis-interval 1/2");
        assert_eq!(options.rules.availability, 0.99);
        assert_eq!(options.faults.interval.as_millis(), 500);
        assert!(parse_line("test --availability 0/0").is_err());
    }

    #[test]
    fn ssh_options_are_accepted_and_recorded() {
        let line = "--username root --no-ssh --log-stderr true --rate 7 --bin x -- --no-ssh";
        let options = run_options(&format!("test -w echo {line}"));
        assert_eq!(options.output.without_effect, ["--username", "--no-ssh"]);
        assert!(options.output.log_stderr && options.load.rate == 7.0);
        assert_eq!(options.nodes.args, ["--no-ssh"]);
    }
}
