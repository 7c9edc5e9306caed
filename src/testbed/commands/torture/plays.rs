//! Plays stories against a user's node in parallel.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, ScopedJoinHandle};
use std::time::{Duration, Instant};

use hubcast::json::Json;
use hubcast::workload::Name;

use crate::commands::stories::{find_failed_item, story_options};
use crate::commands::story_ending::describe_problems;
use crate::commands::{check_for_signal, job};
use crate::explain::ExplainedRun;
use crate::explain::causes::ending::Findings;
use crate::explain::causes::{self, Cause, ending};
use crate::recording::cleanup::{self, NodeFiles};
use crate::recording::reader::{Files, Operation, Recorded};
use crate::recording::writer::Recording;
use crate::report::summary::{Brief, Layout};
use crate::run::result::{Outcome, Ranking};
use crate::run::{run, run_virtual};
use crate::sim::nodes::diagnosis::Diagnosis;
use crate::sim::nodes::program::Program;
use crate::sim::nodes::{file_limit, locked};
use crate::support::failure::{Failure, FailureKind};
use crate::support::screen::{self, Part, Rank};
use crate::support::terminal;
use crate::torture::stories::BuiltIn;
use crate::workloads::FindingKind;
use crate::workloads::errors::find_error;

/// The maximum number of nodes running at once, so that a small machine can keep up with them.
pub const MAX_NODES: usize = 45;

/// How many times to start a story that ends in timeouts which a busy machine can explain.
const MAX_ATTEMPTS: usize = 3;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How a node failed a story.
#[derive(Debug)]
pub struct Finding {
    /// What went wrong, in one sentence.
    pub summary: String,
    /// The messages behind it, or the details of a crash.
    pub evidence: Vec<Part>,
    /// The same with a diagram and nothing left out. May be empty.
    pub trace: String,
    /// Identifies the data race or the uncaught exception that a warning is about.
    pub signature: Option<String>,
    pub symptom: Symptom,
    /// Whether the story's fault dropped any message.
    pub had_fault: bool,
    /// Whether another attempt may replace this one.
    may_be_repeated: bool,
}

/// The most serious problem seen in a play.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Symptom {
    /// A wrong reply that waiting longer could not fix.
    WrongReply,
    /// A final read was incomplete, which more time might fix.
    Incomplete,
    /// Only timeouts and indefinite errors, which the story's latency might cause.
    Timeouts,
    /// A crash, or anything else that ends the story early.
    Abort,
    /// A definite error, or anything else.
    Other,
    /// Replies or values were missing, but the machine was too busy to tell why.
    Delayed,
    /// Something that is allowed, but probably not intended.
    Warning,
}

impl Symptom {
    /// Whether it counts against the node.
    pub fn is_failure(self) -> bool {
        !matches!(self, Symptom::Delayed | Symptom::Warning)
    }
}

/// The plays that have ended, by their story's index. One that passed has no finding.
pub type Ended = BTreeMap<usize, Option<Finding>>;

/// Plays stories with one program, each in a new subdirectory of `dir`.
pub struct Player<'a> {
    pub program: &'a Program,
    pub dir: PathBuf,
    /// For each attempt that was repeated, what happened and where its files are.
    pub repeated: Mutex<Vec<String>>,
}

/// A play in progress.
struct Running<'scope> {
    index: usize,
    /// Set once the nodes have replied to `init` and `topology`.
    has_begun: Arc<AtomicBool>,
    thread: ScopedJoinHandle<'scope, Result<Option<Finding>, Failure>>,
}

