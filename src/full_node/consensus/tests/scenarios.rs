//! Situations in which a small bug loses or duplicates a command.
//!
//! Each test is a list of [steps](super::world), and all invariants are checked after every step.
//! The network then runs without faults, and everything must commit everywhere.

use super::super::log::{Entry, LogPart};
use super::super::{Body, Message, Replica, Vote};
use super::world::{Random, World};

/// Runs the steps, then lets the cluster settle.
fn play(voters: usize, steps: &str) {
    let mut world = World::after(voters, steps);
    let result = world.settle(&mut Random::new(1), None);
    world.expect_ok(result);
}

/// The ID that voter 0 proposed in isolation loses to the majority's.
#[test]
fn cluster_is_founded_once_when_two_leaders_propose_ids() {
    play(
        3,
        "journals, client 0 a, lose 0, client 1 b, timeout 1 2, 1>2 NewTerm, 2>1 Vote, 1>2 Append,
        2>1 Ack, 1>2 Append, 2>1 Ack, answered 1 b",
    );
}

/// Voter 0 has the longest log, but voters 1 and 2 have committed `c` in a later term.
#[test]
fn longer_log_from_an_older_term_loses_the_election() {
    play(
        3,
        "client 0 a, client 0 b, client 1 c, timeout 1 2, 1>2 NewTerm, 2>1 Vote,
        1>2 Append, 2>1 Ack, timeout 2 2, 2>0 NewTerm, 0>2 Vote",
    );
}

/// Voter 0 has committed two commands. The next leader, which has committed none, sends its log.
#[test]
fn new_term_replaces_the_log_atomically() {
    play(
        5,
        "client 0 a, 0>1 Append, 0>2 Append, 1>0 Ack, client 0 b, 0>1 Append, 1>0 Ack, 2>0 Ack,
        0>2 Append, 2>0 Ack, timeout 1 2, 1>3 NewTerm, 1>4 NewTerm, 3>1 Vote, 4>1 Vote,
        1>0 Append",
    );
}

/// Voter 2 votes for voter 1, restarts, and gets a command from the old leader.
#[test]
fn voter_rejects_older_terms_after_voting() {
    play(
        3,
        "client 1 x, timeout 1 2, 1>2 NewTerm, restart 2, client 0 a, 0>2 Append,
        2>0 Ack, 2>1 Vote",
    );
}

/// Voters 0 and 1 stored `a` in term 0, and voter 2 stored `c` in term 2. Voter 0 then leads term
/// 5, and gets voter 1's old ack. The next leader is voter 2, whose log is newer than voter 1's.
#[test]
fn ack_from_an_older_term_does_not_count() {
    play(
        5,
        "client 0 a, 0>1 Append, client 2 c, timeout 2 4, 2>3 NewTerm, 2>4 NewTerm, 3>2 Vote,
        4>2 Vote, timeout 3 6, 3>0 NewTerm, 0>3 NewTerm, 0>1 NewTerm, 3>0 Vote, 1>0 Vote,
        0>3 Append, 3>0 Ack, 1>0 Ack#1, timeout 4 10, 4>2 NewTerm, 2>4 NewTerm, 2>1 NewTerm,
        4>2 Vote, 1>2 Vote",
    );
}

/// Voter 1 votes for voter 2, loses its memory, and then stores voter 0's commands.
#[test]
fn wiped_voter_does_not_count_until_its_admission_commits() {
    play(
        3,
        "client 1 x, timeout 1 4, 1>2 NewTerm, 2>1 NewTerm,
        forget 1, timeout 1, 1>0 NewTerm, 0>1 Append, 1>0 Ack, client 0 b, 0>1 Append, 1>0 Ack,
        1>2 Vote",
    );
}

