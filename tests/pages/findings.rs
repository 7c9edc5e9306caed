//! Checks that a report's counts add up, and how it shows the terminal's findings.

use std::fs;

use crate::page::{DIR, LAPTOP, Page};
use crate::play::write_node;
use crate::processes::quote;

/// Opens the report of a run in which `flood` fails.
fn open_flood(page: &mut Page, name: &str, run: &str) {
    let flood = quote(env!("CARGO_BIN_EXE_flood"));
    page.open_failed(name, &format!("{run} --virtual --seed 1 --bin {flood}"));
}

/// Checks that there are links that match `selector`, and that each selects the value that it names.
fn check_value_links(page: &mut Page, what: &str, selector: &str) {
    page.check_none(
        what,
        &format!(
            r"nonEmpty(all('{selector}')).map(link => {{
                $('clear').click();
                link.click();
                return [link.textContent, hubcast.state.story];
              }}).filter(([text, story]) => text.match(/\d+$/)[0] !== story)"
        ),
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_value_that_a_finding_names_is_a_link() {
    let page = &mut Page::start();
    let run = "partition --node-count 5 --time-limit 4 --nemesis-interval 1";
    open_flood(page, "named-lost", run);
    check_value_links(page, "the verdict links to lost values", "#verdict button");
    check_value_links(page, "a cause links to its value", "#problems b button");
    page.check(
        "the verdict's counts are not links",
        "all('#verdict button').length === 5 || $('verdict').innerHTML",
    );
    page.check(
        "the evidence precedes the table of faults",
        "all('#problems .bad')[0].offsetTop < $('partitions').offsetTop",
    );

    // A finding can quote whatever a node wrote.
    let path = format!("{DIR}/named-lost/target/runs/partition/report.html");
    let report = fs::read_to_string(&path).unwrap();
    fs::write(&path, report.replace("were lost", r"\u003ci>were lost")).unwrap();
    page.navigate(&format!("file://{path}"));
    page.eval("until(() => $('verdict')?.innerHTML.includes('i&gt;'))");
    page.check(
        "markup beside a link stays text",
        "all('#verdict button').length === 5 && $('verdict').textContent.includes('<i>were lost')",
    );

    open_flood(page, "named-late", "efficient --time-limit 2");
    check_value_links(page, "a missed limit links to a value", "#problems button");
    page.check_console();
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_finding_is_shown_in_full_or_not_at_all() {
    let page = &mut Page::start();
    open_flood(page, "many-findings", "efficient --time-limit 2");
    page.eval("$('problems').append(...all('#problems .note').flatMap(note => [1, 2, 3].map(() => note.cloneNode(true))))");
    page.resize(LAPTOP);
    page.eval("until(() => innerHeight === 800).then(drawn)");
    page.save_viewport("many-findings");

    page.check(
        "no finding is cut off",
        "$('findings').scrollHeight <= $('findings').clientHeight + 1",
    );
    page.check(
        "a button counts the findings that are left out",
        "const count = all('#findings .note').filter(note => !note.offsetHeight).length;
         count > 1 && $('morefindings').innerText === `Show ${count} more findings`",
    );
    page.click("morefindings");
    page.check(
        "the button shows them all",
        "$('morefindings').hidden && all('#findings .note').every(note => note.offsetHeight)",
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_parts_of_a_total_add_up_to_it() {
    let page = &mut Page::start();
    for workload in [
        "broadcast",
        "echo",
        "g-counter",
        "lin-kv",
        "txn-list-append",
        "kafka",
    ] {
        let options = "--virtual --node-count 3 --time-limit 3 --nemesis kill --nemesis-interval 1";
        page.open(
            "totals",
            &format!("workload {workload} --bin hubcast {options} --seed 1"),
        );
        page.check_none(
            &format!("{workload}: the operations and the messages add up"),
            r"all('#counts dd').slice(0, 2).map(each => each.textContent).filter(text => {
                const [total, ...parts] = text.replace(/(?<=\d)\s(?=\d)/g, '').match(/\d+/g).map(Number);
                return parts.reduce((sum, part) => sum + part, 0) !== total;
              })",
        );
    }
    page.check(
        "kafka's crashes and commits are explained",
        "/commit_offsets requests.*crash.*replaces a client/.test($('kinds').textContent)",
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_report_has_the_warnings_of_a_passing_run() {
    let page = &mut Page::start();
    page.open(
        "warned",
        "partition --bin hubcast --virtual --node-count 1 --time-limit 2",
    );
    page.check(
        "the report warns that no partition separated any nodes",
        "$('problems').innerText.includes('Warning: no partition separated any nodes')",
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_value_has_a_trace_or_the_report_says_why() {
    let page = &mut Page::start();
    page.open_large("traced", "partition --virtual");
    page.check(
        "the last value has a trace, and the reason for its short stable latency",
        "choose('value', 975);
         hubcast.state.story === '975' && /: 0 ms. Regular reads ended/.test($('picked').textContent)",
    );

    let run =
        "partition --node-count 3 --topology line --rate 2500 --time-limit 3 --nemesis-interval 1";
    open_flood(page, "untraced", run);
    check_lost_values_are_listed(page);
    page.check(
        "a value without a trace has the command for one",
        r"let value = 0;
          do choose('value', ++value); while (hubcast.state.story !== null);
          new RegExp(`no trace.*runs/partition ${value}`).test($('picked').textContent) || $('picked').textContent",
    );
    page.press("t");
    page.check(
        "a presentation says that too",
        "document.body.matches('.talk') && /no trace/.test(document.body.innerText)",
    );
    page.save_viewport("untraced-talk");
}

/// Checks that the folded list has exactly the lost values, in as few ranges as possible.
fn check_lost_values_are_listed(page: &mut Page) {
    page.check(
        "all lost values are listed, as ranges",
        r"const {lost} = JSON.parse($('data').textContent).results;
          const text = all('#problems .ranges')[0]?.textContent ?? '';
          const ranges = text.split(', ').map(range => range.split('\u2013').map(Number));
          const listed = ranges.flatMap(([first, last = first]) =>
            Array.from({length: last - first + 1}, (_, k) => first + k));
          lost.length > 200 && listed.join() === lost.toSorted((a, b) => a - b).join()
            && ranges.every(([first]) => !lost.includes(first - 1)) || [lost.length, text]",
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn all_lost_values_are_listed_as_ranges() {
    let page = &mut Page::start();
    open_flood(page, "ranges", "partition --node-count 9 --topology line");
    check_lost_values_are_listed(page);

    page.eval("all('#problems summary')[0].click()");
    page.save_viewport("ranges");
    check_value_links(page, "a range's ends are links", "#problems .ranges button");
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_latency_chart_counts_the_points_that_it_leaves_out() {
    let page = &mut Page::start();
    open_flood(page, "crowded-chart", "efficient --time-limit 2");
    page.check(
        "a short run has all",
        "!/no room/.test($('charts').textContent)",
    );

    // A run with too many values for the chart would take long.
    let count = page.eval_number("JSON.parse($('data').textContent).stable.length");
    let [few, many] = [count, count + 123.0].map(|count| format!(r#""stable_count":{count},"#));
    let path = format!("{DIR}/crowded-chart/target/runs/efficient/report.html");
    let report = fs::read_to_string(&path).unwrap();
    fs::write(&path, report.replace(&few, &many)).unwrap();
    page.visit(&format!("file://{path}"));
    page.check(
        "a long run says how many it lacks",
        "$('charts').textContent.includes('The chart has no room for 123 of the values.')",
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_nodes_own_count_is_shown_as_it_was_sent() {
    let page = &mut Page::start();
    let node = write_node("counting.py", COUNTING_NODE);
    let run = "workload broadcast --node-count 1 --time-limit 1 --rate 20 --quiet 0";
    page.open_failed("counting", &format!("{run} --bin {node}"));
    page.check_none(
        "no reply has a list",
        "hubcast.seek(0);
         const texts = Array.from({length: 30}, () => ($('step').click(), $('json').textContent));
         nonEmpty(texts.filter(text => text.includes('read_ok'))).filter(text => !text.includes('\"count\":3'))",
    );
}

const COUNTING_NODE: &str = r#"#!/usr/bin/env python3
import json, sys
for message in map(json.loads, sys.stdin):
    kind, id = message["body"]["type"], message["body"]["msg_id"]
    body = {"type": kind + "_ok", "in_reply_to": id, **({"count": 3} if kind == "read" else {})}
    reply = {"src": message["dest"], "dest": message["src"], "body": body}
    print(json.dumps(reply, separators=",:"), flush=True)
"#;
