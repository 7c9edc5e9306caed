//! Checks that `play` is usable with a mouse: playback speed, clickable links, and nothing
//! obscured.

use crate::page::{LAPTOP, Page};
use crate::play::{close_session, open_example, open_session, write_node};

/// Lists the buttons and status lines that overlap a link or fall outside the graph.
const OVERLAPS: &str = "
const points = nonEmpty(all('.link .line')).flatMap(line => Array.from({length: 100}, (_, step) =>
  line.getPointAtLength(line.getTotalLength() * step / 100).matrixTransform(line.getScreenCTM())));
const graph = $('svg').getBoundingClientRect();
nonEmpty(all('.tool, .status text')).filter(each => {
  const {left, right, top, bottom, width} = each.getBoundingClientRect();
  return width > 0 && (top < graph.top || bottom > graph.bottom || left < graph.left || right > graph.right
    || points.some(({x, y}) => x > left && x < right && y > top && y < bottom));
}).map(each => each.id || each.textContent)";

/// A session with default settings and a node that retries in the style of Go's `SyncRPC`.
#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn play_works_with_a_node_that_times_out_after_one_second() {
    let page = &mut Page::start();
    page.resize(LAPTOP);
    let session = open_session(page, &format!("--bin {}", write_node("retries.py", NODE)));
    page.check(
        "only the links of the topology are drawn",
        "until(() => run.responsive.size === 5).then(drawn).then(() => all('.link').filter(each => getComputedStyle(each).display !== 'none'))
           .then(links => links.map(each => each.id.slice(5)).sort().join(' ')).then(ids => ids === '0-1 0-3 1-2 1-4 3-4' || ids)",
    );
    page.check(
        "a round trip fits into the timeout",
        "2 * run.latency < 1000",
    );
    page.click("link-1-2");
    page.check(
        "a click on an idle link marks it, and does not cut it",
        "until(() => $('link-1-2').classList.contains('armed')).then(() => !/cut/.test($('story').value))",
    );
    page.click("node-2");
    page.check(
        "the link drops one message, the node retries, and all becomes quiet",
        "until(() => /all, /.test($('values').textContent) && /All is quiet/.test($('say').textContent)).then(() => {
           const dropped = run.messages.filter(isDropped).map(each => `${each.from}>${each.to}`).join();
           return dropped === '2>1' && !$('link-1-2').classList.contains('armed') || dropped; })",
    );
    page.check(
        "the timeline stops, with the last messages in view",
        "const before = t; sleep(1000).then(() => t === before && all('#lanes .plain').length > 0 || [before, t])",
    );
    page.eval("act(() => 'kill n1').then(() => giveValue(2)).then(() => until(() => run.requests.length === 2 && isDown(1)))");
    page.check(
        "'why?' names the dead node that is in the way",
        "showWhy('12').then(() => /n1 has been down since/.test($('answer').textContent) || $('answer').textContent)",
    );
    page.eval(
        "choose('examples', all('#examples option').find(each => each.text === 'A lost message').value); changes",
    );
    page.check(
        "an example plays back slowly, and then the page is live again",
        "until(() => run.nodes === 3 && t > 20 && run.messages.length).then(() => liveNow() > 3 * t || [liveNow(), t])
           .then(isSlow => until(() => isFollowing).then(() => isSlow))",
    );
    close_session(page, session);
}

