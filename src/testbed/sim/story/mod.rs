//! Story files: scripted scenarios for `trace`, `play` and `torture`. Each line is a setting or a
//! step.
//!
//! ```text
//! # One message is lost. The next one shows it.
//! nodes 5
//! 0 broadcast n1 11
//! 0 lose n0 n4
//! 500 broadcast n3 13
//! ```
//!
//! `src/docs/stories.md` is the reference. People write stories by hand, so every error names the
//! line and the expected syntax.

use std::collections::BTreeSet;
use std::fmt;
use std::iter::Peekable;
use std::str::{FromStr, SplitWhitespace};
use std::time::Duration;

use hubcast::json::Json;
use hubcast::time::Instant;
use hubcast::workload::Name;

use crate::support::terminal::strip_controls;
use crate::support::words::join_with_or;
use crate::workloads::{Load, Operation};

/// The workloads that stories support. A story uses the first one that supports all its requests.
const WORKLOADS: [Name; 5] = [
    Name::Broadcast,
    Name::Kafka,
    Name::GCounter,
    Name::PnCounter,
    Name::Txn,
];

/// The log key that stories use.
pub const KEY: &str = "0";

/// The error for a malformed transaction.
const TXN_SYNTAX: &str = "a transaction is a list of reads ('r KEY') and writes ('w KEY VALUE'), \
                        such as: txn n1 r 1 w 1 6";

/// The latest time at which a step may run, in milliseconds.
///
/// A hub that probes a dead node sends four messages a second, so a transcript of more than ten
/// minutes would be useless.
const MAX_TIME: u64 = 600_000;

/// The maximum cluster size in a story, matching challenges 3d and 3e.
pub const MAX_NODES: usize = 25;

/// A step of a story.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// A client broadcasts a value via this node.
    Broadcast(usize, i64),
    /// A client appends a message to the log via this node.
    Send(usize, i64),
    /// A client adds this number to the counter.
    Add(usize, i64),
    /// A client reads from this node: the values, the sum or the log.
    Read(usize),
    /// A client commits a log offset via this node.
    Commit(usize, i64),
    /// A client asks this node for the log's committed offset.
    Committed(usize),
    /// A client sends a transaction to this node. Each operation is a key and the value to write,
    /// or `None` for a read.
    Txn(usize, Vec<(i64, Option<i64>)>),
    /// The network drops the nth message from the first node to the second. n = 1 is the next
    /// message.
    Lose(usize, usize, u64),
    /// The network drops the next message between these two nodes, whichever way it goes.
    LoseEither(usize, usize),
    /// This node is cut off from all others.
    Isolate(usize),
    /// Messages from the first node to the second are dropped.
    Cut(usize, usize),
    /// Messages between these two nodes are dropped, in both directions.
    CutLink(usize, usize),
    /// Heals all links.
    Heal,
    /// Heals all of this node's links.
    HealNode(usize),
    /// Heals the link between these two nodes.
    HealLink(usize, usize),
    /// Crashes this node.
    Kill(usize),
    /// Restarts this node.
    Start(usize),
    /// Adds this sentence to the transcript.
    Say(String),
    /// Ends the run.
    End,
}

impl Action {
    /// The node that a request is sent to; `None` for other steps.
    pub fn target_node(&self) -> Option<usize> {
        match self {
            Action::Broadcast(node, _)
            | Action::Send(node, _)
            | Action::Add(node, _)
            | Action::Read(node)
            | Action::Commit(node, _)
            | Action::Committed(node)
            | Action::Txn(node, _) => Some(*node),
            _ => None,
        }
    }

    /// Whether this step gives a node something to store.
    pub fn is_write(&self) -> bool {
        matches!(
            self,
            Action::Broadcast(..) | Action::Send(..) | Action::Add(..) | Action::Txn(..)
        )
    }

