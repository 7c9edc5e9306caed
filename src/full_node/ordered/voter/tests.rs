//! Tests for a voter inside a node: how it starts, and what it accepts.

use super::*;
use crate::consensus::{Body, Entry, LogPart, Message};
use crate::json::Json;
use crate::ordered::test_cluster::node_info;

type TestVoter = Voter<i64, i64>;
type TestRecord = Record<i64, i64>;
type TestPacket = Packet<i64, i64>;

fn ms(millis: u64) -> Instant {
    Instant::from_millis(millis)
}

/// Starts node `index` of `nodes` from its journal; `None` if it does not vote.
fn start(index: usize, nodes: usize, epoch: u64, records: Vec<TestRecord>) -> Option<TestVoter> {
    let node = node_info(index, nodes, epoch);
    Voter::new(node, Limits::default(), Past::Journal(records), true)
}

/// Voter `index` in a cluster of three. Every cluster has the ID 1, which thus tells no two apart.
fn voter(index: usize, epoch: u64, records: Vec<TestRecord>) -> TestVoter {
    let has_commit = |record: &TestRecord| matches!(record, Record::Commit(1..));
    let has_id = records.iter().any(has_commit);
    let mut voter = start(index, 3, epoch, records).unwrap();
    voter.set_founding(Founding::Proposing(1));
    if has_id {
        tell_id(&mut voter);
    }
    voter
}

/// Tells a voter that the cluster exists, as the ID on any message from another node does.
fn tell_id(voter: &mut TestVoter) {
    voter.set_founding(Founding::Founded(1));
}

/// Starts three voters from their journals.
fn start_all(epoch: u64, journals: Vec<Vec<TestRecord>>) -> Vec<TestVoter> {
    let start = |(index, journal)| voter(index, epoch, journal);
    journals.into_iter().enumerate().map(start).collect()
}

/// Three voters in a new cluster.
fn voters() -> Vec<TestVoter> {
    start_all(10, vec![Vec::new(); 3])
}

/// A new cluster and its journals, `millis` after voter `at` got the first `command`.
fn after_command(at: usize, command: i64, millis: u64) -> (Vec<TestVoter>, Vec<Vec<TestRecord>>) {
    let mut voters = voters();
    voters[at].propose(ms(0), command);
    let journals = run(&mut voters, 0..millis);
    (voters, journals)
}

/// Advances the clock, delivering packets instantly. Returns each voter's records.
fn run(voters: &mut [TestVoter], millis: std::ops::Range<u64>) -> Vec<Vec<TestRecord>> {
    run_without(None, voters, millis)
}

/// Like [`run`], but with voter `away` cut off.
fn run_without(
    away: Option<usize>,
    voters: &mut [TestVoter],
    millis: std::ops::Range<u64>,
) -> Vec<Vec<TestRecord>> {
    let mut stored = vec![Vec::new(); voters.len()];
    for now in millis.step_by(100).map(ms) {
        let mut is_silent = false;
        while !is_silent {
            is_silent = true;
            for from in 0..voters.len() {
                let (records, packets) = voters[from].end_turn(now);
                stored[from].extend(records);
                voters[from].set_caught_up(now, true);
                let is_cut = |end: usize| away == Some(end);
                for to in voters[from]
                    .take_pings()
                    .filter(|to| !is_cut(from) && !is_cut(*to))
                {
                    voters[from].handle_pong(now, pong(to, now));
                }
                for packet in packets {
                    if !is_cut(from) && !is_cut(packet.to) {
                        if voters[from].cluster() > voters[packet.to].cluster() {
                            tell_id(&mut voters[packet.to]);
                        }
                        voters[packet.to].handle_packet(now, &packet);
                    }
                    is_silent = false;
                }
            }
        }
    }
    stored
}

/// A packet that follows the tree to voter 1.
fn to_voter_1(from: usize, epoch: u64, number: u64, letter: Letter<i64, i64>) -> TestPacket {
    Packet {
        from,
        to: 1,
        epoch,
        number,
        checks_route: false,
        detour: None,
        letter,
    }
}

