//! Runs one job, checks it, and writes its report and its page.

use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use super::{comparison, is_interactive, maelstrom, open_folder, own_program};
use super::{print, print_error, programs_on_path};
use crate::args::{caller, lookalikes};
use crate::nodes::processes::{Processes, build_hint};
use crate::nodes::{Failure, describe_path, log_warnings, signals};
use crate::recording::cleanup::{self, NodeFiles};
use crate::recording::writer::Recording;
use crate::run::options::{self, Job, Options};
use crate::run::result::RunResult;
use crate::run::{run, run_virtual};
use crate::show::maelstrom::{INVALID, last_line};
use crate::show::report::Layout;
use crate::show::{self, page, settings};
use crate::store::RunFolder;
use crate::store::listing::{Listed, describe_program};
use crate::terminal::Style;

/// Runs a job, with `--test-count` several times, and prints the reports. Returns whether to exit
/// with status 0. As in Jepsen, no run follows one that fails.
///
/// # Errors
///
/// [`Failure`] if a run ends without a report.
pub fn main(options: &Options) -> Result<bool, Failure> {
    let options = with_maelstrom(options.clone())?;
    for name in &options.without_effect {
        print(&format!(
            "{name} has no effect: the nodes are processes of this machine\n"
        ));
    }
    if !options.words.is_empty() {
        print(&lookalikes::describe_words(options::HELP, &options.words));
    }
    let runs = options.test_count;
    for index in 0..runs {
        if runs > 1 {
            let space = if index > 0 { "\n" } else { "" };
            print(&format!("{space}run {} of {runs}\n", index + 1));
        }
        if !run_once(&options.nth_run(index), index + 1 == runs)? {
            return Ok(false);
        }
    }
    Ok(true)
}

fn run_once(options: &Options, is_last: bool) -> Result<bool, Failure> {
    let layout = Layout::for_stdout(options);
    print(&settings::headline(options, layout));
    if !options.virtual_time {
        // If the program's path is wrong, this fails before a folder is created.
        find_node(options)?;
    }
    let old_journals = warn_of_old_journals(options, layout).unwrap_or_default();
    print(&old_journals);
    let folder = match options.maelstrom {
        true => open_folder("maelstrom", "maelstrom")?,
        false => open_folder(&options.folder(), options.workload.name())?,
    };
    let result = match carry_out(options, &folder) {
        Ok(result) => result,
        Err(failure) => return report_abort(options, failure, &folder.path, &old_journals),
    };
    if let Some(table) = comparison::table(&result, &folder.path.join(cleanup::COMPARISON))? {
        print(&format!("{table}\n"));
    }
    let text = report(&result, &folder.path, layout);
    if is_last || !result.exits_successfully() {
        print(&shorten_paths(&text, &folder.path));
    } else {
        // The next run is about to move `store/latest`.
        print(&text);
    }
    if !result.exits_successfully() {
        print(&old_journals);
    }
    if options.job == Job::Test {
        if caller::is_maelstrom() {
            // Maelstrom prints its results map, and scripts read figures from it.
            let path = maelstrom::results_path(options, &folder.path);
            print(&format!("\n{}\n", std::fs::read_to_string(path)?));
        }
        // Scripts look for Maelstrom's verdict on the last line.
        print(&format!("\n{}\n", last_line(&result)));
    }
    Ok(result.exits_successfully())
}

/// Returns a warning if the nodes will find journals in the user's `--data-dir`. The checkers assume
/// that nodes start empty.
fn warn_of_old_journals(options: &Options, layout: Layout) -> Option<String> {
    let directory = Path::new(options.given_data_dir()?);
    let has_journal = |node: &String| directory.join(format!("{node}.journal")).exists();
    // Virtual nodes keep their journals in memory.
    (!options.virtual_time && options.node_ids().iter().any(has_journal)).then(|| {
        let text = format!(
            "{} holds journals from an earlier run. The checker takes their data for mistakes; \
             use an empty --data-dir for each run",
            caller::quote_path(directory)
        );
        layout.labeled(Style::Warning, "warning", &text)
    })
}

