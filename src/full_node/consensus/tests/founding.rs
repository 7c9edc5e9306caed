//! Once a cluster has its ID, a dead log (one whose founding entry lost) has no effect.

use super::super::{Body, Entry, Founding, LogPart, Message, Record};
use super::TestReplica;

fn dead_log() -> LogPart<u32, Vec<u32>> {
    LogPart::new(0, vec![Entry::founding(99)])
}

#[test]
fn dead_log_in_a_message_is_ignored() {
    let mut replica = TestReplica::new(3, 0, 0);
    replica.set_founding(Founding::Founded(1));
    let before = replica.durable().clone();
    let message = Message::new(8, 0, Body::Append(dead_log()));
    replica.handle_message(2, message);
    replica.end_turn();
    assert_eq!(*replica.durable(), before);
}

#[test]
fn voter_drops_dead_log_and_foreign_incarnations_but_keeps_its_term() {
    let (voter, incarnation) = (0, 5);
    let part = dead_log();
    let records = [
        Record::Incarnation { voter, incarnation },
        Record::Log { term: 8, part },
    ];
    let mut replica = TestReplica::restore(3, 2, records);
    replica.set_founding(Founding::Founded(1));
    let durable = replica.durable();
    assert_eq!((durable.log.end(), durable.log_term), (0, Some(0)));
    assert_eq!((durable.term, &durable.incarnations[..]), (9, &[0; 3][..]));
}

#[test]
fn incarnations_stored_before_founding_are_forgotten() {
    let (voter, incarnation) = (0, 5);
    let records = [
        Record::Incarnation { voter, incarnation },
        Record::MemoryLoss,
    ];
    let mut replica = TestReplica::restore(3, 2, records);
    replica.set_founding(Founding::Proposing(1));
    replica.repeat_messages();
    replica.end_turn();
    let (to, message) = replica
        .poll_transmit()
        .expect("the voter should ask the leader");
    assert_eq!((to, message.peer), (0, 0));
}
