//! Patches that plant a bug in a copy of the source. None of this ships in the product.

#[path = "../files.rs"]
pub mod files;
mod mechanisms;

pub use crate::patch::Patch;
pub use mechanisms::MECHANISMS;

use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use hubcast::json::Json;

/// The memory limit for a patched program, in KiB. The compiler needs less than half of it.
const MAX_MEMORY: u64 = 8_000_000;

/// The exit status of a command that was rejected, and so has tested nothing.
pub const USAGE_ERROR: i32 = 2;

pub fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// Returns the patches whose names contain the argument to `./run.sh mutants` or `./run.sh
/// ablation`. If there are none, lists all names and exits.
pub fn selected<T>(
    all: impl Iterator<Item = T>,
    patch: impl Fn(&T) -> &Patch,
) -> impl Iterator<Item = T> {
    let part = std::env::var("MUTANT").unwrap_or_default();
    let all: Vec<T> = all.collect();
    let names: Vec<_> = all.iter().map(|item| patch(item).name).collect();
    if !names.iter().any(|name| name.contains(&part)) {
        eprintln!("no mutant has '{part}' in its name; there are");
        names.iter().for_each(|name| eprintln!("  {name}"));
        std::process::exit(2);
    }
    all.into_iter()
        .filter(move |item| patch(item).name.contains(&part))
}

/// How a torture test failed.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TortureFailure {
    /// The first run that failed, counting from 1. `None` if a signal ended the whole process.
    pub run: Option<u32>,
    pub reason: String,
}

impl TortureFailure {
    /// Parses a verdict such as `FAIL: run 7 of 2000, seed 7: at 1.2 s: why`.
    fn parse(line: &str) -> Option<TortureFailure> {
        let (run, _) = line.strip_prefix("FAIL: run ")?.split_once(' ')?;
        Some(TortureFailure {
            run: Some(run.parse().ok()?),
            reason: line.splitn(4, ": ").last()?.to_owned(),
        })
    }
}

/// A copy of the source, with its own target directory.
pub struct Copy {
    pub dir: PathBuf,
}

impl Copy {
    /// Makes a fresh copy in `target/NAME`.
    pub fn new(name: &str) -> Copy {
        let dir = root().join("target").join(name);
        // The copy runs its own tests, and the unit tests include helpers from `tests/support`.
        for part in ["src", "tests"] {
            let _ = std::fs::remove_dir_all(dir.join(part));
            copy_dir(&root().join(part), &dir.join(part));
        }
        std::fs::copy(root().join("Cargo.toml"), dir.join("Cargo.toml")).unwrap();
        Copy { dir }
    }

    /// Calls `action` with the patch applied, then reverts it.
    pub fn with<T>(&self, patch: &Patch, action: impl FnOnce(&Copy) -> T) -> T {
        let path = self.dir.join(patch.file);
        let right = std::fs::read_to_string(&path).expect(patch.file);
        patch.apply_to_file(&path);

        let result = action(self);
        std::fs::write(&path, right).expect(patch.file);
        result
    }

    /// Returns a command that runs a program in the copy. A bug may leak without bound, so memory
    /// is limited where the system allows it.
    pub fn run(&self, program: &Path) -> Command {
        let limit = format!("ulimit -v {MAX_MEMORY}");
        let limited = format!("({limit}) 2>/dev/null && {limit}; exec \"$0\" \"$@\"");
        let mut command = Command::new("sh");
        command.args(["-c", &limited]).arg(program);
        command.current_dir(&self.dir);
        command
    }

    /// Runs a cargo command that builds one executable. Returns its path, or the compiler's errors.
    pub fn build(&self, command: &[&str]) -> Result<PathBuf, String> {
        let mut cargo = self.run(Path::new(env!("CARGO")));
        cargo.args(command);
        cargo.args(["--offline", "--quiet", "--target-dir", "target"]);
        cargo.args(["--message-format", "json-render-diagnostics"]);
        // Small codegen units keep the rebuild after a one-line patch short.
        cargo.env("CARGO_INCREMENTAL", "1");
        cargo.env("CARGO_PROFILE_DEV_CODEGEN_UNITS", "1024");
        cargo.env("CARGO_PROFILE_QUICK_CODEGEN_UNITS", "1024");
        let output = cargo.output().unwrap();
        if !output.status.success() {
            let errors = String::from_utf8_lossy(&output.stderr);
            return Err(format!("it does not compile:\n{errors}"));
        }
        // An integration test also builds the programs, in no particular order.
        let is_test = Json::Bool(command[0] == "test");
        let stdout = String::from_utf8_lossy(&output.stdout);
        let path = stdout.lines().find_map(|line| {
            let artifact = Json::parse(line.as_bytes()).ok()?;
            let is_wanted = artifact.get("profile")?.get("test")? == &is_test;
            let path = artifact.get("executable")?.as_str()?;
            is_wanted.then(|| PathBuf::from(path))
        });
        Ok(path.unwrap())
    }

    /// Builds the testbed. Returns its path, or the compiler's errors.
    pub fn testbed(&self) -> Result<PathBuf, String> {
        self.build(&["build", "--bin", "testbed"])
    }

    /// Runs `testbed ARGS`. A command that is rejected, or stops before it names its node, is an
    /// error, because it says nothing about the patch.
    pub fn run_testbed(&self, testbed: &Path, args: &[&str]) -> Result<Output, String> {
        let output = self.run(testbed).args(args).output().unwrap();
        if output.status.code() == Some(USAGE_ERROR) || output.stdout.is_empty() {
            let command = args.join(" ");
            return Err(format!("`{command}` tested nothing {}", describe(&output)));
        }
        Ok(output)
    }

    /// Gives the full node `runs` torture runs. Returns the first failure, or an error if there is
    /// no verdict.
    pub fn torture_test(
        &self,
        testbed: &Path,
        runs: u32,
    ) -> Result<Option<TortureFailure>, String> {
        let args = format!("torture --bin hubcast --runs {runs} --seed 1");
        let output = self.run_testbed(testbed, &Vec::from_iter(args.split(' ')))?;

        let stdout = String::from_utf8_lossy(&output.stdout);
        let failure = stdout.lines().find_map(TortureFailure::parse);
        match output.status.code() {
            Some(0) if stdout.contains("\nPASS: ") => Ok(None),
            Some(1) if failure.is_some() => Ok(failure),
            // A bug may overflow the stack, or use up the memory.
            None => Ok(Some(TortureFailure {
                run: None,
                reason: output.status.to_string(),
            })),
            Some(_) => Err(format!("`{args}` gave no verdict {}", describe(&output))),
        }
    }
}

/// A process's exit status and errors, for the end of a sentence.
fn describe(output: &Output) -> String {
    let errors = String::from_utf8_lossy(&output.stderr);
    format!("({}):\n{errors}", output.status)
}

fn copy_dir(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for path in files::list_visible(from) {
        let target = to.join(path.file_name().unwrap());
        if path.is_dir() {
            copy_dir(&path, &target);
        } else {
            std::fs::copy(&path, &target).unwrap();
        }
    }
}
