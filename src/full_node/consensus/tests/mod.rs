//! Tests for the replicated log.
//!
//! | module | content |
//! |---|---|
//! | `scenarios` | situations in which a small bug loses a command |
//! | `founding` | logs that propose a different cluster ID |
//! | `random` | long runs with faults of all kinds |
//! | `model` | every order of events, within bounds |
//! | `node` | a replica's caller |
//! | `cluster`, `world` | the invariants, and a text notation for steps |

mod cluster;
mod founding;
mod model;
mod node;
mod random;
mod scenarios;
mod world;

use super::*;

type TestReplica = Replica<u32, Vec<u32>>;

impl<C, S> Message<C, S> {
    /// A message between two voters that have never lost their memory.
    pub(crate) fn new(term: u64, commit: u64, body: Body<C, S>) -> Message<C, S> {
        Message {
            incarnation: 0,
            peer: 0,
            term,
            commit,
            is_everywhere: false,
            body,
        }
    }
}

impl<C, S> LogPart<C, S> {
    /// The entries from `start` on, with no snapshot and no configuration.
    pub(crate) fn new(start: u64, entries: Vec<Entry<C>>) -> LogPart<C, S> {
        LogPart {
            entries,
            ..LogPart::empty(start)
        }
    }
}

fn replicas(voters: usize) -> Vec<TestReplica> {
    (0..voters)
        .map(|own| Replica::new(voters, own, 0))
        .collect()
}

/// Ends a replica's turn and returns its messages.
fn end_turn(replica: &mut TestReplica) -> Vec<(usize, Message<u32, Vec<u32>>)> {
    replica.end_turn();
    while replica.poll_record().is_some() {}
    std::iter::from_fn(|| replica.poll_transmit()).collect()
}

/// Delivers messages until none are left, and returns the count.
fn deliver_all(replicas: &mut [TestReplica]) -> usize {
    let mut count = 0;
    loop {
        let sent: Vec<_> = replicas.iter_mut().map(end_turn).enumerate().collect();
        let before = count;
        for (from, messages) in sent {
            for (to, message) in messages {
                replicas[to].handle_message(from, message);
                count += 1;
            }
        }
        if count == before {
            return count;
        }
    }
}

/// Delivers the leader's messages to voter 1, and its replies. Returns how many messages for other
/// voters were dropped.
fn exchange_with_voter_1(replicas: &mut [TestReplica]) -> usize {
    let mut dropped = 0;
    for (to, message) in end_turn(&mut replicas[0]) {
        match to {
            1 => replicas[1].handle_message(0, message),
            _ => dropped += 1,
        }
    }
    for (_, message) in end_turn(&mut replicas[1]) {
        replicas[0].handle_message(1, message);
    }
    dropped
}

/// Delivers messages and times out the leader, voter 0, until it is idle.
fn finish(replicas: &mut [TestReplica]) {
    deliver_all(replicas);
    for _ in 0..4 {
        replicas[0].handle_timeout();
        deliver_all(replicas);
    }
    assert!(!replicas[0].is_waiting());
}

fn committed(replica: &mut TestReplica) -> Vec<Committed<u32, Vec<u32>>> {
    std::iter::from_fn(|| replica.poll_committed()).collect()
}

/// The committed commands `start..end`, each equal to its index.
fn commands(start: u32, end: u32) -> Vec<Committed<u32, Vec<u32>>> {
    (start..end)
        .map(|command| Committed::Command {
            index: u64::from(command),
            command,
        })
        .collect()
}

/// The journal of one of three voters, with only a snapshot of `index` entries.
fn compacted_journal(index: u64, state: Vec<u32>) -> Vec<Record<u32, Vec<u32>>> {
    let admitted = vec![0; 3];
    let part = LogPart {
        snapshot: Some(Snapshot {
            index,
            admitted,
            state,
        }),
        configuration: Some(Configuration::new(3)),
        ..LogPart::empty(index)
    };
    vec![Record::Log { term: 0, part }]
}

/// A snapshot of the commands `0..4`, followed by the next two.
fn snapshot_and_two_commands() -> Vec<Committed<u32, Vec<u32>>> {
    let snapshot = Committed::Snapshot {
        index: 4,
        state: vec![0, 1, 2, 3],
        unresolved: Vec::new(),
    };
    [snapshot].into_iter().chain(commands(4, 6)).collect()
}

#[test]
fn idle_voters_send_nothing_and_need_no_timer() {
    let mut replicas = replicas(3);
    assert_eq!(deliver_all(&mut replicas), 0);
    assert!(replicas.iter().all(|replica| !replica.is_waiting()));
}

