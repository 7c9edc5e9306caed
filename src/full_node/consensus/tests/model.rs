//! Explores every order of events, within bounds.
//!
//! The [model checker](crate::full_node::model_checker) visits every state reachable from a
//! [`Situation`]. Messages may be reordered, duplicated or dropped, and timeouts and memory loss
//! can happen at any time.
//!
//! The [`ReplicaGroup`] invariants must hold after each step. From each state, a fault-free network
//! must also converge, with everything committed everywhere and no voter waiting. That check drops
//! the messages in flight, since delivering one is a separate step.
//!
//! The caller's decisions are steps too: when it has caught up, when its request for admission
//! arrives, and whether a timeout retransmits commands.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::Replica;
use super::cluster::{Input, ReplicaGroup, Violation};
use super::node::{AdmissionRequest, Envelope, Node};
use super::world::World;
use crate::full_node::model_checker::{Model, check_all_states, fingerprint};
use crate::test_size::full_or_reduced;

/// How many times each kind of event may occur.
#[derive(Clone, Copy, Debug, Hash)]
struct Bounds {
    /// The number of commands that clients send to each voter.
    commands: [u8; 3],
    /// The number of timeouts per voter.
    timeouts: [u8; 3],
    /// The number of restarts with a disk, across all voters.
    restarts: u8,
    /// The number of memory losses, across all voters.
    losses: u8,
    /// The number of memory losses with the clock set back, per voter.
    rewinds: [u8; 3],
    /// The number of snapshots, across all voters.
    snapshots: u8,
    /// The number of duplicated messages.
    duplicates: u8,
    /// The number of slow deliveries, which hold back the sender's other messages.
    transfers: u8,
    /// The number of requests for admission that are separated from their message.
    stray_requests: u8,
    /// The number of timeouts at which the caller takes its commands for delivered.
    deliveries: u8,
    /// The number of times that a caller retransmits its commands between timeouts.
    retries: u8,
    /// Steps that would put more messages in flight are skipped.
    in_flight: usize,
}

/// Allows only message deliveries and drops.
const NOTHING: Bounds = Bounds {
    commands: [0; 3],
    timeouts: [0; 3],
    restarts: 0,
    losses: 0,
    rewinds: [0; 3],
    snapshots: 0,
    duplicates: 0,
    transfers: 0,
    stray_requests: 0,
    deliveries: 0,
    retries: 0,
    in_flight: 3,
};

/// The maximum number of messages a fault-free network may deliver between timeouts.
const MAX_STEPS: usize = 1000;

#[derive(Clone, Debug)]
struct State {
    cluster: ReplicaGroup,
    /// The messages in flight, each with its fingerprint.
    in_flight: Vec<(u128, Arc<Envelope>)>,
    /// The requests for admission that travel alone, each with its receiver. They may never arrive.
    requests: Vec<(usize, AdmissionRequest)>,
    left: Bounds,
}

#[derive(Clone, Copy, Debug)]
enum Move {
    Deliver(usize),
    Duplicate(usize),
    Drop(usize),
    BeginTransfer(usize),
    EndTransfer(usize, usize),
    SeparateRequest(usize),
    DeliverRequest(usize),
    CatchUp(usize),
    Client(usize),
    Timeout(usize),
    TimeoutAfterDelivery(usize),
    RetryCommands(usize),
    Restart(usize),
    Forget(usize),
    Rewind(usize),
    Compact(usize),
}

