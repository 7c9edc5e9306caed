//! Explores every delivery order and drop pattern of a census, for every assignment of two IDs and
//! their node lists, with journals and without.

use std::fmt;

use super::census::FIRST_ROUND;
use super::*;
use crate::full_node::model_checker::{Model, Violation, check_all_states, fingerprint};
use crate::test_size::full_or_reduced;
use crate::time::Instant;

const IDS: [ClusterId; 2] = [ClusterId(1), ClusterId(2)];

/// Steps that would put more messages in flight are skipped.
const MAX_IN_FLIGHT: usize = 3;

/// Whether the nodes keep journals. Without them, the first voter that counts breaks ties.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Storage {
    Journals,
    Memory,
}

#[derive(Debug)]
struct Situation {
    /// The voters' initial claims.
    claims: Vec<Claim>,
    storage: Storage,
}

#[derive(Clone, Debug, Hash)]
struct State {
    nodes: Vec<(Claim, Census)>,
    /// Each message's sender, receiver and content.
    in_flight: Vec<(usize, usize, Inquiry, Claim)>,
    /// How many more rounds may time out before their replies arrive.
    timeouts: u8,
    /// How many more times a node may hear from another cluster.
    contacts: u8,
    /// How many more requests a node that has stopped serving may reject.
    requests: u8,
}

#[derive(Clone, Copy, Debug)]
enum CensusStep {
    /// The first node gets an ordinary message from the second.
    Contact(usize, usize),
    /// The message at this index of `in_flight` arrives.
    Deliver(usize),
    /// The message at this index is lost.
    Drop(usize),
    /// This node's round expires.
    Timeout(usize),
    /// This node has stopped serving, and a request makes it ask again.
    Request(usize),
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.nodes
            .iter()
            .try_for_each(|(claim, census)| writeln!(f, "    {} {:?}", claim.id, census.verdict()))
    }
}

impl Situation {
    /// A new census, configured as a node does it.
    fn census(&self, node: usize) -> Census {
        let mut census = Census::new(node, self.claims.len());
        census.breaks_ties = self.storage == Storage::Memory;
        census
    }

    /// The cluster in which all nodes must end up; `None` if they must all stop.
    fn winner(&self) -> Option<ClusterId> {
        let majority = IDS.into_iter().find(|id| self.has_majority(*id));
        match self.storage {
            Storage::Journals => majority,
            Storage::Memory => {
                majority.or(self.claims.iter().find(|it| it.has_vote).map(|it| it.id))
            }
        }
    }

    /// Whether the voters that start with `id` hold a majority under every node list.
    fn has_majority(&self, id: ClusterId) -> bool {
        let mut lists = self.claims.iter().flat_map(|claim| &claim.lists);
        lists.all(|&voters| {
            // With an even number of voters, the first has an extra vote.
            let extra = 1 - voters % 2;
            let votes = self
                .claims
                .iter()
                .take(voters)
                .enumerate()
                .filter(|(_, claim)| claim.id == id && claim.has_vote)
                .map(|(node, _)| if node == 0 { 1 + extra } else { 1 });
            2 * votes.sum::<usize>() > voters + extra
        })
    }

    /// Applies a step to one node, ends that node's turn, and puts its messages in flight. Fails if
    /// the node joins a cluster other than the [winner](Situation::winner).
    fn apply_step(&self, state: &mut State, step: CensusStep) -> Result<(), Violation> {
        let mut timeout = None;
        let node = match step {
            CensusStep::Contact(node, from) => {
                state.contacts = state.contacts.saturating_sub(1);
                let id = state.cluster_of(from);
                let (_, census) = &mut state.nodes[node];
                census.handle_stranger(from, id);
                census.tell(from);
                node
            }
            CensusStep::Deliver(index) => {
                let (from, to, inquiry, claim) = state.in_flight.remove(index);
                let (own, census) = &mut state.nodes[to];
                census.handle_inquiry(own.id, from, inquiry, claim);
                to
            }
            CensusStep::Drop(index) => {
                state.in_flight.remove(index);
                return Ok(());
            }
            CensusStep::Timeout(node) => {
                state.timeouts = state.timeouts.saturating_sub(1);
                timeout = state.round_end(node);
                node
            }
            CensusStep::Request(node) => {
                state.requests -= 1;
                let (_, census) = &mut state.nodes[node];
                census.ask_again();
                node
            }
        };

        // The model has no clock. A timeout happens exactly when the round ends, and every other
        // step at time zero, so that rounds expire only when the checker chooses.
        let (claim, census) = &mut state.nodes[node];
        census.end_turn(timeout.unwrap_or(Instant::ZERO), claim);
        if let Verdict::Join(id) = census.verdict() {
            if self.winner() != Some(id) {
                return Err(format!("node {node} joins {id}, which should lose"));
            }

            // Like a real node, it rejoins without its journal. It has thus lost its memory, and
            // with it its vote and its earlier node lists.
            *census = self.census(node);
            *claim = Claim {
                id,
                lists: BTreeSet::from([self.claims.len()]),
                has_vote: false,
            };
        }

        while let Some((to, inquiry)) = census.poll_transmit() {
            state.in_flight.push((node, to, inquiry, claim.clone()));
        }
        Ok(())
    }
}

