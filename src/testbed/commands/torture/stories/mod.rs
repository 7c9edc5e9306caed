//! The built-in [stories](crate::story) that `torture` plays against any node but the full one.
//!
//! They only use faults that occur in the challenges: no kills, no duplicates, and no latency
//! above 100 ms. Kafka's challenges have no partitions, so its stories have no faults at all.
//! Only the `warm` values come at once: each story leaves the nodes a second before its steps.
//!
//! A correct node may acknowledge nothing during a fault, and a story without any acknowledged
//! write fails. So each begins with a write, at least 2 s before its fault. That is enough for a
//! node that sends once a second and then waits for its peers.
//!
//! If one end of a link retransmits, the other end's replies can repair its own dropped messages.
//! So in `unheard` and `deaf`, values cross n1's links in only one direction each. Between them,
//! they test a hub's retransmissions and a leaf's, whichever node is the hub.

use std::time::Duration;

use hubcast::time::Instant;
use hubcast::workload_name::Name;

use crate::story::{Action, Story};

/// How long every built-in story waits before its final reads, as in Maelstrom.
pub const SILENCE: Duration = Duration::from_secs(10);

/// `seq-kv` returns stale values at random, so counter stories run with several seeds.
const COUNTER_SEEDS: [u64; 3] = [1, 2, 3];

macro_rules! files {
    ($dir:literal: $($name:literal),+) => {
        &[$(($name, include_str!(concat!($dir, "/", $name, ".story")))),+]
    };
}

/// A built-in story.
#[derive(Clone, Debug)]
pub struct BuiltIn {
    /// The file's name, without `.story`. Variants with different seeds share it.
    pub name: &'static str,
    pub parsed: Story,
}

/// The stories for a workload, simplest first. Empty if it has none.
pub fn for_workload(workload: Name) -> Vec<BuiltIn> {
    let parse = |files: &[(&'static str, &str)]| {
        let stories = files.iter().map(|&(name, text)| BuiltIn::parse(name, text));
        stories.collect()
    };
    let counter = files!(
        "counter": "one", "twice", "each", "after", "between", "stream", "long",
        "away", "unheard", "deaf", "reply"
    );

    match workload {
        Name::Broadcast => {
            parse(files!("broadcast": "one", "twice", "each", "stream", "away", "unheard", "deaf"))
        }
        Name::Kafka => parse(files!("kafka": "one", "twice", "each", "after", "stream", "commit")),
        Name::GCounter => counter
            .iter()
            .flat_map(|&(name, text)| with_each_seed(name, text))
            .collect(),
        Name::PnCounter => counter
            .iter()
            .flat_map(|&(name, text)| with_each_seed(name, &adapt_to_pn_counter(text)))
            .collect(),
        Name::Echo | Name::UniqueIds | Name::GSet => Vec::new(),
        Name::Txn | Name::LinKv | Name::TxnListAppend => Vec::new(),
    }
}

/// Turns a `g-counter` story into a `pn-counter` story, in which n1's deltas are negative.
fn adapt_to_pn_counter(text: &str) -> String {
    text.replace("g-counter", "pn-counter")
        .replace("add n1 ", "add n1 -")
}

/// One variant of a counter story for each seed, which is set in a line before `nodes`.
fn with_each_seed(name: &'static str, text: &str) -> [BuiltIn; COUNTER_SEEDS.len()] {
    COUNTER_SEEDS.map(|seed| {
        let setting = format!("\nseed {seed}\nnodes ");
        BuiltIn::parse(name, &text.replace("\nnodes ", &setting))
    })
}

impl BuiltIn {
    fn parse(name: &'static str, text: &str) -> BuiltIn {
        let mut parsed: Story = text.parse().expect("built-in stories should be valid");
        // Maelstrom checks only the final reads.
        parsed.may_reads_fail = true;
        BuiltIn { name, parsed }
    }

    /// The time from the start to the final reads.
    pub fn duration(&self) -> Duration {
        self.parsed
            .actions
            .last()
            .map_or(Duration::ZERO, |(at, _)| *at - Instant::ZERO)
    }

    /// This story with `silence` before its final reads instead of [`SILENCE`].
    pub fn with_silence(&self, silence: Duration) -> BuiltIn {
        let [old, new] = [self.duration(), self.duration() - SILENCE + silence]
            .map(|time| format!("\n{} end\n", time.as_millis()));
        BuiltIn::parse(self.name, &self.parsed.text.replace(&old, &new))
    }

    /// This story on a network without latency.
    pub fn without_latency(&self) -> BuiltIn {
        let setting = format!("\nlatency {}\n", self.parsed.latency.as_millis());
        BuiltIn::parse(
            self.name,
            &self.parsed.text.replace(&setting, "\nlatency 0\n"),
        )
    }

    /// Whether the network may drop messages.
    pub fn has_fault(&self) -> bool {
        self.fault().is_some()
    }

    /// A short label for the story's network fault.
    pub fn class(&self) -> &'static str {
        self.fault().unwrap_or("no fault")
    }

    fn fault(&self) -> Option<&'static str> {
        self.parsed
            .actions
            .iter()
            .find_map(|(_, action)| match action {
                Action::Isolate(_) => Some("partition"),
                Action::Cut(..) => Some("dropped messages"),
                _ => None,
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_fault_is_a_cut_at_least_two_seconds_after_a_write() {
        for story in Name::ALL.iter().flat_map(|(_, name)| for_workload(*name)) {
            let actions = &story.parsed.actions;
            let (written_at, first) = &actions[0];
            assert!(first.is_write(), "{story:?}");

            for (at, action) in actions {
                match action {
                    Action::Isolate(_) | Action::Cut(..) => {
                        assert!(*at - *written_at >= Duration::from_secs(2), "{story:?}");
                    }
                    Action::Heal | Action::End => {}
                    _ => assert!(action.target_node().is_some(), "unknown fault {action:?}"),
                }
            }
        }
    }

    #[test]
    fn every_story_has_expect_all_and_an_adjustable_final_wait() {
        for (workload, count) in [
            (Name::Broadcast, 7),
            (Name::GCounter, 33),
            (Name::PnCounter, 33),
            (Name::Kafka, 6),
        ] {
            let stories = for_workload(workload);
            assert_eq!(stories.len(), count);
            for (index, story) in stories.iter().enumerate() {
                assert_eq!(story.parsed.workload, workload);
                assert!(story.parsed.expects_all);
                assert_eq!(story.parsed.actions[0].0, Instant::from_millis(1000));
                assert!(stories[..index].iter().all(|it| it.parsed != story.parsed));
                assert!(story.parsed.text.lines().all(|line| line.len() <= 78));
                assert!(story.without_latency().parsed.latency.is_zero());
                let extended = story.with_silence(6 * SILENCE);
                for (story, silence) in [(story, SILENCE), (&extended, 6 * SILENCE)] {
                    let [.., (last, _), (end, Action::End)] = &story.parsed.actions[..] else {
                        panic!("expected an event and then 'end' in {story:?}");
                    };
                    assert_eq!(*end - *last, silence, "the final wait of {story:?}");
                }
            }
        }
    }
}
