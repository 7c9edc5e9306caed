//! Tests with two transports. Whole nodes on broken networks are tested in `node`.

use super::*;
use crate::consensus::{Body, Entry, LogPart, Message};
use crate::limits::Limit;
use crate::ordered::test_cluster::{long_commands, node_info};
use crate::workload::lin_kv::Registers;
use crate::workload::service::State;

type M = State<Registers>;

const NOW: Instant = Instant::ZERO;

/// A transport with two commands per part and three parts per round.
fn transport(index: usize) -> Transport<M> {
    let limits = Limits::new(|limit| match limit {
        Limit::PartBytes => 1500,
        Limit::TransferBytes => 5000,
        _ => limit.default_value(),
    });
    Transport::new(node_info(index, 5, 17), limits)
}

/// A message with `commands` commands of about a kilobyte each.
fn long_letter(commands: u64) -> Letter<M> {
    let commands = long_commands(commands, 800);
    Letter::<M>::Log(Message::new(0, 0, Body::Ack { end: 0, commands }))
}

/// Delivers packets and returns the letters received.
fn deliver(to: &mut Transport<M>, packets: &[Packet<M>]) -> Vec<Letter<M>> {
    let mut letters = Vec::new();
    for packet in packets {
        if to.is_new(packet)
            && let Some(Arrival::Packet(packet)) = to.receive(NOW, packet)
        {
            letters.push(packet.letter);
        }
    }
    letters
}

fn part_indices(packets: &[Packet<M>]) -> Vec<u64> {
    let index = |packet: &Packet<M>| match packet.letter {
        Letter::<M>::Part { index, .. } => Some(index),
        _ => None,
    };
    packets.iter().filter_map(index).collect()
}

#[test]
fn parts_may_arrive_twice_and_in_any_order() {
    let (mut sender, mut receiver) = (transport(1), transport(0));
    sender.send(NOW, 0, long_letter(6), false);
    let packets = sender.take_outbox();
    let shuffled: Vec<_> = packets.iter().rev().chain(&packets).cloned().collect();
    assert_eq!(deliver(&mut receiver, &shuffled), [long_letter(6)]);
}

#[test]
fn part_is_resent_only_when_a_later_round_shows_it_missing() {
    let (mut sender, mut receiver) = (transport(1), transport(0));
    sender.send(NOW, 0, long_letter(8), false);
    let (mut rounds, mut letters) = (Vec::new(), Vec::new());
    while sender.receivers().next().is_some() {
        let mut packets = sender.take_outbox();
        rounds.push(part_indices(&packets));
        if rounds.len() == 1 {
            packets.remove(1);
        }
        letters.extend(deliver(&mut receiver, &packets));
        deliver(&mut sender, &receiver.take_outbox());
    }
    assert_eq!(rounds, [vec![0, 1, 2], vec![3], vec![1]]);
    assert_eq!(letters, [long_letter(8)]);
}

#[test]
fn transfer_gets_through_a_queue_that_drops_whole_rounds() {
    let (mut sender, mut receiver) = (transport(1), transport(0));
    sender.send(NOW, 0, long_letter(8), false);
    let mut letters = Vec::new();
    for _ in 0..20 {
        let mut packets = sender.take_outbox();
        if part_indices(&packets).len() > 1 {
            packets.drain(..packets.len() - 1);
        }
        letters.extend(deliver(&mut receiver, &packets));
        deliver(&mut sender, &receiver.take_outbox());
    }
    assert_eq!(letters, [long_letter(8)]);
}

#[test]
fn route_stays_pinned_only_while_parts_arrive() {
    let takes_detour = |parts_arrive: bool| {
        let (mut sender, mut receiver) = (transport(1), transport(0));
        sender.send(NOW, 0, long_letter(8), false);
        let mut packets = sender.take_outbox();
        packets.retain(|packet| parts_arrive || !matches!(packet.letter, Letter::<M>::Part { .. }));
        deliver(&mut receiver, &packets);
        let receipts = receiver.take_outbox();
        assert!(!receipts.is_empty());
        for receipt in &receipts {
            sender.receive(Instant::from_millis(2000), receipt);
        }
        // The pin from the start of the transfer has expired by now.
        sender
            .routes
            .set_relays(Instant::from_millis(4000), 0, vec![2]);
        sender.routes.relays(0) == Some(&[2])
    };
    assert!(takes_detour(false) && !takes_detour(true));
}