impl State {
    fn cluster_of(&self, node: usize) -> ClusterId {
        let (claim, _) = &self.nodes[node];
        claim.id
    }

    /// When a node's round times out; `None` if it is not running a census.
    fn round_end(&self, node: usize) -> Option<Instant> {
        let (_, census) = &self.nodes[node];
        census.poll_timeout()
    }

    /// The possible contacts between nodes in different clusters.
    fn contacts(&self) -> impl Iterator<Item = CensusStep> {
        let nodes = self.nodes.len();
        (0..nodes)
            .flat_map(move |a| (0..nodes).map(move |b| (a, b)))
            .filter(|&(a, b)| self.cluster_of(a) != self.cluster_of(b))
            .map(|(a, b)| CensusStep::Contact(a, b))
    }

    fn timeouts(&self) -> impl Iterator<Item = CensusStep> {
        (0..self.nodes.len())
            .filter(|&node| self.round_end(node).is_some())
            .map(CensusStep::Timeout)
    }

    fn requests(&self) -> impl Iterator<Item = CensusStep> {
        let verdicts = self.nodes.iter().map(|(_, census)| census.verdict());
        verdicts
            .enumerate()
            .filter(|(_, verdict)| matches!(verdict, Verdict::Stop { .. }))
            .map(|(node, _)| CensusStep::Request(node))
    }
}

impl Model for Situation {
    type State = State;
    type Step = CensusStep;

    const MAX_ROUNDS: usize = 4;

    fn fingerprint(&self, state: &State) -> u128 {
        // A sum ignores the order of the messages, which can arrive in any order anyway.
        let messages = state
            .in_flight
            .iter()
            .map(fingerprint)
            .fold(0, u128::wrapping_add);
        let left = (state.timeouts, state.contacts, state.requests);
        fingerprint(&(&state.nodes, left, messages))
    }

    fn steps(&self, state: &State) -> Vec<CensusStep> {
        (0..state.in_flight.len())
            .flat_map(|index| [CensusStep::Deliver(index), CensusStep::Drop(index)])
            .chain(state.contacts().filter(|_| state.contacts > 0))
            .chain(state.timeouts().filter(|_| state.timeouts > 0))
            .chain(state.requests().filter(|_| state.requests > 0))
            .collect()
    }

    fn after(&self, state: &State, step: CensusStep) -> Result<Option<State>, Violation> {
        let mut next = state.clone();
        self.apply_step(&mut next, step)?;
        Ok((next.in_flight.len() <= MAX_IN_FLIGHT).then_some(next))
    }

    fn fingerprint_for_rounds(&self, state: &State) -> u128 {
        fingerprint(&state.nodes)
    }

    /// In the end, either all nodes serve in the winning cluster, or all have stopped.
    fn after_round(&self, state: &State) -> Result<Option<State>, Violation> {
        let mut nodes = state.nodes.iter();
        let is_final = match self.winner() {
            Some(id) => nodes.all(|(claim, census)| claim.id == id && !census.has_conflict()),
            None => nodes.all(|(_, census)| matches!(census.verdict(), Verdict::Stop { .. })),
        };
        if is_final {
            return Ok(None);
        }

        // Run a round without faults: old messages are gone, every timer fires, the clusters hear
        // from each other, and all new messages arrive.
        let mut next = state.clone();
        next.in_flight.clear();
        for step in state.timeouts().chain(state.contacts()) {
            self.apply_step(&mut next, step)?;
        }
        while !next.in_flight.is_empty() {
            self.apply_step(&mut next, CensusStep::Deliver(0))?;
        }
        Ok(Some(next))
    }
}

