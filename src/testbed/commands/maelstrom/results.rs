//! Reads Maelstrom's `results.edn`.
//!
//! EDN is Clojure's data notation. Metrics and failure reasons are looked up by keyword path.

use crate::run::options::Options;
use crate::run::result::{Counts, RunResult, Validity};
use crate::workloads::Verdict;
use hubcast::message::clip;

/// Reads the metrics from `results.edn`; `None` if they are not there.
pub fn read_results(options: &Options, edn: &str) -> Option<RunResult> {
    let tokens = tokens(edn);
    let map = Map::new(&tokens)?;
    let servers = map.get(":net")?.get(":servers")?;
    let latency = |key: &str| {
        let latencies = map.get(":workload")?.get(":stable-latencies")?;
        Some(latencies.word(key)?.parse::<f64>().ok()? as u64)
    };
    let stable = ["0", "0.5", "0.95", "0.99", "1"].map(latency);
    let is_complete = stable.iter().all(Option::is_some);
    let validity = match map.word(":valid?")? {
        "true" => Validity::Valid,
        ":unknown" => Validity::Undecided,
        _ => Validity::NotValid,
    };
    let messages_per_op = match servers.word(":msgs-per-op") {
        Some(count) => Some(count.parse().ok()?),
        // The run had no operations.
        None => None,
    };
    let ops = || map.get(":stats")?.word(":count")?.parse().ok();
    Some(RunResult {
        counts: Counts {
            ops: ops().unwrap_or_default(),
            ..Counts::default()
        },
        validity,
        problems: problems(map),
        messages_per_op,
        stable_latency: is_complete.then(|| stable.map(Option::unwrap_or_default)),
        // Maelstrom has already checked availability, as part of `:valid?`.
        ..RunResult::new(options, Counts::default(), Verdict::default())
    })
}

/// The keys in Maelstrom's `:workload` map that explain a failure.
const REASONS: [&str; 9] = [
    ":lost",
    ":duplicated",
    ":errors",
    ":bad-error-types",
    ":anomaly-types",
    ":not",
    ":failures",
    ":final-reads",
    ":acceptable",
];

/// Whether the workload's checker found no wrong replies, but at most missing data.
pub fn has_only_absences(edn: &str) -> bool {
    let tokens = tokens(edn);
    let workload = Map::new(&tokens).and_then(|map| map.invalid_section(":workload"));
    let mut wrong = [":duplicated", ":anomaly-types", ":failures"].into_iter();
    workload.is_none_or(|workload| {
        let errors = workload.value(":bad-error-types").unwrap_or_default();
        let is_absence = |word: &&str| !word.starts_with(':') || *word == ":unseen";
        errors.iter().all(is_absence) && wrong.all(|name| workload.value(name).is_none_or(is_empty))
    })
}

fn is_empty(value: &[&str]) -> bool {
    matches!(value, ["nil"] | [_, _] | ["#", _, _])
}

/// The name of the exception that a checker threw. Jepsen stores it as a map or as a stack trace.
fn find_exception<'a>(section: Map<'a>) -> Option<&'a str> {
    let error = section.value(":error")?.iter();
    let mut words = error.flat_map(|token| token.split(|c: char| !c.is_alphanumeric() && c != '.'));
    words.find(|word| word.contains("Exception") || word.ends_with("Error"))
}

/// The problems Maelstrom found, one sentence per section of its results.
fn problems(results: Map<'_>) -> Vec<String> {
    let mut problems = Vec::new();
    for (name, _) in results.entries() {
        if let Some(exception) = results.invalid_section(name).and_then(find_exception) {
            let name = name.trim_start_matches(':');
            problems.push(format!(
                "Maelstrom's {name} checker threw {exception}, so it reached no verdict"
            ));
        }
    }
    let workload = results.invalid_section(":workload");
    if let Some(workload) = workload.filter(|it| find_exception(*it).is_none()) {
        let reasons: Vec<String> = REASONS
            .iter()
            .filter_map(|name| {
                let value = workload.value(name).filter(|value| !is_empty(value))?;
                let value = value.join(" ").replace("( ", "(").replace(" )", ")");
                Some(format!("{} {}", name.trim_start_matches(':'), clip(&value)))
            })
            .collect();
        problems.push(match reasons[..] {
            [] => "the workload check failed; see results.edn".into(),
            _ => format!("the workload check failed: {}", reasons.join(", ")),
        });
    }
    let stats = results.invalid_section(":stats");
    let kinds = stats.and_then(|stats| stats.get(":by-f"));
    let names = kinds.into_iter().flat_map(Map::entries);
    // kafka's `crash` operations replace a client. They never succeed, and Maelstrom ignores that.
    for (name, _) in names.filter(|(name, _)| *name != ":crash") {
        let kind = kinds.and_then(|kinds| kinds.invalid_section(name));
        if let Some(count) = kind.and_then(|kind| kind.word(":count")) {
            let name = name.trim_start_matches(':');
            problems.push(format!("none of the {count} {name} operations succeeded"));
        }
    }
    let availability = results.invalid_section(":availability");
    if let Some(share) = availability.and_then(|part| part.word(":ok-fraction")) {
        problems.push(format!(
            "availability is too low: the fraction of successful operations is {share}"
        ));
    }
    problems
}

