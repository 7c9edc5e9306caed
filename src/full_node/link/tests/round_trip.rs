//! Timestamps and round-trip samples.

use super::*;

scripts! {
    fn deltas_carry_timestamps_but_standalone_acks_do_not(new_link) "
        7      send 0                            > delta 0 ts 7
        8      < delta 0 ack 1 ts 42 probe       > ack 1 echo 42
    "

    fn last_timestamp_is_echoed_once_with_its_hold_time(new_link) "
        0      < delta 2 ts 900
        20     < delta 0 ts 100
        30     send 0                            > delta 0 ack 1 echo 100 held 10
        40     send 1                            > delta 1
    "

    fn retransmission_gives_a_valid_sample(new_link) "
        0      send 0                            > delta 0
        2250                                     > delta 0 probe ts 2250
        2450   < ack 1 echo 2250                 = healthy; trip 200; round trip 200
    "

    fn long_first_sample_on_a_suspect_link_needs_confirming(new_link) "
        0      send 0                            > delta 0
        2250                                     > delta 0 probe
        2300   < ack 1 echo 0                    > ack 0 probe = healthy; trip 2300; not measured
        4600   < ack 1 echo 2300                 = trip 2300; round trip 2300
    "

    fn two_echoes_of_one_outage_do_not_confirm_each_other(new_link) "
        0      send 0                            > delta 0
        2250                                     > delta 0 probe
        2300   < ack 1 echo 0                    > ack 0 probe = healthy; trip 2300; not measured
        2301   < ack 1 echo 0                    = not measured
        2500   < ack 1 echo 2300                 = trip 200; round trip 200
    "

    fn slow_network_is_measured_by_the_first_trip_that_starts_afresh(new_link) "
        0      send 0                            > delta 0
        2250                                     > delta 0 probe
        2300   < ack 1 echo 0                    > ack 0 probe = healthy; trip 2300; not measured
        4550   < ack 1 echo 2250                 = not measured
        4600   < ack 1 echo 2300                 = trip 2300; round trip 2300
    "

    fn late_echo_needs_confirming_even_without_a_timer(new_link) "
        0      request echo                      > ack 0 probe
        9000   < ack 0 echo 0                    > ack 0 probe = trip 9000; not measured
        18000  < ack 0 echo 9000                 = trip 9000; round trip 9000
    "

    fn slow_echo_without_a_timer_counts_at_once(new_link) "
        0      request echo                      > ack 0 probe
        4000   < ack 0 echo 0                    = trip 4000; round trip 4000
    "

    fn second_crash_does_not_confirm_the_first(new_link) "
        0      request echo                      > ack 0 probe
        9000   < ack 0 echo 0                    > ack 0 probe = trip 9000; not measured
        18000  < ack 0 epoch 701                 > sync probe = restarted
        18001  < ack 0 echo 9000                 > ack 0 probe = trip 9001; not measured
    "

    fn first_sample_spanning_a_timeout_needs_confirming(new_link) "
        0      send 0                            > delta 0
        2250                                     > delta 0 probe
        2300   < ack 1                           = healthy
        2301   < ack 1 echo 0                    > ack 0 probe = trip 2301; not measured
    "

    fn hold_time_is_subtracted_from_the_sample(new_link) "
        0      send 0                            > delta 0
        900    < ack 1 echo 0 held 700           = trip 200; round trip 200
    "

    fn timestamp_is_not_echoed_to_the_next_incarnation(measured) "
        0      < delta 0 ts 42; < sync epoch 701 ack 0; queue 7
               > sync probe end 101 > delta 100 [7] = restarted
    "

    fn unmeasured_link_retransmits_after_250_ms(new_link) "
        0      send 0                            > delta 0
        250    < ack 0
        251    < ack 0                           > delta 0
        2000                                     = not unreachable
    "

    fn a_sync_request_samples_the_round_trip(new_link) "
        0      request stream end                > sync probe end 0
        200    < sync echo 0                     = trip 200; round trip 200
    "

    fn reply_after_an_overdue_timer_gives_no_sample(new_link) "
        0      send 0                            > delta 0
               stop
        5250   < ack 1 echo 0                    = not measured
    "
}

#[test]
fn another_links_outage_confirms_no_sample() {
    let mut other = crate::link::RoundTrip::default();
    other.sample(Duration::from_secs(9), true);

    let mut seeded = new_link();
    seeded.link.set_round_trip_estimate(&other);
    seeded.play("9000 < ack 0 echo 0 > ack 0 probe = trip 9000; not measured");
}

#[test]
fn an_invalid_echo_gives_no_sample() {
    let script = "
        300    < ack 100 echo 0 peer 1           > ack 0 = former life
               < ack 100 echo 301
               < ack 100 echo 18446744073709551615
               < ack 100 echo 0 held 301
               < ack 100 echo 0 held 18446744073709551615
               < ack 100 held 18446744073709551615
    ";
    let link = measured().play(script).link;
    assert_eq!(link.round_trip, measured().link.round_trip);
}

#[test]
fn replies_during_a_pause_give_at_most_one_sample() {
    let none = measured().link.round_trip;
    let mut once = none.clone();
    once.sample(Duration::from_millis(900), false);
    for (resumed_at, effect, expected) in [(900, "= trip 900", once), (9000, "", none)] {
        let mut script = String::new();
        let mut replies = Vec::new();
        for time in 0..20 {
            script += &format!("{time} send {0} > delta {0}\n", 100 + time);
            replies.push(format!("< ack {} echo {time}", 101 + time));
        }
        script += &format!("stop\n{resumed_at} {} {effect}", replies.join("; "));
        let link = measured().play(&script).link;
        assert_eq!(
            link.round_trip, expected,
            "wrong round trip after resuming at {resumed_at} ms"
        );
    }
}
