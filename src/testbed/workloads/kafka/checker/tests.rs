use super::*;
use crate::test_text::Text;
use crate::workloads::{AnomalyKind, Kind, Pair, Rule};

/// The node whose client only sends.
const SENDER: &str = "n9";

/// A history in which [`SENDER`] got messages for key 1. Message 10 + i was acknowledged at offset
/// i, at 10 + i ms.
fn acknowledged(messages: i64) -> KafkaChecker {
    let mut log = KafkaChecker::default();
    for index in 0..messages {
        send(&mut log, 9 + index as u64, SENDER, 1, (index, 10 + index));
    }
    log
}

/// Begins a send that gets no reply.
fn begin_send(log: &mut KafkaChecker, key: i64, message: i64) {
    log.begin_send(OperationId::by(9), key, message);
}

/// A 1 ms send, starting at `at`, whose message is acknowledged at `offset`.
fn send(log: &mut KafkaChecker, at: u64, node: &str, key: i64, (offset, message): (i64, i64)) {
    let send = Operation::new(Kind::Send).at(node, at);
    log.begin_send(send.operation_id(), key, message);
    log.handle_send_ok(&send, key, message, offset);
}

fn key_1(entries: &[(i64, i64)]) -> Entries {
    Entries::from([(1, entries.to_vec())])
}

/// A 1 ms poll of key 1 from offset `from`, starting at `at`.
fn poll(log: &mut KafkaChecker, at: u64, node: &str, from: i64, entries: &[(i64, i64)]) {
    let poll = Operation::new(Kind::Poll).at(node, at);
    log.handle_poll_ok(&poll, &Offsets::from([(1, from)]), &key_1(entries));
}

fn problems(log: &KafkaChecker) -> Vec<String> {
    log.verdict().problems.all()
}

const THREE: [(i64, i64); 3] = [(0, 10), (1, 11), (2, 12)];

#[test]
fn polls_that_return_everything_in_order_are_valid() {
    let mut log = acknowledged(3);
    poll(&mut log, 100, "n1", 0, &THREE[..2]);
    poll(&mut log, 110, "n1", 2, &THREE[2..]);
    poll(&mut log, 120, "n1", 3, &[]);
    poll(&mut log, 130, "n2", 0, &THREE);
    for node in ["n1", "n2"] {
        log.final_polls.add(node, &key_1(&THREE[..1]));
        log.final_polls.add(node, &key_1(&THREE[1..]));
    }
    let verdict = log.verdict();
    verdict.assert_problems(&[]);
    assert_eq!((verdict.lost, verdict.never_read), (vec![], 0));
}

#[test]
fn an_acknowledged_message_skipped_by_polls_is_lost() {
    let mut log = acknowledged(3);
    poll(&mut log, 100, "n1", 0, &THREE[..1]);
    poll(&mut log, 110, "n1", 2, &THREE[2..]);
    let verdict = log.verdict();
    verdict.assert_problems(&[
        "message 11 is lost: it was acknowledged at offset 1 of key 1, but no poll returned it, \
         although polls reached offset 2",
        "a poll at n1 skipped offset 1 of key 1 (message 11) and returned offset 2",
    ]);
    assert_eq!(verdict.lost, [11]);
}

/// Each contradiction's kind, with its operations' start times in milliseconds.
fn contradictions(log: &KafkaChecker) -> Vec<(AnomalyKind, Vec<u64>)> {
    let problems = log.verdict().problems;
    problems
        .contradictions()
        .iter()
        .map(|found| {
            let begun = found.operations.iter().map(|each| each.begun.index);
            (found.kind, begun.collect())
        })
        .collect()
}

