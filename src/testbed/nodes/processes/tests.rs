//! The poll loop, with shell scripts as nodes. No test depends on the machine's speed.

use std::fs;

use super::*;
use crate::nodes::poll;
use crate::nodes::stalls::{SUSPENSION, suspended_time};
use crate::test_text::Text;
use crate::tests::in_scratch_dir;

/// Runs `test` on one node for each script.
fn with_nodes(scripts: &[&str], test: impl FnOnce(&mut Processes)) {
    in_scratch_dir(|dir| {
        for name in ["node-logs", NODE_FILES] {
            fs::create_dir_all(dir.join(name)).unwrap();
        }
        let names = Vec::from_iter((0..scripts.len()).map(|node| format!("n{node}")));
        let args = vec!["-c".into(), r#"read -r script; eval "$script""#.into()];
        let logging = Logging::default();
        let mut nodes = Processes::start(&names, "/bin/sh".as_ref(), args, dir, logging).unwrap();
        for (node, script) in scripts.iter().enumerate() {
            nodes.send(node, script.as_bytes()).unwrap();
        }
        test(&mut nodes);
    });
}

/// Skips the other nodes' lines.
fn next_line(nodes: &mut Processes, node: usize) -> Result<Vec<u8>, Failure> {
    let deadline = nodes.now() + Duration::from_secs(60);
    while nodes.now() < deadline {
        if let Some((_, line)) = nodes.wait(deadline)?.filter(|(src, _)| *src == node) {
            return Ok(line);
        }
    }
    panic!("n{node} should write a line");
}

#[test]
fn nodes_that_flood_sleep_or_are_paused_hold_up_no_other() {
    with_nodes(&["yes $(seq 99)", "sleep 600", "cat", "cat"], |nodes| {
        nodes.pause(2).unwrap();
        let long = vec![b'x'; 3 << 20];
        (0..4).for_each(|node| nodes.send(node, &long).unwrap());
        assert!(next_line(nodes, 3).unwrap() == long);

        nodes.resume(2).unwrap();
        assert!(next_line(nodes, 2).unwrap() == long);
    });
}

#[test]
fn stdin_is_refilled_even_if_the_kernel_adds_to_the_events() {
    const POLLERR_AND_POLLHUP: i16 = 0x18;
    with_nodes(&["cat"], |nodes| {
        let node = &mut nodes.nodes[0];
        node.input.queued.extend(b"the rest\n");

        let events = poll::POLLOUT | POLLERR_AND_POLLHUP;
        let entry = poll::entry(node.input.pipe.as_ref(), events);
        nodes.router.serve_pipe(&entry, 0, node);
        assert!(node.input.queued.is_empty());
    });
}

#[test]
fn without_scheduler_statistics_a_late_event_loop_is_a_stall() {
    with_nodes(&["echo; cat"], |nodes| {
        let reports_waits = false;
        nodes.watch = Watch::start(nodes.router.began, 0, reports_waits);
        next_line(nodes, 0).unwrap();

        // The sampling thread stays on time.
        thread::sleep(2 * SUSPENSION);
        assert!(suspended_time(&nodes.stalls()) >= SUSPENSION);
    });
}

#[test]
fn without_scheduler_statistics_waiting_for_a_node_is_no_stall() {
    with_nodes(&["cat"], |nodes| {
        // The time before a watch starts is no stall either.
        std::thread::sleep(std::time::Duration::from_secs(1));
        for _ in 0..5 {
            let start = nodes.now();
            nodes.watch = Watch::start(nodes.router.began, 0, false);
            nodes.wait(nodes.now() + CHECK_INTERVAL).unwrap();
            let stalls = nodes.stalls();

            // However late the machine is, each thread meant to wait for most of the interval.
            let unintended = nodes.now() - start - CHECK_INTERVAL / 2;
            assert!(stalls.iter().all(|it| it.time < unintended), "{stalls:?}");
        }
    });
}

#[test]
fn queued_input_is_limited() {
    with_nodes(&["sleep 600"], |nodes| {
        let line = vec![b'x'; 10 << 20];
        assert_eq!((0..9).position(|_| nodes.send(0, &line).is_err()), Some(7));
    });
}

#[test]
fn stdin_closes_only_after_the_queued_input() {
    with_nodes(&["wc -c"], |nodes| {
        nodes.send(0, &vec![b'x'; 1_999_999]).unwrap();
        nodes.nodes[0].input.is_ending = true;
        // If `wc` has kept up, nothing is queued, and no later write would close the pipe.
        nodes.nodes[0].input.write();
        assert_eq!(next_line(nodes, 0).unwrap().trim_ascii(), b"2000000");
    });
}

/// A script that prints `text` in one write, and then echoes its input. `dd` collects the output,
/// because bash's `printf` writes each line separately.
fn write_at_once(text: &str) -> String {
    format!("printf '{text}' | dd obs=512; cat")
}

#[test]
fn a_line_that_we_have_not_read_to_its_end_lacks_no_newline() {
    with_nodes(&[&write_at_once(r"{}\n{}\n{")], |nodes| {
        next_line(nodes, 0).unwrap();
        nodes.send(0, b"}").unwrap();
        assert_eq!(nodes.partial_line(0), "");
    });
}

#[test]
fn a_partial_line_is_known_until_it_ends() {
    with_nodes(&[&write_at_once(r"{}\nStart")], |nodes| {
        next_line(nodes, 0).unwrap();
        nodes
            .partial_line(0)
            .assert_contains_all(&["5 bytes", "Start"]);

        nodes.send(0, b"ing").unwrap();
        assert_eq!(next_line(nodes, 0).unwrap(), b"Starting");
        assert_eq!(nodes.partial_line(0), "");
    });
}

#[test]
fn neither_a_kill_nor_a_crash_loses_a_line_of_the_log() {
    let chatter = "for i in $(seq 60); do echo $i >&2; sleep 0.01; done; seq 61 90 >&2; yes";
    with_nodes(&[chatter], |nodes| {
        next_line(nodes, 0).unwrap();
        nodes.kill(0).unwrap();
        nodes.start(0).unwrap();
        nodes.send(0, b"seq 91 99 >&2").unwrap();
        next_line(nodes, 0).expect_err("the killed process's output should be gone");

        let expected = String::from_iter((1..=99).map(|line| format!("{line}\n")));
        assert_eq!(fs::read_to_string(&nodes.logs[0]).unwrap(), expected);
    });
}

#[test]
fn an_exit_is_noticed_whoever_holds_the_pipes() {
    for holder in ["sleep 600 &", "(while sleep 0.01; do echo >&2; done) &"] {
        let script = format!("{holder} echo last; echo why >&2; exit 3");
        with_nodes(&[&script], |nodes| {
            assert_eq!(next_line(nodes, 0).unwrap(), b"last");
            assert_eq!(next_line(nodes, 0).unwrap_err().kind, FailureKind::Died);
            nodes.exit_report(0, None).assert_contains("status: 3");
            fs::read_to_string(&nodes.logs[0])
                .unwrap()
                .assert_contains("why");
        });
    }
}

#[test]
fn it_is_known_who_killed_a_node() {
    for (script, report) in [
        ("sleep 600 & kill -9 $$", "signal: 9"),
        ("exec >&- 2>&-; sleep 600", "still running"),
    ] {
        with_nodes(&[script], |nodes| {
            next_line(nodes, 0).unwrap_err();
            nodes.exit_report(0, None).assert_contains(report);
        });
    }
}

#[test]
fn a_pause_is_no_exit_and_a_kill_hides_none() {
    with_nodes(&["cat", "sleep 600 & exit 3"], |nodes| {
        nodes.pause(0).unwrap();
        wait_for(Duration::from_secs(60), || {
            nodes.nodes[1].group.has_exited()
        });
        assert!(nodes.kill(0).is_ok());
        assert_eq!(nodes.kill(1).unwrap_err().kind, FailureKind::Died);
    });
}

#[test]
fn path_arguments_become_absolute() {
    let typed = "./src Cargo.toml src 1.5 --data-dir new --data-dir=new --config=./src";
    let expected = "$PWD/src $PWD/Cargo.toml src 1.5 --data-dir $PWD/new \
                        --data-dir=$PWD/new --config=$PWD/src";
    let here = std::env::current_dir().unwrap().display().to_string();
    let expand = |line: &str| Vec::from_iter(line.split(' ').map(|it| it.replace("$PWD", &here)));
    assert_eq!(with_absolute_paths(expand(typed)), expand(expected));
}
