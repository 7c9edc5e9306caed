//! Counts the results in the output of test binaries.

use std::collections::BTreeMap;
use std::fmt;
use std::process::ExitStatus;

/// The results of some tests.
#[derive(Debug, Default)]
pub struct Tally {
    passed: usize,
    /// The number of tests marked `#[ignore]`.
    ignored: usize,
    /// The names of the tests that failed.
    failed: Vec<String>,
    /// The tests that lacked a tool, each with its reason.
    skipped: BTreeMap<String, String>,
}

impl Tally {
    /// Reads the output of the test binary `name`. If it fails without naming a test, as when it
    /// crashes, that counts as one failure.
    pub fn parse(name: &str, status: ExitStatus, stdout: &str, stderr: &str) -> Tally {
        let mut tally = Tally::default();
        for line in stdout.lines().filter(|it| it.starts_with("test result: ")) {
            tally.passed += number_before(" passed", line).unwrap_or_default();
            tally.ignored += number_before(" ignored", line).unwrap_or_default();
        }

        for notice in stderr.lines().filter_map(|it| it.strip_prefix("SKIPPED: ")) {
            let (test, reason) = notice.split_once(": ").unwrap_or((notice, ""));
            tally
                .skipped
                .insert(format!("{name} {test}"), reason.into());
        }
        // To the harness, a test that returns early has passed.
        tally.passed = tally.passed.saturating_sub(tally.skipped.len());

        if !status.success() {
            let (_, list) = stdout.rsplit_once("\nfailures:\n").unwrap_or_default();
            let tests = list.lines().map_while(|line| line.strip_prefix("    "));
            tally.failed = tests.map(|test| format!("{name} {test}")).collect();
            if tally.failed.is_empty() {
                tally.failed.push(format!("{name} ({status})"));
            }
        }
        tally
    }

    /// Adds the results of other tests.
    pub fn add(&mut self, other: Tally) {
        self.passed += other.passed;
        self.ignored += other.ignored;
        self.failed.extend(other.failed);
        self.skipped.extend(other.skipped);
    }

    /// Whether any test failed.
    pub fn has_failures(&self) -> bool {
        !self.failed.is_empty()
    }

    /// Whether no test ran.
    pub fn is_empty(&self) -> bool {
        self.passed == 0 && self.failed.is_empty() && self.skipped.is_empty()
    }

    /// Names the tests that did not pass, and ends with the total.
    pub fn summary(&self) -> String {
        let mut text = String::new();
        for (test, reason) in &self.skipped {
            text += &format!("SKIPPED {test}\n        {reason}\n");
        }
        for test in &self.failed {
            text += &format!("FAILED  {test}\n");
        }

        let verdict = if self.has_failures() {
            "FAIL"
        } else if self.is_empty() {
            "No test ran"
        } else {
            "PASS"
        };
        text + &match self.ignored {
            0 => format!("{verdict}: {self}\n"),
            count => format!("{verdict}: {self} ({count} long tests not run)\n"),
        }
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let failed = self.failed.len();
        let skipped = self.skipped.len();
        write!(
            f,
            "{} passed, {failed} failed, {skipped} skipped",
            self.passed
        )
    }
}

fn number_before(word: &str, line: &str) -> Option<usize> {
    let (before, _) = line.split_once(word)?;
    before.rsplit(' ').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::process::ExitStatusExt;

    #[test]
    fn the_total_names_failed_skipped_and_crashed_tests() {
        let passes = "test result: ok. 5 passed; 0 failed; 2 ignored; 0 measured\n";
        let skips = "SKIPPED: in_go: needs go\n";
        let mut total = Tally::parse("one", ExitStatus::default(), passes, skips);
        assert!(!total.has_failures());

        let fails = "\nfailures:\n\n---- link::gap stdout ----\n    output\n\n\
                     failures:\n    link::gap\n\ntest result: FAILED. 3 passed; 1 failed; 0 ignored\n";
        total.add(Tally::parse(
            "two",
            ExitStatus::from_raw(101 << 8),
            fails,
            "",
        ));
        total.add(Tally::parse("three", ExitStatus::from_raw(9), "", ""));

        assert_eq!(
            total.summary(),
            "SKIPPED one in_go\n        needs go\n\
             FAILED  two link::gap\n\
             FAILED  three (signal: 9 (SIGKILL))\n\
             FAIL: 7 passed, 2 failed, 1 skipped (2 long tests not run)\n"
        );
    }
}