#[test]
fn contradictions_name_the_conflicting_operations() {
    let mut log = KafkaChecker::default();
    for (at, message, offset) in [(1, 10, 0), (3, 11, 1), (5, 12, 1), (7, 13, 2)] {
        send(&mut log, at, SENDER, 1, (offset, message));
    }
    poll(&mut log, 100, "n1", 0, &[(0, 10), (2, 13)]);
    poll(&mut log, 110, "n1", 3, &[]);
    poll(&mut log, 120, "n2", 0, &[(0, 10), (1, 11), (3, 13)]);
    poll(&mut log, 130, "n2", 2, &[]);
    let expected = [
        (AnomalyKind::LostMessage, vec![5, 120]),
        (AnomalyKind::SharedOffset, vec![3, 5]),
        (AnomalyKind::TwoOffsets, vec![7, 120]),
        (AnomalyKind::SkippedOffset(Pair::WithinPoll), vec![3, 100]),
        (AnomalyKind::SkippedOffset(Pair::WithinPoll), vec![7, 120]),
    ];
    assert_eq!(contradictions(&log), expected);
}

#[test]
fn an_unpolled_message_is_lost_even_at_the_end_of_the_log() {
    let mut log = acknowledged(3);
    poll(&mut log, 100, "n1", 0, &THREE[..2]);
    poll(&mut log, 110, "n1", 2, &[]);
    // A slower client is no excuse.
    poll(&mut log, 120, "n2", 0, &THREE[..1]);
    let verdict = log.verdict();
    assert_eq!(
        verdict.problems.select(&[Rule::Maelstrom]),
        ["message 12 is lost: it was acknowledged at offset 2 of key 1, but no poll returned it"]
    );
    assert_eq!(verdict.lost, [12]);
}

#[test]
fn a_message_that_the_polls_have_not_reached_fails_but_is_not_lost() {
    let mut log = acknowledged(3);
    poll(&mut log, 100, "n1", 0, &THREE[..2]);
    log.final_polls.add("n1", &key_1(&THREE[..2]));

    let verdict = log.verdict();
    verdict.problems.select(&[Rule::Maelstrom])[0].assert_contains("out of time before offset 2");
    problems(&log)[1].assert_contains("ran out of time with 1 message to go");
    assert_eq!(verdict.lost, []);
}

#[test]
fn polls_that_repeat_old_entries_are_not_advancing() {
    let mut log = acknowledged(3);
    poll(&mut log, 100, "n1", 0, &THREE[..2]);
    poll(&mut log, 110, "n1", 2, &THREE[..2]);
    assert_eq!(log.verdict().lost, [12]);
}

#[test]
fn a_key_is_lost_only_if_the_reply_had_room_for_it() {
    for (limit, lost) in [(1, vec![]), (2, vec![50])] {
        let mut log = acknowledged(3);
        send(&mut log, 49, SENDER, 2, (0, 50));

        for (at, entries) in (100..).zip(THREE.chunks(limit)) {
            let poll = Operation::new(Kind::Poll).at("n1", at);
            let from = Offsets::from([(1, entries[0].0), (2, 0)]);
            log.handle_poll_ok(&poll, &from, &key_1(entries));
        }
        assert_eq!(log.verdict().lost, lost);
        problems(&log).concat().assert_lacks("still advancing");
    }
}

#[test]
fn the_same_message_may_appear_under_two_keys() {
    let mut log = acknowledged(3);
    poll(&mut log, 100, "n1", 0, &THREE);
    send(&mut log, 49, SENDER, 2, (0, 10));
    assert_eq!(log.verdict().lost, [10]);
    let poll = Operation::new(Kind::Poll).at("n1", 110);
    let returned = Entries::from([(2, vec![(0, 10)])]);
    log.handle_poll_ok(&poll, &Offsets::from([(2, 0)]), &returned);
    log.verdict().assert_problems(&[]);
}

#[test]
fn incomplete_final_polls_at_one_node_break_only_a_stricter_rule() {
    let mut log = acknowledged(3);
    poll(&mut log, 100, "n1", 0, &THREE);
    log.final_polls.add("n1", &key_1(&THREE));
    log.final_polls.add("n2", &key_1(&THREE[..2]));
    let missing = "n2 is missing 1 message that was acknowledged or seen: 12 of key 1";
    log.verdict().assert_breaks(Rule::Stricter, missing);
    assert_eq!(log.verdict().lost, []);
}

