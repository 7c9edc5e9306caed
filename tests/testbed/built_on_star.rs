//! Nodes for other workloads that are built on the star, in virtual time.

use std::io::{Read, Write};
use std::net::TcpStream;

use hubcast::json::Json;

use crate::star_edit::*;
use crate::*;

/// A directory whose commands share their builds of a source.
struct Bench {
    dir: PathBuf,
    source: PathBuf,
}

impl Bench {
    /// The star, as a counter on its own links.
    fn with_links(name: &str) -> Bench {
        let dir = empty_dir(name);
        star_edit::copy(&dir, &[COUNTER]);
        let source = dir.join("star.rs");
        Bench { dir, source }
    }

    fn with_service(name: &str) -> Bench {
        let (dir, source) = (
            empty_dir(name),
            root().join("tests/testbed/service_counter.rs"),
        );
        Bench { dir, source }
    }

    /// The counters among which the variable `DESIGN` chooses.
    fn with_design(name: &str) -> Bench {
        let (dir, source) = (empty_dir(name), root().join("tests/designs/counter.rs"));
        Bench { dir, source }
    }

    fn command(&self, args: &str) -> Command {
        let mut command = testbed(&self.dir, &format!("{args} --bin {}", quote(&self.source)));
        command.env("HUBCAST_BUILDS", &self.dir);
        command
    }

    fn trace(&self, status: i32, story: &str) -> String {
        fs::write(self.dir.join("my.story"), story).unwrap();
        run_command(status, self.command("trace my.story")).stdout
    }

    fn read_messages(&self, run: &str) -> String {
        let path = format!("target/runs/{run}/messages.jsonl");
        fs::read_to_string(self.dir.join(path)).unwrap()
    }

    /// The events of the run with which the playground answers this story.
    fn play(&self, story: &str) -> Vec<Json<'static>> {
        let server = Server::start(self.command("play -w g-counter").env("BROWSER", "true"));
        let (host, length) = (&server.address, story.len());
        let mut stream = TcpStream::connect(host).unwrap();
        let head = format!("POST /story HTTP/1.1\r\nHost: {host}\r\nContent-Length: {length}");
        write!(stream, "{head}\r\nConnection: close\r\n\r\n{story}").unwrap();

        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        let answer = Json::parse(response.after("\r\n\r\n").as_bytes()).unwrap();
        let lines = answer
            .get("run")
            .and_then(|run| run.get("lines")?.as_array());
        lines
            .expect(&response)
            .iter()
            .map(Json::to_static)
            .collect()
    }
}

/// The times of the rows that have these `words` in their first line.
fn find_times<'a>(listing: &'a str, words: &str) -> Vec<&'a str> {
    let rows = listing.lines().filter(|row| row.contains(words));
    rows.filter_map(|row| row.split_whitespace().next())
        .collect()
}

