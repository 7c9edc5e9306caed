//! `star.py` on the real clock. The lesson's programs have their own tests.

use crate::*;

#[test]
fn python_star_loses_no_values_in_a_partition() {
    if require("python3") {
        let dir = empty_dir("star-python");
        write_program(&dir.join("star.py"), include_str!("../../src/star.py"));
        let args = "test -w broadcast --node-count 4 --rate 20 --time-limit 4 --latency 10 \
                    --nemesis partition --nemesis-interval 1 --quiet 4 --bin ./star.py";
        let stdout = run_command(0, testbed(&dir, args)).stdout;
        stdout.assert_contains_all(&["\nPASS: no values lost", " dropped"]);
    }
}

#[test]
fn python_star_survives_odd_requests() {
    if require("python3") {
        let without_msg_id = r#"{"src":"c1","dest":"n1","body":{"type":"broadcast","message":7}}"#;
        let (unknown, read) = (request(2, r#""type":"fly""#), read_request(3));
        let input = format!("{}{without_msg_id}\n{unknown}{read}", init("n1"));
        let mut python = Command::new("python3");
        python.args(["-c", include_str!("../../src/star.py")]);
        let stdout = run_with_input(python, input).stdout;
        stdout.assert_contains(r#""in_reply_to":2,"type":"error","code":10"#);
        stdout.assert_contains(r#""messages":[7]"#);
    }
}