/// Reports a run that a node ended early as a failed run, followed by a `warning`. Any other failure is passed on.
fn report_abort(
    options: &Options,
    failure: Failure,
    folder: &Path,
    warning: &str,
) -> Result<bool, Failure> {
    let layout = Layout::for_stdout(options);
    let (Some(node), None) = (failure.node, signals::signal_received()) else {
        return Err(failure);
    };
    let summary = format!("{} aborted the run", options.node_ids()[node]);
    print(&layout.labeled(Style::Fail, "FAIL", &summary));
    print_error(&shorten_paths(&failure.text, folder));
    print(warning);
    if options.job == Job::Test {
        print(&format!("\n{INVALID}\n"));
    }
    Ok(false)
}

/// Replaces the run's timestamped directory in `text` with `store/latest`, if that link leads there.
/// Absolute paths stay as they are: those are what a node knows, and its words may be in `text`.
pub fn shorten_paths(text: &str, folder: &Path) -> String {
    let latest = caller::runs_folder().join("latest");
    match (latest.canonicalize(), folder.canonicalize()) {
        (Ok(target), Ok(own)) if target == own => {
            let folder = folder.to_string_lossy();
            text.split_inclusive(char::is_whitespace)
                .map(|word| match word.strip_prefix(&*folder) {
                    Some(rest) => format!("{}{rest}", latest.display()),
                    None => word.to_owned(),
                })
                .collect()
        }
        _ => text.to_owned(),
    }
}

/// Returns the options, with a run on the real Maelstrom if the variable `MAELSTROM` is set.
///
/// # Errors
///
/// [`Failure`] if the run is on Maelstrom and has options that it does not know.
pub fn with_maelstrom(mut options: Options) -> Result<Options, Failure> {
    options.maelstrom |= !options.virtual_time && maelstrom::is_set();
    if options.maelstrom {
        maelstrom::check_options(&options)?;
    }
    Ok(options)
}

/// Carries out a run with its files in `folder`, and lists it among the other runs.
pub fn carry_out(options: &Options, folder: &RunFolder) -> Result<RunResult, Failure> {
    let result = carry_out_in(options, &folder.path);
    let verdict = result
        .as_ref()
        .map_or("FAIL", |result| result.outcome().label());
    let listed = Listed {
        verdict: verdict.into(),
        program: describe_program(options.bin.as_deref()),
    };
    let linked = folder.link_page("", &listed);
    let result = result?;
    linked.map(|()| result)
}

/// Carries out a run with its files in `folder`, without listing it among the other runs.
pub fn carry_out_in(options: &Options, folder: &Path) -> Result<RunResult, Failure> {
    let mut options = options.clone();
    if options.maelstrom {
        return run_on_maelstrom(options, folder);
    }
    // If the program's path is wrong, this fails before the files of the last run are deleted.
    let program = match options.virtual_time {
        true => PathBuf::new(),
        false => find_node(&options)?,
    };
    let mut recording = Recording::create(folder)?;
    recording.has_values = !options.steps.is_empty();
    if options.needs_data_dir() {
        options.data_dir = Some(folder.join("data").display().to_string());
    }
    let options = &options;
    // The progress line would overwrite other lines.
    let show_progress = is_interactive(&io::stderr()) && !options.logs_to_stderr();
    let (mut result, recording) = if options.virtual_time {
        run_virtual(options, recording, Some(folder), show_progress)?
    } else {
        super::handle_signals();
        let _node_files = NodeFiles::watch(folder);
        let mut nodes = start_nodes(options, &program, folder)?;
        let finished = run(options, &mut nodes, recording, show_progress).map_err(|failure| {
            // Scripts show the end of this log. There are no results, as in Maelstrom.
            let _ = std::fs::write(folder.join("jepsen.log"), format!("{failure}\n"));
            // The page shows the run until the failure.
            let page = page::write_failure(options, &failure.text, folder);
            match (page, failure.node) {
                (Ok(()), Some(_)) => Failure {
                    text: format!("{failure}\nreport: {}", report_page(folder)),
                    ..failure
                },
                _ => failure,
            }
        })?;
        nodes.stop();
        finished
    };
    let warnings = log_warnings(folder, &options.node_ids());
    result.verdict.warnings.extend(warnings);
    recording.write_file("results.json", &format!("{}\n", result.to_json()))?;
    page::write(&result, folder)?;
    show::maelstrom::write(&result, &report(&result, folder, Layout::FILE), folder)?;
    match signals::signal_received() {
        Some(number) => Err(Failure::new(format!("interrupted by signal {number}"))),
        None => Ok(result),
    }
}