#[test]
fn timer_retransmits_only_the_end_marker() {
    let mut sender = transport(1);
    sender.send(NOW, 0, long_letter(6), false);
    sender.take_outbox();
    let times = [(); 5].map(|()| {
        let at = sender.poll_timeout().unwrap();
        sender.handle_timeout(at);
        let packets = sender.take_outbox();
        assert!(!packets.is_empty() && part_indices(&packets).is_empty());
        at
    });
    assert_eq!(
        times,
        [300, 900, 2100, 4500, 7500].map(Instant::from_millis)
    );
}

/// An append with six entries, which takes three parts.
fn long_append() -> Letter<M> {
    let entries = long_commands(6, 800).into_iter().map(Entry::Command);
    let part = LogPart::new(0, entries.collect());
    Letter::<M>::Log(Message::new(0, 0, Body::Append(part)))
}

/// A leader that can send but not receive repeats its end marker for ever.
#[test]
fn only_a_new_part_counts_as_progress() {
    let (mut sender, mut receiver) = (transport(0), transport(1));
    sender.send(NOW, 1, long_append(), false);
    let packets = sender.take_outbox();
    let (first, end) = (&packets[0], packets.last().unwrap());
    let mut is_progress =
        |packet| matches!(receiver.receive(NOW, packet), Some(Arrival::Progress(0)));
    assert!(is_progress(first));
    assert!(!is_progress(first) && !is_progress(end));
}

/// Even a voter that cannot lead receives commands, so they must not delay an election.
#[test]
fn a_part_with_commands_is_not_progress() {
    let (mut sender, mut receiver) = (transport(1), transport(0));
    sender.send(NOW, 0, long_letter(6), false);
    let arrival = receiver.receive(NOW, &sender.take_outbox()[0]);
    assert!(arrival.is_none(), "expected no progress, got {arrival:?}");
}

/// An outdated ack would make the leader repeat the entries that have arrived meanwhile.
#[test]
fn ack_is_updated_while_its_commands_are_in_transfer() {
    let (mut sender, mut receiver) = (transport(1), transport(0));
    sender.send(NOW, 0, long_letter(18), false);
    assert!(deliver(&mut receiver, &sender.take_outbox()).is_empty());

    sender.retain_transfers(|_| true, 7);
    let mut letters = Vec::new();
    for _ in 0..5 {
        deliver(&mut sender, &receiver.take_outbox());
        letters.extend(deliver(&mut receiver, &sender.take_outbox()));
    }

    let [Letter::<M>::Log(message)] = &letters[..] else {
        panic!("expected one message, got {letters:?}");
    };
    std::assert_matches!(message.body, Body::Ack { end: 7, .. });
}

/// Reads do not trigger compaction on a busy sender, since that would invalidate the transfer.
#[test]
fn sender_stays_busy_until_the_log_transfer_stalls() {
    let mut sender = transport(0);
    sender.send(NOW, 2, long_letter(6), false);
    assert!(
        !sender.is_sending(NOW),
        "only the log should count as a transfer"
    );
    sender.send(NOW, 1, long_append(), false);
    assert!(sender.is_sending(NOW + BUSY_TIME / 2));
    assert!(!sender.is_sending(NOW + BUSY_TIME));
}

#[test]
fn parts_of_two_messages_are_never_joined() {
    let (mut sender, mut receiver) = (transport(1), transport(0));
    let [first, second] = [5, 6].map(|commands| {
        sender.send(NOW, 0, long_letter(commands), false);
        sender.take_outbox()
    });
    let packets = [&first[1..], &second[1..], &first[..1]].concat();
    assert_eq!(deliver(&mut receiver, &packets), []);
    assert_eq!(deliver(&mut receiver, &second), [long_letter(6)]);
}

#[test]
fn only_recent_packets_are_remembered() {
    let (mut sender, mut receiver) = (transport(1), transport(0));
    for _ in 0..=RECENT_PACKETS {
        sender.send(NOW, 0, Letter::<M>::Verified, false);
    }
    let packets = sender.take_outbox();
    assert_eq!(deliver(&mut receiver, &packets).len(), packets.len());
    assert_eq!(deliver(&mut receiver, &packets[1..]).len(), 0);
    assert_eq!(deliver(&mut receiver, &packets[..1]).len(), 1);
}

#[test]
fn silent_node_is_pinged_every_second_and_via_all_voters_every_three() {
    let mut sender = transport(1);
    let (mut pings, mut discoveries) = (0, 0);
    for millis in (0..30_000).step_by(100) {
        sender.send(Instant::from_millis(millis), 0, Letter::<M>::Verified, true);
        for detour in sender
            .take_outbox()
            .into_iter()
            .filter_map(|packet| packet.detour)
            .filter(|detour| detour.next == 0)
        {
            pings += 1;
            discoveries += usize::from(detour.is_flood);
        }
    }
    assert_eq!((pings, discoveries), (32, 10));
}