    /// The workloads that support this request; all of them for other steps.
    fn workloads(&self) -> &'static [Name] {
        match self {
            Action::Broadcast(..) => &[Name::Broadcast],
            Action::Send(..) | Action::Commit(..) | Action::Committed(_) => &[Name::Kafka],
            Action::Add(_, ..0) => &[Name::PnCounter],
            Action::Add(..) => &[Name::GCounter, Name::PnCounter],
            Action::Txn(..) => &[Name::Txn],
            Action::Read(_) => &WORKLOADS[..4],
            _ => &WORKLOADS,
        }
    }

    /// A request's type and fields, as the history records them. `None` for other steps.
    pub fn request(&self, workload: Name) -> Option<(&'static str, Json<'static>)> {
        let object = |name: &'static str, value| Json::Object(vec![(name.into(), value)]);
        Some(match self {
            Action::Broadcast(_, value) => ("broadcast", object("value", Json::Int(*value))),
            Action::Send(_, message) => {
                let key = ("key".into(), Json::String(KEY.into()));
                let message = ("msg".into(), Json::Int(*message));
                ("send", Json::Object(vec![key, message]))
            }
            Action::Commit(_, offset) => (
                "commit_offsets",
                object("offsets", object(KEY, Json::Int(*offset))),
            ),
            Action::Committed(_) => {
                let keys = Json::Array(vec![Json::String(KEY.into())]);
                ("list_committed_offsets", object("keys", keys))
            }
            Action::Add(_, delta) => ("add", object("delta", Json::Int(*delta))),
            Action::Read(_) if workload == Name::Kafka => {
                ("poll", object("offsets", object(KEY, Json::Int(0))))
            }
            // A transaction is the only way to read a register.
            Action::Read(_) if workload == Name::Txn => return None,
            Action::Read(_) => ("read", Json::Object(Vec::new())),
            Action::Txn(_, parts) => {
                let parts = parts.iter().map(|(key, written)| {
                    let kind = if written.is_some() { "w" } else { "r" };
                    let written = written.map_or(Json::Null, Json::Int);
                    Json::Array(vec![Json::String(kind.into()), Json::Int(*key), written])
                });
                ("txn", object("txn", Json::Array(parts.collect())))
            }
            _ => return None,
        })
    }

    /// Converts this request to an operation by `client`. `None` for other steps.
    pub fn operation(
        &self,
        workload: Name,
        load: &mut dyn Load,
        client: usize,
    ) -> Option<Operation> {
        let (name, fields) = self.request(workload)?;
        let kind = load.profile().find_kind(name)?;
        load.replay(client, kind, &fields)
    }

    /// The (source, destination) pairs that this step cuts or heals in a cluster of `nodes` nodes.
    pub fn directions(&self, nodes: usize) -> Vec<(usize, usize)> {
        let all = (0..nodes).flat_map(|src| (0..nodes).map(move |dest| (src, dest)));
        let is_affected = |&(src, dest): &(usize, usize)| match *self {
            Action::Isolate(node) | Action::HealNode(node) => src == node || dest == node,
            Action::Cut(from, to) => (src, dest) == (from, to),
            Action::CutLink(one, other) | Action::HealLink(one, other) => {
                [(one, other), (other, one)].contains(&(src, dest))
            }
            Action::Heal => true,
            _ => false,
        };
        all.filter(|(src, dest)| src != dest)
            .filter(is_affected)
            .collect()
    }

    /// Applies this step to the set of cut directions.
    pub fn change_cuts(&self, nodes: usize, cut: &mut BTreeSet<(usize, usize)>) {
        let directions = self.directions(nodes);
        match self {
            Action::Heal | Action::HealNode(_) | Action::HealLink(..) => {
                cut.retain(|direction| !directions.contains(direction));
            }
            _ => cut.extend(directions),
        }
    }
}

/// A story for `./run.sh trace`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Story {
    pub workload: Name,
    pub nodes: usize,
    /// The seed for random choices, such as stale reads from `seq-kv`; `None` for the default.
    pub seed: Option<u64>,
    /// The one-way latency between nodes.
    pub latency: Duration,
    /// The nodes' latency target.
    pub within: Duration,
    pub has_journals: bool,
    /// Whether the nodes have exchanged values and measured their links before the first step.
    pub is_warm: bool,
    /// Whether every running node must end up with all values.
    pub expects_all: bool,
    /// The steps, in chronological order.
    pub actions: Vec<(Instant, Action)>,
    /// The source text.
    pub text: String,
}

