use crate::test_text::Text;
use crate::workloads::Rule;
use std::collections::VecDeque;

use super::*;
use crate::run::options::Job;
use crate::sim::nodes::cluster;
use crate::tests::in_scratch_dir;
use hubcast::json::Json;
use hubcast::workload::Name;

/// Virtual nodes that call a service before replying to a client.
struct ServiceClients {
    service: &'static str,
    /// Whether n0 and n1 reply to each other's clients.
    swaps_replies: bool,
    now: Instant,
    sent: VecDeque<(usize, Vec<u8>)>,
    requests: Vec<Vec<u8>>,
}

impl Host for ServiceClients {
    fn now(&self) -> Instant {
        self.now
    }

    fn send(&mut self, node: usize, line: &[u8]) -> Result<(), Failure> {
        let json = Json::parse(line).unwrap();
        let body = json.get("body").unwrap();
        let (name, kind) = (cluster::name(node), body.get("type").and_then(Json::as_str));
        let mut sender = node;
        let sent = match (kind, body.get("in_reply_to").and_then(Json::as_int)) {
            (Some("ts_ok"), Some(index)) => {
                let request = &self.requests[index as usize];
                sender ^= usize::from(self.swaps_replies);
                let name = cluster::name(sender);
                reply(&name, &Json::parse(request).unwrap())
            }
            (Some("echo"), _) => {
                self.requests.push(line.to_vec());
                cluster::line(&name, self.service, |body| {
                    body.word("type", "ts");
                    body.int("msg_id", self.requests.len() as i64 - 1);
                })
            }
            _ => reply(&name, &json),
        };
        self.sent.push_back((sender, sent));
        Ok(())
    }

    fn wait(&mut self, until: Instant) -> Result<Option<(usize, Vec<u8>)>, Failure> {
        let sent = self.sent.pop_front();
        if sent.is_none() {
            self.now = until;
        }
        Ok(sent)
    }

    fn kill(&mut self, _: usize) -> Result<(), Failure> {
        Ok(())
    }

    fn start(&mut self, _: usize) -> Result<(), Failure> {
        Ok(())
    }
}

/// Builds a reply by echoing the body with `_ok` appended to the type.
fn reply(name: &str, request: &Json<'_>) -> Vec<u8> {
    let text = |json: &Json<'_>, name| json.get(name).and_then(Json::as_str).map(String::from);
    let body = request.get("body").unwrap();
    let client = text(request, "src").unwrap();
    cluster::line(name, &client, |out| {
        out.text("type", &format!("{}_ok", text(body, "type").unwrap()));
        out.value("in_reply_to", body.get("msg_id").unwrap());
        if let Some(echo) = body.get("echo") {
            out.value("echo", echo);
        }
    })
}

/// Runs `echo` on nodes that use this service.
fn run_echo(service: &'static str, words: &str) -> Result<RunResult, Failure> {
    run_echo_with(service, false, words)
}

fn run_echo_with(
    service: &'static str,
    swaps_replies: bool,
    words: &str,
) -> Result<RunResult, Failure> {
    let words: Vec<String> = words.split_whitespace().map(String::from).collect();
    let options = Options {
        workload: Name::Echo,
        ..Options::new(Job::Workload)
    }
    .with(&words)
    .unwrap();
    let mut nodes = ServiceClients {
        service,
        swaps_replies,
        now: Instant::ZERO,
        sent: VecDeque::new(),
        requests: Vec::new(),
    };
    in_scratch_dir(|dir| {
        let recording = Recording::create(dir).unwrap();
        let load = options.create_load();
        let run = Engine::new(&options, load, &mut nodes, recording, false).run();
        run.map(|(result, _)| result)
    })
}

#[test]
fn a_service_call_takes_two_latencies_and_two_server_messages() {
    let result = run_echo("lin-tso", "--node-count 5 --latency 100").unwrap();
    let echo = &result.counts.kinds[0];
    assert!(echo.begun > 100 && echo.outcomes.ok == echo.begun);
    assert!(echo.latency.iter().all(|time| time.as_millis() == 200));
    assert_eq!(result.counts.server.total, 2 * echo.begun);
    assert_eq!(result.counts.server.dropped, 0);
}

#[test]
fn clients_accept_a_reply_from_any_node() {
    let result = run_echo_with("lin-tso", true, "--node-count 2").unwrap();
    let echo = &result.counts.kinds[0];
    assert!(echo.begun > 100 && echo.outcomes.ok == echo.begun);
    let problems = &result.counts.problems;
    assert!(problems.select(&[Rule::Maelstrom]).is_empty());
    let note = problems.select(Rule::STRICT).remove(0);
    note.assert_contains(", whose request went to n");
}