/// Starts the nodes of a run as processes of `program`, with their logs in `folder`.
pub fn start_nodes(options: &Options, program: &Path, folder: &Path) -> Result<Processes, Failure> {
    let (ids, args) = (options.node_ids(), options.program_args());
    Processes::start(&ids, program, args, folder, options.log_stderr)
}

/// The report, followed by where to find the run's files.
fn report(result: &RunResult, folder: &Path, layout: Layout) -> String {
    let text = result.report(layout);
    if result.options.maelstrom {
        format!(
            "{text}Maelstrom's own files: {}/store/latest/\n",
            folder.display()
        )
    } else {
        format!("{text}report: {}\n", report_page(folder))
    }
}

/// The path of the run's page.
fn report_page(folder: &Path) -> String {
    folder.join("report.html").display().to_string()
}

/// Carries out a run on the real Maelstrom.
fn run_on_maelstrom(mut options: Options, folder: &Path) -> Result<RunResult, Failure> {
    // `./run.sh` reuses the run's directory, and Maelstrom deletes nothing.
    if options.needs_data_dir() {
        let data = folder.join("data");
        if data.is_symlink() {
            cleanup::move_aside(&data)?;
        }
        options.data_dir = Some(data.display().to_string());
        for node in options.node_ids() {
            cleanup::delete_journal(&data, &node);
        }
    }
    maelstrom::run(&options, &find_node(&options)?, folder)
}

/// Where a shell would find a program with this name, or with the first word of it. Like Maelstrom,
/// the testbed takes only paths.
fn path_hint(name: &Path) -> Option<String> {
    let find = |name: &str| Some(caller::quote_path(programs_on_path(name.as_ref()).first()?));
    let name = name.to_string_lossy();
    match name.split_once(' ') {
        // Nodes start in the run's directory, where these tools find no project.
        Some((tool @ ("go" | "cargo"), args)) if args.starts_with("run") => Some(format!(
            "; compile the node with `{tool} build`, and pass the binary to --bin"
        )),
        // `--bin "python3 node.py"` is one word.
        Some((program, args)) => find(program)
            .map(|path| format!("; the arguments follow the program: --bin {path} {args}")),
        None if name.contains('/') => None,
        None => find(&name).map(|path| format!("; --bin needs a path, such as {path}")),
    }
}

/// The file to start for a run. Where the user has no such file, `flood` and `star` are the ones
/// beside hubcast.
pub fn find_node(options: &Options) -> Result<PathBuf, Failure> {
    let bin = options.bin.as_ref();
    match bin.filter(|bin| bin.is_built_in() && !bin.exists()) {
        Some(bin) => {
            let name = bin.file_name().unwrap_or_default();
            find_program(Some(&own_program()?.with_file_name(name)))
        }
        None => find_program(options.bin.as_deref()),
    }
}

/// The node's program: `--bin`, or `hubcast` next to the testbed itself. A link stays a link, because
/// a program with several names may look at the one by which it was called.
///
/// # Errors
///
/// [`Failure`] if the path does not exist, is a folder, or is not executable.
pub fn find_program(bin: Option<&Path>) -> Result<PathBuf, Failure> {
    let path = match bin {
        Some(path) => path.to_owned(),
        None => own_program()?,
    };
    let place = describe_path(&path);
    let no_program = |why: &str| Failure::usage(format!("no node program at {place}: {why}"));
    let metadata = std::fs::metadata(&path).map_err(|error| {
        no_program(&(error.to_string() + &path_hint(&path).unwrap_or_default()))
    })?;
    if metadata.is_dir() {
        return Err(no_program("it is a directory"));
    }
    if metadata.permissions().mode() & 0o111 == 0 {
        let hint = build_hint(&path);
        let chmod = "it is not executable; run chmod +x on it";
        return Err(no_program(hint.as_deref().unwrap_or(chmod)));
    }
    // The nodes run in a folder of their own.
    Ok(std::path::absolute(path)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::in_scratch_folder;

    #[test]
    fn a_link_keeps_its_name() {
        in_scratch_folder(|folder| {
            std::fs::create_dir_all(folder).expect("a folder");
            let link = folder.join("3a");
            std::os::unix::fs::symlink("/bin/sh", &link).expect("a link");
            assert_eq!(find_program(Some(&link)).expect("a program"), link);
        });
    }
}
