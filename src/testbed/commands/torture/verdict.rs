//! What the replays of a failed story say about a node.

use std::time::Duration;

use super::plays::{Finding, MAX_NODES, Symptom};
use crate::report::summary::Layout;
use crate::support::terminal::Style;
use crate::torture::stories::{BuiltIn, SILENCE};

/// How long a replay stays silent before its final reads, if the first attempt's reads were
/// incomplete. The nodes are not polled in the meantime, since that would refresh their view of
/// `seq-kv`.
pub const LONG_SILENCE: Duration = Duration::from_secs(60);

/// The maximum number of replays of a failed story. A bug that shows up one time in three slips
/// through eight replays 4% of the time, and would then be mistaken for slowness.
const MAX_REPLAYS: usize = 8;

/// The outcome of replaying a failed story, from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// The node gave a wrong reply, lost data or crashed, or it failed again in this many replays.
    Broken(usize),
    /// The failure did not recur, and timing does not explain it.
    Unconfirmed,
    /// The story failed only while the machine was too busy.
    Delayed,
    /// The final reads were correct after a longer silence.
    Late,
    /// The only failures were timeouts, and they went away without latency.
    Slow,
}

impl Verdict {
    /// The verdict on a story that showed `symptom`, and then failed in this many replays.
    pub fn new(symptom: Symptom, failures: usize) -> Verdict {
        match (failures, symptom) {
            (0, Symptom::Incomplete) => Verdict::Late,
            (0, Symptom::Timeouts) => Verdict::Slow,
            (0, Symptom::Delayed) => Verdict::Delayed,
            (0, Symptom::Other) => Verdict::Unconfirmed,
            _ => Verdict::Broken(failures),
        }
    }
}

/// How many times to replay a failed story: as many as can run in parallel, up to [`MAX_REPLAYS`].
pub fn count_replays(story: &BuiltIn) -> usize {
    (MAX_NODES / story.parsed.nodes).min(MAX_REPLAYS)
}

/// The closing paragraph about a story that failed.
pub fn describe_verdict(verdict: Verdict, story: &BuiltIn, finding: &Finding) -> String {
    let class = if story.has_fault() && !finding.had_fault {
        "its fault had no effect"
    } else {
        story.class()
    };
    let what = format!("in '{}' ({class}), {}", story.name, finding.summary);
    let replays = count_replays(story);
    let (short, long) = (SILENCE.as_secs(), LONG_SILENCE.as_secs());
    let latency = story.parsed.latency.as_millis();
    let text = match verdict {
        Verdict::Broken(0) => format!("{what}. All {replays} replays passed, so suspect a race."),
        Verdict::Broken(count) => {
            format!("{what}. It failed again in {count} of {replays} replays.")
        }
        Verdict::Unconfirmed => format!(
            "{what}, but all {replays} replays passed. Suspect a race, or a timeout that is too \
             short for a busy machine."
        ),
        Verdict::Delayed => format!("{what}."),
        Verdict::Slow => format!(
            "{what}. No answer was wrong, and without the story's {latency} ms of latency all \
             {replays} replays passed. The challenges have no latency, but a real network does."
        ),
        Verdict::Late => format!(
            "{what} after {short} s of silence, which is all that a challenge allows. After \
             {long} s, all {replays} replays passed, so the node looks slow rather than broken."
        ),
    };
    match verdict {
        Verdict::Broken(_) => labeled(Style::Fail, "FAIL", &text),
        Verdict::Unconfirmed | Verdict::Delayed => labeled(Style::Warning, "INCONCLUSIVE", &text),
        Verdict::Slow => labeled(Style::Warning, "SLOW", &text),
        Verdict::Late => labeled(Style::Warning, "LATE", &text),
    }
}

/// The verdict line, preceded by a blank line.
pub fn labeled(style: Style, label: &str, text: &str) -> String {
    format!("\n{}", Layout::for_terminal().labeled(style, label, text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passing_replays_excuse_slowness_but_no_wrong_reply_or_crash() {
        assert_eq!(Verdict::new(Symptom::Incomplete, 0), Verdict::Late);
        assert_eq!(Verdict::new(Symptom::Timeouts, 0), Verdict::Slow);
        assert_eq!(Verdict::new(Symptom::Timeouts, 1), Verdict::Broken(1));
        assert_eq!(Verdict::new(Symptom::WrongReply, 0), Verdict::Broken(0));
        assert_eq!(Verdict::new(Symptom::Abort, 0), Verdict::Broken(0));
    }
}
