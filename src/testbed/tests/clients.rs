//! The clients' names and `msg_id`s, and the nodes that make wrong assumptions about them.

use std::collections::{BTreeMap, BTreeSet};

use hubcast::json::Json;
use hubcast::time::Instant;

use super::lines::{addresses, field, int, send, text};
use super::simulate_nodes;
use crate::cli::run_options;
use crate::explain::ExplainedRun;
use crate::nodes::sans_io::Node;
use crate::recording::reader::{Files, Party, Recorded};
use crate::test_text::Text;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Habit {
    #[default]
    Correct,
    CountsReplies,
    RepliesToSenderOf(&'static str),
    DropsSeenIds,
    Ignores(&'static str),
    /// Sends each reply twice, except for its `init_ok`.
    RepliesTwice,
    SendsNoBody,
    /// Replies to its third broadcast with an indefinite error, and acknowledges it right after.
    FailsThenAcknowledges,
    /// The same, but the acknowledgement waits for the next request.
    FailsThenAcknowledgesLater,
    /// Holds back its reply to the first read, replies to every broadcast with an indefinite error,
    /// and sends the held reply once another client appears.
    RepliesToOldRead,
    /// Panics unless each client counts from 1 without gaps.
    ChecksIds,
}

/// A node for challenges 1 to 3a.
#[derive(Default)]
struct Beginner {
    habit: Habit,
    received: i64,
    seen_ids: BTreeSet<i64>,
    /// The first sender of each message type.
    senders: BTreeMap<String, String>,
    values: Vec<i64>,
    last_ids: BTreeMap<String, i64>,
    /// A reply that waits for the next request.
    held_back: Vec<u8>,
    /// The first read's client and `msg_id`, until it gets a reply.
    old_read: Option<(String, i64)>,
}

impl Beginner {
    fn start(habit: Habit) -> Box<dyn Node> {
        Box::new(Beginner {
            habit,
            ..Beginner::default()
        })
    }
}

impl Node for Beginner {
    fn handle_line(&mut self, _: Instant, line: &[u8], out: &mut Vec<u8>) {
        let message = Json::parse(line).unwrap();
        let [mut client, name] = addresses(&message);
        let kind = text(field(&message, "type"));
        let mut id = int(field(&message, "msg_id"));
        self.received += 1;
        let is_first_of_kind = !self.senders.contains_key(&kind);
        self.senders.entry(kind.clone()).or_insert(client.clone());
        out.append(&mut self.held_back);
        if let Some((reader, id)) = self.old_read.take_if(|(reader, _)| *reader != client) {
            let reply = format!(r#""type":"read_ok","messages":[],"in_reply_to":{id}"#);
            send(out, &name, &reader, &reply);
        }

        let is_third_broadcast = kind == "broadcast" && self.values.len() == 2;
        let error = format!(r#""type":"error","code":13,"in_reply_to":{id}"#);
        match self.habit {
            _ if client == name => return,
            Habit::FailsThenAcknowledges if is_third_broadcast => send(out, &name, &client, &error),
            Habit::FailsThenAcknowledgesLater if is_third_broadcast => {
                self.values.push(int(field(&message, "message")));
                let ack = format!(r#""type":"broadcast_ok","in_reply_to":{id}"#);
                send(&mut self.held_back, &name, &client, &ack);
                return send(out, &name, &client, &error);
            }
            Habit::RepliesToOldRead if kind == "broadcast" => {
                return send(out, &name, &client, &error);
            }
            Habit::RepliesToOldRead if kind == "read" && is_first_of_kind => {
                self.old_read = Some((client, id));
                return;
            }
            Habit::ChecksIds => {
                let last = self.last_ids.insert(client.clone(), id).unwrap_or(0);
                assert_eq!(id, last + 1, "the msg_id of {client}'s {kind}");
            }
            Habit::CountsReplies => id = self.received,
            Habit::RepliesToSenderOf(kind) => {
                client = self.senders.get(kind).cloned().unwrap_or(client)
            }
            Habit::DropsSeenIds if !self.seen_ids.insert(id) => return,
            Habit::Ignores(ignored) if kind == ignored => return,
            Habit::SendsNoBody => {
                out.extend(b"{\"src\":\"n0\",\"dest\":\"n0\"}\n");
                out.extend(b"{\"src\":\"n0\",\"dest\":\"n0\",\"body\":null}\n");
            }
            _ => {}
        }

        let mut reply = format!(r#""type":"{kind}_ok","in_reply_to":{id}"#);
        match kind.as_str() {
            "echo" => reply += &format!(r#","echo":{}"#, field(&message, "echo")),
            "generate" => reply += &format!(r#","id":"{name}-{}""#, self.received),
            "read" => reply += &format!(r#","messages":{:?}"#, self.values),
            "broadcast" => self.values.push(int(field(&message, "message"))),
            _ => {}
        }
        send(out, &name, &client, &reply);
        if self.habit == Habit::RepliesTwice && kind != "init" {
            send(out, &name, &client, &reply);
        }
    }
}

const WORKLOADS: [&str; 3] = ["echo", "unique-ids --availability total", "broadcast"];

/// Tests one node, and hands the recording to `inspect`. The error is what the user would read.
fn run_and_inspect(habit: Habit, workload: &str, inspect: fn(&Recorded<'_>)) -> Result<(), String> {
    let options = run_options(&format!(
        "test -w {workload} --bin node --node-count 1 --time-limit 20"
    ));
    let start = move || Beginner::start(habit);
    simulate_nodes(&options, start, |ended, dir| {
        inspect(&Files::read(dir).unwrap().parse());

        let result = ended.map_err(|failure| failure.text)?;
        if result.passes() {
            return Ok(());
        }
        Err(ExplainedRun::new(result, dir).verdict_line())
    })
}

fn run(habit: Habit, workload: &str) -> Result<(), String> {
    run_and_inspect(habit, workload, |_| ())
}

#[test]
fn wrong_assumptions_about_clients_fail_with_the_reason() {
    for (habit, reason) in [
        (
            Habit::CountsReplies,
            "had msg_id 1; copy each request's msg_id",
        ),
        (
            Habit::RepliesToSenderOf("init"),
            "to c2 (the client that sent init), but the request came from c",
        ),
        (Habit::DropsSeenIds, "by src and msg_id together"),
    ] {
        for workload in WORKLOADS {
            run(habit, workload).unwrap_err().assert_contains(reason);
        }
    }

    let verdict = run(Habit::RepliesToSenderOf("topology"), "broadcast").unwrap_err();
    verdict.assert_contains("to c3 (the client that sent topology)");
}

#[test]
fn habits_that_maelstrom_tolerates_pass() {
    for habit in [Habit::Correct, Habit::RepliesTwice, Habit::SendsNoBody] {
        for workload in WORKLOADS {
            assert_eq!(run(habit, workload), Ok(()), "{habit:?} in {workload}");
        }
    }
}

#[test]
fn a_missing_handler_is_not_blamed_on_msg_id() {
    for (kind, workload) in [("topology", "broadcast"), ("echo", "echo")] {
        run(Habit::Ignores(kind), workload)
            .unwrap_err()
            .assert_lacks("msg_id");
    }
}

#[test]
fn a_replaced_client_has_a_new_name_and_counts_from_1() {
    let verdict = run_and_inspect(Habit::Ignores("echo"), "echo", |run| {
        let echoes: Vec<_> = run
            .messages
            .iter()
            .filter(|it| it.kind() == "echo")
            .collect();
        for (index, src) in [0, 3, 4].into_iter().enumerate() {
            assert_eq!(echoes[index].src, Party::Client(src));
            assert_eq!(echoes[index].body.get("msg_id"), Some(&Json::Int(1)));

            let operation = &run.operations[index];
            assert_eq!((operation.client, operation.src), (0, src));
            assert_eq!(operation.begun, echoes[index].sent);
        }
    });
    assert!(verdict.is_err());
}

#[test]
fn a_client_is_closed_only_when_the_next_operation_begins() {
    let early = run_and_inspect(Habit::FailsThenAcknowledges, "broadcast", |run| {
        assert!(run.unread.is_empty(), "n0 should not be silenced");
    });
    assert_eq!(early, Ok(()));

    let _ = run_and_inspect(Habit::FailsThenAcknowledgesLater, "broadcast", |run| {
        assert_eq!(run.unread.len(), 1, "n0 should be silenced");
    });
}

#[test]
fn a_reply_to_any_request_of_a_closed_client_silences_the_node() {
    let _ = run_and_inspect(Habit::RepliesToOldRead, "broadcast", |run| {
        assert_eq!(run.unread.len(), 1, "n0 should be silenced");
    });
}

#[test]
fn each_client_counts_from_1() {
    let options = run_options(
        "test -w broadcast --bin node --node-count 3 --time-limit 4 --rate 10 \
         --nemesis partition --nemesis-interval 1",
    );
    let start = || Beginner::start(Habit::ChecksIds);
    let result = simulate_nodes(&options, start, |ended, _| ended.unwrap());
    assert!(!result.counts.faults.is_empty());
}

#[test]
fn a_line_of_one_node_has_an_empty_topology() {
    let verdict = run_and_inspect(Habit::Correct, "broadcast --topology line", |run| {
        let topology = run.messages.iter().find_map(|it| it.body.get("topology"));
        assert_eq!(topology.unwrap().to_string(), "{}");
    });
    assert_eq!(verdict, Ok(()));
}
