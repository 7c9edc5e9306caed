//! How text from nodes and stories is quoted.

use crate::*;

fn assert_plain(text: &str, expected: &str) {
    text.assert_contains(expected);
    for code in ["\x1b", "\x07", "[31m"] {
        text.assert_lacks(code);
    }
}

#[test]
fn say_is_printed_in_full_and_without_control_codes() {
    let story = "nodes 2\n0 say \x1b[31mChallenge\x07 #3b # comment\n0 broadcast n1 11\n";
    for (extra_step, node) in [("", "hubcast"), ("900 read n0", "hubcast"), ("", "star")] {
        let option = format!("--bin {node}");
        let command = trace_story(&empty_dir("say"), story.to_owned() + extra_step, &option);
        assert_plain(&run_command(0, command).stdout, "Challenge #3b\n");
        assert_plain(&read("say/target/runs/trace/report.html"), "Challenge #3b");
        if extra_step.is_empty() && node == "hubcast" {
            assert_plain(&read("say/target/runs/trace/story.svg"), "Challenge #3b");
        }
    }
}

#[test]
fn crashes_and_malformed_lines_are_quoted_without_control_codes() {
    for (name, redirection) in [("red-crash", ">&2; exit 1"), ("red-line", "; cat")] {
        let script = format!(r"printf '\033[31mno\033[0m luck\007\n' {redirection}");
        let args = "test -w echo --node-count 1 --log-stderr";
        assert_plain(&run_script(1, name, &script, args).stderr, "no luck");
    }
}

#[test]
fn an_error_reply_is_quoted_without_control_codes() {
    let reply = r#"*) body='"type":"error","code":13,"text":"\u001b[31mno\u001b[0m luck"' ;;"#;
    let stdout = run_script(1, "red-error", &shell_node(reply), TEST_ECHO).stdout;
    assert_plain(&stdout, "no luck");
}

#[test]
fn file_names_and_stderr_are_never_rewritten() {
    let dir = empty_dir("verbatim");
    let run = |status, args: &str| run_command(status, installed(&dir, args)).stderr;
    run(2, "test -w echo --bin ./run.sh").assert_contains("program at ./run.sh");
    let script = "echo \"no ./run.sh in $(pwd -P)\" >&2; exit 3";
    let node = write_node("verbatim", script);
    let stderr = run(1, &format!("test -w echo --node-count 1 --bin {node}"));
    let directory = dir.join("store/latest").canonicalize().unwrap();
    let line = "no ./run.sh in";
    stderr.assert_contains(&format!("{line} {}", directory.display()));
    stderr.assert_contains("\nlog: store/echo/");
    run(2, "jump").assert_contains("; hubcast help lists");
}
