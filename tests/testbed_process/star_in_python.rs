//! `star.py` on the real clock. The lesson's programs have their own tests.

use std::process::Command;

use crate::processes::{
    empty_dir, init, request, require, run_with_input, testbed, text, write_program,
};
use crate::run_command;
use crate::text::Text;

#[test]
fn python_star_loses_no_values_in_a_partition() {
    if require("python3", "the test of star.py") {
        let dir = empty_dir("star-python");
        write_program(&dir.join("star.py"), include_str!("../../src/star.py"));
        let args = "test -w broadcast --node-count 4 --rate 20 --time-limit 4 --latency 10 \
                    --nemesis partition --nemesis-interval 1 --bin ./star.py";
        let (stdout, _) = run_command(0, testbed(&dir, args));
        stdout.assert_contains("\nPASS: no values lost");
        assert!(
            stdout.contains(" dropped"),
            "the partition should drop messages: {stdout}"
        );
    }
}

#[test]
fn python_star_survives_odd_requests() {
    if require("python3", "the test of star.py") {
        let without_msg_id = r#"{"src":"c1","dest":"n1","body":{"type":"broadcast","message":7}}"#;
        let (unknown, read) = (
            request(2, r#""type":"fly""#),
            request(3, r#""type":"read""#),
        );
        let input = format!("{}{without_msg_id}\n{unknown}{read}", init("n1"));
        let mut python = Command::new("python3");
        python.args(["-c", include_str!("../../src/star.py")]);
        let output = run_with_input(&mut python, input.as_bytes());
        let stdout = text(&output.stdout);
        let error = r#""in_reply_to": 2, "type": "error", "code": 10"#;
        stdout.assert_contains(error);
        stdout.assert_contains(r#""messages": [7]"#);
    }
}
