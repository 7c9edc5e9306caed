//! Lost items, timeouts and probes.

use super::*;

scripts! {
    fn only_missing_items_are_retransmitted(measured) "
        0      send 100                          > delta 100
               send 101                          > delta 101
               send 102                          > delta 102
               send 103                          > delta 103
               send 104                          > delta 104
        200    < ack 101 missing 101,103         > delta 101 > delta 103
               = retransmitted 2
    "

    fn an_overdue_ping_does_not_drop_a_long_queue(measured) "
        0      ping                              > ack 0 probe
        210                                      > ack 0 probe = suspect
        250    send 100-2099
        300    < ack 100 echo 210                > delta 100-2099 = healthy; trip 90
    "

    fn an_overdue_ping_drops_a_queue_that_exceeds_the_window(measured) "
        0      ping                              > ack 0 probe
        210                                      > ack 0 probe = suspect
        250    push 100-16483
               refuse 16484                      > ack 0 probe
    "

    fn deltas_repeat_in_flight_items_after_a_loss(after_loss) "
        500    send 101-102                      > delta 101-102
        700    send 103                          > delta 101-103
        800    < ack 103
        900    send 104                          > delta 103-104
               = retransmitted 1    # Redundancy does not count.
    "

    fn gap_report_is_ignored_right_after_a_redundant_copy(after_loss) "
        500    send 101                          > delta 101
        700    send 102                          > delta 101-102
        710    < ack 101 missing 101
        900    < ack 101 missing 101             > delta 101-102
    "

    fn redundancy_respects_the_item_limit(after_loss) "
        500    send 101                          > delta 101
        700    send 102-356                      > delta 101-356
        750    send 357                          > delta 357
    "

    fn on_a_jittery_link_deltas_and_acks_repeat_the_items_in_flight(measured) "
        0      send 100                          > delta 100
        400    < ack 101 echo 0                  = trip 400
               send 101                          > delta 101
        410    send 102                          > delta 101-102
        420    < delta 0 probe                   > delta 101-102 ack 1
    "

    fn adjacent_lost_flights_are_merged_into_full_segments(measured) "
        0      send 100-499                      > delta 100-499
               send 500-899                      > delta 500-899
               send 900-1299                     > delta 900-1299
        200    < ack 100 missing 100-1299        > delta 100-1299
    "

    fn a_report_within_a_round_trip_of_the_transmission_is_ignored(measured) "
        0      send 100                          > delta 100
        150    < ack 100 missing 100    # The item may still arrive.
    "

    fn unaddressed_segment_reveals_a_lost_first_flight(new_link) "
        0      send 0                            > delta 0
        251    < delta 0 peer 0                  > delta 0 ack 1
    "

    fn two_reports_within_a_round_trip_cause_one_retransmission(measured) "
        0      send 100-101                      > delta 100-101
        200    < ack 100 missing 100             > delta 100-101
        300    < ack 100 missing 100
        400    < ack 100 missing 100             > delta 100-101
    "

    fn overdue_ack_marks_the_first_flight_lost(measured) "
        0      send 100                          > delta 100
        100    send 101                          > delta 101
        210    < delta 0    # The ack may still arrive.
        211    < delta 1                         > delta 100 ack 2 ts 211
    "

    fn dropped_retransmission_is_retried(measured) "
        0      send 100                          > delta 100
        210    < ack 100
        211    < ack 100                         > delta 100
        421    < ack 100
        422    < ack 100                         > delta 100
    "

    fn late_ack_still_counts_after_a_retransmission(new_link) "
        0      send 0-1028                       > delta 0-1028
        2250                                     > ack 0 probe
               < ack 1029                        = healthy; quiet
    "

    fn link_is_suspect_after_round_trip_plus_ack_delay(measured) "
        0      send 100-101                      > delta 100-101 = timer 1210
        1209                                     = not suspect
        1210                                     > delta 100-101 probe = suspect
    "

    fn the_first_timeout_assumes_a_round_trip_of_one_second(new_link) "
        0      send 0                            > delta 0 = timer 2250
    "

    fn new_ack_restarts_the_retransmission_timer(measured) "
        0      send 100-101                      > delta 100-101
        200    < ack 101                         = timer 1410
        300    < ack 102                         = no timer
    "

    fn suspect_link_sends_queued_items_only_in_probes(measured) "
        0      send 100                          > delta 100
        1210                                     > delta 100 probe
        1300   send 101
        3630                                     > delta 100-101 probe
    "

    fn new_ack_heals_a_suspect_link_and_flushes_it(new_link) "
        0      send 0-99; push 100-3072          > delta 0-99
        2250                                     > delta 0-1023 probe
        2450   < ack 1024                        > delta 1024-3072 = healthy
    "

    fn duplicate_ack_leaves_a_link_suspect(measured) "
        0      send 100                          > delta 100
        1210                                     > delta 100 probe
        1300   < ack 100                         = suspect    # The neighbour may not receive anything.
    "

    fn active_suspect_is_probed_at_most_once_per_round_trip(measured) "
        0      send 100                          > delta 100
        100    probe if suspect    # A healthy link has nothing to probe.
        1210                                     > delta 100 probe
        1500   < ack 100                         > delta 100 probe
        1510   probe if suspect                  = timer 1710
        1710                                     > delta 100 probe
    "

    /// Answering a probe with a probe would loop forever.
    fn probe_is_acked_immediately(new_link) "
        0      < delta 0 probe                   > ack 1
    "

    fn a_link_without_unacknowledged_items_has_no_timer(measured) "
        0                                        = no timer; quiet
    "

    fn large_items_are_split_on_send_and_on_retransmit(fast) "
        0      send [1000000,1000000,5,3000000,7]
               > delta 100 [1000000,1000000] > delta 102 [5,3000000] > delta 104 [7]
        1000   < ack 100 missing 100-104
               > delta 100 [1000000,1000000] > delta 102 [5,3000000] > delta 104 [7]
    "
}

#[test]
fn redundancy_stops_a_while_after_the_last_loss() {
    let mut script = "500 send 101 > delta 101".to_owned();
    for item in 102..101 + REDUNDANT_DELTAS {
        script += &format!("\nsend {item} > delta {}-{item}\n< ack {item}", item - 1);
    }
    after_loss().play(&(script + "\nsend 165 > delta 165"));
}

#[test]
fn probes_back_off_to_the_cap_and_never_stop() {
    let mut script = "0 send 100 > delta 100".to_owned();
    let mut now = 0;
    for pause in [1210, 2420].into_iter().chain([3000; 200]) {
        now += pause;
        script += &format!("\n{now} > delta 100 probe = suspect");
    }
    measured().play(&script);
}

#[test]
fn items_left_out_of_a_probe_keep_their_age() {
    let script = "
        0      send 100-102                      > delta 100-102
        100    send 103-105                      > delta 103-105
        1210                                     > delta 100-103 probe
        # The probe was sent less than a round trip ago, the rest of the flight earlier.
        1400   < ack 104                         > delta 104-105 = healthy
    ";
    limited(Limit::SegmentItems, 4).play(script);
}