fn pong(from: usize, sent_at: Instant) -> Pong {
    Pong {
        from,
        sent_at,
        is_busy: false,
        has_new_route: false,
    }
}

/// The newly committed commands.
fn committed(voter: &mut TestVoter) -> Vec<i64> {
    std::iter::from_fn(|| voter.poll_committed())
        .map(|committed| match committed {
            Committed::Command { command, .. } => command,
            Committed::Snapshot { .. } => panic!("no voter should send a snapshot here"),
        })
        .collect()
}

#[test]
fn new_voters_start_once_all_have_replied() {
    let (mut voters, _) = after_command(0, 7, 1);
    assert_eq!(committed(&mut voters[0]), [7]);
}

#[test]
fn new_voters_wait_for_an_absent_one() {
    let mut voters = voters();
    voters[0].propose(ms(0), 7);
    run_without(Some(2), &mut voters, 0..20_000);
    std::assert_matches!(voters[0].obstacle(), Obstacle::AbsentVoters(absent) if absent == [2]);
    assert_eq!(committed(&mut voters[0]), []);

    run(&mut voters, 20_000..21_300);
    assert_eq!(committed(&mut voters[0]), [7]);
    assert_eq!(replica(&voters[0]).durable().term, 0);
}

/// Three founders, whose first leader's founding entry has reached nobody.
fn founders(epoch: u64) -> (Vec<TestVoter>, Vec<TestPacket>) {
    let mut voters = start_all(epoch, vec![Vec::new(); 3]);
    let mut appends = Vec::new();
    run(&mut voters, 0..1);
    for from in [0, 1, 2].repeat(3) {
        for packet in voters[from].end_turn(ms(1000)).1 {
            match packet.letter {
                Letter::Log(_) => appends.push(packet),
                _ => voters[packet.to].handle_packet(ms(1000), &packet),
            }
        }
    }
    assert!(!appends.is_empty(), "the roll call should be over");
    (voters, appends)
}

#[test]
fn voter_that_restarts_before_the_cluster_has_an_id_does_not_count() {
    let (mut voters, _) = founders(10);
    voters[1] = voter(1, 20, Vec::new());
    run_without(Some(0), &mut voters, 1000..5000);
    assert!(!voters[1].has_vote() && voters[2].cluster().is_none());

    voters[1].propose(ms(5000), 7);
    run(&mut voters, 5000..9000);
    assert_eq!(committed(&mut voters[1]), [7]);
    assert!(voters[1].has_vote());
}

#[test]
fn founders_ignore_a_late_entry_from_earlier_founders() {
    for (epoch, log_end) in [(10, 0), (20, 1)] {
        let (_, appends) = founders(epoch);
        let (mut voters, _) = founders(20);
        let to = appends[0].to;
        voters[to].handle_packet(ms(1000), &appends[0]);
        voters[to].end_turn(ms(1000));
        assert_eq!(voters[to].log_end(), log_end);
    }
}

#[test]
fn report_about_an_outdated_log_does_not_discard_the_journal() {
    let (mut voters, mut records) = after_command(0, 7, 2000);
    let old = records.swap_remove(2);
    voters[0].propose(ms(2000), 8);
    let current = [old.clone(), run(&mut voters, 2000..4000).swap_remove(2)].concat();
    let (_, hellos) = voter(2, 20, old.clone()).end_turn(ms(4000));
    let hello = hellos.iter().find(|packet| packet.to == 0).unwrap();
    voters[0].handle_packet(ms(4000), hello);
    let (_, replies) = voters[0].end_turn(ms(4000));
    let keeps_its_vote = |records| {
        let mut restarted = voter(2, 20, records);
        restarted.end_turn(ms(4000));
        for reply in replies.iter().filter(|packet| packet.to == 2) {
            restarted.handle_packet(ms(4000), reply);
        }
        restarted.end_turn(ms(4000));
        restarted.has_vote()
    };
    assert!(keeps_its_vote(current) && !keeps_its_vote(old));
}

