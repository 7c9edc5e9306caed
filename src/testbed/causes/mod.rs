//! What happened to an item of a run, and why: from the recording alone, for any node.
//!
//! An item is a value, an addition, a message of a log, or whatever else the clients of a workload
//! give to the nodes. Its [`Story`] tells which node had it when, which messages brought it, which
//! ones were dropped, and, if something is wrong with it, the cause. The protocol of the nodes is
//! unknown; [`fields`] finds the items in their messages. A story claims only what the run has
//! shown.
//!
//! | file | content |
//! |---|---|
//! | [`errors`] | the errors in the nodes' logs |
//! | [`fields`] | the fields of an unknown protocol that carry items |
//! | [`ending`] | what the nodes of a story have in the end |
//! | [`set`] | the stories of `broadcast` and `g-set` |
//! | [`counter`] | the stories of `g-counter` and `pn-counter` |
//! | [`kafka`] | the stories of `kafka` |
//! | [`register`] | the stories of `lin-kv` |
//! | [`ids`] | the stories of `unique-ids` |
//! | [`transactions`] | the stories of `txn-rw-register` and `txn-list-append` |
//! | [`services`] | what the nodes asked Maelstrom's key-value services |
//! | [`evidence`] | why operations contradict each other, for all workloads without values |
//! | [`unanswered`] | requests without an answer, and nodes that stop answering |
//! | [`replay`] | the workload's checker, again on the recorded history |
//! | [`reach`] | what a node can have known at a moment |
//! | [`diagram`], [`text`], [`words`] | a story as text: a space-time diagram with sentences |

mod counter;
pub mod diagram;
pub mod ending;
mod errors;
mod evidence;
mod fields;
mod ids;
mod kafka;
mod reach;
mod register;
pub mod replay;
#[cfg(test)]
mod sample;
mod services;
mod set;
pub use set::bill::Bill;
pub use set::flights;
#[cfg(test)]
mod tests;
mod text;
mod transactions;
mod unanswered;
mod words;

use std::collections::BTreeMap;

use hubcast::workload::Name;

use crate::args::caller::quote;
use crate::recording::reader::Recorded;
use crate::workloads::transactions::Consistency;
use diagram::Sentence;
use words::list;

/// The maximum number of causes that are reported for a run.
const MAX_CAUSES: usize = 3;

/// The mistake with an item if none is certain.
const UNKNOWN: &str = "went wrong for a reason that is not known";

/// The maximum number of items whose stories are compared to find the causes.
const MAX_ITEMS: usize = 2000;

/// The story of an item.
#[derive(Clone, Debug, PartialEq)]
pub struct Story {
    /// The item, as the user types it after `trace RUN`.
    pub item: String,
    /// What the item is: "value 6".
    pub title: String,
    /// The word that stands for the item in the nodes' logs. `None` if it has none. Then the story
    /// shows the log lines at the time of its events.
    pub word: Option<String>,
    /// What happened, in any order; [`tell`] sorts the sentences by time. A sentence's message is its
    /// index in [`Recorded::messages`].
    pub sentences: Vec<Sentence>,
    /// The nodes that matter for the conclusion, in the order in which the item came to them. They
    /// have a lane in the diagram even if there is no room for all nodes.
    pub nodes: Vec<usize>,
    /// The last sentence: the cause, or how the item reached all nodes.
    pub conclusion: String,
    /// The kind of the mistake, as the end of a sentence: "was dropped and not sent again". Items
    /// with the same one are counted together. `None` if nothing is wrong, or if no cause was found.
    pub mistake: Option<&'static str>,
}

/// The cause of a failed run.
#[derive(Clone, Debug, PartialEq)]
pub struct Cause {
    /// How many items have a story with this mistake.
    pub count: usize,
    /// Which ones they are besides the first, as the end of its title; empty if there are no others.
    pub others: String,
    /// The first of them, with its [title](Story::title), its [mistake](Story::mistake) and its
    /// [conclusion](Story::conclusion).
    pub item: String,
    pub title: String,
    pub mistake: &'static str,
    pub why: String,
    /// The command that traces this item, quoted for the shell.
    pub command: String,
}

/// The stories of one workload. A value of this type has what all stories of a run share.
pub trait Stories {
    /// The items with which something is wrong, for workloads whose checker cannot name them.
    fn find_wrong_items(&self) -> Vec<String> {
        Vec::new()
    }

    /// The item with the most instructive story if nothing is wrong, such as the slowest one. `None`
    /// if there is no item.
    fn find_example(&self) -> Option<String>;

    /// The items that are recognised in messages, each with the messages between nodes that carry it:
    /// their indices in [`Recorded::messages`].
    fn carriers(&self) -> Vec<(String, &[usize])> {
        Vec::new()
    }

    /// Tells the story of an item.
    ///
    /// # Errors
    ///
    /// If the run has no such item. The text says what there is.
    fn tell(&self, item: &str) -> Result<Story, String>;
}