impl Player<'_> {
    /// Says how many attempts were repeated, and how the first one ended. `None` if none was.
    pub fn describe_repeats(&self) -> Option<String> {
        match &locked(&self.repeated)[..] {
            [] => None,
            [only] => Some(format!("a play was repeated: {only}")),
            all @ [first, ..] => Some(format!(
                "{} plays were repeated, the first because {first}",
                all.len()
            )),
        }
    }

    /// Deletes plays left by an earlier invocation, so they are not mistaken for new ones.
    pub fn delete_old_plays(&self, stories: &[BuiltIn]) {
        for play in cleanup::subdirectories(&self.dir) {
            let name = play.file_name().unwrap_or_default().to_string_lossy();
            if let ["running" | "replay", number, story] =
                name.splitn(3, '-').collect::<Vec<_>>()[..]
                && number.parse::<usize>().is_ok()
                && stories
                    .iter()
                    .any(|each| each.name == cleanup::strip_attempt(story))
            {
                let _ = cleanup::clear(&play);
                cleanup::delete(&play, &[]);
            }
        }
    }

    /// Plays a story `count` times, and returns the findings.
    ///
    /// # Errors
    ///
    /// As for [`Player::play_all`].
    pub fn replay(&self, story: &BuiltIn, count: usize) -> Result<Vec<Finding>, Failure> {
        let findings = self.play_all("replay", &vec![story.clone(); count], &mut |_| Ok(()))?;
        Ok(findings.into_iter().flatten().collect())
    }

    /// Plays all `stories` and returns each one's finding. `label` identifies the round in the
    /// progress line and in directory names. `report` is called whenever a play ends.
    ///
    /// Nodes mostly sleep, except at startup, so each story waits until the previous story's nodes
    /// are set up.
    ///
    /// # Errors
    ///
    /// [`Failure`] if a node cannot be set up, a file cannot be written, or a signal arrives.
    pub fn play_all(
        &self,
        label: &str,
        stories: &[BuiltIn],
        report: &mut dyn FnMut(&Ended) -> Result<(), Failure>,
    ) -> Result<Vec<Option<Finding>>, Failure> {
        let mut waiting = order_plays(stories);
        let longest = stories
            .iter()
            .map(BuiltIn::duration)
            .max()
            .unwrap_or_default();

        let mut findings = Ended::new();
        let started = Instant::now();
        let ended = thread::scope(|scope| {
            let mut running: Vec<Running<'_>> = Vec::new();
            while !(waiting.is_empty() && running.is_empty()) {
                let is_ready = running
                    .iter()
                    .all(|play| play.has_begun.load(Ordering::Relaxed));
                let nodes = |index: usize| stories[index].parsed.nodes;
                let busy: usize = running.iter().map(|play| nodes(play.index)).sum();
                let plays = running.len();

                for play in running.extract_if(.., |play| play.thread.is_finished()) {
                    let ended = play.thread.join();
                    let finding = ended.expect("a play should fail with an error, not a panic")?;
                    findings.insert(play.index, finding);
                    report(&findings)?;
                }
                check_for_signal()?;

                // Start at most one play per poll.
                if let Some(&index) = waiting.front()
                    && is_ready
                    && has_room_for(plays + 1, busy + nodes(index))
                {
                    waiting.pop_front();
                    running.push(self.start(scope, label, index, &stories[index])?);
                }

                let done = stories.len() - waiting.len() - running.len();
                let fraction = started.elapsed().div_duration_f64(longest).min(0.99);
                let details = format!("{done}/{} plays", stories.len());
                terminal::draw_progress(label, fraction, &details);
                thread::sleep(POLL_INTERVAL);
            }
            Ok(())
        });

        terminal::clear_progress();
        ended.map(|()| findings.into_values().collect())
    }

    /// Starts to play the story with this `index` on a new thread.
    fn start<'scope>(
        &'scope self,
        scope: &'scope thread::Scope<'scope, '_>,
        label: &str,
        index: usize,
        story: &'scope BuiltIn,
    ) -> Result<Running<'scope>, Failure> {
        let dir = format!("{label}-{}-{}", index + 1, story.name);
        let has_begun = Arc::<AtomicBool>::default();
        let flag = Arc::clone(&has_begun);

        let play = move || self.play(story, &self.dir.join(dir), &flag);
        let thread = thread::Builder::new()
            .spawn_scoped(scope, play)
            .map_err(Failure::no_thread)?;
        Ok(Running {
            index,
            has_begun,
            thread,
        })
    }

    /// Plays one story, and sets `has_begun` once its nodes are set up.
    /// An attempt whose timeouts a busy machine can explain is repeated, and its files are kept.
    fn play(
        &self,
        story: &BuiltIn,
        dir: &Path,
        has_begun: &Arc<AtomicBool>,
    ) -> Result<Option<Finding>, Failure> {
        let options =
            story_options(&story.parsed, Some(self.program), dir).map_err(Failure::usage)?;

        let mut attempts = 0;
        loop {
            attempts += 1;
            let mut recording = Recording::create(dir)?;
            recording.has_values = true;
            recording.has_begun = Arc::clone(has_begun);

            let explain = |(result, _)| ExplainedRun::new(result, dir);
            let ended = if options.virtual_time {
                run_virtual(&options, recording, None, false).map(explain)
            } else {
                let program = job::find_program(Some(self.program))?;
                let _node_files = NodeFiles::watch(dir);
                let mut nodes = job::start_nodes(&options, &program, dir)?;
                let ended = run(&options, &mut nodes, recording, false).map(explain);
                if ended.is_ok() {
                    nodes.stop();
                }
                ended
            };

            // Every arm returns, unless it has a reason to repeat the attempt.
            let can_repeat = attempts < MAX_ATTEMPTS;
            let reason = match ended {
                Ok(result) => match check(story, &result, &Files::read(dir).map_err(Failure::new)?)
                {
                    Some(it) if can_repeat && it.may_be_repeated => it.summary,
                    finding => return Ok(finding),
                },
                Err(failure) if failure.node.is_some() && has_begun.load(Ordering::Relaxed) => {
                    return Ok(Some(Finding::abort(&failure)));
                }
                // Other plays compete for the CPU, and macOS does not show a node's stalls.
                Err(failure) if can_repeat && failure.kind == FailureKind::NoReply => {
                    "the setup timed out".into()
                }
                Err(failure) => return Err(failure),
            };

            let kept = cleanup::keep_attempt(dir, attempts).map_err(Failure::cannot_write)?;
            let text = format!("in '{}', {reason}; see {}", story.name, kept.display());
            locked(&self.repeated).push(text);
        }
    }
}

