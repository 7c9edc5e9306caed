//! Completes a [refusal](Failure::refusal) with the commands to type instead.

use hubcast::usage::UsageError;

use super::parse_or_refuse;
use crate::nodes::choice::{spell_full_node, spell_star};
use crate::support::args::{caller, split_node_args};
use crate::support::failure::{Failure, FailureKind, Remedy};
use crate::support::words::join;

/// Turns the refusal of the command line `args` into a usage error, which repeats that line with
/// `--bin` for each node that accepts it. Any other failure stays as it is.
pub fn offer_commands(failure: Failure, args: &[String]) -> Failure {
    let FailureKind::Refusal(remedy) = failure.kind else {
        return failure;
    };
    let full_node = (spell_full_node(), "To test the full node:");
    let star = (spell_star(), "To test the star:");
    let nodes: &[_] = match remedy {
        Remedy::FullNode => &[full_node],
        Remedy::EitherNode => &[full_node, star],
    };

    let (mut offers, mut errors) = (String::new(), Vec::new());
    for (node, purpose) in nodes {
        match add_bin(args, node) {
            Ok(command) => offers += &format!("\n{purpose}\n  {command}"),
            Err(error) => errors.push(error),
        }
    }

    // If no node accepts the line, it has another mistake, which comes first.
    match errors.into_iter().next() {
        Some(error) if offers.is_empty() => error.into(),
        _ => Failure::usage(failure.text + &offers),
    }
}

/// The command line with `--bin` for this `node`, or the error that it would get.
fn add_bin(args: &[String], node: &str) -> Result<String, UsageError> {
    let (own_args, node_args) = split_node_args(args);
    let args = [own_args, &["--bin".into(), node.into()], node_args].concat();
    parse_or_refuse(&args).map_err(|failure| UsageError(failure.text))?;

    let words = join(args.iter().map(|arg| caller::quote(arg)), " ");
    Ok(caller::adapt_text("./run.sh ") + &words)
}

#[cfg(test)]
mod tests {
    use crate::cli::tests::{parse_error, parse_valid};
    use crate::test_text::Text;

    #[test]
    fn a_refusal_offers_the_same_command_for_each_node_that_accepts_it() {
        let (full, both) = (&["hubcast"][..], &["hubcast", "star"][..]);
        for (own, node_args, nodes) in [
            ("partition --log warn", "", full),
            ("efficient --within-ms=900 --virtual", "", full),
            ("test -w broadcast --data-dir d", "", full),
            ("workload broadcast --hubs 2", "", full),
            ("efficient --virtual --stall-ms 25", "", full),
            ("crash --hubs 2", "", full),
            ("torture --runs 1", "", full),
            ("torture broadcast --seed 3 --shrink", "", full),
            ("torture --journals", "", full),
            ("crash", "", both),
            ("crash --volatile --virtual", "", both),
            ("partition --nemesis partition,kill", "", both),
            ("test -w broadcast --nemesis kill", "", both),
            ("efficient", " -- --hubs 1", both),
            ("efficient", " -- 300", &["star"]),
            ("challenges 3d", " -- 300", &["star"]),
            ("torture", " -- 300", &["star"]),
            ("trace", " -- 300", &["star"]),
            ("play -p 0", " -- 300", &["star"]),
        ] {
            let error = parse_error(&format!("{own}{node_args}")).0;
            let lines = error.lines();
            let offered = Vec::from_iter(lines.filter_map(|it| it.strip_prefix("  ./run.sh ")));

            let with_bin = |node| format!("{own} --bin {node}{node_args}");
            assert_eq!(offered, Vec::from_iter(nodes.iter().map(with_bin)));
            for command in offered {
                parse_valid(command);
            }
        }
    }

    #[test]
    fn a_line_that_no_node_accepts_gets_its_own_error_and_no_command() {
        for (line, part) in [
            ("efficient --hubs 0", "--hubs takes a whole number"),
            ("efficient --stall-ms 25", "--virtual and --bin hubcast"),
            ("crash --nemesis-kind one-way", "--nemesis-kind takes"),
            ("torture --runs 1 --verbose", "--verbose"),
        ] {
            let error = parse_error(line).0;
            error.assert_contains(part);
            assert!(!error.contains("./run.sh"), "for {line:?}: {error}");
        }
    }
}