#[test]
fn restored_voter_replays_its_commands_and_resumes_at_once() {
    let (mut voters, mut records) = after_command(0, 7, 2000);
    voters[0] = voter(0, 20, records.swap_remove(0));
    assert_eq!(committed(&mut voters[0]), [7]);
    voters[0].propose(ms(2000), 8);
    // It skips joining and does not wait for a timeout.
    run(&mut voters, 2000..2001);
    assert_eq!(committed(&mut voters[0]), [8]);
}

#[test]
fn wiped_voter_gets_the_log_and_is_readmitted() {
    let (mut voters, _) = after_command(0, 7, 2000);
    voters[1] = voter(1, 20, Vec::new());
    voters[1].propose(ms(2000), 8);
    let stored = run(&mut voters, 2000..9000);
    assert_eq!(committed(&mut voters[1]), [7, 8]);
    let (voter, incarnation) = (1, 20);
    assert_eq!(stored[1][0], Record::Incarnation { voter, incarnation });
    assert!(stored[1].contains(&Record::MemoryLoss));
    let admission = Entry::Admission { voter, incarnation };
    let is_admission = |record: &TestRecord| match record {
        Record::Entries(entries) => entries.contains(&admission),
        _ => false,
    };
    assert!(
        stored[0].iter().any(is_admission),
        "voter 0 should store the admission of voter 1, got {:?}",
        stored[0]
    );
}

/// The other voters have their journals, but have forgotten voter 0's processes.
#[test]
fn voter_restarted_in_an_idle_cluster_gets_the_log() {
    let (mut voters, _) = after_command(0, 7, 1000);
    for restarted in [2, 0, 1] {
        voters[restarted] = voter(restarted, 20, Vec::new());
        tell_id(&mut voters[restarted]);
        run(&mut voters, 1000..3000);
        let log = committed(&mut voters[restarted]);
        assert_eq!(log, [7], "voter {restarted} should get the log back");
        assert!(voters.iter().all(|voter| voter.poll_timeout().is_none()));
    }
}

/// Voter 1's third epoch is lower than its second.
#[test]
fn voter_with_its_clock_set_back_gets_the_log_while_idle() {
    let (mut voters, _) = after_command(0, 7, 1000);
    for (start, epoch) in [(1000, 20), (3000, 15)] {
        voters[1] = voter(1, epoch, Vec::new());
        tell_id(&mut voters[1]);
        run(&mut voters, start..start + 2000);
        assert_eq!(
            committed(&mut voters[1]),
            [7],
            "the voter should commit the command in epoch {epoch}"
        );
        assert!(voters.iter().all(|voter| voter.poll_timeout().is_none()));
    }
}

#[test]
fn memory_loss_is_detected_when_all_voters_restart() {
    let (_, mut journals) = after_command(0, 7, 2000);
    journals[0].clear();
    let mut voters = start_all(20, journals);
    voters[1].propose(ms(2000), 8);
    voters[0].propose(ms(2000), 9);
    run(&mut voters, 2000..9000);
    for voter in &mut voters {
        let mut commands = committed(voter);
        commands[1..].sort_unstable();
        assert_eq!(commands, [7, 8, 9]);
    }
}

/// The others' replies arrive only after voter 0 has started to lead.
#[test]
fn memory_loss_is_detected_before_restarted_voters_accept_messages() {
    let (_, mut journals) = after_command(0, 7, 2000);
    journals[0].clear();
    let mut voters = start_all(20, journals);
    voters[0].propose(ms(2000), 8);
    voters[0].end_turn(ms(2000));
    run(&mut voters, 3000..9000);
    for voter in &mut voters {
        assert_eq!(committed(voter), [7, 8]);
    }
}

#[test]
fn entries_are_recorded_in_the_turn_that_acknowledges_them() {
    let (mut voters, _) = after_command(0, 7, 2000);
    voters[0].propose(ms(2000), 8);
    let (_, packets) = voters[0].end_turn(ms(2000));
    let to = packets[0].to;
    voters[to].handle_packet(ms(2000), &packets[0]);
    let (records, packets) = voters[to].end_turn(ms(2000));
    assert!(records.contains(&Record::Entries(vec![Entry::Command(8)])));
    let is_ack = |packet: &TestPacket| match &packet.letter {
        Letter::Log(message) => message.body.entries().is_empty() && packet.to == 0,
        _ => false,
    };
    assert!(
        packets.len() == 1 && is_ack(&packets[0]),
        "expected only an ack to the leader, got {packets:?}"
    );
}

