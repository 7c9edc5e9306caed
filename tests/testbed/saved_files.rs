//! Input in the encodings and line endings that editors, Windows and other tools produce.

use std::process::Command;

use crate::processes::*;
use crate::text::Text;

const STORY: &str = "nodes 3\nwarm\n0 broadcast n1 11\n5 say Hé, all\n";

/// Runs `testbed trace` on a file with these bytes.
fn trace(name: &str, story: impl AsRef<[u8]>) -> Exited {
    output(trace_story(&empty_dir(name), story, "--bin hubcast"))
}

/// Encodes text as UTF-16, with a byte-order mark.
fn utf16(text: &str) -> Vec<u8> {
    let marked = format!("\u{feff}{text}");
    marked.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn a_story_may_have_a_byte_order_mark_and_any_line_ending() {
    let expected = trace("plain", STORY).printed();
    expected.assert_contains("Hé, all");
    for (name, story) in [
        ("mark", format!("\u{feff}{STORY}")),
        ("crlf", STORY.replace('\n', "\r\n")),
        ("cr", STORY.replace('\n', "\r")),
    ] {
        assert_eq!(trace(name, story).printed(), expected);
    }
}

#[test]
fn a_file_in_another_encoding_must_be_saved_as_utf8() {
    let dir = empty_dir("encodings");
    let marked = utf16("nodes 3\r\n");
    let unmarked = &marked[2..];
    let big_endian = b"\0n\x000\0\n";
    let latin_1 = b"0 say H\xe9\n";

    for bytes in [&marked[..], unmarked, big_endian, latin_1] {
        std::fs::write(dir.join("saved"), bytes).unwrap();
        for args in ["trace saved", "efficient --virtual --nodes-file saved"] {
            let Exited { stdout, stderr, .. } = run_command(2, testbed(&dir, args));
            stderr.unwrapped().assert_contains("save the file as UTF-8");
            assert_eq!(stdout, "");
        }
    }

    let exited = trace("late-byte", b"nodes 3\n0 say H\xe9\n");
    exited.stderr.unwrapped().assert_contains("line 2 ");
}

#[test]
fn a_story_may_consist_only_of_settings() {
    let Exited { stdout, stderr, .. } = trace("settings", "nodes 3\n");
    assert_eq!(stderr, "");
    assert!(!stdout.is_empty());
}

#[test]
fn an_empty_story_is_rejected_with_a_reason() {
    let Exited { stdout, stderr, .. } = trace("empty", "");
    stderr.assert_contains("line 1: the story has no events");
    assert_eq!(stdout, "");
}

#[test]
fn a_node_accepts_byte_order_marks_and_crlf() {
    let init = init("n1");
    for input in [
        format!("\u{feff}{init}"),
        format!("\u{feff}{}", init.replace('\n', "\r\n")),
        // Concatenated files have several byte-order marks.
        format!("\u{feff}{init}\u{feff}\n\u{feff}"),
    ] {
        let Exited { stdout, stderr, .. } = run_with_input(hubcast(&[]), &*input);
        assert!(
            stdout.contains("init_ok"),
            "expected init_ok for the input {input:?}; the node logged: {stderr}"
        );
        stderr.assert_lacks("refused");
    }
}

#[test]
fn a_node_explains_why_it_cannot_parse_a_line() {
    let check = |input: Vec<u8>, cause: &str| {
        let Exited { stdout, stderr, .. } = run_with_input(hubcast(&[]), input);
        assert_eq!(stdout, "");
        stderr.assert_contains("event=refused");
        let lines = stderr.lines().filter(|line| line.contains("event=refused"));
        lines.for_each(|line| line.assert_contains(cause));
    };
    let init = init("n1");
    let indented = "{\n  \"src\": \"c1\"\n}\n";
    check(indented.into(), "a message must be one line");
    check(utf16(&init), "it contains NUL bytes and may be UTF-16");
    let bare_cr = init.repeat(2).replace('\n', "\r");
    check(bare_cr.into(), "its lines end in a bare CR");
    let curly = init.replacen('"', "\u{201c}", 1);
    check(curly.into(), "it uses curly quotes");
    for number in ["NaN", "Infinity", "-Infinity", "nan", "+Inf"] {
        let line = format!("{{\"body\":{{\"message\": {number}}}}}\n");
        check(line.into(), "JSON has no NaN or Infinity");
    }
}

#[test]
fn git_for_windows_preserves_line_endings_in_run_sh() {
    if !require("git") {
        return;
    }
    let dir = empty_dir("git");
    let git = |args: &str| {
        let settings = "-c user.name=a -c user.email=a@b -c core.autocrlf=true";
        let mut git = Command::new("git");
        // Ignore the user's own git settings.
        git.env("GIT_CONFIG_GLOBAL", "/dev/null").current_dir(&dir);
        run_command(0, git.args(settings.split(' ')).args(args.split(' ')));
    };
    git("init --quiet .");
    for name in [".gitattributes", "run.sh"] {
        std::fs::copy(root().join(name), dir.join(name)).unwrap();
    }
    git("add .");
    git("commit --quiet -m files");
    git("rm --quiet run.sh");
    git("checkout --quiet HEAD -- run.sh");
    let script = std::fs::read(dir.join("run.sh")).unwrap();
    assert!(!script.contains(&b'\r'));
}
