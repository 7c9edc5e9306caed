//! Runs a story on a few nodes, or traces an item from an earlier run.
//!
//! A story's transcript is printed and also saved as a report.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use hubcast::config::UsageError;
use hubcast::json::Json;
use hubcast::time::Instant;
use hubcast::workload::Name;

use super::play::{Source, saved_page};
use super::stories::{default_story, find_failed_item, items, read_story, story_options};
use super::story_ending::Ending;
use super::{job, maelstrom, open_run_dir, print};
use crate::explain::ExplainedRun;
use crate::explain::causes;
use crate::explain::causes::diagram::Sentence;
use crate::explain::causes::ending::{Findings, describe_failure, describe_read};
use crate::explain::causes::timeline::Exchanges;
use crate::explain::transcript::{self, Transcript, picture, star};
use crate::recording::cleanup;
use crate::recording::event::array_of;
use crate::recording::reader::{Files, Message, Operation, Party, Recorded};
use crate::report::store::RunDir;
use crate::report::store::entry::{Entry, Status};
use crate::report::summary::Layout;
use crate::run::result::Outcome;
use crate::sim::nodes::program::Program;
use crate::sim::story::{Action, Story};
use crate::support::args::{Arg, Spec, caller};
use crate::support::failure::Failure;
use crate::support::screen;
use crate::support::terminal::fill;
use crate::support::words::plural;
use crate::workloads::transactions::Consistency;

/// The workloads that support stories.
const WORKLOADS: [Name; 5] = [
    Name::Broadcast,
    Name::Kafka,
    Name::GCounter,
    Name::PnCounter,
    Name::Txn,
];

/// Arguments to `trace`.
#[derive(Clone, Debug, Default)]
pub struct Trace {
    /// Up to two positional arguments, naming a story, a run or an item.
    pub words: Vec<String>,
    /// The program to run the story against. `None` means hubcast.
    pub bin: Option<Program>,
    /// The workload whose built-in story to run.
    workload: Option<Name>,
}

impl Trace {
    pub const OPTIONS: &[Spec] = &[Spec::value("--bin"), Spec::value("--workload").or("-w")];

    pub fn set(&mut self, arg: Arg<'_>) -> Result<(), UsageError> {
        match arg.name {
            "--bin" => self.bin = Some(Program::resolve(arg.text()?)),
            "-w" => self.workload = Some(arg.one_of(WORKLOADS.map(|it| (it.name(), it)))?),
            _ => arg.unhandled(),
        }
        Ok(())
    }

    /// The story to run: the built-in story for `-w`, the given file, or the default.
    fn story(&self) -> Result<Story, String> {
        let Some(workload) = self.workload else {
            return match self.words.first() {
                Some(file) => read_story(Path::new(file)),
                None => Ok(default_story(self.bin.as_ref())),
            };
        };
        let name = workload.name();
        if let Some(word) = self.words.first() {
            return Err(format!(
                "-w selects a built-in story, and '{word}' has its own workload; remove -w {name}"
            ));
        }
        let events = match workload {
            Name::Kafka => "0 send n1 11\n0 send n2 12\n2000 read n0\n",
            Name::GCounter | Name::PnCounter => "0 add n1 1\n0 add n2 2\n2000 read n0\n",
            Name::Txn => "0 txn n1 r 1 w 1 6\n2000 txn n2 r 1\n",
            _ => return Ok(default_story(self.bin.as_ref())),
        };
        format!("workload {name}\nnodes 3\n{events}")
            .parse()
            .map_err(|bad| format!("the built-in story's {bad}"))
    }

    /// Where [`Trace::story`] comes from.
    fn source(&self) -> Source<'_> {
        match self.words.first() {
            Some(file) => Source::File(file),
            None => Source::BuiltIn(self.workload),
        }
    }
}