#[test]
fn an_unacknowledged_message_is_not_required_until_polled() {
    let mut log = acknowledged(2);
    begin_send(&mut log, 1, 12);
    poll(&mut log, 90, "n1", 0, &THREE[..2]);
    log.final_polls.add("n1", &key_1(&THREE[..2]));
    let verdict = log.verdict();
    verdict.assert_problems(&[]);
    assert_eq!(verdict.never_read, 1);
    poll(&mut log, 100, "n2", 0, &THREE);
    log.verdict()
        .assert_problems(&["n1 is missing 1 message that was acknowledged or seen: 12 of key 1"]);
}

#[test]
fn one_message_at_two_offsets_is_a_duplicate() {
    let mut log = acknowledged(2);
    poll(&mut log, 100, "n1", 0, &[(0, 10), (1, 11), (2, 10)]);
    poll(&mut log, 110, "n2", 0, &[(0, 10), (1, 11), (2, 10)]);
    let twice = "message 10 of key 1 has two offsets, 0 and 2";
    log.verdict().assert_problems(&[twice]);
}

#[test]
fn a_duplicate_neither_invents_nor_hides_a_wrong_order() {
    let twice = "message 10 of key 1 has two offsets, 0 and 2";
    let mut log = acknowledged(2);
    for entry in [(0, 10), (1, 11), (2, 10)] {
        poll(&mut log, 100 + 10 * entry.0 as u64, "n1", entry.0, &[entry]);
    }
    log.verdict().assert_problems(&[twice]);

    poll(&mut log, 200, "n2", 1, &[(1, 11), (0, 10)]);
    let reversed = "a poll at n2 returned offset 1 of key 1 before offset 0";
    log.verdict().assert_problems(&[twice, reversed]);
}

#[test]
fn nodes_must_agree_on_the_message_at_each_offset() {
    let mut log = acknowledged(1);
    begin_send(&mut log, 1, 11);
    begin_send(&mut log, 1, 12);
    poll(&mut log, 100, "n1", 0, &[(0, 10), (1, 11)]);
    poll(&mut log, 110, "n2", 0, &[(0, 10), (1, 12)]);
    log.verdict()
        .assert_problems(&["offset 1 of key 1 has two messages: 11 in a poll, and 12 in a poll"]);
}

#[test]
fn acknowledging_the_same_offset_twice_is_inconsistent() {
    let mut log = acknowledged(1);
    send(&mut log, 49, "n3", 1, (0, 11));
    let conflict = "offset 0 of key 1 was assigned twice: to messages 10 and 11";
    assert!(problems(&log).contains(&conflict.into()));
}

#[test]
fn offsets_within_a_reply_must_increase() {
    let mut log = acknowledged(3);
    poll(&mut log, 100, "n1", 0, &[(0, 10), (2, 12), (1, 11)]);
    let out_of_order = "a poll at n1 returned offset 2 of key 1 before offset 1";
    assert!(problems(&log).contains(&out_of_order.into()));
}

#[test]
fn a_client_must_not_receive_a_message_twice() {
    let mut log = acknowledged(3);
    poll(&mut log, 100, "n1", 0, &THREE[..2]);
    poll(&mut log, 110, "n1", 2, &THREE[1..]);
    let out_of_order = "a poll at n1 asked for key 1 from offset 2, but got offset 1";
    log.verdict().assert_breaks(Rule::Maelstrom, out_of_order);
}

#[test]
fn starting_at_the_wrong_offset_breaks_only_a_stricter_rule() {
    let mut log = acknowledged(3);
    poll(&mut log, 100, "n1", 1, &THREE);
    poll(&mut log, 100, "n2", 0, &THREE[1..]);
    let out_of_order = "a poll at n1 asked for key 1 from offset 1, but got offset 0";
    let skip = "a poll at n2 skipped offset 0 of key 1 (message 10) and returned offset 1";
    let verdict = log.verdict();
    verdict.assert_problems(&[skip, out_of_order]);
    assert_eq!(verdict.problems.select(&[Rule::Maelstrom]), [""; 0]);
}

