//! Builds the report's explanations and finds the messages that carry each item, for any program.
//!
//! An [`Explanation`] is about an [item](causes), or about anything else that can be traced, such
//! as a node that stopped replying. This module calls them all items.

use std::collections::BTreeSet;
use std::path::Path;

use super::data::{Member, list, string, strings};
use super::lines::MAX_LINES;
use super::pack::pack;
use crate::explain::ExplainedRun;
use crate::explain::causes::diagram::Sentence;
use crate::explain::causes::{self, Explainer, Explanation};
use crate::recording::reader::{Files, Recorded};
use crate::workloads::entry;

/// The size limit for explanations before packing, in bytes. `partition` fits in full.
const MAX_EXPLANATIONS: usize = 1_000_000;

/// The largest recording that gets explanations, in bytes. A larger one takes seconds to read.
const MAX_RECORDING: u64 = 30_000_000;

/// The size limit for carrier lists before packing, in bytes.
const MAX_CARRIERS: usize = 12_000_000;

/// The suffix that makes a node's name refer to its last read. The name alone is ambiguous: if the
/// node has left requests unanswered, it selects those instead. `recording.js` uses the same
/// suffix.
const LAST_READ: &str = ":read";

/// Reads the recording in `dir`, and returns the JSON members that the report needs to trace items:
///
/// - `stories`: the explanations of the items that a reader is likely to pick, compressed.
/// - `wrong_items`: the items that failed.
/// - `carriers`: the messages that carry each item, compressed, if the program is not hubcast.
/// - `lacks_traces`: set if `carriers` was cut short by its size limit. If the recording is too
///   large to read, this is the only member.
/// - `has_unseen_arrivals`: set if the nodes returned items that no carrier brought them.
///
/// Returns no members if the recording cannot be read, or has no items to explain.
pub fn members(result: &ExplainedRun, dir: &Path) -> Vec<Member> {
    let Ok(files) = Files::read(dir) else {
        return Vec::new();
    };
    let lacks_traces = ("lacks_traces", "true".to_owned());
    if files.size() > MAX_RECORDING {
        return vec![lacks_traces];
    }

    let mut run = files.parse();
    run.consistency = result.options.consistency();
    let Ok(explainer) = causes::explanations_with(&run, result.carriers.clone()) else {
        return Vec::new();
    };

    // Some workloads' checkers cannot name the items that failed. If the recording shows a cause of
    // failure all the same, search the recording for those items.
    let mut wrong_items = result.verdict.problems.items();
    if wrong_items.is_empty() && !result.causes.is_empty() {
        wrong_items = explainer.find_wrong_items();
    }
    let items = likely_items(result, &wrong_items);
    let explanations = explain(explainer.as_ref(), &run, &items);
    let mut members = vec![
        ("stories", string(&pack(&explanations))),
        ("wrong_items", strings(&wrong_items)),
    ];

    // The report's script finds the items in hubcast's messages by itself.
    if !result.options.nodes.bin.has_known_internals() {
        let (carriers, is_complete) = carriers(explainer.as_ref(), &run);
        members.push(("carriers", string(&pack(&carriers))));
        if !is_complete {
            members.push(lacks_traces);
        }
        if result.carriers.iter().any(|it| !it.hidden.is_empty()) {
            members.push(("has_unseen_arrivals", "true".into()));
        }
    }
    members
}

/// The items that a reader is likely to pick: those with a problem, then the slowest. A node that
/// got a stale read from `seq-kv` has its own explanation.
fn likely_items(result: &ExplainedRun, wrong: &[String]) -> Vec<String> {
    let causes = result.causes.iter().map(|cause| cause.item.clone());
    let stale_readers = result
        .verdict
        .stale_reads
        .iter()
        .map(|(node, _)| format!("{node}{LAST_READ}"));
    let mut seen = BTreeSet::new();
    causes
        .chain(result.late_value.map(|value| value.to_string()))
        .chain(stale_readers)
        .chain(wrong.iter().cloned())
        .chain(slowest_values(result))
        .filter(|item| seen.insert(item.clone()))
        .collect()
}

/// A set's stable values, slowest first. Empty for other workloads, where a stable item's number
/// is not the name of an explanation.
fn slowest_values(result: &ExplainedRun) -> Vec<String> {
    if !entry(result.options.workload).is_set {
        return Vec::new();
    }

    let mut stable: Vec<_> = result.verdict.stable.iter().collect();
    stable.sort_by_key(|item| std::cmp::Reverse(item.latency));
    stable.iter().map(|item| item.value.to_string()).collect()
}

