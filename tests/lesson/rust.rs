//! Builds the lesson's Rust programs as `hubcast examples` writes them, and runs the shell commands
//! of the pages that lead to the star.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::json::lesson_json::{Json, parse, string};
use crate::pages::{code_blocks, read};
use crate::processes::files::list_visible;
use crate::processes::{
    broadcast, empty_dir, init, installed, output, read_request, run_command, run_with_input, shell,
};
use crate::text::Text;

/// Returns the lesson's `rustc` command, with warnings as errors and these options.
pub fn compiler(options: &[&str]) -> Command {
    let mut rustc = Command::new("rustc");
    rustc.args(["--edition", "2024", "-D", "warnings"]);
    rustc.args(options);
    rustc
}

/// Returns a new directory with the files that a reader gets.
pub fn write_examples(name: &str) -> PathBuf {
    let dir = empty_dir(&format!("examples/{name}"));
    run_command(0, installed(&dir, "examples ."));
    dir
}

#[test]
fn the_rust_programs_compile_without_warnings() {
    let dir = write_examples("warnings");
    let mut programs = list_visible(dir.clone());
    programs.retain(|path| path.extension() == Some("rs".as_ref()) && !path.ends_with("json.rs"));
    assert!(programs.len() >= 10, "too few programs: {programs:?}");

    // Generating code would take many times as long. The long tests do that.
    for program in programs {
        let mut rustc = compiler(&["--emit", "metadata"]);
        run_command(0, rustc.arg(program).current_dir(&dir));
    }
}

#[test]
#[ignore = "compiles Rust: ./run.sh lesson"]
fn the_poll_node_joins_long_lines_and_reads_an_unfinished_last_one() {
    let dir = write_examples("long-line");
    run_command(0, compiler(&["underneath-3-poll.rs"]).current_dir(&dir));

    // Reads of a power of two in size end within these three-byte characters.
    let value = format!("\"{}\"", "€".repeat(100_000));
    let input = init("n1") + &broadcast(2, 777).replace("777", &value) + &read_request(3);
    let node = Command::new(dir.join("underneath-3-poll"));
    let replies = run_with_input(node, input.trim_end().to_owned())
        .with_status(0)
        .stdout;
    assert_eq!(replies.lines().count(), 3);
    assert!(replies.contains(&format!(r#""messages":[{value}]"#)));
}

#[test]
#[ignore = "compiles Rust: ./run.sh lesson"]
fn a_misspelt_key_is_blamed_on_the_readers_line() {
    let dir = write_examples("misspelt");
    let source = read("src/lesson/programs/underneath-5-offsets.rs");
    let delta =
        r#"{"src":"n0","dest":"n1","body":{"type":"delta","offset":0,"values":[],"ack":0}}"#;
    let init = r#"{"src":"c1","body":{"type":"init","node_id":"n1","node_ids":["n0","n1"]}}"#;

    for key in ["node_id", "node_ids", "offset"] {
        let lookup = format!("body[\"{key}\"]");
        let line = 1 + source.lines().position(|it| it.contains(&lookup)).unwrap();
        let misspelt = source.replace(&lookup, "body[\"oops\"]");
        std::fs::write(dir.join("mine.rs"), misspelt).unwrap();
        run_command(0, compiler(&["mine.rs"]).current_dir(&dir));

        let node = Command::new(dir.join("mine"));
        let stderr = run_with_input(node, format!("{init}\n{delta}\n")).stderr;
        stderr.assert_contains(&format!("panicked at mine.rs:{line}:"));
    }
}

/// Plays the built-in story, and returns the recorded events.
fn trace(dir: &Path, program: &str) -> Vec<Json> {
    run_command(0, installed(dir, &format!("trace --bin {program}")));
    let recording = std::fs::read_to_string(dir.join("store/trace/latest/messages.jsonl")).unwrap();
    recording.lines().map(|line| parse(line).unwrap()).collect()
}

/// The offset, values and ack of each message between nodes since the story began, by link.
fn group_by_link(events: &[Json]) -> BTreeMap<String, Vec<[String; 3]>> {
    let mut links = BTreeMap::<_, Vec<_>>::new();
    for event in events
        .iter()
        .skip_while(|it| it["event"] != string("begin"))
    {
        let (message, body) = (&event["message"], &event["message"]["body"]);
        let link = format!("{} {}", message["src"], message["dest"]);
        let fields = ["offset", "values", "ack"].map(|field| body[field].to_string());

        if link.matches("\"n").count() == 2 {
            links.entry(link).or_default().push(fields);
        }
    }
    links
}

/// Whether stalls can have changed the story's messages. Its closest race is between the value
/// that reaches the hub at 120 ms and the flush at 190 ms.
fn may_stalls_matter(events: &[Json]) -> bool {
    let stalls = events.iter().filter(|it| it["event"] == string("stall"));
    let stalled_us: usize = stalls.map(|stall| stall["length"].count()).sum();
    stalled_us >= 70_000
}

/// CI runs this beside no other test, because an ack must beat a retransmission by 200 ms.
mod run_alone {
    use super::*;

    /// The README shows the star in this story, and `outputs.rs` checks that.
    #[test]
    #[ignore = "compiles Rust, and plays a story in real time: ./run.sh lesson"]
    fn the_last_node_sends_the_readmes_offsets_values_and_acks() {
        let dir = write_examples("offsets");
        run_command(0, compiler(&["underneath-5-offsets.rs"]).current_dir(&dir));

        let expected = group_by_link(&trace(&dir, "star"));
        assert_eq!(expected.len(), 4, "both leaves should talk with the hub");

        // This node runs in real time. A mismatch that stalls can explain gets up to two more runs.
        let mut events = trace(&dir, "./underneath-5-offsets");
        for _ in 0..2 {
            if group_by_link(&events) != expected && may_stalls_matter(&events) {
                events = trace(&dir, "./underneath-5-offsets");
            }
        }
        assert_eq!(group_by_link(&events), expected);
    }
}

#[test]
#[ignore = "compiles Rust, and waits: ./run.sh lesson"]
fn the_shell_commands_print_what_the_pages_show() {
    let count = check_shell_blocks("underneath") + check_shell_blocks("the-poll-loop");
    assert!(count >= 6, "expected at least 6 outputs, got {count}");
}

/// Runs the commands above each of a page's `shell` blocks, in order and in a fresh directory, and
/// counts them. A block shows consecutive lines of stdout and stderr, as a terminal would.
fn check_shell_blocks(name: &str) -> usize {
    let dir = write_examples(name);
    let page = read(&format!("src/lesson/{name}.md"));
    let blocks = code_blocks(&page);

    let mut count = 0;
    for (commands, shown) in blocks.iter().zip(&blocks[1..]) {
        if shown.line_above != "<!-- shell -->" {
            continue;
        }
        assert_eq!(commands.language, "sh", "line {}", commands.start);

        // One node overflows its stack, and needn't leave a core file.
        let script = format!("ulimit -c 0; exec 2>&1\n{}", commands.lines.join("\n"));
        let printed = output(shell(&script, "sh").current_dir(&dir)).stdout;
        printed.assert_contains(&shown.lines.join("\n"));
        count += 1;
    }
    count
}