impl State {
    fn steps(&self) -> Vec<Move> {
        let messages = 0..self.in_flight.len();
        let mut steps: Vec<Move> = messages
            .clone()
            .map(Move::Deliver)
            .chain(messages.clone().map(Move::Drop))
            .collect();
        if self.left.duplicates > 0 {
            steps.extend(messages.clone().map(Move::Duplicate));
        }
        if self.left.transfers > 0 {
            steps.extend(messages.clone().map(Move::BeginTransfer));
        }
        if self.left.stray_requests > 0 {
            let asking = messages.filter(|&index| self.in_flight[index].1.request.is_some());
            steps.extend(asking.map(Move::SeparateRequest));
        }
        steps.extend((0..self.requests.len()).map(Move::DeliverRequest));
        steps.extend(self.transfer_ends());
        steps.extend(self.catch_ups());

        for voter in 0..self.cluster.nodes.len() {
            let replica = &self.cluster.nodes[voter].replica;
            let awaits_leader = replica.has_pending() && !replica.is_leading();
            let possible = [
                (
                    self.left.deliveries > 0 && awaits_leader,
                    Move::TimeoutAfterDelivery(voter),
                ),
                (
                    self.left.retries > 0 && awaits_leader,
                    Move::RetryCommands(voter),
                ),
                (self.left.commands[voter] > 0, Move::Client(voter)),
                (
                    self.left.timeouts[voter] > 0 && replica.is_waiting(),
                    Move::Timeout(voter),
                ),
                (self.left.restarts > 0, Move::Restart(voter)),
                (self.left.losses > 0, Move::Forget(voter)),
                (self.left.rewinds[voter] > 0, Move::Rewind(voter)),
                (self.left.snapshots > 0, Move::Compact(voter)),
            ];
            steps.extend(
                possible
                    .into_iter()
                    .filter_map(|(is_possible, step)| is_possible.then_some(step)),
            );
        }
        steps
    }

    /// The steps that finish a transfer in progress.
    fn transfer_ends(&self) -> Vec<Move> {
        let nodes = &self.cluster.nodes;
        (0..nodes.len())
            .flat_map(|from| (0..nodes.len()).map(move |to| (from, to)))
            .filter(|&(from, to)| nodes[from].replica.is_receiving(to))
            .map(|(from, to)| Move::EndTransfer(from, to))
            .collect()
    }

    /// The steps that give a caller the data that it lacks.
    fn catch_ups(&self) -> impl Iterator<Item = Move> {
        let nodes = &self.cluster.nodes;
        (0..nodes.len())
            .filter(|&voter| !nodes[voter].is_caught_up)
            .map(Move::CatchUp)
    }

    fn take(&mut self, step: Move) -> Result<(), Violation> {
        let arrival = |sent: &Envelope| (sent.to, Input::Message(Box::new(sent.clone())));
        let (voter, input) = match step {
            Move::Drop(index) => {
                self.in_flight.swap_remove(index);
                return Ok(());
            }
            Move::Deliver(index) => {
                let (_, envelope) = self.in_flight.swap_remove(index);
                arrival(&envelope)
            }
            Move::Duplicate(index) => {
                self.left.duplicates -= 1;
                let (_, envelope) = &self.in_flight[index];
                arrival(envelope)
            }
            Move::BeginTransfer(index) => {
                self.left.transfers -= 1;
                let (_, envelope) = &self.in_flight[index];
                (envelope.from, Input::Delivering(envelope.to, true))
            }
            Move::EndTransfer(from, to) => (from, Input::Delivering(to, false)),
            Move::SeparateRequest(index) => {
                self.left.stray_requests -= 1;
                let mut envelope = Arc::unwrap_or_clone(self.in_flight.swap_remove(index).1);
                let request = envelope.request.take();
                self.requests
                    .extend(request.map(|request| (envelope.to, request)));
                self.send(envelope);
                return Ok(());
            }
            Move::DeliverRequest(index) => {
                let (to, request) = self.requests.remove(index);
                (to, Input::Request(request))
            }
            Move::CatchUp(voter) => (voter, Input::CatchUp),
            Move::TimeoutAfterDelivery(voter) => {
                self.left.deliveries -= 1;
                (voter, Input::TimeoutAfterDelivery)
            }
            Move::RetryCommands(voter) => {
                self.left.retries -= 1;
                (voter, Input::Call(Replica::retry_commands))
            }
            Move::Client(voter) => {
                self.left.commands[voter] -= 1;
                let number = 10 * voter + usize::from(self.left.commands[voter]);
                (voter, Input::Client(number as u32))
            }
            Move::Timeout(voter) => {
                self.left.timeouts[voter] = self.left.timeouts[voter].saturating_sub(1);
                (voter, Input::Timeout)
            }
            Move::Restart(voter) => {
                self.left.restarts -= 1;
                self.cluster.nodes[voter].disk =
                    self.cluster.nodes[voter].replica.snapshot_records();
                (voter, Input::Restart)
            }
            Move::Forget(voter) => {
                self.left.losses -= 1;
                (voter, Input::Forget)
            }
            Move::Rewind(voter) => {
                self.left.rewinds[voter] -= 1;
                (voter, Input::Rewind)
            }
            Move::Compact(voter) => {
                self.left.snapshots -= 1;
                (voter, Input::Compact)
            }
        };
        let sent = self.cluster.step(voter, input, true)?;
        // The disk can be derived from the state.
        self.cluster.nodes[voter].disk.clear();
        for envelope in sent {
            self.send(envelope);
        }
        Ok(())
    }

