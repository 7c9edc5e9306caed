//! `testbed play` in a browser: a user sends values, drops messages and kills a node.

use std::fs;
use std::process::Command;

use crate::page::{DIR, NARROW, Page, WIDE};
use crate::processes::{self, Server, quote, write_program};

/// A testbed command that runs in the screenshot directory.
fn testbed(args: &str) -> Command {
    processes::testbed(DIR.as_ref(), args)
}

/// Writes an executable into the screenshot directory, and returns its quoted path.
pub fn write_node(name: &str, source: &str) -> String {
    let path = format!("{DIR}/{name}");
    write_program(path.as_ref(), source);
    quote(path)
}

/// Writes a story into the screenshot directory, and returns its quoted path.
pub fn write_story(name: &str, story: &str) -> String {
    let path = format!("{DIR}/{name}.story");
    fs::write(&path, story).unwrap();
    quote(path)
}

/// Starts `play` and opens the playground.
pub fn open_session(page: &mut Page, args: &str) -> Server {
    open_server(page, testbed(&format!("play {args}")))
}

/// Runs a command that starts `play`, and opens the playground.
pub fn open_server(page: &mut Page, command: Command) -> Server {
    let server = Server::start(command);
    page.navigate(&format!("http://{}/", server.address));
    page.eval("until(() => $('node-0'))");
    server
}

/// Leaves the page before the server stops. Otherwise its polls would fail, and the errors would
/// count against the next page.
pub fn close_session(page: &mut Page, _server: Server) {
    page.navigate("about:blank");
    page.eval("until(() => location.href === 'about:blank')");
    page.check_console();
}

/// Checks that `trace` reaches this verdict on the playground's story.
fn check_saved_story(page: &mut Page, name: &str, args: &str, verdict: &str) {
    let story = page.eval("$('story').value");
    let story = story.as_str().unwrap().to_owned() + "expect all\n";
    write_story(name, &story);
    let output = testbed(&format!("trace {name}.story {args}")).output();
    let output = String::from_utf8_lossy_owned(output.unwrap().stdout);
    let what = format!("{name}: trace runs the saved story with the same result");
    let passed = output.contains(verdict);
    let detail = output + &story;
    page.record(&what, passed, if passed { "" } else { &detail });
}

/// Clicks a message that is taking values between two nodes. The page finds and clicks it in one
/// step, because on a busy machine it would move before an external click arrived.
pub fn drop_message(page: &mut Page, from: usize, to: usize) {
    page.eval(&format!(
        "const find = () => run.messages.find(each => each.from === {from} && each.to === {to} && each.end > t
             && each.payload.length && t > each.sent + 0.1 * run.latency && $('message-' + each.id));
         (async () => {{
           while (!find()) await frame();
           const pill = $('message-' + find().id);
           pill.scrollIntoView({{block: 'center', behavior: 'instant'}});
           const box = pill.getBoundingClientRect();
           document.elementFromPoint(box.left + box.width / 2, box.top + box.height / 2)
             .dispatchEvent(new PointerEvent('pointerdown', {{bubbles: true}}));
         }})()"
    ));
}

/// Checks that the page has no horizontal overflow on a phone, and that its buttons can be tapped.
fn check_narrow(page: &mut Page, name: &str) {
    page.resize(NARROW);
    page.check(
        &format!("{name}: nothing overflows at 390 px"),
        "resized(390).then(() => document.documentElement.scrollWidth <= 390 || document.documentElement.scrollWidth)",
    );
    page.check_none(
        &format!("{name}: each node's buttons are on screen and at least 24 px high"),
        "nonEmpty(all('.tool')).map(each => [each.id, each.getBoundingClientRect()])
           .filter(([, box]) => box.height < 24 || box.left < 0 || box.right > 390).map(([id, box]) => [id, box.height])",
    );
    page.save_full_page(name);
    page.resize(WIDE);
}

pub fn reload(page: &mut Page) {
    page.eval("window.isStale = true");
    page.call("Page.reload", "{}");
    page.eval("until(() => !window.isStale && $('node-0'))");
}

