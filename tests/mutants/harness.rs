//! Only a test that has run and failed counts as a catch.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::catchers::{Catch, Tier, first_failure};
use crate::patched::Copy;

/// A stand-in for a copy of the source.
fn empty_copy(name: &str) -> Copy {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("mutants");
    let dir = dir.join(name);
    fs::create_dir_all(&dir).unwrap();
    Copy { dir }
}

/// Writes a script in a child process, so that no other test's child inherits the open file.
fn write_stub(copy: &Copy, script: &str) -> PathBuf {
    let path = copy.dir.join("stub");
    let mut write = Command::new("sh");
    write.args([
        "-c",
        r#"printf '#!/bin/sh\n%s\n' "$1" >"$0" && chmod 755 "$0""#,
    ]);
    assert!(write.arg(&path).arg(script).status().unwrap().success());
    path
}

#[test]
fn the_testbed_accepts_the_torture_command() {
    let copy = empty_copy("accepted");
    let testbed = Path::new(env!("CARGO_BIN_EXE_testbed"));
    assert_eq!(copy.torture_test(testbed, 1), Ok(None));

    let rejected = copy.torture_test(testbed, 0);
    assert!(rejected.is_err(), "--runs 0 is no catch: {rejected:?}");
}

#[test]
fn torture_catches_a_mutant_only_by_a_failed_run_or_a_crash() {
    let copy = empty_copy("torture");
    let torture = |script: &str| copy.torture_test(&write_stub(&copy, script), 9);
    let fail = "echo 'FAIL: run 7 of 9, seed 7: at 1.2 s: why'";

    let failure = torture(&format!("{fail}; exit 1")).unwrap().unwrap();
    assert_eq!((failure.run, &*failure.reason), (Some(7), "why"));
    let crash = torture("echo node: hubcast; kill -KILL $$");
    assert_eq!(crash.unwrap().unwrap().run, None);

    for script in [
        "exit 0",
        "exit 1",
        "kill -KILL $$",
        "echo node: hubcast",
        "echo node: hubcast; exit 1",
        &format!("{fail}; exit 2"),
    ] {
        assert!(torture(script).is_err(), "`{script}` should be an error");
    }
}

#[test]
fn a_test_binary_catches_a_mutant_only_if_it_runs_the_tests() {
    let copy = empty_copy("tests");
    let test = |binary: &Path, name: &str| {
        first_failure(&copy, &[], Tier::Everyday, binary, &[name.to_owned()])
    };

    let this_binary = std::env::current_exe().unwrap();
    let passing = "every_demo_command_has_a_mutant";
    assert_eq!(test(&this_binary, passing), Ok(None));
    for name in ["no_such_test", "--no-such-option"] {
        assert!(test(&this_binary, name).is_err(), "{name} runs no test");
    }

    let end_with = |script: &str| {
        let stub = write_stub(&copy, &format!("echo running 1 test; {script}"));
        test(&stub, "one")
    };
    let failed = end_with("echo test one ... FAILED");
    assert!(matches!(failed, Ok(Some(Catch::Test(..)))), "{failed:?}");
    let crashed = end_with("kill -KILL $$");
    assert!(matches!(crashed, Ok(Some(Catch::Crash(..)))), "{crashed:?}");
    assert!(end_with("exit 2").is_err());
}