/// Splits EDN into brackets, strings and words. Commas are whitespace in EDN.
fn tokens(edn: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    let mut rest = edn;
    loop {
        rest = rest.trim_start_matches(|c: char| c.is_whitespace() || c == ',');
        let Some(first) = rest.chars().next() else {
            return tokens;
        };
        let length = match first {
            '{' | '}' | '(' | ')' | '[' | ']' => 1,
            '"' => string_length(rest),
            _ => rest
                .find(|c: char| c.is_whitespace() || ",{}()[]\"".contains(c))
                .unwrap_or(rest.len()),
        };
        let (token, after) = rest.split_at(length);
        tokens.push(token);
        rest = after;
    }
}

fn string_length(text: &str) -> usize {
    let mut is_escaped = false;
    for (at, c) in text.char_indices().skip(1) {
        match c {
            '"' if !is_escaped => return at + 1,
            _ => is_escaped = c == '\\' && !is_escaped,
        }
    }
    text.len()
}

/// A map: the tokens between its braces.
#[derive(Clone, Copy, Debug)]
struct Map<'a>(&'a [&'a str]);

impl<'a> Map<'a> {
    /// `None` unless the tokens form one map.
    fn new(tokens: &'a [&'a str]) -> Option<Map<'a>> {
        match tokens {
            ["{", inside @ .., "}"] => Some(Map(inside)),
            _ => None,
        }
    }

    /// Yields each key and its value's tokens, stopping at the first malformed entry.
    fn entries(self) -> impl Iterator<Item = (&'a str, &'a [&'a str])> {
        let mut rest = self.0;
        std::iter::from_fn(move || {
            let key = rest.split_off_first()?;
            let length = value_length(rest)?;
            Some((*key, rest.split_off(..length)?))
        })
    }

    /// The tokens of the value at `key`.
    fn value(&self, key: &str) -> Option<&'a [&'a str]> {
        Some(self.entries().find(|(name, _)| *name == key)?.1)
    }

    fn get(&self, key: &str) -> Option<Map<'a>> {
        Map::new(self.value(key)?)
    }

    /// The map at `key`, unless it is marked valid.
    fn invalid_section(&self, key: &str) -> Option<Map<'a>> {
        let part = self.get(key)?;
        (part.word(":valid?") != Some("true")).then_some(part)
    }

    fn word(&self, key: &str) -> Option<&'a str> {
        match self.value(key)? {
            [word] => Some(word),
            _ => None,
        }
    }
}

/// The length of the first value, in tokens. A tag (`#jepsen.history.Op`) belongs to the value
/// after it.
fn value_length(tokens: &[&str]) -> Option<usize> {
    let start = tokens.iter().position(|token| !token.starts_with('#'))?;
    let mut depth = 0;
    for (at, token) in tokens.iter().enumerate().skip(start) {
        match *token {
            "{" | "(" | "[" => depth += 1,
            "}" | ")" | "]" => depth -= 1,
            _ => {}
        }
        if depth == 0 {
            return Some(at + 1);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::options::Job;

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
        read_results(&Options::new(Job::Efficient), edn)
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
        let stats = ":stats {:valid? false, :by-f {:crash {:valid? false, :count 4}, \
                     :poll {:valid? false, :count 9}, :send {:valid? true, :count 7}}} :workload {";
        let edn = RESULTS.replace(":workload {", &format!("{stats}:valid? true, "));
        let problems = read(&edn).unwrap().problems;
        assert_eq!(problems, ["none of the 9 poll operations succeeded"]);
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
            .replace(":lost ()", ":lost (17 40)")
            .replace(":workload {", ":workload {:valid? false, ");
        let result = read(&results).unwrap();
        assert_eq!(result.problems, ["the workload check failed: lost (17 40)"]);
    }
}