/// An error in a line of a story.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadLine {
    /// The line number, starting at 1.
    line: usize,
    /// What is wrong, and the expected syntax.
    reason: String,
}

impl fmt::Display for BadLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.reason)
    }
}

impl FromStr for Story {
    type Err = BadLine;

    fn from_str(text: &str) -> Result<Story, BadLine> {
        let text = &*strip_controls(text);
        let mut story = Story {
            workload: Name::Broadcast,
            nodes: 5,
            seed: None,
            latency: Duration::from_millis(100),
            within: Duration::from_millis(400),
            has_journals: false,
            is_warm: false,
            expects_all: false,
            actions: Vec::new(),
            text: text.into(),
        };
        let mut state = State {
            workloads: WORKLOADS.to_vec(),
            ..State::default()
        };
        for (line, text) in (1..).zip(text.lines()) {
            let bad = |reason| BadLine { line, reason };
            story.read_line(text, &mut state).map_err(bad)?;
            story.workload = state.workloads[0];
            if story.expects_all && story.workload == Name::Txn {
                let reason = "'expect all' works with broadcast, send and add, but not with txn";
                return Err(bad(reason.into()));
            }
            if story.is_warm && !matches!(story.workload, Name::Broadcast | Name::Kafka) {
                return Err(bad("'warm' only works with broadcast or send".into()));
            }
        }
        // Settings alone make a valid story, in which nothing happens.
        if story.actions.is_empty() && !state.has_settings {
            return Err(BadLine {
                line: text.lines().count().max(1),
                reason: "the story has no events; add one, such as: 0 broadcast n1 11".into(),
            });
        }
        Ok(story)
    }
}

/// Strips a line's comment. In a `say` step, `#` only starts a comment if followed by whitespace or
/// the end of the line, so `#3b` is kept.
fn strip_comment(line: &str) -> &str {
    let event = line.split_whitespace().nth(1);
    let is_say = event.is_some_and(|word| word.eq_ignore_ascii_case("say"))
        && !line.trim_start().starts_with('#');
    let stands_alone = |at: usize| !line[at + 1..].starts_with(|c: char| !c.is_whitespace());
    let start = line
        .match_indices('#')
        .find(|(at, _)| !is_say || stands_alone(*at));
    start.map_or(line, |(at, _)| &line[..at])
}

/// The cluster's state after the lines so far, used to validate the next step.
#[derive(Debug, Default)]
struct State {
    down: Vec<usize>,
    /// The directions that are cut.
    cut: BTreeSet<(usize, usize)>,
    has_settings: bool,
    /// The workloads that support all requests so far.
    workloads: Vec<Name>,
    is_over: bool,
}

impl Story {
    /// Whether the story uses the log rather than `broadcast`.
    pub fn is_log(&self) -> bool {
        self.workload == Name::Kafka
    }

    /// The items that clients send, named as `trace RUN ITEM` expects.
    pub fn items(&self) -> Vec<String> {
        let (mut additions, mut transactions) = (1.., 0..);
        self.actions
            .iter()
            .filter_map(|(_, action)| match action {
                Action::Broadcast(_, value) => Some(value.to_string()),
                Action::Send(_, message) => Some(format!("{KEY}/{message}")),
                Action::Add(..) => additions.next().map(|number: u32| number.to_string()),
                Action::Txn(..) => transactions.next().map(|number: u32| format!("T{number}")),
                _ => None,
            })
            .collect()
    }

    /// The values that the story broadcasts or sends, in order.
    pub fn values(&self) -> impl Iterator<Item = i64> {
        self.actions.iter().filter_map(|(_, action)| match action {
            Action::Broadcast(_, value) | Action::Send(_, value) => Some(*value),
            _ => None,
        })
    }

