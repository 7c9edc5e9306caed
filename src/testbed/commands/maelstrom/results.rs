//! Turns Maelstrom's `results.edn`, [read as JSON](super::edn), into a run's result.

use super::history::History;
use crate::recording::event::array_of;
use crate::run::engine::CLIENT_TIMEOUT;
use crate::run::options::Options;
use crate::run::result::{Counts, Finding, KindCounts, RunResult, Validity};
use crate::workloads::{FindingKind, Kind, Role, Verdict};
use hubcast::json::Json;
use hubcast::message::clip;

/// The keys in Maelstrom's `:workload` map that explain a failure.
const REASONS: [&str; 9] = [
    "lost",
    "duplicated",
    "errors",
    "bad-error-types",
    "anomaly-types",
    "not",
    "failures",
    "final-reads",
    "acceptable",
];

/// Reads Maelstrom's verdict and figures; `None` if they are not there.
pub fn read_results(
    options: &Options,
    results: &Json<'_>,
    mut history: History,
) -> Option<RunResult> {
    let servers = find(results, &["net", "servers"])?;
    let validity = match results.get("valid?")? {
        Json::Bool(true) => Validity::Valid,
        word if word.as_str() == Some("unknown") => Validity::Undecided,
        _ => Validity::NotValid,
    };

    if let Some(section) = results.get("exceptions") {
        let classes = array_of(section, "exceptions").iter();
        let examples = classes.filter_map(|class| class.get("example"));
        history.failures.extend(examples.map(Json::to_static));
    }

    let mut counts = Counts {
        ops: count_at(results, &["stats", "count"]),
        kinds: read_kinds(options, results, &history),
        ..Counts::default()
    };
    counts.server.total = count_at(servers, &["send-count"]);

    let mut result = RunResult {
        validity,
        messages_per_op: number_at(servers, &["msgs-per-op"]),
        stable_latency: read_latencies(results),
        availability: number_at(results, &["availability", "ok-fraction"]),
        counts,
        ..RunResult::new(options, Counts::default(), Verdict::default())
    };
    result.verdict.never_read = count_at(results, &["workload", "never-read-count"]) as usize;
    result.verdict.final_readers = history.final_readers;
    result.problems = list_problems(results, &result);
    Some(result)
}

fn find<'a>(json: &'a Json<'a>, path: &[&str]) -> Option<&'a Json<'a>> {
    path.iter().try_fold(json, |json, key| json.get(key))
}

fn number_at(json: &Json<'_>, path: &[&str]) -> Option<f64> {
    find(json, path)?.to_string().parse().ok()
}

/// The count at `path`, or 0 if there is none.
fn count_at(json: &Json<'_>, path: &[&str]) -> u64 {
    find(json, path).and_then(Json::as_count).unwrap_or(0)
}

/// One checker's results, unless they are marked valid.
fn invalid_section<'a>(results: &'a Json<'a>, name: &str) -> Option<&'a Json<'a>> {
    let section = results.get(name)?;
    (*section.get("valid?")? != Json::Bool(true)).then_some(section)
}

fn read_latencies(results: &Json<'_>) -> Option<[u64; 5]> {
    let mut latencies = [0; 5];
    for (latency, quantile) in latencies.iter_mut().zip(["0", "0.5", "0.95", "0.99", "1"]) {
        *latency = number_at(results, &["workload", "stable-latencies", quantile])? as u64;
    }
    Some(latencies)
}

