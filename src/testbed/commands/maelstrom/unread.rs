//! Scans Maelstrom's log for nodes whose output it stopped reading.
//!
//! Each node has a reader thread, which dies on its first exception. The run continues and
//! `results.edn` says nothing about it, so the node appears to have hung or lost data:
//!
//! ```text
//! WARN [2026-12-26 09:51:12,778] n1 stdout - maelstrom.process Error!
//! java.lang.AssertionError: Assert failed: Invalid dest for message {:src "n1", :dest "c7", …}
//! ```

use std::collections::BTreeMap;

use crate::recording::event::client_number;
use crate::run::result::Finding;
use crate::support::words::{abridge, describe_cluster, name_some};
use crate::workloads::{FindingKind, Topic};
use crate::world::services;

/// Why Maelstrom stopped reading a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Reason<'a> {
    /// A reply to a client that had given up, and was closed.
    LateReply,
    /// A message to a client that was closed although no operation had an unknown outcome, such as
    /// the client of `init`.
    WrongClient,
    /// A message to a name that is not a client's, and that Maelstrom did not know at the time.
    UnknownDestination(&'a str),
    /// A line that is not JSON, or not a message.
    MalformedLine,
    /// Any other exception, with its first line.
    Other(&'a str),
}

impl<'a> Reason<'a> {
    /// Classifies the first line of an exception. `may_be_late` is whether any client has given up.
    fn parse(line: &'a str, may_be_late: bool) -> Reason<'a> {
        let malformed = ["not well-formed JSON", "Malformed network message"];
        match undeliverable_field(line, ":dest \"") {
            Some(dest) if client_number(dest).is_none() => Reason::UnknownDestination(dest),
            Some(_) if may_be_late => Reason::LateReply,
            Some(_) => Reason::WrongClient,
            None if malformed.iter().any(|text| line.contains(text)) => Reason::MalformedLine,
            None => Reason::Other(line),
        }
    }

    fn finding_kind(self) -> FindingKind {
        match self {
            Reason::LateReply => FindingKind::LateReply,
            Reason::WrongClient => FindingKind::UnusableReply,
            _ => FindingKind::MalformedLine,
        }
    }

    /// `nodes` are the names of the run's nodes.
    fn describe(self, nodes: &[String]) -> String {
        let is_server = |name| nodes.iter().any(|it| it == name) || services::NAMES.contains(&name);
        match self {
            Reason::LateReply => "a reply to a client that was gone (Invalid dest), as happens \
                                  when a node is paused or slow for more than 5 s"
                .into(),
            Reason::WrongClient => "a reply to a client that was gone (Invalid dest), although \
                                    none had timed out: send each reply to its request's src"
                .into(),
            Reason::UnknownDestination(name) if is_server(name) => format!(
                "a message to {name}, which Maelstrom had not started yet (Invalid dest): send \
                 nothing to other nodes or services in the first second after init, unless a \
                 request or a peer has reached the node"
            ),
            Reason::UnknownDestination(name) => {
                let (name, cluster) = (abridge(name), describe_cluster(nodes));
                format!(
                    "a message to the unknown name {name} (Invalid dest); this run has {cluster}"
                )
            }
            Reason::MalformedLine => "a line on stdout that is not a message".into(),
            Reason::Other(line) => format!("an error ({})", abridge(line)),
        }
    }
}

/// Extracts a string field from the message in an `Invalid dest` error. `start` is the text that
/// precedes the value.
fn undeliverable_field<'a>(line: &'a str, start: &str) -> Option<&'a str> {
    let (_, message) = line.split_once("Invalid dest")?;
    let (_, rest) = message.split_once(start)?;
    Some(rest.split_once('"')?.0)
}

/// If `line` begins an exception that ended a reader thread, returns that thread's node. The
/// `previous` line usually names it. Failing that, an `Invalid dest` error quotes the message,
/// whose sender is the node.
fn node_of_exception<'a>(previous: Option<&'a str>, line: &'a str) -> Option<&'a str> {
    previous
        .and_then(|text| text.strip_suffix(" stdout - maelstrom.process Error!"))
        .and_then(|start| Some(start.split_once("] ")?.1))
        .or_else(|| undeliverable_field(line, ":src \""))
}

/// Whether this line logs a client's operation whose outcome is unknown, as after a timeout. Jepsen
/// then closes the client.
fn is_client_giving_up(line: &str) -> bool {
    // Faults are logged as `:info` too.
    let is_info = line.contains("\t:info\t") && !line.contains(":nemesis");
    // The clients of counters and sets throw instead, and their operation is not logged.
    let has_thrown = line.contains(".interpreter Process ") && line.ends_with(" crashed");
    is_info || has_thrown
}

/// The nodes that Maelstrom stopped reading during the run, by reason.
fn find_unread_nodes(log: &str) -> BTreeMap<Reason<'_>, Vec<&str>> {
    let mut unread: BTreeMap<Reason<'_>, Vec<&str>> = BTreeMap::new();
    let has_logged_operations = log.contains("\t:invoke\t");
    let mut has_client_given_up = false;
    let mut is_shutting_down = false;
    let mut previous = None;

    for line in log.lines() {
        has_client_given_up |= is_client_giving_up(line);
        if line.contains(" - maelstrom.db Tearing down ") {
            is_shutting_down = true;
        } else if line.contains(" - maelstrom.process launching ") {
            is_shutting_down = false;
        }

        // At shutdown, nodes are removed one by one, so failed deliveries are harmless.
        if !is_shutting_down && let Some(node) = node_of_exception(previous, line) {
            // A reply is late if its client has given up waiting. If the log omits the clients'
            // operations, any of them may have.
            let may_be_late = has_client_given_up || !has_logged_operations;
            let nodes = unread.entry(Reason::parse(line, may_be_late)).or_default();
            if !nodes.contains(&node) {
                nodes.push(node);
            }
        }
        previous = Some(line);
    }
    unread
}