/// Whether this many plays, with this many nodes in all, may run at once. A single play always
/// may: if the files are too few even for that, it fails and says so.
fn has_room_for(plays: usize, nodes: usize) -> bool {
    plays == 1 || (nodes <= MAX_NODES && file_limit::has_room_for(plays, nodes))
}

/// The stories' indices, in the order to start them.
fn order_plays(stories: &[BuiltIn]) -> VecDeque<usize> {
    // The simplest story gives the first news, and the longest decides when the round ends.
    let mut waiting: Vec<usize> = (0..stories.len()).collect();
    waiting.sort_by_key(|&index| {
        let story = &stories[index];
        (story.name != stories[0].name, Reverse(story.duration()))
    });
    waiting.into()
}

impl Finding {
    /// The finding for a node that ended the story early, for example by crashing.
    pub fn abort(failure: &Failure) -> Finding {
        let layout = Layout::for_terminal();
        let (reason, mut evidence) = Brief::split_abort(failure, layout);
        evidence.insert(0, Rank::Cause.of(layout.sentence(reason)));
        let summary = format!("n{} aborted the story", failure.node.unwrap_or_default());
        let symptom = match Ranking::of_abort(failure).outcome() {
            Outcome::Inconclusive => Symptom::Delayed,
            _ => Symptom::Abort,
        };
        Finding {
            evidence,
            ..Finding::new(symptom, summary)
        }
    }

    fn new(symptom: Symptom, summary: String) -> Finding {
        Finding {
            summary,
            evidence: Vec::new(),
            trace: String::new(),
            signature: None,
            symptom,
            had_fault: true,
            may_be_repeated: false,
        }
    }
}

