//! How text from nodes and stories is quoted.

use std::fs;
use std::os::unix::process::CommandExt;

use crate::processes::{empty_dir, shell_node, testbed};
use crate::text::Text;
use crate::{run, run_command, write_script};

fn assert_plain(text: &str, expected: &str) {
    text.assert_contains(expected);
    assert!(
        !text.contains(['\x1b', '\x07']) && !text.contains("[31m"),
        "{text:?}"
    );
}

#[test]
fn say_is_printed_in_full_and_without_control_codes() {
    let story = "nodes 2\n0 say \x1b[31mChallenge\x07 #3b # comment\n0 broadcast n1 11\n";
    for (extra_step, option) in [("", ""), ("900 read n0", ""), ("", "--bin star")] {
        let dir = empty_dir("say");
        fs::write(dir.join("my.story"), story.to_owned() + extra_step).unwrap();
        let (stdout, _) = run_command(0, testbed(&dir, &format!("trace my.story {option}")));
        assert_plain(&stdout, "Challenge #3b\n");
        let has_picture = extra_step.is_empty() && option.is_empty();
        for file in ["report.html"]
            .into_iter()
            .chain(has_picture.then_some("story.svg"))
        {
            let text = fs::read_to_string(dir.join("target/runs/trace").join(file));
            assert_plain(&text.unwrap(), "Challenge #3b");
        }
    }
}

#[test]
fn crashes_and_malformed_lines_are_quoted_without_control_codes() {
    for (name, redirection) in [("red-crash", ">&2; exit 1"), ("red-line", "; cat")] {
        let script = format!(r"printf '\033[31mno\033[0m luck\007\n' {redirection}");
        let node = write_script(name, &script);
        let args = format!("test -w echo --node-count 1 --log-stderr --bin {node}");
        assert_plain(&run(1, name, &args).1, "no luck");
    }
}

#[test]
fn an_error_reply_is_quoted_without_control_codes() {
    let reply = r#"*) body='"type":"error","code":13,"text":"\u001b[31mno\u001b[0m luck"' ;;"#;
    let node = write_script("red-error", &shell_node(reply));
    let args = format!("test -w echo --node-count 1 --time-limit 1 --bin {node}");
    assert_plain(&run(1, "red-error", &args).0, "no luck");
}

#[test]
fn file_names_and_stderr_are_never_rewritten() {
    let dir = empty_dir("verbatim");
    let run = |status, args: &str| {
        let mut command = testbed(&dir, args);
        command.arg0("hubcast");
        run_command(status, command).1
    };
    for name in ["./run.sh", "old/target/release/star"] {
        let stderr = run(2, &format!("test -w echo --bin {name}"));
        stderr.assert_contains(&format!("program at {name}"));
    }
    let script = "echo \"no ./run.sh or target/release/flood in $(pwd -P)\" >&2; exit 3";
    let node = write_script("verbatim", script);
    let stderr = run(1, &format!("test -w echo --node-count 1 --bin {node}"));
    let directory = dir.join("store/latest").canonicalize().unwrap();
    let line = format!(
        "no ./run.sh or target/release/flood in {}",
        directory.display()
    );
    stderr.assert_contains(&line);
    stderr.assert_contains("report: store/latest/");
    run(2, "jump").assert_contains("; hubcast help lists");
}
