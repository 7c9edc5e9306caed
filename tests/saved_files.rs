//! Input in the encodings and line endings that editors, Windows and other tools produce.

use std::path::Path;
use std::process::Command;

#[path = "support/processes.rs"]
mod processes;
#[path = "support/text.rs"]
mod text;
use processes::{empty_dir, hubcast, init, run_with_input, testbed, text};
use text::Text;

const STORY: &str = "nodes 3\nwarm\n0 broadcast n1 11\n5 say Hé, all\n";

/// Runs `testbed trace` on a file with these bytes, and returns stdout and stderr.
fn trace(name: &str, story: &[u8]) -> [String; 2] {
    let dir = empty_dir(name);
    std::fs::write(dir.join("my.story"), story).unwrap();
    let output = testbed(&dir, "trace my.story").output().unwrap();
    [output.stdout, output.stderr].map(|bytes| text(&bytes))
}

#[test]
fn a_story_is_read_in_any_common_encoding() {
    let [expected, _] = trace("plain", STORY.as_bytes());
    expected.assert_contains("Hé, all");
    let utf16 = format!("\u{feff}{STORY}").replace('\n', "\r\n");
    let utf16 = utf16.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for (variant, bytes) in [
        ("mark", format!("\u{feff}{STORY}").into_bytes()),
        ("crlf", STORY.replace('\n', "\r\n").into_bytes()),
        ("cr", STORY.replace('\n', "\r").into_bytes()),
        ("utf16", utf16),
    ] {
        let [transcript, error] = trace(variant, &bytes);
        assert_eq!(transcript, expected, "{variant}: {error}");
    }
}

#[test]
fn a_story_may_consist_only_of_settings() {
    let [transcript, error] = trace("settings", b"nodes 3\n");
    assert!(!transcript.is_empty() && error.is_empty(), "{error}");
}

#[test]
fn an_invalid_story_is_rejected_with_a_reason() {
    for (variant, bytes, cause) in [
        ("empty", &b""[..], "line 1: the story has no events"),
        ("latin-1", b"0 say H\xe9\n", "line 1 is not UTF-8; save the"),
    ] {
        let [transcript, error] = trace(variant, bytes);
        assert!(
            transcript.is_empty() && error.contains(cause),
            "{variant}: {error}"
        );
    }
}

/// Runs a node on this input, and returns its replies and its log.
fn run_node(input: &[u8]) -> [String; 2] {
    let output = run_with_input(&mut hubcast(&[]), input);
    [output.stdout, output.stderr].map(|bytes| text(&bytes))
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
        let [replies, log] = run_node(input.as_bytes());
        assert!(replies.contains("init_ok"), "{input:?}: {log}");
        assert!(!log.contains("refused"), "{input:?}: {log}");
    }
}

#[test]
fn a_node_explains_why_it_cannot_parse_a_line() {
    let init = init("n1");
    let marked = format!("\u{feff}{init}");
    let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for (input, cause) in [
        (
            "{\n  \"src\": \"c1\"\n}\n".into(),
            "a message must be one line",
        ),
        (utf16, "it contains NUL bytes and may be UTF-16"),
        (
            format!("{init}{init}").replace('\n', "\r").into(),
            "its lines end in a bare CR",
        ),
        (
            init.replacen('"', "\u{201c}", 1).into(),
            "it uses curly quotes",
        ),
    ] {
        let [replies, log] = run_node(&input);
        assert!(replies.is_empty(), "{replies}");
        let lines = log.lines().filter(|line| line.contains("event=refused"));
        for line in lines.clone() {
            line.assert_contains(cause);
        }
        assert!(lines.count() > 0, "{cause}: {log}");
    }
}

#[test]
fn git_for_windows_preserves_line_endings_in_run_sh() {
    if !processes::require("git", "the test of line endings") {
        return;
    }
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let dir = empty_dir("git");
    let git = |args: &[&str]| {
        let mut git = Command::new("git");
        // Ignore the user's own git settings.
        git.env("GIT_CONFIG_GLOBAL", "/dev/null").args([
            "-c",
            "user.name=a",
            "-c",
            "user.email=a@b",
            "-c",
            "core.autocrlf=true",
        ]);
        git.args(args).current_dir(&dir).output()
    };
    git(&["init", "--quiet", "."]).expect("git should be installed");
    for name in [".gitattributes", "run.sh"] {
        std::fs::copy(root.join(name), dir.join(name)).unwrap();
    }
    for args in [
        &["add", "."][..],
        &["commit", "--quiet", "-m", "files"],
        &["rm", "--quiet", "run.sh"],
        &["checkout", "--quiet", "HEAD", "--", "run.sh"],
    ] {
        let output = git(args).expect("git should be installed");
        assert!(output.status.success(), "{args:?}: {output:?}");
    }
    let script = std::fs::read(dir.join("run.sh")).unwrap();
    assert!(!script.contains(&b'\r'));
}