#[test]
fn forwarded_commands_do_not_delay_the_next_term() {
    let (mut voters, _) = after_command(1, 7, 2000);
    // Voter 0, the leader, is down. Another node keeps sending commands.
    let term = |voter: &TestVoter| replica(voter).durable().term;
    let before = term(&voters[1]);
    for number in 1..20 {
        let now = ms(2000 + number * 100);
        let packet = to_voter_1(2, 10, 1000 + number, Letter::Propose(number as i64));
        voters[1].handle_packet(now, &packet);
        voters[1].end_turn(now);
        voters[1].handle_pong(now, pong(2, now));
    }
    assert!(term(&voters[1]) > before);
}

/// A leader that is receiving a long vote or log cannot be heard, but its partner knows why.
#[test]
fn voter_in_a_transfer_does_not_support_an_election() {
    for (is_busy, term) in [(true, 0), (false, 1)] {
        let (mut voters, _) = after_command(1, 7, 2000);
        voters[1].propose(ms(2000), 8);
        for now in (2000..4000).step_by(100).map(ms) {
            voters[1].end_turn(now);
            let pong = pong(2, now);
            voters[1].handle_pong(now, Pong { is_busy, ..pong });
        }
        assert_eq!(replica(&voters[1]).durable().term, term);
    }
}

/// Its terms could not succeed, and would keep deposing those that can.
#[test]
fn voter_without_its_memory_begins_a_term_only_if_everyone_replies() {
    for (replying, has_begun) in [(&[2][..], false), (&[0, 2], true)] {
        let mut wiped = voter(1, 20, Vec::new());
        tell_id(&mut wiped);
        for now in (0..5000).step_by(100).map(ms) {
            wiped.end_turn(now);
            for &from in replying {
                wiped.handle_pong(now, pong(from, now));
            }
        }
        assert_eq!(replica(&wiped).durable().term > 0, has_begun);
    }
}

#[test]
fn idle_voters_have_no_timer() {
    let (voters, _) = after_command(2, 7, 9000);
    assert!(voters.iter().all(|voter| voter.poll_timeout().is_none()));
}

fn read_packet(text: &str) -> Option<TestPacket> {
    Packet::read(&Json::parse(text.as_bytes()).unwrap())
}