/// Explains as many of these items as fit, and returns the explanations as a JSON array.
fn explain(explainer: &dyn Explainer, run: &Recorded<'_>, items: &[String]) -> String {
    let silent_nodes = causes::silent_nodes(run);
    let mut explained = Vec::new();
    let mut length = 0;
    for item in items {
        let Some(mut explanation) = explain_item(explainer, run, &silent_nodes, item) else {
            continue;
        };
        explanation.sentences.sort_by_key(|sentence| sentence.at);
        let start = explanation.sentences.first().map(|sentence| sentence.at);
        let json = explanation_json(run, &explanation);

        length += json.len();
        if length > MAX_EXPLANATIONS {
            break;
        }
        explained.push((start, json));
    }

    // In chronological order, numbers differ less and so compress better.
    explained.sort();
    list(explained.into_iter().map(|(_, json)| json))
}

/// Explains an item, which names one of the `silent_nodes` that stopped replying, or operations
/// that went wrong, or else something that the workload's `explainer` knows.
fn explain_item(
    explainer: &dyn Explainer,
    run: &Recorded<'_>,
    silent_nodes: &[Explanation],
    item: &str,
) -> Option<Explanation> {
    let last_reader = item.strip_suffix(LAST_READ);
    let silent_node = silent_nodes.iter().find(|it| it.item == item).cloned();
    let mut explanation = silent_node
        .or_else(|| causes::explain_errors(run, item))
        .or_else(|| explainer.explain(last_reader.unwrap_or(item)).ok())?;
    explanation.add_outages(run);

    // The script looks the explanation up with the suffix, which the explainer does not know.
    if last_reader.is_some() {
        explanation.item = item.to_owned();
    }
    Some(explanation)
}

/// Encodes an explanation as `[item, title, conclusion, sentences]`.
fn explanation_json(run: &Recorded<'_>, explanation: &Explanation) -> String {
    let sentences = explanation.sentences.iter();
    list([
        string(&explanation.item),
        string(&explanation.title),
        string(&explanation.paragraph()),
        list(sentences.map(|sentence| sentence_json(run, sentence))),
    ])
}

/// Encodes a sentence as `[time, node, message, is_arrival, words]`. The script expects -1 if there
/// is no node or no message.
fn sentence_json(run: &Recorded<'_>, sentence: &Sentence) -> String {
    let (at, words) = (sentence.at.as_micros(), string(&sentence.words));
    let node = sentence.node().map_or(-1, |node| node as i64);
    let line = sentence.message.map_or(-1, |it| line_of(run, it) as i64);
    let is_arrival = u8::from(sentence.is_arrival());
    format!("[{at},{node},{line},{is_arrival},{words}]")
}

/// Lists each item with the messages that carry it. Also returns whether all items fit.
fn carriers(explainer: &dyn Explainer, run: &Recorded<'_>) -> (String, bool) {
    let (mut entries, mut length) = (Vec::new(), 0);
    for (index, item) in explainer.items().into_iter().enumerate() {
        // The report embeds only the start of a long recording.
        let lines = explainer
            .carriers(index)
            .into_iter()
            .take_while(|&message| run.messages[message].body.offset() < MAX_LINES as u64)
            .map(|message| line_of(run, message).to_string());
        let entry = format!("[\"{item}\",{}]", list(lines));
        length += entry.len();
        if length > MAX_CARRIERS {
            break;
        }
        entries.push(entry);
    }
    (list(entries), length <= MAX_CARRIERS)
}

/// The line in `messages.jsonl` where a message is sent. The report uses it as an id.
fn line_of(run: &Recorded<'_>, message: usize) -> usize {
    run.messages[message].sent.index as usize
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::run_options;
    use crate::run::result::{Counts, RunResult};
    use crate::workloads::{Mark, Verdict};

    #[test]
    fn only_items_that_exist_are_looked_up() {
        let items = |workload: &str| {
            let mut verdict = Verdict::default();
            verdict.add_stable(7, Mark::default(), None);
            let options = run_options(&format!("workload {workload} --bin hubcast"));
            let result = RunResult::new(&options, Counts::default(), verdict);
            likely_items(&result.into(), &[])
        };

        assert_eq!(items("g-set"), ["7"]);
        assert_eq!(items("txn-rw-register"), [""; 0]);
        assert_eq!(items("kafka"), [""; 0]);
    }

    #[test]
    fn a_lost_values_steps_include_the_kill_that_lost_it() {
        let files = causes::tests::files(
            "100 c0 n0 broadcast 6\n200 kill 0\n300 start 0\n900 c0 n0 read []",
        );
        let run = files.parse();
        let explainer = causes::explanations(&run).unwrap();

        let steps = explain_item(explainer.as_ref(), &run, &[], "6")
            .unwrap()
            .sentences;
        let faults = steps
            .iter()
            .filter(|it| it.mark() == Some(causes::LaneMark::Fault));
        let faults = Vec::from_iter(faults.map(|it| (it.at.as_micros() / 1000, it.node())));
        assert_eq!(faults, [(200, Some(0)), (300, Some(0))]);
    }
}
