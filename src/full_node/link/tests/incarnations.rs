//! Restarts, digests, pings, and rejected segments.

use super::*;

scripts! {
    fn first_segment_sets_the_peer_epoch(new_link) "
        0      < delta 0 peer 0                  = received 1
        1000                                     > ack 1 epoch 2 peer 700 probe
    "

    fn segment_for_an_old_incarnation_delivers_only_its_items(measured) "
        0      send 100-102                      > delta 100-102
        200    < delta 0 peer 1 ack 102 missing 101
               > ack 1 epoch 2 peer 700 una 100  = former life
    "

    fn first_segment_for_an_old_incarnation_triggers_a_sync(new_link) "
        0      < delta 812 peer 1 ack 5; refuse 9
               > sync probe una 0 epoch 2 peer 700 = former life; waiting for a digest
    "

    fn peer_restart_drops_the_queue_and_requests_a_digest(measured) "
        0      send 100-102                      > delta 100-102
        200    < delta 0 epoch 701 peer 0 ack 0  > sync peer 701 una 103 ack 1 probe
               = restarted; unacked 0; received 1
        300    < sync offset 1 ack 103           = waiting for a digest
               queue [100,7000]                  > delta 103 [100,7000]
               = not waiting for a digest
    "

    fn a_new_incarnation_joins_the_stream_at_una(new_link) "
        0      < sync una 812 offset 812         = received 812
               < delta 812-813                   = received 814; timer 1000    # No gap.
    "

    /// A neighbour that has only the first 5 items would reject a higher offset.
    fn dropped_queue_consumes_only_sent_offsets(fast) "
        0      send 100-16493                    > delta 100-16483
               hold digests; request digest
        200    < delta 0 ack 105 probe           > ack 1 una 16484
    "

    fn items_wait_for_a_digest_but_not_for_a_stream_end(new_link) "
        0      request stream end                > sync probe end 0
        50     send 7                            > delta 0 [7]
               = timer 1250    # The reply to a digest skips the ack delay.
               request digest; refuse 8          > sync una 1 probe
    "

    fn stream_end_request_stays_open_until_the_end_arrives(new_link) "
        0      request stream end                > sync probe end 0
        # The neighbour has not queued all items yet.
        200    < sync                            = not waiting for a digest
        1250                                     > ack 0 probe = suspect
        1400   < ack 0 echo 1250                 > sync probe end 0 = healthy; trip 150
        1550   < sync end 0                      = synced; quiet
    "

    fn second_stream_end_request_is_ignored_until_synced(new_link) "
        0      request stream end                > sync probe end 0
               request stream end    # The link retries the open request itself.
        200    < sync end 1                      = former life
               request stream end    # The announced item is still arriving.
        300    < delta 0; request stream end     > sync probe end 0 ack 1
    "

    fn requests_the_stream_end_if_the_digest_omits_it(new_link) "
        0      request digest                    > sync probe
        200    < sync; queue 7                   > delta 0 [7]
        1450                                     > delta 0 [7] probe
        1650   < ack 1 echo 1450                 > sync probe end 1 = healthy; trip 200
    "

    fn stream_end_is_requested_again_if_items_never_arrive(new_link) "
        0      request digest                    > sync probe
        200    < sync end 2; queue []            = former life
        2450                                     > ack 0 probe = suspect
        # The end may have come from a late digest.
        2650   < ack 0 echo 2450                 > sync probe end 0 = healthy; trip 200
        2850   < sync end 0                      = synced; quiet
    "

    /// The queue is gone, so without a digest its items would never be sent.
    fn asking_again_for_the_stream_end_keeps_a_digest_request_open(new_link) "
        0      request digest                    > sync probe
        # An old digest arrives again, and the node queues nothing for it.
        100    < sync end 2                      = former life; waiting for a digest
        200    < sync                            > sync probe = waiting for a digest
    "

    fn unaddressed_items_count_towards_the_announced_end(new_link) "
        0      request stream end                > sync probe end 0
        200    < sync end 1                      = former life
        300    < delta 0 peer 0
        1300                                     > ack 1 probe = quiet; not suspect
    "

    fn ack_can_be_elicited_before_the_flush(new_link) "
        0      push 7; elicit ack                > delta 0 [7] probe
               push 8
        10                                       = not suspect
        20     < ack 1 echo 0                    = trip 20; round trip 20
    "

    fn probe_before_sync_holds_the_digest_until_a_reply(new_link) "
        0      probe before sync                 > ack 0 probe
        200    < ack 0 echo 0                    > sync probe = trip 200; healthy
    "

    fn unmeasured_link_is_still_reachable_after_one_timeout(new_link) "
        0      send 0                            > delta 0
        2250                                     > delta 0 probe = suspect; not unreachable
    "

    fn unmeasured_link_is_unreachable_after_one_ping_timeout(new_link) "
        0      send 0                            > delta 0
               ping                              > delta 0 probe
        2249                                     = not unreachable
        2250                                     > delta 0 probe = suspect; unreachable
    "

    fn urgent_ping_needs_one_timeout_even_during_a_routine_one(measured) "
        0      ping routinely                    > ack 0 probe
        100    ping
        210                                      > ack 0 probe = not suspect
        1000                                     > ack 0 probe = suspect; unreachable
    "

    fn items_sent_before_a_ping_do_not_count_as_its_reply(measured) "
        50     ping                              > ack 0 probe
        150    < delta 0 echo 0                  = trip 150
        260                                      > ack 1 probe = unreachable
               < ack 100 echo 260                = trip 0; healthy; not unreachable
    "

    fn a_closed_link_sends_only_acks(measured) "
        0      send 100-102                      > delta 100-102
        100    < delta 5; close
        1100                                     > ack 0 una 103    # A digest will request the missing items.
               = quiet
        5000   < ack 100 probe; close            > ack 0
    "

    fn suspect_link_drops_a_queue_too_long_for_one_probe(measured) "
        0      send 100                          > delta 100
        1210                                     > delta 100 probe = suspect
               push 101-1123                     = unacked 1024
               refuse 1124-5220                  > ack 0 una 101 probe = unacked 0
        2000   < ack 101 echo 1210               > sync probe = healthy; trip 790
    "

    fn only_a_sync_request_gets_a_digest_in_reply(measured) "
        0      < sync
               < sync probe                      > sync end 100
    "

    /// The neighbour does the same thing simultaneously, so the link receives what it sent.
    fn simultaneous_digest_requests_sync_both_ends(new_link) "
        0      request digest                    > sync probe
               < sync peer 0 probe; queue []     > sync probe end 0
               < sync probe end 0                > sync end 0 = synced
               < sync end 0                      = quiet
    "

    fn a_link_is_synced_when_all_announced_items_have_arrived(new_link) "
        0      request stream end                > sync probe end 0
        5      < sync una 812 offset 812 end 814 = former life; not synced
        9      < delta 812                       = not synced
               < delta 813                       = synced
    "

    fn invalid_segment_is_rejected_and_changes_nothing(new_link) "
        0      send 0-1                          > delta 0-1
        5      < delta 0 ack 1
        10     < ack 3 offset 1
               = refused: ack 3, but only items below offset 2 have been sent
               < delta 16385
               = refused: items from offset 16385 up to 16386, outside the window of 16384 items starting at 0
               < delta 4-5 una 5
               = refused: items from offset 4 up to 6, outside the window of 16384 items starting at 5
               < delta 18446744073709551615
               = refused: items from offset 18446744073709551615 up to 18446744073709551615, outside the window of 16384 items starting at 0
    "
}