    fn read_line(&mut self, text: &str, state: &mut State) -> Result<(), String> {
        let text = strip_comment(text).trim();
        // Phones and word processors capitalise the start of a line.
        let lowercase = text.to_ascii_lowercase();
        let mut words = Words {
            rest: lowercase.split_whitespace().peekable(),
            nodes: self.nodes,
        };
        let first = words.word();
        if first.is_empty() {
            return Ok(());
        }
        if first == "expect" {
            let what = words.word();
            if what != "all" {
                return Err(format!(
                    "unknown expectation '{what}'; only 'expect all' is supported"
                ));
            }
            self.expects_all = true;
            return words.end();
        }
        if !first.starts_with(|c: char| c.is_ascii_digit()) {
            self.read_setting(first, &mut words, state)?;
            state.has_settings = true;
            return words.end();
        }
        let at = number("a time in ms", first, 0, MAX_TIME)?;
        let at = Instant::from_millis(at);
        if let Some((before, _)) = self.actions.last().filter(|(before, _)| *before > at) {
            let before = before.as_micros() / 1000;
            return Err(format!(
                "events must be in chronological order, but {first} ms follows {before} ms"
            ));
        }
        if state.is_over {
            return Err("no event may follow 'end'".into());
        }
        let action = words.action(text)?;
        words.end()?;
        state.apply(&action, self.nodes)?;
        self.actions.push((at, action));
        Ok(())
    }

    fn read_setting(
        &mut self,
        name: &str,
        words: &mut Words<'_>,
        state: &mut State,
    ) -> Result<(), String> {
        if ![
            "workload", "nodes", "latency", "within", "seed", "journal", "warm",
        ]
        .contains(&name)
        {
            return Err(format!(
                "'{name}' is neither a time in ms nor a setting (workload, nodes, latency, \
                 within, seed, journal or warm). An event begins with its time, such as: \
                 0 broadcast n1 11"
            ));
        }
        if !self.actions.is_empty() {
            return Err(format!("'{name}' must come before the first event"));
        }
        let ms = Duration::from_millis;
        match name {
            "workload" => state.workloads = vec![words.workload()?],
            "nodes" => self.nodes = words.number("nodes", 1, MAX_NODES as u64)? as usize,
            "seed" => self.seed = Some(words.number("seed", 0, u64::MAX)?),
            "latency" => self.latency = ms(words.number("latency (in ms)", 0, 2_000)?),
            "within" => self.within = ms(words.number("within (in ms)", 0, 10_000)?),
            "journal" => self.has_journals = true,
            _ => self.is_warm = true,
        }
        Ok(())
    }
}

impl State {
    /// Applies an action, or rejects it if it makes no sense in this state.
    fn apply(&mut self, action: &Action, nodes: usize) -> Result<(), String> {
        let before = self.workloads.clone();
        self.workloads
            .retain(|each| action.workloads().contains(each));
        if self.workloads.is_empty() {
            return Err(format!(
                "a story cannot mix workloads: this event is for {}, but the lines above are for \
                 {}",
                names(action.workloads()),
                names(&before)
            ));
        }
        match action {
            Action::Kill(node) if self.down.contains(node) => {
                return Err(format!("n{node} is already down: start n{node} first"));
            }
            Action::Kill(node) => self.down.push(*node),
            Action::Start(node) if !self.down.contains(node) => {
                return Err(format!("n{node} is already running: kill n{node} first"));
            }
            Action::Start(node) => self.down.retain(|down| down != node),
            Action::Heal | Action::HealNode(_) | Action::HealLink(..) => {
                let before = self.cut.len();
                action.change_cuts(nodes, &mut self.cut);
                if self.cut.len() == before {
                    let place = match action {
                        Action::HealNode(node) => format!(" at n{node}"),
                        Action::HealLink(one, other) => format!(" between n{one} and n{other}"),
                        _ => String::new(),
                    };
                    return Err(format!(
                        "nothing is cut{place}, so there is nothing to heal"
                    ));
                }
            }
            Action::End => self.is_over = true,
            _ => action.change_cuts(nodes, &mut self.cut),
        }
        Ok(())
    }
}

/// Lists workloads, joined by "or".
fn names(workloads: &[Name]) -> String {
    let names = workloads.iter().map(|each| each.name().to_owned());
    join_with_or(&names.collect::<Vec<_>>())
}

