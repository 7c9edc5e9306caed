//! Runs whole stories, and checks that their transcripts are consistent.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use crate::explain::causes::LaneMark;
use crate::explain::causes::diagram::Sentence;
use crate::explain::transcript::DEFAULT_STORY;
use crate::full_node::narrator::run_story;
use crate::test_text::Text;
use crate::tests::in_scratch_dir;
use hubcast::time::Instant;

/// The sentences of the default story's transcript, one per line.
fn default_text() -> String {
    let sentences = narrate(DEFAULT_STORY).into_iter();
    sentences.map(|sentence| sentence.words + "\n").collect()
}

#[test]
fn the_default_story_converges_and_is_deterministic() {
    let text = default_text();
    text.assert_contains(" messages: all nodes have 11 12 13");
    assert_eq!(text, default_text());
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn recording_size_grows_linearly_with_story_length() {
    let size = |values: u64| {
        let steps: String = (1..=values)
            .map(|value| format!("{} broadcast n{} {value}\n", value * 100, value % 5))
            .collect();
        in_scratch_dir(|dir| {
            let (_, finished) = run_story(&steps.parse().unwrap(), dir).unwrap();
            assert_eq!(finished.decide(dir).unwrap().ranking().findings, []);
            fs::metadata(dir.join("messages.jsonl")).unwrap().len()
        })
    };
    let (short, long) = (size(300), size(1200));
    assert!(
        long <= 4 * short,
        "the recording should grow linearly, but went from {short} to {long} bytes"
    );
}

#[test]
fn the_default_story_shows_batches_gaps_probes_and_restarts() {
    let text = default_text();
    text.assert_contains_all(&[
        "n0 starts a batch, which departs at 2.794 s (in 194 ms)",
        "ack 0; the network drops it",
        "n4 reports a gap to n0: offset 0 is missing and overdue",
        "n0 retransmits 2 items to n4, from offset 0 (n4 reported a",
        "ack 1: the link is cut",
        "n0 marks n3 as suspect: no ack for 1.61 s",
        "(timeout); next probe in 0.25 s",
        "(round-robin); next probe in 0.25 s",
        "n3 still suspects n0: the message proves only that n0 can send",
        "n0 marks n3 as healthy",
        "n0 detects a restart of n2",
        "n0 sends n2 sync [11-16]",
    ]);
}

fn narrate(story: &str) -> Vec<Sentence> {
    let story = story.parse().unwrap();
    in_scratch_dir(|dir| run_story(&story, dir).map(|(transcript, _)| transcript))
        .unwrap()
        .sentences
}

/// The golden stories and the default one.
fn stories() -> Vec<String> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stories");
    let paths = crate::test_files::list_visible(dir).into_iter();
    let paths = paths.filter(|path| path.extension().is_some_and(|end| end == "story"));
    let golden = paths.map(|path| fs::read_to_string(path).unwrap());
    golden.chain([DEFAULT_STORY.into()]).collect()
}

/// Each of the [`stories`] with its transcript, shared between tests.
static NARRATED: LazyLock<Vec<(String, Vec<Sentence>)>> = LazyLock::new(|| {
    stories()
        .iter()
        .map(|story| (story.clone(), narrate(story)))
        .collect()
});

/// Reads the delay that follows `words`, and returns when it ends. `unit` converts it to seconds.
fn announced_time(sentence: &Sentence, words: &str, unit: f64) -> Option<f64> {
    let (_, rest) = sentence.words.split_once(words)?;
    Some(time(sentence) + unit * rest.split(' ').next()?.parse::<f64>().ok()?)
}

fn time(sentence: &Sentence) -> f64 {
    (sentence.at - Instant::ZERO).as_secs_f64()
}

#[test]
fn each_batch_is_flushed_at_the_last_announced_time() {
    let (mut flushes, mut changes) = (0, 0);
    for (story, sentences) in &*NARRATED {
        let mut announced: Option<f64> = None;
        for each in sentences.iter().filter(|each| each.node() == Some(0)) {
            if each.mark() == Some(LaneMark::Batch) {
                changes += usize::from(announced.is_some());
                announced = announced_time(each, "(in ", 0.001);
            } else if each.words.starts_with("n0's batch") {
                flushes += 1;
                let is_due = |due: f64| (due - time(each)).abs() < 0.0015;
                assert!(
                    announced.take().is_some_and(is_due),
                    "a batch should be flushed at its announced time, unlike {each:?}\n{story}"
                );
            } else if each.mark() == Some(LaneMark::Fault) && each.words.starts_with("KILL") {
                announced = None;
            }
        }
        assert_eq!(
            announced, None,
            "every announced batch should be flushed:\n{story}"
        );
    }
    assert!(
        flushes > 12 && changes > 0,
        "expected over 12 flushes and a rescheduled one, got {flushes} and {changes}"
    );
}

#[test]
fn a_batch_that_no_leaf_needs_is_not_mentioned() {
    for sentence in narrate("nodes 3\n0 lose n1 n0\n0 broadcast n1 11\n") {
        sentence.words.assert_lacks("batch");
    }
}

#[test]
fn each_probe_is_on_time_or_says_why_it_is_early() {
    const REASONS: [&str; 3] = ["can send", "after a recovery", "round-robin"];
    let mut probes = 0;
    for (story, sentences) in &*NARRATED {
        // When the next probe is due, by sender and receiver.
        let mut announced: BTreeMap<String, f64> = BTreeMap::new();
        for each in sentences
            .iter()
            .filter(|each| each.mark() == Some(LaneMark::Event))
        {
            let Some((link, _)) = each.words.split_once(" from offset") else {
                continue;
            };
            probes += usize::from(link.contains(" probes "));
            if let Some(due) = announced.remove(link) {
                let may_be_early = REASONS.iter().any(|reason| each.words.contains(reason));
                let is_on_time =
                    time(each) < due + 0.011 && (may_be_early || time(each) >= due - 0.011);
                assert!(
                    is_on_time,
                    "the probe should be sent at {due} s, or say why it is early: {each:?}\n{story}"
                );
            }
            if let Some(due) = announced_time(each, "next probe in ", 1.0) {
                announced.insert(link.into(), due);
            }
        }
    }
    assert!(probes > 20, "expected over 20 probes, got {probes}");
}
