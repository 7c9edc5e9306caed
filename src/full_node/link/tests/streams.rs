//! Batches, flow control, acks, and the gaps that a receiver reports.

use super::*;

scripts! {
    fn flush_sends_queued_items_together(new_link) "
        0      push [3,5]
               release; push 8           > delta 0 [3,5]
        1      release                   > delta 2 [8]
    "

    fn only_the_first_segment_addresses_any_incarnation(new_link) "
        0      send 0                    > delta 0 epoch 2 peer 0
        200    < ack 1
        300    send 1                    > delta 1 peer 700
    "

    fn long_queue_fills_segments_and_acks_slide_the_window(fast) "
        0      send 100-16493            > delta 100-16483
        200    < ack 1124                > delta 16484-16493
    "

    fn ack_is_piggybacked_on_the_next_delta(new_link) "
        0      < delta 0-1
        500    send 7                    > delta 0 [7] ack 2 held 500
        1200   # No ack is due any more.
    "

    fn standalone_ack_is_sent_after_the_ack_delay(new_link) "
        0      < delta 0
        600    < delta 1                 = timer 1000    # The first item starts the delay.
        1000                             > ack 2 held 400 probe = quiet    # The link is not measured.
    "

    fn standalone_ack_requests_no_reply_on_a_measured_link(measured) "
        0      < delta 0
        1000                             > ack 1 = quiet
    "

    fn full_segment_is_acked_immediately(new_link) "
        0      < delta 0-1023            > ack 1024
    "

    fn standalone_ack_gets_no_reply(new_link) "
        0      < ack 0                   = quiet
        5000
    "

    fn counts_duplicates_but_acks_them_only_when_probed(new_link) "
        0      < delta 0-1
        1000                             > ack 2 probe
        2000   < delta 0-1               = quiet
        3000   < delta 0-1 probe         > ack 2 = duplicates 2
    "

    fn overlapping_segment_adds_its_new_items(new_link) "
        0      < delta 0-1
        1      < delta 1-2               = received 3; duplicates 0; timer 1000    # No gap.
    "

    fn a_late_ack_does_not_move_una_back(new_link) "
        0      send 0-3                  > delta 0-3
        100    < ack 3
        110    < ack 1                   = una 3; unacked 1
    "

    fn gap_is_reported_after_the_reordering_window_with_backoff(measured) "
        0      < delta 1
        10                               > ack 0 missing 0
        220                              > ack 0 missing 0
        640                              > ack 0 missing 0
    "

    fn gap_filled_within_the_reordering_window_is_not_reported(measured) "
        0      < delta 1
        9      < delta 0
        500                              = received 2; holes 0
    "

    fn delta_reports_several_gaps(measured) "
        0      < delta 1; < delta 2; < delta 5; < delta 7
        10     send 100                  > delta 100 missing 0,3-4,6
    "

    fn ack_with_a_higher_offset_reveals_a_gap(measured) "
        0      < ack 100 offset 3
        10                               > ack 0 missing 0-2
    "

    fn advancing_una_closes_gaps_and_triggers_an_ack(measured) "
        0      < delta 1
        10                               > ack 0 missing 0
        20     < ack 100 una 1           > ack 2
        1100   < delta 3 una 1
        1110                             > ack 2 missing 2
        1120   < sync una 3              > ack 4 = quiet
    "

    fn each_segment_carries_una(after_loss) "
        500    send 101-102              > delta 101-102 una 101
        600    < ack 102
        700    send 103                  > delta 102-103 una 102    # It repeats an item in flight.
        800    < ack 102 probe           > ack 0 una 102 offset 104
    "
}