/// The remaining words on a line.
struct Words<'a> {
    rest: Peekable<SplitWhitespace<'a>>,
    nodes: usize,
}

impl<'a> Words<'a> {
    /// Reads the next word; empty at the end of the line.
    fn word(&mut self) -> &'a str {
        self.rest.next().unwrap_or_default()
    }

    fn is_empty(&mut self) -> bool {
        self.rest.peek().is_none()
    }

    /// Reads what follows a step's time. `line` is the whole line, in its original case.
    fn action(&mut self, line: &str) -> Result<Action, String> {
        Ok(match self.word() {
            "broadcast" => self.request("broadcast", Action::Broadcast)?,
            "send" => self.request("send", Action::Send)?,
            "add" => self.request("add", Action::Add)?,
            "read" => Action::Read(self.node()?),
            "commit" => Action::Commit(
                self.node()?,
                self.number("an offset", 0, i64::MAX as u64)? as i64,
            ),
            "committed" => Action::Committed(self.node()?),
            "txn" => Action::Txn(self.node()?, self.txn()?),
            "lose" => {
                let src = self.node()?;
                let dest = self.other_node(src)?;
                match self.rest.next().unwrap_or("1") {
                    "either" => Action::LoseEither(src, dest),
                    word => Action::Lose(src, dest, number("the message number", word, 1, 10_000)?),
                }
            }
            "cut" => {
                let src = self.node()?;
                if self.is_empty() {
                    return Ok(Action::Isolate(src));
                }
                let dest = self.other_node(src)?;
                match self.rest.next_if_eq(&"both") {
                    Some(_) => Action::CutLink(src, dest),
                    None => Action::Cut(src, dest),
                }
            }
            "heal" if self.is_empty() => Action::Heal,
            "heal" => match self.node()? {
                node if self.is_empty() => Action::HealNode(node),
                node => Action::HealLink(node, self.other_node(node)?),
            },
            "kill" => Action::Kill(self.node()?),
            "start" => Action::Start(self.node()?),
            "say" if self.is_empty() => {
                return Err("'say' needs a caption, such as: 0 say The hub crashes.".into());
            }
            "say" => {
                self.rest.by_ref().for_each(drop);
                let at = line.to_ascii_lowercase().find("say").unwrap_or_default();
                Action::Say(line[at + "say".len()..].trim().into())
            }
            "end" => Action::End,
            other => {
                return Err(format!(
                    "unknown event '{other}'; expected broadcast, send, add, read, commit, \
                     committed, txn, lose, cut, heal, kill, start, say or end"
                ));
            }
        })
    }

    /// Reads the node and value for a `name` request.
    fn request(&mut self, name: &str, action: fn(usize, i64) -> Action) -> Result<Action, String> {
        let (node, word) = (self.node()?, self.word());
        word.parse().map(|value| action(node, value)).map_err(|_| {
            format!("a value must be an integer, not '{word}'; for example: {name} n{node} 11")
        })
    }

    fn number(&mut self, name: &str, min: u64, max: u64) -> Result<u64, String> {
        number(name, self.word(), min, max)
    }

    fn node(&mut self) -> Result<usize, String> {
        let (name, last) = (self.word(), self.nodes - 1);
        let index = name.strip_prefix('n').and_then(|index| index.parse().ok());
        index
            .filter(|index| *index <= last)
            .ok_or_else(|| format!("expected a node from n0 to n{last}, not '{name}'"))
    }

    /// Reads a node that must differ from `src`.
    fn other_node(&mut self, src: usize) -> Result<usize, String> {
        Some(self.node()?)
            .filter(|dest| *dest != src)
            .ok_or_else(|| format!("n{src} cannot send to itself: name two different nodes"))
    }

    fn workload(&mut self) -> Result<Name, String> {
        let word = self.word();
        let mut known = WORKLOADS.into_iter();
        known.find(|known| known.name() == word).ok_or_else(|| {
            let names = names(&WORKLOADS);
            format!("a story's workload must be {names}, not '{word}'")
        })
    }

    /// Reads a transaction's operations, such as `r 1 w 1 6`.
    fn txn(&mut self) -> Result<Vec<(i64, Option<i64>)>, String> {
        let mut parts = Vec::new();
        while parts.is_empty() || !self.is_empty() {
            let kind = self.word();
            let mut number = || self.word().parse::<i64>().map_err(|_| TXN_SYNTAX);
            parts.push(match kind {
                "r" => (number()?, None),
                "w" => (number()?, Some(number()?)),
                _ => return Err(TXN_SYNTAX.into()),
            });
        }
        Ok(parts)
    }

    /// Returns an error if any words remain.
    fn end(&mut self) -> Result<(), String> {
        match self.rest.next() {
            None => Ok(()),
            Some(word) => Err(format!("unexpected '{word}'; comments begin with #")),
        }
    }
}