/// The outcomes of each kind of operation; empty if Maelstrom did not count them.
fn read_kinds(options: &Options, results: &Json<'_>, history: &History) -> Vec<KindCounts> {
    let Some(by_function) = find(results, &["stats", "by-f"]) else {
        return Vec::new();
    };

    let profile = options.create_load().profile();
    let read = |kind: Kind| {
        let function = match kind {
            Kind::ListCommittedOffsets => "assign",
            _ => kind.name(),
        };
        let error = history.describe_error(function);
        let mut counts = KindCounts {
            name: kind.name(),
            role: kind.role(),
            begun: count_at(by_function, &[function, "count"]),
            refused: history.describe_rejection(function, profile),
            timeout: CLIENT_TIMEOUT,
            error: Some(error.unwrap_or("see Maelstrom's history.txt".into())),
            ..KindCounts::default()
        };

        counts.outcomes.ok = count_at(by_function, &[function, "ok-count"]);
        counts.outcomes.failed = count_at(by_function, &[function, "fail-count"]);
        counts.outcomes.indeterminate = count_at(by_function, &[function, "info-count"]);
        // Without a history, any operation that did not succeed may have timed out.
        let unsuccessful = counts.outcomes.failed + counts.outcomes.indeterminate;
        let timeouts = history.timeouts.get(function).copied();
        counts.timeouts = timeouts.unwrap_or(if kind.role() == Role::Optional {
            0
        } else {
            unsuccessful
        });
        if counts.outcomes.ok == counts.begun {
            counts.error = None;
        }
        counts
    };
    profile.kinds().map(read).collect()
}

/// Whether the workload's checker found a wrong reply, or else only missing data.
fn classify_workload(workload: &Json<'_>) -> FindingKind {
    if !matches!(workload.get("valid?"), Some(Json::Bool(_))) {
        return FindingKind::Unchecked;
    }

    let mut errors = array_of(workload, "bad-error-types").iter();
    let mut wrong = ["duplicated", "anomaly-types", "failures"].into_iter();
    let has_wrong_echo = |error: &Json<'_>| matches!(error.as_array(), Some([_, _, _, received]) if received.get("echo").is_some());
    let is_wrong = errors.any(|error| error.as_str() != Some("unseen"))
        || wrong.any(|name| workload.get(name).is_some_and(|it| !is_empty(it)))
        || array_of(workload, "errors").iter().any(has_wrong_echo);
    if is_wrong {
        FindingKind::WrongReply
    } else {
        FindingKind::MissingData
    }
}

fn is_empty(value: &Json<'_>) -> bool {
    match value {
        Json::Null => true,
        Json::Array(elements) => elements.is_empty(),
        Json::Object(members) => members.is_empty(),
        _ => false,
    }
}

/// The name of the exception that a checker threw. Jepsen stores it as a map or as a stack trace.
fn find_exception(section: &Json<'_>) -> Option<String> {
    section
        .get("error")?
        .to_string()
        .split(|c: char| !c.is_alphanumeric() && c != '.')
        .find(|word| word.contains("Exception") || word.ends_with("Error"))
        .map(String::from)
}

/// The problems that Maelstrom found, with likely root causes first.
fn list_problems(results: &Json<'_>, result: &RunResult) -> Vec<Finding> {
    let mut problems = Vec::new();
    if result.validity == Validity::Valid {
        return problems;
    }

    for kind in result.counts.kinds_with(Role::Required) {
        if kind.begun > 0 && kind.outcomes.ok == 0 {
            let (count, name, why) = (kind.begun, kind.name, kind.cause());
            let text = format!("none of the {count} {name} operations succeeded: {why}");
            problems.push(Finding::new(
                kind.blame().unwrap_or(FindingKind::NoReply),
                text,
            ));
        } else if let Some(text) = &kind.refused {
            problems.push(Finding::new(FindingKind::UnusableReply, text));
        }
    }

    for (name, _) in results.as_object().unwrap_or_default() {
        if let Some(exception) = invalid_section(results, name).and_then(find_exception) {
            let text =
                format!("Maelstrom's {name} checker threw {exception}, so it reached no verdict");
            problems.push(Finding::new(FindingKind::Unchecked, text));
        }
    }

    let workload = invalid_section(results, "workload").filter(|it| find_exception(it).is_none());
    problems.extend(workload.map(|it| Finding::new(classify_workload(it), describe_workload(it))));
    problems
}