    /// Puts a message in flight, unless an identical one is. Duplication is a separate step.
    fn send(&mut self, envelope: Envelope) {
        let hash = fingerprint(&envelope);
        if self.in_flight.iter().all(|(other, _)| *other != hash) {
            self.in_flight.push((hash, Arc::new(envelope)));
        }
    }

    /// Delivers all messages, including the replies.
    fn deliver_all(&mut self) -> Result<(), Violation> {
        for _ in 0..MAX_STEPS {
            if self.in_flight.is_empty() {
                return Ok(());
            }
            self.take(Move::Deliver(0))?;
        }
        Err("the messages do not end".to_owned())
    }
}

/// Lists the messages in flight.
impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.in_flight
            .iter()
            .try_for_each(|(_, envelope)| writeln!(f, "    {envelope:?}"))
    }
}

/// The starting point of a search.
#[derive(Debug)]
struct Situation {
    /// The [steps](super::world) that set it up.
    steps: &'static str,
    bounds: Bounds,
}

impl Situation {
    fn initial(&self) -> State {
        let world = World::after(3, self.steps);
        let messages = world.messages().cloned().map(Arc::new);
        State {
            in_flight: messages
                .map(|envelope| (fingerprint(&envelope), envelope))
                .collect(),
            requests: Vec::new(),
            cluster: world.cluster,
            left: self.bounds,
        }
    }
}

/// A property of the voters that a search is meant to reach.
type Goal = fn(&[Node]) -> bool;

/// A search from one situation.
struct Search {
    situation: Situation,
    goal: Goal,
    /// The number of states so far that meet the goal.
    hits: AtomicUsize,
}

impl fmt::Debug for Search {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.situation.fmt(f)
    }
}

impl Model for Search {
    type State = State;
    type Step = Move;

    const MAX_ROUNDS: usize = 23;

    /// The order of the messages in flight does not matter.
    fn fingerprint(&self, state: &State) -> u128 {
        let messages = state
            .in_flight
            .iter()
            .map(|(hash, _)| *hash)
            .fold(0, u128::wrapping_add);
        fingerprint(&(&state.cluster, &state.requests, state.left, messages))
    }

    fn steps(&self, state: &State) -> Vec<Move> {
        state.steps()
    }

    fn after(&self, state: &State, step: Move) -> Result<Option<State>, Violation> {
        let mut next = state.clone();
        next.take(step)?;
        let is_within_bounds = next.in_flight.len() <= state.left.in_flight;
        Ok(is_within_bounds.then_some(next))
    }

    fn check(&self, state: &State) -> Result<(), Violation> {
        if (self.goal)(&state.cluster.nodes) {
            self.hits.fetch_add(1, Ordering::Relaxed);
        }
        Ok(())
    }

    fn fingerprint_for_rounds(&self, state: &State) -> u128 {
        fingerprint(&state.cluster)
    }

    /// Ends all transfers, lets every caller catch up, times out every waiting voter, and delivers
    /// the resulting messages.
    fn after_round(&self, state: &State) -> Result<Option<State>, Violation> {
        let nodes = &state.cluster.nodes;
        let waiting: Vec<usize> = (0..nodes.len())
            .filter(|&voter| nodes[voter].replica.is_waiting())
            .collect();
        if waiting.is_empty() && state.catch_ups().next().is_none() {
            return state.cluster.check_end().map(|()| None);
        }
        let mut next = State {
            cluster: state.cluster.clone(),
            in_flight: Vec::new(),
            requests: Vec::new(),
            left: NOTHING,
        };
        for step in state.transfer_ends().into_iter().chain(state.catch_ups()) {
            next.take(step)?;
        }
        for voter in waiting {
            next.take(Move::Timeout(voter))?;
        }
        next.deliver_all()?;
        Ok(Some(next))
    }
}