/// Reads a number from `min` to `max`. `name` identifies it in errors.
fn number(name: &str, word: &str, min: u64, max: u64) -> Result<u64, String> {
    match word.parse() {
        Ok(number) if (min..=max).contains(&number) => Ok(number),
        _ => Err(format!(
            "{name} must be an integer from {min} to {max}, not '{word}'"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_text::Text;

    fn actions(story: &Story) -> Vec<Action> {
        story.actions.iter().map(|step| step.1.clone()).collect()
    }

    #[test]
    fn parses_settings_comments_and_steps() {
        let text = "# A story.\nnodes 3\n latency 50 # fast\nwithin 200\njournal\nwarm\n\n\
            0 broadcast n1 -11\n0 lose n0 n2\n20 cut n2\n20 cut n1 n0\n30 heal\n\
            40 kill n2\n50 start n2 # again\n60 say  Hear, hear!\n70 end";
        let story: Story = text.parse().unwrap();
        assert!(story.nodes == 3 && story.has_journals && story.is_warm);
        assert_eq!(story.latency, Duration::from_millis(50));
        assert_eq!(story.within, Duration::from_millis(200));
        let expected = [
            Action::Broadcast(1, -11),
            Action::Lose(0, 2, 1),
            Action::Isolate(2),
            Action::Cut(1, 0),
            Action::Heal,
            Action::Kill(2),
            Action::Start(2),
            Action::Say("Hear, hear!".into()),
            Action::End,
        ];
        assert_eq!(actions(&story), expected);
        assert_eq!(story.actions[6].0, Instant::from_millis(50));
    }

    #[test]
    fn accepts_capital_letters_and_tabs() {
        let text = "Nodes\t3\n0 Broadcast\tN1  11\n5 SAY We say Hello.\nExpect all";
        let story: Story = text.parse().unwrap();
        assert!(story.nodes == 3 && story.expects_all);
        let caption = Action::Say("We say Hello.".into());
        assert_eq!(actions(&story), [Action::Broadcast(1, 11), caption]);
    }

    #[test]
    fn steps_and_expect_all_are_optional() {
        let story: Story = "nodes 3".parse().unwrap();
        assert!(story.actions.is_empty() && !story.expects_all);
        let story: Story = "0 broadcast n1 11\nexpect all".parse().unwrap();
        assert!(story.actions.len() == 1 && story.expects_all);
    }

    #[test]
    fn the_workload_is_inferred_unless_it_is_set() {
        for (text, workload) in [
            ("nodes 3", Name::Broadcast),
            ("0 read n1", Name::Broadcast),
            ("0 read n1\n1 send n1 11", Name::Kafka),
            ("0 add n1 1", Name::GCounter),
            ("0 add n1 1\n1 add n1 -1", Name::PnCounter),
            ("0 txn n1 r 1 w 1 6", Name::Txn),
            ("workload pn-counter\n0 add n1 1", Name::PnCounter),
        ] {
            let story: Story = text
                .parse()
                .unwrap_or_else(|error| panic!("{text:?} should parse: {error}"));
            assert_eq!(story.workload, workload, "for the story {text:?}");
        }
    }

    #[test]
    fn cuts_and_heals_links_individually() {
        let text = "nodes 3\n0 cut n1 n2 both\n0 cut n0\n1 heal n2 n1\n2 heal n0\n3 lose n0 n1 2";
        let story: Story = text.parse().unwrap();
        let directions = |index: usize| story.actions[index].1.directions(3);
        assert_eq!(directions(0), [(1, 2), (2, 1)]);
        assert_eq!(directions(1), [(0, 1), (0, 2), (1, 0), (2, 0)]);
        assert_eq!(directions(2), directions(0));
        assert_eq!(directions(3), directions(1));
    }

    #[test]
    fn errors_name_the_line_and_the_expected_syntax() {
        for (text, message) in [
            (
                "\n0 broadcast n5 1",
                "line 2: expected a node from n0 to n4, not 'n5'",
            ),
            (
                "0 broadcast n1",
                "a value must be an integer, not ''; for example: broadcast n1 11",
            ),
            (
                "0 shout n1",
                "unknown event 'shout'; expected broadcast, send, add, read, commit, committed, txn",
            ),
            ("0", "unknown event ''; expected"),
            ("soon heal", "'soon' is neither a time in ms nor a setting"),
            (
                "1.5 heal",
                "a time in ms must be an integer from 0 to 600000, not '1.5'",
            ),
            (
                "9 cut n1\n8 heal",
                "line 2: events must be in chronological order, but 8 ms follows 9 ms",
            ),
            ("0 cut n1 n1", "n1 cannot send to itself"),
            ("0 cut n1 n2 n3", "unexpected 'n3'; comments begin with #"),
            ("0 heal", "nothing is cut"),
            (
                "0 broadcast n1 11\n1 send n1 12",
                "line 2: a story cannot mix workloads: this event is for kafka, but the lines above are \
                 for broadcast",
            ),
            (
                "workload g-counter\n0 add n1 -1",
                "this event is for pn-counter, but the lines above are for g-counter",
            ),
            (
                "0 txn n1 r 1\n1 read n1",
                "this event is for broadcast, kafka, g-counter or pn-counter",
            ),
            ("0 txn n1 w 1", "reads ('r KEY') and writes ('w KEY VALUE')"),
            ("0 txn n1", "txn n1 r 1 w 1 6"),
            (
                "workload echo",
                "a story's workload must be broadcast, kafka, g-counter, pn-counter or \
                 txn-rw-register, not 'echo'",
            ),
            ("0 start n1", "n1 is already running: kill n1 first"),
            ("0 kill n1\n1 kill n1", "n1 is already down"),
            ("0 end\n1 heal", "no event may follow 'end'"),
            ("0 say # nothing", "'say' needs a caption"),
            ("nodes 0", "nodes must be an integer from 1 to 25, not '0'"),
            (
                "latency",
                "latency (in ms) must be an integer from 0 to 2000, not ''",
            ),
            (
                "0 say x\njournal",
                "line 2: 'journal' must come before the first event",
            ),
            ("", "line 1: the story has no events"),
            ("# none", "line 1: the story has no events"),
            (
                "0 cut n1 n2\n0 heal n1 n3",
                "line 2: nothing is cut between n1 and n3",
            ),
            (
                "0 cut n1 n2 both\n0 heal n2\n0 heal n1",
                "line 3: nothing is cut at n1",
            ),
            (
                "0 lose n1 n2 0",
                "the message number must be an integer from 1 to 10000, not '0'",
            ),
            ("expect peace", "unknown expectation 'peace'"),
            (
                "expect all\n0 txn n1 r 1",
                "line 2: 'expect all' works with broadcast, send and add",
            ),
        ] {
            let expectation = format!("{text:?} should be rejected");
            let error = text.parse::<Story>().expect_err(&expectation).to_string();
            error.assert_contains(message);
        }
    }

    #[test]
    fn say_keeps_an_inner_hash_and_strips_control_codes() {
        let text = "#0 say no\n0 say \x1b[2JChallenge #3b # comment\n1 say b #\n2 end#comment";
        let story: Story = text.parse().unwrap();
        let say = |text: &str| Action::Say(text.into());
        let expected = [say("Challenge #3b"), say("b"), Action::End];
        assert_eq!(actions(&story), expected);
        assert!(!story.text.contains('\x1b'));
    }
}
