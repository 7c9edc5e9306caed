//! Messages that arrive at an awkward moment. Random runs hit these moments too rarely to rely on.

use super::*;

/// The epoch of [`start_voter`]'s node.
const EPOCH: u64 = 20;

/// Starts n1, one of three `lin-kv` voters, without a journal.
fn start_voter() -> Box<dyn AnyNode> {
    let mut node = build_node(Config {
        workload: Name::LinKv,
        epoch: EPOCH,
        ..Config::default()
    });
    let init = r#""type":"init","node_id":"n1","node_ids":["n0","n1","n2"]"#;
    node.handle_line(ms(0), line("c0", "n1", init).as_bytes());
    node
}

/// While the hub counts as unreachable, the timer for probing other nodes stands still. A late ack
/// without an `echo` revives the hub, but measures nothing, so that timer applies again.
#[test]
fn a_late_ack_from_an_unmeasured_hub_leaves_no_timer_in_the_past() {
    // Retransmissions are rare by then, so some of these acks find the second value overdue.
    for arrival in (90_000..110_000).step_by(500).map(ms) {
        let mut node = node(3, "n1");
        for value in [1, 2] {
            broadcast(&mut node, ms(0), value);
            end_turn(&mut node, ms(0));
        }
        while let Some(now) = node.poll_timeout().filter(|at| *at < arrival) {
            end_turn(&mut node, now);
        }

        receive(&mut node, arrival, "n0", &ack(0, 1));
        end_turn(&mut node, arrival);

        let timeout = node.poll_timeout().unwrap();
        assert!(
            timeout > arrival,
            "after an ack at {arrival:?}, the timer should be later, but is at {timeout:?}"
        );
    }
}

/// Such a packet could bring the founding entry to a disk that has replaced a founder's.
#[test]
fn a_voter_without_a_cluster_id_drops_its_predecessors_packets() {
    let replies_to_check = |peer: u64| {
        let mut node = start_voter();
        let ack = format!(r#""type":"ack","epoch":17,"peer":{EPOCH},"offset":0,"ack":0"#);
        let check = r#"{"from":0,"to":1,"epoch":17,"number":1,"hello":true,"log":[0,0,0]}"#;
        let delta = format!(
            r#""type":"delta","epoch":17,"peer":{peer},"offset":0,"values":[{check}],"ack":0,"w":8"#
        );

        // The ack opens the link, so that a reply would not have to wait for a digest.
        node.handle_line(ms(0), line("n0", "n1", &ack).as_bytes());
        node.handle_line(ms(0), line("n0", "n1", &delta).as_bytes());

        let mut out = String::new();
        for millis in (0..500).step_by(10) {
            node.end_turn(ms(millis));
            out += &take_text(&mut *node);
        }
        out.contains(r#""complete":true"#)
    };

    assert!(replies_to_check(EPOCH));
    assert!(replies_to_check(0), "0 names no incarnation");
    assert!(!replies_to_check(EPOCH - 1));
}

/// A node without a journal rebuilds its workload at the very end of the turn.
#[test]
fn a_change_of_clusters_leaves_no_timer_in_the_past() {
    let mut node = start_voter();

    // The node adopts the first ID. The second starts a census, and wins it.
    for (millis, id) in [(10, 1), (20, 2), (30, 2)] {
        let census = format!(
            r#""type":"census","cluster":"{id:012}","lists":[3],"vote":true,"asks":1,"answers":20000"#
        );
        for voter in ["n0", "n2"] {
            node.handle_line(ms(millis), line(voter, "n1", &census).as_bytes());
        }
        node.end_turn(ms(millis));
        while node.poll_transmit(&mut Vec::new()) {}
    }

    let error = take_error(&mut *node).unwrap().to_string();
    assert!(error.contains("event=cluster-changed"), "{error}");
    assert!(node.poll_timeout().unwrap() > ms(30));
}