/// Checks three voters. `owners` gives each one's cluster, `lists` each cluster's earlier node
/// list, and `wiped` the voter that has lost its memory. The last argument bounds the
/// [`State`]'s events.
fn check(
    storage: Storage,
    owners: [usize; 3],
    lists: [usize; 2],
    wiped: Option<usize>,
    (timeouts, requests): (u8, u8),
) {
    let claim = |(node, owner): (usize, usize)| Claim {
        id: IDS[owner],
        lists: BTreeSet::from([3, lists[owner]]),
        has_vote: wiped != Some(node),
    };
    let claims = owners.into_iter().enumerate().map(claim).collect();
    let situation = Situation { claims, storage };

    let censuses = (0..3).map(|node| situation.census(node));
    let initial = State {
        nodes: situation.claims.iter().cloned().zip(censuses).collect(),
        in_flight: Vec::new(),
        timeouts,
        contacts: 1,
        requests,
    };
    check_all_states(&situation, initial);
}

#[test]
fn leaving_a_cluster_requires_a_majority_under_every_node_list() {
    check(Storage::Journals, [0, 0, 1], [3, 3], None, (0, 0));
    check(Storage::Journals, [0, 0, 1], [3, 3], Some(1), (0, 0));
    check(Storage::Journals, [0, 1, 1], [1, 3], None, (0, 0));
}

#[test]
fn without_journals_the_first_voter_that_counts_breaks_a_tie() {
    check(Storage::Memory, [0, 1, 0], [3, 3], Some(0), (0, 0));
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_three_voter_census_is_safe_and_terminates() {
    let timeouts = full_or_reduced(1, 0);
    for owners in [[0, 0, 1], [0, 1, 0], [1, 0, 0]] {
        for lists in [[3, 3], [1, 3], [3, 1], [2, 3], [3, 2], [3, 5], [5, 3]] {
            for wiped in [None, Some(0), Some(1), Some(2)] {
                check(Storage::Journals, owners, lists, wiped, (timeouts, 0));
            }
        }
    }
}

/// Without journals, no earlier node list is remembered.
#[test]
#[ignore = "slow: ./run.sh test-long"]
fn every_census_without_journals_ends_in_one_cluster() {
    let timeouts = full_or_reduced(1, 0);
    for owners in [[0, 0, 1], [0, 1, 0], [1, 0, 0]] {
        for wiped in [None, Some(0), Some(1), Some(2)] {
            check(Storage::Memory, owners, [3, 3], wiped, (timeouts, 0));
        }
    }
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn stopped_node_may_ask_again_at_any_time() {
    let timeouts = full_or_reduced(1, 0);
    check(Storage::Journals, [0, 0, 1], [3, 3], Some(1), (timeouts, 1));
}

/// The claim of one of three voters.
fn claim(id: ClusterId) -> Claim {
    Claim {
        id,
        lists: BTreeSet::from([3]),
        has_vote: true,
    }
}

/// A reply to the round that began at this time.
fn reply(round: Instant) -> Inquiry {
    Inquiry {
        asks: None,
        replies_to: Some(round),
    }
}

#[test]
fn reply_from_an_earlier_round_does_not_count() {
    let (own, second_round) = (claim(IDS[0]), Instant::ZERO + FIRST_ROUND);
    let mut census = Census::new(0, 3);
    census.handle_stranger(2, IDS[1]);
    census.end_turn(Instant::ZERO, &own);
    census.handle_inquiry(own.id, 2, reply(Instant::ZERO), claim(IDS[1]));
    census.end_turn(second_round, &own);
    // Node 2 may have joined this cluster since it replied.
    census.handle_inquiry(own.id, 2, reply(Instant::ZERO), claim(IDS[1]));
    census.handle_inquiry(own.id, 1, reply(second_round), claim(IDS[1]));
    census.end_turn(second_round, &own);
    std::assert_matches!(census.verdict(), Verdict::Stop { .. });
    census.handle_inquiry(own.id, 2, reply(second_round), claim(IDS[1]));
    census.end_turn(second_round, &own);
    assert_eq!(census.verdict(), Verdict::Join(IDS[1]));
}

#[test]
fn late_reply_does_not_start_another_census() {
    let (now, ours, theirs) = (Instant::ZERO, ClusterId(1), ClusterId(2));
    let mut census = Census::new(0, 3);
    census.handle_stranger(2, theirs);
    census.end_turn(now, &claim(ours));
    assert_eq!(std::iter::from_fn(|| census.poll_transmit()).count(), 2);
    for (voter, id) in [(1, ours), (2, theirs)] {
        census.handle_inquiry(ours, voter, reply(now), claim(id));
        census.end_turn(now, &claim(ours));
        assert!(!census.has_conflict());
        assert_eq!(census.poll_transmit(), None);
    }
}
