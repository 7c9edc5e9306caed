//! Tests `testbed play` without a browser, by sending the requests that the playground would.

use std::collections::BTreeMap;
use std::io::Write;
use std::net::TcpStream;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::text::Text;
use hubcast::json::Json;

use crate::processes::*;

const FULL_NODE: &str = "--bin hubcast";

/// A running `play` server.
struct Session {
    server: Server,
    dir: PathBuf,
}

impl Session {
    fn start(name: &str, args: &str) -> Session {
        Session::spawn(testbed(&empty_dir(name), &format!("play {args}")))
    }

    fn spawn(command: Command) -> Session {
        let dir = command.get_current_dir().unwrap().to_owned();
        let server = Server::start(command);
        Session { server, dir }
    }

    /// The `Host` header that the playground sends.
    fn host(&self) -> String {
        format!("Host: {}\r\n", self.server.address)
    }

    /// Sends a request, and returns the whole response.
    fn send(&self, first: &str, fields: &str, body: &str) -> String {
        let mut stream = TcpStream::connect(&self.server.address).unwrap();
        // The server only reads the body of a POST.
        let body = if first.starts_with("POST") { body } else { "" };
        let length = body.len();
        let request = format!("{first} HTTP/1.1\r\n{fields}Content-Length: {length}\r\n\r\n{body}");
        stream.write_all(request.as_bytes()).unwrap();
        std::io::read_to_string(stream).unwrap()
    }

    /// Returns the response that has the playground.
    fn page(&self) -> String {
        self.send("GET /", &self.host(), "")
    }

    /// Sends a request as the playground does, and returns the JSON response.
    fn request_json(&self, first: &str, body: &str) -> Json<'static> {
        let fields = format!("{}Origin: http://{}\r\n", self.host(), self.server.address);
        let response = self.send(first, &fields, body);
        let (head, body) = response.split_once("\r\n\r\n").unwrap();
        assert!(
            head.starts_with("HTTP/1.1 200 OK"),
            "expected 200 OK for {first}, got: {response}"
        );
        Json::parse(body.as_bytes()).unwrap().to_static()
    }

    /// Adds a step at `time`. Returns the new story and the recording, or the error.
    fn act(&self, time: &str, step: &str, story: &str) -> Result<(String, Json<'static>), String> {
        let response = self.request_json("POST /step", &format!("{time} {step}\n{story}"));
        match response.get("error").and_then(Json::as_str) {
            Some(error) => Err(error.into()),
            None => Ok((
                str_field(&response, "story").into(),
                response.get("run").map_or(Json::Null, Json::to_static),
            )),
        }
    }

    /// Replays a story with `trace`.
    fn trace(&self, story: &str, args: &str) -> Exited {
        replay_if_stalled(|| output(trace_story(&self.dir, story, args)))
    }

    /// Polls the session's state until `test` returns true.
    #[track_caller]
    fn wait(&self, test: impl Fn(&str) -> bool) -> String {
        let mut state = String::new();
        wait_until(|| {
            let next = self.request_json("GET /lines/0/0", "").to_string();
            if std::mem::replace(&mut state, next) != state {
                println!("the session's state is now {state}");
            }
            test(&state)
        });
        state
    }
}

fn str_field<'a>(json: &'a Json<'_>, name: &str) -> &'a str {
    json.get(name).and_then(Json::as_str).unwrap_or_default()
}

fn int_field(json: &Json<'_>, name: &str) -> Option<i64> {
    json.get(name)?.as_int()
}

fn array_field<'a, 'b>(json: &'a Json<'b>, name: &str) -> &'a [Json<'b>] {
    json.get(name).and_then(Json::as_array).unwrap()
}

/// What the playground shows at the end of a recording.
#[derive(Default)]
struct FinalState {
    accepted: Vec<i64>,
    /// The number of unanswered requests. Any increment among them may have taken effect.
    unanswered: usize,
    values: [Vec<i64>; 5],
    is_down: [bool; 5],
    /// The messages between nodes, by `id`. Each is in flight from when it is sent until it arrives
    /// or is dropped.
    flights: BTreeMap<i64, Range<i64>>,
}