#[test]
fn a_reassigned_or_replaced_client_may_get_messages_again() {
    let mut log = acknowledged(3);
    poll(&mut log, 100, "n1", 0, &THREE);
    log.handle_assign(1, &Offsets::from([(2, 0)]));
    poll(&mut log, 110, "n1", 0, &THREE);
    log.handle_replacement(1);
    poll(&mut log, 120, "n1", 0, &THREE);
    log.verdict().assert_problems(&[]);
    log.handle_assign(1, &Offsets::from([(1, 3)]));
    poll(&mut log, 130, "n1", 3, &THREE);
    log.verdict()
        .assert_problems(&["a poll at n1 asked for key 1 from offset 3, but got offset 0"]);
}

#[test]
fn a_poll_must_not_skip_an_entry_that_becomes_known_later() {
    let mut log = acknowledged(1);
    begin_send(&mut log, 1, 11);
    begin_send(&mut log, 1, 12);
    poll(&mut log, 100, "n1", 0, &[(0, 10), (2, 12)]);
    // So far, offset 1 is just a gap.
    log.verdict().assert_problems(&[]);
    assert_eq!(
        log.verdict().notes,
        ["1 offset skipped, leaving gaps in the log"]
    );
    poll(&mut log, 110, "n2", 0, &THREE);
    log.verdict().assert_problems(&[
        "a poll at n1 skipped offset 1 of key 1 (message 11) and returned offset 2",
    ]);
}

#[test]
fn a_poll_must_not_skip_the_entry_after_the_previous_poll() {
    let mut log = acknowledged(3);
    poll(&mut log, 100, "n1", 0, &THREE[..1]);
    poll(&mut log, 110, "n1", 1, &THREE[2..]);
    poll(&mut log, 120, "n2", 0, &THREE);
    log.verdict().assert_problems(&[
        "a poll at n1 skipped offset 1 of key 1 (message 11) and returned offset 2",
    ]);
}

#[test]
fn an_unsorted_poll_skips_only_what_it_leaves_out() {
    for (offsets, skips) in [
        (&[0, 2, 1][..], 0),
        (&[2, 1, 0], 0),
        (&[1, 0, 2], 0),
        (&[2, 1], 1),
        (&[1, 2], 1),
    ] {
        let mut log = acknowledged(4);
        let entries = Vec::from_iter(offsets.iter().map(|&offset| THREE[offset]));
        poll(&mut log, 100, "n1", 0, &entries);
        poll(&mut log, 110, "n1", 3, &[(3, 13)]);

        let text = problems(&log).join("\n");
        assert!(!text.is_empty(), "{offsets:?} should fail");
        assert_eq!(
            text.matches("skipped").count(),
            skips,
            "{offsets:?}: {text}"
        );
    }
}

#[test]
fn each_jump_over_a_misplaced_message_is_counted() {
    let mut log = acknowledged(4);
    poll(&mut log, 100, "n1", 0, &[(0, 10), (2, 12), (1, 11)]);
    poll(&mut log, 110, "n1", 0, &[(0, 10), (3, 13), (1, 11)]);

    let text = problems(&log).join("\n");
    assert_eq!(text.matches("out of order").count(), 2, "{text}");
}

#[test]
fn sends_from_one_client_must_get_increasing_offsets() {
    let mut log = acknowledged(2);
    for (message, offset) in [(12, 3), (13, 2)] {
        send(&mut log, 49, "n1", 1, (offset, message));
    }
    let all = [(0, 10), (1, 11), (2, 13), (3, 12)];
    poll(&mut log, 100, "n2", 0, &all);
    log.verdict().assert_problems(&[
        "one client sent message 12 to key 1 before message 13, but their offsets are 3 and 2",
    ]);
}

#[test]
fn a_poll_must_not_return_a_rejected_message() {
    let mut log = acknowledged(1);
    begin_send(&mut log, 1, 11);
    log.handle_rejection(1, 11, 11);
    poll(&mut log, 100, "n1", 0, &THREE[..1]);
    log.final_polls.add("n1", &key_1(&THREE[..1]));
    log.verdict().assert_problems(&[]);
    poll(&mut log, 110, "n2", 0, &THREE[..2]);
    log.verdict().assert_problems(&[
        "message 11 of key 1 was returned by a poll, although its send failed with definite error \
         11",
    ]);
}

