//! Follows the chapters' recipes. Each must pass where its tempting misreading fails.

use std::fs;
use std::path::PathBuf;

use crate::pages::{code_blocks, read};
use crate::processes::{
    broadcast, clean_command, empty_dir, init, output, read_request, require, run_with_input,
    trace_story, write_program,
};
use crate::programs::{PROGRAMS, search_path};

/// Some text of a program, and its replacement.
type Edit<'a> = (&'a str, &'a str);

/// Writes one of the lesson's programs, with these edits, as `node.py`. Returns its new directory.
fn write_node(program: &str, edits: &[Edit<'_>]) -> PathBuf {
    let mut text = read(&format!("{PROGRAMS}/{program}"));
    for (old, new) in edits {
        assert_eq!(text.matches(old).count(), 1, "occurrences of {old}");
        text = text.replace(old, new);
    }

    let dir = empty_dir(&format!("recipe-{program}"));
    write_program(&dir.join("node.py"), &text);
    dir
}

/// Traces a story whose lines are separated by semicolons, and returns one of the run's files.
fn record(program: &str, edits: &[Edit<'_>], story: &str, file: &str) -> String {
    let dir = write_node(program, edits);
    let mut trace = trace_story(&dir, story.replace("; ", "\n"), "--bin ./node.py");
    let printed = output(trace.env("PATH", search_path())).printed();
    fs::read_to_string(dir.join("target/runs/trace").join(file)).expect(&printed)
}

#[test]
#[ignore = "plays stories in real time: ./run.sh lesson"]
fn a_fresh_read_needs_a_value_that_the_key_has_never_held() {
    if !require("python3") {
        return;
    }

    let story = "nodes 2; seed 2; 0 read n1; 1000 add n1 2; 3000 end; expect all";
    let shared_key = [("key=me", "key='fresh'")];
    for (edits, expected) in [
        (&[][..], r#""verdict":"PASS""#),
        (&shared_key, "n0 returned 0 instead of 2"),
    ] {
        let results = record("13-counter.py", edits, story, "results.json");
        assert!(results.contains(expected), "{edits:?}: {results}");
    }
}

#[test]
#[ignore = "plays stories in real time: ./run.sh lesson"]
fn a_transaction_needs_one_number_and_its_writes_in_order() {
    if !require("python3") {
        return;
    }

    let story = "nodes 2; 0 cut n0; 0 txn n0 w 1 10 w 2 10 w 3 5 w 3 6; 0 txn n1 w 2 20 w 1 20; \
                 1000 heal; 4000 txn n1 r 1 r 2 r 3; 5000 end";
    let write = "entries[str(key)] = [number, me, value]";
    let numbered = format!("number += 1; {write}");
    let unless_tied = format!("if [number, me] > entries.get(str(key), [])[:2]: {write}");

    for (edits, [a, b, c]) in [
        (&[][..], [20, 20, 6]),
        // With a number for each write, half of each transaction wins.
        (&[("number += 1", ""), (write, &numbered)], [20, 10, 6]),
        // If only a higher number wins, a transaction cannot overwrite its own write.
        (&[(write, &unless_tied)], [20, 20, 5]),
    ] {
        let history = record("09-registers.py", edits, story, "history.jsonl");
        let reads = format!(r#"[["r",1,{a}],["r",2,{b}],["r",3,{c}]]"#);
        assert!(history.contains(&reads), "{edits:?}: {history}");
    }
}

#[test]
#[ignore = "needs Python: ./run.sh lesson"]
fn a_torn_line_must_be_cut_off_and_not_just_skipped() {
    if !require("python3") {
        return;
    }

    let page = read("src/lesson/08-waking-up.md");
    let blocks = code_blocks(&page);
    let cure = blocks.iter().find(|it| it.language == "diff").unwrap();
    let [old, new] = ['+', '-'].map(|other| {
        let lines = cure.lines.iter().filter(|line| !line.starts_with(other));
        String::from_iter(lines.map(|line| format!("        {}\n", &line[2..])))
    });

    let replay = "store(*json.loads(entry))";
    let skip = format!("try: {replay}\n            except ValueError: pass");
    for fragment in ["[", r#"["c1", 0, [1"#, r#"["c1", 0, [1]]"#] {
        assert!(read_after_tear((&old, &new), fragment).contains("[10, 11]"));
        assert!(read_after_tear((replay, &skip), fragment).contains("[10]"));
    }
}

/// Starts a node whose journal has 10 and then a `fragment`, and gives it 11. Returns its replies
/// to a read after a restart.
fn read_after_tear(edit: Edit<'_>, fragment: &str) -> String {
    let dir = write_node("08-journal.py", &[edit]);
    let journal = format!("[\"c1\", 0, [10]]\n{fragment}");
    fs::write(dir.join("n1.journal"), journal).unwrap();

    let run = |request: String| {
        let mut node = clean_command(dir.join("node.py"));
        node.current_dir(&dir).env("PATH", search_path());
        let exited = run_with_input(node, init("n1") + &request);
        exited.with_status(0).stdout
    };
    assert!(run(broadcast(2, 11)).contains("broadcast_ok"));
    run(read_request(2))
}
