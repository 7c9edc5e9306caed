//! Checks that the pages know the star, and say nothing of it that is true only of the full node.

use std::fs;

use crate::page::{Page, WIDE};
use crate::play::{close_session, open_session, write_node};
use crate::processes::{quote, root};

/// Collects the report's text with each kind of message and two nodes selected, and lists the
/// full node's terms in it.
const FULL_NODE_TERMS: &str = "(async () => {
  const texts = [];
  const read = async () => {
    await drawn();
    texts.push($('main').textContent, $('foot').textContent, ...all('[aria-label]').map(each => each.ariaLabel));
  };
  for (const kind of new Set(hubcast.messageKinds)) {
    hubcast.pickMessage(hubcast.messageKinds.indexOf(kind));
    await read();
  }
  for (const node of [0, 1]) {
    choose('node', node);
    await read();
  }
  $('clear').click();
  return [...new Set(texts.join(' ').match(/epoch|probe|suspect|healthy|backup|latency target|digest|slot|undefined|NaN/gi))];
})()";

/// Selects a message of each kind, and returns the details: a delta, an ack, a retransmission.
const DETAILS: &str = "[0, 1, 2].map(kind => {
  hubcast.pickMessage(hubcast.messageKinds.indexOf(kind));
  return $('picked').textContent;
})";

/// Checks that `hub` is drawn in the centre, or that no node is.
fn check_centre(page: &mut Page, hub: Option<usize>) {
    let expected = hub.map_or(String::new(), |hub| hub.to_string());
    page.check(
        &format!("the node in the centre is {hub:?}"),
        &format!(
            "const {{width, height}} = $('tree').getBoundingClientRect();
             const offset = ([x, y]) => Math.hypot(x - width / 2, y - height / 2);
             const central = hubcast.lanes.filter(node => offset(hubcast.positionOf(node)) < 2);
             central.join() === '{expected}' || central"
        ),
    );
}

