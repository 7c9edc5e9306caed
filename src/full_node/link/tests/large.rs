//! Large items, large digests and long queues.

use super::*;

scripts! {
    fn window_limits_bytes_in_flight_and_requests_acks(measured) "
        0      send [1000000,5]
               > ack 0 probe next 15259 > delta 100 [1000000] probe
        200    < ack 101 echo 0                  > delta 101 [5] = trip 200
        # The window has grown to 2.5 MB.
               send 1000000                      > delta 102 [1000000]
               send 1000000                      > delta 103 [1000000] probe
    "

    fn window_resets_after_an_idle_period(fast) "
        0      send 1000000                      > delta 100 [1000000]
        200    < ack 101 echo 0                  = trip 200
        2700   send [1000000,5]
               > ack 0 probe next 15259 > delta 101 [1000000] probe
    "

    fn window_resets_for_a_new_incarnation(fast) "
        0      < sync epoch 701 peer 0 ack 0     > sync una 100 probe = restarted
               queue [1000000,5]
               > ack 0 probe next 15259 > delta 100 [1000000] probe
    "

    fn age_alone_does_not_mark_a_large_flight_lost(fast) "
        0      send 1000000                      > delta 100 [1000000]
        1000   < ack 100
    "

    fn empty_probe_reveals_a_lost_large_flight(fast) "
        0      send 1000000                      > delta 100 [1000000]
        1210                                     > ack 0 probe = not suspect
        1220   < ack 100 echo 1210               > delta 100 [1000000] = trip 10
    "

    fn acked_probe_says_nothing_about_later_large_flights(fast) "
        0      send [1000000,1000000,5]          > delta 100 [1000000,1000000] > delta 102 [5]
        1210                                     > ack 0 probe
        1220   < ack 100 echo 1210               > delta 100 [1000000,1000000] = trip 10
    "

    fn small_flights_after_a_large_one_are_retransmitted_together(fast) "
        0      send 1000000                      > delta 100 [1000000]
               send 101                          > delta 101
               send 102                          > delta 102
        1210                                     > ack 0 probe
        1220   < ack 101 echo 1210               > delta 101-102 = trip 10
    "

    fn new_items_wait_during_the_grace_period(fast) "
        0      send 1000000                      > delta 100 [1000000]
        1210                                     > ack 0 probe
               send 101
        1220   < ack 101                         > delta 101
    "

    fn old_gap_does_not_mark_a_large_retransmission_lost(fast) "
        0      send 1000000                      > delta 100 [1000000]
               send 5                            > delta 101 [5]
        200    < ack 100 missing 100             > delta 100 [1000000]
        900    < ack 100 missing 100
    "

    fn persistent_gap_marks_a_large_retransmission_lost(fast) "
        0      send 1000000                      > delta 100 [1000000]
               send 5                            > delta 101 [5]
        200    < ack 100 missing 100             > delta 100 [1000000]
        1400   < ack 100 missing 100             > delta 100 [1000000]
    "

    fn large_flight_gets_a_grace_period(measured) "
        0      send 100-8291
               > delta 100-3171 > delta 3172-6243 probe
        100    < ack 2148                        > delta 6244-8291 probe
        # The first flight was sent with 24 kB in flight.
        1310                                     > ack 0 probe = not suspect
        1560                                     > ack 0 probe = suspect
    "

    fn large_digest_gets_a_grace_period(measured) "
        0      request digest                    > sync probe
               digest bytes 53248
        210                                      > ack 0 probe = not suspect
        1210                                     > ack 0 probe = not suspect
        1710                                     > ack 0 probe = suspect
    "

    fn large_digest_on_another_link_gives_a_grace_period(measured) "
        0      congestion 40960; ping            > ack 0 probe
        210                                      > ack 0 probe = not suspect
        500                                      > ack 0 probe = suspect
    "

    fn grace_period_is_short_before_first_contact(new_link) "
        0      request digest                    > sync probe
               digest bytes 5000000
        1250                                     > ack 0 probe
        2250                                     > ack 0 probe
        3250                                     > ack 0 probe = not suspect
        4250                                     > ack 0 probe = suspect
    "

    fn an_announced_segment_extends_the_grace_period(measured) "
        0      < ack 100 next 2000; ping         > ack 0 probe
        210                                      > ack 0 probe = not suspect
        1210                                     > ack 0 probe = not suspect
        2000                                     > ack 0 probe = suspect
    "

    fn an_announcement_that_arrives_after_its_segment_is_ignored(measured) "
        0      < delta 0
               < ack 100 offset 0 next 2000 probe   > ack 1 = no timer
    "

    fn small_items_overtake_deferred_ones(measured) "
        0      defer 1000; send [1000000,5]      > delta 100 [5]
        200    < ack 101; defer 3000             = unacked 1
        1000                                     > ack 0 probe next 15259
                                                 > delta 101 [1000000] probe
    "

    fn missing_items_are_deferred_and_dropped_with_the_link(measured) "
        0      < sync end 0
               defer 1000; queue [1000000]       = unacked 1
               close                             = quiet
    "

    fn deferred_items_count_towards_the_queue_limit(measured) "
        0      defer 1000; push [20000000,20000000]
               refuse 5                          > sync probe = unacked 0
    "

    fn ping_does_not_retransmit_a_digest(measured) "
        0      request stream end                > sync probe end 100
        100    ping                              > ack 0 probe
    "

    fn empty_probes_are_ignored_while_a_digest_is_owed(measured) "
        0      hold digests; < sync probe
        210    < ack 100 probe
    "

    fn accepts_a_reply_to_an_earlier_probe(measured) "
        0      ping                              > ack 0 probe
        210                                      > ack 0 probe = suspect
        300    < ack 100 echo 0                  = healthy; trip 300
    "

    fn new_items_overtake_the_backlog_and_move_its_end(measured) "
        0      queue [1000000,1000001]
               > ack 0 probe next 15259 > delta 100 [1000000] probe
               send 5
        200    < ack 101
               > ack 0 probe next 15259 end 103 > delta 101 [5,1000001] end 103 probe
    "

    fn sync_completes_only_at_the_moved_end(new_link) "
        0      request stream end                > sync probe end 0
        200    < sync end 1                      = former life
               < delta 0 end 2                   = not synced
               < delta 1 end 2                   = synced
    "

    fn digest_replaces_a_suspects_queue_at_the_byte_limit(measured) "
        0      send 100                          > delta 100
        1210                                     > delta 100 probe
               push [20000000,20000000]
               refuse 5                          > ack 0 una 101 probe = unacked 0
    "

    fn digest_replaces_the_queue_of_a_slow_neighbour(measured) "
        0      push [20000000,20000000]
               refuse 5                          > sync probe = unacked 0; not suspect
    "

    fn backlog_is_exempt_from_queue_limits_until_acked(measured) "
        0      < sync end 0
               queue [40000000]
               > ack 0 probe next 610352 > delta 100 [40000000] probe
               send 5
        200    < ack 101                         > delta 101 [5]
        400    < ack 102
               push 40000000; refuse 6           > sync probe
    "
}