/// As above, but the admission commits, so voter 1 counts. Voter 4's vote includes the admission,
/// and reaches voter 2 after voter 1's old vote.
#[test]
fn admission_voids_a_vote_from_before_memory_loss() {
    play(
        5,
        "client 1 x, timeout 1 4, 1>2 NewTerm, 2>1 NewTerm,
        forget 1, timeout 1, 1>0 NewTerm, 0>1 Append, 1>0 Ack, timeout 0, 0>1 Append,
        0>3 Append, 0>4 Append, 1>0 Ack, 3>0 Ack, 4>0 Ack,
        client 0 b, 0>1 Append, 0>3 Append, 1>0 Ack, 3>0 Ack, answered 0 b,
        1>2 Vote, 2>4 NewTerm, 4>2 Vote",
    );
}

/// Voter 1 leads term 1 and loses its memory. The old vote and ack are then redelivered.
#[test]
fn votes_for_an_earlier_incarnation_do_not_count() {
    play(
        2,
        "client 1 a, timeout 1 2, 1>0 NewTerm, 0>1 Vote, 1>0 Append, 0>1 Ack, forget 1,
        0>1 Vote#1, 0>1 Ack#1",
    );
}

/// Voters 0 and 1 have committed `a`. Voter 1 loses its memory and asks for voter 2's vote.
#[test]
fn memory_loss_is_not_mistaken_for_a_first_start() {
    play(
        3,
        "client 0 a, 0>1 Append, 1>0 Ack, forget 1, client 1 b, timeout 1 2,
        1>2 NewTerm, 2>1 Vote",
    );
}

#[test]
fn recovers_from_a_wiped_majority_if_all_voters_join() {
    play(3, "client 0 a, forget 1, forget 2");
}

/// Voter 1 votes for voter 2 in term 2 and loses its memory. It acks `a` to voter 0, then joins
/// term 2. Voter 2 also loses its memory and acks `a`. Everyone has now acked `a`, yet voter 1
/// holds a newer log without it.
#[test]
fn unanimous_acks_need_a_unanimous_election() {
    play(
        3,
        "client 1 x, timeout 1 4, 1>2 NewTerm, 2>1 NewTerm, forget 1, client 0 a, 1>2 Vote,
        2>1 Append, 1>2 NewTerm, timeout 1, 1>0 NewTerm, 0>1 Append, 1>0 Ack, 2>1 Append,
        forget 2, 0>2 Append, 2>0 NewTerm, 0>2 Append, 2>0 Ack",
    );
}

/// All voters have entered term 5, and voters 2, 3 and 4 have moved on to term 7. Those three then
/// lose their memory and ack `e` in term 5. A message from term 7 is still in flight to voter 1.
#[test]
fn unanimous_acks_are_not_enough_after_another_memory_loss() {
    play(
        5,
        "client 1 z, timeout 1 10, 1>0 NewTerm, 0>1 NewTerm, 0>2 NewTerm, 0>3 NewTerm,
        0>4 NewTerm, 1>0 Vote &, 2>0 Vote &, 3>0 Vote &, 4>0 Vote, timeout 3 4, 3>2 NewTerm,
        2>3 NewTerm, 2>4 NewTerm, 3>2 Vote, 4>2 Vote, forget 2, forget 3, forget 4, client 0 e,
        0>1 Append, 1>0 Ack, timeout 2, timeout 3, timeout 4, 2>0 NewTerm, 3>0 NewTerm,
        4>0 NewTerm, 0>2 Append, 0>3 Append, 0>4 Append, 2>0 Ack, 3>0 Ack, 4>0 Ack, 2>1 Append",
    );
}

#[test]
fn voters_start_a_new_term_after_the_leader_loses_its_memory() {
    play(3, "client 1 a, forget 0");
}

/// Voter 2 has no clients, so it is not waiting for anything.
#[test]
fn idle_voter_votes_for_a_new_leader() {
    play(
        3,
        "client 1 a, timeout 1 2, 1>2 NewTerm, 2>1 Vote, 1>2 Append, 2>1 Ack,
        answered 1 a",
    );
}