/// Traces an item or runs a story, and prints the result. Returns whether the story's expectations
/// were met.
///
/// # Errors
///
/// [`Failure`] if the argument is neither a file nor an item, the run ends early, or a file cannot
/// be written.
pub fn main(trace: &Trace) -> Result<bool, Failure> {
    if let (None, None, [first, rest @ ..]) = (&trace.bin, trace.workload, &trace.words[..])
        && let Some(text) = trace_item(first, rest.first()).map_err(Failure::usage)?
    {
        print(&text);
        return Ok(true);
    }
    let (story, source) = (trace.story().map_err(Failure::usage)?, trace.source());
    let dir = open_run_dir("trace", "trace")?;
    let ended = match &trace.bin {
        None if transcript::can_describe(&story) => transcribe(&story, source, &dir),
        program => run_with_program(&story, program.as_ref(), source, &dir),
    };

    let status = match &ended {
        Ok((_, Some(outcome))) => (*outcome).into(),
        Ok((_, None)) => Status::Finished,
        Err(failure) => job::status_after_failure(failure),
    };
    let recorded = dir.set_status("", status);
    let (text, outcome) = ended?;
    recorded?;

    let report = dir.path.join("report.html");
    print(&format!("{text}report: {}\n", report.display()));
    if trace.words.is_empty()
        && let Some(run) = find_newest_run(&caller::runs_dir()).filter(|run| has_failed(run))
    {
        let command = caller::adapt_text("./run.sh trace");
        let run = job::shorten_paths(&caller::quote_path(&run), &run);
        print(&format!(
            "\nThat was the built-in story. To trace your latest run, which failed:\n  {command} {run}\n"
        ));
    }
    Ok(has_passed(outcome))
}

/// Whether a story met its expectations. One without any has no outcome.
fn has_passed(outcome: Option<Outcome>) -> bool {
    outcome.is_none_or(|outcome| outcome == Outcome::Pass)
}

/// Runs a story against hubcast and writes its report. Returns the transcript and the outcome.
fn transcribe(
    story: &Story,
    source: Source<'_>,
    dir: &RunDir,
) -> Result<(String, Option<Outcome>), Failure> {
    let entry = Entry::new(&source.trace_command(None), None);
    let transcript = transcript::run_story(story, &dir.path)?;
    entry.write(&dir.path, Status::Running)?;

    write_picture(story, &transcript, dir)?;
    let files = Files::read(&dir.path).map_err(Failure::new)?;
    let ending = Ending::check(story, &files.parse(), transcript.findings);
    write_report(
        story,
        None,
        source,
        &ending.note(),
        dir,
        &transcript.sentences,
    )?;
    Ok((transcript.text + &ending.text(), ending.outcome()))
}

/// Runs a story against any node program and writes its report. Returns the transcript if it is a
/// star or else the item traces, and the outcome.
fn run_with_program(
    story: &Story,
    program: Option<&Program>,
    source: Source<'_>,
    dir: &RunDir,
) -> Result<(String, Option<Outcome>), Failure> {
    let options = story_options(story, program, &dir.path).map_err(Failure::usage)?;
    let ended = job::execute(&options, &source.trace_command(program), dir);
    if let Err(failure) = &ended
        && failure.node.is_some()
    {
        // The report shows the story up to the point where a node aborted it.
        write_report(story, program, source, &failure.text, dir, &[])?;
        for (at, action) in &story.actions {
            if let Action::Say(text) = action {
                print(&describe_caption(*at, text));
            }
        }
    }
    let result = ended?;

    let files = Files::read(&dir.path).map_err(Failure::new)?;
    let run = files.parse();
    let mut findings = Findings::of(&result);
    findings.warnings.extend(result.describe_race());
    findings.warnings.extend(result.describe_flood());
    let ending = Ending::check(story, &run, findings);
    let passed = has_passed(ending.outcome());

    let transcript = program.and_then(|program| star::narrate(story, program, &run));
    let sentences = transcript.as_ref().map_or(&[][..], |it| &it.sentences);
    write_report(story, program, source, &ending.note(), dir, sentences)?;
    let mut text = String::new();
    if let Some(transcript) = &transcript {
        write_picture(story, transcript, dir)?;
        text += &transcript.text;
    }

    // After a failure, only the item that failed is traced.
    let failed_item = if passed {
        None
    } else {
        find_failed_item(&result, &run)
    };
    let (items, omitted) = match failed_item {
        Some(item) => (vec![item], 0),
        None if transcript.is_some() => (Vec::new(), 0),
        None => items(story, &run),
    };
    let (traces, explanations) = trace_items(&result, &run, &items, !passed);
    if !text.is_empty() && !traces.is_empty() {
        text.push('\n');
    }
    text += &traces;
    if omitted > 0 {
        let command = caller::adapt_text("./run.sh trace");
        let dir = caller::quote_path(&dir.path);
        text += &fill(&format!("Not shown: {omitted} more traces. To see one:"));
        text += &format!("  {command} {dir} ITEM\n");
    }

    let error = if passed {
        result.describe_uncaught_exception()
    } else {
        result.describe_logged_error()
    };
    for finding in result.describe_stuck_goroutines().into_iter().chain(error) {
        text += &Layout::for_stdout(&options).paragraph(0, 0, &finding);
    }

    let layout = Layout::for_stdout(&options);
    let short_log = result
        .quote_log(layout)
        .map(|part| part.text)
        .filter(|text| {
            let has_lines = text.lines().count() > 1;
            !passed && has_lines && screen::height(text) <= screen::LINES
        });
    if !passed {
        let remarks = [
            result.describe_message_before_crash(),
            result.describe_cpu_usage(),
        ];
        text.extend(
            remarks
                .iter()
                .flatten()
                .map(|it| layout.paragraph(0, 0, it)),
        );
    }

    // A transcript has the captions, the reads and the number of messages already.
    if transcript.is_none() {
        text += &describe_captions_and_reads(story, &run);
    }
    if let Some(hidden) = run.describe_hidden_lines(&explanations) {
        text += &short_log.unwrap_or(fill(&hidden));
    }
    if transcript.is_none() {
        text += &describe_traffic(&run);
    }
    Ok((text + &ending.text(), ending.outcome()))
}