#[test]
fn batches_commands_into_one_message_per_quorum_member() {
    let mut replicas = replicas(5);
    for command in 0..10 {
        assert!(replicas[0].propose(command));
    }
    let messages = end_turn(&mut replicas[0]);
    assert_eq!(messages.len(), 2);
    for (_, message) in messages {
        assert_eq!(message.body.entries().len(), 10);
    }
}

#[test]
fn follower_command_commits_with_few_messages() {
    let mut replicas = replicas(3);
    replicas[1].propose(0);
    // The command, its entry, the ack and the commit index.
    assert_eq!(deliver_all(&mut replicas), 4);
    assert_eq!(committed(&mut replicas[1]), commands(0, 1));
    assert_eq!(committed(&mut replicas[0]), commands(0, 1));
    // The third voter is not needed, and catches up at the next timeout. Its ack lets the second
    // stop monitoring the leader.
    replicas[0].handle_timeout();
    assert_eq!(deliver_all(&mut replicas), 3);
    assert_eq!(committed(&mut replicas[2]), commands(0, 1));
    for replica in &mut replicas {
        assert!(!replica.is_waiting());
    }
}

/// No timer fires here, just as on a busy voter, where every message resets it.
#[test]
fn dropped_command_is_retransmitted_with_the_next_ack() {
    let mut replicas = replicas(3);
    replicas[1].propose(1);
    assert_eq!(
        end_turn(&mut replicas[1]).len(),
        1,
        "the voter should send one message"
    );
    replicas[0].propose(0);
    deliver_all(&mut replicas);
    assert_eq!(committed(&mut replicas[1]), commands(0, 2));
}

/// The leader may have lost the ack to a network change or a restart.
#[test]
fn follower_acknowledges_a_duplicate_append() {
    let mut replicas = replicas(3);
    replicas[1].propose(0);
    deliver_all(&mut replicas);
    let message = Message::new(0, 1, Body::Append(LogPart::empty(1)));
    replicas[1].handle_message(0, message);
    assert_eq!(end_turn(&mut replicas[1]).len(), 1);
}

/// Voter 2 has sent an ack, but messages to it are dropped. The leader retries on timeouts, not on
/// every turn.
#[test]
fn lagging_voter_gets_its_entries_once() {
    let mut replicas = replicas(3);
    replicas[2].propose(0);
    deliver_all(&mut replicas);
    let mut count = 0;
    for command in 1..200 {
        replicas[0].propose(command);
        count += exchange_with_voter_1(&mut replicas);
    }
    assert!(
        count < 100,
        "the leader should send voter 2 under 100 messages, but sent {count}"
    );
    finish(&mut replicas);
    assert_eq!(committed(&mut replicas[2]), commands(0, 200));
}

#[test]
fn single_voter_commits_in_the_same_turn() {
    let mut replica = TestReplica::new(1, 0, 0);
    replica.propose(0);
    assert_eq!(end_turn(&mut replica), []);
    assert_eq!(committed(&mut replica), commands(0, 1));
    assert!(!replica.is_waiting());
}

#[test]
fn single_voter_continues_after_memory_loss() {
    let mut replica = TestReplica::new(1, 0, 7);
    replica.allow_admission(0, 7);
    replica.propose(1);
    assert_eq!(end_turn(&mut replica), []);
    // The preceding entry is the voter's admission.
    assert_eq!(committed(&mut replica).len(), 1);
    assert!(!replica.is_waiting());
}

#[test]
fn restored_voter_replays_the_snapshot_and_later_commands() {
    let mut replica = TestReplica::new(1, 0, 0);
    let mut records = Vec::new();
    for command in 0..6 {
        replica.propose(command);
        replica.end_turn();
        records.extend(std::iter::from_fn(|| replica.poll_record()));
        if command == 3 {
            assert!(replica.compact(4, vec![0, 1, 2, 3]));
        }
    }
    let mut restored = TestReplica::restore(1, 0, records);
    assert_eq!(committed(&mut restored), snapshot_and_two_commands());
    assert_eq!(restored.durable(), replica.durable());
}

