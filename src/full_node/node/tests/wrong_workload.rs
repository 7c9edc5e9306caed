//! Sends each workload's requests to nodes running every other workload.

use super::*;

/// Requests, each with the workloads that accept it.
const REQUESTS: [(&str, &str); 17] = [
    (r#""generate""#, "unique-ids"),
    (r#""broadcast","message":1"#, "broadcast"),
    (r#""topology","topology":{}"#, "broadcast"),
    (r#""read""#, "broadcast, g-set, g-counter or pn-counter"),
    (r#""add","element":1"#, "g-set"),
    (r#""add","delta":1"#, "g-counter or pn-counter"),
    (r#""add","delta":-1"#, "pn-counter"),
    (r#""send","key":"k","msg":1"#, "kafka"),
    (r#""poll","offsets":{}"#, "kafka"),
    (r#""commit_offsets","offsets":{}"#, "kafka"),
    (r#""list_committed_offsets","keys":[]"#, "kafka"),
    (r#""read","key":0"#, "lin-kv"),
    (r#""write","key":0,"value":1"#, "lin-kv"),
    (r#""cas","key":0,"from":1,"to":2"#, "lin-kv"),
    (
        r#""txn","txn":[["r",1,null]]"#,
        "txn-rw-register or txn-list-append",
    ),
    (r#""txn","txn":[["r",1,null],["w",1,2]]"#, "txn-rw-register"),
    (
        r#""txn","txn":[["r",1,null],["append",1,2]]"#,
        "txn-list-append",
    ),
];

#[test]
fn every_workload_replies_to_an_echo_before_init() {
    for (_, workload) in Name::ALL {
        let mut node = build_node(network::config(workload));
        let echo = line("c0", "n3", r#""type":"echo","msg_id":1,"echo":7"#);
        node.handle_line(ms(0), echo.as_bytes());

        let ok = line("n3", "c0", r#""type":"echo_ok","in_reply_to":1,"echo":7"#);
        assert_eq!(take_text(&mut *node).trim_end(), ok);
    }
}

#[test]
fn wrong_workload_error_suggests_the_right_option() {
    for (own, workload) in Name::ALL {
        for (request, intended) in REQUESTS {
            let mut node = build_node(network::config(workload));
            let init = r#""type":"init","node_id":"n0","node_ids":["n0"]"#;
            for body in [init, &format!(r#""msg_id":2,"type":{request}"#)] {
                node.handle_line(ms(0), line("c0", "n0", body).as_bytes());
            }
            let reply = take_text(&mut *node);
            if intended.split([',', ' ']).any(|name| name == own) {
                reply.assert_lacks("--workload");
            } else {
                let hint = format!("needs --workload {intended}, but the node runs {own}: ");
                reply.assert_contains(r#""type":"error""#);
                reply.assert_contains(&hint);
            }
        }
    }
}
