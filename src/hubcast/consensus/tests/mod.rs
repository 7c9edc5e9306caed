//! The tests of the replicated log.
//!
//! | module | content |
//! |---|---|
//! | `scenarios` | situations in which a small mistake loses a command |
//! | `founding` | logs that propose another cluster ID |
//! | `random` | long runs with faults of all kinds |
//! | `model` | all orders of events within some bounds |
//! | `cluster`, `world` | the invariants, and the steps of a run as text |

mod cluster;
mod founding;
mod model;
mod random;
mod scenarios;
mod world;

use super::*;

type TestReplica = Replica<u32, Vec<u32>>;

fn replicas(voters: usize) -> Vec<TestReplica> {
    let replicas = (0..voters).map(|own| Replica::new(voters, own, 0));
    replicas.collect()
}

/// Ends the turn of a replica, and returns its messages.
fn end_turn(replica: &mut TestReplica) -> Vec<(usize, Message<u32, Vec<u32>>)> {
    replica.end_turn();
    while replica.poll_record().is_some() {}
    std::iter::from_fn(|| replica.poll_transmit()).collect()
}

/// Delivers all messages, and the answers to them. Returns the number of messages.
fn deliver_all(replicas: &mut [TestReplica]) -> usize {
    let mut count = 0;
    loop {
        let turns = replicas.iter_mut().map(end_turn).enumerate();
        let sent: Vec<_> = turns.collect();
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

/// Delivers all messages, and lets the timer of voter 0, the leader, expire until it waits for
/// nothing.
fn finish(replicas: &mut [TestReplica]) {
    deliver_all(replicas);
    for _ in 0..4 {
        replicas[0].handle_timeout();
        deliver_all(replicas);
    }
    assert_eq!(replicas[0].awaited(), None);
}

fn committed(replica: &mut TestReplica) -> Vec<Committed<u32, Vec<u32>>> {
    std::iter::from_fn(|| replica.poll_committed()).collect()
}

/// The committed commands from `start` on. The command at each index is equal to the index.
fn commands(start: u32, end: u32) -> Vec<Committed<u32, Vec<u32>>> {
    let commands = (start..end).map(|command| Committed::Command {
        index: u64::from(command),
        command,
    });
    commands.collect()
}

#[test]
fn idle_voters_send_nothing_and_need_no_timer() {
    let mut replicas = replicas(3);
    assert_eq!(deliver_all(&mut replicas), 0);
    assert!(replicas.iter().all(|replica| replica.awaited().is_none()));
}

#[test]
fn ten_commands_in_one_turn_make_one_message_for_each_voter_that_is_needed() {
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
fn command_of_another_voter_is_committed_with_few_messages() {
    let mut replicas = replicas(3);
    replicas[1].propose(0);
    // The command, its entry, the ack and the news of the commit.
    assert_eq!(deliver_all(&mut replicas), 4);
    assert_eq!(committed(&mut replicas[1]), commands(0, 1));
    assert_eq!(committed(&mut replicas[0]), commands(0, 1));
    // The third voter is not needed, and follows with the next timeout. Its ack ends the watch of
    // the second one.
    replicas[0].handle_timeout();
    assert_eq!(deliver_all(&mut replicas), 3);
    assert_eq!(committed(&mut replicas[2]), commands(0, 1));
    for replica in &mut replicas {
        assert_eq!(replica.awaited(), None);
    }
}

/// No timer expires, as on a busy voter: each message restarts it.
#[test]
fn lost_command_is_sent_again_with_the_next_ack() {
    let mut replicas = replicas(3);
    replicas[1].propose(1);
    assert_eq!(end_turn(&mut replicas[1]).len(), 1, "this message is lost");
    replicas[0].propose(0);
    deliver_all(&mut replicas);
    assert_eq!(committed(&mut replicas[1]), commands(0, 2));
}

/// The leader may have lost the ack in a change of the network, or in a restart.
#[test]
fn voter_answers_entries_and_news_that_it_has_already() {
    let mut replicas = replicas(3);
    replicas[1].propose(0);
    deliver_all(&mut replicas);
    let message = Message {
        incarnation: 0,
        peer: 0,
        term: 0,
        commit: 1,
        is_everywhere: false,
        body: Body::Append(LogPart::empty(1)),
    };
    replicas[1].handle_message(0, message);
    assert_eq!(end_turn(&mut replicas[1]).len(), 1);
}

/// Voter 2 has sent an ack, and the entries for it are lost. It gets them after some timeouts, and
/// until then no message for each turn.
#[test]
fn voter_that_lacks_many_entries_gets_them_once() {
    let mut replicas = replicas(3);
    replicas[2].propose(0);
    deliver_all(&mut replicas);
    let mut count = 0;
    for command in 1..200 {
        replicas[0].propose(command);
        for (to, message) in end_turn(&mut replicas[0]) {
            match to {
                1 => replicas[1].handle_message(0, message),
                _ => count += 1,
            }
        }
        for (_, message) in end_turn(&mut replicas[1]) {
            replicas[0].handle_message(1, message);
        }
    }
    assert!(count < 100, "{count} messages for voter 2");
    finish(&mut replicas);
    assert_eq!(committed(&mut replicas[2]), commands(0, 200));
}

#[test]
fn single_voter_commits_in_the_same_turn() {
    let mut replica = TestReplica::new(1, 0, 0);
    replica.propose(0);
    assert_eq!(end_turn(&mut replica), []);
    assert_eq!(committed(&mut replica), commands(0, 1));
    assert_eq!(replica.awaited(), None);
}

#[test]
fn single_voter_goes_on_after_a_loss_of_memory() {
    let mut replica = TestReplica::new(1, 0, 7);
    replica.propose(1);
    assert_eq!(end_turn(&mut replica), []);
    // The entry before it is the admission of the voter.
    assert_eq!(committed(&mut replica).len(), 1);
    assert_eq!(replica.awaited(), None);
}

#[test]
fn restored_voter_returns_the_snapshot_and_the_later_commands_again() {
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
    let snapshot = Committed::Snapshot {
        index: 4,
        state: vec![0, 1, 2, 3],
        unresolved: Vec::new(),
    };
    let expected: Vec<_> = [snapshot].into_iter().chain(commands(4, 6)).collect();
    assert_eq!(committed(&mut restored), expected);
    assert_eq!(restored.durable(), replica.durable());
}

#[test]
fn voter_that_lacks_dropped_entries_gets_the_snapshot_and_the_rest_in_one_message() {
    let mut replicas = replicas(3);
    let mut absent = replicas.pop().expect("there are three");
    for command in 0..6 {
        replicas[0].propose(command);
        let messages = end_turn(&mut replicas[0]);
        replicas[1].handle_message(0, messages[0].1.clone());
        let (_, ack) = end_turn(&mut replicas[1]).remove(0);
        replicas[0].handle_message(1, ack);
        end_turn(&mut replicas[0]);
        if command == 1 || command == 3 {
            let state = (0..=command).collect();
            assert!(replicas[0].compact(u64::from(command) + 1, state));
        }
    }
    // The voter does not answer for a whole timeout. So the leader does not send the snapshot
    // again before the voter answers a question.
    replicas[0].handle_timeout();
    assert!(end_turn(&mut replicas[0]).iter().all(|(to, _)| *to == 1));
    replicas[0].handle_timeout();
    let (to, question) = end_turn(&mut replicas[0]).remove(0);
    assert_eq!((to, &question.body), (2, &Body::NewTerm));
    absent.handle_message(0, question);
    replicas.push(absent);
    deliver_all(&mut replicas);
    let snapshot = Committed::Snapshot {
        index: 4,
        state: vec![0, 1, 2, 3],
        unresolved: Vec::new(),
    };
    let expected: Vec<_> = [snapshot].into_iter().chain(commands(4, 6)).collect();
    assert_eq!(committed(&mut replicas[2]), expected);
}

#[test]
fn new_entries_wait_for_the_ack_when_many_are_in_flight() {
    let mut replicas = replicas(3);
    let count = MAX_REPEATED as u32 + 1;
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

/// Voter 1 gets only the news of a commit in the timeouts, and acknowledges none.
#[test]
fn new_entries_are_sent_at_once_while_another_voter_is_away() {
    let mut replicas = replicas(3);
    replicas.pop();
    let exchange = |replicas: &mut Vec<TestReplica>| {
        let messages = end_turn(&mut replicas[0]);
        for (_, message) in messages.into_iter().filter(|(to, _)| *to == 1) {
            replicas[1].handle_message(0, message);
        }
        for (_, message) in end_turn(&mut replicas[1]) {
            replicas[0].handle_message(1, message);
        }
    };
    replicas[0].propose(0);
    exchange(&mut replicas);
    for _ in 0..3 {
        replicas[0].handle_timeout();
        exchange(&mut replicas);
    }
    replicas[0].propose(1);
    exchange(&mut replicas);
    end_turn(&mut replicas[0]);
    assert_eq!(committed(&mut replicas[0]), commands(0, 2));
}

#[test]
fn voter_refuses_more_commands_than_it_can_keep() {
    let mut replica = TestReplica::new(3, 1, 0);
    for command in 0..MAX_PENDING as u32 {
        assert!(replica.propose(command));
    }
    assert!(!replica.propose(u32::MAX));
}

#[test]
fn voters_that_start_with_a_state_commit_after_it() {
    let replicas = (0..3).map(|own| TestReplica::with_state(3, own, 4, vec![0, 1, 2, 3]));
    let mut replicas: Vec<_> = replicas.collect();
    replicas[1].propose(4);
    finish(&mut replicas);
    assert!(replicas.iter().all(|replica| replica.awaited().is_none()));
    for replica in &mut replicas {
        assert_eq!(committed(replica), commands(4, 5));
    }
}

#[test]
fn tally_names_the_votes_that_are_needed() {
    let mut replicas = replicas(5);
    replicas[0].propose(0);
    let messages = end_turn(&mut replicas[0]);
    replicas[1].handle_message(0, messages[0].1.clone());
    let (_, ack) = end_turn(&mut replicas[1]).remove(0);
    replicas[0].handle_message(1, ack);
    assert_eq!(replicas[0].tally().to_string(), "votes: 2 of 5, 3 needed");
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
    let message = Message {
        incarnation: 0,
        peer: 0,
        term: 3,
        commit: 2,
        is_everywhere: false,
        body: Body::Append(LogPart {
            snapshot: Some(snapshot),
            start: 2,
            entries: vec![Entry::Command(2)],
            configuration: None,
        }),
    };
    replicas[2].handle_message(0, message);
    assert_eq!(committed(&mut replicas[2]), []);
    assert_eq!(replicas[2].durable().commit, 3);
}

/// A majority had lost the command, and elected the leader of term 3.
#[test]
fn voter_goes_on_without_a_committed_command_that_a_new_leader_lacks() {
    for (entries, is_same) in [(vec![], false), (vec![9], false), (vec![0, 9], true)] {
        let mut replicas = replicas(3);
        replicas[0].propose(0);
        deliver_all(&mut replicas);
        replicas[0].handle_timeout();
        deliver_all(&mut replicas);
        let part = LogPart {
            configuration: None,
            snapshot: None,
            start: 0,
            entries: entries.into_iter().map(Entry::Command).collect(),
        };
        let message = Message {
            incarnation: 0,
            peer: 0,
            term: 3,
            commit: 0,
            is_everywhere: false,
            body: Body::Append(part),
        };
        replicas[2].handle_message(0, message);
        let log_term = is_same.then_some(3);
        assert_eq!(replicas[2].durable().log_term, log_term);
        assert_eq!(replicas[2].incarnation() == 0, is_same);
    }
}

/// The acks of voter 1 have its commit index.
#[test]
fn older_copy_of_a_journal_is_recognised_by_its_commit_index() {
    let checksum = |entry: &Entry<u32>| match entry {
        Entry::Command(command) => u64::from(*command),
        Entry::Admission { .. } => u64::MAX,
    };
    let mut replicas = replicas(3);
    for command in 0..3 {
        replicas[1].propose(command);
        deliver_all(&mut replicas);
    }
    let memory = replicas[1].memory(checksum).expect("a log");
    assert!(!replicas[0].has_more_than(1, &memory, checksum));
    let older = Memory {
        commit: 0,
        last: None,
        ..memory
    };
    assert!(replicas[0].has_more_than(1, &older, checksum));
}

#[test]
fn log_that_lacks_the_committed_entries_of_a_restarted_voter_confirms_them_in_the_same_term() {
    let checksum = |_: &Entry<u32>| 0;
    let mut replicas = replicas(3);
    replicas[1].propose(7);
    deliver_all(&mut replicas);
    let memory = replicas[1].memory(checksum).expect("a log");
    assert!(!TestReplica::new(3, 2, 0).has_more_than(1, &memory, checksum));
}

#[test]
fn ack_of_entries_that_the_leader_does_not_have_commits_nothing() {
    let mut replica = TestReplica::new(3, 0, 0);
    let message = Message {
        incarnation: 0,
        peer: 0,
        term: 0,
        commit: 0,
        is_everywhere: false,
        body: Body::Ack {
            end: 9,
            commands: Vec::new(),
        },
    };
    replica.handle_message(1, message.clone());
    replica.handle_message(2, message);
    assert_eq!(end_turn(&mut replica), []);
    assert_eq!(replica.durable().commit, 0);
}

#[test]
fn invalid_messages_change_nothing() {
    let mut replica = TestReplica::new(3, 1, 0);
    let message = |body| Message {
        incarnation: 0,
        peer: 0,
        term: 0,
        commit: 9,
        is_everywhere: false,
        body,
    };
    let gap = message(Body::Append(LogPart::empty(5)));
    let before = replica.durable().clone();
    replica.handle_message(0, gap.clone());
    replica.handle_message(2, gap.clone());
    replica.handle_message(1, gap.clone());
    replica.handle_message(7, gap);
    let unknown_voter = Entry::Admission {
        voter: MAX_VOTERS,
        incarnation: 1,
    };
    let snapshot = Snapshot {
        index: 1,
        admitted: vec![0; 4],
        state: Vec::new(),
    };
    replica.handle_message(
        0,
        message(Body::Append(LogPart {
            entries: vec![unknown_voter],
            ..LogPart::empty(0)
        })),
    );
    replica.handle_message(
        0,
        message(Body::Append(LogPart {
            snapshot: Some(snapshot),
            ..LogPart::empty(1)
        })),
    );
    assert_eq!(replica.durable(), &before);
}

#[test]
fn follower_repeats_small_commands_in_flight_but_not_large_ones() {
    // Each command stands for that many bytes.
    for (first, second_message) in [(100, vec![100, 7]), (100_000, vec![7])] {
        let limits = crate::limits::Limits::default();
        let mut follower = TestReplica::new(3, 1, 0).with_limits(limits, |bytes| *bytes as usize);
        let mut propose = |command| {
            follower.propose(command);
            follower.send_again(0);
            match end_turn(&mut follower).pop() {
                Some((
                    0,
                    Message {
                        body: Body::Ack { commands, .. },
                        ..
                    },
                )) => commands,
                other => panic!("{other:?}"),
            }
        };
        assert_eq!(propose(first), [first]);
        assert_eq!(propose(7), second_message);
    }
}
