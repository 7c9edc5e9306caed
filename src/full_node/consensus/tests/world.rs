//! A cluster and its network. Each step is a line of text, so a run can be printed and replayed.
//!
//! | step | meaning |
//! |---|---|
//! | `client 1 a` | a client sends the command `a` to voter 1 |
//! | `client 1 A` | a client sends a command that is too large to repeat in every message |
//! | `0>1 Append#2` | the second `Append` from voter 0 to voter 1 arrives, possibly again |
//! | `0>1 Append` | the last `Append` from voter 0 to voter 1 arrives |
//! | `1>0 Ack bare`, `1>0 Ack request` | only the message arrives, or only its admission request |
//! | `timeout 1`, `timeout 1 4` | voter 1's timer expires once, or four times |
//! | `delivered 1` | voter 1's timer expires while its caller takes its commands for delivered |
//! | `retry 1` | voter 1's caller has its commands retransmitted |
//! | `repeat 1` | voter 1's caller has all unanswered messages retransmitted |
//! | `stand 1`, `hand-back 1` | voter 1 runs for election, or returns the lead to voter 0 |
//! | `transfer 1 2`, `transferred 1 2` | a slow delivery from voter 1 to voter 2 starts, or ends |
//! | `behind 1`, `catch-up 1` | voter 1's caller lacks data, even after a restart, or gets it |
//! | `restart 1`, `forget 1` | voter 1 restarts with its disk, or without it |
//! | `verified 1` | all voters verify the disk with which voter 1 has just restarted |
//! | `resume 1`, `trust 1` | only a majority does; the rest do so later |
//! | `wipe 1` | voter 1 restarts without its disk, and without the cluster's ID |
//! | `rewind 1` | voter 1 restarts without its disk, and with its clock set back |
//! | `copy 1`, `restore 1` | voter 1's disk is copied; it restarts from the copy, or an empty disk |
//! | `journals` | the voters found a cluster, as nodes with journals do |
//! | `hear-id 1` | voter 1 hears the cluster's ID, if there is one, from outside the log |
//! | `stale 1` | voter 1 restarts with a disk from an earlier cluster that had no ID yet |
//! | `compact 1`, `rewrite 1` | voter 1's caller takes a snapshot, or compacts its journal |
//! | `end 1` | voter 1's turn ends with no input |
//! | `lose 1` | all messages in flight to or from voter 1 are dropped |
//! | `list 3` | all voters restart from their disks with a three-node list |
//! | `keep 0>1 Vote` | all other messages in flight are dropped |
//! | `answered 1 a`, `waiting 1 a` | asserts that voter 1 has, or has not, committed `a` |

use std::collections::BTreeMap;

use super::super::{Body, Record, Replica};
use super::cluster::{Input, ReplicaGroup, Violation};
use super::node::{Command, Envelope, LARGE, Node, State};
pub use crate::test_random::Random;

#[derive(Default)]
pub struct World {
    pub cluster: ReplicaGroup,
    /// Every message ever sent, by name.
    sent: BTreeMap<String, Envelope>,
    /// The number of messages sent, by sender, receiver and kind.
    counts: BTreeMap<String, usize>,
    /// The last copy of each voter's disk.
    copies: BTreeMap<usize, Vec<Record<Command, State>>>,
    /// The names of the messages in flight.
    pub in_flight: Vec<String>,
    pub steps: Vec<String>,
}

/// Parses a number or a letter. A capital letter stands for a large command.
fn parse_command(word: &str) -> Command {
    let letter = word.as_bytes()[0];
    let base = if letter.is_ascii_uppercase() {
        LARGE
    } else {
        0
    };
    word.parse().unwrap_or(base + Command::from(letter))
}

impl World {
    pub fn new(voters: usize) -> World {
        World {
            cluster: ReplicaGroup::new(voters),
            ..World::default()
        }
    }

    /// A new world after these steps, which are separated by commas.
    pub fn after(voters: usize, steps: &str) -> World {
        let mut world = World::new(voters);
        for step in steps.split_terminator(',') {
            let result = world.step(step.trim());
            world.expect_ok(result);
        }
        world
    }