#[test]
fn reports_a_message_that_was_never_sent_to_the_key() {
    let mut log = acknowledged(1);
    begin_send(&mut log, 2, 77);
    poll(&mut log, 100, "n1", 0, &[(0, 10), (1, 77)]);
    let unknown = "a poll at n1 returned message 77 for key 1, which no client had sent";
    log.verdict().assert_breaks(Rule::Maelstrom, unknown);
}

#[test]
fn an_unrequested_key_fails_maelstrom_only_if_it_is_empty() {
    let mut log = acknowledged(1);
    let unrequested = Operation::new(Kind::Poll).at("n1", 100);
    log.handle_poll_ok(&unrequested, &Offsets::new(), &key_1(&[]));
    let problems = log.verdict().problems;
    problems.select(&[Rule::Maelstrom])[1].assert_contains("crashes Maelstrom's checker");
    let expected = "a poll at n1 returned key 1, which was not requested";
    assert_eq!(problems.select(&[Rule::Stricter]), [expected]);
    poll(&mut log, 110, "n1", 0, &THREE[..1]);
    log.verdict().assert_breaks(Rule::Stricter, expected);
}

#[test]
fn an_empty_requested_key_only_adds_a_note() {
    let mut log = KafkaChecker::default();
    poll(&mut log, 100, "n1", 0, &[]);
    let verdict = log.verdict();
    verdict.assert_problems(&[]);
    verdict.notes[0].assert_contains("leave keys with no messages out");
}

/// Simulates listing key 1's committed offset at time `at`, with `offset` as the result.
fn list(log: &mut KafkaChecker, at: u64, node: &str, offset: Option<i64>) {
    let listed = offset.map(|offset| (1, offset)).into_iter().collect();
    let list = Operation::new(Kind::ListCommittedOffsets).at(node, at);
    log.handle_list_ok(&list, &[1], &listed);
}

/// Commits `offset` for key 1 at n1, starting at `at`.
fn commit(log: &mut KafkaChecker, at: u64, offset: i64) {
    let offsets = Offsets::from([(1, offset)]);
    log.committed.begin_commit(&offsets);
    log.committed
        .handle_commit_ok(&Operation::new(Kind::CommitOffsets).at("n1", at), &offsets);
}

/// A history in which n1 acknowledged a commit of `offset` for key 1 at 20 ms.
fn committed(offset: i64) -> KafkaChecker {
    let mut log = KafkaChecker::default();
    commit(&mut log, 19, offset);
    log
}

#[test]
fn committed_offsets_may_advance_and_other_nodes_may_lag() {
    let mut log = committed(5);
    list(&mut log, 30, "n2", None);
    list(&mut log, 40, "n1", Some(5));
    log.committed.begin_commit(&Offsets::from([(1, 7)]));
    list(&mut log, 50, "n2", Some(7));
    log.verdict().assert_problems(&[]);
}

#[test]
fn a_node_must_list_the_commits_that_it_acknowledged() {
    let mut log = committed(5);
    list(&mut log, 30, "n1", Some(4));
    list(&mut log, 40, "n1", None);
    log.verdict().assert_problems(&[
        "n1 listed offset 4 of key 1 as committed, but had already acknowledged or listed offset 5",
        "n1 listed no committed offset for key 1, but had already acknowledged or listed offset 5",
    ]);
}

#[test]
fn a_lower_commit_does_not_lower_the_committed_offset() {
    let mut log = committed(5);
    commit(&mut log, 30, 3);
    list(&mut log, 40, "n1", Some(5));
    log.verdict().assert_problems(&[]);
    list(&mut log, 50, "n1", Some(3));
    log.verdict().assert_problems(&[
        "n1 listed offset 3 of key 1 as committed, but had already acknowledged or listed offset 5",
    ]);
}

#[test]
fn a_listed_offset_must_not_exceed_the_highest_commit() {
    let mut log = committed(5);
    list(&mut log, 30, "n2", Some(6));
    log.verdict().assert_problems(&[
        "n2 listed offset 6 of key 1 as committed, but the highest commit was 5",
    ]);
}