/// The traces of `items` as text, and the explanations behind them.
fn trace_items(
    result: &ExplainedRun,
    run: &Recorded<'_>,
    items: &[String],
    has_failed: bool,
) -> (String, Vec<causes::Explanation>) {
    let explain = causes::explain_each(run);
    let totals = Exchanges::new(run).totals().to_vec();

    let mut text = String::new();
    let mut explanations = Vec::new();
    let mut shown_totals = BTreeSet::new();
    for item in items {
        match explain(Some(item)) {
            Ok(mut explanation) => {
                // The totals are about the whole run, so they are shown only once.
                explanation
                    .facts
                    .retain(|fact| !shown_totals.contains(fact));
                let new_totals = explanation.facts.iter().filter(|it| totals.contains(it));
                shown_totals.extend(new_totals.cloned());

                explanation.conclusion =
                    result.omit_quoted_exception(&explanation.conclusion, has_failed);
                text += &explanation.text(run);
                explanations.push(explanation);
            }
            Err(reason) => text += &fill(&reason),
        }
        text.push('\n');
    }
    (text, explanations)
}

/// Says how many messages the nodes sent to each other and to services.
fn describe_traffic(run: &Recorded<'_>) -> String {
    let between_nodes = run.messages.iter().filter(|each| each.link().is_some());
    let messages = plural(between_nodes.count(), "message");

    let is_request = |message: &&Message<'_>| matches!(message.dest, Party::Service(_));
    let requests = match run.messages.iter().filter(is_request).count() {
        0 => String::new(),
        count => format!(", and {} to services", plural(count, "request")),
    };
    format!("The nodes sent {messages}{requests}.\n")
}

fn write_picture(story: &Story, transcript: &Transcript, dir: &RunDir) -> Result<(), Failure> {
    let picture = picture::picture(story, transcript);
    fs::write(dir.path.join("story.svg"), picture).map_err(Failure::cannot_write)
}

/// Writes a story's report from the recording in `dir`.
fn write_report(
    story: &Story,
    program: Option<&Program>,
    source: Source<'_>,
    note: &str,
    dir: &RunDir,
    sentences: &[Sentence],
) -> Result<(), Failure> {
    let files = Files::read(&dir.path).map_err(Failure::new)?;
    let html = saved_page(story, program, source, note, &files, sentences);
    let html = dir.add_links("", html);
    fs::write(dir.path.join("report.html"), html).map_err(Failure::cannot_write)
}