#[test]
fn malformed_packets_are_rejected() {
    let head = r#""from":2,"to":0,"epoch":17,"number":5"#;
    let log = r#""term":4,"commit":8,"lives":[0,6]"#;
    for text in [
        "7".to_owned(),
        format!("{{{head}}}"),
        r#"{"from":-2,"to":0,"epoch":17,"number":5,"hello":true}"#.to_owned(),
        r#"{"to":0,"epoch":17,"number":5,"hello":true}"#.to_owned(),
        format!(r#"{{{head},"hello":1}}"#),
        format!(r#"{{{head},"propose":"x"}}"#),
        format!(r#"{{{head},"term":4,"commit":8,"lives":[0]}}"#),
        format!(r#"{{{head},{log},"ack":-1,"commands":[]}}"#),
        format!(r#"{{{head},{log},"ack":9,"commands":["x"]}}"#),
        format!(r#"{{{head},{log},"append":{{"entries":[]}}}}"#),
        format!(r#"{{{head},{log},"append":{{"start":9,"entries":[{{"admit":[1]}}]}}}}"#),
        format!(r#"{{{head},{log},"append":{{"start":9,"state":5,"entries":[]}}}}"#),
        format!(r#"{{{head},{log},"vote":{{"entries":[]}}}}"#),
    ] {
        assert_eq!(read_packet(&text), None, "for the packet {text}");
    }
}

#[test]
fn packets_naming_unknown_nodes_are_ignored() {
    let (mut voters, _) = after_command(0, 7, 9000);
    let before = voters[1].records();
    let admission = Entry::Admission {
        voter: 8,
        incarnation: 1,
    };
    let message = Message::new(0, 2, Body::Append(LogPart::new(1, vec![admission])));
    for from in [0, 1, 8] {
        let packet = to_voter_1(from, 10, 99, Letter::Log(message.clone()));
        voters[1].handle_packet(ms(9000), &packet);
        voters[1].end_turn(ms(9000));
    }
    assert_eq!(voters[1].records(), before);
}

#[test]
fn only_the_first_five_nodes_vote() {
    let voters = (0..7).filter_map(|index| start(index, 7, 1, Vec::new()));
    assert_eq!(voters.count(), 5);
}

/// A round trip takes longer than the minimum timeout.
#[test]
fn voters_on_a_slow_network_commit_and_go_quiet() {
    let latency = Duration::from_millis(300);
    let mut voters = voters();
    let mut in_flight: Vec<(Instant, TestPacket)> = Vec::new();
    let mut now = ms(0);
    for (index, voter) in voters.iter_mut().enumerate() {
        voter.propose(now, index as i64);
    }
    let mut count = [0; 3];
    loop {
        for (index, voter) in voters.iter_mut().enumerate() {
            let (_, packets) = voter.end_turn(now);
            in_flight.extend(packets.into_iter().map(|packet| (now + latency, packet)));
            count[index] += committed(voter).len();
        }
        let timers = voters.iter().filter_map(Voter::poll_timeout);
        let Some(next) = timers.chain(in_flight.iter().map(|(at, _)| *at)).min() else {
            break;
        };
        now = now.max(next);
        assert!(
            now < ms(20_000),
            "the voters should fall silent within 20 s"
        );
        let (due, rest) = in_flight.into_iter().partition(|(at, _)| *at <= now);
        in_flight = rest;
        for (_, packet) in due {
            voters[packet.to].handle_packet(now, &packet);
        }
    }
    assert_eq!(count, [3; 3]);
}

/// The voter's clock was set back, so its epoch is lower than its last incarnation.
#[test]
fn wiped_voter_skips_past_its_last_known_incarnation() {
    let mut voter = voter(1, 7, Vec::new());
    voter.start(7);
    voter.end_turn(ms(0));
    let message = Message {
        peer: 90,
        ..Message::new(0, 0, Body::NewTerm)
    };
    let packet = to_voter_1(0, 5, 1, Letter::Log(message));
    voter.handle_packet(ms(0), &packet);
    let (records, _) = voter.end_turn(ms(0));
    let incarnation = Record::Incarnation {
        voter: 1,
        incarnation: 98,
    };
    assert_eq!(records.first(), Some(&incarnation));
}

/// An active voter's replica.
fn replica(voter: &TestVoter) -> &Replica<i64, i64> {
    voter.replica().expect("the voter should have joined")
}

/// The entries in an active voter's log.
fn entries(voter: &TestVoter) -> Vec<&Entry<i64>> {
    let log = &replica(voter).durable().log;
    log.range(0, log.end()).collect()
}

/// Voters that have committed 7 and then 8, plus their journals from before and after 8.
fn voters_with_copies() -> (Vec<TestVoter>, [Vec<Vec<TestRecord>>; 2]) {
    let (mut voters, copies) = after_command(1, 7, 2000);
    voters[1].propose(ms(2000), 8);
    let later = run(&mut voters, 2000..4000);
    let journals = copies
        .iter()
        .cloned()
        .zip(later)
        .map(|(copy, later)| [copy, later].concat())
        .collect();
    (voters, [copies, journals])
}

/// Voter 0 leads. It has voter 1's acks, and voter 1 has its entries.
#[test]
fn leader_and_followers_detect_a_stale_journal() {
    for restarted in [1, 0] {
        let (mut voters, [mut copies, _]) = voters_with_copies();
        voters[restarted] = voter(restarted, 20, copies.swap_remove(restarted));
        run(&mut voters, 4000..12_000);
        assert_eq!(
            replica(&voters[restarted]).incarnation(),
            20,
            "voter {restarted} should start a new incarnation"
        );
        assert!(voters[restarted].take_reset());
        assert_eq!(committed(&mut voters[restarted]), [7, 8]);
    }
}

/// The others' logs are longer than the leader's, so it must not report them as stale.
#[test]
fn stale_leader_does_not_reject_complete_journals() {
    let (_, [mut copies, mut journals]) = voters_with_copies();
    journals[0] = copies.swap_remove(0);
    let mut voters = start_all(20, journals);
    let (_, hellos) = voters[1].end_turn(ms(5000));
    voters[0].handle_packet(ms(5000), &hellos[0]);
    run(&mut voters, 5000..12_000);
    assert_eq!(committed(&mut voters[0]), [7, 8]);
    assert_eq!(replica(&voters[1]).incarnation(), 0);
}

/// Only the leader has the acks that voter 1 has forgotten. Voter 2 finds nothing missing.
#[test]
fn leader_that_missed_the_restart_detects_a_stale_journal() {
    let (mut voters, [mut copies, _]) = voters_with_copies();
    voters[1] = voter(1, 20, copies.swap_remove(1));
    run_without(Some(0), &mut voters, 4000..8000);
    assert_eq!(committed(&mut voters[1]), [7]);
    run(&mut voters, 8000..16_000);
    assert_eq!(replica(&voters[1]).incarnation(), 20);
    assert_eq!(committed(&mut voters[1]), [7, 8]);
    assert!(voters.iter().all(|voter| voter.poll_timeout().is_none()));
}

/// Voters 0 and 1 restart from older copies and form a majority. Only voter 2 has entry 8.
#[test]
fn commits_by_a_stale_majority_survive_the_last_voter_returning() {
    let (mut voters, [copies, _]) = voters_with_copies();
    for (index, copy) in copies.into_iter().enumerate().take(2) {
        voters[index] = voter(index, 20, copy);
    }
    voters[1].propose(ms(4000), 9);
    run_without(Some(2), &mut voters, 4000..9000);
    assert_eq!(committed(&mut voters[1]), [7, 9]);
    run(&mut voters, 9000..20_000);
    for voter in &voters {
        let log = entries(voter);
        assert!(
            log.contains(&&Entry::Command(9)),
            "every log should keep command 9, got {log:?}"
        );
    }
}

/// The first of two voters can commit alone. It restarts from an old copy after leading a later
/// term, and the other voter still has an entry from that term.
#[test]
fn two_voters_converge_after_one_commits_from_a_stale_journal() {
    let pair = |index, epoch, records| start(index, 2, epoch, records).unwrap();
    let second = 1_000_000;
    let mut voters: Vec<TestVoter> = (0..2).map(|index| pair(index, 10, Vec::new())).collect();
    voters[0].propose(ms(0), 7);
    let mut copies = run(&mut voters, 0..2000);
    let copy = copies.swap_remove(0);
    // Voter 0 restarts twice. The first time, its journal is complete and it starts a new term.
    let complete = replica(&voters[0]).durable().records();
    voters[0] = pair(0, 2 * second, complete);
    voters[0].propose(ms(2000), 8);
    run(&mut voters, 2000..4000);
    voters[0] = pair(0, 9 * second, copy);
    voters[0].propose(ms(9000), 9);
    run_without(Some(1), &mut voters, 9000..15_000);
    run(&mut voters, 15_000..25_000);
    assert_eq!(entries(&voters[0]), entries(&voters[1]));
    assert!(entries(&voters[0]).contains(&&Entry::Command(9)));
}

/// Such a log has no ID, so only its commit index shows that the cluster exists.
#[test]
fn wiped_voter_learns_of_its_memory_loss_from_an_old_journal() {
    let (_, [_, mut journals]) = voters_with_copies();
    let (_, hellos) = voter(0, 20, journals.swap_remove(0)).end_turn(ms(5000));
    let mut wiped = voter(1, 20, Vec::new());
    wiped.handle_packet(ms(5000), &hellos[0]);
    wiped.end_turn(ms(5000));
    assert_eq!(replica(&wiped).incarnation(), 20);
}

/// Every journal was deleted after the copy was made, so its term numbers are being reused.
#[test]
fn leader_detects_a_copy_from_before_the_cluster_was_wiped() {
    let (_, [copies, journals]) = voters_with_copies();
    let is_uncommitted = |record: &&TestRecord| !matches!(record, Record::Commit(_));
    let uncommitted = copies[2].iter().filter(is_uncommitted).cloned().collect();
    let mut later: Vec<TestRecord> = copies[2].clone();
    later.push(Record::Log {
        term: 3,
        part: LogPart::new(2, Vec::new()),
    });
    for copy in [copies[2].clone(), journals[2].clone(), uncommitted, later] {
        let (mut voters, _) = after_command(0, 9, 2000);
        voters[2] = voter(2, 20, copy);
        run(&mut voters, 2000..9000);
        assert_eq!(committed(&mut voters[2]), [9]);
    }
}

/// Voter 1's copy dates from its election, after which it sent 7 to voter 0.
#[test]
fn stale_candidate_does_not_lead_its_term_twice() {
    let first_log = Replica::<i64, i64>::new(3, 0, 0).durable().records();
    let in_term_1 = |more: &[TestRecord]| [&first_log, &[Record::Term(1)][..], more].concat();
    let part = LogPart::new(0, vec![Entry::Command(7)]);
    let journals = [&[Record::Log { term: 1, part }][..], &[], &[]].map(in_term_1);
    let mut voters = start_all(4_000_000, journals.into());
    voters[1].propose(ms(4000), 9);
    run_without(Some(0), &mut voters, 4000..9000);
    assert_eq!(committed(&mut voters[1]), [9]);
    run(&mut voters, 9000..20_000);
    assert_eq!(committed(&mut voters[0]), [9]);
}

#[test]
fn complete_journal_is_kept_and_its_leader_starts_a_new_term() {
    for restarted in [1, 0] {
        let (mut voters, [_, mut journals]) = voters_with_copies();
        let term = replica(&voters[0]).durable().term;
        voters[restarted] = voter(restarted, 20, journals.swap_remove(restarted));
        run(&mut voters, 4000..12_000);
        assert_eq!(replica(&voters[restarted]).incarnation(), 0);
        assert!(voters[restarted].recovery.is_none());
        let has_new_term = replica(&voters[restarted]).durable().term > term;
        assert_eq!(has_new_term, restarted == 0);
    }
}

#[test]
fn restarted_voter_waits_for_a_majority() {
    let (_, [_, mut journals]) = voters_with_copies();
    let mut voter = voter(1, 20, journals.swap_remove(1));
    voter.propose(ms(0), 9);
    for now in (0..20_000).step_by(100) {
        let (_, packets) = voter.end_turn(ms(now));
        let is_hello = |packet: &TestPacket| matches!(packet.letter, Letter::Check(_));
        assert!(
            packets.iter().all(is_hello),
            "without a majority, the voter should send only hellos, got {packets:?}"
        );
    }
}

#[test]
fn voters_recover_from_a_simultaneous_restart() {
    let (_, [_, journals]) = voters_with_copies();
    let mut voters = start_all(20, journals);
    voters[2].propose(ms(5000), 9);
    run(&mut voters, 5000..12_000);
    for voter in &mut voters {
        assert_eq!(committed(voter), [7, 8, 9]);
    }
}

/// All voters have stopped, so the others cannot identify voter 1's earlier process.
#[test]
fn wiped_voter_learns_of_its_memory_loss_from_restarted_voters() {
    let (_, [_, mut journals]) = voters_with_copies();
    journals[1].clear();
    let mut voters = start_all(20, journals);
    run(&mut voters, 5000..12_000);
    assert_eq!(replica(&voters[1]).incarnation(), 20);
    assert_eq!(committed(&mut voters[1]), [7, 8]);
}

/// Two requests, two replies, and a check with the leader that everyone has the log.
#[test]
fn restart_in_an_idle_cluster_costs_only_a_few_messages() {
    let (mut voters, [_, mut journals]) = voters_with_copies();
    voters[1] = voter(1, 20, journals.swap_remove(1));
    let before: u64 = [0, 2].map(|other| voters[other].sent).iter().sum();
    run(&mut voters, 4000..12_000);
    let after: u64 = voters.iter().map(|voter| voter.sent).sum();
    assert_eq!(after - before, 6);
    assert!(voters.iter().all(|voter| voter.poll_timeout().is_none()));
}
