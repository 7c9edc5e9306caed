//! A node that stops reading its stdin is named, and one that is only held up is not.

use crate::*;

/// The report on a counter whose adds call `seq-kv`, and then run `command` in the read loop.
fn report(name: &str, command: &str) -> String {
    let node = shell_node(&format!(
        r#"*seq-kv*) continue ;;
        *'"add"'*)
        echo '{{"src":"n0","dest":"seq-kv","body":{{"type":"read","key":"sum","msg_id":1}}}}'
        {command}
        body='"type":"add_ok"' ;;
        *) body='"type":"read_ok","value":0' ;;"#
    ));

    let options = "--node-count 1 --time-limit 2 --rate 20 --quiet 8 --availability total";
    run_script(1, name, &node, &format!("test -w g-counter {options}")).stdout
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "slow: ./run.sh test-long"]
fn a_node_that_waits_in_its_read_loop_is_said_to_have_stopped() {
    let stdout = report("blocked-reader", "sleep 100");

    stdout.unwrapped().assert_contains_all(&[
        "FAIL: n0 stopped reading stdin at ",
        "after it sent read to seq-kv; seq-kv's reply is among ",
    ]);
    text::assert_verdict_in_view(&stdout, 50);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_slow_node_is_not_said_to_have_stopped_or_to_flood() {
    let stdout = report("slow-reader", "sleep 11").unwrapped();
    stdout.assert_lacks("reading stdin");
    stdout.assert_lacks("flood");
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn a_node_that_gets_no_cpu_is_not_said_to_have_stopped_or_to_flood() {
    let stdout = report("frozen-reader", "kill -STOP $$").unwrapped();
    stdout.assert_lacks("reading stdin");
    stdout.assert_lacks("flood");
}