#[test]
fn lagging_voter_gets_the_snapshot_and_the_rest_in_one_message() {
    let mut replicas = replicas(3);
    let mut absent = replicas.pop().unwrap();
    for command in 0..6 {
        replicas[0].propose(command);
        exchange_with_voter_1(&mut replicas);
        end_turn(&mut replicas[0]);
        if command == 1 || command == 3 {
            let state = (0..=command).collect();
            assert!(replicas[0].compact(u64::from(command) + 1, state));
        }
    }
    // The voter is silent for a whole timeout, so the leader holds back the snapshot until it
    // replies to a probe.
    replicas[0].handle_timeout();
    assert!(end_turn(&mut replicas[0]).iter().all(|(to, _)| *to == 1));
    replicas[0].handle_timeout();
    let (to, probe) = end_turn(&mut replicas[0]).remove(0);
    assert_eq!((to, &probe.body), (2, &Body::NewTerm));
    absent.handle_message(0, probe);
    replicas.push(absent);
    deliver_all(&mut replicas);
    assert_eq!(committed(&mut replicas[2]), snapshot_and_two_commands());
}

#[test]
fn new_entries_wait_for_the_ack_when_many_are_in_flight() {
    let mut replicas = replicas(3);
    let count = Limit::RepeatedEntries.default_value() as u32 + 1;
    for command in 0..count {
        replicas[0].propose(command);
    }
    let first = end_turn(&mut replicas[0]);
    replicas[0].propose(count);
    assert_eq!(end_turn(&mut replicas[0]), []);
    for (to, message) in first {
        replicas[to].handle_message(0, message);
    }
    finish(&mut replicas);
    assert_eq!(committed(&mut replicas[1]), commands(0, count + 1));
}

/// On each timeout, voter 1 gets only the commit index, which it does not acknowledge.
#[test]
fn unreachable_voter_does_not_delay_new_entries() {
    let mut replicas = replicas(3);
    replicas.pop();
    replicas[0].propose(0);
    exchange_with_voter_1(&mut replicas);
    for _ in 0..3 {
        replicas[0].handle_timeout();
        exchange_with_voter_1(&mut replicas);
    }
    replicas[0].propose(1);
    exchange_with_voter_1(&mut replicas);
    end_turn(&mut replicas[0]);
    assert_eq!(committed(&mut replicas[0]), commands(0, 2));
}

#[test]
fn voter_rejects_commands_beyond_its_limit() {
    let mut replica = TestReplica::new(3, 1, 0);
    for command in 0..Limit::PendingCommands.default_value() as u32 {
        assert!(replica.propose(command));
    }
    assert!(!replica.propose(u32::MAX));
}

#[test]
fn commits_continue_from_the_initial_state() {
    let mut replicas: Vec<_> = (0..3)
        .map(|own| TestReplica::restore(3, own, compacted_journal(4, vec![0, 1, 2, 3])))
        .collect();
    replicas[1].propose(4);
    finish(&mut replicas);
    assert!(replicas.iter().all(|replica| !replica.is_waiting()));
    for replica in &mut replicas {
        // The first input is the snapshot.
        assert_eq!(committed(replica)[1..], commands(4, 5));
    }
}

#[test]
fn tally_shows_how_many_votes_are_needed() {
    let mut replicas = replicas(5);
    replicas[0].propose(0);
    exchange_with_voter_1(&mut replicas);
    let tally = replicas[0].tally();
    assert_eq!((tally.received, tally.total, tally.needed()), (2, 5, 3));
}

#[test]
fn old_snapshot_does_not_replace_committed_commands() {
    let mut replicas = replicas(3);
    (0..3).for_each(|command| assert!(replicas[0].propose(command)));
    finish(&mut replicas);
    assert_eq!(committed(&mut replicas[2]), commands(0, 3));
    let snapshot = Snapshot {
        index: 2,
        admitted: vec![0; 3],
        state: vec![0, 1],
    };
    let part = LogPart {
        snapshot: Some(snapshot),
        ..LogPart::new(2, vec![Entry::Command(2)])
    };
    let message = Message::new(3, 2, Body::Append(part));
    replicas[2].handle_message(0, message);
    assert_eq!(committed(&mut replicas[2]), []);
    assert_eq!(replicas[2].durable().commit, 3);
}

/// A majority lost the command and then elected the leader of term 3.
#[test]
fn voter_discards_a_committed_command_that_a_new_leader_lacks() {
    for (entries, is_same) in [(vec![], false), (vec![9], false), (vec![0, 9], true)] {
        let mut replicas = replicas(3);
        replicas[0].propose(0);
        deliver_all(&mut replicas);
        replicas[0].handle_timeout();
        deliver_all(&mut replicas);
        let part = LogPart::new(0, entries.into_iter().map(Entry::Command).collect());
        let message = Message::new(3, 0, Body::Append(part));
        replicas[2].handle_message(0, message);
        let log_term = is_same.then_some(3);
        assert_eq!(replicas[2].durable().log_term, log_term);
        assert_eq!(replicas[2].incarnation() == 0, is_same);
    }
}