/// Reloads the page, and checks that the story and the value 11 on n1 are still there.
fn check_reload(page: &mut Page, name: &str) {
    let before = page.eval("$('story').value");
    reload(page);
    page.check(
        &format!("{name}: a reload keeps the story"),
        &format!("$('story').value === {before} || $('story').value"),
    );
    page.check(
        &format!("{name}: a reload keeps the run"),
        "until(() => valuesOf(1).values.includes(11))",
    );
}

/// Opens the story with this title from the menu, and pauses at the expression `moment`.
pub fn open_example(page: &mut Page, title: &str, moment: &str) {
    page.eval(&format!(
        "choose('examples', all('#examples option').find(each => each.text === '{title}').value);
         changes.then(() => goTo({moment})).then(drawn)"
    ));
}

/// Checks what the playground shows of hubcast's protocol at the selected time.
fn check_protocol(page: &mut Page) {
    page.eval(
        "submit('nodes 5\\n0 cut n4\\n0 broadcast n1 11').then(() => goTo(1085)).then(drawn)",
    );
    page.eval("$('values').querySelector('[data-why]').click(); drawn()");
    page.check(
        "play: 'why?' knows nothing of the future",
        "const text = $('answer').textContent, times = text.match(/\\d+\\.\\d+(?=\\ss)/g);
         /sent it to n4.*the link was cut/.test(text) && times.every(time => time <= 1.085) || text",
    );
    check_reload(page, "play");
    page.check("play: a reload keeps the time on screen", "t === 1085 || t");

    open_example(page, "A batch", "130");
    page.check(
        "play: the hub is marked, and a step tells of its batch",
        "const texts = ['node-0', 'log'].map(id => $(id).textContent);
         /hub/.test(texts[0]) && /n0 .*batch/.test(texts[1]) || texts",
    );
    page.eval("showEvent(run.sentences.findIndex(each => each.message)); drawn()");
    page.click("inspect");
    page.check(
        "play: the headline is a sentence, and a click shows the wire format",
        "const texts = [$('say').textContent, $('wire').textContent];
         texts[0] === 'n1 sends the value 11 to n0: offset 1, ack 4' && JSON.parse(texts[1]).body.values[0] === 11 || texts",
    );
    open_example(page, "The hub dies", "5500");
    page.check(
        "play: the backup hub is marked",
        "all('.role').map(each => each.textContent).join() === 'hub,backup hub,leaf,leaf,leaf'",
    );
    open_example(page, "The leader dies", "3000");
    page.check(
        "play: the steps show the election and the new leader's commit",
        "const text = $('log').textContent;
         /n2 sends a vote in term 1 to n1.*n1 sends .*commit point 5 to n2/.test(text) || text",
    );
    check_narrow(page, "play-log-narrow");
}