#[test]
fn a_counters_trace_lists_a_drop_and_its_retransmission() {
    let bench = Bench::with_links("kit-drop");
    let listing = bench.trace(0, "nodes 3\nexpect all\n0 lose n1 n0\n0 add n1 777\n");

    assert_eq!(find_times(&listing, "n1 -> n0")[..2], ["0.000", "1.400"]);
    listing.assert_count("DROPPED", 1);
    listing.assert_count("read_ok value=777", 3);

    let recording = bench.read_messages("trace");
    listing.assert_count("  delta ", recording.matches(r#""type":"delta""#).count());
}

#[test]
fn a_race_shows_although_the_run_asks_for_no_latency() {
    let bench = Bench::with_service("kit-race");
    let args = "test -w g-counter --virtual --node-count 3 --rate 300 --time-limit 1";

    let stdout = run_command(0, bench.command(args)).stdout;
    stdout.assert_contains(" 1 ms latency");
    let recording = bench.read_messages("test-g-counter");

    run_command(0, bench.command(args));
    assert!(
        recording == bench.read_messages("test-g-counter"),
        "the seed should repeat the run"
    );

    run_command(1, bench.command(args).env("RACY", "1"));
}

#[test]
fn a_listing_has_calls_and_logs_and_is_cut_if_it_is_long() {
    let bench = Bench::with_service("kit-listing");
    let listing = bench.trace(0, "nodes 2\nlatency 0\n0 add n1 5\n");
    listing.assert_contains_all(&["latency 1 ms", "n1 is up", "n1 -> seq-kv  cas"]);
    listing.assert_lacks("Not shown");
    let row = |words| listing.find(words).unwrap();
    assert!(row("c1 -> n1  add") < row("n1 got add"), "{listing}");
    assert!(row("n0 -> lin-tso") < row("c1 -> n1  add"), "{listing}");

    let steps = String::from_iter((0..100).map(|step| format!("{} add n0 1\n", step * 10)));
    let listing = bench.trace(0, &format!("nodes 1\nlatency 1\n{steps}"));
    let rows = listing.between("", "Not shown");
    let calls = find_times(rows, "seq-kv").len() + find_times(rows, "lin-tso").len();
    assert!((100..200).contains(&calls), "{listing}");
    rows.assert_count("add_ok\n", 100);
    listing.assert_contains_all(&["read_ok value=100", "trace/messages.jsonl"]);

    // Each message has a row, or is counted in a gap.
    let gaps = listing.split("(not shown: ").skip(1);
    let hidden: usize = gaps
        .map(|it| it.between("", " ").parse::<usize>().unwrap())
        .sum();
    assert_eq!(calls + hidden, 406);
}

#[test]
fn a_cut_listing_keeps_the_steps_the_faults_and_a_heartbeat() {
    let bench = Bench::with_design("kit-gossip");
    let adds = String::from_iter((0..8).map(|step| format!("{} add n1 1\n", 5000 + step * 700)));
    let faults = "12000 lose n2 n3\n13000 delay n3 n4 by 640\n14000 cut n0\n16000 heal\n";
    fs::write(
        bench.dir.join("my.story"),
        format!("nodes 5\n{adds}{faults}"),
    )
    .unwrap();
    let mut trace = bench.command("trace my.story");
    let stdout = run_command(0, trace.env("DESIGN", "counter-chatty")).stdout;

    let listing = stdout.between("", "Not shown");
    assert!(listing.lines().count() < 500, "{listing}");
    listing.assert_count("  add delta=1", 8);
    listing.assert_count("read_ok value=8", 5);
    listing.assert_contains_all(&["DROPPED: loss", "640 ms late", "DROPPED: partition"]);
    assert_eq!(find_times(listing, "heartbeat").len(), 20);

    // No node answers the story's read.
    fs::write(
        bench.dir.join("my.story"),
        "nodes 1\n0 add n0 1\n5 kill n0\n9 read n0\n",
    )
    .unwrap();
    let stdout = output(&mut trace).stdout;
    let unanswered = find_times(&stdout, "(no reply)");
    assert_eq!(unanswered[..1], ["0.009"]);
}

#[test]
fn torture_does_not_count_a_fault_that_hit_no_message() {
    let bench = Bench::with_design("kit-untested");
    let [on_service, on_links] = ["counter-cas", "counter-links"].map(|design| {
        let mut torture = bench.command("torture -w g-counter");
        let stdout = run_command(0, torture.env("DESIGN", design)).stdout;
        let count: usize = stdout.between("PASS: ", " ").parse().unwrap();
        (count, stdout.matches("not tested").count())
    });
    assert_eq!((on_service, on_links), ((7, 4), (11, 0)));
}

#[test]
fn the_node_to_start_from_survives_restarts_and_lost_replies() {
    let (dir, source) = (empty_dir("kit-start"), root().join("src/bin/kv-counter.rs"));
    assert!(fs::read_to_string(&source).unwrap().lines().count() < 200);
    let bench = Bench { dir, source };

    // The reply to a call reaches the next process, whose first read must be fresh too.
    let restart = "0 read n0\n1000 add n1 2\n2000 add n0 1\n2050 kill n0\n2060 start n0\n";
    for seed in 1..=4 {
        bench.trace(0, &format!("nodes 2\nseed {seed}\nexpect all\n{restart}"));
    }

    // A cas that has timed out may have had its effect. A retry would count it twice.
    let lossy = "workload pn-counter --virtual --node-count 3 --time-limit 20 --loss 0.05";
    run_command(0, bench.command(lossy));
    bench
        .read_messages("workload-pn-counter")
        .assert_contains(r#""code":0"#);
}

#[test]
fn the_playground_shows_the_run_that_trace_does() {
    let story = "nodes 2\nlatency 10\n0 add n1 1\n500 add n0 2\n900 read n1\n";
    let list_messages = |events: &[Json<'_>]| {
        Vec::from_iter(
            events
                .iter()
                .filter_map(|it| Some(it.get("message")?.to_string())),
        )
    };

    // Reading the first node is harmless, but the second would call its service.
    for (bench, is_watched) in [
        (Bench::with_links("kit-play-links"), true),
        (Bench::with_service("kit-play-service"), false),
    ] {
        bench.trace(0, story);
        let recording = bench.read_messages("trace");
        let traced = recording
            .lines()
            .map(|line| Json::parse(line.as_bytes()).unwrap());

        let played = bench.play(story);
        assert_eq!(
            list_messages(&played),
            list_messages(&Vec::from_iter(traced))
        );
        let is_unpolled = played.iter().any(|it| it.to_string().contains("unpolled"));
        assert_eq!(is_unpolled, !is_watched);
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn challenges_simulates_a_directory_of_sources() {
    let dir = empty_dir("kit-directory");
    star_edit::copy(&dir.join("nodes"), &[COUNTER]);
    fs::rename(dir.join("nodes/star.rs"), dir.join("nodes/4.rs")).unwrap();

    let stdout = run_command(0, testbed(&dir, "challenges --virtual --bin nodes")).stdout;
    stdout.assert_contains_all(&[" 1 ms ", "PASS: 1 of 1 passed"]);
}

#[test]
fn challenges_simulates_no_executable() {
    for (bin, error) in [
        ("/bin/cat", "--virtual can simulate only"),
        ("x", "no node program at x"),
    ] {
        let refused = run(
            2,
            "kit-executable",
            &format!("challenges --virtual --bin {bin}"),
        );
        refused.stderr.assert_contains(error);
    }
}

#[test]
fn a_story_that_the_node_cannot_serve_fails() {
    let dir = empty_dir("kit-unsupported");
    for (story, node) in [
        ("0 add n1 1\n", "star"),
        ("0 add n1 1\n100 read n0\n", "star"),
        ("workload g-counter\n0 read n1\n", "star"),
        ("expect silence\n0 send n1 11\n", "star"),
        ("expect all\n0 add n1 1\n", "flood"),
    ] {
        let stdout = run_command(1, trace_story(&dir, story, &format!("--bin {node}"))).stdout;
        stdout.unwrapped().assert_contains("--bin hubcast");
        run_command(0, trace_story(&dir, story, "--bin hubcast"));
    }

    let torture = run_command(1, testbed(&dir, "torture -w kafka --bin flood"));
    torture.stdout.unwrapped().assert_contains("--bin hubcast");

    // A request that fails for another reason is only shown.
    run_command(
        0,
        trace_story(&dir, "0 kill n1\n10 broadcast n1 11\n", "--bin star"),
    );
}

mod cpu_bound {
    use crate::*;

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn the_added_latency_leaves_time_for_a_long_final_poll() {
        let source = quote(root().join("tests/designs/kafka.rs"));
        let args = "test -w kafka --virtual --node-count 1 --rate 1000 --time-limit 6 --key-count 1 \
                    --max-writes-per-key 5000";
        let mut command = testbed(&empty_dir("long-poll"), &format!("{args} --bin {source}"));
        run_command(0, command.env("DESIGN", "kafka-slots"));

        // The design stops after 3 s, and would then need a second poll for its 3000 calls.
        let history = read("long-poll/target/runs/test-kafka/history.jsonl");
        let is_final_poll = |it: &&str| it.contains(r#""final":true"#) && it.contains(r#""poll""#);
        assert_eq!(history.lines().filter(is_final_poll).count(), 1);
    }
}