#[test]
fn leader_retransmits_dropped_entries() {
    play(3, "client 0 a, lose 0");
}

/// Voter 1 leads term 1, and voter 0 stores its command. Voter 1 then loses its memory, so nobody
/// else has an entry from term 1.
#[test]
fn wiped_leader_does_not_lead_the_same_term_again() {
    play(
        5,
        "client 1 a, timeout 1 2, 1>2 NewTerm, 1>3 NewTerm, 1>4 NewTerm, 2>1 Vote,
        3>1 Vote, 1>0 Append, forget 1, timeout 1 2, 1>2 NewTerm, 1>3 NewTerm,
        1>4 NewTerm, 2>1 Vote, 3>1 Vote, 4>1 Vote, 1>0 Append, 1>2 Append, 1>3 Append,
        0>1 Ack, 2>1 Ack, 3>1 Ack, 1>0 Append",
    );
}

/// Voter 1 leads, and its log already has the command that its client is waiting for.
#[test]
fn new_leader_does_not_append_a_command_again() {
    play(
        3,
        "client 1 a, 1>0 Ack, 0>1 Append, timeout 1 2, 1>2 NewTerm, 2>1 Vote",
    );
}

/// The leader receives the command twice.
#[test]
fn only_the_originating_voter_retries_a_command() {
    play(3, "client 1 a, 1>0 Ack, 0>1 Append, 1>0 Ack, 1>0 Ack#1");
}

/// Voter 2 is two terms ahead, voter 1 has a command, and their messages are dropped.
#[test]
fn voters_in_different_terms_agree_on_a_leader() {
    play(
        3,
        "client 2 x, timeout 2 4, 2>0 NewTerm, lose 1, client 1 y",
    );
}

/// The leader receives the command again after compacting its entry. It commits again, and the
/// caller skips it.
#[test]
fn compacted_command_takes_effect_once() {
    play(
        3,
        "client 1 a, 1>0 Ack, 0>1 Append, 1>0 Ack, compact 0, client 0 b, 0>1 Append, 1>0 Ack,
        compact 0, 1>0 Ack#1",
    );
}

/// Like the admission test above, but voter 4 has compacted the admission, so its vote carries a
/// snapshot instead.
#[test]
fn snapshot_voids_a_vote_from_before_memory_loss() {
    play(
        5,
        "client 1 x, timeout 1 4, 1>2 NewTerm, 2>1 NewTerm, forget 1, timeout 1, 1>0 NewTerm,
        0>1 Append, 1>0 Ack, timeout 0, 0>1 Append, 0>3 Append, 0>4 Append, 1>0 Ack, 3>0 Ack,
        4>0 Ack, client 0 b, 0>1 Append, 0>3 Append, 1>0 Ack, 3>0 Ack,
        timeout 0, 0>4 Append, 4>0 Ack, compact 4,
        client 0 d, 0>1 Append, 0>3 Append, 1>0 Ack, 3>0 Ack,
        timeout 0, 0>4 Append, 4>0 Ack, compact 4,
        client 0 c, 0>1 Append, 0>3 Append, 1>0 Ack, 3>0 Ack, answered 0 c,
        1>2 Vote, 2>4 NewTerm, 4>2 Vote",
    );
}

/// Voter 2 loses its memory twice. The others know the later incarnation, and are idle.
#[test]
fn idle_voters_resend_the_log_after_a_clock_rollback() {
    play(
        3,
        "client 0 a, 0>1 Append, 1>0 Ack, timeout 0, 0>2 Append, 2>0 Ack, forget 2, timeout 2,
        2>0 NewTerm, 0>2 Append, 2>0 Ack, 0>1 Append, 1>0 Ack, rewind 2",
    );
}