#[test]
fn every_node_must_eventually_list_each_acknowledged_commit() {
    let mut log = committed(5);
    for (node, offset) in [("n1", 5), ("n2", 4)] {
        let mut list = Operation::new(Kind::ListCommittedOffsets).at(node, 30);
        list.is_final = true;
        log.handle_list_ok(&list, &[1], &Offsets::from([(1, offset)]));
    }
    log.verdict().assert_problems(&[
        "n2 listed offset 4 of key 1 as committed at the end of the run, but a node had \
         acknowledged offset 5",
    ]);
}

#[test]
fn only_a_commit_that_looseness_cannot_explain_is_plainly_wrong() {
    for (listed, is_plainly_wrong) in [
        (None, true),
        (Some(1), true),
        // The last commit wins, perhaps off by one.
        (Some(4), false),
        (Some(3), false),
        // The next offset to read, and one that never existed.
        (Some(10), false),
        (Some(11), true),
    ] {
        let mut log = acknowledged(10);
        for (at, offset) in [(20, 1), (22, 9), (24, 4)] {
            commit(&mut log, at, offset);
        }
        let mut list = Operation::new(Kind::ListCommittedOffsets).at("n1", 30);
        list.is_final = true;
        log.handle_list_ok(&list, &[1], &listed.map(|it| (1, it)).into_iter().collect());

        let found = log.verdict().problems.select(&[Rule::PlainlyWrong]);
        assert_eq!(!found.is_empty(), is_plainly_wrong, "for {listed:?}");
    }
}

#[test]
fn final_polls_without_any_message_of_a_peer_are_plainly_wrong() {
    for (returned, rule) in [(0, Rule::PlainlyWrong), (1, Rule::Stricter)] {
        let mut log = acknowledged(3);
        poll(&mut log, 100, "n1", 0, &THREE);
        log.final_polls.add("n2", &key_1(&THREE[..returned]));
        log.verdict().problems.select(&[rule])[0].assert_contains("n2 is missing");
    }
}

#[test]
fn stable_latency_ends_when_the_last_stale_poll_starts() {
    // Messages 10, 11 and 12, known at 10, 11 and 12 ms.
    let mut log = acknowledged(3);
    poll(&mut log, 50, "n1", 0, &THREE);
    poll(&mut log, 111, "n2", 0, &THREE[..1]);
    poll(&mut log, 212, "n3", 2, &[]);
    poll(&mut log, 300, "n3", 2, &THREE[2..]);
    let verdict = log.verdict();
    assert_eq!(verdict.stable_latencies(), [0, 100, 200]);
    assert_eq!(verdict.stale(), 2);
    let values: Vec<i64> = verdict.stable.iter().map(|item| item.value).collect();
    assert_eq!(values, [10, 11, 12]);
}

#[test]
fn a_full_reply_does_not_prove_a_message_is_missing() {
    let mut log = acknowledged(3);
    poll(&mut log, 100, "n1", 0, &THREE[..2]);
    poll(&mut log, 110, "n2", 0, &THREE[..2]);
    poll(&mut log, 120, "n2", 2, &THREE[2..]);
    assert_eq!(log.verdict().stable_latencies(), [0, 0, 0]);
    poll(&mut log, 130, "n2", 1, &THREE[1..2]);
    assert_eq!(log.verdict().stable_latencies(), [0, 0, 118]);
}

#[test]
fn a_skip_says_if_its_offset_was_committed_before_the_poll() {
    for (at, offset, is_said) in [
        (90, 1, true),
        (90, 2, true),
        (90, 0, false),
        (100, 1, false),
    ] {
        let mut log = acknowledged(3);
        poll(&mut log, 80, "n2", 0, &THREE);
        let commit = Operation::new(Kind::CommitOffsets).at("n2", at);
        log.committed
            .handle_commit_ok(&commit, &Offsets::from([(1, offset)]));
        poll(&mut log, 100, "n1", 0, &[THREE[0], THREE[2]]);
        poll(&mut log, 100, "n3", 1, &THREE[2..]);

        let said = problems(&log)
            .into_iter()
            .map(|it| it.contains("committed"));
        assert_eq!(
            Vec::from_iter(said),
            [is_said; 2],
            "offset {offset} at {at} ms"
        );
    }
}