const RESTART: &str = "0 < sync epoch 701 peer 0 ack 0 > sync una 100 probe = restarted\n";

#[test]
fn stale_segments_trigger_one_ack_and_nothing_else() {
    let mut before = measured().play(RESTART).link;
    let stale = "< delta 0 epoch 700; < sync epoch 700
        > ack 0 peer 701 = stale: 700 is below 701; stale: 700 is below 701";
    before.stats.acks += 1;
    assert_eq!(measured().play(&(RESTART.to_owned() + stale)).link, before);
}

#[test]
fn raised_epoch_is_higher_and_differs_between_incarnations() {
    assert_eq!(epoch_above(7, 7), None);
    assert_eq!(epoch_above(7, 3), None);
    assert_eq!(epoch_above(7, 8), Some(16));
    assert_ne!(epoch_above(6, 8), epoch_above(7, 8));
    assert_eq!(epoch_above(7, MAX_EPOCH - 8), Some(MAX_EPOCH));
    let none = epoch_above(7, MAX_EPOCH - 7);
    assert_eq!(none, None, "an epoch should not exceed MAX_EPOCH");
    assert_eq!(epoch_above(7, u64::MAX), None);
}

#[test]
fn restart_keeps_only_the_round_trip_and_counters() {
    let mut old = measured().play("0 send 0-2 > delta 100 [0,1,2]").link;
    let expected = Link {
        round_trip: old.round_trip.clone(),
        stats: old.stats,
        ..Link::new(3, ACK_DELAY)
    };
    old.restart(3);
    assert_eq!(old, expected);
}

#[test]
fn digest_is_retried_only_after_a_probe_is_acked() {
    let mut script = "0 request digest > sync probe\n1250 > ack 0 probe".to_owned();
    let mut now = 1250;
    for pause in [2500].into_iter().chain([3000; 19]) {
        now += pause;
        script += &format!("\n{now} > ack 0 probe");
    }
    script += "\n< ack 0    # It does not echo the probe.";
    script += &format!("\n< ack 0 echo {now} > sync probe = trip 0; healthy");
    new_link().play(&script);
}