/// Says why the workload's checker did not accept the run.
fn describe_workload(workload: &Json<'_>) -> String {
    let verdict = match workload.get("valid?") {
        Some(Json::Bool(_)) => "the workload check failed",
        _ => "the workload check reached no verdict",
    };

    // The checker of `echo` reports each error as the four parts of a sentence.
    let first_error = array_of(workload, "errors").first();
    if let Some([_, sent, _, received]) = first_error.and_then(Json::as_array) {
        return match received.get("echo") {
            Some(_) => format!(
                "{verdict}: the echo of {sent} got the reply {}",
                clip(&received.to_string())
            ),
            None => format!("{verdict}: the echo of {sent} did not succeed"),
        };
    }

    let reasons: Vec<String> = REASONS
        .iter()
        .filter_map(|name| {
            let value = workload.get(name).filter(|value| !is_empty(value))?;
            Some(format!("{name} {}", clip(&value.to_string())))
        })
        .collect();
    match reasons[..] {
        [] => format!("{verdict}; see results.edn"),
        _ => format!("{verdict}: {}", reasons.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::run_options;
    use crate::commands::maelstrom::edn::parse;

    /// An excerpt from a real run's results.
    const RESULTS: &str = r#"{:perf {:latency-graph {:valid? true}, :valid? true},
 :net {:all {:send-count 7462, :msgs-per-op 3.7705913},
       :servers {:send-count 3404,
                 :msgs-per-op 1.7200606},
       :valid? true},
 :workload {:worst-stale ({:element 837,
                           :known #jepsen.history.Op{:index 3379, :type :ok,
                                                     :value "a } \" ,"},
                           :lost-latency nil}),
            :lost (),
            :stable-latencies {0 0,
                               0.5 768,
                               0.95 976,
                               0.99 1080,
                               1 1099},
            :duplicated {}},
 :valid? true}
"#;

    fn read(edn: &str) -> Option<RunResult> {
        read_results(&run_options("efficient"), &parse(edn)?, History::default())
    }

    #[test]
    fn reads_the_metrics() {
        let result = read(RESULTS).unwrap();
        assert_eq!(result.validity, Validity::Valid);
        assert_eq!(result.messages_per_op, Some(1.7200606));
        assert_eq!(result.stable_latency, Some([0, 768, 976, 1080, 1099]));
        assert_eq!((result.availability, result.stall_effect), (None, None));
    }

    #[test]
    fn reads_results_from_a_run_with_no_operations() {
        let edn = RESULTS.replace(":msgs-per-op 1.7200606", "");
        let result = read(&edn).unwrap();
        assert_eq!(result.validity, Validity::Valid);
        assert_eq!(result.messages_per_op, None);
    }

    #[test]
    fn reads_invalid_and_unknown_verdicts() {
        let validity = |verdict: &str| {
            let edn = RESULTS.replace(" :valid? true}\n", &format!(" :valid? {verdict}}}\n"));
            read(&edn).unwrap().validity
        };
        assert_eq!(validity("false"), Validity::NotValid);
        assert_eq!(validity(":unknown"), Validity::Undecided);
    }

    #[test]
    fn kafka_crash_operations_are_not_reported_as_problems() {
        let edn = "{:stats {:by-f {:crash {:count 4}, :poll {:count 9}, \
                   :send {:count 7, :ok-count 7}}}, :net {:servers {}}, :valid? false}";
        let options = run_options("workload kafka");
        let result = read_results(&options, &parse(edn).unwrap(), History::default());
        let expected = "none of the 9 poll operations succeeded: see Maelstrom's history.txt";
        assert_eq!(result.unwrap().problem_texts(), [expected]);
    }

    #[test]
    fn truncated_results_are_rejected() {
        for end in [0, 1, 100, RESULTS.len() / 2, RESULTS.len() - 3] {
            assert!(
                read(&RESULTS[..end]).is_none(),
                "results truncated to {end} bytes should be rejected"
            );
        }
    }

    #[test]
    fn a_failed_run_reports_what_maelstrom_found() {
        let results = RESULTS
            .replace("\n :valid? true", "\n :valid? false")
            .replace(":lost ()", ":lost (17 40)")
            .replace(":workload {", ":workload {:valid? false, ");
        let result = read(&results).unwrap();
        assert_eq!(
            result.problem_texts(),
            ["the workload check failed: lost [17,40]"]
        );
    }
}
