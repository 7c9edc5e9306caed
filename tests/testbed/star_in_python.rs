//! `star.py` on the real clock. The lesson's programs have their own tests.

use crate::*;

const STAR: &str = include_str!("../../src/star.py");

/// Runs a Python program with this input.
fn run_python(program: &str, input: String) -> Exited {
    run_with_input(Command::new(find_python()).args(["-c", program]), input)
}

#[test]
fn python_star_loses_no_values_in_a_partition() {
    if require("python3") {
        let dir = write_port("star-python", STAR);
        let args = "test -w broadcast --node-count 4 --rate 20 --time-limit 4 --latency 10 \
                    --nemesis partition --nemesis-interval 1 --quiet 4 --bin ./star.py";
        let stdout = run_command(0, testbed(&dir, args)).stdout;
        stdout.assert_contains_all(&["\nPASS: no values lost", " dropped"]);
    }
}

#[test]
fn python_star_survives_odd_requests() {
    if require("python3") {
        let without_msg_id = r#"{"src":"c1","dest":"n1","body":{"type":"broadcast","message":7}}"#;
        let (unknown, read) = (request(2, r#""type":"fly""#), read_request(3));
        let input = format!("{}{without_msg_id}\n{unknown}{read}", init("n1"));
        let stdout = run_python(STAR, input).stdout;
        stdout.assert_contains(r#""in_reply_to":2,"type":"error","code":10"#);
        stdout.assert_contains(r#""messages":[7]"#);
    }
}

/// Writes a program as `star.py` in an empty directory, and returns that.
fn write_port(name: &str, program: &str) -> PathBuf {
    let dir = empty_dir(name);
    write_python(&dir.join("star.py"), program);
    dir
}

/// The same for the star with one replacement.
fn write_edited(name: &str, (right, wrong): (&str, &str)) -> PathBuf {
    let edited = STAR.replace(right, wrong);
    assert!(edited != STAR, "update this quote of star.py: {right}");
    write_port(name, &edited)
}

/// The trace of a story that even the star fails, on `star.py` with one replacement.
fn trace_edited(name: &str, edit: (&str, &str)) -> String {
    let dir = write_edited(name, edit);
    let story = "nodes 3\nexpect all\n0 broadcast n1 11\n50 broadcast n1 12\n100 broadcast n0 13\n\
                 500 broadcast n1 14\n1500 cut n2\n1500 broadcast n1 15\n3000 end";
    run_command(1, trace_story(&dir, story, "--bin ./star.py"))
        .stdout
        .unwrapped()
}

#[test]
fn a_port_is_shown_its_first_difference_but_not_blamed_for_lag() {
    if require("python3") {
        let wrong_offset = trace_edited(
            "wrong-offset",
            (r#""offset": self.acked"#, r#""offset": 7"#),
        );
        wrong_offset.assert_contains("at offset 7, ack 0, where the star would send [11");

        for line in [r#"send(me, name, type="delta", "#, "offset, ack = count("] {
            let late = format!("select([], [], [], 0.3); {line}");
            trace_edited("slow-port", (line, &late)).assert_lacks("where the star would send");
        }
    }
}

#[test]
fn only_plain_and_well_formed_deltas_are_compared_with_the_stars() {
    if require("python3") {
        let trace = |offset| trace_edited("odd-port", (r#""offset": self.acked"#, offset));
        trace(r#""offset": 7, "msg_id": None"#).assert_contains("First difference");
        let extended = trace(r#""offset": 7, "epoch": 1"#);
        extended.assert_contains("extra fields");
        extended.assert_lacks("First difference");
        trace(r#""offset": {}"#).assert_contains_all(&["no transcript", r#""offset":{}"#]);
        trace(r#""start": self.acked"#).assert_lacks("transcript");
    }
}

/// Loads `star.py`, which reads `stdin`, and then runs a leaf on a simulated clock for 5 s. `events`
/// is Python for each 25 ms. Returns a line for each delta, with the time in milliseconds and `shown`.
fn run_leaf(stdin: String, events: &str, shown: &str) -> String {
    let program = format!(
        r#"{STAR}
def receive(**fields):
    plain = dict(offset=0, values=[], ack=0, incarnation=1, yours=INCARNATION)
    handle_delta("n0", parse(json.dumps({{**plain, **fields}}).encode()))
clock = lambda: ms / 1000
send = lambda *_, offset, values, ack, yours, **__: print(ms, {shown})
ms = 0
init("n1", ["n0", "n1"])
for ms in range(0, 5000, 25):{events}
    end_turn(clock())"#
    );
    run_python(&program, stdin).with_status(0).stdout
}

#[test]
fn python_star_has_the_same_rules_for_heavy_load() {
    let events = r#"
    if ms < 150: add_value(b'"%0126d"' % ms, "c1")
    if ms in (500, 550): receive(values=["x" * 2**20])
    if ms == 1600: postpone_retransmissions(1.99)"#;

    if require("python3") {
        let overlong = " ".repeat(16 << 20) + &init("n1");
        assert_eq!(
            run_leaf(overlong, events, "len(json.loads(values)), ack"),
            "0 1 0\n25 2 0\n250 6 0\n500 6 1\n1550 6 1\n4950 6 1\n"
        );
    }
}

#[test]
fn python_star_has_the_same_rules_for_restarts() {
    // An ack for an earlier leaf, a true ack, the hub's restart, an old ack, and the reply.
    let events = r#"
    if ms == 0: add_value(b"8", "c1")
    if ms == 250: receive(values=[7], ack=1, yours=INCARNATION + 1)
    if ms == 1500: receive(offset=1, ack=1)
    if ms == 1750: receive(incarnation=2, yours=0)
    if ms == 2000: receive(incarnation=2, ack=1)
    if ms == 3250: receive(incarnation=2, ack=4)"#;

    if require("python3") {
        assert_eq!(
            run_leaf(String::new(), events, "offset, values.decode(), ack, yours"),
            "0 0 [8] 0 0\n1250 0 [8] 1 1\n1750 2 [7,8] 0 2\n3150 2 [7,8] 0 0\n"
        );

        let hellos = run_leaf(String::new(), "", "yours");
        assert_eq!(hellos, "1400 0\n2800 0\n4200 0\n");

        let slow_write = "\n    if ms == 1500: postpone_retransmissions(1.99)";
        let hellos = run_leaf(String::new(), slow_write, "yours");
        assert_eq!(hellos, "1400 0\n4800 0\n");
    }
}

#[test]
fn a_restarted_python_star_catches_up_in_an_idle_cluster() {
    if require("python3") {
        let dir = write_port("star-python-restart", STAR);
        let story = "nodes 3\nexpect all\n0 broadcast n1 11\n2000 kill n0\n2100 start n0\n\
                     2100 kill n2\n2200 start n2";
        let stdout = run_command(0, trace_story(&dir, story, "--bin ./star.py")).stdout;
        stdout.assert_contains("\nPASS: ");
    }
}

const RESTART_TRAPS: &str = include_str!("../../src/lesson/stories/restart-traps.story");
const LATE_DELTA: &str = include_str!("../../src/lesson/stories/late-delta.story");

/// Typical slips in a port's rules for restarts: a story that fails it, and an edit of `star.py`.
const SLIPS: [(&str, (&str, &str)); 5] = [
    // It forgets `received = 0`.
    (
        RESTART_TRAPS,
        ("return link", "link.received = self.received; return link"),
    ),
    // It believes an ack for another incarnation.
    (RESTART_TRAPS, ("  ack = 0", "  pass")),
    // Its hello timer does not wake it.
    (
        RESTART_TRAPS,
        ("deadline(), self.hello_at)", "deadline(), NEVER)"),
    ),
    // Its hello takes up no offset.
    (LATE_DELTA, ("self.sent + 1", "self.sent")),
    // It takes a stale ack for a reply.
    (LATE_DELTA, ("not self.link.is_stale(ack)", "True")),
];

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_stories_for_restarts_pass_a_port_only_without_its_slips() {
    if !require("python3") {
        return;
    }

    let correct = [RESTART_TRAPS, LATE_DELTA].map(|story| (story, None));
    let slips = SLIPS.map(|(story, edit)| (story, Some(edit)));

    // The runs mostly wait, so they overlap.
    std::thread::scope(|scope| {
        for (index, (story, edit)) in correct.into_iter().chain(slips).enumerate() {
            let name = format!("restart-slip-{index}");
            let (dir, status, verdict) = match edit {
                Some(edit) => (write_edited(&name, edit), 1, "\nFAIL: "),
                None => (write_port(&name, STAR), 0, "\nPASS: "),
            };
            scope.spawn(move || {
                let traced = run_command(status, trace_story(&dir, story, "--bin ./star.py"));
                traced.stdout.assert_contains(verdict);
            });
        }
    });
}