/// Voter 1's clock is set back twice, and it finds out from the same old message each time. If it
/// picked the same incarnation twice, voter 0 would still credit it with committed entries and
/// never send it the start of the log.
#[test]
fn setting_the_clock_back_twice_does_not_reuse_an_incarnation() {
    play(
        2,
        "client 0 a &, client 0 b &, client 0 c, forget 1, timeout 1, 1>0 NewTerm,
        rewind 1, 0>1 Append#2, 1>0 NewTerm, 0>1 Append, 1>0 Ack, timeout 0, 0>1 Append,
        answered 1 a, forget 0, timeout 0, 0>1 NewTerm, 1>0 Ack, rewind 1, 0>1 Append#2, lose 1",
    );
}

/// Voter 0 is a majority on its own, but its client waits for voter 1's copy.
#[test]
fn either_of_two_voters_may_lose_its_memory() {
    for wiped in ["0", "1"] {
        play(
            2,
            &format!("client 0 a, waiting 0 a, 0>1 Append, 1>0 Ack, answered 0 a, forget {wiped}"),
        );
    }
}

/// After a restart, voter 0 does not know whether voter 1 is reachable.
#[test]
fn first_of_two_voters_continues_alone_after_a_timeout() {
    play(
        2,
        "client 0 a, lose 1, timeout 0, waiting 0 a, lose 1, timeout 0, answered 0 a,
        client 0 b, answered 0 b, restart 0, client 0 c, waiting 0 c, timeout 0, answered 0 c",
    );
}

#[test]
fn second_of_two_voters_cannot_commit_alone() {
    play(2, "client 1 a, lose 0, timeout 1 6, waiting 1 a");
}

/// A vote that counts, with an empty log from this term.
fn empty_vote(log_term: u64) -> Body<u8, ()> {
    Body::Vote(Vote {
        log_term: Some(log_term),
        log: LogPart::empty(0),
        is_admitted: true,
    })
}

/// Voter 2 acknowledges entries from term 1, so voter 1 led that term before it lost its memory.
#[test]
fn candidate_leaves_a_term_that_it_has_already_led() {
    let mut voter = Replica::<u8, ()>::new(3, 1, 0);
    voter.handle_message(0, Message::new(1, 0, Body::NewTerm));
    assert_eq!(voter.durable().term, 1);
    let commands = Vec::new();
    voter.handle_message(2, Message::new(1, 0, Body::Ack { end: 1, commands }));
    assert_eq!(voter.durable().term, 2);
}

/// The first of three voters, after committing command 7 in term 0.
fn voter_with_a_commit() -> Replica<u8, ()> {
    let mut voter = Replica::new(3, 0, 0);
    voter.propose(7);
    voter.end_turn();
    let commands = Vec::new();
    voter.handle_message(1, Message::new(0, 0, Body::Ack { end: 1, commands }));
    voter.end_turn();
    assert_eq!(voter.durable().commit, 1);
    voter
}

/// The reply is the only way for the sender to learn that its clock was set back.
#[test]
fn old_incarnation_is_told_about_the_latest_one() {
    let mut voter = Replica::<u8, ()>::new(3, 1, 0);
    let mut replies_to = |incarnation| {
        let request = Message {
            incarnation,
            ..Message::new(0, 0, Body::NewTerm)
        };
        voter.handle_message(2, request);
        voter.end_turn();
        std::iter::from_fn(|| voter.poll_transmit())
            .map(|(to, reply)| (to, reply.peer))
            .collect::<Vec<_>>()
    };
    replies_to(5);
    assert_eq!(replies_to(3), [(2, 5)]);
}

/// Voters 1 and 2 were restored from old backups, and committed 8 where voter 0 has 7.
#[test]
fn new_leader_does_not_splice_another_history_onto_its_own() {
    let mut other = Replica::new(3, 1, 0);
    let log = LogPart::new(0, vec![Entry::Command(8), Entry::Command(9)]);
    other.handle_message(2, Message::new(2, 1, Body::Append(log)));
    other.handle_message(0, Message::new(3, 1, Body::NewTerm));
    other.end_turn();
    let mut sent = std::iter::from_fn(|| other.poll_transmit());
    let (_, vote) = sent.find(|(to, _)| *to == 0).unwrap();

    let mut voter = voter_with_a_commit();
    voter.handle_message(1, vote);
    voter.end_turn();
    assert!(
        !voter.is_leading(),
        "the voter should not lead, but does with the log {:?}",
        voter.durable().log
    );
    assert!(voter.incarnation() > 0 && voter.durable().log.end() == 0);
}