/// Voter 1 reports three committed entries, and then restarts from an old copy with only one.
#[test]
fn leader_accepts_a_lower_commit_index_after_a_restore() {
    let part = LogPart::new(0, (0..3).map(Entry::Command).collect());
    let mut leader = TestReplica::restore(3, 0, [Record::Log { term: 0, part }, Record::Commit(3)]);

    for commit in [3, 1] {
        leader.handle_message(1, Message::new(0, commit, Body::NewTerm));
        let (_, reply) = end_turn(&mut leader).remove(0);
        let Body::Append(part) = reply.body else {
            panic!("expected the log, got {reply:?}");
        };
        // It begins with the voter's last committed entry.
        assert_eq!(part.start, commit - 1);
    }
}

/// Voter 1's acks carry its commit index.
#[test]
fn stale_journal_is_detected_by_its_commit_index() {
    let checksum = |entry: &Entry<u32>| match entry {
        Entry::Command(command) => u64::from(*command),
        Entry::Admission { .. } => u64::MAX,
    };
    let mut replicas = replicas(3);
    for command in 0..3 {
        replicas[1].propose(command);
        deliver_all(&mut replicas);
    }
    let memory = replicas[1].memory(checksum).unwrap();
    assert!(!replicas[0].has_more_than(1, &memory, checksum));
    let older = Memory {
        commit: 0,
        last: None,
        ..memory
    };
    assert!(replicas[0].has_more_than(1, &older, checksum));
}

/// Voter 0 led term 6 of three voters. With five, that term would be voter 1's.
#[test]
fn lagging_journal_is_not_stale_after_a_resize() {
    let part = LogPart {
        entries: vec![Entry::Command(7), Entry::Command(8)],
        configuration: Some(Configuration::new(3)),
        ..LogPart::empty(0)
    };
    let replica = TestReplica::restore(5, 2, [Record::Log { term: 6, part }]);
    let memory = Memory {
        log_term: 6,
        end: 1,
        commit: 0,
        last: None,
    };
    let is_stale = |voter| replica.has_more_than(voter, &memory, |_| 0);
    assert_eq!([0, 1].map(is_stale), [true, false]);
}

/// Voter 1 has joined a term with three voters, which the old leader takes for one of its own.
#[test]
fn journal_from_after_a_resize_is_not_stale_to_the_old_leader() {
    let replicas = replicas(5);
    let memory = Memory {
        log_term: 3_000_000_000_000,
        end: 1,
        commit: 0,
        last: None,
    };
    assert!(!replicas[0].has_more_than(1, &memory, |_| 0));
}

/// The journal was compacted while voter 2 was off the list, which dropped its incarnation.
#[test]
fn voter_that_returns_to_the_list_is_not_admitted_again_and_again() {
    let (voter, incarnation) = (2, 5);
    let part = LogPart::new(0, vec![Entry::Admission { voter, incarnation }]);
    let mut leader = TestReplica::restore(3, 0, [Record::Log { term: 0, part }, Record::Commit(1)]);
    end_turn(&mut leader);
    assert_eq!(leader.durable().log.end(), 1);
}

/// The journal of a cluster that took a snapshot with three voters, grew, and admitted voter 3.
fn journal_with_an_added_voter() -> Vec<Record<u32, Vec<u32>>> {
    let mut records = compacted_journal(1, Vec::new());
    let (voter, incarnation) = (3, 5);
    records.extend([
        Record::Incarnation { voter, incarnation },
        Record::Entries(vec![Entry::Admission { voter, incarnation }]),
        Record::Commit(2),
    ]);
    records
}

#[test]
fn replay_keeps_admissions_of_voters_added_after_the_snapshot() {
    let replica = TestReplica::restore(4, 0, journal_with_an_added_voter());
    assert_eq!(replica.durable().admitted, [0, 0, 0, 5]);
}

#[test]
fn removed_voter_is_still_admitted_when_it_returns() {
    let mut shrunk = TestReplica::restore(3, 0, journal_with_an_added_voter());
    assert!(shrunk.compact(2, Vec::new()));
    let mut restarted = TestReplica::restore(3, 0, shrunk.snapshot_records());

    let grown = TestReplica::restore(4, 0, restarted.snapshot_records());
    assert_eq!(grown.durable().admitted, [0, 0, 0, 5]);
    assert!(grown.durable().is_admitted(3));
}