/// The stories of a run.
///
/// # Errors
///
/// If its workload has no stories, or if no client sent anything that can have one.
pub fn stories<'a>(run: &'a Recorded<'a>) -> Result<Box<dyn Stories + 'a>, String> {
    let Some(workload) = run.workload() else {
        return Err("the recording has no request that changes something".into());
    };
    match workload {
        Name::Broadcast | Name::GSet => Ok(Box::new(set::Values::new(run))),
        Name::GCounter | Name::PnCounter => Ok(Box::new(counter::Additions::new(run))),
        Name::Kafka => Ok(Box::new(kafka::Logs::new(run))),
        Name::LinKv => Ok(Box::new(register::Keys::new(run))),
        Name::UniqueIds => Ok(Box::new(ids::Ids::new(run))),
        Name::Txn | Name::TxnListAppend => Ok(Box::new(transactions::Transactions::new(run))),
        Name::Echo => Err("echo has no stories".into()),
    }
}

/// Tells the story of an item, or the most instructive one, with the nodes' own log lines.
///
/// # Errors
///
/// If the workload has no stories, or the run no such item.
pub fn tell(run: &Recorded<'_>, item: Option<&str>) -> Result<Story, String> {
    let cause = || Some(causes(run, &[], "").into_iter().next()?.item);
    let item = item.map(String::from).or_else(cause);
    // Where a node does not answer, its story is that of its answers.
    let mut silent = silent_nodes(run).into_iter();
    let mut story = match silent.find(|story| Some(&story.item) == item.as_ref()) {
        Some(story) => story,
        None => {
            let stories = stories(run)?;
            let item = item.or_else(|| stories.find_example());
            stories.tell(&item.ok_or("there is nothing to tell: no request succeeded")?)?
        }
    };
    story.add_outages(run);
    story.add_log_lines(run);
    Ok(story)
}

/// The stories of the nodes that do not answer. Their items are the names of these nodes.
pub fn silent_nodes(run: &Recorded<'_>) -> Vec<Story> {
    let silences = unanswered::find_silences(run).into_iter();
    silences.map(|silence| silence.story).collect()
}

/// The causes of what is wrong with a run: first the nodes that do not answer, and then the most
/// frequent mistakes with items. `items` are those with a problem, if the checker's verdict on the run
/// is at hand. `command` tells the story of an item that is added to it. There is no cause if none was
/// found, or if the end of the recording is missing.
pub fn causes(run: &Recorded<'_>, items: &[String], command: &str) -> Vec<Cause> {
    if run.is_truncated {
        return Vec::new();
    }
    let silences = unanswered::find_silences(run);
    let is_total = silences.iter().any(|silence| silence.is_total);
    let silences = silences.into_iter().map(|silence| silence.story);
    let mut first = count_mistakes(silences, command, |items| {
        format!(", and those to {}", list(&items[1..]))
    });
    if is_total {
        // Everything else may follow from that.
        return first;
    }
    let Ok(stories) = stories(run) else {
        return first;
    };
    let mut found = match items {
        [] => stories.find_wrong_items(),
        items => items.to_vec(),
    };
    if found.is_empty() {
        found = replay::replay(run, Consistency::READ_COMMITTED)
            .problems
            .items();
    }
    let carriers = stories.carriers().into_iter();
    let all: Vec<i64> = carriers.filter_map(|(item, _)| item.parse().ok()).collect();
    let told = found.iter().take(MAX_ITEMS);
    let told = told.filter_map(|item| stories.tell(item).ok());
    let found = count_mistakes(told, command, |items| describe_others(&all, items));
    first.extend(found);
    // If no mistake is certain, the first story still says what the nodes had seen.
    if first.iter().any(|cause| cause.mistake != UNKNOWN) {
        first.retain(|cause| cause.mistake != UNKNOWN);
    }
    first.truncate(MAX_CAUSES);
    first
}

/// Finds the mistakes in these stories, the most frequent first. `describe_others` says which items have
/// the same mistake as the first of them.
fn count_mistakes(
    stories: impl Iterator<Item = Story>,
    command: &str,
    describe_others: impl Fn(&[String]) -> String,
) -> Vec<Cause> {
    let mut mistakes: BTreeMap<&str, (Story, Vec<String>)> = BTreeMap::new();
    for story in stories {
        let (mistake, item) = (story.mistake.unwrap_or(UNKNOWN), story.item.clone());
        let (_, items) = mistakes.entry(mistake).or_insert((story, Vec::new()));
        items.push(item);
    }
    let causes = mistakes.into_iter().map(|(mistake, (story, items))| Cause {
        count: items.len(),
        others: match items.len() {
            2.. if mistake != UNKNOWN => describe_others(&items),
            _ => String::new(),
        },
        command: format!("{command} {}", quote(&story.item)),
        item: story.item,
        title: story.title,
        mistake,
        why: story.conclusion,
    });
    let mut causes: Vec<Cause> = causes.collect();
    causes.sort_by_key(|cause| std::cmp::Reverse(cause.count));
    causes
}

/// Says how many items have the same mistake as the first of them. `all` are the numbers of the run.
fn describe_others(all: &[i64], items: &[String]) -> String {
    let count = items.len() - 1;
    let numbers: Option<Vec<i64>> = items.iter().map(|item| item.parse().ok()).collect();
    match numbers {
        Some(numbers) if count > 1 && all.ends_with(&numbers) => {
            format!(", and all {count} above it")
        }
        _ => format!(", and {count} more like it"),
    }
}

impl std::fmt::Display for Cause {
    /// What went wrong with how many items, and the one sentence that says why.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}{}: {}", self.title, self.others, self.why)
    }
}