    /// Panics on a violation, with the steps that led to it.
    pub fn expect_ok<T>(&self, result: Result<T, Violation>) -> T {
        result.unwrap_or_else(|violation| {
            let steps = self.steps.join(", ");
            panic!("{violation}\nafter the steps: {steps}")
        })
    }

    /// Parses the sender and receiver from a message's name.
    pub fn endpoints(name: &str) -> (usize, usize) {
        let voter = |at: usize| usize::from(name.as_bytes()[at] - b'0');
        (voter(0), voter(2))
    }

    pub fn messages(&self) -> impl Iterator<Item = &Envelope> {
        self.in_flight.iter().map(|name| &self.sent[name])
    }

    /// Runs one step, which ends the turn unless the text ends with `&`.
    pub fn step(&mut self, text: &str) -> Result<(), Violation> {
        self.steps.push(text.to_owned());
        let (text, ends_turn) = match text.strip_suffix(" &") {
            Some(text) => (text, false),
            None => (text, true),
        };
        if let Some(name) = text.strip_prefix("keep ") {
            let name = format!("{name}#{}", self.counts[name]);
            self.in_flight.retain(|other| *other == name);
            return Ok(());
        }
        if text == "journals" {
            self.cluster.allow_founding();
            return Ok(());
        }
        let mut words = text.split(' ');
        let (verb, object) = (words.next().unwrap_or(""), words.next().unwrap_or(""));
        let detail = words.next();
        if verb.contains('>') {
            return self.deliver(&format!("{verb} {object}"), detail, ends_turn);
        }

        let command = detail.map(parse_command);
        let voter: usize = object.parse().unwrap();
        let input = match verb {
            "client" => Input::Client(command.unwrap()),
            "timeout" => {
                for _ in 1..command.unwrap_or(1) {
                    self.input(voter, Input::Timeout, true)?;
                }
                Input::Timeout
            }
            "delivered" => Input::TimeoutAfterDelivery,
            "retry" => Input::Call(Replica::retry_commands),
            "hear-id" => Input::ClusterId(self.cluster.nodes.iter().find_map(Node::cluster)),
            "repeat" => Input::Call(Replica::repeat_messages),
            "stand" => Input::Call(|replica| _ = replica.stand_for_election()),
            "hand-back" => Input::Call(|replica| replica.hand_back_lead(0)),
            "transfer" => Input::Delivering(command.unwrap() as usize, true),
            "transferred" => Input::Delivering(command.unwrap() as usize, false),
            "behind" => {
                self.cluster.nodes[voter].is_caught_up = false;
                return Ok(());
            }
            "catch-up" => Input::CatchUp,
            "restart" => Input::Restart,
            "verified" => Input::Call(|replica| replica.resume(None)),
            "resume" => Input::Resume,
            "trust" => Input::Call(Replica::trust_memory),
            "forget" => Input::Forget,
            "wipe" => Input::Wipe,
            "rewind" => Input::Rewind,
            "copy" => {
                let disk = self.cluster.nodes[voter].disk.clone();
                self.copies.insert(voter, disk);
                return Ok(());
            }
            "restore" => Input::Restore(self.copies.remove(&voter).unwrap_or_default()),
            "stale" => Input::Stale,
            "compact" => Input::Compact,
            "rewrite" => Input::RewriteDisk,
            "end" => Input::EndOfTurn,
            "list" => {
                self.in_flight.clear();
                self.cluster.reconfigure(voter);
                return Ok(());
            }
            "lose" => {
                self.in_flight.retain(|name| {
                    let (from, to) = World::endpoints(name);
                    from != voter && to != voter
                });
                return Ok(());
            }
            "answered" | "waiting" => {
                let is_committed = self.cluster.nodes[voter]
                    .state
                    .has_applied(command.unwrap());
                if is_committed != (verb == "answered") {
                    return Err(format!("voter {voter}: {text} is not true"));
                }
                return Ok(());
            }
            _ => panic!("unknown step: {text}"),
        };
        self.input(voter, input, ends_turn)
    }