impl FinalState {
    fn new(run: &Json<'_>) -> FinalState {
        let mut shown = FinalState::default();
        // The value in each unanswered request, by client and `msg_id`.
        let mut requests = BTreeMap::new();
        let mut begin = 0;
        for line in array_field(run, "lines") {
            let at = int_field(line, "t").unwrap() - begin;
            match str_field(line, "event") {
                "begin" => begin += at,
                "values" => {
                    let values = array_field(line, "values").iter().filter_map(Json::as_int);
                    shown.values[int_field(line, "node").unwrap() as usize] = values.collect();
                }
                event @ ("kill" | "start") => {
                    for node in array_field(line, "nodes") {
                        let node = node.as_count().unwrap() as usize;
                        shown.is_down[node] = event == "kill";
                        shown.values[node].clear();
                    }
                }
                "send" => {
                    let message = line.get("message").unwrap();
                    let (src, dest) = (str_field(message, "src"), str_field(message, "dest"));
                    let body = message.get("body").unwrap();
                    let value = ["message", "msg", "delta"]
                        .iter()
                        .find_map(|name| int_field(body, name));
                    match str_field(body, "type") {
                        "broadcast" | "send" | "add" if src.starts_with('c') => {
                            requests.insert((src, int_field(body, "msg_id")), value.unwrap());
                        }
                        "broadcast_ok" | "send_ok" | "add_ok" if dest.starts_with('c') => {
                            let request = (dest, int_field(body, "in_reply_to"));
                            shown.accepted.push(requests.remove(&request).unwrap());
                        }
                        _ if src.starts_with('n') && dest.starts_with('n') => {
                            let id = int_field(line, "id").unwrap();
                            shown.flights.insert(id, at..i64::MAX);
                        }
                        _ => {}
                    }
                }
                "recv" | "drop" => {
                    if let Some(flight) = shown.flights.get_mut(&int_field(line, "id").unwrap()) {
                        flight.end = at;
                    }
                }
                _ => {}
            }
        }
        shown.accepted.sort_unstable();
        shown.unanswered = requests.len();
        shown
    }

    /// The verdict that `trace` must print.
    fn verdict(&self, step: &str) -> String {
        if self.accepted.is_empty() {
            // Such a story proves nothing, and `trace` has several ways to say so.
            return "FAIL: ".into();
        }
        let mut groups: Vec<(String, Vec<String>)> = Vec::new();
        let mut add =
            |node: usize, finding: String| match groups.iter_mut().find(|group| group.0 == finding)
            {
                Some((_, nodes)) => nodes.push(format!("n{node}")),
                None => groups.push((finding, vec![format!("n{node}")])),
            };
        let list = |names: &[String]| match names {
            [only] => only.clone(),
            [first @ .., last] if first.len() <= 5 => format!("{} and {last}", first.join(", ")),
            _ => format!("{} and {} more", names[..5].join(", "), names.len() - 5),
        };
        for node in (0..5).filter(|node| !self.is_down[*node]) {
            if step == "add" {
                let (sum, expected_sum) =
                    (self.values[node].first().unwrap_or(&0), self.accepted.len());
                if !(expected_sum..=expected_sum + self.unanswered).contains(&(*sum as usize)) {
                    add(node, format!("returned {sum} instead of {expected_sum}"));
                }
                continue;
            }
            let missing: Vec<String> = self
                .accepted
                .iter()
                .filter(|value| !self.values[node].contains(value))
                .map(i64::to_string)
                .collect();
            if !missing.is_empty() {
                add(node, format!("is missing {}", list(&missing)));
            }
        }
        let mut clauses: Vec<String> = groups
            .iter()
            .take(2)
            .map(|(finding, nodes)| match nodes.len() {
                1 => format!("{} {finding}", nodes[0]),
                _ => format!(
                    "{} {}",
                    list(nodes),
                    finding.replace("is missing", "are missing")
                ),
            })
            .collect();
        match groups.iter().skip(2).map(|(_, nodes)| nodes.len()).sum() {
            0 => {}
            1 => clauses.push("1 other node also failed".into()),
            count => clauses.push(format!("{count} other nodes also failed")),
        }
        if !clauses.is_empty() {
            return format!("FAIL: {}\n", clauses.join("; "));
        }
        let items = match (step, self.unanswered) {
            ("add", 0) => "return the sum of all increments",
            ("add", _) => "return a sum that fits the acknowledged increments",
            ("send", 0) => "have all messages",
            ("send", _) => "have all acknowledged messages",
            (_, 0) => "have all values",
            (_, _) => "have all acknowledged values",
        };
        format!("PASS: all running nodes {items}\n")
    }
}