/// The names of the nodes that Maelstrom stopped reading during the run.
pub fn name_unread_nodes(log: &str) -> impl Iterator<Item = String> {
    let nodes = find_unread_nodes(log).into_values().flatten();
    nodes.map(String::from)
}

/// Describes the nodes that Maelstrom stopped reading during the run, one sentence per reason.
pub fn describe_unread_nodes(log: &str, all_nodes: &[String]) -> Vec<Finding> {
    find_unread_nodes(log)
        .into_iter()
        .enumerate()
        .map(|(index, (reason, nodes))| {
            let names = name_some(&nodes);
            let text = format!(
                "Maelstrom stopped reading {names} after {}. It dropped all later output of such \
                 a process, which can lose acknowledged values; see maelstrom.log",
                reason.describe(all_nodes)
            );
            Finding::new(reason.finding_kind(), text).with_topic(Topic::IgnoredNodes(index))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_text::Text;

    fn error(node: &str, exception: &str) -> String {
        format!(
            "WARN [2026-12-26 09:51:12,778] {node} stdout - maelstrom.process Error!\n\
             {exception}\n\tat maelstrom.net$validate_msg.invoke(net.clj:165)\n"
        )
    }

    fn invalid_dest(src: &str, dest: &str) -> String {
        let exception = format!(
            "java.lang.AssertionError: Assert failed: Invalid dest for message \
             #maelstrom.net.message.Message{{:id 9, :src \"{src}\", :dest \"{dest}\", :body {{}}}}"
        );
        error(src, &exception)
    }

    #[test]
    fn only_a_name_that_no_server_has_is_unknown() {
        for (name, is_unknown) in [("n0", false), ("seq-kv", false), ("seq_kv", true)] {
            let warnings = describe_unread_nodes(&invalid_dest("n1", name), &["n0".into()]);
            assert_eq!(warnings[0].text.contains("unknown"), is_unknown);
        }
    }

    #[test]
    fn nodes_are_grouped_by_reason_and_named_once() {
        let log = [
            invalid_dest("n1", "c7"),
            error(
                "n2",
                "Node n2 printed a line which was not well-formed JSON:",
            ),
            invalid_dest("n3", "c12"),
            invalid_dest("n1", "c20"),
            invalid_dest("n4", "cache"),
            error("n0", "java.lang.NullPointerException"),
        ];
        let warnings = describe_unread_nodes(&log.concat(), &["n0".into()]);
        let expected = [
            "reading n1, n3 after a reply to a client that was gone",
            "reading n4 after a message to the unknown name cache (Invalid dest); this run has 1 node",
            "reading n2 after a line on stdout that is not a message",
            "reading n0 after an error (java.lang.NullPointerException)",
        ];
        assert_eq!(
            warnings.len(),
            expected.len(),
            "expected one warning per reason, got {warnings:?}"
        );
        for (warning, part) in warnings.iter().zip(expected) {
            warning.text.assert_contains(part);
        }
    }

    #[test]
    fn a_reply_is_late_only_if_a_client_has_given_up() {
        let invoke = "INFO jepsen worker 1 - jepsen.util 1\t:invoke\t:broadcast\t6\n";
        let timeout = "INFO jepsen worker 1 - jepsen.util 1\t:info\t:broadcast\t6\t:net-timeout\n";
        let nemesis = "INFO jepsen worker nemesis - jepsen.util :nemesis\t:info\t:start\tnil\n";
        let thrown = "WARN jepsen worker 1 - jepsen.generator.interpreter Process 1 crashed\n";
        let error = invalid_dest("n1", "c1");
        let kind = |lines: &[&str]| describe_unread_nodes(&lines.concat(), &[])[0].kind;

        assert_eq!(kind(&[invoke, timeout, &error]), FindingKind::LateReply);
        assert_eq!(kind(&[invoke, thrown, &error]), FindingKind::LateReply);
        assert_eq!(
            kind(&[nemesis, invoke, &error, timeout]),
            FindingKind::UnusableReply
        );
    }

    #[test]
    fn long_node_lists_are_truncated_with_a_count() {
        let log: String = (0..25)
            .map(|i| invalid_dest(&format!("n{i}"), "c1"))
            .collect();
        describe_unread_nodes(&log, &[])[0]
            .text
            .assert_contains("n3, n4 and 20 more after");
    }

    #[test]
    fn errors_during_shutdown_are_ignored() {
        let teardown =
            "INFO [2026-12-26 09:51:12,770] jepsen node n0 - maelstrom.db Tearing down n0\n";
        let launch =
            "INFO [2026-12-26 09:51:12,771] jepsen node n0 - maelstrom.process launching x []\n";
        let error = invalid_dest("n1", "n0");
        let count = |lines: [&str; 3]| find_unread_nodes(&lines.concat()).len();
        assert_eq!(count([launch, teardown, &error]), 0);
        assert_eq!(count([teardown, launch, &error]), 1);
    }
}