/// Voter 1 may have the log, although voter 0 has no entry that says so.
#[test]
fn voter_without_its_memory_still_notices_a_shrink() {
    let mut wiped = TestReplica::new(2, 0, 7);
    let appended: Vec<_> = std::iter::from_fn(|| wiped.poll_record()).collect();
    for journal in [appended, wiped.snapshot_records()] {
        let mut alone = TestReplica::restore(1, 0, journal);
        alone.end_turn();
        assert!(!alone.is_leading());
        assert_eq!(alone.needed_voters(), Some(2));
    }
}

#[test]
fn voter_ignores_terms_and_appends_from_another_node_list() {
    let append = Body::Append(LogPart {
        entries: vec![Entry::Command(7)],
        configuration: Some(Configuration::new(3)),
        ..LogPart::empty(0)
    });
    for (term, body) in [(3_000_000_000_000, Body::NewTerm), (0, append)] {
        let mut replica = TestReplica::new(5, 1, 0);
        let before = replica.durable().clone();
        let message = Message::new(term, 0, body);
        replica.handle_message(0, message);
        assert_eq!(
            *replica.durable(),
            before,
            "a message from term {term} should change nothing"
        );
    }
}

/// The leader compacts twice while the follower's command is in flight.
#[test]
fn leader_accepts_commands_from_a_voter_whose_commit_index_is_compacted() {
    let mut replicas = replicas(3);
    replicas[2].propose(9);
    let (_, message) = end_turn(&mut replicas[2]).remove(0);
    for command in 0..2 {
        replicas[0].propose(command);
        deliver_all(&mut replicas);
        replicas[0].compact(u64::from(command) + 1, Vec::new());
    }
    replicas[0].handle_message(2, message);
    assert_eq!(replicas[0].durable().log.end(), 3);
}

#[test]
fn shorter_log_in_the_same_term_does_not_contradict_a_journal() {
    let checksum = |_: &Entry<u32>| 0;
    let mut replicas = replicas(3);
    replicas[1].propose(7);
    deliver_all(&mut replicas);
    let memory = replicas[1].memory(checksum).unwrap();
    assert!(!TestReplica::new(3, 2, 0).has_more_than(1, &memory, checksum));
}

#[test]
fn ack_beyond_the_log_commits_nothing() {
    let mut replica = TestReplica::new(3, 0, 0);
    let commands = Vec::new();
    let message = Message::new(0, 0, Body::Ack { end: 9, commands });
    replica.handle_message(1, message.clone());
    replica.handle_message(2, message);
    assert_eq!(end_turn(&mut replica), []);
    assert_eq!(replica.durable().commit, 0);
}

#[test]
fn invalid_messages_change_nothing() {
    let mut replica = TestReplica::new(3, 1, 0);
    let append = |part| Message::new(0, 9, Body::Append(part));
    let gap = append(LogPart::empty(5));
    let before = replica.durable().clone();
    for from in [0, 2, 1, 7] {
        replica.handle_message(from, gap.clone());
    }
    let unknown_voter = Entry::Admission {
        voter: MAX_VOTERS,
        incarnation: 1,
    };
    let snapshot = Snapshot {
        index: 1,
        admitted: vec![0; 4],
        state: Vec::new(),
    };
    let too_many_voters = LogPart {
        snapshot: Some(snapshot),
        ..LogPart::empty(1)
    };
    replica.handle_message(0, append(LogPart::new(0, vec![unknown_voter])));
    replica.handle_message(0, append(too_many_voters));
    assert_eq!(replica.durable(), &before);
}

#[test]
fn follower_retransmits_small_commands_but_not_large_ones() {
    // A command's value is its size in bytes.
    for (first, second_message) in [(100, vec![100, 7]), (100_000, vec![7])] {
        let limits = Limits::default();
        let mut follower = TestReplica::new(3, 1, 0).with_limits(limits, |bytes| *bytes as usize);
        let mut propose = |command| {
            follower.propose(command);
            follower.retransmit(0);
            let (to, message) = end_turn(&mut follower).pop().unwrap();
            match (to, message.body) {
                (0, Body::Ack { commands, .. }) => commands,
                other => panic!("expected an ack to the leader, got {other:?}"),
            }
        };
        assert_eq!(propose(first), [first]);
        assert_eq!(propose(7), second_message);
    }
}
