//! A user's program is never replaced by a built-in node, whatever its name.

use crate::*;

const STORY: &str = "nodes 3\n0 broadcast n1 11\nexpect all\n";

#[test]
fn a_users_file_takes_precedence_over_a_built_in_node() {
    for bin in ["./flood", "flood", "bin/star", "./hubcast", "hubcast"] {
        let dir = empty_dir("own-program");
        let path = dir.join(bin);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        write_script(&path, "echo \"mine: [$*]\" >&2; exit 1 # --within-ms");
        fs::write(dir.join("a.story"), STORY).unwrap();
        for (command, expected) in [
            ("trace a.story", "mine: []"),
            ("test -w broadcast --time-limit 1", "mine: []"),
            ("efficient --virtual", "leave --virtual out"),
            ("challenges 3a --virtual", "leave --virtual out"),
        ] {
            let exited = output(testbed(&dir, &format!("{command} --bin {bin}")));
            assert_ne!(exited.status, Some(0));
            exited.printed().assert_contains(expected);
        }
    }
}

#[test]
fn only_documented_names_fall_back_to_a_built_in_node() {
    let dir = empty_dir("missing-program");
    let passes = |bin| output(trace_story(&dir, STORY, &format!("--bin {bin}"))).status == Some(0);
    assert!(passes("star"));
    assert!(!passes("./star") && !passes("nowhere/star"));
}

#[test]
fn a_directory_hides_a_built_in_node_only_if_it_has_programs() {
    let dir = empty_dir("star-directory");
    fs::create_dir(dir.join("star")).unwrap();
    fs::write(dir.join("star/json.rs"), "").unwrap();
    run_command(0, testbed(&dir, "trace --bin star"));

    write_script(&dir.join("star/3a"), "echo mine >&2; exit 1");
    let exited = run_command(1, testbed(&dir, "challenges 3a --bin star"));
    exited.printed().assert_contains("mine");
}

#[test]
fn passes_the_workload_to_a_hubcast_binary() {
    let dir = empty_dir("hubcast-as-bin");
    for node_args in ["", "-- --workload unique-ids"] {
        let bin = quote(env!("CARGO_BIN_EXE_hubcast"));
        let args = format!("test -w unique-ids --time-limit 1 --rate 20 --bin {bin} {node_args}");
        run_command(0, testbed(&dir, &args));
    }
}