/// A session with the built-in nodes.
#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn play_is_legible_in_a_small_window() {
    let page = &mut Page::start();
    page.resize(LAPTOP);
    let session = open_session(page, "--bin hubcast");
    open_example(page, "A partition", "2842");
    page.check(
        "only the node that is cut off offers to heal",
        "const nodes = allNodes().filter(node => $('cut-' + node).children[1].textContent === 'heal'); nodes.join() === '3' || nodes",
    );
    page.check(
        "the example's explanation is shown in full",
        "$('about')?.textContent === 'One leaf is cut off, and connected again.' && $('about').checkVisibility()",
    );
    page.eval("inspect(run.messages.findLast(each => each.sent < t)); drawn()");
    page.check(
        "the story's buttons stay in view while a message is open",
        "$('savepage').getBoundingClientRect().bottom <= document.querySelector('aside').getBoundingClientRect().bottom",
    );
    page.save_viewport("play-partition");
    for nodes in 2..=7 {
        let steps = (0..nodes).map(|node| format!("\\n0 broadcast n{node} 1{node}"));
        let story = format!("nodes {nodes}{}", steps.collect::<String>());
        page.eval(&format!(
            "submit('{story}').then(() => goTo(50)).then(drawn)"
        ));
        page.check_none(&format!("{nodes} nodes: nothing covers a link"), OVERLAPS);
    }
    for nodes in [8, 12, 25] {
        page.eval(&format!(
            "submit('nodes {nodes}\\n0 broadcast n1 11').then(drawn)"
        ));
        let covered = format!("{OVERLAPS}.filter(id => /^(kill|cut)-0$/.test(id))");
        let what = format!("{nodes} nodes: the hub's buttons cover no link");
        page.check_none(&what, &covered);
    }
    page.save_viewport("play-ring");
    page.check(
        "each message is listed once, with the reason for it",
        "submit('nodes 3\\n0 lose n1 n0\\n0 broadcast n1 11').then(() => run.sentences.map(each => each.words).join('|'))
           .then(text => !/its digest|from offset/.test(text) && text.includes('n1 sends a digest to n0 (n0 requested it)') || text)",
    );

    page.check_none(
        "the newest of many values is in view",
        "submit(Array.from({length: 12}, (_, value) => `0 broadcast n1 ${value}`).join('\\n')).then(() => goTo(5000)).then(drawn)
           .then(() => ['#values', '.state'].filter(name => all(name)[0].scrollHeight > all(name)[0].clientHeight))",
    );
    page.eval("submit('nodes 3\\n0 broadcast n1 11').then(() => goTo(10)).then(drawn)");
    page.click("link-0-1");
    page.check(
        "a click that misses a message drops it all the same",
        "changes.then(() => / lose n1 n0\\n/.test($('story').value) && !/cut/.test($('story').value) || $('story').value)",
    );
    page.eval(
        "submit('nodes 5\\n0 kill n0\\n9 broadcast n3 12').then(() => goTo(500)).then(drawn)",
    );
    page.check(
        "'why?' says that the hub is down",
        "showWhy('12').then(() => /The hub, n0, has been down since 0.000/.test($('answer').textContent) || $('answer').textContent)",
    );
    page.eval("goTo(50); until(() => all('.message').length)");
    page.check_button_names();
    close_session(page, session);
}

/// Floods the topology, and retries each message until it gets a reply within a second.
const NODE: &str = r#"#!/usr/bin/env python3
import itertools, json, sys, threading

values, replies, ids = set(), {}, itertools.count(1)

def send(dest, **body):
    sys.stdout.write(json.dumps({"src": me, "dest": dest, "body": body}) + "\n")
    sys.stdout.flush()

def deliver(peer, value):
    while True:
        msg_id = next(ids)
        replies[msg_id] = threading.Event()
        send(peer, type="broadcast", message=value, msg_id=msg_id)
        if replies[msg_id].wait(1):
            return

for line in sys.stdin:
    message = json.loads(line)
    me, body = message["dest"], message["body"]
    if "in_reply_to" in body:
        replies[body["in_reply_to"]].set()
        continue
    if body["type"] == "topology":
        peers = set(body["topology"][me])
    if body["type"] == "broadcast" and body["message"] not in values:
        values.add(body["message"])
        for peer in peers - {message["src"]}:
            threading.Thread(target=deliver, args=(peer, body["message"]), daemon=True).start()
    extra = {"messages": list(values)} if body["type"] == "read" else {}
    send(message["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"], **extra)
"#;