/// Checks every state, and returns how many of them meet `goal`.
fn search(situation: Situation, goal: Goal) -> usize {
    let initial = situation.initial();
    let search = Search {
        situation,
        goal,
        hits: AtomicUsize::new(0),
    };
    check_all_states(&search, initial);
    search.hits.into_inner()
}

fn check_all(situation: Situation) {
    search(situation, |_| false);
}

/// Like [`check_all`], but fails if the search misses the states that it is meant for.
fn check_all_reaching(situation: Situation, goal: Goal) {
    let hits = search(situation, goal);
    println!("{hits} of them meet the goal");
    assert!(hits > 0, "the search should reach its goal");
}

/// Whether a voter has committed a command twice.
fn has_double_commit(nodes: &[Node]) -> bool {
    let mut states = nodes.iter().map(|node| &node.state);
    states.any(|state| state.executed.len() < state.committed.len())
}

/// Whether the leader holds back the admission of a voter that has acknowledged its whole log.
fn has_withheld_admission(nodes: &[Node]) -> bool {
    let replicas = nodes.iter().map(|node| &node.replica);
    replicas
        .filter(|replica| replica.is_leading())
        .any(|leader| {
            let durable = leader.durable();
            (0..nodes.len()).any(|voter| {
                let has_log = leader.peers[voter].acked == Some(durable.log.end());
                let is_excluded =
                    !durable.is_admitted(voter) && durable.commit == durable.log.end();
                has_log && is_excluded && !leader.awaits_admission(voter)
            })
        })
}

/// Whether a voter has timed out without retransmitting a command that no log has.
fn has_withheld_command(nodes: &[Node]) -> bool {
    let is_lost = nodes.iter().all(|node| node.log().is_empty());
    is_lost
        && nodes.iter().map(|node| &node.replica).any(|replica| {
            replica.are_commands_delivered && replica.pending.iter().any(|pending| pending.is_sent)
        })
}

/// The leader gets a command while another voter starts new terms.
const FIRST_START: Situation = Situation {
    steps: "",
    bounds: Bounds {
        commands: [1, 0, 0],
        timeouts: [0, 2, 0],
        ..NOTHING
    },
};

/// Voter 0 led term 0 and holds two commands that nobody else has. Voters 1 and 2 committed a
/// different one in term 1. Voter 2 starts term 2.
const OLD_LEADER: Situation = Situation {
    steps: "client 0 a, client 0 b, client 1 c, timeout 1 2, 1>2 NewTerm, 2>1 Vote, 1>2 Append,
        2>1 Ack, lose 0, lose 1",
    bounds: Bounds {
        timeouts: [0, 0, 2],
        ..NOTHING
    },
};

/// Voters 0 and 1 committed a command, and then voter 1 lost its memory.
const MEMORY_LOSS: Situation = Situation {
    steps: "client 0 a, 0>1 Append, 1>0 Ack, lose 0, forget 1",
    bounds: Bounds {
        timeouts: [1, 2, 0],
        ..NOTHING
    },
};

/// Voter 1 voted for voter 2 in term 2, and then lost its memory. The vote is still in flight.
const FORGOTTEN_VOTE: Situation = Situation {
    steps: "client 1 x, timeout 1 4, 1>2 NewTerm, 2>1 NewTerm, forget 1, client 0 a,
        keep 1>2 Vote",
    bounds: Bounds {
        timeouts: [0, 1, 0],
        in_flight: 2,
        ..NOTHING
    },
};