/// Plays random sessions that use `write` for client writes, and checks that the playground agrees
/// with `trace` on the saved story. Returns how many stories failed and how many messages were
/// dropped.
fn play_random_sessions(args: &str, write: &str, session_count: u64) -> (u32, u32) {
    let program = args.replace("--bin ", "-");
    let session = Session::start(&format!("random-{session_count}-{write}{program}"), args);
    let (mut failed, mut dropped) = (0, 0);
    for seed in 0..session_count {
        let mut random = crate::random::Random(seed * 2 + 1);
        let mut draw = |end| random.below(end);
        let (mut story, mut time, mut value) = ("nodes 5\n".to_owned(), 0, 10);
        let mut shown = FinalState::default();
        for _ in 0..8 {
            let (node, other) = (draw(5), draw(4));
            let other = if other >= node { other + 1 } else { other };
            let is_in_flight = |id: &&i64| shown.flights[id].contains(&time);
            let in_flight: Vec<_> = shown.flights.keys().filter(is_in_flight).collect();
            let step = match draw(10) {
                0 => format!("cut n{node}"),
                1 => format!("cut n{node} n{other} both"),
                2 => format!("heal n{node}"),
                3 => format!("heal n{node} n{other}"),
                4 => format!("kill n{node}"),
                5 => format!("start n{node}"),
                6 | 7 if !in_flight.is_empty() => {
                    format!("lose {}", in_flight[draw(in_flight.len())])
                }
                _ => {
                    value += 1;
                    let value = if write == "add" { 1 } else { value };
                    format!("{write} n{node} {value}")
                }
            };
            // Some steps are invalid, such as starting a running node.
            if let Ok((next, run)) = session.act(&time.to_string(), &step, &story) {
                let after = FinalState::new(&run);
                if let Some(id) = step.strip_prefix("lose ") {
                    let id: i64 = id.parse().unwrap();
                    let sent = shown.flights[&id].start;
                    assert_eq!(
                        after.flights[&id],
                        sent..sent,
                        "message {id} should be dropped at the time it was sent:\n{next}"
                    );
                    dropped += 1;
                }
                (story, shown) = (next, after);
            }
            time += draw(400_000) as i64;
        }
        println!("{story}");
        let traced = session.trace(&format!("{story}expect all\n"), args);
        let verdict = shown.verdict(write);
        let printed = traced.printed().replace('\n', " ");
        printed.assert_contains(&verdict.replace('\n', " report: "));
        traced.with_status(i32::from(verdict.starts_with("FAIL")));
        failed += u32::from(verdict.starts_with("FAIL"));
    }
    (failed, dropped)
}