/// Voter 1 has a log from a later term, but has unknowingly lost its memory in between.
#[test]
fn log_missing_committed_entries_is_not_adopted() {
    let mut voter = voter_with_a_commit();
    let vote = empty_vote(2);
    voter.handle_message(1, Message::new(3, 0, vote));
    voter.end_turn();
    assert!(voter.is_leading());
    assert_eq!(voter.durable().log.end(), 1);
}

/// Voters 2, 3 and 4 commit `a`. The list then shrinks, making voters 0 and 1 a majority.
#[test]
fn shrinking_needs_a_majority_of_the_old_voters() {
    play(
        5,
        "end 0, end 1, client 2 a, timeout 2 4, 2>3 NewTerm, 2>4 NewTerm, 3>2 Vote, 4>2 Vote,
        2>3 Append, 2>4 Append, 3>2 Ack, 4>2 Ack, answered 2 a,
        list 3, client 0 b, 0>1 NewTerm, 1>0 Vote, 0>1 Append, 1>0 Ack, waiting 0 b",
    );
}

/// Voters 1 and 2 commit `a`. The list then grows, making voters 0, 3 and 4 a majority.
#[test]
fn growing_needs_a_majority_of_the_old_voters() {
    play(
        3,
        "end 0, client 1 a, timeout 1 2, 1>2 NewTerm, 2>1 Vote, 1>2 Append, 2>1 Ack,
        answered 1 a, list 5, client 0 b, 0>3 NewTerm, 0>4 NewTerm, 3>0 Vote, 4>0 Vote,
        0>3 Append, 0>4 Append, 3>0 Ack, 4>0 Ack, waiting 0 b",
    );
}

/// After the change, the other two voters continue without voter 2.
#[test]
fn old_voters_are_not_needed_once_the_change_commits() {
    play(
        5,
        "client 0 a, 0>1 Append, 0>2 Append, 1>0 Ack, 2>0 Ack, answered 0 a,
        list 3, end 0, 0>1 NewTerm, 0>2 NewTerm, 1>0 Vote, 2>0 Vote, 0>1 Append, 0>2 Append,
        1>0 Ack, client 0 b, waiting 0 b, 2>0 Ack, 0>1 Append, 1>0 Ack, answered 0 b,
        restart 0, restart 1, client 0 c, timeout 0, 0>1 NewTerm, 1>0 Ack, 0>1 Append, 1>0 Ack,
        answered 0 c",
    );
}

/// Voters 0 and 1 commit `b` in a three-node cluster. The list then grows back to five, making the
/// other three a majority. Of those, only voter 2 has stored the change.
#[test]
fn commands_survive_a_second_reconfiguration() {
    play(
        5,
        "client 0 a, 0>1 Append, 0>2 Append, 1>0 Ack, 2>0 Ack, answered 0 a, end 3, end 4,
        list 3, end 0, 0>1 NewTerm, 0>2 NewTerm, 1>0 Vote, 2>0 Vote, 0>1 Append, 0>2 Append,
        1>0 Ack, 2>0 Ack, client 0 b, 0>1 Append, 1>0 Ack, answered 0 b,
        list 5, client 2 c, timeout 2 4, 2>3 NewTerm, 2>4 NewTerm, 3>2 Vote, 4>2 Vote,
        2>3 Append, 2>4 Append, 3>2 Ack, 4>2 Ack, waiting 2 c",
    );
}