/// Voter 1 has lost its memory, and a message for its new incarnation is in flight. The voter loses
/// its memory twice more, with its clock set back.
const CLOCK_SET_BACK: Situation = Situation {
    steps: "client 0 a, forget 1, timeout 1, 1>0 NewTerm, keep 0>1 Append",
    bounds: Bounds {
        rewinds: [0, 2, 0],
        duplicates: 1,
        in_flight: 2,
        ..NOTHING
    },
};

/// A leader sent a command to one voter, then restarted with an empty disk or a copy from the time
/// of its election. It now gets another command.
const STALE_RESTORES: [Situation; 2] = [
    Situation {
        steps: "client 0 a, 0>1 Append, lose 0, restore 0",
        bounds: Bounds {
            commands: [1, 0, 0],
            timeouts: [0, 1, 0],
            ..NOTHING
        },
    },
    Situation {
        steps: "client 1 a, timeout 1 2, copy 1, 1>2 NewTerm, 2>1 Vote, 1>0 Append, lose 1,
            restore 1",
        bounds: Bounds {
            commands: [0, 1, 0],
            timeouts: [1, 0, 0],
            ..NOTHING
        },
    },
];

/// Voters 0 and 1 each propose an ID, in different terms, and voter 1 has a command.
const FOUNDING: Situation = Situation {
    steps: "journals, end 0, client 1 a, lose 1",
    bounds: Bounds {
        timeouts: [0, 2, 0],
        ..NOTHING
    },
};

/// Voters 0 and 1 founded a cluster and committed a command. Voter 2 missed both, and holds an
/// earlier cluster's log with a higher term.
const STALE_DISK: Situation = Situation {
    steps: "journals, client 0 a, 0>1 Append, 1>0 Ack, 0>1 Append, 1>0 Ack, lose 0, stale 2",
    bounds: Bounds {
        timeouts: [0, 0, 1],
        ..NOTHING
    },
};

/// Voters 0 and 1 committed a command that voter 2 lacks. Voter 1 has a new disk, and may restart
/// before it hears the cluster's ID.
const NEW_DISK: Situation = Situation {
    steps: "journals, end 0, 0>1 Append, 0>2 Append, 1>0 Ack, 2>0 Ack, timeout 0, 0>2 Append,
        client 0 a, 0>1 Append, 1>0 Ack, answered 0 a, lose 0, wipe 1, client 1 b, lose 1",
    bounds: Bounds {
        timeouts: [0, 2, 0],
        restarts: 1,
        in_flight: 2,
        ..NOTHING
    },
};

/// Voter 0 has compacted an entry that voter 2 lacks.
const SNAPSHOT: Situation = Situation {
    steps: "client 0 a, 0>1 Append, 1>0 Ack, compact 0, client 0 b, 0>1 Append, 1>0 Ack,
        compact 0, lose 0",
    bounds: Bounds {
        timeouts: [2, 0, 1],
        commands: [0, 0, 1],
        ..NOTHING
    },
};

/// Voters 0 and 2 committed voter 1's command and another, and voter 1 has heard of neither. One
/// more snapshot makes the leader forget the first, which voter 1 is about to retransmit.
const COMPACTED_COMMAND: Situation = Situation {
    steps: "client 1 a, 1>0 Ack, timeout 0, 0>2 Append, 2>0 Ack, compact 0, client 0 b, 0>2 Append,
        2>0 Ack, answered 0 b, lose 0",
    bounds: Bounds {
        timeouts: [1, 1, 0],
        snapshots: 1,
        in_flight: 2,
        ..NOTHING
    },
};

/// Voter 1 has lost its memory, and asks for the log. Its caller also lacks data, which may arrive
/// at any time.
const CATCHING_UP: Situation = Situation {
    steps: "client 0 a, 0>1 Append, 1>0 Ack, timeout 0, 0>2 Append, 2>0 Ack, behind 1, forget 1,
        timeout 1, keep 1>0 NewTerm",
    bounds: Bounds {
        timeouts: [0, 1, 0],
        stray_requests: 1,
        in_flight: 2,
        ..NOTHING
    },
};