#[test]
fn the_playground_and_trace_agree_on_a_few_sessions() {
    let (failed, dropped) = play_random_sessions(FULL_NODE, "broadcast", 2);
    assert!(dropped > 0);
    assert!(failed > 0);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_playground_and_trace_agree_on_random_sessions() {
    // GAMES=100 plays more.
    let session_count = std::env::var("GAMES").map_or(20, |count| count.parse().unwrap());
    let kinds = [
        (FULL_NODE, "broadcast"),
        ("--bin star", "broadcast"),
        ("--bin flood", "broadcast"),
        (FULL_NODE, "add"),
        (FULL_NODE, "send"),
    ];
    let play = |(args, step)| move || play_random_sessions(args, step, session_count / 5);
    let results = std::thread::scope(|scope| {
        kinds
            .map(|kind| scope.spawn(play(kind)))
            .map(|thread| thread.join().unwrap())
    });
    assert!(results.iter().any(|(failed, _)| *failed > 0));
    assert!(results.iter().any(|(_, dropped)| *dropped > 0));
}

#[test]
fn a_transcript_shows_what_reads_and_transactions_returned() {
    let dir = empty_dir("reads");
    let trace = |story: &str| {
        let stdout = output(trace_story(&dir, story, FULL_NODE)).stdout;
        let page = std::fs::read_to_string(dir.join("target/runs/trace/report.html")).unwrap();
        assert!(
            page.contains("\"whys\":{\""),
            "the report should contain explanations for this story:\n{story}"
        );
        stdout
    };
    trace("0 add n1 2\n9 read n1\n900 read n2")
        .assert_contains("0.900 s a read on n2 returns the sum 2");
    trace("0 send n0 11\n3000 read n2").assert_contains("3.000 s a read on n2 returns 11");
    trace("0 broadcast n0 11\n0 read n2").assert_contains("0.000 s a read on n2 returns no value");
    trace("0 txn n1 w 1 6\n900 txn n2 r 1").assert_contains(r#"n2 -> c2  txn_ok txn=[["r",1,6]]"#);
}

#[test]
fn the_playground_explains_why_a_node_is_missing_a_value() {
    let session = Session::start("why", FULL_NODE);
    let why = session.request_json("POST /why/11", "nodes 5\n0 cut n3\n0 broadcast n1 11\n");
    let text = str_field(&why, "text");
    text.assert_starts_with("n0 sent it to n3 ");
    text.assert_contains("none arrived; a partition dropped the last");
}

#[test]
fn rejects_requests_from_other_sites_or_with_other_methods() {
    let session = Session::start("guards", FULL_NODE);
    let port = session.server.address.rsplit(':').next().unwrap();
    let host = |name: &str| format!("Host: {name}:{port}\r\n");
    let origin = |origin: &str| format!("{}Origin: {origin}\r\n", session.host());
    for (first, fields, status) in [
        ("POST /step", session.host(), 200),
        ("POST /step", host("localhost"), 200),
        ("POST /step", host("example.org"), 403),
        ("GET /", host("example.org"), 403),
        ("GET /", String::new(), 403),
        ("POST /step", origin("http://example.org"), 403),
        ("POST /step", origin("null"), 403),
        ("GET /step", session.host(), 404),
        ("GET /story", session.host(), 404),
        ("DELETE /story", session.host(), 405),
    ] {
        println!("{first} {fields}");
        let response = session.send(first, &fields, "0 broadcast n1 11\nnodes 5");
        response.assert_starts_with(&format!("HTTP/1.1 {status} "));
    }
}

#[test]
fn a_story_cannot_inject_markup() {
    let dir = empty_dir("markup-file");
    let file = dir.join("markup.story");
    let sentence = "0 say </script><script>alert(1)</script>";
    std::fs::write(&file, sentence).unwrap();
    let session = Session::start("markup", &format!("{FULL_NODE} --story {}", quote(&file)));
    let page = session.page();
    assert!(page.contains("0 say \\u003c/script>") && !page.contains("<script>alert"));
    let error = session.act("0", "shout <b>", sentence);
    assert!(error.is_err_and(|text| text.contains("unknown event 'shout'")));
}

/// The data that a page has for its script.
fn data_of(page: &str) -> Json<'static> {
    let (_, data) = page.split_once(r#"type="application/json">"#).unwrap();
    let (data, _) = data.split_once("</script>").unwrap();
    Json::parse(data.as_bytes()).unwrap().to_static()
}

/// The commands that a page suggests: to replay its story, and to continue it.
fn suggested_commands(page: &str) -> [String; 2] {
    let data = data_of(page);
    ["trace", "play"].map(|name| str_field(data.get("commands").unwrap(), name).into())
}

#[test]
fn live_and_exported_pages_suggest_what_the_user_can_type() {
    let dir = empty_dir("commands");
    let installed_copy = installed(&dir, "play --bin star");
    let mut script = testbed(&dir, "play --bin star");
    script.env("RUN_SH", "my checkout/run.sh");

    for (command, caller) in [
        (installed_copy, "hubcast"),
        (script, "'my checkout/run.sh'"),
    ] {
        let session = Session::spawn(command);
        let expected = ["trace", "play --story"]
            .map(|command| format!("{caller} {command} my.story --bin star"));
        assert_eq!(suggested_commands(&session.page()), expected);
        let exported = session.request_json("POST /page", "0 broadcast n1 11");
        assert_eq!(suggested_commands(str_field(&exported, "page")), expected);
    }
}

#[test]
fn a_traced_story_suggests_how_to_replay_and_continue_it() {
    let dir = empty_dir("traced-commands");
    std::fs::write(dir.join("a trace b.story"), "0 broadcast n1 11").unwrap();
    let file = "'a trace b.story' --bin flood";
    let built_in = ("-w kafka --bin hubcast", "my.story --bin hubcast");

    for (args, story) in [(file, file), built_in] {
        let mut command = testbed(&dir, &format!("trace {args}"));
        command.env("RUN_SH", "./run.sh");
        run_command(0, command);
        let page = std::fs::read_to_string(dir.join("target/runs/trace/report.html")).unwrap();
        let expected = [
            format!("./run.sh trace {args}"),
            format!("./run.sh play --story {story}"),
        ];
        assert_eq!(suggested_commands(&page), expected);
    }
}

#[test]
fn the_playground_names_the_node_under_test() {
    let dir = empty_dir("node-name");
    write_node(&dir.join("<b>.sh"), 13);

    for (args, name) in [
        ("", "star"),
        (FULL_NODE, "hubcast"),
        ("--bin flood", "flood"),
        ("--bin './<b>.sh'", "&lt;b&gt;.sh"),
    ] {
        let session = Session::spawn(testbed(&dir, &format!("play {args}")));
        let page = session.page();
        page.assert_contains(&format!("<title>{name} in the playground"));
        page.assert_contains(&format!("<h1>{name} <small"));
    }
}

/// Writes a node that sends each value once to the others, and crashes on `fatal_value`. Each
/// process appends its ID to `pids` in the same directory.
fn write_node(path: &Path, fatal_value: i64) {
    let cases = r#"
    *'"topology"'*) body='"type":"topology_ok"' ;;
    *'"read"'*) body="\"type\":\"read_ok\",\"messages\":[${values#,}]" ;;
    *)
        value=$(printf %s "$line" | sed 's/.*"message":\([0-9]*\).*/\1/')
        values="$values,$value"
        case $line in *'"pass"'*) continue ;; esac
        if [ "$value" = DEADLY ]; then echo "DEADLY is too much" >&2; exit 1; fi
        for other in n0 n1 n2; do
            [ $other = "$node" ] || echo "{\"src\":\"$node\",\"dest\":\"$other\",\"body\":{\"type\":\"pass\",\"message\":$value}}"
        done
        body='"type":"broadcast_ok"'
        ;;"#;
    let pids = path.with_file_name("pids");
    let node = shell_node(&cases.replace("DEADLY", &fatal_value.to_string()));
    write_script(path, &format!("echo $$ >>{}\n{node}", quote(pids)));
}