/// Two of the five voters, 0 and 1, have never seen `a` and are left to decide alone.
#[test]
fn unanimity_cannot_replace_a_majority_of_the_old_voters() {
    play(
        5,
        "end 0, end 1, client 2 a, timeout 2 4, 2>3 NewTerm, 2>4 NewTerm, 3>2 Vote, 4>2 Vote,
        2>3 Append, 2>4 Append, 3>2 Ack, 4>2 Ack, answered 2 a,
        list 2, client 0 b, 0>1 NewTerm, 1>0 Vote, 0>1 Append, 1>0 Ack, waiting 0 b, list 3",
    );
}

/// Voters 1 and 2 commit `a`. Voter 1 loses its memory, and voter 2 is removed with the last copy.
#[test]
fn voter_without_its_memory_cannot_speak_for_a_removed_one() {
    play(
        3,
        "end 0, client 1 a, timeout 1 2, 1>2 NewTerm, 2>1 Vote, 1>2 Append, 2>1 Ack, answered 1 a,
        forget 1, list 2, client 0 b, 0>1 NewTerm, 1>0 NewTerm, 0>1 NewTerm, 1>0 Vote, 0>1 Append,
        1>0 Ack, waiting 0 b",
    );
}

/// Voter 0 leads a two-voter cluster but commits nothing. With five voters, 1, 2 and 4 commit `a`
/// and `b`. With four, voter 2 reports its commit index before voting.
#[test]
fn later_commit_index_does_not_end_joint_consensus() {
    play(
        3,
        "end 0, end 1, end 2, list 2, end 0, 0>1 NewTerm, 1>0 Vote,
        list 5, end 3, client 1 a, client 1 b, timeout 1 2, 1>2 NewTerm, 1>4 NewTerm, 2>1 Vote,
        4>1 Vote, 1>2 Append, 1>4 Append, 2>1 Ack, 4>1 Ack, answered 1 a, timeout 1, 1>2 Append,
        list 4, client 0 c, end 2, 2>0 NewTerm, 0>3 NewTerm, 3>0 Vote, 0>3 Append, 3>0 Ack,
        waiting 0 c",
    );
}

/// Voter 1 has lost its memory. Everyone elects it after a resize, so it needs a first entry.
#[test]
fn leader_of_a_new_configuration_does_not_admit_itself_before_catching_up() {
    play(
        2,
        "end 0, behind 1, forget 1, list 3, end 0, 0>1 NewTerm, 1>0 NewTerm, 0>1 NewTerm,
        timeout 1 2, 1>0 NewTerm, 1>2 NewTerm, 0>1 Vote, 2>1 Vote, client 1 a, 1>0 Append,
        1>2 Append, 0>1 Ack, 2>1 Ack, 1>0 Append, 1>2 Append, 0>1 Ack, 2>1 Ack, answered 1 a",
    );
}

/// Voter 1 may have led term 4 and forgotten it. Its clock is either correct or set back to 0.
#[test]
fn vote_for_a_forgotten_term_elects_nobody() {
    for clock in [1_000_000, 0] {
        let mut replica = Replica::new(3, 1, 0);
        replica.resume(Some(clock));
        let vote = empty_vote(0);
        replica.handle_message(2, Message::new(4, 0, vote));
        replica.end_turn();
        let term = replica.durable().term;
        assert!(
            term > 4,
            "with the clock at {clock}, expected a term after 4, got {term}"
        );
        assert!(
            !replica.is_leading(),
            "with the clock at {clock}, the voter should not lead"
        );
    }
}

/// Every vote in the first voter's election would repeat the uncommitted command.
#[test]
fn leader_does_not_hand_back_while_large_entries_are_uncommitted() {
    for (command, leader) in [("b", 0), ("B", 1)] {
        let steps = format!(
            "client 1 a, timeout 1 2, 1>0 NewTerm, 0>1 Vote, 1>0 Append, 0>1 Ack, \
             client 1 {command}, hand-back 1"
        );
        let world = World::after(3, &steps);
        assert_eq!(world.cluster.nodes[1].replica.leader(), leader);
    }
}