#[test]
fn operations_are_skipped_while_no_client_is_free() {
    let busy = "--node-count 1 --concurrency 1 --latency 100 --rate 100 --time-limit 5";
    let result = run_echo("lin-tso", busy).unwrap();
    // One client at 200 ms per operation.
    let begun = result.counts.kinds[0].begun;
    assert!((20..=25).contains(&begun), "{begun}");
}

#[test]
fn rate_0_runs_to_the_time_limit_without_operations() {
    for rate in ["0", "1e-300"] {
        let words = format!("--node-count 3 --nemesis partition --time-limit 60 --rate {rate}");
        let result = run_echo("lin-tso", &words).unwrap();
        assert_eq!((result.counts.ops, result.counts.kinds[0].begun), (0, 0));
        let last_fault = result.counts.faults.last().unwrap();
        let end = last_fault.end.unwrap().as_secs_f64();
        assert!((40.0..=61.0).contains(&end), "{end}");
    }
}

#[test]
fn quirks_make_requests_wait_behind_delayed_messages() {
    let slowest = |quirks: &str| {
        let words = format!("--node-count 2 --concurrency 4n --latency 100 {quirks}");
        let result = run_echo("lin-tso", &words).unwrap();
        let latency = &result.counts.kinds[0].latency;
        latency.iter().max().unwrap().as_millis()
    };
    assert_eq!(slowest("--accidents no"), 200);
    let slowest = slowest("--accidents yes");
    assert!((220..=400).contains(&slowest), "{slowest}");
}

#[test]
fn the_first_fault_begins_with_the_load() {
    let cut = "--node-count 5 --nemesis partition --nemesis-interval 20 --time-limit 5";
    let result = run_echo("lin-tso", cut).unwrap();
    let start = result.counts.faults[0].start;
    assert!(
        start < Instant::ZERO + Duration::from_millis(100),
        "{start:?}"
    );
}

#[test]
fn services_are_affected_by_loss_but_not_by_partitions() {
    let cuts = "--node-count 5 --nemesis partition --nemesis-interval 1";
    let result = run_echo("lin-tso", cuts).unwrap();
    assert!(result.counts.faults.len() > 5);
    assert_eq!(result.counts.server.dropped, 0);
    let result = run_echo("lin-tso", "--node-count 5 --loss 0.2").unwrap();
    let (sent, lost) = (result.counts.server.total, result.counts.server.dropped);
    assert!(
        (sent / 10..sent / 3).contains(&lost),
        "expected 10 to 33% loss, got {lost} of {sent}"
    );
}

#[test]
fn an_unknown_service_ends_the_run_and_lists_the_valid_ones() {
    let failure = run_echo("big-kv", "--node-count 1").unwrap_err();
    let words = "dest is not a node, client or service (lin-kv, seq-kv, lww-kv, lin-tso)";
    failure.text.assert_contains(words);
    failure.text.assert_contains("big-kv");
}

#[test]
fn lww_kv_diverges_only_with_all_quirks() {
    let misses = |words: &str| {
        let words: Vec<String> = words.split_whitespace().map(String::from).collect();
        let options = Options::new(Job::Test).with(&words).unwrap();
        let mut services = transport::Transport::new(&options).services;
        let names = crate::sim::world::services::NAMES;
        let lww_kv = names.iter().position(|name| *name == "lww-kv").unwrap();
        let mut ask =
            |body: &str| services.reply(lww_kv, "n0", &Json::parse(body.as_bytes()).unwrap());
        ask(r#"{"type":"write","key":"x","value":1}"#);
        (0..200)
            .map(|_| ask(r#"{"type":"read","key":"x"}"#))
            .filter(|reply| reply.iter().any(|(field, _)| *field == "code"))
            .count()
    };
    assert!((70..130).contains(&misses("--accidents yes")));
    assert!(misses("--bin node") < 15 && misses("") < 15);
}

#[test]
fn a_pause_excuses_a_late_reply_except_with_all_quirks() {
    let unread_nodes = |quirks: &str| {
        let words = "--bin node --node-count 2 --rate 5 --time-limit 60 --nemesis pause";
        let result = run_echo("lin-tso", &format!("{words} {quirks}")).unwrap();
        result.counts.unread_nodes
    };
    unread_nodes("--accidents yes")[0].assert_contains("a pause delayed the reply");
    assert!(unread_nodes("").is_empty());
}