/// Sessions with hubcast's built-in nodes.
pub fn check_play(page: &mut Page) {
    page.resize(WIDE);
    let all_arrive = "PASS: all running nodes have all values";
    let session = open_session(page, "--bin hubcast");
    page.check(
        "play: the page says what to do first",
        "until(() => $('say').textContent === 'Click a node to give it a value.')",
    );
    page.click("node-1");
    page.check(
        "play: a click gives a node a value, which travels to all others",
        "until(() => t > 150).then(drawn).then(() => /\\n0 broadcast n1 11\\n/.test($('story').value)
           && all('.message').length > 0 || $('story').value)",
    );
    page.save_viewport("play-value");
    page.check(
        "play: the table says when all nodes have it",
        "until(() => /all, \\d+ ms/.test($('values').textContent))",
    );
    check_saved_story(page, "value", "--bin hubcast", all_arrive);

    page.press("2");
    drop_message(page, 0, 4);
    // None of the remaining checks need to catch a message in flight.
    page.eval("choose('speed', '1')");
    page.check(
        "play: a click loses a message, and hubcast sends the value again",
        "until(() => / lose n0 n4/.test($('story').value)).then(() =>
           until(() => t > 900 && run.values[4].at(-1).values.includes(12) && valuesOf(4).values.includes(12)))",
    );
    check_saved_story(page, "lost", "--bin hubcast", all_arrive);

    page.click("kill-0");
    page.eval("until(() => isDown(0))");
    page.click("node-3");
    page.check(
        "play: the hub is killed, and a value still reaches all leaves",
        "until(() => [1, 2, 3, 4].every(node => valuesOf(node).values.includes(13)))",
    );
    page.save_viewport("play-dead-hub");
    check_saved_story(page, "dead-hub", "--bin hubcast", all_arrive);

    page.eval("choose('linktool', 'cut')");
    page.click("link-3-4");
    page.check(
        "play: a click cuts a link",
        "until(() => / cut n3 n4 both\\n/.test($('story').value) && $('link-3-4').classList.contains('cut'))",
    );
    page.click("link-3-4");
    page.check(
        "play: the next click heals it",
        "until(() => / heal n3 n4\\n/.test($('story').value) && !$('link-3-4').classList.contains('cut'))",
    );
    page.eval("$('undo').click(); until(() => !/heal/.test($('story').value))");
    page.check_none(
        "play: all that can be clicked has a name for screen readers",
        "nonEmpty(all('svg [role=button], button, select, input, textarea')).filter(each =>
           !(each.getAttribute('aria-label') || each.textContent || each.labels?.length || each.title)).map(each => each.outerHTML)",
    );
    page.eval("$('node-2').focus()");
    page.press("Enter");
    page.check(
        "play: Enter presses the button with the focus",
        "until(() => / broadcast n2 14\\n/.test($('story').value))",
    );
    page.check(
        "play: 'why?' names the kill by which a node lost a value",
        "act(() => 'kill n2').then(() => act(() => 'start n2')).then(() => {
           goTo(run.outages.at(-1).t + 1); return drawn(); }).then(() => { $('values').querySelector('[data-why]').click();
           return until(() => $('answer').textContent.includes('.') && $('answer').textContent); }).then(text => /killed/.test(text) || text)",
    );
    page.eval("submit('Nodes\\t3\\nLatency  50\\n0 Broadcast N1 11')");
    page.check(
        "play: a typed story can have capital letters and tabs",
        "until(() => run.nodes === 3).then(() => run.latency === 50 && run.requests.length === 1)",
    );
    page.set_media("dark", "no-preference");
    page.save_viewport("play-dark");
    page.set_media("light", "no-preference");
    check_narrow(page, "play-narrow");
    check_protocol(page);
    close_session(page, session);
}