/// Voter 1 lost its memory, got the log from voter 2, and asked voter 0 for its admission after a
/// change of leader. Only the request has arrived. Voter 1 has since lost its memory again, with
/// its clock set back, so its new incarnation is lower than the one that asked.
const OUTDATED_REQUEST: Situation = Situation {
    steps: "client 2 a, timeout 2 4, 2>0 NewTerm, 0>2 Vote, 2>0 Append, forget 1, 2>1 Append,
        1>2 NewTerm, 2>1 Append, timeout 1 2, 1>0 NewTerm request, behind 1, rewind 1, lose 0,
        lose 1",
    bounds: Bounds {
        timeouts: [2, 0, 0],
        ..NOTHING
    },
};

/// Voter 1 has forwarded a large command, which only a timeout or its caller retransmits.
const LARGE_COMMAND: Situation = Situation {
    steps: "client 1 A",
    bounds: Bounds {
        timeouts: [0, 1, 0],
        deliveries: 1,
        retries: 1,
        in_flight: 2,
        ..NOTHING
    },
};

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn command_that_commits_twice_takes_effect_once() {
    // A second timeout adds an election.
    let mut situation = COMPACTED_COMMAND;
    situation.bounds.timeouts[1] = full_or_reduced(2, 1);
    check_all_reaching(situation, has_double_commit);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn admission_waits_until_the_voter_has_caught_up() {
    check_all_reaching(CATCHING_UP, has_withheld_admission);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn request_from_another_incarnation_admits_nobody() {
    check_all(OUTDATED_REQUEST);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn command_that_is_wrongly_taken_for_delivered_still_commits() {
    check_all_reaching(LARGE_COMMAND, has_withheld_command);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_after_the_first_start_is_safe_and_converges() {
    check_all(FIRST_START);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_after_an_old_leader_returns_is_safe_and_converges() {
    check_all(OLD_LEADER);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_after_memory_loss_is_safe_and_converges() {
    check_all(MEMORY_LOSS);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_after_a_forgotten_vote_is_safe_and_converges() {
    check_all(FORGOTTEN_VOTE);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn founding_always_picks_one_id_and_converges() {
    check_all(FOUNDING);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn disk_from_an_earlier_cluster_is_safe_and_converges() {
    check_all(STALE_DISK);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_after_a_disk_is_replaced_is_safe_and_converges() {
    check_all(NEW_DISK);
}

#[test]
fn every_state_after_a_clock_is_set_back_is_safe_and_converges() {
    check_all(CLOCK_SET_BACK);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_after_a_stale_restore_is_safe_and_converges() {
    let situations = STALE_RESTORES.into_iter();
    situations.take(full_or_reduced(2, 1)).for_each(check_all);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_after_a_snapshot_is_safe_and_converges() {
    check_all(SNAPSHOT);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_with_a_slow_transfer_is_safe_and_converges() {
    let situations = [SNAPSHOT, OLD_LEADER];
    for Situation { steps, bounds } in situations.into_iter().take(full_or_reduced(2, 1)) {
        let bounds = Bounds {
            transfers: 1,
            ..bounds
        };
        check_all(Situation { steps, bounds });
    }
}

/// `cargo test --lib one_more_fault -- --ignored --nocapture`
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_state_with_one_more_fault_is_safe_and_converges() {
    // Smallest first, each with the messages in flight that are allowed with a memory loss. A third
    // multiplies the states by over 100, and takes `SNAPSHOT` beyond 24 GB.
    let situations = [
        (FORGOTTEN_VOTE, 2),
        (SNAPSHOT, 2),
        (OLD_LEADER, 3),
        (FIRST_START, 3),
        (MEMORY_LOSS, 2),
    ];
    let count = full_or_reduced(situations.len(), 1);
    for (Situation { steps, bounds }, in_flight) in situations.into_iter().take(count) {
        let faults = [
            Bounds {
                duplicates: 1,
                ..bounds
            },
            Bounds {
                restarts: 1,
                ..bounds
            },
            Bounds {
                losses: 1,
                in_flight,
                ..bounds
            },
            Bounds {
                snapshots: 1,
                ..bounds
            },
        ];
        for bounds in faults.into_iter().take(full_or_reduced(faults.len(), 2)) {
            check_all(Situation { steps, bounds });
        }
    }
}