/// Lists every `say` caption and read result, in story order.
fn describe_captions_and_reads(story: &Story, run: &Recorded<'_>) -> String {
    let is_read = |each: &&Operation<'_>| {
        each.node.is_some()
            && ["read", "poll", "list_committed_offsets"].contains(&each.kind.as_str())
    };
    // The checker's final reads come after the story's own reads.
    let mut reads = run.operations.iter().filter(is_read);
    let describe = |(at, action): &(Instant, Action)| match action {
        Action::Say(text) => Some(describe_caption(*at, text)),
        Action::Read(_) | Action::Committed(_) => reads.next().map(|read| {
            let node = read.node.map_or("", |node| &run.nodes[node]);
            let at = read.begun.time.as_secs_f64();
            let result = match describe_read(read) {
                Some(shown) => format!("returns {shown}"),
                None => describe_failure(run, Some(read)),
            };
            fill(&format!("at {at:.3} s a read on {node} {result}"))
        }),
        _ => None,
    };
    story.actions.iter().filter_map(describe).collect()
}

fn describe_caption(at: Instant, text: &str) -> String {
    fill(&format!("at {:.3} s: {text}", at.as_secs_f64()))
}

/// Traces what the arguments name: a run, with an optional `item`, or an item in the newest run.
/// Returns `None` if `first` names a story.
fn trace_item(first: &str, item: Option<&String>) -> Result<Option<String>, String> {
    let path = caller::find_path(Path::new(first));
    if path.is_dir() || item.is_some() {
        maelstrom::require_recording(&path)?;
        return trace_in_run(&path, item.map(String::as_str)).map(Some);
    }
    if path.exists() || first.ends_with(".story") {
        return Ok(None);
    }
    let runs = caller::runs_dir();
    let Some(newest) = find_newest_run(&runs) else {
        return Err(format!(
            "cannot trace {first}: there are no runs in {} yet, and no story file has that name. \
             Run a test first, such as: {}",
            runs.display(),
            caller::adapt_text("./run.sh efficient --virtual")
        ));
    };
    maelstrom::require_recording(&newest)?;
    trace_in_run(&newest, Some(first)).map(Some).map_err(|error| {
        format!(
            "cannot trace {first} in the latest run, {}: {error}. No story file has that name either",
            newest.display()
        )
    })
}

/// Traces an item from the run in `dir`. By default, picks an item with the most common cause, or
/// failing that, the most instructive item.
fn trace_in_run(dir: &Path, item: Option<&str>) -> Result<String, String> {
    let files = Files::read(dir)?;
    let mut run = files.parse();
    run.consistency = read_consistency(dir);
    let explanation = causes::explain(&run, item)?;
    Ok(run.describe_interference(&explanation) + &explanation.text(&run))
}

/// The consistency models that the run in `dir` was checked for, if its results name them.
fn read_consistency(dir: &Path) -> Option<Consistency> {
    let results = fs::read(dir.join("results.json")).ok()?;
    let json = Json::parse(results.trim_ascii()).ok()?;
    let models = array_of(&json, "consistency_models");
    let names: Vec<&str> = models.iter().filter_map(Json::as_str).collect();
    Consistency::parse(&names.join(",")).ok()
}

/// Whether this run has a failure to trace. An interrupted run has none.
fn has_failed(run: &Path) -> bool {
    if maelstrom::find_log(run).is_some() {
        return false;
    }

    let Ok(results) = fs::read(run.join("results.json")) else {
        // Only an aborted run has a log without results.
        return run.join("jepsen.log").exists();
    };
    Json::parse(results.trim_ascii())
        .is_ok_and(|json| json.get("verdict").and_then(Json::as_str) == Some("FAIL"))
}

/// The newest run under `dir`, ignoring `trace`, `play` and `torture` runs.
fn find_newest_run(dir: &Path) -> Option<PathBuf> {
    /// Collects the runs in and under `dir`, each with its end time.
    fn add_runs(dir: &Path, depth: usize, runs: &mut Vec<(SystemTime, PathBuf)>) {
        let log = maelstrom::find_log(dir).unwrap_or(dir.join("history.jsonl"));
        let time = fs::metadata(log).and_then(|file| file.modified());
        runs.extend(time.map(|time| (time, dir.to_owned())));
        // This skips links such as `store/latest`, which are aliases.
        for child in cleanup::subdirectories(dir) {
            let is_ignored = |name| child.ends_with(name);
            if depth > 0 && !["trace", "play", "torture"].iter().any(is_ignored) {
                add_runs(&child, depth - 1, runs);
            }
        }
    }
    let mut runs = Vec::new();
    // The deepest runs look like `store/challenges/20261218T051822.123Z/3d`.
    add_runs(dir, 3, &mut runs);
    runs.into_iter().max().map(|(_, run)| run)
}