/// A session with a user's node that sends each value only once.
pub fn check_play_with_user_node(page: &mut Page) {
    let node = write_node("forgetful.py", NODE);
    // Slow enough for this test to click messages on a busy machine.
    let story = write_story("slow", "nodes 5\nlatency 2000\n");
    let session = open_session(page, &format!("--bin {node} --story {story}"));
    page.click("node-2");
    drop_message(page, 2, 0);
    page.check(
        "play: a node that never sends again leaves another without the value",
        "until(() => $('values').querySelector('[data-why]')).then(() => valuesOf(0).values.length === 0)",
    );
    page.check(
        "play: the headline names the missing value",
        "until(isQuiet).then(drawn).then(() => $('say').textContent)
           .then(text => text === 'The nodes are silent, but 11 is missing from n0.' || text)",
    );
    page.eval("window.endBeforeWhy = run.end; $('values').querySelector('[data-why]').click()");
    page.check(
        "play: 'why?' says so",
        "until(() => $('answer').textContent.includes('.') && $('answer').textContent).then(text => /^n2 sent it to n0 at 0\\.\\d+ s, but the network dropped/.test(text) || text)",
    );
    page.check(
        "play: the reads for 'why?' do not end the silence",
        "ask('lines/0/0').then(({next}) => until(() => bookmark.bytes >= next)).then(drawn)
           .then(() => run.end === endBeforeWhy && /^The nodes are silent/.test($('say').textContent) || $('say').textContent)",
    );
    page.check(
        "play: late news of an arrival is no silence",
        "const {end, messages} = run;
         run.end = liveNow() - run.latency - 300;
         run.messages = [{...messages[0], sent: run.end, end: Infinity, fate: ''}];
         const wasQuiet = isQuiet();
         Object.assign(run, {end, messages});
         !wasQuiet",
    );
    page.save_viewport("play-own-node");
    page.check(
        "play: stderr is hidden at first",
        "!/has [0-9]+ values/.test($('log').textContent) || $('log').textContent",
    );
    page.click("stderr");
    page.check(
        "play: the toggle shows stderr, without the lines that only repeat a message",
        "const text = $('log').textContent; /n1: has 1 values/.test(text) && !/Received/.test(text) || text",
    );
    check_reload(page, "play with processes");
    let bin = format!("--bin {node}");
    check_saved_story(page, "forgetful", &bin, "FAIL: n0 is missing 11");

    page.eval("until(() => isFollowing)");
    page.click("node-3");
    page.eval("until(() => $('story').value.includes('n3 12'))");
    page.click("node-3");
    page.check(
        "play: the page shows the traceback of a node that dies, and its line",
        "until(() => /Traceback/.test($('error').textContent) && $('error').textContent)
           .then(text => /ValueError: 13/.test(text) && /at forgetful.py:21/.test(text) || text)",
    );
    page.save_viewport("play-crash");
    write_node("forgetful.py", &NODE.replace("== 13", "== 99"));
    page.click("again");
    page.check(
        "play: the same story runs with the changed program",
        "until(() => valuesOf(1).values.includes(13)).then(() => $('error').textContent === '')",
    );
    page.check(
        "play: the page names the command for the story",
        &format!(
            "$('command').textContent === {:?}",
            format!("testbed trace my.story {bin}")
        ),
    );
    close_session(page, session);
}

