//! What has happened in a cluster, to explain a failure.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};

/// A time or a delay, in milliseconds.
pub type Ms = u64;

/// How many entries a list shows at most.
const SHOWN: usize = 20;

pub enum Entry {
    /// A client writes a value to this node.
    Write(usize, String),
    /// A message to this node, with the delay of each copy that arrives.
    Message(usize, String, Vec<Ms>),
    Restart(usize),
}

impl Entry {
    /// Whether this has a bearing on where `value` is.
    fn concerns(&self, value: &str) -> bool {
        match self {
            Entry::Write(_, text) | Entry::Message(_, text, _) => {
                let mut numbers = text.split(|it: char| !it.is_ascii_digit());
                numbers.any(|number| number == value)
            }
            Entry::Restart(_) => true,
        }
    }
}

impl Display for Entry {
    fn fmt(&self, out: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Entry::Write(node, value) => write!(out, "a client writes {value} to n{node}"),
            Entry::Restart(node) => write!(out, "n{node} restarts"),
            Entry::Message(_, line, delays) if delays.is_empty() => write!(out, "dropped: {line}"),
            Entry::Message(_, line, delays) => {
                let delays = Vec::from_iter(delays.iter().map(Ms::to_string));
                write!(out, "arrives after {} ms: {line}", delays.join(" and "))
            }
        }
    }
}

#[derive(Default)]
pub struct History {
    pub entries: Vec<(Ms, Entry)>,
    /// The lines that the nodes have ignored, for each reason.
    pub ignored: BTreeMap<String, Vec<(Ms, String)>>,
}

impl History {
    /// Prints the last entries, and why the nodes have ignored any messages.
    pub fn print_end(&self) {
        print_last("the last events", Vec::from_iter(&self.entries));
        for (reason, lines) in self.ignored.iter().take(SHOWN) {
            let (count, (time, line)) = (lines.len(), &lines[0]);
            println!("ignored: {reason} ({count} in all, beginning with this)\n{time:6} ms {line}");
        }
    }

    /// Prints what became of a `value` that `node` lacks.
    pub fn print_value(&self, node: usize, value: &str) {
        let mut entries = Vec::from_iter(self.entries.iter().filter(|it| it.1.concerns(value)));
        let mut title = format!("the messages that carried {value}");

        // In a large cluster, the messages to other nodes would crowd out those that matter.
        let is_to_node = |entry: &Entry| matches!(entry, Entry::Message(dest, ..) if *dest == node);
        if entries.len() > SHOWN && entries.iter().any(|it| is_to_node(&it.1)) {
            entries.retain(|it| is_to_node(&it.1) || !matches!(it.1, Entry::Message(..)));
            title += &format!(" to n{node}");
        }
        print_last(&title, entries);
    }
}

fn print_last(title: &str, entries: Vec<&(Ms, Entry)>) {
    let omitted = entries.len().saturating_sub(SHOWN);
    println!("\n{title}:");
    if omitted > 0 {
        println!("       ({omitted} earlier ones are left out)");
    }
    for (time, entry) in &entries[omitted..] {
        println!("{time:6} ms {entry}");
    }
}
