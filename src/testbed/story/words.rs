//! Reads the words on one line of a story: actions, nodes, numbers and workloads.

use std::iter::Peekable;
use std::str::SplitWhitespace;
use std::time::Duration;

use hubcast::workload_name::Name;

use super::{Action, Interception, Pick, WORKLOADS};
use crate::support::words::join_with_or;
use crate::world::network::MessageFault;

/// The longest that a story may hold back a message or its copy.
const MAX_DELAY_MS: u64 = 60_000;

/// The error for a malformed transaction.
const TXN_SYNTAX: &str = "a transaction is a list of reads ('r KEY') and writes ('w KEY VALUE'), \
                        such as: txn n1 r 1 w 1 6";

/// The remaining words on a line.
pub(super) struct Words<'a> {
    rest: Peekable<SplitWhitespace<'a>>,
    /// The size of the cluster, which decides what node names are valid.
    nodes: usize,
}

impl<'a> Words<'a> {
    /// Splits a line that is in lower case and has no comment.
    pub fn new(line: &'a str, nodes: usize) -> Words<'a> {
        Words {
            rest: line.split_whitespace().peekable(),
            nodes,
        }
    }

    /// Reads the next word; empty at the end of the line.
    pub fn word(&mut self) -> &'a str {
        self.rest.next().unwrap_or_default()
    }

    fn is_empty(&mut self) -> bool {
        self.rest.peek().is_none()
    }