#[test]
fn digest_replaces_the_queue_at_the_item_limit() {
    limited(Limit::QueueItems, 2).play("0 push 0-16385\nrefuse 5 > sync probe");
}

#[test]
fn full_window_is_acked_immediately() {
    limited(Limit::WindowItems, 2).play("0 < delta 0\n< delta 1 > ack 2");
}

#[test]
fn redundancy_respects_the_byte_limit() {
    limited(Limit::RedundantBytes, 16).play(
        "
        0      send 100                          > delta 100
        200    < ack 100 missing 100             > delta 100
               send 101                          > delta 100-101
               send 102                          > delta 102
        ",
    );
}

/// A 1 MB item addressed to a single node.
#[derive(Clone, Debug, PartialEq)]
struct Part;

impl Item for Part {
    const WHAT: &'static str = "nothing";

    fn write(&self, _: &mut Vec<u8>) {}

    fn read(_: &crate::json::Json<'_>) -> Option<Part> {
        None
    }

    fn route(&self) -> crate::item::Route {
        crate::item::Route::To(1)
    }

    fn weight(&self) -> usize {
        1 << 20
    }
}

#[test]
fn queue_holds_two_windows_of_bytes() {
    let mut link = Link::new(2, ACK_DELAY);
    assert_eq!((0..100).take_while(|_| link.push(Part)).count(), 32);
}

#[test]
fn items_awaiting_a_digest_respect_the_byte_limit() {
    let ids = ["n0", "n1"].map(String::from);
    let now = Instant::ZERO;
    let mut gossip =
        crate::gossip::Gossip::new(&Default::default(), Default::default(), now, "n0", &ids)
            .unwrap();
    gossip.restart(now, 2, true);
    (0..20).for_each(|_| gossip.spread(now, &Part, None));
    gossip.queue_missing_items(now, 0, Vec::new());
    let unacked = gossip.links().map(|(_, link)| link.unacked());
    assert_eq!(unacked.sum::<usize>(), 8);
}

#[test]
fn a_gap_in_the_incoming_stream_widens_the_window() {
    let window_after = |offset| {
        let script = format!(
            "0     send 100                          > delta 100
             195   < delta {offset}
             200   < ack 101 echo 0                  = trip 200"
        );
        measured().play(&script).link.window_bytes()
    };
    assert_eq!((window_after(0), window_after(1)), (64 << 10, 192 << 10));
}
