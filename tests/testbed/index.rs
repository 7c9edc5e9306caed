//! The list of runs that `serve` shows, for `store/` and `target/runs/` alike.

use std::io::{Read, Write};
use std::net::TcpStream;

use crate::*;

type Launcher = fn(&Path, &str) -> Command;

const LAUNCHERS: [(&str, Launcher); 2] = [("testbed", testbed), ("hubcast", installed)];

/// The front page of the server that `command` starts.
fn fetch_index(mut command: Command) -> String {
    let server = Server::start(command.env("BROWSER", "true"));
    let mut stream = TcpStream::connect(&server.address).unwrap();
    write!(stream, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n").unwrap();
    let mut page = String::new();
    stream.read_to_string(&mut page).unwrap();
    page
}

fn fetch_rows(dir: &Path, launch: Launcher) -> Vec<String> {
    let page = fetch_index(launch(dir, "serve -p 0"));
    page.split("<tr><td").skip(1).map(String::from).collect()
}

#[test]
fn runs_are_listed_newest_first_with_their_node_and_time() {
    for (name, launch) in LAUNCHERS {
        let dir = empty_dir(&format!("index-order-{name}"));
        write_script(&dir.join("dies"), "exit 1");
        let short = "--virtual --node-count 2 --time-limit 1";
        run_command(0, launch(&dir, &format!("efficient {short} --bin flood")));
        run_command(1, launch(&dir, "test -w echo --node-count 1 --bin ./dies"));
        run_command(0, launch(&dir, &format!("workload g-set {short}")));

        let rows = fetch_rows(&dir, launch);
        assert_eq!(rows.len(), 3);
        rows[0].assert_contains_all(&[">workload g-set<", ">hubcast, 2 nodes", ">PASS<", " UTC<"]);
        rows[1].assert_contains_all(&[">test -w echo<", ">dies (sh), 1 node", ">FAIL<", " UTC<"]);
        rows[2].assert_contains_all(&[">efficient<", ">flood, 2 nodes", " UTC<"]);
        rows[2].assert_contains("data-label=\"Max latency");
    }
}

#[test]
fn a_story_is_finished_or_has_the_verdict_of_the_terminal() {
    let lossy = "nodes 2\n0 lose n0 n1\n0 broadcast n0 11\n";
    for (name, launch) in LAUNCHERS {
        let dir = empty_dir(&format!("index-story-{name}"));
        fs::write(dir.join("a.story"), lossy).unwrap();
        fs::write(dir.join("b.story"), format!("expect all\n{lossy}")).unwrap();

        for (status, command, node, shown) in [
            (0, "trace a.story --bin hubcast", ">hubcast,", ">finished<"),
            (0, "trace a.story --bin flood", ">flood,", ">finished<"),
            (0, "trace b.story --bin hubcast", ">hubcast,", ">PASS<"),
            (1, "trace b.story --bin flood", ">flood,", ">FAIL<"),
        ] {
            run_command(status, launch(&dir, command));
            let link = format!(">{command}<");
            let row = &fetch_rows(&dir, launch)[0];
            row.assert_contains_all(&[link.as_str(), node, shown]);
            row.assert_lacks("data-label=\"Max latency");
        }
    }
}

#[test]
fn a_rejected_command_leaves_the_previous_entry_alone() {
    let dir = empty_dir("index-rejected");
    run_command(0, testbed(&dir, "trace -w g-counter"));
    let before = fetch_rows(&dir, testbed);
    run_command(2, testbed(&dir, "trace --bin ./missing"));
    assert_eq!(fetch_rows(&dir, testbed), before);
}

#[test]
fn an_empty_list_suggests_the_program_that_the_user_typed() {
    let mut command = testbed(&empty_dir("index-empty"), "serve -p 0");
    command.env("RUN_SH", "../src/run.sh");
    fetch_index(command).assert_contains_all(&["target/runs/", ">../src/run.sh test -w echo<"]);
}

#[test]
fn the_runs_of_one_challenges_command_are_listed_in_their_order() {
    for (name, launch) in LAUNCHERS {
        let dir = empty_dir(&format!("index-challenges-{name}"));
        run_command(0, launch(&dir, "challenges 1 3a --virtual --jobs 1"));

        let rows = fetch_rows(&dir, launch);
        rows[0].assert_contains(">challenges --only 1<");
        rows[1].assert_contains(">challenges --only 3a<");
    }
}