#[test]
fn a_step_takes_exactly_its_message_while_others_are_pending() {
    let session = Session::start("intercept", "--bin flood");
    let story = "nodes 2\n0 broadcast n1 11\n0 broadcast n1 12\n";
    let (mut story, run) = session.act("0", "broadcast n1 13", story).unwrap();
    let ids = Vec::from_iter(FinalState::new(&run).flights.into_keys());
    let (first, second, third) = (ids[0], ids[1], ids[2]);

    let mut run = Json::Null;
    for step in [
        format!("delay {second} by 2000"),
        format!("lose {first}"),
        format!("duplicate {third} after 2000"),
    ] {
        (story, run) = session.act("50000", &step, &story).unwrap();
    }
    run.to_string().assert_contains_all(&[
        format!(r#""drop","id":{first},"#).as_str(),
        &format!(r#""delay","id":{second},"by":2000000"#),
        &format!(r#""duplicate","id":{third},"after":2000000"#),
        &format!(r#""recv","id":{third},"copy":true"#),
    ]);

    let again = session.act("50000", &format!("lose {third}"), &story);
    assert!(again.is_err(), "a message should take only one step");
}

#[test]
fn a_users_node_runs_interactively_until_ctrl_c() {
    let dir = empty_dir("own-node");
    let (node, file) = (dir.join("node.sh"), dir.join("begin.story"));
    write_node(&node, 13);
    std::fs::write(&file, "nodes 3\nlatency 2000\n").unwrap();
    let args = format!("--bin {} --story {}", quote(&node), quote(&file));
    let session = Session::start("own-node-game", &args);
    let begin = "nodes 3\nlatency 2000\n";
    session.wait(|state| state.contains("topology_ok") || state.contains("\"run\":1"));
    let act = |step: &str, story: &str| session.act("now", step, story).unwrap().0;
    let story = act("broadcast n0 11", begin);
    let at = story.strip_circumfix(begin, " broadcast n0 11\n").unwrap();
    let loss = format!("\n{at} lose n0 n2\n");

    // One of its two messages is dropped, and the node does not retransmit.
    let is_message = |line: &&Json<'_>| {
        line.get("message")
            .is_some_and(|each| str_field(each, "src") == "n0" && str_field(each, "dest") == "n2")
    };
    let state = session.wait(|state| state.contains(r#""src":"n0","dest":"n2""#));
    let state = Json::parse(state.as_bytes()).unwrap();
    let message = array_field(&state, "lines").iter().find(is_message);
    let id = int_field(message.unwrap(), "id").unwrap();
    let story = act(&format!("lose {id}"), &story);
    story.assert_contains(&loss);
    let again = session.act("now", &format!("lose {id}"), &story);
    assert!(again.is_err_and(|error| error.contains("already drops")));
    session.wait(|state| state.contains(r#""event":"values","node":1,"values":[11]"#));
    let why = session.request_json("POST /why/11", &story).to_string();
    why.assert_contains_all(&["n2", "dropped"]);

    // The playground shows why a node died, then reruns the story with the fixed program.
    let fatal_story = act("broadcast n1 13", &story);
    let state = session.wait(|state| !state.contains(r#""failure":"""#));
    state.assert_contains_all(&["13 is too much", r#""dead":[1]"#]);
    write_node(&node, 14);
    session.request_json("POST /story", &fatal_story);
    session.wait(|state| state.contains(r#""event":"values","node":0,"values":[11,13]"#));

    // `trace` agrees. It comes last, or its time would become a pause in the story to rerun.
    let bin = format!("--bin {}", quote(&node));
    let traced = session.trace(&format!("{story}expect all\n"), &bin);
    let printed = traced.with_status(1).printed();
    printed.assert_contains_all(&["FAIL: n2 is missing 11\n", "The nodes sent 2 messages.\n"]);

    drop(session);
    let pids = std::fs::read_to_string(dir.join("pids")).unwrap();
    assert!(
        pids.lines().count() >= 6,
        "expected at least 6 node processes, got these ids:\n{pids}"
    );
    pids.lines().for_each(wait_for_exit);
}

/// Returns a command that plays a story with a node that never replies to broadcasts, and is slow
/// to exit once its stdin closes.
fn unresponsive_node_command(name: &str, story: &str) -> Command {
    let dir = empty_dir(name);
    let cases = r#"*'"topology"'*) body='"type":"topology_ok"' ;; *) continue ;;"#;
    write_script(&dir.join("node.sh"), &(shell_node(cases) + "\nsleep 5"));
    std::fs::write(dir.join("my.story"), story).unwrap();
    testbed(&dir, "play --bin ./node.sh --story my.story")
}

#[test]
fn every_request_is_sent_or_rejected_with_a_reason() {
    let steps = (1..=120).map(|value| format!("0 broadcast n1 {value}\n"));
    let story = "nodes 2\n".to_owned() + &steps.collect::<String>();
    let session = Session::spawn(unresponsive_node_command("busy", &story));
    session.wait(|state| state.contains(r#""message":120"#));
    // The clients wait five seconds for a reply.
    let act = |value| session.act("now", &format!("broadcast n1 {value}"), &story);
    let rejected = (121..200).find_map(|value| act(value).err()).unwrap();
    rejected.assert_contains("waiting for n1 to reply");
}

#[test]
fn a_client_that_missed_a_restart_never_gets_a_partial_line() {
    let story = "nodes 2\n0 broadcast n1 11\n";
    let session = Session::spawn(unresponsive_node_command("restart", story));
    session.wait(|state| state.contains(r#""message":11"#));
    session.request_json("POST /story", story);
    session.wait(|state| state.contains(r#""run":2"#) && state.contains(r#""message":11"#));
    let response_json = session.request_json("GET /lines/7/0/1", "");
    assert_eq!(int_field(&response_json, "run"), Some(2));
    assert_eq!(response_json.get("lines"), Some(&Json::Array(Vec::new())));
}

#[test]
fn ctrl_c_ends_a_session_quietly_even_if_the_nodes_linger() {
    let mut command = unresponsive_node_command("quiet-end", "nodes 2\n0 broadcast n1 11\n");
    command.stderr(Stdio::piped());
    let mut session = Session::spawn(command);
    session.wait(|state| state.contains(r#""message":11"#));
    let mut stderr = session.server.child.stderr.take().unwrap();
    drop(session);
    assert_eq!(std::io::read_to_string(&mut stderr).unwrap(), "");
}

#[test]
fn lose_either_drops_one_message_in_either_direction() {
    let session = Session::start("either", FULL_NODE);
    for (node, missing) in [("n0", "n1"), ("n1", "n0")] {
        let story = format!("nodes 2\nexpect all\n0 lose n0 n1 either\n0 broadcast {node} 11\n");
        let flooded = session.trace(&story, "--bin flood").stdout;
        flooded.assert_contains(&format!("FAIL: {missing} is missing 11\n"));
        session.trace(&story, FULL_NODE).with_status(0);
    }
}

fn check_examples(workloads: &[&str]) {
    let name = format!("examples-{}", workloads.join("-"));
    let node = empty_dir(&format!("{name}-node")).join("node.sh");
    write_node(&node, 0);
    let parser = Session::start(&format!("{name}-parser"), FULL_NODE);
    for &workload in workloads {
        let args = format!("--bin {} -w {workload}", quote(&node));
        let data = data_of(&Session::start(&name, &args).page());
        let examples = array_field(&data, "examples");
        assert!(examples.len() >= 3, "expected 3 examples for {workload}");
        for example in examples {
            let story = example.as_array().and_then(|pair| pair[1].as_str());
            let response = parser.request_json("POST /story", story.unwrap());
            let parsed = response.get("parsed").unwrap();
            assert_eq!(str_field(parsed, "workload"), workload);
            let about = str_field(parsed, "about");
            assert_ne!(about, "", "expected a description in {example}");
        }
    }
}

#[test]
fn every_broadcast_example_is_a_valid_story() {
    check_examples(&["broadcast"]);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_example_is_a_valid_story_for_its_workload() {
    check_examples(&["broadcast", "g-counter", "pn-counter", "kafka"]);
}

/// The events that the playground gets for a story.
fn record(session: &Session, story: &str) -> Vec<Json<'static>> {
    let (_, run) = session.act("9000000", "say The end.", story).unwrap();
    array_field(&run, "lines").to_vec()
}

/// When a node went to sleep and until when, in milliseconds.
fn list_sleeps(lines: &[Json<'_>], node: i64) -> Vec<(i64, Option<i64>)> {
    let millis = |line, name| Some(int_field(line, name)? / 1000);
    lines
        .iter()
        .filter(|line| str_field(line, "event") == "sleep" && int_field(line, "node") == Some(node))
        .map(|line| (millis(line, "t").unwrap(), millis(line, "until")))
        .collect()
}

#[test]
fn a_stars_deadlines_are_recorded_on_the_storys_clock() {
    let session = Session::start("deadlines", "--bin star");
    for header in ["nodes 3", "nodes 3\nwarm"] {
        let lines = record(&session, &format!("{header}\n10 broadcast n1 11\n"));
        let (setup, story): (Vec<_>, Vec<_>) =
            list_sleeps(&lines, 1).into_iter().partition(|it| it.0 <= 0);

        assert_eq!(setup.last().unwrap().1, None);
        assert_eq!(story, [(10, Some(1410)), (1210, None)]);
        assert!(list_sleeps(&lines, 0).contains(&(110, Some(300))));
        assert!(lines.is_sorted_by_key(|line| int_field(line, "t")));
    }
}

#[test]
fn a_star_sleeps_after_each_start_but_not_while_it_is_down() {
    let session = Session::start("restarted-deadlines", "--bin star");
    let story = "nodes 3\n0 cut n1\n10 broadcast n1 11\n10 kill n1\n20 kill n2\n30 start n2\n";
    let lines = record(&session, story);

    let kill = lines.iter().position(|it| str_field(it, "event") == "kill");
    let (before, after) = lines.split_at(kill.unwrap());
    assert_eq!(list_sleeps(before, 1).last(), Some(&(10, Some(1410))));
    assert_eq!(list_sleeps(after, 1), []);
    let sleeps = list_sleeps(after, 2);
    assert!(
        matches!(sleeps[..], [(30.., Some(1430..)), .., (_, None)]),
        "{sleeps:?}"
    );
}

#[test]
fn only_a_star_in_a_story_has_its_deadlines_recorded() {
    let has_deadlines = |args: &str| {
        let dir = empty_dir("which-deadlines");
        let printed = run_command(0, testbed(&dir, args)).stdout;
        let report = printed.lines().find_map(|it| it.strip_prefix("report:"));
        let report = dir.join(report.unwrap().trim());
        let recording = std::fs::read_to_string(report.with_file_name("messages.jsonl"));
        recording.unwrap().contains(r#""event":"sleep""#)
    };

    assert!(has_deadlines("trace --bin star"));
    assert!(!has_deadlines("trace --bin flood"));
    assert!(!has_deadlines("trace --bin hubcast"));
    assert!(!has_deadlines(
        "test -w broadcast --bin star --virtual --time-limit 3"
    ));
}

/// A story of broadcasts on five nodes, among faults of the network.
fn draw_story(seed: u64) -> String {
    let mut random = crate::random::Random::new(seed);
    let warm = if random.chance(50) { "warm" } else { "" };
    let mut story = format!("nodes 5\nlatency {}\n{warm}\n", 1 + random.below(150));

    let mut at = 0;
    for value in 11..19 {
        let leaf = 1 + random.below(4);
        let fault = match random.below(4) {
            0 => format!("lose n0 n{leaf}"),
            1 => format!("delay n{leaf} n0 by 600"),
            2 => format!("duplicate n0 n{leaf} after 300"),
            _ => format!("cut n{leaf}\n{} heal", at + 150),
        };
        story += &format!(
            "{at} broadcast n{} {value}\n{at} {fault}\n",
            random.below(5)
        );
        at += 151 + random.below(800);
    }
    story
}

/// When each node first had each value of such a story, by node and value.
type FirstTimes = BTreeMap<(String, i64), i64>;

/// Returns the times according to the messages, and according to the `values` events.
fn find_first_times(lines: &[Json<'_>]) -> (FirstTimes, FirstTimes) {
    let (mut arrived, mut recorded) = (FirstTimes::new(), FirstTimes::new());
    let mut messages = BTreeMap::new();
    for line in lines {
        let note = |times: &mut FirstTimes, node: &str, holder: &Json<'_>| {
            let list = holder.get("values").and_then(Json::as_array);
            let values = list.into_iter().flatten().chain(holder.get("message"));
            for value in values.filter_map(Json::as_int).filter(|value| *value > 10) {
                let at = int_field(line, "t").unwrap();
                times.entry((node.into(), value)).or_insert(at);
            }
        };

        let id = int_field(line, "id");
        match str_field(line, "event") {
            event @ ("send" | "recv") => {
                let message = messages.entry(id).or_insert(line.get("message")).unwrap();
                if event == "recv" || str_field(message, "src").starts_with('c') {
                    let body = message.get("body").unwrap();
                    note(&mut arrived, str_field(message, "dest"), body);
                }
            }
            "values" => {
                let node = format!("n{}", int_field(line, "node").unwrap());
                note(&mut recorded, &node, line);
            }
            _ => {}
        }
    }
    (arrived, recorded)
}

#[test]
fn a_value_is_recorded_when_it_arrives() {
    for args in ["--bin star", FULL_NODE] {
        let session = Session::start("arrivals", args);
        for story in (0..12).map(draw_story) {
            let (arrived, recorded) = find_first_times(&record(&session, &story));
            assert_eq!(arrived.len(), 5 * 8, "play {args}\n{story}");
            assert_eq!(recorded, arrived, "play {args}\n{story}");
        }
    }
}