    /// Delivers the message with this name, or the given `part` of its envelope.
    fn deliver(
        &mut self,
        name: &str,
        part: Option<&str>,
        ends_turn: bool,
    ) -> Result<(), Violation> {
        let last = self.counts.get(name).map(|count| format!("{name}#{count}"));
        // Some scenarios name messages that only a buggy replica would send.
        let Some(envelope) = self.sent.get(last.as_deref().unwrap_or(name)).cloned() else {
            return Ok(());
        };

        let to = envelope.to;
        let input = match part {
            None => Input::Message(Box::new(envelope)),
            Some("bare") => Input::Message(Box::new(Envelope {
                request: None,
                ..envelope
            })),
            Some("request") => envelope.request.map_or(Input::EndOfTurn, Input::Request),
            Some(part) => panic!("unknown part of a message: {part}"),
        };
        self.input(to, input, ends_turn)
    }

    fn input(&mut self, voter: usize, input: Input, ends_turn: bool) -> Result<(), Violation> {
        let sent = self.cluster.step(voter, input, ends_turn)?;
        if ends_turn {
            self.cluster.check_disk(voter)?;
        }
        for envelope in sent {
            let kind = match envelope.message.body {
                Body::NewTerm => "NewTerm",
                Body::Vote(_) => "Vote",
                Body::Append(_) => "Append",
                Body::Ack { .. } => "Ack",
            };
            let prefix = format!("{}>{} {kind}", envelope.from, envelope.to);
            let count = self.counts.entry(prefix.clone()).or_default();
            *count += 1;
            let name = format!("{prefix}#{count}");
            self.sent.insert(name.clone(), envelope);
            self.in_flight.push(name);
        }
        Ok(())
    }

    /// Runs without faults until everything is committed everywhere and the network is quiet. If a
    /// voter is `away`, runs until the others agree and have nothing pending. Returns the number of
    /// timeout rounds needed.
    ///
    /// If a voter says that the cluster cannot shrink, this goes back to the list that it names.
    pub fn settle(&mut self, random: &mut Random, away: Option<usize>) -> Result<usize, Violation> {
        let voters = self.cluster.nodes.len();
        for voter in 0..voters {
            if !self.cluster.nodes[voter].is_caught_up {
                self.step(&format!("catch-up {voter}"))?;
            }
            // A node's links tell it the cluster's ID, even if the log is idle.
            if self.cluster.is_new(voter) {
                self.step(&format!("hear-id {voter}"))?;
            }
            for to in 0..voters {
                if self.cluster.nodes[voter].replica.is_receiving(to) {
                    self.step(&format!("transferred {voter} {to}"))?;
                }
            }
        }

        for rounds in 0..8 * voters {
            let mut limit = 3000 + 50 * self.in_flight.len();
            while !self.in_flight.is_empty() {
                let index = random.below(self.in_flight.len());
                let name = self.in_flight.swap_remove(index);
                let (from, to) = World::endpoints(&name);
                if away != Some(from) && away != Some(to) {
                    self.step(&name)?;
                }
                limit -= 1;
                if limit == 0 {
                    return Err("the messages do not end".to_owned());
                }
            }
            if let Some(needed) = self.cluster.find_needed_voters()? {
                self.step(&format!("list {needed}"))?;
                return self.settle(random, away);
            }

            let present = (0..voters).filter(|voter| away != Some(*voter));
            let nodes = &self.cluster.nodes;
            let mut waiting: Vec<usize> = present
                .filter(|&voter| nodes[voter].replica.is_waiting())
                .collect();
            let is_done = match away {
                None => waiting.is_empty(),
                Some(away) => {
                    waiting
                        .iter()
                        .all(|&voter| !nodes[voter].replica.has_pending())
                        && self.cluster.agree_except(away)
                }
            };
            if !is_done && waiting.is_empty() {
                return Err("a voter lacks a command, but no timer is set".to_owned());
            }
            if is_done {
                if away.is_none() {
                    self.cluster.check_end()?;
                }
                return Ok(rounds);
            }
            while !waiting.is_empty() {
                let voter = waiting.swap_remove(random.below(waiting.len()));
                self.step(&format!("timeout {voter}"))?;
            }
        }
        Err(format!("the voters never become idle (absent: {away:?})"))
    }
}