    /// Reads the action that follows the time on a line, such as `kill n1` in `500 kill n1`.
    ///
    /// The words are in lower case, so `say` takes the text that it shows to the user from `line`,
    /// which is the whole line in its original case.
    pub fn action(&mut self, line: &str) -> Result<Action, String> {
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

            event @ ("lose" | "delay" | "duplicate") => self.interception(event)?,
            "cut" => self.cut()?,
            "heal" => self.heal()?,
            "kill" => Action::Kill(self.node()?),
            "start" => Action::Start(self.node()?),

            "say" => self.say(line)?,
            "end" => Action::End,
            other => {
                return Err(format!(
                    "unknown event '{other}'; expected broadcast, send, add, read, commit, \
                     committed, txn, lose, delay, duplicate, cut, heal, kill, start, say or end"
                ));
            }
        })
    }

    /// Reads the rest of an `event` such as `lose n0 n1`, `delay n0 n1 3 by 600` or
    /// `duplicate n0 n1 either after 600`.
    fn interception(&mut self, event: &str) -> Result<Action, String> {
        let src = self.node()?;
        let dest = self.other_node(src)?;

        // Without the keyword, this word is more likely the time, so that error comes first.
        let pick = self.rest.next_if(|word| !["by", "after"].contains(word));
        let fault = match event {
            "delay" => MessageFault::Delay(self.delay(event, "by")?),
            "duplicate" => MessageFault::Duplicate(self.delay(event, "after")?),
            _ => MessageFault::Lose,
        };
        let pick = match pick {
            None => Pick::Nth(1),
            Some("either") => Pick::Either,
            Some(word) => Pick::Nth(parse_number("the message number", word, 1, 10_000)?),
        };
        Ok(Action::Intercept(Interception {
            src,
            dest,
            pick,
            fault,
        }))
    }

    /// Reads the `keyword` and the time that end an `event`, such as `by 600`.
    fn delay(&mut self, event: &str, keyword: &str) -> Result<Duration, String> {
        let millis = if self.word() == keyword {
            self.number("the delay in ms", 1, MAX_DELAY_MS)
        } else {
            Err(format!("'{event}' needs '{keyword}' and a time in ms"))
        };
        millis
            .map(Duration::from_millis)
            .map_err(|error| format!("{error}; for example: {event} n1 n0 {keyword} 600"))
    }

    /// Reads the rest of `cut n0`, `cut n0 n1` or `cut n0 n1 both`.
    fn cut(&mut self) -> Result<Action, String> {
        let src = self.node()?;
        if self.is_empty() {
            return Ok(Action::Isolate(src));
        }

        let dest = self.other_node(src)?;
        match self.rest.next_if_eq(&"both") {
            Some(_) => Ok(Action::CutLink(src, dest)),
            None => Ok(Action::Cut(src, dest)),
        }
    }

    /// Reads the rest of `heal`, `heal n0` or `heal n0 n1`.
    fn heal(&mut self) -> Result<Action, String> {
        if self.is_empty() {
            return Ok(Action::Heal);
        }

        let node = self.node()?;
        if self.is_empty() {
            return Ok(Action::HealNode(node));
        }

        Ok(Action::HealLink(node, self.other_node(node)?))
    }

    /// Reads the caption of a `say` step.
    fn say(&mut self, line: &str) -> Result<Action, String> {
        if self.is_empty() {
            return Err("'say' needs a caption, such as: 0 say The hub crashes.".into());
        }

        // The words have lost their case and spacing, so skip them and quote `line` instead.
        self.rest.by_ref().for_each(drop);
        let at = line.to_ascii_lowercase().find("say").unwrap_or_default();
        Ok(Action::Say(line[at + "say".len()..].trim().into()))
    }

    /// Reads the node and value for a `name` request.
    fn request(&mut self, name: &str, action: fn(usize, i64) -> Action) -> Result<Action, String> {
        let node = self.node()?;
        let word = self.word();
        let value = word.parse().map_err(|_| {
            format!("a value must be an integer, not '{word}'; for example: {name} n{node} 11")
        })?;
        Ok(action(node, value))
    }

    /// Reads a number from `min` to `max`. `name` identifies it in errors.
    pub fn number(&mut self, name: &str, min: u64, max: u64) -> Result<u64, String> {
        parse_number(name, self.word(), min, max)
    }

    /// Reads a node's name, and returns its index.
    fn node(&mut self) -> Result<usize, String> {
        let name = self.word();
        let last = self.nodes - 1;
        name.strip_prefix('n')
            .and_then(|index| index.parse().ok())
            .filter(|index| *index <= last)
            .ok_or_else(|| format!("expected a node from n0 to n{last}, not '{name}'"))
    }

    /// Reads a node that must differ from `src`.
    fn other_node(&mut self, src: usize) -> Result<usize, String> {
        let dest = self.node()?;
        if dest == src {
            return Err(format!(
                "n{src} cannot send to itself: name two different nodes"
            ));
        }
        Ok(dest)
    }

    /// Reads the name of a workload that stories support.
    pub fn workload(&mut self) -> Result<Name, String> {
        let word = self.word();
        WORKLOADS
            .into_iter()
            .find(|known| known.name() == word)
            .ok_or_else(|| {
                let names = list_workloads(&WORKLOADS);
                format!("a story's workload must be {names}, not '{word}'")
            })
    }

    /// Reads a transaction's operations, such as `r 1 w 1 6`. There must be at least one.
    fn txn(&mut self) -> Result<Vec<(i64, Option<i64>)>, String> {
        let mut operations = Vec::new();
        loop {
            let operation = match self.word() {
                "r" => (self.txn_integer()?, None),
                "w" => (self.txn_integer()?, Some(self.txn_integer()?)),
                _ => return Err(TXN_SYNTAX.into()),
            };
            operations.push(operation);

            if self.is_empty() {
                return Ok(operations);
            }
        }
    }

    /// Reads a key or a value in a transaction.
    fn txn_integer(&mut self) -> Result<i64, String> {
        self.word().parse().map_err(|_| TXN_SYNTAX.into())
    }

    /// Returns an error if any words remain.
    pub fn end(&mut self) -> Result<(), String> {
        match self.rest.next() {
            None => Ok(()),
            Some(word) => Err(format!("unexpected '{word}'; comments begin with #")),
        }
    }
}

/// Parses a number from `min` to `max`. `name` identifies it in errors.
pub(super) fn parse_number(name: &str, word: &str, min: u64, max: u64) -> Result<u64, String> {
    match word.parse() {
        Ok(number) if (min..=max).contains(&number) => Ok(number),
        _ => Err(format!(
            "{name} must be an integer from {min} to {max}, not '{word}'"
        )),
    }
}

/// Lists workloads, joined by "or".
pub(super) fn list_workloads(workloads: &[Name]) -> String {
    let names: Vec<String> = workloads
        .iter()
        .map(|each| each.name().to_owned())
        .collect();
    join_with_or(&names)
}
