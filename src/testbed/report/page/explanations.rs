//! Builds the report's explanations and finds the messages that carry each item, for any program.

use std::collections::BTreeSet;
use std::path::Path;

use super::data::{Member, list, string, strings};
use super::lines::MAX_LINES;
use super::pack::pack;
use crate::explain::ExplainedRun;
use crate::explain::causes::diagram::Sentence;
use crate::explain::causes::{self, Explainer};
use crate::recording::reader::{Files, Recorded};
use crate::workloads::entry;

/// The size limit for explanations before packing, in bytes. The standard run fits in full.
const MAX_EXPLANATIONS: usize = 400_000;

/// The largest recording that gets explanations, in bytes. A larger one takes seconds to read.
const MAX_RECORDING: u64 = 30_000_000;

/// The size limit for carrier lists before packing, in bytes.
const MAX_CARRIERS: usize = 12_000_000;

/// The suffix that makes a node's name refer to its last read. The name alone is ambiguous: if the
/// node has left requests unanswered, it selects those instead. `recording.js` uses the same
/// suffix.
const LAST_READ: &str = ":read";

/// The explanations and each item's messages; empty if the recording is too long or the workload
/// has no explanations.
pub fn members(result: &ExplainedRun, dir: &Path) -> Vec<Member> {
    let Ok(files) = Files::read(dir) else {
        return Vec::new();
    };
    let incomplete = ("lacks_traces", "true".to_owned());
    if files.size() > MAX_RECORDING {
        return vec![incomplete];
    }
    let mut run = files.parse();
    run.consistency = result.options.consistency();
    let Ok(all) = causes::explanations(&run) else {
        return Vec::new();
    };
    let packed = |json: &str| string(&pack(json));
    let mut wrong = result.verdict.problems.items();
    if wrong.is_empty() && !result.causes.is_empty() {
        wrong = all.find_wrong_items();
    }
    let explanations = explain(&*all, &run, &likely_items(result, &wrong));
    let mut members = vec![
        ("stories", packed(&explanations)),
        ("wrong_items", strings(&wrong)),
    ];
    // The report already knows hubcast's message fields.
    if result.options.nodes.bin.is_some() {
        let (carriers, is_complete) = carriers(&*all, &run);
        members.push(("carriers", packed(&carriers)));
        members.extend((!is_complete).then_some(incomplete));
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
        .chain(stale_readers)
        .chain(wrong.iter().cloned())
        .chain(slowest_values(result))
        .filter(|item| seen.insert(item.clone()))
        .collect()
}

/// A set's stable values, slowest first. Empty for other workloads, where a stable item's number
/// is not the name of an explanation.
fn slowest_values(result: &ExplainedRun) -> Vec<String> {
    if !entry(result.options.workload).has_integer_items {
        return Vec::new();
    }

    let mut stable: Vec<_> = result.verdict.stable.iter().collect();
    stable.sort_by_key(|item| std::cmp::Reverse(item.latency));
    stable.iter().map(|item| item.value.to_string()).collect()
}

/// Explains as many of these items as fit. Each entry has the item, title, conclusion and
/// sentences.
fn explain(all: &dyn Explainer, run: &Recorded<'_>, items: &[String]) -> String {
    let (mut explained, mut length) = (Vec::new(), 0);
    let silent = causes::silent_nodes(run);
    for item in items {
        let silent = silent
            .iter()
            .find(|explanation| explanation.item == *item)
            .cloned()
            .or_else(|| causes::explain_errors(run, item));
        let subject = item.strip_suffix(LAST_READ).unwrap_or(item);
        let Some(mut explanation) = silent.or_else(|| all.explain(subject).ok()) else {
            continue;
        };
        if subject != item {
            explanation.item.clone_from(item);
        }
        explanation.sentences.sort_by_key(|sentence| sentence.at);
        let start = explanation.sentences.first().map(|sentence| sentence.at);
        let sentences = explanation
            .sentences
            .iter()
            .map(|sentence| sentence_json(run, sentence));
        let (item, title) = (string(&explanation.item), string(&explanation.title));
        let conclusion = string(&explanation.paragraph());
        let explanation = list([item, title, conclusion, list(sentences)]);
        length += explanation.len();
        if length > MAX_EXPLANATIONS {
            break;
        }
        explained.push((start, explanation));
    }
    // In chronological order, numbers differ less and so compress better.
    explained.sort();
    list(explained.into_iter().map(|(_, explanation)| explanation))
}

fn sentence_json(run: &Recorded<'_>, sentence: &Sentence) -> String {
    let (at, words) = (sentence.at.as_micros(), string(&sentence.words));
    let node = sentence.node().map_or(-1, |node| node as i64);
    let line = sentence.message.map_or(-1, |it| line_of(run, it) as i64);
    let is_arrival = u8::from(sentence.is_arrival());
    format!("[{at},{node},{line},{is_arrival},{words}]")
}

/// Lists each item with the messages that carry it. Also returns whether all items fit.
fn carriers(all: &dyn Explainer, run: &Recorded<'_>) -> (String, bool) {
    let (mut entries, mut length) = (Vec::new(), 0);
    for (index, item) in all.items().into_iter().enumerate() {
        let lines = all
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
            let options = run_options(&format!("workload {workload}"));
            let result = RunResult::new(&options, Counts::default(), verdict);
            likely_items(&result.into(), &[])
        };

        assert_eq!(items("g-set"), ["7"]);
        assert_eq!(items("txn-rw-register"), [""; 0]);
        assert_eq!(items("kafka"), [""; 0]);
    }
}