/// Writes a copy of the Python program at `path` with one replacement, and returns its quoted path.
pub fn edit(name: &str, path: &str, from: &str, to: &str) -> String {
    let source = fs::read_to_string(root().join(path)).unwrap();
    assert!(
        source.contains(from),
        "update this quote of {path} in tests/pages/: {from}"
    );
    write_node(&format!("{name}.py"), &source.replace(from, to))
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_report_knows_the_star() {
    let page = &mut Page::start();
    page.open("star-efficient", "efficient --virtual --seed 1 --bin star");
    page.save_full_page("star-light");
    check_centre(page, Some(0));
    page.check(
        "the message breakdown calls an empty delta an ack",
        "$('results').textContent.includes('carried no value (ack)') || $('results').textContent",
    );
    page.check(
        "the hub's batches last as long as link.rs says, or end early with an ack",
        "const longest = Math.max(...hubcast.flushes.map(({start, end}) => end - start));
         Math.floor(longest / 1000) === 190 || longest",
    );
    page.check(
        "each flush is for the leaves that get a delta with new values at that time",
        "const flushed = hubcast.flushes.flatMap(({peers}) => peers).length;
         const sent = hubcast.messageKinds.filter((kind, i) => kind === 0 && hubcast.arrivalOf(i).dest !== 0).length;
         flushed === sent || [flushed, sent]",
    );
    page.check_none("nothing is said of the full node", FULL_NODE_TERMS);

    page.open("star-cut", "partition --virtual --seed 1 --bin star");
    page.save_full_page("star-cut-light");
    page.check(
        "the latency chart says when the reads end",
        r"/reads end at 20\.0\ss/.test($('charts').textContent) || $('charts').textContent",
    );
    page.check(
        "the legend and the counts name the kinds of messages",
        "/deltastandalone ackretransmission/.test($('legend').textContent)
           && /standalone ack.*Deltas with no new value[1-9]/.test($('counts').textContent) || $('counts').textContent",
    );
    page.check(
        "results.json counts the same retransmissions",
        "const {retransmitted} = JSON.parse($('data').textContent).results.server_messages;
         retransmitted === hubcast.messageKinds.filter(kind => kind === 2).length || retransmitted",
    );
    page.check(
        "the details explain each kind",
        &format!(
            r"const [delta, ack, again] = {DETAILS};
              /^Delta .*A delta with 1 new value\./.test(delta) && /^Ack .*A standalone ack/.test(ack)
                && /^Retransmission .*has no ack for them yet/.test(again) || [delta, ack, again]"
        ),
    );
    page.check(
        "in the end, nothing awaits an ack",
        "hubcast.seek(hubcast.end); choose('node', 0);
         const unacked = all('#links td:nth-child(2)').map(each => each.textContent);
         unacked.length === 24 && unacked.every(count => count === '0') || unacked",
    );
    page.check_none("nothing is said of the full node", FULL_NODE_TERMS);
    page.check_console();

    let run = "crash --virtual --seed 1 --node-count 5 --bin star";
    page.open_failed("star-crash", run);
    page.press("Escape");
    page.check(
        "a star whose nodes restart empty is filled by its reads",
        "/in its last read/.test($('legend').textContent) || $('legend').textContent",
    );
    page.check_none("nothing is said of the full node", FULL_NODE_TERMS);
    page.check_console();
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_report_draws_any_hub_in_the_centre() {
    let page = &mut Page::start();
    let run = "workload broadcast --node-count 5 --rate 20 --time-limit 2 --latency 10 --bin";

    // The same programs, but with the last node as their hub.
    for (name, path, from, to) in [
        (
            "last-hub",
            "src/lesson/programs/04-star.py",
            "hub, *leaves =",
            "*leaves, hub =",
        ),
        (
            "last-hub-port",
            "src/star.py",
            r#"field(body, "node_ids", list))"#,
            r#"field(body, "node_ids", list)[::-1])"#,
        ),
    ] {
        page.open(name, &format!("{run} {}", edit(name, path, from, to)));
        page.save_viewport(name);
        check_centre(page, Some(4));
        let is_port = path == "src/star.py";
        page.check(
            "only the star's wire format is taken for the star",
            &format!("hubcast.flushes.length > 0 === {is_port}"),
        );
        page.check_none("nothing is said of the full node", FULL_NODE_TERMS);
        page.check_console();
    }

    page.open("no-hub", &format!("{run} flood --virtual"));
    check_centre(page, None);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_report_takes_no_variation_for_the_star() {
    let page = &mut Page::start();
    let run = "workload broadcast --node-count 3 --rate 40 --time-limit 2 --quiet 3 --bin";
    let delta = r#"delta = {"offset": self.acked, "values": join(values)"#;
    let once = r#"delta = {"offset": self.sent, "values": join(values[self.sent - self.acked:])"#;
    let whole = "self.all = getattr(self, 'all', [])[:self.acked] + values; \
                 delta = {'offset': 0, 'values': join(self.all)";

    for (name, to) in [("each-once", once), ("whole-stream", whole)] {
        let program = edit(name, "src/star.py", delta, to);
        page.open(name, &format!("{run} {program}"));
        page.check("no batches are inferred", "!hubcast.flushes.length");
        page.check_console();
    }
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_playground_knows_the_star() {
    let page = &mut Page::start();
    page.resize(WIDE);
    let session = open_session(page, "--bin star");
    let story = "nodes 3\nlatency 100\n0 lose n0 n2\n0 broadcast n1 11\n60 broadcast n2 12\n150 broadcast n0 13\n";
    page.eval(&format!("submit({story:?}).then(drawn)"));

    page.check(
        "the hub has a batch for each leaf",
        "goTo(300); drawAll();
         const cells = ['#stream-0-1 .batch b', '#stream-0-2 .sent b'].map(row => all(row).map(each => each.textContent));
         cells.join(' ') === '13,12 11,13' || cells",
    );
    page.eval("goTo(330)");
    page.save_viewport("star-play");
    page.check(
        "a delta in flight shows its offset and its ack",
        "goTo(400); drawn().then(() => {
           const notes = all('#messages .numbers').map(each => each.textContent);
           return notes.includes('offset 0, ack 1') || notes;
         })",
    );

    page.check_none(
        "the sentences call the messages what they are",
        "const said = run.sentences.map(each => each.words).join('\\n');
         ['n1 sends a delta with the value 11 to n0: offset 0, ack 0', 'n1 sends an ack to n0: ack 2',
          'n0 retransmits a delta with the values 11 and 13 to n2: offset 0, ack 1'].filter(words => !said.includes(words))",
    );
    page.check(
        "the legend is the star's",
        "/delta.*ack.*retransmission.*numbered by offset/s.test($('legend').innerText) || $('legend').innerText",
    );
    check_note_on_slow_network(page);
    check_table_follows_newest_value(page);
    close_session(page, session);

    let port = quote(root().join("src/star.py"));
    let story = quote(root().join("src/testbed/story/star.story"));
    page.open("star-port", &format!("trace {story} --bin {port}"));
    page.check(
        "the saved page of a port shows the retransmission, its reason and what waits",
        r"goTo(run.messages.find(each => each.original).sent + 1);
          drawn().then(() => /^n0 retransmits a delta with .* \(still unacknowledged/.test($('say').textContent)
            && all('#stream-0-2 .sent').length === 2 || $('say').textContent)",
    );

    let init = r#"field(body, "node_ids", list))"#;
    let greet =
        r#"[send(me, it, type="delta", offset=0, values=[], ack=0, run=7) for it in neighbours]"#;
    let port = edit("greeter", "src/star.py", init, &format!("{init}; {greet}"));
    page.open("star-greeter", &format!("trace {story} --bin {port}"));
    page.check(
        "messages that are sent at init are shown, with their extra fields",
        "const said = run.sentences.map(each => each.words);
         said.filter(words => / sends .*run=7/.test(words)).length === 4 || said",
    );
    page.eval("goTo(50)");
    page.save_viewport("star-greeter");

    let node = quote(root().join("src/lesson/programs/03-clock.py"));
    let story = quote(root().join("src/lesson/stories/lost-ack.story"));
    page.open("fresh-ack", &format!("trace {story} --bin {node}"));
    page.check(
        "the ack of a duplicate is not called a retransmission",
        "const types = run.messages.filter(each => each.original).map(each => each.body.type);
         types.join() === 'values' || types",
    );
}

fn check_note_on_slow_network(page: &mut Page) {
    for (latency, fault, has_note) in [
        (400, "", true),
        (600, "", true),
        (100, "0 lose n0 n1", false),
        (150, "0 lose n0 n1", false),
        (150, "0 delay n1 n0 by 500", false),
        (400, "0 cut n1", false),
        (400, "0 kill n0", false),
    ] {
        let story = format!("nodes 2\nlatency {latency}\n{fault}\n0 broadcast n1 11\n");
        page.check(
            &format!("the network is blamed only for retransmissions that it causes: {story:?}"),
            &format!(
                "submit({story:?}).then(() => goTo(run.end)).then(drawn)
                   .then(() => run.messages.some(each => each.original) && $('slow').checkVisibility() === {has_note})"
            ),
        );
    }
}

fn check_table_follows_newest_value(page: &mut Page) {
    let story = String::from_iter((11..30).map(|it| format!("{it} broadcast n1 {it}\n")));
    page.resize([1280, 720]);
    page.eval(&format!("submit({story:?}).then(drawn)"));

    for (scroll, newest, is_shown) in [(0, 20, true), (-999, 21, false), (999, 22, true)] {
        page.check(
            &format!("the table follows the newest value unless it is scrolled back: {scroll}"),
            &format!(
                "$('values').scrollBy(0, {scroll}); goTo({newest}); drawAll();
                 const shown = all('#values th').filter(each => {{
                   const {{x, y, width, height}} = each.getBoundingClientRect();
                   return document.elementFromPoint(x + width / 2, y + height / 2) === each;
                 }}).map(each => each.textContent);
                 shown.includes('n0') && shown.includes('{newest}') === {is_shown} || shown"
            ),
        );
    }
}