/// A session with a user's counter, and the page saved from it.
pub fn check_play_with_user_counter(page: &mut Page) {
    let node = write_node("counter.py", COUNTER);
    let story = write_story("counter", "workload g-counter\nnodes 3\nlatency 2000\n");
    let session = open_session(page, &format!("--bin {node} --story {story}"));
    page.click("node-2");
    drop_message(page, 2, 0);
    page.check(
        "play: a click adds 1 to a counter, and the page shows each node's sum",
        "until(() => $('values').querySelector('[data-why=n0]')).then(() => [0, 1, 2].map(node => valuesOf(node).values[0] ?? 0).join() === '0,1,1')",
    );
    page.check(
        "play: the headline names the wrong sum",
        "until(isQuiet).then(drawn).then(() => $('say').textContent)
           .then(text => text === 'The nodes are silent, but n0 has 0 instead of 1.' || text)",
    );
    page.click("read-1");
    page.check(
        "play: a click reads the sum",
        "until(() => /n1 replies: 1/.test($('log').textContent))",
    );
    page.eval("$('values').querySelector('[data-why]').click()");
    page.check(
        "play: 'why?' says what a node with a wrong sum lacks",
        "until(() => $('answer').textContent.includes('.') && $('answer').textContent).then(text => /^n0's .*read returned 0/.test(text) || text)",
    );
    let verdict = "FAIL: n0 returned 0 instead of 1";
    check_saved_story(page, "own-counter", &format!("--bin {node}"), verdict);
    let saved = page.eval("post('/page', $('story').value).then(({page}) => page)");
    let path = format!("{DIR}/saved-game.html");
    fs::write(&path, saved.as_str().unwrap()).unwrap();
    page.navigate(&format!("file://{path}"));
    page.eval("until(() => location.protocol === 'file:' && $('node-0'))");
    drop(session);
    page.check(
        "play: the saved page shows the game without a server, and says why",
        "goTo(run.end); drawn().then(() => $('values').querySelector('[data-why=n0]').click()).then(drawn)
           .then(() => /^n0's .*read returned 0/.test($('answer').textContent) || $('answer').textContent)",
    );
    page.save_viewport("play-saved");
    page.check_console();
    check_play_with_service(page);
}

/// A session with a counter that uses `seq-kv`, retransmits quickly, and never replies to a read.
fn check_play_with_service(page: &mut Page) {
    let node = write_node("hasty.py", SEQ_KV_COUNTER);
    let session = open_session(page, &format!("--bin {node} -w g-counter"));
    page.click("node-1");
    page.check(
        "play: messages to and from seq-kv are counted",
        "until(() => /seq-kv sends .* to n1/.test($('log').textContent))
           .then(() => $('clock').textContent.endsWith(', 4 messages') || $('clock').textContent)",
    );
    page.check(
        "play: a retransmission within the slow round trip is explained",
        "$('slow').checkVisibility() && /n1 retransmitted.*round trip takes 800 ms/.test($('slow').textContent)",
    );
    page.check(
        "play: unanswered reads are reported",
        "until(() => $('silent').textContent).then(text => /n4 have not answered any read/.test(text) || text)",
    );
    page.check(
        "play: the headline claims nothing about nodes that do not answer",
        "until(isQuiet).then(drawn).then(() => $('say').textContent)
           .then(text => /^The nodes are silent, but n0, .* have not answered any read/.test(text) || text)",
    );
    page.check(
        "play: each node has a link to seq-kv, and unused links between nodes are hidden",
        "const shown = all('.link').filter(each => getComputedStyle(each).display !== 'none').map(each => each.id).sort().join(' ');
         shown === 'link-0-1 link-0-99 link-1-99 link-2-99 link-3-99 link-4-99' || shown",
    );
    check_narrow(page, "play-service-narrow");
    close_session(page, session);
}

const SEQ_KV_COUNTER: &str = r#"#!/usr/bin/env python3
import json, sys

def send(dest, **body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)

for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    if body["type"] == "init":
        me = body["node_id"]
        send(message["src"], type="init_ok", in_reply_to=body["msg_id"])
    elif body["type"] == "add":
        add = message
        send("n0", type="more", delta=1)
        send("n0", type="more", delta=1)
        send("seq-kv", type="write", key="sum", value=1, msg_id=1)
    elif body["type"] == "write_ok":
        send(add["src"], type="add_ok", in_reply_to=add["body"]["msg_id"])
"#;

/// A counter that sends each increment once to every other node.
const COUNTER: &str = r#"#!/usr/bin/env python3
import json, sys

total = 0

def send(dest, **body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)

for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    answer = {}
    if body["type"] == "init":
        me, nodes = body["node_id"], body["node_ids"]
    elif body["type"] == "read":
        answer = {"value": total}
    else:
        total += body["delta"]
        if body["type"] == "more":
            continue
        for node in nodes:
            if node != me:
                send(node, type="more", delta=body["delta"])
    send(message["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"], **answer)
"#;

/// A node that sends each value once to every other node, and crashes on 13. Like many Go nodes, it
/// logs every message and treats a `msg_id` of 0 as absent.
const NODE: &str = r#"#!/usr/bin/env python3
import json, sys

values = []

def send(dest, **body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)

for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    kind = body["type"]
    sys.stderr.write("2026/01/02 03:04:05 Received " + line)
    answer = {}
    if kind == "init":
        me, nodes = body["node_id"], body["node_ids"]
    elif kind == "read":
        answer = {"messages": values}
    elif kind in ("broadcast", "pass"):
        if body["message"] == 13 and kind == "broadcast":
            raise ValueError(13)
        values.append(body["message"])
        sys.stderr.write(f"has {len(values)} values\n")
        if kind == "pass":
            continue
        for node in nodes:
            if node != me:
                send(node, type="pass", message=body["message"])
    if body.get("msg_id"):
        send(message["src"], type=kind + "_ok", in_reply_to=body["msg_id"], **answer)
"#;