/// Checks the recording of a story as `expect all` does. Returns `None` if there is nothing to report.
pub fn check(story: &BuiltIn, result: &ExplainedRun, files: &Files) -> Option<Finding> {
    let mut run = files.parse();
    let (ranking, _) = ending::check_ending(&story.parsed, &run, Findings::of(result));
    match ranking.outcome() {
        Outcome::Pass => return find_warning(result, &run),
        Outcome::Inconclusive => {
            return Some(Finding {
                may_be_repeated: ranking.may_be_repeated(),
                ..Finding::new(Symptom::Delayed, result.describe_delay())
            });
        }
        Outcome::Fail => {}
    }
    let symptom = find_symptom(story, &ranking, &run);

    let item = find_failed_item(result, &run);
    let layout = Layout::for_terminal();
    let explain = |run: &Recorded<'_>| {
        let mut explanation = causes::explain(run, item.as_deref()).ok()?;
        explanation.conclusion = result.omit_quoted_exception(&explanation.conclusion, true);
        Some(explanation)
    };
    let stderr = result.quote_stderr(layout);
    let mut trace = explain(&run).map_or(String::new(), |trace| trace.text(&run));
    trace.extend(stderr.iter().map(|part| part.text.as_str()));

    // Explain the item again, this time briefly enough for one screen.
    run.timeline_lines = Some(screen::TIMELINE_LINES);
    let mut evidence = explain(&run).map_or(Vec::new(), |explanation| {
        let cause = Cause::new(explanation, "");
        let sentence = Rank::Cause.of(layout.paragraph(2, 2, &cause.to_string()));
        result.show_cause(&cause, Some(sentence), layout)
    });
    evidence.extend(stderr);
    let cpu = result.describe_cpu_usage();
    evidence.extend(cpu.map(|it| Rank::Cause.of(layout.paragraph(2, 2, &it))));
    evidence.extend(
        result
            .describe_flood()
            .map(|it| Rank::Cause.of(layout.warning(&it))),
    );

    Some(Finding {
        evidence,
        trace,
        had_fault: ending::had_fault(&run),
        ..Finding::new(symptom, describe_problems(&ranking))
    })
}

/// The most important warning about a story that passed.
fn find_warning(result: &ExplainedRun, run: &Recorded<'_>) -> Option<Finding> {
    let logged = result
        .describe_race()
        .or_else(|| result.describe_uncaught_exception());
    let signature = result
        .counts
        .diagnoses
        .iter()
        .find_map(Diagnosis::bug_signature);

    let warning = logged
        .or_else(|| result.describe_flood())
        .or_else(|| ending::find_stale_commit(run))?;
    Some(Finding {
        signature,
        ..Finding::new(Symptom::Warning, warning)
    })
}

/// Classifies a story that failed, to decide which replay can tell a slow node from a broken one.
fn find_symptom(story: &BuiltIn, ranking: &Ranking, run: &Recorded<'_>) -> Symptom {
    if ranking.has(FindingKind::WrongReply) {
        return Symptom::WrongReply;
    }
    if ending::has_wrong_read(run) {
        return if ending::may_be_late(run) {
            Symptom::Incomplete
        } else {
            Symptom::WrongReply
        };
    }

    // A reply waits for the network only if the node asks others first, which `broadcast` need not.
    let waits_for_network = story.parsed.workload != Name::Broadcast
        && !story.parsed.latency.is_zero()
        && run.has_server_traffic();
    // A node may turn a call that took too long into an indefinite error, or an uncaught one.
    let may_be_timeout = |kind: FindingKind| {
        kind.may_be_slowness() || matches!(kind, FindingKind::ErrorReplies | FindingKind::Crash)
    };
    let has_only_timeouts =
        ranking.kinds().all(may_be_timeout) && !run.operations.iter().any(has_definite_error);

    if waits_for_network && has_only_timeouts {
        Symptom::Timeouts
    } else {
        Symptom::Other
    }
}

fn has_definite_error(operation: &Operation<'_>) -> bool {
    let code = operation.answer.get("code").and_then(Json::as_int);
    code.and_then(find_error)
        .is_some_and(|error| error.is_definite)
}
