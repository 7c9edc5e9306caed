//! Checks that a report's address restores what the report showed.

use crate::page::Page;
use crate::play::write_node;
use crate::processes::quote;

/// An expression for what the reader sees.
const VIEW: &str = "JSON.stringify([
  document.body.className.split(' ').sort(),
  ['captionat', 'captiontext', 'event', 'clock', 'picked'].map(id => $(id).textContent),
  ['value', 'node', 'span'].map(id => $(id).value),
])";

/// Runs `actions`, opens the resulting address afresh, and checks that it shows the same.
fn check_shared(page: &mut Page, what: &str, actions: &str) {
    // Only a reader's input makes the page write its address.
    page.press("x");
    let view = page.eval(&format!(
        "(async () => {{
           history.replaceState(null, '', '#');
           {actions};
           await drawn();
           await until(() => location.hash);
           return {VIEW};
         }})()"
    ));

    page.eval("window.isOld = true");
    let url = page.eval("location.href.replace(/(\\?.*)?#/, `?${Date.now()}#`)");
    page.visit(url.as_str().unwrap());
    page.check(
        what,
        &format!(
            "until(() => !window.isOld && window.hubcast).then(drawn)
               .then(() => {VIEW} === {view} || [location.hash, {VIEW}, {view}])"
        ),
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_shared_address_opens_on_the_same_caption() {
    let page = &mut Page::start();
    let run = "partition --virtual --node-count 5 --time-limit 6 --nemesis-interval 1";
    page.open("shared", run);

    check_shared(page, "a trace's first step", "choose('value', 42)");
    for step in 2..=5 {
        check_shared(page, &format!("its step {step}"), "$('next').click()");
    }
    let to_end = "for (let k = 0; k < 50; k++) $('next').click()";
    check_shared(page, "its conclusion", to_end);
    check_shared(page, "a node beside a trace", "choose('node', 3)");

    let to_batch = "$('clear').click(); hubcast.seek(2e6); $('next').click()";
    check_shared(page, "a decision", to_batch);
    for _ in 0..4 {
        check_shared(page, "one of a moment's events", "$('step').click()");
    }
    check_shared(page, "the diagram's window", "choose('span', 5e5)");
    check_shared(page, "a presentation", "$('present').click()");
    page.check_console();
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_shared_address_replaces_the_trace_of_a_failed_run() {
    let page = &mut Page::start();
    let flood = quote(env!("CARGO_BIN_EXE_flood"));
    let run = "partition --virtual --node-count 5 --time-limit 4 --nemesis-interval 1 --bin";
    page.open_failed("shared-failure", &format!("{run} {flood}"));
    check_shared(page, "a closed trace stays closed", "$('clear').click()");

    page.check(
        "an address with wrong numbers still leads to its moment",
        "const picks = 'step=999&node=99&message=1e9&request=-4&details=constructor';
         follow(`#t=1&value=0&${picks}&event=0&decision=99999&window=7`).then(() =>
           hubcast.time === 1e6 && hubcast.state.item === 0 && $('span').value === '2000000')",
    );

    let run = "workload echo --node-count 1 --time-limit 1 --rate 20 --bin";
    let node = write_node("silent.py", SILENT_NODE);
    page.open_failed("shared-silence", &format!("{run} {node}"));
    check_shared(
        page,
        "a trace that is not about a value",
        "$('clear').click(); all('#problems b button')[0].click(); $('next').click()",
    );
    page.check(
        "it has no value",
        "hubcast.state.story !== null && !$('value').value",
    );
    page.check_console();
}

/// Replies only to `init`.
const SILENT_NODE: &str = r#"#!/usr/bin/env python3
import json, sys
init = json.loads(sys.stdin.readline())
body = {"type": "init_ok", "in_reply_to": init["body"]["msg_id"]}
print(json.dumps({"src": init["dest"], "dest": init["src"], "body": body}), flush=True)
sys.stdin.read()
"#;
