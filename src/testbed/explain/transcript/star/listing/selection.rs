//! Chooses the messages that get a row. Nodes that gossip or poll can send thousands.
//!
//! A listing that is too long keeps what the story is about:
//!
//! 1. the clients' requests and their replies, and whatever a `lose`, say, has hit;
//! 2. the first messages after each step, as long as there is room;
//! 3. one round of each [sort](Sort) of message that would otherwise not show at all.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hubcast::time::Instant;

use super::super::SILENCE;
use crate::explain::causes::timeline::Exchanges;
use crate::recording::reader::{Party, Recorded};
use crate::story::{Action, Story};

/// With up to this many messages besides the story's own, nothing is left out.
const MAX_UNCUT: usize = 300;

/// With more, this many rows show what follows the steps.
const AFTER_STEPS: usize = 150;

/// How many of those a step gets at a time. With fewer, no exchange might be shown to its end.
const SHARE: usize = 30;

/// The most rounds that are added, the most messages in one, and how long it may last.
const MAX_ROUNDS: usize = 10;
const MAX_IN_ROUND: usize = 20;
const ROUND_TIME: Duration = Duration::from_secs(1);

/// A story's messages, by their indices in the recording.
pub struct Selection {
    /// Those that get a row.
    pub shown: BTreeSet<usize>,
    /// The others, in runs that no row interrupts.
    pub gaps: Vec<Vec<usize>>,
}

/// Messages of one sort tell the reader much the same.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Sort<'a> {
    kind: &'a str,
    /// Whether it follows a pause on its link, and no step: it may be a slow heartbeat.
    is_unprompted: bool,
    /// If it was dropped, how many of the story's cuts and kills had happened.
    dropped_after: Option<usize>,
}

impl Selection {
    pub fn new(story: &Story, exchanges: &Exchanges<'_>) -> Selection {
        let run = exchanges.run;
        // A node may send something as soon as it gets `init`, just before the story begins.
        let is_listed = |&index: &usize| {
            let message = &run.messages[index];
            message.sent > run.began || (message.is_between_servers() && !story.is_warm)
        };
        let listed = Vec::from_iter((0..run.messages.len()).filter(is_listed));

        let is_storys_own = |&index: &usize| {
            let request = &run.messages[exchanges.request(index).unwrap_or(index)];
            matches!(request.src, Party::Client(_)) || run.messages[index].fault().is_some()
        };
        let (own, others): (Vec<_>, Vec<_>) = listed.iter().copied().partition(is_storys_own);
        let mut shown = BTreeSet::from_iter(own);

        if others.len() <= MAX_UNCUT {
            shown.extend(others);
        } else {
            let steps = Steps::of(story, run);
            shown.extend(share_among_steps(run, &steps, &others));
            shown.extend(find_unseen_rounds(run, &steps, &others, &shown));
        }

        let gaps = listed.split(|index| shown.contains(index));
        let gaps = Vec::from_iter(gaps.filter(|gap| !gap.is_empty()).map(<[_]>::to_vec));
        Selection { shown, gaps }
    }
}

/// When a story does something.
struct Steps {
    /// The times of all its events, and of the final reads.
    all: BTreeSet<Instant>,
    /// Those of its cuts and kills, in order.
    faults: Vec<Instant>,
}

impl Steps {
    fn of(story: &Story, run: &Recorded<'_>) -> Steps {
        use Action::{Cut, CutLink, Isolate, Kill};
        let events = story.actions.iter();
        let is_fault =
            |(_, it): &&(_, Action)| matches!(it, Isolate(_) | Cut(..) | CutLink(..) | Kill(_));
        let requests = run.operations.iter().map(|it| it.begun.time);
        Steps {
            all: events.clone().map(|(at, _)| *at).chain(requests).collect(),
            faults: events.filter(is_fault).map(|(at, _)| *at).collect(),
        }
    }

    fn find_last(&self, until: Instant) -> Option<Instant> {
        self.all.range(..=until).next_back().copied()
    }
}

/// The first `messages` after each step. The steps get a share each in turn, and what precedes the
/// first step gets the rest.
fn share_among_steps(run: &Recorded<'_>, steps: &Steps, messages: &[usize]) -> Vec<usize> {
    let find_step = |index: &usize| steps.find_last(run.messages[*index].sent.time);

    let mut ranked = Vec::new();
    for period in messages.chunk_by(|a, b| find_step(a) == find_step(b)) {
        let is_early = find_step(&period[0]).is_none();
        let rank = |(position, index)| (is_early, position / SHARE, index);
        ranked.extend(period.iter().copied().enumerate().map(rank));
    }

    ranked.sort_unstable();
    Vec::from_iter(ranked.iter().take(AFTER_STEPS).map(|&(.., index)| index))
}

/// The first round of each sort of `messages` of which none is `shown`.
fn find_unseen_rounds(
    run: &Recorded<'_>,
    steps: &Steps,
    messages: &[usize],
    shown: &BTreeSet<usize>,
) -> Vec<usize> {
    let mut sorts = Vec::from_iter(group_by_sort(run, steps, messages).into_values());
    sorts.retain(|sort| !sort.iter().any(|index| shown.contains(index)));
    sorts.sort_unstable();

    let mut rounds = Vec::new();
    for sort in sorts.iter().take(MAX_ROUNDS) {
        let end = run.messages[sort[0]].sent.time + ROUND_TIME;
        let is_in_round = |index: &&usize| run.messages[**index].sent.time < end;
        rounds.extend(sort.iter().take(MAX_IN_ROUND).take_while(is_in_round));
    }
    rounds
}

fn group_by_sort<'a>(
    run: &'a Recorded<'_>,
    steps: &Steps,
    messages: &[usize],
) -> BTreeMap<Sort<'a>, Vec<usize>> {
    let mut sorts: BTreeMap<_, Vec<_>> = BTreeMap::new();
    let mut last_sent = BTreeMap::new();

    for &index in messages {
        let message = &run.messages[index];
        let (kind, now) = (message.kind(), message.sent.time);
        let previous = last_sent.insert((kind, message.src, message.dest), now);
        let last_cause = previous.max(steps.find_last(now)).unwrap_or_default();

        let count_faults = |until| steps.faults.partition_point(|&at| at <= until);
        let sort = Sort {
            kind,
            is_unprompted: last_cause + SILENCE <= now,
            dropped_after: message.dropped().map(|(at, _)| count_faults(at.time)),
        };
        sorts.entry(sort).or_default().push(index);
    }
    sorts
}
